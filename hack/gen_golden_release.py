"""Writes tests/golden/releases/<commit>/: what a release stored, written by the code of that release.

Run it once per release. It unpacks the commit and runs `golden_release_writer.py` with that commit's packages. A folder
that exists is never written again. The release's list of commands, options and fields replaces tests/golden/interface.txt.
"""

import argparse
import os
import shutil
import subprocess
import sys
import tempfile
from pathlib import Path

from simulator.release_records import folder_digest

ROOT = Path(__file__).resolve().parent.parent
GOLDEN = Path("tests/golden/releases")
INTERFACE = Path("tests/golden/interface.txt")


def write(commit: str, source: Path) -> Path:
    """Unpacks the release into `source`, lets it write its files, and returns their folder."""
    archive = subprocess.run(["git", "archive", commit], cwd=ROOT, check=True, capture_output=True).stdout
    subprocess.run(["tar", "-x"], cwd=source, input=archive, check=True)
    packages = os.pathsep.join(str(source / name) for name in ("operator", "tests", "hack/lab"))
    env = {**os.environ, "PYTHONPATH": packages, "PYTHONHASHSEED": "0"}
    target = source / GOLDEN / commit
    for script, argument in (
        (source / "hack/gen_golden_state.py", commit),
        (ROOT / "hack/golden_release_writer.py", str(target)),
    ):
        subprocess.run([sys.executable, script, argument], cwd=source, env=env, check=True)
    return target


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("commit", help="tag or commit of the release")
    commit = parser.parse_args().commit
    target = ROOT / GOLDEN / commit
    if target.exists():
        print(f"{target} exists, and the files of a release never change.")
        return 1
    with tempfile.TemporaryDirectory() as source:
        shutil.copytree(write(commit, Path(source)), target)
    (target / INTERFACE.name).replace(ROOT / INTERFACE)
    print(f'Add this to DIGESTS in tests/unit/cli/test_releases.py: "{commit}": "{folder_digest(target)}"')
    return 0


if __name__ == "__main__":
    sys.exit(main())
