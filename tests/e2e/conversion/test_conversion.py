"""Clusters of kubeadm and of sealos are adopted without a restart, and brought to a built-in image three minor versions later."""

import time

import pytest
import yaml

from labkit import foreign
from labkit.cleanliness import differences, picture
from labkit.cluster import Cluster
from labkit.machines import numbered
from labkit.product import journal, wait_for
from labkit.worker_clients import Writer
from sealab.machines.systems import UBUNTU
from sealab.versions import OLDER, PREVIOUS

pytestmark = [pytest.mark.lab, pytest.mark.alone, pytest.mark.timeout(3600)]

CONTROL_PLANE, WORKERS = ["m1", "m2", "m3"], ["m4", "m5"]
VERSIONS = (*OLDER, PREVIOUS)
CHANGING = (
    "/var/lib/etcd/",
    "/var/lib/images/",
    "/var/lib/containerd/",
    "/var/lib/kubelet/pods/",
    "/var/log/",
    "/run/",
    "/var/lib/systemd/",
)
"""What a running cluster changes by itself."""


def containers(machine):
    return sorted(machine.exec("ctr -n k8s.io tasks ls | awk '$3 == \"RUNNING\" { print $1 }'").stdout.split())


def files(machine):
    found = picture(machine)["files"]
    return {"files": {path: what for path, what in found.items() if not path.startswith(CHANGING)}}


def by_kubeadm(*arguments):
    return foreign.by_kubeadm(*arguments, endpoint="api.example")


@pytest.mark.parametrize("make", [by_kubeadm, foreign.by_sealos], ids=["kubeadm", "sealos"])
def test_adopt_undo_and_convert(site, limit, make):
    names = [*CONTROL_PLANE, *WORKERS]
    here = site(
        *numbered(len(names) + 1, disk_gib=12, system=UBUNTU), images=[f"kubernetes:{version}" for version in VERSIONS[1:] or VERSIONS]
    )
    *machines, spare = here.lab.machines.values()
    cluster = make(here, CONTROL_PLANE, WORKERS, VERSIONS[0])
    watched = (machines[0], machines[-1])
    before, running = list(map(files, watched)), list(map(containers, machines))

    began = time.monotonic()
    seen = foreign.look(here)
    document = yaml.safe_load(seen.stdout)
    here.apply(document)
    took = time.monotonic() - began
    print(f"look and adoption: {took:.0f} s")  # noqa: T201 - for people who read the output
    assert "event-ttl" in yaml.safe_dump(document["spec"]["kubeadm"]), "a flag that all API servers have is part of the spec"
    assert not [secret for secret in ("passw0rd", "in-the-clusterfile") if secret in seen.stdout + seen.stderr]
    changed = [line for old, machine in zip(before, watched, strict=True) for line in differences(old, files(machine))]
    assert [line for line in changed if not line.startswith("files /var/lib/sealcluster")] == []
    assert "nothing to do" in here.cli("plan", "ha", *here.flags()).stdout.lower()

    here.cli("delete", "ha", "--reset", "--yes", *here.flags())
    assert [line for old, machine in zip(before, watched, strict=True) for line in differences(old, files(machine))] == []
    here.apply(document)
    assert list(map(containers, machines)) == running

    document["spec"]["images"] = [{"name": "kubernetes", "ref": here.registry.ref(f"kubernetes:{PREVIOUS}")}]
    with Writer(cluster, machines[-1]) as writer:
        began = time.monotonic()
        here.apply(document, timeout=2400)
    print(f"conversion: {time.monotonic() - began:.0f} s; {len(writer.waits)} writes, the longest {writer.longest():.1f} s")  # noqa: T201
    assert writer.lost == []
    cluster = Cluster(here.kubeconfig())
    systems = [node["status"]["nodeInfo"] for node in cluster.get("nodes")["items"]]
    assert {(each["kubeletVersion"], each["containerRuntimeVersion"].startswith("containerd://1.6")) for each in systems} == {
        (PREVIOUS, False)
    }
    assert [journal(machine).count(("done", "update")) for machine in machines] == [1] * len(names), "one drain each"
    assert all(map(foreign.has_flag, machines[: len(CONTROL_PLANE)]))
    left = "dpkg-query -W kubelet containerd; ls /usr/bin/image-cri-shim /etc/systemd/system/k8s-*; grep -c -e sealos.hub /etc/hosts"
    assert {machine.exec(left, check=False).stdout for machine in machines} == {b"%d\n" % len(CONTROL_PLANE)}
    if make is by_kubeadm:
        foreign.use_mirror(spare, machines[0], ["mirror.example:5000"])  # the mirror lacks the new Kubernetes
        machines[-1].exec("grep max-open-files /etc/default/kubelet && grep /var/lib/images /etc/containerd/config.toml")

    gone = here.lab.machines[WORKERS[0]]
    document["spec"]["hosts"] = [*(row for row in document["spec"]["hosts"] if row["name"] != gone.name), here.row(spare.name, "worker")]
    here.apply(document)
    assert cluster.ready_nodes() == {*names, spare.name} - {gone.name}
    wait_for("all pods, whose images only the former registry had", lambda: foreign.all_pods_ready(cluster), 180)
    left = (
        "ls -d /etc/kubernetes /var/lib/kubelet /var/lib/sealcluster /usr/bin/kubelet /usr/bin/containerd; systemctl cat kubelet containerd"
    )
    assert gone.exec(left, check=False).stdout == b""
    limit(took, 30, "look and adoption")
