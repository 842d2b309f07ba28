"""Validates `spec.hosts`: duplicate and overlapping addresses, environment variables, labels and taints."""

import ipaddress
import re
from collections.abc import Iterator, Mapping

from sealcluster.api.conditions import Reason
from sealcluster.api.field_errors import FieldError
from sealcluster.api.hosts import Host
from sealcluster.api.network import LoadBalancer
from sealcluster.api.scalars import DNS_NAME_PATTERN, MAX_NAME_IN_CERTIFICATE
from sealcluster.api.spec import SealClusterSpec
from sealcluster.api.validation.images import env_errors

_LABEL_VALUE = re.compile(r"[A-Za-z0-9]([-A-Za-z0-9_.]{0,61}[A-Za-z0-9])?")
_MANAGED_LABELS = {"kubernetes.io/hostname", "kubernetes.io/os", "kubernetes.io/arch", "node-role.kubernetes.io/control-plane"}
_ONLY_OF_NODES = "is a label of Nodes only: give the hosts a label of your own in spec.hosts"


def host_errors(spec: SealClusterSpec) -> Iterator[FieldError]:
    """Yields all validation errors of the hosts."""
    yield from _duplicates(spec)
    subnets = [(f"spec.network.{name}", ipaddress.ip_network(subnet)) for name, subnet in spec.network.given_subnets.items()]
    vip_is_ours = spec.endpoint.load_balancer is not LoadBalancer.EXTERNAL
    for index, host in enumerate(spec.hosts):
        path = f"spec.hosts[{index}]"
        for field, address in _addresses(host):
            for name, subnet in () if field == "address" and host.by_name else subnets:
                if ipaddress.ip_address(address) in subnet:
                    remedy = "give the host another address or, if the cluster is new, choose another network"
                    yield FieldError(f"{path}.{field}", f"{address} of host {host.name} lies inside {name}: {remedy}")
            if address == spec.endpoint.address:
                yield FieldError("spec.endpoint.address", f"{address} is the address of host {host.name}: choose an unused address")
            if vip_is_ours and address == spec.endpoint.vip:
                yield FieldError(f"{path}.{field}", f"{address} of host {host.name} is also spec.endpoint.vip: choose another VIP")
        if host.node_ipv6 and not spec.network.dual_stack:
            yield FieldError(f"{path}.nodeIPv6", "needs dual stack: set spec.network.podSubnetIPv6 and serviceSubnetIPv6, or remove it")
        if host.is_control_plane and len(host.name) > MAX_NAME_IN_CERTIFICATE:  # workers: see rules/preflight/checks.py
            yield FieldError(f"{path}.name", f"must have at most {MAX_NAME_IN_CERTIFICATE} characters, because certificates contain it")
        yield from env_errors(host.env, f"{path}.env")
        yield from _label_errors(host.labels, f"{path}.labels")
        yield from _taint_errors(host, path)


def _addresses(host: Host) -> Iterator[tuple[str, str]]:
    yield "address", host.address
    if host.node_ip and host.node_ip != host.address:
        yield "nodeIP", host.node_ip
    if host.node_ipv6:
        yield "nodeIPv6", host.node_ipv6


def _duplicates(spec: SealClusterSpec) -> Iterator[FieldError]:
    """No two hosts have the same SSH server, or the same address of their own."""
    servers: dict[tuple[str, int], str] = {}
    owners: dict[str, str] = {}
    for index, host in enumerate(spec.hosts):
        path = f"spec.hosts[{index}]"
        first = servers.setdefault((host.address, host.port or spec.ssh.port), host.name)
        if first != host.name:
            yield _duplicate(f"{path}.address", host.address, host.name, first, "give each host its own")
        for field, address in _addresses(host):
            if field == "address" and (first != host.name or (host.only_for_ssh and host.node_ip != address)):
                continue
            if (owner := owners.setdefault(address, host.name)) != host.name:
                forwarded = ", or set forwarded: true for hosts behind port forwarding" if field == "address" else ""
                yield _duplicate(f"{path}.{field}", address, host.name, owner, f"give each host its own{forwarded}")


def _duplicate(field: str, address: str, host: str, first: str, remedy: str) -> FieldError:
    return FieldError(field, f"{address} of host {host} is also the address of host {first}: {remedy}", Reason.DUPLICATE_ADDRESS)


def is_qualified(name: str) -> bool:
    """Returns True for a valid key of a label or taint: a name of at most 63 characters, with an optional DNS prefix and a slash."""
    prefix, slash, rest = name.rpartition("/")
    if slash and not (len(prefix) <= 253 and re.fullmatch(DNS_NAME_PATTERN, prefix)):
        return False
    return _LABEL_VALUE.fullmatch(rest) is not None


def host_script_errors(spec: SealClusterSpec) -> Iterator[FieldError]:
    """Yields all validation errors of the host scripts."""
    for index, entry in enumerate(spec.host_scripts or ()):
        path = f"spec.hostScripts[{index}]"
        yield from env_errors(entry.env or {}, f"{path}.env")
        selector = entry.host_selector or {}
        if entry.host_selector is not None and not selector:  # a label without a value is dropped, and every host would be selected
            yield FieldError(f"{path}.hostSelector", "is empty: give each label a value, or remove the field to select all hosts")
        yield from _selector_errors(selector, f"{path}.hostSelector")


def hold_errors(spec: SealClusterSpec) -> Iterator[FieldError]:
    """Yields all validation errors of `spec.rollout.hold`."""
    path, selector = "spec.rollout.hold", spec.rollout.hold
    if selector is None:
        return
    if not selector:  # the API server drops a label without a value
        yield FieldError(path, "is empty: name a label of the workers to hold, with its value, or remove the field to hold none")
    yield from _selector_errors(selector, path)
    for host in filter(spec.rollout.holds, spec.control_plane()):
        remedy = "remove the label from its entry in spec.hosts, or select a label that only workers have"
        yield FieldError(path, f"selects the control-plane host {host.name}, but only workers can be held: {remedy}")


def topology_errors(spec: SealClusterSpec) -> Iterator[FieldError]:
    """Yields the validation error of `spec.rollout.topologyKey`. A worker without that label could hold the replica of any other."""
    path, key = "spec.rollout.topologyKey", spec.rollout.topology_key
    if key is None:
        return
    if key in _MANAGED_LABELS:
        yield FieldError(path, _ONLY_OF_NODES)
    elif not is_qualified(key):
        yield FieldError(path, "is not a valid label key: write the key alone, such as example.com/rack")
    elif lacking := [host for host in spec.workers() if not host.labels.get(key)]:
        others = f", and {len(lacking) - 1} more lack it" if len(lacking) > 1 else ""
        yield FieldError(path, f"the worker {lacking[0].name} has no label {key}{others}: give each worker a value for it in spec.hosts")


def _selector_errors(selector: Mapping[str, str], path: str) -> Iterator[FieldError]:
    for key in sorted(_MANAGED_LABELS.intersection(selector)):
        yield FieldError(f"{path}[{key}]", _ONLY_OF_NODES)
    yield from _label_errors({key: value for key, value in selector.items() if key not in _MANAGED_LABELS}, path)


def unused_hold(spec: SealClusterSpec) -> Iterator[str]:
    """Yields a warning if `spec.rollout.hold` selects no host. With a mistyped label, all workers are updated."""
    if spec.rollout.hold and not any(map(spec.rollout.holds, spec.hosts)):
        yield f"spec.rollout.hold holds no worker, because no entry of spec.hosts has the labels {_written(spec.rollout.hold)}"


def unused_scripts(spec: SealClusterSpec) -> Iterator[str]:
    """Yields a warning for each host script that selects no host."""
    for entry in spec.host_scripts or ():
        if not any(map(entry.selects, spec.hosts)):
            labels = _written(entry.host_selector or {})
            yield f"the host script {entry.name} runs nowhere, because no entry of spec.hosts has the labels {labels}"


def _written(selector: Mapping[str, str]) -> str:
    return ",".join(f"{key}={value}" for key, value in selector.items())


def _label_errors(labels: Mapping[str, str], path: str) -> Iterator[FieldError]:
    for key, value in labels.items():
        field = f"{path}[{key}]"
        if not is_qualified(key):
            yield FieldError(field, "is not a valid label key: want [prefix/]name of letters, digits, '-', '_' and '.'")
        elif key in _MANAGED_LABELS:
            yield FieldError(field, "is set by Kubernetes: remove it")
        if value and not _LABEL_VALUE.fullmatch(value):
            yield FieldError(field, "is not a valid label value: want at most 63 letters, digits, '-', '_' and '.'")


def _taint_errors(host: Host, path: str) -> Iterator[FieldError]:
    seen: set[tuple[str, str]] = set()
    for index, taint in enumerate(host.taints or ()):
        field = f"{path}.taints[{index}]"
        if not is_qualified(taint.key):
            yield FieldError(f"{field}.key", "is not a valid taint key: want [prefix/]name of letters, digits, '-', '_' and '.'")
        if taint.value and not _LABEL_VALUE.fullmatch(taint.value):
            yield FieldError(f"{field}.value", "is not a valid taint value: want at most 63 letters, digits, '-', '_' and '.'")
        if (taint.key, taint.effect) in seen:
            yield FieldError(field, f"lists the taint {taint.key} with the effect {taint.effect} twice: remove one")
        seen.add((taint.key, taint.effect))
