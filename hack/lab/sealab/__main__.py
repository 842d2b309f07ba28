"""Entry point of `python -m sealab`."""

import argparse
import sys

import sealab
from sealab.cli import baseline, bmc, faults, images, machines, plane
from sealab.errors import LabError


def main(argv: list[str] | None = None) -> int:
    """Runs one lab command. A LabError prints one line and returns exit code 1."""
    parser = argparse.ArgumentParser(prog="sealab", description=sealab.__doc__)
    commands = parser.add_subparsers(dest="command", required=True)
    for module in (machines, faults, bmc, images, plane, baseline):
        module.register(commands)
    options = parser.parse_args(argv)
    try:
        return int(options.run(options) or 0)
    except LabError as error:
        print(f"sealab: {error}", file=sys.stderr)
        return 1


if __name__ == "__main__":
    sys.exit(main())
