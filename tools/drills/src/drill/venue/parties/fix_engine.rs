//! A firm's engine for FIX 4.4, which shares no code with the gateway. It logs on at one gateway
//! after another, asks for what it has missed, and resends on request. It resets its numbers only
//! to confirm a rollback.

use crate::drill::venue::site::PASSWORD;
use anyhow::{Context, Result, ensure};
use std::collections::BTreeMap;
use std::io::{ErrorKind, Read, Write};
use std::net::{SocketAddr, TcpStream};
use std::time::{Duration, Instant};

const RECONNECT: Duration = Duration::from_millis(100);
const TRAILER: &str = "|10=000|";
/// How the texts of the Logout and of the News begin that tell of a rollback.
pub(super) const ROLLED_BACK: &str = "The venue was rolled back";

/// A message with `|` after each field.
pub(super) struct Message(pub(super) String);

impl Message {
    /// A field's value; empty if it is absent.
    pub(super) fn get(&self, tag: u32) -> &str {
        let rest = self.0.split_once(&format!("|{tag}=")).unwrap_or_default().1;
        rest.split_once('|').unwrap_or_default().0
    }

    fn number(&self, tag: u32) -> Result<usize> {
        self.get(tag).parse().with_context(|| format!("tag {tag} of {}", self.0))
    }
}

/// A message that was sent, for a resend.
struct Sent {
    kind: &'static str,
    time: String,
    fields: String,
}

/// What ends with a connection.
struct Connection {
    socket: TcpStream,
    input: String,
    output: Vec<u8>,
    is_logged_on: bool,
    /// Messages that came before their turn, by MsgSeqNum.
    early: BTreeMap<usize, Message>,
}

pub(super) struct Engine {
    pub(super) comp_id: String,
    /// The gateways, the next to try first.
    gateways: Vec<SocketAddr>,
    connection: Option<Connection>,
    connects_at: Instant,
    /// All messages so far. A message's MsgSeqNum is its index plus 1.
    sent: Vec<Sent>,
    next_in: usize,
    /// The code with which the next Logon confirms a rollback, and resets the numbers.
    code: Option<u64>,
}

/// A time in RFC 3339 as a UTCTimestamp.
pub(super) fn timestamp(time: impl std::fmt::Display) -> String {
    format!("{time:.3}").replace(['-', 'Z'], "").replace('T', "-")
}

impl Engine {
    pub(super) fn new(comp_id: String, gateways: Vec<SocketAddr>) -> Self {
        let (connects_at, sent) = (Instant::now(), Vec::new());
        Self { comp_id, gateways, connection: None, connects_at, sent, next_in: 1, code: None }
    }

    pub(super) fn is_logged_on(&self) -> bool {
        self.connection.as_ref().is_some_and(|it| it.is_logged_on)
    }

    /// Closes the connection without a Logout, and stays away for this time.
    pub(super) fn leave(&mut self, time: Duration) {
        (self.connection, self.connects_at) = (None, Instant::now() + time);
        self.gateways.rotate_left(1);
    }

    pub(super) fn send(&mut self, kind: &'static str, fields: String) {
        let time = timestamp(gavel_text::utc_now());
        self.write(kind, self.sent.len() + 1, &format!("52={time}|{fields}"));
        self.sent.push(Sent { kind, time, fields });
    }

    fn write(&mut self, kind: &str, number: usize, fields: &str) {
        let body = format!("35={kind}|34={number}|49={}|56=GAVEL|{fields}", self.comp_id);
        let text = format!("8=FIX.4.4|9={}|{body}", body.len()).replace('|', "\x01");
        let sum = text.bytes().fold(0_u8, u8::wrapping_add);
        if let Some(connection) = &mut self.connection {
            connection.output.extend(format!("{text}10={sum:03}\x01").bytes());
        }
    }

    /// Connects, writes and reads. Returns the new messages, each once and in order.
    pub(super) fn poll(&mut self) -> Result<Vec<Message>> {
        if self.connection.is_none() && Instant::now() >= self.connects_at && self.dial().is_err() {
            self.leave(RECONNECT);
        }
        let (mut delivered, mut bytes) = (Vec::new(), Vec::new());
        let Some(connection) = &mut self.connection else { return Ok(delivered) };
        // A broken connection shows in the read.
        let written = connection.socket.write(&connection.output).unwrap_or(0);
        connection.output.drain(..written);
        let read = connection.socket.read_to_end(&mut bytes);
        connection.input += &String::from_utf8_lossy(&bytes).replace('\x01', "|");
        let (mut rest, mut messages) = (connection.input.as_str(), Vec::new());
        while let Some((message, later)) =
            rest.find("|10=").and_then(|at| rest.split_at_checked(at + TRAILER.len()))
        {
            messages.push(Message(message.into()));
            rest = later;
        }
        connection.input = rest.into();
        for message in messages {
            if message.get(35) == "5" && message.get(58).starts_with(ROLLED_BACK) {
                let code = message.get(58).rsplit(' ').next().and_then(|word| word.parse().ok());
                self.code = code.or(self.code);
                self.leave(RECONNECT);
                return Ok(delivered);
            }
            self.code = self.code.filter(|_| message.get(35) != "A");
            self.answer(&message)?;
            self.put_in_order(message, &mut delivered)?;
        }
        if !read.is_err_and(|error| error.kind() == ErrorKind::WouldBlock) {
            self.leave(RECONNECT);
        }
        Ok(delivered)
    }

    fn dial(&mut self) -> std::io::Result<()> {
        let socket = TcpStream::connect(self.gateways[0])?;
        socket.set_nonblocking(true)?;
        socket.set_nodelay(true)?;
        let (input, output, is_logged_on, early) = Default::default();
        self.connection = Some(Connection { socket, input, output, is_logged_on, early });
        if self.code.is_some() {
            (self.sent, self.next_in) = (Vec::new(), 1);
        }
        let reset = self.code.map(|code| format!("57={code}|141=Y|")).unwrap_or_default();
        self.send("A", format!("{reset}98=0|108=30|554={PASSWORD}|"));
        Ok(())
    }

    /// Answers a TestRequest, a ResendRequest or a Logout, even if it comes before its turn.
    fn answer(&mut self, message: &Message) -> Result<()> {
        match message.get(35) {
            "1" => self.send("0", format!("112={}|", message.get(112))),
            "5" => self.send("5", String::new()),
            "2" => {
                let last = Some(message.number(16)?).filter(|it| *it > 0);
                for number in message.number(7)?..=last.unwrap_or(self.sent.len()) {
                    let Some(Sent { kind, time, fields }) = self.sent.get(number - 1) else {
                        break;
                    };
                    let header =
                        format!("43=Y|52={}|122={time}|", timestamp(gavel_text::utc_now()));
                    let (kind, fields) = match *kind {
                        "0" | "2" | "5" | "A" => ("4", format!("{header}123=Y|36={}|", number + 1)),
                        kind => (kind, header + fields),
                    };
                    self.write(kind, number, &fields);
                }
            }
            _ => {}
        }
        Ok(())
    }

    /// Delivers a message if it is the next, with those that waited for it. At a new gap in the
    /// numbers, asks for a resend.
    fn put_in_order(&mut self, message: Message, delivered: &mut Vec<Message>) -> Result<()> {
        let Some(Connection { early, is_logged_on, .. }) = &mut self.connection else {
            return Ok(());
        };
        let (number, kind) = (message.number(34)?, message.get(35));
        *is_logged_on = kind == "A" || *is_logged_on && kind != "5";
        let is_valid = number >= self.next_in || message.get(43) == "Y";
        ensure!(is_valid, "expected MsgSeqNum {}, and got {}", self.next_in, message.0);
        let opens_gap = *is_logged_on && number > self.next_in && early.is_empty();
        early.insert(number, message);
        while let Some(first) = early.first_entry().filter(|it| *it.key() <= self.next_in) {
            let (number, message) = first.remove_entry();
            if message.get(35) == "4" {
                self.next_in = self.next_in.max(message.number(36)?);
            } else if number == self.next_in {
                self.next_in += 1;
                delivered.push(message);
            }
        }
        if opens_gap {
            self.send("2", format!("7={}|16=0|", self.next_in));
        }
        Ok(())
    }
}
