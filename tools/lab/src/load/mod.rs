//! A load generator: sessions trade with each other through crashes, and check their reports.
//!
//! Inputs -> outputs: a node's address and a seed -> messages, verdicts, latencies.
//! Invariants: a run's messages depend only on the seed and on the timing of the reports.
//! Limits: [`IN_FLIGHT_MAX`] messages in flight per session.
//! Not here: starting and killing nodes (node.rs, cluster.rs).

mod access;
mod desk;
mod due_sessions;
mod ledger;
mod live;
mod market;
mod message;
mod model;
mod open_loop;
mod recorded;
mod refresh;
mod report_digest;
mod trader;

pub use access::Access;
pub use ledger::Counts;
pub use market::{CENTRE, LOTS_MAX, REACH_STEPS};
pub use model::{Findings, Transcript};
pub use open_loop::{Answer, OpenLoop, Schedule, Sessions, Step};
pub use recorded::recorded_times;
pub use trader::Mix;

use anyhow::{Context, Result, ensure};
use desk::Desk;
use due_sessions::DueSessions;
use gavel_command::outcome::{Broken, judge};
use gavel_command::pause::pause;
use gavel_command::session;
use gavel_contract::Plan;
use gavel_types::limits::MD_DEPTH_MAX;
use gavel_types::{Nanos, Price, Qty, Random, Side, SymbolId};
use ledger::{Book, Ledger, Sent};
use market::Market;
use message::Message;
use report_digest::ReportDigest;
use std::collections::BTreeMap;
use std::net::SocketAddr;
use std::time::{Duration, Instant};
use trader::Trader;

/// Default limit of messages in flight per session.
pub const IN_FLIGHT_MAX: usize = 256;

/// The pause after a poll that found nothing. Several sockets are polled, so none is blocked on.
pub const REST: Duration = Duration::from_micros(50);

/// Longest wait for sessions or answers.
const TIMEOUT: Duration = Duration::from_secs(120);
/// Longest wait on a venue that ran before the test. It is shorter, as no start-up is awaited.
const DEPLOYED_TIMEOUT: Duration = Duration::from_secs(10);

/// A set of sessions that trade with each other.
pub struct Fleet {
    desks: Vec<Desk>,
    due_sessions: DueSessions,
    /// The sessions that the last poll has visited.
    polled: Vec<usize>,
    /// The sessions that have submitted since the last flush.
    unflushed: Vec<usize>,
    /// The unanswered messages of all sessions.
    waiting: usize,
    market: Market,
    /// The index of the session that submitted last.
    turn: usize,
    is_deployed: bool,
    has_known_ids: bool,
    has_rolled_back: bool,
    pub resent: u64,
    /// True if the acknowledgement rule allows rollbacks. Otherwise a rollback ends the run.
    pub may_roll_back: bool,
    /// If set, the sessions send queries for this symbol instead of orders.
    pub only_queries: Option<SymbolId>,
    /// If set, each answer is added to it, with the time of its record in the log.
    pub stamped: Option<Vec<(Nanos, Answer)>>,
}

/// What the sessions of a [`Fleet`] send.
#[derive(Clone, Copy, Debug)]
pub struct Shape {
    pub sessions: usize,
    pub seed: u64,
    /// Most messages in flight of one session.
    pub in_flight_max: usize,
    /// The n-th symbol is chosen in proportion to 1 / n^zipf; 0 for all alike.
    pub zipf: f64,
    pub mix: Mix,
}

impl Fleet {
    /// Creates sessions that send the orders of [`Mix::Balanced`], evenly over all instruments.
    pub fn new(plan: &Plan, access: &Access, sessions: usize, seed: u64) -> Result<Self> {
        let in_flight_max = IN_FLIGHT_MAX;
        let mix = Mix::Balanced;
        Self::shaped(plan, access, Shape { sessions, seed, in_flight_max, zipf: 0.0, mix })
    }

    /// Creates the sessions without waiting until they are established.
    ///
    /// # Errors
    /// If there is no address, or no symbol with a legal price and quantity.
    pub fn shaped(plan: &Plan, access: &Access, shape: Shape) -> Result<Self> {
        let Shape { sessions, seed, in_flight_max, zipf, mix } = shape;
        let market = Market::new(&plan.book.symbols, zipf);
        ensure!(market.symbols().next().is_some(), "no symbol has a legal price and quantity");
        let mut seeds = Random::new(seed);
        let mut desks = Vec::new();
        for _ in 0..sessions {
            let uuid = session::new_uuid();
            let mut client = access.connect(uuid, |config| config.in_flight_max = in_flight_max)?;
            desks.push(Desk {
                quotes: mix == Mix::MassQuoting,
                uuid,
                settlements: (!access.accounts.is_empty()).then(|| client.settlements()),
                client,
                trader: Trader::new(seeds.word(), mix, access.accounts.clone()),
                ledger: Ledger::new(ReportDigest::new(access.has_known_ids())),
                is_unflushed: false,
            });
        }
        Ok(Self {
            desks,
            due_sessions: DueSessions::new(sessions)?,
            polled: Vec::new(),
            unflushed: Vec::new(),
            waiting: 0,
            market,
            turn: 0,
            is_deployed: access.is_deployed,
            has_known_ids: access.has_known_ids(),
            has_rolled_back: false,
            resent: 0,
            may_roll_back: false,
            only_queries: None,
            stamped: None,
        })
    }

    /// How often a session was established again after it had lost its connection.
    pub fn reconnections(&self) -> u64 {
        self.desks.iter().map(|desk| desk.client.counters().established.saturating_sub(1)).sum()
    }

    /// Where the first session is connected.
    pub fn address(&self) -> Option<SocketAddr> {
        self.desks.first().and_then(|desk| desk.client.address())
    }

    /// How often the sessions probed another node because theirs had not answered.
    pub fn asked_elsewhere(&self) -> u64 {
        self.desks.iter().map(|desk| desk.client.probes().asked).sum()
    }

    pub fn is_established(&self) -> bool {
        self.desks.iter().all(|desk| desk.client.is_established())
    }

    /// Reserves and touches memory for this many messages, so that no page fault delays one.
    pub fn reserve(&mut self, messages: usize) {
        let each = messages / self.desks.len() + IN_FLIGHT_MAX;
        self.desks.iter_mut().for_each(|desk| desk.ledger.reserve(each));
    }

    /// Submits a message in the session at this index. The next flush or poll sends it.
    fn submit_at(
        &mut self,
        at: usize,
        message: impl Into<Message>,
        intended: Instant,
    ) -> Result<()> {
        let desk = &mut self.desks[at];
        let message = message.into();
        let seq =
            message.submit(&mut desk.client, &self.market).context("a message was not taken")?;
        desk.ledger.on_submitted(Sent { seq, message, intended, submitted: Instant::now() });
        self.waiting += 1;
        if !std::mem::replace(&mut desk.is_unflushed, true) {
            self.unflushed.push(at);
        }
        Ok(())
    }

    /// Polls the sessions until `done` is true, and passes on their answers. Fails on a timeout.
    fn until(
        &mut self,
        answered: &mut impl FnMut(Answer),
        mut done: impl FnMut(&Self) -> bool,
    ) -> Result<()> {
        let start = Instant::now();
        let timeout = if self.is_deployed { DEPLOYED_TIMEOUT } else { TIMEOUT };
        while !done(self) {
            if self.poll(answered)? == 0 {
                pause(REST);
            }
            ensure!(start.elapsed() < timeout, "the node did not answer within {timeout:?}");
        }
        Ok(())
    }

    /// Waits until every session is established.
    pub fn establish(&mut self) -> Result<()> {
        self.until(&mut |_| {}, Self::is_established)
    }

    /// Waits until everything is answered.
    pub fn settle(&mut self, answered: &mut impl FnMut(Answer)) -> Result<()> {
        self.until(answered, |fleet| fleet.is_established() && fleet.waiting() == 0)?;
        // One more query per session: its answer follows all trades of earlier messages.
        for at in 0..self.desks.len() {
            let symbol = self.market.symbols().next().context("there is a symbol")?;
            let fence = self.desks[at].trader.query_of(symbol, 1);
            self.submit_at(at, fence, Instant::now())?;
        }
        self.until(answered, |fleet| fleet.is_established() && fleet.waiting() == 0)
    }

    /// Queries every book, and compares it with the sessions' live orders. Returns the number of
    /// books and descriptions of the differences. Call [`Fleet::settle`] first.
    pub fn compare_books(&mut self) -> Result<(u64, Vec<String>)> {
        let symbols: Vec<SymbolId> = self.market.symbols().collect();
        let mut different = Vec::new();
        for symbol in &symbols {
            let desk = &mut self.desks[0];
            desk.ledger.book = None;
            let question = desk.trader.query_of(*symbol, MD_DEPTH_MAX as u8);
            self.submit_at(0, question, Instant::now())?;
            self.until(&mut |_| {}, |fleet| fleet.desks[0].ledger.book.is_some())?;
            let [bids, asks] = self.levels(*symbol);
            let got = self.desks[0].ledger.book.take();
            let want = Book { symbol: *symbol, bids, asks };
            if got.as_ref() != Some(&want) {
                different
                    .push(format!("book of symbol {symbol}: reports say {want:?}, not {got:?}"));
            }
        }
        Ok((symbols.len() as u64, different))
    }

    /// The bids and asks of a symbol that the sessions' live orders add up to.
    #[must_use]
    pub fn levels(&self, symbol: SymbolId) -> [Vec<(Price, Qty)>; 2] {
        let mut sides = [BTreeMap::<Price, u64>::new(), BTreeMap::new()];
        for live in self.desks.iter().flat_map(|desk| desk.ledger.live.values()) {
            if live.symbol == symbol {
                let side = usize::from(live.side == Side::Sell);
                *sides[side].entry(live.price).or_default() += live.leaves.0;
            }
        }
        let top = |levels: &mut dyn Iterator<Item = (&Price, &u64)>| {
            levels.take(MD_DEPTH_MAX).map(|(price, qty)| (*price, Qty(*qty))).collect()
        };
        let [bids, asks] = &sides;
        [top(&mut bids.iter().rev()), top(&mut asks.iter())]
    }

    pub fn counts(&self) -> Counts {
        let mut sum = Counts::default();
        for desk in &self.desks {
            let one = desk.ledger.counts;
            sum.answered += one.answered;
            sum.accepted += one.accepted;
            sum.trades += one.trades;
            sum.reports += one.reports;
            sum.faults += one.faults;
            sum.refused += one.refused;
            sum.unfunded += one.unfunded;
            sum.settled += one.settled;
            sum.gaps += one.gaps;
            sum.duplicates += one.duplicates;
            sum.missing += one.missing;
            sum.rolled_back += one.rolled_back;
            sum.unnamed_rollbacks += one.unnamed_rollbacks;
        }
        sum
    }

    /// The first contradiction or refusal in a session's reports.
    pub fn first_fault(&self) -> Option<&String> {
        self.desks.iter().find_map(|desk| desk.ledger.faults.first())
    }

    /// Bounds the memory of a long run, unless a rollback may have to undo its answers. The
    /// [`Transcript`] cannot be replayed afterwards.
    pub fn forget_history(&mut self) {
        if !self.may_roll_back {
            self.desks.iter_mut().for_each(|desk| desk.ledger.forget_history());
        }
    }

    /// Closes the connections, and returns what the sessions have sent and received.
    pub fn close(self) -> Transcript {
        let counts = self.counts();
        let Self { has_known_ids, has_rolled_back, .. } = self;
        let sessions = self.desks.into_iter().map(|Desk { uuid, client, ledger, .. }| {
            client.close();
            (uuid, ledger)
        });
        Transcript {
            sessions: sessions.collect(),
            market: self.market,
            has_known_ids,
            counts,
            has_rolled_back,
        }
    }
}

impl Sessions for Fleet {
    fn poll(&mut self, answered: &mut impl FnMut(Answer)) -> Result<usize> {
        let mut events = 0;
        self.flush();
        self.due_sessions.take(&mut self.polled, |at| self.desks[at].ledger.waiting() > 0);
        for &at in &self.polled {
            let desk = &mut self.desks[at];
            let polled = desk.poll(&self.market, |(sent, time)| {
                self.waiting -= 1;
                let Sent { intended: due, submitted, .. } = sent;
                let answer = Answer { due, submitted, answered: Instant::now() };
                self.stamped.iter_mut().for_each(|it| it.push((time, answer)));
                answered(answer);
            });
            self.due_sessions.on_polled(at, &desk.client)?;
            let polled = polled.map_err(judge)?;
            events += polled.events;
            self.resent += polled.resent;
            if polled.is_rolled_back {
                ensure!(self.may_roll_back, Broken::RolledBack);
                desk.client.confirm_rollback();
                self.has_rolled_back = true;
            }
        }
        Ok(events)
    }

    fn submit(&mut self, intended: Instant) -> Result<bool> {
        if let Some(symbol) = self.only_queries {
            return self.submit_query(symbol, intended);
        }
        for _ in 0..self.desks.len() {
            self.turn = (self.turn + 1) % self.desks.len();
            let desk = &mut self.desks[self.turn];
            if !desk.has_room() {
                continue;
            }
            let message = desk.trader.next(&mut self.market, &desk.ledger);
            self.submit_at(self.turn, message, intended)?;
            return Ok(true);
        }
        Ok(false)
    }

    fn flush(&mut self) {
        for at in self.unflushed.drain(..) {
            self.desks[at].is_unflushed = false;
            self.desks[at].client.flush();
        }
    }

    fn waiting(&self) -> usize {
        self.waiting
    }

    fn readiness(&self) -> Option<std::os::fd::RawFd> {
        Some(self.due_sessions.readiness())
    }
}
