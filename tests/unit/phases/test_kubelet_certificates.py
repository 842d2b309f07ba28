"""Which CA a kubelet trusts after its certificates were replaced."""

import pytest

from sealcluster.core.authorities import without_former
from sealcluster.core.digest import digest
from sealcluster.core.ports import PKI
from sealcluster.phases.steps.kubelet_certificates import trusted_ca
from sealcluster.rules.certificates import KUBELET_TRUST_JOB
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
