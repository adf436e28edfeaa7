//! A simulated client: the SDK's state machine on simulated sockets, sending random orders.
//!
//! Inputs -> outputs: turns -> bytes on a socket. The checkers see received bytes first.
//! Invariants: a session ends for good only if the client finished it, or it expired. The client
//! then begins a new one.
//! Limits: [`IN_FLIGHT_MAX`], [`READ_BYTES`].
//! Not here: the session rules (gavel-client), the choice of orders (flow.rs).

use crate::shared::check::{
    Arrival, Asked, CLIENTS_MAX, Checkers, Delivery, Shared, Verdict, Violation,
};
use crate::shared::flow::Flow;
use crate::shared::habits::Habits;
use crate::shared::machine::SimBook;
use crate::shared::market_maker::MarketMaker;
use crate::shared::mutation::Mutation;
use crate::shared::net::{Net, Socket};
use crate::shared::timeline::Happened;
use crate::shared::tls::TlsClient;
use gavel_client::initiator::{Initiator, Now};
use gavel_client::{Application, Checkpoint, ClientConfig, DisconnectReason, Event};
use gavel_session::Sessioned;
use gavel_types::Random;
use gavel_types::{Nanos, NewOrder, Qty};
use gavel_wire::frame::split_server;
use std::collections::VecDeque;

/// Messages of one client that may wait for their answer.
pub const IN_FLIGHT_MAX: usize = 96;
/// Bytes that a client reads in one turn.
pub const READ_BYTES: usize = 16 << 10;
/// Longest pause between two attempts to connect (ns).
const DIAL_NS: u64 = 20_000_000;

const CHECKER: &str = "session";

/// A profile's settings for its clients.
#[derive(Clone, Copy, Debug)]
pub struct ClientLimits {
    /// Reports may be lost, if the client is told.
    pub history_may_be_lost: bool,
    /// Virtual time between two submissions, at most (ns).
    pub act_ns: u64,
    pub habits: Habits,
}

/// One client, across its restarts and sessions.
pub struct SimClient {
    /// The session number: first the client's number, then [`CLIENTS_MAX`] more for each new
    /// session.
    client: usize,
    limits: ClientLimits,
    config: ClientConfig,
    /// None while the client's process is down.
    session: Option<Initiator>,
    socket: Option<Socket>,
    uses_tls: bool,
    /// The TLS of the last socket.
    tls: Option<TlsClient>,
    input: Vec<u8>,
    scratch: Box<[u8]>,
    /// Bytes of `input` that the checkers have seen.
    seen: usize,
    life: u32,
    saved: Option<Checkpoint>,
    /// Checks the reports that the SDK delivers.
    delivery: Delivery,
    /// What the SDK has delivered during the current read.
    arrived: Vec<Arrival>,
    flow: Flow,
    maker: MarketMaker,
    dial_at: Nanos,
    act_at: Nanos,
    stalled_until: Nanos,
    /// If set, the client crashes right after its next submission, and stays down this long.
    doom_ns: Option<u64>,
    /// True once the client has sent FinishedSending in this session.
    is_finishing: bool,
    mutation: Option<Mutation>,
    /// The requests that the planted bug `SdkRenumbers` sends again.
    unanswered: VecDeque<Application>,
    again: bool,
    /// A planted bug of a venue: the SDK tells the application of no rollback.
    pub(crate) hides_rollbacks: bool,
}

/// What a client's turn needs of the world.
pub struct Turn<'a> {
    /// Monotone time and UTC.
    pub now: Now,
    pub net: &'a Net,
    /// Whether new messages are submitted.
    pub submits: bool,
    pub random: &'a mut Random,
    pub checkers: &'a Shared,
}

impl SimClient {
    #[must_use]
    pub fn new(
        client: usize,
        limits: ClientLimits,
        random: &mut Random,
        mutation: Option<Mutation>,
    ) -> Self {
        let addr = std::net::SocketAddr::from(([127, 0, 0, 1], 1));
        // Clients with a long keepalive are disconnected as slow readers, not for a timeout.
        let patient = random.one_in(3);
        let mut config = ClientConfig {
            keepalive_ms: match (limits.habits.is_forgotten, patient) {
                // Use a long keepalive, because a run of a whole day advances time in long jumps.
                (true, _) => 10_000,
                (false, true) => 8_000,
                (false, false) => random.between(200, 2_000) as u32,
            },
            in_flight_max: random.between(16, IN_FLIGHT_MAX as u64) as usize,
            retransmit_max: random.between(10, 5_000),
            early_bytes: 1 << random.between(10, 17),
            answer_timeout_ms: random.between(300, 2_000) as u32,
            ..ClientConfig::new(addr, crate::shared::check::uuid(client))
        };
        limits.habits.draw(&mut config, random);
        Self {
            client,
            limits,
            session: Some(limits.habits.initiator(client, &config)),
            config,
            socket: None,
            uses_tls: false,
            tls: None,
            input: Vec::new(),
            scratch: vec![0; READ_BYTES].into(),
            seen: 0,
            life: 1,
            saved: None,
            delivery: Delivery::new(limits.history_may_be_lost),
            arrived: Vec::new(),
            flow: Flow::default(),
            maker: MarketMaker::default(),
            dial_at: Nanos(0),
            act_at: Nanos(0),
            stalled_until: Nanos(0),
            doom_ns: None,
            is_finishing: false,
            mutation,
            unanswered: VecDeque::new(),
            again: false,
            hides_rollbacks: false,
        }
    }

    /// Later connections use TLS.
    pub fn use_tls(&mut self) {
        self.uses_tls = true;
    }

    /// Reads, submits and writes. Returns the count of submitted messages, and whether there was
    /// work.
    pub fn turn(&mut self, turn: &mut Turn<'_>) -> (u64, bool) {
        let now = turn.now;
        if self.stalled_until > now.mono {
            return (0, false);
        }
        if self.session.is_none() {
            self.revive(turn);
        }
        let Some(socket) = self.socket else { return (0, self.dial(turn)) };
        let mut moved = self.read(socket, turn);
        let mut submitted = 0;
        if turn.submits && now.mono >= self.act_at {
            submitted = self.submit(turn);
            moved |= submitted > 0;
            self.maybe_leave(turn);
        }
        if submitted > 0
            && let Some(doom_ns) = self.doom_ns.take()
        {
            // Save a checkpoint that includes the sequence numbers just used.
            self.saved = self.session.as_ref().map(Initiator::checkpoint);
            if turn.random.one_in(2) {
                self.write(socket, turn);
            }
            self.die(Nanos(now.mono.0 + doom_ns), turn.net, turn.random);
        }
        if let Some(session) = &mut self.session
            && self.socket.is_some()
        {
            let outcome = session.on_timer(now);
            match outcome {
                Ok(()) => moved |= self.write(socket, turn),
                Err(reason) => self.disconnect(reason, turn),
            }
        }
        (submitted, moved)
    }

    /// Finishes or closes the session at random, as the client's habits say.
    fn maybe_leave(&mut self, turn: &mut Turn<'_>) {
        let habits = self.limits.habits;
        let Some(session) = &mut self.session else { return };
        if !session.is_established() {
            return;
        }
        if !self.is_finishing && habits.finishes(turn.random) {
            self.is_finishing = true;
            session.finish();
            note(turn.checkers, self.client, "finishes");
        } else if self.is_finishing && session.is_finished() || habits.leaves(turn.random) {
            session.close(turn.now);
            note(turn.checkers, self.client, "leaves");
        }
    }

    fn dial(&mut self, turn: &mut Turn<'_>) -> bool {
        let now = turn.now;
        if now.mono < self.dial_at {
            return false;
        }
        // A session that has ended was already reported to the checkers.
        let may_dial = |session: &&mut Initiator| session.over().is_none();
        let Some(session) = self.session.as_mut().filter(may_dial) else { return false };
        match turn.net.connect() {
            Some(socket) => {
                session.on_connected(now);
                self.socket = Some(socket);
                self.tls = self.uses_tls.then(|| TlsClient::new(turn.net, socket, turn.checkers));
                self.input.clear();
                self.seen = 0;
                note(turn.checkers, self.client, "connects");
                true
            }
            None => {
                self.dial_at = Nanos(now.mono.0 + 1 + turn.random.below(DIAL_NS));
                false
            }
        }
    }

    fn has_input(&self, socket: Socket, net: &Net) -> bool {
        net.has_news(socket) || self.tls.as_ref().is_some_and(|tls| tls.may_hold_bytes)
    }

    fn read(&mut self, socket: Socket, turn: &mut Turn<'_>) -> bool {
        if !self.has_input(socket, turn.net) {
            return false;
        }
        let most = 1 + turn.random.index(READ_BYTES);
        let into = &mut self.scratch[..most];
        let received = match &mut self.tls {
            Some(tls) => tls.read(into),
            None => turn.net.client_recv(socket, into).ok_or(DisconnectReason::PeerClosed),
        };
        let Ok(bytes) = received.inspect_err(|reason| self.disconnect(*reason, turn)) else {
            return true;
        };
        self.input.extend_from_slice(&self.scratch[..bytes]);
        let mut verdict = Ok(());
        let Some(mut session) = self.session.take() else { return false };
        let mut input = core::mem::take(&mut self.input);
        let outcome = loop {
            // The SDK may refuse the answer to Establish, and then reads no report that follows it.
            // So the checkers see only one frame at a time until the session is established.
            let frames_max = if session.is_established() { usize::MAX } else { 1 };
            let shown = self.show(&input, frames_max, &mut turn.checkers.borrow_mut());
            let end = if shown == frames_max { self.seen } else { input.len() };
            let outcome = session.on_bytes(turn.now, &input[..end], &mut |event| {
                if verdict.is_ok() {
                    verdict = self.on_event(&event, turn.checkers);
                }
            });
            let notices = core::iter::from_fn(|| session.take_notice());
            let notices = notices.inspect(|it| self.maker.on_notice(it)).map(|it| it.number.0);
            verdict = verdict.and(self.delivery.on_read(self.arrived.drain(..), notices));
            let Ok(read) = outcome else { break outcome };
            input.drain(..read);
            self.seen -= read;
            if shown < frames_max {
                break outcome;
            }
        };
        if turn.random.one_in(4) {
            self.saved = Some(session.checkpoint());
        }
        self.session = Some(session);
        self.input = input;
        let of_client =
            |v: Violation| Violation::new(v.checker, format!("client {}: {}", self.client, v.what));
        turn.checkers.borrow_mut().judge(verdict.map_err(of_client));
        if let Err(reason) = outcome {
            self.disconnect(reason, turn);
        }
        true
    }

    /// Passes up to `frames_max` newly completed frames to the checkers. Returns their count.
    fn show(&mut self, input: &[u8], frames_max: usize, checkers: &mut Checkers) -> usize {
        let mut shown = 0;
        while shown < frames_max
            && let Ok(Some(frame)) = split_server(&input[self.seen..])
        {
            checkers.on_frame(self.client, &input[self.seen..self.seen + frame.whole_bytes]);
            self.seen += frame.whole_bytes;
            shown += 1;
        }
        shown
    }

    fn on_event(&mut self, event: &Event<'_>, checkers: &Shared) -> Verdict {
        let client = self.client;
        match event {
            Event::Report(report) => {
                self.flow.on_report(&report.body);
                if self.mutation == Some(Mutation::SdkRenumbers)
                    && let crate::shared::check::Says::Answered(asked) =
                        crate::shared::check::answer_of(&report.body)
                {
                    self.unanswered.retain(|message| Asked::of(message) != asked);
                }
                self.arrived.push(Arrival::Report(report.number.0));
                return Ok(());
            }
            Event::HistoryLost { from, until } => {
                let checkers = &mut *checkers.borrow_mut();
                checkers.sights.see("HistoryLost");
                checkers.ledger.session(client).skip(until.0);
                self.arrived.push(Arrival::Lost(from.0, until.0));
                return Ok(());
            }
            Event::RolledBack { .. } if self.hides_rollbacks => {}
            Event::RolledBack { last, surviving, .. } if checkers.borrow().ledger.may_roll_back => {
                let ledger = &mut checkers.borrow_mut().ledger;
                ledger.session(client).roll_back(surviving.number.0);
                ledger.rolled_back.push(surviving.index.next()..=last.index);
            }
            Event::RolledBack { last, .. } => {
                return fail(format!("client {client} was rolled back behind {last:?}"));
            }
            Event::Renumbered { .. } => {
                return fail(format!("client {client} renumbers without a rollback"));
            }
            Event::Finished { .. } if self.is_finishing => {
                checkers.borrow_mut().sights.see("a session finishes");
            }
            Event::Finished { .. } => {
                return fail("it is finished, and never said so".to_owned());
            }
            Event::Established(_) => {
                self.again = self.mutation == Some(Mutation::SdkRenumbers);
                note(checkers, client, "is established");
            }
            Event::IntakeStopped(_) | Event::IntakeResumed | Event::Disconnected(_) => {}
        }
        Ok(())
    }

    fn submit(&mut self, turn: &mut Turn<'_>) -> u64 {
        let Some(session) = self.session.as_mut().filter(|_| !self.is_finishing) else { return 0 };
        let wanted = match turn.random.below(10) {
            0 => turn.random.between(10, IN_FLIGHT_MAX as u64),
            _ => turn.random.between(1, 4),
        };
        let mut submitted = 0;
        let again = if self.again { self.unanswered.len() } else { 0 };
        self.again = false;
        for n in 0..wanted.max(again as u64) {
            if session.room() == 0 {
                break;
            }
            let message = match self.unanswered.get(n as usize) {
                Some(message) if (n as usize) < again => *message,
                _ if self.limits.habits.reads_notices && turn.random.one_in(100) => {
                    self.flow.instruments(turn.random)
                }
                _ => self.flow.message(turn.random),
            };
            let sent = altered(&message, self.mutation, turn.random);
            let queued = match sent {
                Application::MarketData(query) if self.limits.habits.quotes && query.depth > 0 => {
                    self.maker.submit(session, query.md_req_id.0, turn.random)
                }
                _ => self.limits.habits.submit(session, &sent, turn.now.utc),
            };
            let Ok(seq) = queued else { break };
            let asked = Asked::of(&message);
            let mut checkers = turn.checkers.borrow_mut();
            let client = self.client;
            let seq = seq.0;
            checkers.timeline.note(Happened::Submitted { client, seq, asked });
            checkers.ledger.session(client).once.on_submit(self.life, seq, message);
            if self.mutation == Some(Mutation::SdkRenumbers) && n as usize >= again {
                self.unanswered.push_back(message);
            }
            submitted += 1;
        }
        if turn.random.one_in(4) {
            self.saved = Some(session.checkpoint());
        }
        self.act_at = Nanos(turn.now.mono.0 + 1 + turn.random.below(self.limits.act_ns));
        submitted
    }

    fn write(&mut self, socket: Socket, turn: &mut Turn<'_>) -> bool {
        let Some(session) = &mut self.session else { return false };
        let now = turn.checkers.borrow().timeline.now();
        let sent = match (&mut self.tls, session.transmit()) {
            (Some(tls), bytes) => tls.write(bytes),
            (None, []) => return false,
            (None, bytes) => {
                turn.net.client_send(socket, bytes, now).ok_or(DisconnectReason::PeerClosed)
            }
        };
        match sent {
            Ok(sent) => {
                let forgets = self.mutation == Some(Mutation::SdkForgets);
                let all = session.transmit().len();
                session.on_sent(if forgets && sent > 0 { all } else { sent });
                sent > 0
            }
            // Read the remaining input before disconnecting.
            Err(_) if self.has_input(socket, turn.net) => false,
            Err(reason) => {
                self.disconnect(reason, turn);
                true
            }
        }
    }

    fn disconnect(&mut self, reason: DisconnectReason, turn: &mut Turn<'_>) {
        let client = self.client;
        if let Some(socket) = self.socket.take() {
            turn.net.client_close(socket);
        }
        self.input.clear();
        self.seen = 0;
        self.dial_at = Nanos(turn.now.mono.0 + 1 + turn.random.below(DIAL_NS));
        turn.checkers.borrow_mut().sights.see(&format!("{reason:?}"));
        note(turn.checkers, client, &format!("is disconnected: {reason:?}"));
        if turn.checkers.borrow().ledger.may_roll_back {
            turn.checkers.borrow_mut().ledger.session(client).forget_undelivered();
        }
        if reason == DisconnectReason::RolledBack {
            return self.begin_anew(turn);
        }
        let may_be_forgotten = self.may_be_forgotten();
        let Some(session) = &mut self.session else { return };
        session.on_disconnected(reason);
        let nonsense = matches!(
            reason,
            DisconnectReason::Frame(_) | DisconnectReason::Decode(_) | DisconnectReason::TlsFailed
        );
        match session.over() {
            Some(DisconnectReason::Closed) => return self.be_away(turn),
            Some(DisconnectReason::SessionExpired) if may_be_forgotten => {
                return self.begin_anew(turn);
            }
            Some(DisconnectReason::SessionExpired)
                if turn.checkers.borrow().ledger.may_lose_sessions =>
            {
                turn.checkers.borrow_mut().ledger.session(self.client).roll_back(0);
                return self.begin_anew(turn);
            }
            None if !nonsense => {}
            _ => {
                let what = format!("client {client} cannot go on: {reason}");
                turn.checkers.borrow_mut().judge(fail(what));
            }
        }
        if self.mutation == Some(Mutation::SdkRenumbers) {
            // The bug: the session restarts, and unanswered requests get new sequence numbers.
            let resume = Some(session.checkpoint());
            *session = Initiator::new(&ClientConfig { resume, ..self.config.clone() });
            session.speak_schema(gavel_wire::frame::WRITTEN_VERSION);
        }
    }

    /// After a deliberate close, the client returns later with its checkpoint or a new session.
    fn be_away(&mut self, turn: &mut Turn<'_>) {
        let Some(session) = self.session.take() else { return };
        self.saved = Some(session.checkpoint());
        self.unanswered.clear();
        let most = self.limits.habits.away_ns >> (2 * turn.random.below(4));
        self.stalled_until = Nanos(turn.now.mono.0 + 1 + turn.random.below(most.max(1)));
        if self.is_finishing && session.is_finished() {
            let mut checkers = turn.checkers.borrow_mut();
            let verdict = checkers.ledger.session(self.client).once.finish(self.life);
            checkers.judge(verdict);
            drop(checkers);
            self.begin_anew(turn);
        }
    }

    /// True if the node may have expired this session.
    fn may_be_forgotten(&self) -> bool {
        self.limits.habits.is_forgotten || self.is_finishing
    }

    /// Starts a session with a new id.
    fn begin_anew(&mut self, turn: &mut Turn<'_>) {
        self.client += CLIENTS_MAX;
        self.config.session = crate::shared::check::uuid(self.client);
        self.limits.habits.draw(&mut self.config, turn.random);
        self.is_finishing = false;
        self.saved = None;
        self.flow = Flow::default();
        self.delivery = Delivery::new(self.limits.history_may_be_lost);
        self.unanswered.clear();
        self.session = Some(self.limits.habits.initiator(self.client, &self.config));
        self.life += 1;
        turn.checkers.borrow_mut().sights.see("another session");
        note(turn.checkers, self.client, "is another session");
    }

    /// Drops the client's connection. False if it has none.
    pub fn cut(&mut self, net: &Net) -> bool {
        self.socket.inspect(|socket| net.client_close(*socket)).is_some()
    }

    /// Pauses the client until this time.
    pub fn stall(&mut self, until: Nanos) {
        self.stalled_until = until;
    }

    /// Crashes the client right after its next submission, and keeps it down for `for_ns`.
    pub fn doom(&mut self, for_ns: u64) {
        self.doom_ns = Some(for_ns);
    }

    /// Crashes the client until this time. Half of the crashes also lose its checkpoint.
    pub fn die(&mut self, until: Nanos, net: &Net, random: &mut Random) {
        if let Some(socket) = self.socket.take() {
            net.client_close(socket);
        }
        self.session = None;
        self.doom_ns = None;
        self.stalled_until = until;
        if random.one_in(2) {
            self.saved = None;
        }
        self.unanswered.clear();
    }

    fn revive(&mut self, turn: &mut Turn<'_>) {
        if self.saved.is_none() && self.may_be_forgotten() {
            return self.begin_anew(turn);
        }
        self.life += 1;
        self.delivery.on_life(self.saved.map_or(0, |saved| saved.last.number.0));
        let config = ClientConfig { resume: self.saved, ..self.config.clone() };
        let mut session = self.limits.habits.initiator(self.client, &config);
        if self.is_finishing {
            session.finish();
        }
        self.session = Some(session);
        self.input.clear();
        self.seen = 0;
        let memory = if self.saved.is_some() { "a checkpoint" } else { "no memory" };
        note(turn.checkers, self.client, &format!("lives again, with {memory}"));
    }

    #[must_use]
    pub fn is_connected(&self) -> bool {
        self.socket.is_some()
    }

    /// True if the session is established and no request is in flight.
    #[must_use]
    pub fn is_at_rest(&self) -> bool {
        let at_rest = |session: &Initiator| {
            let finished = !self.is_finishing || session.is_finished();
            session.is_established() && session.in_flight() == 0 && finished
        };
        self.session.as_ref().is_some_and(at_rest)
    }

    /// The number of the next report that `machine` will make for the current session.
    pub fn next_report_of(&self, machine: &Sessioned<SimBook>) -> u64 {
        let session = machine.sessions().iter().find(|it| it.uuid == self.config.session);
        session.map_or(1, |session| session.next_number.0)
    }

    /// The number of the current session.
    #[must_use]
    pub fn session(&self) -> usize {
        self.client
    }

    /// Describes the client's state for a failure report.
    #[must_use]
    pub fn standing(&self) -> String {
        let Some(session) = &self.session else { return format!("client {} is dead", self.client) };
        format!(
            "client {}: established {}, {} in flight, next report {}",
            self.client,
            session.is_established(),
            session.in_flight(),
            self.delivery.next()
        )
    }

    /// The incarnation of the client's process, from 1.
    #[must_use]
    pub fn life(&self) -> u32 {
        self.life
    }

    #[must_use]
    pub fn delivery(&self) -> &Delivery {
        &self.delivery
    }
}

/// Changes an order's quantity now and then, if the bug `SdkAlters` is planted.
fn altered(message: &Application, mutation: Option<Mutation>, random: &mut Random) -> Application {
    match message {
        Application::NewOrder(order)
            if mutation == Some(Mutation::SdkAlters) && random.one_in(50) =>
        {
            Application::NewOrder(NewOrder { qty: Qty(order.qty.0 + 1), ..*order })
        }
        _ => *message,
    }
}

fn note(checkers: &Shared, client: usize, what: &str) {
    let what = what.to_owned();
    checkers.borrow_mut().timeline.note(Happened::Client { client, what });
}

fn fail(what: String) -> Verdict {
    Err(Violation::new(CHECKER, what))
}
