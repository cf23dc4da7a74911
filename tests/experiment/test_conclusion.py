"""A result is built in one place, which must give each of its fields a value."""

import pytest

from p2p_labeldp import load, run
from p2p_labeldp.experiment import conclusion
from p2p_labeldp.results.result import Result


@pytest.mark.slow
def test_no_field_of_the_result_is_left_to_its_default(monkeypatch):
    """The defaults are for reading older files. In a new result, one would hide that a figure was forgotten."""
    given = []
    monkeypatch.setattr(conclusion, "Result", lambda **fields: given.extend(fields) or Result(**fields))
    run(load("iris"), engine="population", seed=0)
    assert sorted(given) == sorted(Result.__struct_fields__)
