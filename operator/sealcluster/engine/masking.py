"""Masks what the spec takes from Secrets in the texts that other programs print, before they reach the status or a log."""

from __future__ import annotations

import json
import re
from collections.abc import Iterator, Mapping

from sealcluster.api import SealClusterSpec
from sealcluster.api.registries import Place
from sealcluster.core.errors import SealError
from sealcluster.core.redact import Redactor
from sealcluster.readers import yaml_reader

_MAX_VALUES = 4 << 20
_PASSWORD_IN_URL = re.compile(r"://[^/\s:]*:([^/\s]+)@")


class SecretMask:
    """Masks every secret that it has learned. A job that fails may still quote one that has been replaced since."""

    def __init__(self) -> None:
        self._texts: dict[Place, str] = {}
        self._redact = Redactor()

    def learn(self, spec: SealClusterSpec, place: Place, text: str) -> None:
        """Learn a text that the spec refers to, if it is from a Secret. Helm and pods print single values of an add-on."""
        kind, _name, key = place
        if kind != "Secret" or key == "username" or self._texts.get(place) == text:
            return
        self._texts[place] = text
        values = _values_in(text) if spec.entries_with_values_from(place) else []
        self._redact = self._redact.plus(form for value in (text, *values) for form in _spellings(value))

    def text(self, text: str) -> str:
        """Return the text without secrets. Messages are cut, so it may end in the middle of one."""
        return self._redact(text, unfinished=True)

    def error(self, error: SealError) -> SealError:
        """Mask an error in place, and return it. Its remedy is ours alone, and has commands that must stay whole."""
        error.message = self.text(error.message)
        error.args = (error.message,)
        error.output = self._redact(error.output, cut=True)
        error.unit_log = self._redact(error.unit_log, cut=True)
        return error


def _values_in(text: str) -> list[str]:
    """Return the texts and numbers in YAML; none if it is no YAML, because then no program gets it."""
    try:
        return list(_scalars(yaml_reader.load_manifests(text, _MAX_VALUES)))
    except yaml_reader.UNREADABLE:
        return []


def _scalars(value: object) -> Iterator[str]:
    if isinstance(value, Mapping):
        value = list(value.values())
    if isinstance(value, list):
        for item in value:
            yield from _scalars(item)
    elif value is not None and not isinstance(value, bool):
        yield str(value)


def _spellings(secret: str) -> set[str]:
    """Return a secret as it is, as Go quotes it, and on one line, and the passwords in its URLs."""
    quoted = json.dumps(secret, ensure_ascii=False)[1:-1]
    return {secret, quoted, " ".join(secret.split()), *_PASSWORD_IN_URL.findall(secret)}
