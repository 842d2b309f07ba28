"""The spec that a cluster runs while its update waits. `rules/records/running_spec.py` keeps track of it."""

from sealcluster.api import SealClusterSpec
from sealcluster.core.state import StateRecord


def as_running_spec(spec: SealClusterSpec, state: StateRecord) -> SealClusterSpec:
    """Return the spec with the images and settings from before an update that the control plane has not finished."""
    if not state.ran.spec:
        return spec
    return SealClusterSpec.model_validate({**spec.dump(), **state.ran.spec})
