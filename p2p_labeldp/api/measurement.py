"""The function ``measure``, which the command of that name calls too."""

import tempfile
from collections.abc import Mapping, Sequence
from contextlib import AbstractContextManager, nullcontext
from pathlib import Path
from typing import Any

import numpy.typing as npt

from p2p_labeldp.api.arguments import own_errors, warn_of_unused
from p2p_labeldp.api.chosen_data import Frame, data_arguments
from p2p_labeldp.api.common_arguments import changes_of, one_value
from p2p_labeldp.api.seeds import Seed, seed_of
from p2p_labeldp.config import size_sweep, unused_keys
from p2p_labeldp.config.uses import Use
from p2p_labeldp.defaults import AUDIT_CONFIDENCE
from p2p_labeldp.engines import table as engine_table
from p2p_labeldp.errors import ConfigurationError
from p2p_labeldp.events import Adversary
from p2p_labeldp.experiment.configured_data import forgetting_tables
from p2p_labeldp.experiment.listener import JobListener
from p2p_labeldp.experiment.request import JobRequest
from p2p_labeldp.measuring.computing import all_sizes, peer_plan, saved_rows, suggested_run
from p2p_labeldp.measuring.computing.saved_rows import SavedRows
from p2p_labeldp.measuring.computing.settings import MeasureSettings
from p2p_labeldp.measuring.output import notes, result_files
from p2p_labeldp.measuring.result import MeasureResult
from p2p_labeldp.measuring.row import Row
from p2p_labeldp.own_code import own_mechanism
from p2p_labeldp.series.data_names import data_name


class MeasureListener(JobListener):
    """Also hears of the sizes of a measurement, and of its files."""

    def measuring(
        self, question: MeasureSettings, sizes: Sequence[int], saved: SavedRows
    ) -> AbstractContextManager[None]:
        """Hears that the block measures those of the sizes that are not saved, and writes the files."""
        return nullcontext()

    def size_progresses(self, text: str) -> None:
        """Hears how far the size is that this process measures."""

    def size_is_measured(self, row: Row) -> None:
        """Hears of a new row, which is saved."""

    def all_are_measured(self, rows: Sequence[Row]) -> None:
        """Hears of all rows, before the table and the figures are written."""

    def files_are_written(self, rows: Sequence[Row], *, has_figure: bool) -> None:
        """Hears which rows the table has. After an interruption, these are only the finished ones."""


@own_errors
@forgetting_tables()
def measure(
    X: Any = None,
    y: npt.ArrayLike | None = None,
    *,
    data: str | Path | Frame | None = None,
    label: str | None = None,
    sizes: Sequence[int] | None = None,
    cluster_size: int | None = None,
    flip: float | None = None,
    flip_probability: float | None = None,
    epsilon: float | None = None,
    trials: int | None = None,
    confidence: float = AUDIT_CONFIDENCE,
    seed: int | None = None,
    random_state: Seed = None,
    steps: int | None = None,
    engine: str = "population",
    peers: int | None = None,
    mechanism: str | object | None = None,
    adversary: Adversary | None = None,
    model: str | None = None,
    settings: Mapping[str, Any] | None = None,
    jobs: int = 1,
    out: str | Path | None = None,
    dask: str | None = None,
) -> MeasureResult:
    """Shows how privacy and accuracy depend on the size of the clusters. **It reads the true labels.**

    For each size, it computes epsilon, measures epsilon with an audit, and trains models to find their accuracy. The
    results are not private, so use data that need no protection. With more than two classes, epsilon has an upper and a
    lower bound, but no estimate, and there is no AUC.

    The epsilon is that of a cluster in which all members take part, or of one pool. For the guarantee of a roster, use
    ``account`` with ``adversary``. Each score is the mean of five runs of ``simulate`` with that ``cluster_size`` and
    the seeds from ``seed`` on. Runs that give no model are left out and counted. The clusters of these runs can be
    larger than the size, and ``accuracy_cluster_size`` says how large they were.

    Args:
        X: Features, shape (n, d), an array or a frame. Without ``y``, the first argument is taken as ``data``.
        y: Labels, shape (n,).
        data: In place of ``X`` and ``y``: a table with a ``label``, as a data frame or a file, or a configuration by
            its name or path. Default: ``breast-cancer``.
        label: Name of the table's column that has the labels.
        sizes: Cluster sizes. Default: 8, 16, 32 and so on up to 1,024; for ``cluster-sizes``, 8, 32, 128 and 512.
        cluster_size: One size, in place of ``sizes``.
        flip: Flip probability for all sizes. Cannot be combined with ``epsilon``.
        flip_probability: Another name of ``flip``.
        epsilon: Target that the flip probability of each size is planned for. Default: 1.
        trials: Number of plain rounds for each lower bound. Default: 1,000,000, falling to 20,000 for large clusters;
            20,000 for resampling on ``cluster-sizes``, and for a mechanism with ``release``; with real peers, enough
            for an interval.
        confidence: Confidence of each interval and lower bound.
        seed: Seed of all random choices. Default: 0.
        random_state: Another name of ``seed``.
        steps: Length of umbrella sampling; 0 turns it off. Default: 300,000; for ``cluster-sizes``, 60,000.
        engine: ``population`` (arrays), or real peers: ``virtual`` (an in-memory network) or ``processes``. They
            run the rule of ``adversary``. The accuracy comes from arrays.
        peers: Number of real peers in each round. Default: 256, and 32 for many trials on ``virtual``.
        mechanism: In place of resampling: a key such as ``cluster_rr``, or your own class, object or ``FILE.py:NAME``.
        adversary: The rule that real peers run, ``malicious`` or ``curious``. Default: as in ``audit``.
        model: The model to train, as in ``simulate``. Default: as ``data`` says, otherwise ``logistic_regression``.
        settings: Values of the configuration by their keys: ``{"data.peers": 200}``. With ``conditions.leaving``,
            this fraction of the audited cluster is missing from its pool, and peers leave the runs at random. Unless
            ``mechanism.tolerated_loss`` is given, the runs have that of ``plan --leaving``.
        jobs: Number of sizes that are measured at the same time, each in a process.
        out: Directory for rows, table and figure, from which an interrupted call continues. Not with a class or
            object as ``mechanism``.
        dask: Address of a Dask scheduler. Its workers measure, and get the true labels.

    Raises:
        ConfigurationError: The data are not understood, or a number is out of range.

    Example:
        >>> from p2p_labeldp import measure
        >>> found = measure("breast-cancer", sizes=[16, 64], trials=500, steps=0)
        >>> [(row.cluster_size, round(row.flip_probability, 3)) for row in found.rows]
        [(16, 0.061), (64, 0.031)]
    """
    if isinstance(X, JobRequest):
        request = X
    else:
        source = data_arguments(X, y, data, label, usual="breast-cancer")
        kind = None if mechanism is None else own_mechanism.audited(mechanism)[0]
        noise = {"flip": flip, "flip_probability": flip_probability, "epsilon": epsilon, "mechanism": kind and kind.key}
        changes = changes_of(source.settings_beside(settings), None, **noise, adversary=adversary, model=model)
        seed = one_value(seed=seed, random_state=seed_of(random_state, "random_state"))
        request = source.request(changes, "measure", MeasureListener(), seed=seed or 0)
    listener = request.listener
    assert isinstance(listener, MeasureListener)

    defaults = size_sweep.defaults_for(request.configuration_name)
    if cluster_size is not None:
        sizes = one_value(sizes=None if sizes is None else list(sizes), cluster_size=[cluster_size])
    sizes = list(defaults.sizes if sizes is None else sizes)
    if out is not None and not isinstance(mechanism, str | None):
        raise ConfigurationError("given, but saved rows cannot tell objects apart; give FILE.py:NAME", field="out")
    engine_table.check_peers(engine, peers)
    has_peers = engine_table.named(engine).has_peers
    if trials is None and not has_peers and mechanism is None:  # these two have defaults of their own
        trials = defaults.trials

    with listener.reading_table():
        request.check_table()
    use = Use("measure", engine=engine)
    unused_keys.refuse_saved(request.settings, use)  # first, because only this error has the remedy
    question = MeasureSettings(
        config=request.config,
        table=request.table,
        trials=trials,
        seed=request.seed or 0,
        confidence=confidence,
        steps=defaults.steps if steps is None else steps,
        engine=engine,
        peers=peer_plan.default_peers(engine, trials) if peers is None else peers,
        mechanism=mechanism,
        keeps_tolerated_loss=suggested_run.TOLERATED_LOSS in request.settings.given,
    )
    request.check_keys(use)
    all_sizes.check(question, sizes=sizes, jobs=jobs, dask=dask)
    if question.steps not in (0, defaults.steps):
        if has_peers:
            warn_of_unused("with real peers, whose rounds are only counted; leave it out", steps=steps)
        elif question.kind is not None or question.classes > 2:
            warn_of_unused("here, because these audits need no umbrella sampling; leave it out", steps=steps)
    if dask is not None and jobs != 1:
        warn_of_unused("with dask, whose workers do the work; leave it out", jobs=jobs)

    rows = _measure_and_save(question, sizes, listener, out=out, jobs=jobs, dask=dask, command=request.command_line)
    if text := notes.unconverged(rows):
        listener.fits_did_not_converge(text)
    by_size = {row.cluster_size: row for row in rows}
    ordered = tuple(by_size[size] for size in sizes)
    return MeasureResult(rows=ordered, data=data_name(request.config), fixed_epsilon=question.fixed_epsilon)


def _measure_and_save(
    question: MeasureSettings,
    sizes: Sequence[int],
    listener: MeasureListener,
    *,
    out: str | Path | None,
    jobs: int,
    dask: str | None,
    command: str,
) -> list[Row]:
    """Returns a row for each size, smallest first. After Ctrl-C, the files in ``out`` have the finished sizes."""
    with (
        tempfile.TemporaryDirectory() if out is None else nullcontext(str(out)) as directory,
        saved_rows.opened(Path(directory)) as saved,
    ):

        def write(rows: Sequence[Row]) -> None:
            has_figure = result_files.write(rows, Path(directory), question, command=command)
            listener.files_are_written(rows, has_figure=has_figure)

        try:
            with listener.measuring(question, sizes, saved):
                rows = all_sizes.sweep(
                    question,
                    sizes=sizes,
                    kept=saved,
                    jobs=jobs,
                    dask=dask,
                    on_row=listener.size_is_measured,
                    playing=lambda number, of: listener.size_progresses(f"round {number} of {of}"),
                    progress=listener.size_progresses,
                )
                listener.all_are_measured(rows)
                if out is not None:
                    write(rows)
        except KeyboardInterrupt:
            if out is not None and (finished := all_sizes.finished(question, sizes=sizes, kept=saved)):
                with listener.step("drawing the finished sizes"):
                    write(finished)
            raise
    return rows
