//! `gavel lab drill race` at private nodes and at running venues. That the later order never wins
//! is checked by CI's own runs of the drill, on a release build.

use crate::rule::cluster;
use crate::small_node::Node;
use crate::{gavel, gavel_json, place};
use serde_json::Value;
use std::fs;
use std::path::Path;

fn drill(dir: &Path, flags: &str) -> (i32, Value) {
    let line = format!("lab drill race --races 101 --busy 0,5 {flags}");
    gavel_json(dir, &line.split_whitespace().collect::<Vec<_>>())
}

#[track_caller]
fn measured((status, report): (i32, Value)) -> Value {
    assert_eq!(report["races"], 101, "{report}");
    assert!(report["overtaken"].is_u64(), "{report}");
    assert_eq!(status, i32::from(report["violations"] != 0), "{report}");
    assert!(report["loads"][1]["busy_orders_per_s"].as_u64().unwrap() > 0, "{report}");
    report
}

#[track_caller]
fn refused((status, report): (i32, Value), why: &str) {
    assert!(status == 2 && report["error"].to_string().contains(why), "{report}");
}

#[test]
fn fix_sessions_are_measured_without_a_verdict() {
    let report = measured(drill(place().path(), "--fix"));
    assert!(report["uncertainty_us"].is_null(), "{report}");
}

#[test]
fn the_sessions_use_every_receive_queue() {
    let dir = place();
    refused(drill(dir.path(), "--queues 4"), "--transport xdp");
    let probe = std::process::Command::new("unshare").args(["--net", "true"]).output();
    if !probe.is_ok_and(|probe| probe.status.success()) {
        return eprintln!("SKIPPED: AF_XDP needs root, and the right to make network namespaces");
    }
    let outcome = drill(dir.path(), "--transport xdp --queues 4 --sessions 8");
    let report = measured(outcome);
    // Each racing session sends at least 24 orders.
    let is_used = |queue: usize| report["queue_frames"][queue].as_u64().unwrap() >= 24;
    assert!((0..4).all(is_used), "{report}");
}

#[test]
fn the_address_of_any_node_leads_to_the_primary() {
    let dir = place();
    let nodes = cluster(dir.path(), "quorum");
    for addr in &nodes.addrs()[..2] {
        measured(drill(dir.path(), &format!("--connect {addr} --sessions 4")));
    }
}

#[test]
fn a_running_venue_needs_its_key_and_a_symbol_and_every_session_is_finished() {
    let place = place();
    let dir = place.path();
    let key = gavel(dir, &["node", "--make-key", "race.key"]).stdout;
    fs::write(dir.join("keys.toml"), key).unwrap();
    let small = fs::read_to_string(dir.join("small.toml")).unwrap();
    let sessions = "[sessions]\nkeys = 'keys.toml'\nthrottle_per_s = 1\nthrottle_burst = 10\n";
    fs::write(dir.join("keyed.toml"), small + sessions).unwrap();
    let mut node = Node::start(dir, "keyed.toml");
    let run = |flags| drill(dir, &format!("--connect {} {flags}", node.addr));
    refused(run(""), "--key");
    refused(run("--key race.key --symbol 99"), "no symbol 99");
    measured(run("--key race.key"));
    // By default the drill takes only two of a running venue's sessions.
    let line = format!("lab drill race --races 4 --key race.key --connect {}", node.addr);
    gavel(dir, &line.split(' ').collect::<Vec<_>>());
    node.process.stop().unwrap();
    let log = String::from_utf8(gavel(dir, &["data", "journal", "cat", "log"]).stdout).unwrap();
    assert_eq!(log.matches("finish").count(), 2 + 2 + 5 + 2, "{log}");
}
