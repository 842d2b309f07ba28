"""Carries out every change that a phase wants: on hosts, in the manager's records, at BMCs, in the S3 store and in the cluster's API.

Phases decide what to do, but reach the outside only through this class. So the rules that make root on other people's machines safe
stand in one place, and no phase can forget them:

- A change on a host is a job: a script that runs there on its own, and whose result the host keeps in a journal. If the operator restarts
  or SSH breaks, we attach to the job that still runs instead of starting it a second time.
- Each job carries our fencing number, which every new operator raises. A host refuses a lower number than it has seen, so an operator
  that was replaced and does not know it yet can do no harm. The cluster's API, BMCs, the S3 store and the manager's Secrets have no
  such number, so each change there first reads the state record.
- A step that destroys data is refused unless its action was planned with an authorisation for this very loss on this very machine. A bug
  in a phase, or another machine behind a known address, then ends in an error instead of a wiped disk.

The methods without such rules pass the call on to the right adapter, with the cluster's connections and credentials.
"""

from __future__ import annotations

import asyncio
import copy
import hashlib
from collections.abc import Awaitable, Callable, Sequence
from dataclasses import replace
from functools import partial
from itertools import chain
from pathlib import Path
from typing import TypeVar
from weakref import WeakValueDictionary

from sealcluster.api.conditions import Reason
from sealcluster.api.remedies import Remedy, retried, worded
from sealcluster.core.cluster_facts import NodeFacts
from sealcluster.core.digest import digest
from sealcluster.core.errors import Fenced, JobFailed, StateConflict, TerminalError, TransientError
from sealcluster.core.facts import HostFacts, JobFacts, JournalEntry, Snapshot
from sealcluster.core.hosts.inspection import HostInspection
from sealcluster.core.images.needs import Installation
from sealcluster.core.ops import OWN_FAILURE, PIECE, EtcdMember, File, Job, JobResult, Pieces, PutFiles, loss_of
from sealcluster.core.plan import Action
from sealcluster.core.ports import PKI, Backups, FactsQuery, Fence, Management, Opened, PartFiles, Progress, Records, Workload
from sealcluster.core.ports.power import BmcTarget, Power, System
from sealcluster.core.ports.workload import Remains
from sealcluster.core.safety.authorisation import Loss, reason_to_refuse
from sealcluster.core.state import StateRecord
from sealcluster.core.state.hosts import InventoryEntry
from sealcluster.core.view import ClusterView
from sealcluster.engine.async_utils import Coalesced, monotonic
from sealcluster.engine.etcd import backup_copies
from sealcluster.engine.etcd.former_hosts import sign_of_former_hosts
from sealcluster.engine.hosts.bmc_access import bmc_target
from sealcluster.engine.hosts.observations import ReturnedFacts
from sealcluster.engine.images.upload_meter import UploadMeter
from sealcluster.engine.observer import Observer
from sealcluster.engine.records.fenced_workload import await_confirmation, fenced
from sealcluster.engine.records.state_store import StateStore
from sealcluster.render.part_files import tar_files

T = TypeVar("T")

PERMANENT_FAILURE = 65
"""Exit code of an installation of packages that another attempt will not fix."""
FENCE = "fence"
"""Journal step that only shows a host our fencing number."""


def fence_job(number: int) -> Job:
    """Return a job that changes nothing but the fencing number that a host has seen, and so shuts out earlier operators there.

    Its digest is a hash like all others, because job directories are named after the first characters.
    """
    return Job(FENCE, digest(FENCE, number), PutFiles(), timeout=60)


class Executor:
    """Implements the protocol `phases.Executor` for one cluster.

    The engine has one, and each action works with its own copy from `for_plan`.
    """

    def __init__(
        self,
        observer: Observer,
        state_store: StateStore,
        management: Management,
        images: PartFiles,
        backups: Backups,
    ) -> None:
        self._observer = observer
        self._state_store = state_store
        self._management = management
        self._images = images
        self._backups = backups
        self._attempts: dict[tuple[str, str], int] = {}
        """The last attempt that we have started, by host and step. The facts may not show it yet."""
        self._pieces: dict[str, Pieces] = {}
        self._sending: WeakValueDictionary[tuple[str, str], asyncio.Lock] = WeakValueDictionary()
        self._fencing: WeakValueDictionary[str, asyncio.Lock] = WeakValueDictionary()
        self._hashing = asyncio.Lock()
        self._confirm_spec = Coalesced(management.confirm_spec)
        self._confirm_holder = Coalesced(state_store.confirm_holder)
        self._plan: ClusterView | None = None
        self._action: Action | None = None
        self._fenced_hosts: set[str] = set()
        self._steps_run: set[tuple[str, str]] = set()
        self.returned: dict[str, ReturnedFacts] = {}
        """What the last job of this executor's action has observed, by host."""

    def for_plan(self, view: ClusterView, action: Action) -> Executor:
        """Return the executor for one action that was planned on this view.

        It remembers the action for its authorisation, and the view to notice if a host has changed since. Newer observations may exist.
        """
        own = copy.copy(self)  # they share the counter of attempts and the pieces
        own._plan = view
        own._action = action
        own._fenced_hosts = set()
        own._steps_run = set()
        own.returned = {}
        return own

    async def update_state(self, change: Callable[[StateRecord], StateRecord]) -> StateRecord:
        """Apply `change` to the cluster's state record, store the result, and return it."""
        return await self._state_store.update(change)

    async def _demand_no_takeover(self) -> None:
        """Raise Fenced if another operator has taken over. It stands before each change whose receiver knows no fencing number."""
        await await_confirmation(self._confirm_holder)

    # --- hosts -------------------------------------------------------------------------------------------------
    async def run(self, host: str, job: Job, *, reason: Reason, ends_action: bool = False) -> JobResult:
        """Run a job on a host and wait for its result. If the job already runs there, wait for that attempt instead.

        Raises JobFailed with `reason` if it fails. With `ends_action`, the job also returns the host's new facts, which saves a round trip.
        """
        state = self._state_store.state
        if self._plan is not None and self._plan.hold is not None:
            # A hold means that our records may be outdated, and another manager may be the right one. Our own number could shut that
            # one out, so we borrow the number that the host already has.
            seen = self._observer.facts.get(host)
            borrowed = Fence(state.cluster_id, seen.fence if seen else 0, cluster_name=self._observer.in_force.name)
            try:
                return await self._run(host, job, borrowed, reason)
            except Fenced as error:
                raise StateConflict(error.message) from error
        if job.step != FENCE:
            await self._fence_before_first_change(host)
        fence = self._observer.fence
        query = self._observer.hosts.query_for_job(host) if ends_action else None
        try:
            return await self._run(host, job, fence, reason, query)
        except Fenced as error:
            if self._observer.fence.number == fence.number:
                raise
            # We have raised our own number meanwhile, as a change of keys does. The next attempt tells who is right.
            raise StateConflict(error.message) from error

    def _planned_attempt(self, host: str, job: Job) -> JobFacts | None:
        """Return the attempt of this job that ran when the action was planned. Its result counts even if it has ended since."""
        planned_on = self._plan.hosts.get(host) if self._plan is not None else None
        if planned_on is None or planned_on.facts is None or (host, job.step) in self._steps_run:
            return None
        seen = planned_on.facts.jobs.get(job.step)
        return seen if seen is not None and (seen.state, seen.digest) == ("running", job.digest) else None

    async def _run(self, host: str, job: Job, fence: Fence, reason: Reason, query: FactsQuery | None = None) -> JobResult:
        """Run a job under this fencing number, or attach to its running attempt. Raises JobFailed if it fails."""
        if loss := loss_of(job.op):
            self._demand_authorisation(loss, self._affected_machine(host, job), host)
        facts = self._observer.facts.get(host)
        running = self._planned_attempt(host, job) or (facts.jobs.get(job.step) if facts else None)
        self._steps_run.add((host, job.step))
        port = self._observer.port(host)
        if running is not None and running.state == "running":
            attached = replace(job, digest=running.digest)
            self._attempts[host, job.step] = running.attempt
            result = await port.run(attached, running.attempt, fence)
            if running.digest != job.digest:
                text = f"running {job.step}: an earlier run with other inputs has just ended"
                raise TransientError(text, host=host, step=job.step)
        else:
            result = await port.run(job, self._next_attempt(host, job, facts), fence, query)
        if query is not None and result.facts is not None:
            self.returned[host] = ReturnedFacts(query, result.facts, monotonic() - result.facts_age)
        if result.rc != 0:
            raise _job_error(host, job, result, reason)
        return result

    def _next_attempt(self, host: str, job: Job, facts: HostFacts | None) -> int:
        """Count a new attempt, and return its number.

        A host runs each attempt of a step only once, so a number that was used before would only return the old result. A job may consist of
        several steps, which share the number. It is therefore higher than any that was observed or started for one of them.
        """
        steps = [each.step for each in job.steps]
        observed_attempts = max(map(facts.attempts, steps)) if facts else 0
        started_attempts = max(self._attempts.get((host, step), 0) for step in steps)
        attempt = max(observed_attempts, started_attempts) + 1
        self._attempts.update(((host, step), attempt) for step in steps)
        return attempt

    def _affected_machine(self, host: str, job: Job) -> str | None:
        """Return the ID of the machine that loses something by this job, by the newest knowledge. None if that is unknown."""
        if isinstance(job.op, EtcdMember):  # it runs on another host than the member's, which may be lost
            entry = self._state_store.state.inventory.get(self._action.subject) if self._action else None
            return entry.machine_id if entry else None
        facts = self._observer.facts.get(host)
        if facts is None:
            raise TransientError(f"running {job.step} on {host}: it does not answer", reason=Reason.HOST_UNREACHABLE, host=host)
        return facts.machine_id

    def _demand_authorisation(self, loss: Loss, machine_id: str | None, host: str | None = None) -> None:
        """Raise TerminalError unless the action was planned with an authorisation for this loss on this machine."""
        authorisation = self._action.authorisation if self._action else None
        if refusal := reason_to_refuse(authorisation, loss, machine_id):
            text = f"{host or 'the S3 store'}: a step that {loss} is refused, because {refusal}"
            raise TerminalError(text, reason=Reason.INTERNAL_ERROR, host=host, remedy="nothing was deleted; report this if it lasts")

    async def _fence_before_first_change(self, host: str) -> None:
        """Fence off an older operator before our first change on a host, and check that the plan still holds there.

        That operator may have been suspended while we raised the fencing number, and may have started something since.
        """
        if host in self._fenced_hosts:
            return
        state = self._state_store.state
        planned_on = self._observer.facts.get(host)
        if self._plan is not None and host in self._plan.hosts:
            planned_on = self._plan.hosts[host].facts
        if planned_on is None or planned_on.owner is None:
            return
        is_ours = planned_on.owner.cluster_id == state.cluster_id
        if not is_ours or planned_on.fence >= state.fence:
            return
        async with self._fencing.setdefault(host, asyncio.Lock()):  # or an action would take the job of another for a stranger's
            current = self._observer.facts.get(host)
            if current is None or current.fence < state.fence:
                current = await self.fence_and_observe(host)
        if current is None:
            text = f"observing {host} before the first change: it does not answer"
            raise TransientError(text, reason=Reason.HOST_UNREACHABLE, host=host)
        if _journal_and_jobs(current) != _journal_and_jobs(planned_on):
            text = f"taking control of {host}: an earlier operator has changed it meanwhile; it is observed again"
            raise StateConflict(text)
        self._fenced_hosts.add(host)

    async def install(self, host: str, installation: Installation) -> None:
        """Install packages on a new host.

        This is not run as a job, because such a host may have neither a journal nor a fencing number. Installing twice does no harm.
        """
        await self._demand_no_takeover()
        result = await self._observer.port(host).install(installation)
        if result.rc == 0:
            return
        packages = " ".join(installation.packages)
        command = f"{installation.manager} install {packages}"
        cause = decisive_line(result.log)[:300] or f"exit code {result.rc}"
        error_class = TerminalError if result.rc == PERMANENT_FAILURE else TransientError
        raise error_class(
            f"installing {packages} on {host}: {cause}",
            reason=Reason.HOST_CHANGE_FAILED,
            host=host,
            step="install-packages",
            exit_code=result.rc,
            output=result.log,
            remedy=f"check the host's package repositories, or run this there yourself: {command}",
        )

    async def send(self, host: str, digests: Sequence[str], progress: Progress | None = None) -> int:
        """Upload these parts of cluster images to a host, several at a time, and return the number of bytes sent.

        A part is an archive that is named by its digest.
        """
        port = self._observer.port(host)
        slots = asyncio.Semaphore(port.parallel_sends)
        meter = UploadMeter(self._sizes(digests), progress, monotonic)

        async def send_one(digest: str) -> int:
            # Two actions may bring the same part to a host, which takes only one transfer of it at a time.
            async with self._sending.setdefault((host, digest), asyncio.Lock()), slots, self._images.open_part(digest) as path:
                meter.expect(digest, path.stat().st_size)
                return await port.send(digest, path, self._state_store.state.cluster_id, partial(meter.stored, digest))

        async with asyncio.TaskGroup() as group:
            tasks = [group.create_task(send_one(digest)) for digest in dict.fromkeys(digests)]
        if progress is not None and tasks:
            progress("")  # the action goes on, and people would read the finished upload as its step
        return sum(task.result() for task in tasks)

    def _sizes(self, digests: Sequence[str]) -> dict[str, int]:
        """Return the sizes of those parts and blobs that belong to an image. A snapshot of etcd belongs to none."""
        observer = self._observer
        known: dict[str, int] = {}
        for image in chain(*observer.images.values(), *observer.intermediate.values(), *observer.later_stages.values()):
            for part in (*image.parts, *image.registry.blobs):
                known[part.digest] = part.size
        return {digest: known[digest] for digest in digests if digest in known}

    async def missing(self, host: str, digests: Sequence[str], tree: str = "") -> frozenset[str]:
        """Return those of these digests whose content the host lacks, so that nothing is uploaded twice.

        `tree` is a registry's directory on the host, whose blobs count as present too.
        """
        if not digests:
            return frozenset()
        return await self._observer.port(host).missing(digests, tree)

    async def pieces(self, digests: Sequence[str]) -> tuple[Pieces, ...]:
        """Return the digests of the pieces into which these parts are cut for their transfer.

        Each part is read once, although hundreds of hosts need it at the same time.
        """
        async with self._hashing:
            for digest in digests:
                if digest not in self._pieces:
                    async with self._images.open_part(digest) as path:
                        self._pieces[digest] = await asyncio.to_thread(_hash_pieces, digest, path)
        return tuple(self._pieces[digest] for digest in digests)

    async def read_part(self, digest: str, wanted: Callable[[str], bool]) -> dict[str, bytes]:
        """Return the contents of those files in a part of an image whose names `wanted` chooses."""
        async with self._images.open_part(digest) as path:
            with path.open("rb") as archive:
                return await asyncio.to_thread(tar_files, archive, wanted, f"part {digest[:12]} of an image")

    async def inspect(self, host: str) -> HostInspection:
        """Read how Kubernetes is set up on a host, for the adoption of a cluster that somebody else has created."""
        async with self._observer.budgets.observe:
            return await self._observer.port(host).inspect()

    async def read_files(self, host: str, paths: Sequence[str]) -> dict[str, str]:
        """Return the contents of these files on one of the cluster's hosts."""
        return await self._observer.port(host).read_files(paths, self._state_store.state.cluster_id)

    async def render(self, host: str, parts: Sequence[str], files: Sequence[File], command: str) -> JobResult:
        """Run a command that only reads on a host, in a temporary copy of these parts and files, and return its result."""
        archives = []
        for part in parts:
            async with self._images.open_part(part) as path:
                archives.append(await asyncio.to_thread(path.read_bytes))
        return await self._observer.port(host).render(archives, files, command, self._state_store.state.cluster_id)

    async def refresh(self, host: str) -> None:
        """Observe a host again, in the middle of an action."""
        await self._observer.hosts.observe(host)

    async def look_again(self, hosts: Sequence[str]) -> ClusterView:
        """Observe these hosts and the cluster's API now, and return a new view. An action checks with it that its reason still holds."""
        observer = self._observer
        names = [name for name in hosts if name in observer.observations]
        for name in names:
            observer.observations[name].end_backoff()
        await observer.hosts.observe_many(names)
        await observer.api.observe()
        return observer.view({})

    async def fence_and_observe(self, host: str) -> HostFacts | None:
        """Show a host our fencing number, and return its facts from after that, when no earlier operator can start anything there."""
        await self.run(host, fence_job(self._state_store.state.fence), reason=Reason.HOST_CHANGE_FAILED)
        await self._observer.hosts.observe(host)
        return self._observer.facts.get(host)

    # --- BMCs --------------------------------------------------------------------------------------------------
    async def systems(self, host: str) -> tuple[System, ...]:
        """Return the machines that the host's BMC controls."""
        return await self._with_bmc(host, self._observer.ports.bmcs.systems)

    async def switch(self, host: str, system: System, power: Power) -> None:
        """Power a machine on or off through the host's BMC."""
        await self._demand_no_takeover()
        await self._with_bmc(host, lambda bmc: self._observer.ports.bmcs.switch(bmc, system, power), cuts=power is Power.OFF)

    async def _with_bmc(self, host: str, call: Callable[[BmcTarget], Awaitable[T]], *, cuts: bool = False) -> T:
        """Make a call to the host's BMC, unless that has just refused the same login. More attempts could lock the account."""
        observer = self._observer
        bmc = await bmc_target(observer.in_force, observer.secrets, observer.host_spec(host), observer.first_keys)
        return await observer.refused_logins.unless_refused(bmc, call, cuts=cuts)

    # --- the management plane and the new cluster ----------------------------------------------------------------
    async def confirm_spec(self) -> None:
        """Raise Rewound if a restore of the management cluster has withdrawn the edit that is being carried out.

        Phases call this before a host loses data, because the watch may be late. Actions that ask together share one request.
        """
        await self._confirm_spec()

    async def create_pki(self, pki: PKI) -> None:
        """Store the CAs of a new cluster, then record that they exist, so that lost ones are never silently replaced by new ones."""
        await self._demand_no_takeover()
        await self._management.create_pki(pki)
        await self._state_store.update(lambda state: replace(state, pki_created=True))

    async def replace_pki(self, pki: PKI) -> None:
        """Replace the stored CAs. Raises Fenced if another operator has raised the fencing number."""
        await self._state_store.outdate_backups()
        await self._management.replace_pki(pki)

    async def replace_encryption(self, former: str, new: str) -> None:
        """Replace the stored keys with which the API servers encrypt Secrets, unless a person has changed them meanwhile."""
        await self._state_store.outdate_backups()
        await self._management.replace_encryption(former, new)

    async def save_kubeconfig(self, text: str) -> None:
        """Publish the administrator's kubeconfig where the manager keeps its records."""
        await self._demand_no_takeover()
        await self._management.save_kubeconfig(text)

    # --- the S3 store ----------------------------------------------------------------------------------------------
    async def save_backup(self, host: str, snapshot: Snapshot, records: Records) -> None:
        """Stream a snapshot of etcd from a host to the S3 store, together with the records that a rebuild needs."""
        await self._demand_no_takeover()
        observer = self._observer
        cluster_id = self._state_store.state.cluster_id
        target = await observer.backup_store.target(observer.in_force, cluster_id)
        records = await backup_copies.with_own_keys(records, observer.in_force.spec, observer.port(host))
        async with observer.port(host).read_snapshot(snapshot.number, cluster_id) as database:
            await self._backups.save(target, records, snapshot, database)
        await observer.observe_backups()

    async def delete_backups(self, names: Sequence[str]) -> None:
        """Delete these backups from the S3 store, if the action is authorised to."""
        self._demand_authorisation(Loss.BACKUPS, "")
        await self._demand_no_takeover()
        target = await self._observer.backup_store.target(self._observer.in_force, self._state_store.state.cluster_id)
        self._observer.backup_store.note_locked(await self._backups.delete(target, names))
        await self._observer.observe_backups()

    # --- the copies on workers and in the state directory ------------------------------------------------------------
    async def save_copy(self, place: str, source: str, snapshot: Snapshot, records: Records, reserve_mib: int) -> None:
        """Copy a snapshot of etcd from the host `source`, with the records, to a worker or to the command line's state directory."""
        await backup_copies.save(self._observer, place, source, snapshot, records, reserve_mib)

    async def delete_own_backups(self, files: Sequence[str]) -> None:
        """Delete these backups from the command line's state directory, if the action is authorised to."""
        self._demand_authorisation(Loss.BACKUPS, "")
        await backup_copies.folder_of(self._observer).delete(files)

    async def open_backup(self, backup_id: str, database: Path | None) -> Opened:
        """Verify a backup and open it, passing over damaged copies. With `database`, its snapshot of etcd is written to that file."""
        return await backup_copies.open_any(self._observer, self._state_store, backup_id, database)

    # --- rebuilds ------------------------------------------------------------------------------------------------
    async def keys_in_backup(self) -> str:
        """Return the user's own encryption keys in the backup from which the control plane is rebuilt; empty if it has none."""
        restore = self._state_store.state.restore
        if not restore.own_keys:
            return ""
        if restore.backup:
            return (await self.open_backup(restore.backup, None)).records.own_keys
        async with self._observer.ports.images.open_part(restore.own_keys) as kept:  # by `recover`, beside the snapshot
            return kept.read_text()

    async def send_backup(self, host: str, backup: str, digest: str, progress: Progress | None = None) -> None:
        """Send the snapshot of etcd in a backup to the host on which a lost control plane is rebuilt.

        It is first decrypted onto the image store's disk, because an operator's /tmp is in memory.
        """
        meter = UploadMeter({}, progress, monotonic)
        with self._observer.ports.images.scratch() as database:
            await self.open_backup(backup, database)
            meter.expect(digest, database.stat().st_size)
            await self._observer.port(host).send(digest, database, self._state_store.state.cluster_id, partial(meter.stored, digest))
        if progress is not None:
            progress("")

    async def sign_of_former_hosts(self, entries: Sequence[InventoryEntry]) -> str:
        """Return a sign that one of these former control-plane hosts is still alive, or an empty text. A rebuild beside it would split the cluster."""
        return await sign_of_former_hosts(self._observer, entries)

    @property
    def workload(self) -> Workload:
        """A client of the API of the cluster that we manage. Each change raises Fenced if another operator has taken over."""
        return fenced(self._observer.workload(), self._confirm_holder)

    async def free_node_if(self, is_off: Callable[[], Awaitable[bool]], node: NodeFacts, taint: str) -> Remains | None:
        """Run one round of `Workload.free_node` if the host is off, and return what is left. Return None if it is not off.

        The state record is read first, because that can take a minute, in which somebody may power the host on.
        """
        await self._demand_no_takeover()
        if not await is_off():
            return None
        return await self._observer.workload().free_node(node.name, node.uid, taint)


def _hash_pieces(part: str, path: Path) -> Pieces:
    """Return the SHA-256 digest of each piece of a part's file."""
    with path.open("rb") as file:
        digests = tuple(hashlib.sha256(piece).hexdigest() for piece in iter(lambda: file.read(PIECE), b""))
    return Pieces(part, path.stat().st_size, digests)


def _journal_and_jobs(facts: HostFacts) -> tuple[dict[str, JournalEntry], dict[str, JobFacts]]:
    """Return the journal and the jobs of a host, without the step that only shows a fencing number."""
    journal = {step: entry for step, entry in facts.journal.items() if step != FENCE}
    jobs = {step: job for step, job in facts.jobs.items() if step != FENCE}
    return journal, jobs


def decisive_line(log: str) -> str:
    """Return the text in a log that explains a failure: kubeadm's fatal checks, else the last line but for advice."""
    lines = [line.strip() for line in log.splitlines() if line.strip() and "see the stack trace" not in line]
    fatal = [line for line in lines if line.startswith("[ERROR ")]
    if fatal:
        return "; ".join(fatal)
    return lines[-1] if lines else ""


def _job_error(host: str, job: Job, result: JobResult, reason: Reason) -> JobFailed:
    """Return the error for a job that has failed. It has `reason`, unless the disk is full or our own script failed."""
    remedy: str | Remedy = ""
    if result.disk_full:
        cause = "the disk is full"
        reason = Reason.DISK_FULL
        remedy = worded("free disk space on the host{}", retried("; the step is retried by itself"))
    else:
        cause = f"exit code {result.rc}"
        if line := decisive_line(result.log):
            cause += f": {line.strip()[:300]}"
        if result.output.strip() == OWN_FAILURE:
            reason = Reason.HOST_CHANGE_FAILED
    step = next((each.step for each in job.preceded_by if each.step == result.output.strip()), job.step)
    return JobFailed(
        f"running {step} on {host}: {cause}",
        reason=reason,
        host=host,
        step=step,
        exit_code=result.rc,
        output=result.log,
        unit=result.unit,
        unit_log=result.unit_log,
        remedy=remedy,
    )
