"""One trial of a comparison: every mechanism on the same held-out rows, at one or several epsilons.

The rows, the clusters and the model without privacy do not depend on epsilon, so a trial computes them only once. The
scores at each epsilon are still those of a trial that has only this epsilon.
"""

import dataclasses
import math
from collections.abc import Callable, Sequence
from functools import partial
from typing import Any, NamedTuple

import numpy as np

from p2p_labeldp import experiment, randomness
from p2p_labeldp.comparing.computing import flip_likelihood, methods
from p2p_labeldp.config import Config, Learner
from p2p_labeldp.config.origins import with_value
from p2p_labeldp.config.sections import LearnerMethod
from p2p_labeldp.data import user_tables
from p2p_labeldp.data.datasets.split import Split, constant_accuracy, require_held_out
from p2p_labeldp.data.user_tables import UserTable
from p2p_labeldp.errors import ConfigurationError
from p2p_labeldp.experiment import PreparedRun, config_checks, logged_notes, run_round, shared_work, training
from p2p_labeldp.learning import convergence, erm
from p2p_labeldp.learning.dp_sgd import DPSGD
from p2p_labeldp.learning.terms import Floats
from p2p_labeldp.mechanisms import kinds, no_privacy, uniform_rr
from p2p_labeldp.mechanisms.kinds import Kind
from p2p_labeldp.randomness import Stream
from p2p_labeldp.results import mechanism_guarantees, risk_figures, round_guarantees
from p2p_labeldp.results.result import ClusterResult, NoisyReports
from p2p_labeldp.user_io.remedies import plainly

_TRAINER = 1
"""Index of DP-SGD's generator in the curator's random stream, so that it shares no values with other mechanisms."""


class TrialScores(NamedTuple):
    """Result of one mechanism in one trial, with the guarantee of the worst cluster. The default is no privacy."""

    accuracy: float
    auc: float | None
    epsilon: float = math.inf
    delta: float = 0.0
    local_epsilon: float = math.inf
    method: str | None = None
    converged: bool = True


class TrialData(NamedTuple):
    """The data of a comparison, from which each trial draws its own held-out rows."""

    seed: int | None
    table: UserTable | None
    directory: str | None

    def of_trial(self, number: int) -> dict[str, Any]:
        """Returns the keywords of ``experiment.prepare`` and ``experiment.split_of`` for one trial."""
        seed = None if self.seed is None else self.seed + number
        public_seed = experiment.PUBLIC_SEED + number if seed is None else seed
        return {"seed": seed, "public_seed": public_seed, "table": self.table, "data_directory": self.directory}


class Trial(NamedTuple):
    """Results of one trial: for each mechanism's key a score, or the reason why it could not run.

    ``alternatives`` has a mechanism's scores with the further methods of ``_other_methods``. ``strong_flipping`` has
    those of randomized response with each fit of ``flip_likelihood``.
    """

    scores: dict[str, TrialScores]
    alternatives: dict[str, list[TrialScores]]
    strong_flipping: list[TrialScores]
    refusals: dict[str, str]
    sizes: list[int]
    trained_on: int
    held_out: int
    classes: tuple[str, ...]
    is_built_in: bool


def run(
    data: TrialData, configs: Sequence[Config], own: Sequence[Kind], on_epsilon: Callable[[], None] | None, number: int
) -> list[Trial]:
    """Runs one trial of all mechanisms except DP-SGD, whose delta depends on the clusters of all trials.

    The ``configs`` differ only in epsilon and in their clusters. ``on_epsilon`` is called after each of them.
    """
    results = []
    with shared_work.sharing():
        for config in configs:
            trial = experiment.prepare(_of_resampling(config), engine="population", **data.of_trial(number))
            require_held_out(trial.split, by="a comparison")
            if trial.division_note:
                logged_notes.log(plainly(trial.division_note))
            results.append(_score_mechanisms(trial, own, _score_baselines(trial), config.learner))
            if on_epsilon is not None:
                on_epsilon()
    return results


def _of_resampling(config: Config) -> Config:
    """With the method ``corrected``, a mechanism that has no such loss gets the ordinary one, as in the paper."""
    is_as_in_paper = config.learner.method == "corrected" and config.learner.model == erm.CORRECTED
    return with_value(config, "learner.method", "plain") if is_as_in_paper else config


def _score_baselines(trial: PreparedRun) -> dict[str, TrialScores]:
    """Scores the model that is trained on the true labels, and the best constant."""
    split = trial.split
    with convergence.watched() as fits:
        non_private = training.non_private_scores(trial, _score_model)
    constant_auc = 0.5 if training.has_auc(split) else None
    return {
        no_privacy.KIND.key: non_private._replace(converged=fits.converged),
        methods.MAJORITY.key: TrialScores(constant_accuracy(split.test_labels), constant_auc),
    }


def _score_mechanisms(
    trial: PreparedRun, own: Sequence[Kind], baselines: dict[str, TrialScores], given: Learner
) -> Trial:
    split = trial.split
    classes = len(split.label_space)
    sizes = trial.sizes.tolist()
    result = run_round.play(trial, run_round.NoProgress())
    guarantees = round_guarantees.of_clusters(result.rosters, trial.config, classes)
    scores = {kinds.RESAMPLING: _score(trial, partial(training.fit, trial, result.noisy), guarantees), **baselines}
    refusals = {}
    alternatives: dict[str, list[TrialScores]] = {}
    strong_flipping = []
    remaining_kinds = [kind for kind in (*own, *kinds.table().values()) if kind.key not in scores]
    for kind in remaining_kinds:
        try:
            mechanism = mechanism_guarantees.created(
                kind, trial.config.mechanism, num_classes=classes, peers=sum(sizes)
            )
            released = dataclasses.replace(trial, kind=kind, mechanism=mechanism)
            if given.method == "corrected":
                released = training.with_method(released, training.method_of_paper(given, mechanism))
            config_checks.check_method(trial.config, classes, mechanism)
            with convergence.watched() as in_round:  # masked feature sums fit a model there
                noisy = run_round.play(released, run_round.NoProgress()).noisy
        except ConfigurationError as exc:
            # Not every mechanism can give risks, and feature sums have limits that the other mechanisms lack.
            if kind.create is not None and exc.field != "learner.method":
                raise
            refusals[kind.key] = str(exc)
            continue
        guarantees = mechanism_guarantees.guarantees(kind, mechanism, sizes)[0]
        score = _score(trial, partial(training.fit, released, noisy), guarantees)
        scores[kind.key] = score._replace(converged=score.converged and in_round.converged)
        alternatives[kind.key] = []
        for method in _other_methods(trial, kind):
            score = _score(trial, partial(training.fit, training.with_method(released, method), noisy), guarantees)
            alternatives[kind.key].append(score._replace(converged=score.converged and in_round.converged))
        if kind.key == uniform_rr.KIND.key:
            strong_flipping = _score_strong_flipping(released, noisy)
    trained_on = len(split.train_labels)
    held_out = len(split.test_labels)
    names = split.label_space.classes
    is_built_in = split.name != user_tables.NAME
    return Trial(scores, alternatives, strong_flipping, refusals, sizes, trained_on, held_out, names, is_built_in)


def _other_methods(trial: PreparedRun, kind: Kind) -> list[LearnerMethod]:
    """Returns the methods that a mechanism gets besides its default, where only resampling has ``risk`` by default."""
    is_default = trial.config.learner.method is None
    if not (is_default and len(trial.split.label_space) > 2 and training.has_risks(trial)):
        return []
    return ["means", "risk"] if kind.key == uniform_rr.KIND.key else ["means"]


def _score_strong_flipping(flipping: PreparedRun, noisy: NoisyReports) -> list[TrialScores]:
    """Scores the fits of ``flip_likelihood``; none if the user has asked for another model or a simpler method."""
    learner = flipping.config.learner
    if learner.model != erm.CORRECTED or learner.method not in (None, "risk"):
        return []
    assert isinstance(flipping.mechanism, uniform_rr.UniformRR)
    split = flipping.split
    fits = flip_likelihood.probabilities(noisy.features, noisy.labels, flipping.mechanism, split.test_features)
    return [_score_outputs(probabilities, split) for probabilities in fits]


def run_dp_sgd(
    data: TrialData, config: Config, trainers: Sequence[tuple[DPSGD, float]], number: int
) -> list[TrialScores]:
    """Runs one trial of DP-SGD for each trainer, which is given with its delta.

    The data are read again, because those of all trials may not fit into memory.
    """
    options = data.of_trial(number)
    split = experiment.split_of(config, **options)
    scores = []
    for trainer, delta in trainers:
        logits = methods.logits(trainer, split, _trainer_rng(options["seed"]))
        epsilon = methods.trainers_epsilon(trainer, delta)
        scores.append(_score_outputs(logits, split)._replace(epsilon=epsilon, delta=delta))
    return scores


def _score_outputs(outputs: Floats, split: Split) -> TrialScores:
    """Scores the logits or probabilities of the held-out rows, shape (m, K)."""
    accuracy = float(np.mean(outputs.argmax(axis=1) == split.test_labels))
    if not training.has_auc(split):
        return TrialScores(accuracy, None)
    return TrialScores(accuracy, risk_figures.auc(outputs[:, 1] - outputs[:, 0], split.test_labels == 1))


def _score(prepared: PreparedRun, fit: Callable[[], Any], guarantees: Sequence[ClusterResult] = ()) -> TrialScores:
    with convergence.watched() as fits:
        model = fit()
    if model is None:
        raise ConfigurationError(
            f"{prepared.config.policy.minimum_size} given; in one trial, no cluster has so many members; choose a "
            "smaller minimum",
            field="policy.minimum_size",
        )
    return _score_model(prepared.split, model)._replace(converged=fits.converged, **worst_guarantee(guarantees))


def _score_model(split: Split, model: Any) -> TrialScores:
    accuracy = erm.accuracy(model, split.test_features, split.test_labels)
    return TrialScores(accuracy, training.held_out_auc(split, model), method=training.identify_method(model))


def worst_guarantee(guarantees: Sequence[ClusterResult | TrialScores]) -> dict[str, Any]:
    """Returns the largest ``epsilon``, ``delta`` and ``local_epsilon``; nothing if there are no guarantees."""
    names = ("epsilon", "delta", "local_epsilon") if guarantees else ()
    return {name: max(getattr(guarantee, name) for guarantee in guarantees) for name in names}


def _trainer_rng(seed: int | None) -> np.random.Generator:
    if seed is None:
        return np.random.default_rng(randomness.curator(None).getrandbits(256))
    rng: np.random.Generator = randomness.numpy_generator(seed, Stream.CURATOR, _TRAINER)
    return rng
