//! A firm's engine for FIX 4.4, which shares no code with the gateway. It logs on at one gateway
//! after another, asks for what it has missed, and resends on request. It resets its numbers at
//! the scheduled time, at its firm's wish, and to confirm a rollback.

use super::fix_message::{Message, frame};
use anyhow::{Context, Result, ensure};
use gavel_api::lock;
use gavel_types::Random;
use std::collections::{BTreeMap, HashMap};
use std::io::{ErrorKind, Read, Write};
use std::net::{SocketAddr, TcpStream};
use std::sync::{Arc, Mutex};
use std::time::{Duration, Instant, SystemTime};

/// The password of every FIX session.
pub(super) const PASSWORD: &str = "only for this drill";
const RECONNECT: Duration = Duration::from_millis(100);
/// How the texts of the Logout and of the News begin that tell of a rollback.
pub(super) const ROLLED_BACK: &str = "The venue was rolled back";
/// How the text of the Logout at a scheduled reset begins.
const SESSION_ENDED: &str = "End of the session";

/// The latest scheduled reset of each FIX session that has one, by the session's name.
pub(super) type Resets = Arc<Mutex<HashMap<String, SystemTime>>>;

impl Message {
    fn number(&self, tag: u32) -> Result<usize> {
        self.get(tag).parse().with_context(|| format!("tag {tag} of {self}"))
    }
}

/// A message that was sent, for a resend.
struct Sent {
    kind: &'static str,
    time: String,
    fields: String,
}

/// How a Logon begins the numbers at 1.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Reset {
    Scheduled,
    /// With ResetSeqNumFlag.
    Asked,
}

/// What ends with a connection.
struct Connection {
    socket: TcpStream,
    input: Vec<u8>,
    output: Vec<u8>,
    is_logged_on: bool,
    has_sent_logout: bool,
    /// True if the engine logs out at the scheduled reset, so that the two Logouts may cross.
    is_punctual: bool,
    /// When the Logon was sent, and its MsgSeqNum.
    dialed: SystemTime,
    logon: usize,
    /// Messages that came before their turn, by MsgSeqNum.
    early: BTreeMap<usize, Message>,
}

impl Connection {
    fn flush(&mut self) {
        // A broken connection shows in the next read.
        let written = self.socket.write(&self.output).unwrap_or(0);
        self.output.drain(..written);
    }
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
    schedule: Resets,
    /// The reset that the next Logon makes.
    reset: Option<Reset>,
    /// When the last Logon was sent whose reset the venue has accepted, and the count of those.
    began: SystemTime,
    pub(super) resets: usize,
    random: Random,
}

/// A time in RFC 3339 as a UTCTimestamp.
pub(super) fn timestamp(time: impl std::fmt::Display) -> String {
    format!("{time:.3}").replace(['-', 'Z'], "").replace('T', "-")
}

impl Engine {
    pub(super) fn new(
        comp_id: String,
        gateways: Vec<SocketAddr>,
        schedule: Resets,
        random: Random,
    ) -> Self {
        Self {
            comp_id,
            gateways,
            connection: None,
            connects_at: Instant::now(),
            sent: Vec::new(),
            next_in: 1,
            code: None,
            schedule,
            reset: None,
            began: SystemTime::now(),
            resets: 0,
            random,
        }
    }

    pub(super) fn is_logged_on(&self) -> bool {
        self.connection.as_ref().is_some_and(|it| it.is_logged_on)
    }

    /// Closes the connection without a Logout, and stays away for this time.
    pub(super) fn leave(&mut self, time: Duration) {
        self.connection = None;
        self.connects_at = Instant::now() + time;
        self.gateways.rotate_left(1);
    }

    /// Ends the connection, and logs on again with ResetSeqNumFlag.
    pub(super) fn reset(&mut self) {
        if self.is_logged_on() {
            self.reset = Some(Reset::Asked);
            self.log_out();
        }
    }

    /// Sends a Logout and reads on, sends one and hangs up, or only hangs up.
    fn log_out(&mut self) {
        if self.connection.as_ref().is_none_or(|it| it.has_sent_logout) {
            return;
        }
        let (says_so, hangs_up) = self.random.pick(&[(true, false), (true, true), (false, true)]);
        if says_so {
            self.send("5", String::new());
        }
        if let Some(connection) = &mut self.connection {
            connection.is_logged_on = false;
            connection.has_sent_logout = true;
            connection.flush();
        }
        if hangs_up {
            self.leave(RECONNECT);
        }
    }

    /// The scheduled reset that the engine has yet to make.
    fn scheduled(&self) -> Option<SystemTime> {
        lock(&self.schedule).get(&self.comp_id).copied().filter(|at| *at > self.began)
    }

    fn is_reset_due(&self) -> bool {
        self.scheduled().is_some_and(|at| at <= SystemTime::now())
    }

    pub(super) fn send(&mut self, kind: &'static str, fields: String) {
        let time = timestamp(gavel_text::utc_now());
        self.write(kind, self.sent.len() + 1, &format!("52={time}|{fields}"));
        self.sent.push(Sent { kind, time, fields });
    }

    fn write(&mut self, kind: &str, number: usize, fields: &str) {
        let body = format!("35={kind}|34={number}|49={}|56=GAVEL|{fields}", self.comp_id);
        if let Some(connection) = &mut self.connection {
            connection.output.extend(frame("FIX.4.4", &body));
        }
    }

    /// Writes the messages that [`Engine::send`] has queued.
    pub(super) fn flush(&mut self) {
        self.connection.iter_mut().for_each(Connection::flush);
    }

    pub(super) fn socket(&self) -> Option<&TcpStream> {
        self.connection.as_ref().map(|it| &it.socket)
    }

    /// Connects, writes and reads. Returns the new messages, each once and in order.
    pub(super) fn poll(&mut self) -> Result<Vec<Message>> {
        if self.connection.is_none() && Instant::now() >= self.connects_at && self.dial().is_err() {
            self.leave(RECONNECT);
        }
        let is_punctual = self.connection.as_ref().is_some_and(|it| it.is_punctual);
        if is_punctual && self.is_logged_on() && self.is_reset_due() {
            self.log_out();
        }
        let mut delivered = Vec::new();
        let Some(connection) = &mut self.connection else { return Ok(delivered) };
        connection.flush();
        let read = connection.socket.read_to_end(&mut connection.input);
        let mut rest = connection.input.as_slice();
        let messages: Vec<_> = std::iter::from_fn(|| Message::take(&mut rest)).collect();
        connection.input = rest.to_vec();
        for message in messages {
            if message.get(35) == "5" && message.get(58).starts_with(ROLLED_BACK) {
                let code = message.get(58).rsplit(' ').next().and_then(|word| word.parse().ok());
                self.code = code.or(self.code);
                self.leave(RECONNECT);
                return Ok(delivered);
            }
            self.answer(&message)?;
            self.put_in_order(message, &mut delivered)?;
            if self.connection.is_none() {
                return Ok(delivered);
            }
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
        let dialed = SystemTime::now();
        let reset = self.code.map(|_| Reset::Asked).or(self.reset);
        let reset = reset.or(self.is_reset_due().then_some(Reset::Scheduled));
        if reset.is_some() {
            // If this Logon fails, only the flag makes sure that both sides begin at 1.
            self.sent = Vec::new();
            self.next_in = 1;
            self.reset = Some(Reset::Asked);
        }
        let (input, output, is_logged_on, has_sent_logout, early) = Default::default();
        let is_punctual = self.random.one_in(2);
        let logon = self.sent.len() + 1;
        self.connection = Some(Connection {
            socket,
            input,
            output,
            is_logged_on,
            has_sent_logout,
            is_punctual,
            dialed,
            logon,
            early,
        });
        let code = self.code.map(|code| format!("57={code}|")).unwrap_or_default();
        let flag = if reset == Some(Reset::Asked) { "141=Y|" } else { "" };
        self.send("A", format!("{code}{flag}98=0|108=30|554={PASSWORD}|"));
        Ok(())
    }

    /// Acts on a Logon, a ResendRequest or a Logout, even if it comes before its turn.
    fn answer(&mut self, message: &Message) -> Result<()> {
        let Some(Connection { dialed, logon, .. }) = self.connection else { return Ok(()) };
        match message.get(35) {
            "A" if self.reset.is_some() => {
                self.code = None;
                self.reset = None;
                self.began = dialed;
                self.resets += 1;
            }
            // The scheduled time has come while the Logon was on its way.
            "A" if message.number(34)? < self.next_in && self.scheduled().is_some() => {
                self.reset = Some(Reset::Asked);
                self.leave(RECONNECT);
            }
            "5" => {
                if message.get(58).starts_with(SESSION_ENDED) {
                    self.reset.get_or_insert(Reset::Scheduled);
                }
                self.log_out();
            }
            "2" => {
                let last = Some(message.number(16)?).filter(|it| *it > 0);
                for number in message.number(7)?..=last.unwrap_or(self.sent.len()) {
                    let Some(Sent { kind, time, fields }) = self.sent.get(number - 1) else {
                        break;
                    };
                    let header =
                        format!("43=Y|52={}|122={time}|", timestamp(gavel_text::utc_now()));
                    // A subscription is meant only for the connection that it was sent on.
                    let is_stale = *kind == "V" && number < logon;
                    let (kind, fields) = if is_stale || ["0", "2", "5", "A"].contains(kind) {
                        ("4", format!("{header}123=Y|36={}|", number + 1))
                    } else {
                        (*kind, header + fields)
                    };
                    self.write(kind, number, &fields);
                }
            }
            _ => {}
        }
        Ok(())
    }

    /// Delivers a message if it is the next, with those that waited for it. At a new gap in the
    /// numbers, asks for a resend. A TestRequest is answered only in its turn, because the answer
    /// tells the gateway that all before it has arrived.
    fn put_in_order(&mut self, message: Message, delivered: &mut Vec<Message>) -> Result<()> {
        let Some(Connection { early, is_logged_on, .. }) = &mut self.connection else {
            return Ok(());
        };
        let number = message.number(34)?;
        let kind = message.get(35);
        *is_logged_on = kind == "A" || *is_logged_on && kind != "5";
        let is_valid = number >= self.next_in || message.get(43) == "Y";
        ensure!(is_valid, "expected MsgSeqNum {}, and got {message}", self.next_in);
        let opens_gap = *is_logged_on && number > self.next_in && early.is_empty();
        early.insert(number, message);
        let had = delivered.len();
        while let Some(first) = early.first_entry().filter(|it| *it.key() <= self.next_in) {
            let (number, message) = first.remove_entry();
            if message.get(35) == "4" {
                self.next_in = self.next_in.max(message.number(36)?);
            } else if number == self.next_in {
                self.next_in += 1;
                delivered.push(message);
            }
        }
        for test in delivered[had..].iter().filter(|it| it.get(35) == "1") {
            self.send("0", format!("112={}|", test.get(112)));
        }
        if opens_gap {
            self.send("2", format!("7={}|16=0|", self.next_in));
        }
        Ok(())
    }
}
