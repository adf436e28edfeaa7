//! A firm's fills of the day, which a node reads from its stored trades. They are not in the log.

use crate::{
    Account, Asset, ClOrdId, ExecId, Index, Money, Nanos, OrderId, Price, Qty, SessionUuid, Side,
    SymbolId, TrdMatchId,
};

/// A position among the venue's trades. It is valid at every node of one history.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct FillsCursor {
    /// The record of the last trade that was looked at; 0 at the beginning.
    pub index: Index,
    /// That trade's place in its record.
    pub nth: u32,
}

/// TradeCaptureReportRequest: asks for the page of fills that follows a cursor.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct FillsQuery {
    pub request_id: u64,
    pub after: FillsCursor,
}

/// TradeCaptureReport: a fill of any of the firm's sessions.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct PastFill {
    pub request_id: u64,
    /// The session that entered the order.
    pub session: SessionUuid,
    pub order_id: OrderId,
    pub cl_ord_id: ClOrdId,
    /// The ExecID of the fill's execution report.
    pub exec_id: ExecId,
    pub trd_match_id: TrdMatchId,
    /// When the trade happened (UTC).
    pub time: Nanos,
    pub price: Price,
    pub qty: Qty,
    /// The decimals of `qty`.
    pub qty_scale: u8,
    pub symbol: SymbolId,
    pub account: Account,
    pub side: Side,
    pub is_aggressor: bool,
    pub is_busted: bool,
    /// The fee in the smallest units of `fee_asset`; both are zero unless the trade was funded.
    pub fee: Money,
    pub fee_asset: Asset,
}

/// TradeCaptureReportEnd: follows the fills of one page.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct FillsEnd {
    pub request_id: u64,
    /// Where the next page begins.
    pub next: FillsCursor,
    /// No page follows.
    pub is_last: bool,
    /// The node lacks some of the day's trades, so fills may be missing.
    pub has_gap: bool,
}
