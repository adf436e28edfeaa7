#!/usr/bin/env python3
"""Tests and times the FIX gateway with QuickFIX, and prints one line of JSON.

Usage: cargo build --release && unshare -rn benches/fix/run.py VERB [--data FOLDER]

`day` sends a recorded trading day (the script) through QuickFIX to three nodes, and kills the
primary and its gateway half-way. It compares the fills with the script's, and a drop copy with
`gavel venue trades`.
`speed` times the gateway beside a binary session and beside QuickFIX's own acceptor, in turns.
`takeover` kills the gateway of a session with 20,000 or 200,000 resting orders, and times the way
from the connection at another gateway to the report of a cancel. `--rest` seconds pass before the
kill.
`crowd` sends `--orders` orders on each of 1,000 sessions, and reads the gateway's peak memory.

It needs g++, libquickfix-dev, zstd, ip, and a network namespace of its own, because QuickFIX's
acceptor listens on every interface. Exit status 1 if a fill is wrong or a target is missed.
"""

import argparse
import contextlib
import csv
import json
import os
import pathlib
import queue
import signal
import socket
import statistics
import subprocess
import sys
import tempfile
import threading
import time
from collections.abc import Iterator
from decimal import Decimal

HERE = pathlib.Path(__file__).resolve().parent
WINDOW = 256
CROWD = 1_000
ACCEPTOR_PORT = 9879
# Seconds without a message after which a run has failed.
PATIENCE = 60

Fields = dict[str, str]
# The aggressor's id in the script, the resting order's, the quantity and the price.
Fill = tuple[str, str, int, int]


def path(text: str) -> pathlib.Path:
    return pathlib.Path(text).resolve()


def output(*words: object) -> str:
    return subprocess.run([str(word) for word in words], stdout=subprocess.PIPE, text=True).stdout


def ready_nodes() -> list[Fields]:
    lines = pathlib.Path("ready").read_text().splitlines()
    return [dict(word.split("=", 1) for word in line.split()) for line in lines]


@contextlib.contextmanager
def cluster(gavel: pathlib.Path, nodes: int, *more: str) -> Iterator[list[Fields]]:
    """Runs `gavel cluster up --fix`, and gives the lines of its ready file."""
    ready = pathlib.Path("ready")
    flags = ["--nodes", str(nodes), "--dir", "nodes", "--fix", "--ready-file", str(ready)]
    process = subprocess.Popen([str(gavel), "cluster", "up", *flags, *more], stdout=sys.stderr)
    try:
        while not ready.exists():
            if process.poll() is not None:
                sys.exit("the cluster has ended")
            time.sleep(0.05)
        yield ready_nodes()
    finally:
        process.send_signal(signal.SIGINT)
        process.wait()


def leads(gavel: pathlib.Path, node: Fields) -> bool:
    status = json.loads(output(gavel, "status", "--json", "--admin", f"nodes/node-{node['id']}"))
    return bool(status["replication"]["role"] == "leader")


def start_peer(args: argparse.Namespace, kind: str, settings: str) -> "subprocess.Popen[str]":
    pathlib.Path("peer.cfg").write_text(
        f"[DEFAULT]\nConnectionType={kind}\nBeginString=FIX.4.4\nFileStorePath=store\n"
        "StartTime=00:00:00\nEndTime=00:00:00\nHeartBtInt=30\nReconnectInterval=1\n"
        f"SocketNodelay=Y\nDataDictionary={args.data}/quickfix/dictionaries/FIX44.xml\n{settings}"
    )
    pipe = subprocess.PIPE
    return subprocess.Popen(["./peer", kind, "peer.cfg"], stdin=pipe, stdout=pipe, text=True)


def translate(script: str) -> tuple[list[str], list[str], list[Fill]]:
    """A script's requests in FIX, the script's id for each, and the fills that it expects."""
    requests: list[str] = []
    ids: list[str] = []
    fills: list[Fill] = []
    live: dict[str, tuple[int, str, int]] = {}
    for kind, order, *rest in (row for row in csv.reader(script.splitlines()) if row[0] != "B"):
        new = len(requests)
        if kind in "NXM":
            terms = f"55=GVL1|54={1 + (rest[0] == 'S')}|40=2|44={Decimal(rest[1]) / 10_000}"
            live[order] = (new, f"{terms}|59={3 if kind == 'X' else 1}", int(rest[2]))
            requests.append(f"D 11={new}|{live[order][1]}|38={rest[2]}")
            for fill in rest[4].split("|") if kind != "N" else []:
                resting, qty, price = fill.split(":")
                fills.append((order, resting, int(qty), int(price)))
        elif kind == "R":
            old, terms, total = live[order]
            live[order] = (new, terms, total - int(rest[0]))
            requests.append(f"G 11={new}|41={old}|{terms}|38={live[order][2]}")
        else:
            old, terms, total = live.pop(order)
            requests.append(f"F 11={new}|41={old}|{terms.split('|40=')[0]}|38={total}")
        ids.append(order)
    return requests, ids, fills


class Initiator:
    """QuickFIX with a trading session and a drop copy, and what they have received."""

    def __init__(self, args: argparse.Namespace, nodes: list[Fields]) -> None:
        settings = "TargetCompID=GAVEL\n"
        for nth, node in enumerate(nodes):
            host, port = node["fix"].split(":")
            settings += f"SocketConnectHost{nth or ''}={host}\n"
            settings += f"SocketConnectPort{nth or ''}={port}\n"
        settings += "[SESSION]\nSenderCompID=FIRM\n[SESSION]\nSenderCompID=COPY\n"
        self.process = start_peer(args, "initiator", settings)
        self.lines: queue.SimpleQueue[str] = queue.SimpleQueue()
        self.logons = self.answers = self.rejects = 0
        self.fills: dict[str, list[Fields]] = {"FIRM": [], "COPY": []}
        threading.Thread(target=self.pump, daemon=True).start()

    def pump(self) -> None:
        for line in self.process.stdout or []:
            self.lines.put(line)

    def read(self) -> None:
        line = self.lines.get(timeout=PATIENCE)
        fields = dict(field.split("=", 1) for field in line.split("\x01")[:-1])
        if not fields:
            self.logons += 1
        elif fields.get("150") == "F":
            self.fills[fields["56"]].append(fields)
        else:
            self.answers += 1
            self.rejects += fields.get("150") not in ("0", "4", "5")


def day(args: argparse.Namespace) -> tuple[dict[str, object], bool]:
    gavel = args.bin / "gavel"
    script = output("zstd", "-dc", args.data / "lobster/AMZN_5.script.csv.zst")
    requests, ids, expected = translate(script)
    admin = ["--admin", "nodes/node-1,nodes/node-2,nodes/node-3"]
    # The recorded fills need every order, also one whose cancel waits with it for a new primary.
    pathlib.Path("fix.toml").write_text("open = true\nsend_cancelled_orders = true\n")
    with cluster(gavel, 3, "--fix-config", "fix.toml") as nodes:
        pathlib.Path("secret").write_text("password")
        output(gavel, "fix", "add", "COPY", "--drop-copy=fills", "--password-file=secret", *admin)
        nodes.sort(key=lambda node: not leads(gavel, node))
        firm = Initiator(args, nodes)
        while firm.logons < 2:
            firm.read()
        began = time.monotonic()
        for nth, request in enumerate(requests):
            print(request, file=firm.process.stdin, flush=True)
            if nth == len(requests) // 2:
                os.kill(int(nodes[0]["fix_process"]), signal.SIGKILL)
                os.kill(int(nodes[0]["pid"]), signal.SIGKILL)
            while nth - firm.answers >= WINDOW:
                firm.read()
        while firm.answers < len(requests) or min(map(len, firm.fills.values())) < 2 * len(
            expected
        ):
            firm.read()
        seconds = time.monotonic() - began
        trades = list(csv.DictReader(output(gavel, "venue", "trades", *admin).splitlines()))
        firm.process.terminate()
    own, copies = firm.fills["FIRM"], firm.fills["COPY"]
    resting = {it["527"]: ids[int(it["11"])] for it in own if it["851"] == "1"}
    received = [
        (ids[int(it["11"])], resting[it["527"]], int(it["32"]), int(Decimal(it["31"]) * 10_000))
        for it in own
        if it["851"] == "2"
    ]
    copied = [(it["527"], it["54"], it["37"], it["32"], Decimal(it["31"])) for it in copies]
    listed = [
        (it["trade_id"], side, it[f"{word}_order_id"], it["qty"], Decimal(it["price"]))
        for it in trades
        for side, word in (("1", "buy"), ("2", "sell"))
    ]
    checks = {
        "fills_right": received == expected and len(own) == 2 * len(expected),
        "copy_equals_trades": sorted(copied) == sorted(listed),
        "copy_has_the_exec_ids": [it["17"] for it in copies] == [it["17"] for it in own],
        "nothing_rejected": firm.rejects == 0,
        "logged_on_again": firm.logons >= 4,
    }
    sizes = {"requests": len(requests), "trades": len(trades), "seconds": round(seconds, 1)}
    return {**sizes, **checks}, all(checks.values())


def speed(args: argparse.Namespace) -> tuple[dict[str, object], bool]:
    settings = f"SocketAcceptPort={ACCEPTOR_PORT}\n[SESSION]\nSenderCompID=GAVEL\nTargetCompID=FIRM"
    runs: dict[str, list[float]] = {}

    def note(name: str, key: str, *words: object) -> None:
        runs.setdefault(f"{name}_{key}", []).append(round(json.loads(output(*words))[key]))

    with cluster(args.bin / "gavel", args.nodes) as nodes:
        acceptor = start_peer(args, "acceptor", settings)
        next(iter(acceptor.stdout or []))
        ports = {"gateway": nodes[0]["fix"].split(":")[1], "quickfix": str(ACCEPTOR_PORT)}
        binary = [args.bin / "gavel-load", "run", "--json", "--out", "load", "--symbol", 1]
        binary += ["--connect", ",".join(node["order"] for node in nodes), "--allow-other-orders"]
        binary += ["--closed=1", "--sessions=1", "--rate=100000", "--seconds=1", "--warmup=1"]
        for run in range(args.runs):
            note("binary", "p50_us", *binary, "--floor-seconds", 0)
            note("gateway", "p50_us", "./peer", "load", ports["gateway"], f"ONE{run}", 10_000, 1)
            for name, port in ports.items():
                sender = f"MANY{run}" if name == "gateway" else "FIRM"
                note(name, "orders_per_s", "./peer", "load", port, sender, 50_000, WINDOW)
        acceptor.communicate("")
    median = {name: statistics.median(values) for name, values in runs.items()}
    slower = median["gateway_p50_us"] / median["binary_p50_us"]
    faster = median["gateway_orders_per_s"] / median["quickfix_orders_per_s"]
    ratios = {"p50_to_binary": round(slower, 2), "rate_to_quickfix": round(faster, 2)}
    return {**runs, **ratios}, slower <= 2.5 and faster >= 3


def time_takeover(args: argparse.Namespace, orders: int) -> float:
    """The milliseconds of one takeover, in a cluster of its own."""
    with (
        tempfile.TemporaryDirectory(dir=".") as folder,
        contextlib.chdir(folder),
        cluster(args.bin / "gavel", 3) as nodes,
    ):
        ports = [node["fix"].split(":")[1] for node in nodes[:2]]
        words = [*ports, nodes[0]["fix_process"], orders, WINDOW, round(args.rest * 1000)]
        return round(float(json.loads(output("../peer", "takeover", *words))["cancel_ms"]), 1)


def takeover(args: argparse.Namespace) -> tuple[dict[str, object], bool]:
    runs: dict[str, list[float]] = {}
    for _ in range(args.runs):
        for orders in (20_000, 200_000):
            runs.setdefault(f"cancel_ms_{orders}", []).append(time_takeover(args, orders))
    small, large = (statistics.median(times) for times in runs.values())
    return {**runs, "ratio": round(large / small, 2)}, large <= 500 and large <= 1.5 * small


def crowd(args: argparse.Namespace) -> tuple[dict[str, object], bool]:
    keys = f"sessions.sessions_max = {CROWD + 8}\nretransmit.pool_mib = 256\n"
    pathlib.Path("node.toml").write_text(keys)
    with cluster(args.bin / "gavel", 1, "--config", "node.toml") as (node,):
        began, port = time.monotonic(), node["fix"].split(":")[1]
        subprocess.run(["./peer", "crowd", port, str(CROWD), str(args.orders), "50"], check=True)
        rate = round(CROWD * args.orders / (time.monotonic() - began))
        process = pathlib.Path("/proc", node["fix_process"])
        peak_mib = int((process / "status").read_text().split("VmHWM:")[1].split()[0]) >> 10
        scratch_mib = max(it.stat().st_size for it in process.glob("fd/*") if it.is_file()) >> 20
    sizes = {"peak_mib": peak_mib, "scratch_mib": scratch_mib}
    return {"orders_per_s": rate, **sizes}, peak_mib <= 2_048


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    verbs = {"day": day, "speed": speed, "takeover": takeover, "crowd": crowd}
    parser.add_argument("what", choices=list(verbs))
    parser.add_argument("--bin", type=path, default=HERE.parents[1] / "target/release")
    parser.add_argument(
        "--data", type=path, default=path(os.environ.get("GAVEL_DATA", ".")) / "data"
    )
    parser.add_argument("--dir", default="/dev/shm", help="where the logs go")
    parser.add_argument("--nodes", type=int, default=1, help="of speed")
    parser.add_argument("--runs", type=int, default=5, help="of speed and takeover")
    parser.add_argument("--rest", type=float, default=2, help="of takeover")
    parser.add_argument("--orders", type=int, default=70_000, help="of crowd")
    args = parser.parse_args()
    if [name for _, name in socket.if_nameindex()] != ["lo"]:
        sys.exit("run this in a network namespace of its own: unshare -rn")
    if not (args.data / "quickfix/dictionaries").is_dir():
        sys.exit(f"{args.data} has no quickfix/dictionaries: set GAVEL_DATA or --data")
    subprocess.run(["ip", "link", "set", "lo", "up"], check=True)
    with tempfile.TemporaryDirectory(dir=args.dir) as folder, contextlib.chdir(folder):
        build = ["g++", "-std=c++14", "-O2", "-w", str(HERE / "peer.cpp"), "-o", "peer"]
        subprocess.run([*build, "-lquickfix", "-lpthread"], check=True)
        result, is_good = verbs[args.what](args)
    print(json.dumps(result))
    sys.exit(0 if is_good else 1)


if __name__ == "__main__":
    main()
