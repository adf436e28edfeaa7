#!/usr/bin/env python3
"""Restores a venue from its archive alone, and prints one line of JSON.

Usage: cargo build --release, then one of

    benches/restore.py speed [--records 10000000]
    benches/restore.py age [--days 10] [--records 1000000]
    benches/restore.py day SCRIPT BOOK [--levels 5]

`speed` times a restore beside a restart that replays the same records. Exit status 1 if it takes
more than twice as long.

`age` fills an archive day by day under a shifted clock, for which it needs libfaketime. Each day
gets ten snapshots, as one of 100 million records does by default. It times restores of the first
day and of all days in turns. Exit status 1 if the latter take more than 1.5 times as long.

`day` replays a recorded day with funds on three nodes, kills them at 80 %, deletes their data, and
restores it. Exit status 1 unless each node then has every archived trade and posting, and hledger
accepts the balances.
"""

import contextlib
import json
import os
import re
import shutil
import signal
import statistics
import subprocess
import sys
import time
from pathlib import Path
from typing import Any

from archive import CONFIG, fill
from rig import Rig, make_parser, until

NODES = [1, 2, 3]
LOST_AT = 0.8
RATIO_MAX = 2
AGE_RATIO_MAX = 1.5
# Requests a second while the days of an archive are filled.
RATE = 200_000
# Few orders are in flight, so that the day lasts many times as long as the archive's delay.
PIPELINE = 16


def restore(
    rig: Rig, data: str, *flags: str, archive: str = "archive"
) -> tuple[float, int, dict[str, Any]]:
    """Restores the archive: the seconds, the peak memory (MiB) and the answer."""
    shutil.rmtree(rig.folder / data, ignore_errors=True)
    line = [rig.gavel, "data", "restore", archive, data, "--as-venue", "--json"]
    began = time.monotonic()
    verb = subprocess.Popen([*line, *flags], cwd=rig.folder, stdout=subprocess.PIPE)
    assert verb.stdout
    answer = verb.stdout.read()
    _, status, usage = os.wait4(verb.pid, 0)
    if status != 0:
        sys.exit("the restore has failed")
    return time.monotonic() - began, usage.ru_maxrss // 1024, json.loads(answer)


def restart(rig: Rig) -> float:
    """The seconds until a node has replayed its whole log, and serves."""
    if any(rig.folder.glob("data/snap-*")):
        sys.exit("the node has a snapshot, and would not replay every record")
    ready = rig.folder / "ready"
    ready.unlink(missing_ok=True)
    flags = ["--config", "gavel.toml", "--data", "data", "--ready-file", str(ready), "--quiet"]
    began = time.monotonic()
    node = rig.spawn([rig.gavel, "node", *flags])
    until("the node serves", ready.exists)
    seconds = time.monotonic() - began
    node.kill()
    node.wait()
    return seconds


def speed(rig: Rig) -> tuple[dict[str, Any], bool]:
    fill(rig.args, rig.folder, f"{CONFIG}[snapshots]\nevery_records = 0\n")
    rounds = [(restart(rig), *restore(rig, "restored")) for _ in range(rig.args.rounds)]
    restart_s = statistics.median(each[0] for each in rounds)
    restore_s = statistics.median(each[1] for each in rounds)
    _, _, restore_mib, restored = rounds[-1]
    _, tenth_mib, _ = restore(rig, "restored", "--until", str(restored["index"] // 10))
    figures = {
        **restored["kept"],
        "restart_s": round(restart_s, 3),
        "restore_s": round(restore_s, 3),
        "ratio": round(restore_s / restart_s, 2),
        "restore_mib": restore_mib,
        "restore_of_a_tenth_mib": tenth_mib,
    }
    return figures, restore_s <= RATIO_MAX * restart_s


def trade_a_day(rig: Rig, nth: int) -> None:
    """Runs the node under load at noon (UTC), `nth` days from now."""
    library = next(Path("/usr/lib").glob("*/faketime/libfaketime.so.1"))
    offset_s = nth * 86_400 + 43_200 - int(time.time()) % 86_400
    clock = [f"LD_PRELOAD={library}", f"FAKETIME={offset_s:+}", "FAKETIME_DONT_FAKE_MONOTONIC=1"]
    ready = rig.folder / "ready"
    ready.unlink(missing_ok=True)
    flags = ["--config", "gavel.toml", "--data", "data", "--ready-file", str(ready), "--quiet"]
    node = rig.spawn(["env", *clock, rig.gavel, "node", *flags])
    until("the node serves", ready.exists)
    address = ready.read_text().split()[0]
    words = f"run --connect {address} --out load --rate {RATE} --floor-seconds 0 --warmup 0"
    line = [rig.args.bin / "gavel-load", *words.split(), f"--seconds={rig.args.records // RATE}"]
    with subprocess.Popen(line, cwd=rig.folder, stderr=subprocess.PIPE, text=True) as load:
        assert load.stderr
        # Its sessions have ended by then, and the check takes longer than the day.
        if not any(said.startswith("checking every report") for said in load.stderr):
            sys.exit("gavel-load has failed")
        load.kill()
    node.terminate()
    node.wait()


def age(rig: Rig) -> tuple[dict[str, Any], bool]:
    tenth = rig.args.records // 10
    config = re.sub(r"snapshot_records = .*", f"snapshot_records = {tenth}", CONFIG)
    (rig.folder / "gavel.toml").write_text(f"{config}[snapshots]\nevery_records = {tenth}\n")
    trade_a_day(rig, 1)
    shutil.copytree(rig.folder / "archive", rig.folder / "first")
    for nth in range(2, rig.args.days + 1):
        trade_a_day(rig, nth)
    names = ["first", "archive"]
    rounds = [[restore(rig, "new", archive=it) for it in names] for _ in range(rig.args.rounds)]
    one_s, all_s = (statistics.median(each[nth][0] for each in rounds) for nth in (0, 1))
    one, of_all = (restored for _, _, restored in rounds[-1])
    figures = {
        "records": [one["index"], of_all["index"]],
        "replayed": [one["kept"]["records"], of_all["kept"]["records"]],
        "restore_s": [round(one_s, 3), round(all_s, 3)],
        "ratio": round(all_s / one_s, 2),
    }
    return figures, all_s <= AGE_RATIO_MAX * one_s


def replay_and_kill(rig: Rig) -> int:
    """Replays most of the day, and kills the client and its nodes. Returns the last record."""
    script, book = (str(path.resolve()) for path in (rig.args.script, rig.args.book))
    # Each line of the script becomes one record.
    lines = subprocess.check_output(["zstd", "-dcf", script]).count(b"\n")
    words = f"--levels {rig.args.levels} --pipeline {PIPELINE} --nodes {len(NODES)} --funded"
    words += " --data nodes --archive-out archive"
    replay = rig.spawn([rig.gavel, "lab", "replay", script, "--book", book, *words.split()])

    def is_due() -> bool:
        if replay.poll() is not None:
            sys.exit("the replay has ended")
        if not (rig.folder / "archive").exists():
            return False
        nodes = rig.ask("cluster status nodes").get("nodes", [])
        return any(node.get("commit", 0) >= LOST_AT * lines for node in nodes)

    until("most of the day is replayed", is_due, every_s=0.05)
    replay.send_signal(signal.SIGSTOP)
    for children in Path(f"/proc/{replay.pid}/task").glob("*/children"):
        for child in children.read_text().split():
            os.kill(int(child), signal.SIGKILL)
    replay.kill()
    replay.wait()
    return max(int(rig.ask(f"data state nodes/node-{node}")["index"]) for node in NODES)


def day(rig: Rig) -> tuple[dict[str, Any], bool]:
    logged = replay_and_kill(rig)
    for node in NODES:
        shutil.rmtree(rig.folder / f"nodes/node-{node}")

    def output(words: str) -> str:
        return rig.run([rig.gavel, *words.split()]).stdout

    exports = ["venue trades --after 0", "ledger postings --day all"]
    archived = [output(f"{words} --archive archive") for words in exports]
    restore_s, _, restored = restore(rig, "nodes/node-1")
    for node in NODES:
        data = f"nodes/node-{node}"
        orders = re.findall(r'orders = "(.*?)"', (rig.folder / f"{data}.toml").read_text())
        flags = ["--config", f"{data}.toml", "--data", data, "--listen", orders[node - 1]]
        rig.spawn([rig.gavel, "node", *flags, "--quiet"])

    def has_all(node: int) -> bool:
        return [output(f"{words} --admin nodes/node-{node}") for words in exports] == archived

    until("each node has what was archived", lambda: all(map(has_all, NODES)), every_s=1)
    journal = output("ledger postings --day all --format journal --admin nodes/node-1")
    checked = rig.run(["hledger", "-f", "-", "check", "balancednoautoconversion"], journal)
    trades = archived[0].count("\n") - 1
    figures = {
        "logged_records": logged,
        **restored["kept"],
        "archived_trades": trades,
        "restore_s": round(restore_s, 3),
        "hledger_accepts": checked.returncode == 0,
    }
    is_whole = 0 < trades == restored["kept"]["trades"] == journal.count(" trade ")
    return figures, is_whole and checked.returncode == 0


def main() -> int:
    parser = make_parser(__doc__.splitlines()[0])
    verbs = parser.add_subparsers(required=True)
    of_speed = verbs.add_parser("speed")
    of_speed.set_defaults(verb=speed)
    of_speed.add_argument("--records", type=int, default=10_000_000)
    of_speed.add_argument("--rate", type=int, default=100_000, help="requests a second")
    of_speed.add_argument("--rounds", type=int, default=3)
    of_age = verbs.add_parser("age")
    of_age.set_defaults(verb=age)
    of_age.add_argument("--days", type=int, default=10)
    of_age.add_argument("--records", type=int, default=1_000_000, help="in each day")
    of_age.add_argument("--rounds", type=int, default=5)
    of_day = verbs.add_parser("day")
    of_day.set_defaults(verb=day)
    of_day.add_argument("script", type=Path)
    of_day.add_argument("book", type=Path)
    of_day.add_argument("--levels", type=int, default=5)
    args = parser.parse_args()
    args.bin = args.bin.resolve()
    with contextlib.ExitStack() as stack:
        figures, is_met = args.verb(Rig(args, stack))
    print(json.dumps(figures))
    return int(not is_met)


if __name__ == "__main__":
    sys.exit(main())
