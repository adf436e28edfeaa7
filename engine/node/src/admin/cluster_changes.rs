//! Transfers, promotion, maintenance and membership, over the replicator's control ring.
//!
//! Invariants: leadership goes only to a node that is reachable and caught up; no request here can
//! make a primary without a majority.

use super::service::Service;
use super::wait::{CHANGE_TIMEOUT, OPERATION_TIMEOUT, wait};
use crate::control::members::{Change, Role};
use crate::control::{self, Answer, Request};
use gavel_admin::Problem;
use gavel_admin::model::{Applied, Join, Peer, Replication};
use std::sync::atomic::Ordering::Relaxed;
use std::time::{Duration, Instant};

/// Present in the data directory while the node is in maintenance.
const MAINTENANCE_FILE: &str = "maintenance";
/// A handover that has not happened after this long is requested again.
const RETRY: Duration = Duration::from_secs(2);

impl Service {
    pub(super) fn transfer(&self, to: Option<u8>, dry_run: bool) -> Result<Applied, Problem> {
        let leader = self.member_status()?.leader;
        if let Some(leader) = leader.filter(|_| to == leader) {
            return Ok(self.led_by(leader, false));
        }
        let view = self.require_primary()?;
        let successor = self.successor(&view, to)?;
        if dry_run {
            return Ok(self.led_by(successor, true));
        }
        let is_wanted = |leader: &u8| *leader != view.node && to.is_none_or(|to| to == *leader);
        self.hand_over(Request::Transfer(to), |now| now.leader.filter(is_wanted))
    }

    pub(super) fn promote(&self, dry_run: bool) -> Result<Applied, Problem> {
        let view = self.replication();
        if view.primary {
            return Ok(self.led_by(view.node, false));
        }
        if view.leader.is_none() {
            let detail = "There is no primary to take over from; a majority elects one by itself. \
                          If the majority is lost for good, stop this node and run `gavel cluster alone`.";
            return Err(Problem::conflict("no_leader", detail));
        }
        if self.is_in_maintenance.load(Relaxed) {
            return Err(Problem::conflict("maintenance", "Run `gavel drain --undo` here first."));
        }
        let members = self.member_status()?.members;
        if members
            .iter()
            .any(|own| own.node == view.node && (own.role != Role::Voter || own.state != "active"))
        {
            return Err(Problem::conflict(
                "no_successor",
                "Only an active voter can be the primary.",
            ));
        }
        self.check_lag(view.node, view.lag_seconds)?;
        if dry_run {
            return Ok(self.led_by(view.node, true));
        }
        self.hand_over(Request::Promote, |now| now.primary.then_some(now.node))
    }

    pub(super) fn maintain(&self, enabled: bool, dry_run: bool) -> Result<Applied, Problem> {
        let view = self.replication();
        let hands_over = enabled && view.role == "leader" && view.voters > 1;
        let mut leader = if hands_over { Some(self.successor(&view, None)?) } else { view.leader };
        let changed = self.is_in_maintenance.load(Relaxed) != enabled;
        if !dry_run {
            let file = self.start.settings.data_dir.join(MAINTENANCE_FILE);
            let stored = match (enabled, file.exists()) {
                (true, _) => std::fs::File::create(&file).and_then(|file| file.sync_all()),
                (false, true) => std::fs::remove_file(&file),
                (false, false) => Ok(()),
            };
            stored.map_err(|error| {
                Problem::conflict("storage", format!("{}: {error}.", file.display()))
            })?;
            self.set_maintenance(enabled)?;
            if hands_over {
                let other = |now: &Replication| now.leader.filter(|leader| *leader != now.node);
                let still_leads = |problem: Problem| {
                    let rest = "This node is in maintenance, and hands over as soon as it can.";
                    Problem { detail: format!("{} {rest}", problem.detail), ..problem }
                };
                leader =
                    self.hand_over(Request::Maintenance(true), other).map_err(still_leads)?.leader;
            }
        }
        let mut summary =
            format!("This node is in {}.", if enabled { "maintenance" } else { "service" });
        summary.extend(leader.map(|leader| format!(" Node {leader} is the primary.")));
        Ok(Applied { leader, ..Applied::new(changed, summary) })
    }

    /// Re-enters maintenance after a restart if the marker file exists.
    pub(super) fn resume_maintenance(&self) {
        if self.start.settings.data_dir.join(MAINTENANCE_FILE).exists() {
            // A replicator that answers late still carries out the request.
            let _ = self.set_maintenance(true);
        }
    }

    pub(super) fn join(&self, join: &Join, dry_run: bool) -> Result<Applied, Problem> {
        let parse = |text: &str| {
            text.parse()
                .map_err(|why| Problem::invalid(format!("{text:?} is not HOST:PORT: {why}.")))
        };
        let (node, address, orders) = (join.node, parse(&join.address)?, parse(&join.orders)?);
        let role = if join.learner { Role::Learner } else { Role::Voter };
        let change = Change::Add { node, address, orders, role, replaces: None };
        self.change_members(change, format!("Node {node} is a member."), dry_run)
    }

    pub(super) fn leave(&self, node: u8, dry_run: bool) -> Result<Applied, Problem> {
        let summary = format!("Node {node} has left the cluster; stop its process.");
        self.change_members(Change::Remove { node }, summary, dry_run)
    }

    fn change_members(
        &self,
        change: Change,
        summary: String,
        dry_run: bool,
    ) -> Result<Applied, Problem> {
        if change.is_in_force(&self.member_status()?) {
            return Ok(Applied::new(false, summary));
        }
        self.require_primary()?;
        self.ask(if dry_run { Request::CheckMembers(change) } else { Request::Members(change) })?;
        let (accepted, mut had_begun) = (Instant::now(), false);
        let outcome = || {
            let members = self.member_status().ok()?.members;
            if change.is_done(&members) {
                return Some(Ok(()));
            }
            let has_begun = change.has_begun(&members);
            had_begun |= has_begun;
            let detail = "The change was taken back, or lost with its primary. Send it again.";
            let is_lost = !has_begun && (had_begun || accepted.elapsed() > CHANGE_TIMEOUT);
            is_lost.then(|| Err(Problem::conflict("removed", detail)))
        };
        if !dry_run {
            let detail = "The change is not finished. See `gavel cluster status`.";
            wait(OPERATION_TIMEOUT, outcome).ok_or_else(|| Problem::unconfirmed(detail))??;
        }
        Ok(Applied::new(true, summary))
    }

    fn set_maintenance(&self, enabled: bool) -> Result<(), Problem> {
        self.is_in_maintenance.store(enabled, Relaxed);
        if self.replicator.is_some() {
            self.ask(Request::Maintenance(enabled))?;
        }
        Ok(())
    }

    /// Sends a request until `new_leader` sees its result.
    fn hand_over(
        &self,
        request: Request,
        new_leader: impl Fn(&Replication) -> Option<u8>,
    ) -> Result<Applied, Problem> {
        self.ask(request)?;
        let mut is_first = true;
        let leader = wait(CHANGE_TIMEOUT, || {
            if !std::mem::take(&mut is_first) {
                // Refused while the earlier request is still under way.
                let _ = self.ask(request);
            }
            wait(RETRY, || new_leader(&self.replication()))
        });
        let detail = "Leadership has not moved. The other node may be in maintenance or too slow.";
        Ok(self.led_by(leader.ok_or_else(|| Problem::unconfirmed(detail))?, true))
    }

    fn successor(&self, view: &Replication, to: Option<u8>) -> Result<u8, Problem> {
        let fits =
            |peer: &&Peer| peer.voter && peer.reachable && to.is_none_or(|to| to == peer.node);
        let best = view.peers.iter().filter(fits).max_by_key(|peer| peer.match_index);
        let best = best.ok_or_else(|| {
            let detail = match to {
                Some(node) => format!("Node {node} is not a voter that answers."),
                None => "No other voter answers.".into(),
            };
            Problem::conflict("no_successor", detail)
        })?;
        self.check_lag(best.node, best.lag_seconds).map(|()| best.node)
    }

    fn check_lag(&self, node: u8, lag_seconds: f64) -> Result<(), Problem> {
        if lag_seconds * 1e3 <= f64::from(self.loaded().settings.lag_ms_max) {
            return Ok(());
        }
        let detail = format!("Node {node} is {lag_seconds:.1} s behind. Wait until it catches up.");
        Err(Problem::conflict("lagging", detail))
    }

    fn led_by(&self, leader: u8, changed: bool) -> Applied {
        if self.replicator.is_none() {
            return Applied::new(changed, "This single node is the primary.");
        }
        let mut summary = format!("Node {leader} is the primary.");
        if self.venue().is_ok_and(|venue| venue.stopped) {
            summary += " Order entry is still stopped: POST /admin/start_accepting_orders there.";
        }
        Applied { leader: Some(leader), ..Applied::new(changed, summary) }
    }

    fn member_status(&self) -> Result<control::Status, Problem> {
        match self.ask(Request::Status)? {
            Answer::Status(status) => Ok(status),
            _ => Err(Problem::conflict("busy", "The replicator answers late. Try again.")),
        }
    }

    fn ask(&self, request: Request) -> Result<Answer, Problem> {
        let replicator = self.replicator.as_ref().ok_or_else(|| {
            Problem::conflict("single_node", "This node has no [cluster] section.")
        })?;
        match replicator.answer(request) {
            Answer::Refused(why) => Err(Problem::conflict("refused", format!("Refused: {why}."))),
            answer => Ok(answer),
        }
    }
}
