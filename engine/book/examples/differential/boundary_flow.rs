//! Random plain orders and requests with very few values, for books with very little capacity.
//!
//! ClOrdIDs collide, and prices and quantities lie on both sides of each limit of the symbol.

use gavel_contract::{BookPlan, SymbolSpec};
use gavel_types::TimeInForce::{self, Day, Gtc, Ioc};
use gavel_types::{
    Account, CancelOrder, ClOrdId, Command, MassAction, MassActionScope, MassActionType, NewOrder,
    OrdType, OrderId, OrderStatusQuery, Price, Qty, Random, ReplaceOrder, Report, ReportBody,
    SeqNo, SessionSlot, Side, StpInstruction, SymbolId,
};

pub(crate) const SESSIONS: u32 = 3;
const PRICE_MAX: u64 = 13;
const QTY_MAX: u64 = 40;

/// A plan with one or two symbols, and room for as little as one order.
pub(crate) fn plan(random: &mut Random) -> BookPlan {
    let symbol = |id, tick, lot| SymbolSpec {
        symbol: SymbolId(id),
        name: format!("SYM{id}"),
        tick: Price(tick),
        lot: Qty(lot),
        price_min: Price(tick),
        price_max: Price(PRICE_MAX as i64),
        qty_max: Qty(QTY_MAX),
        qty_scale: 0,
        stp: StpInstruction::Allow,
        protection: Price(0),
    };
    let mut symbols = vec![symbol(1, 1, 1), symbol(2, 2, 3)];
    symbols.truncate(random.pick(&[1, 2]));
    BookPlan {
        symbols,
        levels_max: random.pick(&[1, 2, 3, 4, 64]),
        sessions_max: SESSIONS,
        balances_max: 16,
        transfer_ids_max: 16,
        ..BookPlan::for_orders(random.pick(&[1, 2, 5, 12, 40, 300, 400]))
    }
}

/// The command generator.
pub(crate) struct BoundaryFlow {
    random: Random,
    /// Every accepted order, live or not, the oldest first.
    accepted: Vec<(OrderId, SymbolId, Side)>,
    last_unique_id: u64,
}

impl BoundaryFlow {
    pub(crate) fn new(seed: u64) -> Self {
        Self { random: Random::new(seed ^ 0x5EED), accepted: Vec::new(), last_unique_id: 1_000 }
    }

    /// The next command, or at times a batch of orders.
    pub(crate) fn next(&mut self) -> Vec<Command> {
        let session = self.session();
        let command = match self.random.below(47) {
            0..20 => Command::new_order(session, SeqNo(1), &self.new_order()),
            20..26 => Command::cancel(session, SeqNo(1), &self.cancel()),
            26..38 => Command::replace(session, SeqNo(1), &self.replace()),
            38..44 => Command::order_status(session, SeqNo(1), &self.status()),
            44 => Command::mass_action(session, SeqNo(1), &self.mass_cancel()),
            _ => return self.long_queue(),
        };
        vec![command]
    }

    /// Notes an accepted order, for later requests to refer to.
    pub(crate) fn saw(&mut self, report: &Report) {
        if let Ok(ReportBody::New(new)) = report.parse() {
            self.accepted.push((new.order.order_id, new.order.symbol, new.order.side));
        }
    }

    pub(crate) fn session(&mut self) -> SessionSlot {
        SessionSlot(self.random.below(SESSIONS.into()) as u32)
    }

    fn new_order(&mut self) -> NewOrder {
        let side = self.random.pick(Side::ALL);
        let order = NewOrder {
            account: self.account(),
            time_in_force: self.time_in_force(),
            stp: StpInstruction::Allow,
            ..NewOrder::limit(self.cl_ord_id(), self.symbol(), side, self.qty(), self.price())
        };
        match self.random.below(60) {
            0..8 => NewOrder { ord_type: OrdType::Market, price: Price::NULL, ..order },
            // These two are invalid.
            8 => NewOrder { exec_inst: 128, ..order },
            9 => NewOrder { ord_type: OrdType::Market, price: Price(5), ..order },
            _ => order,
        }
    }

    /// Many small orders at one price, so that a later sweep is long.
    fn long_queue(&mut self) -> Vec<Command> {
        let side = self.random.pick(Side::ALL);
        let price = Price(1 + self.random.below(PRICE_MAX) as i64);
        let mut commands = Vec::new();
        for _ in 0..=self.random.below(49) {
            self.last_unique_id += 1;
            let order =
                NewOrder::limit(ClOrdId(self.last_unique_id), SymbolId(1), side, Qty(1), price);
            commands.push(Command::new_order(SessionSlot(0), SeqNo(1), &order));
        }
        commands
    }

    fn cancel(&mut self) -> CancelOrder {
        let (order_id, symbol, side) = self.target();
        CancelOrder {
            cl_ord_id: ClOrdId(99),
            orig_cl_ord_id: self.cl_ord_id(),
            order_id,
            symbol,
            side,
            reserved: [0; 3],
        }
    }

    fn replace(&mut self) -> ReplaceOrder {
        let (order_id, symbol, side) = self.target();
        ReplaceOrder {
            cl_ord_id: self.cl_ord_id(),
            orig_cl_ord_id: self.cl_ord_id(),
            order_id,
            price: self.price(),
            qty: self.qty(),
            symbol,
            side,
            time_in_force: self.time_in_force(),
            exec_inst: 0,
            reserved: 0,
            stop_px: Price(0),
        }
    }

    fn status(&mut self) -> OrderStatusQuery {
        let (order_id, symbol, side) = self.target();
        OrderStatusQuery { cl_ord_id: self.cl_ord_id(), order_id, symbol, side, reserved: [0; 3] }
    }

    fn mass_cancel(&mut self) -> MassAction {
        MassAction {
            cl_ord_id: ClOrdId(88),
            symbol: self.symbol(),
            account: self.account(),
            action: MassActionType::CancelOrders,
            scope: self.random.pick(&[MassActionScope::AllOrders, MassActionScope::Security]),
            // 9 is an invalid side.
            side: self.random.pick(&[0, 0, 0, 0, b'1', b'1', b'2', b'2', 9]),
            reserved: [0; 5],
        }
    }

    /// A recent order, or OrderID 0 for a request that names its order by ClOrdID.
    fn target(&mut self) -> (OrderId, SymbolId, Side) {
        match self.accepted.iter().rev().nth(self.random.index(40)) {
            Some(order) if self.random.below(5) < 2 => *order,
            _ => (OrderId(0), self.symbol(), self.random.pick(Side::ALL)),
        }
    }

    /// Mostly a defined symbol; 3 is unknown, and so is 2 in a plan of one symbol.
    fn symbol(&mut self) -> SymbolId {
        match self.random.below(12) {
            0..8 => SymbolId(1),
            8..11 => SymbolId(2),
            _ => SymbolId(3),
        }
    }

    /// In a mass cancel, account 0 means every account.
    fn account(&mut self) -> Account {
        Account(self.random.pick(&[0, 0, 7, 8]))
    }

    fn cl_ord_id(&mut self) -> ClOrdId {
        ClOrdId(self.random.below(10))
    }

    fn price(&mut self) -> Price {
        Price(self.random.below(PRICE_MAX + 3) as i64 - 1)
    }

    fn qty(&mut self) -> Qty {
        Qty(self.random.below(QTY_MAX + 3))
    }

    fn time_in_force(&mut self) -> TimeInForce {
        self.random.pick(&[Gtc, Gtc, Day, Day, Ioc])
    }
}
