//! Health rules: from a node's figures to what is wrong and what to do about it.
//!
//! Invariants: the probes, the metrics, the page and the console all show these findings.

use crate::model::Severity::{Critical, Warning};
use crate::model::{Finding, Replication, Scope, Severity, Status};

/// A standby that lacks more records than this is not ready, however young they are.
const LAG_ENTRIES_MAX: u64 = 100_000;
/// A disk with less room than this (bytes), or than a twentieth of its size, is reported.
const DISK_FREE_BYTES_MIN: u64 = 1 << 30;
/// A certificate is reported this long before it expires (s).
const CERTIFICATE_NOTICE_S: f64 = 14.0 * 86_400.0;
/// Most kill switches named in a finding.
const NAMED_MAX: usize = 3;

#[derive(Clone, Copy, Debug)]
pub(crate) enum ProbeKind {
    Live,
    Ready,
    Healthy,
    Primary,
}

/// Fills in `findings` and `healthy`.
pub fn assess(status: &mut Status, lag_max_seconds: f64) {
    let mut found = Findings(Vec::new());
    found.process(status);
    found.cluster(&status.replication, lag_max_seconds);
    found.venue(status);
    found.storage(status);
    found.0.sort_by_key(|finding| finding.severity);
    status.healthy = found.0.iter().all(|finding| finding.severity != Critical);
    status.findings = found.0;
}

/// The reasons why a probe fails; empty if it passes.
pub(crate) fn failures(status: &Status, kind: ProbeKind) -> Vec<Finding> {
    let fails = |finding: &&Finding| match (kind, finding.code.as_str()) {
        (_, "agent_stalled")
        | (ProbeKind::Primary | ProbeKind::Ready, "stopping")
        | (ProbeKind::Ready, "maintenance" | "catching_up") => true,
        (ProbeKind::Ready | ProbeKind::Healthy, _) => finding.severity == Critical,
        (ProbeKind::Live | ProbeKind::Primary, _) => false,
    };
    let mut found = Findings(status.findings.iter().filter(fails).cloned().collect());
    if matches!(kind, ProbeKind::Primary) && !status.replication.primary {
        let summary = not_primary(&status.replication);
        found.add(Warning, "not_primary", summary, "Send orders to the primary.");
    }
    found.0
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

struct Findings(Vec<Finding>);

impl Findings {
    fn add(&mut self, severity: Severity, code: &str, summary: impl Into<String>, action: &str) {
        let (code, summary, action) = (code.into(), summary.into(), action.into());
        self.0.push(Finding { code, severity, summary, action });
    }

    fn process(&mut self, status: &Status) {
        if let Some(agent) = status.agents.iter().find(|agent| agent.stalled) {
            let summary = format!("The thread of the {} has stopped running.", agent.agent);
            let action = "Check the host's CPU and disk; restart the node if it does not recover.";
            self.add(Critical, "agent_stalled", summary, action);
        }
        if status.stopping {
            self.add(Warning, "stopping", "The node is shutting down.", "Wait for it to exit.");
        }
        if status.maintenance {
            let action = "When the work is done, run `gavel drain --undo`.";
            self.add(Warning, "maintenance", "This node is in maintenance.", action);
        }
        let left = status.host.certificate_expiry_time.map(|time| time - status.time);
        if let Some(left) = left.filter(|left| *left < CERTIFICATE_NOTICE_S) {
            let days = (left / 86_400.0).max(0.0);
            let summary = format!("The admin certificate has {days:.1} days left.");
            let action = "Replace its files and run `gavel config reload`.";
            self.add(Warning, "certificate_expiring", summary, action);
        }
    }

    fn cluster(&mut self, view: &Replication, lag_max_seconds: f64) {
        if !view.has_leader() {
            let action = "Start the other nodes or repair the network: a majority must be up.";
            self.add(
                Critical,
                "no_leader",
                "This node sees no primary and takes no orders.",
                action,
            );
        }
        if view.repairing {
            let summary = "Part of this node's log was damaged and is being fetched again.";
            self.add(Critical, "log_repair", summary, "Keep the other nodes up; check this disk.");
        }
        if let Some(why) = &view.impaired {
            let summary = format!("This node avoids leading: {why}.");
            self.add(Warning, "impaired", summary, "Check this host; see docs/grey-failures.md.");
        }
        for node in view.state_hash.iter().flat_map(|hash| &hash.differing) {
            let severity = if *node == view.node { Critical } else { Warning };
            let summary = format!("The state of node {node} differs from that of the others.");
            let action = "Do not promote it. Keep its data and run `gavel cluster verify`.";
            self.add(severity, "state_mismatch", summary, action);
        }
        let is_behind = view.lag_seconds > lag_max_seconds || view.queue_entries > LAG_ENTRIES_MAX;
        if view.role == "follower" && is_behind {
            let summary = format!("This standby is {} records behind.", view.queue_entries);
            self.add(Warning, "catching_up", summary, "If it lasts, check its disk and network.");
        }
        for peer in &view.peers {
            if !peer.reachable {
                let summary = format!("Node {} does not answer.", peer.node);
                self.add(Warning, "peer_down", summary, "Start it, or check its host and network.");
            } else if peer.lag_seconds > lag_max_seconds {
                let summary = format!("Node {} is {:.1} s behind.", peer.node, peer.lag_seconds);
                self.add(Warning, "peer_lagging", summary, "Check its disk and network.");
            }
        }
        let voters = view.voters;
        if let Some(up) = view.voters_up().filter(|up| *up < voters && *up <= voters / 2 + 1) {
            let summary =
                format!("{up} of {voters} voters are up: one more failure stops trading.");
            self.add(Warning, "quorum_at_risk", summary, "Do not restart any other node.");
        }
    }

    fn venue(&mut self, status: &Status) {
        let venue = &status.venue;
        if venue.stopped {
            let summary = "Order entry is stopped; cancels still work.";
            self.add(Warning, "orders_stopped", summary, "To resume, run `gavel start-orders`.");
        }
        if venue.sessions_stopped > 0 {
            let summary = format!("Sessions with order entry stopped: {}.", venue.sessions_stopped);
            let action = "See `gavel sessions`; resume with `gavel start-orders --session ID`.";
            self.add(Warning, "sessions_stopped", summary, action);
        }
        if let Some(first) = venue.kill_switches.first() {
            let mut names: Vec<_> =
                venue.kill_switches.iter().take(NAMED_MAX).map(Scope::to_string).collect();
            if venue.kill_switches.len() > NAMED_MAX {
                names.push(format!("and {} more", venue.kill_switches.len() - NAMED_MAX));
            }
            let summary = format!("A kill switch is active for {}.", names.join(", "));
            let target = if *first == (Scope::Venue {}) { "" } else { " ID" };
            let action =
                format!("To release it, run `gavel kill-switch off --{}{target}`.", first.kind());
            self.add(Warning, "kill_switch", summary, &action);
        }
        if venue.orders * 10 > venue.orders_max * 9 {
            let summary = format!("{} of {} orders are live.", venue.orders, venue.orders_max);
            self.add(Warning, "book_nearly_full", summary, "Raise book.orders_max and restart.");
        }
    }

    fn storage(&mut self, status: &Status) {
        let storage = &status.storage;
        let least = DISK_FREE_BYTES_MIN.max(storage.disk_size_bytes / 20);
        if storage.intake_stopped {
            let action = "Make room outside the data directory; intake resumes by itself.";
            self.add(Critical, "disk_full", "The log's disk is full and clients wait.", action);
        } else if storage.disk_size_bytes > 0 && storage.disk_free_bytes < least {
            let summary = format!("The log's disk has {} MiB left.", storage.disk_free_bytes >> 20);
            self.add(Warning, "disk_low", summary, "Make room outside the data directory.");
        }
        if let Some(error) = &storage.snapshot_error {
            let summary = format!("Snapshots fail, so the log keeps growing: {error}.");
            self.add(Warning, "snapshot_failed", summary, "Check the disk and the node's events.");
        }
        if let Some(error) = &storage.audit_error {
            let summary = format!("An audit record could not be stored: {error}.");
            self.add(Warning, "audit_failed", summary, "Check the disk; the event log has a copy.");
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::model::AgentLoad;

    /// Which of live, ready, healthy and primary pass after a change to a healthy single node.
    fn passes(change: impl FnOnce(&mut Status)) -> [bool; 4] {
        let mut status = Status::default();
        status.replication.primary = true;
        change(&mut status);
        assess(&mut status, 1.0);
        [ProbeKind::Live, ProbeKind::Ready, ProbeKind::Healthy, ProbeKind::Primary]
            .map(|kind| failures(&status, kind).is_empty())
    }

    #[test]
    fn each_probe_fails_for_its_own_reasons() {
        assert_eq!(passes(|_| ()), [true; 4]);
        assert_eq!(passes(|status| status.venue.stopped = true), [true; 4]);
        assert_eq!(passes(|status| status.maintenance = true), [true, false, true, true]);
        assert_eq!(passes(|status| status.stopping = true), [true, false, true, false]);
        assert_eq!(
            passes(|status| status.storage.intake_stopped = true),
            [true, false, false, true]
        );
        let (agent, thread) = ("journal".into(), "main".into());
        let stalled = AgentLoad { agent, thread, busy_ratio: 0.0, stalled: true };
        assert_eq!(passes(|status| status.agents.push(stalled)), [false; 4]);
        let standby = |leader, lag_seconds| {
            let (cluster, role) = (Some("east".into()), "follower".into());
            let view = Replication { cluster, role, leader, lag_seconds, ..Default::default() };
            passes(|status| status.replication = view)
        };
        assert_eq!(standby(Some(2), 0.9), [true, true, true, false]);
        assert_eq!(standby(Some(2), 1.1), [true, false, true, false]);
        assert_eq!(standby(None, 0.0), [true, false, false, false]);
    }
}
