//! Turns reports into events. A report does not repeat its order's account and terms, so they are
//! kept for each live order.

use super::report_buffer::{EveryReport, Spool};
use super::time_priority::{Priorities, Priority};
use super::{BATCH_EVENTS, Batch, Detail, Event, LABELS_MAX, Reason, entered_order, moves_orders};
use crate::export::{FixOrders, csv_name};
use crate::replay::{History, Player, Replayed};
use anyhow::{Result, anyhow};
use gavel_book::{Book, OrderTerms};
use gavel_contract::{FeedSource, Machine, Plan, SymbolState, VenueMachine};
use gavel_fix::{Identified, Refused};
use gavel_pipeline::trades::SymbolNames;
use gavel_session::Sessioned;
use gavel_types::{
    Account, Body, CancelReason, CancelReject, ClOrdId, CommandKind, LogRecord, NewOrder,
    OrdStatus, OrderId, OrderState, Price, Qty, Report, ReportBody, SessionSlot, Side, SymbolId,
    TradingPhase, TrdMatchId, exec_inst,
};
use gavel_wire::client::template_of;
use rustc_hash::FxHashMap;
use std::collections::HashMap;
use std::sync::mpsc::{Receiver, SyncSender};

type State = Sessioned<Book>;

const DAY_NS: u64 = 86_400_000_000_000;

pub(super) struct Tracker<'a> {
    history: &'a History,
    look_back_days: u16,
    fix: FixOrders<'a>,
    priorities: Priorities,
    /// The indicative price and volume that were last computed in the present record.
    indicative: Option<(SymbolId, Option<(Price, Qty)>)>,
    /// The instruments by name, once a refused FIX request has needed them.
    by_name: Option<HashMap<String, SymbolId>>,
    /// The terms of each live order, and the scale of its quantities.
    live: FxHashMap<OrderId, (OrderTerms, u8)>,
    /// The number of each sender's label (see [`Batch`]), by session digest, key and account. This
    /// map and the next use a keyed hash, because clients could choose ids that collide.
    parties: HashMap<(u64, u64, Account), u32>,
    instruments: HashMap<SymbolId, u32>,
    names: SymbolNames,
    /// The revision of the reference data from which the cached labels were made.
    revision: u64,
    /// The newest trade that had an aggressor.
    aggressed: Option<TrdMatchId>,
    /// The instrument whose continuous trading the present record's order has ended.
    interrupted: Option<SymbolId>,
    reports: Spool,
    batch: Batch,
    full: SyncSender<Batch>,
    empty: Receiver<Batch>,
}

/// What a report says of an order.
struct Step {
    code: &'static [u8; 4],
    order: OrderState,
    reason: Reason,
    detail: Detail,
}

impl Player for Tracker<'_> {
    fn restored(&mut self, state: &Replayed) {
        self.fix.restored(state);
        self.priorities.restored(state);
    }

    fn pass(&mut self, record: &LogRecord, machine: &mut State) -> Result<()> {
        self.fix.before(record, machine);
        self.priorities.before(record, machine.machine());
        let read = |report: &Report| {
            self.identify(record, report);
            self.priorities.read(record, report);
        };
        machine.apply_whole(record, &mut EveryReport(read));
        self.priorities.after(record, machine.machine());
        Ok(())
    }

    fn begin(&mut self, machine: &State, plan: &Plan) -> Result<()> {
        self.fix.complete(machine);
        self.priorities.complete(self.history, u64::from(self.look_back_days) * DAY_NS);
        self.names = SymbolNames::new(&plan.book.symbols);
        self.read_book(machine.machine());
        self.send(true)
    }

    fn play(&mut self, record: &LogRecord, machine: &mut State) -> Result<()> {
        let mut reports = std::mem::take(&mut self.reports);
        self.fix.before(record, machine);
        self.priorities.before(record, machine.machine());
        self.indicative = None;
        let symbol = match record.command.parse() {
            Ok(Body::NewOrder(order)) => Some(order.symbol),
            Ok(Body::Replace(order)) => Some(order.symbol),
            _ => None,
        };
        let before = symbol.and_then(|it| machine.machine().symbol_state(it));
        let symbol =
            symbol.filter(|_| before.is_some_and(|it| it.phase == TradingPhase::Continuous));
        machine.apply_whole(record, &mut reports);
        self.interrupted = symbol.filter(|it| machine.machine().is_interrupted(*it));
        let revision = machine.reference_data().revision();
        if std::mem::replace(&mut self.revision, revision) != revision {
            self.send(true)?;
        }
        let mut nth = 0;
        reports.drain(|report| {
            let fix = self.identify(record, report);
            let priority = self.priorities.read(record, report);
            let step = match fix.as_ref().and_then(|it| it.refused.as_ref()) {
                Some(refused) => Some(self.refusal(refused, machine)),
                None => self.step(record, report),
            };
            let Some(step) = step else { return Ok(()) };
            nth += 1;
            self.add((record, nth), report, (&step, fix, priority), machine);
            let has_many = self.parties.len() + self.instruments.len() >= LABELS_MAX;
            if has_many || self.batch.events.len() >= BATCH_EVENTS {
                self.send(has_many)?;
            }
            Ok(())
        })?;
        self.reports = reports;
        self.priorities.after(record, machine.machine());
        if moves_orders(record) {
            self.read_book(machine.machine());
            self.send(true)?;
        }
        Ok(())
    }
}

impl<'a> Tracker<'a> {
    pub(super) fn new(
        history: &'a History,
        look_back_days: u16,
        full: SyncSender<Batch>,
        empty: Receiver<Batch>,
    ) -> Self {
        Self {
            history,
            look_back_days,
            fix: FixOrders::new(history),
            priorities: Priorities::default(),
            indicative: None,
            by_name: None,
            live: FxHashMap::default(),
            parties: HashMap::new(),
            instruments: HashMap::new(),
            names: SymbolNames::default(),
            revision: 0,
            aggressed: None,
            interrupted: None,
            reports: Spool::default(),
            batch: Batch::default(),
            full,
            empty,
        }
    }

    pub(super) fn finish(mut self) -> Result<()> {
        self.send(true)
    }

    /// What a FIX session's memos add to a report. A mass quote's unsent reports have no number,
    /// and are not among those that the memos describe.
    fn identify(&mut self, record: &LogRecord, report: &Report) -> Option<Identified> {
        let is_unsent =
            report.number.0 == 0 && matches!(record.command.parse(), Ok(Body::MassQuote(_)));
        if is_unsent { None } else { self.fix.read(report) }
    }

    fn read_book(&mut self, book: &Book) {
        self.live.clear();
        book.audit(0..u32::MAX, |order| {
            let scale = book.symbol_state(order.symbol).map_or(0, |it| it.definition.qty_scale);
            self.live.extend(book.order_terms(order.id).map(|terms| (order.id, (terms, scale))));
        });
    }

    fn send(&mut self, forgets_labels: bool) -> Result<()> {
        if forgets_labels {
            (self.parties, self.instruments, self.by_name) = Default::default();
        }
        let next = self.empty.try_recv().unwrap_or_default();
        let batch = Batch { forgets_labels, ..std::mem::replace(&mut self.batch, next) };
        self.full.send(batch).map_err(|_| anyhow!("the output has ended"))
    }

    fn refusal(&mut self, refused: &Refused, machine: &State) -> Step {
        let by_name = self.by_name.get_or_insert_with(|| {
            let symbols = (0..).map_while(|nth| machine.machine().nth_symbol(nth));
            symbols.map(|id| (self.names.of(machine, id).as_str().into(), id)).collect()
        });
        let symbol = by_name.get(&refused.symbol()).copied().unwrap_or(SymbolId(u32::MAX));
        let change = if refused.is_cancel() { b"CARJ" } else { b"RERJ" };
        Step {
            code: if refused.is_order() { b"REMO" } else { change },
            order: OrderState { order_id: refused.order_id, ..blank(symbol, Side::Buy) },
            reason: Reason::None,
            detail: Detail::None,
        }
    }

    fn step(&mut self, record: &LogRecord, report: &Report) -> Option<Step> {
        let step = |code, order| Step { code, order, reason: Reason::None, detail: Detail::None };
        let is_own = record.command.session == report.session;
        Some(match report.parse().ok()? {
            ReportBody::New(body) => step(b"NEWO", body.order),
            ReportBody::Triggered(body) => step(b"TRIG", body.order),
            ReportBody::Replaced(body) => step(b"REME", body.order),
            ReportBody::Restated(body) => step(b"REMA", body.order),
            ReportBody::Trade(body) => {
                let id = body.trd_match_id;
                let is_aggressor = body.order.detail == b'Y';
                if is_aggressor {
                    self.aggressed = Some(id);
                }
                let is_aggressor = (self.aggressed == Some(id)).then_some(is_aggressor);
                let code =
                    if body.order.ord_status == OrdStatus::Filled { b"FILL" } else { b"PARF" };
                let price = body.last_px;
                let qty = body.last_qty;
                Step {
                    detail: Detail::Fill { id, price, qty, is_aggressor },
                    ..step(code, body.order)
                }
            }
            ReportBody::Canceled(body) => {
                let code = cancel_code(body.order.detail, is_own);
                let reason = match body {
                    _ if body.lacks_funds() => Reason::InsufficientFunds,
                    _ if body.is_for_protection() => Reason::Protection,
                    _ => Reason::Cancel(body.order.detail),
                };
                Step { reason, ..step(code, body.order) }
            }
            ReportBody::Rejected(body) => {
                Step { reason: Reason::Reject(body.order.detail), ..step(b"REMO", body.order) }
            }
            ReportBody::BusinessReject(body) => {
                let (order, detail) = match record.command.parse() {
                    Ok(Body::NewOrder(order)) => (asked(order), Detail::None),
                    Ok(Body::Rejected(it))
                        if Some(it.ref_template) == template_of(CommandKind::NewOrder) =>
                    {
                        let unknown = blank(SymbolId(u32::MAX), Side::Buy);
                        (OrderState { cl_ord_id: ClOrdId(it.ref_id), ..unknown }, Detail::Unread)
                    }
                    _ => return None,
                };
                Step {
                    reason: Reason::Business(body.reason.code()),
                    detail,
                    ..step(b"REMO", order)
                }
            }
            ReportBody::CancelReject(body) => {
                let code = if body.response_to == b'1' { b"CARJ" } else { b"RERJ" };
                let reason = Reason::CancelReject(body.reason.code());
                Step { reason, ..step(code, named(record, body)?) }
            }
            _ => return None,
        })
    }

    fn add(
        &mut self,
        (record, nth): (&LogRecord, u32),
        report: &Report,
        (step, fix, priority): (&Step, Option<Identified>, Option<Priority>),
        machine: &State,
    ) {
        let Step { code, order, reason, mut detail } = *step;
        let slot = report.session;
        let book = machine.machine();
        let session = &machine.sessions()[slot.0 as usize];
        let state = book.symbol_state(order.symbol);
        let has_ended = order.leaves_qty == Qty(0);
        let entered = matches!(code, b"NEWO" | b"REMO").then(|| entered_order(record, &order));
        let known = match (code, record.command.parse(), &entered.flatten()) {
            (.., Some(new)) => {
                detail = Detail::Entry { min_qty: new.min_qty, stp: new.stp };
                let account =
                    if new.account == Account(0) { session.default_account } else { new.account };
                let scale = state.map_or(0, |state| state.definition.qty_scale);
                let scale = new.mark().qty_scale().filter(|_| code == b"REMO").unwrap_or(scale);
                let known = (OrderTerms { account, ..OrderTerms::of(new) }, scale);
                self.live.extend((!has_ended).then_some((order.order_id, known)));
                Some(known)
            }
            (b"REME", Ok(Body::Replace(asked)), _) => {
                self.live.get_mut(&order.order_id).map(|known| {
                    known.0.replace(asked);
                    *known
                })
            }
            (b"CARJ" | b"RERJ", ..) => None,
            _ if has_ended => self.live.remove(&order.order_id),
            _ => self.live.get(&order.order_id).copied(),
        };
        let account = known.map_or(Account(0), |(terms, _)| terms.account);
        let (party, instrument) = self.labels(machine, slot, account, order.symbol);
        let is_for_close = known.is_some_and(|(terms, _)| terms.auction == exec_inst::AT_CLOSE);
        let phase = match code {
            b"TRIG" if is_for_close => Some(TradingPhase::ClosingAuction),
            b"REMA" if priority.is_some_and(|it| it.is_repriced) => book.uncrossed_in(order.symbol),
            _ => state.and_then(|state| self.phase_of(step, state.phase, book)),
        };
        let has_its_phase = match phase {
            None | Some(TradingPhase::Halt | TradingPhase::Closed) => false,
            Some(phase) => !is_for_close || phase == TradingPhase::ClosingAuction,
        };
        let indicative = state.and_then(|state| self.indicative(&state, book));
        self.batch.events.push(Event {
            time: record.stamp.time,
            index: record.stamp.index,
            nth,
            code: *code,
            reason,
            party,
            instrument,
            phase,
            qty_scale: known.map_or(0, |(_, scale)| scale),
            order,
            terms: known.map(|(terms, _)| terms),
            detail,
            is_active: priority.map(|it| has_its_phase && !has_ended && !it.place.awaits_trigger),
            priority_time: priority.and_then(|it| it.time),
            // A FIX gateway logs its refusal as a memo, whose report has no receive time.
            received: match report.parse() {
                Ok(ReportBody::Memo(_)) => record.command.received,
                _ => report.received(),
            },
            indicative,
            fix: fix.map(Box::new),
        });
    }

    fn indicative(&mut self, state: &SymbolState, book: &Book) -> Option<(Price, Qty, u8)> {
        let symbol = state.phase.is_collecting().then_some(state.definition.symbol)?;
        self.indicative.take_if(|(known, _)| *known != symbol);
        let find = || (symbol, book.indicative(symbol, true).map(|it| (it.price, it.paired)));
        let (price, qty) = self.indicative.get_or_insert_with(find).1?;
        Some((price, qty, state.definition.qty_scale))
    }

    /// The phase in which a step happened. `after` is its instrument's after the whole record.
    fn phase_of(&self, step: &Step, after: TradingPhase, book: &Book) -> Option<TradingPhase> {
        let is_cause = self.interrupted == Some(step.order.symbol);
        match step.detail {
            Detail::Fill { is_aggressor: None, .. } => book.uncrossed_in(step.order.symbol),
            Detail::Fill { .. } => Some(TradingPhase::Continuous),
            _ if is_cause || step.code == b"TRIG" => Some(TradingPhase::Continuous),
            _ => Some(after),
        }
    }

    /// The numbers of the sender's and the instrument's labels (see [`Batch`]), made on first use.
    fn labels(
        &mut self,
        machine: &State,
        slot: SessionSlot,
        account: Account,
        symbol: SymbolId,
    ) -> (u32, u32) {
        let session = &machine.sessions()[slot.0 as usize];
        let next = (self.parties.len() + self.instruments.len()) as u32;
        let party =
            *self.parties.entry((session.key, session.key_id, account)).or_insert_with(|| {
                // An administrator's key has no firm, and may name any firm's account.
                let firms = [session.firm, machine.machine().firm_of(account)];
                let firm = firms.into_iter().find_map(|firm| machine.reference_data().firm(firm));
                let firm = firm.as_ref().map_or("", |firm| firm.name.as_str());
                let shown = |id: u64| if id == 0 { String::new() } else { id.to_string() };
                let account = shown(account.0.into());
                let key = shown(session.key_id);
                let label = format!("{},{account},{key},{},", csv_name(firm), session.uuid);
                self.batch.labels.push(label.into_bytes());
                next
            });
        let next = (self.parties.len() + self.instruments.len()) as u32;
        let instrument = *self.instruments.entry(symbol).or_insert_with(|| {
            let name = self.names.of(machine, symbol);
            self.batch.labels.push(format!("{},{symbol},", csv_name(name.as_str())).into_bytes());
            next
        });
        (party, instrument)
    }
}

/// The RTS 24 event code of a cancel: by the firm (CAME), by expiry (EXPI) or by the venue (CAMO).
fn cancel_code(reason: u8, is_own_request: bool) -> &'static [u8; 4] {
    use CancelReason as Why;
    match Why::from_code(reason) {
        Some(Why::Requested | Why::ReplacedToFilled) if is_own_request => b"CAME",
        // A mass cancel is always asked for by the order's own firm, even if a later timer record
        // cancels the order.
        Some(Why::MassAction) => b"CAME",
        Some(Why::Expired | Why::ImmediateOrCancel | Why::FillOrKill) => b"EXPI",
        _ => b"CAMO",
    }
}

/// An order that was refused before it reached the book.
fn asked(order: &NewOrder) -> OrderState {
    let NewOrder { cl_ord_id, price, qty, symbol, side, .. } = *order;
    OrderState { cl_ord_id, price, qty, ..blank(symbol, side) }
}

/// The order that a refused request names.
fn named(record: &LogRecord, reject: &CancelReject) -> Option<OrderState> {
    let order = match record.command.parse().ok()? {
        Body::Cancel(it) => blank(it.symbol, it.side),
        Body::Replace(it) => blank(it.symbol, it.side),
        Body::Reduce(it) => blank(it.symbol, it.side),
        Body::MassQuote(_) => reject.cl_ord_id.quote().map(|(symbol, side)| blank(symbol, side))?,
        _ => return None,
    };
    Some(OrderState { order_id: reject.order_id, cl_ord_id: reject.orig_cl_ord_id, ..order })
}

fn blank(symbol: SymbolId, side: Side) -> OrderState {
    OrderState {
        order_id: OrderId(0),
        cl_ord_id: Default::default(),
        price: Price::NULL,
        qty: Qty(0),
        leaves_qty: Qty(0),
        cum_qty: Qty(0),
        symbol,
        side,
        ord_status: OrdStatus::Rejected,
        detail: 0,
        reserved: 0,
    }
}
