"""`sealab bmc`: gives machines a BMC."""

import argparse

from sealab.bmc import serve
from sealab.machines import Lab


def register(commands: "argparse._SubParsersAction[argparse.ArgumentParser]") -> None:
    """Adds the sub-command."""
    parser = commands.add_parser("bmc", help="serve a Redfish BMC for each machine on the lab's bridge, until `down`")
    parser.add_argument("name", help="name of the lab")
    parser.add_argument("machines", nargs="*", metavar="machine", help="default: all")
    parser.set_defaults(run=_bmc)


def _bmc(options: argparse.Namespace) -> int:
    lab = Lab.load(options.name)
    for name, bmc in serve(lab, options.machines or lab.machines).items():
        login = f"user {bmc.username}, password in {bmc.folder / 'password'}"
        print(f"{name}: https://{bmc.address}:{bmc.port}, {login}, fingerprint {bmc.fingerprint}")
    return 0
