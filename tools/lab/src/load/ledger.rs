//! Tracks one session's orders from its reports, and detects contradictions.
//!
//! Inputs -> outputs: submitted messages and received reports -> live orders, a digest of the
//! report stream, the messages in the order of their answers, and descriptions of faults.
//! Invariants checked: report numbers rise by one; every message is answered once, in order; an
//! acknowledged order stays live until a report ends it; an acceptance shows the order as it was
//! sent; an order keeps its OrderID; ExecIDs rise; every fill is within the order's limit and
//! lowers the open quantity exactly; a rollback names every acknowledged message that it undoes.
//! Limits: memory grows with the messages of a run.
//! Not here: combining several sessions (model.rs).

use super::market::Market;
use super::message::Message;
use super::report_digest::ReportDigest;
use gavel_client::{
    Acknowledged, Application, Depth, Notice, NoticeBody, Sequenced, SequencedBody,
};
use gavel_contract::Conventions;
use gavel_types::{
    CancelReason, CancelReject, CancelRejectReason, ClOrdId, ExecCanceled, ExecId, ExecRejected,
    ExecTrade, Index, OrderId, OrderRejectReason, OrderState, Price, Qty, QuoteRejectReason,
    ReportNo, SeqNo, Side, SymbolId,
};
use std::collections::{HashMap, VecDeque};
use std::time::Instant;

/// Most faults whose description is kept. All are counted.
const FAULTS_MAX: usize = 10;

/// An order that is live.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct Live {
    pub(crate) symbol: SymbolId,
    pub(crate) side: Side,
    pub(crate) price: Price,
    /// The total quantity (FIX tag 38).
    pub(crate) qty: Qty,
    pub(crate) leaves: Qty,
    /// `None` for a quote.
    order_id: Option<OrderId>,
}

/// A message that is not answered yet.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Sent {
    pub(crate) seq: SeqNo,
    pub(crate) message: Message,
    /// The scheduled send time.
    pub(crate) intended: Instant,
    /// The time at which the session took the message.
    pub(crate) submitted: Instant,
}

/// A message and the index at which the engine applied it.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Answered {
    pub(crate) index: Index,
    pub(crate) seq: SeqNo,
    pub(crate) message: Message,
    /// The number of the report that answered the message.
    pub(crate) number: u64,
}

/// A live order as it was before a report.
#[derive(Clone, Copy, Debug)]
struct Before {
    number: u64,
    name: u64,
    live: Option<Live>,
}

/// The counts of one session, or the sum over several.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Counts {
    /// Messages that were answered.
    pub answered: u64,
    /// Orders that were accepted.
    pub accepted: u64,
    /// Trades as aggressor: every trade of the venue is counted by one session.
    pub trades: u64,
    pub reports: u64,
    /// Reports that contradict what was received before.
    pub faults: u64,
    /// How many of the `faults` are a reject, or a cancellation by the venue.
    pub refused: u64,
    /// How many of the `refused` are new orders that lacked funds.
    pub unfunded: u64,
    /// Fills that came with their amounts and fee, if the orders name accounts.
    pub settled: u64,
    /// Gaps in the report numbers, and ranges that the engine could no longer retransmit.
    pub gaps: u64,
    /// Reports or answers that came twice.
    pub duplicates: u64,
    /// Acknowledged orders that the engine does not know.
    pub missing: u64,
    /// Acknowledged messages that a rollback named.
    pub rolled_back: u64,
    /// Acknowledged messages that a rollback undid without naming them.
    pub unnamed_rollbacks: u64,
}

/// One session's view of its orders.
#[derive(Default)]
pub(crate) struct Ledger {
    pub(crate) live: HashMap<u64, Live>,
    /// Every change of `live`, in order: a rollback undoes the newest.
    changes: Vec<Before>,
    waiting: VecDeque<Sent>,
    pub(crate) answered: Vec<Answered>,
    next_number: u64,
    last_exec_id: u64,
    pub(crate) digest: ReportDigest,
    /// The venue's optional matching behaviours, as far as its rejects have shown them.
    pub(crate) conventions: Conventions,
    /// A hash of each TrdMatchID, added for an aggressor's fill and subtracted for a resting
    /// order's. The sum is 0 over sessions that trade only with each other.
    pub(crate) match_balance: u64,
    pub(crate) counts: Counts,
    pub(crate) faults: Vec<String>,
    /// The newest answer to a market data query.
    pub(crate) book: Option<Book>,
}

/// The price levels of a book, best first.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(crate) struct Book {
    pub(crate) symbol: SymbolId,
    pub(crate) bids: Vec<(Price, Qty)>,
    pub(crate) asks: Vec<(Price, Qty)>,
}

impl Ledger {
    pub(crate) fn new(digest: ReportDigest) -> Self {
        Self { next_number: 1, digest, ..Self::default() }
    }

    /// Reserves memory for this many messages, and touches every page of it.
    pub(crate) fn reserve(&mut self, messages: usize) {
        fn touch<T>(list: &mut Vec<T>, more: usize) {
            list.reserve(more);
            std::hint::black_box(list.spare_capacity_mut())
                .fill_with(std::mem::MaybeUninit::zeroed);
        }
        touch(&mut self.answered, messages);
        touch(&mut self.changes, 3 * messages);
    }

    /// Drops what only a rollback or a replay of the messages needs.
    pub(crate) fn forget_history(&mut self) {
        self.answered.clear();
        self.changes.clear();
    }

    /// The number of unanswered messages.
    pub(crate) fn waiting(&self) -> usize {
        self.waiting.len()
    }

    pub(crate) fn on_submitted(&mut self, sent: Sent) {
        self.waiting.push_back(sent);
    }

    pub(crate) fn on_lost(&mut self, from: ReportNo, until: ReportNo) {
        self.counts.gaps += 1;
        self.next_number = until.0;
        self.fault(format!("reports {from} to before {until} are lost"));
    }

    /// Undoes everything after report `surviving`, which the engine has lost. `named` are the
    /// acknowledged messages that the engine says are affected.
    ///
    /// The report digest still includes the undone reports, so it must not be compared afterwards.
    pub(crate) fn roll_back(&mut self, surviving: ReportNo, named: &[Acknowledged]) {
        let kept = self.answered.partition_point(|one| one.number <= surviving.0);
        let is_named = |one: &Answered| {
            let name = one.message.name();
            named.iter().any(|named| (named.name, named.report.number.0) == (name, one.number))
        };
        let unnamed = self.answered.drain(kept..).filter(|one| !is_named(one)).count();
        self.counts.rolled_back += named.len() as u64;
        self.counts.unnamed_rollbacks += unnamed as u64;
        while let Some(change) = self.changes.pop_if(|change| change.number > surviving.0) {
            match change.live {
                Some(live) => self.live.insert(change.name, live),
                None => self.live.remove(&change.name),
            };
        }
        self.next_number = surviving.0 + 1;
        self.last_exec_id = 0;
    }

    /// Sets or removes a live order, and returns its previous state.
    fn change(&mut self, name: u64, live: Option<Live>) -> Option<Live> {
        let before = match live {
            Some(live) => self.live.insert(name, live),
            None => self.live.remove(&name),
        };
        self.changes.push(Before { number: self.next_number - 1, name, live: before });
        before
    }

    fn fault(&mut self, what: String) {
        self.counts.faults += 1;
        if self.faults.len() < FAULTS_MAX {
            self.faults.push(what);
        }
    }

    /// Takes the session's next report. Returns the message that it answers, if any.
    pub(crate) fn on_report(&mut self, report: &Sequenced<'_>) -> Option<Sent> {
        if !self.is_next(report.number) {
            return None;
        }
        self.digest.add(report.number, report.body);
        let name = self.apply(&report.body)?;
        let sent = self.answer(report.stamp.index, name)?;
        if let Message::Application(message) = &sent.message
            && !echoes(&report.body, message)
        {
            self.fault(format!("the answer to {name} shows another order than was sent"));
        }
        Some(sent)
    }

    /// As [`Self::on_report`], for a snapshot that comes as an update of its own.
    pub(crate) fn on_depth(&mut self, depth: &Depth) -> Option<Sent> {
        self.is_next(depth.number).then_some(())?;
        self.digest.add_depth(depth);
        let [bids, asks] = [&depth.bids, &depth.asks]
            .map(|side| side.iter().map(|level| (level.price, level.qty)).collect());
        self.book = Some(Book { symbol: depth.symbol, bids, asks });
        self.answer(depth.stamp.index, depth.md_req_id.0)
    }

    /// As [`Self::on_report`], for a notice. The answer to a mass quote makes its quotes live.
    pub(crate) fn on_notice(&mut self, notice: &Notice, market: &Market) -> Option<Sent> {
        self.is_next(notice.number).then_some(())?;
        let NoticeBody::MassQuoteAck(ack) = &notice.body else {
            self.refuse(format!("the venue has sent {:?}", notice.body));
            return None;
        };
        self.digest.add_ack(notice.number, ack);
        let sent = self.answer(notice.stamp.index, ack.quote_id)?;
        let Message::MassQuote(refresh) = sent.message else { return Some(sent) };
        for (entry, reasons) in refresh.entries(market).zip(ack.reasons) {
            for (side, reason) in [Side::Buy, Side::Sell].into_iter().zip(reasons) {
                let symbol = entry.symbol;
                let quote = entry.side(side);
                let (price, qty) = (quote.price, quote.size);
                let live = Live { symbol, side, price, qty, leaves: qty, order_id: None };
                let name = ClOrdId::of_quote(symbol, side).0;
                if reason == QuoteRejectReason::None {
                    self.live.insert(name, live);
                    continue;
                }
                self.live.remove(&name);
                if reason != QuoteRejectReason::PostOnly {
                    self.refuse(format!("a quote in symbol {symbol} was refused: {reason:?}"));
                }
            }
        }
        Some(sent)
    }

    /// Applies a report to the live orders. Returns the id of the message that it answers, if any.
    fn apply(&mut self, body: &SequencedBody<'_>) -> Option<u64> {
        match body {
            // The answer to the mass quote follows, and stands for these.
            SequencedBody::Replaced(exec) if exec.order.cl_ord_id.quote().is_some() => None,
            SequencedBody::Canceled(exec)
                if exec.request_cl_ord_id.quote().is_some()
                    && exec.order.detail == CancelReason::Requested.code() =>
            {
                None
            }
            SequencedBody::New(exec) => {
                self.open(&exec.order);
                self.check_ids(exec.order.cl_ord_id, exec.order.order_id, exec.exec_id);
                self.counts.accepted += 1;
                Some(exec.order.cl_ord_id.0)
            }
            SequencedBody::Trade(exec) => {
                self.check_ids(exec.order.cl_ord_id, exec.order.order_id, exec.exec_id);
                self.trade(exec);
                None
            }
            SequencedBody::Canceled(exec) => {
                self.check_ids(exec.order.cl_ord_id, exec.order.order_id, exec.exec_id);
                self.end(exec.order.cl_ord_id);
                self.is_requested(exec).then_some(exec.request_cl_ord_id.0)
            }
            SequencedBody::Replaced(exec) => {
                self.check_ids(exec.orig_cl_ord_id, exec.order.order_id, exec.exec_id);
                self.end(exec.orig_cl_ord_id);
                self.open(&exec.order);
                Some(exec.order.cl_ord_id.0)
            }
            SequencedBody::CancelReject(reject) => {
                self.cancel_reject(reject);
                Some(reject.cl_ord_id.0)
            }
            SequencedBody::MarketData(snapshot) => {
                let levels = |levels: gavel_client::Levels<'_>| {
                    levels.iter().map(|level| (level.price, level.qty)).collect()
                };
                let bids = levels(snapshot.bids);
                let asks = levels(snapshot.asks);
                self.book = Some(Book { symbol: snapshot.symbol, bids, asks });
                Some(snapshot.md_req_id.0)
            }
            SequencedBody::Rejected(ExecRejected { order, .. }) => {
                let reason = OrderRejectReason::from_code(order.detail);
                self.counts.unfunded +=
                    u64::from(reason == Some(OrderRejectReason::OrderExceedsLimit));
                let reason = reason.map_or(order.detail.to_string(), |it| format!("{it:?}"));
                self.refuse(format!("an order in symbol {} was refused: {reason}", order.symbol));
                Some(order.cl_ord_id.0)
            }
            SequencedBody::BusinessReject(reject) => {
                self.refuse(format!("a message was refused: {:?}", reject.reason));
                Some(reject.ref_id)
            }
            SequencedBody::MassAction(report) => Some(report.cl_ord_id.0),
            SequencedBody::Status(_)
            | SequencedBody::Triggered(_)
            | SequencedBody::Restated(_)
            | SequencedBody::Steering(_) => {
                self.fault("an answer without a request".into());
                None
            }
            SequencedBody::NotApplied(burnt) => {
                let from = burnt.from;
                let count = burnt.count;
                self.fault(format!("{count} messages from {from} were not applied"));
                None
            }
        }
    }

    fn refuse(&mut self, what: String) {
        self.counts.refused += 1;
        self.fault(what);
    }

    /// Checks that ExecIDs rise, and that the live order `name` keeps its OrderID.
    fn check_ids(&mut self, name: ClOrdId, order_id: OrderId, exec_id: ExecId) {
        if std::mem::replace(&mut self.last_exec_id, exec_id.0) >= exec_id.0 {
            self.fault(format!("ExecID {exec_id} is not above the one before it"));
        }
        if self.live.get(&name.0).is_some_and(|live| live.order_id.is_some_and(|id| id != order_id))
        {
            self.fault(format!("order {name} changed its OrderID to {order_id}"));
        }
    }

    /// True if the report answers a cancel or a replace. A cancellation by the venue is a fault.
    fn is_requested(&mut self, exec: &ExecCanceled) -> bool {
        match CancelReason::from_code(exec.order.detail) {
            Some(CancelReason::Requested | CancelReason::ReplacedToFilled) => return true,
            Some(CancelReason::ImmediateOrCancel | CancelReason::MassAction) => {}
            reason => {
                let reason = reason.map_or(exec.order.detail.to_string(), |it| format!("{it:?}"));
                let symbol = exec.order.symbol;
                self.refuse(format!("the venue cancelled an order in symbol {symbol}: {reason}"));
            }
        }
        false
    }

    /// Checks a CancelReject: it is right only for an ended order, or by a venue's convention.
    fn cancel_reject(&mut self, reject: &CancelReject) {
        let orig = reject.orig_cl_ord_id;
        let reason = reject.reason;
        match reason {
            _ if !self.live.contains_key(&orig.0) => {}
            CancelRejectReason::PostOnly => self.conventions.refuse_replace_that_trades = true,
            CancelRejectReason::IncorrectQuantity => {
                self.conventions.refuse_replace_to_filled = true;
            }
            CancelRejectReason::UnknownOrder | CancelRejectReason::TooLateToCancel => {
                self.counts.missing += 1;
                self.fault(format!("live order {orig} was refused a request: {reason:?}"));
            }
            _ => self.refuse(format!("a change of order {orig} was refused: {reason:?}")),
        }
    }

    /// Counts a report. Returns false for a duplicate.
    fn is_next(&mut self, number: ReportNo) -> bool {
        self.counts.reports += 1;
        let number = number.0;
        if number < self.next_number {
            self.counts.duplicates += 1;
            self.fault(format!("report {number} came twice"));
            return false;
        }
        if number > self.next_number {
            self.counts.gaps += 1;
            self.fault(format!("reports {} to {number} are missing", self.next_number));
        }
        self.next_number = number + 1;
        true
    }

    fn answer(&mut self, index: Index, name: u64) -> Option<Sent> {
        match self.waiting.pop_front() {
            Some(sent) if sent.message.name() == name => {
                self.counts.answered += 1;
                let Sent { seq, message, .. } = sent;
                let number = self.next_number - 1;
                self.answered.push(Answered { index, seq, message, number });
                Some(sent)
            }
            other => {
                self.counts.duplicates += 1;
                if let Some(sent) = other {
                    self.waiting.push_front(sent);
                }
                self.fault(format!("an answer to {name}, which is not the next in flight"));
                None
            }
        }
    }

    fn open(&mut self, order: &OrderState) {
        let &OrderState { order_id, cl_ord_id, symbol, side, price, qty, leaves_qty, .. } = order;
        let live = Live { symbol, side, price, qty, leaves: leaves_qty, order_id: Some(order_id) };
        if self.change(cl_ord_id.0, Some(live)).is_some() {
            self.counts.duplicates += 1;
            self.fault(format!("order {cl_ord_id} was accepted twice"));
        }
    }

    fn trade(&mut self, exec: &ExecTrade) {
        let &ExecTrade { order, last_px, last_qty, trd_match_id, .. } = exec;
        let hash = trd_match_id.0.wrapping_mul(0x9E37_79B9_7F4A_7C15).rotate_left(32);
        if order.detail == b'Y' {
            self.counts.trades += 1;
            self.match_balance = self.match_balance.wrapping_add(hash);
        } else {
            self.match_balance = self.match_balance.wrapping_sub(hash);
        }
        let name = order.cl_ord_id;
        let Some(live) = self.live.get(&name.0).copied() else {
            self.fault(format!("order {name} traded, though it is not live"));
            return;
        };
        let leaves = order.leaves_qty;
        let fits = live.leaves.0.checked_sub(last_qty.0) == Some(leaves.0);
        self.change(name.0, (leaves > Qty(0)).then_some(Live { leaves, ..live }));
        if !fits {
            self.fault(format!("order {name} has {} left after {last_qty}", order.leaves_qty));
        }
        if (live.side == Side::Buy) != (last_px < live.price) && last_px != live.price {
            self.fault(format!("order {name} traded at {}, beyond its limit", last_px.decimal()));
        }
    }

    fn end(&mut self, name: ClOrdId) {
        if self.change(name.0, None).is_none() {
            self.fault(format!("order {name} ended, though it is not live"));
        }
    }
}

/// False if an acceptance shows another symbol, side, price or quantity than the message had.
fn echoes(body: &SequencedBody<'_>, message: &Application) -> bool {
    let shown = |order: &OrderState| (order.symbol, order.side, order.price, order.qty);
    match (body, message) {
        (SequencedBody::New(exec), Application::NewOrder(sent)) => {
            shown(&exec.order) == (sent.symbol, sent.side, sent.price, sent.qty)
        }
        (SequencedBody::Replaced(exec), Application::Replace(sent)) => {
            shown(&exec.order) == (sent.symbol, sent.side, sent.price, sent.qty)
        }
        _ => true,
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use gavel_client::{LastReport, Limit};
    use gavel_types::{AckRule, ExecNew, Nanos, OrdStatus, Stamp, Term, TimeInForce, TrdMatchId};
    use gavel_wire::server::Envelope;

    fn report(number: u64, body: SequencedBody<'_>) -> Sequenced<'_> {
        let stamp = Stamp { index: Index(number), term: Term(1), time: Nanos(1) };
        let sender_term = Term(1);
        let commit = Index(number);
        let rule = AckRule::Local;
        let envelope = Envelope { sender_term, commit, rule };
        Sequenced { number: ReportNo(number), stamp, envelope, poss_resend: false, body }
    }

    fn order(name: u64, leaves: u64) -> OrderState {
        OrderState {
            order_id: OrderId(name),
            cl_ord_id: ClOrdId(name),
            price: Price(5),
            qty: Qty(10),
            leaves_qty: Qty(leaves),
            cum_qty: Qty(10 - leaves),
            symbol: SymbolId(1),
            side: Side::Buy,
            ord_status: OrdStatus::New,
            detail: b'N',
            reserved: 0,
        }
    }

    fn new(number: u64, name: u64) -> Sequenced<'static> {
        let exec_id = ExecId(number);
        report(number, SequencedBody::New(ExecNew { order: order(name, 10), exec_id }))
    }

    fn trade(number: u64, name: u64, last_qty: u64, leaves: u64) -> Sequenced<'static> {
        let body = ExecTrade {
            order: order(name, leaves),
            exec_id: ExecId(number),
            last_px: Price(5),
            last_qty: Qty(last_qty),
            trd_match_id: TrdMatchId(1),
        };
        report(number, SequencedBody::Trade(body))
    }

    /// A ledger that waits for the answers to orders 1 and 2.
    fn ledger() -> Ledger {
        let mut ledger = Ledger::new(ReportDigest::new(true));
        for name in 1..=2 {
            let limit = Limit {
                cl_ord_id: ClOrdId(name),
                symbol: SymbolId(1),
                side: Side::Buy,
                price: Price(5),
                qty: Qty(10),
                time_in_force: TimeInForce::Gtc,
            };
            let now = Instant::now();
            let seq = SeqNo(name);
            let message = Application::from(limit).into();
            ledger.on_submitted(Sent { seq, message, intended: now, submitted: now });
        }
        ledger
    }

    fn after(reports: &[Sequenced<'_>]) -> Counts {
        let mut ledger = ledger();
        for report in reports {
            ledger.on_report(report);
        }
        ledger.counts
    }

    #[test]
    fn a_correct_report_stream_has_no_fault() {
        let counts = after(&[new(1, 1), new(2, 2), trade(3, 1, 4, 6), trade(4, 1, 6, 0)]);
        assert_eq!((counts.faults, counts.answered, counts.reports), (0, 2, 4));
    }

    #[test]
    fn a_lost_report_is_a_gap() {
        assert_eq!(after(&[new(1, 1), new(3, 2)]).gaps, 1);
    }

    #[test]
    fn a_repeated_report_is_a_duplicate() {
        assert_eq!(after(&[new(1, 1), new(1, 1)]).duplicates, 1);
    }

    #[test]
    fn an_order_accepted_twice_is_a_duplicate() {
        assert!(after(&[new(1, 1), new(2, 1)]).duplicates > 0);
    }

    #[test]
    fn an_order_that_the_engine_forgot_is_missing() {
        let reject = CancelReject {
            cl_ord_id: ClOrdId(2),
            orig_cl_ord_id: ClOrdId(1),
            order_id: OrderId(0),
            reason: CancelRejectReason::UnknownOrder,
            ord_status: OrdStatus::Rejected,
            response_to: b'1',
            reserved: [0; 5],
        };
        let reject = report(2, SequencedBody::CancelReject(reject));
        assert_eq!(after(&[new(1, 1), reject]).missing, 1);
    }

    /// Order 1 is acknowledged and trades, and order 2 is acknowledged. Then all reports but the
    /// first are rolled back.
    fn rolled_back(named: &[u64]) -> Ledger {
        let mut ledger = ledger();
        for report in [new(1, 1), trade(2, 1, 4, 6), new(3, 2), trade(4, 1, 6, 0)] {
            ledger.on_report(&report);
        }
        let acknowledged = |name: &u64| Acknowledged {
            seq: SeqNo(*name),
            name: *name,
            report: LastReport { term: Term(1), index: Index(3), number: ReportNo(3) },
        };
        let named: Vec<_> = named.iter().map(acknowledged).collect();
        ledger.roll_back(ReportNo(1), &named);
        ledger
    }

    #[test]
    fn a_rollback_takes_back_what_came_after_the_last_surviving_answer() {
        let mut ledger = rolled_back(&[2]);
        let live: Vec<_> = ledger.live.iter().map(|(name, live)| (*name, live.leaves)).collect();
        assert_eq!(live, [(1, Qty(10))]);
        assert_eq!((ledger.counts.rolled_back, ledger.counts.unnamed_rollbacks), (1, 0));
        // The new primary sends the first trade again.
        ledger.on_report(&trade(2, 1, 4, 6));
        assert_eq!((ledger.counts.faults, ledger.live[&1].leaves), (0, Qty(6)));
    }

    #[test]
    fn what_a_rollback_does_not_name_is_counted() {
        let counts = rolled_back(&[]).counts;
        assert_eq!((counts.rolled_back, counts.unnamed_rollbacks), (0, 1));
    }

    #[test]
    fn quantities_that_do_not_add_up_are_faults() {
        assert_eq!(after(&[new(1, 1), trade(2, 1, 4, 5)]).faults, 1);
        assert_eq!(after(&[new(1, 1), trade(2, 1, 10, 0), trade(3, 1, 1, 0)]).faults, 1);
    }

    #[test]
    fn a_wrong_id_price_or_echo_is_a_fault() {
        let spoiled: [fn(&mut ExecNew, &mut ExecTrade); 4] = [
            |_, fill| fill.exec_id = ExecId(1),
            |_, fill| fill.order.order_id = OrderId(9),
            |_, fill| fill.last_px = Price(6),
            |accepted, _| accepted.order.qty = Qty(11),
        ];
        for spoil in spoiled {
            let mut reports = [new(1, 1), trade(2, 1, 4, 6)];
            let [SequencedBody::New(accepted), SequencedBody::Trade(fill)] =
                reports.each_mut().map(|report| &mut report.body)
            else {
                unreachable!("the reports were made so");
            };
            spoil(accepted, fill);
            assert_eq!(after(&reports).faults, 1, "{reports:?}");
        }
    }

    #[test]
    fn any_changed_bit_changes_the_digest_and_the_envelope_does_not() {
        let digest = |report: &Sequenced<'_>| {
            let mut digest = ReportDigest::new(true);
            digest.add(report.number, report.body);
            digest.value()
        };
        let mut elsewhere = new(1, 1);
        elsewhere.envelope.commit = Index(99);
        elsewhere.stamp.index = Index(77);
        elsewhere.poss_resend = true;
        assert_eq!(digest(&new(1, 1)), digest(&elsewhere));
        assert_ne!(digest(&new(1, 1)), digest(&new(2, 1)));
        assert_ne!(digest(&trade(1, 1, 4, 6)), digest(&trade(1, 1, 4, 5)));
    }
}
