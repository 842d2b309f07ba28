"""Builds a SealCluster from the options of `sealcluster run`.

For an existing cluster, options only add: new images and hosts join, everything else stays. To remove something, the user edits the
manifest and applies it, so that a forgotten option never removes a host.
"""

from __future__ import annotations

from collections import Counter
from collections.abc import Callable, Container, Mapping, Sequence
from typing import Any

from sealcluster.api import Role
from sealcluster.api.network import by_family
from sealcluster.api.scalars import is_ipv4
from sealcluster.cli.errors import print_message
from sealcluster.cli.input.add_ons import add_on_refs, kubernetes_version, prepare_for_add_ons, with_network_images
from sealcluster.cli.input.config_files import add_config_files
from sealcluster.cli.input.image_names import image_name, image_reference, image_repository
from sealcluster.cli.input.own_operator import add_operator
from sealcluster.cli.input.parsers import parse_bastion, refuse_strays
from sealcluster.cli.input.pod_network import Network
from sealcluster.cli.input.set_values import set_values
from sealcluster.cli.input.ssh_names import Target, targets
from sealcluster.cli.input.variables import add_variables
from sealcluster.cli.options import ClusterOptions
from sealcluster.core.errors import invalid_spec
from sealcluster.core.records.sides import LOCAL_LOGIN
from sealcluster.render.clusterfile.vip import DEFAULT_VIP, usable_vip

CREDENTIALS = LOCAL_LOGIN
"""Name of the Secret for credentials from the login options."""

Document = dict[str, Any]


def build(options: ClusterOptions, before: Mapping[str, Any] | None, choose: Callable[[str, str], str] = lambda ref, _: ref) -> Document:
    """Returns the SealCluster as a document that is not validated yet. `before`: the manifest that was applied last, if any.

    `choose` gets each release that the command does not name itself, and the version of Kubernetes. It returns the release to take.
    """
    spec: Document = dict(before["spec"]) if before else {}
    refuse_strays(options.images or (), [*(options.masters or ()), *(options.nodes or ())])
    refs, existing = [image_reference(text, options.transport) for text in options.images or ()], spec.get("images", [])
    network = Network.NONE if spec.get("adopt") and options.network is None else options.network  # it has its own
    known_refs = [image["ref"] for image in existing]
    kubernetes = kubernetes_version([*known_refs, *refs])
    completed = with_network_images(refs, network, known_refs, is_adopted=bool(spec.get("adopt")))
    refs = [ref if ref in refs else choose(ref, kubernetes) for ref in completed]
    add_ons = [choose(ref, kubernetes) for ref in add_on_refs(options.add_ons or (), [*known_refs, *refs])]
    spec["images"] = _images([*refs, *add_ons], existing)
    if options.self_managed:
        add_operator(spec)
    set_values(spec, options.values or ())
    addresses = {host["address"] for host in spec.get("hosts", ())}
    masters, nodes = targets(options, "--masters", addresses), targets(options, "--nodes", addresses)
    spec["ssh"] = _ssh(options, dict(spec.get("ssh", {})) if before else _shared([*masters, *nodes]))
    spec["hosts"] = _hosts(options.name, masters, nodes, spec.get("hosts", []), spec["ssh"])
    if options.install_packages:
        spec["installPackages"] = True
    if options.env:
        add_variables(spec, options.env)
    known = spec.get("network", {})
    if options.config_file:
        add_config_files(spec, options.config_file)
    _add_networks(spec, options, known)
    prepare_for_add_ons(spec, add_ons, is_new_cluster=before is None)
    metadata = dict(before["metadata"]) if before else {"name": options.name}
    return {"apiVersion": "sealcluster.io/v1alpha1", "kind": "SealCluster", "metadata": metadata, "spec": spec}


def _add_networks(spec: Document, options: ClusterOptions, known: Mapping[str, Any]) -> None:
    """Sets the networks of the options, and a virtual address outside them. `known`: spec.network before any file."""
    notes: list[str] = []
    for field, subnet in by_family({"podSubnet": options.pod_subnet, "serviceSubnet": options.service_subnet}).items():
        if subnet:
            if spec.get("network", {}).get(field) not in (subnet, known.get(field)):
                notes.append(f"{field} of --config-file is dropped, because an option sets it to {subnet}")
            spec["network"] = {**spec.get("network", {}), field: subnet}
    endpoint = spec.get("endpoint", {})
    vip = usable_vip(endpoint.get("vip", DEFAULT_VIP), spec.get("network", {}), notes)
    if vip != DEFAULT_VIP:
        spec["endpoint"] = {**endpoint, "vip": vip}
    for note in notes:
        print_message(f"note: {note}")


def _images(refs: Sequence[str], before: Sequence[Mapping[str, Any]]) -> list[Document]:
    """Returns spec.images: a new version replaces the image from the same repository, other new images follow the existing ones."""
    images = [dict(image) for image in before]
    existing = {image["name"]: image_repository(image["ref"]) for image in images}
    used = {image["name"] for image in images if image["ref"] in refs}  # the command lists them, so nothing replaces them
    for ref in refs:
        if any(image["ref"] == ref for image in images):
            continue
        same_repository = (name for name, repository in existing.items() if repository == image_repository(ref) and name not in used)
        name = next(same_repository, "") or _free_image_name(ref, images, used)
        used.add(name)
        if name in existing:
            next(image for image in images if image["name"] == name)["ref"] = ref
        else:
            images.append({"name": name, "ref": ref})
    return images


def _free_image_name(ref: str, images: Sequence[Mapping[str, Any]], used: Container[str]) -> str:
    base = image_name(ref)
    candidates = (base if number == 1 else f"{base}-{number}" for number in range(1, len(images) + 3))
    return next(name for name in candidates if name not in used)


def _hosts(cluster: str, masters: list[Target], nodes: list[Target], before: Sequence[Mapping[str, Any]], ssh: Document) -> list[Document]:
    hosts = [dict(host) for host in before]
    shared = _shared_addresses([*masters, *nodes], ssh)
    for letter, listed, role, option in (("m", masters, Role.CONTROL_PLANE, "--masters"), ("w", nodes, Role.WORKER, "--nodes")):
        _refuse_repeated(listed, ssh, option)
        for target in listed:
            address = target.address
            host = find_host(hosts, target, ssh, shared=address in shared)
            if host is None:
                host = {"name": _free_host_name(f"{cluster}-{letter}", hosts), "address": address, "roles": [str(role)]}
                if is_ipv4(address) and (address in shared or any(h["address"] == address for h in hosts)):
                    host["forwarded"] = True
                hosts.append(host)
            elif role not in host["roles"]:
                _add_role(host, role, target, ssh, option)
            _set_access(host, target, ssh)
    if not hosts:
        raise invalid_spec(
            "reading --masters: a new cluster needs at least one control-plane host", "pass its address, such as --masters 10.0.0.11"
        )
    return hosts


def _add_role(host: Document, role: Role, target: Target, ssh: Document, option: str) -> None:
    """Makes a control-plane host a worker too. Raises TerminalError for the reverse, which would reset the host."""
    may_be_another_machine = bool(target.port) and target.port != _port(host.get("port"), ssh)
    if role is not Role.WORKER or may_be_another_machine:
        raise invalid_spec(
            f"reading {option}: {target.address} is already host {host['name']} with the role {', '.join(host['roles'])}",
            "to change a role, run `sealcluster edit`",
        )
    host["roles"] = [*host["roles"], str(role)]
    print_message(f"note: the control-plane host {host['name']} ({target.address}) is in {option}, so it also takes ordinary pods")


def _shared_addresses(listed: Sequence[Target], ssh: Document) -> set[str]:
    """Returns the addresses that are listed with several ports, and so lead to several hosts."""
    distinct = {(target.address, _port(target.port, ssh)) for target in listed}
    return {address for address, count in Counter(address for address, _ in distinct).items() if count > 1}


def find_host(hosts: Sequence[Document], target: Target, ssh: Document, *, shared: bool = False) -> Document | None:
    """Returns the entry of spec.hosts that a target means. Another port corrects that of the host, unless several hosts share the address."""
    same = [host for host in hosts if host["address"] == target.address]
    if shared or len(same) > 1 or any(host.get("forwarded") for host in same):
        same = [host for host in same if _port(host.get("port"), ssh) == _port(target.port, ssh)]
    return next(iter(same), None)


def _port(own: int | None, ssh: Document) -> int:
    return own or int(ssh.get("port", 22))


def _refuse_repeated(listed: list[Target], ssh: Document, option: str) -> None:
    """Different names may lead to the same address and port."""
    for (address, port), count in Counter((target.address, _port(target.port, ssh)) for target in listed).items():
        if count > 1:
            raise invalid_spec(
                f"reading {option}: {count} hosts are at {address}, port {port}",
                "name each host once, and check HostName and Port in ~/.ssh/config",
            )


def _set_access(host: Document, target: Target, ssh: Document) -> None:
    if target.port:
        host["port"] = target.port
    if own := {field: value for field, value in _login(target).items() if value != _without_secrets(ssh.get(field))}:
        host["ssh"] = {**host.get("ssh", {}), **own}


def _without_secrets(value: Any) -> Any:
    """Returns jump hosts as they were before `refer_to_keys`."""
    if isinstance(value, list):
        return [_without_secrets(item) for item in value]
    if isinstance(value, dict):
        return {field: _without_secrets(item) for field, item in value.items() if field != "credentialsSecretRef"}
    return value


def _login(target: Target) -> Document:
    return {field: value for field, value in (("user", target.user), ("bastion", target.bastion)) if value}


def _shared(listed: Sequence[Target]) -> Document:
    """Returns the settings that all hosts have. They belong in spec.ssh, which also leads to hosts that have left the spec."""
    first = _login(listed[0]) if listed else {}
    return {field: value for field, value in first.items() if all(_login(target).get(field) == value for target in listed)}


def _free_host_name(prefix: str, hosts: Sequence[Mapping[str, Any]]) -> str:
    taken = {host["name"] for host in hosts}
    return next(name for name in (f"{prefix}{n}" for n in range(1, len(hosts) + 2)) if name not in taken)


def _ssh(options: ClusterOptions, ssh: Document) -> Document:
    if options.user is not None:
        ssh["user"] = options.user
    if options.port is not None:
        ssh["port"] = options.port
    if options.bastion is not None:
        ssh["bastion"] = parse_bastion(options.bastion)
    ssh.setdefault("credentialsSecretRef", {"name": CREDENTIALS})
    keys = dict(ssh.get("hostKeys", {"policy": "TrustOnFirstUse"}))
    if options.strict_host_keys:
        keys["policy"] = "Strict"
    ssh["hostKeys"] = keys
    return ssh
