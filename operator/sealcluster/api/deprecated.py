"""Names that an earlier release exported from `sealcluster.api`. For other people's code; ours never uses them.

Most of them belong to an upper layer, so they are imported only when somebody asks for them.
"""

import importlib

from sealcluster.api.conditions import Reason
from sealcluster.api.reasons.catalog import CATALOGUE, Nature


def hint(reason: Reason) -> str:
    """Deprecated: use `CATALOGUE[reason].remedy`."""
    return CATALOGUE[reason].remedy


def is_terminal(reason: Reason) -> bool:
    """Deprecated: use `CATALOGUE[reason].nature`."""
    return CATALOGUE[reason].nature is Nature.TERMINAL


def summarize(account: object = None, *, assessment: object = None) -> object:
    """Deprecated: read the status. Releases had either name for the argument."""
    return importlib.import_module("sealcluster.status.conditions").summarize(account or assessment)


_PLACES = {
    "Account": ("sealcluster.status.conditions", "Assessment"),
    "Finding": ("sealcluster.core.conditions", "ConditionValue"),
    "Note": ("sealcluster.status.conditions", "Cause"),
    "begin": ("sealcluster.status.conditions", "begin"),
    "compact": ("sealcluster.status.compact", "compact"),
    "hint": (__name__, "hint"),
    "is_terminal": (__name__, "is_terminal"),
    "phase_word": ("sealcluster.status.conditions", "phase_word"),
    "set_conditions": ("sealcluster.status.conditions", "set_conditions"),
    "summarize": (__name__, "summarize"),
    "timestamp": ("sealcluster.status.conditions", "timestamp"),
}
NAMES = list(_PLACES)


def resolve(name: str) -> object:
    """Returns what a deprecated name stands for. Raises AttributeError for any other name."""
    if name not in _PLACES:
        raise AttributeError(f"module 'sealcluster.api' has no attribute {name!r}")
    module, successor = _PLACES[name]
    return getattr(importlib.import_module(module), successor)
