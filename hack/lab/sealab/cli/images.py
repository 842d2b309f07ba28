"""`sealab images` builds cluster images. `sealab registry` and `sealab mirror` serve on a lab's bridge."""

import argparse
import fnmatch
from collections.abc import Iterator

from sealab import mirror
from sealab.clusterimage import ClusterImage, build, known
from sealab.machines import Lab
from sealab.registry import PORT, serve
from sealab.versions import KUBERNETES

_DEFAULT = ["kubernetes", "lab-cni", "hello"]


def register(commands: "argparse._SubParsersAction[argparse.ArgumentParser]") -> None:
    """Adds the sub-commands."""
    names = f"NAME[:VERSION] or a pattern for several, of {', '.join(known())} (default: {' '.join(_DEFAULT)})"
    images = commands.add_parser("images", help="build cluster images", description="Build cluster images, and print their paths.")
    images.add_argument("names", nargs="*", metavar="IMAGE", help=names)
    images.set_defaults(run=_images)

    registry = commands.add_parser(
        "registry",
        help="serve cluster images on a lab's bridge",
        description="Start a registry on the lab's bridge. It runs until `sealab down`.",
    )
    registry.add_argument("names", nargs="*", metavar="IMAGE", help=names)
    registry.add_argument("--name", default="lab", help="name of the lab (default: lab)")
    registry.add_argument("--port", type=int, default=PORT, help=f"port of the registry (default: {PORT})")
    registry.set_defaults(run=_registry)

    sources = commands.add_parser(
        "mirror",
        help="serve the sources of the built-in images on a lab's bridge",
        description="Start a mirror on the lab's bridge, and print its URL. It runs until `sealab down`.",
    )
    sources.add_argument("versions", nargs="*", metavar="VERSION", help=f"of Kubernetes (default: {KUBERNETES})")
    sources.add_argument("--name", default="lab", help="name of the lab (default: lab)")
    sources.add_argument("--port", type=int, default=mirror.PORT, help=f"port of the mirror (default: {mirror.PORT})")
    sources.set_defaults(run=_mirror)


def _build(names: list[str]) -> Iterator[ClusterImage]:
    for name in names or _DEFAULT:
        for reference in fnmatch.filter(known(), name) or [name]:
            yield build(*reference.partition(":")[::2])


def _images(options: argparse.Namespace) -> int:
    for built in _build(options.names):
        print(f"{built.ref}  {built.digest}\n  layout  {built.layout}\n  archive {built.archive}")
    return 0


def _mirror(options: argparse.Namespace) -> int:
    lab = Lab.load(options.name)
    refs = [*(f"kubernetes:{version}" for version in options.versions or [KUBERNETES]), mirror.FLANNEL]
    print(mirror.serve(lab.name, lab.bridge_address, refs, options.port).url)
    return 0


def _registry(options: argparse.Namespace) -> int:
    lab = Lab.load(options.name)
    images = list(_build(options.names))
    registry = serve(lab.name, lab.bridge_address, [image.ref for image in images], options.port)
    for image in images:
        print(registry.ref(image.ref))
    return 0
