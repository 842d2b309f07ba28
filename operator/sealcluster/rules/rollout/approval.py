"""What people decide about updates: approval (`spec.rollout.approval`), windows (`spec.rollout.windows`), and the return to an earlier version. Pure."""

from __future__ import annotations

import math
from collections.abc import Iterator
from datetime import UTC, datetime

from sealcluster.api import APPROVE_ANNOTATION, RESTORE_ANNOTATION, Approval, duration
from sealcluster.api.conditions import Reason
from sealcluster.api.schedule import starts, time_zone
from sealcluster.core.digest import digest
from sealcluster.core.images import Revision, version_numbers
from sealcluster.core.plan import Problem
from sealcluster.core.requests import is_approved, unused_value
from sealcluster.core.view import ClusterView
from sealcluster.rules import waits
from sealcluster.rules.kubernetes_versions import snapshot_from
from sealcluster.rules.rollout.operating_system import task_text

SHORT = 12
"""Characters of the digest that people copy."""


def plan_digest(view: ClusterView) -> str:
    """Identity of everything that the spec asks updates to bring: images, their files, settings and the operating system's task."""
    parts = []
    for arch, revision in sorted(view.updates.revisions.items()):
        last = view.destinations.get(arch)  # one approval covers all stages of the way to a version
        parts += [arch, Revision(tuple(last if last and i.type == "rootfs" else i for i in revision.images)).digest]
    return digest(*parts, view.updates.control_plane_settings, task_text(view) or "", *_file_settings(view))[:SHORT]


def _file_settings(view: ClusterView) -> Iterator[str]:
    """Yields what the hosts' files are made from besides the images. Approvals of clusters without such settings hold since earlier releases."""
    for env in (view.spec.env, *(image.env for image in view.spec.images), *(host.env for host in view.spec.hosts)):
        yield from (f"{name}={value}" for name, value in sorted(env.items()))
    for config in view.spec.configs:
        text = config.data or "" if config.data_from is None else view.config_texts.get(config.data_from.place, "")
        yield from (config.path, str(config.strategy), str(config.match), text)


def missing_approval(view: ClusterView, phase: str) -> Problem | None:
    """What a person has to do before these updates begin; None: nothing."""
    wanted = plan_digest(view)
    if view.spec.rollout.approval is not Approval.MANUAL or is_approved(view.state, view.annotations, wanted):
        return None
    command = f"kubectl annotate sealcluster {view.name} -n {view.namespace} --overwrite {APPROVE_ANNOTATION}={wanted}"
    text = f"update {wanted} of the hosts waits for its approval"
    return Problem(Reason.AWAITING_APPROVAL, text, phase=phase, remedy=f"approve it: {command}", cluster=True)


def missing_restore(view: ClusterView, phase: str) -> Problem:
    """What a person has to do before the control plane returns to the earlier version of the spec."""
    running = max((view.version_of(view.hosts[name]) for name in view.updates.ahead), key=version_numbers)
    found = snapshot_from(view, view.version)
    assert found is not None  # the caller has checked that the return is possible
    host, snapshot = found
    since = datetime.fromtimestamp(snapshot.time, UTC).strftime("%Y-%m-%dT%H:%M:%SZ")
    text = (
        f"the control plane runs {running} and returns to {view.version} only with a restore of etcd: everything that was written to the cluster's API "
        f"since {since} would be lost"
    )
    request = unused_value(view.state, RESTORE_ANNOTATION, f"{host}/{snapshot.revision}")
    command = f"kubectl annotate sealcluster {view.name} -n {view.namespace} --overwrite {RESTORE_ANNOTATION}={request}"
    remedy = f"to restore it: {command}; to lose nothing, set spec.images to an image of {running} or newer"
    return Problem(Reason.AWAITING_RESTORE, text, phase=phase, remedy=remedy, cluster=True)


def closed_window(view: ClusterView, phase: str) -> Problem | None:
    """The window that updates wait for; None: one is open, or there are none."""
    opens = []
    for window in view.spec.rollout.windows:
        began = view.now - duration(window.duration).total_seconds()
        zone = time_zone(window.time_zone)  # validation reports an unknown one
        start = next(starts(window.schedule, began, zone), math.inf) if zone is not None else math.inf
        if start <= view.now:
            return None
        opens.append((start, f"{window.schedule} {window.time_zone}"))
    if not opens:
        return None
    text = f"updates of hosts wait for the window {min(opens)[1]}"
    return Problem(Reason.OUTSIDE_MAINTENANCE_WINDOW, text, phase=phase, cluster=True)


def reason_to_await_network(view: ClusterView) -> str:
    """Return why the next update has to wait for the pod network; empty if it need not.

    A network that was broken before this rollout holds nothing up, because the rollout may be what mends it.
    """
    if view.network.doubt:
        return waits.for_time("the pod network to be checked")
    if view.network.faults and view.state.network_worked_before == plan_digest(view):
        return waits.for_person(f"the pod network, which worked before the last update: {view.network.fault}")
    return ""
