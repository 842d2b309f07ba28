"""Preflight checks of the operating system: what the images declare, and what kubeadm's SystemVerification checks.

We switch that check off, because it fails on kernels without a configuration file. These checks ask the running kernel
instead.
"""

import re
from collections.abc import Iterator

from sealcluster.api.remedies import joined
from sealcluster.core.facts import HostFacts
from sealcluster.core.host_view import HostView
from sealcluster.core.images.builtin import DEFAULT_NETWORK, POLICY_AGENT
from sealcluster.core.images.needs import CONTROLLERS, MODULES, OUR_PATHS, PATHS, POLICY_AGENT_MODULES, USUAL, declared, malformed, needs_of
from sealcluster.core.network.network_plugins import policy_agent_entry
from sealcluster.core.view import ClusterView
from sealcluster.rules.kubeadm.kubeadm_inputs import proxy_mode
from sealcluster.rules.preflight.commands import how_to_get_modules
from sealcluster.rules.preflight.report_line import ERROR, WARNING, Check

NOT_ASKED = "not-asked"
"""The ID of the check that holds a host back until it was asked for everything that the images declare."""

OLDEST_KERNEL = (3, 10)
NFTABLES_KERNEL = (5, 13)
"""kube-proxy refuses older kernels in its mode nftables."""
KUBELET_CONTROLLERS = {
    1: frozenset(("cpu", "cpuacct", "cpuset", "devices", "freezer", "memory", "pids")),
    2: frozenset(("cpu", "cpuset", "memory", "pids")),
}
"""The cgroup controllers that the kubelet needs, by version of the cgroup hierarchy."""
_HOW_TO_ALLOW = {
    "kernel.modules_disabled": "remove the sysctl kernel.modules_disabled from the host's configuration and reboot",
    "module_blacklist": "boot without the kernel parameter module_blacklist",
    "modprobe.d": "remove the install rule that `modprobe --showconfig` has for each of them",
}
"""The remedy for each obstacle to a kernel module that is no line of a file."""


def _check_fully_observed(view: ClusterView, host: HostView, facts: HostFacts) -> Iterator[Check]:
    """Hold a new host back until an observation has covered everything that the images need.

    Hosts are first observed before the images are known, because their architectures select the images.
    """
    if host.entry is not None and not host.preparing:
        return
    not_asked = needs_of(view.desired_images(host)) - USUAL - facts.asked
    if not_asked:
        yield Check(
            host.name,
            NOT_ASKED,
            ok=False,
            message="the host was not asked yet for all that the images need",
            remedy="wait for its next observation",
        )


def _check_declarations(view: ClusterView, host: HostView, facts: HostFacts) -> Iterator[Check]:
    """Warn a new host of needs that an image's labels declare in a form that cannot be checked."""
    if host.entry is not None:
        return
    found: list[str] = []
    for image in view.desired_images(host):
        found += [f"{word[:80]!r} in the label {label} of {image.name}" for label, word in malformed(image)]
    if found:
        yield Check(
            host.name,
            "declarations",
            ok=False,
            level=WARNING,
            message=f"not checked, because malformed: {', '.join(found[:5])}",
            remedy="in the image's labels, write plain names and absolute paths, separated by spaces",
        )


def _check_kernel_modules(view: ClusterView, host: HostView, facts: HostFacts) -> Iterator[Check]:
    """Check that the host has the kernel modules. Modules that no image declares are only a warning."""
    needed: frozenset[str] = frozenset()
    if facts.modules_missing:
        needed = facts.modules_missing & _needed_modules(view, host)
    missing = sorted(needed or facts.modules_missing)
    check = Check(
        host.name,
        "kernel-modules",
        ok=not missing,
        level=ERROR if needed else WARNING,
        value=" ".join(missing),
        message=f"kernel modules not found: {', '.join(missing)}",
        remedy=how_to_get_modules(facts, needed=bool(needed)),
    )
    yield _naming_policy_agent(view, check, needed)


def _needed_modules(view: ClusterView, host: HostView) -> frozenset[str]:
    """Return the kernel modules without which an image that stays in the cluster cannot work."""
    removed = {entry.name for entry in view.spec.images if entry.is_removed}
    of_images = declared((image for image in view.desired_images(host) if image.name not in removed), MODULES)
    return of_images | POLICY_AGENT_MODULES if policy_agent_entry(view.spec) else of_images


def _naming_policy_agent(view: ClusterView, check: Check, lacking: frozenset[str]) -> Check:
    """Return the check, with the way to do without the agent for NetworkPolicies if the host lacks modules only for that."""
    entry = policy_agent_entry(view.spec)
    if entry is None or not lacking or not lacking <= POLICY_AGENT_MODULES:
        return check
    way = f"set mode: Remove for {entry.name} in spec.images"
    if not view.state.inventory:
        way += f", or with `run` name {DEFAULT_NETWORK} among the images"
    return check._replace(
        message=f"{check.message}, so it cannot run {POLICY_AGENT}, and its pods would ignore NetworkPolicies",
        remedy=joined(check.remedy, f"for a cluster that enforces no NetworkPolicy, {way}"),
    )


def _check_forbidden_modules(view: ClusterView, host: HostView, facts: HostFacts) -> Iterator[Check]:
    """Check that the host's hardening lets the kernel modules load. No package helps here, so they do not count as missing."""
    if not facts.modules_forbidden:
        return
    modules = sorted(facts.modules_forbidden)
    needed = _needed_modules(view, host).intersection(modules)
    obstacles = sorted({obstacle for module in modules for obstacle in facts.modules_forbidden[module]})
    check = Check(
        host.name,
        "kernel-modules-forbidden",
        ok=False,
        level=ERROR if needed else WARNING,
        value=" ".join(modules),
        message=f"the host forbids loading kernel modules: {', '.join(modules)}",
        remedy=", and ".join(_HOW_TO_ALLOW.get(obstacle, f"comment out the line {obstacle}") for obstacle in obstacles),
    )
    yield _naming_policy_agent(view, check, needed)


def _check_cgroup_controllers(view: ClusterView, host: HostView, facts: HostFacts) -> Iterator[Check]:
    """Check that the host has the cgroup controllers that the kubelet and the images need."""
    if not facts.cgroup_controllers:  # they are unknown
        return
    needed = KUBELET_CONTROLLERS[facts.cgroup] | declared(view.desired_images(host), CONTROLLERS)
    missing = sorted(needed - facts.cgroup_controllers)
    if missing:
        options = " ".join(f"cgroup_enable={name}" for name in missing)
        yield Check(
            host.name,
            "cgroup-controllers",
            ok=False,
            value=" ".join(missing),
            message=f"cgroup controllers are missing: {', '.join(missing)}",
            remedy=f"boot with the kernel parameter {options} and without cgroup_disable (on Raspberry Pi OS: "
            "/boot/firmware/cmdline.txt). A container gets its controllers from its host",
        )


def _check_kernel(view: ClusterView, host: HostView, facts: HostFacts) -> Iterator[Check]:
    """Check that the kernel is new enough, and has the namespaces that pods need."""
    version = re.match(r"([0-9]+)\.([0-9]+)", facts.kernel)
    uses_nftables = version is not None and proxy_mode(view) == "nftables"
    limit = NFTABLES_KERNEL if uses_nftables else OLDEST_KERNEL
    if version is not None and (int(version[1]), int(version[2])) < limit:
        oldest = ".".join(map(str, limit))
        yield Check(
            host.name,
            "kernel",
            ok=False,
            value=facts.kernel,
            limit=oldest,
            message=f"the kernel {facts.kernel} is older than {oldest}" + (", which proxyMode nftables needs" if uses_nftables else ""),
            remedy="boot a newer kernel",
        )
    if facts.namespaces_missing:
        yield Check(
            host.name,
            "namespaces",
            ok=False,
            value=" ".join(facts.namespaces_missing),
            message=f"the kernel lacks namespaces that pods need: {', '.join(facts.namespaces_missing)}",
            remedy="boot the distribution's own kernel, or build one with CONFIG_NAMESPACES and all its options",
        )


def _check_writable_paths(view: ClusterView, host: HostView, facts: HostFacts) -> Iterator[Check]:
    """Check that the paths of the installation are writable. Paths that no image declares are only a warning."""
    if not facts.read_only:
        return
    needed = facts.read_only & (OUR_PATHS | declared(view.desired_images(host), PATHS))
    paths = sorted(needed or facts.read_only)
    who_writes = "the installation writes" if needed else "most images write"
    yield Check(
        host.name,
        "writable",
        ok=False,
        level=ERROR if needed else WARNING,
        value=" ".join(paths),
        message=f"{who_writes} to what is read-only here: {', '.join(paths)}",
        remedy="mount it writable. Systems with a read-only /usr, such as MicroOS and bootc, need an image that installs elsewhere",
    )


SYSTEM_CHECKS = (
    _check_kernel_modules,
    _check_forbidden_modules,
    _check_fully_observed,
    _check_declarations,
    _check_cgroup_controllers,
    _check_kernel,
    _check_writable_paths,
)
