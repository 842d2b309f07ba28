"""API of SealCluster: models of the resource, conditions and reasons, validation, and the schema of the CRD.

Depends only on pydantic and the standard library. `exports` lists the names. Building the models takes longer than some commands do, so
they are loaded when the first of them is asked for.
"""

import importlib
from typing import TYPE_CHECKING

from sealcluster.api.conditions import Reason as Reason
from sealcluster.api.field_errors import InvalidSealCluster as InvalidSealCluster

if TYPE_CHECKING:  # a type checker would take every mistyped name for one that `__getattr__` loads
    from sealcluster.api.exports import *  # noqa: F403 - it holds nothing else
else:

    def __getattr__(name: str) -> object:
        exports = importlib.import_module(f"{__name__}.exports")
        public = {exported: value for exported, value in vars(exports).items() if not exported.startswith("_")}
        globals().update(public, __all__=list(public))
        if name not in globals():
            raise AttributeError(f"module {__name__!r} has no attribute {name!r}")
        return globals()[name]
