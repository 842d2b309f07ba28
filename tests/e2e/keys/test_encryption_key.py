"""The key that encrypts Secrets is rotated while a client writes and reads them through every API server."""

import pytest

from labkit.cluster import Cluster
from labkit.traffic import ApiClient

pytestmark = [pytest.mark.lab, pytest.mark.timeout(1800)]


@pytest.mark.alone
def test_no_secret_is_unreadable_while_the_key_changes(site, tmp_path):
    here = site(3)
    hosts = ["m1", "m2", "m3"]
    here.apply(here.document(hosts))
    cluster = Cluster(here.kubeconfig())
    cluster.kubectl("create", "secret", "generic", "old", "--from-literal=word=swordfish")

    def stored(name):
        return cluster.etcdctl(here, "m1", "get", f"/registry/secrets/default/{name}")

    assert b"k8s:enc:secretbox:v1:key1" in stored("old")
    addresses = [here.lab.machines[name].address for name in hosts]
    with ApiClient(cluster.kubeconfig, lambda: addresses, tmp_path, resource="secrets") as client:
        here.cli("rotate-encryption-key", "--state", str(here.folder / "state"), timeout=900)
    assert client.failures == [], f"{client.writes} writes, {client.retries} retries"
    assert client.retries == 0
    assert b"k8s:enc:secretbox:v1:key2" in stored("old")
    assert b"k8s:enc:secretbox:v1:key2" in stored("traffic")
    assert cluster.kubectl("get", "secret", "old", "-o", "jsonpath={.data.word}") == "c3dvcmRmaXNo"
