//! Probes other nodes on a second connection while the serving node is silent. A partitioned or
//! paused node does not break its connections.
//!
//! ```text
//! no answer for a while --> probe another node --> it knows of no newer leader: stay
//!                                ^                                 |
//!                                +----------- a pause -------------+
//!                                              --> it leads, or names the leader: move there
//! ```
//!
//! Invariants: with one address there is no second connection; the serving node's address is never
//! probed; the first connection stays open until a newer leader is known, and remains in use if its
//! node answers again.
//! Limits: one node is probed at a time, for [`CONNECT_MAX`] and [`ANSWER_MAX`] at most.
//! Not here: the probe and the meaning of its answers (initiator/elsewhere.rs), its timing
//! (silence.rs).

use super::{Client, Link, is_made};
use crate::event::{DisconnectReason, Event};
use crate::initiator::{Finding, Inquiry};
use crate::key::Challenge;
use crate::silence::{QUIET, Silence};
use crate::stream::Stream;
use gavel_wire::frame::{SHORT_CLIENT_FRAME_BYTES, split_server};
use gavel_wire::server::{self, MAX_SERVER_FRAME_BYTES, ServerMessage};
use mio::net::TcpStream;
use mio::{Interest, Token};
use std::net::SocketAddr;
use std::time::{Duration, Instant};

/// The connect timeout of a probe.
const CONNECT_MAX: Duration = Duration::from_millis(100);

/// How long a probed node may take to answer. A new leader is silent until the old one's lease
/// ends.
const ANSWER_MAX: Duration = Duration::from_millis(250);

/// The polling interval during a probe, because a connect can fail without a readiness event.
const LOOK: Duration = Duration::from_millis(10);

/// Counts of the probes sent to other nodes while the serving node was silent.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
#[non_exhaustive]
pub struct Probes {
    /// Probe connections that were started.
    pub asked: u64,
    /// Probes that found a newer leader, to which the client then moved.
    pub moved: u64,
}

/// The connection to a node that is being probed.
struct Visit {
    stream: Stream<TcpStream>,
    addr: SocketAddr,
    since: Instant,
    is_connected: bool,
    /// The probe's Establish; `None` until it is sent.
    inquiry: Option<Inquiry>,
}

/// A [`Client`]'s probing state: the serving node's silence, and the probe in progress.
pub(super) struct Elsewhere {
    silence: Option<Silence>,
    visit: Option<Visit>,
    input: Box<[u8]>,
    input_used: usize,
    probes: Probes,
}

/// The result of advancing a probe.
enum Step {
    /// No answer yet.
    Waits,
    /// The probe has failed or timed out.
    Over,
    Found(Finding),
}

impl Elsewhere {
    pub(super) fn new() -> Self {
        let input = vec![0; MAX_SERVER_FRAME_BYTES].into();
        let probes = Probes::default();
        Self { silence: None, visit: None, input, input_used: 0, probes }
    }

    /// Resets the silence timer: the serving node has sent something.
    pub(super) fn on_heard(&mut self) {
        self.silence = None;
    }
}

impl Client {
    /// The session's socket, for a program that waits on several clients at once. It changes after
    /// a reconnection, and probe connections are not covered, so also poll at intervals. If the
    /// program waits edge-triggered, it must poll until no event comes.
    #[must_use]
    pub fn socket(&self) -> Option<std::os::fd::RawFd> {
        self.borrow_socket().as_ref().map(std::os::fd::AsRawFd::as_raw_fd)
    }

    /// As [`Client::socket`], for calls that take a borrowed descriptor.
    #[must_use]
    pub fn borrow_socket(&self) -> Option<std::os::fd::BorrowedFd<'_>> {
        let Link::Open { stream } = &self.link else { return None };
        Some(std::os::fd::AsFd::as_fd(stream.socket()))
    }

    /// Replaces the addresses that are tried, up to 31, when the members or their addresses have
    /// changed. The current connection stays. An empty list changes nothing.
    pub fn set_addresses(&mut self, addrs: &[SocketAddr]) {
        if !addrs.is_empty() {
            self.route.replace(addrs);
            // The node that is being probed may have left the route.
            self.elsewhere.visit = None;
        }
    }

    /// Counts of the probes sent to other nodes while the serving node was silent.
    #[must_use]
    pub fn probes(&self) -> Probes {
        self.elsewhere.probes
    }

    /// How long [`Client::wait`] may block before a probe needs attention.
    pub(super) fn until_elsewhere(&self) -> Duration {
        match &self.elsewhere {
            _ if !self.is_kept_waiting() => Duration::MAX,
            Elsewhere { visit: Some(_), .. } => LOOK,
            Elsewhere { silence: Some(silence), .. } => silence.patience(Instant::now()),
            Elsewhere { silence: None, .. } => QUIET,
        }
    }

    fn is_kept_waiting(&self) -> bool {
        self.route.has_others() && self.session.awaits_answer()
    }

    /// Starts or advances a probe if the serving node is silent. Called after each `drive`.
    pub(super) fn look_elsewhere(&mut self, sink: &mut impl FnMut(Event<'_>)) {
        if !self.is_kept_waiting() {
            self.elsewhere.silence = None;
            self.elsewhere.visit = None;
            return;
        }
        let now = Instant::now();
        let Some(silence) = &self.elsewhere.silence else {
            // The silence starts now, so the answer to an earlier probe would be out of date.
            self.elsewhere.silence = Some(Silence::new(now));
            self.elsewhere.visit = None;
            return;
        };
        if self.elsewhere.visit.is_none() {
            if silence.patience(now) > Duration::ZERO {
                return;
            }
            self.elsewhere.visit = self.begin_visit(now);
        }
        let leader = match self.step(now) {
            Step::Waits => return,
            Step::Over | Step::Found(Finding::Nothing) => None,
            Step::Found(Finding::Leads) => {
                let addr = self.elsewhere.visit.as_ref().map(|visit| visit.addr);
                addr.map(DisconnectReason::NewLeader)
            }
            // The named leader is the serving node: it was re-elected, and will close this
            // connection itself.
            Step::Found(Finding::Named(primary))
                if Some(primary.address) == self.route.address() =>
            {
                None
            }
            Step::Found(Finding::Named(primary)) => {
                self.elsewhere.visit = None;
                Some(self.session.on_successor(&primary))
            }
        };
        if let Some(reason) = leader {
            self.elsewhere.probes.moved += 1;
            return self.lose(reason, sink);
        }
        self.elsewhere.visit = None;
        if let Some(silence) = &mut self.elsewhere.silence {
            silence.go_on(now);
        }
    }

    /// Handles the loss of the connection. A probe connection takes its place if possible;
    /// otherwise the client reconnects at once if no backoff is due.
    pub(super) fn lose(&mut self, reason: DisconnectReason, sink: &mut impl FnMut(Event<'_>)) {
        self.elsewhere.silence = None;
        let visit = self.elsewhere.visit.take();
        self.disconnected(reason, sink);
        let Link::Waiting { until } = self.link else { return };
        let is_elsewhere = |addr: SocketAddr| match reason {
            DisconnectReason::Redirected(to) | DisconnectReason::NewLeader(to) => to != addr,
            _ => false,
        };
        match visit {
            Some(Visit { stream, addr, inquiry: Some(inquiry), .. })
                if !is_elsewhere(addr) && self.session.is_current(&inquiry) =>
            {
                self.go_over(stream, addr, &inquiry, sink);
            }
            _ if Instant::now() >= until => self.dial(sink),
            _ => {}
        }
    }

    /// Makes the probe connection the session's connection.
    fn go_over(
        &mut self,
        stream: Stream<TcpStream>,
        addr: SocketAddr,
        inquiry: &Inquiry,
        sink: &mut impl FnMut(Event<'_>),
    ) {
        self.route.arrive(addr);
        self.attempts += 1;
        let Elsewhere { input, input_used, .. } = &self.elsewhere;
        self.input[..*input_used].copy_from_slice(&input[..*input_used]);
        self.input_used = *input_used;
        self.link = Link::Open { stream };
        self.session.go_over(self.now(), inquiry);
        if let Err(reason) = self.take_in(self.now(), sink).and_then(|()| self.drive(sink)) {
            self.disconnected(reason, sink);
        }
    }

    fn begin_visit(&mut self, now: Instant) -> Option<Visit> {
        let addr = self.route.beside()?;
        self.elsewhere.probes.asked += 1;
        self.elsewhere.input_used = 0;
        let mut stream = TcpStream::connect(addr).ok()?;
        // Tokens are unused: any readiness triggers a poll.
        let interest = Interest::READABLE | Interest::WRITABLE;
        self.poll.registry().register(&mut stream, Token(1), interest).ok()?;
        let stream = self.wrap(stream, addr);
        Some(Visit { stream, addr, since: now, is_connected: false, inquiry: None })
    }

    /// Advances the probe connection: connects, sends Establish, reads the answer.
    fn step(&mut self, now: Instant) -> Step {
        let Some(visit) = &mut self.elsewhere.visit else { return Step::Over };
        if !visit.is_connected {
            match is_made(visit.stream.socket()) {
                Ok(true) if visit.stream.socket().set_nodelay(true).is_ok() => {}
                Ok(false) if now - visit.since < CONNECT_MAX => return Step::Waits,
                _ => return Step::Over,
            }
            visit.is_connected = true;
            visit.since = now;
        }
        let unanswered = if now - visit.since > ANSWER_MAX { Step::Over } else { Step::Waits };
        match visit.stream.open(&self.trust) {
            Ok(true) => {}
            Ok(false) => return unanswered,
            Err(_) => return Step::Over,
        }
        // A client with a key waits for the challenge first.
        if self.config.key.is_none() && visit.inquiry.is_none() && !self.inquire([0; 32]) {
            return Step::Over;
        }
        loop {
            if let Some(step) = self.understand() {
                return step;
            }
            let Elsewhere { visit: Some(visit), input, input_used, .. } = &mut self.elsewhere
            else {
                return Step::Over;
            };
            match visit.stream.read(&mut input[*input_used..]) {
                Ok(0) => return unanswered,
                Ok(bytes) => *input_used += bytes,
                Err(_) => return Step::Over,
            }
        }
    }

    /// Sends Establish on the probe connection; false if it cannot be written at once.
    fn inquire(&mut self, nonce: [u8; 32]) -> bool {
        let now = self.now();
        let Some(visit) = &mut self.elsewhere.visit else { return false };
        let mut frame = [0; SHORT_CLIENT_FRAME_BYTES];
        let challenge = Challenge { nonce, venue: visit.stream.venue() };
        let (inquiry, bytes) = self.session.inquire(now, &challenge, &mut frame);
        visit.inquiry = Some(inquiry);
        visit.stream.write(&frame[..bytes]) == Ok(bytes)
    }

    /// Decodes what the probed node has sent; `None` if there is no answer yet.
    fn understand(&mut self) -> Option<Step> {
        let Elsewhere { visit, input, input_used, .. } = &mut self.elsewhere;
        let Ok(frame) = split_server(&input[..*input_used]) else { return Some(Step::Over) };
        let frame = frame?;
        let nonce = match (server::decode(&frame), visit.as_ref()?.inquiry) {
            (Ok(ServerMessage::Challenge { nonce }), _) => nonce,
            (Ok(answer), Some(inquiry)) => {
                return Some(Step::Found(self.session.find(&inquiry, &answer)));
            }
            _ => return Some(Step::Over),
        };
        let whole = frame.whole_bytes;
        input.copy_within(whole..*input_used, 0);
        *input_used -= whole;
        if self.config.key.is_some() && !self.inquire(nonce) {
            return Some(Step::Over);
        }
        self.understand()
    }
}
