"""The control plane's own address moves from host to host while a client writes through it."""

import json
import time

import pytest

from labkit.cleanliness import REBOOTED, assert_clean, picture
from labkit.product import wait_for
from labkit.traffic import SteadyClient
from sealab.versions import KUBERNETES

pytestmark = [pytest.mark.lab, pytest.mark.timeout(2400)]

LIMIT = 5.0
"""Seconds for which the client may get no answer when its host is gone."""
SLOWER = 10.0
"""Seconds when the host is still there, but its API server stops."""


def unused(machine, number):
    """An address in the machines' network that none of them has."""
    return f"{machine.address.rpartition('.')[0]}.{number}"


def holders(machines, address):
    """Machines that have the address. They need no network to be asked."""
    return [name for name, m in machines.items() if m.status == "running" and m.exec(f"ip -4 -o addr show to {address}").stdout]


def holder(machines, address):
    """The only machine that has the address."""
    return wait_for("one holder", lambda: len(found := holders(machines, address)) == 1 and found, 30)[0]


def recovered(machine):
    """True if the API server is ready and etcd is connected to both other members. SealCluster looks less often.

    etcd may count the connection to a restarted member twice.
    """
    ready = machine.exec("curl -s -k -m 2 https://127.0.0.1:6443/readyz", check=False).stdout
    peers = machine.exec("curl -s -m 2 http://127.0.0.1:2381/metrics | grep -c '^etcd_network_active_peers.* [1-9]$'", check=False).stdout
    return (ready, peers) == (b"ok", b"2\n")


def published(here):
    """Server in the published kubeconfig, and the endpoint in the status."""
    config = json.loads(here.cluster().kubectl("config", "view", "-o", "json"))
    return {config["clusters"][0]["cluster"]["server"], here.get()["status"]["endpoint"]}


def loses_power(lab, machine, client, fault, _):
    fault.power_off(lab, machine)
    assert client.goes_on(f"{machine.name} lost its power") <= LIMIT
    fault.power_on(lab, machine)


def shuts_down(lab, machine, client, fault, _):
    machine.exec("systemctl poweroff --no-block")
    assert client.goes_on(f"{machine.name} began to shut down", writes=50) <= SLOWER
    wait_for("the shutdown", lambda: machine.status != "running", 120)
    fault.power_on(lab, machine)


def is_cut_off(lab, machine, client, fault, has_address):
    fault.cut(lab, machine)
    cut_at = time.monotonic()
    wait_for("the lost host to give the address up", lambda: not has_address(machine), 10, every=0.1)
    gave_up = time.monotonic() - cut_at
    assert client.goes_on(f"{machine.name} was cut off and gave the address up after {gave_up:.1f} s") <= LIMIT
    fault.heal(lab, machine)


def freezes(lab, machine, client, fault, has_address):
    fault.pause(lab, machine)
    assert client.goes_on(f"{machine.name} froze, and its kernel still answers for the address", writes=100) <= LIMIT
    fault.resume(lab, machine)
    assert client.goes_on(f"{machine.name} woke up") <= LIMIT
    assert not has_address(machine)


def loses_its_api_server(_, machine, client, __, has_address):
    manifest = "/etc/kubernetes/manifests/kube-apiserver.yaml"
    machine.exec(f"mv {manifest} /root/")
    wait_for("another host to take over", lambda: not has_address(machine), 60)
    assert client.goes_on(f"the API server on {machine.name} was stopped") <= SLOWER
    machine.exec(f"mv /root/kube-apiserver.yaml {manifest}")


@pytest.mark.alone
def test_the_control_planes_address_outlives_each_of_its_hosts(managed, fault):
    here = managed(3)
    machines = here.site.lab.machines
    first, second = unused(machines["m1"], 200), unused(machines["m1"], 201)
    before = {name: picture(machine) for name, machine in machines.items()}
    document = here.site.document(["m1", "m2", "m3"], [], images=(f"kubernetes:{KUBERNETES}", "lab-cni:v1"), endpoint={"address": first})
    here.apply(document)
    here.ready()
    assert published(here) == {f"https://{first}:6443"}

    with SteadyClient(here.cluster().kubeconfig, lambda: [first], here.site.folder, timeout=1.0) as client:
        client.goes_on("the start")
        for happens in (loses_power, shuts_down, is_cut_off, freezes, loses_its_api_server):
            machine = machines[holder(machines, first)]
            happens(here.site.lab, machine, client, fault, lambda m: m.name in holders(machines, first))
            wait_for("all hosts to recover", lambda: all(map(recovered, machines.values())), 120)
            here.ready()
        assert client.failures == []

    document["spec"]["endpoint"] = {"address": second}
    here.apply(document)
    here.ready()
    assert published(here) == {f"https://{second}:6443"}
    assert here.cluster().ready_nodes() == {"m1", "m2", "m3"}, "through the new address"
    assert holder(machines, second)
    assert holders(machines, first) == []

    del document["spec"]["endpoint"]
    here.apply(document)
    here.ready()
    assert published(here) < {f"https://{machine.address}:6443" for machine in machines.values()}
    assert here.cluster().ready_nodes() == {"m1", "m2", "m3"}
    assert holders(machines, second) == []

    here.delete()
    assert_clean(before, {name: picture(machine) for name, machine in machines.items()}, *REBOOTED)
