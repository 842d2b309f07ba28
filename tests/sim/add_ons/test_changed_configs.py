"""The commands of an application run again when `spec.configs` changes one of its files."""

from dataclasses import replace

import pytest

from sealcluster.core import paths
from sealcluster.core.state import StateRecord
from sim.add_ons.common import SOON, having
from sim.simulate import simulate
from simulator.model.images import HELLO

VALUES = "charts/hello.values.yaml"


def with_config(**source):
    return having({"name": "hello", "ref": HELLO}, configs=[{"match": "hello", "path": VALUES, **source}])


def text_on_host(sim):
    return sim.machine("m1").files.text(f"{paths.application(sim.name, 'hello')}/{VALUES}")


def test_changed_values_reach_the_application():
    async def scenario(sim):
        await sim.settled()
        for text in ("replicas: 3", "replicas: 1"):
            await sim.apply(with_config(data=text), SOON)
            assert text_on_host(sim) == text
        await sim.assert_new_operator_is_idle()

    simulate(with_config(data="replicas: 1"), scenario)


@pytest.mark.parametrize("from_secret", [False, True], ids=["in the spec", "in a Secret"])
def test_an_application_of_an_earlier_release_runs_again_only_when_its_configs_change(from_secret):
    def spec(sim, text):
        sim.management.set("Secret", "values", {"yaml": text})
        return with_config(dataFrom={"secretKeyRef": {"name": "values", "key": "yaml"}}) if from_secret else with_config(data=text)

    async def scenario(sim):
        await sim.apply(spec(sim, "replicas: 1"))
        await sim.operators[-1].kill()
        state = StateRecord.loads(sim.management.state)
        sim.management.state = replace(state, guests={name: replace(record, configs="") for name, record in state.guests.items()}).dumps()
        await sim.assert_new_operator_is_idle()
        await sim.until(lambda r: not any(plan.actions for plan in r.plans.values()), SOON)
        assert "guest-hello" not in sim.work().get("m1", ())
        sim.submit(spec(sim, "replicas: 3"))
        await sim.until(lambda r: r.ready and text_on_host(sim) == "replicas: 3", SOON)

    simulate(having(), scenario)
