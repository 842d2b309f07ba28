"""Inputs that vanish: sources of images, stores, copies and Secrets."""

from __future__ import annotations

from sealcluster.api.conditions import Reason
from sealcluster.status.report import Report
from simulator import add_ons, outages
from simulator.day_two import PATIENCE
from simulator.day_two.administrator import Administrator
from simulator.day_two.ending import settle
from simulator.day_two.lasting import Fault, has_reason
from simulator.scenarios import tends_registry
from simulator.simulation import describe

_NO_SOURCE = has_reason(Reason.IMAGE_PULL_FAILED)
_TEXTS = {
    "config": ("Secret", "extra", {"yaml": "greeting: hello"}),
    "registry login": ("Secret", "mirror", {"username": "puller", "password": "mirror-password"}),
    "task": ("ConfigMap", "task", {"script": "echo done"}),
}


async def switch_sources(admin: Administrator) -> None:
    """Let all sources of images vanish, or come back. They stay away for good if a host has everything."""
    images = admin.sim.images
    images.offline = not images.offline

    def is_needed(report: Report) -> bool:
        return _NO_SOURCE(report) and not outages.hosts_have_everything(admin.sim, admin.spec, admin.lost)

    admin.faults.append(
        Fault("no source answers", is_needed, lambda: setattr(images, "offline", False), lambda: images.offline, withholds="images")
    )


async def empty_store(admin: Administrator) -> None:
    """Delete the store of the running manager."""
    admin.sim.images.empty_store()


async def damage_copy(admin: Administrator) -> None:
    """Let the disk of one host change the description of an image."""
    outages.damage_description(admin.sim, admin.rng)


def _name_both_add_ons(admin: Administrator) -> None:
    others = [entry for entry in admin.spec["images"] if entry["name"] not in add_ons.NAMES]
    admin.spec["images"] = [*others, *outages.entries(admin.sim)]
    admin.apply()


async def break_entry(admin: Administrator) -> None:
    """Let an add-on lose the Secret with its values, or get a version that does not exist. The first call installs it and another."""
    if not any(entry.get("valuesFrom") for entry in admin.spec["images"]):
        _name_both_add_ons(admin)
        await admin.until_ready(admin.rng.choice((5, 60)))
    outages.break_entry(admin.sim, admin.rng, admin.spec["images"])
    admin.apply()

    def fix() -> None:
        outages.mend_entries(admin.sim, admin.spec["images"])
        admin.apply()

    admin.faults.append(Fault("a broken entry", has_reason(Reason.SECRET_MISSING, Reason.IMAGE_NOT_FOUND), fix, withholds="add-on"))


async def lose_text(admin: Administrator) -> None:
    """Let the spec refer to a registry's login, and perhaps to a config or a task. Then delete one of these texts."""
    management, lost = admin.sim.management, admin.rng.choice(("config", *_TEXTS))
    for text in _TEXTS.values():
        management.set(*text)
    mirror = {"url": "https://mirror.example", "credentialsSecretRef": {"name": "mirror"}}
    admin.spec["registries"] = [{"name": "docker.io", "mirrors": [mirror]}]
    if lost == "config":
        admin.spec["configs"] = [{"path": "etc/extra.yaml", "dataFrom": {"secretKeyRef": {"name": "extra", "key": "yaml"}}}]
    elif lost == "task":
        admin.spec["rollout"]["task"] = {"configMapKeyRef": {"name": "task", "key": "script"}}
    admin.apply()
    await admin.until_ready(admin.rng.choice((0, 30, 400)))
    kind, name, data = _TEXTS[lost]
    admin.model.note(f"the {lost} is deleted")
    management.drop(kind, name)
    sign = has_reason(Reason.SECRET_MISSING)
    admin.faults.append(Fault(f"the {lost} is missing", sign, lambda: management.set(kind, name, data), withholds=lost))
    if admin.rng.random() < 0.5:
        await admin.restart()  # a manager remembers the texts that it has read


async def check_independence(admin: Administrator) -> None:
    """Require that a worker joins and an add-on is repaired with no source, an empty store and the other entry broken."""
    await settle(admin)
    admin.sim.images.offline = False
    _name_both_add_ons(admin)
    await settle(admin)
    await admin.restart()  # the manager reads all descriptions, and so replaces the damaged one that it meets first
    is_stored = await admin.wait(PATIENCE, until=lambda report: report.ready and not tends_registry(report))
    assert is_stored, f"the images are not stored on the hosts; {describe(admin.sim.operators[-1].last)}"
    await switch_sources(admin)
    await admin.restart()
    await break_entry(admin)
    api, shop = add_ons.api(admin.sim), add_ons.deployment("shop")
    api.delete(shop)
    admin.add_host("late", 99, "worker")
    admin.apply()
    has_gone_on = await admin.wait(PATIENCE, until=lambda _report: "late" in api.kube.nodes and api.find(shop) is not None)
    assert has_gone_on, f"work that needs nothing of what is missing does not go on; {describe(admin.sim.operators[-1].last)}"
