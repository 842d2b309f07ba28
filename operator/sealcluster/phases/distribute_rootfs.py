"""Distribute the root file system. Each host receives only the parts that it lacks.

The first registry host gets them over SSH. Once its registry serves, all other hosts download from it, so that the operator sends each part
once, not once per host. With `distribution: Copy`, on a lone host and after a failed download, parts are sent over SSH.

When many hosts lack parts, they download them from one another, piece by piece, while the registry host still receives them. New hosts also
get the layers of the container images that run on every worker. What they do not get in this way comes from the registry.
"""

from __future__ import annotations

from collections.abc import Sequence
from dataclasses import replace

from sealcluster.api.conditions import Reason
from sealcluster.core import paths
from sealcluster.core.digest import digest
from sealcluster.core.host_view import HostView
from sealcluster.core.journal_steps import CLAIM_JOB, ROOTFS_FILES_JOB, ROOTFS_PARTS_JOB
from sealcluster.core.ops import ExchangeParts, FetchParts, File, InstallRootfs, Job, OfferParts, Pieces, PrepareUpdate, PutFiles
from sealcluster.core.plan import Action, ActionType, PhasePlan, Stops
from sealcluster.core.view import ClusterView
from sealcluster.phases.base import Context, Phase
from sealcluster.rules import waits
from sealcluster.rules.distribute_rootfs import (
    EXCHANGE_JOB,
    FETCH_JOB,
    OFFER_JOB,
    PARTS_REPOSITORY,
    PREPARE_JOB,
    common_layers,
    next_rootfs,
    part_digests,
    parts_digest,
    parts_present,
    preparation_job,
    registry_serves,
    rootfs_digest,
    rootfs_ready,
)
from sealcluster.rules.environment import registry_user
from sealcluster.rules.firewall import after_opening
from sealcluster.rules.kubernetes_versions import kubeadm_parts, next_intermediate
from sealcluster.rules.rollout.update_queue import next_in_line
from sealcluster.rules.rootfs_files import rootfs_files

SEND = ActionType("send", "send the root file system", Stops.NOTHING)
FETCH = ActionType("fetch", "download the root file system", Stops.NOTHING)
OFFER = ActionType("offer", "offer the root file system to other hosts", Stops.NOTHING)
EXCHANGE = ActionType("exchange", "download the root file system from other hosts", Stops.NOTHING)
INSTALL = ActionType("install", "install the root file system", Stops.NOTHING)
PREPARE = ActionType("prepare", "download and unpack its next update", Stops.NOTHING)

EXCHANGE_PORT = 5002
"""Hosts offer parts to one another here. Where a firewall closes it, the parts come from the registry. 5001 is the registry's debug port."""
EXCHANGE_MIN_HOSTS = 5
"""So many hosts that lack parts exchange them. For fewer, the registry alone is about as fast."""
OFFER_QUEUE = "offer"


class DistributeRootfs(Phase):
    """Parts by digest, unpacked on the host and completed with the files that are rendered for it."""

    name = "distribute-rootfs"
    title = "distributing the root file system"
    parallel_jobs = frozenset({OFFER_JOB})

    def plan(self, view: ClusterView) -> PhasePlan:
        """Per host: send or download what it lacks, then install."""
        claimed = [host for host in view.desired if host.done(CLAIM_JOB) and view.images_for(host)]
        unfinished = [host for host in claimed if not rootfs_ready(view, host)]
        ring = exchange_ring(view) if unfinished else ()
        places = {name: place for place, name in enumerate(ring)}
        actions = [self._offer(view, ring)] if ring and not _offers(view.hosts[ring[0]]) else []
        for host in unfinished:
            place = places.get(host.name)
            actions.append(self._exchange(view, host, sources(ring, place)) if place else self._action(view, host))
        for host in next_in_line(view)[: EXCHANGE_MIN_HOSTS - 1]:  # more hosts are quicker if they exchange the parts in their turn
            other_parts = not host.done(ROOTFS_PARTS_JOB, parts_digest(view, host))
            if other_parts and not _ended(host, PREPARE_JOB, _preparation(view, host).digest, "done", "failed"):
                actions.append(Action(self.name, PREPARE, host.name, why="it is updated next", job=PREPARE_JOB, housekeeping=True))
        return PhasePlan(after_opening(view, actions), done=len(claimed) - len(unfinished), total=len(view.desired))

    def _action(self, view: ClusterView, host: HostView) -> Action:
        if parts_present(view, host):
            return Action(
                self.name,
                INSTALL,
                host.name,
                why="its content differs from the images",
                waiting_for=_waiting_for_pki(view),
                job=ROOTFS_PARTS_JOB,
            )
        why = "the host lacks parts of the images"
        registry = view.registry
        if registry is None or not self._can_download(view, host, registry):
            return Action(self.name, SEND, host.name, why=why, upload=True)
        offered = registry.done("registry-parts", parts_digest(view, host)) and registry_serves(view, registry)
        return Action(self.name, FETCH, host.name, why=why, waiting_for="" if offered else waits.registry(registry.name), job=FETCH_JOB)

    def _offer(self, view: ClusterView, ring: Sequence[str]) -> Action:
        why = f"{len(ring) - 1} hosts lack it, and download it from here and from one another"
        return Action(self.name, OFFER, ring[0], why=why, waiting_for=_waiting_for_pki(view), parallel=OFFER_QUEUE, job=OFFER_JOB)

    def _exchange(self, view: ClusterView, host: HostView, found: tuple[str, ...]) -> Action:
        more = f" and {len(found) - 3} more" if len(found) > 3 else ""
        why = f"the host lacks parts of the images; it gets them from {', '.join(found[:3])}{more}"
        registry = view.registry
        waiting_for = (
            ""
            if registry is None or _offers(registry)
            else waits.for_step(f"{registry.name} to offer them", self.name, registry.name, OFFER.name)
        )
        return Action(self.name, EXCHANGE, host.name, why=why, waiting_for=waiting_for, job=EXCHANGE_JOB, sources=found)

    def _can_download(self, view: ClusterView, host: HostView, registry: HostView) -> bool:
        return (
            str(view.spec.registry.distribution) == "Sync"
            and host.name != registry.name
            and not view.failing(registry)
            and registry.facts is not None
            and host.facts is not None
            and registry.facts.arch == host.facts.arch
            and self.key(host.name, FETCH) not in view.failures
        )

    async def apply(self, context: Context, view: ClusterView, action: Action) -> None:
        """Bring the parts to the host, or install them and the host's own files."""
        host = view.hosts[action.host]
        if action.type is INSTALL:
            await self._install(context, view, host)
            return
        if action.type is PREPARE:
            await self._prepare(context, view, host)
            return
        if action.type is OFFER:
            offer = replace(_offer_of(view, host), tree=paths.registry_tree(view.name))
            job = Job(OFFER_JOB, parts_digest(view, host), offer, timeout=600)
            await context.executor.run(host.name, job, reason=Reason.DISTRIBUTION_FAILED)
            return
        parts = part_digests(view, host)
        if action.type is EXCHANGE and not view.joined(host):
            parts += common_layers(view, host)
        missing = await context.executor.missing(host.name, parts)
        needed = tuple(p for p in parts if p in missing)
        if action.type is SEND:
            await context.executor.send(host.name, needed, context.progress)
            return
        if action.type is EXCHANGE:
            job = _exchange_job(view, action, await context.executor.pieces(needed))
            await context.executor.run(host.name, job, reason=Reason.DISTRIBUTION_FAILED)
        else:
            await context.executor.run(host.name, _fetch_job(view, host, needed), reason=Reason.REGISTRY_FAILED)

    async def _prepare(self, context: Context, view: ClusterView, host: HostView) -> None:
        job, registry = _preparation(view, host), view.registry
        assert isinstance(job.op, PrepareUpdate)
        missing = tuple(sorted(await context.executor.missing(host.name, job.op.parts)))
        offered = registry is not None and registry.done("registry-parts", parts_digest(view, host)) and registry_serves(view, registry)
        if missing and registry and offered and next_intermediate(view, host) is None and self._can_download(view, host, registry):
            await context.executor.run(host.name, _fetch_job(view, host, missing), reason=Reason.REGISTRY_FAILED)
        else:
            await context.executor.send(host.name, missing, context.progress)
        await context.executor.run(host.name, job, reason=Reason.DISTRIBUTION_FAILED)

    async def _install(self, context: Context, view: ClusterView, host: HostView) -> None:
        root = paths.rootfs(view.name)
        if not host.done(ROOTFS_PARTS_JOB, parts_digest(view, host)):
            keep = len(view.desired) > 1 and any(h.name == host.name for h in view.registry_hosts)  # for the registry to offer them
            op = InstallRootfs(root, part_digests(view, host), keep_parts=keep)
            await context.executor.run(
                host.name, Job(ROOTFS_PARTS_JOB, parts_digest(view, host), op, timeout=900), reason=Reason.DISTRIBUTION_FAILED
            )
        files = tuple(File(f"{root}/{f.path}", f.content, f.mode) for f in rootfs_files(view, host))
        job = Job(ROOTFS_FILES_JOB, rootfs_digest(view, host), PutFiles(files), timeout=120)
        await context.executor.run(host.name, job, reason=Reason.DISTRIBUTION_FAILED)


def _preparation(view: ClusterView, host: HostView) -> Job:
    """The job that unpacks what the host's next step needs: kubeadm of a version on the way, or the root file system."""
    if (image := next_intermediate(view, host)) is not None:
        return preparation_job(PrepareUpdate(paths.KUBEADM_ON_THE_WAY, kubeadm_parts(image), image.version, "control-plane"))
    return preparation_job(next_rootfs(view, host))


def _fetch_job(view: ClusterView, host: HostView, parts: tuple[str, ...]) -> Job:
    assert view.registry is not None
    server = f"{view.registry.node_ip}:{view.spec.registry.port}"
    op = FetchParts(server, PARTS_REPOSITORY, parts, registry_user(view), view.registry_password)
    return Job(FETCH_JOB, parts_digest(view, host), op, timeout=1200)


def _exchange_job(view: ClusterView, action: Action, parts: tuple[Pieces, ...]) -> Job:
    assert view.registry is not None
    host = view.hosts[action.host]
    addresses = tuple(view.hosts[name].node_ip for name in action.sources)
    reserve = "" if view.registry.name in action.sources else view.registry.node_ip
    op = ExchangeParts(_offer_of(view, host), parts, addresses, reserve)
    return Job(EXCHANGE_JOB, parts_digest(view, host), op, timeout=3600)


def exchange_ring(view: ClusterView) -> tuple[str, ...]:
    """The registry host, then the hosts that lack parts and download them from it and from one another. Empty if the registry is to serve them.

    Each host tries this once for the same parts.
    """
    registry = view.registry
    if (
        registry is None
        or not registry.done(CLAIM_JOB)
        or view.failing(registry)
        or not view.images_for(registry)
        or str(view.spec.registry.distribution) != "Sync"
        or EXCHANGE_PORT in (view.spec.registry.port, view.spec.endpoint.port)
        or _ended(registry, OFFER_JOB, parts_digest(view, registry), "failed")
    ):
        return ()
    lacking = [h.name for h in view.desired if h.name != registry.name and _takes_part(view, h, registry)]
    begun = any(view.hosts[name].running(EXCHANGE_JOB, parts_digest(view, registry)) for name in lacking)
    return (registry.name, *lacking) if begun or len(lacking) >= EXCHANGE_MIN_HOSTS else ()


def _takes_part(view: ClusterView, host: HostView, registry: HostView) -> bool:
    if host.facts is None or registry.facts is None or host.facts.arch != registry.facts.arch or view.failing(host):
        return False
    tried = _ended(host, EXCHANGE_JOB, parts_digest(view, host), "done", "failed")
    return bool(view.images_for(host)) and not tried and not parts_present(view, host)


def _ended(host: HostView, step: str, identity: str, *states: str) -> bool:
    entry = host.facts.journal.get(step) if host.facts is not None else None
    return entry is not None and entry.digest == identity and entry.state in states


def sources(ring: Sequence[str], place: int) -> tuple[str, ...]:
    """The hosts 1, 2, 4, 8, … places before this one. So a host serves as few others as it has sources, and pieces reach all hosts in few steps."""
    return tuple(ring[place - (1 << power)] for power in range((len(ring) - 1).bit_length()))


def _offer_of(view: ClusterView, host: HostView) -> OfferParts:
    # Hosts send the token to one another. It tells nothing about the registry's password.
    return OfferParts(host.node_ip, EXCHANGE_PORT, token=digest("exchange-parts", view.registry_password))


def _offers(host: HostView) -> bool:
    return host.facts is not None and EXCHANGE_PORT in host.facts.listening


def _waiting_for_pki(view: ClusterView) -> str:
    return "" if view.pki is not None else "the certificate authorities and the registry's password"
