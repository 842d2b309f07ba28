"""A new cluster's API through its masters: a real API server, and masters that are down, hang, or are another cluster's."""

import asyncio
import base64
import socket
import time
from collections.abc import AsyncIterator, Iterator
from contextlib import AsyncExitStack
from functools import partial
from typing import Any
from urllib.parse import urlsplit

import pytest
import yaml

from eventually import eventually
from labkit.plane import NAMESPACES
from sealab.plane import Plane
from sealcluster.core.cluster_facts import ServingRequest
from sealcluster.core.errors import TransientError
from sealcluster.core.network.network_facts import NetworkObjects, UnreadyPod
from sealcluster.core.ports import PKI, ApiServer
from sealcluster.core.ports.workload import OUT_OF_SERVICE, Remains
from sealcluster.kube.client import KubeClient
from sealcluster.kube.named_images import DEFINITIONS
from sealcluster.kube.nodes import node_facts
from sealcluster.kube.resources import (
    CERTIFICATE_REQUESTS,
    DAEMON_SETS,
    DEPLOYMENTS,
    ENDPOINT_SLICES,
    NETWORK_POLICIES,
    NODES,
    PODS,
    SECRETS,
    SERVICES,
    VOLUME_ATTACHMENTS,
    Resource,
)
from sealcluster.kube.secret_data import decode
from sealcluster.kube.serving_requests import SIGNER
from sealcluster.kube.transport import Transport
from sealcluster.kube.workload import PROBE_SECONDS, KubeWorkload, KubeWorkloads
from unit.kube.test_serving_requests import pem

NO_PKI = PKI(ca=("ca", ""), etcd=("", ""), proxy=("", ""), sa=("", ""))
BUDGETS = Resource("policy", "v1", "poddisruptionbudgets", "PodDisruptionBudget")
ACCOUNTS = Resource("", "v1", "serviceaccounts", "ServiceAccount")
REVIEWS = Resource("authorization.k8s.io", "v1", "subjectaccessreviews", "SubjectAccessReview", namespaced=False)
TOKEN = "abcdef.0123456789abcdef"


class SystemClock:
    def __init__(self) -> None:
        self.ahead = 0.0

    def now(self) -> float:
        return time.time() + self.ahead

    async def sleep(self, seconds: float) -> None:
        await asyncio.sleep(seconds)


@pytest.fixture
def clock() -> SystemClock:
    return SystemClock()


@pytest.fixture
async def client(module_plane: Plane) -> AsyncIterator[KubeClient]:
    transport = await Transport.from_file(module_plane.kubeconfig)
    yield KubeClient(transport)
    await transport.close()


@pytest.fixture
async def workloads(module_plane: Plane, clock: SystemClock) -> AsyncIterator[KubeWorkloads]:
    """Their kubeconfigs name a server that nobody uses: what counts is the endpoint, and the name in the certificate."""

    def kubeconfig_for(cluster: str, endpoint: ApiServer, domain: str, pki: PKI) -> str:
        config = yaml.safe_load(module_plane.kubeconfig.read_text())
        config["clusters"][0]["cluster"] |= {"server": "https://192.0.2.1:6443", "tls-server-name": domain}
        return yaml.safe_dump(config)

    made = KubeWorkloads(kubeconfig_for, clock)
    yield made
    await made.close()


@pytest.fixture
def master(module_plane: Plane) -> ApiServer:
    return ApiServer("m1", "127.0.0.1", urlsplit(module_plane.server).port or 0)


@pytest.fixture
def down() -> ApiServer:
    with socket.create_server(("127.0.0.1", 0)) as freed:
        return ApiServer("m2", "127.0.0.1", freed.getsockname()[1])


@pytest.fixture
def hanging() -> Iterator[ApiServer]:
    with socket.create_server(("127.0.0.1", 0)) as silent:
        yield ApiServer("m3", "127.0.0.1", silent.getsockname()[1])


@pytest.fixture
def workload(workloads: KubeWorkloads, master: ApiServer) -> KubeWorkload:
    return workloads.open("demo", [master], "localhost", NO_PKI)


@pytest.fixture
async def node(client: KubeClient) -> AsyncIterator[dict[str, Any]]:
    made = await client.create(NODES, {"metadata": {"name": "w1", "labels": {"old": "1"}}})
    await client.patch(NODES, "w1", {"spec": {"taints": None}})
    yield made
    await client.delete(NODES, "w1")


async def test_the_facts_follow_the_nodes_of_the_cluster(workload: KubeWorkload, client: KubeClient, node: dict[str, Any]) -> None:
    conditions = [{"type": "Ready", "status": "True", "reason": "KubeletReady", "message": "ready"}]
    await client.patch(NODES, "w1", {"status": {"conditions": conditions}}, subresource="status")
    facts = await workload.facts()
    assert (facts.reachable, facts.ready_control_plane, facts.dns_ready) == (True, {"m1"}, True)
    assert (facts.nodes["w1"].uid, facts.nodes["w1"].ready) == (node["metadata"]["uid"], True)


async def test_the_facts_tell_whose_data_they_are_and_see_the_latest_write(workload: KubeWorkload, client: KubeClient, node) -> None:
    facts = await workload.facts()
    assert facts.data.uid == (await client.get(NAMESPACES, "kube-system"))["metadata"]["uid"]
    assert facts.data.revision >= int(node["metadata"]["resourceVersion"])


async def test_dns_is_ready_when_one_of_its_pods_is(workload: KubeWorkload, client: KubeClient) -> None:
    labels = {"k8s-app": "kube-dns"}
    template = {"metadata": {"labels": labels}, "spec": {"containers": [{"name": "coredns", "image": "coredns"}]}}
    body = {
        "metadata": {"name": "coredns", "labels": labels},
        "spec": {"replicas": 0, "selector": {"matchLabels": labels}, "template": template},
    }
    await client.create(DEPLOYMENTS, body, "kube-system")
    assert not (await workload.facts()).dns_ready
    await client.delete(DEPLOYMENTS, "coredns", "kube-system")


async def test_the_rollout_of_kube_proxy_is_counted(workload: KubeWorkload, client: KubeClient) -> None:
    assert await workload.unsettled_proxies() == 0
    labels = {"k8s-app": "kube-proxy"}
    template = {"metadata": {"labels": labels}, "spec": {"containers": [{"name": "kube-proxy", "image": "kube-proxy"}]}}
    body = {"metadata": {"name": "kube-proxy"}, "spec": {"selector": {"matchLabels": labels}, "template": template}}
    await client.create(DAEMON_SETS, body, "kube-system")
    counted = []
    for generation, updated, unavailable in [(0, 3, 0), (1, 1, 1), (1, 3, 1), (1, 3, 0)]:
        status = {"observedGeneration": generation, "updatedNumberScheduled": updated, "numberUnavailable": unavailable}
        await client.patch(
            DAEMON_SETS, "kube-proxy", {"status": {"desiredNumberScheduled": 3, **status}}, "kube-system", subresource="status"
        )
        counted.append(await workload.unsettled_proxies())
    await client.delete(DAEMON_SETS, "kube-proxy", "kube-system")
    assert counted == [3, 3, 1, 0]


async def test_the_objects_of_the_pod_network_are_read(workload: KubeWorkload, client: KubeClient) -> None:
    assert await workload.network_objects() == NetworkObjects()
    labels = {"app": "net"}
    volume = {"name": "cni", "hostPath": {"path": "/etc/cni/net.d/"}}
    pod = {"hostNetwork": True, "nodeName": "w9", "volumes": [volume], "containers": [{"name": "agent", "image": "net"}]}
    spec = {"selector": {"matchLabels": labels}, "template": {"metadata": {"labels": labels}, "spec": pod}}
    endpoints = [{"addresses": [f"100.64.{n}.2"], "nodeName": f"w{n}", "conditions": {"ready": n == 1}} for n in (1, 2)]
    of_dns = {"name": "dns", "labels": {"kubernetes.io/service-name": "kube-dns"}}
    created = [
        (DAEMON_SETS, {"metadata": {"name": "net"}, "spec": spec}),
        (SERVICES, {"metadata": {"name": "kube-dns"}, "spec": {"ports": [{"port": 53}]}}),
        (ENDPOINT_SLICES, {"metadata": of_dns, "addressType": "IPv4", "endpoints": endpoints}),
        (NETWORK_POLICIES, {"metadata": {"name": "deny"}, "spec": {"podSelector": {}}}),
    ]
    daemon_set, service, *_ = [await client.create(resource, body, "kube-system") for resource, body in created]
    await client.patch(DAEMON_SETS, "net", {"status": {"numberUnavailable": 1}}, "kube-system", subresource="status")
    owner = {"apiVersion": "apps/v1", "kind": "DaemonSet", "name": "net", "uid": daemon_set["metadata"]["uid"], "controller": True}
    await client.create(ACCOUNTS, {"metadata": {"name": "net"}}, "kube-system")
    metadata = {"name": "net-1", "labels": labels, "ownerReferences": [owner]}
    await client.create(PODS, {"metadata": metadata, "spec": {**pod, "serviceAccountName": "net"}}, "kube-system")
    state = {"terminated": {"exitCode": 2}}
    crashed = {"name": "agent", "image": "net", "imageID": "", "ready": False, "restartCount": 3, "state": state}
    await client.patch(PODS, "net-1", {"status": {"containerStatuses": [crashed]}}, "kube-system", subresource="status")
    found = await workload.network_objects()
    for resource, body in created:
        await client.delete(resource, body["metadata"]["name"], "kube-system")
    assert found == NetworkObjects(
        daemon_sets=frozenset({"kube-system/net"}),
        unready_pods=(UnreadyPod("kube-system/net", "net-1", "w9", "keeps crashing (exit code 2): its log cannot be read"),),
        dns_address=service["spec"]["clusterIP"],
        dns_pods=(("100.64.1.2", "w1"),),
        dns_has_policies=True,
        policy_namespaces=("kube-system",),
        ignored_policy="kube-system/deny",
    )


async def test_masters_that_are_down_or_hang_cost_one_probe_and_are_named(
    limit, workloads: KubeWorkloads, master: ApiServer, down: ApiServer, hanging: ApiServer
) -> None:
    workload = workloads.open("demo", [hanging, down, master], "localhost", NO_PKI)
    began = time.monotonic()
    facts = await workload.facts()
    assert (facts.reachable, facts.ready_control_plane) == (True, {"m1"})
    limit(time.monotonic() - began, PROBE_SECONDS + 2)
    began = time.monotonic()
    await workload.ensure_token(TOKEN, 60)
    limit(time.monotonic() - began, PROBE_SECONDS, "a request after the probe")


async def test_no_master_answers(workloads: KubeWorkloads, down: ApiServer) -> None:
    workload = workloads.open("demo", [down], "localhost", NO_PKI)
    assert not (await workload.facts()).reachable
    with pytest.raises(TransientError) as error:
        await workload.set_unschedulable("w1", True)
    assert error.value.reason == "EndpointUnreachable"
    nobody = workloads.open("demo", [], "localhost", NO_PKI)
    assert not (await nobody.facts()).reachable
    with pytest.raises(TransientError, match="no control-plane host is known"):
        await nobody.set_unschedulable("w1", True)


async def test_a_server_with_another_name_is_not_believed(
    workloads: KubeWorkloads, master: ApiServer, caplog: pytest.LogCaptureFixture
) -> None:
    impostor = workloads.open("demo", [master], "apiserver.cluster.local", NO_PKI)
    assert not (await impostor.facts()).reachable
    with pytest.raises(TransientError, match="certificate"):
        await impostor.set_unschedulable("w1", True)


async def test_a_token_is_made_kept_and_extended(workload: KubeWorkload, client: KubeClient, clock: SystemClock) -> None:
    async def stored() -> dict[str, Any]:
        return await client.get(SECRETS, "bootstrap-token-abcdef", "kube-system")

    await workload.ensure_token(TOKEN, 3600)
    first = await stored()
    assert first["type"] == "bootstrap.kubernetes.io/token"
    assert decode(first)["token-secret"] == b"0123456789abcdef"
    await workload.ensure_token(TOKEN, 3600)
    assert (await stored())["metadata"]["resourceVersion"] == first["metadata"]["resourceVersion"]
    clock.ahead = 3700
    await workload.ensure_token(TOKEN, 3600)
    extended = await stored()
    assert decode(extended)["expiration"] > decode(first)["expiration"]
    await client.patch(SECRETS, "bootstrap-token-abcdef", {"data": {"usage-bootstrap-authentication": None}}, "kube-system")
    await workload.ensure_token(TOKEN, 60)
    assert decode(await stored())["usage-bootstrap-authentication"] == b"true"


async def test_kubeadms_users_get_their_rights(workload: KubeWorkload, client: KubeClient) -> None:
    async def allowed(resource: str, subresource: str, **who: Any) -> bool:
        spec = {**who, "resourceAttributes": {"verb": "create", "resource": resource, "subresource": subresource}}
        review = await client.create(REVIEWS, {"apiVersion": "authorization.k8s.io/v1", "kind": "SubjectAccessReview", "spec": spec})
        return bool(review["status"]["allowed"])

    api_server = partial(allowed, "nodes", "proxy", user="kube-apiserver-kubelet-client")
    admin = partial(allowed, "configmaps", "", user="kubernetes-admin", groups=["kubeadm:cluster-admins"])
    assert not await api_server()
    await workload.bind_roles(admins=False)
    await eventually(api_server, "the right to call kubelets")
    assert not await admin()
    await workload.bind_roles(admins=True)
    await eventually(admin, "the rights of admin.conf")


async def test_labels_taints_and_cordon(workload: KubeWorkload, client: KubeClient, node: dict[str, Any]) -> None:
    theirs = {"key": "somebody.example/gpu", "effect": "NoSchedule"}
    await client.patch(NODES, "w1", {"spec": {"taints": [theirs]}})
    await workload.patch_node("w1", {"old": None, "new": "2"}, [("dedicated", "db", "NoExecute")])
    await workload.set_unschedulable("w1", True)
    facts = (await workload.facts()).nodes["w1"]
    assert (facts.labels.get("new"), "old" in facts.labels, facts.unschedulable) == ("2", False, True)
    # The API server itself adds the taint of the cordon only through the node controller, which does not run here.
    assert set(facts.taints) == {("somebody.example/gpu", "", "NoSchedule"), ("dedicated", "db", "NoExecute")}
    version = (await client.get(NODES, "w1"))["metadata"]["resourceVersion"]
    await workload.patch_node("w1", {"new": "2"}, [("dedicated", "db", "NoExecute")])
    assert (await client.get(NODES, "w1"))["metadata"]["resourceVersion"] == version
    await workload.patch_node("w1", {}, [])
    await workload.set_unschedulable("w1", False)
    facts = (await workload.facts()).nodes["w1"]
    assert (facts.taints, facts.unschedulable) == ((("somebody.example/gpu", "", "NoSchedule"),), False)


async def test_a_cordon_that_follows_ours_is_somebody_elses(
    workload: KubeWorkload, client: KubeClient, node: dict[str, Any], monkeypatch: pytest.MonkeyPatch
) -> None:
    await workload.set_unschedulable("w1", True)
    assert (await workload.facts()).nodes["w1"].cordoned
    with monkeypatch.context() as patched:
        patched.setattr("sealcluster.kube.client.FIELD_MANAGER", "kubectl")
        for value in (None, True):
            await client.patch(NODES, "w1", {"spec": {"unschedulable": value}})
    assert not (await workload.facts()).nodes["w1"].cordoned
    await workload.set_unschedulable("w1", False)
    facts = (await workload.facts()).nodes["w1"]
    assert (facts.unschedulable, facts.has_cordon_mark) == (True, False)


async def test_writers_of_the_same_node_do_not_lose_each_others_changes(workload: KubeWorkload, node: dict[str, Any]) -> None:
    await asyncio.gather(*(workload.patch_node("w1", {f"l{n}": "x"}, None) for n in range(3)))
    assert {f"l{n}" for n in range(3)} <= set((await workload.facts()).nodes["w1"].labels)


async def test_a_node_that_is_not_there(workload: KubeWorkload) -> None:
    with pytest.raises(TransientError, match="nobody"):
        await workload.patch_node("nobody", {"a": "b"}, None)
    await workload.delete_node("nobody", "u")


async def test_only_the_node_with_this_uid_is_deleted(workload: KubeWorkload, client: KubeClient, node: dict[str, Any]) -> None:
    await workload.delete_node("w1", "00000000-0000-0000-0000-000000000000")
    assert await client.find(NODES, "w1") is not None
    await workload.delete_node("w1", node["metadata"]["uid"])
    assert await client.find(NODES, "w1") is None


async def test_eviction_names_the_budget_that_forbids_it(workload: KubeWorkload, client: KubeClient, node: dict[str, Any]) -> None:
    await client.create(NAMESPACES, {"metadata": {"name": "shop"}})
    await eventually(lambda: client.find(ACCOUNTS, "default", "shop"), "the service account")
    for name, app in (("web-1", "web"), ("other", "other"), ("finished", "done")):
        spec = {"nodeName": "w1", "terminationGracePeriodSeconds": 0, "containers": [{"name": "c", "image": "c"}]}
        await client.create(PODS, {"metadata": {"name": name, "labels": {"app": app}}, "spec": spec}, "shop")
        phase = "Succeeded" if app == "done" else "Running"
        ready = [{"type": "Ready", "status": "True"}]
        await client.patch(PODS, name, {"status": {"phase": phase, "conditions": ready}}, "shop", subresource="status")
    budget = {"metadata": {"name": "web"}, "spec": {"minAvailable": 1, "selector": {"matchLabels": {"app": "web"}}}}
    await client.create(BUDGETS, budget, "shop")
    counted = {"observedGeneration": 1, "disruptionsAllowed": 0, "currentHealthy": 1, "desiredHealthy": 1, "expectedPods": 1}
    await client.patch(BUDGETS, "web", {"status": counted}, "shop", subresource="status")

    bare, budgeted = (await workload.drain_blockers("w1"))[0], await workload.drain_blockers("w1", force=True)
    assert "no controller would recreate it" in bare
    assert len(budgeted) == 1
    assert "shop/web-1: " in budgeted[0]
    assert "budget web needs 1" in budgeted[0]
    assert len([pod async for pod in client.pages(PODS, "shop")]) == 3, "a look evicts nothing"

    left, why = await workload.evict_pods("w1")
    assert left == 2
    assert "no controller would recreate it" in why, "pods that nobody brings back are not evicted unasked"
    left, why = await workload.evict_pods("w1", force=True)
    assert left == 2, "one that was asked to go counts until it is seen to be gone"
    assert "shop/web-1" in why
    assert "budget web needs 1" in why
    assert [pod["metadata"]["name"] async for pod in client.pages(PODS, "shop")] == ["finished", "web-1"]

    await client.patch(BUDGETS, "web", {"status": {**counted, "disruptionsAllowed": 1}}, "shop", subresource="status")
    assert await workload.evict_pods("w1", force=True) == (1, "")
    assert await workload.evict_pods("w1", force=True) == (0, "")


async def test_sessions_are_shared_and_close_when_idle(module_plane: Plane, clock: SystemClock, master: ApiServer) -> None:
    made = []

    def kubeconfig_for(cluster: str, endpoint: ApiServer, domain: str, pki: PKI) -> str:
        made.append(cluster)
        return module_plane.kubeconfig.read_text()

    workloads = KubeWorkloads(kubeconfig_for, clock, idle=0.2)
    handles = [workloads.open("demo", [master], "localhost", NO_PKI) for _ in range(3)]
    assert all(facts.reachable for facts in await asyncio.gather(*(handle.facts() for handle in handles)))
    assert (made, len(workloads._pools)) == (["demo"], 1)

    async def closed() -> bool:
        return len(workloads._pools) == 0

    await eventually(closed, "the idle session to close")
    assert (await handles[0].facts()).reachable
    assert made == ["demo", "demo"]
    clock.ahead += 2 * 86400
    assert (await handles[0].facts()).reachable
    assert made == ["demo"] * 3, "a client certificate must not grow old in use"
    await workloads.close()
    assert len(workloads._pools) == 0


@pytest.mark.parametrize(("approve", "kind"), [(True, "Approved"), (False, "Denied")])
async def test_a_real_api_server_accepts_our_decision(workload: KubeWorkload, client: KubeClient, approve: bool, kind: str) -> None:
    """The request comes from an administrator here, so it is not listed among those of kubelets."""
    spec = {"signerName": SIGNER, "request": base64.b64encode(pem()).decode(), "usages": ["digital signature", "server auth"]}
    made = await client.create(CERTIFICATE_REQUESTS, {"metadata": {"name": kind.lower()}, "spec": spec})
    assert await workload.serving_requests() == ()
    await workload.decide(ServingRequest(kind.lower(), made["metadata"]["resourceVersion"], "w1", frozenset()), approve=approve)
    (condition,) = (await client.get(CERTIFICATE_REQUESTS, kind.lower()))["status"]["conditions"]
    assert (condition["type"], condition["status"]) == (kind, "True")


async def test_only_the_named_api_server_tells_its_deprecated_apis(workloads: KubeWorkloads, master: ApiServer, down: ApiServer) -> None:
    workload = workloads.open("demo", [down, master], "localhost", NO_PKI)
    await workload.list_objects("v1", "ComponentStatus")  # deprecated, but its removal is not planned
    assert await workload.deprecated_apis("m1") == frozenset()
    with pytest.raises(TransientError):
        await workload.deprecated_apis("m2")


async def test_the_pods_of_a_lost_node_go_once_it_is_not_ready(workload: KubeWorkload, client: KubeClient, node: dict[str, Any]) -> None:
    async def report(status: str) -> None:
        await client.patch(NODES, "w1", {"status": {"conditions": [{"type": "Ready", "status": status}]}}, subresource="status")

    await eventually(lambda: client.find(ACCOUNTS, "default", "default"), "the default ServiceAccount")
    for name, on in (("lost-0", "w1"), ("lost-1", "w2")):
        spec = {"nodeName": on, "terminationGracePeriodSeconds": 3600, "containers": [{"name": "app", "image": "app"}]}
        await client.create(PODS, {"metadata": {"name": name}, "spec": spec}, "default")
        attachment = {"attacher": "disks.example", "nodeName": on, "source": {"persistentVolumeName": name}}
        await client.create(VOLUME_ATTACHMENTS, {"metadata": {"name": name}, "spec": attachment})
    uid = node["metadata"]["uid"]
    await report("True")
    assert (await workload.free_node("w1", "another-uid")).is_empty
    assert (await workload.facts()).nodes["w1"].taints == ()
    assert (await workload.free_node("w1", uid)).pods >= 1, "its kubelet still runs, and has to stop them itself"
    assert await client.find(PODS, "lost-0", "default") is not None

    await report("Unknown")
    assert await workload.free_node("w1", uid) == Remains(pods=0, attachments=1)
    assert (await workload.facts()).nodes["w1"].taints == ((OUT_OF_SERVICE, "nodeshutdown", "NoExecute"),)
    assert await client.find(PODS, "lost-0", "default") is None
    assert await client.delete(PODS, "lost-1", "default", at_once=True)


async def test_a_node_is_marked_as_silent_unless_another_boot_has_reported(
    workload: KubeWorkload, client: KubeClient, node: dict[str, Any]
) -> None:
    status = {"conditions": [{"type": "Ready", "status": "True"}, {"type": "DiskPressure", "status": "True"}], "nodeInfo": {"bootID": "b"}}
    await client.patch(NODES, "w1", {"status": status}, subresource="status")
    for boot_id, is_silent in (("a", False), ("b", True)):
        await workload.mark_node_silent("w1", boot_id)
        found = node_facts(await client.get(NODES, "w1"))
        assert (found.uid, found.stale, found.pressure) == (node["metadata"]["uid"], is_silent, ("DiskPressure",))


async def test_images_are_found_in_templates_and_custom_resources(workload: KubeWorkload, client: KubeClient) -> None:
    schema = {"openAPIV3Schema": {"type": "object", "x-kubernetes-preserve-unknown-fields": True}}
    versions = [{"name": "v1", "served": True, "storage": True, "schema": schema}]
    names = {"plural": "databases", "kind": "Database"}
    definition = {"group": "acme.example", "scope": "Namespaced", "names": names, "versions": versions}
    await client.create(DEFINITIONS, {"metadata": {"name": "databases.acme.example"}, "spec": definition})

    async def is_served() -> bool:
        return "acme.example/v1/Database" in await workload.api_versions()

    await eventually(is_served, "the definition is served")
    databases = Resource("acme.example", "v1", "databases", "Database")
    await client.create(databases, {"metadata": {"name": "asleep"}, "spec": {"imageName": "acme/database:16"}}, "default")
    pod = {"metadata": {"labels": {"app": "idle"}}, "spec": {"containers": [{"name": "main", "image": "acme/idle:1"}]}}
    spec = {"replicas": 0, "selector": {"matchLabels": {"app": "idle"}}, "template": pod}
    made = await client.create(DEPLOYMENTS, {"metadata": {"name": "idle"}, "spec": spec}, "default")
    named = await workload.named_images()
    assert named.references >= {"acme/database:16", "acme/idle:1"}
    assert named.revision >= int(made["metadata"]["resourceVersion"])


async def test_a_dead_webhook_refuses_the_test_pod_and_a_policy_does_not(workload: KubeWorkload, client: KubeClient, down: ApiServer):
    hooks = Resource(
        "admissionregistration.k8s.io", "v1", "validatingwebhookconfigurations", "ValidatingWebhookConfiguration", namespaced=False
    )
    quotas = Resource("", "v1", "resourcequotas", "ResourceQuota")
    rule = {"apiGroups": [""], "apiVersions": ["v1"], "operations": ["CREATE"], "resources": ["pods"]}
    hook = {"name": "dead.example.com", "clientConfig": {"url": f"https://127.0.0.1:{down.port}"}, "rules": [rule]}
    hook |= {"sideEffects": "None", "admissionReviewVersions": ["v1"]}

    async def names_the_webhook() -> bool:
        return "dead.example.com" in await workload.pod_refusal("default")

    if await client.find(ACCOUNTS, "default", "default") is None:
        await client.create(ACCOUNTS, {"metadata": {"name": "default"}}, "default")
    assert await workload.pod_refusal("default") == ""
    assert [pod async for pod in client.pages(PODS, "default", labels="app=sealcluster-test")] == []
    async with AsyncExitStack() as cleanup:
        on_node = {"nodeName": "unadmitted", "containers": [{"name": "shop", "image": "shop:1"}]}
        await client.create(PODS, {"metadata": {"name": "stranded"}, "spec": on_node}, "default")
        cleanup.push_async_callback(client.delete, PODS, "stranded", "default", at_once=True)
        await client.create(quotas, {"metadata": {"name": "none"}, "spec": {"hard": {"pods": "0"}}}, "default")
        cleanup.push_async_callback(client.delete, quotas, "none", "default")
        assert await workload.pod_refusal("default") == ""
        await client.create(hooks, {"metadata": {"name": "dead"}, "webhooks": [hook]})
        cleanup.push_async_callback(client.delete, hooks, "dead")
        await eventually(names_the_webhook, "the refusal")
        assert await workload.evict_pods("unadmitted", force=True) == (1, ""), "nothing but SealCluster holds the drain back"
        assert (await client.get(PODS, "stranded", "default"))["metadata"].get("deletionTimestamp")
