"""Version constraints with the rules of Go's most used semver library: `^1.27.0`, `>= 1.24, < 1.29`, `1.x || 2`."""

import re
from collections.abc import Callable
from dataclasses import dataclass

from sealcluster.render.gotemplate.values import ValueProblem

MAX_LENGTH = 256
_IDENTIFIERS = r"[0-9A-Za-z-]+(?:\.[0-9A-Za-z-]+)*"
_PARTIAL = rf"v?([0-9]+|[xX*])(?:\.([0-9]+|[xX*]))?(?:\.([0-9]+|[xX*]))?(?:-({_IDENTIFIERS}))?(?:\+{_IDENTIFIERS})?"
_VERSION = re.compile(rf"v?([0-9]+)(?:\.([0-9]+))?(?:\.([0-9]+))?(?:-({_IDENTIFIERS}))?(?:\+{_IDENTIFIERS})?")
_SPACES = " \t\n\f\r"
_CONDITION = re.compile(rf"[{_SPACES}]*+(=>|=<|>=|<=|!=|~>|=|>|<|~|\^|)[{_SPACES}]*{_PARTIAL}")
_SEPARATOR = re.compile(rf"[{_SPACES}]*,|[{_SPACES}]+")


@dataclass(frozen=True, slots=True, order=True)
class Version:
    """A version. Its fields stand in the order in which they are compared. Build metadata are ignored."""

    numbers: tuple[int, ...]
    is_release: bool
    pre: tuple[tuple[int, int, str], ...]


def _pre_key(part: str) -> tuple[int, int, str]:
    # The library treats a number above 64 bits as a word.
    return (0, int(part), "") if part.isdigit() and int(part) < 2**64 else (1, 0, part)


@dataclass(frozen=True, slots=True)
class _Condition:
    operator: str
    version: Version
    wild: str
    """First part that is a wildcard or missing: "", "major", "minor" or "patch"."""


def satisfies(constraint: str, version: str) -> bool:
    """Return whether the version satisfies the constraint. Raises ValueProblem if either cannot be parsed."""
    if max(len(constraint), len(version)) > MAX_LENGTH:
        raise ValueProblem("version or constraint too long")
    parsed = _parse_version(version)
    alternatives = [_conditions(part) for part in _rewrite_ranges(constraint).split("||")]
    return any(_all(conditions, parsed) for conditions in alternatives)


def _all(conditions: list[_Condition], version: Version) -> bool:
    if version.pre and not any(condition.version.pre for condition in conditions):
        return False  # a pre-release only matches a constraint that contains one
    return all(_CHECKS[condition.operator](version, condition) for condition in conditions)


def _parse_version(text: str) -> Version:
    match = _VERSION.fullmatch(text)
    if match is None:
        raise ValueProblem("not a semantic version")
    return _version([match[1], match[2] or "0", match[3] or "0"], match[4] or "")


def _version(numbers: list[str], pre: str) -> Version:
    for part in pre.split("."):
        if part.isdigit() and len(part) > 1 and part[0] == "0":
            raise ValueProblem("a number in a pre-release starts with 0")
    values = [int(number) for number in numbers]
    if max(values) >= 2**64:
        raise ValueProblem("a version number overflows 64 bits")
    return Version(tuple(values), is_release=not pre, pre=tuple(_pre_key(part) for part in pre.split(".") if part))


_RANGE = re.compile(rf"({_PARTIAL})[ \t]+-[ \t]+({_PARTIAL})")


def _rewrite_ranges(text: str) -> str:
    """Convert `1.2 - 1.5` to `>= 1.2, <= 1.5`."""
    return _RANGE.sub(lambda match: f">= {match[1]}, <= {match[6]} ", text)


def _conditions(text: str) -> list[_Condition]:
    conditions: list[_Condition] = []
    at, end = 0, len(text.rstrip(_SPACES))
    while match := _CONDITION.match(text, at):
        conditions.append(_condition(match))
        if match.end() == end:
            return conditions
        separator = _SEPARATOR.match(text, match.end())
        if separator is None:
            break
        at = separator.end()
    raise ValueProblem("improper version constraint")


def _condition(match: re.Match[str]) -> _Condition:
    operator, *parts, pre = match.groups(default="")
    for index, wild in enumerate(("major", "minor", "patch")):
        if parts[index] in ("", "x", "X", "*"):
            numbers = [*parts[:index], *["0"] * (3 - index)]
            return _Condition(operator, _version(numbers, pre), wild)
    return _Condition(operator, _version(parts, pre), "")


def _tilde(version: Version, condition: _Condition) -> bool:
    wanted = condition.version
    if version < wanted:
        return False
    if wanted.numbers == (0, 0, 0) and condition.wild not in ("minor", "patch"):
        return True
    if version.numbers[0] != wanted.numbers[0]:
        return False
    return version.numbers[1] == wanted.numbers[1] or condition.wild == "minor"


def _equal(version: Version, condition: _Condition) -> bool:
    return _tilde(version, condition) if condition.wild else version == condition.version


def _not_equal(version: Version, condition: _Condition) -> bool:
    wanted = condition.version
    if not condition.wild:
        return version != wanted
    if version.numbers[0] != wanted.numbers[0]:
        return True
    if condition.wild == "minor":
        return False
    if version.numbers[1] != wanted.numbers[1]:
        return True
    if condition.wild == "patch":
        return version.pre != wanted.pre
    return version != wanted


def _greater(version: Version, condition: _Condition) -> bool:
    wanted = condition.version
    if condition.wild and version.numbers[0] != wanted.numbers[0]:
        return version.numbers[0] > wanted.numbers[0]
    if condition.wild == "minor":
        return False
    if condition.wild == "patch":
        return version.numbers[1] > wanted.numbers[1]
    return version > wanted


def _at_least(version: Version, condition: _Condition) -> bool:
    return version >= condition.version


def _at_most(version: Version, condition: _Condition) -> bool:
    wanted = condition.version
    if not condition.wild:
        return version <= wanted
    if version.numbers[0] != wanted.numbers[0]:
        return version.numbers[0] < wanted.numbers[0]
    return condition.wild == "minor" or version.numbers[1] <= wanted.numbers[1]


def _caret(version: Version, condition: _Condition) -> bool:
    wanted = condition.version
    if version < wanted:
        return False
    (major, minor, patch), (v_major, v_minor, v_patch) = wanted.numbers, version.numbers
    if major > 0 or condition.wild == "minor":
        return v_major == major
    if v_major > 0:
        return False
    if minor > 0 or condition.wild == "patch":
        return v_minor == minor
    return v_minor == 0 and v_patch == patch


_CHECKS: dict[str, Callable[[Version, _Condition], bool]] = {
    "": _equal,
    "=": _equal,
    "!=": _not_equal,
    ">": _greater,
    "<": lambda version, condition: version < condition.version,
    ">=": _at_least,
    "=>": _at_least,
    "<=": _at_most,
    "=<": _at_most,
    "~": _tilde,
    "~>": _tilde,
    "^": _caret,
}
