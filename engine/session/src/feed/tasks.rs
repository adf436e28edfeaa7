//! What the feed publishes once a record is applied: changes of the session, instruments that are
//! new or have changed, and the imbalances of auctions.
//!
//! Invariants: a subscriber that applies all messages has every displayed order under its
//! instrument's present name and channel. A stock locate is never reused within a session.
//! Limits: [`STEPS_PER_CALL`] between two pauses; an imbalance every [`IMBALANCE_NS`] on average.

use super::FeedStatus;
use super::publisher::{Address, Instrument, Publisher, Sink};
use crate::moves::MoveState;
use crate::{NEVER, Sessioned};
use gavel_contract::{Indicative, OrderMachine, StepResult};
use gavel_types::SystemEventCode::{
    EndOfMarketHours, EndOfMessages, EndOfSystemHours, StartOfMarketHours, StartOfMessages,
    StartOfSystemHours,
};
use gavel_types::{
    CrossType, FeedChannel, FeedCommand, FeedSession, ImbalanceSide, InstrumentNotice, Listing,
    Nanos, OrderId, Price, Qty, Side, SymbolId, SystemEventCode, TradingPhase, TradingState,
};
use gavel_wire::feed::{Body, itch};
use xxhash_rust::xxh3::xxh3_64;
use zerocopy::IntoBytes;

const STEPS_PER_CALL: usize = 64;
/// No step makes more messages than the one that changes the session, which makes ten.
pub(super) const MESSAGES_PER_CALL: usize = 10 * STEPS_PER_CALL;

/// The log time that one imbalance uses up, all instruments together (ns). Each costs a walk over
/// the crossed levels, which must not grow with the rate of orders.
const IMBALANCE_NS: u64 = 250_000;
/// The allowance that can be saved up (ns): a quiet auction tells every change at once.
const IMBALANCE_BURST_NS: u64 = 256 * IMBALANCE_NS;

/// The next step of work that may pause.
#[derive(Clone, Copy, Debug)]
pub(super) enum Task {
    /// A new session announces the n-th symbol.
    Announce(usize),
    /// The orders after this one of the instrument at `at` are added; with `all`, then those of
    /// every later instrument.
    Show { at: usize, after: OrderId, all: bool },
    /// The orders after this one are deleted, because the instrument gets another name or channel.
    Withdraw { at: usize, after: OrderId },
}

const FIRST: OrderId = OrderId(0);
/// In place of a name's digest: the instrument is withdrawn, and waits for its announcement.
const WITHDRAWN: u64 = 0;

/// An instrument as the feed should tell it.
pub(super) struct Wanted {
    notice: InstrumentNotice,
    channel: FeedChannel,
}

impl Wanted {
    pub(super) fn directory(&self) -> Body {
        let InstrumentNotice { name, lot, tick, qty_scale, .. } = self.notice;
        Body::Instrument { name, lot, tick, qty_scale }
    }

    /// A digest of what needs a new announcement when it changes.
    fn name(&self) -> u64 {
        xxh3_64(&self.notice.name.0) ^ self.channel as u64
    }

    /// A digest of the rest of the directory message.
    fn details(&self) -> u64 {
        let InstrumentNotice { lot, tick, qty_scale, .. } = self.notice;
        let tick = if self.channel == FeedChannel::Wide { tick.0 as u64 } else { 0 };
        xxh3_64([lot.0, tick, qty_scale.into()].as_bytes())
    }
}

impl<M: OrderMachine> Sessioned<M> {
    /// Does what the record has left to do. Called again after each pause.
    #[inline]
    pub(super) fn run_tasks(&mut self, sink: &mut Sink<'_>) -> StepResult {
        let feed = &self.feed;
        if feed.task.is_none() && feed.asked.is_none() && feed.changed.len() + feed.stale.len() == 0
        {
            return StepResult::Done;
        }
        for _ in 0..STEPS_PER_CALL {
            if let Some(task) = self.feed.task {
                self.feed.task = self.run_task(task, sink);
            } else if let Some(command) = self.feed.asked.take() {
                self.feed.task = self.feed.change_session(&command, sink);
            } else if let Some(symbol) = self.feed.changed.pop_front() {
                self.feed.task = self.compare(symbol, sink);
            } else if self.feed.due() <= self.feed.stamp.time {
                self.tell_imbalance(sink);
            } else {
                return StepResult::Done;
            }
        }
        StepResult::Paused
    }

    fn run_task(&mut self, task: Task, sink: &mut Sink<'_>) -> Option<Task> {
        match task {
            Task::Announce(nth) => match self.machine.nth_symbol(nth) {
                Some(symbol) => {
                    self.announce(symbol, sink);
                    Some(Task::Announce(nth + 1))
                }
                None => {
                    self.feed.tell_both(&[StartOfSystemHours, StartOfMarketHours], sink);
                    Some(Task::Show { at: 0, after: FIRST, all: true })
                }
            },
            Task::Show { at, after, all } => {
                let to = self.feed.instruments.get(at)?.address;
                let Some(event) = self.machine.next_resting(to.symbol, after) else {
                    return all.then_some(Task::Show { at: at + 1, after: FIRST, all });
                };
                self.feed.add(to, &event, sink);
                Some(Task::Show { at, after: event.order_id, all })
            }
            Task::Withdraw { at, after } => {
                let instrument = self.feed.instruments[at];
                let to = instrument.address;
                let Some(event) = self.machine.next_resting(to.symbol, after) else {
                    if instrument.state() != TradingState::Delisted {
                        self.feed.send(to, Body::State(TradingState::Delisted), sink);
                    }
                    // Its new name may be one that another instrument has yet to give up.
                    self.feed.instruments[at].name = WITHDRAWN;
                    self.feed.changed.push_back(to.symbol);
                    return None;
                };
                if let Some(order) = self.feed.reference_of(event.order_id) {
                    self.feed.send(to, Body::Deleted { order }, sink);
                }
                Some(Task::Withdraw { at, after: event.order_id })
            }
        }
    }

    /// One that is still arriving from another cluster counts as not listed yet.
    pub(super) fn wanted(&self, symbol: SymbolId) -> Option<Wanted> {
        let mut notice = self.instrument_notice(symbol)?;
        if matches!(self.move_state(symbol).0, MoveState::Importing | MoveState::Sealed) {
            (notice.listing, notice.phase) = (Listing::Delisted, TradingPhase::Closed);
        }
        let definition = self.machine.symbol_state(symbol)?.definition;
        Some(Wanted { notice, channel: FeedChannel::of(&definition, notice.name.as_str()) })
    }

    /// Publishes how an instrument differs from what was told.
    fn compare(&mut self, symbol: SymbolId, sink: &mut Sink<'_>) -> Option<Task> {
        let is_told = |at: &usize| self.feed.instruments[*at].name != WITHDRAWN;
        let place = self.feed.place_of(symbol).ok().filter(is_told);
        let Some(at) = place else { return self.announce(symbol, sink) };
        let (wanted, told) = (self.wanted(symbol)?, &mut self.feed.instruments[at]);
        if told.name != wanted.name() {
            return Some(Task::Withdraw { at, after: FIRST });
        }
        let to = told.address;
        if core::mem::replace(&mut told.directory, wanted.details()) != wanted.details() {
            self.feed.send(to, wanted.directory(), sink);
        }
        self.feed.on_phase(at, (wanted.notice.phase, wanted.notice.listing), sink);
        None
    }

    /// Publishes an instrument's name and state, and returns the task that shows its orders.
    fn announce(&mut self, symbol: SymbolId, sink: &mut Sink<'_>) -> Option<Task> {
        let (wanted, feed) = (self.wanted(symbol)?, &mut self.feed);
        let InstrumentNotice { phase, listing, name, .. } = wanted.notice;
        let locate = (wanted.channel == FeedChannel::Itch).then(|| feed.take_locate(symbol));
        let address = match locate.flatten() {
            Some(locate) => {
                let stock = stock_of(symbol, name.as_str());
                Address { stock, symbol, locate, ..Address::none(FeedChannel::Itch) }
            }
            None => Address { symbol, ..Address::none(FeedChannel::Wide) },
        };
        let is_closing = phase == TradingPhase::ClosingAuction;
        let instrument = Instrument {
            address,
            name: wanted.name(),
            directory: wanted.details(),
            imbalance: 0,
            phase,
            listing,
            cross: if is_closing { CrossType::Closing } else { CrossType::Opening },
            is_stale: false,
            reserved: [0; 4],
        };
        let at = feed.store(instrument);
        feed.send(address, wanted.directory(), sink);
        feed.send(address, Body::State(instrument.state()), sink);
        feed.mark_stale(at);
        Some(Task::Show { at, after: FIRST, all: false })
    }

    /// Publishes the imbalance that has waited longest, unless it is what was told last.
    fn tell_imbalance(&mut self, sink: &mut Sink<'_>) {
        let feed = &mut self.feed;
        let at = feed.stale.pop_front().expect("an imbalance is due") as usize;
        let instrument = &mut feed.instruments[at];
        instrument.is_stale = false;
        if instrument.state() != TradingState::Call {
            return;
        }
        feed.imbalances_until = Nanos(feed.imbalances_until.max(feed.stamp.time).0 + IMBALANCE_NS);
        let none = Indicative {
            price: Price(0),
            paired: Qty(0),
            side: Side::Buy,
            surplus: Qty(0),
            levels: 0,
        };
        let Indicative { price, paired, side, surplus, .. } =
            self.machine.indicative(instrument.address.symbol).unwrap_or(none);
        let side = match side {
            _ if paired == Qty(0) => ImbalanceSide::NoCross,
            _ if surplus == Qty(0) => ImbalanceSide::Balanced,
            Side::Buy => ImbalanceSide::Buy,
            Side::Sell => ImbalanceSide::Sell,
        };
        let (to, cross) = (instrument.address, instrument.cross);
        let digest =
            xxh3_64([price.0 as u64, paired.0, surplus.0, side as u64, cross as u64].as_bytes());
        if core::mem::replace(&mut instrument.imbalance, digest) != digest {
            feed.send(to, Body::Imbalance { paired, surplus, side, price, cross }, sink);
        }
    }
}

/// An instrument's name in ITCH. One without a name is called `#` and its id.
fn stock_of(symbol: SymbolId, name: &str) -> itch::Stock {
    let mut stock = itch::stock(if name.is_empty() { "#" } else { name });
    if name.is_empty() {
        let digits = symbol.0.checked_ilog10().unwrap_or(0) + 1;
        for (byte, place) in stock[1..].iter_mut().zip((0..digits).rev()) {
            *byte = b'0' + (symbol.0 / 10_u32.pow(place) % 10) as u8;
        }
    }
    stock
}

impl Publisher {
    /// The log time from which a waiting imbalance may be published, or [`NEVER`].
    #[inline]
    pub(crate) fn due(&self) -> Nanos {
        match self.stale.is_empty() {
            true => NEVER,
            false => Nanos(self.imbalances_until.0.saturating_sub(IMBALANCE_BURST_NS)),
        }
    }

    fn tell_both(&mut self, codes: &[SystemEventCode], sink: &mut Sink<'_>) {
        for channel in FeedChannel::BOTH {
            for code in codes {
                self.send(Address::none(channel), Body::System(*code), sink);
            }
        }
    }

    /// Ends the session, if there is one, and begins the one that `command` asks for.
    fn change_session(&mut self, command: &FeedCommand, sink: &mut Sink<'_>) -> Option<Task> {
        let ended = self.status.session;
        if ended != FeedSession::NONE && !core::mem::take(&mut self.is_abandoned) {
            self.tell_both(&[EndOfMarketHours, EndOfSystemHours, EndOfMessages], sink);
            if let Some(keep) = &mut sink.0 {
                FeedChannel::BOTH.into_iter().for_each(|channel| keep(&self.next_message(channel)));
            }
        }
        self.instruments.clear();
        self.places.clear();
        self.references.clear();
        self.stale.clear();
        self.changed.clear();
        self.locates.fill(0);
        self.is_on = command.day != 0;
        if !self.is_on {
            self.status = FeedStatus::default();
            return None;
        }
        let session = ended.successor(command.day, xxh3_64(self.stamp.as_bytes()));
        self.status = FeedStatus { session, midnight: command.midnight, next: [1; 2] };
        self.tell_both(&[StartOfMessages], sink);
        Some(Task::Announce(0))
    }

    /// An unused stock locate: the symbol's id if possible, else the highest. `None` once all are
    /// used; the instrument is then on the wide channel until the next session.
    fn take_locate(&mut self, symbol: SymbolId) -> Option<u16> {
        let is_free = |it: &u16| self.locates[usize::from(it / 64)] & 1 << (it % 64) == 0;
        let highest = || {
            let word = self.locates.iter().rposition(|word| *word != u64::MAX)?;
            Some(word as u16 * 64 + 63 - self.locates[word].leading_ones() as u16)
        };
        let own = u16::try_from(symbol.0).ok().filter(|it| *it != 0).filter(is_free);
        let locate = own.or_else(highest).filter(|it| *it != 0)?;
        self.locates[usize::from(locate / 64)] |= 1 << (locate % 64);
        Some(locate)
    }

    /// Keeps what is told of an instrument in place of what was, and returns its place.
    pub(super) fn store(&mut self, instrument: Instrument) -> usize {
        let symbol = instrument.address.symbol;
        match self.place_of(symbol) {
            Ok(at) => {
                let is_stale = self.instruments[at].is_stale;
                self.instruments[at] = Instrument { is_stale, ..instrument };
                at
            }
            Err(rank) => {
                self.places.insert(rank, (symbol, self.instruments.len() as u32));
                self.instruments.push(instrument);
                self.instruments.len() - 1
            }
        }
    }
}
