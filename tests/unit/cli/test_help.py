"""Help texts: complete sentences, no Python types, the most useful options first."""

from pathlib import Path

import pytest
from typer.testing import CliRunner

from sealcluster.cli import commands
from sealcluster.cli.main import COMMANDS, GROUPS, app


def shown(*words: str) -> str:
    return CliRunner().invoke(app, [*words, "--help"], env={"COLUMNS": "80"}).stdout


def test_the_list_of_commands_truncates_no_summary() -> None:
    for task, group in GROUPS.items():
        rows = shown().partition(f"\n{task}:\n")[2].partition("\n\n")[0].splitlines()
        assert [row.split()[0] for row in rows] == list(group)
        assert [row for row in rows if not row.endswith(".") or row.endswith("..")] == []


def test_every_command_is_in_one_group() -> None:
    files = {file.stem.replace("_", "-") for file in Path(commands.__file__).parent.glob("[a-z]*.py")}
    assert sorted(name for group in GROUPS.values() for name in group) == sorted(files)


@pytest.mark.parametrize("name", COMMANDS)
def test_help_shows_no_python_types(name: str) -> None:
    text = shown(name)
    assert f"Usage: root {name}" in text or f"Usage: sealcluster {name}" in text
    assert [line for line in text.splitlines() if "<" in line.replace("<=", "") or "{" in line] == []


@pytest.mark.parametrize(
    ("name", "usage"),
    [("run", "[OPTIONS] [IMAGE...]"), ("status", "[OPTIONS] [CLUSTER]"), ("exec", "[OPTIONS] -- COMMAND..."), ("version", "[OPTIONS]")],
)
def test_the_usage_line_names_the_arguments(name: str, usage: str) -> None:
    assert shown(name).splitlines()[0].endswith(f"{name} {usage}")


def test_the_own_options_of_a_command_come_before_the_shared_ones() -> None:
    text = shown("status")
    assert text.index("--watch") < text.index("--kubeconfig") < text.index("--state")


def test_the_plugin_of_kubectl_lists_apart_what_it_refuses_in_a_management_cluster() -> None:
    text = CliRunner().invoke(app, ["--help"], prog_name="kubectl-seal", env={"COLUMNS": "80"}).stdout
    usual, _, apart = text.partition("\nNot for clusters in a management cluster:\n")
    refused = ["run", "apply", "edit", "take-back", "delete"]
    assert [row.split()[0] for row in apart.partition("\n\n")[0].splitlines()] == refused
    assert [name for name in COMMANDS if f"\n  {name} " not in usual] == refused
