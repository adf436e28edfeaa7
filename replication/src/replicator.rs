//! The agent: a host of the consensus core, without a thread, a socket or a disk of its own.
//!
//! ```text
//! data plane:    stamped records, the durable index, appends, acknowledgements -> core
//!                core -> commit, release, records to the sequencer, messages to peers
//! control plane: all other inputs, and timers (control_plane.rs) -> core
//!                core -> hard state to its file, role to the sequencer, lease, commit, release,
//!                        and only then messages to peers
//! ```
//!
//! Invariants: the clocks are read after any input that may win an election, so a hold-back never
//! begins too early (SAFETY 11); a lease is revoked locally before peers are told (SAFETY 12).
//! Limits: [`EVENTS_PER_CYCLE`], [`STAMPED_PER_CYCLE`].
//! Not here: the individual steps of a cycle (the sibling modules).

use crate::append_delay::AppendDelay;
use crate::builds::Builds;
use crate::catch_up::CatchUp;
use crate::control_plane::Chores;
use crate::datagram_appends::DatagramAppends;
use crate::evidence::RestartWait;
use crate::fitness::Fitness;
use crate::health::Health;
use crate::heartbeat_lanes::HeartbeatLanes;
use crate::history::History;
use crate::inbox::Inbox;
use crate::members::Members;
#[cfg(feature = "mutate")]
use crate::mutation::Mutation;
use crate::outbox::Outbox;
use crate::pings::Pings;
use crate::reads::Reads;
use crate::release::Exposure;
use crate::rules::Rules;
use crate::start::{Recalled, founding, options};
use crate::state::{ExposedTerms, Membership};
use crate::summary::Summaries;
use crate::tail::Tail;
use crate::verify::Verify;
use crate::versions::Versions;
use crate::votes::Votes;
use crate::window::Window;
use crate::{INPUTS_SLOTS_MIN, RECORDS_PER_APPEND, ReplicatorLinks, ReplicatorStart, Standing};
use gavel_contract::{
    AT_ONCE, AckBounds, AckRule, Agent, ClusterPlan, CopyRule, LeaseClocks, Now, Peers, StoreFault,
    TailArchive, VoteStore,
};
use gavel_link::{ControlWatch, Surge};
use gavel_raft::limits::NODES_MAX;
use gavel_raft::{
    Config, ConfigAt, Deadline, Incarnation, Input, LogId, LogPosition, NodeSet, Output, Raft,
    Start,
};
use gavel_types::{Index, LogRecord, Nanos, NodeId, RulesVersion, Term, VenueLimits, planted};

/// Most events of peers that one cycle takes.
pub const EVENTS_PER_CYCLE: usize = 64;

/// Most records of the sequencer's that one cycle takes.
pub const STAMPED_PER_CYCLE: usize = 4 * RECORDS_PER_APPEND;

/// Why a replicator has stopped. Its process has to end.
#[derive(Debug)]
pub enum ReplicatorFault {
    /// The vote could not be written.
    Vote(StoreFault),
    /// A node's message violates the protocol: it would truncate committed records, or there are
    /// two leaders in one term.
    Contradiction(NodeId),
    /// The log has a version of the matching rules that this node does not support.
    NewerRules(RulesVersion),
    /// The leader runs a release that is too old to run beside this build.
    OlderLeader(NodeId),
    /// The log has limits that this node has no memory for.
    LargerLimits { logged: VenueLimits, own: VenueLimits },
    /// This record begins a term under other instruments or conventions than this node has.
    OtherInstruments(Index),
    /// This record is of a kind that this build does not know, or is older than the one before it.
    UnreadableRecord(Index),
    /// The cluster would serve a log that ends at `last`, though this node's archive goes further.
    BehindArchive { last: Index, archived: Index },
}

/// The replicator's counters.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct ReplicatorCounts {
    /// Malformed frames.
    pub malformed: u64,
    /// Messages that the core dropped.
    pub dropped: u64,
    /// Messages that could not leave, and will be made again.
    pub unsent: u64,
    /// Records that were archived before they were cut off.
    pub orphans: u64,
    /// Archives that could not be written.
    pub archive_failures: u64,
    /// Times that `local` fell back to `quorum`.
    pub falls: u64,
    /// Snapshots that took the place of this node's log.
    pub snapshots_taken: u64,
    /// Received snapshots that were invalid or could not be written.
    pub snapshots_failed: u64,
    /// Times that this node's data directory was found to be an old copy, and joined again.
    pub disks_renamed: u64,
}

/// Keeps one log on several nodes.
#[derive(Debug)]
pub struct Replicator<P, V, A> {
    pub(crate) links: ReplicatorLinks,
    pub(crate) peers: P,
    pub(crate) raft: Raft,
    pub(crate) out: Output,
    /// Both lease clocks. The control plane reads them after `mono` and after each of its inputs.
    /// Under `quorum` the data plane needs them only for timeouts, and reads none.
    pub(crate) now: gavel_raft::Now,
    pub(crate) mono: Nanos,
    pub(crate) utc: Nanos,
    pub(crate) window: Window,
    pub(crate) surge: Surge,
    pub(crate) inbox: Inbox,
    pub(crate) traffic: crate::traffic::Traffic,
    pub(crate) outbox: Outbox,
    pub(crate) datagram_appends: DatagramAppends,
    pub(crate) heartbeat_lanes: HeartbeatLanes,
    pub(crate) append_delay: AppendDelay,
    pub(crate) votes: Votes<V>,
    pub(crate) tail: Tail<A>,
    pub(crate) exposed_terms: ExposedTerms,
    pub(crate) members: Members,
    pub(crate) builds: Builds,
    pub(crate) summaries: Summaries,
    pub(crate) history: History,
    /// When the vote file's data on peers was last checked for changes.
    pub(crate) incarnations_stored_at: Nanos,
    pub(crate) fitness: Fitness,
    pub(crate) health: Health,
    pub(crate) pings: Pings,
    pub(crate) reads: Reads,
    pub(crate) verify: Verify,
    pub(crate) catch_up: CatchUp,
    /// How far the log may have reached before some of it was damaged.
    pub(crate) unsure: LogId,

    pub(crate) versions: Versions,
    /// The term in which the sequencer was told to lead.
    pub(crate) leads: Option<Term>,
    /// The first record that the sequencer stamped in that term.
    pub(crate) leads_from: Option<Index>,
    /// The number of `END_OF_TERM` markers still expected from the sequencer.
    pub(crate) ends_due: usize,
    /// The sequencer stamped records after the term was over.
    pub(crate) has_late: bool,
    /// The number of truncations of such late records. The core does not know of them.
    pub(crate) cuts_late: u32,
    /// The successor in a leadership transfer. The sequencer stamps nothing more in this term.
    pub(crate) successor: Option<NodeId>,
    /// True once the rings have drained and the core was told to transfer.
    pub(crate) is_drained: bool,

    pub(crate) rules: Rules,
    pub(crate) bounds: AckBounds,
    pub(crate) exposure: Exposure,
    pub(crate) linger: crate::linger::Allowance,
    /// The last record whose reports may have been sent under the current leadership.
    pub(crate) released: Index,
    /// The last record of this node's term that begins or finishes a session.
    pub(crate) session_edge: Index,
    pub(crate) lease_until: Option<Deadline>,
    pub(crate) to_gateway: Standing,
    pub(crate) to_egress: Standing,
    /// The truncation point, while the truncation has not reached the journal.
    pub(crate) cut_to: Index,
    /// The last reading of the journal's watermark, and what the core was told of it.
    durable_seen: LogPosition,
    durable_said: LogPosition,
    /// When the control plane runs next (monotone); `AT_ONCE` unless the node is steady.
    pub(crate) control_at: Nanos,
    pub(crate) chores: Chores,
    pub(crate) control_watch: ControlWatch,
    /// When the next duty cycle is due without new input (monotone).
    timer_at: Nanos,
    /// The last cycle has run the control plane, and has not read all frames.
    has_frames_left: bool,
    pub(crate) is_fit: bool,
    /// Most records of a leader that are not committed.
    pub(crate) uncommitted_max: u64,

    pub(crate) heartbeat_ns: u64,
    pub(crate) trusts_refusal: bool,
    /// Nodes whose streams broke; `probed` has each one's known incarnation at its last probe.
    pub(crate) down: NodeSet,
    pub(crate) probed: [Incarnation; NODES_MAX],
    pub(crate) restart_wait: RestartWait,

    pub(crate) fault: Option<ReplicatorFault>,
    pub(crate) counts: ReplicatorCounts,
    #[cfg(feature = "mutate")]
    pub(crate) mutation: Option<Mutation>,
}

fn both(clocks: LeaseClocks) -> gavel_raft::Now {
    gavel_raft::Now { boot: clocks.boot, raw: clocks.raw }
}

impl<P: Peers, V: VoteStore, A: TailArchive> Replicator<P, V, A> {
    /// Creates a replicator, which starts as a follower.
    ///
    /// # Panics
    /// If plan, start and links contradict each other, or the vote is not one that was written.
    #[must_use]
    pub fn new(
        plan: &ClusterPlan,
        start: &ReplicatorStart<'_>,
        links: ReplicatorLinks,
        peers: P,
        votes: V,
        archive: A,
    ) -> Self {
        assert!(links.inputs.depth() >= INPUTS_SLOTS_MIN, "an append goes into the ring whole");
        assert!(plan.window_records >= 4 * RECORDS_PER_APPEND, "a window holds some appends");
        let founding = match start.is_newcomer {
            true => ConfigAt { index: Index(0), config: Config::default() },
            false => founding(plan),
        };
        let configs = if start.configs.is_empty() { &[founding] } else { start.configs };
        let Recalled { hard, exposed_terms, decided, incarnations } = start.recall(&founding);
        let now = both(peers.clocks());
        let known = Start {
            hard,
            disk: start.disk,
            incarnation: start.incarnation,
            log_generation: start.log_generation,
            snapshot: start.snapshot,
            runs: start.runs,
            base: start.base,
            last: start.last,
            commit: start.commit,
            configs,
            unsure: start.unsure,
        };
        let options = options(plan, start.seed);
        let summaries = Summaries::new(options.timing.waited_ns());
        let heartbeat_lanes = HeartbeatLanes::new(&options.timing);
        let raft = Raft::new(options, &known, now);
        let newest = &start.newest[start.newest.len().saturating_sub(plan.window_records)..];
        let before = Index(start.last.0 - newest.len() as u64);
        let mut window = Window::new(plan.window_records, before).since(start.snapshot_time);
        window.extend(newest);
        let is_committed = |record: &LogRecord| record.stamp.index <= start.commit;
        let behind = &start.newest[start.newest.partition_point(is_committed)..];
        let durable_said = raft.durable();
        let membership = Membership { disk: start.disk, config: decided };
        let decided = decided.map_or(Index(0), |at| at.index);
        let versions = Versions::new(start.openings, start.regime);
        Self {
            links,
            peers,
            raft,
            out: Output::default(),
            now,
            mono: Nanos(0),
            utc: Nanos(0),
            window,
            surge: Surge::default(),
            inbox: Inbox::new(),
            outbox: Outbox::new(),
            datagram_appends: DatagramAppends::new(),
            heartbeat_lanes,
            append_delay: AppendDelay::default(),
            votes: Votes::new(
                votes,
                start.vote_seq,
                (&hard, exposed_terms),
                (membership, incarnations),
            ),
            tail: Tail::new(archive),
            exposed_terms,
            members: Members::new(plan, start.roster, decided, founding),
            builds: Builds::default(),
            summaries,
            history: History::new(start.origin),
            incarnations_stored_at: Nanos(0),
            fitness: Fitness::new(&plan.timing),
            health: Health::default(),
            pings: Pings::new(plan.timing.clock_offset_max_ns),
            reads: Reads::default(),
            verify: Verify::new(plan.verify),
            catch_up: CatchUp::new(),
            unsure: start.unsure,
            fault: versions.refusal(&start.regime),
            versions,
            leads: None,
            leads_from: None,
            ends_due: 0,
            has_late: false,
            cuts_late: 0,
            successor: None,
            is_drained: false,
            rules: Rules::new(plan.ack, start.rule, behind),
            bounds: plan.bounds,
            exposure: Exposure::default(),
            linger: None,
            released: Index(0),
            session_edge: Index(0),
            lease_until: None,
            to_gateway: Standing::default(),
            to_egress: Standing::default(),
            cut_to: Index(0),
            durable_seen: durable_said,
            durable_said,
            control_at: AT_ONCE,
            chores: Chores::default(),
            control_watch: ControlWatch::default(),
            timer_at: AT_ONCE,
            has_frames_left: false,
            is_fit: true,
            uncommitted_max: plan.window_records as u64 / 2,
            heartbeat_ns: plan.timing.heartbeat_ns,
            trusts_refusal: plan.trusts_refusal,
            down: NodeSet::EMPTY,
            probed: [Incarnation(0); NODES_MAX],
            restart_wait: RestartWait::new(plan.timing.restart_wait_ns),
            traffic: Default::default(),
            counts: ReplicatorCounts::default(),
            #[cfg(feature = "mutate")]
            mutation: None,
        }
    }

    /// Plants a bug.
    #[cfg(feature = "mutate")]
    pub fn plant(&mut self, mutation: Mutation) {
        self.mutation = Some(mutation);
        match mutation {
            Mutation::PeersForgotten => self.votes.incarnations.forget_peers(),
            Mutation::Core(bug) => self.raft.plant(bug),
            _ => {}
        }
    }

    /// Why the replicator has stopped, if it has. The process must then end.
    #[must_use]
    pub fn fault(&self) -> Option<&ReplicatorFault> {
        self.fault.as_ref()
    }

    #[must_use]
    pub fn counts(&self) -> ReplicatorCounts {
        ReplicatorCounts {
            unsent: self.outbox.dropped,
            orphans: self.tail.records,
            archive_failures: self.tail.failures,
            falls: self.exposure.falls(),
            ..self.counts
        }
    }

    /// The consensus core, for inspection.
    #[must_use]
    pub fn raft(&self) -> &Raft {
        &self.raft
    }

    /// The log's truncation count as the rest of the node sees it, including late records' cuts.
    pub(crate) fn generation(&self) -> u32 {
        self.raft.log().generation() + self.cuts_late
    }

    /// Reads the lease clocks again.
    #[inline]
    pub(crate) fn look_at_clocks(&mut self) {
        self.now = both(self.peers.clocks());
    }

    #[inline(always)]
    pub(crate) fn step(&mut self, input: Input<'_>) {
        if !self.out.has_room() {
            core::hint::cold_path();
            self.look_at_clocks();
            self.settle();
        }
        self.raft.step(self.now, input, &mut self.out);
        if self.out.hard_state.is_some() {
            self.unsettle();
        }
    }

    /// At a steady node, publishes how far the log is committed and released.
    #[inline]
    pub(crate) fn publish_if_steady(&mut self) {
        if self.is_steady() {
            self.publish_progress();
        }
    }

    /// At a steady node, sends the core's messages. Otherwise [`Self::settle`] does that.
    #[inline(always)]
    fn send_if_steady(&mut self) {
        let may_send =
            !self.out.send.is_empty() || self.has_parked_appends() || self.outbox.announces_all;
        if may_send && self.is_steady() {
            self.delay_appends();
            self.send_all();
            self.out.clear();
        }
    }

    /// Carries out the core's accumulated output, in the order given in the module header.
    #[inline(never)]
    pub(crate) fn settle(&mut self) {
        if let Some((point, hard)) = self.out.hard_state {
            if self.promise() < AckRule::Quorum && hard.vote == Some(self.raft.id()) {
                self.exposed_terms = self.exposed_through(hard.term);
            }
            self.votes.write(point, &hard, self.exposed_terms);
        }
        self.keep_config();
        self.persist_exposure();
        self.tell_sequencer();
        if !planted!(self, LeaseVoidedLate) {
            self.publish();
        }
        self.delay_appends();
        self.send_waiting();
        self.send_all();
        if planted!(self, LeaseVoidedLate) {
            self.publish();
        }
        self.answer_reads();
        let want = self.out.want.take();
        let fetch = self.out.fetch.take();
        self.out.clear();
        if let Some(want) = want {
            self.want(want);
        }
        if let Some((from, mark)) = fetch {
            self.fetch(from, mark);
        }
    }

    pub(crate) fn fail(&mut self, fault: ReplicatorFault) {
        self.links.lease.void();
        self.fault = Some(fault);
        self.unsettle();
    }

    pub(crate) fn take_votes(&mut self) -> usize {
        match self.votes.poll() {
            Ok(None) => 0,
            Ok(Some(point)) => {
                self.look_at_clocks();
                self.step(Input::HardDurable(point));
                1
            }
            Err(fault) => {
                self.fail(ReplicatorFault::Vote(fault));
                0
            }
        }
    }

    /// False if the core knows all that the journal has made durable.
    #[inline]
    fn may_have_durable(&self) -> bool {
        !self.is_steady()
            || self.links.durable.has_left(self.durable_seen)
            || self.durable_seen.index != self.durable_said.index
    }

    #[inline(always)]
    fn take_durable(&mut self) -> usize {
        let at = self.links.durable.read();
        self.durable_seen = at;
        let log = self.raft.log();
        // Cap the durable index at the core's last record: the journal may write a record before
        // the replicator has seen it.
        let index = at.index.min(log.last().index);
        let is_old = at.generation != self.generation();
        let at = LogPosition { generation: log.generation(), index };
        if is_old || at <= self.durable_said {
            return 0;
        }
        self.durable_said = at;
        self.step(Input::Durable(at));
        self.publish_if_steady();
        1
    }
}

impl<P: Peers, V: VoteStore, A: TailArchive> Replicator<P, V, A> {
    /// True if an append waits for a node that is connected.
    #[inline]
    fn has_parked_appends(&self) -> bool {
        !self.outbox.parked_for().and(self.builds.connected()).is_empty()
    }

    /// Takes the peers' events, and answers them. Heartbeats alone do not count as work, so an idle
    /// cluster's tiles sleep between them.
    #[inline(always)]
    fn hear_peers(&mut self) -> usize {
        let progress = |raft: &Raft| (raft.term(), raft.log().last().index, raft.commit());
        let before = progress(&self.raft);
        self.has_frames_left = false;
        let heard @ 1.. = self.take_events() else { return 0 };
        if self.leads.is_none() {
            self.publish_if_steady();
        }
        self.send_if_steady();
        if progress(&self.raft) != before || heard == EVENTS_PER_CYCLE { heard } else { 0 }
    }

    /// Runs the retransmission timers, and finds out when the next duty cycle is due.
    #[inline(always)]
    fn set_timer(&mut self) {
        let mut probe_at = self.datagram_appends.due_at();
        if probe_at <= self.mono && self.fault.is_none() {
            self.probe_for_losses();
            probe_at = self.datagram_appends.due_at();
        }
        // Nothing announces that a parked append can leave, so it is polled.
        if !self.has_parked_appends() {
            self.timer_at = self.control_at.min(probe_at);
        }
    }
}

impl<P: Peers, V: VoteStore, A: TailArchive> Agent for Replicator<P, V, A> {
    fn name(&self) -> &'static str {
        "replicator"
    }

    #[inline(always)]
    fn due_at(&mut self, now: Nanos) -> Nanos {
        let has_records = !self.links.records.is_empty();
        if has_records && !self.surge.is_gathering()
            || self.links.durable.has_left(self.durable_seen)
            || self.has_control_input()
        {
            return AT_ONCE;
        }
        if self.peers.has_input() {
            // Frames that the last cycle has left may wake no tile, so they count as a timer. It
            // is older than all others, because an acknowledgement may be among them.
            return if self.has_frames_left { Nanos(1) } else { AT_ONCE };
        }
        // As a timer it runs once in a turn, by when the surge has grown or has ended.
        if has_records {
            return now;
        }
        self.surge.rest(now);
        self.timer_at
    }

    /// Only the durable index comes from the journal.
    #[inline(always)]
    fn has_feedback(&mut self, _: Nanos) -> bool {
        self.links.durable.has_left(self.durable_seen)
    }

    #[inline(always)]
    fn duty_cycle(&mut self, now: Now) -> usize {
        let timer_at = core::mem::replace(&mut self.timer_at, AT_ONCE);
        if self.fault.is_some() || self.fitness.is_halted {
            return 0;
        }
        if self.catch_up.is_over() {
            return self.wait_for_truncation();
        }
        self.mono = now.mono;
        self.utc = now.utc;
        if self.mono >= self.control_at || self.rules.now().rule != CopyRule::QUORUM {
            self.look_at_clocks();
        }
        let mut work = if self.links.records.is_empty() { 0 } else { self.take_stamped() };
        self.append_delay.has_new_records = work > 0;
        if self.may_have_durable() {
            work += self.take_durable();
        }
        if work > 0 || self.has_parked_appends() {
            self.send_if_steady();
        }
        // A completed write moves no timer, and other input gets the next cycle.
        let is_only_write = work > 0 && !self.append_delay.has_new_records;
        if is_only_write && self.mono < timer_at.min(self.control_at) && !self.has_parked_appends()
        {
            self.append_delay.end_cycle();
            self.timer_at = timer_at;
            return work;
        }

        let polls_votes = self.mono >= self.control_at && !self.votes.are_settled();
        if !self.is_steady() || polls_votes || self.has_control_input() {
            core::hint::cold_path();
            work += self.take_completions();
            if self.catch_up.is_over() {
                return work;
            }
        }
        let is_due_for_peer = work == 0 && self.mono < timer_at;
        if is_due_for_peer || self.inbox.is_holding() || self.peers.has_input() {
            work += self.hear_peers();
        }
        if self.mono >= self.control_at && self.fault.is_none() {
            core::hint::cold_path();
            work += self.run_control_plane();
            self.has_frames_left = self.is_steady() && self.peers.has_input();
        }
        work += usize::from(self.append_delay.end_cycle());
        self.set_timer();
        work
    }
}
