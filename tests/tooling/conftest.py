"""Tests of the tooling connect to loopback only."""

from loopback_only import loopback_only  # noqa: F401 - pytest finds the fixture here
