"""A remedy names the command that works with the cluster's manager."""

from sealcluster.api.remedies import ManagedBy
from sealcluster.core.power import PowerRequest
from sealcluster.rules.commands import loss_command, power_command, removal_commands, repair_command, request_command, restore_command
from tables import table
from unit.core import views
from unit.rules.installed import view_of

CLI, OUTSIDE, INSIDE = ManagedBy.COMMAND_LINE, ManagedBy.OUTSIDE_OPERATOR, ManagedBy.OWN_OPERATOR
ANNOTATE = "kubectl annotate sealcluster c -n ns --overwrite --field-manager=sealcluster sealcluster.io"
LOSS = "kubectl annotate sealcluster c sealcluster.io/acknowledge-lost=w1=id -n ns --overwrite --field-manager=sealcluster"


@table(
    "manager, annotation, command",
    {
        "an operator reads annotations": (OUTSIDE, "snapshot", f"{ANNOTATE}/snapshot=m1/7@2"),
        "the command line has a command": (CLI, "snapshot", "sealcluster snapshots c --take"),
        "it has none": (CLI, "approve", 'add the annotation sealcluster.io/approve: "m1/7@2" to the SealCluster, and apply it again'),
        "an operator restores": (OUTSIDE, "restore", f"{ANNOTATE}/restore=m1/7@2"),
        "the command line restores": (CLI, "restore", "sealcluster restore c --snapshot m1/7"),
        "an operator in the cluster cannot": (INSIDE, "restore", "sealcluster take-back c, then sealcluster restore c --snapshot m1/7"),
    },
)
def test_a_request(manager, annotation, command):
    assert request_command(views.view(managed_by=manager), f"sealcluster.io/{annotation}", "m1/7@2") == command


@table(
    "manager, power, repair",
    {
        "an operator outside": (OUTSIDE, f"{ANNOTATE}/power=on:w1", f"{ANNOTATE}/repair=w1"),
        "an operator that may be down with the host": (INSIDE, "sealcluster power on w1 -c c", "sealcluster repair w1 -c c"),
        "the command line": (CLI, "sealcluster power on w1 -c c", "sealcluster repair w1 -c c"),
    },
)
def test_power_and_repairs(manager, power, repair):
    view = views.view(managed_by=manager)
    assert (power_command(view, PowerRequest.parse("on:w1")), repair_command(view, "w1")) == (power, repair)


PATCH = '[{"op":"test","path":"/spec/hosts/1/name","value":"w1"},{"op":"remove","path":"/spec/hosts/1"}]'


@table(
    "manager, alone, with_restore, with_removal",
    {
        "an operator": (
            OUTSIDE,
            LOSS,
            f"{LOSS} sealcluster.io/restore=m1/7",
            f"kubectl patch sealcluster c -n ns --type=json -p '{PATCH}' && {LOSS}",
        ),
        "the command line": (
            CLI,
            "sealcluster retry c --acknowledge-lost w1=id",
            "sealcluster restore c --snapshot m1/7 --acknowledge-lost w1=id",
            "sealcluster status c -o yaml > c.yaml, delete w1 in that file, then sealcluster apply -f c.yaml --acknowledge-lost w1=id",
        ),
    },
)
def test_the_loss_of_a_host(manager, alone, with_restore, with_removal):
    view = view_of({"managed_by": manager})
    assert loss_command(view, "w1=id") == alone
    assert restore_command(view, "m1/7", "w1=id") == with_restore
    assert removal_commands(view, "w1", "w1=id") == with_removal


def test_a_host_leaves_a_spec_from_git_by_a_commit():
    expected = f"delete w1 in Git or wherever Flux reads the spec, and run before or after that: {LOSS}"
    assert removal_commands(view_of({"written_by": "Flux"}), "w1", "w1=id") == expected
