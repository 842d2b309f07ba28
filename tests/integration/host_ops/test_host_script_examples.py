"""The shipped host scripts with a real block device, in a mount namespace with its own /etc, /run and /var/lib."""

import os
import subprocess

import pytest

from labkit.host_scripts import empty_disk, example

OWN_DIRECTORIES = "mount --bind etc /etc; mount --bind lib /var/lib; mount --bind run /run"
FSTAB = "/dev/root / ext4 defaults 0 1"


@pytest.fixture
def host(needs_privileged, tmp_path):
    """Runs commands in the folder with the scripts. A unit is active if a file there has its name."""
    for folder in ("etc/apt/apt.conf.d", "lib", "run", "bin"):
        (tmp_path / folder).mkdir(parents=True)
    for name, text in example()[1]["data"].items():
        (tmp_path / name).write_text(text)
    (tmp_path / "etc/fstab").write_text(FSTAB)
    (tmp_path / "bin/systemctl").write_text('#!/bin/sh\n[ "$1" != is-active ] || [ -e "$3" ]\n')
    (tmp_path / "bin/systemctl").chmod(0o755)

    def run(commands, **env):
        words = ["unshare", "--mount", "--propagation", "private", "sh", "-ec", f"{OWN_DIRECTORIES}; {commands}"]
        env["PATH"] = f"{tmp_path}/bin:{os.environ['PATH']}"
        return subprocess.run(words, cwd=tmp_path, env=env, capture_output=True, text=True, check=False)

    return run


@pytest.fixture
def disk(needs_privileged, tmp_path):
    with empty_disk(tmp_path / "disk", 16) as device:
        yield device


def test_an_empty_disk_is_formatted_once_and_mounted(host, disk, tmp_path):
    first = host("bash data-disk.sh; echo kept >/var/lib/containerd/file; bash data-disk.sh", DEVICE=disk)
    assert first.returncode == 0, first.stderr
    assert host("bash data-disk.sh; cat /var/lib/containerd/file", DEVICE=disk).stdout == "kept\n"
    assert not (tmp_path / "lib/containerd/file").exists()
    former, added = (tmp_path / "etc/fstab").read_text().splitlines()
    assert (former, added.split()[1]) == (FSTAB, "/var/lib/containerd")


@pytest.mark.parametrize(
    ("before", "error"),
    [
        ("mkfs.ext4 -q $DEVICE", "holds other data (ext4)"),
        ("mkswap $DEVICE", "holds other data (swap)"),
        (r"printf '\125\252' | dd of=$DEVICE bs=1 seek=510", "holds other data (dos)"),
        ("mkdir /var/lib/containerd; mount -t tmpfs none /var/lib/containerd", "another disk is mounted"),
    ],
)
def test_a_disk_or_directory_in_use_stays_as_it_is(host, disk, tmp_path, before, error):
    done = host(f"{before}; cp $DEVICE copy; bash data-disk.sh && exit 9; cmp $DEVICE copy", DEVICE=disk)
    assert done.returncode == 0 and error in done.stderr, done.stderr
    assert (tmp_path / "etc/fstab").read_text() == FSTAB


def test_an_empty_disk_takes_the_place_of_one_that_has_died(host, disk, tmp_path):
    done = host("bash data-disk.sh; umount /var/lib/containerd; wipefs -q --all $DEVICE; bash data-disk.sh", DEVICE=disk)
    assert done.returncode == 0, done.stderr
    assert (tmp_path / "etc/fstab").read_text().count("/var/lib/containerd") == 1


def test_a_running_containerd_gets_its_disk_by_a_reboot(host, disk):
    done = host("touch containerd; bash data-disk.sh; ls /run/sealcluster-reboot; ! mountpoint /var/lib/containerd", DEVICE=disk)
    assert done.returncode == 0, done.stderr


def test_another_proxy_replaces_the_former_one_and_nothing_else(host, tmp_path):
    (tmp_path / "etc/environment").write_text('export HTTP_PROXY=http://old\nNAME="a b"')
    assert host("PROXY=http://old bash proxy.sh; PROXY=http://new:3128 DIRECT=.lan bash proxy.sh").returncode == 0
    lines = (tmp_path / "etc/environment").read_text().splitlines()
    assert len(lines) == 7 and {'NAME="a b"', "HTTP_PROXY=http://new:3128", "no_proxy=localhost,127.0.0.1,.lan"} <= set(lines)
    assert "old" not in (tmp_path / "etc/apt/apt.conf.d/90proxy").read_text()


@pytest.mark.parametrize(
    ("version", "offered"), [("crun version 1.8.1", False), ("crun version 1.14.3", True), ("runc version 1.1.5", True)]
)
def test_a_crun_that_is_too_old_for_containerd_is_not_offered(host, tmp_path, version, offered):
    binary = tmp_path / "runtime"
    binary.write_text(f"#!/bin/sh\necho {version}\n")
    binary.chmod(0o755)
    done = host("bash runtime.sh", HANDLER="second", BINARY=str(binary))
    assert (done.returncode == 0, (tmp_path / "etc/containerd/conf.d/50-second.toml").exists()) == (offered, offered)
    assert offered or "install 1.14.3 or later" in done.stderr
