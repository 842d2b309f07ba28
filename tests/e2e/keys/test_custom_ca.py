"""A cluster with an intermediate CA from OpenSSL is created, gets a host, renews its certificates and rotates."""

import http.client
import ssl
from contextlib import closing
from datetime import UTC, datetime, timedelta

import pytest
from cryptography import x509

from labkit import openssl
from labkit.cluster import Cluster
from labkit.product import touched, wait_for
from sealab.versions import KUBERNETES

pytestmark = [pytest.mark.lab, pytest.mark.timeout(1200)]

IMAGES = (f"kubernetes:{KUBERNETES}", "lab-cni:v1")
SUBJECT = "/O=Example/CN=Example Kubernetes CA"
PERMITTED = ("DNS:m1", "DNS:kubernetes", "DNS:kubernetes.default", "DNS:svc", "DNS:cluster.local", "DNS:localhost", "DNS:example.com")
CONSTRAINED = (*openssl.INTERMEDIATE, "nameConstraints=critical," + ",".join(f"permitted;{name}" for name in PERMITTED))
CAS = ("ca", "etcd", "proxy")


@pytest.fixture(scope="module")
def here(module_site):
    site = module_site(2, images=IMAGES)
    root = openssl.issue(site.folder / "root", "/CN=Example Root", None, openssl.ROOT, "rsa:4096")
    for generation, key in (("first", "rsa:3072"), ("next", openssl.EC)):
        openssl.issue(site.folder / f"{generation}-ca", SUBJECT, root, CONSTRAINED, key)
        for name in CAS[1:]:
            openssl.issue(site.folder / f"{generation}-{name}", f"/CN={generation} {name}", root, key=key)
    openssl.issue(site.folder / "sibling", SUBJECT, root)
    return site


def apply(here, workers, generation="first", *, check=True, **certificates):
    secrets = []
    for name in CAS:
        data = dict(zip(("tls.crt", "tls.key"), openssl.pair_in(here.folder / f"{generation}-{name}"), strict=True))
        secrets.append({"apiVersion": "v1", "kind": "Secret", "metadata": {"name": f"company-{name}"}, "stringData": data})
        certificates[f"{name}SecretRef"] = {"name": f"company-{name}"}
    return here.apply(here.document(["m1"], workers, images=IMAGES, certificates=certificates), *secrets, check=check)


def rotate(here, *, check=True):
    return here.cli("rotate-authorities", "ha", "--retire", "--yes", "--state", str(here.folder / "state"), check=check)


def answer(here, issuer, trusted=None):
    """Returns the status that Python gets as an administrator with a certificate of this CA. By default, it trusts only the root."""
    client = openssl.issue(here.folder / "client", "/O=system:masters/CN=somebody", here.folder / issuer, openssl.CLIENT)
    context = ssl.create_default_context(cadata=trusted or openssl.pair_in(here.folder / "root")[0])
    context.verify_flags &= ~ssl.VERIFY_X509_PARTIAL_CHAIN
    context.load_cert_chain(client / "ca.crt", client / "ca.key")
    with closing(http.client.HTTPSConnection(here.lab.machines["m1"].address, 6443, context=context, timeout=30)) as connection:
        connection.request("GET", "/api/v1/nodes")
        return connection.getresponse().status


def ca_of_pods(here):
    return Cluster(here.kubeconfig()).get("configmap", "kube-root-ca.crt")["data"]["ca.crt"]


def served(here):
    return x509.load_pem_x509_certificate(ssl.get_server_certificate((here.lab.machines["m1"].address, 6443), timeout=30).encode())


def assert_kubelets_answer(here):
    cluster = Cluster(here.kubeconfig())
    assert cluster.ready_nodes() == {"m1", "m2"}
    for node in ("m1", "m2"):
        assert cluster.kubectl("get", "--raw", f"/api/v1/nodes/{node}/proxy/healthz") == "ok"


def test_a_forbidden_name_is_refused_before_a_host_is_touched(here):
    refused = apply(here, [], check=False, extraSANs=["api.example.org"])
    assert refused.returncode and "forbid api.example.org, which" in refused.stderr
    assert touched(here.lab.machines["m1"]) == ""


def test_clients_of_the_ca_log_in_and_those_of_a_sibling_or_the_root_do_not(here):
    apply(here, [])
    assert [answer(here, issuer) for issuer in ("first-ca", "sibling", "root", "first-etcd")] == [200, 401, 401, 401]
    assert answer(here, "first-ca", ca_of_pods(here)) == 200


def test_a_host_joins_and_a_due_certificate_is_renewed_until_the_cas_end(here):
    # The new name brings a certificate with the new validity. It is backdated by five minutes, so it is due after 80 seconds.
    apply(here, [], validity="270s", extraSANs=["api.example.com"])
    wait_for("the short certificate", lambda: served(here).not_valid_after_utc < datetime.now(UTC) + timedelta(hours=1), 70)
    short = served(here)
    due = short.not_valid_before_utc + (short.not_valid_after_utc - short.not_valid_before_utc) * 2 / 3
    apply(here, ["m2"])
    wait_for("its renewal to be due", lambda: datetime.now(UTC) > due + timedelta(seconds=2), 120)
    apply(here, ["m2"])
    wait_for("the renewed certificate", lambda: served(here) != short, 70)
    root = x509.load_pem_x509_certificate((here.folder / "root/ca.crt").read_bytes())
    assert served(here).not_valid_after_utc == root.not_valid_after_utc
    assert answer(here, "first-ca") == 200
    assert_kubelets_answer(here)


def test_a_rotation_without_the_next_ca_is_refused(here):
    refused = rotate(here, check=False)
    assert refused.returncode and "needs the next CA" in refused.stderr


def test_a_rotation_changes_to_the_next_ca(here):
    former = ca_of_pods(here)
    apply(here, ["m2"], "next")
    rotate(here)
    assert [answer(here, issuer) for issuer in ("next-ca", "first-ca", "sibling", "root")] == [200, 401, 401, 401]
    wait_for("pods to get the new CA", lambda: ca_of_pods(here) != former, 90, every=2)
    assert [answer(here, "next-ca", trusted) for trusted in (former, ca_of_pods(here))] == [200, 200]
    assert_kubelets_answer(here)
