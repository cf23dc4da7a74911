"""Results of a comparison at several epsilons, one point for each epsilon and mechanism."""

from dataclasses import asdict, dataclass
from typing import Any, Literal

from p2p_labeldp.comparing import row
from p2p_labeldp.comparing.output import figures as curves_plot
from p2p_labeldp.comparing.output import printed_curves as curves_table
from p2p_labeldp.comparing.output import scores as compared_scores
from p2p_labeldp.comparing.row import READS, Comparison
from p2p_labeldp.errors import ConfigurationError
from p2p_labeldp.learning import convergence
from p2p_labeldp.reports.html.text_sections import html_of
from p2p_labeldp.reports.terminal import layout
from p2p_labeldp.results.leading_score import Score
from p2p_labeldp.series.confidence_interval import CONFIDENCE
from p2p_labeldp.user_io.tabular import Tabular

_NEXT = layout.TextSection("Next", ["figure() draws these scores, plot() one of your choice, and frame() has all."])
_WIDTH = 80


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


@dataclass(frozen=True, slots=True, kw_only=True, repr=False)
class Curves(Tabular):
    """Result of ``compare`` with ``epsilons``. ``figure()`` draws it, and ``frame()`` has a row for each point.

    Args:
        points: One for each epsilon and mechanism, the smallest epsilon first.
        comparisons: For each epsilon, what ``compare`` returns for it alone with the same seed.
        data: Name of the data.
        adversary: The learner against which the epsilon of resampling holds: ``curious`` or ``malicious``.
        drawn: Keys of the mechanisms that get a line in the figure.
        has_strong_fit: Whether flipping alone also got the fits that know the flip probability; see
            ``PairedDifference``.

    Example:
        >>> from p2p_labeldp import compare
        >>> curves = compare(data="iris", epsilons=[2, 0.5], trials=2, seed=0)
        >>> curves.epsilons, curves.metric
        ((0.5, 2.0), 'accuracy')
    """

    points: tuple[CurvePoint, ...]
    comparisons: tuple[Comparison, ...]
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
        return compared_scores.leading(row.plain(self.comparisons[0])).value

    @property
    def unconverged(self) -> str:
        """A warning that names the mechanisms whose fits did not all converge; empty if there are none."""
        names = {row.name: None for one in self.comparisons for row in one.rows if not row.converged}
        return convergence.in_some_trials("; ".join(names)) if names else ""

    def plot(self, ax: Any = None, *, metric: Literal["accuracy", "auc"] = "accuracy") -> Any:
        """Draws one score against epsilon, and returns the Matplotlib axes.

        Args:
            ax: Axes to draw on. They keep your style, and their legend says against whom each epsilon holds. The
                default is a new figure of ``pyplot``, which has the guarantees in a table below the axes.
            metric: The score. With two classes there is also ``auc``, which suits a rare class better.

        Raises:
            ConfigurationError: The data do not have this score.
        """
        possible = ("accuracy",) if self.points[0].auc is None else ("accuracy", "auc")
        if metric not in possible:
            problem = f"{metric!r} given; these data have {' and '.join(map(repr, possible))}"
            raise ConfigurationError(problem, field="metric")
        return curves_plot.panel(plain(self), Score(metric), axes=ax)

    def figure(self) -> Any:
        """Returns the Matplotlib figure that the command saves, which begins with ``metric``.

        Two classes have the other score beside it, unless that is the accuracy of a model that flags rare cases.
        """
        return curves_plot.figure(plain(self))

    def _rows(self) -> list[dict[str, Any]]:
        return [asdict(point) for point in self.points]

    def _repr_html_(self) -> str:
        return html_of([*curves_table.sections(plain(self)), _NEXT])

    def __repr__(self) -> str:
        return layout.as_text([*curves_table.sections(plain(self)), _NEXT], width=_WIDTH)


def plain(curves: Curves) -> dict[str, Any]:
    """Returns the curves as a dictionary for JSON output. Infinities are still floats."""
    return {
        "warning": READS,
        "confidence": CONFIDENCE,
        "data": curves.data,
        "epsilons": list(curves.epsilons),
        "metric": curves.metric,
        "adversary": curves.adversary,
        "drawn": list(curves.drawn),
        "has_strong_fit": curves.has_strong_fit,
        "points": [asdict(point) for point in curves.points],
        "comparisons": [row.plain(comparison) for comparison in curves.comparisons],
        "unconverged": curves.unconverged,
    }
