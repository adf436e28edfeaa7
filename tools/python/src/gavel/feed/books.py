"""Order-by-order books, and the trades, from the feed's messages.

A message is first turned into a `Change`, which alters nothing. Committing a change twice has the
effect of once, so a commit that an interrupt has cut short is simply repeated.
"""

import bisect
from collections.abc import Callable, Iterator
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
    """One trade, or an auction's total. The volume is their sum, less those that a bust names.

    The bust of an auction's trade takes the total back, and gives its parts as new `Trade`s.
    """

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

    def put(self, ref: int, price: Decimal, qty: int) -> None:
        """Sets an order's quantity; 0 removes the order."""
        if price not in self.queues:
            at = bisect.bisect_left(self.prices, price)
            self.queues[price], self.prices[at:at] = _Queue(0, {}), [price]
        queue = self.queues[price]
        queue.qty, queue.orders[ref] = queue.qty + qty - queue.orders.get(ref, 0), qty
        if not qty:
            del queue.orders[ref]
        if not queue.orders:
            at = bisect.bisect_left(self.prices, price)
            del self.queues[price], self.prices[at]

    def copy(self) -> "_Side":
        twin = _Side(self.is_bid)
        twin.queues = {price: _Queue(it.qty, it.orders.copy()) for price, it in self.queues.items()}
        twin.prices = self.prices.copy()
        return twin


# An order's reference, side, price and new quantity.
_Put = tuple[int, m.Side, Decimal, int]


class Book:
    """The displayed orders and the trading state of one instrument."""

    def __init__(self, instrument: m.FeedInstrument) -> None:
        self.instrument = instrument
        # Only the wide channel tells these, and only of an instrument that has them.
        self.contract: m.FeedContract | None = None
        self.tick_rules: tuple[m.FeedTickRule, ...] = ()
        self.clear()

    def clear(self) -> None:
        self.state = m.TradingState.HALTED
        self._sides = {side: _Side(side is m.Side.BUY) for side in (m.Side.BUY, m.Side.SELL)}
        self._orders: dict[int, tuple[m.Side, Decimal]] = {}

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
        puts, trade = self._plan(message)
        self._commit(message, puts)
        return trade

    def _plan(self, message: Message) -> tuple[list[_Put], Trade | None]:
        match message:
            case m.FeedOrderAdded():
                return [self._added(message.order_ref, message.side, message)], None
            case m.FeedOrderDeleted():
                return [self._taken(message.order_ref, None)], None
            case m.FeedOrderExecuted():
                _, side, price, _ = put = self._taken(message.order_ref, message.last_qty)
                aggressor = m.Side.SELL if side is m.Side.BUY else m.Side.BUY
                return [put], Trade(price, message.last_qty, message.trd_match_id, aggressor)
            case m.FeedOrderReplaced():
                _, side, _, _ = put = self._taken(message.order_ref, None)
                return [put, self._added(message.new_order_ref, side, message)], None
            case m.FeedOrderReduced():
                return [self._taken(message.order_ref, message.reduced_qty)], None
            case m.FeedOrderCrossed():
                return [self._taken(message.order_ref, message.last_qty)], None
            case m.FeedHiddenTrade() | m.FeedCross() if message.last_qty:
                return [], Trade(message.last_px, message.last_qty, message.trd_match_id, None)
        return [], None

    def _added(self, ref: int, side: m.Side, new: m.FeedOrderAdded | m.FeedOrderReplaced) -> _Put:
        if ref in self._orders:
            raise ContradictionError(f"order {ref} is added twice")
        return ref, side, new.md_entry_px, new.md_entry_size

    def _taken(self, ref: int, qty: int | None) -> _Put:
        if ref not in self._orders:
            raise ContradictionError(f"order {ref} is unknown")
        side, price = self._orders[ref]
        left = 0 if qty is None else self._sides[side].queues[price].orders[ref] - qty
        if left < 0:
            raise ContradictionError(f"order {ref} has less than {qty}")
        return ref, side, price, left

    def _commit(self, message: Message, puts: list[_Put]) -> None:
        for ref, side, price, qty in puts:
            self._sides[side].put(ref, price, qty)
            if qty:
                self._orders[ref] = side, price
            else:
                self._orders.pop(ref, None)
        if isinstance(message, m.FeedTradingAction):
            self.state = message.trading_state
        elif isinstance(message, m.FeedInstrument):
            self.instrument, self.contract, self.tick_rules = message, None, ()
        elif isinstance(message, m.FeedContract):
            self.contract = message
        elif isinstance(message, m.FeedTickRule) and message not in self.tick_rules:
            self.tick_rules += (message,)

    def _save(self) -> dict[str, object]:
        """Returns the book's attributes, and goes on with copies of them."""
        saved = vars(self).copy()
        self._sides = {side: half.copy() for side, half in self._sides.items()}
        self._orders = self._orders.copy()
        return saved


class Change(NamedTuple):
    message: Message
    book: Book | None
    puts: list[_Put]
    trade: Trade | None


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
        change = self.plan(message)
        self.commit(change)
        return change.book, change.trade

    def plan(self, message: Message) -> Change:
        security_id = getattr(message, "security_id", 0)
        book = self._by_id.get(security_id)
        if not book and isinstance(message, m.FeedInstrument):
            book = self._earlier.get(message.symbol) or Book(message)
        if book:
            return Change(message, book, *book._plan(message))
        if not isinstance(message, m.FeedSystemEvent):
            raise ContradictionError(f"instrument {security_id} is unknown")
        return Change(message, None, [], None)

    def commit(self, change: Change) -> None:
        message, book, puts, _ = change
        if not book:
            return
        if isinstance(message, m.FeedInstrument):
            self._by_id[message.security_id] = self.books[message.symbol] = book
            self._earlier.pop(message.symbol, None)
            if book.symbol != message.symbol and self.books.get(book.symbol) is book:
                del self.books[book.symbol]
        book._commit(message, puts)

    def save(self) -> Callable[[], None]:
        """Returns a function that puts all books back as they are now."""
        books, by_id = self.books.copy(), self._by_id.copy()
        saved = {book: book._save() for book in by_id.values()}

        def restore() -> None:
            self.clear()
            self.books.update(books)
            self._by_id.update(by_id)
            self._earlier = {name: it for name, it in self._earlier.items() if it not in saved}
            for book, attributes in saved.items():
                vars(book).update(attributes)

        return restore
