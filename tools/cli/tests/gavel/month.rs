//! Runs the commands of docs/start/first-month.md, and kills the primary after each.

use crate::rule::leader;
use crate::venue::{GAVEL, Venue, wait};
use std::net::SocketAddr;
use std::path::Path;
use std::process::Command;

const PAGE: &str = include_str!("../../../../docs/start/first-month.md");
/// Shell functions that lead the page's commands to the test's cluster.
const PRELUDE: &str = r#"gaveld() { "$GAVEL" node "$@"; }
gavel() { if [ "$1" = trade ]; then "$GAVEL" "$@" --connect "$NODES"; else "$GAVEL" "$@"; fi; }"#;

#[test]
fn the_first_month_goes_through_with_a_failover_after_every_step() {
    let venue = Venue::new();
    let mut cluster = venue.cluster(Path::new(GAVEL));
    let admins: Vec<String> = cluster.nodes().map(|(id, ..)| format!("nodes/node-{id}")).collect();
    let steps = steps(PAGE);
    assert!(steps.len() > 20, "the page has its commands");
    for step in steps {
        let mut primary = leader(&cluster);
        wait("the primary takes changes", || {
            primary = leader(&cluster);
            let admin = cluster.data(primary).unwrap().display();
            venue.attempt(&format!("venue firm admit probe --dry-run --admin {admin}")).0 == 0
        });
        run_step(&venue, &cluster.addrs(), &admins.join(","), step);
        cluster.kill(primary).unwrap();
        leader(&cluster);
        cluster.restart(primary).unwrap();
    }
}

/// The commands of a page.
pub(crate) fn steps(page: &str) -> Vec<&str> {
    page.lines().filter_map(|line| line.strip_prefix("    ")).collect()
}

/// Runs a page's command, which must do what its remark `prints:` or `refused:` says.
pub(crate) fn run_step(venue: &Venue, nodes: &[SocketAddr], admins: &str, step: &str) {
    let nodes: Vec<String> = nodes.iter().map(ToString::to_string).collect();
    let mut shell = Command::new("sh");
    shell.args(["-c", &format!("{PRELUDE}\n{step}")]).current_dir(venue.path(""));
    shell.env("GAVEL", GAVEL).env("NODES", nodes.join(","));
    let ended = shell.env("GAVEL_ADMIN", admins).output().unwrap();
    let said = String::from_utf8([ended.stdout, ended.stderr].concat()).unwrap();
    let remark = step.split_once(" # ").and_then(|(_, remark)| remark.split_once(": "));
    let (verb, part) = remark.unwrap_or(("prints", ""));
    assert!(ended.status.success() == (verb == "prints") && said.contains(part), "{step}\n{said}");
}
