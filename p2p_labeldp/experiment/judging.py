"""Tests the model of a round on the held-out rows, and gives their labels the round's epsilon.

The labels are counted once, in ``results.held_out_counts``. The accuracy, the verdict and its advice follow from these
counts and from public data. Held-out rows have no peer, so nobody pays both for the round and for this test.
"""

import math
from collections.abc import Mapping, Sequence
from functools import partial
from typing import Any, NamedTuple

import msgspec
import numpy as np

from p2p_labeldp.config import Mechanism, unused_keys
from p2p_labeldp.config.uses import Use
from p2p_labeldp.data.user_tables.findings import advice_to_keep
from p2p_labeldp.experiment import single_cluster, training
from p2p_labeldp.experiment.preparation import PreparedRun
from p2p_labeldp.mechanisms import kinds
from p2p_labeldp.mechanisms.masked_feature_sums import MaskedFeatureSums
from p2p_labeldp.mechanisms.no_privacy import NoPrivacy
from p2p_labeldp.mechanisms.uniform_rr import UniformRR
from p2p_labeldp.results import adversaries, held_out_counts
from p2p_labeldp.results.held_out_counts import HeldOutCounts
from p2p_labeldp.results.leading_score import Score
from p2p_labeldp.results.result import Accuracy, NoisyReports, ViewResult
from p2p_labeldp.results.verdict import Verdict, other_mechanisms, with_advice_on_numbers, with_given_groups

TOO_FEW_ROWS = "at this epsilon, the held-out rows are too few for the noise that protects their labels"


class Judgement(NamedTuple):
    """All that a result says about the held-out labels."""

    accuracy: Accuracy
    verdict: Verdict | None


def untested(prepared: PreparedRun, reason: str = "") -> Judgement:
    """Returns the judgement that reads no label. The ``reason`` is stated if rows are held out."""
    rows = len(prepared.split.test_features)
    accuracy = Accuracy(private=None, non_private=None, majority=None, held_out=rows, untested=reason if rows else "")
    return Judgement(accuracy, None)


def epsilon_for(views: Sequence[ViewResult], *, seed: int | None) -> float:
    """Returns the epsilon of the held-out labels: the one that the result states against the learner.

    That is the one against whoever reads the saved files. It is infinite with a seed, which leaves nothing private.
    """
    if seed is not None:
        return math.inf
    return next((view.epsilon for view in adversaries.at_one_delta(views) if view.view == adversaries.LEARNER), 0.0)


def judge(
    prepared: PreparedRun,
    model: Any,
    noisy: NoisyReports,
    flips: Mapping[int, float],
    *,
    epsilon: float,
    is_deployed: bool,
) -> Judgement:
    """Tests a model. Each call draws new noise, so a round may publish the outcome of only one.

    A deployed learner gives a verdict only where the AUC decides.
    """
    split = prepared.split
    rows = len(split.test_features)
    if model is None:
        return untested(prepared)
    if math.isinf(epsilon) and prepared.kind.claim and prepared.local_round.seed is None:
        epsilon = prepared.config.mechanism.target_epsilon or 1.0  # a variant that states none does not see these rows
    if not held_out_counts.can_test(rows, classes=len(split.label_space), epsilon=epsilon):
        return untested(prepared, TOO_FEW_ROWS)
    counts = training.count_held_out(prepared, model, epsilon)
    verdict = _explained_verdict(prepared, model, noisy, counts, flips, is_deployed=is_deployed)
    accuracy = Accuracy(private=verdict.accuracy, non_private=None, majority=None, held_out=rows)
    if not counts.is_exact:
        accuracy = msgspec.structs.replace(accuracy, epsilon=epsilon, interval=verdict.interval)
    has_verdict = not is_deployed or training.leading_score_of(prepared) is Score.AUC
    return Judgement(accuracy, verdict if has_verdict else None)


def _explained_verdict(
    prepared: PreparedRun,
    model: Any,
    noisy: NoisyReports,
    counts: HeldOutCounts,
    flips: Mapping[int, float],
    *,
    is_deployed: bool,
) -> Verdict:
    """Returns the verdict, with the causes and remedies that follow from the settings of the round."""
    alternatives = [] if is_deployed else other_mechanisms(prepared.kind.key, partial(_keys_refused_with, prepared))
    flip = max(flips.values(), default=0.0)
    verdict = training.verdict_from(prepared, model, counts, flip=flip, alternatives=alternatives)
    ignores_clusters = isinstance(prepared.mechanism, UniformRR | NoPrivacy | MaskedFeatureSums)
    if prepared.kind.key == kinds.RESAMPLING and (len(np.unique(noisy.clusters)) == 1 or prepared.has_one_centre):
        verdict = single_cluster.explain_verdict(verdict, prepared)
    elif prepared.split.train_groups is not None and not ignores_clusters:
        verdict = with_given_groups(verdict)
    verdict = with_advice_on_numbers(verdict)
    if verdict.advice and prepared.columns_to_keep:
        return verdict.advising([*advice_to_keep(prepared.columns_to_keep), *verdict.advice])
    return verdict


def _keys_refused_with(prepared: PreparedRun, kind: kinds.Kind) -> list[str]:
    """Returns the settings of a run that would be refused if it were repeated with another mechanism."""
    engine = prepared.engine if kind.by_peers else "population"
    default = Mechanism(kind=kind.key, target_epsilon=1.0)
    config = msgspec.structs.replace(prepared.config, mechanism=default)
    return unused_keys.refused_keys(config, Use("run", engine=engine))
