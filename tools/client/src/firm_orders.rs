//! Selects among the live orders of all of a firm's sessions.

use crate::{ClientError, SubmitError};
use gavel_types::{
    Account, BusinessReject, ClOrdId, InstrumentNotice, OrderId, OrderSelection, SecurityMark,
    Side, SymbolId,
};

/// Orders of the firm, to [list](crate::Client::open_orders) or to
/// [cancel](crate::Client::cancel_firm_orders). Each method narrows the choice.
///
/// ```
/// use gavel_client::FirmOrders;
/// use gavel_types::{Account, Side};
///
/// let bids = FirmOrders::all(1).account(Account(101)).side(Side::Buy);
/// ```
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[must_use]
pub struct FirmOrders(pub(crate) OrderSelection);

impl FirmOrders {
    /// All orders. `request_id` must not be 0.
    pub fn all(request_id: u64) -> Self {
        Self(OrderSelection { request_id, ..OrderSelection::default() })
    }

    /// The order with this OrderID.
    pub fn order(self, id: OrderId) -> Self {
        Self(OrderSelection { order_id: OrderId(exactly(id.0)), ..self.0 })
    }

    /// The orders that have this ClOrdID: at most one in each session.
    pub fn cl_ord_id(self, id: ClOrdId) -> Self {
        Self(OrderSelection { cl_ord_id: ClOrdId(exactly(id.0)), ..self.0 })
    }

    pub fn symbol(self, symbol: SymbolId) -> Self {
        Self(OrderSelection { symbol, has_symbol: true, mark: SecurityMark::NONE, ..self.0 })
    }

    /// As [`Self::symbol`], but the node refuses the request if the id has another name by then.
    pub fn instrument(self, instrument: &InstrumentNotice) -> Self {
        let mark = SecurityMark::of_name(&instrument.name);
        Self(OrderSelection { mark, ..self.symbol(instrument.symbol).0 })
    }

    /// The orders of this account; 0 stands for every account, as in a mass cancel.
    pub fn account(self, account: Account) -> Self {
        Self(OrderSelection { account, ..self.0 })
    }

    pub fn side(self, side: Side) -> Self {
        Self(OrderSelection { side: side.code(), ..self.0 })
    }
}

/// Turns the id 0, which on the wire selects every order, into one that no order has.
fn exactly(id: u64) -> u64 {
    if id == 0 { u64::MAX } else { id }
}

/// Why there is no complete list of orders or balances.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
#[non_exhaustive]
pub enum ListError {
    #[error(transparent)]
    Submit(#[from] SubmitError),
    #[error(transparent)]
    Client(#[from] ClientError),
    /// The reason UnsupportedMessageType means that the cluster is not upgraded.
    #[error("the node has refused the list: {:?}", .0.reason)]
    Refused(BusinessReject),
    #[error("a page of the list did not come in time, or was lost: ask again")]
    Unanswered,
    #[error("the node lacks some of the day's trades: ask the venue for its export")]
    Incomplete,
}
