"""What was not observed cannot pass for False."""

import re
import subprocess
import sys

import pytest

from labkit.manifests import ROOT
from sealcluster.core.unknown import UNKNOWN, Answer

PROGRAM = """\
from sealcluster.core.unknown import UNKNOWN, Answer, Unknown

def decide(has_joined: Answer, nodes: tuple[str, ...] | Unknown) -> list[bool]:
    return [
        True if has_joined else False,  # rejected
        not has_joined,  # rejected
        has_joined,  # rejected
        "w1" not in nodes,  # rejected
        has_joined is Answer.NO,
        nodes is not UNKNOWN and "w1" not in nodes,
    ]
"""


def test_mypy_rejects_a_decision_that_ignores_the_unknown(tmp_path):
    program = tmp_path / "decision.py"
    program.write_text(PROGRAM)
    command = [sys.executable, "-m", "mypy", "--cache-dir", str(tmp_path / "cache"), str(program)]
    output = subprocess.run(command, cwd=ROOT, capture_output=True, text=True, check=False).stdout
    rejected = {int(number) for number in re.findall(r"decision\.py:(\d+): error", output)}
    assert rejected == {number for number, line in enumerate(PROGRAM.splitlines(), 1) if line.endswith("# rejected")}


def test_a_condition_that_mypy_does_not_see_fails_when_it_runs():
    with pytest.raises(TypeError, match="is no condition"):
        bool(UNKNOWN)
    assert Answer.of(False) is Answer.NO
