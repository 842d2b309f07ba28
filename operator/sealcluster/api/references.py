"""References to Secrets and ConfigMaps, always in the namespace of the SealCluster."""

from collections.abc import Iterator

from sealcluster.api.base import ApiModel
from sealcluster.api.scalars import ObjectName, SecretKey


class SecretRef(ApiModel):
    """Reference to a Secret."""

    name: ObjectName
    """Name of the Secret, in the namespace of the SealCluster."""


class KeyRef(ApiModel):
    """Reference to one key of a Secret or ConfigMap."""

    name: ObjectName
    """Name of the Secret or ConfigMap, in the namespace of the SealCluster."""

    key: SecretKey
    """Key in the Secret or ConfigMap."""


def references_in(value: object, path: tuple[str | int, ...] = ()) -> Iterator[tuple[tuple[str | int, ...], str, str]]:
    """Yields the path in YAML, the kind and the name of every reference in a model. It needs no list of fields that could lack one."""
    if isinstance(value, SecretRef | KeyRef):
        yield path, "ConfigMap" if str(path[-1]).startswith("configMap") else "Secret", str(value.name)
    elif isinstance(value, ApiModel):
        for name, field in type(value).model_fields.items():
            yield from references_in(getattr(value, name), (*path, field.alias or name))
    elif isinstance(value, tuple):
        for index, item in enumerate(value):
            yield from references_in(item, (*path, index))
