//! The columns of the export of order events (docs/reference/order-events.md).

use super::csv_writer::{Line, Second};
use super::{Batch, Detail, Event, Reason, fix_columns};
use gavel_book::OrderTerms;
use gavel_config::STP_NAMES;
use gavel_types::{
    BusinessRejectReason, CancelReason, CancelRejectReason, Nanos, OrderRejectReason, Price, Qty,
    Side, TimeInForce, TradingPhase, exec_inst,
};
use std::fmt::Debug;
use std::io::{self, Write};
use std::sync::mpsc::{Receiver, Sender};

const HEADER: &str = "time,record,nth,event,reason,firm,account,key,session,symbol,symbol_id,phase,\
    order_id,cl_ord_id,side,order_type,validity,expire_time,price,stop_price,qty,leaves_qty,\
    cum_qty,display_qty,passive_only,all_or_none,stp_id,min_qty,stp,trade_id,trade_price,\
    trade_qty,liquidity,fix_account,parties,capacity,short_sale,fix_request_id,text,status,\
    priority_time,auction,indicative_price,indicative_qty,receive_time,order_class\n";
/// The commas of the columns from `order_type` to `stp_id`.
const NO_TERMS: &[u8; 12] = b",,,,,,,,,,,,";
/// The buffered rows are written out once they take this many bytes.
const WRITE_BYTES: usize = 256 << 10;
/// Room for the longest row, with the texts of two FIX messages. Escaping makes a byte up to six.
const ROW_BYTES_MAX: usize = 16 * gavel_fix::MESSAGE_BYTES_MAX;

/// Writes the header, and the batches until their sender is gone. Returns the number of events.
pub(super) fn write(
    full: &Receiver<Batch>,
    empty: &Sender<Batch>,
    mut out: impl Write,
) -> io::Result<u64> {
    let mut columns = Columns::new();
    let mut events = 0;
    let mut line = Line { bytes: &mut vec![0; WRITE_BYTES + ROW_BYTES_MAX], end: 0 };
    line.raw(HEADER.as_bytes());
    for mut batch in full {
        columns.labels.append(&mut batch.labels);
        for event in &batch.events {
            columns.row(&mut line, event);
            columns.end(&mut line, event);
            if line.end >= WRITE_BYTES {
                out.write_all(&line.bytes[..std::mem::take(&mut line.end)])?;
            }
        }
        if batch.forgets_labels {
            columns.labels.clear();
        }
        events += batch.events.len() as u64;
        batch.events.clear();
        // Return the batch for reuse. That fails harmlessly if the replay has finished.
        let _ = empty.send(batch);
    }
    out.write_all(&line.bytes[..line.end])?;
    out.flush().map(|()| events)
}

/// The CSV field (name and comma) of each value of an enumeration, indexed by the value's code.
struct Words(Vec<String>);

impl Words {
    fn new<T: Debug>(from_code: impl Fn(u8) -> Option<T>) -> Self {
        let word = |code| from_code(code).map_or(format!("{code},"), |it| format!("{it:?},"));
        Self((0..=u8::MAX).map(word).collect())
    }

    fn of(&self, code: u8) -> &[u8] {
        self.0[usize::from(code)].as_bytes()
    }
}

struct Columns {
    labels: Vec<Vec<u8>>,
    cancels: Words,
    rejects: Words,
    cancel_rejects: Words,
    business: Words,
    phases: Words,
    now: Second,
    expiry: Second,
    priority: Second,
    received: Second,
}

impl Columns {
    fn new() -> Self {
        Self {
            labels: Vec::new(),
            cancels: Words::new(CancelReason::from_code),
            rejects: Words::new(OrderRejectReason::from_code),
            cancel_rejects: Words::new(CancelRejectReason::from_code),
            business: Words::new(BusinessRejectReason::from_code),
            phases: Words::new(TradingPhase::from_code),
            now: Second::default(),
            expiry: Second::default(),
            priority: Second::default(),
            received: Second::default(),
        }
    }

    /// Appends the columns up to `text`.
    fn row(&mut self, line: &mut Line<'_>, event: &Event) {
        line.time(event.time, &mut self.now);
        line.number(event.index.0);
        line.number(event.nth.into());
        line.code(&event.code);
        let identity = event.fix.as_ref().and_then(|it| it.order.as_deref());
        let refused = event.fix.as_ref().and_then(|it| it.refused.as_deref());
        match event.reason {
            Reason::None => match refused {
                Some(refused) => fix_columns::text(line, &refused.reason),
                None => line.raw(b","),
            },
            Reason::Cancel(code) => line.raw(self.cancels.of(code)),
            Reason::InsufficientFunds => line.raw(b"InsufficientFunds,"),
            Reason::Protection => line.raw(b"Protection,"),
            Reason::Reject(code) => line.raw(self.rejects.of(code)),
            Reason::CancelReject(code) => line.raw(self.cancel_rejects.of(code)),
            Reason::Business(code) => line.raw(self.business.of(code)),
        }
        line.raw(&self.labels[event.party as usize]);
        let is_unread = matches!(event.detail, Detail::Unread);
        match refused.filter(|_| event.phase.is_none()) {
            Some(unknown) => {
                [&unknown.symbol(), ""].into_iter().for_each(|it| fix_columns::text(line, it))
            }
            None if is_unread => line.raw(b",,"),
            None => line.raw(&self.labels[event.instrument as usize]),
        }
        line.raw(event.phase.map_or(b",", |phase| self.phases.of(phase.code())));
        if event.code == *b"REMO" {
            // A refused order has no OrderID, and RTS 24 wants an id for it all the same.
            line.raw(format!("R{}N{},", event.index, event.nth).as_bytes());
        } else {
            line.optional(event.order.order_id.0);
        }
        match identity {
            Some(identity) => fix_columns::text(line, &identity.cl_ord_id),
            None => line.number(event.order.cl_ord_id.0),
        }
        if let Some((refused, identity)) = refused.zip(identity) {
            fix_columns::refused_terms(line, refused, identity);
            return fix_columns::texts(line, event.fix.as_deref());
        }
        match event.order.side {
            _ if is_unread => line.raw(b","),
            Side::Buy => line.code(b"BUYI"),
            Side::Sell => line.code(b"SELL"),
        }
        match &event.terms {
            Some(terms) => self.terms(line, event, terms),
            None => line.raw(NO_TERMS),
        }
        detail(line, event);
        fix_columns::texts(line, event.fix.as_deref());
    }

    /// Appends the columns from `status` on, and the line feed.
    fn end(&mut self, line: &mut Line<'_>, event: &Event) {
        match event.is_active {
            Some(is_active) => line.code(if is_active { b"ACTI" } else { b"INAC" }),
            None => line.raw(b","),
        }
        match event.priority_time {
            Some(time) => line.time(time, &mut self.priority),
            None => line.raw(b","),
        }
        let refused = event.fix.as_ref().and_then(|it| it.refused.as_deref());
        match refused.map(fix_columns::refused_auction).or(event.terms.map(|it| it.auction)) {
            Some(exec_inst::AT_OPEN) => line.raw(b"open,"),
            Some(exec_inst::AT_CLOSE) => line.raw(b"close,"),
            _ => line.raw(b","),
        }
        let (price, qty, scale) = event.indicative.unwrap_or((Price::NULL, Qty(0), 0));
        line.price(price);
        optional_qty(line, qty, scale);
        match event.received {
            Nanos(0) => line.raw(b","),
            time => line.time(time, &mut self.received),
        }
        let has_stop_price = event.terms.map(|it| it.stop_px != Price::NULL);
        match refused.map_or(has_stop_price, fix_columns::is_refused_stop) {
            Some(is_stop) => line.code(if is_stop { b"STOP" } else { b"LMTO" }),
            None => line.raw(b","),
        }
        line.bytes[line.end - 1] = b'\n';
    }

    fn terms(
        &mut self,
        line: &mut Line<'_>,
        Event { order, qty_scale, .. }: &Event,
        terms: &OrderTerms,
    ) {
        line.code(match (order.price == Price::NULL, terms.stop_px == Price::NULL) {
            (false, true) => b"LMTO",
            (true, true) => b"MRKT",
            (true, false) => b"STOP",
            (false, false) => b"STLM",
        });
        line.code(match terms.time_in_force {
            TimeInForce::Day => b"DAVY",
            TimeInForce::Gtc => b"GTCV",
            TimeInForce::Ioc => b"IOCV",
            TimeInForce::Fok => b"FOKV",
            TimeInForce::Gtd => b"GTSV",
        });
        match terms.time_in_force {
            TimeInForce::Gtd => line.time(terms.expire_time, &mut self.expiry),
            _ => line.raw(b","),
        }
        line.price(order.price);
        line.price(terms.stop_px);
        for qty in [order.qty, order.leaves_qty, order.cum_qty] {
            line.qty(qty, *qty_scale);
        }
        optional_qty(line, terms.display_qty, *qty_scale);
        for is_set in [terms.is_post_only, terms.is_all_or_none] {
            if is_set { line.raw(b"true,") } else { line.raw(b"false,") }
        }
        line.optional(terms.stp_id);
    }
}

fn optional_qty(line: &mut Line<'_>, qty: Qty, scale: u8) {
    if qty == Qty(0) { line.raw(b",") } else { line.qty(qty, scale) }
}

/// Appends the columns from `min_qty` to `liquidity`.
fn detail(line: &mut Line<'_>, event: &Event) {
    match event.detail {
        Detail::None | Detail::Unread => line.raw(b",,,,,,"),
        Detail::Entry { min_qty, stp } => {
            optional_qty(line, min_qty, event.qty_scale);
            if let Some((name, _)) = STP_NAMES.iter().find(|(_, it)| *it == stp) {
                line.raw(name.as_bytes());
            }
            line.raw(b",,,,,");
        }
        Detail::Fill { id, price, qty, is_aggressor } => {
            line.raw(b",,");
            line.number(id.0);
            line.price(price);
            line.qty(qty, event.qty_scale);
            match is_aggressor {
                Some(true) => line.raw(b"AGRE,"),
                Some(false) => line.raw(b"PASV,"),
                None => line.raw(b","),
            }
        }
    }
}
