"""Renews and deletes the tokens that a cluster stores in Secrets, when its keys are replaced."""

from __future__ import annotations

import asyncio
import base64
import json
from contextlib import suppress

from sealcluster.core.errors import TransientError
from sealcluster.core.objects import Object
from sealcluster.kube import bootstrap_tokens
from sealcluster.kube.client import KubeClient
from sealcluster.kube.errors import NotFound
from sealcluster.kube.resources import SECRETS

REFILL_CHECKS = 50
REFILL_PAUSE = 0.1


async def renew_tokens(client: KubeClient, key_id: str) -> tuple[str, ...]:
    """Have each service-account token signed again that another key has signed, and return the names of all such Secrets."""
    names = []
    async for secret in client.pages(SECRETS, fields="type=kubernetes.io/service-account-token"):
        name = f"{secret['metadata']['namespace']}/{secret['metadata']['name']}"
        is_outdated = bool(_token(secret)) and _key_id(_token(secret)) != key_id
        if is_outdated and secret.get("immutable"):
            name += " (immutable: create it again)"
        elif is_outdated:
            with suppress(NotFound):  # a deleted Secret needs no token
                await _refill(client, secret)
        names.append(name)
    return tuple(names)


async def delete_bootstrap_tokens(client: KubeClient) -> None:
    """Delete all bootstrap tokens. Each of them would get a kubelet's certificate from the new CA."""
    async for secret in client.pages(SECRETS, bootstrap_tokens.NAMESPACE, fields="type=bootstrap.kubernetes.io/token"):
        await client.delete(SECRETS, secret["metadata"]["name"], bootstrap_tokens.NAMESPACE, uid=secret["metadata"]["uid"])


async def _refill(client: KubeClient, secret: Object) -> None:
    """Remove the token, so that the controller manager writes a new one. If it does not, the old one is put back."""
    name, namespace = secret["metadata"]["name"], secret["metadata"]["namespace"]
    await client.patch(SECRETS, name, {"data": {"token": None}}, namespace)
    for _ in range(REFILL_CHECKS):
        await asyncio.sleep(REFILL_PAUSE)
        found = await client.find(SECRETS, name, namespace)
        if found is None or _token(found):
            return
    await client.patch(SECRETS, name, {"data": {"token": _token(secret)}}, namespace)
    raise TransientError(f"renewing the token in the Secret {namespace}/{name}: the controller manager has not written a new one")


def _token(secret: Object) -> str:
    """Return the Secret's token in base64; empty if it has none."""
    return str((secret.get("data") or {}).get("token") or "")


def _key_id(token: str) -> str:
    """Return the ID of the key that a token's header names; empty if this is no JWT."""
    try:
        header = base64.b64decode(token).partition(b".")[0]
        return str(json.loads(base64.urlsafe_b64decode(header + b"=="))["kid"])
    except (ValueError, KeyError, TypeError, RecursionError):
        return ""
