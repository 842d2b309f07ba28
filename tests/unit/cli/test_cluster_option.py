"""Every command that works on a cluster takes its name in the same way."""

import pytest
import typer

from sealcluster.cli import habits
from sealcluster.cli.main import COMMANDS, app

from .test_typed_input import MANIFEST

WITHOUT_ONE_CLUSTER = {"convert", "help", "image", "list", "schema", "ui", "validate", "version"}


@pytest.mark.parametrize("name", sorted(COMMANDS.keys() - WITHOUT_ONE_CLUSTER))
def test_every_command_for_one_cluster_has_all_spellings_of_the_option(name):
    found = typer.main.get_command(app).commands[name]
    for command in getattr(found, "commands", {name: found}).values():
        assert {"-c", "--cluster", "--name"} in [set(parameter.opts) for parameter in command.params]


@pytest.mark.parametrize("typed", ["-c absent", "--cluster absent", "--name=absent", "absent -c absent"])
def test_the_option_means_the_same_as_the_argument(cli, typed):
    done = cli("status", *typed.split())
    assert done == cli("status", "absent")
    assert "absent" in done.err


def test_two_different_names_are_refused(cli):
    done = cli("delete", "one", "-c", "two", "--reset", "--yes")
    assert (done.code, "it names two, but the argument names one" in done.err) == (2, True)


@pytest.mark.parametrize("typed", ["apply", "apply --dry-run", "plan", "preflight", "upgrade --check"])
def test_the_manifest_of_another_cluster_is_refused(cli, typed):
    done = cli(*typed.split(), "-c", "other", "-f", "-", stdin=MANIFEST)
    assert (done.code, "cluster other and the manifest of demo" in done.err) == (2, True), done.err
    assert not (cli.state / "demo").exists()


def test_no_hint_stands_for_a_command_that_exists():
    assert not habits.COMMANDS.keys() & COMMANDS.keys()
