// The C interface of Gavel's client SDK. Its manual is docs/clients/c.md.
//
// Every function returns errors, and none ends the program, provided that:
// - each pointer is null or valid for its type, and each text ends with a zero byte;
// - one thread at a time uses a handle, and none uses it after it is closed.
//
// A struct that the caller fills begins with its size, and its reserved bytes are 0.
// SPDX-License-Identifier: Apache-2.0

#ifndef GAVEL_H
#define GAVEL_H

// cbindgen made this file from tools/c/src. Do not edit it.

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

// The price 1.00. It has 64 bits, so that 100 * GAVEL_PRICE_ONE does not overflow.
#define GAVEL_PRICE_ONE INT64_C(1000000000)

// Initialises a struct that begins with its size: gavel_order order = GAVEL_INIT(gavel_order);
#ifdef __cplusplus
#define GAVEL_INIT(type) ([] { type value{}; value.size = sizeof value; return value; }())
#define GAVEL_VERSIONED_INIT(type) \
    ([] { type config = GAVEL_INIT(type); config.api_version = GAVEL_API_VERSION; return config; }())
#else
#define GAVEL_INIT(type) {.size = sizeof(type)}
#define GAVEL_VERSIONED_INIT(type) {.size = sizeof(type), .api_version = GAVEL_API_VERSION}
#endif
#define GAVEL_CONFIG_INIT GAVEL_VERSIONED_INIT(gavel_config)
#define GAVEL_FEED_CONFIG_INIT GAVEL_VERSIONED_INIT(gavel_feed_config)

// Buys: rests as a bid.
#define GAVEL_SIDE_BUY 49

// Sells: rests as an ask.
#define GAVEL_SIDE_SELL 50

// Trades at any price. It stays live only while it waits for an auction.
#define GAVEL_ORD_TYPE_MARKET 49

// Trades at its price or better.
#define GAVEL_ORD_TYPE_LIMIT 50

// A market order once the last trade reaches its stop price.
#define GAVEL_ORD_TYPE_STOP 51

// A limit order once the last trade reaches its stop price.
#define GAVEL_ORD_TYPE_STOP_LIMIT 52

// Good for the trading day.
#define GAVEL_TIME_IN_FORCE_DAY 48

// Good till cancel.
#define GAVEL_TIME_IN_FORCE_GTC 49

// Immediate or cancel.
#define GAVEL_TIME_IN_FORCE_IOC 51

// Fill or kill: whole at once, or not at all.
#define GAVEL_TIME_IN_FORCE_FOK 52

// Good till date: until its ExpireTime.
#define GAVEL_TIME_IN_FORCE_GTD 54

// Use the symbol's configured instruction.
#define GAVEL_STP_DEFAULT 0

// The incoming order's remainder is cancelled ("cancel newest").
#define GAVEL_STP_CANCEL_AGGRESSOR 1

// The resting order is cancelled ("cancel oldest").
#define GAVEL_STP_CANCEL_RESTING 2

// Both orders are cancelled.
#define GAVEL_STP_CANCEL_BOTH 3

// Both orders are reduced by the quantity that they would have traded.
#define GAVEL_STP_DECREMENT 4

// The two orders trade.
#define GAVEL_STP_ALLOW 5

// Never trades on entry: refused if it would.
#define GAVEL_EXEC_INST_POST_ONLY 1

// Never trades on entry: its price is set one tick short of the other side's best if it would.
#define GAVEL_EXEC_INST_POST_ONLY_SLIDE 2

// Fills completely or not at all, and may rest until it can.
#define GAVEL_EXEC_INST_ALL_OR_NONE 4

// In a replace: the order loses its time priority even if it could keep it.
#define GAVEL_EXEC_INST_REQUEUE 8

// Trades only in the opening or volatility auction that is running.
#define GAVEL_EXEC_INST_AT_OPEN 16

// Trades only in the day's closing auction, and is not displayed before that.
#define GAVEL_EXEC_INST_AT_CLOSE 32

// The account's market-maker protection counts, cancels and refuses the order like a quote.
#define GAVEL_EXEC_INST_PROTECTED 64

// A side that would trade on entry is refused.
#define GAVEL_QUOTE_OPTION_POST_ONLY 1

// The quotes end when an auction begins, and are refused during one.
#define GAVEL_QUOTE_OPTION_UNTIL_AUCTION 2

// Each side that enters, changes or ends gets its execution report, before the answer.
#define GAVEL_QUOTE_OPTION_REPORTS 4

// Accepted, nothing traded.
#define GAVEL_ORD_STATUS_NEW 48

// Traded in part, still live.
#define GAVEL_ORD_STATUS_PARTIALLY_FILLED 49

// Traded whole.
#define GAVEL_ORD_STATUS_FILLED 50

// Cancelled, and no longer live.
#define GAVEL_ORD_STATUS_CANCELED 52

// Never accepted.
#define GAVEL_ORD_STATUS_REJECTED 56

// No longer live, because its time in force ended.
#define GAVEL_ORD_STATUS_EXPIRED 67

// The symbol is not traded here.
#define GAVEL_ORDER_REJECT_UNKNOWN_SYMBOL 1

// The symbol's trading phase does not allow the order.
#define GAVEL_ORDER_REJECT_EXCHANGE_CLOSED 2

// The account cannot pay for the order, or owes.
#define GAVEL_ORDER_REJECT_ORDER_EXCEEDS_LIMIT 3

// The order's ExpireTime has passed.
#define GAVEL_ORDER_REJECT_TOO_LATE_TO_ENTER 4

// The session never had an order with that id (answers OrderStatusRequest).
#define GAVEL_ORDER_REJECT_UNKNOWN_ORDER 5

// ClOrdID names a live order of this session.
#define GAVEL_ORDER_REJECT_DUPLICATE_ORDER 6

// The combination of fields is not supported.
#define GAVEL_ORDER_REJECT_UNSUPPORTED_ORDER_CHARACTERISTIC 11

// Quantity is zero, above the symbol's limit or not a multiple of the lot.
#define GAVEL_ORDER_REJECT_INCORRECT_QUANTITY 13

// Price is outside the symbol's price band.
#define GAVEL_ORDER_REJECT_PRICE_EXCEEDS_BAND 16

// Price is outside the symbol's limits or not a multiple of the tick.
#define GAVEL_ORDER_REJECT_INVALID_PRICE_INCREMENT 18

// The book has no room for another order or level.
#define GAVEL_ORDER_REJECT_BOOK_FULL 100

// A market order met an empty book.
#define GAVEL_ORDER_REJECT_NO_LIQUIDITY 101

// A fill-or-kill order cannot fill now, or not within its budget.
#define GAVEL_ORDER_REJECT_FILL_OR_KILL 102

// A post-only order would trade.
#define GAVEL_ORDER_REJECT_POST_ONLY 103

// Less than MinQty can trade now.
#define GAVEL_ORDER_REJECT_MIN_QTY 104

// A kill switch is on.
#define GAVEL_ORDER_REJECT_KILLED 110

// More orders a second than allowed.
#define GAVEL_ORDER_REJECT_RISK_RATE 111

// A larger quantity than allowed.
#define GAVEL_ORDER_REJECT_RISK_QTY 112

// A larger notional than allowed.
#define GAVEL_ORDER_REJECT_RISK_NOTIONAL 113

// More live orders than allowed.
#define GAVEL_ORDER_REJECT_RISK_OPEN_ORDERS 114

// The position could become larger than allowed.
#define GAVEL_ORDER_REJECT_RISK_POSITION 115

// Price is further from the market than allowed.
#define GAVEL_ORDER_REJECT_RISK_COLLAR 116

// The same order was entered a moment ago.
#define GAVEL_ORDER_REJECT_RISK_DUPLICATE 117

// The order ended before the request came.
#define GAVEL_CANCEL_REJECT_TOO_LATE_TO_CANCEL 0

// No live order of this session has that id.
#define GAVEL_CANCEL_REJECT_UNKNOWN_ORDER 1

// The new ClOrdID names another live order of this session.
#define GAVEL_CANCEL_REJECT_DUPLICATE_CL_ORD_ID 6

// The new price is outside the symbol's limits or not a multiple of the tick.
#define GAVEL_CANCEL_REJECT_INVALID_PRICE_INCREMENT 18

// The new quantity is above the limit or not a multiple of the lot. (Zero cancels.)
#define GAVEL_CANCEL_REJECT_INCORRECT_QUANTITY 100

// The book has no room for another level.
#define GAVEL_CANCEL_REJECT_BOOK_FULL 101

// The request's symbol or side differs from the order's.
#define GAVEL_CANCEL_REJECT_MISMATCH 102

// The symbol's trading phase does not allow the request.
#define GAVEL_CANCEL_REJECT_EXCHANGE_CLOSED 103

// Price is outside the symbol's price band.
#define GAVEL_CANCEL_REJECT_PRICE_EXCEEDS_BAND 104

// The combination of fields is not supported.
#define GAVEL_CANCEL_REJECT_UNSUPPORTED 105

// A post-only order would trade.
#define GAVEL_CANCEL_REJECT_POST_ONLY 106

// A kill switch is on.
#define GAVEL_CANCEL_REJECT_KILLED 110

// More orders a second than allowed.
#define GAVEL_CANCEL_REJECT_RISK_RATE 111

// A larger quantity than allowed.
#define GAVEL_CANCEL_REJECT_RISK_QTY 112

// A larger notional than allowed.
#define GAVEL_CANCEL_REJECT_RISK_NOTIONAL 113

// The position could become larger than allowed.
#define GAVEL_CANCEL_REJECT_RISK_POSITION 115

// Price is further from the market than allowed.
#define GAVEL_CANCEL_REJECT_RISK_COLLAR 116

// The client asked.
#define GAVEL_CANCEL_REASON_REQUESTED 0

// The rest of an immediate-or-cancel or market order.
#define GAVEL_CANCEL_REASON_IMMEDIATE_OR_CANCEL 1

// A replace asked for no more than had filled.
#define GAVEL_CANCEL_REASON_REPLACED_TO_FILLED 2

// The client asked for all orders of a kind to be cancelled.
#define GAVEL_CANCEL_REASON_MASS_ACTION 3

// The session lost its connection and had asked for cancel-on-disconnect.
#define GAVEL_CANCEL_REASON_CANCEL_ON_DISCONNECT 4

// Self-trade prevention cancelled the order.
#define GAVEL_CANCEL_REASON_SELF_TRADE 5

// The order's time in force ended (OrdStatus is Expired).
#define GAVEL_CANCEL_REASON_EXPIRED 6

// A triggered fill-or-kill stop order could not fill completely.
#define GAVEL_CANCEL_REASON_FILL_OR_KILL 7

// A stop order that was triggered met an empty book.
#define GAVEL_CANCEL_REASON_NO_LIQUIDITY 8

// The order's next trade would have been outside the price band.
#define GAVEL_CANCEL_REASON_PRICE_BAND 9

// A kill switch, an operator's cancel, or a bust that has taken the order's funds.
#define GAVEL_CANCEL_REASON_KILLED 10

// A triggered stop order could not rest because the book was full.
#define GAVEL_CANCEL_REASON_BOOK_FULL 11

// The order's account can pay for no more of it.
#define GAVEL_CANCEL_REASON_INSUFFICIENT_FUNDS 112

// The instrument was split.
#define GAVEL_CANCEL_REASON_CORPORATE_ACTION 113

// The market-maker protection of the order's account has tripped.
#define GAVEL_CANCEL_REASON_PROTECTION 114

// No other reason applies.
#define GAVEL_BUSINESS_REJECT_OTHER 0

// The SBE template is not one that a client may send.
#define GAVEL_BUSINESS_REJECT_UNSUPPORTED_MESSAGE_TYPE 3

// A required field is absent or null.
#define GAVEL_BUSINESS_REJECT_CONDITIONALLY_REQUIRED_FIELD_MISSING 5

// The session's key is not permitted to send this message.
#define GAVEL_BUSINESS_REJECT_NOT_AUTHORIZED 6

// The session exceeds its message rate limit.
#define GAVEL_BUSINESS_REJECT_THROTTLE_LIMIT_EXCEEDED 8

// A field holds a value that its type does not have.
#define GAVEL_BUSINESS_REJECT_VALUE_INCORRECT 100

// The symbol is not traded here.
#define GAVEL_BUSINESS_REJECT_UNKNOWN_SYMBOL 2

// The request was not rejected.
#define GAVEL_MASS_CANCEL_REJECT_NONE 0

// The symbol is not traded here.
#define GAVEL_MASS_CANCEL_REJECT_UNKNOWN_SECURITY 1

// The side was accepted, or left out.
#define GAVEL_QUOTE_REJECT_NONE 0

// This code and the others below 120 mean what the GAVEL_ORDER_REJECT_ of their names do.
#define GAVEL_QUOTE_REJECT_UNKNOWN_SYMBOL 1

#define GAVEL_QUOTE_REJECT_EXCHANGE_CLOSED 2

#define GAVEL_QUOTE_REJECT_ORDER_EXCEEDS_LIMIT 3

#define GAVEL_QUOTE_REJECT_DUPLICATE_ORDER 6

#define GAVEL_QUOTE_REJECT_INCORRECT_QUANTITY 13

#define GAVEL_QUOTE_REJECT_PRICE_EXCEEDS_BAND 16

#define GAVEL_QUOTE_REJECT_INVALID_PRICE_INCREMENT 18

#define GAVEL_QUOTE_REJECT_BOOK_FULL 100

#define GAVEL_QUOTE_REJECT_POST_ONLY 103

#define GAVEL_QUOTE_REJECT_KILLED 110

#define GAVEL_QUOTE_REJECT_RISK_RATE 111

#define GAVEL_QUOTE_REJECT_RISK_QTY 112

#define GAVEL_QUOTE_REJECT_RISK_NOTIONAL 113

#define GAVEL_QUOTE_REJECT_RISK_OPEN_ORDERS 114

#define GAVEL_QUOTE_REJECT_RISK_POSITION 115

#define GAVEL_QUOTE_REJECT_RISK_COLLAR 116

#define GAVEL_QUOTE_REJECT_RISK_DUPLICATE 117

// The session's bid would be at or above its ask.
#define GAVEL_QUOTE_REJECT_CROSSED 120

// The account's protection has tripped, and was not reset.
#define GAVEL_QUOTE_REJECT_PROTECTION_TRIPPED 121

// Only tells the state.
#define GAVEL_PROTECTION_ACTION_STATUS 0

// Replaces the firm's limits.
#define GAVEL_PROTECTION_ACTION_SET 1

// Ends a trip.
#define GAVEL_PROTECTION_ACTION_RESET 2

// The protection is not tripped.
#define GAVEL_TRIP_CAUSE_NONE 0

#define GAVEL_TRIP_CAUSE_VOLUME 1

#define GAVEL_TRIP_CAUSE_NET 2

#define GAVEL_TRIP_CAUSE_FILLS 3

// Trading is halted; orders can only be cancelled or expire.
#define GAVEL_PHASE_HALT 2

// Continuous trading.
#define GAVEL_PHASE_CONTINUOUS 17

// The market is closed: Day orders have expired, and others can only be cancelled or
// expire.
#define GAVEL_PHASE_CLOSED 18

// Orders are collected without trading.
#define GAVEL_PHASE_PRE_OPEN 21

// Orders are collected for the opening's uncross.
#define GAVEL_PHASE_OPENING_AUCTION 22

// Orders are collected for the closing's uncross.
#define GAVEL_PHASE_CLOSING_AUCTION 100

#define GAVEL_LISTING_LISTED 0

// Halted until an operator resumes the instrument. Its orders stay, and its trading days
// still end.
#define GAVEL_LISTING_SUSPENDED 1

// Closed for good, unless an operator lists it again.
#define GAVEL_LISTING_DELISTED 2

// No auction is running.
#define GAVEL_AUCTION_CAUSE_NONE 0

// The calendar or an operator has begun it.
#define GAVEL_AUCTION_CAUSE_SCHEDULED 1

// The venue has begun or extended it by itself, and will end it: mostly because a price
// was outside a range, and otherwise because an outage or a stop has held an auction up.
#define GAVEL_AUCTION_CAUSE_VOLATILITY 2

// Durable on the primary.
#define GAVEL_ACK_RULE_LOCAL 1

// Durable on one node, received by a majority.
#define GAVEL_ACK_RULE_HELD 2

// Committed: durable on a majority.
#define GAVEL_ACK_RULE_QUORUM 3

// Nasdaq TotalView-ITCH 5.0.
#define GAVEL_CHANNEL_ITCH 0

// SBE messages with 64-bit prices and quantities, for instruments that ITCH cannot hold.
#define GAVEL_CHANNEL_WIDE 1

#define GAVEL_SYSTEM_EVENT_START_OF_MESSAGES 79

// Sent after the messages that announce the instruments and their states.
#define GAVEL_SYSTEM_EVENT_START_OF_SYSTEM_HOURS 83

#define GAVEL_SYSTEM_EVENT_START_OF_MARKET_HOURS 81

#define GAVEL_SYSTEM_EVENT_END_OF_MARKET_HOURS 77

#define GAVEL_SYSTEM_EVENT_END_OF_SYSTEM_HOURS 69

#define GAVEL_SYSTEM_EVENT_END_OF_MESSAGES 67

#define GAVEL_TRADING_STATE_HALTED 2

#define GAVEL_TRADING_STATE_TRADING 17

#define GAVEL_TRADING_STATE_CLOSED 18

// Orders are collected for an auction, and the book may be crossed.
#define GAVEL_TRADING_STATE_CALL 21

// The instrument is delisted, has moved to the other channel, or was renamed.
#define GAVEL_TRADING_STATE_DELISTED 100

#define GAVEL_CROSS_OPENING 79

#define GAVEL_CROSS_CLOSING 67

// The auction follows a halt.
#define GAVEL_CROSS_HALT 72

#define GAVEL_IMBALANCE_BUY 66

#define GAVEL_IMBALANCE_SELL 83

#define GAVEL_IMBALANCE_BALANCED 78

// Nothing would trade.
#define GAVEL_IMBALANCE_NO_CROSS 79

// The most that in_flight_max and acknowledged_max may be. Their memory is allocated at once.
#define GAVEL_QUEUE_MAX 1048576

// Follows a redirect to any address that a node names, and not only to a configured one.
#define GAVEL_CONFIG_FOLLOW_ANY 1

// Where the cluster's rule is `memory`, accepts reports before their orders are on any disk.
#define GAVEL_CONFIG_ACCEPT_MEMORY 2

// After an outage, also sends a queued order that a later request cancels.
#define GAVEL_CONFIG_SEND_CANCELLED_ORDERS 4

// The venue cancels the session's orders when the connection is lost.
#define GAVEL_CONFIG_CANCEL_ON_DISCONNECT 8

// The venue cancels the session's orders when the client is closed.
#define GAVEL_CONFIG_CANCEL_ON_CLOSE 16

// Uses TLS with loopback too, as at the end of a tunnel. By default only other addresses get TLS.
#define GAVEL_CONFIG_ALWAYS_TLS 32

// Never uses TLS. From another host, the venue's operator must have allowed the key plain text.
#define GAVEL_CONFIG_PLAINTEXT 64

// The decimals of a price.
#define GAVEL_PRICE_DECIMALS 9

// A buffer of this size holds any decimal number or reason that the library formats.
#define GAVEL_TEXT_BYTES 48

// A report or an event that this interface does not describe. Skip it, and any unknown kind.
#define GAVEL_EVENT_OTHER 0

// The order is accepted: body.execution.
#define GAVEL_EVENT_NEW 1

// A fill: body.execution.
#define GAVEL_EVENT_TRADE 2

// body.execution, with a GAVEL_CANCEL_REASON_ code.
#define GAVEL_EVENT_CANCELED 3

// The order is replaced or reduced: body.execution.
#define GAVEL_EVENT_REPLACED 4

// body.execution, with a GAVEL_ORDER_REJECT_ code.
#define GAVEL_EVENT_REJECTED 5

// body.execution. An unknown order has the status GAVEL_ORD_STATUS_REJECTED.
#define GAVEL_EVENT_ORDER_STATUS 6

// A stop price is reached, or the order's closing auction has begun: body.execution.
#define GAVEL_EVENT_TRIGGERED 7

// The venue has changed the order's quantity, price or order_id: body.execution.
#define GAVEL_EVENT_RESTATED 8

// An operator has taken a fill back: body.bust.
#define GAVEL_EVENT_BUST 9

// A cancel, a replace or a reduce is refused: body.cancel_reject.
#define GAVEL_EVENT_CANCEL_REJECT 10

// Any request can have this answer: body.business_reject.
#define GAVEL_EVENT_BUSINESS_REJECT 11

// body.mass_cancel.
#define GAVEL_EVENT_MASS_CANCEL 12

// body.range has the sequence numbers of requests that will never be applied.
#define GAVEL_EVENT_NOT_APPLIED 13

// body.depth.
#define GAVEL_EVENT_DEPTH 14

// An instrument's definition and phase: body.instrument.
#define GAVEL_EVENT_INSTRUMENT 15

// body.instrument_status.
#define GAVEL_EVENT_INSTRUMENT_STATUS 16

// body.list_end.
#define GAVEL_EVENT_INSTRUMENTS_END 17

// body.open_order.
#define GAVEL_EVENT_OPEN_ORDER 18

// body.list_end.
#define GAVEL_EVENT_OPEN_ORDERS_END 19

// body.balance.
#define GAVEL_EVENT_BALANCE 20

// body.list_end.
#define GAVEL_EVENT_BALANCES_END 21

// body.limits.
#define GAVEL_EVENT_LIMITS 22

// body.mass_quote_ack.
#define GAVEL_EVENT_MASS_QUOTE_ACK 23

// An answer, or the news of a trip: body.protection.
#define GAVEL_EVENT_PROTECTION 24

// body.past_fill.
#define GAVEL_EVENT_PAST_FILL 64

// body.list_end.
#define GAVEL_EVENT_FILLS_END 65

// The session has a connection: body.established. From the first one on, requests are taken
// even during an outage.
#define GAVEL_EVENT_ESTABLISHED 66

// The connection is gone, and the client makes a new one if it can: body.disconnected.
#define GAVEL_EVENT_DISCONNECTED 67

// The venue has lost what it had reported: body.rollback. The client halts until
// gavel_client_confirm_rollback.
#define GAVEL_EVENT_ROLLED_BACK 68

// After a rollback, unanswered requests are sent under new sequence numbers: body.renumbered.
#define GAVEL_EVENT_RENUMBERED 69

// body.range has the numbers of missed reports that the venue no longer has.
#define GAVEL_EVENT_HISTORY_LOST 70

// The venue takes no requests for now, so they wait in the client.
#define GAVEL_EVENT_INTAKE_STOPPED 71

// The venue takes requests again.
#define GAVEL_EVENT_INTAKE_RESUMED 72

// The venue has confirmed gavel_client_finish, and every earlier report has been delivered.
#define GAVEL_EVENT_FINISHED 73

// A message that this interface does not describe. Skip it, and any unknown kind.
#define GAVEL_FEED_OTHER 0

// The books are emptied. A snapshot follows, or the session from its first message. The text is
// the session's name.
#define GAVEL_FEED_JOINED 1

// The snapshot is complete.
#define GAVEL_FEED_SNAPSHOT_END 2

// The session has ended, and the subscriber goes on to the next.
#define GAVEL_FEED_ENDED 3

// The line that the text names is silent, while another one works.
#define GAVEL_FEED_LINE_SILENT 4

// The line that the text names works again.
#define GAVEL_FEED_LINE_HEARD 5

// The code is a GAVEL_SYSTEM_EVENT_ one.
#define GAVEL_FEED_SYSTEM 6

// Defines an instrument: the text is its name, qty its lot, and price its tick.
#define GAVEL_FEED_INSTRUMENT 7

// The code is a GAVEL_TRADING_STATE_ one.
#define GAVEL_FEED_STATE 8

// An order rests: order_ref, side, price and qty.
#define GAVEL_FEED_ADDED 9

// A displayed order has traded: order_ref, its side, price, qty and trd_match_id.
#define GAVEL_FEED_EXECUTED 10

// A displayed order has traded in an auction: order_ref, price, qty and trd_match_id.
#define GAVEL_FEED_CROSSED 11

// The order order_ref displays qty less.
#define GAVEL_FEED_REDUCED 12

// The order order_ref has left the book.
#define GAVEL_FEED_DELETED 13

// The order order_ref rests again as new_order_ref, with price and qty.
#define GAVEL_FEED_REPLACED 14

// A hidden order has traded: price, qty and trd_match_id.
#define GAVEL_FEED_HIDDEN 15

// An auction's price, whole qty and trd_match_id. The code is a GAVEL_CROSS_ one.
#define GAVEL_FEED_CROSS 16

// Takes back the trade or the cross trd_match_id.
#define GAVEL_FEED_BROKEN 17

// The price, qty and surplus that an auction would have now. The side is a GAVEL_IMBALANCE_
// code, and the code a GAVEL_CROSS_ one.
#define GAVEL_FEED_IMBALANCE 18

// Leaves the session's subscription as it is.
#define GAVEL_SUBSCRIPTION_KEEP 0

// Also asks for an event at every later change.
#define GAVEL_SUBSCRIPTION_BEGIN 1

// Also ends the subscription.
#define GAVEL_SUBSCRIPTION_END 2

// The most entries of a mass quote.
#define GAVEL_QUOTE_ENTRIES_MAX 100

// As the size of a side: its quote stays as it is.
#define GAVEL_QUOTE_LEFT_OUT 18446744073709551615ull

// A quote's cl_ord_id is this, plus twice its symbol, plus 1 for an ask.
#define GAVEL_QUOTE_CL_ORD_ID_FIRST 5860677712288415744

// The version of this interface. It rises when a function, a field or a code is added.
#define GAVEL_API_VERSION 2

// The client of one session.
typedef struct gavel_client gavel_client;

// The subscriber of one channel of the feed. Unlike a client, it allocates as its books grow.
typedef struct gavel_feed gavel_feed;

// GAVEL_OK, or one of the negative GAVEL_ERROR_ codes.
typedef int32_t gavel_status;

// A session's position. Store its bytes as they are.
typedef struct gavel_checkpoint {
    uint8_t bytes[32];
} gavel_checkpoint;

// How to connect. Begin with GAVEL_CONFIG_INIT; a field that is 0 has its default. The library
// keeps none of the pointers.
typedef struct gavel_config {
    uint32_t size;
    // GAVEL_API_VERSION.
    uint32_t api_version;
    // The nodes, as "HOST:PORT,HOST:PORT". Every address of each name is tried.
    const char *addresses;
    // The path of a key file, if the venue has keys.
    const char *key_file;
    // In place of key_file: the 32 bytes of the secret key.
    const uint8_t *key_seed;
    // The session's id, which no other client may use. By default it is random.
    uint8_t session[16];
    // Where an earlier process of this session has stopped.
    const struct gavel_checkpoint *resume;
    // A set of GAVEL_CONFIG_ bits.
    uint32_t flags;
    // A GAVEL_ACK_RULE_ code for which reports wait where the cluster's rule is weaker.
    uint32_t ack_rule;
    // Default: 5,000.
    uint32_t keepalive_ms;
    // How long a node may take to answer a logon. Default: 10,000.
    uint32_t answer_timeout_ms;
    // How long the client tries to get a session. Default: 60,000.
    uint32_t give_up_after_ms;
    // The delay before a cancel on disconnect or on close.
    uint32_t cod_window_ms;
    // The most requests that wait for their answers. Default: 1,024.
    uint32_t in_flight_max;
    // The most answers that are remembered for a rollback. Default: 65,536.
    uint32_t acknowledged_max;
    // After an outage, older queued orders are withdrawn, and older replaces become cancels.
    uint64_t order_age_max_ms;
    // The venues that are trusted in TLS, as "HEX,HEX". By default they are those in the file
    // KEY.venue beside key_file, or else the first venue, which is then written there.
    const char *fingerprints;
} gavel_config;

// A price in units of 10^-9 of the currency. It may be 0 or negative.
typedef int64_t gavel_price;

// A quantity in units of 10^-qty_scale of its instrument.
typedef uint64_t gavel_qty;

// An amount in the smallest unit of an asset: the signed number high * 2^64 + low.
typedef struct gavel_money {
    uint64_t low;
    int64_t high;
} gavel_money;

// An asset, whose smallest unit is 10^-decimals.
typedef struct gavel_asset {
    char name[13];
    uint8_t decimals;
    // 0 for no asset.
    uint16_t id;
} gavel_asset;

// The account gains base_amount of the base asset, and quote_amount less fee of the quote asset.
typedef struct gavel_settlement {
    struct gavel_money base_amount;
    struct gavel_money quote_amount;
    struct gavel_money fee;
    struct gavel_asset base;
    struct gavel_asset quote;
    uint32_t account;
} gavel_settlement;

// ExecutionReport: an order's state after the event. Fields of other kinds of event are 0.
typedef struct gavel_execution {
    uint64_t order_id;
    uint64_t cl_ord_id;
    // GAVEL_PRICE_NULL for an order without a limit.
    gavel_price price;
    gavel_qty qty;
    gavel_qty leaves_qty;
    gavel_qty cum_qty;
    uint32_t symbol;
    uint8_t side;
    // A GAVEL_ORD_STATUS_ code.
    uint8_t ord_status;
    // Why the order is cancelled or rejected; see gavel_event_reason.
    uint8_t reason;
    // In a fill: this order has taken liquidity.
    bool is_aggressor;
    uint64_t exec_id;
    // When the node received the request that this answers, in nanoseconds since 1970 (UTC).
    uint64_t receive_time_ns;
    gavel_price last_px;
    gavel_qty last_qty;
    uint64_t trd_match_id;
    // In GAVEL_EVENT_REPLACED: the order's previous id.
    uint64_t orig_cl_ord_id;
    // In GAVEL_EVENT_CANCELED: the id of the request, or else the order's own.
    uint64_t request_cl_ord_id;
    // What a fill in a funded instrument has moved; otherwise null.
    const struct gavel_settlement *settlement;
} gavel_execution;

// A fill that no longer counts. The order itself is unchanged.
typedef struct gavel_bust {
    uint64_t order_id;
    uint64_t cl_ord_id;
    uint64_t exec_id;
    // The fill's exec_id.
    uint64_t exec_ref_id;
    uint64_t trd_match_id;
    gavel_price last_px;
    gavel_qty last_qty;
    // What the bust has moved back in a funded instrument; otherwise null.
    const struct gavel_settlement *settlement;
    uint32_t symbol;
    uint32_t account;
    uint8_t side;
} gavel_bust;

// OrderCancelReject.
typedef struct gavel_cancel_reject {
    uint64_t cl_ord_id;
    uint64_t orig_cl_ord_id;
    uint64_t order_id;
    uint64_t receive_time_ns;
    // A GAVEL_CANCEL_REJECT_ code.
    uint8_t reason;
    uint8_t ord_status;
    bool answers_replace;
} gavel_cancel_reject;

// BusinessMessageReject.
typedef struct gavel_business_reject {
    // The request's sequence number.
    uint64_t ref_seq;
    // The request's cl_ord_id or request_id.
    uint64_t ref_id;
    // The FIX tag of the field at fault, or 0.
    uint32_t ref_tag;
    // The request's template in the schema.
    uint16_t ref_template;
    // A GAVEL_BUSINESS_REJECT_ code.
    uint8_t reason;
} gavel_business_reject;

// OrderMassActionReport.
typedef struct gavel_mass_cancel {
    uint64_t request_id;
    // The orders that were cancelled.
    uint32_t total_affected;
    bool is_rejected;
    // A GAVEL_MASS_CANCEL_REJECT_ code.
    uint8_t reason;
} gavel_mass_cancel;

// Consecutive numbers.
typedef struct gavel_range {
    uint64_t first;
    uint64_t count;
} gavel_range;

// The displayed quantity at one price.
typedef struct gavel_level {
    gavel_price price;
    gavel_qty qty;
} gavel_level;

// The top of a book, with the best prices first.
typedef struct gavel_depth {
    uint64_t request_id;
    const struct gavel_level *bids;
    const struct gavel_level *asks;
    uint32_t bid_count;
    uint32_t ask_count;
    uint32_t symbol;
} gavel_depth;

// The tick of the prices from one up to the next row's. A negative price has the tick of its
// absolute value.
typedef struct gavel_tick_row {
    gavel_price from;
    gavel_price tick;
} gavel_tick_row;

// Fee rates in billionths of a fill's value. A negative rate is a rebate.
typedef struct gavel_fees {
    int32_t maker;
    int32_t taker;
    int32_t auction;
} gavel_fees;

// SecurityDefinition.
typedef struct gavel_instrument {
    uint32_t symbol;
    // For the mark of a request.
    uint32_t mark;
    // The tick, unless there are tick rows.
    gavel_price tick;
    gavel_price price_min;
    gavel_price price_max;
    // How far a market order may trade from the best price; 0 for any distance.
    gavel_price protection;
    gavel_qty lot;
    gavel_qty qty_min;
    gavel_qty qty_max;
    // The least value of an order, in units of 10^-9 of the currency.
    uint64_t value_min;
    // The contract's multiplier in units of 10^-9; 0 for one.
    uint64_t multiplier;
    // When the instrument closes for good, in nanoseconds since 1970 (UTC); 0 for never.
    uint64_t expire_time_ns;
    const struct gavel_tick_row *tick_rows;
    uint32_t tick_row_count;
    // The fees and the assets are 0 unless the instrument is funded.
    struct gavel_fees fees;
    struct gavel_asset base;
    struct gavel_asset quote;
    char name[33];
    char currency[9];
    // The decimals of the instrument's quantities.
    uint8_t qty_scale;
    // A GAVEL_STP_ code.
    uint8_t stp;
    // A GAVEL_PHASE_ code.
    uint8_t phase;
    // A GAVEL_LISTING_ code.
    uint8_t listing;
} gavel_instrument;

// SecurityStatus. A price that the instrument does not have is GAVEL_PRICE_NULL.
typedef struct gavel_instrument_status {
    // An order with a price outside the band is rejected.
    gavel_price band_low;
    gavel_price band_high;
    // The prices at which the instrument can trade now without leaving a price range.
    gavel_price range_low;
    gavel_price range_high;
    gavel_price reference;
    gavel_price last;
    uint32_t symbol;
    // A GAVEL_PHASE_ code.
    uint8_t phase;
    // A GAVEL_AUCTION_CAUSE_ code.
    uint8_t auction_cause;
} gavel_instrument_status;

// The end of a list, or of one of its pages.
typedef struct gavel_list_end {
    uint64_t request_id;
    // Asks for the next page; 0 if the list is complete.
    uint64_t cursor;
    // In GAVEL_EVENT_FILLS_END: the node lacks some of the day's trades.
    bool has_gap;
} gavel_list_end;

// A live order of one of the firm's sessions.
typedef struct gavel_open_order {
    uint8_t session[16];
    uint64_t order_id;
    uint64_t cl_ord_id;
    gavel_price price;
    gavel_qty qty;
    gavel_qty leaves_qty;
    // GAVEL_PRICE_NULL unless the order waits for its trigger.
    gavel_price stop_px;
    gavel_qty display_qty;
    uint64_t expire_time_ns;
    uint64_t stp_id;
    uint32_t symbol;
    uint32_t account;
    uint8_t side;
    uint8_t time_in_force;
    uint8_t exec_inst;
    uint8_t stp;
    uint8_t qty_scale;
} gavel_open_order;

// What an account has of an asset.
typedef struct gavel_balance {
    // 0 in the news of a change.
    uint64_t request_id;
    // Negative if the account owes.
    struct gavel_money available;
    // What live orders and reserved withdrawals hold.
    struct gavel_money held;
    struct gavel_asset asset;
    uint32_t account;
} gavel_balance;

// The risk limits of a session, an account or a firm in one instrument. 0 is no limit.
typedef struct gavel_party_limits {
    gavel_qty qty_max;
    // The largest value of one order, in units of 10^-9 of the currency.
    uint64_t value_max;
    gavel_qty position_max;
    // The furthest price from the last trade.
    gavel_price collar;
    // The most live orders in all instruments.
    uint32_t orders_max;
    uint32_t rate_per_s;
    uint32_t rate_burst;
    // An order is rejected if an equal one was entered within this time.
    uint32_t duplicate_ms;
    // A kill switch is on, or order entry is stopped.
    bool is_blocked;
} gavel_party_limits;

// LimitsReport: the limits that an order must all meet, and its fee rates. No pointer is null.
typedef struct gavel_limits {
    uint64_t request_id;
    const struct gavel_party_limits *of_session;
    const struct gavel_party_limits *of_account;
    const struct gavel_party_limits *of_firm;
    uint32_t symbol;
    uint32_t account;
    struct gavel_fees fees;
} gavel_limits;

// TradeCaptureReport: a fill of any of the firm's sessions.
typedef struct gavel_past_fill {
    uint64_t request_id;
    uint8_t session[16];
    uint64_t order_id;
    uint64_t cl_ord_id;
    uint64_t exec_id;
    uint64_t trd_match_id;
    uint64_t time_ns;
    gavel_price price;
    gavel_qty qty;
    struct gavel_money fee;
    struct gavel_asset fee_asset;
    uint32_t symbol;
    uint32_t account;
    uint8_t qty_scale;
    uint8_t side;
    bool is_aggressor;
    bool is_busted;
} gavel_past_fill;

// How a session was established.
typedef struct gavel_established {
    // The sequence number of the next request.
    uint64_t next_seq;
    // The requests that the client sends again, because the venue has not seen them.
    uint64_t resent;
    // The reports that the client has missed. They come before any newer one.
    uint64_t missing;
    uint32_t keepalive_ms;
} gavel_established;

// Why a connection is gone.
typedef struct gavel_disconnected {
    // The beginning of whole_text.
    char text[160];
    // Connecting again would not help, and gavel_client_next returns GAVEL_ERROR_FATAL.
    bool is_fatal;
    // The reason and its remedy, for people.
    const char *whole_text;
} gavel_disconnected;

// A request whose answer a rollback has undone. The client does not send it again.
typedef struct gavel_lost_request {
    uint64_t seq;
    // Its cl_ord_id or request_id.
    uint64_t id;
    // The number of the report that answered it.
    uint64_t report;
} gavel_lost_request;

// What a rollback has lost. Undo every report whose number is above surviving_report. Those that
// the venue still has are delivered again.
typedef struct gavel_rollback {
    uint64_t surviving_report;
    // The last report that was delivered. If it equals surviving_report, the list of lost
    // requests replaces all such lists since the last GAVEL_EVENT_ESTABLISHED.
    uint64_t last_report;
    // Oldest first.
    const struct gavel_lost_request *lost;
    uint64_t lost_count;
    // If false, older requests may be lost too.
    bool is_complete;
} gavel_rollback;

// Consecutive requests whose sequence numbers have changed.
typedef struct gavel_renumbered {
    uint64_t old_first;
    uint64_t new_first;
    uint64_t count;
} gavel_renumbered;

// An entry of a mass quote with a refused side, which has no quote now.
typedef struct gavel_rejected_entry {
    // The entry's index in its mass quote.
    uint8_t position;
    // A GAVEL_QUOTE_REJECT_ code, as is ask_reason.
    uint8_t bid_reason;
    uint8_t ask_reason;
} gavel_rejected_entry;

// MassQuoteAck.
typedef struct gavel_mass_quote_ack {
    uint64_t quote_id;
    uint64_t receive_time_ns;
    const struct gavel_rejected_entry *rejected;
    uint32_t rejected_count;
    uint32_t account;
    // The number of the account's trip, if its protection is tripped now; otherwise 0.
    uint32_t trip;
} gavel_mass_quote_ack;

// How much of an account's quotes may trade within a window of time. 0 is no limit. This struct
// never grows.
typedef struct gavel_protection_limits {
    // The limit on bought plus sold, in millionths of a whole unit.
    uint64_t volume_max;
    // The limit on the difference of bought and sold, in millionths of a whole unit.
    uint64_t net_max;
    uint32_t fills_max;
    uint32_t window_ms;
} gavel_protection_limits;

// ProtectionReport: the state of an account's market-maker protection.
typedef struct gavel_protection {
    // 0 in the news of a trip.
    uint64_t request_id;
    // The limits in force: the tighter of the firm's and the venue's.
    struct gavel_protection_limits limits;
    struct gavel_protection_limits of_venue;
    uint32_t account;
    // The number of the latest trip; 0 if there was none.
    uint32_t trip;
    // In the news of a trip: the quotes and orders that it has cancelled.
    uint32_t total_affected;
    // A GAVEL_TRIP_CAUSE_ code, which is not 0 from a trip until its reset.
    uint8_t cause;
    // The request has changed nothing: its limits or its trip are wrong, or the venue has no room.
    bool is_rejected;
} gavel_protection;

// The contents of an event. A later library may add members, and fields at the end of each.
typedef union gavel_event_body {
    struct gavel_execution execution;
    struct gavel_bust bust;
    struct gavel_cancel_reject cancel_reject;
    struct gavel_business_reject business_reject;
    struct gavel_mass_cancel mass_cancel;
    struct gavel_range range;
    struct gavel_depth depth;
    struct gavel_instrument instrument;
    struct gavel_instrument_status instrument_status;
    struct gavel_list_end list_end;
    struct gavel_open_order open_order;
    struct gavel_balance balance;
    struct gavel_limits limits;
    struct gavel_past_fill past_fill;
    struct gavel_established established;
    struct gavel_disconnected disconnected;
    struct gavel_rollback rollback;
    struct gavel_renumbered renumbered;
    struct gavel_mass_quote_ack mass_quote_ack;
    struct gavel_protection protection;
} gavel_event_body;

// Something that a session has heard.
typedef struct gavel_event {
    // A GAVEL_EVENT_ code, which says what member of the body is set.
    uint32_t kind;
    // The GAVEL_ACK_RULE_ code that a report about an order has met; 0 in other events.
    uint8_t ack_rule;
    // A report's number in its session. Each comes once, in order, and without a gap, except
    // after a rollback or lost history. It is 0 in events that are no reports.
    uint64_t number;
    // When the venue made the report, in nanoseconds since 1970 (UTC).
    uint64_t time_ns;
    union gavel_event_body body;
} gavel_event;

// What a client is doing. Begin with GAVEL_INIT(gavel_state).
typedef struct gavel_state {
    uint32_t size;
    // The socket of the session, for socket options; -1 without one. It changes in a failover.
    // The library owns it.
    int socket;
    uint8_t session[16];
    // The requests that wait for their answers.
    uint64_t in_flight;
    // The requests that the client would take now.
    uint64_t room;
    // The reports that are known to exist, and have not arrived yet.
    uint64_t missing;
    // The node that the client is connected to, or has tried last.
    char address[64];
    uint8_t is_established;
    // A rollback waits for gavel_client_confirm_rollback.
    uint8_t is_rolled_back;
    // The venue has confirmed gavel_client_finish.
    uint8_t is_finished;
    uint8_t reserved[5];
    // The venue's fingerprint, as 64 hex digits; empty in plain text, and without a connection.
    char fingerprint[72];
} gavel_state;

// Where one channel of the feed is; `gavel feed show` lists that. Begin with
// GAVEL_FEED_CONFIG_INIT. Each text is a list with commas. The library keeps no pointer.
typedef struct gavel_feed_config {
    uint32_t size;
    // GAVEL_API_VERSION.
    uint32_t api_version;
    // The lines, as "239.195.0.1:9030,239.195.0.2:9031".
    const char *lines;
    // Each node's re-request server, as HOST:PORT.
    const char *rerequest;
    // Each node's GLIMPSE server, as HOST:PORT.
    const char *glimpse;
    // This host's address on each line's network. Default: the one that reaches GLIMPSE.
    const char *interfaces;
    // The senders of source-specific groups, or null.
    const char *sources;
    // A GAVEL_CHANNEL_ code.
    uint32_t channel;
    // If not 0, each session is read from its first message, and a loss is an error.
    uint32_t is_whole;
} gavel_feed_config;

// A level of a book after a message. A qty of 0 means that the level is gone.
typedef struct gavel_level_change {
    gavel_price price;
    gavel_qty qty;
    uint8_t side;
} gavel_level_change;

// A message of the feed, or news of the subscriber. Fields that its kind does not use are 0.
typedef struct gavel_feed_event {
    // A GAVEL_FEED_ code.
    uint32_t kind;
    // The stock locate in ITCH, and the SecurityID on the wide channel.
    uint32_t instrument;
    // The message's sequence number; 0 in a snapshot.
    uint64_t number;
    // In ITCH since the session's midnight, and on the wide channel since 1970 (UTC).
    uint64_t time_ns;
    uint64_t order_ref;
    uint64_t new_order_ref;
    uint64_t trd_match_id;
    gavel_price price;
    gavel_qty qty;
    gavel_qty surplus;
    // The levels that the message has changed, of which change_count are set.
    struct gavel_level_change changes[2];
    uint8_t change_count;
    uint8_t side;
    uint8_t code;
    // The decimals of the instrument's quantities.
    uint8_t qty_scale;
    // Price and qty are those of a trade that counts in the instrument's volume.
    bool is_trade;
    char text[33];
} gavel_feed_event;

// The live orders that fit all fields; a field that is 0 fits any order. Begin with
// GAVEL_INIT(gavel_selection).
typedef struct gavel_selection {
    uint32_t size;
    // Counts if it is not 0, or if has_symbol is set.
    uint32_t symbol;
    // The id of this request, which is not 0.
    uint64_t request_id;
    uint32_t account;
    uint8_t side;
    uint8_t has_symbol;
    uint8_t reserved[2];
    // Only for the orders of the whole firm.
    uint64_t order_id;
    // Only for the orders of the whole firm.
    uint64_t cl_ord_id;
} gavel_selection;

// The bid or the ask of an entry.
typedef struct gavel_quote_side {
    gavel_price price;
    // The quantity that shall rest. 0 cancels the quote, and GAVEL_QUOTE_LEFT_OUT keeps it.
    gavel_qty size;
} gavel_quote_side;

// The quotes in one instrument. This struct never grows.
typedef struct gavel_quote_entry {
    struct gavel_quote_side bid;
    struct gavel_quote_side ask;
    uint32_t symbol;
    // A gavel_instrument's mark, or 0.
    uint32_t mark;
} gavel_quote_entry;

// MassQuote. Begin with GAVEL_INIT(gavel_mass_quote).
typedef struct gavel_mass_quote {
    uint32_t size;
    // Default: the firm's default account.
    uint32_t account;
    // The id of this request, which is not 0.
    uint64_t quote_id;
    const struct gavel_quote_entry *entries;
    uint32_t entry_count;
    // A set of GAVEL_QUOTE_OPTION_ bits.
    uint32_t options;
} gavel_mass_quote;

// ProtectionRequest. Begin with GAVEL_INIT(gavel_protection_request).
typedef struct gavel_protection_request {
    uint32_t size;
    // Default: the firm's default account.
    uint32_t account;
    // Not 0.
    uint64_t request_id;
    // For GAVEL_PROTECTION_ACTION_SET.
    struct gavel_protection_limits limits;
    // For GAVEL_PROTECTION_ACTION_RESET: the number of the trip that is to end.
    uint32_t trip;
    // A GAVEL_PROTECTION_ACTION_ code.
    uint8_t action;
    uint8_t reserved[3];
} gavel_protection_request;

// NewOrderSingle. Begin with GAVEL_INIT(gavel_order); a field that is 0 is not used.
typedef struct gavel_order {
    uint32_t size;
    // SecurityID.
    uint32_t symbol;
    // Not 0, and unique among the session's live orders.
    uint64_t cl_ord_id;
    // The limit of a limit or stop-limit order, in which 0 is a price too.
    gavel_price price;
    gavel_qty qty;
    // A GAVEL_SIDE_ code.
    uint8_t side;
    // A GAVEL_ORD_TYPE_ code. Default: limit.
    uint8_t ord_type;
    // A GAVEL_TIME_IN_FORCE_ code. Default: day.
    uint8_t time_in_force;
    // A GAVEL_STP_ code.
    uint8_t stp;
    // Default: the firm's default account.
    uint32_t account;
    // The order trades only if this much can trade at once.
    gavel_qty min_qty;
    // Makes the order an iceberg that displays this much.
    gavel_qty display_qty;
    // The trigger of a stop or stop-limit order, in which 0 is a price too.
    gavel_price stop_px;
    // When a good-till-date order ends, in nanoseconds since 1970 (UTC).
    uint64_t expire_time_ns;
    // The owner for self-trade prevention, in place of the account or the session.
    uint64_t stp_id;
    // The most that a market order may spend, in units of 10^-9 of the currency.
    uint64_t cash_order_qty;
    // A gavel_instrument's mark. The venue then checks that name and scale are still the same.
    uint32_t mark;
    // A set of GAVEL_EXEC_INST_ bits.
    uint32_t exec_inst;
} gavel_order;

// OrderCancelRequest. Begin with GAVEL_INIT(gavel_cancel).
typedef struct gavel_cancel {
    uint32_t size;
    uint32_t symbol;
    // The id of this request.
    uint64_t cl_ord_id;
    // Names the order, unless order_id does.
    uint64_t orig_cl_ord_id;
    uint64_t order_id;
    uint8_t side;
    uint8_t reserved[7];
} gavel_cancel;

// OrderCancelReplaceRequest. Begin with GAVEL_INIT(gavel_replace).
typedef struct gavel_replace {
    uint32_t size;
    uint32_t symbol;
    // The order's new id.
    uint64_t cl_ord_id;
    // Names the order, unless order_id does.
    uint64_t orig_cl_ord_id;
    uint64_t order_id;
    // GAVEL_PRICE_NULL for an order without a limit.
    gavel_price price;
    // The new total, which includes what has been filled.
    gavel_qty qty;
    // The new trigger of a stop order. It counts if it is not 0, or if has_stop_px is set.
    gavel_price stop_px;
    uint8_t side;
    // A GAVEL_TIME_IN_FORCE_ code, which is required: the order has it from then on.
    uint8_t time_in_force;
    // GAVEL_EXEC_INST_REQUEUE or 0.
    uint8_t exec_inst;
    uint8_t has_stop_px;
    uint32_t mark;
} gavel_replace;

// OrderReduceRequest, which keeps the order's id and its time priority. Begin with
// GAVEL_INIT(gavel_reduce).
typedef struct gavel_reduce {
    uint32_t size;
    uint32_t symbol;
    // The id of this request.
    uint64_t cl_ord_id;
    // Names the order, unless order_id does.
    uint64_t orig_cl_ord_id;
    uint64_t order_id;
    // The quantity to remove.
    gavel_qty by;
    uint8_t side;
    uint8_t reserved[3];
    uint32_t mark;
} gavel_reduce;

// OrderStatusRequest. Begin with GAVEL_INIT(gavel_status_request).
typedef struct gavel_status_request {
    uint32_t size;
    uint32_t symbol;
    // Names an order of this session, unless order_id names any of the firm's.
    uint64_t cl_ord_id;
    uint64_t order_id;
    uint8_t side;
    uint8_t reserved[7];
} gavel_status_request;

// No price, as in the report of a market order.
#define GAVEL_PRICE_NULL 9223372036854775807

#define GAVEL_OK 0

// A pointer is null, or a value is not one of its type. Nothing was done.
#define GAVEL_ERROR_ARGUMENT -1

// Too many requests wait for their answers. Take events, and try again.
#define GAVEL_ERROR_FULL -2

// The session has never been established. Wait for GAVEL_EVENT_ESTABLISHED.
#define GAVEL_ERROR_NOT_ESTABLISHED -3

// The client takes no request: from a rollback until it is established again, or for good.
#define GAVEL_ERROR_HALTED -4

// The call does not fit the client's state, such as a request after gavel_client_finish.
#define GAVEL_ERROR_STATE -5

// The venue has refused or forgotten the session, or the feed cannot be followed. Close it.
#define GAVEL_ERROR_FATAL -6

// No session could be established for give_up_after_ms. The client sends nothing more.
#define GAVEL_ERROR_GAVE_UP -7

// A name cannot be resolved, a key file cannot be read, or the system has refused a resource.
#define GAVEL_ERROR_SYSTEM -8

// The program was built with a newer header, and needs a newer library.
#define GAVEL_ERROR_LIBRARY_TOO_OLD -9

// A bug in the library. The handle returns this status from now on, and can only be closed.
#define GAVEL_ERROR_INTERNAL -10

// The client was closed before all requests were answered. The venue may lack those.
#define GAVEL_ERROR_UNANSWERED -11

#ifdef __cplusplus
extern "C" {
#endif // __cplusplus

// Makes a client and allocates its memory. It may block to resolve names and to read the key.
// gavel_client_next then connects. The caller owns *client, which is null after an error, and
// frees it with gavel_client_close.
gavel_status gavel_client_open(const struct gavel_config *config, struct gavel_client **client);

// Waits up to a second for outstanding answers and up to another for the logout, drops all
// events, and frees the client whatever the status is. Null is allowed. In a child of fork it only
// frees the client, so that the parent keeps its session.
gavel_status gavel_client_close(struct gavel_client *client);

// Gives the next event, or null if there is none now. It never blocks. When no event is queued,
// it also connects, reads, and sends requests and heartbeats, so call it several times in each
// keep-alive interval. The library owns *event and all that it points to. They last until the
// client's next gavel_client_next or gavel_client_close, so a program can send meanwhile.
gavel_status gavel_client_next(struct gavel_client *client, const struct gavel_event **event);

// Sends the queued requests, as far as the socket takes them without blocking.
gavel_status gavel_client_flush(struct gavel_client *client);

// Sends the queued requests, and blocks until gavel_client_next is due, at most for timeout_ns.
gavel_status gavel_client_wait(struct gavel_client *client, uint64_t timeout_ns);

// Gives a descriptor for the program's own event loop. It becomes readable when
// gavel_client_next is due, and stays the same through failovers. The library owns it.
gavel_status gavel_client_descriptor(struct gavel_client *client, int *descriptor);

// Call this before each wait on the descriptor. It sends the queued requests, resets the
// descriptor, and says how long the program may wait before it calls gavel_client_next.
gavel_status gavel_client_prepare_wait(struct gavel_client *client, uint64_t *timeout_ns);

// Fills the caller's struct. The state may be ahead of the events that are still queued.
gavel_status gavel_client_state(struct gavel_client *client, struct gavel_state *state);

// Gives the position after the last event that the program has taken, for gavel_config.resume.
gavel_status gavel_client_checkpoint(struct gavel_client *client,
                                     struct gavel_checkpoint *checkpoint);

// Accepts the loss that GAVEL_EVENT_ROLLED_BACK has described. The client then connects again.
gavel_status gavel_client_confirm_rollback(struct gavel_client *client);

// Tells the venue that no request follows, so that it may forget the session once its orders
// have ended. GAVEL_EVENT_FINISHED follows the reports of all requests. Live orders stay.
gavel_status gavel_client_finish(struct gavel_client *client);

// Reads a number such as "-0.25" into units of 10^-decimals. It never rounds.
gavel_status gavel_decimal_parse(const char *number, uint8_t decimals, int64_t *units);

// Writes an amount with up to 18 decimals into the caller's buffer, without trailing zeros.
gavel_status gavel_money_format(struct gavel_money amount,
                                uint8_t decimals,
                                char *buffer,
                                size_t capacity);

// Writes a price into the caller's buffer, as in "100.25".
gavel_status gavel_price_format(gavel_price price, char *buffer, size_t capacity);

// Writes the name of the reason of a reject or a cancel into the caller's buffer, as in
// "PriceExceedsBand". An unknown code is written as a number. Other events give an empty text.
gavel_status gavel_event_reason(const struct gavel_event *event, char *buffer, size_t capacity);

// Joins the lines. It may block to resolve names. The caller owns *feed, which is null after an
// error, and frees it with gavel_feed_close.
gavel_status gavel_feed_open(const struct gavel_feed_config *config, struct gavel_feed **feed);

// Leaves the lines, and frees the subscriber. Null is allowed.
gavel_status gavel_feed_close(struct gavel_feed *feed);

// Gives the next event, or null if there is none now. It never blocks. The library owns *event,
// which lasts until the subscriber's next gavel_feed_next or gavel_feed_close.
gavel_status gavel_feed_next(struct gavel_feed *feed, const struct gavel_feed_event **event);

// Blocks until something has arrived, at most for timeout_ns.
gavel_status gavel_feed_wait(struct gavel_feed *feed, uint64_t timeout_ns);

// As gavel_client_descriptor. The library owns the descriptor.
gavel_status gavel_feed_descriptor(struct gavel_feed *feed, int *descriptor);

// As gavel_client_prepare_wait.
gavel_status gavel_feed_prepare_wait(struct gavel_feed *feed, uint64_t *timeout_ns);

// Says whether the books are current. If they are not, and the cause is known,
// gavel_last_error has it.
gavel_status gavel_feed_is_current(struct gavel_feed *feed, bool *is_current);

// Copies up to capacity levels of one side of a book into the caller's array, the best first, and
// writes their number to count. The books include the events that are still queued.
gavel_status gavel_feed_levels(struct gavel_feed *feed,
                               uint32_t instrument,
                               uint8_t side,
                               struct gavel_level *levels,
                               size_t capacity,
                               size_t *count);

// Asks for the instrument *symbol, or for all if symbol is null. Each gets a
// GAVEL_EVENT_INSTRUMENT, after a GAVEL_EVENT_INSTRUMENT_STATUS if with_status is set.
// GAVEL_EVENT_INSTRUMENTS_END follows them. Here and below, request_id is not 0.
gavel_status gavel_client_ask_instruments(struct gavel_client *client,
                                          uint64_t request_id,
                                          const uint32_t *symbol,
                                          uint8_t subscription,
                                          bool with_status,
                                          uint64_t *seq);

// Asks for the best 1 to 64 levels of each side of a book. The answer is GAVEL_EVENT_DEPTH.
gavel_status gavel_client_ask_depth(struct gavel_client *client,
                                    uint64_t request_id,
                                    uint32_t symbol,
                                    uint8_t levels,
                                    uint64_t *seq);

// Asks for the risk limits and fee rates of an account in an instrument. The account 0 is the
// firm's default one. The answer is GAVEL_EVENT_LIMITS.
gavel_status gavel_client_ask_limits(struct gavel_client *client,
                                     uint64_t request_id,
                                     uint32_t symbol,
                                     uint32_t account,
                                     uint64_t *seq);

// Asks for a page of the live orders of all of the firm's sessions. Each is a
// GAVEL_EVENT_OPEN_ORDER. The cursor is 0 at first, and then that of
// GAVEL_EVENT_OPEN_ORDERS_END, until that is 0.
gavel_status gavel_client_ask_open_orders(struct gavel_client *client,
                                          const struct gavel_selection *orders,
                                          uint64_t cursor,
                                          uint64_t *seq);

// Asks for a page of an account's balances, or with the account 0 for the firm's. Each is a
// GAVEL_EVENT_BALANCE. The cursor is 0 at first, and then that of GAVEL_EVENT_BALANCES_END,
// until that is 0.
gavel_status gavel_client_ask_balances(struct gavel_client *client,
                                       uint64_t request_id,
                                       uint32_t account,
                                       uint8_t subscription,
                                       uint64_t cursor,
                                       uint64_t *seq);

// Asks for the fills of all of the firm's sessions in this trading day. Each is a
// GAVEL_EVENT_PAST_FILL, and GAVEL_EVENT_FILLS_END follows them. Until then, another call
// returns GAVEL_ERROR_FULL. The library fetches the pages, and may allocate for them.
gavel_status gavel_client_ask_fills(struct gavel_client *client, uint64_t request_id);

// Queues a mass quote, and copies its entries. The answer is GAVEL_EVENT_MASS_QUOTE_ACK or
// GAVEL_EVENT_BUSINESS_REJECT. Quotes end with their connection. So this call fails between
// connections, and a mass quote that the venue has missed is answered by GAVEL_EVENT_NOT_APPLIED.
gavel_status gavel_client_mass_quote(struct gavel_client *client,
                                     const struct gavel_mass_quote *quote,
                                     uint64_t *seq);

// Cancels quotes of this session, and no other orders. It is answered like a mass cancel.
gavel_status gavel_client_cancel_quotes(struct gavel_client *client,
                                        const struct gavel_selection *quotes,
                                        uint64_t *seq);

// Reads, sets or resets an account's protection. The answer is GAVEL_EVENT_PROTECTION.
gavel_status gavel_client_ask_protection(struct gavel_client *client,
                                         const struct gavel_protection_request *request,
                                         uint64_t *seq);

// Turns the firm's own kill switch on, which cancels all of its orders and quotes, or off. The
// answer is GAVEL_EVENT_MASS_CANCEL.
gavel_status gavel_client_turn_kill_switch(struct gavel_client *client,
                                           uint64_t request_id,
                                           bool is_on,
                                           uint64_t *seq);

// Queues an order, which gavel_client_flush sends. Like every request, it neither blocks nor
// allocates, keeps no pointer, and writes the request's sequence number to seq unless that is
// null. The answer is GAVEL_EVENT_NEW, GAVEL_EVENT_REJECTED or GAVEL_EVENT_BUSINESS_REJECT.
gavel_status gavel_client_order(struct gavel_client *client,
                                const struct gavel_order *order,
                                uint64_t *seq);

// Queues a cancel. The answer is GAVEL_EVENT_CANCELED or GAVEL_EVENT_CANCEL_REJECT.
gavel_status gavel_client_cancel(struct gavel_client *client,
                                 const struct gavel_cancel *cancel,
                                 uint64_t *seq);

// Queues a replace. The answer is GAVEL_EVENT_REPLACED, GAVEL_EVENT_CANCEL_REJECT, or
// GAVEL_EVENT_CANCELED if nothing is left of the order.
gavel_status gavel_client_replace(struct gavel_client *client,
                                  const struct gavel_replace *replace,
                                  uint64_t *seq);

// Queues a reduce, which is answered like a replace.
gavel_status gavel_client_reduce(struct gavel_client *client,
                                 const struct gavel_reduce *reduce,
                                 uint64_t *seq);

// Asks for an order's state. The answer is GAVEL_EVENT_ORDER_STATUS.
gavel_status gavel_client_ask_status(struct gavel_client *client,
                                     const struct gavel_status_request *request,
                                     uint64_t *seq);

// Cancels orders of this session. GAVEL_EVENT_MASS_CANCEL follows their GAVEL_EVENT_CANCELED.
gavel_status gavel_client_mass_cancel(struct gavel_client *client,
                                      const struct gavel_selection *orders,
                                      uint64_t *seq);

// Cancels orders of all of the firm's sessions. The answer is GAVEL_EVENT_MASS_CANCEL, and each
// order's own session gets its GAVEL_EVENT_CANCELED.
gavel_status gavel_client_cancel_firm_orders(struct gavel_client *client,
                                             const struct gavel_selection *orders,
                                             uint64_t *seq);

// Explains the last error of the calling thread. The library owns the text, which is never null
// and lasts until the thread's next error.
const char *gavel_last_error(void);

// The release of Gavel that the library belongs to. The library owns the text, which lasts.
const char *gavel_version(void);

#ifdef __cplusplus
}  // extern "C"
#endif  // __cplusplus

#endif  /* GAVEL_H */
