//! Runs the `console` blocks of the manual's pages, and compares the output with the page.
//!
//! A line that begins with `$ ` is a command. It must print the lines below it, in their order, and
//! may print others too. `...` stands for any text. The command must fail if the page shows a
//! refusal, and succeed otherwise.

use crate::venue::{GAVEL, Venue};
use std::net::SocketAddr;
use std::process::Command;

/// Shell functions that lead the page's commands to the test's cluster.
const PRELUDE: &str = r#"set -o pipefail
exec 2>&1
gaveld() { "$GAVEL" node "$@"; }
gavel() { if [ "$1" = trade ]; then "$GAVEL" "$@" --connect "$NODES"; else "$GAVEL" "$@"; fi; }"#;

/// The steps of a page. The first line of each is its command, and the rest is its output.
pub(crate) fn steps(page: &str) -> Vec<&str> {
    let blocks = page.split("```console").skip(1).filter_map(|rest| rest.split("\n```").next());
    blocks.flat_map(|block| block.split("\n$ ").skip(1)).collect()
}

/// Runs a step's command, and checks its exit status and its output.
pub(crate) fn run_step(venue: &Venue, nodes: &[SocketAddr], admins: &str, step: &str) {
    let (command, shown) = step.split_once('\n').unwrap_or((step, ""));
    let nodes: Vec<String> = nodes.iter().map(ToString::to_string).collect();
    let mut shell = Command::new("bash");
    shell.args(["-c", &format!("{PRELUDE}\n{command}")]).current_dir(venue.path(""));
    shell.env("GAVEL", GAVEL).env("NODES", nodes.join(","));
    let ended = shell.env("GAVEL_ADMIN", admins).output().unwrap();
    let output = String::from_utf8(ended.stdout).unwrap();

    let must_succeed = !shown.lines().any(is_refusal);
    assert_eq!(ended.status.success(), must_succeed, "{command}\n{output}");
    let mut printed = output.lines();
    for pattern in shown.lines().filter(|line| *line != "...") {
        let is_printed = printed.any(|line| line_matches(pattern, line.trim_end()));
        assert!(is_printed, "{command}\nThe page shows:\n{pattern}\nThe output is:\n{output}");
    }
}

fn is_refusal(line: &str) -> bool {
    ["gavel: ", "refused: ", "#1 rejected "].iter().any(|start| line.starts_with(start))
}

fn line_matches(pattern: &str, line: &str) -> bool {
    let Some((start, later)) = pattern.split_once("...") else { return pattern == line };
    let Some(rest) = line.strip_prefix(start) else { return false };
    (0..=rest.len()).filter_map(|at| rest.get(at..)).any(|end| line_matches(later, end))
}

#[test]
fn only_three_dots_stand_for_other_text() {
    assert!(line_matches("id ..., lot ...", "id 5, lot 1"));
    assert!(!line_matches("id ..., lot 1", "id 5, lot 10"));
    assert!(!line_matches("id 5", "id 5, lot 1"));
}
