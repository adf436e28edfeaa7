"""A market maker at real nodes: mass quotes, protection, and what an operator sees of them."""

import csv
import io
import os
import signal
import subprocess
import sys
import threading
from concurrent.futures import ThreadPoolExecutor
from decimal import Decimal
from pathlib import Path
from typing import Any

import pytest

import gavel
import venues
from gavel import messages as m
from gavel import quotes

BUY, SELL = gavel.Side.BUY, gavel.Side.SELL
EXAMPLE = Path(__file__).parent.parent / "examples/market_maker.py"


def levels(client: gavel.Client, instrument: gavel.Instrument) -> int:
    book = client.request(instrument.book())
    return len(book.bids) + len(book.asks)


def next_of(client: gavel.Client, kind: type) -> Any:
    return next(it for it in client.events(venues.PATIENCE_S) if isinstance(it, kind))


def test_the_longest_mass_quotes_get_one_answer_each_and_reach_the_export(tmp_path: Path) -> None:
    with venues.node(tmp_path) as address, gavel.Client(address) as maker:
        gvl1 = maker.instrument("GVL1")
        steps = [gvl1.quote(bid=(5, nth), ask=(5, nth + 1)) for nth in range(1, 101)]
        flood = [maker.submit(quotes.mass_quote(steps, account=7)) for _ in range(20)]
        ack = maker.request(quotes.mass_quote([gvl1.quote(bid=(3, 100))], account=7, reports=True))
        assert [getattr(it.answer, "rejected_entries", None) for it in flood] == [()] * 20
        assert ack.rejected_entries == ()
        assert next_of(maker, m.ExecutionReportReplaced).leaves_qty == 3

        off_tick = gvl1.quote(ask=(5, "101.0000001"))
        (refused,) = maker.request(quotes.mass_quote([off_tick], account=7)).rejected_entries
        assert refused.offer_reject_reason is m.QuoteRejectReason.INVALID_PRICE_INCREMENT
        assert levels(maker, gvl1) == 1
        assert maker.request(quotes.cancel()).total_affected_orders == 1
        with pytest.raises(ValueError, match="101 are more than 100"):
            quotes.mass_quote([*steps, off_tick])

    text = venues.run("gavel", "data", "orders", tmp_path / "data")
    rows = list(csv.DictReader(io.StringIO(text)))
    events = [row["event"] for row in rows]
    assert events == ["NEWO"] * 2 + ["REME"] * 3_999 + ["RERJ", "CAME", "CAME"]
    assert {row["account"] for row in rows if row["event"] != "RERJ"} == {"7"}


def test_the_venues_protection_trips_and_is_reset_and_quotes_end_with_the_primary(
    tmp_path: Path,
) -> None:
    with venues.cluster(tmp_path) as cluster:
        ports, admins = cluster.all("order"), cluster.all("admin")

        def limits(*words: object) -> str:
            return venues.run("gavel", "venue", "limits", 7, *words, "--admin", admins)

        limits("--quote-volume-max", 4, "--quote-window-ms", 60_000)
        with gavel.Client(ports) as maker, gavel.Client(ports) as taker:
            gvl1 = maker.instrument("GVL1")
            both = [gvl1.quote(bid=(10, 99), ask=(10, 101))]
            maker.request(quotes.mass_quote(both, account=7))
            taker.request(gvl1.order(SELL, 4, 99))
            cancel = next_of(maker, m.ExecutionReportCanceled)
            assert cancel.exec_restatement_reason is m.ExecRestatementReason.PROTECTION
            trip = next_of(maker, m.ProtectionReport)
            assert (trip.trip_cause, trip.volume_max) == (m.TripCause.VOLUME, Decimal(4))
            assert limits().splitlines()[-1].split() == ["7", "4", "-", "-", "60000", "1", "true"]
            assert "quote_window_ms = 60000" in venues.run(
                "gavel", "venue", "show", "--admin", admins
            )

            assert maker.request(quotes.mass_quote(both, account=7)).trip_number == 1
            with pytest.raises(gavel.RejectedError):
                maker.request(quotes.protect(7, volume_max=5, window_ms=60_000))
            maker.request(quotes.reset(trip))
            assert maker.request(quotes.mass_quote(both, account=7)).rejected_entries == ()
            assert levels(taker, gvl1) == 2

            venues.eventually(cluster.is_whole, "three ready nodes")
            os.kill(cluster.pid(maker.address), signal.SIGKILL)
            next_of(maker, gavel.Disconnected)
            assert levels(taker, gvl1) == 0


def test_an_operator_sees_refused_quotes_and_a_firms_own_kill_switch(tmp_path: Path) -> None:
    with venues.node(tmp_path) as address:
        data, key = tmp_path / "data", tmp_path / "alpha.key"

        def venue(*words: object) -> str:
            return venues.run("gavel", "venue", *words, "--admin", data)

        (tmp_path / "alpha.pub").write_text(venues.run("gaveld", "--make-key", key))
        venue("firm", "add", "alpha", "--accounts", 7)
        venue("key", "add", "a", "--firm", "alpha", "--public-key", tmp_path / "alpha.pub")
        with gavel.Client(address, gavel.Options(key=gavel.Key.read(key))) as maker:
            entry = maker.instrument("GVL1").quote(bid=(1, 1), ask=(1, 2))
            maker.request(quotes.mass_quote([entry]))
            maker.request(quotes.kill_switch(on=True))
            maker.request(quotes.mass_quote([entry] * 100))
        assert "own kill switch is still on" in venue("kill-switch", "off", "--firm", "alpha")

        admin = (data / "admin.url").read_text().strip().removeprefix("http://")
        counts = {"gavel_mass_quotes_total 2", "gavel_quote_rejects_total 200"}
        venues.eventually(
            lambda: counts <= set((venues.page(admin, "/metrics") or "").splitlines()), "the counts"
        )


def test_a_mass_quote_that_has_waited_through_an_outage_is_not_sent(tmp_path: Path) -> None:
    with venues.node(tmp_path) as address:
        maker = gavel.Client(address)
        gvl1 = maker.instrument("GVL1")
    venues.eventually(lambda: maker.address is None, "the client notices the outage")
    stale = maker.submit(quotes.mass_quote([gvl1.quote(bid=(1, 1))]))
    with venues.node(tmp_path, listen=address), maker:
        assert levels(maker, gvl1) == 0
    assert isinstance(stale.answer, m.NotApplied)


def test_the_example_market_maker_quotes_again_after_a_trip(tmp_path: Path) -> None:
    with venues.node(tmp_path) as address, gavel.Client(address) as taker:
        gvl1 = taker.instrument("GVL1")
        command = [sys.executable, str(EXAMPLE), address, "GVL1", "100", "--account", "7"]
        with subprocess.Popen(command, stdout=subprocess.PIPE, text=True) as maker:
            try:
                for line in maker.stdout or ():
                    if line.startswith("trip"):
                        break
                    if line.startswith("quoted"):
                        taker.request(gvl1.order(BUY, 10, 200, time_in_force=m.TimeInForce.IOC))
                assert line == "trip 1: VOLUME\n"
                venues.eventually(lambda: levels(taker, gvl1) == 2, "new quotes")
            finally:
                maker.terminate()


@pytest.mark.parametrize("kind", ["mass quote", "cancelled order", "old order"])
def test_a_call_that_has_waited_for_room_through_an_outage_sends_nothing_stale(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch, kind: str
) -> None:
    age_max_s = 0.001 if kind == "old order" else 1_000
    with venues.node(tmp_path) as address:
        maker = gavel.Client(address, gavel.Options(in_flight_max=1, order_age_max_s=age_max_s))
        gvl1 = maker.instrument("GVL1")
    venues.eventually(lambda: maker.address is None, "the client notices the outage")
    maker.submit(gvl1.book())
    is_quote = kind == "mass quote"
    message = quotes.mass_quote([gvl1.quote(bid=(1, 1))]) if is_quote else gvl1.order(BUY, 1, 1)
    has_begun = threading.Event()
    poll = maker._poll_submit

    def noting_poll(*args: Any) -> Any:
        has_begun.set()
        return poll(*args)

    monkeypatch.setattr(maker, "_poll_submit", noting_poll)
    with ThreadPoolExecutor() as pool:
        waiting = pool.submit(maker.submit, message)
        assert has_begun.wait(venues.PATIENCE_S)
        if kind == "cancelled order":
            maker.submit(gavel.cancel_all())
        with venues.node(tmp_path, listen=address), maker:
            stale = waiting.result(venues.PATIENCE_S)
            assert levels(maker, gvl1) == 0
    assert isinstance(stale.answer, m.NotApplied)
