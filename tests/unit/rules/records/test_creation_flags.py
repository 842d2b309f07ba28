"""The value of each flag in a creation, a rebuild and a recovery."""

from dataclasses import fields

from sealcluster.core import paths
from sealcluster.core.facts import ManagedFile
from sealcluster.core.ports import PKI
from sealcluster.core.state import StateRecord
from sealcluster.rules.records.creation_flags import FLAGS, Traces, with_flags_of_init, with_recovered_flags
from tables import table
from unit.core.views import CLUSTER_ID, facts, journal, view

MARKED = {"balanced", "redundant", "protects_hosts"}
CREATED = {*MARKED, "keeps_images", "ecdsa_keys"}


def turned_on(state):
    return {name for name in FLAGS if getattr(state, name)}


def with_files(*names):
    return facts(files=dict.fromkeys(names, ManagedFile("d", "d")))


def test_every_switch_of_the_record_is_in_the_table_or_is_known_to_be_no_default():
    switches = {field.name for field in fields(StateRecord) if field.type == "bool"}
    assert switches - FLAGS.keys() == {"adopted", "converted", "pki_created", "from_backup", "safeguards"}


@table(
    "recorded, encryption, flags",
    {
        "a new cluster": ({}, "keys", {*CREATED, "hardened"}),
        "an earlier release has made its keys": ({}, "", CREATED),
        "the rebuild of an old cluster": ({"rebuild": "d"}, "", {"balanced"}),
        "the rebuild of a new cluster": ({"rebuild": "d", **dict.fromkeys(CREATED, True)}, "keys", {*CREATED, "hardened"}),
    },
)
def test_the_flags_of_an_attempt_of_kubeadm_init(recorded, encryption, flags):
    state, pki = StateRecord(CLUSTER_ID, **recorded), PKI(*[("", "")] * 4, "", encryption)
    assert turned_on(with_flags_of_init(view(state=state, pki=pki), state)) == flags


@table(
    "second_host, encrypts, flags",
    {
        "no trace": (facts(), False, set()),
        "our encryption": (facts(), True, {"hardened"}),
        "the mark": (facts(has_protection_mark=True), False, MARKED),
        "a copy of the registry": (facts(journal=journal("registry-copy")), False, {"redundant"}),
        "an image cache": (facts(journal=journal("keep-images")), False, {"keeps_images"}),
    },
)
def test_the_flags_that_hosts_show(second_host, encrypts, flags):
    assert turned_on(with_recovered_flags(StateRecord(CLUSTER_ID), Traces([facts(), second_host], encrypts))) == flags


@table(
    "hosts, stage",
    {
        "only another host has the CA": ([facts(), with_files(paths.REGISTRY_CA, paths.REGISTRY_WRITERS)], ""),
        "no registry has its writers": ([with_files(paths.REGISTRY_CA), facts()], "Changing"),
        "one has": ([with_files(paths.REGISTRY_CA), with_files(paths.REGISTRY_WRITERS)], "On"),
    },
)
def test_how_far_the_hosts_have_changed_over_to_tls(hosts, stage):
    assert with_recovered_flags(StateRecord(CLUSTER_ID), Traces(hosts, has_own_encryption=False)).registry_tls == stage
