"""Finds SealClusters with `deletionPolicy: Reset` that Flux or Argo CD applies by force.

When the API server refuses an edit, a forced sync deletes the object and creates it again. One mistyped field then erases the cluster.
"""

from collections.abc import Iterator

from sealcluster.api import DeletionPolicy
from sealcluster.cli.input.delivery import Carrier, Delivery, values_of
from sealcluster.cli.input.repository import Repository
from sealcluster.cli.input.text_files import display_name

_FLUX_FORCE = "kustomize.toolkit.fluxcd.io/force"
_ARGO_OPTIONS = "argocd.argoproj.io/sync-options"
_ARGO_FORCE = "Force=true"


def forced_resets(repository: Repository) -> Iterator[str]:
    """Yields a warning for each such SealCluster."""
    at_risk = {name: entry for name, entry in repository.entries.items() if entry.cluster.spec.deletion_policy is DeletionPolicy.RESET}
    if not at_risk:
        return
    delivery = Delivery(repository, (repository.root,))
    for name, entry in at_risk.items():
        marks = {**entry.cluster.metadata.labels, **entry.cluster.metadata.annotations}
        causes = [carrier.name for carrier in delivery.carriers_of(entry.path) if _forces(carrier)]
        if marks.get(_FLUX_FORCE, "").lower() == "enabled":
            causes.append(_FLUX_FORCE)
        if _ARGO_FORCE in marks.get(_ARGO_OPTIONS, ""):
            causes.append(_ARGO_OPTIONS)
        if causes:
            yield (
                f"{repository.label(display_name(entry.path), name)}{causes[0]} forces its sync, so an edit that the API server refuses "
                "deletes the SealCluster, and deletionPolicy: Reset erases the cluster: remove one of the two"
            )


def _forces(carrier: Carrier) -> bool:
    """Returns True for an object of Flux or Argo CD that syncs by force."""
    return carrier.settings.get("force") is True or _ARGO_FORCE in str(values_of(carrier.settings, "syncOptions"))
