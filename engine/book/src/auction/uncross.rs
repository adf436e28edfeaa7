//! Call auctions: finds the price with the highest volume, and uncrosses at it.
//!
//! Inputs -> outputs: a symbol's book after a call phase -> the auction price, volume and
//! imbalance; then the trades, one at a time.
//! Invariants: nothing is allocated; the price depends on the book, the reference and the last
//! trade alone.
//! Limits: a walk over the levels between the lowest ask and the highest bid.
//! Not here: when an auction ends (phase_change.rs), publishing its indicative price
//! (gavel-session).
//! Source: RULES.md, *Phases*; the order of criteria is that of most venues (volume, imbalance,
//! reference).

use crate::book::Book;
use crate::ledger::Roles;
use crate::reports::{Aggressor, Emit, Match};
use crate::tables::book_and_ladder_ids::{ASKS, BIDS, BookIndex, LadderIndex, resting};
use crate::tables::levels::LevelId;
use crate::tables::orders::{Slot, flag};
use crate::tables::price_grid::TOP;
use core::cmp::Ordering;
use gavel_contract::Outbox;
use gavel_types::{Event, EventKind, Feature, OrderId, Price, Qty, Side};

/// Demand and supply at one candidate auction price.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct Auction {
    pub(crate) ticks: u64,
    /// Total bid quantity at or above the price.
    pub(crate) demand: u64,
    /// Total ask quantity at or below the price.
    pub(crate) supply: u64,
    /// The price levels that were read to find the price.
    pub(crate) levels: u32,
}

impl Auction {
    /// The quantity that trades at this price.
    pub(crate) fn volume(&self) -> u64 {
        self.demand.min(self.supply)
    }

    /// Which side is left over at the price: bids (greater), asks (less) or neither.
    fn surplus(&self) -> Ordering {
        self.demand.cmp(&self.supply)
    }

    /// The quantity left unmatched at this price.
    pub(crate) fn imbalance(&self) -> u64 {
        self.demand.abs_diff(self.supply)
    }
}

/// A change of one price level's quantity.
#[derive(Clone, Copy, Debug)]
pub(crate) struct LevelChange {
    pub(crate) ticks: u64,
    pub(crate) open: i128,
    pub(crate) displayed: i128,
}

/// How the orders of an auction are to differ from those in the book. Each pair is of the bids and
/// the asks.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Overlay<'a> {
    /// The quantity of market orders that is left out.
    pub(crate) market_less: [u64; 2],
    /// Ascending by price.
    pub(crate) levels: [&'a [LevelChange]; 2],
}

impl Overlay<'_> {
    pub(crate) const NONE: Self = Self { market_less: [0; 2], levels: [&[]; 2] };

    /// This overlay, with a further quantity of one side's market orders left out.
    pub(crate) fn without(mut self, side: Side, qty: u64) -> Self {
        let less = &mut self.market_less[resting(side).index()];
        *less = less.saturating_add(qty);
        self
    }
}

/// Merges changes into the ticks and quantities of levels. `first` picks the earlier of two ticks
/// in the order that both have.
fn overlaid<'a>(
    levels: impl Iterator<Item = (u64, u64)>,
    changes: impl Iterator<Item = &'a LevelChange>,
    first: impl Fn(u64, u64) -> u64,
) -> impl Iterator<Item = (u64, u64)> {
    let mut levels = levels.peekable();
    let mut changes = changes.peekable();
    let merged = core::iter::from_fn(move || {
        let Some(change) = changes.peek() else { return levels.next() };
        let ticks = levels.peek().map_or(change.ticks, |level| first(level.0, change.ticks));
        let mut qty = levels.next_if(|it| it.0 == ticks).map_or(0, |it| i128::from(it.1));
        while let Some(change) = changes.next_if(|it| it.ticks == ticks) {
            qty += change.open;
        }
        Some((ticks, qty as u64))
    });
    merged.filter(|(_, qty)| *qty > 0)
}

impl Book {
    /// The best auction price for the current book; `None` if nothing would trade.
    pub(crate) fn auction(&self, place: BookIndex) -> Option<Auction> {
        self.auction_with(place, Overlay::NONE)
    }

    /// As [`Self::auction`], for other orders than the book has.
    pub(crate) fn auction_with(&self, place: BookIndex, overlay: Overlay<'_>) -> Option<Auction> {
        let book = &self.books[place.index()];
        let [bid_changes, ask_changes] = overlay.levels;
        let [mut demand, mut supply] = [Side::Buy, Side::Sell].map(|side| {
            self.market_qty(place, side).saturating_sub(overlay.market_less[resting(side).index()])
        });
        // Only a market order reaches the limit orders outside the static band.
        let has_market = demand | supply != 0;
        let is_guarded = has_market && self.band_guards_trades();
        // Above the highest bid and below the lowest ask, only market orders trade.
        let mut bids = overlaid(self.collected(place, BIDS), bid_changes.iter().rev(), u64::max);
        let mut bid = bids.next();
        let top = if demand > 0 { TOP - 1 } else { bid?.0 };
        let asks = overlaid(self.collected(place, ASKS), ask_changes.iter(), u64::min);
        let mut asks = asks.take_while(|(ticks, _)| *ticks <= top).peekable();
        let lowest = if supply > 0 { 0 } else { asks.peek()?.0 };
        let mut levels = 0;
        for (_, qty) in asks {
            supply += qty;
            levels += 1;
        }
        let asks = core::iter::successors(self.ask_below(place, top + 1), |(ticks, _)| {
            self.ask_below(place, *ticks)
        });
        let ask_changes = ask_changes.iter().rev().skip_while(|it| it.ticks > top);
        let mut asks = overlaid(asks, ask_changes, u64::max);
        let mut ask = asks.next();
        let mut wanted = self.reference_ticks(place, has_market).filter(|&ticks| ticks <= top);
        let mut best: Option<Auction> = None;

        loop {
            let level = |of: Option<(u64, u64)>| of.map(|(ticks, _)| ticks);
            let Some(ticks) = level(bid).max(level(ask)).max(wanted) else { break };
            // At lower prices the quantity for sale only falls, and no traded volume can exceed it.
            if ticks < lowest || best.is_some_and(|best| supply < best.volume()) {
                break;
            }
            if let Some((_, qty)) = bid.filter(|(at, _)| *at == ticks) {
                demand += qty;
                bid = bids.next();
            }
            levels += 1;
            let auction = Auction { ticks, demand, supply, levels };
            if auction.volume() > 0
                && (!is_guarded || book.is_within_band(book.rules.price(ticks)))
                && best.is_none_or(|best| self.is_better(place, &auction, &best))
            {
                best = Some(auction);
            }
            if let Some((_, qty)) = ask.filter(|(at, _)| *at == ticks) {
                supply -= qty;
                ask = asks.next();
            }
            wanted = wanted.filter(|at| *at != ticks);
        }
        best.map(|best| Auction { levels, ..best })
    }

    /// The candidate price that stands for the reference price: the nearest at which the auction
    /// may trade. Older rules only round down, and only if there are market orders.
    fn reference_ticks(&self, place: BookIndex, has_market: bool) -> Option<u64> {
        let book = &self.books[place.index()];
        let rules = &book.rules;
        let reference = self.auction_reference(place)?;
        if !self.has(Feature::AuctionRules) {
            let price = if has_market { rules.price(rules.ticks(reference)) } else { reference };
            return rules.is_legal_price(price).then(|| rules.ticks(price));
        }
        let mut low = rules.price_min;
        let mut high = rules.price_max;
        if self.band_guards_trades() {
            low = low.max(book.bands.lowest().0);
            high = high.min(book.bands.high.0);
        }
        let within = (low <= high).then(|| reference.0.clamp(low, high))?;
        let neighbours = [rules.grid.ticks_up(within), rules.ticks(Price(within))];
        let is_allowed = |ticks: &u64| {
            let price = rules.price(*ticks);
            (low..=high).contains(&price.0) && rules.is_legal_price(price)
        };
        neighbours
            .into_iter()
            .filter(is_allowed)
            .min_by_key(|it| rules.price(*it).0.abs_diff(within))
    }

    /// The price that breaks ties. Older rules prefer the reference to a later trade.
    fn auction_reference(&self, place: BookIndex) -> Option<Price> {
        let book = &self.books[place.index()];
        book.price_or_market(if self.has(Feature::VolatilityAuctions) {
            book.last
        } else {
            book.reference
        })
    }

    /// The open quantity of a side's market orders in the call.
    pub(crate) fn market_qty(&self, book: BookIndex, side: Side) -> u64 {
        self.market_orders(book, side).map_or(0, |level| level.qty.0)
    }

    /// True if the candidate at the lower price is better than the one at the higher price.
    fn is_better(&self, place: BookIndex, lower: &Auction, higher: &Auction) -> bool {
        if lower.volume() != higher.volume() {
            return lower.volume() > higher.volume();
        }
        let book = &self.books[place.index()];
        let gain = higher.imbalance().cmp(&lower.imbalance());
        let surplus =
            if book.guards.auction_rules.follows_surplus(self.conventions.surplus_before_reference)
            {
                // With equal imbalance, a bid surplus at both prices favours the higher one and an
                // ask surplus the lower. Mixed surpluses do not decide.
                match (lower.surplus(), higher.surplus()) {
                    (Ordering::Greater, Ordering::Greater) => Ordering::Less,
                    (Ordering::Less, Ordering::Less) => Ordering::Greater,
                    _ => Ordering::Equal,
                }
            } else {
                Ordering::Equal
            };
        gain.then(surplus)
            .then_with(|| match self.auction_reference(place) {
                // Prefer the price nearer to the reference; on a tie, the higher one.
                Some(market) => {
                    let far =
                        |auction: &Auction| book.rules.price(auction.ticks).0.abs_diff(market.0);
                    far(higher).cmp(&far(lower))
                }
                None => Ordering::Greater,
            })
            .is_gt()
    }

    /// Ticks and quantity of each level that takes part in an auction, in priority order.
    fn collected(&self, place: BookIndex, ladder: LadderIndex) -> impl Iterator<Item = (u64, u64)> {
        let levels = self.books[place.index()].ladders[ladder.index()].levels(&self.pages);
        let levels = levels.map(move |id| (self.levels.level(id).ticks, self.seen(place, id)));
        levels.filter(|(_, qty)| *qty > 0)
    }

    /// A level's auction quantity: includes hidden quantity, excludes all-or-none orders.
    #[inline]
    pub(crate) fn seen(&self, place: BookIndex, id: LevelId) -> u64 {
        let displayed = self.levels.level(id).qty.0;
        if self.books[place.index()].has_plain_levels() {
            return displayed;
        }
        let parts = self.levels.parts(id);
        displayed - parts.all_or_none + parts.hidden
    }

    /// Ticks and auction quantity of the highest ask level below `ticks` that takes part.
    fn ask_below(&self, book: BookIndex, ticks: u64) -> Option<(u64, u64)> {
        let ladder = &self.books[book.index()].ladders[ASKS.index()];
        let mut level = ladder.before(&self.pages, ticks);
        loop {
            let id = level?;
            let ticks = self.levels.level(id).ticks;
            let qty = self.seen(book, id);
            if qty > 0 {
                return Some((ticks, qty));
            }
            level = ladder.before(&self.pages, ticks);
        }
    }

    /// Executes the next auction trade; returns false if none is left.
    pub(crate) fn uncross(
        &mut self,
        book: BookIndex,
        at_ticks: u64,
        emit: &mut Emit<'_, impl Outbox>,
    ) -> bool {
        self.failpoint("uncross");
        // Going on from the last trade's orders passes over each all-or-none order once.
        let [bid, ask] = [(Side::Buy, BIDS), (Side::Sell, ASKS)].map(|(side, ladder)| {
            if let Some(level) = self.market_orders(book, side) {
                return level.head;
            }
            let known = self.orders.find(self.auctions.uncross_at[ladder.index()]).filter(|slot| {
                let node = self.orders.node(*slot);
                node.is_at_level() && node.order.book == book
            });
            self.regular(known.unwrap_or_else(|| self.first_in(book, ladder)))
        });
        self.auctions.uncross_at = [OrderId(0); 2];
        if [bid, ask].iter().any(|it| *it == Slot::NIL || !self.reaches_auction(*it, at_ticks)) {
            return false;
        }
        let qty = self.orders.open(bid).min(self.orders.open(ask));
        let next = |slot| match self.orders.open(slot) == qty {
            _ if self.orders.order(slot).is(flag::WAITS) => Slot::NIL,
            true => self.following(slot),
            false => slot,
        };
        let id = |slot| if slot == Slot::NIL { OrderId(0) } else { self.orders.id(slot) };
        self.auctions.uncross_at = [id(next(bid)), id(next(ask))];
        self.mark_if_recounting([bid, ask]);
        let price = self.books[book.index()].rules.price(at_ticks);
        let symbol = &mut self.books[book.index()];
        symbol.last = price;
        symbol.uncrossed_in = symbol.phase;
        symbol.guards.anchor_at(Some(price));
        self.count_positions([bid, ask], Slot::NIL);
        let matched = Match { id: self.counters.trd_match(), price, qty };
        let both =
            self.is_funded(book).then(|| self.settle_trade([bid, ask], matched, Roles::Auction));
        for slot in [bid, ask] {
            self.fill_collected(slot, matched, emit);
        }
        if !self.protections.is_empty() {
            self.count_protected_fills([bid, ask], qty);
        }
        for (nth, slot) in [bid, ask].into_iter().enumerate() {
            let settled = both.as_ref().map(|it| &it[nth]);
            emit.trade(self.counters.exec(), self.view(slot), matched, (Aggressor::No, settled));
            if self.orders.order(slot).is(flag::RISK_TRACKED) {
                self.count_trade(slot, qty);
            }
            if self.orders.open(slot) == Qty(0) {
                self.remove_filled(slot);
            }
        }
        let kind = EventKind::Trade.code();
        let other = matched.id.0;
        self.publish_event(book, emit, Event { kind, price, qty, other, ..Event::default() });
        true
    }

    /// True if a queued order would trade at an auction's price.
    pub(crate) fn reaches_auction(&self, slot: Slot, ticks: u64) -> bool {
        let node = self.orders.node(slot);
        match node.order.side {
            _ if node.order.is(flag::WAITS) => self.call_of(slot).is_active(),
            Side::Buy => self.levels.level(node.level).ticks >= ticks,
            Side::Sell => self.levels.level(node.level).ticks <= ticks,
        }
    }

    /// This order, or the first behind it that is not all-or-none.
    pub(crate) fn regular(&self, mut slot: Slot) -> Slot {
        while slot != Slot::NIL && self.orders.order(slot).is(flag::ALL_OR_NONE) {
            self.note_effort(1);
            slot = self.following(slot);
        }
        slot
    }

    /// Applies an auction fill to an order. An iceberg refills without losing its queue position.
    fn fill_collected(&mut self, slot: Slot, matched: Match, emit: &mut Emit<'_, impl Outbox>) {
        let displayed = self.orders.order(slot).leaves;
        let executed = displayed.min(matched.qty);
        let event = Event {
            order_id: self.orders.id(slot),
            price: Price(matched.price.0),
            qty: executed,
            other: matched.id.0,
            side: self.orders.order(slot).side.code(),
            kind: EventKind::Execute.code(),
            ..Event::default()
        };
        let order = self.orders.order(slot);
        if !order.is(flag::WAITS) {
            self.publish_event(order.book, emit, event);
        }
        let left = Qty(self.orders.open(slot).0 - matched.qty.0);
        if left == Qty(0) {
            self.remove_from_level(slot);
            self.orders.order_mut(slot).leaves = Qty(0);
            if self.orders.order(slot).is(flag::ICEBERG) {
                self.orders.extra_mut(slot).hidden = Qty(0);
            }
            return;
        }
        self.shrink(slot, executed);
        if self.orders.order(slot).is(flag::ICEBERG) {
            self.show_rest(slot, left, emit);
        }
    }

    /// Refills an iceberg with `left` open quantity, keeping its queue position.
    fn show_rest(&mut self, slot: Slot, left: Qty, emit: &mut Emit<'_, impl Outbox>) {
        let before = self.orders.order(slot).leaves;
        if before > Qty(0) {
            self.publish_order(slot, EventKind::Delete, before, emit);
        }
        let displayed = left.min(self.orders.extra(slot).display);
        self.hide(slot, Qty(left.0 - displayed.0));
        self.orders.order_mut(slot).leaves = displayed;
        let level = self.orders.node(slot).level;
        self.levels.shrink(level, before);
        self.levels.swell(level, displayed);
        self.publish_add_in_place(slot, emit);
    }
}
