"""`python -m sealimage build` writes the operator's image to build/. `lock` writes the lock of wheels."""

import argparse
import sys
from pathlib import Path

from sealab.errors import LabError
from sealab.wheels import LOCK
from sealimage import wheels
from sealimage.artifacts import Key, Registry
from sealimage.build import build
from sealimage.release import release


def main() -> int:
    parser = argparse.ArgumentParser(prog="sealimage", description=__doc__)
    commands = parser.add_subparsers(dest="command", required=True)
    make = commands.add_parser("build", help="build the image as an OCI layout and an oci-archive")
    make.add_argument("--output", type=Path, default=wheels.ROOT / "build")
    commands.add_parser("lock", help="pin the wheels that go into the image")
    all_of_it = commands.add_parser("release", help="make everything that people install, and push it")
    all_of_it.add_argument("--output", type=Path, default=wheels.ROOT / "build/release")
    all_of_it.add_argument("--registry", default="", help="host:port/path, or http://host:port/path for a registry without TLS")
    all_of_it.add_argument("--key", type=Path, help="EC key in PEM format that signs the release")
    options = parser.parse_args()
    try:
        if options.command == "lock":
            LOCK.write_text(wheels.lock())
        elif options.command == "release":
            registry = Registry.parse(options.registry) if options.registry else None
            pushed = release(options.output, registry, Key(options.key) if options.key else None)
            print((options.output / "SHA256SUMS").read_text(), end="")
            print(*(f"pushed {reference}" for reference in pushed), sep="\n", end="\n" if pushed else "")
        else:
            built = build(options.output)
            print(f"{built.ref} {built.digest}")
            sizes = " and ".join(f"{built.packed(name) / 1e6:.1f} MB for {name}" for name in built.manifests)
            print(f"{sizes}: {built.archive}")
    except LabError as error:
        print(f"sealimage: {error}", file=sys.stderr)
        return 1
    return 0


if __name__ == "__main__":
    sys.exit(main())
