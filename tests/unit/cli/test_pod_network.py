"""When `run` adds Flannel, and the agent for NetworkPolicies with it."""

import re
from pathlib import Path

import pytest

from sealcluster.cli.input.build_spec import build
from sealcluster.cli.input.pod_network import Network
from sealcluster.cli.options import ClusterOptions
from sealcluster.core.images.builtin import DEFAULT_NETWORK
from simulator.model.images import CNI, HELLO

ROOT, APP = "kubernetes:v1.34.3", "registry.example/app:v1"
AGENT, OLDER_AGENT = "kube-network-policies:v1.1.3", "kube-network-policies:v1.1.1"


def refs(images, network=None, before=None):
    return [image["ref"] for image in build(ClusterOptions(images, masters=["10.0.0.11"], network=network), before)["spec"]["images"]]


@pytest.mark.parametrize(
    ("images", "network", "expected"),
    [
        ([ROOT], None, [ROOT, DEFAULT_NETWORK, AGENT]),
        ([ROOT, OLDER_AGENT], None, [ROOT, DEFAULT_NETWORK, OLDER_AGENT]),
        ([ROOT, DEFAULT_NETWORK], None, [ROOT, DEFAULT_NETWORK]),
        ([ROOT], Network.CILIUM, [ROOT, "cilium:v1.20.5"]),
        ([ROOT], Network.NONE, [ROOT]),
        ([ROOT, APP], None, [ROOT, APP]),
        ([ROOT, APP], Network.FLANNEL, [ROOT, DEFAULT_NETWORK, AGENT, APP]),
        ([ROOT, "flannel:v0.29.0"], Network.FLANNEL, [ROOT, "flannel:v0.29.0"]),
        ([f"labring/{ROOT}"], None, [f"labring/{ROOT}"]),
    ],
)
def test_the_pod_network_of_a_new_cluster_follows_from_its_images_and_options(images, network, expected):
    assert refs(images, network) == expected


def test_an_existing_cluster_gets_flannel_only_when_asked():
    before = build(ClusterOptions([ROOT], masters=["10.0.0.11"], network=Network.NONE), None)
    assert refs(["kubernetes:v1.35.2"], before=before) == ["kubernetes:v1.35.2"]
    assert refs([ROOT], Network.FLANNEL, before) == [ROOT, DEFAULT_NETWORK, AGENT]


@pytest.mark.parametrize("network", [None, Network.FLANNEL])
@pytest.mark.parametrize("images", [[], [ROOT], ["kubernetes:v1.35.2"], [APP]])
def test_a_cluster_that_has_flannel_alone_does_not_begin_to_enforce_policies(images, network):
    before = build(ClusterOptions([ROOT, DEFAULT_NETWORK], masters=["10.0.0.11"]), None)
    assert AGENT not in refs(images, network, before)


@pytest.mark.parametrize(("images", "settings"), [([ROOT, "registry.example/flannel:v0.27.0"], {}), ([ROOT], {"adopt": True})])
def test_nor_does_one_whose_pods_have_a_network_from_elsewhere(images, settings):
    before = build(ClusterOptions(images, masters=["10.0.0.11"], network=Network.NONE), None)
    before["spec"] |= settings
    assert refs([], Network.FLANNEL, before) == [ROOT, DEFAULT_NETWORK]


def test_a_kubernetes_that_is_too_old_for_the_agent_gets_flannel_alone(capsys):
    assert refs(["kubernetes:v1.23.17"]) == ["kubernetes:v1.23.17", DEFAULT_NETWORK]
    assert "nothing will enforce NetworkPolicies" in capsys.readouterr().err


def test_a_bundle_decides_the_release_of_the_agent():
    document = build(ClusterOptions([ROOT], masters=["10.0.0.11"]), None, lambda ref, _: ref.replace(AGENT, OLDER_AGENT))
    assert [image["ref"] for image in document["spec"]["images"]] == [ROOT, DEFAULT_NETWORK, OLDER_AGENT]


def test_the_default_cluster_becomes_ready_with_the_agent(cli):
    cli.machines("m1")
    done = cli("run", ROOT, "--masters", "10.0.0.11", "--password-file", str(cli.password), "--timeout", "10m")
    assert done.code == 0, done.err
    assert re.search(r"kube-network-policies +Ready", cli("status").out)


def test_the_remedy_for_a_kernel_that_cannot_run_the_agent_gives_a_cluster_without_it(cli):
    machine = cli.machines("m1")["m1"]
    machine.hardware.modules_missing = frozenset({"nft_queue"})
    words = "run", ROOT, "--masters", "10.0.0.11", "--password-file", str(cli.password), "--timeout", "10m"
    refused = cli(*words)
    assert refused.code == 3
    assert "default-m1" in refused.err and "cannot run kube-network-policies" in refused.err
    assert f"name {DEFAULT_NETWORK} among the images" in refused.err
    done = cli(*words, DEFAULT_NETWORK)
    assert done.code == 0, done.err
    assert AGENT not in (cli.state / "default/cluster.yaml").read_text()


@pytest.mark.parametrize(("application", "warnings"), [(HELLO, 1), (CNI, 0)])
def test_applications_without_a_pod_network_get_one_warning(cli, application, warnings):
    cli.machines("m1")
    done = cli("run", ROOT, application, "--masters", "10.0.0.11", "--password-file", str(cli.password), "--timeout", "2m")
    assert done.err.count("warning: none of the images is known as a pod network") == warnings
    assert DEFAULT_NETWORK not in (cli.state / "default/cluster.yaml").read_text()


def test_the_mirror_is_stored_for_later_commands(cli):
    cli.machines("m1")
    cli.run("--mirror", "https://files.example,site.tar")
    cli("status")
    assert cli.environment.settings[-1].mirror == ("https://files.example", f"oci-archive:{Path('site.tar').absolute()}")
