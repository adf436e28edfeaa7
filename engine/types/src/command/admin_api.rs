//! Commands of the admin API. They belong to no session and have no report of their own.

use crate::limits::COMMAND_BODY_BYTES;
use crate::order_codes::code;
use crate::{KillScope, Price, Qty};
use zerocopy::{Immutable, IntoBytes, KnownLayout, TryFromBytes};

code! {
    /// What an operator does. Values are part of the log format.
    OperatorAction {
        /// Rejects new orders and replaces of the venue or a session. Cancels still work.
        Stop = 1,
        /// Ends a stop. A kill switch stays active.
        Start = 2,
        /// Activates a kill switch, which cancels the live orders in scope.
        Kill = 3,
        /// Releases a kill switch. A stop stays active.
        Release = 4,
        /// Cancels the live orders in scope and blocks nothing.
        MassCancel = 5,
        /// Replaces the risk limits of an account or a session.
        SetLimits = 6,
    }
}

body! {
    /// Risk limits, with the meanings of [`crate::SetRisk`]. 0 is no limit.
    #[derive(Default)]
    RiskLimits {
        /// Largest quantity of one order.
        qty_max: Qty,
        /// Largest notional of one order.
        notional_max: u64,
        /// Largest position in one symbol.
        position_max: Qty,
        /// Furthest price from the last trade.
        collar: Price,
        /// Most live orders.
        orders_max: u32,
        /// The sustained rate of orders and replaces, per second.
        rate_per_s: u32,
        /// The largest burst of orders and replaces.
        rate_burst: u32,
        /// Window of the duplicate check (ms).
        duplicate_ms: u32,
    }
}

body! {
    /// One command of the admin API.
    OperatorCommand {
        /// Identifies the request.
        request_id: u64,
        /// For [`OperatorAction::SetLimits`]; otherwise zero.
        limits: RiskLimits,
        /// The account, the session's slot or the symbol; 0 for the venue.
        target: u32,
        /// The kind of entity that `target` identifies.
        scope: KillScope,
        action: OperatorAction,
        /// Must be zero.
        reserved: [u8; 2],
    }
}
