"""Objects of any kind in a cluster's API: definitions, namespaces, webhooks, workloads and the garbage collector, with delays and refusals."""

from __future__ import annotations

import copy
import re
from dataclasses import dataclass, field
from functools import reduce
from typing import TYPE_CHECKING, Any

from sealcluster.api.conditions import Reason
from sealcluster.core.errors import TerminalError, TransientError, UnknownKind
from sealcluster.core.objects import CLAIM, DEFINITION, Object, ObjectId, field_at, owner_references
from sealcluster.render.manifests import defined_apis
from simulator.fake_api.patches import merge
from simulator.model.registry import pod_images

if TYPE_CHECKING:
    from simulator.model.kube import ModelKube
    from simulator.model.model import Model

WEBHOOK = "ValidatingWebhookConfiguration"
WORKLOADS = ("Deployment", "DaemonSet", "StatefulSet")
WITH_DATA = (DEFINITION, "Namespace", "PersistentVolume", "PersistentVolumeClaim")
"""Only a person may delete objects of these kinds, or agree to that."""
PERSON = "kubectl"
"""The field manager of a person."""

CONTROLLER = "controller"
"""The field manager of what controllers make."""
PRECIOUS = "example.com/precious"
"""Label of a person's object that nobody else may change or delete without the person's agreement."""

_NAMESPACED = {
    ("v1", "Namespace"): False,
    ("v1", "ConfigMap"): True,
    ("v1", "Secret"): True,
    ("v1", "Service"): True,
    ("v1", "ServiceAccount"): True,
    ("rbac.authorization.k8s.io/v1", "ClusterRole"): False,
    ("rbac.authorization.k8s.io/v1", "ClusterRoleBinding"): False,
    ("v1", "Pod"): True,
    ("v1", "PersistentVolume"): False,
    ("v1", "PersistentVolumeClaim"): True,
    ("apps/v1", "Deployment"): True,
    ("apps/v1", "DaemonSet"): True,
    ("apps/v1", "StatefulSet"): True,
    ("apps/v1", "ReplicaSet"): True,
    ("apps/v1", "ControllerRevision"): True,
    ("batch/v1", "Job"): True,
    ("batch/v1", "CronJob"): True,
    ("storage.k8s.io/v1", "StorageClass"): False,
    ("storage.k8s.io/v1", "VolumeAttachment"): False,
    ("apiextensions.k8s.io/v1", DEFINITION): False,
    ("admissionregistration.k8s.io/v1", WEBHOOK): False,
}
_FIRST_NAMESPACES = ("default", "kube-system")
_REQUIREMENT = re.compile(r"([\w./-]+)(?:=([\w.-]*)| in \(([^)]*)\))")


@dataclass
class StoredObject:
    """One object in etcd."""

    uid: str
    fields: dict[str, Object] = field(default_factory=dict)
    """What each manager has applied. Later ones win."""
    generation: int = 0
    works_at: float = 0.0
    """When its controller has carried out its latest spec."""
    given_up: bool = False
    """True once a person has agreed to lose it."""

    @property
    def body(self) -> dict[str, Any]:
        """The fields of all managers."""
        return copy.deepcopy(reduce(merge, self.fields.values(), {}))


@dataclass
class ObjectApi:
    """One cluster's objects as a client sees them. The DaemonSet `cni` provides the cluster's network."""

    model: Model
    kube: ModelKube
    manager: str = PERSON

    def find(self, object_id: ObjectId) -> Object | None:
        """Return the object; None if it does not exist, or its kind is unknown."""
        key = self._key(object_id)
        return self._served(key) if key in self.kube.objects else None

    def select(self, api_version: str, kind: str, namespace: str = "", labels: str = "") -> list[Object]:
        """Return the objects of a kind that match a label selector."""
        self._known_key(ObjectId(api_version, kind, namespace, ""))
        found = [self._served(key) for key in sorted(self.kube.objects) if key.kind == kind and namespace in ("", key.namespace)]
        allowed = {name: re.split(r", ?", value or values) for name, value, values in _REQUIREMENT.findall(labels)}
        return [each for each in found if all(each["metadata"].get("labels", {}).get(name) in allowed[name] for name in allowed)]

    def apply(self, manifest: Object) -> Object:
        """Replace the fields of this manager, and return the object."""
        key = self._known_key(ObjectId.of(manifest))
        self._admit(key, manifest)
        stored = self.kube.objects.setdefault(key, StoredObject(f"{key}@{self.model.now()}"))
        former = stored.body
        stored.fields.pop(self.manager, None)
        stored.fields[self.manager] = copy.deepcopy(manifest)
        if not former or stored.body.get("spec") != former.get("spec"):
            stored.generation += 1
            stored.works_at = self.model.now() + self.model.timing.sample("workload" if key.kind in WORKLOADS else "definition", key.name)
        if stored.body != former:
            self._check_right(key, stored, "changed")
            self.model.note(f"{self.manager}: {'changes' if former else 'creates'} {key}")
        if (key.kind, key.name) == ("DaemonSet", "cni"):
            self.kube.cni, self.kube.network_deleted = True, False
        if key.kind == "StatefulSet":
            self._reconcile_claims(key, former)
        return self._served(key)

    def patch(self, object_id: ObjectId, uid: str, patch: Object) -> None:
        """Merge a patch. As on a real server, it owns only the annotations and labels that it changes."""
        key = self._key(object_id)
        if key is None or key not in self.kube.objects or self.kube.objects[key].uid != uid:
            return
        stored = self.kube.objects[key]
        if content := {name: value for name, value in patch.items() if name != "metadata"}:
            ObjectApi(self.model, self.kube, "helm").apply(merge(stored.fields.get("helm", stored.body), content))
        for section, given in patch.get("metadata", {}).items():
            for name, value in given.items():
                if field_at(stored.body, "metadata", section, name) == value:
                    continue
                for fields in stored.fields.values():
                    fields["metadata"].get(section, {}).pop(name, None)
                if value is not None:
                    stored.fields["patch"] = merge(stored.fields.get("patch", {}), {"metadata": {section: {name: value}}})
                self.model.note(f"{self.manager}: marks {key}")

    def delete(self, object_id: ObjectId, uid: str = "", *, orphan: bool = False) -> None:
        """Delete the object, what is in a namespace or of a definition's kind, and unless `orphan` is set what has no other owner.

        With `uid`, only if it has that one.
        """
        key = self._key(object_id)
        if key is None or key not in self.kube.objects or uid not in ("", self.kube.objects[key].uid):
            return
        deleted = self.kube.objects.pop(key)
        self._check_right(key, deleted, "deleted")
        self.model.note(f"{self.manager}: deletes {key}")
        for other, stored in list(self.kube.objects.items()):
            is_inside = key.kind == "Namespace" and other.namespace == key.name
            is_garbage = _loses_last_owner(stored, deleted.uid) and not orphan
            if is_inside or is_garbage:
                self.delete(other)
            elif key.kind == DEFINITION and other.group_kind == _defined(deleted.body):
                self.kube.objects.pop(other, None)

    def _check_right(self, key: ObjectId, stored: StoredObject, verb: str) -> None:
        """Record a violation if this manager has done what only a person may do."""
        is_data_lost = verb == "deleted" and key.kind in WITH_DATA
        is_precious = field_at(stored.fields.get(PERSON), "metadata", "labels", PRECIOUS)
        if (is_data_lost or is_precious) and self.manager != PERSON and not stored.given_up:
            self.model.violate(f"{self.manager} has {verb} the {key}")

    def _reconcile_claims(self, key: ObjectId, former: Object) -> None:
        """Make the claims of a StatefulSet, and follow its policy for them."""
        stored = self.kube.objects[key]
        spec = stored.body["spec"]
        policy = spec.get("persistentVolumeClaimRetentionPolicy", {})
        owners = [{"apiVersion": key.api_version, "kind": key.kind, "name": key.name, "uid": stored.uid}]
        replicas = spec.get("replicas", 1)
        for template in spec.get("volumeClaimTemplates", ()):
            for ordinal in range(max(replicas, field_at(former, "spec", "replicas") or 0)):
                metadata = {"namespace": key.namespace, "name": f"{template['metadata']['name']}-{key.name}-{ordinal}"}
                references = {"ownerReferences": owners if policy.get("whenDeleted") == "Delete" else []}
                claim = {"apiVersion": "v1", "kind": CLAIM, "metadata": {**metadata, **references}, "spec": {}}
                if ordinal < replicas:
                    ObjectApi(self.model, self.kube, CONTROLLER).apply(claim)
                elif policy.get("whenScaled") == "Delete":
                    self.delete(ObjectId.of(claim))

    def dependents(self) -> tuple[Object, ...]:
        """Return the metadata of the claims, and of the objects that name an owner."""
        found = (each for each in map(self._served, sorted(self.kube.objects)) if each["kind"] == CLAIM or owner_references(each))
        return tuple({name: each[name] for name in ("apiVersion", "kind", "metadata")} for each in found)

    def api_versions(self) -> frozenset[str]:
        """Return the served APIs as Helm names them."""
        built_in = (name for version, kind in _NAMESPACED for name in (version, f"{version}/{kind}"))
        return defined_apis(self.select("apiextensions.k8s.io/v1", DEFINITION)).union(built_in)

    def pod_error(self, workload: Object) -> str:
        """Return why the pods of a workload crash; empty if they do not."""
        if lost := self._lost_image(workload):
            return f"a pod cannot pull {lost}: not found"
        line = self.kube.crashing_workloads.get(workload["metadata"]["name"], "")
        return f"a pod keeps crashing (exit code 1): {line}" if line else ""

    def is_ready(self, object_id: ObjectId) -> bool:
        """Return True if this workload exists, and its pod is ready."""
        stored = self.kube.objects.get(object_id)
        if stored is None or stored.works_at > self.model.now() or object_id.name in self.kube.crashing_workloads:
            return False
        if any(map(self._lost_image, stored.fields.values())):
            return False
        return any(node.ready for node in self.kube.nodes.values())

    def _lost_image(self, workload: Object) -> str:
        """Return an image of a workload that a registry has deleted. Its pod may move to a host without it at any time."""
        trees = (tree for machine in self.model.machines.values() if (tree := machine.registry.served()))
        images = list(pod_images(workload))
        return next((image for tree in trees for image in images if tree.has_lost(image)), "") if images else ""

    def _admit(self, key: ObjectId, manifest: Object) -> None:
        if key.namespace not in ("", *_FIRST_NAMESPACES) and ObjectId("v1", "Namespace", "", key.namespace) not in self.kube.objects:
            raise TransientError(f'applying {key}: 404 namespaces "{key.namespace}" not found', reason=Reason.ADD_ON_FAILED)
        if key.kind in (DEFINITION, "PersistentVolumeClaim", *WORKLOADS) and "spec" not in manifest and key not in self.kube.objects:
            raise TerminalError(f"applying {key}: 422 spec: Required value", reason=Reason.ADD_ON_FAILED)
        for owner in field_at(manifest, "metadata", "ownerReferences") or ():
            if missing := [name for name in ("apiVersion", "kind", "name", "uid") if not owner.get(name)]:
                problem = f"applying {key}: 422 metadata.ownerReferences.{missing[0]}: must not be empty"
                raise TerminalError(problem, reason=Reason.ADD_ON_FAILED)
        hooks = (hook for other, stored in self.kube.objects.items() if other.kind == WEBHOOK for hook in stored.body["webhooks"])
        for hook in hooks:
            service = hook["clientConfig"]["service"]
            is_asked = any(key.group_kind[0] in rule["apiGroups"] for rule in hook["rules"])
            if is_asked and not self.is_ready(ObjectId("apps/v1", "Deployment", service["namespace"], service["name"])):
                problem = f'applying {key}: 500 failed calling webhook "{hook["name"]}": connection refused'
                raise TransientError(problem, reason=Reason.ADD_ON_FAILED)

    def _key(self, object_id: ObjectId) -> ObjectId | None:
        """Return the identity under which the object is stored; None if the API does not serve its kind."""
        namespaced = _NAMESPACED.get((object_id.api_version, object_id.kind))
        for key, stored in self.kube.objects.items() if namespaced is None else ():
            if key.kind == DEFINITION and stored.works_at <= self.model.now() and _defined(stored.body) == object_id.group_kind:
                namespaced = stored.body["spec"]["scope"] == "Namespaced"
        if namespaced is None:
            return None
        return ObjectId(object_id.api_version, object_id.kind, (object_id.namespace or "default") if namespaced else "", object_id.name)

    def _known_key(self, object_id: ObjectId) -> ObjectId:
        key = self._key(object_id)
        if key is None:
            raise UnknownKind(f"the cluster has no kind {object_id.kind} in {object_id.api_version}", reason=Reason.ADD_ON_FAILED)
        return key

    def _selects_a_node(self, workload: Object) -> bool:
        selector = field_at(workload, "spec", "template", "spec", "nodeSelector") or {}
        return any(selector.items() <= {"kubernetes.io/os": "linux", **node.labels}.items() for node in self.kube.nodes.values())

    def _served(self, key: ObjectId) -> Object:
        stored = self.kube.objects[key]
        body = stored.body
        body["metadata"].pop("namespace", None)
        body["metadata"] |= {"namespace": key.namespace} if key.namespace else {}
        managed = [{"manager": manager, "fieldsV1": _field_set(fields)} for manager, fields in stored.fields.items()]
        body["metadata"] |= {"uid": stored.uid, "generation": stored.generation, "managedFields": managed}
        if key.kind == DEFINITION:
            body["status"] = {"conditions": [{"type": "Established", "status": str(stored.works_at <= self.model.now())}]}
        elif key.kind == "Job" and stored.works_at + body["spec"].get("seconds", 0) <= self.model.now():
            body["status"] = {
                "conditions": [{"type": "Failed" if key.name in self.kube.crashing_workloads else "Complete", "status": "True"}]
            }
        elif key.kind in WORKLOADS:
            wanted = int(self._selects_a_node(body)) if key.kind == "DaemonSet" else body["spec"].get("replicas", 1)
            ready = wanted if self.is_ready(key) else 0
            if key.kind != "DaemonSet":
                counts = {"replicas": wanted, "updatedReplicas": wanted, "readyReplicas": ready}
            else:
                counts = {"desiredNumberScheduled": wanted, "updatedNumberScheduled": wanted, "numberReady": ready}
            body["status"] = {"observedGeneration": stored.generation, **{name: count for name, count in counts.items() if count}}
        return body


def _field_set(value: object) -> dict[str, Any]:
    """Return the fields of a value as `managedFields` lists them. The entries of a list count one by one if they have names."""
    if isinstance(value, dict):
        return {f"f:{name}": _field_set(child) for name, child in value.items()}
    named = [entry for entry in value if field_at(entry, "name")] if isinstance(value, list) else []
    return {f'k:{{"name":"{entry["name"]}"}}': {".": {}, **_field_set(entry)} for entry in named}


def _defined(definition: Object) -> tuple[str, str]:
    """Return the group and the kind that a definition adds."""
    return definition["spec"]["group"], definition["spec"]["names"]["kind"]


def _loses_last_owner(stored: StoredObject, uid: str) -> bool:
    """Take the reference to a deleted owner off an object, and return True if that was its only one."""
    owners = set()
    for fields in stored.fields.values():
        if references := owner_references(fields):
            owners |= {each["uid"] for each in references}
            fields["metadata"]["ownerReferences"] = [each for each in references if each["uid"] != uid]
    return owners == {uid}
