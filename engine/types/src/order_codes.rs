//! FIX code values of orders. The discriminants are FIX's own characters, so that a dump reads as
//! FIX.

use zerocopy::{Immutable, IntoBytes, KnownLayout, TryFromBytes};

macro_rules! code {
    (
        $(#[$doc:meta])*
        $name:ident { $($(#[$vdoc:meta])* $variant:ident = $value:expr),+ $(,)? }
    ) => {
        $(#[$doc])*
        #[derive(
            Clone, Copy, Debug, PartialEq, Eq, Hash, TryFromBytes, IntoBytes, Immutable, KnownLayout,
        )]
        #[repr(u8)]
        pub enum $name { $($(#[$vdoc])* $variant = $value),+ }

        impl $name {
            /// Every value, in the order of the declaration.
            pub const ALL: &[Self] = &[$(Self::$variant),+];

            /// The value with this code, if there is one.
            #[must_use]
            #[inline]
            pub const fn from_code(code: u8) -> Option<Self> {
                $(if code == Self::$variant as u8 { return Some(Self::$variant); })+
                None
            }

            /// The code on the wire.
            #[must_use]
            #[inline]
            pub const fn code(self) -> u8 { self as u8 }
        }
    };
}
pub(crate) use code;

code! {
    /// Side (FIX tag 54).
    Side {
        /// Buys: rests as a bid.
        Buy = b'1',
        /// Sells: rests as an ask.
        Sell = b'2',
    }
}

impl Side {
    /// The side that this one trades with.
    #[must_use]
    pub const fn opposite(self) -> Self {
        match self {
            Self::Buy => Self::Sell,
            Self::Sell => Self::Buy,
        }
    }
}

code! {
    /// OrdType (FIX tag 40).
    OrdType {
        /// Trades at any price. It stays live only while it waits for an auction.
        Market = b'1',
        /// Trades at its price or better.
        Limit = b'2',
        /// A market order once the last trade reaches its stop price.
        Stop = b'3',
        /// A limit order once the last trade reaches its stop price.
        StopLimit = b'4',
    }
}

code! {
    /// TimeInForce (FIX tag 59).
    TimeInForce {
        /// Good for the trading day.
        Day = b'0',
        /// Good till cancel.
        Gtc = b'1',
        /// Immediate or cancel.
        Ioc = b'3',
        /// Fill or kill: whole at once, or not at all.
        Fok = b'4',
        /// Good till date: until its ExpireTime.
        Gtd = b'6',
    }
}

code! {
    /// OrdStatus (FIX tag 39).
    OrdStatus {
        /// Accepted, nothing traded.
        New = b'0',
        /// Traded in part, still live.
        PartiallyFilled = b'1',
        /// Traded whole.
        Filled = b'2',
        /// Cancelled, and no longer live.
        Canceled = b'4',
        /// Never accepted.
        Rejected = b'8',
        /// No longer live, because its time in force ended.
        Expired = b'C',
    }
}

code! {
    /// SelfMatchPreventionInstruction (FIX tag 2964): what happens when the incoming order would
    /// trade with a resting order of the same party. The incoming order's instruction applies.
    StpInstruction {
        /// Use the symbol's configured instruction.
        Default = 0,
        /// The incoming order's remainder is cancelled ("cancel newest").
        CancelAggressor = 1,
        /// The resting order is cancelled ("cancel oldest").
        CancelResting = 2,
        /// Both orders are cancelled.
        CancelBoth = 3,
        /// Both orders are reduced by the quantity that they would have traded.
        Decrement = 4,
        /// The two orders trade.
        Allow = 5,
    }
}

/// ExecInst (FIX tag 18): Gavel's own encoding of the instructions, as bits.
pub mod exec_inst {
    /// Never trades on entry: refused if it would.
    pub const POST_ONLY: u8 = 1;
    /// Never trades on entry: its price is set one tick short of the other side's best if it would.
    pub const POST_ONLY_SLIDE: u8 = 2;
    /// Fills completely or not at all, and may rest until it can.
    pub const ALL_OR_NONE: u8 = 4;
    /// In a replace: the order loses its time priority even if it could keep it.
    pub const REQUEUE: u8 = 8;
    /// Trades only in the opening or volatility auction that is running.
    pub const AT_OPEN: u8 = 16;
    /// Trades only in the day's closing auction, and is not displayed before that.
    pub const AT_CLOSE: u8 = 32;
    /// Counts for its account's market-maker protection, and ends when that trips. It goes with any
    /// other instruction.
    pub const PROTECTED: u8 = 64;
}

code! {
    /// SecurityTradingStatus (FIX tag 326): a symbol's trading phase. The values are FIX's where
    /// FIX has one.
    TradingPhase {
        /// Trading is halted; orders can only be cancelled or expire.
        Halt = 2,
        /// Continuous trading.
        Continuous = 17,
        /// The market is closed: Day orders have expired, and others can only be cancelled or
        /// expire.
        Closed = 18,
        /// Orders are collected without trading.
        PreOpen = 21,
        /// Orders are collected for the opening's uncross.
        OpeningAuction = 22,
        /// Orders are collected for the closing's uncross.
        ClosingAuction = 100,
    }
}

impl TradingPhase {
    /// True if orders come to rest without trading.
    #[must_use]
    pub const fn is_collecting(self) -> bool {
        matches!(self, Self::PreOpen | Self::OpeningAuction | Self::ClosingAuction)
    }
}

code! {
    /// What happens when a price leaves its band.
    BandAction {
        /// The offending order is refused, or its remainder cancelled if it is already trading.
        Reject = 0,
        /// As `Reject`, and trading in the symbol halts.
        Halt = 1,
    }
}

code! {
    /// The kind of entity that risk limits apply to.
    RiskScope {
        /// One account.
        Account = 1,
        /// One session, by its slot.
        Session = 2,
    }
}

code! {
    /// The kind of entity that a kill switch applies to.
    KillScope {
        /// The whole venue.
        Venue = 0,
        /// One account.
        Account = 1,
        /// One session, by its slot.
        Session = 2,
        /// One symbol.
        Symbol = 3,
    }
}

code! {
    /// PartyActionType (FIX tag 2329): what a kill switch does.
    KillAction {
        /// New orders are refused, and all live ones are cancelled.
        Suspend = 0,
        /// New orders are refused.
        HaltTrading = 1,
        /// The kill switch is released.
        Reinstate = 2,
    }
}

code! {
    /// The result of an administrative command.
    SteeringResult {
        /// The command was carried out.
        Done = 0,
        /// There is no such symbol.
        UnknownSymbol = 1,
        /// There is no such session.
        UnknownSession = 2,
        /// A value is outside its range, or contradicts another one.
        ValueIncorrect = 3,
        /// The change is allowed only while the symbol has no live order.
        OrdersLive = 4,
        /// The limit on symbols or accounts is reached.
        NoRoom = 5,
    }
}

code! {
    /// MassActionType (FIX tag 1373).
    MassActionType {
        /// Cancel the orders in scope.
        CancelOrders = 3,
    }
}

code! {
    /// MassActionScope (FIX tag 1374).
    MassActionScope {
        /// The orders of one symbol.
        Security = 1,
        /// All orders.
        AllOrders = 7,
    }
}

code! {
    /// MassActionResponse (FIX tag 1375).
    MassActionResponse {
        /// Nothing was done.
        Rejected = 0,
        /// Every order in scope is cancelled, and was reported.
        Completed = 2,
    }
}

code! {
    /// MassActionRejectReason (FIX tag 1376).
    MassActionRejectReason {
        /// The request was not rejected.
        None = 0,
        /// The symbol is not traded here.
        UnknownSecurity = 1,
    }
}
