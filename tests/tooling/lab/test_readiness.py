"""The demo and the merge gate first say what the machine lacks."""

import os
import shutil
import subprocess
from types import SimpleNamespace

import pytest

from labkit.manifests import ROOT
from sealab import paths, readiness
from sealab.readiness import GIB


@pytest.fixture
def host(monkeypatch, tmp_path):
    """A host that has everything, with its cgroups in `tmp_path`."""
    state = SimpleNamespace(user=0, mounts=True, free=30 * GIB, memory=8 * GIB)
    (tmp_path / "cgroup.procs").touch()
    (tmp_path / "memory.max").write_text("max\n")
    monkeypatch.setattr(readiness, "CGROUPS", tmp_path)
    monkeypatch.setattr(paths, "CACHE", tmp_path / "cache")
    monkeypatch.setattr(readiness, "may_mount", lambda: state.mounts)
    monkeypatch.setattr(os, "geteuid", lambda: state.user)
    monkeypatch.setattr(os, "sysconf", lambda name: 4096 if name == "SC_PAGE_SIZE" else state.memory // 4096)
    monkeypatch.setattr(shutil, "disk_usage", lambda _: state)
    return state


def test_a_suitable_machine_passes_in_silence(host, capsys):
    assert readiness.main([]) == 0
    assert capsys.readouterr().err == ""


@pytest.mark.parametrize(
    ("name", "value", "remedy"),
    [("user", 1000, "sudo"), ("mounts", False, "--privileged"), ("free", 5 * GIB, "SEALAB_CACHE"), ("memory", 4 * GIB, "SINGLE=1")],
)
def test_a_lack_is_named_with_its_remedy_and_with_what_runs_instead(host, capsys, name, value, remedy):
    setattr(host, name, value)
    assert readiness.main([]) == 1
    said = capsys.readouterr().err
    assert remedy in said
    assert "make test" in said


def test_all_that_a_small_container_lacks_is_named_at_once(host, tmp_path):
    host.mounts = False
    (tmp_path / "cgroup.procs").unlink()
    (tmp_path / "memory.max").write_text(f"{2 * GIB}\n")
    assert [problem.partition(":")[0] for problem in readiness.problems()] == ["namespaces", "cgroups", "memory"]


def test_one_machine_and_a_filled_cache_need_less(host):
    host.memory, host.free = 4 * GIB, 5 * GIB
    (paths.CACHE / "mirror").mkdir(parents=True)
    assert list(readiness.problems(single=True)) == []


def test_the_demo_checks_the_machine_before_it_installs_anything(tmp_path):
    command = ["make", "--dry-run", "demo", f"VENV={tmp_path}/venv"]
    printed = subprocess.check_output(command, cwd=ROOT, env={"PATH": os.environ["PATH"]}, text=True)
    assert printed.index("sealab.readiness") < printed.index("pip install") < printed.index("demo.py up")
