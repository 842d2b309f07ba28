"""Tables of test cases in which each row has a name."""

import pytest


def table(names, rows):
    """Run a test once for each row. `rows` maps the name of a situation to the values of the parameters in `names`."""
    return pytest.mark.parametrize(names, list(rows.values()), ids=list(rows))
