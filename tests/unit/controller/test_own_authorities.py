"""An operator that manages its own cluster asks for a restart when that cluster has new certificate authorities."""

import asyncio
import json
import socket

import aiohttp
import pytest

from sealcluster.controller.runner import Operator
from sealcluster.controller.settings import Settings
from sealcluster.core.ports import CertificatePolicy
from sealcluster.pki.adapter import Certificates


@pytest.mark.parametrize(("own_cluster", "afterwards"), [("sealcluster-system/one", 503), ("", 200)])
async def test_only_its_own_clusters_authorities_end_it(tmp_path, own_cluster, afterwards):
    certs = Certificates(lambda: 1_800_000_000.0, lambda *_: "")
    pki = await certs.create(CertificatePolicy("v1.34.0", "10.96.0.0/22", "cluster.local", 86400, 86400, "api.example"))
    authorities, kubeconfig = tmp_path / "ca.crt", tmp_path / "kubeconfig"
    authorities.write_text(pki.ca[0])
    with socket.socket() as silent:
        silent.bind(("127.0.0.1", 0))  # it refuses connections, so the operator waits for its API server
        cluster = {"server": f"https://127.0.0.1:{silent.getsockname()[1]}", "certificate-authority": str(authorities)}
        contexts = [{"name": "c", "context": {"cluster": "c", "user": "c"}}]
        users = [{"name": "c", "user": {"token": "none"}}]
        kubeconfig.write_text(
            json.dumps({"current-context": "c", "contexts": contexts, "users": users, "clusters": [{"name": "c", "cluster": cluster}]})
        )
        settings = Settings(kubeconfig=kubeconfig, listen_address="127.0.0.1", listen_port=0, own_cluster=own_cluster)
        operator = Operator(lambda _client: pytest.fail("no API server answers"), settings)
        running = asyncio.create_task(operator.run(asyncio.Event()))
        try:
            while not operator.port and not running.done():  # noqa: ASYNC110 - the operator has no event for it
                await asyncio.sleep(0.01)
            async with aiohttp.ClientSession(f"http://127.0.0.1:{operator.port}") as session:
                async with session.get("/healthz") as answer:
                    assert answer.status == 200
                authorities.write_text(pki.etcd[0])
                async with session.get("/healthz") as answer:
                    assert answer.status == afterwards
        finally:
            running.cancel()
            await asyncio.wait([running])
