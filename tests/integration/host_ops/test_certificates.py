"""Keys are made on the machine and stay there; certificates come to them."""

import asyncio
import base64
import shutil

import pytest
from cryptography import x509

from sealab.gobuild import binary
from sealab.versions import KUBERNETES
from sealcluster.core.ops import File, GenerateCSRs, InstallCertificates
from sealcluster.core.ports import FactsQuery
from sealcluster.render.kubeadm.documents import render_csr
from sealcluster.render.kubeadm.inputs import ClusterInputs, NodeInputs
from sshkit.ops import CONFIG, ROOT, do, done


def requests(output):
    found, name = {}, ""
    for line in output.splitlines(keepends=True):
        if line.startswith("== "):
            name = line[3:].strip()
            found[name] = ""
        else:
            found[name] += line
    return found


async def openssl(*arguments, given=b""):
    process = await asyncio.create_subprocess_exec("openssl", *arguments, stdin=-1, stdout=-1, stderr=-1)
    out, err = await process.communicate(given)
    assert process.returncode == 0, err
    return out


async def public_of_request(pem):
    return await openssl("req", "-noout", "-pubkey", given=pem.encode())


async def public_of_key(pem):
    return await openssl("pkey", "-pubout", given=pem)


CA = File("/etc/kubernetes/pki/ca.crt", b"CA", 0o644)


@pytest.mark.skipif(not shutil.which("openssl"), reason="the stand-in for kubeadm makes keys with openssl")
async def test_keys_are_made_on_the_host_and_stay_there(m1, kubeadm):
    asked = requests((await done(m1, GenerateCSRs(ROOT, CONFIG, (CA,)))).output)
    assert sorted(asked) == ["admin.conf", "apiserver", "etcd/server", "kubelet.conf"]
    assert m1.file("/etc/kubernetes/pki/ca.crt").read_bytes() == b"CA"
    # until a certificate comes, nothing that kubeadm would look at is there
    assert [f.name for f in m1.file("/etc/kubernetes").rglob("*") if f.is_file()] == ["ca.crt"]

    again = requests((await done(m1, GenerateCSRs(ROOT, CONFIG, (CA,)))).output)
    assert again == asked

    signed = {"apiserver": "CERT apiserver\n", "etcd/server": "CERT etcd\n", "admin.conf": "CERT admin\n"}
    await done(m1, InstallCertificates(signed, "CA", "https://apiserver.cluster.local:6443"))
    pki = m1.file("/etc/kubernetes/pki")
    assert (pki / "apiserver.crt").read_text() == "CERT apiserver\n"
    assert (pki / "etcd/server.crt").read_text() == "CERT etcd\n"
    assert await public_of_key((pki / "apiserver.key").read_bytes()) == await public_of_request(asked["apiserver"])
    assert (pki / "apiserver.key").stat().st_mode & 0o777 == 0o600
    admin = m1.file("/etc/kubernetes/admin.conf")
    assert admin.stat().st_mode & 0o777 == 0o600
    assert "server: https://apiserver.cluster.local:6443" in admin.read_text()
    assert not m1.file("/etc/kubernetes/kubelet.conf").exists()
    facts = await m1.port_.facts(FactsQuery(certificates=True))
    assert facts.certificates == {"apiserver": "CERT apiserver\n", "etcd/server": "CERT etcd\n", "admin.conf": "CERT admin\n"}

    later = requests((await done(m1, GenerateCSRs(ROOT, CONFIG, (CA,)))).output)
    assert {name: await public_of_request(pem) for name, pem in later.items()} == {
        name: await public_of_request(pem) for name, pem in asked.items()
    }
    await done(m1, InstallCertificates({"apiserver": "NEW\n", "admin.conf": "NEW admin\n"}, "CA", "https://x:6443"))
    assert (pki / "apiserver.crt").read_text() == "NEW\n"
    assert (await m1.port_.facts(FactsQuery(certificates=True))).certificates["admin.conf"] == "NEW admin\n"


@pytest.mark.skipif(not shutil.which("openssl"), reason="the stand-in for kubeadm makes keys with openssl")
async def test_a_key_that_somebody_else_made_is_requested_for_as_it_is(m1, kubeadm):
    pki = m1.file("/etc/kubernetes/pki")
    pki.mkdir(parents=True)
    key = await openssl("ecparam", "-name", "prime256v1", "-genkey", "-noout")
    (pki / "apiserver.key").write_bytes(key)
    asked = requests((await done(m1, GenerateCSRs(ROOT, CONFIG, ()))).output)
    assert await public_of_request(asked["apiserver"]) == await public_of_key(key)
    assert (pki / "apiserver.key").read_bytes() == key


@pytest.mark.binaries
async def test_the_real_kubeadm_makes_p256_keys_except_for_the_api_server_and_only_where_a_key_is_new(m1):
    m1.file(f"{ROOT}/bin").mkdir(parents=True, exist_ok=True)
    m1.file(f"{ROOT}/bin/kubeadm").symlink_to(binary("kubeadm"))
    config = render_csr(ClusterInputs(KUBERNETES, ()), NodeInputs("m1", "192.0.2.11")).encode()

    async def ask(key_set=""):
        return requests((await done(m1, GenerateCSRs(ROOT, config, (CA,), key_set, ecdsa=True))).output)

    def with_rsa(asked):
        return {name for name, pem in asked.items() if x509.load_pem_x509_csr(pem.encode()).public_key().key_size != 256}

    first = await ask()
    assert with_rsa(first) == {"apiserver"} < set(first)
    await done(m1, InstallCertificates(dict.fromkeys(first, "CERT\n"), "CA"))
    key = m1.file("/etc/kubernetes/pki/apiserver.key")
    assert key.stat().st_mode & 0o777 == 0o600
    assert await public_of_key(key.read_bytes()) == await public_of_request(first["apiserver"])
    assert await ask() == first, "a renewal keeps the keys"
    rotated = await ask("next")
    assert with_rsa(rotated) == {"apiserver"}
    assert set(rotated.values()).isdisjoint(first.values())
    m1.box.tool("openssl", "#!/bin/sh\nexit 127\n")
    assert with_rsa(await ask("third")) == set(first)


async def test_a_certificate_without_its_key_is_refused(m1):
    result = await do(m1, InstallCertificates({"apiserver": "PEM"}, "CA", "https://x:6443"))
    assert result.rc == 66
    assert "its key is not on the host" in result.log


KUBECONFIG = "clusters:\n- cluster:\n    server: https://x:6443\nusers:\n- user:\n    client-key-data: c2VjcmV0\n"


@pytest.fixture
def admin(m1):
    file = m1.file("/etc/kubernetes/admin.conf")
    file.parent.mkdir()
    file.write_text(KUBECONFIG)
    file.chmod(0o600)
    return file


async def test_the_key_of_a_kubeconfig_is_never_readable_by_others(m1, admin):
    seen = m1.file("/modes")
    m1.box.tool("awk", f'#!/bin/sh\nstat -L -c %a /proc/$$/fd/1 >>{seen}\nexec {shutil.which("awk")} "$@"\n')
    await done(m1, InstallCertificates({"admin.conf": "CERT admin\n"}, "CA", "https://x:6443"))
    assert seen.read_text().split() == ["600"]
    assert admin.stat().st_mode & 0o777 == 0o600


async def test_a_kubeconfig_that_cannot_be_completed_leaves_no_other_copy_of_its_key(m1, admin):
    admin.write_text(KUBECONFIG.replace("    server: https://x:6443\n", ""))
    result = await do(m1, InstallCertificates({"admin.conf": "CERT admin\n"}, "CA", "https://x:6443"))
    assert result.rc == 1
    assert "expected one server" in result.log
    assert list(admin.parent.iterdir()) == [admin]


async def test_roots_copy_of_a_renewed_kubeconfig_is_renewed_too(m1, admin):
    copy = m1.file("/root/.kube/config")
    copy.parent.mkdir(parents=True)
    copy.write_text(KUBECONFIG)
    await done(m1, InstallCertificates({"admin.conf": "CERT admin\n"}, "CA"))
    assert copy.read_text() == admin.read_text() != KUBECONFIG


async def test_somebody_elses_kubeconfig_stays(m1, admin):
    copy = m1.file("/root/.kube/config")
    copy.parent.mkdir(parents=True)
    copy.write_text("of another cluster")
    await done(m1, InstallCertificates({"admin.conf": "CERT admin\n"}, "CA"))
    assert copy.read_text() == "of another cluster"
    copy.unlink()
    await done(m1, InstallCertificates({"admin.conf": "CERT again\n"}, "CA"))
    assert not copy.exists()


@pytest.mark.skipif(not shutil.which("openssl"), reason="the stand-in for kubeadm makes keys with openssl")
async def test_a_rotation_makes_new_keys_once_and_installs_them_with_their_certificates(m1, kubeadm):
    async def ask(key_set=""):
        return requests((await done(m1, GenerateCSRs(ROOT, CONFIG, (CA,), key_set))).output)

    key, config = m1.file("/etc/kubernetes/pki/etcd/server.key"), m1.file("/etc/kubernetes/admin.conf")
    names = ("etcd/server", "admin.conf")
    old = await ask()
    await done(m1, InstallCertificates(dict.fromkeys(names, "OLD\n"), "CA", "https://own:6443"))
    old_key, new = key.read_bytes(), await ask("one")
    assert not set(new.values()) & set(old.values()), "not even for keys that only waited"
    assert key.read_bytes() == old_key

    install = InstallCertificates(dict.fromkeys(names, "NEW\n"), "CA", key_set="one")
    await done(m1, install)
    key.with_suffix(".crt").write_text("OLD\n")  # as if the power had failed between the two renames
    assert await ask("one") == new
    await done(m1, install)
    assert key.with_suffix(".crt").read_text() == "NEW\n"
    assert await public_of_key(key.read_bytes()) == await public_of_request(new["etcd/server"])
    embedded = base64.b64decode(config.read_text().partition("client-key-data:")[2].split()[0])
    assert await public_of_key(embedded) == await public_of_request(new["admin.conf"])
    assert "server: https://own:6443" in config.read_text()
    assert {file.stat().st_mode & 0o777 for file in (key, config)} == {0o600}

    renewal = await ask()
    assert all(renewal[name] == new[name] for name in names)
    assert (await do(m1, install)).rc == 66, "the set is gone"
