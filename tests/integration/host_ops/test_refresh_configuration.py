"""After a restore, kubeadm's configuration is written again, and only add-ons that the cluster has."""

import base64
import json

import pytest

from sealcluster.core.ops import RefreshConfiguration
from sshkit.ops import ROOT, done

KUBECTL = """#!/bin/sh
shift 8
case $* in
'get configmap cluster-info'*) echo '    certificate-authority-data: former' ;;
'get configmap kubeadm-config'*) printf '    kind: ClusterConfiguration\\n    kubernetesVersion: v1.33.4\\n' ;;
'get daemonset'*) cat @ROOT@/kube-proxy ;;
'get deployment'*) cat @ROOT@/coredns ;;
'get configmap kube-proxy'*) grep -c 'addon kube-proxy' @ROOT@/calls || : ;;
'patch configmap extension-apiserver-authentication'*) cp in/patch @ROOT@/patch ;;
replace*) cat >>@ROOT@/written ;;
*) echo "kubectl $*" >>@ROOT@/calls ;;
esac
"""
PROXY = ["addon kube-proxy", "kubectl rollout restart daemonset kube-proxy"]


@pytest.fixture
def calls(m1):
    m1.box.tool("kubectl", KUBECTL.replace("@ROOT@", str(m1.box.root)))
    kubeadm = m1.file(f"{ROOT}/bin/kubeadm")
    kubeadm.parent.mkdir(parents=True)
    kubeadm.write_text(f'#!/bin/sh\necho "$3 $4" >>{m1.file("/calls")}\n')
    kubeadm.chmod(0o755)
    m1.file("/calls").touch()
    return m1.file("/calls")


async def test_without_a_configuration_only_the_version_and_the_authority_change(m1, calls):
    await done(m1, RefreshConfiguration(ROOT, "m1", "v1.34.3", "CA"))
    assert [line.strip() for line in m1.file("/written").read_text().splitlines()] == [
        f"certificate-authority-data: {base64.b64encode(b'CA').decode()}",
        "kind: ClusterConfiguration",
        "kubernetesVersion: v1.34.3",
    ]
    assert not calls.read_text()


@pytest.mark.parametrize(
    ("proxy", "dns", "expected"),
    [
        ("kube-proxy:v1.33.4", "coredns", ["addon coredns", *PROXY]),
        ("kube-proxy:v1.34.3", "coredns", PROXY),
        ("", "coredns", ["addon coredns"]),
        ("", "", []),
    ],
    ids=["upgraded since", "same version", "without kube-proxy", "without both"],
)
async def test_addons_are_applied_only_where_the_cluster_has_them(m1, calls, proxy, dns, expected):
    m1.file("/kube-proxy").write_text(proxy)
    m1.file("/coredns").write_text(dns)
    await done(m1, RefreshConfiguration(ROOT, "m1", "v1.34.3", "CA", b"kind: ClusterConfiguration\n", addons=True))
    assert calls.read_text().splitlines() == [*expected, "upload-config all"]


async def test_after_a_rotation_the_snapshots_cas_are_withdrawn_from_aggregated_api_servers(m1, calls):
    pem = "-----BEGIN CERTIFICATE-----\nbmV3\n-----END CERTIFICATE-----\n"
    folder = m1.file("/etc/kubernetes/pki")
    folder.mkdir(parents=True, exist_ok=True)
    for name in ("ca.crt", "front-proxy-ca.crt"):
        (folder / name).write_text(pem)
    await done(m1, RefreshConfiguration(ROOT, "m1", "v1.34.3", "CA", rotated=True))
    assert json.loads(m1.file("/patch").read_text()) == {"data": {"client-ca-file": pem, "requestheader-client-ca-file": pem}}
