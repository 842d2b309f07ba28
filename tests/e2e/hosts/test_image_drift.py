"""What the built-in image has put on a worker is repaired, by the operator and by the command line."""

import time

import pytest

from labkit.cluster import Cluster
from labkit.product import commands, wait_for
from sealab.mirror import FLANNEL
from sealab.versions import KUBERNETES

pytestmark = [pytest.mark.lab, pytest.mark.timeout(1200)]

IMAGES = (f"kubernetes:{KUBERNETES}", FLANNEL, "hello:v1")
HARDENING = "/etc/sysctl.d/99-zz-hardening.conf"


def forwards(machine):
    return machine.exec("cat /proc/sys/net/ipv4/ip_forward").stdout == b"1\n"


def plugins(machine):
    return machine.exec("ls /opt/cni/bin", check=False).stdout.decode().split()


def assert_new_pods_start(cluster):
    cluster.kubectl("run", "afterwards", "--image=sealos.hub:5000/hello:v1", "--overrides", '{"spec": {"nodeName": "m2"}}')
    cluster.kubectl("wait", "--for=condition=Ready", "--timeout=180s", "pod/afterwards", timeout=200)


def test_the_operator_repairs_forwarding_and_plugins_and_names_the_file(managed, limit):
    here = managed(2, images=IMAGES)
    worker = here.site.lab.machines["m2"]
    here.apply(here.site.document(["m1"], ["m2"], images=IMAGES))
    here.ready()
    assert here.condition("Drifted")["status"] == "False"
    installed = plugins(worker)
    assert "flannel" in installed

    def repaired(what, look):
        began = time.monotonic()
        here.told(what, look, 240)
        print(f"{what}: {time.monotonic() - began:.0f} s; {here.condition('Drifted')['message']}")  # noqa: T201 - for people who read the output
        limit(time.monotonic() - began, 90, what)

    worker.exec("sysctl -w net.ipv4.ip_forward=0")
    repaired("forwarding", lambda: forwards(worker))

    worker.exec(f"echo 'net.ipv4.ip_forward = 0' >{HARDENING} && sysctl -p {HARDENING} && rm -r /opt/cni/bin")
    named = f"m2: {HARDENING} sets net.ipv4.ip_forward to 0"
    repaired("the file", lambda: forwards(worker) and plugins(worker) == installed and named in here.condition("Drifted")["message"])
    assert_new_pods_start(here.cluster())
    here.ready()
    assert named in here.condition("Drifted")["message"]


def test_retry_restores_programs_and_units_and_then_has_nothing_to_do(site):
    here = site(2, images=IMAGES)
    worker = here.lab.machines["m2"]
    here.apply(here.document(["m1"], ["m2"], images=IMAGES))
    installed = plugins(worker)
    assert "nothing to do" in here.cli("plan", "ha", *here.flags()).stdout.lower()

    worker.exec("rm -r /opt/cni/bin /usr/bin/runc /etc/systemd/system/kubelet.service && sysctl -w net.ipv4.ip_forward=0")
    worker.exec("systemctl daemon-reload && echo '# edited' >>/etc/systemd/system/containerd.service")
    here.cli("retry", "ha", *here.flags())
    assert forwards(worker)
    worker.exec("runc --version && systemctl restart kubelet && grep edited /etc/systemd/system/containerd.service")
    wait_for("Flannel's own plugin", lambda: plugins(worker) == installed, 90)
    assert_new_pods_start(Cluster(here.kubeconfig()))

    before = commands(worker)
    here.cli("retry", "ha", *here.flags())
    assert commands(worker) == before
    assert (
        "/etc/systemd/system/containerd.service is not the image's"
        in here.cli("status", "ha", "--state", str(here.folder / "state")).stdout
    )
    here.cli("delete", "ha", "--reset", "--yes", *here.flags())
    assert worker.exec("ls -d /opt/cni /usr/bin/runc /etc/systemd/system/kubelet.service", check=False).stdout == b""
