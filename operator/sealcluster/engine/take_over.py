"""What a take-over changes in the state record before it imports the hosts' keys."""

from __future__ import annotations

from collections import Counter
from dataclasses import replace

from sealcluster.api import RESTORE_ANNOTATION, ROTATE_AUTHORITIES_ANNOTATION, ROTATE_ENCRYPTION_KEY_ANNOTATION
from sealcluster.core.authorities import rotating
from sealcluster.core.digest import digest
from sealcluster.core.journal_steps import RETURN_JOB
from sealcluster.core.ports import PKI
from sealcluster.core.requests import with_digests, with_served
from sealcluster.core.state import EncryptionRecord, Pending, RestoreRecord, RotationRecord, StateRecord
from sealcluster.core.view import ClusterView
from sealcluster.rules.etcd.restore import restore_digest, snapshot_of, source_of
from sealcluster.rules.generations import RestoreStage, released, restored_since, witnesses


def before_import(state: StateRecord, view: ClusterView, imported: PKI | None) -> StateRecord:
    """The record without work that newer records have done since: it must not be continued, nor be requested again."""
    for host in released(view):  # those in the spec are new hosts from now on, and pass preflight first
        state = state.without_host(host.name).with_released(host.name)
    if newer := restored_since(view):
        state = _after_restore(state, view, *newer)
    ours = view.pki
    if ours is None or imported is None:
        return state
    if imported.ca != ours.ca:
        request = view.annotations.get(ROTATE_AUTHORITIES_ANNOTATION) or state.rotation.request or "imported"
        state = with_served(state, ROTATE_AUTHORITIES_ANNOTATION, request)
        state = replace(state, rotation=RotationRecord(request, running=rotating(imported)))
    if imported.encryption != ours.encryption:
        request = view.annotations.get(ROTATE_ENCRYPTION_KEY_ANNOTATION, state.encryption.request)
        state = replace(with_served(state, ROTATE_ENCRYPTION_KEY_ANNOTATION, request), encryption=EncryptionRecord(request))
    return state


def _after_restore(state: StateRecord, view: ClusterView, request_digest: str, stage: str) -> StateRecord:
    """The request stays served even if Git brings it only later: a backup has no such annotations."""
    state = with_served(state, RESTORE_ANNOTATION, view.annotations.get(RESTORE_ANNOTATION, ""))
    state = replace(with_digests(state, RESTORE_ANNOTATION, request_digest), restore=_restore_record(view, request_digest, stage))
    ids = Counter(host.facts.etcd.cluster_id for host in witnesses(view) if host.facts is not None and host.facts.etcd)
    if not view.initialized or not ids:
        return state
    # With the ID from before the restore, a lost host that returns would pass for the cluster.
    return replace(state, init=replace(state.init, etcd_cluster_id=ids.most_common(1)[0][0]))


def _restore_record(view: ClusterView, request_digest: str, stage: str) -> RestoreRecord:
    """What is left to do of the newer records' restore. One that has stopped the control plane must go on.

    It cannot be aborted: it may have taken the place of one that had replaced data. Without its request, a person has
    to ask again (`etcd_restore.left_stopped`).
    """
    request = view.annotations.get(RESTORE_ANNOTATION, "")
    if stage == RestoreStage.ENDED:
        return RestoreRecord()
    if stage != RestoreStage.RUNNING or not digest(request).startswith(request_digest):
        return RestoreRecord(pending=(Pending.VERSION, Pending.SETTINGS, Pending.ADDONS, Pending.NODES))
    source, snapshot = source_of(view, request), snapshot_of(view, request)
    if source is None or source.facts is None or snapshot is None:
        return RestoreRecord(request, running=True, reversible=False)
    entries = (host.facts.journal.get(RETURN_JOB) for host in witnesses(view) if host.facts is not None)
    returns = any(entry is not None and entry.digest == restore_digest(view, request) for entry in entries)
    version, taken = snapshot.version if returns else "", snapshot.time - source.facts.skew
    return RestoreRecord(request, running=True, version=version, snapshot_time=taken, reversible=False)
