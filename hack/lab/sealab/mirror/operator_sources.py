"""The sources of the operator's image: the real wheels at PyPI's addresses, and a stand-in for Docker's official Python image.

The stand-in is Debian's Python in the official image's layout. Like that, it has a shell and pip, no bytecode, and no user for the operator.
"""

import tempfile
from collections.abc import Iterator
from dataclasses import replace
from pathlib import Path

from sealab import debian_python, wheels
from sealab.containers import Packer
from sealab.mirror.images import _publish as publish
from sealab.oci import Entry, Image, Settings, tree

NAME = "sealcluster"
_PYTHON = "3.11.17"
_LIBRARY = "usr/local/lib/python3.11"
_ENV = {"PATH": "/usr/local/bin:/usr/local/sbin:/usr/sbin:/usr/bin:/sbin:/bin", "LANG": "C.UTF-8", "PYTHON_VERSION": _PYTHON}
_TOOLS = ("usr/bin/sh", "usr/bin/apt-get", "usr/bin/dpkg", "usr/sbin/ldconfig", "usr/local/bin/pip3", "usr/local/bin/pip3.11")
"""Programs of the official image. The stand-in has only their names."""
_OF_THE_OPERATOR = ("etc/passwd", "etc/group", "var/lib/sealcluster", "var/lib/dpkg/status.d", "usr/bin/python3")


def inputs() -> list[str]:
    """Returns texts that change whenever the content does."""
    return [wheels.requirements(), Path(__file__).read_text(), Path(debian_python.__file__).read_text()]


def write(folder: Path) -> None:
    """Writes the Python image and the wheels, for both architectures."""
    publish(folder, "docker.io/library/python", f"{_PYTHON}-slim-bookworm", _python, ["arm64"])
    wheels.publish(folder)


def _python(packer: Packer) -> Image:
    with tempfile.TemporaryDirectory(dir=packer.blobs.root.parent) as scratch:
        root = Path(scratch)
        debian_python.write(root, packer.arch or "amd64")
        entries = [_moved(entry) for entry in tree(root, keep_modes=False) if not _is_below(entry.path, *_OF_THE_OPERATOR)]
        entries += _additions(root)
        system = [entry for entry in entries if not _is_below(entry.path, "usr/local")]
        python = [entry for entry in entries if _is_below(entry.path, "usr/local")]
        return packer.pack(Settings(cmd=("python3",), env=_ENV), system, python)


def _moved(entry: Entry) -> Entry:
    """Returns the entry with Python below /usr/local."""
    is_python = _is_below(entry.path, "usr/bin/python3.11", "usr/lib/python3.11")
    return replace(entry, path=entry.path.replace("usr/", "usr/local/", 1)) if is_python else entry


def _additions(root: Path) -> Iterator[Entry]:
    yield from (Entry(path, content=b"a stand-in\n", mode=0o755) for path in _TOOLS)
    yield Entry("etc/passwd", content=b"root:x:0:0:root:/root:/bin/bash\n")
    yield Entry("etc/group", content=b"root:x:0:\n")
    yield Entry("tmp", mode=0o1777)
    yield Entry("var/run", link="/run")
    packages = sorted((root / "var/lib/dpkg/status.d").iterdir())
    yield Entry("var/lib/dpkg/status", content=b"\n".join(path.read_bytes() for path in packages if "python" not in path.name))
    yield Entry("usr/local/bin/pip", link="pip3")
    yield Entry("usr/local/bin/python3", link="python3.11")
    yield Entry("usr/local/bin/python", link="python3")
    yield Entry(f"{_LIBRARY}/site-packages/pip-24.0.dist-info/METADATA", content=b"Name: pip\nVersion: 24.0\n")
    yield Entry(f"{_LIBRARY}/dist-packages", link="site-packages")  # Debian's Python looks only there


def _is_below(path: str, *parents: str) -> bool:
    return any(Path(path).is_relative_to(parent) for parent in parents)
