"""An executor whose operator was superseded changes nothing at a receiver that knows no fencing number."""

import inspect
from dataclasses import replace
from unittest.mock import MagicMock

import pytest

from sealcluster.core.errors import Fenced
from sealcluster.engine.executor import Executor
from sealcluster.engine.records.state_store import StateStore
from simulator.fake_management import FakeManagement

READS = {
    *("missing", "pieces", "read_part", "inspect", "read_files", "render", "refresh", "look_again", "systems", "confirm_spec"),
    *("open_backup", "keys_in_backup", "sign_of_former_hosts"),
}
FENCED_BY_THE_RECEIVER = {"run", "fence_and_observe", "update_state", "save_copy"}
"""Hosts refuse an older fencing number, the state record an older version, and the state directory has a lock."""
HARMLESS = {"send", "send_backup", "delete_own_backups"}
"""An upload is named by its digest and used only by a job. The own backups are in the command's state directory."""
METHODS = {name for name, _ in inspect.getmembers(Executor, inspect.iscoroutinefunction) if not name.startswith("_")}


@pytest.mark.parametrize("name", sorted(METHODS - READS - FENCED_BY_THE_RECEIVER - HARMLESS))
async def test_each_other_method_asks_the_state_record_first(name, monkeypatch):
    records = FakeManagement(latency=0)
    ours = StateStore(records, "first")
    await ours.acquire(lambda: "id")
    await StateStore(records, "second").acquire(lambda: "id", lambda state: replace(state, pki_created=True))
    observer, management, backups = MagicMock(), MagicMock(), MagicMock()
    executor = Executor(observer, ours, management, MagicMock(), backups)
    monkeypatch.setattr(executor, "_demand_authorisation", lambda *_: None)
    method = getattr(executor, name)
    with pytest.raises(Fenced):
        await method(*(MagicMock() for _ in inspect.signature(method).parameters))
    assert observer.mock_calls + management.mock_calls + backups.mock_calls == []
