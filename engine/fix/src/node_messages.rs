//! The requests that a FIX session sends to the node, and the reports that it gets back.

use gavel_types::{
    Account, Balance, BalanceQuery, BalancesEnd, BusinessReject, CancelReason, CancelReject,
    ExecBust, ExecCanceled, ExecId, ExecNew, ExecRejected, ExecReplaced, ExecRestated, ExecStatus,
    ExecTrade, ExecTriggered, FillsEnd, InstrumentNotice, LimitsInForce, LimitsQuery,
    MassActionReport, MassQuote, MassQuoteAck, Money, Name, OpenOrder, OpenOrdersEnd, OrderId,
    OrderSelection, OrderState, PastFill, ProtectionReport, ProtectionRequest, QuoteEntry,
    ReportBody, SecurityMark, Settlement, Side, SymbolId,
};
use gavel_wire::client::Application;
use gavel_wire::server::{NoticeBody, SequencedBody};
use std::sync::Arc;

/// The bytes of one memo.
pub(crate) type Memo = [u8; gavel_types::limits::MEMO_BYTES];

/// A message for the node. Each is answered by exactly one report.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Request {
    Memo(Memo),
    Application(Application),
    /// Asks for a page of balances. Its answer is the end of that page.
    Balances(BalanceQuery),
    /// Asks for the page of the firm's orders at a cursor. Its answer is the end of that page.
    OpenOrders(FirmSelection, u64),
    /// Cancels orders of any of the firm's sessions.
    FirmCancel(FirmSelection),
    Limits(LimitsQuery),
    Quotes(QuoteRequest),
}

/// A request of a market maker.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum QuoteRequest {
    MassQuote(MassQuote, Arc<[QuoteEntry]>),
    /// Cancels the session's quotes in one instrument or all.
    Cancel(Option<SymbolId>),
    Protection(ProtectionRequest),
}

impl QuoteRequest {
    pub(crate) const CANCEL_ALL: Self = Self::Cancel(None);
}

/// The live orders of all of a firm's sessions that fit each given field.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct FirmSelection {
    /// Not 0.
    pub request_id: u64,
    pub order_id: Option<OrderId>,
    pub instrument: Option<InstrumentNotice>,
    pub account: Option<Account>,
    pub side: Option<Side>,
}

impl FirmSelection {
    /// The form that the request has in the log.
    #[must_use]
    pub fn logged(&self, cursor: u64) -> OrderSelection {
        OrderSelection {
            request_id: self.request_id,
            order_id: self.order_id.unwrap_or_default(),
            cursor,
            symbol: self.instrument.map(|it| it.symbol).unwrap_or_default(),
            account: self.account.unwrap_or_default(),
            mark: self.instrument.map_or(SecurityMark::NONE, |it| SecurityMark::of_name(&it.name)),
            has_symbol: self.instrument.is_some(),
            side: self.side.map_or(0, Side::code),
            ..OrderSelection::default()
        }
    }
}

/// A part of the list of a firm's fills of the day, which the node sends without numbers.
#[derive(Clone, Copy, Debug)]
pub enum FillsItem {
    Fill(PastFill),
    End(FillsEnd),
}

/// What one side has paid for a funded fill; below zero for a rebate. A bust repeats its fill's.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Fee {
    pub(crate) amount: Money,
    pub(crate) decimals: u8,
    pub(crate) asset: Name<12>,
}

impl Fee {
    /// Reads a decimal amount of an asset.
    #[must_use]
    pub fn parse(amount: &str, asset: &str) -> Option<Self> {
        let (amount, decimals) = Money::parse_signed(amount)?;
        Some(Self { amount, decimals, asset: Name::cut(asset) })
    }
}

/// A numbered report or notice of the node.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Report {
    Memo(Memo),
    New(ExecNew),
    Trade(ExecTrade, Option<Fee>),
    Canceled(ExecCanceled),
    Replaced(ExecReplaced),
    Rejected(ExecRejected),
    Triggered(ExecTriggered),
    Restated(ExecRestated),
    Status(ExecStatus),
    Bust(ExecBust, Option<Fee>),
    Balance(Balance),
    BalancesEnd(BalancesEnd),
    OpenOrder(OpenOrder),
    OpenOrdersEnd(OpenOrdersEnd),
    Limits(LimitsInForce),
    MassQuoteAck(MassQuoteAck),
    Protection(ProtectionReport),
    CancelReject(CancelReject),
    MassAction(MassActionReport),
    BusinessReject(BusinessReject),
    /// A notice of this instrument. A FIX session gets one only when it has moved away.
    Instrument(SymbolId),
    /// A report that means nothing to a FIX session.
    Other,
}

impl Report {
    /// Adds the fee to a fill or a bust that came with a settlement.
    #[must_use]
    pub fn settled(self, settlement: Option<Settlement>) -> Self {
        let Some(Settlement { fee: amount, quote, .. }) = settlement else { return self };
        let fee = |amount| Some(Fee { amount, decimals: quote.decimals, asset: quote.name });
        match self {
            Self::Trade(it, _) => Self::Trade(it, fee(amount)),
            Self::Bust(it, _) => Self::Bust(it, fee(Money::new(amount.get().saturating_neg()))),
            other => other,
        }
    }

    pub(crate) fn fee(&self) -> Option<Fee> {
        if let Self::Trade(_, fee) | Self::Bust(_, fee) = self { *fee } else { None }
    }

    /// The order and the ExecID of an execution report that is neither a bust nor a status.
    #[must_use]
    pub fn execution(&self) -> Option<(OrderState, ExecId)> {
        match self {
            Self::New(it) => Some((it.order, it.exec_id)),
            Self::Trade(it, _) => Some((it.order, it.exec_id)),
            Self::Canceled(it) => Some((it.order, it.exec_id)),
            Self::Replaced(it) => Some((it.order, it.exec_id)),
            Self::Rejected(it) => Some((it.order, it.exec_id)),
            Self::Triggered(it) => Some((it.order, it.exec_id)),
            Self::Restated(it) => Some((it.order, it.exec_id)),
            _ => None,
        }
    }

    /// The instrument and the side of the quote that a mass quote has entered, changed or ended
    /// with this report. The mass quote's acknowledgement stands for all such reports.
    pub(crate) fn quoted(&self) -> Option<(SymbolId, Side)> {
        match self {
            Self::New(it) => it.order.cl_ord_id.quote(),
            Self::Replaced(it) => it.order.cl_ord_id.quote(),
            Self::Canceled(it) if it.order.detail == CancelReason::Requested.code() => {
                it.request_cl_ord_id.quote()
            }
            _ => None,
        }
    }

    /// True if this is the one answer to a [`Request`] that is no memo.
    pub(crate) fn is_answer(&self) -> bool {
        match self {
            _ if self.quoted().is_some() => false,
            Self::Protection(it) => it.request_id != 0,
            Self::New(_)
            | Self::Replaced(_)
            | Self::Rejected(_)
            | Self::Status(_)
            | Self::CancelReject(_)
            | Self::BalancesEnd(_)
            | Self::OpenOrdersEnd(_)
            | Self::Limits(_)
            | Self::MassQuoteAck(_)
            | Self::MassAction(_) => true,
            // A reject with `ref_seq` 0 answers no request: the node sends it in place of a notice,
            // such as a bust, to a client that does not take notices.
            Self::BusinessReject(reject) => reject.ref_seq.0 != 0,
            Self::Canceled(exec) => matches!(
                CancelReason::from_code(exec.order.detail),
                Some(CancelReason::Requested | CancelReason::ReplacedToFilled)
            ),
            _ => false,
        }
    }
}

macro_rules! convert {
    ($body:expr, $from:ident: $($kind:ident)+; $($funded:ident)+) => {
        match $body {
            $($from::$kind(body) => Report::$kind(*body),)+
            $($from::$funded(body) => Report::$funded(*body, None),)+
            _ => Report::Other,
        }
    };
}

impl From<&SequencedBody<'_>> for Report {
    fn from(body: &SequencedBody<'_>) -> Self {
        convert!(body, SequencedBody: New Canceled Replaced Rejected Triggered Restated Status
            CancelReject MassAction BusinessReject; Trade)
    }
}

impl From<&NoticeBody> for Report {
    fn from(body: &NoticeBody) -> Self {
        match body {
            NoticeBody::Memo(memo) => Self::Memo(memo.bytes),
            NoticeBody::Instrument(notice) => Self::Instrument(notice.symbol),
            _ => {
                convert!(body, NoticeBody: Balance BalancesEnd OpenOrder OpenOrdersEnd Limits
                    MassQuoteAck Protection; Bust)
            }
        }
    }
}

impl From<ReportBody<'_>> for Report {
    fn from(body: ReportBody<'_>) -> Self {
        if let ReportBody::Memo(memo) = body {
            return Self::Memo(memo.bytes);
        }
        if let ReportBody::Instrument(notice) = body {
            return Self::Instrument(notice.symbol);
        }
        convert!(body, ReportBody: New Canceled Replaced Rejected Triggered Restated Status
            CancelReject MassAction BusinessReject Balance BalancesEnd OpenOrdersEnd Protection;
            Trade Bust)
    }
}
