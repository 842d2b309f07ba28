"""Finds what a valid spec says in vain, or against itself. Pure.

These are warnings, because clusters of earlier releases run with such specs. Only a new cluster is refused for some of them.
"""

from __future__ import annotations

from collections.abc import Iterator, Mapping

from sealcluster.api import SealClusterSpec
from sealcluster.api.built_in import add_on_name
from sealcluster.api.demands import demands_of
from sealcluster.api.field_errors import FieldError
from sealcluster.api.validation.hosts import unused_hold
from sealcluster.core.objects import first_warnings
from sealcluster.readers.empty_keys import NO_SPACE, glued_name
from sealcluster.render.kubeadm.value_types import unknown_fields
from sealcluster.rules.kubeadm.kubeadm_conflicts import kubeadm_conflicts


def spec_doubts(spec: SealClusterSpec) -> Iterator[str]:
    """Yield warnings of settings that have no effect, or contradict others."""
    for findings in (kubeadm_conflicts(spec), unknown_fields(spec), ignored_values(spec)):
        yield from first_warnings(map(str, findings))
    yield from unused_hold(spec)


def ignored_values(spec: SealClusterSpec) -> Iterator[FieldError]:
    """Yield the values of built-in add-ons that their charts would accept and ignore."""
    for index, entry in enumerate(spec.images):
        name = add_on_name(entry.ref)
        if name and not entry.is_removed:
            yield from demands_of(name).ignored_values(entry.values or {}, f"spec.images[{index}].values")


def misread_keys(spec: SealClusterSpec) -> list[str]:
    """Return warnings of keys such as `replicas:2` in the free-form parts of a spec. Elsewhere, an API server has dropped them."""
    return first_warnings(_glued_keys_of_spec(spec))


def _glued_keys_of_spec(spec: SealClusterSpec) -> Iterator[str]:
    for index, entry in enumerate(spec.images):
        yield from _glued_keys(entry.values, f"spec.images[{index}].values")
    yield from _glued_keys(spec.kubeadm.dump(), "spec.kubeadm")
    for index, host in enumerate(spec.hosts):
        yield from _glued_keys(host.kubelet, f"spec.hosts[{index}].kubelet")


def _glued_keys(value: object, path: str) -> Iterator[str]:
    if isinstance(value, Mapping):
        for key, child in value.items():
            if child is None and (name := glued_name(str(key))):
                yield f"{path}.{name} {NO_SPACE}"
            yield from _glued_keys(child, f"{path}.{key}")
    elif isinstance(value, list | tuple):
        for index, item in enumerate(value):
            yield from _glued_keys(item, f"{path}[{index}]")
