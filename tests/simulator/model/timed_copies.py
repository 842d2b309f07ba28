"""What `offer_copy.sh` and `timed_fetch.sh` do. The copies are really encrypted and signed."""

from __future__ import annotations

import asyncio
import base64
import hashlib
import json
from dataclasses import asdict

from cryptography.exceptions import InvalidSignature
from cryptography.hazmat.primitives import hashes, serialization
from cryptography.hazmat.primitives.asymmetric import ec

from sealcluster.backup import host_copies
from sealcluster.core import paths
from sealcluster.core.etcd import backup_content
from sealcluster.core.etcd.retention import surplus
from sealcluster.core.facts import Backup, Snapshot
from sealcluster.core.ops import FETCH_TICK, CopyFetch, CopyOffer, Job, SetSafeguards
from sealcluster.rules.names import SAFEGUARDS_JOB
from simulator.fake_store import content_of, copies_in, tar_with
from simulator.model.content_ops import served_tree
from simulator.model.execution import Execution, Failed
from simulator.model.machine import Machine
from simulator.model.model import Model
from simulator.model.registry_access import Client

ECDSA = ec.ECDSA(hashes.SHA256())


def sealed(offer: CopyOffer, snapshot: Snapshot, content: bytes, own_keys: bytes = b"") -> dict[str, bytes]:
    """Return the file that a worker stores, under each name that is signed."""
    added = ({backup_content.OWN_KEYS: own_keys} if own_keys else {}) | {backup_content.SNAPSHOT: content}
    files = json.loads(f"{{{offer.listing}}}") | {name: asdict(backup_content.contents(data)) for name, data in added.items()}
    about = {"time": round(snapshot.time), "revision": snapshot.revision, "version": snapshot.version, "files": files}
    manifest = json.dumps(json.loads(f"{{{offer.about}}}") | about).encode()
    plain = tar_with({backup_content.MANIFEST: manifest, **offer.members, **added})
    salt = hashlib.sha256(plain).digest()[:8]
    body = b"Salted__" + salt + host_copies.cipher(offer.passphrase, salt).encryptor().update(plain)
    signer = serialization.load_pem_private_key(offer.signer.encode(), None)
    assert isinstance(signer, ec.EllipticCurvePrivateKey)
    found = {}
    for series in offer.series:
        file = offer.file_prefix + backup_content.object_name(snapshot, series)
        statement = host_copies.MARK + f"{file} {len(body)} {hashlib.sha256(body).hexdigest()}".encode()
        found[file] = b"%s %s\n%s" % (statement, base64.b64encode(signer.sign(statement, ECDSA)), body)
    return found


def _spare(machine: Machine, reserve_mib: int) -> float:
    """Return the bytes that are free beyond the reserve, after one more copy."""
    disk = machine.disks()["/var/lib"]
    return (disk.free - max(reserve_mib, disk.total * 0.15) - 1) * 2**20


async def offer_copy(run: Execution, reserve_mib: int) -> None:
    """Replace the backup in the machine's registry with one of its newest snapshot."""
    machine, offer, doing = run.machine, run.machine.copy_offer, "offering a backup to the workers"
    assert offer is not None
    if "openssl" in machine.hardware.tools_missing:
        raise Failed(69, f"{doing}: openssl is missing")
    if offer.tree not in machine.registry.trees:
        raise Failed(66, f"{doing}: the registry's content is missing in {offer.tree}")
    machine.offered_copies = {}
    if _spare(machine, reserve_mib) < 0:
        raise Failed(73, f"{doing}: it needs 5 MiB above the kubelet's eviction threshold")
    await asyncio.sleep(2 * machine.slow)
    own_keys = machine.files.text(offer.own_keys).encode() if offer.own_keys and machine.files.exists(offer.own_keys) else b""
    machine.offered_copies = sealed(offer, machine.snapshots[0], content_of(machine.snapshots[0]), own_keys)


async def keep_fetching(model: Model, machine: Machine, fetch: CopyFetch) -> None:
    """Run a worker's timer until it gets another task. To save time, it asks only while a machine offers something that it has not seen."""
    run, seen = Execution(model, machine, Job(SAFEGUARDS_JOB, "timer", SetSafeguards(fetch=fetch))), None
    while True:
        await asyncio.sleep(1 + (FETCH_TICK // 2 - model.now() - machine.skew - 1) % FETCH_TICK)
        if machine.copy_fetch is not fetch:
            return
        offered = [file for other in model.machines.values() for file in other.offered_copies]
        if not offered or (offered, list(machine.backups)) == seen or not machine.units.active(paths.SNAPSHOT_TIMER):
            continue
        try:
            seen = (offered, list(machine.backups)) if _renew(run, fetch) else None
            machine.timer_failure = ""
        except Failed as error:
            machine.timer_failure = f"fetching a backup: {error}"


def _renew(run: Execution, fetch: CopyFetch) -> bool:
    """Store the newest copy on offer if it is newer than all here. Returns whether all registries have answered."""
    machine = run.machine
    if "openssl" in machine.hardware.tools_missing:
        raise Failed(1, "openssl is missing")
    newest = next((each.order for each in copies_in(machine.backups) if each.key_id == fetch.key_id), (0, 0, 0.0))
    offers: dict[str, tuple[bytes, float]] = {}
    failures = []
    for address in fetch.sources:
        try:
            offers |= _offer_of(run, fetch, address, newest[0])
        except Failed as error:
            failures.append(error)
    if len(failures) == len(fetch.sources):
        raise failures[-1]
    newer = [copy for copy in copies_in(offers) if copy.order > newest and (copy.revision > newest[1] or copy.time > newest[2])]
    for copy in newer[:1]:
        _store(machine, fetch, copy.file, offers[copy.file])
    return not failures


def _offer_of(run: Execution, fetch: CopyFetch, address: str, series: int) -> dict[str, tuple[bytes, float]]:
    files = run.machine.files
    has_tls = files.exists(paths.REGISTRY_LOGIN)
    user, _, password = (files.text(paths.REGISTRY_LOGIN).strip() if has_tls else fetch.plain_login).partition(":")
    port = int(files.text(paths.REGISTRY_PORT)) if has_tls else fetch.plain_port
    tree = served_tree(run, address, Client(port, (user, password), files.text(paths.REGISTRY_CA) if has_tls else None))
    server = next((each for each in run.model.machines.values() if each.registry.served() is tree), None)
    offered = {file: (content, run.now + run.machine.skew) for file, content in (server.offered_copies if server else {}).items()}
    fitting = [each.file for each in copies_in(offered) if each.key_id == fetch.key_id and each.series >= series]
    if not fitting:
        return {}
    statement, _, signature = offered[fitting[-1]][0].partition(b"\n")[0].rpartition(b" ")
    verifier = serialization.load_pem_public_key(fetch.verifier.encode())
    assert isinstance(verifier, ec.EllipticCurvePublicKey)
    try:
        verifier.verify(base64.b64decode(signature), statement, ECDSA)
    except InvalidSignature as error:
        raise Failed(1, f"the registry on {address} offers a backup that the cluster has not signed") from error
    return {fitting[-1]: offered[fitting[-1]]}


def _unneeded(machine: Machine, fetch: CopyFetch, keep: int) -> tuple[list[Backup], bool]:
    """Return the copies to delete, and whether that leaves room for the next one."""
    kept = sorted(copies_in(machine.backups), key=lambda each: each.key_id != fetch.key_id)
    spare = _spare(machine, fetch.reserve_mib)
    gone = surplus(kept, keep, [each for each in kept if each.file in fetch.spared], spare)
    return gone, spare + sum(each.size for each in gone) >= 0


def _store(machine: Machine, fetch: CopyFetch, file: str, stored: tuple[bytes, float]) -> None:
    gone, has_room = _unneeded(machine, fetch, fetch.keep)
    if not has_room:
        gone, has_room = _unneeded(machine, fetch, 1)
    if not has_room:
        raise Failed(1, "it needs 1 MiB above the kubelet's eviction threshold")
    machine.backups[file] = stored
    for each in {*gone, *_unneeded(machine, fetch, fetch.keep)[0]}:
        del machine.backups[each.file]
