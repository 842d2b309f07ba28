"""Nothing starts a service with files that somebody has replaced, and the message says who did and what ends it."""

from sealcluster.core.images.image_content import CONTAINERD_FILE, ContentFacts, ReplacedFile
from sealcluster.core.journal_steps import INIT_SCRIPT, ROOTFS_FILES_JOB, ROOTFS_PARTS_JOB
from sealcluster.core.plan import Action, ActionType, Stops
from sealcluster.core.waits import for_time
from sealcluster.rules.repair import foreign_files as rules
from tables import in_words, table
from unit.core import situations as s
from unit.rules.admitting import admit

CONTAINERD, KUBELET, RUNC = "/usr/bin/containerd", "/usr/bin/kubelet", "/usr/bin/runc"
DOCKER = (ReplacedFile(CONTAINERD, "containerd"), ReplacedFile(RUNC, "runc"))
EDITED_UNIT = ReplacedFile("/etc/systemd/system/kubelet.service")


def replaced(*files):
    return [
        *(s.ran("w1", step) for step in (ROOTFS_PARTS_JOB, ROOTFS_FILES_JOB, INIT_SCRIPT)),
        s.facts("w1", content=ContentFacts(replaced=files, package_manager="apt-get"), units={"containerd": "active", "kubelet": "active"}),
    ]


def unit_is(**states):
    return s.more_facts("w1", units=states)


@table(
    "changes, unit, is_held",
    {
        "nothing is replaced": (replaced(), "containerd", False),
        "a package's binary": (replaced(*DOCKER), "containerd", True),
        "it runs with that already": (replaced(ReplacedFile(CONTAINERD, "containerd", unread=False)), "containerd", False),
        "it crashes with that": ([replaced(ReplacedFile(KUBELET, "kubelet", False)), unit_is(kubelet="activating")], "kubelet", True),
        "a package's configuration": (replaced(ReplacedFile(CONTAINERD_FILE, "containerd")), "containerd", True),
        "a restart does not read runc": (replaced(ReplacedFile(RUNC, "runc")), "containerd", False),
        "the file of another unit": (replaced(*DOCKER), "kubelet", False),
        "the kubelet would start containerd": ([replaced(*DOCKER), unit_is(containerd="inactive")], "kubelet", True),
        "a registry would not": ([replaced(*DOCKER), unit_is(containerd="inactive")], "registry", False),
        "an edited unit": (replaced(EDITED_UNIT), "kubelet", True),
        "an edit keeps no unit down": ([replaced(EDITED_UNIT), unit_is(kubelet="inactive")], "kubelet", False),
        "an update has brought other binaries": ([replaced(*DOCKER), s.ran("w1", ROOTFS_PARTS_JOB)], "containerd", False),
        "an update has brought other units": ([replaced(EDITED_UNIT), s.ran("w1", ROOTFS_FILES_JOB)], "kubelet", False),
        "an adopted host": ([replaced(*DOCKER), s.entry("w1", foreign=True)], "containerd", False),
        "no answer": ([replaced(*DOCKER), s.unreachable("w1")], "containerd", False),
    },
)
def test_what_keeps_a_unit_from_being_started(changes, unit, is_held):
    assert bool(rules.obstacle_to_start(s.on("w1", changes)[1], (unit,))) is is_held


RUN = "to get the image's files back, run on w1: "


@table(
    "files, text, remedy",
    {
        "two packages": (
            DOCKER,
            f"the packages containerd, runc have replaced {CONTAINERD}, {RUNC}",
            f"{RUN}apt-get remove containerd runc",
        ),
        "a removal leaves the configuration": (
            (ReplacedFile(CONTAINERD_FILE, "containerd.io"),),
            f"the package containerd.io has replaced {CONTAINERD_FILE}",
            f"{RUN}apt-get remove containerd.io && rm -f {CONTAINERD_FILE}",
        ),
        "a package and a person": (
            (ReplacedFile(RUNC, "runc"), ReplacedFile(CONTAINERD)),
            f"the package runc has replaced {RUNC}, and somebody has replaced {CONTAINERD}",
            f"{RUN}apt-get remove runc && rm -f {CONTAINERD}",
        ),
        "a change that may be meant": (
            (ReplacedFile(KUBELET),),
            f"somebody has replaced {KUBELET}",
            f"to keep the change, restart its service yourself; {RUN}rm -f {KUBELET}",
        ),
        "one that is in use": ((ReplacedFile(KUBELET, unread=False),), f"somebody has replaced {KUBELET}", f"{RUN}rm -f {KUBELET}"),
        "one that no restart reads": ((ReplacedFile(RUNC),), f"somebody has replaced {RUNC}", f"{RUN}rm -f {RUNC}"),
    },
)
def test_the_words_name_the_packages_and_one_command(files, text, remedy):
    assert rules.describe(s.on("w1", replaced(*files))[1], files) == (text, remedy)


def action(stops=Stops.NOTHING, restarts=("kubelet",), **more):
    return Action("phase", ActionType("step", "do it", stops, restarts=restarts), "w1", **more)


@table(
    "planned, changes, is_held",
    {
        "it restarts the kubelet": (action(), replaced(EDITED_UNIT), True),
        "it restarts nothing": (action(Stops.ETCD, ()), replaced(EDITED_UNIT, *DOCKER), False),
        "containerd is no part of it": (action(), replaced(*DOCKER), False),
        "it stops containers that a package's shim must start": (action(Stops.ETCD), replaced(*DOCKER), True),
        "an edit of containerd's unit does not matter for that": (
            action(Stops.ETCD),
            replaced(ReplacedFile("/etc/systemd/system/containerd.service")),
            False,
        ),
        "it waits for something else": (action(waiting_for=for_time("its turn")), replaced(EDITED_UNIT), False),
        "it runs already": (action(), [replaced(EDITED_UNIT), s.under_way(action())], False),
    },
)
def test_planned_work_waits_with_a_problem(planned, changes, is_held):
    plan = admit(s.cluster(changes), planned)[planned.phase]
    assert (in_words(plan.actions[0].waiting_for) == "the image's own files on w1", len(plan.problems)) == (is_held, int(is_held))
