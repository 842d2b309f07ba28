"""Everything that the model knows of a cluster as one flat mapping, without times, keys and identifiers. Two clusters can be compared by it."""

from __future__ import annotations

import re
from collections.abc import Iterator, Mapping
from typing import Any

import yaml

from sealcluster.api import SealClusterStatus
from sealcluster.status.builder import status_of
from sealcluster.status.report import Report
from simulator import invariants
from simulator.model import certificate_texts, data_markers
from simulator.model.kube import ModelKube
from simulator.model.machine import Machine
from simulator.simulation import Simulation

_CHANCE = {"begins", "expires", "issuer", "link", "key", "serial", "made"}
"""What differs between any two certificates or keys."""
_PEM = re.compile(r"-----BEGIN [A-Z ]+-----\ney[^-]+-----END [A-Z ]+-----")
_TIME_OR_SALT = re.compile(r"\d{4}-\d\d-\d\dT[\d:]{8}Z|\$2b\$\S+")


def state_of(sim: Simulation, report: Report) -> dict[str, Any]:
    """Return the state of the hosts, of the cluster's API and of the status, by keys such as `m1/file/etc/hosts`."""
    kube = sim.model.kube_of(sim.state_id())
    assert kube is not None
    sim.model.control_planes.sync_nodes(kube, sim.model.now())
    machines = {name: _machine(sim.model.network.at(host.address)) for name, host in report.view.hosts.items()}
    used = {host.address for host in report.view.hosts.values()}
    released = {m.name: m.leftovers() for m in sim.model.machines.values() if m.address not in used and m.leftovers()}
    state = {
        **machines,
        "released": released,
        "addresses": invariants.held_addresses(sim.model),
        "api": _api(kube),
        "status": _status(report),
    }
    chance = {kube.etcd.id: "ETCD", sim.state_id(): "CLUSTER"}
    return {key: _without(chance, value) for key, value in _flat("", state)}


def _without(chance: Mapping[str, str], value: Any) -> Any:
    if not isinstance(value, str):
        return value
    for text, name in chance.items():
        value = value.replace(text, name)
    return _TIME_OR_SALT.sub("…", value)


def _flat(key: str, value: Any) -> Iterator[tuple[str, Any]]:
    """Yield the leaves of nested mappings by their paths. The entries of a list go by their names if they have some."""
    if isinstance(value, list) and value and all(isinstance(entry, Mapping) and ("name" in entry or "type" in entry) for entry in value):
        value = {entry.get("name") or entry["type"]: entry for entry in value}
    if not isinstance(value, Mapping):
        yield key, value
        return
    for name, child in value.items():
        yield from _flat(f"{key}/{str(name).lstrip('/')}".lstrip("/"), child)


def _machine(machine: Machine | None) -> dict[str, Any]:
    assert machine is not None
    files, with_tokens = machine.files.entries, (data_markers.RECORD, data_markers.MARKER)
    return {
        "file": {path: _content(entry.content) for path, entry in files.items() if not path.endswith(with_tokens)},
        "guarded": dict.fromkeys(data_markers.observe(machine).present, True),
        "mode": {path: oct(entry.mode) for path, entry in files.items() if not entry.mode & 0o044},
        "managed": dict.fromkeys(machine.managed, True),
        "unit": {name: (unit.state, unit.enabled) for name, unit in machine.units.table.items()},
        "image": dict.fromkeys(machine.images, True),
        "registry": {f"{root}/{link}": True for root, tree in machine.registry.trees.items() for link in tree.links},
        "schedule": repr(machine.schedule),
    }


def _content(content: bytes) -> Any:
    text = content.decode(errors="replace")
    text = _PEM.sub(_without_chance, text)
    if re.search("^kind: ", text, re.MULTILINE) and "{{" not in text:
        return _documents(text)
    return text


def _without_chance(pem: re.Match[str]) -> str:
    """Return what a certificate or key of the model states, with its lifetime in days."""
    found = certificate_texts.read(pem[0])
    days = round((found["expires"] - found["begins"]) / 86400) if "begins" in found else None
    return repr((days, [value for name, value in found.items() if name not in _CHANCE])).replace(":", "")


def _documents(text: str) -> dict[str, Any]:
    return {document["kind"]: document for document in yaml.load_all(text, yaml.CSafeLoader) if document}


def _api(kube: ModelKube) -> dict[str, Any]:
    stored = _documents(kube.settings or kube.first_settings)
    stored.pop("InitConfiguration", None)  # kubeadm does not store it
    objects = {str(key): each.body for key, each in kube.objects.items() if not key.name.startswith("sh.helm.release.")}
    return {
        "version": kube.version,
        "kubeadm": stored,
        "files": dict.fromkeys(kube.api_server_files, True),
        "node": {
            name: {
                "controlPlane": node.control_plane,
                "ready": node.ready,
                "unschedulable": node.unschedulable,
                "version": node.version,
                "labels": node.labels,
                "taints": sorted(node.taints),
                "addresses": sorted(node.addresses),
            }
            for name, node in kube.nodes.items()
        },
        "etcd": sorted(member.name for member in kube.etcd.members.values()),
        "application": dict.fromkeys(kube.guests, True),
        "object": {name: {"spec": body.get("spec"), "data": body.get("data"), "kind": body.get("kind")} for name, body in objects.items()},
    }


def _status(report: Report) -> dict[str, Any]:
    return status_of(report, SealClusterStatus()).dump()
