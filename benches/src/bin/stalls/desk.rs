//! A client session that sends requests in bulk, and only counts the answers.
//!
//! It speaks the wire protocol itself, because the SDK would pace it, and would not send what a
//! careless client does.

use anyhow::{Result, bail, ensure};
use gavel_command::session::new_uuid;
use gavel_types::{FlowType, Nanos, SeqNo, SessionUuid};
use gavel_wire::client::{self, Application, Credentials, Establish, LastReport, Negotiate};
use gavel_wire::frame::{
    MAX_CLIENT_FRAME_BYTES, NOTICES_VERSION, QUOTES_VERSION, set_version, split_server,
};
use gavel_wire::server::{SequencedBody, ServerMessage, decode, is_notice};
use std::io::{Read, Write};
use std::net::{Shutdown, SocketAddr, TcpStream};
use std::sync::{Arc, Condvar, Mutex, PoisonError};
use std::time::Duration;

/// How long a session waits for its next answer before the run fails.
pub(crate) const PATIENCE: Duration = Duration::from_secs(60);
const BUFFER_BYTES: usize = 256 << 10;
/// The type of cancel-on-disconnect that covers every end of a connection.
const CANCELS_ALWAYS: u8 = 3;

/// How many messages of each kind a session has received.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(crate) struct Heard {
    /// Every sequenced message, also one that was sent again.
    pub(crate) all: u64,
    pub(crate) accepted: u64,
    pub(crate) fills: u64,
    pub(crate) cancelled: u64,
    pub(crate) triggered: u64,
    /// Rejected orders, and requests that a business reject answered.
    pub(crate) refused: u64,
    /// The answers to mass cancels and to steering requests.
    pub(crate) receipts: u64,
    /// Sequence messages, which end each retransmission.
    pub(crate) sequences: u64,
    /// The answers to Negotiate and Establish.
    handshakes: u64,
    is_closed: bool,
}

/// A connection to the node, with its read buffer and the counts of the messages received.
pub(crate) struct Line {
    pub(crate) socket: TcpStream,
    pub(crate) uuid: SessionUuid,
    pub(crate) heard: Heard,
    buffer: Vec<u8>,
    held: usize,
}

/// Returns the bytes of the client's frame that `encode` writes.
pub(crate) fn frame(encode: impl FnOnce(&mut [u8]) -> usize) -> Vec<u8> {
    let mut bytes = [0; MAX_CLIENT_FRAME_BYTES];
    let length = encode(&mut bytes);
    bytes[..length].to_vec()
}

/// The frames of application messages.
pub(crate) fn frames(messages: impl IntoIterator<Item = Application>) -> Vec<u8> {
    let mut all = Vec::new();
    let mut one = [0; MAX_CLIENT_FRAME_BYTES];
    for message in messages {
        let length = client::encode_application(&message, Nanos(0), &mut one);
        all.extend_from_slice(&one[..length.unwrap_or(0)]);
    }
    all
}

impl Line {
    /// Establishes a new session. With `cancels`, its orders end with the connection.
    pub(crate) fn open(node: SocketAddr, cancels: bool) -> Result<Self> {
        Self::open_in(NOTICES_VERSION, node, cancels)
    }

    /// As [`Self::open`], in this version of the schema.
    fn open_in(version: u16, node: SocketAddr, cancels: bool) -> Result<Self> {
        let socket = TcpStream::connect(node)?;
        socket.set_nodelay(true)?;
        socket.set_read_timeout(Some(PATIENCE))?;
        socket.set_write_timeout(Some(PATIENCE))?;
        let uuid = new_uuid();
        let timestamp = Nanos(1);
        let credentials = Credentials::NONE;
        let negotiate =
            Negotiate { uuid, timestamp, client_flow: FlowType::Idempotent, credentials };
        let establish = Establish {
            uuid,
            timestamp,
            keepalive_ms: crate::venue::KEEPALIVE_MS,
            next_seq: SeqNo(1),
            cod_type: if cancels { CANCELS_ALWAYS } else { 0 },
            cod_window_ms: 0,
            last: LastReport::default(),
            credentials,
        };
        let heard = Heard::default();
        let buffer = vec![0; BUFFER_BYTES];
        let mut line = Self { socket, uuid, heard, buffer, held: 0 };
        line.socket.write_all(&frame(|out| client::encode_negotiate(&negotiate, out)))?;
        let mut establish = frame(|out| client::encode_establish(&establish, out));
        set_version(&mut establish, version);
        line.socket.write_all(&establish)?;
        while line.heard.handshakes < 2 {
            line.read()?;
        }
        Ok(line)
    }

    /// Blocks for one read from the socket, and counts each complete message in `self.heard`.
    pub(crate) fn read(&mut self) -> Result<()> {
        let bytes = self.socket.read(&mut self.buffer[self.held..])?;
        ensure!(bytes > 0, "the node has closed the connection");
        let mut rest = &self.buffer[..self.held + bytes];
        let heard = &mut self.heard;
        while let Ok(Some(frame)) = split_server(rest) {
            rest = &rest[frame.whole_bytes..];
            match decode(&frame) {
                Ok(ServerMessage::Sequenced(_)) if is_notice(frame.template) => heard.all += 1,
                Ok(ServerMessage::Sequenced(report)) => heard.count(&report.body),
                Ok(ServerMessage::Sequence { .. }) => heard.sequences += 1,
                Ok(ServerMessage::Retransmission { .. }) => {}
                Ok(
                    ServerMessage::NegotiationResponse { .. } | ServerMessage::EstablishmentAck(_),
                ) => {
                    heard.handshakes += 1;
                }
                other => bail!("the node has sent {other:?}"),
            }
        }
        let end = self.held + bytes;
        let left = rest.len();
        self.buffer.copy_within(end - left..end, 0);
        self.held = left;
        Ok(())
    }
}

impl Heard {
    fn count(&mut self, body: &SequencedBody<'_>) {
        self.all += 1;
        match body {
            SequencedBody::New(_) => self.accepted += 1,
            SequencedBody::Trade(_) => self.fills += 1,
            SequencedBody::Canceled(_) => self.cancelled += 1,
            SequencedBody::Triggered(_) => self.triggered += 1,
            SequencedBody::Rejected(_) | SequencedBody::BusinessReject(_) => self.refused += 1,
            SequencedBody::MassAction(_) | SequencedBody::Steering(_) => self.receipts += 1,
            _ => {}
        }
    }
}

/// A session with a background thread that reads and counts the node's answers.
pub(crate) struct Desk {
    socket: TcpStream,
    pub(crate) uuid: SessionUuid,
    /// The counts of the reading thread, and the error that ended that thread, if any.
    shared: Arc<(Mutex<(Heard, String)>, Condvar)>,
}

impl Desk {
    pub(crate) fn open(node: SocketAddr, cancels: bool) -> Result<Self> {
        Self::on(Line::open(node, cancels)?)
    }

    pub(crate) fn open_for_quotes(node: SocketAddr) -> Result<Self> {
        Self::on(Line::open_in(QUOTES_VERSION, node, false)?)
    }

    fn on(mut line: Line) -> Result<Self> {
        line.socket.set_read_timeout(None)?;
        let desk =
            Self { socket: line.socket.try_clone()?, uuid: line.uuid, shared: Arc::default() };
        let shared = Arc::clone(&desk.shared);
        std::thread::Builder::new().spawn(move || {
            while !line.heard.is_closed {
                let trouble = line.read().err().map(|error| error.to_string());
                line.heard.is_closed = trouble.is_some();
                *shared.0.lock().unwrap_or_else(PoisonError::into_inner) =
                    (line.heard, trouble.unwrap_or_default());
                shared.1.notify_all();
            }
        })?;
        Ok(desk)
    }

    pub(crate) fn heard(&self) -> Heard {
        self.shared.0.lock().unwrap_or_else(PoisonError::into_inner).0
    }

    /// Sends frames, and waits until `counter` has risen by `more`.
    pub(crate) fn ask(&self, bytes: &[u8], counter: fn(&Heard) -> u64, more: u64) -> Result<()> {
        let target = counter(&self.heard()) + more;
        self.send(bytes)?;
        self.wait(counter, target)
    }

    pub(crate) fn send(&self, bytes: &[u8]) -> Result<()> {
        Ok((&self.socket).write_all(bytes)?)
    }

    /// Waits until `counter` has reached `target`.
    pub(crate) fn wait(&self, counter: fn(&Heard) -> u64, target: u64) -> Result<()> {
        let mut state = self.shared.0.lock().unwrap_or_else(PoisonError::into_inner);
        while counter(&state.0) < target {
            ensure!(!state.0.is_closed, "a connection has ended: {}", state.1);
            let waited = self.shared.1.wait_timeout(state, PATIENCE);
            let (next, timeout) = waited.unwrap_or_else(PoisonError::into_inner);
            ensure!(!timeout.timed_out(), "{target} answers do not come: {:?}", next.0);
            state = next;
        }
        Ok(())
    }
}

impl Drop for Desk {
    fn drop(&mut self) {
        // The node may have closed the connection already.
        let _ = self.socket.shutdown(Shutdown::Both);
    }
}
