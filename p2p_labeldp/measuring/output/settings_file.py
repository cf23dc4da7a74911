"""Writes ``measure-settings.txt``, which tells a person what was measured in a directory."""

from collections.abc import Sequence
from pathlib import Path

from p2p_labeldp._version import __version__
from p2p_labeldp.config.origins import KEYS, changed, value_of
from p2p_labeldp.config.saved_sweeps import MEASUREMENT
from p2p_labeldp.errors import warn_caller
from p2p_labeldp.measuring.computing.settings import MeasureSettings
from p2p_labeldp.measuring.row import Row
from p2p_labeldp.series import settings_text
from p2p_labeldp.series.data_names import data_name
from p2p_labeldp.user_io.wording import printable

_HEADING = f"""\
The settings of a measurement
The first paragraph below is the measurement of {MEASUREMENT.table} and the figures. Further ones are earlier
measurements, whose rows {MEASUREMENT.saved} keeps too. A key that is not listed has its default."""
_ALWAYS_LISTED = ("mechanism.flip_probability", "mechanism.target_epsilon", "learner.model")
"""The keys that a reader needs even if they have their defaults."""


def write(directory: Path, rows: Sequence[Row], settings: MeasureSettings, command: str) -> None:
    """Makes the paragraph of this measurement the first. A Python call has no ``command``."""
    config = settings.config
    listed = {key for key in (*changed(config), *_ALWAYS_LISTED) if key not in ("clusters.count", "clusters.size")}
    values = {key: value_of(config, key) for key in KEYS if key in listed}
    lines = [
        f"command    {command or 'measure() in Python'}",
        f"version    {__version__}",
        f"data       {data_name(config)}",
        f"mechanism  {rows[0].mechanism or 'resampling'}",
        f"engine     {settings.engine}",
        f"seed       {settings.seed}",
        f"sizes      {', '.join(str(row.cluster_size) for row in rows)}",
        f"trials     {', '.join(str(row.trials) for row in rows)}",
        f"steps      {settings.steps}",
        f"confidence {settings.confidence}",
        *(f"fixed      {key} = {settings_text.written(value)}" for key, value in values.items() if value is not None),
    ]
    if not settings_text.write(directory / MEASUREMENT.settings, _HEADING, "\n".join(map(printable, lines))):
        problem = f"{MEASUREMENT.settings} is not a file of a measurement, so it stays, and the settings are not saved"
        warn_caller([problem], UserWarning)
