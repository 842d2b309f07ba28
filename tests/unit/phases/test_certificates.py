"""On which host of a running cluster certificates are renewed now, and what the others wait for."""

from dataclasses import replace

import pytest

from sealcluster.core.facts import JournalEntry
from sealcluster.core.plan import Failure, Problem
from sealcluster.core.ports import PKI
from sealcluster.phases import certificates
from sealcluster.phases.certificates import API_SERVER_JOB, API_SERVER_LIFE, RENEW, RESTART, RESTART_API, Certificates
from sealcluster.rules.keys.certificates import CONTROLLERS_JOB
from sealcluster.rules.names import RESTART_CONTROLLERS_JOB
from tables import in_words
from unit.core.views import journal, running_view

PHASE = Certificates()
DAY = 86400.0


@pytest.fixture(autouse=True)
def _complete_rootfs(monkeypatch):
    monkeypatch.setattr(certificates, "rootfs_ready", lambda _view, _host: True)


def cluster(*due, lacking=(), steps=(), count=3, **more):
    """A running cluster. Certificates of `due` hosts are to be renewed, those of `lacking` hosts lack a name."""
    view = running_view(count, pki=PKI(("", ""), ("", ""), ("", ""), ("", "")), **more)
    hosts = {}
    for name, host in view.hosts.items():
        facts = host.facts and replace(host.facts, journal={**journal("claim", "kubeadm-join"), **(dict(steps) if name == "m1" else {})})
        renewals = {"admin.conf": view.now - (1 if name in due else -DAY)}
        missing = ("apiserver",) if name in lacking else ()
        hosts[name] = replace(host, facts=facts, renewals=renewals, missing_certificates=missing, soonest_expiry=view.now + 2 * DAY)
    return replace(view, hosts=hosts)


def planned(view):
    return {a.host: (a.type, a.waiting_for) for a in PHASE.plan(view).actions}


def test_nothing_is_planned_before_its_time():
    plan = PHASE.plan(cluster())
    assert plan.finished and (plan.done, plan.total) == (3, 3)


def test_one_host_at_a_time():
    assert in_words(planned(cluster("m1", "m2"))) == {"m1": (RENEW, None), "m2": (RENEW, "the certificates of m1")}


def test_a_renewal_ends_with_the_restart_before_the_next_begins():
    steps = {CONTROLLERS_JOB: JournalEntry(CONTROLLERS_JOB, "new", 1, "done")}
    view = cluster("m2", steps=steps)
    assert in_words(planned(view)) == {"m1": (RESTART, None), "m2": (RENEW, "the certificates of m1")}
    restarted = {**steps, RESTART_CONTROLLERS_JOB: JournalEntry(RESTART_CONTROLLERS_JOB, "new", 1, "done")}
    assert planned(cluster("m2", steps=restarted)) == {"m2": (RENEW, None)}


def test_an_installation_that_was_interrupted_may_have_written_everything():
    assert planned(cluster(steps={CONTROLLERS_JOB: JournalEntry(CONTROLLERS_JOB, "new", 1, "started")})) == {"m1": (RESTART, None)}


def test_a_failed_installation_is_repeated_before_anything_restarts():
    assert planned(cluster("m1", steps={CONTROLLERS_JOB: JournalEntry(CONTROLLERS_JOB, "new", 1, "failed")})) == {"m1": (RENEW, None)}


def test_the_only_control_plane_host_restarts_too_and_says_so():
    (action,) = PHASE.plan(cluster(count=1, steps={CONTROLLERS_JOB: JournalEntry(CONTROLLERS_JOB, "new", 1, "done")})).actions
    assert (action.type, action.waiting_for) == (RESTART, None)
    assert "there is no other control-plane host" in action.why


def test_every_api_server_must_answer():
    assert in_words(planned(cluster("m1", unhealthy=("m2",)))) == {"m1": (RENEW, "the API server on m2")}


def test_hosts_that_are_down_do_not_let_the_others_expire():
    view = cluster("m1", unreachable=("m2",))
    error = Problem("HostUnreachable", "no answer", "m2")
    assert planned(replace(view, hosts={**view.hosts, "m2": replace(view.hosts["m2"], error=error)})) == {"m1": (RENEW, None)}


def test_missing_certificates_are_the_repair_of_a_silent_api_server():
    everything_down = cluster(lacking=("m1", "m2", "m3"), unhealthy=("m1", "m2", "m3"))
    assert planned(everything_down)["m1"] == (RENEW, None)


def test_the_next_host_goes_first_while_a_failure_waits_for_its_retry():
    view = cluster("m1", "m2")
    failed = Failure(1, Problem("CertificateFailed", "it failed", "m1"), retry_at=view.monotonic + 60)
    view = replace(view, failures={PHASE.key("m1", RENEW): failed})
    assert planned(view)["m2"] == (RENEW, None)


def test_api_servers_restart_before_the_certificate_in_their_memory_expires():
    old = cluster(now=API_SERVER_LIFE * 0.67)
    assert in_words(planned(old)) == {
        "m1": (RESTART_API, None),
        "m2": (RESTART_API, "the certificates of m1"),
        "m3": (RESTART_API, "the certificates of m1"),
    }
    restarted = JournalEntry(API_SERVER_JOB, "d", 1, "done", 0, old.now)
    assert list(planned(cluster(now=old.now, steps={API_SERVER_JOB: restarted}))) == ["m2", "m3"]


def test_an_api_server_that_has_outlived_its_certificate_is_restarted():
    names = ("m1", "m2", "m3")
    assert planned(cluster(now=API_SERVER_LIFE * 1.1, unhealthy=names))["m1"] == (RESTART_API, None)


def test_a_hosts_wrong_clock_restarts_no_api_server_again_and_again():
    """The journal has its times from the same clock."""
    behind = cluster(count=1, now=API_SERVER_LIFE, steps={API_SERVER_JOB: JournalEntry(API_SERVER_JOB, "d", 1, "done", 0, 100.0)})
    assert planned(with_clock(behind, 200 - API_SERVER_LIFE)) == {}


def with_clock(view, skew):
    return replace(view, hosts={n: replace(h, facts=replace(h.facts, skew=skew)) for n, h in view.hosts.items()})


def test_a_wrong_clock_renews_nothing_and_signs_no_new_names():
    view = with_clock(cluster("m1", "m2"), 60.0)
    assert planned(view) == {}
    condition = PHASE.conditions(view, PHASE.plan(view))["CertificatesValid"]
    assert condition.status == "True"
    assert "expires in 2 days; its renewal waits for the operator's clock to be right" in condition.message
    assert "the operator's clock" in in_words(planned(with_clock(cluster(lacking=("m1",)), 60.0))["m1"][1])


def test_a_short_validity_is_no_reason_to_warn():
    view = cluster()
    assert PHASE.conditions(view, PHASE.plan(view))["CertificatesValid"].message == ""
