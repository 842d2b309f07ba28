"""Errors of images, registries and the content store.

::

    TerminalError
    ├── InvalidReference      the text is not an image reference
    │   └── ChartRefused      Helm cannot render a chart
    ├── ImageNotFound         no such repository, tag or file
    ├── ImageAuthFailed       the registry rejects the credentials or requires some
    ├── RegistryUntrusted     the TLS certificate, address or redirect of the registry is not trusted
    ├── ArchMismatch          the image is not built for the host's architecture
    ├── UnsupportedImage      k3s, docker or cri-o flavour, or not a cluster image
    ├── ImageCollision        two container images would have the same name in the cluster's registry
    └── ImageCorrupt          the content is invalid
        ├── DigestMismatch    the content does not match its digest or size
        ├── UnsafeImage       the image has entries that must not be unpacked
        └── TooLarge          the image exceeds a limit
    TransientError
    ├── RegistryUnavailable   no answer, 5xx, 429, or a broken connection
    └── StoreFull             the content store has no space left
"""

from sealcluster.api.conditions import Reason
from sealcluster.api.remedies import Remedy
from sealcluster.core.errors import TerminalError, TransientError


class InvalidReference(TerminalError):
    """The text is not an image reference."""

    default_reason = Reason.INVALID_SPEC


class ChartRefused(InvalidReference):
    """Helm cannot render a chart. `said` is its own message."""

    def __init__(self, chart: str, said: str, *, remedy: str) -> None:
        super().__init__(f"rendering {chart}: {said}", remedy=remedy)
        self.said = said


class ImageNotFound(TerminalError):
    """No such repository, tag or file."""

    default_reason = Reason.IMAGE_NOT_FOUND


class ImageAuthFailed(TerminalError):
    """The registry rejects the credentials or requires some."""

    default_reason = Reason.IMAGE_PULL_FAILED
    from_mirror = False
    """True if a download mirror has answered so. Its login is part of its URL."""


class RegistryUntrusted(TerminalError):
    """The TLS certificate, address or redirect of the registry is not trusted."""

    default_reason = Reason.IMAGE_PULL_FAILED


class ArchMismatch(TerminalError):
    """The image is not built for this architecture. The message lists the available ones."""

    default_reason = Reason.ARCH_MISMATCH


class UnsupportedImage(TerminalError):
    """The image is of a kind that SealCluster does not install."""

    default_reason = Reason.UNSUPPORTED_IMAGE


class ImageCollision(TerminalError):
    """Two container images would have the same name in the cluster's registry."""

    default_reason = Reason.UNSUPPORTED_IMAGE


class ImageCorrupt(TerminalError):
    """The content of the image is invalid."""

    default_reason = Reason.IMAGE_CORRUPT


class DigestMismatch(ImageCorrupt):
    """The content does not match its digest or size."""


class UnsafeImage(ImageCorrupt):
    """The image has entries that must not be unpacked."""


class TooLarge(ImageCorrupt):
    """The image exceeds a limit."""


class RegistryUnavailable(TransientError):
    """The registry gives no usable answer at the moment. `delay` is the wait it asked for, in seconds."""

    default_reason = Reason.IMAGE_PULL_FAILED

    def __init__(self, message: str, *, delay: float | None = None, remedy: str | Remedy = "") -> None:
        super().__init__(message, remedy=remedy)
        self.delay = delay


class StoreFull(TransientError):
    """The content store has no space left."""

    default_reason = Reason.IMAGE_PULL_FAILED
