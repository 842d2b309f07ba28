"""Runs of the engine: how long a command waits, and for what."""

import pytest

from sealcluster.cli import session
from sealcluster.core.errors import TransientError


class Stuck:
    """An engine in which something else runs out of time."""

    def __init__(self, *_args, **_more):
        pass

    async def run(self, _until):
        raise TimeoutError("a disk that does not answer")


class Request:
    name = "demo"


@pytest.mark.parametrize("within", [None, 3600.0])
async def test_a_timeout_in_the_engine_is_not_taken_for_that_of_the_command(monkeypatch, within):
    monkeypatch.setattr(session, "Engine", Stuck)
    with pytest.raises(TimeoutError, match="a disk that does not answer") as caught:
        await session.converge(Request(), None, lambda _report: None, within)
    assert not isinstance(caught.value, TransientError)


def test_lost_hosts_are_added_to_those_in_the_manifest(cli):
    from sealcluster.api import parse

    document = {"metadata": {"name": "x", "annotations": {"sealcluster.io/acknowledge-lost": "a=1"}}, "spec": {}}
    document["spec"] = {
        "images": [{"name": "k", "ref": "k"}],
        "hosts": [{"name": "a", "address": "10.0.0.1", "roles": ["control-plane"]}],
    }
    desired = session.desired_of(parse(document), {"b": "2"})
    assert desired.annotations["sealcluster.io/acknowledge-lost"] == "a=1,b=2"
