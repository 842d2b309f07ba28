"""Which settings of etcd may change in a running cluster, also in one that an earlier release has recorded."""

import hashlib
import json

import pytest

from sealcluster.api import made_from, validate, validate_change
from sealcluster.api.kubeadm import ETCD_TUNING
from sealcluster.core.state import StateRecord
from sealcluster.core.state.kubeadm import InitRecord
from sealcluster.engine.records.state_store import immutable_values, with_accepted
from simulator.specs import spec

ETCD = "spec.kubeadm.cluster.etcd"


def with_flags(flags, control_plane=1, **more):
    return spec(control_plane, kubeadm={"cluster": {"etcd": {"local": {"extraArgs": flags}}}}, **more)


@pytest.mark.parametrize("name", ETCD_TUNING)
def test_these_flags_may_come_change_and_go_in_both_forms(name):
    specs = [spec(1), with_flags({name: "1"}), with_flags([{"name": name, "value": "2"}]), with_flags([])]
    assert all(validate_change(made_from(old), new) == [] for old in specs for new in specs)


def test_other_flags_may_not():
    (error,) = validate_change(made_from(spec(1)), with_flags({"quota-backend-bytes": "1", "data-dir": "/data"}))
    assert error.field == ETCD
    assert "only the flags quota-backend-bytes, " in str(error)


def test_a_quota_that_an_earlier_release_recorded_with_the_other_settings_may_change():
    old, new = (with_flags({"quota-backend-bytes": quota, "log-level": "warn"}) for quota in ("1000", "2000"))
    whole = hashlib.sha256(json.dumps(old.kubeadm.cluster["etcd"], sort_keys=True).encode()).hexdigest()
    made = {**made_from(old), ETCD: f"sha256:{whole}"}
    record = StateRecord("id", init=InitRecord(etcd_cluster_id="1"), made_from=made, accepted=old.dump()).migrated()
    assert with_accepted(record, old).as_stored().made_from == made, "it is left alone"
    assert validate_change(immutable_values(record), new) == []
    changed = with_accepted(record, new)
    assert (changed.accepted, validate_change(changed.made_from, new)) == (new.dump(), [])
    assert validate_change(immutable_values(record), with_flags({"quota-backend-bytes": "1000"})) != []


@pytest.mark.parametrize(
    ("urls", "more", "says"),
    [
        ("http://0.0.0.0:2381", {"endpoint": {"address": "10.0.0.100"}}, ""),
        ("http://127.0.0.1:9379", {}, ""),
        ("http://127.0.0.1:9379", {"endpoint": {"address": "10.0.0.100"}}, "must include http://127.0.0.1:2381"),
        ("https://0.0.0.0:2381", {}, "must begin with http://"),
        ("https://0.0.0.0:9979,http://127.0.0.1:2381", {"endpoint": {"address": "10.0.0.100"}}, "must begin with http://"),
        ("http://127.0.0.1:2381,https://0.0.0.0:9979", {}, ""),
        ("http://127.0.0.1:2381,http://10.0.0.11:2381", {}, "only one can have 10.0.0.11"),
    ],
)
def test_a_metrics_address_must_fit_all_hosts_and_the_kubelets_probe(urls, more, says):
    errors = [str(error) for error in validate(with_flags({"listen-metrics-urls": urls}, 3, **more))]
    assert [says in error for error in errors] == ([True] if says else [])


def test_metrics_may_demand_a_certificate_if_patches_can_replace_the_probes():
    etcd = {"local": {"extraArgs": {"listen-metrics-urls": "https://0.0.0.0:2381"}}}
    assert validate(spec(1, kubeadm={"cluster": {"etcd": etcd}, "init": {"patches": {"directory": "/etc/patches"}}})) == []
