//! What the status page is told of interruptions and of the day's prices.

use super::trades::order_for;
use super::{Api, eventually, start};
use crate::support::{Client, client_frames};
use gavel_types::{Price, Side};
use serde_json::{Value, json};

const SYMBOL: &str = "[[symbol]]\nid = 1\nname = 'A'\ntick = '1'\nlot = 1\nprice_min = '1'\n\
    price_max = '900'\nqty_max = 9\n";

fn line(api: &Api) -> Value {
    api.ok("GET /admin/market", "")["instruments"][0].clone()
}

/// The kind, cause and reason of the instrument's first interruption.
fn why(api: &Api) -> Value {
    let first = &line(api)["interruptions"][0];
    assert_eq!(first["since"].is_null(), first["cause"].is_null());
    json!([first["kind"], first["cause"], first["reason"]])
}

fn cross(client: &mut Client, nth: u64, price: i64) {
    order_for(client, (2 * nth, 0), Side::Sell, price, 1);
    order_for(client, (2 * nth + 1, 0), Side::Buy, price, 1);
}

#[test]
fn a_halt_keeps_its_first_cause_over_a_replay_and_has_none_after_a_snapshot() {
    let (place, node, api) = start(SYMBOL);
    api.ok("POST /admin/symbols/A/phase", r#"{"phase":"continuous","reference":"100"}"#);
    api.ok("PATCH /admin/symbols/A/bands", r#"{"dynamic":"2%","action":"halt"}"#);
    cross(&mut Client::begin(node.address, 1), 1, 110);
    api.ok("POST /admin/symbols/A/phase?reason=again", r#"{"phase":"halt","reference":"99"}"#);
    assert_eq!(why(&api), json!(["halted", "order_price", null]));
    api.ok("POST /admin/symbols/A/phase", r#"{"phase":"continuous"}"#);
    assert_eq!(line(&api)["interruptions"], json!([]));
    api.ok("POST /admin/symbols/A/phase?reason=news", r#"{"phase":"halt"}"#);
    assert_eq!(why(&api), json!(["halted", "operator", "news"]));

    let before = line(&api);
    node.kill();
    let node = place.start();
    let api = Api::of(&place);
    assert_eq!(line(&api), before);
    api.operation("POST /admin/snapshot");
    node.kill();
    let _node = place.start();
    let api = Api::of(&place);
    assert_eq!(why(&api), json!(["halted", null, null]));
}

#[test]
fn an_extended_call_keeps_the_time_at_which_trading_was_interrupted() {
    let (_place, node, api) = start(SYMBOL);
    api.ok("POST /admin/symbols/A/phase", r#"{"phase":"continuous","reference":"100"}"#);
    let bands = r#"{"dynamic":"2","extension":"5.5%","action":"auction","call_seconds":1}"#;
    api.ok("PATCH /admin/symbols/A/bands", bands);
    cross(&mut Client::begin(node.address, 1), 1, 110);
    let since = line(&api)["interruptions"][0]["since"].clone();
    eventually("it is extended", || why(&api) == json!(["timed_call", "auction_price", null]));
    assert_eq!(line(&api)["interruptions"][0]["since"], since);
    let range = json!({ "kind": "extension", "low": "95", "high": "105", "breached": true });
    assert_eq!(line(&api)["ranges"][1], range);
}

#[test]
fn a_thinned_chart_keeps_a_spike_until_it_is_busted() {
    let (_place, node, api) = start(SYMBOL);
    let mut client = Client::begin(node.address, 1);
    (1..=300).for_each(|nth| cross(&mut client, nth, if nth == 77 { 900 } else { 100 }));
    let chart = || line(&api)["chart"].as_array().unwrap().clone();
    assert!(chart().len() <= 128 && chart().iter().any(|it| it[1] == "900"));
    api.ok("POST /admin/trades/77/bust?reason=wrong", "");
    assert!(chart().iter().all(|it| it[1] == "100"));
}

#[test]
fn an_auction_shows_an_icebergs_reserve_only_if_the_feed_does() {
    let (_place, node, api) = start(SYMBOL);
    api.ok("POST /admin/symbols/A/phase", r#"{"phase":"opening_auction"}"#);
    let mut client = Client::begin(node.address, 1);
    client.send(&client_frames::iceberg(1, Price(5_000_000_000), (9, 2)));
    order_for(&mut client, (2, 0), Side::Sell, 5, 1);
    for (mode, imbalance) in [("displayed", "1"), ("full", "2")] {
        api.ok("PATCH /admin/venue", &json!({ "venue": { "imbalances": mode } }).to_string());
        assert_eq!(line(&api)["auction"]["imbalance"], imbalance);
    }
}
