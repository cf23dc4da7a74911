"""Finds the likely cause of a poor model, and estimates what would give a useful one.

More rows or a larger epsilon cost data or privacy, and help only against noise. So two other causes are ruled out
first: that the present run should have been useful, and that one of the user's settings has spoiled it.

The estimate uses the public rows only, so it costs no privacy. The rounds are repeated on them with cross-validation.
In each round the mean of their clipped gradients gets as much Gaussian noise as the reports and the learner would add
with another number of peers or another epsilon. Few public rows make this rough, and rather cautious, because the
simulation cannot learn more than they show.
"""

import math
from collections.abc import Collection

import msgspec
import numpy as np
from scipy.special import expit, softmax
from scipy.stats import binom

from p2p_labeldp.config import Updates
from p2p_labeldp.errors import ConfigurationError
from p2p_labeldp.learning.terms import Floats
from p2p_labeldp.optional.updates import guarantees, table_settings
from p2p_labeldp.optional.updates.accounting.epsilon import PeerLedger, safe_projection
from p2p_labeldp.optional.updates.engines.interface import FederationTerms, standardised
from p2p_labeldp.optional.updates.public_rows import PublicRows
from p2p_labeldp.results.risk_figures import auc
from p2p_labeldp.results.verdict import SMALL_SKILL, USEFUL_AUC
from p2p_labeldp.user_io.remedies import Wording, joined

_FOLDS = 5
_REPEATS = 4
# The simulation is limited, so that it takes seconds.
_MOST_CELLS = 50_000
_MOST_ROUNDS = 200

_MORE_ROWS = (2, 4, 8, 16, 32, 64, 256)
_LARGER_EPSILONS = ((2, 1), (4, 1), (2, 2), (4, 4), (8, 8))  # factors of the central epsilon and of a report's
_TRAINING = ("budget", "learning_rate", "sampling_rate", "max_radius", "projection", "rounds")
"""Keys that can spoil a model, although they make the central epsilon no smaller."""
_EPSILONS = {
    "central_epsilon": "a central epsilon of {:g}",
    "epsilon_direction": "an epsilon of {:g} for the direction of an update",
    "epsilon_magnitude": "an epsilon of {:g} for the magnitude of an update",
}
_KEYS = (*_TRAINING, *_EPSILONS, "sigma")
_DECIDE_THE_NOISE = ("central_epsilon", "sampling_rate", "rounds", "sigma")
_AGAIN = "a further run spends privacy again"
_COMMAND = "The command "


def for_a_useful_model(public: PublicRows, parameters: FederationTerms, chosen: Updates) -> list[str]:
    """Returns sentences on what would make the model useful. The same public rows and settings give the same ones."""
    report_epsilon = chosen.epsilon_direction + chosen.epsilon_magnitude
    if PeerLedger(epsilon=report_epsilon, budget=chosen.budget).spent_up:
        return [
            f"updates.budget={chosen.budget:g} allows no report, so the model is only noise; one report needs a"
            f" budget of {report_epsilon:g}"
        ]
    if parameters.rounds > _MOST_ROUNDS:
        return [f"what would help is estimated only for runs of up to {_MOST_ROUNDS} rounds"]
    trial = _Trial(public, parameters, chosen)
    peers = parameters.population
    basis = f"in a simulation on the {len(public.labels):,} {public.source}"
    goal = f"a mean AUC of {USEFUL_AUC}" if len(parameters.classes) == 2 else "a useful recall"
    if trial.is_useful(peers, chosen):
        return [f"{basis}, the present rows and settings reach {goal}, so {_worse_than_expected(public)}"]

    def blame_settings(keys: Collection[str]) -> list[str]:
        """Names the first of these settings without which the run would be useful, or else all of them."""
        suspects: list[Collection[str]] = [[key] for key in keys]
        if len(keys) > 1:
            suspects.append(keys)
        for harmful in suspects:
            if trial.is_useful(peers, trial.without(harmful)):
                named = _format_settings({key: getattr(chosen, key) for key in harmful})
                return [f"{basis}, the present rows reach {goal} without " + named + f"; {_AGAIN}"]
        return []

    advice = blame_settings(trial.own(_TRAINING))
    if advice:
        return advice
    advice = blame_settings(trial.own(["sigma"]))  # such a run is only noisy, so more rows would help too
    sufficient_sizes = (factor * peers for factor in _MORE_ROWS if trial.is_useful(factor * peers, chosen))
    rows = next(sufficient_sizes, None)
    if rows is None:
        nothing_helps = (
            f"{basis}, not even {_MORE_ROWS[-1]} times as many protected rows reach {goal}: either the columns say"
            " little about the label, or these rows are too few to show it"
        )
        return advice or blame_settings(trial.own(_EPSILONS)) or [nothing_helps]
    more_rows = f"{basis}, about {float(f'{rows:.2g}'):,.0f} protected rows reach {goal} at this epsilon"
    return [more_rows, *(advice or [_with_larger_epsilons(trial, peers, chosen)])]


def _format_settings(values: dict[str, float]) -> Wording:
    named = {key: f"updates.{key}={value:g}" for key, value in values.items()}
    return joined(
        ", ", (Wording(text, plain=_EPSILONS.get(key, text).format(values[key])) for key, text in named.items())
    )


def _worse_than_expected(public: PublicRows) -> str:
    compare = "look TABLE --public-table FILE" if public.source == "public rows" else "look TABLE"
    return (
        "this run did worse than expected. The likely causes are bad luck with the noise, peers that were missing, or"
        f" protected rows whose labels, categories or numbers are coded unlike the {public.source}."
        f" {_COMMAND}`{compare}` shows such rows to the table's owner, and spends no privacy"
    )


def in_python(advice: str) -> str:
    """Returns a sentence of advice for a Python caller. A result keeps only the words for the user of a command."""
    causes, command, _ = advice.partition(_COMMAND)
    if not command:
        return advice
    return f"{causes}The table's owner can compare the two with value_counts() of pandas, which spends no privacy"


def _with_larger_epsilons(trial: _Trial, peers: int, chosen: Updates) -> str:
    for central_factor, report_factor in _LARGER_EPSILONS:
        larger = {"central_epsilon": central_factor * chosen.central_epsilon}
        if report_factor > 1:
            larger |= {
                name: report_factor * getattr(chosen, name) for name in ("epsilon_direction", "epsilon_magnitude")
            }
            if chosen.budget is not None:  # or the peers could afford fewer reports, or none
                larger["budget"] = report_factor * chosen.budget
        try:
            if trial.is_useful(peers, msgspec.structs.replace(chosen, sigma=None, **larger)):
                settings = _format_settings(larger)
                if chosen.sigma is not None:
                    settings += " and no updates.sigma"
                return "with the present rows it takes " + settings + f"; {_AGAIN}"
        except ConfigurationError:  # an epsilon above the mechanism's limit
            break
    return f"with the present rows, even {_LARGER_EPSILONS[-1][0]} times the epsilons are not enough"


class _Trial:
    """Simulates the rounds on the public rows."""

    def __init__(self, public: PublicRows, parameters: FederationTerms, chosen: Updates) -> None:
        self._parameters = parameters
        self._chosen = chosen
        # The settings of a table are chosen for its size, and include a budget. A built-in data set has plain defaults.
        self._is_sized = chosen.budget is not None
        self._rng = np.random.default_rng(0)  # everything here is public

        sample_size = max(200, _MOST_CELLS // len(public.shift))
        sample = self._rng.permutation(len(public.labels))[:sample_size]
        rows = standardised(np.array(public.features)[sample], parameters)
        self._rows = np.column_stack([rows, np.ones(len(rows))])
        self._labels = np.array(public.labels)[sample]

        self._dimension = parameters.built().dimension
        one_hot = np.eye(len(parameters.classes))[self._labels]
        self._targets = one_hot[:, 1:] if len(parameters.classes) == 2 else one_hot
        self._unusual_keys = [key for key in _KEYS if self._is_unusual(key)]

    def _is_unusual(self, key: str) -> bool:
        """Whether the user's value differs from the one that would be chosen, given the other settings."""
        usual = self._usual_settings(set(_KEYS) - {key})
        return bool(getattr(usual, key) != getattr(self._chosen, key))

    def own(self, keys: Collection[str]) -> list[str]:
        """Returns those of the keys whose value is not the one that would be chosen for these rows."""
        return [key for key in keys if key in self._unusual_keys]

    def without(self, keys: Collection[str]) -> Updates:
        """Returns the settings that the run would have had if the user had not given these keys."""
        return self._usual_settings(set(self._unusual_keys) - set(keys))

    def _usual_settings(self, kept: Collection[str]) -> Updates:
        plain = msgspec.structs.replace(
            self._chosen, **{key: getattr(Updates(), key) for key in _KEYS if key not in kept}
        )
        if not self._is_sized:
            return plain
        return table_settings.for_size(plain, rows=self._parameters.population, dimension=self._dimension, given=kept)

    def is_useful(self, peers: int, settings: Updates) -> bool:
        """Returns whether runs with so many peers and these settings give a useful model on average."""
        if np.ptp(self._labels) == 0:
            return False
        has_sized_rate = self._is_sized and "learning_rate" not in self._unusual_keys
        if has_sized_rate and peers != self._parameters.population:
            rate = table_settings.learning_rate(settings, rows=peers, dimension=self._dimension)
            settings = msgspec.structs.replace(settings, learning_rate=rate)
        rounds = self._factors_and_noise(peers, settings)
        scores = [self._cross_validation_scores(rounds, settings) for _ in range(_REPEATS)]
        if self._targets.shape[1] == 1:
            return bool(np.mean([auc(one[:, 0], self._labels == 1) for one in scores]) >= USEFUL_AUC)
        present = np.unique(self._labels)
        recall = np.mean([np.mean(one.argmax(axis=1)[self._labels == k] == k) for one in scores for k in present])
        return bool(recall - 1 / len(present) >= SMALL_SKILL * (1 - 1 / len(present)))

    def _factors_and_noise(self, peers: int, settings: Updates) -> list[tuple[float, float]]:
        """Returns for each round the factor of the gradient in its average, and the noise on one coordinate."""
        parameters = self._parameters
        rate = settings.sampling_rate
        mechanism, planned = guarantees.mechanism_and_rounds(settings, dimension=self._dimension, peers=peers)
        if settings.sigma is not None:  # with more peers, the same epsilon needs less noise
            sigma = settings.sigma * parameters.population / peers
        elif all(getattr(settings, key) == getattr(self._chosen, key) for key in _DECIDE_THE_NOISE):
            sigma = planned.sigma(parameters.sigma * rate * parameters.population / parameters.projection)
        else:  # the tighter accountant takes seconds for each epsilon
            sigma = planned.sigma_for(epsilon=settings.central_epsilon, delta=settings.delta, accountant="rdp")
        # A peer reports only while its earlier reports have left enough of its budget.
        affordable_reports = PeerLedger(epsilon=mechanism.epsilon, budget=settings.budget).affordable
        earlier_rounds = np.arange(settings.rounds)
        shares_with_budget = (
            np.ones(len(earlier_rounds))
            if affordable_reports is None
            else binom.cdf(min(affordable_reports, len(earlier_rounds)) - 1, earlier_rounds, rate)
        )
        shrinkage = min(1.0, planned.projection / safe_projection(mechanism))
        variance = shrinkage**2 * mechanism.second_moment(settings.max_radius) / self._dimension / (rate * peers)
        return [
            (shrinkage * share, math.sqrt(sigma**2 + share * variance))
            for share in np.asarray(shares_with_budget).tolist()
        ]

    def _cross_validation_scores(self, rounds: list[tuple[float, float]], settings: Updates) -> Floats:
        """Returns the scores of each row, from a model that was trained on the other folds."""
        folds = self._rng.permutation(len(self._rows)) % _FOLDS
        scores = np.zeros_like(self._targets)
        for fold in range(_FOLDS):
            # Each row of the table is a column here, because NumPy sums over a few long rows several times as fast.
            rows = np.ascontiguousarray(self._rows[folds != fold].T)
            targets = np.ascontiguousarray(self._targets[folds != fold].T)
            weights = np.zeros((len(rows), len(targets)))
            lengths = np.linalg.norm(rows, axis=0) / settings.max_radius
            for factor, noise in rounds:
                residuals = _probabilities(weights.T @ rows) - targets
                residuals /= np.maximum(1.0, np.sqrt(np.einsum("ij,ij->j", residuals, residuals)) * lengths)
                gradient = rows @ residuals.T / max(1, rows.shape[1])
                weights -= settings.learning_rate * (
                    factor * gradient + noise * self._rng.standard_normal(weights.shape)
                )
            if len(targets) == 1:
                weights[-1] = 0.0  # the intercept changes no rank within a fold, but would between folds
            scores[folds == fold] = self._rows[folds == fold] @ weights
        return np.asarray(scores)


def _probabilities(logits: Floats) -> Floats:
    """Returns the probabilities for logits with one row for each class, or with a single row for two classes."""
    probabilities: Floats = expit(logits) if len(logits) == 1 else softmax(logits, axis=0)
    return probabilities
