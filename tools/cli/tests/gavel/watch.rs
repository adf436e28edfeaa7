//! `gavel lab drill watch` against a real node.

use crate::small_node::Node;
use crate::{gavel, place};
use serde_json::Value;
use std::path::Path;

fn watch(dir: &Path, node: &Node, args: &[&str]) -> (i32, Value) {
    let output =
        gavel(dir, &[&["lab", "drill", "watch", "--json", "--connect", &node.addr], args].concat());
    (output.status.code().unwrap(), serde_json::from_slice(&output.stdout).unwrap())
}

#[test]
fn a_stall_during_the_command_is_the_outage_and_no_order_is_left() {
    let dir = place();
    let node = Node::start(dir.path(), "small.toml");
    // Two seconds, so that even a starved client sends a message during the stall.
    let stall = "kill -STOP $(cat log/LOCK); sleep 2; kill -CONT $(cat log/LOCK); echo not JSON";
    let (status, report) = watch(dir.path(), &node, &["--orders", "--", "sh", "-c", stall]);
    assert_eq!((status, &report["lost"]), (0, &0.into()), "{report}");
    assert!(report["outage_ms"].as_f64().unwrap() > 1_000.0, "{report}");
    assert!(report["trades"].as_u64().unwrap() > 0, "{report}");
    let (status, report) = watch(dir.path(), &node, &["--orders"]);
    assert_eq!(status, 0, "the book is empty again: {report}");
}

#[test]
fn a_failed_command_an_unknown_symbol_and_a_book_in_use_are_reported() {
    let dir = place();
    let node = Node::start(dir.path(), "small.toml");
    let (status, report) = watch(dir.path(), &node, &["--", "false"]);
    assert_eq!((status, &report["command_ok"], &report["trades"]), (1, &false.into(), &0.into()));
    let (status, report) = watch(dir.path(), &node, &["--symbol", "99"]);
    assert!(status == 2 && report["error"].to_string().contains("no symbol 99"), "{report}");
    // The first inner run only queries, and gives the outer one time to place orders.
    let inner =
        r#"for flag in --json --orders; do "$0" lab drill watch --connect "$1" $flag; done 2>said"#;
    let program = env!("CARGO_BIN_EXE_gavel");
    watch(dir.path(), &node, &["--orders", "--", "sh", "-c", inner, program, &node.addr]);
    let said = std::fs::read_to_string(dir.path().join("said")).unwrap();
    assert!(said.contains("has resting orders"), "{said}");
}
