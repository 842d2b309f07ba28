"""Decide which edits of `spec.kubeadm` a running cluster refuses, because its hosts could not follow them or would fail with them."""

from collections.abc import Mapping
from typing import Any

from sealcluster.api import FieldError, SealClusterSpec
from sealcluster.api.conditions import Reason
from sealcluster.api.kubeadm import flags_of
from sealcluster.core.objects import field_at
from sealcluster.core.state import StateRecord
from sealcluster.render.kubeadm.hardening import ENCRYPTION_PATH
from sealcluster.rules.kubeadm.kubelet_flags import refused_registrations

_ENCRYPTION_FLAG = "encryption-provider-config"


def refused_settings(state: StateRecord, spec: SealClusterSpec) -> list[FieldError]:
    """Return an error for each setting of this spec that a cluster with this record refuses."""
    return [*refused_registrations(state, spec), *_refused_decryption(state, spec)]


def _refused_decryption(state: StateRecord, spec: SealClusterSpec) -> list[FieldError]:
    """Return an error if the spec takes away the key of the stored Secrets. An API server would then read none of them, and never be ready.

    An edit that has turned the encryption on can be undone until the control plane has it.
    """
    has_our_key = all(_key_file(former) == ENCRYPTION_PATH for former in (state.accepted, state.ran.spec))
    if not (state.hardened and state.init.initialized and has_our_key) or _key_file({"kubeadm": spec.kubeadm.dump()}):
        return []
    message = "cannot be empty, because the API server needs that key to read the stored Secrets: remove this flag"
    return [FieldError(f"spec.kubeadm.cluster.apiServer.extraArgs.{_ENCRYPTION_FLAG}", message, Reason.IMMUTABLE_FIELD)]


def _key_file(spec: Mapping[str, Any]) -> str:
    """Return the file with which a hardened cluster encrypts Secrets under this spec, as in YAML; empty if it does not."""
    return flags_of(field_at(spec, "kubeadm", "cluster", "apiServer", "extraArgs")).get(_ENCRYPTION_FLAG, ENCRYPTION_PATH)
