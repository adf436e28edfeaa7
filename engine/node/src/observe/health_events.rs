//! Turns successive lists of findings into events: one when a finding begins, one when it ends.
//!
//! Invariants: an end is logged only after its begin. A finding whose advice changes is logged
//! again, at most once in [`DURATION_MIN`].

use crate::events::Kind;
use gavel_api::model::{Finding, Severity};
use std::collections::BTreeMap;
use std::time::{Duration, Instant};

/// How long a finding must last to be logged: longer than an election or a restart takes.
const DURATION_MIN: Duration = Duration::from_secs(5);

/// Findings that no election or restart causes, which are therefore logged at once.
const AT_ONCE: &[&str] = &[
    "auction_dropped",
    "call_overdue",
    "clock_ahead",
    "clock_behind",
    "disk_full",
    "impaired",
    "kill_switch",
    "log_repair",
    "maintenance",
    "old_copy",
    "order_address_differs",
    "orders_stopped",
    "port_unprotected",
    "rehearsal",
    "removed",
    "sessions_stopped",
    "state_mismatch",
    "store_full",
    "symbols_halted",
    "udp_dropped",
    "two_histories",
];

/// The kinds of the events with which a finding begins and ends.
fn kinds(finding: &Finding) -> (Kind, Kind) {
    match (finding.code.as_str(), finding.severity) {
        ("clock_behind", _) => (Kind::ClockBehind, Kind::ClockCaughtUp),
        ("disk_full", _) => (Kind::IntakeStopped, Kind::IntakeResumed),
        ("impaired", _) => (Kind::Impaired, Kind::Recovered),
        ("no_leader", _) => (Kind::NoLeader, Kind::FindingEnded),
        ("peer_down", _) => (Kind::PeerSilent, Kind::PeerBack),
        ("kill_switch" | "maintenance" | "orders_stopped" | "sessions_stopped", _) => {
            (Kind::Restricted, Kind::FindingEnded)
        }
        (_, Severity::Critical) => (Kind::CriticalFinding, Kind::FindingEnded),
        (_, Severity::Warning) => (Kind::Finding, Kind::FindingEnded),
    }
}

struct Episode {
    began: Instant,
    /// The finding as it was last logged, and when.
    logged: Option<(Finding, Instant)>,
}

/// The findings that have begun and not ended, by code and member.
#[derive(Default)]
pub(super) struct Episodes(BTreeMap<(String, Option<u8>), Episode>);

impl Episodes {
    /// Takes the current findings. Returns the events to log: kind, finding's code and message.
    pub(super) fn update(
        &mut self,
        findings: &[Finding],
        now: Instant,
    ) -> Vec<(Kind, String, String)> {
        let (mut before, mut events) = (std::mem::take(&mut self.0), Vec::new());
        for finding in findings {
            let key = (finding.code.clone(), finding.node);
            if self.0.contains_key(&key) {
                continue;
            }
            let mut episode = before.remove(&key).unwrap_or(Episode { began: now, logged: None });
            let is_due = match &episode.logged {
                None => AT_ONCE.contains(&key.0.as_str()) || now - episode.began >= DURATION_MIN,
                // Each further halt is logged, although the finding's advice stays the same.
                Some((logged, _)) if key.0 == "symbols_halted" => logged.summary != finding.summary,
                Some((logged, at)) => logged.action != finding.action && now - *at >= DURATION_MIN,
            };
            if is_due {
                events.push((kinds(finding).0, finding.code.clone(), finding.to_string()));
                episode.logged = Some((finding.clone(), now));
            }
            self.0.insert(key, episode);
        }
        for ((code, node), episode) in before {
            let Some((finding, _)) = episode.logged else { continue };
            let member = node.map(|node| format!(" of node {node}")).unwrap_or_default();
            let message = format!("{code}{member} has ended after {:.1?}", now - episode.began);
            events.push((kinds(&finding).1, code, message));
        }
        events
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// The events logged for a finding that goes through `spells`: each is its advice (`None` while
    /// it is absent) and a duration in seconds.
    fn logged(code: &str, spells: &[(Option<&str>, u64)]) -> Vec<Kind> {
        let (mut episodes, mut now, mut kinds) = (Episodes::default(), Instant::now(), Vec::new());
        for (action, seconds) in spells {
            let finding = action.map(|action| Finding::new(Severity::Warning, code, "", action));
            for _ in 0..*seconds {
                now += Duration::from_secs(1);
                kinds.extend(episodes.update(finding.as_slice(), now).iter().map(|it| it.0));
            }
        }
        kinds
    }

    #[test]
    fn a_short_finding_is_not_logged_and_a_long_one_logs_its_begin_and_end() {
        let spells = [(Some("a"), 4), (None, 3), (Some("a"), 50), (None, 3)];
        assert_eq!(logged("peer_down", &spells), [Kind::PeerSilent, Kind::PeerBack]);
        assert_eq!(logged("joining", &spells), [Kind::Finding, Kind::FindingEnded]);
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
