"""The client passes `gavel lab certify`."""

import json
import sys
from pathlib import Path

import venues

EXAMPLE = Path(__file__).parents[1] / "examples" / "certify.py"


def test_the_example_passes_every_check() -> None:
    printed = venues.run("gavel", "lab", "certify", "--json", "--", sys.executable, EXAMPLE)
    assert {check["result"] for check in json.loads(printed)["checks"]} == {"passed"}
