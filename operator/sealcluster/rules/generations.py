"""Compares the records with the generations that hosts have seen, and begins new generations."""

from __future__ import annotations

import json
from collections.abc import Iterable, Mapping, Sequence
from dataclasses import replace
from enum import StrEnum

from sealcluster.api import TAKE_OVER_ANNOTATION, SealClusterSpec
from sealcluster.api.conditions import Reason
from sealcluster.core.digest import digest
from sealcluster.core.generation import Generation
from sealcluster.core.host_view import HostView
from sealcluster.core.key_files import OBSERVED_FILES
from sealcluster.core.plan import Hold, Problem
from sealcluster.core.ports import PKI
from sealcluster.core.state import StateRecord
from sealcluster.core.view import ClusterView
from sealcluster.rules import waits

AUTHORITIES = "authorities"
ENCRYPTION = "encryption"
HOSTS = "spec.hosts"
_SERVICE_ACCOUNTS = "serviceAccounts"
_TEXTS = "texts"
_RESTORE = "restore"
_PROGRESS = "progress"
_WORDS = {
    AUTHORITIES: "other certificate authorities",
    ENCRYPTION: "other keys that encrypt Secrets",
    _SERVICE_ACCOUNTS: "another service-account key",
    _TEXTS: "other texts from Secrets and ConfigMaps",
    _RESTORE: "a later restore of etcd",
}
_SETTINGS = ("images", "env", "configs", "network", "endpoint", "registry", "kubeadm", "certificates", "etcd", "rollout")
"""Fields of the spec that shape the cluster. The others tell how this manager works: logins, pause, deletion."""
_SHOWN = 5
"""Hosts that a message names."""


class RestoreStage(StrEnum):
    """How far the latest restore has come, as a generation tells it."""

    ENDED = "0"
    RUNNING = "1"
    CATCHING_UP = "2"


# --- what the records hold -------------------------------------------------------------------------------------------
def spec_parts(spec: SealClusterSpec) -> dict[str, str]:
    """Digests of the settings and hosts of a spec, by field."""
    document = spec.dump()
    hosts = sorted(
        (
            {**host, "nodeIP": host.get("nodeIP") or host["address"], "address": None, "port": None, "ssh": None}
            for host in document["hosts"]
        ),
        key=lambda host: str(host["name"]),
    )
    return {f"spec.{name}": _short(document.get(name)) for name in _SETTINGS} | {HOSTS: _short(hosts)}


def key_parts(pki: PKI) -> dict[str, str]:
    """Digests of the keys that can change."""
    authorities = _short([pki.ca[0], pki.etcd[0], pki.proxy[0]])
    return {AUTHORITIES: authorities, ENCRYPTION: _short(pki.encryption), _SERVICE_ACCOUNTS: _short(pki.sa[0])}


def keys_digest(pki: PKI | None) -> str:
    """One digest of these keys; empty while there are none."""
    return _short(key_parts(pki)) if pki is not None else ""


def other_parts(view: ClusterView) -> dict[str, str]:
    """Digests of everything but the spec. What cannot be read now is left out."""
    state, places = view.state, view.spec.referenced_texts()
    parts = {
        _RESTORE: _restore_part(state),
        _PROGRESS: _short([state.version, bool(state.ran.spec)]),
    }
    if all(place in view.config_texts for place in places):
        parts[_TEXTS] = _short([view.config_texts[place] for place in places])
    return parts if view.pki is None else parts | key_parts(view.pki)


def _restore_part(state: StateRecord) -> str:
    """The digest of the latest request as `core.requests` keeps it, and one digit for its stage."""
    record = state.restore
    stage = RestoreStage.RUNNING if record.running else RestoreStage.CATCHING_UP if record.pending else RestoreStage.ENDED
    return f"{digest(record.request)[:16]}{stage.value}"


def _short(value: object) -> str:
    return digest(json.dumps(value, sort_keys=True))[:12]


# --- what the hosts have ---------------------------------------------------------------------------------------------
def witnesses(view: ClusterView) -> tuple[HostView, ...]:
    """Control-plane hosts of the running cluster that answer. They have the keys, and are shown every generation."""
    return tuple(host for host in view.joined_control_plane if host.facts is not None and not view.belongs_to_lost_control_plane(host))


def shown(view: ClusterView) -> list[Generation]:
    """The generations that hosts of this cluster have seen, the newest first."""
    found, claims = {Generation.parse(view.state.newer_generation)}, set()
    for host in view.hosts.values():
        generation = host.facts.generation if host.facts is not None else None
        if generation is None or not _ours(view, host) or view.belongs_to_lost_control_plane(host):
            continue
        if host.was_control_plane:
            found.add(generation)
        else:
            claims.add((generation, generation.proof))
    if view.pki is not None:
        found |= {generation for generation, proof in claims if generation.proven(view.pki.sa[1]).proof == proof}
    return sorted(filter(None, found), key=lambda generation: (generation.number, str(generation)), reverse=True)


def _ours(view: ClusterView, host: HostView) -> bool:
    owner = host.facts.owner if host.facts is not None else None
    return owner is not None and owner.cluster_id == view.state.cluster_id


def differences(view: ClusterView, unknown: Sequence[Generation], parts: Mapping[str, str]) -> list[str]:
    """What the hosts have and the records do not, for people. `unknown` are generations that the records never had.

    A newer generation alone is no difference: the records may have caught up, for example from Git.
    """
    found = []
    if unknown:
        newest, ours = unknown[0], view.state.current_generation
        if newest.manager != ours.manager:
            found.append(f"another manager ({newest.manager})")
        theirs = {name: value for name, value in newest.parts if name != _PROGRESS}
        if view.state.rebuild and theirs.get(HOSTS) == dict(ours.parts).get(HOSTS):
            theirs.pop(HOSTS, None)  # the spec has new machines in the place of the lost ones
        found += [_WORDS.get(name, f"another {name}") for name, value in theirs.items() if parts.get(name, value) != value]
        strangers = view.cluster.nodes.keys() - view.hosts.keys()
        if strangers and theirs.get(HOSTS, parts[HOSTS]) != parts[HOSTS]:
            found.append(f"Nodes that the records lack ({_some(strangers)})")
    # A control-plane host that has seen our generation proves that no host was released since.
    vouched = not unknown and any(host.facts is not None and host.facts.generation for host in witnesses(view))
    suspect = view.state.from_backup or _deleted_since(view)
    if suspect and not vouched and (gone := [host.name for host in released(view) if host.spec]):
        found.append(f"released machines that would join again ({_some(gone)})")
    return found


def restored_since(view: ClusterView) -> tuple[str, str] | None:
    """Digest of the request and its stage, if newer records have begun or finished a restore of etcd that these do not know."""
    newer = next((dict(generation.parts) for generation in shown(view) if not view.state.knows(generation)), {})
    ours = other_parts(view)[_RESTORE]
    return None if newer.get(_RESTORE, ours) == ours else (newer[_RESTORE][:-1], newer[_RESTORE][-1])


def released(view: ClusterView) -> list[HostView]:
    """Hosts on record whose machines answer and are not part of this cluster any more."""
    busy = {action.host for action in view.running.values()}  # a claim begins with the record
    recorded = (host for host in view.hosts.values() if host.entry is not None and not host.entry.leaving)
    return [host for host in recorded if host.facts is not None and not _ours(view, host) and host.name not in busy]


def _deleted_since(view: ClusterView) -> bool:
    """True if all control-plane hosts on record were released. No host is left that could show a generation."""
    recorded = {host.name for host in view.hosts.values() if host.entry is not None and host.was_control_plane}
    if not view.initialized or view.deleting or not recorded or witnesses(view):
        return False
    return recorded <= {host.name for host in released(view)}


def _some(names: Iterable[str]) -> str:
    found = sorted(names)
    return ", ".join(found[:_SHOWN]) + (f" and {len(found) - _SHOWN} more" if len(found) > _SHOWN else "")


def outdated(view: ClusterView, found: Sequence[str], unknown_keys: Mapping[str, Sequence[str]]) -> Hold:
    """The hold for these differences. Its ID stands for what the hosts have now, so an annotation that stays in Git
    never takes the cluster over again."""
    files = {
        str(file.actual)
        for host in witnesses(view)
        for path in OBSERVED_FILES
        if host.facts is not None and (file := host.facts.files.get(path)) and file.actual
    }
    identity = digest(*map(str, shown(view)[:1]), *sorted(files))[:12]
    texts = [f"the cluster has what these records do not: {', '.join(found)}"] if found else []
    if unknown_keys:
        host = min(unknown_keys)
        source = "come from a backup that is older than" if view.state.from_backup else "lack"
        texts.insert(0, f"the records {source} the keys on {host}: {', '.join(unknown_keys[host])}")
    command = f"kubectl annotate sealcluster {view.name} -n {view.namespace} --overwrite {TAKE_OVER_ANNOTATION}={identity}"
    remedy = (
        "unless another manager is the right one, apply the newest manifest, then take the cluster over with the "
        f"hosts' keys: {command}; without an operator: sealcluster take-over {view.name}"
    )
    if view.inside:
        remedy = (
            f"if the command line has taken the cluster back, let it finish and hand it over: sealcluster retry {view.name}; "
            f"if its records are lost, apply the newest manifest, then: {command}"
        )
    reason = Reason.PKI_INVALID if unknown_keys else Reason.RECORDS_OUTDATED
    message = "; ".join([*texts, "nothing is changed" if view.inside else "only snapshots are taken"])
    return Hold(waits.for_person("the cluster to be taken over"), Problem(reason, message, remedy=remedy, cluster=True), identity)


# --- new generations -------------------------------------------------------------------------------------------------
def continued(state: StateRecord, newer: Sequence[Generation], manager: str, parts: Mapping[str, str]) -> StateRecord:
    """The record as the newest one, under a new manager. Whoever has another copy of it now finds a difference.

    `newer` are the generations of hosts that the record never had. All before them count as those of lagging hosts.
    """
    if newer and newer[0].number >= state.current_generation.number:
        latest = [generation for generation in newer if generation.number == newer[0].number]
        state = replace(state, generation=str(latest[0]), earlier_generations=tuple(g.id for g in latest[1:]))
    elif newer:
        state = replace(state, earlier_generations=())
    fence = state.fence + 1 if newer else state.fence  # the other copy may have counted to the same number
    return replace(state.with_generation(parts, manager), from_backup=False, newer_generation="", fence=fence)
