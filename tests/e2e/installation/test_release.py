"""From `make release` into a registry to a cluster, by the quickstart's own commands, on a machine that has nothing of this repository."""

import pytest
import yaml

from labkit.docs import blocks, section_blocks
from labkit.machines import numbered
from labkit.management import reach_registry
from labkit.manifests import ROOT
from labkit.product import LAB_KUBEADM
from labkit.releases import mirrored_sources
from sealab.command import run
from sealab.gobuild import binary
from sealab.versions import KUBERNETES
from sealcluster.api.built_in import own_version

pytestmark = [pytest.mark.lab, pytest.mark.timeout(5400)]

PAGE = [block.text for page in ("releases.md", "quickstart.md") for block in blocks(ROOT / "docs" / page) if block.language == "sh"]


def shown(beginning, *changes):
    """The quickstart's block that begins so, with the lab's words for the page's."""
    (text,) = [text for text in PAGE if text.startswith(beginning)]
    for page, lab in changes:
        assert page in text, f"{page!r} is not in the quickstart's commands: {text}"
        text = text.replace(page, lab)
    return text


def test_the_quickstart_makes_a_cluster_from_a_release(site):
    here = site(*numbered(2, user="root"), images=(f"kubernetes:{KUBERNETES}", "lab-cni:v1"))
    desk, target = here.lab.machines.values()
    registry = ("registry.example", here.registry.address)
    insecure = ("--key", f"--insecure-registry {here.registry.address} --key")
    with mirrored_sources():
        run("make", "-C", str(ROOT), "release", f"REGISTRY=http://{here.registry.address}", timeout=3600)

    for tool in ("oras", "kubectl", "helm"):
        desk.exec(f"cat > /usr/local/bin/{tool} && chmod +x /usr/local/bin/{tool}", input=binary(tool).read_bytes())
    desk.exec("install -d -m 700 .ssh && install -m 600 /dev/stdin .ssh/id_ed25519", input=here.key.read_bytes())

    def enter(text, timeout=900):
        """Runs commands in the shell of somebody who has done the page's first step."""
        path = f"export PATH=$PWD/sealcluster-{own_version()}:$PATH\n"
        return desk.ssh('bash -ec "$(cat)"', input=(path + text).encode(), timeout=timeout).stdout.decode()

    printed = enter(shown("oras pull", registry, ("oras pull", "oras pull --plain-http")))
    assert f"sealcluster {own_version()}" in printed.splitlines()

    def describe(name, machine):
        hosts = [("10.0.0.11-10.0.0.13", machine.address), (" --nodes 10.0.0.21,10.0.0.22 --with standard", "")]
        names = ("--name demo > demo.yaml", f"--name {name} > {name}.yaml")
        images = ("kubernetes:v1.37.3", f"{here.registry.address}/kubernetes:{KUBERNETES} {here.registry.address}/lab-cni:v1")
        enter(shown("sealcluster gen", *hosts, names, images))
        document = yaml.safe_load(enter(f"cat {name}.yaml"))
        document["spec"]["kubeadm"] = LAB_KUBEADM
        enter(f"cat > {name}.yaml <<'END'\n{yaml.safe_dump(document)}\nEND")

    describe("demo", desk)
    enter(shown("sealcluster preflight", insecure))
    enter(shown("sealcluster plan -f demo.yaml --key", insecure))
    assert "demo-m1" in enter(shown("sealcluster kubeconfig"))

    # The new cluster becomes the management cluster of another one.
    reach_registry(desk, here.registry.address)
    describe("shop", target)
    without_tls = f"helm install --plain-http --set operator.insecureRegistries={{{here.registry.address}}}"
    names = [
        (f"{before}demo{after}", f"{before}shop{after}") for before, after in (("", ".yaml"), ("sealcluster/", ""), ("kubeconfig ", ""))
    ]
    _push, install = section_blocks("operator.md", "Install with Helm")[:2]
    commands = install.replace(*registry).replace("helm install", without_tls) + shown("kubectl create namespace", *names)
    enter(f"mv kubeconfig management\nexport KUBECONFIG=management\n{commands}", timeout=1500)
    assert "shop-m1" in enter("kubectl --kubeconfig kubeconfig get nodes")
