"""Decodes ITCH 5.0 into the message classes of the feed's other channel, the *wide* one (SBE).

So one set of classes serves both channels. Some fields differ, because ITCH carries less:
`security_id` is ITCH's Stock Locate, `transact_time` counts from the feed's midnight, and an
instrument's `tick_increment` and `qty_scale` are 0.
"""

import functools
import struct
from collections.abc import Callable
from decimal import Decimal
from typing import Any

from gavel import messages as m
from gavel.codec import DecodeError, Message, to_decimal

PRICE_DECIMALS = 4
# Type, locate, tracking number, and the six bytes of the time.
_HEADER = struct.Struct(">cH2x6s")
_SIDES = {b"B": m.Side.BUY, b"S": m.Side.SELL}
_STATES = {b"T": m.TradingState.TRADING, b"Q": m.TradingState.CALL}
# The reasons that refine ITCH's trading state H (halted). With any other it is a plain halt.
_REASONS = {b"    ": m.TradingState.CLOSED, b"D   ": m.TradingState.DELISTED}


@functools.lru_cache(maxsize=4096)
def _price(raw: int) -> Decimal:
    return to_decimal(raw, PRICE_DECIMALS)


def _state(raw: bytes) -> m.TradingState:
    """Reads a trading state from ITCH's state letter, reserved byte and reason."""
    return _STATES.get(raw[:1]) or _REASONS.get(raw[2:], m.TradingState.HALTED)


def _letter(enum: Callable[[str], object]) -> Callable[[bytes], object]:
    return lambda raw: enum(raw.decode("latin-1"))


# How the fields that are not plain integers are read.
_READERS: dict[str, Callable[[Any], object]] = {
    "symbol": lambda raw: raw.decode("ascii", "replace").rstrip(),
    "side": _SIDES.__getitem__,
    "trading_state": _state,
    "system_event_code": _letter(m.SystemEventCode),
    "cross_type": _letter(m.CrossType),
    "imbalance_side": _letter(m.ImbalanceSide),
    "md_entry_px": _price,
    "last_px": _price,
    "indicative_px": _price,
}


class _Type:
    """One type of message: its class, the bytes after the header, and the fields in them."""

    def __init__(self, kind: type[Message], layout: str, names: str, **fixed: object) -> None:
        self.kind = kind
        self.struct = struct.Struct(f">{layout}")
        self.names = names.split()
        self.readers = [(name, _READERS[name]) for name in self.names if name in _READERS]
        self.fixed = fixed


_TYPES = {
    b"S": _Type(m.FeedSystemEvent, "c", "system_event_code"),
    b"R": _Type(
        m.FeedInstrument, "8s2xI14x", "symbol round_lot", tick_increment=Decimal(0), qty_scale=0
    ),
    b"H": _Type(m.FeedTradingAction, "8x6s", "trading_state"),
    b"A": _Type(m.FeedOrderAdded, "QcI8xI", "order_ref side md_entry_size md_entry_px"),
    b"E": _Type(m.FeedOrderExecuted, "QIQ", "order_ref last_qty trd_match_id"),
    b"C": _Type(m.FeedOrderCrossed, "QIQxI", "order_ref last_qty trd_match_id last_px"),
    b"X": _Type(m.FeedOrderReduced, "QI", "order_ref reduced_qty"),
    b"D": _Type(m.FeedOrderDeleted, "Q", "order_ref"),
    b"U": _Type(m.FeedOrderReplaced, "QQII", "order_ref new_order_ref md_entry_size md_entry_px"),
    b"P": _Type(m.FeedHiddenTrade, "9xI8xIQ", "last_qty last_px trd_match_id"),
    b"Q": _Type(m.FeedCross, "Q8xIQc", "last_qty last_px trd_match_id cross_type"),
    b"B": _Type(m.FeedTradeBroken, "Q", "trd_match_id"),
    b"I": _Type(
        m.FeedImbalance,
        "QQc16xIcx",
        "paired_qty imbalance_qty imbalance_side indicative_px cross_type",
    ),
}


def decode(raw: bytes) -> Message:
    if raw[:1] == b"G" and raw[1:].strip().isdigit():
        return m.FeedSnapshotEnd(transact_time=0, security_id=0, next_seq_no=int(raw[1:]))
    kind = _TYPES.get(raw[:1])
    if kind is None or len(raw) != _HEADER.size + kind.struct.size:
        raise DecodeError(f"{raw[:12]!r} does not begin an ITCH message of {len(raw)} bytes")
    _, locate, time = _HEADER.unpack_from(raw)
    fields = dict(zip(kind.names, kind.struct.unpack_from(raw, _HEADER.size), strict=True))
    try:
        for name, read in kind.readers:
            fields[name] = read(fields[name])
    except KeyError as error:
        raise DecodeError(f"{error} is not a side") from None
    fields.update(kind.fixed, transact_time=int.from_bytes(time, "big"), security_id=locate)
    return kind.kind(**fields)
