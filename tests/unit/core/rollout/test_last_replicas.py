"""The rows follow "The last working pod" in docs/design/drains.md."""

from sealcluster.core.rollout.applications import Found, Readiness, owners_of, ready_since, workload_with
from sealcluster.core.rollout.last_replicas import last_replica
from tables import table


def pod(name, node="w1", *, ready=False, scheduled="True", reason="Unschedulable", claim="", **status):
    conditions = [
        {"type": "Ready", "status": str(ready), "lastTransitionTime": "1970-01-01T00:01:40Z"},
        {"type": "PodScheduled", "status": scheduled, "reason": reason},
    ]
    volumes = [{"persistentVolumeClaim": {"claimName": claim}}] if claim else [{"emptyDir": {}}]
    return {
        "metadata": {"name": name, "uid": name},
        "spec": {"nodeName": node, "volumes": volumes},
        "status": {"conditions": conditions, **status},
    }


def works(found):
    return ready_since(found) is not None and not found["metadata"]["name"].startswith("new")


A, B = pod("a", ready=True, claim="data"), pod("b", ready=True)
PENDING = pod("p", None, scheduled="False")
WAITS, NO_PLACE = ("a", False), ("a", True)


@table(
    "pods, more, expected",
    {
        "another one works elsewhere": ([A, pod("b", "w2", ready=True)], {}, None),
        "it has only just become Ready": ([A, pod("new", "w2", ready=True)], {}, WAITS),
        "it starts": ([A, pod("b", "w2")], {}, WAITS),
        "the scheduler has yet to see it": ([A, pod("b", None, scheduled="")], {}, WAITS),
        "it has no place": ([A, PENDING], {}, NO_PLACE),
        "a scheduling gate holds it": ([A, pod("p", None, scheduled="False", reason="SchedulingGated")], {}, WAITS),
        "its binding has failed": ([A, pod("p", None, scheduled="False", reason="SchedulerError")], {}, WAITS),
        "but preempts others": ([A, pod("p", None, scheduled="False", nominatedNodeName="w2")], {}, WAITS),
        "but a third one starts": ([A, PENDING, pod("b", "w2")], {"wanted": 3}, WAITS),
        "but a third one is still here": ([A, B, PENDING], {"wanted": 3}, WAITS),
        "but a third one follows a terminating pod": ([A, PENDING], {"wanted": 3, "terminating": 1}, WAITS),
        "and a StatefulSet creates no third one before it": ([A, PENDING], {"wanted": 3}, NO_PLACE),
        "and its predecessor never ends": ([A, PENDING], {"terminating": 1}, NO_PLACE),
        "it is not created": ([A], {}, WAITS),
        "it has come back to this Node": ([A, pod("tolerant", ready=True)], {}, NO_PLACE),
        "it waits for this pod's volume": ([A, pod("b", "w2", claim="data")], {"volume_is_held": True}, NO_PLACE),
        "it waits for its own volume": ([A, pod("b", "w2", claim="own")], {"volume_is_held": True}, WAITS),
        "it shares a volume without trouble": ([A, pod("b", "w2", claim="data")], {}, WAITS),
        "all are here": ([pod("db-10", ready=True), pod("db-2", ready=True), pod("db-3", ready=True)], {}, ("db-2", False)),
        "a proved one is better than a new one": ([pod("new", ready=True), pod("proved", ready=True)], {}, ("proved", False)),
        "a new one is better than none": ([pod("new", ready=True), pod("b", "w2")], {}, ("new", False)),
        "none is Ready": ([pod("a"), pod("b", "w2")], {}, None),
        "one replica is being replaced": ([A, pod("b", "w2")], {"wanted": 1}, None),
    },
)
def test_which_pod_stays_and_whether_the_others_lack_a_place(pods, more, expected):
    workload = Found({}, pods, more.get("wanted", 2), terminating=more.get("terminating", 0))
    leaving = frozenset(each["metadata"]["uid"] for each in pods if each["spec"]["nodeName"] == "w1") - {"tolerant"}
    last = last_replica(workload, "w1", leaving, works, volume_is_held=more.get("volume_is_held", False))
    assert (last and (last.pod["metadata"]["name"], last.lacks_place)) == expected


@table(
    "policy, kept, pending, returns",
    {
        "an earlier pod has no place": ("OrderedReady", "db-10", "db-2", False),
        "a later one has none": ("OrderedReady", "db-2", "db-10", True),
        "pods are created in any order": ("Parallel", "db-10", "db-2", True),
    },
)
def test_whether_a_stateful_set_would_create_its_last_pod_again(policy, kept, pending, returns):
    workload = Found({"spec": {"podManagementPolicy": policy}}, [pod(kept, ready=True), pod(pending, None, scheduled="False")], 2)
    assert last_replica(workload, "w1", frozenset({kept}), works).would_return is returns


@table(
    "min_ready, now, watched_for, available",
    {
        "it has just become Ready": (0, 109, 0, False),
        "it has stayed so": (0, 110, 0, True),
        "but not for minReadySeconds": (30, 129, 29, False),
        "for those too": (30, 130, 0, True),
        "its host's clock is ahead": (30, 0, 30, True),
    },
)
def test_when_a_ready_pod_is_available(min_ready, now, watched_for, available):
    readiness, workload = Readiness(), Found({"spec": {"minReadySeconds": min_ready}})
    readiness.test(workload, 60, now - watched_for, 0)(A)
    assert readiness.test(workload, 60, now, watched_for)(A) is available


def test_a_terminating_pod_is_counted_apart():
    ending = {"metadata": {"deletionTimestamp": "now"}}
    assert workload_with({"metadata": {"uid": "u"}}, [A, ending]) == Found({"metadata": {"uid": "u"}}, [A], 1, "u", 1)


def test_the_daemon_sets_of_the_pod_network_are_left_to_its_probes():
    def daemon(namespace, name):
        owner = {"apiVersion": "apps/v1", "kind": "DaemonSet", "name": name, "controller": True}
        return {"metadata": {"namespace": namespace, "ownerReferences": [owner]}}

    pods = [daemon("kube-system", "kube-proxy"), daemon("kube-flannel", "kube-flannel-ds"), daemon("web", "ingress")]
    assert list(owners_of(pods, "w1")) == ["apps/DaemonSet/web/ingress@w1"]
