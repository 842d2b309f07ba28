"""Errors that this project raises on purpose.

::

    SealError
    ├── TransientError      retried with backoff: lost connection, HTTP 5xx, a registry that does not answer
    │   ├── JobFailed       a job on a host ended with a non-zero exit code
    │   ├── HostAnswers     a host cannot be observed, although its machine runs
    │   │   └── ConnectionRefused   its SSH port refuses connections
    │   └── StateConflict   the state record was changed by another process: load it again and plan again
    ├── TerminalError       fails again with the same inputs: bad credentials, unsupported image, host of another cluster
    │   ├── LoginRefused    a BMC has refused the login
    │   └── HostKeyMismatch a host showed another key than the known one
    └── Fenced              a newer operator took over: stop, and change nothing
        └── Rewound         the store of the records was restored: stop, and read everything again

Any other exception is a bug. It is reported as ``InternalError``, with its traceback in the log.
"""

from __future__ import annotations

from typing import NamedTuple

from sealcluster.api.conditions import Reason
from sealcluster.api.remedies import Remedy, for_operator, joined


class SealError(Exception):
    """A failure with everything a person needs: what failed, where, why (`reason`) and what to do (`remedy`).

    `output` holds the last lines of the failed step, already redacted. `unit_log` holds the last lines of the related systemd `unit`.
    """

    default_reason = Reason.INTERNAL_ERROR

    def __init__(
        self,
        message: str,
        *,
        reason: Reason | None = None,
        host: str | None = None,
        step: str | None = None,
        exit_code: int | None = None,
        output: str = "",
        remedy: str | Remedy = "",
        unit: str = "",
        unit_log: str = "",
    ) -> None:
        super().__init__(message)
        self.message = message
        self.reason = reason or self.default_reason
        self.host = host
        self.step = step
        self.exit_code = exit_code
        self.output = output
        self.remedy = remedy
        self.unit = unit
        self.unit_log = unit_log

    def with_remedy(self) -> str:
        """Return the message and the remedy as one text, for a log or as a part of another message."""
        return for_operator(joined(self.message, self.remedy))


class TransientError(SealError):
    """Retried with backoff."""

    default_reason = Reason.PROGRESSING_WITH_RETRY


class JobFailed(TransientError):
    """A job on a host was observed to end with `exit_code`.

    After any other error, even one with an exit code, the job may still be running.
    """

    def for_good(self, message: str, reason: Reason, remedy: str | Remedy) -> TerminalError:
        """Return the same failure as one that is not retried."""
        return TerminalError(
            message, reason=reason, host=self.host, step=self.step, exit_code=self.exit_code, output=self.output, remedy=remedy
        )


class HostAnswers(TransientError):
    """The host cannot be observed, but it has answered: it has refused or closed the connection, or is too slow. So it runs."""


class ConnectionRefused(HostAnswers):
    """The host has refused a connection to its SSH port: sshd does not listen, or a firewall or its rate limit rejects us."""


class StateConflict(TransientError):
    """Another process changed the state record: the compare-and-swap failed."""

    default_reason = Reason.STATE_CONFLICT


class UnknownKind(TransientError):
    """The cluster's API does not serve this kind of object in this version. A new definition takes a moment."""


class TerminalError(SealError):
    """A person must change something. A retry alone does not help."""


class RefusedKey(NamedTuple):
    """A public host key in OpenSSH format, and the fingerprints of the keys that were expected in its place."""

    key: str
    expected: tuple[str, ...]


class HostKeyMismatch(TerminalError):
    """A host showed the key in `refused`, and another one is known."""

    def __init__(self, message: str, refused: RefusedKey, *, host: str, remedy: str | Remedy = "") -> None:
        super().__init__(message, reason=Reason.HOST_KEY_MISMATCH, host=host, remedy=remedy)
        self.refused = refused


class LoginRefused(TerminalError):
    """A BMC has refused the login. Repeating it would lock the account."""


class Fenced(SealError):
    """A newer fencing number exists: this operator no longer manages the cluster."""

    default_reason = Reason.FENCED


class Rewound(Fenced):
    """The store of the records has gone back in time, with the spec. What this process remembers of them must not be used."""

    default_reason = Reason.STATE_CONFLICT


def invalid_spec(message: str, remedy: str | Remedy = "") -> TerminalError:
    """Return the error for a mistake in a spec or in the options of a command."""
    return TerminalError(message, reason=Reason.INVALID_SPEC, remedy=remedy)
