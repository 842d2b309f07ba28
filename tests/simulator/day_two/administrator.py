"""The person who edits the cluster: what they know, and the few things that every operation is made of."""

from __future__ import annotations

import asyncio
import copy
import random
from collections.abc import Awaitable, Callable, Mapping
from typing import Any

from sealcluster.api import ACKNOWLEDGE_LOST_ANNOTATION, SealClusterSpec
from sealcluster.api.remedies import ManagedBy
from sealcluster.core.plan import Problem
from sealcluster.core.ports import PKI
from sealcluster.core.state import StateRecord
from sealcluster.core.state.hosts import InventoryEntry
from sealcluster.status.report import Report
from simulator import custom_cas, specs
from simulator.clock import VirtualClock
from simulator.day_two import STEP
from simulator.day_two.checks import Checks
from simulator.day_two.lasting import Fault
from simulator.day_two.manager import ManagedSimulation, Manager
from simulator.day_two.outcomes import Outcomes
from simulator.day_two.power_checks import CheckedBmcs
from simulator.dead_hosts import PowerChecks
from simulator.model import bmcs
from simulator.model.kube import ModelKube
from simulator.model.machine import Machine
from simulator.true_ready import hosts_in_service

Entry = dict[str, Any]
"""An entry of spec.hosts or spec.images."""


def given_up_by(acknowledgement: str) -> set[str]:
    """Return the hosts that this value gives up. One that is named with a new host key stays."""
    return {pair.partition("=")[0] for pair in acknowledgement.split(",") if pair and "/" not in pair}


def rebuilt_by(acknowledgement: str) -> set[str]:
    """Return the control-plane hosts that this value gives up for a rebuild from a backup."""
    return {pair.partition("=")[0] for pair in acknowledgement.split(",") if "@backup-" in pair}


class Administrator:
    """A person with a manifest in Git, backups of the records, and access to the machines."""

    def __init__(self, sim: ManagedSimulation, manager: ManagedBy) -> None:
        assert sim.desired is not None
        self.sim, self.model = sim, sim.model
        self.rng = random.Random(0)
        """Each operation gets its own, so that it keeps its details when others are left out."""
        self.manager, self.checks, self.outcomes = Manager(sim, manager), Checks(sim), Outcomes(sim)
        self.spec: dict[str, Any] = sim.desired.spec.dump()
        self.faults: list[Fault] = []
        self.commits: list[dict[str, str]] = []
        """The annotations at earlier times."""
        self.records: list[tuple[str | None, PKI | None, str | None]] = []
        """State record, keys and kubeconfig at earlier times."""
        self.lost: set[str] = set()
        """Machines that never return."""
        self.given_up: set[str] = set()
        """Machines that were acknowledged as lost. Nobody cleans them."""
        self.reinstalled: set[str] = set()
        self.writes: list[tuple[float, int]] = []
        """The time of each write of theirs to the API, by the wall clock, and the number of writes that etcd had with it."""
        self.followed: list[Problem] = []
        """The problems whose remedies were followed."""
        self.on_look: Callable[[], Awaitable[None]] | None = None
        """Sees the status before the administrator acts on it."""
        self.removed: dict[str, Entry] = {}
        """Entries that were taken out of spec.hosts."""
        self.issuer = ""
        """What the authentication file names."""
        self.retried_at = float("-inf")
        self._values = 0
        sim.bmcs = CheckedBmcs(sim)
        self.power = PowerChecks(sim)
        sim.on_report, sim.approves_removals = self._check, True

    def _check(self, report: Report) -> None:
        self.checks.report(report)
        self.outcomes.report(report)
        self.power.report(report)

    # --- acting -------------------------------------------------------------------------------------------------------
    def apply(self, asked: Mapping[str, str] | None = None) -> None:
        """Apply the manifest, and make the requests for which these annotations stand."""
        control_plane = [host for host in self.hosts if "control-plane" in host["roles"]]
        for host in control_plane if len(control_plane) < 3 else ():  # validation refuses to set one of them aside
            host["maintenance"] = False
        for host in control_plane:  # validation refuses to hold a worker that is promoted
            for label in self.spec["rollout"].get("hold", ()):
                host.get("labels", {}).pop(label, None)
        for annotation, value in (asked or {}).items():
            self.outcomes.expect(annotation, value)
            if annotation == ACKNOWLEDGE_LOST_ANNOTATION:
                self.given_up |= given_up_by(value)
        self.manager.send(SealClusterSpec.model_validate(copy.deepcopy(self.spec)), asked or {})

    def retry(self) -> None:
        """Run `sealcluster retry`."""
        self.manager.retry, self.retried_at = self.new_value(), self.model.now()
        self.apply()

    def withdraw(self, annotation: str) -> None:
        """Remove an annotation."""
        self.manager.annotations.pop(annotation, None)
        self.apply()

    def set_version(self, version: str) -> None:
        """Ask for this version of Kubernetes. In an adopted cluster, the first image asks for the conversion."""
        images = self.spec.get("images") or [{"name": "kubernetes", "ref": "kubernetes:"}]
        images[0]["ref"] = f"{images[0]['ref'].rpartition(':')[0]}:{version}"
        self.spec["images"] = images
        self.apply()

    def set_kubeadm(self, **sections: object) -> None:
        """Replace these sections of spec.kubeadm in the manifest."""
        self.spec["kubeadm"] = {**self.spec["kubeadm"], **sections}

    def supply_ca(self) -> None:
        """Put a new CA of the company into a Secret, and name that in the manifest."""
        self.sim.management.set("Secret", "company", custom_cas.issue(self.new_value(), custom_cas.ROOT).secret)
        self.spec["certificates"] = {**self.spec["certificates"], "caSecretRef": {"name": "company"}}

    def add_host(self, name: str, number: int, role: str) -> None:
        """Add a new machine to the manifest, with its BMC if the others have one."""
        more = {"bmc": bmcs.entry(name)} if "after" in self.spec.get("hostRepair", {}) else {}
        self.hosts.append(specs.host(name, number, role, **more))

    def give_up(self, name: str) -> None:
        """Take a host out of the spec, and acknowledge that it is lost."""
        if not self.manager.deleting:
            self.spec["hosts"] = [host for host in self.hosts if host["name"] != name]
        inventory = self._inventory()
        pairs = (f"{each}={(inventory.get(each) or self.model.machine(each)).machine_id}" for each in sorted({name, *self.given_up}))
        self.apply({ACKNOWLEDGE_LOST_ANNOTATION: ",".join(pairs)})

    def destroy(self, name: str) -> None:
        """Let a machine fail for good."""
        self.lost.add(name)
        self.model.machine(name).destroyed = True
        self.model.power_off(self.model.machine(name))
        vars(self.sim.bmcs.of(name)).update(obeys=False, boots=False, hangs_at=0)

    def write(self) -> None:
        """Write to the cluster's API."""
        self.kube.writes += 1
        self.writes.append((VirtualClock().now(), self.kube.writes))

    def list_host_keys(self) -> None:
        """Put the present keys of the machines into a Secret, and name that in the manifest."""
        lines = (f"{machine.address} {machine.host_key}\n" for machine in self.model.machines.values())
        self.sim.management.set("Secret", "known", {"known-hosts": "".join(lines)})
        self.spec["ssh"]["hostKeys"]["knownHostsSecretRef"] = {"name": "known", "key": "known-hosts"}

    async def look(self) -> None:
        """Show the status to the judge, if there is one."""
        if self.on_look is not None:
            await self.on_look()

    async def restart(self, pause: float = 0.0) -> None:
        """Kill the operator or the command, and let the next one start after this pause."""
        await self.manager.stop()
        await asyncio.sleep(pause)
        if self.manager.by_commands:
            self.retry()

    def remember(self) -> None:
        """Commit the annotations, and back up the records."""
        management = self.sim.management
        self.commits.append(dict(self.manager.annotations))
        self.records.append((management.state, management.pki, management.kubeconfig))

    def new_value(self) -> str:
        """Return a number that was not used before."""
        self._values += 1
        return str(self._values)

    async def wait(self, seconds: float, until: Callable[[Report], bool] = lambda _report: False) -> bool:
        """Check the model while time passes. Return True if a report on the newest manifest has ended the wait."""
        await self.manager.step()
        for _ in range(round(seconds / STEP)):
            await asyncio.sleep(STEP)
            self.checks.model()
            del self.sim.operators[-1].reports[:-1]
            await self.manager.step()
            if (report := self.manager.report()) is not None and until(report):
                return True
        return False

    async def until_ready(self, seconds: float) -> bool:
        """Wait until the cluster is Ready, but at most for this long. Return True if it is."""
        return await self.wait(seconds, until=lambda report: report.ready)

    # --- knowing ------------------------------------------------------------------------------------------------------
    @property
    def hosts(self) -> list[Entry]:
        """The entries of spec.hosts in the manifest."""
        hosts: list[Entry] = self.spec["hosts"]
        return hosts

    @property
    def kube(self) -> ModelKube:
        """The actual state of the cluster."""
        kube = self.model.kube_of(self.sim.state_id())
        assert kube is not None
        return kube

    @property
    def wiped(self) -> set[str]:
        """The machines that were reinstalled, and have not been claimed since."""
        return {name for name in self.reinstalled if self.model.machine(name).owner is None}

    def entry(self, name: str) -> Entry | None:
        """Return the host's entry in the manifest, if it has one."""
        return next((host for host in self.hosts if host["name"] == name), None)

    def any_host(self) -> str:
        """Return the name of a host of the manifest that is not lost."""
        return str(self.rng.choice([host["name"] for host in self.hosts if host["name"] not in self.lost]))

    def is_in_service(self, name: str) -> bool:
        """Return True if the manifest has this host, and it is neither in maintenance nor switched off on request."""
        assert self.sim.desired is not None
        return any(host.name == name for host in hosts_in_service(self.sim, self.sim.desired.spec))

    def control_plane(self) -> list[Machine]:
        """Return the machines of the manifest's control-plane hosts."""
        return [self.model.machine(host["name"]) for host in self.hosts if "control-plane" in host["roles"]]

    def dispensable_hosts(self) -> list[Entry]:
        """Return the hosts without which a member of etcd stays that is not lost."""
        members = {machine.name for machine in self.control_plane()} & {member.name for member in self.kube.etcd.voters()}
        return [host for host in self.hosts if members - self.lost - self.wiped - {host["name"]}]

    def has_foreign_hosts(self) -> bool:
        """Return True until all hosts of an adopted cluster are converted. They cannot move, and depend on the first host."""
        return any(entry.foreign for entry in self._inventory().values())

    def _inventory(self) -> Mapping[str, InventoryEntry]:
        state = self.sim.management.state
        return {} if state is None else StateRecord.loads(state).inventory
