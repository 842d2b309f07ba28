"""What was not observed, as a value that cannot be mistaken for False or for nothing. Pure.

A question returns an `Answer`. A value that may not have been read has the type ``T | Unknown``, and is tested with ``is UNKNOWN``.
"""

from __future__ import annotations

from enum import Enum
from typing import TYPE_CHECKING, Final, Literal, TypeAlias


class Answer(Enum):
    """The answer to a question about the outside. Compare it with `is`: mypy's check `truthy-bool` rejects it as a condition."""

    YES = "yes"
    NO = "no"
    UNKNOWN = "unknown"

    @classmethod
    def of(cls, observed: bool) -> Answer:
        """Return the answer to a question that could be observed."""
        return cls.YES if observed else cls.NO

    if not TYPE_CHECKING:  # mypy accepts every condition on a class that has this method

        def __bool__(self) -> bool:
            raise TypeError(f"{self} is no condition: compare it with `is`, and decide what an unknown means")


Unknown: TypeAlias = Literal[Answer.UNKNOWN]
UNKNOWN: Final[Unknown] = Answer.UNKNOWN
