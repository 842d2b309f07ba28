"""Draws edits of a spec from its models. Each field has values, from its type or from `VALUES`, or a reason in `UNVARIED`."""

from __future__ import annotations

import copy
import random
from collections.abc import Iterator, Mapping, Sequence
from enum import Enum
from functools import cache
from typing import Any, NamedTuple, get_args, get_origin

from pydantic import ValidationError

from sealcluster.api import SealClusterSpec
from sealcluster.api.base import ApiModel, Immutable
from sealcluster.api.validation.spec import validate
from simulator import add_ons, specs
from simulator.model import bmcs
from simulator.model.images import HELLO, NEWER

PATCH = "registry.example/motd:v1"
"""A patch of the root file system with a template that shows the variable GREETING."""


class Change(NamedTuple):
    """A value for one field. A path that ends with `[]` adds an entry to that list."""

    path: str
    value: Any
    entry: str = ""
    """The name of the host or image to change."""


class Of(NamedTuple):
    """A value that suits only the host or image with this name."""

    entry: str
    value: Any


def _key(name: str, key: str = "text") -> dict[str, str]:
    return {"name": name, "key": key}


_KUBELET_FLAGS = [{"nodeRegistration": {"kubeletExtraArgs": flags}} for flags in ({"v": "2"}, {"max-pods": "90"})]


def _flags(component: str, **flags: str) -> dict[str, Any]:
    return {component: {"extraArgs": {name.replace("_", "-"): value for name, value in flags.items()}}}


def _sources(*names: str) -> list[dict[str, Any]]:
    return [{"secretKeyRef": _key(name)} for name in names]


_ENV = [{"GREETING": "hi"}, {"GREETING": "ho", "OTHER": "1"}]
_RECIPIENTS = ["age1" + "q" * 58]

VALUES: Mapping[str, Sequence[Any]] = {
    "images[]": [{"name": "hello", "ref": HELLO}, {"name": "motd", "ref": PATCH}],
    "images[].ref": [Of("kubernetes", NEWER), *(Of(name, add_ons.entry(name, "v2")["ref"]) for name in add_ons.NAMES)],
    "images[].env": _ENV,
    "images[].args": [Of("cni", ["bash install.sh", "true"])],
    "images[].podNetwork": [Of("cni", True)],
    "images[].values": [Of(name, {"greeting": greeting}) for name in add_ons.NAMES for greeting in ("hi", "ho")],
    "images[].valuesFrom[]": [Of(name, source) for name in add_ons.NAMES for source in _sources("greeting")],
    "images[].mode": [Of(name, "Manage") for name in add_ons.NAMES],
    "images[].takeOver": [Of("shop", "Objects"), Of("blog", "All")],
    "images[].deleteHooks": [Of("blog", "Run"), Of("blog", "Skip")],
    "pullSecretRefs[]": [{"name": "pull"}],
    "hosts[]": [specs.host("w2", 22, "worker"), specs.host("m4", 4, "control-plane")],
    "hosts[].name": [Of("w1", "w9")],
    "hosts[].roles": [
        Of("w1", ["worker", "registry"]),
        Of("m1", ["control-plane", "registry"]),
        Of("m1", ["control-plane", "worker"]),
        Of("w1", ["control-plane"]),
    ],
    "hosts[].env": _ENV,
    "hosts[].labels": [{"zone": "a"}, {"zone": "b", "disk": "ssd"}],
    "hosts[].taints": [[], [{"key": "dedicated", "effect": "PreferNoSchedule"}]],
    "hosts[].taints[].key": ["gpu"],
    "hosts[].taints[].value": ["a", "b"],
    "hosts[].kubelet": [{"maxPods": 50}, {"maxPods": 60, "imageGCHighThresholdPercent": 90}],
    "hosts[].bmc": [Of(name, bmcs.entry(name)) for name in ("m1", "w1")],
    "env": _ENV,
    "hostScripts[].name": ["renamed"],
    "hostScripts[].hostSelector": [{"gpu": "yes"}],
    "hostScripts[].script": ["echo edited", "touch /run/sealcluster-reboot"],
    "hostScripts[].env": [{"DEVICE": "/dev/sdb"}],
    "hostScripts[].timeout": ["5m"],
    "hostScripts[]": [{"name": "referenced", "scriptFrom": {"configMapKeyRef": _key("task")}}],
    "configs[].path": ["etc/model.conf", "etc/own.conf", "cri/registry"],
    "configs[].match": ["kubernetes"],
    "configs[].data": ["b: 2\n", "c: 3\n"],
    "configs[]": [{"path": "etc/secret.conf", "match": "kubernetes", "dataFrom": source} for source in _sources("config")],
    "network.podSubnet": ["100.64.0.0/12"],
    "network.serviceSubnet": ["10.97.0.0/22"],
    "network.dnsDomain": ["other.local"],
    "endpoint.host": ["k8s.example", "10.0.0.202"],  # neither answers: one that did would stay published by design
    "endpoint.domain": ["api.example"],
    "endpoint.vip": ["10.103.97.3"],
    "endpoint.address": ["10.0.0.200", "10.0.0.201"],
    "endpoint.loadBalancer": ["lvscare", "haproxy"],  # External needs a load balancer, as in tests/sim/network/test_endpoint_host.py
    "endpoint.loadBalancerImage": ["sealos.hub:5000/labring/lvscare:v4.3.7"],
    "registry.pullPort": [5443],
    "registries[].name": ["quay.io"],
    "registries[].credentialsSecretRef": [{"name": "registry"}],
    "registries[].caFrom": [{"secretKeyRef": _key("public", "authority")}],
    "registries[].mirrors[].url": ["https://other.example/project"],
    "registries[].mirrors[].credentialsSecretRef": [{"name": "mirror"}],
    "registries[].mirrors[].caFrom": [{"secretKeyRef": _key("public", "authority")}],
    "kubeadm.cluster": [
        _flags("apiServer", event_ttl="2h"),
        _flags("controllerManager", terminated_pod_gc_threshold="100"),
        {"etcd": _flags("local", heartbeat_interval="200", election_timeout="2000")},
        {"etcd": _flags("local", quota_backend_bytes="4294967296")},
        {"etcd": {"local": {"serverCertSANs": ["etcd.example"]}}},
        {"apiServer": {"certSANs": ["kubeadm.example"]}},
    ],
    "kubeadm.init": _KUBELET_FLAGS,
    "kubeadm.join": [{"nodeRegistration": {"ignorePreflightErrors": ["Mem"]}}, *_KUBELET_FLAGS],
    "kubeadm.kubelet": [{"maxPods": 200}, {"serializeImagePulls": False}, {"serverTLSBootstrap": True}, {"clusterDNS": ["169.254.20.10"]}],
    "kubeadm.kubeProxy": [{"metricsBindAddress": "0.0.0.0:10249"}],
    "apiServer.authenticationFrom": _sources("authentication"),
    "apiServer.auditPolicyFrom": _sources("audit"),
    "apiServer.admissionFrom": _sources("admission"),
    "certificates.validity": ["1y", "2y"],
    "certificates.caValidity": ["50y"],
    "certificates.extraSANs": [["a.example"], ["b.example", "192.0.2.1"]],
    "etcd.snapshots.interval": ["12h"],
    "etcd.snapshots.keep": [1, 9],
    "etcd.automaticBackups": [False, True],
    "etcd.backup.endpoint": ["https://other.example.com"],
    "etcd.backup.bucket": ["others"],
    "etcd.backup.prefix": ["clusters"],
    "etcd.backup.region": ["eu-west-1"],
    "etcd.backup.credentialsSecretRef": [{"name": "s3"}],
    "etcd.backup.caSecretRef": [_key("public", "authority")],
    "etcd.backup.recipients": [[*_RECIPIENTS, "age1" + "p" * 58]],
    "etcd.backup.keep": [2],
    "etcd.backup.maxAge": ["7d"],
    "rollout.maxUnavailable": [2, "50%"],
    "rollout.drain.timeout": ["1m"],
    "rollout.windows[].schedule": ["*/5 * * * *"],
    "rollout.windows[].duration": ["2h"],
    "rollout.windows[].timeZone": ["Europe/Berlin"],
    "rollout.task.configMapKeyRef": [_key("task")],
    "rollout.task.timeout": ["5m"],
    "rollout.removalApproval": ["Never"],
    "rollout.hold": [{"gpu": "yes"}],
    "rollout.removalPeriod": ["1h"],
    "hostRepair.after": ["5m"],
    "hostRepair.rebuild": [True],
}
"""Values by path. Booleans and enumerations need no entry. Values for a whole section stand for its fields."""

SECTIONS: Mapping[str, Mapping[str, Any]] = {
    "hosts[].taints[]": {"key": "dedicated", "effect": "PreferNoSchedule"},
    "hostScripts[]": {"name": "own", "script": "true"},
    "configs[]": {"path": "etc/own.conf", "match": "kubernetes", "data": "a: 1\n"},
    "registries[]": {"name": "git.example"},
    "registries[].mirrors[]": {"url": "https://mirror.example"},
    "etcd.backup": {
        "endpoint": "https://s3.example.com",
        "bucket": "backups",
        "recipients": _RECIPIENTS,
        "credentialsSecretRef": {"name": "s3"},
    },
    "rollout.windows[]": {"schedule": "* * * * *", "duration": "1h"},
    "rollout.task": {"configMapKeyRef": _key("task")},
}
"""The required fields with which a section begins when one of its fields is set."""

_ACCESS = "it only says how hosts are reached"
_MOVES = "the machine must move too, as in tests/sim/network"

UNVARIED: Mapping[str, str] = {
    "adopt": "it needs a cluster of another tool, as in adopted_clusters.py",
    "images[].name": "another name is another add-on, and needs consent, as in entry_edits.py",
    **dict.fromkeys((f"certificates.{name}SecretRef" for name in ("ca", "etcd", "proxy")), "an edit takes effect only with a rotation"),
    "images[].recipe": "only built-in images have one",
    "images[].minimumVersions": "only the built-in Kubernetes has them, as in test_minimum_versions.py",
    "images[].intermediateRefs": "it names the path itself",
    "images[].chart": "it only says how an image is packed, which the simulation does not run",
    "hosts[].address": _MOVES,
    "hosts[].nodeIP": _MOVES,
    "hosts[].nodeIPv6": _MOVES,
    "hosts[].forwarded": _ACCESS,
    "hosts[].port": _ACCESS,
    "hosts[].ssh": _ACCESS,
    "hosts[].maintenance": "such a host is left as it is, and does not join a new cluster",
    "ssh": _ACCESS,
    "hostScripts[].scriptFrom": "it excludes script, so the values of hostScripts[] have it",
    "configs[].dataFrom": "it excludes data, so the values of configs[] have it",
    "network.podSubnetIPv6": "it is immutable, and needs machines with IPv6",
    "network.serviceSubnetIPv6": "it is immutable, and needs machines with IPv6",
    "endpoint.port": "it is immutable, and the model's API servers have one port",
    "registry.domain": "it is immutable, and the model's images name one registry",
    "registry.port": "it is immutable, and the model's images name one registry",
    "rollout.gates": "they only delay drains, and need objects, as in tests/sim/storage",
    "rollout.topologyKey": "it only orders drains, and needs a label on every worker, as in tests/sim/storage",
    "rollout.approval": "it only delays updates; paths.py withholds an approval as one of its obstacles",
    "paused": "it only delays changes",
}
"""Why a field, or every field of a section, gets no values."""


class Field(NamedTuple):
    """A field of the spec that is no section."""

    path: str
    own_values: tuple[Any, ...]
    """All values of a boolean or an enumeration."""
    is_immutable: bool


def fields(model: type[ApiModel] = SealClusterSpec, prefix: str = "") -> Iterator[Field]:
    """Yield the fields of the model and of its sections. In a path, `[]` follows a list of sections."""
    for info in model.model_fields.values():
        path, types = f"{prefix}{info.alias}", list(_types(info.annotation))
        is_list = any(get_origin(each) is tuple for each in types)
        classes = [each for each in types if isinstance(each, type)]
        if section := next((each for each in classes if issubclass(each, ApiModel)), None):
            yield from fields(section, f"{path}[]." if is_list else f"{path}.")
            continue
        own: list[Any] = [member.value for each in classes if issubclass(each, Enum) for member in each]
        own += [True, False] if bool in classes else []
        yield Field(path, () if is_list else tuple(own), any(isinstance(mark, Immutable) for mark in info.metadata))


def _types(annotation: Any) -> Iterator[Any]:
    yield annotation
    for argument in get_args(annotation):
        yield from _types(argument)


def is_within(path: str, section: str) -> bool:
    """Return True if the path is that of this section, or of a field in it."""
    return path == section or path.startswith((f"{section}.", f"{section}[]"))


def unlisted(model: type[ApiModel] = SealClusterSpec) -> list[str]:
    """Return the fields that get no values and have no reason for that."""
    # A new field of an entry or a section must be listed itself, although whole ones are drawn too.
    wholes = VALUES.keys() - {"images[]", "hosts[]", "hosts[].taints", "configs[]", "hostScripts[]"}
    known = (*wholes, *UNVARIED)
    return [field.path for field in fields(model) if not field.own_values and not any(is_within(field.path, each) for each in known)]


@cache
def choices() -> Mapping[str, Sequence[Any]]:
    """Return the values of every field that is varied, by path."""
    listed = (*VALUES, *UNVARIED)
    by_type = {field.path: field.own_values for field in fields() if not any(is_within(field.path, each) for each in listed)}
    return {**by_type, "hosts[].taints[].effect": ("PreferNoSchedule",), **VALUES}


def immutable_paths() -> frozenset[str]:
    """Return the paths of the fields that only a new cluster can set."""
    return frozenset(field.path for field in fields() if field.is_immutable)


def edited(spec: SealClusterSpec, changes: Sequence[Change]) -> SealClusterSpec:
    """Return the spec with these changes. Raises ValidationError if its models refuse them."""
    document = spec.dump()
    # A host is renamed last, because the other changes find it by its name.
    for change in sorted(changes, key=lambda change: change.path == "hosts[].name"):
        _set(document, change)
    return SealClusterSpec.model_validate(document)


def _set(document: dict[str, Any], change: Change) -> None:
    *parents, last = change.path.split(".")
    for depth, name in enumerate(parents, 1):
        first = copy.deepcopy(dict(SECTIONS.get(".".join(parents[:depth]), {})))
        if name in ("hosts[]", "images[]"):
            document = next(entry for entry in document[name[:-2]] if entry["name"] == change.entry)
        elif name.endswith("[]"):
            document[name[:-2]] = document.get(name[:-2]) or [first]
            document = document[name[:-2]][0]
        else:
            document = document.setdefault(name, first)
    value = copy.deepcopy(change.value)
    if last.endswith("[]"):
        document.setdefault(last[:-2], []).append(value)
    else:
        document[last] = value


def draw(rng: random.Random, spec: SealClusterSpec, paths: Sequence[str]) -> list[Change]:
    """Return a change for each of these paths, except for those that would make the spec invalid."""
    names = {"hosts[]": [host.name for host in spec.hosts], "images[]": [image.name for image in spec.images]}
    changes: list[Change] = []
    for path in paths:
        value = rng.choice(choices()[path])
        entry = rng.choice(names.get(path.partition(".")[0], [""]) if "." in path else [""])
        change = Change(path, value.value, value.entry) if isinstance(value, Of) else Change(path, value, entry)
        if is_valid(spec, [*changes, change]):
            changes.append(change)
    return changes


def is_valid(spec: SealClusterSpec, changes: Sequence[Change]) -> bool:
    """Return True if a new cluster would accept the spec with these changes."""
    try:
        return not validate(edited(spec, changes))
    except ValidationError:
        return False
