"""Reads the Leases with which the schedulers and the controller managers of a cluster elect their leaders."""

from __future__ import annotations

from datetime import datetime

from sealcluster.core.facts import LeaderLease
from sealcluster.kube.client import KubeClient
from sealcluster.kube.errors import Conflict, NotFound, Refused, Unavailable
from sealcluster.kube.resources import LEASES

COMPONENTS = ("kube-controller-manager", "kube-scheduler")


async def leader_leases(client: KubeClient) -> dict[str, LeaderLease]:
    """Return the Leases that exist and were ever held, in one request."""
    found = {}
    async for lease in client.pages(LEASES, "kube-system"):
        name, spec = lease["metadata"]["name"], lease.get("spec") or {}
        if name in COMPONENTS and spec.get("renewTime"):
            renewed = datetime.fromisoformat(spec["renewTime"]).timestamp()
            found[name] = LeaderLease(renewed, int(spec.get("leaseDurationSeconds") or 0))
    return found


async def lease_refusal(client: KubeClient, name: str) -> str:
    """Try a write of the Lease as a dry run, and return the words with which admission refuses it; empty if nothing does."""
    try:
        await client.replace(LEASES, await client.get(LEASES, name, "kube-system"), "kube-system", dry_run=True)
    except (Conflict, NotFound):  # somebody has just written it
        return ""
    except Refused as error:
        return error.message
    except Unavailable as error:  # a dead webhook causes the status 500
        return error.message if error.answered else ""
    return ""
