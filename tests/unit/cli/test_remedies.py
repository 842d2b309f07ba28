"""Remedies are data: they name commands and flags on the command line, and annotations and settings for an operator."""

import ast
import copy
import re
from dataclasses import replace
from pathlib import Path

import pytest
import typer

import sealcluster
from sealcluster import api
from sealcluster.api import SealClusterSpec, remedies
from sealcluster.api.reasons.catalog import CATALOGUE
from sealcluster.api.remedies import POD_SUBNET, RETRIES, ManagedBy, Remedy, is_retried, on_command_line, worded
from sealcluster.cli.main import app
from sealcluster.core.errors import SealError
from sealcluster.core.safety.masking import SecretMask
from sealcluster.rules.commands import request_command, restore_command
from sealcluster.rules.removal.host_removal import down_host_remedy
from sealcluster.rules.rollout.approval import missing_approval
from unit.core.views import running_view, spec, view

SOURCE = Path(sealcluster.__file__).parent
COMMANDS = typer.main.get_command(app).commands
REQUESTS = [
    api.ACKNOWLEDGE_DATA_ANNOTATION,
    api.ACKNOWLEDGE_LOST_ANNOTATION,
    api.RESTORE_ANNOTATION,
    api.RETIRE_AUTHORITIES_ANNOTATION,
    api.ROTATE_AUTHORITIES_ANNOTATION,
    api.ROTATE_ENCRYPTION_KEY_ANNOTATION,
    api.SNAPSHOT_ANNOTATION,
    api.TAKE_OVER_ANNOTATION,
]


def seen_by(manager):
    return replace(running_view(3), managed_by=manager)


def options_of(command):
    return {option for parameter in COMMANDS[command].params for option in parameter.opts}


def test_a_remedy_keeps_both_wordings_through_nesting_copies_and_the_mask():
    mask = SecretMask()
    mask.learn(["hunter2hunter2"])
    remedy = worded("{}, or {}.{}", worded("choose another {}", POD_SUBNET), "ask {hunter2hunter2}", RETRIES)
    masked = copy.deepcopy(mask.error(SealError("it failed", remedy=remedy)).remedy)
    assert re.fullmatch(r"choose another spec.network.podSubnet, or ask \{\S+\}\. SealCluster retries\.", masked.for_operator)
    assert re.fullmatch(r"choose another spec.network.podSubnet \(run --pod-subnet\), or ask \{\S+\}\.", on_command_line(masked))
    assert (is_retried(masked), "hunter2" in repr(masked)) == (True, False)


def test_a_joined_remedy_keeps_both_wordings_and_skips_empty_parts():
    remedy = remedies.joined("", remedies.RETRY, "wait {here}", by="; or ")
    assert remedy == Remedy(f"{remedies.RETRY.for_operator}; or wait {{here}}", "run `sealcluster retry`; or wait {here}")


def test_a_longer_remedy_keeps_the_request_and_what_helps_without_it():
    offered = remedies.offer("restore it", {"restore": "m1/7"}, "repair it", ["m2"])
    remedy = remedies.joined(worded("{}, or {}", remedies.RETRY, offered), "then wait")
    masked = SecretMask().error(SealError("it failed", remedy=remedy)).remedy
    assert (masked.annotations, masked.removed) == ({"restore": "m1/7"}, ("m2",))
    assert on_command_line(masked) == "run `sealcluster retry`, or restore it; then wait"
    assert on_command_line(masked.otherwise) == "run `sealcluster retry`, or repair it; then wait"
    assert worded("if it is lost, {}", offered, otherwise="bring it back").otherwise == "bring it back"


def test_every_field_and_flag_of_the_terms_exists():
    for term in (term for term in vars(remedies).values() if isinstance(term, Remedy)):
        assert set(re.findall(r"--[-a-z]+", term.for_command_line)) <= options_of("run")
        model = SealClusterSpec
        for name in term.for_operator.split(".")[1:] if term.for_operator.startswith("spec.") else ():
            (model,) = [info.annotation for info in model.model_fields.values() if info.alias == name]


def test_no_reason_sends_a_user_of_the_command_line_to_an_annotation():
    assert [entry.remedy for entry in CATALOGUE.values() if "annotat" in on_command_line(entry.remedy)] == []


def test_only_one_place_writes_kubectl_commands_and_names_the_operators_settings():
    words = re.compile(r"kubectl (annotate|patch) sealcluster|the operator's (settings?|extra CA)\b")
    found = set()
    for file in SOURCE.rglob("*.py"):
        if words.search(text := file.read_text()):
            nodes = list(ast.walk(ast.parse(text)))
            docstrings = {node.value for node in nodes if isinstance(node, ast.Expr)}
            if any(isinstance(node, ast.Constant) and node not in docstrings and words.search(str(node.value)) for node in nodes):
                found.add(str(file.relative_to(SOURCE)))
    assert found == {"api/remedies.py", "rules/commands.py"}


@pytest.mark.parametrize("annotation", REQUESTS)
def test_each_request_is_a_command_that_exists_or_an_annotation(annotation):
    program, command, name, *rest = request_command(seen_by(ManagedBy.COMMAND_LINE), annotation, "m1/7@again").split()
    assert (program, name) == ("sealcluster", "c")
    assert {word for word in rest if word.startswith("-")} <= options_of(command)
    outside = request_command(seen_by(ManagedBy.OUTSIDE_OPERATOR), annotation, "m1/7@again")
    assert outside == f"kubectl annotate sealcluster c -n ns --overwrite --field-manager=sealcluster {annotation}=m1/7@again"


def test_a_self_managed_cluster_is_taken_back_for_a_restore():
    assert restore_command(seen_by(ManagedBy.OWN_OPERATOR), "m1/7@again", "m2=id") == (
        "sealcluster take-back c, then sealcluster restore c --snapshot m1/7 --acknowledge-lost m2=id"
    )


def test_the_remedy_for_a_dead_host_names_commands_of_the_command_line():
    seen = seen_by(ManagedBy.COMMAND_LINE)
    assert str(down_host_remedy(seen, seen.hosts["m2"])) == (
        "bring m2 back or, if it is lost for good, remove it from spec.hosts: sealcluster status c -o yaml > c.yaml, delete m2 in that file, "
        "then sealcluster apply -f c.yaml --acknowledge-lost m2=id-m2"
    )


def test_updates_are_approved_in_the_manifest():
    problem = missing_approval(replace(view(spec(rollout={"approval": "Manual"})), managed_by=ManagedBy.COMMAND_LINE), "rollout")
    assert re.fullmatch(
        r'approve it: add the annotation sealcluster\.io/approve: "\w{12}" to the SealCluster, and apply it again', problem.remedy
    )


def test_every_output_of_a_local_cluster_names_the_field_and_its_flag(cli):
    cli.machines("a")["a"].hardware.routes = ("10.72.5.0/24",)
    remedy = "choose another spec.network.podSubnet (run --pod-subnet)"
    assert f"remedy: {remedy}" in cli.run().err
    for command in ("status", "plan", "preflight"):
        assert remedy in cli(command).out
        assert remedy in cli(command, "-o", "json").out
