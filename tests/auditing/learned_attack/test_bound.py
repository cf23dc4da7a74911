"""The learned attack finds leaks wherever they are hidden, and its bound is sound.

Seeds are fixed. Each least bound is above what another member or other labels of the others could give, which shows
that the search has found the right place. ``benchmarks/learned_attack.py`` has the bounds for further seeds.
"""

import math

import numpy as np
import pytest
from scipy.stats import binom
from support import depth
from support.bugs import leaky_variants as variants

from p2p_labeldp.accounting import cluster
from p2p_labeldp.auditing.learned_attack.bound import learned_bound
from p2p_labeldp.auditing.learned_attack.data_sets import DataSetPair
from p2p_labeldp.errors import ConfigurationError

SIZE = 14
ODD = f"member {variants.odd_member(SIZE)} has label"
LOCAL = math.log(9)


def attacked(mechanism, size=SIZE, seed=0, **more):
    given = {"trials": 20_000, "delta": max(size, 2) ** -2, **more}
    bound, attack = learned_bound(mechanism, cluster_size=size, rng=np.random.default_rng(seed), **given)
    return bound.epsilon_lower, attack


@pytest.mark.slow
@pytest.mark.parametrize(
    ("variant", "least", "words"),
    [
        (variants.OneFlipsLess, 2.7, ODD),
        (variants.OneIsCopied, 1.9, ODD),
        (variants.OneIsQuiet, 2.7, ODD),
        (variants.OneIsFavouredAndShuffled, 1.2, ODD),
        (variants.OneClassOfOneMember, 3.0, f"{ODD} 2 or 3"),
        (variants.LeaksForAPattern, 6, ODD),
        (variants.LeaksAmongOnes, 6, f"{ODD} 0 or 1, and all others have label 1"),
        (variants.LeaksAtOneCount, 6, ""),
        (variants.HidesInAParity, 1.9, ODD),
    ],
)
def test_the_most_exposed_member_and_the_worst_labels_are_found(variant, least, words):
    epsilon, attack = attacked(variant())
    assert epsilon > least
    assert attack.startswith(words)


@pytest.mark.slow
def test_the_own_statistic_finds_what_the_search_alone_misses():
    assert attacked(variants.HidesInAPartialParity(), 40)[0] < 0.1
    epsilon, attack = attacked(variants.NamesItsParity(), 40)
    assert epsilon > 1.9
    assert attack.endswith("the mechanism's own statistic")


class ManyUselessStatistics:
    """Its reports ignore the labels, so epsilon is 0. Of its 20 statistics, some look telling by chance."""

    classes = 2

    def sample(self, labels, rng):
        return rng.integers(0, 2, size=labels.shape)

    def statistic(self, reports):
        return reports @ np.random.default_rng(0).normal(size=(reports.shape[1], 20))


class ResponseOfThreeClasses(variants.Response):
    classes = 3


@pytest.mark.slow
def test_the_bound_exceeds_a_known_epsilon_no_more_often_than_its_confidence_allows():
    """A sound bound fails this with probability at most 10^-3.

    The confidence is low, so that a few audits can show a fault. On randomized response the bound is nearly tight.
    """
    known = [
        (variants.Response(), 1, 0.0, LOCAL),
        (variants.Response(), 6, 0.0, LOCAL),
        (ResponseOfThreeClasses(), 3, 0.0, math.log(18)),
        (variants.Resampling(), 4, 1 / 16, cluster.epsilon(cluster_size=4, flip_probability=0.1, delta=1 / 16)),
        (ManyUselessStatistics(), 8, 0.0, 0.0),
    ]
    audits = depth.choose(usual=25, full=200)
    excesses = []
    for seed in range(audits):
        mechanism, size, delta, epsilon = known[seed % len(known)]
        excesses.append(attacked(mechanism, size, seed, trials=4_000, delta=delta, confidence=0.9)[0] - epsilon)
    above = sum(excess > 0 for excess in excesses)
    print(f"{above} of {audits} bounds are above epsilon; the median is {-np.median(excesses):.3f} below it")
    assert above <= binom.isf(1e-3, audits, 0.1)
    assert np.median(excesses) > -0.2  # a bound of 0 would be sound too


@pytest.mark.medium
def test_the_bound_allows_for_delta():
    """A sound bound fails this with probability at most 10^-6."""

    class SeldomTells:
        """Reports 0, but in one round of ten the true labels. So epsilon is 0 at delta 0.1, and infinite below it."""

        classes = 2

        def sample(self, labels, rng):
            return labels * (rng.random((len(labels), 1)) < 0.1)

    asked = {"size": 2, "trials": 4000, "confidence": 1 - 1e-6}
    assert attacked(SeldomTells(), delta=0.1, **asked)[0] == 0
    assert attacked(SeldomTells(), delta=0.0, **asked)[0] > 1.5


def test_no_round_of_the_search_is_counted():
    class ChangesForTheCount:
        """Shows the labels during the search, and nothing in the last call."""

        classes = 2
        is_counting = False

        def sample(self, labels, rng):
            return 0 * labels if self.is_counting else labels

    mechanism = ChangesForTheCount()

    def notice(text):
        mechanism.is_counting = text.startswith("attacking")

    assert attacked(mechanism, 2, trials=200)[0] > 2
    assert attacked(mechanism, 2, trials=200, progress=notice)[0] == 0


@pytest.mark.slow
def test_the_labels_of_one_member_in_a_call_fit_into_a_message_of_a_node():
    sizes = []

    class Watched(variants.Response):
        def sample(self, labels, rng):
            sizes.append(labels[:, 0].nbytes)
            return super().sample(labels, rng)

    attacked(Watched(), 1, trials=140_000)
    assert max(sizes) < 2**20


@pytest.mark.medium
def test_the_same_seed_repeats_an_attack_and_another_does_not():
    first, again, other = (attacked(variants.Shuffled(), 4, seed, trials=1000) for seed in (1, 1, 2))
    assert first == again != other


@pytest.mark.medium
@pytest.mark.parametrize(
    ("statistic", "problem"),
    [
        (3, "it must be a method"),
        (lambda self, reports: reports.sum(), "a number or a row of numbers is needed for each"),
        (lambda self, reports: reports.astype(str), "a number or a row of numbers is needed for each"),
        (lambda self, reports: np.full(len(reports), np.nan), "nan returned"),
        (lambda self, reports: reports[:, 0] - reports.mean(), "depends on other rounds"),
    ],
)
def test_an_unusable_statistic_is_refused(statistic, problem):
    with pytest.raises(ConfigurationError, match=f"mechanism.statistic: .*{problem}"):
        attacked(type("Own", (variants.Response,), {"statistic": statistic})(), 3, trials=100)


@pytest.mark.medium
def test_an_infinite_statistic_is_accepted():
    own = type("Own", (variants.Response,), {"statistic": lambda self, reports: np.where(reports, np.inf, -np.inf)})
    assert attacked(own(), 2, trials=2000)[0] > 1.3


@pytest.mark.parametrize(
    ("row", "words"),
    [
        ([0, 0, 0], "and all others have label 0"),
        ([2, 0, 1, 1], "member 0 has label 2, and the rest have label 1"),
        ([1, 0, 0, 1, 0, 0], "members 0, 3 have label 1, and the rest have label 0"),
        ([0] * 10 + [1] * 7, "7 others have label 1, and the rest have label 0"),
    ],
)
def test_data_sets_are_described_by_the_numbers_of_their_members(row, words):
    assert str(DataSetPair.of(1, (1, 0), np.array(row))) == f"member 1 has label 0 or 1, {words}"
