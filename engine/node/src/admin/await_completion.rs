//! Waits until a request that a member has accepted is in force. The node waits for its answer and
//! its audit trail. `gavel` waits for a change of the members, which may outlast that node.
//!
//! Inputs -> outputs: a request, and the member's status before and since -> an [`Effect`].

use crate::cluster::member_changes;
use gavel_api::Problem;
use gavel_api::model::{Change, Replication};
use gavel_replication::ControlRequest;
use std::time::{Duration, Instant};

/// A change of the members counts as lost in a failover if no status has shown it for this long.
const LOST_AFTER: Duration = Duration::from_secs(10);
/// Longest wait for the members to reread their files for damage. A long log takes longer, which is
/// not an error.
const SCRUB_WAIT: Duration = Duration::from_secs(10);
/// The delay before a request that may be lost is first repeated. It doubles with each repetition.
const REPEAT_AFTER: Duration = Duration::from_secs(2);
const POLL_MIN: Duration = Duration::from_micros(200);
const POLL_MAX: Duration = Duration::from_millis(10);

/// How a wait has ended.
#[derive(Debug)]
pub(super) struct Effect {
    /// The last status that was seen.
    pub(super) status: Replication,
    /// `Ok` if the change is in force.
    pub(super) result: Result<(), Unfinished>,
}

/// Why a change is not in force.
#[derive(Debug, PartialEq, Eq)]
pub(super) enum Unfinished {
    /// The time is up, and the change may still take effect.
    Late,
    /// The change will not take effect, for this reason.
    Lost(String),
}

impl std::fmt::Display for Unfinished {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.write_str(match self {
            Self::Late => {
                "the change is not in force yet, and may still take effect: see `gavel cluster status`"
            }
            Self::Lost(why) => why,
        })
    }
}

/// Polls `status` until it shows a change of the members that a node has accepted, or until
/// `timeout`. Returns the last status, and whether the change is complete.
///
/// # Errors
/// If the change was lost, or is none of the members.
pub fn await_members(
    change: &Change,
    before: &Replication,
    timeout: Duration,
    status: &dyn Fn() -> Option<Replication>,
) -> Result<(Replication, bool), Problem> {
    let change = member_changes::parse(change)?;
    let request = ControlRequest::Members(change);
    let Effect { status, result } = await_effect((request, before), timeout, status, &|| ());
    match result {
        Ok(()) => Ok((status, true)),
        Err(Unfinished::Lost(why)) => Err(Problem::conflict("removed", why)),
        Err(Unfinished::Late)
            if timeout.is_zero() || member_changes::has_begun(&change, &status) =>
        {
            Ok((status, false))
        }
        Err(Unfinished::Late) => Err(Problem::unconfirmed(
            "the change was accepted and is not in the list of members: run the command again at \
             the primary",
        )),
    }
}

/// How long a request is waited for, unless the operator says otherwise.
pub(super) fn usual_timeout(request: ControlRequest) -> Duration {
    Duration::from_secs(match request {
        ControlRequest::Members(_) => 3_600,
        ControlRequest::Verify | ControlRequest::UpgradeRules => 30,
        _ => 10,
    })
}

/// Polls `status` until it shows the request's effect. `before` is the status from before the
/// request. `repeat` sends it again; it is called only for handovers and verification, which a
/// member that restarts may miss.
pub(super) fn await_effect(
    (request, before): (ControlRequest, &Replication),
    timeout: Duration,
    status: &dyn Fn() -> Option<Replication>,
    repeat: &dyn Fn(),
) -> Effect {
    let mut watch = Watch { request, before, had_begun: false, logged: None };
    let began = Instant::now();
    let mut repeat_at = REPEAT_AFTER;
    let mut now = before.clone();
    let result = loop {
        let waited = began.elapsed();
        now = status().unwrap_or(now);
        match watch.judge(&now, waited) {
            Some(result) => break result,
            None if waited >= timeout => break Err(Unfinished::Late),
            None => {}
        }
        if waited > repeat_at && watch.may_be_lost(&now) {
            repeat_at *= 2;
            repeat();
        }
        std::thread::park_timeout((POLL_MIN + waited / 16).min(POLL_MAX));
    };
    if request == ControlRequest::Verify {
        // Report agreement only if the members' digests were compared after the request.
        now.verification.agree &= watch.is_new_round(&now);
    }
    Effect { status: now, result }
}

struct Watch<'a> {
    request: ControlRequest,
    before: &'a Replication,
    /// True once a status has shown that the requested change of members has begun.
    had_begun: bool,
    /// The end of the log when a status first showed the new matching rules.
    logged: Option<u64>,
}

impl Watch<'_> {
    /// The result, or `None` while the change is under way.
    fn judge(&mut self, now: &Replication, waited: Duration) -> Option<Result<(), Unfinished>> {
        let before = self.before;
        let lost = |why: String| Some(Err(Unfinished::Lost(why)));
        let is_in_force = match self.request {
            ControlRequest::Transfer(to) => {
                let leader = now.leader.filter(|_| now.term > before.term)?;
                if leader == before.node || to.is_some_and(|to| to.0 != leader) {
                    return lost(format!("the handover failed: node {leader} was elected instead"));
                }
                true
            }
            ControlRequest::Promote => now.primary,
            ControlRequest::Maintenance(_) => now.leader.is_some_and(|leader| leader != now.node),
            ControlRequest::Rule(rule) => {
                let is_committed =
                    (before.ack_since + 1..=now.commit_index).contains(&now.ack_since);
                if is_committed && now.ack != rule.to_string() {
                    let ack = &now.ack;
                    return lost(format!(
                        "another change came between: the rule in force is {ack}"
                    ));
                }
                is_committed
            }
            ControlRequest::Members(change) => {
                let has_begun = member_changes::has_begun(&change, now);
                if !has_begun && (self.had_begun || waited > LOST_AFTER) {
                    let why = "the change was taken back, or lost with its primary: send it again";
                    return lost(why.into());
                }
                self.had_begun |= has_begun;
                member_changes::is_done(&change, now)
            }
            ControlRequest::Verify => {
                let is_scrubbed = now.verification.scrubbing.is_empty() || waited > SCRUB_WAIT;
                let differs = now.verification.mismatches > before.verification.mismatches;
                differs || (is_scrubbed && !self.may_be_lost(now))
            }
            ControlRequest::UpgradeRules => {
                now.matching_rules >= before.matching_rules_max
                    && now.commit_index >= *self.logged.get_or_insert(now.last_index)
            }
            _ => true,
        };
        is_in_force.then_some(Ok(()))
    }

    fn may_be_lost(&self, now: &Replication) -> bool {
        match self.request {
            ControlRequest::Transfer(_)
            | ControlRequest::Promote
            | ControlRequest::Maintenance(_) => true,
            ControlRequest::Verify => {
                !self.is_new_round(now) || !now.verification.missing.is_empty()
            }
            _ => false,
        }
    }

    fn is_new_round(&self, now: &Replication) -> bool {
        now.verification.index > self.before.commit_index.max(self.before.verification.index)
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use gavel_types::NodeId;

    fn status(term: u64, leader: Option<u8>, rule: (&str, u64, u64)) -> Replication {
        let (ack, ack_since, commit_index) = rule;
        let ack = ack.into();
        Replication { node: 1, term, leader, ack, ack_since, commit_index, ..Default::default() }
    }

    fn result(request: ControlRequest, now: &Replication) -> Result<(), String> {
        let before = status(4, Some(1), ("quorum", 0, 9));
        let effect =
            await_effect((request, &before), Duration::ZERO, &|| Some(now.clone()), &|| ());
        effect.result.map_err(|why| why.to_string())
    }

    #[test]
    fn a_transfer_is_done_only_when_the_named_node_leads() {
        let led_by = |term, leader| status(term, leader, ("quorum", 0, 9));
        let to_2 = |now| result(ControlRequest::Transfer(Some(NodeId(2))), &now);
        assert_eq!(to_2(led_by(5, Some(2))), Ok(()));
        assert!(to_2(led_by(4, Some(1))).unwrap_err().contains("not in force yet"));
        assert!(to_2(led_by(5, None)).unwrap_err().contains("not in force yet"));
        assert!(to_2(led_by(5, Some(3))).unwrap_err().contains("node 3 was elected instead"));
        assert!(result(ControlRequest::Transfer(None), &led_by(6, Some(1))).is_err());
    }

    #[test]
    fn a_rule_is_done_only_when_its_record_is_committed() {
        let request = ControlRequest::Rule("local".parse().unwrap());
        let local = |ack| result(request, &status(4, Some(1), ack));
        assert_eq!(local(("local", 10, 10)), Ok(()));
        assert!(local(("local", 10, 9)).unwrap_err().contains("not in force yet"));
        assert!(local(("held", 11, 11)).unwrap_err().contains("the rule in force is held"));
    }
}
