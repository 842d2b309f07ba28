"""One host at one moment: its entries in the spec and on record, and its last observation."""

from __future__ import annotations

from collections.abc import Mapping
from dataclasses import dataclass, field, replace
from typing import TYPE_CHECKING

from sealcluster.api.conditions import Reason
from sealcluster.core.disruption.drain_purpose import Purpose, drained_for
from sealcluster.core.errors import RefusedKey
from sealcluster.core.etcd.data_identity import DataLoss
from sealcluster.core.facts import HostFacts, JournalEntry
from sealcluster.core.hosts.data_markers import BRING_BACK, missing_data
from sealcluster.core.journal_steps import CLAIM_JOB, INIT_JOB, JOIN_JOB, ROOTFS_PARTS_JOB
from sealcluster.core.paths import API_SERVER_MANIFEST, ETCD_MANIFEST
from sealcluster.core.plan import Problem
from sealcluster.core.repair.symptoms import Part, Symptom
from sealcluster.core.reuse import cached_property, with_clocks
from sealcluster.core.safety.activities import Activity
from sealcluster.core.state.hosts import InventoryEntry
from sealcluster.core.state.power import Outage, OutageStep
from sealcluster.core.state.repair import Treatment

if TYPE_CHECKING:
    from sealcluster.api import Host

BOOT_TIME = 900.0
"""Seconds for which the silence of a host that is being updated counts as its reboot. Large servers need several minutes."""
UNTREATED = Treatment()
_IDLE: frozenset[Activity] = frozenset()
"""Thousands of idle hosts share this set."""


def unless_ended(outage: Outage | None) -> Outage | None:
    """Return the outage as `HostView` has it."""
    return None if outage is None or outage.step == OutageStep.ENDED else outage


@with_clocks
@dataclass(frozen=True)
class HostView:
    """One host: its entry in the spec and in the inventory, and its last observation or the error that prevented it."""

    name: str
    spec: Host | None = None
    """None once the host was removed from the spec."""
    entry: InventoryEntry | None = None
    """What the state record holds of it; None until it is claimed."""
    facts: HostFacts | None = None
    error: Problem | None = None
    host_key: str = ""
    """Public key line (OpenSSH format) that the host showed on this connection."""
    refused_key: RefusedKey | None = None
    """Set if `error` is about a key that the host itself has shown, and that no other host has."""
    missing_certificates: tuple[str, ...] = ()
    """Leaf certificates that a control-plane host needs and that are absent, foreign or lack a name."""
    premature_certificates: tuple[str, ...] = ()
    """Its certificates that begin in the future. Those that a control-plane host needs are among the missing ones."""
    soonest_expiry: float | None = None
    kubelet_expiry: float | None = None
    """When the client certificate of its kubelet expires."""
    kubelet_of_other_authority: bool = False
    """True if that certificate is not of the CA that signs now."""
    renewals: Mapping[str, float] = field(default_factory=dict)
    """When each of the host's leaf certificates is to be renewed."""
    clock: float | None = field(default=None, compare=False)
    """The host's own clock now: what it showed at the last observation, plus the time since then on a clock that never jumps."""
    failures: int = 0
    """Failed observations since the last successful one."""
    unreachable_for: float = field(default=0.0, compare=False)
    """Seconds since the first of these failures."""
    left_as_announced: bool = False
    """True if its last answer before these failures showed a reboot or shutdown that had begun, or that was due when they began."""
    unchanged_for: Mapping[str, float] = field(default_factory=dict, compare=False)
    """By file name of a static pod: seconds between the first and the last observation of its manifest as it is now, present or missing.
    An operator that restarts begins at 0."""
    etcd_down_for: float = field(default=0.0, compare=False)
    """Seconds between the first and the last observation in a row that found no healthy etcd member on the host."""
    lost_data: DataLoss | None = None
    """Set while its etcd member or its API server answers without the cluster's data."""
    symptoms: tuple[Symptom, ...] = ()
    """The tests that it has failed for `LASTING` seconds, or ever since this process first observed it."""
    untested: bool = False
    """True until a test pod has started since it joined, booted or was drained. False for a host that gets no test pods."""
    steady_for: float = field(default=0.0, compare=False)
    """Seconds between the first and the last observation in a row that found the same repairable symptom, or none."""
    node_missing: int = 0
    """Observations in a row in which the host was joined and the cluster's API had no Node of its name."""
    node_missing_for: float = field(default=0.0, compare=False)
    """Seconds since the first of these observations."""
    node_replaced: bool = False
    """True if the host's Node was deleted and registered again since the host joined and booted, and the new Node has another pod network than the
    bridge on the host."""
    node_stale_for: float = field(default=0.0, compare=False)
    """Seconds for which its kubelet has certainly been silent; 0 unless its Node is stale."""
    silent_for: float | None = field(default=None, compare=False)
    """Seconds for which nothing has answered at its SSH port. None if something has, or if the port could not be tried."""
    facts_age: float = field(default=0.0, compare=False)
    """Seconds since the observation of `facts` began."""
    outage: Outage | None = None
    """Its outage, unless that has ended."""
    treatment: Treatment = UNTREATED

    @cached_property
    def activities(self) -> frozenset[Activity]:
        """What it is busy with."""
        return _activities_of(self)

    @property
    def missing_data(self) -> tuple[str, ...]:
        """The directories in which its data are not to be found."""
        return missing_data(self.entry, self.facts)

    @property
    def lacks_data(self) -> bool:
        """True once missing data count as a fault. In the reboot for an update, a disk may come late."""
        return any(symptom.part is Part.MOUNT for symptom in self.symptoms)

    def with_outage(self, outage: Outage | None) -> HostView:
        """A copy with this record of an outage."""
        return replace(self, outage=unless_ended(outage))

    @property
    def silent(self) -> bool:
        """True if nothing has answered at its SSH port. A refused login or connection is an answer."""
        return self.silent_for is not None

    @property
    def refuses_us(self) -> bool:
        """True if its SSH server answers, but shows another key or rejects the login."""
        rejects_login = self.error is not None and self.error.reason in (Reason.AUTHENTICATION_FAILED, Reason.SUDO_FAILED)
        return rejects_login or self.refused_key is not None

    @cached_property
    def roles(self) -> tuple[str, ...]:
        """The roles that decide what is installed: those in the spec; for a removed host, those on record.

        A control-plane host's role worker is left out, because it concerns only the Node. Images and earlier releases expect
        one of the two, and an image's files would change with it.
        """
        if self.spec is None:
            return self.entry.roles if self.entry else ()
        roles = tuple(str(role) for role in self.spec.roles)
        return tuple(role for role in roles if role != "worker") if self.spec.is_also_worker else roles

    @cached_property
    def is_control_plane(self) -> bool:
        """True for a control-plane host."""
        if self.spec is not None:
            return self.spec.is_control_plane
        return self.entry is not None and "control-plane" in self.entry.roles

    @property
    def was_control_plane(self) -> bool:
        """True if the host was claimed as a control-plane host, whatever the spec says now."""
        return "control-plane" in self.entry.roles if self.entry else self.is_control_plane

    @cached_property
    def leaving(self) -> bool:
        """True if the host must leave: it was removed from the spec, its role changed, or its removal has begun."""
        return self.entry is not None and (
            self.spec is None or self.entry.has_begun_to_leave or self.is_control_plane != self.was_control_plane
        )

    @property
    def departs(self) -> bool:
        """True if the host leaves, and does not join again with the same name and role."""
        return self.leaving and (self.spec is None or self.is_control_plane != self.was_control_plane)

    @property
    def foreign(self) -> bool:
        """True for an adopted host until it is converted."""
        return self.entry is not None and self.entry.foreign

    @property
    def preparing(self) -> bool:
        """True while its installation waits for its host scripts. Old records may say so of a host that has joined since."""
        is_marked = self.entry is not None and self.entry.preparing
        return is_marked and not self.leaving and not self.is_past_preparation

    @property
    def has_begun_to_join(self) -> bool:
        """True if kubeadm runs on the host, or has made it a member or part of one."""
        has_kubelet_conf = self.facts is not None and bool(self.facts.kubelet_server)
        return has_kubelet_conf or self._shows_work_of_kubeadm

    @property
    def is_past_preparation(self) -> bool:
        """True once a host script can no longer run before kubeadm, and so needs the care of a rollout.

        A control-plane host gets its kubelet.conf ahead of kubeadm, with its certificates. That file counts only if the journal is lost.
        """
        if self.was_control_plane and self.done(CLAIM_JOB):
            return self._shows_work_of_kubeadm
        return self.has_begun_to_join

    @property
    def _shows_work_of_kubeadm(self) -> bool:
        if self.facts is None:
            return False
        kubeadm_runs = any(job.state == "running" and job.step in (INIT_JOB, JOIN_JOB) for job in self.facts.jobs.values())
        has_control_plane = ETCD_MANIFEST in self.facts.manifests or API_SERVER_MANIFEST in self.facts.manifests
        return self._member or kubeadm_runs or has_control_plane

    @property
    def is_blank(self) -> bool:
        """True while no cluster has installed anything that would fail preflight: before the claim, and during the first preparation."""
        return not self.claimed or (self.preparing and self.last_run(ROOTFS_PARTS_JOB) is None)

    @property
    def booting(self) -> bool:
        """True while a host that is being prepared, updated or repaired does not answer because it probably reboots."""
        expected = drained_for(self.entry) is Purpose.UPDATE or bool(self.treatment.boot_id) or self.preparing
        return expected and self.error is not None and not self.error.terminal and self.unreachable_for < BOOT_TIME

    @property
    def is_expected_back(self) -> bool:
        """True while it is away for a reboot, ours or a person's. The latter may be a shutdown, so only messages may rely on this."""
        is_away = self.error is not None and not self.error.terminal and self.unreachable_for < BOOT_TIME
        return self.booting or (is_away and self.left_as_announced)

    @cached_property
    def set_aside(self) -> bool:
        """True for a host in maintenance. The cluster is judged without it. To choose a host for an action, ask its `Permit`."""
        return Activity.MAINTENANCE in self.activities

    @property
    def kubeadm_document(self) -> str:
        """The document in `spec.kubeadm` that a joined host follows: ``init`` if it ran `kubeadm init` and has not joined since, otherwise ``join``."""
        return "init" if self.facts is not None and self.facts.after(INIT_JOB, JOIN_JOB) else "join"

    @property
    def kubelet_text(self) -> str:
        """The host's own kubelet settings as JSON; empty if it has none. A host that was removed from the spec keeps those that it has."""
        if self.spec is not None:
            return self.spec.kubelet_text
        return self.facts.kubelet_patch if self.facts is not None else ""

    @property
    def address(self) -> str:
        """Address for SSH."""
        return self.spec.address if self.spec is not None else (self.entry.address if self.entry else "")

    @property
    def api_address(self) -> str:
        """Address at which clients outside the cluster reach the host's API server. A DNS name and a forwarded address are only for SSH."""
        forwarded = self.spec is not None and self.spec.forwarded
        return self.address if self.address.rpartition(".")[2].isdigit() and not forwarded else self.node_ip

    @cached_property
    def node_ip(self) -> str:
        """Address inside the cluster; empty while a new host that the spec gives by name has not answered.

        A joined host has that of its kubelet until it is moved. It is asked first: an earlier release may have put another one on record.
        """
        recorded = (self.entry.node_ip or self.entry.address) if self.entry else ""
        if self.facts is not None and self._member:
            recorded = self.facts.node_address or recorded
        elif self.facts is not None and self._given_ip:
            recorded = ""
        return recorded or self._given_ip or (self.facts.ssh_address if self.facts is not None else "")

    @property
    def peer_ip(self) -> str:
        """Address of the host's etcd member for the other members. On an adopted host, it may be in another network than `node_ip`."""
        own = self.facts.peer_address if self.facts is not None and self.facts.peer_address in self.facts.addresses else ""
        return own or self.node_ip

    @property
    def wanted_ip(self) -> str:
        """Address inside the cluster by the spec. A host that is given by name keeps its own."""
        return self._given_ip or self.node_ip

    @property
    def node_ipv6(self) -> str:
        """IPv6 address inside the cluster, if that has dual stack; empty if none is known."""
        return self.facts.node_ipv6 if self.facts is not None and self._member else self.wanted_ipv6

    @property
    def wanted_ipv6(self) -> str:
        """That of the spec, else the one of the Node. It is chosen anew only together with the IPv4 address."""
        given = self.spec.node_ipv6 if self.spec is not None else None
        if given or self.facts is None:
            return given or (self.entry.node_ipv6 if self.entry else "")
        stays = self._member and self.wanted_ip == self.node_ip
        return self.facts.node_ipv6 if stays else self.facts.ipv6_beside.get(self.wanted_ip, "")

    @property
    def _given_ip(self) -> str:
        return "" if self.spec is None else self.spec.node_ip or ("" if self.spec.only_for_ssh else self.spec.address)

    @property
    def _member(self) -> bool:
        return self.done(JOIN_JOB) or self.done(INIT_JOB)

    def done(self, step: str, digest: str | None = None) -> bool:
        """True if the host's journal has this step as done. False while the host is unreachable."""
        return self.facts is not None and self.facts.done(step, digest)

    def last_run(self, step: str) -> JournalEntry | None:
        """The latest entry of this step in the host's journal. None while the host is unreachable."""
        return self.facts.journal.get(step) if self.facts is not None else None

    def unfinished(self, step: str) -> bool:
        """True if the last run of this step still runs, has failed or was interrupted."""
        return self.last_run(step) is not None and not self.done(step)

    def running(self, step: str, digest: str) -> bool:
        """True while this very job runs on the host. A new operator then waits for its end and sends nothing."""
        job = self.facts.jobs.get(step) if self.facts is not None else None
        return job is not None and job.state == "running" and job.digest == digest

    @property
    def claimed(self) -> bool:
        """True if the host's owner file names any cluster, this one or another. Preflight refuses the host of another."""
        return self.facts is not None and self.facts.owner is not None


def _activities_of(host: HostView) -> frozenset[Activity]:
    """Return what this host is busy with."""
    found = []
    outage, entry = host.outage, host.entry
    if host.leaving:
        found.append(Activity.REMOVAL)
    elif host.spec is not None and (host.spec.maintenance or (outage is not None and outage.drains)):
        found.append(Activity.MAINTENANCE)
    if outage is not None and outage.may_be_off:
        found.append(Activity.OUTAGE)
    if entry is not None and (entry.moved_from or host.wanted_ip != host.node_ip):
        found.append(Activity.MOVE)
    if drained_for(entry) is Purpose.UPDATE:
        found.append(Activity.UPDATE)
    if host.treatment.running:
        found.append(Activity.REPAIR)
    if host.preparing:
        found.append(Activity.PREPARATION)
    if host.spec is not None and host.missing_data:  # a host that has left the spec is still removed
        found.append(Activity.MISSING_DATA)
    return frozenset(found) if found else _IDLE


def describe_missing(host: HostView) -> str:
    """Return the words that name the directories in which this host lacks its data."""
    return f"its data are missing in {', '.join(host.missing_data)}"


def data_symptom(host: HostView) -> Symptom | None:
    """Return the symptom of a host that lacks data."""
    return Symptom(Part.MOUNT, "", describe_missing(host), BRING_BACK) if host.missing_data else None
