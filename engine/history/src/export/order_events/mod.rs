//! Exports every event of every order as CSV, with the fields of MiFID's RTS 24 that Gavel has.
//!
//! ```text
//! replay --reports--> Tracker --batches of Event--> a second thread: text --> the output
//! ```
//!
//! Invariants: a row depends only on the log up to its record, not on where the replay began.
//! Only a priority time from before the look-back may be missing.
//! Limits: memory holds the live orders, a bounded text cache, and `BATCHES` batches of events.
//! Source: Commission Delegated Regulation (EU) 2017/580, Annex, table 2.

mod columns;
mod csv_writer;
mod fix_columns;
mod report_buffer;
mod reports_to_events;
mod time_priority;

use crate::replay::{History, Played};
use crate::span::Span;
use anyhow::{Context, Result, anyhow};
use gavel_book::OrderTerms;
use gavel_fix::Identified;
use gavel_types::{
    Body, CommandKind, Index, LogRecord, Nanos, NewOrder, OrderState, Price, Qty, StpInstruction,
    TradingPhase, TrdMatchId, exec_inst, quote_option,
};
use reports_to_events::Tracker;
use std::io::Write;
use std::sync::mpsc;

/// The number of events at which a batch is sent to the thread that writes the text.
const BATCH_EVENTS: usize = 1_024;
/// The most batches that wait for the second thread.
const BATCHES: usize = 16;
/// Most labels (see [`Batch`]) that are cached. A full cache is emptied.
const LABELS_MAX: usize = 1 << 18;

/// One event of an order, which becomes one row of the export.
#[derive(Debug)]
struct Event {
    time: Nanos,
    index: Index,
    /// The position among the events of its record, from 1.
    nth: u32,
    code: [u8; 4],
    reason: Reason,
    /// The numbers of two labels (see [`Batch`]): that of the order's sender, and that of its
    /// instrument.
    party: u32,
    instrument: u32,
    phase: Option<TradingPhase>,
    qty_scale: u8,
    order: OrderState,
    /// The order's terms. `None` for a refused request that names no live order, and for a request
    /// to cancel or replace.
    terms: Option<OrderTerms>,
    detail: Detail,
    /// Whether the order can trade after the event; `None` for a refused request.
    is_active: Option<bool>,
    priority_time: Option<Nanos>,
    /// When the node received the request that the event answers; 0 if it has no such time.
    received: Nanos,
    /// In a call: the auction's price and volume after the event's record, and the volume's scale.
    indicative: Option<(Price, Qty, u8)>,
    /// What a FIX session adds. For a refusal by its gateway, `order` has only the two ids.
    fix: Option<Box<Identified>>,
}

/// Why an order was cancelled or a request rejected. The variant says which enumeration the code
/// belongs to.
#[derive(Clone, Copy, Debug)]
enum Reason {
    None,
    Cancel(u8),
    InsufficientFunds,
    Protection,
    Reject(u8),
    CancelReject(u8),
    Business(u8),
}

/// The fields that only one kind of event has.
#[derive(Clone, Copy, Debug)]
enum Detail {
    None,
    /// A new order that the order port refused before it logged the order's terms.
    Unread,
    Entry {
        min_qty: Qty,
        stp: StpInstruction,
    },
    /// `is_aggressor` is None in an auction.
    Fill {
        id: TrdMatchId,
        price: Price,
        qty: Qty,
        is_aggressor: Option<bool>,
    },
}

/// Events for the writing thread, and the labels that it has not been sent yet. A *label* is the
/// CSV text of several columns that many rows share, such as firm, account, key and session.
#[derive(Debug, Default)]
struct Batch {
    labels: Vec<Vec<u8>>,
    events: Vec<Event>,
    /// After this batch, labels are numbered from 0 again.
    forgets_labels: bool,
}

/// Writes a header and the events of a span. Returns the number of events, too. Priority times are
/// searched for in the `look_back_days` before the span.
///
/// # Errors
/// If the history cannot be read, or the output cannot be written.
pub fn export(
    history: &History,
    span: Span,
    look_back_days: u16,
    out: impl Write + Send,
) -> Result<(Played, u64)> {
    let (full_in, full) = mpsc::sync_channel(BATCHES);
    let (empty_in, empty) = mpsc::channel();
    std::thread::scope(|scope| {
        let write = move || columns::write(&full, &empty_in, out);
        let writer = std::thread::Builder::new().spawn_scoped(scope, write)?;
        let mut tracker = Tracker::new(history, look_back_days, full_in, empty);
        let played = history.replay(span, &mut tracker);
        let sent = tracker.finish();
        // If the writer has failed, the tracker has failed because of it, so report the writer's
        // error.
        let written =
            writer.join().map_err(|_| anyhow!("the thread that writes rows has failed"))?;
        let events = written.context("cannot write the events")?;
        Ok((sent.and(played)?, events))
    })
}

/// The new order that a record has asked for, and of which a report has `state`. That is the
/// record's own order, or one side of its mass quote.
fn entered_order(record: &LogRecord, state: &OrderState) -> Option<NewOrder> {
    match record.command.parse().ok()? {
        Body::NewOrder(order) => Some(*order),
        Body::MassQuote(asked) => {
            let OrderState { cl_ord_id, symbol, side, qty, price, .. } = *state;
            let is_post_only = asked.options & quote_option::POST_ONLY != 0;
            let exec_inst = if is_post_only { exec_inst::POST_ONLY } else { 0 };
            let order = NewOrder::limit(cl_ord_id, symbol, side, qty, price);
            Some(NewOrder { account: asked.account, exec_inst, ..order })
        }
        _ => None,
    }
}

/// True for a step of a symbol's move, which brings orders or takes them away without a report.
fn moves_orders(record: &LogRecord) -> bool {
    record.command.kind == CommandKind::Move.code()
        && matches!(record.command.parse(), Ok(Body::Move(it)) if !it.step.is_row())
}
