"""Syntax tree of a template."""

from __future__ import annotations

from dataclasses import dataclass


@dataclass(frozen=True, slots=True)
class Constant:
    """A literal: string, integer, boolean, or None for `nil`."""

    value: str | int | bool | None


@dataclass(frozen=True, slots=True)
class Field:
    """A value, or a field below it: `.a.b`, `$x.a.b` or `(pipeline).a.b`."""

    path: tuple[str, ...]
    of: str | Pipe | None = None
    """The name of a variable, or a pipeline in parentheses; None for the dot."""


@dataclass(frozen=True, slots=True)
class Function:
    """The name of a function. Its arguments are the rest of the command."""

    name: str


Operand = Constant | Field | Function


@dataclass(frozen=True, slots=True)
class Pipe:
    """`$x := command | command`."""

    line: int
    declares: tuple[str, ...]
    assigns: bool
    commands: tuple[tuple[Operand, ...], ...]


@dataclass(frozen=True, slots=True)
class Choice:
    """if / else if / else, with / else with / else."""

    kind: str
    branches: tuple[tuple[Pipe, tuple[Node, ...]], ...]
    """The condition and the body of each arm."""
    otherwise: tuple[Node, ...]


@dataclass(frozen=True, slots=True)
class Range:
    """range … else."""

    pipe: Pipe
    body: tuple[Node, ...]
    otherwise: tuple[Node, ...]


@dataclass(frozen=True, slots=True)
class Jump:
    """`break` or `continue`."""

    kind: str


Node = str | Pipe | Choice | Range | Jump
"""A string is text outside of the braces. The value of a pipeline is output, unless it only sets a variable."""
