"""Finds the SealClusters in the files and directories of a Git repository, among other kinds, Helm templates and Kustomize patches."""

import os
import re
import shlex
from collections.abc import Iterator, Sequence
from contextlib import contextmanager
from functools import cache
from pathlib import Path
from typing import Any, NamedTuple

from sealcluster.api import InvalidSealCluster, SealCluster, parse
from sealcluster.api.cluster import GROUP, KIND
from sealcluster.api.remedies import on_command_line
from sealcluster.cli.errors import INVALID, exit_code, print_message
from sealcluster.cli.input.manifests import KINDS, Manifests, add_referenced, usable, warn_of_empty_keys, warn_of_values, wrong_kind
from sealcluster.cli.input.text_files import contains, display_name, is_file, parse_documents, read
from sealcluster.core.errors import SealError, TerminalError, invalid_spec
from sealcluster.core.objects import field_at

KUSTOMIZATIONS = ("kustomization.yaml", "kustomization.yml", "Kustomization")
_PATCH_FIELDS = ("patches", "patchesStrategicMerge", "patchesJson6902", "replacements")
NAMES_THE_KIND = re.compile(rf"kind\W+{KIND}\b")


class Problem(NamedTuple):
    """An error in a file. Without a `cluster`, its message names the file."""

    file: str
    cluster: str
    field: str
    message: str
    remedy: str = ""
    code: int = INVALID


class Entry(NamedTuple):
    """A SealCluster in a file. `place` counts the SealClusters before it."""

    path: Path
    place: int
    cluster: SealCluster


class _DataPlaces(NamedTuple):
    """Where a file has unencrypted Secrets and ConfigMaps."""

    numbers: dict[tuple[str, str, str], list[int]]
    """The numbers of their documents, by kind, name and namespace."""
    is_read_by_apply: bool
    """True if the file has only one other object, so that `apply` would read them all."""


class Repository:
    """The SealClusters in some files and directories. It collects errors instead of raising them, so that all are reported."""

    def __init__(self, paths: Sequence[Path], *, follow: bool = False) -> None:
        """With `follow`, the files that kustomizations list are read too, wherever they are."""
        self.entries: dict[str, Entry] = {}
        """The SealClusters that fit the models, by NAME or NAMESPACE/NAME."""
        self.errors: list[Problem] = []
        self.unrendered: list[tuple[Path, str, str]] = []
        """Files whose SealCluster only another tool can produce: the file, what it is, and the command that prints the SealCluster."""
        self.texts: dict[Path, str] = {}
        self.documents: dict[Path, list[Any]] = {}
        self.named = {path for path in paths if str(path) == "-" or not path.expanduser().is_dir()}
        self.root = Path(os.path.commonpath([real((path.parent if path in self.named else path).expanduser()) for path in paths]))
        """The folder that holds all the paths."""
        self.found = [file for path in paths for file in self._files(path)]
        """All files and links, also those that are no manifests."""
        self.unparsed: set[Path] = set()
        """The manifests that are templates, or no readable YAML."""
        self._read_manifests(follow=follow)
        self._data_places = cache(lambda path: _find_data(self.documents[path]))
        patches = self._kustomize_patches()
        for file in self.documents:
            if file in self.named or os.path.realpath(file) not in patches:
                self._add_clusters(file, has_overlays=bool(patches))
        self._names: dict[str, list[str]] = {}
        """The keys of `entries`, by the cluster's name without its namespace."""
        for key, entry in self.entries.items():
            self._names.setdefault(entry.cluster.name, []).append(key)
        names = {*self.entries, *(error.cluster for error in self.errors if error.cluster)}
        self.is_one_manifest = len(paths) == len(self.named) == 1 and len(names) <= 1
        """True if the user has named one file with one cluster, so that messages need to name neither."""

    @contextmanager
    def collecting(self, path: Path, cluster: str = "") -> Iterator[None]:
        """Adds the errors that end the block to `errors`."""
        try:
            yield
        except InvalidSealCluster as error:
            self.errors += [Problem(display_name(path), cluster, each.field, each.message) for each in error.errors]
        except SealError as error:
            self.errors.append(Problem(display_name(path), cluster, "", error.message, on_command_line(error.remedy), exit_code(error)))

    def label(self, file: str, cluster: str) -> str:
        """Returns the beginning of a message about a cluster."""
        return f"{file}: {cluster}: " if cluster and not self.is_one_manifest else ""

    def print_errors(self) -> None:
        """Prints each error once."""
        for file, cluster, field, message, remedy, _ in dict.fromkeys(self.errors):
            print_message(self.label(file, cluster) + ": ".join(filter(None, (field, message))), remedy)

    def require_clusters(self, paths: Sequence[Path]) -> None:
        """Adds an error if there is no SealCluster, and warns of keys without a value and of values that Helm would read otherwise."""
        for path, documents in self.documents.items():
            if any(_text(document, "kind") == KIND for document in documents):
                warn_of_empty_keys(self.texts[path], path, KINDS)
        for path in dict.fromkeys(entry.path for entry in self.entries.values()):
            warn_of_values(self.texts[path], path)
        if not self.entries and not self.errors:
            source = ", ".join(map(display_name, paths))
            self.errors.append(Problem(source, "", "", f"reading {source}: it contains no SealClusters, expected one"))

    def manifests(self, entry: Entry) -> Manifests:
        """Returns the cluster with those of its Secrets and ConfigMaps that its file has unencrypted."""
        documents, places = self.documents[entry.path], self._data_places(entry.path)
        namespaces = {"", entry.cluster.metadata.namespace or ""}
        wanted = {(kind, name, namespace) for kind, name in entry.cluster.spec.referenced_objects() for namespace in namespaces}
        keys = places.numbers.keys() if places.is_read_by_apply else wanted
        referenced: dict[tuple[str, str], Any] = {}
        for number in sorted(number for key in keys for number in places.numbers.get(key, ())):
            with self.collecting(entry.path):
                add_referenced(referenced, documents[number - 1], number, display_name(entry.path))
        return Manifests(usable(entry.cluster), referenced)

    def successor(self, name: str, former: "Repository") -> Entry | None:
        """Returns what a former cluster has become. Only one revision needs to name a namespace: Argo CD or kubectl may supply the same."""
        before = former.entries[name].cluster
        added = (self.entries[key] for key in self._names.get(before.name, ()) if key not in former.entries)
        namesakes = (entry for entry in added if not (entry.cluster.metadata.namespace and before.metadata.namespace))
        return self.entries.get(name) or next(namesakes, None)

    def _files(self, path: Path) -> Iterator[Path]:
        """Yields the file itself, or the files and links below a directory. Hidden directories such as .git are left out."""
        if path in self.named:
            yield path
            return
        closed: list[OSError] = []
        for folder, folders, names in os.walk(path.expanduser(), onerror=closed.append):
            folders[:] = sorted(name for name in folders if not name.startswith("."))
            yield from (Path(folder, name) for name in sorted(names))
            yield from filter(Path.is_symlink, (Path(folder, name) for name in folders))
        self.errors += [Problem(error.filename, "", "", f"reading {error.filename}: {error.strerror}") for error in closed]

    def _read_manifests(self, *, follow: bool) -> None:
        files = {real(file): file for file in self.found if file in self.named or _is_manifest(file)}
        queue = list(files.values())
        for file in queue:
            with self.collecting(file):
                self._read(file)
            if file not in self.documents:
                self.unparsed.add(file)
            elif follow and file.name in KUSTOMIZATIONS:
                listed = (manifest_at(file.parent / name) for name in listed_paths(self.documents[file]))
                more = {real(each): each for each in listed if is_file(each) and real(each) not in files}
                files |= more
                queue += more.values()
                self.found += more.values()

    def _read(self, path: Path) -> None:
        text, chart = "", chart_of(path)
        try:
            text = read(path)
            if chart is None or "{{" not in text:
                self.texts[path], self.documents[path] = text, parse_documents(text, path)
        except TerminalError:
            is_template = re.search(r"\{\{[^{}]*\.Values", text)
            if not is_template and (path in self.named or contains(path, NAMES_THE_KIND)):
                raise
        if path not in self.documents and NAMES_THE_KIND.search(text) and "kind: CustomResourceDefinition" not in text:
            self.unrendered.append((path, "is a Helm template", f"helm template {shlex.quote(str(chart or 'CHART'))}"))

    def _kustomize_patches(self) -> set[str]:
        """Returns the kustomizations that patch a SealCluster and the files of their patches. Adds the former to `unrendered`."""
        texts = {os.path.realpath(path): text for path, text in self.texts.items()}
        patches: set[str] = set()
        for path in (path for path in self.documents if path.name in KUSTOMIZATIONS):
            lists = (document.get(name) for document in self.documents[path] if isinstance(document, dict) for name in _PATCH_FIELDS)
            changes = [change for entries in lists if isinstance(entries, list) for change in entries]
            files = {os.path.realpath(path.parent / (_text(change, "path") or str(change))) for change in changes}
            if any(map(NAMES_THE_KIND.search, (str(changes), *(texts.get(file, "") for file in files)))):
                self.unrendered.append((path, "patches a SealCluster", f"kubectl kustomize {shlex.quote(str(path.parent))}"))
                patches |= {os.path.realpath(path), *files}
        return patches

    def _add_clusters(self, path: Path, *, has_overlays: bool) -> None:
        documents, is_named = self.documents[path], path in self.named
        clusters = [document for document in documents if _text(document, "kind") == KIND]
        for number, document in enumerate(documents, 1):
            with self.collecting(path):
                if _is_mistake(document, beside_cluster=bool(clusters), is_named=is_named):
                    raise wrong_kind(_text(document, "kind"), number, path)
        is_beside_kustomization = str(path) != "-" and any((path.parent / name).is_file() for name in KUSTOMIZATIONS)
        may_be_partial = is_beside_kustomization and (has_overlays or self.documents.keys() == {path})
        for place, document in enumerate(clusters):
            has_images = _text(document, "spec", "images") or _text(document, "spec", "adopt")
            if may_be_partial and not (has_images and _text(document, "spec", "hosts")):
                self.unrendered.append((path, "lacks hosts or images, like a Kustomize base or patch", "kubectl kustomize OVERLAY"))
            elif "sops" in document and "ENC[" in _text(document, "spec"):
                self.unrendered.append((path, "is encrypted", f"sops decrypt {shlex.quote(str(path))}"))
            else:
                self._add_cluster(path, place, document)

    def _add_cluster(self, path: Path, place: int, document: dict[str, Any]) -> None:
        name = "/".join(filter(None, (_text(document, "metadata", "namespace"), _text(document, "metadata", "name") or f"#{place + 1}")))
        with self.collecting(path, name):
            entry = Entry(path, place, parse({**document, "sops": None}))  # SOPS adds its field to every document of a file
            if (first := self.entries.setdefault(name, entry)) is not entry:
                remedy = "rename one; if they are a base and its overlay, or for two management clusters, pass one at a time"
                raise invalid_spec(f"{display_name(first.path)} already has a SealCluster named {name}", remedy)


def real(path: Path) -> Path:
    """Returns the absolute path without links. The path may be any text from a document."""
    return path if "\0" in str(path) else Path(os.path.realpath(path))


def chart_of(path: Path) -> Path | None:
    """Returns the folder of the chart among whose templates a file is."""
    return next((up.parent for up in path.parents if up.name == "templates" and (up.parent / "Chart.yaml").is_file()), None)


def listed_paths(kustomization: list[Any]) -> list[str]:
    """Returns the files, folders and URLs from which the documents of a kustomization take objects."""
    fields = (field for document in kustomization if isinstance(document, dict) for field in document.items())
    lists = (value for key, value in fields if key.lower() in ("resources", "bases", "components"))  # Kustomize ignores the case
    return [str(name) for names in lists if isinstance(names, list) for name in names]


def manifest_at(path: Path) -> Path:
    """Returns the kustomization of a folder that has one, or else the path itself."""
    return next(filter(is_file, (path / name for name in KUSTOMIZATIONS)), path)


def _find_data(documents: list[Any]) -> _DataPlaces:
    numbers: dict[tuple[str, str, str], list[int]] = {}
    for number, document in enumerate(documents, 1):
        kind = _text(document, "kind")
        if kind in ("Secret", "ConfigMap") and "sops" not in document:
            key = (kind, _text(document, "metadata", "name"), _text(document, "metadata", "namespace"))
            numbers.setdefault(key, []).append(number)
    others = sum(_text(document, "kind") not in ("Secret", "ConfigMap", "Namespace") for document in documents)
    return _DataPlaces(numbers, is_read_by_apply=others == 1)


def _is_manifest(path: Path) -> bool:
    return path.name.lower().endswith((".yaml", ".yml", ".json", "kustomization")) and path.is_file()


def _is_mistake(document: Any, *, beside_cluster: bool, is_named: bool) -> bool:
    """Returns True for a document that must not be skipped: a misspelt SealCluster, a part that a stray `---` has cut off, or a Clusterfile."""
    kind, version = _text(document, "kind"), _text(document, "apiVersion")
    is_ours = kind.lower() == KIND.lower() or version.startswith(f"{GROUP}/")
    is_clusterfile = kind == "Cluster" and is_named and (not version or "seal" in version)
    return (is_ours and kind != KIND) or is_clusterfile or (beside_cluster and not kind)


def _text(value: Any, *fields: str) -> str:
    """Returns a nested field of any document as text; empty if there is none."""
    return str(field_at(value, *fields) or "")
