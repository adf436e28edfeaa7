//! Health rules: from a node's figures to what is wrong, why, and what to do about it.
//!
//! Invariants: `gavel status`, `gavel cluster status`, the page, the probes, the events and the
//! metric `gavel_node_problem` all show these health issues. A health issue's code never changes.
//! Not here: collecting the figures, and logging a health issue's begin and end (gavel-node).
//!
//! A new health issue is a rule in the module of its subject and a row in docs/reference/events.md.
//! A critical health issue fails `/healthz` and `/readyz`; [`failures`] lists the other effects on
//! probes.

mod archive;
mod capacity;
mod cluster;
mod data_directories;
mod duties;
mod feed;
mod issue_collector;
mod kernel_bypass;
mod network;
mod process_and_host;
mod storage;
#[cfg(test)]
mod tests;
mod venue;

use gavel_api::model::Severity::{Critical, Warning};
use gavel_api::model::{HealthIssue, Replication, Status};
use issue_collector::HealthIssues;

/// A health probe.
#[derive(Clone, Copy, Debug)]
pub enum ProbeKind {
    /// `/livez`.
    Live,
    /// `/readyz`.
    Ready,
    /// `/healthz`.
    Healthy,
    /// `/primary`.
    Primary,
}

/// Adds the health issues of all rules to those that `status` already has, and fills in `healthy`.
pub fn assess(status: &mut Status, lag_max_seconds: f64) {
    let mut found = HealthIssues::new(std::mem::take(&mut status.issues));
    process_and_host::check(&mut found, status);
    cluster::check(&mut found, &status.replication, lag_max_seconds);
    duties::check(&mut found, &status.replication);
    network::check(&mut found, &status.replication);
    status.bypass.iter().for_each(|interface| kernel_bypass::check(&mut found, interface));
    data_directories::check(&mut found, &status.replication);
    venue::check(&mut found, status);
    capacity::check(&mut found, &status.venue);
    storage::check(&mut found, status);
    status.archive.iter().for_each(|it| archive::check(&mut found, it, status.time));
    status.feed.iter().for_each(|it| feed::check(&mut found, it, status.replication.primary));
    status.issues = found.finish();
    status.healthy = status.issues.iter().all(|issue| issue.severity != Critical);
}

/// The reasons why a probe fails; empty if it passes.
#[must_use]
pub fn failures(status: &Status, kind: ProbeKind) -> Vec<HealthIssue> {
    let fails = |issue: &&HealthIssue| match (kind, issue.code.as_str()) {
        (_, "agent_stalled")
        | (ProbeKind::Primary, "stopping" | "disk_full" | "rule_unmet" | "removed")
        | (ProbeKind::Ready, "stopping" | "maintenance" | "taking_over")
        | (ProbeKind::Ready, "joining" | "leaving" | "catching_up") => true,
        (ProbeKind::Ready, "history_fetching") => !status.replication.primary,
        // A load balancer may keep the order port closed until the node is ready.
        (ProbeKind::Ready, "duty_failed") => {
            status.replication.failed_duties.iter().any(|it| it.code != "orders_unreachable")
        }
        (ProbeKind::Ready | ProbeKind::Healthy, _) => issue.severity == Critical,
        (ProbeKind::Live | ProbeKind::Primary, _) => false,
    };
    let mut reasons: Vec<_> = status.issues.iter().filter(fails).cloned().collect();
    if matches!(kind, ProbeKind::Primary) && !status.replication.primary {
        let summary = not_primary(&status.replication);
        reasons.push(HealthIssue::new(
            Warning,
            "not_primary",
            summary,
            "Send orders to the primary.",
        ));
    }
    reasons
}

/// Says which node is the primary instead of this one.
#[must_use]
pub fn not_primary(view: &Replication) -> String {
    match view.leader {
        Some(leader) if leader == view.node => "This node leads but does not serve yet.".into(),
        Some(leader) => format!("This node is a standby; node {leader} is the primary."),
        None => "This node is not the primary and knows of none.".into(),
    }
}
