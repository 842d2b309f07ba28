"""A cluster depends on its spec, and not on the edits that led there."""

import pytest

import sampling
from simulator import paths, spec_edits
from simulator.paths import Scenario
from simulator.spec_edits import Change


def test_a_removed_config_takes_its_file_away_or_brings_that_of_the_image_back():
    secret = Change("configs[]", spec_edits.VALUES["configs[]"][0])
    assert paths.differences(Scenario(a=[Change("configs[].path", "cri/registry"), secret])) == []


@pytest.mark.thorough
def test_another_load_balancer_leaves_no_file_of_the_former_one():
    assert paths.differences(Scenario(a=[Change("endpoint.loadBalancer", "haproxy")])) == []


@pytest.mark.thorough
@pytest.mark.parametrize("seed", sampling.rotating(range(1, 6)))
def test_random_edits_end_like_a_new_cluster(seed):
    assert paths.differences(paths.draw(seed)) == []


@pytest.mark.thorough
def test_a_difference_without_an_exception_is_noticed(monkeypatch):
    monkeypatch.setattr(paths, "EXCEPTIONS", ())
    found = paths.differences(Scenario(b=[Change("certificates.validity", "1y")]))
    assert any(text.startswith("B after A: m1/file/etc/kubernetes/pki/apiserver.crt") for text in found)
