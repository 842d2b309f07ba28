"""Tells what an edit of a SealCluster does to its running cluster, by asking the engine's rules about an assumed one. Pure."""

from collections.abc import Iterator, Mapping
from dataclasses import replace
from enum import StrEnum
from typing import Any, NamedTuple

from sealcluster.api import ApplicationMode, Approval, RemovalApproval, SealClusterSpec
from sealcluster.api.cluster import GROUP, SNAPSHOT_ANNOTATION
from sealcluster.api.hosts import TaintEffect
from sealcluster.api.removals import departures, is_large_removal, removal_approval, strictest
from sealcluster.core.cluster_facts import ClusterFacts
from sealcluster.core.host_view import HostView
from sealcluster.core.images.builtin import is_built_in
from sealcluster.core.images.resolved import ImageInfo
from sealcluster.core.objects import short_list
from sealcluster.core.view import ClusterView
from sealcluster.render.kubeadm.documents import init_documents
from sealcluster.render.kubeadm.inputs import NodeInputs
from sealcluster.rules.add_ons.commands import application_digest, raw_commands
from sealcluster.rules.add_ons.inputs import given_values
from sealcluster.rules.add_ons.network_updates import is_network, settings_digest
from sealcluster.rules.hosts.operating_system import reason_for_os_work
from sealcluster.rules.kubeadm.kubeadm_inputs import cluster_inputs, has_addon
from sealcluster.rules.kubeadm.kubelet_flags import is_about_capacity
from sealcluster.rules.kubeadm.kubelet_settings import wanted_capacity
from sealcluster.rules.network.load_balancer import EXTERNAL, balancer
from sealcluster.rules.removal.local_volumes import keeps_its_pods
from sealcluster.rules.rollout.approval import missing_approval
from sealcluster.rules.rollout.kube_proxy import KUBE_PROXY_SETTINGS
from sealcluster.rules.rollout.progress import is_held_back, needs_drain, needs_settings, spec_changed
from sealcluster.rules.versions.assumed_cluster import ASSUMPTIONS, AssumedCluster, RecipeFiles
from sealcluster.rules.versions.edit_steps import HOSTS, Manifest, Step, steps
from sealcluster.rules.versions.releases import version_in
from sealcluster.rules.versions.revisions import is_wiped_at_deletion


class Kind(StrEnum):
    """What happens."""

    RESET = "Reset"
    DRAIN = "Drain"
    EVICT = "Evict"
    UPDATE_IN_PLACE = "UpdateInPlace"
    RESTART = "Restart"
    UNINSTALL = "Uninstall"
    TRIGGER = "Trigger"
    JOIN = "Join"
    DEFERRED = "Deferred"
    APPLY = "Apply"

    @property
    def disrupts(self) -> bool:
        """True if it stops anything that runs."""
        return self not in (Kind.JOIN, Kind.DEFERRED, Kind.APPLY)


class Awaited(StrEnum):
    """What an effect waits for."""

    UNPAUSE = "Unpause"
    APPROVAL = "Approval"
    WINDOW = "Window"


class Effect(NamedTuple):
    """One consequence of the change of one field."""

    field: str
    kind: Kind
    hosts: tuple[str, ...] = ()
    subject: str = ""
    """What restarts or is uninstalled."""
    waits_for: tuple[Awaited, ...] = ()
    doubt: str = ""
    """Why it only may happen; empty if it is certain."""


KUBELET, API_SERVER, ETCD, KUBE_PROXY = "kubelet", "kube-apiserver", "etcd", "kube-proxy"
CONTROLLER_MANAGER, SCHEDULER, POD_NETWORK, HOST_NETWORK = "kube-controller-manager", "kube-scheduler", "pod-network", "host-network"
LOAD_BALANCER = "load-balancer"
_WITH_API_SERVER = (API_SERVER, CONTROLLER_MANAGER, SCHEDULER)
_WITH_ETCD = (ETCD, *_WITH_API_SERVER)
_SECTIONS = {"etcd": _WITH_ETCD, "controllerManager": (CONTROLLER_MANAGER,), "scheduler": (SCHEDULER,), "dns": (), "proxy": ()}
"""The static pods that a section of kubeadm's ClusterConfiguration restarts; all others concern the API server. A host stops the clients
of a server before that server."""

_IMAGE = "only the image tells whether the hosts' files change"
_ROOM = "only the hosts tell how much room their kubelets leave for pods now"
_REBOOT = "only the hosts tell whether they need a reboot"
_MISSED = "only the cluster knows which updates were held back"
_ADDRESS = "only the hosts tell which node address they have now"
_NETWORK = "only the cluster knows which image and variables the pod network uses now"
_OTHER_NODES = "it depends on whether another Node takes pods by then"
_WAITING = "only the cluster knows what waits for this"
_FIRST_HOST = "only the cluster knows which host ran kubeadm init"
_TOLERATIONS = "only the cluster knows which pods tolerate the taint"
_BALANCER = "only the hosts tell which load balancer they run now"
_PATCHES = "only the hosts have the patches"
_UNSEEN = "only the cluster knows its present settings"


class _Event(NamedTuple):
    """What happens to one host, or to the cluster if `host` is empty."""

    kind: Kind
    host: str = ""
    subject: str = ""


class _Terms(NamedTuple):
    waits_for: tuple[Awaited, ...] = ()
    doubt: str = ""


_Events = dict[_Event, _Terms]


def effects(before: Manifest, after: Manifest, recipe_files: RecipeFiles) -> list[Effect]:
    """Return the effects of each changed field on a healthy cluster that runs the former manifest.

    Raises TerminalError if kubeadm's documents or an add-on's values cannot be made of one of them.
    """
    found = [*_membership(before.spec, after.spec), *_triggers(before, after), *_of_steps(before, after, recipe_files)]
    # While a removal waits, the former spec stays in force as a whole.
    common = {Awaited.UNPAUSE: after.spec.paused, Awaited.APPROVAL: _removal_waits(before.spec, after.spec)}
    return [effect._replace(waits_for=tuple(each for each in Awaited if common.get(each) or each in effect.waits_for)) for effect in found]


def effects_of_deletion(spec: SealClusterSpec) -> list[Effect]:
    """Return the effects of the deletion of a SealCluster."""
    waits = (Awaited.UNPAUSE,) if spec.paused else ()
    return [Effect("", Kind.RESET, tuple(host.name for host in spec.hosts), waits_for=waits)] if is_wiped_at_deletion(spec) else []


def _membership(before: SealClusterSpec, after: SealClusterSpec) -> Iterator[Effect]:
    if leaving := departures(before, after):
        yield Effect(HOSTS, Kind.RESET, leaving)
    if joining := departures(after, before):
        yield Effect(HOSTS, Kind.JOIN, joining)


def _removal_waits(before: SealClusterSpec, after: SealClusterSpec) -> bool:
    policy = strictest(removal_approval(before), removal_approval(after))
    if policy is RemovalApproval.NEVER or not departures(before, after):
        return False
    return policy is RemovalApproval.ALWAYS or is_large_removal(before, after)


def _triggers(before: Manifest, after: Manifest) -> Iterator[Effect]:
    """Yield an effect for each new value of an annotation that requests or approves something. A snapshot stops nothing."""
    for name, value in after.annotations.items():
        is_request = name.startswith(f"{GROUP}/") and name != SNAPSHOT_ANNOTATION
        if is_request and value and before.annotations.get(name) != value:
            yield Effect(f"metadata.annotations[{name}]", Kind.TRIGGER, doubt="only the cluster knows whether the value still applies")


def _of_steps(before: Manifest, after: Manifest, recipe_files: RecipeFiles) -> Iterator[Effect]:
    """Yield the events of the whole edit, each with the fields whose steps cause it. So fields that cancel each other out cause nothing."""
    all_steps = list(steps(before, after))
    if not all_steps:
        return
    clusters = [AssumedCluster(before.spec, after.spec, assumption, recipe_files) for assumption in ASSUMPTIONS]
    worlds = [(cluster, cluster.nodes()) for cluster in clusters]
    whole = _under_all_assumptions(worlds, before, after)
    unexplained = dict(whole)
    for step in all_steps:
        own = whole if len(all_steps) == 1 else _under_all_assumptions(worlds, step.before, step.after)
        unknown_text = _unknown_text(step)
        caused = {
            event: whole[event]._replace(doubt=unknown_text or terms.doubt or whole[event].doubt)
            for event, terms in own.items()
            if event in whole
        }
        for event in caused:
            unexplained.pop(event, None)
        yield from _grouped(step.field, caused or {_Event(Kind.APPLY): _Terms()})
    yield from _grouped("spec", unexplained)


def _unknown_text(step: Step) -> str:
    """Return the doubt about a step that brings, changes or drops a text which the files do not show; otherwise an empty string."""
    old, new = ({(place, each.text(place)) for place in each.spec.referenced_texts()} for each in (step.before, step.after))
    names = sorted({" ".join(place[:2]) for place, text in old ^ new if not text.is_known})
    return f"the files do not show the text of {short_list(names)}" if names else ""


def _grouped(field: str, events: _Events) -> Iterator[Effect]:
    hosts: dict[tuple[Kind, str, _Terms], list[str]] = {}
    for event, terms in events.items():
        hosts.setdefault((event.kind, event.subject, terms), []).extend([event.host] if event.host else [])
    for (kind, subject, terms), names in sorted(hosts.items(), key=lambda group: list(Kind).index(group[0][0])):
        yield Effect(field, kind, tuple(names), subject, *terms)


def _under_all_assumptions(worlds: list[tuple[AssumedCluster, ClusterFacts]], before: Manifest, after: Manifest) -> _Events:
    """Return the events that any assumption leads to. Those that all lead to lose their doubt."""
    outcomes = [dict(_events(cluster, nodes, before, after)) for cluster, nodes in worlds]
    merged: _Events = {}
    for outcome in outcomes:
        for event, terms in outcome.items():
            merged.setdefault(event, terms)
    for event, terms in merged.items():
        updates = [_Event(kind, event.host) for kind in (Kind.DRAIN, Kind.UPDATE_IN_PLACE)]
        if all(event in outcome for outcome in outcomes):
            merged[event] = terms._replace(doubt="")
        elif event in updates and all(any(each in outcome for each in updates) for outcome in outcomes):
            merged[event] = terms._replace(doubt=_OTHER_NODES)
    return merged


def _events(cluster: AssumedCluster, nodes: ClusterFacts, before: Manifest, after: Manifest) -> Iterator[tuple[_Event, _Terms]]:
    """Yield what happens under one assumption, each with the doubt that applies if the others disagree."""
    old, new = cluster.views(before, after)
    new, is_worst = replace(new, cluster=nodes), cluster.assumption.is_worst
    window = (Awaited.WINDOW,) if new.spec.rollout.windows else ()
    waits = (Awaited.APPROVAL, *window) if missing_approval(new, "") else window
    restarted = _static_pods(old, new)
    for host in new.desired_hosts:
        former = old.hosts[host.name]
        yield from _move(former, host, is_worst=is_worst)
        if host.set_aside and not former.set_aside:
            yield _Event(Kind.DRAIN, host.name), _Terms()
        if host.set_aside or is_held_back(new, host):
            if spec_changed(new, host):
                yield _Event(Kind.DEFERRED, host.name), _Terms(doubt=_IMAGE)
            continue
        if doubt := _cause_of_drain(old, new, host, is_worst=is_worst):
            kind = Kind.UPDATE_IN_PLACE if keeps_its_pods(new, host) else Kind.DRAIN
            yield _Event(kind, host.name), _Terms(window if doubt == _REBOOT else waits, doubt)
        parts = [*([KUBELET] if needs_settings(new, host) else []), *(restarted if host.is_control_plane else [])]
        doubt = _FIRST_HOST if host.is_control_plane and old.updates.registrations != new.updates.registrations else _UNSEEN
        yield from ((_Event(Kind.RESTART, host.name, part), _Terms(waits, doubt)) for part in parts)
    if is_worst:
        yield from _possible_stops(old, new, waits)
    if _restarts_kube_proxy(old, new):
        yield _Event(Kind.RESTART, subject=KUBE_PROXY), _Terms(waits)
    yield from _applications(old, new, waits, is_worst=is_worst)
    if is_worst and _lifts_a_brake(old.spec, new.spec):
        yield _Event(Kind.TRIGGER), _Terms(doubt=_WAITING)


def _cause_of_drain(old: ClusterView, new: ClusterView, host: HostView, *, is_worst: bool) -> str:
    """Return what is in doubt about the update for which the host is drained, or an empty string if it needs none."""
    former = old.hosts[host.name]
    if former.set_aside:  # it is drained already, unless that has failed
        return _MISSED if is_worst else ""
    if needs_drain(new, host):
        if host.name in new.updates.outdated:
            return _IMAGE
        return _REBOOT if reason_for_os_work(new, host) and not spec_changed(new, host) else _ROOM
    if not is_worst:
        return ""
    if is_held_back(old, former):
        return _MISSED
    if needs_settings(new, host) and any(map(is_about_capacity, new.updates.registration(host).flags)):
        return _ROOM  # a host that an earlier release has joined may lack this flag
    may_have_own_defaults = new.rootfs is not None and not is_built_in(new.rootfs.ref)
    return _ROOM if may_have_own_defaults and wanted_capacity(old, former) != wanted_capacity(new, host) else ""


def _move(former: HostView, host: HostView, *, is_worst: bool) -> Iterator[tuple[_Event, _Terms]]:
    """Yield the restarts on a host that gets another node address. A host keeps an address that its entry does not name."""
    assert former.spec is not None and host.spec is not None
    addresses = ((former.wanted_ip, host.wanted_ip), (former.spec.node_ipv6, host.spec.node_ipv6))
    if any(new and new != old and (old or is_worst) for old, new in addresses):
        parts = (KUBELET, *(_WITH_ETCD if host.is_control_plane else ()), HOST_NETWORK)
        yield from ((_Event(Kind.RESTART, host.name, part), _Terms(doubt=_ADDRESS)) for part in parts)


def _possible_stops(old: ClusterView, new: ClusterView, waits: tuple[Awaited, ...]) -> Iterator[tuple[_Event, _Terms]]:
    """Yield what a new taint, another load balancer and other patches may stop. Only the patches wait for the rollout."""
    balancers = {(view.spec.endpoint.load_balancer, view.spec.endpoint.load_balancer_image) for view in (old, new)}
    patches = {tuple(each.patches for each in view.updates.registrations.values()) for view in (old, new)}
    for host in new.desired_hosts:
        if _evicting_taints(host) - _evicting_taints(old.hosts[host.name]):
            yield _Event(Kind.EVICT, host.name), _Terms(doubt=_TOLERATIONS)
        if len(balancers) > 1 and not host.is_control_plane and balancer(new, host) != EXTERNAL:
            yield _Event(Kind.RESTART, host.name, LOAD_BALANCER), _Terms(doubt=_BALANCER)
        if len(patches) > 1 and host.is_control_plane:
            yield from ((_Event(Kind.RESTART, host.name, part), _Terms(waits, _PATCHES)) for part in _WITH_ETCD)


def _evicting_taints(host: HostView) -> set[tuple[str, str]]:
    assert host.spec is not None
    return {(taint.key, taint.value) for taint in host.spec.taints or () if taint.effect is TaintEffect.NO_EXECUTE}


def _static_pods(old: ClusterView, new: ClusterView) -> list[str]:
    """Return the parts of the control plane that restart because kubeadm writes other manifests."""
    if _is_upgrade(old, new):
        return list(_WITH_API_SERVER)
    if old.updates.control_plane_settings == new.updates.control_plane_settings:
        return []
    former, wanted = (_without_names(init_documents(cluster_inputs(view), NodeInputs("host", "192.0.2.1"))[1]) for view in (old, new))
    changed = (key for key in former | wanted if former.get(key) != wanted.get(key))
    restarted = {part for key in changed for part in _SECTIONS.get(key, _WITH_API_SERVER)}
    return [part for part in _WITH_ETCD if part in restarted]


def _without_names(section: Mapping[str, Any]) -> dict[str, Any]:
    """Return a ClusterConfiguration without what only certificates contain. Servers load those without a restart."""
    kept = {key: value for key, value in section.items() if not key.endswith(("SANs", "ValidityPeriod"))}
    cleaned = {key: _without_names(value) if isinstance(value, Mapping) else value for key, value in kept.items()}
    return {key: value for key, value in cleaned.items() if value != {}}


def _is_upgrade(old: ClusterView, new: ClusterView) -> bool:
    former, wanted = (version_in(view.rootfs.ref) if view.rootfs else "" for view in (old, new))
    return bool(former and wanted) and former != wanted


def _restarts_kube_proxy(old: ClusterView, new: ClusterView) -> bool:
    has_other_settings = any(old.updates.spec_settings[path] != new.updates.spec_settings[path] for path in KUBE_PROXY_SETTINGS)
    return has_addon(new, KUBE_PROXY) and (has_other_settings or _is_upgrade(old, new))


def _applications(old: ClusterView, new: ClusterView, waits: tuple[Awaited, ...], *, is_worst: bool) -> Iterator[tuple[_Event, _Terms]]:
    """Yield the update of the pod network, and the removal of add-ons. Other changes of applications wait for nothing."""
    for image in old.applications:
        if (entry := new.spec.image(image.name)) is not None and entry.is_removed:
            yield _Event(Kind.UNINSTALL, subject=image.name), _Terms()
    installed = [_inputs(old, image, is_worst=is_worst) for image in old.applications if is_network(old, image)]
    for image in new.applications if installed else ():
        entry = new.spec.image(image.name)
        is_managed = entry is not None and entry.mode is not ApplicationMode.INSTALL_ONCE
        if is_managed and is_network(new, image) and _inputs(new, image, is_worst=is_worst) not in installed:
            yield _Event(Kind.RESTART, subject=POD_NETWORK), _Terms(waits, _NETWORK)


def _inputs(view: ClusterView, image: ImageInfo, *, is_worst: bool) -> tuple[object, ...]:
    """Return what an application is made from. An unknown one may have commands, which run again for any variable."""
    entry = view.spec.image(image.name)
    assert entry is not None
    commands = application_digest(view, image) if is_worst and not is_built_in(image.ref) else raw_commands(view, image)
    # What has changed while it was left alone is applied once it is managed again.
    mode = entry.mode is ApplicationMode.INSTALL_ONCE and is_worst
    return image.digest, commands, given_values(view, entry), settings_digest(view, image), mode


def _lifts_a_brake(before: SealClusterSpec, after: SealClusterSpec) -> bool:
    """Return True if work that an earlier edit has asked for may begin sooner."""
    old, new = before.rollout, after.rollout
    drops_approval = old.approval is Approval.MANUAL and new.approval is not Approval.MANUAL
    opens_window = bool(old.windows) and (not new.windows or not set(new.windows) <= set(old.windows))
    return drops_approval or opens_window or (before.paused and not after.paused)
