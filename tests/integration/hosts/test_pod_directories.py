"""The kubelet starts no pod without new directories for its data and its logs. The facts script makes them too, on real file systems."""

import pytest

from sealcluster.core.ports import FactsQuery
from sealcluster.core.repair.symptoms import Part, symptoms
from sshkit.private_host import private_host

JOINED = """
mkdir -p /var/lib/kubelet/pods /var/lib/sealcluster /var/log /srv
echo 'c1 w1' >/var/lib/sealcluster/owner
echo 'KUBELET_KUBEADM_ARGS=""' >/var/lib/kubelet/kubeadm-flags.env
echo 'kind: KubeletConfiguration' >/var/lib/kubelet/config.yaml
"""
ELSEWHERE = "echo 'podLogsDir: /srv/pods' >>/var/lib/kubelet/config.yaml"


def partition(path, inodes):
    """Unlike ext4, tmpfs needs no block for a directory, so a full one has no inode left."""
    return f"mount -t tmpfs -o size=1m,nr_inodes={inodes} tmpfs {path}; mkdir {path}/pods"


SITUATIONS = {
    "the log disk has room": (partition("/var/log", 100), ""),
    "somebody has deleted all logs": ("true", ""),
    "the log disk is full": (partition("/var/log", 2), "/var/log/pods: No space left on device"),
    "it has room for the pod but not for its container": (partition("/var/log", 3), "/var/log/pods: No space left on device"),
    "it is read-only": ("mount -t tmpfs -o ro tmpfs /var/log", "/var/log/pods: Read-only file system"),
    "it is full and the logs go elsewhere": (f"{partition('/var/log', 2)}; {ELSEWHERE}", ""),
    "that other disk is full": (f"{partition('/srv', 2)}; {ELSEWHERE}", "/srv/pods: No space left on device"),
    "the disk for the data of pods is full": (partition("/var/lib/kubelet/pods", 2), "/var/lib/kubelet/pods: No space left on device"),
}


@pytest.mark.parametrize(("commands", "failure"), SITUATIONS.values(), ids=SITUATIONS)
def test_a_directory_that_the_kubelet_could_not_make_is_named_and_the_test_leaves_none(needs_privileged, tmp_path, commands, failure):
    with private_host(tmp_path) as host:
        host.run(f"{JOINED}\n{commands}")
        before = host.run("find /var/log /var/lib/kubelet /srv")
        found = [(symptom.part, symptom.text.partition(" in ")[2]) for symptom in symptoms(host.facts(FactsQuery()))]
        assert found == ([(Part.DIRECTORY, failure)] if failure else [])
        assert host.run("find /var/log /var/lib/kubelet /srv") == before
