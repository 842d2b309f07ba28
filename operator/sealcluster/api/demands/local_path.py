"""What local-path demands."""

from collections.abc import Iterator

from sealcluster.api.demands.base import Demands, Values
from sealcluster.api.field_errors import FieldError
from sealcluster.api.spec import SealClusterSpec


class LocalPath(Demands):
    """Its volumes need a directory of their own."""

    def value_errors(self, spec: SealClusterSpec, values: Values, path: str) -> Iterator[FieldError]:
        """Yield an error for a relative path, and for the root directory."""
        directory = values.get("path")
        if directory is None:
            return
        is_below_root = directory.startswith("/") and directory.strip("/")
        if not is_below_root:
            yield FieldError(f"{path}.path", "must be a directory below /, such as /srv/volumes")
