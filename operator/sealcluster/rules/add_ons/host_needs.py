"""Decides whether the hosts that have joined can run an application that is added later."""

from sealcluster.core.errors import TerminalError
from sealcluster.core.images.needs import MODULES, POLICY_AGENT_MODULES, USUAL, declared
from sealcluster.core.images.resolved import ImageInfo
from sealcluster.core.network.network_plugins import policy_agent_entry
from sealcluster.core.view import ClusterView
from sealcluster.core.waits import Wait, for_time
from sealcluster.rules.preflight.again import unfit_for_modules


def check_joined_hosts(view: ClusterView, image: ImageInfo) -> Wait | None:
    """Raise TerminalError if a host in service lacks a kernel module for an application that is not installed yet.

    Return the wait for a host that was not asked for them.
    """
    agent = policy_agent_entry(view.spec)
    modules = declared([image], MODULES) | (POLICY_AGENT_MODULES if agent is not None and agent.name == image.name else frozenset())
    if not modules or image.name in view.state.guests or image not in view.applications:
        return None
    for host in view.desired_hosts:
        if host.facts is None or host.set_aside or not view.joined(host):
            continue
        if not modules <= USUAL.modules | host.facts.asked.modules:
            return for_time(f"{host.name} to be asked for its kernel modules")
        for check in unfit_for_modules(view, host, modules):
            raise TerminalError(f"{image.name} is not installed: {host.name}: {check.message}", reason=check.reason, remedy=check.remedy)
    return None
