"""Renders containerd's settings for the registries of `spec.registries`. Pure."""

from __future__ import annotations

import base64
import json
from dataclasses import dataclass, field
from urllib.parse import urlsplit

FOLDER = "/etc/containerd/certs.d"


@dataclass(frozen=True, slots=True)
class Server:
    """A server from which hosts pull."""

    url: str
    login: tuple[str, str] | None = field(default=None, repr=False)
    authority: str = ""
    """PEM certificates to trust."""


def registry_files(name: str, origin: Server, before: list[Server]) -> dict[str, str]:
    """Return the files of one registry by path. Hosts ask the servers in `before` in their order, and then the registry itself."""
    folder = f"{FOLDER}/{name}"
    files, lines = {}, ["# SealCluster writes this file from spec.registries.", f'server = "{origin.url}"']
    tables = {"": origin}
    for server in before:
        tables.setdefault(f'host."{_api_url(server.url)}"', server)  # a table that is there twice would make the whole file unreadable
    for number, (table, server) in enumerate(tables.items()):
        if table:
            lines += ["", f"[{table}]", 'capabilities = ["pull", "resolve"]', 'dial_timeout = "6s"']
        if table and urlsplit(_api_url(server.url)).path:
            lines.append("override_path = true")
        if server.authority:
            files[f"{folder}/sealcluster-{number}.pem"] = server.authority
            lines.append(f'ca = "{folder}/sealcluster-{number}.pem"')
        if server.login is not None:
            basic = base64.b64encode(":".join(server.login).encode()).decode()
            lines += [f"[{table}.header]" if table else "[header]", f"Authorization = {json.dumps(f'Basic {basic}')}"]
    return {**files, f"{folder}/hosts.toml": "\n".join(lines) + "\n"}


def _api_url(url: str) -> str:
    """Return the URL as containerd takes it. A path that ends in /v2 is the API's own, and any other path comes after /v2."""
    parts = urlsplit(url.rstrip("/"))
    path = "" if parts.path == "/v2" else parts.path.removeprefix("/v2/").lstrip("/")
    root = f"{parts.scheme}://{parts.netloc}"
    if path.endswith("/v2"):
        return root + parts.path
    return f"{root}/v2/{path}" if path else root
