#!/usr/bin/env python3
"""Compares the books that QuickFIX builds from FIX market data with a recorded day's.

Usage: cargo build --release && benches/fix/prices.py [--every N] [--lines N] [--data FOLDER]

One session sends the day to three nodes. It and three others subscribe to five levels, in all
versions of FIX and with validation. At every N-th book of the exchange the flow pauses until each
session has that book and the day's volume. It prints one line of JSON.
With --signed, a few orders in a contract with prices at and below zero take the place of the day.

It needs g++, libquickfix-dev and zstd. Exit status 1 if a book differs or a message is rejected.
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
from xml.etree import ElementTree

from run import HERE, PATIENCE, WINDOW, Fields, cluster, output, path, translate

# Each session's BeginString and dictionary. FULL gets full refreshes, and the others increments.
SESSIONS = {
    "FIRM": ("FIX.4.4", "FIX44"),
    "FULL": ("FIX.4.4", "FIX44"),
    "OLD": ("FIX.4.2", "FIX42"),
    "NEW": ("FIXT.1.1", "FIX50SP2"),
}
BOOKS = "lobster/AMZN_2012-06-21_34200000_57600000_orderbook_5.csv.zst"
CONTRACT = (
    "POWER --ticks rts11-1 --price-min=-500 --currency EUR --multiplier 0.25 --qty-min 2 "
    "--expires 2099-01-01T00:00:00Z"
)
# Requests in that contract, and the volume and the book after each.
SIGNED = [
    ("D 54=1|38=5|40=2|44=-5.05", "0 B-50500:5"),
    ("D 54=2|38=3|40=2|44=0", "0 B-50500:5 S0:3"),
    ("G 41=0|54=1|38=5|40=2|44=-0.5", "0 B-5000:5 S0:3"),
    ("D 54=2|38=2|40=4|44=-30|99=-20", "0 B-5000:5 S0:3"),
    ("D 54=2|38=2|40=2|44=-9|59=7", "0 B-5000:5 S0:3"),
    ("D 54=2|38=2|40=2|44=-1", "2 B-5000:3 S0:3"),
    ("D 54=1|38=3|40=1", "5 B-5000:3"),
]


def shorten(dictionary: pathlib.Path) -> None:
    """Copies a dictionary without the unused messages, which QuickFIX is very slow to load."""
    tree = ElementTree.parse(dictionary)
    for messages in tree.findall("messages"):
        messages[:] = [it for it in messages if it.get("msgtype") in list("01234589ABbdijyWXYZ")]
    tree.write(dictionary.name)


def settings(dictionaries: pathlib.Path, nodes: list[Fields]) -> str:
    text = (
        "[DEFAULT]\nConnectionType=initiator\nTargetCompID=GAVEL\nHeartBtInt=30\nSocketNodelay=Y\n"
        "StartTime=00:00:00\nEndTime=00:00:00\nUseDataDictionary=Y\nDefaultApplVerID=FIX.5.0SP2\n"
        f"TransportDataDictionary={dictionaries}/FIXT11.xml\n"
    )
    for nth, (name, (version, dictionary)) in enumerate(SESSIONS.items()):
        host, port = nodes[nth % len(nodes)]["fix"].split(":")
        shorten(dictionaries / f"{dictionary}.xml")
        key = "AppDataDictionary" if version == "FIXT.1.1" else "DataDictionary"
        text += (
            f"[SESSION]\nSenderCompID={name}\nBeginString={version}\nSocketConnectHost={host}\n"
            f"SocketConnectPort={port}\n{key}={dictionary}.xml\n"
        )
    return text


class Screens:
    """QuickFIX, and the volume and book that each of its sessions last printed."""

    def __init__(self, symbol: str) -> None:
        pipe, line = subprocess.PIPE, ["./prices", "cfg", symbol]
        self.process = subprocess.Popen(line, stdin=pipe, stdout=pipe, text=True)
        self.lines: queue.SimpleQueue[str] = queue.SimpleQueue()
        self.books = dict.fromkeys(SESSIONS, "")
        self.unanswered = self.messages = 0
        threading.Thread(target=self.pump, daemon=True).start()

    def pump(self) -> None:
        for line in self.process.stdout or []:
            self.lines.put(line.strip())

    def read(self, awaited: str) -> None:
        try:
            word, _, rest = self.lines.get(timeout=PATIENCE).partition(" ")
        except queue.Empty:
            sys.exit(f"awaited: {awaited}\nthe sessions have: {self.books}")
        if word == "answer":
            self.unanswered -= 1
        elif word in self.books:
            self.books[word] = rest
            self.messages += 1
        else:
            sys.exit("unexpected: " + rest.replace("\x01", "|"))

    def send(self, request: str) -> None:
        print(request, file=self.process.stdin, flush=True)
        self.unanswered += 1
        while self.unanswered >= WINDOW:
            self.read("an answer")

    def await_book(self, book: str) -> None:
        while self.unanswered or set(self.books.values()) != {book}:
            self.read(book)


def levels(row: str) -> str:
    """A row of the exchange's books, as prices.cpp prints a book."""
    cells = [int(cell) for cell in row.split(",")]
    every = [("SB"[at // 2 % 2], cells[at], cells[at + 1]) for at in range(0, len(cells), 2)]
    return "".join(f" {side}{price}:{size}" for side, price, size in sorted(every) if size)


def play(args: argparse.Namespace, screens: Screens) -> dict[str, int]:
    script = output("zstd", "-dc", args.data / "lobster/AMZN_5.script.csv.zst")
    rows = output("zstd", "-dc", args.data / BOOKS).splitlines()
    requests = translate(script)[0]
    sent = volume = books = 0
    screens.await_book("0")
    for kind, *rest in (line.split(",") for line in script.splitlines()[: args.lines]):
        if kind == "B":
            books += 1
            if books % args.every == 0:
                screens.await_book(f"{volume}{levels(rows[int(rest[0])])}")
            continue
        screens.send(requests[sent])
        sent += 1
        if kind in "XM":
            volume += sum(int(fill.split(":")[1]) for fill in rest[5].split("|"))
    if books < args.every:
        sys.exit("no book was compared")
    return {"requests": sent, "books_ok": books // args.every, "messages": screens.messages}


def play_signed(screens: Screens) -> dict[str, int]:
    screens.await_book("0")
    for nth, (request, book) in enumerate(SIGNED):
        screens.send(f"{request}|11={nth}|55=POWER|15=EUR|2964=101")
        screens.await_book(book)
    return {"books_ok": len(SIGNED), "messages": screens.messages}


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--bin", type=path, default=HERE.parents[1] / "target/release")
    parser.add_argument("--data", type=path, default=os.environ.get("GAVEL_DATA", ".") + "/data")
    parser.add_argument("--dir", default="/dev/shm", help="where the logs go")
    parser.add_argument("--every", type=int, default=10, help="books from one pause to the next")
    parser.add_argument("--lines", type=int, help="play only this many lines of the script")
    parser.add_argument("--signed", action="store_true", help="trade at and below zero")
    args = parser.parse_args()
    dictionaries = args.data / "quickfix/dictionaries"
    if not dictionaries.is_dir():
        sys.exit(f"{args.data} has no quickfix/dictionaries: set GAVEL_DATA or --data")
    with tempfile.TemporaryDirectory(dir=args.dir) as folder, contextlib.chdir(folder):
        build = ["g++", "-std=c++14", "-O1", "-w", str(HERE / "prices.cpp"), "-o", "prices"]
        subprocess.run([*build, "-lquickfix", "-lpthread"], check=True)
        with cluster(args.bin / "gavel", 3, "--feed") as nodes:
            pathlib.Path("cfg").write_text(settings(dictionaries, nodes))
            if args.signed:
                admin = ",".join(node["admin"] for node in nodes)
                words = f"venue instrument add {CONTRACT} --admin {admin}".split()
                subprocess.run([args.bin / "gavel", *words], check=True, stdout=sys.stderr)
            screens = Screens("POWER" if args.signed else "GVL1")
            try:
                print(json.dumps(play_signed(screens) if args.signed else play(args, screens)))
            finally:
                screens.process.kill()


if __name__ == "__main__":
    main()
