//! An [`Initiator`] on a TCP connection that reconnects and follows the leader.
//!
//! Inputs -> outputs: a non-blocking socket and the process's clocks on one side, the application's
//! calls on the other.
//! Invariants: only [`Client::wait`], the other calls that take a timeout, and
//! [`Client::close`] block; after [`Client::connect`], only notices, new connections, TLS and
//! the first [`Client::next_update`] allocate.
//! Limits: [`READS_MAX`] reads of [`IN_BYTES`] in one poll.
//! Not here: the session's rules (initiator.rs), where and when to connect (route.rs), probing
//! other nodes while one is silent (client/elsewhere.rs).

mod elsewhere;
mod event_loop;
mod firm_orders;
mod firm_queries;
mod ledger;
mod notices;
mod quotes;
mod shared;
mod updates;

use crate::config::{Checkpoint, ClientConfig};
use crate::event::{ClientError, Counters, DisconnectReason, Event, SubmitError};
use crate::initiator::{Cluster, Initiator, Now};
use crate::route::{Ended, Follow, Route};
use crate::stream::Stream;
use crate::trust::{Encryption, Trust};
use elsewhere::Elsewhere;
pub use elsewhere::Probes;
use gavel_types::{AckRule, Nanos, SeqNo, Term, VenueFingerprint};
use gavel_wire::client::Application;
use gavel_wire::frame::SHORT_CLIENT_FRAME_BYTES;
use mio::net::TcpStream;
use mio::{Events, Interest, Poll, Token};
use std::io::{self, ErrorKind};
use std::net::SocketAddr;
use std::time::{Duration, Instant, SystemTime, UNIX_EPOCH};
pub use updates::{Depth, Report, Update};

/// Bytes read at once.
pub(crate) const IN_BYTES: usize = 256 << 10;

/// Most socket reads in one poll; the next poll reads the rest.
pub(crate) const READS_MAX: usize = 16;

enum Link {
    /// The next connection attempt is at `until`.
    Waiting { until: Instant },
    /// A TCP connect is in progress.
    Connecting { stream: TcpStream, since: Instant },
    /// The TCP connection is open.
    Open { stream: Stream<TcpStream> },
    /// No more connections: the session is over, or a rollback awaits confirmation.
    Halted,
}

/// A client of one session. See the crate for an example.
pub struct Client {
    config: ClientConfig,
    session: Initiator,
    link: Link,
    trust: Trust,
    route: Route,
    elsewhere: Elsewhere,
    attempts: u32,
    last: DisconnectReason,
    /// When the session was last lost, or else when the client was created.
    lost: Instant,
    /// When the session was established on the current connection, if it is.
    served_since: Option<Instant>,
    origin: Instant,
    poll: Poll,
    events: Events,
    input: Box<[u8]>,
    input_used: usize,
    /// True if the last poll may have left bytes unread.
    more: bool,
    /// A socket has become ready since the last poll. Its readiness is signalled only once.
    is_due: bool,
    /// The error with which [`Client::next_update`] has given the session up for good.
    gave_up: Option<ClientError>,
    /// Most socket reads in the next poll.
    reads_max: usize,
    /// `None` unless the program takes updates.
    updates: Option<Box<updates::Updates>>,
}

impl Client {
    /// Allocates the session's memory and begins to connect. Call [`Client::next_update`] to make
    /// progress.
    ///
    /// # Errors
    /// If there is no address, a limit is 0, the file `KEY.venue` beside the key is invalid, or the
    /// system's event queue cannot be created.
    pub fn connect(config: ClientConfig) -> io::Result<Self> {
        Self::connect_following(config, Follow::default())
    }

    /// Like [`Client::connect`], with `follow` choosing which redirects of a cluster are followed.
    ///
    /// ```no_run
    /// # use gavel_client::{Client, ClientConfig, Follow};
    /// # fn begin(config: ClientConfig) -> std::io::Result<()> {
    /// // One node's address is enough: it names the others.
    /// let client = Client::connect_following(config, Follow::Any)?;
    /// # Ok(())
    /// # }
    /// ```
    ///
    /// # Errors
    /// As for [`Client::connect`].
    pub fn connect_following(config: ClientConfig, follow: Follow) -> io::Result<Self> {
        let limits =
            [config.in_flight_max as u64, config.acknowledged_max as u64, config.retransmit_max];
        if config.addrs.is_empty() || limits.contains(&0) || config.keepalive_ms == 0 {
            let what = "a client needs an address, and every limit at least 1";
            return Err(io::Error::new(ErrorKind::InvalidInput, what));
        }
        let now = Instant::now();
        Ok(Self {
            session: Initiator::new(&config),
            link: Link::Waiting { until: now },
            trust: Trust::beside(config.key.as_ref())?,
            route: Route::new(&config, follow),
            elsewhere: Elsewhere::new(),
            attempts: 0,
            last: DisconnectReason::Io(ErrorKind::NotConnected),
            lost: now,
            served_since: None,
            origin: now,
            poll: Poll::new()?,
            events: Events::with_capacity(4),
            input: vec![0; IN_BYTES].into(),
            input_used: 0,
            more: false,
            is_due: false,
            gave_up: None,
            reads_max: READS_MAX,
            updates: None,
            config,
        })
    }

    /// Says when later connections use TLS. By default they do beyond loopback.
    pub fn set_encryption(&mut self, encryption: Encryption) {
        self.trust.encryption = encryption;
    }

    /// Later connections in TLS trust these venues and no other. Name two while a venue changes its
    /// identity. By default the client trusts those in the file `KEY.venue` beside its key, or else
    /// the first that establishes its session, which it then writes there.
    pub fn trust(&mut self, venues: &[VenueFingerprint]) {
        self.trust.only(venues);
    }

    /// The fingerprint of the venue that the client is connected to; `None` in plain text.
    #[must_use]
    pub fn venue(&self) -> Option<VenueFingerprint> {
        if let Link::Open { stream } = &self.link { stream.venue() } else { None }
    }

    /// Asks that this session's reports wait for `rule` where the cluster's own rule is weaker.
    ///
    /// # Panics
    /// If the client is already connected: call this before the first [`Client::poll`].
    pub fn require_ack(&mut self, rule: AckRule) {
        self.session.require_ack(rule);
    }

    /// Where the cluster's rule is `memory`, the session gets its reports before their orders are
    /// on any disk. Their envelopes say `AckRule::Local`: like those, they can be rolled back.
    ///
    /// # Panics
    /// If the client is already connected: call this before the first [`Client::poll`].
    pub fn accept_memory(&mut self) {
        self.session.accept_memory();
    }

    /// As [`Initiator::speak_schema`].
    #[doc(hidden)]
    pub fn speak_schema(&mut self, version: u16) {
        self.session.speak_schema(version);
    }

    /// Accepts only nodes of the history that has this term, and leaves a node of any other. This
    /// is for a program that learns the venue's term elsewhere, such as from the admin API. With
    /// `None`, the default, the client refuses only histories that are older than one that it has
    /// seen.
    pub fn require_history(&mut self, term: Option<Term>) {
        self.session.require_history(term);
    }

    /// By default, the client withdraws an order or a replace that has not reached the venue when a
    /// connection is back, if a later message cancels it, or lowers a new order's quantity or
    /// limit. A NotApplied then names its number. With this call
    /// the client sends it all the same, as a program that replays a script wants.
    pub fn send_cancelled_orders(&mut self) {
        self.session.send_cancelled_orders();
    }

    /// Also withdraws each order or replace that has not reached the venue when a connection is
    /// back, and was submitted longer ago than this. A cancel takes the place of such a replace.
    pub fn limit_order_age(&mut self, age_max: Duration) {
        self.session.limit_order_age(age_max);
    }

    /// True from [`Event::RolledBack`] until [`Client::confirm_rollback`].
    #[must_use]
    pub fn is_rolled_back(&self) -> bool {
        self.session.is_rolled_back()
    }

    /// True while the session is established on a connection.
    #[must_use]
    pub fn is_established(&self) -> bool {
        self.session.is_established()
    }

    /// The address that the client is connected to, or tried last; `None` before the first attempt.
    #[must_use]
    pub fn address(&self) -> Option<SocketAddr> {
        self.route.address()
    }

    /// Adds a node that has joined the cluster to the configured addresses, up to 31.
    pub fn add_address(&mut self, addr: SocketAddr) {
        self.route.add(addr);
    }

    /// What the client has learned about the cluster, if the engine is one.
    #[must_use]
    pub fn cluster(&self) -> Cluster {
        self.session.cluster()
    }

    /// The number of messages that wait for their answer.
    #[must_use]
    pub fn in_flight(&self) -> usize {
        self.session.in_flight()
    }

    /// The number of messages that [`Client::submit`] would accept now.
    #[must_use]
    pub fn room(&self) -> usize {
        self.session.room()
    }

    /// The session's current position, to be saved for [`ClientConfig::resume`].
    #[must_use]
    pub fn checkpoint(&self) -> Checkpoint {
        let checkpoint = self.session.checkpoint();
        let last = self.updates.as_ref().and_then(|updates| updates.last_taken());
        Checkpoint { last: last.unwrap_or(checkpoint.last), ..checkpoint }
    }

    /// The client's statistics so far.
    #[must_use]
    pub fn counters(&self) -> Counters {
        self.session.counters()
    }

    /// Monotone time since the client was made.
    #[must_use]
    pub fn elapsed(&self) -> Duration {
        self.origin.elapsed()
    }

    /// Queues a message and returns its sequence number. The next [`Client::flush`] or
    /// [`Client::poll`] sends it.
    ///
    /// # Errors
    /// [`SubmitError`]: the message was not queued.
    pub fn submit(&mut self, message: &Application) -> Result<SeqNo, SubmitError> {
        self.session.submit(message, utc())
    }

    /// Ends the client's flow: FinishedSending is sent after the last message. Poll until
    /// [`Client::is_finished`], then call [`Client::close`]. Live orders stay, and while they do, a
    /// new client can go on with the session.
    pub fn finish(&mut self) {
        self.session.finish();
    }

    /// True once the engine has confirmed the end of the client's flow, and every earlier report
    /// has been delivered.
    #[must_use]
    pub fn is_finished(&self) -> bool {
        self.session.is_finished()
    }

    /// Sends what can be sent without waiting. A broken connection shows at the next poll.
    pub fn flush(&mut self) {
        let now = self.now();
        self.session.fill(now);
        let _ = self.write();
    }

    /// Connects, reads, delivers events to `sink`, and sends messages and heartbeats. Returns the
    /// number of events. Notices, such as busts, do not reach `sink`: they wait for
    /// [`Client::take_notice`]. [`Client::next_update`] gives both, in their order.
    ///
    /// # Errors
    /// [`ClientError`]: the client has no session any more, and never will.
    pub fn poll(&mut self, sink: &mut impl FnMut(Event<'_>)) -> Result<usize, ClientError> {
        self.poll_into(sink)
    }

    /// Not generic, so that the session's code is compiled once and not for each caller's closure.
    fn poll_into(&mut self, sink: &mut dyn FnMut(Event<'_>)) -> Result<usize, ClientError> {
        let mut count = 0;
        let mut counted = |event: Event<'_>| {
            count += 1;
            sink(event);
        };
        self.is_due = false;
        match &self.link {
            Link::Waiting { .. } if self.route.address().is_none() => {
                // The time to give up counts from the first attempt.
                self.lost = Instant::now();
                self.dial(&mut counted);
            }
            Link::Waiting { until } if Instant::now() >= *until => self.dial(&mut counted),
            Link::Waiting { .. } | Link::Halted => {}
            Link::Connecting { .. } => self.check_dialled(&mut counted),
            Link::Open { .. } => match self.drive(&mut counted) {
                Ok(()) => self.look_elsewhere(&mut counted),
                Err(reason) => self.lose(reason, &mut counted),
            },
        }
        self.verdict().map(|()| count)
    }

    fn verdict(&self) -> Result<(), ClientError> {
        match self.session.over() {
            Some(DisconnectReason::Closed) => return self.gave_up.map_or(Ok(()), Err),
            Some(reason) => return Err(ClientError::Fatal(reason)),
            None => {}
        }
        let limit = Duration::from_millis(u64::from(self.config.give_up_after_ms));
        let waits = self.session.is_established() || self.session.is_rolled_back();
        if !waits && self.lost.elapsed() > limit {
            return Err(ClientError::GaveUp { attempts: self.attempts, last: self.last });
        }
        Ok(())
    }

    /// Polls and waits in turn until `done` returns true. Returns false on timeout.
    ///
    /// # Errors
    /// As for [`Client::poll`].
    pub fn poll_until(
        &mut self,
        timeout: Duration,
        sink: &mut impl FnMut(Event<'_>),
        mut done: impl FnMut(&Self) -> bool,
    ) -> Result<bool, ClientError> {
        let until = Instant::now() + timeout;
        loop {
            let events = self.poll(sink)?;
            if done(self) {
                return Ok(true);
            }
            let now = Instant::now();
            if now >= until {
                return Ok(false);
            }
            if events == 0 && self.wait(until - now).is_err() {
                // If waiting fails, fall back to busy polling.
                std::thread::yield_now();
            }
        }
    }

    /// After [`Event::RolledBack`]: accepts that the engine lacks what was delivered, and goes back
    /// to the last answer that survives. Reports after that are delivered as the engine has them
    /// now.
    ///
    /// # Panics
    /// If there was no rollback.
    pub fn confirm_rollback(&mut self) {
        self.session.confirm_rollback();
        if let Some(updates) = &mut self.updates {
            updates.roll_back_to(self.session.checkpoint().last);
        }
        self.lost = Instant::now();
        self.route.stay();
        self.link = Link::Waiting { until: self.lost };
    }

    /// Waits up to a second for outstanding answers, drops them, and closes the connection cleanly.
    /// To be sure that every message is applied, first poll until [`Client::in_flight`] is 0.
    pub fn close(self) {
        let _ = self.close_and_count();
    }

    /// As [`Client::close`]. Returns the number of messages without an answer, which the engine may
    /// or may not have applied.
    #[must_use]
    pub fn close_and_count(mut self) -> usize {
        let is_settled = |it: &Self| it.in_flight() == 0 || it.session.is_rolled_back();
        if !is_settled(&self) {
            // A session that has failed cannot send anything, and is closed all the same.
            let _ = self.poll_until(Duration::from_secs(1), &mut |_| {}, is_settled);
        }
        let now = self.now();
        if matches!(self.link, Link::Open { .. }) {
            self.session.close(now);
            let until = Instant::now() + Duration::from_millis(1_000);
            let mut closed = false;
            while !closed && Instant::now() < until {
                let mut sink = |event: Event<'_>| {
                    closed |= matches!(event, Event::Disconnected(_));
                };
                if self.poll(&mut sink).is_err() || self.wait(Duration::from_millis(10)).is_err() {
                    break;
                }
            }
        }
        self.in_flight()
    }

    fn now(&self) -> Now {
        let mono = Nanos(self.origin.elapsed().as_nanos() as u64);
        Now { mono, utc: utc() }
    }

    fn dial(&mut self, sink: &mut impl FnMut(Event<'_>)) {
        self.attempts += 1;
        let addr = self.route.next(Instant::now());
        let dialled = TcpStream::connect(addr).and_then(|mut stream| {
            let interest = Interest::READABLE | Interest::WRITABLE;
            self.poll.registry().register(&mut stream, Token(0), interest)?;
            Ok(stream)
        });
        match dialled {
            Ok(stream) => {
                self.link = Link::Connecting { stream, since: Instant::now() };
                self.check_dialled(sink);
            }
            Err(error) => self.disconnected(DisconnectReason::Io(error.kind()), sink),
        }
    }

    fn check_dialled(&mut self, sink: &mut impl FnMut(Event<'_>)) {
        let Link::Connecting { stream, since } = &self.link else { return };
        let answer = Duration::from_millis(u64::from(self.config.answer_timeout_ms));
        let limit = answer.min(self.route.patience());
        let error = match is_made(stream) {
            Ok(true) => return self.connected(sink),
            Ok(false) if since.elapsed() < limit => return,
            Ok(false) => ErrorKind::TimedOut,
            Err(error) => error,
        };
        self.disconnected(DisconnectReason::Io(error), sink);
    }

    fn connected(&mut self, sink: &mut impl FnMut(Event<'_>)) {
        let Link::Connecting { stream, .. } = core::mem::replace(&mut self.link, Link::Halted)
        else {
            unreachable!("only what is being connected becomes connected");
        };
        let nodelay = stream.set_nodelay(true);
        let address = self.route.address().expect("an address was dialled");
        self.link = Link::Open { stream: self.wrap(stream, address) };
        self.input_used = 0;
        self.session.on_connected(self.now());
        let outcome = nodelay.map_err(|error| DisconnectReason::Io(error.kind()));
        if let Err(reason) = outcome.and_then(|()| self.drive(sink)) {
            self.disconnected(reason, sink);
        }
    }

    fn wrap(&self, socket: TcpStream, address: SocketAddr) -> Stream<TcpStream> {
        Stream::new(socket, address, &self.trust, self.config.key.is_some())
    }

    fn disconnected(&mut self, reason: DisconnectReason, sink: &mut impl FnMut(Event<'_>)) {
        let now = Instant::now();
        let reason = match self.session.over() {
            Some(DisconnectReason::Closed) => DisconnectReason::Closed,
            _ => reason,
        };
        let was_open = matches!(self.link, Link::Open { .. });
        if let Link::Open { stream } = &mut self.link {
            let mut frame = [0; SHORT_CLIENT_FRAME_BYTES];
            if let Some(bytes) = self.session.farewell(reason, &mut frame) {
                // Best effort: the connection is closed whether or not Terminate arrives.
                let _ = stream.write(&frame[..bytes]);
            }
        }
        let served = self.served_since.take().map(|since| now - since);
        if served.is_some() {
            self.lost = now;
            self.attempts = 0;
        }
        self.last = reason;
        self.more = false;
        self.session.on_disconnected(reason);
        let halted = self.session.over().is_some() || self.session.is_rolled_back();
        self.link = if halted {
            Link::Halted
        } else {
            let ended = Ended { reason, served, away: now - self.lost };
            Link::Waiting { until: now + self.route.after(&ended, now) }
        };
        if was_open {
            sink(Event::Disconnected(reason));
        }
    }

    /// Reads, runs timers and writes once on the open connection.
    fn drive(&mut self, sink: &mut impl FnMut(Event<'_>)) -> Result<(), DisconnectReason> {
        let read = self.read(sink);
        if self.served_since.is_none() && self.session.is_established() {
            self.served_since = Some(Instant::now());
        }
        if read.is_ok() {
            self.session.on_timer(self.now())?;
        }
        // Read before writing, so that the engine's last messages are seen before a broken pipe.
        read.and_then(|()| self.write())
    }

    fn read(&mut self, sink: &mut impl FnMut(Event<'_>)) -> Result<(), DisconnectReason> {
        let now = self.now();
        self.more = true;
        for _ in 0..self.reads_max {
            let Link::Open { stream } = &mut self.link else { return Ok(()) };
            stream.open(&self.trust)?;
            let bytes = stream.read(&mut self.input[self.input_used..])?;
            if bytes == 0 {
                self.more = false;
                return Ok(());
            }
            self.input_used += bytes;
            let is_short = self.input_used < self.input.len();
            self.elsewhere.on_heard();
            self.take_in(now, sink)?;
            // Another read would most likely find nothing, and delay the caller's reaction.
            if is_short {
                break;
            }
        }
        Ok(())
    }

    /// Processes the complete frames in the input buffer.
    fn take_in(
        &mut self,
        now: Now,
        sink: &mut impl FnMut(Event<'_>),
    ) -> Result<(), DisconnectReason> {
        let venue = self.venue();
        self.session.bind_to(venue);
        let used = self.session.on_bytes(now, &self.input[..self.input_used], sink)?;
        if let Some(venue) = venue.filter(|_| self.session.is_established()) {
            self.trust.remember(venue)?;
        }
        self.input.copy_within(used..self.input_used, 0);
        self.input_used -= used;
        Ok(())
    }

    fn write(&mut self) -> Result<(), DisconnectReason> {
        let now = self.now();
        let Link::Open { stream } = &mut self.link else { return Ok(()) };
        while let bytes @ 1.. = stream.write(self.session.transmit())? {
            self.session.on_sent(bytes);
            self.session.fill(now);
        }
        Ok(())
    }
}

/// True once a non-blocking connect has completed.
fn is_made(stream: &TcpStream) -> Result<bool, ErrorKind> {
    match (stream.take_error(), stream.peer_addr()) {
        (Ok(Some(error)) | Err(error), _) => Err(error.kind()),
        (Ok(None), peer) => Ok(peer.is_ok()),
    }
}

fn utc() -> Nanos {
    let since = SystemTime::now().duration_since(UNIX_EPOCH).unwrap_or_default();
    Nanos(since.as_nanos() as u64)
}
