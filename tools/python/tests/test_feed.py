"""`Feed` and `AsyncFeed` on a real cluster: their books and trades must equal the cluster's."""

import asyncio
import os
import random
import re
import signal
from collections import Counter
from decimal import Decimal
from pathlib import Path
from typing import Any

import pytest

import gavel
import venues
from gavel import messages as m
from gavel.feed import AsyncFeed, Book, Feed, FeedEvent, Update

MONITORING = Path(__file__).parents[2] / "monitoring"
WIDE = """
[[instrument]]
name = "BTC-USD"
tick = "0.000001"
lot = "0.00000001"
"""


def sources(cluster: venues.Cluster, channel: str) -> dict[str, Any]:
    lines = ("feed", "feed_b") if channel == "itch" else ("wide", "wide_b")
    prefix = "" if channel == "itch" else "wide_"
    return {
        "lines": [cluster.nodes[0][line] for line in lines],
        "glimpse": cluster.all(f"{prefix}glimpse"),
        "rerequest": cluster.all(f"{prefix}rerequest"),
        "channel": channel,
    }


def trade(client: gavel.Client, instruments: list[gavel.Instrument], dice: random.Random) -> None:
    for _ in range(300):
        side, qty = dice.choice(list(m.Side)), dice.randint(1, 50)
        price = Decimal(dice.randint(9_990, 10_010)) / 100
        shown = dice.choice([None, None, min(qty, 5)])
        order = dice.choice(instruments).order(side, qty, price, display_qty=shown)
        client.submit(order)
        changes = [gavel.cancel(order), gavel.reduce(order, 2), gavel.replace(order, price=100)]
        for change in dice.sample(changes, dice.randrange(2)):
            client.submit(change)


def mark(client: gavel.Client, instrument: gavel.Instrument) -> object:
    """Enters a bid at price 1 as a marker in the feed, and returns the node's book after it."""
    client.request(instrument.order(m.Side.BUY, 1, 1))
    book = client.request(instrument.book(64))
    assert isinstance(book, m.MarketDataSnapshotFullRefresh)
    return [[(it.md_entry_px, it.md_entry_size) for it in side] for side in (book.bids, book.asks)]


def levels(book: Book) -> object:
    return [[level[:2] for level in side] for side in (book.bids(), book.asks())]


def is_mark(event: FeedEvent) -> bool:
    added = event.message if isinstance(event, Update) else None
    return isinstance(added, m.FeedOrderAdded) and added.md_entry_px == 1


def test_books_and_trades_are_the_node_s_through_a_failover(tmp_path: Path) -> None:
    dice = random.Random(1)
    (tmp_path / "wide.toml").write_text(WIDE)
    with (
        venues.cluster(tmp_path, "--feed") as cluster,
        gavel.Client(cluster.all("order")) as client,
    ):
        client.instruments()
        venues.run(
            "gavel", "venue", "apply", tmp_path / "wide.toml", "--admin", cluster.all("admin")
        )
        instruments = [client.instrument("GVL1"), client.instrument("BTC-USD")]
        with Feed(**sources(cluster, "itch")) as early:
            trade(client, instruments, dice)
            os.kill(cluster.pid(client.address), signal.SIGKILL)
            trade(client, instruments, dice)
            wanted = mark(client, instruments[0])
            traded: Counter[tuple[int, Decimal, int]] = Counter()
            for event in early.events(venues.PATIENCE_S):
                assert isinstance(event, Update | gavel.feed.Silent), event
                if isinstance(event, Update) and event.trade:
                    traded[event.trade.match_id, event.trade.price, event.trade.qty] += 1
                if is_mark(event):
                    break
            assert levels(early.books["GVL1"]) == wanted
        fills = [e for e in client.events(0) if isinstance(e, m.ExecutionReportTrade)]
        own = [f for f in fills if f.aggressor_indicator and f.security_id == instruments[0].id]
        assert traded == Counter((f.trd_match_id, f.last_px, f.last_qty) for f in own) != Counter()

        async def join_late() -> None:
            async with AsyncFeed(**sources(cluster, "wide")) as late:
                trade(client, instruments, dice)
                wanted = mark(client, instruments[1])
                async for event in late.events(venues.PATIENCE_S):
                    if is_mark(event):
                        break
                assert levels(late.books["BTC-USD"]) == wanted

        asyncio.run(join_late())
        watched = "".join(
            (MONITORING / name).read_text() for name in ("alerts.yml", "dashboard.json")
        )
        page = venues.eventually(
            lambda: venues.page(cluster.nodes[0]["admin"], "/metrics"), "metrics"
        )
        assert set(re.findall(r"gavel_feed_\w+", watched)) <= set(re.findall(r"\w+", page))
        feed = Feed(cluster.nodes[0]["feed"], glimpse=cluster.all("wide_glimpse"))
        with pytest.raises(gavel.FeedError, match="no snapshot of the channel"):
            feed.connect(3)
        feed.close()


def test_books_are_current_outside_a_loop_and_follow_the_events_within(tmp_path: Path) -> None:
    with (
        venues.cluster(tmp_path, "--feed", "--nodes", "1") as cluster,
        gavel.Client(cluster.all("order")) as client,
        Feed(**sources(cluster, "itch")) as feed,
    ):
        book = venues.eventually(lambda: feed.books.get("GVL1"), "the instrument")
        for price in (1, 2, 3):
            client.request(client.instrument("GVL1").order(m.Side.BUY, 1, price))
        venues.eventually(lambda: len(feed.books["GVL1"].bids()) == 3, "the books to be current")
        depths = [
            (len(book.bids()), len(feed.books.get("GVL1", book).bids())) for _ in feed.events(0)
        ]
        assert depths[-3:] == [(1, 1), (2, 2), (3, 3)]


def test_a_group_is_heard_only_from_its_sources(tmp_path: Path) -> None:
    with (
        venues.cluster(tmp_path, "--feed", "--nodes", "1") as cluster,
        gavel.Client(cluster.all("order")) as client,
    ):
        addresses = sources(cluster, "itch")
        sender = cluster.all("glimpse").rpartition(":")[0]
        with (
            Feed(**addresses, sources="127.0.0.99") as deaf,
            Feed(**addresses, sources=["127.0.0.99", sender, sender]) as hearing,
        ):
            assert any(isinstance(it, gavel.feed.Silent) for it in deaf.events(venues.PATIENCE_S))
            mark(client, client.instrument("GVL1"))
            assert any(map(is_mark, hearing.events(venues.PATIENCE_S)))
        with pytest.raises(ValueError, match="source-specific"):
            Feed("232.195.0.1:9030", glimpse=cluster.all("glimpse"))
        with pytest.raises(ValueError, match="cannot be a source"):
            Feed(**addresses, sources="232.195.0.1")


def test_a_contract_trades_at_and_below_zero_and_in_its_closing_auction(tmp_path: Path) -> None:
    with (
        venues.cluster(tmp_path, "--feed") as cluster,
        gavel.Client(cluster.all("order")) as client,
    ):

        def operate(words: str) -> None:
            venues.run("gavel", "venue", *words.split(), "--admin", cluster.all("admin"))

        client.instrument("GVL1")
        operate("instrument add POWER --ticks rts11-1 --price-min=-500 --currency EUR")
        power = client.instrument("POWER")
        with pytest.raises(gavel.RejectedError, match=r"tick 0\.05, from -500"):
            client.request(power.order(m.Side.BUY, 1, "-5.01"))
        stop = client.request(power.order(m.Side.BUY, 1, -9, stop_px=3))
        client.request(gavel.replace(stop, stop_px=0))
        for side, price in [(m.Side.BUY, 0), (m.Side.SELL, 0), (m.Side.SELL, -5)]:
            client.request(power.order(side, 2, price, self_trade=m.SMPInstruction.ALLOW))
        waiting = client.request(power.order(m.Side.BUY, 1, at_close=True))
        assert client.request(gavel.replace(waiting, qty=2)).price is None
        with Feed(**sources(cluster, "wide")) as feed:
            operate("phase POWER closing-auction")
            updates = (it for it in feed.events(venues.PATIENCE_S) if isinstance(it, Update))
            book = next(it.book for it in updates if isinstance(it.message, m.FeedImbalance))
            assert book is not None
            assert book.contract is not None
            assert (book.contract.currency, len(book.tick_rules)) == ("EUR", 19)
            assert levels(book) == [[(-9, 1)], [(-5, 2)]]
            operate("phase POWER closed")
            # The last trade's price is the nearest of those at which both orders fill.
            assert next(it.trade[:2] for it in updates if it.trade) == (Decimal(0), 2)
