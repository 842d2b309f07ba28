"""Compares the settings in `spec.kubeadm` with the hosts and the pod network of the same spec. Pure.

People bring these documents from another cluster, where the settings fitted. kubeadm accepts them all, and the cluster then does not work.
"""

from __future__ import annotations

import ipaddress
import re
from collections.abc import Iterator, Mapping, Sequence
from dataclasses import dataclass
from typing import Any

from sealcluster.api import Host, SealClusterSpec
from sealcluster.api.built_in import add_on_name
from sealcluster.api.kubeadm import flags_of
from sealcluster.api.scalars import is_ipv4
from sealcluster.core.images.builtin import CILIUM, FLANNEL, is_built_in
from sealcluster.core.network.network_plugins import built_in_network
from sealcluster.core.objects import field_at

_CONTROLLER_MANAGER, _API_SERVER = "cluster.controllerManager.extraArgs", "cluster.apiServer.extraArgs"
_ETCD = "cluster.etcd.local.extraArgs"
_INIT_FLAGS, _JOIN_FLAGS = "init.nodeRegistration.kubeletExtraArgs", "join.nodeRegistration.kubeletExtraArgs"
_ADDRESSES_OF_CONTROL_PLANE = {
    _API_SERVER: ("advertise-address", "bind-address"),
    _CONTROLLER_MANAGER: ("bind-address",),
    "cluster.scheduler.extraArgs": ("bind-address",),
    _ETCD: ("listen-client-urls", "listen-peer-urls", "advertise-client-urls", "initial-advertise-peer-urls"),
}
_ADDRESSES_OF_ALL = {"kubelet": ("address", "healthzBindAddress"), "kubeProxy": ("bindAddress", "healthzBindAddress", "metricsBindAddress")}
"""The settings that name an address of the host on which they apply."""
_IPV4 = re.compile(r"(?<![\w.])(?!127\.|0\.)\d+\.\d+\.\d+\.\d+")
_CONTROL_PLANE_TAINTS = ("node-role.kubernetes.io/control-plane", "node-role.kubernetes.io/master")
_UNUSABLE_ADDRESSES = 3
"""Of a Node's subnet, pods get neither the first nor the last address, nor that of their gateway."""


@dataclass(frozen=True, slots=True)
class Conflict:
    """A setting that contradicts the rest of its spec."""

    field: str
    message: str
    remedy: str
    is_fatal: bool = False
    """True if no cluster of this spec can become Ready."""

    def __str__(self) -> str:
        return f"{self.field}: {self.message}: {self.remedy}"


def kubeadm_conflicts(spec: SealClusterSpec) -> Iterator[Conflict]:
    """Yield each setting of `spec.kubeadm` that contradicts the spec. Those of an adopted cluster only describe it, and are not judged."""
    if spec.adopt:
        return
    checks = (_without_kube_proxy, _without_node_subnets, _other_networks, _node_subnets, _addresses, _names, _node_ports, _taints)
    for check in checks:
        yield from check(spec)


def _settings(spec: SealClusterSpec, path: str) -> Mapping[str, Any]:
    """Return a document, or the flags at a path in one."""
    kubeadm = spec.kubeadm
    name, *below = path.split(".")
    document = kubeadm.kube_proxy if name == "kubeProxy" else getattr(kubeadm, name)
    return flags_of(field_at(document, *below)) if below else document


def _has_only_built_in_parts(spec: SealClusterSpec) -> bool:
    """Return True if nothing in the spec can bring software or settings that SealCluster does not know."""
    are_images_known = all(is_built_in(image.ref) and image.args is None for image in spec.images)
    return are_images_known and not spec.configs and not spec.host_scripts


def _cilium_values(spec: SealClusterSpec) -> Mapping[str, Any] | None:
    """Return the values of the built-in Cilium; None if the spec has none, or takes values from elsewhere."""
    entry = next((image for image in spec.images if add_on_name(image.ref) == CILIUM), None)
    return None if entry is None or entry.values_from else entry.values or {}


def _without_kube_proxy(spec: SealClusterSpec) -> Iterator[Conflict]:
    setting = spec.kubeadm.setting_against("kube-proxy")
    if not setting:
        return
    field, cilium = f"spec.kubeadm.{setting}", _cilium_values(spec)
    if built_in_network(spec) == FLANNEL:
        message = "leaves kube-proxy out, and Flannel does not implement Services, so no Service would answer"
        remedy = "remove this setting, or use cilium with the value replaceKubeProxy"
        yield Conflict(field, message, remedy, is_fatal=_has_only_built_in_parts(spec))
    elif cilium is not None and not cilium.get("replaceKubeProxy"):  # the add-on's own check refuses it
        yield Conflict(field, "leaves kube-proxy out, so no Service would answer", "set the value replaceKubeProxy of cilium to true")


def _uses_node_subnets(spec: SealClusterSpec) -> bool:
    """Return True if the pod network is known to take the addresses of pods from the subnet of their Node."""
    cilium = _cilium_values(spec)
    if cilium is not None:
        return field_at(cilium, "chartValues", "ipam", "mode") in (None, "kubernetes")
    return built_in_network(spec) == FLANNEL


def _without_node_subnets(spec: SealClusterSpec) -> Iterator[Conflict]:
    flags = _settings(spec, _CONTROLLER_MANAGER)
    turned_off = {
        "allocate-node-cidrs": flags.get("allocate-node-cidrs", "").lower() in ("false", "f", "0"),
        "controllers": not {"-nodeipam", "-node-ipam-controller"}.isdisjoint(flags.get("controllers", "").split(",")),
    }
    for flag in (flag for flag, is_off in turned_off.items() if is_off and _uses_node_subnets(spec)):
        message = f"gives Nodes no subnet, from which {built_in_network(spec)} takes the addresses of pods"
        yield Conflict(f"spec.kubeadm.{_CONTROLLER_MANAGER}.{flag}", message, "remove this flag", is_fatal=_has_only_built_in_parts(spec))


def _other_networks(spec: SealClusterSpec) -> Iterator[Conflict]:
    """Yield the flags that override what kubeadm derives from the spec. The other components still get the spec's value."""
    network = spec.network
    services = ("network.serviceSubnet", network.service_subnet)
    decided = {
        (_CONTROLLER_MANAGER, "cluster-cidr"): ("network.podSubnet", network.pod_subnet),
        (_CONTROLLER_MANAGER, "service-cluster-ip-range"): services,
        (_API_SERVER, "service-cluster-ip-range"): services,
        (_API_SERVER, "secure-port"): ("endpoint.port", str(spec.endpoint.port)),
        (_INIT_FLAGS, "cluster-domain"): ("network.dnsDomain", network.dns_domain),
        (_JOIN_FLAGS, "cluster-domain"): ("network.dnsDomain", network.dns_domain),
    }
    for (path, flag), (field, wanted) in decided.items():
        if wanted and _settings(spec, path).get(flag, wanted) != wanted:
            yield Conflict(
                f"spec.kubeadm.{path}.{flag}", f"differs from spec.{field}, which is {wanted}", "remove this flag, and set only that field"
            )


def _node_subnets(spec: SealClusterSpec) -> Iterator[Conflict]:
    """Yield the conflicts with the size of each Node's subnet."""
    if not _uses_node_subnets(spec):
        return
    flags, pods = _settings(spec, _CONTROLLER_MANAGER), ipaddress.IPv4Network(spec.network.pods)
    flag = next((name for name in ("node-cidr-mask-size", "node-cidr-mask-size-ipv4") if name in flags), "")
    text = flags.get(flag, "24")
    if not re.fullmatch(r"[12]?[0-9]|30", text):  # the check of flags on a host reports it
        return
    prefix = int(text)
    nodes, addresses = int(2 ** (prefix - pods.prefixlen)), 2 ** (32 - prefix) - _UNUSABLE_ADDRESSES
    if flag and spec.network.pod_subnet and nodes < len(spec.hosts):
        message = f"leaves room for {nodes} Nodes in spec.network.podSubnet, not for {len(spec.hosts)}"
        yield Conflict(f"spec.kubeadm.{_CONTROLLER_MANAGER}.{flag}", message, "raise it, or choose a larger pod network", is_fatal=True)
    most_pods = spec.kubeadm.kubelet.get("maxPods")
    if isinstance(most_pods, int) and most_pods > addresses:
        message = f"is {most_pods}, but a Node's /{prefix} has addresses for only {addresses} pods"
        yield Conflict("spec.kubeadm.kubelet.maxPods", message, "lower it, or give a new cluster a smaller node-cidr-mask-size")


def _addresses(spec: SealClusterSpec) -> Iterator[Conflict]:
    """Yield the addresses of one machine in settings that other hosts get too."""
    for table, hosts in ((_ADDRESSES_OF_CONTROL_PLANE, spec.control_plane()), (_ADDRESSES_OF_ALL, spec.hosts)):
        for path, names in table.items():
            settings = _settings(spec, path)
            for name in names:
                if name not in settings:
                    continue
                concerned = [host for host in hosts if path != "kubelet" or name not in (host.kubelet or {})]
                if conflict := _foreign_address(f"spec.kubeadm.{path}.{name}", str(settings[name]), concerned):
                    yield conflict


def _foreign_address(field: str, value: str, hosts: Sequence[Host]) -> Conflict | None:
    for address in _IPV4.findall(value):
        others = [host for host in hosts if address not in (host.address, host.node_ip)]
        may_be_its_own = len(hosts) == 1 and not _known_address(hosts[0])
        if others and not may_be_its_own:
            message = f"also applies to {others[0].name}, whose entry in spec.hosts does not have the address {address}"
            return Conflict(field, message, "remove it, so that each host uses its own")
    return None


def _known_address(host: Host) -> str:
    """Return the address of the host's Node; empty if only the host can tell."""
    address = host.node_ip or ("" if host.only_for_ssh else host.address)
    return address if is_ipv4(address) else ""


def _names(spec: SealClusterSpec) -> Iterator[Conflict]:
    """Yield the names of one machine in settings that other hosts get too."""
    control_plane = spec.control_plane()
    first = control_plane[:1]
    joining = [host for host in spec.hosts if host not in first] if "hostname-override" in _settings(spec, _JOIN_FLAGS) else []
    places: list[tuple[str, str, Sequence[Host]]] = [
        (_INIT_FLAGS, "hostname-override", first),
        (_JOIN_FLAGS, "hostname-override", joining),
        ("kubeProxy", "hostnameOverride", spec.hosts),
        (_ETCD, "name", control_plane),
    ]
    for path, key, hosts in places:
        name = _settings(spec, path).get(key)
        if name and (other := next((host for host in hosts if host.name != name), None)):
            yield Conflict(f"spec.kubeadm.{path}.{key}", f"gives {other.name} another name than spec.hosts does", "remove it")
    if spec.kubeadm.kubelet.get("providerID") and len(spec.hosts) > 1:
        yield Conflict("spec.kubeadm.kubelet.providerID", "names one machine, but applies to all hosts", "move it to spec.hosts[].kubelet")


def _node_ports(spec: SealClusterSpec) -> Iterator[Conflict]:
    ranges = spec.kubeadm.kube_proxy.get("nodePortAddresses")
    if not ranges or not isinstance(ranges, list):
        return
    try:
        networks = [ipaddress.ip_network(str(text), strict=False) for text in ranges]
    except ValueError:  # a word such as `primary`, which fits every host
        return
    addresses = [ipaddress.ip_address(address) for address in map(_known_address, spec.hosts) if address]
    if addresses and not any(address in network for address in addresses for network in networks):
        message = "contains the address of no host, so NodePorts do not answer there"
        yield Conflict("spec.kubeadm.kubeProxy.nodePortAddresses", message, "name the hosts' network, or remove it")


def _taints(spec: SealClusterSpec) -> Iterator[Conflict]:
    """Yield the taints of the control plane that reach a host which is to run workloads."""
    first = spec.control_plane()[:1]
    for name, document in (("init", spec.kubeadm.init), ("join", spec.kubeadm.join)):
        taints = field_at(document, "nodeRegistration", "taints")
        if not isinstance(taints, list) or not any(field_at(taint, "key") in _CONTROL_PLANE_TAINTS for taint in taints):
            continue
        hosts = first if name == "init" else [host for host in spec.hosts if host not in first]
        working = (host for host in hosts if not host.is_control_plane or host.is_also_worker or len(spec.hosts) == 1)
        if tainted := next((host for host in working if host.taints != ()), None):  # an empty list in its entry overrides all taints
            message = f"gives {tainted.name} the taint of the control plane, although it is to run workloads"
            yield Conflict(
                f"spec.kubeadm.{name}.nodeRegistration.taints", message, "remove that taint, and each host gets those of its roles"
            )
