#!/usr/bin/env python3
"""Takes a real FIX engine through short days, and checks that its application gets every fill.

Usage: cargo build --release && benches/fix/days.py [--engine quickfix|asyncfix] [--days N]

The engine has the settings of docs/clients/fix.md, a file store, a trading session and a drop copy.
A binary client trades with it all the time. Its day ends before, with or after the venue's. On most
days a gateway or the primary is killed, and started again. An engine knows one end in 24 hours, so
it is killed and started with the next one each day. The result is one line of JSON.

QuickFIX needs g++ and libquickfix-dev. Exit status 1 if a fill is missing or comes twice without a
flag, or if an order is entered twice.
"""

import argparse
import collections
import contextlib
import csv
import json
import os
import pathlib
import random
import re
import signal
import subprocess
import sys
import tempfile
import threading
import time
from collections.abc import Callable

from run import HERE, PATIENCE, Fields, cluster, output, path, ready_nodes

SESSIONS = ("FIRM", "COPY")
ADMIN = ("--admin", "nodes/node-1,nodes/node-2,nodes/node-3")
FILLS_PER_S = 40
# Seconds by which the engine's day ends after the venue's. They are used in turn.
SKEWS = (0, -4, 4, -1, 1)
VICTIMS = [["fix_process"], ["pid"], ["fix_process", "pid"], []]


def clock(seconds: int) -> str:
    return time.strftime("%H:%M:%S", time.gmtime(seconds))


def settings(dictionary: pathlib.Path, nodes: list[Fields], end: int) -> str:
    """The manual's settings, with these gateways and for a reset at the time `end`."""
    manual = (HERE.parents[1] / "docs/clients/fix.md").read_text()
    text = manual.split("```ini\n")[1].split("```")[0]
    values = {"DataDictionary": str(dictionary)}
    for key, hour, minute, second in re.findall(r"(\w+Time)=(\d+):(\d+):(\d+)", text):
        values[key] = clock(end + (int(hour) - 17) * 3600 + int(minute) * 60 + int(second))
    for nth, node in enumerate(nodes):
        for part, value in zip(("Host", "Port"), node["fix"].split(":"), strict=True):
            values[f"SocketConnect{part}{nth or ''}"] = value
    for key, value in values.items():
        text = re.sub(f"(?m)^{key}=.*", f"{key}={value}", text)
    common, session = text.split("[SESSION]")
    return common + "".join(f"[SESSION]{session.replace('ACME1', name)}" for name in SESSIONS)


class Application:
    """What the engine has handed to the firm."""

    def __init__(self) -> None:
        # The trade's id and the Side of each fill.
        self.fills: dict[str, set[tuple[str, str]]] = {name: set() for name in SESSIONS}
        self.newest = dict.fromkeys(SESSIONS, "")
        self.order_ids: dict[str, str] = {}
        self.counts = collections.Counter(flagged=0, unflagged=0, doubled=0, rejects=0)

    def read(self, engine: "subprocess.Popen[str]") -> None:
        for line in engine.stdout or []:
            fields = dict(field.split("=", 1) for field in line.split("\x01")[:-1])
            if fields.get("150") == "F":
                name, fill = fields["56"], (fields["527"], fields["54"])
                is_flagged = "Y" in (fields.get("43"), fields.get("97"))
                self.counts["flagged" if is_flagged else "unflagged"] += fill in self.fills[name]
                self.fills[name].add(fill)
                self.newest[name] = max(self.newest[name], fields["60"])
            elif fields.get("150") == "0":
                first = self.order_ids.setdefault(fields["11"], fields["37"])
                self.counts["doubled"] += first != fields["37"]
            elif fields.get("35") == "3":
                print(line.replace("\x01", "|"), file=sys.stderr)
                self.counts["rejects"] += 1


class Run:
    def __init__(self, args: argparse.Namespace, stack: contextlib.ExitStack) -> None:
        self.args, self.stack, self.gavel = args, stack, args.bin / "gavel"
        self.nodes = stack.enter_context(cluster(self.gavel, 3))
        pathlib.Path("secret").write_text("password")
        for words in (["FIRM"], ["COPY", "--drop-copy=fills"]):
            if not self.operate("fix", "add", *words, "--password-file=secret"):
                sys.exit("a session cannot be added")
        ports = ",".join(node["order"] for node in self.nodes)
        self.seller = self.spawn([str(self.gavel), "trade", "--connect", ports, "--symbol", "GVL1"])
        self.application, self.random = Application(), random.Random(args.seed)
        self.engine: subprocess.Popen[str] | None = None
        self.reader = threading.Thread()
        self.steps = 0

    def operate(self, *words: str) -> bool:
        return subprocess.call([self.gavel, *words, *ADMIN], stdout=subprocess.DEVNULL) == 0

    def spawn(self, line: list[str], stdout: int = subprocess.DEVNULL) -> "subprocess.Popen[str]":
        process = subprocess.Popen(line, stdin=subprocess.PIPE, stdout=stdout, text=True)
        self.stack.enter_context(process)
        self.stack.callback(process.kill)
        return process

    def start_engine(self, end: int) -> None:
        if self.engine:
            self.engine.kill()
            self.reader.join()
        dictionary = self.args.data / "quickfix/dictionaries/FIX44.xml"
        pathlib.Path("peer.cfg").write_text(settings(dictionary, self.nodes, end))
        line = ["./peer", "initiator", "peer.cfg"]
        if self.args.engine == "asyncfix":
            ports = [node["fix"] for node in self.nodes]
            line = [sys.executable, str(HERE / "asyncfix_peer.py"), str(end), *ports]
        self.engine = self.spawn(line, subprocess.PIPE)
        self.reader = threading.Thread(target=self.application.read, args=[self.engine])
        self.reader.start()

    def trade_until(self, what: str, is_so: Callable[[], bool]) -> None:
        """The firm bids twice a second, logged on or not, for more than the client sells."""
        deadline = time.monotonic() + PATIENCE
        while not is_so():
            if time.monotonic() > deadline:
                print(
                    output("tail", "-n", "20", *pathlib.Path().glob("nodes/gateway-*.log")),
                    file=sys.stderr,
                )
                sys.exit(f"waited in vain until {what}")
            if self.engine and self.steps % (FILLS_PER_S // 2) == 0:
                order = f"D 11=bid-{self.steps}|55=GVL1|54=1|38=500|40=2|44=100|59=1"
                print(order, file=self.engine.stdin, flush=True)
            print("sell 1 @ 100", file=self.seller.stdin, flush=True)
            self.steps += 1
            time.sleep(1 / FILLS_PER_S)

    def kill(self, key: str) -> None:
        """Kills the primary (`pid`) or the firm's gateway (`fix_process`), if there is one."""

        def is_victim(node: Fields) -> bool:
            if key == "fix_process":
                return "FIRM" in output(
                    self.gavel, "fix", "sessions", "--gateway", node["fix_metrics"]
                )
            status = output(self.gavel, "status", "--json", "--admin", f"nodes/node-{node['id']}")
            return bool(status) and json.loads(status)["replication"]["role"] == "leader"

        node = next(filter(is_victim, ready_nodes()), None)
        if not node:
            return
        os.kill(int(node[key]), signal.SIGKILL)
        self.application.counts["kills"] += 1

    def day(self, nth: int) -> None:
        skew = SKEWS[nth % len(SKEWS)]
        end = 0

        def schedule() -> bool:
            """Sets the venue's reset, which fails during a failover."""
            nonlocal end
            end = int(time.time()) + 5 - min(skew, 0)
            is_set = all(
                self.operate("fix", "change", it, "--reset", clock(end)) for it in SESSIONS
            )
            return is_set and time.time() + 2 < end + min(skew, 0)

        self.trade_until("the reset is set", schedule)
        self.start_engine(end + skew)
        fault_at = end + self.random.uniform(-3, 2)
        self.trade_until("the fault is due", lambda: time.time() > fault_at)
        for key in VICTIMS[nth % len(VICTIMS)]:
            self.kill(key)
        morning = time.strftime("%Y%m%d-%H:%M:%S", time.gmtime(end + max(skew, 0) + 2))
        newest = self.application.newest
        self.trade_until(f"fills came after day {nth}", lambda: min(newest.values()) > morning)

    def judge(self) -> dict[str, int]:
        self.seller.communicate()
        rows = csv.DictReader(output(self.gavel, "venue", "trades", *ADMIN).splitlines())
        bought = {(row["trade_id"], "1") for row in rows}
        due = {"FIRM": bought, "COPY": bought | {(trade, "2") for trade, _ in bought}}
        fills, deadline = self.application.fills, time.monotonic() + PATIENCE
        while fills != due and time.monotonic() < deadline:
            time.sleep(0.1)
        missing = sum(len(due[name] ^ fills[name]) for name in SESSIONS)
        return {"trades": len(bought), "missing": missing, **self.application.counts}


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--engine", choices=["quickfix", "asyncfix"], default="quickfix")
    parser.add_argument("--days", type=int, default=50)
    parser.add_argument("--seed", type=int, default=1, help="of the times of the faults")
    parser.add_argument("--bin", type=path, default=HERE.parents[1] / "target/release")
    parser.add_argument(
        "--data", type=path, default=path(os.environ.get("GAVEL_DATA", ".")) / "data"
    )
    args = parser.parse_args()
    with contextlib.ExitStack() as stack:
        stack.enter_context(contextlib.chdir(stack.enter_context(tempfile.TemporaryDirectory())))
        if args.engine == "quickfix":
            build = ["g++", "-std=c++14", "-w", str(HERE / "peer.cpp"), "-o", "peer"]
            subprocess.run([*build, "-lquickfix", "-lpthread"], check=True)
        run = Run(args, stack)
        for nth in range(args.days):
            run.day(nth)
        result = run.judge()
    print(json.dumps({"engine": args.engine, "days": args.days, **result}))
    sys.exit(any(result[key] for key in ("missing", "unflagged", "doubled", "rejects")))


if __name__ == "__main__":
    main()
