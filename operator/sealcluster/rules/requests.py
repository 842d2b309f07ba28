"""Find the requests in annotations that are still open, and refuse them. `core.requests` remembers what was served."""

from sealcluster.api.remedies import Remedy, offer
from sealcluster.core import requests
from sealcluster.core.plan import Action, ActionType, Stops
from sealcluster.core.view import ClusterView
from sealcluster.rules.commands import request_command

REFUSE = ActionType("refuse", "record the refusal of a request", Stops.NOTHING)


def requested(view: ClusterView, annotation: str) -> str:
    """Return the annotation's value if it is still to be carried out. A served one is empty, like an absent one."""
    if annotation not in view.annotations:  # without a look at the clock, the phase's plan can be reused
        return ""
    return requests.open_request(view.state, view.annotations, annotation, view.now)


def refuse(view: ClusterView, phase: str, annotation: str, why: str) -> tuple[Action, ...]:
    """Plan the action that records the refusal of a request, unless it is recorded already.

    From then on, the request stays open only for `core.requests.ARMED_FOR` seconds.
    """
    if requests.refusal_of(view.state, view.annotations, annotation) is not None:
        return ()
    return (Action(phase, REFUSE, why=why),)


def reason_for_final_refusal(view: ClusterView, annotation: str) -> str | None:
    """Return why the annotation's value was refused, or None if it was not refused or may still be carried out."""
    refusal = requests.refusal_of(view.state, view.annotations, annotation)
    if refusal is None or requested(view, annotation):
        return None
    return refusal.why


def remedy_after_refusal(view: ClusterView, annotation: str) -> Remedy:
    """Return the remedy for a request whose refusal is final."""
    value = requests.unused_value(view.state, annotation, view.annotations.get(annotation, ""))
    command = request_command(view, annotation, value)
    withdrawal = f"remove the annotation {annotation}"
    return offer(f"{withdrawal}, or ask again: {command}", {annotation: value}, withdrawal)
