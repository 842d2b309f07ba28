"""Entries of `spec.hosts`: addresses, roles, labels and taints of a host."""

import json
from collections.abc import Mapping
from enum import StrEnum
from typing import Annotated, ClassVar

from pydantic import AfterValidator, ConfigDict, Field, StringConstraints

from sealcluster.api.base import ApiModel, Rule
from sealcluster.api.kubeadm import Document, normalised
from sealcluster.api.power import Bmc
from sealcluster.api.roles import Role
from sealcluster.api.scalars import Env, Flag, HostName, IPv4, IPv6, Labels, Port, SSHAddress, unique
from sealcluster.api.ssh import SSHOverride

MAX_KUBELET_SETTINGS = 16 << 10
"""Characters of a host's own kubelet settings as JSON. Every observation of the host returns them."""


class TaintEffect(StrEnum):
    """Effect of a taint on pods that do not tolerate it."""

    NO_SCHEDULE = "NoSchedule"
    PREFER_NO_SCHEDULE = "PreferNoSchedule"
    NO_EXECUTE = "NoExecute"


class Taint(ApiModel):
    """Taint of a Node."""

    key: Annotated[str, StringConstraints(min_length=1, max_length=316)]
    """Key of the taint, such as dedicated or example.com/dedicated."""

    value: Annotated[str, StringConstraints(max_length=63)] = ""
    """Value of the taint. Default: empty."""

    effect: TaintEffect
    """Effect on pods that do not tolerate the taint."""


def _distinct(roles: tuple[Role, ...]) -> tuple[Role, ...]:
    if not unique(roles):
        raise ValueError("lists a role twice")
    return roles


Roles = Annotated[
    tuple[Role, ...],
    Field(min_length=1, max_length=3, json_schema_extra={"x-kubernetes-list-type": "set"}),
    AfterValidator(_distinct),
]
"""Roles of a host, without duplicates."""


class Host(ApiModel):
    """Host of the cluster: its addresses and its roles."""

    # atomic: under server-side apply, managedFields would otherwise take 300 KB to record an owner for each field of 2,000 hosts
    model_config = ConfigDict(json_schema_extra={"x-kubernetes-map-type": "atomic"})

    rules: ClassVar[tuple[Rule, ...]] = (
        Rule(
            # The API server sees roles as they were typed, so it takes two spellings of one role for two roles.
            cel="self.roles.exists_one(r, r != 'registry') || "
            "(self.roles.exists_one(r, r in ['control-plane', 'master']) && self.roles.exists_one(r, r in ['worker', 'node']))",
            holds=lambda host: Role.CONTROL_PLANE in host.roles or Role.WORKER in host.roles,
            message="needs control-plane, worker or both, each once; registry only in addition",
            field="roles",
        ),
    )

    name: HostName
    """Name of the host and of its Node, for control-plane hosts at most 52 characters. If you change it, the host is removed from the cluster
    and joins again. You can reuse a name for another machine once the previous machine has been released."""

    address: SSHAddress
    """IPv4 address or DNS name at which SealCluster reaches the host over SSH. A bastion resolves the name if there is one."""

    forwarded: Flag | None = None
    """Whether address and port are forwarded to the host, as by a router. The address is then only for SSH, like a DNS name, and
    hosts with different ports may share it."""

    node_ip: IPv4 | None = Field(default=None)
    """IPv4 address of the Node, at which the other hosts reach this host. Default: address; if that is a DNS name or forwarded, the address
    at which the host was reached first. If it changes for a joined host, the cluster follows."""

    node_ipv6: IPv6 | None = Field(default=None)
    """IPv6 address of the Node, with dual stack. Default: a permanent one of the interface that has nodeIP."""

    roles: Roles
    """control-plane, worker or both. With both, the Node has no control-plane taint and takes ordinary pods; adding or removing worker
    changes only that taint. If you add or remove control-plane, the host is removed from the cluster and joins again. Add registry to
    run the cluster's registry on this host; if no host has this role, every control-plane host runs it. master and node
    are other spellings of control-plane and worker."""

    port: Port | None = None
    """Port of the SSH server. Default: spec.ssh.port."""

    ssh: SSHOverride | None = None
    """SSH settings that differ from spec.ssh for this host."""

    env: Env = Field(default={})
    """Environment variables for image templates and scripts on this host. They override spec.env and the images' variables."""

    labels: Labels = Field(default={})
    """Labels of the Node. A label that you remove here is removed from the Node. Labels that others set stay."""

    taints: Annotated[tuple[Taint, ...], Field(max_length=32)] | None = None
    """Taints of the Node, in addition to the control-plane taint that kubeadm sets. An empty list also removes the control-plane
    taint. On a host with the role worker, and in a cluster with a single host, kubeadm sets none."""

    kubelet: Document | None = None
    """Fields of KubeletConfiguration for this host, merged over spec.kubeadm.kubelet: maps are merged, and lists are replaced. A change
    restarts only this kubelet. Fields on which the cluster depends, such as clusterDNS, are refused. Needs Kubernetes v1.30 or later."""

    maintenance: Flag | None = None
    """Whether the host is in maintenance mode. Its Node is cordoned and drained; then SealCluster changes nothing on the host, and you can
    reboot it or power it off. Remove the field to end the maintenance. It counts towards spec.rollout.maxUnavailable. More than half of the
    control-plane hosts must stay."""

    bmc: Bmc | None = None
    """The BMC that powers this host on and off, for `sealcluster power` and for fencing (spec.hostRepair). It is used only after
    an identity check has shown that it is this host's own."""

    @property
    def kubelet_text(self) -> str:
        """The host's own kubelet settings as one line of JSON; empty if it has none."""
        if not self.kubelet:
            return ""
        fields = {name: value for name, value in normalised(dict(self.kubelet)).items() if name not in ("apiVersion", "kind")}
        return json.dumps(fields, sort_keys=True, default=str) if fields else ""

    @property
    def is_control_plane(self) -> bool:
        """True if the host has the role control-plane."""
        return Role.CONTROL_PLANE in self.roles

    @property
    def is_also_worker(self) -> bool:
        """True if the host has the role worker in addition to control-plane."""
        return self.is_control_plane and Role.WORKER in self.roles

    @property
    def by_name(self) -> bool:
        """True if `address` is a DNS name."""
        return not self.address.rpartition(".")[2].isdigit()

    @property
    def only_for_ssh(self) -> bool:
        """True if `address` is not an address of the host itself."""
        return self.by_name or bool(self.forwarded)

    @property
    def internal_ip(self) -> str:
        """Address at which the other hosts reach this host; its DNS name if the spec leaves the address to the host."""
        return self.node_ip or self.address

    def has_labels(self, selector: Mapping[str, str]) -> bool:
        """Returns True if the host's entry has all these labels."""
        return all(self.labels.get(key) == value for key, value in selector.items())
