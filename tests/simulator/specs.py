"""Short constructors for test specs."""

from __future__ import annotations

from typing import Any

from sealcluster.api import Network, SealClusterSpec
from sealcluster.api.subnets import with_subnets
from sealcluster.core.view import ClusterView
from simulator.model.images import CNI, NEWER, ROOTFS


def address(number: int) -> str:
    """Address of the machine with this number (from 1)."""
    return f"10.0.{number // 240}.{number % 240 + 10}"


def host(name: str, number: int, *roles: str, **more: Any) -> dict[str, Any]:
    """One entry of spec.hosts."""
    return {"name": name, "address": address(number), "roles": list(roles), **more}


def hosts(masters: int, workers: int) -> list[dict[str, Any]]:
    """Hosts m1, m2, … (control plane) and w1, w2, … (workers), with consecutive addresses."""
    control_planes = [host(f"m{i + 1}", i + 1, "control-plane") for i in range(masters)]
    return control_planes + [host(f"w{i + 1}", masters + i + 1, "worker") for i in range(workers)]


def spec(masters: int = 1, workers: int = 0, **more: Any) -> SealClusterSpec:
    """A complete spec: rootfs and network application, root with a password, host keys trusted on first use."""
    document: dict[str, Any] = {
        "images": [{"name": "kubernetes", "ref": ROOTFS}, {"name": "cni", "ref": CNI}],
        "hosts": hosts(masters, workers),
        "ssh": {"user": "root", "credentialsSecretRef": {"name": "ssh"}, "hostKeys": {"policy": "TrustOnFirstUse"}},
    }
    return SealClusterSpec.model_validate(document | more)


OS_UPDATES = {"task": {"configMapKeyRef": {"name": "os", "key": "update.sh"}}, "reboot": "IfRequired"}
"""spec.rollout with a task for the operating system, and reboots."""


NETWORKS = Network().subnets
"""spec.network with the networks that a new cluster gets. A spec that adopts the cluster has to name them."""


def in_force(given: SealClusterSpec, view: ClusterView) -> SealClusterSpec:
    """The spec as a view has it once it is accepted: with the cluster's networks where it names none."""
    return with_subnets(given, view.state.made_from)


def upgraded(before: SealClusterSpec, ref: str = NEWER) -> SealClusterSpec:
    """The same cluster with a newer Kubernetes version and another kubelet setting. The image `FAR` is two minor versions ahead."""
    changes = {"images": [{"name": "kubernetes", "ref": ref}, {"name": "cni", "ref": CNI}], "kubeadm": {"kubelet": {"maxPods": 200}}}
    return SealClusterSpec.model_validate(before.dump() | changes)
