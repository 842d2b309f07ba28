"""The settings whose changes are rolled out to the hosts."""

import pytest

from sealcluster.api.validation import immutable_fields
from unit.core.views import spec


def test_each_setting_has_its_own_value():
    values = immutable_fields.settings(spec(network={"proxyMode": "iptables"}))
    assert values == dict.fromkeys(immutable_fields.SETTINGS, "") | {"spec.network.proxyMode": "iptables"}


def test_a_new_setting_cannot_be_listed_without_its_value(monkeypatch):
    monkeypatch.setattr(immutable_fields, "SETTINGS", (*immutable_fields.SETTINGS, "spec.network.ipFamilies"))
    with pytest.raises(KeyError, match="ipFamilies"):
        immutable_fields.settings(spec())
