"""Fault injection. Every function takes the lab and one of its machines."""

import re
import secrets
import shlex
import shutil

from sealab.command import run
from sealab.errors import LabError
from sealab.machines import Lab, Machine, network
from sealab.machines.disk import fill_disk as _fill
from sealab.machines.disk import free_disk as _free
from sealab.machines.lifecycle import boot, create, kind_of
from sealab.machines.locks import global_lock, lab_lock
from sealab.machines.ssh import wait_for_sshd
from sealab.machines.state import load_state, save_state


def cut(lab: Lab, machine: Machine) -> None:
    """Disconnects a machine at the switch: packets are lost, but the machine's own link stays up."""
    run("ip", "link", "set", _link(lab, machine), "nomaster", lab=lab.name)


def heal(lab: Lab, machine: Machine) -> None:
    """Undoes `cut`."""
    run("ip", "link", "set", _link(lab, machine), "master", lab.layout.bridge, lab=lab.name)


def throttle(lab: Lab, machine: Machine, rate: str) -> None:
    """Limits a machine's link in both directions. `rate` has the syntax of tc(8): 10mbit, 500kbit."""
    if not re.fullmatch(r"[0-9.]+[kmg]?(bit|bps)", rate):
        raise LabError(f"throttling {machine.name}: {rate!r} is not a rate; write 10mbit, 500kbit or 1gbit")
    limit = ["root", "tbf", "rate", rate, "burst", "64kb", "latency", "100ms"]
    run("tc", "qdisc", "replace", "dev", _link(lab, machine), *limit, lab=lab.name)
    machine.exec(f"tc qdisc replace dev eth0 {' '.join(limit)}")


def unthrottle(lab: Lab, machine: Machine) -> None:
    """Undoes `throttle`."""
    run("tc", "qdisc", "del", "dev", _link(lab, machine), "root", lab=lab.name)
    machine.exec("tc qdisc del dev eth0 root")


def power_off(lab: Lab, machine: Machine) -> None:
    """Cuts a machine's power: all processes and memory are lost, the disk stays."""
    kind_of(machine.record).stop(lab.layout, machine.record)


def power_on(lab: Lab, machine: Machine) -> None:
    """Boots a machine that is off. Returns when its sshd answers."""
    if machine.status not in ("off", "stopped"):
        raise LabError(f"powering on {machine.name}: it is {machine.status}")
    kind_of(machine.record).stop(lab.layout, machine.record)
    boot(lab.layout, machine.record, lab.state.network)
    _save(lab, machine)


def reboot(lab: Lab, machine: Machine) -> None:
    """Powers a machine off and on. A machine with `cloud_hosts` rewrites /etc/hosts."""
    power_off(lab, machine)
    power_on(lab, machine)


def reinstall(lab: Lab, machine: Machine) -> None:
    """Gives a machine a new disk with a fresh system: another machine ID and other host keys, but the same address and login."""
    power_off(lab, machine)
    shutil.rmtree(lab.layout.machine_data(machine.name))
    machine.machine_id = machine.record.machine_id = secrets.token_hex(16)
    create(lab.layout, machine.record, lab.state.network)
    _save(lab, machine)


def set_address(lab: Lab, machine: Machine, address: str) -> None:
    """Gives a machine another address of the lab's network from its next boot on."""
    machine.address = machine.record.address = address
    _save(lab, machine)


def change_network(lab: Lab) -> None:
    """Gives the lab another subnet. Its machines must be off. The bridge keeps its former address too, for the lab's registry."""
    if running := [machine.name for machine in lab.machines.values() if machine.status != "off"]:
        raise LabError(f"changing the network of lab {lab.name}: switch {', '.join(running)} off first")
    with lab_lock(lab.layout), global_lock():
        lab.state, subnet = load_state(lab.layout), network.choose_subnet()
        lab.state.subnet = str(subnet)
        save_state(lab.layout, lab.state)
    run("ip", "addr", "add", f"{network.bridge_address(subnet)}/{subnet.prefixlen}", "dev", lab.layout.bridge, lab=lab.name)
    for machine in lab.machines.values():
        set_address(lab, machine, network.machine_address(subnet, machine.record.index))


def pause(lab: Lab, machine: Machine) -> None:
    """Freezes a machine: it keeps its connections but does not answer, as with a stalled hypervisor."""
    kind_of(machine.record).pause(lab.layout, machine.record)


def resume(lab: Lab, machine: Machine) -> None:
    """Undoes `pause`."""
    kind_of(machine.record).resume(lab.layout, machine.record)


def fill_disk(lab: Lab, machine: Machine, leave: int = 0) -> None:
    """Fills the machine's disk except for `leave` bytes. Does not affect other machines."""
    if machine.record.kind == "vm":
        raise LabError(f"filling the disk of {machine.name}: the host has no access to a virtual machine's disk")
    _fill(lab.layout, machine.name, leave)


def free_disk(lab: Lab, machine: Machine) -> None:
    """Undoes `fill_disk`."""
    _free(lab.layout, machine.name)


def change_host_key(lab: Lab, machine: Machine) -> None:
    """Replaces the machine's SSH host keys, as a reinstallation or an impostor would. Updates lab.json."""
    made = machine.exec(
        "rm -f /etc/ssh/ssh_host_* && ssh-keygen -A > /dev/null && systemctl restart ssh && cat /etc/ssh/ssh_host_*_key.pub"
    )
    machine.host_keys[:] = sorted(" ".join(line.split()[:2]) for line in made.stdout.decode().splitlines())
    wait_for_sshd(machine.address, machine.port, 30)
    _save(lab, machine)


def kill_sshd(lab: Lab, machine: Machine) -> None:
    """Kills sshd and all its sessions. Only `start_sshd` or a boot starts it again."""
    machine.exec("systemctl stop ssh; for i in $(seq 100); do pkill -KILL -x sshd || exit 0; sleep 0.1; done; exit 1")


def start_sshd(lab: Lab, machine: Machine) -> None:
    """Undoes `kill_sshd`."""
    machine.exec("systemctl start ssh")
    wait_for_sshd(machine.address, machine.port, 30)


def skew_clock(lab: Lab, machine: Machine, seconds: int) -> None:
    """Shifts the output of `date` for every caller. 0 resets it. The kernel's clock does not change, because it is the host's."""
    if seconds:
        machine.exec(
            f"echo {seconds} > /etc/machine-clock-skew"
            " && { test -e /usr/bin/date.real || mv /usr/bin/date /usr/bin/date.real; }"
            " && cp /usr/local/lib/machine/skewed-date /usr/bin/date"
        )
    else:
        machine.exec("rm -f /etc/machine-clock-skew; ! test -e /usr/bin/date.real || mv /usr/bin/date.real /usr/bin/date")


def set_machine_id(lab: Lab, machine: Machine, machine_id: str) -> None:
    """Changes /etc/machine-id, as a clone of another machine or a reinstallation would."""
    if not re.fullmatch(r"[0-9a-f]{32}", machine_id):
        raise LabError(f"changing the machine-id of {machine.name}: {machine_id!r} is not 32 hex digits")
    machine.exec(f"echo {machine_id} > /etc/machine-id")
    machine.machine_id = machine.record.machine_id = machine_id
    _save(lab, machine)


def set_hostname(lab: Lab, machine: Machine, hostname: str) -> None:
    """Changes the hostname, now and for the next boot."""
    quoted = shlex.quote(hostname)
    machine.exec(f"hostname {quoted} && echo {quoted} > /etc/hostname")
    machine.record.hostname = hostname
    _save(lab, machine)


def _link(lab: Lab, machine: Machine) -> str:
    name = lab.layout.link(machine.record.index)
    if not network.interface_exists(name):
        raise LabError(f"changing the link of {machine.name}: the machine is off")
    return name


def _save(lab: Lab, machine: Machine) -> None:
    """Saves the machine's record. Reads lab.json again first, because another process may have added machines."""
    with lab_lock(lab.layout):
        state = load_state(lab.layout)
        state.machines[machine.name] = machine.record
        save_state(lab.layout, state)
