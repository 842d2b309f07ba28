"""Which clusters get P-256 keys."""

from dataclasses import replace

import pytest

from sealcluster.core.state import StateRecord
from sealcluster.render.kubeadm.documents import allows_ecdsa_keys
from sealcluster.render.kubeadm.inputs import ClusterInputs, KubeadmDocuments
from sim.simulate import cluster, simulate
from simulator.model import certificate_texts

RSA, ECDSA = "TLS_ECDHE_RSA_WITH_AES_128_GCM_SHA256", "TLS_ECDHE_ECDSA_WITH_AES_128_GCM_SHA256"


def curve(sim, name):
    return certificate_texts.read(sim.machine(name).files.text("/etc/kubernetes/pki/etcd/peer.key")).get("curve")


@pytest.mark.parametrize("is_new", [True, False])
def test_later_hosts_get_p256_keys_unless_an_earlier_release_has_created_the_cluster(is_new):
    async def scenario(sim):
        await sim.settled()
        assert curve(sim, "m1") == "P-256"
        if not is_new:
            await sim.operators[-1].kill()
            sim.management.state = replace(StateRecord.loads(sim.management.state), ecdsa_keys=False).dumps()
            sim.start()
        await sim.apply(cluster("m1", "m2", "m3"))
        assert curve(sim, "m3") == ("P-256" if is_new else None)

    simulate(cluster("m1"), scenario)


def etcd_with(field, name, ciphers):
    return {"etcd": {"local": {field: [{"name": name, "value": ciphers}]}}}


@pytest.mark.cheap
@pytest.mark.parametrize(
    ("version", "document", "is_allowed"),
    [
        ("v1.31.0", {}, True),
        ("v1.30.9", {}, False),
        ("v1.34.3", {"encryptionAlgorithm": "RSA-2048"}, False),
        ("v1.34.3", {"featureGates": {"PublicKeysECDSA": False}}, False),
        ("v1.34.3", etcd_with("extraArgs", "cipher-suites", RSA), False),
        ("v1.34.3", etcd_with("extraEnvs", "ETCD_CIPHER_SUITES", RSA), False),
        ("v1.34.3", etcd_with("extraArgs", "cipher-suites", f"{RSA},{ECDSA}"), True),
    ],
)
@pytest.mark.parametrize("layer", ["image_documents", "user_documents"])
def test_the_documents_and_the_version_can_rule_p256_keys_out(version, document, is_allowed, layer):
    assert allows_ecdsa_keys(ClusterInputs(version, (), **{layer: KubeadmDocuments(cluster=document)})) == is_allowed
