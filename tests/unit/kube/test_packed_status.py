"""A status in memory is one text."""

import json
import weakref

from labkit.manifests import ROOT
from sealcluster.kube.packed_status import pack, status_in, with_packed_status

STATUS = json.loads((ROOT / "tests/unit/api/status.json").read_text())


def test_equal_statuses_share_one_text_whatever_the_order_of_their_fields():
    assert pack(dict(reversed(STATUS.items()))) is pack(STATUS)


def test_a_status_that_nobody_keeps_is_freed():
    reference = weakref.ref(pack({"phase": "kept by nobody"}))
    assert reference() is None


def test_an_object_gives_the_same_status_however_often_it_was_packed():
    body = {"metadata": {"name": "demo"}, "status": STATUS}
    packed = with_packed_status(with_packed_status(body))
    assert status_in(packed) == status_in(body) == STATUS
    assert packed["metadata"] == body["metadata"]
    assert status_in(with_packed_status({"status": None})) == status_in({}) == {}
