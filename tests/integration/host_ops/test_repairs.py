"""The scripts that test and repair a sick host: what they find, what they replace, and what they spare."""

import os
from pathlib import Path

import pytest

from sealcluster.core.ops import Claim, HealHost, RebuildRuntime
from sealcluster.core.ports import FactsQuery
from sshkit.ops import do

BOOT_ID = Path("/proc/sys/kernel/random/boot_id").read_text().strip()
LIVING, DEAD = "a" * 64, "b" * 64
CA = "-----BEGIN CERTIFICATE-----\nMA==\n-----END CERTIFICATE-----\n"
WORKING = "#!/bin/sh\necho 1.0\n"
DATABASE = "/var/lib/containerd/io.containerd.metadata.v1.bolt/meta.db"
REFUSAL = "run pod sandbox: rpc error: code = Unknown desc = "


def write(m1, path, text, *, is_old=True):
    file = m1.file(path)
    file.parent.mkdir(parents=True, exist_ok=True)
    file.write_text(text)
    file.chmod(0o755)
    if is_old:
        os.utime(file, (0, 0))
    return file


def heal(*units, network=False, **more):
    return HealHost("/rootfs", "m1", units, network, CA, "https://apiserver.cluster.local:6443", "https://127.0.0.1:1", "", **more)


def with_network(m1, plugin="flannel", refusal=""):
    """Gives the host a runtime with one sandbox, which refuses another one with a network of its own in these words."""
    write(m1, "/etc/cni/net.d/10-pods.conflist", f'{{"name": "cbr0", "plugins": [{{"type": "{plugin}"}}]}}')
    refusing = f"grep -q '\"network\": 0' && echo '{refusal}' >&2 && exit 1; echo {DEAD}"
    m1.box.tool("crictl", f"#!/bin/sh\ncase $* in *runp*) {refusing} ;; *pods*) echo {LIVING} ;; *rmp*) : >{m1.file('/removed')} ;; esac\n")


@pytest.mark.parametrize(
    ("plugin", "refusal", "holder", "found"),
    [
        ("flannel", f"{REFUSAL}sandbox {DEAD}: no IP addresses available", DEAD, "sandbox: no IP addresses available"),
        ("flannel", f"{REFUSAL}no IP addresses available", LIVING, ""),
        ("flannel", f"{REFUSAL}NRI RunPodSandbox failed: denied", LIVING, ""),
        ("flannel", "flag provided but not defined: -T", LIVING, ""),
        ("calico", f"{REFUSAL}pods sealcluster-test not found", LIVING, ""),
    ],
)
async def test_only_the_hosts_own_fault_fails_the_test_pod(m1, plugin, refusal, holder, found):
    with_network(m1, plugin, refusal)
    write(m1, "/var/lib/kubelet/kubeadm-flags.env", "")
    write(m1, "/var/lib/cni/networks/cbr0/100.64.0.2", f"{holder}\r\neth0")
    facts = await m1.port().facts(FactsQuery(pod=True))
    assert facts.pod_network_failure == found
    assert facts.pod_failure == ""
    assert m1.file("/removed").exists()
    assert facts.has_leaked_addresses == (holder == DEAD)


async def test_the_test_pod_has_time_of_its_own_so_that_a_slow_host_stays_reachable(m1, monkeypatch):
    monkeypatch.setattr("sealcluster.host.adapter.FACTS_TIMEOUT", 0.001)
    with_network(m1, "flannel", f"{REFUSAL}no route")
    write(m1, "/var/lib/kubelet/kubeadm-flags.env", "")
    assert (await m1.port().facts(FactsQuery(pod=True))).pod_network_failure == "no route"


async def test_a_restart_stops_only_the_named_container_and_lets_the_tests_begin_anew(m1):
    record, stopped = write(m1, "/run/sealcluster-tests/kube-proxy.began", "1"), m1.file("/stopped")
    listing = f"*'ps -q --name ^kube-proxy$ '*=kube-system) echo {DEAD} ;; *' ps '*) echo {LIVING} ;;"
    m1.box.tool("crictl", f'#!/bin/sh\ncase $* in {listing} *" stop"*) echo "$*" >>{stopped} ;; esac\n')
    assert (await do(m1, heal(containers=("kube-proxy",)))).rc == 0
    assert [line.split()[-1] for line in stopped.read_text().splitlines()] == [DEAD]
    assert not record.exists()


async def test_only_old_addresses_of_our_network_without_a_sandbox_are_freed(m1):
    with_network(m1)
    networks = "/var/lib/cni/networks"
    leaked = [write(m1, f"{networks}/cbr0/100.64.0.2", f"{DEAD}\r\neth0"), write(m1, f"{networks}/cbr0/fd00::2", "")]
    kept = [
        write(m1, f"{networks}/cbr0/100.64.0.3", f"{LIVING}\r\neth0"),
        write(m1, f"{networks}/cbr0/100.64.0.4", f"{DEAD}\r\neth0", is_old=False),
        write(m1, f"{networks}/cbr0/last_reserved_ip.0", "100.64.0.4"),
        write(m1, f"{networks}/podman/10.88.0.2", f"{DEAD}\r\neth0"),
    ]
    assert (await do(m1, heal(addresses=True))).rc == 0
    assert [file for file in (*leaked, *kept) if file.exists()] == kept


@pytest.mark.parametrize(
    ("text", "is_damaged"), [("#!/bin/sh\nkill -SEGV $$\n", True), ("\0\0\0\0", True), ("#!/bin/sh\necho 2.0\n", False)]
)
async def test_a_binary_is_replaced_only_if_it_does_not_run(m1, text, is_damaged):
    write(m1, "/rootfs/cri/bin/runc", WORKING)
    installed = write(m1, "/usr/bin/runc", text)
    assert (await do(m1, heal())).rc == 0
    assert installed.read_text() == (WORKING if is_damaged else text)
    assert (m1.box.state / "damaged/runc").exists() == is_damaged


@pytest.mark.parametrize(("text", "is_damaged"), [("", True), ("apiVersion: v1\nclus", True), ("    client-key-data: AA==\n", False)])
async def test_the_kubelets_kubeconfig_is_written_only_if_it_is_damaged(m1, text, is_damaged):
    write(m1, "/var/lib/kubelet/config.yaml", "kind: KubeletConfiguration\n")
    file = write(m1, "/etc/kubernetes/kubelet.conf", text)
    assert (await do(m1, heal("kubelet"))).rc == 0
    assert ("\n    server: https://apiserver.cluster.local:6443\n" in file.read_text()) == is_damaged
    assert m1.file("/etc/kubernetes/pki/ca.crt").read_text() == CA


@pytest.fixture
def runtime(m1):
    m1.box.tool("containerd", "#!/bin/sh\necho \"root = '/var/lib/containerd'\"\n")
    return write(m1, DATABASE, "damaged")


async def test_a_rebuild_deletes_the_state_and_spares_the_volumes(m1, runtime):
    write(m1, f"/var/lib/cni/results/my-net-{DEAD}-eth0", "K8S_POD_NAME")
    state = [runtime, write(m1, "/var/lib/kubelet/cpu_manager_state", ""), write(m1, "/var/lib/cni/networks/my-net/100.64.0.2", DEAD)]
    paths = (
        "kubelet/pods/1/volumes/data",
        "kubelet/config.yaml",
        "etcd/member/snap/db",
        "containerd/mine",
        "cni/networks/podman/10.88.0.2",
    )
    kept = [write(m1, f"/var/lib/{path}", "") for path in paths]
    assert (await do(m1, RebuildRuntime(BOOT_ID))).rc == 0
    assert [file for file in (*state, *kept) if file.exists()] == kept
    assert any("reboot" in unit for unit in m1.box.started())


@pytest.mark.parametrize(
    ("path", "words"),
    [
        ("/var/lib/containerd/io.containerd.runtime.v2.task/moby/1", "the containers of moby"),
        ("/var/lib/sealcluster/foreign", "before the host joined"),
    ],
)
async def test_a_rebuild_refuses_a_runtime_that_others_use(m1, runtime, path, words):
    write(m1, path, "var/lib/containerd\n")
    result = await do(m1, RebuildRuntime(BOOT_ID))
    assert result.rc != 0
    assert words in result.log
    assert runtime.exists()
    assert not any("reboot" in unit for unit in m1.box.started())


async def test_a_rebuild_refuses_a_runtime_in_which_others_keep_only_images(m1, runtime):
    m1.box.tool("ctr", "#!/bin/sh\necho buildkit; echo k8s.io\n")
    assert (await do(m1, RebuildRuntime(BOOT_ID))).rc != 0
    assert runtime.exists()


@pytest.mark.parametrize("is_adopted", [True, False])
async def test_a_rebuild_spares_the_images_from_before_the_claim(m1, runtime, is_adopted):
    (m1.box.state / "owner").unlink(missing_ok=True)
    assert (await do(m1, Claim("c1", "m1", adopted=is_adopted))).rc == 0
    assert "was in use before" in (await do(m1, RebuildRuntime(BOOT_ID))).log
    assert runtime.exists()


@pytest.mark.parametrize("point", ["/run/containerd/data", "/var/lib/containerd/io.containerd.snapshotter.v1.native/7/fs/data"])
async def test_a_rebuild_follows_no_bind_mount_and_empties_a_disk_of_containerd(m1, runtime, mount, point):
    table = write(m1, "/srv/database/table", "rows")
    mount(m1.file(point), "--bind", table.parent)
    mount(m1.file("/var/lib/containerd/io.containerd.content.v1.content"), "-t", "tmpfs", "tmpfs")
    blob = write(m1, "/var/lib/containerd/io.containerd.content.v1.content/blob", "")
    assert (await do(m1, RebuildRuntime(BOOT_ID))).rc == 0
    assert (table.exists(), blob.exists(), runtime.exists()) == (True, False, False)
