//! Gives a symbol a new definition and product. Invalid orders, the orders that those do not allow,
//! are cancelled; the others keep their places.
//!
//! Invariants: no order of the new definition meets an invalid order, so a redefinition ignores the
//! budget.
//! Limits: it reads each level and each stop order of the symbol. *Sifts* before it cancel the
//! invalid orders, [`PRE_CANCELS_MAX`] at a time.
//! Source: RULES.md, *Products*.

use crate::book::{Book, Step, Task};
use crate::instrument::definition::Rules;
use crate::instrument::symbol_book::Bands;
use crate::reports::Emit;
use crate::scheduler::work_budget::ACTIONS_PER_PAUSE;
use crate::tables::book_and_ladder_ids::{ASKS, BIDS, BUY_STOPS, BookIndex, LadderIndex};
use crate::tables::levels::LevelId;
use crate::tables::orders::{Slot, flag};
use crate::tables::price_grid::{BOTTOM, Grid, TOP};
use gavel_contract::{Additions, Outbox};
use gavel_types::limits::PRE_CANCELS_MAX;
use gavel_types::{
    CancelReason, DefineSymbol, Feature, Price, Product, SteeringResult as No, TradingPhase,
};

/// The progress of a redefinition or a pre-cancel towards `AdminState::coming_rules`.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Redefinition {
    book: BookIndex,
    /// The next order to examine; `None` at the start.
    at: Option<Slot>,
    /// In a pre-cancel, the orders that it may still cancel.
    pre_cancels: Option<u32>,
    /// True if the pages do not suffice for the new grid, so that no order can stay.
    ends_all: bool,
}

impl Book {
    fn specified(&self, asked: &DefineSymbol, product: &Product) -> Option<Rules> {
        Rules::new(asked, product, self.regime.limits.orders_max)
            .filter(|rules| self.has(Feature::Products) && rules.takes_an_order())
    }

    /// How many live orders this definition and product would cancel.
    #[must_use]
    pub fn invalid_orders(&self, asked: &DefineSymbol, product: &Product) -> u32 {
        let both = self.book_of(asked.symbol).zip(self.specified(asked, product));
        let Some((book, rules)) = both else { return 0 };
        let mut count = 0;
        self.for_each_of(book, |slot| count += u32::from(!self.fits(slot, &rules)));
        count
    }

    /// True if this definition and product would make their record finish a change of phase.
    #[must_use]
    pub fn redefinition_waits(&self, asked: &DefineSymbol, product: &Product) -> bool {
        let book = self.specified(asked, product).and_then(|rules| self.narrowed_by(&rules));
        book.is_some_and(|it| self.backlog(it).changes().next().is_some())
    }

    pub(crate) fn vet_product(
        &self,
        (asked, product): (&DefineSymbol, &Product),
        cancels: bool,
        additions: &mut Additions,
    ) -> Result<(), No> {
        let has_assets = additions.changes_asset
            || self.funds.knows(&product.contract.funding, additions.assets);
        let rules =
            self.specified(asked, product).filter(|_| has_assets).ok_or(No::ValueIncorrect)?;
        let Some(book) = self.narrowed_by(&rules) else { return Ok(()) };
        let has_invalid_order = || {
            self.first_invalid_order(book, &rules) != Slot::NIL
                || self.deferred(book).any(|slot| !self.fits(slot, &rules))
        };
        if !cancels && has_invalid_order() {
            return Err(No::OrdersLive);
        }
        additions.pages += self.further_pages(book, &rules);
        if additions.pages <= self.pages.free_count() { Ok(()) } else { Err(No::NoRoom) }
    }

    /// The symbol's book, if it has live orders and these rules do not just widen its own.
    fn narrowed_by(&self, rules: &Rules) -> Option<BookIndex> {
        self.book_of(rules.symbol).filter(|place| {
            let book = &self.books[place.index()];
            book.live > 0 && !rules.widens(&book.rules)
        })
    }

    pub(crate) fn specify(
        &mut self,
        asked: &DefineSymbol,
        product: &Product,
        emit: &mut Emit<'_, impl Outbox>,
    ) -> Step {
        let has_assets = self.funds.knows(&product.contract.funding, 0);
        let Some(rules) = self.specified(asked, product).filter(|_| has_assets) else {
            return Step::Done;
        };
        if let Some(book) = self.narrowed_by(&rules) {
            self.lift_budget();
            self.admin.coming_rules = Some(rules);
            let redefinition = Redefinition { book, at: None, pre_cancels: None, ends_all: false };
            return self.first_then(Task::Work(book), Task::Redefinition(redefinition));
        }
        match self.book_of(asked.symbol) {
            Some(book) => self.set_rules(book, &rules),
            None if self.has_symbol_room() => self.add_symbol(rules, TradingPhase::Closed),
            None => {}
        }
        self.publish_replaced(emit);
        Step::Done
    }

    pub(crate) fn pre_cancel(&mut self, asked: &DefineSymbol, product: &Product) -> Step {
        self.admin.coming_rules = self.specified(asked, product);
        self.scheduler.stop_metering();
        let book = self.admin.coming_rules.as_ref().and_then(|rules| self.narrowed_by(rules));
        book.filter(|it| !self.backlog(*it).leaving.is_uncrossing()).map_or(Step::Done, |book| {
            let redefinition = Redefinition {
                book,
                at: None,
                pre_cancels: Some(PRE_CANCELS_MAX),
                ends_all: false,
            };
            self.continue_with(Task::Redefinition(redefinition))
        })
    }

    #[cold]
    pub(crate) fn continue_redefinition(
        &mut self,
        mut task: Redefinition,
        emit: &mut Emit<'_, impl Outbox>,
    ) -> Step {
        let book = task.book;
        let rules = self.admin.coming_rules.expect("a redefinition has its rules");
        for _ in 0..ACTIONS_PER_PAUSE {
            if !emit.has_room(1) {
                break;
            }
            let slot = match task.at {
                None => self.first_invalid_order(book, &rules),
                Some(at) if task.ends_all => at,
                Some(at) => self.next_invalid_order(at, &rules),
            };
            match (slot, task.pre_cancels) {
                (Slot::NIL, Some(_)) | (_, Some(0)) => return Step::Done,
                (Slot::NIL, None) if self.further_pages(book, &rules) > self.pages.free_count() => {
                    task.at = Some(self.first_from(book, Some(BIDS)));
                    task.ends_all = true;
                }
                (Slot::NIL, None) => {
                    self.renumber(book, &rules.grid);
                    self.set_rules(book, &rules);
                    return Step::Done;
                }
                _ => {
                    task.at = Some(self.next_of_symbol(slot));
                    task.pre_cancels = task.pre_cancels.map(|it| it - 1);
                    let name = self.orders.order(slot).cl_ord_id;
                    self.cancel_resting(slot, CancelReason::Killed, name, emit);
                }
            }
        }
        self.pause(Task::Redefinition(task))
    }

    fn fits(&self, slot: Slot, rules: &Rules) -> bool {
        let order = self.orders.order(slot);
        rules.keeps_quantities(&self.books[order.book.index()].rules)
            && has_place(rules, order.price)
            && (!order.is(flag::WAITS) || has_place(rules, self.home_of(slot).2))
    }

    /// A symbol's first queued invalid order. Each pre-cancel passes the levels that stay, so this
    /// reads none of their orders, which would miss the cache one after the other.
    fn first_invalid_order(&self, place: BookIndex, rules: &Rules) -> Slot {
        let book = &self.books[place.index()];
        if !rules.keeps_quantities(&book.rules) {
            return self.first_from(place, Some(BIDS));
        }
        let sides = [BIDS, ASKS].map(|it| book.ladders[it.index()].levels(&self.pages));
        let mut levels = sides.into_iter().flatten().map(|id| self.levels.level(id));
        match levels.find(|it| !has_place(rules, price_at(&book.rules, it.ticks))) {
            Some(level) => level.head,
            None => self.next_invalid_order(self.first_from(place, Some(BUY_STOPS)), rules),
        }
    }

    /// The first invalid order from this queued order on. One resting order stands for its whole
    /// level.
    fn next_invalid_order(&self, mut slot: Slot, rules: &Rules) -> Slot {
        while slot != Slot::NIL && self.fits(slot, rules) {
            let node = self.orders.node(slot);
            let last = self.levels.level(node.level).tail;
            slot = self.next_of_symbol(if node.order.is(flag::WAITS) { slot } else { last });
        }
        slot
    }

    /// How many more pages the symbol's levels with legal prices would take under these rules.
    fn further_pages(&self, place: BookIndex, rules: &Rules) -> u32 {
        let book = &self.books[place.index()];
        let mut now = 0;
        let mut then = 0_u32;
        for ladder in book.ladders.iter().filter(|_| rules.keeps_quantities(&book.rules)) {
            let ticks = || ladder.levels(&self.pages).map(|id| self.levels.level(id).ticks);
            now += pages_for(ticks());
            let prices = ticks().map(|it| price_at(&book.rules, it));
            then += pages_for(prices.filter(|it| has_place(rules, *it)).map(|it| rules.ticks(it)));
        }
        then.saturating_sub(now)
    }

    /// Moves all levels to their ticks in another grid. Meanwhile their `ticks` link them.
    fn renumber(&mut self, place: BookIndex, grid: &Grid) {
        let mut taken = LevelId::NIL;
        for which in LadderIndex::ALL {
            let ladder = &mut self.books[place.index()].ladders[which.index()];
            while let Some(id) = ladder.first() {
                self.orders.prefetch(self.levels.level(id).head);
                let ticks = self.levels.replace_ticks(id, taken.0.into());
                ladder.remove(&mut self.pages, ticks, |it| self.levels.level(it).ticks);
                taken = id;
            }
        }
        while taken != LevelId::NIL {
            let (_, which, price) = self.home_of(self.levels.level(taken).head);
            let ticks = grid.ticks(price);
            let ladder = &mut self.books[place.index()].ladders[which.index()];
            ladder.find_or_insert(&mut self.pages, ticks, || taken);
            taken = LevelId(self.levels.replace_ticks(taken, ticks) as u32);
        }
    }

    /// Replaces the rules of a symbol whose levels fit them, and adapts what is in the old terms.
    pub(crate) fn set_rules(&mut self, place: BookIndex, rules: &Rules) {
        let book = &mut self.books[place.index()];
        let scales = [rules, &book.rules].map(|it| 10_u64.pow(it.qty_scale.into()));
        book.rules = *rules;
        for price in [&mut book.reference, &mut book.last] {
            *price = if rules.takes_reference(*price) { *price } else { Price::NULL };
        }
        book.guards.anchor_at(book.guards.anchor().filter(|it| rules.takes_reference(*it)));
        let mut bands = book.bands;
        if !rules.is_signed() {
            bands.low = bands.low.max(Bands::NONE.low);
            bands.high = if bands.high < Price(0) { Bands::NONE.high } else { bands.high };
        }
        book.set_bands(bands, book.guards.ranges);
        if scales[0] != scales[1] && self.has(Feature::Adjustments) {
            self.rescale(place, scales);
        }
        self.schedule_out_of_range(place);
    }
}

/// The price of a level with these ticks.
fn price_at(rules: &Rules, ticks: u64) -> Price {
    match ticks {
        0 => BOTTOM,
        TOP => Price::NULL,
        _ => rules.price(ticks),
    }
}

/// True for a legal price, and for the two that stand for none.
fn has_place(rules: &Rules, price: Price) -> bool {
    [Price::NULL, BOTTOM].contains(&price) || rules.is_legal_price(price)
}

/// The pages of a ladder with these sorted ticks: its leaves, and the places where those part.
fn pages_for(ticks: impl Iterator<Item = u64>) -> u32 {
    let mut last = None;
    let mut forks = [None; 10];
    let mut pages = 0;
    for group in ticks.map(|it| it >> 6) {
        let before = last.replace(group);
        pages += u32::from(before != last);
        if let Some(bit) = before.and_then(|it| (it ^ group).checked_ilog2()) {
            let fork = group >> (bit / 6 * 6 + 6);
            pages += u32::from(forks[bit as usize / 6].replace(fork) != Some(fork));
        }
    }
    pages
}
