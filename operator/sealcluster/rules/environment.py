"""Environment variables for an image's templates, scripts and commands.

Later sources win: image, the image's `env` in the spec, the cluster's `env`, the host's `env`, and the variables that we set.
"""

from __future__ import annotations

from sealcluster.api.roles import SEALOS_ROLES
from sealcluster.core.host_view import HostView
from sealcluster.core.images import ImageInfo, image_set
from sealcluster.core.view import ClusterView

RESERVED_PREFIX = "SEALOS_SYS_"
"""Prefix of variables that only images and we set. Values in the cluster's and the hosts' `env` are ignored."""


def registry_user(view: ClusterView) -> str:
    """Our user of the cluster's registry. In an adopted cluster, sealos' hosts go on as admin, with another password."""
    return "sealcluster" if view.state.adopted else "admin"


def host_env(view: ClusterView, host: HostView) -> dict[str, str]:
    """Variables for the templates and scripts of rootfs and patch images on this host."""
    env: dict[str, str] = {}
    for image in image_set(view.desired_images(host)):
        env.update(_image_env(view, image))
    return {**env, **_user_env(view, host), **_system_env(view, host)}


def application_env(view: ClusterView, host: HostView, image: ImageInfo) -> dict[str, str]:
    """Variables for the templates and commands of an application image on the host that runs them.

    The cluster's networks replace an image's defaults, but not what the spec sets: older specs pass these names themselves.
    """
    spec = view.spec.image(image.name)
    return {**image.env, **network_env(view), **(spec.env if spec else {}), **_user_env(view, host), **_system_env(view, host)}


def add_on_env(view: ClusterView, image: ImageInfo) -> dict[str, str]:
    """Variables for the templates of an add-on. They are those of an application, without what depends on a host."""
    spec = view.spec.image(image.name)
    own = {name: value for name, value in view.spec.env.items() if not name.startswith(RESERVED_PREFIX)}
    return {**image.env, **network_env(view), **(spec.env if spec else {}), **own, **_cluster_env(view)}


def network_env(view: ClusterView) -> dict[str, str]:
    """The cluster's networks and the address of its API. They are part of no digest, so that clusters of earlier releases stay as they are."""
    network, endpoint = view.spec.network, view.spec.endpoint
    return {
        **network.subnets,
        "dnsDomain": str(network.dns_domain),
        "apiServerHost": str(endpoint.domain),
        "apiServerPort": str(endpoint.port),
    }


def _image_env(view: ClusterView, image: ImageInfo) -> dict[str, str]:
    spec = view.spec.image(image.name)
    return {**image.env, **(spec.env if spec else {})}


def _user_env(view: ClusterView, host: HostView) -> dict[str, str]:
    env = {**view.spec.env, **(host.spec.env if host.spec else {})}
    return {k: v for k, v in env.items() if not k.startswith(RESERVED_PREFIX)}


def _system_env(view: ClusterView, host: HostView) -> dict[str, str]:
    return {"SEALOS_SYS_RUN_MODE": ",".join(SEALOS_ROLES[role] for role in host.roles), **_cluster_env(view)}


def _cluster_env(view: ClusterView) -> dict[str, str]:
    env = {
        "SEALOS_SYS_KUBE_VERSION": view.version,
        "registryDomain": str(view.spec.registry.domain),
        "registryPort": str(view.spec.registry.port),
        "registryUsername": registry_user(view),
        "defaultVIP": str(view.spec.endpoint.vip),
    }
    if view.registry_password:
        env["registryPassword"] = view.registry_password
    return env
