"""Keeps the age of Kubernetes out of tests that are about something else: each version gets that warning one day."""

from collections.abc import Iterable

from sealcluster.core.view import ClusterView
from sealcluster.status.warnings import warnings


def without_age(texts: Iterable[str]) -> tuple[str, ...]:
    """Returns the warnings, or lines of output, without the warning of an end of life."""
    return tuple(text for text in texts if "its end of life on" not in text)


def other_warnings(view: ClusterView) -> tuple[str, ...]:
    """Returns the warnings of a cluster, except that one."""
    return without_age(warnings(view))
