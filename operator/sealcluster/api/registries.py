"""Registries from which workloads pull their container images (`spec.registries`)."""

from typing import Annotated

from pydantic import Field

from sealcluster.api.base import ApiModel
from sealcluster.api.images import ConfigSource
from sealcluster.api.messages import matching
from sealcluster.api.references import SecretRef
from sealcluster.api.scalars import Flag

_HOST = r"[a-z0-9]([-a-z0-9.]*[a-z0-9])?(:[0-9]{1,5})?"
Place = tuple[str, str, str]
"""Kind, name and key of a text in a Secret or ConfigMap."""


class RegistryAccess(ApiModel):
    """Login and certificate authority of one server."""

    credentials_secret_ref: SecretRef | None = None
    """Secret with the keys username and password. Every pod of the cluster can pull with this login."""

    ca_from: ConfigSource | None = None
    """Secret or ConfigMap with the CA certificates (PEM) to trust for this server."""

    @property
    def login_places(self) -> tuple[Place, ...]:
        """Where the user name and the password are; empty without a login."""
        secret = self.credentials_secret_ref
        return () if secret is None else (("Secret", secret.name, "username"), ("Secret", secret.name, "password"))

    @property
    def places(self) -> tuple[Place, ...]:
        """Where all its texts are."""
        return self.login_places if self.ca_from is None else (*self.login_places, self.ca_from.place)


class RegistryMirror(RegistryAccess):
    """Server that hosts ask before the registry itself."""

    url: Annotated[
        str, matching(rf"^https?://{_HOST}(/[-a-zA-Z0-9._]+)*/?$", "must be a URL such as https://mirror.example", max_length=512)
    ]
    """URL of the mirror. A path is the beginning of the names of its repositories, such as a project of Harbor."""


class WorkloadRegistry(RegistryAccess):
    """Registry of container images, as hosts reach it."""

    name: Annotated[
        str, matching(rf"^{_HOST}$", "must be a registry as in image names, such as docker.io or git.example:5050", max_length=260)
    ]
    """The registry as image names have it, such as docker.io or git.example:5050."""

    plain_http: Flag = False
    """Whether the registry itself is reached without TLS."""

    mirrors: Annotated[tuple[RegistryMirror, ...], Field(max_length=8)] = ()
    """Mirrors, in the order in which hosts try them."""
