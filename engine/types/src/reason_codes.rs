//! Why something was refused or ended. Codes follow FIX where FIX has one; our own start at 100.

use crate::order_codes::code;
use zerocopy::{Immutable, IntoBytes, KnownLayout, TryFromBytes};

code! {
    /// OrdRejReason (FIX tag 103).
    OrderRejectReason {
        /// The symbol is not traded here.
        UnknownSymbol = 1,
        /// The symbol's trading phase does not allow the order.
        ExchangeClosed = 2,
        /// The account cannot pay for the order, or owes.
        OrderExceedsLimit = 3,
        /// The order's ExpireTime has passed.
        TooLateToEnter = 4,
        /// The session never had an order with that id (answers OrderStatusRequest).
        UnknownOrder = 5,
        /// ClOrdID names a live order of this session.
        DuplicateOrder = 6,
        /// The combination of fields is not supported.
        UnsupportedOrderCharacteristic = 11,
        /// Quantity is zero, above the symbol's limit or not a multiple of the lot.
        IncorrectQuantity = 13,
        /// Price is outside the symbol's price band.
        PriceExceedsBand = 16,
        /// Price is outside the symbol's limits or not a multiple of the tick.
        InvalidPriceIncrement = 18,
        /// The book has no room for another order or level.
        BookFull = 100,
        /// A market order met an empty book.
        NoLiquidity = 101,
        /// A fill-or-kill order cannot fill now, or not within its budget.
        FillOrKill = 102,
        /// A post-only order would trade.
        PostOnly = 103,
        /// Less than MinQty can trade now.
        MinQty = 104,
        /// A kill switch is on.
        Killed = 110,
        /// More orders a second than allowed.
        RiskRate = 111,
        /// A larger quantity than allowed.
        RiskQty = 112,
        /// A larger notional than allowed.
        RiskNotional = 113,
        /// More live orders than allowed.
        RiskOpenOrders = 114,
        /// The position could become larger than allowed.
        RiskPosition = 115,
        /// Price is further from the market than allowed.
        RiskCollar = 116,
        /// The same order was entered a moment ago.
        RiskDuplicate = 117,
    }
}

code! {
    /// CxlRejReason (FIX tag 102).
    CancelRejectReason {
        /// The order ended before the request came.
        TooLateToCancel = 0,
        /// No live order of this session has that id.
        UnknownOrder = 1,
        /// The new ClOrdID names another live order of this session.
        DuplicateClOrdId = 6,
        /// The new price is outside the symbol's limits or not a multiple of the tick.
        InvalidPriceIncrement = 18,
        /// The new quantity is above the limit or not a multiple of the lot. (Zero cancels.)
        IncorrectQuantity = 100,
        /// The book has no room for another level.
        BookFull = 101,
        /// The request's symbol or side differs from the order's.
        Mismatch = 102,
        /// The symbol's trading phase does not allow the request.
        ExchangeClosed = 103,
        /// Price is outside the symbol's price band.
        PriceExceedsBand = 104,
        /// The combination of fields is not supported.
        Unsupported = 105,
        /// A post-only order would trade.
        PostOnly = 106,
        /// A kill switch is on.
        Killed = 110,
        /// More orders a second than allowed.
        RiskRate = 111,
        /// A larger quantity than allowed.
        RiskQty = 112,
        /// A larger notional than allowed.
        RiskNotional = 113,
        /// The position could become larger than allowed.
        RiskPosition = 115,
        /// Price is further from the market than allowed.
        RiskCollar = 116,
    }
}

code! {
    /// ExecRestatementReason (FIX tag 378) of a Canceled report: what ended the order.
    CancelReason {
        /// The client asked.
        Requested = 0,
        /// The rest of an immediate-or-cancel or market order.
        ImmediateOrCancel = 1,
        /// A replace asked for no more than had filled.
        ReplacedToFilled = 2,
        /// The client asked for all orders of a kind to be cancelled.
        MassAction = 3,
        /// The session lost its connection and had asked for cancel-on-disconnect.
        CancelOnDisconnect = 4,
        /// Self-trade prevention cancelled the order.
        SelfTrade = 5,
        /// The order's time in force ended (OrdStatus is Expired).
        Expired = 6,
        /// A triggered fill-or-kill stop order could not fill completely.
        FillOrKill = 7,
        /// A stop order that was triggered met an empty book.
        NoLiquidity = 8,
        /// The order's next trade would have been outside the price band.
        PriceBand = 9,
        /// A kill switch.
        Killed = 10,
        /// A triggered stop order could not rest because the book was full.
        BookFull = 11,
    }
}

code! {
    /// BusinessRejectReason (FIX tag 380).
    BusinessRejectReason {
        /// No other reason applies.
        Other = 0,
        /// The SBE template is not one that a client may send.
        UnsupportedMessageType = 3,
        /// A required field is absent or null.
        ConditionallyRequiredFieldMissing = 5,
        /// The session's key is not permitted to send this message.
        NotAuthorized = 6,
        /// The session exceeds its message rate limit.
        ThrottleLimitExceeded = 8,
        /// A field holds a value that its type does not have.
        ValueIncorrect = 100,
        /// The symbol is not traded here.
        UnknownSymbol = 2,
    }
}

code! {
    /// FIXP NegotiationReject code.
    NegotiationRejectCode {
        /// The credentials do not match.
        Credentials = 0,
        /// Unspecified.
        Unspecified = 1,
        /// The flow type asked for is not supported.
        FlowTypeNotSupported = 2,
        /// The session id was negotiated before.
        DuplicateId = 3,
        /// Every session slot is taken.
        NoRoom = 100,
    }
}

code! {
    /// FIXP EstablishmentReject code.
    EstablishmentRejectCode {
        /// The session id was never negotiated.
        Unnegotiated = 0,
        /// The session is established on another connection.
        AlreadyEstablished = 1,
        /// The session is not allowed to be established.
        SessionBlocked = 2,
        /// Keep-alive outside 100 ms to 60 s.
        KeepaliveInterval = 3,
        /// The credentials do not match.
        Credentials = 4,
        /// Unspecified.
        Unspecified = 5,
        /// The client says that it has seen a report that this log does not contain.
        RolledBack = 100,
        /// The cancel-on-disconnect window is longer than this engine allows.
        CodTimeoutWindow = 101,
    }
}

code! {
    /// FIXP Terminate code.
    TerminationCode {
        /// The connection ends normally.
        Finished = 0,
        /// Unspecified.
        UnspecifiedError = 1,
        /// The client requested retransmission of reports that were never sent.
        ReRequestOutOfBounds = 2,
        /// The client requested a retransmission while one was in progress.
        ReRequestInProgress = 3,
        /// No message within the keep-alive interval.
        KeepaliveTimeout = 100,
        /// The bytes are not a message of this protocol.
        Unrecognized = 101,
        /// A session message that this state does not allow.
        InvalidState = 102,
        /// The client read too slowly; it should reconnect and request retransmission.
        SlowReader = 103,
        /// The node is stopping.
        ShuttingDown = 104,
        /// Every connection slot is taken.
        NoRoom = 105,
        /// The connection's key was removed or lost rights. This code is never logged.
        KeyWithdrawn = 106,
        /// An operator ended the connection. Never in the log.
        OperatorRequest = 107,
    }
}

code! {
    /// Why a session lost its connection, as the log records it.
    DisconnectCause {
        /// The peer closed or reset the connection.
        PeerClosed = 0,
        /// The client sent Terminate.
        Terminated = 1,
        /// Silence for longer than the keep-alive allows.
        KeepaliveTimeout = 2,
        /// The client broke the protocol.
        ProtocolError = 3,
        /// The client read too slowly.
        SlowReader = 4,
        /// The node is stopping.
        ShuttingDown = 5,
    }
}
