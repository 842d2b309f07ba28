"""Machines get other addresses, and their cluster follows. Hosts by name."""

import json
import subprocess
import time
from concurrent.futures import ThreadPoolExecutor

import pytest
import yaml

from labkit.built_in import HELLO, assert_pods_connected
from labkit.cluster import Cluster
from labkit.manifests import ROOT
from labkit.product import wait_for
from labkit.traffic import ApiClient
from sealab import faults
from sealab.machines import MachineSpec
from sealab.machines.systems import UBUNTU
from sealab.mirror import FLANNEL
from sealab.versions import KUBERNETES

pytestmark = [pytest.mark.lab, pytest.mark.alone, pytest.mark.timeout(3600)]

IMAGES = (f"kubernetes:{KUBERNETES}", FLANNEL, "hello:v1")
CONTROL_PLANE, WORKERS = ["m1", "m2", "m3"], ["m4", "m5"]


def start_keeper(cluster, machine, node):
    """A pod with data on a local volume."""
    machine.exec("mkdir -p /srv/kept && echo precious >/srv/kept/file && sync")
    container = {"name": "keeper", "image": HELLO, "volumeMounts": [{"name": "kept", "mountPath": "/kept"}]}
    spec = {"nodeName": node, "containers": [container], "volumes": [{"name": "kept", "hostPath": {"path": "/srv/kept"}}]}
    cluster.kubectl(
        "create", "-f", "-", stdin=json.dumps({"apiVersion": "v1", "kind": "Pod", "metadata": {"name": "keeper"}, "spec": spec})
    )
    cluster.kubectl("label", "node", node, "rack=7")
    cluster.kubectl("wait", "--for=condition=Ready", "--timeout=120s", "pod/keeper", timeout=130)


def assert_kept(cluster, machine, node, client):
    assert int(cluster.get("configmap", "traffic")["data"]["count"]) >= client.confirmed > 0
    cluster.kubectl("wait", "--for=condition=Ready", "--timeout=180s", "pod/keeper", timeout=190)
    assert machine.exec("cat /srv/kept/file").stdout == b"precious\n"
    assert cluster.get("node", node)["metadata"]["labels"]["rack"] == "7"


def ship(site, cluster, control_plane):
    """All machines lose power while a client writes, and come back in another subnet. Returns the client."""
    lab = site.lab
    cluster.kubectl("delete", "configmap", "traffic", "--ignore-not-found")
    addresses = [lab.machines[name].address for name in control_plane]
    with ThreadPoolExecutor(len(lab.machines)) as pool:
        with ApiClient(cluster.kubeconfig, lambda: addresses, site.folder, timeout=2) as client:
            wait_for("some writes", lambda: client.writes > 10, 60)
            list(pool.map(lambda machine: faults.power_off(lab, machine), lab.machines.values()))
        faults.change_network(lab)
    for machine in lab.machines.values():
        faults.power_on(lab, machine)
    return client


def node_addresses(cluster):
    nodes = cluster.get("nodes")["items"]
    return {n["metadata"]["name"]: next(a["address"] for a in n["status"]["addresses"] if a["type"] == "InternalIP") for n in nodes}


def assert_followed(site, cluster):
    machines = site.lab.machines
    assert node_addresses(cluster) == {name: machine.address for name, machine in machines.items()}
    urls = {member["name"]: member["peerURLs"] for member in cluster.etcd_members(site, "m1")}
    assert urls == {name: [f"https://{machines[name].address}:2380"] for name in CONTROL_PLANE}
    assert not any(b"SEALCLUSTER" in machine.exec("iptables-save").stdout for machine in machines.values())
    assert_pods_connected(cluster, WORKERS + CONTROL_PLANE[:1])


def test_three_and_two_hosts_move_one_by_one_and_all_at_once(site, limit):
    here = site(5, images=IMAGES)
    lab, machines, cluster = here.lab, here.lab.machines, Cluster(here.kubeconfig())
    network = lab.state.network

    def apply(address):
        return here.apply(here.document(CONTROL_PLANE, WORKERS, images=IMAGES, endpoint={"address": address}), timeout=900)

    apply(str(network[100]))
    start_keeper(cluster, machines["m4"], "m4")
    etcd = cluster.etcd(here, "m1")["header"]["cluster_id"]

    # m1 also serves the registry, and has both addresses for a while. m5 loses its former one at once.
    with ApiClient(cluster.kubeconfig, lambda: [machines[name].address for name in CONTROL_PLANE], here.folder) as client:
        former = machines["m1"].address
        machines["m1"].exec(f"sysctl -w net.ipv4.conf.eth0.promote_secondaries=1 && ip addr add {network[51]}/24 dev eth0")
        machines["m5"].exec(f"ip -4 addr flush eth0 && ip addr add {network[55]}/24 dev eth0 && ip route add default via {network[1]}")
        faults.set_address(lab, machines["m1"], str(network[51]))
        faults.set_address(lab, machines["m5"], str(network[55]))
        apply(str(network[100]))
        machines["m1"].exec(f"ip addr del {former}/24 dev eth0")
        healthy = "curl -s -f -m 3 http://127.0.0.1:2381/health"  # its connections from the former address are cut
        wait_for("etcd on m1", lambda: machines["m1"].exec(healthy, check=False).returncode == 0, 60)
        assert_followed(here, cluster)
    assert client.failures == []

    client = ship(here, cluster, CONTROL_PLANE)
    began = time.monotonic()
    apply(str(lab.state.network[100]))
    took = time.monotonic() - began
    print(f"Ready after {took:.0f} s")  # noqa: T201 - for people who read the output
    assert_kept(cluster, machines["m4"], "m4", client)
    assert_followed(here, cluster)
    assert cluster.etcd(here, "m1")["header"]["cluster_id"] == etcd
    assert f"https://{lab.state.network[100]}:6443" in here.kubeconfig().read_text()
    assert machines["m1"].exec("ls /var/lib/etcd/member.before-move").stdout.split() == [b"snap", b"wal"]

    for machine in machines.values():
        faults.reboot(lab, machine)
        boot = machine.exec("cat /proc/sys/kernel/random/boot_id").stdout.decode().strip()
        ask = ("get", "node", machine.name, "-o", "jsonpath={.status.nodeInfo.bootID}")
        wait_for(f"{machine.name} to be back", lambda ask=ask, boot=boot: cluster.kubectl(*ask, check=False) == boot, 180, every=2)
    apply(str(lab.state.network[100]))
    assert_followed(here, cluster)
    limit(took, 180, "the move of all hosts")


def test_one_host_by_name_behind_a_jump_host_with_a_key_of_the_agent_moves(site, ssh_agent, monkeypatch, limit):
    here = site(MachineSpec("m1", user="ops", port=2222), MachineSpec("jump", system=UBUNTU), images=IMAGES)
    machine, jump = here.lab.machines.values()
    cluster, state, config = Cluster(here.kubeconfig("default")), ["--state", str(here.folder / "state")], here.folder / ".ssh/config"

    def describe_network():
        """Only the jump host knows the name."""
        jump.exec(f"sed -i /lab.test/d /etc/hosts && echo {machine.address} one.lab.test >>/etc/hosts")
        config.write_text(
            f"Host one\n HostName one.lab.test\n User ops\n Port 2222\n ProxyJump gate\nHost gate\n HostName {jump.address}\n User ops\n"
        )

    config.parent.mkdir(exist_ok=True)
    describe_network()
    monkeypatch.setenv("HOME", str(here.folder))
    monkeypatch.setenv("SSH_AUTH_SOCK", ssh_agent)
    subprocess.run(["ssh-add", "-q", here.key], check=True)
    options = ["--masters", "one", "--config-file", str(ROOT / "hack/lab/kubeadm.yaml"), "--insecure-registry", here.registry.address]
    here.cli("run", *map(here.registry.ref, IMAGES), *options, *state)
    manifest = yaml.safe_load((here.folder / "state/default/cluster.yaml").read_text())
    spec = manifest["spec"]
    assert (spec["hosts"][0]["address"], spec["hosts"][0]["port"], spec["ssh"]["user"]) == ("one.lab.test", 2222, "ops")
    assert node_addresses(cluster) == {"default-m1": machine.address}
    assert "PRIVATE KEY" not in (here.folder / "state/default/secrets/cli.json").read_text()
    start_keeper(cluster, machine, "default-m1")

    client = ship(here, cluster, ["m1"])
    describe_network()
    spec["ssh"]["bastion"]["address"] = jump.address
    file = here.folder / "moved.yaml"
    file.write_text(yaml.safe_dump(manifest))
    stopped = here.cli("apply", "-f", str(file), *state, check=False)
    assert f"set nodeIP: {machine.address} for default-m1" in stopped.stderr
    spec["hosts"][0]["nodeIP"] = machine.address
    file.write_text(yaml.safe_dump(manifest))
    assert "the API is back" in here.cli("plan", "-f", str(file), *state).stdout
    began = time.monotonic()
    here.cli("apply", "-f", str(file), *state)
    took = time.monotonic() - began
    print(f"Ready after {took:.0f} s")  # noqa: T201
    assert_kept(cluster, machine, "default-m1", client)
    assert node_addresses(cluster) == {"default-m1": machine.address}
    assert_pods_connected(cluster, ["default-m1"])
    limit(took, 180, "the move of the only host")
