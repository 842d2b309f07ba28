"""Collects what the files tell about two revisions of a SealCluster, so that the rules can predict the effects of its edit."""

from collections.abc import Iterator
from functools import cache
from pathlib import Path
from typing import Any

from sealcluster.api import ClusterImage
from sealcluster.api.registries import Place
from sealcluster.cli.input.manifests import add_referenced
from sealcluster.cli.input.repository import Entry, Repository
from sealcluster.core.digest import digest
from sealcluster.core.errors import TerminalError
from sealcluster.core.images.builtin import is_built_in
from sealcluster.core.images.resolved import ImageInfo
from sealcluster.core.objects import field_at
from sealcluster.images.builtin.recipe import load_recipe, revisions
from sealcluster.readers import yaml_reader
from sealcluster.rules.hosts.rootfs_files import TEMPLATE_SUFFIX
from sealcluster.rules.versions.edit_steps import Manifest, StoredText

_PROVIDES = {"ConfigMap": "ConfigMap", "Secret": "Secret", "SealedSecret": "Secret", "ExternalSecret": "Secret"}
"""By the kind of a document: the kind of the object that it makes."""

_Key = tuple[Path | None, str, str, str]
"""A file, a folder or None for anywhere; then the kind, namespace and name of an object."""


class Revision:
    """The SealClusters of one revision, with the Secrets and ConfigMaps in all its files."""

    def __init__(self, repository: Repository) -> None:
        self._documents: dict[_Key, list[dict[str, Any]]] = {}
        for path, documents in repository.documents.items():
            for document in documents:
                for key in _keys(path, document):
                    self._documents.setdefault(key, []).append(document)
        self._text_at = cache(lambda key, name: _text(self._documents[key], name))

    def manifest(self, entry: Entry) -> Manifest:
        """Returns a cluster with the texts that it refers to."""
        spec = entry.cluster.spec
        texts = {place: text for place in spec.referenced_texts() if (text := self._nearest(entry, place))}
        return Manifest(spec, texts, entry.cluster.metadata.annotations)

    def _nearest(self, entry: Entry, place: Place) -> StoredText | None:
        """Returns the text from the cluster's file, else from its folder, else from anywhere. Clusters may use the same names."""
        kind, name, key = place
        namespace = entry.cluster.metadata.namespace
        for scope in (entry.path, entry.path.parent, None):
            for each in (namespace, "") if namespace else ("*",):
                if (scope, kind, each, name) in self._documents:
                    text: StoredText = self._text_at((scope, kind, each, name), key)
                    return text
        return None


def _keys(path: Path, document: Any) -> Iterator[_Key]:
    """Yields the keys under which a document is found. A cluster without a namespace may be applied to any, for which `*` stands."""
    if kind := _PROVIDES.get(str(field_at(document, "kind"))):
        name = field_at(document, "spec", "target", "name") or field_at(document, "metadata", "name")
        for namespace in (str(field_at(document, "metadata", "namespace") or ""), "*"):
            yield from ((scope, kind, namespace, str(name)) for scope in (path, path.parent, None))


def _text(documents: list[dict[str, Any]], key: str) -> StoredText:
    """Returns the text that these documents have under a key. It is unknown if they differ."""
    texts = sorted({_text_in(document, key) for document in documents})
    return texts[0] if len(texts) == 1 else StoredText(digest(*(text.value for text in texts)), is_known=False)


def _text_in(document: dict[str, Any], key: str) -> StoredText:
    stored = {name: {key: value} for name in ("data", "stringData", "binaryData") if (value := field_at(document, name, key)) is not None}
    unknown = StoredText(digest(repr(stored), repr(document.get("spec"))), is_known=False)
    if "sops" in document or not stored:
        return unknown
    found: dict[tuple[str, str], Any] = {}
    try:
        add_referenced(found, {"kind": document["kind"], "metadata": {"name": key}, **stored}, 1, "")
    except TerminalError:  # another tool may still fill it in
        return unknown
    return StoredText(found[document["kind"], key][key])


def recipe_files(entry: ClusterImage) -> ImageInfo | None:
    """Returns what the recipe tells of a built-in image without a download, or None if this release has no recipe for it."""
    if not is_built_in(entry.ref) or (entry.recipe and entry.recipe not in revisions(entry.ref)):
        return None
    return _recipe_files(entry.name, entry.ref.partition(":")[0], entry.recipe or 0)


@cache
def _recipe_files(name: str, image: str, revision: int) -> ImageInfo:
    texts = {path: file.read_text() for path, file in load_recipe(revision, image).paths.items()}
    (settings,) = yaml_reader.load(texts["image.yaml"])
    templates = {path: text for path, text in texts.items() if path.endswith(TEMPLATE_SUFFIX)}
    plain = {path: text for path, text in texts.items() if path not in templates}
    labels, env = settings.get("labels", {}), settings.get("env", {})
    return ImageInfo(image, name, "", "", "", labels=labels, env=env, templates=templates, small_files=plain)
