#!/usr/bin/env python3
"""Measures a second site behind a slow link, and prints one line of JSON.

Usage, as root: cargo build --release && benches/second_site.py [--delay-ms 30] [--rate 5000]

Each site is a network namespace. A process carries IP packets between two TUN devices and delays
each, so the kernel needs no netem. Three voters are measured without and with a learner at the
second site. Then the link and the voters die under load, and the learner takes over. The link's
process and the learner share this machine's CPUs with the voters.
Exit status 1 if a run of gavel-load is not valid.
"""

import argparse
import contextlib
import fcntl
import json
import multiprocessing
import os
import select
import struct
import subprocess
import sys
import time
from collections import deque
from pathlib import Path
from typing import Any

from rig import Rig, make_parser, until

INSIDE = "GAVEL_SECOND_SITE"
NEAR, FAR = "198.18.0.1", "198.18.0.2"
VOTERS, LEARNER = [1, 2, 3], 4
TUNSETIFF, IFF_TUN_NO_PI = 0x400454CA, 0x1001
MTU_BYTES = 9_000


def address(node: int, port: int) -> str:
    return f"{FAR if node == LEARNER else NEAR}:{port + node}"


def open_tun(name: bytes) -> int:
    device = os.open("/dev/net/tun", os.O_RDWR)
    fcntl.ioctl(device, TUNSETIFF, struct.pack("16sH22x", name, IFF_TUN_NO_PI))
    return device


def carry(near: int, far: int, delay_s: float) -> None:
    """Passes each packet from one device to the other, after the delay."""
    flying: deque[tuple[float, int, bytes]] = deque()
    while True:
        timeout = max(0.0, flying[0][0] - time.monotonic()) if flying else None
        for source in select.select([near, far], [], [], timeout)[0]:
            target = far if source == near else near
            flying.append((time.monotonic() + delay_s, target, os.read(source, MTU_BYTES)))
        while flying and flying[0][0] <= time.monotonic():
            _, target, packet = flying.popleft()
            os.write(target, packet)


class Sites(Rig):
    """Two sites and their link. This process is at the first; `stack` ends all that is started."""

    def __init__(self, args: argparse.Namespace, stack: contextlib.ExitStack) -> None:
        super().__init__(args, stack)
        keeper = str(self.spawn(["unshare", "--net", "sleep", "infinity"]).pid)
        namespace = Path(f"/proc/{keeper}/ns/net")
        until("the second site exists", lambda: not namespace.samefile("/proc/self/ns/net"))
        self.far = ["nsenter", f"--net={namespace}"]
        ends = (open_tun(b"near"), open_tun(b"far"), args.delay_ms / 1_000)
        subprocess.run(["ip", "link", "set", "far", "netns", keeper], check=True)
        for device, own in [("near", NEAR), ("far", FAR)]:
            script = f"link set lo up\naddress add {own}/24 dev {device}\n"
            script += f"link set {device} up mtu {MTU_BYTES} txqueuelen 10000\n"
            site = self.far if own == FAR else []
            subprocess.run([*site, "ip", "-batch", "-"], input=script, text=True, check=True)
        self.link = multiprocessing.get_context("fork").Process(target=carry, args=ends)
        self.link.start()
        stack.callback(self.link.kill)

    def start(self, node: int) -> subprocess.Popen[bytes]:
        peers = ", ".join(
            f'{{ id = {it}, address = "{address(it, 9020)}", orders = "{address(it, 9010)}" }}'
            for it in sorted({*VOTERS, node})
        )
        text = f'[orders]\nlisten = "{address(node, 9010)}"\n[admin]\nlisten = "127.0.0.1:0"\n'
        text += f'[cluster]\nname = "sites"\nnode = {node}\nkey = "key"\npeers = [{peers}]\n'
        (self.folder / f"{node}.toml").write_text(text)
        flags = ["--config", f"{node}.toml", "--data", f"node-{node}", "--quiet"]
        return self.spawn([*(self.far if node == LEARNER else []), self.gavel, "node", *flags])

    def load(self, name: str) -> list[str]:
        voters = ",".join(address(node, 9010) for node in VOTERS)
        line = [f"{self.gavel}-load", "run", "--connect", voters, "--out", name, "--json"]
        return [*line, "--rate", str(self.args.rate), "--seconds", str(self.args.seconds)]

    def last_index(self, node: int) -> int:
        return int(self.ask(f"cluster switch-site node-{node} --dry-run")["index"])


def measure(sites: Sites) -> dict[str, Any]:
    until("there is a key", lambda: sites.succeeds("cluster key key"))
    voters = [sites.start(node) for node in VOTERS]
    until("the first site serves", lambda: sites.succeeds("cluster status ."))
    without = json.loads(sites.run(sites.load("without")).stdout)
    learner = sites.start(LEARNER)
    add = f"cluster add . {LEARNER} --role learner --address {address(LEARNER, 9020)}"
    until("the learner joins", lambda: sites.succeeds(f"{add} --orders {address(LEARNER, 9010)}"))
    reached = sites.last_index(VOTERS[0])
    until("the learner has caught up", lambda: sites.last_index(LEARNER) >= reached)
    beside = json.loads(sites.run(sites.load("with")).stdout)

    load = sites.spawn(sites.load("lost"))
    reached = sites.last_index(VOTERS[0]) + sites.args.rate
    until("orders flow", lambda: sites.last_index(VOTERS[0]) >= reached)
    time.sleep(2)
    sites.link.kill()
    for process in [*voters, load]:
        process.kill()
    began = time.monotonic()
    learner.terminate()
    learner.wait()
    kept = sites.ask(f"cluster switch-site node-{LEARNER} --name sites --open")["index"]
    sites.start(LEARNER)
    until("the second site serves", lambda: sites.succeeds(f"cluster status node-{LEARNER}"))
    trade = [*sites.far, sites.gavel, "trade", "--connect", address(LEARNER, 9010)]
    sites.run(trade, "sell 1 @ 100\nbuy 1 @ 100\n").check_returncode()
    first_trade_s = time.monotonic() - began
    on_a_majority = sorted(sites.last_index(node) for node in VOTERS)[1]
    return {
        "delay_ms": sites.args.delay_ms,
        "without_learner": without,
        "with_learner": beside,
        "records_lost": max(0, on_a_majority - kept),
        "first_trade_s": round(first_trade_s, 3),
    }


def main() -> None:
    parser = make_parser(__doc__)
    parser.add_argument("--delay-ms", type=float, default=30, help="in each direction")
    parser.add_argument("--rate", type=int, default=5_000, help="orders a second")
    parser.add_argument("--seconds", type=int, default=20, help="of each run; at least 10")
    args = parser.parse_args()
    if INSIDE not in os.environ:
        os.environ[INSIDE] = "yes"
        os.execvp("unshare", ["unshare", "--net", sys.executable, *sys.argv])
    with contextlib.ExitStack() as stack:
        figures = measure(Sites(args, stack))
    print(json.dumps(figures))
    sys.exit(not all(figures[run].get("valid") for run in ["without_learner", "with_learner"]))


if __name__ == "__main__":
    main()
