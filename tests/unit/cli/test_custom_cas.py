"""A user's CA from files, with each manager, and after the records were lost."""

import json
import shutil

import pytest

from sealcluster.cli.state.records import Records
from simulator import specs
from simulator.custom_cas import ROOT, issue
from simulator.model import certificate_texts

pytestmark = pytest.mark.scenarios

FIRST, NEXT = issue("first", ROOT), issue("next", ROOT)
ROTATE = ("rotate-authorities", "--retire", "--yes")


def option(folder, ca):
    for name, text in zip(("ca.crt", "ca.key"), ca.pair, strict=True):
        (folder / name).write_text(text)
    return "--ca-dir", str(folder)


def chain_on(machine):
    return certificate_texts.read(machine.files.text("/etc/kubernetes/pki/ca.crt"))["chain"]


def succeeds(done):
    assert done.code == 0, done.err


def rotate_to_the_next_ca(cli, folder):
    refused = cli(*ROTATE)
    assert refused.code and "--ca-dir" in refused.err, refused.err
    succeeds(cli("run", *option(folder, NEXT)))
    succeeds(cli(*ROTATE))


def test_files_give_the_first_ca_and_the_next_one(cli, tmp_path):
    machine = cli.machines("a")["a"]
    refused = cli.run(*option(tmp_path, issue("short", ROOT, days=5)))
    assert (refused.code != 0, "expires on" in refused.err, machine.owner) == (True, True, None)
    succeeds(cli.run(*option(tmp_path, FIRST)))
    assert chain_on(machine) == FIRST.pair[0]
    rotate_to_the_next_ca(cli, tmp_path)
    assert chain_on(machine) == NEXT.pair[0]


def test_recovered_records_need_no_files_and_still_know_whose_ca_it_is(cli, tmp_path):
    machine = cli.machines("a")["a"]
    succeeds(cli.run(*option(tmp_path, FIRST)))
    shutil.rmtree(cli.state)
    succeeds(cli("recover", "--from-host", "10.0.0.11", "--password-file", str(cli.password), "--yes"))
    refused = cli(*ROTATE)
    assert refused.code and "--ca-dir" in refused.err, refused.err
    assert chain_on(machine) == FIRST.pair[0]
    succeeds(cli("pivot", "default", "-n", "clusters"))


@pytest.mark.cheap
@pytest.mark.parametrize(
    ("files", "cause"),
    [
        ({}, "not a directory with a CA"),
        ({"ca.crt": FIRST.pair[0]}, "ca.key"),
        ({"etcd.crt": FIRST.pair[0], "etcd.key": NEXT.pair[1]}, "belongs to none"),
        ({"ca.crt": "0\x82\x01\x000\x82\x01\x00", "ca.key": FIRST.pair[1]}, "convert a binary certificate or key to PEM"),
        ({"front-proxy-ca.crt": FIRST.pair[0]}, "kubeadm's name"),
    ],
)
def test_wrong_files_are_refused_before_anything_is_stored(cli, tmp_path, files, cause):
    for name, text in files.items():
        (tmp_path / name).write_text(text, encoding="latin-1")
    refused = cli.run("--ca-dir", str(tmp_path))
    assert (refused.code, cause in refused.err) == (2, True), refused.err
    assert refused.err.count("openssl") <= 1
    assert Records(cli.state, "default").last_applied() is None


@pytest.mark.cheap
@pytest.mark.parametrize(("key", "code"), [(FIRST.pair[1], 0), (NEXT.pair[1], 2)], ids=["its key", "another key"])
def test_validate_checks_the_ca_in_a_manifest(cli, tmp_path, key, code):
    spec = specs.spec(certificates={"caSecretRef": {"name": "company"}}).dump()
    cluster = {"apiVersion": "sealcluster.io/v1alpha1", "kind": "SealCluster", "metadata": {"name": "demo"}, "spec": spec}
    secret = {"apiVersion": "v1", "kind": "Secret", "metadata": {"name": "company"}, "stringData": FIRST.secret | {"tls.key": key}}
    (tmp_path / "cluster.yaml").write_text(f"{json.dumps(cluster)}\n---\n{json.dumps(secret)}")
    assert cli("validate", "-f", str(tmp_path / "cluster.yaml")).code == code
