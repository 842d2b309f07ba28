"""What a take-over changes in the state record before it imports the hosts' keys."""

from __future__ import annotations

from dataclasses import replace

from sealcluster.api import RESTORE_ANNOTATION, ROTATE_AUTHORITIES_ANNOTATION, ROTATE_ENCRYPTION_KEY_ANNOTATION
from sealcluster.core.authorities import rotating
from sealcluster.core.ports import PKI
from sealcluster.core.state import EncryptionRecord, RestoreRecord, RotationRecord, StateRecord
from sealcluster.core.view import ClusterView
from sealcluster.rules.generations import released, restored_since


def before_import(state: StateRecord, view: ClusterView, imported: PKI | None) -> StateRecord:
    """The record without work that newer records have done since: it must not be continued, nor be requested again."""
    for host in released(view):  # those in the spec are new hosts from now on, and pass preflight first
        state = state.without_host(host.name)
    if restored_since(view):
        state = replace(state, restore=RestoreRecord(view.annotations.get(RESTORE_ANNOTATION, state.restore.request)))
    ours = view.pki
    if ours is None or imported is None:
        return state
    if imported.ca != ours.ca:
        request = view.annotations.get(ROTATE_AUTHORITIES_ANNOTATION) or state.rotation.request or "imported"
        state = replace(state, rotation=RotationRecord(request, running=rotating(imported)))
    if imported.encryption != ours.encryption:
        request = view.annotations.get(ROTATE_ENCRYPTION_KEY_ANNOTATION, state.encryption.request)
        state = replace(state, encryption=EncryptionRecord(request))
    return state
