"""Measures many cluster sizes, in local processes or on a Dask cluster."""

from collections.abc import Callable, Mapping, Sequence
from contextlib import closing
from functools import partial

from p2p_labeldp.accounting.ranges import check_count
from p2p_labeldp.engines import table, tasks
from p2p_labeldp.engines.peer_source import unwatched
from p2p_labeldp.errors import ConfigurationError, TransportError
from p2p_labeldp.experiment import shared_work
from p2p_labeldp.measuring.computing import colluder, peer_plan
from p2p_labeldp.measuring.computing.cluster_audit import silent
from p2p_labeldp.measuring.computing.one_size import Playing, measure, with_new_accuracy
from p2p_labeldp.measuring.computing.saved_rows import SavedRows
from p2p_labeldp.measuring.computing.settings import MeasureSettings
from p2p_labeldp.measuring.row import Row, with_verdict
from p2p_labeldp.user_io.remedies import remedy, with_options

_AFTER_DEAD_WORKER = remedy(
    "; use fewer --jobs. The finished sizes are saved, so the same command continues",
    python="; use fewer jobs. With out, the finished sizes are saved, so the same call continues",
)


def check(question: MeasureSettings, *, sizes: Sequence[int], jobs: int = 1, dask: str | None = None) -> list[int]:
    """Checks the arguments of ``sweep``, and returns the distinct cluster sizes in increasing order."""
    wanted = sorted({question.check_size(size) for size in sizes})
    if not wanted:
        raise ConfigurationError("none given; at least one is needed", field="sizes")
    check_count(jobs, "jobs")
    if table.named(question.engine).has_processes and jobs > 1:
        problem = "{} runs one round at a time, because its peers share this machine; leave this option out"
        raise ConfigurationError(with_options(problem, "--engine processes"), field="jobs")
    if dask is not None:
        tasks.import_dask(dask)
    return wanted


def sweep(
    question: MeasureSettings,
    *,
    sizes: Sequence[int],
    kept: SavedRows,
    jobs: int = 1,
    dask: str | None = None,
    on_row: Callable[[Row], None] = lambda row: None,
    playing: Callable[[int, int], None] = unwatched,
    progress: Callable[[str], None] = silent,
) -> list[Row]:
    """Measures each cluster size that has no saved result yet. Returns one row per size, smallest first.

    The rows do not depend on ``jobs``, because each size has its own randomness. Sizes that are measured in this
    process share the models without privacy.

    Args:
        question: Settings of the measurement.
        sizes: Cluster sizes; one given twice counts once.
        kept: File of saved rows.
        jobs: Number of local worker processes. With 1, everything runs in the calling process.
        dask: Address of a scheduler whose workers measure instead; its workers need this package.
        on_row: Called with each row as soon as it is measured and saved.
        playing: Called for each round of real peers that this process runs; see ``measure``.
        progress: Gets the state of other work in this process; see ``measure``.

    Raises:
        ConfigurationError: A size or the number of jobs is out of range, or Dask is needed but not installed.
    """
    wanted = check(question, sizes=sizes, jobs=jobs, dask=dask)
    known = kept.answers(question)
    missing = [size for size in wanted if size not in known]  # the smallest is quickest, so a first row comes early
    audited = kept.audits(question)
    if question.has_peers:
        peer_plan.announce([question.plan_at(size) for size in missing if size not in audited])
    here = dask is None and min(jobs, len(missing)) <= 1  # the callbacks cannot go to another process
    if not here:
        missing.reverse()  # the longest first, so that no worker is left alone with it at the end
    work = partial(_row_of, kept.continued(question), audited)
    if here:
        work = partial(work, playing=playing, progress=progress)
    with shared_work.sharing(), closing(tasks.results(work, missing, jobs=jobs, dask=dask, ordered=False)) as rows:
        try:
            for row in rows:
                kept.append(row)
                on_row(row)
        except tasks.WorkerDied as exc:
            raise TransportError(str(exc) + _AFTER_DEAD_WORKER) from exc
    return finished(question, sizes=wanted, kept=kept)


def _row_of(
    settings: MeasureSettings,
    audited: Mapping[int, Row],
    size: int,
    playing: Playing = unwatched,
    progress: Callable[[str], None] = silent,
) -> Row:
    if size in audited:
        return with_new_accuracy(settings, audited[size], progress)
    return measure(settings, size, playing, progress)


def finished(question: MeasureSettings, *, sizes: Sequence[int], kept: SavedRows) -> list[Row]:
    """Returns the rows of those sizes that are saved, smallest first."""
    saved = kept.answers(question)
    return [with_verdict(colluder.completed(question, saved[size])) for size in sorted(saved) if size in sizes]
