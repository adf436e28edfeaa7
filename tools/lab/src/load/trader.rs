//! Synthetic order flow around a random-walk mid price.
//!
//! Inputs -> outputs: a seed and a session's live orders -> its next message.
//! Invariants: every message is valid for the given symbols, so a reject is a fault; ClOrdIDs are
//! never reused.
//! Limits: [`LIVE_MAX`] live orders per session.
//! Not here: sending messages, checking reports.

use super::ledger::{Ledger, Live};
use super::market::Market;
use super::message::Message;
use super::refresh::{Refresh, WIDTH};
use crate::requests;
use gavel_client::{Application, MassCancel, Order};
use gavel_types::Random;
use gavel_types::limits::QUOTE_ENTRIES_MAX;
use gavel_types::{
    Account, ClOrdId, OrderId, Price, Qty, ReplaceOrder, Side, StpInstruction, SymbolId,
    TimeInForce,
};
use std::sync::Arc;

/// With more live orders than this, a session only cancels.
const LIVE_MAX: usize = 500;

/// Largest distance of a resting order from the mid price, in the instrument's price steps.
const DEPTH: u64 = 12;

/// Which messages a session sends.
#[derive(Clone, Copy, Debug, PartialEq, Eq, clap::ValueEnum)]
pub enum Mix {
    /// Of 100: 25 cancels, 13 replaces, 14 immediate orders, 1 query, 47 resting orders.
    Balanced,
    /// 20 cancels, 55 replaces, 2 immediate orders, 1 query, 22 resting orders.
    Quoting,
    /// 5 cancels, 5 replaces, 45 immediate orders, 1 query, 44 resting orders.
    Taking,
    /// 80 mass quotes of up to 100 instruments, which are taken in turn, and 20 immediate orders.
    MassQuoting,
}

/// The percentage of mass quotes in [`Mix::MassQuoting`].
const MASS_QUOTES: u64 = 80;

impl Mix {
    /// The cumulative percentages of cancels, replaces and immediate orders, in a mix that has all.
    fn ends(self) -> Option<[u64; 3]> {
        match self {
            Self::Balanced => Some([25, 38, 52]),
            Self::Quoting => Some([20, 75, 77]),
            Self::Taking => Some([5, 10, 55]),
            Self::MassQuoting => None,
        }
    }
}

/// Generates the messages of one session.
pub(crate) struct Trader {
    random: Random,
    mix: Mix,
    accounts: Arc<[Account]>,
    last_name: u64,
    /// ClOrdIDs of orders that may still be live. Ended ones are removed when they are drawn.
    names: Vec<u64>,
    /// The index of the instrument with which the next mass quote begins.
    unquoted: usize,
}

impl Trader {
    pub(crate) fn new(seed: u64, mix: Mix, accounts: Arc<[Account]>) -> Self {
        Self {
            random: Random::new(seed),
            mix,
            accounts,
            last_name: 0,
            names: Vec::new(),
            unquoted: 0,
        }
    }

    fn name(&mut self) -> u64 {
        self.last_name += 1;
        self.last_name
    }

    /// The session's next message.
    pub(crate) fn next(&mut self, market: &mut Market, ledger: &Ledger) -> Message {
        let dice = self.random.modulo(100);
        match self.mix.ends() {
            Some(ends) => self.order_request(market, ledger, dice, ends).into(),
            None if dice < MASS_QUOTES => Message::MassQuote(self.refresh(market)),
            None => self.add(market, TimeInForce::Ioc).into(),
        }
    }

    fn refresh(&mut self, market: &Market) -> Refresh {
        let first = if self.unquoted < market.instruments().len() { self.unquoted } else { 0 };
        self.unquoted = first + QUOTE_ENTRIES_MAX;
        let account = self.account();
        Refresh { quote_id: self.name(), account, first: first as u32, seed: self.random.word() }
    }

    /// One of the run's accounts, or else none.
    fn account(&mut self) -> Account {
        match self.accounts.len() as u64 {
            0 => Account(0),
            count => self.accounts[self.random.modulo(count) as usize],
        }
    }

    fn order_request(
        &mut self,
        market: &mut Market,
        ledger: &Ledger,
        dice: u64,
        [cancels, replaces, takes]: [u64; 3],
    ) -> Application {
        let crowded = ledger.live.len() > LIVE_MAX;
        let target = if crowded || dice < replaces { self.pick_live(ledger) } else { None };
        match target {
            Some((name, live)) if dice >= cancels && !crowded => self.replace(market, name, &live),
            Some((name, live)) => self.cancel(name, &live),
            None if (replaces..takes).contains(&dice) => self.add(market, TimeInForce::Ioc),
            None if dice == takes => self.query(market),
            _ => self.add(market, TimeInForce::Gtc),
        }
    }

    fn pick_live(&mut self, ledger: &Ledger) -> Option<(u64, Live)> {
        for _ in 0..8 {
            let count = self.names.len() as u64;
            if count == 0 {
                return None;
            }
            let at = self.random.modulo(count) as usize;
            let name = self.names[at];
            match ledger.live.get(&name) {
                Some(live) => return Some((name, *live)),
                // The order is not live and too old to be in flight, so it has ended.
                None if name + (ledger.waiting() as u64) < self.last_name => {
                    self.names.swap_remove(at);
                }
                None => {}
            }
        }
        None
    }

    fn add(&mut self, market: &mut Market, time_in_force: TimeInForce) -> Application {
        let instrument = market.pick(&mut self.random);
        let side = if self.random.modulo(100) < 50 { Side::Buy } else { Side::Sell };
        let away = self.random.modulo(DEPTH) as i64;
        // Immediate orders reach across the mid price, the others stay on their side of it.
        let (mid, away) = match time_in_force {
            _ if self.mix == Mix::MassQuoting => (instrument.centre(), -(WIDTH as i64)),
            TimeInForce::Ioc => (instrument.mid, -away / 3),
            _ => (instrument.mid, 1 + away),
        };
        let price = instrument.price(match side {
            Side::Buy => mid - away,
            Side::Sell => mid + away,
        });
        let name = self.name();
        if time_in_force != TimeInForce::Ioc {
            self.names.push(name);
        }
        let qty = Qty((1 + self.random.modulo(instrument.lots_max)) * instrument.lot);
        let order = Order::limit(ClOrdId(name), instrument.symbol, side, qty, price);
        let order = order.account(self.account());
        // A session's orders trade with each other, whatever the symbol's default is.
        order.time_in_force(time_in_force).self_trade(StpInstruction::Allow).into()
    }

    /// A mass cancel of all of the session's orders.
    pub(super) fn cancel_all(&mut self) -> Application {
        MassCancel::all(ClOrdId(self.name())).into()
    }

    fn cancel(&mut self, orig: u64, live: &Live) -> Application {
        requests::cancel(self.name(), ClOrdId(orig), live.symbol, live.side)
    }

    /// Half of the replaces lower the quantity, and half change the price.
    fn replace(&mut self, market: &Market, orig: u64, live: &Live) -> Application {
        let Some(instrument) = market.instrument(live.symbol) else {
            return self.cancel(orig, live);
        };
        let name = self.name();
        self.names.push(name);
        let mut price = live.price;
        let mut qty = live.qty;
        if self.random.modulo(100) < 50 {
            let lots = qty.0 / instrument.lot;
            qty = Qty(1.max(lots - lots / 3) * instrument.lot);
        } else {
            let by = if self.random.modulo(100) < 50 { 1 } else { -1 };
            price = instrument.price(instrument.steps(price) + by);
        }
        Application::Replace(ReplaceOrder {
            cl_ord_id: ClOrdId(name),
            orig_cl_ord_id: ClOrdId(orig),
            order_id: OrderId(0),
            price,
            qty,
            symbol: live.symbol,
            side: live.side,
            time_in_force: TimeInForce::Gtc,
            exec_inst: 0,
            reserved: 0,
            stop_px: Price(0),
        })
    }

    fn query(&mut self, market: &mut Market) -> Application {
        let symbol = market.pick(&mut self.random).symbol;
        self.query_of(symbol, 5)
    }

    /// A market data query for the best `depth` levels.
    pub(crate) fn query_of(&mut self, symbol: SymbolId, depth: u8) -> Application {
        requests::query(self.name(), symbol, depth)
    }
}
