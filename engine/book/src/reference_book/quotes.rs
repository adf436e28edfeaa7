//! Quotes in the naive book: one entry of a mass quote, and the ways in which quotes end.
//!
//! Invariants: a session has at most one quote for each symbol and side. A refused side has no
//! quote afterwards, unless that quote takes part in an uncross.
//! Source: RULES.md, "Quotes".

use super::ReferenceBook;
use super::cancel::Request;
use super::mass_cancel::{MassCancel, OrderKinds};
use super::order::Order;
use core::cmp::Reverse;
use gavel_contract::Quote;
use gavel_types::{
    CancelReason, CancelRejectReason, ClOrdId, NewOrder, OrderId, OrderRejectReason as No, Price,
    Qty, ReplaceOrder, SessionSlot, Side, StpInstruction, SymbolId, TimeInForce, TradingPhase,
    exec_inst, quote_option,
};

impl ReferenceBook {
    /// Applies one entry of a mass quote.
    pub(super) fn enter_quote(&mut self, session: SessionSlot, quote: &Quote) {
        let entry = &quote.entry;
        let known = Some(entry.symbol).filter(|it| self.symbols.contains_key(it));
        self.grant(32);
        known.into_iter().for_each(|symbol| self.work_on(symbol));
        self.grant(32);
        if known.is_some_and(|symbol| self.is_busy(symbol)) {
            self.work.stop = Some(0);
        }
        let live_price = |side| self.live_quote(session, entry.symbol, side)?.price;
        let coming_price = |side| match entry.side(side) {
            asked if asked.is_left_out() => live_price(side),
            asked => (asked.size > Qty(0)).then_some(asked.price),
        };
        let prices = coming_price(Side::Buy).zip(coming_price(Side::Sell));
        let is_crossed = prices.is_some_and(|(bid, ask)| bid >= ask);
        let asks = [known.and_then(|it| self.best(it, Side::Sell)), live_price(Side::Sell)];
        let reaches_an_ask =
            coming_price(Side::Buy).is_some_and(|bid| asks.iter().flatten().any(|it| bid >= *it));
        let own_prices = live_price(Side::Buy).zip(coming_price(Side::Sell));
        let meets_own_bid = own_prices.is_some_and(|(bid, ask)| bid >= ask);
        let first = if reaches_an_ask && !meets_own_bid { Side::Sell } else { Side::Buy };
        for side in [first, first.opposite()] {
            if !entry.side(side).is_left_out() {
                self.quote_side(&order_of(session, quote, side, self), quote, is_crossed);
                known.into_iter().for_each(|symbol| self.work_on(symbol));
            }
        }
    }

    fn live_quote(&self, session: SessionSlot, symbol: SymbolId, side: Side) -> Option<&Order> {
        let mut quotes = self.live.iter().filter(|o| o.is_quote());
        quotes.find(|o| o.session == session && o.symbol == symbol && o.side == side)
    }

    /// The six cases of RULES.md. `new` is the side as a new order.
    fn quote_side(&mut self, new: &Order, quote: &Quote, is_crossed: bool) {
        let old = self.live_quote(new.session, new.symbol, new.side).cloned();
        if let Some(old) = old.as_ref().filter(|it| self.is_in_uncross(it)) {
            self.rejected(new, No::ExchangeClosed);
            return self.cancel_after_uncross(old);
        }
        if new.qty == 0 {
            return old.iter().for_each(|it| self.withdraw(it.id));
        }
        if let Some(reason) = self.refusal_of(new, is_crossed, old.is_some() || quote.may_add) {
            self.rejected(new, reason);
            return old.iter().for_each(|it| self.withdraw(it.id));
        }
        let Some(old) = old else { return self.enter_order(new.clone()) };
        let is_reusable = old.account == new.account
            && old.quote_options == new.quote_options
            && !self.is_about_to_end(&old);
        let conventions = self.plan.conventions;
        let has_own_replace_rules =
            conventions.post_only_on_entry_only || conventions.refuse_replace_that_trades;
        if is_reusable && old.price == new.price && old.open() >= new.qty {
            self.reduce_quote(&old, new.qty);
        } else if is_reusable && old.cum == 0 && !has_own_replace_rules {
            self.replace_quote(&old, new);
        } else {
            self.withdraw(old.id);
            self.enter_order(new.clone());
        }
    }

    /// "Unless the quote is condemned already, a mass cancel of that one OrderID begins."
    fn cancel_after_uncross(&mut self, old: &Order) {
        if !self.is_condemned(old) {
            self.begin_mass_cancel(MassCancel {
                session: Some(old.session),
                symbol: Some(old.symbol),
                ids: (old.id, ClOrdId(0)),
                ..MassCancel::of_all(CancelReason::Expired)
            });
        }
    }

    /// Case 3: why a side is refused before it is checked as an order.
    fn refusal_of(&self, new: &Order, is_crossed: bool, has_quota: bool) -> Option<No> {
        let is_known = self.symbols.contains_key(&new.symbol);
        if is_crossed {
            Some(No::UnsupportedOrderCharacteristic)
        } else if self.is_tripped(new.account) {
            Some(No::Killed)
        } else if new.ends_at_auction() && is_known && self.coming_phase(new.symbol).is_collecting()
        {
            Some(No::ExchangeClosed)
        } else {
            (!has_quota).then_some(No::BookFull)
        }
    }

    /// Case 4: the quote keeps its time priority.
    fn reduce_quote(&mut self, old: &Order, size: u64) {
        if !size.is_multiple_of(self.symbol(old.symbol).terms.lot) {
            let request = Request {
                cl_ord_id: old.cl_ord_id,
                orig_cl_ord_id: old.cl_ord_id,
                order_id: old.id,
                symbol: old.symbol,
                side: old.side,
                response_to: b'2',
            };
            self.release_id(old.session, old.cl_ord_id, Some(old.id));
            self.refuse_order(&request, old, CancelRejectReason::IncorrectQuantity);
            return self.withdraw(old.id);
        }
        let mut kept = old.clone();
        kept.shrink(old.open() - size);
        self.replaced(&kept, old.cl_ord_id);
        let at = self.place(old.id);
        self.live[at] = kept;
    }

    /// Case 5: the quote keeps its OrderID.
    fn replace_quote(&mut self, old: &Order, new: &Order) {
        let asked = ReplaceOrder {
            cl_ord_id: old.cl_ord_id,
            orig_cl_ord_id: old.cl_ord_id,
            order_id: old.id,
            price: new.price.unwrap_or(Price::NULL),
            qty: Qty(new.qty),
            symbol: old.symbol,
            side: old.side,
            time_in_force: TimeInForce::Day,
            exec_inst: 0,
            reserved: 0,
            stop_px: Price(0),
        };
        if !self.try_replace(old.session, &asked, true) {
            self.withdraw(old.id);
        }
    }

    fn withdraw(&mut self, id: OrderId) {
        self.end_at(self.place(id), CancelReason::Requested);
    }

    pub(super) fn end_at(&mut self, at: usize, why: CancelReason) {
        let order = self.live.remove(at);
        self.canceled(&order, why, order.cl_ord_id);
    }

    /// The index in `live` of the stale quote that is cancelled next.
    pub(super) fn first_stale(&self, symbol: SymbolId) -> Option<usize> {
        let phase = self.symbols.get(&symbol)?.phase;
        let is_stale = |o: &Order| {
            o.is_quote() && phase == TradingPhase::Halt
                || o.ends_at_auction() && phase.is_collecting()
        };
        self.first_to_end(symbol, is_stale).filter(|_| self.put_off(symbol).is_none())
    }

    /// "Before a symbol is frozen for a move, its quotes are Canceled (Killed)."
    pub(super) fn end_quotes_in(&mut self, symbol: SymbolId) {
        while let Some(at) = self.first_to_end(symbol, Order::is_quote) {
            self.end_at(at, CancelReason::Killed);
        }
    }

    /// Quotes that end at an auction come first, then the others. Of each kind the newest comes
    /// first.
    fn first_to_end(&self, symbol: SymbolId, ends: impl Fn(&Order) -> bool) -> Option<usize> {
        let ending = self.live.iter().enumerate().filter(|(_, o)| o.symbol == symbol && ends(o));
        let rank = |o: &Order| (!o.ends_at_auction(), Reverse(o.entered));
        ending.min_by_key(|(_, o)| rank(o)).map(|(at, _)| at)
    }

    /// Ends the quotes of one session, or of all.
    pub(super) fn end_quotes(&mut self, session: Option<SessionSlot>, why: CancelReason) {
        if self.live.iter().any(|o| o.is_protected && session.is_none_or(|it| it == o.session)) {
            let kinds = OrderKinds::Quotes;
            self.begin_mass_cancel(MassCancel { session, kinds, ..MassCancel::of_all(why) });
        }
    }
}

/// One side of an entry as the order that it would be in `book`.
fn order_of(session: SessionSlot, quote: &Quote, side: Side, book: &ReferenceBook) -> Order {
    let symbol = quote.entry.symbol;
    let terms = quote.entry.side(side);
    let is_post_only = quote.options & quote_option::POST_ONLY != 0;
    let asked = NewOrder {
        account: quote.account,
        time_in_force: TimeInForce::Day,
        stp: StpInstruction::Default,
        exec_inst: if is_post_only { exec_inst::POST_ONLY } else { 0 },
        ..NewOrder::limit(ClOrdId::of_quote(symbol, side), symbol, side, terms.size, terms.price)
    };
    Order {
        is_protected: true,
        quote_options: Some(quote.options & !quote_option::REPORTS),
        ..Order::asked(session, &asked, (book.entries + 1, book.now))
    }
}
