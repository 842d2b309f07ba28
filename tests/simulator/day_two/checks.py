"""What must hold at every moment of a cluster, whatever people do to it. Checked against the model."""

from __future__ import annotations

from collections.abc import Iterator
from functools import lru_cache

from sealcluster.api import ClusterImage
from sealcluster.core.journal_steps import SETTINGS_JOB, UPGRADE_JOB
from sealcluster.pki.encryption import encryption_keys
from sealcluster.render.kubeadm.hardening import ENCRYPTION_PATH
from sealcluster.status.report import Report
from simulator import add_ons, invariants, logins, upgrades
from simulator.hands_off import HandsOff
from simulator.held_workers import HeldBack
from simulator.model import api_server_files, certificate_texts, kubelet
from simulator.model.expiry import API_SERVER_CERTIFICATE
from simulator.model.kube import ModelKube
from simulator.model.machine import ETCD_DATA, KUBELET_AUTHORITY, KUBELET_CERTIFICATE, PKI, STRAY, Machine
from simulator.model.volumes import ReplicatedStorage
from simulator.remedy_checks import refused_remedies
from simulator.simulation import Simulation
from simulator.true_ready import TrueReady, hosts_in_service

keys_in = lru_cache(maxsize=64)(encryption_keys)


class Checks:
    """Remembers what it has seen, because a loss shows only against the past."""

    def __init__(self, sim: Simulation) -> None:
        self._sim = sim
        self._used_keys: set[str] = set()
        self._newest_backup = 0.0
        self._authorities: set[str] = set()
        self._hands_off = HandsOff(sim)
        self._held_back = HeldBack(sim)
        self.ready = TrueReady(sim)
        self._updates_before_restore: int | None = None
        self.storage: ReplicatedStorage | None = None
        self.rotations = 0
        """How often a person has asked for new certificate authorities."""

    def report(self, report: Report) -> None:
        """Check a report of the operator, and the model at that moment."""
        invariants.check(self._sim, report)
        self._hands_off.report(report)
        self._held_back.report(report)
        self.ready.report(report)
        self._record(refused_remedies(report))
        if self._sim.workloads.applications is not None:
            self._record(self._sim.workloads.applications.violations(report))
        if report.ready:
            self._record(self._false_ready(report))
        self.model()

    def model(self) -> None:
        """Record every violation of this moment."""
        kube = self._sim.model.kube_of(self._sim.state_id())
        if kube is None:
            return
        if self.storage is not None:
            self.storage.tick()
        members = [machine for machine in self._members(kube) if machine.name not in kube.reverted]
        servers = [m for m in members if self._sim.model.control_planes.api_up(m, kube, self._sim.model.now())]
        self._record(self._second_etcd(servers))
        self._record(self._lost_keys(servers))
        self._record(self._refused_certificates(members, servers))
        self._record(self._displaced_backup())
        self._record(self._repeated_requests())
        self._record(self._disturbed_restore())
        if any(api_server_files.UNKNOWN_FIELD.encode() in content for content in kube.api_server_files.values()):
            self._record(iter(["the cluster stores a file that API servers refuse"]))

    def add_ons(self) -> None:
        """Record how the add-ons of a Ready cluster differ from the spec. The model itself notices deleted definitions and claims."""
        assert self._sim.desired is not None
        for entry in self._sim.desired.spec.images:
            if entry.name in add_ons.NAMES:
                self._record(self._wrong_add_on(entry))

    def logins(self, issuer: str) -> None:
        """Record the API servers of a Ready cluster that have another authentication file than that of this issuer; empty: none."""
        assert self._sim.desired is not None
        wanted = {logins.authentication(issuer)} if issuer else set()
        machines = (self._sim.model.machine(str(host.name)) for host in self._sim.desired.spec.control_plane())
        self._record(f"Ready although {m.name} has other logins than the spec" for m in machines if api_server_files.in_use(m) != wanted)

    def _wrong_add_on(self, entry: ClusterImage) -> Iterator[str]:
        api = add_ons.api(self._sim)
        wanted = None if entry.is_removed else (entry.values or {}).get("greeting", add_ons.DEFAULT_GREETING)
        if (found := add_ons.greeting(self._sim, entry.name)) != wanted:
            yield f"Ready although {entry.name} has the greeting {found!r} instead of {wanted!r}"
        if not (entry.is_removed or api.is_ready(add_ons.deployment(entry.name))):
            yield f"Ready although the Deployment of {entry.name} is not"
        if api.select("apps/v1", "Deployment", entry.name) and entry.is_removed:
            yield f"Ready although the Deployment of {entry.name} is not removed"
        if bool(api.select("v1", "Service", entry.name)) != (entry.ref.endswith(":v1") and not entry.is_removed):
            yield f"Ready although the Services of {entry.name} are not those of the spec"

    def _record(self, violations: Iterator[str]) -> None:
        for text in violations:
            if text not in self._sim.model.ledger.violations:
                self._sim.model.violate(text)

    def _members(self, kube: ModelKube) -> list[Machine]:
        """Machines of the cluster. What a machine does after it was given up as lost is out of anybody's control."""
        assert self._sim.desired is not None
        machines = (self._sim.model.machine(str(host.name)) for host in self._sim.desired.spec.hosts)
        return [m for m in machines if m.name in kube.nodes and m.files.exists(KUBELET_CERTIFICATE)]

    @staticmethod
    def _second_etcd(servers: list[Machine]) -> Iterator[str]:
        clusters = {m.files.text(ETCD_DATA).removeprefix(STRAY).partition("/")[0] for m in servers}
        if len(clusters) > 1:
            yield f"API servers answer from {len(clusters)} etcd clusters"

    def _lost_keys(self, servers: list[Machine]) -> Iterator[str]:
        """Secrets and snapshots need every key that an API server has ever encrypted with."""
        found = {m.name: keys_in(m.files.text(ENCRYPTION_PATH)) for m in servers}
        self._used_keys.update(keys[0] for keys in found.values() if keys)
        for name, keys in found.items():
            if not self._used_keys <= set(keys):
                yield f"{name} lacks a key that has encrypted Secrets"

    @staticmethod
    def _refused_certificates(members: list[Machine], servers: list[Machine]) -> Iterator[str]:
        for server in servers:
            for machine in members:
                if not certificate_texts.accepts(server.files.text(f"{PKI}/ca.crt"), machine.files.text(KUBELET_CERTIFICATE)):
                    yield f"the API server on {server.name} refuses the kubelet on {machine.name}"
                if not certificate_texts.accepts(machine.files.text(KUBELET_AUTHORITY), server.files.text(API_SERVER_CERTIFICATE)):
                    yield f"the kubelet on {machine.name} refuses the API server on {server.name}"

    def _displaced_backup(self) -> Iterator[str]:
        times = [backup.time for folder in self._sim.store.objects.values() for backup, _ in folder.values()]
        newest = max(times, default=0.0)
        if newest < self._newest_backup:
            yield "the backup with the newest data was deleted"
        self._newest_backup = newest

    def _repeated_requests(self) -> Iterator[str]:
        for (name, step, _), count in self._sim.model.ledger.successes.items():
            if step == "etcd-restore" and count > 1:
                yield f"{name}: one request has restored etcd {count} times"
        for machine in self._sim.model.machines.values():
            if text := machine.files.text(API_SERVER_CERTIFICATE):
                self._authorities.add(_issuer(text))
        if len(self._authorities) > self.rotations + 1:
            yield f"{self.rotations} requests have replaced the certificate authorities {len(self._authorities) - 1} times"

    def _disturbed_restore(self) -> Iterator[str]:
        """An update writes to the etcd that the restore is about to replace, and starts what that has stopped."""
        before, self._updates_before_restore = self._updates_before_restore, None
        if self._sim.management.history[-1].restore.running:
            self._updates_before_restore = sum(step in (SETTINGS_JOB, UPGRADE_JOB) for _, step, _, _ in self._sim.model.ledger.starts)
            if before is not None and self._updates_before_restore > before:
                yield "a host is updated while etcd is being restored"

    def _false_ready(self, report: Report) -> Iterator[str]:
        """Beyond `invariants`: everything that is not held runs the spec's version, and the records have the keys in use."""
        spec, pki = report.view.spec, self._sim.management.pki
        kube = self._sim.model.kube_of(report.view.state.cluster_id)
        assert kube is not None and pki is not None
        if not spec.images:  # an adopted cluster runs whatever it runs
            return
        version = str(spec.images[0].ref).rpartition(":")[2]
        # `TrueReady` gives SealCluster the time to notice a reinstalled machine.
        hosts = [host for host in hosts_in_service(self._sim, spec) if self._sim.model.machine(str(host.name)).journal]
        hosts = [host for host in hosts if not spec.rollout.holds(host)]
        yield from upgrades.not_running([self._sim.model.machine(str(host.name)) for host in hosts], version)
        if kube.version != version:
            yield f"Ready although hosts would join with {kube.version} instead of {version}"
        for host in hosts:
            settings = kubelet.settings(self._sim.model.machine(str(host.name)))
            has_own = all(settings.get(name) == value for name, value in (host.kubelet or {}).items())
            if not has_own:
                yield f"Ready although {host.name} lacks its own kubelet settings"
        own_keys = not report.view.state.adopted  # an adoption warns that the keys of another tool are not in the records
        if own_keys and not self._used_keys <= set(keys_in(pki.encryption)):
            yield "Ready although the records lack a key that has encrypted Secrets"


@lru_cache(maxsize=64)
def _issuer(certificate: str) -> str:
    return str(certificate_texts.read(certificate)["issuer"])
