"""The rows follow "Who can pull and push" in docs/design/registry.md. m1 is the only registry host."""

import hashlib
from dataclasses import replace

from sealcluster.core import paths
from sealcluster.core.facts import ManagedFile
from sealcluster.core.images.builtin import RECIPE
from sealcluster.rules.registry.distribute_registry import REGISTRY_JOB
from sealcluster.rules.registry.registry_access import (
    can_download,
    download,
    next_stage,
    reason_to_await_access,
    reason_to_await_port,
    reason_to_await_reopening,
    reason_to_wait_for_registry,
    registry_warnings,
    untested_hosts,
    wanted_texts,
)
from sealcluster.rules.registry.registry_tls import ACCESS_JOB, LABEL, accepted_keys, client_keys
from tables import in_words, table
from unit.core import views
from unit.core.situations import (
    ADOPTED,
    ALL_HOSTS,
    CONTROL_PLANE,
    KEYS,
    NO_API,
    NO_IMAGES,
    NOT_CREATED,
    REBUILDING,
    Says,
    cluster,
    each_host,
    entry,
    facts,
    having,
    host_spec,
    image,
    installed,
    more_facts,
    not_joined,
    on,
    outdated,
    ran,
    spec,
    state,
    unreachable,
    wanted,
)


def cas(*names):
    keys = "".join(f"-----BEGIN PRIVATE KEY-----\n{name}\n-----END PRIVATE KEY-----\n" for name in names)
    return having(pki=replace(KEYS, ca=("ca", keys)), registry_password="password")


def given(names):
    """These hosts have got the files that they need now."""

    def with_files(view, old):
        digests = {path: hashlib.sha256(text.encode()).hexdigest() for path, text in wanted_texts(view, old).items()}
        return replace(old, facts=replace(old.facts, files={path: ManagedFile(each, each) for path, each in digests.items()}))

    return [each_host(names, with_files), ran(names, ACCESS_JOB)]


def stage(name):
    return state(registry_tls=name)


PULL_PORT = views.spec().pull_port
TARGET = ("10.0.0.1", PULL_PORT)
UPDATED = [
    cas("first"),
    wanted(image(labels={LABEL: "true", RECIPE: "5"})),
    installed(ALL_HOSTS),
    ran("m1", REGISTRY_JOB),
    entry("m1", registry=True),
]
SERVES = [given("m1"), facts("m1", units={paths.PULL_UNIT: "active"}, listening={PULL_PORT})]
REACHED = [SERVES, facts(ALL_HOSTS, answers={TARGET})]
PORT_CLOSED = facts("w1", answers=set(), unanswered={TARGET})
WITH_TLS = [SERVES, stage("On"), given(ALL_HOSTS)]
OLD_RECIPE = wanted(image(labels={RECIPE: "4"}))
CLOSED, ROTATION = spec(registry={"push": "Closed"}), cas("first", "second")
OPEN = spec(registry={"push": "Open"})
ROLE_MOVED = host_spec("w2", roles=["worker", "registry"])
CLIENT, SERVER = "ca.crt pull-login port", "server.pem pull.htpasswd port"


@table(
    "name, situation, files",
    {
        "a worker": ("w1", stage("On"), CLIENT),
        "a control-plane host": ("m2", stage("On"), f"{CLIENT} push.yml"),
        "a registry host": ("w2", [stage("On"), ROLE_MOVED], f"{CLIENT} {SERVER} push.htpasswd"),
        "a former one": ("m1", [WITH_TLS, ROLE_MOVED], f"{CLIENT} push.htpasswd push.yml"),
        "a former one that is still asked": (
            "m1",
            [WITH_TLS, ROLE_MOVED, unreachable("m2"), facts("w1", hosts_block="10.0.0.1 sealos.hub\n")],
            f"{CLIENT} {SERVER} push.htpasswd push.yml",
        ),
        "a worker of a new cluster": ("w1", NOT_CREATED, CLIENT),
        "a rebuilt cluster is not new": ("w1", [NOT_CREATED, REBUILDING], ""),
        "nor is an adopted one": ("w1", [NOT_CREATED, ADOPTED], ""),
        "the images are unknown": ("w1", [stage("On"), NO_IMAGES], CLIENT),
        "a worker before the changeover": ("w1", [], ""),
        "one that has changed over stays so": ("w1", [WITH_TLS, stage("")], CLIENT),
        "the registry once all are updated": ("m1", [], f"{SERVER} push.yml"),
        "another process has its port": ("m1", facts("m1", listening={PULL_PORT}), "push.yml"),
        "it is not updated": ("m1", outdated("m1"), ""),
        "another host is down": ("m1", unreachable("w1"), "push.yml"),
        "the API is down too": ("m1", [unreachable("w1"), NO_API], "push.yml"),
        "that host has not joined": ("m1", [not_joined("w1"), unreachable("w1")], f"{SERVER} push.yml"),
        "another host is not converted": ("m1", entry("w1", foreign=True), "push.yml"),
        "a worker before its rollback": ("w1", [WITH_TLS, OLD_RECIPE, outdated("w1")], CLIENT),
        "a worker after it": ("w1", [WITH_TLS, OLD_RECIPE], ""),
        "the registry while others still use TLS": ("m1", [WITH_TLS, OLD_RECIPE], f"{SERVER} push.htpasswd"),
        "the registry once none does": ("m1", [WITH_TLS, OLD_RECIPE, given(ALL_HOSTS)], ""),
        "the registry while one may": ("m1", [WITH_TLS, OLD_RECIPE, given(ALL_HOSTS), unreachable("w1")], f"{SERVER} push.htpasswd"),
    },
)
def test_which_files_a_host_gets(name, situation, files):
    assert set(wanted_texts(*on(name, UPDATED, OPEN, situation))) == {f"/etc/cluster-registry/{file}" for file in files.split()}


@table(
    "name, situation, is_local",
    {
        "by default": ("m1", stage("On"), True),
        "before a new cluster's registry starts": ("m1", NOT_CREATED, True),
        "pushes are closed": ("m1", [stage("On"), CLOSED], True),
        "they are open": ("m1", [stage("On"), OPEN], False),
        "a host without a registry": ("m2", stage("On"), False),
        "a former registry host": ("m1", [WITH_TLS, ROLE_MOVED], True),
        "the images are unknown": ("m1", [stage("On"), NO_IMAGES], True),
        "hosts pull from that port": ("m1", [], False),
        "some still do": ("m1", stage("Changing"), False),
        "they are about to again": ("m1", [WITH_TLS, OLD_RECIPE], False),
    },
)
def test_when_only_its_own_host_can_push_to_a_registry(name, situation, is_local):
    assert (paths.REGISTRY_LOCAL in wanted_texts(*on(name, UPDATED, situation))) is is_local


@table(
    "situation, after, untested",
    {
        "the registry does not serve TLS yet": ([given("m1"), facts(ALL_HOSTS, answers={TARGET})], "", ""),
        "no host has tried to connect": (SERVES, "", ALL_HOSTS),
        "one has not": ([REACHED, facts("w1", answers=set())], "", "w1"),
        "all can connect": (REACHED, "Changing", ""),
        "one cannot": ([REACHED, PORT_CLOSED], "", ""),
        "one is not updated": ([REACHED, outdated("w1")], "", ""),
        "the registry has former keys": ([REACHED, ROTATION], "", ""),
        "some have changed over": ([SERVES, stage("Changing"), given("m1 m2")], "Changing", ""),
        "the port closes meanwhile": ([REACHED, stage("Changing"), PORT_CLOSED], "", ""),
        "all have changed over": ([REACHED, stage("Changing"), given(ALL_HOSTS)], "On", ""),
        "a host that deletes its files does not end it": ([WITH_TLS, facts("w1", files={}), PORT_CLOSED], "On", ""),
        "an image without TLS does": ([WITH_TLS, OLD_RECIPE], "", ""),
    },
)
def test_the_steps_of_the_changeover(situation, after, untested):
    view = cluster(UPDATED, situation)
    assert (next_stage(view), " ".join(untested_hosts(view))) == (after, untested)


@table(
    "situation, has_new_login, wait",
    {
        "the registry has the former key": ([], False, "the registry's keys on m1"),
        "it is unreachable": (unreachable("m1"), False, "m1 to answer"),
        "its job has failed": ([given("m1"), ran("m1", ACCESS_JOB, outcome="failed")], False, "the registry's keys on m1"),
        "it has the new key": (given("m1"), True, "the registry's keys on m1"),
        "the control plane has the new login": ([given("m1"), given(CONTROL_PLANE)], True, "the registry's keys on w1"),
        "all have it": ([given("m1"), given(ALL_HOSTS)], True, None),
        "none goes back": ([given("m1"), given(ALL_HOSTS), unreachable("m1")], True, "m1 to answer"),
    },
)
def test_in_a_rotation_the_registries_go_first(situation, has_new_login, wait):
    view, w1 = on("w1", UPDATED, WITH_TLS, ROTATION, situation)
    former, new = accepted_keys(view)
    assert in_words((client_keys(view, w1), reason_to_wait_for_registry(view))) == (new if has_new_login else former, wait)


NEW_PORT = spec(registry={"pullPort": 5999})


@table(
    "situation, for_access, for_port, for_reopening",
    {
        "all is in place": (WITH_TLS, None, None, None),
        "before the changeover": ([SERVES, NEW_PORT], None, None, None),
        "no host has its files": (stage("On"), "w1", None, None),
        "the CAs cannot be read": ([WITH_TLS, having(pki=None)], "w1", None, None),
        "the worker has a file too many": (
            [WITH_TLS, more_facts("w1", files={paths.REGISTRY_KEY: ManagedFile("a", "a")})],
            "w1",
            None,
            None,
        ),
        "it has other managed files": ([WITH_TLS, more_facts("w1", files={"/etc/other": ManagedFile("a", "a")})], None, None, None),
        "the pull port changes": ([WITH_TLS, NEW_PORT], "w1", "m1", None),
        "the registry has failed to move": ([WITH_TLS, ran("m1", ACCESS_JOB, outcome="failed")], None, "m1", None),
        "pushes are closed": ([CLOSED, WITH_TLS], None, None, None),
        "a rollback needs that login": ([CLOSED, WITH_TLS, OLD_RECIPE], None, None, "m1"),
        "the registry is open again": ([CLOSED, WITH_TLS, OLD_RECIPE, given("m1")], None, None, None),
        "a rollback needs that port": ([WITH_TLS, OLD_RECIPE], None, None, "m1"),
        "it was always open": ([OPEN, WITH_TLS, OLD_RECIPE], None, None, None),
    },
)
def test_whose_keys_other_work_waits_for(situation, for_access, for_port, for_reopening):
    view, w1 = on("w1", UPDATED, situation)
    found = [reason_to_await_access(view, w1), reason_to_await_port(view), reason_to_await_reopening(view)]
    assert in_words(found) == [name and f"the registry's keys on {name}" for name in (for_access, for_port, for_reopening)]


NO_CURL = facts("w1", lacks_curl=True)


@table(
    "situation, port, can",
    {
        "before the changeover, bash will do": (NO_CURL, 5000, True),
        "it has yet to change over": (stage("Changing"), 5000, True),
        "it has changed over": ([stage("Changing"), given("w1")], PULL_PORT, True),
        "it is new": ([stage("Changing"), not_joined("w1")], PULL_PORT, True),
        "TLS needs curl": ([stage("On"), NO_CURL], PULL_PORT, False),
        "also if the others have gone back": ([WITH_TLS, stage(""), NO_CURL], PULL_PORT, False),
    },
)
def test_a_host_downloads_as_it_pulls(situation, port, can):
    view, w1 = on("w1", UPDATED, situation)
    assert (download(view, w1, view.hosts["m1"], "parts", ()).server, can_download(view, w1)) == (f"10.0.0.1:{port}", can)


OTHER_LOGINS = more_facts("m1", files={paths.SEALOS_REGISTRY_USERS: ManagedFile("", "other")})


@table(
    "situation, warning",
    {
        "hosts pull over TLS": ([WITH_TLS, OTHER_LOGINS], None),
        "the images are unknown": (NO_IMAGES, None),
        "the changeover is to come": ([], "that ends once"),
        "its port is taken": (facts("m1", listening={PULL_PORT}), "spec.registry.pullPort"),
        "an older recipe": (OLD_RECIPE, "recipe 5 or newer"),
        "an image of sealos": (wanted(image()), None),
        "the same with closed pushes": ([wanted(image()), CLOSED], "is not in force"),
        "a converted registry": ([WITH_TLS, state(converted=True)], None),
        "it has other logins": ([WITH_TLS, state(converted=True), OTHER_LOGINS], "other logins can push"),
        "it is about to be closed": ([WITH_TLS, state(converted=True), OTHER_LOGINS, CLOSED], None),
    },
)
def test_when_people_are_told_that_workers_can_push(situation, warning):
    assert list(registry_warnings(cluster(UPDATED, situation))) == ([Says(warning)] if warning else [])
