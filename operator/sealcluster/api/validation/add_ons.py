"""Validates the entries of add-ons and charts in `spec.images`, the values of the built-in ones, and `spec.registries`."""

import difflib
import ipaddress
import json
from collections.abc import Iterator, Mapping
from typing import Any

from sealcluster.api.built_in import OPERATOR, add_on_name, default_values
from sealcluster.api.field_errors import FieldError
from sealcluster.api.images import ClusterImage
from sealcluster.api.spec import SealClusterSpec
from sealcluster.api.validation.chart_values import chart_value_errors
from sealcluster.api.validation.images import secret_errors

_TYPES = {bool: "true or false", int: "a whole number", str: "text", list: "a list of texts", dict: "a map"}
_Address = ipaddress.IPv4Address | ipaddress.IPv6Address


def add_on_errors(spec: SealClusterSpec) -> Iterator[FieldError]:
    """Yield the errors of all entries that can be found without their images, Secrets and ConfigMaps."""
    seen: set[str] = set()
    for index, entry in enumerate(spec.images):
        path, name = f"spec.images[{index}]", add_on_name(entry.ref)
        yield from _entry_errors(entry, path)
        if not name or entry.is_removed:
            continue
        if name in seen:
            yield FieldError(f"{path}.ref", f"names {name} a second time: a cluster can have it once, so remove one entry")
        seen.add(name)
        yield from value_errors(spec, name, entry.values or {}, f"{path}.values", complete=not entry.values_from)


def _entry_errors(entry: ClusterImage, path: str) -> Iterator[FieldError]:
    is_chart = entry.ref.startswith("chart:") and "://" in entry.ref
    if entry.chart is not None and not is_chart:
        yield FieldError(f"{path}.chart", "is only for a ref of the form chart:REPOSITORY/NAME:VERSION: remove it")
    if entry.args is not None and (is_chart or add_on_name(entry.ref)):
        yield FieldError(f"{path}.args", "cannot be used, because this add-on has no commands: use values")
    if entry.is_removed and (entry.pod_network or entry.ref.startswith("flannel:")):
        yield FieldError(f"{path}.mode", "must not be Remove: all pods would lose their network. To replace the network, delete this entry")
    elif entry.mode is not None and entry.ref.startswith("kubernetes:"):
        yield FieldError(f"{path}.mode", "is only for applications: remove it")
    yield from secret_errors(json.dumps(entry.values, default=str), f"{path}.values")


def value_errors(spec: SealClusterSpec, name: str, values: Mapping[str, Any], path: str, *, complete: bool = True) -> Iterator[FieldError]:
    """Yield the errors in the values of a built-in add-on. `complete`: no further values follow from elsewhere."""
    if name == OPERATOR:
        yield from chart_value_errors(values, path)
        return
    defaults = default_values(name)
    wrong = [error for key, value in values.items() if (error := _value_error(name, str(key), value, f"{path}.{key}"))]
    yield from wrong
    if name == "metallb" and not wrong and (complete or "addresses" in values):
        yield from _range_errors(spec, values.get("addresses") or defaults["addresses"], f"{path}.addresses")


def _value_error(name: str, key: str, value: object, path: str) -> FieldError | None:
    defaults = default_values(name)
    if key not in defaults:
        nearest = difflib.get_close_matches(key, list(defaults), 1, cutoff=0.4)
        hint = f"did you mean {nearest[0]}?" if nearest else f"it has {', '.join(defaults)}"
        return FieldError(path, f"is no value of {name}: {hint}")
    expected = type(defaults[key])
    has_other_items = isinstance(value, list) and not all(isinstance(item, str) for item in value)
    if value is not None and (type(value) is not expected or has_other_items):
        return FieldError(path, f"must be {_TYPES[expected]}")
    if isinstance(value, int) and value < 0:
        return FieldError(path, "must not be negative")
    if key == "path" and isinstance(value, str) and (not value.startswith("/") or not value.strip("/")):
        return FieldError(path, "must be a directory below /, such as /srv/volumes")
    if key == "address" and isinstance(value, str) and value and not all(map(_is_address, value.split(","))):
        return FieldError(path, "must be an address from the range of metallb, such as 10.0.0.240")
    return None


def _is_address(text: str) -> bool:
    try:
        ipaddress.ip_address(text.strip())
    except ValueError:
        return False
    return True


def _range_errors(spec: SealClusterSpec, ranges: list[str], path: str) -> Iterator[FieldError]:
    if not ranges:
        yield FieldError(path, "needs a range of unused addresses in the hosts' network, such as [10.0.0.240-10.0.0.250]")
    for index, text in enumerate(ranges):
        try:
            first, last = _bounds(text)
        except (ValueError, TypeError):
            yield FieldError(f"{path}[{index}]", "must be a range such as 10.0.0.240-10.0.0.250, or a network such as 10.0.0.240/28")
            continue
        for what, (start, end) in _addresses_in_use(spec):
            if start.version == first.version and int(start) <= int(last) and int(first) <= int(end):
                yield FieldError(f"{path}[{index}]", f"contains {what}: choose unused addresses")
                break


def _bounds(text: str) -> tuple[_Address, _Address]:
    """Return the first and the last address of a range or a network. Raises ValueError."""
    if "/" in text:
        network = ipaddress.ip_network(text)
        return network[0], network[-1]
    first, last = (ipaddress.ip_address(part.strip()) for part in text.split("-"))
    if first.version != last.version or int(first) > int(last):
        raise ValueError(text)
    return first, last


def _addresses_in_use(spec: SealClusterSpec) -> Iterator[tuple[str, tuple[_Address, _Address]]]:
    """Yield a description and the bounds of each address and network that the spec names."""
    single = [(f"the address of host {host.name}", text) for host in spec.hosts for text in (host.address, host.node_ip, host.node_ipv6)]
    single += [("spec.endpoint.address", spec.endpoint.address), ("spec.endpoint.vip", spec.endpoint.vip)]
    for what, text in single:
        try:
            address = ipaddress.ip_address(text or "")
        except ValueError:  # a DNS name, or none
            continue
        yield f"{what} ({address})", (address, address)
    for field, subnet in spec.network.subnets.items():
        yield f"addresses of spec.network.{field}", _bounds(subnet)


def registry_errors(spec: SealClusterSpec) -> Iterator[FieldError]:
    """Yield the errors of `spec.registries`."""
    seen: set[str] = set()
    for index, registry in enumerate(spec.registries or ()):
        path = f"spec.registries[{index}]"
        if registry.name in seen:
            yield FieldError(f"{path}.name", "is listed twice: put its mirrors into one entry")
        seen.add(registry.name)
        if registry.name.partition(":")[0] == spec.registry.domain:
            yield FieldError(f"{path}.name", "is the cluster's own registry, which needs no entry: remove it")
        if registry.name in ("index.docker.io", "registry-1.docker.io"):
            yield FieldError(f"{path}.name", "is not what hosts call Docker Hub: write docker.io")
        urls = [mirror.url.rstrip("/") for mirror in registry.mirrors]
        if len(set(urls)) < len(urls):
            yield FieldError(f"{path}.mirrors", "has a URL twice: remove one")
