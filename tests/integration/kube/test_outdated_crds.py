"""An operator does not start with the CRD of an earlier release, and starts by itself once that is updated as its log says."""

import asyncio
import json
import re
import shlex

import yaml

from eventually import eventually
from labkit.crds import COLLECTION, CRDS, crd_of
from labkit.manifests import ROOT
from sealcluster.api import SealClusterStatus
from sealcluster.kube.client import KubeClient
from sealcluster.kube.installed_crd import SCHEMA_PATH
from sealcluster.kube.resources import SEALCLUSTERS
from sealcluster.kube.status import StatusWriter
from sealcluster.kube.transport import Transport
from sealcluster.wiring import SystemClock

from .test_kube_operator import operator, ready

RELEASE = ROOT / "tests/golden/releases/1c82659a"


async def test_an_operator_waits_for_the_crd_of_its_release(module_plane, tmp_path, caplog, monkeypatch):
    monkeypatch.setattr("sealcluster.controller.runner.CRD_POLL", 0.5)
    plane, former = module_plane, tmp_path / "crd.yaml"
    former.write_text(crd_of(RELEASE.name))
    plane.kubectl("apply", "--server-side", "--field-manager=helm", "-f", str(former))
    plane.until_served(COLLECTION)
    manifest = next(yaml.safe_load_all((RELEASE / "manifests/minimal.yaml").read_text()))
    stored = json.loads((RELEASE / "failed/state-directory/default/status.json").read_text())
    transport = await Transport.from_file(plane.kubeconfig)
    client = KubeClient(transport)

    async def printed_command():
        return re.search(r"lacks .*spec\.endpoint\.host.*: kubectl (.*)", caplog.text)

    try:
        made = await client.create(SEALCLUSTERS, {**manifest, "metadata": {"name": "demo"}}, "default")
        await client.apply(SEALCLUSTERS, {"metadata": {"name": "demo"}, "status": stored}, "default", subresource="status")
        async with operator(plane, heartbeat=("default", "operator")) as (recorder, running):
            *words, file = shlex.split((await eventually(printed_command, "the remedy in the log"))[1])
            assert (await ready(running), recorder.seen) == (False, [])
            assert plane.kubectl("get", "leases", "-n", "default", "-o", "name").stdout == "", "no Lease makes the status look fresh"
            await asyncio.to_thread(plane.kubectl, *words, str(CRDS / file))
            await recorder.saw("demo")
        status = SealClusterStatus.model_validate({**stored, "network": {"podSubnet": "10.72.0.0/13", "serviceSubnet": "10.96.0.0/16"}})
        async with StatusWriter(client, SystemClock(), "default", "demo", made["metadata"]["uid"]) as writer:
            writer.offer(status.dump())
            assert await writer.flush(), "the stored status has fields that the new CRD lacks"
        found = (await client.get(SEALCLUSTERS, "demo", "default"))["status"]
    finally:
        await transport.close()
    assert (found["network"]["podSubnet"], "masters" in found["nodes"]) == ("10.72.0.0/13", False)


def test_an_account_without_any_role_may_read_the_schema(module_plane):
    module_plane.kubectl("auth", "can-i", "get", SCHEMA_PATH, "--as=system:serviceaccount:default:nobody")
    assert module_plane.kubectl("auth", "can-i", "get", "crd", "--as=system:serviceaccount:default:nobody", check=False).returncode == 1
