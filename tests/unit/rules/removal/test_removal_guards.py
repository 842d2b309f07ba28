"""What must happen elsewhere before a healthy host leaves."""

from sealcluster.core.facts import ManagedFile
from sealcluster.core.journal_steps import CLAIM_JOB
from sealcluster.rules.names import digest_of
from sealcluster.rules.network.hosts_file import hosts_block, hosts_entries
from sealcluster.rules.network.load_balancer import HAPROXY_MANIFEST, balancer_files
from sealcluster.rules.registry.distribute_registry import REGISTRY_JOB, TREE_JOB
from sealcluster.rules.registry.kept_images import KEEP_JOB
from sealcluster.rules.removal.removal_guards import (
    Guard,
    clients_guard,
    outdated_until_replaced,
    quorum_guard,
    reason_to_stay,
    replacement_guard,
)
from tables import in_words, table
from unit.core import views
from unit.core.drain_situations import emptied, sick
from unit.core.situations import (
    ADOPTED,
    INSTALLED,
    NEWER,
    NO_IMAGES,
    NOT_CREATED,
    Says,
    cluster,
    entry,
    facts,
    host,
    host_spec,
    image,
    in_maintenance,
    names_of,
    no_quorum,
    not_joined,
    on,
    ran,
    removed,
    serving,
    sized,
    spec,
    started_empty,
    state,
    unclaimed,
    under_way,
    unreachable,
    wanted,
)


def new_name(name, machine_of):
    return [unclaimed(name), facts(name, machine_id=f"id-{machine_of}")]


BOTH_RENAMED = [removed("m1"), new_name("m4", "m1"), new_name("m5", "m2")]


@table(
    "situation, awaited",
    {
        "all others have joined": ([], None),
        "a new one has not": (not_joined("m4"), "m4"),
        "it is not on record": (host("m4", entry=None), "m4"),
        "it is unreachable": ([not_joined("m4"), unreachable("m4")], "m4"),
        "only a worker has not": (not_joined("w1"), "w1"),
        "a worker is promoted": (host_spec("w1", roles=["control-plane"]), "w1"),
        "another member leaves to join again": (entry("m4", leaving=True), "m4"),
        "and this one has begun": (entry("m2 m4", leaving=True), None),
        "the leaving host is a worker": ([not_joined("m4"), entry("m2", roles=("worker",))], "m4"),
        "the cluster does not exist": ([not_joined("m4"), NOT_CREATED], None),
        "its member has been down for a minute": ([not_joined("m4"), host("m2", etcd_down_for=60)], None),
        "its member is empty": ([not_joined("m4"), started_empty("m2")], None),
        "the new one is its own machine": (new_name("m4", "m2"), None),
        "two are renamed, and the other is first": (BOTH_RENAMED, "m4"),
        "two are renamed, and this one has begun": ([BOTH_RENAMED, entry("m2", leaving=True)], None),
        "it goes for good, and a later one is renamed": ([removed("m3"), new_name("m4", "m3")], "m4"),
        "a new machine replaces a later one": ([removed("m3"), unclaimed("m4")], "m4"),
    },
)
def test_a_healthy_member_stays_until_the_new_ones_have_joined(situation, awaited):
    assert in_words(replacement_guard(*on("m2", sized(5, 1), removed("m2"), situation))) == (
        awaited and Guard(f"{awaited} to join", awaited)
    )


BUSY = under_way(views.action("rollout", host="m2"))


@table(
    "situation, holds",
    {
        "a busy member's API server answers": (BUSY, False),
        "it does not": ([BUSY, serving("m1 m3")], True),
        "that member is being observed": (serving("m1 m3"), False),
        "the quorum does not need it": ([sized(5, 0), BUSY, serving("m1 m3 m4 m5")], False),
        "it is known to be down": ([BUSY, no_quorum("m2")], False),
    },
)
def test_the_quorum_must_not_rest_on_an_unseen_member(situation, holds):
    assert in_words(quorum_guard(*on("m3", situation))) == (Guard("the API server on m2", "m2") if holds else None)


def new_backends(view):
    files = balancer_files(view, view.hosts["w1"])
    return facts("w1", files={file.path: ManagedFile(digest_of(file), digest_of(file)) for file in files})(view)


ANSWERS = facts("w1", manifests={HAPROXY_MANIFEST}, answers={("127.0.0.1", 6443)})
NO_BALANCERS = spec(endpoint={"loadBalancer": "External"})


@table(
    "situation, holds",
    {
        "it has the former backends": (ANSWERS, True),
        "it has the new ones, and does not answer": (new_backends, True),
        "it has switched": ([new_backends, ANSWERS], False),
        "the worker is to leave too": (removed("w1"), True),
        "and has the new backends": ([removed("w1"), new_backends], False),
        "and is drained": (emptied("w1"), False),
        "and is not Ready": ([removed("w1"), sick("w1")], False),
        "and was never converted": ([removed("w1"), entry("w1", foreign=True)], False),
        "and is another machine by now": ([removed("w1"), facts("w1", machine_id="other")], False),
        "the worker is in maintenance": (in_maintenance("w1"), False),
        "it has not joined": (not_joined("w1"), False),
        "the load balancer is external": (NO_BALANCERS, False),
        "the cluster is adopted": (ADOPTED, False),
    },
)
def test_a_member_stays_until_the_load_balancers_have_switched(situation, holds):
    balanced = facts("w1", pod_images={HAPROXY_MANIFEST: "haproxy:3"})
    assert clients_guard(*on("m3", removed("m3"), balanced, situation)) == (Guard(Says("load balancer"), "w1") if holds else None)


FILLED = [ran("m1 m3", REGISTRY_JOB), facts("m1", listening={5000}), ran("m1", TREE_JOB, lambda view, _: view.registry_digest)]
ORIGINAL, FORMER_CONTENT = entry("m1", registry=True), ran("m1", TREE_JOB, "former")
FOR_REGISTRY = Guard("the registry on m1", "m1")


def new_entries(view):
    return facts("w1", hosts_block=hosts_block(hosts_entries(view, view.hosts["w1"])))(view)


@table(
    "situation, guard",
    {
        "another registry has everything": ([], None),
        "it does not listen": (facts("m1", listening=set()), FOR_REGISTRY),
        "it lacks images": ([FORMER_CONTENT, ORIGINAL], FOR_REGISTRY),
        "the images are unknown": (NO_IMAGES, FOR_REGISTRY),
        "then a copy may still leave its original": ([NO_IMAGES, ORIGINAL], None),
        "but not a former original": ([NO_IMAGES, entry("m1 m3", registry=True)], FOR_REGISTRY),
        "the other lacks the image cache": ([state(keeps_images=True), ran("m3", KEEP_JOB)], Guard(Says("its copy"), "m1")),
        "the leaving host lacks it too": (state(keeps_images=True), None),
        "a host has the former entry": (ran("w1", CLAIM_JOB), Guard(Says("/etc/hosts"), "w1")),
        "it has the new one": ([ran("w1", CLAIM_JOB), new_entries], None),
        "it is still being prepared": ([not_joined("w1"), ran("w1", CLAIM_JOB), entry("w1", preparing=True)], None),
    },
)
def test_a_registry_host_stays_until_another_one_serves_all_hosts(situation, guard):
    assert in_words(clients_guard(*on("m3", INSTALLED, NO_BALANCERS, removed("m3"), FILLED, situation))) == guard


USES_M3 = facts("w1", kubelet_server="https://10.0.0.3:6443")
ONLY_WAY, COMES_BACK = Says("on w1 reaches the API only through it"), Says("another name or role")


@table(
    "situation, why",
    {
        "nobody is seen to use it": ([removed("m3"), unreachable("w1")], None),
        "a kubelet uses only it": ([removed("m3"), USES_M3], ONLY_WAY),
        "only kubectl uses it": ([removed("m3"), facts("w1", api_addresses=("10.0.0.3", "10.0.1.1"))], ONLY_WAY),
        "that host has another way": ([removed("m3"), USES_M3, facts("w1", api_addresses=("10.0.0.2",))], None),
        "its removal has begun": ([removed("m3"), USES_M3, entry("m3", leaving=True)], None),
        "the cluster is converted": ([removed("m3"), USES_M3, state(converted=True)], None),
        "it gets another role": ([host_spec("m3", roles=["worker"]), unreachable("m3")], COMES_BACK),
        "it gets another name": ([removed("m3"), new_name("m2", "m3")], COMES_BACK),
    },
)
def test_which_host_of_an_adopted_cluster_must_stay(situation, why):
    assert reason_to_stay(*on("m3", ADOPTED, situation)) == why


@table(
    "situation, names",
    {
        "its replacement awaits an upgrade": ([wanted(image(NEWER)), not_joined("m3")], "m2"),
        "it runs the spec's version": ([wanted(image()), not_joined("m3")], ""),
        "it can leave at once": (wanted(image(NEWER)), ""),
    },
)
def test_which_leaving_host_is_upgraded_first(situation, names):
    assert names_of(outdated_until_replaced(cluster(removed("m2"), situation))) == names
