"""The facts script finds what the kernel and the file systems lack."""

import gzip
import platform

import pytest

from sealcluster.core.images.needs import POLICY_AGENT_MODULES, Needs
from sealcluster.core.ports import FactsQuery

PREFLIGHT = FactsQuery(preflight=True)


def write(m1, path, text):
    m1.file(path).parent.mkdir(parents=True, exist_ok=True)
    m1.file(path).write_text(text)


async def test_read_only_paths_and_disks_of_their_own(m1, mount):
    mount(m1.file("/usr"), "-t", "tmpfs", "-o", "ro", "tmpfs")
    mount(m1.file("/var/lib/containerd"), "-t", "tmpfs", "-o", "size=8m", "tmpfs")
    m1.file("/var/lib/kubelet").mkdir()
    facts = await m1.port_.facts(FactsQuery(preflight=True, needs=Needs(paths=frozenset({"/usr/libexec/plugins", "/srv/new"}))))
    assert facts.read_only == {"/usr/bin", "/usr/libexec/plugins"}
    assert facts.disks.keys() == {"/", "/var/lib", "/var/lib/containerd"}
    assert facts.disks["/var/lib/containerd"].total == 8


async def test_controllers_namespaces_and_the_distribution(m1):
    write(m1, "/etc/os-release", 'ID_LIKE="rhel centos fedora"\nID="rocky"\nVERSION_ID="10.1"\n')
    write(m1, "/proc/cgroups", "#subsys_name\thierarchy\tnum_cgroups\tenabled\ncpu\t1\t1\t1\nblkio\t2\t1\t1\nmemory\t0\t1\t0\n")
    m1.file("/proc/self/ns").mkdir(parents=True)
    for name in ("ipc", "mnt", "pid", "uts"):
        m1.file(f"/proc/self/ns/{name}").symlink_to(f"{name}:[1]")
    facts = await m1.port_.facts(PREFLIGHT)
    assert (facts.distribution, facts.kernel) == (("rocky", "rhel", "centos", "fedora"), platform.release())
    assert (facts.cgroup_controllers, facts.namespaces_missing) == ({"cpu", "io"}, ("net",))
    write(m1, "/sys/fs/cgroup/cgroup.controllers", "cpuset pids\n")
    assert (await m1.port_.facts(PREFLIGHT)).cgroup_controllers == {"cpuset", "pids"}


@pytest.mark.parametrize("file", ["/proc/config.gz", f"/boot/config-{platform.release()}"], ids=["proc", "boot"])
async def test_without_an_index_the_kernels_configuration_tells_whether_the_policy_agent_can_run(m1, file):
    query = FactsQuery(preflight=True, needs=Needs(modules=POLICY_AGENT_MODULES))
    assert not (await m1.port_.facts(query)).modules_missing & POLICY_AGENT_MODULES, "nothing tells"
    options = b"CONFIG_NFT_CT=m\nCONFIG_NETFILTER_NETLINK_QUEUE=y\n# CONFIG_NFT_QUEUE is not set\n"
    m1.file(file).parent.mkdir(parents=True, exist_ok=True)
    m1.file(file).write_bytes(gzip.compress(options) if file.endswith(".gz") else options)
    assert (await m1.port_.facts(query)).modules_missing & POLICY_AGENT_MODULES == {"nft_queue", "nf_conntrack_netlink"}


async def test_modules_are_looked_up_in_the_index_if_modprobe_is_missing(m1):
    m1.box.hide("modprobe")
    port = m1.port()
    assert "xt_comment" not in (await port.facts(PREFLIGHT)).modules_missing, "without an index, it may be built in"
    write(m1, f"/lib/modules/{platform.release()}/modules.dep", "kernel/net/bridge/br_netfilter.ko.xz: kernel/net/bridge/bridge.ko.xz\n")
    write(m1, f"/lib/modules/{platform.release()}/modules.builtin", "kernel/drivers/net/veth.ko\n")
    assert (await port.facts(PREFLIGHT)).modules_missing & {"br_netfilter", "veth", "xt_comment"} == {"xt_comment"}


async def test_a_rule_against_a_loaded_module_is_found_on_a_joined_host_unless_the_module_is_built_in(m1):
    write(m1, "/sys/module/overlay/initstate", "live\n")
    write(m1, "/sys/module/veth/uevent", "")
    write(m1, "/etc/modprobe.d/cis.conf", "install veth /bin/false\ninstall overlay /bin/false\n")
    assert (await m1.port_.facts(FactsQuery(fitness=True))).modules_forbidden == {"overlay": ("/etc/modprobe.d/cis.conf:2",)}


async def test_such_a_rule_means_nothing_in_a_container_whose_host_loads_the_modules(m1):
    write(m1, "/run/systemd/container", "lxc\n")
    write(m1, "/sys/module/overlay/initstate", "live\n")
    write(m1, "/etc/modprobe.d/cis.conf", "install overlay /bin/false\n")
    assert not (await m1.port_.facts(FactsQuery(fitness=True))).modules_forbidden
