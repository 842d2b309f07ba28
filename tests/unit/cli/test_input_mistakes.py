"""What people type or import is never dropped in silence, and a beginner's mistake gets the right hint."""

import json
import shlex

import pytest

from labkit.manifests import ROOT
from sealcluster.cli.input.manifests import read_manifests
from simulator.model.images import CNI, ROOTFS

EXAMPLE = (ROOT / "examples/minimal.yaml").read_text()
CLUSTERFILE = 'kind: Cluster\nspec:\n  image: ["kubernetes:v1.34.3"]\n  hosts: [{ips: [10.0.0.11], roles: [master]}, {ips: [10.0.0.21], roles: [node]}]\n'
GEN = ("gen", "kubernetes:v1.34.3", "--masters", "10.0.0.11", "--nodes", "10.0.0.21")
FLANNEL = '{name: flannel, ref: "flannel:v0.28.11"}'
NO_PROXY = "{kind: InitConfiguration, skipPhases: [addon/kube-proxy]}"


def edited(before, after):
    assert before in EXAMPLE
    return EXAMPLE.replace(before, after)


def said(done):
    return " ".join(done.err.split())


def written(cli, text, name="file.yaml"):
    (cli.folder / name).write_text(text)
    return cli.folder / name


@pytest.mark.parametrize(
    ("before", "after", "path", "says"),
    [
        (
            "{name: kubernetes,",
            "{name: kubernetes, minimumVersions: {runc:1.5.9},",
            "spec.images[0].minimumVersions.runc",
            "unless a space",
        ),
        ("  hosts:", "  rollout: {approval=Manual}\n  hosts:", "spec.rollout.approval", "write key: value"),
        ("  hosts:", "  rollout: {'approval:Manual': null}\n  hosts:", "spec.rollout.approval", "unless a space"),
        ("{name: worker-1,", "{name: worker-1, maintenance ,", "spec.hosts[1].maintenance", "write key: value"),
        ("{name: worker-1,", "{name: worker-1, labels: {zone:a},", "spec.hosts[1].labels.zone", "unless a space"),
        ("  hosts:", "  deletionPolicy:\n  hosts:", "spec.deletionPolicy", "give it one"),
        ("  hosts:", "  kubeadm: {kubelet: {maxPods:200}}\n  hosts:", "spec.kubeadm.kubelet.maxPods", "unless a space"),
        ("apiVersion:", "{kind: Secret, metadata: {name: a, namespace:b}}\n---\napiVersion:", "metadata.namespace", "unless a space"),
    ],
)
def test_a_key_without_a_value_is_named_once_and_the_manifest_still_works(cli, capsys, before, after, path, says):
    file = written(cli, edited(before, after))
    done = cli("validate", "-f", str(file))
    assert (done.code, done.err.count("warning")) == (0, 1), done.err
    assert f"{path} in line" in said(done) and says in said(done)
    read_manifests(file)
    assert path in capsys.readouterr().err


def test_the_nulls_that_tools_write_get_no_warning(cli):
    text = edited("  name: minimal", "  name: minimal\n  creationTimestamp: null\n  labels: ~") + "  env: null\nstatus:\n  plan:\n"
    done = cli("validate", "-f", "-", stdin=f"{text}---\nkind: Deployment\nspec:\n")
    assert (done.code, done.err) == (0, "")


def test_a_key_in_an_item_of_a_list_is_named(cli):
    item = "".join(f"  {line}\n" for line in edited("  hosts:", "  rollout: {approval:Manual}\n  hosts:").splitlines())
    assert "spec.rollout.approval" in cli("validate", "-f", "-", stdin=f"kind: List\nitems:\n-\n{item}").err


@pytest.mark.parametrize(
    ("setting", "path"),
    [
        ("env: {URL: https://ops:a,hunter2@proxy}", "spec.env.URL"),
        ("env: {A: b, DB_PASS: a,hunter2}", "spec.env.DB_PASS"),
    ],
)
def test_the_rest_of_a_value_that_may_be_secret_is_not_printed(cli, setting, path):
    done = cli("validate", "-f", "-", stdin=f"{EXAMPLE}  {setting}\n")
    assert f"the word after {path} in line" in said(done)
    assert "hunter2" not in done.err + done.out


@pytest.mark.parametrize("ssh", ["{passwd:hunter2}", "{passwd: a,hunter2 }", "{passwd: a,hunter2=b}"])
def test_a_clusterfile_names_the_key_but_not_the_password(cli, ssh):
    done = cli("convert", "-f", "-", stdin=f"{CLUSTERFILE}  ssh: {ssh}\n")
    assert "spec.ssh.passwd in line 5" in said(done)
    assert "hunter2" not in done.err + done.out


@pytest.mark.parametrize("metadata", ["", "metadata:\n  name:\n"])
def test_a_clusterfile_without_a_name_is_told_which_it_gets(cli, metadata):
    done = cli("convert", "-f", "-", stdin=CLUSTERFILE + metadata)
    assert (done.code, "the cluster is named default" in said(done)) == (0, True), done.err


def test_a_secret_names_the_key_but_not_the_password(cli):
    done = cli("validate", "-f", "-", stdin=EXAMPLE + "---\n{kind: Secret, metadata: {name: a}, stringData: {password:hunter2}}")
    assert "stringData.password of Secret a" in said(done)
    assert "hunter2" not in done.err


def test_a_key_in_values_of_an_option_or_a_config_map_is_named(cli):
    assert "cilium.chartValues: a key has no value" in said(
        cli(*GEN, "--network", "cilium", "--set", "cilium.chartValues={a: 1, debug:true}")
    )
    entry = '{name: a, ref: "chart:https://charts.example/a:1.0.0", valuesFrom: [{configMapKeyRef: {name: a, key: b}}]}'
    values = '---\n{kind: ConfigMap, metadata: {name: a}, data: {b: "unset:\\nimage: {tag:v2}"}}'
    done = cli("validate", "-f", "-", stdin=edited(FLANNEL, f"{FLANNEL}\n  - {entry}") + values)
    assert (done.err.count("warning"), "ConfigMap a, line 2: a key has no value" in said(done)) == (1, True), done.err


@pytest.mark.parametrize("command", ["convert", "--config-file"])
@pytest.mark.parametrize(
    ("document", "says"),
    [
        ("kind: ClusterConfiguration\nnetworking:\n  podSubnet:\n", "networking.podSubnet in line"),
        ("{kind: InitConfiguration, localAPIEndpoint: {advertiseAddress: 10.0.0.21}}", "that host is a worker"),
        ("{kind: JoinConfiguration, controlPlane: {localAPIEndpoint: {advertiseAddress: 10.0.0.9}}}", "10.0.0.9 is dropped"),
        ("{kind: JoinConfiguration, controlPlane: {localAPIEndpoint: {bindPort: 8443}}}", "bindPort is dropped"),
        ("{kind: JoinConfiguration, caCertPath: /srv/ca.crt}", "caCertPath is dropped"),
        ("{kind: KubeletConfiguration, staticPodPath: /srv/pods}", "staticPodPath is dropped"),
        ("{kind: KubeletConfiguration, containerRuntimeEndpoint: 'unix:///run/crio/crio.sock'}", "containerRuntimeEndpoint is dropped"),
        ("{kind: ClusterConfiguration, apiServer: {extraArgs: {advertise-address: 10.0.0.9}}}", "does not have the address 10.0.0.9"),
    ],
)
def test_what_a_kubeadm_file_says_in_vain_is_named(cli, command, document, says):
    arguments, start = {"convert": (("convert", "-f"), f"{CLUSTERFILE}---\n"), "--config-file": ((*GEN, command), "")}[command]
    done = cli(*arguments, str(written(cli, start + document)))
    assert (done.code, says in said(done)) == (0, True), done.err


def test_a_new_cluster_that_cannot_work_is_refused_before_a_host_is_touched(cli):
    machine, file = cli.machines("a")["a"], written(cli, NO_PROXY)
    done = cli("run", "kubernetes:v1.34.3", "--masters", "10.0.0.11", "--password-file", str(cli.password), "--config-file", str(file))
    assert (done.code, bool(machine.owner)) == (3, False), done.err
    assert "leaves kube-proxy out, and Flannel" in said(done).partition("stopped:")[2]


def test_a_running_cluster_is_only_warned_in_its_status(cli):
    cli.machines("a")
    run = ("run", "kubernetes:v1.34.3", CNI, "--masters", "10.0.0.11", "--password-file", str(cli.password))
    file = written(cli, "{kind: KubeletConfiguration, healthzBindAddress: 10.0.0.9, maxPod: 1, systemReserved: {cpu:1}}")
    done = cli(*run, "--config-file", str(file), "--timeout", "10m")
    assert done.code == 0, done.err
    warnings = "\n".join(json.loads(cli("status", "-o", "json").out)["status"]["warnings"])
    assert [
        word for word in ("not have the address 10.0.0.9", "maxPod: is no known", "systemReserved.cpu has no value") if word not in warnings
    ] == []


def cilium(kubernetes, values="{}"):
    return edited(FLANNEL, f'{{name: cilium, ref: "cilium:v1.20.5", values: {values}}}').replace("v1.37.3", kubernetes)


@pytest.mark.parametrize(
    ("text", "code", "says"),
    [
        (edited("spec:", "spec:\n  version: v1.37.3"), 2, "its entry in spec.images"),
        (edited("address: 192.0.2.21", "ip: 192.0.2.21"), 2, "spec.hosts[1].ip: is not a field of SealCluster v1alpha1: write address"),
        (edited("spec:", "spec:\n  cni: calico"), 2, "the pod network is an entry of spec.images"),
        (edited("address: 192.0.2.21", "address: 192.0.2.21, labels: {matchLabels: {a: b}}"), 2, "themselves, without matchLabels"),
        (edited("  ssh:", "  ssh:\n    user: {name: a}"), 2, "spec.ssh.user: must be text, not a map"),
        (edited("  ssh:", "  ssh:\n    user: [a]"), 2, "spec.ssh.user: must be text, not a list"),
        (edited("spec:", "spec:\n  etcd:\n    automaticBackups:false"), 2, "values: put a space after the colon"),
        (
            "kind: SealCluster\nspec:\n  etcd:\n    automaticBackups:false\n    snapshots: {keep: 3}\n",
            2,
            "line 4: invalid YAML (put a space after the colon)",
        ),
        (
            "kind: SealCluster\nspec:\n  etcd:\n    snapshots: {keep: 3}\n    automaticBackups:false\n  paused: true\n",
            2,
            "line 5: invalid YAML (put a space after the colon)",
        ),
        ("kind: SealCluster\nspec:\n  audit-log:yes\n  paused: true\n", 2, "line 3: invalid YAML (put a space after the colon)"),
        ("kind: SealCluster\nscript: |\n  root:x:0:0\n bad: 1\n", 2, "line 4: invalid YAML (did not find expected key)"),
        (edited("spec:", "spec:\n  network: {podCIDR: 10.244.0.0/16}"), 2, "write podSubnet"),
        (edited('ref: "kubernetes', 'image: "kubernetes'), 2, "write ref"),
        (edited("  ssh:", "  ssh:\n    username: ubuntu"), 2, "write user"),
        (edited("v1.37.3", "1.37.3"), 2, "write kubernetes:v1.37.3"),
        (cilium("v1.36.1", "{chartValues: {encryption: {enabled: true, type: wiregard}}}"), 2, "did you mean wireguard?"),
        (cilium("v1.36.1", "{chartValues: {encryption: {enabled: true, type: wireguard}}}"), 0, ""),
        (cilium("v1.37.3"), 0, "warning: spec.images[1].ref: cilium:v1.20.5 supports Kubernetes >=1.33.0 <1.37.0"),
    ],
    ids=[
        "version",
        "ip",
        "cni",
        "matchLabels",
        "map",
        "list",
        "glued line",
        "glued line before a key",
        "glued line after a key",
        "glued line with a hyphen",
        "no glued line but a script",
        "podCIDR",
        "image",
        "username",
        "no v",
        "wiregard",
        "wireguard",
        "too new for Cilium",
    ],
)
def test_a_mistake_in_a_manifest_gets_its_hint(cli, text, code, says):
    done = cli("validate", "-f", "-", stdin=text)
    assert (done.code, says in said(done), bool(done.err)) == (code, True, bool(says)), done.err


@pytest.mark.parametrize(
    ("line", "code", "says"),
    [
        ("gen kubernetes:1.37.3 --masters 10.0.0.11", 2, "write kubernetes:v1.37.3"),
        ("gen kubernetes:v1.37.3 --masters 10.0.0.11 --network cilium", 0, "supports Kubernetes >=1.33.0 <1.37.0"),
        ("gen kubernetes:v1.37.3 --masters 10.0.0.11 --network calico", 2, "pass --network none"),
        ("run --yes", 2, "omit it: `run` needs no confirmation"),
        ("run -y", 2, "to install missing packages without a question, pass --install-packages"),
        ("apply cluster.yaml", 2, "sealcluster apply -f cluster.yaml"),
        ("validate 'my cluster.yaml'", 2, "sealcluster validate -f 'my cluster.yaml'"),
        ("plan cluster.yaml", 2, "sealcluster plan -f cluster.yaml"),
        ("apply cluster.yaml --help", 0, ""),
        ("plan cluster.json", 2, "sealcluster plan -f cluster.json"),
        ("status cluster.yaml", 2, "takes the name of a cluster, not its file"),
        ("logs m1 m2", 2, "unexpected extra argument"),
        ("delete -f cluster.yaml", 2, "sealcluster delete NAME"),
        ("gen v1.37.3 --masters 10.0.0.11", 2, "write kubernetes:v1.37.3"),
        ("gen 1.37 --masters 10.0.0.11", 2, "write kubernetes:v1.37."),
        ("gen --version v1.37.3 --masters 10.0.0.11", 2, "kubernetes:vX.Y.Z"),
        ("gen kubernetes:v1.37.3 --masters 10.0.0.11 --cni cilium", 2, "pass --network"),
    ],
)
def test_a_mistake_in_a_command_gets_its_hint(cli, line, code, says):
    done = cli(*shlex.split(line))
    assert (done.code, says in said(done)) == (code, True), done.err


@pytest.mark.parametrize(("name", "target"), [("cluster.yaml", "cluster-2.yaml"), ("my file", "cluster.yaml")])
def test_the_command_that_converts_a_clusterfile_works_and_overwrites_nothing(cli, monkeypatch, name, target):
    monkeypatch.chdir(written(cli, CLUSTERFILE, name).parent)
    _, *arguments, redirection, output = shlex.split(
        said(cli("validate", "-f", name)).partition("convert it first: ")[2].partition(target)[0] + target
    )
    assert (redirection, output, cli(*arguments).code) == (">", target, 0)


@pytest.mark.parametrize(
    "document",
    [
        edited(FLANNEL, FLANNEL[:-1] + ", values: {chartValues: {KEYS}}}").replace("KEYS", ", ".join(f"k{n}: " for n in range(100))),
        edited(FLANNEL, FLANNEL[:-1] + ", values: {chartValues: {KEYS}}}").replace("KEYS", ", ".join(f"k{n}: y" for n in range(100))),
        EXAMPLE + "---\nkind: ConfigMap\nmetadata: {name: a}\ndata:\n" + "".join(f"  k{n}:\n" for n in range(100)),
        edited("spec:", "spec:\n  kubeadm: {kubelet: {KEYS}}").replace("KEYS", ", ".join(f"k{n}: 1" for n in range(100))),
    ],
    ids=["empty keys", "values that Helm reads otherwise", "empty data", "unknown fields of the kubelet"],
)
def test_many_warnings_of_one_kind_are_counted(cli, document):
    done = cli("validate", "-f", "-", stdin=document)
    assert (done.err.count("warning"), "80 more of this kind" in done.err) == (21, True), done.err


@pytest.mark.parametrize("key", ["k{}: 1", "k{}:1"], ids=["unknown", "without a space"])
def test_a_plan_counts_many_warnings_of_one_kind_too(cli, key):
    cli.machines("a")
    manifest = cli("gen", ROOTFS, CNI, "--masters", "10.0.0.11").out
    keys = ", ".join(key.format(n) for n in range(100))
    text = manifest.replace("\nspec:", f"\nspec:\n  kubeadm: {{kubelet: {{{keys}}}}}")
    done = cli("plan", "-f", "-", "--password-file", str(cli.password), stdin=text)
    counted = done.out.count("warning: 80 more of this kind are not shown")
    assert (counted > 0, done.out.count("spec.kubeadm.kubelet.k")) == (True, 20 * counted), done.out + done.err
