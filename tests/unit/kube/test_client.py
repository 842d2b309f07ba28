"""How the client handles failures of the API server."""

import gc
import socket
from unittest.mock import patch

import pytest

from sealcluster.core.errors import SealError, StateConflict, TerminalError, TransientError
from sealcluster.kube import transport
from sealcluster.kube.client import KubeClient, should_retry
from sealcluster.kube.errors import ApiResponse, Conflict, NotFound, Refused, Unavailable, error_of
from sealcluster.kube.resources import NODES, PODS, SEALCLUSTERS, SECRETS
from unit.kube.scripted_api import LOST, ScriptedAPI, refusal

pytestmark = pytest.mark.usefixtures("no_waits")
SECRET = {"metadata": {"name": "a"}, "data": {"password": "aHVudGVyMg=="}}


@pytest.fixture
def client(api: ScriptedAPI) -> KubeClient:
    return KubeClient(api.transport, attempts=3, timeout=5)


@pytest.mark.parametrize("trouble", [429, 500, 502, 503, 504, LOST])
async def test_a_temporary_failure_is_retried(api: ScriptedAPI, client: KubeClient, trouble: object) -> None:
    api.will(trouble, trouble, (200, {"kind": "Secret"}))
    assert await client.get(SECRETS, "a", "ns") == {"kind": "Secret"}
    assert [asked.path for asked in api.asked] == ["/api/v1/namespaces/ns/secrets/a"] * 3


async def test_a_request_that_succeeds_leaves_no_state_of_retries_to_the_garbage_collector(api: ScriptedAPI, client: KubeClient) -> None:
    def states():
        return sum(type(each).__name__ == "RetryCallState" for each in gc.get_objects())

    api.will((200, {}))
    gc.disable()
    try:
        before = states()
        await client.get(SECRETS, "a", "ns")
        assert states() == before
    finally:
        gc.enable()


@pytest.mark.parametrize("trouble", [429, 503, LOST])
async def test_retries_of_a_lasting_failure_are_limited(api: ScriptedAPI, client: KubeClient, trouble: object) -> None:
    api.will(*[trouble] * 10)
    with pytest.raises(Unavailable, match="patching Secret ns/a") as error:
        await client.patch(SECRETS, "a", {}, "ns")
    assert isinstance(error.value, TransientError)
    assert len(api.asked) == 3
    assert error.value.answered == (trouble is not LOST)


async def test_a_refused_connection_is_unavailable(client: KubeClient, api: ScriptedAPI) -> None:
    nobody = KubeClient(api.transport, server="http://127.0.0.1:1", attempts=2)
    with pytest.raises(Unavailable, match="listing nodes") as error:
        _ = [node async for node in nobody.pages(NODES)]
    assert not error.value.answered


@pytest.mark.parametrize("status", [400, 401, 403, 405, 413, 415, 422])
async def test_a_refused_request_is_not_retried(api: ScriptedAPI, client: KubeClient, status: int) -> None:
    api.will(refusal(status, "Invalid", "spec.hosts[0].port: Invalid value"))
    with pytest.raises(Refused, match=r"creating Secret ns/a: spec\.hosts\[0\]\.port") as error:
        await client.create(SECRETS, dict(SECRET), "ns")
    assert isinstance(error.value, TerminalError)
    assert error.value.status == status
    assert len(api.asked) == 1


NO_ROLE = refusal(403, "Forbidden", 'secrets "a" is forbidden: User "operator" cannot get resource "secrets" in API group ""')


async def test_a_denial_by_an_admission_policy_is_not_blamed_on_a_role(api, client) -> None:
    api.will(refusal(403, "Forbidden", "secrets \"a\" is forbidden: ValidatingAdmissionPolicy 'owner' with binding 'owner' denied request"))
    with pytest.raises(Refused) as raised:
        await client.create(SECRETS, dict(SECRET), "ns")
    assert str(raised.value.remedy).startswith("let the policy")


async def test_a_server_that_has_just_restarted_may_forbid_what_it_allows_later(api, client, monkeypatch) -> None:
    api.will(LOST, NO_ROLE, (200, {"kind": "Secret"}), *[NO_ROLE] * 4)
    assert await client.create(SECRETS, dict(SECRET), "ns") == {"kind": "Secret"}
    with pytest.raises(Unavailable, match=r"cannot get resource .* may not have read its roles yet") as raised:
        await client.get(SECRETS, "a", "ns")
    assert "grant this verb" in str(raised.value.remedy)
    monkeypatch.setattr(transport, "STARTING_SECONDS", 0.0)
    with pytest.raises(Refused, match="is forbidden"):
        await client.get(SECRETS, "a", "ns")


async def test_a_write_is_repeated_while_the_servers_admission_is_not_ready(api, client) -> None:
    api.will(refusal(403, "Forbidden", 'secrets "a" is forbidden: not yet ready to handle request'), (200, {"kind": "Secret"}))
    assert await client.create(SECRETS, dict(SECRET), "ns") == {"kind": "Secret"}


async def test_a_server_that_was_silent_may_be_starting_too(api, client) -> None:
    with patch.object(api.transport._rest, "request", side_effect=TimeoutError), pytest.raises(Unavailable, match="no answer"):
        await client.get(SECRETS, "a", "ns")
    api.will(NO_ROLE, (200, {"kind": "Secret"}))
    assert await client.get(SECRETS, "a", "ns") == {"kind": "Secret"}


@pytest.mark.parametrize(
    "words",
    ['secrets "a" is forbidden: exceeded quota: secrets', 'admission webhook "labels.example" denied the request: no owner'],
)
async def test_quotas_and_webhooks_are_believed_just_after_a_restart(api, client, words) -> None:
    api.will(LOST, refusal(403, "Forbidden", words))
    with pytest.raises(Refused, match=words):
        await client.create(SECRETS, dict(SECRET), "ns")


async def test_get_raises_for_an_absent_object_but_find_and_delete_do_not(api: ScriptedAPI, client: KubeClient) -> None:
    api.will(404, 404, 404)
    with pytest.raises(NotFound, match="getting SealCluster ns/a"):
        await client.get(SEALCLUSTERS, "a", "ns")
    assert await client.find(SEALCLUSTERS, "a", "ns") is None
    assert await client.delete(SEALCLUSTERS, "a", "ns") is False


async def test_existing_objects_and_stale_versions_are_conflicts(api: ScriptedAPI, client: KubeClient) -> None:
    api.will(refusal(409, "AlreadyExists", "exists"), refusal(409, "Conflict", "stale"))
    with pytest.raises(Conflict) as taken:
        await client.create(SECRETS, dict(SECRET), "ns")
    with pytest.raises(Conflict) as stale:
        await client.patch(SECRETS, "a", {}, "ns")
    assert taken.value.message.endswith("exists")
    assert stale.value.message.endswith("stale")
    assert not taken.value.after_lost_reply
    assert isinstance(stale.value, StateConflict)


@pytest.mark.parametrize("first", [LOST, 504])
async def test_a_conflict_after_a_lost_answer_is_marked(api: ScriptedAPI, client: KubeClient, first: object) -> None:
    api.will(first, refusal(409, "AlreadyExists", "exists"))
    with pytest.raises(Conflict) as error:
        await client.create(SECRETS, dict(SECRET), "ns")
    assert error.value.after_lost_reply


async def test_a_hanging_server_times_out(api: ScriptedAPI) -> None:
    with socket.create_server(("127.0.0.1", 0)) as silent:
        impatient = KubeClient(api.transport, server=f"http://127.0.0.1:{silent.getsockname()[1]}", attempts=1, timeout=0.05)
        with pytest.raises(Unavailable, match=r"within 0\.05 s"):
            await impatient.get(NODES, "n")


async def test_an_eviction_blocked_by_a_budget_is_not_retried(api: ScriptedAPI, client: KubeClient) -> None:
    cause = {"reason": "DisruptionBudget", "message": "The disruption budget web needs 2 healthy pods and has 2 currently"}
    api.will(refusal(429, "TooManyRequests", "Cannot evict pod", causes=[cause]))
    with pytest.raises(Unavailable) as error:
        await client.evict("web-1", "shop")
    assert error.value.causes == (cause["message"],)
    assert [(asked.method, asked.path) for asked in api.asked] == [("POST", "/api/v1/namespaces/shop/pods/web-1/eviction")]


async def test_all_pages_of_a_list_are_read(api: ScriptedAPI, client: KubeClient) -> None:
    api.will((200, {"items": [1, 2], "metadata": {"continue": "token+/="}}), (200, {"items": [3], "metadata": {}}))
    assert [item async for item in client.pages(PODS, labels="a=b", fields="spec.nodeName=n", page=2)] == [1, 2, 3]
    assert api.asked[1].query == {"limit": "2", "labelSelector": "a=b", "fieldSelector": "spec.nodeName=n", "continue": "token+/="}


async def test_requests_on_the_wire(api: ScriptedAPI, client: KubeClient) -> None:
    await client.patch(SECRETS, "a", {"data": {"k": None}}, "ns")
    await client.patch(SECRETS, "a", [{"op": "test"}], "ns")
    await client.apply(SEALCLUSTERS, {"metadata": {"name": "c"}, "status": {}}, "ns", subresource="status")
    await client.delete(NODES, "n", uid="u", version="7")
    assert [asked.headers["Content-Type"] for asked in api.asked[:3]] == [
        "application/merge-patch+json",
        "application/json-patch+json",
        "application/apply-patch+yaml",
    ]
    applied = api.asked[2]
    assert applied.path == "/apis/sealcluster.io/v1alpha1/namespaces/ns/sealclusters/c/status"
    assert applied.query == {"fieldManager": "sealcluster", "force": "true"}
    assert (applied.body["apiVersion"], applied.body["kind"]) == ("sealcluster.io/v1alpha1", "SealCluster")
    assert api.asked[3].body["preconditions"] == {"uid": "u", "resourceVersion": "7"}
    assert all(asked.headers["Authorization"] == "Bearer s3cret" for asked in api.asked)


@pytest.mark.parametrize("answer", [LOST, 500, (403, {"kind": "Status", "message": "no"}), (200, "not an object")])
async def test_no_error_quotes_token_or_content(api: ScriptedAPI, client: KubeClient, answer: object) -> None:
    api.will(answer, answer, answer)
    try:
        await client.create(SECRETS, dict(SECRET), "ns")
    except SealError as error:
        text = repr(error) + str(error) + str(error.remedy)
        assert "s3cret" not in text
        assert "aHVudGVyMg" not in text


@pytest.mark.parametrize("name", ["../nodes", "a/b", "", "a%2Fb", ".", "..", "a?b", "a#b", "ä"])
async def test_a_name_cannot_become_another_path(api: ScriptedAPI, client: KubeClient, name: str) -> None:
    with pytest.raises(TerminalError, match="valid name"):
        await client.get(SECRETS, name, "ns")
    with pytest.raises(TerminalError, match="valid name"):
        await client.get(SECRETS, "a", name)
    assert api.asked == []


@pytest.mark.parametrize(
    ("headers", "expected"),
    [({"Retry-After": "7"}, 7.0), ({"Retry-After": "86400"}, 30.0), ({}, True), ({"Retry-After": "Wed, 21 Oct 2026"}, True)],
)
def test_retry_after_is_limited(headers: dict[str, str], expected: float | bool) -> None:
    assert should_retry(error_of(ApiResponse(429, b"", headers), "getting")) == expected


def test_an_expired_page_is_not_retried() -> None:
    assert should_retry(error_of(ApiResponse(410, b"", {}), "listing")) is False


async def test_an_answer_without_json_is_unavailable(api: ScriptedAPI, client: KubeClient) -> None:
    api.will((200, "<html>"))
    with pytest.raises(Unavailable, match="getting Secret ns/a"):
        await client.get(SECRETS, "a", "ns")
