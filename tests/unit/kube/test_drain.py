"""Which pods a drain evicts, and which need explicit permission."""

import pytest

from sealcluster.core.ports import DrainPods
from sealcluster.kube.drain import evict_round, eviction_blocker, needs_eviction


def pod(*, owner="ReplicaSet", volumes=(), **metadata):
    owners = [{"kind": owner, "controller": True}] if owner else []
    return {
        "metadata": {"name": "p", "namespace": "n", "ownerReferences": owners, **metadata},
        "spec": {"volumes": list(volumes)},
        "status": {"phase": "Running"},
    }


@pytest.mark.parametrize(
    ("found", "evicted"),
    [
        (pod(), True),
        (pod(owner="DaemonSet"), False),
        (pod(owner=None), True),
        (pod(annotations={"kubernetes.io/config.mirror": "x"}), False),
        (pod(ownerReferences=[{"kind": "DaemonSet"}]), True),
        (pod(namespace="sealcluster-system", annotations={"sealcluster.io/self-managed": "alone"}), False),
        (pod(namespace="sealcluster-system", annotations={"sealcluster.io/self-managed": "replicated"}), True),
        (pod(annotations={"sealcluster.io/self-managed": "alone"}), True),
        ({**pod(), "status": {"phase": "Pending"}}, True),
        ({**pod(), "status": {"phase": "Succeeded"}}, False),
        ({**pod(), "status": {"phase": "Failed"}}, False),
    ],
)
def test_which_pods_a_drain_evicts(found, evicted):
    assert needs_eviction(found) is evicted


SCRATCH = {"name": "scratch", "emptyDir": {}}


def test_the_caches_of_the_clusters_own_operator_block_no_drain():
    own = pod(volumes=[SCRATCH], namespace="sealcluster-system", annotations={"sealcluster.io/self-managed": "replicated"})
    assert eviction_blocker(own, force=False, empty_dir=False) == ""


@pytest.mark.parametrize(
    ("found", "force", "empty_dir", "words"),
    [
        (pod(), False, False, ""),
        (pod(owner=None), False, True, "spec.rollout.drain.force"),
        (pod(owner=None), True, True, ""),
        (pod(volumes=[SCRATCH]), False, True, ""),
        (pod(volumes=[SCRATCH]), True, False, "spec.rollout.drain.deleteEmptyDirData"),
    ],
)
def test_a_blocked_pod_names_the_field_that_permits_its_eviction(found, force, empty_dir, words):
    reason = eviction_blocker(found, force=force, empty_dir=empty_dir)
    assert words in reason
    assert bool(reason) is bool(words)
    if words:
        assert reason.startswith("pod n/p: ")


class ReplacingCluster:
    """Replaces an evicted pod on the same Node, as it happens to one that tolerates the cordon."""

    def __init__(self):
        self.evicted = []

    async def pages(self, *_, **__):
        yield pod(uid=f"uid-{len(self.evicted)}")

    async def evict(self, name, *_, **__):
        self.evicted.append(name)
        return True


async def test_a_drain_ends_when_the_pods_that_it_began_with_are_gone():
    cluster, pods = ReplacingCluster(), DrainPods()
    assert await evict_round(cluster, "w1", pods=pods) == (1, ())
    assert await evict_round(cluster, "w1", pods=pods) == (0, ())
    assert cluster.evicted == ["p"]
