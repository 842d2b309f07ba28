"""Install the cluster's registry on the registry hosts, then fill it. `Sync` sends only missing blobs, `Copy` sends all.

The registry serves before it is full, so that other hosts download their parts while the blobs arrive.

Copies of it are housekeeping. Their hosts download the content from a registry that has it, and listen only once they have all of it: until
then, clients go on to the next address.
"""

from __future__ import annotations

from collections.abc import Iterator, Mapping

from sealcluster.api.conditions import ConditionType, Reason
from sealcluster.core import paths
from sealcluster.core.conditions import ConditionValue
from sealcluster.core.digest import digest
from sealcluster.core.host_view import HostView
from sealcluster.core.images import VERSION, image_set
from sealcluster.core.journal_steps import CLAIM_JOB
from sealcluster.core.ops import CommitRegistry, FetchParts, Job, PrepareRegistry, RunScript
from sealcluster.core.plan import Action, ActionType, PhasePlan, Problem, Stops
from sealcluster.core.view import ClusterView
from sealcluster.phases.base import Context, Phase
from sealcluster.render.htpasswd import htpasswd
from sealcluster.rules import waits
from sealcluster.rules.distribute_registry import COPY_JOB, PARTS_JOB, REGISTRY_JOB, TREE_JOB, tree_ready
from sealcluster.rules.distribute_rootfs import PARTS_REPOSITORY, common_layers, parts_digest, parts_present, registry_serves, rootfs_ready
from sealcluster.rules.environment import host_env, registry_user
from sealcluster.rules.host_removal import PATIENCE
from sealcluster.rules.names import running_job
from sealcluster.rules.pull_container_images import pulled

SEND = ActionType("send", "send images", Stops.NOTHING)
START = ActionType("start", "start the registry", Stops.NOTHING)
OFFER = ActionType("offer", "offer the root file system to other hosts", Stops.NOTHING)
SYNC = ActionType("sync", "fill the registry", Stops.NOTHING)
COPY = ActionType("copy", "download a copy of the registry", Stops.NOTHING)
COMMIT = ActionType("commit", "fill its copy of the registry", Stops.NOTHING)
UPLOAD_QUEUE = "upload"
COPY_QUEUE = "registry-copy"


class DistributeRegistry(Phase):
    """The registry that all hosts pull container images from."""

    name = "distribute-registry"
    title = "filling the registry"
    milestone = True
    stall_reason = Reason.REGISTRY_FAILED
    background_jobs = frozenset({COPY_JOB})

    def plan(self, view: ClusterView) -> PhasePlan:
        """Per registry host: start it, offer the root file system's parts, fill it."""
        actions = []
        done = 0
        for host in view.registry_hosts:
            if not host.done(CLAIM_JOB) or not view.desired_images(host):
                continue
            outdated = not view.images_for(host)  # it serves with its old files, and gets the new images before any host is updated
            if self._send_early(view, host):
                actions.append(Action(self.name, SEND, host.name, why="the registry will need them", parallel=UPLOAD_QUEUE, upload=True))
            if not outdated and not rootfs_ready(view, host):
                actions.append(Action(self.name, START, host.name, why="it does not serve", waiting_for=waits.ITS_ROOTFS))
            elif not host.done(REGISTRY_JOB, None if outdated else _registry_digest(view, host)):
                actions.append(Action(self.name, START, host.name, why="it does not serve", job=REGISTRY_JOB))
            elif not host.done(PARTS_JOB, parts_digest(view, host)) and len(view.desired) > 1:
                waiting_for = "" if registry_serves(view, host) else waits.for_health("the registry to answer", host.name)
                actions.append(
                    Action(self.name, OFFER, host.name, why="they download it from here", waiting_for=waiting_for, watch=(host.name,))
                )
            elif not tree_ready(view, host):
                waiting_for = waits.for_time("the images that are being sent") if f"{host.name}/{UPLOAD_QUEUE}" in view.running else ""
                if view.unresolved_architecture:
                    waiting_for = waits.for_step(f"the images for {view.unresolved_architecture}", "pull-images")
                actions.append(
                    Action(self.name, SYNC, host.name, why="it lacks images", waiting_for=waiting_for, upload=True, job=TREE_JOB)
                )
            else:
                done += 1
        return PhasePlan((*actions, *_copies(view)), self._down(view), done=done, total=len(view.registry_hosts))

    def _down(self, view: ClusterView) -> tuple[Problem, ...]:
        """The problem of hosts that wait for a registry host that is down. Without the role `registry`, the registry moves by itself."""
        hosts = (*view.registry_hosts, *view.registry_copies)
        down = bool(hosts) and all("registry" in h.roles and h.failures >= PATIENCE and view.down(h) for h in hosts)
        if not down or all(view.joined(h) for h in view.desired):
            return ()
        text = f"hosts cannot join while {hosts[0].name} is down: it serves the cluster's registry"
        remedy = f"bring {hosts[0].name} back, or move the role registry to another host in spec.hosts"
        return (Problem(Reason.REGISTRY_FAILED, text, hosts[0].name, self.name, remedy),)

    @staticmethod
    def _send_early(view: ClusterView, host: HostView) -> bool:
        """True while blobs can be sent beside the host's set-up: it has its parts, and its registry was never filled."""
        if host.facts is None or TREE_JOB in host.facts.journal or TREE_JOB in host.facts.jobs:
            return False
        blobs = {b.digest for b in view.registry_tree.blobs}
        return parts_present(view, host) and not blobs <= host.facts.parts

    async def apply(self, context: Context, view: ClusterView, action: Action) -> None:
        """Send, start, offer, copy or fill."""
        host = view.hosts[action.host]
        if action.type is SEND:
            blobs = [*common_layers(view, host), *(b.digest for b in view.registry_tree.blobs)]  # other hosts may wait for the first ones
            missing = await context.executor.missing(host.name, blobs)
            await context.executor.send(host.name, [b for b in blobs if b in missing], context.progress)
        elif action.type is START:
            await self._start(context, view, host)
        elif action.type is OFFER:
            parts = tuple(p.digest for i in image_set(view.desired_images(host)) for p in i.parts)
            missing = await context.executor.missing(host.name, parts, paths.registry_tree(view.name))
            await context.executor.send(host.name, sorted(missing), context.progress)
            op = CommitRegistry(paths.registry_tree(view.name), (), (), parts, PARTS_REPOSITORY)
            await context.executor.run(host.name, Job(PARTS_JOB, parts_digest(view, host), op), reason=Reason.REGISTRY_FAILED)
        elif action.type in (COPY, COMMIT):
            await self._copy(context, view, host, commit=action.type is COMMIT)
        else:
            await self._fill(context, view, host)

    async def _start(self, context: Context, view: ClusterView, host: HostView) -> None:
        env = host_env(view, host)
        root = paths.rootfs(view.name)
        prepare = PrepareRegistry(
            data=env.get("registryData", "/var/lib/registry"),
            tree=paths.registry_tree(view.name),
            htpasswd_path=f"{root}/etc/registry_htpasswd",
            htpasswd=htpasswd(registry_user(view), view.registry_password),
            former_htpasswd=f"{env.get('registryConfig', '/etc/registry')}/registry_htpasswd" if view.state.adopted else "",
        )
        identity = _registry_digest(view, host)
        if not running_job(host, REGISTRY_JOB):  # an earlier operator's script still runs: wait for it, and change nothing beneath it
            await context.executor.run(host.name, Job("registry-prepare", identity, prepare), reason=Reason.REGISTRY_FAILED)
        script = RunScript(f"{root}/scripts", _script(view, host), env, unit="registry")
        await context.executor.run(host.name, Job(REGISTRY_JOB, identity, script, timeout=300), reason=Reason.REGISTRY_FAILED)

    async def _fill(self, context: Context, view: ClusterView, host: HostView) -> None:
        tree = view.registry_tree
        root = paths.registry_tree(view.name)
        blobs = tuple(b.digest for b in tree.blobs)
        identity = digest(tree.digest_source)
        if host.running(TREE_JOB, identity):
            missing = frozenset[str]()  # the running job moves them
        elif str(view.spec.registry.distribution) == "Sync":
            missing = await context.executor.missing(host.name, blobs, root)
        else:
            missing = frozenset(blobs)
        await context.executor.send(host.name, [b for b in blobs if b in missing], context.progress)
        await context.executor.run(host.name, _commit_job(view, blobs), reason=Reason.REGISTRY_FAILED)

    async def _copy(self, context: Context, view: ClusterView, host: HostView, *, commit: bool) -> None:
        """Downloads what the host lacks. The commit looks again, because a boot may have cost the store some of it."""
        places, identity = view.registry_tree.places(), digest(view.registry_tree.digest_source)
        missing = tuple(sorted(await context.executor.missing(host.name, tuple(places), paths.registry_tree(view.name))))
        if not commit or (missing and not host.running(TREE_JOB, identity)):
            server = f"{_complete(view)[0].node_ip}:{view.spec.registry.port}"
            op = FetchParts(server, "", missing, registry_user(view), view.registry_password, tuple(places[blob] for blob in missing))
            await context.executor.run(host.name, Job(COPY_JOB, identity, op, timeout=3600), reason=Reason.REGISTRY_FAILED)
        if commit:
            await context.executor.run(host.name, _commit_job(view, tuple(places)), reason=Reason.REGISTRY_FAILED)

    def conditions(self, view: ClusterView, plan: PhasePlan) -> Mapping[ConditionType, ConditionValue]:
        """Whether a registry serves all images."""
        return {ConditionType.REGISTRY_AVAILABLE: _availability(view, plan)}


def _availability(view: ClusterView, plan: PhasePlan) -> ConditionValue:
    hosts, complete = (*view.registry_hosts, *view.registry_copies), _complete(view)
    serving = [h.name for h in complete]
    lacks = "; ".join(_lack(view, h) for h in hosts if h.name not in serving)
    if complete:
        return ConditionValue.true(message="; ".join(filter(None, (f"served by {', '.join(serving)}", lacks))))
    silent = [h for h in hosts if h.error is not None]
    if not view.initialized or not (silent or any(tree_ready(view, h) for h in hosts)):
        return ConditionValue.false(Reason.PROVISIONING, f"the registry is not filled yet ({plan.done}/{plan.total})")
    if any((node := view.node(h)) and node.ready for h in silent):
        return ConditionValue.unknown(message=f"the registry cannot be observed: {lacks}")
    return ConditionValue.false(Reason.REGISTRY_FAILED, f"no host is known to serve the registry: {lacks}")


def _lack(view: ClusterView, host: HostView) -> str:
    """Says why the host does not serve all images."""
    if host.facts is None:
        return f"{host.name} does not answer"
    if tree_ready(view, host) and host.done(REGISTRY_JOB):
        return f"the registry on {host.name} does not listen"
    return f"the registry on {host.name} is not filled yet"


def _complete(view: ClusterView) -> list[HostView]:
    """Returns the hosts that serve all images now."""
    return [h for h in (*view.registry_hosts, *view.registry_copies) if registry_serves(view, h) and tree_ready(view, h)]


def copying(view: ClusterView) -> bool:
    """Tells whether a copy of the registry is being made and has not failed. A command waits for it: nothing runs after it."""
    return not view.spec.paused and any(action.key not in view.failures for action in _copies(view))


def _copies(view: ClusterView) -> Iterator[Action]:
    """Yields the next step of each copy. A host first pulls its own images, and the one that joins next only downloads."""
    hosts = [h for h in view.registry_copies if h.facts is not None and not h.maintenance and not h.foreign and view.desired_images(h)]
    if not hosts:
        return
    joins_next = next((h.name for h in view.control_plane if view.initialized and not view.joined(h)), "")
    sources = _complete(view)
    for host in hosts:
        action = _next_step(view, host, sources) if view.joined(host) or pulled(view, host) else None
        if action is not None and (action.type is COPY or host.name != joins_next):
            yield action


def _next_step(view: ClusterView, host: HostView, sources: list[HostView]) -> Action | None:
    name, outdated = DistributeRegistry.name, not view.images_for(host)
    if not tree_ready(view, host):
        why = "pulls must go on without the other registry hosts"
        if not sources:
            return None
        if host.done(COPY_JOB, digest(view.registry_tree.digest_source)):
            return Action(name, COMMIT, host.name, why=why, job=TREE_JOB, housekeeping=True)
        return Action(name, COPY, host.name, why=why, job=COPY_JOB, parallel=COPY_QUEUE, sources=(sources[0].name,), housekeeping=True)
    has_files = outdated or rootfs_ready(view, host)
    if not has_files or host.done(REGISTRY_JOB, None if outdated else _registry_digest(view, host)):
        return None
    # The restart with new files belongs to the host's update.
    return Action(name, START, host.name, why="it does not serve", job=REGISTRY_JOB, housekeeping=not host.done(REGISTRY_JOB))


def _commit_job(view: ClusterView, blobs: tuple[str, ...]) -> Job:
    tree, root = view.registry_tree, paths.registry_tree(view.name)
    op = CommitRegistry(root, blobs, tree.links, indexes=tree.indexes, versions=_links_of_versions(view), running=_running_versions(view))
    return Job(TREE_JOB, digest(tree.digest_source), op)


def _links_of_versions(view: ClusterView) -> tuple[tuple[str, tuple[str, ...]], ...]:
    """By Kubernetes version: the links that only its root file system image brings."""
    images = [image for several in (*view.images.values(), *view.intermediate.values()) for image in several]
    others = {path for image in images if image.type != "rootfs" for path, _ in image.registry.links}
    found: dict[str, set[str]] = {}
    for image in images:
        if image.type == "rootfs" and (version := VERSION.search(image.version)):
            found.setdefault(version.group(), set()).update(path for path, _ in image.registry.links if path not in others)
    return tuple((version, tuple(sorted(paths))) for version, paths in sorted(found.items()))


def _running_versions(view: ClusterView) -> tuple[str, ...]:
    """Versions whose container images some host may still pull; empty while a host's is unknown."""
    joined = [h for h in view.hosts.values() if view.joined(h)]
    nodes = [view.node(h) for h in joined]
    if not joined or any(h.facts is None for h in joined) or any(node is None for node in nodes):
        return ()
    texts = [view.state.version, *(view.version_of(h) for h in joined), *(node.version for node in nodes if node is not None)]
    return tuple(sorted({found.group() for text in texts if (found := VERSION.search(text))}))


def _script(view: ClusterView, host: HostView) -> str:
    return view.updates.revision(host).scripts.get("init-registry", "init-registry.sh")


def _registry_digest(view: ClusterView, host: HostView) -> str:
    env = host_env(view, host)
    identity = [i.digest for i in image_set(view.images_for(host)) if i.type == "rootfs"]
    keys = ("registryData", "registryConfig", "registryDomain", "registryPort", "registryPassword")
    return digest(*identity, _script(view, host), *(env.get(k, "") for k in keys))
