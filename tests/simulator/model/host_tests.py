"""The timed tests of a machine. Each goes on between observations until its part answers, and fails when the kubelet would give up."""

from __future__ import annotations

import math
from dataclasses import replace

from sealcluster.core.facts import HostFacts
from sealcluster.core.ports import FactsQuery
from simulator.model.machine import MANIFESTS, Machine

BALANCERS = ("kube-sealcluster-haproxy", "kube-sealos-lvscare")
PATIENCE = {"pod": 240, "pod-network": 240, "containerd": 120, "disk": 120}
PROCESS_PATIENCE = 60
WAIT = {"pod": 17.0, "pod-network": 17.0}
SHORT_WAIT = 6.0
"""Seconds for which the observation that starts a test waits for it."""


def balancers_of(machine: Machine) -> list[str]:
    """Return the names of the machine's load balancers."""
    return [name for name in BALANCERS if machine.files.exists(f"{MANIFESTS}/{name}.yaml")]


def _durations(machine: Machine, query: FactsQuery) -> dict[str, float]:
    """Return the seconds that each test of this query takes, unless it ends at once."""
    units = machine.units
    found = {name: units.needs(name) for name in ("containerd", "kubelet", *dict(query.registries)) if units.active(name)}
    if units.refusals or units.delays:
        proxies = {"kube-proxy": units.needs("kube-proxy")} | dict.fromkeys(balancers_of(machine), units.needs("balancer"))
        found = {"disk": units.needs("disk")} | found | {name: proxies.get(name, 0.0) for name, _ in query.proxies}
        if query.pod and units.answers("containerd"):
            found |= {"pod": units.needs("pod"), "pod-network": units.needs("pod") + units.needs("network")}
    return {test: seconds for test, seconds in found.items() if seconds}


def waiting(machine: Machine, query: FactsQuery) -> float:
    """Return the seconds for which the script waits for the tests that it starts."""
    durations = _durations(machine, query)
    return sum(min(seconds, WAIT.get(test, SHORT_WAIT)) for test, seconds in durations.items() if test not in machine.units.asked)


def with_test_results(facts: HostFacts, machine: Machine, query: FactsQuery, now: float) -> HostFacts:
    """Return the facts with the tests that are pending or have had no answer in time."""
    asked, durations = machine.units.asked, _durations(machine, query)
    for test in asked.keys() - durations.keys():
        if query.pod or test not in WAIT:
            del asked[test]
    if not durations:
        return facts
    pending: list[str] = []
    failed: list[str] = []
    for test, seconds in durations.items():
        if test in WAIT and "containerd" in (*pending, *failed):
            break
        patience = PATIENCE.get(test, PROCESS_PATIENCE)
        age = now - asked.setdefault(test, now - WAIT.get(test, SHORT_WAIT))
        if age >= (seconds if seconds < patience else math.inf):
            del asked[test]
        else:
            (failed if age >= patience else pending).append(test)
    if "pod-network" in durations and "pod-network" not in asked and "pod" in pending:  # the second pod is only tested after the first
        pending.remove("pod")
    words = dict.fromkeys(pending, "no answer yet") | dict.fromkeys(failed, "no answer in 240 s")
    return replace(
        facts,
        pending_tests=tuple(pending),
        has_silent_disk="disk" in failed,
        silent_units=tuple(test for test in failed if test in machine.units.table),
        silent_containers=tuple(name for name, _ in query.proxies if name in failed),
        pod_failure=words.get("pod", facts.pod_failure),
        pod_network_failure=words.get("pod-network", facts.pod_network_failure),
    )
