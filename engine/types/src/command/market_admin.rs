//! Administrative commands: symbols, phases, bands, risk limits, kill switches.

use crate::limits::COMMAND_BODY_BYTES;
use crate::{
    BandAction, KillAction, KillScope, Price, Qty, RiskScope, StpInstruction, SymbolId,
    TradingPhase,
};
use zerocopy::{Immutable, IntoBytes, KnownLayout, TryFromBytes};

body! {
    /// SecurityDefinitionRequest: adds a symbol (Closed at first), or changes one. Tick, lot and
    /// scale of a symbol change only while it has no live order.
    DefineSymbol {
        /// The request's id, echoed in the answer.
        request_id: u64,
        /// Smallest price step (units of 10^-9), at least 1.
        tick: Price,
        /// Lowest price accepted, at least one tick.
        price_min: Price,
        /// Highest price accepted.
        price_max: Price,
        /// Smallest quantity step, at least 1.
        lot: Qty,
        /// Largest quantity of one order.
        qty_max: Qty,
        /// How far from the opposite best price a market order may trade (units of 10^-9); 0 for no
        /// limit.
        protection: Price,
        /// SecurityID (FIX tag 48).
        symbol: SymbolId,
        /// A quantity of 1 is 10^-scale units of the instrument, at most 18.
        qty_scale: u8,
        /// The self-trade prevention for orders that ask for [`StpInstruction::Default`]. Must not
        /// be `Default` itself.
        stp: StpInstruction,
        /// Must be zero.
        reserved: [u8; 2],
    }
}
body! {
    /// SecurityStatusRequest: sets a symbol's trading phase.
    SetPhase {
        /// The request's id, echoed in the answer.
        request_id: u64,
        /// Reference price; [`Price::NULL`] leaves it as it is.
        reference: Price,
        /// SecurityID (FIX tag 48).
        symbol: SymbolId,
        /// SecurityTradingStatus (FIX tag 326).
        phase: TradingPhase,
        /// Must be zero.
        reserved: [u8; 3],
    }
}
body! {
    /// PriceBandsRequest: sets a symbol's price bands.
    SetBands {
        /// The request's id, echoed in the answer.
        request_id: u64,
        /// The lowest limit price allowed; 0 for none.
        low: Price,
        /// The highest limit price allowed; [`Price::NULL`] for none.
        high: Price,
        /// How far a trade may be from the last trade before the incoming command; 0 for no limit.
        dynamic: Price,
        /// SecurityID (FIX tag 48).
        symbol: SymbolId,
        /// What happens when the static or the dynamic band is breached.
        action: BandAction,
        /// Must be zero.
        reserved: [u8; 3],
    }
}
body! {
    /// PartyRiskLimitsRequest: replaces the risk limits of an account or a session. 0 is no limit.
    SetRisk {
        /// The request's id, echoed in the answer.
        request_id: u64,
        /// Largest quantity of one order.
        qty_max: Qty,
        /// Largest price times quantity of one order (units of 10^-9 of the quote currency).
        notional_max: u64,
        /// Largest position, long or short, in one symbol if all live orders filled. For accounts
        /// only.
        position_max: Qty,
        /// Furthest price from the last trade.
        collar: Price,
        /// Most live orders.
        orders_max: u32,
        /// The sustained rate of orders and replaces, per second.
        rate_per_s: u32,
        /// The largest burst of orders and replaces; at least 1 if there is a rate.
        rate_burst: u32,
        /// An identical order within this time is refused (ms).
        duplicate_ms: u32,
        /// The account, or the session's slot.
        target: u32,
        scope: RiskScope,
        /// Must be zero.
        reserved: [u8; 3],
    }
}
body! {
    /// PartyActionRequest: a kill switch.
    Kill {
        /// The request's id, echoed in the answer.
        request_id: u64,
        /// The account, the session's slot or the symbol; 0 for the venue.
        target: u32,
        /// The kind of entity that `target` identifies.
        scope: KillScope,
        /// PartyActionType (FIX tag 2329).
        action: KillAction,
        /// Must be zero.
        reserved: [u8; 2],
    }
}
