"""Judges a cluster that another tool has made: what is fine, what forbids its adoption, and what people should know."""

from __future__ import annotations

import ipaddress
from collections import Counter
from collections.abc import Iterable, Iterator, Mapping
from dataclasses import dataclass
from datetime import UTC, datetime
from functools import cached_property
from typing import Any

from sealcluster.api import Reason
from sealcluster.core.errors import TerminalError
from sealcluster.core.images import VERSION, version_numbers
from sealcluster.core.key_files import OWN_FILES
from sealcluster.core.look import COMPONENTS, ForeignNode, Look
from sealcluster.core.paths import API_SERVER_MANIFEST
from sealcluster.core.renewal import SHARE
from sealcluster.render.foreign_cluster import flags_of, hand_edit, missing_edits, section, settings, stored
from sealcluster.render.kubeadm.inputs import OLDEST_MINOR, FieldError
from sealcluster.rules.check import CLUSTER, ERROR, HOST, WARNING, Check

SHOWN = 8
"""Names that one line of the report lists."""


@dataclass(frozen=True)
class ForeignCluster:
    """The looks at its hosts."""

    first: Look
    """The control-plane host that tells which Nodes there are."""
    looks: Mapping[str, Look | str]
    """By name of the Node; a text says why its host was not reached."""
    now: float
    cluster_id: str = ""
    """Of the SealCluster that adopts it."""

    @cached_property
    def hosts(self) -> dict[str, Look]:
        """Those that were reached."""
        return {name: look for name, look in self.looks.items() if isinstance(look, Look)}

    @cached_property
    def control_plane(self) -> dict[str, Look]:
        """Those with an API server."""
        return {name: look for name, look in self.hosts.items() if look.is_control_plane}

    @property
    def version(self) -> str:
        """Kubernetes version of the first host's API server."""
        return _version(self.first.facts.pod_images.get(API_SERVER_MANIFEST, ""))

    def settings(self) -> dict[str, Any]:
        """The parts of its spec that do not concern single hosts. Only for a cluster without blocking `checks`."""
        return settings(list(self.control_plane.values()), list(self.hosts.values()), self._common_names())

    def obstacles(self) -> Iterator[Check]:
        """What forbids the conversion to a built-in image, whatever the spec says."""
        if stored(self.first, "kubelet").get("cgroupDriver", "systemd") != "systemd":
            yield judged("conversion", "the kubelets use the cgroup driver cgroupfs", "migrate them and containerd to systemd")
        for name, look in self.hosts.items():
            if look.obstacles:
                yield judged("conversion", f"it has {some(look.obstacles)}", "remove Docker; give each registry a folder in certs.d", name)
            if look.runtime.settings:
                text = f"a built-in image lacks these settings of containerd: {some(look.runtime.settings)}"
                yield judged("conversion", text, "copy them to /etc/containerd/conf.d/NAME.toml, and mirrors to certs.d", name)
            for pod in ("etcd", *COMPONENTS) if look.is_control_plane else ():
                edit = hand_edit(look, pod)
                if edit is None or edit.others:
                    text = (
                        f"kubeadm would undo edits of {pod}: {some(edit.others)}"
                        if edit
                        else f"kubeadm cannot write {pod} for a comparison"
                    )
                    yield judged("conversion", text, "make the static pod and the ConfigMap kubeadm-config agree", name)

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
                found += [check for name, look in self.control_plane.items() for check in self._control_plane_host(name, look)]
                found += [check._replace(level=WARNING) for check in self.obstacles()]
        except FieldError as error:
            found.append(judged("settings", str(error), "correct it in the cluster"))
        others = sorted({name for look in self.hosts.values() for name in look.others})
        remedy = "let only one tool change the cluster; a conversion removes packages, timers and sealos' services"
        found.append(judged("other-tools", others and f"another tool has left {some(others)}", remedy, level=WARNING))
        return [*found, judged("applications", value=some(self.first.applications))]

    def _host(self, node: ForeignNode) -> Iterator[Check]:
        name, look = node.name, self.looks.get(node.name, "it is missing in spec.hosts")
        if isinstance(look, str):
            yield judged("ssh", f"not reached: {look}", "make it reachable, or remove its Node: kubectl delete node", name)
            return
        same = [other.name for other in self.first.nodes if other.machine_id == node.machine_id and other is not node]
        wrong = "another machine than its Node answers at this address" if look.facts.machine_id != node.machine_id else ""
        remedy = "every host needs its own /etc/machine-id, and its kubelet a restart after a change"
        yield judged("ssh", wrong or (same and f"it has the machine ID of {some(same)}"), remedy, name, node.address)
        owner = look.facts.owner
        if owner is not None and owner.cluster_id != self.cluster_id:
            remedy = "manage it with that cluster's records, or bring them back with `sealcluster recover`"
            yield judged("owner", f"it belongs to the SealCluster with the ID {owner.cluster_id}", remedy, name)
        if not look.facts.systemd:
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
        if cluster and not network.get("podSubnet"):
            text = "kubeadm does not know the pod network, so spec.network.podSubnet has its default"
            yield judged("networks", text, "set it to that of your network plugin", level=WARNING)
        endpoint = str(cluster.get("controlPlaneEndpoint") or "")[:100]
        text = "there is no controlPlaneEndpoint, so kubeadm joins no second control-plane host"
        yield judged("endpoint", not endpoint and text, "a conversion adds it", value=endpoint, level=WARNING)
        if "encryption-provider-config" in flags_of(self.first, "kube-apiserver"):
            text = "Secrets are encrypted with keys that SealCluster's backups do not have"
            yield judged("encryption", text, "keep a copy of the file in --encryption-provider-config", level=WARNING)

    def _etcd(self) -> Iterator[Check]:
        if "external" in section(stored(self.first, "cluster"), "etcd") or "etcd" not in self.first.manifests:
            yield judged("etcd", "etcd is external", "only etcd as a static pod on the control-plane hosts can be adopted")
            return
        members = self.first.facts.etcd.members if self.first.facts.etcd is not None else ()
        ill = [name for name, look in self.control_plane.items() if not _same_healthy_etcd(look, self.first)]
        odd = sorted({m.name or m.id for m in members if not m.learner} ^ self.control_plane.keys()) or [
            m.name for m in members if m.learner
        ]
        wrong = f"etcd is not healthy on {some(ill)}" if ill else odd and f"etcd's voters and the control-plane hosts differ in {some(odd)}"
        yield judged("etcd", wrong, "repair or remove these members with etcdctl", value=f"{len(members)} members")

    def _keys(self) -> Iterator[Check]:
        missing = [f"{name}:{path}" for name, look in self.control_plane.items() for path in OWN_FILES if path not in look.keys]
        differing = [name for name, look in self.control_plane.items() if look.keys != self.first.keys]
        differing += [name for name, look in self.hosts.items() if look.authority != self.first.authority and name not in differing]
        if missing:
            text, remedy = f"the authority is external: missing are {some(missing)}", "put these files on every control-plane host"
        elif not self.first.rsa_service_accounts:
            text, remedy = "the key of the service accounts is not RSA", "replace /etc/kubernetes/pki/sa.key by an RSA key"
        else:
            text, remedy = (differing and f"other authorities or keys are on {some(differing)}") or "", "give all hosts the same files"
        yield judged("authorities", text, remedy)

    def _versions(self) -> Iterator[Check]:
        pods = {_version(look.facts.pod_images.get(f"{pod}.yaml", "")) for look in self.control_plane.values() for pod in COMPONENTS}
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

    def _control_plane_host(self, name: str, look: Look) -> Iterator[Check]:
        edits = {pod: hand_edit(look, pod) for pod in ("etcd", *COMPONENTS)}
        names = {pod: missing_edits({}, pod, edit) for pod, edit in edits.items() if edit}
        texts = [f"{pod} was edited by hand ({some(found)})" for pod, found in names.items() if found]
        remedy = "the manifest has the edits that all control-plane hosts share; add others to spec.kubeadm.cluster"
        yield judged("static-pods", "; ".join(texts), remedy, name, level=WARNING)
        due = any(self.now >= begins + (ends - begins) * SHARE for begins, ends in look.lives)
        text = "its certificates are renewed right after the adoption, which restarts API server, controller manager and scheduler"
        until = f"until {datetime.fromtimestamp(min(ends for _, ends in look.lives), UTC):%Y-%m-%d}" if look.lives else ""
        yield judged("certificates", due and text, "adopt at a quiet time", name, until, WARNING)
        if lost := sorted(self._own_names(name, look) - set(self._common_names())):
            text = f"only some API servers' certificates have {some(lost)}, which a renewal drops"
            yield judged("certificates", text, "add what clients use to spec.certificates.extraSANs", name, level=WARNING)

    def _common_names(self) -> list[str]:
        """Names that a renewal must keep: all API servers have them, and kubeadm does not add them by itself."""
        counted = Counter(name for look in self.control_plane.values() for name in look.api_names)
        own = {name for host, look in self.control_plane.items() for name in self._own_names(host, look)}
        return sorted(name for name in own if counted[name] == len(self.control_plane))

    def _own_names(self, name: str, look: Look) -> set[str]:
        network = section(stored(self.first, "cluster"), "networking")
        try:
            service = str(ipaddress.IPv4Network(str(network.get("serviceSubnet"))).network_address + 1)
        except ValueError as error:
            raise FieldError("the stored configuration (cluster).networking.serviceSubnet", str(error)) from None
        usual = ("kubernetes", "kubernetes.default", "kubernetes.default.svc", f"kubernetes.default.svc.{network.get('dnsDomain')}")
        addresses = (node.address for node in self.first.nodes if node.name == name)
        return set(look.api_names) - {*usual, service, name, *addresses}


def judged(what: str, wrong: object = "", remedy: str = "", host: str = "", value: str = "", level: str = ERROR) -> Check:
    """One line of the report. `wrong`: the message if the check fails; anything false if it passes."""
    message, scope = str(wrong or ""), HOST if host else CLUSTER
    return Check(host, what, not wrong, message, Reason.ADOPTION_REFUSED, value, "", remedy if wrong else "", level, scope)


def some(names: Iterable[str]) -> str:
    """The first few of these names, for a line of the report."""
    names = list(names)
    return ", ".join(names[:SHOWN]) + (f" and {len(names) - SHOWN} more" if len(names) > SHOWN else "")


def _version(text: str) -> str:
    found = VERSION.search(text.partition("@")[0].rpartition(":")[2])
    return found.group() if found else ""


def _same_healthy_etcd(look: Look, first: Look) -> bool:
    etcd, wanted = look.facts.etcd, first.facts.etcd
    return etcd is not None and wanted is not None and etcd.healthy and etcd.cluster_id == wanted.cluster_id


def refusal(checks: Iterable[Check], doing: str = "adopting the cluster") -> TerminalError | None:
    """The error that names everything that stands in the way; None: nothing does."""
    failed = [check for check in checks if check.blocks]
    if not failed:
        return None
    text = "; ".join(f"{check.host}: {check.message}" if check.host else check.message for check in failed[:SHOWN])
    return TerminalError(f"{doing}: {text}", reason=Reason.ADOPTION_REFUSED, remedy=failed[0].remedy)
