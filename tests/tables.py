"""Tables of test cases in which each row has a name."""

import pytest

from sealcluster.core.waits import Wait


def table(names, rows):
    """Run a test once for each row. `rows` maps the name of a situation to the values of the parameters in `names`."""
    return pytest.mark.parametrize(names, list(rows.values()), ids=list(rows))


def in_words(value):
    """Return the value with the text of each wait in place of that wait, so that a row can say what people read."""
    if isinstance(value, Wait):
        return value.text
    if isinstance(value, dict):
        return {key: in_words(each) for key, each in value.items()}
    if isinstance(value, tuple):
        return tuple(map(in_words, value))
    return list(map(in_words, value)) if isinstance(value, list) else value
