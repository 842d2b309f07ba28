"""An empty value is what a script passes if its variable is not set. No command takes it for "all" or for a default."""

import pytest
import typer
from typer.testing import CliRunner

from sealcluster.cli.main import COMMANDS, app

EMPTY = ("", " ", ",", " ,\n")


def commands_of(name):
    found = typer.main.get_command(app).commands[name]
    return {(name, word): command for word, command in found.commands.items()} if hasattr(found, "commands") else {(name,): found}


def ways_to_pass(command, value):
    """Yields the name of each parameter that takes a value, with words that give it this one."""
    before = []
    for parameter in command.params:
        if parameter.param_type_name == "argument":
            yield parameter.metavar.strip("-[]. "), [*before, value]
            if parameter.nargs != 1 and parameter.metavar != "-- COMMAND":
                yield parameter.metavar.strip("-[]. "), [*before, "x", value]
            before.append("x")
        elif not (parameter.is_flag or parameter.count):
            for option in parameter.opts:
                yield option, [option, value]
            yield option, [f"{option}={value}"]
            if parameter.multiple:
                yield option, [option, "x", option, value, option, "y"]


@pytest.mark.parametrize("name", COMMANDS)
def test_every_option_and_argument_refuses_an_empty_value_by_name(cli, monkeypatch, name):
    accepted = []
    for path, command in commands_of(name).items():
        monkeypatch.setattr(command, "callback", lambda **_values: None)  # a value that gets through must start nothing
        for value in EMPTY:
            for parameter, words in ways_to_pass(command, value):
                done = cli(*path, *words)
                if (done.code, f"sealcluster: reading {parameter}: it is empty\n  remedy: " in done.err) != (2, True):
                    accepted.append((*path, *words))
    assert accepted == []


def test_an_empty_variable_runs_a_command_on_no_host_but_the_command_may_have_empty_words(cli):
    cli.machines("a", "b", "c")
    assert cli.run(nodes="10.0.0.12,10.0.0.13").code == 0
    for option in ("--hosts", "--roles"):
        done = cli("exec", option, "", "--", "reboot")
        assert (done.code, done.out) == (2, "")
    assert cli("exec", "--", "tr", ",", " ", "").out.count("ran tr , ' ' ''") == 3


@pytest.mark.parametrize("value", ["", " "])
def test_an_empty_variable_does_not_select_the_default_state_directory(tmp_path, monkeypatch, value):
    monkeypatch.chdir(tmp_path)

    def invoke(*words):
        return CliRunner().invoke(app, words, env={"SEALCLUSTER_STATE": value, "HOME": str(tmp_path)})

    done = invoke("delete", "--reset", "--yes")
    assert (done.exit_code, "reading SEALCLUSTER_STATE: it is empty" in done.stderr) == (2, True), done.stderr
    assert invoke("list", "--state", str(tmp_path)).exit_code == 0
    assert invoke("delete", "--help").exit_code == 0
    assert invoke("version").exit_code == 0
