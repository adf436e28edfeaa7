//! The gateway: clients' bytes in, commands out.
//!
//! Inputs -> outputs: the transport's reading half, `egress_to_gateway`,
//! `authenticator_to_gateway`, leadership changes in a cluster (standing.rs) ->
//! `gateway_to_sequencer`, `gateway_to_egress`, `gateway_to_authenticator`.
//! Invariants: a connection is read only when all its frames would fit downstream, so input is
//! never dropped; a connection is closed only after egress has released it; malformed input affects
//! only its own connection; a throttled message uses up its sequence number and is logged as
//! refused.
//! Limits: [`EVENTS_PER_CYCLE`], [`TURNS_PER_CYCLE`], [`READ_BYTES_MAX`] a read, [`HELD_BYTES`] of
//! partial input a connection, `connections_max`. A few spare connections accept operators'
//! sessions only, so a full venue can still be administered.
//! Not here: stamping, matching, waiting for the disk; detecting duplicates (the machine).

mod admin;
mod events;
mod hear;
mod standing;
#[cfg(test)]
mod tests;
mod timers;
mod verify;

pub use verify::AuthenticatorRings;

use crate::connection::{FromEgress, ToEgress};
use crate::counts::GatewayCounts;
use crate::throttle::Throttle;
use alloc::boxed::Box;
use alloc::collections::VecDeque;
use alloc::vec;
use alloc::vec::Vec;
use gavel_contract::{Agent, Ingress, IngressEvent, Now, Received, SessionPlan};
use gavel_link::{Flag, Reader, Writer};
use gavel_replication::Standing;
use gavel_types::limits::{GATEWAY_ROOM_MIN, SPARE_CONNECTIONS};
use gavel_types::{BusinessRejectReason, Command, ConnId, DisconnectCause, Nanos, TerminationCode};
use gavel_wire::acceptor::{Acceptor, Claim, Close, Limits, NO_ROOM, Verdict};
use gavel_wire::client;
use gavel_wire::frame::{self, MAX_CLIENT_FRAME_BYTES, PREAMBLE_BYTES};
use gavel_wire::numbers::Numbers;
use standing::Place;

/// Most transport events taken in one duty cycle.
pub const EVENTS_PER_CYCLE: usize = 64;
/// Most connections read in one duty cycle.
pub const TURNS_PER_CYCLE: usize = 16;
/// Most bytes of one read.
pub const READ_BYTES_MAX: usize = 64 << 10;
/// Most buffered input per connection: a partial frame, or frames that arrived before the session
/// was established.
pub const HELD_BYTES: usize = 1_024;
/// Below this many free slots, spare connections not yet proven to be an operator's are closed.
const SPARE_LEFT_MIN: usize = SPARE_CONNECTIONS as usize / 2;

const _: () = assert!(HELD_BYTES >= MAX_CLIENT_FRAME_BYTES);
// The minimum ring space covers all buffered input, plus at least one newly read byte.
const _: () = assert!(GATEWAY_ROOM_MIN * PREAMBLE_BYTES > HELD_BYTES);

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
    /// The schema numbering last sent to egress.
    numbers: Numbers,
    /// The schema version in the client's Negotiate or Establish.
    version: u16,
    /// False under older rules, where a member of an earlier build could not read a memo.
    takes_memos: bool,
    /// The connection is in the ready queue.
    is_queued: bool,
    /// The challenge has not been requested from the authenticator yet.
    is_unchallenged: bool,
    /// A claim that is still to be sent to the authenticator.
    claim: Option<Claim>,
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

/// The result of serving a connection once.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Turn {
    /// There may be more to do at once.
    Again,
    /// Nothing to do until the next event.
    Rest,
    /// Skipped, because the outgoing rings are too full.
    PassedOver,
}

/// Reads clients.
#[derive(Debug)]
pub struct Gateway<P> {
    links: GatewayLinks,
    place: Place,
    port: P,
    limits: Limits,
    conns: Vec<Option<Conn>>,
    /// Unused input buffers, for new connections.
    #[expect(clippy::vec_box, reason = "a buffer moves between here and its connection")]
    buffers: Vec<Box<[u8; HELD_BYTES]>>,
    ready: VecDeque<u32>,
    /// The limit on ordinary connections, and how many are open.
    ordinary_max: u32,
    ordinary: u32,
    /// The number of connections ever opened.
    opened: u64,
    scratch: Vec<u8>,
    throttle: Throttle,
    counts: GatewayCounts,
    /// Slots from here on have never had a connection.
    slots_used: usize,
    timer_cursor: usize,
    timers_checked_at: Nanos,
    intake_stopped: bool,
    is_stopping: bool,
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
            place: Place::new(links.standing.take()),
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
            ready: VecDeque::with_capacity(connections),
            ordinary_max: plan.connections_max,
            ordinary: 0,
            opened: 0,
            scratch: vec![0xA5; READ_BYTES_MAX + HELD_BYTES],
            throttle: Throttle::new(plan),
            counts: GatewayCounts::default(),
            slots_used: 0,
            timer_cursor: 0,
            timers_checked_at: Nanos(0),
            intake_stopped: false,
            is_stopping: false,
            #[cfg(feature = "mutate")]
            mutation: None,
        }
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
            + self.ready.capacity() * size_of::<u32>()
            + self.scratch.capacity()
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

    fn queue(&mut self, id: ConnId) {
        if let Some(conn) = self.conn(id)
            && !conn.is_queued
        {
            conn.is_queued = true;
            self.ready.push_back(id.0 as u32);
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
            numbers: Numbers::default(),
            version: 0,
            takes_memos: false,
            is_queued: false,
            is_unchallenged: self.limits.needs_credentials,
            claim: None,
            gone: None,
            is_told: false,
            is_ordinary,
            number: self.opened,
            is_dismissed: false,
        });
        if self.limits.needs_credentials {
            self.queue(id);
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

    fn poll_transport(&mut self, now: Now) -> usize {
        let mut taken = 0;
        while taken < EVENTS_PER_CYCLE {
            match self.port.poll(now) {
                Some(IngressEvent::Opened(id)) => self.open(id, now.mono),
                Some(IngressEvent::Readable(id)) => self.queue(id),
                None => break,
            }
            taken += 1;
        }
        taken
    }

    /// Serves the queued connections. Returns the number of frames handled.
    fn take_turns(&mut self, now: Nanos) -> usize {
        let turns = TURNS_PER_CYCLE.min(self.ready.len());
        let (mut moved, mut passed_over) = (0, 0);
        for _ in 0..turns {
            let Some(at) = self.ready.pop_front() else { break };
            let Some(mut conn) = self.conns[at as usize].take() else { continue };
            let turn = if passed_over == 0 {
                self.turn(&mut conn, now, &mut moved)
            } else {
                conn.acceptor.on_not_read(now);
                Turn::PassedOver
            };
            passed_over += usize::from(turn == Turn::PassedOver);
            conn.is_queued = turn != Turn::Rest;
            self.conns[at as usize] = Some(conn);
            if turn != Turn::Rest {
                self.ready.push_back(at);
            }
        }
        if passed_over < turns {
            // Skipped connections go first next time. Otherwise one of two busy clients could take
            // all the ring space whenever some is freed.
            self.ready.rotate_right(passed_over);
        }
        moved
    }

    fn room(&self) -> usize {
        self.links.commands.free().min(self.links.requests.free())
    }

    fn turn(&mut self, conn: &mut Conn, now: Nanos, moved: &mut usize) -> Turn {
        if conn.is_told && !conn.is_dismissed {
            return self.discard(conn);
        }
        let room = self.room();
        if room < GATEWAY_ROOM_MIN {
            conn.acceptor.on_not_read(now);
            return Turn::PassedOver;
        }
        if conn.is_dismissed || (conn.gone.is_some() && !self.place.is_leading()) {
            return self.dismiss(conn, now);
        }
        if let Some(close) = conn.gone {
            return self.tell(conn, close);
        }
        if !self.ask_authenticator(conn) {
            conn.acceptor.on_not_read(now);
            return Turn::Again;
        }
        if conn.acceptor.is_waiting() {
            return Turn::Rest;
        }
        if self.intake_stopped {
            conn.acceptor.on_not_read(now);
            return Turn::Again;
        }
        self.read(conn, now, room, moved)
    }

    fn read(&mut self, conn: &mut Conn, now: Nanos, room: usize, moved: &mut usize) -> Turn {
        let held = conn.held_used;
        self.scratch[..held].copy_from_slice(&conn.held[..held]);
        // Limit the read so that its frames fit in the rings: a frame is at least a header
        // (preamble) long and needs at most one slot. Before a session is established, the input
        // must fit in `held`.
        let most = match conn.acceptor.slot() {
            Some(_) => (room * PREAMBLE_BYTES).min(READ_BYTES_MAX),
            None => HELD_BYTES,
        };
        let mut scratch = core::mem::take(&mut self.scratch);
        // Skip the read if the buffered input already reaches the limit; that is handled first.
        let received =
            (held < most).then(|| self.port.recv(conn.acceptor.conn(), &mut scratch[held..most]));
        let bytes = match received {
            Some(Received::Bytes(bytes)) => bytes,
            _ => 0,
        };
        self.counts.received_bytes += bytes as u64;
        let used = self.frames(conn, now, &scratch[..held + bytes], moved);
        let left = &scratch[used..held + bytes];
        if conn.gone.is_none() {
            conn.held[..left.len()].copy_from_slice(left);
            conn.held_used = left.len();
        }
        self.scratch = scratch;
        if received == Some(Received::Closed) {
            let close = Close::of(TerminationCode::Finished, DisconnectCause::PeerClosed);
            conn.gone.get_or_insert(close);
        }
        match received {
            Some(Received::Empty) if conn.gone.is_none() => Turn::Rest,
            _ => Turn::Again,
        }
    }

    /// Handles the whole frames in `bytes`; returns how many bytes they take.
    fn frames(&mut self, conn: &mut Conn, now: Nanos, bytes: &[u8], moved: &mut usize) -> usize {
        let mut used = 0;
        while conn.gone.is_none() && !conn.acceptor.is_waiting() {
            let message = match frame::split(&bytes[used..]) {
                Ok(None) => break,
                Ok(Some(frame)) => {
                    used += frame.whole_bytes;
                    if self.serves(conn)
                        && conn.acceptor.on_order(
                            now,
                            &frame,
                            #[inline(always)]
                            |command| self.admit(now, command),
                        )
                    {
                        *moved += 1;
                        continue;
                    }
                    match self.hear(conn, &frame) {
                        None if self.hear_ack_rule(conn, &frame) => continue,
                        message => message,
                    }
                }
                Err(_) => None,
            };
            *moved += 1;
            match message {
                Some(message) => {
                    let verdict = conn.acceptor.on_message(now, &message);
                    self.counts.wrong_logons += u64::from(verify::is_for_credentials(&verdict));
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
        match verdict {
            Verdict::Log(command) => self.admit(now, command),
            Verdict::Verify(claim) => {
                conn.claim = Some(claim);
                self.ask_authenticator(conn);
            }
            Verdict::Retransmit(request) => {
                self.links.requests.push(ToEgress::Retransmit { conn: id, request });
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
        self.place.is_leading() && !conn.is_dismissed
    }

    /// Submits a client's command to the log, or a rejection if the throttle refuses it.
    #[inline(always)]
    fn admit(&mut self, now: Nanos, command: Command) {
        #[cfg(feature = "mutate")]
        if gavel_types::planted!(self, DropsWhenTight)
            && command.client_seq.0 > 0
            && self.links.commands.depth() - self.links.commands.free() >= crate::mutation::TIGHT
        {
            return;
        }
        if !self.throttle.refuses(now, &command) {
            return self.submit(command);
        }
        let body = client::refusal(&{ command }, BusinessRejectReason::ThrottleLimitExceeded);
        self.submit(Command::rejected(command.session, command.client_seq, &body));
    }
}

impl<P: Ingress> Agent for Gateway<P> {
    fn name(&self) -> &'static str {
        "gateway"
    }

    fn duty_cycle(&mut self, now: Now) -> usize {
        let events = self.take_events() + self.take_answers();
        self.follow_standing(now.mono);
        self.follow_intake(now.mono);
        self.is_stopping |= self.links.stop.is_set();
        self.poll_transport(now);
        let moved = self.take_turns(now.mono);
        self.check_timers(now.mono);
        events + moved
    }
}
