"""Container images are pulled by role, by a stand-in that records what it was asked."""

import pytest

from sealcluster.core.ops import PullImages
from sshkit.ops import ROOT, do, done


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
