//! Market orders that name an amount of the quote asset in place of a quantity.
//!
//! Inputs -> outputs: such an order -> the fill-or-kill order that it stands for.
//! Limits: it reads as many orders as a fill-or-kill order does.

use crate::book::Book;
use crate::ledger::holds::paying;
use crate::matching::aggressor_price_and_stp_limits::Terms;
use crate::matching::field_combinations::is_supported;
use crate::tables::orders::order_of;
use crate::tables::orders::{Order, Slot, flag};
use gavel_types::{
    Fees, NewOrder, OrderRejectReason as No, Price, Qty, SessionSlot, Side, StpInstruction,
    TimeInForce, TradingPhase, planted,
};

impl Book {
    /// Gives an order without a quantity the one that its amount pays for. `None` for an order that
    /// the usual checks are to refuse.
    #[cold]
    pub(crate) fn sized(
        &self,
        session: SessionSlot,
        asked: &NewOrder,
    ) -> Option<Result<NewOrder, No>> {
        let book = self.book_of(asked.symbol).filter(|it| self.is_funded(*it))?;
        let lot = Qty(self.books[book.index()].rules.lot);
        let whole = NewOrder { qty: lot, time_in_force: TimeInForce::Fok, ..*asked };
        if asked.budget == 0
            || asked.time_in_force == TimeInForce::Gtd
            || !is_supported(&whole, true)
        {
            return None;
        }
        if self.coming_phase(book) != TradingPhase::Continuous {
            return Some(Err(No::ExchangeClosed));
        }
        if self.is_busy(book) {
            return Some(Err(No::FillOrKill));
        }
        let order = order_of(session, book, &whole, 0);
        let value = self.value_of_amount(&order, asked.budget);
        Some(match self.quantity_for(&self.terms(&order, asked.stp_id), value) {
            (Qty(0), true) => Err(No::IncorrectQuantity),
            (Qty(0), false) => Err(No::NoLiquidity),
            (_, false) if asked.time_in_force == TimeInForce::Fok => Err(No::FillOrKill),
            (qty, _) => Ok(NewOrder { qty, budget: 0, ..whole }),
        })
    }

    /// The value that costs a buyer `amount` with its fee, or brings a seller that after its fee.
    fn value_of_amount(&self, order: &Order, amount: u64) -> i128 {
        let quote = self.books[order.book.index()].rules.contract.funding.quote;
        let whole = i128::from(Fees::WHOLE);
        let rate = i128::from(self.fees_for(order).taker.max(0));
        let units = i128::from(amount) * 10_i128.pow(quote.decimals.into()) / whole;
        let rate = if planted!(self.funds, AmountIgnoresItsFee) { 0 } else { rate };
        let share = if order.side == Side::Buy { whole + rate } else { whole - rate };
        (units * whole).checked_div(share).unwrap_or(0)
    }

    /// The quantity that is reached within `value`, and whether that is used up.
    fn quantity_for(&self, terms: &Terms, mut value: i128) -> (Qty, bool) {
        let rules = &self.books[terms.book.index()].rules;
        let mut at = self.first_in(terms.book, terms.other());
        let mut qty = 0;
        let mut is_spent = false;
        // `hidden` is the part of `qty` that trades only after the other orders of its price.
        let mut most = rules.qty_max;
        let mut hidden = (Price::NULL, 0);
        for _ in 0..self.budgets.meetings_max {
            if at == Slot::NIL || is_spent {
                break;
            }
            self.note_effort(1);
            let order = self.orders.order(at);
            let is_own = self.prevents(terms, at);
            let ticks = rules.ticks(order.price);
            let ends = is_own && terms.stp != StpInstruction::CancelResting;
            if ends || order.price < Price(0) || !terms.reaches(ticks) || !terms.allows(ticks) {
                break;
            }
            if hidden.0 != order.price {
                hidden = (order.price, 0);
            }
            if !is_own {
                let each = rules.pair.value().exact(paying(Side::Buy, order.price, Qty(rules.lot)));
                let open = self.orders.open(at).0;
                let lots = (value / each).min((open.min(most - qty) / rules.lot).into());
                let taken = lots as u64 * rules.lot;
                if order.is(flag::ALL_OR_NONE) && taken < open {
                    most = most.min(qty - hidden.1 + open - 1).max(qty);
                } else {
                    value -= lots * each;
                    qty += taken;
                    hidden.1 += taken.saturating_sub(order.leaves.0);
                    is_spent = value < each;
                }
            }
            at = self.following(at);
        }
        (Qty(qty), is_spent)
    }
}
