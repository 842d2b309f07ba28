"""The ways in which the data of one etcd member are damaged. Each lasts as long as that member."""

from __future__ import annotations

from simulator.model.etcd import Member
from simulator.model.kube import ModelKube
from simulator.model.machine import ETCD_DATA, Machine

INVALID_DATABASE = "failed to open database: invalid database"


def member_on(kube: ModelKube, machine: Machine) -> Member:
    """Return the member that etcd lists for this machine."""
    return next(member for member in kube.etcd.members.values() if member.machine == machine.name)


def garble(kube: ModelKube, machine: Machine) -> None:
    """Overwrite the beginning of the database."""
    member_on(kube, machine).crash = INVALID_DATABASE


def delete(_kube: ModelKube, machine: Machine) -> None:
    """Delete the data of a member that has joined."""
    machine.files.remove(ETCD_DATA)


def diverge(kube: ModelKube, machine: Machine) -> None:
    """Change a value in the database, which etcd does not notice."""
    member_on(kube, machine).diverged = True
