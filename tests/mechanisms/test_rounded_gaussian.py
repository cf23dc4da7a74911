"""The sampler's probabilities are those of a Gaussian rounded down: by calculation, and by counting draws."""

from fractions import Fraction
from itertools import accumulate

import mpmath
import numpy as np
import pytest
from scipy import stats

from p2p_labeldp.mechanisms.rounded_gaussian import RoundedGaussian, standard

SMALL = RoundedGaussian(scale_bits=5)
SIGNIFICANT = 1e-6
"""Failure probability of each statistical test, for the fixed seed."""


def words_of(seed):
    rng = np.random.default_rng(seed)
    return lambda count: rng.integers(0, 2**64 - 1, size=count, dtype=np.uint64, endpoint=True)


def assert_exact(sampler, positions):
    """Checks the probabilities of the positions without sampling.

    Every layer has the same area, so each x has the right probability if three things hold. The layers that are wide
    enough for x must together reach above f(x). A layer may be accepted without a height only if all of it lies below
    f(x). And doubles must err by much less than the distance at which exact arithmetic takes over. Heights are
    integers, in units of 2^-200.
    """
    unit = 2**200
    widths = sampler.widths.tolist()
    layers = [int(sampler.area * unit / width) for width in widths]
    floors = list(accumulate(layers, initial=0))
    assert widths == sorted(widths, reverse=True)
    for x in map(int, positions):
        density = int(Fraction(sampler.exact_density(x)) * unit)
        reaching = int((sampler.widths > x).sum())
        assert floors[reaching] >= density
        assert all(floors[layer + 1] <= density for layer in np.flatnonzero(x < sampler.sure))
        in_doubles = (sampler.density(x) - sampler.floors) * sampler.widths / float(sampler.area)
        exact = [(density - floor) / height for floor, height in zip(floors, layers, strict=False)]
        np.testing.assert_allclose(in_doubles[:reaching], exact[:reaching], rtol=1e-11, atol=1e-11)


@pytest.mark.medium
def test_every_probability_of_the_small_sampler_is_exact():
    assert_exact(SMALL, range(SMALL.reach))


@pytest.mark.slow
def test_probabilities_are_exact_at_layer_edges_and_random_positions():
    sampler = standard()
    edges = [sampler.widths.astype(np.int64) + shift for shift in (-2, -1, 0, 1)]
    edges += [sampler.sure.astype(np.int64) + shift for shift in (-1, 0)]
    inside = np.random.default_rng(0).integers(0, sampler.reach, 100)
    positions = np.unique(np.concatenate([np.arange(20), inside, *edges]))
    assert_exact(sampler, positions[(positions >= 0) & (positions < sampler.reach)])


@pytest.mark.medium
def test_draws_follow_the_rounded_gaussian():
    drawn = SMALL.draw(4_000_000, words_of(1))
    cuts = np.arange(-110, 111, 4)
    expected = np.diff(np.concatenate(([0.0], stats.norm.cdf(cuts / SMALL.scale), [1.0])))
    observed = np.bincount(np.searchsorted(cuts, drawn, side="right"), minlength=len(expected))
    assert stats.chisquare(observed, expected * drawn.size).pvalue > SIGNIFICANT
    assert stats.binomtest(int((drawn & 1).sum()), drawn.size).pvalue > SIGNIFICANT


def test_the_last_bits_of_the_standard_sampler_are_uniform():
    drawn = standard().draw(1_000_000, words_of(2))
    assert stats.chisquare(np.bincount(drawn & 255, minlength=256)).pvalue > SIGNIFICANT
    assert stats.kstest(drawn[:100_000] / standard().scale, stats.norm.cdf).pvalue > SIGNIFICANT


@pytest.mark.parametrize("x", [1, 3_176_600, 17_000_000, 60_189_670, 100_000_000])
def test_heights_next_to_the_density_are_compared_exactly(x):
    """The reference is the error function at 60 digits, which shares no code with the sampler's series."""
    sampler = standard()
    layer = int((sampler.widths > x).sum()) - 1
    with mpmath.workdps(60):
        root = mpmath.sqrt(2) * sampler.scale
        tail = [mpmath.erfc(mpmath.mpf(edge) / root) for edge in (x, x + 1)]
        density = mpmath.sqrt(mpmath.pi / 2) * sampler.scale * (tail[0] - tail[1])
        floor, area = (mpmath.mpf(v.numerator) / v.denominator for v in (sampler.exact_floor(layer), sampler.area))
        height = (density - floor) * int(sampler.widths[layer]) / area * mpmath.mpf(2) ** 64
        whole = int(height)
        following = int((height - whole) * 2**64)
    assert sampler.is_below(x, layer, whole - 1, words_of(0))
    assert not sampler.is_below(x, layer, whole + 1, words_of(0))
    for next_word, below in ((following - 2**48, True), (following + 2**48, False)):
        assert sampler.is_below(x, layer, whole, lambda _, word=next_word: np.array([word], dtype=np.uint64)) is below


def test_the_same_words_give_the_same_noise():
    first, again, other = (standard().draw(5000, words_of(seed)) for seed in (3, 3, 4))
    assert (first == again).all()
    assert (first != other).any()


def test_a_single_value_is_drawn_among_many():
    asked = []

    def words(count):
        asked.append(count)
        return words_of(5)(count)

    assert standard().draw(1, words).shape == (1,)
    assert asked[0] >= 1000
