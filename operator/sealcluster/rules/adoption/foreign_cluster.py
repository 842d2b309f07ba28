"""Judges a cluster that another tool has made: what is fine, what forbids its adoption, and what people should know."""

from __future__ import annotations

import ipaddress
from collections import Counter
from collections.abc import Iterable, Iterator, Mapping
from dataclasses import dataclass
from datetime import UTC, datetime
from functools import cached_property
from typing import Any

from sealcluster.api import Network, Reason
from sealcluster.api.network import Endpoint
from sealcluster.api.scalars import is_ipv4, is_ipv4_network
from sealcluster.core.errors import TerminalError
from sealcluster.core.images import VERSION, version_numbers
from sealcluster.core.inspection import COMPONENTS, ForeignNode, HostInspection, shown
from sealcluster.core.key_files import OWN_FILES
from sealcluster.core.paths import API_SERVER_MANIFEST
from sealcluster.core.renewal import SHARE
from sealcluster.render.foreign_cluster import FORMER_REPOSITORY, StaticPod, section, settings, stored
from sealcluster.render.kubeadm.inputs import OLDEST_MINOR, ClusterInputs, FieldError, KubeadmDocuments
from sealcluster.rules.adoption.differences import Difference, Outcome, Target, differences
from sealcluster.rules.preflight.report_line import CLUSTER, ERROR, HOST, WARNING, Check

SHOWN = 8
"""Names that one line of the report lists."""


@dataclass(frozen=True)
class ForeignCluster:
    """The looks at its hosts."""

    first: HostInspection
    """The control-plane host that tells which Nodes there are."""
    inspections: Mapping[str, HostInspection | str]
    """By name of the Node; a text says why its host was not reached."""
    now: float
    cluster_id: str = ""
    """Of the SealCluster that adopts it."""

    @cached_property
    def hosts(self) -> dict[str, HostInspection]:
        """Those that were reached."""
        return {name: inspection for name, inspection in self.inspections.items() if isinstance(inspection, HostInspection)}

    @cached_property
    def control_plane(self) -> dict[str, HostInspection]:
        """Those with an API server."""
        return {name: inspection for name, inspection in self.hosts.items() if inspection.is_control_plane}

    @property
    def version(self) -> str:
        """Kubernetes version of the first host's API server."""
        return _version(self.first.facts.pod_images.get(API_SERVER_MANIFEST, ""))

    def settings(self) -> dict[str, Any]:
        """The parts of its spec that do not concern single hosts. Only for a cluster without blocking `checks`."""
        return settings(list(self.control_plane.values()), list(self.hosts.values()), self._common_names())

    def differences(self, target: Target | None = None) -> list[Difference]:
        """What a conversion would change. The default target is the spec that describes the cluster as it is. Raises FieldError."""
        return list(differences(self.first, self.hosts, target or self._own_target()))

    def obstacles(self, target: Target | None = None) -> list[Check]:
        """The differences that stop the conversion, as lines of the report. Raises FieldError."""
        stopping = (each for each in self.differences(target) if each.outcome is Outcome.STOPS)
        return [judged("conversion", str(each), each.remedy, each.host) for each in stopping]

    def _own_target(self) -> Target:
        found = settings(list(self.control_plane.values()) or [self.first], list(self.hosts.values()), ())
        network, endpoint = Network.model_validate(found.get("network", {})), Endpoint.model_validate(found.get("endpoint", {}))
        inputs = ClusterInputs(
            self.version,
            (),
            str(endpoint.domain),
            int(endpoint.port),
            pod_subnet=str(network.pod_subnet),
            service_subnet=str(network.service_subnet),
            dns_domain=str(network.dns_domain),
            proxy_mode=found["network"]["proxyMode"],
            user_documents=KubeadmDocuments.of(found.get("kubeadm", {})),
        )
        return Target(inputs)

    def checks(self) -> list[Check]:
        """The report."""
        if not self.first.is_control_plane:
            return [judged("api", "this host runs no API server of kubeadm", "name a control-plane host")]
        if self.first.error or not self.first.nodes:
            text = f"the API does not answer: {self.first.error or 'it has no Nodes'}"
            return [judged("api", text, "repair the control plane; for expired certificates: kubeadm certs renew all")]
        found = [check for node in self.first.nodes for check in self._host(node)]
        try:
            found += [*self._configuration(), *self._etcd(), *self._keys(), *self._versions()]
            if not any(check.blocks for check in found):
                self.settings()
                found += [check for name, inspection in self.control_plane.items() for check in self._control_plane_host(name, inspection)]
                found += [check._replace(level=WARNING) for check in self.obstacles()]
        except FieldError as error:
            found.append(judged("settings", str(error), "correct it in the cluster"))
        others = sorted({name for inspection in self.hosts.values() for name in inspection.others})
        remedy = "let only one tool change the cluster; a conversion removes packages, timers and sealos' services"
        found.append(judged("other-tools", others and f"another tool has left {some(others)}", remedy, level=WARNING))
        return [*found, judged("applications", value=some(self.first.applications))]

    def _host(self, node: ForeignNode) -> Iterator[Check]:
        name, inspection = node.name, self.inspections.get(node.name, "it is missing in spec.hosts")
        if isinstance(inspection, str):
            yield judged("ssh", f"not reached: {inspection}", "make it reachable, or remove its Node: kubectl delete node", name)
            return
        same = [other.name for other in self.first.nodes if other.machine_id == node.machine_id and other is not node]
        wrong = "another machine than its Node answers at this address" if inspection.facts.machine_id != node.machine_id else ""
        remedy = "every host needs its own /etc/machine-id, and its kubelet a restart after a change"
        yield judged("ssh", wrong or (same and f"it has the machine ID of {some(same)}"), remedy, name, node.address)
        owner = inspection.facts.owner
        if owner is not None and owner.cluster_id != self.cluster_id:
            remedy = "manage it with that cluster's records, or bring them back with `sealcluster recover`"
            yield judged("owner", f"it belongs to the SealCluster with the ID {owner.cluster_id}", remedy, name)
        if not inspection.facts.systemd:
            yield judged("systemd", "it does not run systemd", "remove its Node", name)
        other = not node.runtime.startswith("containerd://")
        yield judged("runtime", other and f"it runs {node.runtime}", "move the Node to containerd", name, node.runtime)
        yield judged("node", not node.ready and "its Node is not Ready", "see kubectl describe node", name, node.version, WARNING)

    def _configuration(self) -> Iterator[Check]:
        cluster = stored(self.first, "cluster")
        network = section(cluster, "networking")
        if not cluster:
            yield judged("settings", "the ConfigMap kubeadm-config is missing", "only clusters of kubeadm can be adopted")
        subnets = ", ".join(str(network[name]) for name in ("podSubnet", "serviceSubnet") if network.get(name))
        yield judged("networks", ":" in subnets and "the cluster uses IPv6", "only IPv4 clusters can be adopted", value=subnets[:100])
        for field in ("podSubnet", "serviceSubnet"):
            if inside := [node.name for node in self.first.nodes if _contains(network.get(field), node.address)]:
                remedy = f"set networking.{field} in the ConfigMap kubeadm-config to a smaller range with the addresses that are in use"
                yield judged("networks", f"networking.{field} {network[field]} contains the address of {some(inside)}", remedy)
        if (repository := cluster.get("imageRepository")) not in (None, "", "registry.k8s.io", FORMER_REPOSITORY):
            text = f"the control plane's container images come from {shown(repository)}, which must also have those of later versions"
            yield judged("images", text, "to use the cluster's own registry, remove imageRepository from the manifest", level=WARNING)
        if cluster and not network.get("podSubnet"):
            text = "kubeadm does not know the pod network, so spec.network.podSubnet has its default"
            yield judged("networks", text, "set it to that of your network plugin", level=WARNING)
        endpoint = str(cluster.get("controlPlaneEndpoint") or "")[:100]
        text = "there is no controlPlaneEndpoint, so kubeadm joins no second control-plane host"
        yield judged("endpoint", not endpoint and text, "a conversion adds it", value=endpoint, level=WARNING)
        if "encryption-provider-config" in StaticPod.read(self.first.manifests, "kube-apiserver").flags:
            text = "Secrets are encrypted with keys that SealCluster's backups do not have"
            yield judged("encryption", text, "keep a copy of the file in --encryption-provider-config", level=WARNING)

    def _etcd(self) -> Iterator[Check]:
        if "external" in section(stored(self.first, "cluster"), "etcd") or "etcd" not in self.first.manifests:
            yield judged("etcd", "etcd is external", "only etcd as a static pod on the control-plane hosts can be adopted")
            return
        members = self.first.facts.etcd.members if self.first.facts.etcd is not None else ()
        ill = [name for name, inspection in self.control_plane.items() if not _same_healthy_etcd(inspection, self.first)]
        odd = sorted({m.name or m.id for m in members if not m.learner} ^ self.control_plane.keys()) or [
            m.name for m in members if m.learner
        ]
        wrong = f"etcd is not healthy on {some(ill)}" if ill else odd and f"etcd's voters and the control-plane hosts differ in {some(odd)}"
        yield judged("etcd", wrong, "repair or remove these members with etcdctl", value=f"{len(members)} members")
        for name, inspection in self.control_plane.items():
            pod = StaticPod.read(inspection.manifests, "etcd")
            for directory in (*pod.flags.get("data-dir", ()), *pod.flags.get("wal-dir", ())):
                if (real := pod.on_host(directory)) != directory:
                    remedy = "use that path in etcd's flag and mountPath too, and as etcd.local.dataDir in the ConfigMap kubeadm-config"
                    yield judged(
                        "etcd", f"etcd's {shown(directory)} is {shown(real)} on the host, which a restore would miss", remedy, name
                    )

    def _keys(self) -> Iterator[Check]:
        missing = [f"{name}:{path}" for name, inspection in self.control_plane.items() for path in OWN_FILES if path not in inspection.keys]
        differing = [name for name, inspection in self.control_plane.items() if inspection.keys != self.first.keys]
        differing += [
            name for name, inspection in self.hosts.items() if inspection.authority != self.first.authority and name not in differing
        ]
        if missing:
            text, remedy = f"the authority is external: missing are {some(missing)}", "put these files on every control-plane host"
        elif chains := [f"{name}:{file}" for name, inspection in self.control_plane.items() for file in inspection.chains]:
            text = f"SealCluster cannot renew certificates with a chain: {some(chains)}"
            remedy = "let clients trust the cluster's own authority, and keep only the first certificate in these files, on workers too"
        elif not self.first.rsa_service_accounts:
            text, remedy = "the key of the service accounts is not RSA", "replace /etc/kubernetes/pki/sa.key by an RSA key"
        else:
            text, remedy = (differing and f"other authorities or keys are on {some(differing)}") or "", "give all hosts the same files"
        yield judged("authorities", text, remedy)

    def _versions(self) -> Iterator[Check]:
        pods = {
            _version(inspection.facts.pod_images.get(f"{pod}.yaml", "")) for inspection in self.control_plane.values() for pod in COMPONENTS
        }
        pods.add(_version(str(stored(self.first, "cluster").get("kubernetesVersion", self.version))))
        behind = [node.name for node in self.first.nodes if version_numbers(node.version)[:2] != version_numbers(self.version)[:2]]
        remedy = "finish it with kubeadm upgrade"
        if version_numbers(self.version) < (1, OLDEST_MINOR):
            text, remedy = f"Kubernetes {self.version or 'of unknown version'} is too old", f"upgrade to v1.{OLDEST_MINOR} with kubeadm"
        elif len(pods) > 1:
            text = f"an upgrade is half done: the control plane has {some(sorted(version or 'unknown' for version in pods))}"
        else:
            text = f"an upgrade is half done: the kubelet has another minor version on {some(behind)}" if behind else ""
        yield judged("version", text, remedy, value=self.version)

    def _control_plane_host(self, name: str, inspection: HostInspection) -> Iterator[Check]:
        due = any(self.now >= begins + (ends - begins) * SHARE for begins, ends in inspection.certificate_lifetimes)
        text = "its certificates are renewed right after the adoption, which restarts API server, controller manager and scheduler"
        until = (
            f"until {datetime.fromtimestamp(min(ends for _, ends in inspection.certificate_lifetimes), UTC):%Y-%m-%d}"
            if inspection.certificate_lifetimes
            else ""
        )
        yield judged("certificates", due and text, "adopt at a quiet time", name, until, WARNING)

    def _common_names(self) -> list[str]:
        """Names that new hosts need too: all API servers have them, and kubeadm does not add them by itself."""
        counted = Counter(name for inspection in self.control_plane.values() for name in inspection.api_names)
        own = {name for host, inspection in self.control_plane.items() for name in self._own_names(host, inspection)}
        return sorted(name for name in own if counted[name] == len(self.control_plane))

    def _own_names(self, name: str, inspection: HostInspection) -> set[str]:
        network = section(stored(self.first, "cluster"), "networking")
        try:
            service = str(ipaddress.IPv4Network(str(network.get("serviceSubnet"))).network_address + 1)
        except ValueError as error:
            raise FieldError("the stored configuration (cluster).networking.serviceSubnet", str(error)) from None
        usual = ("kubernetes", "kubernetes.default", "kubernetes.default.svc", f"kubernetes.default.svc.{network.get('dnsDomain')}")
        addresses = [node.address for node in self.first.nodes if node.name == name]
        addresses += StaticPod.read(inspection.manifests, "kube-apiserver").flags.get("advertise-address", ())
        return set(inspection.api_names) - {*usual, service, name, *addresses}


def judged(what: str, wrong: object = "", remedy: str = "", host: str = "", value: str = "", level: str = ERROR) -> Check:
    """One line of the report. `wrong`: the message if the check fails; anything false if it passes."""
    message, scope = str(wrong or ""), HOST if host else CLUSTER
    return Check(host, what, not wrong, message, Reason.ADOPTION_REFUSED, value, "", remedy if wrong else "", level, scope)


def some(names: Iterable[str]) -> str:
    """The first few of these names, for a line of the report."""
    names = list(names)
    return ", ".join(names[:SHOWN]) + (f" and {len(names) - SHOWN} more" if len(names) > SHOWN else "")


def _contains(subnet: object, address: str) -> bool:
    return is_ipv4_network(str(subnet)) and is_ipv4(address) and ipaddress.IPv4Address(address) in ipaddress.IPv4Network(str(subnet))


def _version(text: str) -> str:
    found = VERSION.search(text.partition("@")[0].rpartition(":")[2])
    return found.group() if found else ""


def _same_healthy_etcd(inspection: HostInspection, first: HostInspection) -> bool:
    etcd, wanted = inspection.facts.etcd, first.facts.etcd
    return etcd is not None and wanted is not None and etcd.healthy and etcd.cluster_id == wanted.cluster_id


def refusal(checks: Iterable[Check], doing: str = "adopting the cluster") -> TerminalError | None:
    """The error that names everything that stands in the way; None: nothing does."""
    failed = [check for check in checks if check.blocks]
    if not failed:
        return None
    text = "; ".join(f"{check.host}: {check.message}" if check.host else check.message for check in failed[:SHOWN])
    return TerminalError(f"{doing}: {text}", reason=Reason.ADOPTION_REFUSED, remedy=failed[0].remedy)
