"""In a new cluster, neither a worker nor a reader of the network can change what the cluster's registry serves."""

import hashlib
import json
from types import SimpleNamespace

import pytest

from labkit.product import IMAGES, wait_for
from labkit.registry_logins import PULL_PORT, PUSH_PORT, ask, basic, can_write, capture, logins_on, pulling, reaches_push_port, search
from sealcluster.pki.registry import pull_keys

pytestmark = [pytest.mark.lab, pytest.mark.timeout(1200)]

IMAGE = "sealos.hub:5000/lab-cni:v1"
OCI = "application/vnd.oci.image"
ACCESS = "/etc/cluster-registry"


@pytest.fixture(scope="module")
def made(module_site):
    """A control-plane host and a worker, which both serve the registry."""
    here = module_site(2, images=IMAGES[:2])
    document = here.document(["m1"], ["m2"], images=IMAGES[:2])
    for row in document["spec"]["hosts"]:
        row["roles"].append("registry")
    return SimpleNamespace(here=here, document=document, first=here.lab.machines["m1"], worker=here.lab.machines["m2"])


def password_of(made):
    return made.first.exec(f"cat {ACCESS}/push.yml").stdout.decode().split()[1]


def reader_of(made):
    return made.worker.exec(f"cat {ACCESS}/pull-login").stdout.decode().strip()


def test_no_password_crosses_the_network_during_the_creation(made):
    with capture(made.here.lab) as frames:
        made.here.apply(made.document, timeout=420)
        made.worker.exec(f"crictl pull {IMAGE} && curl -s --noproxy '*' -u control:visible http://{made.first.address}:{PULL_PORT}/v2/")
        wait_for("the capture to have the control", lambda: basic("control:visible").encode() in b"".join(frames), 10)
    seen = b"".join(frames)
    logins = (f"admin:{password_of(made)}", reader_of(made))
    assert not [login for login in logins if basic(login).encode() in seen or login.partition(":")[2].encode() in seen]


def test_no_login_on_the_worker_can_push_or_delete(made):
    found = logins_on(made.worker)
    assert reader_of(made) in found
    assert not [login for login in found for host in (made.first, made.worker) if can_write(host, login)]
    assert search(made.worker, password_of(made)) == b""
    assert any(can_write(made.worker, login) for login in logins_on(made.first)), "the same search finds a login that writes"


def test_hosts_pull_what_the_login_of_the_secret_has_pushed(made):
    admin = (made.first, PUSH_PORT, f"admin:{password_of(made)}")
    digest = "sha256:" + hashlib.sha256(b"{}").hexdigest()
    place = ask(*admin, "POST", "/v2/own/blobs/uploads/").headers["Location"]
    assert ask(*admin, "PUT", f"{place}&digest={digest}", b"{}").status == 201
    config = {"mediaType": f"{OCI}.config.v1+json", "digest": digest, "size": 2}
    manifest = {"schemaVersion": 2, "mediaType": f"{OCI}.manifest.v1+json", "config": config, "layers": []}
    assert ask(*admin, "PUT", "/v2/own/manifests/v1", json.dumps(manifest).encode(), manifest["mediaType"]).status == 201
    made.first.exec("ctr content fetch --hosts-dir /etc/containerd/certs.d sealos.hub:5000/own:v1")


def test_other_machines_can_connect_for_a_push_only_while_the_spec_says_so(made):
    assert not reaches_push_port(made.worker, made.first)
    with pulling(made.worker, IMAGE) as results:
        for registry, expected in (({"push": "Open"}, True), ({}, False)):
            made.document["spec"]["registry"] = registry
            made.here.apply(made.document, timeout=120)
            assert reaches_push_port(made.worker, made.first) is expected
    assert [line for line in results if "up to date" not in line] == []


def test_pulls_go_to_the_next_host_while_a_registry_keeps_failing(made):
    made.first.exec(f"mv {ACCESS}/server.pem /run/server.pem && systemctl kill -s KILL registry-pull")
    try:
        wait_for("a pull", lambda: made.worker.exec(f"timeout 8 crictl pull {IMAGE}", check=False).returncode == 0, 12)
    finally:
        made.first.exec(f"mv /run/server.pem {ACCESS}/server.pem")
    request = f"curl -s -m 3 --noproxy '*' --cacert {ACCESS}/ca.crt --connect-to ::127.0.0.1: https://sealos.hub:{PULL_PORT}/"
    wait_for("the registry to be back", lambda: made.first.exec(request, check=False).returncode == 0, 20)


@pytest.mark.parametrize(("has_tls", "complaint"), [(True, b"unknown authority"), (False, b"HTTP response to HTTPS client")])
def test_an_impostor_is_refused(made, has_tls, complaint):
    (other,) = pull_keys(("", "-----BEGIN PRIVATE KEY-----\nother\n-----END PRIVATE KEY-----\n"), "sealos.hub")
    tls = {"tls": {"certificate": "/run/impostor.pem", "key": "/run/impostor.pem"}} if has_tls else {}
    config = {"version": "0.1", "storage": {"filesystem": {"rootdirectory": "/var/lib/registry"}}, "http": {"addr": f":{PULL_PORT}", **tls}}
    made.first.exec("cat >/run/impostor.pem", input=other.server.encode())
    made.first.exec("cat >/run/impostor.yml", input=json.dumps(config).encode())
    for host in (made.first, made.worker):
        host.exec("systemctl stop registry-pull.service registry-pull.socket")
    made.first.exec("systemd-run --collect --unit=impostor -E OTEL_TRACES_EXPORTER=none registry serve /run/impostor.yml")
    try:
        wait_for("the impostor", lambda: made.first.exec(f"ss -Hltn sport = {PULL_PORT}").stdout, 20)
        pull = made.worker.exec(f"crictl pull {IMAGE}", check=False)
        assert pull.returncode != 0
        assert complaint in pull.stderr
    finally:
        made.first.exec("systemctl stop impostor && systemctl start registry-pull")


def test_the_only_registry_restarts_without_a_failed_pull(made):
    made.worker.exec("systemctl stop registry-pull")
    restart = "rm /var/lib/sealcluster/image/registry-pull.started && cd /var/lib/sealos/data/ha/rootfs/scripts && bash registry-pull.sh"
    processes = set()
    with pulling(made.worker, IMAGE) as results:
        while len(processes) < 5 or made.worker.exec("cat /run/pulls", check=False).stdout.count(b"\n") < 10:
            processes.add(made.first.exec(f"{restart} && systemctl show -p MainPID registry-pull").stdout)
    assert [line for line in results if "up to date" not in line] == []


def test_a_closed_registry_refuses_the_login_of_the_secret(made):
    made.document["spec"]["registry"] = {"push": "Closed"}
    made.here.apply(made.document, timeout=120)
    assert not any(can_write(host, f"admin:{password_of(made)}") for host in (made.first, made.worker))
    made.worker.exec(f"crictl pull {IMAGE}")


def test_a_removed_host_keeps_nothing_of_the_registry(made):
    del made.document["spec"]["hosts"][1:]
    made.here.apply(made.document, timeout=180)
    left = f"find /etc -name '*registry*'; ss -Hltn sport = {PULL_PORT}; pgrep -x registry"
    assert made.worker.exec(left, check=False).stdout == b""
