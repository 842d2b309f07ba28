"""Which hosts have a firewall that we open for the cluster, and who has to wait for that. Pure."""

from __future__ import annotations

from collections.abc import Iterable
from dataclasses import replace

from sealcluster.core.digest import digest
from sealcluster.core.host_view import HostView
from sealcluster.core.journal_steps import CLAIM_JOB
from sealcluster.core.plan import Action, ActionType, Stops, action_key
from sealcluster.core.view import ClusterView
from sealcluster.rules import waits
from sealcluster.rules.environment import host_env

FIREWALL = "firewall"
"""Name of the phase, and its journal step."""
OPEN = ActionType("open", "open the firewall for the cluster", Stops.NOTHING)

LABEL = "sealcluster.io/firewall"
"""Label of a root file system image whose scripts leave the host's firewall on."""
VARIABLE = "manageFirewall"
"""Variable with which people keep us out of a host's firewall: `false`."""


def managed(view: ClusterView, host: HostView) -> bool:
    """True if the host's firewall is on and ours to open. Once it has our rules, they follow whatever the image is."""
    if host.facts is None or not host.facts.firewalls:
        return False
    asked = FIREWALL in host.facts.journal or any(i.labels.get(LABEL) == "true" for i in view.desired_images(host))
    return asked and host_env(view, host).get(VARIABLE) != "false"


def public_port(view: ClusterView, host: HostView) -> int:
    """The port that is open to everybody; 0: none."""
    return int(view.spec.endpoint.port) if host.was_control_plane else 0


def rules_digest(view: ClusterView, host: HostView) -> str:
    """Identity of the rules that the host needs."""
    assert host.facts is not None
    pods = ",".join(view.spec.network.pod_subnets)
    return digest(view.node_addresses_digest, pods, public_port(view, host), *host.facts.firewalls)


def outdated(view: ClusterView, host: HostView) -> bool:
    """True if the host needs other rules than it has."""
    if host.facts is None or not managed(view, host):
        return False
    return not (host.facts.firewall_intact and host.done(FIREWALL, rules_digest(view, host)))


def opening(view: ClusterView, host: HostView) -> bool:
    """True while the host's firewall may still keep out hosts of the cluster, and we are about to change that."""
    return outdated(view, host) or action_key(FIREWALL, host.name, OPEN) in view.running_keys


def after_opening(view: ClusterView, actions: Iterable[Action]) -> tuple[Action, ...]:
    """The actions, each of which waits until the firewall of its host lets the other hosts in."""
    wait = waits.for_step("its firewall to open", FIREWALL, waits.OWN_HOST)
    return tuple(replace(action, waiting_for=wait) if opening(view, view.hosts[action.host]) else action for action in actions)


def before_new_hosts(view: ClusterView) -> str:
    """What the claim of new hosts waits for: only then can preflight tell whether they reach the cluster."""
    for host in (*view.joined_control_plane, *view.registry_hosts):
        failing = action_key(FIREWALL, host.name, OPEN) in view.failures
        if follows(view, host) and opening(view, host) and not failing:
            return waits.firewall(host.name)
    return ""


def follows(view: ClusterView, host: HostView) -> bool:
    """True if the host's rules follow the cluster: from its claim on, until it has left the cluster."""
    owner = host.facts.owner if host.facts is not None else None
    ours = owner is not None and owner.cluster_id == view.state.cluster_id and owner.name == host.name
    return ours and host.entry is not None and host.done(CLAIM_JOB) and (not host.leaving or view.joined(host))
