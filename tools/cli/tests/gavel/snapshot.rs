//! `gavel data snapshot` on what a real node left behind, and on damaged copies of it.

use crate::{gavel, gavel_json, place};
use std::path::{Path, PathBuf};
use std::time::{Duration, Instant};
use tempfile::TempDir;

/// A directory with the log of a node that was killed, `log`, with a snapshot.
fn left_behind() -> TempDir {
    let dir = place();
    crash_twice(dir.path(), "small.toml", "--spell-ms 300 --sessions 3");
    dir
}

/// Leaves the data directory `log` of a node that was killed twice under load, with a snapshot.
/// Returns the drill's report.
pub(crate) fn crash_twice(dir: &Path, config: &str, load: &str) -> serde_json::Value {
    let line = format!("lab drill crash --kills 2 --seed 7 --data log --config {config} {load}");
    let (status, report) = gavel_json(dir, &line.split(' ').collect::<Vec<_>>());
    assert_eq!(status, 0, "{report}");
    // On a busy machine every node may have been killed before its first snapshot.
    run_until_snapshot(dir, config);
    report
}

/// Runs a node on `log` until there is a snapshot, and kills it.
fn run_until_snapshot(dir: &Path, config: &str) {
    let node = crate::small_node::Node::start(dir, config);
    let began = Instant::now();
    node.process.signal(gavel_lab::Signal::USR1).unwrap();
    while snapshots(dir).is_empty() {
        assert!(began.elapsed() < Duration::from_secs(60), "the node writes a snapshot");
        gavel_command::pause::pause(Duration::from_millis(1));
    }
}

fn snapshots(dir: &Path) -> Vec<PathBuf> {
    let entries = std::fs::read_dir(dir.join("log")).unwrap().map(|entry| entry.unwrap().path());
    let mut found: Vec<PathBuf> =
        entries.filter(|path| path.extension().is_some_and(|kind| kind == "gvs")).collect();
    found.sort();
    found
}

#[test]
fn a_killed_nodes_snapshots_are_listed_and_verify() {
    let dir = left_behind();
    let found = snapshots(dir.path());
    let (status, report) = gavel_json(dir.path(), &["data", "snapshot", "inspect", "log"]);
    assert_eq!(status, 0, "{report}");
    let listed = report["snapshots"].as_array().unwrap();
    assert_eq!(listed.len(), found.len(), "{report}");
    let newest = &listed[0];
    assert_eq!(newest["sessions"], 3);
    for something in ["term", "time_ns", "file_bytes", "state_bytes", "needs_segment"] {
        assert!(newest[something].as_u64().unwrap() > 0, "{something} in {report}");
    }
    assert_eq!(
        newest["file_bytes"].as_u64(),
        Some(found.last().unwrap().metadata().unwrap().len())
    );
    assert!(newest["state_good"].is_null(), "inspect makes no state");

    let verify = ["data", "snapshot", "verify", "log", "--config", "small.toml"];
    let (status, report) = gavel_json(dir.path(), &verify);
    assert_eq!(status, 0, "{report}");
    let newest = &report["snapshots"][0];
    assert_eq!((&newest["state_good"], &newest["log_good"]), (&true.into(), &true.into()));
    assert!(newest["log_last_index"].as_u64() >= newest["index"].as_u64());
    let shown = String::from_utf8(gavel(dir.path(), &verify).stdout).unwrap();
    assert!(shown.contains("a start can use it"), "{shown}");

    // One snapshot by its path, then under other limits, which may be raised but not lowered.
    let one = found.last().unwrap().to_str().unwrap();
    let (status, report) = gavel_json(dir.path(), &["data", "snapshot", "inspect", one]);
    assert_eq!((status, report["snapshots"].as_array().unwrap().len()), (0, 1));
    let (status, report) = gavel_json(dir.path(), &["data", "snapshot", "verify", one]);
    assert_eq!(status, 0, "the defaults are larger: {report}");
    std::fs::write(dir.path().join("less.toml"), "[book]\norders_max = 65535\n").unwrap();
    let verify = ["data", "snapshot", "verify", one, "--config", "less.toml"];
    let (status, report) = gavel_json(dir.path(), &verify);
    assert_eq!(status, 1, "{report}");
    let wrong = report["snapshots"][0]["wrong"][0].as_str().unwrap();
    assert!(wrong.contains("book.orders_max") && wrong.contains("--config"), "{wrong}");
}

#[test]
fn snapshot_damage_is_reported_and_no_file_is_changed() {
    let dir = left_behind();
    let newest = snapshots(dir.path()).pop().unwrap();
    let good = std::fs::read(&newest).unwrap();
    let mut bad = good.clone();
    let middle = bad.len() / 2;
    bad[middle] ^= 4;
    std::fs::write(&newest, &bad).unwrap();
    let verify = ["data", "snapshot", "verify", "log", "--config", "small.toml"];
    for verb in [&["data", "snapshot", "inspect", "log"][..], &verify] {
        let (status, report) = gavel_json(dir.path(), verb);
        assert_eq!((status, &report["good"]), (1, &false.into()), "{report}");
        let wrong = report["snapshots"][0]["wrong"][0].as_str().unwrap();
        assert!(wrong.contains("checksum is wrong"), "{wrong}");
    }
    assert!(std::fs::read(&newest).unwrap() == bad, "looking changes nothing");

    // The log after the snapshot is deleted.
    std::fs::write(&newest, &good).unwrap();
    for entry in std::fs::read_dir(dir.path().join("log")).unwrap() {
        let path = entry.unwrap().path();
        if path.extension().is_some_and(|kind| kind == "seg") {
            std::fs::remove_file(path).unwrap();
        }
    }
    let (status, report) = gavel_json(dir.path(), &verify);
    assert_eq!(status, 1, "{report}");
    let newest = &report["snapshots"][0];
    assert_eq!((&newest["state_good"], &newest["log_good"]), (&true.into(), &false.into()));
    let wrong = newest["wrong"][0].as_str().unwrap();
    assert!(wrong.contains("the log behind it"), "{wrong}");
}

#[test]
fn a_path_without_snapshots_gives_status_2_and_creates_nothing() {
    let dir = place();
    for path in ["nothing", "small.toml", "."] {
        let output = gavel(dir.path(), &["data", "snapshot", "inspect", path]);
        assert_eq!(output.status.code(), Some(2), "{path}");
    }
    assert!(!dir.path().join("nothing").exists());
}
