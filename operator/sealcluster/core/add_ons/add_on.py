"""Add-ons: application images without commands of their own, whose objects SealCluster applies, watches and removes. Pure."""

from __future__ import annotations

import json
import re
from collections.abc import Iterable, Mapping
from dataclasses import astuple, dataclass, field, replace

from sealcluster.core.objects import DEFINITION, Object, ObjectId, field_at

ADD_ON = "sealcluster.io/add-on"
"""Label of such an image, with the value `true`. Also the annotation of the objects that it applies, with the name of its entry."""
SUPPORTED_KUBERNETES = "sealcluster.io/kubernetes"
"""Label with the versions of Kubernetes that an add-on supports, such as `>=1.31.0`."""
NAMESPACE = "sealcluster.io/namespace"
"""Label with the namespace of an add-on's Helm releases. Default: the name of each chart."""
SHIELDED = "sealcluster.io/shielded"
"""Annotation of an object whose policy `keep` is SealCluster's, and only lasts for one run of Helm."""
ACKNOWLEDGEMENT_PREFIX = "add-on/"
"""Begins an acknowledgement of data that names an add-on, and not a host."""
KUSTOMIZATION = "manifests/kustomization.yaml"

_KEPT = frozenset({("apiextensions.k8s.io", DEFINITION), ("", "Namespace"), ("", "PersistentVolume"), ("", "PersistentVolumeClaim")})
_SHORT_LIVED = frozenset({("batch", "Job"), ("", "Pod")})
_PACKED_CHART = re.compile(r"charts/([^/]+?)(?:-v?[0-9]+\.[0-9]+\.[0-9][^/]*)?\.tgz")
_CHART = re.compile(r"charts/([^/]+)/Chart\.yaml")


def holds_data(object_id: ObjectId) -> bool:
    """Return True for the kinds that are never deleted, because other objects or data would go with them."""
    return object_id.group_kind in _KEPT


def may_vanish(object_id: ObjectId) -> bool:
    """Return True for the kinds that run once, and may be deleted afterwards."""
    return object_id.group_kind in _SHORT_LIVED


def is_manifest(path: str) -> bool:
    """Return True if this file of an image is a manifest, or the template of one."""
    return path.startswith("manifests/") and path.removesuffix(".tmpl").endswith((".yaml", ".yml", ".json"))


@dataclass(frozen=True, slots=True)
class Chart:
    """A Helm chart of an image. Paths are relative to the image's root."""

    release: str
    path: str
    namespace: str
    values: tuple[str, ...] = ()
    """Files with values. Later ones win."""

    @property
    def id(self) -> tuple[str, str]:
        """Namespace and name of its release."""
        return self.namespace, self.release

    @property
    def arguments(self) -> list[str]:
        """What `helm template` and `helm upgrade` have in common."""
        values = [word for file in self.values for word in ("--values", file)]
        return [self.release, self.path, "--namespace", self.namespace, *values]


def charts_in(paths: Iterable[str]) -> list[Chart]:
    """Return the charts among the files of an image."""
    known = {path.removesuffix(".tmpl") for path in paths}
    charts = []
    for path in sorted(known):
        if found := _CHART.fullmatch(path) or _PACKED_CHART.fullmatch(path):
            values = known & {f"charts/{found[1]}.values.yaml"}
            charts.append(Chart(found[1], path.removesuffix("/Chart.yaml"), found[1], tuple(values)))
    return charts


def add_on_job(name: str) -> str:
    """Return the journal step in which a host runs Helm for an add-on."""
    return f"add-on-{name}"


def source_of(ref: str) -> str:
    """Return the reference of an image or a chart without its version."""
    return re.sub(r":[^:/]*$", "", ref.partition("@")[0])


def inventories_in(config_maps: Iterable[Object]) -> dict[str, Inventory]:
    """Return the inventories among these ConfigMaps, by the names of their add-ons."""
    prefix = inventory_id("").name
    named = ((each["metadata"]["name"], each) for each in config_maps)
    return {name.removeprefix(prefix): Inventory.read(each) for name, each in named if name.startswith(prefix)}


def _object_id(stored: Iterable[object]) -> ObjectId:
    return ObjectId(*map(str, stored))


def inventory_id(name: str) -> ObjectId:
    """Return the identity of the ConfigMap with the inventory of an add-on."""
    return ObjectId("v1", "ConfigMap", "kube-system", f"sealcluster-add-on-{name}")


def applied_id(name: str) -> ObjectId:
    """Return the identity of the Secret with the manifests that were last applied for an add-on."""
    return replace(inventory_id(name), kind="Secret")


@dataclass(frozen=True, slots=True)
class Inventory:
    """What an add-on has put into the cluster. It is kept there, so that a restore of etcd takes it back together with the objects."""

    digest: str = ""
    """Identity of what was applied completely; empty while a change is under way."""
    objects: frozenset[ObjectId] = frozenset()
    releases: frozenset[tuple[str, str]] = frozenset()
    """Namespace and name of its Helm releases."""
    describes_releases: bool = False
    """True if its releases name the entry in their descriptions, so that one that does not is somebody else's."""
    source: str = ""
    """Its reference without the version."""
    shared: frozenset[ObjectId] = frozenset()
    """The definitions and namespaces of others that it uses as they are."""
    hooks: frozenset[ObjectId] = frozenset()
    """The objects of its charts' hooks, which Helm does not mark."""
    beside: tuple[str, ...] = ()
    """The deleted entries whose installations of the same image the cluster had at its last change."""
    took_all: bool = False
    """True if its last change was made with `takeOver: All`."""
    records: frozenset[str] = frozenset()
    """UIDs of Helm's records when the change that is under way began. Its failures push the described ones out of the history."""
    acknowledged: frozenset[str] = frozenset()
    """UIDs of what the change that is under way may lose."""
    doomed: Mapping[str, ObjectId] = field(default_factory=dict)
    """The owners that this change deletes without their dependents, and the dependents that follow one by one, by UID."""
    finished_hooks: frozenset[str] = frozenset()
    """The runs of delete hooks that have succeeded in this change."""
    outdated: frozenset[ObjectId] = frozenset()
    """Its own definitions that stayed as they were, because the new ones lack a stored version."""
    keeps_manifests: bool = False
    """True if the Secret `applied_id` is up to date. Earlier releases did not write it."""

    def config_map(self, name: str) -> Object:
        """Return the object that stores the inventory of the add-on with this name."""
        place = inventory_id(name)
        objects = "".join(json.dumps(astuple(each)) + "\n" for each in sorted(self.objects))
        data = {"digest": self.digest, "objects": objects, "releases": json.dumps(sorted(self.releases))}
        details = {
            "describesReleases": self.describes_releases,
            "source": self.source,
            "shared": sorted(map(astuple, self.shared)),
            "hooks": sorted(map(astuple, self.hooks)),
            "beside": self.beside,
            "tookAll": self.took_all,
            "records": sorted(self.records),
            "acknowledged": sorted(self.acknowledged),
            "doomed": {uid: astuple(key) for uid, key in self.doomed.items()},
            "finishedHooks": sorted(self.finished_hooks),
            "outdated": sorted(map(astuple, self.outdated)),
            "keepsManifests": self.keeps_manifests,
        }
        if given := {key: value for key, value in details.items() if value}:
            data["details"] = json.dumps(given, sort_keys=True)
        return {"apiVersion": "v1", "kind": "ConfigMap", "metadata": {"namespace": place.namespace, "name": place.name}, "data": data}

    @classmethod
    def read(cls, config_map: Object) -> Inventory:
        """Return the stored inventory. A damaged one counts as empty, so that the add-on is applied again and nothing is deleted."""
        try:
            objects = [_object_id(json.loads(line)) for line in field_at(config_map, "data", "objects").splitlines()]
            releases = [(str(namespace), str(name)) for namespace, name in json.loads(config_map["data"]["releases"])]
            details = json.loads(config_map["data"].get("details", "{}"))
            return cls(
                str(config_map["data"]["digest"]),
                frozenset(objects),
                frozenset(releases),
                describes_releases=bool(details.get("describesReleases")),
                source=str(details.get("source", "")),
                shared=frozenset(map(_object_id, details.get("shared", ()))),
                hooks=frozenset(map(_object_id, details.get("hooks", ()))),
                beside=tuple(map(str, details.get("beside", ()))),
                took_all=bool(details.get("tookAll")),
                records=frozenset(map(str, details.get("records", ()))),
                acknowledged=frozenset(map(str, details.get("acknowledged", ()))),
                doomed={uid: _object_id(key) for uid, key in details.get("doomed", {}).items()},
                finished_hooks=frozenset(map(str, details.get("finishedHooks", ()))),
                outdated=frozenset(map(_object_id, details.get("outdated", ()))),
                keeps_manifests=bool(details.get("keepsManifests")),
            )
        except (AttributeError, KeyError, TypeError, ValueError, RecursionError):
            return cls()


@dataclass(frozen=True, slots=True)
class AddOnFacts:
    """One observation of an add-on in the cluster."""

    recorded_at: float | None
    """Time of the add-on's entry in the state record when the observation began. It says nothing about a later change."""
    digest: str | None = None
    """That of its inventory; None if there is none."""
    missing: tuple[str, ...] = ()
    """Objects of the inventory that do not exist."""
    tracked: str = ""
    """Which tool tracks which of its objects; empty if none does."""
    workloads: int = 0
    unready: tuple[str, ...] = ()
    """A sentence for each workload or custom resource that is not ready."""
    failing: bool = False
    """True if a pod of one of them has an error."""
    silent: tuple[str, ...] = ()
    """Custom resources that do not say whether they are ready. Some do in a moment, and others never."""
    gone: bool = False
    """True if none of its objects in namespaces exists, apart from claims."""
    remark: str = ""
    """What people should know although it changes no state."""
    could_take_more: bool = False
    """True if `takeOver: All` may have something to take. The inventories of earlier releases do not tell."""
    lacks_pods: bool = False
    """True if one of its workloads is not ready."""
    has_webhook: bool = False
    """True if it has installed an admission webhook."""
    daemon_sets: int = 0
    idle: tuple[str, ...] = ()
    """Its DaemonSets that select no Node. They count as ready."""
    keeps_manifests: bool = False
    """That of its inventory."""
