"""Where the demo gets Kubernetes and the programs of its management plane: from the lab's own builds, or from upstream."""

import io
import json
import os
import shutil
import subprocess
import sys
import tarfile
import tempfile
from pathlib import Path, PurePosixPath

import workspace
import yaml

from sealab import conda, mirror, paths
from sealab.archives import extract
from sealab.errors import LabError
from sealab.gobuild import GIVEN, binary
from sealab.machines import Lab
from sealab.machines.container import has_module
from sealcluster.core.images.builtin import POLICY_AGENT
from sealcluster.core.images.needs import POLICY_AGENT_MODULES

IN_CONTAINERS = ("kube-apiserver", "kube-controller-manager", "etcd")
"""The programs of a management plane. Each is in the container image of its name."""


def lacking_for_policies() -> list[str]:
    """Returns the modules that the agent for NetworkPolicies needs, and that the kernel of the lab's machines lacks."""
    return sorted(name for name in POLICY_AGENT_MODULES if not has_module(name))


class Compiled:
    """The lab's mirror, with one version of Kubernetes."""

    def __init__(self, version: str) -> None:
        self.kubernetes = f"kubernetes:{version}"
        self._images = [self.kubernetes, mirror.FLANNEL, *([] if lacking_for_policies() else [POLICY_AGENT])]

    def forecast(self) -> str:
        """Returns how long the demo will take."""
        if all(mirror.is_prepared(image, upgrades=False) for image in self._images):
            return "Everything is compiled already. The demo takes about 3 minutes on two cores."
        first_run = "10 minutes" if conda.available() else "25 minutes (10 with micromamba on the PATH)"
        return (
            f"The first run compiles its programs, and takes about {first_run} on two cores. Later runs take 3 minutes.\n"
            "With access to the internet, make demo UPSTREAM=1 downloads them instead."
        )

    def prepare(self) -> None:
        """Builds what is not in the cache."""
        for name in ("kubectl", *IN_CONTAINERS):
            binary(name)
        for image in self._images:
            mirror.prepare(image, upgrades=False)

    def serve(self, lab: Lab) -> str:
        """Starts the mirror, and returns the mirror setting for it."""
        return mirror.serve(lab.name, lab.bridge_address, self._images, upgrades=False).url


class Upstream:
    """Upstream's programs in the examples' version. SealCluster downloads and verifies them, through `SEALCLUSTER_MIRROR` if that is set."""

    def __init__(self, folder: Path) -> None:
        self._folder = folder
        self._bundle = folder / "bundle.tar"
        example = yaml.safe_load((workspace.ROOT / "examples" / "single.yaml").read_text())
        self.kubernetes: str = os.environ.get("DEMO_KUBERNETES") or example["spec"]["images"][0]["ref"]

    def forecast(self) -> str:
        """Returns how long the demo will take."""
        origin = "the mirror in SEALCLUSTER_MIRROR" if os.environ.get(workspace.MIRROR) else "upstream's download sites"
        return f"The first run downloads about 500 MB from {origin}. After that, the demo takes about 5 minutes on two cores."

    def prepare(self) -> None:
        """Downloads the built-in images into a bundle, and gives the lab the programs in it."""
        programs = self._folder / "programs"
        programs.mkdir(parents=True)
        command = [Path(sys.executable).with_name("sealcluster"), "image", "bundle", self.kubernetes, "--arch", "amd64"]
        store = paths.CACHE / "demo-downloads"
        if subprocess.run([*command, "--file", self._bundle, "--state", store], check=False).returncode != 0:
            raise LabError(
                f"downloading {self.kubernetes} failed, as it says above; without UPSTREAM=1, the demo needs only package registries"
            )
        with tempfile.TemporaryDirectory(dir=self._folder) as scratch:
            _take_programs(_unpack_rootfs(self._bundle, self.kubernetes, Path(scratch)), programs)
        os.environ[GIVEN] = str(programs)

    def serve(self, _lab: Lab) -> str:
        """Returns the mirror setting with which nothing is downloaded again."""
        return str(self._bundle)


def _unpack_rootfs(bundle: Path, ref: str, scratch: Path) -> Path:
    """Unpacks one image of a bundle below `scratch`, and returns its folder."""
    layout, rootfs = scratch / "layout", scratch / "rootfs"
    with tarfile.open(bundle) as archive:
        extract(archive, layout)
    listed = json.loads((layout / "index.json").read_text())["manifests"]
    manifest = next(entry for entry in listed if ref in entry.get("annotations", {}).values())
    for layer in json.loads(_in_layout(layout, manifest["digest"]).read_text())["layers"]:
        with tarfile.open(_in_layout(layout, layer["digest"])) as archive:
            extract(archive, rootfs, "tar")
    return rootfs


def _in_layout(layout: Path, digest: str) -> Path:
    return layout / "blobs" / digest.replace(":", "/")


def _take_programs(rootfs: Path, target: Path) -> None:
    """Copies kubectl, and the programs in the container images of the control plane."""
    shutil.copy(rootfs / "bin" / "kubectl", target)
    registry = rootfs / "registry/docker/registry/v2"
    for name in IN_CONTAINERS:
        tags = (registry / "repositories" / name / "_manifests/tags").iterdir()
        newest = max(tags, key=lambda tag: [int(number) for number in tag.name.lstrip("v").partition("-")[0].split(".")])
        (target / name).write_bytes(_program_in(registry, (newest / "current/link").read_text(), name))
        (target / name).chmod(0o755)


def _program_in(registry: Path, digest: str, name: str) -> bytes:
    """Returns the file /usr/local/bin/NAME of the container image with this manifest."""
    manifest = json.loads(_in_registry(registry, digest))
    if "manifests" in manifest:
        return _program_in(
            registry, next(one["digest"] for one in manifest["manifests"] if one["platform"]["architecture"] == "amd64"), name
        )
    for layer in reversed(manifest["layers"]):
        with tarfile.open(fileobj=io.BytesIO(_in_registry(registry, layer["digest"]))) as archive:
            for member in archive:
                if PurePosixPath("/", member.name) == PurePosixPath("/usr/local/bin", name) and (file := archive.extractfile(member)):
                    return file.read()
    raise LabError(f"taking {name} from its container image: it has no /usr/local/bin/{name}; run make demo without UPSTREAM=1")


def _in_registry(registry: Path, digest: str) -> bytes:
    hexadecimal = digest.removeprefix("sha256:")
    return (registry / "blobs/sha256" / hexadecimal[:2] / hexadecimal / "data").read_bytes()
