//! `gavel-load` against its private nodes. A busy machine may make any run invalid, so these tests
//! look at single checks and not at the verdict.
#![allow(clippy::unwrap_used, reason = "a test says what it expects by failing")]

mod deployed;
mod qualify;
mod schema;

use hdrhistogram::serialization::interval_log::{IntervalLogIterator, LogEntry};
use rustix::process::{Pid, Signal, kill_process};
use serde_json::Value;
use std::fs;
use std::io::{BufRead, BufReader};
use std::path::Path;
use std::process::{Child, Command, Stdio};

/// This file name would be HTML markup if the report did not escape it.
const CONFIG: &str = "<b>small.toml";
const SMALL: &str = "\u{feff}[journal]\r\nsegment_mib = 4\r\n[book]\r\norders_max = 65536\r\n";

struct Run {
    dir: tempfile::TempDir,
    status: i32,
    line: Value,
}

fn folder() -> tempfile::TempDir {
    tempfile::tempdir_in(env!("CARGO_TARGET_TMPDIR")).unwrap()
}

fn command(dir: &Path, args: &str) -> Command {
    fs::write(dir.join(CONFIG), SMALL).unwrap();
    let mut command = Command::new(env!("CARGO_BIN_EXE_gavel-load"));
    command.current_dir(dir).args(args.split(' '));
    command.args([
        "--config",
        CONFIG,
        "--warmup",
        "0.2",
        "--floor-seconds",
        "0.1",
        "--out",
        "out",
        "--json",
    ]);
    command
}

impl Run {
    fn of(args: &str) -> Self {
        Self::within(folder(), args)
    }

    fn within(dir: tempfile::TempDir, args: &str) -> Self {
        let mut command = command(dir.path(), args);
        Self::ended(dir, command.stdout(Stdio::piped()).stderr(Stdio::piped()).spawn().unwrap())
    }

    fn ended(dir: tempfile::TempDir, child: Child) -> Self {
        let output = child.wait_with_output().unwrap();
        eprintln!("{}", String::from_utf8_lossy(&output.stderr));
        let line = serde_json::from_slice(&output.stdout).unwrap();
        Self { dir, status: output.status.code().unwrap(), line }
    }

    fn file(&self, name: &str) -> String {
        fs::read_to_string(self.dir.path().join("out").join(name)).unwrap()
    }

    fn list(&self, field: &str) -> Vec<Value> {
        let results: Value = serde_json::from_str(&self.file("results.json")).unwrap();
        results[field].as_array().unwrap().clone()
    }

    fn matches_the_reference(&self) -> bool {
        let is_it = |check: &Value| check["name"] == "differences from the reference book";
        self.list("checks").into_iter().find(is_it).unwrap()["passed"] == true
    }
}

#[test]
fn every_fill_of_a_funded_node_or_cluster_is_settled() {
    for (flags, accounts) in [("--funded", 1_000), ("--funded 9000 --nodes 3 --symbols 3", 9_000)] {
        let run = Run::of(&format!("run --rate 1000 --seconds 1 --mix taking {flags}"));
        assert!(run.line["correct"] == true && run.matches_the_reference(), "{}", run.line);
        assert!(run.list("checks").iter().any(|it| it["name"] == "fills without a settlement"));
        assert!(run.file("report.html").contains(&format!("{accounts} funded accounts")));
    }
}

#[test]
fn mass_quotes_and_their_fills_are_checked_against_the_reference_book() {
    for flags in ["--symbols 130", "--symbols 3 --funded 5 --nodes 3"] {
        let run = Run::of(&format!("run --rate 50 --seconds 1 --mix mass-quoting {flags}"));
        assert!(run.line["correct"] == true && run.matches_the_reference(), "{}", run.line);
        assert_eq!((&run.line["sent"], &run.line["lost"]), (&50.into(), &0.into()));
    }
}

#[test]
fn a_planted_stall_is_in_the_percentiles_and_is_named_as_the_nodes() {
    let run = Run::of("run --nodes 1 --rate 1000 --seconds 2 --stall-ms 200 --symbols 20");
    assert_eq!(run.status, i32::from(run.line["valid"] == false), "{}", run.line);
    assert_eq!((&run.line["sent"], &run.line["lost"]), (&2_000.into(), &0.into()));
    assert!(run.line["p99_us"].as_f64().unwrap() > 150_000.0, "{}", run.line);
    assert!(run.line["p9999_us"].is_null() && run.matches_the_reference());
    let is_planted =
        |stall: &Value| stall["cause"] == "node" && stall["lasted_ms"].as_f64() > Some(150.0);
    assert!(run.list("stalls").iter().any(is_planted));
    assert_eq!(run.list("stages").len(), 10);
    assert!(run.line["floor"]["p50_us"].as_f64().unwrap() > 0.0, "{}", run.line);
    let page = run.file("report.html");
    assert_eq!(page.matches("<svg").count(), 4);
    assert!(page.contains("&lt;b>small.toml") && !page.contains("<b>"));
    assert!(run.file("results.schema.json").contains("p9999_us"));
    let log = run.file("latency.hlog");
    let entries = IntervalLogIterator::new(log.as_bytes()).map(Result::unwrap);
    assert!(entries.filter(|entry| matches!(entry, LogEntry::Interval(_))).count() >= 4);
}

#[test]
fn a_closed_loop_is_labelled_and_sends_nothing_during_a_stall() {
    let run = Run::of("run --rate 50000 --seconds 1 --stall-ms 400 --closed 1");
    assert_eq!(run.line["closed_loop"], true);
    assert!(run.line["sent"].as_u64().unwrap() < 50_000, "{}", run.line);
    assert!(run.file("report.html").contains("CLOSED LOOP"));
}

#[test]
fn many_sessions_at_a_cluster_are_measured_beside_a_replicated_floor() {
    let run = Run::of("run --nodes 3 --sessions 100 --closed 100 --rate 50000 --seconds 1");
    assert_eq!(run.line["correct"], true, "{}", run.line);
    assert!(run.line["floor"]["achieved"].as_f64() > Some(0.0), "{}", run.line);
    let busy_percent = run.line["client_busy_percent"].as_f64().unwrap();
    assert!(busy_percent > 0.0 && busy_percent <= 100.0, "{}", run.line);
    assert_eq!(run.line["client_limited"], busy_percent >= 90.0);
    assert!(run.file("report.html").contains("The floor is a bare server of 3 nodes"));
}

#[test]
fn wrong_fills_make_a_run_invalid() {
    let run = Run::of("run --rate 3000 --seconds 3 --symbols 1 --wrong-fills");
    assert_eq!((run.status, run.matches_the_reference()), (1, false));
    assert!(run.line["why"].as_str().unwrap().contains("reference book"));
}

#[test]
fn public_messages_are_timed_while_subscribers_recover() {
    let run = Run::of("run --rate 1000 --seconds 1 --feed --recovering 20");
    let count = |name: &str| run.line["feed"][name].as_u64().unwrap_or(0);
    assert!(count("published") > 800 && count("recoveries") >= 20, "{}", run.line);
    assert!(run.matches_the_reference() && run.file("report.html").contains("public message"));
    assert!(run.file("results.json").contains("growth of the shadow's lag"));
}

#[test]
fn a_cluster_loses_nothing_when_its_primary_is_killed() {
    let run = Run::of("run --nodes 3 --ack quorum --rate 1000 --seconds 2 --kill-at 50");
    assert_eq!((&run.line["sent"], &run.line["lost"]), (&2_000.into(), &0.into()), "{}", run.line);
    assert!(run.matches_the_reference());
    assert!(run.list("stages").is_empty(), "the first primary's counters died with it");
    let page = run.file("report.html");
    assert!(page.contains("Failover: answers resumed") && page.contains("\nprimary killed\n"));
}

#[test]
fn nodes_on_af_xdp_match_the_reference_alone_and_through_a_failover() {
    if !Command::new("unshare").args(["--net", "true"]).status().is_ok_and(|it| it.success()) {
        return eprintln!("SKIPPED: AF_XDP needs root");
    }
    for nodes in ["1", "3 --kill-at 50"] {
        let run = Run::of(&format!("run --network xdp --rate 1000 --seconds 2 --nodes {nodes}"));
        assert_eq!(
            (&run.line["sent"], &run.line["lost"]),
            (&2_000.into(), &0.into()),
            "{}",
            run.line
        );
        assert!(run.matches_the_reference());
        assert_eq!(run.list("stages").is_empty(), nodes != "1");
    }
}

#[test]
fn a_sweep_without_a_good_rate_has_no_knee() {
    let run = Run::of("sweep --rates 2000,1000 --seconds 1 --p99-us 1");
    assert_eq!((run.status, &run.line["knee"]), (1, &Value::Null), "{}", run.line);
    assert_eq!(run.line["runs"][1]["rate"], 2_000);
    assert!(run.file("rate-1000/report.html").contains("<svg"));
}

#[test]
fn a_comparison_of_invalid_runs_concludes_nothing() {
    let run = Run::of("compare --rate 100 --seconds 0.1 --pairs 6");
    assert_eq!((run.status, run.list("pairs").len(), run.list("ratios").len()), (1, 6, 0));
    assert_eq!(run.file("report.html").matches("INVALID: samples").count(), 12);
}

#[test]
fn a_plan_sizes_the_log_and_names_what_does_not_suffice() {
    let run = Run::of(
        "plan --rate 1000 --peak 1000 --depth 100000 --seconds 1 --link-gbit 0.001 \
         --p99-us 1 --retention-days 10000",
    );
    let shortfalls = run.line["shortfalls"].to_string();
    assert!(["link:", "disk:", "p99:"].iter().all(|it| shortfalls.contains(it)), "{shortfalls}");
    assert_eq!((run.status, &run.line["orders_max"]), (1, &262_144.into()), "{}", run.line);
    assert!(run.line["link_percent"].as_f64().unwrap() > 100.0);
    // 30.6 million messages, each between a bare record and a whole block.
    assert!((1.0..130.0).contains(&run.line["log_gib_a_day"].as_f64().unwrap()), "{}", run.line);
}

#[test]
fn a_run_that_is_too_large_is_refused_before_it_starts() {
    let run = Run::of("run --rate 10000000 --seconds 60");
    assert_eq!(run.status, 2);
    assert!(run.line["error"].as_str().unwrap().contains("at most 30000000 messages"));
}

#[test]
fn bad_flags_and_files_are_named_in_one_line_of_json() {
    for (args, cause) in [
        ("run --rate 0", "--rate"),
        ("run --rate 100 --ack all", "Choose quorum"),
        ("run --rate 100 --speed 8", "--speed"),
        ("run --rate 100 --binary absent", "absent cannot be run"),
        ("run --rate 100 --binary /bin/true", "is not gaveld"),
        ("run --rate 100 --key absent", "cannot be used with"),
        ("run --rate 100 --connect 127.0.0.1:0", "cannot be used with"),
        ("compare --rate 100 --b-ack held", "needs a cluster"),
    ] {
        let run = Run::of(args);
        assert_eq!(run.status, 2, "{args}");
        assert!(run.line["error"].as_str().unwrap().contains(cause), "{}", run.line);
    }
}

#[test]
fn a_failed_run_leaves_no_earlier_report_and_keeps_other_files() {
    let first = Run::of("run --rate 100 --seconds 0.1 --data /dev/shm");
    assert_eq!(first.line["log_in_memory"], true, "{}", first.line);
    assert!(first.file("report.html").contains("not durable"));
    let out = first.dir.path().join("out");
    fs::write(out.join("notes.txt"), "mine").unwrap();
    let second = Run::within(first.dir, "sweep --binary absent --rates 10000000");
    assert_eq!((second.status, fs::read_dir(out).unwrap().count()), (2, 1));
    assert_eq!(second.file("notes.txt"), "mine");
}

#[test]
fn a_program_with_the_command_line_of_gaveld_is_measured() {
    let dir = folder();
    // Cargo does not build another package's binary for this test. A shell writes the script, since
    // a file that this process has open for writing cannot be executed.
    let script = format!(
        "#!/bin/sh\n[ $1 = --version ] && exec echo gaveld 0.1.0\nexec '{}' node \"$@\"",
        env!("CARGO_BIN_EXE_gavel-load")
    );
    let write = ["-c", "printf %s \"$0\" >candidate && chmod +x candidate", &script];
    assert!(Command::new("sh").args(write).current_dir(&dir).status().unwrap().success());
    let run = Run::within(dir, "run --rate 500 --seconds 0.2 --binary candidate --data new/logs");
    assert_eq!(run.line["correct"], true, "{}", run.line);
}

#[test]
fn progress_reaches_a_pipe_and_an_interrupt_leaves_no_log_and_no_node() {
    let dir = folder();
    let mut command = command(dir.path(), "run --rate 100 --seconds 60 --stall-ms 450");
    let mut child = command.stderr(Stdio::piped()).spawn().unwrap();
    let mut lines = BufReader::new(child.stderr.take().unwrap()).lines().map(Result::unwrap);
    assert!(lines.any(|line| line.ends_with("answered (fixed)")));
    kill_process(Pid::from_child(&child), Signal::INT).unwrap();
    // The node shares the pipe, so the pipe closes only when both processes have exited.
    lines.for_each(drop);
    assert!(!child.wait().unwrap().success());
    assert_eq!(fs::read_dir(dir.path().join("out")).unwrap().count(), 0);
}

#[test]
fn a_cluster_under_memory_loses_nothing_when_its_primary_is_killed() {
    let run = Run::of("run --nodes 3 --ack memory --rate 1000 --seconds 2 --kill-at 50");
    assert_eq!((&run.line["sent"], &run.line["lost"]), (&2_000.into(), &0.into()), "{}", run.line);
    assert!(run.matches_the_reference());
}
