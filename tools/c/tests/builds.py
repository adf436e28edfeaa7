"""Builds and runs programs against the library that is installed under GAVEL_C_PREFIX."""

import os
import shlex
import subprocess
from pathlib import Path

PREFIX = Path(os.environ["GAVEL_C_PREFIX"])
EXAMPLES = Path("share/doc/libgavel-dev/examples")
PROGRAMS = Path(__file__).parent / "programs"
WARNINGS = ["-Wall", "-Wextra", "-Werror"]
SANITIZERS = ["-fsanitize=address,undefined", "-fno-sanitize-recover=all"]
VALGRIND = ["valgrind", "--quiet", "--error-exitcode=99", "--leak-check=full"]
PATIENCE_S = 120


def run(*words: object, **variables: object) -> str:
    """The output of a command that must succeed, with further variables in its environment."""
    environment = os.environ | {name: str(value) for name, value in variables.items()}
    done = subprocess.run(
        list(map(str, words)), capture_output=True, text=True, env=environment, timeout=PATIENCE_S
    )
    assert done.returncode == 0, f"{words}\n{done.stdout}{done.stderr}"
    return done.stdout


def flags(package: str = "gavel", prefix: Path = PREFIX) -> list[str]:
    folder = prefix / "lib/pkgconfig"
    return shlex.split(run("pkg-config", "--cflags", "--libs", package, PKG_CONFIG_PATH=folder))


def build(source: Path, folder: Path, *options: object) -> Path:
    """Builds a program with gcc, against the shared library."""
    compiler = ["gcc"] if source.suffix == ".c" else ["g++", "-std=c++17", "-pthread"]
    program = folder / source.stem
    run(*compiler, *WARNINGS, source, *options, *flags(), "-o", program)
    return program
