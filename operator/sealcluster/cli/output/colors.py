"""Adds colours to text for a terminal. Colours only repeat what words and marks already say, so the output reads the same without them."""

from __future__ import annotations

import re
from collections.abc import Iterable

from rich.console import Console
from rich.text import Text

from sealcluster.core.safety.redact import escaped

GOOD = "green"
BAD = "red"
WARNING = "yellow"
ACTIVE = "cyan"
DIM = "dim"

STATES = {
    "Ready": GOOD,
    "NotReady": WARNING,
    "Maintenance": WARNING,
    "Degraded": WARNING,
    "Unreachable": BAD,
    "Failed": BAD,
    "Excluded": BAD,
    "Stalled": BAD,
    "Pending": DIM,
}
"""States of clusters and hosts. Any other state means work in progress (ACTIVE)."""
MARKS = {"✓": GOOD, "!": BAD, "·": DIM, "▸": ACTIVE, "+": GOOD, "~": WARNING}

_RULES = (
    re.compile(r"^(?P<bold>\S+)   (?P<state>[A-Z][A-Za-z]+)(?:   |$)"),  # first line of a status
    re.compile(r"^[├└]─ \S+ +[\d.:a-fA-F]+ +[a-z,-]+ +(?P<state>[A-Z][A-Za-z]+)(?: |$)"),  # host in a status
    re.compile(r"^[│ ]  [├└]─ (?P<mark>[!·▸]) "),  # step of a host
    re.compile(r"^  (?P<mark>[✓!·+~]) "),  # condition, or step or problem of a plan
    re.compile(r"^(?P<bad>FAILED): (?P<bold>[^:\s]+:)?"),  # failed preflight check
    re.compile(r"^(?P<warning>warning): (?P<bold>[^:\s]+:)?"),
    re.compile(r"^(?P<dim>[A-Z]+ +[A-Z]+ .*[A-Z])$"),  # header of a table
    re.compile(r"^\S+ +\S+ +(?P<bad>FAILED)(?: |$)"),  # row of the preflight table
    re.compile(r"^\S+ +\S+ +(?P<warning>warning)(?: |$)"),
    re.compile(r"^\S+ +\S+ +(?P<good>ok)(?: |$)"),
    re.compile(r"^(?P<bold>conditions|last failure|problems)$"),
)
_STYLES = {"bad": BAD, "warning": WARNING, "good": GOOD, "dim": DIM, "bold": "bold"}


def make_console(*, stderr: bool = False, soft_wrap: bool = False) -> Console:
    """Returns a console that finds neither markup nor names of emojis in a text. Give it what `styled` or `colorize` returns."""
    return Console(stderr=stderr, soft_wrap=soft_wrap, highlight=False, markup=False, emoji=False)


def styled(text: str, style: str = "") -> Text:
    """Returns the text in one style, with its control characters escaped."""
    return Text(escaped(text), style)


def colorize(lines: Iterable[str]) -> Text:
    """Returns the lines, each with a newline."""
    text = Text(end="")
    for line in lines:
        text.append_text(_colorize_line(line)).append("\n")
    return text


def _colorize_line(line: str) -> Text:
    text = styled(line)
    found = next((match for rule in _RULES if (match := rule.match(text.plain))), None)
    for group, word in (found.groupdict() if found else {}).items():
        if found is None or word is None:
            continue
        style = STATES.get(word, ACTIVE) if group == "state" else MARKS[word] if group == "mark" else _STYLES[group]
        # A waiting step is dim as a whole, so that the steps that run now stand out.
        text.stylize(style, found.start(group), len(text) if word == "·" and "─" in line else found.end(group))
    return text
