//! Turns the SDK's updates into the events that a C program reads.
//!
//! Invariants: only the list of a rollback allocates.

use crate::event::*;
use crate::pointers::Text;
use crate::quotes::{self, gavel_rejected_entry};
use crate::status::ERROR_BYTES;
use gavel_client::{Depth, Event, Notice, NoticeBody, Report, SequencedBody, Update};
use gavel_types::limits::QUOTE_ENTRIES_MAX;
use gavel_types::{
    Asset, ExecCanceled, ExecId, Fees, InstrumentNotice, MassActionResponse, OpenOrder, OrderState,
    PartyLimits, PastFill, Product, SecurityMark, Settlement, TICK_ROWS_MAX,
};
use std::ffi::c_char;

/// The most levels of a depth snapshot: 64 on each side.
const LEVELS_MAX: usize = 128;

/// The event that the program has taken last, and all that it points to.
pub(crate) struct Current {
    event: gavel_event,
    settlement: gavel_settlement,
    limits: [gavel_party_limits; 3],
    levels: Vec<gavel_level>,
    tick_rows: Vec<gavel_tick_row>,
    lost: Vec<gavel_lost_request>,
    rejected_entries: Vec<gavel_rejected_entry>,
    reason: Box<[c_char; ERROR_BYTES]>,
    /// The program has taken the event of a rollback, and has not confirmed it yet.
    pub(crate) has_rollback: bool,
}

impl Current {
    pub(crate) fn new() -> Self {
        let body = gavel_event_body { range: gavel_range { first: 0, count: 0 } };
        Self {
            event: gavel_event {
                kind: GAVEL_EVENT_OTHER,
                ack_rule: 0,
                number: 0,
                time_ns: 0,
                body,
            },
            settlement: gavel_settlement::default(),
            limits: Default::default(),
            levels: Vec::with_capacity(LEVELS_MAX),
            tick_rows: Vec::with_capacity(TICK_ROWS_MAX),
            lost: Vec::new(),
            rejected_entries: Vec::with_capacity(QUOTE_ENTRIES_MAX),
            reason: Box::new([0; ERROR_BYTES]),
            has_rollback: false,
        }
    }

    #[inline(always)]
    pub(crate) fn set(&mut self, update: Update<'_>) -> &gavel_event {
        if !matches!(update, Update::Report(_)) {
            self.clear_stamps();
        }
        // Passing the whole update to another function would make each report pay for its copy.
        self.event.kind = match update {
            Update::Report(report) => self.report(report),
            Update::Notice(notice) => self.notice(notice),
            Update::Depth(depth) => self.depth(depth),
            Update::Event(event) => self.session_event(event),
            Update::PastFill(fill) => self.past_fill(fill),
            Update::FillsEnd(end) => self.fills_end(end.request_id, end.has_gap),
            _ => GAVEL_EVENT_OTHER,
        };
        &self.event
    }

    #[cold]
    pub(crate) fn set_finished(&mut self) -> &gavel_event {
        self.event.kind = GAVEL_EVENT_FINISHED;
        self.clear_stamps();
        &self.event
    }

    #[inline(always)]
    fn clear_stamps(&mut self) {
        self.event.ack_rule = 0;
        self.event.number = 0;
        self.event.time_ns = 0;
    }

    /// Sets the body of a report, and returns its kind. So do the functions below.
    #[inline(always)]
    fn report(&mut self, report: &Report) -> u32 {
        let sequenced = &report.sequenced;
        self.event.ack_rule = sequenced.envelope.rule.code();
        self.event.number = sequenced.number.0;
        self.event.time_ns = sequenced.stamp.time.0;
        let receive_time_ns = report.received.map_or(0, |time| time.0);
        let of = |order, exec_id| execution(order, exec_id, receive_time_ns);
        let body = &mut self.event.body;
        match &sequenced.body {
            SequencedBody::New(it) => {
                body.execution = of(&it.order, it.exec_id);
                GAVEL_EVENT_NEW
            }
            SequencedBody::Trade(it) => {
                body.execution = gavel_execution {
                    reason: 0,
                    is_aggressor: it.order.detail == b'Y',
                    last_px: it.last_px.0,
                    last_qty: it.last_qty.0,
                    trd_match_id: it.trd_match_id.0,
                    settlement: keep(report.settlement.as_ref(), &mut self.settlement),
                    ..of(&it.order, it.exec_id)
                };
                GAVEL_EVENT_TRADE
            }
            SequencedBody::Canceled(it) => {
                let request_cl_ord_id = it.request_cl_ord_id.0;
                let reason = cancel_reason(it);
                body.execution =
                    gavel_execution { request_cl_ord_id, reason, ..of(&it.order, it.exec_id) };
                GAVEL_EVENT_CANCELED
            }
            SequencedBody::Replaced(it) => {
                let orig_cl_ord_id = it.orig_cl_ord_id.0;
                body.execution = gavel_execution { orig_cl_ord_id, ..of(&it.order, it.exec_id) };
                GAVEL_EVENT_REPLACED
            }
            SequencedBody::Rejected(it) => {
                body.execution = of(&it.order, it.exec_id);
                GAVEL_EVENT_REJECTED
            }
            SequencedBody::Status(it) => {
                body.execution = of(&it.order, ExecId(0));
                GAVEL_EVENT_ORDER_STATUS
            }
            SequencedBody::Triggered(it) => {
                body.execution = of(&it.order, it.exec_id);
                GAVEL_EVENT_TRIGGERED
            }
            SequencedBody::Restated(it) => {
                body.execution = of(&it.order, it.exec_id);
                GAVEL_EVENT_RESTATED
            }
            SequencedBody::CancelReject(it) => {
                body.cancel_reject = gavel_cancel_reject {
                    cl_ord_id: it.cl_ord_id.0,
                    orig_cl_ord_id: it.orig_cl_ord_id.0,
                    order_id: it.order_id.0,
                    receive_time_ns,
                    reason: it.reason.code(),
                    ord_status: it.ord_status.code(),
                    answers_replace: it.response_to == b'2',
                };
                GAVEL_EVENT_CANCEL_REJECT
            }
            SequencedBody::BusinessReject(it) => {
                body.business_reject = gavel_business_reject {
                    ref_seq: it.ref_seq.0,
                    ref_id: it.ref_id,
                    ref_tag: it.ref_tag,
                    ref_template: it.ref_template,
                    reason: it.reason.code(),
                };
                GAVEL_EVENT_BUSINESS_REJECT
            }
            SequencedBody::MassAction(it) => {
                body.mass_cancel = gavel_mass_cancel {
                    request_id: it.cl_ord_id.0,
                    total_affected: it.total_affected,
                    is_rejected: it.response == MassActionResponse::Rejected,
                    reason: it.reject_reason.code(),
                };
                GAVEL_EVENT_MASS_CANCEL
            }
            SequencedBody::NotApplied(it) => {
                body.range = gavel_range { first: it.from.0, count: it.count };
                GAVEL_EVENT_NOT_APPLIED
            }
            SequencedBody::MarketData(_) | SequencedBody::Steering(_) => GAVEL_EVENT_OTHER,
        }
    }

    #[inline(never)]
    fn past_fill(&mut self, fill: &PastFill) -> u32 {
        self.event.body.past_fill = past_fill(fill);
        GAVEL_EVENT_PAST_FILL
    }

    fn fills_end(&mut self, request_id: u64, has_gap: bool) -> u32 {
        self.event.body.list_end = gavel_list_end { request_id, cursor: 0, has_gap };
        GAVEL_EVENT_FILLS_END
    }

    #[inline(never)]
    fn notice(&mut self, notice: &Notice) -> u32 {
        self.event.number = notice.number.0;
        self.event.time_ns = notice.stamp.time.0;
        let body = &mut self.event.body;
        match &notice.body {
            NoticeBody::Bust(it) => {
                body.bust = gavel_bust {
                    order_id: it.order_id.0,
                    cl_ord_id: it.cl_ord_id.0,
                    exec_id: it.exec_id.0,
                    exec_ref_id: it.exec_ref_id.0,
                    trd_match_id: it.trd_match_id.0,
                    last_px: it.last_px.0,
                    last_qty: it.last_qty.0,
                    settlement: keep(notice.settlement.as_ref(), &mut self.settlement),
                    symbol: it.symbol.0,
                    account: it.account.0,
                    side: it.side.code(),
                };
                GAVEL_EVENT_BUST
            }
            NoticeBody::Instrument(it) => {
                body.instrument = instrument(it, &notice.product, &mut self.tick_rows);
                GAVEL_EVENT_INSTRUMENT
            }
            NoticeBody::Status(it) => {
                body.instrument_status = gavel_instrument_status {
                    band_low: it.band_low.0,
                    band_high: it.band_high.0,
                    range_low: it.range_low.0,
                    range_high: it.range_high.0,
                    reference: it.reference.0,
                    last: it.last.0,
                    symbol: it.symbol.0,
                    phase: it.phase.code(),
                    auction_cause: it.cause.code(),
                };
                GAVEL_EVENT_INSTRUMENT_STATUS
            }
            NoticeBody::InstrumentsEnd(it) => {
                body.list_end = list_end(it.request_id, 0);
                GAVEL_EVENT_INSTRUMENTS_END
            }
            NoticeBody::OpenOrder(it) => {
                body.open_order = open_order(it);
                GAVEL_EVENT_OPEN_ORDER
            }
            NoticeBody::OpenOrdersEnd(it) => {
                body.list_end = list_end(it.request_id, it.cursor);
                GAVEL_EVENT_OPEN_ORDERS_END
            }
            NoticeBody::Balance(it) => {
                body.balance = gavel_balance {
                    request_id: it.request_id,
                    available: it.available.into(),
                    held: it.held.into(),
                    asset: asset(&it.asset),
                    account: it.account.0,
                };
                GAVEL_EVENT_BALANCE
            }
            NoticeBody::BalancesEnd(it) => {
                body.list_end = list_end(it.request_id, it.cursor);
                GAVEL_EVENT_BALANCES_END
            }
            NoticeBody::Limits(it) => {
                self.limits = [&it.of_session, &it.of_account, &it.of_firm].map(party_limits);
                body.limits = gavel_limits {
                    request_id: it.request_id,
                    of_session: &self.limits[0],
                    of_account: &self.limits[1],
                    of_firm: &self.limits[2],
                    symbol: it.symbol.0,
                    account: it.account.0,
                    fees: fees(it.fees),
                };
                GAVEL_EVENT_LIMITS
            }
            NoticeBody::MassQuoteAck(it) => {
                body.mass_quote_ack = quotes::mass_quote_ack(it, &mut self.rejected_entries);
                GAVEL_EVENT_MASS_QUOTE_ACK
            }
            NoticeBody::Protection(it) => {
                body.protection = quotes::protection(it);
                GAVEL_EVENT_PROTECTION
            }
            _ => GAVEL_EVENT_OTHER,
        }
    }

    #[inline(never)]
    fn depth(&mut self, depth: &Depth) -> u32 {
        self.event.number = depth.number.0;
        self.event.time_ns = depth.stamp.time.0;
        let levels = depth.bids.iter().chain(&depth.asks);
        self.levels.clear();
        self.levels.extend(levels.map(|it| gavel_level { price: it.price.0, qty: it.qty.0 }));
        let (bids, asks) = self.levels.split_at(depth.bids.len());
        self.event.body.depth = gavel_depth {
            request_id: depth.md_req_id.0,
            bids: bids.as_ptr(),
            asks: asks.as_ptr(),
            bid_count: bids.len() as u32,
            ask_count: asks.len() as u32,
            symbol: depth.symbol.0,
        };
        GAVEL_EVENT_DEPTH
    }

    #[inline(always)]
    fn session_event(&mut self, event: Event<'_>) -> u32 {
        let body = &mut self.event.body;
        match event {
            Event::Established(it) => {
                body.established = gavel_established {
                    next_seq: it.next_seq.0,
                    resent: it.resent,
                    missing: it.missing,
                    keepalive_ms: it.keepalive_ms,
                };
                GAVEL_EVENT_ESTABLISHED
            }
            Event::Disconnected(reason) => {
                *self.reason = Text::array(reason);
                body.disconnected = gavel_disconnected {
                    text: Text::array(reason),
                    is_fatal: reason.is_fatal(),
                    whole_text: self.reason.as_ptr(),
                };
                GAVEL_EVENT_DISCONNECTED
            }
            Event::RolledBack { last, surviving, lost, is_complete } => {
                self.has_rollback = true;
                self.lost.clear();
                self.lost.extend(lost.iter().map(|it| gavel_lost_request {
                    seq: it.seq.0,
                    id: it.name,
                    report: it.report.number.0,
                }));
                body.rollback = gavel_rollback {
                    surviving_report: surviving.number.0,
                    last_report: last.number.0,
                    lost: self.lost.as_ptr(),
                    lost_count: lost.len() as u64,
                    is_complete,
                };
                GAVEL_EVENT_ROLLED_BACK
            }
            Event::Renumbered { from, to, count } => {
                body.renumbered = gavel_renumbered { old_first: from.0, new_first: to.0, count };
                GAVEL_EVENT_RENUMBERED
            }
            Event::HistoryLost { from, until } => {
                body.range = gavel_range { first: from.0, count: until.0 - from.0 };
                GAVEL_EVENT_HISTORY_LOST
            }
            Event::IntakeStopped(_) => GAVEL_EVENT_INTAKE_STOPPED,
            Event::IntakeResumed => GAVEL_EVENT_INTAKE_RESUMED,
            Event::Finished { .. } => GAVEL_EVENT_FINISHED,
            Event::Report(_) => unreachable!("a report comes as an update of its own"),
        }
    }
}

#[inline(always)]
fn cancel_reason(report: &ExecCanceled) -> u8 {
    match report.order.reserved {
        ExecCanceled::LACK_OF_FUNDS => crate::codes::GAVEL_CANCEL_REASON_INSUFFICIENT_FUNDS,
        ExecCanceled::PROTECTION => crate::codes::GAVEL_CANCEL_REASON_PROTECTION,
        ExecCanceled::SPLIT => crate::codes::GAVEL_CANCEL_REASON_CORPORATE_ACTION,
        _ => report.order.detail,
    }
}

#[inline(always)]
fn execution(order: &OrderState, exec_id: ExecId, receive_time_ns: u64) -> gavel_execution {
    gavel_execution {
        order_id: order.order_id.0,
        cl_ord_id: order.cl_ord_id.0,
        price: order.price.0,
        qty: order.qty.0,
        leaves_qty: order.leaves_qty.0,
        cum_qty: order.cum_qty.0,
        symbol: order.symbol.0,
        side: order.side.code(),
        ord_status: order.ord_status.code(),
        reason: order.detail,
        is_aggressor: false,
        exec_id: exec_id.0,
        receive_time_ns,
        last_px: 0,
        last_qty: 0,
        trd_match_id: 0,
        orig_cl_ord_id: 0,
        request_cl_ord_id: 0,
        settlement: std::ptr::null(),
    }
}

/// Stores a settlement in `place`, and returns its address. Without a settlement, that is null.
#[inline]
fn keep(settlement: Option<&Settlement>, place: &mut gavel_settlement) -> *const gavel_settlement {
    let Some(it) = settlement else { return std::ptr::null() };
    *place = gavel_settlement {
        base_amount: it.size.into(),
        quote_amount: it.value.into(),
        fee: it.fee.into(),
        base: asset(&it.base),
        quote: asset(&it.quote),
        account: it.account.0,
    };
    place
}

fn asset(asset: &Asset) -> gavel_asset {
    // The name is padded with zeros, and the array has one more for a name of the full length.
    let name = std::array::from_fn(|at| asset.name.0.get(at).map_or(0, |byte| *byte as _));
    gavel_asset { name, decimals: asset.decimals, id: asset.id.0 }
}

fn fees(Fees { maker, taker, auction }: Fees) -> gavel_fees {
    gavel_fees { maker, taker, auction }
}

fn list_end(request_id: u64, cursor: u64) -> gavel_list_end {
    gavel_list_end { request_id, cursor, has_gap: false }
}

/// An instrument, whose tick rows are stored in `rows`.
fn instrument(
    it: &InstrumentNotice,
    Product { contract, ticks }: &Product,
    rows: &mut Vec<gavel_tick_row>,
) -> gavel_instrument {
    rows.clear();
    rows.extend(ticks.rows().iter().map(|it| gavel_tick_row { from: it.from.0, tick: it.tick.0 }));
    gavel_instrument {
        symbol: it.symbol.0,
        mark: SecurityMark::of(it).value() as u32,
        tick: it.tick.0,
        price_min: it.price_min.0,
        price_max: it.price_max.0,
        protection: it.protection.0,
        lot: it.lot.0,
        qty_min: contract.qty_min.0,
        qty_max: it.qty_max.0,
        value_min: contract.value_min,
        multiplier: contract.multiplier,
        expire_time_ns: contract.expires.0,
        tick_rows: rows.as_ptr(),
        tick_row_count: rows.len() as u32,
        fees: fees(contract.funding.fees),
        base: asset(&contract.funding.base),
        quote: asset(&contract.funding.quote),
        name: Text::array(it.name.as_str()),
        currency: Text::array(contract.currency.as_str()),
        qty_scale: it.qty_scale,
        stp: it.stp.code(),
        phase: it.phase.code(),
        listing: it.listing.code(),
    }
}

fn open_order(it: &OpenOrder) -> gavel_open_order {
    gavel_open_order {
        session: it.session.0,
        order_id: it.order_id.0,
        cl_ord_id: it.cl_ord_id.0,
        price: it.price.0,
        qty: it.qty.0,
        leaves_qty: it.leaves_qty.0,
        stop_px: it.stop_px.0,
        display_qty: it.display_qty.0,
        expire_time_ns: it.expire_time.0,
        stp_id: it.stp_id,
        symbol: it.symbol.0,
        account: it.account.0,
        side: it.side.code(),
        time_in_force: it.time_in_force.code(),
        exec_inst: it.exec_inst,
        stp: it.stp.code(),
        qty_scale: it.qty_scale,
    }
}

fn party_limits(it: &PartyLimits) -> gavel_party_limits {
    gavel_party_limits {
        qty_max: it.qty_max.0,
        value_max: it.value_max,
        position_max: it.position_max.0,
        collar: it.collar.0,
        orders_max: it.orders_max,
        rate_per_s: it.rate_per_s,
        rate_burst: it.rate_burst,
        duplicate_ms: it.duplicate_ms,
        is_blocked: it.is_blocked,
    }
}

fn past_fill(it: &PastFill) -> gavel_past_fill {
    gavel_past_fill {
        request_id: it.request_id,
        session: it.session.0,
        order_id: it.order_id.0,
        cl_ord_id: it.cl_ord_id.0,
        exec_id: it.exec_id.0,
        trd_match_id: it.trd_match_id.0,
        time_ns: it.time.0,
        price: it.price.0,
        qty: it.qty.0,
        fee: it.fee.into(),
        fee_asset: asset(&it.fee_asset),
        symbol: it.symbol.0,
        account: it.account.0,
        qty_scale: it.qty_scale,
        side: it.side.code(),
        is_aggressor: it.is_aggressor,
        is_busted: it.is_busted,
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use gavel_client::{DisconnectReason, VenueFingerprint};

    #[test]
    fn a_long_reason_for_a_disconnect_keeps_its_remedy() {
        let shown = VenueFingerprint([1; 32]);
        let reason = DisconnectReason::OtherVenue { shown, trusted: "desk.key.venue has none" };
        let mut current = Current::new();
        let event = current.set(Update::Event(Event::Disconnected(reason)));
        // SAFETY: the event is a disconnect.
        let body = unsafe { event.body.disconnected };
        // SAFETY: `current` holds the text, which ends with a zero.
        let whole = unsafe { std::ffi::CStr::from_ptr(body.whole_text) };
        assert!(whole.count_bytes() > body.text.len());
        assert_eq!(whole.to_str().unwrap(), reason.to_string());
    }
}
