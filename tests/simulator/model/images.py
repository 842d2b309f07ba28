"""`Images` of the model: a small registry with injected failures."""

from __future__ import annotations

import asyncio
import functools
import hashlib
import tempfile
from collections.abc import AsyncIterator, Collection, Iterator, Mapping
from contextlib import asynccontextmanager, contextmanager
from dataclasses import replace
from pathlib import Path

from sealcluster.api.built_in import add_on_name
from sealcluster.api.conditions import Reason
from sealcluster.api.runtime_versions import runtime_patches
from sealcluster.core.errors import TerminalError, TransientError
from sealcluster.core.images.builtin import POLICY_AGENT, RECIPE, Origin, is_built_in
from sealcluster.core.images.resolved import ImageInfo
from sealcluster.core.network.network_plugins import built_in_plugin
from sealcluster.core.ports import Progress, PullAuth
from sealcluster.core.versions.upgrade_path import minor, newest_patches
from simulator.model.catalog import HAPROXY, Built, application, built_in, policy_agent, rootfs, with_runtimes
from simulator.model.timing import Timing

ROOTFS = "registry.example/kubernetes:v1.34.4"
NEWER = "registry.example/kubernetes:v1.35.2"
FAR = "registry.example/kubernetes:v1.36.1"
CNI = "registry.example/cni:v1"
FLANNEL = "registry.example/flannel:v0.28.11"
"""The built-in pod network, as `image build` pushes it. Ready waits until that is seen to work."""
HELLO = "registry.example/hello:v1"
LATER_RUNTIMES = {"1.5.4", "2.3.8"}
"""The releases of runc and containerd that exist after those of the first recipe."""


class ModelImages:
    """A registry with six images. Faults: `failing` (number of next pulls that fail), `denied` (references that need
    credentials), `offline` (no source answers). It is also the operators' store, which has only what was pulled or received."""

    def __init__(self, timing: Timing) -> None:
        self._timing = timing
        self.images: dict[tuple[str, str], Built] = {}
        self.untagged: dict[str, Built] = {}
        """By digest: images whose tag was pushed again. The registry still has them."""
        self.snapshots: dict[str, bytes] = {}
        """Snapshots of etcd that the operator can send to hosts, by sha256."""
        self.recipe = 1
        """Newest recipe of the built-in Kubernetes."""
        self.haproxy = "sha256:" + "1" * 64
        """What the tag of the built-in Kubernetes' haproxy names now."""
        self.failing = 0
        self.offline = False
        self.requests = 0
        """How often a source was asked."""
        self._store: dict[str, bytes] = {}
        self._records: dict[tuple[str, str, str, bool], Built] = {}
        """The images in the store, by reference, architecture, digest, and whether a login was given."""
        self._owned: dict[object, set[str]] = {}
        """The content that each user has brought."""
        self.denied: set[str] = set()
        self.resolved: list[tuple[str, str]] = []
        """Reference and architecture of every successful pull."""
        self.held: dict[object, set[tuple[str, str]]] = {}
        """Names and references of the images whose content each user needs."""
        self._directory = Path(_parts_directory().name)
        self._written: set[str] = set()
        for arch in ("amd64", "arm64"):
            self.add(rootfs(ROOTFS, arch))
            self.add(rootfs(NEWER, arch, version="v1.35.2"))
            self.add(rootfs(FAR, arch, version="v1.36.1"))
            self.add(application(CNI, "cni", arch, labels={"sealcluster.io/network": "true"}))
            self.add(application(FLANNEL, "cni", arch, labels={"sealcluster.io/network": "true", RECIPE: "2"}))
            self.add(application(HELLO, "hello", arch))

    def add(self, built: Built) -> None:
        """Push an image to the registry."""
        key = built.info.ref, built.info.arch
        if key in self.images:
            self.untagged[self.images[key].info.digest] = self.images[key]
        self.images[key] = built

    async def resolve(
        self,
        name: str,
        ref: str,
        arch: str,
        auth: PullAuth,
        progress: Progress | None = None,
        *,
        digest: str = "",
        user: object = None,
        origin: Origin | None = None,
    ) -> ImageInfo:
        """Pull an image."""
        await asyncio.sleep(self._timing.sample("image-pull", ref))
        self._ask_source(ref)
        if self.failing > 0:
            self.failing -= 1
            raise TransientError(
                f"pulling {ref}: 503 Service Unavailable", reason=Reason.IMAGE_PULL_FAILED, remedy="no action needed: the pull is retried"
            )
        is_pushed = not ref.startswith("kubernetes:") and (ref, arch) in self.images  # such as Flannel, which the model cannot build
        is_released = not ref.endswith(".404")  # stands for a version that Kubernetes never had
        if is_built_in(ref) and is_released and not add_on_name(ref) and not is_pushed and not (origin and origin.docker_hub):
            self.add(self._build(ref, arch, origin or Origin()))
            if digest not in ("", self.images[ref, arch].info.digest):
                raise TerminalError(f"building {ref}: the result is not {digest}", reason=Reason.IMAGE_CORRUPT)
        if add_on_name(ref) == POLICY_AGENT and (ref, arch) not in self.images:
            self.add(policy_agent(ref, arch))
        if not any(known == ref for known, _ in self.images):
            raise TerminalError(f"pulling {ref}: no such image", reason=Reason.IMAGE_NOT_FOUND, remedy="correct the reference")
        if ref in self.denied and not auth.auths:
            raise TerminalError(f"pulling {ref}: unauthorized", reason=Reason.IMAGE_NOT_FOUND, remedy="name a pull secret")
        built = self.images.get((ref, arch))
        if built is None:
            raise TerminalError(
                f"pulling {ref}: there is no image for {arch}", reason=Reason.ARCH_MISMATCH, remedy="use an image with that architecture"
            )
        if digest not in ("", built.info.digest):
            if digest not in self.untagged:
                raise TerminalError(f"pulling {ref}: {digest} is gone", reason=Reason.IMAGE_NOT_FOUND, remedy="push it again")
            built = self.untagged[digest]
        self.resolved.append((ref, arch))
        self._records[ref, arch, built.info.digest, bool(auth.auths)] = built
        self._store |= built.content
        return self._hold(built, name, user)

    def _build(self, ref: str, arch: str, origin: Origin) -> Built:
        if built_in_plugin(ref):
            return application(ref, "cni", arch, labels={"sealcluster.io/network": "true", RECIPE: "2"})
        recipe = origin.recipe or self.recipe
        patches = runtime_patches(ref, recipe, origin.minimums)
        if not set(patches.values()) <= LATER_RUNTIMES:
            raise TerminalError(f"building {ref}: the source has no {patches}", reason=Reason.IMAGE_NOT_FOUND, remedy="correct the version")
        return with_runtimes(built_in(ref, arch, recipe, origin.inputs.get(HAPROXY, self.haproxy)), patches)

    def _ask_source(self, ref: str) -> None:
        self.requests += 1
        if self.offline:
            raise TransientError(f"pulling {ref}: connection refused", reason=Reason.IMAGE_PULL_FAILED)

    def _hold(self, built: Built, name: str, user: object) -> ImageInfo:
        self.held.setdefault(user, set()).add((name, built.info.ref))
        self._owned.setdefault(user, set()).update(built.content)
        return replace(built.info, name=name)

    async def stored(
        self, name: str, ref: str, arch: str, auth: PullAuth, *, digest: str, user: object = None, origin: Origin | None = None
    ) -> ImageInfo | None:
        """The image if the store has it."""
        built = self._records.get((ref, arch, digest, bool(auth.auths)))
        if built is None:
            return None
        await asyncio.sleep(self._timing.sample("image-pull", ref))
        return self._hold(built, name, user)

    async def has(self, digest: str, user: object) -> bool:
        """Whether the store has this content for the user."""
        return digest in self._store and digest in self._owned.get(user, ())

    async def receive(self, digest: str, limit: int, blocks: AsyncIterator[bytes], *, name: str, ref: str, user: object) -> bool:
        """Store content if it has this digest."""
        content = b"".join([block async for block in blocks])
        if len(content) > limit or hashlib.sha256(content).hexdigest() != digest:
            return False
        self._store[digest] = content
        self._owned.setdefault(user, set()).add(digest)
        return True

    def empty_store(self) -> None:
        """Lose all that was pulled or received, as a new pod does."""
        self._store.clear()
        self._records.clear()

    async def newest_patches(self, ref: str, auth: PullAuth) -> Mapping[str, str]:
        """The newest patch of each minor version in the repository."""
        self._ask_source(ref)
        if is_built_in(ref):
            return {minor(known): f"kubernetes:{known.rpartition(':')[2]}" for known in (ROOTFS, NEWER, FAR)}
        if ref.startswith("oci-archive:"):
            return {}
        repository, _, tag = ref.rpartition(":")
        tags = [other.rpartition(":")[2] for other, _ in self.images if other.startswith(f"{repository}:")]
        return {number: f"{repository}:{found}" for number, found in newest_patches(tag, tags).items()}

    async def release(self, user: object, keep: Collection[tuple[str, str]] = ()) -> None:
        """Free what the user no longer needs."""
        kept = self.held.pop(user, set()) & set(keep)
        if kept:
            self.held[user] = kept
        if not keep:
            self._owned.pop(user, None)

    @asynccontextmanager
    async def open_part(self, digest: str) -> AsyncIterator[Path]:
        """Path of a file with the part's content."""
        path = self._directory / digest
        content = self._store.get(digest) or self.snapshots.get(digest)
        if content is None:
            raise TransientError(f"opening content {digest[:12]}: the image store does not have it", reason=Reason.IMAGE_PULL_FAILED)
        if digest not in self._written:
            path.write_bytes(content)
            self._written.add(digest)
        yield path

    @contextmanager
    def scratch(self) -> Iterator[Path]:
        """A new file. It stays until the process ends, because a fork that crashes must not take it from its parent."""
        with tempfile.NamedTemporaryFile(dir=self._directory, delete=False) as file:
            yield Path(file.name)

    def close(self) -> None:
        """Forget the files. They are deleted when the process ends."""
        self._written.clear()


@functools.cache
def _parts_directory() -> tempfile.TemporaryDirectory[str]:
    """One for the whole process, so that a forked copy of a simulation does not delete what the original still reads."""
    return tempfile.TemporaryDirectory(prefix="sealcluster-model-")
