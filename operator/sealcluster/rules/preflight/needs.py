"""Preflight checks of what later steps need: kubeadm, the kubelet, the workers' load balancer, and the cleaning.

Each adds a line to the report only if it has found something.
"""

from __future__ import annotations

from collections.abc import Iterator

from sealcluster.api.conditions import Reason
from sealcluster.core.facts import HostFacts
from sealcluster.core.host_view import HostView
from sealcluster.core.view import ClusterView
from sealcluster.render.kubeadm.inputs import kubernetes_minor
from sealcluster.rules.host_removal import ours
from sealcluster.rules.kubeadm_inputs import KUBEADM_FILE
from sealcluster.rules.load_balancer import HAPROXY, balancer
from sealcluster.rules.preflight.commands import how_to_install
from sealcluster.rules.preflight.report_line import ERROR, WARNING, Check

FEWER_TOOLS_SINCE = 32
"""Kubernetes minor from which kubeadm asks for other commands."""
TOOLS_BEFORE = frozenset({"conntrack", "ip", "iptables", "mount", "nsenter"})
TOOLS_SINCE = frozenset({"cp", "losetup", "mount"})

CONTAINERD_DATA = "/var/lib/containerd/"


def _kubeadm_tools(view: ClusterView, host: HostView, facts: HostFacts) -> Iterator[Check]:
    """Only a warning while the version is unknown, as in `sealcluster preflight` before `apply`."""
    if not facts.tools_missing or ours(view, host):
        return
    images = view.desired_images(host)
    needed = TOOLS_BEFORE | TOOLS_SINCE
    if images:
        needed = TOOLS_BEFORE if kubernetes_minor(view.version) < FEWER_TOOLS_SINCE else TOOLS_SINCE
    brought = {path.rpartition("/")[2] for image in images if image.type != "application" for path in image.opaque}
    settings = f"{view.spec.kubeadm} {' '.join(image.small_files.get(KUBEADM_FILE, '') for image in images)}".lower()
    missing = sorted(tool for tool in (needed & facts.tools_missing) - brought if f"fileexisting-{tool}" not in settings)
    if missing:
        kubeadm = f"kubeadm {view.version}" if images else "kubeadm of some versions"
        yield Check(
            host.name, "kubeadm-tools", ok=False, level=ERROR if images else WARNING, value=" ".join(missing),
            message=f"{kubeadm} needs commands that are missing: {', '.join(missing)}",
            remedy=how_to_install(missing, facts),
        )  # fmt: skip


def _swap(view: ClusterView, host: HostView, facts: HostFacts) -> Iterator[Check]:
    """A warning, because most images turn swap off."""
    if facts.swap_mib and view.spec.kubeadm.kubelet.get("failSwapOn") is not False:
        yield Check(
            host.name, "swap", ok=False, level=WARNING, value=f"{facts.swap_mib} MiB", limit="0 MiB",
            message=f"{facts.swap_mib} MiB of swap are on: kubelet does not start unless the image turns swap off or allows it",
            remedy="turn it off (swapoff -a, and in /etc/fstab), or set failSwapOn: false in spec.kubeadm.kubelet",
        )  # fmt: skip


def _executable(view: ClusterView, host: HostView, facts: HostFacts) -> Iterator[Check]:
    if facts.noexec:
        directories = ", ".join(facts.noexec)
        yield Check(
            host.name, "noexec", ok=False, value=" ".join(facts.noexec),
            message=f"programs cannot run from {directories}: the file system is mounted with noexec",
            remedy="remove noexec from that mount in /etc/fstab and remount it, or mount another file system there",
        )  # fmt: skip


def _data_directories(view: ClusterView, host: HostView, facts: HostFacts) -> Iterator[Check]:
    """`kubeadm reset` empties those of etcd and the kubelet, also on workers. Images do the same with containerd's."""
    for path in () if ours(view, host) else facts.occupied:
        if path not in facts.leftovers:
            directory = path.rpartition("/")[0]
            yield Check(
                host.name, f"data-{directory.rpartition('/')[2]}", ok=False, reason=Reason.LEFTOVERS_FOUND, value=path,
                level=WARNING if path.startswith(CONTAINERD_DATA) else ERROR,
                message=f"{directory} holds other data, such as {path}; the cluster needs this directory for itself",
                remedy=f"move the data out of {directory}, or choose another machine",
            )  # fmt: skip


def _name_sources(view: ClusterView, host: HostView, facts: HostFacts) -> Iterator[Check]:
    if facts.dns_before_hosts_file:
        names = f"{view.spec.registry.domain} and {view.spec.endpoint.domain}"
        yield Check(
            host.name, "hosts-file", ok=False, level=WARNING, value="dns first",
            message=f"the host asks DNS before /etc/hosts, so its entries for {names} may have no effect",
            remedy="put `files` before `dns` in the line `hosts:` of /etc/nsswitch.conf",
        )  # fmt: skip


def _balancer_image(view: ClusterView, host: HostView, facts: HostFacts) -> Iterator[Check]:
    if host.is_control_plane or view.spec.endpoint.load_balancer_image or view.joined(host) or not view.desired_images(host):
        return
    if balancer(view, host) != HAPROXY:
        return
    names = {name.rpartition("/")[2] for image in view.desired_images(host) for name, _ in image.registry.tags()}
    if names and "haproxy" not in names:
        lvscare = not facts.ipvs and any("image" in image.labels for image in view.desired_images(host))
        yield Check(
            host.name, "load-balancer-image", ok=False, value="no haproxy",
            message=f"the worker needs haproxy{'' if facts.ipvs else ', because its kernel has no IPVS'}, and no cluster image has it",
            remedy=("install the kernel's module ip_vs, or " if lvscare else "")
            + "set spec.endpoint.loadBalancerImage to an image of haproxy that the host can pull",
        )  # fmt: skip


def _dual_stack(view: ClusterView, host: HostView, facts: HostFacts) -> Iterator[Check]:
    if not view.spec.network.dual_stack or view.joined(host):
        return
    if host.node_ipv6 not in facts.addresses:
        lacks = f"{host.node_ipv6} is not an address of the host"
        yield Check(
            host.name, "address-ipv6", ok=False, value=host.node_ipv6,
            message=lacks if host.node_ipv6 else f"the interface with {host.node_ip} has no permanent IPv6 address, which dual stack needs",
            remedy="give the host an IPv6 address that the other hosts reach, or name it in nodeIPv6",
        )  # fmt: skip
    if host.entry is None and not facts.ipv6_default_route:  # routes are observed until the host is in the inventory
        yield Check(
            host.name, "route-ipv6", ok=False, message="the host has no default route for IPv6, so it would not reach IPv6 Services",
            remedy="add one, by router advertisements or in the host's network configuration",
        )  # fmt: skip


LATER_NEEDS = (_dual_stack, _kubeadm_tools, _swap, _executable, _data_directories, _name_sources, _balancer_image)
