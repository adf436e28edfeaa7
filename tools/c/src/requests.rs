//! Orders, and the requests that change or end them.

use crate::client::gavel_client;
use crate::codes::GAVEL_ORD_TYPE_LIMIT;
use crate::decimal::{gavel_price, gavel_qty};
use crate::pointers::{self, Out, Versioned};
use crate::status::{Outcome, gavel_status, invalid, refused, with};
use ::gavel_client::{Application, Client, FirmOrders, MassCancel, StatusOf, SubmitError};
use gavel_types::{
    Account, CancelOrder, ClOrdId, Nanos, NewOrder, OrdType, OrderId, Price, Qty, ReduceOrder,
    ReplaceOrder, SecurityMark, SeqNo, Side, StpInstruction, SymbolId, TimeInForce,
};
use std::mem::MaybeUninit;

/// NewOrderSingle. Begin with GAVEL_INIT(gavel_order); a field that is 0 is not used.
#[derive(Clone, Copy, Debug)]
#[repr(C)]
pub struct gavel_order {
    pub size: u32,
    /// SecurityID.
    pub symbol: u32,
    /// Not 0, and unique among the session's live orders.
    pub cl_ord_id: u64,
    /// The limit of a limit or stop-limit order, in which 0 is a price too.
    pub price: gavel_price,
    pub qty: gavel_qty,
    /// A GAVEL_SIDE_ code.
    pub side: u8,
    /// A GAVEL_ORD_TYPE_ code. Default: limit.
    pub ord_type: u8,
    /// A GAVEL_TIME_IN_FORCE_ code. Default: day.
    pub time_in_force: u8,
    /// A GAVEL_STP_ code.
    pub stp: u8,
    /// Default: the firm's default account.
    pub account: u32,
    /// The order trades only if this much can trade at once.
    pub min_qty: gavel_qty,
    /// Makes the order an iceberg that displays this much.
    pub display_qty: gavel_qty,
    /// The trigger of a stop or stop-limit order, in which 0 is a price too.
    pub stop_px: gavel_price,
    /// When a good-till-date order ends, in nanoseconds since 1970 (UTC).
    pub expire_time_ns: u64,
    /// The owner for self-trade prevention, in place of the account or the session.
    pub stp_id: u64,
    /// The most that a market order may spend, in units of 10^-9 of the currency.
    pub cash_order_qty: u64,
    /// A gavel_instrument's mark. The venue then checks that name and scale are still the same.
    pub mark: u32,
    /// A set of GAVEL_EXEC_INST_ bits.
    pub exec_inst: u32,
}

/// OrderCancelRequest. Begin with GAVEL_INIT(gavel_cancel).
#[derive(Clone, Copy, Debug)]
#[repr(C)]
pub struct gavel_cancel {
    pub size: u32,
    pub symbol: u32,
    /// The id of this request.
    pub cl_ord_id: u64,
    /// Names the order, unless order_id does.
    pub orig_cl_ord_id: u64,
    pub order_id: u64,
    pub side: u8,
    pub reserved: [u8; 7],
}

/// OrderCancelReplaceRequest. Begin with GAVEL_INIT(gavel_replace).
#[derive(Clone, Copy, Debug)]
#[repr(C)]
pub struct gavel_replace {
    pub size: u32,
    pub symbol: u32,
    /// The order's new id.
    pub cl_ord_id: u64,
    /// Names the order, unless order_id does.
    pub orig_cl_ord_id: u64,
    pub order_id: u64,
    /// GAVEL_PRICE_NULL for an order without a limit.
    pub price: gavel_price,
    /// The new total, which includes what has been filled.
    pub qty: gavel_qty,
    /// The new trigger of a stop order. It counts if it is not 0, or if has_stop_px is set.
    pub stop_px: gavel_price,
    pub side: u8,
    /// A GAVEL_TIME_IN_FORCE_ code, which is required: the order has it from then on.
    pub time_in_force: u8,
    /// GAVEL_EXEC_INST_REQUEUE or 0.
    pub exec_inst: u8,
    pub has_stop_px: u8,
    pub mark: u32,
}

/// OrderReduceRequest, which keeps the order's id and its time priority. Begin with
/// GAVEL_INIT(gavel_reduce).
#[derive(Clone, Copy, Debug)]
#[repr(C)]
pub struct gavel_reduce {
    pub size: u32,
    pub symbol: u32,
    /// The id of this request.
    pub cl_ord_id: u64,
    /// Names the order, unless order_id does.
    pub orig_cl_ord_id: u64,
    pub order_id: u64,
    /// The quantity to remove.
    pub by: gavel_qty,
    pub side: u8,
    pub reserved: [u8; 3],
    pub mark: u32,
}

/// OrderStatusRequest. Begin with GAVEL_INIT(gavel_status_request).
#[derive(Clone, Copy, Debug)]
#[repr(C)]
pub struct gavel_status_request {
    pub size: u32,
    pub symbol: u32,
    /// Names an order of this session, unless order_id names any of the firm's.
    pub cl_ord_id: u64,
    pub order_id: u64,
    pub side: u8,
    pub reserved: [u8; 7],
}

/// The live orders that fit all fields; a field that is 0 fits any order. Begin with
/// GAVEL_INIT(gavel_selection).
#[derive(Clone, Copy, Debug)]
#[repr(C)]
pub struct gavel_selection {
    pub size: u32,
    /// Counts if it is not 0, or if has_symbol is set.
    pub symbol: u32,
    /// The id of this request, which is not 0.
    pub request_id: u64,
    pub account: u32,
    pub side: u8,
    pub has_symbol: u8,
    pub reserved: [u8; 2],
    /// Only for the orders of the whole firm.
    pub order_id: u64,
    /// Only for the orders of the whole firm.
    pub cl_ord_id: u64,
}

// SAFETY: it begins with its size, and has only integers, without padding.
unsafe impl Versioned for gavel_order {}
// SAFETY: as for an order.
unsafe impl Versioned for gavel_cancel {}
// SAFETY: as for an order.
unsafe impl Versioned for gavel_replace {}
// SAFETY: as for an order.
unsafe impl Versioned for gavel_reduce {}
// SAFETY: as for an order.
unsafe impl Versioned for gavel_status_request {}
// SAFETY: as for an order.
unsafe impl Versioned for gavel_selection {}

/// Queues an order, which gavel_client_flush sends. Like every request, it neither blocks nor
/// allocates, keeps no pointer, and writes the request's sequence number to seq unless that is
/// null. The answer is GAVEL_EVENT_NEW, GAVEL_EVENT_REJECTED or GAVEL_EVENT_BUSINESS_REJECT.
#[unsafe(no_mangle)]
pub unsafe extern "C" fn gavel_client_order(
    client: Option<&mut gavel_client>,
    order: *const gavel_order,
    seq: Option<&mut MaybeUninit<u64>>,
) -> gavel_status {
    // SAFETY: the caller passes null or an order.
    unsafe { submit(client, order, seq, gavel_order::message) }
}

/// Queues a cancel. The answer is GAVEL_EVENT_CANCELED or GAVEL_EVENT_CANCEL_REJECT.
#[unsafe(no_mangle)]
pub unsafe extern "C" fn gavel_client_cancel(
    client: Option<&mut gavel_client>,
    cancel: *const gavel_cancel,
    seq: Option<&mut MaybeUninit<u64>>,
) -> gavel_status {
    // SAFETY: the caller passes null or a cancel.
    unsafe { submit(client, cancel, seq, gavel_cancel::message) }
}

/// Queues a replace. The answer is GAVEL_EVENT_REPLACED, GAVEL_EVENT_CANCEL_REJECT, or
/// GAVEL_EVENT_CANCELED if nothing is left of the order.
#[unsafe(no_mangle)]
pub unsafe extern "C" fn gavel_client_replace(
    client: Option<&mut gavel_client>,
    replace: *const gavel_replace,
    seq: Option<&mut MaybeUninit<u64>>,
) -> gavel_status {
    // SAFETY: the caller passes null or a replace.
    unsafe { submit(client, replace, seq, gavel_replace::message) }
}

/// Queues a reduce, which is answered like a replace.
#[unsafe(no_mangle)]
pub unsafe extern "C" fn gavel_client_reduce(
    client: Option<&mut gavel_client>,
    reduce: *const gavel_reduce,
    seq: Option<&mut MaybeUninit<u64>>,
) -> gavel_status {
    // SAFETY: the caller passes null or a reduce.
    unsafe { submit(client, reduce, seq, gavel_reduce::message) }
}

/// Asks for an order's state. The answer is GAVEL_EVENT_ORDER_STATUS.
#[unsafe(no_mangle)]
pub unsafe extern "C" fn gavel_client_ask_status(
    client: Option<&mut gavel_client>,
    request: *const gavel_status_request,
    seq: Option<&mut MaybeUninit<u64>>,
) -> gavel_status {
    // SAFETY: the caller passes null or a request.
    unsafe { submit(client, request, seq, gavel_status_request::message) }
}

/// Cancels orders of this session. GAVEL_EVENT_MASS_CANCEL follows their GAVEL_EVENT_CANCELED.
#[unsafe(no_mangle)]
pub unsafe extern "C" fn gavel_client_mass_cancel(
    client: Option<&mut gavel_client>,
    orders: *const gavel_selection,
    seq: Option<&mut MaybeUninit<u64>>,
) -> gavel_status {
    // SAFETY: the caller passes null or a selection.
    unsafe { submit(client, orders, seq, gavel_selection::mass_cancel) }
}

/// Cancels orders of all of the firm's sessions. The answer is GAVEL_EVENT_MASS_CANCEL, and each
/// order's own session gets its GAVEL_EVENT_CANCELED.
#[unsafe(no_mangle)]
pub unsafe extern "C" fn gavel_client_cancel_firm_orders(
    client: Option<&mut gavel_client>,
    orders: *const gavel_selection,
    seq: Option<&mut MaybeUninit<u64>>,
) -> gavel_status {
    queue(client, seq, |client| {
        // SAFETY: the caller passes null or a selection.
        let orders = unsafe { pointers::read(orders, gavel_selection::firm_orders) }?;
        Ok(client.cancel_firm_orders(orders))
    })
}

/// Runs a call that queues a request, and gives the caller its sequence number.
#[inline(always)]
pub(crate) fn queue(
    client: Option<&mut gavel_client>,
    seq: Out<'_, u64>,
    call: impl FnOnce(&mut Client) -> Outcome<Result<SeqNo, SubmitError>>,
) -> gavel_status {
    with(client, |handle| {
        let number = call(&mut handle.client)?.map_err(refused)?;
        if let Some(seq) = seq {
            seq.write(number.0);
        }
        Ok(())
    })
}

/// Queues the message that `convert` makes of the caller's struct.
#[inline(always)]
unsafe fn submit<T: Versioned>(
    client: Option<&mut gavel_client>,
    request: *const T,
    seq: Out<'_, u64>,
    convert: impl FnOnce(&T) -> Outcome<Application>,
) -> gavel_status {
    queue(client, seq, |client| {
        // SAFETY: the callers pass null or a T.
        let message = unsafe { pointers::read(request, convert) }?;
        Ok(client.submit(&message))
    })
}

#[inline(always)]
pub(crate) fn side(code: u8) -> Outcome<Side> {
    Side::from_code(code).ok_or_else(|| invalid("side", code))
}

#[inline(always)]
fn time_in_force(code: u8) -> Outcome<TimeInForce> {
    match code {
        0 => Ok(TimeInForce::Day),
        _ => TimeInForce::from_code(code).ok_or_else(|| invalid("time_in_force", code)),
    }
}

#[inline(always)]
pub(crate) fn mark(value: u32) -> Outcome<SecurityMark> {
    SecurityMark::from_value(value.into()).ok_or_else(|| invalid("mark", value))
}

/// Reserved bytes must be zero, so that a later version can give them a meaning.
#[inline(always)]
pub(crate) fn zero<const N: usize>(reserved: [u8; N]) -> Outcome {
    if reserved == [0; N] { Ok(()) } else { Err(invalid("reserved", "anything but 0")) }
}

/// A price field of an order, which must be empty unless the order's type uses it.
#[inline(always)]
fn price(name: &str, value: gavel_price, is_used: bool) -> Outcome<Price> {
    match Price(value) {
        price if is_used => Ok(price),
        Price(0) | Price::NULL => Ok(Price::NULL),
        _ => Err(invalid(name, "set in an order of this ord_type")),
    }
}

impl gavel_order {
    #[inline(always)]
    fn message(&self) -> Outcome<Application> {
        // The codes are checked before any other field is read, so that few registers are live.
        let side = side(self.side)?;
        let time_in_force = time_in_force(self.time_in_force)?;
        let stp = StpInstruction::from_code(self.stp).ok_or_else(|| invalid("stp", self.stp))?;
        let exec_inst =
            self.exec_inst.try_into().map_err(|_| invalid("exec_inst", self.exec_inst))?;
        let mark = mark(self.mark)?;
        let (ord_type, price, stop_px) = match (self.ord_type, self.stop_px) {
            (GAVEL_ORD_TYPE_LIMIT | 0, 0) => (OrdType::Limit, Price(self.price), Price::NULL),
            _ => self.type_and_prices()?,
        };
        let order = NewOrder {
            cl_ord_id: ClOrdId(self.cl_ord_id),
            price,
            qty: Qty(self.qty),
            min_qty: Qty(self.min_qty),
            display_qty: Qty(self.display_qty),
            stop_px,
            expire_time: Nanos(self.expire_time_ns),
            stp_id: self.stp_id,
            symbol: SymbolId(self.symbol),
            account: Account(self.account),
            side,
            ord_type,
            time_in_force,
            stp,
            exec_inst,
            reserved: [0; 3],
            budget: self.cash_order_qty,
        };
        Ok(Application::NewOrder(order.with_mark(mark)))
    }

    /// The order's type, its limit and its stop price.
    #[inline(always)]
    fn type_and_prices(&self) -> Outcome<(OrdType, Price, Price)> {
        use OrdType::{Limit, Stop, StopLimit};
        let ord_type = match self.ord_type {
            0 => Limit,
            code => OrdType::from_code(code).ok_or_else(|| invalid("ord_type", code))?,
        };
        let limit = price("price", self.price, matches!(ord_type, Limit | StopLimit))?;
        let stop_px = price("stop_px", self.stop_px, matches!(ord_type, Stop | StopLimit))?;
        Ok((ord_type, limit, stop_px))
    }
}

impl gavel_cancel {
    fn message(&self) -> Outcome<Application> {
        zero(self.reserved)?;
        Ok(Application::Cancel(CancelOrder {
            cl_ord_id: ClOrdId(self.cl_ord_id),
            orig_cl_ord_id: ClOrdId(self.orig_cl_ord_id),
            order_id: OrderId(self.order_id),
            symbol: SymbolId(self.symbol),
            side: side(self.side)?,
            reserved: [0; 3],
        }))
    }
}

impl gavel_replace {
    fn message(&self) -> Outcome<Application> {
        let stop_px = Price(self.stop_px);
        let replace = ReplaceOrder {
            cl_ord_id: ClOrdId(self.cl_ord_id),
            orig_cl_ord_id: ClOrdId(self.orig_cl_ord_id),
            order_id: OrderId(self.order_id),
            price: Price(self.price),
            qty: Qty(self.qty),
            symbol: SymbolId(self.symbol),
            side: side(self.side)?,
            time_in_force: TimeInForce::from_code(self.time_in_force)
                .ok_or_else(|| invalid("time_in_force", self.time_in_force))?,
            exec_inst: self.exec_inst,
            reserved: 0,
            stop_px: if self.has_stop_px == 0 { stop_px } else { stop_px.explicit() },
        };
        Ok(Application::Replace(replace.with_mark(mark(self.mark)?)))
    }
}

impl gavel_reduce {
    fn message(&self) -> Outcome<Application> {
        zero(self.reserved)?;
        let reduce = ReduceOrder {
            cl_ord_id: ClOrdId(self.cl_ord_id),
            orig_cl_ord_id: ClOrdId(self.orig_cl_ord_id),
            order_id: OrderId(self.order_id),
            by: Qty(self.by),
            symbol: SymbolId(self.symbol),
            side: side(self.side)?,
            reserved: [0; 3],
        };
        Ok(Application::Reduce(reduce.with_mark(mark(self.mark)?)))
    }
}

impl gavel_status_request {
    fn message(&self) -> Outcome<Application> {
        zero(self.reserved)?;
        Ok(Application::from(StatusOf {
            cl_ord_id: ClOrdId(self.cl_ord_id),
            order_id: OrderId(self.order_id),
            symbol: SymbolId(self.symbol),
            side: side(self.side)?,
        }))
    }
}

impl gavel_selection {
    /// The instrument, the side and the account that are selected.
    fn scope(&self) -> Outcome<MassCancel> {
        zero(self.reserved)?;
        Ok(MassCancel {
            cl_ord_id: ClOrdId(self.request_id),
            symbol: (self.symbol != 0 || self.has_symbol != 0).then_some(SymbolId(self.symbol)),
            side: (self.side != 0).then(|| side(self.side)).transpose()?,
            account: Account(self.account),
        })
    }

    fn mass_cancel(&self) -> Outcome<Application> {
        self.own_orders().map(Application::from)
    }

    pub(crate) fn own_orders(&self) -> Outcome<MassCancel> {
        if self.order_id != 0 || self.cl_ord_id != 0 {
            return Err(invalid("order_id and cl_ord_id", "set in a mass cancel"));
        }
        self.scope()
    }

    pub(crate) fn firm_orders(&self) -> Outcome<FirmOrders> {
        let scope = self.scope()?;
        let mut orders = FirmOrders::all(self.request_id).account(scope.account);
        if let Some(symbol) = scope.symbol {
            orders = orders.symbol(symbol);
        }
        if let Some(side) = scope.side {
            orders = orders.side(side);
        }
        if self.order_id != 0 {
            orders = orders.order(OrderId(self.order_id));
        }
        if self.cl_ord_id != 0 {
            orders = orders.cl_ord_id(ClOrdId(self.cl_ord_id));
        }
        Ok(orders)
    }
}
