"""Writes ``sweep-settings.txt``, which tells a person what was run in a directory."""

from pathlib import Path
from typing import Any

from p2p_labeldp._version import __version__
from p2p_labeldp.common_settings import CLUSTERS, EPSILON
from p2p_labeldp.config.grid import Grid
from p2p_labeldp.config.origins import KEYS, changed, value_of
from p2p_labeldp.config.saved_sweeps import SAVED, SETTINGS, TABLE
from p2p_labeldp.series import settings_text
from p2p_labeldp.sweeping.computing.plan import SweepPlan
from p2p_labeldp.sweeping.record import NOT_PRIVATE
from p2p_labeldp.user_io.wording import printable

_HEADING = f"""\
The settings of a sweep
{NOT_PRIVATE}
Do not share {SAVED} if the labels are your own, because others could test guesses of them with its digests.
The first paragraph below is the sweep of {TABLE} and the figure. Further ones are earlier sweeps, whose runs
{SAVED} keeps too. A key that is not listed has its default, which can depend on the data and on other keys."""
_ALWAYS_LISTED = ("data.test_share", CLUSTERS.key, "mechanism.kind", EPSILON.key, "learner.model")
"""The keys that a reader needs even if they have their defaults."""


def description(plan: SweepPlan, command: str) -> str:
    """Returns the paragraph of a sweep. A Python call has no ``command``."""
    grid = plan.grid
    seeds = dict.fromkeys([grid.seeds[0], grid.seeds[-1]])
    lines = [
        f"command  {command or 'sweep() in Python'}",
        f"version  {__version__}",
        f"engine   {plan.engine}",
        f"seeds    {' to '.join(map(str, seeds))}",
        *(f"varied   {key} = {settings_text.written(values)}" for key, values in grid.varied.items()),
        *(f"fixed    {key} = {settings_text.written(value)}" for key, value in _fixed_settings(grid).items()),
    ]
    return "\n".join(map(printable, lines))


def _fixed_settings(grid: Grid) -> dict[str, Any]:
    """Returns the settings that all points share, if they were given, differ from the default, or are always listed."""
    first = grid.first
    listed = {*first.given, *changed(first.config), *_ALWAYS_LISTED} - grid.varied.keys()
    if (
        first.config.clusters.size
        or first.config.data.groups
        or (first.source.is_table and CLUSTERS.key not in first.given)
    ):
        listed.discard(CLUSTERS.key)  # the number then follows from the data
    fixed = {key: value_of(first.config, key) for key in KEYS if key in listed}
    for point in grid.points():
        config = grid.at(point).config
        fixed = {key: value for key, value in fixed.items() if value is not None and value_of(config, key) == value}
    return fixed


def write(directory: Path, paragraph: str) -> bool:
    """Makes this paragraph the first. Returns False, and changes nothing, if a user's own file has that name."""
    return settings_text.write(directory / SETTINGS, _HEADING, paragraph)
