"""Checks the host scripts and the task of a manifest, as far as its file has their texts."""

from collections.abc import Iterator, Mapping
from functools import lru_cache

import yaml

from sealcluster.api import SealClusterSpec
from sealcluster.api.field_errors import FieldError
from sealcluster.api.registries import Place
from sealcluster.api.validation.hosts import unused_scripts
from sealcluster.readers import user_script, user_text

_Referenced = Mapping[tuple[str, str], Mapping[str, str]]


def script_errors(spec: SealClusterSpec, referenced: _Referenced) -> Iterator[FieldError]:
    """Yields an error for each text that cannot work."""
    for field, text in _texts(spec, referenced).items():
        if defect := user_script.defect(text):
            yield FieldError(field, defect)


def script_warnings(spec: SealClusterSpec, referenced: _Referenced, manifest: str) -> Iterator[str]:
    """Yields what is probably a mistake. `manifest` is the text of the file, which alone shows where YAML has joined lines."""
    yield from unused_scripts(spec)
    for field, (kind, name, key) in _places(spec).items():
        data = referenced.get((kind, name))
        if data is not None and key not in data:
            yield f"{field}: {kind} {name} in this file has no key {key}: add the script to it, or correct the key"
    usable = {field: text for field, text in _texts(spec, referenced).items() if not user_script.defect(text)}
    folded = _folded_texts(manifest) if usable else frozenset()
    for field, text in usable.items():
        if text in folded:
            yield f"{field}: YAML joins its lines: unless they are one command, {user_script.KEEP_LINES}"
        elif doubt := user_script.doubt(text):
            yield f"{field}: {doubt}"


def _places(spec: SealClusterSpec) -> dict[str, Place]:
    """Returns where each referenced script is, by field."""
    entries = enumerate(spec.host_scripts or ())
    places = {f"spec.hostScripts[{index}].scriptFrom": entry.script_from.place for index, entry in entries if entry.script_from}
    for place in spec.task_places():
        places["spec.rollout.task"] = place
    return places


def _texts(spec: SealClusterSpec, referenced: _Referenced) -> dict[str, str]:
    """Returns the scripts that the file has, by field."""
    texts = {f"spec.hostScripts[{index}].script": entry.script for index, entry in enumerate(spec.host_scripts or ())}
    texts |= {field: referenced.get((kind, name), {}).get(key) for field, (kind, name, key) in _places(spec).items()}
    return {field: user_text.plain(text) for field, text in texts.items() if text is not None}


@lru_cache(maxsize=1)  # all clusters of a file ask in turn
def _folded_texts(manifest: str) -> frozenset[str]:
    """Returns the unquoted texts that have fewer lines than in the file. Tools wrap quoted ones without changing them."""
    folded = set()
    for token in yaml.scan(manifest, yaml.CSafeLoader):
        if not isinstance(token, yaml.ScalarToken):
            continue
        written = manifest[token.start_mark.index : token.end_mark.index]
        if token.style == ">":
            written = written.partition("\n")[2]
        elif not token.plain:
            continue
        if _filled_lines(token.value) < _filled_lines(written):
            folded.add(token.value)
    return frozenset(folded)


def _filled_lines(text: str) -> int:
    return sum(bool(line.strip()) for line in text.split("\n"))
