"""Errors for the answers of an API server.

::

    TransientError
    ├── Unavailable       no answer, 429, 5xx, or the 403 of a starting server: retry
    └── StateConflict
        └── Conflict      409: someone else changed the object
    TerminalError
    ├── NotFound          404
    └── Refused           400, 401, 403, 413, 422, …: the same request will fail again
"""

from __future__ import annotations

import json
import re
from collections.abc import Mapping
from dataclasses import dataclass, field
from typing import Any

from sealcluster.api.conditions import Reason
from sealcluster.api.remedies import retried, worded
from sealcluster.core.errors import SealError, StateConflict, TerminalError, TransientError

_NO_ROLE = re.compile(r'forbidden: User "[^"]*" cannot ')
_ADMISSION = re.compile(r"admission webhook|AdmissionPolicy|exceeded quota|failed quota|violates PodSecurity")
_STILL_STARTING = "not yet ready to handle request"
"""With these words and 403, an API server refuses writes until it has read the namespaces, webhooks and policies."""
UNDECLARED = "field not declared in schema"
"""With these words and 500, an API server refuses a server-side apply with a field that the CRD lacks."""
UPDATE_CRD = (
    "upgrade the chart with crds.enabled=true, or apply the file of this release: "
    "kubectl apply --server-side --force-conflicts -f sealclusters.sealcluster.io.yaml"
)
_LONGEST_MESSAGE = 1000
_LONGEST_RETRY_AFTER = 30.0


class Unavailable(TransientError):
    """There is no usable answer.

    `answered`: the server answered with an error (429, 5xx). `retry_after`: seconds to wait, as the server asked. `retryable`: the same request
    may succeed soon. `causes`: what blocks the request, such as a disruption budget.
    """

    def __init__(
        self,
        message: str,
        *,
        answered: bool = False,
        retryable: bool = True,
        retry_after: float | None = None,
        causes: tuple[str, ...] = (),
        remedy: str = "check that the API server is reachable",
    ) -> None:
        super().__init__(message, remedy=worded(remedy + "{}", retried("; the request is retried")))
        self.answered = answered
        self.retry_after = retry_after
        self.retryable = retryable
        self.causes = causes


class Conflict(StateConflict):
    """409. `after_lost_reply`: an earlier attempt of this request got no answer, so the
    conflicting change may be our own."""

    def __init__(self, message: str) -> None:
        super().__init__(message, remedy="no action needed: the object is read again")
        self.after_lost_reply = False


class NotFound(TerminalError):
    """404. To handle an absent object use `KubeClient.find`. `named`: the answer names the object, so its resource is served."""

    def __init__(self, message: str, *, named: bool = False) -> None:
        super().__init__(message)
        self.named = named


class Refused(TerminalError):
    """The API server refuses this request permanently.

    `status`: HTTP code. `named`: the answer names the invalid field or object.
    """

    default_reason = Reason.STORAGE_REFUSED

    def __init__(self, message: str, *, status: int, remedy: str = "", named: bool = True) -> None:
        super().__init__(message, remedy=remedy)
        self.status = status
        self.named = named


@dataclass(frozen=True, slots=True)
class ApiResponse:
    """A complete response."""

    status: int
    body: bytes = field(repr=False)
    headers: Mapping[str, str] = field(default_factory=dict, repr=False)

    def status_object(self) -> dict[str, Any]:
        """The `Status` object of a failure; empty if the server sent something else."""
        try:
            data = json.loads(self.body)
        except (ValueError, RecursionError):
            return {}
        return data if isinstance(data, dict) and data.get("kind") == "Status" else {}

    @property
    def lacks_role(self) -> bool:
        """True if the server's authorization has refused the request. Webhooks and quotas answer with 403 too."""
        return self.status == 403 and _NO_ROLE.search(str(self.status_object().get("message"))) is not None

    def retry_after(self) -> float | None:
        """Seconds from the Retry-After header, up to a limit; None if it is absent or a date."""
        text = self.headers.get("Retry-After", "")
        return min(float(text), _LONGEST_RETRY_AFTER) if text.isascii() and text.isdigit() else None


def error_of(answer: ApiResponse, doing: str) -> SealError:
    """The error for an answer outside of 2xx. `doing` names the verb and the object."""
    status = answer.status_object()
    text = str(status.get("message") or f"the API server answered with status {answer.status}")[:_LONGEST_MESSAGE]
    message = f"{doing}: {text}"
    match answer.status:
        case 404:
            return NotFound(message, named=bool(status.get("details")))
        case 409:
            return Conflict(message)
        case 410:
            return Unavailable(message, answered=True, retryable=False)
        case 401:
            return Refused(message, status=401, remedy="renew the token or client certificate: the API server does not accept it")
        case 403 if text.endswith(_STILL_STARTING):
            return Unavailable(message, answered=True, remedy="wait until the API server has started")
        case 403 if _ADMISSION.search(text):
            return Refused(message, status=403, remedy="let the policy, webhook or quota that the message names allow this request")
        case 403:
            return Refused(message, status=403, remedy="grant this verb in the operator's Role")
        case 408 | 429:
            causes = _causes(status.get("details"))
            return Unavailable(message, answered=True, retry_after=answer.retry_after(), retryable=not causes, causes=causes)
        case 500 if UNDECLARED in text:
            return Refused(message, status=500, remedy=UPDATE_CRD)
        case code if code >= 500:
            return Unavailable(message, answered=True, retry_after=answer.retry_after())
        case code:
            return Refused(message, status=code, named=bool(status.get("details")))


def _causes(details: object) -> tuple[str, ...]:
    """Return the message of each cause."""
    causes = details.get("causes") if isinstance(details, dict) else None
    entries = [cause for cause in causes if isinstance(cause, dict)] if isinstance(causes, list) else []
    return tuple(str(cause.get("message", ""))[:_LONGEST_MESSAGE] for cause in entries)
