"""The application image `conformance`: stand-ins for the container images of Kubernetes' conformance tests.

The lab does not use the public registry that has the originals. The stand-ins are built from the same sources if these are
part of Kubernetes, otherwise from Debian's packages. The cluster's registry serves them under the original names.
"""

import subprocess
from collections.abc import Callable, Iterator
from pathlib import Path

from sealab.containers import COMPRESSION
from sealab.debian import installed, versions, with_libraries
from sealab.gobuild import binary, build_key, module_folder, recipe_of
from sealab.oci import Blobs, Entry, Layer, Settings, image, layer, tree, write_registry

_SHELL = ("busybox-static", "bash-static")
_TOOLS = {
    "bind9-dnsutils": "usr/bin/dig",
    "curl": "usr/bin/curl",
    "iproute2": "bin/ss",
    "libc-bin": "usr/bin/getent",
    "netcat-openbsd": "bin/nc.openbsd",
}
"""Debian package -> program that the tests use, and that busybox lacks or has with fewer options."""

_ENV = {"PATH": "/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin"}
_HTDOCS = "usr/local/apache2/htdocs"

_Part = Callable[[str], Iterator[Entry]]
"""Yields files of an image, for a version of Kubernetes."""


def inputs(version: str) -> list[str]:
    """Returns the image's inputs: build keys and package versions."""
    packages = versions(tuple(sorted((*_SHELL, *_TOOLS))))
    return [build_key(recipe_of(["agnhost"], version)), build_key(recipe_of(["etcd"])), str(sorted(packages.items()))]


def layers(blobs: Blobs, scratch: Path, version: str) -> list[Layer]:
    """Packs a registry tree with a stand-in for each image that this version's tests name and `_STAND_INS` knows."""
    listed = subprocess.run([binary("e2e.test", version), "--list-images"], check=True, capture_output=True, text=True).stdout
    names = [line.partition("/")[2].rsplit(":", 1) for line in listed.split()]
    packed: dict[_Part, Layer] = {}
    images = []
    for repository, tag in names:
        if repository in _STAND_INS:
            parts, settings = _STAND_INS[repository]
            for part in parts:
                packed[part] = packed.get(part) or layer(blobs, part(version), COMPRESSION)
            images.append((repository, tag, image(blobs, [packed[part] for part in parts], settings)))
    registry = scratch / "registry"
    write_registry(blobs, images, registry)
    return [layer(blobs, tree(registry, "registry", keep_modes=False), "none")]


def settings() -> Settings:
    """Returns the image's labels. It has no command, because the cluster's registry only has to serve its content."""
    return Settings(labels={"sealos.io.type": "application", "sealos.io.version": "v1beta1"})


def _sources(version: str) -> Path:
    return module_folder(recipe_of(["agnhost"], version).module, "k8s.io/kubernetes") / "test" / "images"


def _shell(_version: str) -> Iterator[Entry]:
    """Yields busybox with a link for each of its commands, bash as the shell, and the files of a plain root folder."""
    programs = installed(_SHELL) / "bin"
    busybox = programs / "busybox"
    yield from (Entry(name, link=f"usr/{name}") for name in ("bin", "lib", "lib64", "sbin"))
    for command in subprocess.run([busybox, "--list"], check=True, capture_output=True, text=True).stdout.split():
        yield Entry(f"usr/bin/{command}", link="busybox")
    yield Entry("usr/bin/busybox", source=busybox, mode=0o755)
    # Debian's other shells drop variables whose names have dashes or dots.
    yield Entry("usr/bin/bash", source=programs / "bash-static", mode=0o755)
    yield Entry("usr/bin/sh", link="bash")
    yield Entry("tmp", mode=0o1777)
    yield Entry("etc/nsswitch.conf", content=b"hosts: files dns\n")
    # A test wants the user and the group that the original agnhost defines.
    yield Entry("etc/passwd", content=b"root:x:0:0::/root:/bin/sh\nuser-defined-in-image:x:1000:1000::/:/bin/sh\n")
    yield Entry("etc/group", content=b"root:x:0:\nuser-defined-in-image:x:1000:\ngroup-defined-in-image:x:50000:user-defined-in-image\n")


def _tools(_version: str) -> Iterator[Entry]:
    yield from with_libraries(installed(tuple(_TOOLS)), _TOOLS.values())
    yield Entry("usr/bin/nc", link="nc.openbsd")


def _agnhost(version: str) -> Iterator[Entry]:
    yield Entry("agnhost", source=binary("agnhost", version), mode=0o755)
    yield Entry("agnhost-2", link="agnhost")
    yield Entry("uploads", mode=0o755)
    yield from (Entry(name, source=_sources(version) / "agnhost" / "porter" / name) for name in ("localhost.crt", "localhost.key"))


def _nautilus(version: str) -> Iterator[Entry]:
    yield from tree(_sources(version) / "nautilus" / "html", keep_modes=False)


def _kitten(version: str) -> Iterator[Entry]:
    yield from tree(_sources(version) / "kitten" / "html", keep_modes=False)
    # A test of image volumes looks for a file of the original's base image.
    yield Entry("etc/os-release", content=b'NAME="Alpine Linux"\n')


def _page(_version: str) -> Iterator[Entry]:
    # The tests of StatefulSets move this file away to make a probe fail.
    yield Entry(f"{_HTDOCS}/index.html", content=b"<html><body><h1>It works!</h1></body></html>\n")


def _nonewprivs(version: str) -> Iterator[Entry]:
    yield Entry("usr/local/bin/nnp", source=binary("nonewprivs", version), mode=0o6755)


def _sample_apiserver(version: str) -> Iterator[Entry]:
    yield Entry("sample-apiserver", source=binary("sample-apiserver", version), mode=0o755)


def _etcd(_version: str) -> Iterator[Entry]:
    yield Entry("usr/local/bin/etcd", source=binary("etcd"), mode=0o755)


_WEB_SERVER = ((_shell, _page), Settings(env=_ENV, cmd=("httpd", "-f", "-p", "80", "-h", f"/{_HTDOCS}")))

_DNS_TOOLS = ((_shell, _tools), Settings(env=_ENV, cmd=("bash",)))

_STAND_INS: dict[str, tuple[tuple[_Part, ...], Settings]] = {
    "e2e-test-images/agnhost": ((_shell, _tools, _agnhost), Settings(env=_ENV, entrypoint=("/agnhost",), cmd=("pause",))),
    "e2e-test-images/busybox": ((_shell,), Settings(env=_ENV, cmd=("sh",))),
    "e2e-test-images/glibc-dns-testing": _DNS_TOOLS,
    "e2e-test-images/httpd": _WEB_SERVER,
    "e2e-test-images/jessie-dnsutils": _DNS_TOOLS,
    "e2e-test-images/kitten": ((_kitten,), Settings()),
    "e2e-test-images/nautilus": ((_shell, _agnhost, _nautilus), Settings(env=_ENV, entrypoint=("/agnhost",), cmd=("test-webserver",))),
    "e2e-test-images/nginx": _WEB_SERVER,
    "e2e-test-images/nonewprivs": ((_shell, _nonewprivs), Settings(env=_ENV, cmd=("nnp",))),
    "e2e-test-images/sample-apiserver": ((_sample_apiserver,), Settings(entrypoint=("/sample-apiserver",))),
    "etcd": ((_etcd,), Settings(env=_ENV)),
}
"""Repository -> layers and settings."""
