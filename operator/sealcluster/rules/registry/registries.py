"""containerd's files for `spec.registries`, and whether a host has them."""

import hashlib

from sealcluster.api.registries import RegistryAccess
from sealcluster.core.errors import TerminalError, invalid_spec
from sealcluster.core.host_view import HostView
from sealcluster.core.images.builtin import inputs_of
from sealcluster.core.ops import File
from sealcluster.core.reuse import reusable
from sealcluster.core.safety.permits import Input
from sealcluster.core.view import ClusterView
from sealcluster.pki.registry import PullKeys
from sealcluster.render.registries import FOLDER, Server, registry_files
from sealcluster.rules.hosts.environment import registry_user
from sealcluster.rules.names import digest_of
from sealcluster.rules.registry.registry_tls import keys_in_use


def settings_known(view: ClusterView) -> bool:
    """Return True if everything that the files are made from can be read."""
    return bool(view.images) and _has_logins(view)


def _has_logins(view: ClusterView) -> bool:
    return bool(view.registry_password) and not any(problem.missing is Input.REGISTRY_FILES for problem in view.problems)


def lost_files(view: ClusterView, host: HostView) -> tuple[File, ...]:
    """Return the missing and changed files as the host had them, while the images cannot be had.

    Only the images tell whether hosts ask the cluster's registry first. The digest that the host has recorded shows which form it had.
    """
    files = host.facts.files if host.facts is not None else {}
    lost = {(path, files[path].recorded) for path, actual in written_files(host).items() if actual != files[path].recorded}
    if not lost or not _has_logins(view):
        return ()
    forms = (wanted_files(view, keys_in_use(view, host), asks_cluster=asks_cluster) for asks_cluster in (True, False))
    return tuple({file.path: file for form in forms for file in form if (file.path, digest_of(file)) in lost}.values())


def has_current_settings(view: ClusterView, host: HostView) -> bool:
    """Return True if the host is known to have no file with a former login of the cluster's registry."""
    present = written_files(host)
    if not present:
        return True
    try:
        return settings_known(view) and present == wanted_digests(view, keys_in_use(view, host))
    except TerminalError:  # the phase reports it
        return False


@reusable
def wanted_digests(view: ClusterView, keys: PullKeys | None) -> dict[str, str]:
    """Return the digests of `wanted_files`, by path."""
    return {file.path: hashlib.sha256(file.content).hexdigest() for file in wanted_files(view, keys)}


def written_files(host: HostView) -> dict[str, str | None]:
    """Return the digests of the files that SealCluster has written on the host, by path."""
    files = host.facts.files if host.facts is not None else {}
    return {path: file.actual for path, file in files.items() if file.recorded and path.startswith(f"{FOLDER}/")}


def wanted_files(view: ClusterView, keys: PullKeys | None, *, asks_cluster: bool = False) -> tuple[File, ...]:
    """Return containerd's files for `spec.registries`, on a host that pulls with these keys.

    For each registry, hosts ask the cluster's registry if it may have the images, then the registry's mirrors, and
    then the registry itself. With `asks_cluster`, they ask it in any case.
    """
    if keys is None:
        cluster_registry = Server(f"http://{view.spec.registry.server}", (registry_user(view), view.registry_password))
    else:
        url = f"https://{view.spec.registry.domain}:{view.spec.pull_port}"
        cluster_registry = Server(url, (keys.user, keys.password), keys.authority)
    texts: dict[str, str] = {}
    for registry in view.spec.registries or ():
        domain = "registry-1.docker.io" if registry.name == "docker.io" else registry.name
        scheme = "http" if registry.plain_http else "https"
        origin = _server(view, f"{scheme}://{domain}", registry)
        mirrors = [cluster_registry] if asks_cluster or _cluster_has_images_of(view, registry.name) else []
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
