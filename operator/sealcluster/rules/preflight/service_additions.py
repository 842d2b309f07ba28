"""The flags that a new host's kubelet gets, and preflight checks of the files with which a host adds to our services.

People put such files there on purpose, so only what keeps a service from working is named. A line is only added for a finding.
"""

from collections.abc import Iterator

from sealcluster.api.conditions import Reason
from sealcluster.api.kubeadm import flags_of
from sealcluster.core.facts import HostFacts, ServiceAdditions
from sealcluster.core.host_view import HostView
from sealcluster.core.objects import field_at
from sealcluster.core.view import ClusterView
from sealcluster.render.kubeadm.inputs import NEWEST_MINOR, kubernetes_minor
from sealcluster.rules.preflight.built_in import uses_built_in
from sealcluster.rules.preflight.ignored import kubeadm_documents
from sealcluster.rules.preflight.report_line import ERROR, WARNING, Check

REMOVED_FLAGS = {
    "allow-privileged": 15,
    **dict.fromkeys(("network-plugin", "network-plugin-mtu", "cni-bin-dir", "cni-conf-dir", "cni-cache-dir"), 24),
    **dict.fromkeys(("docker-endpoint", "image-pull-progress-deadline", "non-masquerade-cidr", "dynamic-config-dir"), 24),
    **dict.fromkeys(("logtostderr", "alsologtostderr", "log-dir", "log-file"), 26),
    "container-runtime": 27,
    "pod-infra-container-image": 35,
}
"""Flags that were common, with the first minor version whose kubelet ends if it gets one."""
ENDPOINT_FLAG, OUR_SOCKET = "container-runtime-endpoint", "/run/containerd/containerd.sock"


def kubelet_flag(view: ClusterView, host: HostView, name: str) -> list[str | None]:
    """Return the flag's value, or None, for each way in which kubeadm may set this host up. Flags override the kubelet's configuration."""
    additions = host.facts.additions if host.facts is not None else None
    if additions is not None and name in additions.flags:
        return [additions.flags[name]]
    documents = kubeadm_documents(view, host).values()
    return [flags_of(field_at(document, "nodeRegistration", "kubeletExtraArgs")).get(name) for document in documents]


def is_true(flag: str) -> bool:
    """Return a Boolean as the kubelet reads it. A flag without a value is true."""
    return flag.strip().lower() not in ("false", "f", "0")


def check_additions(view: ClusterView, host: HostView, facts: HostFacts) -> Iterator[Check]:
    """Check that a host's own flags and drop-ins let the kubelet and containerd work. Other images may replace or ignore them."""
    additions = facts.additions
    if additions is None:
        return
    level = ERROR if uses_built_in(view) else WARNING
    if flags := _unfit_flags(view, additions):
        yield Check(
            host.name,
            "leftover-flags",
            ok=False,
            reason=Reason.LEFTOVERS_FOUND,
            level=level if view.version else WARNING,
            value=" ".join(flags),
            message=f"{additions.flags_file} gives the kubelet flags that it no longer has, or that name another runtime: {' '.join(flags)}",
            remedy=f"remove these flags from {additions.flags_file}",
        )
    if files := " ".join(additions.broken_drop_ins):
        yield Check(
            host.name,
            "leftover-drop-ins",
            ok=False,
            reason=Reason.LEFTOVERS_FOUND,
            level=level,
            value=files,
            message=f"a drop-in would start a binary that the host lacks: {files}",
            remedy=f"correct its ExecStart, or run as root: rm {files}",
        )


def _unfit_flags(view: ClusterView, additions: ServiceAdditions) -> list[str]:
    """Return the flags with which the kubelet does not start, or does not use our containerd."""
    minor = kubernetes_minor(view.destination or view.version) if view.version else NEWEST_MINOR
    names = [name for name in additions.flags if name in REMOVED_FLAGS and REMOVED_FLAGS[name] <= minor]
    if not additions.flags.get(ENDPOINT_FLAG, OUR_SOCKET).endswith(OUR_SOCKET):
        names.append(ENDPOINT_FLAG)
    return [f"--{name}" for name in names]
