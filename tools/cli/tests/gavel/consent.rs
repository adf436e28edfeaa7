//! Changes that would trade or cancel orders on the side, and auctions, at a real node.

use crate::gavel;
use crate::venue::{Venue, trade, trade_with, wait};
use serde_json::Value;

pub(crate) fn run(venue: &Venue, line: &str) -> Value {
    venue.json(0, &format!("venue {line} --admin data"))
}

/// Checks that a change is refused without `flag`, and makes it. Each answer must have `count`.
pub(crate) fn consents(venue: &Venue, line: &str, flag: &str, count: &str) {
    let (status, refusal) = venue.attempt(&format!("venue {line} --admin data"));
    let said = refusal.to_string();
    assert!(status != 0 && said.contains(flag) && said.contains(count), "{line}: {said}");
    for more in [" --dry-run", ""] {
        let said = run(venue, &format!("{line} {flag}{more}")).to_string();
        assert!(said.contains(count) && !said.contains(") stay"), "{said}");
    }
}

fn in_three_days() -> &'static str {
    let today = std::time::UNIX_EPOCH.elapsed().unwrap().as_secs() / 86_400;
    gavel_config::WEEKDAYS[(today as usize + 6) % 7]
}

/// The code and the phase of each order event of a stopped node.
fn events(venue: &Venue) -> Vec<String> {
    let csv =
        String::from_utf8(gavel(&venue.path(""), &["data", "orders", "data"]).stdout).unwrap();
    let rows = csv.lines().skip(1).map(|line| Vec::from_iter(line.split(',')));
    rows.map(|row| format!("{} {}", row[3], row[11])).collect()
}

#[test]
fn a_suspension_freezes_an_auction_and_only_consent_ends_it() {
    let venue = Venue::new();
    let mut node = venue.node("data");
    run(&venue, "phase ACME pre-open");
    trade(node.addr(), "buy 1 @ 12 gtc\nsell 1 @ 8 gtc\n");
    assert_eq!(run(&venue, "instrument suspend ACME")["cancelled"], 0);
    assert!(
        run(&venue, "instrument resume ACME --auction").to_string().contains("opening_auction")
    );
    run(&venue, "instrument suspend ACME");
    consents(&venue, "instrument resume ACME", "--uncross", "(2)");
    run(&venue, "bands ACME --high 20 --action halt");
    trade_with(node.addr(), &[], b"buy 1 @ 21\nbuy 1 @ 5\n");
    node.stop().unwrap();
    let fill = "FILL OpeningAuction";
    assert_eq!(events(&venue)[2..], [fill, fill, "REMO Continuous", "REMO Halt"]);
}

#[test]
fn a_change_cancels_orders_only_with_consent() {
    let venue = Venue::new();
    let mut node = venue.node("data");
    std::fs::write(venue.path("ids.csv"), "id,name,tick\n1,BETA,0.25\n2,ACME,0.25\n").unwrap();
    std::fs::write(venue.path("band.csv"), "id,band_high\n1,20\n").unwrap();
    let orders = b"buy 1 @ 40 gtc\nbuy 1 @ 30 gtc\nbuy 1 @ 9 day\nbuy 1 @ 8 gtc\n";
    assert_eq!(trade_with(node.addr(), &["--account", "1"], orders).0, 0);
    assert_eq!(trade_with(node.addr(), &["--account", "2"], b"buy 1 @ 7 gtc\n").0, 0);
    run(&venue, "firm admit a --accounts 1,2");
    let weekday = in_three_days();
    run(&venue, &format!("calendar set rare --ends 00:00 --weekdays {weekday}"));
    for line in [
        "bands ACME --high 30",
        "apply band.csv",
        "firm change a --remove-accounts 2",
        "instrument change ACME --calendar rare",
        "apply ids.csv",
    ] {
        consents(&venue, line, "--cancel-orders", "(1)");
    }
    node.stop().unwrap();
    let cancel = "CAMO Continuous";
    assert_eq!(events(&venue)[5..], [cancel, cancel, cancel, "EXPI Closed", "CAMO Closed"]);
}

#[test]
fn a_file_whose_calendar_closes_the_day_needs_consent() {
    let venue = Venue::new();
    let node = venue.node("data");
    let all = gavel_config::WEEKDAYS.join(",");
    run(&venue, &format!("calendar set days --ends 00:00 --weekdays {all}"));
    run(&venue, "instrument change ACME --calendar days");
    trade(node.addr(), "buy 1 @ 9 day\n");
    let file = format!("[[calendar]]\nname = 'days'\nweekdays = ['{}']", in_three_days());
    std::fs::write(venue.path("days.toml"), file).unwrap();
    consents(&venue, "apply days.toml", "--cancel-orders", "(1)");
}

#[test]
fn a_volatility_auction_ends_by_itself() {
    let venue = Venue::new();
    let mut node = venue.node("data");
    run(&venue, "phase ACME continuous --reference 100");
    let set = run(&venue, "bands ACME --dynamic 2% --static 9 --action auction --call-seconds 1");
    assert_eq!(
        [&set["symbol"]["bands"]["dynamic"], &set["symbol"]["bands"]["static"]],
        ["2%", "9"]
    );
    trade(node.addr(), "sell 1 @ 103 gtc\nbuy 1 @ 104 gtc\n");
    wait("the call ends", || run(&venue, "instrument show ACME")["phase"] == "continuous");
    node.stop().unwrap();
    assert_eq!(
        events(&venue)[1..],
        ["NEWO Continuous", "FILL OpeningAuction", "FILL OpeningAuction"]
    );
}

#[test]
fn an_edit_that_closes_the_day_ends_a_halted_instruments_day_orders_without_a_trade() {
    let venue = Venue::new();
    let node = venue.node("data");
    let all = gavel_config::WEEKDAYS.join(",");
    run(&venue, &format!("calendar set days --ends 00:00 --weekdays {all}"));
    run(&venue, "instrument change ACME --calendar days");
    run(&venue, "phase ACME pre-open");
    trade(node.addr(), "buy 1 @ 9 day\nbuy 1 @ 12 gtc\nsell 1 @ 11 gtc\n");
    run(&venue, "phase ACME halt");
    let edit = format!("calendar set days --weekdays {}", in_three_days());
    consents(&venue, &edit, "--cancel-orders", "(1)");
    let acme = &run(&venue, "instrument show")["symbols"][0];
    assert!(acme["phase"] == "halt" && acme["orders"] == 2, "{acme}");
}

#[test]
fn dry_runs_give_the_number_of_orders() {
    let venue = Venue::new();
    let node = venue.node("data");
    run(&venue, "phase ACME pre-open");
    let orders = b"buy 1 @ 9 day\nbuy 1 @ 12 gtc\nsell 1 @ 11 gtc\n";
    assert_eq!(trade_with(node.addr(), &["--account", "1"], orders).0, 0);
    run(&venue, "firm admit a --accounts 1");
    for (line, count) in [
        ("phase ACME closed", "orders: 3. In an uncross: 2. Day orders that end: 1."),
        ("phase ACME halt", "orders: 3. In an uncross: 0. Day orders that end: 0."),
        ("mass-cancel --account 1", "cancelled: 3."),
        ("kill-switch on --firm a", "cancelled: 3."),
        ("stop-orders", "(3) stay"),
        ("instrument suspend ACME", "3"),
        ("firm remove a --cancel-orders", "(3)"),
    ] {
        let said = run(&venue, &format!("{line} --dry-run")).to_string();
        assert!(said.contains(count), "{line}: {said}");
    }
}

#[test]
fn resuming_ends_auction_orders_only_with_consent_and_trades_none_for_the_close() {
    let venue = Venue::new();
    let node = venue.node("data");
    let all = gavel_config::WEEKDAYS.join(",");
    run(&venue, &format!("calendar set days --ends 00:00 --weekdays {all}"));
    for change in ["resume ACME", "change ACME --calendar days"] {
        run(&venue, "phase ACME closing-auction");
        trade(node.addr(), "buy 5 @ 9 close\nsell 3 @ 9\n");
        if change.starts_with("resume") {
            run(&venue, "instrument suspend ACME");
        }
        consents(&venue, &format!("instrument {change} --uncross"), "--cancel-orders", "(1)");
    }
    assert_eq!(run(&venue, "trades")["trades"], serde_json::json!([]));
}
