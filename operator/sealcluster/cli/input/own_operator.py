"""Turns `--self-managed` into an entry of `spec.images`, and checks that its operator can reach the images."""

from __future__ import annotations

import ipaddress
import os
from pathlib import Path
from typing import Any
from urllib.parse import urlsplit

from sealcluster.api import SealClusterSpec
from sealcluster.api.built_in import OPERATOR, own_version
from sealcluster.api.conditions import Reason
from sealcluster.cli.input.text_files import read
from sealcluster.cli.state.settings import Settings
from sealcluster.core.errors import TerminalError
from sealcluster.images.mirror import VARIABLE, Mirror, split
from sealcluster.render.manifests import merged
from sealcluster.rules.self_management import operator_entry, value_at

Document = dict[str, Any]


def add_operator(spec: Document) -> None:
    """Adds the operator of this version, or updates its entry. An image from a registry stays."""
    entry = next((image for image in spec["images"] if image["name"] == OPERATOR), None)
    if entry is None:
        entry = {"name": OPERATOR, "ref": f"{OPERATOR}:"}
        spec["images"].append(entry)
    if entry["ref"].startswith(f"{OPERATOR}:"):
        entry["ref"] = _own_image()
    if entry.get("mode") == "Remove":
        del entry["mode"]
    entry["values"] = merged(entry.get("values", {}), {"selfManaged": {"enabled": True}})


def _own_image() -> str:
    return f"{OPERATOR}:v{own_version()}"


def refuse_other_version(spec: SealClusterSpec) -> None:
    """Raises TerminalError if the cluster's operator is to be of a version that this package cannot assemble."""
    entry = operator_entry(spec)
    if entry is not None and entry.ref != _own_image():
        raise TerminalError(
            f"updating the operator to {entry.ref}: this command line can only assemble {_own_image()}",
            reason=Reason.INVALID_SPEC,
            remedy="run the command with that version of sealcluster",
        )


def pass_settings(spec: Document, settings: Settings) -> None:
    """Gives the operator the command line's mirrors and registries, unless its values name some."""
    mirrors = _mirrors(settings)
    operator = {"mirror": mirrors if all(map(_is_public, mirrors)) else [], "insecureRegistries": list(settings.insecure_registries)}
    values: Document = {"operator": {key: value for key, value in operator.items() if value}}
    if settings.registry_ca:
        values["extraCA"] = {"pem": read(Path(settings.registry_ca))}
    entry = next(image for image in spec["images"] if image["name"] == OPERATOR)
    entry["values"] = merged({key: value for key, value in values.items() if value}, entry["values"])


def refuse_unreachable_images(spec: SealClusterSpec, settings: Settings) -> None:
    """Raises TerminalError if the cluster is to manage itself with images that only this computer can get."""
    entry = operator_entry(spec)
    if entry is None or entry.values_from:  # those values may hold anything
        return
    values = entry.values or {}
    files = [image.name for image in spec.images if str(image.ref).startswith(("oci-archive:", "docker-archive:"))]
    if files and not value_at(values, "archives", "existingClaim"):
        raise TerminalError(
            f"making the cluster manage itself: its operator cannot read the files of the images {', '.join(files)}",
            reason=Reason.INVALID_SPEC,
            remedy="push them to a registry, and name them by it",
        )
    if _mirrors(settings) and not value_at(values, "operator", "mirror") and not value_at(values, "operator", "extraEnv"):
        raise TerminalError(
            "making the cluster manage itself: its operator has no mirror, and cannot take over a file, a local address or a password",
            reason=Reason.INVALID_SPEC,
            remedy=f"name one that the control-plane hosts reach in the value operator.mirror: --set {OPERATOR}.operator.mirror=URL",
        )


def _mirrors(settings: Settings) -> list[str]:
    return list(split(settings.mirror or [os.environ.get(VARIABLE, "")]))


def _is_public(entry: str) -> bool:
    """Returns True for a mirror that other machines can use, and that everybody who reads the SealCluster may know."""
    servers = Mirror.parse([entry]).servers.values()
    return bool(servers) and not any(server.credentials or _is_local(urlsplit(f"//{server.host}").hostname or "") for server in servers)


def _is_local(host: str) -> bool:
    try:
        return ipaddress.ip_address(host).is_loopback
    except ValueError:
        return host == "localhost"
