//! What the feed publishes once a record is applied: changes of the session, instruments that are
//! new or have changed, and the imbalances of auctions.
//!
//! Invariants: once the refreshes are done (republish_books.rs), a subscriber that applies all
//! messages has every displayed order under its instrument's present name and channel. A stock
//! locate is never reused within a session.
//! Limits: pauses after [`STEPS_PER_CALL`] steps; about one imbalance message per [`IMBALANCE_NS`].

use super::publisher::{Address, Instrument, Publisher, Sink, Stage};
use super::republish_books::{Cursor, STEPS_PER_ANNOUNCEMENT, STEPS_PER_RECORD};
use crate::symbol_move::MoveState;
use crate::{NEVER, Sessioned};
use gavel_contract::{Indicative, OrderMachine, StepResult};
use gavel_types::SystemEventCode::{StartOfMarketHours, StartOfSystemHours};
use gavel_types::{
    CrossType, Feature, FeedChannel, FeedSession, ImbalanceSide, Imbalances, InstrumentNotice,
    Listing, Nanos, OrderId, Price, Product, Qty, Side, SymbolId, TICK_ROWS_MAX, TradingPhase,
    TradingState, planted,
};
use gavel_wire::feed::{Body, itch};
use xxhash_rust::xxh3::xxh3_64;
use zerocopy::IntoBytes;

const STEPS_PER_CALL: usize = 64;
/// Most messages of one call, apart from events. A change of the session makes ten, and happens at
/// most twice; any other step makes four at most. Four messages on the wide channel count as a
/// further step, so only the last product is extra.
pub(super) const MESSAGES_PER_CALL: usize = 2 * 10 + 4 * STEPS_PER_CALL + 1 + TICK_ROWS_MAX;

/// Imbalance messages are limited to one in this much log time, for all instruments together (ns),
/// so that their cost does not grow with the rate of orders.
const IMBALANCE_NS: u64 = 250_000;
/// Added to [`IMBALANCE_NS`] for each price level that was read to compute the imbalance (ns).
const IMBALANCE_LEVEL_NS: u64 = 2_000;
/// Most unused time that the imbalances' rate limit saves up (ns), so a short burst is not delayed.
const IMBALANCE_BURST_NS: u64 = 256 * IMBALANCE_NS;

/// An imbalance that a transfer, a limit or another instrument's order may have changed is computed
/// again this long after that record (ns).
const RECHECK_NS: u64 = 1_000_000_000;

/// An instrument's current description and channel, which the feed may not have published yet.
pub(super) struct Wanted {
    /// The description, with the phase that the instrument has apart from any block.
    notice: InstrumentNotice,
    is_blocked: bool,
    pub(super) channel: FeedChannel,
    /// The contract and the tick table, if there are any and the channel can tell them.
    pub(super) product: Option<Product>,
}

impl Wanted {
    pub(super) fn directory(&self) -> Body {
        let InstrumentNotice { name, lot, tick, qty_scale, .. } = self.notice;
        Body::Instrument { name, lot, tick, qty_scale }
    }

    /// A digest of the fields whose change needs a new announcement of the instrument.
    fn name(&self) -> u64 {
        xxh3_64(&self.notice.name.0) ^ self.channel as u64
    }

    /// A digest of the published lot, scale and, on the wide channel, tick and product.
    fn details(&self) -> u64 {
        let InstrumentNotice { lot, tick, qty_scale, .. } = self.notice;
        let tick = if self.channel == FeedChannel::Wide { tick.0 as u64 } else { 0 };
        let product = self.product.as_ref().map_or(0, |it| xxh3_64(it.as_bytes()));
        xxh3_64([lot.0, tick, qty_scale.into()].as_bytes()) ^ product
    }
}

impl<M: OrderMachine> Sessioned<M> {
    /// Publishes pending session changes, instruments and imbalances. Called again after a pause.
    #[inline(always)]
    pub(super) fn run_tasks(&mut self, sink: &mut Sink<'_>) -> StepResult {
        let feed = &self.feed;
        let is_queued = feed.changed.len() + feed.stale.len() > 0;
        if !is_queued && feed.asked.is_none() && !feed.has_steps_left() {
            return StepResult::Done;
        }
        let mut steps = 0;
        while steps < STEPS_PER_CALL {
            let before = self.feed.status.next[FeedChannel::Wide as usize];
            if !self.run_task(sink) {
                return StepResult::Done;
            }
            let sent = self.feed.status.next[FeedChannel::Wide as usize].saturating_sub(before);
            steps += 1 + sent as usize / 4;
        }
        StepResult::Paused
    }

    /// Does one step of the most urgent pending task. False if the current record may do no more.
    #[inline(never)]
    fn run_task(&mut self, sink: &mut Sink<'_>) -> bool {
        let works_in_steps = self.feed_works_in_steps();
        let feed = &mut self.feed;
        let may_step = !works_in_steps || feed.steps_left > 0;
        let steps = if let Some(command) = feed.asked.take() {
            feed.change_session(&command, works_in_steps, sink);
            0
        } else if let Some(nth) = feed.announcing.filter(|_| may_step) {
            self.announce_nth(nth, sink);
            STEPS_PER_ANNOUNCEMENT
        } else if let Some(&at) = feed.refreshes.front().filter(|_| may_step) {
            self.refresh(at as usize, sink);
            1
        } else if let Some(symbol) = feed.changed.pop_front() {
            self.compare(symbol, sink);
            0
        } else if may_step && let Some(at) = feed.withdrawn.pop_front() {
            self.list_again(at as usize, sink);
            STEPS_PER_ANNOUNCEMENT
        } else if feed.imbalance_due() <= feed.stamp.time {
            self.tell_imbalance(sink);
            0
        } else {
            return false;
        };
        self.feed.steps_left = self.feed.steps_left.saturating_sub(steps);
        true
    }

    /// Announces the n-th symbol to a new session, or ends the announcements.
    fn announce_nth(&mut self, nth: usize, sink: &mut Sink<'_>) {
        let symbol = self.machine.nth_symbol(nth);
        self.feed.announcing = symbol.map(|_| nth + 1);
        match symbol {
            Some(symbol) if self.feed.place_of(symbol).is_err() => self.announce(symbol, sink),
            Some(_) => {}
            None => self.feed.tell_both(&[StartOfSystemHours, StartOfMarketHours], sink),
        }
    }

    /// How the feed should describe an instrument. One that is still arriving from another cluster
    /// counts as not listed.
    pub(super) fn wanted(&self, symbol: SymbolId) -> Option<Wanted> {
        let state = self.machine.symbol_state(symbol)?;
        let mut notice = InstrumentNotice { phase: state.phase, ..self.instrument_notice(symbol)? };
        if matches!(self.move_state(symbol).0, MoveState::Importing | MoveState::Sealed) {
            notice.listing = Listing::Delisted;
            notice.phase = TradingPhase::Closed;
        }
        // A requested phase, or an expiry, is published only after the auction's cross.
        notice.phase = match self.feed.running_auction(symbol) {
            _ if notice.phase.is_collecting() => notice.phase,
            Some(CrossType::Closing) => TradingPhase::ClosingAuction,
            Some(_) => TradingPhase::OpeningAuction,
            None => notice.phase,
        };
        if notice.phase != state.phase && notice.phase.is_collecting() && self.has_expired(symbol) {
            notice.listing = Listing::Listed;
        }
        let is_blocked = self.shows_block(&state) && !planted!(self, FeedHidesBlocks);
        let channel = FeedChannel::of(&state.definition, notice.name.as_str());
        let product = (channel == FeedChannel::Wide).then(|| self.machine.product(symbol));
        let product = product.flatten().filter(|it| *it != Product::default());
        Some(Wanted { notice, is_blocked, channel, product })
    }

    #[cold]
    pub(super) fn has_expired(&self, symbol: SymbolId) -> bool {
        self.reference_data.listing(symbol) == Listing::Delisted
            && self
                .machine
                .symbol_state(symbol)
                .is_some_and(|it| (Nanos(1)..=self.feed.stamp.time).contains(&it.expires))
    }

    /// Queues an instrument for comparison with what the feed has published. If the book no longer
    /// has it, it is delisted and removed at once, to make room in the feed's tables.
    #[cold]
    pub(super) fn note_for_feed(&mut self, symbol: SymbolId, sink: &mut Sink<'_>) {
        let exists = self.machine.symbol_state(symbol).is_some();
        let feed = &mut self.feed;
        if feed.status.session == FeedSession::NONE {
            return;
        }
        feed.steps_left = STEPS_PER_RECORD;
        match (feed.changed.binary_search(&symbol), exists) {
            (Err(rank), true) => feed.changed.insert(rank, symbol),
            (Ok(rank), false) => _ = feed.changed.remove(rank),
            (Ok(_), true) | (Err(_), false) => {}
        }
        if !exists {
            feed.forget(symbol, sink);
        }
    }

    /// Publishes what has changed in an instrument since its last messages.
    fn compare(&mut self, symbol: SymbolId, sink: &mut Sink<'_>) {
        let Ok(at) = self.feed.place_of(symbol) else { return self.announce(symbol, sink) };
        let Some(wanted) = self.wanted(symbol) else { return };
        // The orders of a delisted instrument may end in later records. The feed deletes them
        // first.
        let has_orders_to_end = wanted.notice.listing == Listing::Delisted
            && self.feed_works_in_steps()
            && self.machine.next_resting(symbol, OrderId(0)).is_some();
        let told = &mut self.feed.instruments[at];
        if matches!(told.stage, Stage::Leaving | Stage::Withdrawn) {
            if told.is_blocked != wanted.is_blocked {
                let state = (told.phase, told.listing, wanted.is_blocked);
                self.feed.on_phase(at, state, sink);
            }
            return;
        }
        if told.name != wanted.name() || has_orders_to_end {
            return self.feed.begin_refresh(at, Stage::Leaving);
        }
        self.tell_details(at, &wanted, sink);
    }

    /// Publishes what has changed in an instrument, apart from its name.
    fn tell_details(&mut self, at: usize, wanted: &Wanted, sink: &mut Sink<'_>) {
        let told = &mut self.feed.instruments[at];
        let to = told.address;
        if core::mem::replace(&mut told.directory, wanted.details()) != wanted.details() {
            self.feed.send(to, wanted.directory(), sink);
            wanted.product.iter().for_each(|it| self.feed.send_product(to, it, sink));
        }
        self.feed.on_phase(
            at,
            (wanted.notice.phase, wanted.notice.listing, wanted.is_blocked),
            sink,
        );
        if self.feed_works_in_steps() {
            self.feed.mark_stale(at);
        }
    }

    /// Announces an instrument again, under its present name, once the feed has deleted its orders.
    fn list_again(&mut self, at: usize, sink: &mut Sink<'_>) {
        let told = self.feed.instruments[at];
        let Some(wanted) = self.wanted(told.address.symbol) else { return };
        if told.name != wanted.name() {
            return self.announce(told.address.symbol, sink);
        }
        self.feed.instruments[at] =
            Instrument { listing: Listing::Delisted, stage: Stage::Shown, ..told };
        self.tell_details(at, &wanted, sink);
        if wanted.notice.listing != Listing::Delisted {
            self.feed.begin_refresh(at, Stage::Waiting);
        }
    }

    /// Publishes an instrument's name and state, and queues it for the refresh that shows its
    /// orders.
    fn announce(&mut self, symbol: SymbolId, sink: &mut Sink<'_>) {
        self.wanted(symbol).iter().for_each(|wanted| self.announce_as(wanted, sink));
    }

    /// Announces an instrument at its first event. An event may make only a few messages, so a
    /// product follows at the end of the record.
    pub(super) fn announce_early(&mut self, symbol: SymbolId, sink: &mut Sink<'_>) {
        let Some(mut wanted) = self.wanted(symbol) else { return };
        if wanted.product.take().is_some() {
            self.note_for_feed(symbol, sink);
        }
        self.announce_as(&wanted, sink);
    }

    fn announce_as(&mut self, wanted: &Wanted, sink: &mut Sink<'_>) {
        let feed = &mut self.feed;
        let InstrumentNotice { symbol, phase, listing, name, .. } = wanted.notice;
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
            cross: if is_closing {
                CrossType::Closing
            } else {
                feed.running_auction(symbol).unwrap_or(CrossType::Opening)
            },
            is_stale: false,
            stage: Stage::Shown,
            is_blocked: wanted.is_blocked,
            is_paused: false,
            reserved: 0,
        };
        let at = feed.store(instrument);
        feed.send(address, wanted.directory(), sink);
        wanted.product.iter().for_each(|it| feed.send_product(address, it, sink));
        feed.send(address, Body::State(instrument.state()), sink);
        feed.mark_stale(at);
        feed.begin_refresh(at, Stage::Waiting);
    }

    /// Queues the imbalances that depend on balances and limits, if that is due. A record other
    /// than a timer record makes it due again, so an idle log stays idle.
    #[cold]
    #[inline(never)]
    pub(super) fn recheck_imbalances(&mut self, is_tick: bool) {
        let feed = &mut self.feed;
        if feed.recheck_at <= feed.stamp.time {
            feed.recheck_at = NEVER;
            feed.has_calls = false;
            for at in 0..feed.instruments.len() {
                let Instrument { address, phase, .. } = feed.instruments[at];
                feed.has_calls |= phase.is_collecting();
                if phase.is_collecting()
                    && self.machine.indicative_depends_on_accounts(address.symbol)
                {
                    feed.mark_stale(at);
                }
            }
        }
        if !is_tick && feed.has_calls && feed.recheck_at == NEVER {
            feed.recheck_at = Nanos(feed.stamp.time.0.saturating_add(RECHECK_NS));
        }
    }

    /// Publishes the imbalance of the instrument that has waited longest, unless it is unchanged.
    fn tell_imbalance(&mut self, sink: &mut Sink<'_>) {
        let extent = self.reference_data.settings().unwrap_or_default().imbalances;
        let extent = extent.under(self.regime.rules);
        let works_in_steps = self.feed_works_in_steps();
        let rechecks = self.has(Feature::ExecutablePrices);
        let feed = &mut self.feed;
        let at = feed.stale.pop_front().expect("an imbalance is due") as usize;
        let symbol = feed.instruments[at].address.symbol;
        let is_ending = feed.is_uncrossing(symbol)
            || self.machine.symbol_state(symbol).is_none_or(|it| !it.phase.is_collecting());
        let instrument = &mut feed.instruments[at];
        instrument.is_stale = false;
        if instrument.state() != TradingState::Call
            || instrument.stage == Stage::Leaving
            || is_ending
            || extent == Imbalances::Off
        {
            return;
        }
        feed.has_calls |= rechecks;
        let none = Indicative {
            price: Price(0),
            paired: Qty(0),
            side: Side::Buy,
            surplus: Qty(0),
            levels: 0,
        };
        let (found, levels) = self.machine.indicative_and_work(symbol, extent == Imbalances::Full);
        let Indicative { price, paired, side, surplus, .. } = found.unwrap_or(none);
        let used_ns =
            IMBALANCE_NS + if works_in_steps { u64::from(levels) * IMBALANCE_LEVEL_NS } else { 0 };
        feed.imbalances_until = Nanos(feed.imbalances_until.max(feed.stamp.time).0 + used_ns);
        let side = match side {
            _ if paired == Qty(0) => ImbalanceSide::NoCross,
            _ if surplus == Qty(0) => ImbalanceSide::Balanced,
            Side::Buy => ImbalanceSide::Buy,
            Side::Sell => ImbalanceSide::Sell,
        };
        let to = instrument.address;
        let cross = instrument.cross;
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
    /// The log time from which the feed has something to publish, or [`NEVER`].
    #[inline]
    pub(crate) fn due(&self) -> Nanos {
        if self.has_steps_left() { Nanos(0) } else { self.imbalance_due().min(self.recheck_at) }
    }

    /// The log time from which a waiting imbalance may be published, or [`NEVER`].
    #[inline]
    fn imbalance_due(&self) -> Nanos {
        match self.stale.is_empty() {
            true => NEVER,
            false => Nanos(self.imbalances_until.0.saturating_sub(IMBALANCE_BURST_NS)),
        }
    }

    /// Queues every announced instrument for comparison with what the feed has published.
    #[cold]
    pub(super) fn note_all(&mut self) {
        for (symbol, _) in &self.places {
            if let Err(rank) = self.changed.binary_search(symbol) {
                self.changed.insert(rank, *symbol);
            }
        }
    }

    /// Allocates a stock locate (ITCH's instrument number): the symbol's id if free, else the
    /// highest free one. With `None`, the instrument is on the wide channel until the next session.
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

    /// Publishes an instrument that has no orders as delisted, and removes it from `instruments`,
    /// whose last entry moves to its index.
    fn forget(&mut self, symbol: SymbolId, sink: &mut Sink<'_>) {
        let rank_of = |places: &[(SymbolId, u32)], of| places.binary_search_by_key(&of, |it| it.0);
        let Ok(rank) = rank_of(&self.places, symbol) else { return };
        let (_, at) = self.places.remove(rank);
        let told = self.instruments.swap_remove(at as usize);
        if told.state() != TradingState::Delisted {
            self.send(told.address, Body::State(TradingState::Delisted), sink);
        }
        let moved = self.instruments.get(at as usize);
        if let Some(Ok(rank)) = moved.map(|it| rank_of(&self.places, it.address.symbol)) {
            self.places[rank].1 = at;
        }
        if self.refreshes.front() == Some(&at) {
            self.cursor = Cursor::START;
        }
        let last = self.instruments.len() as u32;
        for queue in [&mut self.stale, &mut self.refreshes, &mut self.withdrawn] {
            queue.retain(|place| *place != at);
            queue.iter_mut().filter(|place| **place == last).for_each(|place| *place = at);
        }
        self.crosses.retain(|cross| cross.symbol != symbol);
    }

    /// Stores what the feed has published about an instrument. Returns its index in `instruments`.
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
