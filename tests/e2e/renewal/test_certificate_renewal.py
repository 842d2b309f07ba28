"""Certificates that live for minutes are renewed again and again, and the API answers all the time. Takes about 45 minutes."""

import base64
import json
import time

import pytest
import yaml

from labkit.cluster import Cluster
from labkit.product import wait_for
from sealab.versions import KUBERNETES

pytestmark = [pytest.mark.lab, pytest.mark.timeout(3600)]

MINUTES = 60
VALIDITY = 20 * MINUTES
"""Seconds. Kubelet waits longer before each of several restarts in a short time, so a shorter validity would prove less."""
CONTROLLERS = ("kube-controller-manager", "kube-scheduler")


def seconds_left(machine, command):
    """Seconds until the certificate that this command prints expires. A port is closed for some seconds when its server gets a new one."""
    command = f"ADDRESS={machine.address}; {command} | openssl x509 -noout -enddate"
    printed = wait_for("a certificate", lambda: machine.exec(command, check=False).stdout, 120)
    end = machine.exec(f"date -d '{printed.decode().partition('=')[2].strip()}' +%s").stdout
    return int(end) - int(machine.exec("date +%s").stdout)


def served(port):
    """The certificate that a port of the machine shows."""
    return f"echo | openssl s_client -connect $ADDRESS:{port} 2>/dev/null"


def in_kubeconfig(path):
    return f"awk '$1 == \"client-certificate-data:\" {{ print $2 }}' {path} | base64 -d"


IN_USE = {
    "the API server": served(6443),
    "etcd": served(2379),
    "etcd for its peers": served(2380),
    "admin.conf": in_kubeconfig("/etc/kubernetes/admin.conf"),
    "root's kubeconfig": in_kubeconfig("/root/.kube/config"),
}


def started(cluster, machine):
    """When the controllers on this machine started."""
    pods = [cluster.get("pod", f"{name}-{machine.name}", "-n", "kube-system") for name in CONTROLLERS]
    return [pod["status"]["containerStatuses"][0]["state"].get("running", {}).get("startedAt", "") for pod in pods]


def leases(cluster):
    """When the leading controllers last renewed their leases. They can do that only with a valid certificate."""
    return [cluster.get("lease", name, "-n", "kube-system")["spec"]["renewTime"] for name in CONTROLLERS]


def published(here):
    """The client certificate in the Secret with the kubeconfig."""
    secret = json.loads(here.plane.kubectl("get", "secret", "ha-kubeconfig", "-o", "json").stdout)
    return yaml.safe_load(base64.b64decode(secret["data"]["value"]))["users"][0]["user"]["client-certificate-data"]


def test_certificates_of_minutes_never_run_out(managed):
    here = managed(3)
    machines = here.site.lab.machines
    document = here.site.document(["m1", "m2", "m3"], [], images=(f"kubernetes:{KUBERNETES}", "lab-cni:v1"))
    document["spec"]["certificates"] = {"validity": f"{VALIDITY // MINUTES}m"}
    here.apply(document)
    here.ready()
    cluster: Cluster = here.cluster()
    before = {name: started(cluster, machine) for name, machine in machines.items()}
    first = published(here)

    until = time.monotonic() + 2 * VALIDITY
    while time.monotonic() < until:
        for machine in machines.values():
            for what, command in IN_USE.items():
                assert seconds_left(machine, command) > 0, f"{what} on {machine.name}"
        assert here.condition("Available")["status"] == "True"
        time.sleep(30)

    here.ready()
    cluster = here.cluster()  # the certificate in the first kubeconfig has expired
    for name, machine in machines.items():
        assert all(new > old for new, old in zip(started(cluster, machine), before[name], strict=True)), f"{name} restarted its controllers"
    assert published(here) != first
    seen = leases(cluster)
    wait_for("the controllers to renew their leases", lambda: all(new > old for new, old in zip(leases(cluster), seen, strict=True)), 60)
