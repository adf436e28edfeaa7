//! `gavel` as outsiders call it: real processes, real TCP, a real disk.
#![allow(clippy::unwrap_used, reason = "a test says what it expects by failing")]

mod admin;
mod archive;
mod archive_rollback;
mod backup;
mod busts;
mod cases;
mod clean_stop;
mod closes;
mod cluster;
mod consent;
mod disks;
mod drill;
mod examples;
mod fail_over;
mod feed;
mod firm_orders;
mod firm_queries;
mod fix;
mod fix_access;
mod fix_firm;
mod fix_firm_queries;
mod fix_identity;
mod fix_lag;
mod fix_ledger;
#[path = "../../../drills/src/drill/fix_message.rs"]
mod fix_message;
mod fix_prices;
mod fix_tls;
mod funds;
mod halts_and_splits;
mod history;
mod join;
mod journal;
mod ledger;
mod ledger_audit;
mod ledger_corrections;
mod limits;
mod members;
mod monitoring;
mod month;
mod network;
mod poison;
mod postings;
mod products;
mod race;
mod reads;
mod recovery_site;
mod register;
mod replay;
mod restore;
mod rule;
mod runbook;
mod saved;
mod secrets;
mod service;
mod small_node;
mod snapshot;
mod supervision;
mod tables;
mod tls;
mod trade;
mod trades;
mod transcript;
mod two_histories;
mod units;
mod updates;
mod upgrade;
mod venue;
mod verbs;
mod verify;
mod versions;
mod watch;

use serde_json::Value;
use std::path::Path;
use std::process::{Command, Output};

/// Limits that shrink a node's memory. Most of a start is the first touch of that memory.
const SMALL_MEMORY: &str = "[orders]\nconnections_max = 256\n[retransmit]\npool_mib = 32\n\
    [reports]\ngather_mib = 2\n\
    [book]\norders_max = 65536\nlevels_max = 1024\npages_max = 4096\nsymbols_max = 64\n\
    balances_max = 4096\ntransfer_ids_max = 4096\n";

/// Runs `gavel` in `dir`.
fn gavel(dir: &Path, args: &[&str]) -> Output {
    let mut command = Command::new(env!("CARGO_BIN_EXE_gavel"));
    let output = command.current_dir(dir).args(args).output().unwrap();
    // Its exit status would pass for that of a refusal.
    assert!(!output.stderr.starts_with(b"error: unrecognized subcommand"), "{args:?}");
    output
}

/// Runs `gavel --json`, and returns its exit status and its one line of JSON.
fn gavel_json(dir: &Path, args: &[&str]) -> (i32, Value) {
    let output = gavel(dir, &[args, &["--json"]].concat());
    let text = String::from_utf8(output.stdout).unwrap();
    let said = String::from_utf8_lossy(&output.stderr);
    assert_eq!(text.lines().count(), 1, "one line: {text:?}, and {said}");
    (output.status.code().unwrap(), serde_json::from_str(&text).unwrap())
}

/// A directory on a real filesystem, with a configuration of a small node.
fn place() -> tempfile::TempDir {
    let dir = tempfile::tempdir_in(env!("CARGO_TARGET_TMPDIR")).unwrap();
    let small = format!("[journal]\nsegment_mib = 4\n{SMALL_MEMORY}");
    std::fs::write(dir.path().join("small.toml"), small).unwrap();
    dir
}
