"""A joined host keeps its node address: its kubelet, its etcd member and the others' configuration have it."""

from __future__ import annotations

from collections.abc import Iterator

from sealcluster.api.conditions import Reason
from sealcluster.core.plan import Problem
from sealcluster.core.view import ClusterView


def changed_addresses(view: ClusterView, phase: str) -> Iterator[Problem]:
    """A problem for each joined host that the spec gives another node address. `HostView.node_ip` ignores that one."""
    for host in view.desired:
        assert host.spec is not None
        wanted = host.spec.node_ip or host.spec.address
        if wanted == host.node_ip or not view.joined(host):
            continue
        field = "nodeIP" if host.spec.node_ip else "address"
        text = (
            f"spec.hosts[{host.name}].{field}: the node address cannot be changed from {host.node_ip} to {wanted}, "
            "because the host has joined with it"
        )
        remedy = f"set nodeIP: {host.node_ip} for {host.name}; for another one, remove the host and add it again"
        yield Problem(Reason.IMMUTABLE_FIELD, text, host.name, phase, remedy)
