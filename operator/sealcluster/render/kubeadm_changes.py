"""Compares the static pods and the stored documents of a foreign cluster with those that kubeadm would write from the spec. Pure."""

from __future__ import annotations

import ipaddress
from collections.abc import Iterator, Mapping, Sequence
from dataclasses import dataclass, replace
from typing import Any

from sealcluster.core.hosts.inspection import COMPONENTS, HIDDEN, Change, HostInspection, shown
from sealcluster.render import foreign_cluster as foreign
from sealcluster.render.clusterfile import generated
from sealcluster.render.foreign_cluster import Document, StaticPod
from sealcluster.render.kubeadm.documents import init_documents
from sealcluster.render.kubeadm.inputs import ClusterInputs, NodeInputs
from sealcluster.render.kubeadm.merge import leaves, merge

_CLUSTER: generated.Defaults = {
    "imageRepository": ("registry.k8s.io",),
    "encryptionAlgorithm": ("RSA-2048",),
    "etcd.local.dataDir": ("/var/lib/etcd",),
    "apiServer.timeoutForControlPlane": ("4m0s",),
}
_KUBELET: generated.Defaults = {
    "staticPodPath": ("/etc/kubernetes/manifests",),
    "resolvConf": ("/etc/resolv.conf", "/run/systemd/resolve/resolv.conf"),
    "containerRuntimeEndpoint": ("unix:///run/containerd/containerd.sock", "unix:///var/run/containerd/containerd.sock"),
}
_KUBE_PROXY: generated.Defaults = {
    **foreign.KUBE_PROXY_DEFAULTS,
    "clientConnection.kubeconfig": ("/var/lib/kube-proxy/kubeconfig.conf",),
    "clientConnection.burst": (10, 0),
    "clientConnection.qps": (5, 0),
}
"""Values that nobody has chosen: kubeadm or sealos writes them by itself."""
_NOT_SETTINGS = ("apiVersion", "kind", "extraArgs", "extraVolumes", "certSANs", "serverCertSANs", "peerCertSANs")
"""Fields that are not compared as such. Flags and volumes show in the static pods, and renewals keep all names."""


@dataclass(frozen=True)
class Documents:
    """kubeadm's documents as the conversion stores them."""

    cluster: Document
    kubelet: Document
    kube_proxy: Document
    inputs: ClusterInputs

    @classmethod
    def of(cls, inputs: ClusterInputs) -> Documents:
        """Render them, with the values that kubeadm derives. Raises FieldError."""
        _, cluster, kubelet, kube_proxy = init_documents(inputs, NodeInputs("node", "203.0.113.1"))
        dns = {"clusterDNS": [str(ipaddress.ip_network(inputs.service_subnet.partition(",")[0])[10])], "clusterDomain": inputs.dns_domain}
        return cls(cluster, dns | kubelet | {"cgroupDriver": "systemd"}, {"clusterCIDR": inputs.pod_subnet} | kube_proxy, inputs)

    def of_host(self, kubelet: Mapping[str, Any]) -> Documents:
        """Return them for a host with these kubelet settings of its own."""
        return replace(self, kubelet=merge(self.kubelet, kubelet)) if kubelet else self


def stored_changes(inspection: HostInspection, then: Documents) -> Iterator[Change]:
    """Yield the changes of what the cluster stores for kubeadm and for kube-proxy. Raises FieldError."""
    yield from _changes("kubeadm", foreign.stored(inspection, "cluster"), then.cluster, then.inputs.user_documents.cluster, _CLUSTER)
    yield from kube_proxy_changes(foreign.stored(inspection, "kubeProxy"), then)


def kube_proxy_changes(stored: Document, then: Documents) -> Iterator[Change]:
    """Yield the changes of the settings in kube-proxy's ConfigMap."""
    now = stored and {**stored, "mode": stored.get("mode") or "iptables"}
    yield from _changes("kube-proxy", now, then.kube_proxy, then.inputs.user_documents.kube_proxy, _KUBE_PROXY)


def kubelet_changes(inspection: HostInspection, shared: Document, then: Documents) -> Iterator[Change]:
    """Yield the changes of a host's kubelet configuration. `shared` is the one that the cluster stores; empty if that is unknown.

    The spec decides about the value of all hosts. It does not answer for a value that only this host has. Raises FieldError.
    """
    now = foreign.mapping(inspection.kubelet_config, "the kubelet's config.yaml") or shared
    own, common = dict(leaves(now)), dict(leaves(shared or now))
    chosen = {name: value for name, value in leaves(then.inputs.user_documents.kubelet) if own.get(name) == common.get(name)}
    chosen.pop("cgroupDriver", None)  # it must be that of the image's containerd
    yield from _changes("kubelet", now, then.kubelet, chosen, {**foreign.kubelet_defaults(inspection), **_KUBELET})


def pod_changes(inspection: HostInspection, control_plane: Sequence[HostInspection], then: Documents) -> Iterator[Change]:
    """Yield the changes of the static pods of one of these control-plane hosts. Raises FieldError."""
    for name in ("etcd", *COMPONENTS):
        if name not in inspection.manifests or name not in inspection.rendered:
            yield Change(f"{name}/manifest", obstacle="the host's kubeadm cannot write it for a comparison")
            continue
        now, written = StaticPod.read(inspection.manifests, name), StaticPod.read(inspection.rendered, name)
        stored, wanted = foreign.component(foreign.stored(inspection, "cluster"), name), foreign.component(then.cluster, name)
        chosen = foreign.component(then.inputs.user_documents.cluster, name)
        others = [StaticPod.read(other.manifests, name) for other in control_plane]
        flags = {flag: values for flag, values in written.flags.items() if flag not in foreign.extra_args(stored)} | foreign.extra_args(
            wanted
        )
        for flag in sorted((now.flags.keys() | flags.keys()) - set(foreign.OF_THE_JOIN)):
            has, would = now.flags.get(flag, ()), flags.get(flag, ())
            if has != would and any((*has, *would)):
                is_added = not has and flag in foreign.extra_args(wanted)
                is_decided = flag in foreign.extra_args(chosen) and all(other.flags.get(flag, ()) in (has, ()) for other in others)
                yield Change(f"{name}/--{flag}", shown(has), shown(would), asked=is_added or is_decided)
        yield from _volume_changes(name, now, written, stored, wanted)
        for field in sorted(now.fields.keys() | written.fields.keys()):
            if now.fields.get(field) != written.fields.get(field):
                yield Change(f"{name}/{field}", _shown_field(now, field), _shown_field(written, field))


def _shown_field(pod: StaticPod, field: str) -> str:
    may_be_secret = field in ("env", "containers", "initContainers")
    return HIDDEN if may_be_secret and pod.fields.get(field) else shown(pod.fields.get(field))


def _volume_changes(name: str, now: StaticPod, written: StaticPod, stored: Document, wanted: Document) -> Iterator[Change]:
    removed = {volume.get("mountPath") for volume in foreign.extra_volumes(stored)}
    then = {point: volume for point, volume in written.volumes.items() if point not in removed}
    added = {str(volume.get("mountPath")): volume for volume in foreign.extra_volumes(wanted)}
    for point in sorted(now.volumes.keys() | then.keys() | added.keys()):
        has, would = (volumes.get(point, {}).get("hostPath") for volumes in (now.volumes, then | added))
        if has != would:
            yield Change(f"{name}/mount:{point}", shown(has), shown(would), asked=has is None and point in added)


def _changes(area: str, now: Document, then: Document, chosen: Mapping[str, Any], defaults: generated.Defaults) -> Iterator[Change]:
    """Yield the values of a document that somebody has set, and that would be changed or lost."""
    would, decided = dict(leaves(then)), dict(leaves(chosen))
    for name, value in dict(leaves(generated.changed_settings(foreign.without_unset(now), defaults))).items():
        if value != would.get(name) and name.rpartition(".")[2] not in _NOT_SETTINGS and ".extraArgs." not in name:
            yield Change(f"{area}/{name}", shown(value), shown(would.get(name)), asked=name in decided)
