//! Changes of the cluster: leadership, maintenance, members, the acknowledgement rule, upgrades and
//! verification. Every member accepts them, even a directory node or one without an admin port.
//!
//! Invariants: leadership goes only to a node that is reachable and caught up; no request here can
//! make a primary without a majority.
//! Not here: when a change counts as in force (await_completion.rs).

use super::await_completion::{Effect, Unfinished, await_effect, usual_timeout};
use crate::cluster::membership_request_checks::objection;
use crate::cluster::replicator_handle::ReplicatorHandle;
use crate::cluster::start_member::Member;
use crate::cluster::{member_changes, refusal_messages};
use crate::observe::api_conversions::not_primary;
use crate::observe::status_builder::Examiner;
use crate::observe::table_rows::Selection;
use crate::poll_with_deadline::{OPERATION_TIMEOUT, wait};
use gavel_admin::Progress;
use gavel_api::model::{Applied, Change, ClusterRole, FailedDuty, Peer, Replication};
use gavel_api::{Problem, lock};
use gavel_contract::CopyRule;
use gavel_replication::{ControlRequest, MemberChange, RuleRefusal};
use gavel_types::{Feature, NodeId, RulesVersion};
use std::sync::atomic::Ordering::Relaxed;
use std::sync::{Arc, Mutex};
use std::time::Duration;

/// Present in the data directory while the node is in maintenance.
const MAINTENANCE_FILE: &str = "maintenance";

/// The members ask each other for the venue's identity once a second.
const IDENTITY_WAIT: Duration = Duration::from_millis(2_500);

type Begun = Result<Progress, Problem>;

pub(super) struct Cluster {
    pub(super) examiner: Arc<Examiner>,
    /// The handle for requests to the replicator; `None` on a single node.
    pub(super) replicator: Option<Arc<ReplicatorHandle>>,
    /// Held while [`MAINTENANCE_FILE`] and the node's state are changed together.
    maintaining: Mutex<()>,
}

impl Cluster {
    pub(super) fn new(examiner: Examiner, member: Option<&Member>) -> Arc<Self> {
        let replicator = member.map(|member| Arc::clone(&member.control));
        Arc::new(Self { examiner: Arc::new(examiner), replicator, maintaining: Mutex::default() })
    }

    /// Checks a change of the cluster and begins it. A dry run only checks it.
    pub(super) fn begin(self: &Arc<Self>, change: &Change, dry_run: bool) -> Begun {
        match change {
            Change::Transfer(transfer) => self.transfer(transfer.to, dry_run),
            Change::Promote => self.promote(dry_run),
            Change::Maintenance(maintenance) => self.maintain(maintenance.enabled, dry_run),
            Change::Join(_) | Change::Leave(_) | Change::SetRole(_) => {
                self.change_members(member_changes::parse(change)?, dry_run)
            }
            Change::SetAckRule(change) => self.set_rule(&change.rule, dry_run),
            Change::Upgrade => self.upgrade(dry_run),
            Change::Verify(verify) => self.verify(verify.wait_seconds, dry_run),
            _ => Err(Problem::not_found("A directory node takes only changes of its cluster.")),
        }
    }

    fn transfer(self: &Arc<Self>, to: Option<u8>, dry_run: bool) -> Begun {
        let before = self.status()?;
        if let Some(leader) = before.leader.filter(|_| to == before.leader) {
            return Ok(self.led_by(leader, false).into());
        }
        require_leader(&before)?;
        let request = ControlRequest::Transfer(to.map(NodeId));
        self.check(request, "no_successor")?;
        let mut successor = successor(&self.examiner.replication(), to, self.lag_ms_max())?;
        if dry_run {
            return Ok(self.led_by(successor, true).into());
        }
        if let Some(NodeId(chosen)) = self.ask(request)? {
            successor = chosen;
        }
        let summary = format!("Node {successor} is the primary.");
        let expected = Applied { leader: Some(successor), ..Applied::new(true, summary) };
        Ok(self.handover(request, before, expected))
    }

    fn promote(self: &Arc<Self>, dry_run: bool) -> Begun {
        let view = self.examiner.replication();
        if view.primary {
            return Ok(self.led_by(view.node, false).into());
        }
        if view.leader.is_none() {
            let detail = "There is no primary to take over from; a majority elects one by itself. \
                          If the majority is lost for good, stop this node and run `gavel cluster alone`.";
            return Err(Problem::conflict("no_leader", detail));
        }
        if self.examiner.is_in_maintenance.load(Relaxed) {
            let detail = "Run `gavel cluster drain --undo` here first.";
            return Err(Problem::conflict("maintenance", detail));
        }
        let before = self.status()?;
        let own = before.member(view.node);
        if own.is_some_and(|own| !own.is(ClusterRole::Voter) || own.state != "active") {
            let detail = "Only an active voter can be the primary.";
            return Err(Problem::conflict("no_successor", detail));
        }
        check_lag(view.node, view.lag_seconds, self.lag_ms_max())?;
        let expected = self.led_by(view.node, true);
        if dry_run {
            return Ok(expected.into());
        }
        self.ask(ControlRequest::Promote)?;
        Ok(self.handover(ControlRequest::Promote, before, expected))
    }

    fn maintain(self: &Arc<Self>, enabled: bool, dry_run: bool) -> Begun {
        let view = self.examiner.replication();
        let hands_over = enabled && view.role == "leader" && view.voters > 1;
        let next = hands_over.then(|| successor(&view, None, self.lag_ms_max())).transpose()?;
        let changed = self.examiner.is_in_maintenance.load(Relaxed) != enabled;
        let result = move |leader: Option<u8>| {
            let state = if enabled { "maintenance" } else { "service" };
            let mut summary = format!("This node is in {state}. Its id is {}.", view.node);
            summary.extend(leader.map(|leader| format!(" Node {leader} is the primary.")));
            if enabled && view.indispensable {
                summary += " DO NOT STOP IT: too few other voters answer and can store records.";
            }
            Applied { leader, ..Applied::new(changed, summary) }
        };
        let expected = result(next.or(view.leader));
        if dry_run {
            return Ok(expected.into());
        }
        let before = hands_over.then(|| self.status()).transpose()?;
        let data = &self.examiner.start.settings.data_dir;
        let file = data.join(MAINTENANCE_FILE);
        let _maintaining = lock(&self.maintaining);
        let stored = match (enabled, file.exists()) {
            (true, _) => std::fs::File::create(&file).and_then(|file| file.sync_all()),
            (false, true) => std::fs::remove_file(&file),
            (false, false) => Ok(()),
        };
        stored
            .and_then(|()| std::fs::File::open(data)?.sync_all())
            .map_err(|why| Problem::conflict("storage", format!("{}: {why}.", file.display())))?;
        self.set_maintenance(enabled)?;
        let Some(before) = before else { return Ok(expected.into()) };
        let still_leads = "Leadership has not moved. This node is in maintenance, and hands over \
                           as soon as it can.";
        let request = ControlRequest::Maintenance(true);
        Ok(self.pending((request, before, None), expected, move |_, effect| {
            effect.result.map_err(|_| Problem::unconfirmed(still_leads))?;
            Ok(result(effect.status.leader))
        }))
    }

    /// Re-enters maintenance after a restart if the marker file exists.
    pub(super) fn resume_maintenance(&self) {
        if self.examiner.start.settings.data_dir.join(MAINTENANCE_FILE).exists() {
            // Ignore a timeout: a replicator that answers late still carries out the request.
            let _ = self.set_maintenance(true);
        }
    }

    fn set_maintenance(&self, enabled: bool) -> Result<(), Problem> {
        self.examiner.is_in_maintenance.store(enabled, Relaxed);
        if self.replicator.is_some() {
            self.ask(ControlRequest::Maintenance(enabled))?;
        }
        Ok(())
    }

    fn change_members(self: &Arc<Self>, change: MemberChange, dry_run: bool) -> Begun {
        let summary = member_changes::summary(&change);
        let before = self.status()?;
        if member_changes::is_in_force(&change, &before) {
            return Ok(Applied::new(false, summary).into());
        }
        require_leader(&before)?;
        let expected = Applied::new(true, summary);
        if dry_run {
            return self.ask(ControlRequest::CheckMembers(change)).map(|_| expected.into());
        }
        self.propose(ControlRequest::Members(change), before, expected)
    }

    fn set_rule(self: &Arc<Self>, text: &str, dry_run: bool) -> Begun {
        let rule: CopyRule =
            text.parse().map_err(|why| Problem::invalid(format!("rule: {why}.")))?;
        if !self.examiner.has_venue && rule != CopyRule::QUORUM {
            return Err(refused("refused", "a directory always acknowledges by the rule quorum"));
        }
        let before = self.status()?;
        require_leader(&before)?;
        let request = ControlRequest::Rule(rule);
        self.check(request, "refused")?;
        let mut summary = format!("The acknowledgement rule is {rule}; it was {}.", before.ack);
        if before.ack.parse().is_ok_and(|old| rule.is_weaker_than(old, before.voters)) {
            summary += " It is WEAKER: fewer failures can lose an acknowledged order.";
        }
        let expected = Applied::new(before.ack != rule.to_string(), summary);
        if !dry_run {
            // Log the rule even if it is unchanged, so that it no longer depends on the
            // configuration file.
            return self.propose(request, before, expected);
        }
        let voters =
            before.members.iter().filter(|it| it.is(ClusterRole::Voter) && it.state != "removed");
        let why = rule.check(voters.count()).err().map(RuleRefusal::Bad);
        let is_early = rule == CopyRule::MEMORY
            && !RulesVersion(before.matching_rules).has(Feature::MemoryAck);
        let why = why.or(is_early.then_some(RuleRefusal::NotUpgraded));
        dry(expected, why)
    }

    fn upgrade(self: &Arc<Self>, dry_run: bool) -> Begun {
        let before = self.status()?;
        require_leader(&before)?;
        let newest = before.matching_rules_max;
        let changed = before.matching_rules < before.matching_rules_max;
        let rest = if changed { " Builds without it cannot return." } else { "" };
        let summary = format!("The matching rules are at version {newest}.{rest}");
        let expected = Applied::new(changed, summary);
        let brings_tls = !RulesVersion(before.matching_rules).has(Feature::Tls)
            && RulesVersion(newest).has(Feature::Tls);
        if brings_tls && self.examiner.has_venue && before.peers.iter().all(|it| !it.silent) {
            self.await_identity()?;
        }
        if !dry_run {
            return self.propose(ControlRequest::UpgradeRules, before, expected);
        }
        let silent = before.peers.iter().find(|peer| changed && peer.silent);
        let failed = before.peers.iter().find(|peer| changed && !peer.is_up());
        let why = silent.map(|peer| RuleRefusal::OldRules(NodeId(peer.node)));
        dry(expected, why.or(failed.map(|peer| RuleRefusal::CannotStore(NodeId(peer.node)))))
    }

    /// Refuses to make clients need TLS before every member can serve it.
    fn await_identity(&self) -> Result<(), Problem> {
        let identity = &self.examiner.start.identity;
        let _ = wait(IDENTITY_WAIT, || identity.disagreement().is_none().then_some(()));
        identity.disagreement().map_or(Ok(()), |why| {
            let detail = format!(
                "The members do not share the venue's identity yet: {why}. Every member must run \
                 this build, and have the same identity.pem."
            );
            Err(Problem::conflict("refused", detail))
        })
    }

    /// Begins a comparison of all members' state. A standby passes the request on to the primary.
    fn verify(self: &Arc<Self>, wait_seconds: Option<u32>, dry_run: bool) -> Begun {
        let before = self.status()?;
        before.leader.ok_or_else(|| not_primary(before.node, None))?;
        let expected = Applied::new(false, "The members' state is compared.");
        if dry_run {
            return Ok(expected.into());
        }
        self.ask(ControlRequest::Verify)?;
        let timeout = wait_seconds.map(|it| Duration::from_secs(it.into()).min(OPERATION_TIMEOUT));
        Ok(self.pending((ControlRequest::Verify, before, timeout), expected, |_, effect| {
            let found = effect.status.verification;
            let summary = match found.agree {
                true => format!("All members agree at record {}.", found.index),
                false => "NOT confirmed: a member differs, is damaged or has not reported.".into(),
            };
            Ok(Applied { verification: Some(found), ..Applied::new(false, summary) })
        }))
    }

    /// Sends a request to the replicator. `expected` is the answer once it has taken effect.
    fn propose(
        self: &Arc<Self>,
        request: ControlRequest,
        before: Replication,
        mut expected: Applied,
    ) -> Begun {
        self.ask(request)?;
        let old_rule = before.ack.clone();
        Ok(self.pending((request, before, None), expected.clone(), move |_, effect| {
            effect.result.map_err(|why| match (request, &why) {
                (ControlRequest::Members(_), Unfinished::Lost(_)) => {
                    Problem::conflict("removed", sentence(&why))
                }
                (ControlRequest::UpgradeRules, _) => Problem::unconfirmed(
                    sentence(&why) + " The new version begins when a standby can take over.",
                ),
                _ => Problem::unconfirmed(sentence(&why)),
            })?;
            if matches!(request, ControlRequest::Rule(_)) {
                expected.index = Some(effect.status.ack_since);
                let risk = new_risk(&old_rule, &effect.status);
                expected.summary.extend(risk.map(|risk| format!(" {risk}")));
            }
            Ok(expected)
        }))
    }

    fn handover(
        self: &Arc<Self>,
        request: ControlRequest,
        before: Replication,
        expected: Applied,
    ) -> Progress {
        self.pending((request, before, None), expected, |own, Effect { status, result }| {
            result.map_err(|why| Problem::unconfirmed(sentence(&why)))?;
            Ok(own.led_by(status.leader.unwrap_or(status.node), true))
        })
    }

    /// Builds a `Progress` that awaits a request's effect, which `conclude` turns into the answer.
    fn pending(
        self: &Arc<Self>,
        (request, before, timeout): (ControlRequest, Replication, Option<Duration>),
        expected: Applied,
        conclude: impl FnOnce(&Self, Effect) -> Result<Applied, Problem> + Send + 'static,
    ) -> Progress {
        let own = Arc::clone(self);
        let timeout = timeout.unwrap_or(usual_timeout(request));
        let wait = move |repeats: bool| {
            // Ignore the answer: a repeated request is refused while the first is still under way.
            let repeat = || _ = repeats.then(|| own.ask(request));
            conclude(
                &own,
                await_effect((request, &before), timeout, &|| own.status().ok(), &repeat),
            )
        };
        Progress { applied: expected, pending: Some(Box::new(wait)) }
    }

    fn led_by(&self, leader: u8, changed: bool) -> Applied {
        if self.replicator.is_none() {
            return Applied::new(changed, "This single node is the primary.");
        }
        let mut summary = format!("Node {leader} is the primary.");
        if self.examiner.has_venue
            && self.examiner.look_up(Selection::Venue).is_ok_and(|venue| venue.stopped)
        {
            summary += " Order entry is still stopped: POST /admin/start_accepting_orders there.";
        }
        Applied { leader: Some(leader), ..Applied::new(changed, summary) }
    }

    fn lag_ms_max(&self) -> u32 {
        self.examiner.loaded().settings.lag_ms_max
    }

    /// Refuses a request that needs a member which does not answer or cannot lead.
    fn check(&self, request: ControlRequest, code: &str) -> Result<(), Problem> {
        objection(request, || self.status().ok()).map_or(Ok(()), |why| Err(refused(code, &why)))
    }

    pub(super) fn status(&self) -> Result<Replication, Problem> {
        let silent = || refused("refused", "the node is stopping, or does not keep up");
        let status = self.replicator()?.status().ok_or_else(silent)?;
        let cluster = self.examiner.start.settings.cluster.as_ref().map(|it| it.name.clone());
        Ok(Replication { cluster, ..status })
    }

    fn ask(&self, request: ControlRequest) -> Result<Option<NodeId>, Problem> {
        self.replicator()?.submit(request).map_err(|why| refused("refused", &why))
    }

    fn replicator(&self) -> Result<&ReplicatorHandle, Problem> {
        let single = || Problem::conflict("single_node", "This node has no [cluster] section.");
        self.replicator.as_deref().ok_or_else(single)
    }
}

fn refused(code: &str, why: &str) -> Problem {
    Problem::conflict(code, format!("Refused: {why}."))
}

fn sentence(why: &Unfinished) -> String {
    format!("Not done: {why}.")
}

/// Ends a dry run: fails with `refusal` if there is one, and else answers with `expected`.
fn dry(expected: Applied, refusal: Option<RuleRefusal>) -> Begun {
    refusal.map_or(Ok(expected.into()), |why| Err(refused("refused", &refusal_messages::rule(why))))
}

/// Refuses unless this node leads. A leader that does not serve clients yet is accepted, because it
/// may be waiting for this very change.
fn require_leader(status: &Replication) -> Result<(), Problem> {
    if status.role == "leader" { Ok(()) } else { Err(not_primary(status.node, status.leader)) }
}

/// What the new acknowledgement rule can lose; `None` unless it is weaker than the old one.
fn new_risk(old_rule: &str, now: &Replication) -> Option<String> {
    let old = old_rule.parse().ok()?;
    let new: CopyRule = now.ack.parse().ok()?;
    let Replication { voters, local_records_max, local_ms_max, .. } = *now;
    // A lone voter waits for its disk under every rule.
    if voters < 2 || !new.is_weaker_than(old, voters) {
        return None;
    }
    let majority = voters / 2 + 1;
    let bounds = format!("at most the newest {local_records_max}, and those of {local_ms_max} ms");
    Some(match now.promise.as_str() {
        "local" => {
            format!("If another node takes over, acknowledged orders may be lost: {bounds}.")
        }
        "memory" => format!(
            "If {majority} of {voters} nodes fail at the same time, as in a power cut, \
             acknowledged orders may be lost without a trace: {bounds}."
        ),
        "held" => format!("Orders are lost if {majority} of {voters} nodes fail at the same time."),
        _ => format!(
            "Orders are lost if the disks of {} of {voters} nodes are lost.",
            new.durable.among(voters)
        ),
    })
}

/// Picks the next primary: `to`, or the reachable voter with the longest log. Fails if it lags,
/// or declines the lead because it fails a duty.
fn successor(view: &Replication, to: Option<u8>, lag_ms_max: u32) -> Result<u8, Problem> {
    let is_ruled_out = |peer: &Peer| peer.declines_lead && !peer.failed_duties.is_empty();
    let fits = |peer: &&Peer| peer.voter && peer.reachable && to.is_none_or(|to| to == peer.node);
    let best =
        view.peers.iter().filter(fits).max_by_key(|peer| (!is_ruled_out(peer), peer.match_index));
    let best = best.ok_or_else(|| {
        let detail = match to {
            Some(node) => format!("Node {node} is not a voter that answers."),
            None => "No other voter answers.".into(),
        };
        Problem::conflict("no_successor", detail)
    })?;
    if is_ruled_out(best) {
        let causes = FailedDuty::causes(&best.failed_duties);
        let detail = format!("Node {} cannot lead: {causes}.", best.node);
        return Err(Problem::conflict("no_successor", detail));
    }
    check_lag(best.node, best.lag_seconds, lag_ms_max).map(|()| best.node)
}

fn check_lag(node: u8, lag_seconds: f64, lag_ms_max: u32) -> Result<(), Problem> {
    if lag_seconds * 1e3 <= f64::from(lag_ms_max) {
        return Ok(());
    }
    let detail = format!("Node {node} is {lag_seconds:.1} s behind. Wait until it catches up.");
    Err(Problem::conflict("lagging", detail))
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::cluster::refusal_messages::TRY_AGAIN;
    use gavel_replication::MemberRefusal;

    #[test]
    fn a_successor_that_lags_more_than_allowed_is_refused() {
        let peer = |node, match_index, lag_seconds| Peer {
            node,
            voter: true,
            reachable: true,
            match_index,
            lag_seconds,
            ..Peer::default()
        };
        let peers = vec![peer(2, 10, 3.0), peer(3, 20, 1.0)];
        let view = Replication { peers, ..Replication::default() };
        let choose = |to, lag_ms_max| successor(&view, to, lag_ms_max).map_err(|it| it.detail);
        assert_eq!(choose(None, 1_000), Ok(3));
        assert!(choose(None, 999).unwrap_err().contains("Node 3 is 1.0 s behind"));
        assert!(choose(Some(2), 1_000).unwrap_err().contains("Node 2 is 3.0 s behind"));
    }

    #[test]
    fn a_temporary_refusal_keeps_the_ending_on_which_gavel_retries() {
        let busy = refused("refused", &refusal_messages::members(MemberRefusal::Busy));
        assert!(busy.detail.trim_end_matches('.').ends_with(TRY_AGAIN));
    }
}
