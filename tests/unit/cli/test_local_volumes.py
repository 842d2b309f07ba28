"""`--acknowledge-data`."""

import json
import re
import shutil

from simulator.model import data_disks, data_markers
from simulator.model.objects import ObjectApi
from simulator.model.volumes import add_local_volume


def test_the_option_lets_only_its_host_leave_and_works_for_a_later_host_of_that_name(cli):
    machines, model = cli.machines("a", "b"), cli.environment.model
    cli.run(nodes="10.0.0.12")
    (kube,) = model.control_planes.by_ca.values()

    async def claim():
        add_local_volume(ObjectApi(model, kube), "default-w1", "data")

    cli.environment.run(claim())
    manifest = json.loads(cli("status", "-o", "json").out)
    del manifest["status"], manifest["spec"]["hosts"][1]
    file = cli.folder / "without.json"
    file.write_text(json.dumps(manifest))

    held = cli("apply", "-f", str(file), "--yes", "--acknowledge-data", "w1")
    assert held.code == 3
    assert "--acknowledge-data w1: default has no such host" in held.err
    assert "sealcluster retry default --acknowledge-data default-w1" in held.err
    assert machines["b"].owner is not None
    assert cli("retry", "--acknowledge-data", "default-w1").code == 0
    assert cli.run(nodes="10.0.0.12").code == 0
    assert cli("apply", "-f", str(file), "--yes", "--acknowledge-data", "default-w1").code == 0
    assert machines["b"].owner is None


def test_the_printed_command_gives_a_lost_disk_up_and_leaves_the_new_one_guarded(cli):
    worker = cli.machines("a", "b")["b"]
    cli.run(nodes="10.0.0.12")

    async def replace_disk():
        data_disks.replace(cli.environment.model, worker, data_disks.RUNTIME)

    cli.environment.run(replace_disk())
    held = cli("retry", "--acknowledge-data", "disk/default-w1")
    assert held.code and "give disk/HOST@DIGEST" in held.err
    followed = cli(*re.search(r"sealcluster (retry default --acknowledge-data disk/default-w1@\w+)", held.err)[1].split())
    assert followed.code == 0, followed.err
    assert "containerd" in data_markers.observe(worker).present


def test_the_status_names_the_pvcs_that_were_lost_with_the_control_plane_or_with_a_disk(cli):
    machines, model = cli.machines("a", "b"), cli.environment.model
    cli.run(nodes="10.0.0.12")
    (kube,) = model.control_planes.by_ca.values()

    async def claim():
        for machine, host, name in (("a", "default-m1", "users"), ("b", "default-w1", "orders")):
            add_local_volume(ObjectApi(model, kube), host, name)
            machines[machine].files.force(f"{data_disks.VOLUMES}/{name}/rows", b"")

    def status():
        return " ".join(cli("status").out.split())

    cli.environment.run(claim())
    file = cli.folder / "copy.age"
    assert cli("backup", str(file)).code == 0
    shutil.rmtree(cli.state)
    cli.environment.power_off(machines["a"])
    cli.machines("new-a")
    assert cli("recover", str(file), "--identity", f"{file}.key", "--rebuild", "--yes").code == 0
    assert cli("retry", "--password-file", str(cli.password)).code == 0
    shown = status()
    assert "default/users were given up with the former default-m1" in shown and "default/orders" not in shown, shown

    machines["b"].files.remove(data_disks.VOLUMES)
    shown = status()
    assert "default-w1 lacks the data of the PVC default/orders" in shown, shown
    assert cli("retry", "--acknowledge-data", re.search(r"disk/default-w1@\w+", shown)[0]).code == 0
    assert f"default/orders were given up with {data_disks.VOLUMES} on default-w1" in status()


def test_a_volume_holds_a_deletion_without_the_api_until_the_printed_command_gives_it_up(cli):
    machines, model = cli.machines("a"), cli.environment.model
    cli.run()
    (kube,) = model.control_planes.by_ca.values()

    async def claim():
        add_local_volume(ObjectApi(model, kube), "default-m1", "data", path="/var/lib/kubelet/data")

    cli.environment.run(claim())
    assert cli("delete", "--reset", "--yes").code == 3
    cli.environment.workloads.failing = True
    held = cli("retry")
    assert (held.code, "the volume pv-data" in held.err, machines["a"].owner is not None) == (3, True, True), held.err
    done = cli(*re.search(r"sealcluster (retry default --acknowledge-data disk/default-m1@\w+)", held.err)[1].split())
    assert (done.code, machines["a"].owner) == (0, None), done.err
