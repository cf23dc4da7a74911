"""What ``compare`` returns for one epsilon, and the function that leads there from a configuration."""

from collections.abc import Callable
from dataclasses import asdict, dataclass
from typing import TYPE_CHECKING, Any

from p2p_labeldp.comparing.computing import summary
from p2p_labeldp.comparing.computing.one_trial import TrialData
from p2p_labeldp.comparing.computing.trials import TRIALS, check, own_kinds, run_trials
from p2p_labeldp.comparing.output import printed_answer
from p2p_labeldp.comparing.record import READS, ComparisonRecord
from p2p_labeldp.config import Config
from p2p_labeldp.data.user_tables import UserTable
from p2p_labeldp.mechanisms.kinds import Kind
from p2p_labeldp.series.confidence_interval import CONFIDENCE
from p2p_labeldp.series.records import as_result
from p2p_labeldp.user_io.added_fields import fills_added_fields
from p2p_labeldp.user_io.tabular import Tabular


@fills_added_fields
@dataclass(frozen=True, slots=True, kw_only=True, repr=False)
class Comparison(ComparisonRecord, Tabular):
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

    if not TYPE_CHECKING:  # a type checker would otherwise accept every attribute

        def __getattr__(self, name: str) -> Any:
            if name in ("plot", "figure"):
                raise AttributeError(f"one epsilon gives no curves; call `compare(..., epsilons=[0.5, 1, 2]).{name}()`")
            return object.__getattribute__(self, name)

    def _rows(self) -> list[dict[str, Any]]:
        return [asdict(row) for row in self.rows]

    def _repr_html_(self) -> str:
        return printed_answer.for_notebook(self)

    def __repr__(self) -> str:
        return printed_answer.for_python(self)


def compare(
    config: Config,
    *,
    seed: int | None,
    trials: int = TRIALS,
    data_directory: str | None = None,
    table: UserTable | None = None,
    on_trial: Callable[[int], None] = lambda number: None,
    kind: Kind | None = None,
    dask: str | None = None,
) -> Comparison:
    """Runs every mechanism on the configured data at the target epsilon. This reads the true labels.

    Args:
        config: Data, clusters, target epsilon and model.
        seed: Seed of the first trial; each further trial takes the next number. None uses randomness of the operating
            system. The choice of held-out rows is always public.
        trials: Number of trials, 2 to 1000.
        data_directory: Directory with the files of image data sets.
        table: A user's table, in place of the configuration's data.
        on_trial: Called with the number of each trial, from 1, when it has run.
        kind: A user's mechanism, which gets the row ``own``. Those of the table have their rows anyway.
        dask: Address of a Dask scheduler, whose workers run the trials. They get a user's table, with its labels.

    Raises:
        ConfigurationError: The settings are invalid for one of the mechanisms.
    """
    check(config, seed=seed, trials=trials)
    own = own_kinds(kind)
    data = TrialData(seed, table, data_directory)
    (done,) = run_trials(data, [config], own, trials=trials, dask=dask, on_step=on_trial)
    return as_result(Comparison, summary.comparison_of(done, config, own, seed=seed))


def plain(found: Comparison) -> dict[str, Any]:
    """Returns the comparison as a dictionary for JSON output. Infinities are still floats."""
    return {"warning": READS, "confidence": CONFIDENCE, **asdict(found), "unconverged": found.unconverged}
