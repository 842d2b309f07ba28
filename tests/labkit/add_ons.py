"""Helpers for clusters with add-ons."""

import json
from collections.abc import Iterable, Mapping
from typing import Any

from labkit.built_in import HELLO
from labkit.cluster import Cluster
from labkit.product import wait_for
from sealab.machines import Machine
from sealcluster.core.images.needs import POLICY_AGENT_MODULES

STANDARD = {
    "kube-network-policies": "kube-network-policies:v1.1.3",
    "local-path": "local-path:v0.0.37",
    "metrics-server": "metrics-server:v0.8.1",
}
ALL = {**STANDARD, "metallb": "metallb:v0.16.2", "traefik": "traefik:v3.7.20"}
"""References of the built-in add-ons, by name."""


def states(status: Mapping[str, Any]) -> dict[str, str]:
    """Returns the state of each add-on in a SealCluster's status."""
    return {add_on["name"]: add_on["state"] for add_on in status.get("addOns", ())}


def apply(cluster: Cluster, manifests: str) -> None:
    """Runs `kubectl apply`."""
    cluster.kubectl("apply", "-f", "-", stdin=manifests)


def pretend_queue(machines: Iterable[Machine]) -> None:
    """Lets containers pass the preflight of kube-network-policies, although their kernel may lack nftables' queue.

    Its agent then runs there and enforces nothing. Only a virtual machine shows what it does.
    """
    modules = " ".join(sorted(POLICY_AGENT_MODULES))
    listed = f"printf 'kernel/%s.ko\\n' {modules} >> /lib/modules/$(uname -r)/modules.builtin"
    for machine in machines:
        machine.exec(f"modprobe -n -a {modules} || {{ {listed} && depmod && modprobe -n -a {modules}; }}")


def assert_policies_enforced(cluster: Cluster, server_node: str, client_node: str) -> None:
    """Checks that a policy that denies all blocks, and that one that allows admits. The cluster needs the image `hello`."""
    for name, node in (("server", server_node), ("friend", client_node), ("stranger", client_node)):
        cluster.kubectl("run", name, f"--image={HELLO}", "--overrides", json.dumps({"spec": {"nodeName": node}}))
    cluster.kubectl("wait", "--for=condition=Ready", "--timeout=300s", "pod", "server", "friend", "stranger", timeout=310)
    url = f"http://{cluster.get('pod', 'server')['status']['podIP']}:8080/"

    def admitted() -> set[str]:
        answers = {name: cluster.kubectl("exec", name, "--", "/hello", "get", url, check=False) for name in ("friend", "stranger")}
        return {name for name, answer in answers.items() if answer.startswith("hello from server")}

    wait_for("both clients to be admitted", lambda: admitted() == {"friend", "stranger"}, 180)
    apply(cluster, _policy("deny-all", []))
    wait_for("both to be blocked", lambda: not admitted(), 180)
    apply(cluster, _policy("friends", [{"from": [{"podSelector": {"matchLabels": {"run": "friend"}}}]}]))
    wait_for("one to be admitted", lambda: admitted() == {"friend"}, 180)


def _policy(name: str, ingress: list[Any]) -> str:
    spec = {"podSelector": {"matchLabels": {"run": "server"}}, "policyTypes": ["Ingress"], "ingress": ingress}
    return json.dumps({"apiVersion": "networking.k8s.io/v1", "kind": "NetworkPolicy", "metadata": {"name": name}, "spec": spec})
