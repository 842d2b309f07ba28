"""The key that `age-keygen` makes by default cannot be used, so its refusal names the command for one that can."""

import re

import pytest

from labkit.manifests import ROOT, manifest
from sealcluster.api import InvalidSealCluster, parse

POST_QUANTUM = "age1pq1" + "q" * 1952
COMMAND = "age-keygen -pq=false"


def test_a_post_quantum_key_is_refused_with_the_cause_and_the_command():
    store = {"endpoint": "https://s3.example.com", "bucket": "backups", "credentialsSecretRef": {"name": "s3"}}
    with pytest.raises(InvalidSealCluster) as refusal:
        parse(manifest({"etcd": {"backup": {**store, "recipients": [POST_QUANTUM]}}}))
    (error,) = refusal.value.errors
    assert (error.field, "post-quantum" in str(error), COMMAND in str(error)) == ("spec.etcd.backup.recipients[0]", True, True)


def test_the_manual_makes_only_classic_keys():
    pages = "".join(page.read_text() for page in (ROOT / "docs").rglob("*.md"))
    assert set(re.findall(r"age-keygen \S+", pages)) == {COMMAND}
