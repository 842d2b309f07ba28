"""Tokens in Secrets are signed again by the controller manager, and none is left empty."""

import base64
import json

import pytest

from sealcluster.core.errors import TransientError
from sealcluster.core.ports import PKI, ApiServer
from sealcluster.kube import token_secrets
from unit.kube.manual_clock import ManualClock
from unit.kube.test_workload import pools


def secret(name, key_id, **more):
    token = base64.urlsafe_b64encode(json.dumps({"kid": key_id}).encode()).rstrip(b"=") + b".e30.c2ln"
    return {"metadata": {"name": name, "namespace": "ci"}, "data": {"token": base64.b64encode(token).decode()}, **more}


@pytest.fixture
async def workload(api, monkeypatch):
    monkeypatch.setattr(token_secrets, "REFILL_CHECKS", 1)
    workloads = pools(api, ManualClock(), monkeypatch)
    yield workloads.open("t/demo", [ApiServer("m1", "127.0.0.1", 6443)], "d", PKI(*[("a", "b")] * 4))
    await workloads.close()


def patches(api):
    return [(asked.path.rpartition("/")[2], asked.body["data"]["token"]) for asked in api.asked if asked.method == "PATCH"]


async def test_only_tokens_of_other_keys_are_renewed_and_all_are_listed(api, workload):
    items = [secret("a", "new"), secret("b", "old"), secret("c", "old", immutable=True)]
    api.will((200, {"items": items}), (200, {}), (200, secret("b", "new")))
    assert await workload.renew_tokens("new") == ("ci/a", "ci/b", "ci/c (immutable: create it again)")
    assert patches(api) == [("b", None)]


async def test_without_a_controller_manager_the_token_is_put_back_and_no_other_is_touched(api, workload):
    first = secret("a", "old")
    api.will((200, {"items": [first, secret("b", "old")]}), (200, {}), (200, {"data": {}}), (200, {}))
    with pytest.raises(TransientError, match="ci/a: the controller manager has not written"):
        await workload.renew_tokens("new")
    assert patches(api) == [("a", None), ("a", first["data"]["token"])]
