"""What the measurements of whole clusters share: a temporary folder, and processes in it."""

import argparse
import contextlib
import json
import subprocess
import sys
import tempfile
import time
from collections.abc import Callable
from pathlib import Path
from typing import IO, Any

WAIT_S = 300


def until(what: str, is_so: Callable[[], bool], every_s: float = 0.01) -> None:
    deadline = time.monotonic() + WAIT_S
    while not is_so():
        if time.monotonic() > deadline:
            sys.exit(f"waited in vain until {what}")
        time.sleep(every_s)


def make_parser(description: str | None) -> argparse.ArgumentParser:
    """A parser with the flags that a `Rig` reads."""
    parser = argparse.ArgumentParser(description=description)
    target = Path(__file__).resolve().parents[1] / "target"
    parser.add_argument("--bin", type=Path, default=target / "release", help="folder of gavel")
    parser.add_argument("--dir", type=Path, default=Path(), help="where the nodes' data goes")
    return parser


class Rig:
    """Runs programs in a temporary folder. `stack` ends them, and removes the folder."""

    def __init__(self, args: argparse.Namespace, stack: contextlib.ExitStack) -> None:
        self.args, self.stack = args, stack
        self.gavel = str(args.bin.resolve() / "gavel")
        self.folder = Path(stack.enter_context(tempfile.TemporaryDirectory(dir=args.dir))).resolve()

    def spawn(self, line: list[str], out: IO[str] = sys.stderr) -> subprocess.Popen[bytes]:
        process = subprocess.Popen(line, cwd=self.folder, stdout=out)
        self.stack.enter_context(process)
        self.stack.callback(process.kill)
        return process

    def run(self, line: list[str], script: str = "") -> subprocess.CompletedProcess[str]:
        pipe = subprocess.PIPE
        return subprocess.run(line, cwd=self.folder, input=script, stdout=pipe, text=True)

    def succeeds(self, words: str) -> bool:
        return self.run([self.gavel, *words.split()]).returncode == 0

    def ask(self, words: str) -> dict[str, Any]:
        return dict(json.loads(self.run([self.gavel, *words.split(), "--json"]).stdout))
