"""The directory beside etcd: three nodes each on loopback, default settings, interleaved runs.

usage: python3 benches/directory.py GAVEL [rates] [failover] [scale]

GAVEL is a release build; `etcd` is on the PATH. Data goes under ./target. One load generator,
`gavel lab directory-bench`, drives both. It prints the rows of docs/concepts/performance.md.
"""

import contextlib
import http.client
import json
import os
import pathlib
import signal
import socket
import subprocess
import sys
import tempfile
import time

GAVEL = sys.argv[1]
ROUNDS = 3


def until(look):
    deadline = time.monotonic() + 60
    while time.monotonic() < deadline:
        with contextlib.suppress(OSError, KeyError, StopIteration):
            if found := look():
                return found
        time.sleep(0.02)
    raise TimeoutError


def post(endpoint, path, body="{}"):
    connection = http.client.HTTPConnection(endpoint, timeout=5)
    connection.request("POST", f"/v3/{path}", body)
    return json.load(connection.getresponse())


def leader_of(nodes):
    def leads(endpoint):
        status = post(endpoint, "maintenance/status")
        return status["leader"] == status["header"]["member_id"]

    return until(lambda: next(filter(leads, nodes)))


def start_gavel(folder, spawn):
    ready = folder / "ready"
    flags = ["--nodes=3", "--listen=127.0.0.1:0", "--no-restart", f"--ready-file={ready}"]
    spawn([GAVEL, "directory", "up", f"--dir={folder}", *flags])
    lines = until(ready.read_text).splitlines()
    nodes = [dict(word.split("=") for word in line.split()) for line in lines]
    return {node["etcd"]: int(node["pid"]) for node in nodes}


def start_etcd(folder, spawn):
    held = [socket.create_server(("127.0.0.1", 0)) for _ in range(6)]
    urls = [f"http://127.0.0.1:{it.getsockname()[1]}" for it in held]
    for it in held:
        it.close()
    members, nodes = ",".join(f"n{n}={urls[n]}" for n in range(3)), {}
    for n, (peers, clients) in enumerate(zip(urls, urls[3:], strict=False)):
        flags = [f"--name=n{n}", f"--data-dir={folder}/{n}", f"--initial-cluster={members}"]
        flags += [f"--{it}-peer-urls={peers}" for it in ("listen", "initial-advertise")]
        flags += [f"--{it}-client-urls={clients}" for it in ("listen", "advertise")]
        nodes[clients.removeprefix("http://")] = spawn(["etcd", *flags])
    return nodes


@contextlib.contextmanager
def cluster(start):
    """Yields each node's process id, by endpoint."""
    with contextlib.ExitStack() as stack:

        def spawn(command):
            quiet = subprocess.DEVNULL
            process = stack.enter_context(subprocess.Popen(command, stdout=quiet, stderr=quiet))
            stack.callback(process.kill if start is start_etcd else process.terminate)
            return process.pid

        folder = stack.enter_context(tempfile.TemporaryDirectory(dir="target"))
        nodes = start(pathlib.Path(folder), spawn)
        until(lambda: all(post(node, "kv/range", '{"key":"YQ=="}')["header"] for node in nodes))
        yield nodes


def run(line, endpoints, meanwhile=lambda: None):
    command = [GAVEL, "lab", *line.split(), "--json", "--endpoints", ",".join(endpoints)]
    with subprocess.Popen(command, stdout=subprocess.PIPE) as process:
        meanwhile()
        return json.loads(process.communicate()[0])


def settle(pids):
    """Waits until background work of the last run is over, so that it slows no other."""

    def ticks():
        stats = (pathlib.Path(f"/proc/{pid}/stat").read_text().split() for pid in pids)
        return sum(int(stat[13]) + int(stat[14]) for stat in stats)

    for _ in range(10):
        before = ticks()
        time.sleep(0.2)
        if ticks() - before < 12:
            return


def row(*cells):
    print("|", " | ".join(cells), "|", flush=True)


def rates():
    with cluster(start_etcd) as etcd, cluster(start_gavel) as gavel:
        sides = [("etcd", etcd, "--etcd"), ("gavel grpc", gavel, "--etcd"), ("binary", gavel, "")]
        shapes = ["--clients 64", "--clients 256", "--clients 64 --connections 64"]
        for load in ["batch"] + [f"{op} {shape}" for op in ("get", "put") for shape in shapes]:
            runs: dict[str, list[dict[str, float]]] = {}
            for name, nodes, flag in (sides[2:] if load == "batch" else sides) * ROUNDS:
                settle([*etcd.values(), *gavel.values()])
                result = run(f"directory-bench {load} {flag} --seconds 1", [leader_of(nodes)])
                runs.setdefault(name, []).append(result)
            cells, base = [], None
            for results in runs.values():
                assert not any(it["failed"] for it in results), results
                median = sorted(results, key=lambda it: it["keys_per_s"])[ROUNDS // 2]
                rate = median["keys_per_s"]
                ratio = f" ({rate / base:.1f} times)" if base else ""
                cells.append(f"{round(rate, -2):,}{ratio}, {median['p99_us'] / 1e3:.1f} ms")
                base = base or rate
            row(f"`{load}`", *[""] * (len(sides) - len(cells)), *cells)


def gap_ms(flags, fault, at_leader):
    """The longest pause of a writer at the leader or at a standby."""
    with cluster(start_gavel) as nodes:
        leader = leader_of(nodes)

        def strike():
            until(lambda: int(post(leader, "maintenance/status")["header"]["revision"]) > 50)
            os.kill(nodes[leader], fault)

        endpoints = sorted(nodes, key=lambda node: (node == leader) != at_leader)
        line = f"directory-bench put --clients 1 --keys 1 --seconds 1 {flags}"
        result = run(line, endpoints, strike)
        assert result["requests"] > 50, result
        if fault == signal.SIGSTOP:
            os.kill(nodes[leader], signal.SIGCONT)
        return round(result["longest_gap_us"] / 1e3)


def failover():
    for what, *case in (
        ("is killed", signal.SIGKILL, True),
        ("falls silent", signal.SIGSTOP, False),
        ("falls silent, with the client at it", signal.SIGSTOP, True),
    ):
        gaps = [sorted(gap_ms(flag, *case) for _ in range(ROUNDS)) for flag in ("--etcd", "")]
        row(what, *(", ".join(map(str, it)) + " ms" for it in gaps))


def scale():
    for what in ("watchers 10000", "leases 100000", "keys 1000000"):
        with cluster(start_gavel) as nodes:
            leader = leader_of(nodes)
            result = run(f"directory-scale {what}", [leader])
            settle(nodes.values())
            status = pathlib.Path(f"/proc/{nodes[leader]}/status").read_text().split()
            assert result["wrong"] == 0, result
            times = ", ".join(f"{name} {ms:,}" for name, ms in result.items() if "_ms" in name)
            waits = (f"{result['bystander_us'][it] / 1e3:.0f} ms" for it in ("p99", "max"))
            row(f"`{what}`", times, *waits, f"{int(status[status.index('VmHWM:') + 1]) >> 10} MiB")


if __name__ == "__main__":
    pathlib.Path("target").mkdir(exist_ok=True)
    for part in (rates, failover, scale):
        if part.__name__ in sys.argv[2:] or not sys.argv[2:]:
            part()
