"""The function ``sweep``, which the command of that name calls too."""

import reprlib
from collections.abc import Iterable, Mapping, Sequence
from contextlib import AbstractContextManager, nullcontext
from pathlib import Path
from typing import Any

import numpy.typing as npt

from p2p_labeldp.api.arguments import own_errors
from p2p_labeldp.api.chosen_data import Frame, data_arguments
from p2p_labeldp.api.common_arguments import changes_of
from p2p_labeldp.config import grid
from p2p_labeldp.errors import ConfigurationError
from p2p_labeldp.experiment import configured_data
from p2p_labeldp.experiment.listener import JobListener
from p2p_labeldp.experiment.request import JobRequest
from p2p_labeldp.own_code import own_mechanism
from p2p_labeldp.series.records import as_result
from p2p_labeldp.sweeping.computing import runs, saved_runs, varied_tables
from p2p_labeldp.sweeping.computing.plan import SweepPlan, plan_of
from p2p_labeldp.sweeping.output import captions, result_files, settings_file
from p2p_labeldp.sweeping.result import Sweep


class SweepListener(JobListener):
    """Also hears of the runs of a sweep, and of its files."""

    def running(self, plan: SweepPlan) -> AbstractContextManager[None]:
        """Hears that the block runs what is not saved, and writes the files."""
        return nullcontext()

    def run_is_done(self, done: int, missing: int) -> None:
        """Hears the number of new runs so far, and of all that were missing."""

    def all_are_done(self, result: Sweep) -> None:
        """Hears the result, before the table and the figure are written."""

    def files_are_written(self, files: Sequence[Path]) -> None:
        """Hears of the main files."""

    def some_have_failed(self, text: str) -> None:
        """Hears of the points that do not suit the data. Their rows have the reason too."""
        self.warn(text)


@own_errors
@configured_data.forgetting_tables()
def sweep(
    data: str | Path | Frame,
    *,
    vary: Mapping[str, Iterable[Any]],
    label: str | None = None,
    groups: npt.ArrayLike | str | None = None,
    mechanism: str | object | None = None,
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
        groups: Public cluster of each row, or the name of their column, as in ``simulate``.
        mechanism: A key, or your own class or object, as in ``simulate``. With ``out``, give your own as
            ``'FILE.py:NAME'``.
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
    if out is not None and not isinstance(mechanism, str | None):
        raise ConfigurationError("given, but saved runs cannot tell objects apart; give FILE.py:NAME", field="out")
    if isinstance(data, JobRequest):
        request: JobRequest = data
    else:
        source = data_arguments(None, None, data, label)
        if source.file is None and varied.keys() & {"data.name", "data.csv"}:
            raise ConfigurationError("it names other data than the table; give a configuration as data", field="vary")
        key = None if mechanism is None else grid.fixed_mechanism(own_mechanism.kind_of(mechanism).key, varied)
        changes = [*changes_of(source.settings_beside(settings), mechanism=key), *grid.changes_at(varied)]
        request = source.request(changes, "sweep", SweepListener(), groups=groups, seed=seed)
    listener = request.listener
    assert isinstance(listener, SweepListener)

    points = grid.Grid.of(request.settings, varied, seed=seed, trials=trials)
    if request.table is not None:
        varied_tables.refuse_for_given_rows(points)
    for prefix, config in varied_tables.each(points).items():
        with varied_tables.naming(prefix), listener.reading_table(prefix):
            request.with_config(config).check_table(prefix)
    with listener.step("checking the settings"):
        plan = plan_of(points, engine, request, mechanism)
    directory = None if out is None else Path(out)
    try:
        with listener.running(plan):
            done = _run_and_save(plan, directory, listener, jobs=jobs, dask=dask, command=request.command_line)
    except OSError as exc:
        if out is not None:
            exc.add_note("The finished runs are saved, so the same call continues.")
        raise
    if failures := captions.failures(done):
        listener.some_have_failed(failures)
    return done


def _run_and_save(
    plan: SweepPlan, out: Path | None, listener: SweepListener, *, jobs: int, dask: str | None, command: str
) -> Sweep:
    """Runs the sweep, and saves it in ``out`` together with the ``command`` that was typed, if any."""
    jobs, dask = runs.usable_workers(plan.engine, jobs, dask)
    plan = plan.continued_in(out)
    digests = {point: plan.digest_of(point) for point in plan.grid.points()}  # it can fail, so no file is made yet
    description = settings_file.description(plan, command)
    with saved_runs.opened(out, has_own_rows=plan.grid.first.has_own_rows) as saved:
        if out is not None:
            result_files.write_first_settings(out, description)
        record, other_runs = runs.run_all(plan, digests, saved, jobs=jobs, dask=dask, on_run=listener.run_is_done)
        done = as_result(Sweep, record)
        listener.all_are_done(done)
        if out is not None:
            listener.files_are_written(result_files.write(done, out, description, other_runs=other_runs))
    return done
