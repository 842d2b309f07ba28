"""Application images that were made for sealos: they expect their tools on one host, and some call sealos itself."""

from dataclasses import replace

from sim.lives import cluster, live, rows
from simulator import specs
from simulator.model.catalog import application
from simulator.model.images import CNI, HELLO, ROOTFS

BASE = [{"name": "kubernetes", "ref": ROOTFS}, {"name": "cni", "ref": CNI}]


def test_an_application_that_calls_sealos_is_refused_before_it_runs():
    async def scenario(life):
        built = application(HELLO, "hello")
        life.sim.images.add(replace(built, info=replace(built.info, small_files={"install.sh": "sealos exec 'modprobe nvme_tcp'\n"})))
        report = await life.until(lambda r: "cni" in r.view.state.guests and not r.running and r.problems)
        (problem,) = report.problems
        assert problem.reason == "UnsupportedImage"
        assert problem.message.startswith("image hello cannot run: install.sh calls `sealos exec`")
        assert "guest-hello" not in life.work()["m1"]
        await life.wish(cluster("m1", images=BASE))

    live(cluster("m1", images=[*BASE, {"name": "hello", "ref": HELLO}]), scenario)


def test_helm_is_installed_again_where_a_later_application_runs_and_nothing_else_is_repeated():
    images = [*BASE, {"name": "helm", "ref": HELLO}]

    async def scenario(life):
        await life.settled()
        first = life.last.view.state.guests["helm"].host
        hosts = [{**row, "maintenance": row["name"] == first} for row in rows("m1", "m2", "m3")]
        report = await life.wish(specs.spec(hosts=hosts, images=[*images, {"name": "chart", "ref": HELLO}]))
        runner = report.view.state.guests["chart"].host
        assert runner != first
        assert [step for step in life.work()[runner] if step.startswith("guest-")] == ["guest-helm", "guest-chart"]

    live(cluster("m1", "m2", "m3", images=images), scenario)
