"""Changes add-ons on a management plane with the product's phase, executor, image service and host scripts, and the real Helm.

The engine's loop is missing: a test says which step is taken. No pod runs, so `PlayedJobs` ends the Jobs.
"""

import asyncio
import json
import os
import shutil
import threading
from collections.abc import AsyncIterator, Iterator
from contextlib import AsyncExitStack, asynccontextmanager, contextmanager
from dataclasses import replace
from functools import partial
from http.server import SimpleHTTPRequestHandler, ThreadingHTTPServer
from pathlib import Path
from types import SimpleNamespace
from unittest.mock import patch
from urllib.parse import urlsplit

from sealab.gobuild import binary
from sealab.plane import Plane
from sealab.versions import HELM_4
from sealcluster.core.images.builtin import ChartScan, Origin
from sealcluster.core.images.resolved import ImageInfo
from sealcluster.core.plan import Action, PhasePlan
from sealcluster.core.ports import PKI, ApiServer, PullAuth
from sealcluster.core.state import StateRecord
from sealcluster.core.view import ClusterView
from sealcluster.engine.executor import Executor
from sealcluster.engine.masking import SecretMask
from sealcluster.images.assembly.directory import build_directory
from sealcluster.images.cluster_image import for_cluster
from sealcluster.images.service import ImageService
from sealcluster.images.settings import ImageSettings
from sealcluster.kube.workload import KubeWorkload, KubeWorkloads
from sealcluster.phases.application_images import APPLY, REMOVE, ApplicationImages
from sealcluster.wiring import SystemClock
from simulator.fake_management import FakeManagement
from sshkit.machine import OURS, Machine, machine
from unit.core import views

PROGRAM = '#!/bin/sh\necho "$*" >>{root}/../calls\nHOME={root}${{HOME#{root}}} exec {program} "$@"\n'
"""Runs a real program, notes its arguments, and keeps its caches below the sandbox's root."""


class AddOnPlane:
    """A cluster whose API is that of a plane, and whose only host is a sandbox. It is also the executor's store of the state."""

    def __init__(self, api: KubeWorkload, host: Machine, images: ImageService, repository: str, version: str) -> None:
        self.api = api
        self.host = host
        self.state = StateRecord(OURS.cluster_id, fence=OURS.number, version=version)
        self._images = images
        self._repository = repository
        self._entries: dict[str, dict] = {}
        self._resolved: dict[str, ImageInfo] = {}
        port = host.port()
        observer = SimpleNamespace(
            fence=OURS, facts={}, images={}, intermediate={}, later_stages={}, port=lambda _: port, workload=lambda: api
        )
        observer.hosts = SimpleNamespace(observe=lambda _: asyncio.sleep(0))
        observer.mask = SecretMask()
        self._executor = Executor(observer, self, FakeManagement(), images, None)

    async def update(self, change) -> StateRecord:
        self.state = change(self.state)
        return self.state

    async def confirm_holder(self) -> None:
        """Confirm every change, because no other operator shares this record."""

    async def want_chart(self, name: str, version: str, values: dict | None = None) -> None:
        """Give the spec an entry for a chart of the repository, and download it without its container images."""
        ref = f"chart:http://{self._repository}/{name}:{version}"
        scan = ChartScan(json.dumps(values or {}), excluded=("*",), kubernetes=self.state.version)
        self._resolved[name] = await self._images.resolve(name, ref, "amd64", PullAuth(), origin=Origin(scan=scan))
        self._entries[name] = {"name": name, "ref": ref, "values": values or {}}

    async def want_directory(self, name: str, directory: Path) -> None:
        """Give the spec an entry for the image of a directory that names no container images."""
        ref = f"registry.example/{name}:v1"
        async with self._images.build_context(name, PullAuth()) as build:
            built = await build_directory(build, directory, ref, ["amd64"], (), print)
        self._resolved[name] = for_cluster(built["amd64"], name, ref)
        self._entries[name] = {"name": name, "ref": ref}

    def edit(self, name: str, **fields) -> None:
        """Set fields of an entry."""
        self._entries[name] |= fields

    async def preview(self, name: str) -> PhasePlan:
        """Return the step of this entry as `sealcluster plan` shows it."""
        return await ApplicationImages().preview(self._executor, self._view(), PhasePlan((self._action(name),)))

    async def apply(self, name: str) -> None:
        """Make one attempt to apply or remove this entry."""
        context = SimpleNamespace(executor=self._executor, clock=SystemClock(), progress=lambda _: None)
        await ApplicationImages().apply(context, self._view(), self._action(name))

    def use_helm(self, version: str | None) -> None:
        """Give the host this version of Helm."""
        self.host.box.tool("helm", PROGRAM.format(root=self.host.box.root, program=binary("helm", version)))

    def calls(self) -> list[str]:
        """Return the arguments of each run of Helm and kubectl on the host."""
        return self.host.box.root.with_name("calls").read_text().splitlines()

    def _action(self, name: str) -> Action:
        if self._entries[name].get("mode") == "Remove":
            return Action(ApplicationImages.name, REMOVE, subject=name)
        return Action(ApplicationImages.name, APPLY, "m1", subject=name)

    def _view(self) -> ClusterView:
        view = views.running_view(1)
        spec = views.spec(images=[view.spec.images[0].dump(), *self._entries.values()])
        state = replace(view.state, guests=self.state.guests, version=self.state.version)
        return replace(view, spec=spec, state=state, images={"amd64": tuple(self._resolved.values())})


@asynccontextmanager
async def workload_of(plane: Plane) -> AsyncIterator[KubeWorkload]:
    """Yield the product's adapter for the API of a plane."""
    workloads = KubeWorkloads(lambda *_: plane.kubeconfig.read_text(), SystemClock())
    server = ApiServer("m1", "127.0.0.1", urlsplit(plane.server).port)
    try:
        yield workloads.open(plane.name, [server], "localhost", PKI(ca=("", ""), etcd=("", ""), proxy=("", ""), sa=("", "")))
    finally:
        await workloads.close()


@asynccontextmanager
async def add_on_plane(plane: Plane, home: Path, charts: Path, helm: str | None = HELM_4) -> AsyncIterator[AddOnPlane]:
    """Yield a cluster on this plane. `charts` is a folder with packed charts and their index. `helm` is the host's version of Helm."""
    async with AsyncExitStack() as stack:
        # Without a Helm on the PATH, the image service would download one.
        stack.enter_context(patch.dict(os.environ, PATH=f"{binary('helm', helm).parent}:{os.environ['PATH']}"))
        host = stack.enter_context(machine(home))
        stack.push_async_callback(host.close)
        for name, program in {"helm": binary("helm", helm), "kubectl": binary("kubectl")}.items():
            host.box.tool(name, PROGRAM.format(root=host.box.root, program=program))
        host.file("/etc/kubernetes").mkdir()
        shutil.copy(plane.kubeconfig, host.file("/etc/kubernetes/admin.conf"))
        repository = stack.enter_context(served(charts))
        images = ImageService(ImageSettings(home / "store", plain_http=frozenset({repository})))
        stack.push_async_callback(images.close)
        api = await stack.enter_async_context(workload_of(plane))
        version = json.loads(plane.get("/version")[1])["gitVersion"]
        yield AddOnPlane(api, host, images, repository, version)


@contextmanager
def served(folder: Path) -> Iterator[str]:
    """Serve a folder on loopback, and yield the address."""
    with ThreadingHTTPServer(("127.0.0.1", 0), partial(SimpleHTTPRequestHandler, directory=folder)) as server:
        threading.Thread(target=server.serve_forever, args=(0.05,), daemon=True).start()
        try:
            yield f"127.0.0.1:{server.server_port}"
        finally:
            server.shutdown()


class PlayedJobs:
    """Ends each new Job of a plane while the context lasts. Those named in `failing` fail, and `ran` has all names in order."""

    def __init__(self, plane: Plane) -> None:
        self.failing: set[str] = set()
        self.ran: list[str] = []
        self._plane = plane
        self._stop = threading.Event()
        self._thread = threading.Thread(target=self._play)

    def __enter__(self) -> "PlayedJobs":
        self._thread.start()
        return self

    def __exit__(self, *_) -> None:
        self._stop.set()
        self._thread.join()

    def _play(self) -> None:
        while not self._stop.wait(0.2):
            for job in json.loads(self._plane.request("GET", "/apis/batch/v1/jobs")[1])["items"]:
                if not job["status"]:
                    self._end(job["metadata"])

    def _end(self, job: dict) -> None:
        self.ran.append(job["name"])
        status = {"startTime": job["creationTimestamp"]}
        if job["name"] in self.failing:
            conditions = ("FailureTarget", "Failed")
        else:
            conditions = ("SuccessCriteriaMet", "Complete")
            status["completionTime"] = job["creationTimestamp"]
        status["conditions"] = [{"type": name, "status": "True", "reason": "Played"} for name in conditions]
        path = f"/apis/batch/v1/namespaces/{job['namespace']}/jobs/{job['name']}/status"
        code, answer = self._plane.request("PATCH", path, {"status": status}, content_type="application/merge-patch+json")
        assert code == 200, answer
