"""The program's own log: written to a file, and with -v also to standard error. Progress is printed separately (`output.progress`)."""

from __future__ import annotations

import logging
import sys
from datetime import UTC, datetime
from pathlib import Path

from sealcluster.cli.output.terminal import echo
from sealcluster.core.safety.masking import current_mask
from sealcluster.core.safety.redact import escaped
from sealcluster.folders import make_folder

MAX_BYTES = 4 << 20
"""A larger log file is renamed to `<name>.1` when a command starts."""
_FIELDS = ("cluster", "host", "phase", "step", "reason", "why")
_NOISY_LIBRARIES = ("asyncio", "asyncssh", "aiohttp", "stamina")

_handlers: list[logging.Handler] = []
logging.getLogger("sealcluster").addHandler(logging.NullHandler())
"""Without a handler, Python prints log records to standard error. `convert` configures none."""


def configure(file: Path, verbose: int) -> None:
    """Sends the log to `file`, and with -v also to standard error; -vv adds debug messages. Replaces an earlier configuration."""
    root = logging.getLogger()
    for handler in _handlers:
        root.removeHandler(handler)
        handler.close()
    _handlers[:] = [_PrivateFileHandler(file), *([logging.StreamHandler(sys.stderr)] if verbose else [])]
    for handler in _handlers:
        handler.setFormatter(LineFormatter())
        root.addHandler(handler)
    level = logging.DEBUG if verbose > 1 else logging.INFO
    logging.getLogger("sealcluster").setLevel(level)
    root.setLevel(level)
    for name in _NOISY_LIBRARIES:
        logging.getLogger(name).setLevel(logging.WARNING)
    logging.captureWarnings(True)


def written_file() -> Path | None:
    """Returns the log file, if anything was written to it."""
    return next((h.path for h in _handlers if isinstance(h, _PrivateFileHandler) and h.path.exists()), None)


class LineFormatter(logging.Formatter):
    """``2026-01-31 12:00:00.000Z WARNING host=m1 phase=claim message``, followed by the traceback, if any."""

    def format(self, record: logging.LogRecord) -> str:
        """Returns the text without secrets and control characters."""
        when = datetime.fromtimestamp(record.created, UTC).isoformat(sep=" ", timespec="milliseconds").replace("+00:00", "Z")
        fields = " ".join(f"{n}={record.__dict__[n]}" for n in _FIELDS if record.__dict__.get(n) not in {None, ""})
        # The library for retries has the same message every time, and the cause in an attribute.
        retried = record.__dict__.get("stamina.caused_by")
        message = f"trying again after {retried}" if retried else record.getMessage()
        text = f"{when} {record.levelname} {fields + ' ' if fields else ''}{message}"
        return escaped(current_mask()(text + ("\n" + self.formatException(record.exc_info) if record.exc_info else "")))


class _PrivateFileHandler(logging.FileHandler):
    """Creates the file (0600, in a private directory) with the first record. A log that cannot be written never stops a command."""

    def __init__(self, path: Path) -> None:
        super().__init__(path, encoding="utf-8", delay=True)
        self.path = path
        self._reported = False

    def _open(self):  # type: ignore[no-untyped-def]  # the base class returns a private generic type
        if not self.path.parent.is_dir():
            make_folder(self.path.parent)
        if self.path.is_file() and self.path.stat().st_size > MAX_BYTES:
            self.path.replace(self.path.with_name(self.path.name + ".1"))
        self.path.touch(mode=0o600)
        return super()._open()

    def emit(self, record: logging.LogRecord) -> None:
        """Writes a record. The base class does not catch errors from opening the file."""
        try:
            super().emit(record)
        except OSError:
            self.handleError(record)

    def handleError(self, record: logging.LogRecord) -> None:  # noqa: N802 - the base class's name
        """Reports the first error."""
        if not self._reported:
            self._reported = True
            echo(f"sealcluster: cannot write the log {self.path}: {sys.exc_info()[1]}", err=True)
