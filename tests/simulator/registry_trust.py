"""The judge of the cluster's registry: no worker can push, no password travels in clear text unasked, and no change of keys or logins refuses a pull."""

from __future__ import annotations

import base64
from collections.abc import Iterator

from sealcluster.api.network import Push
from sealcluster.core import paths
from sealcluster.rules.registry.registry_access import registry_warnings
from sealcluster.status.report import Report
from simulator.model import etc_hosts
from simulator.model.machine import Machine
from simulator.model.model import Model
from simulator.model.registry_access import HOSTS_SCRIPT, MIRRORS, client_in, listens, refusal
from simulator.simulation import Simulation

DOMAIN = "sealos.hub"


def broken_trust(sim: Simulation, report: Report) -> Iterator[str]:
    """Yield what must not be in a Ready cluster whose hosts are all in service, and have an image that can pull over TLS."""
    if not report.ready or any(host.set_aside or host.facts is None for host in report.view.desired_hosts):
        return
    roles = {host.name: host.is_control_plane for host in report.view.spec.hosts}
    owned = [(machine, machine.owner.name) for machine in sim.model.machines.values() if machine.owner and machine.owner.name in roles]
    if not all(machine.files.exists(f"{paths.rootfs(sim.name)}/{HOSTS_SCRIPT}") for machine, _ in owned):
        return
    port = report.view.spec.pull_port
    is_unusable = port in sim.model.network.closed_ports or any(port in machine.hardware.busy_ports for machine, _ in owned)
    if is_unusable and any("pullPort" in warning for warning in registry_warnings(report.view)):
        return
    is_open = report.view.spec.registry.push is Push.OPEN
    for machine, name in owned:
        if machine.units.active("registry") and listens(machine, machine.registry.port) != is_open:
            yield f"the registry on {name} {'refuses' if is_open else 'takes'} passwords from other machines over plain HTTP"
        if not roles[name]:
            yield from (f"the worker {name} can push with {place}" for place in writing_logins(machine, report.view.registry_password))


def writing_logins(machine: Machine, password: str) -> list[str]:
    """Return the files of the machine that have this password, as it is or in a header."""
    forms = _forms(password)
    return [path for path in machine.files.entries if any(form in (machine.files.read(path) or b"") for form in forms)]


def _forms(password: str) -> list[bytes]:
    return [password.encode(), *(base64.b64encode(f"{user}:{password}".encode()) for user in ("admin", "sealcluster"))]


def refused_pulls(model: Model) -> Iterator[str]:
    """Yield each hosts.toml with which a running registry in its machine's /etc/hosts would refuse a pull now."""
    for machine in model.machines.values():
        for path in machine.files.below(MIRRORS):
            client = client_in(machine, path, DOMAIN)
            if client is None:
                continue
            servers = (model.network.at(address) for address in etc_hosts.addresses(machine.hosts_text, DOMAIN))
            running = [server for server in servers if server is not None and listens(server, client.port)]
            complaints = [refusal(server, client) for server in running] or ["connection refused"]
            yield from (f"{machine.name}: {path}: {complaint}" for complaint in complaints if complaint)
