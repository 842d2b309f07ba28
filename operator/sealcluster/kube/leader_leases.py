"""Finds out whether a control plane works: the leaders of its controllers renew their Leases, and it admits a pod."""

from __future__ import annotations

from datetime import datetime

from sealcluster.core.cluster_facts import LeaderLease
from sealcluster.kube.client import KubeClient
from sealcluster.kube.errors import Conflict, NotFound, Refused, Unavailable
from sealcluster.kube.resources import LEASES, PODS

COMPONENTS = ("kube-controller-manager", "kube-scheduler")
_RESTRICTED = {
    "allowPrivilegeEscalation": False,
    "capabilities": {"drop": ["ALL"]},
    "runAsNonRoot": True,
    "seccompProfile": {"type": "RuntimeDefault"},
}
"""With this security context, Pod Security lets a pod pass on to the validating webhooks."""
_NAME = "sealcluster-test"
_AMOUNTS = {"cpu": "100m", "memory": "64Mi"}
_ORDINARY_POD = {
    "metadata": {
        "generateName": f"{_NAME}-",
        "labels": {"app": _NAME, "app.kubernetes.io/name": _NAME, "app.kubernetes.io/managed-by": "sealcluster"},
        "annotations": {"kubernetes.io/description": "A dry run. spec.healthChecks.admission of the SealCluster turns it off."},
    },
    "spec": {
        "nodeSelector": {"kubernetes.io/os": "linux"},
        "containers": [
            {
                "name": "test",
                "image": "pause:3.10",
                "env": [{"name": "DRY_RUN", "value": "true"}],
                "ports": [{"name": "http", "containerPort": 8080}],
                "resources": {"requests": _AMOUNTS, "limits": _AMOUNTS},
                "securityContext": _RESTRICTED,
            }
        ],
    },
}
"""Webhooks add to the maps and lists that most pods have, and their patches fail for a pod without them."""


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


async def pod_refusal(client: KubeClient, namespace: str) -> str:
    """Create a pod as a dry run, and return the API server's error; empty if it admits the pod, or if a policy denies it."""
    try:
        await client.create(PODS, _ORDINARY_POD, namespace, dry_run=True)
    except (Conflict, NotFound, Refused):  # admission has come to a decision, so it works
        return ""
    except Unavailable as error:
        if not error.answered:
            raise
        return "" if "denied the request" in error.message else error.message
    return ""
