"""Compares the names of a control plane's servers with the name constraints of a user's CA (RFC 5280, 4.2.1.10)."""

from __future__ import annotations

import ipaddress
from collections.abc import Iterable, Mapping

from cryptography import x509
from cryptography.x509.oid import NameOID

from sealcluster.pki.chains import Chain, extension
from sealcluster.pki.custom import refusal
from sealcluster.pki.leaf_certificates import LeafSpec


def check_names(chains: Mapping[str, Chain], leaves: Iterable[LeafSpec]) -> None:
    """Raise TerminalError if a CA forbids a name of a server. Whoever trusts the root would refuse its whole certificate."""
    for leaf in leaves:
        if "server" not in leaf.usages:
            continue
        if names := _forbidden_names(chains.get(leaf.ca, ()), leaf):
            cause = f"its name constraints forbid {', '.join(names)}, which the certificate {leaf.name} needs"
            raise refusal(leaf.ca, cause, "supply a CA that permits them, or change these names and addresses in the spec")


def _forbidden_names(chain: Chain, leaf: LeafSpec) -> list[str]:
    constraints = [found for certificate in chain if (found := extension(certificate, x509.NameConstraints)) is not None]
    names: dict[str, x509.GeneralName] = {name: x509.DNSName(name) for name in leaf.dns_names}
    names |= {address: x509.IPAddress(ipaddress.ip_address(address)) for address in leaf.addresses}
    names[f"CN={leaf.common_name}"] = x509.DirectoryName(x509.Name([x509.NameAttribute(NameOID.COMMON_NAME, leaf.common_name)]))
    return [text for text, name in names.items() if not all(_permits(each, name) for each in constraints)]


def _permits(constraints: x509.NameConstraints, name: x509.GeneralName) -> bool:
    """Return whether the name is allowed. Subtrees restrict only names of their own type."""
    permitted = [tree for tree in constraints.permitted_subtrees or () if type(tree) is type(name)]
    excluded = [tree for tree in constraints.excluded_subtrees or () if type(tree) is type(name)]
    if any(_contains(tree, name) or _is_wildcard_for(name, tree) for tree in excluded):
        return False
    return not permitted or any(_contains(tree, name) for tree in permitted)


def _is_wildcard_for(name: x509.GeneralName, other: x509.GeneralName) -> bool:
    return isinstance(name, x509.DNSName) and name.value == f"*.{other.value.lower().partition('.')[2]}"


def _contains(tree: x509.GeneralName, name: x509.GeneralName) -> bool:
    if isinstance(name, x509.IPAddress):
        return name.value in tree.value
    if isinstance(name, x509.DirectoryName):
        return bool(name.value.rdns[: len(tree.value.rdns)] == tree.value.rdns)
    domain = tree.value.lower()
    if not domain or domain.startswith("."):  # with a leading dot, the domain itself is not included
        return str(name.value).endswith(domain)
    return f".{name.value}".endswith(f".{domain}")
