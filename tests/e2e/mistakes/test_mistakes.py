"""Mistakes of people and surprises of real machines: each is refused or mended, with a reason, and harms nothing.

All tests share one cluster, made from the image `rough`, which behaves like real images. Each also runs alone.
"""

import pytest

from labkit.cleanliness import assert_clean, picture
from labkit.product import wait_for
from sealab.versions import KUBERNETES

pytestmark = [pytest.mark.lab, pytest.mark.timeout(1200)]

IMAGES = (f"rough:{KUBERNETES}", "lab-cni:v1", "hello:v1")

RESOLVERS = "/run/systemd/resolve/resolv.conf"
"""The file that pods get on a host with systemd-resolved."""
HOLD = "import socket, time; s = socket.socket(); s.bind(('', {port})); s.connect(('{address}', 22)); time.sleep(3600)"
"""An outgoing connection that has got a port of the cluster."""

DRAW = """
import socket
found = set()
for _ in range(5000):
    with socket.socket() as drawn:
        drawn.bind(("", 0))
        found.add(drawn.getsockname()[1])
needed = {2379, 2380, 5000, 6443, *range(10248, 10260), *range(30000, 32768)}
print(min(found) < 10000, sorted(found & needed))
"""
"""Draws ports as outgoing connections do. Of 5,000 draws, some 200 would be ports of the cluster."""


@pytest.fixture(scope="module")
def here(module_managed):
    """Four machines, and an operator for the namespace `team`."""
    here = module_managed(4, images=IMAGES, namespace="team")
    here.before = {name: picture(here.site.lab.machines[name]) for name in ("m1", "m2", "m3")}
    return here


def document(here, *workers, **spec):
    return here.site.document(["m1"], ["m2", "m3", *workers], images=IMAGES, **spec)


def running(here, *workers):
    """Waits until the cluster is Ready with the workers m2, m3 and these."""
    here.apply(document(here, *workers))
    here.ready()
    return here.site.lab.machines


def seal(here, *words, check=True):
    """Runs `kubectl seal …` for the management plane."""
    return here.site.cli(*words, "--kubeconfig", str(here.plane.kubeconfig), "-n", here.namespace, check=check)


def test_a_busy_port_names_its_holder_and_a_resolver_inside_the_pod_network_is_refused(here):
    machines = here.site.lab.machines
    hold = HOLD.format(port=10250, address=machines["m1"].address)
    machines["m2"].exec(f'systemd-run --unit=holder python3 -c "{hold}"')
    machines["m3"].exec(f"cp -p {RESOLVERS} /tmp/resolv.conf && echo nameserver 10.75.2.136 >{RESOLVERS}")
    here.apply(document(here))
    busy = here.host_says("m2", "PreflightFailed", seconds=120)["message"]
    assert "ports are in use: 10250 by python3 (process " in busy
    assert "outgoing connection" in busy
    assert "resolver 10.75.2.136 is inside spec.network.podSubnet" in here.host_says("m3", "PreflightFailed", seconds=120)["message"]
    machines["m2"].exec("systemctl stop holder")
    machines["m3"].exec(f"cp -p /tmp/resolv.conf {RESOLVERS}")
    here.ready()


def test_no_outgoing_connection_gets_a_port_of_the_cluster(here):
    machines = running(here)
    for name in ("m1", "m2"):
        drawn = machines[name].exec(f"python3 - <<'DRAW'\n{DRAW}\nDRAW").stdout.decode()
        assert drawn == "True []\n", f"{name}: the image has widened the range, but the cluster's ports are reserved"


def test_a_refused_edit_leaves_the_other_conditions_alone_and_the_cluster_managed(here):
    machines = running(here)

    def statuses():
        return {c["type"]: c["status"] for c in here.get()["status"]["conditions"]}

    healthy = statuses()
    refused = document(here)
    refused["spec"]["kubeadm"] = {**refused["spec"]["kubeadm"], "init": {"nodeRegistration": {"ignorePreflightErrors": ["Mem"]}}}
    here.apply(refused)
    assert "spec.kubeadm.init" in here.stalled("ImmutableField")["message"]
    machines["m2"].exec("systemctl stop kubelet")
    here.told(
        "the kubelet to be started again", lambda: machines["m2"].exec("systemctl is-active kubelet", check=False).returncode == 0, 120
    )
    about_the_refusal = {"Ready", "SpecValid", "Stalled"}
    here.told("only the refusal to be reported", lambda: {k for k, v in statuses().items() if healthy[k] != v} == about_the_refusal, 120)
    running(here)


def test_the_preflight_page_of_a_cluster_that_an_operator_manages(here, tmp_path):
    running(here)
    page = tmp_path / "page.html"
    seal(here, "preflight", "ha", "--html", str(page))
    text = page.read_text()
    assert all(word in text for word in ("ha", "m1", "m2", "m3", "clock"))


def test_a_new_host_behind_a_firewall_joins_once_its_ports_are_open(here):
    machines = running(here)
    master, new = machines["m1"], machines["m4"]
    to_api = f"INPUT -p tcp -s {new.address} --dport 6443 -j DROP"
    to_kubelet = f"INPUT -p tcp -s {master.address} --dport 10250 -j REJECT --reject-with icmp-host-prohibited"
    master.exec(f"iptables -I {to_api}")
    new.exec(f"iptables -I {to_kubelet}")
    here.apply(document(here, "m4"))
    here.told("the closed port of the API server", lambda: f"{master.address}:6443" in here.host("m4").get("message", ""), 60)
    master.exec(f"iptables -D {to_api}")
    here.told("the closed port of the kubelet", lambda: f"{new.address}:10250" in here.host("m4").get("message", ""), 180)
    assert new.exec("test -e /etc/kubernetes/kubelet.conf", check=False).returncode != 0, "it has not joined"
    new.exec(f"iptables -D {to_kubelet}")
    here.ready()


def test_a_wrong_acknowledgement_is_refused_and_the_right_one_releases_the_host(here, fault):
    machines = running(here, "m4")
    lost = machines["m4"]
    fault.power_off(here.site.lab, lost)
    in_use = seal(here, "retry", "ha", "--acknowledge-lost", f"m4={lost.machine_id}", check=False)
    assert in_use.returncode != 0
    assert "m4 is still in spec.hosts" in in_use.stderr
    here.apply(document(here))
    here.stalled("LostHostNeedsAcknowledgement", seconds=240)
    wrong = seal(here, "retry", "ha", "--acknowledge-lost", f"m4={machines['m2'].machine_id}", check=False)
    assert wrong.returncode != 0
    assert f"m4={lost.machine_id}" in wrong.stderr
    seal(here, "retry", "ha", "--acknowledge-lost", f"m4={lost.machine_id}")
    here.told("m4 to be released", lambda: not here.host("m4"), 120)
    here.ready()


def test_hosts_whose_nodes_were_deleted_join_again(here):
    """Restarting the kubelet brings the Node back with another pod network, in which the host's pods cannot be reached."""
    machines = running(here)
    cluster = here.cluster()

    def joins():
        """Identity of each worker's latest join, which writes this file."""
        return {name: machines[name].exec("stat -c '%i %Y' /etc/kubernetes/kubelet.conf", check=False).stdout for name in ("m2", "m3")}

    before = joins()
    machines["m2"].exec("touch /var/lib/kubelet/mine")
    cluster.kubectl("delete", "node", "m2", "m3")
    machines["m3"].exec("systemctl restart kubelet")
    here.told("the reason", lambda: "the Node of m2 was deleted" in str(here.get()["status"]), 60)
    here.told("both to join again", lambda: all(now not in (b"", before[name]) for name, now in joins().items()), 600)
    here.ready()
    assert cluster.ready_nodes() == {"m1", "m2", "m3"}
    machines["m2"].exec("rm /var/lib/kubelet/mine && test -s /var/lib/sealcluster/before-rejoin.1/etc/kubernetes/kubelet.conf")
    cluster.kubectl("delete", "pod", "-l", "app=hello")  # the new ones spread over both hosts

    def answering():
        pods = [p for p in cluster.pods("app=hello", "default") if p["status"].get("podIP")]
        port = pods[0]["spec"]["containers"][0]["ports"][0]["containerPort"] if pods else 0
        asked = {p["spec"]["nodeName"]: machines["m1"].exec(f"curl -sf -m 5 {p['status']['podIP']}:{port}", check=False) for p in pods}
        return {name for name, done in asked.items() if done.returncode == 0} >= {"m2", "m3"}

    wait_for("the pods on both hosts to answer", answering, 120)


def test_a_deleted_namespace_leaves_machines_as_they_were(here):
    """The Secret for SSH goes first, and the image's check script has left a program."""
    machines = running(here)
    assert "/usr/bin/lsof" not in here.before["m2"]["files"]
    machines["m2"].exec("test -x /usr/bin/lsof")
    here.plane.kubectl("delete", "namespace", here.namespace, "--wait=false")
    wait_for("the namespace to be gone", lambda: here.plane.kubectl("get", "namespace", here.namespace, check=False).returncode != 0, 300)
    assert_clean(here.before, {name: picture(machines[name]) for name in here.before})
