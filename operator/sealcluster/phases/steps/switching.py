"""Cut the power of a host, free its pods, and switch it on.

A BMC knows no fencing number. So each order is first counted in the state record, which fails for a superseded operator.
"""

from __future__ import annotations

from collections.abc import Callable
from dataclasses import replace

from sealcluster.api import POWER_ANNOTATION
from sealcluster.api.conditions import Reason
from sealcluster.core.errors import StateConflict, TerminalError, TransientError
from sealcluster.core.host_view import HostView
from sealcluster.core.ports.power import Power, System
from sealcluster.core.ports.workload import OFF_FOR_NOW
from sealcluster.core.requests import with_refusal
from sealcluster.core.state import Cause, Outage, Refusal, StateRecord, Step
from sealcluster.core.view import ClusterView
from sealcluster.phases.base import Context
from sealcluster.phases.steps.lost_host import LONGEST_WAIT, POLL_SECONDS
from sealcluster.rules.power import outages
from sealcluster.rules.power.proof import proven_system, reason_not_to_switch
from sealcluster.rules.power.repair import has_absent_bmc

ORDERS = 4
"""Orders to cut the power after which an attempt is over. A busy BMC drops some, and so does an operator that is killed."""
ORDER_INTERVAL = 30.0
POWER_ON_SECONDS = 60.0
POWERING_OFF = "PoweringOff"


async def own_system(context: Context, view: ClusterView, host: HostView) -> System:
    """Read the BMC, and return the system that is proven to be the host. Raises TerminalError if there is none."""
    why = reason_not_to_switch(view, host)
    if not why:
        if system := proven_system(view.state.bmcs[host.name], await context.executor.systems(host.name)):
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
        return self._view.hosts[self._name]

    async def _record(self, outage: Outage | None, also: Callable[[StateRecord], StateRecord] = lambda state: state) -> None:
        def change(state: StateRecord) -> StateRecord:
            if state.outages.get(self._name) != self._outage:
                raise StateConflict(f"controlling the power of {self._name}: another request has come meanwhile")
            return also(state.with_outage(self._name, outage))

        await self._context.executor.update_state(change)
        self._outage = outage or self._outage

    async def advance(self, step: Step) -> None:
        """Record that this step is the next."""
        await self._record(self._outage.at(step, self._context.clock.now()))

    async def forget(self) -> None:
        """Delete the record of the outage."""
        await self._record(None)

    async def call_off(self, why: str) -> None:
        """End an outage whose host was not seen to be off. A person who has asked for it is told why."""
        note = f"{self._name} was not powered off: {why}"
        outage = replace(self._outage, note=note).at(Step.ENDED, self._context.clock.now())

        def refused(state: StateRecord) -> StateRecord:
            has_failed = outage.cause in (Cause.OFF, Cause.CYCLE) and state.power_request == outage.request
            if not has_failed:
                return state
            return replace(with_refusal(state, POWER_ANNOTATION, Refusal(outage.request, note)), power_request="")

        await self._record(outage, refused)

    async def _look_again(self) -> None:
        self._view = await self._context.executor.look_again((self._name,))
        if self._name not in self._view.hosts:
            raise StateConflict(f"controlling the power of {self._name}: it has left the cluster")

    async def switch_off(self) -> None:
        """Order the BMC to cut the power while that is still right, and wait until it says Off."""
        since_order = abs(self._context.clock.now() - self._outage.time) if self._outage.orders else ORDER_INTERVAL
        was_absent = self._outage.cause == Cause.REPAIR and has_absent_bmc(self._view, self._host)
        while (system := await own_system(self._context, self._view, self._host)).power != Power.OFF:
            if was_absent:
                await self.call_off("its BMC answers again, so it may be booting")
                return
            is_obeying = bool(self._outage.orders) and system.power == POWERING_OFF
            is_order_due = self._outage.orders < ORDERS and since_order >= ORDER_INTERVAL and not is_obeying
            if is_order_due and await self._order_cut(system):
                since_order = 0.0
            if not self._outage.orders:
                return  # the next plan says what it waits for, or calls it off
            if since_order >= outages.OBEDIENCE:
                await self.call_off(f"its BMC still reports the power as {system.power or 'unknown'}")
                return
            self._context.progress("waiting for its BMC to report Off")
            await self._context.clock.sleep(POLL_SECONDS)
            since_order += POLL_SECONDS
        await self.advance(outages.step_after_switching_off(self._view, self._outage))

    async def _order_cut(self, system: System) -> bool:
        """Order the cut if a new look at host and cluster allows it. Return True if it was ordered."""
        await self._look_again()
        view, host, outage = self._view, self._host, self._outage
        if outages.reason_to_call_off(view, host, outage) or outages.wait_before_switching_off(view, host, outage):
            return False
        now = self._context.clock.now()

        def counted(state: StateRecord) -> StateRecord:
            return replace(state, repairs={**state.repairs, self._name: now}) if outage.cause == Cause.REPAIR else state

        await self._record(replace(outage, orders=outage.orders + 1, time=now), counted)
        await self._context.executor.switch(self._name, system, Power.OFF)
        return True

    async def free(self) -> None:
        """Free the pods and volumes of the host for as long as it is off, until none is left or the time is up."""
        node = self._view.node(self._host)
        workload = self._context.executor.workload
        waited = 0.0
        is_empty = False
        while node is not None and waited <= LONGEST_WAIT and await self._is_off():
            left = await workload.free_node(node.name, node.uid, OFF_FOR_NOW)
            if is_empty := left.is_empty:
                break
            self._context.progress(f"{left.pods} pods and {left.attachments} volume attachments are left")
            await self._context.clock.sleep(POLL_SECONDS)
            waited += POLL_SECONDS
        if node is not None and is_empty and not self._view.by_operator:
            await workload.return_node(node.name)  # nobody will be there to do it when the host boots
        outage = replace(self._outage, freed=is_empty)
        await self._record(outage.at(outages.step_after_freeing(outage), self._context.clock.now()))

    async def _is_off(self) -> bool:
        """Return True if a person has said that the host is off, or its BMC says so at this moment."""
        if self._outage.cause == Cause.IS_OFF:
            return True
        return (await own_system(self._context, self._view, self._host)).power == Power.OFF

    async def switch_on(self) -> None:
        """Order the BMC to switch the host on, and wait until it says On."""
        system = await own_system(self._context, self._view, self._host)
        if system.power != Power.ON:
            await self._record(replace(self._outage, orders=self._outage.orders + 1))
            await self._context.executor.switch(self._name, system, Power.ON)
        waited = 0.0
        while system.power != Power.ON:
            if waited >= POWER_ON_SECONDS:
                text = f"powering {self._name} on: its BMC still reports the power as {system.power or 'unknown'}"
                raise TransientError(text, reason=Reason.BMC_UNAVAILABLE, host=self._name)
            await self._context.clock.sleep(POLL_SECONDS)
            waited += POLL_SECONDS
            system = await own_system(self._context, self._view, self._host)
        await self.advance(Step.BOOT)
