"""Reads manifests: one SealCluster, with the Secrets and ConfigMaps that it refers to, in the same form as for kubectl."""

from __future__ import annotations

import base64
import os
import tempfile
from collections.abc import Mapping
from dataclasses import dataclass, field
from pathlib import Path
from typing import Any

from sealcluster.api import InvalidSealCluster, SealCluster, parse, validate
from sealcluster.cli.errors import print_message
from sealcluster.cli.input import text_files
from sealcluster.cli.input.image_names import image_reference
from sealcluster.cli.input.variables import overridden_variables
from sealcluster.core.api_server_files import check_text
from sealcluster.core.errors import invalid_spec
from sealcluster.kube.secret_data import IDENTITY
from sealcluster.readers import helm_differences, yaml_edit
from sealcluster.render.kubeadm.value_types import unknown_fields

ReferencedData = Mapping[tuple[str, str], Mapping[str, str]]
"""Data of Secrets and ConfigMaps that a SealCluster refers to, by (kind, name)."""
_DATA_FIELDS = {"Secret": ("data", "stringData"), "ConfigMap": ("binaryData", "data")}
"""The field with base64 and the field with plain text."""
_OTHER_FIELDS = ("apiVersion", "kind", "metadata", "type", "immutable")


@dataclass(frozen=True)
class Manifests:
    """Content of a manifest file."""

    cluster: SealCluster
    referenced: ReferencedData = field(default_factory=dict, repr=False)


def read_manifests(path: Path) -> Manifests:
    """Reads and validates a file; `-` is standard input. Raises InvalidSealCluster with every invalid field."""
    source = text_files.display_name(path)
    clusters: list[Mapping[str, Any]] = []
    referenced: dict[tuple[str, str], Mapping[str, str]] = {}
    for number, document in enumerate(_read_documents(path), 1):
        kind = document.get("kind") if isinstance(document, dict) else None
        if kind in ("Secret", "ConfigMap"):
            name = _name(document)
            if not name:
                print_message(f"warning: document {number} in {source} is ignored: the {kind} has no metadata.name")
                continue
            data = _data(document, f"{kind} {name} in {source}")
            if referenced.setdefault((kind, name), data) != data:
                raise invalid_spec(f"reading {source}: it contains {kind} {name} twice", "merge the two, or rename one")
        elif kind == "SealCluster":
            clusters.append(document)
        elif kind == "Cluster":
            raise invalid_spec(
                f"reading {source}: document {number} is a sealos Cluster",
                f"convert it first: sealcluster convert -f {path} > cluster.yaml",
            )
        elif kind != "Namespace":  # the command line has no namespaces
            raise invalid_spec(
                f"reading {source}: document {number} {f'is a {kind}' if kind else 'has no kind'}",
                "leave in the file only a SealCluster, Secrets and ConfigMaps",
            )
    if len(clusters) != 1:
        raise invalid_spec(f"reading {source}: it contains {len(clusters) or 'no'} SealClusters, expected one")
    cluster = validated(clusters[0])
    manifests = Manifests(cluster, referenced)
    check_api_server_files(manifests, may_be_in_use=True)  # the engine checks the rest, because it sees the hosts
    return manifests


def change_images(path: Path, changes: yaml_edit.Changes) -> None:
    """Sets fields of `spec.images` in a file that `read_manifests` has accepted. Replaces it atomically, with its mode and owner."""
    file = path.expanduser().resolve()
    fields = (f"spec.images[{place}].{name} to {value}" for place, named in changes.items() for name, value in named.items())
    by_hand = f"set {', '.join(fields)} yourself"
    if not file.is_file() or not os.access(file, os.W_OK):
        raise invalid_spec(f"changing {path}: it is no file that you may write", by_hand)
    try:
        data = yaml_edit.with_images_changed(file.read_bytes(), changes)
    except ValueError as error:
        raise invalid_spec(f"changing {path}: {error}", by_hand) from None
    stat = file.stat()
    with tempfile.TemporaryDirectory(prefix=f".{file.name}.", dir=file.parent) as scratch:
        new = Path(scratch) / file.name
        new.write_bytes(data)
        if os.geteuid() == 0:  # nobody else may give a file away
            os.chown(new, stat.st_uid, stat.st_gid)
        new.chmod(stat.st_mode)
        new.replace(file)


def check_api_server_files(manifests: Manifests, *, may_be_in_use: bool) -> None:
    """Raises TerminalError if the file brings an unfit text for spec.apiServer."""
    spec, referenced = manifests.cluster.spec, manifests.referenced
    for kind, name, key in spec.api_server_places().values():
        if key in referenced.get((kind, name), {}):  # otherwise an earlier manifest may have brought it
            check_text(spec, (kind, name, key), referenced[kind, name][key], may_be_in_use=may_be_in_use)


def _read_documents(path: Path) -> list[Any]:
    """Returns the documents of a file, and warns of values that Helm and kubectl would read otherwise."""
    text = text_files.read(path)
    documents = text_files.parse_documents(text, path)
    if "values" in text:  # the comparison parses the text once more
        for found in helm_differences.in_manifests(text):
            print_message(f"warning: {found.path} in line {found.line} of {text_files.display_name(path)}: {found.text}")
    return documents


def validated(document: Mapping[str, Any]) -> SealCluster:
    """Returns the SealCluster of a document as `usable` makes it. Raises InvalidSealCluster with every invalid field."""
    cluster = parse(document)
    problems = validate(cluster.spec)
    if problems:
        raise InvalidSealCluster(problems)
    for warning in (*overridden_variables(cluster.spec), *unknown_fields(cluster.spec)):
        print_message(f"warning: {warning}")
    return usable(cluster)


def usable(cluster: SealCluster) -> SealCluster:
    """Returns a SealCluster from anywhere as commands can apply it: with absolute paths for image files, and not being deleted."""
    images = tuple(image.model_copy(update={"ref": image_reference(image.ref)}) for image in cluster.spec.images)
    # The output of `status -o yaml` for a cluster that was being deleted can be applied like any other.
    metadata = cluster.metadata.model_copy(update={"deletion_timestamp": None})
    return cluster.model_copy(update={"metadata": metadata, "spec": cluster.spec.model_copy(update={"images": images})})


def _name(document: Mapping[str, Any]) -> str:
    match document:
        case {"metadata": {"name": str() | int() as name}}:
            return str(name)
    return ""


def _data(document: Mapping[str, Any], source: str) -> dict[str, str]:
    """Returns the texts of a Secret or ConfigMap. As for an API server, plain text wins over base64."""
    encoded, plain = _DATA_FIELDS[document["kind"]]
    unknown = sorted(document.keys() - {*_OTHER_FIELDS, encoded, plain})
    if unknown:
        raise invalid_spec(
            f"reading {source}: {unknown[0]} is not a field of a {document['kind']}",
            f"put plain text under {plain}, and check the indentation",
        )
    try:
        decoded = {
            key: base64.b64decode("".join(value.split()), validate=True).decode()
            for key, value in _texts(document, encoded, source).items()
        }
    except ValueError:
        # The decoder's own message would quote the value, which may be secret.
        raise invalid_spec(f"reading {source}: its {encoded} is not base64-encoded text", f"put plain text under {plain}") from None
    data = decoded | _texts(document, plain, source)
    if document["kind"] == "Secret" and IDENTITY in data:
        raise invalid_spec(
            f"reading {source}: a manifest cannot name files of this computer", f"remove the key {IDENTITY}, and pass --key FILE"
        )
    return data


def _texts(document: Mapping[str, Any], name: str, source: str) -> dict[str, str]:
    texts = document.get(name) or {}
    if not isinstance(texts, dict):
        raise invalid_spec(f"reading {source}: {name} must be a map of keys and texts")
    for key, value in texts.items():
        if value is None:
            print_message(f"warning: {name}.{key} of {source} is empty; a value that begins with # or & needs quotes")
        elif not isinstance(value, str):
            raise invalid_spec(
                f"reading {source}: {name}.{key} is no text",
                "put the value in quotes, or begin a text of several lines with |",
            )
    return {key: value or "" for key, value in texts.items()}
