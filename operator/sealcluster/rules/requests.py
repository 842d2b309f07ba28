"""What annotations still ask for, and how a phase refuses that. `core.requests` remembers what was served."""

from __future__ import annotations

from sealcluster.core import requests
from sealcluster.core.plan import Action, ActionType, Stops
from sealcluster.core.view import ClusterView

REFUSE = ActionType("refuse", "record the refusal of a request", Stops.NOTHING)


def requested(view: ClusterView, annotation: str) -> str:
    """The annotation's value if it is still to be carried out; otherwise empty."""
    return requests.open_request(view.state, view.annotations, annotation, view.now)


def refuse(view: ClusterView, phase: str, annotation: str, why: str) -> tuple[Action, ...]:
    """The action that records the refusal, unless it is on record. From then on, the request's time runs out."""
    recorded = requests.refusal_of(view.state, view.annotations, annotation)
    return () if recorded is not None else (Action(phase, REFUSE, why=why),)


def refused_for_good(view: ClusterView, annotation: str) -> str:
    """Why the annotation's value was refused, once it will not be carried out any more; otherwise empty."""
    refusal = requests.refusal_of(view.state, view.annotations, annotation)
    return refusal.why if refusal is not None and not requested(view, annotation) else ""


def ask_again(view: ClusterView, annotation: str) -> str:
    """The remedy for a request that was refused for good."""
    value = requests.unused_value(view.state, annotation, view.annotations.get(annotation, ""))
    command = f"kubectl annotate sealcluster {view.name} -n {view.namespace} --overwrite {annotation}={value}"
    return f"remove the annotation {annotation}, or remove the cause and ask again: {command}"
