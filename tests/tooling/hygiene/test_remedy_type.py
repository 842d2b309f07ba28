"""mypy rejects code that would drop a remedy's wording for the command line, or the request that it proposes."""

import re
import subprocess
import sys

from labkit.manifests import ROOT

PROGRAM = """\
import logging
from sealcluster.api.remedies import RETRY, ManagedBy, Remedy, worded, written_for

def tell(remedy: str | Remedy, manager: ManagedBy) -> list[object]:
    logging.getLogger().warning("failed; %s", remedy)  # rejected
    return [
        f"wait, or {RETRY}",  # rejected
        f"{remedy}; or wait",  # rejected
        "{}; or wait".format(remedy),  # rejected
        str(remedy),  # rejected
        "wait, or " + remedy,  # rejected
        "; ".join(["wait", remedy]),  # rejected
        "retry" not in remedy,  # rejected
        worded("wait, or {}", remedy),
        f"wait, or {written_for(manager, remedy)}",
    ]
"""


def test_mypy_rejects_text_that_is_made_of_a_remedy(tmp_path):
    program = tmp_path / "message.py"
    program.write_text(PROGRAM)
    command = [sys.executable, "-m", "mypy", "--cache-dir", str(tmp_path / "cache"), str(program)]
    output = subprocess.run(command, cwd=ROOT, capture_output=True, text=True, check=False).stdout
    rejected = {int(number) for number in re.findall(r"message\.py:(\d+): error", output)}
    assert rejected == {number for number, line in enumerate(PROGRAM.splitlines(), 1) if line.endswith("# rejected")}
