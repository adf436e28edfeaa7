//! Help, closed pipes, `gavel lab demo` and `gavel lab drill crash`.

use crate::{gavel, gavel_json, place};
use std::process::Command;

/// As for `gavel lab cases --json | head -1`.
#[test]
fn a_closed_pipe_ends_the_command_quietly() {
    for words in [&["lab", "cases", "--list"][..], &["lab", "cases", "--list", "--json"]] {
        let (reader, writer) = std::io::pipe().unwrap();
        drop(reader);
        let mut command = Command::new(env!("CARGO_BIN_EXE_gavel"));
        let output = command.args(words).stdout(writer).output().unwrap();
        assert_eq!(output.status.code(), Some(141), "{words:?}");
        assert!(output.stderr.is_empty(), "{}", String::from_utf8_lossy(&output.stderr));
    }
}

#[test]
fn a_crash_drill_loses_nothing_and_its_log_has_the_reported_digest() {
    let dir = place();
    let args = [
        "lab",
        "drill",
        "crash",
        "--kills",
        "4",
        "--seed",
        "7",
        "--spell-ms",
        "150",
        "--sessions",
        "3",
    ];
    let more = ["--config", "small.toml", "--data", "log"];
    let (status, report) = gavel_json(dir.path(), &[&args[..], &more[..]].concat());
    assert_eq!(status, 0, "{report}");
    assert_eq!(report["kills"], 4);
    for nothing in ["missing", "duplicated", "gaps", "faults", "books_different"] {
        assert_eq!(report[nothing], 0, "{nothing} in {report}");
    }
    for something in ["answered", "accepted", "trades", "books_compared"] {
        assert!(report[something].as_u64().unwrap() > 0, "{something} in {report}");
    }
    let digest = ["data", "journal", "digest", "log", "--config", "small.toml"];
    let (status, log) = gavel_json(dir.path(), &digest);
    assert_eq!(status, 0);
    assert_eq!(log["book_digest"], report["book_digest"]);
    assert_eq!(log["sessions"], 3);
}

#[test]
fn the_demo_loses_nothing_and_prints_its_verdict() {
    let dir = place();
    let args = ["lab", "demo", "--orders", "3000", "--rate", "3000", "--config", "small.toml"];
    let (status, report) = gavel_json(dir.path(), &args);
    assert_eq!(status, 0, "{report}");
    for nothing in ["lost", "duplicated", "faults"] {
        assert_eq!(report[nothing], 0, "{nothing} in {report}");
    }
    assert!(report["recovery_ms"].as_f64().unwrap() > 0.0);
    assert!(report["before"]["p50"].as_f64().unwrap() > 0.0, "{report}");
    assert_eq!(report["book_digest"], report["expected_digest"]);
    let output = gavel(dir.path(), &args);
    let story = String::from_utf8(output.stdout).unwrap();
    assert!(story.contains("Every order once, every report once."), "{story}");
}

#[test]
fn a_directory_without_a_log_is_left_alone() {
    let dir = place();
    let output = gavel(dir.path(), &["data", "journal", "digest", "nothing"]);
    assert_eq!(output.status.code(), Some(2));
    assert!(!dir.path().join("nothing").exists(), "looking makes nothing");
    let (status, said) = gavel_json(dir.path(), &["data", "journal", "digest", "nothing"]);
    assert_eq!(status, 2);
    assert!(said["error"].as_str().unwrap().contains("nothing is not a node's data directory"));
}

#[test]
fn the_help_fits_on_a_screen_with_at_most_twelve_verbs() {
    let dir = place();
    let output = gavel(dir.path(), &["--help"]);
    assert_eq!(output.status.code(), Some(0));
    let help = String::from_utf8(output.stdout).unwrap();
    let verbs = help.lines().skip_while(|line| *line != "Commands:").skip(1);
    let verbs = verbs.take_while(|line| !line.starts_with("  help ")).count();
    assert!((1..=12).contains(&verbs) && help.lines().count() <= 24, "{help}");
    assert!(help.lines().all(|line| line.len() <= 80), "{help}");
    for words in [&["node", "--help"][..], &["help", "node"]] {
        let help = String::from_utf8(gavel(dir.path(), words).stdout).unwrap();
        assert!(help.contains("postmortem"), "{help}");
    }
    let unknown = Command::new(env!("CARGO_BIN_EXE_gavel")).arg("fly").output().unwrap();
    assert_eq!(unknown.status.code(), Some(2));
}
