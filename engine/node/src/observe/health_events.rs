//! Turns successive lists of health issues into events: one when a health issue begins, one when it
//! ends.
//!
//! Invariants: an end is logged only after its begin. A health issue whose advice changes is logged
//! again, at most once in [`DURATION_MIN`].

use crate::events::Kind;
use gavel_api::model::{HealthIssue, Severity};
use std::collections::BTreeMap;
use std::time::{Duration, Instant};

/// How long a health issue must last to be logged: longer than an election or a restart takes.
const DURATION_MIN: Duration = Duration::from_secs(5);

/// Health issues that no election or restart causes, which are therefore logged at once.
const AT_ONCE: &[&str] = &[
    "auction_dropped",
    "call_overdue",
    "clock_ahead",
    "clock_behind",
    "disk_full",
    "duty_failed",
    "impaired",
    "kill_switch",
    "log_repair",
    "maintenance",
    "old_copy",
    "order_address_differs",
    "orders_stopped",
    "port_open",
    "port_unprotected",
    "rehearsal",
    "removed",
    "sessions_blocked",
    "sessions_stopped",
    "state_mismatch",
    "store_full",
    "symbols_halted",
    "symbols_quarantined",
    "venue_closed",
    "udp_dropped",
    "two_histories",
];

/// The kinds of the events with which a health issue begins and ends.
fn kinds(issue: &HealthIssue) -> (Kind, Kind) {
    match (issue.code.as_str(), issue.severity) {
        ("clock_behind", _) => (Kind::ClockBehind, Kind::ClockCaughtUp),
        ("disk_full", _) => (Kind::IntakeStopped, Kind::IntakeResumed),
        ("impaired", _) => (Kind::Impaired, Kind::Recovered),
        ("no_leader", _) => (Kind::NoLeader, Kind::IssueEnded),
        ("peer_down", _) => (Kind::PeerSilent, Kind::PeerBack),
        ("kill_switch" | "maintenance" | "orders_stopped" | "sessions_stopped", _) => {
            (Kind::Restricted, Kind::IssueEnded)
        }
        (_, Severity::Critical) => (Kind::CriticalIssue, Kind::IssueEnded),
        (_, Severity::Warning) => (Kind::HealthIssue, Kind::IssueEnded),
    }
}

struct Episode {
    began: Instant,
    /// The health issue as it was last logged, and when.
    logged: Option<(HealthIssue, Instant)>,
}

/// The health issues that have begun and not ended, by code and member.
#[derive(Default)]
pub(super) struct Episodes(BTreeMap<(String, Option<u8>), Episode>);

impl Episodes {
    /// Takes the current health issues. Returns the events to log: kind, health issue's code and
    /// message.
    pub(super) fn update(
        &mut self,
        issues: &[HealthIssue],
        now: Instant,
    ) -> Vec<(Kind, String, String)> {
        let mut before = std::mem::take(&mut self.0);
        let mut events = Vec::new();
        for issue in issues {
            let key = (issue.code.clone(), issue.node);
            if self.0.contains_key(&key) {
                continue;
            }
            let mut episode = before.remove(&key).unwrap_or(Episode { began: now, logged: None });
            let is_due = match &episode.logged {
                None => AT_ONCE.contains(&key.0.as_str()) || now - episode.began >= DURATION_MIN,
                // Each further halt is logged, although the health issue's advice stays the same.
                Some((logged, _)) if key.0 == "symbols_halted" => logged.summary != issue.summary,
                Some((logged, at)) => logged.action != issue.action && now - *at >= DURATION_MIN,
            };
            if is_due {
                events.push((kinds(issue).0, issue.code.clone(), issue.to_string()));
                episode.logged = Some((issue.clone(), now));
            }
            self.0.insert(key, episode);
        }
        for ((code, node), episode) in before {
            let Some((issue, _)) = episode.logged else { continue };
            let member = node.map(|node| format!(" of node {node}")).unwrap_or_default();
            let message = format!("{code}{member} has ended after {:.1?}", now - episode.began);
            events.push((kinds(&issue).1, code, message));
        }
        events
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// The events logged for a health issue that goes through `spells`: each is its advice (`None`
    /// while it is absent) and a duration in seconds.
    fn logged(code: &str, spells: &[(Option<&str>, u64)]) -> Vec<Kind> {
        let mut episodes = Episodes::default();
        let mut now = Instant::now();
        let mut kinds = Vec::new();
        for (action, seconds) in spells {
            let issue = action.map(|action| HealthIssue::new(Severity::Warning, code, "", action));
            for _ in 0..*seconds {
                now += Duration::from_secs(1);
                kinds.extend(episodes.update(issue.as_slice(), now).iter().map(|it| it.0));
            }
        }
        kinds
    }

    #[test]
    fn a_short_finding_is_not_logged_and_a_long_one_logs_its_begin_and_end() {
        let spells = [(Some("a"), 4), (None, 3), (Some("a"), 50), (None, 3)];
        assert_eq!(logged("peer_down", &spells), [Kind::PeerSilent, Kind::PeerBack]);
        assert_eq!(logged("joining", &spells), [Kind::HealthIssue, Kind::IssueEnded]);
        assert_eq!(
            logged("disk_full", &spells),
            [Kind::IntakeStopped, Kind::IntakeResumed].repeat(2)
        );
    }

    #[test]
    fn a_new_cause_is_logged_again() {
        assert_eq!(logged("no_leader", &[(Some("a"), 9), (Some("b"), 30)]), [Kind::NoLeader; 2]);
    }
}
