//! Turns the book's events into numbered messages.
//!
//! Invariants: a message names no firm and no OrderID. An order's reference is the number of the
//! message that added it, so an iceberg's refill looks like any new order. An all-or-none order has
//! no reference: only its trades are told.
//! Limits: all memory is taken at the start, for the book's orders and symbols.

use super::FeedStatus;
use super::tasks::Task;
use alloc::collections::VecDeque;
use alloc::vec::Vec;
use gavel_types::{
    CrossType, Event, EventKind, FeedChannel, FeedCommand, FeedMessage, FeedSession, Index,
    Listing, Nanos, OrderId, Price, Qty, Side, Stamp, SymbolId, Term, TradingPhase, TradingState,
    TrdMatchId, VenueLimits, planted,
};
use gavel_wire::feed::{Body, Buffer, Message, OrderRef, itch, wide};
use zerocopy::{Immutable, IntoBytes, TryFromBytes};

/// ITCH's last time of a day (ns). A session that outlives its day stays there.
const LAST_TIME_NS: u64 = 86_400_000_000_000 - 1;
/// A rise of the term by this much begins another history: the first term after a restore, or
/// after a member went on alone, is a time in microseconds.
const HISTORY_TERMS: u64 = 1 << 16;
/// Added to the first TrdMatchID of an auction to number its cross. A bust names one pair, and must
/// not be taken for the whole cross.
const CROSS_NUMBERS: u64 = 1 << 62;
/// Words of the set of stock locates.
pub(super) const LOCATE_WORDS: usize = (1 << 16) / 64;

/// Takes the encoded messages, if the caller keeps them.
pub(super) struct Sink<'a>(pub(super) Option<&'a mut dyn FnMut(&FeedMessage)>);

/// How messages name an instrument.
#[derive(Clone, Copy, Debug, PartialEq, Eq, TryFromBytes, IntoBytes, Immutable)]
#[repr(C)]
pub(super) struct Address {
    pub(super) stock: itch::Stock,
    pub(super) symbol: SymbolId,
    /// 0 on the wide channel.
    pub(super) locate: u16,
    pub(super) channel: FeedChannel,
    pub(super) reserved: u8,
}

impl Address {
    /// The address of a message that is about no instrument.
    pub(super) const fn none(channel: FeedChannel) -> Self {
        Self { stock: [b' '; 8], symbol: SymbolId(0), locate: 0, channel, reserved: 0 }
    }
}

/// What the session has told of an instrument.
#[derive(Clone, Copy, Debug, TryFromBytes, IntoBytes, Immutable)]
#[repr(C)]
pub(super) struct Instrument {
    pub(super) address: Address,
    /// Digests of its name, of its last directory message, and of its last imbalance.
    pub(super) name: u64,
    pub(super) directory: u64,
    pub(super) imbalance: u64,
    pub(super) phase: TradingPhase,
    pub(super) listing: Listing,
    /// The kind of its present or last auction.
    pub(super) cross: CrossType,
    /// It waits in [`Publisher::stale`].
    pub(super) is_stale: bool,
    pub(super) reserved: [u8; 4],
}

impl Instrument {
    pub(super) fn state(&self) -> TradingState {
        match self.phase {
            _ if self.listing == Listing::Delisted => TradingState::Delisted,
            TradingPhase::Continuous => TradingState::Trading,
            TradingPhase::Halt => TradingState::Halted,
            TradingPhase::Closed => TradingState::Closed,
            TradingPhase::PreOpen | TradingPhase::OpeningAuction | TradingPhase::ClosingAuction => {
                TradingState::Call
            }
        }
    }
}

#[derive(Debug)]
pub(crate) struct Publisher {
    /// True while there is a session, or one is about to begin.
    pub(crate) is_on: bool,
    pub(super) status: FeedStatus,
    /// The stamp of the current record, or of the last one.
    pub(super) stamp: Stamp,
    pub(super) instruments: Vec<Instrument>,
    /// Each instrument's place in `instruments`, ascending by symbol.
    pub(super) places: Vec<(SymbolId, u32)>,
    /// By the low half of an OrderID: the reference of its last Add; 0 if that was hidden.
    pub(super) references: Vec<u64>,
    /// The stock locates that the session has used, as a set of bits.
    pub(super) locates: Vec<u64>,
    /// The places of the instruments whose imbalance may have changed, oldest first.
    pub(super) stale: VecDeque<u32>,
    /// The log time up to which the allowance for imbalances is spent.
    pub(super) imbalances_until: Nanos,
    /// A replaced order whose next event decides between U and D; `None` between records.
    replaced: Option<(Address, OrderId)>,
    /// The volume, price and first trade of the uncross that is under way.
    cross: Option<(Qty, Price, TrdMatchId)>,
    /// The symbols that may have changed, ascending, and behind them those that are withdrawn. One
    /// may be a symbol that does not exist.
    pub(super) changed: VecDeque<SymbolId>,
    pub(super) task: Option<Task>,
    /// The session that is asked for.
    pub(super) asked: Option<FeedCommand>,
    /// The session belongs to a history that was given up. Its numbers may have been used for other
    /// messages, so it gets no more.
    pub(super) is_abandoned: bool,
    #[cfg(feature = "mutate")]
    pub(crate) mutation: Option<crate::Mutation>,
}

impl Publisher {
    pub(crate) fn new(limits: &VenueLimits) -> Self {
        let symbols = limits.symbols_max as usize;
        Self {
            is_on: false,
            status: FeedStatus::default(),
            stamp: Stamp { index: Index(0), term: Term(0), time: Nanos(0) },
            instruments: Vec::with_capacity(symbols),
            places: Vec::with_capacity(symbols),
            references: Vec::with_capacity(limits.orders_max as usize),
            locates: alloc::vec![0; LOCATE_WORDS],
            stale: VecDeque::with_capacity(symbols),
            imbalances_until: Nanos(0),
            replaced: None,
            cross: None,
            changed: VecDeque::with_capacity(symbols + 1),
            task: None,
            asked: None,
            is_abandoned: false,
            #[cfg(feature = "mutate")]
            mutation: None,
        }
    }

    pub(crate) fn memory_bytes(&self) -> usize {
        let per_symbol = size_of::<(Instrument, (SymbolId, u32), u32, SymbolId)>();
        self.instruments.capacity() * per_symbol + 8 * (self.references.capacity() + LOCATE_WORDS)
    }

    /// Changes the session once the current record is applied.
    pub(super) fn ask(&mut self, command: FeedCommand, stamp: Stamp) {
        (self.is_on, self.asked, self.stamp) = (true, Some(command), stamp);
    }

    #[inline]
    pub(super) fn on_record(&mut self, stamp: Stamp) {
        let is_new_history = stamp.term.0.abs_diff(self.stamp.term.0) >= HISTORY_TERMS;
        if is_new_history && !planted!(self, FeedOutlivesHistory) {
            let FeedStatus { session, midnight, .. } = self.status;
            let (ends, day) = (session, session.day());
            self.asked = Some(FeedCommand { ends, midnight, day, reserved: [0; 4] });
            self.is_abandoned = true;
        }
        self.stamp = stamp;
    }

    #[inline]
    pub(super) fn place_of(&self, symbol: SymbolId) -> Result<usize, usize> {
        let at = self.places.binary_search_by_key(&symbol, |(symbol, _)| *symbol)?;
        Ok(self.places[at].1 as usize)
    }

    pub(super) fn reference_of(&self, order: OrderId) -> Option<OrderRef> {
        let reference = self.references.get(order.0 as u32 as usize)?;
        (*reference != 0).then_some(OrderRef(*reference))
    }

    /// Publishes one event. Those of an instrument that is not announced yet are left out, because
    /// its announcement shows the book as they leave it.
    pub(super) fn on_event(&mut self, event: &Event, sink: &mut Sink<'_>) {
        let kind = EventKind::from_code(event.kind).expect("a machine makes only known events");
        if self.status.session == FeedSession::NONE || self.is_abandoned {
            return;
        }
        if kind == EventKind::Change {
            return self.note_change(event.symbol);
        }
        if self.replaced.is_some_and(|(_, it)| kind != EventKind::Add || it != event.order_id) {
            self.flush_replaced(sink);
        }
        let Ok(at) = self.place_of(event.symbol) else { return };
        match kind {
            EventKind::Phase => {
                let phase = TradingPhase::from_code(event.flags).expect("a phase has its code");
                self.on_phase(at, (phase, self.instruments[at].listing), sink);
            }
            EventKind::Add => self.add(self.instruments[at].address, event, sink),
            _ => self.on_order(self.instruments[at].address, kind, event, sink),
        }
        self.mark_stale(at);
    }

    /// Notes that an instrument must be compared with what was told.
    fn note_change(&mut self, symbol: SymbolId) {
        if let Err(at) = self.changed.binary_search(&symbol) {
            self.changed.insert(at, symbol);
        }
    }

    /// Publishes that an order rests: as A, or as U if its last event replaced it.
    pub(super) fn add(&mut self, to: Address, event: &Event, sink: &mut Sink<'_>) {
        let (slot, Event { qty, price, .. }) = (event.order_id.0 as u32 as usize, *event);
        let (replaced, new) = (self.replaced.take(), self.status.next[to.channel as usize]);
        let side = Side::from_code(event.side).expect("an order has a side");
        let is_hidden = event.flags != 0 && !planted!(self, FeedShowsAllOrNone);
        if !is_hidden {
            let body = match replaced.and_then(|(_, order)| self.reference_of(order)) {
                Some(order) => Body::Replaced { order, new: OrderRef(new), qty, price },
                None => Body::Added { order: OrderRef(new), side, qty, price },
            };
            self.send(to, body, sink);
        }
        if self.references.len() <= slot {
            self.references.resize(slot + 1, 0);
        }
        self.references[slot] = if is_hidden { 0 } else { new };
    }

    fn on_order(&mut self, to: Address, kind: EventKind, event: &Event, sink: &mut Sink<'_>) {
        let Event { qty, price, order_id, .. } = *event;
        let (trade, is_auction) = (TrdMatchId(event.other), event.flags == 0);
        let body = match (kind, self.reference_of(order_id)) {
            (EventKind::Execute, Some(order)) if is_auction => {
                Body::Crossed { order, qty, trade, price }
            }
            (EventKind::Execute, Some(order)) => Body::Executed { order, qty, trade },
            (EventKind::Execute, None) => Body::Hidden { qty, price, trade },
            (EventKind::Reduce, Some(order)) if qty > Qty(0) => Body::Reduced { order, qty },
            (EventKind::Delete, Some(order)) => Body::Deleted { order },
            (EventKind::Bust, _) => Body::Broken { trade },
            (EventKind::Replace, Some(_)) => return self.replaced = Some((to, order_id)),
            (EventKind::Trade, _) if is_auction => {
                return self.cross.get_or_insert((Qty(0), price, trade)).0.0 += qty.0;
            }
            _ => return,
        };
        self.send(to, body, sink);
    }

    /// Deletes a replaced order that did not rest again at once.
    #[inline]
    pub(super) fn flush_replaced(&mut self, sink: &mut Sink<'_>) {
        if let Some((to, id)) = self.replaced.take()
            && let Some(order) =
                self.reference_of(id).filter(|_| !planted!(self, FeedKeepsReplaced))
        {
            self.send(to, Body::Deleted { order }, sink);
        }
    }

    /// Publishes the cross of the auction that has ended, and the instrument's new state.
    pub(super) fn on_phase(
        &mut self,
        at: usize,
        (phase, listing): (TradingPhase, Listing),
        sink: &mut Sink<'_>,
    ) {
        let before = self.instruments[at];
        if let Some((qty, price, first)) = self.cross.take() {
            let (trade, cross) = (TrdMatchId(CROSS_NUMBERS + first.0), before.cross);
            self.send(before.address, Body::Cross { qty, price, trade, cross }, sink);
        }
        let follows_halt = before.phase == TradingPhase::Halt
            || before.phase.is_collecting() && before.cross == CrossType::Halt;
        let cross = match phase {
            TradingPhase::ClosingAuction => CrossType::Closing,
            _ if follows_halt => CrossType::Halt,
            _ => CrossType::Opening,
        };
        let imbalance = if phase.is_collecting() { before.imbalance } else { 0 };
        let after = Instrument { phase, listing, cross, imbalance, ..before };
        self.instruments[at] = after;
        if after.state() != before.state() {
            self.send(after.address, Body::State(after.state()), sink);
        }
    }

    /// Queues an instrument for a new imbalance, if it is in a call phase.
    #[inline]
    pub(super) fn mark_stale(&mut self, at: usize) {
        let instrument = &mut self.instruments[at];
        if instrument.phase.is_collecting() && !core::mem::replace(&mut instrument.is_stale, true) {
            self.stale.push_back(at as u32);
        }
    }

    /// Gives a message its channel's next number.
    #[inline]
    pub(super) fn send(&mut self, to: Address, body: Body, sink: &mut Sink<'_>) {
        if let Some(keep) = &mut sink.0 {
            let mut message = self.next_message(to.channel);
            message.len = self.encode(to, body, &mut message.buffer) as u8;
            keep(&message);
        }
        self.status.next[to.channel as usize] += 1;
    }

    /// The next message of a channel, without content.
    #[inline]
    pub(super) fn next_message(&self, channel: FeedChannel) -> FeedMessage {
        let (session, number) = (self.status.session, self.status.next[channel as usize]);
        FeedMessage { index: self.stamp.index, number, session, channel, ..FeedMessage::EMPTY }
    }

    /// Encodes a message with the time of the current record, and returns its length.
    pub(super) fn encode(&self, to: Address, body: Body, out: &mut Buffer) -> usize {
        let time = self.stamp.time;
        match to.channel {
            FeedChannel::Itch => {
                let time_ns = time.0.saturating_sub(self.status.midnight.0).min(LAST_TIME_NS);
                itch::encode(
                    &Message { time_ns, instrument: to.locate.into(), body },
                    to.stock,
                    out,
                )
            }
            FeedChannel::Wide => {
                wide::encode(&Message { time_ns: time.0, instrument: to.symbol.0, body }, out)
            }
        }
    }
}
