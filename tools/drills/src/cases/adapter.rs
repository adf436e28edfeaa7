//! Converts a case's commands to log records.
//!
//! Inputs -> outputs: commands, and the live orders -> stamped records.
//! Invariants: a case's account is both a session and an account of the machine; an id is a
//! ClOrdID. A request for a live id is sent on its owner's session, because a case's ids are
//! venue-wide and ClOrdIDs are per session.
//! Limits: where the case format can express more than the machine, the function that converts it
//! says what it sends instead.
//! Not here: reports (events.rs).

mod steering;

use super::parse::{AmendCase, Command as Asked, NewCase};
use gavel_contract::SymbolSpec;
use gavel_lab::requests;
use gavel_types::{
    Account, ClOrdId, Command, Index, LogRecord, Nanos, NewOrder, OrdType, OrderId, Price, Qty,
    ReduceOrder, ReplaceOrder, SeqNo, SessionSlot, Side, Stamp, StpInstruction, SymbolId, Term,
    TimeInForce, TradingPhase, exec_inst,
};
use std::collections::HashMap;

/// The only symbol of a case.
pub(super) const SYMBOL: SymbolId = SymbolId(1);
pub(super) const PRICE_MIN: Price = Price(1);
pub(super) const PRICE_MAX: Price = Price(i64::MAX - 1);

/// The session that sends administrative requests.
const STEERING: SessionSlot = SessionSlot(0);

#[derive(Clone, Copy, Debug)]
pub(super) struct Live {
    pub(super) session: SessionSlot,
    pub(super) side: Side,
    pub(super) time_in_force: TimeInForce,
    /// A stop order keeps its type until it triggers.
    pub(super) ord_type: OrdType,
    pub(super) open: u64,
    pub(super) filled: u64,
}

impl Live {
    pub(super) fn is_fill_or_kill(&self) -> bool {
        self.time_in_force == TimeInForce::Fok
    }
}

/// The state of a case's orders, tracked from its commands and their reports.
#[derive(Debug)]
pub(super) struct Adapter {
    /// The symbol's current definition.
    pub(super) spec: SymbolSpec,
    /// The definition that the last command asks for, until the machine answers.
    pub(super) defining: Option<SymbolSpec>,
    /// The account of each session, from slot 1 on.
    accounts: Vec<u32>,
    pub(super) live: HashMap<u64, Live>,
    /// The order that the last command enters, until the machine answers.
    pub(super) entering: Option<Live>,
    stamp: Stamp,
}

/// The session that sends a request, and the order that it refers to.
struct Named {
    session: SessionSlot,
    order: Live,
}

impl Adapter {
    pub(super) fn new(spec: SymbolSpec) -> Self {
        let accounts = Vec::new();
        let live = HashMap::new();
        let stamp = Stamp::default();
        Self { spec, defining: None, accounts, live, entering: None, stamp }
    }

    /// The record that opens the symbol for continuous trading.
    pub(super) fn opening(&mut self) -> LogRecord {
        let command = steering::phase(TradingPhase::Continuous, None);
        self.stamped(command)
    }

    /// Converts one command.
    pub(super) fn record(&mut self, asked: &Asked) -> LogRecord {
        self.entering = None;
        self.defining = None;
        let command = match *asked {
            Asked::New(ref new) => self.new_order(new),
            Asked::Budget { id, side, qty, budget, account } => {
                self.budget(id, side, qty, budget, account)
            }
            Asked::Cancel { id, account } => self.cancel(id, account),
            Asked::Reduce { id, by, account } => self.reduce(id, by, account),
            Asked::Move { id, price, account } => {
                let named = self.named(id, account);
                let qty = named.order.filled + named.order.open;
                replace(id, &named, qty, price, exec_inst::REQUEUE)
            }
            Asked::Replace { id, qty, price, account } => {
                let named = self.named(id, account);
                // A case gives the open quantity, and FIX the total including fills. An open
                // quantity of zero or less becomes a replace to the filled quantity.
                let qty = named.order.filled + quantity(qty).0;
                replace(id, &named, qty, price, 0)
            }
            Asked::Time(time) => {
                self.stamp.time = self.stamp.time.max(Nanos(time));
                Command::tick()
            }
            Asked::Amend(ref amend) => self.amend(amend),
            Asked::Steer(ref steering) => self.steer(steering),
        };
        self.stamped(command)
    }

    fn new_order(&mut self, new: &NewCase) -> Command {
        let new = &self.without_what_means_nothing(new);
        let (ord_type, price) = type_and_price(new);
        self.enter(&NewOrder {
            min_qty: quantity(new.min.unwrap_or(0)),
            display_qty: quantity(new.show.unwrap_or(0)),
            stop_px: new.stop.map_or(Price::NULL, Price),
            expire_time: Nanos(new.expires.unwrap_or(0)),
            account: Account(new.account),
            ord_type,
            time_in_force: time_in_force(new),
            stp: new.stp.unwrap_or(StpInstruction::Allow),
            exec_inst: exec_inst(new),
            ..NewOrder::limit(ClOrdId(new.id), SYMBOL, new.side, quantity(new.qty), price)
        })
    }

    /// Sends a new order on its account's session or, if its id is live, on that order's session.
    fn enter(&mut self, order: &NewOrder) -> Command {
        let NewOrder { cl_ord_id, account, side, time_in_force, ord_type, qty, .. } = *order;
        let owner = self.live.get(&cl_ord_id.0).map(|live| live.session);
        let session = owner.unwrap_or_else(|| self.session(account.0));
        self.entering =
            Some(Live { session, side, time_in_force, ord_type, open: qty.0, filled: 0 });
        Command::new_order(session, SeqNo(0), order)
    }

    /// Drops attributes that a case ignores: the display quantity of an order that never rests, and
    /// its expiry. If the expiry has already passed, the order is sent as a resting one, so that
    /// the machine rejects it as expired.
    fn without_what_means_nothing(&self, new: &NewCase) -> NewCase {
        let mut new = new.clone();
        let is_immediate = matches!(new.tif, TimeInForce::Ioc | TimeInForce::Fok);
        if is_immediate || new.price.is_none() {
            new.show = None;
        }
        let waits_for_all = new.is_all_or_none && !is_immediate;
        if new.stop.is_none() && (is_immediate || new.price.is_none() && !waits_for_all) {
            new.expires = new.expires.filter(|&time| time <= self.stamp.time.0);
            if new.expires.is_some() {
                new.tif = TimeInForce::Gtc;
                new.price = new.price.or(Some(furthest(new.side).0));
            }
        }
        new
    }

    /// The machine reads a budget of 0 as no budget, so 0 is sent as 1. This differs from the case
    /// format only for a buy of quantity 1 at price 1.
    fn budget(&mut self, id: u64, side: Side, qty: i64, budget: i64, account: u32) -> Command {
        self.enter(&NewOrder {
            account: Account(account),
            ord_type: OrdType::Market,
            time_in_force: TimeInForce::Fok,
            stp: StpInstruction::Allow,
            budget: quantity(budget).0.max(1),
            ..NewOrder::limit(ClOrdId(id), SYMBOL, side, quantity(qty), Price::NULL)
        })
    }

    fn cancel(&mut self, id: u64, account: Option<u32>) -> Command {
        let Named { session, order } = self.named(id, account);
        requests::cancel(id, ClOrdId(id), SYMBOL, order.side).command(session, SeqNo(0))
    }

    fn reduce(&mut self, id: u64, by: i64, account: Option<u32>) -> Command {
        let Named { session, order } = self.named(id, account);
        let reduce = ReduceOrder {
            cl_ord_id: ClOrdId(id),
            orig_cl_ord_id: ClOrdId(id),
            order_id: OrderId(0),
            by: quantity(by),
            symbol: SYMBOL,
            side: order.side,
            reserved: [0; 3],
        };
        Command::reduce(session, SeqNo(0), &reduce)
    }

    /// Omitted attributes stay unchanged. A negative total is sent as 0.
    fn amend(&mut self, amend: &AmendCase) -> Command {
        let named = self.named(amend.id, amend.account);
        let flags = if amend.is_requeued { exec_inst::REQUEUE } else { 0 };
        let mut body = replace_body(amend.id, &named, quantity(amend.total).0, flags);
        body.price = amend.price.map_or(Price::NULL, Price);
        body.stop_px = Price(amend.stop.unwrap_or(0));
        body.time_in_force = amend.tif.unwrap_or(body.time_in_force);
        Command::replace(named.session, SeqNo(0), &body)
    }

    /// The target order and the sending session of a request. If the order is not live or belongs
    /// to another account, the result names an unknown order.
    fn named(&mut self, id: u64, account: Option<u32>) -> Named {
        let live = self.live.get(&id).copied();
        let session = match (account, live) {
            (Some(account), _) => self.session(account),
            (None, Some(order)) => order.session,
            (None, None) => self.session(1),
        };
        let nothing = Live {
            session,
            side: Side::Buy,
            time_in_force: TimeInForce::Gtc,
            ord_type: OrdType::Limit,
            open: 1,
            filled: 0,
        };
        Named { session, order: live.unwrap_or(nothing) }
    }

    fn session(&mut self, account: u32) -> SessionSlot {
        let known = self.accounts.iter().position(|&known| known == account);
        let at = known.unwrap_or_else(|| {
            self.accounts.push(account);
            self.accounts.len() - 1
        });
        SessionSlot(STEERING.0 + 1 + at as u32)
    }

    fn stamped(&mut self, command: Command) -> LogRecord {
        self.stamp.index = Index(self.stamp.index.0 + 1);
        self.stamp.term = Term(1);
        LogRecord { stamp: self.stamp, command }
    }
}

/// Converts a quantity; a negative one becomes 0.
fn quantity(qty: i64) -> Qty {
    Qty(u64::try_from(qty).unwrap_or(0))
}

fn furthest(side: Side) -> Price {
    match side {
        Side::Buy => PRICE_MAX,
        Side::Sell => PRICE_MIN,
    }
}

/// A market order never rests, so a resting all-or-none order without a price is sent as a limit
/// order at the most aggressive price.
fn type_and_price(new: &NewCase) -> (OrdType, Price) {
    let waits_for_all =
        new.is_all_or_none && matches!(new.tif, TimeInForce::Gtc | TimeInForce::Day);
    match (new.price, new.stop) {
        (Some(price), None) => (OrdType::Limit, Price(price).min(PRICE_MAX)),
        (Some(price), Some(_)) => (OrdType::StopLimit, Price(price).min(PRICE_MAX)),
        (None, None) if waits_for_all => (OrdType::Limit, furthest(new.side)),
        (None, None) => (OrdType::Market, Price::NULL),
        (None, Some(_)) => (OrdType::Stop, Price::NULL),
    }
}

/// All-or-none combined with immediate-or-cancel is fill-or-kill.
fn time_in_force(new: &NewCase) -> TimeInForce {
    match new.tif {
        TimeInForce::Ioc if new.is_all_or_none => TimeInForce::Fok,
        TimeInForce::Gtc | TimeInForce::Day if new.expires.is_some() => TimeInForce::Gtd,
        other => other,
    }
}

fn exec_inst(new: &NewCase) -> u8 {
    let waits_for_all =
        new.is_all_or_none && matches!(new.tif, TimeInForce::Gtc | TimeInForce::Day);
    let post_only = if new.is_post_only { exec_inst::POST_ONLY } else { 0 };
    let slides = if new.is_sliding { exec_inst::POST_ONLY_SLIDE } else { 0 };
    let all_or_none = if waits_for_all { exec_inst::ALL_OR_NONE } else { 0 };
    post_only | slides | all_or_none
}

/// For a stop order without a limit price, the case's price is the stop price.
fn replace(id: u64, named: &Named, qty: u64, price: i64, exec_inst: u8) -> Command {
    let price = Price(price).min(PRICE_MAX);
    let (price, stop_px) = match named.order.ord_type {
        OrdType::Stop => (Price::NULL, price),
        _ => (price, Price(0)),
    };
    let body = ReplaceOrder { price, stop_px, ..replace_body(id, named, qty, exec_inst) };
    Command::replace(named.session, SeqNo(0), &body)
}

/// A replace that keeps the time in force and has no prices yet.
fn replace_body(id: u64, named: &Named, qty: u64, exec_inst: u8) -> ReplaceOrder {
    ReplaceOrder {
        cl_ord_id: ClOrdId(id),
        orig_cl_ord_id: ClOrdId(id),
        order_id: OrderId(0),
        price: Price::NULL,
        qty: Qty(qty),
        symbol: SYMBOL,
        side: named.order.side,
        time_in_force: match named.order.time_in_force {
            // A replace cannot carry IOC or FOK, which an untriggered stop order may have.
            TimeInForce::Ioc | TimeInForce::Fok => TimeInForce::Gtc,
            waits => waits,
        },
        exec_inst,
        reserved: 0,
        stop_px: Price(0),
    }
}
