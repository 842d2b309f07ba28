"""The order of scripts and reboots on a drained host, and what the rollout waits for meanwhile."""

from sealcluster.core.images.image_content import ContainerdFacts, ContentFacts
from sealcluster.rules.hosts.operating_system import is_to_reboot, next_script, reason_for_os_work, reason_to_await_reboot, reboot_job
from tables import in_words, table
from unit.rules.installed import DRAINED, FAILED, NOW, UNREACHABLE, ask, combined, view_of

IF_REQUIRED = {"spec": {"rollout": {"reboot": "IfRequired"}}}
OS_ASKS = {"reboot_required": True}
SCRIPT_ASKS = {"reboot_requested": True, "ran": {"os-task": "d"}}
BLOCKED = {"shutdown_blocked": True}
FAULTY_FILE = {"content": ContentFacts(containerd=ContainerdFacts(complaint="CRI is off", unread=True))}


def scripts(*names):
    return {"spec": {"hostScripts": [{"name": name, "script": "true"} for name in names]}}


def ordered(seconds_ago):
    return {"ran": {"reboot": {"digest": lambda _, host: reboot_job(host).digest, "time": NOW - seconds_ago}}}


REBOOTED = {"ran": {"reboot": {"digest": "of the former boot", "time": NOW}}, "entry": {"drained": "former boot"}}


@table(
    "host, situation, reason",
    {
        "nothing is due": ({}, IF_REQUIRED, None),
        "a script": ({}, scripts("a"), "the host script a has not run yet"),
        "two scripts": ({}, scripts("a", "b"), "the host script a and the host script b have not run yet"),
        "the OS asks for a reboot": (OS_ASKS, IF_REQUIRED, "its operating system asks for a reboot"),
        "the spec does not allow that": (OS_ASKS, {}, None),
        "a package manager is at work": (OS_ASKS | BLOCKED, IF_REQUIRED, None),
        "a script needs no permission": (SCRIPT_ASKS, {}, "a script asks for a reboot"),
        "that script has failed": (SCRIPT_ASKS | {"ran": {"host-script:a": "d", "os-task": FAILED, "hosts": "d"}}, {}, None),
        "it has had its reboot": (combined(SCRIPT_ASKS, REBOOTED), {}, None),
        "it has run again since": (combined(REBOOTED, SCRIPT_ASKS), {}, "a script asks for a reboot"),
        "it has asked for none": ({"ran": {"os-task": "d"}}, {}, None),
    },
)
def test_why_a_host_is_drained(host, situation, reason):
    assert ask(reason_for_os_work, "w1", {"w1": host}, situation) == reason


@table(
    "host, name",
    {
        "the first one runs first": ({}, "a"),
        "a reboot for the OS comes last": (OS_ASKS, "a"),
        "a reboot for a script comes first": (SCRIPT_ASKS, None),
        "the host is going down": (ordered(1), None),
        "an edit may correct the task's faulty file": (SCRIPT_ASKS | FAULTY_FILE, "a"),
        "the file is not the task's": (SCRIPT_ASKS | FAULTY_FILE | {"ran": {"host-script:c": "d"}}, None),
    },
)
def test_the_next_script(host, name):
    found = ask(next_script, "w1", IF_REQUIRED, scripts("a", "b"), {"w1": host})
    assert (found and found.name) == name


SHUTDOWN = "the reboot or shutdown of w1 (shutdown -c cancels one that has not begun)"
STALE_NODE = {"node": {"boot_id": "former boot"}}


@table(
    "host, step",
    {
        "no reboot is due": (BLOCKED, None),
        "one is due": (OS_ASKS, "reboot"),
        "it was just ordered": (OS_ASKS | ordered(0), "w1 to reboot"),
        "the order has had no effect for five minutes": (OS_ASKS | REBOOTED | ordered(300), "reboot"),
        "the clock was set back since": (OS_ASKS | ordered(-1), "reboot"),
        "it is blocked": (OS_ASKS | BLOCKED, "a process that blocks its reboot, such as a package manager (systemd-inhibit --list)"),
        "somebody else shuts the host down": (OS_ASKS | {"shutting_down": True}, SHUTDOWN),
        "a shutdown is scheduled in an hour": ({"shutdown_at": NOW + 3600}, SHUTDOWN),
        "it is scheduled later": ({"shutdown_at": NOW + 3601}, None),
        "its time is long past": ({"shutdown_at": NOW - 300}, None),
        "the host is down": (UNREACHABLE, None),
        "it is back": (REBOOTED, None),
        "it still asks": (OS_ASKS | REBOOTED, "its operating system to stop asking for a reboot, because it has rebooted already"),
        "that was before this drain": (OS_ASKS | REBOOTED | DRAINED, "reboot"),
        "its Node is Ready from before": (REBOOTED | STALE_NODE, "its kubelet to report the reboot"),
        "a script has rebooted it": (STALE_NODE | {"ran": {"os-task": "d"}}, "its kubelet to report the reboot"),
        "nothing of ours has rebooted it": (STALE_NODE, None),
        "its Node is gone": (REBOOTED | {"node": None}, None),
    },
)
def test_a_drained_host_reboots_waits_or_goes_on(host, step):
    view = view_of(IF_REQUIRED, {"w1": DRAINED | host})
    drained = view.hosts["w1"]
    assert (in_words("reboot" if is_to_reboot(view, drained) else reason_to_await_reboot(view, drained))) == step
