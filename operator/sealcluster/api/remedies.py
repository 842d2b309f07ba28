"""Remedies as data: each has one wording for the users of an operator, and one for those of the command line.

Most remedies are the same for both, and are plain strings. One that names an annotation, a setting of the operator or a field with a flag is
made by `worded` from the terms below. `rules.commands` has the commands that depend on the cluster.
"""

from __future__ import annotations

from collections.abc import Callable, Mapping, Sequence
from dataclasses import dataclass, field, replace
from enum import StrEnum


class ManagedBy(StrEnum):
    """Who manages a cluster."""

    COMMAND_LINE = "command-line"
    """Nothing runs between two commands, and annotations last for one command."""
    OUTSIDE_OPERATOR = "outside-operator"
    OWN_OPERATOR = "own-operator"
    """The operator runs in the cluster, which also holds the records."""


@dataclass(frozen=True, slots=True)
class Remedy:
    """A remedy that is more than one text. `worded` makes a longer one of it, and `written_for` the text. mypy rejects an f-string."""

    for_operator: str
    for_command_line: str
    is_retried: bool = False
    """True if it promises that the step is retried, which a command does only while it runs."""
    annotations: Mapping[str, str] = field(default_factory=dict, hash=False)
    """Those of the request that it proposes. `status.remedies` withdraws a request that would be refused."""
    removed: tuple[str, ...] = ()
    """Hosts that the request takes out of the spec."""
    otherwise: str | Remedy | None = None
    """The remedy without the request; None if it proposes none."""

    def __str__(self) -> str:
        return self.for_operator


def offer(text: str, annotations: Mapping[str, str], otherwise: str, removed: Sequence[str] = ()) -> Remedy:
    """Return a remedy that proposes a request. Every remedy whose request can be refused must be made here."""
    return Remedy(text, text, annotations=annotations, removed=tuple(removed), otherwise=otherwise)


def worded(template: str, *parts: str | Remedy, otherwise: str | Remedy | None = None) -> str | Remedy:
    """Return the remedy in which each `{}` of the template is one of the parts. `otherwise` replaces it if their request is refused."""
    return combined(template.format, *parts, otherwise=otherwise)


def joined(*parts: str | Remedy, by: str = "; ") -> str | Remedy:
    """Return the remedy that consists of those parts that are not empty."""
    return combined(lambda *texts: by.join(filter(None, texts)), *parts)


def combined(write: Callable[..., str], *parts: str | Remedy, otherwise: str | Remedy | None = None) -> str | Remedy:
    """Return what `write` makes of the parts, in each wording. It proposes the first of their requests. Plain parts give a plain text."""
    if all(isinstance(part, str) for part in parts):
        return write(*parts)
    whole = Remedy(write(*map(for_operator, parts)), write(*map(on_command_line, parts)), any(map(is_retried, parts)))
    for part in parts:
        if isinstance(part, Remedy) and part.otherwise is not None:
            rest = otherwise or combined(write, *(part.otherwise if each is part else each for each in parts))
            return replace(whole, annotations=part.annotations, removed=part.removed, otherwise=rest)
    return whole


def for_operator(remedy: str | Remedy) -> str:
    """Return the wording for the users of an operator."""
    return remedy.for_operator if isinstance(remedy, Remedy) else remedy


def on_command_line(remedy: str | Remedy) -> str:
    """Return the wording for the command line."""
    return remedy.for_command_line if isinstance(remedy, Remedy) else remedy


def written_for(manager: ManagedBy, remedy: str | Remedy) -> str:
    """Return the wording for the users of this manager."""
    return on_command_line(remedy) if manager is ManagedBy.COMMAND_LINE else for_operator(remedy)


def is_retried(remedy: str | Remedy) -> bool:
    """Return True if the remedy tells an operator's users that the step is retried."""
    return isinstance(remedy, Remedy) and remedy.is_retried


def retried(text: str) -> Remedy:
    """Return the end of a remedy that promises retries. The command line leaves it out."""
    return Remedy(text, "", is_retried=True)


def with_flag(name: str, flag: str) -> Remedy:
    """Return the term for a field that a flag sets. The field stays in both wordings, for those who apply a manifest."""
    return Remedy(name, f"{name} ({flag})")


RETRIES = retried(" SealCluster retries.")
KEEPS_RETRYING = retried(" SealCluster keeps retrying.")
RETRY = Remedy("set the annotation sealcluster.io/retry to a new value", "run `sealcluster retry`")
LOSS = Remedy("the annotation sealcluster.io/acknowledge-lost:", "--acknowledge-lost")
IN_LAST_FAILURE = Remedy("in status.lastFailure", "with `sealcluster logs`")
IN_MIRROR_SETTING = Remedy("in the operator's setting SEALCLUSTER_MIRROR", "with --mirror URL")
IN_INSECURE_SETTING = Remedy("in the operator's settings", "with --insecure-registry HOST:PORT")
NEW_MACHINE_ID = "rm -f /var/lib/dbus/machine-id && tr -d - </proc/sys/kernel/random/uuid >/etc/machine-id"
"""The command for a clone. systemd-machine-id-setup would take the same ID again, from D-Bus' copy or from the VM's UUID."""
TO_EXTRA_AUTHORITIES = Remedy("to the operator's extra CA certificates", "with --registry-ca FILE")

IMAGES = with_flag("spec.images", "IMAGE of run")
POD_SUBNET = with_flag("spec.network.podSubnet", "run --pod-subnet")
SERVICE_SUBNET = with_flag("spec.network.serviceSubnet", "run --service-subnet")
ENDPOINT_DOMAIN = with_flag("spec.endpoint.domain", "controlPlaneEndpoint in run --config-file")
KUBEADM_CLUSTER = with_flag("spec.kubeadm.cluster", "run --config-file")
KUBEADM_KUBE_PROXY = with_flag("spec.kubeadm.kubeProxy", "run --config-file")
KUBEADM_KUBELET = with_flag("spec.kubeadm.kubelet", "run --config-file")
KNOWN_HOSTS = with_flag("ssh.hostKeys.knownHostsSecretRef", "--known-hosts")
KNOWN_HOSTS_SECRET = Remedy("known_hosts Secret (ssh.hostKeys.knownHostsSecretRef)", "known_hosts file of --known-hosts")
SSH_USER = Remedy("spec.ssh.user", "spec.ssh.user, or run --user")
"""For use in parentheses."""
LOGIN_SECRET = with_flag("credentials Secret", "--key or --password-file")
SUDO_SECRET = with_flag("credentials Secret", "--become-password-file")
PASSPHRASE_SECRET = with_flag("credentials Secret", "--passphrase-file")
