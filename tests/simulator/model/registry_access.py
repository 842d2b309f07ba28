"""The read-only registry with TLS, and what a machine's containerd pulls with. The certificates are real ones."""

from __future__ import annotations

import base64
import tomllib
from collections.abc import Mapping
from dataclasses import dataclass
from functools import lru_cache
from typing import Any

from cryptography import x509

from sealcluster.core import paths
from simulator.model.execution import Execution, Failed
from simulator.model.machine import Machine
from simulator.model.registry import is_listed

MIRRORS = "/etc/containerd/certs.d"
HOSTS_SCRIPT = "scripts/registry-hosts.sh"
"""Only an image that can pull over TLS has it."""


@dataclass(frozen=True)
class Client:
    """How somebody asks the cluster's registry."""

    port: int
    login: tuple[str, str] | None = None
    """None for an image whose login the model does not follow."""
    authority: str | None = None
    """None: plain HTTP."""


def client_in(machine: Machine, path: str, domain: str) -> Client | None:
    """Return what this hosts.toml says about the cluster's registry."""
    for url, table in _tables(machine.files.text(path)).items():
        if f"://{domain}:" in url:
            user, _, password = base64.b64decode(table["header"]["Authorization"].split()[1]).decode().partition(":")
            authority = machine.files.text(table["ca"]) if url.startswith("https:") else None
            return Client(int(url.rpartition(":")[2]), (user, password), authority)
    return None


@lru_cache(maxsize=256)
def _tables(text: str) -> dict[str, Any]:
    return dict(tomllib.loads(text).get("host", {})) if "Authorization" in text else {}


def listens(server: Machine, port: int) -> bool:
    """Tell whether one of the machine's two registries has this port at the machine's address."""
    ports = {"registry": server.registry.port, paths.PULL_UNIT: server.registry.pull_port}
    return not server.registry.hides(port) and any(server.units.active(unit) and port == own for unit, own in ports.items())


def refusal(server: Machine, client: Client) -> str:
    """Return why a registry that listens serves this client nothing; empty if it does."""
    if not server.units.answers("registry" if client.port == server.registry.port else paths.PULL_UNIT):
        return "timeout awaiting response headers"
    if client.authority is None:
        return "" if client.login is None or server.registry.admits(*client.login) else "401 Unauthorized"
    if not _trusts(client.authority, server.registry.certificates):
        return "x509: certificate signed by unknown authority"
    assert client.login is not None
    return "" if is_listed(server.files.text(paths.REGISTRY_READERS), *client.login) else "401 Unauthorized"


@lru_cache(maxsize=256)
def _trusts(authority: str, chain: str) -> bool:
    if "BEGIN CERTIFICATE" not in authority:
        return False
    subject = x509.load_pem_x509_certificate(authority.encode()).subject
    return any(certificate.issuer == subject for certificate in x509.load_pem_x509_certificates(chain.encode()))


def read_push_address(machine: Machine) -> None:
    """Do what the registry that takes pushes does at its start."""
    machine.registry.is_local = f"REGISTRY_HTTP_ADDR=127.0.0.1:{machine.registry.port}\n" in machine.files.text(paths.REGISTRY_LOCAL)


def serve(run: Execution) -> None:
    """Do what the image's registry-pull.sh does. The process reads its certificates only when it starts."""
    machine = run.machine
    if paths.PULL_UNIT not in machine.units.table or not machine.files.exists(paths.REGISTRY_KEY):
        return
    port = int(machine.files.text(paths.REGISTRY_PORT))
    if port in machine.hardware.busy_ports:
        raise Failed(1, f"port {port} is in use; free it, or set spec.registry.pullPort")
    machine.registry.pull_port, machine.registry.certificates = port, machine.files.text(paths.REGISTRY_KEY)
    machine.units.start(paths.PULL_UNIT, run.now)


def point_containerd(machine: Machine, server: str, env: Mapping[str, str], *, knows_tls: bool = True) -> None:
    """Do what the image's registry-hosts.sh does, or the init script of a recipe before it."""
    if knows_tls and machine.files.exists(paths.REGISTRY_LOGIN):
        url = f"https://{server.partition(':')[0]}:{machine.files.text(paths.REGISTRY_PORT).strip()}"
        login = machine.files.text(paths.REGISTRY_LOGIN).strip()
    elif env.get("SEALOS_SYS_REGISTRY_TLS") != "on" and env.get("registryPassword"):
        url, login = f"http://{server}", f"{env['registryUsername']}:{env['registryPassword']}"
    else:
        return
    header = f'header.Authorization = "Basic {base64.b64encode(login.encode()).decode()}"'
    text = f'server = "{url}"\n[host."{url}"]\nca = "{paths.REGISTRY_CA}"\n{header}\n'
    machine.files.write(f"{MIRRORS}/{server}/hosts.toml", text.encode(), 0o600)
