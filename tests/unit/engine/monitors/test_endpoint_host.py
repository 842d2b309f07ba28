"""How much proof the user's own name for the API needs."""

import random
from dataclasses import replace
from itertools import groupby
from types import SimpleNamespace

from sealcluster.core.cluster_facts import HostAnswer
from sealcluster.core.ports import PKI
from sealcluster.engine.monitors import endpoint_host
from sealcluster.engine.monitors.endpoint_host import EndpointHostMonitor
from unit.core.situations import cluster, spec

NAME = "api.example"


async def test_a_stranger_among_backends_in_random_order_withdraws_a_name_once_until_it_is_gone(monkeypatch):
    monkeypatch.setattr(endpoint_host, "CHECK_SECONDS", 0.0)
    backends, rng = [HostAnswer.OURS] * 3, random.Random(1)

    async def answer_at(*_):
        return rng.choice(backends)

    monitor = EndpointHostMonitor(SimpleNamespace(workload=lambda _: SimpleNamespace(answer_at=answer_at)))
    view = replace(cluster(spec(endpoint={"host": NAME})), pki=PKI(*[("ca", "key")] * 4))
    seen = [await monitor.observe(view)]
    backends.append(HostAnswer.FOREIGN)
    seen += [await monitor.observe(view) for _ in range(200)]
    backends.pop()
    seen += [await monitor.observe(view) for _ in range(20)]
    assert [answer for answer, _ in groupby(each[NAME] for each in seen)] == [HostAnswer.OURS, HostAnswer.FOREIGN, HostAnswer.OURS]
