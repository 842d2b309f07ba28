"""Every change in the cluster's API asks the state record first, and no read does."""

import inspect
from contextlib import nullcontext
from unittest.mock import create_autospec

import pytest

from sealcluster.core.errors import Fenced, TransientError
from sealcluster.core.ports import Workload
from sealcluster.engine.records import fenced_workload
from sealcluster.engine.records.fenced_workload import READS, fenced
from tables import table

METHODS = {name for name, _ in inspect.getmembers(Workload, inspect.iscoroutinefunction)}
CHANGES = {
    *("apply_object", "patch_object", "delete_object"),
    *("patch_node", "set_unschedulable", "free_node", "return_node", "delete_node", "evict_pods", "move_dns_pod"),
    *("ensure_token", "renew_tokens", "delete_bootstrap_tokens", "encrypt_secrets", "bind_roles", "decide"),
    *("change_kubeadm_configuration", "write_canary"),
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


@table(
    ("change", "delay", "is_sent"),
    {
        "the records answer soon": ("free_node", 10, True),
        "the host may have power by now": ("free_node", 11, False),
        "the change rests on no fresh check": ("delete_node", 11, True),
    },
)
async def test_a_late_confirmation_does_not_let_an_outdated_check_count(monkeypatch, change, delay, is_sent):
    times = [0]

    async def confirm_holder():
        times.append(delay)

    monkeypatch.setattr(fenced_workload, "monotonic", lambda: times[-1])
    api = create_autospec(Workload, instance=True)
    with nullcontext() if is_sent else pytest.raises(TransientError, match="took 11 s"):
        await getattr(fenced(api, confirm_holder), change)("w1", "uid")
    assert getattr(api, change).called == is_sent
