"""Which pods a drain evicts, and which need explicit permission."""

import json
from types import SimpleNamespace

import pytest

from sealcluster.core.ports import DrainPods
from sealcluster.kube.drain import daemon_pods_on, evict_round, eviction_blocker, needs_eviction
from sealcluster.kube.errors import ApiResponse, Unavailable, error_of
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


async def test_a_round_leaves_the_spared_pods_and_counts_them():
    cluster = ReplacingCluster()
    assert await evict_round(cluster, "w1", pods=DrainPods(spared=frozenset({"uid-0"}))) == (1, ())
    assert cluster.evicted == []


async def test_the_pods_of_daemon_sets_are_listed_apart():
    daemon = pod(owner="DaemonSet")
    assert await daemon_pods_on(api_with(pod(), daemon, pod(owner=None)), "w1") == [daemon]


def api_with(*found, refusal=None):
    async def pages(*_, **__):
        for each in found:
            yield each

    async def evict(*_, **__):
        if refusal is not None:
            raise refusal
        return True

    return SimpleNamespace(pages=pages, evict=evict)


@pytest.mark.parametrize("dry_run", [False, True])
@table(
    "code, words",
    {
        "a PDB": (429, "Cannot evict pod as it would violate the pod's disruption budget."),
        "a webhook without a code": (400, 'admission webhook "db.example.com" denied the request: it is the primary'),
        "a webhook that forbids": (403, 'admission webhook "db.example.com" denied the request: it is the primary'),
        "a webhook that sees a conflict": (409, 'admission webhook "db.example.com" denied the request: a backup runs'),
        "a webhook that is down": (500, 'failed calling webhook "db.example.com": connection refused'),
        "a policy": (422, "ValidatingAdmissionPolicy 'freeze' with binding 'freeze' denied request: not on Fridays"),
        "a namespace that is being deleted": (403, "unable to create new content in namespace n because it is being terminated"),
    },
)
async def test_a_refused_eviction_is_a_wait_that_quotes_the_refusal(code, words, dry_run):
    refusal = error_of(ApiResponse(code, json.dumps({"kind": "Status", "message": words}).encode()), "evicting")
    assert await evict_round(api_with(pod(), refusal=refusal), "w1", dry_run=dry_run) == (1, (f"pod n/p: evicting: {words}",))


async def test_an_eviction_without_an_answer_is_no_refusal():
    with pytest.raises(Unavailable):
        await evict_round(api_with(pod(), refusal=Unavailable("no answer")), "w1")


STUCK = pod(uid="1", name="stuck", deletionTimestamp="2020-01-01T00:00:00Z", finalizers=["example.com/cleanup"])
SLOW = pod(uid="2", name="slow", deletionTimestamp="2027-01-01T00:00:00Z")


@table(
    "found, expected",
    {
        "a long grace period": ([SLOW], "pod n/slow is still terminating (deletionTimestamp 2027-01-01T00:00:00Z)"),
        "a finalizer": (
            [SLOW, STUCK],
            "pod n/stuck is still terminating (deletionTimestamp 2020-01-01T00:00:00Z), and its finalizers keep it: example.com/cleanup",
        ),
        "it was just evicted": ([pod(uid="3")], ""),
    },
)
async def test_a_round_names_the_pod_that_takes_longest_and_does_not_count_it_as_refused(found, expected):
    pods = DrainPods()
    assert await evict_round(api_with(*found), "w1", pods=pods) == (len(found), ())
    assert pods.slowest == expected
