"""Defines what a phase is, and what it may use to change things.

A phase is one concern in the life of a cluster, such as joining workers or renewing certificates. Phases are not steps that run once.
In every pass, the engine gives each of them the same view of the cluster, and `Phase.plan` returns the actions that are still missing.
The engine decides which of those may start, calls `Phase.apply` for each, observes again, and plans again. So creating a cluster,
repairing it, and going on after a crash of the operator are all the same code.

Planning and acting are kept apart. `plan` is a pure function, so a dry run and the status show exactly what would be done, and tests
need no hosts. `apply` changes things only through the `Executor` in its `Context`. That is the one place that keeps a former operator
from interfering and refuses to destroy data without an authorisation, and a phase that went around it would lose both protections.

A phase declares, as attributes of its class, everything that the engine, status, events and metrics must know of it. None of them needs
a list of special phases.
"""

import asyncio
from abc import ABC, abstractmethod
from collections.abc import Awaitable, Callable, Iterable, Mapping, Sequence
from dataclasses import dataclass
from pathlib import Path
from typing import ClassVar, Protocol

from sealcluster.api.conditions import ConditionType, Reason
from sealcluster.api.status import HostState
from sealcluster.core.cluster_facts import NodeFacts
from sealcluster.core.conditions import ConditionValue
from sealcluster.core.facts import HostFacts, Snapshot
from sealcluster.core.hosts.inspection import HostInspection
from sealcluster.core.images.needs import Installation
from sealcluster.core.ops import File, Job, JobResult, Pieces
from sealcluster.core.plan import Action, ActionType, PhasePlan, action_key
from sealcluster.core.ports import PKI, Certs, Clock, Opened, Progress, Records, Workload
from sealcluster.core.ports.power import Power, System
from sealcluster.core.ports.workload import Remains
from sealcluster.core.safety.permits import Permit
from sealcluster.core.state import StateRecord
from sealcluster.core.state.hosts import InventoryEntry
from sealcluster.core.view import ClusterView


class Executor(Protocol):
    """The only way for a phase to change anything. The engine implements it, and gives each action its own.

    - It runs commands on hosts as jobs, which the host records in its journal. An operator that restarts sees there what has run or
      still runs.
    - It sends the operator's fencing number along. Each new operator has a higher one, and hosts refuse a lower one than they have
      seen, so two operators never change a host together.
    - It refuses what cannot be undone, such as deleting data, unless `Action.authorisation` covers it.
    - It stops when the action is cancelled.
    """

    async def run(self, host: str, job: Job, *, reason: Reason, ends_action: bool = False) -> JobResult:
        """Run a job on a host. A non-zero exit code raises a SealError with this reason and the job's last lines.

        `ends_action`: the action does nothing after this job, so the job can return the host's next observation.
        """

    async def install(self, host: str, installation: Installation) -> None:
        """Install packages on a new host.

        A failure raises a SealError with the package manager's last lines.
        """

    async def send(self, host: str, digests: Sequence[str], progress: Progress | None = None) -> int:
        """Send parts of images and blobs of container images to a host's content store, several at a time, and return the bytes sent."""

    async def missing(self, host: str, digests: Sequence[str], tree: str = "") -> frozenset[str]:
        """Return the digests that are neither in the host's content store nor, if `tree` names one, in that directory of a registry."""

    async def pieces(self, digests: Sequence[str]) -> tuple[Pieces, ...]:
        """Return, for each of these parts of images, the digests of its pieces of fixed size."""

    async def read_part(self, digest: str, wanted: Callable[[str], bool]) -> dict[str, bytes]:
        """Return the content of the wanted files in a part of an image, by path."""

    async def update_state(self, change: Callable[[StateRecord], StateRecord]) -> StateRecord:
        """Change the state record by compare-and-swap, under our fencing number."""

    async def confirm_spec(self) -> None:
        """Make sure that the edit, request or deletion that is being carried out still stands. Raise Rewound if it does not.

        Somebody may restore the management cluster from a backup precisely to take a mistake back, and our watch can learn of that
        late. So call this before a host loses its data or the API stops. It is not needed right after a write of the state record,
        which notices the restore too.
        """

    async def create_pki(self, pki: PKI) -> None:
        """Store the CAs of a new cluster. Existing ones are never overwritten."""

    async def replace_pki(self, pki: PKI) -> None:
        """Replace the stored CAs, all of them or none."""

    async def replace_encryption(self, former: str, new: str) -> None:
        """Replace the keys that encrypt Secrets, unless a person has changed them meanwhile."""

    async def save_kubeconfig(self, text: str) -> None:
        """Publish the admin kubeconfig."""

    async def save_backup(self, host: str, snapshot: Snapshot, records: Records) -> None:
        """Encrypt this snapshot of the host and the records, and store them in the cluster's S3 store."""

    async def delete_backups(self, names: Sequence[str]) -> None:
        """Delete backups from the cluster's S3 store."""

    async def save_copy(self, place: str, source: str, snapshot: Snapshot, records: Records, reserve_mib: int) -> None:
        """Encrypt this snapshot of the host `source` and the records, and store them on a worker or in the state directory.

        It fails unless `reserve_mib` stay free there.
        """

    async def delete_own_backups(self, files: Sequence[str]) -> None:
        """Delete backups from the state directory."""

    async def open_backup(self, backup_id: str, database: Path | None) -> Opened:
        """Verify a usable copy with this `Copy.id`, and write its snapshot to `database`.

        A damaged or forged copy is recorded as refused, and the next one is tried. Raises TransientError if none serves.
        """

    async def keys_in_backup(self) -> str:
        """Return the user's own encryption keys in the backup from which the control plane is rebuilt; empty if it has none."""

    async def send_backup(self, host: str, backup: str, digest: str, progress: Progress | None = None) -> None:
        """Send a host's store the snapshot with this digest, out of the cluster's own backup with this ID."""

    async def sign_of_former_hosts(self, entries: Sequence[InventoryEntry]) -> str:
        """Look for a sign of life from control-plane hosts that were given up as lost, and describe it. Return an empty text if there
        is none.

        Each is tried at its recorded address, and with `InventoryEntry.next_host_key`. A rebuild beside a host that still runs would
        make two clusters.
        """

    async def inspect(self, host: str) -> HostInspection:
        """Inspect a host of a cluster that another tool has made."""

    async def read_files(self, host: str, paths: Sequence[str]) -> dict[str, str]:
        """Read small files from a claimed host. They may be secret."""

    async def render(self, host: str, parts: Sequence[str], files: Sequence[File], command: str) -> JobResult:
        """Run a command that only reads, in a temporary copy of these parts and files on a claimed host."""

    async def refresh(self, host: str) -> None:
        """Observe this host again now, for an action whose second half depends on its first."""

    async def look_again(self, hosts: Sequence[str]) -> ClusterView:
        """Observe these hosts and the cluster's API now, even if the hosts have just failed, and return all that is known."""

    async def systems(self, host: str) -> tuple[System, ...]:
        """Return the systems, with their power states, that the BMC in the host's entry of the spec manages."""

    async def switch(self, host: str, system: System, power: Power) -> None:
        """Order the host's BMC to change the power of this system."""

    async def fence_and_observe(self, host: str) -> HostFacts | None:
        """Show the host our fencing number, so that no older operator can start anything there, then observe it."""

    @property
    def workload(self) -> Workload:
        """The API of the managed cluster. Each change raises Fenced if another operator has taken over."""

    async def free_node_if(self, is_off: Callable[[], Awaitable[bool]], node: NodeFacts, taint: str) -> Remains | None:
        """Run one round of `Workload.free_node`, unless `is_off` denies just before it that the host is off. Return None then."""


@dataclass(frozen=True, slots=True)
class Context:
    """Everything that `Phase.apply` may use. Even time and randomness come from here, so that a simulation repeats exactly."""

    executor: Executor
    certs: Certs
    clock: Clock
    resolve_images: Callable[[str], Awaitable[None]]
    """Resolve the spec's images for an architecture and keep the result."""
    progress: Progress
    token: Callable[[], str]
    """Create a bootstrap token."""
    remember_drained: Callable[[str], None]
    """Record that a node was seen empty. A new operator drains it again, which does nothing."""
    remember_differences: Callable[[str, Sequence[str]], None]
    """Record what differs on a cleaned host from its state before the claim. People read it; nothing waits for it."""
    remember_last_replicas: Callable[[str, Sequence[str]], None]
    """Record the workloads that lose their last pod in a host's drain. People read that too."""
    evicting: asyncio.Lock
    """A drain holds it from its look at the workloads until it has evicted their pods."""
    replicas_wanted: dict[str, dict[str, int]]
    """How many pods the workloads had whose last one a drain keeps, by the host and that pod's UID. A custom controller does not tell."""


class Phase(ABC):
    """One concern of a cluster, such as joining workers. `plan` is pure; only `apply` acts, and only through the context's executor.

    A phase keeps no state of its own, because the operator may restart at any moment. What it has done must show in the next
    observation, or be written to the state record.
    """

    name: ClassVar[str]
    """Stable identifier, such as ``join-workers``."""
    title: ClassVar[str]
    """Text for people: a present participle, such as ``joining workers``."""
    permit: ClassVar[Permit]
    """During which other operations its actions may run, and which inputs they need (`rules.safety.gate`). A type of action may have a permit
    of its own. This attribute has no default, so that the author of every phase has to decide."""

    local: ClassVar[bool] = False
    """True if its actions change nothing but this process' own content store."""
    milestone: ClassVar[bool] = False
    """True if an event reports its end."""
    host_state: ClassVar[HostState] = HostState.PREPARING
    """State of a host while one of its actions runs there."""
    stall_reason: ClassVar[Reason] = Reason.WAIT_TIMED_OUT
    """Reason that is reported when something that it waits for on a host does not happen."""
    serves_requests: ClassVar[bool] = False
    """True if a person has asked for its work and counts on it. A long wait is then reported as a stall even if its cause is a fault
    that may pass by itself."""
    futile_reason: ClassVar[Reason] = Reason.INTERNAL_ERROR
    futile_remedy: ClassVar[str] = ""
    """The reason and the remedy that are reported when one of its actions keeps succeeding and yet is needed again at once, as when
    something on the host undoes it."""
    changes_nodes: ClassVar[bool] = False
    """True if its actions may change what the managed cluster's API reports, so that the API has to be observed again after them."""
    cancel_on_deletion: ClassVar[bool] = True
    """False if a running action must end by itself even though its host is about to be cleaned."""
    installs: ClassVar[bool] = True
    """False if it installs nothing of SealCluster's on a host. Only such phases take part in an adopted cluster."""
    exclusive_jobs: ClassVar[frozenset[str]] = frozenset()
    """Journal steps of its jobs beside which nothing else may run on the host."""
    parallel_jobs: ClassVar[frozenset[str]] = frozenset()
    """Journal steps of its jobs that may run beside others on the host."""
    background_jobs: ClassVar[frozenset[str]] = frozenset()
    """Journal steps of its jobs that only read, or add to the host's store.

    Nothing waits for them, not even an exclusive job.
    """

    @abstractmethod
    def plan(self, view: ClusterView) -> PhasePlan:
        """Return the actions that are still missing, and the problems that stand in their way.

        It is called in every pass, so it reads nothing but the view and changes nothing. An action that is done must no longer be
        returned.
        """

    @abstractmethod
    async def apply(self, context: Context, view: ClusterView, action: Action) -> None:
        """Carry out one action of this phase's plan. It must be safe to repeat, because the operator may crash at any point of it."""

    def permit_of(self, view: ClusterView, action: Action) -> Permit:
        """Return the permit with which this action passes the gate."""
        return action.type.permit or self.permit

    def is_withdrawn(self, view: ClusterView, action: Action) -> bool:
        """Return True if an edit of the spec has taken this running action back, so that it must not go on."""
        return False

    async def preview(self, executor: Executor, view: ClusterView, plan: PhasePlan) -> PhasePlan:
        """Return the plan with the details and problems that take too long to find on every pass. It only reads."""
        return plan

    def closing(self, view: ClusterView) -> tuple[Action, ...]:
        """Return the housekeeping that the command line does before it exits, also in a paused cluster. No operator is there to do it
        later."""
        return ()

    def stale_hosts(self, view: Callable[[], ClusterView], action: Action) -> Iterable[str]:
        """Return the names of the hosts to observe again after this action.

        `view` is a function, because gathering the current view is too slow to do for each of thousands of actions.
        """
        return (action.host,) if action.host and not action.type.only_api else ()

    def conditions(self, view: ClusterView, plan: PhasePlan) -> Mapping[ConditionType, ConditionValue]:
        """Return the status conditions that only this phase can determine."""
        return {}

    @classmethod
    def key(cls, host: str, kind: ActionType, subject: str = "") -> str:
        """Return the key of one of this phase's actions, as in `ClusterView.running` and `ClusterView.failures`."""
        return action_key(cls.name, host, kind, subject)


def provisioning(plan: PhasePlan, otherwise: str) -> ConditionValue:
    """Return a condition that is True once the phase has finished on all hosts.

    Until then it is False, and its message is `otherwise` with the progress.
    """
    if not plan.actions and plan.done >= plan.total:
        return ConditionValue.true()
    return ConditionValue.false(Reason.PROVISIONING, f"{otherwise} ({plan.done}/{plan.total})")
