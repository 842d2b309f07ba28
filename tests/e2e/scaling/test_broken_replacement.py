"""One edit replaces the only worker by a machine whose Node becomes Ready, and whose pods cannot work."""

import subprocess
import sys
import time
from pathlib import Path

import pytest
import yaml

from labkit.cluster import Cluster
from labkit.product import journal, wait_for
from sealab.mirror import FLANNEL
from sealab.versions import KUBERNETES

pytestmark = [pytest.mark.lab, pytest.mark.timeout(1800)]

IMAGES = (f"kubernetes:{KUBERNETES}", FLANNEL, "hello:v1")
JOINED = "/etc/kubernetes/kubelet.conf"
CHAIN = "add chain ip fault input { type filter hook input priority -10; }"
FAULTS = {
    "closed port": (
        f"nft 'add table ip fault; {CHAIN}; add rule ip fault input udp dport 8472 drop'",
        "is 8472/udp open?",
        "nft delete table ip fault",
    ),
    "failing CNI plugin": (
        "ip link add cni0 type bridge && ip address add 10.99.0.1/24 dev cni0",
        "already has an IP address different from",
        "ip link delete cni0",
    ),
}
"""What breaks the new machine, the words that name the cause, and the fix."""


def running_pods(cluster, node):
    pods = cluster.pods("app=hello", "default")
    return {pod["metadata"]["uid"] for pod in pods if pod["status"]["phase"] == "Running" and pod["spec"]["nodeName"] == node}


@pytest.mark.parametrize(("fault", "cause", "fix"), FAULTS.values(), ids=FAULTS)
def test_the_old_worker_keeps_its_pods_until_pods_work_on_the_new_one(site, limit, fault, cause, fix):
    here = site(3, images=IMAGES)
    old, new = here.lab.machines["m2"], here.lab.machines["m3"]
    here.apply(here.document(["m1"], ["m2"], images=IMAGES))
    cluster = Cluster(here.kubeconfig())
    cluster.kubectl("rollout", "status", "deployment/hello", "--timeout=120s", timeout=130)
    pods = running_pods(cluster, "m2")
    assert pods

    # The fault begins during the join, so that preflight cannot see it.
    new.exec(f"cat >/root/fault <<'END'\nuntil [ -e {JOINED} ]; do sleep 0.1; done\n{fault}\nEND\nsystemd-run --collect sh /root/fault")
    exchanged, manifest, log = here.document(["m1"], ["m3"], images=IMAGES), here.folder / "exchange.yaml", here.folder / "exchange.log"
    manifest.write_text(yaml.safe_dump(exchanged))
    with log.open("w") as output:
        words = [str(Path(sys.executable).parent / "sealcluster"), "apply", "-f", str(manifest), "--yes", *here.flags()]
        command = subprocess.Popen(words, env=here.environment(), stdin=subprocess.DEVNULL, stdout=output, stderr=output)
    here.commands.append(command)
    try:
        wait_for("the join", lambda: command.poll() is not None or new.exec(f"test -e {JOINED}", check=False).returncode == 0, 600)
        began = time.monotonic()
        wait_for("the cause", lambda: cause in " ".join(log.read_text().split()), 300)
        limit(time.monotonic() - began, 90, "naming the cause")
        assert "m3" in cluster.ready_nodes()
        assert command.poll() != 0
        assert running_pods(cluster, "m2") == pods
        assert not cluster.get("node", "m2")["spec"].get("unschedulable")
        assert "clean" not in {step for _, step in journal(old)}

        new.exec(fix)
        if command.wait(600) != 0:  # it had stopped to call a person
            here.apply(exchanged)
    finally:
        print(log.read_text())  # noqa: T201 - pytest shows it when the test fails
    assert cluster.ready_nodes() == {"m1", "m3"}
    assert old.exec(f"test -e {JOINED}", check=False).returncode != 0
    wait_for("hello to run on the new worker", lambda: running_pods(cluster, "m3"), 120)
