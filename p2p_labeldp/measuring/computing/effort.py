"""Decides whether a measurement takes so long that the command should suggest several jobs.

The times are rough, and were measured on one core. They only tell seconds from minutes, and are never printed.
"""

from collections.abc import Collection

from p2p_labeldp.data.datasets.catalogue import IMAGE_SETS
from p2p_labeldp.engines import table as engines
from p2p_labeldp.measuring.computing.settings import MeasureSettings

_LONG_SECONDS = 30
_SECONDS_A_LABEL = 1.6e-7  # in a plain round of resampling
_SECONDS_A_STEP = 3e-5  # of umbrella sampling
_SECONDS_A_TRIAL = 1e-3  # of a mechanism with ``release``, with its share of the search for an attack
_SECONDS_A_ROW = 5e-4  # for the clusters and the models of one size
_ROWS_OF_IMAGES = 60_000


def useful_jobs(settings: MeasureSettings, sizes: Collection[int], *, idle_cores: int) -> int:
    """Returns how many of these sizes to measure at once. It is 1 if more jobs are impossible, or would save little."""
    if engines.named(settings.engine).has_processes:  # its peers use all cores already
        return 1
    seconds = sum(_audit_seconds(settings, size) + _SECONDS_A_ROW * _rows(settings) for size in sizes)
    return max(1, min(idle_cores, len(sizes))) if seconds >= _LONG_SECONDS else 1


def _audit_seconds(settings: MeasureSettings, size: int) -> float:
    if settings.has_peers:
        return settings.plan_at(size).seconds
    trials = settings.trials_at(size)
    if settings.kind is not None:
        return _SECONDS_A_TRIAL * trials
    steps = settings.steps if settings.classes == 2 else 0
    attacks = 1 if settings.code is None else 2  # resampling is attacked beside a variant
    return _SECONDS_A_LABEL * size * trials * attacks + _SECONDS_A_STEP * steps


def _rows(settings: MeasureSettings) -> int:
    """Returns the number of rows without loading a data set. The bundled tables are too small to count."""
    data = settings.config.data
    if data.peers is not None:
        return data.peers
    if settings.table is not None:
        return len(settings.table.labels)
    return _ROWS_OF_IMAGES if data.name in IMAGE_SETS else 0
