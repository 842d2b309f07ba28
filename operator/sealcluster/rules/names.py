"""Names and small questions that many phases and rules share.

The journals on hosts hold the names of steps, so never change those.
"""

import hashlib

from sealcluster.core.host_view import HostView
from sealcluster.core.journal_steps import JOIN_JOB, RESET_JOB, kind_of_step
from sealcluster.core.ops import File
from sealcluster.core.view import ClusterView
from sealcluster.core.waits import Kind, Wait, WaitCause

PULL_IMAGES = "pull-images"
PREPARE_HOSTS = "prepare-hosts"
KEEP_IMAGES = "keep-images"
PULL_CONTAINER_IMAGES = "pull-container-images"
JOIN_CONTROL_PLANE = "join-control-plane"
MOVE_HOSTS = "move-hosts"
CHECK_BMCS = "check-bmcs"
POWER = "power"
BACKUPS = "backups"
ETCD_RESTORE = "etcd-restore"
ETCD_SNAPSHOTS = "etcd-snapshots"
REPLACE_AUTHORITIES = "replace-authorities"
REPLACE_MEMBER = "replace-member"
TEARDOWN = "teardown"
"""Names of the phases whose actions others look for."""

TRUST_JOB = "trust-authorities"
"""Journal step: the change of a host to new CAs, which ends with a restart of its control plane."""
RESTART_CONTROLLERS_JOB = "restart-controllers"
"""Journal step: the restart that must follow new certificates of a controller, with the digest of their installation."""
SERVICE_ACCOUNT_JOB = "service-account-keys"
"""Journal step: the restart with which a host loads a stage of the service-account key."""
API_SERVER_JOB = "restart-api-server"
"""Journal step: the restart of an API server before the certificate in its memory expires."""
CONVERSION_JOB = "prepare-conversion"
"""Journal step: the preparation of an adopted host, which may restart its kubelet."""
SAFEGUARDS_JOB = "safeguards"
NEW_MEMBER_JOB = "etcd-replace-start"
JOIN_JOBS = frozenset({JOIN_JOB, RESET_JOB})
JOIN_TIMEOUT = 600.0
"""Seconds after which a join is ended on its host."""

READ_RECORD_STEP = "read-state-record"
"""The step of a failure that was waiting for the records. It says nothing about the change that was to follow."""

REACHABLE_API_SERVER = Wait("a reachable API server", Kind.HEALTH, cause=WaitCause.API_SERVER)
CLOSED_PORTS = Wait("closed ports to be opened", Kind.PERSON, cause=WaitCause.CLOSED_PORTS)
"""What joins wait for."""
BOOTED_STEP = "booted"
"""The step of a repair that records the end of its reboot."""
PLAN_DIGEST_LENGTH = 12
"""Characters of the digest that people copy."""
CONTROL_PLANE_TAINTS = ("node-role.kubernetes.io/control-plane", "node-role.kubernetes.io/master")


def digest_role(host: HostView) -> str:
    """Return the word for the host's role that enters the digests of journal steps.

    Never change these words: the steps would run again on existing clusters.
    """
    return "master" if host.is_control_plane else "worker"


def running_job(host: HostView, *steps: str) -> str | None:
    """Return the journal step of a job that runs on the host, or None. If `steps` are given, only those count."""
    if host.facts is None:
        return None
    for job in host.facts.jobs.values():
        if job.state != "running":
            continue
        if not steps or kind_of_step(job.step) in steps:
            return job.step
    return None


def never_ended(host: HostView, step: str) -> bool:
    """Return True if the latest job of this step has started and has no result: it still runs, or a power cut has stopped it."""
    entry = host.last_run(step)
    return entry is not None and entry.state == "started"


def has_failed_pull(view: ClusterView) -> bool:
    """Return True if a cluster image cannot be had."""
    return any(failure.problem.phase == PULL_IMAGES for failure in view.failures.values())


def awaits_images(view: ClusterView) -> bool:
    """Return True while the spec's cluster images are not there yet, and no pull has failed."""
    return bool(view.spec.images) and not view.images and not has_failed_pull(view)


def digest_of(file: File) -> str:
    """Return the SHA-256 of the file's content, in the form in which the facts of a host report it."""
    return hashlib.sha256(file.content).hexdigest()
