//! The notices that answer OpenOrdersRequest.

use super::long_body::long_body;
use crate::limits::REPORT_BODY_BYTES;
use crate::{
    Account, ClOrdId, Nanos, OrderId, Price, Qty, Report, SessionSlot, SessionUuid, Side, Stamp,
    StpInstruction, SymbolId, TimeInForce,
};
use zerocopy::{Immutable, IntoBytes, KnownLayout, TryFromBytes};

const PART_BYTES: usize = size_of::<OpenOrder>() / OpenOrder::PARTS;

/// A live order of one of the firm's sessions, with its terms.
#[derive(Clone, Copy, Debug, PartialEq, Eq, TryFromBytes, IntoBytes, Immutable)]
#[repr(C)]
pub struct OpenOrder {
    /// The session that owns the order, and gets its reports.
    pub session: SessionUuid,
    pub order_id: OrderId,
    /// The order's present ClOrdID in its session.
    pub cl_ord_id: ClOrdId,
    /// [`Price::NULL`] for an order without a limit.
    pub price: Price,
    /// The total quantity, including the filled part.
    pub qty: Qty,
    pub leaves_qty: Qty,
    /// [`Price::NULL`] unless the order is an untriggered stop order.
    pub stop_px: Price,
    /// 0 if the whole order is displayed.
    pub display_qty: Qty,
    /// 0 if none.
    pub expire_time: Nanos,
    /// SMPID; 0 if none.
    pub stp_id: u64,
    pub symbol: SymbolId,
    pub account: Account,
    pub side: Side,
    pub time_in_force: TimeInForce,
    /// A set of [`crate::exec_inst`] bits.
    pub exec_inst: u8,
    pub stp: StpInstruction,
    /// The decimals of the quantities.
    pub qty_scale: u8,
    /// Must be zero.
    pub reserved: [u8; 3],
}

body! {
    /// A piece of an [`OpenOrder`], which is longer than a report's body.
    OpenOrderPart {
        bytes: [u8; PART_BYTES],
    }
}
body! {
    /// OpenOrdersEnd: follows the orders of one page.
    OpenOrdersEnd {
        request_id: u64,
        /// The number of orders in the page. A page can be empty although others follow.
        count: u64,
        /// Asks for the next page; 0 if the list is complete.
        cursor: u64,
    }
}

impl OpenOrder {
    /// The number of parts of an order's report.
    pub const PARTS: usize = 2;
}

long_body!(OpenOrder in OpenOrderPart by open_order);
