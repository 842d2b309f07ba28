"""Check a cluster that another tool has made: what is fine, what forbids its adoption, and what people should know."""

import ipaddress
from collections import Counter
from collections.abc import Iterable, Iterator, Mapping, Sequence
from dataclasses import dataclass
from datetime import UTC, datetime
from functools import cached_property
from typing import Any

from sealcluster.api import Network, Reason
from sealcluster.api.network import SEALOS_SUBNETS, Endpoint
from sealcluster.api.roles import Role
from sealcluster.api.scalars import is_ipv4, is_ipv4_network
from sealcluster.core.errors import TerminalError
from sealcluster.core.facts import ObservedMember
from sealcluster.core.hosts.inspection import COMPONENTS, ForeignNode, HostInspection, shown
from sealcluster.core.images.resolved import version_in_tag, version_numbers
from sealcluster.core.keys.key_files import OWN_FILES
from sealcluster.core.keys.renewal import SHARE
from sealcluster.core.objects import short_list
from sealcluster.core.paths import API_SERVER_MANIFEST
from sealcluster.pki.leaf_certificates import SERVICE_NAMES
from sealcluster.render.clusterfile.kubeadm import section
from sealcluster.render.foreign_cluster import FORMER_REPOSITORY, StaticPod, settings, stored
from sealcluster.render.kubeadm.inputs import OLDEST_MINOR, ClusterInputs, FieldError, KubeadmDocuments
from sealcluster.rules.adoption.differences import Difference, Outcome, Target, differences
from sealcluster.rules.preflight.report_line import CLUSTER, ERROR, HOST, WARNING, Check

SHOWN = 8
"""The most names that one line of the report lists."""


@dataclass(frozen=True)
class ForeignCluster:
    """A cluster that another tool has made, as the inspections of its hosts show it."""

    first: HostInspection
    """The inspection of the control-plane host that tells which Nodes there are."""
    inspections: Mapping[str, HostInspection | str]
    """The inspections by the name of the Node. A text in the place of one says why its host was not reached."""
    now: float
    cluster_id: str = ""
    """The ID of the SealCluster that adopts it."""

    @cached_property
    def hosts(self) -> dict[str, HostInspection]:
        """The inspections of the hosts that were reached, by name."""
        return {name: found for name, found in self.inspections.items() if isinstance(found, HostInspection)}

    @cached_property
    def control_plane(self) -> dict[str, HostInspection]:
        """The inspections of the hosts with an API server, by name."""
        return {name: inspection for name, inspection in self.hosts.items() if inspection.is_control_plane}

    @property
    def version(self) -> str:
        """The Kubernetes version of the first host's API server, which is empty if it is unknown."""
        return version_in_tag(self.first.facts.pod_images.get(API_SERVER_MANIFEST, ""))

    def roles(self) -> dict[str, list[Role]]:
        """Return the roles of the hosts that were reached, in the order for `spec.hosts`.

        A host with sealos' registry gets the role registry, because its images must not be lost. If that is one control-plane host, it
        only comes first, which keeps the registry there too: with the role, the other control-plane hosts would get no copies.
        """
        serving = {name for name, inspection in self.hosts.items() if inspection.serves_registry}
        is_default_place = len(serving) == 1 and serving <= self.control_plane.keys()
        roles = {}
        for name in sorted(self.hosts, key=lambda name: (name not in self.control_plane, name not in serving)):
            roles[name] = [Role.CONTROL_PLANE if name in self.control_plane else Role.WORKER]
            if name in serving and not is_default_place:
                roles[name].append(Role.REGISTRY)
        return roles

    def settings(self) -> dict[str, Any]:
        """Return the parts of the cluster's spec that do not concern single hosts.

        Call it only for a cluster without blocking `checks`.
        """
        return settings(list(self.control_plane.values()), list(self.hosts.values()), self._common_extra_sans())

    def differences(self, target: Target | None = None) -> list[Difference]:
        """Return what a conversion would change. Raises FieldError.

        The default target is the spec that describes the cluster as it is.
        """
        return list(differences(self.first, self.hosts, target or self._own_target()))

    def obstacles(self, target: Target | None = None) -> list[Check]:
        """Return the differences that stop the conversion, as lines of the report. Raises FieldError."""
        stopping = (each for each in self.differences(target) if each.outcome is Outcome.STOPS)
        return [report_line("conversion", str(each), each.remedy, host=each.host) for each in stopping]

    def _own_target(self) -> Target:
        """Return the target of a conversion whose spec describes the cluster as it is."""
        control_plane = list(self.control_plane.values()) or [self.first]
        found = settings(control_plane, list(self.hosts.values()), ())
        network = Network.model_validate(SEALOS_SUBNETS | found.get("network", {}))
        endpoint = Endpoint.model_validate(found.get("endpoint", {}))
        inputs = ClusterInputs(
            self.version,
            (),
            str(endpoint.domain),
            int(endpoint.port),
            pod_subnet=network.pods,
            service_subnet=network.services,
            dns_domain=str(network.dns_domain),
            proxy_mode=found["network"]["proxyMode"],
            user_documents=KubeadmDocuments.of(found.get("kubeadm", {})),
        )
        return Target(inputs)

    def checks(self) -> list[Check]:
        """Check whether the cluster can be adopted, and return the lines of the report."""
        if not self.first.is_control_plane:
            return [report_line("api", "this host runs no API server of kubeadm", "name a control-plane host")]
        if self.first.error or not self.first.nodes:
            failure = f"the API does not answer: {self.first.error or 'it has no Nodes'}"
            remedy = "repair the control plane; for expired certificates: kubeadm certs renew all"
            return [report_line("api", failure, remedy)]
        found: list[Check] = []
        for node in self.first.nodes:
            found += self._check_host(node)
        try:
            found += [*self._check_configuration(), *self._check_etcd(), self._check_keys(), self._check_versions()]
            if not any(check.blocks for check in found):
                self.settings()  # raises FieldError if no spec can describe the cluster
                found += [_check_certificates(name, host, self.now) for name, host in self.control_plane.items()]
                # What would stop a conversion does not stop the adoption.
                found += [check._replace(level=WARNING) for check in self.obstacles()]
        except FieldError as error:
            found.append(report_line("settings", str(error), "correct it in the cluster"))
        found.append(self._check_other_tools())
        found.append(report_line("applications", value=abbreviated(self.first.applications)))
        return found

    def _check_host(self, node: ForeignNode) -> Iterator[Check]:
        """Check that the host of a Node was reached, is the right machine, and runs systemd and containerd."""
        name = node.name
        inspection = self.inspections.get(name, "it is missing in spec.hosts")
        if isinstance(inspection, str):
            remedy = "make it reachable, or remove its Node: kubectl delete node"
            yield report_line("ssh", f"not reached: {inspection}", remedy, host=name)
            return
        remedy = "every host needs its own /etc/machine-id, and its kubelet a restart after a change"
        yield report_line("ssh", self._machine_id_failure(node, inspection), remedy, host=name, value=node.address)
        owner = inspection.facts.owner
        if owner is not None and owner.cluster_id != self.cluster_id:
            owned = f"it belongs to the SealCluster with the ID {owner.cluster_id}"
            remedy = "manage it with that cluster's records, or bring them back with `sealcluster recover`"
            yield report_line("owner", owned, remedy, host=name)
        if not inspection.facts.systemd:
            yield report_line("systemd", "it does not run systemd", "remove its Node", host=name)
        failure = None if node.runtime.startswith("containerd://") else f"it runs {node.runtime}"
        yield report_line("runtime", failure, "move the Node to containerd", host=name, value=node.runtime)
        failure = None if node.ready else "its Node is not Ready"
        yield report_line("node", failure, "see kubectl describe node", host=name, value=node.version, level=WARNING)

    def _machine_id_failure(self, node: ForeignNode, inspection: HostInspection) -> str | None:
        """Return what is wrong with a host's machine ID, or None if it is that of its Node and of no other."""
        if inspection.facts.machine_id != node.machine_id:
            return "another machine than its Node answers at this address"
        clones = [other.name for other in self.first.nodes if other.machine_id == node.machine_id and other is not node]
        if clones:
            return f"it has the machine ID of {abbreviated(clones)}"
        return None

    def _check_configuration(self) -> Iterator[Check]:
        """Check the configuration that kubeadm has stored in the cluster, and the encryption of its Secrets."""
        cluster = stored(self.first, "cluster")
        network = section(cluster, "networking")
        if not cluster:
            remedy = "only clusters of kubeadm can be adopted"
            yield report_line("settings", "the ConfigMap kubeadm-config is missing", remedy)
        yield from self._check_subnets(network)
        repository = cluster.get("imageRepository")
        if repository not in (None, "", "registry.k8s.io", FORMER_REPOSITORY):
            warning = f"the control plane's container images come from {shown(repository)}, which must also have those of later versions"
            remedy = "to use the cluster's own registry, remove imageRepository from the manifest"
            yield report_line("images", warning, remedy, level=WARNING)
        if cluster and not network.get("podSubnet"):
            warning = "kubeadm does not know the pod network, so spec.network.podSubnet has its default"
            yield report_line("networks", warning, "set it to that of your network plugin", level=WARNING)
        endpoint = str(cluster.get("controlPlaneEndpoint") or "")[:100]
        if endpoint:
            yield report_line("endpoint", value=endpoint, level=WARNING)
        else:
            warning = "there is no controlPlaneEndpoint, so kubeadm joins no second control-plane host"
            yield report_line("endpoint", warning, "a conversion adds it", level=WARNING)

    def _check_subnets(self, network: Mapping[str, Any]) -> Iterator[Check]:
        """Check that the networks of pods and Services use IPv4 and contain the address of no Node."""
        fields = ("podSubnet", "serviceSubnet")
        subnets = ", ".join(str(network[field]) for field in fields if network.get(field))
        failure = "the cluster uses IPv6" if ":" in subnets else None
        yield report_line("networks", failure, "only IPv4 clusters can be adopted", value=subnets[:100])
        for field in fields:
            inside = [node.name for node in self.first.nodes if _subnet_contains(network.get(field), node.address)]
            if inside:
                failure = f"networking.{field} {network[field]} contains the address of {abbreviated(inside)}"
                remedy = f"set networking.{field} in the ConfigMap kubeadm-config to a smaller range with the addresses that are in use"
                yield report_line("networks", failure, remedy)

    def _check_etcd(self) -> Iterator[Check]:
        """Check that etcd is a healthy static pod on each control-plane host, with its data where a restore looks."""
        is_external = "external" in section(stored(self.first, "cluster"), "etcd")
        if is_external or "etcd" not in self.first.manifests:
            remedy = "only etcd as a static pod on the control-plane hosts can be adopted"
            yield report_line("etcd", "etcd is external", remedy)
            return
        members = self.first.facts.etcd.members if self.first.facts.etcd is not None else ()
        remedy = "repair or remove these members with etcdctl"
        yield report_line("etcd", self._etcd_members_failure(members), remedy, value=f"{len(members)} members")
        for name, inspection in self.control_plane.items():
            yield from _check_etcd_directories(name, inspection)

    def _etcd_members_failure(self, members: Sequence[ObservedMember]) -> str | None:
        """Return what is wrong with etcd's members, or None if they are exactly the control-plane hosts and healthy."""
        unhealthy = [name for name, host in self.control_plane.items() if not _has_same_healthy_etcd(host, self.first)]
        if unhealthy:
            return f"etcd is not healthy on {abbreviated(unhealthy)}"
        voters = {member.name or member.id for member in members if not member.learner}
        learners = [member.name for member in members if member.learner]
        unmatched = sorted(voters.symmetric_difference(self.control_plane)) or learners
        if unmatched:
            return f"etcd's voters and the control-plane hosts differ in {abbreviated(unmatched)}"
        return None

    def _check_keys(self) -> Check:
        """Check that all hosts have the same authorities and keys, and that SealCluster can sign with them."""
        missing = []
        chains = []
        for name, inspection in self.control_plane.items():
            missing += [f"{name}:{path}" for path in OWN_FILES if path not in inspection.keys]
            chains += [f"{name}:{file}" for file in inspection.chains]
        if missing:
            failure = f"the CA is external, and these files are missing: {abbreviated(missing)}"
            return report_line("authorities", failure, "put these files on every control-plane host")
        if chains:
            failure = f"SealCluster cannot renew certificates with a chain: {abbreviated(chains)}"
            remedy = "let clients trust the cluster's own CA, and keep only the first certificate in these files, on workers too"
            return report_line("authorities", failure, remedy)
        if not self.first.rsa_service_accounts:
            failure = "the key of the service accounts is not RSA"
            return report_line("authorities", failure, "replace /etc/kubernetes/pki/sa.key by an RSA key")
        other_keys = [name for name, host in self.control_plane.items() if host.keys != self.first.keys]
        other_authority = [name for name, host in self.hosts.items() if host.authority != self.first.authority]
        differing = dict.fromkeys(other_keys + other_authority)
        if differing:
            failure = f"other CAs or keys are on {abbreviated(differing)}"
            return report_line("authorities", failure, "give all hosts the same files")
        return report_line("authorities")

    def _check_versions(self) -> Check:
        """Check that the Kubernetes version is supported, and that no upgrade is half done."""
        stored_version = stored(self.first, "cluster").get("kubernetesVersion", self.version)
        versions = {version_in_tag(str(stored_version))}
        for inspection in self.control_plane.values():
            versions |= {version_in_tag(inspection.facts.pod_images.get(f"{pod}.yaml", "")) for pod in COMPONENTS}
        minor = version_numbers(self.version)[:2]
        other_kubelets = [node.name for node in self.first.nodes if version_numbers(node.version)[:2] != minor]

        failure = None
        remedy = "finish it with kubeadm upgrade"
        if version_numbers(self.version) < (1, OLDEST_MINOR):
            failure = f"Kubernetes {self.version or 'of unknown version'} is too old"
            remedy = f"upgrade to v1.{OLDEST_MINOR} with kubeadm"
        elif len(versions) > 1:
            names = sorted(version or "unknown" for version in versions)
            failure = f"an upgrade is half done: the control plane has {abbreviated(names)}"
        elif other_kubelets:
            failure = f"an upgrade is half done: the kubelet has another minor version on {abbreviated(other_kubelets)}"
        return report_line("version", failure, remedy, value=self.version)

    def _check_other_tools(self) -> Check:
        """Warn of what another tool has left on the hosts, and could still change the cluster with."""
        leftovers = sorted({name for inspection in self.hosts.values() for name in inspection.others})
        warning = f"another tool has left {abbreviated(leftovers)}" if leftovers else None
        remedy = "let only one tool change the cluster; a conversion removes packages, timers and sealos' services"
        return report_line("other-tools", warning, remedy, level=WARNING)

    def _common_extra_sans(self) -> list[str]:
        """Return the names that all API servers have in their certificates and that kubeadm does not add by itself.

        New hosts need them too.
        """
        counts: Counter[str] = Counter()
        extra: set[str] = set()
        for name, inspection in self.control_plane.items():
            counts.update(inspection.api_names)
            extra |= self._extra_sans(name, inspection)
        return sorted(san for san in extra if counts[san] == len(self.control_plane))

    def _extra_sans(self, name: str, inspection: HostInspection) -> set[str]:
        """Return the names in the certificate of a host's API server that kubeadm does not add by itself."""
        network = section(stored(self.first, "cluster"), "networking")
        try:
            service_address = str(ipaddress.IPv4Network(str(network.get("serviceSubnet"))).network_address + 1)
        except ValueError as error:
            raise FieldError("the stored configuration (cluster).networking.serviceSubnet", str(error)) from None
        service_names = (*SERVICE_NAMES, f"kubernetes.default.svc.{network.get('dnsDomain')}")
        addresses = [node.address for node in self.first.nodes if node.name == name]
        addresses += StaticPod.read(inspection.manifests, "kube-apiserver").flags.get("advertise-address", ())
        return set(inspection.api_names) - {*service_names, service_address, name, *addresses}


def _check_etcd_directories(name: str, inspection: HostInspection) -> Iterator[Check]:
    """Check that etcd's directories have the same paths in its pod as on the host."""
    pod = StaticPod.read(inspection.manifests, "etcd")
    for in_pod in (*pod.flags.get("data-dir", ()), *pod.flags.get("wal-dir", ())):
        on_host = pod.on_host(in_pod)
        if on_host != in_pod:
            failure = f"etcd's {shown(in_pod)} is {shown(on_host)} on the host, which a restore would miss"
            remedy = "use that path in etcd's flag and mountPath too, and as etcd.local.dataDir in the ConfigMap kubeadm-config"
            yield report_line("etcd", failure, remedy, host=name)


def _check_certificates(name: str, inspection: HostInspection, now: float) -> Check:
    """Warn if a certificate of a control-plane host is due for its renewal, and tell when the first one expires."""
    lifetimes = inspection.certificate_lifetimes
    warning = None
    if any(now >= begins + (ends - begins) * SHARE for begins, ends in lifetimes):
        warning = "its certificates are renewed right after the adoption, which restarts API server, controller manager and scheduler"
    validity = ""
    if lifetimes:
        first_expiry = datetime.fromtimestamp(min(ends for _, ends in lifetimes), UTC)
        validity = f"until {first_expiry:%Y-%m-%d}"
    return report_line("certificates", warning, "adopt at a quiet time", host=name, value=validity, level=WARNING)


def report_line(
    check_id: str,
    failure: str | None = None,
    remedy: str = "",
    *,
    host: str = "",
    value: str = "",
    level: str = ERROR,
) -> Check:
    """Return one line of the report, about a host or else about the cluster.

    `failure` is the message of a check that fails, and None for one that passes. Only the former shows its remedy.
    """
    return Check(
        host,
        check_id,
        ok=not failure,
        message=failure or "",
        reason=Reason.ADOPTION_REFUSED,
        value=value,
        remedy=remedy if failure else "",
        level=level,
        scope=HOST if host else CLUSTER,
    )


def abbreviated(names: Iterable[str]) -> str:
    """Return the first few of these names and the number of the others, for a line of the report."""
    return short_list(list(names), SHOWN)


def _subnet_contains(subnet: object, address: str) -> bool:
    """Return True if both are valid IPv4 and the address lies in the subnet."""
    if not is_ipv4_network(str(subnet)) or not is_ipv4(address):
        return False
    return ipaddress.IPv4Address(address) in ipaddress.IPv4Network(str(subnet))


def _has_same_healthy_etcd(inspection: HostInspection, first: HostInspection) -> bool:
    """Return True if the host's etcd member is healthy and belongs to the same etcd cluster as that of `first`."""
    etcd = inspection.facts.etcd
    if etcd is None or first.facts.etcd is None:
        return False
    return etcd.healthy and etcd.cluster_id == first.facts.etcd.cluster_id


def refusal(checks: Iterable[Check], doing: str = "adopting the cluster") -> TerminalError | None:
    """Return the error that names the checks that block, or None if none does."""
    failed = [check for check in checks if check.blocks]
    if not failed:
        return None
    text = "; ".join(f"{check.host}: {check.message}" if check.host else check.message for check in failed[:SHOWN])
    return TerminalError(f"{doing}: {text}", reason=Reason.ADOPTION_REFUSED, remedy=failed[0].remedy)
