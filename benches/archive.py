#!/usr/bin/env python3
"""Times the export of an order archive beside a replay of it, and prints one line of JSON.

Usage: cargo build --release && benches/archive.py [--records 10000000] [--dir FOLDER]

A private node fills the archive under gavel-load. The archive gets no snapshot but its first, so
that `gavel data state` replays every record. The export is a CSV file, about 300 bytes a record.
Exit status 1 if the export takes more than twice the replay.
"""

import argparse
import json
import os
import pathlib
import statistics
import subprocess
import sys
import tempfile
import time

CONFIG = """[orders]
listen = "127.0.0.1:0"
[admin]
listen = "127.0.0.1:0"
[archive]
dir = "archive"
delay_s = 1
snapshot_records = 1_000_000_000_000
"""


def fill(args: argparse.Namespace, folder: pathlib.Path, config: str = CONFIG) -> None:
    """Runs a node under load until its log has enough records."""
    (folder / "gavel.toml").write_text(config)
    ready = folder / "ready"
    flags = ["--config", "gavel.toml", "--data", "data", "--ready-file", str(ready), "--quiet"]
    node = subprocess.Popen([args.bin / "gavel", "node", *flags], cwd=folder, stdout=sys.stderr)
    try:
        while not ready.exists():
            if node.poll() is not None:
                sys.exit("the node has ended")
            time.sleep(0.05)
        address, had = ready.read_text().split()[0], 0
        while had < args.records:
            seconds = max(1, min(60, (args.records - had) // args.rate))
            load = [args.bin / "gavel-load", "run", "--connect", address, "--out", folder / "load"]
            load += ["--rate", str(args.rate), "--seconds", str(seconds)]
            subprocess.run(load, stdout=sys.stderr)
            ask = [args.bin / "gavel", "status", "--admin", folder / "data", "--json"]
            status = json.loads(subprocess.run(ask, stdout=subprocess.PIPE).stdout)
            has = status["replication"]["last_index"]
            if has == had:
                sys.exit("gavel-load has sent nothing")
            had = has
    finally:
        node.terminate()
        node.wait()


def measure(args, folder, *words):
    """Runs a verb of `gavel data` on the archive: its seconds, peak memory (MiB) and answer."""
    (folder / "orders.csv").unlink(missing_ok=True)
    began = time.monotonic()
    line = [args.bin / "gavel", "data", *words, "archive", "--json"]
    verb = subprocess.Popen(line, cwd=folder, stdout=subprocess.PIPE)
    assert verb.stdout
    answer = verb.stdout.read()
    _, status, usage = os.wait4(verb.pid, 0)
    if status != 0:
        sys.exit(f"gavel data {words[0]} has failed")
    return time.monotonic() - began, usage.ru_maxrss // 1024, json.loads(answer)


def main():
    parser = argparse.ArgumentParser(description=__doc__.splitlines()[0])
    parser.add_argument("--records", type=int, default=10_000_000)
    parser.add_argument("--rate", type=int, default=100_000, help="requests a second while filling")
    parser.add_argument("--rounds", type=int, default=3)
    parser.add_argument("--dir", default=".", help="where the temporary folder is made")
    parser.add_argument("--bin", type=pathlib.Path, default="target/release")
    args = parser.parse_args()
    args.bin = args.bin.resolve()
    with tempfile.TemporaryDirectory(dir=args.dir) as name:
        folder = pathlib.Path(name).resolve()
        fill(args, folder)
        export = ["orders", "--out", "orders.csv"]
        verbs = [["state"], export]
        rounds = [[measure(args, folder, *verb) for verb in verbs] for _ in range(args.rounds)]
        (_, replay_mib, state), (_, export_mib, exported) = rounds[-1]
        replay_s, export_s = (statistics.median(each[nth][0] for each in rounds) for nth in (0, 1))
        csv_bytes = (folder / "orders.csv").stat().st_size
        _, tenth_mib, _ = measure(args, folder, *export, "--to", str(state["index"] // 10))
        print(
            json.dumps(
                {
                    "records": state["index"],
                    "events": exported["events"],
                    "csv_bytes": csv_bytes,
                    "archive_bytes": sum(
                        file.stat().st_size for file in folder.glob("archive/*/*")
                    ),
                    "replay_s": round(replay_s, 3),
                    "export_s": round(export_s, 3),
                    "ratio": round(export_s / replay_s, 2),
                    "replay_mib": replay_mib,
                    "export_mib": export_mib,
                    "export_of_a_tenth_mib": tenth_mib,
                }
            )
        )
    return int(export_s > 2 * replay_s)


if __name__ == "__main__":
    sys.exit(main())
