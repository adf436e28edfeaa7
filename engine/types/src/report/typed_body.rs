//! Converts between a report's bytes and its typed body: a constructor for each kind, and a parser.

use super::*;
use crate::Memo;

/// A report's body, typed.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum ReportBody<'a> {
    /// Answer to Negotiate.
    NegotiationAccepted(&'a NegotiationAccepted),
    /// Answer to Negotiate.
    NegotiationRefused(&'a NegotiationRefused),
    /// Answer to Establish.
    EstablishmentAccepted(&'a EstablishmentAccepted),
    /// Answer to Establish.
    EstablishmentRefused(&'a EstablishmentRefused),
    /// The connection ends.
    ConnectionClosed(&'a ConnectionClosed),
    /// FIXP's NotApplied: a range of the client's message numbers was not applied.
    NotApplied(&'a NotAppliedRange),
    /// BusinessMessageReject.
    BusinessReject(&'a BusinessReject),
    /// ExecutionReport New.
    New(&'a ExecNew),
    /// ExecutionReport Trade.
    Trade(&'a ExecTrade),
    /// ExecutionReport Canceled.
    Canceled(&'a ExecCanceled),
    /// ExecutionReport Replaced.
    Replaced(&'a ExecReplaced),
    /// ExecutionReport Rejected.
    Rejected(&'a ExecRejected),
    /// OrderCancelReject.
    CancelReject(&'a CancelReject),
    /// MarketDataSnapshotFullRefresh, one part.
    MarketData(&'a MarketDataPart),
    /// FIXP's FinishedReceiving: the answer to the client's FinishedSending.
    FlowFinished(&'a FlowFinished),
    /// OrderMassActionReport.
    MassAction(&'a MassActionReport),
    /// ExecutionReport, ExecType Order Status.
    Status(&'a ExecStatus),
    /// ExecutionReport Triggered.
    Triggered(&'a ExecTriggered),
    /// ExecutionReport Restated.
    Restated(&'a ExecRestated),
    /// SteeringReport.
    Steering(&'a SteeringReport),
    /// SecurityDefinition.
    Instrument(&'a InstrumentNotice),
    /// SecurityListEnd.
    InstrumentsEnd(&'a InstrumentsEnd),
    /// ExecutionReport Trade Cancel.
    Bust(&'a ExecBust),
    /// MemoReport.
    Memo(&'a Memo),
    /// OpenOrder, one part.
    OpenOrder(&'a OpenOrderPart),
    /// OpenOrdersEnd.
    OpenOrdersEnd(&'a OpenOrdersEnd),
    /// A further part of a SecurityDefinition.
    Product(&'a ProductPart),
    /// The second part of a funded fill or bust.
    Settlement(&'a Settlement),
    /// BalanceReport.
    Balance(&'a Balance),
    /// BalancesEnd.
    BalancesEnd(&'a BalancesEnd),
    /// TransferReport.
    Transfer(&'a TransferReport),
    /// InstrumentStatus.
    InstrumentStatus(&'a InstrumentStatus),
    /// LimitsReport, one part.
    Limits(&'a LimitsPart),
    /// MassQuoteAck, one part.
    MassQuoteAck(&'a MassQuoteAckPart),
    /// ProtectionReport.
    Protection(&'a ProtectionReport),
}

macro_rules! constructors {
    ($($(#[$doc:meta])* $fn_name:ident($kind:ident, $body:ty)),+ $(,)?) => {
        impl Report {
            $($(#[$doc])*
            #[must_use]
            #[inline]
            pub fn $fn_name(stamp: Stamp, session: SessionSlot, body: &$body) -> Self {
                Self::from_parts(ReportKind::$kind, stamp, session, body.as_bytes())
            })+

            /// The body, typed.
            ///
            /// # Errors
            /// [`BadReport`] if the kind is unknown or a field is outside its enumeration: a bug.
            #[inline(always)]
            pub fn parse(&self) -> Result<ReportBody<'_>, BadReport> {
                let bad = BadReport { kind: self.kind };
                match ReportKind::from_code(self.kind).ok_or(bad)? {
                    $(ReportKind::$kind => <$body>::try_ref_from_prefix(&self.body)
                        .map(|(body, _)| ReportBody::$kind(body))
                        .map_err(|_| bad),)+
                }
            }
        }
    };
}

constructors! {
    /// Answer to Negotiate.
    negotiation_accepted(NegotiationAccepted, NegotiationAccepted),
    /// Answer to Negotiate.
    negotiation_refused(NegotiationRefused, NegotiationRefused),
    /// Answer to Establish.
    establishment_accepted(EstablishmentAccepted, EstablishmentAccepted),
    /// Answer to Establish.
    establishment_refused(EstablishmentRefused, EstablishmentRefused),
    /// The connection ends.
    connection_closed(ConnectionClosed, ConnectionClosed),
    /// FIXP's NotApplied: a range of the client's message numbers was not applied.
    not_applied(NotApplied, NotAppliedRange),
    /// BusinessMessageReject.
    business_reject(BusinessReject, BusinessReject),
    /// ExecutionReport New.
    exec_new(New, ExecNew),
    /// ExecutionReport Trade.
    exec_trade(Trade, ExecTrade),
    /// ExecutionReport Canceled.
    exec_canceled(Canceled, ExecCanceled),
    /// ExecutionReport Replaced.
    exec_replaced(Replaced, ExecReplaced),
    /// ExecutionReport Rejected.
    exec_rejected(Rejected, ExecRejected),
    /// OrderCancelReject.
    cancel_reject(CancelReject, CancelReject),
    /// One part of a MarketDataSnapshotFullRefresh. The caller then sets `part` and `parts`.
    market_data(MarketData, MarketDataPart),
    /// FIXP's FinishedReceiving: the answer to the client's FinishedSending.
    flow_finished(FlowFinished, FlowFinished),
    /// OrderMassActionReport.
    mass_action(MassAction, MassActionReport),
    /// ExecutionReport, ExecType Order Status.
    exec_status(Status, ExecStatus),
    /// ExecutionReport Triggered.
    exec_triggered(Triggered, ExecTriggered),
    /// ExecutionReport Restated.
    exec_restated(Restated, ExecRestated),
    /// SteeringReport.
    steering(Steering, SteeringReport),
    /// SecurityDefinition.
    instrument(Instrument, InstrumentNotice),
    /// SecurityListEnd.
    instruments_end(InstrumentsEnd, InstrumentsEnd),
    /// ExecutionReport Trade Cancel.
    exec_bust(Bust, ExecBust),
    /// MemoReport.
    memo(Memo, Memo),
    /// One part of an OpenOrder; see [`OpenOrder::parts`].
    open_order(OpenOrder, OpenOrderPart),
    /// OpenOrdersEnd.
    open_orders_end(OpenOrdersEnd, OpenOrdersEnd),
    /// A further part of a SecurityDefinition; see [`InstrumentNotice::parts`].
    product(Product, ProductPart),
    /// The second part of a funded fill or bust.
    settlement(Settlement, Settlement),
    /// BalanceReport.
    balance(Balance, Balance),
    /// BalancesEnd.
    balances_end(BalancesEnd, BalancesEnd),
    /// TransferReport.
    transfer(Transfer, TransferReport),
    /// InstrumentStatus.
    instrument_status(InstrumentStatus, InstrumentStatus),
    /// LimitsReport, one part.
    limits(Limits, LimitsPart),
    /// MassQuoteAck, one part.
    mass_quote_ack(MassQuoteAck, MassQuoteAckPart),
    /// ProtectionReport.
    protection(Protection, ProtectionReport),
}
