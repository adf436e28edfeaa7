//! Random commands of every kind, aimed at edge cases: few prices and parties, repeated ClOrdIDs,
//! phase changes and tight limits.

use super::random_orders::{Kind, TASTES};
use gavel_contract::{BookPlan, Conventions, SymbolSpec};
use gavel_types::Random;
use gavel_types::TimeInForce::{Day, Fok, Gtc, Gtd, Ioc};
use gavel_types::{
    Account, CancelOrder, CancelReject, CancelRejectReason, ClOrdId, Command, MarketDataQuery,
    MassAction, MassActionScope, MassActionType, MdReqId, Nanos, NewOrder, OrderId, OrderSelection,
    OrderStatusQuery, Price, Qty, ReduceOrder, ReplaceOrder, Report, ReportBody, SeqNo,
    SessionSlot, Side, StpInstruction, SymbolId, TradingPhase,
};

pub(crate) const SESSIONS: u64 = 4;
pub(crate) const ACCOUNTS: u64 = 4;

/// An order seen in a recent report, for later requests to refer to.
#[derive(Clone, Copy)]
struct Known {
    session: SessionSlot,
    name: ClOrdId,
    id: OrderId,
    symbol: SymbolId,
    side: Side,
    price: Price,
    qty: Qty,
    cum: Qty,
}

/// The command generator: its state, and the parameters drawn for this seed.
pub(crate) struct Flow {
    pub(crate) random: Random,
    pub(crate) ticks: Vec<(SymbolId, i64)>,
    pub(crate) mid: i64,
    pub(crate) now: u64,
    /// A kind of order that comes more often than others.
    pub(crate) taste: Option<Kind>,
    /// The side that most orders currently take.
    pub(crate) bias: Option<Side>,
    /// Orders are small and rarely cancelled, which gives long queues and many all-or-none retries.
    pub(crate) is_crowded: bool,
    /// The phase that was asked for last.
    pub(crate) phase: Option<TradingPhase>,
    /// The order that was entered last.
    pub(crate) last: Option<(SessionSlot, NewOrder)>,
    /// Queued commands that lift halts and limits; they are sent next.
    pub(crate) repairs: Vec<Command>,
    known: Vec<Known>,
    /// Orders that ended, and ClOrdIDs that were replaced.
    gone: Vec<Known>,
    /// Most commands come from one session, so that its order history overflows.
    is_one_busy: bool,
    names: u64,
    seq: u64,
    /// The share of administrative commands, per thousand.
    steering: u64,
    /// The share of orders that are not plain, in percent.
    pub(crate) exotic: u64,
}

/// A random plan with small limits, so that all of them are reached.
pub(crate) fn plan(random: &mut Random) -> BookPlan {
    let symbol = |n: u32, tick: i64, lot: u64, stp| SymbolSpec {
        symbol: SymbolId(n),
        name: format!("SYM{n}"),
        tick: Price(tick),
        lot: Qty(lot),
        price_min: Price(tick),
        price_max: Price(4_000 * tick),
        qty_max: Qty(1_000 * lot),
        qty_scale: (n % 3) as u8,
        stp,
        protection: Price(if n == 3 { 3 * tick } else { 0 }),
    };
    let mut flip = || random.one_in(4);
    let conventions = Conventions {
        refuse_replace_to_filled: flip(),
        refuse_replace_that_trades: flip(),
        requeue_on_decrease: flip(),
        iceberg_keeps_place: flip(),
        refuse_stop_beyond_last: flip(),
        market_rest_rests: flip(),
        post_only_on_entry_only: flip(),
        surplus_before_reference: flip(),
        band_on_entry_only: flip(),
    };
    // Paused sweeps and long all-or-none matches need many orders.
    let orders_max = 20 + random.below(60) as u32 + if random.one_in(3) { 500 } else { 0 };
    BookPlan {
        symbols: vec![
            symbol(1, 1, 1, StpInstruction::Allow),
            symbol(3, 5, 10, StpInstruction::CancelResting),
            symbol(70, 1_000, 1, StpInstruction::Allow),
        ],
        orders_max,
        levels_max: 6 + random.below(40) as u32,
        sessions_max: SESSIONS as u32 + 1,
        symbols_max: 5,
        pages_max: 16 + random.below(90) as u32,
        accounts_max: 3,
        positions_max: 4,
        balances_max: 32,
        transfer_ids_max: 64,
        conventions,
        step_reports: BookPlan::STEP_REPORTS,
    }
}

impl Flow {
    pub(crate) fn new(seed: u64, plan: &BookPlan) -> Self {
        let mut random = Random::new(seed ^ 0x5EED);
        let ticks = plan.symbols.iter().map(|spec| (spec.symbol, spec.tick.0)).collect();
        let steering = random.pick(&[0, 5, 30, 120]);
        let exotic = random.pick(&[0, 20, 50, 80]);
        let taste = random.pick(&[None, Some(())]).map(|()| random.pick(&TASTES));
        let is_crowded = plan.orders_max > 400 && random.one_in(2);
        let is_one_busy = random.one_in(4);
        Self {
            random,
            ticks,
            mid: 2_000,
            now: 1_000,
            taste,
            bias: None,
            is_crowded,
            phase: None,
            last: None,
            repairs: Vec::new(),
            known: Vec::new(),
            gone: Vec::new(),
            is_one_busy,
            names: 0,
            seq: 0,
            steering,
            exotic,
        }
    }

    /// The next command and its time.
    pub(crate) fn next(&mut self) -> (Command, Nanos) {
        if self.random.one_in(3) {
            self.now += self.random.pick(&[0, 1, 10, 1_000, 1_000_000]);
            if self.random.one_in(100) {
                self.now += 1 << 30;
            }
        }
        if !self.is_crowded && self.random.one_in(200) {
            self.mid = (self.mid + self.random.below(401) as i64 - 200).clamp(30, 3_970);
        }
        if self.random.one_in(if self.is_crowded { 600 } else { 150 }) {
            self.bias = self.random.pick(&[None, None, Some(Side::Buy), Some(Side::Sell)]);
        }
        let repair = self.repairs.pop();
        let command = if let Some(repair) = repair {
            repair
        } else if self.random.below(1_000) < self.steering {
            self.steering_command()
        } else {
            match self.random.below(100) {
                0..55 => self.new_order(),
                55..85 if self.is_crowded && !self.random.one_in(4) => self.new_order(),
                55..70 => self.cancel(),
                70..78 => self.reduce(),
                78..94 => self.replace(),
                94 => self.any_mass_cancel(),
                95 => self.market_data(),
                96 => self.status(),
                97 => Command::tick(),
                _ => self.new_order(),
            }
        };
        (command, Nanos(self.now))
    }

    /// Updates the known orders from a report.
    pub(crate) fn saw(&mut self, report: &Report) {
        let session = report.session;
        let order = match report.parse() {
            Ok(ReportBody::Canceled(canceled)) => return self.forget(canceled.order.order_id),
            Ok(ReportBody::Trade(trade)) if trade.order.leaves_qty == Qty(0) => {
                return self.forget(trade.order.order_id);
            }
            Ok(ReportBody::CancelReject(refused)) => return self.was_refused(session, refused),
            Ok(ReportBody::Rejected(rejected)) => return self.repair(session, rejected),
            Ok(ReportBody::New(new)) => &new.order,
            Ok(ReportBody::Replaced(replaced)) => &replaced.order,
            Ok(ReportBody::Restated(restated)) => &restated.order,
            Ok(ReportBody::Trade(trade)) => &trade.order,
            _ => return,
        };
        let known = Known {
            session,
            name: order.cl_ord_id,
            id: order.order_id,
            symbol: order.symbol,
            side: order.side,
            price: order.price,
            qty: order.qty,
            cum: order.cum_qty,
        };
        if let Some(other) = self.known.iter_mut().find(|other| other.id == known.id) {
            let before = core::mem::replace(other, known);
            if before.name != known.name {
                self.is_gone(before);
            }
        } else if self.known.len() < 48 {
            self.known.push(known);
        } else {
            let at = self.random.below(48) as usize;
            self.known[at] = known;
        }
    }

    /// Drops an ended order from `known`, except one time in 20.
    fn forget(&mut self, id: OrderId) {
        if let Some(known) = self.known.iter().find(|known| known.id == id) {
            self.is_gone(*known);
        }
        if !self.random.one_in(20) {
            self.known.retain(|known| known.id != id);
        }
    }

    fn is_gone(&mut self, known: Known) {
        if self.gone.len() < 200 {
            self.gone.push(known);
        } else {
            let at = self.random.below(200) as usize;
            self.gone[at] = known;
        }
    }

    fn was_refused(&mut self, session: SessionSlot, refused: &CancelReject) {
        if refused.reason == CancelRejectReason::UnknownOrder {
            let name = refused.orig_cl_ord_id;
            let id = refused.order_id;
            let is_it =
                |known: &Known| known.id == id || (known.session == session && known.name == name);
            self.known.retain(|known| !is_it(known));
        }
    }

    pub(crate) fn seq(&mut self) -> SeqNo {
        self.seq += 1;
        SeqNo(self.seq)
    }

    pub(crate) fn session(&mut self) -> SessionSlot {
        let session = SessionSlot(self.random.below(SESSIONS) as u32);
        if self.is_one_busy && !self.random.one_in(6) { SessionSlot(0) } else { session }
    }

    pub(crate) fn symbol(&mut self) -> (SymbolId, i64) {
        if self.random.one_in(300) {
            return (SymbolId(self.random.below(200) as u32), 1);
        }
        // Most commands use one symbol, so that orders match.
        if self.random.one_in(4) { self.random.pick(&self.ticks) } else { self.ticks[0] }
    }

    pub(crate) fn name(&mut self) -> ClOrdId {
        if self.random.one_in(40) && !self.known.is_empty() {
            return self.random.pick(&self.known).name;
        }
        self.names += 1;
        ClOrdId(self.names)
    }

    fn known(&mut self) -> Option<Known> {
        let session = self.session();
        let symbol = self.symbol().0;
        if self.known.is_empty() {
            return None;
        }
        let mut known = self.random.pick(&self.known);
        if !self.gone.is_empty() && self.random.one_in(30) {
            known = self.random.pick(&self.gone);
        }
        if self.random.one_in(50) {
            known.session = session;
        }
        if self.random.one_in(60) {
            known.symbol = symbol;
        }
        if self.random.one_in(60) {
            known.side = known.side.opposite();
        }
        if self.random.one_in(2) {
            known.id = OrderId(0);
        }
        Some(known)
    }

    fn cancel(&mut self) -> Command {
        let Some(known) = self.known() else { return self.new_order() };
        let request = CancelOrder {
            cl_ord_id: self.name(),
            orig_cl_ord_id: known.name,
            order_id: known.id,
            symbol: known.symbol,
            side: known.side,
            reserved: [0; 3],
        };
        Command::cancel(known.session, self.seq(), &request)
    }

    fn reduce(&mut self) -> Command {
        let Some(known) = self.known() else { return self.new_order() };
        let by = if self.random.one_in(10) { 0 } else { self.random.below(1 + known.qty.0) };
        let by = if known.symbol == SymbolId(3) { by / 10 * 10 } else { by };
        let request = ReduceOrder {
            cl_ord_id: self.name(),
            orig_cl_ord_id: known.name,
            order_id: known.id,
            by: Qty(by),
            symbol: known.symbol,
            side: known.side,
            reserved: [0; 3],
        };
        Command::reduce(known.session, self.seq(), &request)
    }

    fn replace(&mut self) -> Command {
        let Some(known) = self.known() else { return self.new_order() };
        let tick = self.ticks.iter().find(|(symbol, _)| *symbol == known.symbol);
        let tick = tick.map_or(1, |(_, tick)| *tick);
        let lot = if known.symbol == SymbolId(3) { 10 } else { 1 };
        let price = if self.random.one_in(3) { known.price } else { self.price(known.side, tick) };
        let price = if self.random.one_in(40) { Price::NULL } else { price };
        let price = if known.price == Price::NULL { known.price } else { price };
        let qty = match self.random.below(6) {
            0 => known.qty.0,
            1 => known.qty.0.saturating_sub(lot * self.random.below(8)),
            2 => known.qty.0 + lot * self.random.below(8),
            3 => known.cum.0,
            _ => known.cum.0 + lot * self.random.below(30),
        };
        let stop_px = if self.random.one_in(8) {
            Price((self.mid + self.random.below(12) as i64 - 6) * tick)
        } else {
            Price(0)
        };
        let name = if self.random.one_in(3) { known.name } else { self.name() };
        let time_in_force = if self.random.one_in(12) {
            self.random.pick(&[Gtd, Fok])
        } else {
            self.random.pick(&[Day, Gtc, Gtc, Ioc])
        };
        let request = ReplaceOrder {
            cl_ord_id: name,
            orig_cl_ord_id: known.name,
            order_id: known.id,
            price,
            qty: Qty(qty),
            symbol: known.symbol,
            side: known.side,
            time_in_force,
            exec_inst: if self.random.one_in(30) { 1 } else { self.random.pick(&[0, 0, 8]) },
            reserved: 0,
            stop_px,
        };
        Command::replace(known.session, self.seq(), &request)
    }

    fn any_mass_cancel(&mut self) -> Command {
        let scope = self.random.pick(MassActionScope::ALL);
        let name = self.name();
        let symbol = self.symbol().0;
        let account = Account(self.random.below(ACCOUNTS) as u32);
        self.mass_cancel(name, scope, symbol, account)
    }

    pub(crate) fn mass_cancel(
        &mut self,
        cl_ord_id: ClOrdId,
        scope: MassActionScope,
        symbol: SymbolId,
        account: Account,
    ) -> Command {
        let side = self.random.pick(&[0, b'1', b'2']);
        if self.random.one_in(3) {
            let request_id = cl_ord_id.0;
            let has_symbol = scope == MassActionScope::Security;
            let all = OrderSelection { request_id, symbol, has_symbol, ..Default::default() };
            let request = match (self.random.below(3), self.known()) {
                (0, Some(known)) => OrderSelection { order_id: known.id, ..all },
                (1, Some(known)) => OrderSelection { cl_ord_id: known.name, ..all },
                _ => OrderSelection { account, side, ..all },
            };
            return Command::firm_cancel(self.session(), self.seq(), &request);
        }
        let action = MassActionType::CancelOrders;
        let reserved = [0; 5];
        let request = MassAction { cl_ord_id, symbol, account, action, scope, side, reserved };
        Command::mass_action(self.session(), self.seq(), &request)
    }

    fn market_data(&mut self) -> Command {
        let symbol = self.symbol().0;
        let depth = self.random.pick(&[0, 1, 5, 64, 65]);
        let request = MarketDataQuery { md_req_id: MdReqId(7), symbol, depth, reserved: [0; 3] };
        Command::market_data(self.session(), self.seq(), &request)
    }

    fn status(&mut self) -> Command {
        let Some(mut known) = self.known() else { return self.new_order() };
        if !self.gone.is_empty() && self.random.one_in(2) {
            known = self.random.pick(&self.gone);
            known.id = if self.random.one_in(2) { OrderId(0) } else { known.id };
        }
        let request = OrderStatusQuery {
            cl_ord_id: known.name,
            order_id: known.id,
            symbol: known.symbol,
            side: known.side,
            reserved: [0; 3],
        };
        Command::order_status(known.session, self.seq(), &request)
    }
}
