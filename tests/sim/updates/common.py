"""What the scenarios of updates share: images, versions, and a watch over the hosts that are disturbed."""

import asyncio

from simulator.model.catalog import rootfs
from simulator.model.control_plane import kubelet_version
from simulator.model.images import CNI
from simulator.model.machine import MANIFESTS

MINUTE = 60.0
HOSTS = ("m1", "m2", "m3", "w1", "w2")


def images(version="v1.34.4", *more):
    """spec.images with this Kubernetes version."""
    return [{"name": "kubernetes", "ref": f"registry.example/kubernetes:{version}"}, *more, {"name": "cni", "ref": CNI}]


def push(sim, *versions):
    """Versions that the registry of the images has."""
    for version in versions:
        sim.images.add(rootfs(f"registry.example/kubernetes:{version}", version=version))


def versions(sim):
    """Version of each host's kubelet, and of its API server where there is one."""
    found = {}
    for name in sim.nodes():
        manifest = sim.machine(name).files.text(f"{MANIFESTS}/kube-apiserver.yaml").split()
        found[name] = frozenset((kubelet_version(sim.machine(name)), *(w.rpartition(":")[2] for w in manifest if "kube-apiserver:" in w)))
    return found


class Watch:
    """Looks at the model every second: which hosts are disturbed at the same time, and whether the API ever fails to answer."""

    def __init__(self, sim):
        self.sim = sim
        self.order = []
        self.most = 0
        self.silent = 0
        self._task = asyncio.create_task(self._run())

    async def _run(self):
        while True:
            kube, model = self.sim.kube, self.sim.model
            away = [n.name for n in kube.nodes.values() if n.unschedulable or not model.machine(n.name).units.active("kubelet")]
            self.order += [name for name in away if name not in self.order]
            self.most = max(self.most, len(away))
            self.silent += not any(model.control_planes.api_up(m, kube, model.now()) for m in model.machines.values())
            await asyncio.sleep(1.0)

    def stop(self):
        self._task.cancel()


def steps(sim):
    """Returns the list to which each drain and each change of settings is added when it begins."""
    found = []

    def note(report):
        running = (f"{action.type.name} {action.host}" for action in report.running.values() if action.type.name in ("drain", "configure"))
        found.extend(step for step in running if step not in found[-1:])

    sim.each.append(note)
    return found
