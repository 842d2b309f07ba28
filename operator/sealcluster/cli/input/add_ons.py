"""Turns `--with` and `--set` into ordinary entries of `spec.images`."""

from __future__ import annotations

import difflib
import re
from collections.abc import Sequence
from typing import Any

from sealcluster.api.built_in import ADD_ONS, OPERATOR, add_on_name, add_on_sources, default_values
from sealcluster.api.conditions import Reason
from sealcluster.cli.errors import print_message
from sealcluster.cli.input.image_names import image_repository
from sealcluster.cli.input.pod_network import is_built_in_root
from sealcluster.core.builtin import CILIUM, DEFAULT_NETWORK, newest_release
from sealcluster.core.errors import TerminalError
from sealcluster.core.images import VERSION, version_numbers
from sealcluster.core.objects import field_at
from sealcluster.readers import user_yaml
from sealcluster.render.manifests import merged
from sealcluster.rules.add_on_checks import release_for

STANDARD = "standard"
_POLICIES = "kube-network-policies"
_FIRST_WITHOUT_IPVS = (1, 35)
"""From this version on, kube-proxy uses IPVS only if the spec asks for it."""
_TYPED = re.compile(r"""(?is)true|false|null|0|-?[1-9][0-9]*|[\[{"'].*""")
"""Values of `--set` that are read as YAML. All others stay as typed, such as the tag 1.10, as they do for Helm."""

Document = dict[str, Any]


def add_on_refs(texts: Sequence[str], refs: Sequence[str]) -> list[str]:
    """Returns the references for `--with`, except those of add-ons that are among `refs`, the cluster's other images."""
    present = {add_on_name(ref) for ref in refs}
    has_flannel = image_repository(DEFAULT_NETWORK) in map(image_repository, refs)
    found: dict[str, str] = {}
    for word in (word.strip().lower() for text in texts for word in text.split(",") if word.strip()):
        names = [name for name in ADD_ONS if add_on_sources(name).get(STANDARD)] if word == STANDARD else [_known(word)]
        if word == STANDARD and not has_flannel:
            print_message(
                f"note: {STANDARD} leaves out {_POLICIES}, which is for the built-in Flannel; other pod networks enforce policies"
            )
            names.remove(_POLICIES)
        found |= {name: _release(name, _kubernetes_version(refs)) for name in names if name not in present}
    return list(found.values())


def _known(name: str) -> str:
    if name == CILIUM:
        raise _invalid(f"reading --with: {CILIUM} is a pod network", f"write --network {CILIUM}")
    choices = [each for each in (STANDARD, *ADD_ONS, OPERATOR) if each != CILIUM]
    if name in choices:
        return name
    nearest = difflib.get_close_matches(name, choices, 1)
    hint = f"did you mean {nearest[0]}?" if nearest else f"choose from {', '.join(choices)}"
    raise _invalid(f"reading --with: there is no add-on {name[:60]!a}", hint)


def _kubernetes_version(refs: Sequence[str]) -> str:
    """Returns the version in the name of the root file system; empty if it has none. The command's own images come last."""
    roots = [ref for ref in refs if is_built_in_root(ref) or image_repository(ref).endswith("/kubernetes")]
    found = VERSION.search(roots[-1].partition("@")[0].rpartition(":")[2]) if roots else None
    return found[0] if found else ""


def _release(name: str, kubernetes: str) -> str:
    ref = release_for(name, kubernetes) if kubernetes else newest_release(name)
    if not ref:
        raise _invalid(
            f"reading --with: no built-in version of {name} supports Kubernetes {kubernetes}", "name the other add-ons one by one"
        )
    return ref


def set_values(spec: Document, assignments: Sequence[str]) -> None:
    """Sets the values of `--set IMAGE.KEY=VALUE` in the entries of the spec."""
    for assignment in assignments:
        path, equals, text = assignment.partition("=")
        name, *keys = path.split(".")
        if not equals or not keys or not all(keys):
            raise _invalid(f"reading --set: {path[:80]!a} is not IMAGE.KEY=VALUE", "write it like metallb.addresses=10.0.0.240-10.0.0.250")
        entry = next((image for image in spec["images"] if image["name"] == name), None)
        if entry is None:
            names = ", ".join(image["name"] for image in spec["images"])
            raise _invalid(f"reading --set: the cluster has no image {name[:60]!a}", f"add it with --with, or name one of {names}")
        built_in = add_on_name(entry["ref"])
        value = _value(text, field_at(default_values(built_in), *keys) if built_in else None, path)
        for key in reversed(keys):
            value = {key: value}
        entry["values"] = merged(entry.get("values", {}), value)


def _value(text: str, default: object, path: str) -> object:
    """Returns the value that a text means. The default of a built-in add-on tells whether it is a text or a list."""
    if isinstance(default, list) and not text.startswith("["):
        return [item.strip() for item in text.split(",") if item.strip()]
    if isinstance(default, str) or not _TYPED.fullmatch(text):
        return text
    try:
        return next(iter(user_yaml.load(text)), None)
    except ValueError as error:
        raise _invalid(f"reading --set {path}: {error}", "put text with special characters in quotes, as in YAML") from None


def prepare_for_metallb(spec: Document) -> None:
    """Turns strict ARP on where kube-proxy may use IPVS. Every host would otherwise answer for MetalLB's addresses."""
    mode = spec.get("network", {}).get("proxyMode", "Auto")
    version = version_numbers(_kubernetes_version([image["ref"] for image in spec["images"]]))
    if mode == "ipvs" or (mode == "Auto" and version < _FIRST_WITHOUT_IPVS):
        spec["kubeadm"] = merged(spec.get("kubeadm", {}), {"kubeProxy": {"ipvs": {"strictARP": True}}})


def prepare_for_cilium(spec: Document) -> None:
    """Leaves kube-proxy out of a new cluster in which Cilium replaces it."""
    entries = [image for image in spec["images"] if add_on_name(image["ref"]) == CILIUM]
    if any(field_at(entry, "values", "replaceKubeProxy") is True for entry in entries):
        skipped = field_at(spec, "kubeadm", "init", "skipPhases") or []
        phases = list(dict.fromkeys([*skipped, "addon/kube-proxy"]))
        spec["kubeadm"] = merged(spec.get("kubeadm", {}), {"init": {"skipPhases": phases}})


def _invalid(message: str, remedy: str) -> TerminalError:
    return TerminalError(message, reason=Reason.INVALID_SPEC, remedy=remedy)
