"""`sealcluster rotate-authorities`."""

from __future__ import annotations

from typing import Annotated

import typer

from sealcluster.api import RETIRE_AUTHORITIES_ANNOTATION, ROTATE_AUTHORITIES_ANNOTATION
from sealcluster.cli.context import Context
from sealcluster.cli.input.confirmation import confirm
from sealcluster.cli.managers.base import Wish
from sealcluster.cli.managers.choice import manager_of
from sealcluster.cli.options import ClusterArgument, ManagementOptions, WaitOptions
from sealcluster.core.requests import UNLESS_RUNNING

REFUSED = "API servers will refuse every kubeconfig that was copied before its CAs were rotated"


def rotate_authorities(
    wait: WaitOptions,
    management: ManagementOptions,
    context: Context,
    cluster: ClusterArgument = None,
    retire: Annotated[
        bool, typer.Option("--retire", help="Stop accepting the old CAs as soon as every host has new certificates.")
    ] = False,
    yes: Annotated[bool, typer.Option("-y", "--yes", help="Do not ask for confirmation.")] = False,
) -> None:
    """Rotate the cluster's CAs, for example because a key has leaked.

    The old ones stay accepted, so that people and tools can get the new kubeconfig. To end that, run the command again with --retire.
    """
    manager = manager_of(context, management, cluster)
    manager.cluster()
    # Only the state record tells whether a replacement is under way: annotations may be missing, or older than it.
    annotations = {ROTATE_AUTHORITIES_ANNOTATION: context.timestamp() + UNLESS_RUNNING}
    if retire:
        confirm("retire the old CAs of", manager.name, REFUSED, yes=yes)
        annotations[RETIRE_AUTHORITIES_ANNOTATION] = annotations[ROTATE_AUTHORITIES_ANNOTATION]
    manager.request(Wish("rotate-authorities", annotations, "rotate the CAs of {}"), wait)
