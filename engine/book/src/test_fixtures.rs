//! Fixtures for unit tests of the book's internals.

use crate::book::Book;
use crate::tables::book_and_ladder_ids::BookIndex;
use crate::tables::orders::{Order, Slot};
use alloc::vec;
use gavel_contract::{BookPlan, SymbolSpec};
use gavel_types::{
    Account, ClOrdId, NewOrder, Price, Qty, SessionSlot, Side, StpInstruction, SymbolId,
    TimeInForce,
};

/// A plan with symbol 1 (tick and lot of 1), two sessions, and room for `orders_max` orders.
pub(crate) fn plan(orders_max: u32) -> BookPlan {
    let symbol = SymbolSpec {
        symbol: SymbolId(1),
        name: "SYM1".into(),
        tick: Price(1),
        lot: Qty(1),
        price_min: Price(1),
        price_max: Price(1_000),
        qty_max: Qty(1_000),
        qty_scale: 0,
        stp: StpInstruction::Allow,
        protection: Price(0),
    };
    let sizes = BookPlan::for_orders(orders_max);
    BookPlan { symbols: vec![symbol], levels_max: 4, sessions_max: 2, ..sizes }
}

/// An order of session 0 with a quantity of 10.
pub(crate) fn order(name: u64, side: Side, price: i64) -> Order {
    Order {
        cl_ord_id: ClOrdId(name),
        price: Price(price),
        qty: Qty(10),
        leaves: Qty(10),
        session: SessionSlot(0),
        account: Account(0),
        book: BookIndex(0),
        side,
        time_in_force: TimeInForce::Gtc,
        flags: 0,
        stp: StpInstruction::Default,
    }
}

/// A Gtc limit order request in symbol 1 with a quantity of 10.
pub(crate) fn limit(name: u64, side: Side, price: i64) -> NewOrder {
    NewOrder {
        time_in_force: TimeInForce::Gtc,
        ..NewOrder::limit(ClOrdId(name), SymbolId(1), side, Qty(10), Price(price))
    }
}

impl Book {
    /// Makes an order live, at no level yet.
    pub(crate) fn begin_live(&mut self, order: Order) -> Slot {
        let vacancy = self.cl_ord_ids.vacancy(&self.orders, order.session, order.cl_ord_id);
        self.insert_live(vacancy.expect("a test gives a name once"), &order)
    }
}
