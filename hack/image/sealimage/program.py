"""The command line as a program for Linux that brings its own Python: Debian's packages, the locked wheels, and bytecode for all of it."""

import os
import platform
import re
import shutil
import subprocess
from collections.abc import Iterator
from pathlib import Path

from sealab import debian_python
from sealab.errors import LabError
from sealab.oci import Entry, tree
from sealab.wheels import pinned
from sealcluster.images.operator import layers
from sealcluster.images.operator.package import read_package
from sealimage.wheels import ROOT

SITE = "usr/local/lib/python3.11/dist-packages"
"""Folder in which Debian's Python looks for packages that are not Debian's."""

_LAUNCHER = """\
#!/bin/sh
# Runs SealCluster with the Python and the libraries of this folder. It needs nothing else of this machine but Linux.
here=$(dirname "$(readlink -f "$0")")
libraries=$here/usr/lib/{machine}-linux-gnu
for file in "$SSL_CERT_FILE" /etc/ssl/certs/ca-certificates.crt /etc/pki/tls/certs/ca-bundle.crt "$here/etc/ssl/certs/ca-certificates.crt"; do
    [ -f "$file" ] && break
done
export SSL_CERT_FILE="$file"
exec "$libraries"/ld-linux-* --library-path "$libraries" "$here/usr/bin/python3.11" -I -B "$here/usr/local/bin/$(basename "$0")" "$@"
"""


def write(root: Path, architecture: str, compiler: Path) -> None:
    """Writes the program's files into a new folder. `compiler`: that folder for amd64, whose Python compiles the bytecode."""
    if platform.machine() != "x86_64" or os.geteuid() != 0:
        raise LabError("building the programs: it needs root (for apt) on an x86_64 machine (for their own Python, which compiles)")
    root.mkdir()
    debian_python.write(root, architecture)
    for entries in (layers.wheel_entries(pinned(architecture)), layers.own_entries(read_package())):
        for path, data, mode in entries:
            target = root / path.replace(layers.SITE, SITE, 1)
            target.parent.mkdir(parents=True, exist_ok=True)
            target.write_bytes(data or b"")
            target.chmod(mode)
    for folder in ("usr/lib/python3.11", SITE):
        _compile(compiler, root, folder)
    check_libraries(root)


def packed_entries(root: Path, architecture: str, folder: str) -> Iterator[Entry]:
    """Yields the files that `write` has written, with the commands. Links become files, because kubectl's plugin manager refuses links."""
    launcher = _LAUNCHER.format(machine=debian_python.ARCHITECTURES[architecture]).encode()
    for name in ("sealcluster", "kubectl-seal"):
        yield Entry(f"{folder}/{name}", content=launcher, mode=0o755)
    yield Entry(f"{folder}/LICENSE", source=ROOT / "LICENSE")
    for part in ("usr/bin", "usr/lib", "usr/local", "usr/share", "etc/ssl/certs"):
        for entry in tree(root / part, f"{folder}/{part}", keep_modes=False):
            if entry.link is None:
                yield entry
            elif part == "usr/lib" and "/" not in entry.link:  # libraries under the names by which programs load them
                place = root / part / Path(entry.path).relative_to(f"{folder}/{part}").parent
                yield Entry(entry.path, source=place / entry.link)


def check_libraries(root: Path) -> None:
    """Checks that a root folder contains every library that its files load. Raises LabError with the missing one."""
    files = [path for path in sorted(root.rglob("*")) if path.is_file() and not path.is_symlink()]
    present = {path.name for path in root.rglob("*.so*")}
    for path in files:
        with path.open("rb") as file:
            if file.read(4) != b"\x7fELF":
                continue
        listed = subprocess.run(["readelf", "--wide", "--dynamic", path], check=True, capture_output=True, text=True).stdout
        for name in re.findall(r"\(NEEDED\) .*\[(.+)\]", listed):
            if name not in present:
                raise LabError(
                    f"building the programs: /{path.relative_to(root)} loads {name}, which is missing; "
                    "add the package of the library or leave the file out"
                )


def python(root: Path, architecture: str) -> list[str]:
    """Returns the command that runs the Python of a root folder."""
    libraries = root / f"usr/lib/{debian_python.ARCHITECTURES[architecture]}-linux-gnu"
    (loader,) = libraries.glob("ld-linux-*")
    return [str(loader), "--library-path", str(libraries), str(root / "usr/bin/python3.11")]


def _compile(compiler: Path, root: Path, folder: str) -> None:
    """Compiles bytecode with the program's own Python, so that every command starts quickly.

    Bytecode is the same for all architectures, so the Python for amd64 compiles each source once, and the other programs copy the result.
    Python never checks the bytecode against its source, because both are in one archive. -B prevents bytecode with times for the modules that
    the compiler itself imports. Without -I, Python honours PYTHONHASHSEED, which keeps the order of sets stable.
    """
    sources = []
    for source in sorted((root / folder).rglob("*.py")):
        known = compiler / source.relative_to(root)
        if root != compiler and known.is_file() and known.read_bytes() == source.read_bytes():
            source.with_name("__pycache__").mkdir(exist_ok=True)
            shutil.copyfile(_bytecode(known), _bytecode(source))
        else:
            sources.append(f"{source}\n")
    command = [*python(compiler, "amd64"), "-B", "-S", "-m", "compileall", "-q", "--invalidation-mode", "unchecked-hash"]
    done = subprocess.run(
        [*command, "-s", root, "-p", "/", "-i", "-"],
        input="".join(sources),
        env={"PATH": os.environ["PATH"], "PYTHONHASHSEED": "0", "PYTHONUTF8": "1"},
        capture_output=True,
        text=True,
        check=False,
    )
    if done.returncode:
        raise LabError(f"compiling {folder}: {(done.stdout + done.stderr).strip()[-800:]}")


def _bytecode(source: Path) -> Path:
    return source.with_name("__pycache__") / f"{source.stem}.cpython-311.pyc"
