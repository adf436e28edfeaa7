//! Waits until a request that a member has accepted is in force. The node uses this for its admin
//! API and its audit trail, and `gavel` uses it over the control socket, with nodes of any build.
//!
//! Inputs -> outputs: a request, and the member's status before and since -> an [`Effect`].

use super::protocol::{Request, Status};
use gavel_contract::CopyRule;
use gavel_types::SetAck;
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
pub struct Effect {
    /// The last status that was seen.
    pub status: Status,
    /// `Ok` if the change is in force.
    pub result: Result<(), Unfinished>,
}

/// Why a change is not in force.
#[derive(Debug, PartialEq, Eq)]
pub enum Unfinished {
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

impl std::error::Error for Unfinished {}

/// How long a request is waited for, unless the operator says otherwise.
#[must_use]
pub fn usual_timeout(request: Request) -> Duration {
    Duration::from_secs(match request {
        Request::Members(_) => 3_600,
        Request::Verify | Request::UpgradeRules => 30,
        _ => 10,
    })
}

/// Polls `status` until it shows the request's effect. `before` is the status from before the
/// request. `repeat` sends it again; it is called only for handovers and verification, which a
/// member that restarts may miss.
pub fn await_effect(
    (request, before): (Request, &Status),
    timeout: Duration,
    status: &dyn Fn() -> Option<Status>,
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
    if request == Request::Verify {
        // Report agreement only if the members' digests were compared after the request.
        now.verification.agree &= watch.is_new_round(&now);
    }
    Effect { status: now, result }
}

struct Watch<'a> {
    request: Request,
    before: &'a Status,
    /// True once a status has shown that the requested change of members has begun.
    had_begun: bool,
    /// The end of the log when a status first showed the new matching rules.
    logged: Option<u64>,
}

impl Watch<'_> {
    /// The result, or `None` while the change is under way.
    fn judge(&mut self, now: &Status, waited: Duration) -> Option<Result<(), Unfinished>> {
        let before = self.before;
        let lost = |why: String| Some(Err(Unfinished::Lost(why)));
        let is_in_force = match self.request {
            Request::Transfer(to) => {
                let leader = now.leader.filter(|_| now.term > before.term)?;
                if leader == before.node || to.is_some_and(|to| to != leader) {
                    return lost(format!("the handover failed: node {leader} was elected instead"));
                }
                true
            }
            Request::Promote => now.serves,
            Request::Maintenance(_) => now.leader.is_some_and(|leader| leader != now.node),
            Request::Rule { durable, held } => {
                let is_committed = (before.ack_since + 1..=now.commit).contains(&now.ack_since);
                let rule = CopyRule::from(SetAck { durable, held, reserved: [0; 6] });
                if is_committed && now.ack != rule.to_string() {
                    let ack = &now.ack;
                    return lost(format!(
                        "another change came between: the rule in force is {ack}"
                    ));
                }
                is_committed
            }
            Request::Members(change) => {
                let has_begun = change.has_begun(&now.members);
                if !has_begun && (self.had_begun || waited > LOST_AFTER) {
                    let why = "the change was taken back, or lost with its primary: send it again";
                    return lost(why.into());
                }
                self.had_begun |= has_begun;
                change.is_done(&now.members)
            }
            Request::Verify => {
                let is_scrubbed = now.verification.scrubbing.is_empty() || waited > SCRUB_WAIT;
                let differs = now.verification.mismatches > before.verification.mismatches;
                differs || (is_scrubbed && !self.may_be_lost(now))
            }
            Request::UpgradeRules => {
                now.matching_rules >= before.matching_rules_max
                    && now.commit >= *self.logged.get_or_insert(now.last)
            }
            Request::Status | Request::HealthIssues | Request::CheckMembers(_) => true,
        };
        is_in_force.then_some(Ok(()))
    }

    fn may_be_lost(&self, now: &Status) -> bool {
        match self.request {
            Request::Transfer(_) | Request::Promote | Request::Maintenance(_) => true,
            Request::Verify => !self.is_new_round(now) || !now.verification.missing.is_empty(),
            _ => false,
        }
    }

    fn is_new_round(&self, now: &Status) -> bool {
        now.verification.index > self.before.commit.max(self.before.verification.index)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn status(term: u64, leader: Option<u8>, (ack, ack_since, commit): (&str, u64, u64)) -> Status {
        let status = serde_json::json!({
            "node": 1, "role": "", "term": term, "leader": leader, "ack": ack,
            "ack_since": ack_since, "last": commit, "durable": commit, "commit": commit,
            "serves": false, "writes": true, "unsure": false, "peers": [],
        });
        serde_json::from_value(status).unwrap()
    }

    fn result(request: Request, now: &Status) -> Result<(), String> {
        let before = status(4, Some(1), ("quorum", 0, 9));
        let effect =
            await_effect((request, &before), Duration::ZERO, &|| Some(now.clone()), &|| ());
        effect.result.map_err(|why| why.to_string())
    }

    #[test]
    fn a_transfer_is_done_only_when_the_named_node_leads() {
        let led_by = |term, leader| status(term, leader, ("quorum", 0, 9));
        let to_2 = |now| result(Request::Transfer(Some(2)), &now);
        assert_eq!(to_2(led_by(5, Some(2))), Ok(()));
        assert!(to_2(led_by(4, Some(1))).unwrap_err().contains("not in force yet"));
        assert!(to_2(led_by(5, None)).unwrap_err().contains("not in force yet"));
        assert!(to_2(led_by(5, Some(3))).unwrap_err().contains("node 3 was elected instead"));
        assert!(result(Request::Transfer(None), &led_by(6, Some(1))).is_err());
    }

    #[test]
    fn a_rule_is_done_only_when_its_record_is_committed() {
        let SetAck { durable, held, .. } = "local".parse::<CopyRule>().unwrap().into();
        let local = |ack| result(Request::Rule { durable, held }, &status(4, Some(1), ack));
        assert_eq!(local(("local", 10, 10)), Ok(()));
        assert!(local(("local", 10, 9)).unwrap_err().contains("not in force yet"));
        assert!(local(("held", 11, 11)).unwrap_err().contains("the rule in force is held"));
    }
}
