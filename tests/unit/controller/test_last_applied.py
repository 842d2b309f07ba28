"""Which selector of a host script counts, if kubectl's annotation has another one than the object."""

import json

import pytest

from sealcluster.api.cluster import LAST_APPLIED
from sealcluster.controller.reconciling.last_applied import with_applied_selectors


def applied(**script):
    return json.dumps({"spec": {"hostScripts": [{"name": "disk", **script}]}})


@pytest.mark.parametrize(
    ("annotation", "stored", "expected"),
    [
        pytest.param(applied(hostSelector=None), {}, {"hostSelector": None}, id="the selector was dropped"),
        pytest.param(
            applied(hostSelector={"a": "b", "c": None}),
            {"hostSelector": {"a": "b"}},
            {"hostSelector": {"a": "b", "c": None}},
            id="a label was dropped",
        ),
        pytest.param(applied(hostSelector=None), {"hostSelector": {"a": "b"}}, {"hostSelector": {"a": "b"}}, id="it was corrected since"),
        pytest.param(applied(), {}, {}, id="none was written"),
        pytest.param(applied(name="other", hostSelector=None), {}, {}, id="it is that of another script"),
        pytest.param("{}", {}, {}, id="the annotation has no scripts"),
        pytest.param("[1", {}, {}, id="the annotation is no JSON"),
    ],
)
def test_a_selector_gets_its_nulls_back_unless_it_was_edited(annotation, stored, expected):
    body = {"metadata": {"annotations": {LAST_APPLIED: annotation}}, "spec": {"hostScripts": [{"name": "disk", **stored}]}}
    assert with_applied_selectors(body)["spec"]["hostScripts"] == [{"name": "disk", **expected}]
