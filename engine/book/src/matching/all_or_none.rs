//! All-or-none aggressors: find partners for the whole quantity first, then trade with all of them.
//!
//! Inputs -> outputs: an all-or-none order -> trades for its whole quantity, or the order rests.
//! Invariants: an order that starts to trade fills completely.
//! Limits: at most [`ROW_MAX`] resting orders (the *row*) trade before the one that completes the
//! fill (the *closer*), because the search takes quadratic time. work_limits.rs limits the orders
//! that it reads.
//! Not here: trades against resting all-or-none orders (sweep.rs), retries (all_or_none_retry.rs).
//! Source: the behaviour of Liquibook's tests of all-or-none orders.

use crate::book::{Book, Step, Task};
use crate::matching::aggressor_price_and_stp_limits::Terms;
use crate::matching::all_or_none_retry::AonRetry;
use crate::reports::Emit;
use crate::tables::orders::{Slot, flag};
use gavel_contract::Outbox;
use gavel_types::Qty;

/// Maximum number of counterparties before the one that completes the fill.
const ROW_MAX: usize = 256;

/// What a resting order offers to an all-or-none aggressor.
#[derive(Clone, Copy, Debug)]
struct Offer {
    qty: u64,
    /// True if the resting order is all-or-none too.
    is_whole: bool,
}

impl Offer {
    /// The quantity to take of it, when `left` is still needed.
    fn share(&self, left: u64) -> u64 {
        if self.qty > left && self.is_whole { 0 } else { self.qty.min(left) }
    }
}

/// Progress of an all-or-none aggressor through its counterparties.
#[derive(Clone, Copy, Debug)]
pub(crate) struct AonMatch {
    slot: Slot,
    terms: Terms,
    /// The last counterparty, which fills whatever the earlier ones leave.
    closer: Slot,
    /// Quantity still to take from the orders before `closer`.
    left: u64,
    /// The next resting order to examine.
    at: Slot,
    /// The original tail of the current level. Orders behind it are refilled icebergs that have
    /// already traded.
    level_end: Slot,
    /// The retry pass to resume after this match, if any.
    retry: Option<AonRetry>,
}

impl Book {
    /// Fills an incoming all-or-none order completely, or else rests or cancels it.
    pub(crate) fn aggress_aon(
        &mut self,
        slot: Slot,
        terms: &Terms,
        emit: &mut Emit<'_, impl Outbox>,
    ) -> Step {
        match self.find_partners(slot, terms, None) {
            Some(row) => self.continue_with(Task::AonMatch(row)),
            None if self.orders.order(slot).may_rest() => self.come_to_rest(slot, emit),
            // A replace changed the order to Ioc, so it cannot rest.
            None => self.end_rest(slot, emit),
        }
    }

    /// Finds counterparties for the order's whole remaining quantity; `None` if there are too few.
    pub(crate) fn find_partners(
        &self,
        slot: Slot,
        terms: &Terms,
        retry: Option<AonRetry>,
    ) -> Option<AonMatch> {
        let wanted = self.orders.order(slot).leaves.0;
        let first = self.first_in(terms.book, terms.other());
        let most =
            if retry.is_some() { self.budgets.retry_search_max } else { self.budgets.search_max };
        let mut row = [Offer { qty: 0, is_whole: false }; ROW_MAX];
        let mut at = first;
        let mut sum = 0_u64;
        let mut length = 0;
        for _ in 0..most {
            if at == Slot::NIL {
                break;
            }
            let ticks = self.levels.level(self.orders.node(at).level).ticks;
            let is_met = !self.orders.order(at).is_too_large_for(Qty(wanted));
            if !terms.reaches(ticks) || is_met && !terms.is_within_risk(ticks) {
                break;
            }
            self.note_effort(1 + length as u64 / 16);
            if let Some(offer @ Offer { qty, is_whole }) = self.offer(terms, at, wanted) {
                if qty + sum >= wanted {
                    let left = if is_whole { wanted - qty } else { wanted };
                    let given =
                        left - row[..length].iter().fold(left, |left, it| left - it.share(left));
                    if given == left || !is_whole && given + qty >= wanted {
                        let terms = *terms;
                        let closer = at;
                        let at = first;
                        let level_end = self.level_end(first);
                        return Some(AonMatch { slot, terms, closer, left, at, level_end, retry });
                    }
                }
                *row.get_mut(length)? = offer;
                length += 1;
                sum += qty;
            }
            at = self.following(at);
        }
        None
    }

    /// The quantity that a resting order offers to an aggressor for `wanted`; `None` if the two
    /// cannot trade.
    fn offer(&self, terms: &Terms, slot: Slot, wanted: u64) -> Option<Offer> {
        let node = self.orders.node(slot);
        let qty = node.order.leaves.0;
        let is_whole = node.order.is(flag::ALL_OR_NONE);
        let is_too_large = node.order.is_too_large_for(Qty(wanted));
        let ticks = self.levels.level(node.level).ticks;
        let may = !is_too_large && terms.is_within_bands(ticks) && !self.prevents(terms, slot);
        may.then_some(Offer { qty, is_whole })
    }

    /// The last order in the queue that holds `slot`.
    fn level_end(&self, slot: Slot) -> Slot {
        self.levels.level(self.orders.node(slot).level).tail
    }

    /// Advances `row.at` to the next order, skipping refilled icebergs.
    fn go_on(&self, row: &mut AonMatch) {
        let level = self.levels.level(self.orders.node(row.at).level);
        if row.at != row.level_end {
            row.at = self.orders.node(row.at).next;
            return;
        }
        let other = row.terms.side.opposite();
        let ladder = self.books[row.terms.book.index()].side(other);
        let after = ladder.after(&self.pages, level.ticks);
        let after = after.expect("the closing order is still ahead");
        row.at = self.levels.level(after).head;
        row.level_end = self.levels.level(after).tail;
    }

    /// Trades with the counterparties; pauses when the outbox is full.
    pub(crate) fn trade_aon_match(
        &mut self,
        mut row: AonMatch,
        emit: &mut Emit<'_, impl Outbox>,
    ) -> Step {
        let wanted = self.orders.order(row.slot).qty.0;
        while row.left > 0 && row.at != row.closer {
            if !emit.has_room(self.trade_slots()) {
                return self.pause(Task::AonMatch(row));
            }
            let at = row.at;
            self.go_on(&mut row);
            if let Some(offer) = self.offer(&row.terms, at, wanted) {
                let share = offer.share(row.left);
                if share > 0 {
                    self.trade(row.slot, at, Qty(share), emit);
                    row.left -= share;
                }
            }
        }
        if !emit.has_room(self.trade_slots()) {
            return self.pause(Task::AonMatch(row));
        }
        let rest = self.orders.order(row.slot).leaves;
        self.trade(row.slot, row.closer, rest, emit);
        self.remove_filled(row.slot);
        match row.retry {
            Some(retry) => self.continue_with(Task::AonRetry(retry)),
            None => self.finish_symbol(row.terms.book),
        }
    }
}
