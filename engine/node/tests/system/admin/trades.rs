//! Trades, their sums, busts and the market of a real single node.

use super::{Api, start};
use crate::support::{Client, client_frames};
use gavel_types::{Account, Price, Side};
use serde_json::{Value, json};

/// An instrument whose name looks like a spreadsheet formula, and whose quantities have eight
/// decimals.
const SYMBOL: &str = "[[symbol]]\nid = 1\nname = '=BTC'\ntick = '0.5'\nlot = 1\nqty_scale = 8\n\
    price_min = '1'\nprice_max = '900'\nqty_max = 1000000000\n";

fn order(client: &mut Client, id: u64, side: Side, price: i64, qty: u64) {
    order_for(client, (id, 0), side, price, qty);
}

pub(super) fn order_for(
    client: &mut Client,
    (id, account): (u64, u32),
    side: Side,
    price: i64,
    qty: u64,
) {
    client.send(&client_frames::order_for(
        Account(account),
        id,
        side,
        Price(price * 1_000_000_000),
        qty,
    ));
    while client.hear_next().answers() != Some(id) {}
}

/// Fetches an export in pages of two rows. Returns each row's `fields`, separated by spaces.
fn rows(api: &Api, query: &str, fields: &str) -> Vec<String> {
    let mut next = Some(format!("/admin/{query}&format=jsonl&limit=2"));
    let mut rows = Vec::new();
    while let Some(path) = next {
        let page = api.0.page(&path).unwrap();
        for row in page.rows.lines().map(|line| serde_json::from_str::<Value>(line).unwrap()) {
            let cells: Vec<_> =
                fields.split(' ').map(|it| row[it].as_str().unwrap_or("-")).collect();
            rows.push(cells.join(" "));
        }
        next = page.next;
    }
    rows
}

#[track_caller]
fn refuses(api: &Api, request: &str, code: &str) {
    let (_, problem) = api.send(request, &[], "");
    assert_eq!(problem["code"], code, "{request}: {problem}");
}

#[test]
fn trades_are_exported_summed_and_busted_and_a_node_says_what_it_lacks() {
    let (place, node, api) = start(SYMBOL);
    let mut client = Client::begin(node.address, 1);
    for (id, price) in [(1, 100), (2, 101), (3, 102)] {
        order(&mut client, id, Side::Sell, price, 50_000_000);
    }
    order(&mut client, 4, Side::Buy, 102, 125_000_000);
    api.ok("POST /admin/symbols/1/phase", r#"{"phase":"closing_auction"}"#);
    order(&mut client, 5, Side::Buy, 102, 1);
    api.ok("POST /admin/symbols/1/phase", r#"{"phase":"continuous"}"#);
    let fields = "trade_id price qty aggressor buy_cl_ord_id sell_cl_ord_id state";
    let mut all =
        ["1 100 0.5 buy 4 1", "2 101 0.5 buy 4 2", "3 102 0.25 buy 4 3", "4 102 0.00000001 - 5 3"]
            .map(|row| format!("{row} traded"));
    assert_eq!(rows(&api, "trades?symbol=%3DBTC", fields), all);
    let first_page = api.0.page("/admin/trades?limit=1").unwrap();
    assert!(first_page.rows.contains("Z,\"'=BTC\",100,0.5,buy,"), "{first_page:?}");

    refuses(&api, "POST /admin/trades/2/bust", "invalid_value");
    refuses(&api, "POST /admin/trades/5/bust?reason=x", "not_found");
    api.ok("POST /admin/trades/2/bust?reason=x&dry_run=true", "");
    assert_eq!(api.ok("GET /admin/market", "")["instruments"][0]["volume"], "1.25000001");
    api.ok("POST /admin/trades/2/bust?reason=x", "");
    refuses(&api, "POST /admin/trades/2/bust?reason=x", "busted_already");
    let second_page = api.0.page(&first_page.next.unwrap()).unwrap();
    assert!(second_page.rows.contains(",traded,"), "all pages are of one moment: {second_page:?}");
    all[1] = all[1].replace("traded", "busted");
    let after = format!("trades?after={}", rows(&api, "trades?day=all", "cursor")[2]);
    assert_eq!(rows(&api, &after, fields), [all[3].clone(), all[1].clone()]);
    let summary = rows(&api, "summary?day=all", "open high low close volume value trades");
    assert_eq!(summary, ["100 102 100 102 0.75000001 75.50000102 3"]);
    let market = api.ok("GET /admin/market?search=btc&depth_of=1", "");
    assert_eq!(market["instruments"][0]["volume"], "0.75000001");
    assert_eq!(market["depth"]["asks"], json!([{ "price": "102", "qty": "0.24999999" }]));
    assert_eq!(rows(&api, "trades?day=2001-01-01", fields), [""; 0]);
    refuses(&api, "GET /admin/trades?frim=a", "malformed_request");
    refuses(&api, "GET /admin/trades?firm=a", "not_found");
    refuses(&api, "GET /admin/trades?after=999999_0", "cursor_ahead");
    refuses(&api, "GET /admin/trades?after=2", "invalid_value");
    refuses(&api, "GET /admin/positions?until=1&from=0_7", "cursor_rolled_back");

    api.operation("POST /admin/snapshot");
    node.kill();
    let node = place.start();
    let api = Api::of(&place);
    assert_eq!(rows(&api, "trades?day=current", fields), all);
    node.kill();
    std::fs::remove_file(place.data().join("trd-0000000000000001.gvt")).unwrap();
    let _node = place.start();
    let api = Api::of(&place);
    refuses(&api, "GET /admin/trades?after=0", "trades_missing");
    refuses(&api, "POST /admin/trades/1/bust?reason=x", "trades_missing");
    super::eventually("the loss is a finding", || {
        api.ok("GET /admin/status", "")["findings"].to_string().contains("trades_absent")
    });
    for route in ["trades", "positions", "summary"] {
        refuses(&api, &format!("GET /admin/{route}"), "trades_missing");
        let path = format!("/admin/{route}?partial=true");
        assert!(api.0.page(&path).unwrap().missing.unwrap().starts_with("trades 1 to 4"), "{path}");
    }
    assert_eq!(api.ok("GET /admin/market", "")["volumes_complete"], false);
}

#[test]
fn a_trade_stays_busted_when_the_row_of_its_bust_is_lost() {
    let (place, node, api) = start(SYMBOL);
    let mut client = Client::begin(node.address, 1);
    for (id, side, qty) in [(1, Side::Sell, 2), (2, Side::Buy, 1), (3, Side::Buy, 1)] {
        order(&mut client, id, side, 100, qty);
    }
    api.operation("POST /admin/snapshot");
    let file = place.data().join("trd-0000000000000001.gvt");
    let without_bust = std::fs::read(&file).unwrap();
    api.ok("POST /admin/trades/1/bust?reason=x", "");
    api.operation("POST /admin/snapshot");
    node.kill();
    std::fs::write(&file, without_bust).unwrap();
    let _node = place.start();
    let api = Api::of(&place);
    refuses(&api, "GET /admin/trades", "trades_missing");
    assert_eq!(rows(&api, "trades?partial=true", "state"), ["busted", "traded"]);
    assert_eq!(rows(&api, "summary?partial=true", "trades"), ["1"]);
}

#[test]
fn all_kept_trades_include_the_current_day_and_those_of_earlier_pages() {
    let (place, node, api) = start(SYMBOL);
    // The only trading day of the week stays current for the days that follow it.
    let now = std::time::UNIX_EPOCH.elapsed().unwrap().as_secs();
    let weekdays = ["mon", "tue", "wed", "thu", "fri", "sat", "sun"];
    let today = weekdays[usize::try_from((now / 86_400 + 3) % 7).unwrap()];
    let in_two_days = format!("day=all&at_ns={}000000000", now + 2 * 86_400);
    let positions = format!("/admin/positions?{in_two_days}&limit=1");
    let cross = |mut client: Client| {
        order_for(&mut client, (1, 1), Side::Sell, 100, 100_000_000);
        order_for(&mut client, (2, 2), Side::Buy, 100, 100_000_000);
    };
    cross(Client::begin(node.address, 1));
    let next = api.0.page(&positions).unwrap().next.unwrap();
    api.operation("POST /admin/snapshot");
    node.kill();
    std::fs::remove_file(place.data().join("trd-0000000000000001.gvt")).unwrap();
    let node = place.start();
    let api = Api::of(&place);
    refuses(&api, &format!("GET {next}"), "trades_missing");

    cross(Client::begin(node.address, 2));
    let next = api.0.page(&positions).unwrap().next.unwrap();
    assert!(api.0.page(&next).unwrap().rows.contains(",1,0,1,100,0,"));

    let calendar = json!([{ "name": "c", "weekdays": [today], "ends": "00:00" }]);
    let venue = json!({ "calendar": calendar, "instrument": [{ "id": 1, "calendar": "c" }] });
    api.ok("PATCH /admin/venue", &venue.to_string());
    refuses(&api, &format!("GET {positions}"), "trades_missing");
}

#[test]
fn a_halt_by_a_band_is_a_finding_an_event_and_a_metric() {
    let (_place, node, api) = start(SYMBOL);
    api.ok("PATCH /admin/symbols/1/bands", r#"{"low":"90","high":"110","action":"halt"}"#);
    assert_eq!(api.metric("/metrics", "gavel_symbols_halted"), 0.0);
    order(&mut Client::begin(node.address, 1), 1, Side::Buy, 500, 1);
    assert_eq!(api.metric("/metrics", "gavel_symbols_halted"), 1.0);
    assert!(api.ok("GET /admin/status", "")["findings"].to_string().contains("symbols_halted"));
    node.wait_until_said("Trading is halted in =BTC");
    api.ok("PATCH /admin/instruments/1", r#"{"state":"suspended"}"#);
    super::eventually("a suspension is no halt to alert on", || {
        api.metric("/metrics", "gavel_symbols_halted") == 0.0
    });
}

#[test]
fn a_trade_keeps_the_names_firms_and_day_of_its_time() {
    let (_place, node, api) = start(SYMBOL);
    // These zones are 26 hours apart, so the second one's date is always the later.
    let weekdays = ["mon", "tue", "wed", "thu", "fri", "sat", "sun"];
    let calendars = [("west", "Etc/GMT+12"), ("east", "Etc/GMT-14")].map(
        |(name, zone)| json!({ "name": name, "zone": zone, "weekdays": weekdays, "ends": "00:00" }),
    );
    let venue = json!({
        "calendar": calendars,
        "instrument": [{ "id": 1, "name": "OLD", "calendar": "west" }],
        "firm": [
            { "name": "A", "accounts": [1, 2], "limits": { "position_max": 400_000_000 } },
            { "name": "B", "accounts": [3] },
        ],
    });
    api.ok("PATCH /admin/venue", &venue.to_string());
    let mut client = Client::begin(node.address, 1);
    order_for(&mut client, (1, 3), Side::Sell, 100, 300_000_000);
    for (id, account) in [(2, 1), (3, 2), (4, 2)] {
        order_for(&mut client, (id, account), Side::Buy, 100, 100_000_000);
    }
    api.ok("POST /admin/trades/3/bust?reason=x", "");
    let firm = &api.ok("GET /admin/exposure", "")["firms"][0];
    assert_eq!(firm["positions"], json!([{ "symbol": "OLD", "net": "2", "max": "4" }]), "{firm}");
    assert_eq!(firm["used_ratio"], 0.5);
    let fields = "firm account net bought_value sold_value";
    assert_eq!(
        rows(&api, "positions?by=account", fields),
        ["A 1 1 100 0", "A 2 1 100 0", "B 3 -2 0 200"]
    );
    assert_eq!(rows(&api, "positions?by=firm&firm=A", fields), ["A - 2 200 0"]);
    let first_day = rows(&api, "summary?day=current", "day").remove(0);

    let venue = json!({
        "instrument": [{ "id": 1, "name": "NEW", "calendar": "east" }],
        "firm": [{ "name": "B", "rename": "C" }],
    });
    api.ok("PATCH /admin/venue", &venue.to_string());
    refuses(&api, "POST /admin/trades/1/bust?reason=x", "day_ended");
    order_for(&mut client, (5, 3), Side::Sell, 100, 50_000_000);
    order_for(&mut client, (6, 0), Side::Buy, 100, 50_000_000);
    api.ok("POST /admin/trades/4/bust?reason=x", "");
    refuses(&api, "POST /admin/trades/3/bust?reason=x", "busted_already");
    let fields = "trade_id symbol qty buy_firm sell_firm state";
    assert_eq!(rows(&api, "trades?firm=C", fields), ["4 NEW 0.5 - C busted"]);
    assert_eq!(rows(&api, "trades?firm=A", fields), [""; 0]);
    let earlier = ["1 OLD 1 A B traded", "2 OLD 1 A B traded", "3 OLD 1 A B busted"];
    assert_eq!(rows(&api, &format!("trades?symbol=NEW&day={first_day}"), fields), earlier);

    api.ok("PATCH /admin/venue", r#"{ "firm": [{ "name": "C", "rename": "id:1" }] }"#);
    let next = api.0.page("/admin/positions?day=all&firm=A&limit=1").unwrap().next.unwrap();
    let second_page = api.0.page(&next).unwrap().rows;
    assert!(next.contains("id%3A01") || next.contains("id:01"), "{next}");
    api.ok("PATCH /admin/venue", r#"{ "firm": [{ "name": "A", "rename": "D" }] }"#);
    assert_eq!(api.0.page(&next).unwrap().rows, second_page);
    assert_eq!(rows(&api, "trades?firm=id:1", "trade_id"), ["4"]);
    refuses(&api, "GET /admin/trades?firm=id:3", "not_found");
}

#[test]
fn a_closing_auction_belongs_to_its_day_although_the_next_begins_with_its_end() {
    let days = [4, 8, 16].into_iter().find_map(days_of_trades_around_a_close);
    let days = days.expect("four orders are entered within 16 s");
    assert_eq!(days[0], days[1]);
}

/// Makes one continuous trade and one in the closing auction, on a day that ends in `seconds`.
/// Returns their trading days; `None` if the day ended before the orders were entered.
fn days_of_trades_around_a_close(seconds: u64) -> Option<Vec<String>> {
    let (_place, node, api) = start(SYMBOL);
    let mut client = Client::begin(node.address, 1);
    let soon = std::time::UNIX_EPOCH.elapsed().unwrap().as_secs() + seconds;
    let ends = format!("{}:{}:{}", soon / 3_600 % 24, soon / 60 % 60, soon % 60);
    let weekdays = ["mon", "tue", "wed", "thu", "fri", "sat", "sun"];
    let calendar = json!([{ "name": "c", "weekdays": weekdays, "ends": ends }]);
    let venue = json!({ "calendar": calendar, "instrument": [{ "id": 1, "calendar": "c" }] });
    api.ok("PATCH /admin/venue", &venue.to_string());
    for (id, side) in [(1, Side::Buy), (2, Side::Sell), (3, Side::Buy), (4, Side::Sell)] {
        if id == 3 {
            api.ok("POST /admin/symbols/1/phase", r#"{"phase":"closing_auction"}"#);
        }
        order(&mut client, id, side, 100, 1);
    }
    if std::time::UNIX_EPOCH.elapsed().unwrap().as_secs() >= soon {
        return None;
    }
    let days = || rows(&api, "trades?day=all", "day");
    super::eventually("the auction ends", || days().len() == 2);
    Some(days())
}

#[test]
fn after_busts_the_markets_last_price_is_the_one_that_stands() {
    let (_place, node, api) = start(SYMBOL);
    let mut client = Client::begin(node.address, 1);
    for (id, price) in (1..).zip(100..104) {
        order(&mut client, id, Side::Sell, price, 1);
    }
    order(&mut client, 5, Side::Buy, 103, 4);
    assert_eq!(rows(&api, "trades?day=all", "price").len(), 4);
    for (id, last) in [(4, Some("102")), (2, Some("102")), (3, Some("100")), (1, None)] {
        api.ok(&format!("POST /admin/trades/{id}/bust?reason=x"), "");
        super::eventually("the market shows the bust", || {
            api.ok("GET /admin/market", "")["instruments"][0]["last"].as_str() == last
        });
    }
}
