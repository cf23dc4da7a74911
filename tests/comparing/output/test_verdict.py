"""The verdict on a comparison praises no model that a constant equals, and recommends only what ``run`` can train."""

import pytest
from support.inputs.comparisons import comparison_of

from p2p_labeldp.comparing.output import verdict


@pytest.mark.parametrize(
    ("constant", "beginning"),
    [(0.6, "Highest accuracy"), (0.69, "Even the best private model hardly beats"), (0.7, "No private model beats")],
)
def test_the_verdict_begins_by_saying_that_no_private_model_clearly_beats_a_constant(constant, beginning):
    assert verdict.in_full(comparison_of(resampling=0.7, majority=constant)).startswith(beginning)


def test_the_recommendation_is_the_best_proved_mechanism_of_run():
    comparison = comparison_of(none=0.99, dp_sgd=0.9, own=0.9, masked_counts=0.8, resampling=0.7)
    assert verdict.recommended(comparison).key == "masked_counts"
