"""The mask of one cluster: it knows the cluster's secrets, and takes them out of texts for people.

Each cluster has a mask of its own. With a common one, a tenant could let its hosts print guesses, and see in its status which
of them are another tenant's secrets.
"""

from __future__ import annotations

import json
import os
import re
from collections.abc import Iterable, Iterator
from contextlib import contextmanager
from contextvars import ContextVar
from urllib.parse import quote, unquote

from sealcluster.api.reasons.catalog import CATALOGUE
from sealcluster.api.remedies import combined, for_operator
from sealcluster.core.errors import SealError
from sealcluster.core.safety.redact import MASK, MIN_LENGTH, Redactor, in_base64, telling_lines

_ORDINARY = re.compile(
    r"""[a-z]{1,12} | [a-z]{1,8}-[a-z]{1,8} | [A-Z]{1,8} | (?:[A-Z][a-z]{1,14}){1,4}  # info, kube-system, HTTP, IfNotPresent
    | [0-9]{1,5}[A-Za-z%]{0,2} | v?[0-9]{1,3}(?:\.[0-9]{1,3}){1,3}(?:/[0-9]{1,2})?  # 500Mi, v1.34.4, 10.0.0.0/8
    | (?:/[a-z][-a-z.]{0,15})+/?  # /var/lib/containerd""",
    re.VERBOSE,
)
_OWN_WORDS = frozenset(
    spelling
    for entry in CATALOGUE.values()
    for word in re.findall(r"[A-Za-z]+", f"{entry.cause} {for_operator(entry.remedy)} True False None null")
    for spelling in (word, word.lower())
)
"""Words of SealCluster's own messages. A gap in a known sentence would tell the password that it is meant to hide."""

_LOGIN_IN_URL = re.compile(r"(?<=://)(?!USER:PASSWORD@)[^/\s:@]*:[^/\s]+(?=@(?!sha256:))")
_END_OF_CUT_TEXT = re.compile(r"""\Z|[…;,)'"\n]| \(""")
_SHORTEST_PIECE = 6
"""Characters from which the beginning of a secret is masked."""
_REMEMBERED_TEXTS = 256


class SecretMask:
    """Masks every secret that it has learned. A job that fails may still quote one that has been replaced since."""

    def __init__(self) -> None:
        self._secrets: set[str] = set()
        self._settings: set[str] = set()
        self._names: frozenset[str] = frozenset()
        self._finder: _Finder | None = None

    def learn(self, secrets: Iterable[str | None]) -> None:
        """Learn secrets of the cluster."""
        new = {secret for secret in secrets if secret} - self._secrets
        if new:
            self._secrets |= new
            self._finder = None

    def learn_settings(self, secrets: Iterable[str]) -> None:
        """Learn secrets that all clusters share. Only whole ones are masked, so that no tenant can guess them letter by letter."""
        self._settings.update(secrets)
        self._finder = None

    def spare(self, names: Iterable[str]) -> None:
        """Leave these names readable even if a Secret repeats them, because the status shows them anyway."""
        self._names = frozenset(names)
        self._finder = None

    def __call__(self, text: str) -> str:
        """Return the text without secrets."""
        return self._current_finder().masked(text) if text else text

    def log(self, text: str, *, cut: bool = False, unfinished: bool = False) -> str:
        """Return a program's log without secrets, even those that are ordinary words. `Redactor` explains the options."""
        return self(self._current_finder().in_logs(text, cut=cut, unfinished=unfinished))

    def error(self, error: SealError) -> SealError:
        """Mask an error in place, and return it. Its logs are the ends of longer ones, so they may begin inside a secret."""
        error.message, error.remedy = self(error.message), combined(self, error.remedy)
        error.args = (error.message,)
        error.output, error.unit_log = self.log(error.output, cut=True), self.log(error.unit_log, cut=True)
        return error

    def _current_finder(self) -> _Finder:
        if self._finder is None:
            self._finder = _Finder(self._secrets, self._settings, self._names)
        return self._finder


class _Finder:
    """Finds a fixed set of secrets. It remembers its last results, because each report repeats the texts of the one before."""

    def __init__(self, secrets: set[str], settings: set[str], names: frozenset[str]) -> None:
        self._names = names
        own, shared = self._worth_masking(secrets), self._worth_masking(settings)
        words = set(filter(is_ordinary, own | shared))
        self._redact = Redactor(own - words)
        self.in_logs = self._redact.plus(secret for secret in secrets if is_ordinary(secret.strip()))
        self._redact_whole = Redactor(shared - words, encoded=words)
        either_word = "|".join(map(re.escape, sorted(words)))
        self._words = re.compile(rf"(?<![\w-])(?:{either_word})(?![\w-])") if words else None
        long = {secret for secret in own if len(secret) > _SHORTEST_PIECE and "\n" not in secret}
        long.update(*map(telling_lines, own))
        self._long = sorted(long | set(map(in_base64, long)))
        self._results: dict[str, str] = {}

    def _worth_masking(self, secrets: Iterable[str]) -> set[str]:
        stripped = {secret.strip() for secret in secrets} - _OWN_WORDS - self._names
        return {spelling for secret in stripped if len(secret) >= MIN_LENGTH for spelling in spellings(secret)}

    def masked(self, text: str) -> str:
        """Return the text without secrets; the same object if it has none."""
        result = self._results.get(text)
        if result is None:
            if len(self._results) >= _REMEMBERED_TEXTS:
                self._results.clear()
            result = self._results[text] = self._search(text)
        return text if result == text else result

    def _search(self, text: str) -> str:
        text = self._redact_whole(self._redact(_LOGIN_IN_URL.sub(MASK, text)))
        for secret in self._long:
            if secret[:_SHORTEST_PIECE] in text:
                text = self._without_beginning(text, secret)
        return text if self._words is None else self._words.sub(MASK, text)

    def _without_beginning(self, text: str, secret: str) -> str:
        """Mask what is left of a secret where a quoted line was cut."""
        at = text.find(secret[:_SHORTEST_PIECE])
        while at >= 0:
            piece = os.path.commonprefix([text[at : at + len(secret)], secret])  # noqa: RUF071 - these are no paths
            end = at + len(piece)
            is_harmless = piece in self._names or all(map(is_ordinary, piece.split()))
            if not is_harmless and _END_OF_CUT_TEXT.match(text, end):
                text = text[:at] + MASK + text[end:]
            at = text.find(secret[:_SHORTEST_PIECE], at + 1)
        return text


def is_ordinary(value: str) -> bool:
    """Return True for a word, number, version, address or path that any message may contain by chance."""
    return _ORDINARY.fullmatch(value) is not None


def spellings(secret: str) -> set[str]:
    """Return a secret as it is, on one line, and as JSON, Go, Python and URLs quote it."""
    found = {secret, " ".join(secret.split()), json.dumps(secret, ensure_ascii=False)[1:-1]}
    if "\n" in secret:  # its single lines are masked too
        return found
    as_go_json = re.sub("[<>&]", lambda char: f"\\u{ord(char[0]):04x}", json.dumps(secret, ensure_ascii=False)[1:-1])
    return found | {as_go_json, json.dumps(secret)[1:-1], repr(secret)[1:-1], quote(secret, safe="", errors="replace")}


def logins_in_urls(text: str) -> Iterator[str]:
    """Yield the passwords in the URLs of a text, alone and with their users. A user without a password is a token."""
    for login in re.findall(r"(?<=://)[^/\s]+(?=@)", text):
        password = login.partition(":")[2] or login
        yield from (password, unquote(password), unquote(login))


_CURRENT: ContextVar[SecretMask] = ContextVar("mask")


def current_mask() -> SecretMask:
    """Return the mask of the cluster or command that this task works for. Elsewhere it is a new one, which knows only patterns."""
    return _CURRENT.get(None) or SecretMask()


@contextmanager
def own_mask() -> Iterator[None]:
    """Give the block a new mask. The tasks that it starts keep that mask."""
    token = _CURRENT.set(SecretMask())
    try:
        yield
    finally:
        _CURRENT.reset(token)
