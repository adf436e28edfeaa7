"""Real nodes and clusters on loopback, from the programs in the folder GAVEL_BINARIES."""

import http.client
import json
import os
import signal
import subprocess
import time
from collections.abc import Callable, Iterator
from contextlib import contextmanager
from pathlib import Path
from typing import TypeVar

import pytest

T = TypeVar("T")

PATIENCE_S = 30
# Small files and tables make a node start quickly.
SMALL = "[journal]\nsegment_mib = 4\n[book]\norders_max = 65536\npages_max = 4096\n"


def program(name: str) -> str:
    folder = os.environ.get("GAVEL_BINARIES")
    if not folder:
        pytest.skip("SKIPPED: GAVEL_BINARIES does not name the folder of gavel and gaveld")
    return str(Path(folder).resolve() / name)


def run(name: str, *words: object) -> str:
    done = subprocess.run([program(name), *map(str, words)], capture_output=True, text=True)
    assert done.returncode == 0, done.stdout + done.stderr
    return done.stdout


def eventually(look: Callable[[], T | None], what: str) -> T:
    """Polls until `look` returns a value, for states of other processes that send no event."""
    end = time.monotonic() + PATIENCE_S
    while not (found := look()):
        assert time.monotonic() < end, f"waited in vain for {what}"
        time.sleep(0.01)
    return found


@contextmanager
def _running(folder: Path, name: str, *words: object) -> Iterator[str]:
    """Runs a program for the time of the block, and gives the text of its ready file."""
    ready, log = folder / "ready", folder / "log"
    ready.unlink(missing_ok=True)
    command = [program(name), *map(str, words), "--ready-file", str(ready)]
    with log.open("a") as output, subprocess.Popen(command, stdout=output, stderr=output) as child:

        def text() -> str | None:
            assert child.poll() is None, log.read_text()
            return ready.read_text() if ready.exists() else None

        try:
            yield eventually(text, f"{name} to start")
        finally:
            child.send_signal(signal.SIGINT)


@contextmanager
def node(folder: Path, config: str = "", listen: str = "127.0.0.1:0") -> Iterator[str]:
    """A single node with its data in `folder`/data. Gives its order address."""
    (folder / "node.toml").write_text(SMALL + config)
    words = ["--config", folder / "node.toml", "--data", folder / "data", "--listen", listen]
    with _running(folder, "gaveld", *words, "--admin", "127.0.0.1:0") as ready:
        yield ready.strip()


def fingerprint(data: Path) -> str:
    """The fingerprint of the single node that runs in this data directory."""
    return str(
        json.loads(run("gavel", "status", "--json", "--admin", data))["order_port"]["fingerprint"]
    )


class Cluster:
    """Three nodes under `gavel cluster up`, which starts a killed node again."""

    def __init__(self, folder: Path, ready: str) -> None:
        self.folder = folder
        self.nodes = [dict(w.split("=") for w in line.split()) for line in ready.splitlines()]

    def all(self, field: str) -> str:
        """Each node's value of `field` in the ready file, joined by commas."""
        return ",".join(node[field] for node in self.nodes)

    def pid(self, order_address: object) -> int:
        node_id = next(node["id"] for node in self.nodes if node["order"] == str(order_address))
        return int((self.folder / f"node-{node_id}" / "LOCK").read_text().split()[0])

    def is_whole(self) -> bool:
        """True if every node is ready, so that one may fail."""
        return all(page(node["admin"], "/readyz") is not None for node in self.nodes)


def page(admin: str, path: str) -> str | None:
    """A page of the admin API; None unless its status is 200."""
    connection = http.client.HTTPConnection(admin, timeout=PATIENCE_S)
    try:
        connection.request("GET", path)
        with connection.getresponse() as response:
            return response.read().decode() if response.status == http.HTTPStatus.OK else None
    except (OSError, http.client.HTTPException):
        return None
    finally:
        connection.close()


@contextmanager
def cluster(folder: Path, *flags: str) -> Iterator[Cluster]:
    (folder / "node.toml").write_text(SMALL)
    words = ["--dir", folder / "nodes", "--config", folder / "node.toml", *flags]
    with _running(folder, "gavel", "cluster", "up", *words) as ready:
        yield Cluster(folder / "nodes", ready)
