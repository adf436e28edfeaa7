"""Measures a node with a large ledger: its deposits, memory and restart. Prints a line of JSON."""

import contextlib
import json
import re
import subprocess
import sys
import time
from statistics import median

from rig import Rig, make_parser, until

ASSETS = ("BTC", "ETH", "USD")
RESTARTS = 3
MIB = 1 << 20
FEW_BALANCES = 1_024


class Venue(Rig):
    node: subprocess.Popen[bytes]

    def start(self, data: str, balances_max: int) -> float:
        """The seconds until the node serves orders."""
        (self.folder / "gavel.toml").write_text(f"book.balances_max = {balances_max}\n")
        ready = self.folder / "ready"
        ready.unlink(missing_ok=True)
        flags = f"--config gavel.toml --data {data} --listen 127.0.0.1:0 --ready-file ready"
        began = time.monotonic()
        with (self.folder / "said").open("w") as said:
            self.node = self.spawn([self.gavel, "node", *flags.split()], said)
        until("the node serves", lambda: ready.exists() or self.node.poll() is not None)
        seconds = time.monotonic() - began
        if self.node.poll() is not None:
            sys.exit("the node did not start")
        until("the shadow answers", lambda: self.succeeds(f"ledger asset list --admin ./{data}"))
        return seconds

    def kill(self) -> None:
        self.node.kill()
        self.node.wait()

    def machine_bytes(self) -> float:
        """The size of one machine, as the node has printed it at its start."""
        (mib,) = re.findall(r"([\d.]+) MiB +machine", (self.folder / "said").read_text())
        return float(mib) * MIB

    def ledger(self, words: str) -> None:
        line = [self.gavel, "ledger", *words.split(), "--admin", "./full"]
        subprocess.run(line, cwd=self.folder, stdout=subprocess.DEVNULL, check=True)

    def deposit(self, accounts: int) -> float:
        """The seconds in which each account gets one unit of each asset."""
        for asset in ASSETS:
            self.ledger(f"asset add {asset} --decimals 8")
        balances = (f"{it},{asset}" for it in range(1, accounts + 1) for asset in ASSETS)
        with (self.folder / "deposits.csv").open("w") as table:
            table.write("kind,account,asset,amount,sender,number\n")
            table.writelines(f"deposit,{it},1,bank,{nth}\n" for nth, it in enumerate(balances, 1))
        began = time.monotonic()
        self.ledger("batch deposits.csv")
        return time.monotonic() - began


def measure(venue: Venue, accounts: int) -> dict[str, float]:
    balances = len(ASSETS) * accounts
    # The fee account has balances too.
    balances_max = balances + len(ASSETS)
    venue.start("empty", FEW_BALANCES)
    empty_bytes = venue.machine_bytes()
    venue.kill()
    venue.start("full", balances_max)
    deposits_s = venue.deposit(accounts)
    restarts = []
    for _ in range(RESTARTS):
        venue.kill()
        restarts.append(venue.start("full", balances_max))
        assets = venue.ask("ledger asset list --admin ./full")["assets"]
        if [it["supply"] for it in assets] != [str(accounts)] * len(ASSETS):
            sys.exit(f"a restart has lost deposits: {assets}")
    return {
        "deposits_per_s": balances / deposits_s,
        "balance_bytes": (venue.machine_bytes() - empty_bytes) / balances,
        "restart_s": median(restarts),
    }


def main() -> None:
    parser = make_parser(__doc__)
    parser.add_argument("--accounts", type=int, default=1_000_000, help="each gets three assets")
    args = parser.parse_args()
    if args.accounts < 1:
        parser.error("--accounts is at least 1")
    with contextlib.ExitStack() as stack:
        print(json.dumps(measure(Venue(args, stack), args.accounts)))


if __name__ == "__main__":
    main()
