"""The rows follow "When a drain does not begin" in docs/design/drains.md."""

from sealcluster.api.registration import Registration
from sealcluster.core.add_ons.add_on import AddOnFacts
from sealcluster.core.disruption.drains import AWAIT_ADMISSION
from sealcluster.core.state.add_ons import GuestRecord
from sealcluster.core.state.rollout import MovedRecord, RanRecord
from sealcluster.rules.add_ons.order import may_cure_rollout
from sealcluster.rules.rollout.cures import may_cure_refusal
from tables import table
from unit.core.drain_situations import fails_test
from unit.core.situations import (
    ALL_HOSTS,
    APPLICATION,
    INSTALLED,
    api,
    cluster,
    facts,
    failed,
    in_maintenance,
    on,
    outdated,
    spec,
    state,
    unconfigured,
)

PENDING = outdated(ALL_HOSTS)
CORRECTED = state(moved=MovedRecord(1.0, "former", {"w1": "former"}))
ADMISSION_FILE = spec(apiServer={"admissionFrom": {"configMapKeyRef": {"name": "api", "key": "admission"}}})
NO_CONTROLLERS = api(stale_leases={"kube-controller-manager": ""})
FLAG_LEAVES = facts(ALL_HOSTS, registration=Registration(("--kube-reserved=cpu=2",)), kubelet_flags="--kube-reserved=cpu=2")


def edited(section):
    return state(ran=RanRecord({"kubeadm": {}}), accepted={"kubeadm": {section: {"a": "b"}}})


@table(
    "name, situation, goes",
    {
        "an upgrade of a worker": ("w1", PENDING, False),
        "of the control plane": ("m1", PENDING, False),
        "the correction of an edit that the host has got": ("w1", [PENDING, CORRECTED], True),
        "on a host that has not": ("w2", [PENDING, CORRECTED], False),
        "on the control plane, which goes first": ("m1", [PENDING, CORRECTED], True),
        "unless that worker is in maintenance": ("m1", [PENDING, CORRECTED, in_maintenance("w1")], False),
        "or the correction does not concern it": ("m1", [outdated("m1"), CORRECTED], False),
        "an edit of a sick host": ("w1", [PENDING, fails_test("w1")], True),
        "only its reboot": ("w1", fails_test("w1"), False),
        "flags of the control plane": ("m1", [PENDING, unconfigured("m1"), edited("cluster")], True),
        "a host that has them already": ("m1", [PENDING, edited("cluster")], False),
        "a worker needs none of them": ("w1", [PENDING, unconfigured("w1"), edited("cluster")], False),
        "settings of the kubelet": ("m1", [PENDING, unconfigured("m1"), edited("kubelet")], False),
        "a flag of a kubelet that may leave no room for the controllers": ("m1", [FLAG_LEAVES, NO_CONTROLLERS], True),
        "the controllers work": ("m1", FLAG_LEAVES, False),
        "no flag changes": ("m1", [PENDING, unconfigured("m1"), NO_CONTROLLERS], False),
        "the file for admission": ("m1", [ADMISSION_FILE, PENDING, facts("m1", kubelet_patch="former")], True),
    },
)
def test_which_update_goes_ahead_while_pods_are_refused(name, situation, goes):
    assert may_cure_refusal(*on(name, INSTALLED, situation)) is goes


IS_INSTALLED = state(guests={"shop": GuestRecord("d", 0)})
REFUSED = api(pod_refusal="a dead webhook")


def add_on(**fields):
    return api(add_ons={"shop": AddOnFacts(0.0, **fields)})


@table(
    "situation, goes",
    {
        "an add-on with a webhook": ([REFUSED, IS_INSTALLED, add_on(has_webhook=True)], True),
        "which refuses the pods of one namespace": (
            [failed("rollout/m1/drain", step=AWAIT_ADMISSION), IS_INSTALLED, add_on(has_webhook=True)],
            True,
        ),
        "while pods are admitted": ([IS_INSTALLED, add_on(has_webhook=True)], False),
        "an add-on without one": ([REFUSED, IS_INSTALLED, add_on()], False),
        "an application that has run its own commands": ([REFUSED, IS_INSTALLED], True),
        "a new one": (REFUSED, False),
    },
)
def test_which_application_does_not_wait_for_the_control_plane(situation, goes):
    assert may_cure_rollout(cluster(situation), APPLICATION) is goes
