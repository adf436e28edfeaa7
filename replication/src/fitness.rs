//! Which nodes should lead.
//!
//! | a node | because | campaigns | as leader |
//! |---|---|---|---|
//! | unfit | a full or stalled disk, a stalled tile, a wrong state or clock | never | hands over |
//! | reluctant | maintenance, a recent [`Impairment`] | if no other node wins | hands over |
//!
//! A node is reluctant too while it fetches stored reports or trades, or while another voter is
//! healthier (health.rs). A reluctant node must campaign in the end: it may have the only log that
//! can win.
//!
//! Inputs -> outputs: this node's condition, what peers advertise -> the core's fitness, handovers.
//! Invariants: a leader hands over by itself only to a willing or a healthier node, so the lead
//! does not go back and forth between impaired nodes.
//! Not here: how a condition is advertised (builds.rs), the handover itself (handover.rs).
//! Source: SAFETY 14.

use crate::control::TransferRefusal;
use crate::notes::Note;
use crate::replicator::Replicator;
use crate::summary::Fact;
use gavel_contract::{ClusterTiming, Lane, Peers, TailArchive, VoteStore};
use gavel_raft::{Input, Role};
use gavel_types::{Index, Nanos, NodeId, Term, planted};

/// Election timeouts without a leader after which a reluctant node campaigns.
const RELUCTANT_TIMEOUTS: u64 = 4;

/// Heartbeats for which a node stays reluctant after an impairment has passed.
pub(crate) const HOLD_HEARTBEATS: u64 = 128;
/// How long a node that was hard to reach stays reluctant, in heartbeats. Leading may have been the
/// cause, so the time doubles with each episode, at most `REACH_DOUBLINGS_MAX` times.
const REACH_HOLD_HEARTBEATS: u64 = 6_000;
const REACH_DOUBLINGS_MAX: u32 = 6;
/// Heartbeats for which an impaired leader waits for its rings to drain.
const DRAIN_HEARTBEATS: u64 = 10;

/// Why a node that runs should not lead.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Impairment {
    /// The disk has lacked a committed record for the longest election timeout.
    DiskStalled,
    /// The clock differs from the voters' median by more than the bound.
    ClockOff,
    /// The node's answers to pings are lost or late, and those of other nodes are not.
    HardToReach,
    /// A hot thread has stalled.
    TileStalled,
}

#[derive(Debug, Default)]
pub(crate) struct Fitness {
    pub(crate) in_maintenance: bool,
    pub(crate) is_disk_full: bool,
    /// The process is about to end.
    pub(crate) has_resigned: bool,
    /// True once the process only waits for its journal before it exits.
    pub(crate) is_halted: bool,
    /// When a leader was last heard from, or this node led.
    pub(crate) led_at: Option<Nanos>,
    /// Heartbeat intervals in which this process ran. Its own pauses do not count.
    beats: u64,
    /// Why the node is reluctant, and until which value of `beats`.
    impaired: Option<(Impairment, u64)>,
    reach_spells: u32,
    pub(crate) is_clock_off: bool,
    lacks_history: bool,
    /// The value of `beats` until which the disk counts as stalled.
    stalled_until: u64,
    /// The same for a tile.
    tile_stalled_until: u64,
    /// A committed record that the disk lacks, and since when.
    awaited: (Index, u64),
    pub(crate) stall_heartbeats: u64,
    draining_for: u64,
}

impl Fitness {
    pub(crate) fn new(timing: &ClusterTiming) -> Self {
        Self { stall_heartbeats: timing.election_max_ns / timing.heartbeat_ns, ..Self::default() }
    }

    #[inline]
    pub(crate) fn impairment(&self) -> Option<Impairment> {
        self.impaired.filter(|(_, until)| self.beats < *until).map(|(why, _)| why)
    }

    fn is_stalled(&self) -> bool {
        self.beats < self.stalled_until || self.is_tile_stalled()
    }

    pub(crate) fn is_tile_stalled(&self) -> bool {
        self.beats < self.tile_stalled_until
    }

    pub(crate) fn impair(&mut self, why: Impairment) {
        let mut hold = HOLD_HEARTBEATS;
        match why {
            Impairment::DiskStalled => self.stalled_until = self.beats + 1,
            // A stalled tile is reported less often than once per heartbeat, so it counts for
            // longer.
            Impairment::TileStalled => self.tile_stalled_until = self.beats + hold,
            Impairment::ClockOff | Impairment::HardToReach => {}
        }
        if why == Impairment::HardToReach {
            self.reach_spells += u32::from(self.impairment() != Some(why));
            hold = REACH_HOLD_HEARTBEATS << (self.reach_spells - 1).min(REACH_DOUBLINGS_MAX);
        }
        if self.impaired.is_none_or(|(_, until)| until < self.beats + hold) {
            self.impaired = Some((why, self.beats + hold));
        }
    }
}

impl<P: Peers, V: VoteStore, A: TailArchive> Replicator<P, V, A> {
    pub(crate) fn is_unfit(&self) -> bool {
        let Fitness { is_disk_full, has_resigned, is_clock_off, .. } = self.fitness;
        is_disk_full
            || has_resigned
            || is_clock_off
            || self.fitness.is_stalled()
            || self.has_diverged()
    }

    /// True if another node should lead rather than this one.
    pub(crate) fn declines_lead(&self) -> bool {
        self.avoids_lead() || self.health.has_healthier_peer
    }

    /// True if this node would rather not lead, whatever the health of the others.
    fn avoids_lead(&self) -> bool {
        self.is_unfit()
            || self.fitness.in_maintenance
            || self.fitness.lacks_history
            || self.fitness.impairment().is_some()
    }

    /// True if the cluster has had no leader for so long that any node is better than none.
    pub(crate) fn is_leaderless(&self) -> bool {
        let led_at = self.fitness.led_at.unwrap_or(self.mono);
        self.mono.since(led_at) >= RELUCTANT_TIMEOUTS * self.raft.election_timeout_ns()
    }

    /// Checks for a stalled disk, a wrong clock and poor reachability, once per heartbeat interval.
    pub(crate) fn look_at_impairment(&mut self) {
        self.fitness.lacks_history = self.is_fetching_history();
        let config = self.raft.config();
        let durable = self.raft.durable().index;
        let is_clock_off = self.pings.is_clock_off(config) && !planted!(self, ClockTrusted);
        let trusts_disk = planted!(self, StallIgnored) || config.witnesses.has(self.raft.id());
        let fitness = &mut self.fitness;
        fitness.beats += 1;
        if durable >= fitness.awaited.0 || trusts_disk {
            fitness.awaited = (self.raft.commit(), fitness.beats);
        } else if fitness.beats - fitness.awaited.1 >= fitness.stall_heartbeats {
            fitness.impair(Impairment::DiskStalled);
        }
        fitness.is_clock_off = is_clock_off
            || (fitness.is_clock_off && !self.pings.is_clock_right(self.raft.id(), config));
        if fitness.is_clock_off {
            fitness.impair(Impairment::ClockOff);
        }
        if self.pings.is_hard_to_reach(self.raft.id(), config) {
            fitness.impair(Impairment::HardToReach);
        }
    }

    /// Tells the core whether this node may campaign.
    #[inline]
    pub(crate) fn look_at_fitness(&mut self) {
        self.fitness.is_disk_full = self.links.intake.is_set();
        self.fitness.led_at.get_or_insert(self.mono);
        let is_fit = !self.declines_lead()
            || (!self.is_unfit() && (self.health.must_take_over || self.is_leaderless()));
        let is_fit = is_fit && !self.restart_wait.is_running(self.mono);
        if is_fit != self.is_fit {
            self.is_fit = is_fit;
            self.step(Input::Fit(is_fit));
        }
    }

    /// Hands over if this node leads and should not. Called once per heartbeat interval.
    pub(crate) fn shed_lead(&mut self) {
        let healthier = self.healthier_successor();
        if self.raft.role() != Role::Leader {
            return;
        }
        self.fitness.led_at = Some(self.mono);
        // Limit the wait for the rings to drain: one that feeds a stalled or full disk never does.
        let is_hindered = self.is_unfit()
            || self.fitness.impairment().is_some()
            || !self.health.own.found.faults.can_store();
        let is_draining = is_hindered && self.successor.is_some() && !self.is_drained;
        self.fitness.draining_for = if is_draining { self.fitness.draining_for + 1 } else { 0 };
        if self.fitness.draining_for > DRAIN_HEARTBEATS && !planted!(self, DrainsForever) {
            return self.step_down();
        }
        if let Some(successor) = healthier {
            self.transfer(successor);
        } else if self.avoids_lead()
            && let Ok(successor) = self.successor_for(None)
            && self.builds.willing().has(successor)
            && self.has_caught_up(successor)
        {
            self.transfer(successor);
        } else if self.successor.is_none()
            && (self.fitness.is_clock_off || (self.fitness.is_stalled() && self.has_fit_peer()))
        {
            // Even a reluctant node is a better leader than this one.
            self.step_down();
        }
    }

    /// True if another voter answers this leader, and has not said that it cannot lead.
    fn has_fit_peer(&self) -> bool {
        let unfit = self.summaries.saying(Fact::CannotLead);
        !self.possible_successors().and(self.answering()).without(unfit).is_empty()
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
        is_asked.ok_or(TransferRefusal::NotLeader(None))
    }

    /// A standby asked for the lead.
    pub(crate) fn on_lead_wanted(&mut self, from: NodeId, term: Term) {
        if term == self.raft.term()
            && let Ok(successor) = self.successor_for(Some(from))
        {
            self.transfer(successor);
        }
    }
}
