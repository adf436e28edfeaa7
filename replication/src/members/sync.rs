//! Replication of the roster (the wanted members and their addresses), beside the log: a node needs
//! addresses before it can fetch a log.
//!
//! ```text
//! every node: sends its stored roster to its peers, and adopts any higher version
//! a leader:   hears a majority in its own term -> may edit, under a version of that term
//!             a majority stored that version   -> may act on it
//! ```
//!
//! These are the two phases of a Paxos register with the term as ballot, so a later leader knows
//! every roster that an earlier one acted on. Not chosen: log records, which compaction drops and
//! witnesses never receive.
//!
//! Inputs -> outputs: peers' reports, completed writes -> the newest roster, the nodes to dial.
//! Invariants: a node reports only a roster and a term that are on its disk.
//! Limits: [`REPORT_HEARTBEATS`], [`LINGER_HEARTBEATS`].
//! Not here: the file and the sockets (the node).

use super::roster::{ROSTER_BYTES_MAX, Roster, RosterVersion, Stage, VERSION_BYTES};
use crate::notes::Note;
use crate::replicator::Replicator;
use core::net::SocketAddr;
use gavel_contract::{Lane, Peers, TailArchive, VoteStore};
use gavel_link::{Reader, Writer, ring};
use gavel_raft::limits::NODES_MAX;
use gavel_raft::{DiskId, NodeSet, Role};
use gavel_types::{Nanos, NodeId, Term, planted};

/// Heartbeats after which an unchanged report is repeated.
const REPORT_HEARTBEATS: u64 = 16;

/// Heartbeats for which a removed node is still dialled, so that it learns of its removal.
const LINGER_HEARTBEATS: u64 = 128;

/// What the host of a replicator has to store and to dial.
#[derive(Clone, Copy, Debug)]
pub struct RosterUpdate {
    /// To be stored durably, unless its version already is.
    pub roster: Roster,
    /// The nodes to keep a connection to.
    pub dialled: NodeSet,
}

/// The replicator's ends of the roster links.
#[derive(Debug)]
pub struct RosterLinks {
    /// To the thread that stores rosters.
    pub updates: Writer<RosterUpdate>,
    stored: Reader<RosterVersion>,
    resolved: Reader<(NodeId, SocketAddr)>,
}

/// The host's ends of the roster links.
#[derive(Debug)]
pub struct RosterEnds {
    /// What to store and to dial.
    pub updates: Reader<RosterUpdate>,
    /// Versions that are durable.
    pub stored: Writer<RosterVersion>,
    /// Where clients reach a member whose `orders` is a host name.
    pub resolved: Writer<(NodeId, SocketAddr)>,
}

/// Creates the rings between the replicator and the host that stores the roster.
#[must_use]
pub fn roster_links() -> (RosterEnds, RosterLinks) {
    let (updates_in, updates) = ring(2);
    let (stored_in, stored) = ring(2);
    let (resolved_in, resolved) = ring(NODES_MAX);
    let ends = RosterEnds { updates, stored: stored_in, resolved: resolved_in };
    (ends, RosterLinks { updates: updates_in, stored, resolved })
}

/// What a node has on its disk.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
struct Report {
    term: Term,
    disk: DiskId,
    version: RosterVersion,
}

#[derive(Debug)]
pub(super) struct RosterSync {
    stored: RosterVersion,
    /// The last update that the host was given.
    handed: Option<(RosterVersion, NodeSet)>,
    reports: [Option<Report>; NODES_MAX],
    resolved: [Option<SocketAddr>; NODES_MAX],
    /// This node's last report, when it was sent, and the peers that it was sent to.
    sent: Option<Report>,
    sent_at: Nanos,
    sent_to: NodeSet,
    /// The term in which this node, as leader, received reports from a majority.
    read_in: Term,
    lingering: NodeSet,
    lingers_until: Nanos,
}

impl RosterSync {
    pub(super) fn new(stored: RosterVersion) -> Self {
        Self {
            stored,
            handed: None,
            reports: [None; NODES_MAX],
            resolved: [None; NODES_MAX],
            sent: None,
            sent_at: Nanos(0),
            sent_to: NodeSet::EMPTY,
            read_in: Term(0),
            lingering: NodeSet::EMPTY,
            lingers_until: Nanos(0),
        }
    }

    /// The connection to a node broke: its next process may be another build.
    pub(super) fn forget(&mut self, node: NodeId) {
        self.reports[usize::from(node.0)] = None;
        self.sent_to = self.sent_to.without(NodeSet::one(node));
    }

    pub(super) fn has_report(&self, node: NodeId) -> bool {
        self.reports[usize::from(node.0)].is_some()
    }
}

impl<P: Peers, V: VoteStore, A: TailArchive> Replicator<P, V, A> {
    /// Exchanges roster updates with the host. Called once per heartbeat interval.
    pub(super) fn sync_roster(&mut self) {
        while let Some(version) = self.links.roster.stored.pop() {
            self.members.sync.stored = version;
        }
        while let Some((node, orders)) = self.links.roster.resolved.pop() {
            self.members.sync.resolved[usize::from(node.0)] = Some(orders);
        }
        if self.mono >= self.members.sync.lingers_until {
            self.members.sync.lingering = NodeSet::EMPTY;
        }
        let version = self.members.roster.version;
        let dialled = self.dialled();
        let wanted = Some((version, dialled));
        if self.members.sync.handed != wanted && self.links.roster.updates.has_room(1) {
            self.links
                .roster
                .updates
                .push_and_wake(RosterUpdate { roster: self.members.roster, dialled });
            self.members.sync.handed = wanted;
        }
        self.down = self.down.and(dialled);
        if self.raft.role() == Role::Leader && self.majority_reports(|_| true) {
            self.members.sync.read_in = self.raft.term();
        }
    }

    /// Where clients reach a member; None while its name has not been looked up.
    #[inline]
    pub(crate) fn orders_of(&self, node: NodeId) -> Option<SocketAddr> {
        let entry = self.members.roster.entry(node)?;
        entry.orders.ip().or_else(|| self.members.sync.resolved[usize::from(node.0)])
    }

    /// The nodes that this node connects to: none once it is removed.
    pub(crate) fn dialled(&self) -> NodeSet {
        let roster = &self.members.roster;
        let own = self.raft.id();
        let removed = roster.nodes(|entry| entry.stage == Stage::Removed);
        if removed.has(own) {
            return NodeSet::EMPTY;
        }
        let gone = removed.without(self.members.sync.lingering).or(NodeSet::one(own));
        roster.nodes(|entry| entry.address.port() != 0).without(gone)
    }

    fn own_report(&self) -> Report {
        let term = self.raft.term();
        let disk = self.raft.disk();
        Report { term, disk, version: self.members.sync.stored }
    }

    /// Reports the roster to the peers that lack it. Called once per heartbeat interval. False if
    /// none does, or it cannot be reported yet.
    pub(crate) fn report_roster(&mut self) -> bool {
        // Only a stored roster and a durable term are reported.
        let is_stored = self.members.sync.stored == self.members.roster.version;
        if !is_stored || !self.votes.are_settled() || self.out.hard_state.is_some() {
            return false;
        }
        let dialled = self.dialled();
        let report = self.own_report();
        let sync = &mut self.members.sync;
        let is_due = self.mono.since(sync.sent_at) >= REPORT_HEARTBEATS * self.heartbeat_ns;
        if sync.sent != Some(report) || is_due {
            sync.sent = Some(report);
            sync.sent_at = self.mono;
            sync.sent_to = NodeSet::EMPTY;
        }
        let lacking = dialled.without(sync.sent_to);
        for node in lacking.iter() {
            let mut buffer = [0; ROSTER_BYTES_MAX];
            let mut bytes = self.members.roster.encode(&mut buffer);
            // Send only the version of an unedited roster: no peer would adopt it, and an older
            // build could not read its host names.
            if !self.members.roster.is_edited() {
                bytes = &bytes[..VERSION_BYTES];
            }
            let note = Note::Roster { term: report.term, disk: report.disk, bytes };
            let head = note.head(self.raft.id(), node);
            if self.peers.send(node, Lane::Stream, head.bytes(), bytes) {
                sync.sent_to.insert(node);
            }
        }
        !lacking.is_empty()
    }

    /// A peer reported its roster.
    pub(crate) fn on_roster(&mut self, from: NodeId, term: Term, disk: DiskId, bytes: &[u8]) {
        let Some(theirs) = Roster::decode(bytes) else {
            self.counts.malformed += 1;
            return;
        };
        let ours = self.members.roster;
        let version = theirs.version;
        self.members.sync.reports[usize::from(from.0)] = Some(Report { term, disk, version });
        if version < ours.version {
            self.linger(NodeSet::one(from).and(ours.nodes(|entry| entry.stage == Stage::Removed)));
        } else if version > ours.version && theirs.entry(self.raft.id()).is_some() {
            match self.may_edit_roster() && version.term < self.raft.term() {
                // Override a deposed leader's edit that no majority stored: it must not take effect
                // this late.
                true => self.edit_roster(ours),
                false => self.adopt_roster(theirs),
            }
        }
    }

    fn adopt_roster(&mut self, roster: Roster) {
        let before = self.members.roster.nodes(|entry| entry.stage != Stage::Removed);
        self.linger(roster.nodes(|entry| entry.stage == Stage::Removed).and(before));
        self.members.roster = roster;
    }

    fn linger(&mut self, nodes: NodeSet) {
        if !nodes.is_empty() {
            let sync = &mut self.members.sync;
            sync.lingering = sync.lingering.or(nodes);
            sync.lingers_until = Nanos(self.mono.0 + LINGER_HEARTBEATS * self.heartbeat_ns);
        }
    }

    /// True if this node leads and knows every roster that an earlier leader acted on.
    pub(super) fn may_edit_roster(&self) -> bool {
        let term = self.raft.term();
        self.raft.role() == Role::Leader
            && self.members.sync.read_in == term
            && self.members.roster.version.term <= term
    }

    /// Adopts an edited roster under the next version.
    pub(super) fn edit_roster(&mut self, mut roster: Roster) {
        assert!(self.may_edit_roster(), "only a leader that heard a majority edits the roster");
        let edit = self.members.roster.version.edit + 1;
        roster.version = RosterVersion { term: self.raft.term(), edit };
        self.adopt_roster(roster);
    }

    /// True if this leader may act on its roster. An earlier leader's roster is first written again
    /// under this term.
    pub(super) fn confirm_roster(&mut self) -> bool {
        let roster = self.members.roster;
        if !roster.is_edited() || planted!(self, RosterUnconfirmed) {
            return true;
        }
        if roster.version.term < self.raft.term() && self.may_edit_roster() {
            self.edit_roster(roster);
        }
        roster.version.term == self.raft.term()
            && self.majority_reports(|report| report.version == roster.version)
    }

    /// True if a majority of the voters sent a matching report in this term.
    fn majority_reports(&self, matches: impl Fn(&Report) -> bool) -> bool {
        let config = self.raft.config();
        let mut nodes = NodeSet::EMPTY;
        for node in config.all_voters().iter() {
            let report = match node == self.raft.id() {
                true => Some(self.own_report()),
                false => self.members.sync.reports[usize::from(node.0)],
            };
            let expected = (self.raft.term(), config.disk_of(node));
            if report.is_some_and(|it| (it.term, it.disk) == expected && matches(&it)) {
                nodes.insert(node);
            }
        }
        config.is_quorum(nodes)
    }
}
