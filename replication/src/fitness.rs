//! Which nodes should lead.
//!
//! | a node | because | campaigns | as leader |
//! |---|---|---|---|
//! | unfit | a full disk, a wrong state | never | hands over |
//! | reluctant | maintenance | after [`RELUCTANT_TIMEOUTS`] without a leader | hands over |
//!
//! A reluctant node must campaign in the end: it may have the only log that can win.
//!
//! Inputs -> outputs: this node's condition, what peers advertise -> the core's fitness, handovers.
//! Invariants: a leader hands over by itself only to a node that is neither, so the lead does not
//! go back and forth between impaired nodes.
//! Not here: how a condition is advertised (builds.rs), the handover itself (replicator.rs).
//! Source: SAFETY 14.

use crate::control::TransferRefusal;
use crate::notes::Note;
use crate::replicator::Replicator;
use gavel_contract::{Lane, Peers, TailArchive, VoteStore};
use gavel_raft::{Input, Role};
use gavel_types::{Nanos, NodeId, Term};

/// Election timeouts without a leader after which a reluctant node campaigns.
const RELUCTANT_TIMEOUTS: u64 = 4;

#[derive(Debug, Default)]
pub(crate) struct Fitness {
    pub(crate) in_maintenance: bool,
    pub(crate) is_disk_full: bool,
    /// The process is about to end.
    pub(crate) has_resigned: bool,
    /// When a leader was last heard from, or this node led.
    pub(crate) led_at: Option<Nanos>,
}

impl<P: Peers, V: VoteStore, A: TailArchive> Replicator<P, V, A> {
    fn is_unfit(&self) -> bool {
        self.fitness.is_disk_full || self.fitness.has_resigned || self.has_diverged()
    }

    /// True if another node should lead rather than this one.
    pub(crate) fn declines_lead(&self) -> bool {
        self.is_unfit() || self.fitness.in_maintenance
    }

    /// Tells the core whether this node may campaign.
    #[inline]
    pub(crate) fn look_at_fitness(&mut self) {
        self.fitness.is_disk_full = self.links.intake.is_set();
        let led_at = *self.fitness.led_at.get_or_insert(self.mono);
        let is_needed =
            || self.mono.since(led_at) >= RELUCTANT_TIMEOUTS * self.raft.election_timeout_ns();
        let is_fit = !self.declines_lead() || (!self.is_unfit() && is_needed());
        let is_fit = is_fit && !self.restart_wait.is_running(self.mono);
        if is_fit != self.is_fit {
            self.is_fit = is_fit;
            self.step(Input::Fit(is_fit));
        }
    }

    /// Hands over if this node leads and should not. Called once per heartbeat interval.
    pub(crate) fn shed_lead(&mut self) {
        if self.raft.role() != Role::Leader {
            return;
        }
        self.fitness.led_at = Some(self.mono);
        if self.declines_lead()
            && let Ok(heir) = self.heir_for(None)
            && self.builds.willing().has(heir)
            && self.has_caught_up(heir)
        {
            self.transfer(heir);
        }
    }

    /// Asks the leader to hand over to this node.
    pub(crate) fn ask_for_lead(&mut self) -> Result<(), TransferRefusal> {
        let own = self.raft.id();
        if !self.raft.is_voter() || self.declines_lead() {
            return Err(TransferRefusal::CannotLead);
        }
        let leader = self.raft.leader().ok_or(TransferRefusal::NotLeader(None))?;
        let head = Note::LeadWanted(self.raft.term()).head(own, leader);
        let is_asked = leader == own || self.peers.send(leader, Lane::Stream, head.bytes(), &[]);
        is_asked.then_some(()).ok_or(TransferRefusal::NotLeader(None))
    }

    /// A standby asked for the lead.
    pub(crate) fn on_lead_wanted(&mut self, from: NodeId, term: Term) {
        if term == self.raft.term()
            && let Ok(heir) = self.heir_for(Some(from))
        {
            self.transfer(heir);
        }
    }
}
