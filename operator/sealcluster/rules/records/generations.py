"""Compare the records with the generations that hosts have seen, and begin new generations.

A generation (`core.records.generation`) is a numbered set of digests of the records. Hosts keep the newest one, so a
generation that the records never had shows that another copy of them has managed the cluster.
"""

import json
from collections.abc import Mapping, Sequence
from dataclasses import replace
from enum import StrEnum
from functools import lru_cache
from textwrap import wrap

from sealcluster.api import (
    POWER_ANNOTATION,
    ROTATE_ALL_KEYS_ANNOTATION,
    ROTATE_AUTHORITIES_ANNOTATION,
    TAKE_OVER_ANNOTATION,
    SealClusterSpec,
)
from sealcluster.api.conditions import Reason
from sealcluster.core.digest import digest
from sealcluster.core.host_view import HostView
from sealcluster.core.keys.key_files import OBSERVED_FILES
from sealcluster.core.objects import short_list
from sealcluster.core.plan import Hold, Problem
from sealcluster.core.ports import PKI
from sealcluster.core.records.generation import Generation, new_manager
from sealcluster.core.requests import DIGEST_LENGTH, open_request, with_refusal, with_served_digests
from sealcluster.core.rotation.service_account_keys import Stage, signing_key, stage_of
from sealcluster.core.state import StateRecord
from sealcluster.core.state.power import OutageStep
from sealcluster.core.state.requests import Refusal
from sealcluster.core.view import ClusterView
from sealcluster.rules import waits
from sealcluster.rules.commands import request_command
from sealcluster.rules.power.requests import with_cut_called_off

AUTHORITIES = "authorities"
ENCRYPTION = "encryption"
HOSTS = "spec.hosts"
_SERVICE_ACCOUNTS = "serviceAccounts"
_TEXTS = "texts"
_RESTORE = "restore"
_PROGRESS = "progress"
_POWER = "power"
_ROTATIONS = {ROTATE_AUTHORITIES_ANNOTATION: "rotations", ROTATE_ALL_KEYS_ANNOTATION: "rotationsOfAllKeys"}
"""The parts with the digests of the latest served requests, by annotation."""
_KEPT_ROTATIONS = 4
"""No more digests fit into a part."""
_WORDS = {
    AUTHORITIES: "other CAs",
    ENCRYPTION: "other keys that encrypt Secrets",
    _SERVICE_ACCOUNTS: "another service-account key",
    _TEXTS: "other content from Secrets and ConfigMaps",
    _RESTORE: "a later restore of etcd",
}
"""The words with which a message names a part of the records that differs."""
_OF_THE_MANAGER = ("adopt", "pullSecretRefs", "ssh", "installPackages", "hostRepair", "healthChecks", "deletionPolicy", "paused")
"""Fields of the spec that tell how this manager works."""
_SETTINGS = tuple(field.alias for field in SealClusterSpec.model_fields.values() if field.alias not in (None, "hosts", *_OF_THE_MANAGER))
"""All other fields but the hosts. They shape the cluster, and so does a field that is added later."""
_MAX_NAMES = 5
"""The number of hosts that a message names at most."""


class RestoreStage(StrEnum):
    """The stage of the latest restore, as a generation records it."""

    ENDED = "0"
    RUNNING = "1"
    CATCHING_UP = "2"


# --- what the records hold -------------------------------------------------------------------------------------------
def spec_parts(spec: SealClusterSpec) -> dict[str, str]:
    """Return the digests of the settings and the hosts of a spec, by field."""
    document = spec.dump()
    # This only decides which edits are accepted. `gen` sets it, and its manifest must still fit a cluster that was made without it.
    document["rollout"].pop("removalApproval", None)
    document["rollout"].pop("removalPeriod", None)
    if spec.rollout.built_in_gate is not None:  # every cluster has this gate, and its entry only tunes it
        gates = [gate for gate in document["rollout"].pop("gates") if "builtIn" not in gate]
        document["rollout"] |= {"gates": gates} if gates else {}
    parts = {f"spec.{name}": _short_digest(document.get(name)) for name in _SETTINGS}
    hosts = []
    for host in sorted(document["hosts"], key=lambda host: str(host["name"])):
        # How a manager reaches a host does not shape the cluster. The node address does.
        node_ip = host.get("nodeIP") or host["address"]
        host.pop("bmc", None)
        hosts.append({**host, "nodeIP": node_ip, "address": None, "port": None, "ssh": None})
    parts[HOSTS] = _short_digest(hosts)
    return parts


@lru_cache(8)
def key_parts(pki: PKI) -> dict[str, str]:
    """Return the digests of the keys that can change."""
    signer = "new" if stage_of(pki.sa) is Stage.SIGNING else ""  # the stage before has the same public keys
    return {
        AUTHORITIES: _short_digest([pki.ca[0], pki.etcd[0], pki.proxy[0]]),
        ENCRYPTION: _short_digest(pki.encryption),
        _SERVICE_ACCOUNTS: _short_digest(pki.sa[0] + signer),
    }


@lru_cache(8)
def keys_digest(pki: PKI | None) -> str:
    """Return one digest of all keys that can change. It is empty while the cluster has no keys."""
    return _short_digest(key_parts(pki)) if pki is not None else ""


def other_parts(view: ClusterView) -> dict[str, str]:
    """Return the digests of all parts of the records but the spec. What cannot be read now is left out."""
    state = view.state
    references = view.spec.referenced_texts()
    parts = {
        _RESTORE: _restore_part(state),
        _PROGRESS: _short_digest([state.version, bool(state.ran.spec)]),
    }
    if all(reference in view.config_texts for reference in references):
        parts[_TEXTS] = _short_digest([view.config_texts[reference] for reference in references])
    if served := state.served.get(POWER_ANNOTATION):
        parts[_POWER] = served[-1]
    for annotation, name in _ROTATIONS.items():
        if served := state.served.get(annotation):
            parts[name] = "".join(served[-_KEPT_ROTATIONS:])
    if view.pki is not None:
        parts |= key_parts(view.pki)
    return parts


def has_texts(state: StateRecord, texts: Sequence[str | None]) -> bool:
    """Return whether these are the referenced texts of the record's generation, and so those that the hosts have got."""
    return None not in texts and dict(state.current_generation.parts).get(_TEXTS) == _short_digest(list(texts))


def needs_generation(current: Generation, parts: Mapping[str, str], *, has_work: bool) -> bool:
    """Return whether the records differ from their generation. A field that an earlier release did not compare waits for work."""
    known = dict(current.parts)
    may_be_new = ("spec.", *_ROTATIONS.values())
    counted = (name for name in parts if has_work or name in known or not name.startswith(may_be_new) or not known)
    return any(known.get(name) != parts[name] for name in counted)


def _restore_part(state: StateRecord) -> str:
    """Return the digest of the latest restore request as `core.requests` keeps it, and one digit for its stage."""
    record = state.restore
    if record.running:
        stage = RestoreStage.RUNNING
    elif record.pending:
        stage = RestoreStage.CATCHING_UP
    else:
        stage = RestoreStage.ENDED
    return f"{digest(record.request)[:16]}{stage.value}"


def _short_digest(value: object) -> str:
    return digest(json.dumps(value, sort_keys=True))[:12]


# --- what the hosts have ---------------------------------------------------------------------------------------------
def witnesses(view: ClusterView) -> tuple[HostView, ...]:
    """Return the reachable control-plane hosts of the running cluster. They have the keys, and see every generation."""
    reachable = (host for host in view.joined_control_plane if host.facts is not None)
    return tuple(host for host in reachable if not view.belongs_to_lost_control_plane(host))


def seen_by_hosts(view: ClusterView) -> list[Generation]:
    """Return the generations that hosts of this cluster have seen, the newest first.

    The generation of a worker counts only with a valid proof. Otherwise root on one worker could stop all work.
    """
    trusted = {Generation.parse(view.state.newer_generation)}
    of_workers = set()
    for host in view.hosts.values():
        if host.facts is None or host.facts.generation is None:
            continue
        if not view.owns(host) or view.belongs_to_lost_control_plane(host):
            continue
        generation = host.facts.generation
        if host.was_control_plane:
            trusted.add(generation)
        else:
            of_workers.add((generation, generation.proof))  # generations compare equal whatever their proofs
    if view.pki is not None:
        secret = signing_key(view.pki.sa)
        trusted |= {generation for generation, proof in of_workers if generation.proven(secret).proof == proof}
    return sorted(filter(None, trusted), key=lambda generation: (generation.number, str(generation)), reverse=True)


def differences(view: ClusterView, unknown: Sequence[Generation], parts: Mapping[str, str]) -> list[str]:
    """Describe for people what the hosts have and the records do not.

    `unknown` holds the generations that the records never had, and `parts` the digests of the records. A newer
    generation alone is no difference: the records may have caught up, for example from Git.
    """
    found = _differences_from(view, unknown[0], parts) if unknown else []
    # A control-plane host that has seen our generation proves that no host was removed since.
    is_confirmed = not unknown and any(_has_generation(host) for host in witnesses(view))
    may_be_stale = view.state.from_backup or _was_deleted_since(view)
    if may_be_stale and not is_confirmed:
        rejoining = [host.name for host in no_longer_claimed_hosts(view) if host.spec]
        if rejoining:
            found.append(f"released machines that would join again ({short_list(sorted(rejoining), _MAX_NAMES)})")
    return found


def _has_generation(host: HostView) -> bool:
    return host.facts is not None and host.facts.generation is not None


def _differences_from(view: ClusterView, newest: Generation, parts: Mapping[str, str]) -> list[str]:
    """Describe for people how a generation that the records never had differs from their digests, `parts`."""
    found = []
    ours = view.state.current_generation
    if newest.manager != ours.manager:
        found.append(f"another manager ({newest.manager})")
    theirs = {name: value for name, value in newest.parts if name not in (_PROGRESS, _POWER, *_ROTATIONS.values())}
    if view.rebuilding and theirs.get(HOSTS) == dict(ours.parts).get(HOSTS):
        theirs.pop(HOSTS, None)  # the spec has new machines in the place of the lost ones
    for name, value in theirs.items():
        if name in parts and parts[name] != value:
            found.append(_WORDS.get(name, f"another {name}"))
    unknown_nodes = view.cluster.nodes.keys() - view.hosts.keys()
    if unknown_nodes and theirs.get(HOSTS, parts[HOSTS]) != parts[HOSTS]:
        found.append(f"Nodes that the records lack ({short_list(sorted(unknown_nodes), _MAX_NAMES)})")
    return found


def without_served_power_request(state: StateRecord, view: ClusterView, newer: Sequence[Generation]) -> StateRecord:
    """Return the records with the latest request to switch a host served, if only newer records know it.

    An open request is refused then, because it may be one before that. Pending power cuts end: it may have withdrawn them.
    """
    theirs = dict(newer[0].parts).get(_POWER) if newer else None
    if theirs is None or theirs in state.served.get(POWER_ANNOTATION, ()):
        return state
    for name, outage in state.outages.items():
        if outage.step == OutageStep.SWITCH_OFF and outage.request:
            state = with_cut_called_off(state, name, "newer records than these may have withdrawn that", view.now)
    if value := open_request(state, view.annotations, POWER_ANNOTATION, view.now):
        why = "newer records than these may have carried it out already; if it is still wanted, ask again"
        state = with_refusal(state, POWER_ANNOTATION, Refusal(value, why))
    return with_served_digests(state, POWER_ANNOTATION, theirs)


def rotations_served_by_hosts(view: ClusterView) -> dict[str, list[str]]:
    """Return the digests of the latest requests for rotations that hosts know of, by annotation. Earlier releases told them none."""
    return rotations_served_in(next(iter(seen_by_hosts(view)), Generation()))


def rotations_served_in(generation: Generation) -> dict[str, list[str]]:
    """Return the digests of the latest requests for rotations that the records of this generation had served, by annotation."""
    parts = dict(generation.parts)
    return {annotation: wrap(parts[name], DIGEST_LENGTH) for annotation, name in _ROTATIONS.items() if name in parts}


def unrecorded_restore(view: ClusterView) -> tuple[str, str] | None:
    """Return the request's digest and the stage of a restore that only newer records know, or None if there is none."""
    unknown = (generation for generation in seen_by_hosts(view) if not view.state.knows(generation))
    newest = next(unknown, None)
    ours = other_parts(view)[_RESTORE]
    if newest is None:
        return None
    theirs = dict(newest.parts).get(_RESTORE, ours)
    if theirs == ours:
        return None
    return theirs[:-1], theirs[-1]


def no_longer_claimed_hosts(view: ClusterView) -> list[HostView]:
    """Return the hosts in the inventory whose machines answer and are no longer claimed by this cluster."""
    busy = {action.host for action in view.running.values()}  # a claim writes the inventory before it marks the machine
    unclaimed = []
    for host in view.hosts.values():
        if host.entry is None or host.entry.has_begun_to_leave or host.facts is None:
            continue
        if host.missing_data:  # its owner file may be on a missing disk
            continue
        if not view.owns(host) and host.name not in busy:
            unclaimed.append(host)
    return unclaimed


def _was_deleted_since(view: ClusterView) -> bool:
    """Return whether all control-plane hosts in the inventory are unclaimed, so that none can show a generation."""
    if not view.initialized or view.deleting:
        return False
    recorded = {host.name for host in view.hosts.values() if host.entry is not None and host.was_control_plane}
    if not recorded or witnesses(view):
        return False
    return recorded <= {host.name for host in no_longer_claimed_hosts(view)}


def hold_for_outdated_records(view: ClusterView, found: Sequence[str], unknown_keys: Mapping[str, Sequence[str]]) -> Hold:
    """Return the hold that keeps outdated records from being applied until a person takes the cluster over.

    `found` is the result of `differences`. `unknown_keys` names, by host, the keys that the records lack.
    """
    if _was_deleted_since(view):
        return _hold_for_empty_control_plane(view)
    take_over_id = _take_over_id(view)
    texts = []
    if unknown_keys:
        host = min(unknown_keys)
        verb = "come from a backup that is older than" if view.state.from_backup else "lack"
        texts.append(f"the records {verb} the keys on {host}: {', '.join(unknown_keys[host])}")
    if found:
        texts.append(f"the cluster has what these records do not: {', '.join(found)}")
    texts.append("nothing is changed" if view.inside else "only snapshots are taken")
    reason = Reason.PKI_INVALID if unknown_keys else Reason.RECORDS_OUTDATED
    problem = Problem(reason, "; ".join(texts), remedy=_take_over_remedy(view, take_over_id), cluster=True)
    return Hold(waits.for_person("the cluster to be taken over"), problem, take_over_id)


def _hold_for_empty_control_plane(view: ClusterView) -> Hold:
    """Return the hold for records of whose cluster no control-plane host has anything. A take-over needs such a host."""
    names = short_list(sorted(host.name for host in no_longer_claimed_hosts(view)), _MAX_NAMES)
    message = (
        f"no control-plane host has this cluster any more: the records list machines that were reset, reverted or reinstalled ({names}); "
        "nothing is changed"
    )
    remedy = (
        "if they only lack a disk, mount it and reboot; "
        "if the control plane has moved to other hosts, get their records: sealcluster recover --from-host ADDRESS; "
        f"to start over, which erases the remaining hosts too: {way_to_start_over(view)}"
    )
    problem = Problem(Reason.RECORDS_OUTDATED, message, remedy=remedy, cluster=True)
    return Hold(waits.for_person("the cluster to be recovered or deleted"), problem)


def way_to_start_over(view: ClusterView) -> str:
    """Return how a person deletes the cluster with its records, and gets a new one."""
    if view.by_operator:
        return "set spec.deletionPolicy to Reset, delete the SealCluster, and create it again"
    return f"sealcluster delete {view.name} --reset, then create it again"


def _take_over_id(view: ClusterView) -> str:
    """Return the value of the annotation that takes the cluster over.

    It stands for what the hosts have now, so an annotation that stays in Git never takes the cluster over again.
    """
    key_digests = set()
    for host in witnesses(view):
        assert host.facts is not None
        for path in OBSERVED_FILES:
            file = host.facts.files.get(path)
            if file is not None and file.actual:
                key_digests.add(str(file.actual))
    newest = [str(generation) for generation in seen_by_hosts(view)[:1]]
    return digest(*newest, *sorted(key_digests))[:12]


def _take_over_remedy(view: ClusterView, take_over_id: str) -> str:
    """Return the remedy for outdated records."""
    command = request_command(view, TAKE_OVER_ANNOTATION, take_over_id)
    if view.inside:
        return (
            "if the command line has taken the cluster back, let it finish and hand it over: "
            f"sealcluster retry {view.name}; if its records are lost, apply the newest manifest, then: {command}"
        )
    return f"unless another manager is the right one, apply the newest manifest, then take the cluster over with the hosts' keys: {command}"


# --- new generations -------------------------------------------------------------------------------------------------
def with_superseding_generation(state: StateRecord, newer: Sequence[Generation], manager: str, parts: Mapping[str, str]) -> StateRecord:
    """Return the record with a new generation under `manager`, so that every other copy of it finds a difference.

    `newer` holds the generations of hosts that the record never had. All before them count as those of lagging hosts.
    """
    fence = state.fence
    if newer:
        fence += 1  # the other copy may have counted to the same number
        highest = newer[0].number
        if highest >= state.current_generation.number:
            latest, *siblings = [generation for generation in newer if generation.number == highest]
            sibling_ids = tuple(generation.id for generation in siblings)
            state = replace(state, generation=str(latest), earlier_generations=sibling_ids)
        else:
            state = replace(state, earlier_generations=())
    return replace(state.with_generation(parts, manager), from_backup=False, newer_generation="", fence=fence)


def superseded(state: StateRecord, holder: str) -> StateRecord:
    """Return the record with a new fencing number. Whoever still uses the old one loses control of the cluster."""
    if state.holder == holder:
        return state
    # A copy of the state directory is another manager from now on. Records that no host has confirmed must not count on.
    handed = state if state.from_backup else state.with_generation({}, new_manager(holder, state.holder, state.fence))
    return replace(handed, fence=state.fence + 1, holder=holder)
