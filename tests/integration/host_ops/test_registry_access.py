"""The recipe's read-only registry, run on loopback in the middle of a CA rotation, with the real curl and ctr as its clients."""

import hashlib
import os
import socket
import subprocess
from types import SimpleNamespace

import pytest

from labkit.recipes import copy_recipe
from sealab.gobuild import binary
from sealcluster.core import paths
from sealcluster.core.ops import FetchParts, File, PrepareRegistry, WriteRegistryAccess
from sealcluster.pki.registry import pull_keys
from sealcluster.render.gotemplate.template import render
from sealcluster.render.htpasswd import NOBODY, htpasswd
from simulator.model.registry import merged_users
from sshkit.ops import ROOT, do, done

BLOB = hashlib.sha256(b"part").hexdigest()
DOMAIN = "localhost"


def keys_of(*names):
    return pull_keys(("", "".join(f"-----BEGIN PRIVATE KEY-----\n{name}\n-----END PRIVATE KEY-----\n" for name in names)), DOMAIN)


(FORMER,), (NEW,), (FOREIGN,) = keys_of("former"), keys_of("new"), keys_of("foreign")
CLIENTS = pytest.mark.parametrize(("keys", "is_served"), [(FORMER, True), (NEW, True), (FOREIGN, False)])


def write(folder, files):
    for path, text in files.items():
        (folder / path).parent.mkdir(parents=True, exist_ok=True)
        (folder / path).write_text(text)


@pytest.fixture(scope="module")
def registry(needs_binaries, tmp_path_factory):
    """It gets its socket as from systemd. The recipe's files lie in `image`, with their absolute paths moved below `root`."""
    root = tmp_path_factory.mktemp("host")
    image = copy_recipe("kubernetes", root / "image")
    values = {"registryData": f"{root}/data", "registryDomain": DOMAIN, "registryPort": "5000"}
    for file in (*image.glob("etc/*.tmpl"), *image.glob("scripts/*")):
        text = render(file.read_text(), values, name=file.name) if file.suffix == ".tmpl" else file.read_text()
        for path in (paths.REGISTRY_ACCESS, "/etc/containerd", "/etc/image-cri-shim", "/var/lib/sealcluster"):
            text = text.replace(path, f"{root}{path}")
        file.with_name(file.name.removesuffix(".tmpl")).write_text(text)
    accepted = keys_of("former", "new")
    files = {
        paths.REGISTRY_KEY[1:]: accepted[-1].server,
        paths.REGISTRY_READERS[1:]: "".join(htpasswd(keys.user, keys.password) for keys in accepted),
        f"data/docker/registry/v2/blobs/sha256/{BLOB[:2]}/{BLOB}/data": "part",
        f"data/docker/registry/v2/repositories/parts/_layers/sha256/{BLOB}/link": f"sha256:{BLOB}",
        "var/lib/sealcluster/image/cri.files": "",
    }
    write(root, files)
    command = ["/bin/sh", "-c", 'export LISTEN_PID=$$; exec "$0" serve "$1" 3<&0', binary("registry"), image / "etc/registry_pull.yml"]
    with socket.create_server(("127.0.0.1", 0)) as listener:
        port = listener.getsockname()[1]
        process = subprocess.Popen(command, stdin=listener, env={"LISTEN_FDS": "1", "OTEL_TRACES_EXPORTER": "none"})
    with process:
        try:
            with socket.create_connection(("127.0.0.1", port), 120) as probe:  # as registry-pull.sh waits for it
                probe.sendall(b"GET / HTTP/1.0\r\n\r\n")
                assert probe.recv(100).split()[1] == b"400"
            yield SimpleNamespace(root=root, image=image, port=port)
        finally:
            process.kill()


@pytest.mark.parametrize(("method", "path"), [("POST", "blobs/uploads/"), ("PUT", "manifests/v1"), ("DELETE", f"blobs/sha256:{BLOB}")])
def test_the_login_of_the_hosts_changes_nothing(registry, method, path, tmp_path):
    write(tmp_path, {"ca.crt": NEW.authority})
    command = ["curl", "-qs", "--noproxy", "*", "-o", os.devnull, "-w", "%{http_code}", "--cacert", tmp_path / "ca.crt", "-X", method]
    url = f"https://{DOMAIN}:{registry.port}/v2/parts/{path}"
    assert subprocess.check_output([*command, "-u", f"{NEW.user}:{NEW.password}", url]) == b"405"


@CLIENTS
async def test_parts_come_only_from_a_registry_of_this_cluster(m1, registry, keys, is_served):
    op = FetchParts(f"127.0.0.1:{registry.port}", "parts", (BLOB,), keys.user, keys.password, authority=keys.authority, domain=DOMAIN)
    result = await do(m1, op)
    assert result.rc == 0 if is_served else "certificate" in result.log.splitlines()[-1], result.log


@CLIENTS
def test_containerd_pulls_only_from_a_registry_of_this_cluster(registry, keys, is_served):
    root = registry.root
    access = {"ca.crt": keys.authority, "pull-login": f"{keys.user}:{keys.password}\n", "port": f"{registry.port}\n"}
    write(root / paths.REGISTRY_ACCESS[1:], access)
    subprocess.run(["bash", "registry-hosts.sh", f"{DOMAIN}:5000"], cwd=registry.image / "scripts", check=True)
    command = [binary("ctr"), "content", "fetch-blob", "--hosts-dir", root / "etc/containerd/certs.d"]
    pull = subprocess.run([*command, f"{DOMAIN}:5000/parts:v1", f"sha256:{BLOB}"], env={}, capture_output=True, check=False)
    assert pull.stdout == b"part" if is_served else b"unknown authority" in pull.stderr, pull.stderr


async def test_a_host_that_cannot_reach_the_new_port_stays_as_it_is(m1):
    with socket.socket() as server:
        server.bind(("127.0.0.1", 0))
        target = f"127.0.0.1:{server.getsockname()[1]}"
        op = WriteRegistryAccess((File(paths.REGISTRY_LOGIN, b"a:b\n"),), (), ROOT, "sealos.hub:5000", must_reach=(target,))
        assert f"cannot connect to {target}" in (await do(m1, op)).log
        assert not m1.file(paths.REGISTRY_LOGIN).exists()
        server.listen()
        await done(m1, op)
    assert m1.file(paths.REGISTRY_LOGIN).stat().st_mode & 0o777 == 0o600


@pytest.mark.parametrize(("config", "expected"), [("/etc/registry", NOBODY), ("", "admin:hash\n")])
async def test_only_our_own_registry_gets_the_list_of_writers(m1, config, expected):
    write(m1.file("/etc/registry"), {"registry_htpasswd": "admin:hash\n"})
    await done(m1, WriteRegistryAccess((File(paths.REGISTRY_WRITERS, NOBODY.encode()),), (), ROOT, "sealos.hub:5000", config))
    assert m1.file("/etc/registry/registry_htpasswd").read_text() == expected


@pytest.mark.parametrize(
    ("ours", "present", "expected"),
    [
        ("admin:new\n", "ci:theirs\nadmin:old\nadmin2:too\n", "admin:new\nci:theirs\nadmin2:too\n"),
        ("admin:new\n", "admin:old\nci:revoked\nci:appended\n", "admin:new\nci:revoked\nci:appended\n"),
        ("sealcluster:new\n", "admin:sealos\n", "sealcluster:new\nadmin:sealos\n"),
        (NOBODY, "admin:old\nci:theirs\n", NOBODY),
        ("admin:new\n", NOBODY, "admin:new\n"),
    ],
)
async def test_other_logins_stay_until_pushes_are_closed(m1, ours, present, expected):
    users, prepared = "/etc/registry/registry_htpasswd", f"{ROOT}/etc/registry_htpasswd"
    write(m1.file("/etc/registry"), {"registry_htpasswd": present})
    await done(m1, PrepareRegistry("/var/lib/registry", f"{ROOT}/registry", prepared, ours, users))
    await done(m1, WriteRegistryAccess((File(paths.REGISTRY_WRITERS, ours.encode()),), (), ROOT, "sealos.hub:5000", "/etc/registry"))
    assert m1.file(prepared).read_text() == m1.file(users).read_text() == merged_users(ours, present) == expected


@pytest.mark.parametrize(("adopts", "rc"), [(True, 0), (False, 73)])
async def test_only_a_conversion_adopts_the_images_of_another_registry(m1, adopts, rc):
    write(m1.file("/"), {"users": "admin:sealos\n", "var/lib/registry/docker/layer": "theirs"})
    assert (await do(m1, PrepareRegistry("/var/lib/registry", f"{ROOT}/registry", f"{ROOT}/users", "a:b", "/users", adopts))).rc == rc
    assert m1.file("/var/lib/registry/docker/layer").read_text() == "theirs"
