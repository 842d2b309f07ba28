"""The DaemonSet of kube-proxy: which settings each pod has read at its start, and how far a rollout gets."""

from __future__ import annotations

import json
from collections.abc import Iterable
from dataclasses import dataclass, field
from typing import NamedTuple


class ProxyPod(NamedTuple):
    """The pod on one machine."""

    life: tuple[int, int, str]
    """The machine's boot and era, and the UID of its Node. Each new one starts the process again."""
    revision: int
    settings: str
    """kubeadm's documents as the cluster stored them at that start."""


@dataclass
class ProxyDaemonSet:
    """Its pods tolerate every taint. So one on a dead Node counts as unavailable for ever, and can stop a rollout."""

    revision: int = 0
    max_unavailable: int = 1
    pods: dict[str, ProxyPod] = field(default_factory=dict)
    """By machine."""

    def apply(self, *, replaces_pods: bool) -> None:
        """Write the DaemonSet as kubeadm does."""
        self.max_unavailable = 1
        self.revision += replaces_pods

    def kubectl(self, words: list[str]) -> None:
        """Carry out `kubectl patch` or `kubectl rollout restart`."""
        if "patch" in words:
            patch = json.loads(words[words.index("-p") + 1])
            self.max_unavailable = patch["spec"]["updateStrategy"]["rollingUpdate"]["maxUnavailable"]
        elif "restart" in words:
            self.revision += 1

    def sync(self, machine: str, life: tuple[int, int, str], settings: str, are_stale: Iterable[bool]) -> None:
        """Start or replace the pod of a machine whose kubelet reaches the API. `are_stale` has a value for each Node."""
        pod = self.pods.get(machine)
        is_new = pod is None or pod.life != life
        is_replaced = pod is not None and pod.revision != self.revision and sum(are_stale) < self.max_unavailable
        if is_new or is_replaced:
            self.pods[machine] = ProxyPod(life, self.revision, settings)
