"""Names and the smallest questions that many phases and rules share. Hosts have the journal steps: never change their words."""

from __future__ import annotations

import hashlib

from sealcluster.core.host_view import HostView
from sealcluster.core.journal_steps import JOIN_JOB, RESET_JOB
from sealcluster.core.ops import File
from sealcluster.core.waits import for_health, for_person

PULL_IMAGES = "pull-images"
PULL_CONTAINER_IMAGES = "pull-container-images"
JOIN_CONTROL_PLANE = "join-control-plane"
ETCD_SNAPSHOTS = "etcd-snapshots"
REPLACE_AUTHORITIES = "replace-authorities"
"""Names of the phases whose actions others look for."""

JOIN_JOBS = frozenset({JOIN_JOB, RESET_JOB})
JOIN_TIMEOUT = 600.0
"""Seconds after which a join is ended on its host."""

REACHABLE_API_SERVER = for_health("a reachable API server")
CLOSED_PORTS = for_person("closed ports to be opened")
"""What joins wait for."""
CONTROL_PLANE_TAINTS = ("node-role.kubernetes.io/control-plane", "node-role.kubernetes.io/master")


def digest_role(host: HostView) -> str:
    """The host's role as digests of journalled steps hold it. Never change these words: the steps would run again on existing clusters."""
    return "master" if host.is_control_plane else "worker"


def running_job(host: HostView, *steps: str) -> str:
    """Journal step of a job that runs on the host (one of `steps`, if any are given); empty: none."""
    jobs = host.facts.jobs.values() if host.facts is not None else ()
    return next((j.step for j in jobs if j.state == "running" and (not steps or j.step in steps)), "")


def digest_of(file: File) -> str:
    """sha256 of the content, as facts report it."""
    return hashlib.sha256(file.content).hexdigest()
