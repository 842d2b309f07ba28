"""A host's own address is replaced wherever it stands, and no other one."""

import pytest

from sealcluster.core.ops import MoveHost
from sealcluster.core.ports import FactsQuery
from sshkit.ops import do, done

ETCD = """    - --data-dir=/var/lib/etcd
    - --initial-advertise-peer-urls=https://{0}:2380
    - --initial-cluster=m1=https://{0}:2380,m2=https://10.0.0.11:2380,m3=https://110.0.0.1:2380
    - --listen-client-urls=https://127.0.0.1:2379,https://{0}:2379
    - --name=m1
"""
FILES = {
    "/etc/kubernetes/manifests/etcd.yaml": ETCD,
    "/var/lib/sealcluster/manifests/etcd.yaml": ETCD,
    "/var/lib/sealcluster/manifests/v1.33.4/etcd.yaml": ETCD,
    "/var/lib/sealcluster/manifests/kube-apiserver.yaml": "    - --advertise-address={0}\n        host: {0}\n",
    "/etc/kubernetes/scheduler.conf": "    server: https://{0}:6443\n",
    "/etc/kubernetes/kubelet.conf": "    server: https://apiserver.cluster.local:6443\n",
}
FLAGS = "/var/lib/kubelet/kubeadm-flags.env"


@pytest.fixture
def host(m1, kubelet_that_restarts):
    files = {**FILES, FLAGS: 'KUBELET_KUBEADM_ARGS="--hostname-override=m1 --node-ip={0} --v=1"\n', "/var/lib/etcd/member/wal/0.wal": "log"}
    for path, text in files.items():
        m1.file(path).parent.mkdir(parents=True, exist_ok=True)
        m1.file(path).write_text(text.format("10.0.0.1"))
    return m1


def assert_at(host, address):
    assert {path: host.file(path).read_text() for path in FILES} == {path: text.format(address) for path, text in FILES.items()}


async def test_files_and_facts_have_the_new_address_and_the_data_are_copied(host):
    for _ in range(2):
        await done(host, MoveHost("10.0.0.1", ("10.7.0.1", "fd00::1"), "apiserver.cluster.local", copy_data=True))
        assert_at(host, "10.7.0.1")
    assert host.file(FLAGS).read_text() == 'KUBELET_KUBEADM_ARGS="--node-ip=10.7.0.1,fd00::1 --hostname-override=m1 --v=1"\n'
    facts = await host.port_.facts(FactsQuery())
    assert (facts.node_address, facts.node_ipv6) == ("10.7.0.1", "fd00::1")
    assert facts.static_pods["etcd.yaml"].actual == facts.static_pods["etcd.yaml"].written, "no drift"
    assert host.file("/var/lib/etcd/member.before-move/wal/0.wal").read_text() == "log"


async def test_a_move_that_failed_half_way_can_be_taken_back(host):
    obstacle = host.file("/etc/kubernetes/.sealcluster.moved")
    obstacle.mkdir()
    result = await do(host, MoveHost("10.0.0.1", ("10.7.0.1",), "apiserver.cluster.local"))
    assert (result.rc, "10.7.0.1" in host.file("/etc/kubernetes/manifests/etcd.yaml").read_text()) == (1, True)
    obstacle.rename(obstacle.with_name("aside"))
    await done(host, MoveHost("10.0.0.1", ("10.0.0.1",), "apiserver.cluster.local"))
    assert_at(host, "10.0.0.1")
