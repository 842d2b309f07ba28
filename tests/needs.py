"""Knows what each test needs beyond Python and a Linux base system. `make test` runs only tests that need nothing.

A test has a need if it has the marker of that name, lies in one of `FOLDERS`, or uses a fixture that asks for `needs_NAME`.
A test without needs fails as soon as it uses one, also for root. So the mistake shows where it is made, and not on a newcomer's machine.
"""

import contextlib
import os
import subprocess
from pathlib import Path

import pytest

from sealab import conda
from sealab.readiness import may_mount

TESTS = Path(__file__).parent
NEEDS = {
    "lab": "lab machines",
    "privileged": "root with the right to mount",
    "binaries": "Go or other binaries",
    "sshd": "OpenSSH",
}
FOLDERS = {
    "lab": ("e2e", "bench", "chaos", "conformance", "integration/lab"),
    "binaries": ("integration/kube", "integration/packaging", "integration/programs"),
}
COMMANDS = {
    "privileged": ("mount", "unshare", "nsenter", "chroot", "apt-get"),
    "binaries": ("go", "micromamba", "apt-cache", "git", "busybox", "zstd", "ip"),
    "sshd": ("ssh", "ssh-agent", "ssh-add"),
}
"""Commands that show a need when a test starts them."""
PREFERENCES = ("PYTEST_ADDOPTS", "NO_COLOR", "FORCE_COLOR")
"""Variables that the user sets for the run of pytest, and that would change what its tests see."""

_without_needs: str | None = None
"""The name of what runs now, if it has declared no need."""


def pytest_addoption(parser):
    parser.addoption("--require-needs", action="store_true", help="fail a test with needs if it is skipped, as make test-merge does")


def pytest_configure(config):
    for need, meaning in NEEDS.items():
        config.addinivalue_line("markers", f"{need}: needs {meaning}, so make test leaves it out")
    patch = pytest.MonkeyPatch()
    config.add_cleanup(patch.undo)
    start, fetch = subprocess.Popen.__init__, conda.program

    def guarded_start(self, args, *more, **options):
        first = args[0] if isinstance(args, list | tuple) else args
        command = Path(os.fsdecode(first)).name
        for need, commands in COMMANDS.items():
            if command in commands:
                use(need, command)
        start(self, args, *more, **options)

    def guarded_fetch(name, *more, **options):
        use("binaries", name)
        return fetch(name, *more, **options)

    patch.setattr(subprocess.Popen, "__init__", guarded_start)
    patch.setattr(conda, "program", guarded_fetch)


def pytest_itemcollected(item):
    for need in NEEDS:
        folders = tuple(f"{TESTS}/{folder}/" for folder in FOLDERS.get(need, ()))
        if f"needs_{need}" in item.fixturenames or str(item.path).startswith(folders):
            item.add_marker(need)


def of(item) -> list[str]:
    """Return the needs of a test, the greatest first."""
    marks = {mark.name for mark in item.iter_markers()}
    return [need for need in NEEDS if need in marks]


def declared() -> bool:
    """Return True if the running test has declared a need. It may then use all of them, because they are in the same tier."""
    return _without_needs is None


def use(need: str, what: str) -> None:
    """Fail the running test if it has declared no need."""
    if not declared():
        pytest.fail(f"{_without_needs} uses {what}. Only a test with the marker {need}, or a fixture that asks for needs_{need}, may do so")


@contextlib.contextmanager
def _guarding(name):
    global _without_needs  # noqa: PLW0603 - the test's threads must see it too
    before, _without_needs = _without_needs, name
    try:
        yield
    finally:
        _without_needs = before


@pytest.hookimpl(wrapper=True)
def pytest_collection():
    with _guarding("The collection of tests"):
        return (yield)


@pytest.hookimpl(wrapper=True)
def pytest_runtest_protocol(item):
    """Hide the user's HTTP proxy and preferences from a test without needs. It downloads nothing, and its servers are on loopback."""
    hidden = [] if of(item) else [name for name in os.environ if name.lower().endswith("_proxy") or name in PREFERENCES]
    with pytest.MonkeyPatch.context() as patch:
        for name in hidden:
            patch.delenv(name)
        return (yield)


@pytest.hookimpl(wrapper=True)
def pytest_runtest_setup(item):
    if "privileged" in of(item) and not may_mount():
        item.add_marker(pytest.mark.skip(reason=f"needs {NEEDS['privileged']}"))
    with _guarding(None if of(item) else item.name):
        return (yield)


# The teardown is not guarded: it also ends the fixtures that earlier tests have shared.
@pytest.hookimpl(wrapper=True)
def pytest_runtest_call(item):
    with _guarding(None if of(item) else item.name):
        return (yield)


@pytest.hookimpl(wrapper=True)
def pytest_runtest_makereport(item):
    report = yield
    skipped = report.skipped and not hasattr(report, "wasxfail")
    if skipped and of(item) and item.config.getoption("--require-needs"):
        report.outcome, report.longrepr = "failed", f"A prerequisite is missing. {report.longrepr[2]}"
    return report


@pytest.fixture(scope="session")
def needs_lab():
    """Gives the marker `lab` to the tests of a fixture that asks for it."""


@pytest.fixture(scope="session")
def needs_privileged():
    """Gives the marker `privileged` to the tests of a fixture that asks for it."""


@pytest.fixture(scope="session")
def needs_binaries():
    """Gives the marker `binaries` to the tests of a fixture that asks for it."""


@pytest.fixture(scope="session")
def needs_sshd():
    """Gives the marker `sshd` to the tests of a fixture that asks for it."""
