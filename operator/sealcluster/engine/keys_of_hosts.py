"""Keys that control-plane hosts have and the records lack: how to recognise them, and how to import them.

The contents decide, so this also holds for hosts of earlier releases, and if only one Secret was restored.
"""

from __future__ import annotations

from collections.abc import Callable, Mapping, Sequence
from dataclasses import replace

from sealcluster.core.authorities import Pair, certificates, keys
from sealcluster.core.errors import TerminalError
from sealcluster.core.key_files import ENCRYPTION_FILE, IN_USE, SERVICE_ACCOUNT_FILES, SUCCESSORS, pair_in
from sealcluster.core.ports import PKI
from sealcluster.pki.encryption import check_encryption, encryption_keys, key_in_use, with_keys_of

Files = Mapping[str, str]
"""The key files of one host: text by path."""
Succeeds = Callable[[Pair, str], bool]
"""`Certs.succeeds`."""


def unknown_keys(pki: PKI, hosts: Mapping[str, Files], succeeds: Succeeds, *, edited: bool) -> dict[str, list[str]]:
    """Paths of the files with keys that the records lack, by host. `hosts` are all control-plane hosts that answer.

    `edited`: the records are known to be the newest. A person has then removed what they lack, which is allowed for
    an encryption key that is not in use.
    """
    found: dict[str, list[str]] = {host: [] for host in hosts}
    for name in IN_USE:
        ours: Pair = getattr(pki, name)
        # A CA that only some hosts have is damage there: the others could not talk to them.
        if all(_unknown(pair_in(files, IN_USE[name]), ours, succeeds) for files in hosts.values()):
            for paths in found.values():
                paths.append(f"{IN_USE[name]}.crt")
        for host, files in hosts.items():
            if _unknown(pair_in(files, SUCCESSORS[name]), ours, succeeds):
                found[host].append(f"{SUCCESSORS[name]}.crt")
    if _other_service_account_key(pki, list(hosts.values())) is not None:
        for paths in found.values():
            paths.append(SERVICE_ACCOUNT_FILES[1])
    for host, files in hosts.items():
        if pki.encryption and (text := _encryption(files)):
            needed = key_in_use(text) if edited else encryption_keys(text)
            if not set(needed) <= set(encryption_keys(pki.encryption)):
                found[host].append(ENCRYPTION_FILE)
    return {host: paths for host, paths in found.items() if paths}


def with_keys_of_hosts(pki: PKI, hosts: Sequence[Files], succeeds: Succeeds) -> PKI:
    """The PKI with the newest CAs and service-account key, and every encryption key. The most recent host comes first."""
    ca, etcd, proxy = (_newest(name, getattr(pki, name), hosts, succeeds) for name in ("ca", "etcd", "proxy"))
    texts = [text for text in map(_encryption, hosts) if text]
    encryption = pki.encryption
    if encryption and texts:
        encryption = texts[0]
        for other in (*texts[1:], pki.encryption):
            encryption = with_keys_of(encryption, other)
    sa = _other_service_account_key(pki, hosts) or pki.sa
    return replace(pki, ca=ca, etcd=etcd, proxy=proxy, sa=sa, encryption=encryption)


def _other_service_account_key(pki: PKI, hosts: Sequence[Files]) -> Pair | None:
    """The hosts' pair, if none of them signs with ours any more. Only people replace it; our next renewal would undo that."""
    public, private = SERVICE_ACCOUNT_FILES
    pairs = [(files.get(public, ""), files.get(private, "")) for files in hosts]
    if not all(_private_keys(pair) not in ([], _private_keys(pki.sa)) for pair in pairs):
        return None
    return next((pair for pair in pairs if pair[0]), None)


def _encryption(files: Files) -> str:
    """The host's EncryptionConfiguration. Empty if it is missing or damaged: it is then written again."""
    try:
        return check_encryption(files.get(ENCRYPTION_FILE, ""), ENCRYPTION_FILE)
    except TerminalError:
        return ""


def _keys(pair: Pair) -> list[str]:
    """The private keys of a CA in a form that can be compared; none if it is damaged."""
    return _private_keys(pair) if certificates(pair) else []


def _private_keys(pair: Pair) -> list[str]:
    return ["".join(key.split()) for key in keys(pair)]


def _unknown(theirs: Pair, ours: Pair, succeeds: Succeeds) -> bool:
    """True if the host's CA is neither ours nor the one that ours has replaced."""
    return not set(_keys(theirs)) <= set(_keys(ours)) and not succeeds(ours, certificates(theirs)[0])


def _newest(name: str, ours: Pair, hosts: Sequence[Files], succeeds: Succeeds) -> Pair:
    """One CA as the records must have it. Hosts may be at different stages of a rotation."""
    found = [pair for files in hosts if _keys(pair := _as_stored(name, files))]
    newest = ours if not found or any(_keys(pair) == _keys(ours) for pair in found) else found[0]
    for _ in found:
        newest = next((pair for pair in (ours, *found) if _follows(pair, newest, succeeds)), newest)
    return newest


def _as_stored(name: str, files: Files) -> Pair:
    """A host's CA in the form of `core.authorities`."""
    in_use, successor = pair_in(files, IN_USE[name]), pair_in(files, SUCCESSORS[name])
    if not _keys(successor):
        return in_use
    if _keys(in_use) in ([], _keys(successor)):
        return successor
    return f"{in_use[0].rstrip()}\n{successor[0]}", f"{in_use[1].rstrip()}\n{successor[1]}"


def _follows(later: Pair, earlier: Pair, succeeds: Succeeds) -> bool:
    """True if a rotation leads from the one to the other."""
    new, old = _keys(later), _keys(earlier)
    if not new or not old or new == old:
        return False
    return new[0] == old[-1] or (len(new) == 1 and new[0] not in old and succeeds(later, certificates(earlier)[0]))
