"""Judges the tests of the ports between hosts: what a reply means, who is excluded, and who waits for a result."""

from collections.abc import Iterator, Mapping
from enum import Enum, auto

from sealcluster.core.network.reach import Circumstances, Finding, Link, Replies, Reply
from sealcluster.core.reuse import reusable
from sealcluster.core.view import ClusterView
from sealcluster.core.waits import Wait, WaitCause, cause_of
from sealcluster.rules import waits
from sealcluster.rules.names import CLOSED_PORTS, PREPARE_HOSTS
from sealcluster.rules.preflight.links import Demand, demands, is_new, servers
from sealcluster.rules.preflight.port_numbers import OPEN_THEM, REACH, describe
from sealcluster.rules.preflight.report_line import CLUSTER, ERROR, HOST, WARNING, Check

NAMED_PAIRS = 4
"""The number of pairs of hosts that one message names."""


class _State(Enum):
    OPEN = auto()
    SHIELDED = auto()
    UNTESTED = auto()
    WARNS = auto()
    BLOCKS = auto()


def seems_open(view: ClusterView, link: Link, reply: Reply | None) -> bool:
    """Return True if this reply needs no second look. A refusal proves the way, unless the cluster listens there."""
    target = view.hosts[link.target]
    listens = target.facts is not None and link.port in target.facts.listening and not target.is_blank
    return reply is Reply.ACCEPTED or (reply is Reply.REFUSED and not listens)


def judge(link: Link, circumstances: Circumstances, of_source: Replies, of_target: tuple[Replies, Replies]) -> Finding:
    """Return what a second attempt shows. Just before and after it, the target has tried the same port itself."""
    reply = of_source.by_endpoint.get(link.endpoint)
    own = {replies.by_endpoint.get(link.endpoint) for replies in of_target}
    is_unused = reply is Reply.REFUSED and own != {Reply.ACCEPTED}
    if reply is Reply.ACCEPTED or is_unused:
        return Finding()
    has_filter = {link.source: of_source.has_filter, link.target: of_target[0].has_filter}
    fault = "no answer" if reply is Reply.SILENT else "rejected"
    if reply is None:
        fault = f"the test did not run on {link.source}"
    elif None in own:
        fault += f", but {link.target} may have been down"
    elif circumstances.awaits_scripts:
        fault += " before the host scripts"
    elif any(has_filter[name] for name in circumstances.may_stop_filter):
        fault += ", but the image may stop the host's firewall"
    else:
        return Finding(fault)
    return Finding(fault, is_certain=False, circumstances=circumstances)


def applies(finding: Finding, demand: Demand | None) -> bool:
    """Return True if an earlier finding still says something about its link."""
    if demand is None or demand.is_shielded:
        return False
    return finding.is_certain or finding.circumstances == demand.circumstances


@reusable
def _states(view: ClusterView) -> Mapping[Link, tuple[Demand, _State]]:
    return {link: (demand, _state(view, link, demand)) for link, demand in demands(view).items()}


def _state(view: ClusterView, link: Link, demand: Demand) -> _State:
    finding = view.reach.get(link)
    if demand.is_shielded:
        return _State.SHIELDED
    if finding is None or not applies(finding, demand):
        return _State.UNTESTED
    if not finding.fault:
        return _State.OPEN
    blocks = demand.is_needed and finding.is_certain and not _reaches_a_copy(view, link)
    return _State.BLOCKS if blocks else _State.WARNS


def _reaches_a_copy(view: ClusterView, link: Link) -> bool:
    """Return True for a link to the registry whose source can pull from a copy instead. That copy must be able to fill itself."""
    if link.port not in (view.spec.registry.port, view.spec.pull_port):
        return False
    for copy in view.registry_copies:
        is_reached = view.reach.get(link._replace(target=copy.name, address=copy.node_ip)) == Finding()
        can_fill = not is_new(view, copy) or view.reach.get(link._replace(source=copy.name)) == Finding()
        if is_reached and can_fill:
            return True
    return False


def _wait_for_result(view: ClusterView, link: Link, state: _State) -> Wait | None:
    """Return the wait for a result that will come without a person, or None."""
    if state is _State.UNTESTED:
        return waits.PORT_TEST
    target = view.hosts[link.target]
    is_being_opened = state is _State.SHIELDED and target.entry is not None and not view.failing(target)
    return waits.firewall(target.name) if is_being_opened else None


@reusable
def _wait_of_creation(view: ClusterView) -> Wait | None:
    """Return what all hosts of a new cluster wait for while a port may be closed for everybody who needs it.

    The fault then lies with the network or with the first host, and leaving out the others would help nobody.
    """
    if view.initialized or not any(is_new(view, host) for host in servers(view)):
        return None
    is_suspect: dict[tuple[int, bool], bool] = {}
    pending = []
    for link, (demand, state) in _states(view).items():
        if not demand.is_needed:
            continue
        if wait := _wait_for_result(view, link, state):
            pending.append(wait)
        port_and_direction = (link.port, link.source == demand.host)
        may_block = wait is not None or state is _State.BLOCKS
        is_suspect[port_and_direction] = may_block and is_suspect.get(port_and_direction, True)
    if not any(is_suspect.values()):
        return None
    return next(iter(pending), CLOSED_PORTS)


def cut_off(view: ClusterView) -> frozenset[str]:
    """Return the new hosts that a closed port excludes."""
    return frozenset(demand.host for demand, state in _states(view).values() if state is _State.BLOCKS)


def _waits_of_hosts(view: ClusterView) -> dict[str, Wait]:
    """Return what each new host waits for because of its own links."""
    found = dict.fromkeys(cut_off(view), CLOSED_PORTS)
    for link, (demand, state) in _states(view).items():
        if not demand.is_needed or demand.host in found:
            continue
        peer = view.hosts[link.target if link.source == demand.host else link.source]
        may_be_opened_by_script = state is _State.WARNS and peer.preparing and not view.failing(peer)
        if wait := _wait_for_result(view, link, state):
            found[demand.host] = wait
        elif may_be_opened_by_script and view.hosts[demand.host].claimed:
            found[demand.host] = waits.for_step(f"the preparation of {peer.name}", PREPARE_HOSTS, peer.name)
    return found


def waits_for_ports(view: ClusterView, *, claims: bool = False) -> dict[str, Wait]:
    """Return what the work on each new host waits for until its ports have passed.

    `claims` wait only for the tests that can run already, because a firewall is opened after the claim.
    """
    of_all = _wait_of_creation(view)
    found = (*(dict.fromkeys(view.hosts, of_all).items() if of_all else ()), *_waits_of_hosts(view).items())  # its own one wins
    return {name: wait for name, wait in found if is_new(view, view.hosts[name]) and (not claims or wait.cause is WaitCause.PORT_TEST)}


def check_reach(view: ClusterView) -> Iterator[Check]:
    """Yield one line for each new host whose links have a result."""
    by_host: dict[str, dict[_State, list[Link]]] = {}
    for link, (demand, state) in _states(view).items():
        by_host.setdefault(demand.host, {}).setdefault(state, []).append(link)
    scope = CLUSTER if cause_of(_wait_of_creation(view)) is WaitCause.CLOSED_PORTS else HOST
    for name, links in by_host.items():
        if _State.BLOCKS in links:
            yield _failure(view, name, links[_State.BLOCKS], ERROR)._replace(scope=scope)
        elif _State.WARNS in links:
            yield _failure(view, name, links[_State.WARNS], WARNING)
        elif _State.UNTESTED not in links:
            value = "tested once the firewalls are open" if _State.SHIELDED in links else ""
            yield Check(name, REACH, ok=True, value=value, message="no closed port was found")


def _failure(view: ClusterView, name: str, links: list[Link], level: str) -> Check:
    """Return the line that names source, target, port and purpose of these links."""
    alike: dict[tuple[str, str, str], list[Link]] = {}
    for link in links:
        alike.setdefault((link.source, link.target, view.reach[link].fault), []).append(link)
    sentences = [f"{describe(view.spec, same)}: {fault}" for (_, _, fault), same in alike.items()]
    if len(sentences) > NAMED_PAIRS:
        sentences[NAMED_PAIRS:] = [f"and {len(sentences) - NAMED_PAIRS} more"]
    endpoints = dict.fromkeys(f"{link.address}:{link.port}" for same in list(alike.values())[:NAMED_PAIRS] for link in same)
    return Check(name, REACH, ok=False, level=level, value=" ".join(endpoints), message="; ".join(sentences), remedy=OPEN_THEM)
