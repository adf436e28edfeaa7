#!/usr/bin/env python3
"""Measures how members with new disks get their history, and prints a line of JSON for each part.

Usage: cargo build --release && benches/history.py [--only disks|fetch] [--mib 1024] [--rate 20000]

`disks` replaces all three disks in turn under load. Every node must then export the same bytes,
which begin with the export from before, and the first trade must take a bust. A FIX firm rests an
order and is away meanwhile, and must then get each fill once. It needs g++ and libquickfix-dev.
`fetch` stores --mib of trades, and gives a standby a new disk. It prints the time from that node's
start until it has its history, and the p99 of short runs of gavel-load before and meanwhile.
All nodes and the load share this machine's CPUs and disk, which needs seven times --mib of room.
Exit status 1 if a check fails, the fetch takes over a minute a GiB, or p99 rises by over a fifth.
"""

import argparse
import contextlib
import json
import socket
import statistics
import subprocess
import sys
import time
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path
from typing import Any

from rig import Rig, make_parser, until

NODES = [1, 2, 3]
MIB = 1 << 20
# The lengths of the runs of gavel-load: for filling or beside a new disk, and for a p99.
LONG_RUN_S, SHORT_RUN_S = 15, 2
RUNS_BEFORE_FETCH = 7
POLL_S = 0.5
ADMIN = ",".join(f"./node-{node}" for node in NODES)
# The FIX firm's instrument, and the fills that its order gets before each new disk.
AWAY_ID, AWAY_FILLS = 1_000, 100
FETCH_S_PER_GIB_MAX, P99_RATIO_MAX = 60, 1.2
UNFINISHED = {"joining", "catching_up", "history_fetching", "history_missing"}


def free_addresses(count: int) -> list[str]:
    with contextlib.ExitStack() as stack:
        held = [stack.enter_context(socket.create_server(("127.0.0.1", 0))) for _ in range(count)]
        return [f"127.0.0.1:{it.getsockname()[1]}" for it in held]


class Cluster(Rig):
    """Three nodes on loopback. They keep little log, so a new disk begins with a snapshot."""

    def __init__(self, args: argparse.Namespace, stack: contextlib.ExitStack, keys: str) -> None:
        super().__init__(args, stack)
        self.pool = stack.enter_context(ThreadPoolExecutor(1))
        free = free_addresses(2 * len(NODES))
        self.orders = {node: free.pop() for node in NODES}
        peers = ", ".join(
            f'{{ id = {node}, address = "{free.pop()}", orders = "{orders}" }}'
            for node, orders in self.orders.items()
        )
        for node, orders in self.orders.items():
            text = f'{keys}orders.listen = "{orders}"\nadmin.listen = "127.0.0.2:0"\n'
            text += f'[cluster]\nname = "history"\nnode = {node}\nkey = "key"\nretain_mib = 1\n'
            (self.folder / f"{node}.toml").write_text(f"{text}peers = [{peers}]\n")
        self.output("cluster key key")
        self.nodes = {node: self.start(node) for node in NODES}
        self.await_whole()
        listed = self.ask(f"venue instrument show --admin {ADMIN}")["symbols"]
        self.samples = [it["id"] for it in listed]

    def start(self, node: int) -> subprocess.Popen[bytes]:
        flags = ["--config", f"{node}.toml", "--data", f"node-{node}", "--quiet"]
        return self.spawn([self.gavel, "node", *flags])

    def output(self, words: str) -> str:
        done = self.run([self.gavel, *words.split()])
        done.check_returncode()
        return done.stdout

    def status(self, node: int) -> dict[str, Any]:
        return dict(self.ask(f"cluster status node-{node}")["nodes"][0])

    def is_whole(self, node: int) -> bool:
        if self.nodes[node].poll() is not None:
            sys.exit(f"node {node} has ended")
        # This read waits for the node's shadow, which is what notices a lack of history.
        if not self.succeeds(f"venue show --admin ./node-{node}"):
            return False
        status = self.status(node)
        codes = {finding["code"] for finding in status["findings"]}
        return int(status["voters"]) == len(NODES) and not codes & UNFINISHED

    def await_whole(self) -> None:
        until("every node is whole", lambda: all(map(self.is_whole, NODES)), POLL_S)

    def stored_mib(self, node: int, files: str) -> float:
        return sum(it.stat().st_size for it in self.folder.glob(f"node-{node}/{files}")) / MIB

    def load(self, rate: int, seconds: int, mix: str = "balanced") -> dict[str, Any]:
        words = f"run --connect {','.join(self.orders.values())} --rate {rate} --mix {mix} --json"
        words += f" --seconds {seconds} --warmup 0.2 --floor-seconds 0 --out load"
        words += "".join(f" --symbol {it}" for it in self.samples)
        if seconds == SHORT_RUN_S or mix == "taking":
            # The flag skips the replay on the reference book, which would outlast a whole fetch,
            # and would slow the filling of the stores.
            words += " --allow-other-orders"
        summary = dict(json.loads(self.run([f"{self.gavel}-load", *words.split()]).stdout or "{}"))
        if not summary.get("sent"):
            sys.exit("gavel-load has sent nothing")
        return summary

    def erase(self, node: int) -> None:
        self.nodes[node].terminate()
        self.nodes[node].wait()
        # Freeing the files would stall the disk that the other nodes share here.
        (self.folder / f"node-{node}").rename(self.folder / f"old-{node}")

    def refill(self, node: int) -> dict[str, Any]:
        """Starts an erased node, and waits until it has its history."""
        began = time.monotonic()
        self.nodes[node] = self.start(node)
        until(f"node {node} is whole", lambda: self.is_whole(node), POLL_S)
        return {
            "seconds": round(time.monotonic() - began, 1),
            "fetched_mib": round(self.stored_mib(node, "*.gvf"), 2),
        }


class AwayFirm:
    """QuickFIX with one resting order, in an instrument that gavel-load leaves alone."""

    def __init__(self, cluster: Cluster) -> None:
        self.cluster, self.nodes = cluster, ",".join(cluster.orders.values())
        source = str(Path(__file__).resolve().parent / "fix/peer.cpp")
        build = ["g++", "-std=c++14", "-w", source, "-o", "peer", "-lquickfix", "-lpthread"]
        cluster.run(build).check_returncode()
        cluster.output(f"venue instrument add AWAY --id {AWAY_ID} --tick 0.01 --admin {ADMIN}")
        self.visit("D", "rest", "40=2|44=100|59=1")

    def visit(self, kind: str, name: str, fields: str) -> list[dict[str, str]]:
        """Logs on, sends one request, and logs out after its answer. Returns what has come.

        Each visit has a new gateway, which knows only what the nodes have stored.
        """
        cluster, (listen, metrics) = self.cluster, free_addresses(2)
        words = f"fix serve --open --listen {listen} --metrics {metrics} --nodes {self.nodes}"
        words += "".join(f" --admin ./node-{node}" for node in NODES)
        gateway = cluster.spawn([cluster.gavel, *words.split(), "--ready-file", f"{name}.ready"])
        until("the gateway is ready", (cluster.folder / f"{name}.ready").exists)
        host, port = listen.split(":")
        (cluster.folder / "peer.cfg").write_text(
            "[DEFAULT]\nConnectionType=initiator\nBeginString=FIX.4.4\nFileStorePath=store\n"
            "StartTime=00:00:00\nEndTime=00:00:00\nHeartBtInt=30\nReconnectInterval=1\n"
            f"UseDataDictionary=N\nSocketConnectHost={host}\nSocketConnectPort={port}\n"
            "[SESSION]\nSenderCompID=FIRM\nTargetCompID=GAVEL\n"
        )
        received, line = cluster.folder / f"{name}.fix", ["./peer", "initiator", "peer.cfg"]
        with (
            received.open("w") as file,
            subprocess.Popen(
                line, cwd=cluster.folder, stdin=subprocess.PIPE, stdout=file, text=True
            ) as peer,
        ):
            until("the firm is logged on", lambda: "logon" in received.read_text())
            print(f"{kind} 11={name}|55=AWAY|54=2|38=1000|{fields}", file=peer.stdin, flush=True)
            until("the firm has its answer", lambda: f"\x0111={name}\x01" in received.read_text())
        gateway.terminate()
        gateway.wait()
        lines = received.read_text().splitlines()
        return [dict(field.split("=", 1) for field in it.split("\x01")[:-1]) for it in lines]

    def fill(self) -> None:
        line = [self.cluster.gavel, "trade", "--connect", self.nodes, "--symbol", str(AWAY_ID)]
        self.cluster.run(line, "buy 1 @ 100\n" * AWAY_FILLS).check_returncode()

    def collect_trade_ids(self) -> list[str]:
        """Cancels the order. The report of that follows those of all its fills."""
        return [it["527"] for it in self.visit("F", "cancel", "41=rest") if it.get("150") == "F"]


def replace_under_load(cluster: Cluster, node: int) -> dict[str, Any]:
    reached = int(cluster.status(node)["commit"] + cluster.args.rate)
    load = cluster.pool.submit(cluster.load, cluster.args.rate, LONG_RUN_S)
    until("orders flow", lambda: load.done() or cluster.status(node)["commit"] >= reached, POLL_S)
    cluster.erase(node)
    disk = cluster.refill(node) | {"under_load": not load.done()}
    return disk | {key: load.result()[key] for key in ["correct", "achieved", "p99_us"]}


def disks(args: argparse.Namespace, stack: contextlib.ExitStack) -> dict[str, Any]:
    keys = f"journal.segment_mib = 4\nsnapshots.every_records = {3 * args.rate}\n"
    cluster = Cluster(args, stack, keys)
    firm, replaced = AwayFirm(cluster), []
    export = "venue trades --after 0 --admin ./node-"
    cluster.load(args.rate, LONG_RUN_S)
    cluster.await_whole()
    morning = cluster.output(f"{export}1")
    for node in NODES:
        firm.fill()
        replaced.append(replace_under_load(cluster, node))
    cluster.await_whole()
    exports = {cluster.output(f"{export}{node}") for node in NODES}
    first = morning.splitlines()[1].split(",")[0]
    owed = [row.split(",")[0] for row in min(exports).splitlines() if ",AWAY," in row]
    told = firm.collect_trade_ids()
    checks = {
        "same_bytes": len(exports) == 1,
        "morning_kept": all(it.startswith(morning) for it in exports),
        "each_fill_once": told == owed and len(owed) == AWAY_FILLS * len(NODES),
        "busted": cluster.succeeds(f"venue bust {first} --reason measurement --admin {ADMIN}"),
    }
    is_valid = all(it["fetched_mib"] and it["under_load"] and it["correct"] for it in replaced)
    return {
        "disks": replaced,
        "trades": min(it.count("\n") for it in exports) - 1,
        "fix_fills": len(told),
        **checks,
        "passed": is_valid and all(checks.values()),
    }


def fetch(args: argparse.Namespace, stack: contextlib.ExitStack) -> dict[str, Any]:
    # The history is counted in trades, because gavel-load's sessions expire with their reports.
    keys = f"trades.store_mib = {args.mib + 3_072}\nreports.store_mib = {max(64, args.mib // 8)}\n"
    cluster = Cluster(args, stack, keys)
    # Node 1 may have fallen behind and fetched, so the files of both kinds count.
    while (stored := cluster.stored_mib(1, "trd-*.gv?")) < args.mib:
        print(f"{stored:.0f} of {args.mib} MiB are stored", file=sys.stderr)
        cluster.load(args.fill_rate, LONG_RUN_S, "taking")
        cluster.await_whole()
    before = []
    for _ in range(RUNS_BEFORE_FETCH):
        before.append(cluster.load(args.rate, SHORT_RUN_S))
        # Snapshots make the nodes give up the start of their logs, however small --mib is.
        for node in NODES:
            cluster.output(f"node take-snapshot --admin ./node-{node}")
    standby = next(node for node in NODES if cluster.status(node)["role"] != "leader")
    cluster.erase(standby)
    refill, during = cluster.pool.submit(cluster.refill, standby), []
    while not refill.done():
        during.append(cluster.load(args.rate, SHORT_RUN_S))
    # The last run has outlasted the fetch. If it is the only one, there is no ratio.
    without, beside = ([it["p99_us"] for it in runs] for runs in [before, during[:-1]])
    ratio = statistics.median(beside) / statistics.median(without) if beside else None
    figures = refill.result()
    checks = {
        "correct": all(it["correct"] for it in before + during),
        "in_time": figures["seconds"] <= FETCH_S_PER_GIB_MAX * figures["fetched_mib"] / 1_024,
    }
    return {
        **figures,
        "p99_us_without": without,
        "p99_us_with": beside,
        "p99_ratio_of_medians": ratio and round(ratio, 2),
        "invalid_runs": [it["why"] for it in before + during[:-1] if not it["valid"]],
        **checks,
        "passed": all(checks.values()) and ratio is not None and ratio <= P99_RATIO_MAX,
    }


def main() -> None:
    parts = {"disks": disks, "fetch": fetch}
    parser = make_parser(__doc__)
    parser.add_argument("--only", choices=parts)
    parser.add_argument("--mib", type=int, default=1_024, help="of trades to fetch")
    parser.add_argument("--rate", type=int, default=20_000, help="orders a second")
    parser.add_argument("--fill-rate", type=int, default=100_000, help="the same, while storing")
    args, has_passed = parser.parse_args(), True
    for name in [args.only] if args.only else list(parts):
        with contextlib.ExitStack() as stack:
            figures = parts[name](args, stack)
        print(json.dumps({"part": name, "rate": args.rate, **figures}), flush=True)
        has_passed &= figures["passed"]
    sys.exit(not has_passed)


if __name__ == "__main__":
    main()
