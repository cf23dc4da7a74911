"""Each condition on the description of a study is checked."""

import pytest
from support.rounds.five_sites import write_description

from p2p_labeldp.errors import ConfigurationError
from p2p_labeldp.optional.sites import invitation


@pytest.mark.parametrize(
    ("key", "value", "reason"),
    [
        ("learner", '{ address = "ftp://learner.example:1", id = "a.id", run_by = "A" }', "https://HOST:PORT"),
        ("learner", '{ address = "http://learner.example:1", id = "a.id", run_by = "A " }', "outer spaces"),
        ("title", '" Heart"', "outer spaces"),
        ("classes", '["no", "No"]', "given twice"),
        ("clusters", "{ minimum_size = 6 }", "at most 5 rows"),
        ("clusters", "{ count = 2 }", "name a table of public features"),
        ("features", "{ age = { range = [5, 5] } }", "must be increasing"),
        ("features", "{ age = { range = [0, inf] } }", "must be increasing"),
        ("features", "{ age = { range = [0, 120], missing = -1 } }", "include the value of `missing`"),
        ("features", "{ age = { range = [0, 120], missing = 121 } }", "include the value of `missing`"),
    ],
)
def test_an_impossible_value_is_refused(key, value, reason):
    description = write_description(**{key: value})
    with pytest.raises(ConfigurationError, match=reason):
        invitation.study_in(description.read_text())
