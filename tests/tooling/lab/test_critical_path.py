"""The critical path that `make bench` prints."""

import os
from pathlib import Path

from sealab.critical_path import Step, critical_path, lines, steps


def test_a_step_waited_for_the_one_that_ended_last_before_it_began():
    claim, pull, init = Step("m1", "claim", 0.5, 1.0), Step("m1", "pull", 1.1, 9.0), Step("m1", "kubeadm-init", 9.2, 20.0)
    short, late = Step("w1", "pull", 1.1, 5.0), Step("w1", "hosts", 20.5, 40.0)

    assert critical_path([late, init, short, claim, pull], ready=21.0) == [claim, pull, init]


def test_the_text_accounts_for_the_whole_time():
    text = list(lines([Step("m1", "claim", 0.5, 1.0), Step("m1", "pull", 1.05, 9.0)], ready=10.0))

    assert text == [
        "    0.5 s  between steps",
        "    0.5 s  m1 claim",
        "    8.0 s  m1 pull",
        "    1.0 s  until the status says Ready",
    ]


def test_steps_are_read_from_what_jobs_leave_on_a_host(tmp_path: Path):
    job = tmp_path / "var/lib/sealcluster/jobs/claim-0123456789ab-1"
    job.mkdir(parents=True)
    for name, text, at in (("id", "claim sha256:0123 1\n", 1002.5), ("rc", "0 1.25\n", 1004.0)):
        (job / name).write_text(text)
        os.utime(job / name, (at, at))
    (job.parent / "running-0123456789ab-1").mkdir()

    assert list(steps("m1", tmp_path, since=1000.0)) == [Step("m1", "claim", 2.5, 4.0)]
