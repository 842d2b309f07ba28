"""The host's script library stores, fetches and deletes the API server's files with a real kubectl and API server."""

import hashlib
import os
import subprocess
from importlib.resources import files
from pathlib import Path

from sealab.gobuild import binary
from sealcluster.core.paths import API_SERVER_FILES

LIBRARY = files("sealcluster.host").joinpath("scripts/libraries/api_server_files.sh").read_text()


def test_a_file_reaches_another_host_through_the_cluster_until_no_configuration_names_it(module_plane, tmp_path):
    texts = {f"audit-policy-file-{hashlib.sha256(text).hexdigest()[:16]}.yaml": text for text in (b"first\n", "zweite ä".encode())}
    first, second = texts
    for host in ("m1", "m2"):
        (tmp_path / host / "etc/kubernetes").mkdir(parents=True)
        (tmp_path / host / "etc/kubernetes/admin.conf").symlink_to(module_plane.kubeconfig)
    source, target = (Path(f"{tmp_path / host}{API_SERVER_FILES}") for host in ("m1", "m2"))
    source.mkdir(parents=True)
    for name, text in texts.items():
        (source / name).write_bytes(text)

    def run(host, function, *names):
        (tmp_path / "config").write_text("".join(f"value: {API_SERVER_FILES}/{name}\n" for name in names))
        script = f'fail() {{ echo "$1" >&2; exit 1; }}\n{LIBRARY}\n{function} config'
        env = {"R": str(tmp_path / host), "HOME": str(tmp_path), "PATH": f"{Path(binary('kubectl')).parent}:{os.environ['PATH']}"}
        done = subprocess.run(["sh", "-c", script], cwd=tmp_path, env=env, capture_output=True, text=True, check=False)
        assert (done.returncode, done.stdout, done.stderr) == (0, "", "")

    def stored():
        return module_plane.kubectl("get", "secrets", "-n", "kube-system", "-o", "name").stdout.split()

    module_plane.kubectl("create", "secret", "generic", "other", "-n", "kube-system")
    run("m1", "store_api_files", first)
    run("m1", "store_api_files", first, second)
    run("m2", "fetch_api_files", first, second)
    assert {file.name: file.read_bytes() for file in target.iterdir()} == texts
    run("m1", "delete_stored_api_files_except", second)
    assert stored() == ["secret/other", f"secret/sealcluster-{second.removesuffix('.yaml')}"]
    run("m1", "delete_stored_api_files_except")
    assert stored() == ["secret/other"]
