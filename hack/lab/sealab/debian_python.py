"""A root folder with Python, its libraries and the CA certificates, from Debian's packages."""

import os
import re
import shutil
import subprocess
from collections.abc import Iterator
from contextlib import contextmanager
from fnmatch import fnmatch
from pathlib import Path

from sealab.debian import unpacked, versions

ARCHITECTURES = {"amd64": "x86_64", "arm64": "aarch64"}
"""Debian's and OCI's name of each architecture, and the kernel's, which wheels and folders of libraries have."""

PACKAGES = (
    "python3.11-minimal",
    "libpython3.11-minimal",
    "libpython3.11-stdlib",
    "base-files",
    "ca-certificates",
    "libbz2-1.0",
    "libc6",
    "libcrypt1",
    "libexpat1",
    "libffi8",
    "libgcc-s1",
    "liblzma5",
    "libssl3",
    "libstdc++6",
    "libuuid1",
    "zlib1g",
)
"""Exactly these packages: no shell, no package manager, no recommended packages."""

USER = 65532
"""User and group that the operator runs as."""

_LEFT_OUT = (
    "usr/lib/*-linux-gnu/gconv/*",  # character sets that are not UTF-8
    "usr/lib/*-linux-gnu/perl-base/*",
    "usr/share/doc/*/examples/*",
    "usr/lib/python3.11/lib2to3/*",  # rewrites Python 2
    "usr/lib/python3.11/pydoc_data/*",  # help texts
    "usr/lib/python3.11/curses/*",
    "usr/lib/python3.11/sqlite3/*",
    "usr/lib/python3.11/dbm/*",
    "usr/lib/python3.11/lib-dynload/_curses*",  # their libraries are not in the image
    "usr/lib/python3.11/lib-dynload/_dbm*",
    "usr/lib/python3.11/lib-dynload/_sqlite3*",
    "usr/lib/python3.11/lib-dynload/nis*",
    "usr/lib/python3.11/lib-dynload/readline*",
    "usr/lib/python3.11/lib-dynload/_test*",
    "usr/lib/python3.11/lib-dynload/xx*",
)
_WANTED = (
    "usr/bin/python3.11",
    "usr/lib/os-release",
    "usr/lib/python3.11/*",
    "usr/lib/*-linux-gnu/*",
    "usr/lib/ld-linux-*",
    "usr/lib64/*",
    "usr/share/doc/*/copyright",
)
_MERGED = ("bin", "lib", "lib64", "sbin")
"""Folders that Debian moved to /usr. Some packages still use the old paths."""
_CONTROL = ("Package", "Source", "Version", "Architecture", "Maintainer", "Homepage")


def write(root: Path, architecture: str) -> None:
    """Writes the files into an empty folder."""
    with _both_architectures():
        source = unpacked(_names(architecture))
        entries = [*packages(architecture)]
    for path, name in _files(source):
        target = root / name
        target.parent.mkdir(parents=True, exist_ok=True)
        if path.is_symlink():
            target.symlink_to(path.readlink())
        else:
            shutil.copyfile(path, target)
            target.chmod(0o755 if path.stat().st_mode & 0o111 else 0o644)
    for name in _MERGED:
        (root / "usr" / name).mkdir(exist_ok=True)
        (root / name).symlink_to(f"usr/{name}")
    (root / "usr/bin/python3").symlink_to("python3.11")
    _certificates(source, root)
    _identity(root)
    for name, entry in entries:
        _write(root / "var/lib/dpkg/status.d" / name, entry)


def packages(architecture: str) -> Iterator[tuple[str, str]]:
    """Yields (name, control entry) of every package, in the format that image scanners read."""
    wanted = [f"{name}={version}" for name, version in sorted(versions(tuple(sorted(_names(architecture)))).items())]
    shown = subprocess.run(["apt-cache", "show", *wanted], check=True, capture_output=True, text=True).stdout
    for entry in shown.strip().split("\n\n"):
        fields = dict(re.findall(r"^([A-Za-z-]+): (.*)$", entry, re.MULTILINE))
        lines = [f"{field}: {fields[field]}" for field in _CONTROL if field in fields]
        yield fields["Package"], "\n".join([lines[0], "Status: install ok installed", *lines[1:]]) + "\n"


def _names(architecture: str) -> tuple[str, ...]:
    """Returns the packages as apt names them on this host."""
    plain = architecture == "amd64"
    return tuple(name if plain or name == "ca-certificates" else f"{name}:{architecture}" for name in PACKAGES)  # certificates have none


@contextmanager
def _both_architectures() -> Iterator[None]:
    """Makes apt know the packages of both architectures, without a change of this host's own configuration."""
    before = os.environ.get("APT_CONFIG")
    os.environ["APT_CONFIG"] = str(Path(__file__).with_name("apt.conf"))
    try:
        yield
    finally:
        del os.environ["APT_CONFIG"]
        if before is not None:
            os.environ["APT_CONFIG"] = before


def _files(source: Path) -> Iterator[tuple[Path, str]]:
    """Yields files and links for the image, with their paths in it."""
    for path in sorted(source.rglob("*")):
        if path.is_dir() and not path.is_symlink():
            continue
        name = path.relative_to(source)
        if name.parts[0] in _MERGED:
            name = Path("usr") / name
        if any(fnmatch(str(name), p) for p in _WANTED) and not any(fnmatch(str(name), p) for p in _LEFT_OUT):
            yield path, str(name)


def _certificates(source: Path, root: Path) -> None:
    """Writes the same bundle as Debian's own tool, to the path that OpenSSL reads."""
    authorities = sorted((source / "usr/share/ca-certificates").rglob("*.crt"))
    _write(root / "etc/ssl/certs/ca-certificates.crt", "".join(path.read_text().rstrip() + "\n" for path in authorities))
    (root / "usr/lib/ssl").mkdir(parents=True)
    (root / "usr/lib/ssl/cert.pem").symlink_to("/etc/ssl/certs/ca-certificates.crt")


def _identity(root: Path) -> None:
    _write(
        root / "etc/passwd",
        f"root:x:0:0:root:/:/usr/sbin/nologin\nsealcluster:x:{USER}:{USER}:sealcluster:/var/lib/sealcluster:/usr/sbin/nologin\n",
    )
    _write(root / "etc/group", f"root:x:0:\nsealcluster:x:{USER}:\n")
    _write(root / "etc/nsswitch.conf", "passwd: files\ngroup: files\nhosts: files dns\n")
    (root / "etc/os-release").symlink_to("../usr/lib/os-release")
    for folder in ("tmp", "var/lib/sealcluster", "proc", "sys", "dev", "run"):
        (root / folder).mkdir(parents=True, exist_ok=True)


def _write(path: Path, text: str) -> None:
    path.parent.mkdir(parents=True, exist_ok=True)
    path.write_text(text)
