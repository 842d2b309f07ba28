"""How the benchmark sums up its runs."""

import runpy

from labkit.manifests import ROOT


def test_times_are_medians_but_no_failed_request_is_hidden(monkeypatch):
    monkeypatch.syspath_prepend(ROOT / "hack/bench")
    summary = runpy.run_path(str(ROOT / "hack/bench/bench.py"))["summary"]
    runs = [{"seconds": 90, "failed_requests": 2}, {"seconds": 10, "failed_requests": 0}, {"seconds": 20, "failed_requests": 0}]
    assert summary(runs) == {"seconds": 20, "failed_requests": 2}


def test_a_ratio_divides_the_products_figure_by_the_rivals(monkeypatch):
    monkeypatch.syspath_prepend(ROOT / "hack/bench")
    compared = runpy.run_path(str(ROOT / "hack/bench/bench.py"))["compared"]
    found = compared({"release": {"seconds": 100, "all_cpu_s": 200}, "product": {"seconds": 75, "all_cpu_s": 100}})
    assert (found["seconds"], found["release_seconds"], found["release_ratio"], found["release_cpu_ratio"]) == (75, 100, 0.75, 0.5)
    assert "baseline_ratio" not in found
