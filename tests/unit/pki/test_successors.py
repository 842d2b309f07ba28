"""A new CA beside the former one: its certificates are valid for whoever trusts either of them alone."""

import subprocess
from dataclasses import replace
from datetime import UTC, datetime, timedelta

import pytest
from cryptography import x509
from cryptography.hazmat.primitives.asymmetric import ec

from sealcluster.core.errors import TerminalError
from sealcluster.core.ports import PKI, CertificatePolicy
from sealcluster.core.rotation.authorities import certificates, in_use, keys, replaced, rotating, without_former
from sealcluster.pki.adapter import Certificates
from sealcluster.pki.authority import Authority, create_authority, discovery_hash, load_authority
from sealcluster.pki.bundle import add_successors, create_pki
from sealcluster.pki.keys import key_pem
from sealcluster.pki.leaf_certificates import LeafSpec
from sealcluster.pki.signing import create_client
from sealcluster.render.kubeconfig import admin_kubeconfig
from sealcluster.rules.keys.certificates import authority_files

NOW = datetime.now(UTC)
YEARS = timedelta(days=3650)
SERVER = LeafSpec("apiserver", "ca", "kube-apiserver", (), ("server",), ("m1",))


@pytest.fixture(scope="module")
def former():
    return PKI(**create_pki(NOW, YEARS).pairs())


@pytest.fixture(scope="module")
def both(former):
    return add_successors(former, NOW, YEARS)


def test_hosts_keep_the_former_ones_until_these_are_dropped(former, both):
    assert not replaced(former) and not rotating(former)
    assert rotating(both)
    assert tuple(file for file in authority_files(both) if "/successors/" not in file.path) == authority_files(former)
    after = without_former(both)
    assert replaced(after) and not rotating(after)
    for name in ("ca", "etcd", "proxy"):
        new, old = getattr(after, name), getattr(former, name)
        assert discovery_hash(in_use(new)[0]) != discovery_hash(old[0])
        assert keys(new) == keys(getattr(both, name))[1:]
        assert old[1] not in new[1]
    assert after.sa == former.sa
    assert without_former(after) == after


@pytest.mark.parametrize("name", ["ca", "etcd", "proxy"])
def test_everybody_accepts_what_the_new_one_signs(both, tmp_path, name):
    leaf = replace(SERVER, ca=name)
    found = create_client(leaf, load_authority(name, getattr(both, name)), YEARS, NOW).certificate
    own, link = certificates((found, ""))
    (tmp_path / "leaf.pem").write_text(own)
    (tmp_path / "link.pem").write_text(link)
    old, new, _ = certificates(getattr(both, name))
    for trusted in (old, new, new + old):
        (tmp_path / "ca.pem").write_text(trusted)
        command = ["openssl", "verify", "-x509_strict", "-purpose", "sslserver", "-CAfile", "ca.pem", "-untrusted", "link.pem", "leaf.pem"]
        done = subprocess.run(command, cwd=tmp_path, capture_output=True, text=True, check=False)
        assert (done.returncode, done.stdout.strip()) == (0, "leaf.pem: OK"), done.stderr
    command.remove("-untrusted"), command.remove("link.pem")
    (tmp_path / "ca.pem").write_text(old)
    assert subprocess.run(command, cwd=tmp_path, capture_output=True, check=False).returncode != 0, "the link is what makes it valid"


def test_authorities_can_be_replaced_again(both):
    again = add_successors(without_former(both), NOW + timedelta(days=300), YEARS)
    assert rotating(again)
    _former, _new, earlier_link, _link = certificates(again.ca)
    assert earlier_link == certificates(both.ca)[-1], "pods from before the first rotation need it"
    assert len({certificate.subject for certificate in map(parsed, certificates(again.ca))}) == 2
    assert in_use(again.ca) == in_use(without_former(both).ca)


def parsed(pem):
    return x509.load_pem_x509_certificate(pem.encode())


def test_names_do_not_grow_with_each_replacement(former):
    pki = former
    for days in range(1, 4):
        pki = without_former(add_successors(pki, NOW + timedelta(days=days), YEARS))
    assert len(parsed(certificates(pki.ca)[0]).subject.rfc4514_string()) == len("CN=kubernetes-202612231200")


def test_an_authority_that_forbids_others_below_it_says_so():
    key = ec.generate_private_key(ec.SECP256R1())
    plain = create_authority("ca", "kubernetes", YEARS, NOW)
    builder = x509.CertificateBuilder().subject_name(plain.certificate.subject).issuer_name(plain.certificate.subject).serial_number(1)
    builder = builder.public_key(key.public_key()).not_valid_before(NOW).not_valid_after(NOW + YEARS)
    strict = builder.add_extension(x509.BasicConstraints(ca=True, path_length=0), critical=True).sign(key, x509.base.hashes.SHA256())
    with pytest.raises(TerminalError, match="forbids CAs below it"):
        Authority("ca", strict, key_pem(key)).successor(YEARS, NOW)


def test_the_published_kubeconfig_is_written_twice(former, both):
    """Once with a certificate of the new CA, once to trust it."""
    certs, policy = (
        Certificates(NOW.timestamp, admin_kubeconfig),
        CertificatePolicy("v1.34.4", "10.96.0.0/22", "cluster.local", 86400, 864000),
    )

    def written(pki):
        return certs.kubeconfig(pki, "demo", "10.0.0.1", 6443, "apiserver", policy, NOW.timestamp())

    for stored, current in ((former, both), (both, without_former(both))):
        assert certs.kubeconfig_renewal(stored, written(stored), NOW.timestamp()) > NOW.timestamp()
        assert certs.kubeconfig_renewal(current, written(stored), NOW.timestamp()) == 0.0
    assert certs.kubeconfig_renewal(without_former(both), written(without_former(both)), NOW.timestamp()) > NOW.timestamp()


def test_certificates_of_the_former_authority_are_told_from_those_of_the_new_one(former, both):
    certs = Certificates(NOW.timestamp, admin_kubeconfig)
    old, new = (create_client(SERVER, load_authority("ca", pki.ca), YEARS, NOW).certificate for pki in (former, both))
    assert [certs.is_of_other_authority(former, pem) for pem in (old, new)] == [False, True]
    for pki in (both, without_former(both)):
        assert [certs.is_of_other_authority(pki, pem) for pem in (old, new)] == [True, False]
