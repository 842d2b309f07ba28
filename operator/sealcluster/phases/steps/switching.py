"""Carry out the steps that `rules.power.outages` decides: cut the power of a host, free its pods, and power it on.

A BMC knows no fencing number. So each order is first counted in the state record, which fails for a superseded operator.
"""

from collections.abc import Callable
from dataclasses import replace

from sealcluster.api.conditions import Reason
from sealcluster.core.errors import StateConflict, TerminalError
from sealcluster.core.host_view import HostView
from sealcluster.core.ports.power import Power, System
from sealcluster.core.ports.workload import OFF_FOR_NOW
from sealcluster.core.state import StateRecord
from sealcluster.core.state.power import Cause, Outage, OutageStep
from sealcluster.core.view import ClusterView
from sealcluster.phases.base import Context
from sealcluster.phases.steps.lost_host import POLL_SECONDS, await_freed
from sealcluster.rules.power.outages import (
    CALL_OFF,
    FORGET,
    FREE,
    SWITCH_OFF,
    NextStep,
    Reading,
    has_returned,
    next_step,
    step_after_freeing,
)
from sealcluster.rules.power.proof import proven_system, reason_not_to_switch, system_in_outage
from sealcluster.rules.power.requests import with_cut_called_off


async def own_system(context: Context, view: ClusterView, host: HostView) -> System:
    """Read the BMC, and return the system that is proven to be the host. Raises TerminalError if there is none."""
    why = reason_not_to_switch(view, host)
    if not why:
        find = system_in_outage if host.outage is not None and host.outage.may_be_off else proven_system
        if system := find(view.state.bmcs[host.name], await context.executor.systems(host.name)):
            return system
        why = "another machine's BMC answers at its address now"
    remedy = "correct the host's entry bmc; if the host is off, power it on by hand"
    raise TerminalError(f"controlling the power of {host.name}: {why}", reason=Reason.BMC_UNAVAILABLE, host=host.name, remedy=remedy)


class Switching:
    """The steps of one outage. Each ends with StateConflict if another request has replaced the outage meanwhile."""

    def __init__(self, context: Context, view: ClusterView, name: str) -> None:
        self._context = context
        self._view = view
        self._name = name
        self._outage = view.state.outages[name]

    @property
    def _host(self) -> HostView:
        return self._view.hosts[self._name].with_outage(self._outage)

    async def _record(self, outage: Outage | None, also: Callable[[StateRecord], StateRecord] = lambda state: state) -> None:
        def change(state: StateRecord) -> StateRecord:
            if state.outages.get(self._name) != self._outage:
                raise StateConflict(f"controlling the power of {self._name}: another request has come meanwhile")
            return also(state.with_outage(self._name, outage))

        await self._context.executor.update_state(change)
        self._outage = outage or self._outage

    async def go_on(self) -> None:
        """Take the next step, and follow it on the BMC until it is over or has to wait."""
        step = next_step(self._view, self._host, self._outage)
        assert step is not None  # it was planned from the same view
        if step.kind is FORGET:
            await self._record(None)
        elif step.kind is FREE:
            await self._free()
        elif step.then is not None:
            await self._advance(step.then, step)
        else:
            await self._follow_bmc()

    async def _advance(self, to: OutageStep, step: NextStep) -> None:
        now = self._context.clock.now()
        if step.kind is CALL_OFF:
            await self._record(self._outage, lambda state: with_cut_called_off(state, self._name, step.why, now))
        else:
            await self._record(self._outage.at(to, now))

    async def _follow_bmc(self) -> None:
        has_pending_cut = self._outage.step == OutageStep.SWITCH_OFF and self._outage.orders
        since_order = abs(self._context.clock.now() - self._outage.time) if has_pending_cut else None
        while True:
            reading = Reading(await own_system(self._context, self._view, self._host), since_order)
            step = next_step(self._view, self._host, self._outage, reading)
            if step is not None and step.kind is SWITCH_OFF:  # no cut rests on old facts
                self._view = await self._context.executor.look_again((self._name,))
                if self._name not in self._view.hosts:
                    raise StateConflict(f"controlling the power of {self._name}: it has left the cluster")
                step = next_step(self._view, self._host, self._outage, reading)
            if step is None or step.wait:
                return
            if step.then is not None:
                await self._advance(step.then, step)
                return
            if step.order is not None:
                await self._order(reading.system, step.order)
                since_order = 0.0
            if since_order is None:
                return  # no order is pending, so the next plan decides
            self._context.progress("waiting for its BMC to obey")
            await self._context.clock.sleep(POLL_SECONDS)
            since_order += POLL_SECONDS  # counted, because the clock may jump

    async def _order(self, system: System, power: Power) -> None:
        is_cut, now = power is Power.OFF, self._context.clock.now()
        repairs = {self._name: now} if is_cut and self._outage.cause == Cause.REPAIR else {}
        counted = replace(self._outage, orders=self._outage.orders + 1, time=now if is_cut else self._outage.time)
        await self._record(counted, lambda state: replace(state, repairs={**state.repairs, **repairs}))
        await self._context.executor.switch(self._name, system, power)

    async def _free(self) -> None:
        """Free the pods and volumes of the host for as long as it is off, until none is left or the time is up."""
        node = self._view.node(self._host)
        is_empty = node is not None and await await_freed(self._context, node, OFF_FOR_NOW, self._is_off)
        if is_empty and not self._view.by_operator:
            await self._context.executor.workload.return_node(self._name)  # nobody will be there to do it when the host boots
        outage = replace(self._outage, freed=is_empty)
        await self._record(outage.at(step_after_freeing(outage), self._context.clock.now()))

    async def _is_off(self) -> bool:
        """Return True if the host's BMC says at this moment that it is off. A person's word holds until the host is seen running."""
        if self._outage.cause == Cause.IS_OFF:
            view = await self._context.executor.look_again(())  # only the API, because a host that is off takes long not to answer
            return self._name in view.hosts and not has_returned(view, view.hosts[self._name], self._outage)
        return (await own_system(self._context, self._view, self._host)).power == Power.OFF
