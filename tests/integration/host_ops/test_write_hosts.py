"""Our block in /etc/hosts: other people's lines stay, whatever the file is."""

import asyncio
import subprocess

import pytest

from sealcluster.core.ops import HOSTS_DROP_IN, WriteHosts
from sshkit.ops import ENTRIES, do, done

BLOCK = "# BEGIN sealcluster\n10.0.0.1 sealos.hub\n10.0.0.2 apiserver.cluster.local\n# END sealcluster\n"


@pytest.mark.parametrize(
    ("before", "after"),
    [
        ("127.0.0.1 localhost\n", f"127.0.0.1 localhost\n{BLOCK}"),
        ("127.0.0.1 localhost", f"127.0.0.1 localhost\n{BLOCK}"),
        ("# mine\n::1 localhost\n127.0.0.1 localhost\n", f"# mine\n::1 localhost\n127.0.0.1 localhost\n{BLOCK}"),
        ("a\n# BEGIN sealcluster\n9.9.9.9 old\n# END sealcluster\nb\n", f"a\nb\n{BLOCK}"),
        ("a\n# BEGIN sealcluster\n9.9.9.9 torn\n", f"a\n9.9.9.9 torn\n{BLOCK}"),
        ("", BLOCK),
    ],
)
async def test_hosts_keep_other_peoples_lines(m1, before, after):
    hosts = m1.file("/etc/hosts")
    hosts.write_text(before)
    hosts.chmod(0o664)
    await done(m1, WriteHosts(ENTRIES))
    assert hosts.read_text() == after
    assert hosts.stat().st_mode & 0o777 == 0o664
    await done(m1, WriteHosts(()))
    assert "sealcluster" not in hosts.read_text()
    assert sorted(f.name for f in hosts.parent.glob("hosts*")) == ["hosts"]


@pytest.mark.privileged
async def test_a_hosts_file_that_is_a_mount_is_written_in_place(m1):
    hosts = m1.file("/etc/hosts")
    mount = await asyncio.create_subprocess_exec("mount", "--bind", hosts, hosts)
    assert await mount.wait() == 0
    try:
        await done(m1, WriteHosts(ENTRIES))
        assert hosts.read_text() == f"127.0.0.1 localhost\n{BLOCK}"
    finally:
        umount = await asyncio.create_subprocess_exec("umount", hosts)
        assert await umount.wait() == 0


async def test_the_copies_of_running_pods_follow(m1):
    ours = m1.file("/var/lib/kubelet/pods/a/etc-hosts")
    other = m1.file("/var/lib/kubelet/pods/b/etc-hosts")
    for copy, text in ((ours, "127.0.0.1 localhost\n# BEGIN sealcluster\n9.9.9.9 old\n# END sealcluster\n"), (other, "10.0.0.7 pod\n")):
        copy.parent.mkdir(parents=True)
        copy.write_text(text)
    inode = ours.stat().st_ino
    await done(m1, WriteHosts(ENTRIES))
    assert ours.read_text() == f"127.0.0.1 localhost\n{BLOCK}"
    assert ours.stat().st_ino == inode
    assert other.read_text() == "10.0.0.7 pod\n"


@pytest.mark.privileged
async def test_nothing_is_left_where_the_disk_is_full(m1):
    etc = m1.file("/etc/hosts").parent
    mount = await asyncio.create_subprocess_exec("mount", "-t", "tmpfs", "-o", "size=16k", "none", etc)
    assert await mount.wait() == 0
    try:
        (etc / "hosts").write_text("127.0.0.1 localhost\n")
        many = tuple((f"10.0.{n // 250}.{n % 250}", f"machine-{n}.example") for n in range(500))
        result = await do(m1, WriteHosts(many))
        assert result.rc != 0
        assert "the disk may be full" in result.log
        assert [f.name for f in etc.iterdir() if f.is_file()] == ["hosts"]
        assert [f for f in etc.rglob("*") if "sealcluster." in f.name] == []
        assert (etc / "hosts").read_text() == "127.0.0.1 localhost\n"
    finally:
        umount = await asyncio.create_subprocess_exec("umount", etc)
        assert await umount.wait() == 0


def start_kubelet(m1):
    """Run what systemd runs before the kubelet, with this host's root before the paths."""
    line = next(line for line in m1.file(HOSTS_DROP_IN).read_text().splitlines() if line.startswith("ExecStartPre="))
    assert line.startswith("ExecStartPre=-"), "a failure must not keep the kubelet from starting"
    shell, script = line.removeprefix("ExecStartPre=-").split()
    return subprocess.run([shell, m1.file(script)], env={"PATH": m1.box.layout.path}, capture_output=True, text=True, check=False)


@pytest.mark.parametrize(
    ("rewritten", "after"),
    [
        ("127.0.0.1 localhost\n127.0.1.1 m1\n", f"127.0.0.1 localhost\n127.0.1.1 m1\n{BLOCK}"),
        ("# BEGIN sealcluster\n9.9.9.9 sealos.hub\n# END sealcluster\n10.0.0.9 mine\n", f"10.0.0.9 mine\n{BLOCK}"),
        (None, BLOCK),
    ],
    ids=["missing", "changed", "no-file"],
)
async def test_the_block_is_back_before_kubelet_starts(m1, rewritten, after):
    hosts = m1.file("/etc/hosts")
    await done(m1, WriteHosts((("10.0.0.7", "old"),)))
    await done(m1, WriteHosts(ENTRIES))
    hosts.unlink()
    if rewritten is not None:
        hosts.write_text(rewritten)
    result = start_kubelet(m1)
    assert (result.returncode, result.stdout, result.stderr) == (0, "", "")
    assert hosts.read_text() == after


async def test_an_intact_file_is_not_written_when_kubelet_starts(m1):
    hosts = m1.file("/etc/hosts")
    await done(m1, WriteHosts(ENTRIES))
    before = hosts.stat()
    assert start_kubelet(m1).returncode == 0
    assert (hosts.stat().st_ino, hosts.stat().st_mtime_ns) == (before.st_ino, before.st_mtime_ns)


async def test_kubelet_waits_for_cloud_init_which_rewrites_the_file(m1):
    await done(m1, WriteHosts(ENTRIES))
    assert "After=cloud-init.service cloud-init-network.service\n" in m1.file(HOSTS_DROP_IN).read_text()
