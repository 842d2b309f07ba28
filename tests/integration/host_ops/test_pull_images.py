"""Container images are pulled by role, by a stand-in that records what it was asked."""

import pytest

from sealcluster.core.ops import CommitRegistry, PullImages, RefreshImages, RunScript
from sealcluster.core.ports import FactsQuery
from sshkit.ops import ROOT, blob, do, done


@pytest.mark.parametrize(("role", "count"), [("control-plane", 7), ("worker", 2)])
async def test_images_are_pulled_by_role(m1, kubeadm, role, count):
    await done(m1, PullImages(ROOT, "v1.34.4", role, ("sealos.hub:5000/lvscare:v4",)))
    pulled = m1.file("/pulled").read_text().splitlines()
    assert len(pulled) == count + 1
    assert "pull registry.k8s.io/pause:v1.34.4" in pulled
    assert "pull sealos.hub:5000/lvscare:v4" in pulled
    assert "config images list --kubernetes-version v1.34.4" in kubeadm.read_text()


async def test_an_image_that_cannot_be_pulled_is_named_after_three_tries(m1, kubeadm):
    result = await do(m1, PullImages(ROOT, "v1.34.4", "worker", ("x/broken:1",)))
    assert result.rc == 1
    assert "x/broken:1: not found" in result.log
    assert result.log.endswith("these failed: x/broken:1 ")
    assert m1.file("/pulled").read_text().count("broken") == 3


async def test_images_that_fill_the_disk_are_told(m1, kubeadm, little):
    m1.box.tool("crictl", f'#!/bin/sh\ncat /dev/zero >>{little}/filler 2>/dev/null\necho "no space left on device" >&2\nexit 1\n')
    assert (await do(m1, PullImages(ROOT, "v1.34.4", "worker", ()))).rc == 1
    assert m1.box.journal()[-1][2] == "failed"


def stored_layer(host):
    digest = "a" * 64
    (host.box.state / "store").mkdir(exist_ok=True)
    (host.box.state / "store" / digest).write_text("layer")
    return digest


@pytest.mark.parametrize(("image", "code"), [("x/good:1", 0), ("x/broken:1", 1)])
async def test_layers_from_other_hosts_are_kept_for_the_pull_only(m1, kubeadm, image, code):
    m1.box.tool("ctr", f'#!/bin/sh\nshift 3\necho "$@" >>{m1.box.root}/pulled\n')
    layer = stored_layer(m1)
    result = await do(m1, PullImages(ROOT, "v1.34.4", "worker", (image,), (layer, "b" * 64), ("network/broken:1",)))
    assert result.rc == code
    _, ingest, protect, *pulls, release = m1.file("/pulled").read_text().splitlines()
    assert ingest.startswith(f"ingest --expected-digest sha256:{layer} ")
    assert (protect, release) == (f"{release}sealcluster", f"label sha256:{layer} containerd.io/gc.root=")
    assert all(line.startswith("pull ") for line in pulls)
    assert ("network/broken:1 is pulled when a pod needs it" in result.log) == (code == 0)
    assert not (m1.box.state / "store" / layer).exists()


async def test_without_containerd_all_layers_come_from_the_registry(m1, kubeadm):
    m1.box.tool("ctr", "#!/bin/sh\nexit 127\n")
    layer = stored_layer(m1)
    result = await done(m1, PullImages(ROOT, "v1.34.4", "worker", (), (layer,), ("network/agent:1",)))
    assert "all layers come from the registry" in result.log
    assert len(m1.file("/pulled").read_text().splitlines()) == 2
    assert not (m1.box.state / "store" / layer).exists()


def with_images(m1, *rows):
    """crictl lists these images, each with one container. Returns the file of its other calls."""
    m1.file("/images").write_text("".join(f"{row} 1MB\n" for row in ("IMAGE TAG IMAGE-ID", *rows)))
    text = 'case $1 in images) cat @/images ;; ps) echo "container-of-$4" ;; *) echo "$@" >>@/calls ;; esac'
    m1.box.tool("crictl", f"#!/bin/sh\n{text.replace('@/', f'{m1.box.root}/')}\n")
    return m1.file("/calls")


async def test_containers_of_a_replaced_image_start_anew_in_the_update(m1, kubeadm):
    m1.file("/var/lib/kubelet").mkdir()
    m1.file("/var/lib/kubelet/config.yaml").touch()
    with_images(m1, "k8s/kube-proxy v1 sha256:broken", "k8s/pause 3 sha256:same")
    await done(m1, PullImages(ROOT, "v1.34.4", "worker"))
    calls = with_images(m1, "k8s/kube-proxy v1 sha256:repaired", "k8s/kube-proxy <none> sha256:broken", "k8s/pause 3 sha256:same")
    calls.unlink()
    await do(m1, RunScript("/work", m1.shell("true").text, joined=True))
    assert calls.read_text() == "stop --timeout 20 container-of-sha256:broken\n"


async def test_only_images_that_the_host_has_are_refreshed(m1):
    calls = with_images(m1, "docker.io/net/agent v1 sha256:a", "docker.io/net/agent v2 sha256:b", "sealos.hub:5000/net/agent v1 sha256:a")
    await done(m1, RefreshImages("sealos.hub:5000", ("net/agent:v1", "net/absent:v1")))
    assert calls.read_text().splitlines() == ["pull docker.io/net/agent:v1", "pull sealos.hub:5000/net/agent:v1"]


async def test_the_registry_records_a_tag_that_names_another_image(m1):
    async def tag(content):
        digest = blob(m1, content)
        link = ("docker/registry/v2/repositories/net/agent/_manifests/tags/v1/current/link", f"sha256:{digest}")
        await done(m1, CommitRegistry(f"{ROOT}/registry", (digest,), (link,)))
        return link[1], (await m1.port_.facts(FactsQuery())).moved_tags

    first, moved = await tag(b"manifest")
    assert moved == {}
    assert (await tag(f"index of {first} and another architecture".encode()))[1] == {}
    repaired, moved = await tag(b"repaired manifest")
    assert moved == {"net/agent:v1": repaired}
