"""Which of the registry's keys and logins each host must have, and how a cluster changes over to TLS."""

import hashlib
from collections.abc import Iterator
from dataclasses import replace

from sealcluster.api.network import Push
from sealcluster.core import paths
from sealcluster.core.host_view import HostView
from sealcluster.core.images.builtin import RECIPE
from sealcluster.core.objects import short_list
from sealcluster.core.ops import FetchParts
from sealcluster.core.reuse import reusable
from sealcluster.core.state import StateRecord
from sealcluster.core.state.registry import RegistryTls
from sealcluster.core.view import ClusterView
from sealcluster.core.waits import Wait
from sealcluster.render.htpasswd import NOBODY, htpasswd
from sealcluster.rules import waits
from sealcluster.rules.hosts.environment import registry_user
from sealcluster.rules.registry.distribute_registry import REGISTRY_JOB
from sealcluster.rules.registry.pull_port import closed_targets, is_port_taken, plain_clients, port_obstacles, reaches
from sealcluster.rules.registry.registries import has_current_settings
from sealcluster.rules.registry.registry_tls import (
    ACCESS_JOB,
    accepted_keys,
    client_keys,
    has_text,
    image_has_tls,
    keys_in_use,
    registries_have_newest_keys,
    serves_tls,
    tls_stage,
    was_given,
)

PHASE = "registry-access"
PASSWORD_STAYS = (
    "the password of the cluster registry was not replaced, because hosts pulled with it when the rotation began: "
    "rotate again once all of them run recipe 5 of the built-in Kubernetes"
)


def wanted_texts(view: ClusterView, host: HostView) -> dict[str, str]:
    """Return the files that the host must have to pull from the registry or to serve it, by path."""
    texts = {}
    if keys := client_keys(view, host):
        texts[paths.REGISTRY_CA] = keys.authority
        texts[paths.REGISTRY_LOGIN] = f"{keys.user}:{keys.password}\n"
    if _needs_server_key(view, host):
        accepted = accepted_keys(view)
        texts[paths.REGISTRY_KEY] = accepted[-1].server
        texts[paths.REGISTRY_READERS] = "".join(htpasswd(each.user, each.password) for each in accepted)
    if texts:
        texts[paths.REGISTRY_PORT] = f"{view.spec.pull_port}\n"
    if _needs_writers(view, host):
        texts[paths.REGISTRY_WRITERS] = writers(view)
    if _takes_only_local_pushes(view, host):
        texts[paths.REGISTRY_LOCAL] = local_unit(view.spec.registry.port)
    runs_image = image_has_tls(view) and host.name not in view.updates.other_images
    if host.is_control_plane and (keys or runs_image):
        texts[paths.REGISTRY_PASSWORD] = f"password: {view.registry_password}\n"
    return texts


def _needs_server_key(view: ClusterView, host: HostView) -> bool:
    """Return True if hosts pull from this one over TLS, or are about to."""
    has_key = was_given(host, paths.REGISTRY_KEY)
    if not view.has_registry(host):
        return has_key and _is_still_asked(view, host)
    if tls_stage(view):
        return True
    if _all_run_the_image(view):
        return not is_port_taken(view, host)
    return has_key and _may_have_clients(view)


def _needs_writers(view: ClusterView, host: HostView) -> bool:
    """Return True if the host's list of who may push is ours to keep current. A host that has lost its role has one too."""
    if tls_stage(view) == RegistryTls.ON:
        return view.has_registry(host) or host.done(REGISTRY_JOB)
    return was_given(host, paths.REGISTRY_WRITERS) and _may_have_clients(view)


def _takes_only_local_pushes(view: ClusterView, host: HostView) -> bool:
    """Return True if the host's registry without TLS is to listen only on loopback. Until the changeover has ended, hosts pull from it."""
    is_unused = tls_stage(view) == RegistryTls.ON
    return is_unused and view.spec.registry.push is not Push.OPEN and _needs_writers(view, host)


def local_unit(port: int) -> str:
    """Return the drop-in that binds that registry to loopback. The variable overrides the configuration of every recipe."""
    header = "# SealCluster writes this file, unless spec.registry.push is Open."
    return f"{header}\n[Service]\nEnvironment=REGISTRY_HTTP_ADDR=127.0.0.1:{port}\n"


def _is_still_asked(view: ClusterView, former: HostView) -> bool:
    """Return True if /etc/hosts of some host still leads to this former registry host."""
    line = f"{former.node_ip} {view.spec.registry.domain}"
    return any(line in (host.facts.hosts_block or "").splitlines() for host in view.desired_hosts if host.facts is not None)


@reusable
def _may_have_clients(view: ClusterView) -> bool:
    """Return True unless all hosts are seen to pull without TLS."""
    hosts = (host for host in view.desired_hosts if host.entry is not None)
    return any(host.facts is None or was_given(host, paths.REGISTRY_CA) or not has_current_settings(view, host) for host in hosts)


@reusable
def _all_run_the_image(view: ClusterView) -> bool:
    """Return True if all joined hosts are seen to run the spec's image, and that can pull over TLS."""
    if not view.initialized or not image_has_tls(view) or view.updates.other_images:
        return False
    return all(view.desired_images(host) and not host.foreign for host in _members(view))


def _members(view: ClusterView) -> list[HostView]:
    """Return the hosts that have joined. While the API cannot tell, a silent host of the inventory may have."""

    def may_have_joined(host: HostView) -> bool:
        return host.facts is None and host.entry is not None and not view.cluster.reachable

    return [host for host in view.desired_hosts if view.joined(host) or may_have_joined(host)]


def writers(view: ClusterView) -> str:
    """Return the password file of the registry that takes pushes. It is closed only once no host pulls from it."""
    is_closed = view.spec.registry.push is Push.CLOSED and tls_stage(view) == RegistryTls.ON
    return NOBODY if is_closed else htpasswd(registry_user(view), view.registry_password)


def given_paths(host: HostView) -> set[str]:
    """Return the paths of the files that the host has got as its `wanted_texts`."""
    files = host.facts.files if host.facts is not None else {}
    ours = (f"{paths.REGISTRY_ACCESS}/", paths.REGISTRY_LOCAL)
    return {path for path, file in files.items() if file.recorded and path.startswith(ours)}


def has_access(view: ClusterView, host: HostView) -> bool:
    """Return True if the host has exactly its `wanted_texts`, and uses them."""
    if view.pki is None:
        return not image_has_tls(view)
    wanted = wanted_texts(view, host)
    is_unfinished = host.last_run(ACCESS_JOB) is not None and not host.done(ACCESS_JOB)
    if is_unfinished or given_paths(host) != wanted.keys():
        return False
    return all(has_text(host, path, text) for path, text in wanted.items())


def reason_to_await_access(view: ClusterView, host: HostView) -> Wait | None:
    """Return the wait of a script that needs the host's keys and logins of the registry, or None if it has them."""
    if not tls_stage(view) or has_access(view, host):
        return None
    return _wait_for(host)


def reason_to_await_port(view: ClusterView) -> Wait | None:
    """Return the wait of hosts for the first registry that serves at a new pull port. Another process may have that port."""
    registries = [host for host in running_registries(view) if was_given(host, paths.REGISTRY_KEY)]
    if not tls_stage(view) or not registries:
        return None
    has_moved = any(host.done(ACCESS_JOB) and has_pull_port(view, host) for host in registries)
    return None if has_moved else _wait_for(registries[0])


def has_pull_port(view: ClusterView, host: HostView) -> bool:
    """Return True if the host was given the spec's pull port."""
    return has_text(host, paths.REGISTRY_PORT, f"{view.spec.pull_port}\n")


def reason_to_await_reopening(view: ClusterView) -> Wait | None:
    """Return the wait of an update to an image without TLS for a registry that still refuses its login, or other machines."""
    if tls_stage(view):
        return None
    hosts = (*view.registry_hosts, *view.registry_copies)
    refusing = (host for host in hosts if has_text(host, paths.REGISTRY_WRITERS, NOBODY) or was_given(host, paths.REGISTRY_LOCAL))
    return next(map(_wait_for, refusing), None)


def reason_to_wait_for_registry(view: ClusterView) -> Wait | None:
    """Return what a rotation waits for until all hosts pull with the newest keys, and registries accept only the PKI's."""
    if view.pki is None:
        return None
    hosts = [host for host in _members(view) if tls_stage(view) or given_paths(host)]
    for host in hosts:
        if host.facts is None:
            return waits.answer(host.name)
        if not has_access(view, host):
            return _wait_for(host)
        if not has_current_settings(view, host):
            return waits.for_step(f"the settings of registries on {host.name}", "registries", host.name)
    if any(client_keys(view, host) not in (None, accepted_keys(view)[-1]) for host in hosts):
        return waits.for_health("all registry hosts to have the new keys")
    return None


def _wait_for(host: HostView) -> Wait:
    return waits.for_step(f"the registry's keys on {host.name}", PHASE, host.name)


def next_stage(view: ClusterView) -> str:
    """Return the `RegistryTls` that an initialised cluster is to have on record now."""
    stage = tls_stage(view)
    if stage == RegistryTls.CHANGING and reason_to_wait_for_registry(view) is None:
        return RegistryTls.ON
    if not _offers_changeover(view):
        return stage
    targets, clients = pull_targets(view), plain_clients(view)
    if any(closed_targets(host, targets) for host in clients):  # those that have changed over stay so
        return RegistryTls.OFF
    return RegistryTls.CHANGING if all(reaches(host, targets) for host in clients) else stage


def _offers_changeover(view: ClusterView) -> bool:
    """Return True from when all registries serve TLS to hosts that could use it, until the changeover has ended."""
    if stage := tls_stage(view):
        return stage == RegistryTls.CHANGING
    if not _all_run_the_image(view) or not registries_have_newest_keys(view):
        return False
    running = running_registries(view)
    return bool(running) and all(serves_tls(view, host) for host in running)


@reusable
def pull_targets(view: ClusterView) -> tuple[str, ...]:
    """Return ``address:port`` of the registries that a host must reach before it changes over; none if no host is about to."""
    if not _offers_changeover(view) or not plain_clients(view):
        return ()
    return tuple(sorted(f"{host.node_ip}:{view.spec.pull_port}" for host in running_registries(view) if serves_tls(view, host)))


def untested_hosts(view: ClusterView) -> tuple[str, ...]:
    """Return the hosts whose next observation decides whether the changeover begins."""
    targets = pull_targets(view)
    if not targets or tls_stage(view):
        return ()
    clients = plain_clients(view)
    if any(host.facts is None or closed_targets(host, targets) for host in clients):
        return ()
    return tuple(host.name for host in clients if not reaches(host, targets))


def running_registries(view: ClusterView) -> list[HostView]:
    """Return the registry hosts that answer, and whose registry was started."""
    return [host for host in (*view.registry_hosts, *view.registry_copies) if host.done(REGISTRY_JOB)]


def can_replace_password(view: ClusterView) -> bool:
    """Return True if no host pulls with the password that pushes, so that it can change at any moment."""
    return tls_stage(view) == RegistryTls.ON


def with_kept_salt(state: StateRecord, password: str) -> StateRecord:
    """Return a record with which the digests of add-ons stay the same when this password is replaced."""
    return replace(state, first_registry_password=state.first_registry_password or password)


def can_download(view: ClusterView, host: HostView) -> bool:
    """Return True if the host has a tool with which to download from the registry. bash alone speaks no TLS."""
    lacks_curl = host.facts is not None and host.facts.lacks_curl
    needs_tls = bool(tls_stage(view)) or was_given(host, paths.REGISTRY_CA)
    return not (lacks_curl and needs_tls)


def download(view: ClusterView, host: HostView, source: HostView, repository: str, digests: tuple[str, ...]) -> FetchParts:
    """Return the operation with which a host downloads from the registry on `source`, in the way in which it pulls."""
    registry = view.spec.registry
    keys = keys_in_use(view, host)
    if keys is None:
        return FetchParts(f"{source.node_ip}:{registry.port}", repository, digests, registry_user(view), view.registry_password)
    server = f"{source.node_ip}:{view.spec.pull_port}"
    return FetchParts(server, repository, digests, keys.user, keys.password, authority=keys.authority, domain=str(registry.domain))


def registry_warnings(view: ClusterView) -> Iterator[str]:
    """Yield a warning while workers can push, if a newer recipe ends that, or the spec asks to close the registry."""
    if view.rootfs is None:
        return
    if tls_stage(view) == RegistryTls.ON:
        yield from _adopted_logins(view)
        return
    obstacle = next(port_obstacles(view), "") if image_has_tls(view) else ""
    text = "hosts pull from the cluster registry over plain HTTP, with a login that can push"
    if view.spec.registry.push is Push.CLOSED:
        text = f"spec.registry.push is not in force, because {text}"
    elif RECIPE not in view.rootfs.labels and not obstacle:
        return
    if obstacle:
        yield f"{text}: {obstacle}"
    elif image_has_tls(view):
        yield f"{text}: that ends once all hosts are updated and in service, and reach port {view.spec.pull_port} of the registry hosts"
    else:
        yield f"{text}: use the built-in Kubernetes with recipe 5 or newer in spec.images"


def _adopted_logins(view: ClusterView) -> Iterator[str]:
    """Yield a warning if a converted registry has more logins than ours. sealos gave its own to every worker."""
    if not view.state.converted or view.pki is None:
        return
    ours = hashlib.sha256(writers(view).encode()).hexdigest()
    names = []
    for host in running_registries(view):
        file = host.facts.files.get(paths.SEALOS_REGISTRY_USERS) if host.facts is not None else None
        has_others = file is not None and file.actual not in (None, ours)
        if has_others and has_access(view, host):
            names.append(host.name)
    if names:
        yield (
            "other logins can push to the cluster registry, perhaps sealos' admin, whose default password is public: "
            f"delete those that you do not need from {paths.SEALOS_REGISTRY_USERS} on {short_list(names)}"
        )
