"""Which pods a drain evicts, and which need explicit permission."""

from types import SimpleNamespace

import pytest

from sealcluster.core.ports import DrainPods
from sealcluster.kube.drain import evict_round, eviction_blocker, last_replica, needs_eviction
from tables import table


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


def replica(uid, ready="True", scheduled="True", phase="Running", **metadata):
    conditions = [{"type": "Ready", "status": ready}, {"type": "PodScheduled", "status": scheduled}]
    return pod(uid=uid, name=uid, labels={"pod-template-hash": "h"}, **metadata) | {"status": {"phase": phase, "conditions": conditions}}


@table(
    "here, elsewhere, spared",
    {
        "the other one starts": ([replica("a")], [replica("b", "False")], "a"),
        "the other one was just evicted": ([replica("a")], [replica("b", deletionTimestamp="now")], "a"),
        "both are here": ([replica("b"), replica("a")], [], "a"),
        "the other one is Ready": ([replica("a")], [replica("b")], None),
        "the other one has no place": ([replica("a")], [replica("b", "False", "False")], None),
        "the other one has failed": ([replica("a")], [replica("b", "False", phase="Failed")], None),
        "there is no other": ([replica("a")], [], None),
        "none is Ready": ([replica("a", "False")], [replica("b", "False")], None),
    },
)
def test_which_replica_serves_until_another_is_ready(here, elsewhere, spared):
    assert last_replica(here, here + elsewhere) == spared


@table("spares, expected", {"at first": (True, ["b"]), "once the patience has ended": (False, ["a", "b"])})
async def test_a_round_leaves_the_last_replica_only_on_request(spares, expected):
    evicted, pods = [], DrainPods(spares_last_replicas=spares)

    async def pages(_resource, namespace=None, labels="", fields=""):
        assert fields or (namespace, labels) == ("n", "pod-template-hash=h")
        for name in "ab":
            yield replica(name)

    async def evict(name, _namespace, dry_run):
        evicted.append(name)
        return True

    assert await evict_round(SimpleNamespace(pages=pages, evict=evict), "w1", pods=pods) == (2, ())
    assert (evicted, pods.has_spared) == (expected, spares)
