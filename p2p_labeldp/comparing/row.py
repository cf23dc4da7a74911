"""The figures of one mechanism. Their fields are the columns of ``--json`` and ``frame()``.

``Compared`` is a row of a comparison at one epsilon. ``CurvePoint`` is a row of a comparison at several, and of
``compare.csv``.
"""

from dataclasses import dataclass

from p2p_labeldp.mechanisms import kinds, uniform_rr
from p2p_labeldp.user_io.added_fields import fills_added_fields

CONSTANT = "majority"
"""The key of the model that knows nothing."""
BEST_FLIPPING = "uniform_rr_best_fit"
"""The key of flipping alone with its best fit."""
BEST_FIT = ", best fit"
"""The end of its name, if it has got the strong fits."""
CLAIMED = " (claimed)"
"""The end of the name of a user's mechanism."""
_NAMES = {kinds.RESAMPLING: "resampling", uniform_rr.KIND.key: "flipping alone"}  # the JSON has the paper's names


@fills_added_fields
@dataclass(frozen=True, slots=True, kw_only=True)
class Compared:
    """Accuracy and guarantee of one mechanism in a comparison.

    Args:
        key: Machine-readable identifier of the mechanism.
        name: Name to display.
        accuracy: Mean accuracy on held-out rows over the trials.
        low: Lower end of its confidence interval.
        high: Upper end.
        accuracies: Accuracy in each trial.
        epsilon: Upper bound, in the worst cluster of the worst trial; infinite without privacy.
        delta: Delta at which ``epsilon`` holds.
        neighbours: How two neighbouring tables differ.
        against: Adversary that ``epsilon`` holds against.
        local_epsilon: Epsilon against all other parties together; infinite if one sees the true labels.
        trusted: Party that sees the true labels.
        releases: Output of the mechanism.
        guarantee: The guarantee as a sentence.
        auc: Mean AUC on held-out rows; None unless there are two classes.
        method: The ``learner.method`` of its models; None for a row that trains on no released labels.
        converged: Whether the fits of all trials converged.
        deployable: Whether real peers can run it. The other mechanisms run only on one computer that has all labels.

    Example:
        >>> from p2p_labeldp import compare
        >>> row = compare(data="iris", epsilon=1.0, trials=2, seed=0).rows[0]
        >>> row.key, len(row.accuracies), row.low <= row.accuracy <= row.high
        ('resampling', 2, True)
    """

    key: str
    name: str
    accuracy: float
    low: float
    high: float
    accuracies: tuple[float, ...]
    epsilon: float
    delta: float
    neighbours: str
    against: str
    local_epsilon: float
    trusted: str
    releases: str
    guarantee: str
    auc: float | None = None
    method: str | None = None
    converged: bool = True
    deployable: bool = False


@fills_added_fields
@dataclass(frozen=True, slots=True, kw_only=True)
class CurvePoint:
    """The mean scores of one mechanism at one epsilon, with their 95 % intervals, and what that epsilon means.

    Args:
        epsilon: The target.
        key: As in ``Compared``. Flipping alone has two points: ``uniform_rr`` has the fit of its row, and
            ``uniform_rr_best_fit`` has, for each score, the fit with the highest mean. The figure shows the second.
        name: Name to display.
        accuracy: Mean accuracy on held-out rows over the trials.
        accuracy_low: Lower end of its confidence interval.
        accuracy_high: Upper end.
        auc: Mean AUC; None unless there are two classes.
        auc_low: Lower end of its confidence interval.
        auc_high: Upper end.
        against: Adversary that ``epsilon`` holds against.
        delta: Delta at which it holds, in the worst cluster of the worst trial.
        local_epsilon: Epsilon against all other parties together; infinite if one sees the true labels.
        trusted: Party that sees the true labels.
        left_out: The reason, if the mechanism cannot run at this epsilon. The scores and the guarantee are None then.
        method: As in ``Compared``. It is also None for the best fit, which is chosen among several.

    Example:
        >>> from p2p_labeldp import compare
        >>> point = compare(data="iris", epsilons=[0.5, 2], trials=2, seed=0).points[0]
        >>> point.epsilon, point.key, point.against
        (0.5, 'resampling', 'the learner alone')
    """

    epsilon: float
    key: str
    name: str
    accuracy: float | None = None
    accuracy_low: float | None = None
    accuracy_high: float | None = None
    auc: float | None = None
    auc_low: float | None = None
    auc_high: float | None = None
    against: str | None = None
    delta: float | None = None
    local_epsilon: float | None = None
    trusted: str | None = None
    left_out: str | None = None
    method: str | None = None


def name_of(mechanism: Compared | kinds.Kind) -> str:
    """Returns the name by which tables and figures call a mechanism."""
    name = _NAMES.get(mechanism.key) or mechanism.name
    return name + CLAIMED if mechanism.key == kinds.OWN else name


def fit_of(row: Compared | CurvePoint) -> str:
    """Returns what tables and figures call the fit of a row: its method, ``best fit``, or a dash if it has neither."""
    return BEST_FIT.removeprefix(", ") if row.name.endswith(BEST_FIT) else row.method or "-"
