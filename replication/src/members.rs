//! Cluster bootstrap, and adding members.
//!
//! ```text
//! no node knows of a cluster -> all nodes declare that -> one of them founds it, alone
//! a leader learns of a node that the roster lists, with a disk that is not a member's
//!   -> a learner with that disk -> it has the committed records -> a voter
//! ```
//!
//! Two clusters cannot form: a node founds one only after *every* other configured node has
//! declared, in its current incarnation, that it knows of none. Any existing member blocks a second
//! cluster by not declaring that. The founder is the only node with a log, or the lowest id if none
//! has one. If two have a log, no cluster is founded.
//!
//! A wiped node is harmless: its storage has a new id, so its votes and copies do not count until
//! it has caught up as a learner.
//!
//! Inputs -> outputs: announcements of non-members and the plan -> membership changes, one voter at
//! a time; configurations in the log -> the core and the vote file.
//! Invariants: a committed configuration is in the vote file before its commit is published,
//! because that part of the log may then be recycled.
//! Limits: a change at a time, at most one each heartbeat; [`FOUNDING_NS`].
//! Not here: the roster and its changes (the modules below this one).
//! Source: Raft 6; thesis 4.2.1 (learners first); SAFETY 15, 16.

mod command;
mod reconcile;
mod roster;
mod sync;

pub use command::{MemberChange, MemberRefusal};
pub use roster::{ROSTER_BYTES_MAX, Roster, RosterEntry, RosterVersion, Stage};
pub use sync::{RosterEnds, RosterLinks, RosterUpdate, roster_links};

use crate::links::FromReplicator;
use crate::notes::{Hello, Note};
use crate::replicator::{Replicator, ReplicatorFault};
use crate::state::config_command;
use crate::summary::Fact;
use alloc::vec::Vec;
use gavel_contract::{ClusterPlan, Lane, MemberPlan, MemberRole, Peers, TailArchive, VoteStore};
use gavel_raft::limits::NODES_MAX;
use gavel_raft::{Config, ConfigAt, NodeSet, Role, Want};
use gavel_types::{Index, Nanos, NodeId, Term, planted};
use sync::RosterSync;

/// Heartbeats between two announcements of a non-member.
const HELLO_HEARTBEATS: u64 = 4;

/// How long a new cluster that could already serve waits for its missing voters. Without them it
/// would not survive the loss of a node.
const FOUNDING_NS: u64 = 5_000_000_000;

/// Most configurations of one append that are passed to the core.
const CONFIGS_PER_APPEND: usize = 8;

#[derive(Debug)]
pub(crate) struct Members {
    pub(crate) roster: Roster,
    sync: RosterSync,
    /// The members that found the cluster.
    plan: Vec<MemberPlan>,
    /// A digest of `plan`, which nodes compare.
    plan_word: u64,
    /// The newest announcement of each non-member, and when it arrived.
    hellos: [Option<(Hello, Nanos)>; NODES_MAX],
    /// The configuration that the core wants appended, and in which term.
    wanted: Option<(Term, Config)>,
    /// While a voter waits to lose its vote: the term and index of the record that the remaining
    /// voters must store first.
    trial_write: Option<(Term, Index)>,
    /// The index of the newest configuration that is in the vote file, or being written to it.
    decided: Index,
    /// True while that configuration is being written.
    is_unwritten: bool,
    /// True once enough of the planned voters have joined for the cluster to serve.
    is_complete: bool,
    /// If this process founded the cluster: until when it waits for the other voters.
    founds_until: Option<Nanos>,
    /// The initial configuration, if it was given instead of founded.
    pub(crate) founding: ConfigAt,
    /// The configurations in the append that is being handled.
    pub(crate) heard: Vec<ConfigAt>,
}

/// Collects the newest configurations of an append into `into`.
pub(crate) fn hear(configs: impl Iterator<Item = ConfigAt>, into: &mut Vec<ConfigAt>) {
    for config in configs {
        if into.len() == CONFIGS_PER_APPEND {
            into.remove(0);
        }
        into.push(config);
    }
}

/// A digest of the planned voters and copy holders.
fn word_of(plan: &[MemberPlan]) -> u64 {
    let mut voters = NodeSet::EMPTY;
    let mut copies = NodeSet::EMPTY;
    for member in plan {
        if member.role != MemberRole::Learner {
            voters.insert(member.node);
        }
        if member.role != MemberRole::Witness {
            copies.insert(member.node);
        }
    }
    u64::from(voters.word()) << 32 | u64::from(copies.word())
}

impl Members {
    pub(crate) fn new(
        plan: &ClusterPlan,
        roster: &Roster,
        decided: Index,
        founding: ConfigAt,
    ) -> Self {
        Self {
            roster: *roster,
            sync: RosterSync::new(roster.version),
            plan_word: word_of(&plan.members),
            plan: plan.members.clone(),
            hellos: [None; NODES_MAX],
            wanted: None,
            trial_write: None,
            decided,
            is_unwritten: false,
            is_complete: false,
            founds_until: None,
            founding,
            heard: Vec::with_capacity(CONFIGS_PER_APPEND),
        }
    }

    pub(crate) fn forget(&mut self, node: NodeId) {
        if let Some(hello) = self.hellos.get_mut(usize::from(node.0)) {
            *hello = None;
            self.sync.forget(node);
        }
    }

    /// The nodes that would found a cluster of other members than this node would.
    pub(crate) fn with_other_plan(&self) -> NodeSet {
        let differs = |hello: Hello| hello.is_unfounded && hello.plan != self.plan_word;
        let ids = (0..NODES_MAX).filter(|id| self.hellos[*id].is_some_and(|it| differs(it.0)));
        NodeSet::from_word(ids.fold(0, |word, id| word | 1 << id))
    }

    fn others(&self, own: NodeId) -> impl Iterator<Item = &MemberPlan> {
        self.plan.iter().filter(move |member| member.node != own)
    }
}

impl<P: Peers, V: VoteStore, A: TailArchive> Replicator<P, V, A> {
    /// The number of voters that hold a copy of the log, including those still to join.
    pub(crate) fn copies_max(&self) -> usize {
        let config = self.raft.config();
        let roster = &self.members.roster;
        let copies = config.voters.without(config.witnesses);
        let planned = roster.with_role(MemberRole::Voter);
        if roster.is_edited() { copies.and(planned).len() } else { planned.len().max(copies.len()) }
    }

    pub(crate) fn on_hello(&mut self, from: NodeId, hello: Hello) {
        if let Some(place) = self.members.hellos.get_mut(usize::from(from.0)) {
            *place = Some((hello, self.mono));
        }
    }

    /// Queues the core's request for an entry: the sequencer may not know yet that this node leads.
    pub(crate) fn want(&mut self, want: Want) {
        // A no-op needs no handling: the term's opening record serves as one.
        if let Want::Config(config) = want {
            self.members.wanted = Some((self.raft.term(), config));
        }
    }

    /// True until the newest configuration is proposed, committed and in the vote file.
    pub(crate) fn is_changing_members(&self) -> bool {
        self.members.wanted.is_some()
            || self.members.is_unwritten
            || self.raft.config_at().index > self.members.decided
    }

    pub(crate) fn propose_config(&mut self) {
        let Some((term, config)) = self.members.wanted else { return };
        if self.raft.role() != Role::Leader || self.raft.term() != term || self.successor.is_some()
        {
            self.members.wanted = None;
        } else if self.leads == Some(term) && self.links.inputs.has_room(1) {
            self.links.inputs.push(FromReplicator::Propose(config_command(&config)));
            self.members.wanted = None;
        }
    }

    #[cold]
    pub(crate) fn go_on_with_members(&mut self) {
        let own = self.raft.id();
        self.sync_roster();
        if self.is_uncounted() && self.votes.is_identity_durable() {
            self.say_hello(own);
            if let Some(archived) = self.archived_without_log()
                && self.are_all_empty()
            {
                return self.fail(ReplicatorFault::BehindArchive { last: Index(0), archived });
            }
            if self.agrees_to_found() && self.founder() == Some(own) {
                self.found();
            }
        }
        if self.raft.role() == Role::Leader && self.successor.is_none() {
            self.reconcile();
        }
    }

    /// True if this node's disk is not a member, by its own configuration or by the leader's.
    fn is_uncounted(&self) -> bool {
        let disk = self.raft.disk();
        // A leader that does not list this node sends it no heartbeat, so the core knows none.
        let leaders = self.summaries.nodes(|_, it| it.says(Fact::Leads) && it.your_disk != disk.0);
        let is_unlisted = !leaders.without(self.history.others).is_empty();
        let is_listed = self.raft.config().disk_of(self.raft.id()) == disk;
        (!is_listed || is_unlisted || self.rejoins()) && !self.history.is_foreign
    }

    /// True if this node is added again and its log ends before the record that removed it.
    fn rejoins(&self) -> bool {
        let own = self.members.roster.entry(self.raft.id());
        own.is_some_and(|own| own.stage == Stage::Joining) && self.raft.config().members().len() > 1
    }

    /// True if this node has never known of a cluster.
    fn is_unfounded(&self) -> bool {
        self.is_outside() && !self.members.roster.is_edited()
    }

    /// The last record of each other configured node; `None` for one that is silent or a member.
    fn announced_logs(&self) -> impl Iterator<Item = Option<Index>> {
        self.members.others(self.raft.id()).map(|it| Some(self.fresh_hello(it.node)?.last))
    }

    fn fresh_hello(&self, node: NodeId) -> Option<Hello> {
        let (hello, at) = self.members.hellos[usize::from(node.0)]?;
        (self.mono.since(at) <= 4 * HELLO_HEARTBEATS * self.heartbeat_ns).then_some(hello)
    }

    /// True if this node knows of no cluster, and every other node has announced an empty log.
    fn are_all_empty(&self) -> bool {
        self.is_unfounded() && self.announced_logs().all(|last| last == Some(Index(0)))
    }

    /// True if a cluster may be founded with this node. An empty node beside an archive agrees only
    /// once another node has announced a log.
    fn agrees_to_found(&self) -> bool {
        self.is_unfounded()
            && (self.archived_without_log().is_none()
                || self.announced_logs().any(|last| last > Some(Index(0))))
    }

    fn say_hello(&mut self, own: NodeId) {
        let hello = Hello {
            disk: self.raft.disk(),
            last: self.raft.log().last().index,
            is_unfounded: self.agrees_to_found(),
            plan: self.members.plan_word,
        };
        for node in self.dialled().iter() {
            let head = Note::Hello(hello).head(own, node);
            self.peers.send(node, Lane::Stream, head.bytes(), &[]);
        }
    }

    /// The node that founds the cluster, once all nodes have declared that none exists.
    fn founder(&self) -> Option<NodeId> {
        let own = self.raft.id();
        let has_log = self.raft.log().last().index > Index(0);
        let mut all = NodeSet::one(own);
        let mut with_log = NodeSet::EMPTY;
        if has_log {
            with_log.insert(own);
        }
        for member in self.members.others(own) {
            let hello = self.members.hellos[usize::from(member.node.0)];
            if hello.is_none() && planted!(self, FoundsAlone) {
                continue;
            }
            let hello = self.fresh_hello(member.node)?;
            if !hello.is_unfounded || hello.plan != self.members.plan_word {
                return None;
            }
            all.insert(member.node);
            if hello.last > Index(0) {
                with_log.insert(member.node);
            }
        }
        match with_log.len() {
            0 => all.iter().next(),
            1 => with_log.iter().next(),
            // Two logs are two histories: an operator has to choose.
            _ => None,
        }
    }

    /// SAFETY 16: founds a cluster with this node as the only voter. Its log counts as committed.
    fn found(&mut self) {
        self.step(self.founding_input());
        if self.out.refused.is_none() {
            // The configuration is written with this node's own vote, before any message is sent.
            let config = *self.raft.config_at();
            self.votes.decide(config);
            self.members.decided = config.index;
            self.members.founds_until = Some(Nanos(u64::MAX));
            self.versions.announce(self.versions.newest());
        }
    }

    /// Writes a newly committed configuration to the vote file.
    #[inline]
    pub(crate) fn keep_config(&mut self) {
        let index = self.raft.config_at().index;
        let is_news = index > self.members.decided && index <= self.raft.commit();
        if is_news && !planted!(self, MembersNotKept) {
            self.votes.decide(*self.raft.config_at());
            self.votes.write_again(self.raft.hard_state(), self.exposed_terms);
            self.members.decided = index;
            self.members.is_unwritten = true;
        }
        if self.members.is_unwritten && self.votes.are_settled() {
            self.members.is_unwritten = false;
        }
    }

    /// The highest commit index that may be published: not that of a configuration that is still
    /// being written to the vote file.
    #[inline]
    pub(crate) fn config_bound(&self) -> Index {
        match self.members.is_unwritten {
            true => Index(self.members.decided.0 - 1),
            false => gavel_raft::LogPosition::INDEX_MAX,
        }
    }

    /// True once a new cluster has enough voters to answer clients: the founder's single copy does
    /// not give them what the rule promises. Once a configuration with a majority of the planned
    /// voters is committed, that majority has all earlier committed records.
    #[inline]
    pub(crate) fn is_complete(&mut self) -> bool {
        if !self.members.is_complete {
            self.members.is_complete = self.has_enough_voters() || planted!(self, ServesAlone);
        }
        self.members.is_complete
    }

    fn has_enough_voters(&mut self) -> bool {
        // The roster is edited only after the cluster has had enough voters, so an edit proves
        // that.
        if self.members.roster.is_edited() {
            return true;
        }
        let count = |is_one: fn(&MemberPlan) -> bool| {
            self.members.plan.iter().filter(|member| is_one(member)).count()
        };
        let planned = count(|member| member.role != MemberRole::Learner);
        let joining = count(|member| member.role == MemberRole::Voter);
        let at = self.raft.config_at();
        let commit = self.raft.commit();
        let voters = at.config.voters.len();
        // The current majority must be as large as the planned one: three voters commit on two
        // disks, but a planned cluster of five promises three.
        let is_too_few = match planted!(self, MajorityOfFew) {
            true => voters * 2 <= planned,
            false => voters * 2 <= planned || voters / 2 < planned / 2,
        };
        if is_too_few || at.index > commit {
            return false;
        }
        let Some(until) = self.members.founds_until.filter(|_| voters < joining) else {
            return true;
        };
        // All nodes were up a moment ago, so wait for them: with two voters of three, one crash
        // would leave no leader.
        let until = until.min(Nanos(self.mono.0 + FOUNDING_NS));
        self.members.founds_until = Some(until);
        self.mono >= until || planted!(self, ServesTooFew)
    }
}
