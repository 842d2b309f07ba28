"""Which repair a sick host gets next, and what a person is offered."""

from sealcluster.core.facts import Disk
from sealcluster.core.images.image_content import ContainerdFacts, ContentFacts, ReplacedFile
from sealcluster.core.plan import Problem
from sealcluster.core.repair.next_boot import NextBoot
from sealcluster.core.repair.symptoms import Part, Symptom
from sealcluster.rules.repair import treatment as rules
from tables import in_words, table
from unit.core import situations as s
from unit.core.situations import Says
from unit.rules.repair.test_foreign_files import DOCKER, KUBELET, RUNC, replaced


def sick(names="w1", part=Part.UNIT, subject="kubelet", words="its words"):
    return s.host(names, symptoms=(Symptom(part, subject, words, "read its log"),), steady_for=60.0)


def had(step, ago):
    return lambda view: s.treatment("w1", steps={**view.hosts["w1"].treatment.steps, step: s.NOW - ago})(view)


def restarted(subject="kubelet", ago=100, outcome="done"):
    job = s.ran("w1", "repair-restart", lambda _, host: rules.restart_digest(host.treatment.steps), outcome)
    return [had("restart", ago), s.treatment("w1", cause=subject), job]


def next_boot(**fields):
    return s.facts("w1", next_boot=NextBoot(**{"runtime_root": "/var/lib/containerd", **fields}))


def step(*changes):
    """Return the next step of w1, whose kubelet fails: an action's name, its wait, or a problem with its remedy."""
    view, host = s.on("w1", sick(), changes)
    found = rules.next_step(view, host, host.symptoms[0], [each.name for each in view.desired_hosts if each.symptoms])
    if isinstance(found, Problem):
        return f"{found.message}; {found.remedy}"
    return found and (found.waiting_for or found.type.name)


ASKED = [s.treatment("w1", asked=True), had(rules.REQUEST, 200)]
AUTOMATIC = s.spec(hostRepair={"rebuild": True})
REGISTRY = sick("w1", Part.REGISTRY, "registry")
HANGS = s.facts("w1", silent_units=("kubelet",))
CORDONED = [s.treatment("w1", cordoned=True), s.node("w1", unschedulable=True, cordoned=True)]
NOT_READY = s.node("w1", ready=False)
REACHES_REGISTRY = [s.facts("w1", answers=frozenset({("10.0.0.1", 5000)})), s.facts("m1", units={"registry": "active"})]


@table(
    "changes, expected",
    {
        "a failed unit": ([], "restart"),
        "a hung registry": (REGISTRY, "restart"),
        "a bad disk": (sick("w1", Part.DISK), Says("does not repair that")),
        "no answer yet": (sick("w1", Part.UNANSWERED), Says("the answer to a test")),
        "a static pod": (sick("w1", Part.STATIC_POD), None),
        "a stopped unit": (s.facts("w1", units={"kubelet": "inactive"}), None),
        "a kubelet without its Node": (s.host("w1", node_missing=1), None),
        "containerd without the Node": ([sick(subject="containerd"), s.host("w1", node_missing=1)], "restart"),
        "failing for less than a minute": (s.host("w1", steady_for=59.0), Says("more tests")),
        "the same on request": ([s.host("w1", steady_for=59.0), ASKED], "restart"),
        "a minority": (sick("w2"), "restart"),
        "a majority": (sick("w2 m1"), Says("3 hosts fail together")),
        "a majority on request": ([sick("w2 m1"), ASKED], "restart"),
        "just restarted": (restarted(ago=59), Says("to recover")),
        "its restart runs": (s.job("w1", "repair-restart"), Says("to recover")),
        "another part was restarted": (restarted("containerd"), Says("5 minutes to pass")),
        "the restart has not arrived": ([restarted(), had("restart", 300)], "restart"),
        "the restart has failed": (restarted(ago=300, outcome="failed"), "restart"),
        "a futile restart": (restarted(ago=300), Says("a restart has not helped")),
        "a futile restart an hour ago": (restarted(ago=s.HOUR), "restart"),
    },
)
def test_a_restart_comes_first(changes, expected):
    assert step(changes) == expected


@table(
    "changes, expected",
    {
        "a Ready Node": ([], "drain"),
        "drained": ([had("drain", 10), CORDONED], "reboot"),
        "uncordoned since": ([had("drain", 10), s.treatment("w1", cordoned=True)], "drain"),
        "drained long ago": ([had("drain", 600), CORDONED], "drain"),
        "not Ready": (NOT_READY, "reboot"),
        "not confirmed": (s.host("w1", steady_for=59.0), Says("more tests")),
        "the request has ended": (had(rules.REQUEST, s.HOUR), Says("rebuild is not set")),
        "a registry": ([REGISTRY, restarted("registry")], "w1: its words; a restart has not helped; read its log"),
        "another host boots": (s.treatment("w2", boot_id="boot"), "w2 to boot"),
        "a full disk": (s.facts("w1", disks={"/var/lib": Disk(100, 0)}), Says("is full")),
        "no API": (s.NO_API, Says("no API server answers")),
        "a blocked shutdown": (next_boot(is_blocked=True), Says("blocks its shutdown")),
        "rebooted, without a registry": (had("reboot", 500), Says("no registry")),
        "rebuilt": (had("rebuild", 500), Says("were tried within 24 hours")),
    },
)
def test_a_request_allows_the_next_step(changes, expected):
    assert in_words(step(restarted(), ASKED, changes)) == expected


@table(
    "boot, expected",
    {
        "only ours": ({"namespaces": frozenset({"k8s.io"})}, "rebuild"),
        "no root": ({"runtime_root": ""}, Says("cannot read its configuration")),
        "a foreign root": ({"has_foreign_root": True}, Says("in use before")),
        "another namespace": ({"namespaces": frozenset({"moby"})}, Says("containers of moby")),
    },
)
def test_a_rebuild_deletes_only_what_is_the_clusters(boot, expected):
    assert step(restarted(), ASKED, had("reboot", 500), NOT_READY, REACHES_REGISTRY, next_boot(**boot)) == expected


@table(
    "changes, words",
    {
        "no evidence": ([], "nothing shows"),
        "in an update": (s.entry("w1", drained="boot"), "its update or its move"),
        "another host is down": (s.unreachable("w2"), "2 hosts fail together"),
        "that one is in maintenance": ([s.unreachable("w2"), s.in_maintenance("w2")], "nothing shows"),
        "halted": (s.treatment("w2", halt="futile"), "are stopped"),
        "rebooted today": ([HANGS, had("reboot", s.HOUR)], "has had a reboot"),
        "a doubt": (HANGS, "it gets no reboot"),
    },
)
def test_an_automatic_interruption_needs_evidence(changes, words):
    assert step(restarted(), AUTOMATIC, changes) == Says(words, "or allow a reboot and a rebuild")


@table(
    "changes, offer",
    {
        "alone": (restarted(), "a reboot and a rebuild"),
        "two share it": ([restarted(), sick("w2")], ""),
        "two differ": ([restarted(), sick("w2", subject="containerd")], "a reboot and a rebuild"),
        "most share it": (sick("w2 m1"), ""),
        "a registry among other faults": ([sick("w2 m1"), REGISTRY], "a restart"),
    },
)
def test_a_shared_fault_is_quoted_and_gets_no_offer(changes, offer):
    said = step(changes)
    assert said.startswith("w1: its words; ")
    assert said.partition("or allow ")[2].partition(":")[0] == offer


NO_POD = sick("w1", Part.POD, "containerd")
FAULTY_FILE = [
    s.facts("w1", content=ContentFacts(containerd=ContainerdFacts(unread=True, complaint="a.toml is faulty", remedy="correct it"))),
    s.facts("w1", units={"containerd": "active"}),
]


@table(
    "changes, expected",
    {
        "Docker": (
            [NO_POD, replaced(*DOCKER)],
            Says("containerd is not restarted, because the packages", "apt-get remove containerd runc"),
        ),
        "a restart does not read runc": ([NO_POD, replaced(ReplacedFile(RUNC, "runc"))], "restart"),
        "no reboot brings ours back": (
            [NO_POD, replaced(ReplacedFile(RUNC, "runc")), restarted("containerd")],
            Says("it gets no reboot or rebuild, because the package runc", "apt-get remove runc"),
        ),
        "runc is not why the kubelet fails": ([replaced(ReplacedFile(RUNC, "runc")), restarted()], "drain"),
        "a reboot would start another package": ([replaced(*DOCKER), restarted()], Says("it gets no reboot or rebuild")),
        "a kubelet that was replaced long ago": (replaced(ReplacedFile(KUBELET, unread=False)), "restart"),
        "a faulty file": ([FAULTY_FILE, restarted()], Says("because a.toml is faulty; correct it")),
        "an unreadable one": ([next_boot(runtime_root="", unread_files={"containerd": "a"}), restarted()], Says("containerd config dump")),
    },
)
def test_not_even_a_request_starts_foreign_or_broken_files(changes, expected):
    assert step(ASKED, changes) == expected


def in_vain(name, ago=500, part="kubelet"):
    return [had(name, ago), s.treatment("w1", halt="futile", interrupted_for=part)]


@table(
    "changes, offer",
    {
        "the error names a setting": (sick(words="unknown flag: --typo"), ""),
        "a reboot has failed": (in_vain("reboot"), "a rebuild, which comes after another restart and reboot"),
        "a rebuild has failed": (in_vain("rebuild"), ""),
        "both have failed on request": ([ASKED, in_vain("rebuild")], ""),
        "that was yesterday": (in_vain("rebuild", ago=s.DAY), "a reboot and a rebuild"),
        "it was for another part": (in_vain("rebuild", part="containerd"), "a reboot and a rebuild"),
        "it has helped": ([in_vain("rebuild"), s.treatment("w1", halt="")], "a reboot and a rebuild"),
    },
)
def test_no_step_is_offered_that_cannot_help_or_has_just_failed(changes, offer):
    said = step(restarted(), changes)
    assert said.startswith("w1: ")
    assert said.partition("or allow ")[2].partition(":")[0] == offer


@table(
    "changes, units",
    {
        "a registry": (REGISTRY, ("registry",)),
        "a proxy": (sick("w1", Part.PROXY), ()),
        "no pod starts": ([sick("w1", Part.POD, "containerd"), next_boot()], ("containerd",)),
        "its settings are unknown": (sick("w1", Part.POD, "containerd"), ()),
        "the same on request": ([sick("w1", Part.POD, "containerd"), ASKED], ("containerd",)),
        "its settings are known to be faulty": ([NO_POD, ASKED, FAULTY_FILE], ()),
        "it is down, and its file may only be damaged": ([NO_POD, ASKED, FAULTY_FILE, s.facts("w1", units={})], ("containerd",)),
        "a package has replaced it": ([NO_POD, ASKED, replaced(*DOCKER)], ()),
    },
)
def test_only_units_that_can_start_again_are_restarted(changes, units):
    assert rules.units_to_restart(*s.on("w1", changes)) == units


@table(
    "changes, waits",
    {
        "ordered": ([], True),
        "booted": (s.facts("w1", boot_id="next"), False),
        "down": (s.unreachable("w1"), True),
        "down for too long": ([s.unreachable("w1"), had("reboot", 900)], False),
        "refused": (s.ran("w1", "repair-reboot", "boot", "failed"), False),
    },
)
def test_a_reboot_is_awaited_while_it_can_come(changes, waits):
    ordered = [had("reboot", 10), s.treatment("w1", running="reboot", boot_id="boot"), s.ran("w1", "repair-reboot", "boot")]
    assert bool(rules.after_order(*s.on("w1", ordered, changes)).waiting_for) is waits


@table(
    "changes, expected",
    {
        "asked for another host": ([had(rules.REQUEST, 30), s.state(allowed_rejoins=("w2",))], True),
        "asked long ago": ([had(rules.REQUEST, s.HOUR), s.state(allowed_rejoins=("w2",))], False),
        "allowed by a restore": (s.state(allowed_rejoins=("w2",)), False),
        "its Node went after the request": (had(rules.REQUEST, 30), False),
    },
)
def test_a_request_covers_every_node_that_was_missing(changes, expected):
    assert rules.is_asked_to_rejoin(*s.on("w2", changes)) is expected
