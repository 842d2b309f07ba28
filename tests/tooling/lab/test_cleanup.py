"""A machine's systemd removes cgroups while the lab looks for the processes in them."""

import errno
import os
from pathlib import Path

import pytest

from sealab.machines import cleanup
from sealab.machines.layout import Layout


def end_processes_in_a_cgroup_that_answers(code, group, monkeypatch):
    read_text = Path.read_text

    def read(path):
        if path.parent == group:
            raise OSError(code, os.strerror(code))
        return read_text(path)

    (group / "cgroup.freeze").touch()
    monkeypatch.setattr(Path, "read_text", read)
    monkeypatch.setattr(cleanup, "lab_cgroups", lambda _layout: [group])
    monkeypatch.setattr(cleanup, "_marked", lambda _layout: ())
    return cleanup.end_processes(Layout("vanishing"))


@pytest.mark.parametrize("code", [errno.ENOENT, errno.ENODEV], ids=["before it is opened", "while it is open"])
def test_a_cgroup_that_vanishes_has_no_processes(tmp_path, monkeypatch, code):
    assert end_processes_in_a_cgroup_that_answers(code, tmp_path, monkeypatch) == set()


def test_another_error_is_not_hidden(tmp_path, monkeypatch):
    with pytest.raises(PermissionError):
        end_processes_in_a_cgroup_that_answers(errno.EACCES, tmp_path, monkeypatch)
