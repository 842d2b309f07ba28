"""The scripts and templates of the built-in images, checked without a host."""

import subprocess
import tomllib
from pathlib import Path

import pytest
import yaml
from hatchling.builders.wheel import WheelBuilder

from labkit.manifests import ROOT
from labkit.recipes import copy_recipe, recipe_files
from labkit.tools import SHELLCHECK
from sealcluster.api.built_in import NAMES, RECIPES
from sealcluster.images.builtin.recipe import revisions
from sealcluster.images.cluster_image import SCRIPTS
from sealcluster.render.gotemplate.template import render

KUBERNETES, FLANNEL = recipe_files("kubernetes"), recipe_files("flannel")


def rendered(image: dict[str, Path], path: str, **env: str) -> str:
    defaults = yaml.safe_load(image["image.yaml"].read_text())["env"]
    return render(image[path].read_text(), defaults | env, name=path)


def test_scripts_pass_shellcheck(tmp_path):
    """Released revisions cannot change, so only the newest ones are checked."""
    scripts = [script for name in NAMES for script in copy_recipe(name, tmp_path / name).rglob("*.sh")]
    assert scripts
    done = subprocess.run([SHELLCHECK, "-x", "-P", "SCRIPTDIR", *scripts], capture_output=True, text=True, check=False)
    assert (done.stdout, done.returncode) == ("", 0)


def test_every_file_is_in_the_wheel():
    wheel = {file.distribution_path for file in WheelBuilder(str(ROOT)).recurse_included_files()}
    files = {path.relative_to(ROOT / "operator").as_posix() for path in RECIPES.rglob("*") if path.is_file()}
    assert len(files) > 20
    assert files <= wheel


@pytest.mark.parametrize("name", NAMES)
def test_a_revision_has_only_the_files_that_differ_from_the_one_before(name):
    assert revisions(name) == list(range(1, len(revisions(name)) + 1))
    for revision in revisions(name)[1:]:
        before, now = recipe_files(name, revision - 1), recipe_files(name, revision)
        own = {path: file for path, file in now.items() if file != before.get(path)}
        assert own
        assert [path for path in own.keys() & before.keys() if own[path].read_bytes() == before[path].read_bytes()] == []


def test_pods_may_open_many_files():
    assert "\nLimitNOFILE=1048576\n" in KUBERNETES["etc/containerd.service"].read_text()


def test_labels_name_scripts_that_exist():
    labels = yaml.safe_load(KUBERNETES["image.yaml"].read_text())["labels"]
    named = {word for name in SCRIPTS for word in labels.get(name, "").split() if word.endswith(".sh")}
    assert len(named) == 7
    assert named <= {path.removeprefix("scripts/") for path in KUBERNETES}


@pytest.mark.parametrize("template", [file.name for file in KUBERNETES.values() if file.match("etc/*.tmpl")])
def test_every_variable_of_a_template_has_a_default(template):
    assert "<no value>" not in rendered(KUBERNETES, f"etc/{template}", sandboxImage="pause:3.10.1")


def test_containerd_reads_drop_ins_and_one_folder_of_registries():
    config = tomllib.loads(rendered(KUBERNETES, "etc/config.toml.tmpl", sandboxImage="pause:3.10.1"))
    cri = config["plugins"]["io.containerd.grpc.v1.cri"]
    assert config["imports"] == ["/etc/containerd/conf.d/*.toml"]
    assert cri["registry"] == {"config_path": "/etc/containerd/certs.d"}
    assert "default_runtime_name" not in cri["containerd"], "it would override the choice of a GPU runtime's installer"


def test_flannel_uses_the_pod_subnet_and_the_interface_of_the_node_address():
    images = {"flannelImage": "example.org/flannel:v1", "flannelPluginImage": "example.org/plugin:v1"}
    text = rendered(FLANNEL, "manifests/flannel.yaml.tmpl", podSubnet="172.20.0.0/14", **images)
    objects = {document["kind"]: document for document in yaml.safe_load_all(text)}
    network = yaml.safe_load(objects["ConfigMap"]["data"]["net-conf.json"])
    assert network == {"Network": "172.20.0.0/14", "Backend": {"Type": "vxlan"}}
    container = objects["DaemonSet"]["spec"]["template"]["spec"]["containers"][0]
    assert "--iface=$(NODE_IP)" in container["command"]
    assert {"name": "NODE_IP", "valueFrom": {"fieldRef": {"fieldPath": "status.hostIP"}}} in container["env"]


@pytest.mark.parametrize(
    ("env", "expected"),
    [
        ({}, ""),
        ({"https_proxy": "http://proxy:3128"}, "hub,10.0.0.0/8"),
        ({"HTTP_PROXY": "http://proxy:3128", "NO_PROXY": ".corp, hub", "no_proxy": "a"}, ".corp,hub,a,10.0.0.0/8"),
        ({"HTTP_PROXY": "http://proxy:3128", "no_proxy": "*"}, "*"),
    ],
)
def test_the_cluster_is_added_to_the_hosts_own_no_proxy(env, expected):
    script = KUBERNETES["etc/no-proxy.sh"].read_text().replace("@CLUSTER@", "hub,,10.0.0.0/8")
    command = ["/bin/sh", "-uc", f'{script}\n{script}\nprintf %s "${{NO_PROXY:-}}"']
    assert subprocess.check_output(command, env={"PATH": "/usr/bin:/bin", **env}, text=True) == expected


@pytest.mark.parametrize(
    ("line", "value"),
    [
        *(
            (form.replace("URL", "http://proxy.example:3128"), "http://proxy.example:3128")
            for form in (
                "https_proxy=URL",
                "https_proxy=URL # Tom's",
                "https_proxy=URL#x",
                "\ufeffhttps_proxy=URL \r",
                " export https_proxy='URL' # 'x'",
            )
        ),
        ('https_proxy="http://me:it\'s@proxy" # "office"', "http://me:it%27s@proxy"),
        ("https_proxy=old\nhttps_proxy=new\n#https_proxy=off", "new"),
        ("https_proxy=old\nhttps_proxy= # none", ""),
    ],
)
def test_services_get_the_proxy_without_what_surrounds_it(tmp_path: Path, line: str, value: str) -> None:
    (tmp_path / "environment").write_text(f"{line}\n")
    script = KUBERNETES["scripts/proxy-env.sh"].read_text().replace("/etc/", f"{tmp_path}/")
    subprocess.run(["bash", "-c", script, "proxy-env", tmp_path / "env"], env={"PATH": "/usr/bin:/bin"}, check=True)
    assert (tmp_path / "env").read_text() == (f"https_proxy='{value}'\n" if value else "")
