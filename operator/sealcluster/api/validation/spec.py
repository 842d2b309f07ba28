"""Validates a whole spec. The operator reports errors in the condition SpecValid; the CLI refuses the manifest.

All errors are listed at once, and no host is changed while there are any.
"""

import ipaddress
import re
from collections.abc import Callable, Iterable, Iterator

from sealcluster.api.field_errors import FieldError
from sealcluster.api.lifecycle import Reboot
from sealcluster.api.network import LoadBalancer
from sealcluster.api.scalars import duration
from sealcluster.api.schedule import starts, time_zone
from sealcluster.api.spec import SealClusterSpec
from sealcluster.api.validation.add_ons import add_on_errors, registry_errors
from sealcluster.api.validation.hosts import hold_errors, host_errors, host_script_errors, topology_errors
from sealcluster.api.validation.images import image_errors
from sealcluster.api.validation.kubeadm import api_server_errors, certificate_name_errors, host_kubelet_errors, kubeadm_errors

_SERVICE_PREFIXES = range(12, 29)
"""kube-apiserver supports at most 2**20 Service addresses; kubeadm gives the tenth address to the cluster's DNS."""

_IPV6_SERVICE_PREFIXES = range(108, 125)

_SHORTEST_SILENCE = 60

_LONGEST_LABEL = 63

_NODE_PREFIX = 24
"""Prefix length of each Node's part of the pod network, unless spec.kubeadm sets node-cidr-mask-size."""


def validate(spec: SealClusterSpec) -> list[FieldError]:
    """Returns all errors of a spec that the schema accepts."""
    checks: tuple[Callable[[SealClusterSpec], Iterable[FieldError]], ...] = (
        _rule_errors,
        image_errors,
        add_on_errors,
        registry_errors,
        host_errors,
        host_script_errors,
        hold_errors,
        topology_errors,
        _network_errors,
        _dual_stack_errors,
        _endpoint_errors,
        _endpoint_host_errors,
        kubeadm_errors,
        host_kubelet_errors,
        api_server_errors,
        _certificate_errors,
        _window_errors,
        _gate_errors,
        _adoption_errors,
        _repair_errors,
    )
    return [error for check in checks for error in check(spec)]


def _rule_errors(spec: SealClusterSpec) -> Iterator[FieldError]:
    """Parsing checks these rules, but a copy with other hosts or with the recorded networks is not parsed."""
    return (FieldError(f"spec.{rule.field}", rule.message) for rule in spec.rules if not rule.holds(spec))


def _repair_errors(spec: SealClusterSpec) -> Iterator[FieldError]:
    if spec.host_repair is None:
        return
    if duration(spec.host_repair.after).total_seconds() < _SHORTEST_SILENCE:
        yield FieldError("spec.hostRepair.after", "must be at least 1m, because Kubernetes needs almost as long to notice a dead Node")
    if not spec.host_repair.rebuild and all(host.bmc is None for host in spec.hosts):
        yield FieldError(
            "spec.hostRepair", "needs hosts with a bmc: add that to their entries in spec.hosts, set rebuild, or remove this field"
        )


def _network_errors(spec: SealClusterSpec) -> Iterator[FieldError]:
    services = ipaddress.IPv4Network(spec.network.services)
    if services.prefixlen not in _SERVICE_PREFIXES:
        yield FieldError("spec.network.serviceSubnet", "must be a network between /12 and /28")
    pods = ipaddress.IPv4Network(spec.network.pods)
    own_size = "node-cidr-mask-size" in str(spec.kubeadm.cluster.get("controllerManager", ""))
    if not own_size and 2 ** (_NODE_PREFIX - pods.prefixlen) < len(spec.hosts):
        yield FieldError(
            "spec.network.podSubnet",
            f"has room for {int(2 ** (_NODE_PREFIX - pods.prefixlen))} nodes with a /{_NODE_PREFIX} each, not for {len(spec.hosts)}: "
            "choose a larger network, or set node-cidr-mask-size in spec.kubeadm.cluster.controllerManager.extraArgs",
        )


def _dual_stack_errors(spec: SealClusterSpec) -> Iterator[FieldError]:
    """kubeadm accepts some of these, and the control plane then does not start."""
    network, path = spec.network, "spec.network"
    if not network.pod_subnet_ipv6 or not network.service_subnet_ipv6:
        if network.pod_subnet_ipv6:
            yield FieldError(f"{path}.serviceSubnetIPv6", "is missing: dual stack needs both IPv6 networks; try fd00:96::/112")
        if network.service_subnet_ipv6:
            yield FieldError(f"{path}.podSubnetIPv6", "is missing: dual stack needs both IPv6 networks; try fd00:64::/56")
        return
    pods, services = ipaddress.IPv6Network(network.pod_subnet_ipv6), ipaddress.IPv6Network(network.service_subnet_ipv6)
    if spec.adopt:
        yield FieldError(f"{path}.podSubnetIPv6", "cannot be combined with spec.adopt: only IPv4 clusters can be adopted")
    if services.prefixlen not in _IPV6_SERVICE_PREFIXES:
        yield FieldError(f"{path}.serviceSubnetIPv6", "must be a network between /108 and /124")
    if pods.overlaps(services):
        yield FieldError(f"{path}.serviceSubnetIPv6", "overlaps network.podSubnetIPv6: choose networks that do not overlap")
    flags = str(spec.kubeadm.cluster.get("controllerManager", ""))
    if re.search("node-cidr-mask-size(?!-)", flags):
        why = "with dual stack, the controller manager refuses node-cidr-mask-size: use node-cidr-mask-size-ipv4 and -ipv6"
        yield FieldError("spec.kubeadm.cluster.controllerManager.extraArgs", why)
    longest = 64 - (len(spec.hosts) - 1).bit_length()
    if "node-cidr-mask-size-ipv6" not in flags and not 48 <= pods.prefixlen <= longest:
        yield FieldError(f"{path}.podSubnetIPv6", f"must be a network between /48 and /{longest}, because each Node gets a /64")


def _endpoint_errors(spec: SealClusterSpec) -> Iterator[FieldError]:
    endpoint, registry = spec.endpoint, spec.registry
    if endpoint.domain == registry.domain:
        yield FieldError("spec.registry.domain", "equals spec.endpoint.domain: choose two different names")
    if endpoint.port == registry.port:
        yield FieldError("spec.registry.port", "equals spec.endpoint.port: choose two different ports")
    if registry.pull_port in (registry.port, endpoint.port, 2379, 2380, 2381, 5002, *range(10248, 10260)):
        yield FieldError("spec.registry.pullPort", "is a port that the cluster uses for something else: choose another one")
    if endpoint.address == endpoint.vip:
        yield FieldError("spec.endpoint.address", "equals spec.endpoint.vip: choose an unused address in the hosts' own network")
    for name, subnet in (("podSubnet", spec.network.pod_subnet), ("serviceSubnet", spec.network.service_subnet)):
        if subnet and endpoint.address and ipaddress.IPv4Address(endpoint.address) in ipaddress.IPv4Network(subnet):
            yield FieldError(
                "spec.endpoint.address", f"lies inside spec.network.{name}: choose an unused address in the hosts' own network"
            )
    bound = spec.kubeadm.api_server_flags.get("bind-address", "")
    if endpoint.address and not _is_every_address(bound):
        yield FieldError(
            "spec.kubeadm.cluster.apiServer.extraArgs",
            f"with bind-address {bound}, API servers do not answer at spec.endpoint.address: remove one of the two",
        )
    default = type(endpoint)().vip
    if endpoint.load_balancer is LoadBalancer.EXTERNAL and endpoint.vip == default:
        yield FieldError("spec.endpoint.vip", "must be the address of your load balancer if spec.endpoint.loadBalancer is External")


def _endpoint_host_errors(spec: SealClusterSpec) -> Iterator[FieldError]:
    host, path = spec.endpoint.host, "spec.endpoint.host"
    if not host:
        return
    if max(map(len, host.split("."))) > _LONGEST_LABEL:
        yield FieldError(path, f"has more than {_LONGEST_LABEL} characters between two dots, which DNS does not allow: shorten it")
    if host == spec.endpoint.vip and spec.endpoint.load_balancer is not LoadBalancer.EXTERNAL:
        yield FieldError(path, "equals spec.endpoint.vip, which exists only inside each worker: choose an address that clients reach")


def _is_every_address(bind_address: str) -> bool:
    """True if a server with this bind-address listens on all addresses, however that is spelled."""
    try:
        address = ipaddress.ip_address(bind_address.strip() or "::")
    except ValueError:
        return False
    return (getattr(address, "ipv4_mapped", None) or address).is_unspecified


def _certificate_errors(spec: SealClusterSpec) -> Iterator[FieldError]:
    certificates = spec.certificates
    if duration(certificates.validity) > duration(certificates.ca_validity):
        yield FieldError("spec.certificates.validity", "is longer than caValidity: a certificate cannot outlive its CA")
    yield from certificate_name_errors(certificates.extra_sans, "spec.certificates.extraSANs")


def _window_errors(spec: SealClusterSpec) -> Iterator[FieldError]:
    for index, window in enumerate(spec.rollout.windows):
        path = f"spec.rollout.windows[{index}]"
        zone = time_zone(window.time_zone)
        if zone is None:
            yield FieldError(f"{path}.timeZone", f"{window.time_zone} is no known time zone: want a name such as Europe/Berlin")
            continue
        try:
            starts(window.schedule, 0.0, zone)
        except ValueError as error:
            wanted = "want minute, hour, day of the month, month and day of the week, such as 0 22 * * sat"
            yield FieldError(f"{path}.schedule", f"is no time that exists ({str(error).lower()}): {wanted}")


def _gate_errors(spec: SealClusterSpec) -> Iterator[FieldError]:
    for index, gate in enumerate(spec.rollout.gates or ()):
        if duration(gate.settle) > duration("30m"):
            yield FieldError(f"spec.rollout.gates[{index}].settle", "must be at most 30m, because every host waits for that long")
        if gate.built_in is not None and gate is not spec.rollout.built_in_gate:
            yield FieldError(f"spec.rollout.gates[{index}].builtIn", f"{gate.built_in} is listed twice: remove one of the entries")


def _adoption_errors(spec: SealClusterSpec) -> Iterator[FieldError]:
    installed = {
        "configs": spec.configs,
        "registries": spec.registries,
        "apiServer": spec.api_server_places(),
        **{f"certificates.{name}SecretRef": secret for name, secret in spec.certificates.ca_secrets.items()},
        "endpoint.address": spec.endpoint.address,
        "hostScripts": spec.host_scripts,
        "rollout.task": spec.rollout.task,
        "rollout.reboot": spec.rollout.reboot is not Reboot.NEVER,
    }
    for path in (path for path, value in installed.items() if value and not spec.images):
        yield FieldError(f"spec.{path}", "needs spec.images, because nothing is installed in an adopted cluster without them: remove it")
