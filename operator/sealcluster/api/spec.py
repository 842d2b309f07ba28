"""Desired state of a cluster: `spec` of a SealCluster."""

import ipaddress
from typing import Annotated, ClassVar

from pydantic import Field

from sealcluster.api.api_server import ApiServer, FileType
from sealcluster.api.base import ApiModel, Rule
from sealcluster.api.etcd import Etcd
from sealcluster.api.health_checks import ALL_CHECKS, HealthChecks
from sealcluster.api.host_scripts import HostScript
from sealcluster.api.hosts import Host
from sealcluster.api.images import ClusterImage, ConfigFile
from sealcluster.api.kubeadm import KubeadmDocuments
from sealcluster.api.lifecycle import Certificates, DeletionPolicy, Rollout
from sealcluster.api.network import Endpoint, Network, Registry
from sealcluster.api.power import HostRepair
from sealcluster.api.references import SecretRef, references_in
from sealcluster.api.registries import WorkloadRegistry
from sealcluster.api.roles import Role
from sealcluster.api.scalars import MAX_HOSTS, Env, Flag, unique, unique_by
from sealcluster.api.ssh import SSHSettings, effective_ssh

_CONTROL_PLANE = "('control-plane' in h.roles || 'master' in h.roles)"
"""CEL that is true for a control-plane host `h`. The API server sees roles as they were typed."""


def _disjoint(first: str | None, second: str | None) -> bool:
    return first is None or second is None or not ipaddress.ip_network(first).overlaps(ipaddress.ip_network(second))


def _vip_rule(subnet: str, attribute: str) -> Rule:
    return Rule(
        cel=f"!has(self.network.{subnet}) || !isCIDR(self.network.{subnet}) || !isIP(self.endpoint.vip)"
        f" || !cidr(self.network.{subnet}).containsIP(self.endpoint.vip)",
        holds=lambda spec: _disjoint(spec.endpoint.vip, getattr(spec.network, attribute)),
        message=f"lies inside network.{subnet}: choose an address outside that network",
        field="endpoint.vip",
    )


class SealClusterSpec(ApiModel):
    """Desired state of the cluster: its hosts, its images and its settings."""

    rules: ClassVar[tuple[Rule, ...]] = (
        Rule(
            cel=f"self.hosts.exists(h, {_CONTROL_PLANE})",
            holds=lambda spec: any(Role.CONTROL_PLANE in host.roles for host in spec.hosts),
            message="needs at least one host with the role control-plane",
            field="hosts",
        ),
        Rule(
            cel=f"!self.hosts.exists(h, has(h.maintenance) && h.maintenance && {_CONTROL_PLANE})"
            f" || self.hosts.filter(h, has(h.maintenance) && h.maintenance && {_CONTROL_PLANE}).size() * 2"
            f" < self.hosts.filter(h, {_CONTROL_PLANE}).size()",
            holds=lambda spec: (
                (aside := sum(bool(h.maintenance) for h in spec.control_plane())) == 0 or aside * 2 < len(spec.control_plane())
            ),
            message="puts too many control-plane hosts into maintenance: more than half of them must stay, or etcd loses its quorum",
            field="hosts",
        ),
        Rule(
            cel="(has(self.images) && self.images.size() > 0) || (has(self.adopt) && self.adopt)",
            holds=lambda spec: bool(spec.images or spec.adopt),
            message="needs at least one image, such as kubernetes:vX.Y.Z",
            field="images",
        ),
        Rule(
            cel="!has(self.images) || self.images.all(i, self.images.exists_one(j, j.name == i.name))",
            holds=lambda spec: unique(image.name for image in spec.images),
            message="uses a name twice: give each image its own name",
            field="images",
        ),
        Rule(
            cel="!has(self.network.podSubnet) || !has(self.network.serviceSubnet)"
            " || !isCIDR(self.network.podSubnet) || !isCIDR(self.network.serviceSubnet)"
            " || !(cidr(self.network.podSubnet).containsIP(cidr(self.network.serviceSubnet).ip())"
            " || cidr(self.network.serviceSubnet).containsIP(cidr(self.network.podSubnet).ip()))",
            holds=lambda spec: _disjoint(spec.network.pod_subnet, spec.network.service_subnet),
            message="overlaps network.podSubnet: choose networks that do not overlap",
            field="network.serviceSubnet",
        ),
        _vip_rule("podSubnet", "pod_subnet"),
        _vip_rule("serviceSubnet", "service_subnet"),
    )

    adopt: Flag | None = None
    """Whether the hosts run a cluster that kubeadm or sealos has made. Without images, SealCluster installs nothing: it watches the cluster, takes
    snapshots and backups, renews certificates and removes hosts. With a built-in image, it converts one host after another. `sealcluster adopt`
    prints such a spec."""

    images: Annotated[tuple[ClusterImage, ...], Field(max_length=64)] = ()
    """Cluster images, applied in this order. Exactly one of them holds the root file system with Kubernetes. If you replace that one by a
    newer version, the cluster is upgraded. Required, except with adopt."""

    pull_secret_refs: Annotated[tuple[SecretRef, ...], Field(max_length=16)] = ()
    """Secrets of type kubernetes.io/dockerconfigjson with credentials for the registries of the images."""

    hosts: Annotated[tuple[Host, ...], Field(min_length=1, max_length=MAX_HOSTS), *unique_by("name", "name")]
    """All hosts of the cluster. A host that you add joins the cluster. A host that you remove is drained, removed from the cluster and
    cleaned."""

    ssh: SSHSettings = SSHSettings()
    """How SealCluster connects to the hosts."""

    install_packages: Flag | None = None
    """Whether to install the packages that preflight finds missing on a new host, with apt-get, dnf or zypper. Nothing is upgraded or removed, and the
    packages stay when the host is released. Default: no, but the command line asks on a terminal."""

    host_scripts: Annotated[tuple[HostScript, ...], Field(max_length=32), *unique_by("name", "name")] | None = None
    """Scripts that prepare hosts, run in this order. A new host runs them before Kubernetes is installed. A host that has joined is drained
    for a script that is new or has changed, under the rules of spec.rollout. Removing a script undoes nothing."""

    env: Env = Field(default={})
    """Environment variables for image templates and scripts on every host. They override the images' variables. The env of a host overrides
    them."""

    configs: Annotated[tuple[ConfigFile, ...], Field(max_length=128)] = ()
    """Changes to files of the images, applied in this order."""

    network: Network = Network()
    """Networks of pods and Services."""

    endpoint: Endpoint = Endpoint()
    """Addresses of the control plane, for the hosts and for clients outside the cluster."""

    registry: Registry = Registry()
    """Container registry inside the cluster."""

    registries: Annotated[tuple[WorkloadRegistry, ...], Field(max_length=32)] | None = None
    """Mirrors, CAs and credentials with which the hosts pull the container images of workloads. A change reaches all hosts
    at once, without a drain."""

    kubeadm: KubeadmDocuments = KubeadmDocuments()
    """Your own kubeadm, kubelet and kube-proxy configuration, merged over SealCluster's defaults."""

    api_server: ApiServer | None = None
    """The API server's files for authentication (OIDC), the audit log and admission, from Secrets or ConfigMaps."""

    certificates: Certificates = Certificates()
    """Lifetime and names of the control plane's certificates."""

    etcd: Etcd = Etcd()
    """Snapshots of the cluster's etcd, and backups of the cluster in an S3 store."""

    rollout: Rollout = Rollout()
    """How hosts are drained, updated and removed from the cluster."""

    host_repair: HostRepair | None = None
    """Node fencing and auto-repair. If set, the operator powers off a dead host that has a bmc, fails its pods and volumes over, and powers
    it on again. Default: dead hosts wait for a person, and so do sick ones that no restart of a unit heals."""

    health_checks: HealthChecks | None = None
    """Turns single health checks off. Default: all of them run."""

    deletion_policy: DeletionPolicy = DeletionPolicy.RETAIN
    """What happens when the SealCluster is deleted. Retain: the cluster keeps running. Reset: all hosts are cleaned. With adopt,
    the cluster always keeps running: until its conversion, Reset undoes the adoption."""

    paused: Flag = False
    """Whether to stop all changes to the cluster, including its deletion."""

    @property
    def checks(self) -> HealthChecks:
        """The health checks in force."""
        return self.health_checks or ALL_CHECKS

    @property
    def pull_port(self) -> int:
        """The port at which hosts pull from the cluster's registry over TLS."""
        unused = (port for port in (5003, 5004, 5005) if port not in (self.registry.port, self.endpoint.port))
        return self.registry.pull_port or next(unused)

    @property
    def own_api_names(self) -> tuple[str, ...]:
        """The user's own names and addresses that the certificates of the API servers must have."""
        return (*self.certificates.extra_sans, *filter(None, [self.endpoint.host]))

    def control_plane(self) -> tuple[Host, ...]:
        """Returns the control-plane hosts, in the order of spec.hosts."""
        return tuple(host for host in self.hosts if host.is_control_plane)

    def workers(self) -> tuple[Host, ...]:
        """Returns the hosts outside the control plane, in the order of spec.hosts."""
        return tuple(host for host in self.hosts if not host.is_control_plane)

    def host(self, name: str) -> Host | None:
        """Returns the entry of `hosts` with this name, or None."""
        return next((host for host in self.hosts if host.name == name), None)

    def ssh_settings(self, host: Host) -> SSHSettings:
        """Returns spec.ssh with the overrides of this host."""
        return effective_ssh(self.ssh, host.ssh, host.port)

    def image(self, name: str) -> ClusterImage | None:
        """Returns the entry of `images` with this name, or None."""
        return next((image for image in self.images if image.name == name), None)

    def api_server_places(self) -> dict[FileType, tuple[str, str, str]]:
        """Returns kind, name and key of the text of each file in `api_server`."""
        sources = self.api_server.sources if self.api_server is not None else {}
        return {file: source.place for file, source in sources.items()}

    def referenced_objects(self) -> tuple[tuple[str, str], ...]:
        """Returns kind and name of each Secret and ConfigMap that the spec refers to, without duplicates."""
        staying = self.model_copy(update={"images": tuple(image for image in self.images if not image.is_removed)})
        return tuple(dict.fromkeys((kind, name) for _, kind, name in references_in(staying)))

    def needed_objects(self) -> tuple[tuple[str, str], ...]:
        """Returns those of `referenced_objects` that an existing cluster needs. Its records have the CAs."""
        return self.model_copy(update={"certificates": Certificates()}).referenced_objects()

    def entries_with_values_from(self, place: tuple[str, str, str]) -> list[str]:
        """Returns the names of the images that take values from this key of a Secret or ConfigMap."""
        staying = (image for image in self.images if not image.is_removed)
        return [image.name for image in staying if any(source.place == place for source in image.values_from or ())]

    def registry_places(self) -> list[tuple[str, str, str]]:
        """Returns kind, name and key of each login and certificate in `registries`."""
        servers = (server for registry in self.registries or () for server in (registry, *registry.mirrors))
        return [place for server in servers for place in server.places]

    def task_places(self) -> list[tuple[str, str, str]]:
        """Returns kind, name and key of the script of `rollout.task`, if there is one."""
        if self.rollout.task is None:
            return []
        reference = self.rollout.task.config_map_key_ref
        return [("ConfigMap", str(reference.name), str(reference.key))]

    def script_places(self) -> list[tuple[str, str, str]]:
        """Returns kind, name and key of each text of `host_scripts` and `rollout.task`."""
        sources = (entry.script_from for entry in self.host_scripts or ())
        return [*(source.place for source in sources if source is not None), *self.task_places()]

    def referenced_texts(self) -> tuple[tuple[str, str, str], ...]:
        """Returns kind, name and key of each text that the spec takes from a Secret or ConfigMap, without duplicates."""
        found = [config.data_from.place for config in self.configs if config.data_from is not None]
        found += [source.place for image in self.images if not image.is_removed for source in image.values_from or ()]
        return tuple(dict.fromkeys([*found, *self.registry_places(), *self.api_server_places().values(), *self.script_places()]))
