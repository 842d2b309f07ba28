"""Pull the container images that a host's role needs, while other hosts initialise or join. No join waits for a pull that keeps failing."""

from __future__ import annotations

from dataclasses import replace

from sealcluster.core import paths
from sealcluster.core.digest import digest
from sealcluster.core.ops import Job, PullImages
from sealcluster.core.plan import Action, ActionType, PhasePlan
from sealcluster.core.view import ClusterView, HostView
from sealcluster.phases.base import Context, Phase, digest_role
from sealcluster.phases.bootstrap import bootstrapped
from sealcluster.phases.distribute_rootfs import EXCHANGE_JOB, common_layers, rootfs_ready
from sealcluster.phases.load_balancer import EXTERNAL, balancer_image

PULL = ActionType("pull", "pull container images")
PULL_JOB = "pull"


class PullContainerImages(Phase):
    """Images come from the cluster's registry, except for layers that a host has got from other hosts."""

    name = "pull-container-images"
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
        op = _pull(view, host)
        if host.facts is not None and EXCHANGE_JOB in host.facts.journal and not view.joined(host):
            registry = f"{view.spec.registry.domain}:{view.spec.registry.port}"
            images = filter(view.is_pod_network, view.images_for(host))
            network = (f"{registry}/{name}:{tag}" for image in images for name, tag in image.registry.tags())
            op = replace(op, layers=common_layers(view, host), optional=tuple(network))
        await context.executor.run(host.name, Job(PULL_JOB, _digest(view, host), op, timeout=1200), reason="ContainerImagePullFailed")


def _pull(view: ClusterView, host: HostView) -> PullImages:
    own_balancer = not host.is_control_plane and str(view.spec.endpoint.load_balancer) != EXTERNAL
    extra = (balancer_image(view, host),) if own_balancer else ()
    return PullImages(paths.rootfs(view.name), view.version, "control-plane" if host.is_control_plane else "worker", extra)


def _digest(view: ClusterView, host: HostView) -> str:
    return digest(view.version, digest_role(host), *_pull(view, host).images)


def pulled(view: ClusterView, host: HostView) -> bool:
    """True if the host has the container images of the spec's Kubernetes version."""
    return host.done(PULL_JOB, _digest(view, host))


def pulled_or_failed(view: ClusterView, host: HostView) -> bool:
    """True if the host has its images, or failed to pull them: kubeadm then pulls what is missing."""
    return host.done(PULL_JOB) or PullContainerImages.key(host.name, PULL) in view.failures
