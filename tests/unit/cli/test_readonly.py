"""Records for commands that only observe."""

import pytest

from sealcluster.cli.state.records import Records
from sealcluster.core.errors import StateConflict, TerminalError, TransientError
from sealcluster.core.ports import PKI, PullAuth
from sealcluster.core.state import StateRecord
from sealcluster.read_only import NoImages, ReadOnlyManagement


async def test_writes_stay_in_memory_or_are_refused(tmp_path):
    records = Records(tmp_path, "one")
    record = StateRecord("id", fence=3)
    version = await records.management.save_state(record, "")
    observer = ReadOnlyManagement(records.management, {("Secret", "s"): {"password": "typed"}})
    found, first = await observer.load_state()
    assert found == record
    second = await observer.save_state(StateRecord("id", fence=4), first)
    assert (await observer.load_state())[0].fence == 4
    with pytest.raises(StateConflict):
        await observer.save_state(record, first)
    assert second != first
    assert await records.management.load_state() == (record, version)
    assert (await observer.credentials("s")).password == "typed"
    with pytest.raises(TerminalError):
        await observer.credentials("other")
    pair = ("a", "b")
    for refused in (observer.purge(), observer.save_kubeconfig("x"), observer.create_pki(PKI(pair, pair, pair, pair))):
        with pytest.raises(TerminalError, match="this command is read-only"):
            await refused
    with pytest.raises(TransientError):
        await NoImages().resolve("a", "b", "amd64", PullAuth())


async def test_unsaved_data_is_merged_with_stored_data(tmp_path):
    records = Records(tmp_path, "one")
    await records.management.put("Secret", "stored", {".dockerconfigjson": '{"auths": {"a.example": {"username": "u", "password": "p"}}}'})
    typed = {
        ("Secret", "typed"): {
            ".dockerconfigjson": '{"auths": {"a.example": {"username": "x", "password": "y"}, "b.example": {"username": "v", "password": "q"}}}'
        }
    }
    observer = ReadOnlyManagement(records.management, {**typed, ("ConfigMap", "c"): {"k": "v"}})
    assert (await observer.pull_auth(["stored", "typed"])).auths == {"a.example": ("u", "p"), "b.example": ("v", "q")}
    assert await observer.text("ConfigMap", "c", "k") == "v"
