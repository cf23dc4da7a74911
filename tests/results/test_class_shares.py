"""The interval of a class's share covers the true share, also in a small cluster and at the ends of the range."""

import numpy as np
import pytest
from scipy.stats import binom

from p2p_labeldp.results.class_shares import ShareSurvey


def distribution_of_count(survey, holders):
    """Returns P(Y = y) for each y, by summing over the number of flipped labels."""
    flip, members = survey.flip_probability, survey.members
    kept = binom.pmf(range(holders + 1), holders, 1 - flip)
    gained = binom.pmf(range(members - holders + 1), members - holders, flip / (survey.num_classes - 1))
    counts = np.arange(survey.reports + 1)[:, None]
    return binom.pmf(counts, survey.reports, np.arange(members + 1) / members) @ np.convolve(kept, gained)


@pytest.mark.parametrize(
    ("members", "reports", "flip", "classes"),
    [
        (8, 8, 0.1, 2),
        (12, 12, 0.07, 2),
        (12, 9, 0.3, 5),
        (8, 8, 0.0, 2),
        (8, 8, 0.5, 2),
        pytest.param(100, 100, 0.027, 2, marks=pytest.mark.slow),
    ],
)
def test_the_exact_coverage_is_at_least_95_percent_for_every_true_share(members, reports, flip, classes):
    survey = ShareSurvey(members=members, reports=reports, flip_probability=flip, num_classes=classes)
    lower, upper = np.array([survey.interval(count) for count in range(reports + 1)]).T
    assert (upper > lower).all()
    for holders in range(members + 1):
        covers = (lower <= holders / members) & (holders / members <= upper)
        assert distribution_of_count(survey, holders) @ covers >= 0.95


def test_the_estimate_undoes_the_flips():
    survey = ShareSurvey(members=100, reports=100, flip_probability=0.2, num_classes=3)
    assert [survey.estimate(count) for count in (5, 10, 45, 90)] == pytest.approx([0, 0, 0.5, 1])


@pytest.mark.parametrize("members", [100, 10_000, pytest.param(1_000_000, marks=pytest.mark.slow)])
def test_the_margin_of_a_large_cluster_is_that_of_the_normal_approximation(members):
    survey = ShareSurvey(members=members, reports=members, flip_probability=0.1, num_classes=2)
    assert survey.margin() == pytest.approx(1.96 * np.sqrt((0.25 + 0.09) / members) / 0.8, rel=0.08)
