"""A command that has stopped prints the failed step's last lines, and promises no retry."""

import pytest

from sealcluster.api.reasons.catalog import CATALOGUE
from sealcluster.cli.errors import cli_remedy, remedy_after_stop
from simulator.model import kubeadm
from simulator.model.execution import Failed


@pytest.mark.thorough
def test_a_failed_init_ends_with_its_last_lines(cli, monkeypatch):
    async def init(run, op):
        run.log += ["last lines of the container kube-apiserver:", "Error: unknown flag: --oops"]
        raise Failed(1, "kube-apiserver keeps crashing")

    monkeypatch.setattr(kubeadm, "init", init)
    cli.machines("a")
    done = cli.run()
    assert done.code == 3
    assert done.err.partition("sealcluster: stopped: ")[2].splitlines()[1:] == [
        "    last lines of the container kube-apiserver:",
        "    Error: unknown flag: --oops",
        "    kube-apiserver keeps crashing",
        "  remedy: Read kubeadm's last lines with `sealcluster logs`. Nothing is retried until you run the command again.",
    ]


def test_no_remedy_speaks_of_the_status_field_or_of_retries_after_a_stop():
    for entry in CATALOGUE.values():
        said = cli_remedy(remedy_after_stop(entry.remedy))
        assert "lastFailure" not in said
        assert "retries" not in said, said
