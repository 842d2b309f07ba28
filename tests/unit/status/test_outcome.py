"""What a command says about a request that the status of a Ready cluster does not list."""

import pytest

from sealcluster.core.requests import REQUESTS
from sealcluster.status.outcome import undone_request


@pytest.mark.parametrize("annotation", REQUESTS)
def test_an_operator_that_knows_no_such_request_is_named_as_a_cause(annotation):
    assert "the operator is older than this command" in undone_request(None, {annotation: "now"})
