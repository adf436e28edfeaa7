//! Notices: sequenced reports that only clients of schema version 3 and later get.

use crate::limits::REPORT_BODY_BYTES;
use crate::{
    Account, ClOrdId, ExecId, Listing, Name, OrderId, Price, Qty, Side, StpInstruction, SymbolId,
    TradingPhase, TrdMatchId,
};
use zerocopy::{Immutable, IntoBytes, KnownLayout, TryFromBytes};

body! {
    /// SecurityDefinition: an instrument as it is now. It answers a request, or follows a change
    /// of its definition, name, listing or phase.
    InstrumentNotice {
        tick: Price,
        price_min: Price,
        price_max: Price,
        lot: Qty,
        qty_max: Qty,
        protection: Price,
        /// SecurityID (FIX tag 48).
        symbol: SymbolId,
        qty_scale: u8,
        stp: StpInstruction,
        phase: TradingPhase,
        listing: Listing,
        /// Symbol (FIX tag 55); empty if it has no name.
        name: Name<32>,
    }
}
body! {
    /// SecurityListEnd: follows the instruments that answer a request.
    InstrumentsEnd {
        /// SecurityReqID (FIX tag 320).
        request_id: u64,
        /// The number of instruments in the answer; 0 if the requested one is unknown.
        count: u64,
    }
}
body! {
    /// ExecutionReport Trade Cancel: an operator has busted one of the order's fills. The order
    /// itself is unchanged.
    ExecBust {
        order_id: OrderId,
        /// ClOrdID (FIX tag 11) at the time of the fill.
        cl_ord_id: ClOrdId,
        /// ExecID (FIX tag 17) of this report.
        exec_id: ExecId,
        /// ExecRefID (FIX tag 19): the fill's ExecID.
        exec_ref_id: ExecId,
        trd_match_id: TrdMatchId,
        last_px: Price,
        last_qty: Qty,
        symbol: SymbolId,
        account: Account,
        side: Side,
        /// Must be zero.
        reserved: [u8; 7],
    }
}
