"""The model of an experiment, and how well it does on the held-out rows.

``learner.method`` chooses among four ways to train: ``plain`` is in ``learning.erm``, ``means`` in
``learning.cluster_means``, ``risk`` in ``learning.risk_model``, and ``corrected`` in ``learning.corrected_loss``. All
read only the mechanism's output, so the choice costs no privacy.
"""

import math
from collections.abc import Callable, Sequence
from dataclasses import replace
from typing import Any

import numpy as np
import numpy.typing as npt

from p2p_labeldp.config import Learner
from p2p_labeldp.config.origins import with_value
from p2p_labeldp.config.sections import LearnerMethod
from p2p_labeldp.data import user_tables
from p2p_labeldp.data.datasets.split import Split, constant_accuracy
from p2p_labeldp.data.labels import LabelSpace
from p2p_labeldp.experiment import config_checks, shared_work
from p2p_labeldp.experiment.configured_data import PUBLIC_SEED
from p2p_labeldp.experiment.preparation import PreparedRun
from p2p_labeldp.learning import cluster_means, convergence, erm, penalty
from p2p_labeldp.learning.calibration import Calibration
from p2p_labeldp.learning.class_calibration import FlippedReports
from p2p_labeldp.learning.label_sums import Integers, LabelSums
from p2p_labeldp.learning.scaling import within_reach
from p2p_labeldp.learning.terms import Floats
from p2p_labeldp.mechanisms.interface import LabelMechanism
from p2p_labeldp.mechanisms.masked_counts import MaskedCounts
from p2p_labeldp.mechanisms.masked_feature_sums import MaskedFeatureSums
from p2p_labeldp.mechanisms.no_privacy import NoPrivacy
from p2p_labeldp.mechanisms.uniform_rr import UniformRR
from p2p_labeldp.results import held_out_counts
from p2p_labeldp.results.held_out_counts import HeldOutCounts
from p2p_labeldp.results.leading_score import Score, leading_score
from p2p_labeldp.results.result import Accuracy, LearnerResult, NoisyReports
from p2p_labeldp.results.risk_figures import RiskFigures, auc, figures_of
from p2p_labeldp.results.verdict import Verdict, verdict_of


def method_of_paper(learner: Learner, mechanism: object) -> LearnerMethod:
    """Returns how the paper trains: with the mechanism's corrected loss if there is one, or else the ordinary loss."""
    return "corrected" if learner.model == erm.CORRECTED and config_checks.has_corrected_loss(mechanism) else "plain"


def method_for_table(learner: Learner, classes: int, mechanism: object = None) -> LearnerMethod:
    """Returns the method for a user's table: the configured one, or else the one that suits its classes and model."""
    if learner.method is not None:
        return learner.method
    is_linear_on_resampled = mechanism is None and learner.model == erm.CORRECTED
    return "risk" if classes == 2 or is_linear_on_resampled else method_of_paper(learner, mechanism)


def choose_method(prepared: PreparedRun) -> LearnerMethod:
    """Returns the method of a run. By default, built-in data sets are trained as in the paper."""
    learner = prepared.config.learner
    split = prepared.split
    if split.name != user_tables.NAME:
        return learner.method or method_of_paper(learner, prepared.mechanism)
    return method_for_table(learner, len(split.label_space), prepared.mechanism)


def with_method(prepared: PreparedRun, method: LearnerMethod) -> PreparedRun:
    """Returns the same run with another method."""
    return replace(prepared, config=with_value(prepared.config, "learner.method", method))


def has_risks(prepared: PreparedRun) -> bool:
    """Returns whether the learner uses the method ``risk``, provided that it knows the mechanism's noise."""
    return choose_method(prepared) == "risk"


def fit(prepared: PreparedRun, noisy: NoisyReports) -> Any:
    """Returns a model fitted to the reports; None if there are none."""
    model = fit_reports(
        noisy,
        prepared.config.learner.model,
        label_space=prepared.split.label_space,
        mechanism=prepared.mechanism,
        method=choose_method(prepared),
        seed=prepared.public_seed,
    )
    if model is not None and prepared.config.learner.method == "risk" and identify_method(model) != "risk":
        # The reports come from a user's function, which ``prepare`` has not seen.
        raise config_checks.risk_method_error()
    return model


def fit_study(learner: Learner, label_space: LabelSpace, noisy: NoisyReports) -> Any:
    """Like ``fit``, for a study. Its sites have tables, but its learner has prepared no run."""
    method = method_for_table(learner, len(label_space))
    return fit_reports(noisy, learner.model, label_space=label_space, method=method)


def identify_method(model: Any) -> str:
    """Returns the method with which ``fit_reports`` has trained a model."""
    if cluster_means.is_fitted_to_means(model):
        return "means"
    if hasattr(model, "corrected_"):
        return "corrected"
    return "risk" if hasattr(model, "calibration_") else "plain"


def describe_training(
    model: Any, model_name: str, noisy: NoisyReports, mechanism: object = None, *, converged: bool
) -> LearnerResult | None:
    """Says how ``fit_reports`` has trained ``model`` with these arguments; None without a model."""
    if model is None:
        return None
    method = identify_method(model)
    logistic = model_name == erm.CORRECTED
    summed = noisy.counts is not None or isinstance(mechanism, MaskedFeatureSums)
    if method == "means" and summed:
        fitted_to = "the noisy sums with the mean features of each cluster"
    elif summed:
        to_sums = logistic and (method == "risk" or noisy.targets is not None)
        fitted_to = "the noisy sums" if to_sums else "labels that are derived from the noisy sums"
    elif method == "means" or (logistic and method == "risk" and noisy.flips is not None):
        fitted_to = "each report with the mean features of its cluster"
    elif method == "corrected":
        fitted_to = "each report with the mechanism's corrected loss"
    else:
        fitted_to = "each report as it is"
    return LearnerResult(method=method, model=model_name, fitted_to=fitted_to, converged=converged)


def report_convergence(learner: LearnerResult | None) -> None:
    """Warns a Python caller, at most once, if a fit of a finished run did not converge."""
    if learner is not None and not learner.converged:
        convergence.report()
    elif learner is not None and learner.baseline_converged is False:
        convergence.report(convergence.BASELINE_NOT_CONVERGED)


def fit_reports(
    noisy: NoisyReports,
    model_name: str,
    *,
    label_space: LabelSpace,
    mechanism: object = None,
    method: LearnerMethod = "risk",
    seed: int = PUBLIC_SEED,
) -> Any:
    """Returns a model fitted to a mechanism's output; None if there are no reports. Every learner calls this function.

    Args:
        noisy: The output.
        model_name: A key of ``erm.MODELS``.
        label_space: The classes.
        mechanism: The mechanism; None for resampling.
        method: How to train. ``risk`` falls back to the paper's method if the mechanism's noise is not known here.
        seed: Public seed of the training.
    """
    if not len(noisy.labels):
        return None
    if method == "means":
        shares = None if noisy.counts is None else noisy.targets
        return erm.fit_means(
            model_name, noisy.features, noisy.labels, noisy.clusters, label_space=label_space, seed=seed, shares=shares
        )
    classes = len(label_space)
    if method == "risk" and classes == 2 and (sums := _label_sums(noisy, mechanism)) is not None:
        from p2p_labeldp.learning import risk_model

        return risk_model.fit(model_name, noisy.features, noisy.labels, sums, label_space=label_space, seed=seed)
    noise = _label_noise(noisy, mechanism, classes)
    if method == "risk" and classes > 2 and (flipped := _clusters_and_flips(noisy, mechanism)) is not None:
        from p2p_labeldp.learning import risk_model

        clusters, flips = flipped
        reports = FlippedReports.of(clusters, noisy.labels, flips, classes)
        return risk_model.fit_classes(
            model_name, noisy.features, reports, label_space=label_space, seed=seed, noise=noise
        )
    if noisy.targets is not None and model_name == erm.CORRECTED:
        if noisy.counts is not None:  # there are no reports, so the ordinary loss gets each cluster's shares as labels
            return erm.fit_targets(noisy.features, noisy.targets)
        if method != "plain":
            model = erm.fit_targets(noisy.features, noisy.targets)
            model.corrected_ = True
            return model
    return erm.fit(model_name, noisy.features, noisy.labels, label_space=label_space, seed=seed, noise=noise)


def _label_noise(noisy: NoisyReports, mechanism: object, classes: int) -> float:
    """Returns how noisy the reported labels are, as ``penalty`` measures it."""
    if noisy.counts is not None or isinstance(mechanism, MaskedFeatureSums):
        return penalty.SUMMED
    return penalty.noise_at(mechanism.epsilon, classes) if isinstance(mechanism, LabelMechanism) else penalty.RESAMPLED


def _clusters_and_flips(noisy: NoisyReports, mechanism: object) -> tuple[Integers, Floats | float] | None:
    """Returns among which rows each label was drawn, and its flip probability; None for another kind of noise."""
    if noisy.flips is not None:
        return noisy.clusters, np.array([noisy.flips[cluster] for cluster in noisy.clusters.tolist()])
    if isinstance(mechanism, UniformRR | NoPrivacy):
        return np.arange(len(noisy.labels)), mechanism.flip_probability
    return None


def _label_sums(noisy: NoisyReports, mechanism: object) -> LabelSums | None:
    """Describes the output as noisy sums of labels; None if it has no such form."""
    if (flipped := _clusters_and_flips(noisy, mechanism)) is not None:
        clusters, flips = flipped
        return LabelSums.of_reports(clusters, noisy.labels, flips)
    if isinstance(mechanism, MaskedCounts) and noisy.counts is not None:
        # The shares of the honest members add up to discrete Laplace noise, and the others add theirs too.
        laplace = 2 * math.exp(-mechanism.epsilon) / math.expm1(-mechanism.epsilon) ** 2
        honest = 1 - mechanism.tolerated_loss - mechanism.colluding_share
        return LabelSums.of_counts(noisy.clusters, noisy.counts, laplace / honest)
    return noisy.feature_sums if isinstance(noisy.feature_sums, LabelSums) else None


def held_out_accuracy(prepared: PreparedRun, model: Any) -> float:
    return erm.accuracy(model, prepared.split.test_features, prepared.split.test_labels)


def has_auc(split: Split) -> bool:
    """Returns whether there are two classes, and the held-out rows have both."""
    return len(split.label_space) == 2 and len(np.unique(split.test_labels)) == 2


def held_out_auc(split: Split, model: Any) -> float | None:
    """Returns the AUC, not rounded; None if these rows have none."""
    return auc(scores(model, split.test_features), split.test_labels == 1) if has_auc(split) else None


def held_out_loss(split: Split, model: Any) -> float:
    """Returns half the Brier score: the mean of ||scores - label||^2 / 2, a loss from 0 to 1.

    A model without scores puts all weight on the class that it predicts, so its loss is its share of errors.
    """
    rows = np.arange(len(split.test_labels))
    errors = np.zeros((len(rows), len(split.label_space)))
    if hasattr(model, "predict_proba"):
        with erm.allowing_constant_features():
            known = np.nan_to_num(model.predict_proba(within_reach(model, split.test_features)))
        errors[:, slice(None) if known.shape == errors.shape else model.classes_] = known  # a class can lack reports
    else:
        errors[rows, erm.predictions(model, split.test_features)] = 1
    errors[rows, split.test_labels] -= 1
    return float(np.square(errors).sum(axis=1).mean() / 2)


def _exact_scores(split: Split, model: Any) -> tuple[float, float | None, float]:
    """Returns the accuracy, the AUC and the loss together, so that one fit without privacy gives all three."""
    accuracy = erm.accuracy(model, split.test_features, split.test_labels)
    return accuracy, held_out_auc(split, model), held_out_loss(split, model)


def non_private_loss(prepared: PreparedRun) -> float:
    """Returns the ``held_out_loss`` of training on true labels, which is not private."""
    *_, loss = non_private_scores(prepared, _exact_scores)
    return loss


def accuracy_of(prepared: PreparedRun, model: Any) -> Accuracy:
    """Returns the exact scores and their baselines. They read all true labels, so only a seeded run may have them."""
    split = prepared.split
    held_out = len(split.test_labels)
    if not held_out:
        return Accuracy(private=None, non_private=None, majority=None, held_out=0)
    private = None if model is None else held_out_accuracy(prepared, model)
    non_private, auc_non_private, _ = non_private_scores(prepared, _exact_scores)
    auc_leads = leading_score_of(prepared) is Score.AUC
    return Accuracy(
        private=private,
        non_private=non_private,
        majority=constant_accuracy(split.test_labels),
        held_out=held_out,
        auc=held_out_auc(split, model) if auc_leads and model is not None else None,
        auc_non_private=auc_non_private if auc_leads else None,
    )


def baseline_accuracies(prepared: PreparedRun) -> tuple[float, float]:
    """Returns the accuracy of training on true labels, which is not private, and that of the best constant."""
    non_private, *_ = non_private_scores(prepared, _exact_scores)
    return non_private, constant_accuracy(prepared.split.test_labels)


def non_private_scores[Scores](prepared: PreparedRun, score: Callable[[Split, Any], Scores]) -> Scores:
    """Returns ``score(split, model)`` for the ``non_private_model``, and reports it if that fit did not converge.

    Runs that share their work fit that model once for each ``score``, so give the same function each time.
    """

    def fit_and_score() -> tuple[Scores, bool]:
        with convergence.watched() as fits:
            model = non_private_model(prepared)
        return score(prepared.split, model), fits.converged

    settings = score, prepared.config.learner, has_risks(prepared), prepared.public_seed
    values, has_converged = shared_work.scores(prepared.split, settings, fit_and_score)
    if not has_converged:
        convergence.report(convergence.BASELINE_NOT_CONVERGED)
    return values


def non_private_verdict(prepared: PreparedRun) -> Verdict:
    """Judges the model that is trained on the true labels. The verdict is not private."""
    model = non_private_model(prepared)
    return verdict_from(prepared, model, count_held_out(prepared, model, math.inf), flip=0.0, alternatives=[])


def non_private_model(prepared: PreparedRun) -> Any:
    """Returns the model that is fitted in the same way to the true labels, except that each keeps its own row."""
    split = prepared.split
    prepared = with_method(prepared, "risk" if has_risks(prepared) else "plain")  # the default depends on the mechanism
    true = prepared.reported(split.train_labels.astype(np.int64))
    with convergence.watched() as fits:
        model = fit(replace(prepared, mechanism=NoPrivacy(num_classes=len(split.label_space))), true)
    if not fits.converged:
        convergence.report(convergence.BASELINE_NOT_CONVERGED)
    return model


def verdict_from(
    prepared: PreparedRun, model: Any, counts: HeldOutCounts, *, flip: float, alternatives: Sequence[str]
) -> Verdict:
    """Judges a model by the ``counts`` of its held-out rows. The other arguments are those of ``verdict_of``."""
    risk = _risk_figures(prepared, model, counts)
    return verdict_of(counts, label_space=prepared.split.label_space, flip=flip, risk=risk, alternatives=alternatives)


def count_held_out(prepared: PreparedRun, model: Any, epsilon: float) -> HeldOutCounts:
    """Counts the held-out labels by what the model predicts, with noise for ``epsilon``."""
    split = prepared.split
    case = _calibration(prepared, model).case if leading_score_of(prepared) is Score.AUC else None
    return held_out_counts.count(
        erm.predictions(model, split.test_features),
        split.test_labels,
        classes=len(split.label_space),
        epsilon=epsilon,
        scores=None if case is None else scores(model, split.test_features, case),
        case=1 if case is None else case,
    )


def _calibration(prepared: PreparedRun, model: Any) -> Calibration:
    calibration: Calibration = getattr(model, "calibration_", Calibration())
    return calibration.naming_the_event(prepared.split.label_space.classes)


def leading_score_of(prepared: PreparedRun) -> Score:
    """Returns the score on which the verdict of a run rests."""
    split = prepared.split
    is_built_in = split.name != user_tables.NAME
    return leading_score(has_auc=len(split.label_space) == 2, is_built_in=is_built_in, method=choose_method(prepared))


def _risk_figures(prepared: PreparedRun, model: Any, counts: HeldOutCounts) -> RiskFigures | None:
    if counts.scores is None:
        return None
    return figures_of(
        counts,
        case=prepared.split.label_space.classes[counts.case],
        threshold=_calibration(prepared, model).threshold,
        calibrated=identify_method(model) == "risk",
    )


def scores(model: Any, features: npt.NDArray[np.float64], case: int = 1) -> npt.NDArray[np.float64]:
    """Returns the score of the class ``case`` of two, for each row. It is a risk if the model is a ``RiskModel``."""
    features = within_reach(model, features)
    with erm.allowing_constant_features():
        if hasattr(model, "predict_proba"):
            probabilities = model.predict_proba(features)  # one column if all reports had the same label
            return np.asarray(np.nan_to_num(probabilities[:, case if probabilities.shape[1] == 2 else 0]))
        return np.asarray(model.decision_function(features) * (2 * case - 1))
