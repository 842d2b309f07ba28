"""Which edits make `make e2e` run a test again that has passed."""

import os
import re
import subprocess
import sys

import pytest

from labkit.manifests import ROOT
from passed_results import Results

TEST = "tests/e2e/group/test_one.py"
FILES = {
    TEST: 'from unit.topic.helper import thing\nPAGE = "docs/named.md"\n',
    "tests/e2e/group/test_other.py": "",
    "tests/e2e/group/helper.py": "",
    "tests/labkit/kit.py": "from simulator import specs\n",
    "tests/simulator/specs.py": "",
    "tests/simulator/model.py": "",
    "tests/unit/topic/helper.py": "import unit.topic.deeper\n",
    "tests/unit/topic/deeper.py": "",
    "tests/unit/topic/test_unit.py": "",
    "tests/unit/topic/data.yaml": "",
    "operator/sealcluster/script.sh": "",
    "hack/lab/sealab/machines.py": "",
    "hack/bench/bench.py": "",
    "docs/named.md": "",
    "docs/other.md": "",
    "CHANGELOG.md": "",
}
HARMLESS = {
    "tests/e2e/group/test_other.py",
    "tests/simulator/model.py",
    "tests/unit/topic/test_unit.py",
    "hack/bench/bench.py",
    "docs/other.md",
    "CHANGELOG.md",
}


def tree(root, files):
    subprocess.run(["git", "init", "--quiet", root], check=True)
    for name, text in {".gitignore": "build\n__pycache__\n", **files}.items():
        (root / name).parent.mkdir(parents=True, exist_ok=True)
        (root / name).write_text(text)


@pytest.mark.binaries
def test_a_result_survives_only_the_edits_that_cannot_affect_its_test(tmp_path):
    tree(tmp_path, FILES)
    key = Results(tmp_path).key(TEST)
    survived = set()
    for name in (*FILES, "operator/sealcluster/new.py"):
        (tmp_path / name).write_text(FILES.get(name, "") + "# edited\n")
        if Results(tmp_path).key(TEST) == key:
            survived.add(name)
        (tmp_path / name).write_text(FILES.get(name, ""))
    assert survived == HARMLESS


@pytest.mark.thorough
@pytest.mark.binaries
def test_only_files_whose_tests_have_all_passed_with_their_teardown_are_left_out(tmp_path):
    tests = {
        "passes": "def test_passes(): pass",
        "fails": "def test_earlier_stage(): pass\ndef test_fails(): assert False",
        "skips": "def test_skips(): pytest.skip()",
        "leaves_dirt": "@pytest.fixture\ndef dirty():\n    yield\n    raise OSError\ndef test_leaves_dirt(dirty): pass",
    }
    files = {f"tests/e2e/group/test_{name}.py": f"import pytest\n{text}\n" for name, text in tests.items()}
    tree(tmp_path, files | {"pytest.ini": "[pytest]\naddopts = -p no:cacheprovider -p passed_results\n"})

    def ran(mode):
        command = [sys.executable, "-m", "pytest", "-v", "--results", mode]
        environment = os.environ | {"PYTHONPATH": str(ROOT / "tests"), "PYTEST_DISABLE_PLUGIN_AUTOLOAD": "1"}
        printed = subprocess.run(command, cwd=tmp_path, env=environment, capture_output=True, text=True, check=False).stdout
        return set(re.findall(r"::test_(\w+) [A-Z]", printed))

    everything = {*tests, "earlier_stage"}
    assert ran("resume") == everything
    assert ran("resume") == everything - {"passes"}
    assert ran("keep") == everything


@pytest.mark.parametrize(("words", "mode"), [((), "keep"), (("RESULTS=resume",), "resume")])
def test_make_passes_a_mode_for_one_group(words, mode):
    command = ["make", "--dry-run", "e2e", "GROUP=scaling", "STAMP=", *words]
    printed = subprocess.run(command, cwd=ROOT, env={"PATH": os.environ["PATH"]}, capture_output=True, text=True, check=True).stdout
    assert set(re.findall(r"--results (\S*) tests/e2e/scaling", printed)) == {mode}


@pytest.mark.binaries
def test_results_work_beside_the_other_plugins_of_the_real_tree():
    command = [sys.executable, "-m", "pytest", "--collect-only", "--results", "keep", "tests/e2e/renewal"]
    done = subprocess.run(command, cwd=ROOT, capture_output=True, text=True, check=False)
    assert done.returncode == 0, done.stdout
