"""A cluster whose etcd raised its NOSPACE alarm is not Ready, whoever asks."""

import asyncio

from sealcluster.controller.metrics import Metrics
from sim.planes import simulate_operator
from simulator import specs
from simulator.management_plane import NAMESPACE
from simulator.status_contract import condition


def ready_events(plane):
    return [o for k, o in plane.kube.store.objects.items() if k[:2] == ("events", NAMESPACE) and o["reason"] == "ClusterReady"]


def test_condition_metric_and_events_agree_while_etcd_is_out_of_space():
    async def tell(plane):
        (kube,) = plane.model.control_planes.by_ca.values()
        kube.etcd.alarm = True
        await plane.until(lambda: not plane.ready(), 300)
        await plane.processes[-1].stop()
        plane.start()
        before = len(ready_events(plane))
        await asyncio.sleep(300)
        assert condition(plane.object(), "Ready") == ("False", "EtcdFull")
        assert 'sealcluster_ready{name="demo",namespace="tenant"} 0.0' in Metrics(plane.processes[-1].manager.reports).text().decode()
        assert len(ready_events(plane)) == before
        metrics = Metrics(plane.processes[-1].manager.reports).text().decode()
        assert 'sealcluster_etcd_alarm{alarm="NOSPACE",name="demo",namespace="tenant"} 1.0' in metrics
        for gauge in ("size", "used", "quota"):
            assert f'sealcluster_etcd_{gauge}_bytes{{name="demo",namespace="tenant"}} 2.147483648e+09' in metrics
        kube.etcd.alarm = False
        await plane.until(plane.ready, 300)

    simulate_operator(tell, specs.spec(1, 1), ready=True)
