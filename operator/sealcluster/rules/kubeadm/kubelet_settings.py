"""Derive the kubelet's settings of one host, and what their change takes.

A host gets the cluster's KubeletConfiguration from kubeadm, with two patches of ours: the defaults for its size, and `spec.hosts[].kubelet`.
"""

import ipaddress
import json
import re
from collections.abc import Iterable, Iterator, Mapping, Sequence
from dataclasses import replace
from functools import lru_cache
from typing import Any

from sealcluster.api.registration import flag_name, flag_names
from sealcluster.core.host_view import HostView
from sealcluster.core.ops import KubeletPatches
from sealcluster.core.paths import KUBEADM_PATCHES
from sealcluster.core.view import ClusterView
from sealcluster.readers import yaml_reader
from sealcluster.render.kubeadm.components import HOST_SETTINGS_SINCE, KUBELET_DEFAULTS, check_host_kubelet
from sealcluster.render.kubeadm.inputs import ClusterInputs, Document, FieldError, KubeadmDocuments, NodeInputs, kubernetes_minor
from sealcluster.render.kubeadm.merge import merge
from sealcluster.render.kubeadm.protection import SMALLEST_RESERVATION, host_protection, shared_protection
from sealcluster.rules.kubeadm.kubeadm_inputs import image_documents, node_inputs
from sealcluster.rules.kubeadm.kubelet_capacity import FIELDS, narrowing_fields, outdated_states
from sealcluster.rules.kubeadm.kubelet_flags import options_that_need_a_drain, states_outdated_by_flags

_UNUSABLE_ADDRESSES = 3
"""Of a Node's subnet: the network's, the gateway's and the broadcast address."""


def kubelet_patches(view: ClusterView, host: HostView) -> KubeletPatches:
    """Return the patches that kubeadm applies on this host. Raises FieldError if its Kubernetes cannot take the host's settings."""
    if error := settings_error(view, host):
        raise error
    defaults = _defaults_patch(_kubelet_inputs(view), host)
    text = json.dumps(defaults, sort_keys=True) if defaults else ""
    return KubeletPatches(defaults=text, own=host.kubelet_text)


def patched_node_inputs(view: ClusterView, host: HostView, *, patches_etcd: bool) -> NodeInputs:
    """Return the host's values for `kubeadm init` and `join`, which take the directory of patches only from their configuration."""
    node = node_inputs(view, host)
    has_patches = kubelet_patches(view, host) != KubeletPatches() or patches_etcd
    return replace(node, patches=KUBEADM_PATCHES) if has_patches else node


def settings_error(view: ClusterView, host: HostView) -> FieldError | None:
    """Return why the spec's version of Kubernetes cannot take the host's own settings, or None."""
    if not host.kubelet_text or view.rootfs is None:
        return None
    try:
        check_host_kubelet(own_settings(host), kubernetes_minor(view.version), own_field(host))
    except FieldError as error:
        return error
    return None


def own_field(host: HostView) -> str:
    """Return the path by which messages name the host's own settings."""
    return f"spec.hosts[{host.name}].kubelet"


def own_settings(host: HostView) -> Document:
    """Return `spec.hosts[].kubelet` of the host."""
    return _parsed(host.kubelet_text)


def effective_setting(view: ClusterView, host: HostView, name: str, *defaults: Document) -> Any:
    """Return a field as the spec sets it for this host's kubelet, or None. It is merged from `defaults`, the cluster's and the host's."""
    return _merged((name,), (*defaults, view.spec.kubeadm.kubelet, own_settings(host))).get(name)


def ends_pods_in_order(view: ClusterView, host: HostView) -> bool:
    """Return True if the cluster protects its hosts, or if the spec gives this host's pods time at a shutdown."""
    if view.state.protects_hosts or effective_setting(view, host, "shutdownGracePeriodByPodPriority"):
        return True
    period = effective_setting(view, host, "shutdownGracePeriod")
    return re.search("[1-9]", str(period)) is not None


def applied_own_settings(host: HostView) -> Document:
    """Return what the host has of `spec.hosts[].kubelet` now, and keeps through an upgrade."""
    return _parsed(host.facts.kubelet_patch) if host.facts is not None else {}


def fields_that_need_a_drain(view: ClusterView, host: HostView) -> list[str]:
    """Return the settings by which the spec leaves less room for the host's pods than its kubelet has now."""
    known = view.updates.narrowing_settings
    if host.name not in known:
        present = _present(host)
        wanted = wanted_capacity(view, host) if present else {}
        fields = narrowing_fields(present, wanted) if present else []
        known[host.name] = fields + options_that_need_a_drain(view, host, present, wanted)
    return known[host.name]


def states_to_delete(view: ClusterView, host: HostView) -> tuple[str, ...]:
    """Return the files in the kubelet's directory with which it would not start under the spec's settings."""
    present = _present(host)
    of_fields = outdated_states(present, wanted_capacity(view, host)) if present else ()
    return tuple(sorted({*of_fields, *states_outdated_by_flags(view, host)}))


def kubelet_warnings(view: ClusterView) -> Iterator[str]:
    """Yield a warning for each setting of a single host that cannot have its full effect."""
    for host in view.desired_hosts:
        own = own_settings(host)
        if not own or host.facts is None:
            continue
        flags = {word.partition("=")[0] for word in host.facts.kubelet_flags.split()}
        by_letters = {flag.replace("-", ""): flag for flag in flags}
        for name in own:
            if flag := by_letters.get(name.lower()):
                yield f"{own_field(host)}.{name} has no effect: remove the flag {flag} from {_origin(view, host, flag)}"
        addresses = _pod_addresses(view, host)
        most_pods = own.get("maxPods")
        if addresses and isinstance(most_pods, int) and most_pods > addresses:
            yield f"{own_field(host)}.maxPods is {most_pods}, but the Node's subnet has addresses for only {addresses} pods"


def _origin(view: ClusterView, host: HostView, flag: str) -> str:
    """Return where a person removes a flag that the host's kubelet has."""
    is_of_spec = flag_name(flag) in flag_names(view.updates.given_registration(host).flags)
    return f"spec.kubeadm.{host.kubeadm_document}" if is_of_spec else f"/var/lib/kubelet/kubeadm-flags.env on {host.name}"


def _pod_addresses(view: ClusterView, host: HostView) -> int:
    """Return how many pods get an address from the Node's subnet, or 0 if that is unknown."""
    node = view.node(host)
    try:
        return ipaddress.ip_network(node.pod_subnet if node is not None else "").num_addresses - _UNUSABLE_ADDRESSES
    except ValueError:  # the cluster has not allocated it yet
        return 0


def _kubelet_inputs(view: ClusterView) -> ClusterInputs:
    """Return only the inputs on which the kubelet's capacity depends. `cluster_inputs` looks at all hosts, which is too slow for each of them."""
    user = view.spec.kubeadm
    return ClusterInputs(
        view.version,
        (),
        protects_hosts=view.state.protects_hosts,
        image_documents=image_documents(view),
        user_documents=KubeadmDocuments(init=user.init, join=user.join, kubelet=user.kubelet),
    )


def _defaults_patch(cluster: ClusterInputs, host: HostView) -> dict[str, Any]:
    """Return the patch that fits the defaults to the host. One that has joined before v1.30 keeps its reservation until it is drained anyway."""
    if host.facts is None or not cluster.protects_hosts or cluster.minor < HOST_SETTINGS_SINCE:
        return {}
    sized = host_protection(cluster, own_settings(host), host.facts.memory_mib, host.facts.cpus)
    present = _present(host)
    if not sized.get("kubeReserved") or present.get("kubeReserved") != SMALLEST_RESERVATION:
        return sized
    kept = sized | {"kubeReserved": SMALLEST_RESERVATION}
    is_drained_anyway = bool(narrowing_fields(present, _capacity(cluster, host, kept)))
    return sized if is_drained_anyway else kept


def wanted_capacity(view: ClusterView, host: HostView) -> Document:
    """Return the fields of the host's next configuration that decide its capacity. The user's own patches are not known here."""
    cluster = _kubelet_inputs(view)
    return _capacity(cluster, host, _defaults_patch(cluster, host))


def _capacity(cluster: ClusterInputs, host: HostView, defaults_patch: Document) -> Document:
    """Return these fields as they would be with this patch of defaults."""
    shared = (KUBELET_DEFAULTS, shared_protection(cluster), cluster.image_documents.kubelet, cluster.user_documents.kubelet)
    return _merged(FIELDS, (*shared, defaults_patch, own_settings(host)))


def _merged(names: Sequence[str], layers: Iterable[Document]) -> Document:
    """Return these fields of the layers, each merged over those before it."""
    merged: dict[str, Any] = {}
    for layer in layers:
        if fields := {name: layer[name] for name in names if name in layer}:
            merged = merge(merged, fields)
    return merged


def _present(host: HostView) -> Document:
    return _parsed(host.facts.kubelet_capacity) if host.facts is not None else {}


@lru_cache(256)
def _parsed(text: str) -> Document:
    """Return the map in a text of JSON or YAML. A file that is none counts as empty: no kubelet runs with it."""
    try:
        documents = [json.loads(text)] if text.startswith("{") else yaml_reader.load(text)
    except (*yaml_reader.UNREADABLE, ValueError, RecursionError):
        return {}
    return documents[0] if documents and isinstance(documents[0], Mapping) else {}
