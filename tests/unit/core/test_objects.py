"""When a workload is ready, and which tool tracks an object."""

import pytest

from sealcluster.core.objects import reason_not_ready, tracking_tool


def replicated(wanted=2, ready=2, updated=2, total=2, kind="Deployment", generation=1, **spec):
    status = {"observedGeneration": 1, "replicas": total, "readyReplicas": ready, "updatedReplicas": updated}
    return {"kind": kind, "metadata": {"generation": generation}, "spec": {"replicas": wanted, **spec}, "status": status}


def daemon_set(wanted=3, ready=3, updated=3, **spec):
    status = {"observedGeneration": 1, "desiredNumberScheduled": wanted, "numberReady": ready, "updatedNumberScheduled": updated}
    return {"kind": "DaemonSet", "metadata": {"generation": 1}, "spec": spec, "status": status}


def api_service(**condition):
    return {"kind": "APIService", "status": {"conditions": [{"type": "Available", **condition}]}}


@pytest.mark.parametrize(
    ("workload", "reason"),
    [
        (replicated(), ""),
        (replicated(0, 0, 0, 0), ""),
        (replicated(ready=1), "has 1 of 2 pods ready"),
        (replicated(generation=2), "is being changed"),
        ({"kind": "Deployment", "metadata": {"generation": 1}, "spec": {}}, "is being changed"),
        (replicated(updated=1), "still replaces its pods"),
        (replicated(total=3), "still replaces its pods"),
        (replicated(kind="StatefulSet", updated=1), "still replaces its pods"),
        (replicated(kind="StatefulSet", updated=1, updateStrategy={"rollingUpdate": {"partition": 1}}), ""),
        (daemon_set(), ""),
        (daemon_set(0, 0, 0), ""),
        (daemon_set(ready=2), "has 2 of 3 pods ready"),
        (daemon_set(updated=0), "still replaces its pods"),
        (daemon_set(updated=0, updateStrategy={"type": "OnDelete"}), ""),
        (api_service(status="True"), ""),
        (api_service(status="False", message="no\nendpoints"), "is not available: no?endpoints"),
        ({"kind": "APIService"}, "is not available: it is new"),
    ],
)
def test_why_a_workload_is_not_ready(workload, reason):
    assert reason_not_ready(workload) == reason


@pytest.mark.parametrize(("ready", "absent", "reason"), [(2, 1, ""), (1, 1, "has 1 of 3 pods ready"), (0, 3, "has 0 of 3 pods ready")])
def test_each_absent_node_excuses_one_pod_but_never_the_last(ready, absent, reason):
    assert reason_not_ready(daemon_set(ready=ready), absent) == reason


@pytest.mark.parametrize(
    ("metadata", "tool"),
    [
        ({"annotations": {"argocd.argoproj.io/tracking-id": "shop"}}, "Argo CD"),
        ({"managedFields": [{"manager": "argocd-controller"}]}, "Argo CD"),
        ({"labels": {"helm.toolkit.fluxcd.io/name": "shop"}}, "Flux"),
        ({"labels": {"app.kubernetes.io/instance": "shop"}, "managedFields": [{"manager": "helm"}], "annotations": None}, ""),
    ],
)
def test_the_tool_that_tracks_an_object(metadata, tool):
    assert tracking_tool({"metadata": metadata}) == tool
