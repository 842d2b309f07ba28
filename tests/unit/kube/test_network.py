"""What is an error of a pod of the network, and what is only its start."""

import pytest

from sealcluster.kube.client import PAGE, KubeClient
from sealcluster.kube.network import first_pod_error, last_error, network_objects, pod_error

CRASHED = {"terminated": {"exitCode": 1, "reason": "Error"}}


@pytest.mark.parametrize(
    ("container", "expected"),
    [
        ({"state": {"waiting": {"reason": "CrashLoopBackOff"}}, "lastState": CRASHED}, ("keeps crashing (exit code 1)", "agent")),
        ({"state": CRASHED}, ("keeps crashing (exit code 1)", "agent")),
        ({"state": {"waiting": {"reason": "ErrImagePull", "message": "no\nimage"}}}, ("cannot start (ErrImagePull): no?image", "")),
        ({"state": {"waiting": {"reason": "PodInitializing"}}, "lastState": CRASHED}, ("", "")),
        ({"state": {"terminated": {"exitCode": 255, "reason": "Unknown"}}}, ("", "")),
        ({"state": {"terminated": {"exitCode": 143, "reason": "Error"}}}, ("", "")),
        ({"state": {"running": {}}}, ("", "")),
        ({"ready": True, "state": {"running": {}}, "lastState": CRASHED}, ("", "")),
    ],
)
def test_the_error_of_a_pod(container, expected):
    pod = {"metadata": {}, "status": {"containerStatuses": [{"name": "agent", **container}]}}
    assert pod_error(pod) == expected
    assert pod_error({**pod, "metadata": {"deletionTimestamp": "2026-01-01T00:00:00Z"}}) == ("", "")
    assert pod_error({**pod, "status": {**pod["status"], "reason": "Terminated"}}) == ("", ""), "a shutdown of its host has ended it"


def test_the_last_error_of_a_log_goes_before_its_last_line():
    error = "E1226 23:05:04.951 1 main.go:341] Error fetching backend: unknown backend type: pigeon"
    assert last_error(f"{error}\nI1226 23:05:04.952 1 main.go:518] Stopping shutdownHandler...\n") == error
    assert last_error("starting\nno such interface\n\n") == "no such interface"
    assert last_error("") == "it printed nothing"


def test_credentials_in_a_log_do_not_reach_the_status():
    assert last_error("panic: 401 for Authorization: Bearer eyJhbGciOi.canary") == "panic: 401 for Authorization: ***"
    assert last_error("Y2FuYXJ5\n-----END RSA PRIVATE KEY-----\n") == "***"


def daemon_set(image):
    pod = {"spec": {"containers": [{"name": "agent", "image": image}]}}
    return {"metadata": {"namespace": "agents", "name": "agent"}, "spec": {"template": pod}}


@pytest.mark.parametrize(
    ("image", "has_policy", "ignored"),
    [
        ("ghcr.io/flannel-io/flannel:v0.28.11", True, "shop/deny-all"),
        ("ghcr.io/flannel-io/flannel:v0.28.11", False, ""),
        ("registry.k8s.io/networking/kube-network-policies:v1.1.1", True, ""),
        ("quay.io/calico/node:v3.30.1", True, ""),
    ],
)
async def test_a_policy_is_ignored_unless_an_agent_enforces_it(api, image, has_policy, ignored):
    policies = [{"metadata": {"namespace": "shop", "name": "deny-all"}}] if has_policy else []
    api.will((200, {"items": [daemon_set(image)]}), 404, (200, {"items": []}), (200, {"items": policies}))
    found = await network_objects(KubeClient(api.transport))
    assert (found.ignored_policy, found.dns_has_policies) == (ignored, False)
    assert (api.asked[3].path, api.asked[3].query) == ("/apis/networking.k8s.io/v1/networkpolicies", {"limit": str(PAGE)})
    assert (found.policy_namespaces, found.has_other_policies) == (("shop",) * has_policy, "calico" in image)


def left_by_a_shutdown(phase, code):
    status = {"phase": phase, "reason": "Terminated", "containerStatuses": [{"name": "agent", "state": {"terminated": {"exitCode": code}}}]}
    return {"metadata": {"name": f"agent-{code}", "ownerReferences": [{"uid": "1"}]}, "spec": {"nodeName": "w1"}, "status": status}


ENDED_PODS = {"items": [left_by_a_shutdown("Succeeded", 0), left_by_a_shutdown("Failed", 137)]}
SELECTOR = {"selector": {"matchLabels": {"app": "agent"}}}


async def test_pods_of_the_network_that_a_shutdown_has_ended_are_not_unready(api):
    proxy = daemon_set("kube-proxy")
    proxy = {"metadata": {"namespace": "kube-system", "name": "kube-proxy", "uid": "1"}, "spec": proxy["spec"] | SELECTOR}
    api.will((200, {"items": [{**proxy, "status": {"numberUnavailable": 1}}]}), (200, ENDED_PODS), 404, *[(200, {"items": []})] * 2)
    assert (await network_objects(KubeClient(api.transport))).unready_pods == ()


@pytest.mark.parametrize(("kind", "is_named"), [("Deployment", False), ("Job", True)])
async def test_a_failed_pod_explains_only_a_job(api, kind, is_named):
    failed = left_by_a_shutdown("Failed", 137)
    del failed["status"]["reason"]  # it has failed by itself
    api.will((200, {"items": [failed]}), 404)
    problem = await first_pod_error(KubeClient(api.transport), {"kind": kind, "metadata": {"namespace": "shop"}, "spec": SELECTOR})
    assert (problem is not None) == is_named


@pytest.mark.parametrize("ready", [(), (False, False), (True, False)])
async def test_a_pod_of_coredns_that_crashes_is_named_with_its_own_error(api, ready):
    endpoints = [{"addresses": ["100.64.0.2"], "conditions": {"ready": each}} for each in ready]
    starting = {"metadata": {"name": "coredns-a"}, "spec": {"nodeName": "w1"}}
    crashing = {**starting, "status": {"containerStatuses": [{"name": "coredns", "state": CRASHED}]}}
    error = "/etc/coredns/Corefile:3 - Error during parsing: Unknown directive 'erors'"
    api.will(200, 404, (200, {"items": [{"endpoints": endpoints}]}), 200, (200, {"items": [starting, crashing]}), (200, error))
    (found,) = (await network_objects(KubeClient(api.transport))).failing_dns_pods
    assert found.node == "w1"
    assert error in found.error
