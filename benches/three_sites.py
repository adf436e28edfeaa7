#!/usr/bin/env python3
"""Fails over between voters at three distant sites, and prints one line of JSON.

Usage, as root: cargo build --release && benches/three_sites.py [--delay-ms 22] [--trials 5]

The nodes have the timing of the inventory `three-sites`. In each trial a client at the first site
enters a bid, the primary is killed, and a second client sells to that bid. The time is that from
the kill to the second client's fill, with its search for the new primary and its logon.
Exit status 1 if a bid is lost.
"""

import contextlib
import json
import statistics
import subprocess
import sys
import time
from typing import Any

from distant_sites import Sites, enter_first_site, host
from rig import make_parser, until

SITES = range(3)
TIMING = "lease_ms = 120\nelection_ms = 240\n"


class ThreeSites(Sites):
    def start(self, site: int) -> subprocess.Popen[bytes]:
        peers = ", ".join(
            f'{{ id = {it + 1}, address = "{host(it)}:9020", orders = "{host(it)}:9010" }}'
            for it in SITES
        )
        text = f'[orders]\nlisten = "{host(site)}:9010"\nopen = true\n'
        text += '[admin]\nlisten = "127.0.0.1:0"\n'
        text += f'[cluster]\nname = "sites"\nnode = {site + 1}\nkey = "key"\npeers = [{peers}]\n'
        (self.folder / f"{site}.toml").write_text(text + TIMING)
        flags = ["--config", f"{site}.toml", "--data", f"node-{site}", "--quiet"]
        return self.spawn([*self.at[site], self.gavel, "node", *flags])

    def primary(self) -> int | None:
        """The primary's site, if all nodes are healthy."""
        views = [self.ask(f"status --admin node-{site}") for site in SITES]
        if not all(view.get("healthy") and view["replication"]["voters"] == 3 for view in views):
            return None
        return next((site for site in SITES if views[site]["replication"]["primary"]), None)

    def trade(self, script: str) -> str:
        nodes = ",".join(f"{host(site)}:9010" for site in SITES)
        return self.run([self.gavel, "trade", "--plaintext", "--connect", nodes], script).stdout


def measure(sites: ThreeSites) -> dict[str, Any]:
    until("there is a key", lambda: sites.succeeds("cluster key key"))
    nodes = [sites.start(site) for site in SITES]
    outages_s, lost = [], 0
    for _ in range(sites.args.trials):
        until("all nodes are healthy", lambda: sites.primary() is not None, every_s=0.2)
        if "new" not in sites.trade("buy 1 @ 100 gtc\n"):
            sys.exit("the cluster takes no order")
        primary = sites.primary()
        if primary is None:
            sys.exit("the cluster has failed over by itself")
        nodes[primary].kill()
        began = time.monotonic()
        lost += "sold 1" not in sites.trade("sell 1 @ 100 ioc\n")
        outages_s.append(time.monotonic() - began)
        nodes[primary].wait()
        nodes[primary] = sites.start(primary)
    return {
        "round_trip_ms": 2 * sites.args.delay_ms,
        "trials": len(outages_s),
        "lost": lost,
        "median_s": round(statistics.median(outages_s), 3),
        "max_s": round(max(outages_s), 3),
    }


def main() -> None:
    parser = make_parser(__doc__)
    parser.add_argument("--delay-ms", type=float, default=22, help="in each direction")
    parser.add_argument("--trials", type=int, default=5)
    args = parser.parse_args()
    enter_first_site()
    with contextlib.ExitStack() as stack:
        figures = measure(ThreeSites(args, stack, len(SITES)))
    print(json.dumps(figures))
    sys.exit(figures["lost"] > 0)


if __name__ == "__main__":
    main()
