"""The former pod of a worker's load balancer ends, also if the kubelet does not end it."""

import pytest

from sealcluster.core.ops import File, WriteBalancer
from sshkit.ops import done

CRICTL = """#!/bin/sh
case $1 in
pods) cat @ROOT@/sandbox 2>/dev/null ;;
rmp) rm @ROOT@/sandbox && echo "$*" >>@ROOT@/calls ;;
esac
"""


def balancer(text):
    return WriteBalancer((File("/etc/kubernetes/manifests/balancer.yaml", text),), pod="balancer")


@pytest.fixture
def worker(m1, kubelet_that_restarts):
    m1.box.tool("crictl", CRICTL.replace("@ROOT@", str(m1.box.root)))
    m1.box.tool("kubectl", "#!/bin/sh\nexit 1\n")
    return m1


async def test_only_a_pod_that_outlives_its_manifest_is_removed(worker):
    await done(worker, balancer(b"first"))
    worker.file("/sandbox").write_text("5f0c\n")
    await done(worker, balancer(b"first"))
    assert not worker.file("/calls").exists()
    await done(worker, balancer(b"second"))
    assert worker.file("/calls").read_text().splitlines() == ["stop kubelet.service", "rmp -f 5f0c", "restart kubelet.service"]


async def test_a_slow_kubelet_that_reaches_the_api_is_not_restarted(worker):
    await done(worker, balancer(b"first"))
    worker.file("/sandbox").write_text("5f0c\n")
    asked = worker.file("/asked")
    worker.box.tool("kubectl", f"#!/bin/sh\n[ ! -e {asked} ] || rm {worker.file('/sandbox')}\n: >{asked}\n")
    await done(worker, balancer(b"second"))
    assert not worker.file("/sandbox").exists()
    assert not worker.file("/calls").exists()
