"""Host scripts: before the installation on new hosts, after a drain on the others, and never on a machine that is not ours."""

import asyncio
from dataclasses import replace

import pytest

from sealcluster.api import APPROVE_ANNOTATION
from sealcluster.core.digest import digest
from sealcluster.core.facts import Disk, Owner
from sealcluster.core.journal_steps import TASK_JOB
from sealcluster.phases.steps.clean import clean_job
from sealcluster.readers import user_script
from sealcluster.rules.preflight import deferred
from sealcluster.rules.rollout.approval import plan_digest
from sealcluster.status.warnings import warnings
from sim.simulate import NUMBERS, job_runs, rows, simulate
from sim.updates.test_operating_system import boots, drains
from simulator import specs
from simulator.model import kubeadm
from simulator.model.execution import Failed
from simulator.model.machine import ETCD_DATA, KUBELET_CONF, REBOOT_REQUEST, Machine
from simulator.simulation import released

LOG = "/var/log/scripts"
GPU = {"gpu": "yes"}
REBOOT = f"touch {REBOOT_REQUEST}"
USER_DATA = {"name": "disk", "hostSelector": GPU, "script": f"#cloud-config\nruncmd:\n- echo disk >> {LOG}"}
FROM_SECRET = {"name": "licence", "hostSelector": GPU, "scriptFrom": {"secretKeyRef": {"name": "licence", "key": "script"}}}


def script(name, *commands, selector=GPU, **more):
    selection = {"hostSelector": selector} if selector else {}
    return {"name": name, **selection, "script": "\n".join(("set -e", *commands, f"echo {name} >> {LOG}")), **more}


def cluster(*scripts, hosts="m1 w1 w2", gpus="w1 w3", **more):
    entries = [row | {"labels": GPU if row["name"] in gpus else {}} for row in rows(*hosts.split())]
    return specs.spec(hosts=entries, hostScripts=scripts, **more)


def grown(*scripts, **more):
    """The cluster with the new host w3, which is the only selected one."""
    return cluster(*scripts, hosts="m1 w1 w2 w3", gpus="w3", **more)


def new_machine(sim):
    machine = Machine("w3", specs.address(NUMBERS["w3"]))
    sim.model.add(machine)
    return machine


def ran(sim, name):
    return sim.machine(name).files.text(LOG).split()


async def problem(sim, reason):
    report = await sim.until(lambda r: any(p.reason == reason for p in r.problems), 1200)
    return next(p for p in report.problems if p.reason == reason)


async def restart(sim):
    await sim.operators[-1].kill()
    sim.start()


def test_scripts_precede_the_installation_and_an_edit_drains_only_their_hosts():
    everywhere, driver = script("proxy", selector=None), script("driver", REBOOT)

    async def scenario(sim):
        seen = drains(sim)
        sim.each.append(lambda r: sim.model.violate(f"told as a fault: {r.problems}") if r.problems else None)
        await sim.settled()
        steps = [step.removeprefix("host-script:") for step in sim.work()["w1"]]
        assert steps[:5] == ["claim", "proxy", "driver", "reboot", "toolkit"]
        assert (ran(sim, "m1"), ran(sim, "w2"), seen) == (["proxy"], ["proxy"], [])
        await sim.assert_new_operator_is_idle()

        edited = (everywhere, driver, script("toolkit", REBOOT))
        await sim.apply(cluster(*edited))
        assert (ran(sim, "w1"), seen) == (["proxy", "driver", "toolkit", "toolkit"], ["w1"])
        assert boots(sim, "m1", "w1", "w2") == [1, 3, 1]

        await sim.apply(cluster(*edited, hosts="m1 w2 w3"))
        assert ran(sim, "w3") == ["proxy", "driver", "toolkit"]

    simulate(cluster(everywhere, driver, script("toolkit")), scenario)


@pytest.mark.thorough
def test_control_plane_hosts_reboot_for_each_script_before_the_cluster_exists_and_afterwards():
    def spec(version):
        scripts = (script(name, REBOOT, selector=None, env={"VERSION": version}) for name in ("kernel", "driver"))
        return cluster(*scripts, hosts="m1 m2 m3")

    async def scenario(sim):
        await sim.settled()
        assert boots(sim, "m1", "m2", "m3") == [3, 3, 3]
        await sim.apply(spec("2"))
        assert boots(sim, "m1", "m2", "m3") == [5, 5, 5]

    simulate(spec("1"), scenario)


@pytest.fixture
def failed(monkeypatch):
    """Let the first join of a control-plane host fail after it has added its learner. The list gets the name of that host."""
    start_member = kubeadm._start_member
    names = []

    async def fail_once(run, *arguments):
        if not names:
            names.append(run.machine.name)
            raise Failed(1, "error execution phase etcd-join")
        await start_member(run, *arguments)

    monkeypatch.setattr(kubeadm, "_start_member", fail_once)
    return names


@pytest.mark.parametrize(("etcd_goes_away", "seeds"), [(False, 6), (True, 2)], ids=["etcd answers", "etcd is away after the reset"])
def test_a_failing_script_does_not_keep_the_learner_of_a_failed_join_in_the_way_of_other_hosts(failed, etcd_goes_away, seeds):
    async def scenario(sim):
        await sim.until(lambda _: bool(failed))
        sim.submit(cluster(script("cure", "exit 1"), hosts="m1 m2 m3", gpus=failed[0]))
        if etcd_goes_away:
            await job_runs(sim, failed[0], "kubeadm-reset")
            sim.model.power_off(sim.machine("m1"))
            await asyncio.sleep(90)
            sim.model.power_on(sim.machine("m1"))
        (other,) = {"m2", "m3"}.difference(failed)
        await sim.until(lambda _: other in sim.voters(), 900)
        await sim.apply(cluster(hosts="m1 m2 m3"))

    for seed in range(seeds):
        failed.clear()
        simulate(cluster(hosts="m1 m2 m3"), scenario, seed=seed)


def test_a_join_that_the_learner_of_a_host_in_maintenance_holds_up_names_that_host(failed):
    async def scenario(sim):
        await sim.until(lambda _: bool(failed))
        sim.submit(specs.spec(hosts=[row | {"maintenance": row["name"] in failed} for row in rows("m1", "m2", "m3")]))
        told = await problem(sim, "HostInMaintenance")
        assert f"cannot join the control plane while {failed[0]} is in maintenance" in told.message
        assert told.remedy == f"remove maintenance: true from the entry of {failed[0]} in spec.hosts"
        waits = {f"the maintenance of {failed[0]} to end"}
        await sim.until(lambda report: {str(action.waiting_for) for action in report.plans["join-control-plane"].actions} == waits, 300)
        await sim.apply(cluster(hosts="m1 m2 m3"))

    simulate(cluster(hosts="m1 m2 m3"), scenario)


IN_USE = {
    "another cluster": lambda machine: setattr(machine, "owner", Owner("another", "w9")),
    "hostname of a worker": lambda machine: setattr(machine, "hostname", "w1"),
    "kubeadm": lambda machine: machine.files.write(KUBELET_CONF, b""),
    "port": lambda machine: setattr(machine.hardware, "busy_ports", frozenset({10250})),
    "no tar": lambda machine: setattr(machine.hardware, "tools_missing", frozenset({"tar"})),
}


@pytest.mark.parametrize("use", IN_USE)
def test_a_machine_that_is_not_proved_free_gets_no_job(use):
    async def scenario(sim):
        await sim.settled()
        IN_USE[use](new_machine(sim))
        sim.submit(grown(script("format")))
        await asyncio.sleep(120)
        assert any(p.excludes for p in sim.last.problems)
        assert "w3" not in sim.work()

    simulate(cluster(), scenario)


def test_the_judge_notices_a_script_on_a_machine_that_was_in_use(monkeypatch):
    monkeypatch.setattr(deferred, "_SUPPLIED_BY_SCRIPTS", {"leftovers"})

    async def scenario(sim):
        sim.machine("w1").files.write(KUBELET_CONF, b"")
        await job_runs(sim, "w1", "host-script:format")

    with pytest.raises(AssertionError, match="runs although the machine was not free"):
        simulate(cluster(script("format")), scenario)


def test_a_host_on_record_that_has_lost_its_claim_is_proved_free_again():
    async def scenario(sim):
        await sim.settled()
        sim.submit(grown())
        await sim.until(lambda _: sim.machine("w3").owner is not None)
        await sim.operators[-1].kill()
        await asyncio.sleep(60)
        sim.machine("w3").release()
        sim.machine("w3").files.write("/etc/cni/net.d/other.conf", b"{}")
        sim.submit(grown(script("format")))
        sim.start()
        assert (await problem(sim, "LeftoversFound")).host == "w3"
        assert ran(sim, "w3") == []

    simulate(cluster(), scenario)


@pytest.mark.parametrize("scripts", [(script("idle"),), ()], ids=["kept", "removed"])
def test_what_a_script_may_supply_is_checked_after_it(scripts):
    async def scenario(sim):
        await sim.settled()
        new_machine(sim).hardware.disks["/var/lib"] = Disk(100_000, 500)
        sim.submit(grown(script("idle")))
        await problem(sim, "DiskFull")
        sim.submit(grown(*scripts))
        await asyncio.sleep(120)
        assert [p.reason for p in sim.last.problems] == ["DiskFull"]
        assert sim.work()["w3"] == ["claim", "host-script:idle"]
        await sim.apply(grown(script("disk", "model grow-disk")))
        assert "w3" in sim.nodes()

    simulate(cluster(), scenario)


def test_an_unfit_worker_does_not_hold_up_a_new_cluster():
    async def scenario(sim):
        sim.machine("w1").hardware.disks["/var/lib"] = Disk(100_000, 500)
        await sim.until(lambda r: r.view.has_ready_node(r.view.hosts["m1"]), 900)
        assert (await problem(sim, "DiskFull")).host == "w1"

    simulate(cluster(script("idle"), hosts="m1 w1"), scenario)


def test_missing_packages_are_installed_after_the_scripts_which_may_set_up_a_proxy():
    async def scenario(sim):
        await sim.settled()
        machine = new_machine(sim)
        machine.hardware.tools_missing = frozenset({"mount"})
        sim.submit(grown(script("proxy"), installPackages=True))
        await job_runs(sim, "w3", "host-script:proxy")
        assert machine.hardware.tools_missing
        await sim.settled()
        assert not machine.hardware.tools_missing

    simulate(cluster(), scenario)


def test_a_failure_names_host_script_and_output_and_stops_the_rollout():
    async def scenario(sim):
        await sim.settled()
        seen = drains(sim)
        sim.submit(cluster(script("driver", REBOOT, "model fail 3 no such card"), script("toolkit"), gpus="w1 w2"))
        assert (await problem(sim, "HostScriptFailed")).message == "running host-script:driver on w1: exit code 3: no such card"
        await asyncio.sleep(600)
        assert (seen, ran(sim, "w1"), boots(sim, "w1")) == (["w1"], [], [1])
        await sim.apply(cluster(script("driver"), script("toolkit"), gpus="w1 w2"))
        assert (seen, ran(sim, "w2")) == (["w1", "w2"], ["driver", "toolkit"])

    simulate(cluster(), scenario)


@pytest.mark.parametrize("way_out", ["removed script", "removed host", "deletion"])
def test_a_new_host_whose_script_fails_gets_nothing_else_and_is_not_stuck(way_out):
    async def scenario(sim):
        await sim.settled()
        sim.submit(grown(script("driver", "false")))
        await problem(sim, "HostScriptFailed")
        await asyncio.sleep(60)
        assert set(sim.work()["w3"]) == {"claim", "host-script:driver"}
        view = sim.last.view
        assert [clean_job(view, view.hosts[name]).op.only_prepared for name in ("w1", "w3")] == [False, True]
        if way_out == "deletion":
            sim.submit(grown(script("driver", "false"), deletionPolicy="Reset"), deleting=True)
            await sim.until(released)
        else:
            await sim.apply(grown() if way_out == "removed script" else cluster())
        assert (sim.clean("w3") == []) == (way_out != "removed script")

    simulate(cluster(), scenario)


def test_an_edit_during_the_installation_runs_before_the_join():
    async def scenario(sim):
        await sim.settled()
        seen = drains(sim)
        sim.submit(grown(script("first")))
        await job_runs(sim, "w3", "init")
        await sim.apply(grown(script("first"), script("second", REBOOT)))
        assert (ran(sim, "w3"), boots(sim, "w3"), seen) == (["first", "second"], [2], [])

    simulate(cluster(), scenario)


def test_a_missing_secret_holds_only_the_new_hosts_that_need_it():
    async def scenario(sim):
        await sim.settled()
        sim.submit(cluster(FROM_SECRET, script("later"), hosts="m1 w1 w2 w3 w4"))
        await sim.until(lambda r: "w4" in r.view.cluster.nodes)
        assert "licence" in (await problem(sim, "SecretMissing")).message
        assert (sim.work()["w3"], ran(sim, "w1")) == (["claim"], [])
        sim.management.set("Secret", "licence", {"script": f"echo licence >> {LOG}"})
        await sim.settled()
        assert ran(sim, "w1") == ran(sim, "w3") == ["licence", "later"]

    simulate(cluster(), scenario)


def test_a_host_whose_script_has_failed_stays_drained_when_its_secret_is_lost():
    async def scenario(sim):
        await sim.settled()
        sim.management.set("Secret", "licence", {"script": "export KEY=c4nary-0f-a-key\nmodel fail 1 refused c4nary-0f-a-key"})
        sim.submit(cluster(FROM_SECRET))
        assert "c4nary" not in (await problem(sim, "HostScriptFailed")).message
        sim.management.set("Secret", "licence", {})
        await restart(sim)
        await asyncio.sleep(300)
        assert sim.kube.nodes["w1"].unschedulable

    simulate(cluster(), scenario)


def test_an_upgrade_shares_the_drain_with_the_scripts_before_it_and_the_task_after_it():
    async def scenario(sim):
        await sim.settled()
        seen = drains(sim)
        await sim.apply(specs.upgraded(cluster(script("driver", REBOOT), rollout=specs.OS_UPDATES)))
        order = ["host-script:driver", "kubeadm-upgrade", "init", "reboot", "os-task", "reboot"]
        assert [step for step in sim.work()["w1"] if step in order] == order
        assert seen == ["m1", "w1", "w2"]

    simulate(cluster(), scenario)


def test_a_new_label_shows_in_the_plan_and_needs_its_own_approval():
    async def scenario(sim):
        await sim.settled()
        approval = {}
        for gpus, host in (("w1", "w1"), ("w1 w2", "w2")):
            spec = cluster(script("driver"), gpus=gpus, rollout={"approval": "Manual"})
            sim.submit(spec, annotations=approval)
            await problem(sim, "AwaitingApproval")
            (action,) = sim.last.plans["rollout"].actions
            assert (action.host, action.why, ran(sim, host)) == (host, "the host script driver has not run yet", [])
            approval = {APPROVE_ANNOTATION: plan_digest(sim.last.view)}
            await sim.apply(spec, annotations=approval)

    simulate(cluster(), scenario)


def test_edits_that_change_no_script_run_none():
    async def scenario(sim):
        await sim.settled()
        first, second = script("first", "true"), script("licence")
        await sim.apply(cluster(first, second))
        sim.management.set("Secret", "licence", {"script": f"\ufeff{second['script']}\r\n"})
        report = await sim.apply(cluster(FROM_SECRET, first | {"timeout": "1h"}, script("typo", selector={"gpus": "yes"})))
        assert "the host script typo runs nowhere, because no entry of spec.hosts has the labels gpus=yes" in warnings(report.view)
        await sim.apply(cluster())
        assert ran(sim, "w1") == ["first", "licence"]

    simulate(cluster(), scenario)


def test_old_records_do_not_make_a_joined_host_run_a_script_under_its_pods():
    async def scenario(sim):
        await sim.settled()
        seen = drains(sim)
        await sim.operators[-1].kill()
        state, version = await sim.management.load_state()
        await sim.management.save_state(state.with_host(replace(state.inventory["w1"], preparing=True)), version)
        sim.submit(cluster(script("driver", REBOOT)))
        sim.start()
        report = await sim.settled()
        assert (seen, report.view.state.inventory["w1"].preparing) == (["w1"], False)

    simulate(cluster(), scenario)


@pytest.mark.thorough
@pytest.mark.parametrize("step", ["claim", "host-script:driver", "reboot", "host-script:toolkit"])
def test_a_new_operator_repeats_no_script_and_no_reboot(step):
    async def scenario(sim):
        await sim.settled()
        sim.submit(grown(script("driver", REBOOT), script("toolkit")))
        while step not in sim.machine("w3").journal:  # noqa: ASYNC110 - the model has no event for this
            await asyncio.sleep(0.05)
        await restart(sim)
        await sim.settled()
        assert (ran(sim, "w3"), boots(sim, "w3")) == (["driver", "toolkit"], [2])

    simulate(cluster(), scenario)


def test_a_new_operator_does_not_go_past_a_failed_script():
    async def scenario(sim):
        await sim.settled()
        hosts = "m1 w1 w2 w3"
        await sim.apply(cluster(hosts=hosts))
        seen = drains(sim)
        scripts = (script("driver", "sleep 30", "false"), script("slow", "sleep 120", selector=None))
        sim.submit(cluster(*scripts, hosts=hosts, gpus="w1", rollout={"maxUnavailable": 2}))
        await problem(sim, "HostScriptFailed")
        await asyncio.sleep(300)
        await restart(sim)
        await asyncio.sleep(120)
        assert seen == ["m1", "w1", "w2"]

    simulate(cluster(), scenario)


def test_a_host_that_was_uncordoned_after_a_failure_is_drained_again():
    async def scenario(sim):
        await sim.settled()
        sim.submit(cluster(script("driver", "false")))
        await problem(sim, "HostScriptFailed")
        sim.kube.nodes["w1"].unschedulable = False
        await sim.apply(cluster(script("driver", REBOOT)))
        assert (boots(sim, "w1"), sim.kube.nodes["w1"].unschedulable) == ([2], False)

    simulate(cluster(), scenario)


def test_a_host_that_never_joined_is_released_with_the_data_on_its_disk():
    async def scenario(sim):
        await sim.settled()
        sim.submit(grown(script("disk", "false")))
        await problem(sim, "HostScriptFailed")
        sim.machine("w3").files.write(ETCD_DATA, b"somebody's")
        await sim.apply(cluster(), 300)
        assert sim.clean("w3") == [f"w3: {ETCD_DATA}"]

    simulate(cluster(), scenario)


def test_an_uncordoned_host_is_not_drained_again_beside_a_maintenance():
    async def scenario(sim):
        await sim.settled()
        sim.submit(cluster(script("driver", "false")))
        await problem(sim, "HostScriptFailed")
        await asyncio.sleep(450)  # the retries are minutes apart by then
        sim.kube.nodes["w1"].unschedulable = False
        m1, w1, w2 = rows("m1", "w1", "w2")
        sim.submit(specs.spec(hosts=[m1, w1 | {"labels": GPU}, w2 | {"maintenance": True}], hostScripts=[script("driver", "false")]))
        await asyncio.sleep(600)
        assert sum(node.unschedulable for node in sim.kube.nodes.values()) == 1
        await sim.apply(cluster(script("driver")), 900)

    simulate(cluster(), scenario)


def test_the_clock_is_checked_after_the_scripts():
    async def scenario(sim):
        await sim.settled()
        new_machine(sim).skew = -300
        sim.submit(grown(script("idle")))
        await problem(sim, "ClockSkew")
        await asyncio.sleep(120)
        assert sim.work()["w3"] == ["claim", "host-script:idle"]
        await sim.apply(grown(script("time", "model set-clock")))

    simulate(cluster(), scenario)


@pytest.mark.parametrize("wrong", ["m1 w1 w2", "w1 w2"])
def test_scripts_set_the_clocks_of_most_hosts_of_a_new_cluster(wrong):
    async def scenario(sim):
        for name in wrong.split():
            sim.machine(name).skew = -3600
        sim.each.append(lambda r: sim.model.violate(f"told as a fault: {r.problems}") if r.problems else None)
        await sim.settled()

    simulate(cluster(script("time", "model set-clock"), gpus=wrong), scenario)


def test_nothing_is_installed_while_all_clocks_stay_wrong():
    async def scenario(sim):
        for name in ("m1", "w1", "w2"):
            sim.machine(name).skew = -3600
        await problem(sim, "ClockSkew")
        await asyncio.sleep(120)
        assert sim.work()["m1"] == ["claim", "host-script:idle"]

    simulate(cluster(script("idle", selector=None)), scenario)


def test_a_text_that_cannot_work_drains_no_host_and_holds_a_new_one():
    async def scenario(sim):
        await sim.settled()
        seen = drains(sim)
        sim.submit(cluster(USER_DATA, hosts="m1 w1 w2 w3"))
        await asyncio.sleep(120)
        assert {p.host for p in sim.last.problems if "the host script disk is user data" in p.message} == {"w1", "w3"}
        assert (sim.last.blocked, seen, sim.work()["w3"]) == (True, [], ["claim"])
        await sim.apply(cluster(script("disk"), hosts="m1 w1 w2 w3"))

    simulate(cluster(), scenario)


def test_such_a_text_that_an_earlier_release_has_run_only_gets_a_warning(monkeypatch):
    async def scenario(sim):
        with monkeypatch.context() as earlier:
            earlier.setattr(user_script, "defect", lambda _text: "")
            await sim.settled()
        await sim.assert_new_operator_is_idle()
        assert any("the host script disk is user data" in text for text in warnings(sim.last.view))

    without_steps = USER_DATA | {"script": "#cloud-config\n# packages: [curl]\n"}  # bash runs it without an error
    simulate(cluster(without_steps, hosts="m1 w1"), scenario)


def test_a_task_from_windows_runs_with_unix_line_breaks_and_keeps_its_digest():
    text = "\ufeffset -e\r\ntrue\r\n"

    async def scenario(sim):
        await sim.settled()
        sim.management.set("ConfigMap", "os", {"update.sh": text})
        await sim.apply(cluster(rollout=specs.OS_UPDATES))
        assert sim.machine("w1").scripts[TASK_JOB] == "set -e\ntrue\n"
        assert sim.last.view.hosts["w1"].done(TASK_JOB, digest(text))

    simulate(cluster(), scenario)
