//! The feed's subscriber: reads the sockets, and decides when to ask GLIMPSE, the snapshot server,
//! for the current session's name or for a snapshot.

use super::glimpse::{Glimpse, Progress};
use super::{Arbiter, Books, FeedConfig, FeedCounts, FeedError, FeedEvent, Heard, Source};
use gavel_types::{FeedChannel, Nanos, SystemEventCode};
use gavel_wire::feed::mold::{Blocks, END_OF_SESSION, Header, SessionName};
use gavel_wire::feed::{Body, decode, decode_product};
use mio::net::UdpSocket;
use mio::{Events, Interest, Poll, Token};
use socket2::{Domain, Socket, Type};
use std::collections::BTreeSet;
use std::io::ErrorKind;
use std::net::{IpAddr, Ipv4Addr, SocketAddr, SocketAddrV4};
use std::os::fd::{AsRawFd, RawFd};
use std::time::{Duration, Instant};

/// The receive buffer that each socket asks for. Linux grants at most `net.core.rmem_max`.
const RECEIVE_BYTES: usize = 32 << 20;
/// Most datagrams read from each socket before the subscriber checks for messages to re-request.
const PACKETS_PER_TURN: usize = 256;
/// After this much silence, two heartbeats are missing and the session may have ended.
const SILENCE: Duration = Duration::from_millis(2_500);
/// The longest time between two packets of a line that works.
const HEARTBEAT: Duration = Duration::from_secs(1);
/// The delay before GLIMPSE is retried at the next server; also the longest wait on the sockets.
const PAUSE: Duration = Duration::from_millis(100);
/// The least time from a GLIMPSE answer to the next request, since each costs the venue a snapshot.
const PAUSE_AFTER_ANSWER: Duration = Duration::from_millis(500);
/// How many sources Linux allows for a group of one socket, unless the host is set otherwise.
const SOURCES_BY_DEFAULT: usize = 10;
const SOURCES_HINT: &str = ". Raise net.ipv4.igmp_max_msf to the number of sources";

/// What GLIMPSE is to be asked for.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Need {
    /// The session's name. If it is a new one, it is read from its first message.
    Session,
    Snapshot,
}

type Handler<'a> = &'a mut dyn FnMut(FeedEvent<'_>, &Books);

/// What is known of one line.
#[derive(Clone, Debug)]
struct Line {
    /// When the line's group is joined again, unless the line carries the session before.
    rejoin_at: Instant,
    /// For how long only other lines have carried the session.
    missed: Duration,
}

/// A subscriber of one channel.
#[derive(Debug)]
pub struct Subscriber {
    config: FeedConfig,
    poll: Poll,
    events: Events,
    /// The lines' sockets, and last the one for re-requests.
    sockets: Vec<UdpSocket>,
    lines: Vec<Line>,
    buffer: Box<[u8]>,
    arbiter: Option<Arbiter>,
    books: Books,
    need: Option<Need>,
    glimpse: Option<Glimpse>,
    /// The index of the GLIMPSE server to ask next, and the earliest time to ask it.
    turn: (usize, Instant),
    obstacle: Option<String>,
    /// When the subscriber's session was last heard on a line, and the first other session since
    /// then.
    heard: (Instant, Option<SessionName>),
    /// When a re-request server last sent an answer that was not a duplicate.
    answered: Instant,
    /// The previous session, whose late packets may still arrive.
    last_session: Option<SessionName>,
    counts: FeedCounts,
    /// When the next poll is due, unless a socket becomes ready first.
    due: Instant,
    began: Instant,
}

impl Subscriber {
    /// Opens the sockets and joins the lines. [`Subscriber::poll`] then finds the current session.
    ///
    /// # Errors
    /// If an address or a source is missing, or a line cannot be joined.
    pub fn join(config: FeedConfig) -> Result<Self, FeedError> {
        check_counts(&[config.lines.len(), config.rerequest.len(), config.glimpse.len()])?;
        check_sources(&config, &config.sources)?;
        let mut sockets = Vec::new();
        for at in 0..config.lines.len() {
            sockets.push(open_line(&config, at)?);
        }
        let is_local = config.rerequest.iter().all(|server| server.ip().is_loopback());
        let own = if is_local { Ipv4Addr::LOCALHOST } else { Ipv4Addr::UNSPECIFIED };
        sockets.push(open(SocketAddrV4::new(own, 0), own, &[])?);
        let poll = Poll::new()?;
        let now = Instant::now();
        for socket in &mut sockets {
            poll.registry().register(socket, Token(0), Interest::READABLE)?;
        }
        Ok(Self {
            need: Some(if config.is_whole { Need::Session } else { Need::Snapshot }),
            lines: vec![
                Line { rejoin_at: now + SILENCE, missed: Duration::ZERO };
                config.lines.len()
            ],
            config,
            poll,
            events: Events::with_capacity(8),
            sockets,
            buffer: vec![0; 1 << 16].into(),
            arbiter: None,
            books: Books::default(),
            glimpse: None,
            turn: (0, now),
            obstacle: None,
            heard: (now, None),
            answered: now,
            last_session: None,
            counts: FeedCounts::default(),
            due: now,
            began: now,
        })
    }

    /// Replaces the servers, after nodes have moved or were replaced. The books stay as they are.
    ///
    /// # Errors
    /// If a list is empty or too long. The servers then stay as they were.
    pub fn set_servers(
        &mut self,
        rerequest: &[SocketAddr],
        glimpse: &[SocketAddr],
    ) -> Result<(), FeedError> {
        check_counts(&[rerequest.len(), glimpse.len()])?;
        if let Some(arbiter) = &mut self.arbiter {
            arbiter.set_servers(rerequest.len());
        }
        let kept = glimpse.iter().position(|it| *it == self.config.glimpse[self.turn.0]);
        self.glimpse = kept.and(self.glimpse.take());
        self.turn.0 = kept.unwrap_or(0);
        self.config.rerequest = rerequest.to_vec();
        self.config.glimpse = glimpse.to_vec();
        Ok(())
    }

    /// Replaces [`FeedConfig::sources`], and joins the groups again. The books stay as they are.
    ///
    /// # Errors
    /// If the list is invalid, the sources stay as they were. After [`FeedError::Line`], that line
    /// keeps its sources until it falls silent and can be joined.
    pub fn set_sources(&mut self, sources: &[Ipv4Addr]) -> Result<(), FeedError> {
        check_sources(&self.config, sources)?;
        self.config.sources = sources.to_vec();
        let mut outcome = Ok(());
        for (at, line) in self.config.lines.iter().enumerate() {
            if !line.ip().is_multicast() {
                continue;
            }
            match open_line(&self.config, at) {
                Ok(mut socket) => {
                    self.poll.registry().register(&mut socket, Token(0), Interest::READABLE)?;
                    self.sockets[at] = socket;
                }
                Err(error) => outcome = Err(error),
            }
        }
        outcome
    }

    /// The configuration, with the present servers and sources.
    #[must_use]
    pub fn config(&self) -> &FeedConfig {
        &self.config
    }

    #[must_use]
    pub fn books(&self) -> &Books {
        &self.books
    }

    /// The session and the number of its next message; `None` while the books are not current.
    #[must_use]
    pub fn position(&self) -> Option<(SessionName, u64)> {
        self.arbiter.as_ref().map(|arbiter| (arbiter.session(), arbiter.next()))
    }

    /// See [`Arbiter::is_behind`]. The books are then those of an earlier moment.
    #[must_use]
    pub fn is_behind(&self) -> bool {
        self.arbiter.as_ref().is_some_and(Arbiter::is_behind)
    }

    /// See [`Arbiter::is_at_rest`]. Otherwise the books may lack the rest of an order's effects.
    #[must_use]
    pub fn is_at_rest(&self) -> bool {
        self.arbiter.as_ref().is_some_and(Arbiter::is_at_rest)
    }

    #[must_use]
    pub fn counts(&self) -> FeedCounts {
        self.counts
    }

    /// Why the books are not current, as text for people; `None` if no cause is known.
    #[must_use]
    pub fn obstacle(&self) -> Option<&str> {
        match self.heard {
            _ if self.obstacle.is_some() || self.arbiter.is_none() => self.obstacle.as_deref(),
            (at, _) if at.elapsed() < SILENCE => None,
            (_, Some(_)) => Some("the lines carry another session than GLIMPSE names"),
            (_, None) if !self.config.sources.is_empty() => {
                Some("the lines are silent, or the primary is not among the listed sources")
            }
            (_, None) => Some("the lines are silent"),
        }
    }

    /// Delivers what has arrived. If nothing has, waits for it, at most for `timeout`.
    ///
    /// # Errors
    /// [`FeedError`]: this subscriber cannot go on. Make a new one with [`Subscriber::join`].
    pub fn poll(&mut self, timeout: Duration, on_event: Handler<'_>) -> Result<(), FeedError> {
        let began = Instant::now();
        loop {
            let is_busy = self.read_sockets(on_event)? | self.ask_glimpse(on_event)?;
            let next_request = self.mend(on_event)?;
            let left = timeout.saturating_sub(began.elapsed());
            let pause = next_request.unwrap_or(PAUSE).min(PAUSE);
            if is_busy || left.is_zero() {
                self.due = if is_busy { began } else { began + pause };
                return Ok(());
            }
            self.take_readiness(left.min(pause))?;
        }
    }

    /// A descriptor for the program's own event loop, as [`crate::Client::descriptor`]. Call
    /// [`Subscriber::prepare_wait`] before each wait on it, and poll with a timeout of zero.
    #[must_use]
    pub fn descriptor(&self) -> RawFd {
        self.poll.as_raw_fd()
    }

    /// Resets [`Subscriber::descriptor`], and returns how long the program may wait on that before
    /// it must poll again.
    ///
    /// # Errors
    /// If the system's readiness queue fails.
    pub fn prepare_wait(&mut self) -> std::io::Result<Duration> {
        if self.take_readiness(Duration::ZERO)? {
            self.due = self.began;
        }
        Ok(self.due.saturating_duration_since(Instant::now()))
    }

    /// Waits for the sockets, and returns whether one may have become ready.
    fn take_readiness(&mut self, timeout: Duration) -> std::io::Result<bool> {
        match self.poll.poll(&mut self.events, Some(timeout)) {
            Ok(()) => Ok(!self.events.is_empty()),
            Err(error) if error.kind() == ErrorKind::Interrupted => Ok(true),
            Err(error) => Err(error),
        }
    }

    fn now(&self) -> Nanos {
        Nanos(self.began.elapsed().as_nanos() as u64)
    }

    /// Reads the sockets in turns, so that each line can fill the other's gaps. True if any had
    /// something.
    fn read_sockets(&mut self, on_event: Handler<'_>) -> Result<bool, FeedError> {
        let now = self.now();
        let mut rounds = 0;
        while rounds < PACKETS_PER_TURN {
            let mut is_any = false;
            for at in 0..self.sockets.len() {
                let (len, from) = match self.sockets[at].recv_from(&mut self.buffer) {
                    Err(error) if error.kind() == ErrorKind::WouldBlock => continue,
                    received => received?,
                };
                is_any = true;
                let server = || self.config.rerequest.iter().position(|server| *server == from);
                let source = if at < self.config.lines.len() {
                    Some(Source::Line)
                } else {
                    server().map(Source::Server)
                };
                match source {
                    Some(source) => self.on_packet(len, (at, source), now, on_event)?,
                    None => self.counts.foreign += 1,
                }
            }
            if !is_any {
                break;
            }
            rounds += 1;
        }
        self.rejoin_silent_lines(self.began + Duration::from_nanos(now.0))?;
        Ok(rounds > 0)
    }

    /// Gives each silent group a new socket, because a membership ends with its interface. If the
    /// group cannot be joined now, the old socket stays until the next attempt.
    fn rejoin_silent_lines(&mut self, now: Instant) -> std::io::Result<()> {
        for (at, line) in self.lines.iter_mut().enumerate() {
            let group = self.config.lines[at];
            if now < line.rejoin_at || !group.ip().is_multicast() {
                continue;
            }
            line.rejoin_at = now + SILENCE;
            if let Ok(mut socket) = open_line(&self.config, at) {
                self.poll.registry().register(&mut socket, Token(0), Interest::READABLE)?;
                self.sockets[at] = socket;
            }
        }
        Ok(())
    }

    /// Notes that the line with index `heard` carries the session, and reports each line that has
    /// fallen silent or is back.
    fn on_line_heard(&mut self, heard: usize, now: Instant, on_event: Handler<'_>) {
        // A pause of all lines, or of the application, counts as one heartbeat at most.
        let passed = now.saturating_duration_since(self.heard.0).min(HEARTBEAT);
        self.heard = (now, None);
        self.lines[heard].rejoin_at = now + SILENCE;
        for (at, state) in self.lines.iter_mut().enumerate() {
            let line = self.config.lines[at];
            let was_silent = state.missed >= SILENCE;
            state.missed = if at == heard { Duration::ZERO } else { state.missed + passed };
            match (was_silent, state.missed >= SILENCE) {
                (false, true) => on_event(FeedEvent::LineSilent { line }, &self.books),
                (true, false) => on_event(FeedEvent::LineHeard { line }, &self.books),
                _ => {}
            }
        }
    }

    fn on_packet(
        &mut self,
        len: usize,
        (at, source): (usize, Source),
        now: Nanos,
        on_event: Handler<'_>,
    ) -> Result<(), FeedError> {
        let Self { arbiter: Some(arbiter), books, counts, config, .. } = self else {
            return Ok(());
        };
        let mut outcome = Ok(false);
        let heard = arbiter.on_packet((&self.buffer[..len], source), now, &mut |number, bytes| {
            if outcome.is_ok() {
                outcome = deliver(books, config.channel, (Some(number), bytes), on_event);
            }
        });
        if matches!(outcome, Ok(true)) {
            arbiter.end_here();
        }
        match heard {
            Heard::Taken | Heard::Duplicate if source == Source::Line => {
                counts.packets += 1;
                counts.duplicates += u64::from(heard == Heard::Duplicate);
                self.on_line_heard(at, self.began + Duration::from_nanos(now.0), on_event);
            }
            Heard::Taken => self.answered = Instant::now(),
            Heard::Duplicate => {}
            // The repeated end of an earlier session casts no doubt on a running one.
            Heard::Foreign if is_end(&self.buffer[..len]) && !arbiter.is_ended() => {}
            Heard::Foreign => {
                counts.foreign += 1;
                let name = self.buffer.first_chunk().filter(|it| Some(**it) != self.last_session);
                self.heard.1 = self.heard.1.or(name.copied());
            }
            Heard::Malformed => counts.malformed += 1,
        }
        outcome.map(drop)
    }

    /// Sends due re-requests, and returns the time until the next. Also schedules GLIMPSE requests.
    fn mend(&mut self, on_event: Handler<'_>) -> Result<Option<Duration>, FeedError> {
        let now = self.now();
        let Some(arbiter) = &mut self.arbiter else { return Ok(None) };
        if arbiter.is_lost() {
            if arbiter.has_gone_back() {
                self.obstacle = Some("the session has gone back to earlier numbers".into());
            }
            if self.config.is_whole {
                return Err(FeedError::Lost(arbiter.next()));
            }
            self.arbiter = None;
            self.need = Some(Need::Snapshot);
            return Ok(None);
        }
        let is_in_doubt = self.heard.1.is_some() && self.heard.0.elapsed() >= PAUSE;
        let is_replaced = is_in_doubt && self.heard.0.max(self.answered).elapsed() >= SILENCE;
        if self.need.is_none() && (arbiter.is_ended() || is_replaced) {
            self.need = Some(Need::Session);
            if arbiter.is_ended() {
                on_event(FeedEvent::Ended, &self.books);
            }
        }
        let socket = &self.sockets[self.config.lines.len()];
        let mut send = |server: usize, request: Header| {
            self.counts.rerequests += 1;
            // A request that cannot be sent is repeated like one that is lost.
            let _ = socket.send_to(&request.bytes(), self.config.rerequest[server]);
        };
        if is_in_doubt {
            arbiter.ask_beyond(now, &mut send);
        }
        let due = arbiter.request(now, send);
        Ok(due.map(|due| Duration::from_nanos(due.since(now))))
    }

    /// Connects to GLIMPSE or reads from it, if an answer is needed. True if that made progress.
    fn ask_glimpse(&mut self, on_event: Handler<'_>) -> Result<bool, FeedError> {
        let Some(need) = self.need.filter(|_| Instant::now() >= self.turn.1) else {
            return Ok(false);
        };
        let server = self.config.glimpse[self.turn.0];
        let connect = || {
            Glimpse::connect(server, self.config.channel, self.poll.registry())
                .map_err(|it| it.to_string())
        };
        let glimpse = self.glimpse.take().map_or_else(connect, Ok);
        let outcome = match glimpse.and_then(|mut glimpse| Ok((glimpse.advance()?, glimpse))) {
            Ok((_, Glimpse { session: Some(session), .. })) if need == Need::Session => {
                self.on_session(session, on_event)?
            }
            Ok((Progress::Done { next }, Glimpse { session: Some(session), messages, .. })) => {
                Ok(self.on_snapshot((session, next), &messages, on_event)?)
            }
            Ok((progress, glimpse)) => {
                self.glimpse = Some(glimpse);
                return Ok(matches!(progress, Progress::Busy));
            }
            Err(why) => Err(why),
        };
        self.obstacle = outcome.err().map(|why| format!("the GLIMPSE server {server}: {why}"));
        self.need = self.need.filter(|_| self.obstacle.is_some());
        let pause = if self.need.is_some() { PAUSE } else { PAUSE_AFTER_ANSWER };
        self.turn = ((self.turn.0 + 1) % self.config.glimpse.len(), Instant::now() + pause);
        Ok(self.need.is_none())
    }

    /// Switches to the session that GLIMPSE names. An inner error means that GLIMPSE must be asked
    /// again, and says why.
    fn on_session(
        &mut self,
        session: SessionName,
        on_event: Handler<'_>,
    ) -> Result<Result<(), String>, FeedError> {
        match &self.arbiter {
            Some(own) if own.session() == session && own.is_ended() => {
                return Ok(Err("its session has ended".into()));
            }
            Some(own) if own.session() == session => self.heard.1 = None,
            Some(own) if self.config.is_whole && !own.is_ended() => {
                return Err(FeedError::Lost(own.next()));
            }
            // The subscriber has missed a whole session before the one that GLIMPSE names.
            Some(_) if self.heard.1.is_some_and(|next| next != session) => {
                if self.config.is_whole {
                    return Err(FeedError::Lost(1));
                }
                self.arbiter = None;
                self.need = Some(Need::Snapshot);
                return Ok(Err("a session was missed".into()));
            }
            _ => self.begin(session, None, on_event),
        }
        Ok(Ok(()))
    }

    fn on_snapshot(
        &mut self,
        (session, next): (SessionName, u64),
        messages: &[u8],
        on_event: Handler<'_>,
    ) -> Result<(), FeedError> {
        self.counts.snapshots += 1;
        self.begin(session, Some(next), on_event);
        let books = &mut self.books;
        let channel = self.config.channel;
        Blocks(messages)
            .try_for_each(|bytes| deliver(books, channel, (None, bytes), on_event).map(drop))
    }

    /// Starts a session with empty books, at the message number `after_snapshot`, or else at 1.
    fn begin(&mut self, session: SessionName, after_snapshot: Option<u64>, on_event: Handler<'_>) {
        let next = after_snapshot.unwrap_or(1);
        let servers = self.config.rerequest.len();
        self.last_session = self.arbiter.as_ref().map(Arbiter::session);
        self.arbiter = Some(Arbiter::new(session, next, servers));
        self.books = Books::default();
        self.heard = (Instant::now(), None);
        on_event(FeedEvent::Joined { session, by_snapshot: after_snapshot.is_some() }, &self.books);
    }
}

fn is_end(packet: &[u8]) -> bool {
    Header::read(packet).is_some_and(|header| header.count == END_OF_SESSION)
}

/// Checks the lengths of lists of addresses.
fn check_counts(counts: &[usize]) -> Result<(), FeedError> {
    let fit = counts.iter().all(|count| (1..=64).contains(count));
    fit.ok_or(FeedError::Addresses)
}

/// Checks a list of sources for the lines of `config`.
fn check_sources(config: &FeedConfig, sources: &[Ipv4Addr]) -> Result<(), FeedError> {
    if sources.is_empty()
        && let Some(line) = config.source_specific_line()
    {
        return Err(FeedError::NoSource(line));
    }
    match sources.iter().find(|it| it.is_unspecified() || it.is_multicast() || it.is_broadcast()) {
        Some(source) => Err(FeedError::InvalidSource(*source)),
        None => Ok(()),
    }
}

/// Applies a message to the books and passes it to the application. A message of an unknown type is
/// skipped. Returns true for the session's last message.
fn deliver(
    books: &mut Books,
    channel: FeedChannel,
    (number, bytes): (Option<u64>, &[u8]),
    on_event: Handler<'_>,
) -> Result<bool, FeedError> {
    let Some(message) = decode(channel, bytes) else {
        if let Some(message) = decode_product(channel, bytes) {
            books.apply_product(&message);
            on_event(FeedEvent::Product { number, bytes, message }, books);
        }
        return Ok(false);
    };
    let trade = books.apply(&message)?;
    on_event(FeedEvent::Message { number, bytes, message, trade }, books);
    Ok(message.body == Body::System(SystemEventCode::EndOfMessages))
}

/// Opens the socket of the line with index `at`.
fn open_line(config: &FeedConfig, at: usize) -> Result<UdpSocket, FeedError> {
    let line = config.lines[at];
    let interface = interface_of(config, at);
    let opened = open(line, interface, &config.sources);
    opened.map_err(|error| FeedError::Line { line, interface, error })
}

/// Opens a socket that receives only what is sent to `line`. Bound to all addresses, it would also
/// get every other group on its port that any program of the host has joined.
fn open(
    line: SocketAddrV4,
    interface: Ipv4Addr,
    sources: &[Ipv4Addr],
) -> std::io::Result<UdpSocket> {
    let socket = Socket::new(Domain::IPV4, Type::DGRAM, None)?;
    socket.set_reuse_address(line.ip().is_multicast())?;
    socket.set_recv_buffer_size(RECEIVE_BYTES)?;
    socket.set_nonblocking(true)?;
    socket.bind(&line.into())?;
    if line.ip().is_multicast() {
        socket.set_multicast_all_v4(false)?;
        if sources.is_empty() {
            socket.join_multicast_v4(line.ip(), &interface)?;
        }
        // Linux refuses a source that the socket has already.
        let distinct: BTreeSet<&Ipv4Addr> = sources.iter().collect();
        for (joined, source) in distinct.into_iter().enumerate() {
            socket.join_ssm_v4(source, line.ip(), &interface).map_err(|error| {
                let hint = if joined >= SOURCES_BY_DEFAULT { SOURCES_HINT } else { "" };
                std::io::Error::new(error.kind(), format!("source {source}: {error}{hint}"))
            })?;
        }
    }
    Ok(UdpSocket::from_std(socket.into()))
}

/// This host's present address on the network of the line with index `at`.
fn interface_of(config: &FeedConfig, at: usize) -> Ipv4Addr {
    let given = config.interfaces.get(at).or(config.interfaces.last()).copied();
    given.unwrap_or_else(|| address_towards(config.glimpse[0]))
}

/// This host's address on the route to a server. Nothing is sent.
fn address_towards(server: SocketAddr) -> Ipv4Addr {
    let socket = std::net::UdpSocket::bind((Ipv4Addr::UNSPECIFIED, 0));
    match socket.and_then(|it| it.connect(server).and_then(|()| it.local_addr())).map(|it| it.ip())
    {
        Ok(IpAddr::V4(address)) => address,
        _ => Ipv4Addr::UNSPECIFIED,
    }
}
