"""Resolves the images that the spec names, when a phase asks for them."""

from __future__ import annotations

from collections.abc import Awaitable, Callable, Iterable, Mapping, Sequence
from dataclasses import replace

from sealcluster.api import ClusterImage, SealClusterSpec
from sealcluster.api.conditions import Reason
from sealcluster.core.builtin import collision, is_built_in, recipe_of
from sealcluster.core.errors import TerminalError
from sealcluster.core.image_records import Request, provisional_digest, recorded, request_for, scan_to_record, step_request
from sealcluster.core.images import ImageInfo, version_numbers
from sealcluster.core.ports import Progress, PullAuth
from sealcluster.core.state import StateRecord
from sealcluster.core.upgrade_path import minor, minors_between, next_stage
from sealcluster.engine.observer import Observer
from sealcluster.engine.reference_watch import ReferenceWatch
from sealcluster.rules.add_ons.chart_scans import scan_with_values
from sealcluster.rules.add_ons.checks import check_new_cluster
from sealcluster.rules.kubeadm_inputs import cluster_inputs
from sealcluster.rules.kubernetes_versions import reason_not_to_roll_back

_Pull = Callable[[Request], Awaitable[ImageInfo]]


class ImageResolver:
    """Keeps `Observer.images` up to date."""

    def __init__(self, observer: Observer, reference_watch: ReferenceWatch) -> None:
        self._observer = observer
        self._reference_watch = reference_watch

    async def resolve(self, arch: str, progress: Progress | None = None) -> None:
        """Pull the images for an architecture and keep their metadata.

        The state record holds the digest of each reference before anything else uses it. Without it, a tag that is
        pushed again would run an application's commands again at the next start.
        """
        desired = self._observer.desired
        ports = self._observer.ports
        auth = PullAuth()
        if desired.spec.pull_secret_refs:
            await self._reference_watch.used(desired.spec)
            auth = await ports.management.pull_auth([str(secret.name) for secret in desired.spec.pull_secret_refs])
        texts = dict(self._observer.config_texts)
        refs = _references(desired.spec, texts)
        requests = [request_for(self._observer.state, image, arch, provisional_digest(image, texts)) for image in desired.spec.images]
        await ports.images.release(self, keep=_images_in_use(requests, self._observer.state))

        async def pull(request: Request) -> ImageInfo:
            more = {} if request.origin is None else {"origin": request.origin}
            return await ports.images.resolve(
                request.name,
                request.ref,
                arch,
                auth,
                progress,
                digest=request.digest,
                user=self,
                **more,
            )

        infos: list[ImageInfo] = []
        scans: dict[str, str] = {}
        for entry, request in zip(desired.spec.images, requests, strict=True):
            complete = self._with_values(request, entry, infos)
            info = await pull(complete)
            infos.append(info)
            scans[info.name] = scan_to_record(entry, complete, info, provisional_digest(entry, texts))
        if refs != self._current_references():
            return  # the next pass pulls the new images
        if problem := collision(infos):
            remedy = "build one of them with the container image named by digest"
            raise TerminalError(problem, reason=Reason.UNSUPPORTED_IMAGE, remedy=remedy)
        path = await self._upgrade_path(infos, arch, auth, pull)
        stage, between = next_stage(infos, path)
        self._check_rendering(arch, stage)
        if not self._observer.state_store.read_only:
            await self._observer.state_store.update(lambda state: _with_images(state, scans, arch, infos, path))
            if refs != self._current_references():
                return
        self._observer.images[arch] = stage
        self._observer.intermediate[arch] = between
        self._observer.destinations.pop(arch, None)
        later_rootfs = (image for image in infos if image.type == "rootfs" and image not in stage)
        if destination := next(later_rootfs, None):
            self._observer.destinations[arch] = destination
        self._observer.image_refs = (*refs, *_path_references(self._observer.state))
        self._observer.check_certificates()  # the version decides which ones hosts need

    def _current_references(self) -> tuple[tuple[str, str], ...]:
        return _references(self._observer.desired.spec, self._observer.config_texts)

    def _check_rendering(self, arch: str, images: tuple[ImageInfo, ...]) -> None:
        """Raise SealError if kubeadm's configuration, or a new cluster's add-ons, cannot be rendered from these images.

        The observer has the images only during this call, because nothing may be changed with images that fail.
        """
        before = dict(self._observer.images)
        self._observer.images[arch] = images
        try:
            view = self._observer.view({})
            cluster_inputs(view)
            is_new_cluster = not view.state.inventory and not view.deleting
            if is_new_cluster and not view.problems:
                check_new_cluster(view)
        finally:
            self._observer.images = before

    def _with_values(self, request: Request, entry: ClusterImage, earlier: Sequence[ImageInfo]) -> Request:
        """Return the request with the values and the Kubernetes version that decide a chart's container images."""
        if request.origin is None or request.origin.scan is None:
            return request
        if request.digest:  # the container images are chosen, so values that are missing or unreadable are no obstacle
            return request
        rootfs = _rootfs(earlier)
        scan = scan_with_values(self._observer.view({}), entry, rootfs.version if rootfs else "")
        return replace(request, origin=replace(request.origin, scan=scan))

    async def free_content(self) -> None:
        """Free the images' content in the store. Call it when the engine ends."""
        await self._observer.ports.images.release(self)

    def forget_outdated(self) -> None:
        """Forget all images if a reference in the spec has changed, or a stage of an upgrade has ended."""
        refs = self._observer.image_refs
        if refs and refs != (*self._current_references(), *_path_references(self._observer.state)):
            self._observer.images.clear()
            self._observer.intermediate.clear()
            self._observer.destinations.clear()
            self._observer.image_refs = ()

    async def _upgrade_path(
        self,
        infos: Sequence[ImageInfo],
        arch: str,
        auth: PullAuth,
        pull: _Pull,
    ) -> tuple[ImageInfo, ...]:
        """Return the rootfs images of the minor versions between the running one and the spec's, ascending.

        They are chosen once for each reference. Raises TerminalError for a downgrade that is not possible.
        """
        state = self._observer.state
        rootfs = _rootfs(infos)
        if not state.init.initialized or rootfs is None or not state.version:
            return ()
        if version_numbers(rootfs.version) < version_numbers(state.version):
            why_not = reason_not_to_roll_back(self._observer.view({}), rootfs.version)
            if not why_not:
                return ()
            raise TerminalError(
                f"{rootfs.ref} is Kubernetes {rootfs.version}, but the cluster runs {state.version}, "
                f"and its control plane cannot go back: {why_not}",
                reason=Reason.UPGRADE_NOT_SUPPORTED,
                remedy=f"set the reference in spec.images to an image of {state.version} or newer",
            )
        needed = minors_between(state.version, (), rootfs.version)
        if _has_recorded_ref(state, rootfs) and set(needed) <= state.upgrade_path.keys():
            chosen = dict(_path_references(state))
        else:
            chosen = await self._choose_path(rootfs, arch, auth, pull)
        path = []
        for number, ref in chosen.items():
            info = await pull(step_request(state.upgrade_path.get(number), rootfs, ref, arch))
            _require_rootfs(info, number)
            path.append(info)
        return tuple(sorted(path, key=lambda info: version_numbers(info.version)))

    async def _choose_path(self, rootfs: ImageInfo, arch: str, auth: PullAuth, pull: _Pull) -> dict[str, str]:
        """Return the reference of an image for each minor version that the upgrade passes through.

        Those that the spec lists come first. For the other versions, it is the newest patch in the same repository.
        """
        running = self._observer.state.version
        kubelets = (node.version for node in self._observer.cluster.nodes.values())
        wanted = minors_between(running, kubelets, rootfs.version)
        if not wanted:
            return {}
        images = self._observer.ports.images
        entry = next(image for image in self._observer.desired.spec.images if image.name == rootfs.name)
        found = {}
        for ref in entry.intermediate_refs:
            info = await pull(step_request(None, rootfs, str(ref), arch))
            _require_rootfs(info)
            found[minor(info.version)] = info.ref
        if not found.keys() >= set(wanted):
            on_docker_hub = is_built_in(rootfs.ref) and not recipe_of(rootfs)
            full_ref = f"docker.io/library/{rootfs.ref}" if on_docker_hub else rootfs.ref
            newest = await images.newest_patches(full_ref, auth)
            found = {**newest, **found}
        missing = [number for number in wanted if number not in found]
        if missing:
            raise _incomplete_path(rootfs, running, wanted, missing)
        return {number: found[number] for number in wanted}


def _incomplete_path(rootfs: ImageInfo, running: str, wanted: Sequence[str], missing: Sequence[str]) -> TerminalError:
    """Return the error for an upgrade that lacks the images of some of the minor versions that it passes through."""
    place = "source" if is_built_in(rootfs.ref) else "repository"
    how = "push the missing images there with tags like this one"
    if recipe_of(rootfs):
        how = "bundle them with --upgrade-from"
    alternatives = "list them in intermediateRefs of the image in spec.images, or set its reference to an image of"
    return TerminalError(
        f"the way from Kubernetes {running} to {rootfs.version} leads through {', '.join(wanted)}, "
        f"and there is no image of {', '.join(missing)} in the {place} of {rootfs.ref}",
        reason=Reason.UPGRADE_NOT_SUPPORTED,
        remedy=f"{how}, {alternatives} {wanted[0]} first",
    )


def _rootfs(images: Iterable[ImageInfo]) -> ImageInfo | None:
    """Return the first rootfs image, or None."""
    return next((image for image in images if image.type == "rootfs"), None)


def _require_rootfs(info: ImageInfo, number: str = "") -> None:
    """Raise TerminalError unless this is a rootfs image of this minor version (default: any)."""
    if info.type == "rootfs" and number in ("", minor(info.version)):
        return
    kubernetes = f"Kubernetes {number}" if number else "Kubernetes"
    raise TerminalError(
        f"{info.ref} is no root file system image of {kubernetes}, but the upgrade needs one",
        reason=Reason.UPGRADE_NOT_SUPPORTED,
        remedy="correct the image's tag, or intermediateRefs in spec.images",
    )


def _references(spec: SealClusterSpec, texts: Mapping[tuple[str, str, str], str]) -> tuple[tuple[str, str], ...]:
    """Return the name of each image in the spec, with a text of everything that selects its content."""
    references = []
    for image in spec.images:
        if image.recipe:
            references.append((str(image.name), f"{image.ref} recipe {image.recipe}"))
        else:
            references.append((str(image.name), image.ref + provisional_digest(image, texts)))
    return tuple(references)


def _path_references(state: StateRecord) -> tuple[tuple[str, str], ...]:
    """Return the minor version and the reference of each image on the recorded upgrade path."""
    return tuple(sorted((number, record.ref) for number, record in state.upgrade_path.items()))


def _images_in_use(requests: Sequence[Request], state: StateRecord) -> list[tuple[str, str]]:
    """Return the names and references whose content must stay in the store: the spec's, and the upgrade path's."""
    path_refs = [ref for _, ref in _path_references(state)]
    in_use: list[tuple[str, str]] = []
    for request in requests:
        in_use.extend((request.name, ref) for ref in (request.ref, *path_refs))
    return in_use


def _has_recorded_ref(state: StateRecord, info: ImageInfo) -> bool:
    """Return True if the state record has this image under the same reference."""
    record = state.images.get(info.name)
    return record is not None and record.ref == info.ref


def _with_images(
    state: StateRecord,
    scans: Mapping[str, str],
    arch: str,
    infos: Sequence[ImageInfo],
    path: Sequence[ImageInfo],
) -> StateRecord:
    """Return the state record with these images, their upgrade path, and the version at which that path starts."""
    images = {info.name: recorded(state.images.get(info.name), info, arch, scans[info.name]) for info in infos}
    steps = {}
    for info in path:
        number = minor(info.version)
        steps[number] = recorded(state.upgrade_path.get(number), info, arch)
    is_same_target = all(_has_recorded_ref(state, info) for info in infos if info.type == "rootfs")
    if is_same_target:
        start = state.upgrade_start
    elif steps:
        start = state.version
    else:
        start = ""
    return replace(state, images={**state.images, **images}, upgrade_path=steps, upgrade_start=start)
