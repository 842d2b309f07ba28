"""A judge: while the service-account key is replaced, no API server refuses a token that somebody in the cluster uses.

API servers know only the keys that they read at their start. A kubelet may have got its pods' tokens from any of them,
and keeps those until it restarts or they grow old. Clients then need a while to read the new ones.
"""

from __future__ import annotations

from collections.abc import Iterator

from simulator.model.kube import ModelKube
from simulator.model.machine import Machine
from simulator.model.model import Model

TOKEN_AGE = 0.8 * 3600
"""Seconds after which a kubelet renews a token by itself."""
READ_AGAIN = 140.0
"""Seconds from a kubelet's start until the slowest client uses its new token."""
API_SERVER = "kube-apiserver.yaml"


def refused_tokens(model: Model, cluster_id: str, *, ready: bool) -> Iterator[str]:
    """Yield each refusal. A restore brings old token Secrets back, so those count only while the cluster is Ready."""
    kube, now = model.kube_of(cluster_id), model.now()
    if kube is None:
        return
    has_begun = bool(kube.pod_tokens) or any(len(keys.accepted) > 1 for keys in model.pods.token_keys.values())
    if not has_begun:
        return
    machines = [model.machine(node.machine) for node in kube.nodes.values() if node.machine not in kube.reverted]
    servers = {m.name: model.pods.token_keys[m.name, API_SERVER] for m in machines if model.control_planes.api_up(m, kube, now)}
    signers = {keys.signer for keys in servers.values()}
    users = {f"pods on {machine.name}": _keys_in_pods(kube, machine, signers, now) for machine in machines}
    if ready:
        users |= {f"the Secret {name}": {key} for name, key in kube.token_secrets.items()}
    for server, keys in servers.items():
        yield from (f"the API server on {server} refuses tokens of {user}" for user, used in users.items() if used - keys.accepted)


def _keys_in_pods(kube: ModelKube, machine: Machine, signers: set[str], now: float) -> set[str]:
    """Return the keys whose tokens pods on this machine may use now, and remember for how long."""
    if not machine.powered:
        kube.pod_tokens.pop(machine.name, None)
        return set()
    seen_start, ends = kube.pod_tokens.get(machine.name, (0.0, {}))
    if machine.units.active("kubelet"):
        start = machine.units.since("kubelet")
        if start != seen_start:
            ends = {key: min(end, start + READ_AGAIN) for key, end in ends.items()}
        ends |= dict.fromkeys(signers, now + TOKEN_AGE)
        kube.pod_tokens[machine.name] = start, ends
    return {key for key, end in ends.items() if end > now}
