"""What the record of an earlier release gets when it is read, and when that is stored."""

import hashlib
import json
from dataclasses import replace

import pytest

from labkit.manifests import ROOT
from sealcluster.api import made_from, validate_change
from sealcluster.core.state import StateRecord
from sealcluster.core.state.add_ons import GuestRecord, NetworkRecord
from sealcluster.core.state.codec import parse
from sealcluster.core.state.kubeadm import InitRecord
from sealcluster.engine.records.state_store import with_accepted
from simulator import specs
from tables import table

FLANNEL = {"name": "flannel", "ref": "flannel:v0.28.11"}
ETCD = {"local": {"extraArgs": {"quota-backend-bytes": "1000", "log-level": "warn"}}}
WHOLE_ETCD = {"spec.kubeadm.cluster.etcd": "sha256:" + hashlib.sha256(json.dumps(ETCD, sort_keys=True).encode()).hexdigest()}
NETWORKS = {"flannel": NetworkRecord(FLANNEL["ref"])}


def edited(spec, **fields):
    return type(spec).model_validate(spec.dump() | fields)


ROOTFS = specs.spec(1).dump()["images"][0]
SPEC = edited(specs.spec(1), images=[ROOTFS, FLANNEL], kubeadm={"cluster": {"etcd": ETCD}})
MADE = made_from(SPEC)
OLD = StateRecord(
    "id", init=InitRecord(etcd_cluster_id="1"), accepted=SPEC.dump(), made_from=MADE | WHOLE_ETCD, guests={"flannel": GuestRecord("d", 0)}
)


def read(record):
    return StateRecord.loads(record.dumps())


def written(record):
    """Returns the two fields as a release without the migration reads them."""
    found = parse(StateRecord, json.loads(record.dumps()))
    return found.made_from, found.pod_networks


@table(
    "fields, made, networks",
    {
        "both are derived": ({}, MADE, NETWORKS),
        "nothing was recorded of the creation": ({"made_from": {}}, MADE, NETWORKS),
        "nor of a cluster that is being rebuilt": ({"made_from": {}, "init": InitRecord(), "rebuild": "x"}, MADE, NETWORKS),
        "the cluster does not exist yet": ({"made_from": {}, "init": InitRecord()}, {}, NETWORKS),
        "the network was never applied": ({"guests": {"shop": GuestRecord("d", 0)}}, MADE, {}),
        "another network is on record": ({"pod_networks": {"net": NetworkRecord("r")}}, MADE, {"net": NetworkRecord("r")}),
        "no spec is on record": ({"accepted": {}}, OLD.made_from, {}),
        "a later release has accepted the spec": ({"accepted": SPEC.dump() | {"later": True}}, OLD.made_from, {}),
    },
)
def test_a_record_is_completed_from_its_accepted_spec(fields, made, networks):
    found = read(replace(OLD, **fields))
    assert (found.made_from, found.pod_networks) == (made, networks)


MORE_QUOTA = {"cluster": {"etcd": {"local": {"extraArgs": {"quota-backend-bytes": "2000", "log-level": "warn"}}}}}
APPLIED = {"flannel": NetworkRecord(FLANNEL["ref"], "settings")}


@table(
    "change, stored",
    {
        "an operator takes it up": (lambda record: with_accepted(replace(record, fence=9), SPEC), (OLD.made_from, {})),
        "another field is edited": (lambda record: with_accepted(record, edited(SPEC, env={"A": "b"})), (OLD.made_from, {})),
        "the network's entry is deleted": (lambda record: with_accepted(record, edited(SPEC, images=[ROOTFS])), (OLD.made_from, NETWORKS)),
        "the quota changes": (lambda record: with_accepted(record, edited(SPEC, kubeadm=MORE_QUOTA)), (MADE, {})),
        "the network is applied again": (lambda record: replace(record, pod_networks=APPLIED), (OLD.made_from, APPLIED)),
    },
)
def test_what_was_derived_is_stored_only_when_it_could_not_be_derived_again(change, stored):
    record = change(read(OLD))
    assert written(record) == stored
    assert read(record) == record


def test_a_record_without_a_spec_is_completed_when_it_accepts_one():
    assert with_accepted(read(replace(OLD, accepted={})), SPEC).pod_networks == NETWORKS


@pytest.mark.parametrize("path", sorted(ROOT.glob("tests/golden/*/**/state.json")), ids=lambda path: "/".join(path.parts[-5:-1]))
def test_the_migration_changes_no_text_that_a_release_has_stored(path):
    record = StateRecord.loads(path.read_text())
    stored, again = json.loads(path.read_text()), json.loads(record.dumps())
    assert [again.get(name) for name in ("made_from", "pod_networks")] == [stored.get(name) for name in ("made_from", "pod_networks")]


def test_the_flags_of_init_may_change_although_an_earlier_release_has_recorded_them():
    init = {"nodeRegistration": {"kubeletExtraArgs": {"v": "2"}}, "skipPhases": ["preflight"]}
    spec = edited(SPEC, kubeadm={"init": init})
    whole = {"spec.kubeadm.init": "sha256:" + hashlib.sha256(json.dumps(init, sort_keys=True).encode()).hexdigest()}
    old = replace(OLD, accepted=spec.dump(), made_from=made_from(spec) | whole)
    assert written(with_accepted(read(old), spec))[0] == old.made_from
    without_flags = edited(SPEC, kubeadm={"init": {"skipPhases": ["preflight"]}})
    record = read(with_accepted(read(old), without_flags))
    assert (record.accepted, validate_change(record.made_from, without_flags)) == (without_flags.dump(), [])
    assert validate_change(record.made_from, edited(SPEC, kubeadm={}))
