"""A client trades through repeated failovers; its fills must equal the venue's exported trades.

GAVEL_FAILOVERS sets the number of failovers under each acknowledgement rule.
"""

import csv
import os
import signal
import time
from collections import Counter
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path
from threading import Event

import pytest

import gavel
import venues
from gavel import messages as m

FAILOVERS = int(os.environ.get("GAVEL_FAILOVERS", "4"))
FAILURES = ("crash", "pause", "transfer", "cut off")
# How long a primary that is cut off runs on alone.
ALONE_S = 0.02
# The most orders in flight.
WINDOW = 64
# The answers that must come from a primary before it is made to fail.
ANSWERS_BETWEEN = 200


class Trader:
    """Sends buys and sells of quantity 1 in turn, and records reports and rollbacks."""

    def __init__(self, client: gavel.Client) -> None:
        self.client = client
        self.instrument = client.instrument("GVL1")
        self.orders: list[int] = []
        self.reports: list[gavel.Report] = []
        self.rolled_back: list[gavel.Request] = []
        self.established = self.resent = self.missed = 0

    def read(self) -> None:
        for event in self.client.events(timeout=0):
            match event:
                case gavel.Report():
                    self.reports.append(event)
                case gavel.Established():
                    self.established += 1
                    self.resent += event.resent
                    self.missed += event.missing
                case gavel.RolledBack():
                    assert event.is_complete
                    assert tuple(self.reports[event.surviving.number :]) == event.reports
                    del self.reports[event.surviving.number :]
                    self.rolled_back += event.requests
                    self.client.confirm_rollback()
                case _:
                    assert isinstance(event, gavel.Disconnected), event

    def trade(self, stop: Event) -> None:
        while (is_trading := not stop.is_set()) or self.client.unanswered:
            side = m.Side.SELL if len(self.orders) % 2 else m.Side.BUY
            order = self.instrument.order(side, 1, "100")
            try:
                if is_trading:
                    self.client.submit(order, venues.PATIENCE_S)
                    self.orders.append(order.cl_ord_id)
                else:
                    self.client.finish(venues.PATIENCE_S)
            except gavel.RolledBackError:
                pass
            self.read()
        self.client.finish(venues.PATIENCE_S)
        self.read()


def fail_primary(cluster: venues.Cluster, trader: Trader, how: str) -> None:
    """Takes the primary away under load, and returns once the next has answered."""
    venues.eventually(cluster.is_whole, "all nodes to be ready")
    enough = len(trader.orders) + ANSWERS_BETWEEN
    venues.eventually(lambda: len(trader.orders) > enough, "answers")
    old = venues.eventually(lambda: trader.client.address, "a session")
    pid, established = cluster.pid(old), trader.established
    if how == "transfer":
        venues.run("gavel", "cluster", "transfer", cluster.folder)
    else:
        if how == "cut off":
            # Kill the standbys, so that they never get what the primary acknowledges next.
            standbys = [node["order"] for node in cluster.nodes if node["order"] != str(old)]
            for standby in [cluster.pid(address) for address in standbys]:
                os.kill(standby, signal.SIGKILL)
            time.sleep(ALONE_S)
        os.kill(pid, signal.SIGKILL if how == "crash" else signal.SIGSTOP)
    try:
        venues.eventually(lambda: trader.established > established, "the next primary")
    finally:
        if how in ("pause", "cut off"):
            os.kill(pid, signal.SIGCONT)


@pytest.mark.timeout(120 + 10 * FAILOVERS)
@pytest.mark.parametrize("rule", ["quorum", "local"])
def test_no_order_or_fill_is_lost_or_doubled(tmp_path: Path, rule: str) -> None:
    with (
        venues.cluster(tmp_path, "--ack", rule) as cluster,
        gavel.Client(cluster.all("order"), gavel.Options(in_flight_max=WINDOW)) as client,
        ThreadPoolExecutor(1) as pool,
    ):
        trader, stop = Trader(client), Event()
        trading = pool.submit(trader.trade, stop)
        try:
            for count in range(FAILOVERS):
                fail_primary(cluster, trader, FAILURES[count % len(FAILURES)])
        finally:
            stop.set()
            trading.result()
        export = venues.run("gavel", "venue", "trades", "--admin", cluster.all("admin"))

    reports = trader.reports
    assert [report.msg_seq_num for report in reports] == list(range(1, len(reports) + 1))
    lost = {
        r.message.cl_ord_id for r in trader.rolled_back if isinstance(r.message, m.NewOrderSingle)
    }
    accepted = [report.cl_ord_id for report in reports if isinstance(report, m.ExecutionReportNew)]
    assert accepted == [order for order in trader.orders if order not in lost]
    assert rule == "local" or not lost
    fills = [report for report in reports if isinstance(report, m.ExecutionReportTrade)]
    trades = list(csv.DictReader(export.splitlines()))
    sides = [(int(t["trade_id"]), int(t[f"{s}_order_id"])) for t in trades for s in ("buy", "sell")]
    assert Counter((fill.trd_match_id, fill.order_id) for fill in fills) == Counter(sides)
    assert len(trades) >= FAILOVERS * ANSWERS_BETWEEN // 4
    print(
        f"\n{rule}: {FAILOVERS} failures, {trader.established - 1} new connections, "
        f"{len(trader.orders)} orders, {len(trades)} trades, "
        f"{trader.resent} orders sent again, {trader.missed} reports fetched again, "
        f"{len(lost)} orders rolled back and named"
    )
