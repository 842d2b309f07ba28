"""The list of what a built-in image puts on a host agrees with the scripts of every revision of its recipe."""

import re

import pytest

from sealcluster.core.images.image_content import CONTAINERD_2_FROM, FILES, MODULES, SETTINGS, STATE, Purpose
from sealcluster.host.scripts import source
from sealcluster.images.builtin.recipe import load_recipe, revisions

pytestmark = pytest.mark.parametrize("revision", revisions())

PLACES = {
    "$UNITS": "/etc/systemd/system",
    "$config/": "/etc/registry/",
    "$config": "/etc/containerd/config.toml",
    "$2": "_default",
    "$socket": "registry-pull.socket",
}
FIRST_REVISION = {
    "scripts/wait-for-mounts.sh": 5,
    "etc/registry_pull.yml": 5,
    "etc/networkd.conf": 7,
    **{f"/etc/systemd/system/registry-pull.{kind}": 5 for kind in ("service", "socket")},
}
NOT_ALWAYS_THERE = "$drop_in"
"""It exists only while somebody's edits are in containerd's own file."""


def installed(recipe):
    """Yields part, target, mode and source of each file that the init scripts install."""
    text = "".join(
        file.read_text() for path, file in recipe.paths.items() if path.startswith(("scripts/init", "scripts/registry-"))
    ).replace('"', "")
    for variable, value in PLACES.items():
        text = text.replace(variable, value)
    for part, folder, target in re.findall(r"put_programs (\w+) \$ROOTFS/(\S+) (\S+)", text):
        yield part, f"{target}/*", 0o755, f"{folder}/*"
    for part, origin, target, mode in re.findall(r"\bput(?:_text)? (\w+) (?:(\S+) )?(\S+) (0[0-7]{3})\b", text):
        if target != NOT_ALWAYS_THERE and not target.startswith("$STATE/"):
            yield part, target, int(mode, 8), origin.removeprefix("$ROOTFS/")


def test_the_list_has_every_file_with_its_source(revision):
    found = set(installed(load_recipe(revision)))
    items = [item for item in FILES if revision >= FIRST_REVISION.get(item.source or item.target, 1)]
    assert {(part, target) for part, target, _, _ in found} == {(item.part, item.target) for item in items}
    copies = {(item.part, item.target, item.mode, item.source) for item in items if item.source and not item.source.startswith(STATE)}
    assert copies <= found


def test_the_list_has_the_kernel_settings_and_modules(revision):
    paths = load_recipe(revision).paths
    files = {Purpose.NETWORK: "network", Purpose.KUBELET: "kubelet", Purpose.LIMIT: "minimums"}
    lines = {purpose: re.findall(r"(?m)^(\S+) = (\d+)$", paths[f"etc/sysctl-{name}.conf"].read_text()) for purpose, name in files.items()}
    assert {name: (int(value), purpose) for purpose, pairs in lines.items() for name, value in pairs} == SETTINGS
    assert tuple(paths["etc/modules.conf"].read_text().split()) == MODULES


def test_containerd_2_comes_with_the_version_that_the_list_names(revision):
    major, minor = CONTAINERD_2_FROM
    downloads = [load_recipe(revision).downloads(f"kubernetes:v{major}.{each}.0", "amd64") for each in (minor - 1, minor)]
    assert [file.version[0] for files in downloads for file in files if file.name == "containerd"] == ["1", "2"]


def test_a_conversion_removes_each_program_that_could_hide_one_of_the_image(revision):
    members = [path for file in load_recipe(revision).downloads("kubernetes:v1.34.0", "amd64") for path in file.members.values()]
    programs = {path.rpartition("/")[2] for path in members if path.startswith(("bin/", "cri/bin/"))}
    removed = source("foreign").partition("former_files() {")[2].partition("\n}")[0]
    assert programs <= set(re.split(r"[\s/;]+", removed))
