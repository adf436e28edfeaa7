//! `assemble()`: the one place where agents are made and linked. Production, benchmarks and the
//! simulator all call it, for a single node as for a cluster member.
//!
//! Inputs -> outputs: a Plan, a machine factory, a log to recover from, the ports -> agents ready
//! to run, with the log's state in the machine and its newest reports in egress.
//! Invariants: state is only ever built by recovery, so every run tests it; a single node's first
//! record after a start disconnects all sessions (SAFETY 21).
//! Limits: the Plan's.
//! Not here: threads; the replicator.

mod cluster_member;
mod inputs_and_outputs;
mod recovered_state;

pub use cluster_member::Member;
pub use inputs_and_outputs::{Assembly, Handles, MemberPorts, PortTypes, Ports, StartMode};
pub use recovered_state::{MemberFound, ReplicatorInputs};

use crate::egress::{Egress, EgressStart};
use crate::executor::Executor;
use crate::feed::FeedLinks;
use crate::first_record_of_term::admin_start;
use crate::gateway::{Gateway, Progress, ShadowLagThrottle};
use crate::restart::{Loaded, MemberLog, Restart, StartRefusal, Vouched, load, take_received};
use crate::ring_wiring::{Outside, Wires};
use crate::sequencer::{NextRecord, Sequencer, SequencerLinks};
use crate::shadow::{NewMachine, Shadow, ShadowPorts};
use crate::snapshot::CHUNK_BYTES;
use alloc::boxed::Box;
use alloc::vec;
use alloc::vec::Vec;
use cluster_member::{MemberHooks, MemberStart};
use gavel_contract::{
    Clock, Egress as EgressPort, LogReader, LogStore, Machine, MemoryLine, OrderMachine, Outbox,
    Plan,
};
use gavel_journal::recovery::Recovered;
use gavel_journal::{Journal, JournalStart, LogPoint};
use gavel_link::{LogPosition, Watermark, WatermarkWriter, Writer, watermark};
use gavel_replication::first_term;
use gavel_session::Sessioned;
use gavel_types::{
    CalendarId, FeedMessage, Index, Nanos, Report, SessionSlot, Stamp, SymbolId, Term, TermRun,
};

/// The only term of a single node. A cluster's terms are higher, which tells the two kinds of log
/// apart.
pub const SINGLE_NODE_TERM: Term = Term(1);

/// Recovers the state from the newest snapshot and `log`, and makes a node's agents.
///
/// # Errors
/// [`StartRefusal`] if serving from the log as found, or under this Plan, could lose, repeat or
/// change something acknowledged.
pub fn assemble<M: OrderMachine, P: PortTypes>(
    plan: &Plan,
    mut new_machine: NewMachine<M>,
    log: &mut impl LogReader,
    incarnation: u64,
    clock: &impl Clock,
    ports: Ports<P>,
    mode: StartMode<'_, P>,
) -> Result<Assembly<M, P>, StartRefusal> {
    let Ports { store, log: tailing, mut files, mut codec, ingress, egress } = ports;
    if let StartMode::Member { vote, .. } = mode {
        take_received(plan, &mut files, log, vote)?;
    }
    let mut loaded = load(plan, &mut new_machine, &mut files, &mut codec, clock)?;

    let began = clock.now().mono;
    let (wires, role) =
        Role::wire(plan, mode, || cluster_member::points(plan, &mut files, log, loaded.point));
    let authority =
        (wires.outside.commit.clone(), wires.egress.speaker.as_ref().map(|it| it.lease.clone()));
    let feed = plan.feed.map(|feed| FeedLinks::new(&feed, &loaded.machine.feed(), authority));
    let (mut feed, to_feed) = feed.unzip();
    let mut egress = Egress::new(plan, wires.egress, egress, role.egress_start());
    for (slot, session) in (0..).map(SessionSlot).zip(loaded.machine.sessions()) {
        egress.go_on(slot, session.next_number, loaded.machine.applied());
    }
    loaded.restart.times.memory.0 += clock.now().mono.since(began);

    let out = Regenerated { egress: &mut egress, feed: feed.as_mut() };
    let replay = Replay { plan, log, clock, incarnation, loaded: &mut loaded, out };
    let Replayed { recovered, start, applied, sequencer, marks, member } = match role {
        Role::Single => replay.single(wires.sequencer)?,
        Role::FormerMember(vote, marks) => replay.former_member(wires.sequencer, vote, marks)?,
        Role::Member(start) => start.replay(replay, wires.sequencer)?,
    };

    let Loaded { machine, restart, .. } = loaded;
    let day_orders = day_orders(plan, &machine, clock.now().utc);
    let mut gateway = Gateway::new(&plan.session, wires.gateway, ingress);
    let ring_bytes = wires.bytes + to_feed.as_ref().map_or(0, Writer::memory_bytes);
    let mut memory = memory(plan, &machine, ring_bytes, &egress, gateway.memory_bytes(), &store);
    let history =
        |it: &FeedLinks| MemoryLine { what: "the feed's history", bytes: it.memory_bytes() };
    memory.extend(feed.as_ref().map(history));
    let mut journal = Journal::new(&plan.journal, store, start, wires.journal);
    marks.into_iter().for_each(|marks| journal.tell_marks(marks));
    let (applied_in, applied) = watermark(applied);
    let (records, reports, ticks) = wires.executor;
    let mut executor = Executor::new(machine, records, reports, applied_in, ticks);
    to_feed.into_iter().for_each(|ring| executor.publish_to(ring));
    let sessions = plan.session.places() as usize;
    gateway.hold_for(executor.tell_answers(sessions), sessions);
    let shadow_ports = ShadowPorts { log: tailing, files, codec };
    let shadow = Shadow::new(plan, restart.snapshot, new_machine, shadow_ports, wires.shadow);
    journal.pack_while(shadow.may_pack());
    let [taken, given] = sequencer.counters();
    let worked = executor.worked();
    let shadow_lag = ShadowLagThrottle::new(wires.outside.shadowed.clone(), shadow.is_following());
    gateway.pace_by(Progress { taken, given, applied: applied.clone(), worked, shadow_lag });
    let handles = handles(wires.outside, applied, (restart, recovered), day_orders, memory);
    let handles = Handles { feed, ..handles };
    let mut node =
        Assembly { gateway, sequencer, journal, executor, egress, shadow, handles, member: None };
    match member {
        Some((member, hooks)) => hooks.attach(&mut node, member),
        None => node.handles.control.push(admin_start(plan, incarnation)),
    }
    Ok(node)
}

/// A [`StartMode`], with the links that only that mode has.
enum Role<'a, P: PortTypes> {
    Single,
    /// The last vote, and the watermark on which the journal publishes its durable blocks.
    FormerMember(Vouched, WatermarkWriter),
    Member(Box<MemberStart<'a, P>>),
}

impl<'a, P: PortTypes> Role<'a, P> {
    /// Makes a mode's links. `points` finds the places from which a member's log can be read.
    fn wire(
        plan: &Plan,
        mode: StartMode<'a, P>,
        points: impl FnOnce() -> Vec<LogPoint>,
    ) -> (Wires, Self) {
        match mode {
            StartMode::Single => (Wires::alone(plan), Self::Single),
            StartMode::FormerMember(vote) => {
                let (wires, marks) = Wires::former(plan);
                (wires, Self::FormerMember(vote, marks))
            }
            StartMode::Member { cluster, ports, vote } => {
                let (wires, start) = MemberStart::new(plan, cluster, ports, vote, points());
                (wires, Self::Member(Box::new(start)))
            }
        }
    }

    /// Egress sends nothing until it knows the first record of a term. A member starts without one,
    /// because it does not yet know who leads.
    fn egress_start(&self) -> EgressStart {
        let first = TermRun { term: SINGLE_NODE_TERM, first_index: Index(1) };
        match self {
            Self::Single => EgressStart { sender_term: SINGLE_NODE_TERM, term_runs: vec![first] },
            Self::FormerMember(..) => EgressStart { sender_term: Term(0), term_runs: vec![] },
            Self::Member(_) => EgressStart { sender_term: SINGLE_NODE_TERM, term_runs: vec![] },
        }
    }
}

/// Puts what a replay makes again into egress's retransmission windows and the feed's history.
struct Regenerated<'a, E> {
    egress: &'a mut Egress<E>,
    feed: Option<&'a mut FeedLinks>,
}

impl<E: EgressPort> Outbox for Regenerated<'_, E> {
    const KEEPS_MESSAGES: bool = true;

    fn free(&self) -> usize {
        usize::MAX
    }

    fn push(&mut self, report: Report) {
        self.egress.restore(&report);
    }

    fn message(&mut self, message: &FeedMessage) {
        self.feed.iter_mut().for_each(|feed| feed.restore(message));
    }
}

/// Applies the log after the snapshot.
struct Replay<'a, M, E, L, C> {
    plan: &'a Plan,
    log: &'a mut L,
    clock: &'a C,
    incarnation: u64,
    loaded: &'a mut Loaded<M>,
    out: Regenerated<'a, E>,
}

/// Where the log continues after a replay.
struct Replayed<P: PortTypes> {
    recovered: Recovered,
    start: JournalStart,
    /// The last record that the machine has applied.
    applied: LogPosition,
    sequencer: Sequencer,
    /// Set if the log can contain truncations; the journal publishes its durable blocks there.
    marks: Option<WatermarkWriter>,
    member: Option<(Member<P>, MemberHooks)>,
}

impl<M: OrderMachine, E: EgressPort, L: LogReader, C: Clock> Replay<'_, M, E, L, C> {
    fn single<P: PortTypes>(mut self, links: SequencerLinks) -> Result<Replayed<P>, StartRefusal> {
        let recovered = self.loaded.replay(self.plan, self.log, &mut self.out, self.clock)?;
        if recovered.last.term > SINGLE_NODE_TERM {
            return Err(StartRefusal::Member);
        }
        let last = Stamp { term: SINGLE_NODE_TERM, ..recovered.last };
        self.leading(links, recovered, last, None)
    }

    fn former_member<P: PortTypes>(
        mut self,
        links: SequencerLinks,
        vote: Vouched,
        marks: WatermarkWriter,
    ) -> Result<Replayed<P>, StartRefusal> {
        let MemberLog { recovered, applied, .. } = self.member_log((Some(vote), true), 1)?;
        // If the log's term is above the last vote's, an earlier start already ran alone: keep that
        // term. Otherwise begin a new history, with a term that the cluster never used.
        let term = match applied.term > vote.term {
            true => applied.term,
            false => first_term(vote.term, self.clock.now().utc),
        };
        self.out.egress.lead_alone(TermRun { term, first_index: applied.index.next() });
        self.leading(links, recovered, Stamp { term, ..applied }, Some(marks))
    }

    /// Replays a log that a cluster wrote. The arguments are those of [`Loaded::replay_member`].
    fn member_log(
        &mut self,
        vote: (Option<Vouched>, bool),
        newest_max: usize,
    ) -> Result<MemberLog, StartRefusal> {
        let Self { plan, log, clock, loaded, out, .. } = self;
        let log = loaded.replay_member(plan, *log, vote, newest_max, out, *clock)?;
        out.egress.restore_runs(loaded.machine.term_runs());
        Ok(log)
    }

    /// Continues the log after `last`, in its term, without a replicator.
    fn leading<P: PortTypes>(
        &self,
        links: SequencerLinks,
        recovered: Recovered,
        last: Stamp,
        marks: Option<WatermarkWriter>,
    ) -> Result<Replayed<P>, StartRefusal> {
        let start = recovered.start(self.incarnation)?;
        let sequencer = Sequencer::new(links, after(last)).with_hours(&self.plan.hours);
        Ok(Replayed { recovered, applied: start.durable, start, sequencer, marks, member: None })
    }
}

fn after(last: Stamp) -> NextRecord {
    NextRecord { next: last.index.next(), term: last.term, time: last.time }
}

/// Counts the live Day orders from before today (UTC), for each symbol without trading hours.
fn day_orders(
    plan: &Plan,
    machine: &Sessioned<impl OrderMachine>,
    now: Nanos,
) -> Vec<(SymbolId, u64)> {
    const DAY_NS: u64 = 86_400_000_000_000;
    let mut counts = machine.machine().day_orders(Nanos(now.0 - now.0 % DAY_NS));
    counts.retain(|(symbol, _)| machine.reference_data().calendar_of(*symbol) == CalendarId::NONE);
    counts.retain(|(symbol, _)| plan.hours.iter().all(|hours| hours.symbol != *symbol));
    counts
}

fn memory(
    plan: &Plan,
    machine: &impl Machine,
    ring_bytes: usize,
    egress: &Egress<impl EgressPort>,
    gateway_bytes: usize,
    store: &impl LogStore,
) -> Vec<MemoryLine> {
    let machine_bytes = machine.memory_bytes();
    let (pool_bytes, conn_bytes) = egress.memory_bytes();
    let shadow_bytes = machine_bytes + plan.reports.memory_bytes() + 2 * CHUNK_BYTES;
    vec![
        MemoryLine { what: "machine (books, sessions)", bytes: machine_bytes },
        MemoryLine { what: "rings", bytes: ring_bytes },
        MemoryLine { what: "reports for retransmission", bytes: pool_bytes },
        MemoryLine { what: "connections", bytes: conn_bytes + gateway_bytes },
        MemoryLine { what: "log blocks", bytes: store.buffers() * store.buffer_bytes() },
        MemoryLine { what: "the shadow, once it follows", bytes: shadow_bytes },
    ]
}

fn handles(
    outside: Outside,
    applied: Watermark,
    (restart, recovered): (Restart, Recovered),
    day_orders: Vec<(SymbolId, u64)>,
    memory: Vec<MemoryLine>,
) -> Handles {
    let Outside { control, stop, snapshot_asked, durable, commit, intake, .. } = outside;
    let Outside { shadowed, snapshot, floor, news, authenticator, .. } = outside;
    Handles {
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
        authenticator: Some(authenticator),
        feed: None,
    }
}
