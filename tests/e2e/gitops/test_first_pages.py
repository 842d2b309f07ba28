"""The README and the tutorial for Argo CD, followed to the letter in a fresh clone.

The README's command line makes the management cluster. Only `Reader.changes` differs from the pages: names, addresses, and what the lab needs.
"""

import base64
import http.client
import os
import re
import shutil
import ssl
import subprocess
import sys
from dataclasses import dataclass
from pathlib import Path
from urllib.parse import urlsplit

import pytest
import yaml

from labkit.add_ons import STANDARD, pretend_queue
from labkit.built_in import mirror_of
from labkit.docs import blocks
from labkit.machines import numbered
from labkit.management import reach_registry
from labkit.manifests import ROOT
from labkit.product import LAB_KUBEADM, touched
from sealab import faults, mirror, plane
from sealab.argocd import QUICKEST
from sealab.gobuild import binary
from sealab.versions import KUBERNETES

pytestmark = [pytest.mark.lab, pytest.mark.alone, pytest.mark.timeout(3600)]

NESTED = "spec:\n" + "".join(f"  {line}\n" for line in yaml.safe_dump({"kubeadm": LAB_KUBEADM}).splitlines())


class Reader:
    """Somebody who types the blocks of the pages into one shell."""

    def __init__(self, home, changes, **variables):
        self.home, self.changes = home, changes
        self.environment = os.environ | {"HOME": str(home), "PATH": f"{home}/bin:/usr/local/bin:/usr/bin:/bin", **variables}
        self.environment.pop("PYTHONPATH", None)
        self.prelude = "cd ~/sealcluster"

    def adapted(self, text):
        for page, lab in self.changes:
            text = text.replace(page, lab)
        return text

    def type(self, text):
        """Runs a block, and returns what it has printed. The next block finds the same folder and variables."""
        script = f"{self.prelude}\n{self.adapted(text)}\n{{ export -p; echo cd $PWD; }} > ~/.shell"
        done = subprocess.run(["bash", "-euo", "pipefail", "-c", script], env=self.environment, capture_output=True, text=True, check=False)
        print(f"$ {text}{done.stdout}{done.stderr}")  # noqa: T201 - pytest shows it when the test fails
        assert done.returncode == 0
        self.prelude = ". ~/.shell"
        return done.stdout

    def assert_shown(self, printed, shown):
        """Checks that the output ends as on the page, apart from ages."""
        expected = self.adapted(shown).splitlines()
        assert [without_ages(line) for line in printed.splitlines()[-len(expected) :]] == [without_ages(line) for line in expected]


def without_ages(line):
    return [word for word in line.split() if not re.fullmatch(r"(\d+[smh])+", word)]


@dataclass(frozen=True)
class ManagementCluster(plane.Plane):
    """A cluster on lab machines in the place of a management plane, so that Argo CD can run beside it."""

    def connect(self, timeout=30):
        context = ssl.create_default_context(cafile=self.folder / "ca")
        context.load_cert_chain(self.folder / "certificate", self.folder / "key")
        return http.client.HTTPSConnection(urlsplit(self.server).netloc, timeout=timeout, context=context)

    @classmethod
    def of(cls, name, kubeconfig):
        (cluster,) = yaml.safe_load(kubeconfig.read_text())["clusters"]
        made = cls(name, cluster["cluster"]["server"])
        made.folder.mkdir(parents=True, mode=0o700)
        shutil.copy(kubeconfig, made.kubeconfig)
        for file, field in (("ca", "certificate-authority"), ("certificate", "client-certificate"), ("key", "client-key")):
            encoded = re.search(rf"{field}-data: (\S+)", kubeconfig.read_text())[1]
            (made.folder / file).write_bytes(base64.b64decode(encoded))
        return made


@pytest.fixture
def here(site):
    made = site(*numbered(6, user="root"), images=[])  # the pages log in as root
    pretend_queue(made.lab.machines.values())
    yield made
    plane.down(made.lab.name)


@pytest.fixture
def reader(here, tmp_path):
    home = fresh_home(tmp_path / "home", here.key)
    registry = here.registry.address
    for_pods = mirror.serve(here.lab.name, here.lab.bridge_address, [f"kubernetes:{KUBERNETES}", mirror.FLANNEL, *STANDARD])
    on_pages = ("10.0.0.11", "10.0.0.21", "192.0.2.11", "192.0.2.21", "192.0.2.31", "192.0.2.32")
    changes = [
        *zip(on_pages, (machine.address for machine in here.lab.machines.values()), strict=True),
        ("v1.37.3", KUBERNETES),
        ("https://git.example/platform/clusters.git", f"file://{home}/remote.git"),
        ("push-operator", f"push-operator --arch amd64 --insecure-registry {registry}"),
        ("registry.example", registry),
        ("helm install", f"helm install --plain-http --set operator.mirror={{{for_pods.url}}}"),
        ("--with standard", "--with standard --config-file hack/lab/kubeadm.yaml"),
        ("spec:\n  images:", f"{NESTED}  images:"),
    ]
    with mirror_of(KUBERNETES, add_ons=[*STANDARD, "sealcluster"]) as source:
        yield Reader(home, changes, SEALCLUSTER_MIRROR=source.url)
    for_pods.stop()


def fresh_home(home, key):
    """Returns a home with an SSH key, kubectl, Helm, a clone of the repository, and an empty repository to push to."""
    (home / ".ssh").mkdir(parents=True, mode=0o700)
    for name in ("id_ed25519", "sealcluster"):
        shutil.copy(key, home / ".ssh" / name)
    (home / "bin").mkdir()
    for tool in ("kubectl", "helm"):
        (home / "bin" / tool).symlink_to(binary(tool))
    (home / "bin/python3").symlink_to(Path(sys.executable).resolve())
    (home / ".gitconfig").write_text("[user]\nname = reader\nemail = reader@sealcluster.example\n")
    # The files that a clone would have after a commit: the result counts for the work tree.
    listed = subprocess.check_output(["git", "ls-files", "-z", "--cached", "--others", "--exclude-standard"], cwd=ROOT, text=True)
    for name in (name for name in listed.split("\0") if name and (ROOT / name).exists()):
        (home / "sealcluster" / name).parent.mkdir(parents=True, exist_ok=True)
        shutil.copy(ROOT / name, home / "sealcluster" / name, follow_symlinks=False)
    subprocess.run(["git", "init", "--quiet", "--bare", home / "remote.git"], check=True)
    return home


def test_a_new_user_gets_a_cluster_by_command_by_kubectl_and_by_commit(here, reader, argocd):
    clone = reader.home / "sealcluster"
    with_command, _make, _manifest, with_operator, columns = (block.text for block in blocks(ROOT / "README.md"))
    reader.type(with_command)
    reader.type("export KUBECONFIG=$PWD/kubeconfig")
    for name in ("m1", "m2"):
        reach_registry(here.lab.machines[name], here.registry.address)

    example = clone / "examples/minimal.yaml"
    example.write_text(reader.adapted(example.read_text()))
    reader.assert_shown(reader.type(with_operator), columns)
    reader.type("kubectl get secret minimal-kubeconfig && kubectl delete sealcluster minimal")
    for name in ("m3", "m4"):
        faults.power_off(here.lab, here.lab.machines[name])

    argocd(ManagementCluster.of(here.lab.name, clone / "kubeconfig"), QUICKEST).start()
    follow_the_tutorial(reader, skipped=with_operator)
    assert [touched(here.lab.machines[name]) for name in ("m5", "m6")] == ["", ""]


def follow_the_tutorial(reader, skipped):
    first, *steps = blocks(ROOT / "docs/argocd-tutorial.md")
    assert first.text in skipped, "its first step is that of the README"
    files = iter(re.findall(r"Save this as `(.+?)`", (ROOT / "docs/argocd-tutorial.md").read_text()))
    printed = ""
    for block in steps:
        if block.language == "yaml":
            reader.type(f"cat > {next(files)} <<'END'\n{block.text}END")
        elif block.language == "sh":
            printed = reader.type(block.text)
        else:
            reader.assert_shown(printed, block.text)
