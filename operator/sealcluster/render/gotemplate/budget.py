"""Limits the cost of rendering untrusted templates, and defines the interpreter's only error.

All templates of an image share one budget, so that thousands of small templates take no longer than one large one.
"""

from dataclasses import dataclass

from sealcluster.render.gotemplate.values import ValueProblem


class TemplateError(ValueError):
    """The template cannot be rendered. States the place (`name`, `line`) and the reason, but never the data.

    `problem` quotes only words of the template itself, because the data are environment values and may be secret.
    """

    def __init__(self, name: str, line: int, problem: str) -> None:
        super().__init__(f"rendering {name}:{line}: {problem}")
        self.name = name
        self.line = line


WORDS = 50_000
"""Parsing this many takes about a second. A template of the known images has about fifty."""


@dataclass(slots=True)
class Budget:
    """Remaining amounts. A charge that exceeds one raises ValueProblem."""

    words: int = WORDS
    """Words, symbols and actions of templates that may still be parsed."""
    steps: int = 100_000
    """Operations that may still be evaluated."""
    work: int = 32 << 20
    """Total number of characters that functions may still read and produce."""
    output: int = 4 << 20
    """Characters that may still be output."""

    def read(self, words: int) -> None:
        """Charge a template's words, even if the parsed template was cached. So the limit does not depend on the cache."""
        self.words -= words
        if self.words < 0:
            raise ValueProblem("the image's templates have too many words")

    def step(self) -> None:
        """Charge one operation."""
        self.steps -= 1
        if self.steps < 0:
            raise ValueProblem("the image's templates take too many steps")

    def spend(self, characters: int) -> None:
        """Charge characters that a function reads or is about to produce."""
        self.work -= characters
        if self.work < 0:
            raise ValueProblem("the image's templates handle too much text")

    def emit(self, characters: int) -> None:
        """Charge output characters."""
        self.output -= characters
        if self.output < 0:
            raise ValueProblem("the output of the image's templates is too large")
