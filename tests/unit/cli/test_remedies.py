"""Remedies speak of flags on the command line, and of fields in the operator."""

import re

import pytest
import typer

from sealcluster.api import SealClusterSpec
from sealcluster.api.reasons.catalog import CATALOGUE
from sealcluster.cli.errors import cli_remedy
from sealcluster.cli.main import app
from sealcluster.cli.remedies import FLAGS, SECRET_FLAGS


@pytest.mark.parametrize(
    ("written", "shown"),
    [
        ("choose another spec.network.podSubnet", "choose another spec.network.podSubnet (run --pod-subnet)"),
        ("Correct ssh.user.", "Correct ssh.user (run --user)."),
        ("check the login name (spec.ssh.user)", "check the login name (spec.ssh.user, or run --user)"),
        ("set become-password in the credentials Secret", "set become-password in the credentials Secret (--become-password-file)"),
        ("set spec.network.podSubnetIPv6 or spec.images[0].recipe", None),
        ("set spec.ssh.bastion.user", None),
        ("set spec.ssh.user, or pass --user", None),
        ("pull the images again", None),
    ],
)
def test_a_field_gets_its_flag_once(written, shown):
    assert cli_remedy(written) == cli_remedy(cli_remedy(written)) == (shown or written)


def test_every_field_and_flag_of_the_table_exists():
    run = typer.main.get_command(app).commands["run"]
    named = re.findall(r"--[-a-z]+", " ".join([*FLAGS.values(), *SECRET_FLAGS.values()]))
    assert set(named) <= {option for parameter in run.params for option in parameter.opts}
    for field in FLAGS:
        model = SealClusterSpec
        for name in field.split(".")[1:]:
            (model,) = [info.annotation for info in model.model_fields.values() if info.alias == name]


def test_no_reason_sends_a_user_of_the_command_line_to_an_annotation():
    assert [entry.remedy for entry in CATALOGUE.values() if "annotat" in cli_remedy(entry.remedy)] == []


def test_the_status_keeps_the_field_and_the_terminal_shows_the_flag(cli):
    cli.machines("a")["a"].hardware.routes = ("100.64.5.0/24",)
    assert "remedy: choose another spec.network.podSubnet (run --pod-subnet)" in cli.run().err
    for command in ("status", "plan", "preflight"):
        assert "--pod-subnet" in cli(command).out
        data = cli(command, "-o", "json").out
        assert ("choose another spec.network.podSubnet" in data, "--pod-subnet" in data) == (True, False)
