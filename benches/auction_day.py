#!/usr/bin/env python3
"""Trades a short day with an opening, a volatility and a closing auction, and writes its ITCH file.

Usage: cargo build --release && benches/auction_day.py FILE && cargo xtask itch FILE

Exit status 1 if the feed does not have the three crosses that the orders must give.
"""

import contextlib
import shutil
import sys
from pathlib import Path

from rig import Rig, make_parser, until

CROSSES = [
    "the opening auction trades 30 @ 100",
    "the reopening auction trades 15 @ 103",
    "the closing auction trades 12 @ 103",
]


def play(rig: Rig) -> None:
    flags = "--nodes 1 --dir nodes --feed --ready-file ready"
    cluster = rig.spawn([rig.gavel, "cluster", "up", *flags.split()])
    rig.stack.callback(cluster.wait)
    rig.stack.callback(cluster.terminate)
    until("the node is ready", (rig.folder / "ready").exists)
    node = dict(word.split("=") for word in (rig.folder / "ready").read_text().split())

    def operate(words: str) -> None:
        rig.run([rig.gavel, *words.split(), "--admin", node["admin"]]).check_returncode()

    def trade(*lines: str) -> str:
        done = rig.run([rig.gavel, "trade", "--connect", node["order"]], "\n".join(lines))
        done.check_returncode()
        return done.stdout

    until("the feed has begun", lambda: rig.succeeds("feed read nodes/node-1 --symbol GVL1"))
    operate("venue bands GVL1 --dynamic 2% --action auction --call-seconds 3")
    operate("venue phase GVL1 opening-auction")
    trade("sell 30 @ 100", "sell 10 @ 101", "sell 10 @ 102", "sell 20 @ 103", "sell 9 @ 103 close")
    trade("buy 20 @ 100", "buy 10 @ market", "buy 5 @ 99 open", "buy 7 @ 98")
    operate("venue phase GVL1 continuous")
    trade("buy 30 @ 104", "buy 5 @ market")
    until("the volatility auction has ended", lambda: "Continuous" in trade("instrument"), 0.5)
    trade("buy 2 @ 103", "buy 12 @ market close")
    operate("venue phase GVL1 closing-auction")
    operate("venue phase GVL1 closed")
    operate("feed next-session")


def main() -> None:
    parser = make_parser(__doc__)
    parser.add_argument("file", type=Path, help="where the ITCH file goes")
    args = parser.parse_args()
    with contextlib.ExitStack() as stack:
        rig = Rig(args, stack)
        play(rig)
        rig.ask("feed read nodes/node-1 --out day.itch")
        shutil.copy(rig.folder / "day.itch", args.file)
        lines = rig.run([rig.gavel, "feed", "read", "day.itch"]).stdout.splitlines()
    crosses = [line.split(" Q ")[1] for line in lines if " Q " in line]
    print(*crosses, sep="\n")
    sys.exit(crosses != CROSSES)


if __name__ == "__main__":
    main()
