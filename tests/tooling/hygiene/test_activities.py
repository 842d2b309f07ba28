"""Operations meet in one place: the permits are a reviewed table, and only an operation's own code reads its records."""

import ast
import importlib
import os
import re
import sys
from pathlib import Path
from types import ModuleType

import pytest

from labkit.manifests import ROOT
from sealcluster import phases
from sealcluster.core.plan import ActionType
from sealcluster.core.safety.activities import Activity
from sealcluster.core.safety.permits import Input
from sealcluster.phases import PHASES, TEARDOWN, Phase

PACKAGE = Path(phases.__file__).parents[1]
TABLE = ROOT / "tests/golden/permits.txt"
LEGEND = """\
Which action may start during which activity, and which inputs it needs, or an earlier drain. UPDATE_GOLDEN=1 writes this file.
+ it runs   . it waits   ~ it is postponed, and Ready does not wait for it   * its phase may choose another permit for single actions
"""


def types_of(phase):
    """The types of action that the module of a phase defines or imports, also with a whole module of rules."""
    names = vars(sys.modules[type(phase).__module__]).values()
    rules = [each for each in names if isinstance(each, ModuleType) and each.__name__.startswith("sealcluster.rules")]
    values = (*names, *(value for module in rules for value in vars(module).values()))
    return {value for value in values if isinstance(value, ActionType)}


def cell(permit, activity):
    if activity in permit.during:
        return "+"
    return "~" if activity is Activity.MAINTENANCE and permit.concerns_only_its_host else "."


def table():
    lines = [LEGEND, *(f"{'':52}{'| ' * index}{activity.name}" for index, activity in enumerate(Activity))]
    for phase in (*PHASES, *TEARDOWN):
        mark = "" if type(phase).permit_of is Phase.permit_of else " *"
        rows = set()
        for kind in types_of(phase):
            permit = kind.permit or phase.permit
            cells = " ".join(cell(permit, activity) for activity in Activity)
            needs = " ".join(each.name.lower() for each in Input if each in permit.needs)
            needs += " drain" if kind.needs_drain else ""
            rows.add(f"{f'{phase.name}/{kind.name}{mark}':52}{cells}  {needs}".rstrip())
        lines += sorted(rows)
    return "\n".join(lines) + "\n"


def test_the_table_of_actions_by_activities_is_the_reviewed_one():
    if os.environ.get("UPDATE_GOLDEN"):
        TABLE.write_text(table())
    assert table() == TABLE.read_text()


def test_the_table_has_every_type_of_action():
    defining = (path for path in PACKAGE.rglob("*.py") if "= ActionType(" in path.read_text())
    modules = (importlib.import_module(".".join(path.relative_to(PACKAGE.parent).with_suffix("").parts)) for path in defining)
    defined = {value for module in modules for value in vars(module).values() if isinstance(value, ActionType)}
    assert defined - {kind for phase in (*PHASES, *TEARDOWN) for kind in types_of(phase)} == set()


DERIVE = ("core/safety/activities.py", "core/state/", "core/host_view.py", "engine/knowledge.py")
"""They store the records, and derive the activities from them."""
DESCRIBE = ("status/builder.py", "status/requests.py", "controller/events.py", "controller/metrics.py")
"""They show the records to people, and no action depends on them."""
OWNERS = {
    "restore": (
        "phases/etcd_restore.py",
        "phases/rebuild.py",
        "phases/steps/after_restore.py",
        "rules/etcd/restore",
        "rules/etcd/after_restore.py",
    ),
    "rebuild": ("phases/init_control_plane.py", "phases/rebuild.py", "rules/etcd/rebuild.py", "cli/records_from_backup.py"),
    "maintenance": (
        "api/",
        "core/disruption/drain_purpose.py",
        "phases/steps/drains.py",
        "rules/power/messages.py",
        "rules/power/requests.py",
    ),
    "outage": (
        "phases/power.py",
        "phases/steps/power_request.py",
        "phases/steps/switching.py",
        "rules/power/",
        "engine/monitors/volumes.py",
        "rules/records/generations.py",
    ),
}


def raw_reads(source):
    """Yield the operation and the line for each read of a record of a restore, a rebuild, a maintenance or an outage."""
    for node in ast.walk(ast.parse(source)):
        if isinstance(node, ast.Name) and node.id == "MAINTENANCE" and isinstance(node.ctx, ast.Load):
            yield "maintenance", node.lineno
        if not isinstance(node, ast.Attribute):
            continue
        if isinstance(node.value, ast.Attribute) and node.value.attr == "restore" and node.attr in ("running", "pending"):
            yield "restore", node.lineno
        elif node.attr in ("outage", "outages"):
            yield "outage", node.lineno
        elif node.attr in ("rebuild", "maintenance") and ast.unparse(node.value).rpartition(".")[2] not in ("waits", "host_repair"):
            yield node.attr, node.lineno


def test_only_an_operations_own_code_reads_its_records():
    """All other code asks `ClusterView.activities`, `HostView.activities` or a `Permit`."""
    found = []
    for path in sorted(PACKAGE.rglob("*.py")):
        name = str(path.relative_to(PACKAGE))
        for operation, line in raw_reads(path.read_text()):
            if not name.startswith((*DERIVE, *DESCRIBE, *OWNERS[operation])):
                found.append(f"{name}:{line}: {operation}")
    assert found == []


@pytest.mark.parametrize(
    ("source", "operation"),
    [
        ("view.state.restore.running", "restore"),
        ("bool(state.rebuild)", "rebuild"),
        ("host.spec.maintenance", "maintenance"),
        ("entry.drained == MAINTENANCE", "maintenance"),
        ("state.outages.get(name)", "outage"),
    ],
)
def test_a_raw_read_is_found(source, operation):
    assert list(raw_reads(source)) == [(operation, 1)]


MARKS = {
    r"\.(drained|cordoned|has_cordon_mark)\b|\b(drained|cordoned|has_cordon_mark)=|\.(with|remember)_drained\(|CORDONED_ANNOTATION": {
        *("core/disruption/drains.py", "core/disruption/drain_purpose.py", "phases/steps/drains.py", "core/state/__init__.py"),
        *("engine/knowledge.py", "engine/observers/hosts.py", "kube/nodes.py"),
    },
    r"\.purposes\b|\bCordon\.": {"core/disruption/drains.py", "rules/disruption/drains.py", "phases/steps/drains.py"},
    r"\.set_unschedulable\(": {"phases/steps/drains.py"},
    r"entry\.leaving\b|\.(removal_requested|rejoining)\b|\b(leaving|removal_requested|rejoining)=": {"core/state/hosts.py"},
}


@pytest.mark.parametrize("mark", MARKS, ids=["drains", "the parts of a drain", "cordons", "departures"])
def test_only_their_owners_use_the_marks_of(mark):
    """All other code asks `core.disruption.drains` or `InventoryEntry.departure`, and acts through `phases.steps.drains`."""
    users = {str(path.relative_to(PACKAGE)) for path in PACKAGE.rglob("*.py") if re.search(mark, path.read_text())}
    assert users == MARKS[mark]
