"""Operator process of the benchmark: manager, engines, Kubernetes client and metrics, without SSH, TLS and kopf's watch."""

import asyncio
import gc
import pickle
import random
import sys
import uuid
from collections.abc import Mapping
from pathlib import Path

import scale_hosts

from sealcluster.bmc.redfish import RedfishBmcs
from sealcluster.controller.logs import configure
from sealcluster.controller.manager import Manager
from sealcluster.controller.metrics import Metrics
from sealcluster.controller.probes import serve_probes
from sealcluster.controller.runner import YOUNG_OBJECTS
from sealcluster.controller.settings import Settings
from sealcluster.core.ports import Management
from sealcluster.engine import Ports
from sealcluster.host.adapter import SshHosts
from sealcluster.kube.client import KubeClient
from sealcluster.kube.resources import SEALCLUSTERS
from sealcluster.kube.transport import Transport
from sealcluster.wiring import SystemClock, bootstrap_token
from simulator.fake_store import FakeFolder, FakeStore
from simulator.model.certs import ModelCerts
from simulator.model.images import ModelImages
from simulator.model.timing import Timing


class BenchAdapters:
    """Replaces `wiring.Adapters`."""

    def __init__(self, model: Path, wire: str) -> None:
        stored = pickle.loads(model.read_bytes())
        self.clock = SystemClock()
        self._path, self._keys = wire, stored["keys"]
        self._images = ModelImages(Timing(1, 0.0))
        self._certs = ModelCerts(Timing(1, 0.0))
        self._workloads = scale_hosts.WireWorkloads(scale_hosts.Wire(wire))

    def backup_folder(self, namespace: str, name: str) -> FakeFolder:
        return FakeFolder()

    def traffic(self) -> Mapping[str, int]:
        return {}

    def ports(self, management: Management) -> Ports:
        """The ports of one cluster."""
        return Ports(
            hosts=scale_hosts.WireHosts(self._path, self._keys),  # type: ignore[arg-type]  # methods that change hosts are missing
            images=self._images,
            certs=self._certs,
            management=management,
            workloads=self._workloads,  # type: ignore[arg-type]
            backups=FakeStore(),
            bmcs=RedfishBmcs(SshHosts().tunnel, trusted=False),
            clock=self.clock,
            random=random.random,
            token=bootstrap_token,
            new_id=lambda: str(uuid.uuid4()),
        )


async def operate(model: Path, wire: str) -> None:
    """Run the operator until killed."""
    scale_hosts.raise_file_limit()
    settings = Settings.from_environment()
    assert settings.kubeconfig is not None
    transport = await Transport.from_file(settings.kubeconfig)
    client = KubeClient(transport)
    manager = Manager(client, BenchAdapters(model, wire), "bench")
    metrics = Metrics(manager.reports, durations=manager.durations)
    probes = serve_probes(settings.listen_address, settings.listen_port, alive=str, ready=str, metrics=metrics.text)
    async with probes:
        number = 0
        async for body in client.pages(SEALCLUSTERS):
            manager.on_event(None, body)
            number += 1
        while True:  # kopf's watch is silent for idle objects; a single object is delivered again so that its pass can be measured
            await asyncio.sleep(2)
            if number == 1:
                async for body in client.pages(SEALCLUSTERS):
                    manager.on_event(None, body)


if __name__ == "__main__":
    configure("console", "WARNING")
    gc.set_threshold(YOUNG_OBJECTS)
    asyncio.run(operate(Path(sys.argv[1]), sys.argv[2]))
