"""Measures the tables of docs/concepts/performance.md, its picture and the README's headlines.

Run it as root on an otherwise idle machine. It builds the profile `dist`, and runs each program in
a network namespace of its own. A part replaces the table that follows its marker in the page.
"""

import argparse
import json
import re
import subprocess
import sys
import time
from collections.abc import Callable, Iterable, Iterator
from itertools import pairwise
from pathlib import Path
from statistics import median
from typing import Any

ROOT = Path(__file__).resolve().parents[1]
PAGE = ROOT / "docs/concepts/performance.md"
PICTURE = ROOT / "docs/pictures/latency-against-load.svg"
BIN = "target/dist"
OUT = "target/figures"
ROUNDS = 5
# A virtual machine stalls for some seconds while it returns the memory that a run has freed.
REST_S = 5
ISOLATED = ["unshare", "--net", "sh", "-c", 'ip link set lo up && exec "$@"', "sh"]
ONE_AT_A_TIME = "--closed 1 --rate 100000"
MANY_SESSIONS = "--sessions 200 --closed 200 --rate 400000"
AT_FULL_LOAD = "--closed 4096 --rate 3000000 --warmup 0.5 --floor-seconds 0"
LEDGER_ROUNDS = 3
LEDGER_NODE_ROUNDS = 15  # With three, the ratio varies by a tenth between runs.
LEDGER_ACCOUNTS = 1_000_000
LEDGER_OPERATIONS = 2_000_000

Rows = Iterator[list[str]]


def build(words: str) -> None:
    subprocess.run(["cargo", "build", "--quiet", "--locked", *words.split()], cwd=ROOT, check=True)


def run(line: str, rest_s: float = REST_S) -> str:
    """A program's output. Status 1 means a missed aim, and that figure belongs on the page too."""
    time.sleep(rest_s)
    print("+", line, file=sys.stderr)
    done = subprocess.run([*ISOLATED, *line.split()], cwd=ROOT, stdout=subprocess.PIPE, text=True)
    print(done.stdout, file=sys.stderr)
    if done.returncode not in (0, 1) or not done.stdout:
        sys.exit(f"`{line}` ended with status {done.returncode}")
    return done.stdout


def ask(line: str, rest_s: float = REST_S) -> Any:
    return json.loads(run(f"{BIN}/{line} --json", rest_s))


def figure(value: float) -> str:
    """With three significant digits."""
    rounded = float(f"{value:.3g}")
    return f"{rounded:,.0f}" if abs(rounded) >= 100 else f"{rounded:g}"


def percentiles(runs: Iterable[Any]) -> str:
    p50, p99 = zip(*((it["p50_us"], it["p99_us"]) for it in runs), strict=True)
    return f"{figure(median(p50))} us p50, {figure(median(p99))} us p99"


def in_turns(cases: dict[str, str], flags: str, rounds: int = ROUNDS) -> dict[str, list[Any]]:
    """The valid runs of `gavel-load` with each case's flags, which must be most of them."""
    runs: dict[str, list[Any]] = {name: [] for name in cases}
    for name, own in [*cases.items()] * rounds:
        result = ask(f"gavel-load run --out {OUT} --seconds 2 {flags} {own}")
        runs[name] += [result] if result["valid"] else []
    if lacking := [name for name in runs if len(runs[name]) <= rounds // 2]:
        sys.exit(f"most runs were invalid: {lacking}")
    return runs


def with_rate(runs: list[Any]) -> str:
    return f"{figure(median(it['achieved'] for it in runs))} a second, {percentiles(runs)}"


def sessions() -> Rows:
    cases = {
        "three nodes, 200 sessions": f"--nodes 3 {MANY_SESSIONS}",
        "three nodes, one session": f"--nodes 3 {ONE_AT_A_TIME}",
        "one node, 200 sessions": MANY_SESSIONS,
        "one node, one session": ONE_AT_A_TIME,
    }
    for name, runs in in_turns(cases, "").items():
        yield [name, with_rate(runs), with_rate([it["floor"] for it in runs])]


def bypass() -> Rows:
    networks = {name: f"--network {name}" for name in ("veth", "xdp")}
    for name, flags in {"one session": ONE_AT_A_TIME, "200 sessions": MANY_SESSIONS}.items():
        runs = in_turns(networks, f"--nodes 3 --data /dev/shm --floor-seconds 0 {flags}")
        yield [name, *map(with_rate, runs.values())]


def budget() -> Rows:
    """The baseline that CI holds every build to."""
    for name, it in json.loads((ROOT / "benches/packet_budget.json").read_text()).items():
        it["system_calls"] = len(it["system_calls"])
        events = ["system_calls", "packets", "wake_ups", "hops", "clock_readings"]
        code = ["code_lines", "instructions", "to_first_send", "to_report", "largest_turn"]
        # The baseline has 0 for what a case does not count.
        counted = {key for key in events + code if it[key]}
        if "idle" not in name:
            counted.add("hops")
        elif not it["largest_turn"]:
            counted.add("system_calls")
        yield [name, *(figure(it[key]) if key in counted else "" for key in events + code)]


def rates() -> Rows:
    cases = {"one node": "", "one node with the feed": "--set feed.enabled=true"}
    for name, flags in {**cases, "three nodes": "--nodes 3"}.items():
        found = json.loads(run(f"{BIN}/sustained {flags}"))
        rate = f"{found['per_s'] / 1e6:.2f} million messages a second"
        times = figure(found["cpu_ns"]), figure(found["hot_thread_ns"])
        yield [f"{name}, one pipelined session", rate, *times]


def quotes() -> Rows:
    for name, together in {"one refresh at a time": 1, "ten at a time": 10}.items():
        found = json.loads(run(f"{BIN}/quotes --together {together}"))
        for key, what in {"bytes": "bytes", "cpu_us": "CPU time, us"}.items():
            figures = with_ratios([found["replaces"][key]], [found["mass_quotes"][key]])
            yield [f"{name}: {what}", *figures]


def latency() -> Rows:
    cases = {
        "at 1,000 a second": "--rate 1000",
        "at 50,000 a second": "--rate 50000",
        "at 50,000 a second, log on tmpfs": "--rate 50000 --data /dev/shm",
    }
    for name, runs in in_turns(cases, "").items():
        yield [name, percentiles(runs), percentiles(it["floor"] for it in runs)]


def draw_picture() -> None:
    steps = "1000,3000,10000,30000,100000,300000,600000"
    ask(f"gavel-load sweep --out {OUT} --rates {steps} --refine 0 --seconds 3 --floor-seconds 0")
    chart = re.findall(r"(<svg.*?>)(.*?</svg>)", (ROOT / OUT / "report.html").read_text(), re.S)[0]
    PICTURE.write_text('\n<rect width="100%" height="100%" fill="white"/>'.join(chart) + "\n")


def rules() -> Rows:
    cases = {f"`{rule}`": f"--ack {rule}" for rule in ("quorum", "local", "memory")}
    cases["`quorum`, logs on tmpfs"] = "--data /dev/shm"
    for name, runs in in_turns(cases, f"--nodes 3 --floor-seconds 0 {ONE_AT_A_TIME}").items():
        yield [name, percentiles(runs)]


def replication() -> Rows:
    cases = {"one node": "--nodes 1", "three nodes, `local`": "--nodes 3 --ack local"}
    split = f"--rounds 1 --set node.topology='{ROOT}/benches/split.toml'"
    load = f"gavel-load run --out {OUT} --seconds 2 --floor-seconds 0 --rate 1000 --data /dev/shm"
    until_release = ("match", "submit", "journal", "commit")
    found: dict[str, list[tuple[float, float]]] = {name: [] for name in cases}
    for name, flags in [*cases.items()] * ROUNDS:
        cpu_ns = json.loads(run(f"{BIN}/sustained {flags} {split}"))["hot_thread_ns"]
        ask(f"{load} {flags}")
        stages = json.loads((ROOT / OUT / "results.json").read_text())["stages"]
        release_us = sum(it["mean_us"] for it in stages if it["name"] in until_release)
        found[name].append((cpu_ns, release_us))
    for name, rounds in found.items():
        yield [name, *(figure(median(column)) for column in zip(*rounds, strict=True))]


def failover() -> Rows:
    for name, flags in {
        "is killed": "--kill crash --trials 30 --rate 20000",
        "hands over": "--kill transfer --trials 30",
        "falls silent": "--kill host --trials 10",
    }.items():
        found = ask(f"gavel lab drill failover {flags}")
        if found["lost"] or found["duplicated"]:
            sys.exit("a failover lost or duplicated orders")
        times = (f"{figure(found['outage_ms'][it])} ms" for it in ("p50", "max"))
        yield [f"median outage when the primary {name}", *times, f"`{flags}`"]


def stalls() -> Rows:
    rows = sorted(ask("stalls")["rows"], key=lambda it: -it["cpu_ms"])
    for row in rows[:5] + [it for it in rows[5:] if it["verdict"] != "ok"]:
        times = (f"{row[it]:.2f}" for it in ("cpu_ms_at_a_tenth", "cpu_ms"))
        yield [f"`{row['row']}`, {row['book']}", *times, f"`{row['verdict']}`"]


def races() -> Rows:
    names = ["epoll", "io_uring", "xdp", "xdp --queues 4"]
    runs = [(f"--transport {name}", 200_000) for name in names]
    for flags, count in [*runs, ("--fix", 20_000)]:
        loads = ask(f"gavel lab drill race {flags} --races {count}")["loads"]
        yield [f"`{flags}`", *(f"{it['overtaken']:,} of {it['races']:,}" for it in loads)]


def feed() -> Rows:
    (runs,) = in_turns({"feed": "--feed"}, "--rate 5000 --floor-seconds 0").values()
    yield ["the owner's report", percentiles(runs)]
    yield ["the public message", percentiles(it["feed"] for it in runs)]


def transports() -> Rows:
    found = re.findall(r"^(.+): \S+ +([\d.]+) +([\d.]+)", run(f"{BIN}/transports"), re.M)
    for case in dict.fromkeys(name for name, _, _ in found):
        yield [case, *(f"{p50}, {p99}" for name, p50, p99 in found if name == case)]


def fix() -> Rows:
    found = json.loads(run(f"{sys.executable} benches/fix/run.py speed --bin {BIN}"))

    def of(key: str) -> str:
        return figure(median(found[key]))

    yield ["p50 of one order, in us", of("gateway_p50_us"), f"binary: {of('binary_p50_us')}"]
    peer = f"QuickFIX: {of('quickfix_orders_per_s')}"
    yield ["orders a second of one session, 256 in flight", of("gateway_orders_per_s"), peer]


def directory() -> Rows:
    for line in run(f"{sys.executable} benches/directory.py {BIN}/gavel rates").splitlines():
        yield [cell.strip() for cell in line.split("|")[1:-1]]


def run_peers(package: str) -> str:
    build(f"--release --manifest-path benches/peers/Cargo.toml --target-dir {OUT} -p {package}")
    return run(f"{OUT}/release/{package}")


def books() -> Rows:
    for name, *cells in map(str.split, run_peers("gavel-peer-books").splitlines()[2:]):
        yield [name.upper(), *(figure(float(it)) for it in cells[:4])]


def consensus() -> Rows:
    row = r"^(.+?) +([\d.]+) \(.*?\) +([\d.]+) \("
    for name, *times in re.findall(row, run_peers("gavel-peers"), re.M):
        yield [name, *(figure(float(it)) for it in times)]


def restart() -> Rows:
    found = ask("restart --rounds 5 --more-gib 4")
    yield ["from a snapshot at 9 million", figure(found["restart_s_median"])]
    yield ["without a snapshot", figure(found["whole_replay_s_median"])]
    yield ["for each further GiB of memory", figure(found["extra_s_per_gib"])]


def with_ratios(*cases: Iterable[float]) -> list[str]:
    """Each case's median, and its ratio to the one before it."""
    medians = [median(it) for it in cases]
    later = (f"{figure(it)} ({it / before:.2f} times)" for before, it in pairwise(medians))
    return [figure(medians[0]), *later]


def ledger() -> Rows:
    runs = in_turns({"plain": "", "funded": "--funded"}, AT_FULL_LOAD, LEDGER_NODE_ROUNDS)
    cpu_ns = ([1e3 * it["cpu_us_per_message"] for it in case] for case in runs.values())
    yield ["all threads of a node, ns a message", *with_ratios(*cpu_ns), ""]
    for name in ("w1", "w2"):
        file = f"{OUT}/{name}.bin"
        run(f"{BIN}/book-workload {name} {file} --operations {LEDGER_OPERATIONS}")
        times: dict[int, list[float]] = {0: [], 1_000: [], LEDGER_ACCOUNTS: []}
        for accounts in [*times] * LEDGER_ROUNDS:
            found = ask(f"book {file} --repeat 1 --funded {accounts}", rest_s=1)
            times[accounts].append(found["median_reports_ns"])
        yield [f"the book on {name.upper()}, ns an operation", *with_ratios(*times.values())]
    flags = f"--bin {BIN} --dir {OUT} --accounts {LEDGER_ACCOUNTS}"
    found = json.loads(run(f"{sys.executable} benches/ledger.py {flags}"))
    yield ["deposits a second", "", "", figure(found["deposits_per_s"])]
    yield ["bytes a balance in each machine", "", "", figure(found["balance_bytes"])]
    yield ["seconds until a killed node serves", "", "", figure(found["restart_s"])]


def write(part: Callable[[], Rows]) -> None:
    """Replaces the part's rows in the page, and the README's rows of the same names."""
    rows, readme = list(part()), ROOT / "README.md"
    table = rf"(<!-- {part.__name__} -->\n\|.*\n\|.*\n)(?:\|.*\n)*"
    before, head, after = re.split(table, PAGE.read_text())
    PAGE.write_text(before + head + "".join(f"| {' | '.join(row)} |\n" for row in rows) + after)
    lines = readme.read_text().splitlines()
    for row in rows:
        for at, line in enumerate(lines):
            if line.startswith(f"| {row[0]} |"):
                lines[at] = f"| {' | '.join(row[: line.count('|') - 1])} |"
    readme.write_text("\n".join(lines) + "\n")


def main() -> None:
    of_nodes = [sessions, bypass, rates, latency, rules, replication, failover, stalls, races]
    others = [quotes, restart, feed, budget, transports, fix, directory, books, ledger, consensus]
    tables = {it.__name__: it for it in [*of_nodes, *others]}
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--only", nargs="+", choices=["picture", *tables], help="these parts")
    parts = parser.parse_args().only or ["picture", *tables]
    programs = ["gavel", "gavel-load"]
    programs += ["book", "book-workload"] if "ledger" in parts else []
    benches = ["sustained", "stalls", "restart", "transports", "quotes"]
    programs += benches if parts != ["ledger"] else []
    packages = "-p gavel-cli -p gavel-load -p gavel-benches"
    build(f"--profile dist {packages} --bin " + " --bin ".join(programs))
    for name in parts:
        if name in tables:
            write(tables[name])
        else:
            draw_picture()


if __name__ == "__main__":
    main()
