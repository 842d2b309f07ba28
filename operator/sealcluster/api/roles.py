"""Roles of hosts, in our spelling and in sealos'."""

from __future__ import annotations

from collections.abc import Mapping
from enum import StrEnum
from typing import Any


class Role(StrEnum):
    """Role of a host in the cluster."""

    CONTROL_PLANE = "control-plane"
    WORKER = "worker"
    REGISTRY = "registry"

    @classmethod
    def _missing_(cls, value: object) -> Role | None:
        """Reads sealos' names, so that the rest of the code sees only one spelling of each role."""
        return next((cls(role) for role, name in SEALOS_ROLES.items() if name == value), None)

    @classmethod
    def __get_pydantic_json_schema__(cls, _core: object, _handler: object) -> dict[str, Any]:
        return {"type": "string", "description": cls.__doc__, "enum": list(ROLE_NAMES)}


SEALOS_ROLES: Mapping[str, str] = {Role.CONTROL_PLANE: "master", Role.WORKER: "node", Role.REGISTRY: "registry"}
"""sealos' names of the roles. Image scripts, Clusterfiles and the state record use them."""

ROLE_NAMES = tuple(dict.fromkeys([*map(str, Role), *SEALOS_ROLES.values()]))
"""Every spelling of a role that manifests and options may use."""
