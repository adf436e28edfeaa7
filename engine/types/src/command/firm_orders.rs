//! Requests that concern a whole firm: the orders of all its sessions, and its limits.

use crate::limits::COMMAND_BODY_BYTES;
use crate::{
    Account, ClOrdId, FirmId, MassAction, MassActionScope, MassActionType, OrderId, SecurityMark,
    SymbolId,
};
use zerocopy::{Immutable, IntoBytes, KnownLayout, TryFromBytes};

body! {
    /// Whose a session is: its firm's, or without a firm its key's. Sessions of one participant
    /// may list and cancel each other's orders.
    #[derive(Default)]
    Participant {
        firm: u64,
        /// 0 if there is a firm.
        key_id: u64,
    }
}

impl Participant {
    #[must_use]
    pub fn of(firm: FirmId, key_id: u64) -> Self {
        Self { firm: firm.0.into(), key_id: if firm == FirmId::NONE { key_id } else { 0 } }
    }
}

body! {
    /// OpenOrdersRequest or FirmCancelRequest: the participant's live orders that fit all fields.
    #[derive(Default)]
    OrderSelection {
        request_id: u64,
        /// 0 for any order.
        order_id: OrderId,
        /// The order's ClOrdID, in a cancel also a former one; 0 for any.
        cl_ord_id: ClOrdId,
        /// The order slot at which a list goes on.
        cursor: u64,
        /// Counts only with `has_symbol`.
        symbol: SymbolId,
        /// 0 for every account.
        account: Account,
        mark: SecurityMark,
        has_symbol: bool,
        /// A [`crate::Side`] code; 0 for both sides.
        side: u8,
        /// Must be zero.
        reserved: [u8; 2],
    }
}

body! {
    /// LimitsRequest: what applies to this session's orders for an account in an instrument.
    LimitsQuery {
        request_id: u64,
        symbol: SymbolId,
        /// 0 for the firm's default account.
        account: Account,
    }
}

impl OrderSelection {
    /// The mass cancel that has this request's id, instrument, account and side.
    #[must_use]
    pub fn mass_action(&self) -> MassAction {
        use MassActionScope::{AllOrders, Security};
        MassAction {
            cl_ord_id: ClOrdId(self.request_id),
            symbol: self.symbol,
            account: self.account,
            action: MassActionType::CancelOrders,
            scope: if self.has_symbol { Security } else { AllOrders },
            side: self.side,
            reserved: [0; 5],
        }
    }
}
