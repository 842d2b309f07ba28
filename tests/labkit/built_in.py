"""Helpers for clusters from built-in images: the lab's mirror, and a check of the pod network."""

import json
import tempfile
from collections.abc import Iterator, Sequence
from contextlib import AbstractContextManager, contextmanager
from pathlib import Path

from labkit.cluster import Cluster
from labkit.product import wait_for
from sealab.mirror import FLANNEL, Mirror, prepare
from sealab.mirror.process import start

HELLO = "sealos.hub:5000/hello:v1"


def mirror_of(*versions: str, arm64: bool = False, add_ons: Sequence[str] = ()) -> AbstractContextManager[Mirror]:
    """Serves Flannel, add-ons and these versions of Kubernetes, the newest first, on loopback. No machine reaches it."""
    return mirror_with([*(f"kubernetes:{version}" for version in versions), FLANNEL, *add_ons], arm64=arm64)


@contextmanager
def mirror_with(refs: Sequence[str], *, arm64: bool = False, more: Sequence[Path] = ()) -> Iterator[Mirror]:
    """Serves the sources of these built-in images on loopback, and the folders in `more`."""
    folders = [folder for ref in refs for folder in prepare(ref, arm64=arm64)]
    with tempfile.TemporaryDirectory() as scratch:
        mirror = start([*folders, *more], "127.0.0.1", 0, Path(scratch) / "mirror.log")
        try:
            yield mirror
        finally:
            mirror.stop()


def assert_pods_connected(cluster: Cluster, nodes: Sequence[str], families: int = 1) -> None:
    """A pod on each node reaches those on all others, and a Service by its name. The cluster needs the image `hello`."""

    def backends() -> set[str | None]:
        return {cluster.get("node", node)["metadata"]["annotations"].get("flannel.alpha.coreos.com/backend-type") for node in nodes}

    # Before recipe 4 of Flannel, a Node is Ready before flanneld starts.
    wait_for("Flannel's VXLAN on all nodes", lambda: backends() == {"vxlan"}, 240, every=2)
    for node in nodes:
        spec = {"nodeName": node, "terminationGracePeriodSeconds": 1, "containers": [{"name": "probe", "image": HELLO}]}
        pod = {"apiVersion": "v1", "kind": "Pod", "metadata": {"name": f"probe-{node}"}, "spec": spec}
        cluster.kubectl("create", "-f", "-", stdin=json.dumps(pod))
    names = [f"probe-{node}" for node in nodes]
    cluster.kubectl("wait", "--for=condition=Ready", "--timeout=240s", "pod", *names, timeout=250)
    addresses = {name: [ip["ip"] for ip in cluster.get("pod", name)["status"]["podIPs"]] for name in names}
    service = cluster.get("service", "hello")["spec"]["clusterIPs"]
    assert {len(found) for found in (service, *addresses.values())} == {families}
    for name in names:
        for other in set(names) - {name}:
            for address in addresses[other]:
                _wait_for_answer(cluster, name, f"http://{_in_url(address)}:8080/", f"hello from {other} ")
        for address in service[1:]:
            _wait_for_answer(cluster, name, f"http://{_in_url(address)}/", "hello from hello-")
        _wait_for_answer(cluster, name, "http://hello.default.svc.cluster.local/", "hello from hello-")
    cluster.kubectl("delete", "pod", *names, timeout=120)


def _in_url(address: str) -> str:
    return f"[{address}]" if ":" in address else address


def _wait_for_answer(cluster: Cluster, pod: str, url: str, answer: str) -> None:
    def answered() -> bool:
        return cluster.kubectl("exec", pod, "--", "/hello", "get", url, check=False).startswith(answer)

    wait_for(f"{pod} to get an answer from {url}", answered, 120, every=2)
