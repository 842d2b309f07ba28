"""The Leases of scheduler and controller manager, and why nobody can renew them."""

import pytest

from sealcluster.core.cluster_facts import LeaderLease
from sealcluster.kube.client import KubeClient
from sealcluster.kube.leader_leases import leader_leases, lease_refusal, pod_refusal
from unit.kube.scripted_api import refusal

SCHEDULER = {"metadata": {"name": "kube-scheduler"}, "spec": {"renewTime": "1970-01-01T00:01:40.500000Z", "leaseDurationSeconds": 15}}


async def test_only_their_leases_count_and_only_once_they_were_held(api):
    others = [{"metadata": {"name": "kube-controller-manager"}, "spec": {}}, {**SCHEDULER, "metadata": {"name": "apiserver-abc"}}]
    api.will((200, {"items": [SCHEDULER, *others]}))
    assert await leader_leases(KubeClient(api.transport)) == {"kube-scheduler": LeaderLease(100.5, 15)}


@pytest.mark.parametrize(
    ("answer", "is_named"),
    [
        (refusal(500, "InternalError", 'failed calling webhook "gate.example"'), True),
        (refusal(403, "Forbidden", 'admission webhook "gate.example" denied the request'), True),
        (refusal(409, "Conflict", "gate.example has modified the object"), False),
        ((200, SCHEDULER), False),
    ],
)
async def test_a_dry_run_names_the_webhook_that_refuses_the_renewal(api, answer, is_named):
    api.will((200, SCHEDULER), answer)
    said = await lease_refusal(KubeClient(api.transport, attempts=1), "kube-scheduler")
    assert ("gate.example" in said) is is_named
    assert "dryRun" in str(api.asked[-1])


async def test_the_test_pod_has_what_the_patches_of_webhooks_add_to(api):
    assert await pod_refusal(KubeClient(api.transport), "default") == ""
    (asked,) = api.asked
    (container,) = asked.body["spec"]["containers"]
    assert asked.query["dryRun"] == "All"
    assert all(asked.body["metadata"][field] for field in ("labels", "annotations", "generateName"))
    assert all((container["env"], container["ports"], container["resources"]["requests"], container["resources"]["limits"]))


async def test_the_test_pod_is_tried_in_the_given_namespace(api):
    await pod_refusal(KubeClient(api.transport), "web")
    assert "/namespaces/web/pods" in str(api.asked[-1])


async def test_a_dead_webhook_refuses_the_test_pod(api):
    api.will(refusal(500, "InternalError", 'failed calling webhook "label.example.com": connection refused'))
    assert "label.example.com" in await pod_refusal(KubeClient(api.transport, attempts=1), "default")


async def test_the_refusal_says_what_was_tried(api):
    api.will(refusal(500, "InternalError", "failed calling webhook"))
    assert (await pod_refusal(KubeClient(api.transport, attempts=1), "web")).startswith("creating pods in web: ")
