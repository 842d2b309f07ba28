"""Syntax tree of a template."""

from __future__ import annotations

from dataclasses import dataclass


@dataclass(frozen=True, slots=True)
class Constant:
    """A literal: string, integer, boolean, or None for `nil`."""

    value: str | int | bool | None


@dataclass(frozen=True, slots=True)
class Field:
    """A path from the dot: `.a.b`. The empty path is the dot itself."""

    path: tuple[str, ...]


@dataclass(frozen=True, slots=True)
class Variable:
    """A variable with a path from it: `$x.a`. The name `$` is the root of the data."""

    name: str
    path: tuple[str, ...]


@dataclass(frozen=True, slots=True)
class Function:
    """The name of a function. Its arguments are the rest of the command."""

    name: str


@dataclass(frozen=True, slots=True)
class Chain:
    """A path from a parenthesised pipeline: `(…).a`. The path may be empty."""

    pipe: Pipe
    path: tuple[str, ...]


Operand = Constant | Field | Variable | Function | Chain


@dataclass(frozen=True, slots=True)
class Pipe:
    """`$x := command | command`."""

    line: int
    declares: tuple[str, ...]
    assigns: bool
    commands: tuple[tuple[Operand, ...], ...]


@dataclass(frozen=True, slots=True)
class Branch:
    """One arm of an if or with."""

    pipe: Pipe
    body: tuple[Node, ...]


@dataclass(frozen=True, slots=True)
class Choice:
    """if / else if / else, with / else with / else."""

    kind: str
    branches: tuple[Branch, ...]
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
