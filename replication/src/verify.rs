//! Verification: all members compare their state at the same record.
//!
//! ```text
//! leader:      logs markers, one per slice of the state, until its executor says "last"
//! every node:  executor = shadow at each marker? -> the shadow's digest at the last one
//!              -> advertised to all -> compared with a majority of the voters
//! ```
//!
//! A marker is a Tick with a number, so a build without verification reads it as a Tick.
//!
//! Inputs -> outputs: time, records, requests, verdicts, adverts -> markers, a status, repairs.
//! Invariants: a node counts as wrong only against its own shadow or a majority of the voters.
//! Limits: [`SLICE_PAUSE_NS`], [`SLICE_TIMEOUTS`].
//! Not here: digests (gavel-pipeline), their table (rounds.rs), repair (repair.rs).
//! Source: SAFETY 14, 23.

mod repair;
mod rounds;
mod scrub;

pub use rounds::{Round, VerifyStatus};
pub use scrub::{ScrubEnds, ScrubStatus};

use crate::links::FromReplicator;
use crate::notes::{Advert, Note};
use crate::replicator::Replicator;
use gavel_contract::{Lane, Peers, TailArchive, VerifyPlan, VoteStore};
use gavel_link::{Counter, CounterWriter, Reader, Writer, counter, ring};
use gavel_raft::NodeSet;
use gavel_types::{Command, CommandKind, Index, Nanos, NodeId, SeqNo, Term, planted};
use rounds::Rounds;

/// Minimum time between two markers of a round.
const SLICE_PAUSE_NS: u64 = 1_000_000;
/// Election timeouts after which a round whose marker was not executed is begun again.
const SLICE_TIMEOUTS: u64 = 16;
/// The upper half of a marker's number; the lower half is the slice.
const MARKER: u64 = u32::from_be_bytes(*b"VRFY") as u64;
/// Slots of each ring.
const SLOTS: usize = 64;

/// If a command is a verification marker, returns the number of its slice.
#[must_use]
#[inline]
pub fn marker_slice(command: &Command) -> Option<u32> {
    let is_marker =
        command.kind == CommandKind::Tick.code() && command.client_seq.0 >> 32 == MARKER;
    is_marker.then_some(command.client_seq.0 as u32)
}

/// The executor has read a slice.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct SliceDone {
    /// The index of the slice's marker.
    pub index: Index,
    /// No further slice holds state.
    pub is_last: bool,
}

/// What the shadow found.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Verdict {
    /// Executor and shadow were compared throughout a round; any difference was reported before.
    Digest {
        /// The round's last marker.
        index: Index,
        /// The digest of the whole state at that marker.
        digest: u64,
    },
    /// The executor's state differs from the shadow's.
    ExecutorDiffers,
    /// The executor has a copy of the shadow's state after this record.
    Repaired(Index),
    /// The shadow cannot read on in the log. Recovery finds the damage, and the leader sends the
    /// records again.
    LogUnreadable,
}

/// The digests of one slice, by which a difference between two nodes is located.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct SliceSums {
    /// The slice's marker.
    pub index: Index,
    /// Digests that the replicator forwards without interpreting them.
    pub sums: [u64; 4],
}

/// The replicator's ends of the verification links.
#[derive(Debug)]
pub struct VerifyLinks {
    slices: Reader<SliceDone>,
    verdicts: Reader<Verdict>,
    snapshots_asked: CounterWriter<u64>,
    outvoted: Writer<Index>,
    confirmed: CounterWriter<u64>,
    repairs_asked: CounterWriter<u64>,
    own_slices: Reader<SliceSums>,
    peer_slices: Writer<(NodeId, SliceSums)>,
    scrub: scrub::ScrubLinks,
}

/// The executor's and the shadow's ends of the verification links.
#[derive(Debug)]
pub struct VerifyEnds {
    /// Written by the executor.
    pub slices: Writer<SliceDone>,
    /// Written by the shadow.
    pub verdicts: Writer<Verdict>,
    /// How often the shadow was asked for a snapshot.
    pub snapshots_asked: Counter<u64>,
    /// Records at which a majority had another digest, for the operator.
    pub outvoted: Reader<Index>,
    /// The last record at which a majority had the shadow's digest, in this process.
    /// `u64::MAX` if no rounds are planned.
    pub confirmed: Counter<u64>,
    /// How often the shadow was asked to repair the executor.
    pub repairs_asked: Counter<u64>,
    /// The slices of this node, once it is outvoted.
    pub own_slices: Writer<SliceSums>,
    /// The slices of other nodes that were outvoted.
    pub peer_slices: Reader<(NodeId, SliceSums)>,
    pub scrub: ScrubEnds,
}

/// Creates the links between the replicator, the executor and the shadow.
#[must_use]
pub fn verify_links() -> (VerifyEnds, VerifyLinks) {
    let slices = ring(SLOTS);
    let verdicts = ring(SLOTS);
    let asked = counter();
    let outvoted = ring(1);
    let repairs = counter();
    let own = ring(SLOTS);
    let peer = ring(16 * SLOTS);
    let scrub = scrub::links();
    let confirmed = counter();
    (
        VerifyEnds {
            slices: slices.0,
            verdicts: verdicts.0,
            snapshots_asked: asked.1,
            outvoted: outvoted.1,
            confirmed: confirmed.1,
            repairs_asked: repairs.1,
            own_slices: own.0,
            peer_slices: peer.1,
            scrub: scrub.0,
        },
        VerifyLinks {
            slices: slices.1,
            verdicts: verdicts.1,
            snapshots_asked: asked.0,
            outvoted: outvoted.0,
            confirmed: confirmed.0,
            repairs_asked: repairs.0,
            own_slices: own.1,
            peer_slices: peer.0,
            scrub: scrub.1,
        },
    )
}

/// The round that this leader is logging.
#[derive(Clone, Copy, Debug)]
struct Logging {
    term: Term,
    next_slice: u32,
    /// When the last marker was proposed, and the log's end before it, until it is executed.
    proposed_at: Nanos,
    awaited_after: Option<Index>,
}

#[derive(Debug, Default)]
pub(crate) struct Verify {
    plan: VerifyPlan,
    logging: Option<Logging>,
    is_asked: bool,
    /// The last marker that was executed here, and when; default: when the process started.
    marked: Index,
    marked_at: Option<Nanos>,
    rounds: Rounds,
    /// This node's newest digest.
    pub(crate) own: (Index, u64),
    /// Nodes that were wrong and have not matched a majority since.
    pub(crate) suspects: NodeSet,
    /// Nodes that currently advertise that their state is wrong.
    diverged: NodeSet,
    mismatches: u64,
    pub(crate) repair: repair::Repair,
    scrubs: scrub::Requests,
}

impl Verify {
    /// True while the markers of a round are being logged.
    pub(crate) fn is_logging(&self) -> bool {
        self.logging.is_some()
    }

    pub(crate) fn new(plan: VerifyPlan) -> Self {
        Self { plan, ..Self::default() }
    }

    fn suspect(&mut self, nodes: NodeSet) {
        self.mismatches += nodes.without(self.suspects).len() as u64;
        self.suspects = self.suspects.or(nodes);
    }
}

impl<P: Peers, V: VoteStore, A: TailArchive> Replicator<P, V, A> {
    /// Proposes the next marker of a running round. Called in every duty cycle.
    #[inline]
    pub(crate) fn log_markers(&mut self) {
        if let Some(logging) = self.verify.logging {
            self.verify.logging = self.next_marker(logging);
        }
    }

    #[cold]
    fn next_marker(&mut self, mut logging: Logging) -> Option<Logging> {
        while let Some(done) = self.next_slice_done() {
            if logging.awaited_after.take_if(|after| done.index > *after).is_some() && done.is_last
            {
                return None;
            }
        }
        let waited_ns = self.mono.since(logging.proposed_at);
        let is_lost = waited_ns > SLICE_TIMEOUTS * self.raft.election_timeout_ns();
        if self.leads != Some(logging.term) || is_lost {
            return None;
        }
        let is_due = logging.awaited_after.is_none() && waited_ns >= SLICE_PAUSE_NS;
        if is_due && self.links.inputs.has_room(1) {
            let client_seq = SeqNo(MARKER << 32 | u64::from(logging.next_slice));
            let marker = Command { client_seq, ..Command::tick() };
            self.links.inputs.push(FromReplicator::Propose(marker));
            logging.next_slice += 1;
            logging.proposed_at = self.mono;
            logging.awaited_after = Some(self.window.last());
        }
        Some(logging)
    }

    fn next_slice_done(&mut self) -> Option<SliceDone> {
        let done = self.links.verify.slices.pop()?;
        if done.is_last {
            self.verify.marked = done.index;
            self.verify.marked_at = Some(self.mono);
        }
        Some(done)
    }

    /// Handles the shadow's verdicts, and starts a round if due. Called once per heartbeat
    /// interval.
    pub(crate) fn look_at_digests(&mut self) {
        while let Some(verdict) = self.links.verify.verdicts.pop() {
            match verdict {
                Verdict::Digest { index, digest } => {
                    self.verify.own = (index, digest);
                    self.compare(self.raft.id(), index, digest);
                }
                Verdict::Repaired(index) => {
                    self.verify.repair.on_repaired(index);
                    self.ask_for_round();
                }
                Verdict::LogUnreadable => self.verify.repair.on_unreadable_log(),
                Verdict::ExecutorDiffers if planted!(self, ExecutorTrusted) => {}
                Verdict::ExecutorDiffers => {
                    self.verify.repair.on_difference(self.verify.own.0);
                    self.verify.suspect(NodeSet::one(self.raft.id()));
                }
            }
        }
        let VerifyPlan { every_ns, every_records } = self.verify.plan;
        let has_rounds = every_ns != 0 || every_records != 0;
        let confirmed = if has_rounds { self.verify.repair.confirmed.0 } else { u64::MAX };
        self.links.verify.confirmed.raise(confirmed);
        self.repair();
        if self.verify.logging.is_none() {
            while self.next_slice_done().is_some() {}
            self.begin_round_if_due();
        }
    }

    fn begin_round_if_due(&mut self) {
        let verify = &mut self.verify;
        let passed_ns = self.mono.since(*verify.marked_at.get_or_insert(self.mono));
        let records = self.window.last().0.saturating_sub(verify.marked.0);
        let is_due = (1..=passed_ns).contains(&verify.plan.every_ns)
            || (1..=records).contains(&verify.plan.every_records);
        let is_asked = core::mem::take(&mut verify.is_asked);
        if let Some(term) = self.leads.filter(|_| is_due || is_asked) {
            let proposed_at = self.mono;
            verify.logging =
                Some(Logging { term, next_slice: 0, proposed_at, awaited_after: None });
        }
    }

    /// Asks for a round. False if no leader can be reached.
    pub(crate) fn ask_for_round(&mut self) -> bool {
        let own = self.raft.id();
        let Some(leader) = self.raft.leader() else { return false };
        self.on_round_wanted();
        let head = Note::RoundWanted.head(own, leader);
        leader == own || self.peers.send(leader, Lane::Stream, head.bytes(), &[])
    }

    pub(crate) fn on_round_wanted(&mut self) {
        self.verify.is_asked = true;
    }

    /// A peer advertised its newest digest and whether it knows that it is wrong.
    pub(crate) fn on_digest(&mut self, from: NodeId, advert: &Advert) {
        let verify = &mut self.verify;
        let one = NodeSet::one(from);
        let (index, digest) = advert.digest;
        if advert.has_diverged {
            verify.diverged.insert(from);
            verify.suspect(one);
        } else if verify.diverged.has(from) {
            // The peer was rebuilt: verify it now.
            verify.diverged = verify.diverged.without(one);
            verify.is_asked = true;
        }
        if index > Index(0) && self.raft.config().replicas().has(from) {
            self.compare(from, index, digest);
        }
    }

    fn compare(&mut self, node: NodeId, index: Index, digest: u64) {
        let Some(round) = self.verify.rounds.insert(node, index, digest) else { return };
        let Some(right) = round.majority(self.raft.config()) else { return };
        let verify = &mut self.verify;
        let own = self.raft.id();
        let wrong = round.reporters().without(right);
        if round.index == verify.rounds.newest().index {
            verify.suspects = verify.suspects.without(right.without(verify.diverged));
            verify.suspect(wrong);
        }
        if right.has(own) {
            verify.repair.confirmed = verify.repair.confirmed.max(index);
        }
        let is_news = wrong.has(own) && verify.repair.outvoted_by.is_empty();
        if is_news && !planted!(self, MinorityTrusted) {
            self.verify.repair.outvoted_by = right;
            self.links.verify.outvoted.push(index);
        }
    }

    pub(crate) fn verify_status(&self) -> VerifyStatus {
        let round = *self.verify.rounds.newest();
        let config = self.raft.config();
        let mut differing = self.verify.suspects.and(config.members());
        if round.majority(config).is_none() && !round.is_unanimous() {
            differing = differing.or(round.reporters());
        }
        if self.has_diverged() {
            differing.insert(self.raft.id());
        }
        VerifyStatus {
            round,
            differing,
            missing: config.replicas().without(round.reporters()),
            rounds: self.verify.rounds.count(),
            mismatches: self.verify.mismatches,
            scrub: self.scrub_status(),
        }
    }
}
