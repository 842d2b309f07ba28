"""Hosts change to new certificate authorities."""

import json
import shutil

import pytest

from integration.host_ops.test_certificates import public_of_key, public_of_request, requests
from integration.host_ops.test_updates import calls  # noqa: F401 - a fixture
from sealcluster.core.ops import (
    ConnectKubelet,
    File,
    InstallKubeletCertificates,
    LoadServiceAccountKeys,
    RequestKubeletCertificates,
    TrustAuthorities,
)
from sealcluster.core.ports import FactsQuery
from sshkit.ops import CONFIG, ROOT, do, done

CA = File("/etc/kubernetes/pki/ca.crt", b"NEW CA", 0o644)
KUBECONFIG = "clusters:\n- cluster:\n    certificate-authority-data: b2xk\n    server: https://x:6443\n"
PODS = ("etcd", "kube-apiserver", "kube-controller-manager", "kube-scheduler")


@pytest.fixture
def kubelet(m1):
    """The kubelet's files as it leaves them after it has joined."""
    pki = m1.file("/var/lib/kubelet/pki")
    pki.mkdir(parents=True)
    (pki / "kubelet-client-2026-01-01-00-00-00.pem").write_text("OLD")
    (pki / "kubelet-client-current.pem").symlink_to("/var/lib/kubelet/pki/kubelet-client-2026-01-01-00-00-00.pem")
    config = m1.file("/etc/kubernetes/kubelet.conf")
    config.parent.mkdir(exist_ok=True)
    config.write_text(KUBECONFIG)
    config.chmod(0o600)
    return pki


def current(m1, kind):
    """The file that the kubelet reads."""
    link = m1.file(f"/var/lib/kubelet/pki/kubelet-{kind}-current.pem")
    return m1.file(str(link.readlink()))


@pytest.mark.skipif(not shutil.which("openssl"), reason="the stand-in for kubeadm makes keys with openssl")
@pytest.mark.parametrize("serving", [False, True])
async def test_a_kubelet_gets_new_keys_and_certificates(m1, kubeadm, calls, kubelet, serving):  # noqa: F811
    m1.file(f"{ROOT}/bin/kubeadm").unlink()  # the one in PATH makes keys
    if serving:
        (kubelet / "kubelet-server-current.pem").symlink_to("/var/lib/kubelet/pki/old")
    asked = requests((await done(m1, RequestKubeletCertificates(ROOT, CONFIG))).output)
    assert sorted(asked) == ["client", "server"]
    assert current(m1, "client").read_text() == "OLD"
    await done(m1, InstallKubeletCertificates({"client": "CERT client\n", "server": "CERT server\n"}, "NEW CA", (CA,)))
    for kind in ("client", "server") if serving else ("client",):
        file = current(m1, kind)
        assert file.read_text().startswith(f"CERT {kind}\n")
        assert file.stat().st_mode & 0o777 == 0o600
        assert await public_of_key(file.read_bytes().partition(b"\n")[2]) == await public_of_request(asked[kind])
    assert (kubelet / "kubelet-server-current.pem").is_symlink() == serving
    assert "certificate-authority-data: TkVXIENB\n" in m1.file("/etc/kubernetes/kubelet.conf").read_text()
    assert m1.file("/etc/kubernetes/kubelet.conf").stat().st_mode & 0o777 == 0o600
    assert m1.file(CA.path).read_bytes() == CA.content
    assert calls()[-1] == "systemctl restart kubelet.service"
    assert not (m1.box.state / "kubelet-requests").exists()


async def test_a_kubelet_is_connected_to_the_load_balancer(m1, calls, kubelet):  # noqa: F811
    await done(m1, ConnectKubelet("https://apiserver.cluster.local:6443"))
    config = m1.file("/etc/kubernetes/kubelet.conf")
    assert config.read_text() == KUBECONFIG.replace("https://x:6443", "https://apiserver.cluster.local:6443")
    assert config.stat().st_mode & 0o777 == 0o600
    assert calls()[-1] == "systemctl restart kubelet.service"


async def test_certificates_without_keys_are_refused(m1, calls, kubelet):  # noqa: F811
    result = await do(m1, InstallKubeletCertificates({"client": "CERT\n", "server": "CERT\n"}, "NEW CA"))
    assert result.rc == 66
    assert current(m1, "client").read_text() == "OLD"


@pytest.fixture
def control_plane(m1):
    """Containers that start again a moment after they were stopped, and a cluster that knows the former CA."""
    root = m1.box.root
    crictl = f"""#!/bin/sh
case "$1" in
ps) for word; do case $word in ^*) word=${{word#^}}; cat "{root}/pod-${{word%\\$}}" 2>/dev/null ;; esac; done ;;
stop) for id; do :; done; echo "$id" >>{root}/stopped; echo "$id-again" >"{root}/pod-${{id%%.*}}" ;;
esac
"""
    m1.box.tool("crictl", crictl)
    kubectl = f"""#!/bin/sh
case "$*" in
*" get configmap cluster-info"*) cat {root}/cluster-info ;;
*" patch configmap extension-apiserver-authentication "*) cp in/patch {root}/patch ;;
*" replace "*) cat >{root}/replaced && mv {root}/replaced {root}/cluster-info ;;
esac
"""
    m1.box.tool("kubectl", kubectl)
    for pod in PODS:
        m1.file(f"/pod-{pod}").write_text(f"{pod}.1\n")
    m1.file("/cluster-info").write_text("data:\n  kubeconfig: |\n    certificate-authority-data: b2xk\n    server: x\n")
    for name in ("admin", "scheduler"):
        file = m1.file(f"/etc/kubernetes/{name}.conf")
        file.parent.mkdir(exist_ok=True)
        file.write_text(KUBECONFIG)
    own = m1.file("/root/.kube/config")
    own.parent.mkdir(parents=True)
    own.write_text(KUBECONFIG)
    return m1


async def test_a_control_plane_host_restarts_with_the_new_ones(control_plane):
    op = TrustAuthorities((CA,), "NEW CA")
    await done(control_plane, op)
    assert sorted(control_plane.file("/stopped").read_text().split()) == [f"{pod}.1" for pod in PODS]
    for path in ("/etc/kubernetes/admin.conf", "/etc/kubernetes/scheduler.conf", "/root/.kube/config", "/cluster-info"):
        assert "certificate-authority-data: TkVXIENB\n" in control_plane.file(path).read_text(), path
    before = control_plane.file("/cluster-info").stat().st_ino
    await done(control_plane, op)
    assert control_plane.file("/cluster-info").stat().st_ino == before, "it was right already"


async def test_aggregated_api_servers_are_left_with_only_the_new_ones(control_plane):
    ca, proxy = (f"-----BEGIN CERTIFICATE-----\n{body}\n-----END CERTIFICATE-----\n" for body in ("Y2E=", "cHJveHk="))
    files = (File(CA.path, ca.encode(), 0o644), File("/etc/kubernetes/pki/front-proxy-ca.crt", proxy.encode(), 0o644))
    await done(control_plane, TrustAuthorities(files, ca))
    assert json.loads(control_plane.file("/patch").read_text()) == {"data": {"client-ca-file": ca, "requestheader-client-ca-file": proxy}}


async def test_only_the_signers_of_tokens_restart_for_their_keys(control_plane):
    key = File("/etc/kubernetes/pki/sa.key", b"new key", 0o600)
    await done(control_plane, LoadServiceAccountKeys((key,)))
    assert control_plane.file(key.path).read_bytes() == key.content
    assert control_plane.file("/stopped").read_text().split() == ["kube-apiserver.1", "kube-controller-manager.1"]


async def test_somebody_elses_kubeconfig_stays(control_plane):
    other = control_plane.file("/root/.kube/config")
    other.write_text("theirs: certificate-authority-data: b2xk\n")
    await done(control_plane, TrustAuthorities((CA,), "NEW CA"))
    assert other.read_text() == "theirs: certificate-authority-data: b2xk\n"


@pytest.mark.parametrize("order", [("CERTIFICATE", "EC PRIVATE KEY", "CERTIFICATE"), ("EC PRIVATE KEY", "CERTIFICATE")])
async def test_the_kubelets_certificate_is_observed_without_its_key(m1, order):
    assert (await m1.port_.facts(FactsQuery())).kubelet_certificate == ""
    blocks = [f"-----BEGIN {kind}-----\nblock{number}\n-----END {kind}-----\n" for number, kind in enumerate(order)]
    file = m1.file("/var/lib/kubelet/pki/kubelet-client-current.pem")
    file.parent.mkdir(parents=True)
    file.write_text("".join(blocks))
    assert (await m1.port_.facts(FactsQuery())).kubelet_certificate == blocks[order.index("CERTIFICATE")].strip()
