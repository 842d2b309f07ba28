"""Requests of kubelets for serving certificates: what they ask for, and how they are approved."""

import base64
from ipaddress import ip_address

import pytest
from cryptography import x509
from cryptography.hazmat.primitives import hashes
from cryptography.hazmat.primitives.asymmetric import ec
from cryptography.hazmat.primitives.serialization import Encoding
from cryptography.x509.oid import NameOID

from sealcluster.core.ports import PKI, ApiServer
from sealcluster.kube.serving_requests import SIGNER, undecided
from unit.kube.manual_clock import ManualClock
from unit.kube.scripted_api import ScriptedAPI
from unit.kube.test_workload import pools

KEY = ec.generate_private_key(ec.SECP256R1())
OWN = (x509.DNSName("w1"), x509.IPAddress(ip_address("10.0.0.21")))


def pem(common="system:node:w1", groups=("system:nodes",), names=OWN):
    subject = [x509.NameAttribute(NameOID.ORGANIZATION_NAME, group) for group in groups]
    subject.append(x509.NameAttribute(NameOID.COMMON_NAME, common))
    request = x509.CertificateSigningRequestBuilder().subject_name(x509.Name(subject))
    if names:
        request = request.add_extension(x509.SubjectAlternativeName(names), critical=False)
    return request.sign(KEY, hashes.SHA256()).public_bytes(Encoding.PEM)


def request(text=None, status=None, **spec):
    body = {"signerName": SIGNER, "username": "system:node:w1", "request": base64.b64encode(text or pem()).decode(), **spec}
    return {"metadata": {"name": "csr-1", "resourceVersion": "7"}, "spec": body, "status": status or {}}


def test_a_kubelets_request_names_its_host():
    found = undecided(request())
    assert (found.name, found.node, found.names) == ("csr-1", "w1", {"w1", "10.0.0.21"})


@pytest.mark.parametrize(
    "text",
    [
        pem(common="system:node:m1"),
        pem(common="kubernetes-admin"),
        pem(groups=("system:masters",)),
        pem(groups=("system:nodes", "system:masters")),
        pem(groups=()),
        pem(names=()),
        pem(names=(*OWN, x509.RFC822Name("root@w1"))),
        pem(names=(*OWN, x509.DNSName("w1\x1b[2J"))),
        b"-----BEGIN CERTIFICATE REQUEST-----\nnonsense\n-----END CERTIFICATE REQUEST-----\n",
    ],
)
def test_what_no_kubelet_of_this_node_asks_for_has_no_names(text):
    assert undecided(request(text)).names == frozenset()


@pytest.mark.parametrize(
    "other",
    [
        request(status={"conditions": [{"type": "Denied", "status": "True"}]}),
        request(signerName="kubernetes.io/kube-apiserver-client-kubelet"),
        request(username="kubernetes-admin"),
        request() | {"metadata": {"name": "x; reboot", "resourceVersion": "7"}},
    ],
    ids=["decided", "another-signer", "not-a-kubelet", "a-name-for-a-shell"],
)
def test_other_requests_are_left_alone(other):
    assert undecided(other) is None


async def test_approval_and_denial_patch_the_request_and_tolerate_a_conflict(api: ScriptedAPI, monkeypatch: pytest.MonkeyPatch) -> None:
    workloads = pools(api, ManualClock(), monkeypatch)
    workload = workloads.open("t/demo", [ApiServer("m1", "127.0.0.1", 6443)], "d", PKI(("a", "b"), ("a", "b"), ("a", "b"), ("a", "b"), "x"))
    api.will((200, {"items": [request(), request(username="x")]}), (200, {}), (409, {"reason": "Conflict", "message": "was modified"}))
    (found,) = await workload.serving_requests()
    assert api.asked[-1].query["fieldSelector"] == f"spec.signerName={SIGNER}"
    await workload.decide(found, approve=True)
    asked = api.asked[-1]
    assert (asked.method, asked.path) == ("PATCH", "/apis/certificates.k8s.io/v1/certificatesigningrequests/csr-1/approval")
    assert asked.body["metadata"] == {"resourceVersion": "7"}
    assert [(c["type"], c["status"]) for c in asked.body["status"]["conditions"]] == [("Approved", "True")]
    await workload.decide(found, approve=False)  # somebody was faster
    assert [(c["type"], c["status"]) for c in api.asked[-1].body["status"]["conditions"]] == [("Denied", "True")]
    await workloads.close()
