"""A host whose script was edited before it joined is held for that script, unless it may have an etcd member."""

from sealcluster.phases.prepare_hosts import BEGIN, PrepareHosts
from tables import table
from unit.rules.installed import FAILED, INSTALLED, view_of, with_learner

SCRIPT = {"spec": {"hostScripts": [{"name": "cure", "script": "true"}]}}
RESET_AFTER_JOIN = {"m2": {"ran": {"kubeadm-join": FAILED, "kubeadm-reset": {"time": 2.0}}}}
ETCD_AWAY = {"m1": {"etcd": None}}


@table(
    "situations, is_held",
    {
        "its failed join left no member": ([RESET_AFTER_JOIN], True),
        "its failed join left a learner": ([RESET_AFTER_JOIN, with_learner("m2")], False),
        "nobody knows what its failed join left": ([RESET_AFTER_JOIN, ETCD_AWAY], False),
        "etcd is away, but it never tried to join": ([ETCD_AWAY], True),
    },
)
def test_a_host_is_held_for_an_edited_script_only_without_an_etcd_member(situations, is_held):
    actions = PrepareHosts().plan(view_of(SCRIPT, {"m2": INSTALLED}, *situations)).actions
    assert [action.host for action in actions if action.type is BEGIN] == (["m2"] if is_held else [])
