"""The judge "Ready is true": components use the spec's settings, hosts in service can start pods, and no pod waits on a host that is off."""

from __future__ import annotations

from collections.abc import Iterator, Mapping
from functools import lru_cache
from typing import Any

from sealcluster.api import Host, Role, SealClusterSpec
from sealcluster.core.state.power import Cause
from sealcluster.status.report import Report
from sealcluster.status.warnings import warnings
from simulator.model import configs, etcd_tuning, kubelet
from simulator.model.kube import CONTROL_PLANE_TAINT, ModelKube
from simulator.model.lost_nodes import stateful_pods
from simulator.model.machine import Machine
from simulator.simulation import Simulation

TIME_TO_NOTICE = 300.0
"""Seconds for which Ready may be false."""
_LONGEST_GAP = 90.0
"""The most seconds that count between two reports. After that, no manager has run that could have noticed anything."""


def hosts_in_service(sim: Simulation, spec: SealClusterSpec) -> list[Host]:
    """Return the hosts that a person has neither put into maintenance nor had switched off."""
    off = {name for name, outage in sim.management.history[-1].outages.items() if outage.cause == Cause.OFF}
    return [host for host in spec.hosts if not host.maintenance and host.name not in off]


class TrueReady:
    """Compares each report that says Ready with the model."""

    def __init__(self, sim: Simulation) -> None:
        self._sim = sim
        self._ages: dict[str, float] = {}
        """For how long each thing has been wrong since a report said Ready in spite of it."""
        self._looked_at = 0.0

    @property
    def is_undecided(self) -> bool:
        """True while something is wrong that SealCluster still has time to notice. A scenario must not end then."""
        return any(age <= TIME_TO_NOTICE for age in self._ages.values())

    def report(self, report: Report) -> None:
        """Record a violation for everything that has been wrong for too long, if this report says Ready."""
        if not report.ready and not self._ages:
            return
        model = self._sim.model
        gap, self._looked_at = min(model.now() - self._looked_at, _LONGEST_GAP), model.now()
        with model.control_planes.one_moment():
            wrong = [text for text in self._wrong(report) if report.ready or text in self._ages]
        self._ages = {text: self._ages[text] + gap if text in self._ages else 0.0 for text in wrong}
        overdue = (f"Ready although {text}" for text, age in self._ages.items() if report.ready and age > TIME_TO_NOTICE)
        for violation in sorted(set(overdue).difference(model.ledger.violations)):
            model.violate(violation)

    def _wrong(self, report: Report) -> Iterator[str]:
        model, spec = self._sim.model, report.view.spec
        kube = model.kube_of(self._sim.state_id())
        if kube is None:
            return
        yield from self._wrong_taints(report, kube)
        for host in hosts_in_service(self._sim, spec):
            machine = model.machine(str(host.name))
            if obstacle := self._obstacle_to_pods(kube, machine):
                yield f"{host.name} {obstacle}"
            elif spec.images:  # an adopted cluster runs whatever it runs
                yield from (f"{name} on {host.name} differs from the spec" for name in _outdated(spec, host, kube, machine))
            if machine.name in model.control_planes.pod_network.closed_kubelets and spec.dump().get("healthChecks", {}).get(
                "kubelets", True
            ):
                yield f"no API server reaches the kubelet of {host.name}"
        for name in (node.name for node in kube.nodes.values() if not model.machine(node.machine).powered):
            # Without the proof that a host is off, only a person may free its pods. The status must then ask for that.
            untold = (pod for pod in stateful_pods(kube, name) if not any(pod in text for text in warnings(report.view)))
            yield from (f"the pod {pod} waits on {name}, which is off" for pod in untold)

    def _wrong_taints(self, report: Report, kube: ModelKube) -> Iterator[str]:
        """Yield where the control-plane taint keeps pods away although the spec wants them there, or the status is silent."""
        tainted = {node.name for node in kube.nodes.values() if CONTROL_PLANE_TAINT in node.taints}
        workers = (host.name for host in hosts_in_service(self._sim, report.view.spec) if Role.WORKER in host.roles)
        yield from (f"the worker {name} has the control-plane taint" for name in workers if name in tainted)
        is_reserved = all(host.name in tainted and Role.WORKER not in host.roles for host in report.view.spec.hosts)
        if is_reserved and not any("taint" in text for text in warnings(report.view)):
            yield "no Node takes ordinary pods, and no warning says so"

    def _obstacle_to_pods(self, kube: ModelKube, machine: Machine) -> str:
        """Return why a new pod on this machine would not reach a new Service; empty if it would."""
        planes = self._sim.model.control_planes
        if not planes.kubelet_reports(machine, kube, self._sim.model.now()):
            return "has no kubelet that reaches the API"
        network = planes.pod_network
        has_proxy = "kube-proxy" not in kube.deleted_addons and machine.name not in network.broken_proxies
        if not has_proxy or not network.follows_services(machine):
            return "does not follow changes of Services"
        if machine.units.refusals or machine.directory_failure() or kube.pod_refusal or kube.etcd.alarms:
            return "cannot start a pod"
        if machine.units.active("registry") and not machine.units.answers("registry"):
            return "has a registry that hangs"
        return "has no cluster DNS" if network.dns_crash or "coredns" in kube.deleted_addons else ""


def _outdated(spec: SealClusterSpec, host: Host, kube: ModelKube, machine: Machine) -> Iterator[str]:
    """Yield the components on this machine that run with other settings than the spec's. A held worker keeps its scripts and kubelet."""
    is_held = spec.rollout.holds(host)
    for entry in () if is_held else spec.host_scripts or ():
        ran = machine.scripts.get(f"host-script:{entry.name}")
        is_selected = (entry.host_selector or {}).items() <= host.labels.items()
        if is_selected and (ran is None or entry.script not in (None, ran)):
            yield f"the host script {entry.name}"
    wanted = spec.kubeadm
    if not is_held and not _includes(
        _document(machine.files.text(kubelet.CONFIG), "KubeletConfiguration"), {**(wanted.kubelet or {}), **(host.kubelet or {})}
    ):
        yield "the kubelet"
    flags = (wanted.cluster or {}).get("etcd", {}).get("local", {}).get("extraArgs", ())
    if host.is_control_plane and not _includes(etcd_tuning.of(machine), {flag["name"]: flag["value"] for flag in flags}):
        yield "etcd"
    if pod := kube.proxy_set.pods.get(machine.name):
        read, stored = (_document(text, "KubeProxyConfiguration") for text in (pod.settings, kube.settings or kube.first_settings))
        # Auto allows every mode, and chooses another one from v1.35 on. Each pod follows at its next start.
        free = ("mode", "ipvs") if spec.network.proxy_mode == "Auto" and read.get("mode") != stored.get("mode") else ()
        is_stale = any(read.get(name) != stored.get(name) for name in {*read, *stored}.difference(free))
        if is_stale or not _includes(read, wanted.kube_proxy or {}):
            yield "the configuration of kube-proxy"
        elif pod.revision != kube.proxy_set.revision:
            yield "the pod of kube-proxy"


@lru_cache(maxsize=64)
def _document(text: str, kind: str) -> Any:
    return configs.documents(text.encode()).get(kind, {})


def _includes(found: Any, wanted: Any) -> bool:
    if not isinstance(wanted, Mapping):
        return bool(found == wanted)
    return isinstance(found, Mapping) and all(_includes(found.get(name), value) for name, value in wanted.items())
