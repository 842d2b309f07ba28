"""Parsing SealCluster's records on a host, including the damage that a crash can cause."""

import pytest
from hypothesis import given
from hypothesis import strategies as st

from sealcluster.core.facts import JobFacts, JournalEntry, Owner
from sealcluster.host import host_records

D1, D2 = "1" * 64, "2" * 64


def journal_line(state="done", step="rootfs", digest=D1, attempt=1, rc="0", time=100):
    return f"j1 {time} {state} {step} {digest} {attempt} {rc} ."


def read(journal=(), jobs=()):
    return host_records.journal_and_jobs(list(journal), list(jobs))


def test_a_line_of_the_journal_is_parsed():
    entry = host_records.journal_entry(journal_line())
    assert entry == JournalEntry("rootfs", D1, 1, "done", 0, 100.0)


def test_a_started_entry_has_no_exit_code():
    assert host_records.journal_entry(journal_line("started", rc="-")).rc is None


@given(st.integers(0, len(journal_line()) - 1))
def test_a_truncated_line_is_ignored(length):
    assert host_records.journal_entry(journal_line()[:length]) is None


@given(st.text())
def test_any_line_can_be_parsed(line):
    host_records.journal_entry(line)


def test_a_running_job_is_listed():
    journal, jobs = read([journal_line("started", rc="-")], [f"running rootfs {D1} 1"])
    assert jobs == {"rootfs": JobFacts("rootfs", D1, 1, "running")}
    assert journal["rootfs"].state == "started"


def test_a_job_with_a_final_journal_entry_is_not_listed():
    assert read([journal_line()], [f"interrupted rootfs {D1} 1"])[1] == {}


def test_a_result_replaces_a_missing_final_journal_entry():
    journal, jobs = read([journal_line("started", rc="-")], [f"ended rootfs {D1} 1 3 0.50"])
    assert (journal["rootfs"].state, journal["rootfs"].rc) == ("failed", 3)
    assert jobs == {}


def test_an_old_result_does_not_hide_a_new_attempt():
    journal, _ = read([journal_line("started", attempt=2, rc="-")], [f"ended rootfs {D1} 1 0 0.50"])
    assert (journal["rootfs"].state, journal["rootfs"].attempt) == ("started", 2)


def test_entries_keep_journal_order_whatever_their_timestamps():
    journal, _ = read([journal_line(time=50), journal_line(step="check", time=900), journal_line(time=20), "torn"])
    assert list(journal) == ["check", "rootfs"]


def test_the_newest_attempt_is_listed():
    _, jobs = read([], [f"interrupted rootfs {D1} 1", f"running rootfs {D2} 2", f"interrupted rootfs {D1} 1"])
    assert jobs["rootfs"].attempt == 2


def test_an_interrupted_attempt_is_listed_until_a_later_one_starts():
    cut = f"interrupted rootfs {D1} 1"
    assert read([journal_line("started", rc="-")], [cut])[1]["rootfs"].state == "interrupted"
    for state, rc in (("started", "-"), ("done", "0"), ("failed", "1")):
        assert read([journal_line(state, attempt=2, rc=rc)], [cut])[1] == {}
    assert read([journal_line(attempt=2)], [f"running rootfs {D1} 1"])[1]["rootfs"].attempt == 1


def test_broken_job_lines_are_skipped():
    assert read([], ["", "running", f"running rootfs {D1} x"]) == ({}, {})


@pytest.mark.parametrize(("content", "expected"), [("", None), ("c1 m1\n", Owner("c1", "m1")), ("c1", Owner("c1", "")), ("\n", None)])
def test_the_owner_file_is_parsed(content, expected):
    assert host_records.owner(content) == expected


@pytest.mark.parametrize(("content", "expected"), [("", 0), ("c1 7\n", 7), ("c1\n", 0), ("c1 x\n", 0)])
def test_the_fencing_number_is_parsed(content, expected):
    assert host_records.fence(content) == expected


BLOCK = "# BEGIN sealcluster\n10.0.0.1 sealos.hub\n# END sealcluster\n"


@pytest.mark.parametrize(
    ("content", "expected"),
    [
        ("127.0.0.1 localhost\n", None),
        (f"127.0.0.1 localhost\n{BLOCK}", "10.0.0.1 sealos.hub\n"),
        (f"{BLOCK}10.0.0.9 other\n", "10.0.0.1 sealos.hub\n"),
        ("# BEGIN sealcluster\n10.0.0.1 sealos.hub\n", None),
        ("# BEGIN sealcluster\n# END sealcluster\n", ""),
    ],
)
def test_our_block_is_found_in_the_hosts_file(content, expected):
    assert host_records.hosts_block(content) == expected


def test_the_flags_of_the_kubelet():
    assert host_records.kubelet_flags('KUBELET_KUBEADM_ARGS="--max-pods=5 --node-ip=10.0.0.1"\n') == "--max-pods=5 --node-ip=10.0.0.1"
    assert host_records.kubelet_flags("") == ""
