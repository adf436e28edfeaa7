//! Serves one firm's connection, from its accepted Logon to its end.
//!
//! Inputs -> outputs: the firm's socket, the binary session and the register -> calls of the FIX
//! session; its messages -> the socket and the message log.
//! Invariants: the thread blocks only in its wait for both sockets, and for the register when a
//! binary connection begins. Nothing is sent on that before the firm's credentials are checked
//! again; a node that withdraws them ends it. A firm that sends faster than
//! the log takes it is not read; one that does not read is disconnected.
//! Limits: [`INPUT_BYTES`], [`OUTPUT_BYTES`], [`STALL_NS_MAX`].

use crate::admission::{Admitted, Refusal, check_certificate, refuse};
use crate::copy::DropCopy;
use crate::gateway::{Gateway, event};
use crate::link::Link;
use crate::message_log::Direction;
use crate::rate::Rate;
use crate::register::{CONFIRM_WAIT, Entry};
use crate::sessions::{Held, Shown};
use crate::stream::Stream;
use gavel_fix::{Close, Now, Status};
use gavel_types::{Nanos, SessionUuid};
use gavel_venue::fix::{comp_ids, resets, withdraws};
use std::hash::{BuildHasher, RandomState};
use std::io::ErrorKind;
use std::net::SocketAddr;
use std::os::fd::AsFd;
use std::sync::Arc;
use std::sync::atomic::Ordering::SeqCst;
use std::time::Duration;

/// Most bytes from the firm that wait to be read by the session.
const INPUT_BYTES: usize = 64 << 10;
/// The bytes that are gathered for one write, and the most writes in one turn.
const OUTPUT_BYTES: usize = 64 << 10;
const WRITES_PER_TURN: usize = 16;
/// The longest time for which a firm may take no byte while some wait for it.
const STALL_NS_MAX: u64 = 30_000_000_000;
/// The longest time for which messages wait for the log after the firm has closed its side.
const LINGER_NS: u64 = 500_000_000;
/// The least time between two runs of the timers, and the longest wait.
const TICK_NS: u64 = 50_000_000;
const WAIT: Duration = Duration::from_millis(100);
/// With this many connections the timers run less often, since each run wakes a thread.
const CROWD: usize = 256;
const WAIT_IN_A_CROWD: Duration = Duration::from_millis(250);
/// The longest wait of a drop copy, and of a session that is over its rate.
const WAIT_BRIEFLY: Duration = Duration::from_millis(10);
/// The longest time for which a firm that is logged on waits for the register after a failover.
const FAILOVER_WAIT: Duration = Duration::from_millis(500);
/// The interval at which the scheduled resets are computed again.
const SCHEDULE_NS: u64 = 3_600_000_000_000;

/// The reason of an end at which another gateway has the session.
const ELSEWHERE: &str = "elsewhere";

/// Why a connection ends.
struct End {
    /// The label of the metric.
    reason: &'static str,
    text: String,
    /// The firm has logged out of its own accord.
    is_logout: bool,
}

struct Connection<'a> {
    gateway: &'a Arc<Gateway>,
    held: Held<'a>,
    entry: Arc<Entry>,
    name: Arc<str>,
    peer: SocketAddr,
    stream: Stream,
    link: Link<'a>,
    copy: Option<DropCopy>,
    rate: Rate,
    /// Its first `input_bytes` are the firm's.
    input: Box<[u8]>,
    input_bytes: usize,
    /// When the firm closed its side or the socket failed.
    closed_at: Option<Nanos>,
    output: Vec<u8>,
    stalled_since: Option<Nanos>,
    /// The gateway has asked the firm to log out.
    is_sent_away: bool,
    /// The firm's credentials are withdrawn, and its messages are not taken any more.
    is_expelled: bool,
    /// The gateway's count of reloads at the last check of the certificate.
    reloads: u64,
    ticked_at: Nanos,
    register_version: u64,
    instrument_changes: usize,
    /// When the scheduled resets are to be looked at again (UTC).
    schedule_due: Nanos,
    /// The session's counters as the gateway's metrics have them.
    counted: Status,
}

/// Serves an admitted connection to its end.
pub(crate) fn serve<'a>(gateway: &'a Arc<Gateway>, admitted: Admitted, mut held: Held<'a>) {
    let Admitted { stream, peer, logon, input: first, entry, reloads } = admitted;
    let link = Link::new(gateway, &entry, held.kept.take(), false).and_then(|link| {
        stream.socket.set_nonblocking(true)?;
        link.client.watch(stream.socket.as_fd()).map(|()| link)
    });
    let link = match link {
        Ok(link) => link,
        Err(why) => return refuse(gateway, peer, Refusal::NoRoom, &why.to_string()),
    };
    let mut input = vec![0; INPUT_BYTES].into_boxed_slice();
    input[..first.len()].copy_from_slice(&first);
    let mut connection = Connection {
        gateway,
        held,
        name: entry.name().into(),
        peer,
        stream,
        counted: link.session.status(),
        link,
        copy: entry.terms.definition.drop_copy.as_ref().map(|_| DropCopy::new(gateway, &entry)),
        entry,
        rate: Rate::new(gateway.settings.keys.messages_per_s),
        input,
        input_bytes: first.len(),
        closed_at: None,
        output: Vec::new(),
        stalled_since: None,
        is_sent_away: false,
        is_expelled: false,
        reloads,
        ticked_at: Nanos(0),
        register_version: 0,
        instrument_changes: usize::MAX,
        schedule_due: Nanos(0),
    };
    let now = gateway.now();
    connection.follow_schedule(now);
    connection.link.session.connect(now, logon.clone(), RandomState::new().hash_one(peer));
    let end = connection.run();
    if let Some(why) = connection.link.fault.as_ref().filter(|_| !connection.counted.is_logged_on) {
        refuse(gateway, peer, Refusal::Node, &format!("{}: {why}", connection.name));
        connection.output = logon.refusal("The venue cannot take the session now", gateway.now());
    }
    if end.reason == ELSEWHERE && !connection.counted.is_logged_on {
        refuse(gateway, peer, Refusal::LoggedOn, &format!("{}: {}", connection.name, end.text));
    }
    connection.finish(&end);
}

impl Connection<'_> {
    fn run(&mut self) -> End {
        loop {
            let now = self.gateway.now();
            let may_read = self.read(now);
            self.follow_reloads(now);
            self.feed(now);
            let has_news = self.link.poll(now);
            let now = self.confirm_credentials().unwrap_or(now);
            if has_news {
                self.feed(now);
            }
            let mut has_more = may_read && self.input_bytes < INPUT_BYTES;
            if let Some(copy) = self.copy.as_mut().filter(|_| !self.is_expelled) {
                has_more |= copy.pump(&mut self.link.session, now);
            }
            let is_first = has_news && !self.counted.is_logged_on;
            if now.mono.since(self.ticked_at) >= TICK_NS || is_first || self.link.is_dismissed {
                self.tick(now);
            }
            has_more |= self.write(now);
            self.link.submit();
            if let Some(end) = self.end(now) {
                return end;
            }
            let waited = match self.link.session.wants_link() {
                false => self
                    .link
                    .renew(now)
                    .and_then(|()| self.link.client.watch(self.stream.socket.as_fd())),
                true if has_more => Ok(()),
                true => self.link.client.wait(self.patience(now)).map(drop),
            };
            if let Err(why) = waited {
                return End { reason: "gateway", text: why.to_string(), is_logout: false };
            }
        }
    }

    /// The longest wait for the sockets.
    fn patience(&self, now: Now) -> Duration {
        let input = &self.input[..self.input_bytes];
        if self.copy.is_some() || self.rate.allowed(now.mono, input).len() < input.len() {
            WAIT_BRIEFLY
        } else if self.gateway.connections.count() < CROWD {
            WAIT
        } else {
            WAIT_IN_A_CROWD
        }
    }

    /// Reads from the firm once. Returns true if more may be there.
    fn read(&mut self, now: Now) -> bool {
        let room = &mut self.input[self.input_bytes..];
        if room.is_empty() || self.closed_at.is_some() {
            return self.closed_at.is_none();
        }
        match self.stream.read(room) {
            Ok(bytes @ 1..) => {
                self.input_bytes += bytes;
                return self.input_bytes == INPUT_BYTES || self.stream.has_tls();
            }
            Err(why) if why.kind() == ErrorKind::WouldBlock => {}
            Err(why) if why.kind() == ErrorKind::Interrupted => return true,
            _ => self.closed_at = Some(now.mono),
        }
        false
    }

    /// Gives the firm's messages to the session, and sends the requests that they cause.
    fn feed(&mut self, now: Now) {
        let allowed = self.rate.allowed(now.mono, &self.input[..self.input_bytes]);
        if allowed.is_empty() || self.is_expelled {
            return;
        }
        let used = self.link.session.on_bytes(now, allowed, &self.gateway.listing.instruments());
        self.link.submit();
        self.rate.charge(now.mono, &allowed[..used]);
        self.gateway.log.add(&self.name, Direction::In, &allowed[..used]);
        self.input.copy_within(used..self.input_bytes, 0);
        self.input_bytes -= used;
    }

    /// Writes to the firm. Returns true if more may be written at once.
    fn write(&mut self, now: Now) -> bool {
        for _ in 0..WRITES_PER_TURN {
            if self.output.is_empty() && self.stalled_since.is_none() {
                self.link.session.transmit(now, &mut self.output, OUTPUT_BYTES);
                if self.output.is_empty() {
                    return false;
                }
                self.gateway.log.add(&self.name, Direction::Out, &self.output);
            }
            let written =
                if self.output.is_empty() { Ok(0) } else { self.stream.write(&self.output) };
            let flushed = written.and_then(|bytes| {
                self.output.drain(..bytes);
                self.stalled_since = self.stalled_since.filter(|_| bytes == 0);
                self.stream.flush()
            });
            match flushed {
                Ok(()) => self.stalled_since = None,
                Err(why) if why.kind() == ErrorKind::Interrupted => {}
                Err(why) => {
                    self.stalled_since.get_or_insert(now.mono);
                    if why.kind() != ErrorKind::WouldBlock {
                        self.closed_at.get_or_insert(now.mono);
                    }
                    return false;
                }
            }
        }
        true
    }

    fn tick(&mut self, now: Now) {
        self.ticked_at = now.mono;
        if self.gateway.is_stopping() {
            self.send_away(now, "The gateway stops. Log on at another");
        }
        if std::mem::take(&mut self.link.is_dismissed) {
            self.send_away(now, "An operator has disconnected the session");
        }
        self.follow_register(now);
        self.follow_schedule(now);
        for notice in self.gateway.listing.changes(&mut self.instrument_changes) {
            self.link.session.on_instrument(now, &notice);
        }
        self.link.session.on_timer(now);
        self.count();
    }

    fn send_away(&mut self, now: Now, text: &str) {
        if !std::mem::replace(&mut self.is_sent_away, true) {
            event(format_args!("{} is logged out: {text}.", self.name));
            self.link.session.logout(now, text);
        }
    }

    /// Ends the connection without taking another message of the firm.
    fn expel(&mut self, now: Now, text: &str) {
        if !std::mem::replace(&mut self.is_expelled, true) {
            event(format_args!("{} is logged out: {text}.", self.name));
            self.is_sent_away = true;
            self.link.session.expel(now, text);
        }
    }

    /// Reads the register if a binary connection has begun, or an operator has ended one. Returns
    /// the time after that.
    fn confirm_credentials(&mut self) -> Option<Now> {
        let is_due = std::mem::take(&mut self.link.is_new) || self.link.is_dismissed;
        (is_due && !self.is_expelled && !self.entry.is_open).then_some(())?;
        // A failover must not end the sessions, even if no admin API answers.
        let is_failover = self.counted.is_logged_on && !self.link.is_dismissed;
        let wait = if is_failover { FAILOVER_WAIT } else { CONFIRM_WAIT };
        let (is_confirmed, now) = (self.gateway.register.confirm(wait), self.gateway.now());
        self.follow_register(now);
        if !is_confirmed && !is_failover {
            self.expel(now, "The venue cannot confirm the session's credentials now");
        }
        Some(now)
    }

    fn follow_reloads(&mut self, now: Now) {
        let reloads = self.gateway.reloads.load(SeqCst);
        if std::mem::replace(&mut self.reloads, reloads) != reloads
            && check_certificate(self.gateway, &self.stream, &self.entry.terms.definition).is_err()
        {
            self.expel(now, "The session's certificate is not valid any more");
        }
    }

    fn follow_register(&mut self, now: Now) {
        let (register, old) = (&self.gateway.register, Arc::clone(&self.entry));
        let version = register.version();
        if std::mem::replace(&mut self.register_version, version) == version {
            return;
        }
        match register.find(comp_ids(&old.terms.definition)) {
            None if old.is_open => {}
            Some(new) if new == old => {}
            Some(new) if new.id == old.id && !old.is_open => {
                if withdraws(&old.terms.definition, &new.terms.definition) {
                    self.expel(now, "The session's credentials have changed");
                } else if new.terms.definition.disabled.is_some() {
                    self.send_away(now, "The session is disabled");
                } else if new.terms.numbers != old.terms.numbers {
                    self.send_away(now, "An operator has set the sequence numbers");
                } else if new.terms.definition.drop_copy != old.terms.definition.drop_copy {
                    self.send_away(now, "The drop copy has changed. Log on again");
                }
                self.link.configure(&new);
                (self.entry, self.schedule_due) = (new, Nanos(0));
            }
            _ => self.send_away(now, "The session is removed or replaced"),
        }
    }

    /// Tells the session of the latest scheduled reset.
    fn follow_schedule(&mut self, now: Now) {
        if now.utc < self.schedule_due {
            return;
        }
        self.schedule_due = Nanos(now.utc.0 + SCHEDULE_NS);
        let all = resets(&self.entry.terms, now.utc).unwrap_or_else(|why| {
            event(format_args!("{} is not reset by its schedule: {why}.", self.name));
            Vec::new()
        });
        let (past, coming) = all.split_at(all.partition_point(|at| *at <= now.utc));
        past.last().into_iter().for_each(|at| self.link.session.set_reset_time(*at));
        self.schedule_due = coming.iter().fold(self.schedule_due, |due, at| due.min(*at));
    }

    /// Brings the gateway's metrics and its list of sessions up to date.
    fn count(&mut self) {
        let mut status = self.link.session.status();
        self.held.show(Shown {
            name: self.name.to_string(),
            session: SessionUuid::of_fix(self.entry.id).to_string(),
            address: self.peer.to_string(),
            logged_on: status.is_logged_on,
            has_primary: self.link.client.is_established(),
            next_in: status.next_in,
            next_out: status.next_out,
            live_orders: status.live_orders,
            unsent: status.unsent,
        });
        status.is_logged_on |= self.counted.is_logged_on;
        if status.is_logged_on && !self.counted.is_logged_on {
            event(format_args!("{} has logged on from {}.", self.name, self.peer));
        }
        if status.history_lost > self.counted.history_lost {
            event(format_args!("The node has lost reports that {} needs.", self.name));
        }
        self.gateway.counts.add(&self.counted, &status);
        self.counted = status;
    }

    fn end(&self, now: Now) -> Option<End> {
        let is_logout = self.link.session.has_logged_out();
        let end = |reason, text: &str| Some(End { reason, text: text.into(), is_logout });
        let has_waited = |since: Nanos, ns| now.mono.since(since) > ns;
        // A firm may close its side right after its Logout, which then still has to reach the log.
        let is_done = || self.input_bytes == 0 && self.link.session.status().is_logged_on;
        let closed = self.link.session.closed();
        if closed == Some(Close::NoPrimary) && self.link.is_elsewhere {
            end(ELSEWHERE, "it is logged on at another gateway")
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

    fn finish(mut self, end: &End) {
        self.stream.finish(&self.output);
        self.count();
        self.gateway.counts.count_end(end.reason);
        event(format_args!("{} is disconnected: {}.", self.name, end.text));
        let Self { gateway, mut held, mut link, .. } = self;
        link.session.disconnect(gateway.now());
        held.kept = link.finish(end.is_logout);
    }
}
