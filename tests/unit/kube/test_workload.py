"""Replacing a connection pool does not disturb running operations, and a host that is powered off delays none."""

import asyncio

import pytest
import yaml

from sealcluster.core.errors import TransientError
from sealcluster.core.ports import PKI, ApiServer
from sealcluster.kube import workload as kube_workload
from sealcluster.kube import workload as kube_workloads
from sealcluster.kube.client import KubeClient
from sealcluster.kube.errors import Unavailable
from sealcluster.kube.resources import NODES
from sealcluster.kube.transport import Transport
from sealcluster.kube.workload import LIFETIME_SECONDS, KubeWorkload, KubeWorkloads, _Pool
from unit.kube.manual_clock import ManualClock
from unit.kube.scripted_api import LOST, ScriptedAPI, refusal

AUTHORITIES = PKI(("a", "b"), ("a", "b"), ("a", "b"), ("a", "b"), "x")
NO_ROLE = refusal(403, "Forbidden", 'requests is forbidden: User "admin" cannot list resource "requests"')


def pools(api: ScriptedAPI, clock: ManualClock, monkeypatch: pytest.MonkeyPatch) -> KubeWorkloads:
    monkeypatch.setattr(kube_workload, "_url", lambda _: api.transport.server)
    text = yaml.safe_dump(
        {
            "clusters": [{"name": "c", "cluster": {"server": api.transport.server}}],
            "contexts": [{"name": "c", "context": {"cluster": "c", "user": "u"}}],
            "current-context": "c",
            "users": [{"name": "u", "user": {}}],
        }
    )
    return KubeWorkloads(lambda *_: text, clock)


async def test_a_replaced_pool_still_serves_running_operations(api: ScriptedAPI, monkeypatch: pytest.MonkeyPatch) -> None:
    clock = ManualClock()
    workloads = pools(api, clock, monkeypatch)
    workload = workloads.open("t/demo", [ApiServer("m1", "127.0.0.1", 6443)], "d", AUTHORITIES)
    old, _ = await workload._session()
    api.will((200, {"items": [{}], "metadata": {"continue": "x"}}), (200, {"items": [{}]}))
    found = 0
    async for _ in KubeClient(old).pages(NODES):
        found += 1
        clock.time += LIFETIME_SECONDS + 1
        assert (await workload._session())[0] is not old
    assert found == 2
    await workloads.close()
    with pytest.raises(Unavailable, match=r"getting Node m1: the connections to .* were closed"):
        await KubeClient(old).get(NODES, "m1")


async def test_a_replaced_pool_is_closed_later(api: ScriptedAPI, monkeypatch: pytest.MonkeyPatch) -> None:
    clock = ManualClock()
    monkeypatch.setattr(kube_workloads, "LAST_REQUESTS_SECONDS", 0.0)
    workloads = pools(api, clock, monkeypatch)
    workload = workloads.open("t/demo", [ApiServer("m1", "127.0.0.1", 6443)], "d", AUTHORITIES)
    old, _ = await workload._session()
    clock.time += LIFETIME_SECONDS + 1
    new, _ = await workload._session()
    await asyncio.sleep(0.05)
    with pytest.raises(Unavailable, match="were closed"):
        await KubeClient(old).get(NODES, "m1")
    assert await KubeClient(new).get(NODES, "m1") == {}
    await workloads.close()


async def test_a_pool_is_replaced_after_the_clock_was_set_back(api: ScriptedAPI, monkeypatch: pytest.MonkeyPatch) -> None:
    clock = ManualClock()
    workloads = pools(api, clock, monkeypatch)
    workload = workloads.open("t/demo", [ApiServer("m1", "127.0.0.1", 6443)], "d", AUTHORITIES)
    old, _ = await workload._session()
    clock.time -= 6 * 3600
    new, _ = await workload._session()
    assert new is not old
    assert (await workload._session())[0] is new
    await workloads.close()


async def test_a_closed_pool_counts_as_an_unreachable_cluster(api: ScriptedAPI) -> None:
    await api.transport.close()

    async def session() -> tuple[Transport, _Pool]:
        return api.transport, _Pool()

    assert not (await KubeWorkload(session, [ApiServer("m1", "127.0.0.1", 6443)], ManualClock()).facts()).reachable


async def test_only_the_first_request_waits_for_a_host_that_was_powered_off(api: ScriptedAPI, monkeypatch: pytest.MonkeyPatch) -> None:
    workloads = pools(api, ManualClock(), monkeypatch)
    asked: list[str] = []

    def url(endpoint: ApiServer) -> str:
        asked.append(endpoint.host)
        return "https://127.0.0.1:1" if endpoint.host == "m1" else api.transport.server

    monkeypatch.setattr(kube_workload, "_url", url)
    endpoints = [ApiServer("m1", "10.0.0.11", 6443), ApiServer("m2", "10.0.0.12", 6443)]
    for _ in range(3):  # the engine opens a handle for each use
        api.will((200, {"items": []}))
        await workloads.open("t/demo", endpoints, "d", AUTHORITIES).serving_requests()
    assert asked == ["m1", "m2", "m2", "m2"]
    api.will((200, {}), (200, {"items": []}), (200, {"items": []}), (200, {"items": [], "metadata": {"resourceVersion": "7"}}))
    facts = await workloads.open("t/demo", endpoints, "d", AUTHORITIES).facts()
    assert facts.ready_control_plane == {"m2"}
    assert facts.answered_by == "m2"
    await workloads.close()


@pytest.mark.parametrize(
    ("data", "version"),
    [({"ClusterConfiguration": "kind: ClusterConfiguration\nkubernetesVersion: v1.35.2\n"}, "v1.35.2"), (None, "")],
)
async def test_the_version_in_kubeadms_configuration(api: ScriptedAPI, monkeypatch: pytest.MonkeyPatch, data: object, version: str) -> None:
    workloads = pools(api, ManualClock(), monkeypatch)
    monkeypatch.setattr(kube_workload, "_url", lambda _endpoint: api.transport.server)
    api.will((200, {"data": data}))
    assert await workloads.open("t/demo", [ApiServer("m1", "10.0.0.11", 6443)], "d", AUTHORITIES).kubeadm_version() == version
    await workloads.close()


@pytest.mark.usefixtures("no_waits")
@pytest.mark.parametrize(("hosts", "named"), [(("m1",), "m1"), (("m1", "off"), "m1"), (("off", "m1"), "m1"), (("off", ""), "127.0.0.1")])
@pytest.mark.parametrize(
    ("answers", "words"),
    [
        ((LOST, LOST, NO_ROLE), "cannot list resource"),  # aiohttp repeats a lost GET once by itself
        ((refusal(500, "InternalError", "etcdserver: no leader"),) * 2, "etcdserver: no leader"),
    ],
)
async def test_an_error_that_a_server_answers_is_not_told_as_silence(api, monkeypatch, hosts, named, answers, words):
    workloads = pools(api, ManualClock(), monkeypatch)
    monkeypatch.setattr(kube_workload, "_url", lambda endpoint: "https://127.0.0.1:1" if endpoint.host == "off" else api.transport.server)
    api.will(*answers)
    workload = workloads.open("t/demo", [ApiServer(host, "127.0.0.1", 6443) for host in hosts], "d", AUTHORITIES)
    with pytest.raises(TransientError, match=f"API: {named} answered with an error: .*{words}") as raised:
        await workload.serving_requests()
    await workloads.close()
    assert "the log of that API server" in raised.value.remedy
