"""`python -m sealcluster.controller`: entry point of the operator."""

from __future__ import annotations

import os
import sys
from pathlib import Path

from sealcluster.controller import bytecode

if __name__ == "__main__" and os.environ.get("SEALCLUSTER_STORE"):  # before the imports, which take most of the start
    bytecode.cache_in(Path(os.environ["SEALCLUSTER_STORE"]))

from sealcluster.controller.manager import Manager
from sealcluster.controller.runner import run_operator
from sealcluster.controller.settings import Settings
from sealcluster.core.errors import SealError
from sealcluster.kube.client import KubeClient
from sealcluster.wiring import Adapters, read_certificates


def main() -> int:
    """Read the settings and run the operator. Returns the exit code."""
    try:
        settings = Settings.from_environment()
    except SealError as error:
        sys.stderr.write(f"{error.with_remedy()}\n")
        return 2

    def make_manager(client: KubeClient) -> Manager:
        return Manager(
            client,
            Adapters(settings.for_images(read_certificates)),
            settings.instance,
            settings.argocd_namespace,
            settings.namespaces,
            own_cluster=settings.own_cluster,
            removal_approval=settings.removal_approval,
            argocd_labels=settings.argocd_labels,
        )

    return run_operator(make_manager, settings)


if __name__ == "__main__":
    sys.exit(main())
