#!/usr/bin/env python3
"""Measures a second site behind a slow link, and prints one line of JSON.

Usage, as root: cargo build --release && benches/second_site.py [--delay-ms 30] [--rate 5000]

Three voters are measured without and with a learner at the second site. Then the link and the
voters die under load, and the learner takes over. The link's process and the learner share this
machine's CPUs with the voters.
Exit status 1 if a run of gavel-load is not valid.
"""

import contextlib
import json
import subprocess
import sys
import time
from typing import Any

from distant_sites import Sites, enter_first_site, host
from rig import make_parser, until

VOTERS, LEARNER = [1, 2, 3], 4


def site_of(node: int) -> int:
    return int(node == LEARNER)


def address(node: int, port: int) -> str:
    return f"{host(site_of(node))}:{port + node}"


class TwoSites(Sites):
    def start(self, node: int) -> subprocess.Popen[bytes]:
        peers = ", ".join(
            f'{{ id = {it}, address = "{address(it, 9020)}", orders = "{address(it, 9010)}" }}'
            for it in sorted({*VOTERS, node})
        )
        text = f'[orders]\nlisten = "{address(node, 9010)}"\n[admin]\nlisten = "127.0.0.1:0"\n'
        text += f'[cluster]\nname = "sites"\nnode = {node}\nkey = "key"\npeers = [{peers}]\n'
        (self.folder / f"{node}.toml").write_text(text)
        flags = ["--config", f"{node}.toml", "--data", f"node-{node}", "--quiet"]
        return self.spawn([*self.at[site_of(node)], self.gavel, "node", *flags])

    def load(self, name: str) -> list[str]:
        voters = ",".join(address(node, 9010) for node in VOTERS)
        line = [f"{self.gavel}-load", "run", "--connect", voters, "--out", name, "--json"]
        return [*line, "--rate", str(self.args.rate), "--seconds", str(self.args.seconds)]

    def last_index(self, node: int) -> int:
        return int(self.ask(f"cluster switch-site node-{node} --dry-run")["index"])


def measure(sites: TwoSites) -> dict[str, Any]:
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
    trade = [*sites.at[1], sites.gavel, "trade", "--connect", address(LEARNER, 9010)]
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
    enter_first_site()
    with contextlib.ExitStack() as stack:
        figures = measure(TwoSites(args, stack, 2))
    print(json.dumps(figures))
    sys.exit(not all(figures[run].get("valid") for run in ["without_learner", "with_learner"]))


if __name__ == "__main__":
    main()
