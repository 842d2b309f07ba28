"""Two add-ons for scenarios: `shop` consists of manifests, and `blog` of a Helm chart. Both have the value `greeting`."""

from __future__ import annotations

from collections.abc import Mapping, Sequence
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


def _definition(name: str, kind: str) -> Object:
    spec = {"group": f"{name}.example", "names": {"kind": kind}, "scope": "Namespaced"}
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
        _definition(name, "Coupon"),
    ]
    return [*objects, *former] if version == "v1" else objects


def _shop(version: str) -> dict[str, str]:
    """Its objects are listed in an order in which they cannot be applied."""
    service = {"namespace": "shop", "name": "shop"}
    hook = {"name": "check.shop.example", "clientConfig": {"service": service}, "rules": [{"apiGroups": ["shop.example"]}]}
    objects = [
        manifest("shop.example/v1", "Shelf", "shop", "first", spec={"greeting": _GREETING}),
        manifest("admissionregistration.k8s.io/v1", WEBHOOK, "", "shop", webhooks=[hook]),
        *_common("shop", version),
        _definition("shop", "Shelf"),
        manifest("v1", "Namespace", "", "shop"),
    ]
    return {"manifests/shop.yaml.tmpl": yaml.safe_dump_all(objects), "values.yaml": f"greeting: {DEFAULT_GREETING}\n"}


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


def api(sim: Simulation) -> ObjectApi:
    """Return the cluster's API as a person uses it."""
    kube = sim.model.kube_of(sim.state_id())
    assert kube is not None
    return ObjectApi(sim.model, kube)


def greeting(sim: Simulation, name: str) -> str | None:
    """Return the greeting that an add-on has in the cluster; None if its ConfigMap does not exist."""
    found = api(sim).find(settings(name))
    return found["data"]["greeting"] if found is not None else None
