"""Two add-ons for scenarios: `shop` consists of manifests, and `blog` of a Helm chart. Both have the value `greeting`."""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from functools import cache
from typing import Any

import yaml

from sealcluster.core.objects import DEFINITION, Object, ObjectId
from simulator.model.catalog import add_on
from simulator.model.objects import WEBHOOK, ObjectApi
from simulator.simulation import Simulation

NAMES = ("shop", "blog")
DEFAULT_GREETING = "hello"
_GREETING = "{{ .Values.greeting }}"


def manifest(api_version: str, kind: str, namespace: str, name: str, **more: Any) -> dict[str, Any]:
    """Return an object with these fields."""
    metadata = {"name": name, "namespace": namespace} if namespace else {"name": name}
    return {"apiVersion": api_version, "kind": kind, "metadata": metadata, **more}


def deployment(name: str) -> ObjectId:
    """Return the identity of an add-on's Deployment."""
    return ObjectId("apps/v1", "Deployment", name, name)


def settings(name: str) -> ObjectId:
    """Return the identity of the ConfigMap with an add-on's greeting."""
    return ObjectId("v1", "ConfigMap", name, "settings")


def definition(name: str, kind: str, **more: Any) -> dict[str, Any]:
    """Return the definition of a kind in the group `NAME.example`."""
    spec = {"group": f"{name}.example", "names": {"kind": kind}, "scope": "Namespaced", **more}
    return manifest("apiextensions.k8s.io/v1", DEFINITION, "", f"{kind.lower()}s.{name}.example", spec=spec)


def _common(name: str, version: str) -> Sequence[Object]:
    """Only the first version has a Service, a claim and the definition of coupons."""
    objects = [
        manifest("apps/v1", "Deployment", name, name, spec={"template": {"version": version, "greeting": _GREETING}}),
        manifest("v1", "ConfigMap", name, "settings", data={"greeting": _GREETING}),
    ]
    former = [
        manifest("v1", "Service", name, "legacy"),
        manifest("v1", "PersistentVolumeClaim", name, "data", spec={"accessModes": ["ReadWriteOnce"]}),
        definition(name, "Coupon"),
    ]
    return [*objects, *former] if version == "v1" else objects


@cache
def _shop(version: str) -> dict[str, str]:
    """Its objects are listed in an order in which they cannot be applied."""
    service = {"namespace": "shop", "name": "shop"}
    hook = {"name": "check.shop.example", "clientConfig": {"service": service}, "rules": [{"apiGroups": ["shop.example"]}]}
    objects = [
        manifest("shop.example/v1", "Shelf", "shop", "first", spec={"greeting": _GREETING}),
        manifest("admissionregistration.k8s.io/v1", WEBHOOK, "", "shop", webhooks=[hook]),
        *_common("shop", version),
        definition("shop", "Shelf"),
        manifest("v1", "Namespace", "", "shop"),
    ]
    return {"manifests/shop.yaml.tmpl": yaml.safe_dump_all(objects), "values.yaml": f"greeting: {DEFAULT_GREETING}\n"}


@cache
def _blog(version: str) -> dict[str, str]:
    return {
        "charts/blog/Chart.yaml": "name: blog\n",
        "charts/blog/values.yaml": f"greeting: {DEFAULT_GREETING}\n",
        **{f"charts/blog/templates/{each['kind']}.yaml": yaml.safe_dump(each) for each in _common("blog", version)},
    }


def entry(name: str, version: str = "v1", **more: Any) -> dict[str, Any]:
    """Return an entry of spec.images."""
    return {"name": name, "ref": f"registry.example/{name}:{version}", **more}


def push(sim: Simulation, labels: Mapping[str, str] | None = None) -> None:
    """Push the versions v1 and v2 of both add-ons. `labels` are for v1."""
    for name, files in zip(NAMES, (_shop, _blog), strict=True):
        sim.images.add(add_on(entry(name)["ref"], name, files("v1"), labels=labels))
        sim.images.add(add_on(entry(name, "v2")["ref"], name, files("v2")))


def push_chart(sim: Simulation, ref: str, templates: Sequence[Object], more: Mapping[str, Object] | None = None) -> None:
    """Push a chart with these templates, and `more` objects by their paths. Its name is that in the reference."""
    name = ref.rpartition("/")[2].partition(":")[0]
    files = {"Chart.yaml": {"name": name}, **{f"templates/{number}.yaml": each for number, each in enumerate(templates)}, **(more or {})}
    sim.images.add(add_on(ref, name, {f"charts/{name}/{path}": yaml.safe_dump(each) for path, each in files.items()}))


def push_manifests(sim: Simulation, ref: str, objects: Sequence[Object]) -> None:
    """Push an add-on that consists of these objects."""
    sim.images.add(add_on(ref, ref.rpartition("/")[2].partition(":")[0], {"manifests/all.yaml": yaml.safe_dump_all(objects)}))


def stateful_set(namespace: str, name: str, replicas: int = 1) -> dict[str, Any]:
    """Return a StatefulSet whose claims Kubernetes deletes as soon as no pod needs them."""
    policy = {"whenDeleted": "Delete", "whenScaled": "Delete"}
    spec = {"replicas": replicas, "volumeClaimTemplates": [{"metadata": {"name": "data"}}], "persistentVolumeClaimRetentionPolicy": policy}
    return manifest("apps/v1", "StatefulSet", namespace, name, spec=spec)


def with_metadata(found: Object, **metadata: Any) -> dict[str, Any]:
    """Return the object with more metadata."""
    return {**found, "metadata": {**found["metadata"], **metadata}}


def hook(events: str, name: str, seconds: int = 0) -> dict[str, Any]:
    """Return a Job that a chart runs at these events."""
    return with_metadata(manifest("batch/v1", "Job", "", name, spec={"seconds": seconds}), annotations={"helm.sh/hook": events})


def give_up(sim: Simulation, message: str) -> None:
    """Let the objects be lost or changed that this message names, as a person does who agrees to it."""
    for key, stored in api(sim).kube.objects.items():
        stored.given_up |= f"{key} " in message


def api(sim: Simulation) -> ObjectApi:
    """Return the cluster's API as a person uses it."""
    kube = sim.model.kube_of(sim.state_id())
    assert kube is not None
    return ObjectApi(sim.model, kube)


def greeting(sim: Simulation, name: str) -> str | None:
    """Return the greeting that an add-on has in the cluster; None if its ConfigMap does not exist."""
    found = api(sim).find(settings(name))
    return found["data"]["greeting"] if found is not None else None
