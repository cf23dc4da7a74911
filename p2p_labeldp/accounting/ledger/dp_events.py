"""Converts dp-accounting's events to releases of this package, and back.

An event's noise multiplier is relative to the contribution of one example to a sum. Here neighbours differ in one
label, so an example is exchanged for another (``REPLACE_ONE`` there) and the sum can change by twice as much.
"""

import math
from typing import Any

from p2p_labeldp.accounting import library
from p2p_labeldp.accounting.ledger.releases import UNIFORM_RR, NoisySteps, PureRelease, Release
from p2p_labeldp.accounting.ledger.sum_of_releases import Counts
from p2p_labeldp.accounting.ranges import check_count
from p2p_labeldp.errors import UnsupportedComposition
from p2p_labeldp.mechanisms.log_odds import factor_of


def releases_of(event: Any, count: int = 1) -> list[NoisySteps | PureRelease]:
    """Returns the releases of a ``DpEvent`` that happened ``count`` times.

    Raises:
        UnsupportedComposition: An event that has no equivalent here.
    """
    library.require()
    import dp_accounting as dp

    times = check_count(count, "count")
    if isinstance(event, dp.NoOpDpEvent):
        return []
    if isinstance(event, dp.SelfComposedDpEvent):
        return releases_of(event.event, times * event.count)
    if isinstance(event, dp.ComposedDpEvent):
        return [release for part in event.events for release in releases_of(part, times)]
    sampling = 1.0
    mechanism = event
    if isinstance(event, dp.PoissonSampledDpEvent):
        sampling = event.sampling_probability
        mechanism = event.event
    if isinstance(mechanism, dp.GaussianDpEvent) and mechanism.noise_multiplier > 0:
        steps = NoisySteps(noise_multiplier=mechanism.noise_multiplier, sampling_probability=sampling, steps=times)
        return [steps]
    if isinstance(event, dp.LaplaceDpEvent) and event.noise_multiplier > 0:
        return [PureRelease(mechanism="laplace", level=2 / event.noise_multiplier, times=times)]
    if isinstance(event, dp.RandomizedResponseDpEvent) and 0 < event.noise_parameter < 1:
        redrawn = event.noise_parameter / event.num_buckets
        level = math.log1p((1 - event.noise_parameter) / redrawn)
        return [PureRelease(mechanism=UNIFORM_RR, level=level, times=times)]
    raise UnsupportedComposition(
        f"{type(event).__name__} can't be composed; the supported events are Gaussian, PoissonSampled of Gaussian, "
        "Laplace, RandomizedResponse, SelfComposed and Composed"
    )


def event_of(releases: Counts) -> Any:
    """Returns one ``DpEvent`` for all releases.

    Raises:
        UnsupportedComposition: dp-accounting has no event for one of them.
    """
    library.require()
    import dp_accounting as dp

    return dp.ComposedDpEvent([_to_dp_event(release, times) for release, times in releases.items()])


def _to_dp_event(release: Release, times: int) -> Any:
    import dp_accounting as dp

    if isinstance(release, NoisySteps):
        noise = dp.GaussianDpEvent(release.noise_multiplier)
        return dp.SelfComposedDpEvent(
            dp.PoissonSampledDpEvent(release.sampling_probability, noise), times * release.steps
        )
    if isinstance(release, PureRelease):
        redrawn = 2 / (1 + factor_of(release.level))
        # Written out, because PLDAccountant of dp-accounting 0.6 counts a self-composed randomized response only once.
        return dp.ComposedDpEvent([dp.RandomizedResponseDpEvent(redrawn, 2)] * (times * release.times))
    raise UnsupportedComposition(f"dp-accounting has no event for: {release.describe()}; use to_pld()")
