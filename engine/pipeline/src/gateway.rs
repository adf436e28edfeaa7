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
//! connection, `connections_max`. A few spare connections accept operators' sessions only, so a
//! full venue can still be administered.
//! Not here: stamping, matching, waiting for the disk; detecting duplicates (the machine).

mod admin_api_requests;
mod arrival_order;
mod authentication;
mod connection_events;
mod decode;
mod frame_reader;
mod input_quota;
mod leadership;
mod mass_quotes;
mod pause_during_mass_cancel;
mod ready_connections;
mod shadow_lag_throttle;
#[cfg(test)]
mod tests;
mod timeouts_and_shutdown;

pub use arrival_order::Waited;
pub use authentication::AuthenticatorRings;
pub use frame_reader::READ_BYTES_MAX;
pub(crate) use input_quota::Progress;
pub use ready_connections::BACKLOG_QUOTA;
pub(crate) use shadow_lag_throttle::Brake;

use crate::connection_events::{FromEgress, ToEgress};
use crate::counters::GatewayCounts;
use crate::session_rate_limit::Throttle;
use alloc::boxed::Box;
use alloc::collections::VecDeque;
use alloc::vec::Vec;
use arrival_order::Next;
use frame_reader::{Input, LONG_READS_MAX, LastRead};
use gavel_contract::{Agent, Ingress, IngressEvent, Now, SessionPlan};
use gavel_link::{Flag, Reader, Writer};
use gavel_replication::Standing;
use gavel_types::limits::{GATEWAY_ROOM_MIN, SPARE_CONNECTIONS};
use gavel_types::{BusinessRejectReason, Command, ConnId, DisconnectCause, Nanos, TerminationCode};
use gavel_wire::acceptor::{Acceptor, Claim, Close, Limits, NO_ROOM, Verdict};
use gavel_wire::client::{self, ClientMessage};
use gavel_wire::frame::{self, MAX_CLIENT_FRAME_BYTES};
use gavel_wire::numbers::Numbers;
use input_quota::{InputBudget, QUANTUM_MAX, SESSION_WEIGHT, extra_weight};
use leadership::LeaderState;
use pause_during_mass_cancel::Holds;
use ready_connections::{Arrival, Backlog, Queue};

/// Most buffered input per connection: a partial frame, or frames that arrived before the session
/// was established.
pub const HELD_BYTES: usize = 4_096;
/// Below this many free slots, spare connections not yet proven to be an operator's are closed.
const SPARE_LEFT_MIN: usize = SPARE_CONNECTIONS as usize / 2;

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

#[derive(Debug)]
struct Conn {
    acceptor: Acceptor,
    held: Box<[u8; HELD_BYTES]>,
    held_used: usize,
    /// In place of `held`: the rest of a long read, which the next turn goes on with.
    unhandled: Option<Input>,
    last_read: LastRead,
    /// When the bytes of the last read arrived.
    arrival: Arrival,
    /// When the frames that were handled last arrived (UTC).
    received: Nanos,
    backlog: Backlog,
    /// The fields of the last [`ToEgress::Reads`].
    reads: (Numbers, bool),
    /// The client has sent an AckRuleRequest for another rule than `memory`.
    has_asked_for_disk: bool,
    /// The client has accepted the rule `memory` by an AckRuleRequest.
    has_asked_for_memory: bool,
    /// The schema version in the client's Negotiate or Establish.
    version: u16,
    /// False under older rules, where a member of an earlier build could not read a memo.
    takes_memos: bool,
    /// As `takes_memos`, for the requests for a firm's orders.
    takes_firm_orders: bool,
    /// Both the rules in force and the client's schema version have LimitsRequest and quotes.
    takes_firm_queries: bool,
    /// The connection is in [`Gateway::woken`].
    is_woken: bool,
    /// The connection is in [`Gateway::queue`].
    is_queued: bool,
    /// Its waiting logon has been through the queue once.
    has_queued_again: bool,
    /// The challenge has not been requested from the authenticator yet.
    is_unchallenged: bool,
    /// A claim that is still to be sent to the authenticator.
    claim: Option<Claim>,
    /// Its input waits until the machine has answered its last request
    /// (pause_during_mass_cancel.rs).
    is_held: bool,
    /// Sending has failed. The connection ends once its input is handled, which may hold cancels.
    is_broken: bool,
    /// Why the connection ended; None while it is open.
    gone: Option<Close>,
    /// The end was reported to the log or egress; only the release is awaited.
    is_told: bool,
    /// False for the spare connections reserved for operators.
    is_ordinary: bool,
    /// The connection's position in opening order.
    number: u64,
    /// The node does not lead, and egress has yet to be told to close the connection.
    is_dismissed: bool,
}

impl Conn {
    /// True while its next frame must wait for an answer.
    #[inline]
    fn is_waiting(&self) -> bool {
        self.is_held || self.acceptor.is_waiting()
    }
}

/// Reads clients.
#[derive(Debug)]
pub struct Gateway<P> {
    links: GatewayLinks,
    leader_state: LeaderState,
    port: P,
    limits: Limits,
    conns: Vec<Option<Conn>>,
    /// Unused input buffers, for new connections.
    buffers: Vec<Box<[u8; HELD_BYTES]>>,
    /// The slots of the connections that have had an event, such as new input or an answer.
    woken: VecDeque<u32>,
    queue: Queue,
    /// The number of reads so far.
    reads: u64,
    /// The latest arrival that has had its turn.
    sequenced_until: Nanos,
    /// A connection had all its messages taken in turn, and backlogs have filled each cycle since.
    served_quiet_client: bool,
    /// How long the commands of the last duty cycle have waited.
    waits: Vec<Waited>,
    budget: InputBudget,
    holds: Option<Holds>,
    /// The limit on ordinary connections, and how many are open.
    ordinary_max: u32,
    ordinary: u32,
    /// The number of connections ever opened.
    opened: u64,
    /// The buffers for reads that no connection keeps.
    inputs: Vec<Input>,
    throttle: Throttle,
    counts: GatewayCounts,
    /// Slots from here on have never had a connection.
    slots_used: usize,
    timer_cursor: usize,
    timers_checked_at: Nanos,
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
        Self {
            leader_state: LeaderState::new(links.standing.take()),
            links,
            port,
            limits: Limits {
                keepalive_min_ms: plan.keepalive_min_ms,
                keepalive_max_ms: plan.keepalive_max_ms,
                establish_timeout_ms: plan.establish_timeout_ms,
                cod_window_max_ms: plan.cod_window_max_ms,
                needs_credentials: plan.needs_credentials,
            },
            conns: (0..connections).map(|_| None).collect(),
            buffers: (0..connections).map(|_| Box::new([0xA5; HELD_BYTES])).collect(),
            woken: VecDeque::with_capacity(connections),
            queue: Queue::new(connections),
            reads: 0,
            sequenced_until: Nanos(0),
            served_quiet_client: false,
            waits: Vec::with_capacity(2 * QUANTUM_MAX),
            budget: InputBudget::new(),
            holds: None,
            ordinary_max: plan.connections_max,
            ordinary: 0,
            opened: 0,
            inputs: Input::pool(),
            throttle: Throttle::new(plan),
            counts: GatewayCounts::default(),
            slots_used: 0,
            timer_cursor: 0,
            timers_checked_at: Nanos(0),
            intake_stopped: false,
            is_stopping: false,
            is_rehearsal: false,
            #[cfg(feature = "mutate")]
            mutation: None,
        }
    }

    /// From now on the gateway takes no more than the executor can apply soon.
    pub(crate) fn pace_by(&mut self, progress: Progress) {
        self.budget.progress = Some(progress);
    }

    /// Plants a bug, to test the simulator's checkers.
    #[cfg(feature = "mutate")]
    pub fn plant(&mut self, mutation: crate::Mutation) {
        self.mutation = Some(mutation);
    }

    /// Allocated memory in bytes.
    #[must_use]
    pub fn memory_bytes(&self) -> usize {
        self.conns.capacity() * (size_of::<Option<Conn>>() + HELD_BYTES)
            + self.buffers.capacity() * size_of::<usize>()
            + self.woken.capacity() * size_of::<u32>()
            + self.queue.memory_bytes()
            + self.waits.capacity() * size_of::<Waited>()
            + (LONG_READS_MAX + 1) * READ_BYTES_MAX
            + self.budget.memory_bytes()
            + self.throttle.memory_bytes()
    }

    /// Connections that are open.
    #[must_use]
    pub fn connections(&self) -> usize {
        self.conns.len() - self.buffers.len()
    }

    fn conn(&mut self, id: ConnId) -> Option<&mut Conn> {
        let conn = self.conns.get_mut(id.0 as u32 as usize)?.as_mut()?;
        (conn.acceptor.conn() == id).then_some(conn)
    }

    /// Has the next duty cycle look at a connection.
    fn wake(&mut self, id: ConnId) {
        if let Some(conn) = self.conn(id)
            && !conn.is_woken
        {
            conn.is_woken = true;
            self.woken.push_back(id.0 as u32);
        }
    }

    fn open(&mut self, id: ConnId, now: Nanos) {
        let at = id.0 as u32 as usize;
        assert!(self.conns[at].is_none(), "a connection's slot is not reused before its release");
        let held = self.buffers.pop().expect("there is a buffer for every slot");
        let is_ordinary = self.ordinary < self.ordinary_max;
        self.ordinary += u32::from(is_ordinary);
        self.opened += 1;
        self.slots_used = self.slots_used.max(at + 1);
        let new = if is_ordinary { Acceptor::new } else { Acceptor::spare };
        self.conns[at] = Some(Conn {
            acceptor: new(id, self.limits, now),
            held,
            held_used: 0,
            unhandled: None,
            last_read: LastRead::Nothing,
            arrival: Arrival::default(),
            received: Nanos(0),
            backlog: Backlog::default(),
            reads: Default::default(),
            has_asked_for_disk: false,
            has_asked_for_memory: false,
            version: 0,
            takes_memos: false,
            takes_firm_orders: false,
            takes_firm_queries: false,
            is_woken: false,
            is_queued: false,
            has_queued_again: false,
            is_unchallenged: self.limits.needs_credentials,
            claim: None,
            is_held: false,
            is_broken: false,
            gone: None,
            is_told: false,
            is_ordinary,
            number: self.opened,
            is_dismissed: false,
        });
        if self.limits.needs_credentials {
            self.wake(id);
        }
        if self.buffers.len() < SPARE_LEFT_MIN {
            self.end_a_trial();
        }
    }

    /// Closes the oldest spare connection that has not proven to be an operator's. This keeps a
    /// slot free for the next connection, which may be one.
    fn end_a_trial(&mut self) {
        let on_trial = self
            .conns
            .iter()
            .flatten()
            .filter(|conn| conn.acceptor.is_on_trial() && conn.gone.is_none() && !conn.is_told);
        if let Some(conn) = on_trial.min_by_key(|conn| conn.number) {
            let id = conn.acceptor.conn();
            self.lose(id, NO_ROOM);
        }
    }

    fn poll_transport(&mut self, now: Now) {
        while let Some(event) = self.port.poll(now) {
            match event {
                IngressEvent::Opened(id) => self.open(id, now.mono),
                IngressEvent::Readable(id) => self.wake(id),
            }
        }
    }

    /// Handles the whole frames in `bytes` while the turn lasts; returns how many bytes they take.
    fn frames(&mut self, conn: &mut Conn, now: Nanos, bytes: &[u8], moved: &mut usize) -> usize {
        let received = conn.received;
        let mut used = 0;
        while conn.gone.is_none() && !conn.is_waiting() && !self.budget.is_turn_over() {
            let message = match frame::split(&bytes[used..]) {
                Ok(None) => break,
                Ok(Some(frame)) => {
                    used += frame.whole_bytes;
                    self.budget.spend(1);
                    if self.serves(conn)
                        && conn.acceptor.on_order(
                            now,
                            &frame,
                            #[inline(always)]
                            |command| self.admit(now, Command { received, ..command }),
                        )
                    {
                        *moved += 1;
                        continue;
                    }
                    if self.lacks_room_for(&frame) {
                        self.budget.end_turn();
                        return used - frame.whole_bytes;
                    }
                    match self.hear(conn, &frame) {
                        Some(message @ ClientMessage::MassQuote(_)) if self.serves(conn) => {
                            match conn.acceptor.on_message(now, &message) {
                                Verdict::Log(it) => self.admit_mass_quote(conn, now, it, &frame),
                                other => self.carry_out(conn, now, other),
                            }
                            *moved += 1;
                            continue;
                        }
                        None if self.hear_ack_rule(conn, &frame) => {
                            *moved += 1;
                            continue;
                        }
                        message => message,
                    }
                }
                Err(_) => None,
            };
            *moved += 1;
            match message {
                Some(message) => {
                    let verdict = conn.acceptor.on_message(now, &message);
                    self.counts.wrong_logons +=
                        u64::from(authentication::is_for_credentials(&verdict));
                    self.carry_out(conn, now, verdict);
                }
                None => {
                    let cause = DisconnectCause::ProtocolError;
                    conn.gone = Some(Close::of(TerminationCode::Unrecognized, cause));
                }
            }
        }
        used
    }

    #[inline]
    fn carry_out(&mut self, conn: &mut Conn, now: Nanos, verdict: Verdict) {
        let id = conn.acceptor.conn();
        if !self.serves(conn) && !matches!(verdict, Verdict::Nothing | Verdict::Close(_)) {
            Self::turn_away(conn);
            return;
        }
        self.budget.spend(match &verdict {
            Verdict::Log(command) => extra_weight(command),
            Verdict::Nothing | Verdict::Close(_) => 0,
            _ => SESSION_WEIGHT,
        });
        match verdict {
            Verdict::Log(command) => {
                self.hold(conn, &command);
                self.admit(now, Command { received: conn.received, ..command });
            }
            Verdict::Verify(claim) => {
                conn.claim = Some(claim);
                self.ask_authenticator(conn);
            }
            Verdict::Fills(query) => self.links.requests.push(ToEgress::Fills { conn: id, query }),
            Verdict::Retransmit(request) => {
                self.links.requests.push(ToEgress::Retransmit { conn: id, request });
            }
            _ if authentication::is_for_credentials(&verdict)
                && self.leader_state.may_lack_keys() =>
            {
                conn.gone = Some(leadership::NOT_LEADING);
            }
            Verdict::RefuseNegotiate { uuid, timestamp, code } => {
                let answer = ToEgress::RefuseNegotiate { conn: id, uuid, timestamp, code };
                self.links.requests.push(answer);
            }
            Verdict::RefuseEstablish { uuid, timestamp, code } => {
                let answer = ToEgress::RefuseEstablish { conn: id, uuid, timestamp, code };
                self.links.requests.push(answer);
            }
            Verdict::Nothing => {}
            Verdict::Close(close) => conn.gone = Some(close),
        }
    }

    fn serves(&self, conn: &Conn) -> bool {
        self.leader_state.is_leading() && !conn.is_dismissed
    }

    /// Submits a client's command to the log, or a rejection if the throttle refuses it.
    #[inline(always)]
    fn admit(&mut self, now: Nanos, command: Command) {
        #[cfg(feature = "mutate")]
        if gavel_types::planted!(self, DropsWhenTight)
            && command.client_seq.0 > 0
            && self.links.commands.depth() - self.links.commands.free()
                >= crate::planted_bugs::TIGHT
        {
            return;
        }
        if !self.throttle.refuses(now, &command) {
            return self.submit(command);
        }
        self.submit_throttled(command);
    }

    #[inline(always)]
    fn submit_throttled(&mut self, command: Command) {
        let body = client::refusal(&{ command }, BusinessRejectReason::ThrottleLimitExceeded);
        let refusal = Command::rejected(command.session, command.client_seq, &body);
        self.submit(Command { received: command.received, ..refusal });
    }
}

impl<P: Ingress> Agent for Gateway<P> {
    fn name(&self) -> &'static str {
        "gateway"
    }

    fn duty_cycle(&mut self, now: Now) -> usize {
        let events = self.take_events() + self.take_answers();
        self.end_holds(now.mono);
        self.follow_standing(now.mono);
        self.follow_intake(now.mono);
        self.is_stopping |= self.links.stop.is_set();
        self.poll_transport(now);
        let moved = self.take_turns(now);
        self.check_timers(now.mono);
        events + moved
    }
}
