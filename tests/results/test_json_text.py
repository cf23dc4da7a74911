"""JSON with infinities."""

import json
import math

import pytest

from p2p_labeldp.results import json_text


def test_infinities_are_written_as_text_at_any_depth():
    written = json_text.dumps({"epsilon": math.inf, "views": [{"low": -math.inf}, (1.5, None)]})
    assert json.loads(written) == {"epsilon": "inf", "views": [{"low": "-inf"}, [1.5, None]]}


def test_a_number_that_was_never_computed_is_refused():
    with pytest.raises(ValueError, match="not JSON compliant"):
        json_text.dumps({"epsilon": math.nan})
