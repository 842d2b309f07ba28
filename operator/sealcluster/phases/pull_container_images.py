"""Pull the container images that a host's role needs, while other hosts initialise or join. No join waits for a pull that keeps failing."""

from __future__ import annotations

from dataclasses import replace

from sealcluster.core.ops import Job
from sealcluster.core.plan import Action, PhasePlan
from sealcluster.core.view import ClusterView
from sealcluster.phases.base import Context, Phase
from sealcluster.rules.bootstrap import bootstrapped
from sealcluster.rules.distribute_rootfs import EXCHANGE_JOB, common_layers, rootfs_ready
from sealcluster.rules.names import PULL_CONTAINER_IMAGES
from sealcluster.rules.pull_container_images import PULL, PULL_JOB, pull_digest, pull_op, pulled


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
            if pulled(view, host) if updating else host.done(PULL_JOB) or view.joined(host):
                done += 1
            else:
                actions.append(Action(self.name, PULL, host.name, "the host lacks them", job=PULL_JOB))
        return PhasePlan(tuple(actions), done=done, total=len(view.desired))

    async def apply(self, context: Context, view: ClusterView, action: Action) -> None:
        """One job per host."""
        host = view.hosts[action.host]
        op = pull_op(view, host)
        if host.facts is not None and EXCHANGE_JOB in host.facts.journal and not view.joined(host):
            registry = f"{view.spec.registry.domain}:{view.spec.registry.port}"
            images = filter(view.is_pod_network, view.images_for(host))
            network = (f"{registry}/{name}:{tag}" for image in images for name, tag in image.registry.tags())
            op = replace(op, layers=common_layers(view, host), optional=tuple(network))
        await context.executor.run(host.name, Job(PULL_JOB, pull_digest(view, host), op, timeout=1200), reason="ContainerImagePullFailed")
