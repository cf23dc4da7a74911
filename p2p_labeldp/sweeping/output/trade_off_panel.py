"""The panel of the paper's trade-off: the excess risk against the heterogeneity of the clusters.

Unlike the other panels, it has a measured mean on both axes. So each point is named by its value of the first setting.
"""

from collections.abc import Sequence
from typing import Any

import numpy as np

from p2p_labeldp.reports import plots
from p2p_labeldp.sweeping.computing.setting_names import name_of
from p2p_labeldp.sweeping.means import PointMeans
from p2p_labeldp.sweeping.output import quantities, scores
from p2p_labeldp.sweeping.output.score_panel import SweepLine
from p2p_labeldp.sweeping.output.setting_labels import value_of
from p2p_labeldp.sweeping.record import SweepRecord

CAPTION = "φ is estimated, and the excess risk is half the Brier score, minus that without privacy."
_LETTER_WIDTH, _LINE_HEIGHT = 0.03, 0.06  # as shares of the panel


def is_shown(sweep: SweepRecord) -> bool:
    return quantities.is_shown(sweep, quantities.excess_risk)


def draw(axes: Any, sweep: SweepRecord, lines: Sequence[SweepLine], incomplete: dict[str, Any]) -> None:
    """Draws the means with their intervals. One that leaves out failed runs gets only the marker ``incomplete``."""
    key, values = next(iter(sweep.varied.items()))
    axes.set(xlabel="heterogeneity φ of the clusters", ylabel="excess risk (smaller is better)")
    axes.set_title(f"named by {name_of(key)}", fontsize=9)
    axes.axhline(0, color=plots.LOCAL, linestyle=":", linewidth=1, zorder=1)
    drawn = []
    for line in lines:
        points = [point for point in line.points if point.excess_risk.mean is not None]
        if all(isinstance(value, int | float) for value in values):
            points.sort(key=lambda point: point.settings[key])
        complete = [point for point in points if not scores.lacks_models(sweep, point)]
        axes.plot(*_means(complete).T, **line.style)
        axes.plot(*_means([point for point in points if point not in complete]).T, **line.style | incomplete)
        _draw_intervals(axes, complete, line.style["color"])
        drawn += points
    phis = [phi for point in drawn for phi in point.heterogeneity.runs]
    risks = [0.0, *(risk for point in drawn for risk in point.excess_risk.runs)]
    axes.set(xlim=_around(phis), ylim=_around(risks))  # the interval of a few runs can be vast, and leaves the panel
    axes.locator_params(axis="x", nbins=5)
    _name_points(axes, _means(drawn), [value_of(key, point.settings[key], values) for point in drawn])


def _around(values: Sequence[float]) -> tuple[float, float]:
    margin = 0.12 * (max(values) - min(values)) or 0.01
    return min(values) - margin, max(values) + margin


def _means(points: Sequence[PointMeans]) -> Any:
    return np.array([(point.heterogeneity.mean, point.excess_risk.mean) for point in points]).reshape(-1, 2)


def _draw_intervals(axes: Any, points: Sequence[PointMeans], colour: str) -> None:
    bars = {"color": colour, "alpha": 0.6, "linewidth": 1, "zorder": 1}
    for point in points:
        phi, risk = point.heterogeneity, point.excess_risk
        if risk.low is not None:
            axes.vlines(phi.mean, risk.low, risk.high, **bars)
            axes.hlines(risk.mean, phi.low, phi.high, **bars)


def _name_points(axes: Any, places: Any, names: Sequence[str]) -> None:
    """Writes each name beside its point, unless it would touch an earlier one."""
    size = (_LETTER_WIDTH * (1 + max(map(len, names))), _LINE_HEIGHT)
    gap = np.ptp([axes.get_xlim(), axes.get_ylim()], axis=1) * size
    taken: list[Any] = []
    for place, name in zip(places, names, strict=True):
        if not any((abs(place - other) < gap).all() for other in taken):
            axes.annotate(name, place, (-4, 4), textcoords="offset points", ha="right", fontsize=8.5)
            taken.append(place)
