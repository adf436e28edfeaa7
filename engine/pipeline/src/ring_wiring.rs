//! Creates all of a node's rings and watermarks, pre-faults the rings, and hands out their ends.
//!
//! Agents get `commit`, `release` and leadership as values ([`Authority`]). A single node derives
//! them from `durable`; a cluster member gets them from its replicator.
//!
//! Inputs -> outputs: the Plan's ring depths -> the ends for each agent and for the process.
//! Invariants: each link has one writer, and goes where ARCHITECTURE.md draws it.
//! Limits: the Plan's.
//! Not here: agents.

use crate::authenticator::AuthenticatorLinks;
use crate::egress::{EgressLinks, FetchLinks, SpeakerLinks};
use crate::gateway::{AuthenticatorRings, GatewayLinks};
use crate::sequencer::{MemberLinks, SequencerLinks};
use crate::shadow::{NEWS_MAX, ShadowLinks, ShadowNews, TruncationLinks};
use crate::{FromAuthenticator, FromEgress, ToAuthenticator, ToEgress};
use gavel_contract::{Plan, ReportStorePlan, RingPlan, SegmentNo};
use gavel_journal::{JournalLinks, LogPoint, LogTruncation};
use gavel_link::{
    Counter, CounterWriter, Flag, FlagWriter, LogPosition, Reader, Watermark, WatermarkWriter,
    Writer, announced, counter, flag, lease, ring, touched_ring, watermark,
};
use gavel_replication::{
    ControlEnds, FromReplicator, INPUTS_SLOTS_MIN, ReplicatorLinks, RosterEnds, SequencerEnds,
    SnapshotEnds, Standing, Supply, SupplyLinks, VerifyLinks, control_links, roster_links,
    snapshot_links,
};
use gavel_types::{
    Command, ConnId, Index, LogRecord, Nanos, NotAppliedRange, Report, SeqNo, SessionSlot, Stamp,
    Term,
};

/// The link ends of every agent.
pub(crate) struct Wires {
    pub(crate) egress: EgressLinks,
    pub(crate) sequencer: SequencerLinks,
    pub(crate) journal: JournalLinks,
    pub(crate) gateway: GatewayLinks,
    pub(crate) shadow: ShadowLinks,
    /// Records in; reports and timer record requests out.
    pub(crate) executor: (Reader<LogRecord>, Writer<Report>, Writer<Nanos>),
    pub(crate) outside: Outside,
    /// The rings' total memory.
    pub(crate) bytes: usize,
}

/// The link ends that the process holds to monitor and control the pipeline.
pub(crate) struct Outside {
    pub(crate) control: Writer<Command>,
    pub(crate) stop: FlagWriter,
    pub(crate) snapshot_asked: CounterWriter,
    pub(crate) durable: Watermark,
    pub(crate) commit: Watermark,
    pub(crate) intake: Flag,
    pub(crate) shadowed: Watermark,
    pub(crate) snapshot: Watermark,
    pub(crate) floor: Counter<SegmentNo>,
    pub(crate) news: Reader<ShadowNews>,
    pub(crate) authenticator: AuthenticatorLinks,
}

/// The sources of a node's `commit`, `release` and leadership.
struct Authority {
    /// How far the log is committed.
    commit: Watermark,
    /// How far reports may leave.
    release: Watermark,
    /// Leadership changes for the gateway; None on a single node.
    to_gateway: Option<Reader<Standing>>,
    speaker: Option<SpeakerLinks>,
    /// Set if the log can contain truncations.
    truncation: Option<TruncationLinks>,
}

/// The additional links of a cluster member.
pub(crate) struct MemberWires {
    pub(crate) sequencer: MemberLinks,
    /// To the journal: where the log is truncated.
    pub(crate) truncations: Reader<LogTruncation>,
    pub(crate) may_linger: Flag,
    /// From the journal: how far the log is durable, by blocks.
    pub(crate) marks: (WatermarkWriter, Watermark),
    pub(crate) must_restart: crate::RestartRequest,
    pub(crate) replicator: ReplicatorLinks,
    pub(crate) supply: SupplyEnds,
    pub(crate) snapshots: SnapshotEnds,
    pub(crate) control: ControlEnds,
    pub(crate) roster: RosterEnds,
}

/// The supplier's ends of its links.
#[derive(Debug)]
pub(crate) struct SupplyEnds {
    pub(crate) asks: Reader<Supply>,
    pub(crate) records: Writer<LogRecord>,
    /// From the shadow: where reading can begin.
    pub(crate) points: Reader<LogPoint>,
    /// How far the log is committed.
    pub(crate) decided: Watermark,
}

/// The depth of the rings between the sequencer and the replicator, in each direction.
pub(crate) const REPLICATOR_SLOTS: usize = 8_192;
const _: () = assert!(REPLICATOR_SLOTS >= INPUTS_SLOTS_MIN);
/// The depth of the rings for truncations and term runs. When they are full, inputs wait upstream.
const TRUNCATIONS_DEPTH: usize = 64;
/// Ring slots for leadership changes.
const STANDINGS_DEPTH: usize = 64;
/// Slots for records that are read from the disk for peers.
const SUPPLY_DEPTH: usize = 4_096;
/// The depth of the ring that carries log read positions to the supplier.
const POINTS_DEPTH: usize = 1_024;

impl Wires {
    /// The links of a single node: `commit` and `release` are `durable`.
    pub(crate) fn alone(plan: &Plan) -> Self {
        Self::leading(plan, None)
    }

    /// The links of a single node that was a cluster member, so its log may contain truncations.
    /// The journal must publish its durable blocks through the returned watermark.
    pub(crate) fn former(plan: &Plan) -> (Self, WatermarkWriter) {
        let (marks_in, marks) = watermark(LogPosition::default());
        // A single node has no supplier.
        let (points, _) = ring(1);
        (Self::leading(plan, Some(TruncationLinks { marks, points })), marks_in)
    }

    fn leading(plan: &Plan, truncation: Option<TruncationLinks>) -> Self {
        // `durable` is zero until the journal raises it to the recovered position.
        let durable = watermark(LogPosition::default());
        let authority = Authority {
            commit: durable.1.clone(),
            release: durable.1.clone(),
            to_gateway: None,
            speaker: None,
            truncation,
        };
        Self::new(plan, durable, authority)
    }

    /// The links of a cluster member: its replicator sets `commit`, `release` and leadership.
    pub(crate) fn member(plan: &Plan, verify: VerifyLinks) -> (Self, MemberWires) {
        let mark = || watermark(LogPosition::default());
        let durable = mark();
        let marks = mark();
        let (commit_in, commit_out) = mark();
        // `release` and `held` start at zero in each process.
        let (release_in, release) = mark();
        let (held_in, held) = mark();
        let (by_memory_in, by_memory) = counter();
        let commit = commit_out.clone();
        let (needs_disk, disk_needed) = flag();
        let may_linger = flag();
        let (points_in, points) = ring(POINTS_DEPTH);
        let (asks_in, asks) = ring(1);
        let (decided_in, decided) = mark();
        let (lease_in, lease) = lease();
        let (must_restart_in, must_restart) = crate::RestartRequest::new();
        let (to_gateway_in, to_gateway) = announced(ring(STANDINGS_DEPTH));
        let (to_egress_in, standing) = announced(ring(STANDINGS_DEPTH));
        let (runs_in, runs) = announced(ring(TRUNCATIONS_DEPTH));
        let (truncations_in, truncations) = ring(TRUNCATIONS_DEPTH);
        let (supplied_in, supplied) = touched_ring(SUPPLY_DEPTH, no_record());
        let (control_ends, control) = control_links();
        let (roster_ends, roster) = roster_links();
        let (snapshot_ends, snapshots) = snapshot_links();
        let stamped = touched_ring(REPLICATOR_SLOTS, no_record());
        let inputs = touched_ring(REPLICATOR_SLOTS, FromReplicator::Append(no_record()));
        let speaker = SpeakerLinks { standing, runs, lease, commit, held, by_memory, needs_disk };
        let authority = Authority {
            commit: decided.clone(),
            release,
            to_gateway: Some(to_gateway),
            speaker: Some(speaker),
            truncation: Some(TruncationLinks { marks: marks.1.clone(), points: points_in }),
        };
        let durable_out = durable.1.clone();
        let mut wires = Self::new(plan, durable, authority);
        wires.bytes +=
            stamped.0.memory_bytes() + inputs.0.memory_bytes() + supplied_in.memory_bytes();
        let replicator = SequencerEnds { records: stamped.0, inputs: inputs.1, commit: commit_out };
        let member = MemberWires {
            sequencer: MemberLinks {
                replicator,
                truncations: truncations_in,
                runs: runs_in,
                decided: decided_in,
                must_restart: must_restart_in,
            },
            truncations,
            may_linger: may_linger.1,
            marks,
            must_restart,
            replicator: ReplicatorLinks {
                records: stamped.1,
                inputs: inputs.0,
                durable: durable_out,
                intake: wires.outside.intake.clone(),
                commit: commit_in,
                release: release_in,
                held: held_in,
                by_memory: by_memory_in,
                needs_disk: disk_needed,
                may_linger: may_linger.0,
                lease: lease_in,
                to_gateway: to_gateway_in,
                to_egress: to_egress_in,
                supply: SupplyLinks { asks: asks_in, records: supplied },
                snapshots,
                control,
                roster,
                verify,
            },
            supply: SupplyEnds { asks, records: supplied_in, points, decided },
            snapshots: snapshot_ends,
            control: control_ends,
            roster: roster_ends,
        };
        (wires, member)
    }

    fn new(
        plan: &Plan,
        (durable_in, durable): (WatermarkWriter, Watermark),
        authority: Authority,
    ) -> Self {
        let Authority { commit, release, to_gateway, speaker, truncation } = authority;
        let rings = Rings::new(&plan.ring);
        let bytes = rings.memory_bytes();
        let (intake_in, intake) = flag();
        let (stop, stop_out) = flag();
        let (shadow, ends) = shadow_links(&plan.reports, &durable, &commit, truncation);
        let (authenticator_rings, authenticator) = authenticator_rings(plan);
        Self {
            egress: EgressLinks {
                reports: rings.reports.1,
                requests: rings.requests.1,
                events: rings.events.0,
                release,
                stored: ends.stored,
                speaker,
            },
            sequencer: SequencerLinks {
                control: rings.control.1,
                gateway: rings.commands.1,
                journal: rings.to_journal.0,
                executor: rings.to_executor.0,
                ticks: rings.ticks.1,
            },
            journal: JournalLinks {
                records: rings.to_journal.1,
                durable: durable_in,
                intake: intake_in,
                commit: commit.clone(),
                floor: ends.floor.clone(),
            },
            gateway: GatewayLinks {
                commands: rings.commands.0,
                requests: rings.requests.0,
                events: rings.events.1,
                authenticator: Some(authenticator_rings),
                intake: intake.clone(),
                stop: stop_out,
                standing: to_gateway,
            },
            shadow,
            executor: (rings.to_executor.1, rings.reports.0, rings.ticks.0),
            outside: Outside {
                control: rings.control.0,
                stop,
                snapshot_asked: ends.asked,
                commit,
                durable,
                intake,
                shadowed: ends.shadowed,
                snapshot: ends.snapshot,
                floor: ends.floor,
                news: ends.news,
                authenticator,
            },
            bytes,
        }
    }
}

/// A placeholder record, used to pre-fault ring slots.
fn no_record() -> LogRecord {
    let stamp = Stamp { index: Index(0), term: Term(0), time: Nanos(0) };
    LogRecord { stamp, command: Command::tick() }
}

/// The rings of a node's hot path, pre-faulted.
struct Rings {
    control: (Writer<Command>, Reader<Command>),
    commands: (Writer<Command>, Reader<Command>),
    to_journal: (Writer<LogRecord>, Reader<LogRecord>),
    to_executor: (Writer<LogRecord>, Reader<LogRecord>),
    reports: (Writer<Report>, Reader<Report>),
    requests: (Writer<ToEgress>, Reader<ToEgress>),
    events: (Writer<FromEgress>, Reader<FromEgress>),
    ticks: (Writer<Nanos>, Reader<Nanos>),
}

/// Ring slots for timer record requests. Only the last counts, and the executor retries if the ring
/// is full.
const TICKS_DEPTH: usize = 16;

impl Rings {
    fn new(depth: &RingPlan) -> Self {
        let record = no_record();
        let LogRecord { stamp, command } = record;
        let nothing = NotAppliedRange { from: SeqNo(0), count: 0 };
        let report = Report::not_applied(stamp, SessionSlot::NONE, &nothing);
        Self {
            control: touched_ring(depth.control_to_sequencer, command),
            commands: touched_ring(depth.gateway_to_sequencer, command),
            to_journal: touched_ring(depth.sequencer_to_journal, record),
            to_executor: touched_ring(depth.sequencer_to_executor, record),
            reports: touched_ring(depth.executor_to_egress, report),
            requests: announced(touched_ring(
                depth.gateway_to_egress,
                ToEgress::Intake { stopped: false },
            )),
            events: announced(touched_ring(
                depth.egress_to_gateway,
                FromEgress::Released { conn: ConnId(0) },
            )),
            ticks: touched_ring(TICKS_DEPTH, Nanos(0)),
        }
    }

    fn memory_bytes(&self) -> usize {
        self.control.0.memory_bytes()
            + self.commands.0.memory_bytes()
            + self.to_journal.0.memory_bytes()
            + self.to_executor.0.memory_bytes()
            + self.reports.0.memory_bytes()
            + self.requests.0.memory_bytes()
            + self.events.0.memory_bytes()
            + self.ticks.0.memory_bytes()
    }
}

/// The other ends of the shadow's links.
struct ShadowEnds {
    stored: Option<FetchLinks>,
    floor: Counter<SegmentNo>,
    asked: CounterWriter,
    shadowed: Watermark,
    snapshot: Watermark,
    news: Reader<ShadowNews>,
}

fn shadow_links(
    plan: &ReportStorePlan,
    durable: &Watermark,
    commit: &Watermark,
    truncation: Option<TruncationLinks>,
) -> (ShadowLinks, ShadowEnds) {
    let (floor_in, floor) = counter();
    let (asked_in, asked) = counter();
    let (shadowed_in, shadowed) = watermark(LogPosition::default());
    let (snapshot_in, snapshot) = watermark(LogPosition::default());
    let (news_in, news) = ring(NEWS_MAX);
    // Each ring can hold every page, so neither ever overflows.
    let depth = plan.pages.next_power_of_two();
    let (fetches_in, fetches) = ring(depth);
    let (fetched_in, fetched) = announced(ring(depth));
    let stored = FetchLinks { fetches: fetches_in, fetched };
    let links = ShadowLinks {
        durable: durable.clone(),
        commit: commit.clone(),
        truncation,
        floor: floor_in,
        asked,
        fetches,
        fetched: fetched_in,
        shadowed: shadowed_in,
        snapshot: snapshot_in,
        news: news_in,
    };
    let stored = (plan.bytes_max > 0).then_some(stored);
    let ends = ShadowEnds { stored, floor, asked: asked_in, shadowed, snapshot, news };
    (links, ends)
}

/// The rings between gateway and authenticator. An open connection has at most a challenge and a
/// claim in flight; a full ring only delays. A node without keys gets small ones, in case the venue
/// turns authentication on.
fn authenticator_rings(plan: &Plan) -> (AuthenticatorRings, AuthenticatorLinks) {
    const SPARE_SLOTS: usize = 256;
    let depth = (2 * plan.session.connections() as usize).next_power_of_two();
    let depth = if plan.session.needs_credentials { depth } else { depth.min(SPARE_SLOTS) };
    let conn = ConnId(0);
    let questions = touched_ring(depth, ToAuthenticator::Challenge { conn });
    let answers =
        announced(touched_ring(depth, FromAuthenticator::Verified { conn, identity: None }));
    let gateway = AuthenticatorRings { questions: questions.0, answers: answers.1 };
    (gateway, AuthenticatorLinks { questions: questions.1, answers: answers.0 })
}
