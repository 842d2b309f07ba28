"""A manifest whose versions are changed stays the same file for everybody who uses it."""

import errno
import os
import subprocess
import sys
import tempfile
from contextlib import contextmanager
from pathlib import Path

import pytest

from sealcluster.cli.input.manifests import change_images
from sealcluster.core.errors import TerminalError
from sshkit.sandbox import fill, small_disk

OWNER, COLLEAGUE, TEAM = 1234, 1235, 2000
BEFORE = "kind: SealCluster\nspec:\n  images:\n  - {name: kubernetes, ref: 'kubernetes:v1.34.10'}\n"
AFTER = BEFORE.replace("v1.34.10", "v1.35.1")
CHANGE = {0: {"ref": "kubernetes:v1.35.1"}}


@pytest.fixture
def file():
    with tempfile.TemporaryDirectory() as folder:  # other users cannot enter pytest's folders
        Path(folder, "cluster.yaml").write_text(BEFORE)
        yield Path(folder, "cluster.yaml")


@contextmanager
def as_user(user):
    groups = os.getgroups()
    os.setgroups([TEAM])
    os.setresgid(user, user, 0)
    os.setresuid(user, user, 0)
    try:
        yield
    finally:
        os.setresuid(0, 0, 0)
        os.setresgid(0, 0, 0)
        os.setgroups(groups)


@pytest.mark.privileged
@pytest.mark.parametrize("folder_mode", [0o770, 0o550], ids=["open folder", "closed folder"])
@pytest.mark.parametrize("user", [0, OWNER, COLLEAGUE])
def test_a_file_keeps_its_owner_group_and_mode(file, user, folder_mode):
    for path, mode in ((file, 0o660), (file.parent, folder_mode)):
        os.chown(path, OWNER, TEAM)
        path.chmod(mode)
    with as_user(user):
        change_images(file, CHANGE)
    stat = file.stat()
    assert (file.read_text(), stat.st_uid, stat.st_gid, stat.st_mode & 0o777) == (AFTER, OWNER, TEAM, 0o660)
    assert list(file.parent.iterdir()) == [file]


@pytest.mark.privileged
def test_a_file_that_is_mounted_alone_is_changed(file):
    mounted = file.with_name("mounted.yaml")
    mounted.touch()
    code = f"import pathlib, sealcluster.cli.input.manifests as m; m.change_images(pathlib.Path({str(mounted)!r}), {CHANGE})"
    script = 'mount --bind "$1" "$2" && "$3" -c "$4"'
    subprocess.run(["unshare", "--mount", "sh", "-c", script, "sh", file, mounted, sys.executable, code], check=True, timeout=120)
    assert file.read_text() == AFTER


def test_a_full_disk_leaves_the_file_as_it_was(file, monkeypatch):
    def fail(*_):
        raise OSError(errno.ENOSPC, os.strerror(errno.ENOSPC))

    monkeypatch.setattr(Path, "write_bytes", fail)
    with pytest.raises(TerminalError, match="No space left") as raised:
        change_images(file, CHANGE)
    assert (file.read_text(), raised.value.remedy) == (BEFORE, "set spec.images[0].ref to kubernetes:v1.35.1 yourself")


def test_a_file_that_sops_has_signed_is_left_alone(file):
    file.write_text(BEFORE + "sops: {mac: x}\n")
    with pytest.raises(TerminalError, match="sops edit"):
        change_images(file, CHANGE)


@pytest.mark.privileged
def test_a_file_in_a_closed_folder_stays_whole_if_the_disk_has_no_room_for_its_end(file):
    file.parent.chmod(0o755)
    with small_disk(file.parent / "disk", "256k") as disk:
        disk.chmod(0o755)
        full, text = disk / "cluster.yaml", BEFORE.ljust(os.statvfs(disk).f_bsize - 1, "#") + "\n"
        full.write_text(text)
        os.chown(full, OWNER, TEAM)
        fill(disk)
        with as_user(OWNER), pytest.raises(TerminalError, match="No space left"):
            change_images(full, {0: {"recipe": 4}})
        assert full.read_text() == text
