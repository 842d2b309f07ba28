"""A host renews its Node's Lease through another API server while a job restarts its own."""

import json
from datetime import UTC, datetime

import pytest

from sealcluster.core.ops import RaiseEtcdQuota, RestartPods
from sshkit.ops import done

# The API server stops with the first `crictl stop`. Its next container runs after two rounds of renewals, or at once on a lone host.
TOOLS = {
    "crictl": """#!/bin/sh
case "$*" in
stop*) touch @ROOT@/stopped ;;
*"member list") cat @ROOT@/members ;;
"ps -q --state Running"*apiserver*) if [ -e @ROOT@/back ]; then echo new; elif [ ! -e @ROOT@/stopped ]; then echo old; fi ;;
"ps -q --state Running"*) echo other ;;
esac
""",
    "curl": """#!/bin/sh
case "$*" in
*127.0.0.1*) [ ! -e @ROOT@/stopped ] || [ -e @ROOT@/back ] || [ -e @ROOT@/serves ] ;;
esac
""",
    "kubectl": """#!/bin/sh
case "$*" in
*kube-node-lease*)
	for last; do :; done
	printf '%s\\t%s\\n' "$*" "$last" >>@ROOT@/renewals
	case "$*" in *192.0.2.2*) exit 1 ;; esac
	;;
*"get pods"*) echo "r/a " ;;
esac
""",
    "ip": """#!/bin/sh
case "$*" in *192.0.2.1) echo inet ;; esac
""",
    "sleep": """#!/bin/sh
[ "$1" = 5 ] && [ -e @ROOT@/stopped ] && echo >>@ROOT@/rounds
[ "$(cat @ROOT@/rounds 2>/dev/null | wc -l)" -lt 2 ] && [ -s @ROOT@/members -o ! -e @ROOT@/stopped ] || touch @ROOT@/back
exec /bin/sleep 0.05
""",
}
RESTARTS = [RestartPods(("kube-apiserver",)), RaiseEtcdQuota(1 << 33, "node-1")]


@pytest.fixture
def host(m1):
    """The first of three control-plane hosts. The API server of the second one does not answer."""
    pods = m1.file("/etc/kubernetes/manifests")
    pods.mkdir(parents=True)
    for pod in ("kube-apiserver", "kube-controller-manager", "kube-scheduler"):
        (pods / f"{pod}.yaml").write_text("    - --secure-port=7443\n    image: r/a\n")
    (pods / "etcd.yaml").write_text("    - etcd\n    - --name=node-1\n")
    (m1.box.state / "manifests").mkdir(parents=True, exist_ok=True)
    m1.file("/members").write_text("".join(f"{n}, started, m{n}, peer, https://192.0.2.{n}:2379, false\n" for n in (1, 2, 3)))
    units = (m1.box.bin / "systemctl").read_text()
    m1.box.tool("systemctl", units.replace("\n", '\ncase "$*" in *kubelet.service) exit ;; esac\n', 1))
    for name, text in TOOLS.items():
        m1.box.tool(name, text.replace("@ROOT@", str(m1.box.root)))
    return m1


@pytest.mark.parametrize("restart", RESTARTS, ids=lambda op: type(op).__name__)
async def test_the_lease_is_renewed_as_the_node_through_the_first_api_server_that_answers(host, restart):
    began = datetime.now(UTC).replace(microsecond=0)
    await done(host, restart)
    refused, renewed = host.file("/renewals").read_text().splitlines()[:2]
    command, patch = renewed.split("\t")
    assert "--server https://192.0.2.2:7443 " in refused
    assert "--server https://192.0.2.3:7443 " in command
    assert f"--kubeconfig {host.file('/etc/kubernetes/kubelet.conf')} " in command
    assert " patch lease node-1 " in command
    assert began <= datetime.fromisoformat(json.loads(patch)["spec"]["renewTime"]) <= datetime.now(UTC)


@pytest.mark.parametrize(("file", "why"), [("/serves", "its own API server serves"), ("/members", "there is no other API server")])
async def test_the_lease_is_left_to_the_kubelet(host, file, why):
    host.file(file).write_text("")
    await done(host, RESTARTS[0])
    assert not host.file("/renewals").exists(), why
