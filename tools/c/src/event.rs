//! The events of a client, as a C program reads them.

use crate::codes::{
    GAVEL_CANCEL_REASON_CORPORATE_ACTION, GAVEL_CANCEL_REASON_INSUFFICIENT_FUNDS,
    GAVEL_CANCEL_REASON_PROTECTION,
};
use crate::decimal::{gavel_money, gavel_price, gavel_qty};
use crate::pointers::print;
use crate::quotes::{gavel_mass_quote_ack, gavel_protection};
use crate::status::{gavel_status, guard, null};
use gavel_types::{
    BusinessRejectReason, CancelReason, CancelRejectReason, MassActionRejectReason,
    OrderRejectReason,
};
use std::ffi::c_char;
use std::fmt::Debug;

/// A report or an event that this interface does not describe. Skip it, and any unknown kind.
pub const GAVEL_EVENT_OTHER: u32 = 0;
/// The order is accepted: body.execution.
pub const GAVEL_EVENT_NEW: u32 = 1;
/// A fill: body.execution.
pub const GAVEL_EVENT_TRADE: u32 = 2;
/// body.execution, with a GAVEL_CANCEL_REASON_ code.
pub const GAVEL_EVENT_CANCELED: u32 = 3;
/// The order is replaced or reduced: body.execution.
pub const GAVEL_EVENT_REPLACED: u32 = 4;
/// body.execution, with a GAVEL_ORDER_REJECT_ code.
pub const GAVEL_EVENT_REJECTED: u32 = 5;
/// body.execution. An unknown order has the status GAVEL_ORD_STATUS_REJECTED.
pub const GAVEL_EVENT_ORDER_STATUS: u32 = 6;
/// A stop price is reached, or the order's closing auction has begun: body.execution.
pub const GAVEL_EVENT_TRIGGERED: u32 = 7;
/// The venue has changed the order's quantity, price or order_id: body.execution.
pub const GAVEL_EVENT_RESTATED: u32 = 8;
/// An operator has taken a fill back: body.bust.
pub const GAVEL_EVENT_BUST: u32 = 9;
/// A cancel, a replace or a reduce is refused: body.cancel_reject.
pub const GAVEL_EVENT_CANCEL_REJECT: u32 = 10;
/// Any request can have this answer: body.business_reject.
pub const GAVEL_EVENT_BUSINESS_REJECT: u32 = 11;
/// body.mass_cancel.
pub const GAVEL_EVENT_MASS_CANCEL: u32 = 12;
/// body.range has the sequence numbers of requests that will never be applied.
pub const GAVEL_EVENT_NOT_APPLIED: u32 = 13;
/// body.depth.
pub const GAVEL_EVENT_DEPTH: u32 = 14;
/// An instrument's definition and phase: body.instrument.
pub const GAVEL_EVENT_INSTRUMENT: u32 = 15;
/// body.instrument_status.
pub const GAVEL_EVENT_INSTRUMENT_STATUS: u32 = 16;
/// body.list_end.
pub const GAVEL_EVENT_INSTRUMENTS_END: u32 = 17;
/// body.open_order.
pub const GAVEL_EVENT_OPEN_ORDER: u32 = 18;
/// body.list_end.
pub const GAVEL_EVENT_OPEN_ORDERS_END: u32 = 19;
/// body.balance.
pub const GAVEL_EVENT_BALANCE: u32 = 20;
/// body.list_end.
pub const GAVEL_EVENT_BALANCES_END: u32 = 21;
/// body.limits.
pub const GAVEL_EVENT_LIMITS: u32 = 22;
/// body.mass_quote_ack.
pub const GAVEL_EVENT_MASS_QUOTE_ACK: u32 = 23;
/// An answer, or the news of a trip: body.protection.
pub const GAVEL_EVENT_PROTECTION: u32 = 24;
/// body.past_fill.
pub const GAVEL_EVENT_PAST_FILL: u32 = 64;
/// body.list_end.
pub const GAVEL_EVENT_FILLS_END: u32 = 65;
/// The session has a connection: body.established. From the first one on, requests are taken
/// even during an outage.
pub const GAVEL_EVENT_ESTABLISHED: u32 = 66;
/// The connection is gone, and the client makes a new one if it can: body.disconnected.
pub const GAVEL_EVENT_DISCONNECTED: u32 = 67;
/// The venue has lost what it had reported: body.rollback. The client halts until
/// gavel_client_confirm_rollback.
pub const GAVEL_EVENT_ROLLED_BACK: u32 = 68;
/// After a rollback, unanswered requests are sent under new sequence numbers: body.renumbered.
pub const GAVEL_EVENT_RENUMBERED: u32 = 69;
/// body.range has the numbers of missed reports that the venue no longer has.
pub const GAVEL_EVENT_HISTORY_LOST: u32 = 70;
/// The venue takes no requests for now, so they wait in the client.
pub const GAVEL_EVENT_INTAKE_STOPPED: u32 = 71;
/// The venue takes requests again.
pub const GAVEL_EVENT_INTAKE_RESUMED: u32 = 72;
/// The venue has confirmed gavel_client_finish, and every earlier report has been delivered.
pub const GAVEL_EVENT_FINISHED: u32 = 73;

/// Something that a session has heard.
#[derive(Clone, Copy)]
#[repr(C)]
pub struct gavel_event {
    /// A GAVEL_EVENT_ code, which says what member of the body is set.
    pub kind: u32,
    /// The GAVEL_ACK_RULE_ code that a report about an order has met; 0 in other events.
    pub ack_rule: u8,
    /// A report's number in its session. Each comes once, in order, and without a gap, except
    /// after a rollback or lost history. It is 0 in events that are no reports.
    pub number: u64,
    /// When the venue made the report, in nanoseconds since 1970 (UTC).
    pub time_ns: u64,
    pub body: gavel_event_body,
}

/// The contents of an event. A later library may add members, and fields at the end of each.
#[derive(Clone, Copy)]
#[repr(C)]
pub union gavel_event_body {
    pub execution: gavel_execution,
    pub bust: gavel_bust,
    pub cancel_reject: gavel_cancel_reject,
    pub business_reject: gavel_business_reject,
    pub mass_cancel: gavel_mass_cancel,
    pub range: gavel_range,
    pub depth: gavel_depth,
    pub instrument: gavel_instrument,
    pub instrument_status: gavel_instrument_status,
    pub list_end: gavel_list_end,
    pub open_order: gavel_open_order,
    pub balance: gavel_balance,
    pub limits: gavel_limits,
    pub past_fill: gavel_past_fill,
    pub established: gavel_established,
    pub disconnected: gavel_disconnected,
    pub rollback: gavel_rollback,
    pub renumbered: gavel_renumbered,
    pub mass_quote_ack: gavel_mass_quote_ack,
    pub protection: gavel_protection,
}

/// ExecutionReport: an order's state after the event. Fields of other kinds of event are 0.
#[derive(Clone, Copy, Debug)]
#[repr(C)]
pub struct gavel_execution {
    pub order_id: u64,
    pub cl_ord_id: u64,
    /// GAVEL_PRICE_NULL for an order without a limit.
    pub price: gavel_price,
    pub qty: gavel_qty,
    pub leaves_qty: gavel_qty,
    pub cum_qty: gavel_qty,
    pub symbol: u32,
    pub side: u8,
    /// A GAVEL_ORD_STATUS_ code.
    pub ord_status: u8,
    /// Why the order is cancelled or rejected; see gavel_event_reason.
    pub reason: u8,
    /// In a fill: this order has taken liquidity.
    pub is_aggressor: bool,
    pub exec_id: u64,
    /// When the node received the request that this answers, in nanoseconds since 1970 (UTC).
    pub receive_time_ns: u64,
    pub last_px: gavel_price,
    pub last_qty: gavel_qty,
    pub trd_match_id: u64,
    /// In GAVEL_EVENT_REPLACED: the order's previous id.
    pub orig_cl_ord_id: u64,
    /// In GAVEL_EVENT_CANCELED: the id of the request, or else the order's own.
    pub request_cl_ord_id: u64,
    /// What a fill in a funded instrument has moved; otherwise null.
    pub settlement: *const gavel_settlement,
}

/// An asset, whose smallest unit is 10^-decimals.
#[derive(Clone, Copy, Debug, Default)]
#[repr(C)]
pub struct gavel_asset {
    pub name: [c_char; 13],
    pub decimals: u8,
    /// 0 for no asset.
    pub id: u16,
}

/// The account gains base_amount of the base asset, and quote_amount less fee of the quote asset.
#[derive(Clone, Copy, Debug, Default)]
#[repr(C)]
pub struct gavel_settlement {
    pub base_amount: gavel_money,
    pub quote_amount: gavel_money,
    pub fee: gavel_money,
    pub base: gavel_asset,
    pub quote: gavel_asset,
    pub account: u32,
}

/// A fill that no longer counts. The order itself is unchanged.
#[derive(Clone, Copy, Debug)]
#[repr(C)]
pub struct gavel_bust {
    pub order_id: u64,
    pub cl_ord_id: u64,
    pub exec_id: u64,
    /// The fill's exec_id.
    pub exec_ref_id: u64,
    pub trd_match_id: u64,
    pub last_px: gavel_price,
    pub last_qty: gavel_qty,
    /// What the bust has moved back in a funded instrument; otherwise null.
    pub settlement: *const gavel_settlement,
    pub symbol: u32,
    pub account: u32,
    pub side: u8,
}

/// OrderCancelReject.
#[derive(Clone, Copy, Debug)]
#[repr(C)]
pub struct gavel_cancel_reject {
    pub cl_ord_id: u64,
    pub orig_cl_ord_id: u64,
    pub order_id: u64,
    pub receive_time_ns: u64,
    /// A GAVEL_CANCEL_REJECT_ code.
    pub reason: u8,
    pub ord_status: u8,
    pub answers_replace: bool,
}

/// BusinessMessageReject.
#[derive(Clone, Copy, Debug)]
#[repr(C)]
pub struct gavel_business_reject {
    /// The request's sequence number.
    pub ref_seq: u64,
    /// The request's cl_ord_id or request_id.
    pub ref_id: u64,
    /// The FIX tag of the field at fault, or 0.
    pub ref_tag: u32,
    /// The request's template in the schema.
    pub ref_template: u16,
    /// A GAVEL_BUSINESS_REJECT_ code.
    pub reason: u8,
}

/// OrderMassActionReport.
#[derive(Clone, Copy, Debug)]
#[repr(C)]
pub struct gavel_mass_cancel {
    pub request_id: u64,
    /// The orders that were cancelled.
    pub total_affected: u32,
    pub is_rejected: bool,
    /// A GAVEL_MASS_CANCEL_REJECT_ code.
    pub reason: u8,
}

/// Consecutive numbers.
#[derive(Clone, Copy, Debug)]
#[repr(C)]
pub struct gavel_range {
    pub first: u64,
    pub count: u64,
}

/// The displayed quantity at one price.
#[derive(Clone, Copy, Debug, Default)]
#[repr(C)]
pub struct gavel_level {
    pub price: gavel_price,
    pub qty: gavel_qty,
}

/// The top of a book, with the best prices first.
#[derive(Clone, Copy, Debug)]
#[repr(C)]
pub struct gavel_depth {
    pub request_id: u64,
    pub bids: *const gavel_level,
    pub asks: *const gavel_level,
    pub bid_count: u32,
    pub ask_count: u32,
    pub symbol: u32,
}

/// The tick of the prices from one up to the next row's. A negative price has the tick of its
/// absolute value.
#[derive(Clone, Copy, Debug)]
#[repr(C)]
pub struct gavel_tick_row {
    pub from: gavel_price,
    pub tick: gavel_price,
}

/// Fee rates in billionths of a fill's value. A negative rate is a rebate.
#[derive(Clone, Copy, Debug)]
#[repr(C)]
pub struct gavel_fees {
    pub maker: i32,
    pub taker: i32,
    pub auction: i32,
}

/// SecurityDefinition.
#[derive(Clone, Copy, Debug)]
#[repr(C)]
pub struct gavel_instrument {
    pub symbol: u32,
    /// For the mark of a request.
    pub mark: u32,
    /// The tick, unless there are tick rows.
    pub tick: gavel_price,
    pub price_min: gavel_price,
    pub price_max: gavel_price,
    /// How far a market order may trade from the best price; 0 for any distance.
    pub protection: gavel_price,
    pub lot: gavel_qty,
    pub qty_min: gavel_qty,
    pub qty_max: gavel_qty,
    /// The least value of an order, in units of 10^-9 of the currency.
    pub value_min: u64,
    /// The contract's multiplier in units of 10^-9; 0 for one.
    pub multiplier: u64,
    /// When the instrument closes for good, in nanoseconds since 1970 (UTC); 0 for never.
    pub expire_time_ns: u64,
    pub tick_rows: *const gavel_tick_row,
    pub tick_row_count: u32,
    /// The fees and the assets are 0 unless the instrument is funded.
    pub fees: gavel_fees,
    pub base: gavel_asset,
    pub quote: gavel_asset,
    pub name: [c_char; 33],
    pub currency: [c_char; 9],
    /// The decimals of the instrument's quantities.
    pub qty_scale: u8,
    /// A GAVEL_STP_ code.
    pub stp: u8,
    /// A GAVEL_PHASE_ code.
    pub phase: u8,
    /// A GAVEL_LISTING_ code.
    pub listing: u8,
}

/// SecurityStatus. A price that the instrument does not have is GAVEL_PRICE_NULL.
#[derive(Clone, Copy, Debug)]
#[repr(C)]
pub struct gavel_instrument_status {
    /// An order with a price outside the band is rejected.
    pub band_low: gavel_price,
    pub band_high: gavel_price,
    /// The prices at which the instrument can trade now without leaving a price range.
    pub range_low: gavel_price,
    pub range_high: gavel_price,
    pub reference: gavel_price,
    pub last: gavel_price,
    pub symbol: u32,
    /// A GAVEL_PHASE_ code.
    pub phase: u8,
    /// A GAVEL_AUCTION_CAUSE_ code.
    pub auction_cause: u8,
}

/// The end of a list, or of one of its pages.
#[derive(Clone, Copy, Debug)]
#[repr(C)]
pub struct gavel_list_end {
    pub request_id: u64,
    /// Asks for the next page; 0 if the list is complete.
    pub cursor: u64,
    /// In GAVEL_EVENT_FILLS_END: the node lacks some of the day's trades.
    pub has_gap: bool,
}

/// A live order of one of the firm's sessions.
#[derive(Clone, Copy, Debug)]
#[repr(C)]
pub struct gavel_open_order {
    pub session: [u8; 16],
    pub order_id: u64,
    pub cl_ord_id: u64,
    pub price: gavel_price,
    pub qty: gavel_qty,
    pub leaves_qty: gavel_qty,
    /// GAVEL_PRICE_NULL unless the order waits for its trigger.
    pub stop_px: gavel_price,
    pub display_qty: gavel_qty,
    pub expire_time_ns: u64,
    pub stp_id: u64,
    pub symbol: u32,
    pub account: u32,
    pub side: u8,
    pub time_in_force: u8,
    pub exec_inst: u8,
    pub stp: u8,
    pub qty_scale: u8,
}

/// What an account has of an asset.
#[derive(Clone, Copy, Debug)]
#[repr(C)]
pub struct gavel_balance {
    /// 0 in the news of a change.
    pub request_id: u64,
    /// Negative if the account owes.
    pub available: gavel_money,
    /// What live orders and reserved withdrawals hold.
    pub held: gavel_money,
    pub asset: gavel_asset,
    pub account: u32,
}

/// The risk limits of a session, an account or a firm in one instrument. 0 is no limit.
#[derive(Clone, Copy, Debug, Default)]
#[repr(C)]
pub struct gavel_party_limits {
    pub qty_max: gavel_qty,
    /// The largest value of one order, in units of 10^-9 of the currency.
    pub value_max: u64,
    pub position_max: gavel_qty,
    /// The furthest price from the last trade.
    pub collar: gavel_price,
    /// The most live orders in all instruments.
    pub orders_max: u32,
    pub rate_per_s: u32,
    pub rate_burst: u32,
    /// An order is rejected if an equal one was entered within this time.
    pub duplicate_ms: u32,
    /// A kill switch is on, or order entry is stopped.
    pub is_blocked: bool,
}

/// LimitsReport: the limits that an order must all meet, and its fee rates. No pointer is null.
#[derive(Clone, Copy, Debug)]
#[repr(C)]
pub struct gavel_limits {
    pub request_id: u64,
    pub of_session: *const gavel_party_limits,
    pub of_account: *const gavel_party_limits,
    pub of_firm: *const gavel_party_limits,
    pub symbol: u32,
    pub account: u32,
    pub fees: gavel_fees,
}

/// TradeCaptureReport: a fill of any of the firm's sessions.
#[derive(Clone, Copy, Debug)]
#[repr(C)]
pub struct gavel_past_fill {
    pub request_id: u64,
    pub session: [u8; 16],
    pub order_id: u64,
    pub cl_ord_id: u64,
    pub exec_id: u64,
    pub trd_match_id: u64,
    pub time_ns: u64,
    pub price: gavel_price,
    pub qty: gavel_qty,
    pub fee: gavel_money,
    pub fee_asset: gavel_asset,
    pub symbol: u32,
    pub account: u32,
    pub qty_scale: u8,
    pub side: u8,
    pub is_aggressor: bool,
    pub is_busted: bool,
}

/// How a session was established.
#[derive(Clone, Copy, Debug)]
#[repr(C)]
pub struct gavel_established {
    /// The sequence number of the next request.
    pub next_seq: u64,
    /// The requests that the client sends again, because the venue has not seen them.
    pub resent: u64,
    /// The reports that the client has missed. They come before any newer one.
    pub missing: u64,
    pub keepalive_ms: u32,
}

/// Why a connection is gone.
#[derive(Clone, Copy, Debug)]
#[repr(C)]
pub struct gavel_disconnected {
    /// The beginning of whole_text.
    pub text: [c_char; 160],
    /// Connecting again would not help, and gavel_client_next returns GAVEL_ERROR_FATAL.
    pub is_fatal: bool,
    /// The reason and its remedy, for people.
    pub whole_text: *const c_char,
}

/// A request whose answer a rollback has undone. The client does not send it again.
#[derive(Clone, Copy, Debug)]
#[repr(C)]
pub struct gavel_lost_request {
    pub seq: u64,
    /// Its cl_ord_id or request_id.
    pub id: u64,
    /// The number of the report that answered it.
    pub report: u64,
}

/// What a rollback has lost. Undo every report whose number is above surviving_report. Those that
/// the venue still has are delivered again.
#[derive(Clone, Copy, Debug)]
#[repr(C)]
pub struct gavel_rollback {
    pub surviving_report: u64,
    /// The last report that was delivered. If it equals surviving_report, the list of lost
    /// requests replaces all such lists since the last GAVEL_EVENT_ESTABLISHED.
    pub last_report: u64,
    /// Oldest first.
    pub lost: *const gavel_lost_request,
    pub lost_count: u64,
    /// If false, older requests may be lost too.
    pub is_complete: bool,
}

/// Consecutive requests whose sequence numbers have changed.
#[derive(Clone, Copy, Debug)]
#[repr(C)]
pub struct gavel_renumbered {
    pub old_first: u64,
    pub new_first: u64,
    pub count: u64,
}

/// Writes the name of the reason of a reject or a cancel into the caller's buffer, as in
/// "PriceExceedsBand". An unknown code is written as a number. Other events give an empty text.
#[unsafe(no_mangle)]
pub unsafe extern "C" fn gavel_event_reason(
    event: Option<&gavel_event>,
    buffer: *mut c_char,
    capacity: usize,
) -> gavel_status {
    guard(|| {
        let event = event.ok_or_else(|| null("event"))?;
        let show = |name: &dyn Debug| {
            // SAFETY: the caller passes null or a buffer of that capacity.
            unsafe { print(format_args!("{name:?}"), buffer, capacity) }
        };
        macro_rules! name {
            ($member:ident, $codes:ident) => {{
                // SAFETY: the event's kind says that this member is set.
                let code = unsafe { event.body.$member.reason };
                $codes::from_code(code).map_or_else(|| show(&code), |name| show(&name))
            }};
        }
        match event.kind {
            GAVEL_EVENT_REJECTED => name!(execution, OrderRejectReason),
            // SAFETY: the event's kind says that this member is set.
            GAVEL_EVENT_CANCELED => match unsafe { event.body.execution.reason } {
                GAVEL_CANCEL_REASON_INSUFFICIENT_FUNDS => show(&format_args!("InsufficientFunds")),
                GAVEL_CANCEL_REASON_CORPORATE_ACTION => show(&format_args!("CorporateAction")),
                GAVEL_CANCEL_REASON_PROTECTION => show(&format_args!("Protection")),
                _ => name!(execution, CancelReason),
            },
            GAVEL_EVENT_CANCEL_REJECT => name!(cancel_reject, CancelRejectReason),
            GAVEL_EVENT_BUSINESS_REJECT => name!(business_reject, BusinessRejectReason),
            GAVEL_EVENT_MASS_CANCEL => name!(mass_cancel, MassActionRejectReason),
            _ => show(&format_args!("")),
        }
    })
}
