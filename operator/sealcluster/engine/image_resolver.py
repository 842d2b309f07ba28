"""Resolves the images that the spec names, when a phase asks for them."""

from __future__ import annotations

import json
from collections.abc import Awaitable, Callable, Sequence
from dataclasses import replace

from sealcluster.api import ClusterImage, SealClusterSpec
from sealcluster.api.conditions import Reason
from sealcluster.core.builtin import collision, is_built_in, recipe_of
from sealcluster.core.errors import TerminalError
from sealcluster.core.image_records import Request, recorded, request_for, scan_digest, step_request
from sealcluster.core.images import ImageInfo, version_numbers
from sealcluster.core.ports import Progress, PullAuth
from sealcluster.core.state import StateRecord
from sealcluster.core.upgrade_path import minor, minors_between, next_stage
from sealcluster.engine.observer import Observer
from sealcluster.engine.reference_watch import ReferenceWatch
from sealcluster.rules.add_on_checks import check_new_cluster
from sealcluster.rules.add_on_inputs import given_values
from sealcluster.rules.kubeadm_inputs import cluster_inputs
from sealcluster.rules.kubernetes_versions import reason_not_to_return

_Pull = Callable[[Request], Awaitable[ImageInfo]]


class ImageResolver:
    """Keeps `Observer.images` up to date."""

    def __init__(self, observer: Observer, reference_watch: ReferenceWatch) -> None:
        self._observer = observer
        self._reference_watch = reference_watch

    async def resolve(self, arch: str, progress: Progress | None = None) -> None:
        """Pull the images for an architecture and keep their metadata.

        The state record holds the digest of each reference before anything else uses it. Without it, a tag that is pushed again would run an
        application's commands again at the next start.
        """
        desired, ports = self._observer.desired, self._observer.ports
        auth = PullAuth()
        if desired.spec.pull_secret_refs:
            await self._reference_watch.used(desired.spec)
            auth = await ports.management.pull_auth([str(r.name) for r in desired.spec.pull_secret_refs])
        refs = _references(desired.spec)
        requests = [request_for(self._observer.state, image, arch) for image in desired.spec.images]
        path_refs = [ref for _, ref in _on_the_way(self._observer.state)]
        await ports.images.release(self, keep=[(r.name, ref) for r in requests for ref in (r.ref, *path_refs)])

        async def pull(request: Request) -> ImageInfo:
            more = {} if request.origin is None else {"origin": request.origin}
            return await ports.images.resolve(request.name, request.ref, arch, auth, progress, digest=request.digest, user=self, **more)

        infos: list[ImageInfo] = []
        for entry, request in zip(desired.spec.images, requests, strict=True):
            infos.append(await pull(self._with_values(request, entry, infos)))
        if refs != _references(self._observer.desired.spec):
            return  # the next pass pulls the new images
        if problem := collision(infos):
            raise TerminalError(
                problem, reason=Reason.UNSUPPORTED_IMAGE, remedy="build one of them with the container image named by digest"
            )
        path = await self._upgrade_path(infos, arch, auth, pull)
        before = dict(self._observer.images)
        stage, between = next_stage(infos, path)
        self._observer.images[arch] = stage
        try:
            view = self._observer.view({})
            cluster_inputs(view)
            if not view.state.inventory and not view.problems and not view.deleting:
                check_new_cluster(view)
        finally:  # if kubeadm's configuration or an add-on cannot be rendered from these images, nothing may be changed
            self._observer.images = before
        if not self._observer.state_store.read_only:
            await self._observer.state_store.update(lambda state: _recorded(state, desired.spec, arch, infos, path))
            if refs != _references(self._observer.desired.spec):
                return
        self._observer.images[arch], self._observer.intermediate[arch] = stage, between
        self._observer.destinations.pop(arch, None)
        if last := next((image for image in infos if image.type == "rootfs" and image not in stage), None):
            self._observer.destinations[arch] = last
        self._observer.image_refs = (*refs, *_on_the_way(self._observer.state))
        self._observer.check_certificates()  # the version decides which ones hosts need

    def _with_values(self, request: Request, entry: ClusterImage, earlier: Sequence[ImageInfo]) -> Request:
        """Return the request with the values and the Kubernetes version that decide which container images a chart has."""
        if request.origin is None or request.origin.scan is None:
            return request
        values = json.dumps(given_values(self._observer.view({}), entry))
        kubernetes = next((image.version for image in earlier if image.type == "rootfs"), "")
        scan = replace(request.origin.scan, values=values, kubernetes=kubernetes)
        return replace(request, origin=replace(request.origin, scan=scan))

    async def release(self) -> None:
        """Free the images' content in the store. Call it when the engine ends."""
        await self._observer.ports.images.release(self)

    def forget_others(self) -> None:
        """Forget all images if a reference in the spec has changed, or if the hosts have finished a stage of the way to another version."""
        refs = self._observer.image_refs
        if refs and refs != (*_references(self._observer.desired.spec), *_on_the_way(self._observer.state)):
            self._observer.images.clear()
            self._observer.intermediate.clear()
            self._observer.destinations.clear()
            self._observer.image_refs = ()

    async def _upgrade_path(self, infos: Sequence[ImageInfo], arch: str, auth: PullAuth, pull: _Pull) -> tuple[ImageInfo, ...]:
        """Rootfs images of the minor versions on the way to the spec's, ascending. They are chosen once for each reference."""
        state = self._observer.state
        rootfs = next((i for i in infos if i.type == "rootfs"), None)
        if not state.init.initialized or rootfs is None or not state.version:
            return ()
        if version_numbers(rootfs.version) < version_numbers(state.version):
            why_not = reason_not_to_return(self._observer.view({}), rootfs.version)
            if not why_not:
                return ()
            raise TerminalError(
                f"{rootfs.ref} is Kubernetes {rootfs.version}, but the cluster runs {state.version}, and its control plane cannot go back: {why_not}",
                reason=Reason.UPGRADE_NOT_SUPPORTED,
                remedy=f"set the reference in spec.images to an image of {state.version} or newer",
            )
        record, needed = state.images.get(rootfs.name), minors_between(state.version, (), rootfs.version)
        same = record is not None and record.ref == rootfs.ref and set(needed) <= state.upgrade_path.keys()
        chosen = dict(_on_the_way(state)) if same else await self._choose(rootfs, arch, auth, pull)
        path = [_checked(await pull(step_request(state.upgrade_path.get(n), rootfs, ref, arch)), n) for n, ref in chosen.items()]
        return tuple(sorted(path, key=lambda info: version_numbers(info.version)))

    async def _choose(self, rootfs: ImageInfo, arch: str, auth: PullAuth, pull: _Pull) -> dict[str, str]:
        """References by minor version: those that the spec lists, else the newest patches in the same repository."""
        running, kubelets = self._observer.state.version, (node.version for node in self._observer.cluster.nodes.values())
        wanted = minors_between(running, kubelets, rootfs.version)
        if not wanted:
            return {}
        images, found = self._observer.ports.images, {}
        for ref in next(i.intermediate_refs for i in self._observer.desired.spec.images if i.name == rootfs.name):
            info = _checked(await pull(step_request(None, rootfs, str(ref), arch)))
            found[minor(info.version)] = info.ref
        if not found.keys() >= set(wanted):
            on_docker_hub = is_built_in(rootfs.ref) and not recipe_of(rootfs)
            found = {**await images.newest_patches(f"docker.io/library/{rootfs.ref}" if on_docker_hub else rootfs.ref, auth), **found}
        missing = [number for number in wanted if number not in found]
        if missing:
            how = "bundle them with --upgrade-from" if recipe_of(rootfs) else "push the missing images there with tags like this one"
            raise TerminalError(
                f"the way from Kubernetes {running} to {rootfs.version} leads through {', '.join(wanted)}, and there is no image of "
                f"{', '.join(missing)} in the {'source' if is_built_in(rootfs.ref) else 'repository'} of {rootfs.ref}",
                reason=Reason.UPGRADE_NOT_SUPPORTED,
                remedy=f"{how}, list them in intermediateRefs of the image in spec.images, or set its "
                f"reference to an image of {wanted[0]} first",
            )
        return {number: found[number] for number in wanted}


def _checked(info: ImageInfo, number: str = "") -> ImageInfo:
    """The image, if it is a rootfs image of this minor version (default: any)."""
    if info.type == "rootfs" and number in ("", minor(info.version)):
        return info
    raise TerminalError(
        f"{info.ref} is no root file system image of Kubernetes{f' {number}' if number else ''}, but the upgrade needs one",
        reason=Reason.UPGRADE_NOT_SUPPORTED,
        remedy="correct the image's tag, or intermediateRefs in spec.images",
    )


def _references(spec: SealClusterSpec) -> tuple[tuple[str, str], ...]:
    """Names of the images, each with all that selects its content."""
    return tuple((str(i.name), f"{i.ref} recipe {i.recipe}" if i.recipe else i.ref + scan_digest(i)) for i in spec.images)


def _on_the_way(state: StateRecord) -> tuple[tuple[str, str], ...]:
    """Minor versions and references of the images on the way to the spec's version."""
    return tuple(sorted((number, record.ref) for number, record in state.upgrade_path.items()))


def _recorded(state: StateRecord, spec: SealClusterSpec, arch: str, infos: Sequence[ImageInfo], path: Sequence[ImageInfo]) -> StateRecord:
    scans = {entry.name: scan_digest(entry) for entry in spec.images}
    images = {info.name: recorded(state.images.get(info.name), info, arch, scans[info.name]) for info in infos}
    steps = {minor(info.version): recorded(state.upgrade_path.get(minor(info.version)), info, arch) for info in path}
    same = all(info.name in state.images and state.images[info.name].ref == info.ref for info in infos if info.type == "rootfs")
    start = state.upgrade_start if same else state.version if steps else ""
    return replace(state, images={**state.images, **images}, upgrade_path=steps, upgrade_start=start)
