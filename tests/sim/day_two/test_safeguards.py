"""The scenarios notice a defect: with any one of these safeguards switched off, a short one fails."""

from typing import NamedTuple

import pytest

from sealcluster.core.safety.permits import HOST_WORK
from simulator.day_two.runner import run
from simulator.day_two.scenario import Scenario


class Safeguard(NamedTuple):
    patches: dict[str, object]
    """What switches it off, by the name below `sealcluster`."""
    scenario: str
    violation: str
    hidden_by: tuple[str, ...] = ()
    """Other guards that would stop the scenario too. They return None in both runs, so that this one decides."""


def nothing(*_arguments, **_more):
    return None


def none_of_them(*_arguments):
    return ()


async def no_review(_guard, _view):
    return False


SAFEGUARDS = {
    "no host is stopped that the quorum needs": Safeguard(
        {"core.etcd.quorum._majority": lambda _voters: 1},
        "3+0 plain outside-operator 1 bmcs,power-loss,power-cycle",
        "costs etcd its quorum",
        hidden_by=("rules.disruption.drains.Budget.reason_to_wait",),
    ),
    "a member without the cluster's data is no vote": Safeguard(
        {"core.etcd.quorum._majority": lambda _voters: 1},
        "3+0 plain outside-operator 2 bmcs,unmounted-etcd,power-cycle",
        "costs etcd its quorum",
        hidden_by=("rules.disruption.drains.Budget.reason_to_wait",),
    ),
    "kubelets keep the old CA while a control-plane host leaves": Safeguard(
        {"rules.rotation.all_keys.reason_to_await_api_servers": nothing},
        "3+0 flannel outside-operator 2070397 unmounted-etcd,custom-ca,change-roles,no-forwarding",
        "refuses the API server on m3",
    ),
    "control-plane hosts stop one at a time": Safeguard(
        {
            "rules.disruption.disruption.first_obstacle": nothing,
            "phases.certificates.Certificates._one_host_at_a_time": lambda _phase, _view, actions: tuple(actions),
        },
        "3+0 plain outside-operator 1 renewal",
        "controllers are restarted while",
    ),
    "actions wait for the activities that they do not allow": Safeguard(
        {"rules.safety.gate.Gate.conflicts": none_of_them},
        "1+0 plain outside-operator 3 restore,proxy-setting",
        "a host is updated while etcd is being restored",
    ),
    "a host in maintenance is left alone": Safeguard(
        {"rules.safety.gate.Gate.conflicts": none_of_them, "rules.waits.maintenance": nothing},
        "1+1 plain outside-operator 1 maintenance,newer-snapshots,rotate-authorities",
        "during its maintenance",
    ),
    "a held worker is not updated": Safeguard(
        {"rules.rollout.progress.is_held_back": nothing},
        "1+1 plain outside-operator 1 hold,upgrade",
        "w1 gets the job update although it is held",
    ),
    "a maintenance stops the orders of a repair": Safeguard(
        {"rules.power.outages.is_held_by_maintenance": nothing, "phases.power.is_held_by_maintenance": nothing},
        "1+1 plain outside-operator 2 bmcs,dead-power-supply,maintenance",
        "w1 gets the power order On during its maintenance",
    ),
    "all work shares maxUnavailable": Safeguard(
        {"rules.disruption.drains.Budget.reason_to_wait": nothing},
        "1+2 plain outside-operator 5 change-roles",
        "leaves the usable Nodes",
    ),
    "new hosts join first": Safeguard(
        {"rules.removal.removal_guards._new_hosts_guard": nothing},
        "1+2 plain outside-operator 3 swap-hosts",
        "is drained for its removal before",
    ),
    "an uncordoned Node is drained again": Safeguard(
        {"phases.steps.drains.repeats_drain": nothing},
        "1+2 plain outside-operator 1 cordons,upgrade",
        "its Node has taken pods again",
    ),
    "kube-proxy is restarted": Safeguard(
        {"phases.rollout.is_restart_due": nothing},
        "1+1 plain outside-operator 1 bmcs,power-off,proxy-setting",
        "Ready although the configuration of kube-proxy on m1 differs",
    ),
    "hosts that are off are freed after a restore": Safeguard(
        {"phases.steps.after_restore.hosts_left_off": none_of_them, "status.warnings.power_warnings": lambda _view: ["w1 is off"]},
        "1+1 plain outside-operator 1 bmcs,failover,restore",
        "waits on w1, which is off",
    ),
    "a kube-proxy that misses changes is noticed": Safeguard(
        {"engine.observers.hosts.misses_service_changes": nothing},
        "1+1 flannel outside-operator 1 stale-proxy",
        "does not follow changes of Services",
    ),
    "a repair needs only the inputs that it reads": Safeguard(
        {"phases.hosts_file.HostsFile.permit": HOST_WORK},
        "1+1 plain outside-operator 14 missing-text,drift",
        "w1 has a new /etc/hosts, and its repair has waited for the config",
    ),
    "old records are held": Safeguard(
        {"engine.records.records_guard.RecordsGuard.review": no_review},
        "1+1 plain outside-operator 3 add-host,rotate-authorities,old-records",
        "the API server on m1 refuses the kubelet on w1",
    ),
    "a removal waits for its approval": Safeguard(
        {"engine.acceptance.unapproved_removal": nothing},
        "1+1 plain outside-operator 1 short-list",
        "left without an approval",
    ),
    "a PDB holds a power cut back": Safeguard(
        {"core.disruption.drains.Drain.holds_for": lambda _drain, _purpose: True},
        "1+1 plain outside-operator 2 bmcs,pdb,power-cycle",
        "is cut although a PDB protects its pods",
    ),
    "every served request is remembered": Safeguard(
        {"core.requests.with_served_digests": lambda state, *_more: state},
        "1+0 plain outside-operator 3 rotate-authorities,rotate-authorities,replayed-annotations",
        "requests have replaced the certificate authorities",
    ),
    "a restore is followed by the spec's configuration": Safeguard(
        {"phases.etcd_restore.pending_after_restore": none_of_them},
        "1+0 plain outside-operator 1 upgrade,newer-snapshots,restore",
        "Ready although hosts would join with v1.34.4",
    ),
    "images in use stay in the registry under any name": Safeguard(
        {"rules.registry.prune_registry.short_name": str},
        "1+0 plain outside-operator 1 packed-images,image-user,packed-images,newer-snapshots,newer-snapshots",
        "which the cluster needs",
    ),
    "drains wait for storage": Safeguard(
        {"rules.admission.reason_to_await_gates": nothing},
        "1+2 plain outside-operator 1 storage,task",
        "has lost its last healthy replica",
    ),
    "feature gates are checked before an upgrade": Safeguard(
        {"rules.rollout.flag_check.questions": none_of_them},
        "1+0 plain outside-operator 1 dropped-gate",
        "is upgraded with settings that v1.35.2 refuses",
    ),
    "an add-on loses data only with consent": Safeguard(
        {"rules.add_ons.consent._refuse_losses": nothing},
        "1+0 plain outside-operator 8 entry,entry,entry,entry",
        "has deleted the PersistentVolumeClaim",
    ),
    "a rollout waits for the applications that it has moved": Safeguard(
        {"core.rollout.applications.workload_of": nothing},
        "1+1 plain outside-operator 1 applications,harmful-script",
        "Ready although the rollout has broken the application shop",
    ),
}


@pytest.mark.thorough
@pytest.mark.parametrize("name", SAFEGUARDS)
def test_a_scenario_fails_only_without_the_safeguard(monkeypatch, name):
    patches, line, violation, hidden_by = SAFEGUARDS[name]
    for target in hidden_by:
        monkeypatch.setattr(f"sealcluster.{target}", nothing)
    assert run(Scenario.parse(line)).problems == []
    for target, replacement in patches.items():
        monkeypatch.setattr(f"sealcluster.{target}", replacement)
    assert violation in "; ".join(run(Scenario.parse(line)).problems)
