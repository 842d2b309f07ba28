"""The built-in add-ons, from a bundle, on machines that reach no mirror: each does its job, also after faults and an upgrade."""

import json
import urllib.request

import pytest

from labkit.add_ons import ALL, apply, pretend_queue, states
from labkit.built_in import HELLO, mirror_of
from labkit.cleanliness import REBOOTED, assert_clean, picture
from labkit.cluster import Cluster
from labkit.first_run import VOLUMES
from labkit.manifests import ROOT
from labkit.product import wait_for
from sealab import faults
from sealab.machines.systems import SUDO_USER
from sealab.versions import KUBERNETES, PREVIOUS

pytestmark = [pytest.mark.lab, pytest.mark.timeout(3600)]  # the add-ons may have to be built first

APPLICATION = f"""
apiVersion: v1
kind: PersistentVolumeClaim
metadata: {{name: data}}
spec: {{accessModes: [ReadWriteOnce], resources: {{requests: {{storage: 1Mi}}}}}}
---
apiVersion: apps/v1
kind: StatefulSet
metadata: {{name: keeper}}
spec:
  selector: {{matchLabels: {{app: keeper}}}}
  template:
    metadata: {{labels: {{app: keeper}}}}
    spec:
      terminationGracePeriodSeconds: 1
      containers:
      - {{name: keeper, image: "busybox:1.37.0", command: [sleep, "1d"], volumeMounts: [{{name: data, mountPath: /data}}]}}
      volumes: [{{name: data, persistentVolumeClaim: {{claimName: data}}}}]
---
apiVersion: apps/v1
kind: DaemonSet
metadata: {{name: shop}}
spec:
  selector: {{matchLabels: {{app: shop}}}}
  template:
    metadata: {{labels: {{app: shop}}}}
    spec: {{terminationGracePeriodSeconds: 1, containers: [{{name: shop, image: "{HELLO}"}}]}}
---
apiVersion: v1
kind: Service
metadata: {{name: shop}}
spec: {{selector: {{app: shop}}, ports: [{{port: 80, targetPort: 8080}}]}}
---
apiVersion: networking.k8s.io/v1
kind: Ingress
metadata: {{name: shop}}
spec:
  rules:
  - host: ingress.example
    http: {{paths: [{{path: /, pathType: Prefix, backend: {{service: {{name: shop, port: {{number: 80}}}}}}}}]}}
---
apiVersion: gateway.networking.k8s.io/v1
kind: HTTPRoute
metadata: {{name: shop}}
spec:
  parentRefs: [{{name: traefik, namespace: traefik}}]
  hostnames: [gateway.example]
  rules: [{{backendRefs: [{{name: shop, port: 80}}]}}]
"""


def answer(address, name):
    request = urllib.request.Request(f"http://{address}/", headers={"Host": name})
    try:
        with urllib.request.build_opener(urllib.request.ProxyHandler({})).open(request, timeout=2) as response:
            return response.read().decode()
    except OSError as error:
        return str(error)


def assert_reachable(address, seconds=120):
    for name in ("ingress.example", "gateway.example"):
        wait_for(f"{name} at {address}", lambda name=name: answer(address, name).startswith("hello from shop-"), seconds, every=1)


def assert_working(cluster, address):
    def nodes_with_metrics():
        return [line for line in cluster.kubectl("top", "nodes", "--no-headers", check=False).splitlines() if "unknown" not in line]

    wait_for("kubectl top", lambda: len(nodes_with_metrics()) == len(cluster.ready_nodes()), 120, every=3)
    wait_for(
        "the volume's data", lambda: cluster.kubectl("exec", "keeper-0", "--", "cat", "/data/file", check=False) == "kept\n", 180, every=3
    )
    assert_reachable(address)


def write_data(cluster):
    cluster.kubectl("rollout", "status", "statefulset/keeper", "--timeout=180s", timeout=190)
    assert cluster.get("pvc", "data")["status"]["phase"] == "Bound"
    cluster.kubectl("exec", "keeper-0", "--", "sh", "-c", "echo kept > /data/file")


def unused_address(here):
    return f"{here.lab.machines['m1'].address.rpartition('.')[0]}.240"


def test_they_work_from_a_bundle_and_outlast_a_lost_host_and_an_upgrade(site, tmp_path):
    here, archive = site(3, images=["hello:v1"]), tmp_path / "site.tar"
    machines, address = here.lab.machines, unused_address(here)
    pretend_queue(machines.values())
    before = {name: picture(machine) for name, machine in machines.items()}
    add_ons = ["--with", "standard,metallb,traefik"]
    with mirror_of(KUBERNETES, PREVIOUS, add_ons=ALL) as mirror:
        images = [f"kubernetes:{KUBERNETES}", f"kubernetes:{PREVIOUS}", "--network", "flannel", *add_ons]
        here.cli("image", "bundle", *images, "--file", str(archive), "--mirror", mirror.url, "--state", str(tmp_path / "elsewhere"))
    hosts = ["--user", SUDO_USER, "--masters", machines["m1"].address, "--nodes", f"{machines['m2'].address},{machines['m3'].address}"]
    settings = ["--set", f"metallb.addresses={address}/32", "--config-file", str(ROOT / "hack/lab/kubeadm.yaml"), "--mirror", str(archive)]
    images = [f"kubernetes:{PREVIOUS}", here.registry.ref("hello:v1"), "--network", "flannel"]
    here.cli("run", *images, *hosts, *add_ons, *settings, *here.flags(), timeout=1200)

    cluster = Cluster(here.kubeconfig("default"))
    status = json.loads(here.cli("status", "-o", "json", "--state", str(here.folder / "state")).stdout)["status"]
    assert states(status) == dict.fromkeys(ALL, "Ready")
    apply(cluster, APPLICATION)
    write_data(cluster)
    assert_working(cluster, address)

    by_node = dict(zip(("default-m1", "default-w1", "default-w2"), machines.values(), strict=True))
    (announcement,) = cluster.get("servicel2statuses", "-n", "metallb-system")["items"]
    announcer = by_node[announcement["status"]["node"]]
    keeper = by_node[cluster.get("pod", "keeper-0")["spec"]["nodeName"]]
    faults.power_off(here.lab, announcer)
    assert_reachable(address, seconds=180)
    faults.power_on(here.lab, announcer)
    if keeper is not announcer:
        faults.reboot(here.lab, keeper)
    wait_for("all Nodes", lambda: cluster.kubectl("get", "--raw", "/readyz", check=False) and len(cluster.ready_nodes()) == 3, 180, every=2)
    assert_working(cluster, address)

    here.cli("run", f"kubernetes:{KUBERNETES}", *here.flags(), timeout=1500)
    assert {node["status"]["nodeInfo"]["kubeletVersion"] for node in cluster.get("nodes")["items"]} == {KUBERNETES}
    assert_working(cluster, address)

    here.cli("delete", "default", "--reset", "--yes", "--state", str(here.folder / "state"))
    assert keeper.exec("cat /opt/local-path-provisioner/*/file").stdout == b"kept\n"
    assert_clean(before, {name: picture(machine) for name, machine in machines.items()}, VOLUMES, *REBOOTED)


def test_the_operator_installs_changes_repairs_and_removes_them(managed):
    with mirror_of(KUBERNETES, add_ons=ALL) as mirror:
        here = managed(2, images=["hello:v1"], SEALCLUSTER_MIRROR=mirror.url)
        pretend_queue(here.site.lab.machines.values())
        address = unused_address(here.site)
        other_address = address.replace(".240", ".241")
        document = here.site.document(["m1"], ["m2"], images=["hello:v1"])
        entries = {name: {"name": name, "ref": ref} for name, ref in ALL.items()}
        entries["metallb"]["values"] = {"addresses": [f"{address}/32"]}
        built_in = [{"name": "kubernetes", "ref": f"kubernetes:{KUBERNETES}"}, {"name": "flannel", "ref": "flannel:v0.28.11"}]
        document["spec"]["images"] = [*built_in, *document["spec"]["images"], *entries.values()]
        here.apply(document)
        assert states(here.ready(seconds=1200)["status"]) == dict.fromkeys(ALL, "Ready")
        cluster = here.cluster()
        apply(cluster, APPLICATION)
        write_data(cluster)
        assert_working(cluster, address)

        def inventory_digest():
            return cluster.get("configmap", "-n", "kube-system", "sealcluster-add-on-metallb")["data"]["digest"]

        entries["metallb"]["values"] = {"addresses": [f"{other_address}/32"]}
        here.apply(document)
        wait_for("the change to begin", lambda: not inventory_digest(), 120, every=0.05)
        here.operator.kill()
        assert not inventory_digest(), "the operator was killed in the middle"
        here.operator.start()
        here.ready()
        assert_reachable(other_address)

        cluster.kubectl("delete", "deployment", "-n", "kube-system", "metrics-server")
        wait_for(
            "its return", lambda: cluster.kubectl("get", "deployment", "-n", "kube-system", "metrics-server", check=False), 120, every=2
        )
        here.ready()

        entries["metallb"]["mode"] = entries["local-path"]["mode"] = "Remove"
        here.apply(document)
        assert states(here.ready()["status"]) == {**dict.fromkeys(ALL, "Ready"), "metallb": "Removed", "local-path": "Removed"}
    assert cluster.get("deployments,daemonsets,ipaddresspools", "-n", "metallb-system")["items"] == []
    assert cluster.get("storageclasses")["items"] == []
    assert cluster.get("namespace", "metallb-system")["status"]["phase"] == "Active"
    assert cluster.get("deployments", "-n", "traefik")["items"] == [], "without a range, Traefik moves to the hosts' ports"
    assert_working(cluster, here.site.lab.machines["m2"].address)
