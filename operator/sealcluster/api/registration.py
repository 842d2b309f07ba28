"""What the documents `init` and `join` of `spec.kubeadm` leave on a host, and which part of that can change later. Pure.

The functions take documents as in YAML, so that they also read the specs in the state record.
"""

from __future__ import annotations

import json
from collections.abc import Iterable, Iterator, Mapping
from typing import Any, NamedTuple

DOCUMENTS = ("init", "join")
TEMPORARY_TAINTS = ("node.kubernetes.io/", "node.cloudprovider.kubernetes.io/", "node.cilium.io/")
"""Prefixes of the taints that controllers set or remove while a Node starts, is drained or is sick."""

_NAME = "each Node has the name of its entry in spec.hosts"
_RUNTIME = "the Kubernetes image decides about the container runtime"
_TAINTS = "a Node gets these taints only when it registers; set spec.hosts[].taints instead"
JOIN_ONLY_FLAGS = {
    "hostname-override": _NAME,
    "node-ip": "it is spec.hosts[].nodeIP",
    "node-labels": "a Node gets these labels only when it registers; set spec.hosts[].labels instead",
    "register-with-taints": _TAINTS,
    "provider-id": "a Node gets this ID only when it registers; set providerID in spec.hosts[].kubelet of new hosts instead",
    "root-dir": "running pods would lose their volumes",
    **dict.fromkeys(("cgroup-driver", "cgroup-root", "cgroups-per-qos"), "running pods would lose their cgroups"),
    **dict.fromkeys(("container-runtime", "container-runtime-endpoint", "image-service-endpoint", "pod-infra-container-image"), _RUNTIME),
    **dict.fromkeys(
        ("bootstrap-kubeconfig", "cert-dir", "config", "kubeconfig", "pod-manifest-path"), "kubeadm has put the kubelet's files elsewhere"
    ),
}
"""Flags that a joined host keeps as they are, each with the reason."""


class Registration(NamedTuple):
    """The part of a document that follows the spec on a joined host."""

    flags: tuple[str, ...] = ()
    """The kubelet's flags, as in kubeadm's file for them."""
    patches: str = ""
    """The directory of kubeadm's patches."""

    @classmethod
    def of(cls, document: object) -> Registration:
        """Return that of an InitConfiguration or a JoinConfiguration."""
        flags = (f"--{name}={_escaped(value)}" for name, value in _flags(document) if flag_name(name) not in JOIN_ONLY_FLAGS)
        return cls(tuple(flags), str(_section(document, "patches").get("directory") or ""))

    @classmethod
    def parse(cls, text: str) -> Registration | None:
        """Return the one with this `text`; None if a host has none, or a damaged one."""
        try:
            flags, patches = json.loads(text)
            return cls(tuple(map(str, flags)), str(patches))
        except (ValueError, TypeError, RecursionError):
            return None

    @property
    def text(self) -> str:
        """One line of JSON, which a host keeps."""
        return json.dumps(self)

    @property
    def is_empty(self) -> bool:
        """True if it has neither flags nor patches."""
        return not self.flags and not self.patches


class JoinOnly(NamedTuple):
    """A setting that a host gets only when it joins, and keeps."""

    field: str
    value: str
    why: str


def join_only_settings(kubeadm: Mapping[str, Any]) -> Iterator[JoinOnly]:
    """Yield those of `spec.kubeadm`. A temporary taint is none: it is meant for new Nodes alone."""
    for key in DOCUMENTS:
        where, registration = f"spec.kubeadm.{key}.nodeRegistration", _section(kubeadm.get(key), "nodeRegistration")
        for name, value in _flags(kubeadm.get(key)):
            if why := JOIN_ONLY_FLAGS.get(flag_name(name)):
                yield JoinOnly(f"{where}.kubeletExtraArgs.{name}", value, why)
        for name, why in (("name", _NAME), ("criSocket", _RUNTIME)):
            if registration.get(name):
                yield JoinOnly(f"{where}.{name}", str(registration[name]), why)
        for taint in _maps(registration.get("taints")):
            if not str(taint.get("key")).startswith(TEMPORARY_TAINTS):
                yield JoinOnly(f"{where}.taints[{taint.get('key')}]", f"{taint.get('value') or ''}:{taint.get('effect')}", _TAINTS)


def flag_name(flag: str) -> str:
    """Return the name in ``--name=value`` or ``--name value``. The kubelet reads its underscores as dashes."""
    return flag.lstrip("-").partition("=")[0].partition(" ")[0].replace("_", "-")


def flag_names(flags: Iterable[str]) -> list[str]:
    """Return the names of these flags, sorted and each once."""
    return sorted(set(map(flag_name, flags)))


def _flags(document: object) -> list[tuple[str, str]]:
    """Return kubeletExtraArgs from a map or a list, sorted by name. The values of a repeated flag keep their order."""
    given = _section(document, "nodeRegistration").get("kubeletExtraArgs")
    pairs = given.items() if isinstance(given, Mapping) else ((flag.get("name"), flag.get("value", "")) for flag in _maps(given))
    return sorted(((str(name), _text(value)) for name, value in pairs if value is not None), key=lambda pair: pair[0])


def _text(value: object) -> str:
    """Return a value as it is on the command line. An API server stores 1.0 as 1."""
    if isinstance(value, bool):
        return str(value).lower()
    return str(int(value) if isinstance(value, float) and value.is_integer() else value)


def _escaped(value: str) -> str:
    """Return the value as kubeadm writes it between the quotes of its file."""
    return json.dumps(value, ensure_ascii=False)[1:-1]


def _section(document: object, name: str) -> Mapping[str, Any]:
    section = document.get(name) if isinstance(document, Mapping) else None
    return section if isinstance(section, Mapping) else {}


def _maps(entries: object) -> list[Mapping[str, Any]]:
    return [entry for entry in entries if isinstance(entry, Mapping)] if isinstance(entries, list | tuple) else []
