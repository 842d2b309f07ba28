"""After a failed job of settings, only a person's change of a static pod counts as an edit."""

import pytest

from sealcluster.core.journal_steps import SETTINGS_JOB
from sim.simulate import cluster, simulate
from simulator.model import kubeadm_settings, kubelet
from simulator.model.api_server_files import MANIFEST
from simulator.model.execution import Failed


def verbose(level):
    return cluster("m1", kubeadm={"cluster": {"apiServer": {"extraArgs": [{"name": "v", "value": str(level)}]}}})


def fail(*_):
    raise Failed(1, "the API server does not answer")


async def failure(sim):
    await sim.until(lambda report: any(each.exit_code for each in report.view.failures.values()) and not report.running, 600)


def test_an_edit_after_a_failed_job_is_protected_from_other_settings():
    async def scenario(sim):
        await sim.settled()
        with pytest.MonkeyPatch.context() as patch:
            patch.setattr(kubelet, "write_config", fail)
            sim.submit(verbose(3))
            await failure(sim)
        await sim.operators[-1].kill()
        files = sim.machine("m1").files
        written = files.read(MANIFEST)
        files.write(MANIFEST, written + b"# edited\n")
        sim.work()
        sim.submit(verbose(4))
        sim.start()
        await sim.until(lambda report: any("kubeadm would overwrite" in problem.message for problem in report.problems), 600)
        assert SETTINGS_JOB not in sim.work().get("m1", ())
        files.write(MANIFEST, written)
        await sim.settled(600)

    simulate(cluster("m1"), scenario)


def test_what_a_stopped_job_wrote_is_no_edit_after_the_next_job_has_failed():
    def stop(machine):
        machine.files.write(MANIFEST, machine.files.read(MANIFEST) + b"# half applied\n")
        raise Failed(124, "time limit reached")

    async def scenario(sim):
        await sim.settled()
        faults = [fail, stop]
        with pytest.MonkeyPatch.context() as patch:
            patch.setattr(kubeadm_settings, "_undo_interrupted_api_trial", lambda machine: faults.pop()(machine) if faults else None)
            sim.submit(verbose(3))
            await sim.until(lambda _: not faults, 600)
        await sim.apply(verbose(4), 900)
        assert b"half applied" not in sim.machine("m1").files.read(MANIFEST)

    simulate(cluster("m1"), scenario)
