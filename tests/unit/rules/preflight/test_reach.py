"""Which ports between hosts are tested, and what follows from each answer."""

from dataclasses import replace

import pytest

from sealcluster.core.facts import Owner
from sealcluster.core.journal_steps import ROOTFS_PARTS_JOB
from sealcluster.core.network.reach import Circumstances, Finding, Link, Replies, Reply
from sealcluster.rules import waits
from sealcluster.rules.preflight.links import demands
from sealcluster.rules.preflight.reach import check_reach, judge, waits_for_ports
from tables import in_words
from unit.core.views import CLUSTER_ID, host, journal, running_view, spec, view

API = Link("w1", "m1", "10.0.0.1", 6443)
BUILT_IN = {"name": "kubernetes", "ref": "kubernetes:v1.34.4"}
ACCEPTED, REFUSED, REJECTED, SILENT = Reply
SCRIPTS = [{"name": "open", "script": "true"}]


def with_facts(here, name, **facts):
    return replace(here, hosts={**here.hosts, name: host(here.hosts[name].spec, **facts)})


def with_findings(here, is_closed, **more):
    return replace(here, reach={link: Finding("no answer", **more) if is_closed(link) else Finding() for link in demands(here)})


def failures(here):
    return {check.host: check.scope if check.blocks else "warning" for check in check_reach(here) if not check.ok}


def wait_of(here, name, **more):
    return waits_for_ports(here, **more).get(name)


@pytest.mark.parametrize(
    ("reply", "own", "circumstances", "result"),
    [
        (ACCEPTED, (ACCEPTED, ACCEPTED), {}, "open"),
        (REFUSED, (REFUSED, REFUSED), {}, "open"),
        (REFUSED, (REFUSED, ACCEPTED), {}, "open"),
        (REFUSED, (ACCEPTED, ACCEPTED), {}, "closed"),
        (REJECTED, (REFUSED, REFUSED), {}, "closed"),
        (SILENT, (REFUSED, REFUSED), {}, "closed"),
        (None, (REFUSED, REFUSED), {}, "unclear"),
        (SILENT, (None, REFUSED), {}, "unclear"),
        (SILENT, (REFUSED, None), {}, "unclear"),
        (SILENT, (REFUSED, REFUSED), {"awaits_scripts": True}, "unclear"),
        (SILENT, (REFUSED, REFUSED), {"may_stop_filter": ("m1",)}, "unclear"),
        (SILENT, (REFUSED, REFUSED), {"may_stop_filter": ("w1",)}, "closed"),
    ],
)
def test_only_a_clear_answer_counts_as_closed(reply, own, circumstances, result):
    of_target = tuple(Replies({API.endpoint: each} if each else {}, has_filter=True) for each in own)
    found = judge(API, Circumstances(**circumstances), Replies({API.endpoint: reply} if reply else {}), of_target)
    assert (bool(found.fault), found.is_certain) == (result != "open", result != "unclear")


@pytest.mark.parametrize(
    ("is_closed", "expected"),
    [
        pytest.param(lambda link: False, {}, id="nothing"),
        pytest.param(lambda link: link == API, {"w1": "host"}, id="one link"),
        pytest.param(lambda link: link.port == 2380, {"m2": "cluster", "m3": "cluster"}, id="a port for all"),
        pytest.param(lambda link: link[1:] == API[1:], dict.fromkeys(("m2", "m3", "w1"), "cluster"), id="one direction"),
        pytest.param(lambda link: link[:2] == ("w1", "m3"), {"w1": "warning"}, id="another new host"),
        pytest.param(lambda link: link == API._replace(port=5003), {"w1": "warning"}, id="a copy serves"),
        pytest.param(lambda link: (link.source, link.port) == ("w1", 5003), {"w1": "host"}, id="no copy is reached"),
        pytest.param(
            lambda link: (link.target, link.port) == ("m1", 5003), dict.fromkeys(("m2", "m3", "w1"), "cluster"), id="empty copies"
        ),
    ],
)
def test_a_closed_link_stops_only_those_who_need_it(is_closed, expected):
    here = view(spec(3, 1, images=[BUILT_IN]))
    assert failures(with_findings(here, is_closed)) == expected
    assert failures(with_findings(here, is_closed, is_certain=False)) == dict.fromkeys(expected, "warning")


@pytest.mark.parametrize(
    ("image", "ports"),
    [({}, {5003: True}), ({"recipe": 4}, {5000: True}), ({"ref": "registry.example/kubernetes:v1.34.4"}, {5000: False, 5003: False})],
)
def test_the_port_of_the_registry_is_needed_only_if_it_is_known(image, ports):
    found = demands(view(spec(1, 1, images=[BUILT_IN | image])))
    assert {link.port: demand.is_needed for link, demand in found.items() if link.port in (5000, 5003)} == ports
    assert bool(found[API].circumstances.may_stop_filter) == ("ref" in image)


@pytest.mark.parametrize(("env", "expected"), [({}, {}), ({"manageFirewall": "false"}, {"w1": "cluster"})])
def test_a_firewall_is_a_finding_only_if_we_do_not_open_it(env, expected):
    here = with_facts(view(spec(1, 1, images=[BUILT_IN], env=env)), "m1", firewalls=("ufw",))
    assert failures(with_findings(here, lambda link: link.target == "m1")) == expected


@pytest.mark.parametrize(
    ("facts", "is_tested"),
    [
        ({}, True),
        ({"joined": True}, False),
        ({"journal": journal(ROOTFS_PARTS_JOB)}, False),
        ({"addresses": frozenset()}, False),
        ({"owner": Owner("other", "w1")}, False),
    ],
)
def test_only_new_hosts_are_tested(facts, is_tested):
    here = with_facts(running_view(1, 1), "w1", **facts)
    assert bool(demands(here)) == is_tested
    assert wait_of(here, "w1") == (waits.PORT_TEST if is_tested else None)
    assert wait_of(here, "m1") is None
    assert not demands(replace(here, deleting=True))


@pytest.mark.parametrize(
    ("state", "expected"), [({}, {"w1": "host"}), ({"unhealthy": ["m3"]}, {"w1": "warning"}), ({"unreachable": ["m3"]}, {})]
)
def test_a_control_plane_host_that_is_down_excludes_nobody(state, expected):
    here = with_facts(running_view(3, 1, **state), "w1")
    assert failures(with_findings(here, lambda link: "m3" in link)) == expected


def test_a_port_that_a_script_may_open_is_tested_again_after_it():
    here = with_facts(view(spec(1, 1, images=[BUILT_IN], hostScripts=SCRIPTS)), "w1", owner=Owner(CLUSTER_ID, "w1"))
    entry = replace(running_view(1).hosts["m1"].entry, preparing=True)
    here = replace(here, hosts={**here.hosts, "m1": replace(here.hosts["m1"], entry=entry)})
    here = with_findings(here, lambda link: link == API, is_certain=False, circumstances=Circumstances(awaits_scripts=True))
    assert wait_of(here, "w1", claims=True) is None
    assert in_words(wait_of(here, "w1")) == "the preparation of m1"
    assert wait_of(replace(here, spec=spec(1, 1, images=[BUILT_IN])), "w1") == waits.PORT_TEST


def test_each_worker_adds_the_same_number_of_links():
    few, many = (len(demands(view(spec(3, workers, images=[BUILT_IN])))) for workers in (0, 200))
    assert many - few == 200 * 9
