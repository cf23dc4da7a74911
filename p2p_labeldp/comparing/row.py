"""Results of a comparison, one row for each mechanism."""

from dataclasses import asdict, dataclass
from typing import TYPE_CHECKING, Any

from p2p_labeldp.comparing.computing.difference import PairedDifference
from p2p_labeldp.comparing.output import printed_tables as comparison_table
from p2p_labeldp.learning import convergence
from p2p_labeldp.reports.html.text_sections import html_of
from p2p_labeldp.series.confidence_interval import CONFIDENCE
from p2p_labeldp.user_io.added_fields import fills_added_fields
from p2p_labeldp.user_io.tabular import Tabular

READS = (
    "this comparison reads the true labels of all rows many times, so run it only on data that you may see; its"
    " accuracies are not private, and neither is a choice that you base on them"
)
"""Warnings that belong to every comparison."""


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
@dataclass(frozen=True, slots=True, kw_only=True, repr=False)
class Comparison(Tabular):
    """Result of ``compare``: all mechanisms on the same data at the same epsilon. ``frame()`` has a row for each.

    Args:
        rows: Result of each mechanism: resampling first, the baselines without privacy last.
        epsilon: Target epsilon of each mechanism.
        trained_on: Number of training rows in a trial.
        held_out: Number of held-out rows in a trial.
        classes: Names of the classes.
        cluster_sizes: Smallest and largest cluster size of all trials.
        trials: Number of trials.
        seed: Seed of the first trial; None for randomness of the operating system.
        model: Name of the model that is trained on released labels.
        left_out: Mechanisms that cannot run on these data, each with the reason.
        against_flipping: How much better resampling did than the best fit of randomized response, with an interval.
        auc_trials: Number of trials behind each AUC, whose held-out rows had both classes; None without an AUC.

    Example:
        >>> from p2p_labeldp import compare
        >>> comparison = compare(data="iris", epsilon=1.0, trials=2, seed=0)
        >>> comparison.trained_on, comparison.held_out
        (120, 30)
    """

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

    if not TYPE_CHECKING:  # a type checker would otherwise accept every attribute

        def __getattr__(self, name: str) -> Any:
            if name in ("plot", "figure"):
                raise AttributeError(f"one epsilon gives no curves; call `compare(..., epsilons=[0.5, 1, 2]).{name}()`")
            return object.__getattribute__(self, name)

    def _rows(self) -> list[dict[str, Any]]:
        return [asdict(row) for row in self.rows]

    def _repr_html_(self) -> str:
        return html_of(comparison_table.compared(plain(self), title="these data"))

    def __repr__(self) -> str:
        lines = [comparison_table.verdict(plain(self))]
        if deployable := [comparison_table.name_of(row) for row in self._rows() if row["deployable"]]:
            lines.append(f"can be deployed: {', '.join(deployable)}")
        lines.append(f"{len(self.rows)} mechanisms at epsilon {self.epsilon:g}, {self.trials} trials; see frame()")
        return "\n".join(lines)


def plain(found: Comparison) -> dict[str, Any]:
    """Returns the comparison as a dictionary for JSON output. Infinities are still floats."""
    return {"warning": READS, "confidence": CONFIDENCE, **asdict(found), "unconverged": found.unconverged}
