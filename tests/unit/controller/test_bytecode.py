"""The operator compiles a module once, and never runs bytecode that is damaged or out of date."""

import importlib
import os
import sys

import pytest

from sealcluster.controller import bytecode


@pytest.fixture
def start(tmp_path, monkeypatch):
    """Imports a module as a new process in the image would. Returns its value, and whether it was compiled."""
    compiled = []
    monkeypatch.setattr(bytecode, "compile", lambda *given, **more: compiled.append(given) or compile(*given, **more), raising=False)
    monkeypatch.setattr(sys, "dont_write_bytecode", True)
    monkeypatch.setattr(sys, "path_hooks", list(sys.path_hooks))
    monkeypatch.setattr(sys, "path_importer_cache", {})
    monkeypatch.syspath_prepend(tmp_path)

    def run(value=1):
        (tmp_path / "cached_module.py").write_text(f"VALUE = {value}\n")
        os.utime(tmp_path / "cached_module.py", (0, 0))
        compiled.clear()
        bytecode.cache_in(tmp_path / "store")
        importlib.import_module("cached_module")
        return sys.modules.pop("cached_module").VALUE, bool(compiled)

    return run


def test_a_second_start_compiles_nothing(start):
    assert [start(), start()] == [(1, True), (1, False)]


def test_another_source_with_the_same_time_and_size_replaces_the_bytecode(start, tmp_path):
    assert [start(1), start(2), start(2)] == [(1, True), (2, True), (2, False)]
    assert len(list((tmp_path / "store/bytecode").iterdir())) == 1


@pytest.mark.parametrize("kept", [0, 4, 40])
def test_a_file_that_a_power_cut_has_damaged_is_written_again(start, tmp_path, kept):
    start()
    (file,) = (tmp_path / "store/bytecode").iterdir()
    file.write_bytes(file.read_bytes()[:kept] + bytes(kept))
    assert [start(), start()] == [(1, True), (1, False)]


def test_a_store_that_cannot_be_written_stops_nothing(start, tmp_path):
    (tmp_path / "store").write_text("")
    assert start()[0] == 1
    (tmp_path / "store").unlink()
    start()
    (file,) = (tmp_path / "store/bytecode").iterdir()
    file.unlink()
    file.mkdir()
    assert start() == (1, True)
