"""Turns the files of `--ca-dir` into Secrets, and refers to them in the spec."""

from __future__ import annotations

from pathlib import Path
from typing import Any

from sealcluster.api.lifecycle import CA_FIELDS, CA_KEYS
from sealcluster.cli.input import text_files
from sealcluster.cli.input.manifests import ReferencedData
from sealcluster.core.errors import TerminalError, invalid_spec
from sealcluster.pki.custom import read_custom

_NAMES = "name the files ca.crt and ca.key; optional are etcd.crt with etcd.key, and proxy.crt with proxy.key"
_KUBEADM_FILES = {"etcd": "etcd/ca.crt", "proxy": "front-proxy-ca.crt"}


def refer_to_cas(spec: dict[str, Any], cluster: str, directory: Path) -> ReferencedData:
    """Sets the field of each CA that the directory has, and returns the Secrets. Raises TerminalError."""
    directory = directory.expanduser()
    secrets = {}
    for name, path in CA_FIELDS.items():
        files = [directory / f"{name}.crt", directory / f"{name}.key"]
        if not any(map(text_files.is_file, files)):
            _refuse_kubeadm_name(directory, name)
            continue
        certificate, key = (text_files.read_nonempty(file, "a CA") for file in files)
        try:
            read_custom(name, (certificate, key))
        except TerminalError as error:
            raise invalid_spec(f"reading {files[0]} and {files[1].name}: {error.message}", error.remedy) from None
        field = path.rpartition(".")[2]
        spec["certificates"] = {field: {"name": f"{cluster}-{name}-source"}, **spec.get("certificates", {})}
        secrets["Secret", spec["certificates"][field]["name"]] = dict(zip(CA_KEYS, (certificate, key), strict=True))
    if not secrets:
        raise invalid_spec(f"reading --ca-dir: {directory} is not a directory with a CA", _NAMES)
    return secrets


def _refuse_kubeadm_name(directory: Path, name: str) -> None:
    """Raises TerminalError if the CA lies there as kubeadm names it. It would be ignored, and the cluster would get one of ours."""
    if name in _KUBEADM_FILES and text_files.is_file(directory / _KUBEADM_FILES[name]):
        raise invalid_spec(f"reading --ca-dir: {directory / _KUBEADM_FILES[name]} has kubeadm's name for that CA", _NAMES)
