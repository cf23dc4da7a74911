"""Estimates how many rows, or which epsilon, would give a useful model.

The estimate uses the public rows only, so it costs no privacy. The rounds are repeated on them with cross-validation.
In each round the mean of their clipped gradients gets as much Gaussian noise as the reports and the learner would add
with another number of peers or another epsilon. Few public rows make this rough, and rather cautious, because the
simulation cannot learn more than they show.
"""

from __future__ import annotations

import math

import msgspec
import numpy as np
from scipy.special import expit, softmax

from p2p_labeldp.config import Updates
from p2p_labeldp.errors import ConfigurationError
from p2p_labeldp.learning.terms import Floats
from p2p_labeldp.results.risk_figures import auc
from p2p_labeldp.results.verdict import SMALL_SKILL, USEFUL_AUC
from p2p_labeldp.updates import table_settings
from p2p_labeldp.updates.accounting.epsilon import Rounds, safe_projection
from p2p_labeldp.updates.engines.interface import FederationTerms, standardised
from p2p_labeldp.updates.mechanisms.separated import Separated
from p2p_labeldp.updates.public_rows import PublicRows

_FOLDS, _REPEATS = 5, 4
_MOST_CELLS, _MOST_ROUNDS = 50_000, 200  # of the simulation, so that it takes seconds
_MORE_ROWS = (2, 4, 8, 16, 32, 64, 256)
_LARGER_EPSILONS = ((2, 1), (4, 1), (2, 2), (4, 4), (8, 8))  # factors of the central epsilon and of a report's


def for_a_useful_model(public: PublicRows, parameters: FederationTerms, chosen: Updates) -> list[str]:
    """Returns sentences on what would make the model useful. The same public rows and settings give the same ones."""
    if parameters.rounds > _MOST_ROUNDS:
        return [f"what would help is estimated only for runs of up to {_MOST_ROUNDS} rounds"]
    trial = _Trial(public, parameters, chosen)
    basis = f"in a simulation on the {len(public.labels):,} {public.source}"
    goal = f"a mean AUC of {USEFUL_AUC}" if len(parameters.classes) == 2 else "a useful recall"
    enough = (
        factor * parameters.population
        for factor in _MORE_ROWS
        if trial.is_useful(factor * parameters.population, chosen)
    )
    if (rows := next(enough, None)) is None:
        return [
            f"{basis}, not even {_MORE_ROWS[-1]} times as many protected rows reach {goal}: either the columns say"
            " little about the label, or these rows are too few to show it"
        ]
    advice = [f"{basis}, about {float(f'{rows:.2g}'):,.0f} protected rows reach {goal} at this epsilon"]
    for central, report in _LARGER_EPSILONS:
        larger = {"central_epsilon": central * chosen.central_epsilon}
        if report > 1:
            larger |= {name: report * getattr(chosen, name) for name in ("epsilon_direction", "epsilon_magnitude")}
        try:
            if trial.is_useful(parameters.population, msgspec.structs.replace(chosen, **larger)):
                settings = ", ".join(f"updates.{name}={value:g}" for name, value in larger.items())
                return [*advice, f"with the present rows it takes {settings}; a further run spends privacy again"]
        except ConfigurationError:  # an epsilon above the mechanism's limit
            break
    return [*advice, f"with the present rows, even {_LARGER_EPSILONS[-1][0]} times the epsilons are not enough"]


class _Trial:
    """Simulates the rounds on the public rows."""

    def __init__(self, public: PublicRows, parameters: FederationTerms, chosen: Updates) -> None:
        self._rng = np.random.default_rng(0)  # everything here is public
        sample = self._rng.permutation(len(public.labels))[: max(200, _MOST_CELLS // len(public.shift))]
        rows = standardised(np.array(public.features)[sample], parameters)
        self._rows, self._labels = np.column_stack([rows, np.ones(len(rows))]), np.array(public.labels)[sample]
        self._parameters, self._chosen, self._dimension = parameters, chosen, parameters.built().dimension
        self._targets = np.eye(len(parameters.classes))[self._labels][:, int(len(parameters.classes) == 2) :]

    def is_useful(self, peers: int, settings: Updates) -> bool:
        """Returns whether runs with so many peers and these settings give a useful model on average."""
        noise = self._noise(peers, settings)
        rate = table_settings.learning_rate(settings, rows=peers, dimension=self._dimension)
        if np.ptp(self._labels) == 0:
            return False
        scores = [self._cross_validated(noise, rate) for _ in range(_REPEATS)]
        if self._targets.shape[1] == 1:
            return bool(np.mean([auc(one[:, 0], self._labels == 1) for one in scores]) >= USEFUL_AUC)
        present = np.unique(self._labels)
        recall = np.mean([np.mean(one.argmax(axis=1)[self._labels == k] == k) for one in scores for k in present])
        return bool(recall - 1 / len(present) >= SMALL_SKILL * (1 - 1 / len(present)))

    def _noise(self, peers: int, settings: Updates) -> float:
        """Returns the standard deviation of all noise on one coordinate of a round's average."""
        parameters = self._parameters
        mechanism = Separated.calibrated(
            dimension=self._dimension,
            epsilon_direction=settings.epsilon_direction,
            epsilon_magnitude=settings.epsilon_magnitude,
            max_radius=parameters.max_radius,
            magnitude=parameters.magnitude,
        )
        rate, projection = parameters.sampling_rate, safe_projection(mechanism)
        planned = Rounds(population=peers, sampling_rate=rate, rounds=parameters.rounds, projection=projection)
        if settings.central_epsilon == self._chosen.central_epsilon:
            sigma = planned.sigma(parameters.sigma * rate * parameters.population / parameters.projection)
        else:  # the tighter accountant takes seconds for each epsilon
            sigma = planned.sigma_for(epsilon=settings.central_epsilon, delta=settings.delta, accountant="rdp")
        return math.sqrt(sigma**2 + mechanism.second_moment(parameters.max_radius) / self._dimension / (rate * peers))

    def _cross_validated(self, noise: float, rate: float) -> Floats:
        """Returns the scores of each row, from a model that was trained on the other folds."""
        folds, scores = self._rng.permutation(len(self._rows)) % _FOLDS, np.zeros_like(self._targets)
        for fold in range(_FOLDS):
            rows, targets = self._rows[folds != fold], self._targets[folds != fold]
            weights, lengths = np.zeros((rows.shape[1], targets.shape[1])), np.linalg.norm(rows, axis=1)
            for _ in range(self._parameters.rounds):
                logits = rows @ weights
                residuals = (expit(logits) if targets.shape[1] == 1 else softmax(logits, axis=1)) - targets
                excess = np.maximum(1.0, np.linalg.norm(residuals, axis=1) * lengths / self._parameters.max_radius)
                gradient = rows.T @ (residuals / excess[:, None]) / max(1, len(rows))
                weights -= rate * (gradient + noise * self._rng.standard_normal(weights.shape))
            if targets.shape[1] == 1:
                weights[-1] = 0.0  # the intercept changes no rank within a fold, but would between folds
            scores[folds == fold] = self._rows[folds == fold] @ weights
        return np.asarray(scores)
