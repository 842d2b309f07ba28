"""Serialization and changes of the state record."""

import json
from dataclasses import MISSING, fields, replace
from typing import get_args, get_type_hints

import pytest
from hypothesis import given
from hypothesis import strategies as st

from sealcluster.core.disruption.drain_purpose import Purpose, drained_for
from sealcluster.core.images.image_records import recorded
from sealcluster.core.images.resolved import ImageInfo
from sealcluster.core.requests import ROTATIONS, with_served
from sealcluster.core.state import FORMAT, StateRecord
from sealcluster.core.state.add_ons import GuestRecord
from sealcluster.core.state.codec import Record, stored_fields
from sealcluster.core.state.etcd import Pending
from sealcluster.core.state.hosts import FirstKey, InventoryEntry
from sealcluster.core.state.images import ImageRecord
from sealcluster.core.state.kubeadm import InitRecord
from unit.properties.strategies import quick

FULL = StateRecord(
    "c0ffee",
    fence=7,
    holder="me",
    init=InitRecord(2, "m1", "e7cd", "sha256:1"),
    inventory={
        "m1": InventoryEntry(
            "m1", "10.0.0.1", 22, ("control-plane", "registry"), "id", "ssh-ed25519 AAAA", clean=("clean.sh",), clean_env={"a": "b"}
        )
    },
    guests={"cni": GuestRecord("d", 0, "m1", 1.0)},
    rootfs={"amd64": "sha256:2"},
    images={"cni": ImageRecord("registry.example/cni:v1", {"amd64": "sha256:3"})},
    version="v1.34.4",
    made_from={"spec.network.podSubnet": "100.64.0.0/10"},
    pki_created=True,
    changing="m3",
)


def test_serialization_round_trip():
    assert StateRecord.loads(FULL.dumps()) == FULL
    assert StateRecord.loads(StateRecord("x").dumps()) == StateRecord("x")


@pytest.mark.parametrize("field", ["changing", "first_keys", "bastion_keys", "pki_created", "made_from", "accepted", "images"])
def test_a_record_of_an_older_release_without_the_field_is_read(field):
    older = {name: value for name, value in json.loads(FULL.dumps()).items() if name != field}
    assert getattr(StateRecord.loads(json.dumps(older)), field) == getattr(StateRecord("x"), field)


NESTED = {"inventory": "m1", "guests": "cni", "images": "cni", "first_keys": "w1", "init": "", "restore": "", "": ""}
"""Fields that hold records, and an entry if they hold several. The empty name stands for the state record itself."""

values = st.recursive(
    st.none() | st.booleans() | st.integers() | st.text(), lambda part: st.lists(part) | st.dictionaries(st.text(), part), max_leaves=5
)
later = st.dictionaries(st.text().map("new-{}".format) | st.just("unknown"), values, max_size=3)


@quick
@given(st.fixed_dictionaries(dict.fromkeys(NESTED, later)))
def test_fields_of_a_later_release_survive_a_rollback(added):
    def records(data):
        """The stored records, by the name of their field."""
        return {name: data if not name else data[name][entry] if entry else data[name] for name, entry in NESTED.items()}

    written = json.loads(replace(FULL, first_keys={"w1": FirstKey("10.0.0.9", 22, "key")}).dumps())
    for name, record in records(written).items():
        record.update(added[name])
    read = StateRecord.loads(json.dumps(written))
    changed = read.with_host(replace(read.inventory["m1"], leaving=True))
    image = ImageInfo("registry.example/cni:v1", "cni", "sha256:4", "arm64", "application")
    changed = replace(changed, images={**read.images, "cni": recorded(read.images["cni"], image, "arm64")})
    changed = replace(changed, fence=8, init=replace(changed.init, attempt=3))
    for name, record in records(json.loads(changed.dumps())).items():
        assert {key: record[key] for key in added[name]} == added[name]


def records_in(kind):
    """Yield every class of record that this type is or contains."""
    is_record = Record in getattr(kind, "__bases__", ())
    if is_record:
        yield kind
    for part in get_type_hints(kind).values() if is_record else get_args(kind):
        yield from records_in(part)


RECORDS = {kind.__name__: kind for kind in records_in(StateRecord)}
ALWAYS_STORED = {
    "BmcRecord": 4,
    "DataRecord": 4,
    "EncryptionRecord": 2,
    "FirstKey": 3,
    "FlagCheck": 3,
    "GuestRecord": 6,
    "ImageRecord": 5,
    "InitRecord": 4,
    "InventoryEntry": 17,
    "LostClaim": 3,
    "MovedRecord": 4,
    "MovedWorkload": 7,
    "NetworkRecord": 2,
    "Outage": 10,
    "RanRecord": 4,
    "Refusal": 3,
    "RemovedMachine": 2,
    "RestoreRecord": 8,
    "RotationRecord": 3,
    "Setback": 5,
    "StateRecord": 41,
    "Treatment": 6,
    "UnlistedLoss": 1,
}
"""How many fields each record has without the marker. The numbers change only for the required fields of a new record."""


def stored_when_empty(kind):
    return stored_fields(kind(**{each.name: "" for each in fields(kind) if each.name != "unknown"})).keys()


@pytest.mark.parametrize("name", RECORDS)
def test_a_new_field_is_marked_stored_if_set(name):
    assert len(stored_when_empty(RECORDS[name])) == ALWAYS_STORED.get(name, 0), "give the new field the type StoredIfSet[...]"


@pytest.mark.parametrize("name", RECORDS)
def test_a_field_that_is_left_out_when_empty_is_read_as_empty(name):
    kind = RECORDS[name]
    defaults = {each.name: each.default if each.default_factory is MISSING else each.default_factory() for each in fields(kind)}
    not_empty = {field for field, default in defaults.items() if default is not MISSING and default}
    assert not_empty <= stored_when_empty(kind)


def test_the_order_is_stable():
    assert FULL.dumps() == StateRecord.loads(FULL.dumps()).dumps()


def test_a_newer_format_is_refused():
    newer = json.dumps({**json.loads(FULL.dumps()), "format": FORMAT + 1})
    with pytest.raises(ValueError, match="newer release"):
        StateRecord.loads(newer)


@pytest.mark.parametrize("text", ["[]", "{}", '{"cluster_id": 5}', "null"])
def test_invalid_text_is_refused(text):
    with pytest.raises(ValueError, match="not a SealCluster state record"):
        StateRecord.loads(text)


def test_adding_and_removing_a_host_keeps_the_others():
    entry = InventoryEntry("m2", "10.0.0.2", 22, ("control-plane",), "id2", "")
    assert FULL.with_host(entry).without_host("m2") == FULL
    assert set(FULL.with_host(entry).inventory) == {"m1", "m2"}


def test_releasing_a_host_ends_its_etcd_change():
    entry = InventoryEntry("m3", "10.0.0.3", 22, ("control-plane",), "id3", "")
    assert FULL.with_host(entry).changing == "m3"
    assert FULL.with_host(entry).without_host("m3").changing == ""


@pytest.mark.parametrize(("drained", "is_update"), [("", False), ("maintenance", False), ("a boot ID", True)])
def test_only_a_boot_id_marks_a_drain_for_an_update(drained, is_update):
    assert (drained_for(replace(FULL.inventory["m1"], drained=drained)) is Purpose.UPDATE) is is_update


@pytest.mark.parametrize("annotation", ROTATIONS)
def test_a_rebuild_withdraws_the_former_cas_of_its_snapshot_after_any_rotation(annotation):
    state = StateRecord("cluster")
    assert Pending.VERSION not in state.without_control_plane("digest").restore.pending
    assert Pending.VERSION in with_served(state, annotation, "1").without_control_plane("digest").restore.pending
