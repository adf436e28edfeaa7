//! The steps of `assemble()` that only a cluster member has.
//!
//! Invariants: only committed records are applied at start, and a start appends no record. Each
//! leader's first record is [`MemberFound::openings`], which the replicator proposes (SAFETY 21).
//! Limits: those of the ClusterPlan.

#[cfg(test)]
mod tests;

use super::{Assembly, MemberFound, MemberPorts, PortTypes, Replay, Replayed, after};
use crate::config_compatibility::Given;
use crate::first_record_of_term::NodeOpenings;
use crate::peer_catch_up::{Retention, SnapshotSource, Supplier};
use crate::restart::{MemberLog, StartRefusal, Vouched};
use crate::ring_wiring::{MemberWires, REPLICATOR_SLOTS, Wires};
use crate::sequencer::{MemberTail, Sequencer, SequencerLinks, TailLimits};
use crate::snapshot;
use alloc::sync::Arc;
use alloc::vec::Vec;
use gavel_contract::{
    Clock, ClusterPlan, Egress, FileStore, LogReader, MemoryLine, OrderMachine, Plan, SegmentNo,
};
use gavel_journal::{LogPoint, LogTruncation};
use gavel_link::{Flag, LogPosition, Reader, Watermark};
use gavel_replication::{
    ControlEnds, Needed, ReplicatorLinks, RosterEnds, VerifyEnds, verify_links,
};
use gavel_types::{AssetId, Feature, Index, LogRecord};

/// The parts that a cluster member has in addition to a single node's agents.
pub struct Member<P: PortTypes> {
    /// The replicator's links to the other agents.
    pub links: ReplicatorLinks,
    /// The recovered facts that the replicator starts from.
    pub found: MemberFound,
    /// Serves the replicator's reads of the log on disk. Not for a hot tile.
    pub supplier: Supplier<P::Log, P::Files, P::Codec>,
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

/// A member between the making of its links and the replay of its log.
pub(super) struct MemberStart<'a, P: PortTypes> {
    cluster: &'a ClusterPlan,
    ports: MemberPorts<P>,
    vote: Option<Vouched>,
    points: Vec<LogPoint>,
    wires: MemberWires,
    verify: VerifyEnds,
    retention: Retention,
    newest_snapshot: Watermark,
}

impl<'a, P: PortTypes> MemberStart<'a, P> {
    pub(super) fn new(
        plan: &Plan,
        cluster: &'a ClusterPlan,
        ports: MemberPorts<P>,
        vote: Option<Vouched>,
        points: Vec<LogPoint>,
    ) -> (Wires, Self) {
        let (verify, verify_links) = verify_links();
        let (mut all, wires) = Wires::member(plan, verify_links);
        let retention = Retention::before(&mut all.journal.floor, plan, cluster);
        let newest_snapshot = all.outside.snapshot.clone();
        (all, Self { cluster, ports, vote, points, wires, verify, retention, newest_snapshot })
    }

    /// Applies the committed records, and makes the sequencer and the supplier.
    pub(super) fn replay(
        self,
        mut replay: Replay<'_, impl OrderMachine, impl Egress, impl LogReader, impl Clock>,
        links: SequencerLinks,
    ) -> Result<Replayed<P>, StartRefusal> {
        let Self { cluster, ports, vote, points, wires, verify, retention, newest_snapshot } = self;
        let log = replay.member_log((vote, false), cluster.window_records)?;
        let Replay { plan, incarnation, loaded, .. } = replay;
        let start = log.start(incarnation)?;
        // After damage, the journal first writes a truncation record that marks the log as unsure,
        // which raises the generation.
        let generation = start.durable.generation + u32::from(start.is_mended);
        let snapshot = loaded.point.last;
        let base = points.first().map_or(snapshot, |point| point.last);
        let openings = Arc::new(NodeOpenings::new(plan, incarnation, cluster.rules_max));
        let mut found =
            MemberFound::new(openings, &loaded.machine, &log, (base, snapshot), vote, generation);
        let ledger = loaded.machine.machine().ledger();
        let has_assets = ledger.is_some_and(|it| it.totals(AssetId(1)).is_some());
        let needs_halt = plan.starts_closed || plan.is_recovered && has_assets;
        if needs_halt && cluster.rules_max.has(Feature::RecoveryHalts) {
            // Older rules can neither close a venue nor halt its funded instruments.
            found.regime.rules = found.regime.rules.max(Feature::RecoveryHalts.since());
        }

        let MemberLog { recovered, commit, applied, tail, .. } = log;
        let limits = TailLimits::new(cluster.window_records, REPLICATOR_SLOTS);
        let tail = MemberTail { applied, records: tail, generation, commit, limits };
        let sequencer = Sequencer::of_member(links, after(recovered.last), wires.sequencer, tail);
        let sequencer = sequencer.with_hours(&plan.hours).guarding_steps(&cluster.timing);

        let hooks = MemberHooks {
            truncations: wires.truncations,
            linger: (wires.may_linger, cluster.bounds.age_ns),
            verify,
            applied: applied.index,
            needed: wires.snapshots.needed.clone(),
            tail_bytes: limits.tail_max * size_of::<LogRecord>(),
        };
        let snapshots = SnapshotSource {
            ports: (ports.files, ports.codec),
            links: wires.snapshots,
            given: Given::of(plan),
            newest: newest_snapshot,
        };
        let (marks_in, marks) = wires.marks;
        let source = (ports.supply, plan.journal.segment_bytes, points);
        let supplier = Supplier::new(source, wires.supply, (marks.clone(), retention), snapshots);
        let MemberWires { replicator: links, must_restart, control, roster, .. } = wires;
        let member = Member { links, found, supplier, marks, must_restart, control, roster };
        let applied = LogPosition { generation, index: applied.index };
        let marks = Some(marks_in);
        let member = Some((member, hooks));
        Ok(Replayed { recovered, start, applied, sequencer, marks, member })
    }
}

/// The links that a member adds to the agents that every node has.
pub(super) struct MemberHooks {
    truncations: Reader<LogTruncation>,
    /// The arguments of [`gavel_journal::Journal::linger_while`].
    linger: (Flag, u64),
    verify: VerifyEnds,
    /// The last record that recovery applied.
    applied: Index,
    needed: Needed,
    /// The sequencer's memory for records that are not committed yet.
    tail_bytes: usize,
}

impl MemberHooks {
    pub(super) fn attach<M, P: PortTypes>(self, node: &mut Assembly<M, P>, member: Member<P>) {
        node.journal.follow_truncations(self.truncations);
        node.journal.linger_while(self.linger.0, self.linger.1);
        let (target, source, resets) =
            crate::standby_state_repair::links(self.verify.repairs_asked.clone());
        let (audit, auditor) = crate::state_digests::connect(self.verify, self.applied);
        node.executor.audit = Some(audit);
        node.executor.repair = Some(target);
        node.shadow.verify_with(auditor, source);
        node.shadow.spare(self.needed);
        node.egress.resets = Some(resets);
        let tail = MemoryLine { what: "records to be decided", bytes: self.tail_bytes };
        node.handles.memory.push(tail);
        node.member = Some(member);
    }
}

/// The points from which the log can be read, oldest first. There is one after each snapshot, back
/// to the newest one received from another node. Without such a snapshot, the log's origin is
/// included while there are fewer than `snapshot.keep` snapshots.
pub(super) fn points(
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
