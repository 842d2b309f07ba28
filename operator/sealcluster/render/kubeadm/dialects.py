"""Rewrites kubeadm documents in other spellings: with Go's field names, as `sealos gen` writes them, or in v1beta2."""

from __future__ import annotations

from collections.abc import Mapping
from typing import Any

from sealcluster.render.kubeadm.convert import V1BETA3
from sealcluster.render.kubeadm.schema import ARGS, SCHEMA

_OLDER = ("kubeadm.k8s.io/v1beta1", "kubeadm.k8s.io/v1beta2")
"""They have the fields of v1beta3, and some of `_WITHOUT_MEANING`."""
_WITHOUT_MEANING = {
    "ciimagerepository",
    "cikubernetesversion",
    "componentconfigs",
    "dns.type",
    "metadata",
    "usehyperkubeimage",
}
"""Paths, in lower case, that only kubeadm's Go types and older versions have."""


def has_go_names(document: Mapping[str, Any]) -> bool:
    """Return True for a document that a Go program wrote from kubeadm's internal types."""
    known = {name.lower() for name in SCHEMA.get(str(document.get("kind")), ())}
    return any(str(name)[:1].isupper() and str(name).lower() in known for name in document)


def ordinary(document: Mapping[str, Any]) -> dict[str, Any]:
    """Return the document as kubeadm reads it. One that is spelled like that already stays as it is."""
    go_names, older = has_go_names(document), document.get("apiVersion") in _OLDER
    if document.get("kind") not in SCHEMA or not (go_names or older):
        return dict(document)
    renamed = _renamed(document, SCHEMA[document["kind"]], "")
    if go_names:
        renamed.pop("apiVersion", None)  # the internal types have the form of sealos' kubeadm, whatever this says
    else:
        renamed["apiVersion"] = V1BETA3
    return renamed


def _renamed(document: Mapping[str, Any], schema: Mapping[str, Any], path: str) -> dict[str, Any]:
    """Unknown fields stay, so that they are reported. Go's zero values mean that a field is not set."""
    names = {name.lower(): name for name in schema}
    renamed: dict[str, Any] = {}
    for typed, value in document.items():
        name = names.get(str(typed).lower(), str(typed))
        if f"{path}{name}".lower() in _WITHOUT_MEANING or value is None or value == "" or value is False:
            continue
        expected = schema.get(name)
        if isinstance(expected, Mapping) and isinstance(value, Mapping):
            section = _renamed(value, expected, f"{path}{name}.")
            if section:
                other = renamed.get(name)  # people add `networking` beside the generated `Networking`
                renamed[name] = {**other, **section} if isinstance(other, dict) else section
        elif isinstance(value, list):
            renamed[name] = [_entry(entry, flag=expected == ARGS) for entry in value]
        else:
            renamed[name] = value
    return renamed


def _entry(entry: Any, *, flag: bool) -> Any:
    """Rename the fields of a flag, volume, variable or taint."""
    if not isinstance(entry, Mapping):
        return entry
    return {str(name)[:1].lower() + str(name)[1:]: value for name, value in entry.items() if flag or value is not None}
