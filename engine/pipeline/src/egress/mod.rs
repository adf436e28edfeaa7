//! Egress: reports out to clients, no sooner than `release`.
//!
//! Inputs -> outputs: `executor_to_egress` (gated by `release`), `gateway_to_egress` -> bytes on
//! connections, `egress_to_gateway`.
//! Invariants: no report is encoded or sent before `release` has passed its record; every send
//! carries the lease's deadline; a slow reader is disconnected, never waited for; a retransmission
//! gets only its fair share of sends.
//! Limits: [`REPORTS_PER_CYCLE`], [`REQUESTS_PER_CYCLE`]; the retransmission pool, the pages of
//! stored reports; the lag of one connection.
//! Not here: reading from clients, session rules, the content of reports.
//! Source: FIXP 1.1, recoverable server flow.

mod closing;
mod connection;
mod connection_ack_rule;
mod leadership;
mod partial_frame;
mod past_fills;
mod report_dispatch;
mod requests_from_gateway;
mod resend;
mod resend_window;
mod send_batch;
mod send_scheduler;
mod stored_report_fetch;
#[cfg(test)]
mod tests;

use crate::connection_events::{FromEgress, ToEgress};
use crate::counters::{CountingPort, ReportCounts};
use crate::timer_scan::TimerScan;
use alloc::collections::VecDeque;
use alloc::vec;
use alloc::vec::Vec;
use connection::{Link, LinkState, Pumped};
use gavel_contract::{
    AT_ONCE, Agent, Deadline, Egress as Port, MemberAddress, NEVER, Now, Plan, RetransmitPlan,
};
use gavel_link::{ControlWatch, Reader, Watermark, Writer};
use gavel_types::limits::{MD_PARTS_MAX, OPERATORS_MAX};
use gavel_types::{ConnId, Index, Nanos, Report, ReportBody, ReportNo, SessionSlot, Term, planted};
use gavel_wire::server::{self, MAX_SERVER_FRAME_BYTES, Stamps, TermRun};
pub use leadership::SpeakerLinks;
use resend_window::Windows;
pub use stored_report_fetch::FetchLinks;
use stored_report_fetch::Pages;

/// Most reports encoded in one duty cycle: more than the executor makes in one, so that a backlog
/// shrinks.
pub const REPORTS_PER_CYCLE: usize = 3 * crate::WORK_PER_CYCLE as usize / 2;
/// Most requests of the gateway handled in one duty cycle.
pub const REQUESTS_PER_CYCLE: usize = 64;
/// Most connections whose heartbeat is looked at in one duty cycle, and most that are sent one.
const BEAT_SLOTS_PER_CYCLE: usize = 64;
const BEATS_PER_CYCLE: usize = 4;
/// Without a lease, a heartbeat is tried again after this time (ns).
const MUTE_RETRY_NS: u64 = 1_000_000;
/// How long a closing connection has to read its pending output (ns).
const DRAIN_NS: u64 = 1_000_000_000;
/// A client that is catching up and reads nothing for this long is disconnected (ns).
const STALL_NS: u64 = 5_000_000_000;
/// A client that reads nothing for this long returns its page if others are waiting (ns).
const HOLD_NS: u64 = 5_000_000;
/// Bytes that a retransmission copies at once, and room for the last frame to grow.
const COPY_BYTES: usize = (32 << 10) + server::RETOLD_GROWTH_MAX;
/// Room for a whole chunk of a window, so that a client without receive times needs no more sends.
const SCRATCH_BYTES: usize = 64 << 10;
/// Longest unsequenced message: EstablishmentAck with its term runs.
const CONTROL_FRAME_BYTES_MAX: usize = 1_536;

const _: () = assert!(CONTROL_FRAME_BYTES_MAX < connection::CONTROL_BYTES);
const _: () = assert!(SCRATCH_BYTES >= MAX_SERVER_FRAME_BYTES);

/// What egress starts with.
#[derive(Clone, Debug)]
pub struct EgressStart {
    /// Term in which this node leads.
    pub sender_term: Term,
    /// The log's terms so far, this one included.
    pub term_runs: Vec<TermRun>,
}

/// Egress's links to other agents.
#[derive(Debug)]
pub struct EgressLinks {
    /// From the executor.
    pub reports: Reader<Report>,
    /// From the gateway.
    pub requests: Reader<ToEgress>,
    /// To the gateway.
    pub events: Writer<FromEgress>,
    /// Up to where reports may leave.
    pub release: Watermark,
    /// To and from the shadow, if reports are stored.
    pub stored: Option<FetchLinks>,
    /// Leadership and lease; None on a single node.
    pub speaker: Option<SpeakerLinks>,
}

/// Sends reports.
#[derive(Debug)]
pub struct Egress<P> {
    links: EgressLinks,
    /// Session resets from the executor after a repair.
    pub(crate) resets: Option<Reader<crate::standby_state_repair::Reset>>,
    /// An empty ring, which has the place of the reports' ring while that is read.
    stand_in: Option<Reader<Report>>,
    port: CountingPort<P>,
    counts: ReportCounts,
    /// First and last record whose reports this duty cycle took.
    released: Option<(Index, Index)>,
    /// The highest `release` so far. `release` falls while a change of voters is being stored, but
    /// the reports that it let into the windows stay there.
    release_max: Index,
    start: EgressStart,
    /// The members' addresses, for redirecting clients.
    members: Vec<MemberAddress>,
    /// The first record whose reports are sent. Earlier reports are only kept for retransmission.
    live_from: Index,
    lag_max_bytes: u64,
    windows: Windows,
    /// By connection slot.
    conns: Vec<Link>,
    /// By connection slot: when a heartbeat is due (monotone), or never.
    beat_at: Vec<Nanos>,
    /// By connection slot: the heartbeat interval (ns).
    beat_every: Vec<u64>,
    /// By session slot: the connection slot that carries the session.
    carriers: Vec<Option<u32>>,
    /// By session slot: the index of the record that began the session, or of the state that it was
    /// restored from.
    begun: Vec<Index>,
    /// By session: the record of its newest TransferReport.
    transfers: Vec<Index>,
    /// The record of the newest TransferReport that waits for its commit.
    awaited: Option<Index>,
    /// Connection slots with something to send at once, and those that take turns
    /// (send_scheduler.rs).
    dirty: VecDeque<u32>,
    deferred: VecDeque<u32>,
    /// The record of the last report, and how many of its reports were taken.
    record: (Index, usize),
    /// The last record with notices, and how many connections at the end of `deferred` get them.
    shuffled: (Index, usize),
    /// The connection slots of clients that wait for disks under any rule, and some that did.
    on_disk: Vec<u32>,
    has_feed: bool,
    pages: Pages,
    beats: TimerScan,
    /// Connection slots from here on have never had a session.
    slots_used: usize,
    /// When the next duty cycle is due without new input (monotone).
    timer_at: Nanos,
    control_watch: ControlWatch,
    /// The monotone time of this duty cycle.
    now: Nanos,
    parts: Vec<Report>,
    scratch: Vec<u8>,
    #[cfg(feature = "mutate")]
    mutation: Option<crate::Mutation>,
}

/// What remains to be sent after a connection's turn.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Left {
    Nothing,
    /// Output remains, and the socket would accept it.
    More,
    /// Output remains, but cannot be sent now.
    Blocked,
}

impl<P: Port> Egress<P> {
    /// Allocates all the memory that egress will use.
    #[must_use]
    pub fn new(plan: &Plan, mut links: EgressLinks, port: P, mut start: EgressStart) -> Self {
        start.term_runs.reserve(leadership::RUNS_KEPT);
        let is_alone = links.speaker.is_none();
        assert!(plan.lease_ms == 0 || !is_alone, "a lease needs a cluster to grant it");
        let connections = plan.session.connections() as usize;
        let sessions = plan.session.places() as usize;
        // The chunks for operators' sessions come on top of the configured pool.
        let more_bytes = 2 * OPERATORS_MAX as usize * plan.retransmit.chunk_bytes;
        let pool_bytes = plan.retransmit.pool_bytes + more_bytes;
        let retransmit = RetransmitPlan { pool_bytes, ..plan.retransmit };
        let pages = Pages::new(links.stored.take(), plan.reports.pages, connections);
        Self {
            links,
            port: CountingPort { port, sent_bytes: 0, sends: 0 },
            counts: ReportCounts::default(),
            released: None,
            release_max: Index(0),
            resets: None,
            stand_in: Some(gavel_link::ring(1).1),
            start,
            members: leadership::addresses(&plan.members),
            live_from: if is_alone { Index(0) } else { leadership::NOTHING },
            lag_max_bytes: plan.retransmit.lag_max_bytes as u64,
            windows: Windows::new(&retransmit, sessions, MAX_SERVER_FRAME_BYTES),
            conns: (0..connections).map(|_| Link::new()).collect(),
            beat_at: vec![NEVER; connections],
            beat_every: vec![0; connections],
            carriers: vec![None; sessions],
            begun: vec![Index(0); sessions],
            transfers: vec![Index(0); sessions],
            awaited: None,
            dirty: VecDeque::with_capacity(connections),
            deferred: VecDeque::with_capacity(connections),
            record: (Index(0), 0),
            shuffled: (Index(0), 0),
            on_disk: Vec::with_capacity(connections),
            has_feed: plan.feed.is_some(),
            pages,
            beats: TimerScan::new(),
            slots_used: 0,
            timer_at: AT_ONCE,
            control_watch: ControlWatch::default(),
            now: Nanos(0),
            parts: Vec::with_capacity(MD_PARTS_MAX),
            scratch: vec![0; SCRATCH_BYTES],
            #[cfg(feature = "mutate")]
            mutation: None,
        }
    }

    /// Plants a bug, to test the simulator's checkers.
    #[cfg(feature = "mutate")]
    pub fn plant(&mut self, mutation: crate::Mutation) {
        self.mutation = Some(mutation);
    }

    /// Stores a regenerated report for retransmission, without sending it.
    pub fn restore(&mut self, report: &Report) {
        if report.is_sequenced() {
            // The envelope is stamped again when the report is sent.
            self.store(report, &Stamps::alone(self.start.sender_term, report.stamp.index));
        } else if let Ok(ReportBody::NegotiationAccepted(body)) = report.parse() {
            self.begin(body.slot, report.stamp.index);
        }
    }

    /// Continues a restored session at report number `next`. `state` is the index of the restored
    /// state.
    pub(crate) fn go_on(&mut self, slot: SessionSlot, next: ReportNo, state: Index) {
        self.begun[slot.0 as usize] = state;
        self.windows.begin(slot, next);
    }

    /// Bytes held: (retransmission pool, connections).
    #[must_use]
    pub fn memory_bytes(&self) -> (usize, usize) {
        let conns = self.conns.capacity() * Link::MEMORY_BYTES
            + self.beat_at.capacity() * size_of::<Nanos>()
            + self.beat_every.capacity() * size_of::<u64>()
            + self.carriers.capacity() * size_of::<Option<u32>>()
            + (self.begun.capacity() + self.transfers.capacity()) * size_of::<Index>()
            + (self.dirty.capacity() + self.deferred.capacity()) * size_of::<u32>();
        let pool = self.windows.memory_bytes() + self.pages.memory_bytes();
        (pool + self.scratch.capacity(), conns)
    }

    /// The current envelope values. On a single node `commit` equals `release`.
    #[inline]
    fn stamps(&self, release: Index) -> Stamps {
        let sender_term = self.start.sender_term;
        match &self.links.speaker {
            None => Stamps::alone(sender_term, release),
            Some(speaker) => Stamps {
                sender_term,
                commit: speaker.commit.index(),
                held: Some(speaker.held.index()),
                by_memory: Index(speaker.by_memory.read()),
            },
        }
    }

    /// Returns the connection's slot, opening it on first use. Returns None if the connection was
    /// already released: its logged close can overtake queued requests from the gateway.
    fn open(&mut self, conn: ConnId) -> Option<u32> {
        let at = conn.0 as u32;
        let link = &mut self.conns[at as usize];
        // Connection ids within a slot only rise, and a free slot keeps its last id.
        if link.state == LinkState::Free && conn > link.conn {
            link.conn = conn;
            link.state = LinkState::Open;
        }
        assert!(link.conn >= conn, "a connection's slot is not reused before its release");
        (link.conn == conn && link.state != LinkState::Free).then_some(at)
    }

    /// The link of a connection that awaits the machine's answer.
    fn open_for_answer(&mut self, conn: ConnId) -> u32 {
        self.open(conn).expect("a connection is not let go before the machine has answered it")
    }

    /// Queues an unsequenced message; a client that leaves too many unread is cut off.
    fn say(&mut self, at: u32, encode: impl FnOnce(&mut [u8]) -> usize) {
        let deadline = self.links.deadline();
        let link = &mut self.conns[at as usize];
        if link.state.has_terminated() {
            return;
        }
        if !link.has_room() && link.state == LinkState::Open {
            // Many requests arrived at once: send now to free space. The result can be ignored,
            // because the connection's next turn meets any error again.
            link.pump(self.now, deadline, &self.windows, &mut self.scratch, &mut self.port);
        }
        self.conns[at as usize].needs_lease = true;
        if self.conns[at as usize].say(encode) {
            self.mark(at);
        } else {
            self.cut_off(at, false);
        }
    }

    fn unbind(&mut self, at: u32) {
        self.beat_at[at as usize] = NEVER;
        if let Some((slot, _)) = self.conns[at as usize].live {
            let carrier = &mut self.carriers[slot.0 as usize];
            if *carrier == Some(at) {
                *carrier = None;
            }
        }
    }

    fn release(&mut self, at: u32) {
        self.take_page_back(at);
        let link = &mut self.conns[at as usize];
        let conn = link.conn;
        link.let_go();
        self.port.finish(conn);
        self.links.events.push(FromEgress::Released { conn });
    }

    /// The connection that carries the session.
    fn carrier(&self, slot: SessionSlot) -> Option<u32> {
        self.carriers[slot.0 as usize]
    }

    /// Sends on one connection.
    fn pump(&mut self, at: u32, now: Nanos) -> Left {
        // Read the lease's deadline just before sending (SAFETY 10).
        let mut deadline = self.links.deadline();
        let link = &mut self.conns[at as usize];
        if matches!(link.state, LinkState::Free | LinkState::Stuck) {
            return Left::Nothing;
        }
        if !link.needs_lease {
            deadline = Deadline::Never;
        }
        if matches!(deadline, Deadline::At(until) if now >= until) {
            return self.await_lease(at, now);
        }
        let lag = link.live.map_or(0, |(slot, cursor)| self.windows.lag_bytes(slot, &cursor));
        let is_late = lag > self.lag_max_bytes;
        if is_late && link.state == LinkState::Open && !link.is_catching_up {
            self.cut_off(at, false);
            return Left::Nothing;
        }
        link.is_catching_up &= is_late || link.resend.is_some() || link.behind.is_some();
        let pumped = link.pump(now, deadline, &self.windows, &mut self.scratch, &mut self.port);
        self.after_pump(at, now, pumped)
    }

    fn after_pump(&mut self, at: u32, now: Nanos, pumped: Pumped) -> Left {
        let link = &mut self.conns[at as usize];
        let is_stalled =
            pumped == Pumped::Full && link.is_catching_up && now.since(link.moved_at) > STALL_NS;
        let lost = match pumped {
            Pumped::Stuck { broken } => Some(broken),
            Pumped::Waiting if self.pages.is_off() => Some(false),
            _ => is_stalled.then_some(false),
        };
        if let Some(broken) = lost {
            self.cut_off(at, broken);
            let is_closing = matches!(self.conns[at as usize].state, LinkState::Closing { .. });
            return if is_closing { Left::More } else { Left::Nothing };
        }
        // The delay is the node's, so it does not count against the client's lag limit.
        link.is_catching_up |= pumped == Pumped::Waiting;
        if pumped == Pumped::Full {
            self.share(at, now);
        }
        if !self.pages.is_off() {
            self.provide(at, pumped);
        }
        if self.conns[at as usize].fills.is_some()
            && let Some(left) = self.go_on_with_fills(at, now, pumped)
        {
            return left;
        }
        if pumped == Pumped::Idle {
            self.put_off_beat(at, now);
        }
        match self.conns[at as usize].state {
            LinkState::Closing { .. } => self.drain(at, now, pumped),
            _ => match pumped {
                Pumped::Full => Left::Blocked,
                Pumped::More => Left::More,
                _ => Left::Nothing,
            },
        }
    }

    /// Starts the interval of a connection's heartbeat anew, if it has one.
    #[inline]
    fn put_off_beat(&mut self, at: u32, now: Nanos) {
        if self.beat_at[at as usize] != NEVER {
            self.beat_at[at as usize] = Nanos(now.0 + self.beat_every[at as usize]);
        }
    }

    /// FIXP: Sequence when nothing else was sent within the interval.
    #[cold]
    fn beat(&mut self, now: Nanos) {
        let is_mute = self.is_mute(now);
        let mut beats = 0;
        for _ in 0..BEAT_SLOTS_PER_CYCLE {
            let Some(at) = self.beats.next(self.slots_used, now) else { return };
            if now < self.beat_at[at] {
                self.beats.note(self.beat_at[at]);
                continue;
            }
            let pause_ns = if is_mute { MUTE_RETRY_NS } else { self.beat_every[at] };
            self.beat_at[at] = Nanos(now.0 + pause_ns);
            self.beats.note(self.beat_at[at]);
            let link = &self.conns[at];
            if !is_mute
                && !link.is_resending()
                && let Some((slot, cursor)) = link.live
                && cursor.number == self.windows.next(slot)
            {
                self.say(at as u32, |out| server::sequence(cursor.number, out));
                beats += 1;
                if beats == BEATS_PER_CYCLE {
                    return;
                }
            }
        }
    }
}

impl<P: Port> Egress<P> {
    #[inline(always)]
    fn has_control_input(&self) -> bool {
        self.control_watch.has_input(|| {
            self.links.requests.has_news()
                || self.pages.are_back()
                || self.port.has_news()
                || self.links.speaker.as_ref().is_some_and(SpeakerLinks::have_news)
                || self.resets.as_ref().is_some_and(Reader::has_news)
        })
    }
}

impl<P: Port> Agent for Egress<P> {
    fn name(&self) -> &'static str {
        "egress"
    }

    #[inline(always)]
    fn due_at(&mut self, _: Nanos) -> Nanos {
        let is_released = |report: &Report| {
            report.stamp.index <= self.links.release.index() || planted!(self, ReleaseIgnored)
        };
        let has_input =
            self.links.reports.peek().is_some_and(is_released) || self.has_control_input();
        if has_input { AT_ONCE } else { self.timer_at }
    }

    #[inline(always)]
    fn duty_cycle(&mut self, now: Now) -> usize {
        let now = now.mono;
        self.now = now;
        let mut work = 0;
        let has_control_input = self.has_control_input();
        if has_control_input {
            work += self.take_requests(now) + self.port.take_news();
            while let Some((slot, next, state)) = self.resets.as_mut().and_then(Reader::pop) {
                self.begin(slot, state);
                self.go_on(slot, next, state);
            }
        }
        work += self.take_reports(now);
        if has_control_input && self.pages.are_back() {
            work += self.take_pages(now);
        }
        work += self.pump_all(now);
        work += self.send_pages();
        if now >= self.beats.due_at() {
            self.beat(now);
        }
        self.tell_need_of_disk();
        // Nothing announces room in a socket, a lease or a gate that opens, so those are polled.
        let is_polling =
            !self.dirty.is_empty() || !self.deferred.is_empty() || self.awaited.is_some();
        self.timer_at = if is_polling { AT_ONCE } else { self.beats.due_at() };
        work
    }
}
