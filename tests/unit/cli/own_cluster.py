"""A simulated cluster that manages itself: its API holds the records, and its operator lives only while that API answers."""

import asyncio
import base64
import copy
import json
from dataclasses import replace

import yaml

from sealcluster.api.built_in import own_version
from sealcluster.controller.heartbeat import heartbeat
from sealcluster.controller.manager import Manager
from sealcluster.core.paths import OPERATOR_NAMESPACE
from sealcluster.kube.client import KubeClient
from sealcluster.kube.lease import LeaseStore
from sealcluster.kube.resources import SEALCLUSTERS
from simulator.add_ons import manifest
from simulator.model.catalog import add_on

from .test_pivot import ModelAdapters

OPERATOR = f"sealcluster:v{own_version()}"
KEY = ("sealclusters", OPERATOR_NAMESPACE, "default")
STEP = 2.0


def operator_image(ref=OPERATOR):
    settings = manifest("v1", "ConfigMap", "sealcluster", "operator", data={"values": "{{ .Values.operator }}"})
    files = {"Chart.yaml": "name: sealcluster\n", "values.yaml": "{}\n", "templates/settings.yaml": json.dumps(settings)}
    return add_on(ref, "sealcluster", {f"charts/sealcluster/{path}": text for path, text in files.items()})


async def operate(environment, manager, lease):
    """Runs an operator with its Lease. It never gives the Lease up, as after a crash."""
    kube = environment.kube
    manager.lease = "/".join(lease)
    async with heartbeat(LeaseStore(KubeClient(kube, attempts=1), *lease), "operator", environment.now):
        try:
            events = kube.watch("sealclusters", None, kube.store.version)
            for body in kube.store.listed("sealclusters", None):
                manager.on_event(None, body)
            async for kind, body in events:
                manager.on_event(kind, body)
                assert manager.healthy
        finally:
            await manager.close()


class OwnCluster:
    """The command line `cli`, kubectl, and the operator inside."""

    def __init__(self, cli):
        self.cli, self.environment, self.model, self.kube = cli, cli.environment, cli.environment.model, cli.environment.kube
        self.environment.images.add(operator_image())
        self.images = self.environment.images
        """The sources that the operator reaches, and its store."""
        self.starts = 0
        self.enabled = True
        """False: the operator's pod does not start."""
        self.snapshot = None
        """What the API holds after the next restore."""
        self._etcd = None
        self._task = self.environment.loop.create_task(self._live())

    def end(self):
        self._task.cancel()
        self.run(asyncio.wait([self._task]))
        assert self._task.cancelled(), self._task.exception()
        assert self.model.ledger.violations == []

    def run(self, work):
        return self.environment.loop.run_until_complete(work)

    def _serves(self):
        """Returns True if an API server answers. A new etcd has the objects of the snapshot."""
        planes = self.model.control_planes
        for kube in planes.by_ca.values():
            if self._etcd not in (None, kube.etcd.id) and self.snapshot is not None:
                self.kube.store.objects, self.snapshot = self.snapshot, None
            self._etcd = kube.etcd.id
            if any(planes.api_up(machine, kube, self.model.now()) for machine in self.model.machines.values()):
                return True
        return False

    async def _live(self):
        operator = None
        try:
            while True:
                self.kube.down = not self._serves()
                if operator is not None and (self.kube.down or not self.enabled):
                    operator.cancel()
                    await asyncio.wait([operator])
                    operator = None
                elif operator is None and not self.kube.down and self.enabled:
                    operator = asyncio.create_task(self._operate())
                assert operator is None or not operator.done(), operator.exception()
                await asyncio.sleep(STEP)
        finally:
            if operator is not None:
                operator.cancel()
                await asyncio.wait([operator])

    async def _operate(self):
        self.starts += 1
        adapters = ModelAdapters(self.environment)
        ports = adapters.ports
        adapters.ports = lambda management: replace(ports(management), images=self.images)
        if self.images is not self.environment.images:
            self.images.empty_store()
        manager = Manager(KubeClient(self.kube), adapters, f"operator-{self.starts}", own_cluster=KEY[1:])
        await operate(self.environment, manager, (OPERATOR_NAMESPACE, "sealcluster"))

    @property
    def body(self):
        return self.kube.store.get(KEY)

    def patch(self, patch):
        """`kubectl patch`."""
        self.wait(lambda: not self.kube.down)
        self.run(KubeClient(self.kube).patch(SEALCLUSTERS, "default", patch, OPERATOR_NAMESPACE))

    def annotate(self, name, value):
        self.patch({"metadata": {"annotations": {f"sealcluster.io/{name}": value}}})

    def condition(self, kind):
        """Returns the condition if it is True for the present spec."""
        body = self.body
        true = (c for c in body.get("status", {}).get("conditions", ()) if c["type"] == kind and c["status"] == "True")
        return next((c for c in true if c["observedGeneration"] == body["metadata"]["generation"]), None)

    def wait(self, look, seconds=3000):
        for _ in range(round(seconds / STEP)):
            if found := look():
                return found
            self.run(asyncio.sleep(STEP))
        raise AssertionError(self.body.get("status"))

    def until(self, kind):
        return self.wait(lambda: self.condition(kind))

    def pass_time(self, seconds):
        self.run(asyncio.sleep(seconds))

    def take_snapshot(self):
        """Returns the name of a new snapshot, with which the API gets its present objects back."""
        done = self.cli("snapshots", "--take", "-o", "json")
        assert done.code == 0, done.err
        self.snapshot = copy.deepcopy(self.kube.store.objects)
        return json.loads(done.out)["snapshots"][0]["name"]

    def secret(self, name, key):
        return base64.b64decode(self.kube.store.get(("secrets", OPERATOR_NAMESPACE, name))["data"][key]).decode()

    def local_spec(self):
        return yaml.safe_load((self.cli.state / "default/cluster.yaml").read_text())["spec"]

    def nodes(self):
        (kube,) = {id(kube): kube for kube in self.model.control_planes.by_ca.values()}.values()
        return kube.nodes
