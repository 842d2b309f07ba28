"""Preflight for a host with host scripts. It must be proved free before they run, and fit only afterwards."""

from collections.abc import Iterable, Iterator

from sealcluster.api.conditions import Reason
from sealcluster.core.facts import HostFacts
from sealcluster.core.host_view import HostView
from sealcluster.core.observed_cluster import MAX_SKEW
from sealcluster.core.view import ClusterView
from sealcluster.rules.hosts.host_scripts import host_scripts
from sealcluster.rules.hosts.operating_system import is_reboot_requested
from sealcluster.rules.preflight.built_in import uses_built_in
from sealcluster.rules.preflight.commands import OURS
from sealcluster.rules.preflight.report_line import WARNING, Check

_SUPPLIED_BY_SCRIPTS = frozenset(
    {
        *("disk", "disk-kubelet", "disk-containerd", "disk-etcd", "disk-sealos", "disk-sealcluster", "inodes", "noexec", "noexec-data"),
        *("disk-log", "disk-etcd-database"),
        *("swap", "container-kmsg", "container-kubelet", "leftover-flags", "leftover-drop-ins"),
        *("kernel", "kernel-modules", "kernel-modules-forbidden", "namespaces", "cgroup", "cgroup-controllers"),
        *("ipvs-kube-proxy", "ipvs-lvscare", "pod-resolver", "shared-resolver", "service-route", "route-ipv6"),
        *("tools", "kubeadm-tools", "backup-tools"),
    }
)
"""The IDs of the checks that say nothing about whose the machine is. Every other one prevents the claim, and so does a new one."""


def with_deferrals(view: ClusterView, host: HostView, checks: list[Check]) -> list[Check]:
    """Return the checks, with a warning in place of each failure that a script which has yet to run may fix."""
    if not awaits_scripts(view, host):
        return checks
    return [_deferred(check) if check.blocks and _may_be_supplied(check) else check for check in checks]


def with_clock_deferrals(view: ClusterView, checks: Iterable[Check]) -> Iterator[Check]:
    """Yield the checks of clocks, with a warning in place of each failure that a script which has yet to run may fix.

    Wrong clocks can be the majority. While scripts may still set all of them, the right ones are not blamed either.
    """
    wrong = [host for host in view.desired_hosts if host.facts is not None and abs(host.facts.skew) > MAX_SKEW]
    all_may_be_set = bool(wrong) and all(awaits_scripts(view, host) for host in wrong)
    for check in checks:
        may_be_set = all_may_be_set or (check.host in view.hosts and awaits_scripts(view, view.hosts[check.host]))
        yield _deferred(check) if check.blocks and may_be_set else check


def check_other_runtime(view: ClusterView, host: HostView, facts: HostFacts) -> Iterator[Check]:
    """Check that no containerd runs on a new host. The built-in image refuses it, and host scripts must not run on a host that is in use."""
    if facts.units.get("containerd") != "active":
        return
    would_run_scripts = not host.claimed and bool(host_scripts(view, host))
    if would_run_scripts or (host.is_blank and uses_built_in(view)):
        yield Check(
            host.name,
            "runtime",
            ok=False,
            reason=Reason.LEFTOVERS_FOUND,
            value="containerd",
            message="another containerd runs on the host, so it may be in use",
            remedy="remove its package (containerd or containerd.io), or choose another machine",
        )


def awaits_scripts(view: ClusterView, host: HostView) -> bool:
    """Return True for a new host until its scripts have run, and it has had the reboot that they asked for."""
    scripts = host_scripts(view, host)
    if not scripts or view.joined(host):
        return False
    return is_reboot_requested(host) or not all(script.has_run_on(host) for script in scripts)


def _may_be_supplied(check: Check) -> bool:
    is_needed_for_jobs = check.id == "tools" and not OURS.isdisjoint(check.value.split())
    return check.id in _SUPPLIED_BY_SCRIPTS and not is_needed_for_jobs


def _deferred(check: Check) -> Check:
    return check._replace(level=WARNING, message=f"{check.message}; this is checked again after the host scripts")
