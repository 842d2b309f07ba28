"""Edits of spec.hosts, and of the way to the hosts."""

from __future__ import annotations

from simulator.day_two.administrator import Administrator, Entry
from simulator.day_two.lasting import Fault, names_host
from simulator.day_two.operations import records

JUMP_HOST = "10.0.9.9"


async def add_host(admin: Administrator) -> None:
    """Add a worker or a control-plane host. Nothing joins an adopted cluster without images."""
    role = admin.rng.choice(("worker", "control-plane")) if len(admin.control_plane()) < 3 else "worker"
    if admin.spec.get("images"):
        number = 30 + int(admin.new_value())
        admin.add_host(f"n{number}", number, role)
        admin.apply()


async def remove_host(admin: Administrator) -> None:
    """Take a host out of the spec."""
    if hosts := admin.dispensable_hosts():
        host = admin.rng.choice(hosts)
        admin.hosts.remove(host)
        admin.removed[host["name"]] = {**host, "maintenance": False}
        admin.apply()


async def toggle_worker_role(admin: Administrator) -> None:
    """Give the role worker to the control-plane hosts that lack it, and take it from the others."""
    for host in admin.hosts:
        if "control-plane" in host["roles"]:
            host["roles"] = sorted(set(host["roles"]) ^ {"worker"})
    admin.apply()


async def guard_removals(admin: Administrator) -> None:
    """Make every removal of a host wait for a person from now on, who approves it only at the end, by the remedy."""
    admin.sim.approves_removals = False
    admin.spec["rollout"]["removalApproval"] = "Always"
    admin.apply()


async def remove_in_small_edits(admin: Administrator) -> None:
    """Take two hosts out of the spec, one after the other, so that their removals add up."""
    await remove_host(admin)
    await admin.wait(60)
    await remove_host(admin)


async def shorten_hosts(admin: Administrator) -> None:
    """Apply an overlay that repeats the entry of one control-plane host, and so drops all others. Revert it later."""

    def at_work() -> set[str]:
        return {machine.name for machine in admin.model.machines.values() if machine.owner is not None}

    whole = admin.hosts
    staying = {host["name"] for host in whole} & at_work()
    first = next(host for host in whole if "control-plane" in host["roles"])
    admin.spec["hosts"] = [{**first, "roles": ["control-plane"], "taints": None}]
    approves_otherwise, admin.sim.approves_removals = admin.sim.approves_removals, False
    admin.apply()
    await admin.wait(5)
    await admin.rng.choice((records.replay_annotations, records.old_records, records.replace_pod))(admin)
    await admin.wait(admin.rng.choice((60, 120)))
    left = staying - at_work()
    assert not left, f"{sorted(left)} left without an approval"
    admin.spec["hosts"] = whole
    admin.apply()
    await admin.wait(0)
    admin.sim.approves_removals = approves_otherwise


async def maintenance(admin: Administrator) -> None:
    """Set a host aside instead of the last one. Validation refuses that for fewer than three control-plane hosts."""
    is_redundant = len(admin.control_plane()) >= 3
    hosts = [host for host in admin.hosts if not host.get("maintenance") and (is_redundant or "control-plane" not in host["roles"])]
    chosen = admin.rng.choice(hosts) if hosts else None
    for host in admin.hosts:
        host["maintenance"] = host is chosen
    admin.apply()
    if chosen is None:
        return

    def end() -> None:
        chosen["maintenance"] = False
        admin.apply()

    name = chosen["name"]
    admin.faults.append(Fault(f"the maintenance of {name}", names_host(name), end, lambda: chosen["maintenance"], is_wanted=True))


async def move_host(admin: Administrator) -> None:
    """Give one machine another address while it runs."""
    _renumber(admin, [admin.rng.choice(admin.hosts)])


async def move_all(admin: Administrator) -> None:
    """Switch all machines off, and on in another network."""
    running = [machine for machine in admin.model.machines.values() if machine.powered]
    for machine in running:
        admin.model.power_off(machine)
    _renumber(admin, admin.hosts)
    await admin.wait(60)
    for machine in running:
        admin.model.power_on(machine)


async def move_gently(admin: Administrator) -> None:
    """Give all machines a second address, which becomes their node address."""
    subnet = _new_subnet(admin)
    for host in () if admin.has_foreign_hosts() else admin.hosts:
        host["nodeIP"] = f"{subnet}.{host['address'].rpartition('.')[2]}"
        admin.model.network.put(host["nodeIP"], admin.model.machine(host["name"]))
    admin.apply()


def _new_subnet(admin: Administrator) -> str:
    """Return the first three numbers of unused addresses outside the cluster's networks."""
    high, low = divmod(int(admin.new_value()), 256)
    return f"10.{200 + high}.{low}"


def _renumber(admin: Administrator, hosts: list[Entry]) -> None:
    if admin.has_foreign_hosts():
        return
    subnet = _new_subnet(admin)
    for host in hosts:
        host["address"] = f"{subnet}.{host['address'].rpartition('.')[2]}"
    admin.model.network.renumber([(admin.model.machine(host["name"]), host["address"]) for host in hosts])
    admin.apply()


async def use_jump_host(admin: Administrator) -> None:
    """Put the machines behind a jump host."""
    admin.spec["ssh"]["bastion"] = {"address": JUMP_HOST}
    admin.model.network.bastion = JUMP_HOST
    admin.apply()
