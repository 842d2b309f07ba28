"""Asks a person at a terminal whether to install the packages that preflight misses."""

from __future__ import annotations

import sys

import typer

from sealcluster.cli.errors import print_message
from sealcluster.core.view import ClusterView
from sealcluster.rules.preflight.checks import preflight
from sealcluster.rules.preflight.packages import installations


def at_terminal() -> bool:
    """Returns True if somebody can read a question and answer it."""
    return sys.stdin.isatty() and sys.stderr.isatty()


def wants_packages(view: ClusterView) -> bool:
    """Returns True if packages are missing and the user agrees to them. A spec that says yes or no is not questioned."""
    undecided = view.spec.install_packages is None and not view.spec.paused and not view.deleting
    if not undecided or not at_terminal():
        return False
    # Without the images, the list of packages would be incomplete.
    missing = {name: found for name, found in installations(view, preflight(view)).items() if view.desired_images(view.hosts[name])}
    for name, installation in missing.items():
        print_message(f"{name} ({view.hosts[name].address}) needs: {installation.manager} install {' '.join(installation.packages)}")
    if not missing:
        return False
    question = "Install these packages now? Nothing is upgraded. [y/N]"
    return typer.prompt(question, err=True, default="", show_default=False).strip().lower() in ("y", "yes")
