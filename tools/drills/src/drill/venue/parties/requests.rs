//! Random requests of every kind. They ignore the market's state, so the venue rejects some.

use crate::drill::venue::intents::Intent;
use crate::drill::venue::site::{FUNDED, INSTRUMENTS, SIGNED};
use gavel_client::{Application, MassCancel, Order, Reduce, StatusOf};
use gavel_types::{
    ClOrdId, Nanos, NewOrder, OrdType, OrderId, Price, Qty, Random, ReplaceOrder, Side,
    StpInstruction, SymbolId, TimeInForce, exec_inst,
};
use gavel_venue::Amount;
use std::collections::VecDeque;
use std::time::SystemTime;

/// How many of its last limit orders a session may cancel, replace or ask about.
const RECENT_MAX: usize = 64;
const CENT: i64 = 10_000_000;
/// The longest life of an order with an ExpireTime (ms).
const LIFE_MS_MAX: u64 = 3_000;

/// An instrument's first name and quantity scale. Requests are made in that scale.
pub(super) fn instrument(symbol: SymbolId) -> (&'static str, u8) {
    INSTRUMENTS[symbol.0 as usize - 1]
}

pub(super) fn units(symbol: SymbolId, qty: Qty) -> Amount {
    Amount::new(qty.0, instrument(symbol).1)
}

pub(super) fn intent(order: &NewOrder) -> Intent {
    Intent { qty: units(order.symbol, order.qty).to_string(), ..Intent::default() }
}

pub(super) struct Requests {
    pub(super) random: Random,
    /// The ClOrdID of the last request.
    pub(super) last: u64,
    recent: VecDeque<NewOrder>,
}

impl Requests {
    pub(super) fn new(random: Random) -> Self {
        Self { random, last: 0, recent: VecDeque::new() }
    }

    pub(super) fn next(&mut self) -> Application {
        self.last += 1;
        let cl_ord_id = ClOrdId(self.last);
        let order_id = OrderId(0);
        let dice = self.random.below(500);
        let at = self.random.index(self.recent.len());
        let Some(old) = (dice < 150).then(|| self.recent.remove(at)).flatten() else {
            return Application::NewOrder(self.order(cl_ord_id));
        };
        let NewOrder { cl_ord_id: orig_cl_ord_id, symbol, side, .. } = old;
        match dice {
            0 => MassCancel { symbol: Some(symbol), ..MassCancel::all(cl_ord_id) }.into(),
            1..10 => StatusOf { cl_ord_id: orig_cl_ord_id, order_id, symbol, side }.into(),
            10..25 => {
                Reduce { cl_ord_id, orig_cl_ord_id, order_id, by: Qty(5), symbol, side }.into()
            }
            25..80 => {
                self.recent.push_back(NewOrder { cl_ord_id, ..old });
                let is_for_auction =
                    old.exec_inst & (exec_inst::AT_OPEN | exec_inst::AT_CLOSE) != 0;
                Application::Replace(ReplaceOrder {
                    cl_ord_id,
                    orig_cl_ord_id,
                    order_id,
                    price: self.price(symbol, side),
                    qty: Qty(self.random.between(1, 50)),
                    symbol,
                    side,
                    time_in_force: if is_for_auction { TimeInForce::Day } else { TimeInForce::Gtc },
                    exec_inst: 0,
                    reserved: 0,
                    stop_px: Price(0),
                })
            }
            _ => gavel_lab::requests::cancel(self.last, orig_cl_ord_id, symbol, side),
        }
    }

    /// A price near 100 or 0. One in three is on the other side of that, and so is likely to trade.
    pub(super) fn price(&mut self, symbol: SymbolId, side: Side) -> Price {
        let middle = if SIGNED.contains(&symbol) { 0 } else { 10_000 };
        let away = self.random.below(15) as i64 - 5;
        Price(CENT * if side == Side::Buy { middle - away } else { middle + away })
    }

    pub(super) fn symbol(&mut self) -> SymbolId {
        SymbolId(1 + self.random.index(INSTRUMENTS.len()) as u32)
    }

    fn order(&mut self, id: ClOrdId) -> NewOrder {
        let symbol = self.symbol();
        let side = self.random.pick(&[Side::Buy, Side::Sell]);
        let price = self.price(symbol, side);
        let stop_px = self.price(symbol, side.opposite());
        let qty = Qty(self.random.between(10, 50));
        let limit = Order::limit(id, symbol, side, qty, price);
        let market = Order::market(id, symbol, side, qty);
        let now_ms = SystemTime::UNIX_EPOCH.elapsed().unwrap_or_default().as_millis() as u64;
        let order = NewOrder::from(match self.random.below(28) {
            0 => market,
            1 => market.fill_or_kill().cash_order_qty(qty.0 * price.0.unsigned_abs()),
            2 => Order::stop(id, symbol, side, qty, stop_px),
            3 => Order::stop_limit(id, symbol, side, qty, stop_px, price),
            4 => limit.time_in_force(TimeInForce::Ioc),
            5 => limit.time_in_force(TimeInForce::Ioc).min_qty(Qty(10)),
            6 => limit.fill_or_kill(),
            7 => limit.expire_time(Nanos((now_ms + self.random.below(LIFE_MS_MAX)) * 1_000_000)),
            8 => limit.display_qty(Qty(5)),
            9 => limit.post_only(),
            10 => limit.post_only_slide(),
            11 => limit.all_or_none(),
            12 => limit.self_trade(self.random.pick(&[
                StpInstruction::CancelAggressor,
                StpInstruction::CancelResting,
                StpInstruction::CancelBoth,
                StpInstruction::Decrement,
            ])),
            13..18 => limit.time_in_force(TimeInForce::Gtc),
            18 => limit.at_open(),
            19 => limit.at_close(),
            20 => market.at_open(),
            21 => market.at_close(),
            22 | 23 if FUNDED.contains(&symbol) => {
                Order::by_amount(id, symbol, side, qty.0 * 7 * CENT.unsigned_abs())
            }
            _ => limit,
        });
        if order.ord_type == OrdType::Limit {
            self.recent.push_front(order);
            self.recent.truncate(RECENT_MAX);
        }
        order
    }
}
