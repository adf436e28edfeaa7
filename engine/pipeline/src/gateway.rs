//! The gateway: clients' bytes in, commands out.
//!
//! Inputs -> outputs: the transport's reading half, `egress_to_gateway`,
//! `authenticator_to_gateway`, leadership changes in a cluster (leadership.rs) ->
//! `gateway_to_sequencer`, `gateway_to_egress`, `gateway_to_authenticator`.
//! Invariants: frames are handled in the order of their arrival (arrival_order.rs), and only when
//! they fit downstream (input_quota.rs); input is never dropped; a connection is closed only after
//! egress has released it; malformed input affects only its own connection; a throttled message
//! uses up its sequence number and is logged as refused.
//! Limits: [`BACKLOG_QUOTA`], [`READ_BYTES_MAX`] a read, [`HELD_BYTES`] of partial input a
//! connection, `connections_max`. At that limit, a connection without a session gives way to a new
//! one. A few spare connections accept operators' sessions only, so a full venue can still be
//! administered.
//! The way of an order: `Gateway::take_turns` -> `Handler::read_frame` -> the queue ->
//! `Handler::turn` -> `Handler::frames` -> `Handler::on_frame` -> `Handler::submit`.
//! Not here: stamping, matching, waiting for the disk; detecting duplicates (the machine).

mod admin_api_requests;
mod arrival_order;
mod authentication;
mod challenge;
mod connection;
mod connection_events;
mod decode;
mod frame_dispatch;
mod frame_reader;
mod input_quota;
mod leadership;
mod mass_quotes;
mod pause_during_mass_cancel;
mod pending_logons;
mod ready_connections;
mod shadow_lag_throttle;
#[cfg(test)]
mod tests;
mod timeouts_and_shutdown;

pub use arrival_order::Waited;
pub use authentication::AuthenticatorRings;
pub use frame_reader::READ_BYTES_MAX;
pub(crate) use input_quota::Progress;
pub use ready_connections::{BACKLOG_QUOTA, CANCEL_QUOTA, HOLD_UP_NS_MAX};
pub(crate) use shadow_lag_throttle::ShadowLagThrottle;

use crate::connection_events::{FromEgress, Plaintext, ToAuthenticator, ToEgress};
use crate::counters::GatewayCounts;
use crate::session_rate_limit::Throttle;
use crate::timer_scan::TimerScan;
use alloc::boxed::Box;
use alloc::collections::VecDeque;
use alloc::vec::Vec;
use challenge::Challenge;
use connection::{Conn, Connections, Life};
use frame_reader::{LONG_READS_MAX, long_buffers};
use gavel_contract::{AT_ONCE, Agent, Ingress, IngressEvent, Now, SessionPlan};
use gavel_link::{ControlWatch, Flag, Reader, Writer};
use gavel_replication::Standing;
use gavel_types::limits::{GATEWAY_ROOM_MIN, SPARE_CONNECTIONS};
use gavel_types::{Command, ConnId, Nanos};
use gavel_wire::acceptor::{Acceptor, Limits, NO_ROOM};
use gavel_wire::frame::MAX_CLIENT_FRAME_BYTES;
use input_quota::{InputBudget, QUANTUM_MAX};
use leadership::LeaderState;
use pause_during_mass_cancel::Holds;
use pending_logons::{PendingLogon, PendingLogons};
use ready_connections::Queue;

/// Most buffered input per connection: a partial frame, or frames that arrived before the session
/// was established.
pub const HELD_BYTES: usize = 4_096;
/// Below this many free slots, spare connections not yet proven to be an operator's are closed.
const SPARE_LEFT_MIN: usize = SPARE_CONNECTIONS as usize / 2;
/// Most news of the transport that one duty cycle takes.
const NEWS_PER_CYCLE: usize = 4;

const _: () = assert!(HELD_BYTES >= MAX_CLIENT_FRAME_BYTES);

/// The gateway's links to other agents.
#[derive(Debug)]
pub struct GatewayLinks {
    /// To the sequencer.
    pub commands: Writer<Command>,
    /// To egress.
    pub requests: Writer<ToEgress>,
    /// From egress.
    pub events: Reader<FromEgress>,
    /// To the authenticator and back. Without one, keys can never be required.
    pub authenticator: Option<AuthenticatorRings>,
    /// Set while intake is stopped because the disk is full.
    pub intake: Flag,
    /// Set when the node is stopping.
    pub stop: Flag,
    /// Leadership changes from the replicator; None on a single node.
    pub standing: Option<Reader<Standing>>,
}

/// Reads clients.
#[derive(Debug)]
pub struct Gateway<P> {
    conns: Connections,
    handler: Handler<P>,
    limits: Limits,
    /// The limit on ordinary connections, and how many are open. The others are spare ones.
    ordinary_max: u32,
    ordinary: u32,
    pending: PendingLogons,
    /// While keys are not required, clients on other hosts need none either.
    is_open_to_all: bool,
    plaintext: Plaintext,
    /// The connections' keep-alive and establish timeouts.
    timers: TimerScan,
}

/// What the connections share. It is apart from their table, so that it can work on one in place.
#[derive(Debug)]
struct Handler<P> {
    links: GatewayLinks,
    leader_state: LeaderState,
    port: P,
    /// The slots of the connections that have had an event, such as new input or an answer.
    woken: VecDeque<u32>,
    queue: Queue,
    /// The number of reads so far.
    reads: u64,
    /// The number of frames and ends of streams that this duty cycle has handled.
    handled: usize,
    /// The latest arrival that has had its turn.
    sequenced_until: Nanos,
    /// A connection had all its messages taken in turn, and backlogs have filled each cycle since.
    served_quiet_client: bool,
    /// How long the commands of the last duty cycle have waited.
    waits: Vec<Waited>,
    budget: InputBudget,
    holds: Option<Holds>,
    /// The buffer for the next read, and those that can take its place if a connection keeps it.
    read_buffer: Box<[u8]>,
    long_buffers: Vec<Box<[u8]>>,
    throttle: Throttle,
    counts: GatewayCounts,
    control_watch: ControlWatch,
    intake_stopped: bool,
    is_stopping: bool,
    is_rehearsal: bool,
    #[cfg(feature = "mutate")]
    mutation: Option<crate::Mutation>,
}

impl<P: Ingress> Gateway<P> {
    /// Allocates all the memory that the gateway will use.
    #[must_use]
    pub fn new(plan: &SessionPlan, mut links: GatewayLinks, port: P) -> Self {
        let connections = plan.connections() as usize;
        let depth = links.commands.depth().min(links.requests.depth());
        assert!(depth >= GATEWAY_ROOM_MIN, "a ring has the room without which nothing is read");
        let is_guarded = links.authenticator.is_some();
        assert!(is_guarded || !plan.needs_credentials, "a plan with keys has a verifier");
        let limits = Limits {
            keepalive_min_ms: plan.keepalive_min_ms,
            keepalive_max_ms: plan.keepalive_max_ms,
            establish_timeout_ms: plan.establish_timeout_ms,
            cod_window_max_ms: plan.cod_window_max_ms,
            needs_credentials: plan.needs_credentials,
        };
        let (read_buffer, long_buffers) = long_buffers();
        let handler = Handler {
            leader_state: LeaderState::new(links.standing.take()),
            links,
            port,
            woken: VecDeque::with_capacity(connections),
            queue: Queue::new(connections),
            reads: 0,
            handled: 0,
            sequenced_until: Nanos(0),
            served_quiet_client: false,
            waits: Vec::with_capacity(2 * QUANTUM_MAX),
            budget: InputBudget::new(),
            holds: None,
            read_buffer,
            long_buffers,
            throttle: Throttle::new(plan),
            counts: GatewayCounts::default(),
            control_watch: ControlWatch::default(),
            intake_stopped: false,
            is_stopping: false,
            is_rehearsal: false,
            #[cfg(feature = "mutate")]
            mutation: None,
        };
        Self {
            conns: Connections::new(connections, limits),
            handler,
            limits,
            ordinary_max: plan.connections_max,
            ordinary: 0,
            pending: PendingLogons::new(connections),
            is_open_to_all: false,
            plaintext: Plaintext::default(),
            timers: TimerScan::new(),
        }
    }

    /// From now on the gateway takes no more than the executor can apply soon.
    pub(crate) fn pace_by(&mut self, progress: Progress) {
        self.handler.budget.pace_by(progress);
    }

    /// Plants a bug, to test the simulator's checkers.
    #[cfg(feature = "mutate")]
    pub fn plant(&mut self, mutation: crate::Mutation) {
        self.handler.mutation = Some(mutation);
    }

    /// Allocated memory in bytes.
    #[must_use]
    pub fn memory_bytes(&self) -> usize {
        let handler = &self.handler;
        self.conns.memory_bytes()
            + self.pending.memory_bytes()
            + handler.woken.capacity() * size_of::<u32>()
            + handler.queue.memory_bytes()
            + handler.waits.capacity() * size_of::<Waited>()
            + (LONG_READS_MAX + 1) * READ_BYTES_MAX
            + handler.budget.memory_bytes()
            + handler.throttle.memory_bytes()
    }

    /// Connections that are open.
    #[must_use]
    pub fn connections(&self) -> usize {
        self.conns.open_count()
    }

    #[cold]
    fn open(&mut self, id: ConnId, now: Nanos) {
        let is_spare = self.ordinary >= self.ordinary_max && self.end_a_logon(false).is_none();
        self.ordinary += u32::from(!is_spare);
        let origin = self.handler.port.origin(id);
        let needs_credentials = self.limits.needs_credentials
            || !self.is_open_to_all && !self.handler.port.is_trusted(id);
        let new = if is_spare { Acceptor::spare } else { Acceptor::new };
        let conn = self.conns.open(new(id, Limits { needs_credentials, ..self.limits }, now));
        let number = conn.number;
        self.pending.add(PendingLogon { is_spare, address: origin.address, number, conn: id });
        if needs_credentials {
            conn.challenge = Challenge::new(origin, self.plaintext, now);
            self.handler.ask_for_challenge(conn, now);
        }
        self.timers.note(if self.handler.is_stopping { now } else { conn.timer_at() });
        if self.conns.free_count() < SPARE_LEFT_MIN {
            // Keeps a slot free for the next connection, which may be an operator's.
            while self.end_a_logon(true) == Some(false) {}
        }
    }

    /// Ends a spare or an ordinary connection that has no session. Returns whether it was still
    /// open, or `None` if there is no such connection.
    fn end_a_logon(&mut self, is_spare: bool) -> Option<bool> {
        let logon = self.pending.take_from_busiest_host(is_spare)?;
        let conn = self.conns.find(logon.conn).expect("a released connection is not pending");
        let was_open = conn.is_open();
        if was_open {
            self.handler.end(conn, NO_ROOM);
            self.handler.tell_operator(ToAuthenticator::GaveWay(logon.address));
        }
        Some(was_open)
    }

    #[inline]
    fn poll_transport(&mut self, now: Now) {
        while let Some(event) = self.handler.port.poll(now) {
            match event {
                IngressEvent::Opened(id) => self.open(id, now.mono),
                IngressEvent::Readable(id) => {
                    if let Some(conn) = self.conns.find(id) {
                        self.handler.wake(conn);
                    }
                }
            }
        }
    }

    /// Takes the input that does not come from clients. Returns the number of events.
    #[cold]
    fn take_control_input(&mut self, now: Nanos) -> usize {
        let mut events = self.take_events(now) + self.take_answers(now);
        for _ in 0..NEWS_PER_CYCLE {
            let Some(id) = self.handler.port.take_news() else { break };
            events += 1;
            if let Some(conn) = self.conns.find(id) {
                self.handler.wake(conn);
            }
        }
        self.end_holds(now);
        self.follow_standing(now);
        self.follow_intake(now);
        self.follow_stop(now);
        events
    }
}

impl<P: Ingress> Handler<P> {
    /// True if [`Gateway::take_control_input`] has something to take.
    #[inline(always)]
    fn has_control_input(&self) -> bool {
        let links = &self.links;
        self.control_watch.has_input(|| {
            links.events.has_news()
                || self.port.has_news()
                || links.authenticator.as_ref().is_some_and(|rings| rings.answers.has_news())
                || self.holds.as_ref().is_some_and(Holds::has_answers)
                || self.leader_state.has_news()
                || links.intake.is_set() != self.intake_stopped
                || links.stop.is_set() && !self.is_stopping
        })
    }

    /// Has the next duty cycle look at a connection.
    #[inline]
    fn wake(&mut self, conn: &mut Conn) {
        debug_assert!(conn.life != Life::Free, "only a connection has events");
        if !core::mem::replace(&mut conn.is_woken, true) {
            self.woken.push_back(conn.slot());
        }
    }
}

impl<P: Ingress> Agent for Gateway<P> {
    fn name(&self) -> &'static str {
        "gateway"
    }

    #[inline(always)]
    fn due_at(&mut self, _: Nanos) -> Nanos {
        let handler = &mut self.handler;
        if !handler.woken.is_empty() || handler.has_turns() || handler.has_control_input() {
            return AT_ONCE;
        }
        handler.port.due_at().min(self.timers.due_at())
    }

    fn duty_cycle(&mut self, now: Now) -> usize {
        let has_control_input = self.handler.has_control_input();
        let events = if has_control_input { self.take_control_input(now.mono) } else { 0 };
        self.poll_transport(now);
        let handled = self.take_turns(now);
        if now.mono >= self.timers.due_at() {
            self.check_timers(now.mono, handled > 0);
        }
        events + handled
    }
}
