"""Immutable fields of the spec: records their values when a cluster is created, and refuses later changes.

The API server refuses changes of fields marked `Immutable` too, but not for the CLI, nor after a SealCluster was deleted and created again.
Every field may change until the first host is touched, and kubeadm documents until `kubeadm init` has succeeded.
"""

import hashlib
import json
from collections.abc import Iterator, Mapping
from typing import Any, NamedTuple

from sealcluster.api.base import ApiModel, Immutable
from sealcluster.api.conditions import Reason
from sealcluster.api.field_errors import FieldError
from sealcluster.api.kubeadm import ETCD_TUNING, normalised
from sealcluster.api.spec import SealClusterSpec

SETTINGS = ("spec.kubeadm.cluster", "spec.kubeadm.kubelet", "spec.kubeadm.kubeProxy", "spec.network.proxyMode")
"""Fields that the cluster keeps in its own configuration. A change is rolled out to every host, so `made_from` records their values too."""
_UNSET = "nothing"
"""Value of an optional field that is not set. It is not recorded."""
OPTIONAL = ("spec.network.podSubnetIPv6", "spec.network.serviceSubnetIPv6")
"""Immutable fields that a spec may lack."""
INHERITED = ("spec.network.podSubnet", "spec.network.serviceSubnet")
"""Immutable fields whose absence means the recorded value."""
_ADOPT = "spec.adopt"
"""Only adopted clusters have this path on record."""
CONVERTED = {_ADOPT: "converted"}
"""What is on record from the start of the conversion on."""
_CERTIFICATE_NAMES = (("etcd", "local", "serverCertSANs"), ("etcd", "local", "peerCertSANs"))
"""Fields of etcd's settings that may change: only certificates contain their values, and those are issued again."""
_ETCD = "spec.kubeadm.cluster.etcd"
_INIT = "spec.kubeadm.init"
_CHANGEABLE_IN_INIT = (("apiVersion",), ("kind",), ("nodeRegistration", "kubeletExtraArgs"), ("patches",))
_FIXED_FLAGS = ("advertise-address", "secure-port", "etcd-prefix")
"""Flags of the API server that would move it, or its data, away from where the joined hosts expect them."""


class _Field(NamedTuple):
    """An immutable field with its value as text."""

    path: str
    value: str
    why: str


def made_from(spec: SealClusterSpec) -> dict[str, str]:
    """Returns the values of the immutable fields and of `SETTINGS` by path. Documents are replaced by their digests, which are short and reveal
    nothing."""
    return built_into_hosts(spec) | {field.path: field.value for field in _documents(spec)} | settings(spec)


def settings(spec: SealClusterSpec) -> dict[str, str]:
    """Returns the values of `SETTINGS` by path."""
    documents = {f"spec.kubeadm.{name}": _digest(document) for name, document in spec.kubeadm.dump().items()}
    values = documents | {"spec.network.proxyMode": str(spec.network.proxy_mode)}
    return {path: values[path] for path in SETTINGS}


def built_into_hosts(spec: SealClusterSpec) -> dict[str, str]:
    """Returns the part of `made_from` that is built into hosts before `kubeadm init`."""
    return {field.path: field.value for field in _marked(spec, "spec") if field.value != _UNSET} | ({_ADOPT: "True"} if spec.adopt else {})


def validate_change(made: Mapping[str, str], spec: SealClusterSpec) -> list[FieldError]:
    """Returns an error for each immutable field that differs from `made`, the recorded result of `made_from`.

    A field that `made` lacks was not immutable in the release that recorded it, so it may have any value, unless it is optional.
    """
    made = {**dict.fromkeys(OPTIONAL, _UNSET), **without_changeable_parts(made, spec)} if made else made
    fields = [
        FieldError(path, f"cannot be changed from {made[path]} to {value}: {why}", Reason.IMMUTABLE_FIELD)
        for path, value, why in _marked(spec, "spec")
        if made.get(path, value) != value and not (path in INHERITED and value == _UNSET)
    ]
    documents = [
        FieldError(path, f"cannot be changed once the cluster is initialised: {why}", Reason.IMMUTABLE_FIELD)
        for path, value, why in _documents(spec)
        if made.get(path, "" if made.get(path.rpartition(".")[0]) == "" else value) != value
    ]
    return [*fields, *documents, *_adoption_errors(made, spec)]


def without_changeable_parts(made: Mapping[str, str], spec: SealClusterSpec) -> Mapping[str, str]:
    """Returns `made` as this release records it, if an earlier one has recorded this spec's `init` or etcd with the parts that may change."""
    if made.get(_INIT) == _digest(spec.kubeadm.init):
        made = {**made, _INIT: _digest(_fixed_in_init(spec.kubeadm.init))}
    if made.get(_ETCD) != _digest(_without_certificate_names(spec.kubeadm.cluster).get("etcd") or {}):
        return made
    return {**made, _ETCD: _digest(_fixed_in_etcd(spec.kubeadm.cluster))}


def _adoption_errors(made: Mapping[str, str], spec: SealClusterSpec) -> Iterator[FieldError]:
    if made and _ADOPT not in made and spec.adopt:
        yield FieldError(_ADOPT, "cannot be set: SealCluster has made this cluster; remove it", Reason.IMMUTABLE_FIELD)
    if spec.images or _ADOPT not in made:
        return
    if CONVERTED.items() <= made.items():
        yield FieldError("spec.images", "cannot be removed once the conversion has begun: restore them", Reason.IMMUTABLE_FIELD)
    for path, value in settings(spec).items():
        if made.get(path, value) != value:
            yield FieldError(path, "can change only together with spec.images: restore the previous value", Reason.IMMUTABLE_FIELD)


def _marked(model: ApiModel, path: str) -> Iterator[_Field]:
    """Yields the fields marked `Immutable`."""
    for name, info in type(model).model_fields.items():
        value, field = getattr(model, name), f"{path}.{info.alias}"
        marks = [mark for mark in info.metadata if isinstance(mark, Immutable)]
        if marks:
            yield _Field(field, _UNSET if value is None else str(value), f"{marks[0].why}; restore the previous value")
        elif isinstance(value, ApiModel):
            yield from _marked(value, field)


def _documents(spec: SealClusterSpec) -> Iterator[_Field]:
    """Yields the parts of kubeadm documents that only `kubeadm init` uses. Early releases recorded etcd's settings with the whole document."""
    why = "restore the previous document; only nodeRegistration.kubeletExtraArgs and patches may change"
    yield _Field(_INIT, _digest(_fixed_in_init(spec.kubeadm.init)), why)
    yield _Field(
        _ETCD,
        _digest(_fixed_in_etcd(spec.kubeadm.cluster)),
        f"restore the previous settings; only the flags {', '.join(ETCD_TUNING)} may change",
    )
    flags = spec.kubeadm.api_server_flags
    yield _Field(
        "spec.kubeadm.cluster.apiServer.extraArgs",
        _digest({name: flags[name] for name in _FIXED_FLAGS if name in flags}),
        f"restore the previous values of {', '.join(_FIXED_FLAGS)}; other flags may change",
    )


def _fixed_in_init(init: Mapping[str, Any]) -> Mapping[str, Any]:
    """Returns the part of an InitConfiguration that may not change."""
    for path in _CHANGEABLE_IN_INIT:
        init = _without(init, path)
    return init


def _fixed_in_etcd(cluster: Mapping[str, Any]) -> Any:
    """Returns the settings of etcd in a ClusterConfiguration that may not change."""
    etcd = _without_certificate_names(cluster).get("etcd") or {}
    local = etcd.get("local") if isinstance(etcd, Mapping) else None
    flags = local.get("extraArgs") if isinstance(local, Mapping) else None
    kept: object
    if isinstance(flags, Mapping):
        kept = {name: value for name, value in flags.items() if name not in ETCD_TUNING}
    elif isinstance(flags, list):
        kept = [flag for flag in flags if not isinstance(flag, Mapping) or flag.get("name") not in ETCD_TUNING]
    else:
        return etcd
    return {**etcd, "local": {**etcd["local"], "extraArgs": kept}} if kept else _without(etcd, ("local", "extraArgs"))


def _without_certificate_names(document: Mapping[str, Any]) -> Mapping[str, Any]:
    for path in _CERTIFICATE_NAMES:
        document = _without(document, path)
    return document


def _without(document: Mapping[str, Any], path: tuple[str, ...]) -> Mapping[str, Any]:
    """Returns a copy without this field, and without sections that held nothing else."""
    name, *rest = path
    left = {key: value for key, value in document.items() if key != name}
    section = document.get(name)
    if rest and isinstance(section, Mapping):
        section = _without(section, tuple(rest))
        return {**left, name: section} if section else left
    return document if rest else left


def _digest(document: Mapping[str, Any]) -> str:
    if not document:
        return ""
    return "sha256:" + hashlib.sha256(json.dumps(normalised(document), sort_keys=True).encode()).hexdigest()
