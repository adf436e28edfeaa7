//! Translates between the benchmark and the book.
//!
//! Inputs -> outputs: messages -> log records; the book's reports -> the benchmark's.
//! Invariants: every report and every answer to a query comes from the book.
//! Limits: [`IDS_MAX`], [`ORDERS_MAX`].
//! Not here: the C interface.

use crate::queue::{Entry, Queue};
use crate::{Message, Order};
use gavel_book::Book;
use gavel_contract::{BookPlan, Machine, Outbox, StepResult, SymbolSpec};
use gavel_types::{
    Account, CancelOrder, ClOrdId, Command, ExecTrade, Index, LogRecord, MdLevel, Nanos, NewOrder,
    OrdType, OrderId, Price, Qty, ReplaceOrder, Report, ReportKind, SeqNo, SessionSlot, SetPhase,
    Side, Stamp, StpInstruction, SymbolId, Term, TimeInForce, TradingPhase, exec_inst,
};
use std::mem::offset_of;

// Kinds of message.
pub const NEW: u8 = 0;
pub const CANCEL: u8 = 1;
pub const MODIFY: u8 = 2;

// Kinds of report.
const ORDER_ACK: u8 = 0;
const TRADE: u8 = 1;
const CANCEL_ACK: u8 = 2;
const MODIFY_ACK: u8 = 3;
const CANCEL_REJECT: u8 = 4;
const MODIFY_REJECT: u8 = 5;

/// Order ids are below this; a scenario uses a million.
const IDS_MAX: usize = 1 << 22;
/// Most live orders; the scenario `static` needs more than half.
const ORDERS_MAX: u32 = 1 << 16;

const SYMBOL: SymbolId = SymbolId(1);
const SESSION: SessionSlot = SessionSlot(0);

pub struct Engine {
    book: Book,
    reports: Reports,
    index: u64,
    /// FIX wants the side in a cancel; the benchmark's has none.
    sells: IdSet,
    levels: Vec<MdLevel>,
}

impl Engine {
    pub fn new(queue: &'static Queue) -> Self {
        let symbols = vec![SymbolSpec {
            symbol: SYMBOL,
            name: "BENCH".to_owned(),
            tick: Price(1),
            lot: Qty(1),
            price_min: Price(1),
            price_max: Price(1 << 40),
            qty_max: Qty(u64::from(u32::MAX)),
            qty_scale: 0,
            stp: StpInstruction::Allow,
            protection: Price(0),
        }];
        let mut book = Book::new(&BookPlan { symbols, ..BookPlan::for_orders(ORDERS_MAX) });
        let partly_filled = IdSet::new();
        let mut reports = Reports { queue, kind: NEW, id: 0, sequence: 0, partly_filled };
        let open = SetPhase {
            request_id: 1,
            reference: Price::NULL,
            symbol: SYMBOL,
            phase: TradingPhase::Continuous,
            reserved: [0; 3],
        };
        book.apply_whole(&record(1, Command::set_phase(SESSION, SeqNo(0), &open)), &mut reports);
        let levels = vec![MdLevel { price: Price(0), qty: Qty(0) }; ORDERS_MAX as usize];
        Self { book, reports, index: 1, sells: IdSet::new(), levels }
    }

    #[inline(never)]
    pub fn apply(&mut self, messages: &[Message]) {
        for Message { kind, order } in messages {
            self.reports.kind = *kind;
            self.reports.id = order.target.id;
            self.reports.sequence = order.target.sequence;
            match *kind {
                NEW => self.enter(order),
                CANCEL => self.cancel(order.target.id),
                _ => self.replace(order),
            }
        }
    }

    #[inline(always)]
    fn enter(&mut self, order: &Order) {
        self.sells.set(order.target.id, order.side != 0);
        let order = NewOrder {
            cl_ord_id: ClOrdId(order.target.id),
            price: Price(order.price),
            qty: Qty(order.qty.into()),
            min_qty: Qty(0),
            display_qty: Qty(0),
            stop_px: Price::NULL,
            expire_time: Nanos(0),
            stp_id: 0,
            symbol: SYMBOL,
            account: Account(1),
            side: side(order.side != 0),
            ord_type: OrdType::Limit,
            time_in_force: if order.ioc == 0 { TimeInForce::Gtc } else { TimeInForce::Ioc },
            stp: StpInstruction::Default,
            exec_inst: 0,
            reserved: [0; 3],
            budget: 0,
        };
        self.execute(Command::new_order(SESSION, SeqNo(0), &order));
    }

    #[inline(always)]
    fn cancel(&mut self, id: u64) {
        let cancel = CancelOrder {
            cl_ord_id: ClOrdId(id),
            orig_cl_ord_id: ClOrdId(id),
            order_id: OrderId(0),
            symbol: SYMBOL,
            side: side(self.sells.contains(id)),
            reserved: [0; 3],
        };
        self.execute(Command::cancel(SESSION, SeqNo(0), &cancel));
    }

    #[inline(always)]
    fn replace(&mut self, order: &Order) {
        let id = ClOrdId(order.target.id);
        // FIX's quantity includes what has filled; the benchmark's does not.
        let mut qty = Qty(order.qty.into());
        if self.reports.partly_filled.contains(id.0) {
            qty.0 += self.book.order_state(SESSION, id).map_or(0, |state| state.cum_qty.0);
        }
        let replace = ReplaceOrder {
            cl_ord_id: id,
            orig_cl_ord_id: id,
            order_id: OrderId(0),
            price: Price(order.price),
            qty,
            symbol: SYMBOL,
            side: side(order.side != 0),
            time_in_force: TimeInForce::Gtc,
            exec_inst: exec_inst::REQUEUE,
            reserved: 0,
            stop_px: Price(0),
        };
        self.execute(Command::replace(SESSION, SeqNo(0), &replace));
    }

    #[inline(always)]
    fn execute(&mut self, command: Command) {
        self.index += 1;
        let mut progress = self.book.apply(&record(self.index, command), &mut self.reports);
        while progress == StepResult::Paused {
            progress = self.book.resume(&mut self.reports);
        }
    }

    pub fn best(&mut self, side: Side) -> Option<i64> {
        let count = self.book.depth(SYMBOL, side, &mut self.levels[..1])?;
        self.levels[..count].first().map(|level| level.price.0)
    }

    pub fn depth_at(&mut self, price: i64, side: Side) -> u64 {
        let count = self.book.depth(SYMBOL, side, &mut self.levels).unwrap_or(0);
        let level = self.levels[..count].iter().find(|level| level.price.0 == price);
        level.map_or(0, |level| level.qty.0)
    }
}

pub fn side(is_sell: bool) -> Side {
    if is_sell { Side::Sell } else { Side::Buy }
}

#[inline(always)]
fn record(index: u64, command: Command) -> LogRecord {
    LogRecord { stamp: Stamp { index: Index(index), term: Term(1), time: Nanos(index) }, command }
}

/// The book's outbox, with the kind, order id and sequence number of the current message.
struct Reports {
    queue: &'static Queue,
    kind: u8,
    id: u64,
    sequence: u64,
    partly_filled: IdSet,
}

impl Outbox for Reports {
    #[inline(always)]
    fn free(&self) -> usize {
        usize::MAX
    }

    /// Fields are read by offset, so that the compiler never builds the report in memory. Every
    /// execution report begins as a trade does.
    #[inline(always)]
    fn push(&mut self, report: Report) {
        let number = |at: usize| {
            report.body[at..].first_chunk().map_or(0, |bytes| u64::from_le_bytes(*bytes))
        };
        let order = Entry {
            side: u8::from(report.body[offset_of!(ExecTrade, order.side)] == Side::Sell.code()),
            sequence: self.sequence,
            id: number(offset_of!(ExecTrade, order.cl_ord_id)),
            price: number(offset_of!(ExecTrade, order.price)) as i64,
            qty: number(offset_of!(ExecTrade, order.leaves_qty)) as u32,
            ..Entry::default()
        };
        let entry = match ReportKind::from_code(report.kind) {
            Some(ReportKind::New) => Entry { kind: ORDER_ACK, ..order },
            Some(ReportKind::Replaced) => Entry { kind: MODIFY_ACK, ..order },
            Some(ReportKind::Canceled) => Entry { kind: CANCEL_ACK, ..order },
            Some(ReportKind::Trade) => {
                self.partly_filled.set(order.id, order.qty != 0);
                // Gavel reports a trade to both orders, the benchmark once.
                if order.id == self.id {
                    return;
                }
                let price = number(offset_of!(ExecTrade, last_px)) as i64;
                let qty = number(offset_of!(ExecTrade, last_qty)) as u32;
                Entry { kind: TRADE, price, qty, maker: order.id, taker: self.id, ..order }
            }
            Some(ReportKind::CancelReject) => {
                let kind = if self.kind == CANCEL { CANCEL_REJECT } else { MODIFY_REJECT };
                Entry { kind, sequence: self.sequence, id: self.id, ..Entry::default() }
            }
            Some(ReportKind::Steering) => return,
            _ => panic!("the book refused order {}", self.id),
        };
        self.queue.push(entry);
    }
}

/// A bit for each order id.
struct IdSet(Box<[u64; IDS_MAX / 64]>);

impl IdSet {
    fn new() -> Self {
        let mut words = std::hint::black_box(Box::new([0; IDS_MAX / 64]));
        // Every page is written before the clock starts.
        words.fill(0);
        Self(words)
    }

    #[inline(always)]
    fn set(&mut self, id: u64, is_member: bool) {
        let word = &mut self.0[id as usize / 64];
        *word = *word & !(1 << (id % 64)) | u64::from(is_member) << (id % 64);
    }

    #[inline(always)]
    fn contains(&self, id: u64) -> bool {
        self.0[id as usize / 64] >> (id % 64) & 1 == 1
    }
}
