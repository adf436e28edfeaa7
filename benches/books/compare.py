#!/usr/bin/env python3
"""Measures Gavel's order book beside geseq/cpp-orderbook, in turns.

PEERS is a folder with these checkouts from GitHub, which are only read:

  cpp-orderbook               geseq/cpp-orderbook, b47be24
  cpp-decimal                 geseq/cpp-decimal, 0db5123
  matching-engine-benchmark   flash1-dev/matching-engine-benchmark, 41656c8
  liquibook                   enewhuis/liquibook, 2427613: the benchmark's reference engine

Steps (default: all, in this order):

  build       compiles everything; needs g++ 12 and Boost's headers
  w1 w2 w3    Gavel's workloads, with a trade counter and with full reports
  cases       the benchmark's conformance cases: reports and book state against Liquibook
  scenarios   the benchmark's five scenarios; needs two CPUs

The exit status is 1 if a book gives a wrong result or the benchmark calls a run invalid.
"""

import argparse
import os
import re
import runpy
import subprocess
import sys
from pathlib import Path
from statistics import median

HERE = Path(__file__).resolve().parent
CHECKOUTS = ["cpp-orderbook", "cpp-decimal", "matching-engine-benchmark", "liquibook"]
WORKLOADS = ["w1", "w2", "w3"]
STEPS = ["build", *WORKLOADS, "cases", "scenarios"]
SCENARIOS = ["static", "normal", "swing-25", "swing-40", "flash-crash"]
GAVEL = "./release/libgavel_adapter.so"
LIQUIBOOK = "./liquibook_adapter.so"
ENGINES = {
    "Gavel": GAVEL,
    "geseq, Gavel's queue": "./geseq_same_queue.so",
    "geseq, default queue": "./geseq_adapter.so",
}


def main():
    parser = argparse.ArgumentParser(
        description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter
    )
    parser.add_argument("peers", metavar="PEERS", type=Path)
    parser.add_argument("steps", metavar="STEP", nargs="*", default=STEPS)
    parser.add_argument("--rounds", type=int, default=3, help="runs of each book (default: 3)")
    parser.add_argument(
        "--target",
        type=Path,
        default=HERE.parents[1] / "target/books",
        help="folder of everything built; remove it after updating a peer (default: target/books)",
    )
    args = parser.parse_intermixed_args()
    checkouts = [args.peers.resolve() / name for name in CHECKOUTS]
    if missing := [str(path) for path in checkouts if not path.is_dir()]:
        parser.error(f"no checkout at {', '.join(missing)}; --help lists their sources")
    if not set(args.steps) <= set(STEPS):
        parser.error(f"the steps are {', '.join(STEPS)}")
    if args.rounds < 1:
        parser.error("--rounds must be at least 1")
    args.target.mkdir(parents=True, exist_ok=True)
    os.chdir(args.target)
    if "build" in args.steps:
        build(*checkouts)
    if not Path("reference").exists():
        parser.error("run the step build first")
    if workloads := [name for name in WORKLOADS if name in args.steps]:
        run("release/gavel-books", "./geseq", str(args.rounds), *workloads)
    if "cases" in args.steps:
        cases(checkouts[2])
    if "scenarios" in args.steps:
        scenarios(args.rounds)


def run(*command):
    if subprocess.run(command).returncode != 0:
        sys.exit(f"{command[0]} failed")


def compile_once(output, source, *rest):
    if not Path(output).exists() or Path(output).stat().st_mtime < source.stat().st_mtime:
        print(f"compiling {output}", file=sys.stderr)
        run("g++", "-std=c++20", "-O3", "-w", "-pthread", "-o", output, source, *rest)


def build(geseq, decimal, benchmark, liquibook):
    run("cargo", "build", "--release", "--manifest-path", HERE / "Cargo.toml", "--target-dir", ".")
    api = f"-I{benchmark}/api"
    shared = [api, "-shared", "-fPIC", "-fno-semantic-interposition"]
    peer = [*geseq.glob("src/*.cpp"), f"-I{geseq}/include", f"-I{decimal}/include"]
    peer += ["-march=native", "-flto=auto", "-DNDEBUG"]
    compile_once("geseq", HERE / "geseq.cpp", *peer)
    adapter = benchmark / "additional_references/cpp_orderbook_adapter/cpp_orderbook_adapter.cpp"
    compile_once("geseq_adapter.so", adapter, *shared, *peer)
    # dlsym also searches a library's dependencies, and finds engine_get_transport in Gavel's.
    compile_once("geseq_same_queue.so", adapter, *shared, *peer, "-Wl,--no-as-needed", GAVEL)
    reference = [liquibook / "src/simple/simple_order.cpp", f"-I{liquibook}/src"]
    compile_once(LIQUIBOOK, benchmark / "adapters/liquibook_adapter.cpp", *shared, *reference)
    compile_once("generator", benchmark / "workload/generator.cpp", api)
    sha256 = [benchmark / "third_party/sha256.c", f"-I{benchmark}/third_party"]
    sources = [path for path in benchmark.glob("src/*.cpp") if path.name != "platform.cpp"]
    compile_once("harness", HERE / "platform.cpp", *sources, *sha256, api, "-ldl")
    Path("reference").unlink(missing_ok=True)
    Path("reference").symlink_to(benchmark / "reference")


def harness(engine, scenario, *flags):
    """Runs the benchmark's harness once; returns its lines `name: value` as a dictionary."""
    cpus = sorted(os.sched_getaffinity(0))[-2:]
    command = ["./harness", "--engine", engine, "--scenario", scenario, *flags]
    command += ["--matcher-core", str(cpus[-1]), "--drainer-core", str(cpus[0])]
    done = subprocess.run(command, capture_output=True, text=True)
    if "Verdict:" not in done.stdout:
        sys.exit(f"{' '.join(command)}:\n{done.stdout}{done.stderr}")
    return dict(re.findall(r"^ *([^:\n]+): +(.*)$", done.stdout, re.MULTILINE))


def cases(benchmark):
    suite = runpy.run_path(str(benchmark / "scripts/conformance_check.py"))
    for name, messages in suite["EDGE_CASES"].items():
        suite["write_bin"](f"orders_{name}_s0_n{len(messages)}.bin", messages)
        flags = ["--seed", "0", "--count", str(len(messages))]
        ours = harness(GAVEL, name, *flags, "--mode", "audit")
        if ours["Computed hash"] != harness(LIQUIBOOK, name, *flags)["Computed hash"]:
            sys.exit(f"case {name}: the reports differ from Liquibook's")
        if not ours["State audit"].startswith("PASS"):
            sys.exit(f"case {name}: {ours['State audit']}")
    print(f"\n{len(suite['EDGE_CASES'])} conformance cases: reports and state equal Liquibook's")


def throughput(engine, scenario):
    result = harness(engine, scenario)
    if result["Verdict"] != "VALID":
        sys.exit(f"{engine} in {scenario}: {result}")
    return float(result["Throughput"].split()[0])


def scenarios(rounds):
    def row(name, cells):
        print(f"{name:<16}" + "".join(f"{cell:>24}" for cell in cells), flush=True)

    print(f"\nmillion messages a second, median of {rounds} rounds (least..most); every run VALID")
    row("", ENGINES)
    medians = []
    for scenario in SCENARIOS:
        turns = [[throughput(path, scenario) for path in ENGINES.values()] for _ in range(rounds)]
        runs = list(zip(*turns))
        row(scenario, (f"{median(it):.1f} ({min(it):.1f}..{max(it):.1f})" for it in runs))
        medians.append([median(it) for it in runs])
    worst = [min(column) for column in zip(*medians)]
    row("worst scenario", (f"{figure:.1f}" for figure in worst))
    row("Gavel / geseq", ["", *(f"{worst[0] / figure:.2f}" for figure in worst[1:])])


if __name__ == "__main__":
    main()
