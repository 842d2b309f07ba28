"""Remedies as data: each has one wording for the users of an operator, and one for those of the command line.

Most remedies are the same for both, and are plain strings. One that names an annotation, a setting of the operator or a field with a flag is
made by `worded` from the terms below. `rules.commands` has the commands that depend on the cluster.
"""

from __future__ import annotations

from collections.abc import Callable, Mapping, Sequence
from enum import StrEnum


class ManagedBy(StrEnum):
    """Who manages a cluster."""

    COMMAND_LINE = "command-line"
    """Nothing runs between two commands, and annotations last for one command."""
    OUTSIDE_OPERATOR = "outside-operator"
    OWN_OPERATOR = "own-operator"
    """The operator runs in the cluster, which also holds the records."""


class Remedy(str):
    """A remedy with its data. It is a string, the wording for an operator's users, so that it passes wherever a plain remedy does.

    An f-string drops the data, so a longer remedy is made with `worded`.
    """

    for_command_line: str
    is_retried: bool
    """True if it promises that the step is retried, which a command does only while it runs."""
    annotations: Mapping[str, str] = {}
    """Those of the request that it proposes. `status.remedies` withdraws a request that would be refused."""
    removed: Sequence[str] = ()
    """Hosts that the request takes out of the spec."""
    otherwise: str = ""
    """The remedy without the request."""

    def __new__(cls, text: str, for_command_line: str | None = None, is_retried: bool = False) -> Remedy:
        """Attach the other wording to the text, if there is one."""
        remedy = super().__new__(cls, text)
        remedy.for_command_line, remedy.is_retried = str(text) if for_command_line is None else for_command_line, is_retried
        return remedy


def offer(text: str, annotations: Mapping[str, str], otherwise: str, removed: Sequence[str] = ()) -> Remedy:
    """Return a remedy that proposes a request. Every remedy whose request can be refused must be made here."""
    remedy = Remedy(text)
    remedy.annotations, remedy.removed, remedy.otherwise = annotations, removed, otherwise
    return remedy


def worded(template: str, *parts: str) -> Remedy:
    """Return the remedy in which each `{}` of the template is one of the parts, in the wording for its reader."""
    for_command_line = template.format(*map(on_command_line, parts))
    return Remedy(template.format(*parts), for_command_line, any(map(is_retried, parts)))


def joined(*parts: str, by: str = "; ") -> Remedy:
    """Return the remedy that consists of those parts that are not empty."""
    given = [part for part in parts if part]
    return worded(by.join("{}" for _ in given), *given)


def on_command_line(remedy: str) -> str:
    """Return the wording for the command line."""
    return remedy.for_command_line if isinstance(remedy, Remedy) else remedy


def written_for(manager: ManagedBy, remedy: str) -> str:
    """Return the wording for the users of this manager."""
    return on_command_line(remedy) if manager is ManagedBy.COMMAND_LINE else str(remedy)


def is_retried(remedy: str) -> bool:
    """Return True if the remedy tells an operator's users that the step is retried."""
    return isinstance(remedy, Remedy) and remedy.is_retried


def in_both_wordings(change: Callable[[str], str], remedy: str) -> str:
    """Return the remedy with the change made to each of its wordings."""
    if not isinstance(remedy, Remedy):
        return change(remedy)
    return Remedy(change(str(remedy)), change(remedy.for_command_line), remedy.is_retried)


def retried(text: str) -> Remedy:
    """Return the end of a remedy that promises retries. The command line leaves it out."""
    return Remedy(text, "", is_retried=True)


def with_flag(field: str, flag: str) -> Remedy:
    """Return the term for a field that a flag sets. The field stays in both wordings, for those who apply a manifest."""
    return Remedy(field, f"{field} ({flag})")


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
