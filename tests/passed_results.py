"""Keeps the results of end-to-end tests, so that `make e2e` runs only the files in which one has not passed with the present tree.

A result survives edits that cannot affect its test: those of other tests, of benchmarks, and of pages that the test does not name.
"""

import ast
import hashlib
import json
import subprocess
from functools import cache
from pathlib import Path

import pytest

KEEP, RESUME = "keep", "resume"
NEVER_USED = ("docs/pictures/", "hack/bench/", ".github/", "mkdocs.yml")
ONLY_IF_USED = tuple(f"tests/{kind}/" for kind in ("unit", "sim", "simulator", "tooling", "integration", "bench", "chaos", "conformance"))
"""Folders whose modules count only for the tests that import them. Their other files, and those of other folders, count for all tests."""
SECONDS = pytest.StashKey[float]()
KEY = pytest.StashKey[str]()
SPOILT = pytest.StashKey[bool]()


class Results:
    """The results of one work tree, with a file for each passed test in build/e2e."""

    def __init__(self, root):
        self._root = root
        listing = ["git", "ls-files", "-z", "--cached", "--others", "--exclude-standard"]
        names = subprocess.run(listing, cwd=root, capture_output=True, text=True, check=True).stdout.split("\0")
        self._digests = {name: hashlib.sha256((root / name).read_bytes()).hexdigest() for name in names if (root / name).is_file()}
        self._common = {name for name in self._digests if not _counts_only_if_used(name)}
        self.key = cache(self._key)
        self._imports = cache(self._imported_by)

    def _key(self, test_file):
        """Returns a digest of all files that can affect the tests in this one."""
        modules = self._with_imports({test_file, *(name for name in self._common if name.startswith("tests/") and name.endswith(".py"))})
        own_text = "".join((self._root / name).read_text() for name in self._with_imports({test_file}))
        pages = {name for name in self._digests if name.endswith(".md") and f'{Path(name).name}"' in own_text}
        return hashlib.sha256(repr([(name, self._digests[name]) for name in sorted(self._common | modules | pages)]).encode()).hexdigest()

    def _with_imports(self, files):
        found, unread = set(files), list(files)
        while unread:
            new = self._imports(unread.pop()) - found
            found |= new
            unread += new
        return found

    def _imported_by(self, file):
        """Returns the files below tests/ that this one imports."""
        modules = []
        for node in ast.walk(ast.parse((self._root / file).read_text())):
            if isinstance(node, ast.Import):
                modules += [alias.name for alias in node.names]
            elif isinstance(node, ast.ImportFrom):
                modules += [node.module, *(f"{node.module}.{alias.name}" for alias in node.names)]
        paths = {f"tests/{module.replace('.', '/')}{ending}" for module in filter(None, modules) for ending in (".py", "/__init__.py")}
        return paths & self._digests.keys()

    def _file(self, test):
        return self._root / "build/e2e" / f"{hashlib.sha256(test.encode()).hexdigest()[:16]}.json"

    def has_passed(self, test, key):
        file = self._file(test)
        return file.exists() and f'"key": "{key}"' in file.read_text()

    def forget(self, test):
        self._file(test).unlink(missing_ok=True)

    def record(self, test, key, seconds):
        self._file(test).parent.mkdir(parents=True, exist_ok=True)
        self._file(test).write_text(json.dumps({"test": test, "seconds": round(seconds), "key": key}) + "\n")


RESULTS = pytest.StashKey[Results]()


def _counts_only_if_used(name):
    is_other_test = name.startswith("tests/e2e/") and Path(name).name.startswith("test_")
    is_page = name.endswith(".md") and not name.startswith(("operator/", "charts/"))
    is_other_module = name.endswith(".py") and name.startswith(ONLY_IF_USED)
    return is_other_test or is_page or is_other_module or name.startswith(NEVER_USED)


def pytest_addoption(parser):
    parser.addoption(
        "--results", choices=(KEEP, RESUME), help="keep which tests pass; resume also leaves out files whose tests have all passed"
    )


def pytest_configure(config):
    # This needs git, which the collection of tests must not use.
    if config.getoption("--results"):
        config.stash[RESULTS] = Results(config.rootpath)


def pytest_collection_modifyitems(config, items):
    if RESULTS not in config.stash:
        return
    results = config.stash[RESULTS]
    for item in items:
        item.stash[KEY] = results.key(_name(item).partition("::")[0])
    if config.getoption("--results") == RESUME:
        # The tests of a file may share a cluster, and judge what the earlier ones have done to it.
        unfinished = {item.path for item in items if not results.has_passed(_name(item), item.stash[KEY])}
        passed = [item for item in items if item.path not in unfinished]
        config.hook.pytest_deselected(items=passed)
        items[:] = [item for item in items if item not in passed]


@pytest.hookimpl(wrapper=True)
def pytest_runtest_makereport(item):
    report = yield
    if KEY in item.stash:
        results = item.config.stash[RESULTS]
        results.forget(_name(item))
        item.stash[SECONDS] = item.stash.get(SECONDS, 0.0) + report.duration
        item.stash[SPOILT] = item.stash.get(SPOILT, False) or not report.passed
        if report.when == "teardown" and not item.stash[SPOILT]:
            results.record(_name(item), item.stash[KEY], item.stash[SECONDS])
    return report


def _name(item):
    """Returns the test's ID without the group that xdist appends."""
    return f"{item.path.relative_to(item.config.rootpath)}::{item.name}"
