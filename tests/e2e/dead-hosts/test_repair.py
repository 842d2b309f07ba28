"""A self-managed cluster of 3+2 hosts with Redfish BMCs loses one host after another.

The tests share the cluster, and each leaves it Ready.
"""

import json
import re
import time

import pytest
import yaml

from labkit import own_wheel
from labkit.add_ons import pretend_queue
from labkit.manifests import ROOT
from labkit.product import wait_for
from labkit.self_managed import OWN, SelfManaged
from sealab import bmc, faults
from sealab.machines import MachineSpec
from sealab.machines.systems import SUDO_USER
from sealab.mirror import FLANNEL, serve
from sealab.versions import PREVIOUS

pytestmark = [pytest.mark.lab, pytest.mark.alone, pytest.mark.timeout(3600)]

MACHINES = {"default-m1": "m1", "default-m2": "m2", "default-m3": "m3", "default-w1": "m4", "default-w2": "m5"}
CONTROL_PLANE, (FIRST, SECOND) = list(MACHINES)[:3], list(MACHINES)[3:]


class Rack:
    """The cluster, its machines and their BMCs, by the names of the hosts."""

    def __init__(self, own, bmcs):
        self.own, self.lab, self.cluster = own, own.site.lab, own.cluster
        self.machines = {host: self.lab.machines[name] for host, name in MACHINES.items()}
        self.bmcs = {host: bmcs[name] for host, name in MACHINES.items()}

    def name_bmcs(self, wrong):
        """Applies the manifest with BMCs and repairs. Control-plane hosts trust a CA, and workers a fingerprint."""
        document = yaml.safe_load(self.own.command("status", "-o", "yaml").stdout)
        document = {**document, "metadata": {"name": OWN[0]}, "status": {}}
        document["spec"]["hostRepair"] = {"after": "60s"}
        secrets = []
        for host in document["spec"]["hosts"]:
            its, secret = self.bmcs[wrong.get(host["name"], host["name"])], f"{host['name']}-bmc"
            trust = (
                {"caSecretRef": {"name": secret, "key": "ca.crt"}} if host["name"] in CONTROL_PLANE else {"fingerprint": its.fingerprint}
            )
            host["bmc"] = {"address": its.address, "port": its.port, "credentialsSecretRef": {"name": secret}, **trust}
            texts = {"username": its.username, "password": its.password, "ca.crt": its.ca}
            secrets.append({"apiVersion": "v1", "kind": "Secret", "metadata": {"name": secret}, "stringData": texts})
        file = self.own.site.folder / "with-bmcs.yaml"
        file.write_text(yaml.safe_dump_all([document, *secrets]))
        self.own.command("apply", "-f", str(file))

    def status(self):
        return self.own.seal(*OWN).get("status", {})

    def says(self, text, seconds):
        """Waits until the status has this text."""
        try:
            wait_for(f"the status to say {text!r}", lambda: text in json.dumps(self.status()), seconds, every=3)
        except AssertionError as error:
            raise AssertionError(f"{error}\n{json.dumps(self.status())[:6000]}") from None

    def orders(self):
        return {host: each.orders() for host, each in self.bmcs.items() if each.orders()}

    def start_database(self, name, host):
        """Starts a StatefulSet whose pod prefers this host. Returns the pod's name."""
        settings = self.machines[host].exec("cat /etc/containerd/config.toml").stdout.decode()
        (pause,) = set(re.findall(r"""["']([^"']*/pause:[^"']+)["']""", settings))
        on_host = {"matchExpressions": [{"key": "kubernetes.io/hostname", "operator": "In", "values": [host]}]}
        pod = {
            "containers": [{"name": "database", "image": pause}],
            "tolerations": [{"key": "node-role.kubernetes.io/control-plane", "operator": "Exists"}],
            "affinity": {"nodeAffinity": {"preferredDuringSchedulingIgnoredDuringExecution": [{"weight": 100, "preference": on_host}]}},
        }
        labels = {"app": name}
        spec = {"serviceName": name, "selector": {"matchLabels": labels}, "template": {"metadata": {"labels": labels}, "spec": pod}}
        self.cluster.kubectl(
            "create",
            "-f",
            "-",
            stdin=json.dumps({"apiVersion": "apps/v1", "kind": "StatefulSet", "metadata": {"name": name}, "spec": spec}),
        )
        assert wait_for("its pod", lambda: self.host_of(f"{name}-0"), 120, every=2) == host
        return f"{name}-0"

    def host_of(self, pod):
        """Returns the host on which the pod runs; empty if it does not run."""
        found = json.loads(self.cluster.kubectl("get", "pod", pod, "-o", "json", "--request-timeout=5s", check=False) or "{}")
        return found["spec"]["nodeName"] if found.get("status", {}).get("phase") == "Running" else ""

    def seconds_until_elsewhere(self, pod, host, began):
        wait_for(f"{pod} to leave {host}", lambda: self.host_of(pod) not in ("", host), 400, every=2)
        seconds = time.monotonic() - began
        print(f"{pod} ran elsewhere after {seconds:.0f} s")  # noqa: T201 - a figure for people who run it with -s
        return seconds

    def assert_ready_without_a_trace(self):
        self.own.wait(*OWN, seconds=600)
        for node in self.cluster.get("nodes")["items"]:
            assert "out-of-service" not in json.dumps(node["spec"]) and not node["spec"].get("unschedulable")


@pytest.fixture(scope="module")
def rack(module_site, tmp_path_factory):
    here = module_site(*(MachineSpec(name, disk_gib=12) for name in MACHINES.values()), images=[])
    machines = {host: here.lab.machines[name] for host, name in MACHINES.items()}
    pretend_queue(machines.values())
    mirror = serve(here.lab.name, here.lab.bridge_address, [f"kubernetes:{PREVIOUS}", FLANNEL, "sealcluster"])
    try:
        own = SelfManaged(here, own_wheel.install(tmp_path_factory.mktemp("user")), {host: machines[host] for host in CONTROL_PLANE})
        masters, nodes = (",".join(machines[host].address for host in hosts) for hosts in (CONTROL_PLANE, (FIRST, SECOND)))
        lab = ["--user", SUDO_USER, "--config-file", str(ROOT / "hack/lab/kubeadm.yaml"), "--mirror", mirror.url, "--key", str(here.key)]
        own.command("run", f"kubernetes:{PREVIOUS}", FLANNEL, "--masters", masters, "--nodes", nodes, "--self-managed", *lab)
        yield Rack(own, bmc.serve(here.lab, list(MACHINES.values())))
    finally:
        mirror.stop()


def test_swapped_bmcs_switch_nothing_and_the_command_in_the_status_frees_the_pod(rack, limit):
    rack.name_bmcs({FIRST: SECOND, SECOND: FIRST})
    rack.says(f"is not proven to be that of {FIRST}: it is the BMC of {SECOND}", 120)
    assert f"it is the BMC of {FIRST}" in rack.own.command("power", "cycle", SECOND, "--yes", code=3).stderr
    assert "it answers at its SSH port" in rack.own.command("power", "is-off", FIRST, "--yes", code=3).stderr
    pod = rack.start_database("unplugged", FIRST)

    faults.power_off(rack.lab, rack.machines[FIRST])
    rack.says(f"it holds up the pods default/{pod}", 180)
    rack.says(f"repairing {FIRST}: the BMC at", 180)
    shown = rack.own.command("status").stdout
    command = re.search(r"sealcluster (power is-off \S+ -c \w+)", shown)[1]
    began = time.monotonic()
    rack.own.command(*command.split(), "--yes")
    limit(rack.seconds_until_elsewhere(pod, FIRST, began), 30, "freeing the pod")

    faults.power_on(rack.lab, rack.machines[FIRST])
    rack.assert_ready_without_a_trace()
    assert rack.orders() == {}


@pytest.fixture(scope="module")
def proven(rack):
    rack.name_bmcs({})
    wait_for("the proofs", lambda: "not proven" not in json.dumps(rack.status()), 120, every=3)
    readings = json.loads(rack.own.command("power", "status", "-o", "json").stdout)["hosts"]
    assert [(each["host"], each["power"]) for each in readings] == [(host, "On") for host in MACHINES]
    return rack


@pytest.mark.parametrize("victim", ["worker", "operator"])
def test_a_frozen_host_is_repaired_without_a_person(proven, victim, limit):
    rack = proven
    host = SECOND if victim == "worker" else wait_for("a working operator", rack.own.working_host, 120, every=2)
    pod, before = rack.start_database(victim, host), rack.orders()
    rack.cluster.addresses.sort(key=rack.machines[host].address.__eq__)  # a frozen API server would delay the measurement
    began = time.monotonic()
    faults.pause(rack.lab, rack.machines[host])
    limit(rack.seconds_until_elsewhere(pod, host, began), 150, "the repair")
    rack.assert_ready_without_a_trace()
    print(f"Ready after {time.monotonic() - began:.0f} s")  # noqa: T201 - as above
    assert rack.orders() == {**before, host: ["ForceOff", "On"]}
    events = rack.cluster.get("events.events.k8s.io", "-n", OWN[1])["items"]
    steps = [event["note"] for event in events if event["reason"] == "HostPower" and event["note"].startswith(host)]
    assert f"{host} is off, and its pods and volumes were freed; it is being powered on" in steps


def test_a_working_host_is_drained_and_cycled_on_request(proven):
    rack = proven
    pod = rack.start_database("cycled", FIRST)
    assert f"power cycle {FIRST}: done" in rack.own.command("power", "cycle", FIRST, "--yes").stderr
    assert (rack.bmcs[FIRST].orders(), rack.host_of(pod) not in ("", FIRST)) == (["ForceOff", "On"], True)
    rack.assert_ready_without_a_trace()
