"""Shows a text that changes, for `status --watch`: in place on a terminal, else as a new copy after each change."""

from __future__ import annotations

from collections.abc import Callable, Iterator, Sequence
from contextlib import AbstractContextManager, contextmanager, nullcontext

from rich.console import Console
from rich.live import Live
from rich.text import Text

from sealcluster.cli.output.colors import colorize, make_console
from sealcluster.cli.output.terminal import echo

Screen = Callable[[Sequence[str]], None]
"""Shows the newest lines of the text."""


def make_screen() -> AbstractContextManager[Screen]:
    """Returns the screen that suits standard output."""
    console = make_console()
    return terminal_screen(console) if console.is_terminal and not console.is_dumb_terminal else nullcontext(PlainScreen().draw)


class PlainScreen:
    """Without a terminal: prints each changed text below the last one, after an empty line."""

    def __init__(self) -> None:
        self._last: list[str] | None = None

    def draw(self, lines: Sequence[str]) -> None:
        """Prints the whole text if it changed."""
        if list(lines) == self._last:
            return
        if self._last is not None:
            echo("")
        self._last = list(lines)
        echo("\n".join(lines))


@contextmanager
def terminal_screen(console: Console) -> Iterator[Screen]:
    """Redraws the text in place, cut to the height of the terminal. Prints the last text in full at the end."""
    live = Live(console=console, auto_refresh=False, vertical_overflow="crop", transient=True)
    last: list[str] = []

    def draw(lines: Sequence[str]) -> None:
        last[:] = lines
        room = max(console.height - 1, 2)
        shown = lines if len(lines) <= room else [*lines[: room - 1], f"… {len(lines) - room + 1} more lines"]
        live.update(_unwrapped(shown), refresh=True)

    try:
        with live:
            yield draw
    finally:
        if last:
            console.print(colorize(last), soft_wrap=True)  # the terminal wraps, so that a command is copied as one line


def _unwrapped(lines: Sequence[str]) -> Text:
    """Returns coloured lines that are cut at the edge of the terminal. Wrapped lines could not be redrawn in place."""
    text = colorize(lines)
    text.no_wrap, text.overflow = True, "ellipsis"
    return text
