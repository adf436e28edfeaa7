#!/usr/bin/env python3
"""Writes a made-up trading day for `gavel lab replay`: script.csv, and book.csv with five levels.

The expected fills and books come from the small price-time book in this file, which shares nothing
with Gavel's. The same seed gives the same day.
"""

import argparse
import dataclasses
import pathlib
import random
from collections.abc import Iterator

LEVELS = 5
# Prices are in units of $0.0001. The tick is a cent, and the day begins at $100.
TICK = 100
FIRST_PRICE = 1_000_000
# The book holds about this many orders.
USUAL_ORDERS = 200
OTHER = {"B": "S", "S": "B"}
# Sorting by price times this sign puts the best price of a side first.
SIGN = {"B": -1, "S": 1}


@dataclasses.dataclass
class Order:
    id: int
    side: str
    price: int
    qty: int


class Book:
    """The resting orders, oldest first."""

    def __init__(self) -> None:
        self.orders: list[Order] = []

    def queue(self, side: str) -> list[Order]:
        """One side's orders in the order in which they would trade."""
        orders = (order for order in self.orders if order.side == side)
        return sorted(orders, key=lambda order: SIGN[side] * order.price)

    def within_reach(self, order: Order) -> list[Order]:
        """The orders with which an incoming order can trade, in turn."""
        side = OTHER[order.side]
        return [it for it in self.queue(side) if SIGN[side] * (order.price - it.price) >= 0]

    def enter(self, order: Order) -> str:
        """Matches an order and rests its remainder. Returns the fills as `id:qty:price|...`."""
        fills = []
        for resting in self.within_reach(order):
            if qty := min(order.qty, resting.qty):
                order.qty -= qty
                resting.qty -= qty
                fills.append(f"{resting.id}:{qty}:{resting.price}")
        self.orders = [it for it in [*self.orders, order] if it.qty]
        return "|".join(fills)

    def levels(self, side: str) -> list[str]:
        """Price and quantity of the best levels. A missing one is +-9999999999,0, as in LOBSTER."""
        sums: dict[int, int] = {}
        for order in self.queue(side):
            sums[order.price] = sums.get(order.price, 0) + order.qty
        missing = [f"{SIGN[side] * 9_999_999_999},0"] * LEVELS
        return ([f"{price},{qty}" for price, qty in sums.items()] + missing)[:LEVELS]

    def row(self) -> str:
        pairs = zip(self.levels("S"), self.levels("B"), strict=True)
        return ",".join(f"{ask},{bid}" for ask, bid in pairs)


def command(book: Book, chance: random.Random, nth: int, middle: int) -> str:
    """Changes the book at random, and returns the script's line for that change."""
    if chance.random() < len(book.orders) / (2.5 * USUAL_ORDERS):
        order = chance.choice(book.orders)
        if order.qty > 1 and chance.random() < 0.2:
            less = chance.randrange(1, order.qty)
            order.qty -= less
            return f"R,{order.id},{less},{nth}"
        book.orders.remove(order)
        return f"C,{order.id},{nth}"
    side = chance.choice("BS")
    price = middle + SIGN[side] * TICK * chance.randint(-3, 12)
    order = Order(nth, side, price, chance.choice([1, 7, 100, 100, 250, 1000]))
    within_reach = sum(it.qty for it in book.within_reach(order))
    kind = "N" if within_reach == 0 else "X" if within_reach >= order.qty else "M"
    line = f"{kind},{order.id},{side},{price},{order.qty},{nth}"
    fills = book.enter(order)
    return f"{line},{fills}" if fills else line


def day(seed: int, commands: int) -> Iterator[tuple[str, str]]:
    """Each command, with the book after it."""
    book, chance, middle = Book(), random.Random(seed), FIRST_PRICE
    for nth in range(1, commands + 1):
        if chance.random() < 0.02:
            middle += TICK * chance.choice([-1, 1])
        yield command(book, chance, nth, middle), book.row()


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("folder", type=pathlib.Path)
    parser.add_argument("--commands", type=int, default=10_000)
    parser.add_argument("--seed", type=int, default=1)
    args = parser.parse_args()
    args.folder.mkdir(parents=True, exist_ok=True)
    with (
        open(args.folder / "script.csv", "w") as script,
        open(args.folder / "book.csv", "w") as book,
    ):
        for nth, (line, row) in enumerate(day(args.seed, args.commands)):
            print(f"{line}\nB,{nth}", file=script)
            print(row, file=book)


if __name__ == "__main__":
    main()
