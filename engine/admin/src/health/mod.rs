//! Health rules: from a node's figures to what is wrong, why, and what to do about it.
//!
//! Invariants: `gavel status`, `gavel cluster status`, the page, the probes, the events and the
//! metric `gavel_node_problem` all show these findings. A finding's code never changes.
//! Not here: collecting the figures, and logging a finding's begin and end (gavel-node).
//!
//! A new finding is a rule in the module of its subject and a row in docs/findings.md. A critical
//! finding fails `/healthz` and `/readyz`; [`failures`] lists the other effects on probes.

mod cluster;
mod directories;
mod network;
mod process;
mod storage;
#[cfg(test)]
mod tests;
mod venue;

use crate::model::Severity::{Critical, Warning};
use crate::model::{Finding, Replication, Severity, Status};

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

/// Adds the findings of all rules to those that `status` already has, and fills in `healthy`.
pub fn assess(status: &mut Status, lag_max_seconds: f64) {
    let mut found = Findings { all: std::mem::take(&mut status.findings), causes: Vec::new() };
    process::check(&mut found, status);
    cluster::check(&mut found, &status.replication, lag_max_seconds);
    network::check(&mut found, &status.replication);
    directories::check(&mut found, &status.replication);
    venue::check(&mut found, status);
    storage::check(&mut found, status);
    status.findings = found.finish();
    status.healthy = status.findings.iter().all(|finding| finding.severity != Critical);
}

/// The reasons why a probe fails; empty if it passes.
#[must_use]
pub fn failures(status: &Status, kind: ProbeKind) -> Vec<Finding> {
    let fails = |finding: &&Finding| match (kind, finding.code.as_str()) {
        (_, "agent_stalled")
        | (ProbeKind::Primary, "stopping" | "disk_full" | "rule_unmet")
        | (ProbeKind::Ready, "stopping" | "maintenance" | "taking_over")
        | (ProbeKind::Ready, "joining" | "leaving" | "catching_up") => true,
        (ProbeKind::Ready | ProbeKind::Healthy, _) => finding.severity == Critical,
        (ProbeKind::Live | ProbeKind::Primary, _) => false,
    };
    let mut reasons: Vec<_> = status.findings.iter().filter(fails).cloned().collect();
    if matches!(kind, ProbeKind::Primary) && !status.replication.primary {
        let summary = not_primary(&status.replication);
        reasons.push(Finding::new(Warning, "not_primary", summary, "Send orders to the primary."));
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

/// "node 2", or "nodes 2, 3".
fn name_nodes(nodes: &[u8]) -> String {
    let ids: Vec<_> = nodes.iter().map(u8::to_string).collect();
    format!("node{} {}", if ids.len() == 1 { "" } else { "s" }, ids.join(", "))
}

struct Findings {
    all: Vec<Finding>,
    /// The position of a specific finding, and the code of the general one that it explains.
    causes: Vec<(usize, &'static str)>,
}

impl Findings {
    fn add(
        &mut self,
        severity: Severity,
        code: &str,
        summary: impl Into<String>,
        action: &str,
    ) -> &mut Self {
        self.all.push(Finding::new(severity, code, summary, action));
        self
    }

    /// Marks the last added finding as concerning this member.
    fn about(&mut self, node: u8) -> &mut Self {
        self.all.last_mut().expect("a finding was added").node = Some(node);
        self
    }

    /// Marks the last added finding as the cause of a general one, such as `no_leader`, or
    /// `peer_down` of the same member. The general one keeps its code, for alerts, and points to
    /// the cause in place of its own advice.
    fn explains(&mut self, general: &'static str) -> &mut Self {
        self.causes.push((self.all.len() - 1, general));
        self
    }

    /// The findings, most severe first, and a cause before its equally severe effect.
    fn finish(self) -> Vec<Finding> {
        let Self { mut all, causes } = self;
        let mut effects = Vec::new();
        for (at, general) in causes.into_iter().rev() {
            let (advice, node) = (format!("See its cause, `{}`.", all[at].code), all[at].node);
            let is_effect = |it: &&mut Finding| {
                it.code == general && it.node.is_none_or(|own| Some(own) == node)
            };
            for effect in all.iter_mut().filter(is_effect) {
                effect.action.clone_from(&advice);
                effects.push(general);
            }
        }
        all.sort_by_key(|finding| (finding.severity, effects.contains(&finding.code.as_str())));
        all
    }
}
