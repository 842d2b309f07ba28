"""A Secret or ConfigMap that is put right is noticed within seconds, whatever the waits of failed tries are."""

import json

from sealcluster.api.conditions import ConditionType as C
from sealcluster.api.status import ConditionStatus
from sealcluster.core.errors import TransientError
from sealcluster.engine.reference_watch import INTERVAL
from sealcluster.status.conditions import summarize
from sim.simulate import simulate
from simulator import specs

AUTH = {".dockerconfigjson": json.dumps({"auths": {"registry.example": {"username": "a", "password": "b"}}})}
NONE = {".dockerconfigjson": json.dumps({"auths": {}})}


def stalled(report):
    return summarize(report.assessment)[C.STALLED].status is ConditionStatus.TRUE


def test_a_changed_pull_secret():
    async def scenario(sim):
        images, management = sim.images, sim.management
        management.set("Secret", "pull", NONE)
        real = images.resolve
        tries = []

        async def resolve(name, ref, arch, auth, *rest, **more):
            tries.append(sim.model.now())
            if not auth.auths:
                raise TransientError(f"pulling {ref}: 401", reason="ImagePullFailed")
            return await real(name, ref, arch, auth, *rest, **more)

        images.resolve = resolve
        await sim.until(stalled)
        slow = sim.model.now() + 60.0
        while sim.model.now() < slow:
            await sim.operators[-1].clock.sleep(1.0)
        count = len(tries)
        management.set("Secret", "pull", AUTH)
        changed = sim.model.now()
        await sim.until(lambda r: bool(r.view.images))
        assert tries[count] - changed < 2 * INTERVAL
        await sim.settled()

    simulate(specs.spec(1, 0, pullSecretRefs=[{"name": "pull"}]), scenario)


def test_what_is_right_is_not_asked_for():
    """Versions are looked at only while something has failed."""

    async def scenario(sim):
        management = sim.management
        management.set("Secret", "pull", AUTH)
        asked = []
        real = management.stamp

        async def stamp(kind, name):
            asked.append(name)
            return await real(kind, name)

        management.stamp = stamp
        await sim.settled()
        before = len(asked)
        assert before <= 2
        later = sim.model.now() + 600.0
        await sim.until(lambda r: sim.model.now() > later)
        assert len(asked) == before

    simulate(specs.spec(1, 0, pullSecretRefs=[{"name": "pull"}]), scenario)


def test_a_changed_text_of_a_file():
    async def scenario(sim):
        management = sim.management
        found = {}
        sim.each.append(lambda r: found.update({p.reason: sim.model.now() for p in r.problems}))
        await sim.until(lambda r: any(p.reason == "SecretMissing" for p in r.problems))
        management.set("ConfigMap", "files", {"text": "a: 1\n"})
        changed = sim.model.now()
        await sim.until(lambda r: not any(p.reason == "SecretMissing" for p in r.problems))
        assert sim.model.now() - changed < 2 * INTERVAL + 2
        await sim.settled()

    reference = {"configMapKeyRef": {"name": "files", "key": "text"}}
    simulate(specs.spec(1, 0, configs=[{"path": "etc/model.conf", "strategy": "override", "dataFrom": reference}]), scenario)
