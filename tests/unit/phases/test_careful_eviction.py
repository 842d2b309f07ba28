"""Rounds of a drain against what the simulator does not have: events of volumes, and controllers that create no successor."""

import asyncio
from dataclasses import dataclass, field
from types import SimpleNamespace

from sealcluster.core.objects import PodProblem
from sealcluster.phases.steps.drains import DRAIN_ROUND
from sealcluster.phases.steps.last_replicas import CarefulEviction
from tables import table
from unit.core.rollout.test_last_replicas import pod
from unit.core.situations import cluster

VIEW = cluster()


@dataclass
class Api:
    """One workload with two replicas, whose evicted pods are not replaced."""

    pods: list
    warning: str = ""
    spec: dict = field(default_factory=dict)
    problem: PodProblem | None = None

    async def pods_on(self, node):
        return [each for each in self.pods if each["spec"]["nodeName"] == node]

    async def find_object(self, key):
        return {
            "apiVersion": key.api_version,
            "kind": key.kind,
            "metadata": {"namespace": "web", "name": key.name, "uid": "u"},
            "spec": {"replicas": 2, **self.spec},
        }

    async def list_objects(self, *_selection):
        return self.pods

    async def pod_problem(self, _workload):
        return self.problem

    async def pod_warning(self, _pod):
        return self.warning

    async def facts(self):
        return VIEW.cluster

    async def evict_pods(self, node, *, pods, **_settings):
        self.pods = [each for each in self.pods if each["spec"]["nodeName"] != node or each["metadata"]["uid"] in pods.spared]
        return len(await self.pods_on(node)), ""


def owned(api_version, kind, *pods):
    owner = {"apiVersion": api_version, "kind": kind, "name": "db", "controller": True}
    return [each | {"metadata": each["metadata"] | {"namespace": "web", "ownerReferences": [owner]}} for each in pods]


async def left_after_two_rounds(api):
    context = SimpleNamespace(
        executor=SimpleNamespace(workload=api),
        clock=SimpleNamespace(now=lambda: 1000.0),
        evicting=asyncio.Lock(),
        replicas_wanted={},
        remember_last_replicas=lambda _host, _workloads: None,
    )
    for _ in range(2):
        eviction = CarefulEviction(context, VIEW, VIEW.hosts["w1"])
        for second in range(int(DRAIN_ROUND)):
            left, _ = await eviction.evict(second)
    return left


@table(
    "warning, left",
    {
        "up to v1.36.3": ('Multi-Attach error for volume "pvc-1" Volume is already used by pod(s) a', 0),
        "in later versions": ('Waiting for detach for volume "pvc-1" Volume is already used by pod(s) a', 0),
        "the volume has another fault": ('MountVolume.SetUp failed for volume "pvc-1"', 1),
    },
)
async def test_the_last_pod_goes_if_the_other_one_waits_for_its_volume(warning, left):
    pods = owned("apps/v1", "ReplicaSet", pod("a", ready=True, claim="data"), pod("b", "w2", claim="data"))
    assert await left_after_two_rounds(Api(pods, warning)) == left


async def test_the_last_pod_stays_if_only_the_log_of_the_other_one_speaks_of_a_held_volume():
    pods = owned("apps/v1", "ReplicaSet", pod("a", ready=True, claim="data"), pod("b", "w2", claim="data"))
    crash = PodProblem("the pod b keeps crashing (exit code 1): Waiting for detach of the old session")
    assert await left_after_two_rounds(Api(pods, problem=crash)) == 1


@table("names, left", {"it had two pods": ("ab", 1), "it had one": ("a", 0)})
async def test_the_last_pod_of_a_custom_controller_stays_however_late_a_successor_is_created(names, left):
    pods = owned("db.example/v1", "Database", *(pod(name, ready=True) for name in names))
    assert await left_after_two_rounds(Api(pods)) == left


async def test_the_last_pod_of_a_stateful_set_stays_behind_an_earlier_one_whose_volume_is_lost():
    pods = owned("apps/v1", "StatefulSet", pod("db-0", None, scheduled="False"), pod("db-1", ready=True))
    assert await left_after_two_rounds(Api(pods, spec={"podManagementPolicy": "OrderedReady"})) == 1
