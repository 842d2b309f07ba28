"""What the state directory, the hosts or the API hold of a cluster, in the form in which an operator gets it."""

from __future__ import annotations

from collections.abc import Mapping
from dataclasses import dataclass, field, replace
from typing import Any

from sealcluster.api import (
    POWER_ANNOTATION,
    REPAIR_ANNOTATION,
    RESTORE_ANNOTATION,
    RETRY_ANNOTATION,
    TAKEN_BACK_ANNOTATION,
    InvalidSealCluster,
    SealCluster,
    SealClusterSpec,
    parse,
)
from sealcluster.api.cluster import LAST_APPLIED
from sealcluster.api.references import references_in
from sealcluster.api.subnets import with_subnets
from sealcluster.core.ports import PKI
from sealcluster.core.state import StateRecord

LOCAL_LOGIN = "cli"
"""Name of the Secret that the command line's login options fill."""
OF_THE_OPERATOR = (
    POWER_ANNOTATION,
    REPAIR_ANNOTATION,
    RESTORE_ANNOTATION,
    RETRY_ANNOTATION,
    TAKEN_BACK_ANNOTATION,
    LAST_APPLIED,
)
"""Annotations that stay in the cluster. A restore or a power cut that the operator has not begun must not begin with the next command."""

Texts = Mapping[tuple[str, str], Mapping[str, str]]
"""Secrets and ConfigMaps of users by (kind, name)."""
Document = Mapping[str, Any]
"""What people edit in a SealCluster: `labels`, `annotations` and `spec`, with all defaults."""


@dataclass(frozen=True)
class Side:
    """One copy of a cluster's records. The API may lack any part of them."""

    document: Document | None = field(default=None, repr=False)
    state: StateRecord | None = None
    pki: PKI | None = field(default=None, repr=False)
    texts: Texts = field(default_factory=dict, repr=False)
    was_stopped: bool = False
    """True if a command had taken the cluster back from this side's operator before."""
    unreadable: Document | None = field(default=None, repr=False)
    """A spec that this release cannot read. The document then has the accepted one."""


def document_of(cluster: SealCluster) -> dict[str, Any]:
    """Return the `Document` of a SealCluster."""
    annotations = {key: text for key, text in cluster.metadata.annotations.items() if key not in OF_THE_OPERATOR}
    return {"labels": dict(cluster.metadata.labels), "annotations": annotations, "spec": operator_spec(cluster.spec, cluster.name)}


def local_form(body: Mapping[str, Any], state: StateRecord) -> SealCluster:
    """Return the SealCluster without what only its API server and its operator need. An unreadable spec gives way to the one in force."""
    metadata = {key: body["metadata"][key] for key in ("name", "labels", "generation") if key in body["metadata"]}
    metadata["annotations"] = {key: text for key, text in (body["metadata"].get("annotations") or {}).items() if key not in OF_THE_OPERATOR}
    try:
        return with_subnets_of(parse({**body, "metadata": metadata, "status": {}}), state)
    except InvalidSealCluster:
        return parse({**body, "metadata": metadata, "spec": state.accepted, "status": {}})


def with_subnets_of(cluster: SealCluster, state: StateRecord | None) -> SealCluster:
    """Return an operator's SealCluster with the recorded networks where it names none, so that it compares equal to the other copies.

    Raises InvalidSealCluster if the rest of the spec does not fit them.
    """
    if state is None:
        return cluster
    return parse({**cluster.dump(), "spec": with_subnets(cluster.spec, state.made_from).dump()})


def with_document(cluster: SealCluster, document: Document) -> SealCluster:
    """Return the SealCluster with this document. Another spec gets the next generation."""
    changes = {"labels": dict(document["labels"]), "annotations": dict(document["annotations"])}
    if document["spec"] == operator_spec(cluster.spec, cluster.name):
        return cluster.model_copy(update={"metadata": cluster.metadata.model_copy(update=changes)})
    metadata = cluster.metadata.model_copy(update={**changes, "generation": (cluster.metadata.generation or 1) + 1})
    return cluster.model_copy(update={"metadata": metadata, "spec": SealClusterSpec.model_validate(document["spec"])})


def with_spec_of(cluster: SealCluster, other: SealCluster) -> SealCluster:
    """Return the SealCluster with the other one's spec and generation. Its annotations, which may be for one command, stay."""
    metadata = cluster.metadata.model_copy(update={"generation": other.metadata.generation})
    return cluster.model_copy(update={"metadata": metadata, "spec": other.spec})


def operator_secret(name: str, cluster: str) -> str:
    """Return an operator's name for a Secret. The login gets the cluster's name, because a namespace may hold several clusters."""
    return f"{cluster}-ssh" if name == LOCAL_LOGIN else name


def operator_spec(spec: SealClusterSpec, cluster: str) -> dict[str, Any]:
    """Return the spec as in YAML, with an operator's names in all references to Secrets."""
    document = spec.dump()
    for path, kind, name in references_in(spec):
        reference: Any = document
        for step in path:
            reference = reference[step]
        reference["name"] = operator_secret(name, cluster) if kind == "Secret" else name
    return document


def with_operator_login(state: StateRecord, cluster: str) -> StateRecord:
    """Return the record with an operator's names for the Secrets of its hosts."""
    entries = state.inventory.items()
    renamed = {name: replace(entry, credentials_secret=operator_secret(entry.credentials_secret, cluster)) for name, entry in entries}
    return replace(state, inventory=renamed)
