"""Networks, control-plane endpoint and registry of the cluster."""

from collections.abc import Mapping
from enum import StrEnum
from typing import Annotated, Any

from pydantic import StringConstraints

from sealcluster.api.base import ApiModel, Immutable
from sealcluster.api.scalars import ApiHost, DnsName, IPv4, IPv4Subnet, IPv6Subnet, Port

_ENDPOINT = "certificates and kubeconfig files of the cluster contain it"
_REGISTRY = "container runtimes and image references of the cluster contain it"

DEFAULT_SUBNETS = {
    "podSubnet": ("10.72.0.0/13", "10.56.0.0/13", "172.24.0.0/13"),
    "serviceSubnet": ("10.96.0.0/16", "10.111.0.0/16", "172.23.0.0/16"),
}
"""Networks for a new cluster, the preferred one first. docs/design/settings.md explains the choice."""

SEALOS_SUBNETS = {"podSubnet": "100.64.0.0/10", "serviceSubnet": "10.96.0.0/22"}
"""The defaults of sealos. They are also those of clusters that releases up to 0.5.0 have created."""


class ProxyMode(StrEnum):
    """How kube-proxy implements Services."""

    AUTO = "Auto"
    IPVS = "ipvs"
    NFTABLES = "nftables"
    IPTABLES = "iptables"


class LoadBalancer(StrEnum):
    """Load balancer between the workers and the API servers."""

    AUTO = "Auto"
    LVSCARE = "lvscare"
    HAPROXY = "haproxy"
    EXTERNAL = "External"


class Distribution(StrEnum):
    """How the content of the images reaches the hosts."""

    SYNC = "Sync"
    COPY = "Copy"


class Push(StrEnum):
    """Whether the cluster's registry takes pushes."""

    OPEN = "Open"
    CLOSED = "Closed"


class Network(ApiModel):
    """Networks of pods and Services."""

    pod_subnet: Annotated[IPv4Subnet | None, Immutable("nodes and pods have addresses from it")] = None
    """IPv4 network of the pods. Each Node gets a /24 of it by default. If it is absent, a cluster keeps the network that it has, and a new
    one gets 10.72.0.0/13, or another /13 if the spec uses addresses of that. status.network shows it."""

    service_subnet: Annotated[IPv4Subnet | None, Immutable("Services have addresses from it")] = None
    """IPv4 network of the Services, between /12 and /28. If it is absent, a cluster keeps the network that it has, and a new one gets
    10.96.0.0/16, or another /16 if the spec uses addresses of that. status.network shows it."""

    pod_subnet_ipv6: Annotated[IPv6Subnet | None, Immutable("nodes and pods have addresses from it")] = None
    """IPv6 network of the pods, between /48 and /64, such as fd00:64::/56. Each Node gets a /64 of it by default. Together with
    serviceSubnetIPv6 it makes the cluster dual stack, with IPv4 first."""

    service_subnet_ipv6: Annotated[IPv6Subnet | None, Immutable("Services have addresses from it")] = None
    """IPv6 network of the Services, between /108 and /124, such as fd00:96::/112."""

    dns_domain: Annotated[DnsName, Immutable("kubelets and certificates of the cluster contain it")] = "cluster.local"
    """DNS domain of the Services."""

    proxy_mode: ProxyMode = ProxyMode.AUTO
    """Mode of kube-proxy. Auto: ipvs if the kernel of every host supports it and Kubernetes is older than v1.35, otherwise iptables.
    nftables needs Kubernetes v1.29 or later. A change restarts kube-proxy on all hosts."""

    @property
    def dual_stack(self) -> bool:
        """True if pods have addresses of both families."""
        return self.pod_subnet_ipv6 is not None

    @property
    def pods(self) -> str:
        """IPv4 network of the pods. The engine's specs always name it (`with_subnets`); for others, this is the preferred default."""
        return self.pod_subnet or DEFAULT_SUBNETS["podSubnet"][0]

    @property
    def services(self) -> str:
        """IPv4 network of the Services, like `pods`."""
        return self.service_subnet or DEFAULT_SUBNETS["serviceSubnet"][0]

    @property
    def subnets(self) -> dict[str, str]:
        """All networks by the names of their fields."""
        return {"podSubnet": self.pods, "serviceSubnet": self.services, **self.given_subnets}

    @property
    def given_subnets(self) -> dict[str, str]:
        """The networks that the spec names, by the names of their fields. Only these can be checked without the records."""
        names = ("podSubnet", "serviceSubnet", "podSubnetIPv6", "serviceSubnetIPv6")
        values = (self.pod_subnet, self.service_subnet, self.pod_subnet_ipv6, self.service_subnet_ipv6)
        return {name: value for name, value in zip(names, values, strict=True) if value}

    @property
    def pod_subnets(self) -> tuple[str, ...]:
        """Networks of the pods, IPv4 first."""
        return tuple(filter(None, (self.pods, self.pod_subnet_ipv6)))

    @property
    def service_subnets(self) -> tuple[str, ...]:
        """Networks of the Services, IPv4 first."""
        return tuple(filter(None, (self.services, self.service_subnet_ipv6)))


class Endpoint(ApiModel):
    """Addresses of the control plane, for clients and inside the cluster."""

    host: ApiHost | None = None
    """Your own DNS name or IPv4 address for the API, such as that of a load balancer. Once it answers at `port` with the cluster's CA,
    the kubeconfig, the status and Argo CD use it."""

    domain: Annotated[DnsName, Immutable(_ENDPOINT)] = "apiserver.cluster.local"
    """DNS name of the control plane inside the cluster. Every host resolves it through /etc/hosts, so it must not be a host's name."""

    port: Annotated[Port, Immutable(_ENDPOINT)] = 6443
    """Port of the API servers and of the load balancer in front of them. An external load balancer must listen on it too."""

    address: IPv4 | None = None
    """Floating VIP for a highly available (HA) control plane: an IPv4 address for clients outside the cluster. It fails over within
    seconds. It must be unused, and in a network of every control-plane host. It needs ARP, which most public clouds ignore."""

    vip: Annotated[IPv4, Immutable(_ENDPOINT)] = "10.103.97.2"
    """Not for kubectl and other clients: see host and address. This IPv4 address exists only inside each worker,
    where lvscare balances it over the API servers. With loadBalancer External: the address of your load balancer."""

    load_balancer: LoadBalancer = LoadBalancer.AUTO
    """Load balancer that runs on each worker and leads to the API servers. Auto: lvscare if the kernel of the worker supports IPVS and an
    image provides lvscare, otherwise haproxy. External: you provide the load balancer."""

    load_balancer_image: Annotated[str, StringConstraints(min_length=1, max_length=1024)] | None = None
    """Container image of the load balancer on the workers. Default: the one that the cluster images provide."""


class Registry(ApiModel):
    """Container registry inside the cluster, from which the hosts pull."""

    domain: Annotated[DnsName, Immutable(_REGISTRY)] = "sealos.hub"
    """DNS name of the registry. Every host resolves it through /etc/hosts."""

    port: Annotated[Port, Immutable(_REGISTRY)] = 5000
    """Port of the registry in the names of its images, and for pushes."""

    pull_port: Port | None = None
    """Port at which hosts pull over TLS, from recipe 5 of the built-in Kubernetes on. Default: 5003, or the next port that the spec does not
    use. If you change it later, pulls fail until the hosts have followed."""

    push: Push | None = None
    """Who can push to `port`, over plain HTTP, with the login of the Secret NAME-registry. Default: only the registry host itself, at
    127.0.0.1, as through an SSH tunnel. Open: other machines too. Closed: nobody, and other logins are deleted. The port is open until all
    hosts pull over TLS."""

    distribution: Distribution = Distribution.SYNC
    """How the content of the images reaches the hosts. Sync: SealCluster sends the registry host only the content that it lacks, and the
    other hosts download the root file system from there. Copy: SealCluster sends the complete registry content, blob by blob, and the
    root file system to every host, all over SSH."""

    @property
    def server(self) -> str:
        """Domain and port, with which the names of its images begin."""
        return f"{self.domain}:{self.port}"


def by_family(network: Mapping[str, Any]) -> dict[str, Any]:
    """Returns fields of spec.network, with kubeadm's notation for dual stack (``10.96.0.0/22,fd00:96::/112``) split into two fields."""
    found = dict(network)
    for name in ("podSubnet", "serviceSubnet"):
        first, _, second = str(found.get(name)).partition(",")
        if ":" in second and ":" not in first:
            found |= {name: first.strip(), f"{name}IPv6": second.strip().lower()}
    return found
