"""The management cluster is lost: the records of a cluster come back from the S3 store, and a new operator changes nothing on the machines."""

import pyrage
import pytest

from labkit.product import forget, journal, wait_for
from labkit.s3 import ACCESS, BUCKET, SECRET, s3_server
from sealcluster.pki.encryption import new_key, with_key

pytestmark = [pytest.mark.lab, pytest.mark.timeout(1200)]


def test_a_new_management_cluster_takes_a_cluster_over_from_its_backup(managed, tmp_path, monkeypatch):
    here = managed(2)
    site, machines = here.site, here.site.lab.machines
    key = pyrage.x25519.Identity.generate()
    (tmp_path / "key.txt").write_text(f"{key}\n")
    with s3_server(tmp_path / "s3", site.lab.bridge_address) as server:
        backup = {
            "endpoint": server.endpoint,
            "bucket": BUCKET,
            "credentialsSecretRef": {"name": "s3-login"},
            "recipients": [str(key.to_public())],
        }
        here.operator.kill()
        here.operator.settings["SEALCLUSTER_INSECURE_REGISTRIES"] += f",{server.endpoint.removeprefix('http://')}"
        here.operator.start()
        login = {"AWS_ACCESS_KEY_ID": ACCESS, "AWS_SECRET_ACCESS_KEY": SECRET}
        here.secret_of("s3-login", login)
        here.apply(site.document(["m1"], ["m2"], etcd={"backup": backup}))
        here.ready()
        stored = here.told("a backup", lambda: here.get()["status"].get("backups"), 300)
        assert [f"s3://{BUCKET}/{path}" for path in server.objects()] == [stored[0]["name"]]
        here.cluster().kubectl("create", "configmap", "later")
        (tmp_path / "signer.txt").write_text(here.get()["status"]["backupSigningKey"])

        here.operator.kill()
        forget(here.plane)
        before = {name: journal(machine) for name, machine in machines.items()}
        for name, value in server.environment.items():
            monkeypatch.setenv(name, value)
        words = ["recover", f"s3://{BUCKET}/ha", "--identity", str(tmp_path / "key.txt"), "--yes"]
        words += ["--signed-by", str(tmp_path / "signer.txt")]
        site.cli(*words, "--kubeconfig", str(here.plane.kubeconfig), "-n", "default", "--state", str(tmp_path / "none"))
        here.secret("lab-ssh", ssh_privatekey=site.key.read_text())
        here.secret_of("s3-login", login)
        here.operator.start()
        here.ready()
        wait_for("the operator to see the backup", lambda: here.get()["status"].get("backups") == stored, 90)
        site.cli(*words, "--state", str(site.folder / "state"))
    assert here.cluster().ready_nodes() == {"m1", "m2"}
    assert "later" in {item["metadata"]["name"] for item in here.cluster().get("configmaps")["items"]}, "nothing in the cluster is lost"
    steps = {step for name, machine in machines.items() for _, step in journal(machine)[len(before[name]) :]}
    assert steps <= {"fence"}
    _a_second_manager_must_take_over(here)


def _a_second_manager_must_take_over(here):
    """The command line has recovered the same backup, and m1 has got a key that neither of the two managers has."""
    site, file = here.site, "/etc/kubernetes/pki/encryption.yaml"
    state = site.folder / "state"
    keys = with_key(site.lab.machines["m1"].exec(f"cat {file}").stdout.decode(), "newer", new_key())
    here.operator.kill()
    site.lab.machines["m1"].exec(f"cat >{file} <<'END'\n{keys}END")
    refused = site.cli("retry", "ha", *site.flags(), check=False)
    assert (refused.returncode, "another manager" in refused.stderr, f"keys on m1: {file}" in refused.stderr) == (3, True, True)
    site.cli("take-over", "ha", "--yes", "--state", str(state))
    assert (state / "ha/pki/encryption.yaml").read_text() == keys
    here.operator.start()
    here.told("the operator to stop", lambda: "another manager (cli@" in here.condition("Stalled").get("message", ""), 120)
    assert site.lab.machines["m1"].exec(f"cat {file}").stdout.decode() == keys
