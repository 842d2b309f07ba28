"""What Traefik demands."""

import ipaddress
from collections.abc import Iterator

from sealcluster.api.demands.base import Demands, Values
from sealcluster.api.field_errors import FieldError
from sealcluster.api.spec import SealClusterSpec


class Traefik(Demands):
    """Its address needs no entry of metallb in the spec: MetalLB goes on running when its entry is deleted."""

    def value_errors(self, spec: SealClusterSpec, values: Values, path: str) -> Iterator[FieldError]:
        """Yield an error unless `address` is empty, or consists of IP addresses with commas between them."""
        address = values.get("address")
        if address and not all(map(_is_address, address.split(","))):
            yield FieldError(f"{path}.address", "must be an address from the range of metallb, such as 10.0.0.240")


def _is_address(text: str) -> bool:
    try:
        ipaddress.ip_address(text.strip())
    except ValueError:
        return False
    return True
