"""The built-in image's check of containerd's merged configuration, with the real containerd 1 and 2."""

import re
import subprocess
from pathlib import Path

import pytest
import yaml

from labkit.recipes import copy_recipe
from sealab.debian import containerd_17
from sealab.gobuild import binary
from sealcluster.render.gotemplate.template import render

pytestmark = [pytest.mark.lab, pytest.mark.timeout(900)]

CRI = 'plugins."io.containerd.grpc.v1.cri"'
GPU = f'version = 2\n[{CRI}.containerd.runtimes.gpu]\nruntime_type = "io.containerd.runc.v2"\n'
HARMFUL = {
    "off": ('version = 2\ndisabled_plugins = ["io.containerd.grpc.v1.cri"]\n', "CRI would be 'off'"),
    "cgroupfs": (f"version = 2\n[{CRI}.containerd.runtimes.runc.options]\nSystemdCgroup = false\n", "SystemdCgroup of the default"),
    "default-runtime": (
        f'{GPU}[{CRI}.containerd]\ndefault_runtime_name = "gpu"\n',
        "SystemdCgroup of the default runtime would be 'false'",
    ),
    "pause": (
        f'version = 2\n[{CRI}]\nsandbox_image = "other:1"\n',
        "the pause image would be 'other:1' instead of 'sealos.hub:5000/pause:3'",
    ),
    "registries": (f'version = 2\n[{CRI}.registry]\nconfig_path = "/other"\n', "config_path of the registries would be '/other'"),
    "mirrors": (
        f'version = 2\n[{CRI}.registry]\nconfig_path = "/etc/containerd/certs.d"\n'
        f'[{CRI}.registry.mirrors."docker.io"]\nendpoint = ["https://mirror.example"]\n',
        "registry.mirrors or TLS settings beside config_path would be 'set'",
    ),
    "no-toml": ("version = 2\n[plugins\n", "containerd would not start"),
}


class Host:
    """The files that the check reads. `etc` stands for /etc/containerd."""

    def __init__(self, folder: Path, major: int):
        self.major = major
        self.program = binary("containerd") if major == 2 else containerd_17() / "containerd"
        self.image, self.etc, self.next = copy_recipe("kubernetes", folder / "image"), folder / "etc", folder / "next"
        env = yaml.safe_load((self.image / "image.yaml").read_text())["env"] | {"sandboxImage": "pause:3", "criSnapshotter": "native"}
        text = render((self.image / "etc/config.toml.tmpl").read_text(), env, name="config.toml")
        self.ours = text.replace('"auto"\n', "false\n").replace("/etc/containerd/conf.d", f"{self.etc}/conf.d")
        self.ours = self.ours.replace("/run/containerd", f"{folder}/run")
        (self.etc / "conf.d").mkdir(parents=True)
        (self.next / "conf.d").mkdir(parents=True)
        (self.image / "config.new").write_text(self.ours)
        (self.next / "config.toml").write_text(self.ours)

    def drop_in(self, name: str, text: str) -> Path:
        file = self.etc / "conf.d" / f"{name}.toml"
        file.write_text(text)
        return file

    def complaint(self) -> str:
        """Runs the check, and returns what it says. Empty if it accepts the files."""
        before = sorted(self.etc.parent.rglob("*"))
        command = ["bash", "check-containerd.sh", self.program, self.image / "config.new", self.etc, self.next]
        done = subprocess.run(command, cwd=self.image / "scripts", capture_output=True, text=True, check=False)
        assert done.returncode == bool(done.stderr), done.stderr
        assert sorted(self.etc.parent.rglob("*")) == before
        return done.stderr


@pytest.fixture(params=[1, 2], ids="containerd-{}".format)
def host(request, tmp_path):
    return Host(tmp_path, request.param)


def test_the_images_settings_pass_with_additions_that_leave_them_alone(host):
    assert host.complaint() == ""
    host.drop_in("debug", 'version = 2\n[debug]\nlevel = "debug"\n')
    host.drop_in("00-sealcluster", "left by an earlier update, and about to be removed")
    assert host.complaint() == ""


@pytest.mark.parametrize("name", HARMFUL)
def test_the_file_at_fault_is_named_among_others(host, name):
    text, effect = HARMFUL[name]
    for harmless in ("a", "z"):
        host.drop_in(harmless, 'version = 2\n[debug]\nlevel = "debug"\n')
    file = host.drop_in(f"m {name}", text)
    complaint = host.complaint()
    assert f"{file}: with this file" in complaint
    assert effect in complaint


def test_another_runtime_needs_the_whole_section_only_in_containerd_1(host):
    file = host.drop_in("gpu", GPU)
    if host.major == 1:
        assert f"{file}: with this file" in host.complaint()
        assert "replaces the whole section" in host.complaint()
        file.write_text(GPU + host.ours[host.ours.index("[plugins") :])
    assert host.complaint() == ""


def test_an_edited_main_file_is_named(host):
    """Docker's package writes this one."""
    (host.next / "config.toml").write_text('disabled_plugins = ["cri"]\n')
    assert f"{host.etc}/config.toml: with this file, CRI would be 'off'" in host.complaint()


def test_the_images_drop_in_corrects_an_edited_main_file_if_that_imports_it(tmp_path):
    host = Host(tmp_path, 2)
    (host.next / "conf.d/00-sealcluster.toml").write_text(re.sub("imports = .*", "", host.ours))
    edited = host.ours.replace("pause:3", "pause:2") + GPU.removeprefix("version = 2")
    (host.next / "config.toml").write_text(edited)
    assert host.complaint() == ""
    (host.next / "config.toml").write_text(re.sub("imports = .*", "imports = []", edited))
    assert f"{host.etc}/config.toml: with this file, the pause image would be" in host.complaint()


def test_a_change_of_the_images_file_is_checked_too(host):
    changed = f'{host.ours}[{CRI}.registry.mirrors."docker.io"]\nendpoint = ["https://mirror.example"]\n'
    for file in (host.image / "config.new", host.next / "config.toml"):
        file.write_text(changed)
    assert "Correct spec.configs" in host.complaint()
