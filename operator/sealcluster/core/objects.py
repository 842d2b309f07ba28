"""Objects of a cluster's API as plain values: their identity, who manages them, and whether a workload is ready. Pure."""

from __future__ import annotations

from collections.abc import Iterable, Mapping, Sequence
from dataclasses import dataclass
from typing import Any

Object = Mapping[str, Any]

DEFINITION = "CustomResourceDefinition"
CLAIM = "PersistentVolumeClaim"
UNSEEN = "unseen"
"""Key of an owner that is known only from its dependents, because its API does not answer."""
WORKLOADS = frozenset({("apps", "Deployment"), ("apps", "DaemonSet"), ("apps", "StatefulSet"), ("apiregistration.k8s.io", "APIService")})
"""Group and kind of the objects that tell whether an application works."""
MAX_TEXT = 300
"""Characters of a text from the cluster that may reach the status."""
_MAX_WARNINGS = 20

_TRACKING_MARKS = {
    "argocd.argoproj.io/tracking-id": "Argo CD",
    "argocd.argoproj.io/instance": "Argo CD",
    "argocd-controller": "Argo CD",
    "kustomize.toolkit.fluxcd.io/name": "Flux",
    "helm.toolkit.fluxcd.io/name": "Flux",
}
"""Annotations, labels and field managers of the tools that apply objects from Git."""


@dataclass(frozen=True, slots=True, order=True)
class ObjectId:
    """Names one object. The namespace is ignored for a kind that has none."""

    api_version: str
    kind: str
    namespace: str
    name: str

    @classmethod
    def of(cls, manifest: Object, namespace: str = "") -> ObjectId:
        """Return the identity of an object. `namespace` is for one that names none."""
        metadata = manifest["metadata"]
        return cls(str(manifest["apiVersion"]), str(manifest["kind"]), str(metadata.get("namespace") or namespace), str(metadata["name"]))

    @property
    def group_kind(self) -> tuple[str, str]:
        """The API group and the kind, which stay the same in all versions."""
        return self.api_version.rpartition("/")[0], self.kind

    @property
    def is_custom(self) -> bool:
        """True for a kind that Kubernetes itself does not have."""
        group = self.group_kind[0]
        if group.endswith(".k8s.io"):  # its own groups have one word before that, except these two families
            return group.count(".") > 2 and not group.endswith((".authorization.k8s.io", ".apiserver.k8s.io"))
        return "." in group

    def __str__(self) -> str:
        return printable(f"{self.kind} {self.namespace}/{self.name}" if self.namespace else f"{self.kind} {self.name}")


class ObjectSet:
    """Tells whether an object of the cluster is one of those that manifests name.

    A manifest may use another API version, leave out the default namespace, or give one to a kind that has none.
    """

    def __init__(self, keys: Iterable[ObjectId]) -> None:
        self._places = {(key.group_kind, namespace, key.name) for key in keys for namespace in ("", key.namespace or "default")}

    def __contains__(self, found: Object) -> bool:
        return self.names(ObjectId.of(found))

    def names(self, key: ObjectId) -> bool:
        """Return True if it has the object that has this identity in the cluster."""
        return (key.group_kind, key.namespace, key.name) in self._places


@dataclass(frozen=True, slots=True)
class PodProblem:
    """Why a workload lacks a ready pod."""

    text: str
    is_error: bool = True
    """False if it often ends by itself, as when a pod waits for a Node or a volume."""
    volume_is_held: bool = False
    """True if the pod's event says that another Node has its volume."""


def uid_of(found: Object) -> str:
    """Return the UID of an object of the cluster."""
    return str(found["metadata"]["uid"])


def owner_references(found: Object) -> Sequence[Object]:
    """Return the references to the objects with which Kubernetes deletes this one."""
    return found["metadata"].get("ownerReferences") or ()


def short_list(names: Sequence[str], most: int = 3) -> str:
    """Return the first few names, and the number of the others."""
    text = ", ".join(names[:most])
    if len(names) > most:
        return f"{text} and {len(names) - most} more"
    return text


def first_warnings(warnings: Iterable[str]) -> list[str]:
    """Return the first warnings of one kind, and one that counts the others, so that they bury neither an error nor another warning."""
    found = list(warnings)
    hidden = len(found) - _MAX_WARNINGS
    return [*found[:_MAX_WARNINGS], f"{hidden} more of this kind are not shown"] if hidden > 0 else found


def printable(value: object, limit: int = MAX_TEXT) -> str:
    """Return a text from the cluster as one short line."""
    return "".join(char if char.isprintable() else "?" for char in str(value).strip()[:limit])


def field_at(value: object, *path: str) -> Any:
    """Return the value below these keys; None if one is missing or leads to something else than a map."""
    for key in path:
        value = value.get(key) if isinstance(value, Mapping) else None
    return value


def annotation(found: Object, name: str) -> str:
    """Return the value of an annotation; empty if the object lacks it."""
    return str(field_at(found, "metadata", "annotations", name) or "")


def condition(found: Object, kind: str) -> Object:
    """Return the object's condition of this type; empty if it has none."""
    conditions = field_at(found, "status", "conditions")
    listed = conditions if isinstance(conditions, list) else []
    return next((entry for entry in listed if field_at(entry, "type") == kind), {})


def tracking_tool(found: Object) -> str:
    """Return `Argo CD` or `Flux` if one of them tracks the object, and otherwise the empty text."""
    metadata = found["metadata"]
    managers = (entry.get("manager") for entry in metadata.get("managedFields") or ())
    marks = {*(metadata.get("annotations") or ()), *(metadata.get("labels") or ()), *managers}
    return next((tool for mark, tool in _TRACKING_MARKS.items() if mark in marks), "")


def written_by(found: Object) -> str:
    """Return the tool that writes the object from a file, and would undo an edit of what that file sets; empty if none is known."""
    return tracking_tool(found) or ("Helm" if annotation(found, "meta.helm.sh/release-name") else "")


def reason_not_ready(workload: Object, absent_nodes: int = 0) -> str:
    """Return why a workload is not ready, as a predicate; empty if it is.

    As long as one pod is ready, it may lack one for each of the `absent_nodes`. Those are reported elsewhere, or are in maintenance.
    """
    if workload["kind"] == "APIService":
        available = condition(workload, "Available")
        return "" if available.get("status") == "True" else printable(f"is not available: {available.get('message', 'it is new')}")
    status = workload.get("status") or {}
    if status.get("observedGeneration", 0) < workload["metadata"].get("generation", 1):
        return "is being changed"
    wanted, ready, updated = _pod_counts(workload)
    needed = max(wanted - absent_nodes, min(wanted, 1))
    if ready < needed:
        return f"has {ready} of {wanted} pods ready"
    is_outdated = updated < needed and _updates_by_itself(workload)
    has_former_pods = workload["kind"] == "Deployment" and status.get("replicas", 0) > updated
    return "still replaces its pods" if is_outdated or has_former_pods else ""


def selects_no_node(workload: Object) -> bool:
    """Return True for a DaemonSet whose controller wants no pod."""
    return workload["kind"] == "DaemonSet" and not field_at(workload, "status", "desiredNumberScheduled")


def readiness(resource: Object) -> Object:
    """Return the condition in which a custom resource says whether it is ready; empty if it has none, or only others so far."""
    return condition(resource, "Ready") or condition(resource, "Available")


def reported_unreadiness(resource: Object) -> str:
    """Return why a custom resource says that it is not ready, as a predicate; empty if it is ready or does not report that."""
    reported = readiness(resource)
    if not reported:
        return ""
    if reported.get("status") != "True":
        details = (reported.get("message") or reported.get("reason"), field_at(resource, "status", "phase"))
        return printable(": ".join(["is not ready", *(str(text) for text in details if text)]))
    observed = reported.get("observedGeneration") or field_at(resource, "status", "observedGeneration")
    is_outdated = isinstance(observed, int) and observed < resource["metadata"].get("generation", 0)
    return "is being changed" if is_outdated else ""


def _pod_counts(workload: Object) -> tuple[int, int, int]:
    """Return the numbers of wanted, ready and updated pods."""
    status = workload.get("status") or {}
    if workload["kind"] == "DaemonSet":
        return status.get("desiredNumberScheduled", 0), status.get("numberReady", 0), status.get("updatedNumberScheduled", 0)
    return workload["spec"].get("replicas", 1), status.get("readyReplicas", 0), status.get("updatedReplicas", 0)


def _updates_by_itself(workload: Object) -> bool:
    strategy = workload["spec"].get("updateStrategy") or {}
    return strategy.get("type") != "OnDelete" and not field_at(strategy, "rollingUpdate", "partition")
