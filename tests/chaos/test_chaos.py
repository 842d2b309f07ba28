"""`make chaos MINUTES=30`: random faults on lab machines while clusters are created, grow, shrink and are deleted."""

import os
import random
import time

import pytest

from chaos.checkers import Register, StatusChecker
from chaos.fault_injector import FaultInjector
from labkit.cleanliness import REBOOTED, Intended, assert_clean, picture
from labkit.product import journal

MINUTES = float(os.environ.get("CHAOS_MINUTES", "0"))
SEED = int(os.environ.get("CHAOS_SEED", "1"))

pytestmark = [
    pytest.mark.lab,
    pytest.mark.timeout(int(MINUTES * 60) + 3600),
    pytest.mark.skipif(MINUTES == 0, reason="set a duration: make chaos MINUTES=30"),
]

SHAPES = [
    (["m1"], ["m4"]),
    (["m1", "m2", "m3"], ["m4"]),
    (["m1", "m2", "m3"], ["m4", "m5"]),
    (["m2", "m3", "m5"], ["m4"]),
    (["m2"], ["m4", "m1"]),
]

OTHER_DISK = Intended("units unit blockdev@dev-loop*.target: *", "the disk of a lab machine is a different loop device after each boot")


def test_a_cluster_reaches_its_spec_despite_random_faults(managed):
    env = managed(5)
    lab, machines = env.site.lab, env.site.lab.machines
    before = {name: picture(machine) for name, machine in machines.items()}
    rng = random.Random(SEED)
    end = time.monotonic() + MINUTES * 60
    creations, edits, writes, init_counts = 0, 0, 0, []
    with StatusChecker(env.plane) as checker, FaultInjector(lab, env.operator, SEED) as injector:
        while True:
            shape = rng.choice(SHAPES)
            env.apply(env.site.document(*shape))
            creations += 1
            env.ready(seconds=1800)
            with injector.suspended():
                env.ready(seconds=900)
                cluster = env.cluster()
                identity = cluster.get("namespace", "kube-system")["metadata"]["uid"]
            register = Register(cluster)
            for _ in range(rng.randint(1, 4)):
                if time.monotonic() > end:
                    break
                shape = rng.choice([s for s in SHAPES if set(s[0]) & set(shape[0])])
                env.apply(env.site.document(*shape))
                edits += 1
                _write_until(env, register, seconds=1800)
            with injector.suspended():
                env.ready(seconds=900)
                now = env.cluster()
                assert now.get("namespace", "kube-system")["metadata"]["uid"] == identity, "another cluster under the same name"
                if register.confirmed:
                    assert int(now.get("configmap", "register")["data"]["number"]) >= register.confirmed, "a confirmed write is gone"
                init_counts.append(_init_count(machines))
                writes += register.confirmed
            if time.monotonic() >= end:
                break
            env.delete(seconds=1200)
    env.ready(seconds=900)
    assert env.cluster().ready_nodes() == {name for part in shape for name in part}
    env.delete(seconds=600)
    summary = ", ".join(f"{count} x {kind}" for kind, count in sorted(injector.counts.items()))
    print(  # noqa: T201 - the result that the caller wants to see
        f"\n{MINUTES:g} minutes, seed {SEED}: {creations} creations, {edits} edits, {sum(injector.counts.values())} faults: {summary};"
        f" {writes} confirmed writes, {len(checker.seen)} versions of the object seen"
    )
    assert checker.wrong == []
    assert all(count <= 1 for count in init_counts), init_counts
    assert_clean(before, {name: picture(machine) for name, machine in machines.items()}, OTHER_DISK, *REBOOTED)


def _write_until(env, register, seconds):
    """Write numbers until the cluster is ready, and approve the removals that wait."""
    deadline = time.monotonic() + seconds
    while not env.is_ready():
        env.approve_waiting_removal()
        if not register.write():
            env.cluster()  # the control-plane host behind this kubeconfig may have been removed
        assert time.monotonic() < deadline, env.diagnosis()
        time.sleep(1)


def _init_count(machines):
    """Number of successful `kubeadm init` runs, according to the journals of the cluster's machines."""
    return sum(journal(machine).count(("done", "kubeadm-init")) for machine in machines.values())
