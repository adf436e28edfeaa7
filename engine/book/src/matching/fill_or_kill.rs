//! Finds out whether an order can fill a quantity at once, and at what cost, before it is accepted.
//!
//! Inputs -> outputs: an aggressor's terms and quantity -> the cost, if enough can trade.
//! Invariants: no state changes; matching then fills exactly what is computed here.
//! Limits: from version 5 of the rules on, [`Budgets::meetings_max`] levels and as many orders. An
//! order that is larger than the levels' totals reads no order.

use crate::book::Book;
use crate::ledger::paying;
use crate::matching::aggressor_price_and_stp_limits::Terms;
use crate::tables::levels::{Level, LevelId};
use crate::tables::orders::Slot;
#[cfg(doc)]
use crate::work_limits::Budgets;
use gavel_types::{Price, Qty, Side, StpInstruction};

/// The progress of a walk over the other side.
#[derive(Clone, Copy, Debug)]
pub(crate) struct FillEstimate {
    /// The order's quantity that is still open, and how much of it must still fill.
    wanted: u64,
    needed: u64,
    /// Sum of price * quantity.
    pub(crate) cost: i128,
    /// What the order pays of that sum, as an absolute value. The trade that fills the needed
    /// quantity counts as if it filled all.
    pub(crate) paid: u128,
    side: Side,
    /// The orders and refills that were met.
    meetings: u64,
}

impl FillEstimate {
    fn add(&mut self, qty: u64, price: Price) {
        let qty = qty.min(self.wanted);
        if self.needed > 0 {
            self.paid +=
                paying(self.side, price, Qty(if qty < self.needed { qty } else { self.wanted }));
        }
        self.wanted -= qty;
        self.needed = self.needed.saturating_sub(qty);
        self.cost += i128::from(price.0) * i128::from(qty);
    }
}

impl Book {
    /// The cost of an order of `wanted`, if at least `needed` of it can trade now. See RULES.md,
    /// *Reach*.
    pub(crate) fn reach(&self, terms: &Terms, wanted: Qty, needed: Qty) -> Option<FillEstimate> {
        let book = &self.books[terms.book.index()];
        let most = self.budgets.meetings_max;
        let start = FillEstimate {
            wanted: wanted.0,
            needed: needed.0,
            cost: 0,
            paid: 0,
            side: terms.side,
            meetings: 0,
        };
        let levels = || {
            let levels = book.other(terms.side).levels(&self.pages).take(most as usize);
            let levels = levels.map(|id| (id, self.levels.level(id)));
            // A level beyond the order's risk limits may hold only orders that it passes over.
            let may_pass = |ticks| book.all_or_none != 0 && terms.is_within_bands(ticks);
            levels.take_while(move |(_, Level { ticks, .. })| {
                terms.reaches(*ticks) && (terms.allows(*ticks) || may_pass(*ticks))
            })
        };
        let price = |ticks| book.rules.price(ticks);
        let mut totals = start;
        levels().find(|(id, level)| {
            self.note_effort(1);
            let hidden = if book.icebergs == 0 { 0 } else { self.levels.parts(*id).hidden };
            totals.add(level.qty.0 + hidden, price(level.ticks));
            totals.meetings += u64::from(level.count);
            totals.needed == 0
        })?;
        if book.has_plain_levels() && terms.stp == StpInstruction::Allow && totals.meetings <= most
        {
            return Some(totals);
        }
        let mut walk = start;
        levels().find(|(id, level)| !self.walk_level(terms, *id, price(level.ticks), &mut walk));
        self.note_effort(walk.meetings.min(most));
        (walk.needed == 0 && walk.meetings <= most).then_some(walk)
    }

    /// What an order would pay, and for how much of it, by the totals of the levels in reach.
    pub(crate) fn estimate(&self, terms: &Terms, wanted: Qty) -> (u128, Qty) {
        let book = &self.books[terms.book.index()];
        let mut paid = 0;
        let mut left = wanted.0;
        for id in
            book.other(terms.side).levels(&self.pages).take(self.budgets.meetings_max as usize)
        {
            let ticks = self.levels.level(id).ticks;
            if left == 0 || !terms.reaches(ticks) || !terms.allows(ticks) {
                break;
            }
            self.note_effort(1);
            let qty = self.seen(terms.book, id).min(left);
            paid += paying(terms.side, book.rules.price(ticks), Qty(qty));
            left -= qty;
        }
        (paid, Qty(wanted.0 - left))
    }

    /// Adds one level's liquidity. Returns false if the walk ends here.
    fn walk_level(
        &self,
        terms: &Terms,
        id: LevelId,
        price: Price,
        walk: &mut FillEstimate,
    ) -> bool {
        let refills = |slot: Slot, needed: u64| match self.orders.hidden(slot).0.min(needed) {
            0 => 0,
            hidden => hidden.div_ceil(self.orders.extra(slot).display.0),
        };
        // Hidden quantity refills behind the orders displayed now.
        let mut hidden = 0;
        for slot in self.levels.queue(&self.orders, id) {
            if walk.needed == 0 || walk.meetings > self.budgets.meetings_max {
                return false;
            }
            walk.meetings += 1;
            let order = self.orders.order(slot);
            if order.is_too_large_for(Qty(walk.wanted)) {
                continue;
            }
            if !terms.is_within_risk(self.levels.level(id).ticks) {
                return false;
            }
            if self.prevents(terms, slot) {
                if terms.stp == StpInstruction::CancelResting {
                    continue;
                }
                return false;
            }
            walk.add(order.leaves.0, price);
            if self.conventions.iceberg_keeps_place {
                walk.meetings += refills(slot, walk.needed);
                walk.add(self.orders.hidden(slot).0, price);
            } else {
                hidden += self.orders.hidden(slot).0;
            }
        }
        if hidden > 0 {
            let others =
                self.levels.queue(&self.orders, id).filter(|it| !self.prevents(terms, *it));
            walk.meetings += others.map(|slot| refills(slot, walk.needed)).sum::<u64>();
            walk.add(hidden, price);
        }
        walk.needed > 0
    }
}
