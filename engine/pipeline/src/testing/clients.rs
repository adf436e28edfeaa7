//! Test clients that send frames to a node's ports and read its answers.

use gavel_contract::{Deadline, Egress, Ingress, IngressEvent, Now, Origin, Received, Sent};
use gavel_types::{AckRule, ConnId, FlowType, Nanos, ReportNo, SeqNo, TerminationCode};
use gavel_wire::client::{self, Credentials, Establish, LastReport, Negotiate};
use gavel_wire::frame::{MAX_CLIENT_FRAME_BYTES, split_server};
use gavel_wire::server::{Primary, ServerMessage, TermRun, decode};
use std::collections::{BTreeMap, VecDeque};
use std::sync::{Arc, Mutex, MutexGuard};

/// The offset of the schema version in a frame.
const VERSION_AT: usize = 12;

/// A message that a client received, reduced to the fields that tests check.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) enum Heard {
    Negotiated,
    Established { next: u64 },
    Report { number: u64, index: u64, sender_term: u64 },
    Terminated(TerminationCode),
    Redirected(Primary),
    NewLeader(Primary, Vec<TermRun>),
    Challenged,
    Retransmission { from: u64, count: u64 },
    Other,
}

#[derive(Debug, Default)]
struct Pipe {
    /// The unread packets of the client, each with its arrival.
    said: VecDeque<(Vec<u8>, Nanos)>,
    is_closed: bool,
    told: Vec<u8>,
    is_finished: bool,
    /// `None` for plain text on loopback.
    origin: Option<Origin>,
}

#[derive(Debug, Default)]
struct State {
    events: VecDeque<IngressEvent>,
    pipes: BTreeMap<u64, Pipe>,
    now: Nanos,
    opened: u64,
    /// The arrival of the last packet. Each packet takes one nanosecond.
    arrived: Nanos,
    cutoff: Option<Nanos>,
}

/// A fake network: a node's ingress and egress ports, and the clients' ends.
#[derive(Clone, Debug, Default)]
pub(crate) struct Net(Arc<Mutex<State>>);

impl Net {
    fn lock(&self) -> MutexGuard<'_, State> {
        self.0.lock().unwrap()
    }

    pub(crate) fn set_now(&self, now: Nanos) {
        self.lock().now = now;
    }

    /// Opens a client connection in this slot.
    pub(crate) fn connect(&self, slot: u32) -> ConnId {
        let mut state = self.lock();
        state.opened += 1;
        let conn = ConnId(state.opened << 32 | u64::from(slot));
        state.pipes.insert(conn.0, Pipe::default());
        state.events.push_back(IngressEvent::Opened(conn));
        conn
    }

    /// Changes what the node finds out about a connection, and has it look.
    pub(crate) fn set_origin(&self, conn: ConnId, origin: Origin) {
        let mut state = self.lock();
        state.pipes.get_mut(&conn.0).expect("it is open").origin = Some(origin);
        state.events.push_back(IngressEvent::Readable(conn));
    }

    pub(crate) fn say(&self, conn: ConnId, encode: impl FnOnce(&mut [u8]) -> usize) {
        let mut frame = [0; MAX_CLIENT_FRAME_BYTES];
        let length = encode(&mut frame);
        self.deliver(conn, &frame[..length]);
    }

    /// Delivers one packet of a client, and returns its arrival.
    pub(crate) fn deliver(&self, conn: ConnId, bytes: &[u8]) -> Nanos {
        let state = &mut *self.lock();
        state.arrived.0 += 1;
        let pipe = state.pipes.get_mut(&conn.0).expect("it is open");
        pipe.said.push_back((bytes.into(), state.arrived));
        state.events.push_back(IngressEvent::Readable(conn));
        state.arrived
    }

    /// Sets the network's clock, from which further bytes get their arrival.
    pub(crate) fn set_time(&self, time: Nanos) {
        self.lock().arrived = time;
    }

    /// The client closes its connection. The node hears of that before any other event.
    pub(crate) fn hang_up(&self, conn: ConnId) {
        let mut state = self.lock();
        state.arrived.0 += 1;
        state.pipes.get_mut(&conn.0).expect("it is open").is_closed = true;
        state.events.push_front(IngressEvent::Readable(conn));
    }

    /// Fixes the transport's cut-off, or lets it follow the packets again.
    pub(crate) fn set_cutoff(&self, cutoff: Option<Nanos>) {
        self.lock().cutoff = cutoff;
    }

    pub(crate) fn negotiate(&self, conn: ConnId, session: u64) {
        let message = Negotiate {
            uuid: super::uuid(session),
            timestamp: Nanos(7),
            client_flow: FlowType::Idempotent,
            credentials: Credentials::NONE,
        };
        self.say(conn, |out| client::encode_negotiate(&message, out));
    }

    pub(crate) fn establish(&self, conn: ConnId, session: u64, next_seq: u64, last: LastReport) {
        let message = Establish {
            uuid: super::uuid(session),
            timestamp: Nanos(7),
            keepalive_ms: 60_000,
            next_seq: SeqNo(next_seq),
            cod_type: 0,
            cod_window_ms: 0,
            last,
            credentials: Credentials::NONE,
        };
        self.say(conn, |out| client::encode_establish(&message, out));
    }

    /// Sends Establish as a client of this schema version.
    pub(crate) fn establish_as(&self, conn: ConnId, session: u64, version: u8) {
        self.establish(conn, session, 1, LastReport::default());
        let mut state = self.lock();
        let said = &mut state.pipes.get_mut(&conn.0).expect("it is open").said;
        said.back_mut().unwrap().0[VERSION_AT] = version;
    }

    pub(crate) fn ask_again(&self, conn: ConnId, session: u64, from: u64, count: u64) {
        let uuid = super::uuid(session);
        let from = ReportNo(from);
        let message = client::RetransmitRequest { uuid, timestamp: Nanos(7), from, count };
        self.say(conn, |out| client::encode_retransmit_request(&message, out));
    }

    pub(crate) fn is_finished(&self, conn: ConnId) -> bool {
        self.lock().pipes[&conn.0].is_finished
    }

    /// The record index, commit index and acknowledgement rule of each report received since the
    /// last call.
    pub(crate) fn met(&self, conn: ConnId) -> Vec<(u64, u64, AckRule)> {
        let told = std::mem::take(&mut self.lock().pipes.get_mut(&conn.0).unwrap().told);
        let mut rest = &told[..];
        let mut met = Vec::new();
        while let Some(frame) = split_server(rest).expect("frames are whole") {
            rest = &rest[frame.whole_bytes..];
            if let Ok(ServerMessage::Sequenced(report)) = decode(&frame) {
                let envelope = report.envelope;
                met.push((report.stamp.index.0, envelope.commit.0, envelope.rule));
            }
        }
        met
    }

    /// True if a report that the client has yet to read names the rule `memory`.
    pub(crate) fn names_memory(&self, conn: ConnId) -> bool {
        let state = self.lock();
        let mut rest = &state.pipes[&conn.0].told[..];
        let mut names = false;
        while let Some(frame) = split_server(rest).expect("frames are whole") {
            rest = &rest[frame.whole_bytes..];
            names |= matches!(decode(&frame), Ok(ServerMessage::Sequenced(_)))
                && gavel_wire::server::is_from_memory(&frame);
        }
        names
    }

    /// The messages that the client received since the last call. They must be whole frames.
    pub(crate) fn heard(&self, conn: ConnId) -> Vec<Heard> {
        let told = std::mem::take(&mut self.lock().pipes.get_mut(&conn.0).unwrap().told);
        let mut rest = &told[..];
        let mut heard = Vec::new();
        while let Some(frame) = split_server(rest).expect("frames are whole") {
            rest = &rest[frame.whole_bytes..];
            heard.push(match decode(&frame).expect("every frame has a meaning") {
                ServerMessage::NegotiationResponse { .. } => Heard::Negotiated,
                ServerMessage::EstablishmentAck(ack) => {
                    Heard::Established { next: ack.next_number.0 }
                }
                ServerMessage::Sequenced(report) => Heard::Report {
                    number: report.number.0,
                    index: report.stamp.index.0,
                    sender_term: report.envelope.sender_term.0,
                },
                ServerMessage::Terminate { code, .. } => Heard::Terminated(code),
                ServerMessage::Retransmission { next, count, .. } => {
                    Heard::Retransmission { from: next.0, count }
                }
                ServerMessage::Redirect { primary, .. } => Heard::Redirected(primary),
                ServerMessage::NewLeader { primary, runs, .. } => {
                    Heard::NewLeader(primary, runs.iter().collect())
                }
                ServerMessage::Challenge { .. } => Heard::Challenged,
                _ => Heard::Other,
            });
        }
        assert!(rest.is_empty(), "no half of a frame is left");
        heard
    }
}

impl Ingress for Net {
    fn due_at(&mut self) -> Nanos {
        if self.lock().events.is_empty() { gavel_contract::NEVER } else { gavel_contract::AT_ONCE }
    }

    fn poll(&mut self, _: Now) -> Option<IngressEvent> {
        self.lock().events.pop_front()
    }

    fn cutoff(&self) -> Nanos {
        let state = self.lock();
        state.cutoff.unwrap_or(state.arrived)
    }

    fn time(&self) -> Nanos {
        self.lock().arrived
    }

    fn utc_of(&self, time: Nanos) -> Nanos {
        time
    }

    fn recv(&mut self, conn: ConnId, into: &mut [u8]) -> Received {
        let mut state = self.lock();
        let pipe = state.pipes.get_mut(&conn.0).expect("it is open");
        let Some((packet, arrived)) = pipe.said.pop_front() else {
            return if pipe.is_closed { Received::Closed } else { Received::Empty };
        };
        let (read, rest) = packet.split_at(packet.len().min(into.len()));
        into[..read.len()].copy_from_slice(read);
        if !rest.is_empty() {
            pipe.said.push_front((rest.into(), arrived));
        }
        Received::Bytes(read.len(), arrived)
    }

    fn release(&mut self, _: ConnId) {}

    fn origin(&self, conn: ConnId) -> Origin {
        self.lock().pipes[&conn.0].origin.unwrap_or(Origin::LOOPBACK)
    }
}

impl Egress for Net {
    fn send(&mut self, conn: ConnId, bytes: &[u8], not_after: Deadline) -> Sent {
        let mut state = self.lock();
        if matches!(not_after, Deadline::At(until) if state.now >= until) {
            return Sent::TooLate;
        }
        let pipe = state.pipes.get_mut(&conn.0).expect("only this node's connections are sent to");
        assert!(!pipe.is_finished, "nothing follows the end");
        pipe.told.extend_from_slice(bytes);
        Sent::Bytes(bytes.len())
    }

    fn finish(&mut self, conn: ConnId) {
        self.lock().pipes.get_mut(&conn.0).expect("it is open").is_finished = true;
    }
}
