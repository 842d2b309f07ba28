"""Shows a text that changes, for `status --watch`: in place on a terminal, else as a new copy after each change."""

from __future__ import annotations

from collections.abc import Sequence
from types import TracebackType
from typing import Self

import typer
from rich.console import Console
from rich.live import Live
from rich.text import Text

from sealcluster.cli.output.colors import colorize


def make_screen() -> TerminalScreen | PlainScreen:
    """Returns the screen that suits standard output."""
    console = Console(highlight=False)
    return TerminalScreen(console) if console.is_terminal and not console.is_dumb_terminal else PlainScreen()


class PlainScreen:
    """Without a terminal: prints each changed text below the last one, after an empty line."""

    def __init__(self) -> None:
        self._last: list[str] | None = None

    def __enter__(self) -> Self:
        """Prepares nothing."""
        return self

    def __exit__(self, kind: type[BaseException] | None, error: BaseException | None, trace: TracebackType | None) -> None:
        """Restores nothing."""

    def draw(self, lines: Sequence[str]) -> None:
        """Prints the whole text if it changed."""
        if list(lines) == self._last:
            return
        if self._last is not None:
            typer.echo("")
        self._last = list(lines)
        typer.echo("\n".join(lines))


class TerminalScreen:
    """Redraws the text in place, cut to the height of the terminal. Prints the last text in full at the end."""

    def __init__(self, console: Console) -> None:
        self._console = console
        self._live = Live(console=console, auto_refresh=False, vertical_overflow="crop", transient=True)
        self._lines: list[str] = []

    def __enter__(self) -> Self:
        """Starts to draw."""
        self._live.start()
        return self

    def __exit__(self, kind: type[BaseException] | None, error: BaseException | None, trace: TracebackType | None) -> None:
        """Restores the cursor and prints the last text in full."""
        self._live.stop()
        if self._lines:
            self._console.print(_unwrapped(self._lines))

    def draw(self, lines: Sequence[str]) -> None:
        """Replaces the text."""
        self._lines = list(lines)
        room = max(self._console.height - 1, 2)
        shown = self._lines if len(lines) <= room else [*self._lines[: room - 1], f"… {len(lines) - room + 1} more lines"]
        self._live.update(_unwrapped(shown), refresh=True)


def _unwrapped(lines: Sequence[str]) -> Text:
    """Returns coloured lines that are cut at the edge of the terminal. Wrapped lines could not be redrawn in place."""
    text = colorize(lines)
    text.no_wrap, text.overflow = True, "ellipsis"
    return text
