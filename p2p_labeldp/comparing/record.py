"""All that the output needs of a comparison, at one epsilon or at several."""

from dataclasses import dataclass

from p2p_labeldp.comparing.row import Compared, CurvePoint
from p2p_labeldp.learning import convergence
from p2p_labeldp.results.leading_score import Score, leading_score

READS = (
    "this comparison reads the true labels of all rows many times, so run it only on data that you may see; its"
    " accuracies are not private, and neither is a choice that you base on them"
)
"""Warnings that belong to every comparison."""
WITHOUT_STRONG_FIT = "Flipping alone may do better with the default model and method."


@dataclass(frozen=True, slots=True, kw_only=True)
class PairedDifference:
    """The score of resampling minus that of randomized response (``uniform_rr``), on the same held-out rows.

    With logistic regression, and unless a method other than ``risk`` is demanded, randomized response also gets
    fits that know the flip probability. Its best fit counts, so the difference can be smaller than that of the two
    rows. This choice is made on the held-out rows, which favours randomized response slightly.

    The 95 % interval is for the mean difference on tables of this size, whose rows are drawn independently from the
    same population. It does not bound the result of a single run. It is approximate, and tends to be too wide:
    the allowance for rows that trials share also widens the mechanisms' noise, which they do not share.

    Args:
        metric: ``auc`` or ``accuracy``: the score by which ``run`` judges a model of these data.
        mean: Mean of the differences. It is positive if resampling did better.
        low: Lower end of the interval; -1 if the trials all gave the same difference, and so do not show the noise.
        high: Upper end; 1 in that case.
        differences: The difference in each trial. A trial whose held-out rows lack a class has no AUC, and is left out.
        within_noise: Whether the interval contains 0. That does not show that the two are equally good.
        summary: The result in words.

    Example:
        >>> from p2p_labeldp import compare
        >>> difference = compare(data="iris", epsilon=1.0, trials=2, seed=0).against_flipping
        >>> difference.metric, difference.within_noise
        ('accuracy', True)
    """

    metric: str
    mean: float
    low: float
    high: float
    differences: tuple[float, ...]
    within_noise: bool
    summary: str


@dataclass(frozen=True, slots=True, kw_only=True, repr=False)
class ComparisonRecord:
    """The fields of ``Comparison``, whose docstring explains them."""

    rows: tuple[Compared, ...]
    epsilon: float
    trained_on: int
    held_out: int
    classes: tuple[str, ...]
    cluster_sizes: tuple[int, int]
    trials: int
    seed: int | None
    model: str
    left_out: tuple[str, ...] = ()
    against_flipping: PairedDifference | None = None
    auc_trials: int | None = None

    @property
    def unconverged(self) -> str:
        """A warning that names the mechanisms whose fits did not all converge; empty if there are none."""
        names = [row.name for row in self.rows if not row.converged]
        return convergence.in_some_trials("; ".join(names)) if names else ""


def leading(comparison: ComparisonRecord) -> Score:
    """Returns the score that judges the mechanisms, which is the one that their verdict has used."""
    if comparison.against_flipping:
        return Score(comparison.against_flipping.metric)
    return leading_score(has_auc=comparison.rows[0].auc is not None)


@dataclass(frozen=True, slots=True, kw_only=True, repr=False)
class CurvesRecord:
    """The fields of ``Curves``, whose docstring explains them."""

    points: tuple[CurvePoint, ...]
    comparisons: tuple[ComparisonRecord, ...]
    data: str
    adversary: str
    drawn: tuple[str, ...]
    has_strong_fit: bool

    @property
    def epsilons(self) -> tuple[float, ...]:
        """The distinct epsilons, in increasing order."""
        return tuple(comparison.epsilon for comparison in self.comparisons)

    @property
    def metric(self) -> str:
        """The score by which the verdict judges, ``auc`` or ``accuracy``. It is the same as in ``run``."""
        return leading(self.comparisons[0]).value

    @property
    def unconverged(self) -> str:
        """A warning that names the mechanisms whose fits did not all converge; empty if there are none."""
        names = {row.name: None for one in self.comparisons for row in one.rows if not row.converged}
        return convergence.in_some_trials("; ".join(names)) if names else ""
