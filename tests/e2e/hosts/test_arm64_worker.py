"""An emulated arm64 worker joins an amd64 control plane. Both get their programs and container images under the same references."""

import pytest

from labkit.arm64_images import add_hello
from labkit.built_in import mirror_of
from labkit.product import wait_for
from sealab.machines import MachineSpec
from sealab.mirror import FLANNEL
from sealab.versions import KUBERNETES

pytestmark = [pytest.mark.lab, pytest.mark.timeout(7200)]


@pytest.fixture
def mirror():
    """The first use compiles for half an hour on two cores, most of it for the kubelet."""
    with mirror_of(KUBERNETES, arm64=True) as running:
        yield running


@pytest.mark.alone
def test_a_pod_answers_on_an_arm64_worker(mirror, managed):
    emulated = MachineSpec("v1", kind="vm", arch="arm64", memory_mib=2048, disk_gib=8)
    here = managed(1, emulated, images=(), SEALCLUSTER_MIRROR=mirror.url)
    refs = {"kubernetes": f"kubernetes:{KUBERNETES}", "flannel": FLANNEL, "hello": add_hello(here.site.registry)}
    master, worker = here.site.lab.machines["m1"], here.site.lab.machines["v1"]
    assert worker.exec("uname -m").stdout == b"aarch64\n"

    document = here.site.document(["m1"], ["v1"])
    document["spec"]["images"] = [{"name": name, "ref": ref} for name, ref in refs.items()]
    here.apply(document)
    here.ready(seconds=3000)
    assert {name: here.host(name)["arch"] for name in ("m1", "v1")} == {"m1": "amd64", "v1": "arm64"}
    cluster = here.cluster()
    assert cluster.ready_nodes() == {"m1", "v1"}

    def addresses():
        pods = [p for p in cluster.pods("app=hello", "default") if p["status"]["phase"] == "Running"]
        return [p["status"]["podIP"] for p in pods if p["spec"]["nodeName"] == "v1"]

    address = wait_for("hello to run on the worker", addresses, 600)[0]
    answer = wait_for("its answer", lambda: master.exec(f"curl -s -m 20 http://{address}:8080/", check=False).stdout, 300)
    assert b"v1" in answer, answer
