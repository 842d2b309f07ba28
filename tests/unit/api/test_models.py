"""The models as other packages use them."""

import datetime
from typing import Any

import pytest
from pydantic import ValidationError

from labkit.manifests import manifest
from sealcluster.api import Host, HostKeyPolicy, Role, SealCluster, SealClusterSpec, SSHSettings, duration, parse
from sealcluster.api.scalars import is_ipv4, is_ipv4_network
from sealcluster.api.ssh import effective_ssh

HOSTS = [
    {"name": "w1", "address": "10.0.0.4", "roles": ["worker"]},
    {"name": "m1", "address": "10.0.0.1", "nodeIP": "10.1.0.1", "roles": ["control-plane"]},
    {"name": "m2", "address": "10.0.0.2", "roles": ["registry", "control-plane"]},
]


def spec(**over: Any) -> SealClusterSpec:
    return parse(manifest({"hosts": HOSTS, **over})).spec


def test_control_plane_hosts_are_in_the_order_of_the_list() -> None:
    desired = spec()
    assert [host.name for host in desired.control_plane()] == ["m1", "m2"]


def test_ssh_settings_of_a_host_override_field_by_field() -> None:
    common = {
        "user": "ops",
        "port": 2200,
        "credentialsSecretRef": {"name": "common"},
        "hostKeys": {"policy": "TrustOnFirstUse", "knownHostsSecretRef": {"name": "common", "key": "known_hosts"}},
        "become": {"method": "Sudo"},
        "bastion": {"address": "bastion.example"},
    }
    odd = {
        **HOSTS[0],
        "port": 2222,
        "ssh": {"credentialsSecretRef": {"name": "odd"}, "hostKeys": {"policy": "Strict"}, "become": {"method": "None"}},
    }
    desired = spec(ssh=common, hosts=[odd, *HOSTS[1:]])
    own = effective_ssh(desired.ssh, desired.hosts[0].ssh, desired.hosts[0].port)
    assert (own.user, own.port) == ("ops", 2222)
    assert own.credentials_secret_ref is not None and own.credentials_secret_ref.name == "odd"
    assert own.host_keys.policy is HostKeyPolicy.STRICT
    assert own.host_keys.known_hosts_secret_ref == desired.ssh.host_keys.known_hosts_secret_ref
    assert own.become.method == "None"
    assert own.bastion == desired.ssh.bastion
    assert effective_ssh(desired.ssh, None, None) == desired.ssh


def test_absent_taints_differ_from_an_empty_list() -> None:
    assert Host.model_validate(HOSTS[0]).taints is None
    assert Host.model_validate({**HOSTS[0], "taints": []}).taints == ()


def test_models_are_frozen() -> None:
    desired = spec()
    with pytest.raises(ValidationError, match="frozen"):
        desired.paused = True  # type: ignore[misc]  # the error under test


def test_models_accept_python_names_and_dump_yaml_names() -> None:
    host = Host(name="a", address="10.0.0.1", node_ip="10.0.0.2", roles=(Role.WORKER,))
    assert host.dump() == {"name": "a", "address": "10.0.0.1", "nodeIP": "10.0.0.2", "roles": ["worker"], "env": {}, "labels": {}}
    assert Host.model_validate(host.dump()) == host


def test_dump_and_parse_round_trip() -> None:
    cluster = parse(manifest({"hosts": HOSTS, "kubeadm": {"kubelet": {"maxPods": 9}}, "rollout": {"maxUnavailable": "5%"}}))
    assert SealCluster.model_validate(cluster.dump()) == cluster


def test_other_metadata_of_the_api_server_is_ignored() -> None:
    raw = manifest()
    raw["metadata"] |= {"managedFields": [{"manager": "kubectl"}], "uid": "u", "deletionTimestamp": "2026-01-01T00:00:00Z"}
    cluster = parse(raw)
    assert (cluster.name, cluster.metadata.uid, cluster.deleting) == ("test", "u", True)


def test_a_newer_status_can_be_read() -> None:
    cluster = parse({**manifest(), "status": {"observedGeneration": 3, "invented": {"later": 1}}})
    assert cluster.status.observed_generation == 3


def test_status_starts_unobserved() -> None:
    assert parse(manifest()).status.observed_generation == -1
    assert SSHSettings().host_keys.policy is HostKeyPolicy.STRICT


@pytest.mark.parametrize(
    ("text", "days"),
    [("10y", 3650), ("2w", 14), ("30d", 30), ("12h", 0.5), ("30m", 1 / 48), ("90s", 90 / 86400)],
)
def test_durations_are_parsed(text: str, days: float) -> None:
    assert duration(text) == datetime.timedelta(days=days)


@pytest.mark.parametrize("text", ["", "10", "y", "0d", "-1d", "1.5h", "1h 30m", "10 y", "10Y", "1234567d"])
def test_other_durations_are_refused(text: str) -> None:
    with pytest.raises(ValueError, match="reading duration"):
        duration(text)


def test_only_canonical_ipv4_addresses_and_networks_are_accepted() -> None:
    assert is_ipv4("10.0.0.1")
    assert not any(map(is_ipv4, ["10.0.0", "10.0.0.256", "::1", "10.0.0.1/32", " 10.0.0.1", "010.0.0.1"]))
    assert is_ipv4_network("10.0.0.0/8")
    assert not any(map(is_ipv4_network, ["10.0.0.0", "10.0.0.1/8", "10.0.0.0/33", "::/0", "10.0.0.0/255.0.0.0"]))


def test_referenced_objects_are_listed_once() -> None:
    ssh = {
        "credentialsSecretRef": {"name": "common"},
        "hostKeys": {"knownHostsSecretRef": {"name": "keys", "key": "known_hosts"}},
        "bastion": {"address": "bastion.example", "credentialsSecretRef": {"name": "jump"}},
    }
    odd = {
        **HOSTS[0],
        "ssh": {"credentialsSecretRef": {"name": "odd"}, "hostKeys": {"knownHostsSecretRef": {"name": "keys", "key": "other"}}},
    }
    configs = [
        {"path": "etc/a", "dataFrom": {"secretKeyRef": {"name": "common", "key": "a"}}},
        {"path": "etc/b", "dataFrom": {"configMapKeyRef": {"name": "common", "key": "b"}}},
        {"path": "etc/c", "data": "c"},
    ]
    desired = spec(ssh=ssh, hosts=[odd, *HOSTS[1:]], configs=configs, pullSecretRefs=[{"name": "pull"}])
    secrets = [("Secret", name) for name in ("pull", "common", "keys", "jump", "odd")]
    assert sorted(desired.referenced_objects()) == sorted((*secrets, ("ConfigMap", "common")))
