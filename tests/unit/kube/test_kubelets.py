"""A kubelet is blamed only while the API server itself works."""

import pytest

from sealcluster.core.errors import SealError
from sealcluster.kube.client import KubeClient
from sealcluster.kube.kubelets import kubelet_error
from unit.kube.scripted_api import refusal

CLOSED = "error trying to reach service: dial tcp 10.0.0.5:10250: i/o timeout"


@pytest.mark.parametrize(
    ("answer", "expected"),
    [(200, ""), (refusal(503, "ServiceUnavailable", CLOSED), CLOSED), (401, "the API server answered with status 401")],
)
async def test_the_api_servers_words_are_the_error(api, answer, expected):
    api.will(answer)
    assert await kubelet_error(KubeClient(api.transport, attempts=1), "w1") == expected
    assert api.asked[0].path == "/api/v1/nodes/w1/proxy/healthz/ping"


@pytest.mark.parametrize("answers", [(500, 500), (401, 401), (404,), ((429, {}, {"Retry-After": "1"}),)])
async def test_trouble_of_the_api_server_is_neither_a_pass_nor_a_failure(api, answers):
    api.will(*answers)
    with pytest.raises(SealError):
        await kubelet_error(KubeClient(api.transport, attempts=1), "w1")
