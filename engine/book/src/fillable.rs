//! Computes an order's immediately fillable quantity and its cost, before it is accepted.
//!
//! Inputs -> outputs: an aggressor's terms and quantity -> the fillable quantity and its cost.
//! Invariants: no state changes; matching then fills exactly what is computed here.
//! Limits: time is linear in the levels visited. With self-trade prevention, icebergs or
//! all-or-none orders it is linear in the resting orders visited.

use crate::book::Book;
use crate::levels::{Level, LevelId};
use crate::orders::flag;
use crate::terms::Terms;
use gavel_types::{Price, Qty, StpInstruction};

/// The quantity that an order could fill now, and its cost.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(crate) struct Fillable {
    pub(crate) qty: u64,
    /// Sum of price * quantity.
    pub(crate) cost: u128,
}

impl Fillable {
    fn add(&mut self, qty: u64, price: Price, wanted: Qty) {
        let qty = qty.min(wanted.0 - self.qty);
        self.qty += qty;
        self.cost += price.0 as u128 * u128::from(qty);
    }
}

impl Book {
    /// Sums the opposite side's liquidity, up to `wanted`. See RULES.md, *Reach*.
    pub(crate) fn fillable(&self, terms: &Terms, wanted: Qty) -> Fillable {
        let mut fillable = Fillable::default();
        let book = &self.books[terms.book.index()];
        let can_sum_levels = book.has_plain_levels() && terms.stp == StpInstruction::Allow;
        for id in book.side(terms.side.opposite()).levels(&self.pages) {
            let Level { ticks, qty, .. } = *self.levels.level(id);
            if fillable.qty == wanted.0 || !terms.reaches(ticks) || !terms.is_within_dynamic(ticks)
            {
                break;
            }
            if can_sum_levels {
                fillable.add(qty.0, book.rules.price(ticks), wanted);
            } else if !self.fillable_at_level(terms, id, wanted, &mut fillable) {
                break;
            }
        }
        fillable
    }

    /// Adds one level's liquidity. Returns false if self-trade prevention would stop the order
    /// here.
    fn fillable_at_level(
        &self,
        terms: &Terms,
        id: LevelId,
        wanted: Qty,
        fillable: &mut Fillable,
    ) -> bool {
        let rules = &self.books[terms.book.index()].rules;
        let price = rules.price(self.levels.level(id).ticks);
        // Hidden quantity refills behind the orders displayed now.
        let mut hidden = 0;
        for slot in self.levels.queue(&self.orders, id) {
            let order = self.orders.order(slot);
            let left = wanted.0 - fillable.qty;
            if left == 0 {
                break;
            }
            if order.is(flag::ALL_OR_NONE) && order.leaves.0 > left {
                continue;
            }
            if self.prevents(terms, slot) {
                if terms.stp == StpInstruction::CancelResting {
                    continue;
                }
                return false;
            }
            fillable.add(order.leaves.0, price, wanted);
            if self.conventions.iceberg_keeps_place {
                fillable.add(self.orders.hidden(slot).0, price, wanted);
            } else {
                hidden += self.orders.hidden(slot).0;
            }
        }
        fillable.add(hidden, price, wanted);
        true
    }
}
