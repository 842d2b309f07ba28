"""Gates: what must be true of objects in the cluster before the next host is drained."""

from enum import StrEnum
from typing import Annotated

from pydantic import Field, StringConstraints

from sealcluster.api.base import ApiModel, Rule
from sealcluster.api.messages import matching
from sealcluster.api.scalars import DnsLabel, DnsName, Duration, Flag

_LABEL_KEY = r"[A-Za-z0-9][-A-Za-z0-9_./]*"
_LABEL_VALUE = r"[-A-Za-z0-9_.]*"
_REQUIREMENT = rf"(!{_LABEL_KEY}|{_LABEL_KEY}( ?(==?|!=) ?{_LABEL_VALUE}| (in|notin) ?\({_LABEL_VALUE}(, ?{_LABEL_VALUE})*\))?)"

FieldPath = Annotated[
    str,
    matching(
        r"^[A-Za-z_][-A-Za-z0-9_]*(\.[-A-Za-z0-9_]+)*$",
        "must be names of fields with dots between them, such as status.phase; JSONPath and lists are not supported",
        max_length=128,
    ),
]


_OF_OBJECTS = ("apiVersion", "kind", "namespace", "name", "selector", "condition", "field", "values", "equalsField", "heartbeat")
"""The fields that only a gate for objects has."""


class BuiltInGate(StrEnum):
    """A gate that finds its objects by itself."""

    APPLICATIONS = "Applications"


class Gate(ApiModel):
    """A built-in gate, or objects of the cluster and what must be true of each of them. A gate that selects nothing, or cannot be read, is closed."""

    built_in: BuiltInGate | None = None
    """Applications: tunes the gate that every cluster has. The workloads that had pods on the hosts of a rollout must be as available as before.
    Otherwise no further host is drained for its update, and the cluster is not Ready. Besides it, the entry can only have settle and enabled."""

    enabled: Flag | None = None
    """With builtIn: false turns that gate off. A drain still keeps the last working pod of a workload with several replicas. Default: true."""

    api_version: (
        Annotated[
            str,
            matching(
                r"^([a-z0-9][-a-z0-9.]*/)?v[a-z0-9]+$", "must be an API version such as apps/v1 or longhorn.io/v1beta2", max_length=253
            ),
        ]
        | None
    ) = None
    """API version of the objects, such as longhorn.io/v1beta2."""

    kind: Annotated[str, matching(r"^[A-Z][A-Za-z0-9]*$", "must be a kind as in a manifest, such as Volume", max_length=63)] | None = None
    """Kind of the objects, such as Volume."""

    namespace: DnsLabel | None = None
    """Namespace of the objects. Default: all namespaces."""

    name: DnsName | None = None
    """Name of the object. Default: any name."""

    selector: (
        Annotated[
            str,
            matching(
                rf"^{_REQUIREMENT}(, ?{_REQUIREMENT})*$",
                "must be a label selector as for kubectl get -l, such as app=db,tier!=test",
                max_length=256,
            ),
        ]
        | None
    ) = None
    """Label selector as for kubectl get -l, such as app=db. Default: any labels."""

    condition: (
        Annotated[str, matching(r"^[A-Za-z][-A-Za-z0-9_./]*$", "must be the type of a condition, such as Ready", max_length=128)] | None
    ) = None
    """Type of an entry in status.conditions that must be True, such as Ready."""

    field: FieldPath | None = None
    """Field that must have one of values, or the value of equalsField, such as status.robustness."""

    values: Annotated[tuple[Annotated[str, StringConstraints(max_length=128)], ...], Field(min_length=1, max_length=16)] | None = None
    """Values that field may have. Write numbers, true and false in quotes."""

    equals_field: FieldPath | None = None
    """Another field of the same object whose value field must have, such as spec.replicas."""

    heartbeat: FieldPath | None = None
    """Field that the object's controller changes with each check of its health, such as status.ceph.lastChecked. The gate opens only after it
    has changed."""

    settle: Duration = "1m"
    """How long the objects must stay healthy after the last host is back, at most 30m. It must be longer than their controller takes to notice
    a loss. With builtIn: how long a pod that has crashed must have been Ready again. Numbers with units, such as 1m30s: m (minutes) or s."""

    rules = (
        Rule(
            "has(self.builtIn) || has(self.apiVersion)",
            lambda gate: gate.built_in is not None or gate.api_version is not None,
            "is required, such as apps/v1, unless builtIn is set",
            "apiVersion",
        ),
        Rule(
            "has(self.builtIn) || has(self.kind)",
            lambda gate: gate.built_in is not None or gate.kind is not None,
            "is required, such as Deployment, unless builtIn is set",
            "kind",
        ),
        Rule(
            # CEL reserves the word namespace.
            f"!has(self.builtIn) || !({' || '.join(f'has(self.{name})' for name in _OF_OBJECTS)})".replace("namespace", "__namespace__"),
            lambda gate: gate.built_in is None or all(gate.dump().get(name) is None for name in _OF_OBJECTS),
            "finds its objects by itself and can only have settle and enabled: move the other fields to an entry of their own",
            "builtIn",
        ),
        Rule(
            "has(self.builtIn) || !has(self.enabled)",
            lambda gate: gate.built_in is not None or gate.enabled is None,
            "is only for builtIn: to turn a gate for objects off, remove its entry",
            "enabled",
        ),
        Rule(
            "has(self.builtIn) || has(self.condition) || has(self.field)",
            lambda gate: gate.built_in is not None or gate.condition is not None or gate.field is not None,
            "must say what is true of healthy objects: set condition, field or both",
        ),
        Rule(
            "has(self.field) ? has(self.values) != has(self.equalsField) : !has(self.values) && !has(self.equalsField)",
            lambda gate: (gate.values is not None) + (gate.equals_field is not None) == (gate.field is not None),
            "must be set together with either values or equalsField",
            "field",
        ),
        Rule(
            "!has(self.kind) || self.kind != 'Secret'",
            lambda gate: gate.kind != "Secret",
            "must not be Secret, because the status shows what a gate finds",
            "kind",
        ),
    )
