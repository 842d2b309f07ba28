"""Which taints of another Node delay or prevent the move of a pod of CoreDNS."""

from dataclasses import replace

import pytest

from sealcluster.kube.dns import crowded_dns
from sealcluster.phases.spread_dns import SpreadDns
from unit.core.views import running_view

DEFAULT_TOLERATIONS = [
    {"key": f"node.kubernetes.io/{name}", "operator": "Exists", "effect": "NoExecute", "tolerationSeconds": 300}
    for name in ("not-ready", "unreachable")
]


@pytest.mark.parametrize(
    ("tolerations", "taint", "effect", "expected"),
    [
        (DEFAULT_TOLERATIONS, "not-ready", "NoExecute", ["moves"]),
        ([], "not-ready", "NoExecute", ["waits"]),
        (DEFAULT_TOLERATIONS, "not-ready", "NoSchedule", ["waits"]),
        (DEFAULT_TOLERATIONS, "unreachable", "NoExecute", []),
    ],
)
def test_the_move_does_not_wait_for_a_starting_taint_that_the_pod_tolerates(tolerations, taint, effect, expected):
    view = running_view(1, workers=1)
    pods = [{"metadata": {"name": name, "labels": {}}, "spec": {"nodeName": "m1", "tolerations": tolerations}} for name in "ab"]
    tainted = replace(view.cluster.nodes["w1"], taints=((f"node.kubernetes.io/{taint}", "", effect),))
    cluster = replace(view.cluster, nodes={**view.cluster.nodes, "w1": tainted}, crowded_dns=crowded_dns({"metadata": {}}, pods))
    plan = SpreadDns().plan(replace(view, cluster=cluster, state=replace(view.state, redundant=True)))
    assert ["waits" if action.waiting_for else "moves" for action in plan.actions] == expected
