"""Reuses what was derived from a view for as long as nothing changes but the time.

Two views are equal if only their clocks differ. A result that was computed without reading a clock therefore holds for
every equal view. Each read of a clock is counted, so that no function has to declare its inputs.
"""

from __future__ import annotations

from collections.abc import Callable, Hashable
from dataclasses import fields
from functools import wraps
from typing import Any, Generic, TypeVar, TypeVarTuple, cast

T = TypeVar("T")
Arguments = TypeVarTuple("Arguments")
F = TypeVar("F", bound=Callable[..., Any])

Results = dict[tuple[Hashable, ...], Any]
"""Results by the function and its arguments after the view."""


class _Clocks:
    reads = 0
    """How often any clock of any view was read."""


def with_clocks(cls: type[T]) -> type[T]:
    """Count every read of the fields that the comparison of this dataclass leaves out."""
    for each in fields(cast("Any", cls)):
        if not each.compare:
            setattr(cls, each.name, _counted(f"_{each.name}"))
    return cls


def _counted(name: str) -> property:
    def read(instance: object) -> Any:
        _Clocks.reads += 1
        return getattr(instance, name)

    return property(read, lambda instance, value: object.__setattr__(instance, name, value))


class cached_property(Generic[T]):  # noqa: N801 - it stands in for the decorator of the standard library
    """A `functools.cached_property` for views. If its value depends on a clock, each use counts as a read of that clock."""

    def __init__(self, compute: Callable[[Any], T]) -> None:
        self._compute = compute
        self._name = compute.__name__
        self._timed_name = f"_timed_{self._name}"
        self.__doc__ = compute.__doc__

    def __get__(self, instance: object, owner: type | None = None) -> T:
        if instance is None:
            return cast("T", self)
        if hasattr(instance, self._timed_name):
            _Clocks.reads += 1
            return cast("T", getattr(instance, self._timed_name))
        reads = _Clocks.reads
        value = self._compute(instance)
        object.__setattr__(instance, self._name if _Clocks.reads == reads else self._timed_name, value)
        return value


def reusable(function: F) -> F:
    """Keep the results of a pure function of a view and of hashable arguments, unless it has read a clock.

    Callers must not change a result. It must hold no view of a host or cluster, because their clocks would stand still.
    """

    @wraps(function)
    def reuse(view: Any, *arguments: Hashable) -> Any:
        results: Results = view.results
        key = (function, *arguments)
        if key in results:
            return results[key]
        reads = _Clocks.reads
        value = function(view, *arguments)
        if _Clocks.reads == reads:
            results[key] = value
        return value

    return cast("F", reuse)


class LastResults:
    """The last result of each pure function that it has called. All views of a cluster share one, so it outlasts their changes."""

    def __init__(self) -> None:
        self._last: dict[Callable[..., Any], tuple[tuple[Any, ...], Any]] = {}

    def __call__(self, function: Callable[[*Arguments], T], *arguments: *Arguments) -> T:
        """Call the function, unless its last call had equal arguments. Callers must change neither those nor the result."""
        last = self._last.get(function)
        result: T = last[1] if last is not None and last[0] == arguments else function(*arguments)
        self._last[function] = arguments, result
        return result
