"""Training rounds for the simulations of neural networks, with many clients that have a few images each.

A curve is one training run. Each of N clients has its own m images and takes part in a round with probability q. Its
update is a gradient, clipped to norm r_max and made private by PrivUnit2 and ScalarDP. The updates are added up
(``lib.report_sum``; the mode is a column of the table), divided by the expected number of clients q N,
and N(0, sigma^2 I) is added. The model changes against the result with the learning rate eta = min(eta_0, c / nu). Here
nu^2 = d sigma^2 + E|Z|^2/(q N) bounds the second moment of all noise, and depends only on public numbers. eta_0 and c
were chosen by hand in short runs, which no guarantee covers.

Curves:

    "not private"   sums of clipped gradients, sigma = 0
    "reduced"       the central noise is as long as that of the reports: d sigma^2 = rho^2 / (q N)
    "honest"        the sigma that the paper's central target needs; the figures call it the full noise
    "many clients"  the same, with more clients per round than are simulated (see ``Plan.simulated``)

Sums of reports are drawn by their moments. One more curve draws every report, with the reduced sigma at the largest
eps1, up to the first measurement.

``central_epsilon`` is the guarantee of the added sigma, at the target's delta. All curves have the same initial model,
the same clients in each round and the same random numbers.
"""

import math
import os
import time
from collections.abc import Iterator
from dataclasses import dataclass
from typing import Any, Protocol

import numpy as np
import numpy.typing as npt

from lib.report_sum import Mode, ReportSum
from p2p_labeldp import randomness
from p2p_labeldp.optional.updates.accounting.epsilon import PlannedRounds, safe_projection
from p2p_labeldp.optional.updates.mechanisms.noisy_average import NoisyAverage
from p2p_labeldp.optional.updates.mechanisms.separated import Separated
from p2p_labeldp.optional.updates.models.regression import Labels, Vector
from p2p_labeldp.randomness import Replay

SEED = 0
EPSILONS = (50.0, 100.0, 250.0, 500.0)
"""Values of eps1."""
MAGNITUDE_EPSILON = 10.0
NOT_PRIVATE, REDUCED, HONEST = "not private", "reduced", "honest"
MANY_CLIENTS = "many clients"
NOISE_NAMES = {HONEST: "full noise", REDUCED: "reduced noise"}
"""Names in the figures."""
MODES = (
    "mode moments: the sum of a cohort's reports as one Gaussian with their first two moments; exact: every report"
    " drawn; clipped: no privacy"
)
"""Header line of a table with a column for a curve's mode."""


class Trained(Protocol):
    """Model that the rounds train: a ``Network`` or a part of one."""

    @property
    def dimension(self) -> int: ...

    def initial(self, seed: int) -> Vector: ...

    def gradients(
        self, parameters: Vector, features: npt.NDArray[np.float32], labels: Labels, *, block: int
    ) -> Iterator[npt.NDArray[np.float32]]: ...

    def predict(self, parameters: Vector, features: npt.NDArray[np.float32]) -> npt.NDArray[np.int64]: ...


@dataclass(frozen=True, slots=True, kw_only=True, eq=False)
class Data:
    """Rows of the clients and held-out rows. They are images, unless a simulation uses other data.

    Args:
        clients: Shape (N, m, inputs).
        labels: Shape (N, m).
        test: Shape (t, inputs).
        test_labels: Shape (t,).
        verified: Whether the files have the published content.
    """

    clients: npt.NDArray[Any]
    labels: Labels
    test: npt.NDArray[Any]
    test_labels: Labels
    verified: bool


@dataclass(frozen=True, slots=True, kw_only=True)
class Plan:
    """Settings that all curves of a simulation share.

    Args:
        network: Model to train.
        rounds: Number of rounds, T.
        target: Central (eps, delta).
        population: N.
        cohort: q N.
        images: m, per client.
        radius: r_max.
        rate: eta_0.
        noise_length: c.
        every: Rounds between measurements.
        block: Number of clients whose gradients are computed at a time.
        between: Input values for pixels of 0 and 255. They do not depend on the images.
        levels: Values of eps1 with the reduced sigma.
        honest: Values of eps1 with the sigma for the target.
        simulated: Expected number of clients per round whose reports are computed, if q N of them would take too long.
            Their mean stands in for that of all q N reports, and is noisier than it. sigma is still that for q N.
        seed: Seed of the initial model, of the clients in each round and of all noise.
    """

    network: Trained
    rounds: int
    target: tuple[float, float]
    population: int
    cohort: float
    images: int
    radius: float
    rate: float
    noise_length: float
    every: int = 10
    block: int = 3
    between: tuple[float, float] = (0.0, 1.0)
    levels: tuple[float, ...] = EPSILONS
    honest: tuple[float, ...] = EPSILONS
    simulated: float | None = None
    seed: int = SEED

    @property
    def sampling_rate(self) -> float:
        """Probability that a client takes part in a round, q."""
        return self.cohort / self.population

    def seen(self, rows: npt.NDArray[Any]) -> npt.NDArray[np.float32]:
        """Returns the rows as the model gets them, in the same shape. Bytes are scaled as pixels; other types stay
        unchanged."""
        if rows.dtype != np.uint8:
            return np.asarray(rows, dtype=np.float32)
        low, high = (np.float32(bound) for bound in self.between)
        return rows / np.float32(255) * (high - low) + low

    def mechanism(self, epsilon: float) -> Separated:
        """Returns the clients' mechanism for a given eps1."""
        return Separated.calibrated(
            dimension=self.network.dimension,
            epsilon_direction=epsilon,
            epsilon_magnitude=MAGNITUDE_EPSILON,
            max_radius=self.radius,
        )


@dataclass(frozen=True, slots=True, kw_only=True)
class Curve:
    """One training run.

    Args:
        noise: NOT_PRIVATE, REDUCED, HONEST or MANY_CLIENTS.
        epsilon: eps1, or infinity without privacy.
        mode: How reports are added up.
        rounds: Number of rounds.
    """

    noise: str
    epsilon: float
    mode: Mode
    rounds: int

    @property
    def name(self) -> str:
        """Name for messages and files."""
        return f"{self.noise} {self.epsilon:g} {self.mode}".replace(" ", "-")


@dataclass(frozen=True, slots=True, kw_only=True, eq=False)
class CurveState:
    """State of a curve, and its guarantee.

    Args:
        round: Number of finished rounds.
        parameters: Parameters of the model, shape (d,).
        sigma: Noise that the learner adds.
        honest_sigma: Noise that the target needs.
        central_epsilon: Guarantee of sigma at the target's delta.
        rate: eta.
        reports: Number of reports so far.
        refused: Number of updates that were not finite.
        cpu_seconds: CPU time so far, including measurements.
    """

    round: int
    parameters: Vector
    sigma: float
    honest_sigma: float
    central_epsilon: float
    rate: float
    reports: int
    refused: int
    cpu_seconds: float


def run_curve(plan: Plan, curve: Curve, data: Data) -> Iterator[CurveState]:
    """Runs a curve and yields its state at each measurement: before the first round, every ``plan.every`` rounds, and
    after the last."""
    private = curve.noise != NOT_PRIVATE
    network, delta = plan.network, plan.target[1]
    mechanism = plan.mechanism(curve.epsilon if private else max(EPSILONS))
    projection = safe_projection(mechanism)
    rounds = PlannedRounds(
        population=plan.population, sampling_rate=plan.sampling_rate, rounds=plan.rounds, projection=projection
    )
    honest = rounds.sigma_for(epsilon=plan.target[0], delta=delta) if private else 0.0
    reduced = projection / math.sqrt(plan.cohort * network.dimension) if private else 0.0
    sigma = reduced if curve.noise == REDUCED else honest
    guaranteed = rounds.guarantee(sigma=sigma, delta=delta).epsilon if private else math.inf
    second = mechanism.second_moment(plan.radius) if private else 0.0
    length = math.sqrt(network.dimension * sigma**2 + second / plan.cohort)
    rate = min(plan.rate, plan.noise_length / length) if private else plan.rate
    adding = ReportSum(mechanism=mechanism, projection=projection, mode=curve.mode)
    average = NoisyAverage(dimension=network.dimension, projection=projection, expected_cohort=plan.cohort, sigma=sigma)
    parameters, reports, refused, choices = network.initial(plan.seed), 0, 0, Replay(plan.seed, 0)
    simulated = plan.simulated or plan.cohort
    began = time.process_time()
    for number in range(curve.rounds + 1):
        if number % plan.every == 0 or number == curve.rounds:
            yield CurveState(
                round=number,
                parameters=parameters,
                sigma=sigma,
                honest_sigma=honest,
                central_epsilon=guaranteed,
                rate=rate,
                reports=reports,
                refused=refused,
                cpu_seconds=round(time.process_time() - began, 1),
            )
        if number == curve.rounds:
            return
        words = randomness.bulk_sampling_words(plan.seed, 0, plan.population, number)
        cohort = np.flatnonzero(words < np.uint64(int(simulated / plan.population * 2**64)))
        images = plan.seen(data.clients[cohort])
        updates = network.gradients(parameters, images, data.labels[cohort], block=plan.block)
        summed = adding.of(updates, choices.update_generator(round_id=b"", number=number))
        released = summed.total / simulated
        if sigma > 0.0:  # a round without reports releases only noise
            released += average.release([], choices.noise_generator(round_id=b"", number=number, reports=b""))
        parameters = parameters - rate * released
        reports, refused = reports + summed.reports, refused + summed.refused


def one_thread() -> None:
    """Limits XLA to one thread, so that CPU times are comparable. XLA reads this when JAX is first imported."""
    os.environ.setdefault("XLA_FLAGS", "--xla_cpu_multi_thread_eigen=false")
