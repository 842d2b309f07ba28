"""End-to-end tests that share machines run in one lab and in the order of their file, however many labs there are."""

import os
import shutil
import subprocess
import sys

from labkit.manifests import ROOT

STAGES = """
import pytest

@pytest.fixture(scope="module")
def module_machines():
    return []

@pytest.fixture(scope="module")
def done(module_machines):
    return module_machines

@pytest.mark.parametrize("stage", range(4))
def test_stage(done, stage):
    assert done == list(range(stage))
    done.append(stage)
"""


def test_each_stage_finds_what_the_earlier_ones_have_done_when_two_labs_run(tmp_path):
    shutil.copy(ROOT / "tests/e2e/conftest.py", tmp_path)
    (tmp_path / "test_stages.py").write_text(STAGES)
    environment = {"PATH": os.environ["PATH"], "PYTEST_DISABLE_PLUGIN_AUTOLOAD": "1"}
    command = [sys.executable, "-m", "pytest", "-p", "xdist.plugin", "-n", "2", "--dist", "loadgroup", "--no-loadscope-reorder"]
    done = subprocess.run(command, cwd=tmp_path, env=environment, capture_output=True, text=True, check=False)
    assert " 4 passed " in done.stdout, done.stdout + done.stderr
