//! Checks the replay of a recorded trading day, using only the reports that were received. The
//! script's lines are N (resting order), X (immediate order), M (order that trades and may rest), R
//! (reduce), C (cancel) and B (expected book).
//!
//! Inputs -> outputs: script lines -> messages, each with an expected result; reports -> a tally.
//! Invariants: a line is checked once all reports of its log record have arrived, which the first
//! report of a later record shows. So lines are checked in script order, whatever is in flight.
//! Limits: memory follows messages in flight and orders live.
//! Not here: sending, reading files.

use super::refusal::explained;
use super::script::{Line, NewLine, PRICE_UNIT, Side2};
use gavel_client::{Application, MarketDataSnapshot, Order, Reduce, Sequenced, SequencedBody};
use gavel_lab::requests;
use gavel_types::{
    Account, CancelReason, CancelRejectReason, ClOrdId, ExecCanceled, ExecTrade, Index, OrderId,
    OrderRejectReason, Price, Qty, Side, StpInstruction, SymbolId, TimeInForce, TrdMatchId,
};
use sha2::{Digest, Sha256};
use std::collections::{HashMap, VecDeque};
use std::fmt::Write;

/// Most disagreements that are described in the output.
const EXAMPLES_MAX: usize = 5;

/// The counts of a replay.
#[derive(Clone, Debug, Default, serde::Serialize)]
pub(super) struct Tally {
    /// N, X, M, R and C lines that were sent.
    pub(super) orders: u64,
    /// X and M lines with exactly their fills.
    pub(super) fills_ok: u64,
    /// X and M lines with wrong fills, N and R lines that traded, and unexpected fills.
    pub(super) fills_bad: u64,
    /// B lines with exactly their book.
    pub(super) book_ok: u64,
    /// B lines whose book differs.
    pub(super) book_bad: u64,
    /// R and C lines whose order the engine did not know.
    pub(super) unknown_ids: u64,
    /// Lines that the engine refused for any other reason.
    pub(super) rejects: u64,
    /// Reports received.
    pub(super) reports: u64,
    /// Reports that the engine could no longer retransmit.
    pub(super) reports_lost: u64,
    /// Descriptions of the first disagreements.
    #[serde(skip)]
    pub(super) examples: Vec<String>,
}

impl Tally {
    /// True if every fill and book matched, and nothing was rejected or lost.
    #[must_use]
    pub(super) fn agrees(&self) -> bool {
        let bad = self.fills_bad + self.book_bad + self.unknown_ids;
        bad + self.rejects + self.reports_lost == 0
    }
}

/// The expected result of a message.
#[derive(Debug)]
enum Expect {
    New,
    Immediate(Box<str>),
    Marketable(Box<str>),
    Reduce,
    Cancel,
    Book {
        row: u64,
        asks: Side2,
        bids: Side2,
    },
    /// A query whose answer only shows that all earlier reports have arrived.
    Fence,
}

/// A message that is not answered yet.
#[derive(Debug)]
struct Waiting {
    /// ClOrdID or MDReqID.
    name: u64,
    /// The script's id.
    id: u64,
    expect: Expect,
}

/// A record whose reports are arriving.
#[derive(Debug)]
struct Current {
    index: Index,
    waiting: Waiting,
    leaves: u64,
    fills: String,
    /// The aggressor's report of a trade, until the maker's report arrives.
    half: Option<(TrdMatchId, Price, Qty)>,
    broken: bool,
}

/// An order that is in flight or live.
#[derive(Debug)]
struct Live {
    id: u64,
    side: Side,
}

/// Turns script lines into messages, and checks their reports.
#[derive(Default)]
pub(super) struct Judge {
    symbol: SymbolId,
    is_funded: bool,
    last_name: u64,
    /// Script id -> ClOrdID of its newest order.
    names: HashMap<u64, u64>,
    /// By ClOrdID.
    orders: HashMap<u64, Live>,
    waiting: VecDeque<Waiting>,
    current: Option<Current>,
    pub(super) tally: Tally,
    hash: Sha256,
}

impl Judge {
    pub(super) fn new(symbol: SymbolId, is_funded: bool) -> Self {
        Self { symbol, is_funded, ..Self::default() }
    }

    /// The number of unanswered messages.
    pub(super) fn waiting(&self) -> usize {
        self.waiting.len()
    }

    /// sha256 over the fills of all X and M lines so far, in the order of the script.
    pub(super) fn digest(&self) -> String {
        gavel_text::hex(&self.hash.clone().finalize())
    }

    fn name(&mut self) -> u64 {
        self.last_name += 1;
        self.last_name
    }

    fn wait(&mut self, name: u64, id: u64, expect: Expect) {
        self.waiting.push_back(Waiting { name, id, expect });
    }

    /// Returns the message for an order line, and expects its answer. The caller must send it.
    ///
    /// # Panics
    /// On a B line, which [`Judge::book`] handles.
    pub(super) fn order(&mut self, line: Line) -> Application {
        self.tally.orders += 1;
        match line {
            Line::New(new) => self.new_order(&new, TimeInForce::Gtc, Expect::New),
            Line::Immediate(new, fills) => {
                self.new_order(&new, TimeInForce::Ioc, Expect::Immediate(fills))
            }
            Line::Marketable(new, fills) => {
                self.new_order(&new, TimeInForce::Gtc, Expect::Marketable(fills))
            }
            Line::Reduce { id, by } => self.reduce(id, by),
            Line::Cancel { id } => self.cancel(id),
            Line::Book { .. } => panic!("a B line is a question, not an order"),
        }
    }

    /// The message for a B line.
    pub(super) fn book(
        &mut self,
        row: u64,
        depth: u8,
        (asks, bids): (Side2, Side2),
    ) -> Application {
        let name = self.name();
        self.wait(name, row, Expect::Book { row, asks, bids });
        requests::query(name, self.symbol, depth)
    }

    /// A message whose answer shows that everything before it was received.
    pub(super) fn fence(&mut self) -> Application {
        let name = self.name();
        self.wait(name, 0, Expect::Fence);
        requests::query(name, self.symbol, 1)
    }

    fn new_order(
        &mut self,
        new: &NewLine,
        time_in_force: TimeInForce,
        expect: Expect,
    ) -> Application {
        let name = self.name();
        let price = Price(new.px.saturating_mul(PRICE_UNIT));
        self.names.insert(new.id, name);
        self.orders.insert(name, Live { id: new.id, side: new.side });
        self.wait(name, new.id, expect);
        // A recorded day does not say who owned the orders. All are sent on one session, so
        // self-trade prevention must be off.
        Order::limit(ClOrdId(name), self.symbol, new.side, Qty(new.qty), price)
            .time_in_force(time_in_force)
            .account(if self.is_funded { super::funds::account(name) } else { Account(0) })
            .self_trade(StpInstruction::Allow)
            .into()
    }

    /// A reduce is exact even with fills in flight, and unlike a replace does not depend on a
    /// venue's conventions. It reuses the order's ClOrdID, so every possible answer carries the
    /// same id.
    fn reduce(&mut self, id: u64, by: u64) -> Application {
        let name = self.name_of(id);
        self.wait(name, id, Expect::Reduce);
        let cl_ord_id = ClOrdId(name);
        let symbol = self.symbol;
        let side = self.side_of(name);
        let by = Qty(by);
        let order_id = OrderId(0);
        Reduce { cl_ord_id, orig_cl_ord_id: cl_ord_id, order_id, by, symbol, side }.into()
    }

    fn cancel(&mut self, id: u64) -> Application {
        let orig = self.name_of(id);
        let name = self.name();
        self.wait(name, id, Expect::Cancel);
        requests::cancel(name, ClOrdId(orig), self.symbol, self.side_of(orig))
    }

    fn side_of(&self, name: u64) -> Side {
        self.orders.get(&name).map_or(Side::Buy, |live| live.side)
    }

    /// The ClOrdID of a script's order. For an order that has ended it returns an unused id, so
    /// that the engine itself reports the order as unknown.
    fn name_of(&mut self, id: u64) -> u64 {
        match self.names.get(&id) {
            Some(name) => *name,
            None => self.name(),
        }
    }

    fn forget(&mut self, name: u64) {
        if let Some(live) = self.orders.remove(&name)
            && self.names.get(&live.id) == Some(&name)
        {
            self.names.remove(&live.id);
        }
    }

    fn note(&mut self, example: impl FnOnce() -> String) {
        if self.tally.examples.len() < EXAMPLES_MAX {
            self.tally.examples.push(example());
        }
    }

    /// Counts reports that the engine can no longer retransmit.
    pub(super) fn on_lost(&mut self, count: u64) {
        self.tally.reports_lost += count;
        self.note(|| format!("{count} reports were lost"));
    }

    /// Takes the session's next report.
    pub(super) fn on_report(&mut self, report: &Sequenced<'_>) {
        self.tally.reports += 1;
        let index = report.stamp.index;
        if self.current.as_ref().is_some_and(|current| current.index != index) {
            self.settle();
        }
        match &report.body {
            SequencedBody::New(exec) => {
                self.begin(index, exec.order.cl_ord_id.0, exec.order.leaves_qty.0);
            }
            SequencedBody::Rejected(exec) => {
                let name = exec.order.cl_ord_id.0;
                self.begin(index, name, exec.order.qty.0);
                match OrderRejectReason::from_code(exec.order.detail) {
                    Some(reason) => self.refused(reason),
                    None => self.refused(exec.order.detail),
                }
                self.forget(name);
            }
            SequencedBody::Trade(exec) => self.on_trade(exec),
            SequencedBody::Canceled(exec) => self.on_canceled(index, exec),
            SequencedBody::Replaced(exec) => {
                self.begin(index, exec.order.cl_ord_id.0, exec.order.leaves_qty.0);
            }
            SequencedBody::CancelReject(reject) => {
                self.begin(index, reject.cl_ord_id.0, 0);
                let is_gone = reject.reason == CancelRejectReason::TooLateToCancel;
                if is_gone || reject.reason == CancelRejectReason::UnknownOrder {
                    self.tally.unknown_ids += 1;
                    let id = self.current.as_ref().map_or(0, |current| current.waiting.id);
                    self.note(|| format!("order {id} is not live in the engine"));
                } else {
                    self.refused(reject.reason);
                }
            }
            SequencedBody::BusinessReject(reject) => {
                self.begin(index, reject.ref_id, 0);
                self.refused(reject.reason);
                self.forget(reject.ref_id);
            }
            SequencedBody::MarketData(snapshot) => self.on_book(index, snapshot),
            SequencedBody::MassAction(_)
            | SequencedBody::Status(_)
            | SequencedBody::Triggered(_)
            | SequencedBody::Restated(_)
            | SequencedBody::Steering(_) => {
                self.note(|| "an answer without a request".into());
            }
            SequencedBody::NotApplied(burnt) => {
                self.tally.rejects += burnt.count;
                self.note(|| format!("{} messages from {} never arrived", burnt.count, burnt.from));
            }
        }
    }

    /// Starts checking a log record, whose first report must answer the oldest waiting message.
    fn begin(&mut self, index: Index, name: u64, leaves: u64) {
        let is_next = self.waiting.front().is_some_and(|first| first.name == name);
        if !is_next {
            self.tally.fills_bad += 1;
            return self.note(|| format!("a report names {name}, which is not the next in flight"));
        }
        let Some(waiting) = self.waiting.pop_front() else { return };
        let fills = String::new();
        let half = None;
        let broken = false;
        self.current = Some(Current { index, waiting, leaves, fills, half, broken });
    }

    /// Counts a reject of the current message.
    fn refused(&mut self, reason: impl std::fmt::Debug) {
        self.tally.rejects += 1;
        let Some(current) = &mut self.current else { return };
        current.broken = true;
        let id = current.waiting.id;
        self.note(|| {
            let reason = format!("{reason:?}");
            format!("the line of {id} was refused ({reason}){}", explained(&reason))
        });
    }

    fn on_trade(&mut self, exec: &ExecTrade) {
        let name = exec.order.cl_ord_id.0;
        let matched = (exec.trd_match_id, exec.last_px, exec.last_qty);
        let maker = self.orders.get(&name).map(|live| live.id);
        let fits = match &mut self.current {
            None => false,
            Some(current) if exec.order.detail == b'Y' => {
                current.leaves = exec.order.leaves_qty.0;
                let fits = current.waiting.name == name && current.half.is_none();
                current.half = Some(matched);
                fits
            }
            Some(current) => {
                if !current.fills.is_empty() {
                    current.fills.push('|');
                }
                let id = maker.map_or_else(|| "?".into(), |id| id.to_string());
                let px = show_price(exec.last_px);
                let _ = write!(current.fills, "{id}:{}:{px}", exec.last_qty);
                current.half.take() == Some(matched)
            }
        };
        if exec.order.leaves_qty == Qty(0) {
            self.forget(name);
        }
        if !fits {
            match &mut self.current {
                Some(current) => current.broken = true,
                None => self.tally.fills_bad += 1,
            }
            self.note(|| format!("an unexpected fill: {exec:?}"));
        }
    }

    fn on_canceled(&mut self, index: Index, exec: &ExecCanceled) {
        if CancelReason::from_code(exec.order.detail) != Some(CancelReason::ImmediateOrCancel) {
            self.begin(index, exec.request_cl_ord_id.0, 0);
        }
        self.forget(exec.order.cl_ord_id.0);
    }

    fn on_book(&mut self, index: Index, snapshot: &MarketDataSnapshot<'_>) {
        self.begin(index, snapshot.md_req_id.0, 0);
        let Some(Current { waiting: Waiting { expect, .. }, .. }) = &self.current else { return };
        let Expect::Book { row, asks, bids } = expect else { return };
        let levels = |side: &Side2, got: gavel_client::Levels<'_>| {
            let want = side.iter().map(|(px, qty)| (px.saturating_mul(PRICE_UNIT), *qty));
            want.eq(got.iter().map(|level| (level.price.0, level.qty.0)))
        };
        if levels(asks, snapshot.asks) && levels(bids, snapshot.bids) {
            self.tally.book_ok += 1;
        } else {
            self.tally.book_bad += 1;
            let example = format!("row {row} wants asks {asks:?} and bids {bids:?}");
            self.note(|| example);
        }
    }

    /// Checks the current record, once all its reports have arrived.
    fn settle(&mut self) {
        let Some(current) = self.current.take() else { return };
        let Current { waiting, leaves, fills, half, broken, .. } = current;
        let unbroken = !broken && half.is_none();
        let (want, done) = match &waiting.expect {
            Expect::Immediate(want) => (want, leaves == 0),
            Expect::Marketable(want) => (want, true),
            Expect::New | Expect::Reduce | Expect::Cancel => {
                if !fills.is_empty() || half.is_some() {
                    self.tally.fills_bad += 1;
                    self.note(|| format!("the line of {} traded {fills}", waiting.id));
                }
                return;
            }
            Expect::Book { .. } | Expect::Fence => return,
        };
        self.hash.update(format!("{} {fills}\n", waiting.id));
        if unbroken && done && fills == **want {
            self.tally.fills_ok += 1;
        } else {
            self.tally.fills_bad += 1;
            self.note(|| {
                format!("order {} wants {want}, got {fills} and has {leaves} left", waiting.id)
            });
        }
    }

    /// Checks the last record, and counts every unanswered message as wrong.
    pub(super) fn finish(&mut self) {
        self.settle();
        while let Some(waiting) = self.waiting.pop_front() {
            match waiting.expect {
                Expect::Immediate(_) | Expect::Marketable(_) => self.tally.fills_bad += 1,
                Expect::Book { .. } => self.tally.book_bad += 1,
                _ => self.tally.rejects += 1,
            }
            self.note(|| format!("the line of {} was never answered", waiting.id));
        }
    }
}

/// Formats a price in the script's unit. A fraction of that unit is kept, so that it cannot match
/// an expected price.
fn show_price(price: Price) -> String {
    match (price.0 / PRICE_UNIT, price.0 % PRICE_UNIT) {
        (whole, 0) => whole.to_string(),
        (whole, rest) => format!("{whole}+{rest}e-9"),
    }
}
