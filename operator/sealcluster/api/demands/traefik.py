"""What Traefik demands."""

import re
from collections.abc import Iterator

from sealcluster.api.demands.base import Demands, Values
from sealcluster.api.field_errors import FieldError
from sealcluster.api.scalars import DNS_NAME_PATTERN, is_ip
from sealcluster.api.spec import SealClusterSpec

_MAX_NAME = 253


class Traefik(Demands):
    """Its address needs no entry of metallb in the spec: MetalLB goes on running when its entry is deleted."""

    def value_errors(self, spec: SealClusterSpec, values: Values, path: str) -> Iterator[FieldError]:
        """Yield an error for each malformed address or name. `address` may have several, with commas between them."""
        address = values.get("address")
        if address and not all(is_ip(each.strip()) for each in address.split(",")):
            yield FieldError(f"{path}.address", "must be an address from the range of metallb, such as 10.0.0.240")
        secret = values.get("defaultCertificate")
        if secret and not _is_name(secret):
            message = "must be the name of a Secret in the namespace traefik, without the namespace, such as default-tls"
            yield FieldError(f"{path}.defaultCertificate", message)
        published = values.get("publishedAddress")
        if published and not _can_be_published(published):
            message = "must be one IP address, or a DNS name in lower case, such as ingress.example"
            yield FieldError(f"{path}.publishedAddress", message)


def _is_name(text: str) -> bool:
    return len(text) <= _MAX_NAME and re.fullmatch(DNS_NAME_PATTERN, text) is not None


def _can_be_published(text: str) -> bool:
    """Return True for an address or a DNS name. The recipe takes a text with letters and without colons for a name."""
    if is_ip(text.strip()):
        return re.fullmatch("[0-9a-fA-F.:]+", text) is not None  # Kubernetes takes neither blanks nor a zone
    return _is_name(text) and re.search("[a-z]", text) is not None
