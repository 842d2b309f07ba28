"""Which CA a kubelet trusts after its certificates were replaced, and for which names it gets one."""

from dataclasses import replace

import pytest

from sealcluster.core.cluster_facts import ClusterFacts, NodeFacts, ServingRequest
from sealcluster.core.digest import digest
from sealcluster.core.ports import PKI
from sealcluster.core.rotation.authorities import without_former
from sealcluster.phases.kubelet_certificates import KubeletCertificates
from sealcluster.phases.steps.kubelet_certificates import trusted_ca
from sealcluster.rules.keys.certificates import KUBELET_TRUST_JOB
from unit.core import views


def pem(kind, text):
    return f"-----BEGIN {kind}-----\n{text}\n-----END {kind}-----\n"


FORMER, NEW, LINK = (pem("CERTIFICATE", name) for name in ("former", "new", "link"))
BOTH = (FORMER + NEW + LINK, pem("PRIVATE KEY", "former") + pem("PRIVATE KEY", "new"))
ROTATING = PKI(BOTH, BOTH, BOTH, BOTH)


@pytest.mark.parametrize(
    ("pki", "changed_to", "expected"),
    [(ROTATING, FORMER, FORMER), (ROTATING, NEW, NEW), (without_former(ROTATING), NEW, NEW)],
    ids=["before its turn", "after its turn", "after the rotation"],
)
def test_a_kubelet_keeps_its_place_in_a_rotation(pki, changed_to, expected):
    view = views.view(pki=pki)
    host = views.host(view.spec.hosts[0], journal=views.journal(KUBELET_TRUST_JOB, digest=digest(changed_to)))
    assert trusted_ca(view, host) == expected


PUBLIC, BY_NAME = "198.51.100.21", "one.example"
AS_API = {"certificates": {"extraSANs": [PUBLIC]}}


@pytest.mark.parametrize(
    ("entry", "settings", "added", "is_approved"),
    [
        ({}, {}, PUBLIC, True),
        ({"address": BY_NAME}, {}, BY_NAME, True),
        ({"roles": ["control-plane"]}, AS_API, PUBLIC, True),
        ({}, AS_API, PUBLIC, False),
        ({"address": BY_NAME}, {"endpoint": {"domain": BY_NAME}}, BY_NAME, False),
        ({"address": BY_NAME}, {"endpoint": {"host": BY_NAME}}, BY_NAME, False),
        ({"forwarded": True}, {}, PUBLIC, False),
        ({"address": "gate.example", "port": 2222}, {}, "gate.example", False),
        ({}, {}, "198.51.100.22", False),
    ],
    ids=[
        "address",
        "name",
        "control plane",
        "the API's address",
        "the API's name",
        "its own name",
        "router",
        "shared",
        "only by its own word",
    ],
)
def test_a_serving_certificate_may_have_the_address_for_ssh_if_that_is_the_hosts_alone(entry, settings, added, is_approved):
    one = {"name": "one", "address": PUBLIC, "nodeIP": "10.0.1.1", "roles": ["worker"]} | entry
    spec = views.spec(hosts=[{"name": "m1", "address": "gate.example", "roles": ["control-plane"]}, one], **settings)
    names = frozenset({"one", "10.0.1.1", added})
    hosts = {"m1": views.host(spec.hosts[0]), "one": views.host(spec.hosts[1], joined=True, node_address="10.0.1.1", addresses=names)}
    nodes = {"one": NodeFacts("one", "uid", ready=True, boot_id="boot", addresses=names)}
    view = views.view(spec, hosts, cluster=ClusterFacts(True, nodes, serving_requests=(ServingRequest("csr", "1", "one", names),)))
    plan = KubeletCertificates().plan(replace(view, state=replace(view.state, hardened=True)))
    assert (bool(plan.actions), bool(plan.problems)) == (is_approved, not is_approved)
