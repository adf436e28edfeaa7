//! The program's output, exit statuses and failure reports.

use gavel_sim::shared::reduction::Reduction;
use gavel_sim::{Kind, Trial};
use serde_json::Value;
use std::process::{Command, Output};

fn sim(words: &str) -> Output {
    let mut command = Command::new(env!("CARGO_BIN_EXE_gavel-sim"));
    command.args(words.split_whitespace()).output().unwrap()
}

/// The one line on standard output.
fn json(output: &Output) -> Value {
    let text = String::from_utf8_lossy(&output.stdout);
    let stderr = String::from_utf8_lossy(&output.stderr);
    assert_eq!(text.lines().count(), 1, "one line of JSON:\n{text}\n{stderr}");
    serde_json::from_str(&text).unwrap()
}

fn stderr(output: &Output) -> String {
    String::from_utf8_lossy(&output.stderr).into_owned()
}

/// The options of the command on the line that starts with `begins`.
fn command(stderr: &str, begins: &str) -> String {
    let line = stderr.lines().find_map(|line| line.trim_start().strip_prefix(begins));
    let line = line.unwrap_or_else(|| panic!("no `{begins}` in:\n{stderr}"));
    line.trim().strip_prefix("cargo xtask sim ").unwrap().to_owned()
}

#[test]
fn all_profiles_give_one_json_line_and_the_same_hashes_in_another_process() {
    let words = "--profile all --seeds 1 --from 3 --until 2s --json";
    let one = sim(&format!("{words} --jobs 2"));
    let two = sim(&format!("{words} --jobs 1"));
    assert!(one.status.success(), "{}", stderr(&one));
    let one = json(&one);
    let two = json(&two);
    let profiles = one["profiles"].as_array().unwrap();
    assert_eq!(profiles.len(), Kind::all().len());
    assert_eq!(one["seeds"].as_u64(), Some(profiles.len() as u64));
    assert_eq!((one["violations"].as_u64(), one["from"].as_u64()), (Some(0), Some(3)));
    assert!(one["simulated_s"].as_f64() > Some(10.0) && one["faults"]["crash_at_call"].is_u64());
    for (kind, profile) in Kind::all().into_iter().zip(profiles) {
        let reduction = Reduction { until_ns: Some(2_000_000_000), ..Reduction::default() };
        let here = Trial { seed: 3, kind, bug: None, fails: None, reduction }.run();
        assert_eq!(profile["profile"], kind.name());
        assert_eq!(profile["hash"], format!("{:016x}", here.hash), "{}", kind.name());
    }
    assert_eq!(one["profiles"], two["profiles"]);
}

#[test]
fn the_text_output_shows_faults_and_speed() {
    let output = sim("--profile venue-cascades --seeds 1 --until 30s");
    let text = String::from_utf8_lossy(&output.stdout);
    assert!(output.status.success(), "{}", stderr(&output));
    for word in ["usurp", "hours a minute", "times real time", "a new leader", "1 seeds"] {
        assert!(text.contains(word), "{word}:\n{text}");
    }
}

/// As for `gavel-sim --list | head -1`.
#[test]
fn a_closed_pipe_ends_the_command_quietly() {
    for words in ["--list", "--profile venue-calm --seeds 1 --until 1s --json"] {
        let (reader, writer) = std::io::pipe().unwrap();
        drop(reader);
        let mut command = Command::new(env!("CARGO_BIN_EXE_gavel-sim"));
        let output = command.args(words.split_whitespace()).stdout(writer).output().unwrap();
        assert_eq!(output.status.code(), Some(141), "{words}");
        assert_eq!(stderr(&output), "", "{words}");
    }
}

#[test]
fn invalid_options_print_an_error_and_exit_with_2() {
    for words in [
        "--profile none",
        "--mutate none",
        "--mutate vote-forgotten --profile storm",
        "--mutate unrepeatable --mixed",
        "--profile storm --without wipe",
        "--profile venue-calm --countdown",
        "--until 12",
    ] {
        let output = sim(words);
        assert_eq!(output.status.code(), Some(2), "{words}: {}", stderr(&output));
        assert!(output.stdout.is_empty() && !output.stderr.is_empty(), "{words}");
    }
}

/// Checks a failure's report: seed, commit, timeline, the line for the regressions, and that its
/// commands replay the failure and a smaller one.
fn assert_reported(words: &str, how: &str, checker: &str) {
    let output = sim(&format!("{words} {how} --seeds 20 --jobs 1 --json"));
    assert_eq!(output.status.code(), Some(1), "{}", stderr(&output));
    let line = json(&output);
    let stderr = stderr(&output);
    let failure = &line["failure"];
    assert_eq!(failure["checker"], checker, "{stderr}");
    assert_eq!(line["first_violation_seed"], failure["seed"]);
    assert!(failure["commit"].as_str().is_some_and(|commit| !commit.is_empty()));
    assert!(
        stderr.contains("violation: seed ") && stderr.contains(&format!("{checker}: ")),
        "{stderr}"
    );
    assert!(stderr.lines().filter(|line| line.contains(" ms  ")).count() > 20, "{stderr}");
    let profile = failure["profile"].as_str().unwrap();
    let seed = failure["seed"].as_u64().unwrap();
    let kept = gavel_sim::regressions::line(profile, seed, "", "");
    assert!(stderr.contains(kept.trim_end()), "{stderr}");

    let again = command(&stderr, "again:");
    let same = json(&sim(&format!("{again} --json --shrink-seconds 0 {how}")));
    assert_eq!(same["failure"]["what"], failure["what"]);
    assert_eq!(same["failure"]["elapsed_ns"], failure["elapsed_ns"]);
    assert_eq!(failure["again"].as_str(), Some(format!("cargo xtask sim {again}").as_str()));

    let smaller = command(&stderr, "smaller:");
    let small = json(&sim(&format!("{smaller} --json --shrink-seconds 0")));
    assert_eq!(small["failure"]["checker"], checker, "{smaller}");
    let faults = |line: &Value| line["failure"]["faults"].as_array().unwrap().len();
    assert!(faults(&small) <= faults(&same), "{smaller}");
    let lasts_ms = |line: &Value| line["failure"]["elapsed_ns"].as_u64().unwrap() / 1_000_000;
    assert!(lasts_ms(&small) <= lasts_ms(&same) + 1, "{smaller}");
}

#[test]
fn a_failure_of_a_node_is_reported_and_shrunk() {
    assert_reported("--mutate quantity-lost", "", "ledger");
}

#[test]
fn a_failure_of_a_cluster_is_reported_and_shrunk() {
    assert_reported("--mutate vote-forgotten --until 10s", "", "kept");
}

/// `--no-unwind` takes the path of release builds, in which the panic hook reports and exits.
#[test]
fn a_failed_assertion_is_reported_and_shrunk() {
    for profile in ["storm", "venue-quorum"] {
        let words = format!("--profile {profile} --assert-at-fault 4");
        assert_reported(&words, "", "assertion");
        assert_reported(&words, "--no-unwind", "assertion");
    }
}

#[test]
fn an_assertion_ends_the_count_of_seeds_only_where_builds_do_not_unwind() {
    let words = "--profile venue-cascades --assert-at-fault 2 --seeds 3 --shrink-seconds 0 --json";
    let whole = json(&sim(words));
    assert_eq!((&whole["seeds"], &whole["violations"]), (&Value::from(3), &Value::from(3)));
    let cut = json(&sim(&format!("{words} --no-unwind --jobs 1")));
    assert_eq!((&cut["seeds"], &cut["violations"]), (&Value::from(1), &Value::from(1)));
}
