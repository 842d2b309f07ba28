"""A cluster that is not like ours keeps what it has, and a host whose conversion fails works as before."""

import base64

import pytest
import yaml
from cryptography import x509

from labkit import foreign, unusual_cluster
from labkit.machines import numbered
from labkit.network import is_ready_without_alarm
from labkit.product import wait_for
from labkit.worker_clients import Writer
from sealab import faults
from sealab.machines.systems import UBUNTU
from sealab.versions import KUBERNETES

pytestmark = [pytest.mark.lab, pytest.mark.timeout(2400)]

IMAGE = f"kubernetes:{KUBERNETES}"
AUTHORITIES = {"apiserver": "ca", "etcd/peer": "etcd/ca", "etcd/server": "etcd/ca"}
INSTALLATION = """
dpkg-query -W kubelet containerd
dpkg --verify kubelet containerd
systemctl show -p FragmentPath -p Environment -p UnitFileState kubelet containerd
ls /etc/systemd/system/kubelet.service.d/10-* /usr/bin/kubernetes-* 2>/dev/null
cat /etc/containerd/config.toml
"""


def certificates(machines):
    return {(machine.name, name): unusual_cluster.read_certificate(machine, name) for machine in machines for name in AUTHORITIES}


def names(certificate):
    return set(certificate.extensions.get_extension_for_class(x509.SubjectAlternativeName).value)


def runtimes(cluster):
    return {node["metadata"]["name"]: node["status"]["nodeInfo"]["containerRuntimeVersion"] for node in cluster.get("nodes")["items"]}


@pytest.mark.alone
def test_two_networks_flags_a_floating_address_and_encrypted_secrets_survive(site):
    here = site(*numbered(4, disk_gib=12, system=UBUNTU), images=[IMAGE])
    *control_plane, worker = here.lab.machines.values()
    cluster = foreign.by_kubeadm(here, [machine.name for machine in control_plane], [worker.name], KUBERNETES, unusual=True)
    cluster.kubectl("create", "secret", "generic", "theirs", "--from-literal=word=kept")
    for machine in control_plane:
        for name, authority in AUTHORITIES.items():
            unusual_cluster.age(machine, name, authority)
    before, former = certificates(control_plane), runtimes(cluster)

    with Writer(cluster, worker) as writer:
        seen = foreign.look(here)
        assert "  kubelet/--max-pods: 77  # carried over" in seen.stderr
        document = yaml.safe_load(seen.stdout)
        here.apply(document, timeout=900)
        renewed = certificates(control_plane)
        assert [key for key in before if renewed[key].not_valid_after_utc <= before[key].not_valid_after_utc] == []

        faults.reboot(here.lab, control_plane[1])
        wait_for("the rebooted host", lambda: foreign.has_flag(control_plane[1]) and foreign.all_pods_ready(cluster), 300, 3)
        document["spec"]["images"] = [{"name": "kubernetes", "ref": here.registry.ref(IMAGE)}]
        (here.folder / "converted.yaml").write_text(yaml.safe_dump(document))
        assert "# carried over" in here.cli("plan", "-f", str(here.folder / "converted.yaml"), *here.flags()).stdout
        here.apply(document, timeout=1500)
    print(f"{len(writer.waits)} writes, the longest {writer.longest():.1f} s")  # noqa: T201 - for people who read the output

    assert writer.lost == []
    assert base64.b64decode(cluster.get("secret", "theirs")["data"]["word"]) == b"kept"
    assert b"k8s:enc:aescbc:v1:theirs" in cluster.etcdctl(here, "m1", "get", "/registry/secrets/default/theirs")
    assert set(runtimes(cluster).values()).isdisjoint(former.values())
    assert {node["status"]["capacity"]["pods"] for node in cluster.get("nodes")["items"]} == {"77"}
    assert [key for key, now in certificates(control_plane).items() if not names(before[key]) <= names(now)] == []
    peers = {url for member in cluster.etcd_members(here, "m1") for url in member["peerURLs"]}
    assert peers == {f"https://{unusual_cluster.private_address(machine)}:2380" for machine in control_plane}
    assert worker.exec(f"curl -s --cacert /etc/kubernetes/pki/ca.crt https://{unusual_cluster.FLOATING}:6443/readyz").stdout == b"ok"


def test_a_host_whose_init_script_fails_is_ready_as_it_was_and_no_network_alarm_is_raised(managed):
    here = managed(*numbered(2, disk_gib=12, system=UBUNTU), images=[IMAGE])
    cluster, worker = foreign.by_kubeadm(here.site, ["m1"], ["m2"], KUBERNETES), here.site.lab.machines["m2"]
    document = yaml.safe_load(foreign.look(here.site).stdout)
    document["spec"]["ssh"] = here.site.document([])["spec"]["ssh"]
    here.apply(document)
    here.told("the probes", lambda: is_ready_without_alarm(here) and here.condition("NetworkHealthy")["status"] == "True", 180)
    assert here.condition("NetworkHealthy")["message"] == "the probes find no fault on 2 hosts"

    before, former = worker.exec(INSTALLATION).stdout.decode().splitlines(), runtimes(cluster)["m2"]
    worker.exec("touch /etc/broken")
    document["spec"]["images"] = [{"name": "kubernetes", "ref": here.site.registry.ref(IMAGE)}]
    document["spec"]["configs"] = [{"path": "scripts/init.sh", "strategy": "append", "data": "[ ! -e /etc/broken ]\n"}]
    here.apply(document)
    here.told("the failure", lambda: is_ready_without_alarm(here) or here.host("m2").get("reason") == "ScriptFailed", 900)
    assert worker.exec(INSTALLATION).stdout.decode().splitlines() == before
    cluster.kubectl("run", "afterwards", "--image=mirror.example:5000/hello:v1", "--overrides", '{"spec": {"nodeName": "m2"}}')
    cluster.kubectl("wait", "--for=condition=Ready", "--timeout=120s", "pod/afterwards", "node/m2", timeout=130)
    assert runtimes(cluster)["m2"] == former != runtimes(cluster)["m1"]
    cluster.kubectl("delete", "pod", "afterwards", "--grace-period=1")

    worker.exec("rm /etc/broken")
    here.kubectl("annotate", "sealcluster", "ha", "sealcluster.io/retry=1")
    here.told("Ready", lambda: is_ready_without_alarm(here), 600)
    assert len(set(runtimes(cluster).values())) == 1
    assert worker.exec("dpkg-query -W kubelet containerd", check=False).stdout == b""
