"""How the benchmark sums up its runs."""

import runpy

from labkit.manifests import ROOT


def test_times_are_medians_but_no_failed_request_is_hidden(monkeypatch):
    monkeypatch.syspath_prepend(ROOT / "hack/bench")
    summary = runpy.run_path(str(ROOT / "hack/bench/bench.py"))["summary"]
    runs = [{"seconds": 90, "failed_requests": 2}, {"seconds": 10, "failed_requests": 0}, {"seconds": 20, "failed_requests": 0}]
    assert summary(runs) == {"seconds": 20, "failed_requests": 2}
