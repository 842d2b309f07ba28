"""Preflight checks of what later steps need: kubeadm, the kubelet, the workers' load balancer, the backups, and the cleaning.

Each adds a line to the report only if it has found something.
"""

from collections.abc import Iterator, Sequence

from sealcluster.api.conditions import Reason
from sealcluster.api.remedies import KUBEADM_KUBELET, worded
from sealcluster.core.etcd.quorum import may_vote
from sealcluster.core.facts import HostFacts
from sealcluster.core.host_view import HostView
from sealcluster.core.images.needs import POD_DATA
from sealcluster.core.images.resolved import ImageInfo
from sealcluster.core.journal_steps import INIT_JOB, JOIN_JOB
from sealcluster.core.paths import ETCD_MANIFEST
from sealcluster.core.view import ClusterView
from sealcluster.render.kubeadm.inputs import kubernetes_minor
from sealcluster.rules.hosts.ownership import ours
from sealcluster.rules.kubeadm.kubelet_settings import effective_setting, settings_error
from sealcluster.rules.network.load_balancer import HAPROXY, balancer
from sealcluster.rules.preflight.built_in import keeps_swap
from sealcluster.rules.preflight.commands import how_to_install
from sealcluster.rules.preflight.disk import kubelet_settings_of_image
from sealcluster.rules.preflight.ignored import ignored_names, is_ignored, kubeadm_documents
from sealcluster.rules.preflight.report_line import ERROR, WARNING, Check
from sealcluster.rules.preflight.service_additions import is_true, kubelet_flag

FEWER_TOOLS_SINCE = 32
"""Kubernetes minor from which kubeadm asks for other commands."""
TOOLS_BEFORE = frozenset({"conntrack", "ip", "iptables", "mount", "nsenter"})
TOOLS_SINCE = frozenset({"cp", "losetup", "mount"})

CONTAINERD_DATA = "/var/lib/containerd/"


def _check_kubeadm_tools(view: ClusterView, host: HostView, facts: HostFacts) -> Iterator[Check]:
    """Check that a host that is to join has the commands that kubeadm asks for, unless an image brings them.

    It is only a warning while the version is unknown, as in `sealcluster preflight` before `apply`.
    """
    if not facts.tools_missing or (view.joined(host) and not host.node_missing):
        return
    images = view.desired_images(host)
    if not images:
        needed = TOOLS_BEFORE | TOOLS_SINCE
    elif kubernetes_minor(view.version) < FEWER_TOOLS_SINCE:
        needed = TOOLS_BEFORE
    else:
        needed = TOOLS_SINCE
    absent = (needed & facts.tools_missing) - _file_names_in(images)
    missing = sorted(tool for tool in absent if not is_ignored(view, host, f"FileExisting-{tool}"))
    if missing:
        kubeadm = f"kubeadm {view.version}" if images else "kubeadm of some versions"
        yield Check(
            host.name,
            "kubeadm-tools",
            ok=False,
            level=ERROR if images else WARNING,
            value=" ".join(missing),
            message=f"{kubeadm} needs commands that are missing: {', '.join(missing)}",
            remedy=how_to_install(missing, facts),
        )


def _check_backup_tools(view: ClusterView, host: HostView, facts: HostFacts) -> Iterator[Check]:
    """Check that a new host has openssl, with which the timers renew the backups. Any host may come to offer or keep them.

    A host that serves already is not held up: the status warns of it.
    """
    keeps_backups = view.spec.etcd.automatic_backups is not False
    if facts.lacks_openssl and keeps_backups and host.is_blank and not view.adopted:
        yield Check(
            host.name,
            "backup-tools",
            ok=False,
            value="openssl",
            message="the hosts need a command that is missing to renew the backups: openssl",
            remedy=how_to_install(["openssl"], facts),
        )


def _file_names_in(images: Sequence[ImageInfo]) -> set[str]:
    """Return the names of the files, such as programs, that these images bring. Application images do not count."""
    names: set[str] = set()
    for image in images:
        if image.type != "application":
            names.update(path.rpartition("/")[2] for path in image.opaque)  # no templates or small texts
    return names


def _check_swap(view: ClusterView, host: HostView, facts: HostFacts) -> Iterator[Check]:
    """Check that the kubelet accepts the host's swap. It is only a warning if the image may turn swap off, as most do."""
    if not facts.swap_mib or not _fails_with_swap(view, host):
        return
    stays_on = keeps_swap(view, host, facts)
    consequence = "kubelet does not start unless the image turns swap off or allows it"
    if stays_on:
        consequence = "the image leaves it on (disableSwap), so kubelet would not start"
    yield Check(
        host.name,
        "swap",
        ok=False,
        level=ERROR if stays_on and not view.state.adopted else WARNING,
        value=f"{facts.swap_mib} MiB",
        limit="0 MiB",
        message=f"{facts.swap_mib} MiB of swap are on: {consequence}",
        remedy=worded("turn it off (swapoff -a, and in /etc/fstab), or set failSwapOn: false in {}", KUBEADM_KUBELET),
    )


def _fails_with_swap(view: ClusterView, host: HostView) -> bool:
    """Return True unless a flag or the configuration tells the host's kubelet to accept swap."""
    by_configuration = effective_setting(view, host, "failSwapOn", kubelet_settings_of_image(view)) is not False
    return any(by_configuration if flag is None else is_true(flag) for flag in kubelet_flag(view, host, "fail-swap-on"))


def _check_ignored_checks(view: ClusterView, host: HostView, facts: HostFacts) -> Iterator[Check]:
    """Check that kubeadm takes the list of checks to ignore. It refuses `all` beside the names that our scripts add."""
    if not host.is_blank:
        return
    fields = [name for name, document in kubeadm_documents(view, host).items() if "all" in ignored_names(document)]
    if fields:
        where = " and ".join(f"spec.kubeadm.{name}.nodeRegistration.ignorePreflightErrors" for name in fields)
        yield Check(
            host.name,
            "kubeadm-ignores",
            ok=False,
            value="all",
            message=f"kubeadm would refuse `all` in {where}, because SealCluster adds checks to that list",
            remedy="name each check to ignore, such as NumCPU or Mem",
        )


def _check_kubelet_settings(view: ClusterView, host: HostView, facts: HostFacts) -> Iterator[Check]:
    """Check that the spec's Kubernetes can take the kubelet settings of a host that has not joined."""
    error = None if view.joined(host) else settings_error(view, host)
    if error is not None:
        yield Check(host.name, "kubelet-settings", ok=False, reason=error.reason, message=error.message, remedy=error.remedy)


def _check_noexec(view: ClusterView, host: HostView, facts: HostFacts) -> Iterator[Check]:
    """Check that programs can run from the directories that the cluster uses."""
    remedy = "remove noexec from that mount in /etc/fstab and remount it, or mount another file system there"
    if facts.noexec:
        directories = ", ".join(facts.noexec)
        yield Check(
            host.name,
            "noexec",
            ok=False,
            value=" ".join(facts.noexec),
            message=f"binaries cannot run from {directories}: the file system is mounted with noexec",
            remedy=remedy,
        )
    if facts.noexec_data:
        yield Check(
            host.name,
            "noexec-data",
            ok=False,
            level=WARNING,
            value=" ".join(facts.noexec_data),
            message="; ".join(f"{directory} is mounted with noexec, so {POD_DATA[directory]}" for directory in facts.noexec_data),
            remedy=remedy,
        )


def _check_data_directories(view: ClusterView, host: HostView, facts: HostFacts) -> Iterator[Check]:
    """Check that the data directories of etcd, the kubelet and containerd hold no other data.

    `kubeadm reset` empties those of etcd and the kubelet, also on workers. Images do the same with containerd's.
    """
    if ours(view, host) and not host.is_blank:  # a host script may have mounted a disk with data
        return
    for path in facts.occupied:
        if path in facts.leftovers and not host.claimed:  # the check of leftovers reports it
            continue
        directory = path.rpartition("/")[0]
        yield Check(
            host.name,
            f"data-{directory.rpartition('/')[2]}",
            ok=False,
            reason=Reason.LEFTOVERS_FOUND,
            value=path,
            level=WARNING if path.startswith(CONTAINERD_DATA) else ERROR,
            message=f"{directory} holds other data, such as {path}; the cluster needs this directory for itself",
            remedy=f"move the data out of {directory}, or choose another machine",
        )


def _check_name_resolution(view: ClusterView, host: HostView, facts: HostFacts) -> Iterator[Check]:
    """Warn if the host asks DNS before it reads /etc/hosts."""
    if facts.dns_before_hosts_file:
        names = f"{view.spec.registry.domain} and {view.spec.endpoint.domain}"
        yield Check(
            host.name,
            "hosts-file",
            ok=False,
            level=WARNING,
            value="dns first",
            message=f"the host asks DNS before /etc/hosts, so its entries for {names} may have no effect",
            remedy="put `files` before `dns` in the line `hosts:` of /etc/nsswitch.conf",
        )


def _check_haproxy_image(view: ClusterView, host: HostView, facts: HostFacts) -> Iterator[Check]:
    """Check that a cluster image has haproxy, if a new worker needs it as its load balancer."""
    if host.is_control_plane or view.spec.endpoint.load_balancer_image or view.joined(host):
        return
    images = view.desired_images(host)
    if not images or balancer(view, host) != HAPROXY:
        return
    container_images: set[str] = set()
    for image in images:
        container_images.update(name.rpartition("/")[2] for name, _ in image.registry.tags())
    if not container_images or "haproxy" in container_images:
        return
    cause = "" if facts.ipvs else ", because its kernel has no IPVS"
    remedy = "set spec.endpoint.loadBalancerImage to an image of haproxy that the host can pull"
    # The label `image` names lvscare's container image.
    ipvs_would_allow_lvscare = not facts.ipvs and any("image" in image.labels for image in images)
    if ipvs_would_allow_lvscare:
        remedy = f"install the kernel's module ip_vs, or {remedy}"
    yield Check(
        host.name,
        "load-balancer-image",
        ok=False,
        value="no haproxy",
        message=f"the worker needs haproxy{cause}, and no cluster image has it",
        remedy=remedy,
    )


def _check_dual_stack(view: ClusterView, host: HostView, facts: HostFacts) -> Iterator[Check]:
    """Check that a new host of a dual-stack cluster has an IPv6 address and an IPv6 default route."""
    if not view.spec.network.dual_stack or view.joined(host):
        return
    if host.node_ipv6 not in facts.addresses:
        if host.node_ipv6:
            message = f"{host.node_ipv6} is not an address of the host"
        else:
            message = f"the interface with {host.node_ip} has no permanent IPv6 address, which dual stack needs"
        yield Check(
            host.name,
            "address-ipv6",
            ok=False,
            value=host.node_ipv6,
            message=message,
            remedy="give the host an IPv6 address that the other hosts reach, or name it in nodeIPv6",
        )
    are_routes_observed = host.entry is None or host.preparing
    if are_routes_observed and not facts.ipv6_default_route:
        yield Check(
            host.name,
            "route-ipv6",
            ok=False,
            message="the host has no default route for IPv6, so it would not reach IPv6 Services",
            remedy="add one, by router advertisements or in the host's network configuration",
        )


def _check_journal(view: ClusterView, host: HostView, facts: HostFacts) -> Iterator[Check]:
    """Check that a host which serves the cluster has the journal that shows its join. Without that, it looks as if it were to join."""
    shows_kubeadm = JOIN_JOB in facts.journal or INIT_JOB in facts.journal
    if shows_kubeadm or host.entry is None or host.foreign or not host.claimed:
        return
    runs_member = may_vote(host) and ETCD_MANIFEST in facts.manifests
    if runs_member or (facts.node_address and view.has_ready_node(host)):
        way = f"remove {host.name} from spec.hosts and add it again"
        if host.is_control_plane and len(view.control_plane) == 1:
            way = "reinstall the host: the status then tells how to rebuild the control plane from a backup"
        yield Check(
            host.name,
            "journal",
            ok=False,
            message="it serves the cluster, but its journal does not show its join, so it cannot be updated or repaired",
            remedy=f"restore /var/lib/sealcluster/journal from a copy, or {way}",
        )


LATER_NEEDS = (
    _check_journal,
    _check_dual_stack,
    _check_kubeadm_tools,
    _check_backup_tools,
    _check_ignored_checks,
    _check_swap,
    _check_kubelet_settings,
    _check_noexec,
    _check_data_directories,
    _check_name_resolution,
    _check_haproxy_image,
)
