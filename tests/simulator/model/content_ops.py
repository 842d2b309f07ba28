"""Operations that transfer content: image parts, registry trees, container images."""

from __future__ import annotations

import asyncio
import gzip
import hashlib
import io
import tarfile
from functools import lru_cache, partial

from sealcluster.core.ops import (
    CommitRegistry,
    ExchangeParts,
    FetchParts,
    InstallRootfs,
    KeepParts,
    OfferParts,
    PrepareRegistry,
    PruneRegistry,
    PullImages,
    RefreshImages,
    ReplaceDamaged,
)
from sealcluster.core.registry.deliveries import Moment
from simulator.model import etc_hosts
from simulator.model.execution import Execution, Failed, simulates
from simulator.model.machine import Machine, Offers
from simulator.model.model import Model
from simulator.model.registry import Tree, container_layer, merged_users
from simulator.model.registry_access import MIRRORS, Client, client_in, listens, refusal

KUBEADM_IMAGES = ("kube-apiserver", "kube-controller-manager", "kube-scheduler", "kube-proxy", "etcd", "coredns", "pause")
WORKER_IMAGES = ("kube-proxy", "pause")
UNASKED = 60.0
"""Seconds after which a machine that nobody asks stops to offer parts."""


@lru_cache(maxsize=512)
def unpack(content: bytes) -> tuple[tuple[str, bytes, int], ...]:
    """Path, content and mode of every regular file in a packed part. Raises `Failed` if it is not a valid archive."""
    try:
        with tarfile.open(fileobj=io.BytesIO(gzip.decompress(content))) as archive:
            files = []
            for member in archive:
                stream = archive.extractfile(member) if member.isfile() else None
                if stream is not None:
                    files.append((member.name.removeprefix("./"), stream.read(), member.mode))
            return tuple(files)
    except (OSError, tarfile.TarError, EOFError) as error:
        raise Failed(1, f"tar: {error}") from error


def read_parts(run: Execution, digests: tuple[str, ...]) -> list[bytes]:
    """Read parts from the machine's store. Raises `Failed` if one is missing."""
    run.machine.verify_store()
    lacking = [d for d in digests if d not in run.machine.store]
    if lacking:
        raise Failed(1, f"{lacking[0][:12]}: not in the store")
    if damaged := run.machine.damaged_parts.intersection(digests):
        first = next(digest for digest in digests if digest in damaged)
        run.machine.damaged_parts.remove(first)
        del run.machine.store[first]
        raise Failed(66, f"unpacking part {first}: it was damaged in the store, so check the disk")
    return [run.model.content[d] for d in digests]


@simulates(InstallRootfs, seconds=(2.0, 12.0))
async def install_rootfs(run: Execution, op: InstallRootfs) -> None:
    """Unpack the parts, delete files of earlier versions, then write the rendered files."""
    files = run.machine.files
    before = {p for p in files.below(op.root) if not p.startswith(f"{op.root}/registry/")}
    wanted: set[str] = set()
    contents = read_parts(run, op.parts)
    for content in contents:
        await run.spend(0.8 / len(contents))
        for path, data, mode in unpack(content):
            files.write(f"{op.root}/{path}", data, mode)
            wanted.add(f"{op.root}/{path}")
    for file in op.files:
        files.write(f"{op.root}/{file.path}", file.content, file.mode)
        wanted.add(f"{op.root}/{file.path}")
    for path in before - wanted:
        files.remove(path)
    await run.spend(0.2)
    if not op.keep_parts:
        for digest in op.parts:
            run.machine.drop_part(digest)


@simulates(FetchParts, seconds=(1.0, 15.0))
async def fetch_parts(run: Execution, op: FetchParts) -> None:
    """Download parts from the registry of another machine."""
    name, _, port = op.server.rpartition(":")
    run.machine.verify_store()
    for digest in op.digests:
        await run.spend(1.0 / max(len(op.digests), 1))
        if digest in run.machine.store:
            continue
        if op.authority and run.machine.lacks_curl:
            raise Failed(1, "curl: not found")
        tree = served_tree(run, name, Client(int(port), (op.username, op.password), op.authority or None))
        named = f"sha256:{digest}" in tree.links.values() and digest in tree.blobs
        if not (named if op.places else digest in tree.repositories.get(op.repository, ())):
            raise Failed(1, f"GET /v2/{op.repository}/blobs/sha256:{digest[:12]}: 404 blob unknown")
        if any(digest in other.damaged_blobs for other in run.model.machines.values() if other.registry.served() is tree):
            raise Failed(1, f"sha256:{digest[:12]}: the received data have another digest")
        if run.machine.files.full:
            raise Failed(1, "wget: write error: No space left on device")
        run.machine.store[digest] = len(run.model.content[digest])


@simulates(OfferParts, seconds=(0.1, 1.0))
async def offer_parts(run: Execution, op: OfferParts) -> None:
    """Let other machines download parts."""
    await run.spend(1.0)
    if op.port in run.machine.hardware.busy_ports:
        raise Failed(1, f"offering parts at {op.address}:{op.port}: sealcluster-offers.service has ended")
    run.machine.offers = Offers(op.port, op.token, run.machine.boots, run.now + UNASKED, op.tree)


@simulates(ExchangeParts, seconds=(1.0, 15.0))
async def exchange_parts(run: Execution, op: ExchangeParts) -> None:
    """Download parts from other machines, each from one that has it. Parts that no source has stay missing."""
    machine, waited, wrong = run.machine, 0.0, set[str]()
    machine.verify_store()
    if op.offer.port not in machine.hardware.busy_ports:
        machine.offers = Offers(op.offer.port, op.offer.token, machine.boots, run.now + UNASKED)
    while missing := [pieces.part for pieces in op.parts if pieces.part not in machine.store]:
        if machine.files.full:
            raise Failed(1, "fallocate: fallocate failed: No space left on device")
        sources = [s for s in map(partial(_source, run, op.offer), (*op.sources, op.reserve)) if s is not None and s.name not in wrong]
        found = next(((part, source) for part in missing for source in sources if _has(source, part)), None)
        if found is None:
            if waited >= (300.0 if sources else 20.0):
                return
            await asyncio.sleep(1.0)
            waited += 1.0
            continue
        part, source = found
        await run.spend(min(source.slow, 4.0) / len(op.parts))  # a piece that takes longer comes from another one
        if source.sends_wrong_pieces:
            wrong.add(source.name)
        elif _source(run, op.offer, source.address) is source and _has(source, part):
            machine.store[part], waited = len(run.model.content[part]), 0.0


def _has(source: Machine, part: str) -> bool:
    tree = source.registry.trees.get(source.offers.tree) if source.offers is not None else None
    return part in source.store or (tree is not None and part in tree.blobs)


def _source(run: Execution, offer: OfferParts, address: str) -> Machine | None:
    """The machine at this address, if it offers parts to this one."""
    network = run.model.network
    source = network.target(run.machine, address) if address else None
    if source is None or source.offers is None or source.offered_port(run.now) != offer.port or source.offers.token != offer.token:
        return None
    if network.closes(run.machine, source, offer.port):
        return None
    source.offers.until = run.now + UNASKED
    return source


def served_tree(run: Execution, name: str, client: Client) -> Tree:
    """Return what the registry with this name serves this client. Raises Failed if it does not answer or refuses."""
    network, port = run.model.network, client.port
    address = network.resolve(run.machine, name)
    server: Machine | None = network.target(run.machine, address) if address is not None else None
    if server is None or not listens(server, port):
        raise Failed(1, f"wget: can't connect to remote host ({name}:{port}): Connection refused")
    if network.closes(run.machine, server, port):
        raise Failed(1, f"wget: can't connect to remote host ({name}:{port}): No route to host")
    if complaint := refusal(server, client):
        raise Failed(1, f"wget: server returned error: {complaint}")
    return server.registry.served() or Tree()


@simulates(CommitRegistry, seconds=(0.5, 6.0))
async def commit_registry(run: Execution, op: CommitRegistry) -> None:
    """Move blobs into a registry tree, write links, and serve parts as blobs."""
    run.machine.verify_store()
    registry, store = run.machine.registry, run.machine.store
    tree = registry.trees.setdefault(op.root, Tree())
    lacking = [d for d in (*op.blobs, *op.parts) if d not in store and d not in tree.blobs]
    if lacking:
        raise Failed(1, f"{lacking[0][:12]}: neither in the store nor in the registry")
    if run.machine.files.full and any(d not in tree.blobs for d in op.blobs):
        raise Failed(1, "mv: No space left on device")
    await run.spend(0.5)
    for digest in op.blobs:
        store.pop(digest, None)
        tree.blobs.add(digest)
    await run.spend(0.3)
    tree.indexes.update(op.indexes)
    tree.record(dict(op.deliveries), dict(op.links))
    tree.link(dict(op.links))
    for copy in filter(None, (machine.registry.served() for machine in run.model.machines.values())):
        copy.pruned -= dict(op.links).keys()  # the images are new again, and copies get them a little later like any others
    if op.parts:
        for former in tree.repositories.get(op.parts_repository, set()) - set(op.parts):
            tree.blobs.discard(former)
            run.machine.drop_part(former)
        tree.blobs.update(op.parts)
        tree.repositories[op.parts_repository] = set(op.parts)
    await run.spend(0.2)


@simulates(KeepParts, seconds=(0.1, 2.0))
async def keep_parts(run: Execution, op: KeepParts) -> None:
    """List the parts that stay, flush them, and delete those of other images."""
    machine = run.machine
    if machine.files.full:
        raise Failed(1, "listing the kept parts: the disk may be full")
    await run.spend(1.0)
    listed = machine.kept | dict(op.images)
    machine.kept = {description: parts for description, parts in listed.items() if description in op.descriptions}
    for description, parts in listed.items():
        for digest in (description, *parts):
            machine.drop_part(digest)
    machine.flushed_at |= dict.fromkeys(filter(machine.keeps, machine.store), run.now)


@simulates(ReplaceDamaged, seconds=(0.1, 2.0))
async def replace_damaged(run: Execution, op: ReplaceDamaged) -> None:
    """Delete damaged parts, and replace damaged blobs by good parts."""
    machine = run.machine
    await run.spend(1.0)
    for digest in op.digests:
        if digest in machine.damaged_parts:
            machine.damaged_parts.remove(digest)
            machine.store.pop(digest, None)
        elif digest in machine.store:
            machine.damaged_blobs.discard(digest)
            machine.drop_part(digest)


@simulates(PruneRegistry, seconds=(0.2, 6.0))
async def prune_registry(run: Execution, op: PruneRegistry) -> None:
    """Delete deliveries, then record since when others are unneeded."""
    tree = run.machine.registry.trees.setdefault(op.root, Tree())
    if tree.read_only or run.machine.files.full:
        raise Failed(1, "pruning the registry: deleting failed")
    await run.spend(0.5)
    if op.doomed:
        tree.prune(op.doomed)
    await run.spend(0.5)
    tree.unneeded = {name: Moment(etcd, revision, time) for name, etcd, revision, time in op.unneeded}


@simulates(PrepareRegistry, seconds=(0.05, 0.3))
async def prepare_registry(run: Execution, op: PrepareRegistry) -> None:
    """Link the data directory and write the password file."""
    await run.spend(1.0)
    run.machine.registry.trees.setdefault(op.tree, Tree())
    run.machine.registry.tree = op.tree
    run.machine.registry.htpasswd = merged_users(op.htpasswd, run.machine.registry.htpasswd if op.former_htpasswd else "")
    run.machine.files.write(op.htpasswd_path, run.machine.registry.htpasswd.encode(), 0o600)


@simulates(PullImages, seconds=(4.0, 40.0))
async def pull_images(run: Execution, op: PullImages) -> None:
    """Pull container images from the cluster's registry through containerd."""
    machine = run.machine
    if not machine.units.active("containerd"):
        raise Failed(1, "crictl: connect: no such file or directory: containerd.sock")
    names = WORKER_IMAGES if op.role == "worker" else KUBEADM_IMAGES
    wanted = [f"{name}:{op.version}" for name in names]
    wanted += [_without_registry(image) for image in (*op.images, *op.optional)]
    for image in wanted:
        await run.spend(1.0 / len(wanted))
        known = image in machine.images
        _pull(run, image)
        if not known:
            layer = hashlib.sha256(container_layer(image, machine.hardware.arch)).hexdigest()
            run.model.ledger.layers_pulled[image] += layer not in op.layers or layer not in machine.store
    for layer in op.layers:
        machine.store.pop(layer, None)


def _without_registry(image: str) -> str:
    """Return the name under which the cluster's registry, the mirror of all others, has this container image."""
    host, slash, rest = image.partition("/")
    return rest if slash and (":" in host or host == "registry.k8s.io") else image


@simulates(RefreshImages, seconds=(1.0, 10.0))
async def refresh_images(run: Execution, op: RefreshImages) -> None:
    """Pull those of the images again that the machine has."""
    await run.spend(1.0)
    for image in run.machine.images.intersection(op.tags):
        _pull(run, image)


def _pull(run: Execution, image: str) -> None:
    """Like crictl, it asks the registry for the tag even if the machine has the image."""
    machine, mirror = run.machine, _mirror(run.model, run.machine)
    if not mirror.has_image(image):
        raise Failed(1, f"crictl: failed to pull {image}: not found")
    if not mirror.runs_on(machine.hardware.arch, image):
        raise Failed(1, f"crictl: {image} is not for {machine.hardware.arch}")
    machine.images.add(image)
    machine.image_digests[image] = mirror.digest_of(image)


def can_pull(run: Execution, image: str) -> bool:
    """Tell whether the machine could get this container image now."""
    try:
        return _mirror(run.model, run.machine).has_image(image)
    except Failed:
        return False


def reaches_registry(model: Model, machine: Machine) -> bool:
    """Tell whether a registry of the cluster would answer a pull of the machine."""
    try:
        return bool(_mirror(model, machine).blobs)
    except Failed:
        return False


def _mirror(model: Model, machine: Machine) -> Tree:
    folders = (path.removeprefix(f"{MIRRORS}/").partition("/")[0] for path in machine.files.below(MIRRORS))
    mirrors = [name for name in folders if "spec.registries" not in machine.files.text(f"{MIRRORS}/{name}/hosts.toml")]
    if not mirrors:
        raise Failed(1, "crictl: no mirror is configured")
    name, _, port = mirrors[0].rpartition(":")
    client = client_in(machine, f"{MIRRORS}/{mirrors[0]}/hosts.toml", name) or Client(int(port))
    network = model.network
    for address in etc_hosts.addresses(machine.hosts_text, name):
        server = network.target(machine, address)
        if server is None or network.closes(machine, server, client.port):
            continue
        if listens(server, client.port):
            if complaint := refusal(server, client):
                raise Failed(1, f"crictl: {complaint}")
            return server.registry.served() or Tree()  # the first that answers decides, also if it lacks the image
    raise Failed(1, f"crictl: dial tcp {name}:{port}: connect: connection refused")
