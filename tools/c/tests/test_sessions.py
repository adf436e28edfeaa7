"""C++ clients against real nodes and clusters, under the sanitizers.

GAVEL_FAILOVERS sets the number of failovers.
"""

import csv
import os
import shutil
import signal
import subprocess
from collections import Counter
from collections.abc import Iterator
from contextlib import ExitStack, contextmanager
from pathlib import Path

import pytest

import builds
import venues
from builds import PROGRAMS, run

FAILOVERS = int(os.environ.get("GAVEL_FAILOVERS", "3"))
FAILURES = ("crash", "pause", "transfer")
NEW, TRADE = 1, 2

pytestmark = pytest.mark.timeout(300 + 10 * FAILOVERS)


class Child:
    """A program that the test talks to by lines."""

    def __init__(self, process: "subprocess.Popen[str]") -> None:
        assert process.stdin
        assert process.stdout
        self.input, self.output = process.stdin, process.stdout

    def hear(self) -> list[str]:
        line = self.output.readline()
        assert line, "the program has ended"
        return line.split()

    def go_on(self) -> None:
        print(file=self.input, flush=True)


@contextmanager
def child(*words: object) -> Iterator[Child]:
    """Runs a program, which must end with success after the block."""
    pipe = subprocess.PIPE
    with subprocess.Popen(list(map(str, words)), stdin=pipe, stdout=pipe, text=True) as process:
        try:
            yield Child(process)
            assert process.wait(builds.PATIENCE_S) == 0
        finally:
            process.kill()


@pytest.fixture(scope="module")
def session(tmp_path_factory: pytest.TempPathFactory) -> Path:
    folder = tmp_path_factory.mktemp("session")
    return builds.build(PROGRAMS / "session.cpp", folder, *builds.SANITIZERS)


@pytest.mark.parametrize(
    "scenario", ["changes", "kinds", "resume", "finish", "threads", "hosts", "quotes"]
)
def test_requests_get_their_events(tmp_path: Path, session: Path, scenario: str) -> None:
    with venues.node(tmp_path) as address:
        run(session, scenario, address)


def test_limits_fees_balances_busts_and_the_fills_of_the_day(tmp_path: Path, session: Path) -> None:
    def gavel(words: str) -> None:
        venues.run("gavel", *words.split(), "--admin", tmp_path / "data")

    with venues.node(tmp_path) as address:
        gavel("ledger asset add BTC --decimals 8")
        gavel("ledger asset add USD --decimals 6")
        gavel(
            "venue instrument add BTC-USD --id 100 --tick 0.01 --lot 0.0001 "
            "--base BTC --quote USD --maker-fee 0.1% --taker-fee 0.2%"
        )
        gavel("venue bands BTC-USD --low 10 --high 60000")
        gavel("venue limits 2 --orders-max 17")
        gavel("ledger deposit 1 2 BTC --id a")
        gavel("ledger deposit 2 60000 USD --id b")
        with child(session, "money", address) as client:
            gavel(f"venue bust {client.hear()[0]} --reason test")
            gavel("venue phase BTC-USD halt")
            client.go_on()


def test_a_rollback_names_the_lost_order(tmp_path: Path, session: Path) -> None:
    data, copy = tmp_path / "data", tmp_path / "copy"
    with ExitStack() as node:
        address = node.enter_context(venues.node(tmp_path))
        with child(session, "rollback", address) as client:
            for source, target in [(data, copy), (copy, data)]:
                client.hear()
                node.close()
                shutil.rmtree(target, ignore_errors=True)
                shutil.copytree(source, target)
                node.enter_context(venues.node(tmp_path, listen=address))
                client.go_on()


def test_what_is_queued_when_a_client_ends_is_reported_and_never_sent(
    tmp_path: Path, session: Path
) -> None:
    with ExitStack() as node:
        address = node.enter_context(venues.node(tmp_path))
        with child(session, "outage", address) as client:
            client.hear()
            node.close()
            client.go_on()
            client.hear()
            node.enter_context(venues.node(tmp_path, listen=address))
            client.go_on()


def test_a_split_is_named_as_the_cause_of_a_cancel(tmp_path: Path, session: Path) -> None:
    with venues.node(tmp_path) as address, child(session, "split", address) as client:
        client.hear()
        words = "venue instrument split 1 2:1 --cancel-orders --admin"
        venues.run("gavel", *words.split(), tmp_path / "data")
        client.go_on()


def test_the_rule_memory_needs_the_programs_word(tmp_path: Path, session: Path) -> None:
    with venues.cluster(tmp_path, "--ack", "memory") as cluster:
        run(session, "memory", cluster.all("order"))


def test_the_feed_gives_orders_trades_and_levels(tmp_path: Path, session: Path) -> None:
    with venues.cluster(tmp_path, "--feed", "--nodes", "1") as cluster:
        lists = [cluster.nodes[0]["feed"], cluster.all("rerequest"), cluster.all("glimpse")]
        run(session, "feed", cluster.all("order"), *lists)


def test_tls_is_used_as_configured_and_only_with_a_trusted_venue(
    tmp_path: Path, session: Path
) -> None:
    key = tmp_path / "desk.key"
    (tmp_path / "keys.toml").write_text(venues.run("gaveld", "--make-key", key))
    with venues.node(tmp_path, f'[sessions]\nkeys = "{tmp_path}/keys.toml"\n') as address:
        fingerprint = venues.fingerprint(tmp_path / "data")
        run(session, "tls", address, key, fingerprint)
    assert (tmp_path / "desk.key.venue").read_text().splitlines()[1:] == [fingerprint]


def test_the_example_passes_the_certification(tmp_path: Path) -> None:
    program = builds.build(builds.PREFIX / builds.EXAMPLES / "certify.cpp", tmp_path)
    venues.run("gavel", "lab", "certify", "--", program)
    venues.run("gavel", "lab", "certify", "--tls", "--", program)


def fail_primary(cluster: venues.Cluster, trader: Child, how: str) -> None:
    """Takes the primary away under load, and returns once the next has answered."""

    def ask() -> list[str]:
        trader.go_on()
        return trader.hear()

    venues.eventually(cluster.is_whole, "all nodes to be ready")
    connections, primary = ask()
    pid = cluster.pid(primary)
    if how == "transfer":
        venues.run("gavel", "cluster", "transfer", cluster.folder)
    else:
        os.kill(pid, signal.SIGKILL if how == "crash" else signal.SIGSTOP)
    try:
        venues.eventually(lambda: ask()[0] != connections, "the next primary")
    finally:
        if how == "pause":
            os.kill(pid, signal.SIGCONT)


def test_each_report_comes_once_through_failovers(tmp_path: Path) -> None:
    program = builds.build(PROGRAMS / "failovers.cpp", tmp_path, *builds.SANITIZERS)
    with (
        venues.cluster(tmp_path) as cluster,
        child(program, cluster.all("order"), tmp_path / "reports") as trader,
    ):
        for count in range(FAILOVERS):
            fail_primary(cluster, trader, FAILURES[count % len(FAILURES)])
        trader.input.close()
        orders, resent, missed = map(int, trader.hear())
        export = venues.run(
            "gavel", "venue", "trades", "--after", 0, "--admin", cluster.all("admin")
        )

    lines = (tmp_path / "reports").read_text().splitlines()
    reports = [list(map(int, line.split())) for line in lines]
    assert [number for number, *_ in reports] == list(range(1, len(reports) + 1))
    accepted = [cl_ord_id for _, kind, cl_ord_id, *_ in reports if kind == NEW]
    assert accepted == list(range(1, orders + 1))
    fills = [(trade, order) for _, kind, _, order, trade in reports if kind == TRADE]
    trades = list(csv.DictReader(export.splitlines()))
    sides = [(int(t["trade_id"]), int(t[f"{s}_order_id"])) for t in trades for s in ("buy", "sell")]
    assert Counter(fills) == Counter(sides)
    assert len(trades) == orders // 2
    print(
        f"\n{FAILOVERS} failovers, {orders} orders, {len(reports)} reports, "
        f"{resent} orders sent again, {missed} reports fetched again"
    )
