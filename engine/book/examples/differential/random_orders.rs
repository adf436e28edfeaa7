//! New orders of every kind.

use super::flow::{ACCOUNTS, Flow};
use gavel_types::TimeInForce::{Day, Fok, Gtc, Gtd, Ioc};
use gavel_types::{
    Account, Command, Nanos, NewOrder, OrdType, Price, Qty, Side, StpInstruction, SymbolId,
    TimeInForce, exec_inst,
};

const SIDES: [Side; 2] = [Side::Buy, Side::Sell];

/// The features that a generated order can have beyond a plain limit order.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Kind {
    FillOrKill,
    Timed,
    Market,
    Budget,
    MinQty,
    Iceberg,
    Shy,
    Whole,
    Stop,
    Scrambled,
}

const KINDS: [Kind; 13] = [
    Kind::FillOrKill,
    Kind::Timed,
    Kind::Timed,
    Kind::Market,
    Kind::Budget,
    Kind::MinQty,
    Kind::Iceberg,
    Kind::Iceberg,
    Kind::Shy,
    Kind::Whole,
    Kind::Stop,
    Kind::Stop,
    Kind::Scrambled,
];

/// The kinds that a seed may favour.
pub(crate) const TASTES: [Kind; 5] =
    [Kind::Whole, Kind::Iceberg, Kind::Whole, Kind::Stop, Kind::Timed];

impl Flow {
    pub(crate) fn new_order(&mut self) -> Command {
        if let Some((session, last)) = self.last.filter(|_| self.random.one_in(40)) {
            let order = NewOrder { cl_ord_id: self.name(), ..last };
            return Command::new_order(session, self.seq(), &order);
        }
        let session = self.session();
        let (symbol, tick) = self.symbol();
        let any = self.random.pick(&SIDES);
        let side = self.bias.filter(|_| !self.random.one_in(8)).unwrap_or(any);
        let lot = if symbol == SymbolId(3) { 10 } else { 1 };
        let price = self.price(side, tick);
        let time_in_force = self.random.pick(&[Day, Gtc, Gtc, Gtc, Ioc]);
        let plain = NewOrder::limit(self.name(), symbol, side, Qty(self.qty().0 * lot), price);
        let account = Account(self.random.below(ACCOUNTS) as u32);
        let mut order = NewOrder { account, time_in_force, ..plain };
        if self.random.below(100) < self.exotic {
            self.make_exotic(&mut order, tick, lot);
        }
        self.last = Some((session, order));
        Command::new_order(session, self.seq(), &order)
    }

    fn make_exotic(&mut self, order: &mut NewOrder, tick: i64, lot: u64) {
        order.stp = self.random.pick(StpInstruction::ALL);
        if self.random.one_in(6) {
            order.stp_id = self.random.below(3);
        }
        if self.random.one_in(60) {
            order.time_in_force = self.random.pick(TimeInForce::ALL);
        }
        let any = self.random.pick(&KINDS);
        let kind = self.taste.filter(|_| self.random.one_in(2)).unwrap_or(any);
        self.make(kind, order, tick, lot);
        if self.random.one_in(5) {
            // Sometimes add a second feature; some pairs are valid.
            let kind = self.random.pick(&KINDS);
            self.make(kind, order, tick, lot);
        }
    }

    fn make(&mut self, kind: Kind, order: &mut NewOrder, tick: i64, lot: u64) {
        match kind {
            Kind::FillOrKill => order.time_in_force = Fok,
            Kind::Timed => {
                order.time_in_force = Gtd;
                let ahead = self.random.pick(&[0, 1, 50, 1_000, 2_000_000, 50_000_000]);
                order.expire_time = Nanos(self.now + ahead);
            }
            Kind::Market => {
                order.ord_type = OrdType::Market;
                order.price = Price::NULL;
                if self.random.one_in(3) {
                    order.min_qty = Qty(1 + self.random.below(order.qty.0 + 2));
                }
            }
            Kind::Budget => {
                order.ord_type = OrdType::Market;
                order.price = Price::NULL;
                order.time_in_force = Fok;
                let each = (self.mid + self.random.below(9) as i64 - 4) * tick;
                order.budget = order.qty.0 * each.unsigned_abs() / self.random.pick(&[1, 10, 100]);
            }
            Kind::MinQty => {
                order.time_in_force = Ioc;
                order.min_qty = Qty(1 + self.random.below(order.qty.0 + 2));
            }
            Kind::Iceberg => {
                order.display_qty = Qty(lot * self.random.pick(&[1, 2, 5, 10, 50]));
                if order.time_in_force == Ioc {
                    order.time_in_force = Gtc;
                }
            }
            Kind::Shy => {
                order.exec_inst =
                    self.random.pick(&[exec_inst::POST_ONLY, exec_inst::POST_ONLY_SLIDE]);
                order.time_in_force = Gtc;
            }
            Kind::Whole => {
                order.exec_inst = exec_inst::ALL_OR_NONE;
                if order.time_in_force == Ioc {
                    order.time_in_force = Day;
                }
                if self.is_crowded {
                    let most = self.random.pick(&[20, 20, 60, 900]);
                    order.qty = Qty(lot * (1 + self.random.below(most)));
                    if most == 900 && self.random.one_in(2) {
                        // Price the order to cross most of the opposite side.
                        let away = if order.side == Side::Buy { 100 } else { -100 };
                        order.price = Price((self.mid + away) * tick);
                    }
                }
            }
            Kind::Stop => {
                let away = self.random.below(12) as i64 - 6;
                order.stop_px = Price((self.mid + away) * tick);
                order.ord_type = OrdType::StopLimit;
                if self.random.one_in(4) {
                    order.time_in_force = Fok;
                }
                if self.random.one_in(2) {
                    order.ord_type = OrdType::Stop;
                    order.price = Price::NULL;
                }
            }
            Kind::Scrambled => self.scramble(order),
        }
    }

    /// Sets random fields, mostly in unsupported combinations.
    fn scramble(&mut self, order: &mut NewOrder) {
        order.exec_inst = self.random.below(10) as u8;
        order.ord_type = self.random.pick(OrdType::ALL);
        order.time_in_force = self.random.pick(TimeInForce::ALL);
        if self.random.one_in(3) {
            order.price = Price::NULL;
        }
        if self.random.one_in(4) {
            order.display_qty = self.qty();
        }
    }

    pub(crate) fn price(&mut self, side: Side, tick: i64) -> Price {
        let spread = self.random.pick(&[2, 4, 10, 10, 70, 900]);
        let away = self.random.below(spread) as i64 - (spread as i64) / 4;
        let ticks = match side {
            Side::Buy => self.mid - away,
            Side::Sell => self.mid + away,
        };
        let off = i64::from(self.random.one_in(200));
        Price(ticks * tick + off)
    }

    fn qty(&mut self) -> Qty {
        let n = self.random.pick(&[1, 2, 3, 5, 10, 10, 20, 30, 40, 60]);
        let n = if self.is_crowded { n.min(4) } else { n };
        Qty(if self.random.one_in(100) { self.random.below(1_500) } else { n })
    }
}
