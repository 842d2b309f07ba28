"""Cleaning and resetting delete only what is ours, and preflight sees what others keep in the cluster's directories."""

import pytest

from sealcluster.core.ops import Claim, CleanHost, KubeadmReset, RunHostScript, WriteHosts
from sealcluster.core.ops.hosts import HOSTS_COPY
from sealcluster.core.ports import FactsQuery
from sshkit.ops import ENTRIES, ROOT, do, done

OTHER_ETCD = "/var/lib/etcd/default/member/snap/db"
DATA = ("etcd", "kubelet", "containerd")


def write(m1, *paths):
    for path in paths:
        m1.file(path).parent.mkdir(parents=True, exist_ok=True)
        m1.file(path).write_text(path)


def present(m1, *paths):
    return [path for path in paths if m1.file(path).exists() and m1.file(path).read_text() == path]


@pytest.fixture
def fresh(cleanable):
    """An unclaimed machine whose kubeadm and clean script delete as much as the real ones."""
    m1, root = cleanable, cleanable.box.root
    m1.free()
    m1.box.tool("kubeadm", f"#!/bin/sh\nrm -rf {root}/var/lib/etcd/* {root}/var/lib/kubelet/* {root}/etc/kubernetes/pki/*\n")
    write(m1, f"{ROOT}/scripts/clean.sh")
    m1.file(f"{ROOT}/scripts/clean.sh").write_text(f"rm -rf {root}/var/lib/etcd {root}/var/lib/kubelet {root}/etc/kubernetes\n")
    return m1


async def test_preflight_sees_other_data_swap_and_noexec(m1, mount):
    mount(m1.file("/var"), "-t", "tmpfs", "-o", "noexec", "tmpfs")
    write(m1, OTHER_ETCD, "/var/lib/kubelet/config.json")
    m1.file("/var/lib/containerd/lost+found").mkdir(parents=True)
    m1.file("/proc/meminfo").unlink()
    m1.file("/proc/meminfo").write_text("MemTotal: 8388608 kB\nSwapTotal:   4194304 kB\n")
    facts = await m1.port_.facts(FactsQuery(preflight=True))
    assert facts.occupied == ("/var/lib/etcd/default",)
    assert facts.noexec == ("/var/lib/sealos", "/var/lib/sealcluster")
    assert facts.swap_mib == 4096


@pytest.mark.parametrize("op", [KubeadmReset(), CleanHost(ROOT, ("clean.sh",))], ids=["reset", "clean"])
async def test_files_from_before_the_claim_and_another_etcd_stay(fresh, op):
    m1 = fresh
    theirs = ("/etc/kubernetes/pki/oidc ca.pem", "/var/lib/kubelet/config.json", "/var/lib/containerd/meta.db", "/etc/cni/notes")
    ours = ("/etc/kubernetes/pki/ca.key", "/etc/kubernetes/pki/etcd/peer.key", "/var/lib/kubelet/pods/a\nb", "/var/lib/etcd/member/wal/0")
    write(m1, *theirs, ours[0])
    await done(m1, Claim("c1", "m1"))
    write(m1, *ours, OTHER_ETCD)
    m1.file(OTHER_ETCD).parent.chmod(0o710)
    await done(m1, op)
    assert present(m1, *theirs, OTHER_ETCD, *ours) == [*theirs, OTHER_ETCD]
    assert m1.file(OTHER_ETCD).parent.stat().st_mode & 0o777 == 0o710


async def test_another_etcd_on_a_disk_of_its_own_stays(fresh, mount):
    m1 = fresh
    await done(m1, Claim("c1", "m1"))
    mount(m1.file("/var/lib/etcd"), "-t", "tmpfs", "tmpfs")
    write(m1, OTHER_ETCD)
    await done(m1, CleanHost(ROOT, ("clean.sh",)))
    assert present(m1, OTHER_ETCD)


async def test_our_etcd_goes_from_a_directory_below_the_usual_one(fresh):
    m1 = fresh
    await done(m1, Claim("c1", "m1"))
    write(m1, "/var/lib/etcd/data/member/wal/0", "/etc/kubernetes/manifests/etcd.yaml")
    m1.file("/etc/kubernetes/manifests/etcd.yaml").write_text("    - --data-dir=/var/lib/etcd/data\n")
    await done(m1, CleanHost(ROOT))
    assert not m1.file("/var/lib/etcd").exists()


@pytest.mark.parametrize(("op", "emptied"), [(KubeadmReset(), DATA[:2]), (CleanHost(ROOT, ("clean.sh",)), DATA)], ids=["reset", "clean"])
async def test_links_to_another_disk_stay_and_their_targets_are_emptied(fresh, op, emptied):
    m1 = fresh
    for name in DATA:
        m1.file(f"/data/{name}").mkdir(parents=True)
        m1.file(f"/var/lib/{name}").symlink_to(m1.file(f"/data/{name}"))
    await done(m1, Claim("c1", "m1"))
    write(m1, *(f"/var/lib/{name}/.hidden/file" for name in DATA))
    await done(m1, op)
    assert all(m1.file(f"/var/lib/{name}").is_symlink() for name in DATA)
    assert [name for name in DATA if not list(m1.file(f"/data/{name}").iterdir())] == list(emptied)


async def test_the_target_of_a_link_that_was_made_later_is_left_alone(fresh):
    m1 = fresh
    await done(m1, Claim("c1", "m1"))
    write(m1, "/data/precious", "/var/log/syslog")
    m1.file("/var/log/pods").symlink_to(m1.file("/data"))
    assert "may hold other data too" in (await done(m1, CleanHost(ROOT))).log
    assert present(m1, "/data/precious")


async def test_an_older_line_of_etc_hosts_has_no_effect_until_the_host_is_cleaned(fresh):
    m1, hosts = fresh, fresh.file("/etc/hosts")
    before = "127.0.0.1 localhost\n10.9.9.9 sealos.hub\n10.9.9.8\tmine APIServer.cluster.local # old\n"
    hosts.write_text(before)
    await done(m1, Claim("c1", "m1"))
    await done(m1, WriteHosts(ENTRIES))
    effective = [line.partition("#")[0].split() for line in hosts.read_text().splitlines()]
    assert [words for words in effective if words] == [["127.0.0.1", "localhost"], ["10.9.9.8", "mine"], *map(list, ENTRIES)]
    assert not (await m1.port_.facts(FactsQuery())).hosts_overridden

    hosts.write_text("10.9.9.7 sealos.hub\n" + hosts.read_text())
    assert (await m1.port_.facts(FactsQuery())).hosts_overridden
    await done(m1, WriteHosts(ENTRIES))
    assert not (await m1.port_.facts(FactsQuery())).hosts_overridden
    await done(m1, CleanHost(ROOT, hosts_names=tuple(name for _, name in ENTRIES)))
    assert hosts.read_text() == before


@pytest.mark.parametrize("saved", [None, "render_hosts() { :; }\n"], ids=["no-script", "its-script"])
async def test_a_line_that_an_earlier_release_tolerated_asks_for_no_change(fresh, saved):
    m1, hosts = fresh, fresh.file("/etc/hosts")
    await done(m1, Claim("c1", "m1"))
    await done(m1, WriteHosts(ENTRIES))
    script = m1.file(f"{HOSTS_COPY}/restore.sh")
    script.unlink()
    if saved:
        script.write_text(saved)
    hosts.write_text("10.9.9.7 sealos.hub\n" + hosts.read_text())
    facts = await m1.port_.facts(FactsQuery())
    assert (facts.hosts_block, facts.hosts_overridden) == ("".join(f"{address} {name}\n" for address, name in ENTRIES), False)


@pytest.mark.parametrize(
    ("cgroup", "left"), [("system.slice/etcd.service", ""), ("kubepods.slice/cri-containerd-1.scope", "process etcd\n")]
)
async def test_only_an_etcd_in_a_pod_keeps_a_host_from_being_clean(cleanable, cgroup, left):
    process = cleanable.file("/proc/4711")
    process.mkdir()
    (process / "comm").write_text("etcd\n")
    (process / "cgroup").write_text(f"0::/{cgroup}\n")
    result = await do(cleanable, CleanHost(ROOT))
    assert (result.output if result.rc else "") == left


@pytest.mark.parametrize("variable", ["criData", "registryData"])
async def test_a_script_that_empties_its_directory_does_not_get_a_shared_disk(fresh, variable):
    m1, theirs, of_runtime = fresh, "/data/backups/shop.sql", "/data/io.containerd.metadata.v1.bolt/meta.db"
    await done(m1, Claim("c1", "m1"))
    write(m1, theirs, of_runtime, "/var/lib/sealcluster/image/cri.files")
    m1.file(f"{ROOT}/scripts/clean.sh").write_text('rm -rf "${1:?}"\n')
    await done(m1, CleanHost(ROOT, (f"clean.sh ${variable}",), {variable: str(m1.file("/data"))}))
    assert present(m1, theirs, of_runtime) == ([theirs] if variable == "criData" else [theirs, of_runtime])


@pytest.mark.parametrize(("only_prepared", "spared"), [(True, DATA), (False, ("containerd",))])
async def test_data_that_a_host_script_has_brought_stay(cleanable, only_prepared, spared):
    """Preflight lets no installation begin with other data in the directories of etcd and the kubelet."""
    m1 = cleanable
    await done(m1, Claim("c1", "m1"))
    theirs = [f"/var/lib/{name}/member/db" for name in spared]
    write(m1, *theirs)
    await done(m1, RunHostScript(": has mounted them", {}, m1.file("/etc/machine-id").read_text().strip()))
    await done(m1, CleanHost(ROOT, only_prepared=only_prepared))
    assert present(m1, *theirs) == theirs
    assert not m1.box.state.exists()


async def test_other_files_stay_on_a_disk_that_containerd_got_at_a_later_boot(fresh, mount):
    m1, theirs, ours = fresh, "/var/lib/containerd/backups/shop.sql", "/var/lib/containerd/io.containerd.metadata.v1.bolt/meta.db"
    await done(m1, Claim("c1", "m1"))
    mount(m1.file("/var/lib/containerd"), "-t", "tmpfs", "tmpfs")
    write(m1, theirs, ours, "/var/lib/sealcluster/image/cri.files")
    await done(m1, CleanHost(ROOT, env={"criData": str(m1.file("/var/lib/containerd"))}))
    assert present(m1, theirs, ours) == [theirs]
