#!/usr/bin/env python3
"""Lets QuickFIX make a market in FIX 4.2, 4.4 and 5.0 SP2, with its validation on.

Usage: cargo build --release && benches/fix/quotes.py [--data FOLDER]

In each version it quotes, is filled, trips its protection, is refused, resets the trip, and cancels
its quotes. It needs g++ and libquickfix-dev, and prints a line of JSON. Exit status 1 if a message
is not the expected one, or if either side sends a Reject.
"""

import argparse
import contextlib
import json
import os
import pathlib
import queue
import subprocess
import sys
import tempfile
import threading

from prices import shorten
from run import HERE, PATIENCE, cluster, path

# Each version's BeginString and dictionary.
VERSIONS = {"FIX.4.2": "FIX42", "FIX.4.4": "FIX44", "FIXT.1.1": "FIX50SP2"}
BOTH = "299=a|55=GVL1|132=99|133=101|134=80|135=80"
OFF_TICK = "299=b|55=GVL2|132=20.000001|134=50"


class Maker:
    """QuickFIX as the session FIRM."""

    def __init__(self, process: "subprocess.Popen[str]", version: str) -> None:
        self.process, self.version = process, version
        self.lines: queue.Queue[str] = queue.Queue()
        threading.Thread(target=self.read, daemon=True).start()
        self.messages = 0

    def read(self) -> None:
        for line in self.process.stdout or []:
            self.lines.put("|" + line.strip().replace("\x01", "|"))

    def send(self, request: str) -> None:
        print(request, file=self.process.stdin, flush=True)

    def quote(self, entries: list[str], more: str = "") -> None:
        # FIX 4.2 requires an underlying in each set, and has no Account in a MassQuote.
        underlying = "|311=GVL" if self.version == "FIX.4.2" else ""
        head = f"117=q{more}|296=1|302=s{underlying}|304={len(entries)}|295={len(entries)}"
        self.send(f"i {head}|{'|'.join(entries)}")

    def expect(self, fields: str) -> None:
        line = self.lines.get(timeout=PATIENCE)
        if not all(f"|{field}" in line for field in fields.split("|")):
            sys.exit(f"{self.version}: expected {fields}, and got {line}")
        self.messages += 1


def settings(dictionaries: pathlib.Path, version: str, gateway: str) -> str:
    host, port = gateway.split(":")
    shorten(dictionaries / f"{VERSIONS[version]}.xml")
    key = "AppDataDictionary" if version == "FIXT.1.1" else "DataDictionary"
    return (
        "[SESSION]\nConnectionType=initiator\nSenderCompID=FIRM\nTargetCompID=GAVEL\n"
        "HeartBtInt=30\nReconnectInterval=1\nStartTime=00:00:00\nEndTime=00:00:00\n"
        "FileStorePath=store\nUseDataDictionary=Y\nDefaultApplVerID=FIX.5.0SP2\n"
        f"TransportDataDictionary={dictionaries}/FIXT11.xml\n{key}={VERSIONS[version]}.xml\n"
        f"BeginString={version}\nSocketConnectHost={host}\nSocketConnectPort={port}\n"
    )


def play(maker: Maker, gavel: pathlib.Path, order_port: str) -> None:
    def take(order: str) -> None:
        line = [str(gavel), "trade", "--connect", order_port, "--symbol", "GVL1"]
        subprocess.run(line, input=order, text=True, stdout=subprocess.DEVNULL, check=True)

    maker.expect("logon")
    maker.quote([BOTH, OFF_TICK])
    maker.expect("35=b|117=q|297=0|296=1|295=1|299=b|368=8")
    take("buy 5 @ 101")
    maker.expect("35=8|11=a|54=2|32=5|31=101|151=75")
    take("sell 15 @ 99")
    maker.expect("35=8|11=a|54=1|32=15|31=99|151=65")
    for _ in range(2):
        maker.expect("35=8|11=a|39=4")
    maker.expect("35=B")
    maker.quote([BOTH])
    maker.expect("35=b|297=5|300=3")
    maker.quote([BOTH], "|131=RESET-1")
    maker.expect("35=b|297=0")
    take("buy 1 @ 101")
    maker.expect("35=8|11=a|32=1|151=79")
    maker.send("Z 117=c|298=1|295=1|55=GVL1")
    for _ in range(2):
        maker.expect("35=8|11=a|39=4")
    maker.expect("35=b|117=c|297=1")


def run(args: argparse.Namespace, peer: pathlib.Path, version: str) -> int:
    gavel = args.bin / "gavel"
    with cluster(gavel, 1) as [node]:
        pathlib.Path("secret").write_text("password")
        for words in (
            "venue firm add maker --accounts 7",
            f"fix add FIRM --firm maker --fix-version {version} --password-file secret",
            "venue limits 7 --quote-volume-max 20 --quote-window-ms 600000",
        ):
            line = [gavel, *words.split(), "--admin", "nodes/node-1"]
            subprocess.run(line, stdout=subprocess.DEVNULL, check=True)
        dictionaries = args.data / "quickfix/dictionaries"
        pathlib.Path("peer.cfg").write_text(settings(dictionaries, version, node["fix"]))
        pipe = subprocess.PIPE
        line = [peer, "initiator", "peer.cfg"]
        with subprocess.Popen(line, stdin=pipe, stdout=pipe, text=True) as process:
            try:
                maker = Maker(process, version)
                play(maker, gavel, node["order"])
                return maker.messages
            finally:
                process.kill()


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--bin", type=path, default=HERE.parents[1] / "target/release")
    parser.add_argument(
        "--data", type=path, default=path(os.environ.get("GAVEL_DATA", ".")) / "data"
    )
    args = parser.parse_args()
    messages = {}
    with tempfile.TemporaryDirectory() as folder:
        peer = path(folder) / "peer"
        build = ["g++", "-std=c++14", "-w", str(HERE / "peer.cpp"), "-o", str(peer)]
        subprocess.run([*build, "-lquickfix", "-lpthread"], check=True)
        for version in VERSIONS:
            (peer.parent / version).mkdir()
            with contextlib.chdir(peer.parent / version):
                messages[version] = run(args, peer, version)
    print(json.dumps({"messages_as_expected": messages}))


if __name__ == "__main__":
    main()
