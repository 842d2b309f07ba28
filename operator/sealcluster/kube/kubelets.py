"""Finds out whether an API server reaches a kubelet."""

from sealcluster.core.objects import printable
from sealcluster.kube.client import KubeClient
from sealcluster.kube.errors import Refused, Unavailable
from sealcluster.kube.resources import NODES

KUBELET_SECONDS = 35.0
"""An API server gives its connection to a kubelet up after 30 seconds. Any earlier answer is only slow."""


async def kubelet_error(client: KubeClient, node: str) -> str:
    """Return why the API server does not reach this Node's kubelet; empty if it does. Raises if the API server itself is in trouble.

    The request takes the way and the certificates of `kubectl logs`.
    """
    path = NODES.path(None, node, "proxy/healthz/ping")
    try:
        await client.raw(path)
    except (Refused, Unavailable) as error:
        is_throttled = isinstance(error, Unavailable) and error.retry_after is not None
        if is_throttled:
            raise
        await client.get(NODES, node)  # the control: this needs all that the first request did, except for the kubelet
        return printable(error.message.partition(f"{client.server}: ")[2] or error.message)
    return ""
