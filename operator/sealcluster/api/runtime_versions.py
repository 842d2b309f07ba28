"""Compares the minimum versions that an image's entry names with the containerd and the runc of its recipe."""

import re
from collections.abc import Iterator, Mapping

from sealcluster.api.built_in import kubernetes_files

RUNTIMES = ("containerd", "runc")


def runtime_patches(ref: str, revision: int, minimums: Mapping[str, str]) -> dict[str, str]:
    """Return the minimums that replace a version of the recipe, because they are later patches of it. Revision 0 is the newest."""
    patches = {}
    for name, minimum in minimums.items():
        wanted, offered = _numbers(minimum), _offered(name, ref, revision)
        if offered and wanted[:2] == offered[0][:2] and wanted > offered[0]:
            patches[name] = minimum
    return patches


def unusable_minimums(ref: str, revision: int, minimums: Mapping[str, str]) -> Iterator[tuple[str, str]]:
    """Yield the name of each minimum that belongs to another minor version, and a message.

    A minor version that the cluster may have had before is accepted, so that an entry stays valid through upgrades.
    """
    for name, minimum in minimums.items():
        minors = [version[:2] for version in _offered(name, ref, revision)]
        if minors and _numbers(minimum)[:2] not in minors:
            series = ".".join(map(str, minors[0]))
            yield name, f"{minimum} is no patch of {name} {series}, which the recipe of {ref} has: name a release {series}.Z, or remove it"


def versions_text(versions: Mapping[str, str]) -> str:
    """Return a text such as `containerd 2.3.9 and runc 1.5.4`."""
    return " and ".join(f"{name} {version}" for name, version in sorted(versions.items()))


def _offered(name: str, ref: str, revision: int) -> list[tuple[int, ...]]:
    """Return the version that this recipe has for this Kubernetes, and then those for older ones and of earlier recipes."""
    entries = (entry for entry in kubernetes_files(revision) if entry["name"] == name)
    return [_numbers(entry["version"]) for entry in entries if _numbers(entry.get("from", "")) <= _numbers(ref)]


def _numbers(text: str) -> tuple[int, ...]:
    return tuple(map(int, re.findall("[0-9]+", text)))
