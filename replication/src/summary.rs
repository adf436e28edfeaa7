//! The *summary*: a message that tells each peer about a node's data directory and settings.
//!
//! A summary is the first frame on a new stream, and is repeated every [`SUMMARY_HEARTBEATS`]. It
//! is sent outside the consensus protocol, so it also passes between nodes that do not count each
//! other as members. Builds that do not know it ignore it.
//!
//! Inputs -> outputs: this node's state -> summaries; peers' summaries -> checks of their disks.
//! Invariants: no summary is sent before its incarnation and disk id are durable in the vote file.
//! Not here: old copies of a disk (incarnations.rs), other histories (history.rs), limits
//! (versions.rs), scrubbing (verify/scrub.rs).
//! Source: SAFETY 11, 15, 16.

use crate::incarnations::Tokens;
use crate::notes::Note;
use crate::replicator::Replicator;
use gavel_contract::{Lane, Peers, TailArchive, VoteStore};
use gavel_raft::limits::NODES_MAX;
use gavel_raft::{Input, NodeSet, Role};
use gavel_types::{Index, NodeId, planted};
use zerocopy::{FromBytes, Immutable, IntoBytes, KnownLayout};

/// Heartbeats between two summaries.
const SUMMARY_HEARTBEATS: u64 = 4;

/// Heartbeats after which a summary expires if this node does not itself connect to the sender. No
/// event reports the disconnection of such a sender.
const UNLISTED_HEARTBEATS: u64 = 64;

/// One fact about the sender: a bit of [`Summary::facts`].
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Fact {
    /// The sender belongs to no cluster yet.
    IsOutside,
    /// The sender is a voter according to the membership that it knows.
    Votes,
    Leads,
    /// The sender has seen a newer history.
    IsSuperseded,
    /// The sender's data directory is from another cluster, whose history has the same number.
    IsForeign,
    /// The sender's data directory is an outdated copy, and the leader has not re-added it yet.
    IsStale,
    /// The sender considers the receiver's data directory an old copy.
    BarsYou,
    /// The sender cannot lead: its log is damaged, or it has a fault such as a full disk.
    CannotLead,
    /// The sender's log is damaged to an unknown extent. Only a record of a newer term resolves
    /// that.
    NeedsNewTerm,
    /// If the sender became leader now, it would raise the venue's limits that the log records.
    RaisesLimits,
    /// The sender has found damage on its disk since it started.
    FoundDamage,
    /// The sender has damage on its disk that is not repaired yet.
    IsDamaged,
    /// Another member may have stored reports or trades that the sender lacks.
    LacksHistory,
    /// The sender's cluster was founded on empty disks.
    BeganEmpty,
    StoresNoReports,
    StoresNoTrades,
}

/// The wire layout of a summary. A later build may append fields.
#[derive(
    Clone, Copy, Debug, Default, PartialEq, Eq, FromBytes, IntoBytes, Immutable, KnownLayout,
)]
#[repr(C)]
pub(crate) struct Summary {
    /// Where the sender's log ends, or ended before part of it was damaged.
    pub(crate) held: u64,
    /// How far the sender's log is committed and durable.
    pub(crate) kept: u64,
    /// The log index of the newest membership that the sender knows.
    pub(crate) config: u64,
    /// How long a new leader must wait for the sender's lease to expire.
    lease_ns: u64,
    /// The longest `lease_ns` that other nodes have reported to the sender.
    longest_lease_ns: u64,
    /// The number of the history that the sender's log belongs to; 0 if none.
    pub(crate) generation: u32,
    pub(crate) disk: u32,
    pub(crate) incarnation: u32,
    /// The disk id that the sender's membership lists for the receiver.
    pub(crate) your_disk: u32,
    facts: u32,
    /// The limits that the sender has memory for, as `VenueLimits::stored` gives them.
    pub(crate) limits: [u32; 7],
    /// How often the sender has asked all members to scrub their disks.
    pub(crate) scrubs_wanted: u32,
    /// The receiver's last scrub request that the sender has carried out.
    pub(crate) scrubs_done: u32,
    pub(crate) tokens: Tokens,
}

const _: () = assert!(size_of::<Summary>() == 128);

impl Summary {
    pub(crate) fn says(&self, fact: Fact) -> bool {
        self.facts >> fact as u32 & 1 == 1
    }
}

/// The newest summary of each connected peer.
#[derive(Debug, Default)]
pub(crate) struct Summaries {
    heard: [Option<Summary>; NODES_MAX],
    /// By node id: the value of `heartbeats` when the node's summary arrived.
    heard_at: [u64; NODES_MAX],
    /// By node id: the reported `lease_ns` and `longest_lease_ns`. Kept after a disconnection,
    /// because a lease outlives its holder's connection.
    leases_ns: [(u64, u64); NODES_MAX],
    own_lease_ns: u64,
    /// The last record that the executor has applied.
    applied: Option<gavel_link::Watermark>,
    /// The peers to which a summary is still to be sent.
    due: NodeSet,
    heartbeats: u64,
}

impl Summaries {
    pub(crate) fn are_due(&self) -> bool {
        !self.due.is_empty()
    }

    pub(crate) fn new(own_lease_ns: u64) -> Self {
        Self { own_lease_ns, ..Self::default() }
    }

    pub(crate) fn of(&self, node: NodeId) -> Option<&Summary> {
        self.heard.get(usize::from(node.0))?.as_ref()
    }

    /// The peers whose newest summary satisfies the predicate.
    pub(crate) fn nodes(&self, matches: impl Fn(NodeId, &Summary) -> bool) -> NodeSet {
        let heard = (0..).map(NodeId).zip(&self.heard);
        let found = heard.filter(|(node, it)| it.as_ref().is_some_and(|it| matches(*node, it)));
        NodeSet::from_word(found.fold(0, |word, (node, _)| word | 1 << node.0))
    }

    pub(crate) fn saying(&self, fact: Fact) -> NodeSet {
        self.nodes(|_, it| it.says(fact))
    }

    pub(crate) fn on_peer_up(&mut self, node: NodeId) {
        self.due.insert(node);
    }

    pub(crate) fn forget(&mut self, node: NodeId) {
        self.heard[usize::from(node.0)] = None;
    }
}

impl<P: Peers, V: VoteStore, A: TailArchive> Replicator<P, V, A> {
    /// Resends summaries and expires old ones. Called once per heartbeat interval. False if none
    /// was due.
    pub(crate) fn repeat_summaries(&mut self) -> bool {
        // The peers take turns, which keeps this chore short.
        let turn = self.summaries.heartbeats % SUMMARY_HEARTBEATS;
        let due = self.dialled().filter(|node| u64::from(node.0) % SUMMARY_HEARTBEATS == turn);
        self.summaries.due = self.summaries.due.or(due);
        self.summaries.heartbeats += 1;
        let summaries = &self.summaries;
        let age = |node: NodeId| summaries.heartbeats - summaries.heard_at[usize::from(node.0)];
        let old = summaries.nodes(|node, _| age(node) > UNLISTED_HEARTBEATS);
        old.without(self.dialled()).iter().for_each(|node| self.summaries.forget(node));
        self.compare_handshakes();
        self.send_summaries();
        !due.is_empty()
    }

    /// Sends the due summaries, once this node's incarnation and disk id are durable.
    #[inline]
    pub(crate) fn send_summaries(&mut self) {
        if self.summaries.due.is_empty() || !self.votes.is_identity_durable() {
            return;
        }
        let due = core::mem::take(&mut self.summaries.due);
        for node in due.iter() {
            let summary = self.summary_for(node);
            let head = Note::Summary(summary).head(self.raft.id(), node);
            self.peers.send(node, Lane::Stream, head.bytes(), summary.as_bytes());
        }
    }

    #[cold]
    pub(crate) fn summary_for(&self, node: NodeId) -> Summary {
        let raft = &self.raft;
        let hard = self.raft.hard_state();
        let unsure = if raft.is_unsure() { self.unsure } else { Default::default() };
        let is_unbounded = unsure.index == gavel_raft::LogPosition::INDEX_MAX;
        let is_stale = hard.barred.has(raft.id());
        let facts = [
            (Fact::IsOutside, self.is_outside()),
            (Fact::Votes, raft.is_voter() && !is_stale),
            (Fact::Leads, raft.role() == Role::Leader),
            (Fact::IsSuperseded, hard.is_superseded && !self.is_outside()),
            (Fact::IsForeign, self.history.is_foreign),
            (Fact::IsStale, is_stale),
            (Fact::BarsYou, hard.barred.has(node)),
            (Fact::CannotLead, raft.is_unsure() || self.is_unfit()),
            (Fact::NeedsNewTerm, is_unbounded && unsure.term >= raft.term()),
            (Fact::RaisesLimits, self.raises_limits()),
            (Fact::FoundDamage, self.has_found_damage()),
            (Fact::IsDamaged, self.is_damaged()),
            (Fact::LacksHistory, self.is_lacking_history()),
            (Fact::BeganEmpty, self.began_empty()),
            (Fact::StoresNoReports, self.stores_no_reports()),
            (Fact::StoresNoTrades, self.stores_no_trades()),
        ];
        let leases = self.dialled().iter().map(|it| self.summaries.leases_ns[usize::from(it.0)].0);
        let (scrubs_wanted, scrubs_done) = self.scrubs_for(node);
        Summary {
            held: raft.log().last().index.max(unsure.index).0,
            kept: self.kept().0,
            config: raft.config_at().index.0,
            lease_ns: self.summaries.own_lease_ns,
            longest_lease_ns: leases.max().unwrap_or(0),
            generation: self.history_generation().0,
            disk: raft.disk().0,
            incarnation: raft.incarnation().0,
            your_disk: raft.config().disk_of(node).0,
            facts: facts.iter().fold(0, |word, (fact, is)| word | u32::from(*is) << *fact as u32),
            limits: self.versions.supported().limits.stored(),
            scrubs_wanted,
            scrubs_done,
            tokens: self.votes.incarnations.tokens(),
        }
    }

    /// Has peers remember no record of this log that the executor has not applied. It may be a
    /// poison record, and voiding that must not make the log look like an old copy.
    pub fn follow_applied(&mut self, applied: gavel_link::Watermark) {
        self.summaries.applied = Some(applied);
    }

    /// How far this node's log is committed, durable and applied. It never becomes shorter.
    pub(crate) fn kept(&self) -> Index {
        let kept = self.raft.durable().index.min(self.raft.commit());
        self.summaries.applied.as_ref().map_or(kept, |applied| kept.min(applied.read().index))
    }

    #[cold]
    pub(crate) fn on_summary(&mut self, from: NodeId, summary: Summary) {
        self.summaries.heard[usize::from(from.0)] = Some(summary);
        self.summaries.heard_at[usize::from(from.0)] = self.summaries.heartbeats;
        if self.compare_history(from, &summary) {
            self.check_life(from, &summary);
            self.check_own_disk(&summary);
            self.hear_lease(from, &summary);
            self.hear_scrubs(from, &summary);
        }
    }

    /// Records the lease times in a summary. SAFETY 11: a new leader waits for the longest lease of
    /// any member. Peers relay these times, because a new leader may never have heard the old one.
    fn hear_lease(&mut self, from: NodeId, summary: &Summary) {
        let dialled = self.dialled();
        let leases = &mut self.summaries.leases_ns;
        leases[usize::from(from.0)] = (summary.lease_ns, summary.longest_lease_ns);
        let reported = dialled.iter().map(|node| leases[usize::from(node.0)]);
        let longest_ns = reported.map(|(own, heard)| own.max(heard)).max().unwrap_or(0);
        if !planted!(self, OwnLeaseWaited) {
            self.step(Input::LongestLease(longest_ns));
        }
    }
}
