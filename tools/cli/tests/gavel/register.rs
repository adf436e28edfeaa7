//! Instruments, calendars, firms and keys, through the verbs of real nodes.

use crate::firm_orders;
use crate::gavel;
use crate::venue::{CONFIG, GAVEL, Venue, trade, trade_with, wait};
use gavel_client::{Steer, SymbolRules};
use gavel_types::{Price, Qty, StpInstruction, SymbolId};
use serde_json::{Value, json};
use std::fmt::Write;
use std::fs;
use std::net::SocketAddr;
use std::path::Path;

/// Makes the key `NAME.key`, and returns its entry for a key file.
fn make_key(venue: &Venue, name: &str, id: u64) -> String {
    let made = gavel(&venue.path(""), &["node", "--make-key", &format!("{name}.key")]);
    String::from_utf8(made.stdout).unwrap().replace("id = 1", &format!("id = {id}"))
}

fn public_key(entry: &str) -> &str {
    entry.rsplit('"').nth(1).unwrap()
}

/// The output of `gavel trade` with a key, or `None` if it has failed.
fn trades(venue: &Venue, addr: SocketAddr, key: &str, script: &str) -> Option<String> {
    let key = venue.path(&format!("{key}.key"));
    let (status, said) = trade_with(addr, &["--key", key.to_str().unwrap()], script.as_bytes());
    (status == 0).then_some(said)
}

fn symbol(venue: &Venue, admin: &str, id: u32) -> Value {
    let symbols =
        venue.json(0, &format!("venue instrument show --admin {admin}"))["symbols"].take();
    symbols.as_array().unwrap().iter().find(|it| it["id"] == id).unwrap().clone()
}

#[test]
fn an_instrument_is_one_thing_however_it_was_listed() {
    let venue = Venue::new();
    let all_week =
        "[[hours]]\nends = '00:00'\nweekdays = ['mon','tue','wed','thu','fri','sat','sun']\n";
    fs::write(venue.path("venue.toml"), format!("{CONFIG}{all_week}")).unwrap();
    let mut node = venue.node("data");
    let run = |status, line: &str| venue.json(status, &format!("venue {line} --admin data"));
    let origin =
        || venue.json(0, "node config show --admin data")["keys"]["symbol"]["origin"].take();
    assert_eq!(origin(), "file");
    let mut operator = firm_orders::start(node.addr(), 1, true);
    let rules = SymbolRules {
        tick: Price(500_000_000),
        price_min: Price(500_000_000),
        price_max: Price(100_000_000_000),
        lot: Qty(1),
        qty_max: Qty(1_000),
        qty_scale: 0,
        protection: Price(0),
        stp: StpInstruction::Allow,
    };
    operator.submit(&Steer(1).define_symbol(SymbolId(7), &rules)).unwrap();
    firm_orders::settle(&mut operator);
    operator.close();
    let listed = symbol(&venue, "data", 7);
    assert_eq!(
        (&listed["definition"]["tick"], &listed["calendar"]),
        (&json!("0.5"), &json!("hours"))
    );
    assert_eq!(origin(), "log", "the file's symbols are not shown as being in force");
    run(0, "instrument change 7 --name 1");
    venue.refuses(1, "venue kill-switch on --symbol 1 --admin data", "ambiguous");
    run(0, "instrument change id:7 --name SEVEN");

    trade(node.addr(), "buy 5 @ 10 gtc\n");
    venue.refuses(1, "venue instrument change ACME --tick 4 --admin data", "--cancel-orders");
    run(0, "instrument suspend ACME");
    assert_eq!(venue.json(0, "status --admin data")["venue"]["halted"], json!([]), "no fault");
    venue.refuses(1, "venue phase ACME continuous --admin data", "suspended");
    assert_eq!(run(0, "instrument resume ACME")["cancelled"], 0);
    assert_eq!(run(0, "instrument delist ACME --cancel-orders --dry-run")["changed"], true);
    assert_eq!(
        run(0, "instrument change ACME --tick 4 --cancel-orders --reason wider")["cancelled"],
        1
    );
    let limited = run(0, "limits 12 --position-max 1000");
    assert!(limited["summary"].as_str().unwrap().contains("earlier trades are not counted"));
    let audit = run(0, "audit")["entries"].take();
    let by = |at: usize| audit[at]["request"].as_str().unwrap();
    assert_eq!(
        [by(0), by(1), by(6)],
        ["configuration", "order port", "PATCH /admin/instruments/ACME"]
    );
    assert_eq!(audit[6]["reason"], "wider");

    let entry = make_key(&venue, "desk", 1);
    run(0, "firm admit alpha --accounts 5,6");
    run(0, &format!("key add desk --firm alpha --public-key {}", public_key(&entry)));
    assert_ne!(
        trade_with(node.addr(), &[], b"orders\n").0,
        0,
        "the first key turns authentication on"
    );
    trades(&venue, node.addr(), "desk", "buy 5 @ 12 gtc\n").unwrap();
    assert_eq!(run(0, "kill-switch on --firm alpha")["cancelled"], 1);
    let shown = gavel(&venue.path(""), &["venue", "show", "--admin", "data"]).stdout;
    fs::write(venue.path("shown.toml"), shown).unwrap();
    node.kill().and_then(|()| node.restart()).and_then(|()| node.wait_ready()).unwrap();
    assert_ne!(trade_with(node.addr(), &[], b"orders\n").0, 0);
    assert_eq!(run(0, "apply shown.toml")["changes"], json!([]));
    assert_eq!(
        run(0, "kill-switch list")["kill_switches"],
        json!([{ "scope": "firm", "target": "alpha" }])
    );

    node.stop().unwrap();
    let seven = CONFIG[CONFIG.find("[[symbol]]").unwrap()..]
        .replace("id = 1\nname = 'ACME'", "id = 7\nname = 'SEVEN'");
    fs::write(venue.path("more.toml"), format!("{CONFIG}{seven}")).unwrap();
    let refused = gavel(
        &venue.path(""),
        &["node", "--data", "data", "--config", "more.toml", "--listen", "127.0.0.1:0"],
    );
    let said = String::from_utf8(refused.stderr).unwrap();
    assert!(said.contains("symbol 7 was added to the configuration after the log began"), "{said}");
}

/// Waits for a primary whose address is not `but`, and returns its data directory and address.
fn primary<'a>(
    venue: &Venue,
    members: &'a [(String, SocketAddr)],
    but: Option<SocketAddr>,
) -> &'a (String, SocketAddr) {
    let mut found = None;
    wait("a node is the primary", || {
        let mut others = members.iter().filter(|(_, addr)| Some(*addr) != but);
        found = others.find(|(data, _)| {
            venue.attempt(&format!("venue firm admit probe --dry-run --admin {data}")).0 == 0
        });
        found.is_some()
    });
    found.unwrap()
}

#[test]
fn a_key_that_the_former_primary_took_from_the_file_is_withdrawn_by_the_next() {
    let venue = Venue::new();
    let kept = make_key(&venue, "kept", 1);
    let added = make_key(&venue, "added", 2);
    fs::write(venue.path("keys.toml"), &kept).unwrap();
    let keys = format!("[sessions]\nkeys = {:?}\n", venue.path("keys.toml"));
    fs::write(venue.path("venue.toml"), CONFIG.replace("[sessions]\n", &keys)).unwrap();
    let mut cluster = venue.cluster(Path::new(GAVEL));
    let members: Vec<_> =
        cluster.nodes().map(|(id, addr, _)| (format!("nodes/node-{id}"), addr)).collect();
    let (data, addr) = primary(&venue, &members, None);
    fs::write(venue.path("keys.toml"), format!("{kept}{added}")).unwrap();
    venue.json(0, &format!("node config reload --admin {data}"));
    cluster.kill(*addr).unwrap();
    let (data, addr) = primary(&venue, &members, Some(*addr));
    wait("the new primary has taken the file", || {
        fs::read_to_string(venue.path(data).join("taken.json")).is_ok_and(|it| it.contains("added"))
    });
    fs::write(venue.path("keys.toml"), &kept).unwrap();
    venue.json(0, &format!("node config reload --admin {data}"));
    assert_eq!(trades(&venue, *addr, "added", "buy 1 @ 5\n"), None);
    // A rotation to a revoked public key is ignored, so the key that it replaces stays valid.
    venue.json(0, &format!("venue key revoke added --admin {data}"));
    fs::write(venue.path("keys.toml"), added.replace("id = 2", "id = 1")).unwrap();
    venue.refuses(1, &format!("node config reload --admin {data}"), "are still valid");
}

#[test]
fn a_key_that_is_revoked_at_the_primary_stays_revoked_after_a_failover() {
    let venue = Venue::new();
    let leaked = make_key(&venue, "leaked", 1);
    let fresh = make_key(&venue, "fresh", 2);
    fs::write(venue.path("keys.toml"), &leaked).unwrap();
    let keys = format!("[sessions]\nkeys = {:?}\n", venue.path("keys.toml"));
    fs::write(venue.path("venue.toml"), CONFIG.replace("[sessions]\n", &keys)).unwrap();
    let mut cluster = venue.cluster(Path::new(GAVEL));
    let members: Vec<_> =
        cluster.nodes().map(|(id, addr, _)| (format!("nodes/node-{id}"), addr)).collect();
    let primary = |but| primary(&venue, &members, but);
    let (data, addr) = primary(None);
    fs::write(venue.path("keys.toml"), &fresh).unwrap();
    venue.json(0, &format!("node config reload --admin {data}"));
    // Keep `fresh` in the key file, which all nodes share: a standby that has seen that key there
    // would take its removal as a request to revoke it.
    fs::write(venue.path("keys.toml"), format!("{leaked}{fresh}")).unwrap();
    let (standby, _) = members.iter().find(|(other, _)| other != data).unwrap();
    let reloaded = venue.json(0, &format!("node config reload --admin {standby}"));
    assert!(reloaded["summary"].as_str().unwrap().contains("is a standby"), "{reloaded}");
    let url = fs::read_to_string(venue.path(data).join("admin.url")).unwrap();
    wait("a standby names the primary's admin API", || {
        let (_, refusal) = venue.attempt(&format!("venue firm admit beta --admin {standby}"));
        refusal["detail"].as_str().unwrap().contains(url.trim())
    });
    let audit = |data: &str| venue.json(0, &format!("venue audit --admin {data}"));
    assert_eq!(audit(standby), audit(data));

    cluster.kill(*addr).unwrap();
    let (data, addr) = primary(Some(*addr));
    wait("the new key trades", || trades(&venue, *addr, "fresh", "buy 1 @ 5\n").is_some());
    assert_eq!(trades(&venue, *addr, "leaked", "buy 1 @ 5\n"), None);
    wait("the refusal is an event", || {
        let events = fs::read(venue.path(data).join("flight-recorder")).unwrap();
        String::from_utf8_lossy(&events).contains(r#"key 1 (\"leaked\") is revoked"#)
    });
}

#[test]
fn a_large_venue_is_applied_as_one_change() {
    let venue = Venue::new();
    fs::write(venue.path("venue.toml"), CONFIG.replace("symbols_max = 256\n", "")).unwrap();
    let _node = venue.node("data");
    let mut text = String::new();
    for nth in 0..10_000 {
        writeln!(text, "[[instrument]]\nname = 'I{nth}'\ntick = '0.01'\nlot = '0.001'").unwrap();
    }
    for nth in 0..1_000 {
        let accounts: Vec<_> = (1..=100).map(|account| 100 * nth + account).collect();
        writeln!(text, "[[firm]]\nname = 'F{nth}'\naccounts = {accounts:?}").unwrap();
    }
    fs::write(venue.path("wrong.toml"), format!("{text}[[firm]]\nname = 'X'\naccounts = [77]"))
        .unwrap();
    venue.refuses(1, "venue apply wrong.toml --admin data", "wrong.toml:43003: firm X");
    fs::write(venue.path("large.toml"), text).unwrap();
    let changes = venue.json(0, "venue apply large.toml --admin data")["changes"].take();
    assert_eq!(changes.as_array().unwrap().len(), 11_000);
    assert_eq!(symbol(&venue, "data", 10_001)["name"], "I9999");
}
