"""The messages of the feed's wide channel.

generate.py writes this file from the schema. Do not edit it.
"""

from dataclasses import dataclass

from gavel.codec import (
    U8,
    U32,
    U64,
    Message,
    OptionalAmount,
    OptionalText8,
    OptionalU64,
    Price,
    Text32,
)
from gavel.messages.codes import CrossType, ImbalanceSide, Side, SystemEventCode, TradingState


@dataclass(frozen=True, slots=True, kw_only=True)
class FeedSystemEvent(Message):
    """A step of the session; ITCH S."""

    TEMPLATE = 200
    transact_time: U64
    security_id: U32
    system_event_code: SystemEventCode


@dataclass(frozen=True, slots=True, kw_only=True)
class FeedInstrument(Message):
    """Names an instrument; ITCH R."""

    TEMPLATE = 201
    transact_time: U64
    security_id: U32
    tick_increment: Price
    round_lot: U64
    qty_scale: U8
    symbol: Text32


@dataclass(frozen=True, slots=True, kw_only=True)
class FeedTradingAction(Message):
    """The state of an instrument; ITCH H."""

    TEMPLATE = 202
    transact_time: U64
    security_id: U32
    trading_state: TradingState


@dataclass(frozen=True, slots=True, kw_only=True)
class FeedOrderAdded(Message):
    """An order rests; ITCH A."""

    TEMPLATE = 203
    transact_time: U64
    security_id: U32
    order_ref: U64
    side: Side
    md_entry_size: U64
    md_entry_px: Price


@dataclass(frozen=True, slots=True, kw_only=True)
class FeedOrderExecuted(Message):
    """An order traded at its price; ITCH E."""

    TEMPLATE = 204
    transact_time: U64
    security_id: U32
    order_ref: U64
    last_qty: U64
    trd_match_id: U64


@dataclass(frozen=True, slots=True, kw_only=True)
class FeedOrderCrossed(Message):
    """An order traded in an auction; ITCH C."""

    TEMPLATE = 205
    transact_time: U64
    security_id: U32
    order_ref: U64
    last_qty: U64
    trd_match_id: U64
    last_px: Price


@dataclass(frozen=True, slots=True, kw_only=True)
class FeedOrderReduced(Message):
    """An order displays less; ITCH X."""

    TEMPLATE = 206
    transact_time: U64
    security_id: U32
    order_ref: U64
    reduced_qty: U64


@dataclass(frozen=True, slots=True, kw_only=True)
class FeedOrderDeleted(Message):
    """An order left the book; ITCH D."""

    TEMPLATE = 207
    transact_time: U64
    security_id: U32
    order_ref: U64


@dataclass(frozen=True, slots=True, kw_only=True)
class FeedOrderReplaced(Message):
    """An order lost its place; ITCH U."""

    TEMPLATE = 208
    transact_time: U64
    security_id: U32
    order_ref: U64
    new_order_ref: U64
    md_entry_size: U64
    md_entry_px: Price


@dataclass(frozen=True, slots=True, kw_only=True)
class FeedHiddenTrade(Message):
    """A hidden order traded; ITCH P."""

    TEMPLATE = 209
    transact_time: U64
    security_id: U32
    last_qty: U64
    last_px: Price
    trd_match_id: U64


@dataclass(frozen=True, slots=True, kw_only=True)
class FeedCross(Message):
    """The result of an auction; ITCH Q."""

    TEMPLATE = 210
    transact_time: U64
    security_id: U32
    last_qty: U64
    last_px: Price
    trd_match_id: U64
    cross_type: CrossType


@dataclass(frozen=True, slots=True, kw_only=True)
class FeedTradeBroken(Message):
    """A trade was busted; ITCH B."""

    TEMPLATE = 211
    transact_time: U64
    security_id: U32
    trd_match_id: U64


@dataclass(frozen=True, slots=True, kw_only=True)
class FeedImbalance(Message):
    """What an auction would do now; ITCH I."""

    TEMPLATE = 212
    transact_time: U64
    security_id: U32
    paired_qty: U64
    imbalance_qty: U64
    imbalance_side: ImbalanceSide
    indicative_px: Price
    cross_type: CrossType


@dataclass(frozen=True, slots=True, kw_only=True)
class FeedSnapshotEnd(Message):
    """Where to join the feed; GLIMPSE G."""

    TEMPLATE = 213
    transact_time: U64
    security_id: U32
    next_seq_no: U64


@dataclass(frozen=True, slots=True, kw_only=True)
class FeedContract(Message):
    """Follows each FeedInstrument that has a contract or a tick table."""

    TEMPLATE = 214
    transact_time: U64
    security_id: U32
    expire_time: OptionalU64 = None  # when the instrument closes for good
    # a value is price times quantity times this; null: 1
    contract_multiplier: OptionalAmount = None
    min_trade_vol: OptionalU64 = None  # the least quantity of an order
    min_trade_value: OptionalAmount = None  # the least value of an order
    currency: OptionalText8 = None  # of prices and values
    no_tick_rules: U8  # so many FeedTickRule follow


@dataclass(frozen=True, slots=True, kw_only=True)
class FeedTickRule(Message):
    """The next row of an instrument's tick table."""

    TEMPLATE = 215
    transact_time: U64
    security_id: U32
    start_tick_price_range: Price  # the tick holds for absolute prices from here to the next row's
    tick_increment: Price
