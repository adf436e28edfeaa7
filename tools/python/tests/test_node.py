"""Both clients, `python -m gavel` and the manual's examples against real nodes."""

import asyncio
import re
import shutil
import socket
import subprocess
import sys
import time
import uuid
from collections.abc import Iterator
from datetime import datetime, timedelta, timezone
from decimal import Decimal
from pathlib import Path

import pytest

import gavel
import venues
from gavel import messages as m

BUY, SELL = gavel.Side.BUY, gavel.Side.SELL
PAGE = Path(__file__).parents[3] / "docs/clients/python.md"
COIN = """
[[symbol]]
id = 1
name = "GVL1"
tick = "0.01"
lot = 1
price_min = "0.01"
price_max = "100000"
qty_max = 1_000_000
[[symbol]]
id = 7
name = "BTC-€"
tick = "0.000000003"
lot = 1000
price_min = "0.000000003"
price_max = "0.3"
qty_max = 5_000_000_000
qty_scale = 8
stp = "cancel-both"
"""


@pytest.fixture(scope="module")
def folder(tmp_path_factory: pytest.TempPathFactory) -> Path:
    return tmp_path_factory.mktemp("node")


@pytest.fixture(scope="module")
def address(folder: Path) -> Iterator[str]:
    with venues.node(folder, COIN) as address:
        yield address


def python(*words: object) -> subprocess.CompletedProcess[str]:
    command = [sys.executable, "-W", "error", *map(str, words)]
    return subprocess.run(command, capture_output=True, text=True, timeout=venues.PATIENCE_S)


def test_an_answer_says_when_its_request_was_received(tmp_path: Path) -> None:
    with venues.node(tmp_path, COIN) as address, gavel.Client(address) as client:
        bid = client.instrument("GVL1").order(BUY, 1, "1")
        sent = time.time_ns()
        new = client.request(bid)
        canceled = client.request(gavel.cancel(bid))
    assert new.receive_time is not None
    assert canceled.receive_time is not None
    assert sent <= new.receive_time <= new.transact_time
    assert new.receive_time < canceled.receive_time <= canceled.transact_time


def test_every_kind_of_request_gets_its_answer(address: str) -> None:
    tomorrow = datetime.now(timezone.utc) + timedelta(days=1)
    with gavel.Client(address) as client:
        gvl1 = client.instrument("GVL1")
        bid = gvl1.order(BUY, 100, "99.5", display_qty=10, expire_time=tomorrow)
        moved = gavel.replace(bid, price="99.75")
        stop = gvl1.order(SELL, 5, stop_px=1)
        answers = [
            client.request(message)
            for message in [
                bid,
                moved,
                gavel.reduce(moved, 30),
                gvl1.order(SELL, 5),
                gvl1.order(SELL, 5, "99", post_only_slide=True),
                gvl1.order(BUY, 1, time_in_force=m.TimeInForce.FOK, cash_order_qty="99.76"),
                stop,
                gavel.status(moved),
                gvl1.book(),
                gavel.cancel(stop),
                gavel.replace(moved, qty=5),
                gavel.cancel_all(gvl1, side=SELL),
            ]
        ]
        status, book, mass = answers[7], answers[8], answers[11]
        assert isinstance(status, m.ExecutionReportStatus)
        assert (status.price, status.leaves_qty, status.cum_qty) == (Decimal("99.75"), 65, 5)
        assert isinstance(book, m.MarketDataSnapshotFullRefresh)
        assert book.asks == (m.Level(md_entry_px=Decimal("99.76"), md_entry_size=4),)
        assert isinstance(mass, m.OrderMassActionReport)
        assert mass.total_affected_orders == 1
        for message, reason in [
            (gvl1.order(BUY, 1, "99.999"), m.OrdRejReason.INVALID_PRICE_INCREMENT),
            (gavel.cancel(moved), m.CxlRejReason.TOO_LATE_TO_CANCEL),
            (gavel.status(gvl1.order(BUY, 1, 1)), m.StatusRejReason.UNKNOWN_ORDER),
            (gvl1.order(BUY, 1, post_only=True), m.BusinessRejectReason.VALUE_INCORRECT),
            (gavel.cancel_all(gavel.Instrument(99)), m.MassActionRejectReason.UNKNOWN_SECURITY),
        ]:
            with pytest.raises(gavel.RejectedError) as rejected:
                client.request(message)
            assert rejected.value.reason is reason
        with pytest.raises(LookupError, match="It has: GVL1, BTC-€"):
            client.instrument("GVL9")
        client.finish()
        with pytest.raises(gavel.SessionError, match="finished"):
            client.submit(gvl1.book())


def test_a_bust_and_an_operator_s_disconnect_reach_the_client(address: str, folder: Path) -> None:
    with gavel.Client(address) as client:
        coin = client.instrument("BTC-€")
        for side in (BUY, SELL):
            allow = m.SMPInstruction.ALLOW
            client.submit(coin.order(side, coin.qty("45.00001"), "3E-9", self_trade=allow))
        events = client.events(venues.PATIENCE_S)
        fill = next(event for event in events if isinstance(event, m.ExecutionReportTrade))
        assert (coin.units(fill.last_qty), fill.last_px) == (Decimal("45.00001"), Decimal("3E-9"))
        admin = ("--admin", folder / "data")
        venues.run("gavel", "venue", "disconnect", client.session, *admin)
        assert (
            "OPERATOR_REQUEST"
            in next(e for e in events if isinstance(e, gavel.Disconnected)).reason
        )
        venues.run("gavel", "venue", "bust", fill.trd_match_id, "--reason", "test", *admin)
        bust = next(event for event in events if isinstance(event, m.ExecutionReportTradeCancel))
        assert bust.trd_match_id == fill.trd_match_id


def test_many_tasks_share_one_asyncio_client(address: str) -> None:
    async def main() -> None:
        async with gavel.AsyncClient(address, gavel.Options(in_flight_max=50)) as client:
            gvl1 = await client.instrument("GVL1")
            orders = [gvl1.order(side, 1, 50) for _ in range(1_000) for side in (BUY, SELL)]
            answers = await asyncio.gather(*map(client.request, orders))
            accepted = [a.cl_ord_id for a in answers if isinstance(a, m.ExecutionReportNew)]
            assert accepted == [order.cl_ord_id for order in orders]
            await client.finish()
        fills = [e async for e in client.events() if isinstance(e, m.ExecutionReportTrade)]
        assert len(fills) == len(orders)

    asyncio.run(main())


def test_a_later_process_goes_on_after_the_last_event_that_was_taken(address: str) -> None:
    session, gvl1 = uuid.uuid4(), gavel.Instrument(1)
    cancel = gavel.CancelOnDisconnectType.CANCEL_ON_TERMINATE_ONLY
    with gavel.Client(address, gavel.Options(session=session, cancel_on_disconnect=cancel)) as one:
        answers = [one.request(gvl1.order(BUY, 1, price)) for price in (1, 2)]
        assert next(e for e in one.events() if isinstance(e, gavel.Report)) == answers[0]
        saved = one.checkpoint().to_bytes()
    with gavel.Client(address) as other:

        def are_cancelled() -> bool:
            book = other.request(gvl1.book(64))
            assert isinstance(book, m.MarketDataSnapshotFullRefresh)
            return all(bid.md_entry_px > 2 for bid in book.bids)

        venues.eventually(are_cancelled, "the cancels")
    for resume, first in [(gavel.Checkpoint.from_bytes(saved), 2), (None, 1)]:
        with gavel.Client(address, gavel.Options(session=session, resume=resume)) as later:
            answer = later.request(gvl1.book())
            reports = [e for e in later.events(0) if isinstance(e, gavel.Report)]
        assert [r.msg_seq_num for r in reports] == list(range(first, answer.msg_seq_num + 1))
        assert sum(isinstance(r, m.ExecutionReportCanceled) for r in reports) == 2


def test_unread_events_are_limited_and_none_is_dropped(address: str) -> None:
    with gavel.Client(address, gavel.Options(unread_max=4)) as client:
        for _ in range(3):
            client.request(gavel.Instrument(1).book())
        with pytest.raises(gavel.UnreadError, match="4 events"):
            client.submit(gavel.Instrument(1).book())
        assert len(list(client.events(0))) == 4
        assert client.request(gavel.Instrument(1).book()).msg_seq_num == 4


def test_a_restored_node_rolls_orders_back_by_name(tmp_path: Path) -> None:
    gvl1, data = gavel.Instrument(1), tmp_path / "data"
    kept, lost, waiting = gvl1.order(BUY, 5, 10), gvl1.order(SELL, 2, 10), gvl1.order(SELL, 1, 10)
    with venues.node(tmp_path) as address:
        client = gavel.Client(address)
        client.request(kept)
    shutil.copytree(data, tmp_path / "copy", ignore=shutil.ignore_patterns("*.sock*"))
    with venues.node(tmp_path, listen=address):
        client.request(lost)
        client.request(gvl1.book())
    shutil.rmtree(data)
    (tmp_path / "copy").rename(data)
    request = client.submit(waiting)
    with pytest.raises(gavel.WaitTimeoutError) as timed_out:
        client.answer(request, timeout=0.01)
    assert timed_out.value.request is request
    with venues.node(tmp_path, listen=address):
        with pytest.raises(gavel.RolledBackError) as halted:
            client.answer(request)
        rollback = halted.value.rollback
        assert (rollback.requests[0].message, len(rollback.requests)) == (lost, 2)
        assert sum(isinstance(r, m.ExecutionReportTrade) for r in rollback.reports) == 2
        assert (rollback.unanswered, rollback.is_complete) == ((request,), True)
        client.confirm_rollback()
        assert client.answer(request).msg_seq_num == 2
        status = client.request(gavel.status(kept))
        assert isinstance(status, m.ExecutionReportStatus)
        assert status.cum_qty == 1
        client.close()


def test_a_key_signs_on_and_its_lack_is_explained(tmp_path: Path, address: str) -> None:
    key, stranger = tmp_path / "desk.key", tmp_path / "stranger.key"
    (tmp_path / "keys.toml").write_text(venues.run("gaveld", "--make-key", key))
    venues.run("gaveld", "--make-key", stranger)
    with venues.node(tmp_path, f'[sessions]\nkeys = "{tmp_path}/keys.toml"\n') as guarded:
        assert python("-m", "gavel", guarded, "--key", key).returncode == 0
        for wrong in (None, gavel.Key.read(stranger)):
            with pytest.raises(gavel.SessionError, match=r"CREDENTIALS\. Give a key"):
                gavel.Client(guarded, gavel.Options(key=wrong)).connect()
    with pytest.raises(gavel.SessionError, match="use no key"):
        gavel.Client(
            address, gavel.Options(key=gavel.Key.read(key), connect_timeout_s=0.2)
        ).connect()


def test_the_module_trades_or_says_why_not(address: str) -> None:
    by_name = address.replace("127.0.0.1", "localhost")
    for words in ([by_name], [address, "--instrument", "BTC-€"]):
        done = python("-m", "gavel", *words)
        assert (done.returncode, done.stderr, done.stdout.count(" trades ")) == (0, "", 2)
    with socket.socket() as unheard:
        unheard.bind(("127.0.0.1", 0))
        closed = f"127.0.0.1:{unheard.getsockname()[1]}"
        for given, said in [(closed, f"{closed}: Connection refused"), ("9010", "give HOST:PORT")]:
            done = python("-m", "gavel", given, "--wait", "0.2")
            assert (done.returncode, done.stderr.count("\n")) == (2, 1)
            assert said in done.stderr


def test_the_manual_s_examples_trade(address: str) -> None:
    examples = re.findall(r"```python\n(import .*?)```", PAGE.read_text(), re.DOTALL)
    examples = [example for example in examples if "127.0.0.1:9010" in example]
    assert len(examples) == 2
    assert len(examples[0].splitlines()) <= 10
    for example in examples:
        done = python("-c", example.replace("127.0.0.1:9010", address))
        assert (done.returncode, done.stderr) == (0, "")
        assert "BUY 10 at 100.25" in done.stdout
