"""Validates `spec.images`, `spec.configs` and environment variables. Private keys in the spec are refused."""

import re
from collections.abc import Iterator, Mapping

from sealcluster.api.field_errors import FieldError
from sealcluster.api.runtime_versions import unusable_minimums
from sealcluster.api.spec import SealClusterSpec

_VARIABLE = re.compile(r"[A-Za-z_][A-Za-z0-9_]*")
_GENERATED = {"registryPassword", "registryUsername"}
_PRIVATE_KEY = re.compile(r"-----BEGIN [A-Z ]*PRIVATE KEY-----")


def image_errors(spec: SealClusterSpec) -> Iterator[FieldError]:
    """Yields all validation errors of the images, the configs and spec.env."""
    for index, image in enumerate(spec.images):
        if _repository_name(image.ref) == "k3s":
            yield FieldError(f"spec.images[{index}].ref", "k3s images are not supported: use a kubernetes image")
        for name, message in unusable_minimums(image.ref, image.recipe or 0, image.minimums):
            yield FieldError(f"spec.images[{index}].minimumVersions.{name}", message)
        yield from env_errors(image.env, f"spec.images[{index}].env")
    yield from env_errors(spec.env, "spec.env")
    names = {image.name for image in spec.images}
    for index, config in enumerate(spec.configs):
        path = f"spec.configs[{index}]"
        if config.match is not None and config.match not in names:
            yield FieldError(f"{path}.match", f"spec.images has no image {config.match}: want one of {', '.join(sorted(names))}")
        if config.path.partition("/")[0] == "registry":
            yield FieldError(
                f"{path}.path", "lies in the directory of container images, which cannot be changed: choose a file outside of registry/"
            )
        if config.data is not None:
            yield from secret_errors(config.data, f"{path}.data")


def env_errors(env: Mapping[str, str], path: str) -> Iterator[FieldError]:
    """Yields all validation errors of environment variables. The messages never contain values."""
    for name, value in env.items():
        field = f"{path}[{name}]"
        if not _VARIABLE.fullmatch(name):
            yield FieldError(field, "is not a valid name of an environment variable: want letters, digits and '_'")
        if name in _GENERATED:
            yield FieldError(field, "is generated for each cluster and stored in a Secret: remove it")
        if "\x00" in value:
            yield FieldError(field, "contains a NUL character: remove it")
        yield from secret_errors(value, field)


def secret_errors(text: str, field: str) -> Iterator[FieldError]:
    """Yields an error if the text contains a private key, because everybody who can read the SealCluster can read its spec."""
    if _PRIVATE_KEY.search(text):
        yield FieldError(field, "contains a private key: store it in a Secret and refer to the Secret")


def _repository_name(ref: str) -> str:
    """Returns the last part of the repository, without tag and digest. Empty for archives."""
    if ref.startswith(("oci-archive:", "docker-archive:")):
        return ""
    return ref.partition("@")[0].rpartition("/")[2].partition(":")[0]
