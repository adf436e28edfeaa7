//! The protocol's codes. They have the values of `gavel-types`, which a test checks.

/// Buys: rests as a bid.
pub const GAVEL_SIDE_BUY: u8 = b'1';
/// Sells: rests as an ask.
pub const GAVEL_SIDE_SELL: u8 = b'2';

/// Trades at any price. It stays live only while it waits for an auction.
pub const GAVEL_ORD_TYPE_MARKET: u8 = b'1';
/// Trades at its price or better.
pub const GAVEL_ORD_TYPE_LIMIT: u8 = b'2';
/// A market order once the last trade reaches its stop price.
pub const GAVEL_ORD_TYPE_STOP: u8 = b'3';
/// A limit order once the last trade reaches its stop price.
pub const GAVEL_ORD_TYPE_STOP_LIMIT: u8 = b'4';

/// Good for the trading day.
pub const GAVEL_TIME_IN_FORCE_DAY: u8 = b'0';
/// Good till cancel.
pub const GAVEL_TIME_IN_FORCE_GTC: u8 = b'1';
/// Immediate or cancel.
pub const GAVEL_TIME_IN_FORCE_IOC: u8 = b'3';
/// Fill or kill: whole at once, or not at all.
pub const GAVEL_TIME_IN_FORCE_FOK: u8 = b'4';
/// Good till date: until its ExpireTime.
pub const GAVEL_TIME_IN_FORCE_GTD: u8 = b'6';

/// Use the symbol's configured instruction.
pub const GAVEL_STP_DEFAULT: u8 = 0;
/// The incoming order's remainder is cancelled ("cancel newest").
pub const GAVEL_STP_CANCEL_AGGRESSOR: u8 = 1;
/// The resting order is cancelled ("cancel oldest").
pub const GAVEL_STP_CANCEL_RESTING: u8 = 2;
/// Both orders are cancelled.
pub const GAVEL_STP_CANCEL_BOTH: u8 = 3;
/// Both orders are reduced by the quantity that they would have traded.
pub const GAVEL_STP_DECREMENT: u8 = 4;
/// The two orders trade.
pub const GAVEL_STP_ALLOW: u8 = 5;

/// Never trades on entry: refused if it would.
pub const GAVEL_EXEC_INST_POST_ONLY: u8 = 1;
/// Never trades on entry: its price is set one tick short of the other side's best if it would.
pub const GAVEL_EXEC_INST_POST_ONLY_SLIDE: u8 = 2;
/// Fills completely or not at all, and may rest until it can.
pub const GAVEL_EXEC_INST_ALL_OR_NONE: u8 = 4;
/// In a replace: the order loses its time priority even if it could keep it.
pub const GAVEL_EXEC_INST_REQUEUE: u8 = 8;
/// Trades only in the opening or volatility auction that is running.
pub const GAVEL_EXEC_INST_AT_OPEN: u8 = 16;
/// Trades only in the day's closing auction, and is not displayed before that.
pub const GAVEL_EXEC_INST_AT_CLOSE: u8 = 32;
/// The account's market-maker protection counts, cancels and refuses the order like a quote.
pub const GAVEL_EXEC_INST_PROTECTED: u8 = 64;

/// A side that would trade on entry is refused.
pub const GAVEL_QUOTE_OPTION_POST_ONLY: u8 = 1;
/// The quotes end when an auction begins, and are refused during one.
pub const GAVEL_QUOTE_OPTION_UNTIL_AUCTION: u8 = 2;
/// Each side that enters, changes or ends gets its execution report, before the answer.
pub const GAVEL_QUOTE_OPTION_REPORTS: u8 = 4;

/// Accepted, nothing traded.
pub const GAVEL_ORD_STATUS_NEW: u8 = b'0';
/// Traded in part, still live.
pub const GAVEL_ORD_STATUS_PARTIALLY_FILLED: u8 = b'1';
/// Traded whole.
pub const GAVEL_ORD_STATUS_FILLED: u8 = b'2';
/// Cancelled, and no longer live.
pub const GAVEL_ORD_STATUS_CANCELED: u8 = b'4';
/// Never accepted.
pub const GAVEL_ORD_STATUS_REJECTED: u8 = b'8';
/// No longer live, because its time in force ended.
pub const GAVEL_ORD_STATUS_EXPIRED: u8 = b'C';

/// The symbol is not traded here.
pub const GAVEL_ORDER_REJECT_UNKNOWN_SYMBOL: u8 = 1;
/// The symbol's trading phase does not allow the order.
pub const GAVEL_ORDER_REJECT_EXCHANGE_CLOSED: u8 = 2;
/// The account cannot pay for the order, or owes.
pub const GAVEL_ORDER_REJECT_ORDER_EXCEEDS_LIMIT: u8 = 3;
/// The order's ExpireTime has passed.
pub const GAVEL_ORDER_REJECT_TOO_LATE_TO_ENTER: u8 = 4;
/// The session never had an order with that id (answers OrderStatusRequest).
pub const GAVEL_ORDER_REJECT_UNKNOWN_ORDER: u8 = 5;
/// ClOrdID names a live order of this session.
pub const GAVEL_ORDER_REJECT_DUPLICATE_ORDER: u8 = 6;
/// The combination of fields is not supported.
pub const GAVEL_ORDER_REJECT_UNSUPPORTED_ORDER_CHARACTERISTIC: u8 = 11;
/// Quantity is zero, above the symbol's limit or not a multiple of the lot.
pub const GAVEL_ORDER_REJECT_INCORRECT_QUANTITY: u8 = 13;
/// Price is outside the symbol's price band.
pub const GAVEL_ORDER_REJECT_PRICE_EXCEEDS_BAND: u8 = 16;
/// Price is outside the symbol's limits or not a multiple of the tick.
pub const GAVEL_ORDER_REJECT_INVALID_PRICE_INCREMENT: u8 = 18;
/// The book has no room for another order or level.
pub const GAVEL_ORDER_REJECT_BOOK_FULL: u8 = 100;
/// A market order met an empty book.
pub const GAVEL_ORDER_REJECT_NO_LIQUIDITY: u8 = 101;
/// A fill-or-kill order cannot fill now, or not within its budget.
pub const GAVEL_ORDER_REJECT_FILL_OR_KILL: u8 = 102;
/// A post-only order would trade.
pub const GAVEL_ORDER_REJECT_POST_ONLY: u8 = 103;
/// Less than MinQty can trade now.
pub const GAVEL_ORDER_REJECT_MIN_QTY: u8 = 104;
/// A kill switch is on.
pub const GAVEL_ORDER_REJECT_KILLED: u8 = 110;
/// More orders a second than allowed.
pub const GAVEL_ORDER_REJECT_RISK_RATE: u8 = 111;
/// A larger quantity than allowed.
pub const GAVEL_ORDER_REJECT_RISK_QTY: u8 = 112;
/// A larger notional than allowed.
pub const GAVEL_ORDER_REJECT_RISK_NOTIONAL: u8 = 113;
/// More live orders than allowed.
pub const GAVEL_ORDER_REJECT_RISK_OPEN_ORDERS: u8 = 114;
/// The position could become larger than allowed.
pub const GAVEL_ORDER_REJECT_RISK_POSITION: u8 = 115;
/// Price is further from the market than allowed.
pub const GAVEL_ORDER_REJECT_RISK_COLLAR: u8 = 116;
/// The same order was entered a moment ago.
pub const GAVEL_ORDER_REJECT_RISK_DUPLICATE: u8 = 117;

/// The order ended before the request came.
pub const GAVEL_CANCEL_REJECT_TOO_LATE_TO_CANCEL: u8 = 0;
/// No live order of this session has that id.
pub const GAVEL_CANCEL_REJECT_UNKNOWN_ORDER: u8 = 1;
/// The new ClOrdID names another live order of this session.
pub const GAVEL_CANCEL_REJECT_DUPLICATE_CL_ORD_ID: u8 = 6;
/// The new price is outside the symbol's limits or not a multiple of the tick.
pub const GAVEL_CANCEL_REJECT_INVALID_PRICE_INCREMENT: u8 = 18;
/// The new quantity is above the limit or not a multiple of the lot. (Zero cancels.)
pub const GAVEL_CANCEL_REJECT_INCORRECT_QUANTITY: u8 = 100;
/// The book has no room for another level.
pub const GAVEL_CANCEL_REJECT_BOOK_FULL: u8 = 101;
/// The request's symbol or side differs from the order's.
pub const GAVEL_CANCEL_REJECT_MISMATCH: u8 = 102;
/// The symbol's trading phase does not allow the request.
pub const GAVEL_CANCEL_REJECT_EXCHANGE_CLOSED: u8 = 103;
/// Price is outside the symbol's price band.
pub const GAVEL_CANCEL_REJECT_PRICE_EXCEEDS_BAND: u8 = 104;
/// The combination of fields is not supported.
pub const GAVEL_CANCEL_REJECT_UNSUPPORTED: u8 = 105;
/// A post-only order would trade.
pub const GAVEL_CANCEL_REJECT_POST_ONLY: u8 = 106;
/// A kill switch is on.
pub const GAVEL_CANCEL_REJECT_KILLED: u8 = 110;
/// More orders a second than allowed.
pub const GAVEL_CANCEL_REJECT_RISK_RATE: u8 = 111;
/// A larger quantity than allowed.
pub const GAVEL_CANCEL_REJECT_RISK_QTY: u8 = 112;
/// A larger notional than allowed.
pub const GAVEL_CANCEL_REJECT_RISK_NOTIONAL: u8 = 113;
/// The position could become larger than allowed.
pub const GAVEL_CANCEL_REJECT_RISK_POSITION: u8 = 115;
/// Price is further from the market than allowed.
pub const GAVEL_CANCEL_REJECT_RISK_COLLAR: u8 = 116;

/// The client asked.
pub const GAVEL_CANCEL_REASON_REQUESTED: u8 = 0;
/// The rest of an immediate-or-cancel or market order.
pub const GAVEL_CANCEL_REASON_IMMEDIATE_OR_CANCEL: u8 = 1;
/// A replace asked for no more than had filled.
pub const GAVEL_CANCEL_REASON_REPLACED_TO_FILLED: u8 = 2;
/// The client asked for all orders of a kind to be cancelled.
pub const GAVEL_CANCEL_REASON_MASS_ACTION: u8 = 3;
/// The session lost its connection and had asked for cancel-on-disconnect.
pub const GAVEL_CANCEL_REASON_CANCEL_ON_DISCONNECT: u8 = 4;
/// Self-trade prevention cancelled the order.
pub const GAVEL_CANCEL_REASON_SELF_TRADE: u8 = 5;
/// The order's time in force ended (OrdStatus is Expired).
pub const GAVEL_CANCEL_REASON_EXPIRED: u8 = 6;
/// A triggered fill-or-kill stop order could not fill completely.
pub const GAVEL_CANCEL_REASON_FILL_OR_KILL: u8 = 7;
/// A stop order that was triggered met an empty book.
pub const GAVEL_CANCEL_REASON_NO_LIQUIDITY: u8 = 8;
/// The order's next trade would have been outside the price band.
pub const GAVEL_CANCEL_REASON_PRICE_BAND: u8 = 9;
/// A kill switch, an operator's cancel, or a bust that has taken the order's funds.
pub const GAVEL_CANCEL_REASON_KILLED: u8 = 10;
/// A triggered stop order could not rest because the book was full.
pub const GAVEL_CANCEL_REASON_BOOK_FULL: u8 = 11;
/// The order's account can pay for no more of it.
pub const GAVEL_CANCEL_REASON_INSUFFICIENT_FUNDS: u8 = 112;
/// The instrument was split.
pub const GAVEL_CANCEL_REASON_CORPORATE_ACTION: u8 = 113;
/// The market-maker protection of the order's account has tripped.
pub const GAVEL_CANCEL_REASON_PROTECTION: u8 = 114;

/// No other reason applies.
pub const GAVEL_BUSINESS_REJECT_OTHER: u8 = 0;
/// The SBE template is not one that a client may send.
pub const GAVEL_BUSINESS_REJECT_UNSUPPORTED_MESSAGE_TYPE: u8 = 3;
/// A required field is absent or null.
pub const GAVEL_BUSINESS_REJECT_CONDITIONALLY_REQUIRED_FIELD_MISSING: u8 = 5;
/// The session's key is not permitted to send this message.
pub const GAVEL_BUSINESS_REJECT_NOT_AUTHORIZED: u8 = 6;
/// The session exceeds its message rate limit.
pub const GAVEL_BUSINESS_REJECT_THROTTLE_LIMIT_EXCEEDED: u8 = 8;
/// A field holds a value that its type does not have.
pub const GAVEL_BUSINESS_REJECT_VALUE_INCORRECT: u8 = 100;
/// The symbol is not traded here.
pub const GAVEL_BUSINESS_REJECT_UNKNOWN_SYMBOL: u8 = 2;

/// The request was not rejected.
pub const GAVEL_MASS_CANCEL_REJECT_NONE: u8 = 0;
/// The symbol is not traded here.
pub const GAVEL_MASS_CANCEL_REJECT_UNKNOWN_SECURITY: u8 = 1;

/// The side was accepted, or left out.
pub const GAVEL_QUOTE_REJECT_NONE: u8 = 0;
/// This code and the others below 120 mean what the GAVEL_ORDER_REJECT_ of their names do.
pub const GAVEL_QUOTE_REJECT_UNKNOWN_SYMBOL: u8 = 1;
pub const GAVEL_QUOTE_REJECT_EXCHANGE_CLOSED: u8 = 2;
pub const GAVEL_QUOTE_REJECT_ORDER_EXCEEDS_LIMIT: u8 = 3;
pub const GAVEL_QUOTE_REJECT_DUPLICATE_ORDER: u8 = 6;
pub const GAVEL_QUOTE_REJECT_INCORRECT_QUANTITY: u8 = 13;
pub const GAVEL_QUOTE_REJECT_PRICE_EXCEEDS_BAND: u8 = 16;
pub const GAVEL_QUOTE_REJECT_INVALID_PRICE_INCREMENT: u8 = 18;
pub const GAVEL_QUOTE_REJECT_BOOK_FULL: u8 = 100;
pub const GAVEL_QUOTE_REJECT_POST_ONLY: u8 = 103;
pub const GAVEL_QUOTE_REJECT_KILLED: u8 = 110;
pub const GAVEL_QUOTE_REJECT_RISK_RATE: u8 = 111;
pub const GAVEL_QUOTE_REJECT_RISK_QTY: u8 = 112;
pub const GAVEL_QUOTE_REJECT_RISK_NOTIONAL: u8 = 113;
pub const GAVEL_QUOTE_REJECT_RISK_OPEN_ORDERS: u8 = 114;
pub const GAVEL_QUOTE_REJECT_RISK_POSITION: u8 = 115;
pub const GAVEL_QUOTE_REJECT_RISK_COLLAR: u8 = 116;
pub const GAVEL_QUOTE_REJECT_RISK_DUPLICATE: u8 = 117;
/// The session's bid would be at or above its ask.
pub const GAVEL_QUOTE_REJECT_CROSSED: u8 = 120;
/// The account's protection has tripped, and was not reset.
pub const GAVEL_QUOTE_REJECT_PROTECTION_TRIPPED: u8 = 121;

/// Only tells the state.
pub const GAVEL_PROTECTION_ACTION_STATUS: u8 = 0;
/// Replaces the firm's limits.
pub const GAVEL_PROTECTION_ACTION_SET: u8 = 1;
/// Ends a trip.
pub const GAVEL_PROTECTION_ACTION_RESET: u8 = 2;

/// The protection is not tripped.
pub const GAVEL_TRIP_CAUSE_NONE: u8 = 0;
pub const GAVEL_TRIP_CAUSE_VOLUME: u8 = 1;
pub const GAVEL_TRIP_CAUSE_NET: u8 = 2;
pub const GAVEL_TRIP_CAUSE_FILLS: u8 = 3;

/// Trading is halted; orders can only be cancelled or expire.
pub const GAVEL_PHASE_HALT: u8 = 2;
/// Continuous trading.
pub const GAVEL_PHASE_CONTINUOUS: u8 = 17;
/// The market is closed: Day orders have expired, and others can only be cancelled or
/// expire.
pub const GAVEL_PHASE_CLOSED: u8 = 18;
/// Orders are collected without trading.
pub const GAVEL_PHASE_PRE_OPEN: u8 = 21;
/// Orders are collected for the opening's uncross.
pub const GAVEL_PHASE_OPENING_AUCTION: u8 = 22;
/// Orders are collected for the closing's uncross.
pub const GAVEL_PHASE_CLOSING_AUCTION: u8 = 100;

pub const GAVEL_LISTING_LISTED: u8 = 0;
/// Halted until an operator resumes the instrument. Its orders stay, and its trading days
/// still end.
pub const GAVEL_LISTING_SUSPENDED: u8 = 1;
/// Closed for good, unless an operator lists it again.
pub const GAVEL_LISTING_DELISTED: u8 = 2;

/// No auction is running.
pub const GAVEL_AUCTION_CAUSE_NONE: u8 = 0;
/// The calendar or an operator has begun it.
pub const GAVEL_AUCTION_CAUSE_SCHEDULED: u8 = 1;
/// The venue has begun or extended it by itself, and will end it: mostly because a price
/// was outside a range, and otherwise because an outage or a stop has held an auction up.
pub const GAVEL_AUCTION_CAUSE_VOLATILITY: u8 = 2;

/// Durable on the primary.
pub const GAVEL_ACK_RULE_LOCAL: u8 = 1;
/// Durable on one node, received by a majority.
pub const GAVEL_ACK_RULE_HELD: u8 = 2;
/// Committed: durable on a majority.
pub const GAVEL_ACK_RULE_QUORUM: u8 = 3;

/// Nasdaq TotalView-ITCH 5.0.
pub const GAVEL_CHANNEL_ITCH: u8 = 0;
/// SBE messages with 64-bit prices and quantities, for instruments that ITCH cannot hold.
pub const GAVEL_CHANNEL_WIDE: u8 = 1;

pub const GAVEL_SYSTEM_EVENT_START_OF_MESSAGES: u8 = b'O';
/// Sent after the messages that announce the instruments and their states.
pub const GAVEL_SYSTEM_EVENT_START_OF_SYSTEM_HOURS: u8 = b'S';
pub const GAVEL_SYSTEM_EVENT_START_OF_MARKET_HOURS: u8 = b'Q';
pub const GAVEL_SYSTEM_EVENT_END_OF_MARKET_HOURS: u8 = b'M';
pub const GAVEL_SYSTEM_EVENT_END_OF_SYSTEM_HOURS: u8 = b'E';
pub const GAVEL_SYSTEM_EVENT_END_OF_MESSAGES: u8 = b'C';

pub const GAVEL_TRADING_STATE_HALTED: u8 = 2;
pub const GAVEL_TRADING_STATE_TRADING: u8 = 17;
pub const GAVEL_TRADING_STATE_CLOSED: u8 = 18;
/// Orders are collected for an auction, and the book may be crossed.
pub const GAVEL_TRADING_STATE_CALL: u8 = 21;
/// The instrument is delisted, has moved to the other channel, or was renamed.
pub const GAVEL_TRADING_STATE_DELISTED: u8 = 100;

pub const GAVEL_CROSS_OPENING: u8 = b'O';
pub const GAVEL_CROSS_CLOSING: u8 = b'C';
/// The auction follows a halt.
pub const GAVEL_CROSS_HALT: u8 = b'H';

pub const GAVEL_IMBALANCE_BUY: u8 = b'B';
pub const GAVEL_IMBALANCE_SELL: u8 = b'S';
pub const GAVEL_IMBALANCE_BALANCED: u8 = b'N';
/// Nothing would trade.
pub const GAVEL_IMBALANCE_NO_CROSS: u8 = b'O';

#[cfg(test)]
mod tests {
    use gavel_types::*;
    use std::fmt::Debug;

    /// Checks that the header defines a code under the name of its variant.
    fn assert_defined(prefix: &str, variant: impl Debug, code: u8) {
        let mut name = format!("GAVEL_{prefix}");
        for letter in format!("{variant:?}").chars() {
            name.extend(letter.is_uppercase().then_some('_'));
            name.push(letter.to_ascii_uppercase());
        }
        let spellings =
            [format!("#define {name} {code}"), format!("#define {name} '{}'", code as char)];
        let mut header = include_str!("../include/gavel.h").lines();
        assert!(header.any(|line| spellings.iter().any(|it| it == line)), "{}", spellings[0]);
    }

    #[test]
    fn the_header_has_every_code_of_the_protocol() {
        macro_rules! check {
            ($($kind:ident $prefix:literal)+) => {$(
                for variant in $kind::ALL {
                    assert_defined($prefix, variant, variant.code());
                }
            )+};
        }
        check! {
            Side "SIDE"
            OrdType "ORD_TYPE"
            TimeInForce "TIME_IN_FORCE"
            StpInstruction "STP"
            OrdStatus "ORD_STATUS"
            OrderRejectReason "ORDER_REJECT"
            CancelRejectReason "CANCEL_REJECT"
            CancelReason "CANCEL_REASON"
            BusinessRejectReason "BUSINESS_REJECT"
            MassActionRejectReason "MASS_CANCEL_REJECT"
            QuoteRejectReason "QUOTE_REJECT"
            ProtectionAction "PROTECTION_ACTION"
            TripCause "TRIP_CAUSE"
            TradingPhase "PHASE"
            Listing "LISTING"
            AuctionCause "AUCTION_CAUSE"
            AckRule "ACK_RULE"
            FeedChannel "CHANNEL"
            SystemEventCode "SYSTEM_EVENT"
            TradingState "TRADING_STATE"
            CrossType "CROSS"
            ImbalanceSide "IMBALANCE"
        }
    }

    #[test]
    fn the_instructions_have_the_bits_of_the_protocol() {
        assert_eq!(super::GAVEL_EXEC_INST_POST_ONLY, exec_inst::POST_ONLY);
        assert_eq!(super::GAVEL_EXEC_INST_POST_ONLY_SLIDE, exec_inst::POST_ONLY_SLIDE);
        assert_eq!(super::GAVEL_EXEC_INST_ALL_OR_NONE, exec_inst::ALL_OR_NONE);
        assert_eq!(super::GAVEL_EXEC_INST_REQUEUE, exec_inst::REQUEUE);
        assert_eq!(super::GAVEL_EXEC_INST_AT_OPEN, exec_inst::AT_OPEN);
        assert_eq!(super::GAVEL_EXEC_INST_AT_CLOSE, exec_inst::AT_CLOSE);
        assert_eq!(super::GAVEL_EXEC_INST_PROTECTED, exec_inst::PROTECTED);
        assert_eq!(super::GAVEL_QUOTE_OPTION_POST_ONLY, quote_option::POST_ONLY);
        assert_eq!(super::GAVEL_QUOTE_OPTION_UNTIL_AUCTION, quote_option::UNTIL_AUCTION);
        assert_eq!(super::GAVEL_QUOTE_OPTION_REPORTS, quote_option::REPORTS);
    }
}
