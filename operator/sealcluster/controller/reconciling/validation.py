"""Keeps an invalid spec away from the engine, without ending the care of the cluster.

The CRD's schema cannot check everything: some rules need the state record, such as those for fields that are fixed once the cluster
exists. So an invalid spec can be stored in the object. A typo must not stop repairs, backups and the renewal of certificates.
The engine therefore goes on with the last valid spec, and the status says why the new one is refused.

A valid spec is not yet an accepted one. The engine decides that, and may first wait for the approval of a removal of hosts.
"""

from __future__ import annotations

from collections.abc import Mapping, Sequence

from sealcluster.api import (
    SealCluster,
    SealClusterSpec,
)
from sealcluster.api.field_errors import FieldError
from sealcluster.api.subnets import subnet_errors
from sealcluster.api.validation.immutable_fields import validate_change
from sealcluster.api.validation.spec import validate
from sealcluster.controller.reconciling.resource import Resource
from sealcluster.controller.reconciling.supervisor import Supervisor
from sealcluster.core.plan import Problem
from sealcluster.engine.records.state_store import immutable_values
from sealcluster.render.kubeadm.value_types import type_errors
from sealcluster.rules.records.running_spec import accepted_spec
from sealcluster.rules.self_managed.self_management import refused_inside


class Validator:
    """Checks the specs of one SealCluster, and remembers the last valid one."""

    def __init__(self, resource: Resource, supervisor: Supervisor) -> None:
        self._resource = resource
        self._supervisor = supervisor
        self._created_from: Mapping[str, str] = {}
        """The immutable parts of the spec that the cluster was created from; empty until the first host is touched."""
        self._last_valid: SealClusterSpec | None = None
        """The spec to go on with if the next one is refused, if known."""

    def fall_back_to(self, spec: SealClusterSpec | None) -> None:
        """Go on with this spec if a later one is refused. With None, that is the accepted spec in the state record."""
        self._last_valid = spec

    async def errors(self, cluster: SealCluster) -> list[FieldError]:
        """Return why the object's spec is invalid, or an empty list if it is valid."""
        errors = validate(cluster.spec) or await self._type_errors(cluster) or await self._immutable_field_errors(cluster)
        if errors or not self._resource.inside or cluster.spec == self._last_valid:
            return errors
        record, _ = await self._resource.management.load_state()
        before = accepted_spec(record)
        return [] if record is None or before is None else list(refused_inside(self._resource.name, before, cluster.spec, record))

    async def refuse(self, errors: Sequence[FieldError]) -> None:
        """Report an invalid spec, and let the engine go on with the last valid one. Without one, nothing is done until the spec changes."""
        more = f" (and {len(errors) - 3} more)" if len(errors) > 3 else ""
        message = "; ".join(str(error) for error in errors[:3]) + more
        spec = await self._fallback()
        if spec is None:
            await self._supervisor.stop()
            self._resource.status.refuse(errors[0].reason, message)
            return
        if (self._resource.body.get("spec") or {}).get("paused") is True:  # a pause holds whatever else is wrong
            spec = spec.model_copy(update={"paused": True})
        self._supervisor.manage(spec, Problem(errors[0].reason, f"{message}; the previous spec stays in force", cluster=True))

    async def _fallback(self) -> SealClusterSpec | None:
        """Return the last valid spec, or else the accepted one in the state record, or None.

        A spec that was edited while `kubeadm init` ran was valid then, but may not fit the cluster that has come of it.
        """
        if self._last_valid is None or validate_change(self._created_from, self._last_valid):
            record, _ = await self._resource.management.load_state()
            self._last_valid = accepted_spec(record)
        return self._last_valid

    async def _type_errors(self, cluster: SealCluster) -> list[FieldError]:
        """Find values that kubeadm cannot read. Only then is the state record needed, for the documents that the cluster has already."""
        if not type_errors(cluster.spec):
            return []
        return type_errors(cluster.spec, (await self._resource.management.load_state())[0])

    async def _immutable_field_errors(self, cluster: SealCluster) -> list[FieldError]:
        """Compare the spec with the one that the cluster was created from. That one is in the state record, whatever specs came in between."""
        if not self._supervisor.has_engine:
            self._created_from = immutable_values((await self._resource.management.load_state())[0])
        elif self._supervisor.report is not None:
            self._created_from = immutable_values(self._supervisor.report.view.state)
        return validate_change(self._created_from, cluster.spec) or subnet_errors(cluster.spec, self._created_from)
