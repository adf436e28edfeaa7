//! `assemble_member()`: builds a cluster member. It starts as a follower.
//!
//! Inputs -> outputs: as `assemble()`, plus the vote file's content -> the same agents, the
//! supplier that reads the log for peers, and the replicator's initial state.
//! Invariants: only committed records are applied at start, and a start appends no record. Each
//! leader's first record is [`MemberFound::openings`], which the replicator proposes (SAFETY 21).
//! Limits: those of the Plan and the ClusterPlan.
//! Not here: the replicator.

#[cfg(test)]
mod tests;

use super::{
    Assembly, Found, Ports, Rest, Restore, SINGLE_NODE_TERM, go_on, midnight, put_together,
};
use crate::configuration::Given;
use crate::egress::{Egress, EgressStart};
use crate::openings::NodeOpenings;
use crate::restart::{Loaded, MemberLog, StartRefusal, Vouched, load, take_received};
use crate::sequencer::{MemberTail, NextRecord, Sequencer, TailLimits};
use crate::session::Sessioned;
use crate::snapshot;
use crate::supplier::{Retention, SnapshotRim, Supplier};
use crate::wires::{MemberWires, REPLICATOR_SLOTS, Wires};
use alloc::sync::Arc;
use alloc::vec::Vec;
use gavel_contract::{
    Clock, ClusterPlan, Codec, CopyRuleAt, Egress as EgressPort, FileStore, Ingress, LogReader,
    LogStore, Machine, MemoryLine, Plan, SegmentNo,
};
use gavel_journal::LogPoint;
use gavel_link::{LogPosition, Watermark};
use gavel_raft::{ConfigAt, DiskId, HardState, Incarnation, LogId, TermRun};
use gavel_replication::state::{MEMBER_BYTES, member_bytes, member_state, membership};
use gavel_replication::{
    ControlEnds, Openings, Origin, ReplicatorLinks, ReplicatorStart, Roster, RosterEnds,
    VerifyEnds, each_limit, regime_of, verify_links,
};
use gavel_types::{Index, LogRecord, Regime, Stamp, Term};

/// The additional ports of a cluster member.
#[derive(Debug)]
pub struct MemberRim<R, F, C> {
    /// A second log reader, to serve peers that are far behind.
    pub supply: R,
    /// A second file store, to send snapshots to peers and receive snapshots from them.
    pub files: F,
    /// Compresses those snapshots.
    pub codec: C,
    /// The content of the newest vote. None if this node never voted: its directory is then empty
    /// or was a single node's, and its whole log counts as committed.
    pub vote: Option<Vouched>,
}

/// The parts that a cluster member has in addition to a single node's agents.
pub struct Member<R, F, C> {
    /// The replicator's links to the other agents.
    pub links: ReplicatorLinks,
    /// The recovered facts that the replicator starts from.
    pub found: MemberFound,
    /// Serves the replicator's reads of the log on disk. Not for a hot tile.
    pub supplier: Supplier<R, F, C>,
    /// How far the log is durable, to be recorded in the vote file too (SAFETY 3). Read it with
    /// [`gavel_journal::format::DurableMark::told`].
    pub marks: Watermark,
    /// Holds a [`crate::RestartCause`] once the process must exit and restart (SAFETY 4).
    pub must_restart: crate::RestartRequest,
    /// Queries the replicator's status and requests leadership handovers.
    pub control: ControlEnds,
    /// For the host that stores the roster and dials its nodes.
    pub roster: RosterEnds,
}

/// The result of a member's recovery.
#[derive(Clone, Debug)]
pub struct MemberFound {
    /// The newest term in the log or the vote, at least a single node's term. The initial vote must
    /// not have an older one, because every leader of the cluster needs a newer term.
    pub term: Term,
    /// The record just before the first one that can still be read from disk.
    pub base: LogId,
    /// The term runs after `base`.
    pub runs: Vec<TermRun>,
    /// The last record that the newest snapshot holds.
    pub snapshot: Stamp,
    /// The index of the last record. The whole log is durable.
    pub last: Index,
    /// The highest index known to be committed.
    pub commit: Index,
    /// The number of truncations so far; the next truncation gets the next number.
    pub generation: u32,
    /// If the log is damaged, the highest position that it may have reached; otherwise the default.
    pub unsure: LogId,
    /// The end of the log: all records after `commit`, which the supplier does not serve, and as
    /// many earlier ones as the window holds.
    pub newest: Vec<LogRecord>,
    /// The last acknowledgement rule logged up to `commit`, if any.
    pub rule: Option<CopyRuleAt>,
    /// Makes the first command of each term that this node leads.
    pub openings: Arc<dyn Openings>,
    /// The newest rules and the largest limits in the log; the default if it is empty.
    pub regime: Regime,
    /// The directory's earlier history, if it was restored from a backup or left a cluster.
    pub origin: Origin,
    /// The cluster configurations found in the vote and the log.
    pub configs: Vec<ConfigAt>,
    /// This directory never belonged to a member.
    pub is_newcomer: bool,
}

/// The replicator's inputs that do not come from the log.
#[derive(Clone, Copy, Debug)]
pub struct Life<'a> {
    /// The newest body of the vote file; empty if there is none.
    pub vote: &'a [u8],
    /// That vote's sequence number; 0 if there is none.
    pub vote_seq: u64,
    /// This node's storage id.
    pub disk: DiskId,
    /// The number of this process start.
    pub incarnation: Incarnation,
    /// The seed for randomized election timeouts.
    pub seed: u64,
    /// The stored roster, or that of the configuration file.
    pub roster: &'a Roster,
}

impl MemberFound {
    fn new<M: Machine>(
        openings: Arc<dyn Openings>,
        machine: &Sessioned<M>,
        log: &MemberLog,
        (base, snapshot): (Stamp, Stamp),
        vote: Option<Vouched>,
        generation: u32,
    ) -> Self {
        let last = log.recovered.last;
        let applied = (machine.applied() > Index(0)).then(|| *machine.regime());
        let regimes = log.tail.iter().filter_map(regime_of).chain(applied);
        let regime = regimes.fold(Regime::default(), |all, it| Regime {
            limits: each_limit(&all.limits, &it.limits, u32::max),
            rules: all.rules.max(it.rules),
        });
        let voted = vote.map_or(SINGLE_NODE_TERM, |vote| vote.term);
        Self {
            term: voted.max(last.term).max(SINGLE_NODE_TERM),
            base: LogId::from(base),
            runs: runs_behind(LogId::from(base), machine, log),
            snapshot,
            last: last.index,
            commit: log.commit,
            generation,
            unsure: log.unsure,
            newest: log.newest.iter().copied().collect(),
            rule: machine.ack(),
            openings,
            regime,
            origin: Origin::default(),
            configs: log.configs.clone(),
            is_newcomer: false,
        }
    }

    /// Notes the last vote of a directory that was restored or left its cluster. A cluster that it
    /// founds begins above that vote's term and generation.
    pub fn comes_from(&mut self, former: Vouched) {
        let last = self.runs.last().map_or(self.base.term, |run| run.term);
        self.origin = Origin::new(former.generation, former.term, last);
        self.term = self.term.max(former.term);
    }

    /// Reads the membership from the newest vote (empty if there is none). Returns this node's
    /// storage id if the vote has one; otherwise the caller generates it.
    pub fn belong(&mut self, vote: &[u8]) -> Option<DiskId> {
        if vote.is_empty() {
            // The node has left any cluster whose configuration is in the log.
            self.configs.clear();
            self.is_newcomer = true;
            return None;
        }
        let membership = membership(vote)?;
        if let Some(decided) = membership.config {
            self.configs.retain(|config| config.index > decided.index);
            self.configs.insert(0, decided);
        }
        self.is_newcomer = self.configs.is_empty();
        Some(membership.disk)
    }

    /// This incarnation's initial vote, given the membership. Its term is at least the log's last
    /// term. A blank node has no term.
    #[must_use]
    pub fn vote(&self, vote: &[u8]) -> Vec<u8> {
        if self.is_newcomer && self.last == Index(0) {
            return vote.to_vec();
        }
        let (hard, told) = member_state(vote).unwrap_or_default();
        let raised = member_bytes(&HardState { term: hard.term.max(self.term), ..hard }, told);
        // The rest of the vote body, the peers' storage ids, is kept unchanged.
        [&raised, vote.get(MEMBER_BYTES..).unwrap_or_default()].concat()
    }

    /// The replicator's initial state.
    #[must_use]
    pub fn start<'a>(&'a self, life: &Life<'a>) -> ReplicatorStart<'a> {
        let Life { vote, vote_seq, disk, incarnation, seed, roster } = *life;
        ReplicatorStart {
            vote,
            vote_seq,
            disk,
            incarnation,
            log_generation: self.generation,
            snapshot: LogId::from(self.snapshot),
            snapshot_time: self.snapshot.time,
            base: self.base,
            runs: &self.runs,
            last: self.last,
            commit: self.commit,
            configs: &self.configs,
            is_newcomer: self.is_newcomer,
            unsure: self.unsure,
            newest: &self.newest,
            rule: self.rule,
            openings: &self.openings,
            regime: self.regime,
            origin: self.origin,
            seed,
            roster,
        }
    }
}

/// The result of [`assemble_member`].
pub type MemberAssembled<M, S, I, E, R, F, C, N> =
    Result<(Assembly<M, S, I, E, R, F, C, N>, Member<R, F, C>), StartRefusal>;

/// Recovers the committed state, and makes the agents of a cluster member.
///
/// # Errors
/// [`StartRefusal`], as `assemble()`.
pub fn assemble_member<M, S, I, E, R, F, C, N>(
    (plan, cluster): (&Plan, &ClusterPlan),
    mut new_machine: N,
    log: &mut impl LogReader,
    incarnation: u64,
    clock: &impl Clock,
    ports: Ports<S, I, E, R, F, C>,
    rim: MemberRim<R, F, C>,
) -> MemberAssembled<M, S, I, E, R, F, C, N>
where
    M: Machine,
    S: LogStore,
    I: Ingress,
    E: EgressPort,
    R: LogReader,
    F: FileStore,
    C: Codec,
    N: FnMut() -> M,
{
    let Ports { store, log: tailing, mut files, mut codec, ingress, egress: egress_port } = ports;
    take_received(plan, &mut files, log, rim.vote)?;
    let mut loaded = load(plan, &mut new_machine, &mut files, &mut codec, clock)?;
    let points = points(plan, &mut files, log, loaded.point);
    let (verify_ends, verify) = verify_links();
    let (mut wires, member) = Wires::member(plan, verify);
    let mut egress = Egress::new(plan, wires.egress, egress_port, follower());
    go_on(&mut egress, &loaded.machine);
    let restore = &mut Restore(&mut egress);
    let log = loaded.replay_member(
        plan,
        log,
        (rim.vote, false),
        cluster.window_records,
        restore,
        clock,
    )?;
    let Loaded { machine, restart, .. } = loaded;
    let start = log.start(incarnation)?;
    // After damage, the journal first writes a truncation record that marks the log as unsure,
    // which raises the generation.
    let generation = start.durable.generation + u32::from(start.is_mended);
    egress.restore_runs(machine.term_runs());
    let base = points.first().map_or(loaded.point.last, |point| point.last);
    let snapshot = loaded.point.last;

    let openings = Arc::new(NodeOpenings::new(plan, incarnation, cluster.rules_max));
    let found = MemberFound::new(openings, &machine, &log, (base, snapshot), rim.vote, generation);

    let MemberLog { recovered, commit, applied, tail, .. } = log;
    let MemberWires { sequencer, truncations, marks, must_restart, replicator, .. } = member;
    let MemberWires { supply, snapshots, control, roster, .. } = member;
    let needed = snapshots.needed.clone();
    let snapshot_rim = SnapshotRim {
        ports: (rim.files, rim.codec),
        links: snapshots,
        given: Given::of(plan),
        newest: wires.outside.snapshot.clone(),
    };
    let last = recovered.last;
    let end = NextRecord { next: last.index.next(), term: last.term, time: last.time };
    let limits = TailLimits::new(cluster.window_records, REPLICATOR_SLOTS);
    let tail = MemberTail { applied, records: tail, generation, commit, limits };
    let sequencer = Sequencer::of_member(wires.sequencer, end, sequencer, tail);
    let sequencer = sequencer.with_hours(&plan.hours).guarding_steps(&cluster.timing);
    let ports = Ports { store, log: tailing, files, codec, ingress, egress };
    let floor = Retention::before(&mut wires.journal.floor, plan, cluster);
    let rest = Rest {
        gateway: wires.gateway,
        journal: wires.journal,
        executor: wires.executor,
        shadow: wires.shadow,
        outside: wires.outside,
        ring_bytes: wires.bytes,
    };
    let applied = LogPosition { generation, index: applied.index };
    let midnight = midnight(clock.now().utc);
    let state = Found { machine, restart, recovered, start, applied, midnight };
    let mut assembly = put_together(plan, new_machine, ports, sequencer, rest, state);
    assembly.journal.follow_truncations(truncations);
    assembly.journal.tell_marks(marks.0);
    verify_with(&mut assembly, verify_ends, applied.index);
    assembly.shadow.spare(needed);
    let bytes = limits.tail_max * size_of::<LogRecord>();
    assembly.handles.memory.push(MemoryLine { what: "records to be decided", bytes });
    let source = (rim.supply, plan.journal.segment_bytes, points);
    let supplier = Supplier::new(source, supply, (marks.1.clone(), floor), snapshot_rim);
    let (links, marks) = (replicator, marks.1);
    Ok((assembly, Member { links, found, supplier, marks, must_restart, control, roster }))
}

/// Links executor, shadow and egress for verification and repair.
fn verify_with<M, S: LogStore, I, E, R, F, C, N>(
    node: &mut Assembly<M, S, I, E, R, F, C, N>,
    ends: VerifyEnds,
    recovered: Index,
) {
    let (target, source, resets) = crate::repair::links(ends.repairs_asked.clone());
    let (audit, auditor) = crate::audit::connect(ends, recovered);
    (node.executor.audit, node.executor.repair) = (Some(audit), Some(target));
    node.shadow.verify_with(auditor, source);
    node.egress.resets = Some(resets);
}

/// The term runs after `base`, taken from the machine and from the records that it has not applied.
fn runs_behind<M: Machine>(base: LogId, machine: &Sessioned<M>, log: &MemberLog) -> Vec<TermRun> {
    let first = base.index.next();
    let applied = machine.term_runs().iter().copied();
    let behind = log.tail.iter().map(|record| record.stamp);
    let behind = behind.map(|stamp| TermRun { first_index: stamp.index, term: stamp.term });
    let mut runs: Vec<TermRun> = Vec::new();
    for run in applied.chain(behind).filter(|_| log.recovered.last.index >= first) {
        match runs.last_mut() {
            Some(last) if last.term == run.term => {}
            // Of the runs that begin at or before `first`, keep only the last.
            Some(last) if run.first_index <= first => *last = TermRun { first_index: first, ..run },
            _ => runs.push(TermRun { first_index: run.first_index.max(first), ..run }),
        }
    }
    runs
}

/// The points from which the log can be read, oldest first. There is one after each snapshot, back
/// to the newest one received from another node. Without such a snapshot, the log's origin is
/// included while there are fewer than `snapshot.keep` snapshots.
fn points(
    plan: &Plan,
    files: &mut impl FileStore,
    log: &mut impl LogReader,
    loaded: LogPoint,
) -> Vec<LogPoint> {
    let segments = log.segments().unwrap_or_default();
    let first = segments.first().map_or(SegmentNo(1), |info| info.segment);
    let Ok(snapshots) = snapshot::list(files) else { return Vec::new() };
    let mut points = Vec::new();
    let mut is_whole = snapshots.len() < plan.snapshot.keep as usize;
    for header in snapshots.iter().filter_map(|index| snapshot::header(files, *index).ok()) {
        points.push(header.point);
        if header.begins_log {
            is_whole = false;
            break;
        }
    }
    if is_whole {
        points.push(LogPoint::ORIGIN);
    }
    points.reverse();
    points.retain(|point| point.next_segment(plan.journal.segment_bytes) >= first);
    // Recovery began before all these points because the snapshots were damaged.
    if points.first().is_some_and(|oldest| oldest.last.index > loaded.last.index) {
        points.insert(0, loaded);
    }
    points
}

/// The initial state of egress: it sends nothing until the leader is known.
fn follower() -> EgressStart {
    EgressStart { sender_term: SINGLE_NODE_TERM, term_runs: Vec::new() }
}
