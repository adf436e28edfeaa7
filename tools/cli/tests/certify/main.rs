//! `gavel lab certify` with correct and faulty clients, and the transcripts of the manual.
#![allow(clippy::unwrap_used, reason = "a test says what it expects by failing")]

mod plain_client;
#[path = "../../../client/examples/certify.rs"]
mod sdk_example;
mod transcripts;

use plain_client::Mistake;
use serde_json::Value;
use std::process::{Command, Output};

fn certify(words: &[&str]) -> Output {
    let mut command = Command::new(env!("CARGO_BIN_EXE_gavel"));
    command.current_dir(env!("CARGO_TARGET_TMPDIR")).env("TMPDIR", env!("CARGO_TARGET_TMPDIR"));
    command.args(["lab", "certify"]).args(words).output().unwrap()
}

/// The name of the check that has failed, and what it has seen.
fn failure(output: &Output) -> Option<(String, String)> {
    let progress = String::from_utf8_lossy(&output.stderr);
    let checklist: Value = serde_json::from_slice(&output.stdout).expect(&progress);
    eprintln!("{progress}");
    let checks = checklist["checks"].as_array().unwrap();
    let passed = checks.iter().take_while(|check| check["result"] == "passed").count();
    assert_eq!(checklist["passed"], passed);
    assert_eq!(output.status.code(), Some(i32::from(passed < checks.len())));
    let failed = checks.get(passed)?;
    assert_eq!(failed["result"], "failed");
    assert!(checks[passed + 1..].iter().all(|check| check["result"] == "not_tried"));
    let [name, seen] = ["name", "seen"].map(|field| failed[field].as_str().unwrap().to_owned());
    Some((name, seen))
}

/// Certifies `program`. For that, the verb runs the calling test again, which then is the program.
fn failure_of(flags: &[&str], program: impl FnOnce()) -> Option<(String, String)> {
    if std::env::var_os("GAVEL_CONNECT").is_some() {
        // The test harness may have begun a line.
        println!();
        program();
        std::process::exit(0);
    }
    let own = std::env::current_exe().unwrap();
    let test = std::thread::current();
    let line = [own.to_str().unwrap(), "--exact", test.name().unwrap(), "--nocapture"];
    failure(&certify(&[flags, &["--json", "--"], &line[..]].concat()))
}

fn assert_fails(mistake: Mistake, check: &str, words: &str) {
    let (name, seen) = failure_of(&[], || plain_client::run(Some(mistake))).unwrap();
    assert_eq!(name, check, "{seen}");
    assert!(seen.contains(words), "{seen}");
}

#[test]
fn the_example_in_java_compiles_without_a_warning_and_passes() {
    let classes = tempfile::tempdir().unwrap();
    let sources = std::fs::read_dir(concat!(env!("CARGO_MANIFEST_DIR"), "/../java")).unwrap();
    let mut javac = Command::new("javac");
    javac.args(["-Xlint:all", "-Werror", "-d"]).arg(classes.path());
    let Ok(compiled) = javac.args(sources.map(|it| it.unwrap().path())).status() else {
        return eprintln!("SKIPPED: javac is not installed");
    };
    assert!(compiled.success());
    let line = ["--json", "--", "java", "-cp", classes.path().to_str().unwrap(), "Certify"];
    assert_eq!(failure(&certify(&line)), None);
    assert_eq!(failure(&certify(&[&["--tls"], &line[..]].concat())), None);
    // The program's setting and the certification's flag disagree.
    for (flag, setting, words) in [
        ("--tls", "GAVEL_ENCRYPTION=PLAINTEXT", "or it used none"),
        ("--timeout=10", "GAVEL_ENCRYPTION=ALWAYS", "certify it with --tls"),
    ] {
        let line = [&[flag, "--json", "--", "env", setting], &line[2..]].concat();
        let (name, seen) = failure(&certify(&line)).unwrap();
        assert_eq!(name, "logon");
        assert!(seen.contains(words), "{seen}");
    }
}

#[test]
fn the_rust_sdk_passes() {
    assert_eq!(failure_of(&[], || sdk_example::main().unwrap()), None);
}

#[test]
fn the_rust_sdk_passes_in_tls() {
    assert_eq!(failure_of(&["--tls"], || sdk_example::main().unwrap()), None);
}

#[test]
fn the_algorithm_of_the_manual_passes() {
    assert_eq!(failure_of(&[], || plain_client::run(None)), None);
}

#[test]
fn a_client_without_heartbeats_fails() {
    assert_fails(Mistake::NoHeartbeat, "heartbeat", "KeepaliveTimeout");
}

#[test]
fn a_client_that_delivers_a_report_twice_fails() {
    assert_fails(Mistake::DeliversTwice, "duplicate", "although it had reached report");
}

#[test]
fn a_client_that_does_not_resend_fails() {
    assert_fails(Mistake::NoResend, "resend", "no node has sent the acceptance of order");
}

#[test]
fn a_client_that_asks_for_no_retransmission_fails() {
    assert_fails(Mistake::NoRetransmitRequest, "retransmit", "and skipped");
}

#[test]
fn a_client_that_delivers_a_live_report_before_the_missed_ones_fails() {
    assert_fails(Mistake::DeliversBeyondGap, "retransmit", "and skipped");
}

#[test]
fn a_client_that_judges_a_rollback_by_report_numbers_alone_fails() {
    assert_fails(Mistake::JudgesRollbackByNumber, "rollback", "but only the reports up to");
}

#[test]
fn a_client_that_ignores_a_bust_fails() {
    assert_fails(Mistake::IgnoresBust, "bust", "has not printed `bust ");
}

#[test]
fn a_client_that_ignores_a_rollback_fails() {
    assert_fails(Mistake::IgnoresRollback, "rollback", "without a `rollback` before it");
}

#[test]
fn a_client_that_does_not_negotiate_a_lost_session_again_fails() {
    assert_fails(Mistake::NegotiatesOnce, "lost-session", "EstablishmentReject Unnegotiated");
}

#[test]
fn a_program_that_dies_or_hangs_fails_its_check() {
    let (name, seen) = failure(&certify(&["--json", "--", "false"])).unwrap();
    assert_eq!(name, "logon");
    assert!(seen.contains("the program ended with exit status: 1"), "{seen}");
    let (name, seen) = failure(&certify(&["--json", "--timeout", "1", "--", "cat"])).unwrap();
    assert_eq!((&name[..], &seen[..]), ("logon", "after 1 s, no session is established"));
}

#[test]
fn a_program_that_cannot_be_run_is_status_2() {
    let output = certify(&["--", "./no-such-program"]);
    assert_eq!(output.status.code(), Some(2));
    assert!(String::from_utf8_lossy(&output.stderr).contains("cannot run ./no-such-program"));
}
