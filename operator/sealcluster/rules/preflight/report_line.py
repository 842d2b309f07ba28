"""A line of the preflight report."""

from typing import NamedTuple

from sealcluster.api.conditions import Reason
from sealcluster.api.remedies import Remedy

ERROR = "error"
WARNING = "warning"
HOST = "host"
CLUSTER = "cluster"


class Check(NamedTuple):
    """One line of the report.

    It is a tuple, because each pass makes some twenty for every host, and a frozen dataclass takes twice as long.
    """

    host: str
    id: str
    ok: bool
    message: str
    reason: Reason = Reason.PREFLIGHT_FAILED
    value: str = ""
    limit: str = ""
    remedy: str | Remedy = ""
    level: str = ERROR
    scope: str = HOST

    @property
    def blocks(self) -> bool:
        """Return True if the check failed with an error, which excludes the host or blocks the whole cluster."""
        return not self.ok and self.level == ERROR
