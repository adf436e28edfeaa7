//! `assemble()`: the one place where agents are made and linked. Production, benchmark and
//! simulator all call it.
//!
//! Inputs -> outputs: a Plan, a machine, a log to recover from, the ports -> agents ready to run,
//! with the log's state in the machine and its newest reports in egress.
//! Invariants: recovery is the only way to a state, so it is tested on every run; the first record
//! of every start says that all sessions are disconnected (SAFETY 21).
//! Limits: the Plan's.
//! Not here: threads; cluster members (assemble/member.rs).

mod former;
mod member;

use crate::authenticator::AuthenticatorLinks;
use crate::egress::{Egress, EgressStart};
use crate::executor::Executor;
use crate::gateway::{Gateway, GatewayLinks};
use crate::openings::admin_start;
use crate::restart::{Loaded, Restart, StartRefusal, load};
use crate::sequencer::{NextRecord, Sequencer};
use crate::session::Sessioned;
use crate::shadow::{Shadow, ShadowLinks, ShadowNews, ShadowPorts};
use crate::snapshot::CHUNK_BYTES;
use crate::wires::{Outside, Wires};
use alloc::vec;
use alloc::vec::Vec;
pub use former::assemble_former_member;
use gavel_contract::{
    Clock, Codec, Egress as EgressPort, FileStore, Ingress, LogReader, LogStore, Machine,
    MemoryLine, Outbox, Plan, SegmentNo,
};
use gavel_journal::recovery::Recovered;
use gavel_journal::{Journal, JournalLinks, JournalStart};
use gavel_link::{
    Counter, CounterWriter, Flag, FlagWriter, LogPosition, Reader, Watermark, Writer, watermark,
};
use gavel_types::{Command, Index, LogRecord, Nanos, Report, SessionSlot, SymbolId, Term};
use gavel_wire::server::TermRun;
pub use member::{Life, Member, MemberAssembled, MemberFound, MemberRim, assemble_member};

/// The one term of a single node. Those of a cluster are higher, so that their logs are told apart.
pub const SINGLE_NODE_TERM: Term = Term(1);

/// The rim of one node.
#[derive(Debug)]
pub struct Ports<S, I, E, R, F, C> {
    /// Where the log is written.
    pub store: S,
    /// Reads the log, also while it is written.
    pub log: R,
    /// Files beside the log.
    pub files: F,
    /// Packs them.
    pub codec: C,
    /// Clients' bytes in.
    pub ingress: I,
    /// Clients' bytes out.
    pub egress: E,
}

/// A node, ready to run.
pub struct Assembly<M, S, I, E, R, F, C, N>
where
    S: LogStore,
{
    /// Reads clients.
    pub gateway: Gateway<I>,
    /// Stamps commands.
    pub sequencer: Sequencer,
    /// Makes records durable.
    pub journal: Journal<S>,
    /// Applies records.
    pub executor: Executor<M>,
    /// Sends reports.
    pub egress: Egress<E>,
    /// Writes snapshots and stores reports. Not for a hot tile.
    pub shadow: Shadow<M, R, F, C, N>,
    /// Links for monitoring and controlling the node.
    pub handles: Handles,
}

/// What a start comes to.
pub type Assembled<M, S, I, E, R, F, C, N> = Result<Assembly<M, S, I, E, R, F, C, N>, StartRefusal>;

/// The links and facts that the process uses to monitor and control the pipeline.
#[derive(Debug)]
pub struct Handles {
    /// The node's own commands.
    pub control: Writer<Command>,
    /// Set it to tell every connection that the node stops.
    pub stop: FlagWriter,
    /// Add one to ask the shadow for a snapshot now.
    pub snapshot_asked: CounterWriter,
    /// How far the log is durable.
    pub durable: Watermark,
    /// How far it is committed.
    pub commit: Watermark,
    /// How far it is applied.
    pub applied: Watermark,
    /// How far the shadow has come.
    pub shadowed: Watermark,
    /// Index of the newest snapshot.
    pub snapshot: Watermark,
    /// First segment of the log that is still needed.
    pub floor: Counter<SegmentNo>,
    /// What the shadow has to say.
    pub news: Reader<ShadowNews>,
    /// Set while intake is stopped because the disk is full.
    pub intake: Flag,
    /// What the start began with.
    pub restart: Restart,
    /// What recovery found in the log.
    pub recovered: Recovered,
    /// Live Day orders entered before today (UTC), for each symbol without trading hours.
    pub day_orders: Vec<(SymbolId, u64)>,
    /// Where memory went.
    pub memory: Vec<MemoryLine>,
    /// For an authenticator, where keys are configured: a housekeeping thread runs it.
    pub authenticator: Option<AuthenticatorLinks>,
}

/// Takes reports that recovery makes again; never full.
pub(crate) struct Restore<'a, E>(pub(crate) &'a mut Egress<E>);

impl<E: EgressPort> Outbox for Restore<'_, E> {
    fn free(&self) -> usize {
        usize::MAX
    }

    fn push(&mut self, report: Report) {
        self.0.restore(&report);
    }
}

/// Recovers the state and makes the agents of a single node: term 1, `commit` = `durable` =
/// `release`, no lease, no replicator.
/// `new_machine` is called for each machine that there is: one here, one for the shadow, and one
/// more for each damaged snapshot.
///
/// # Errors
/// [`StartRefusal`] if serving from the log as found, or under this Plan, could lose, repeat or
/// change something acknowledged.
pub fn assemble<M, S, I, E, R, F, C, N>(
    plan: &Plan,
    mut new_machine: N,
    log: &mut impl LogReader,
    incarnation: u64,
    clock: &impl Clock,
    ports: Ports<S, I, E, R, F, C>,
) -> Assembled<M, S, I, E, R, F, C, N>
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
    let began = clock.now().mono;
    let Ports { store, log: tailing, mut files, mut codec, ingress, egress: egress_port } = ports;
    let wires = Wires::alone(plan);
    let mut egress = Egress::new(plan, wires.egress, egress_port, single_node());
    let made = clock.now().mono.since(began);
    let mut loaded = load(plan, &mut new_machine, &mut files, &mut codec, clock)?;
    go_on(&mut egress, &loaded.machine);
    let recovered = loaded.replay(plan, log, &mut Restore(&mut egress), clock)?;
    if recovered.last.term > SINGLE_NODE_TERM {
        return Err(StartRefusal::Member);
    }
    let Loaded { machine, mut restart, .. } = loaded;
    restart.times.memory.0 += made;
    let start = recovered.start(incarnation)?;

    let end = NextRecord {
        next: recovered.last.index.next(),
        term: SINGLE_NODE_TERM,
        time: recovered.last.time,
    };
    let sequencer = Sequencer::new(wires.sequencer, end).with_hours(&plan.hours);
    let ports = Ports { store, log: tailing, files, codec, ingress, egress };
    let rest = Rest {
        gateway: wires.gateway,
        journal: wires.journal,
        executor: wires.executor,
        shadow: wires.shadow,
        outside: wires.outside,
        ring_bytes: wires.bytes,
    };
    let midnight = midnight(clock.now().utc);
    let found = Found { machine, restart, recovered, applied: start.durable, start, midnight };
    let mut assembly = put_together(plan, new_machine, ports, sequencer, rest, found);
    assembly.handles.control.push(admin_start(plan, incarnation));
    Ok(assembly)
}

/// Sessions of a restored state go on at their next numbers.
pub(crate) fn go_on<M: Machine, E: EgressPort>(egress: &mut Egress<E>, machine: &Sessioned<M>) {
    let state = machine.applied();
    for (slot, session) in machine.sessions().iter().enumerate() {
        egress.go_on(SessionSlot(slot as u32), session.next_number, state);
    }
}

/// The links of the agents that a single node and a member make alike.
pub(crate) struct Rest {
    pub(crate) gateway: GatewayLinks,
    pub(crate) journal: JournalLinks,
    pub(crate) executor: (Reader<LogRecord>, Writer<Report>, Writer<Nanos>),
    pub(crate) shadow: ShadowLinks,
    pub(crate) outside: Outside,
    pub(crate) ring_bytes: usize,
}

/// A state, and where its log goes on.
pub(crate) struct Found<M> {
    pub(crate) machine: Sessioned<M>,
    pub(crate) restart: Restart,
    pub(crate) recovered: Recovered,
    pub(crate) start: JournalStart,
    /// The last record that the machine has applied.
    pub(crate) applied: LogPosition,
    /// When the day of this start began (UTC).
    pub(crate) midnight: Nanos,
}

/// Makes the other agents. `ports` has egress where its port was.
pub(crate) fn put_together<M, S, I, E, R, F, C, N>(
    plan: &Plan,
    new_machine: N,
    ports: Ports<S, I, Egress<E>, R, F, C>,
    sequencer: Sequencer,
    rest: Rest,
    found: Found<M>,
) -> Assembly<M, S, I, E, R, F, C, N>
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
    let Ports { store, log, files, codec, ingress, egress } = ports;
    let Found { machine, restart, recovered, start, applied, midnight } = found;
    let (applied_in, applied) = watermark(applied);
    let block_bytes = store.buffers() * store.buffer_bytes();
    let machine_bytes = machine.memory_bytes();
    let mut day_orders = machine.day_orders(midnight);
    day_orders.retain(|(symbol, _)| plan.hours.iter().all(|hours| hours.symbol != *symbol));
    let journal = Journal::new(&plan.journal, store, start, rest.journal);
    let gateway = Gateway::new(&plan.session, rest.gateway, ingress);
    let (records, reports, ticks) = rest.executor;
    let executor = Executor::new(machine, records, reports, applied_in, ticks);
    let rim = ShadowPorts { log, files, codec };
    let shadow = Shadow::new(plan, restart.snapshot, new_machine, rim, rest.shadow);
    let (pool_bytes, conn_bytes) = egress.memory_bytes();
    let shadow_bytes = machine_bytes + plan.reports.gather_bytes_max + 2 * CHUNK_BYTES;
    let memory = vec![
        MemoryLine { what: "machine (books, sessions)", bytes: machine_bytes },
        MemoryLine { what: "rings", bytes: rest.ring_bytes },
        MemoryLine { what: "reports for retransmission", bytes: pool_bytes },
        MemoryLine { what: "connections", bytes: conn_bytes + gateway.memory_bytes() },
        MemoryLine { what: "log blocks", bytes: block_bytes },
        MemoryLine { what: "the shadow, once it follows", bytes: shadow_bytes },
    ];
    let Outside { control, stop, snapshot_asked, durable, shadowed, snapshot, floor, news, .. } =
        rest.outside;
    let Outside { intake, commit, authenticator, .. } = rest.outside;
    let handles = Handles {
        control,
        stop,
        snapshot_asked,
        durable,
        commit,
        applied,
        shadowed,
        snapshot,
        floor,
        news,
        intake,
        restart,
        recovered,
        day_orders,
        memory,
        authenticator,
    };
    Assembly { gateway, sequencer, journal, executor, egress, shadow, handles }
}

/// When the day of a time began (UTC).
pub(crate) fn midnight(time: Nanos) -> Nanos {
    const DAY_NS: u64 = 86_400_000_000_000;
    Nanos(time.0 - time.0 % DAY_NS)
}

/// The initial state of egress on a single node.
fn single_node() -> EgressStart {
    let first = TermRun { term: SINGLE_NODE_TERM, first_index: Index(1) };
    EgressStart { sender_term: SINGLE_NODE_TERM, term_runs: vec![first] }
}
