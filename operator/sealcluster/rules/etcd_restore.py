"""What the journal of a host tells about restores of etcd."""

from __future__ import annotations

from sealcluster.core.updates import RETURNED
from sealcluster.core.view import HostView

STOP_JOB, RESTORE_JOB, START_JOB = "etcd-restore-stop", "etcd-restore", "etcd-restore-start"


def before_restore(host: HostView, step: str) -> bool:
    """True if this step was done before etcd was restored, so that its effect on the cluster may be lost."""
    return host.facts is not None and not (host.facts.after(step, STOP_JOB) and host.facts.after(step, RETURNED))
