"""The client passes `gavel lab certify`."""

import json
import sys
from pathlib import Path

import pytest

import venues

EXAMPLE = Path(__file__).parents[1] / "examples" / "certify.py"


@pytest.mark.parametrize("flags", [[], ["--tls"]], ids=["plain", "tls"])
def test_the_example_passes_every_check(flags: list[str]) -> None:
    printed = venues.run("gavel", "lab", "certify", "--json", *flags, "--", sys.executable, EXAMPLE)
    assert {check["result"] for check in json.loads(printed)["checks"]} == {"passed"}
