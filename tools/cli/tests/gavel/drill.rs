//! `gavel lab drill`: a primary that falls silent, is cut off, or takes acknowledged orders with
//! it.

use crate::{gavel_json, place};
use std::fs::Permissions;
use std::os::unix::fs::PermissionsExt;
use std::path::Path;
use std::process::Command;

/// Short times: what is tested here is not how long an election takes.
const FAST: [&str; 6] = ["--heartbeat-ms", "10", "--election-ms", "80", "--lease-ms", "60"];

fn drill(dir: &Path, args: &[&str]) -> (i32, serde_json::Value) {
    let common = ["lab", "drill", "failover", "--config", "small.toml", "--rate", "1000"];
    gavel_json(dir, &[&common[..], args].concat())
}

#[test]
fn clients_of_a_host_that_falls_silent_find_the_next_primary() {
    let dir = place();
    let args = [&["--kill", "host", "--trials", "1"], &FAST[..]].concat();
    let (status, report) = drill(dir.path(), &args);
    assert_eq!(status, 0, "{report}");
    assert_eq!((&report["timeout_ms"], &report["lease_ms"]), (&80.into(), &60.into()));
    let max = |what: &str| report[what]["max"].as_f64().unwrap();
    // No connection breaks: without a probe, only the keep-alive would end the outage, after 10 s.
    assert!(max("outage_ms") < 5_000.0, "{report}");
    assert!(max("detect_ms") < max("outage_ms"), "it was noticed: {report}");
}

/// SAFETY 18: each acknowledged order that is lost is named to its client.
#[test]
fn what_a_primary_acknowledged_alone_is_rolled_back_by_name() {
    let dir = place();
    let args = ["--kill", "partition", "--ack", "local", "--trials", "2"];
    // A lease that outlasts a write on a busy disk.
    let args = [&args[..], &["--election-ms", "150", "--lease-ms", "120"]].concat();
    let (status, report) = drill(dir.path(), &args);
    if status == 2 && report["error"].as_str().unwrap().contains("may not make") {
        println!("SKIPPED: {}", report["error"]);
        return;
    }
    assert_eq!(status, 0, "{report}");
    assert!(report["rolled_back"].as_u64().unwrap() > 0, "{report}");
    for nothing in ["lost", "duplicated", "unnamed_rollbacks"] {
        assert_eq!(report[nothing], 0, "{nothing} in {report}");
    }
}

#[test]
fn a_primary_that_clients_cannot_reach_hands_over() {
    for kill in ["order-cable", "order-switch"] {
        // With this timeout, a busy machine causes no election that could pass for the handover.
        let args = ["--kill", kill, "--trials", "1", "--election-ms", "600", "--lease-ms", "200"];
        let (status, report) = drill(place().path(), &args);
        if status == 2 && report["error"].as_str().unwrap().contains("may not make") {
            return println!("SKIPPED: {}", report["error"]);
        }
        assert_eq!(status, 0, "{kill}: {report}");
        assert!(report["outage_ms"]["max"].as_f64().unwrap() < 5_000.0, "{kill}: {report}");
    }
}

#[test]
fn a_partition_drill_names_the_missing_tool_or_permission() {
    let dir = place();
    let tools = dir.path().join("tools");
    std::fs::create_dir(&tools).unwrap();
    let refusal = || {
        let mut command = Command::new(env!("CARGO_BIN_EXE_gavel"));
        command.current_dir(dir.path()).env("PATH", &tools);
        let output =
            command.args(["lab", "drill", "failover", "--kill", "partition"]).output().unwrap();
        assert_eq!(output.status.code(), Some(2));
        String::from_utf8(output.stderr).unwrap()
    };
    let said = refusal();
    assert!(said.contains("`ip` is missing: install iproute2"), "{said}");
    // Fake tools that answer `-V` and fail otherwise.
    for tool in ["ip", "bridge", "unshare", "nsenter"] {
        let path = tools.join(tool);
        std::fs::write(&path, "#!/bin/sh\n[ \"$1\" = -V ]\n").unwrap();
        std::fs::set_permissions(&path, Permissions::from_mode(0o755)).unwrap();
    }
    let said = refusal();
    assert!(said.contains("run it as root, or try --kill host"), "{said}");
}

#[test]
fn a_cluster_keeps_its_primary_beside_busy_threads() {
    let dir = place();
    let args = "lab drill steady --config small.toml --seconds 2 --election-ms 600 --lease-ms 200";
    let (status, report) = gavel_json(dir.path(), &args.split(' ').collect::<Vec<_>>());
    assert_eq!((status, &report["false_failovers"]), (0, &0.into()), "{report}");
    assert!(report["answered"].as_u64().unwrap() > 500, "{report}");
}
