"""Puts the predicted effects of an edit into words."""

from collections.abc import Iterator, Sequence
from typing import Any

from sealcluster.core.objects import short_list
from sealcluster.rules.versions import effects
from sealcluster.rules.versions.effects import Awaited, Effect, Kind

_VERBS = {
    Kind.RESET: ("resets", "reset", "{hosts}"),
    Kind.DRAIN: ("drains", "drain", "{hosts}"),
    Kind.EVICT: ("evicts", "evict", "the pods of {hosts} without a drain"),
    Kind.UPDATE_IN_PLACE: ("updates", "update", "{hosts} without a drain"),
    Kind.RESTART: ("restarts", "restart", "{subject}"),
    Kind.UNINSTALL: ("uninstalls", "uninstall", "{subject}"),
    Kind.TRIGGER: ("starts", "start", "disruptive work"),
    Kind.JOIN: ("adds", "add", "{hosts}"),
    Kind.DEFERRED: ("reaches", "reach", "{hosts} only after a hold or maintenance has ended"),
    Kind.APPLY: ("applies", "apply", ""),
}
"""For each kind: the verb, its form after "may", and its object."""
_PARTS = {
    effects.KUBELET: "the kubelet",
    effects.API_SERVER: "the API server",
    effects.CONTROLLER_MANAGER: "the controller manager",
    effects.SCHEDULER: "the scheduler",
    effects.LOAD_BALANCER: "the load balancer",
    effects.POD_NETWORK: "the pod network",
    effects.HOST_NETWORK: "the pods in the host's network",
}
_WAITS = {Awaited.UNPAUSE: "once the cluster is unpaused", Awaited.APPROVAL: "after an approval", Awaited.WINDOW: "in a maintenance window"}
_NAMED = 3
"""Hosts that a line names. The JSON has all."""


def as_data(effect: Effect) -> dict[str, Any]:
    """Returns an effect for `-o json`."""
    return {
        "field": effect.field,
        "type": str(effect.kind),
        "subject": effect.subject,
        "hosts": list(effect.hosts),
        "waitsFor": [str(each) for each in effect.waits_for],
        "certain": not effect.doubt,
        "reason": effect.doubt,
        "disruptive": effect.kind.disrupts,
        "message": describe([effect]),
    }


def by_field(found: Sequence[Effect]) -> Iterator[tuple[str, str]]:
    """Yields a field and a sentence for each effect. Restarts that differ only in their subject share one."""
    groups: dict[Effect, list[Effect]] = {}
    for effect in found:
        groups.setdefault(effect._replace(subject=""), []).append(effect)
    return ((key.field, describe(group)) for key, group in groups.items())


def describe(group: Sequence[Effect]) -> str:
    """Returns the sentence for effects that differ only in their subject, such as ``drains w1, w2 after an approval``."""
    effect = group[0]
    hosts = short_list(effect.hosts, _NAMED)
    if len(effect.hosts) > _NAMED:
        hosts = f"{len(effect.hosts)} hosts ({hosts})"
    *others, last = (_PARTS.get(each.subject, each.subject) if each.kind is Kind.RESTART else each.subject for each in group)
    subject = f"{', '.join(others)} and {last}" if others else last
    verb, after_may, what = _VERBS[effect.kind]
    what = what.format(hosts=hosts, subject=f"{subject} on {hosts or 'all hosts'}" if effect.kind is Kind.RESTART else subject)
    when = ", ".join(_WAITS[each] for each in effect.waits_for) or ("at once" if effect.kind is Kind.APPLY else "")
    sentence = " ".join(filter(None, (f"may {after_may}" if effect.doubt else verb, what, when)))
    return f"{sentence}: {effect.doubt}" if effect.doubt else sentence
