"""The function ``sweep``, and the steps that it shares with the command."""

import reprlib
from collections.abc import Callable, Iterable, Mapping, Sequence
from pathlib import Path
from typing import Any, NamedTuple

from p2p_labeldp.api.arguments import own_errors, warn
from p2p_labeldp.api.chosen_data import Frame, data_arguments
from p2p_labeldp.api.common_arguments import changes_of
from p2p_labeldp.config import grid
from p2p_labeldp.errors import ConfigurationError
from p2p_labeldp.experiment import configured_data
from p2p_labeldp.experiment.request import JobRequest
from p2p_labeldp.series.records import as_result
from p2p_labeldp.sweeping.computing import runs, saved_runs, varied_tables
from p2p_labeldp.sweeping.computing.plan import SweepPlan, plan_of
from p2p_labeldp.sweeping.output import captions, result_files, settings_file
from p2p_labeldp.sweeping.result import Sweep


@own_errors
@configured_data.forgetting_tables()
def sweep(
    data: str | Path | Frame,
    *,
    vary: Mapping[str, Iterable[Any]],
    label: str | None = None,
    settings: Mapping[str, Any] | None = None,
    trials: int = grid.TRIALS,
    seed: int = 0,
    engine: str | None = None,
    jobs: int = 1,
    dask: str | None = None,
    out: str | Path | None = None,
) -> Sweep:
    """Simulates a round for every combination of some settings. It uses seeds and true labels, so it is not private.

    Args:
        data: A configuration by its name or path, or a table with a ``label``, as a data frame or a file.
        vary: The values of each varied setting, by a common name such as ``loss`` or by its key. The first setting is
            the horizontal axis of the figure.
        label: Name of the table's column that has the labels.
        settings: Fixed values of the configuration by their keys: ``{"data.peers": 60}``.
        trials: Number of runs of each combination.
        seed: Seed of the first trial. Each further trial takes the next number.
        engine: As for ``simulate``. Default: ``population``, or ``virtual`` if a setting needs messages or peers
            leave. If they only leave, ``population`` gives the same reports much sooner.
        jobs: Number of local worker processes.
        dask: Address of a Dask scheduler, whose workers run the rounds instead. They get your table with its labels.
        out: Directory for ``runs.csv``, the figure and the settings. A run that is saved there is not repeated.

    Raises:
        ConfigurationError: A value is wrong, or a varied setting has no effect. A combination that only does not suit
            the data gets a warning instead, and its rows have an ``error``.

    Example:
        >>> from p2p_labeldp import sweep
        >>> done = sweep("iris", vary={"cluster_size": [20, 40]}, trials=2)
        >>> [(row["smallest_cluster"], row["seed"]) for row in done.rows]
        [(20, 0), (20, 1), (40, 0), (40, 1)]
    """
    if not isinstance(vary, Mapping) or not vary:
        raise ConfigurationError(f"{reprlib.repr(vary)} given; use {{'loss': [0, 0.1]}}, say", field="vary")
    varied = grid.varied_values(vary.items())
    source = data_arguments(None, None, data, label)
    if source.file is None and varied.keys() & {"data.name", "data.csv"}:
        raise ConfigurationError("it names other data than the table; give a configuration as data", field="vary")
    changes = [*changes_of(source.settings_beside(settings)), *grid.changes_at(varied)]
    first = source.resolved(changes, "sweep", seed=seed)
    plan = plan_of(grid.Grid.of(first, varied, seed=seed, trials=trials), engine, table=source.table(first))
    for prefix, config in varied_tables.each(plan.grid).items():
        JobRequest(settings=first, table=plan.table_for(config)).with_config(config).check_table(prefix)
    done = _run(plan, None if out is None else Path(out), jobs=jobs, dask=dask)
    if failures := captions.failures(done):
        warn(failures)
    return done


def _run(plan: SweepPlan, out: Path | None, *, jobs: int, dask: str | None) -> Sweep:
    try:
        finished = run_and_save(plan, out, jobs=jobs, dask=dask)
        if finished.write_error is not None:
            raise finished.write_error
    except OSError as exc:
        if out is not None:
            exc.add_note("The finished runs are saved, so the same call continues.")
        raise
    return finished.result


class SavedSweep(NamedTuple):
    """The ``result`` of a sweep, the main files that were ``written``, and the error if they could not be."""

    result: Sweep
    written: Sequence[Path] = ()
    write_error: OSError | None = None


def run_and_save(
    plan: SweepPlan,
    out: Path | None,
    *,
    jobs: int,
    dask: str | None,
    command: str = "",
    on_run: Callable[[int, int], None] | None = None,
) -> SavedSweep:
    """Runs the sweep, and saves it in ``out`` together with the ``command`` that was typed, if any.

    ``on_run`` gets the number of new runs so far, and of all that were missing.
    """
    jobs, dask = runs.usable_workers(plan.engine, jobs, dask)
    digests = {point: plan.digest_of(point) for point in plan.grid.points()}  # it can fail, so no file is made yet
    description = settings_file.description(plan, command)
    with saved_runs.opened(out, has_own_rows=plan.grid.first.has_own_rows) as saved:
        if out is not None:
            result_files.write_first_settings(out, description)
        record, other_runs = runs.run_all(plan, digests, saved, jobs=jobs, dask=dask, on_run=on_run)
        done = as_result(Sweep, record)
        if out is None:
            return SavedSweep(done)
        try:
            written = result_files.write(done, out, description, other_runs=other_runs)
        except OSError as exc:
            return SavedSweep(done, write_error=exc)
        return SavedSweep(done, written)
