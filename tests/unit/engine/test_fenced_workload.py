"""Every change in the cluster's API asks the state record first, and no read does."""

import asyncio
import inspect
from unittest.mock import create_autospec

import pytest

from sealcluster.core.errors import Fenced, TransientError
from sealcluster.core.ports import Workload
from sealcluster.engine.async_utils import Coalesced, monotonic
from sealcluster.engine.records.fenced_workload import READS, fenced
from sealcluster.rules.names import READ_RECORD_STEP
from simulator import clock

METHODS = {name for name, _ in inspect.getmembers(Workload, inspect.iscoroutinefunction)}
CHANGES = {
    *("apply_object", "patch_object", "delete_object"),
    *("patch_node", "set_unschedulable", "free_node", "return_node", "delete_node", "evict_pods", "move_dns_pod"),
    *("ensure_token", "renew_tokens", "delete_bootstrap_tokens", "encrypt_secrets", "bind_roles", "decide"),
    *("change_kubeadm_configuration", "write_canary", "mark_node_silent"),
}


async def superseded():
    raise Fenced("another operator now manages this cluster")


def test_the_reads_are_all_methods_but_the_changes():
    assert METHODS - CHANGES == READS


async def test_a_change_of_a_superseded_operator_is_not_sent():
    api = create_autospec(Workload, instance=True)
    with pytest.raises(Fenced):
        await fenced(api, superseded).delete_node("w1", "uid")
    assert api.mock_calls == []


async def test_a_read_needs_no_records():
    api = create_autospec(Workload, instance=True)
    api.pods_on.return_value = [{"kind": "Pod"}]
    assert await fenced(api, superseded).pods_on("w1") == [{"kind": "Pod"}]


@pytest.mark.parametrize(("seconds", "message"), [(3, "refused"), (600, "no answer within 60 s")], ids=["they refuse", "they hang"])
def test_all_changes_give_up_after_a_minute_without_records(seconds, message):
    api = create_autospec(Workload, instance=True)

    async def refuse():
        await asyncio.sleep(seconds)
        raise TransientError("refused")

    async def change(client):
        began = monotonic()
        with pytest.raises(TransientError) as raised:
            await client.delete_node("w1", "uid")
        return round(monotonic() - began), raised.value.step, raised.value.message

    async def main():
        client = fenced(api, Coalesced(refuse))
        return await asyncio.gather(*(change(client) for _ in range(100)))

    results = clock.run(main())
    assert {(waited, step) for waited, step, _ in results} == {(60, READ_RECORD_STEP)}
    assert message in results[0][2]
    assert api.mock_calls == []
