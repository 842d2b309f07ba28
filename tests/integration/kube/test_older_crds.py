"""The status is written under the CRD of every earlier release, and the fake API server answers as the real one does."""

import json

import pytest
import yaml

from eventually import eventually
from labkit.crds import COLLECTION
from labkit.manifests import ROOT
from sealab.command import run
from sealcluster.kube.client import KubeClient
from sealcluster.kube.errors import Refused
from sealcluster.kube.resources import SEALCLUSTERS
from sealcluster.kube.status import StatusWriter
from sealcluster.kube.transport import Transport
from sealcluster.wiring import SystemClock
from simulator.fake_api import schema
from simulator.fake_kube import FakeKube

CRD = "crds/sealclusters.sealcluster.io.yaml"
GOLDEN = ROOT / "tests/golden/releases"
RELEASES = sorted(file.parent.name for file in GOLDEN.glob("*/cluster"))


def crd_of(release):
    shown = run("git", "-C", str(ROOT), "show", f"{release}:{CRD}", check=False)
    if shown.returncode:
        pytest.skip("this clone has no earlier release: git fetch --unshallow gets it")
    return shown.stdout.decode()


def status_with_newer_parts():
    status = json.loads((GOLDEN / "4d136e63/cluster/state-directory/default/status.json").read_text())
    status["hosts"][0]["roles"] = ["control-plane", "worker", "registry"]
    status["hosts"][1]["state"] = "Updating"
    status["runtime"] = {"containerd": "2.3.8", "runc": "1.5.3", "hosts": 2}
    status["requests"] = [{"annotation": "a", "value": "b", "state": "Done", "followUp": ["c"]}]
    return status


async def stored_status(client, release, rules):
    """Returns what the server has of the status after the writer is done with it."""
    manifest = next(yaml.safe_load_all((GOLDEN / release / "manifests/minimal.yaml").read_text()))
    made = await client.create(SEALCLUSTERS, {**manifest, "metadata": {"name": "demo"}}, "default")
    status = status_with_newer_parts()
    if schema.undeclared(status, rules):
        with pytest.raises(Refused, match="field not declared in schema"):
            await client.apply(SEALCLUSTERS, {"metadata": {"name": "demo"}, "status": status}, "default", subresource="status")
    async with StatusWriter(client, SystemClock(), "default", "demo", made["metadata"]["uid"], made.get("status")) as writer:
        writer.offer(status)
        assert await writer.flush()
    return (await client.get(SEALCLUSTERS, "demo", "default"))["status"]


@pytest.mark.parametrize("release", RELEASES)
async def test_the_status_is_stored_without_what_the_crd_of_a_release_lacks(module_plane, tmp_path, release):
    file = tmp_path / "crd.yaml"
    file.write_text(crd_of(release))
    fake = FakeKube(SystemClock(), file, latency=0)
    rules = fake.store.kinds["sealclusters"].schema["properties"]["status"]

    async def is_gone():
        return module_plane.request("GET", COLLECTION)[0] == 404

    await eventually(is_gone, "the removal of the former CRD")
    module_plane.install(file, COLLECTION)
    transport = await Transport.from_file(module_plane.kubeconfig)
    try:
        real = await stored_status(KubeClient(transport), release, rules)
    finally:
        await transport.close()
        module_plane.kubectl("delete", "-f", str(file))
    assert real == await stored_status(KubeClient(fake), release, rules)
    wanted = status_with_newer_parts()
    assert real.keys() == wanted.keys() & rules["properties"].keys()
    assert real["conditions"] == wanted["conditions"]
    assert real["hosts"][0]["state"] == "Ready"
