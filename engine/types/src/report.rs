//! What leaves the machine: reports, 128 bytes each, one body layout per kind.
//!
//! Reports are a function of the log: every node makes the same ones with the same numbers.

use crate::limits::{MD_LEVELS_PER_PART, REPORT_BODY_BYTES};
use crate::order_codes::code;
use crate::{
    Account, BusinessRejectReason, CancelReason, CancelRejectReason, ClOrdId, ExecId,
    MassActionRejectReason, MassActionResponse, MassActionScope, MassActionType, MdReqId,
    OrdStatus, OrderId, OrderRejectReason, Price, Qty, ReportNo, SeqNo, SessionSlot, Side, Stamp,
    SteeringResult, SymbolId, TrdMatchId,
};
use zerocopy::{FromBytes, Immutable, IntoBytes, KnownLayout, TryFromBytes};

code! {
    /// Kind of a report.
    ReportKind {
        /// Answer to Negotiate.
        NegotiationAccepted = 1,
        /// Answer to Negotiate.
        NegotiationRefused = 2,
        /// Answer to Establish: from here on the connection carries the session.
        EstablishmentAccepted = 3,
        /// Answer to Establish.
        EstablishmentRefused = 4,
        /// The session's connection ends here.
        ConnectionClosed = 5,
        /// FIXP FinishedReceiving: the client has finished sending.
        FlowFinished = 6,
        /// NotApplied.
        NotApplied = 8,
        /// BusinessMessageReject.
        BusinessReject = 9,
        /// ExecutionReport, ExecType New.
        New = 16,
        /// ExecutionReport, ExecType Trade.
        Trade = 17,
        /// ExecutionReport, ExecType Canceled.
        Canceled = 18,
        /// ExecutionReport, ExecType Replaced.
        Replaced = 19,
        /// ExecutionReport, ExecType Rejected.
        Rejected = 20,
        /// OrderCancelReject.
        CancelReject = 21,
        /// MarketDataSnapshotFullRefresh, in parts.
        MarketData = 22,
        /// OrderMassActionReport.
        MassAction = 23,
        /// ExecutionReport, ExecType Order Status.
        Status = 24,
        /// ExecutionReport, ExecType Triggered.
        Triggered = 25,
        /// ExecutionReport, ExecType Restated.
        Restated = 26,
        /// SteeringReport: answers an administrative command.
        Steering = 27,
        /// SecurityDefinition.
        Instrument = 28,
        /// SecurityListEnd.
        InstrumentsEnd = 29,
        /// ExecutionReport, ExecType Trade Cancel.
        Bust = 30,
        /// MemoReport.
        Memo = 31,
        /// OpenOrder, in parts.
        OpenOrder = 32,
        /// OpenOrdersEnd.
        OpenOrdersEnd = 33,
        /// A further part of a SecurityDefinition.
        Product = 34,
        /// The second part of a Trade or a Bust in a funded instrument.
        Settlement = 35,
        /// BalanceReport.
        Balance = 36,
        /// BalancesEnd.
        BalancesEnd = 37,
        /// TransferReport.
        Transfer = 38,
        /// InstrumentStatus.
        InstrumentStatus = 39,
        /// LimitsReport, in parts.
        Limits = 40,
        /// MassQuoteAck, in parts.
        MassQuoteAck = 41,
        /// ProtectionReport.
        Protection = 42,
    }
}

/// One report, or one part of a longer one. Parts are adjacent and share one number.
#[derive(Clone, Copy, PartialEq, Eq, FromBytes, IntoBytes, Immutable, KnownLayout)]
#[repr(C)]
pub struct Report {
    /// Index, term and time of the record that it answers.
    pub stamp: Stamp,
    /// The report's sequence number in its session; 0 if unsequenced.
    pub number: ReportNo,
    /// The receiving session, or [`SessionSlot::NONE`] (then the body names the connection).
    pub session: SessionSlot,
    /// A [`ReportKind`] code.
    pub kind: u8,
    /// Position among the parts, from 0.
    pub part: u8,
    /// How many parts there are, at least 1.
    pub parts: u8,
    /// Must be zero.
    pub reserved: u8,
    /// One of the body structs of this module. An answer also ends with [`Report::received`].
    pub body: [u8; REPORT_BODY_BYTES],
}

const _: () = assert!(size_of::<Report>() == 128);

/// The error for a report with invalid bytes, which indicates a bug.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct BadReport {
    /// The kind's code as found.
    pub kind: u8,
}

macro_rules! body {
    ($(#[$doc:meta])* $name:ident { $($(#[$fdoc:meta])* $field:ident: $ty:ty),+ $(,)? }) => {
        $(#[$doc])*
        #[derive(
            Clone, Copy, Debug, PartialEq, Eq, TryFromBytes, IntoBytes, Immutable, KnownLayout,
        )]
        #[repr(C)]
        pub struct $name { $($(#[$fdoc])* pub $field: $ty),+ }

        const _: () = assert!(size_of::<$name>() <= REPORT_BODY_BYTES);
        const _: () = assert!(align_of::<$name>() <= 8);
    };
}

mod connection;
mod instrument_status;
mod ledger;
mod limits_in_force;
mod long_body;
mod notice;
mod open_order;
mod quotes;
mod receive_time;
mod typed_body;
pub use connection::{
    ConnectionClosed, EstablishmentAccepted, EstablishmentRefused, FlowFinished,
    NegotiationAccepted, NegotiationRefused,
};
pub use instrument_status::{AuctionCause, InstrumentStatus};
pub use ledger::{Balance, BalancesEnd, Settlement, TransferReport};
pub use limits_in_force::{LimitsInForce, LimitsPart, PartyLimits};
pub use notice::{ExecBust, InstrumentNotice, InstrumentsEnd, ProductPart};
pub use open_order::{OpenOrder, OpenOrderPart, OpenOrdersEnd};
pub use quotes::{MassQuoteAck, MassQuoteAckPart, ProtectionReport, QuoteRejectReason, TripCause};
pub use typed_body::ReportBody;

body! {
    /// Client sequence numbers that were never received, and never will be accepted.
    NotAppliedRange {
        /// The first skipped number.
        from: SeqNo,
        count: u64,
    }
}
body! {
    /// BusinessMessageReject (j).
    BusinessReject {
        /// RefSeqNum (FIX tag 45): the rejected message's sequence number.
        ref_seq: SeqNo,
        /// BusinessRejectRefID (FIX tag 379).
        ref_id: u64,
        /// RefTagID (FIX tag 371), 0 if none in particular.
        ref_tag: u32,
        /// The SBE template id of the rejected message.
        ref_template: u16,
        /// BusinessRejectReason (FIX tag 380).
        reason: BusinessRejectReason,
        /// Must be zero.
        reserved: u8,
    }
}
body! {
    /// The order's fields that every execution report carries.
    OrderState {
        /// OrderID (FIX tag 37).
        order_id: OrderId,
        /// ClOrdID (FIX tag 11).
        cl_ord_id: ClOrdId,
        /// Price (FIX tag 44); [`Price::NULL`] for a market order.
        price: Price,
        /// OrderQty (FIX tag 38).
        qty: Qty,
        /// LeavesQty (FIX tag 151).
        leaves_qty: Qty,
        /// CumQty (FIX tag 14).
        cum_qty: Qty,
        /// SecurityID (FIX tag 48).
        symbol: SymbolId,
        /// Side (FIX tag 54).
        side: Side,
        /// OrdStatus (FIX tag 39).
        ord_status: OrdStatus,
        /// Depends on the report's kind: AggressorIndicator (b'Y' or b'N') in a Trade, a
        /// [`CancelReason`] in a Canceled, an [`OrderRejectReason`] in a Rejected, else 0.
        detail: u8,
        /// Zero, but in an auction's fill, and in a cancel that has a mark of [`ExecCanceled`].
        reserved: u8,
    }
}
body! {
    /// ExecutionReport New.
    ExecNew {
        order: OrderState,
        /// ExecID (FIX tag 17).
        exec_id: ExecId,
    }
}
body! {
    /// ExecutionReport Trade.
    ExecTrade {
        /// The order, after the trade.
        order: OrderState,
        /// ExecID (FIX tag 17).
        exec_id: ExecId,
        /// LastPx (FIX tag 31).
        last_px: Price,
        /// LastQty (FIX tag 32).
        last_qty: Qty,
        /// TrdMatchID (FIX tag 880).
        trd_match_id: TrdMatchId,
    }
}

impl ExecTrade {
    /// True if the fill is marked as one of an auction. From version 6 of the rules on, the book
    /// marks every such fill. Only the reports of FIX sessions keep the mark.
    #[must_use]
    #[inline]
    pub const fn is_auction(&self) -> bool {
        self.order.reserved != 0
    }

    /// This fill, with or without the mark of an auction.
    #[must_use]
    #[inline]
    pub const fn with_auction(mut self, is_auction: bool) -> Self {
        self.order.reserved = is_auction as u8;
        self
    }
}

body! {
    /// ExecutionReport Canceled.
    ExecCanceled {
        /// The order, with no open quantity.
        order: OrderState,
        /// ExecID (FIX tag 17).
        exec_id: ExecId,
        /// ClOrdID (FIX tag 11) of the request, or the order's own if there was no request.
        request_cl_ord_id: ClOrdId,
    }
}

impl ExecCanceled {
    /// The values of [`OrderState::reserved`] that tell causes with the same reason apart.
    pub const LACK_OF_FUNDS: u8 = 1;
    pub const SPLIT: u8 = 2;
    pub const PROTECTION: u8 = 3;

    /// True if a trip of the account's market-maker protection has cancelled the order. Its reason
    /// is then [`CancelReason::Killed`].
    #[must_use]
    #[inline]
    pub const fn is_for_protection(&self) -> bool {
        self.order.reserved == Self::PROTECTION
    }

    /// True if the order has ended because its account could pay for no more of it. Its reason is
    /// then [`CancelReason::PriceBand`], which programs of earlier releases know.
    #[must_use]
    #[inline]
    pub const fn lacks_funds(&self) -> bool {
        self.order.reserved == Self::LACK_OF_FUNDS
    }

    /// True if a split of the instrument has cancelled the order. Its reason is then
    /// [`CancelReason::Killed`], which programs of earlier releases know.
    #[must_use]
    #[inline]
    pub const fn is_for_split(&self) -> bool {
        self.order.reserved == Self::SPLIT
    }

    /// This report with the mark of a split.
    #[must_use]
    pub const fn for_split(mut self) -> Self {
        self.order.reserved = Self::SPLIT;
        self
    }

    /// This report, with or without the mark of a lack of funds.
    #[must_use]
    #[inline]
    pub const fn with_lack_of_funds(mut self, lacks_funds: bool) -> Self {
        self.order.reserved = if lacks_funds { Self::LACK_OF_FUNDS } else { 0 };
        self
    }
}

body! {
    /// ExecutionReport Replaced.
    ExecReplaced {
        /// The order after the replace; `cl_ord_id` is its new id.
        order: OrderState,
        /// ExecID (FIX tag 17).
        exec_id: ExecId,
        /// OrigClOrdID (FIX tag 41): the order's previous id.
        orig_cl_ord_id: ClOrdId,
    }
}
body! {
    /// ExecutionReport Rejected.
    ExecRejected {
        /// The order as asked for; `order_id` is 0.
        order: OrderState,
        /// ExecID (FIX tag 17).
        exec_id: ExecId,
    }
}
body! {
    /// OrderCancelReject (9).
    CancelReject {
        /// ClOrdID (FIX tag 11) of the request.
        cl_ord_id: ClOrdId,
        /// OrigClOrdID (FIX tag 41) of the request.
        orig_cl_ord_id: ClOrdId,
        /// OrderID (FIX tag 37) of the request, or of the order if it was found.
        order_id: OrderId,
        /// CxlRejReason (FIX tag 102).
        reason: CancelRejectReason,
        /// OrdStatus (FIX tag 39) of the order; Rejected if there is none, or it is not known any
        /// more.
        ord_status: OrdStatus,
        /// CxlRejResponseTo (FIX tag 434): b'1' answers a cancel, b'2' a replace.
        response_to: u8,
        /// Must be zero.
        reserved: [u8; 5],
    }
}
body! {
    /// One level of a book.
    MdLevel {
        /// MDEntryPx (FIX tag 270).
        price: Price,
        /// MDEntrySize (FIX tag 271).
        qty: Qty,
    }
}
body! {
    /// A piece of a MarketDataSnapshotFullRefresh (W): bids best first, then asks best first.
    MarketDataPart {
        /// MDReqID (FIX tag 262).
        md_req_id: MdReqId,
        /// SecurityID (FIX tag 48).
        symbol: SymbolId,
        /// Bids in the whole answer.
        bids: u8,
        /// Asks in the whole answer.
        asks: u8,
        /// Levels in this part.
        levels_used: u8,
        /// Must be zero.
        reserved: u8,
        /// The levels; those not used are zero.
        levels: [MdLevel; MD_LEVELS_PER_PART],
    }
}
body! {
    /// OrderMassActionReport (BZ): follows the Canceled reports of the affected orders.
    MassActionReport {
        /// ClOrdID (FIX tag 11) of the request.
        cl_ord_id: ClOrdId,
        /// MassActionReportID (FIX tag 1369): the venue's id for this report, counted from 1.
        report_id: u64,
        /// SecurityID (FIX tag 48) of the request; 0 if it asked for all symbols.
        symbol: SymbolId,
        /// Account (FIX tag 1) of the request.
        account: Account,
        /// TotalAffectedOrders (FIX tag 533): orders that were cancelled.
        total_affected: u32,
        /// MassActionType (FIX tag 1373).
        action: MassActionType,
        /// MassActionScope (FIX tag 1374).
        scope: MassActionScope,
        /// MassActionResponse (FIX tag 1375).
        response: MassActionResponse,
        /// MassActionRejectReason (FIX tag 1376).
        reject_reason: MassActionRejectReason,
        /// Side (FIX tag 54) of the request; 0 for both sides.
        side: u8,
        /// Must be zero.
        reserved: [u8; 7],
    }
}
body! {
    /// ExecutionReport, ExecType Order Status: answers OrderStatusRequest. It is no execution, so
    /// it has no ExecID.
    ExecStatus {
        /// The order's current or final state. For an unknown order: the requested ids, status
        /// Rejected, and UnknownOrder in `detail`.
        order: OrderState,
    }
}

body! {
    /// ExecutionReport Triggered: a stop price was reached, or an order's closing auction began.
    ExecTriggered {
        order: OrderState,
        /// ExecID (FIX tag 17).
        exec_id: ExecId,
    }
}
body! {
    /// ExecutionReport Restated: the venue has changed the order's quantity, price or OrderID.
    ExecRestated {
        /// The order as it is now.
        order: OrderState,
        /// ExecID (FIX tag 17).
        exec_id: ExecId,
    }
}
body! {
    /// SteeringReport: the answer to an administrative command.
    SteeringReport {
        /// The request's id.
        request_id: u64,
        /// The number of orders that the command ended.
        total_affected: u64,
        /// The [`crate::CommandKind`] code of the request.
        command: u8,
        result: SteeringResult,
        /// Must be zero.
        reserved: [u8; 6],
    }
}

impl Report {
    #[inline]
    fn from_parts(kind: ReportKind, stamp: Stamp, session: SessionSlot, body: &[u8]) -> Self {
        let mut report = Self {
            stamp,
            number: ReportNo(0),
            session,
            kind: kind.code(),
            part: 0,
            parts: 1,
            reserved: 0,
            body: [0; REPORT_BODY_BYTES],
        };
        report.body[..body.len()].copy_from_slice(body);
        report
    }

    /// True for reports that take a sequence number of their session; the others are addressed to a
    /// connection.
    #[must_use]
    pub fn is_sequenced(&self) -> bool {
        self.kind >= ReportKind::NotApplied.code()
    }

    /// True for the last (or only) part.
    #[must_use]
    pub fn is_last_part(&self) -> bool {
        self.part + 1 == self.parts
    }
}

impl core::fmt::Debug for Report {
    fn fmt(&self, f: &mut core::fmt::Formatter<'_>) -> core::fmt::Result {
        let Stamp { index, term, .. } = self.stamp;
        write!(f, "Report {{ {term}.{index} session: {} number: {} ", self.session, self.number)?;
        match self.parse() {
            Ok(body) => write!(f, "{body:?} }}"),
            Err(bad) => write!(f, "{bad:?} }}"),
        }
    }
}

/// Uses the imports that only the doc links of [`OrderState::detail`] need.
const _: (CancelReason, OrderRejectReason) =
    (CancelReason::Requested, OrderRejectReason::UnknownSymbol);
