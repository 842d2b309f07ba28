"""Fetches files of Debian packages for container and cluster images, without installing them on this host."""

import hashlib
import os
import re
import shutil
import subprocess
import tempfile
from collections.abc import Callable, Iterable, Iterator, Sequence
from functools import cache, partial
from pathlib import Path

from sealab.command import progress
from sealab.errors import LabError
from sealab.oci import Entry
from sealab.paths import CACHE, locked
from sealab.requirements import APT_UPDATE, install, run_apt

_SUITE = "bookworm"

_TOOLS = {"mmdebstrap": "mmdebstrap", "zstd": "zstd", "gzip": "gzip", "gcc": "gcc", "dpkg-deb": "dpkg"}
"""Commands for building images, and the Debian package of each."""

LOADER = "lib64/ld-linux-x86-64.so.2"
"""The dynamic loader, relative to a root folder."""

_USR_LINKS = ("bin", "lib", "lib64", "sbin")
"""Debian merged these folders into /usr. Images keep the links."""


def require_tools() -> None:
    """Installs the tools for building images on this host. Raises LabError with their names if that is impossible."""
    missing = {package for tool, package in _TOOLS.items() if shutil.which(tool) is None}
    if missing:
        install(sorted({*missing, "libc6-dev"} if "gcc" in missing else missing), progress)


@cache
def versions(packages: tuple[str, ...]) -> dict[str, str]:
    """Returns the version of each package that apt would install. Cache keys of images contain these versions."""
    found = _policy(packages)
    if len(found) < len(packages):
        progress("updating the lists of Debian packages")
        run_apt(APT_UPDATE, progress)
        found = _policy(packages)
    if missing := set(packages) - set(found):
        raise LabError(f"looking up Debian packages: apt knows no {', '.join(sorted(missing))}; the lab needs Debian 12's")
    return found


def unpacked(packages: Sequence[str]) -> Path:
    """Returns a folder with the files of exactly these packages, without their dependencies."""
    return _cached("unpacked", packages, _unpack)


def installed(packages: Sequence[str]) -> Path:
    """Returns a folder with the files of these packages and all their dependencies. No maintainer script runs."""
    return _cached("installed", packages, _extract)


def repository(packages: Sequence[str]) -> Path:
    """Returns a flat repository for apt with exactly these packages. It is not signed."""
    return _cached("repository", packages, _index)


def foreign(packages: Sequence[str], arch: str) -> Path:
    """Returns the same as `installed` for another architecture, in the versions that Debian has on first use."""
    return _cached(arch, packages, partial(_extract, arch=arch))


def containerd_17(arch: str = "amd64") -> Path:
    """Returns the folder with containerd 1.7, its shim and ctr. They are Debian 13's, and also run with Debian 12's C library."""
    return _cached(f"upstream-paths-{arch}", ["containerd"], lambda _, target: _copy_containerd(target, arch))


def crun_repository() -> Path:
    """Returns a repository with Debian 13's crun, packed for Debian 12, whose own crun is too old for containerd 2."""
    return _cached("repacked", ["crun"], lambda _, target: _repack_crun(target))


def with_libraries(root: Path, programs: Iterable[str]) -> Iterator[Entry]:
    """Yields layer entries for programs of an `installed` folder and for the libraries that they load."""
    wanted: set[Path] = {root / LOADER}
    for program in programs:
        # The loader itself lists the libraries that a program would load inside that root.
        listed = subprocess.run(["chroot", root, f"/{LOADER}", "--list", f"/{program}"], check=True, capture_output=True, text=True).stdout
        wanted |= {root / program, *(root / name.lstrip("/") for name in re.findall(r"(/\S+) \(0x", listed))}
    yield from (Entry(name, link=f"usr/{name}") for name in _USR_LINKS)
    for path in sorted(wanted):
        place = Path("usr") / path.relative_to(root) if path.relative_to(root).parts[0] != "usr" else path.relative_to(root)
        yield Entry(str(place), source=path.resolve(), mode=0o755)


def libc() -> Iterator[Entry]:
    """Yields layer entries for the loader and for the parts of the C library that dynamically linked Go programs load."""
    folder = unpacked(["libc6"]) / "lib/x86_64-linux-gnu"
    yield from (Entry(name, link=f"usr/{name}") for name in ("lib", "lib64"))
    yield Entry(f"usr/{LOADER}", source=folder / Path(LOADER).name, mode=0o755)
    for name in ("libc.so.6", "libdl.so.2", "libpthread.so.0", "libresolv.so.2"):
        yield Entry(f"usr/lib/x86_64-linux-gnu/{name}", source=folder / name, mode=0o755)


def _policy(packages: Sequence[str]) -> dict[str, str]:
    shown = subprocess.run(
        ["apt-cache", "policy", *packages], check=True, capture_output=True, text=True, env={**os.environ, "LC_ALL": "C"}
    ).stdout
    return dict(re.findall(r"^(\S+):\n  Installed: .*\n  Candidate: ([^(\s]+)$", shown, re.MULTILINE))


def _cached(kind: str, packages: Sequence[str], make: Callable[[dict[str, str], Path], None]) -> Path:
    pinned = versions(tuple(sorted(packages)))
    key = hashlib.sha256(f"{kind} {_SUITE} {sorted(pinned.items())}".encode()).hexdigest()[:16]
    folder = CACHE / "debs" / f"{kind}-{packages[0]}-{key}"
    with locked(CACHE / "debs" / f"{folder.name}.lock"):
        if not folder.exists():
            require_tools()
            progress(f"fetching Debian's {', '.join(packages)}")
            with tempfile.TemporaryDirectory(dir=folder.parent, prefix=".new-") as scratch:
                Path(scratch).chmod(0o755)
                target = Path(scratch) / "root"
                make(pinned, target)
                target.rename(folder)
    return folder


def _unpack(pinned: dict[str, str], target: Path) -> None:
    with tempfile.TemporaryDirectory(dir=target.parent) as downloads:
        # apt downloads as its own user where possible.
        shutil.chown(downloads, "_apt")
        names = [f"{name}={version}" for name, version in pinned.items()]
        _run(["apt-get", "-qq", "download", *names], cwd=Path(downloads))
        for deb in sorted(Path(downloads).glob("*.deb")):
            _run(["dpkg-deb", "-x", str(deb), str(target)])


def _index(pinned: dict[str, str], target: Path) -> None:
    target.mkdir()
    shutil.chown(target, "_apt")
    _run(["apt-get", "-qq", "download", *(f"{name}={version}" for name, version in pinned.items())], cwd=target)
    _write_index(target)


def _of_debian_13(package: str, arch: str) -> Path:
    return _cached(f"trixie-{arch}", [package], partial(_extract, suite="trixie", arch=arch))


def _copy_containerd(target: Path, arch: str) -> None:
    """Copies Debian 13's containerd, and gives it upstream's default folder for CNI plugins back. Both paths have the same length."""
    shutil.copytree(_of_debian_13("containerd", arch) / "usr/bin", target, symlinks=True)
    program = target / "containerd"
    program.write_bytes(program.read_bytes().replace(b"/usr/lib/cni", b"/opt/cni/bin"))


def _repack_crun(target: Path) -> None:
    """Writes a repository with one package, in which crun has the newer C library that it needs."""
    tree, libraries = target.with_name("package"), "/opt/crun/lib/x86_64-linux-gnu"
    shutil.copytree(_of_debian_13("crun", "amd64") / "usr", tree / "opt/crun", symlinks=True)
    files = {
        "DEBIAN/control": "Package: crun\nVersion: 13\nArchitecture: amd64\nMaintainer: sealab\nDescription: Debian 13's crun\n",
        "usr/bin/crun": f'#!/bin/sh\nexec {libraries}/{Path(LOADER).name} --library-path {libraries} /opt/crun/bin/crun "$@"\n',
    }
    for name, text in files.items():
        (tree / name).parent.mkdir(parents=True)
        (tree / name).write_text(text)
        (tree / name).chmod(0o755)
    target.mkdir()
    _run(["dpkg-deb", "--build", "-Znone", str(tree), str(target)])
    _write_index(target)


def _write_index(target: Path) -> None:
    entries = []
    for deb in sorted(target.glob("*.deb")):
        fields = subprocess.run(["dpkg-deb", "-f", deb], check=True, capture_output=True, text=True).stdout
        content = deb.read_bytes()
        entries.append(f"{fields}Filename: ./{deb.name}\nSize: {len(content)}\nSHA256: {hashlib.sha256(content).hexdigest()}\n")
    (target / "Packages").write_text("\n".join(entries))


def _extract(pinned: dict[str, str], target: Path, *, suite: str = _SUITE, arch: str = "") -> None:
    command = [
        "mmdebstrap",
        "--quiet",
        "--variant=extract",
        *([f"--architectures={arch}"] if arch else []),
        f"--include={','.join(pinned)}",
        *_proxy_options(),
        suite,
        str(target),
    ]
    if mirror := os.environ.get("SEALAB_MIRROR"):
        command.append(mirror)
    _run(command)


def _proxy_options() -> list[str]:
    """Returns mmdebstrap options for the proxy of the host's apt, because mmdebstrap does not read apt's configuration."""
    shown = subprocess.run(["apt-config", "dump", "Acquire::http::Proxy"], check=True, capture_output=True, text=True).stdout
    return [f"--aptopt={line}" for line in shown.splitlines() if not line.endswith('"";')]


def _run(command: list[str], cwd: Path | None = None) -> None:
    done = subprocess.run(command, check=False, capture_output=True, text=True, cwd=cwd)
    if done.returncode != 0:
        tail = " | ".join(done.stderr.strip().splitlines()[-3:])
        raise LabError(f"fetching Debian packages: {command[0]} exited {done.returncode}: {tail}")
