"""Entries in /etc/hosts that a join has changed since they were written count as ours."""

from dataclasses import replace

import pytest

from sealcluster.core.digest import digest
from sealcluster.core.facts import JournalEntry
from sealcluster.rules.drift_repair import HOSTS_JOB, drift
from sealcluster.rules.hosts_file import hosts_block, hosts_entries
from unit.core.views import running_view


@pytest.mark.parametrize(("found", "drifted"), [("desired", False), ("before the join", False), ("nothing", True)])
def test_the_loss_of_entries_is_drift_although_the_journal_has_those_from_before_the_join(found, drifted):
    view = running_view(2, 1)
    host = view.hosts["m2"]
    entries = hosts_entries(view, host)
    before = hosts_block(tuple((view.hosts["m1"].node_ip, name) for _, name in entries))
    assert before != hosts_block(entries)
    journal = {**host.facts.journal, HOSTS_JOB: JournalEntry(HOSTS_JOB, digest(before), 1, "done", 0, 0.0)}
    block = {"desired": hosts_block(entries), "before the join": before, "nothing": ""}[found]
    view = replace(view, hosts={**view.hosts, "m2": replace(host, facts=replace(host.facts, journal=journal, hosts_block=block))})
    assert any(each.host == "m2" and "/etc/hosts" in each.what for each in drift(view)) is drifted
