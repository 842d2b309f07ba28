"""Keep containerd's settings of registries on every host as `spec.registries` has them."""

import hashlib

from sealcluster.api.conditions import Reason
from sealcluster.api.registries import RegistryAccess
from sealcluster.core.builtin import inputs_of
from sealcluster.core.errors import invalid_spec
from sealcluster.core.host_view import HostView
from sealcluster.core.ops import File, Job, WriteRegistries
from sealcluster.core.permits import UPKEEP, Input
from sealcluster.core.plan import Action, ActionType, PhasePlan, Stops
from sealcluster.core.view import ClusterView
from sealcluster.phases.base import Context, Phase
from sealcluster.render.registries import FOLDER, Server, registry_files
from sealcluster.rules.bootstrap import bootstrapped
from sealcluster.rules.environment import registry_user
from sealcluster.rules.rootfs_files import files_digest

WRITE = ActionType("write", "write the settings of registries", Stops.NOTHING)
REGISTRIES_JOB = "registries"


class Registries(Phase):
    """The phase that writes containerd's settings of registries.

    containerd reads these files at each pull, so all hosts get a change at once.
    """

    name = "registries"
    title = "configuring registries"
    permit = UPKEEP

    def plan(self, view: ClusterView) -> PhasePlan:
        """Plan to write the files on each host that has our container runtime and other files than the spec's."""
        if not view.images or not view.registry_password:
            return PhasePlan()
        if any(problem.missing is Input.REGISTRY_FILES for problem in view.problems):
            return PhasePlan()
        wanted = {file.path: hashlib.sha256(file.content).hexdigest() for file in _wanted_files(view)}
        actions = []
        total = 0
        for host in view.desired:
            if host.foreign or host.facts is None:
                continue
            present = _written_files(host)
            if not wanted and not present:
                continue
            has_container_runtime = view.joined(host) or bootstrapped(view, host)
            if not has_container_runtime:
                continue
            total += 1
            if present != wanted:
                why = "they differ from spec.registries"
                actions.append(Action(self.name, WRITE, host.name, why=why, job=REGISTRIES_JOB))
        return PhasePlan(tuple(actions), done=total - len(actions), total=total)

    async def apply(self, context: Context, view: ClusterView, action: Action) -> None:
        """Write the files, and remove those of registries that have left the spec."""
        files = _wanted_files(view)
        obsolete = _written_files(view.hosts[action.host]).keys() - {file.path for file in files}
        job = Job(REGISTRIES_JOB, files_digest(files), WriteRegistries(files, tuple(sorted(obsolete))), timeout=120)
        await context.executor.run(action.host, job, reason=Reason.HOST_CHANGE_FAILED, ends_action=True)


def _written_files(host: HostView) -> dict[str, str | None]:
    """Return the digests of the files that this phase has written on the host, by path."""
    files = host.facts.files if host.facts is not None else {}
    return {path: file.actual for path, file in files.items() if file.recorded and path.startswith(f"{FOLDER}/")}


def _wanted_files(view: ClusterView) -> tuple[File, ...]:
    """Return containerd's files for `spec.registries`.

    For each registry, hosts ask the cluster's registry if it may have the images, then the registry's mirrors, and
    then the registry itself.
    """
    cluster_url = f"http://{view.spec.registry.server}"
    cluster_registry = Server(cluster_url, (registry_user(view), view.registry_password))
    texts: dict[str, str] = {}
    for registry in view.spec.registries or ():
        domain = "registry-1.docker.io" if registry.name == "docker.io" else registry.name
        scheme = "http" if registry.plain_http else "https"
        origin = _server(view, f"{scheme}://{domain}", registry)
        mirrors = [cluster_registry] if _cluster_has_images_of(view, registry.name) else []
        mirrors += [_server(view, mirror.url, mirror) for mirror in registry.mirrors]
        texts |= registry_files(registry.name, origin, mirrors)
    return tuple(File(path, text.encode()) for path, text in sorted(texts.items()))


def _cluster_has_images_of(view: ClusterView, registry: str) -> bool:
    """Return True if the cluster's registry may have container images of this registry.

    Otherwise hosts do not ask it: containerd would report its "not found" in place of a failed connection or login.
    """
    if view.unknown_installation:
        return True
    for image in view.any_images:
        origins = {item.source.partition("/")[0] for item in inputs_of(image)}
        has_unknown_origins = not origins and bool(image.registry.blobs)
        if has_unknown_origins or registry in origins:
            return True
    return False


def _server(view: ClusterView, url: str, access: RegistryAccess) -> Server:
    """Return a registry server with the CA certificate and the login from its referenced Secrets and ConfigMaps.

    Raises TerminalError if `caFrom` holds no certificate.
    """
    authority = ""
    if access.ca_from is not None:
        authority = view.config_texts[access.ca_from.place]
        if "-----BEGIN CERTIFICATE-----" not in authority:
            kind, name, key = access.ca_from.place
            raise invalid_spec(
                f"reading caFrom of {url} in spec.registries: the key {key} of {kind} {name} has no certificate",
                "put the CA certificate there, as PEM",
            )
    if not access.login_places:
        return Server(url, None, authority)
    user, password = (view.config_texts[place].strip("\r\n") for place in access.login_places)
    return Server(url, (user, password), authority)
