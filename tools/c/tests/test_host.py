"""What the library does to the program around it, and what an order costs."""

import os
import re
import socket
from collections.abc import Iterator
from pathlib import Path

import pytest

import builds
import venues
from builds import PROGRAMS, run

# The most instructions for an order and its report, as a multiple of the Rust SDK's.
RATIO_MAX = 1.1
ORDERS = 320


@pytest.fixture(scope="module")
def address(tmp_path_factory: pytest.TempPathFactory) -> Iterator[str]:
    with venues.node(tmp_path_factory.mktemp("node")) as address:
        yield address


@pytest.fixture(scope="module")
def host(tmp_path_factory: pytest.TempPathFactory) -> Path:
    return builds.build(PROGRAMS / "host.c", tmp_path_factory.mktemp("host"))


@pytest.mark.parametrize(
    "scenario",
    [
        "bad_configs",
        "bad_requests",
        "numbers",
        "other_headers",
        "panic",
        "broken_pipe",
        "resources",
        "second_address",
    ],
)
def test_the_host_goes_on_with_its_memory_intact(host: Path, address: str, scenario: str) -> None:
    run(*builds.VALGRIND, host, scenario, address)


def test_a_logon_that_times_out_is_an_error_and_the_client_closes_cleanly(host: Path) -> None:
    with socket.create_server(("127.0.0.1", 0)) as silent:
        address = f"127.0.0.1:{silent.getsockname()[1]}"
        assert run(*builds.VALGRIND, host, "no_session", address).startswith("-7 gave up")


def test_a_refused_session_is_an_error(tmp_path: Path, host: Path) -> None:
    keys = tmp_path / "keys.toml"
    keys.write_text(venues.run("gaveld", "--make-key", tmp_path / "a.key"))
    with venues.node(tmp_path, f'[sessions]\nkeys = "{keys}"\n') as address:
        assert run(host, "no_session", address).startswith("-6 the engine refused")


def test_the_order_path_neither_allocates_nor_waits(tmp_path: Path) -> None:
    program = builds.build(PROGRAMS / "host.c", tmp_path, "-DCOUNT_ALLOCATIONS")
    with venues.node(tmp_path) as address:
        run(program, "order_path", address)


def instructions(program: object, address: str, burst: int, folder: Path) -> float:
    """The instructions in user space for one order and its report."""
    profile = folder / "callgrind.out"
    options = [
        "--tool=callgrind",
        "--toggle-collect=counted_rounds(*",
        "--toggle-collect=*::counted_rounds",
    ]
    run(
        "valgrind",
        *options,
        f"--callgrind-out-file={profile}",
        program,
        address,
        ORDERS // burst,
        burst,
        LD_BIND_NOW=1,
    )
    total = re.search(r"^totals: (\d+)", profile.read_text(), re.MULTILINE)
    assert total
    assert int(total[1]) > 0
    return int(total[1]) / ORDERS


def test_an_order_and_its_report_cost_little_more_than_in_rust(tmp_path: Path) -> None:
    programs = [
        builds.build(PROGRAMS / "round_trips.cpp", tmp_path, "-O2"),
        os.environ["GAVEL_ROUND_TRIPS"],
    ]
    with venues.node(tmp_path) as address:
        for burst in [1, 16]:
            cpp, rust = (instructions(program, address, burst, tmp_path) for program in programs)
            print(f"\n{burst} at a time: C++ {cpp:.0f}, Rust {rust:.0f}, ratio {cpp / rust:.3f}")
            assert cpp <= RATIO_MAX * rust
