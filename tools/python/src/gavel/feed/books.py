"""Order-by-order books, and the trades, from the feed's messages."""

import bisect
from collections.abc import Iterator
from dataclasses import dataclass
from decimal import Decimal
from typing import NamedTuple

from gavel import messages as m
from gavel.codec import Message


class ContradictionError(ValueError):
    """A message that cannot follow from those before it."""


class Level(NamedTuple):
    price: Decimal
    qty: int  # displayed
    orders: int


class RestingOrder(NamedTuple):
    ref: int
    price: Decimal
    qty: int  # displayed


class Trade(NamedTuple):
    """One trade, or an auction's total. Summing `qty` counts all traded volume exactly once."""

    price: Decimal
    qty: int
    match_id: int
    aggressor: m.Side | None  # None for a hidden order's trade, and for an auction


@dataclass(slots=True)
class _Queue:
    qty: int
    # Each order's quantity by its order reference, in time priority.
    orders: dict[int, int]


class _Side:
    def __init__(self, is_bid: bool) -> None:
        self.is_bid = is_bid
        self.queues: dict[Decimal, _Queue] = {}
        self.prices: list[Decimal] = []  # ascending

    def best_first(self) -> Iterator[Decimal]:
        return reversed(self.prices) if self.is_bid else iter(self.prices)

    def levels(self, depth: int | None) -> list[Level]:
        count = len(self.prices) if depth is None else depth
        best = (price for _, price in zip(range(count), self.best_first(), strict=False))
        return [Level(p, self.queues[p].qty, len(self.queues[p].orders)) for p in best]

    def add(self, ref: int, price: Decimal, qty: int) -> None:
        if price not in self.queues:
            self.queues[price] = _Queue(0, {})
            bisect.insort(self.prices, price)
        queue = self.queues[price]
        queue.qty += qty
        queue.orders[ref] = qty

    def take(self, ref: int, price: Decimal, qty: int | None) -> int:
        """Takes `qty`, or all, from an order. Returns what is left of it."""
        queue = self.queues[price]
        left = 0 if qty is None else queue.orders[ref] - qty
        if left < 0:
            raise ContradictionError(f"order {ref} has less than {qty}")
        queue.qty -= queue.orders[ref] - left
        queue.orders[ref] = left
        if not left:
            del queue.orders[ref]
        if not queue.orders:
            del self.queues[price], self.prices[bisect.bisect_left(self.prices, price)]
        return left


class Book:
    """The displayed orders and the trading state of one instrument."""

    def __init__(self, instrument: m.FeedInstrument) -> None:
        self.instrument = instrument
        self.clear()

    def clear(self) -> None:
        self.state = m.TradingState.HALTED
        self._sides = {side: _Side(side is m.Side.BUY) for side in (m.Side.BUY, m.Side.SELL)}
        self._orders: dict[int, tuple[_Side, Decimal]] = {}

    def __repr__(self) -> str:
        return f"Book({self.symbol!r}, {self.state!r}, bids={self.bids(1)}, asks={self.asks(1)})"

    @property
    def symbol(self) -> str:
        return self.instrument.symbol

    def bids(self, depth: int | None = None) -> list[Level]:
        """The best `depth` levels, or all, best first."""
        return self._sides[m.Side.BUY].levels(depth)

    def asks(self, depth: int | None = None) -> list[Level]:
        """The best `depth` levels, or all, best first."""
        return self._sides[m.Side.SELL].levels(depth)

    def orders(self, side: m.Side) -> list[RestingOrder]:
        """The orders of a side, in the order in which they trade."""
        half = self._sides[side]
        queues = ((price, half.queues[price].orders) for price in half.best_first())
        return [RestingOrder(ref, price, qty) for price, at in queues for ref, qty in at.items()]

    def apply(self, message: Message) -> Trade | None:
        match message:
            case m.FeedOrderAdded():
                side = self._sides[message.side]
                self._add(message.order_ref, side, message.md_entry_px, message.md_entry_size)
            case m.FeedOrderDeleted():
                self._take(message.order_ref, None)
            case m.FeedOrderExecuted():
                side, price = self._take(message.order_ref, message.last_qty)
                aggressor = m.Side.SELL if side.is_bid else m.Side.BUY
                return Trade(price, message.last_qty, message.trd_match_id, aggressor)
            case m.FeedOrderReplaced():
                side, _ = self._take(message.order_ref, None)
                self._add(message.new_order_ref, side, message.md_entry_px, message.md_entry_size)
            case m.FeedOrderReduced():
                self._take(message.order_ref, message.reduced_qty)
            case m.FeedOrderCrossed():
                self._take(message.order_ref, message.last_qty)
            case m.FeedHiddenTrade() | m.FeedCross() if message.last_qty:
                return Trade(message.last_px, message.last_qty, message.trd_match_id, None)
            case m.FeedTradingAction():
                self.state = message.trading_state
            case m.FeedInstrument():
                self.instrument = message
        return None

    def _add(self, ref: int, side: _Side, price: Decimal, qty: int) -> None:
        if ref in self._orders:
            raise ContradictionError(f"order {ref} is added twice")
        self._orders[ref] = side, price
        side.add(ref, price, qty)

    def _take(self, ref: int, qty: int | None) -> tuple[_Side, Decimal]:
        if ref not in self._orders:
            raise ContradictionError(f"order {ref} is unknown")
        side, price = self._orders[ref]
        if not side.take(ref, price, qty):
            del self._orders[ref]
        return side, price


class Market:
    """The books of one channel."""

    def __init__(self) -> None:
        self.books: dict[str, Book] = {}
        self._by_id: dict[int, Book] = {}
        # The books from before the last snapshot, which the application may still hold.
        self._earlier: dict[str, Book] = {}

    def clear(self) -> None:
        """Empties all books. A symbol that is announced again gets the same `Book`."""
        for book in self.books.values():
            book.clear()
        self._earlier.update(self.books)
        self.books.clear()
        self._by_id.clear()

    def apply(self, message: Message) -> tuple[Book | None, Trade | None]:
        """Applies a message. Returns the book that it concerns, and its trade if it has one."""
        security_id = getattr(message, "security_id", 0)
        book = self._by_id.get(security_id)
        if isinstance(message, m.FeedInstrument):
            if book and self.books.get(book.symbol) is book:
                del self.books[book.symbol]
            book = book or self._earlier.pop(message.symbol, None) or Book(message)
            self._by_id[security_id] = self.books[message.symbol] = book
        if book:
            return book, book.apply(message)
        if not isinstance(message, m.FeedSystemEvent):
            raise ContradictionError(f"instrument {security_id} is unknown")
        return None, None
