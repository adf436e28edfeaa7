//! Converts a workload's steps to log records.
//!
//! Inputs -> outputs: steps -> records with rising indexes and times.
//! Not here: how records are made from messages (gateway, sequencer).

use super::{SESSION, SYMBOL, Step};
use crate::workload::{OpKind, OpSide};
use gavel_types::{
    Account, CancelOrder, ClOrdId, Command, Index, LogRecord, MarketDataQuery, MdReqId, Nanos,
    NewOrder, OrderId, Price, Qty, ReduceOrder, ReplaceOrder, RiskScope, SeqNo, SetPhase, SetRisk,
    Side, Stamp, Term, TimeInForce, TradingPhase, exec_inst,
};

pub(super) struct Maker {
    /// The index of the last record.
    index: u64,
    by_handle: bool,
    /// Each order has an account that only buys or only sells, and records are far enough apart to
    /// pass the duplicate check.
    checks: bool,
    /// The number of the session's last message.
    sent: u64,
    /// If not 0, orders are spread at random over so many accounts.
    accounts: u32,
}

/// The time between two records when checks are on: longer than [`DUPLICATE_MS`].
const APART_NS: u64 = 2_000_000;
/// The window of the duplicate-order check.
const DUPLICATE_MS: u32 = 1;
/// A risk limit that is checked but never reached.
const PLENTY: u32 = 1 << 30;

impl Maker {
    pub(super) fn new(by_handle: bool, checks: bool) -> Self {
        Self { index: 0, by_handle, checks, sent: 0, accounts: 0 }
    }

    pub(super) fn among(self, accounts: u32) -> Self {
        Self { accounts, ..self }
    }

    /// The records that set every risk limit, for the session and for each account up to `uid_max`.
    pub(super) fn limits(&mut self, uid_max: u16) -> Vec<LogRecord> {
        let parties = (1..=accounts(uid_max)).map(|account| (RiskScope::Account, account));
        let session = (RiskScope::Session, SESSION.0);
        let limit = |(scope, target)| {
            let position_max = match scope {
                RiskScope::Account => Qty(u64::MAX >> 1),
                RiskScope::Session => Qty(0),
            };
            let limits = SetRisk {
                request_id: 1,
                qty_max: Qty(u64::from(PLENTY)),
                notional_max: u64::MAX >> 1,
                position_max,
                collar: Price(i64::from(PLENTY)),
                orders_max: PLENTY,
                rate_per_s: PLENTY,
                rate_burst: PLENTY,
                duplicate_ms: DUPLICATE_MS,
                target,
                scope,
                reserved: [0; 3],
            };
            self.stamped(Command::set_risk(SESSION, SeqNo(0), &limits))
        };
        std::iter::once(session).chain(parties).map(limit).collect()
    }

    /// The record that opens the symbol for continuous trading.
    pub(super) fn opening(&mut self) -> LogRecord {
        self.stamped(Command::set_phase(
            SESSION,
            SeqNo(0),
            &SetPhase {
                request_id: 1,
                reference: Price::NULL,
                symbol: SYMBOL,
                phase: TradingPhase::Continuous,
                reserved: [0; 3],
            },
        ))
    }

    pub(super) fn record(&mut self, step: &Step) -> LogRecord {
        let cl_ord_id = ClOrdId(step.id);
        let order_id = if self.by_handle { step.order_id } else { OrderId(0) };
        let side = match step.side {
            OpSide::Buy => Side::Buy,
            OpSide::Sell => Side::Sell,
        };
        let command = match step.kind {
            OpKind::Gtc => self.order(step, side, TimeInForce::Gtc),
            OpKind::Ioc => self.order(step, side, TimeInForce::Ioc),
            OpKind::Cancel => Command::cancel(
                SESSION,
                SeqNo(0),
                &CancelOrder {
                    cl_ord_id,
                    orig_cl_ord_id: cl_ord_id,
                    order_id,
                    symbol: SYMBOL,
                    side,
                    reserved: [0; 3],
                },
            ),
            OpKind::Reduce => Command::reduce(
                SESSION,
                SeqNo(0),
                &ReduceOrder {
                    cl_ord_id,
                    orig_cl_ord_id: cl_ord_id,
                    order_id,
                    by: Qty(step.qty),
                    symbol: SYMBOL,
                    side,
                    reserved: [0; 3],
                },
            ),
            OpKind::Move | OpKind::Modify => Command::replace(
                SESSION,
                SeqNo(0),
                &ReplaceOrder {
                    cl_ord_id,
                    orig_cl_ord_id: cl_ord_id,
                    order_id,
                    price: Price(step.price),
                    qty: Qty(step.qty),
                    symbol: SYMBOL,
                    side,
                    time_in_force: TimeInForce::Gtc,
                    exec_inst: exec_inst::REQUEUE,
                    reserved: 0,
                    stop_px: Price(0),
                },
            ),
        };
        self.stamped(command)
    }

    /// Asks for the best price of each side.
    pub(super) fn best_query(&mut self) -> LogRecord {
        let query =
            MarketDataQuery { md_req_id: MdReqId(1), symbol: SYMBOL, depth: 1, reserved: [0; 3] };
        self.stamped(Command::market_data(SESSION, SeqNo(0), &query))
    }

    fn order(&self, step: &Step, side: Side, time_in_force: TimeInForce) -> Command {
        let account = match self.accounts {
            0 if self.checks => account(step.uid, side),
            0 => Account(u32::from(step.uid)),
            all => Account(1 + (step.id.wrapping_mul(0xD1B5_4A32_D192_ED03) >> 32) as u32 % all),
        };
        Command::new_order(
            SESSION,
            SeqNo(0),
            &NewOrder {
                account,
                time_in_force,
                ..NewOrder::limit(ClOrdId(step.id), SYMBOL, side, Qty(step.qty), Price(step.price))
            },
        )
    }

    pub(super) fn stamped(&mut self, mut command: Command) -> LogRecord {
        self.index += 1;
        if command.session == SESSION {
            self.sent += 1;
            command.client_seq = SeqNo(self.sent);
        }
        let time = Nanos(if self.checks { self.index * APART_NS } else { self.index });
        let stamp = Stamp { index: Index(self.index), term: Term(1), time };
        LogRecord { stamp, command }
    }
}

/// The number of accounts; they are numbered from 1.
pub(super) fn accounts(uid_max: u16) -> u32 {
    account(uid_max, Side::Sell).0
}

/// An account that only buys or only sells, so the self-trade check runs at each match and never
/// fires.
fn account(uid: u16, side: Side) -> Account {
    Account(u32::from(uid) * 2 + 1 + u32::from(side == Side::Sell))
}
