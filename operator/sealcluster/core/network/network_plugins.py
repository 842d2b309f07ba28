"""Finds the pod network among the entries of `spec.images`, and tells which plugin it is, without loading an image. Pure."""

from __future__ import annotations

import re
from typing import TYPE_CHECKING

from sealcluster.api.built_in import add_on_name
from sealcluster.core.images.builtin import CILIUM, FLANNEL, POLICY_AGENT, is_built_in, is_chart

if TYPE_CHECKING:  # the options of the command line import this module, and --help does without the models
    from sealcluster.api import ClusterImage, SealClusterSpec

KNOWN_PLUGINS = re.compile(r"antrea|calico|canal|cilium|flannel|kube-ovn|kube-router|tigera(-operator)?|weave")
"""Names of pod networks. Their charts, and the images that sealos publishes of them, have no label."""
_ARCHIVES = ("oci-archive:", "docker-archive:")


def built_in_plugin(ref: str) -> str:
    """Return the name of the built-in pod network that the reference means; empty for any other reference."""
    name = ref.partition(":")[0]
    return name if is_built_in(ref) and name in (FLANNEL, CILIUM) else ""


def built_in_network(spec: SealClusterSpec) -> str:
    """Return the name of the spec's first built-in pod network; empty if it has none."""
    return next(filter(None, (built_in_plugin(entry.ref) for entry in spec.images)), "")


def policy_agent_entry(spec: SealClusterSpec) -> ClusterImage | None:
    """Return the entry of the built-in agent for NetworkPolicies, unless it is to be removed."""
    return next((entry for entry in spec.images if add_on_name(entry.ref) == POLICY_AGENT and not entry.is_removed), None)


def network_entries(spec: SealClusterSpec) -> list[ClusterImage]:
    """Return the entries that are pod networks, as far as the spec alone tells.

    A well-known name counts only if no entry is a pod network for sure, because Calico may only add policies to Flannel.
    """
    entries = [entry for entry in spec.images if entry.pod_network is not False and not entry.is_removed]
    certain = [entry for entry in entries if entry.pod_network or built_in_plugin(entry.ref)]
    likely = [entry for entry in entries if KNOWN_PLUGINS.fullmatch(_last_name(entry.ref))]
    return certain or likely[:1]


def plugin_of(ref: str) -> str:
    """Return the name that all versions and mirrors of a plugin share. It is empty for an archive, whose file may have any name."""
    name = _last_name(ref)
    if known := KNOWN_PLUGINS.search(name):
        return "calico" if known[0].startswith("tigera") else known[0]
    return "" if ref.startswith(_ARCHIVES) else name


def continues(entry: ClusterImage, name: str, ref: str, spec: SealClusterSpec) -> bool:
    """Return True if this entry of the spec updates the pod network that was installed under this name and from this reference.

    It may have another name, unless it is a chart: that would be a second Helm release.
    """
    plugins = {plugin_of(entry.ref), plugin_of(ref)}
    if entry.name == name:
        return len(plugins - {""}) <= 1
    is_renamed = spec.image(name) is None and len(plugins) == 1 and "" not in plugins
    return is_renamed and not is_chart(entry.ref) and not is_chart(ref)


def _last_name(ref: str) -> str:
    """Return the last part of the reference's repository, or the name of its file."""
    return ref.partition("@sha256:")[0].rpartition("/")[2].partition(":")[0]
