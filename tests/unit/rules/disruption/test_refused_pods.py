"""The rows follow "When a drain does not begin" in docs/design/drains.md."""

from sealcluster.core.disruption.drain_purpose import Purpose
from sealcluster.rules.disruption.refused_pods import reason_to_await_admission
from tables import table
from unit.core import views
from unit.core.drain_situations import cordoned
from unit.core.situations import Says, api, cluster, no_node, node, spec

REFUSED = api(pod_refusal='failed calling webhook "policy.example"')


@table(
    "situation, fields, awaited",
    {
        "pods can return": ([], {}, None),
        "a webhook is dead": (REFUSED, {}, "policy.example"),
        "no scheduler works": (api(stale_leases={"kube-scheduler": ""}), {}, "kube-scheduler"),
        "its Node is not Ready": ([REFUSED, node("w1", ready=False)], {}, "policy.example"),
        "it has no pods": ([REFUSED, no_node("w1")], {}, None),
        "its drain has begun": ([REFUSED, cordoned("w1")], {}, None),
        "the check is off": ([REFUSED, spec(healthChecks={"admission": False})], {}, None),
        "the action is no drain": (REFUSED, {"gated": False}, None),
        "it may be the cure": (REFUSED, {"despite_refusal": True}, None),
        "a repair leaves such pods alone": (REFUSED, {"takes_slot": Purpose.REPAIR}, None),
    },
)
def test_a_drain_waits_while_its_pods_could_not_return(situation, fields, awaited):
    wait = reason_to_await_admission(cluster(situation), views.action("rollout", host="w1", **{"gated": True} | fields))
    assert (wait and f"{wait}") == (awaited and Says(awaited))
