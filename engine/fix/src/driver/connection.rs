//! Serves one firm's connection, from its accepted Logon to its end. A *turn* is one round of
//! reads, timers and writes. The *binary session* is the gateway's session at the primary.
//!
//! Inputs -> outputs: the firm's bytes, the binary session and the reference data -> calls of the
//! FIX session; its messages -> the firm and the message log.
//! Invariants: nothing is sent on a new binary connection before the firm's credentials are checked
//! again. A firm that sends faster than the log takes its messages is not read, and a firm that
//! does not read is disconnected. Every message that arrived before the socket closed is taken.
//! Limits: [`INPUT_BYTES`], [`OUTPUT_BYTES`], [`STALL_NS_MAX`].

use super::host_trait::{Direction, Dismissal, Host};
use super::primary_link::{BinarySession, Link};
use super::rate_limit::{Rate, has_mass_quote};
use crate::codec::without_market_data;
use crate::session::CLOSED_TEXT;
use crate::{Close, Logon, Now};
use gavel_types::Nanos;
use std::io::{self, ErrorKind};

/// Most bytes from the firm that wait to be read by the session.
const INPUT_BYTES: usize = 64 << 10;
/// The bytes that are gathered for one write, and the most writes in one turn.
const OUTPUT_BYTES: usize = 64 << 10;
const WRITES_PER_TURN: usize = 16;
/// A firm is disconnected after it has read nothing for this long while output was waiting.
const STALL_NS_MAX: u64 = 30_000_000_000;
/// How long a connection lasts after the last message that it could take from a closed socket.
const LINGER_NS: u64 = 500_000_000;
/// The least time between two runs of the timers.
const TICK_NS: u64 = 50_000_000;

/// What the caller does after a turn.
#[derive(Debug)]
pub enum Next {
    /// Take the next turn at once.
    Turn,
    /// Take the next turn at once. The socket to the primary is new, so wait on that from now on.
    Reconnected,
    /// Wait for the firm's socket, the binary session or a timer.
    Wait,
    /// Send [`Connection::output`], close the socket and call [`Connection::finish`].
    End(End),
}

/// Why a connection ends.
#[derive(Debug)]
pub struct End {
    /// The value of the label `reason` in the metric of disconnects.
    pub reason: &'static str,
    pub text: String,
    /// The firm has logged out of its own accord.
    pub is_logout: bool,
}

impl End {
    /// The `reason` if another gateway has the session.
    pub const ELSEWHERE: &'static str = "elsewhere";
}

impl From<io::Error> for End {
    fn from(why: io::Error) -> Self {
        Self { reason: "gateway", text: why.to_string(), is_logout: false }
    }
}

/// A firm's connection at a gateway.
pub struct Connection<B, H> {
    pub link: Link<B>,
    pub host: H,
    rate: Rate,
    /// The firm's unread bytes are the first `input_bytes` of this buffer.
    input: Box<[u8]>,
    input_bytes: usize,
    /// Once the socket has no more input: since when no message has waited for the log.
    closed_at: Option<Nanos>,
    /// A write has failed. What the firm had sent before can still be read.
    is_broken: bool,
    /// The bytes for the firm that the socket has not taken yet.
    pub output: Vec<u8>,
    stalled_since: Option<Nanos>,
    /// The firm has been logged on at some time during this connection.
    was_logged_on: bool,
    /// The gateway has asked the firm to log out.
    is_sent_away: bool,
    /// The firm's credentials are withdrawn, and its messages are not taken any more.
    is_expelled: bool,
    ticked_at: Nanos,
}

impl<B: BinarySession, H: Host> Connection<B, H> {
    /// `messages_per_s` limits the firm's rate, unless it is 0.
    pub fn new(link: Link<B>, host: H, messages_per_s: u32) -> Self {
        Self {
            rate: Rate::new(messages_per_s, link.session.paid_at),
            link,
            host,
            input: vec![0; INPUT_BYTES].into_boxed_slice(),
            input_bytes: 0,
            closed_at: None,
            is_broken: false,
            output: Vec::new(),
            stalled_since: None,
            was_logged_on: false,
            is_sent_away: false,
            is_expelled: false,
            ticked_at: Nanos(0),
        }
    }

    /// Takes the firm's Logon, and the bytes that came after it. `nonce` must be random.
    pub fn begin(&mut self, now: Now, logon: Logon, rest: &[u8], nonce: u64) {
        self.input[..rest.len()].copy_from_slice(rest);
        self.input_bytes = rest.len();
        self.host.follow_schedule(&mut self.link.session, now);
        self.link.session.set_rollback(self.host.rollback());
        self.link.session.connect(now, logon, nonce);
    }

    /// Reads from the firm and the node, runs the timers, and writes to both.
    pub fn turn(&mut self, now: Now) -> Next {
        let may_read = self.read(now);
        if self.host.has_withdrawn_certificate() {
            self.expel(now, "The session's certificate is not valid any more");
        }
        self.feed(now);
        let has_news = self.link.poll(now, &self.input[..self.input_bytes]);
        let now = self.confirm_credentials().unwrap_or(now);
        if has_news {
            self.feed(now);
        }
        let mut has_more = may_read && self.input_bytes < INPUT_BYTES;
        has_more |= !self.is_expelled && self.host.pump_copies(&mut self.link.session, now);
        let is_first = has_news && !self.was_logged_on;
        if now.mono.since(self.ticked_at) >= TICK_NS || is_first || self.link.is_dismissed {
            self.tick(now);
        }
        self.host.recall(&mut self.link.session);
        has_more |= self.write(now);
        has_more |= self.host.pump_market(&mut self.link.session, now);
        has_more |= self.host.look_up_prices(&mut self.link.session, now);
        self.link.pump_fills(now);
        self.link.submit();
        match self.end(now) {
            Some(end) => Next::End(end),
            None if !self.link.session.wants_link() => self
                .link
                .renew(now)
                .map_or_else(|why| Next::End(why.into()), |()| Next::Reconnected),
            None if std::mem::take(&mut self.link.is_replaced) => Next::Reconnected,
            None if has_more => Next::Turn,
            None => Next::Wait,
        }
    }

    /// True if the limit on the rate holds back some of the firm's messages.
    pub fn is_over_rate(&self, now: Now) -> bool {
        self.rate.allowed(now.mono, &self.input[..self.input_bytes]) < self.input_bytes
    }

    /// Tells the session that the firm is gone. The caller then [drains](Link::drain) the link.
    pub fn finish(mut self, now: Now) -> (Link<B>, H) {
        self.count();
        self.link.session.paid_at = self.rate.paid_at;
        self.link.session.disconnect(now);
        (self.link, self.host)
    }

    /// Reads from the firm once. Returns true if more may be there.
    fn read(&mut self, now: Now) -> bool {
        let room = &mut self.input[self.input_bytes..];
        if room.is_empty() || self.closed_at.is_some() {
            return self.closed_at.is_none();
        }
        match self.host.read(room) {
            Ok(bytes @ 1..) => {
                self.input_bytes += bytes;
                return self.input_bytes == INPUT_BYTES || self.host.buffers_input();
            }
            Err(why) if why.kind() == ErrorKind::WouldBlock && !self.is_broken => {}
            Err(why) if why.kind() == ErrorKind::Interrupted => return true,
            _ => self.closed_at = Some(now.mono),
        }
        false
    }

    /// Gives the firm's messages to the session, as far as the limit on the rate allows.
    fn feed(&mut self, now: Now) {
        let input = &self.input[..self.input_bytes];
        let session = &mut self.link.session;
        // Cancel on disconnect and the next Logon wait for the last messages, so none is held.
        if self.closed_at.is_some() || self.is_broken || session.is_leaving() {
            session.mark_delayed(now, input);
            return self.take(now, self.input_bytes);
        }
        let allowed = self.rate.allowed(now.mono, input);
        let is_held_back = allowed < input.len();
        self.take(now, allowed);
        if is_held_back {
            let held = &self.input[..self.input_bytes];
            self.link.session.on_held_back(now);
            self.link.session.mark_delayed(now, held);
            if has_mass_quote(held) {
                // It will be refused, and the prices that it was to replace must not trade.
                self.link.session.cancel_all_quotes(now);
            }
            self.take(now, self.rate.allowed_early(now.mono, held));
        }
    }

    /// Offers the session this many bytes of the input, and sends the requests that they cause.
    fn take(&mut self, now: Now, bytes: usize) {
        if bytes == 0 || self.is_expelled {
            return;
        }
        let input = &self.input[..self.input_bytes];
        let Link { session, binary, .. } = &mut self.link;
        let used = session.on_bytes_before(now, input, bytes, &binary.instruments());
        self.link.submit();
        self.rate.charge(now.mono, &input[..used]);
        self.host.log(Direction::In, &input[..used]);
        self.input.copy_within(used..self.input_bytes, 0);
        self.input_bytes -= used;
        if self.closed_at.is_some() && self.link.session.is_busy() {
            self.closed_at = Some(now.mono);
        }
    }

    /// Writes to the firm. Returns true if it stopped only because of [`WRITES_PER_TURN`].
    fn write(&mut self, now: Now) -> bool {
        for _ in 0..WRITES_PER_TURN {
            if self.output.is_empty() && self.stalled_since.is_none() {
                self.link.session.transmit(now, &mut self.output, OUTPUT_BYTES);
                if self.output.is_empty() {
                    return false;
                }
                if self.link.session.has_sent_market_data() {
                    without_market_data(&self.output)
                        .for_each(|it| self.host.log(Direction::Out, it));
                } else {
                    self.host.log(Direction::Out, &self.output);
                }
            }
            let written =
                if self.output.is_empty() { Ok(0) } else { self.host.write(&self.output) };
            let flushed = written.and_then(|bytes| {
                self.output.drain(..bytes);
                self.stalled_since = self.stalled_since.filter(|_| bytes == 0);
                self.host.flush()
            });
            match flushed {
                Ok(()) => self.stalled_since = None,
                Err(why) if why.kind() == ErrorKind::Interrupted => {}
                Err(why) => {
                    self.stalled_since.get_or_insert(now.mono);
                    self.is_broken |= why.kind() != ErrorKind::WouldBlock;
                    return false;
                }
            }
        }
        true
    }

    fn tick(&mut self, now: Now) {
        self.ticked_at = now.mono;
        if self.host.is_stopping() {
            self.send_away(now, "The gateway stops. Log on at another");
        }
        if std::mem::take(&mut self.link.is_dismissed) {
            self.send_away(now, "An operator has disconnected the session");
        }
        self.follow_reference_data(now);
        self.host.follow_schedule(&mut self.link.session, now);
        self.host.follow_instruments(&mut self.link.session, now);
        self.link.session.on_timer(now);
        self.count();
    }

    fn send_away(&mut self, now: Now, text: &str) {
        if !std::mem::replace(&mut self.is_sent_away, true) {
            self.host.on_dismissal(text);
            self.link.session.logout(now, text);
        }
    }

    /// Ends the connection without taking another message of the firm.
    fn expel(&mut self, now: Now, text: &str) {
        if !std::mem::replace(&mut self.is_expelled, true) {
            self.host.on_dismissal(text);
            self.is_sent_away = true;
            self.link.session.expel(now, text);
        }
    }

    /// Checks the firm's credentials again if a connection to the primary has begun, or an operator
    /// has ended one. If it had to wait for the reference data, returns the time after the wait.
    fn confirm_credentials(&mut self) -> Option<Now> {
        let is_due = std::mem::take(&mut self.link.is_new) || self.link.is_dismissed;
        (is_due && !self.is_expelled).then_some(())?;
        // A failover must not end the sessions, even if no admin API answers.
        let is_failover = self.was_logged_on && !self.link.is_dismissed;
        let (is_confirmed, now) = self.host.confirm_reference_data(is_failover)?;
        self.follow_reference_data(now);
        if !is_confirmed && !is_failover {
            self.expel(now, "The venue cannot confirm the session's credentials now");
        }
        Some(now)
    }

    fn follow_reference_data(&mut self, now: Now) {
        if self.link.session.set_rollback(self.host.rollback()) {
            self.expel(now, CLOSED_TEXT);
        }
        match self.host.follow_reference_data(&mut self.link.session) {
            Some(Dismissal::SendAway(text)) => self.send_away(now, text),
            Some(Dismissal::Expel(text)) => self.expel(now, text),
            None => {}
        }
    }

    fn count(&mut self) {
        let status = self.link.session.status();
        self.was_logged_on |= status.is_logged_on;
        self.host.count(status, self.link.binary.is_established());
    }

    fn end(&self, now: Now) -> Option<End> {
        let is_logout = self.link.session.has_logged_out();
        let end = |reason, text: &str| Some(End { reason, text: text.into(), is_logout });
        let has_waited = |since: Nanos, ns| now.mono.since(since) > ns;
        // A firm may close its side right after its Logout, which then still has to reach the log.
        let is_done = || self.input_bytes == 0 && self.link.session.status().is_logged_on;
        let closed = self.link.session.closed();
        if closed == Some(Close::NoPrimary) && self.link.is_elsewhere {
            end(End::ELSEWHERE, "it is logged on at another gateway")
        } else if let Some(close) = closed {
            let is_logout = close.is_logout() && !self.is_sent_away;
            Some(End { reason: close.name(), text: close.to_string(), is_logout })
        } else if let Some(why) = &self.link.fault {
            end("node", why)
        } else if self.closed_at.is_some_and(|at| is_done() || has_waited(at, LINGER_NS)) {
            end("closed", "the connection was closed")
        } else if self.stalled_since.is_some_and(|since| has_waited(since, STALL_NS_MAX)) {
            end("slow_reader", "the firm does not read")
        } else {
            None
        }
    }
}
