"""What to type instead of the commands and options that people know from sealos and kubectl."""

from __future__ import annotations

_REMOVE = "take them out of spec.hosts with `sealcluster edit`"
_IMAGES = "see `sealcluster image --help`, or use an image tool such as skopeo"
_PASSWORD = "pass --password-file FILE or --ask-password; other users of this machine could read an argument"

COMMANDS = {
    "add": "repeat `sealcluster run` with the new addresses in --masters or --nodes",
    "init": "run `sealcluster run IMAGE… --masters ADDRESSES`",
    "join": "repeat `sealcluster run` with the new addresses in --masters or --nodes",
    "reset": "run `sealcluster delete NAME --reset`",
    "cert": "add the names to spec.certificates.extraSANs, then `sealcluster apply -f FILE`",
    "scp": "put the file into an entry of spec.configs, or use scp",
    "create": "run `sealcluster run IMAGE… --masters ADDRESSES`, or `sealcluster apply -f FILE`",
    "get": "run `sealcluster list` or `sealcluster status NAME`",
    "describe": "run `sealcluster status NAME`",
    "login": "put the login into a Secret of type kubernetes.io/dockerconfigjson, and name it in spec.pullSecretRefs",
    **dict.fromkeys(("build", "images", "load", "pull", "push", "save", "tag"), _IMAGES),
}

_OF_AN_OPERATOR = {
    "run": "to have an operator make the cluster, pipe `sealcluster gen` into `kubectl apply -f -`",
    "gen": "pass it to kubectl, with this output",
    "adopt": "pass it to kubectl, with the manifest that this command prints",
    "edit": "a cluster of an outside operator is changed with `kubectl edit sealcluster`, or in Git",
    "delete": "a cluster of an outside operator is deleted with `kubectl delete sealcluster`; spec.deletionPolicy decides on its hosts",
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
    "--single": "pass one address to --masters, and no --nodes",
    "--debug": "pass -vv",
    "--ips": "pass --hosts",
    "--cmd": "set args of the image's entry in a manifest; `sealcluster gen` prints one",
    "delete --masters": f"to remove hosts, {_REMOVE}",
    "delete --nodes": f"to remove hosts, {_REMOVE}",
    "delete --force": "pass --yes",
    "apply --force": "pass --yes",
    "run --force": "omit it: `run` asks nothing, and repeats only what has changed",
    "run -f": "to use a manifest, run `sealcluster apply -f FILE`; `run` needs no --force",
    "run --dry-run": "run `sealcluster gen` with the same arguments, then `sealcluster plan -f` on its output",
    **{
        f"{command} {option}": instead
        for command, instead in _OF_AN_OPERATOR.items()
        for option in ("-n", "--namespace", "--context", "--kubeconfig")
    },
}


def for_option(command: str, option: str) -> str:
    """Returns what to type instead of an option that the command does not have; empty if nothing is known."""
    return _OPTIONS.get(f"{command} {option}", _OPTIONS.get(option, ""))
