"""What to type instead of the commands and options that people guess, or know from sealos and kubectl."""

from __future__ import annotations

import re
from collections.abc import Sequence

from sealcluster.cli.input.pod_network import Network

_REMOVE = "take them out of spec.hosts with `sealcluster edit`"
_IMAGES = "see `sealcluster image --help`, or use an image tool such as skopeo"
_PASSWORD = "pass --password-file FILE or --ask-password; other users of this machine could read an argument"
_MAINTENANCE = "set `maintenance: true` in the host's entry with `sealcluster edit`"
_CERTIFICATES = (
    "`sealcluster status` shows when certificates expire, and `sealcluster retry` renews those that are due; "
    "for more names, add them to spec.certificates.extraSANs, then `sealcluster apply -f FILE`"
)
_NO_CONFIRMATION = "omit it: `run` needs no confirmation; to install missing packages without a question, pass --install-packages"
_UNINSTALL = "to clean all hosts, run `sealcluster delete NAME --reset`; to uninstall an add-on, set `mode: Remove` in its entry"

COMMANDS = {
    "add": "repeat `sealcluster run` with the new addresses in --masters or --nodes",
    "init": "run `sealcluster run IMAGE… --masters ADDRESSES`",
    "join": "repeat `sealcluster run` with the new addresses in --masters or --nodes",
    "reset": "run `sealcluster delete NAME --reset`",
    "scp": "put the file into an entry of spec.configs, or use scp",
    "create": "run `sealcluster run IMAGE… --masters ADDRESSES`, or `sealcluster apply -f FILE`",
    "get": "run `sealcluster list` or `sealcluster status NAME`",
    "describe": "run `sealcluster status NAME`",
    "login": "put the login into a Secret of type kubernetes.io/dockerconfigjson, and name it in spec.pullSecretRefs",
    "install": "run `sealcluster run IMAGE… --masters ADDRESSES`; for an add-on, run `sealcluster run --with NAME`",
    "uncordon": "take `maintenance: true` out of the host's entry with `sealcluster edit`",
    "reboot": "set spec.rollout.reboot to IfRequired, create /run/reboot-required on the host, and run `sealcluster retry`",
    "approve": "run `sealcluster status NAME`, which says what waits for an approval and how to give it",
    "remove": f"to remove hosts, {_REMOVE}; {_UNINSTALL}",
    "scale": "add or remove entries of spec.hosts with `sealcluster edit`",
    "diff": "run `sealcluster plan -f FILE`",
    "ssh": "run `sealcluster exec --hosts HOST -- COMMAND`",
    **dict.fromkeys(("cordon", "drain", "maintenance"), _MAINTENANCE),
    **dict.fromkeys(("cert", "certs", "certificates", "renew"), _CERTIFICATES),
    **dict.fromkeys(("shutdown", "start", "stop"), "for a whole cluster, follow docs/shutdown.md"),
    **dict.fromkeys(("destroy", "uninstall"), _UNINSTALL),
    **dict.fromkeys(("build", "images", "load", "pull", "push", "save", "tag"), _IMAGES),
}

_OF_AN_OPERATOR = {
    "run": "to have an operator make the cluster, pipe `sealcluster gen` into `kubectl apply -f -`",
    "gen": "pass it to kubectl, with this output",
    "adopt": "pass it to kubectl, with the manifest that this command prints",
    "edit": "in a management cluster, a SealCluster is changed with `kubectl edit sealcluster`, or in Git",
    "delete": "in a management cluster, a SealCluster is deleted with `kubectl delete sealcluster`; spec.deletionPolicy decides on its hosts",
    "take-back": "only a self-managed cluster can be taken back, and the state directory leads to it",
}
"""Why a command has no options for a management cluster."""

_OPTIONS = {
    "-p": _PASSWORD,
    "--passwd": _PASSWORD,
    "--password": _PASSWORD,
    "--pk": "pass --key FILE",
    "--pk-passwd": "pass --passphrase-file FILE",
    "--workers": "pass --nodes",
    "--control-plane": "pass --masters",
    "--single": "pass one address to --masters, and no --nodes",
    "--cni": "pass --network",
    **{
        f"{command} {option}": "name the version in the image, as kubernetes:vX.Y.Z"
        for command in ("run", "gen")
        for option in ("--version", "--kubernetes-version")
    },
    "--debug": "pass -vv",
    "--ips": "pass --hosts",
    "--cmd": "set args of the image's entry in a manifest; `sealcluster gen` prints one",
    "delete --masters": f"to remove hosts, {_REMOVE}",
    "delete --nodes": f"to remove hosts, {_REMOVE}",
    "delete --force": "pass --yes",
    "delete -f": "name the cluster, as in `sealcluster delete NAME`; to skip the question, pass --yes",
    "apply --force": "pass --yes",
    "run --force": "omit it: `run` needs no confirmation, and repeats only what has changed",
    **dict.fromkeys(("run --yes", "run -y"), _NO_CONFIRMATION),
    "run -f": "to use a manifest, run `sealcluster apply -f FILE`; `run` needs no --force",
    "upgrade --dry-run": "pass --check",
    "retry --dry-run": "run `sealcluster plan`",
    **dict.fromkeys(("backup -f", "backup --file", "backup -o", "backup --output"), "name the file itself: `sealcluster backup FILE`"),
    "backup --force": "choose another name: a backup never replaces a file",
    "support -f": "pass --file for the archive to write",
    "build -f": "pass --file for the archive to write",
    "bundle -f": "pass --manifest for the SealCluster to read, and --file for the archive to write",
    "run --dry-run": "run `sealcluster gen` with the same arguments, then `sealcluster plan -f` on its output",
    **{
        f"{command} {option}": instead
        for command, instead in _OF_AN_OPERATOR.items()
        for option in ("-n", "--namespace", "--context", "--kubeconfig")
    },
}


_OWN_NETWORK = "pass --network none, and name an image that installs it, or apply its manifests afterwards: see docs/pod-network.md"


def for_value(option: str, value: object) -> str:
    """Returns what to type instead of a value that an option does not take; empty if nothing is known."""
    if option == "--network" and value not in (None, *Network):
        return f"{str(value)[:60]!r} is no built-in pod network: choose flannel or cilium; for another one, {_OWN_NETWORK}"
    return ""


def for_images(command: str, images: Sequence[str]) -> str:
    """Returns what to type instead of a version that stands in the place of an image; empty if there is none."""
    versions = [image for image in images if re.fullmatch(r"v?1\.\d+(\.\d+)?", image)]
    if command in ("run", "gen") and versions:
        return f"{versions[0]} is a version, not an image: write kubernetes:v{versions[0].removeprefix('v')}"
    return ""


def for_option(command: str, option: str) -> str:
    """Returns what to type instead of an option that the command does not have; empty if nothing is known."""
    return _OPTIONS.get(f"{command} {option}", _OPTIONS.get(option, ""))
