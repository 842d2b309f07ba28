"""Builds a SealCluster from options."""

import pytest
import yaml

from sealcluster.cli.input.build_spec import build
from sealcluster.cli.input.image_names import image_name, image_reference
from sealcluster.cli.input.parsers import parse_addresses, parse_bastion
from sealcluster.cli.options import ClusterOptions
from sealcluster.core.errors import TerminalError

IMAGE = "registry.example/kubernetes:v1.34.4"


def shape(*images, **more):
    return ClusterOptions(list(images) or [IMAGE], **{"masters": "10.0.0.1", **more})


@pytest.mark.parametrize(
    ("text", "found"),
    [
        ("", []),
        ("10.0.0.1", [("10.0.0.1", None)]),
        ("10.0.0.1:2222, 10.0.0.2", [("10.0.0.1", 2222), ("10.0.0.2", None)]),
        ("10.0.0.254-10.0.1.1", [("10.0.0.254", None), ("10.0.0.255", None), ("10.0.1.0", None), ("10.0.1.1", None)]),
        ("m1.example.com:2222,my_alias", [("m1.example.com", 2222), ("my_alias", None)]),
        ("10.0.0.8/30", [("10.0.0.9", None), ("10.0.0.10", None)]),
    ],
)
def test_the_addresses_of_an_option_are_parsed(text, found):
    assert parse_addresses(text, "--masters") == found


@pytest.mark.parametrize(
    "text",
    [
        "ho$t",
        "10.0.0.300",
        "10.0.0.1:",
        "10.0.0.1:0",
        "10.0.0.1:99999",
        "10.0.0.9-10.0.0.1",
        "10.0.0.0-10.9.0.0",
        "10.0.0.0/8",
        "10.0.0.1/30",
        "::1",
    ],
)
def test_invalid_addresses_are_refused(text):
    with pytest.raises(TerminalError, match="reading --nodes"):
        parse_addresses(text, "--nodes")


def test_a_duplicate_address_is_refused():
    with pytest.raises(TerminalError, match=r"10\.0\.0\.2 is listed twice"):
        parse_addresses("10.0.0.1-10.0.0.3,10.0.0.2", "--nodes")


@pytest.mark.parametrize(
    ("text", "found"),
    [
        ("jump.example", {"address": "jump.example"}),
        ("me@10.0.0.1:2222", {"address": "10.0.0.1", "port": 2222, "user": "me"}),
    ],
)
def test_a_bastion_is_parsed(text, found):
    assert parse_bastion(text) == found


def test_an_invalid_bastion_is_refused():
    with pytest.raises(TerminalError, match=r"does not have the form \[user@\]host\[:port\]"):
        parse_bastion("a@b:c")


@pytest.mark.parametrize(
    ("ref", "name"),
    [
        ("registry.example:5000/labring/kubernetes:v1.34.4", "kubernetes"),
        ("kubernetes", "kubernetes"),
        ("registry.example/Calico_Net@sha256:" + "a" * 64, "calico-net"),
        ("oci-archive:/images/my.images.tar.gz:tag", "my-images"),
        ("docker-archive:/x/flannel.tar", "flannel"),
    ],
)
def test_the_name_of_an_image_follows_from_its_reference(ref, name):
    assert image_name(ref) == name


def test_two_images_with_the_same_name_get_different_names():
    images = build(shape("a.example/app:1", "b.example/app:1"), None)["spec"]["images"]
    assert [i["name"] for i in images] == ["app", "app-2"]


def images(before, *refs):
    known = {"metadata": {"name": "default"}, "spec": {"images": [{"name": n, "ref": r} for n, r in before], "hosts": []}}
    return [(i["name"], i["ref"]) for i in build(shape(*refs), known)["spec"]["images"]]


def test_a_new_version_replaces_the_image_from_the_same_repository():
    before = [("app", "a.example/app:1"), ("app-2", "b.example:5000/app:1")]
    assert images(before, "b.example:5000/app:2") == [("app", "a.example/app:1"), ("app-2", "b.example:5000/app:2")]
    assert images(before, "b.example:5000/app@sha256:" + "0" * 64)[1] == ("app-2", "b.example:5000/app@sha256:" + "0" * 64)


def test_a_new_version_replaces_an_image_whose_name_comes_from_a_manifest():
    assert images([("network", "registry.example/calico:v3.29.0")], "registry.example/calico:v3.30.1") == [
        ("network", "registry.example/calico:v3.30.1")
    ]


def test_two_versions_in_one_command_are_two_images():
    assert images([("app", "a.example/app:1")], "a.example/app:2", "a.example/app:3") == [
        ("app", "a.example/app:2"),
        ("app-2", "a.example/app:3"),
    ]


@pytest.mark.parametrize("refs", [("a.example/app:1", "b.example/app:1"), ("b.example/app:1", "a.example/app:1")])
def test_an_image_that_the_command_lists_is_not_replaced(refs):
    both = [("app", "a.example/app:1"), ("app-2", "b.example/app:1")]
    assert images(both[:1], *refs) == both
    assert images(both, *refs) == both


def test_image_files_become_archive_references_with_absolute_paths(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    (tmp_path / "kubernetes.tar").touch()
    assert image_reference("kubernetes.tar", "docker-archive") == f"docker-archive:{tmp_path}/kubernetes.tar"
    assert image_reference("oci-archive:x.tar:tag", "oci-archive") == f"oci-archive:{tmp_path}/x.tar:tag"
    assert image_reference("nothing.tar:v1") == "nothing.tar:v1"
    with pytest.raises(TerminalError, match=r"nothing\.tar: there is no such file"):
        image_reference("nothing.tar")
    with pytest.raises(TerminalError, match="--transport"):
        image_reference("kubernetes.tar", "tar")


def test_a_new_cluster_with_all_options():
    found = build(
        shape(
            IMAGE,
            "registry.example/app:v1",
            masters="10.0.0.1,10.0.0.2:2222",
            nodes="10.0.0.3",
            name="one",
            user="ops",
            port=23,
            env=["A=1", "B=x=y"],
            bastion="jump.example",
            pod_subnet="10.128.0.0/16",
            strict_host_keys=True,
        ),
        None,
    )
    assert found["metadata"] == {"name": "one"}
    assert found["spec"] == {
        "images": [{"name": "kubernetes", "ref": IMAGE}, {"name": "app", "ref": "registry.example/app:v1"}],
        "hosts": [
            {"name": "one-m1", "address": "10.0.0.1", "roles": ["control-plane"]},
            {"name": "one-m2", "address": "10.0.0.2", "roles": ["control-plane"], "port": 2222},
            {"name": "one-w1", "address": "10.0.0.3", "roles": ["worker"]},
        ],
        "ssh": {
            "user": "ops",
            "port": 23,
            "bastion": {"address": "jump.example"},
            "credentialsSecretRef": {"name": "cli"},
            "hostKeys": {"policy": "Strict"},
        },
        "env": {"A": "1", "B": "x=y"},
        "network": {"podSubnet": "10.128.0.0/16"},
    }


def test_options_only_add_to_an_existing_cluster():
    before = build(shape(env=["A=1"], user="ops"), None)
    before["spec"]["hosts"][0]["name"] = "boss"
    found = build(
        shape("registry.example/kubernetes:v1.34.5", "registry.example/app:v1", masters="", nodes="10.0.0.9", env=["B=2"]), before
    )
    spec = found["spec"]
    assert [(i["name"], i["ref"]) for i in spec["images"]] == [
        ("kubernetes", "registry.example/kubernetes:v1.34.5"),
        ("app", "registry.example/app:v1"),
    ]
    assert [h["name"] for h in spec["hosts"]] == ["boss", "default-w1"]
    assert spec["env"] == {"A": "1", "B": "2"}
    assert spec["ssh"]["user"] == "ops"
    assert build(shape(masters="10.0.0.1"), before) == before


def test_a_new_host_gets_a_free_name():
    before = build(shape(nodes="10.0.0.5,10.0.0.6"), None)
    del before["spec"]["hosts"][1]
    added = build(shape(nodes="10.0.0.7"), before)["spec"]["hosts"]
    assert [h["name"] for h in added] == ["default-m1", "default-w2", "default-w1"]


@pytest.mark.parametrize(
    ("more", "says"),
    [
        ({"masters": ""}, "a new cluster needs at least one"),
        ({"env": ["A"]}, "reading --env: 'A' does not have the form NAME=VALUE"),
    ],
)
def test_invalid_options_are_refused(more, says):
    with pytest.raises(TerminalError, match=says):
        build(shape(**more), None)


@pytest.mark.parametrize("nodes", ["10.0.0.1", "10.0.0.1:22"])
def test_a_host_in_both_options_has_both_roles(nodes):
    document = build(shape(nodes=nodes), None)
    (host,) = document["spec"]["hosts"]
    assert (host["name"], host["roles"], host.get("forwarded")) == ("default-m1", ["control-plane", "worker"], None)
    assert build(shape(nodes=nodes), document) == build(shape(), document) == document


def test_the_port_tells_which_host_behind_an_address_is_also_a_worker():
    hosts = build(shape(masters="10.0.0.1:2201,10.0.0.1:2202", nodes="10.0.0.1:2202,10.0.0.1:2203"), None)["spec"]["hosts"]
    assert [host["roles"] for host in hosts] == [["control-plane"], ["control-plane", "worker"], ["worker"]]
    with pytest.raises(TerminalError, match="is already host default-m1"):
        build(shape(masters="", nodes="10.0.0.1:2202"), build(shape(), None))


def test_run_does_not_change_the_role_of_a_host():
    before = build(shape(nodes="10.0.0.2"), None)
    with pytest.raises(TerminalError, match=r"10\.0\.0\.2 is already host default-w1 with the role worker"):
        build(shape(masters="10.0.0.2"), before)


def test_config_files_are_read_like_those_of_sealos(tmp_path):
    file = tmp_path / "more.yaml"
    documents = [
        {"apiVersion": "kubelet.config.k8s.io/v1beta1", "kind": "KubeletConfiguration", "maxPods": 50},
        {"apiVersion": "apps.sealos.io/v1beta1", "kind": "Config", "spec": {"path": "etc/x", "data": "y", "match": IMAGE}},
    ]
    file.write_text(yaml.safe_dump_all(documents))
    spec = build(shape(config_file=[file]), None)["spec"]
    assert spec["kubeadm"] == {"kubelet": documents[0]}
    assert spec["configs"] == [{"path": "etc/x", "strategy": "override", "data": "y", "match": "kubernetes"}]
    again = build(shape(config_file=[file]), {"metadata": {"name": "default"}, "spec": spec})["spec"]
    assert again["configs"] == spec["configs"]


@pytest.mark.parametrize(
    ("text", "says"),
    [
        ("a: [", "line 1: invalid YAML"),
        ("a: 2026-13-41", "document 1 is neither"),
        ("kind: Pod", "document 1 is neither"),
        ("kind: Config\nspec: [a]", "Config 1: spec: must be a map"),
        ("kind: Config\nspec: {path: a, data: b, match: c}", "matches c, which is not an image of this cluster"),
    ],
)
def test_invalid_config_files_are_refused(tmp_path, text, says):
    file = tmp_path / "more.yaml"
    file.write_text(text)
    with pytest.raises(TerminalError, match=says):
        build(shape(config_file=[file]), None)
