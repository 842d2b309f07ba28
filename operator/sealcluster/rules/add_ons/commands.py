"""The commands of an image, and the digests that tell whether they have run with today's inputs."""

from dataclasses import replace

from sealcluster.core.digest import digest, digest_items
from sealcluster.core.host_view import HostView
from sealcluster.core.images.resolved import ImageInfo
from sealcluster.core.safety.permits import Input
from sealcluster.core.view import ClusterView
from sealcluster.render.variables import expand
from sealcluster.rules.add_ons.configs import NO_CONFIGS, configs_digest, configs_of
from sealcluster.rules.hosts.environment import entry_env, host_env


def job_name(image: ImageInfo) -> str:
    """Return the journal step in which a host runs the image's commands."""
    return f"guest-{image.name}"


def commands(view: ClusterView, image: ImageInfo, env: dict[str, str]) -> tuple[str, ...]:
    """Return the image's commands with their variables expanded."""
    return tuple(expand(command, env) for command in raw_commands(view, image))


def raw_commands(view: ClusterView, image: ImageInfo) -> tuple[str, ...]:
    """Return the image's ENTRYPOINT and CMD as they are written. The spec's `args` take the place of CMD."""
    entry = view.spec.image(image.name)
    if entry is None or entry.args is None:
        return image.commands
    return (*image.commands[: image.entrypoint], *entry.args)


def host_commands_digest(view: ClusterView, host: HostView, image: ImageInfo) -> str:
    """Return the digest of the job that runs the commands of a rootfs or patch image on this host."""
    return digest(image.digest, *commands(view, image, host_env(view, host)))


def application_digest(view: ClusterView, image: ImageInfo) -> str:
    """Return the digest of an application's image, its commands, and the env that the spec gives it.

    If it changes, the commands run again.
    """
    env = {**entry_env(view, image), **view.spec.env}
    return digest(image.digest, *raw_commands(view, image), digest_items(env.items()))


def job_digest(view: ClusterView, image: ImageInfo) -> str:
    """Return the digest of the job that runs an application's commands.

    Without configs, it is the digest that earlier releases used.
    """
    identity = application_digest(view, image)
    configs = configs_digest(view, image)
    return identity if configs == NO_CONFIGS else digest(identity, configs)


def digests_of_all_architectures(view: ClusterView, image: ImageInfo) -> set[str]:
    """Return the application's digest for each architecture, because its commands may have run on any of them."""
    image_digests = [image.digest]
    record = view.state.images.get(image.name)
    if record is not None and record.ref == image.ref:
        image_digests.extend(record.digests.values())
    return {application_digest(view, replace(image, digest=known)) for known in image_digests}


def lacks_referenced_configs(view: ClusterView) -> bool:
    """Return True while a Secret or ConfigMap that the spec refers to cannot be read."""
    return any(problem.missing is Input.HOST_FILES for problem in view.problems)


def has_successful_record(view: ClusterView, image: ImageInfo) -> bool:
    """Return True if the state record says that this image's commands have succeeded, with whichever configs."""
    record = view.state.guests.get(image.name)
    if record is None or record.rc != 0:
        return False
    return record.digest in digests_of_all_architectures(view, image)


def commands_succeeded(view: ClusterView, image: ImageInfo) -> bool:
    """Return True if the application's commands have succeeded, and its configs are not known to have changed since."""
    if not has_successful_record(view, image):
        return False
    has_same_configs = view.state.guests[image.name].configs in ("", configs_digest(view, image))
    return has_same_configs or lacks_referenced_configs(view)


def must_record_configs(view: ClusterView, image: ImageInfo) -> bool:
    """Return True if the application's record has no digest of its configs, and one refers to a Secret or ConfigMap.

    Earlier releases did not store the digest. Without it, a change of the referenced text would go unnoticed.
    """
    if view.state.guests[image.name].configs:
        return False
    return any(config.data_from for config in configs_of(view, image))
