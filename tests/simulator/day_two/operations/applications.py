"""Add-ons, and the workloads of people."""

from __future__ import annotations

import random
from collections.abc import Callable

from sealcluster.api import SNAPSHOT_ANNOTATION
from sealcluster.api.conditions import Reason
from sealcluster.status.report import Report
from simulator import add_ons, entry_edits, former_images
from simulator.day_two import NEW_VERSION, OLD_VERSION
from simulator.day_two.administrator import Administrator, Entry
from simulator.day_two.lasting import Fault, has_reason
from simulator.day_two.remedies import follow
from simulator.model import volumes
from simulator.model.applications import Application, Applications
from simulator.model.machine import Machine

_HARM = "/etc/breaks-the-shop"


def _add_ons(admin: Administrator) -> list[Entry]:
    return [entry for entry in admin.spec["images"] if entry["name"] in add_ons.NAMES]


async def install_add_on(admin: Administrator) -> None:
    """Add an add-on, or revert its removal."""
    name = admin.rng.choice(add_ons.NAMES)
    if name not in (entry["name"] for entry in _add_ons(admin)):
        admin.spec["images"].append(add_ons.entry(name))
    next(entry for entry in _add_ons(admin) if entry["name"] == name).pop("mode", None)
    admin.apply()


async def change_add_on(admin: Administrator) -> None:
    """Change a value of an add-on, and perhaps its version."""
    entry = admin.rng.choice(_add_ons(admin))
    entry |= add_ons.entry(entry["name"], admin.rng.choice(("v1", "v2")), values={"greeting": f"number {admin.new_value()}"})
    admin.apply()


async def delete_workload(admin: Administrator) -> None:
    """Delete the Deployment of an add-on, and wait for as long as it may take to notice that."""
    workload = add_ons.deployment(admin.rng.choice(_add_ons(admin))["name"])
    add_ons.api(admin.sim).delete(workload)
    await admin.wait(120, until=lambda _report: add_ons.api(admin.sim).find(workload) is not None)


async def remove_add_on(admin: Administrator) -> None:
    """Ask for the removal of an add-on."""
    admin.rng.choice(_add_ons(admin))["mode"] = "Remove"
    admin.apply()


async def edit_entry(admin: Administrator) -> None:
    """Edit the entry of one of two add-ons with data, which the first call installs. Perhaps agree to what the last edit needs."""
    if not any(entry["ref"].startswith(entry_edits.CHART) for entry in admin.spec["images"]):
        admin.spec["images"] += entry_edits.prepare(admin.sim)
        admin.apply()
        await admin.until_ready(admin.rng.choice((20, 120)))
    report = admin.manager.report()
    for problem in report.problems if report is not None else ():
        if report is not None and problem.reason is Reason.ADD_ON_NEEDS_CONSENT and admin.rng.random() < 0.7:
            follow(admin, report, problem)
            await admin.until_ready(admin.rng.choice((5, 120)))
    admin.model.note(entry_edits.edit(admin.rng, admin.spec["images"], admin.new_value()))
    admin.apply()


async def change_packed_images(admin: Administrator) -> None:
    """Install another version of an add-on with container images of its own, or delete its entry. Hosts keep one snapshot."""
    before = [entry for entry in admin.spec["images"] if entry["name"] == former_images.NAME]
    if not before:
        former_images.push(admin.sim)
    choices = [[entry] for entry in map(former_images.entry, former_images.VERSIONS) if entry["ref"] not in str(before)]
    after = [] if before and admin.rng.random() < 0.15 else admin.rng.choice(choices)
    admin.spec["images"] = [entry for entry in admin.spec["images"] if entry not in before] + after
    admin.spec["etcd"]["snapshots"]["keep"] = 1
    admin.apply()


async def use_image(admin: Administrator) -> None:
    """Make an object with an image of that add-on, if the spec has it now."""
    kind = admin.rng.choice(("Pod", "Deployment", "CronJob", "ReplicaSet", "ControllerRevision"))
    registry = admin.rng.choice(("", "sealos.hub:5000/", "quay.io/"))
    versions = [entry["ref"].rpartition(":")[2] for entry in admin.spec["images"] if entry["name"] == former_images.NAME]
    if versions and await admin.until_ready(120):
        image = registry + former_images.database_image(versions[0])
        add_ons.api(admin.sim).apply(former_images.workload(kind, f"user-{admin.new_value()}", image))


async def stop_using_images(admin: Administrator) -> None:
    """Delete these objects."""
    api = add_ons.api(admin.sim)
    for key in [key for key in api.kube.objects if key.name.startswith("user-")]:
        api.delete(key)


async def replace_snapshots(admin: Administrator) -> None:
    """Ask for snapshots, and wait for as long as it takes to notice that older ones are gone."""
    admin.apply({SNAPSHOT_ANNOTATION: admin.new_value()})
    await admin.wait(240)


async def install_storage(admin: Administrator) -> None:
    """Install replicated storage, and set the gate for it. Two hosts may be unavailable, if it were not for the gate."""
    storage = volumes.ReplicatedStorage(admin.sim, copy_seconds=admin.rng.choice((30, 120)), lag=admin.rng.choice((0, 20, 40)))
    admin.checks.storage, storage.lost = storage, admin.lost
    admin.spec["rollout"] |= {"gates": [*admin.spec["rollout"].get("gates", ()), volumes.GATE], "maxUnavailable": admin.rng.choice((1, 2))}
    admin.apply()


async def install_applications(admin: Administrator) -> None:
    """Start an application and some that start slowly, beside one that is broken and a Job, neither of which may hold anything."""
    apps = admin.sim.workloads.applications = Applications(admin.model, admin.kube)
    apps.add(Application("shop", admin.rng.choice((1, 2, 3)), admin.rng.choice(("Deployment", "StatefulSet", "Database"))))
    apps.add(Application("abandoned", 1, fails_on=lambda _machine: True))
    apps.add(Application("report", 1, "Job"))
    apps.add_random(random.Random(f"workloads/{admin.model.now()}"))  # without `admin.rng`, so that known seeds keep their scenarios
    await admin.wait(20)


def _fail(
    admin: Administrator, name: str, fails_on: Callable[[Machine], bool], fix: Callable[[], object], is_fixed: Callable[[], bool]
) -> None:
    """Let the application and the Job fail on these machines too. The fix follows whenever the status names the application's error."""
    assert admin.sim.workloads.applications is not None
    for app in admin.sim.workloads.applications.apps:
        app.fails_on = _either(app.fails_on, fails_on)

    def is_named(report: Report) -> bool:
        stops = (each for each in report.problems if each.terminal and each.reason in (Reason.GATE_CLOSED, Reason.DRAIN_BLOCKED))
        return any("crashing" in each.message for each in stops)

    def fix_and_watch() -> None:  # another edit may undo the fix
        fix()
        admin.faults.append(fault)

    fault = Fault(name, lambda report: is_named(report) and not is_fixed(), fix_and_watch)
    admin.faults.append(fault)


def _either(one: Callable[[Machine], bool], other: Callable[[Machine], bool]) -> Callable[[Machine], bool]:
    return lambda machine: one(machine) or other(machine)


async def fail_on_new_version(admin: Administrator) -> None:
    """Upgrade to a version on which the application crashes. Its makers fix it, or the upgrade is rolled back."""
    fixes: list[str] = []

    def is_incompatible(machine: Machine) -> bool:
        node = admin.kube.nodes.get(machine.name)
        return not fixes and node is not None and node.version == NEW_VERSION

    def is_fixed() -> bool:
        return bool(fixes) or admin.spec["images"][0]["ref"].endswith(OLD_VERSION)

    fix = admin.rng.choice((lambda: fixes.append("a new release"), lambda: admin.set_version(OLD_VERSION)))
    if all(node.version != NEW_VERSION for node in admin.kube.nodes.values()):
        _fail(admin, "an application that fails on the new version", is_incompatible, fix, is_fixed)
    admin.set_version(NEW_VERSION)


async def fail_after_script(admin: Administrator) -> None:
    """Give all hosts a script after which the application crashes there, until a corrected one has run."""

    def set_script(text: str) -> None:
        others = [script for script in admin.spec.get("hostScripts", ()) if script["name"] != "tune"]
        admin.spec["hostScripts"] = [*others, {"name": "tune", "script": text}]
        admin.apply()

    def is_fixed() -> bool:
        return any(script["script"] == cure for script in admin.spec.get("hostScripts", ()))

    cure = f"rm {_HARM}"
    _fail(admin, "a script that breaks an application", lambda machine: machine.files.exists(_HARM), lambda: set_script(cure), is_fixed)
    set_script(f"touch {_HARM}; sleep 40")


async def claim_volume(admin: Administrator) -> None:
    """Give an application a local volume on each host."""
    for host in admin.hosts:
        volumes.add_local_volume(add_ons.api(admin.sim), host["name"], f"data-{host['name']}", pod=f"db-{host['name']}")
    await admin.wait(20)


async def block_drains(admin: Administrator) -> None:
    """Give the pods of every host that takes pods a PDB that allows no eviction."""
    blocked = admin.kube.blocked_evictions
    for name in [node.name for node in admin.kube.nodes.values() if not node.unschedulable]:
        blocked[name] = "pod default/db-0: disruption budget db needs 1 healthy pod"
    admin.faults.append(Fault("a PDB allows no eviction", has_reason(Reason.DRAIN_BLOCKED), blocked.clear))
