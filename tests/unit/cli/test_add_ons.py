"""`--with` and `--set` of `run` and `gen`."""

import pytest
import yaml

from sealcluster.api.built_in import own_version
from sealcluster.cli.input.build_spec import build
from sealcluster.cli.input.pod_network import Network
from sealcluster.cli.options import ClusterOptions
from sealcluster.core.errors import TerminalError
from sealcluster.core.images.builtin import DEFAULT_NETWORK

ROOT, CHART = "kubernetes:v1.37.3", "chart:https://charts.example/web:1.2.3"
POLICIES, LOCAL_PATH, METRICS = "kube-network-policies:v1.1.3", "local-path:v0.0.37", "metrics-server:v0.8.1"
RANGE = "metallb.addresses=10.0.0.240-10.0.0.250"


def new(*images, **options):
    return build(ClusterOptions(list(images) or [ROOT], masters=["10.0.0.11"], **options), None)


def refs(document):
    return [image["ref"] for image in document["spec"]["images"]]


def values(document, name):
    return next(image.get("values") for image in document["spec"]["images"] if image["name"] == name)


@pytest.mark.parametrize(
    ("asked", "added"),
    [
        (["standard"], [POLICIES, LOCAL_PATH, METRICS]),
        (["Traefik, local-path", "standard"], [POLICIES, "traefik:v3.7.20", LOCAL_PATH, METRICS]),
        (["local-path,"], [POLICIES, LOCAL_PATH]),
        (["kube-network-policies"], [POLICIES]),
    ],
)
def test_add_ons_follow_flannel(asked, added):
    assert refs(new(add_ons=asked)) == [ROOT, DEFAULT_NETWORK, *added]


def test_an_add_on_that_is_named_as_an_image_keeps_its_version_and_flannel():
    assert refs(new(ROOT, "metrics-server:v0.7.2", add_ons=["metrics-server"])) == [
        ROOT,
        DEFAULT_NETWORK,
        POLICIES,
        "metrics-server:v0.7.2",
    ]


def test_the_operator_has_the_own_version_and_the_values_of_its_chart():
    texts = ["sealcluster.operator.replicas=2", "sealcluster.watch.namespaces=a,b", "sealcluster.image.tag=1.10"]
    document = new(add_ons=["sealcluster"], values=texts)
    assert refs(document) == [ROOT, DEFAULT_NETWORK, POLICIES, f"sealcluster:v{own_version()}"]
    assert values(document, "sealcluster") == {"operator": {"replicas": 2}, "watch": {"namespaces": ["a", "b"]}, "image": {"tag": "1.10"}}


def test_cilium_takes_the_place_of_flannel_and_of_its_policy_agent():
    assert refs(new(network=Network.CILIUM, add_ons=["standard"])) == [ROOT, "cilium:v1.20.5", LOCAL_PATH, METRICS]
    assert refs(new(ROOT, "cilium:v1.20.5")) == [ROOT, "cilium:v1.20.5"]
    with pytest.raises(TerminalError, match="cilium is a pod network"):
        new(add_ons=["cilium"])


def test_only_a_new_cluster_goes_without_the_kube_proxy_that_cilium_replaces():
    replacing = ["cilium.replaceKubeProxy=true"]
    assert new(network=Network.CILIUM, values=replacing)["spec"]["kubeadm"] == {"init": {"skipPhases": ["addon/kube-proxy"]}}
    assert "kubeadm" not in build(ClusterOptions([], values=replacing), new(network=Network.CILIUM))["spec"]


def test_standard_leaves_policies_to_another_pod_network(capsys):
    assert refs(new(add_ons=["standard"], network=Network.NONE)) == [ROOT, LOCAL_PATH, METRICS]
    assert "standard leaves out kube-network-policies" in capsys.readouterr().err


@pytest.mark.parametrize("root", ["kubernetes:v1.29.4", "registry.example/kubernetes:v1.29.4"])
def test_the_version_fits_that_of_kubernetes(root):
    assert refs(new(root, add_ons=["metrics-server"]))[-1] == "metrics-server:v0.7.2"


@pytest.mark.parametrize(
    ("name", "assignments", "expected"),
    [
        ("traefik", ["replicas=3", "hostPorts=true", "address=10.0.0.241"], {"replicas": 3, "hostPorts": True, "address": "10.0.0.241"}),
        ("metallb", ["addresses=10.0.1.0/28, 10.0.2.0/28"], {"addresses": ["10.0.1.0/28", "10.0.2.0/28"]}),
        ("metallb", ["addresses=[10.0.1.0/28]"], {"addresses": ["10.0.1.0/28"]}),
        ("web", ["a.b=1", "a.c=x=y", "a.b=2", "d=", "e='1.10'"], {"a": {"b": 2, "c": "x=y"}, "d": "", "e": "1.10"}),
        ("web", ["tag=1.10", "pin=0123", "colour=#fff"], {"tag": "1.10", "pin": "0123", "colour": "#fff"}),
    ],
)
def test_values_get_their_types(name, assignments, expected):
    document = new(ROOT, CHART, add_ons=["metallb,traefik"], values=[f"{name}.{text}" for text in assignments])
    assert values(document, name) == expected


@pytest.mark.parametrize(("root", "is_needed"), [("kubernetes:v1.34.3", True), (ROOT, False)])
def test_metallb_gets_strict_arp_where_kube_proxy_may_use_ipvs(root, is_needed):
    kubeadm = new(root, add_ons=["metallb"])["spec"].get("kubeadm")
    assert kubeadm == ({"kubeProxy": {"ipvs": {"strictARP": True}}} if is_needed else None)


def test_an_existing_cluster_keeps_its_entries_and_values():
    before = new(ROOT, DEFAULT_NETWORK, add_ons=["traefik"], values=["traefik.replicas=3"])
    after = build(ClusterOptions(add_ons=["standard,traefik"], values=["traefik.hostPorts=true"]), before)
    assert refs(after) == [*refs(before), POLICIES, LOCAL_PATH, METRICS]
    assert (values(before, "traefik"), values(after, "traefik")) == ({"replicas": 3}, {"replicas": 3, "hostPorts": True})
    assert build(ClusterOptions(add_ons=["standard"]), after) == after


@pytest.mark.parametrize(
    ("root", "options", "message", "remedy"),
    [
        (ROOT, {"add_ons": ["standart"]}, "there is no add-on 'standart'", "did you mean standard?"),
        (ROOT, {"add_ons": ["xyz"]}, "there is no add-on", "choose from standard, "),
        ("kubernetes:v1.28.4", {"add_ons": ["traefik"]}, "no built-in version of traefik supports Kubernetes", "one by one"),
        (ROOT, {"values": ["replicas=3"]}, "is not IMAGE.KEY=VALUE", "metallb.addresses="),
        (ROOT, {"values": ["traefik.replicas"]}, "is not IMAGE.KEY=VALUE", "metallb.addresses="),
        (ROOT, {"values": ["traefik.replicas=3"]}, "has no image 'traefik'", "add it with --with"),
        (ROOT, {"add_ons": ["traefik"], "values": ["traefik.replicas=[1"]}, "reading --set traefik.replicas", "quotes"),
    ],
)
def test_a_mistake_is_named(root, options, message, remedy):
    with pytest.raises(TerminalError, match=message) as raised:
        new(root, **options)
    assert remedy in raised.value.remedy


def test_gen_writes_ordinary_entries(cli):
    done = cli("gen", ROOT, "--masters", "10.0.0.11", "--with", "standard,metallb", "--set", RANGE)
    assert done.code == 0, done.err
    last = yaml.safe_load(done.out)["spec"]["images"][-1]
    assert last == {"name": "metallb", "ref": "metallb:v0.16.2", "values": {"addresses": ["10.0.0.240-10.0.0.250"]}}


@pytest.mark.parametrize("command", ["gen", "run"])
@pytest.mark.parametrize(
    ("words", "message"),
    [
        ([], "needs a range of unused addresses"),
        (["--set", "metallb.addresses=10.0.0.10-10.0.0.20"], "contains the address of host"),
        (["--set", "metallb.adresses=10.0.0.240/28"], "did you mean addresses?"),
    ],
)
def test_bad_values_are_refused_before_any_host_is_asked(cli, command, words, message):
    login = ["--password-file", str(cli.password)] if command == "run" else []
    done = cli(command, ROOT, "--masters", "10.0.0.11", "--with", "metallb", *words, *login)
    assert (done.code, cli.environment.opened) == (2, 0)
    assert message in done.err


def test_run_takes_add_ons_without_images_for_an_existing_cluster(cli):
    cli.machines("m1")
    assert cli.run().code == 0
    done = cli("run", "--with", "traefik", "--set", "traefik.replica=3")
    assert done.code == 2
    assert "did you mean replicas?" in done.err
    assert "traefik" not in (cli.state / "default/cluster.yaml").read_text()
