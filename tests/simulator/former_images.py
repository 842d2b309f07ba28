"""An add-on whose versions have container images of their own, and the invariant that no needed image is deleted."""

from __future__ import annotations

from collections.abc import Iterator, Mapping
from dataclasses import replace
from typing import TYPE_CHECKING, Any

import yaml

from sealcluster.core.objects import ObjectId
from simulator.model import catalog
from simulator.model.content_ops import KUBEADM_IMAGES
from simulator.model.objects import StoredObject
from simulator.model.registry import Tree, pod_images

if TYPE_CHECKING:
    from simulator.simulation import Simulation

NAME = "store"
VERSIONS = ("v1", "v2", "v3")


def entry(version: str, **more: Any) -> dict[str, Any]:
    """Return the entry of spec.images for a version of the add-on."""
    return {"name": NAME, "ref": f"registry.example/{NAME}:{version}", **more}


def operator_image(version: str) -> str:
    """Return the container image of the add-on's Deployment."""
    return f"acme/operator:{version}"


def database_image(version: str) -> str:
    """Return the container image that is packed with the add-on, for pods that its operator starts later."""
    return f"acme/database:{version}"


def workload(kind: str, name: str, image: str, **more: Any) -> dict[str, Any]:
    """Return a Pod, or an object with the template of one, in the default namespace."""
    pod = {"spec": {"containers": [{"name": "main", "image": image}]}}
    metadata = {"name": name, "namespace": "default"}
    if kind == "Pod":
        return {"apiVersion": "v1", "kind": kind, "metadata": metadata, **pod}
    if kind == "CronJob":
        return {"apiVersion": "batch/v1", "kind": kind, "metadata": metadata, "spec": {"jobTemplate": {"spec": {"template": pod}}}}
    if kind == "ControllerRevision":
        return {"apiVersion": "apps/v1", "kind": kind, "metadata": metadata, "data": {"spec": {"template": pod}}}
    return {"apiVersion": "apps/v1", "kind": kind, "metadata": metadata, "spec": {"template": pod, **more}}


def push(sim: Simulation, *, packs_operator: bool = True) -> None:
    """Push all versions of the add-on. Without `packs_operator`, no pod of the add-on itself has one of its images."""
    for version in VERSIONS:
        image = f"ghcr.io/{operator_image(version)}"
        built = catalog.add_on(entry(version)["ref"], NAME, {"manifests/all.yaml": yaml.safe_dump(workload("Deployment", NAME, image))})
        packed = (database_image(version), operator_image(version)) if packs_operator else (database_image(version),)
        tree = catalog.tree_with_revisions(packed, built.info.arch, built.content)
        sim.images.add(replace(built, info=replace(built.info, registry=tree)))


def lost_images(sim: Simulation) -> Iterator[str]:
    """Yield a text for each deleted container image that the cluster, or a snapshot or backup that is kept, still needs."""
    trees = {machine.name: tree for machine in sim.model.machines.values() if (tree := machine.registry.served()) and tree.pruned}
    kube = sim.model.kube_of(sim.state_id()) if trees else None
    if kube is None:
        return
    needs = {"the cluster": _needed(kube.objects, kube.version)}
    kept = {backup.revision for folder in sim.store.objects.values() for backup, _ in folder.values()}
    members = [sim.model.machine(str(host.name)) for host in sim.desired.spec.control_plane()] if sim.desired else []
    kept |= {snapshot.revision for machine in members for snapshot in machine.snapshots}
    for machine in members:
        for revision in kept & machine.snapshot_contents.keys():
            content = machine.snapshot_contents[revision]
            needs[f"the snapshot {revision}"] = _needed(content["objects"], content["version"])
    for name, tree in trees.items():
        yield from _lost_on(name, tree, needs)


def _lost_on(name: str, tree: Tree, needs: Mapping[str, set[str]]) -> Iterator[str]:
    for user, images in needs.items():
        yield from (f"{name} has deleted {image}, which {user} needs" for image in sorted(images) if tree.has_lost(image))


def _needed(objects: Mapping[ObjectId, StoredObject], version: str) -> set[str]:
    """Return the images of this version of Kubernetes and of these objects, and what their operators may start."""
    images = {image for stored in objects.values() for fields in stored.fields.values() for image in pod_images(fields)}
    later = {database_image(each) for each in VERSIONS if any(image.endswith(operator_image(each)) for image in images)}
    return {*images, *later, *(f"{name}:{version}" for name in KUBEADM_IMAGES)}
