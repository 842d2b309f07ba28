"""Fills in what the record of an earlier release lacks, when it is read. The rest of the code sees only records as this release makes them.

It uses only the record itself, above all the last accepted spec. What it derives is stored once its source changes, and not before:
control-plane hosts keep a copy of the record, and another text would start a job on each of them.

What only hosts or images can tell stays empty until it is observed, and the field says what that means. Better defaults are no gap, because
they change the cluster: see `rules.records.creation_flags`.
"""

from __future__ import annotations

from collections.abc import Collection, Mapping
from dataclasses import dataclass
from typing import Any

from sealcluster import api  # it loads the models only when one is used
from sealcluster.core.network.network_plugins import network_entries
from sealcluster.core.state.add_ons import NetworkRecord


@dataclass(frozen=True, slots=True)
class Derived:
    """The value that a field of the record got when it was read."""

    value: Mapping[str, Any]
    stored: Mapping[str, Any]
    """What is written in its place while the next reader would derive it again."""
    source: tuple[str, Any]
    """Name and value of the field of the accepted spec from which it comes."""

    def to_store(self, value: Mapping[str, Any], accepted: Mapping[str, Any]) -> Mapping[str, Any]:
        """Return what is written of a field that has this value now, in a record with this accepted spec."""
        name, source = self.source
        return self.stored if value == self.value and accepted.get(name) == source else value


def parsed_spec(accepted: Mapping[str, Any]) -> api.SealClusterSpec | None:
    """Return a record's accepted spec; None if there is none, or if this release cannot read what another one wrote."""
    try:
        return api.SealClusterSpec.model_validate(accepted) if accepted else None
    except ValueError:
        return None


def derive_made_from(accepted: Mapping[str, Any], stored: Mapping[str, str]) -> Derived | None:
    """Return `made_from` of a cluster that exists, if it is missing, or if its digests include settings that may change."""
    kubeadm = accepted.get("kubeadm", {})
    has_such_settings = bool(kubeadm.get("init") or kubeadm.get("cluster", {}).get("etcd"))
    spec = parsed_spec(accepted) if has_such_settings or not stored else None
    if spec is None:
        return None
    value = api.without_changeable_parts(stored, spec) if stored else api.made_from(spec)
    return None if value == stored else Derived(value, stored or value, ("kubeadm", accepted.get("kubeadm")))


def derive_pod_networks(accepted: Mapping[str, Any], applied: Collection[str]) -> Derived | None:
    """Return `pod_networks` of a record without any: the applied entries that the spec shows to be one. Releases before 0.5.0 stored none."""
    spec = parsed_spec(accepted) if applied else None
    networks = {entry.name: NetworkRecord(entry.ref) for entry in (network_entries(spec) if spec else ()) if entry.name in applied}
    return Derived(networks, {}, ("images", accepted["images"])) if networks else None
