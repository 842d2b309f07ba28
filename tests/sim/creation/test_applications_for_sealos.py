"""Application images that were made for sealos: they expect their tools on one host, and some call sealos itself."""

from dataclasses import replace

from sim.simulate import cluster, rows, simulate
from simulator import specs
from simulator.model.catalog import application
from simulator.model.images import CNI, HELLO, ROOTFS

BASE = [{"name": "kubernetes", "ref": ROOTFS}, {"name": "cni", "ref": CNI}]


def test_an_application_that_calls_sealos_is_refused_before_it_runs():
    async def scenario(sim):
        built = application(HELLO, "hello")
        sim.images.add(replace(built, info=replace(built.info, small_files={"install.sh": "sealos exec 'modprobe nvme_tcp'\n"})))
        report = await sim.until(lambda r: "cni" in r.view.state.guests and not r.running and r.problems)
        (problem,) = report.problems
        assert problem.reason == "UnsupportedImage"
        assert problem.message.startswith("image hello cannot run: install.sh calls `sealos exec`")
        assert "guest-hello" not in sim.work()["m1"]
        await sim.apply(cluster("m1", images=BASE))

    simulate(cluster("m1", images=[*BASE, {"name": "hello", "ref": HELLO}]), scenario)


def test_helm_is_installed_again_where_a_later_application_runs_and_nothing_else_is_repeated():
    images = [*BASE, {"name": "helm", "ref": HELLO}]

    async def scenario(sim):
        await sim.settled()
        first = sim.last.view.state.guests["helm"].host
        hosts = [{**row, "maintenance": row["name"] == first} for row in rows("m1", "m2", "m3")]
        report = await sim.apply(specs.spec(hosts=hosts, images=[*images, {"name": "chart", "ref": HELLO}]))
        runner = report.view.state.guests["chart"].host
        assert runner != first
        assert [step for step in sim.work()[runner] if step.startswith("guest-")] == ["guest-helm", "guest-chart"]

    simulate(cluster("m1", "m2", "m3", images=images), scenario)
