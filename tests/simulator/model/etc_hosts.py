"""/etc/hosts of a machine, with SealCluster's marked block."""

from __future__ import annotations

from functools import lru_cache

BEGIN = "# BEGIN sealcluster"
END = "# END sealcluster"
PATH = "/etc/hosts"
DISABLED = "#sealcluster-disabled# "


def base(hostname: str) -> str:
    """Content on a new machine, or after cloud-init rewrites the file at boot."""
    return f"127.0.0.1 localhost\n127.0.1.1 {hostname}\n"


@lru_cache(4096)
def block(text: str) -> str | None:
    """Text between the markers. None: there is no block."""
    lines = text.splitlines(keepends=True)
    stripped = [line.strip() for line in lines]
    if BEGIN not in stripped or END not in stripped:
        return None
    return "".join(lines[stripped.index(BEGIN) + 1 : stripped.index(END)])


def _contradicts(line: str, entries: tuple[tuple[str, str], ...]) -> bool:
    words = line.split("#", 1)[0].split()
    return any(name in words[1:] and address != words[0] for address, name in entries)


@lru_cache(4096)
def overridden(text: str) -> bool:
    """True if another line gives a name of the block another address."""
    ours = (block(text) or "").splitlines()
    entries = tuple((words[0], words[1]) for words in map(str.split, ours) if len(words) == 2)
    return any(_contradicts(line, entries) for line in text.splitlines() if line not in ours)


def with_block(text: str, entries: tuple[tuple[str, str], ...]) -> str:
    """Replace SealCluster's block. Without entries, remove it."""
    kept, inside = [], False
    for line in text.splitlines(keepends=True):
        marker = line.strip()
        if marker == BEGIN:
            inside = True
        elif marker == END:
            inside = False
        elif not inside:
            own = line.removeprefix(DISABLED)
            kept.append(DISABLED + own if _contradicts(own, entries) else own)
    if entries:
        kept += [f"{BEGIN}\n", *(f"{address} {name}\n" for address, name in entries), f"{END}\n"]
    return "".join(kept)


def addresses(text: str, name: str) -> list[str]:
    """All addresses of a name, in the order in which containerd tries them."""
    lines = (line.split("#", 1)[0].split() for line in text.splitlines())
    return [words[0] for words in lines if name in words[1:]]


def resolve(text: str, name: str) -> str | None:
    """First address of a name, as with the C library's `files` source."""
    return next(iter(addresses(text, name)), None)
