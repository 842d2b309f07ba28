"""The facts show which mounts hold a host's data, and so which of them are missing later."""

import subprocess
from dataclasses import replace

import pytest

from sealcluster.core.host_view import HostView
from sealcluster.core.mounts import missing_mounts, mounts_to_record
from sealcluster.core.paths import IGNORED_MOUNTS, registry_tree
from sealcluster.core.ports import FactsQuery
from sealcluster.core.state import InventoryEntry

DISK = ("-t", "tmpfs", "tmpfs")
MANIFEST = """\
    - --data-dir=/var/lib/etcd
    - --wal-dir=/fast/wal
  - hostPath:
      path: /restored/etcd
"""


def write(m1, path, text):
    m1.file(path).parent.mkdir(parents=True, exist_ok=True)
    m1.file(path).write_text(text)


def unmount(m1, *points):
    subprocess.run(["umount", *map(m1.file, points)], check=True)


async def observed(m1, recorded=None):
    facts = await m1.port_.facts(FactsQuery(registry=registry_tree("demo")))
    return HostView("m1", entry=InventoryEntry("m1", "", 22, (), facts.machine_id, "", mounts=recorded or {}), facts=facts)


@pytest.fixture(autouse=True)
def _configured(m1):
    write(m1, "/etc/kubernetes/manifests/etcd.yaml", MANIFEST)
    write(m1, "/etc/containerd/config.toml", 'root = "/big disk/containerd/"\n[plugins]\nroot = "/other"\n')


async def test_the_disk_of_each_data_directory_is_missed_until_a_person_ignores_it(m1, mount):
    points = ("/big disk", "/fast", "/linked", "/restored/etcd", "/var/lib/etcd", "/var/lib/sealcluster", "/var/lib/sealos")
    for point in (*points, "/other", "/var/lib/etc"):
        mount(m1.file(point), *DISK)
    m1.file("/var/lib/kubelet").symlink_to(m1.file("/linked/kubelet"))
    recorded = mounts_to_record(await observed(m1))
    assert missing_mounts(await observed(m1, recorded)) == ()
    unmount(m1, *points, "/other", "/var/lib/etc")
    host = await observed(m1, recorded)
    assert missing_mounts(host) == points
    assert mounts_to_record(host) == recorded
    assert missing_mounts(replace(host, facts=replace(host.facts, machine_id="another"))) == ()
    write(m1, IGNORED_MOUNTS, "/big disk\n/fast/")
    assert missing_mounts(await observed(m1, recorded)) == points[2:]


async def test_a_bind_mount_is_missed_if_the_disk_of_its_source_is(m1, mount):
    def bind():
        m1.file("/data/etcd").mkdir()
        mount(m1.file("/var/lib/etcd"), "--bind", m1.file("/data/etcd"))

    mount(m1.file("/data"), *DISK)
    bind()
    recorded = mounts_to_record(await observed(m1))
    unmount(m1, "/var/lib/etcd", "/data")
    bind()
    assert missing_mounts(await observed(m1, recorded)) == ("/var/lib/etcd",)


async def test_a_directory_that_is_bound_to_itself_is_no_disk(m1, mount):
    mount(m1.file("/var"), *DISK)
    mount(m1.file("/var/lib/kubelet"), "--bind", m1.file("/var/lib/kubelet"))
    assert mounts_to_record(await observed(m1)) == {"/var": "/"}


async def test_preflight_finds_nothing_on_an_empty_disk_for_etcd(m1, mount):
    m1.file("/etc/kubernetes/manifests/etcd.yaml").unlink()
    mount(m1.file("/var/lib/etcd"), *DISK)
    m1.file("/var/lib/etcd/lost+found").mkdir()
    facts = await m1.port_.facts(FactsQuery(preflight=True))
    assert (facts.occupied, facts.leftovers) == ((), ())


async def test_etcds_disk_is_needed_while_a_rejoin_has_set_its_manifest_aside(m1, mount):
    mount(m1.file("/var/lib/etcd"), *DISK)
    m1.file("/etc/kubernetes/manifests/etcd.yaml").unlink()
    write(m1, "/var/lib/sealcluster/before-rejoin.1/etc/kubernetes/manifests/etcd.yaml", MANIFEST)
    assert mounts_to_record(await observed(m1)) == {"/var/lib/etcd": "/"}
