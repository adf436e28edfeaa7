//! The core's state, and the dispatch of each input.
//!
//! Inputs -> outputs: [`Input`] -> [`Output`].
//! Invariants: the term never falls; no message leaves before the hard state in which it was made
//! is durable; a message of an older term, incarnation, disk or cluster changes nothing.
//! Limits: the module [`crate::limits`].
//! Not here: what the roles do (election.rs, follow.rs, lead.rs and their neighbours).

use crate::clock::Now;
use crate::config::{Config, ConfigAt, DiskId};
use crate::election_timeout::ElectionTimeout;
use crate::lead::Lead;
use crate::limits::{CONFIGS_MAX, NODES_MAX, PRIORITY_MAX, READS_MAX, WINDOW_MAX};
use crate::log::Log;
use crate::message::{Body, Incarnation, Message};
#[cfg(feature = "mutate")]
use crate::mutation::Mutation;
use crate::peer::{Holder, Peer};
use crate::port::{DurablePoint, HardState, Input, Output, Refusal, Role, Send};
use crate::reads::PendingRead;
use crate::set::{NodeSet, is_id};
use crate::start::{Options, Start};
use alloc::vec::Vec;
use gavel_types::{Index, LogId, LogPosition, NodeId, Random, Term, planted};

/// One node's part in the protocol.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub struct Raft {
    pub(crate) options: Options,
    pub(crate) disk: DiskId,
    pub(crate) incarnation: Incarnation,
    pub(crate) now: Now,
    pub(crate) random: Random,

    pub(crate) hard: HardState,
    pub(crate) hard_version: DurablePoint,
    /// The newest hard state version that messages must wait for.
    hard_gate: DurablePoint,
    hard_said: DurablePoint,
    hard_durable: DurablePoint,
    pub(crate) log: Log,
    pub(crate) snapshot: LogId,
    pub(crate) commit: Index,
    /// The log's configurations, newest last; the last is in force.
    pub(crate) configs: Vec<ConfigAt>,

    pub(crate) role: Role,
    pub(crate) leader: Option<NodeId>,
    pub(crate) is_fit: bool,
    /// The configuration in force was forced, and is not in the log yet (SAFETY 16).
    pub(crate) is_forced: bool,

    /// When a leader was last heard from; None if this node is free to vote for another.
    pub(crate) heard: Option<Now>,
    /// Since when an election timeout runs, and how long it is.
    pub(crate) waits_since: Now,
    pub(crate) waits_ns: u64,
    /// The delay before this node asks for votes again after losing its leader; else 0.
    pub(crate) asks_again_ns: u64,
    /// The adaptive election timeout; `drawn_for_ns` is its value when `waits_ns` was drawn.
    pub(crate) election_timeout: ElectionTimeout,
    pub(crate) drawn_for_ns: u64,
    /// When this process started; None on a new node, which cannot have supported a lease before.
    pub(crate) restarted: Option<Now>,
    /// The newest term in which this process led or heard from a leader.
    pub(crate) lease_term: Term,
    /// The newest leader known to this process, possibly itself.
    pub(crate) holder: Holder,
    /// The longest wait for a lease that another member has announced.
    pub(crate) longest_lease_ns: u64,

    pub(crate) granted: NodeSet,
    pub(crate) denied: NodeSet,
    /// The candidate's own vote counts once this is durable.
    pub(crate) own_vote: DurablePoint,
    /// The newest term in which a lease may have been granted, according to this election's voters.
    pub(crate) lease_seen: Term,
    /// The last leader has asked this node to begin its latest election.
    pub(crate) is_successor: bool,

    /// The index up to which the log is known to match the leader's.
    pub(crate) verified: Index,
    /// How far the log may have reached before it was damaged; the default once it has caught up.
    pub(crate) unsure: LogId,

    pub(crate) lead: Lead,
    /// The leader's view of each member, by node id.
    pub(crate) peers: Vec<Peer>,
    pub(crate) reads: Vec<PendingRead>,
    pub(crate) next_context: u32,
    #[cfg(feature = "mutate")]
    pub(crate) mutation: Option<Mutation>,
}

impl Raft {
    /// Creates a node, which starts as a follower.
    ///
    /// # Panics
    /// If `options` or `start` are inconsistent.
    #[must_use]
    pub fn new(options: Options, start: &Start<'_>, now: Now) -> Self {
        assert!(is_id(options.id) && usize::from(options.id.0) < options.nodes, "an id in range");
        assert!(options.nodes <= NODES_MAX, "ids lie below the bound");
        assert!(options.timing.is_sound(), "durations fit together");
        assert!(options.priority <= PRIORITY_MAX, "a priority is at most the highest");
        assert!((1..=WINDOW_MAX).contains(&options.window.appends), "a window has a size");
        assert!(options.window.append_entries > 0, "an append carries entries");
        assert!(start.commit <= start.last, "what is committed is in the log");
        assert!(start.snapshot.index >= start.base.index, "a snapshot holds what the log lacks");
        assert!(!start.configs.is_empty(), "a node knows a configuration");
        let mut configs = Vec::with_capacity(CONFIGS_MAX + 1);
        let surplus = start.configs.len().saturating_sub(CONFIGS_MAX);
        configs.extend_from_slice(&start.configs[surplus..]);
        let is_new = start.hard.term == Term(0) && start.last == Index(0);
        let mut raft = Self {
            disk: start.disk,
            incarnation: start.incarnation,
            now,
            random: Random::new(options.seed ^ u64::from(options.id.0) << 56),
            hard: start.hard,
            hard_version: DurablePoint(0),
            hard_gate: DurablePoint(0),
            hard_said: DurablePoint(0),
            hard_durable: DurablePoint(0),
            log: Log::new(start.base, start.runs, start.last, start.log_generation),
            snapshot: start.snapshot,
            commit: start.commit.max(start.base.index),
            configs,
            role: Role::Follower,
            leader: None,
            is_fit: true,
            is_forced: false,
            // SAFETY 11: the previous process may have supported a lease, so wait before voting.
            heard: (!is_new).then_some(now),
            waits_since: now,
            waits_ns: 0,
            asks_again_ns: 0,
            election_timeout: ElectionTimeout::default(),
            drawn_for_ns: 0,
            restarted: (!is_new).then_some(now),
            lease_term: Term(0),
            holder: Holder::default(),
            longest_lease_ns: 0,
            granted: NodeSet::EMPTY,
            denied: NodeSet::EMPTY,
            own_vote: DurablePoint(0),
            lease_seen: Term(0),
            is_successor: false,
            verified: Index(0),
            unsure: start.unsure,
            lead: Lead::default(),
            peers: alloc::vec![Peer::default(); options.nodes],
            reads: Vec::with_capacity(READS_MAX),
            next_context: 0,
            #[cfg(feature = "mutate")]
            mutation: None,
            options,
        };
        raft.settle_unsure();
        raft.draw_timeout();
        raft
    }

    /// Plants a bug.
    #[cfg(feature = "mutate")]
    pub fn plant(&mut self, mutation: Mutation) {
        self.mutation = Some(mutation);
    }

    /// Handles one input, and adds the results to the output.
    ///
    /// # Panics
    /// If the output has no room (see [`Output::has_room`]).
    #[inline(always)]
    pub fn step(&mut self, now: Now, input: Input<'_>, out: &mut Output) {
        assert!(out.has_room(), "the host takes what came out before it asks for more");
        out.begin_step();
        // If a clock jumps back, keep its previous reading.
        self.now.boot = self.now.boot.max(now.boot);
        self.now.raw = self.now.raw.max(now.raw);
        if self.hard.is_superseded && !matches!(input, Input::HardDurable(_) | Input::Durable(_)) {
            out.refused = Some(Refusal::Superseded);
            return;
        }
        match input {
            Input::Message(msg, configs) => self.on_message(msg, configs, out),
            Input::Appended { term, last, config } => self.on_appended(term, last, config, out),
            Input::Durable(at) => self.on_durable(at, out),
            _ => self.on_control(input, out),
        }
        if self.hard_said < self.hard_version {
            core::hint::cold_path();
            self.hard_said = self.hard_version;
            out.hard_state = Some((self.hard_version, self.hard));
        }
    }

    /// Handles an input that no entry needs on its way to the commit.
    #[inline(never)]
    fn on_control(&mut self, input: Input<'_>, out: &mut Output) {
        match input {
            Input::Message(..) | Input::Appended { .. } | Input::Durable(_) => {
                unreachable!("`step` handles these")
            }
            Input::HardDurable(point) => self.on_hard_durable(point, out),
            Input::Tick => self.on_tick(out),
            Input::Campaign => self.on_campaign(out),
            Input::Suspect(node) => self.on_suspect(node, out),
            Input::Death(node, incarnation) => self.on_death(node, incarnation, out),
            Input::Transfer(to) => self.on_transfer(to, out),
            Input::Resign => self.on_resign(out),
            Input::Change(change) => self.on_change(change, out),
            Input::Leave => self.on_leave(out),
            Input::Read { context, kind } => self.on_read(context, kind, out),
            Input::Snapshotted(index) => self.on_snapshotted(index, out),
            Input::Compacted(index) => self.on_compacted(index, out),
            Input::Install(mark, config) => self.on_install(mark, config, out),
            Input::SnapshotFailed(node) => self.on_snapshot_failed(node, out),
            Input::Fit(is_fit) => self.is_fit = is_fit,
            Input::ForceNewCluster(generation, term) => self.on_force(generation, term, out),
            Input::Supersede => self.supersede(out),
            Input::Bar(node) => self.bar(node),
            Input::RenameDisk(disk) => self.on_rename(disk, out),
            Input::LongestLease(ns) => self.longest_lease_ns = ns,
        }
    }

    fn on_hard_durable(&mut self, point: DurablePoint, out: &mut Output) {
        assert!(point <= self.hard_version, "what is durable was asked for");
        self.hard_durable = self.hard_durable.max(point);
        if self.role == Role::Candidate {
            self.count_own_vote(out);
        }
    }

    /// Goes back to following, in this term or a newer one.
    pub(crate) fn follow(&mut self, term: Term, leader: Option<NodeId>, out: &mut Output) {
        assert!(term >= self.hard.term, "a term never falls");
        if self.role == Role::Leader {
            self.end_leadership();
        }
        // Raft 5.2: a newer term alone does not put off an election.
        let waits_on = self.role == Role::Follower && self.leader.is_none() && leader.is_none();
        if self.role != Role::Follower || term > self.hard.term || leader != self.leader {
            self.fail_reads(out);
        }
        if term > self.hard.term {
            self.hard.term = term;
            self.hard.vote = None;
            self.hard_changed();
            self.verified = Index(0);
        }
        self.role = Role::Follower;
        self.leader = leader;
        if !waits_on {
            self.draw_timeout();
        }
    }

    /// Term, vote or generation changed: messages wait until that is durable.
    pub(crate) fn hard_changed(&mut self) {
        self.hard_noted();
        self.hard_gate = self.hard_version;
    }

    /// Marks a hard state change that messages need not wait for: losing it in a crash is the same
    /// as never having learned it.
    pub(crate) fn hard_noted(&mut self) {
        self.hard_version = DurablePoint(self.hard_version.0 + 1);
    }

    /// True if this version of the hard state is durable.
    pub(crate) fn is_hard_durable(&self, point: DurablePoint) -> bool {
        self.hard_durable >= point || planted!(self, VoteBeforeSync)
    }

    /// Queues a message. It waits until the newest term and vote are durable (Raft 5.2).
    #[inline(always)]
    pub(crate) fn say(&self, to: NodeId, body: Body, out: &mut Output) {
        let is_durable = self.is_hard_durable(self.hard_gate);
        let after = if is_durable { DurablePoint(0) } else { self.hard_gate };
        out.push(Send { msg: self.message(to, body), after });
    }

    /// A message of this node in its current term.
    #[must_use]
    #[inline]
    pub fn message(&self, to: NodeId, body: Body) -> Message {
        Message {
            from: self.options.id,
            to,
            generation: self.hard.generation,
            disk: self.disk,
            incarnation: self.incarnation,
            term: self.hard.term,
            body,
        }
    }

    /// How long after the last step [`Input::Tick`] has nothing to do (ns), if the node is
    /// *steady*: it serves as leader or follows one, and nothing about that is changing. Appends,
    /// their acknowledgements and [`Input::Durable`] then move only the log and the commit index.
    ///
    /// A leader that nobody answers steps down at a heartbeat, which is soon enough: its lease ends
    /// by itself.
    #[must_use]
    pub fn steady_for_ns(&self) -> Option<u64> {
        match self.role {
            _ if self.hard.is_superseded || self.leader.is_none() => None,
            Role::Leader => {
                let is_changing = self.config().is_joint() || self.is_forced || !self.is_voter();
                let is_steady = self.is_open() && self.lead.handover.is_none() && !is_changing;
                let since_ns = self.now.most_since(self.newest_round_at());
                is_steady.then(|| self.options.timing.heartbeat_ns.saturating_sub(since_ns))
            }
            _ => Some(self.waits_ns.saturating_sub(self.now.least_since(self.waits_since))),
        }
    }

    /// The configuration in force: the newest in the log, committed or not (Raft 6).
    #[must_use]
    #[inline]
    pub fn config(&self) -> &Config {
        &self.config_at().config
    }

    /// The configuration in force and the index of its entry.
    #[must_use]
    #[inline]
    pub fn config_at(&self) -> &ConfigAt {
        self.configs.last().expect("a node knows a configuration")
    }

    /// True if this node votes, with this disk.
    #[must_use]
    #[inline]
    pub fn is_voter(&self) -> bool {
        let config = self.config();
        config.all_voters().has(self.options.id) && config.disk_of(self.options.id) == self.disk
    }

    #[must_use]
    pub fn id(&self) -> NodeId {
        self.options.id
    }

    #[must_use]
    pub fn disk(&self) -> DiskId {
        self.disk
    }

    #[must_use]
    pub fn incarnation(&self) -> Incarnation {
        self.incarnation
    }

    #[must_use]
    #[inline]
    pub fn role(&self) -> Role {
        self.role
    }

    #[must_use]
    #[inline]
    pub fn term(&self) -> Term {
        self.hard.term
    }

    /// The leader of the current term, if known.
    #[must_use]
    #[inline]
    pub fn leader(&self) -> Option<NodeId> {
        self.leader
    }

    /// The hard state as it is now, durable or not.
    #[must_use]
    pub fn hard_state(&self) -> &HardState {
        &self.hard
    }

    /// The commit index.
    #[must_use]
    #[inline]
    pub fn commit(&self) -> Index {
        self.commit
    }

    /// True if this node may have lost entries that it acknowledged. It then does not lead, and
    /// does not vote for a log that ends before them (SAFETY 3).
    #[must_use]
    pub fn is_unsure(&self) -> bool {
        self.unsure > LogId::default()
    }

    #[must_use]
    pub fn log(&self) -> &Log {
        &self.log
    }

    /// The end of the log's durable prefix.
    #[must_use]
    pub fn durable(&self) -> LogPosition {
        LogPosition { generation: self.log.generation(), index: self.log.durable() }
    }

    /// What a leader knows of a member.
    #[must_use]
    #[inline]
    pub fn peer(&self, node: NodeId) -> Option<&Peer> {
        let is_known = self.role == Role::Leader && node != self.options.id;
        self.peers.get(usize::from(node.0)).filter(|_| is_known)
    }

    /// The newest round of heartbeats, if this node leads.
    #[must_use]
    pub fn heartbeat_round(&self) -> u64 {
        self.lead.round
    }

    /// The current election timeout: how long a follower waits for its leader, or a leader for a
    /// majority.
    #[must_use]
    pub fn election_timeout_ns(&self) -> u64 {
        self.election_timeout.lasts_ns(&self.options.timing)
    }

    /// True if a cluster of a higher generation has taken this one's place.
    #[must_use]
    pub fn is_superseded(&self) -> bool {
        self.hard.is_superseded
    }
}
