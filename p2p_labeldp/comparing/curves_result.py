"""What ``compare`` returns for several epsilons, and the function that leads there from their configurations."""

from collections.abc import Callable, Sequence
from dataclasses import asdict, dataclass
from typing import Any, Literal

from p2p_labeldp.common_settings import EPSILON
from p2p_labeldp.comparing import result
from p2p_labeldp.comparing.computing.one_trial import TrialData
from p2p_labeldp.comparing.computing.trials import TRIALS, check, check_epsilons, curves_of, own_kinds, run_trials
from p2p_labeldp.comparing.output import figures, printed_curves
from p2p_labeldp.comparing.record import READS, CurvesRecord
from p2p_labeldp.comparing.result import Comparison
from p2p_labeldp.config import Config
from p2p_labeldp.data.user_tables import UserTable
from p2p_labeldp.errors import ConfigurationError, renaming_field
from p2p_labeldp.mechanisms.kinds import Kind
from p2p_labeldp.results.leading_score import Score
from p2p_labeldp.series.confidence_interval import CONFIDENCE
from p2p_labeldp.series.records import as_result
from p2p_labeldp.user_io.tabular import Tabular

_FIELDS = dict.fromkeys((EPSILON.key, "epsilon", "target_epsilon"), "epsilons")


@dataclass(frozen=True, slots=True, kw_only=True, repr=False)
class Curves(CurvesRecord, Tabular):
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

    comparisons: tuple[Comparison, ...]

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
        return figures.panel(self, Score(metric), axes=ax)

    def figure(self) -> Any:
        """Returns the Matplotlib figure that the command saves, which begins with ``metric``.

        Two classes have the other score beside it, unless that is the accuracy of a model that flags rare cases.
        """
        return figures.figure(self)

    def _rows(self) -> list[dict[str, Any]]:
        return [asdict(point) for point in self.points]

    def _repr_html_(self) -> str:
        return printed_curves.for_notebook(self)

    def __repr__(self) -> str:
        return printed_curves.for_python(self)


def compare_epsilons(
    configs: Sequence[Config],
    *,
    seed: int | None,
    trials: int = TRIALS,
    data_directory: str | None = None,
    table: UserTable | None = None,
    on_step: Callable[[int], None] = lambda number: None,
    kind: Kind | None = None,
    dask: str | None = None,
) -> Curves:
    """Like ``compare``, for configurations that differ only in their clusters and in epsilon, which must increase.

    ``on_step`` is called with the number of finished steps. A step is one trial at one epsilon.
    """
    check_epsilons([check(config, seed=seed, trials=trials) for config in configs])
    with renaming_field(_FIELDS):
        data = TrialData(seed, table, data_directory)
        by_epsilon = run_trials(data, configs, own_kinds(kind), trials=trials, dask=dask, on_step=on_step)
    record = curves_of(by_epsilon, configs, kind, seed=seed)
    comparisons = tuple(as_result(Comparison, comparison) for comparison in record.comparisons)
    return as_result(Curves, record, comparisons=comparisons)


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
        "comparisons": [result.plain(comparison) for comparison in curves.comparisons],
        "unconverged": curves.unconverged,
    }
