"""Fixtures for management planes. Planes can run in parallel, and nothing remains after a test."""

import os
import secrets
from collections.abc import Iterator
from contextlib import contextmanager

import pytest

from sealab import plane as planes
from sealab.plane import Plane
from sealab.plane.process import Process
from sealcluster.kube.resources import Resource


@contextmanager
def fresh_plane(prefix: str = "test") -> Iterator[Plane]:
    """Provides a new plane, and removes it afterwards. Also removes planes of killed test runs."""
    planes.sweep()
    name = f"{prefix}-{os.getpid()}-{secrets.token_hex(3)}"
    try:
        yield Plane.up(name, owner=Process.of(os.getpid()))
    finally:
        planes.down(name)


@pytest.fixture
def plane(needs_binaries: None) -> Iterator[Plane]:
    """Provides a management plane for one test."""
    with fresh_plane() as running:
        yield running


@pytest.fixture(scope="module")
def module_plane(needs_binaries: None) -> Iterator[Plane]:
    """Provides one management plane for all tests of a module."""
    with fresh_plane() as running:
        yield running


NAMESPACES = Resource("", "v1", "namespaces", "Namespace", namespaced=False)
