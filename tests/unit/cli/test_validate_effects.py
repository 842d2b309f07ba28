"""`validate --previous` tells what each changed field drains, restarts or resets."""

import base64
import cProfile
import json
import subprocess
import sys

import pytest

from unit.cli.test_validate_repository import HOSTS, _in_an_empty_folder, cluster, compare, write  # noqa: F401 - fixtures

ALL = "5 hosts (m1, m2, m3 and 2 more)"
CONTROL_PLANE = "the API server, the controller manager and the scheduler on m1, m2, m3"
ROOT = {"name": "kubernetes", "ref": "kubernetes:v1.34.3"}
FLANNEL = {"name": "flannel", "ref": "flannel:v0.28.11"}
SCRIPT = {"hostScripts": [{"name": "tune", "script": "true"}]}
MANUAL = {"rollout": {"approval": "Manual"}}
WINDOWS = {"windows": [{"schedule": "0 22 * * sat", "duration": "1h"}]}
TASK = {"rollout": {"task": {"configMapKeyRef": {"name": "os", "key": "run"}}}}
FROM_SECRET = {"hostScripts": [{"name": "tune", "scriptFrom": {"secretKeyRef": {"name": "os", "key": "run"}}}]}
HOLD = {"rollout": {"hold": {"stage": "later"}}}
IMAGE = "only the image tells whether the hosts' files change"
FIRST_HOST = "only the cluster knows which host ran kubeadm init"
BALANCER = "may restart the load balancer on w1, w2: only the hosts tell which load balancer they run now"
WAITING = "may start disruptive work: only the cluster knows what waits for this"


def w2(**fields):
    return {"hosts": [*HOSTS[:4], HOSTS[4] | fields]}


def images(*entries):
    return {"images": list(entries)}


def kubeadm(**documents):
    return {"kubeadm": documents}


ADOPTED = {"adopt": True, "images": [], "network": {"podSubnet": "10.244.0.0/16", "serviceSubnet": "10.96.0.0/16"}}
LATER = w2(labels={"stage": "later"})
NO_EXECUTE = w2(taints=[{"key": "a", "effect": "NoExecute"}])
CASES = {
    "a script": ({}, SCRIPT, [f"spec.hostScripts[tune]: drains {ALL}"]),
    "a removed script": (SCRIPT, {}, ["spec.hostScripts[tune]: applies at once"]),
    "an approval": (MANUAL, MANUAL | SCRIPT, [f"spec.hostScripts[tune]: drains {ALL} after an approval"]),
    "a window": ({"rollout": WINDOWS}, {"rollout": WINDOWS} | SCRIPT, [f"spec.hostScripts[tune]: drains {ALL} in a maintenance window"]),
    "a pause": ({"paused": True}, {"paused": True} | w2(labels={"a": "b"}), ["spec.hosts[].labels: applies once the cluster is unpaused"]),
    "a label and a script that selects it": (
        {},
        w2(labels={"gpu": "yes"}) | {"hostScripts": [{"name": "gpu", "script": "true", "hostSelector": {"gpu": "yes"}}]},
        ["spec.hosts[].labels: applies at once", "spec.hostScripts[gpu]: drains w2"],
    ),
    "a held worker": (
        HOLD | LATER,
        HOLD | LATER | SCRIPT,
        [
            "spec.hostScripts[tune]: drains 4 hosts (m1, m2, m3 and 1 more)",
            "spec.hostScripts[tune]: reaches w2 only after a hold or maintenance has ended",
        ],
    ),
    "the end of a hold": (HOLD | LATER, LATER, ["spec.rollout.hold: may drain w2: only the cluster knows which updates were held back"]),
    "maintenance": (MANUAL, MANUAL | w2(maintenance=True), ["spec.hosts[].maintenance: drains w2"]),
    "the only worker": (
        {"hosts": HOSTS[:4]},
        {"hosts": HOSTS[:4]} | SCRIPT,
        ["spec.hostScripts[tune]: drains m1, m2, m3", "spec.hostScripts[tune]: updates w1 without a drain"],
    ),
    "reboots": (
        MANUAL,
        {"rollout": {"approval": "Manual", "reboot": "IfRequired"}},
        [f"spec.rollout.reboot: may drain {ALL}: only the hosts tell whether they need a reboot"],
    ),
    "no more approvals": (MANUAL, {}, [f"spec.rollout.approval: {WAITING}"]),
    "no more windows": ({"rollout": WINDOWS}, {}, [f"spec.rollout.windows: {WAITING}"]),
    "the end of a pause": ({"paused": True}, {}, [f"spec.paused: {WAITING}"]),
    "a flag of the kubelets that join": (
        {},
        kubeadm(join={"nodeRegistration": {"kubeletExtraArgs": {"v": "2"}}}),
        [f"spec.kubeadm.join: may restart the kubelet on m1, m2, m3: {FIRST_HOST}", "spec.kubeadm.join: restarts the kubelet on w1, w2"],
    ),
    "one of the first host": (
        {},
        kubeadm(init={"nodeRegistration": {"kubeletExtraArgs": {"v": "2"}}}),
        [f"spec.kubeadm.init: may restart the kubelet on m1, m2, m3: {FIRST_HOST}"],
    ),
    "patches": (
        {},
        kubeadm(init={"patches": {"directory": "/etc/patches"}}),
        [
            "spec.kubeadm.init: may drain m1, m2, m3: only the hosts tell how much room their kubelets leave for pods now",
            f"spec.kubeadm.init: may restart the kubelet on m1, m2, m3: {FIRST_HOST}",
            f"spec.kubeadm.init: may restart etcd, {CONTROL_PLANE}: only the hosts have the patches",
        ],
    ),
    "a taint that evicts": (
        MANUAL,
        MANUAL | NO_EXECUTE,
        ["spec.hosts[].taints: may evict the pods of w2 without a drain: only the cluster knows which pods tolerate the taint"],
    ),
    "that taint stays": (NO_EXECUTE, NO_EXECUTE | {"installPackages": True}, ["spec.installPackages: applies at once"]),
    "another taint": ({}, w2(taints=[{"key": "a", "effect": "NoSchedule"}]), ["spec.hosts[].taints: applies at once"]),
    "another load balancer": ({}, {"endpoint": {"loadBalancer": "haproxy"}}, [f"spec.endpoint.loadBalancer: {BALANCER}"]),
    "its image": ({}, {"endpoint": {"loadBalancerImage": "registry.example/x:1"}}, [f"spec.endpoint.loadBalancerImage: {BALANCER}"]),
    "a name for the API": (MANUAL, MANUAL | {"endpoint": {"host": "api.example"}}, ["spec.endpoint.host: applies at once"]),
    "a flag of the API server": (
        {},
        kubeadm(cluster={"apiServer": {"extraArgs": {"event-ttl": "2h"}}}),
        [f"spec.kubeadm.cluster: restarts the kubelet on {ALL}", f"spec.kubeadm.cluster: restarts {CONTROL_PLANE}"],
    ),
    "a flag of etcd": (
        {},
        kubeadm(cluster={"etcd": {"local": {"extraArgs": {"heartbeat-interval": "200"}}}}),
        [f"spec.kubeadm.cluster: restarts the kubelet on {ALL}", f"spec.kubeadm.cluster: restarts etcd, {CONTROL_PLANE}"],
    ),
    "a flag of the scheduler": (
        {},
        kubeadm(cluster={"scheduler": {"extraArgs": {"v": "2"}}}),
        [f"spec.kubeadm.cluster: restarts the kubelet on {ALL}", "spec.kubeadm.cluster: restarts the scheduler on m1, m2, m3"],
    ),
    "more pods": ({}, w2(kubelet={"maxPods": 200}), ["spec.hosts[].kubelet: restarts the kubelet on w2"]),
    "fewer pods": (
        {},
        w2(kubelet={"maxPods": 50}),
        ["spec.hosts[].kubelet: drains w2", "spec.hosts[].kubelet: restarts the kubelet on w2"],
    ),
    "a reservation that a large host has by default": (
        {},
        w2(kubelet={"kubeReserved": {"memory": "1Gi"}}),
        [
            "spec.hosts[].kubelet: may drain w2: only the hosts tell how much room their kubelets leave for pods now",
            "spec.hosts[].kubelet: restarts the kubelet on w2",
        ],
    ),
    "kube-proxy": (
        {},
        {"network": {"proxyMode": "nftables"}},
        [f"spec.network.proxyMode: restarts the kubelet on {ALL}", "spec.network.proxyMode: restarts kube-proxy on all hosts"],
    ),
    "an upgrade": (
        {},
        images(ROOT | {"ref": "kubernetes:v1.34.4"}),
        [
            f"spec.images[kubernetes].ref: drains {ALL}",
            f"spec.images[kubernetes].ref: restarts {CONTROL_PLANE}",
            "spec.images[kubernetes].ref: restarts kube-proxy on all hosts",
        ],
    ),
    "another recipe": (images(ROOT | {"recipe": 5}), images(ROOT | {"recipe": 6}), [f"spec.images[kubernetes].recipe: drains {ALL}"]),
    "a first recipe": ({}, images(ROOT | {"recipe": 6}), [f"spec.images[kubernetes].recipe: may drain {ALL}: {IMAGE}"]),
    "a variable of the recipe": ({}, w2(env={"criSnapshotter": "native"}), ["spec.hosts[].env: drains w2"]),
    "another variable": ({}, {"env": {"GREETING": "hi"}}, ["spec.env: applies at once"]),
    "variables that cancel each other out": (
        {"env": {"criSnapshotter": "native"}},
        images(ROOT | {"env": {"criSnapshotter": "native"}}),
        ["spec.images[kubernetes].env: applies at once", "spec.env: applies at once"],
    ),
    "a variable of an unknown image": (
        images(ROOT | {"ref": "registry.example/kubernetes:v1.34.3"}),
        images(ROOT | {"ref": "registry.example/kubernetes:v1.34.3"}) | w2(env={"A": "b"}),
        [f"spec.hosts[].env: may drain w2: {IMAGE}"],
    ),
    "a config": ({}, {"configs": [{"path": "etc/own.conf", "data": "a"}]}, [f"spec.configs: drains {ALL}"]),
    "a config for an unknown image": (
        images(ROOT | {"ref": "registry.example/kubernetes:v1.34.3"}),
        images(ROOT | {"ref": "registry.example/kubernetes:v1.34.3"}) | {"configs": [{"path": "etc/own.conf", "data": "a"}]},
        [f"spec.configs: may drain {ALL}: {IMAGE}"],
    ),
    "an unknown image": ({}, images(ROOT, {"name": "x", "ref": "registry.example/x:v1"}), [f"spec.images[x]: may drain {ALL}: {IMAGE}"]),
    "a chart": ({}, images(ROOT, {"name": "x", "ref": "chart:https://charts.example/x:1.0.0"}), ["spec.images[x]: applies at once"]),
    "the pod network": (
        MANUAL | images(ROOT, FLANNEL | {"recipe": 4}),
        MANUAL | images(ROOT, FLANNEL | {"recipe": 5}),
        ["spec.images[flannel].recipe: restarts the pod network on all hosts after an approval"],
    ),
    "a removed add-on": (
        images(ROOT, {"name": "x", "ref": "registry.example/x:v1"}),
        images(ROOT, {"name": "x", "ref": "registry.example/x:v1", "mode": "Remove"}),
        ["spec.images[x].mode: uninstalls x"],
    ),
    "another name": ({}, w2(name="w3"), ["spec.hosts: resets w2", "spec.hosts: adds w3"]),
    "a removal that holds the whole edit": (
        {"rollout": {"removalApproval": "Always"}},
        {"hosts": HOSTS[:4]},
        ["spec.hosts: resets w2 after an approval", "spec.rollout.removalApproval: applies after an approval"],
    ),
    "another address": (
        {},
        w2(address="10.0.1.99"),
        ["spec.hosts[].address: restarts the kubelet and the pods in the host's network on w2"],
    ),
    "an unknown text": ({}, FROM_SECRET, [f"spec.hostScripts[tune]: may drain {ALL}: the files do not show the text of Secret os"]),
    "beside an unknown text": (FROM_SECRET, FROM_SECRET | {"installPackages": True}, ["spec.installPackages: applies at once"]),
    "an adopted cluster": (ADOPTED, ADOPTED | w2(labels={"a": "b"}), ["spec.hosts[].labels: applies at once"]),
    "its conversion": (ADOPTED, ADOPTED | images(ROOT), [f"spec.images[kubernetes]: drains {ALL}"]),
    "an archive behind the pod network": (
        images(FLANNEL, {"name": "root", "ref": "oci-archive:/a.tar"}),
        images(FLANNEL, {"name": "root", "ref": "oci-archive:/b.tar"}),
        [f"spec.images[root].ref: may drain {ALL}: {IMAGE}"],
    ),
    "a correction": (
        kubeadm(cluster={"apiServer": {"extraArgs": 5}}),
        {},
        ["spec: may start disruptive work: one of the revisions has kubeadm settings or values that cannot be used"],
    ),
    "a refused edit": ({}, SCRIPT | {"network": {"dnsDomain": "other.local"}}, []),
    "an invalid edit": ({}, SCRIPT | images(ROOT | {"ref": "kubernetes:v1.2.3"}), []),
}


def effects(done):
    """Return the lines that begin with a field."""
    return [line[3:] for line in done.out.splitlines() if line.startswith(("a: spec", "a: metadata", "a: Secret", "a: ConfigMap"))]


@pytest.mark.parametrize(("before", "after", "expected"), CASES.values(), ids=CASES)
def test_each_changed_field_is_listed_with_its_effects(compare, before, after, expected):  # noqa: F811 - the fixture
    done = compare([cluster(**before)], [cluster(**after)])
    assert effects(done) == expected, done.err
    assert done.code == (0 if expected else 2), done.err


def holder(kind, name="os", namespace=None, **fields):
    return {"apiVersion": "v1", "kind": kind, "metadata": {"name": name, **({"namespace": namespace} if namespace else {})}, **fields}


def encrypted(text):
    return holder("Secret", stringData={"run": f"ENC[{text}]"}, sops={"mac": text})


UNKNOWN = [f"Secret os: may drain {ALL}: the files do not show the text of Secret os"]


@pytest.mark.parametrize(
    ("spec", "old", "new", "expected"),
    [
        (TASK, holder("ConfigMap", data={"run": "true"}), holder("ConfigMap", data={"run": "hunter2"}), [f"ConfigMap os: drains {ALL}"]),
        (TASK, holder("ConfigMap", data={"run": "true"}), holder("ConfigMap", data={"run": "true", "other": "a"}), []),
        (TASK, holder("ConfigMap", "os", "other", data={"run": "a"}), holder("ConfigMap", "os", "other", data={"run": "b"}), []),
        (FROM_SECRET, holder("Secret", stringData={"run": "id"}), holder("Secret", data={"run": base64.b64encode(b"id").decode()}), []),
        (FROM_SECRET, encrypted("a"), encrypted("hunter2"), UNKNOWN),
        (FROM_SECRET, encrypted("a"), encrypted("a") | {"sops": {"mac": "b"}}, []),
        (FROM_SECRET, holder("SealedSecret", spec={"encryptedData": {"run": "a"}}), holder("SealedSecret", spec={}), UNKNOWN),
    ],
    ids=["its key", "another key", "another namespace", "another encoding", "SOPS", "SOPS of another key", "a SealedSecret"],
)
def test_a_text_in_another_file_counts_and_is_never_shown(cli, spec, old, new, expected):
    for folder, document in (("old", old), ("new", new)):
        write(f"{folder}/clusters/a.yaml", cluster(**spec) | {"metadata": {"name": "a", "namespace": "prod"}})
        write(f"{folder}/scripts/os.yaml", document)
    done = cli("validate", "-f", "new", "--previous", "old")
    assert (done.code, done.out.splitlines()[1:]) == (0, [f"prod/a: {line}" for line in expected]), done.err
    assert "hunter2" not in done.out + done.err


def test_each_cluster_takes_the_text_from_its_own_folder(cli):
    for revision, text in (("old", "true"), ("new", "id")):
        for name, net in (("a", 1), ("b", 2)):
            write(f"{revision}/{name}/cluster.yaml", cluster(name, net, **TASK))
            write(f"{revision}/{name}/os.yaml", holder("ConfigMap", data={"run": text if name == "b" else "true"}))
    assert cli("validate", "-f", "new", "--previous", "old").out.splitlines()[2:] == [f"b: ConfigMap os: drains {ALL}"]


@pytest.mark.parametrize(("name", "code"), [("sealcluster.io/approve", 2), ("sealcluster.io/snapshot", 0), ("example.com/owner", 0)])
def test_an_annotation_that_approves_or_requests_work_may_disrupt(compare, name, code):  # noqa: F811 - the fixture
    annotated = cluster() | {"metadata": {"name": "a", "annotations": {name: "1"}}}
    assert compare([cluster()], [annotated], "--fail-on-disruption").code == code
    assert compare([annotated], [annotated], "--fail-on-disruption").code == 0


@pytest.mark.parametrize(("case", "code"), [("a script", 2), ("more pods", 2), ("another name", 2), ("reboots", 2), ("a chart", 0)])
def test_an_option_fails_on_all_that_disrupts_or_may(compare, case, code):  # noqa: F811 - the fixture
    before, after, expected = CASES[case]
    done = compare([cluster(**before)], [cluster(**after)], "--fail-on-disruption")
    assert (done.code, expected[0] in done.err) == (code, bool(code))


def test_the_option_needs_a_former_revision(cli):
    write("a.yaml", cluster())
    done = cli("validate", "-f", "a.yaml", "--fail-on-disruption")
    assert (done.code, "add --previous" in done.err) == (2, True)


def test_json_names_all_hosts_and_keeps_effects_apart_from_changes(compare):  # noqa: F811 - the fixture
    before = [cluster(**MANUAL), cluster("b", 2, deletionPolicy="Reset")]
    printed = json.loads(compare(before, [cluster(**MANUAL, **SCRIPT)], "--allow-removals", "-o", "json").out)
    drain, reset = printed["effects"]
    assert drain == {
        "cluster": "a",
        "file": "new.yaml",
        "field": "spec.hostScripts[tune]",
        "type": "Drain",
        "subject": "",
        "hosts": ["m1", "m2", "m3", "w1", "w2"],
        "waitsFor": ["Approval"],
        "certain": True,
        "reason": "",
        "disruptive": True,
        "message": f"drains {ALL} after an approval",
    }
    assert (reset["cluster"], reset["type"], reset["hosts"]) == ("b", "Reset", drain["hosts"])
    assert [change["type"] for change in printed["changes"]] == ["ClusterVanishes", "LargeRemoval"]


def test_each_further_host_costs_the_same(compare):  # noqa: F811 - the fixture
    def calls(count):
        workers = [{"name": f"w{n}", "address": f"10.1.0.{n + 1}", "roles": ["worker"]} for n in range(count)]
        edited = [host | {"labels": {"rack": host["name"]}, "kubelet": {"maxPods": 50}} for host in workers]
        with cProfile.Profile() as profile:
            done = compare([cluster(hosts=[*HOSTS[:3], *workers])], [cluster(hosts=[*HOSTS[:3], *edited], **SCRIPT)])
        assert f"drains {count} hosts" in done.out, done.err
        return sum(entry.callcount for entry in profile.getstats())

    calls(4)  # this fills the caches
    few, more, most = calls(5), calls(15), calls(25)
    assert most - more <= 1.002 * (more - few)


@pytest.mark.thorough
def test_the_rules_of_the_rollout_are_loaded_only_for_a_comparison():
    program = "import sys, sealcluster.cli.commands.validate; print(*sys.modules)"
    loaded = subprocess.run([sys.executable, "-c", program], capture_output=True, text=True, check=True).stdout.split()
    assert "sealcluster.cli.commands.validate" in loaded
    assert {"sealcluster.cli.preview", "sealcluster.rules.versions.effects"}.isdisjoint(loaded)
