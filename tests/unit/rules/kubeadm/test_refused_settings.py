"""A running cluster refuses the edit that would take away the key of its Secrets."""

from dataclasses import replace

from sealcluster.core.state.kubeadm import InitRecord
from sealcluster.core.state.rollout import RanRecord
from sealcluster.render.kubeadm.hardening import ENCRYPTION_PATH
from sealcluster.rules.kubeadm.refused_settings import refused_settings
from tables import table
from unit.rules.installed import view_of

FLAG = "encryption-provider-config"


def listed(path):
    return {"kubeadm": {"cluster": {"apiServer": {"extraArgs": [{"name": FLAG, "value": path}]}}}}


OFF = listed("")
OFF_IN_V1BETA3 = {"kubeadm": {"cluster": {"apiServer": {"extraArgs": {FLAG: ""}}}}}


@table(
    "wanted, record, is_refused",
    {
        "it is turned off": (OFF, {}, True),
        "the same in a map": (OFF_IN_V1BETA3, {}, True),
        "the spec has named our key": (OFF, {"accepted": listed(ENCRYPTION_PATH)}, True),
        "it stays on": ({}, {}, False),
        "a key of the user's": (listed("/etc/own.yaml"), {}, False),
        "after a key of the user's, which may have decrypted all": (OFF, {"accepted": listed("/etc/own.yaml")}, False),
        "it was off already": (OFF, {"accepted": OFF}, False),
        "the control plane still runs without it": (OFF, {"ran": RanRecord(spec=OFF)}, False),
        "before the cluster exists": (OFF, {"init": InitRecord()}, False),
        "a cluster that is not hardened": (OFF, {"hardened": False}, False),
    },
)
def test_the_encryption_of_stored_secrets_cannot_be_turned_off(wanted, record, is_refused):
    view = view_of({"spec": wanted})
    state = replace(view.state, **{"hardened": True, "accepted": {"kubeadm": {}}, **record})
    assert [error.field.endswith(FLAG) for error in refused_settings(state, view.spec)] == [True] * is_refused
