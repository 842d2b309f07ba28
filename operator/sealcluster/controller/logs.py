"""Configures logs on stderr: one JSON object per line, or lines for people.

Each line is masked by the mask of the cluster whose task writes it.
"""

from __future__ import annotations

import asyncio
import json
import logging
import sys
from datetime import UTC, datetime
from typing import Any

from sealcluster.core.safety.masking import current_mask
from sealcluster.core.safety.redact import escaped, escaped_in_quotes

FIELDS = ("cluster", "host", "phase", "step", "reason", "why")
"""Fields that `extra` may have, in the order of the output."""
QUIET = {
    "kopf": logging.WARNING,
    # It warns that it runs in its own thread without signal handlers. That is intended: we handle signals.
    "kopf._core.reactor.running": logging.ERROR,
    "aiohttp.access": logging.WARNING,
    "asyncssh": logging.WARNING,
    "stamina": logging.ERROR,
}
"""Minimum levels of libraries whose other messages repeat ours."""

log = logging.getLogger("sealcluster.controller")


class JsonFormatter(logging.Formatter):
    """One JSON object per line: time, level, logger, message, the fields that have a value, and the traceback."""

    def format(self, record: logging.LogRecord) -> str:
        """Return one line."""
        mask = current_mask()
        entry: dict[str, Any] = {
            "time": datetime.fromtimestamp(record.created, UTC).isoformat(timespec="milliseconds").replace("+00:00", "Z"),
            "level": record.levelname.lower(),
            "logger": record.name,
            "message": mask(record.getMessage()),
            **{name: mask(str(value)) for name, value in fields_of(record).items()},
        }
        if record.exc_info:
            entry["exception"] = mask(self.formatException(record.exc_info))
        return escaped_in_quotes(json.dumps(entry, ensure_ascii=False))


class ConsoleFormatter(logging.Formatter):
    """Lines such as ``12:00:01 WARNING default/demo m1 init: message``."""

    def format(self, record: logging.LogRecord) -> str:
        """Return one line, followed by the traceback if there is one."""
        fields = fields_of(record)
        where = " ".join(str(fields[name]) for name in ("cluster", "host", "phase") if name in fields)
        line = f"{datetime.fromtimestamp(record.created, UTC):%H:%M:%S} {record.levelname:7} {where + ': ' if where else ''}{record.getMessage()}"
        return escaped(current_mask()(line + ("\n" + self.formatException(record.exc_info) if record.exc_info else "")))


def fields_of(record: logging.LogRecord) -> dict[str, Any]:
    """Return the fields of `extra` that have a value."""
    return {name: record.__dict__[name] for name in FIELDS if record.__dict__.get(name) not in {None, ""}}


def configure(log_format: str, level: str) -> None:
    """Send all logs to stderr. Replaces any earlier configuration."""
    handler = logging.StreamHandler(sys.stderr)
    handler.setFormatter(JsonFormatter() if log_format == "json" else ConsoleFormatter())
    root = logging.getLogger()
    root.handlers[:] = [handler]
    root.setLevel(level)
    for name, minimum in QUIET.items():
        logging.getLogger(name).setLevel(max(minimum, root.level))
    logging.captureWarnings(True)


def log_crash(task: asyncio.Task[Any], cluster: str = "") -> None:
    """Log the exception of a task that crashed, with its traceback. For `add_done_callback` of tasks that nobody awaits."""
    error = None if task.cancelled() else task.exception()
    if error is not None:
        log.error("%s crashed", task.get_name(), exc_info=error, extra={"cluster": cluster})
