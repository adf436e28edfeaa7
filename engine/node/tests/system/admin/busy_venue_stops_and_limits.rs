//! Emergency stops in a busy venue, limits set before a logon, and health issues about shared
//! tables.

use super::{Api, start};
use crate::support::{Client, Config, Node, client_frames};
use serde_json::json;
use std::assert_matches;
use std::sync::atomic::{AtomicBool, AtomicU32, Ordering::Relaxed};

fn issues(api: &Api) -> Vec<String> {
    let status = api.ok("GET /admin/status", "");
    let all = status["findings"].as_array().unwrap().iter();
    let shared = all.filter(|it| it["code"].as_str().unwrap().contains("nearly"));
    shared.map(|it| it["summary"].as_str().unwrap().to_owned()).collect()
}

#[test]
fn a_suspension_overtakes_a_queue_of_other_changes() {
    const WRITERS: u32 = 24;
    let (place, _node, api) = start("");
    let is_done = AtomicBool::new(false);
    let changes = AtomicU32::new(0);
    let overtaken_by = std::thread::scope(|scope| {
        for writer in 0..WRITERS {
            let api = Api::of(&place);
            let is_done = &is_done;
            let changes = &changes;
            scope.spawn(move || {
                for nth in (0..).take_while(|_| !is_done.load(Relaxed)) {
                    api.ok(
                        "POST /admin/firms",
                        &json!({ "name": format!("{writer}-{nth}") }).to_string(),
                    );
                    changes.fetch_add(1, Relaxed);
                }
            });
        }
        super::eventually("the writers queue", || changes.load(Relaxed) >= 2);
        let before = changes.load(Relaxed);
        let status = api.status("PATCH /admin/instruments/GVL1", r#"{"state":"suspended"}"#);
        is_done.store(true, Relaxed);
        (status, changes.load(Relaxed) - before)
    });
    assert_matches!(overtaken_by, (200, 0..=8));
}

#[test]
fn a_fix_session_is_limited_and_killed_before_its_first_logon() {
    let (_place, _node, api) = start("");
    api.ok("POST /admin/fix/sessions", r#"{"name":"A","certificate":"c"}"#);
    let listed = api.ok("GET /admin/fix/sessions", "");
    let uuid = listed["sessions"][0]["session"].as_str().unwrap();
    let path = format!("/admin/limits/{uuid}");
    let switch = json!({ "scope": "session", "target": uuid });
    assert_eq!(api.ok(&format!("GET {path}"), "")["limits"]["qty_max"], 0);
    api.ok(&format!("PUT {path}"), r#"{"qty_max":5}"#);
    api.ok("POST /admin/kill_switch", &switch.to_string());
    assert_eq!(api.ok(&format!("GET {path}"), "")["limits"]["qty_max"], 5);
    assert_eq!(api.ok("GET /admin/kill_switch", "")["kill_switches"], json!([switch]));
    assert_eq!(api.ok("GET /admin/fix/sessions", ""), listed, "it has still never logged on");
    let unknown = "PUT /admin/limits/00000000-0000-0000-0000-000000000007";
    assert_eq!(api.status(unknown, r#"{"qty_max":5}"#), 404);
}

#[test]
fn a_table_that_fills_is_a_metric_and_a_finding() {
    let (_place, _node, api) = start("");
    let metric =
        |what, table| api.metric("/metrics", &format!("gavel_table_{what}{{table=\"{table}\"}}"));
    for table in ["sessions", "connections", "orders", "levels", "pages", "positions", "firms"] {
        assert!(metric("used", table) == 0.0 && metric("capacity", table) > 0.0, "{table}");
    }
    assert!(["instruments", "rows", "audit_trail"].iter().all(|table| metric("used", table) > 0.0));
    assert!(issues(&api).is_empty());
    let most = metric("capacity", "accounts") as u32;
    let limited = (1..=most * 3 / 4).map(|id| json!({ "id": id, "limits": { "qty_max": 1 } }));
    api.ok("PATCH /admin/venue", &json!({ "account": limited.collect::<Vec<_>>() }).to_string());
    assert_eq!(issues(&api), [format!("Nearly full: accounts ({} of {most}).", most * 3 / 4)]);
}

#[test]
fn a_new_venue_has_default_shares() {
    let (_place, _node, api) = start("");
    api.ok("POST /admin/firms", r#"{"name":"alpha"}"#);
    api.ok("POST /admin/firms", r#"{"name":"beta"}"#);
    let issues = api.ok("GET /admin/status", "")["findings"].to_string();
    assert!(!issues.contains("shares_unlimited"), "{issues}");
}

fn rest_orders(node: &Node, orders: u64) -> Client {
    let mut client = Client::begin(node.address, 1);
    for first in (1..=orders).step_by(100) {
        client.send(&(first..first + 100).flat_map(client_frames::bid).collect::<Vec<u8>>());
        (first..first + 100).for_each(|number| drop(client.hear_report(number)));
    }
    client
}

#[test]
fn in_a_large_venue_the_orders_are_counted_ahead_of_a_first_limit() {
    let (_place, node, api) = start("");
    let _client = rest_orders(&node, 9_000);
    api.ok("PUT /admin/limits/7", r#"{"orders_max":5}"#);
    api.ok("POST /admin/firms", r#"{"name":"a","accounts":[8],"limits":{"position_max":5}}"#);
    api.ok("PATCH /admin/firms/a", r#"{"limits":{"position_max":6}}"#);
    let trail = api.ok("GET /admin/venue/audit", "").to_string();
    assert_eq!(trail.matches("ahead of a first limit").count(), 2, "{trail}");
    assert_eq!(api.ok("GET /admin/limits/7", "")["limits"]["orders_max"], 5);
}

#[test]
fn a_new_definition_cancels_many_orders_in_many_records() {
    const ORDERS: u64 = 3_000;
    let (_place, node, api) = start("");
    let mut client = rest_orders(&node, ORDERS);
    let answer = api.ok("PATCH /admin/instruments/GVL1", r#"{"lot":"5","cancel_orders":true}"#);
    assert_eq!(answer["cancelled"], ORDERS);
    let record = |number| client.hear_report(number).report().stamp.index;
    let mut records: Vec<_> = (ORDERS + 1..=2 * ORDERS).map(record).collect();
    records.dedup();
    assert!(records.len() > 10, "{records:?}");
}

#[test]
fn a_node_starts_on_a_key_file_that_has_lost_its_last_key() {
    let (place, node, _api) = start("");
    node.stop();
    std::fs::write(place.path().join("keys.toml"), "# none\n").unwrap();
    let sessions = format!("keys = {:?}", place.path().join("keys.toml"));
    place.configure(&Config { sessions, ..Config::default() }.text());
    place.start().assert_runs();
}

#[test]
fn a_key_that_outlasts_a_missed_version_of_the_key_file_is_a_finding() {
    let (place, node, _api) = start("");
    node.stop();
    let start_with = |id: u8| {
        let public = ed25519_dalek::SigningKey::from_bytes(&[id; 32]).verifying_key().to_bytes();
        let file = place.path().join("keys.toml");
        let public = public.map(|it| format!("{it:02x}"));
        let key = format!("[[key]]\nid = {id}\nname = 'k{id}'\npublic_key = '{}'", public.concat());
        std::fs::write(&file, key).unwrap();
        place.configure(
            &Config { sessions: format!("keys = {file:?}"), ..Config::default() }.text(),
        );
        (place.start(), Api::of(&place))
    };
    let differs = |api: &Api| api.ok("GET /admin/status", "").to_string().contains("keys_differ");
    let (node, _) = start_with(1);
    node.stop();
    let taken = std::fs::read(place.data().join("taken.json")).unwrap();
    let (node, api) = start_with(2);
    assert!(!differs(&api));
    node.stop();
    // Make the node forget the key file's second version, as if it had been down at that time.
    std::fs::write(place.data().join("taken.json"), taken).unwrap();
    let (_node, api) = start_with(3);
    assert!(differs(&api));
    api.ok("DELETE /admin/keys/k2", "");
    assert!(!differs(&api));
}

#[test]
fn a_gateways_copy_of_another_history_is_not_taken_for_current() {
    let [(_, lost), (api, _)] = ["A", "B"].map(|name| {
        let running = start("");
        let body = json!({ "name": name, "certificate": "c" }).to_string();
        running.2.ok("POST /admin/fix/sessions", &body);
        let revision = running.2.ok("GET /admin/fix/table", "")["revision"].take();
        (running, revision)
    });
    let table = api.2.ok(&format!("GET /admin/fix/table?known={lost}"), "");
    assert_eq!(table["sessions"].as_array().map(Vec::len), Some(1));
    let known = &table["revision"];
    assert!(api.2.ok(&format!("GET /admin/fix/table?known={known}"), "")["sessions"].is_null());
}
