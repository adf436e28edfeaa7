//! Changes of a cluster through a member's control socket: transfer, rule, verify and upgrade.
//!
//! Inputs -> outputs: a data directory and a request -> its effect, as text or JSON.
//! Invariants: the node checks the change and adds it to its audit trail, unless its build is old.
//! Limits: [`BUSY_MAX`].
//! Not here: when a change counts as in force (gavel-node, `control::await_effect`).

use super::control::{leader_of, members, status_of};
use crate::outcome::Outcome;
use crate::pause::pause;
use anyhow::{Context, Result, bail};
use gavel_contract::CopyRule;
use gavel_node::control::{
    Answer, Effect, Envelope, Request, Status, TRY_AGAIN, await_effect, send, usual_timeout,
};
use gavel_text::printable;
use gavel_types::SetAck;
use serde_json::{Value, json};
use std::path::{Path, PathBuf};
use std::time::{Duration, Instant};

/// How long a request is retried while the primary is newly elected or busy.
const BUSY_MAX: Duration = Duration::from_secs(5);
const BUSY_PAUSE: Duration = Duration::from_millis(100);

/// Where a change is sent, and the operator's options for it.
pub(crate) struct Socket<'a> {
    /// A member's data directory, or a folder that holds several members' data directories.
    pub(crate) dir: &'a Path,
    pub(crate) dry_run: bool,
    pub(crate) reason: Option<&'a str>,
    pub(crate) json: bool,
}

impl Socket<'_> {
    pub(crate) fn transfer(&self, to: Option<u8>) -> Result<Outcome> {
        let began = Instant::now();
        self.change(Request::Transfer(to), None, |_, Effect { status, result }| {
            result?;
            let leader = status.leader.unwrap_or(status.node);
            let took_ms = began.elapsed().as_secs_f64() * 1e3;
            let text = format!("node {leader} leads now, after {took_ms:.1} ms");
            Ok(self.print(&json!({ "leader": leader, "took_ms": took_ms }), &text, true))
        })
    }

    pub(crate) fn rule(&self, rule: CopyRule) -> Result<Outcome> {
        let SetAck { durable, held, .. } = rule.into();
        self.change(Request::Rule { durable, held }, None, |before, Effect { status, result }| {
            result?;
            let Status { ack, ack_since, .. } = &status;
            let old = &before.ack;
            let risk = weaker(before, &status);
            let answer =
                json!({ "rule": ack, "record": ack_since, "before": old, "weaker": risk.is_some() });
            let mut text = format!("rule {ack} counts from record {ack_since} on; before it was {old}");
            text.extend(risk.map(|risk| format!("\nWEAKER than before: {risk}")));
            Ok(self.print(&answer, &text, true))
        })
    }

    pub(crate) fn verify(&self, wait_seconds: u32) -> Result<Outcome> {
        self.change(Request::Verify, Some(wait_seconds), |_, effect| {
            let found = effect.status.verification;
            Ok(self.print(&json!(found), &found.to_string(), found.agree))
        })
    }

    pub(crate) fn upgrade(&self) -> Result<Outcome> {
        self.change(Request::UpgradeRules, None, |before, effect| {
            let newest = before.matching_rules_max;
            let late = || format!("version {newest} begins when a standby can take over");
            effect.result.with_context(late)?;
            let changed = before.matching_rules < newest;
            let rest = if changed {
                ". Builds without it cannot return"
            } else {
                ", the primary's newest"
            };
            let text = format!("The matching rules are at version {newest}{rest}.");
            Ok(self.print(&json!({ "matching_rules": newest, "changed": changed }), &text, true))
        })
    }

    /// Sends a request and waits for its effect. Then calls `show` with the earlier status and the
    /// effect.
    pub(super) fn change(
        &self,
        request: Request,
        wait_seconds: Option<u32>,
        show: impl FnOnce(&Status, Effect) -> Result<Outcome>,
    ) -> Result<Outcome> {
        let nodes = members(self.dir)?;
        let reason = self.reason.map(String::from);
        let envelope = Envelope { request, dry_run: self.dry_run, reason };
        let (node, before, answer) = offer(&nodes, &envelope)?;
        if let Answer::Checked(summary) = answer {
            let text = format!("Dry run, nothing was changed. The result would be: {summary}");
            return Ok(self.print(
                &json!({ "dry_run": true, "summary": summary }),
                &printable(&text),
                true,
            ));
        }
        // After a membership change, ask the current leader: the node that accepted the request may
        // be the one that was removed, and its successor may have started since.
        let status = || match request {
            Request::Members(_) => status_of(leader_of(&members(self.dir).ok()?).ok()?),
            _ => status_of(node),
        };
        let timeout =
            wait_seconds.map_or(usual_timeout(request), |it| Duration::from_secs(it.into()));
        // The result of resending is ignored: a failure shows as a change that never takes effect.
        let repeat = || _ = send(node, &envelope);
        show(&before, await_effect((request, &before), timeout, &status, &repeat))
    }

    pub(super) fn print(&self, answer: &Value, text: &str, agrees: bool) -> Outcome {
        match self.json {
            true => println!("{answer}"),
            false => println!("{text}"),
        }
        Outcome::success_if(agrees)
    }
}

/// Sends a request to the leader among `nodes`. Returns that node, its status before, and its
/// answer.
fn offer<'a>(nodes: &'a [PathBuf], envelope: &Envelope) -> Result<(&'a Path, Status, Answer)> {
    let until = Instant::now() + BUSY_MAX;
    loop {
        let may_retry = Instant::now() < until;
        match leader_of(nodes) {
            Ok(node) => {
                let silent = || format!("the node on {} does not answer", node.display());
                let before = status_of(node).with_context(silent)?;
                // Do not send a membership change that is already in force: a node of an older
                // build would refuse to add a member twice.
                if matches!(envelope.request, Request::Members(it) if it.is_in_force(&before))
                    && !envelope.dry_run
                {
                    return Ok((node, before, Answer::Proposed));
                }
                match send(node, envelope).with_context(silent)? {
                    Answer::Refused(why) if why.ends_with(TRY_AGAIN) && may_retry => {}
                    Answer::Refused(why) if why.contains("unknown variant `request`") => {
                        bail!(
                            "this node's build has no --dry-run and no --reason: nothing was changed"
                        )
                    }
                    Answer::Refused(why) => bail!("{why}"),
                    answer => return Ok((node, before, answer)),
                }
            }
            Err(_) if may_retry => {}
            Err(error) => return Err(error),
        }
        pause(BUSY_PAUSE);
    }
}

/// A warning about what the new acknowledgement rule can lose; `None` unless it is weaker than the
/// old one.
fn weaker(before: &Status, now: &Status) -> Option<String> {
    let rule = |status: &Status| status.ack.parse::<CopyRule>().ok();
    let old = rule(before)?;
    let new = rule(now)?;
    let voters = now.voters;
    // A lone voter waits for its disk under every rule.
    if voters < 2 || !new.is_weaker_than(old, voters) {
        return None;
    }
    Some(match now.promise.as_str() {
        "local" => format!(
            "if another node takes over, acknowledged orders may be lost: at most the newest {}, \
             and those of {} ms",
            now.local_records_max, now.local_ms_max
        ),
        "memory" => format!(
            "if {} of {voters} nodes fail at the same time, as in a power cut, acknowledged orders \
             may be lost without a trace: at most the newest {}, and those of {} ms",
            voters / 2 + 1,
            now.local_records_max,
            now.local_ms_max
        ),
        "held" => {
            format!("orders are lost if {} of {voters} nodes fail at the same time", voters / 2 + 1)
        }
        _ => format!(
            "orders are lost if the disks of {} of {voters} nodes are lost",
            new.durable.among(voters)
        ),
    })
}
