"""The values that the figures show for one cluster size."""

from dataclasses import dataclass

Estimate = tuple[float, float, float]
"""The lower end of an interval, the estimate, and the upper end."""


@dataclass(frozen=True, slots=True, kw_only=True)
class Band:
    """Epsilons and scores to plot for one cluster size.

    Args:
        cluster_size: Number of members.
        measured: Measured lower bound of epsilon.
        exact: Exact epsilon against the learner alone.
        shuffle: Exact epsilon with a trusted shuffler; NaN if the mechanism is not resampling.
        local: Local epsilon.
        accuracy: Accuracy of models trained on reports, if there are any.
        accuracy_non_private: Accuracy of models trained on true labels, if there are any.
        estimate: The measured epsilon, if it has an interval.
        flip_probability: Flip probability of this size.
        accuracy_estimate: The accuracy, if it has an interval.
        auc_estimate: The same for the AUC, which only two classes have.
        auc_non_private: AUC of models trained on true labels.
        paper: The order of magnitude of epsilon that arXiv 2110.02159 gives; infinite or None where it gives none.
        has_single_cluster_runs: Whether a run behind the scores had only one cluster.
        has_failed: Whether the rounds failed a check, so that ``exact`` may not hold for them.
        auc: AUC of models trained on reports.
        delta: The delta at which ``exact`` holds.
        accuracy_constant: Accuracy of always predicting the most frequent class.
        colluder: Epsilon against the learner and one colluder, at the same ``delta``.
        real_size: Median size of the clusters in the runs behind the scores, if it is known.
        runs: Number of these runs, if it is known.
        runs_without_model: Number of them that gave no model.
        runs_without_auc: Number of them that gave a model, but no AUC.
        is_variant: Whether it is a user's mechanism to which the formulas of resampling do not apply.
        of_resampling: Exact epsilon of plain resampling in place of such a variant.
        measured_of_resampling: Lower bound of that resampling under the same attack.
    """

    cluster_size: int
    measured: float
    exact: float
    shuffle: float
    local: float
    accuracy: float | None = None
    accuracy_non_private: float | None = None
    estimate: Estimate | None = None
    flip_probability: float | None = None
    accuracy_estimate: Estimate | None = None
    auc_estimate: Estimate | None = None
    auc_non_private: float | None = None
    paper: float | None = None
    has_single_cluster_runs: bool = False
    has_failed: bool = False
    auc: float | None = None
    delta: float = 0.0
    accuracy_constant: float | None = None
    colluder: float | None = None
    real_size: int | None = None
    runs: int = 0
    runs_without_model: int = 0
    runs_without_auc: int = 0
    is_variant: bool = False
    of_resampling: float | None = None
    measured_of_resampling: float | None = None

    @property
    def size_of_scores(self) -> int:
        """The size at which the scores are drawn. Rows are divided into whole clusters, which can be much larger."""
        return self.real_size or self.cluster_size

    @property
    def has_runs(self) -> bool:
        """Whether runs were played at this size, even if none of them gave a model."""
        return self.accuracy is not None or self.runs_without_model > 0

    @property
    def resamples(self) -> bool:
        """Whether the mechanism is resampling, built in or in a user's class."""
        return self.flip_probability is not None and not self.is_variant
