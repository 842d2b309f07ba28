"""Pull the container images that a host's role needs, while other hosts initialise or join. No join waits for a pull that keeps failing."""

from __future__ import annotations

from collections.abc import Iterator
from dataclasses import replace

from sealcluster.api.conditions import Reason
from sealcluster.core.digest import digest_items
from sealcluster.core.ops import Job, RefreshImages
from sealcluster.core.plan import Action, ActionType, PhasePlan, Stops
from sealcluster.core.view import ClusterView
from sealcluster.phases.base import Context, Phase
from sealcluster.rules import waits
from sealcluster.rules.bootstrap import bootstrapped
from sealcluster.rules.distribute_registry import tree_ready
from sealcluster.rules.distribute_rootfs import EXCHANGE_JOB, common_layers, rootfs_ready
from sealcluster.rules.hosts_file import hosts_file_written
from sealcluster.rules.names import PULL_CONTAINER_IMAGES
from sealcluster.rules.pull_container_images import PULL, PULL_JOB, pull_digest, pull_op, pulled

REFRESH = ActionType("refresh", "pull changed container images again", Stops.NOTHING)
REFRESH_JOB = "refresh-images"


class PullContainerImages(Phase):
    """Images come from the cluster's registry, except for layers that a host has got from other hosts."""

    name = PULL_CONTAINER_IMAGES
    title = "pulling container images"

    def plan(self, view: ClusterView) -> PhasePlan:
        """Hosts that have a container runtime and have not joined yet, and hosts that are being updated."""
        actions = []
        done = 0
        for host in view.desired:
            updating = host.name in view.updates.updating
            if not (rootfs_ready(view, host) if updating else bootstrapped(view, host)):
                continue
            if (view.joined(host) and not updating) or pulled(view, host):
                done += 1
            else:
                actions.append(Action(self.name, PULL, host.name, why="the host lacks them", job=PULL_JOB))
        return PhasePlan((*actions, *self._refreshes(view)), done=done, total=len(view.desired))

    def _refreshes(self, view: ClusterView) -> Iterator[Action]:
        moved = _moved_tags(view)
        identity = digest_items(moved.items()) if moved else ""
        for host in view.desired if moved else ():
            has_images = host.facts is not None and (view.joined(host) or pulled(view, host))
            if has_images and not host.maintenance and not host.done(REFRESH_JOB, identity):
                waiting_for = "" if hosts_file_written(view, host) else waits.ITS_HOSTS_FILE
                yield Action(
                    self.name, REFRESH, host.name, why="their tags name other images now", waiting_for=waiting_for, job=REFRESH_JOB
                )

    async def apply(self, context: Context, view: ClusterView, action: Action) -> None:
        """One job per host."""
        host = view.hosts[action.host]
        registry = f"{view.spec.registry.domain}:{view.spec.registry.port}"
        if action.type is REFRESH:
            moved = _moved_tags(view)
            job = Job(REFRESH_JOB, digest_items(moved.items()), RefreshImages(registry, tuple(moved)), timeout=1200)
            await context.executor.run(host.name, job, reason=Reason.CONTAINER_IMAGE_PULL_FAILED)
            return
        op = pull_op(view, host)
        if not view.initialized and view.init_host is not None and view.init_host.name == host.name:
            op = replace(op, role="first")  # it pulls the add-ons while it waits for its control plane
        if host.facts is not None and EXCHANGE_JOB in host.facts.journal and not view.joined(host):
            images = filter(view.is_pod_network, view.images_for(host))
            network = (f"{registry}/{name}:{tag}" for image in images for name, tag in image.registry.tags())
            op = replace(op, layers=common_layers(view, host), optional=tuple(network))
        await context.executor.run(
            host.name, Job(PULL_JOB, pull_digest(view, host), op, timeout=1200), reason=Reason.CONTAINER_IMAGE_PULL_FAILED
        )


def _moved_tags(view: ClusterView) -> dict[str, str]:
    """Tags of application and patch images that have named other container images before, with their digests.

    Those of the rootfs image are left out: each host pulls them in its own update.
    """
    registry = view.registry
    if registry is None or registry.facts is None or not registry.facts.moved_tags or not tree_ready(view, registry):
        return {}
    images = (image for several in view.images.values() for image in several if image.type != "rootfs")
    tags = {f"{name}:{tag}" for image in images for name, tag in image.registry.tags()}
    return {tag: target for tag, target in sorted(registry.facts.moved_tags.items()) if tag in tags}
