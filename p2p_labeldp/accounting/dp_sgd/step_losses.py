"""The privacy loss distribution of one step of DP-SGD, for dp-accounting to compose.

It is the distribution of that library's ``from_gaussian_mechanism``. The library inverts the privacy loss for one point
of the grid at a time, and passes the masses through a dictionary, which takes most of the time of a search for the
noise. So these two formulas are written here for arrays. Their operations have the library's order, because the last
digits decide which noise a search ends with.
"""

from __future__ import annotations

import math
from typing import TYPE_CHECKING, Literal

import numpy as np

from p2p_labeldp.accounting import library
from p2p_labeldp.accounting.dp_sgd.gaussian import Reals
from p2p_labeldp.mechanisms.log_odds import MAX_EXPONENT

if TYPE_CHECKING:
    from dp_accounting.pld.pld_pmf import DensePLDPmf
    from dp_accounting.pld.privacy_loss_mechanism import GaussianPrivacyLoss

type Change = Literal["ADD", "REMOVE", "REPLACE"]
"""What happens to the example in which two data sets differ, by dp-accounting's name."""


def loss_range(noise: float, sampling: float, change: Change) -> tuple[float, float]:
    """Returns the smallest and the largest loss on the grid. A larger one has a probability below e^-50."""
    bounds = _mechanism(noise, sampling, change).connect_dots_bounds()
    return float(bounds.epsilon_lower), float(bounds.epsilon_upper)


def on_grid(noise: float, sampling: float, change: Change, interval: float) -> DensePLDPmf:
    """Returns the distribution on the multiples of ``interval`` whose delta is exact at each of them.

    Between two of them it is too large, so the distribution dominates the step (Doroshenko et al., "Connect the dots",
    2022, algorithm 1).
    """
    mechanism = _mechanism(noise, sampling, change)
    from dp_accounting.pld.pld_pmf import DensePLDPmf

    lowest, highest = loss_range(noise, sampling, change)
    first = math.floor(lowest / interval)
    epsilons = np.arange(first, max(first + 1, math.ceil(highest / interval)) + 1) * interval
    outputs = _outputs_with_loss(epsilons, noise, sampling, change)
    deltas = mechanism.mu_upper_cdf(outputs) - np.exp(epsilons + mechanism.mu_lower_log_cdf(outputs))
    deltas = np.where(outputs == np.inf, -np.expm1(np.minimum(epsilons, 0.0)), deltas)
    deltas = np.minimum.accumulate(np.clip(deltas, 0.0, 1.0))

    gap = min(interval, MAX_EXPONENT)  # a wider one gives the same masses, but would overflow
    changes = np.diff(deltas)
    masses = np.concatenate(
        (
            [1 - deltas[0] + changes[0] / math.expm1(gap)],
            (changes[1:] - changes[:-1] * math.exp(gap)) / math.expm1(gap),
            [changes[-1] / math.expm1(-gap)],
        )
    )
    return DensePLDPmf(interval, first, np.maximum(0.0, masses), deltas[-1], pessimistic_estimate=True)


def _mechanism(noise: float, sampling: float, change: Change) -> GaussianPrivacyLoss:
    library.require()
    from dp_accounting.pld.privacy_loss_mechanism import AdjacencyType, GaussianPrivacyLoss

    return GaussianPrivacyLoss(noise, sampling_prob=sampling, adjacency_type=AdjacencyType[change])


def _outputs_with_loss(losses: Reals, noise: float, sampling: float, change: Change) -> Reals:
    """Returns the output of the mechanism at which it has each privacy loss. Smaller outputs have larger losses."""
    if change == "REMOVE":
        return -0.5 - _without_sampling(losses, sampling) * noise**2
    if change == "ADD":
        return 1 + (-0.5 + _without_sampling(-losses, sampling) * noise**2)
    if sampling == 1:
        return -losses * noise**2 / 2
    # With a = e^(1 / (2 z^2)) (1 - q) / q, the output is -z^2 (asinh(a sinh(loss / 2)) + loss / 2).
    log_a = 0.5 * (1 / noise) ** 2 + math.log1p(-sampling) - math.log(sampling)
    with np.errstate(divide="ignore"):  # at the loss 0
        log_product = log_a + (np.abs(losses) / 2 + np.log1p(-np.exp(-np.abs(losses))) - math.log(2))
    asinh = np.logaddexp(0.5 * np.logaddexp(0, 2 * log_product), log_product)
    outputs: Reals = noise**2 * (-np.sign(losses) * asinh - losses / 2)
    return outputs


def _without_sampling(losses: Reals, sampling: float) -> Reals:
    """Returns the l for which log(1 - q + q e^l) is each loss; minus infinity for a loss that is too small for that."""
    if sampling == 1:
        return losses
    scaled = losses + np.log(1 / sampling)
    with np.errstate(divide="ignore"):
        plain = scaled + np.log1p(-np.exp(np.minimum(np.log(1 / sampling - 1) - scaled, 0.0)))
        at_zero = np.log(1 / sampling + (1 - 1 / sampling))  # 0, as the library rounds it
    return np.where(losses == 0, at_zero, plain)
