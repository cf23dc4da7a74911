"""The figures of ``measure``: it arranges the panels of epsilon and of the scores, with their title and legends."""

import math
from collections.abc import Sequence
from typing import Any

from p2p_labeldp.measuring.output import epsilon_panel, score_panel
from p2p_labeldp.measuring.output.bands import Band
from p2p_labeldp.reports import plots
from p2p_labeldp.results.leading_score import Score

_STYLE = plots.STYLE | {"axes.titlesize": 10}
_OVERVIEW_STYLE = _STYLE | {"font.size": 10, "legend.fontsize": 9, "axes.titlesize": 11}
_MODEL = "Model quality"


def bands_against_size(
    bands: Sequence[Band],
    *,
    title: str,
    stated: str = "against the learner alone, exact",
    measured: str = "measured",
    scores: Sequence[Score] = (Score.ACCURACY,),
) -> Any:
    """Returns a Matplotlib figure of epsilon by cluster size, with one or two ``scores`` next to it if there are runs.

    Exact epsilons are lines, measured ones points with error bars, and lower bounds triangles. A strip below enlarges
    the error bars. If the flip probability depends on the size, it gets a panel too.

    ``bands`` are ordered by size; infinite epsilons are left out. ``stated`` names the line of exact epsilons, and
    ``measured`` the points. Sizes that failed a check are marked in red, and so is the title.
    """
    scores = scores if any(band.has_runs for band in bands) else ()
    estimated = [band for band in bands if band.estimate and 0 < band.exact < math.inf]
    columns: list[list[str]] = [["epsilon", "epsilon", "ratio" if estimated else "epsilon"]]
    if len({band.flip_probability for band in bands}) > 1:
        columns.append(["flip"] * 3)
    if scores:
        columns.append([scores[0], scores[-1], scores[-1]])
    widths = [0.55 if column[0] == "flip" else 1 for column in columns]
    size = (max(6.5, 4.6 * sum(widths)), 5.6 + 0.15 * title.count("\n"))
    with plots.new_figure(size, _STYLE) as figure:
        mosaic = list(zip(*columns, strict=True))
        axes = figure.subplot_mosaic(mosaic, height_ratios=(2.4, 0.8, 0.8), width_ratios=widths)
        epsilon_panel.draw_detailed(axes["epsilon"], bands, stated=stated, measured=measured)
        if estimated:
            epsilon_panel.draw_ratios(axes["ratio"], estimated)
            _move_sizes_down(axes["epsilon"], axes["ratio"])
        if "flip" in axes:
            epsilon_panel.draw_flips(axes["flip"], bands)
        for score in scores:
            score_panel.draw(axes[score], bands, score)
        if len(scores) > 1:
            _move_sizes_down(axes[scores[0]], axes[scores[1]])
        _add_words(figure, axes["epsilon"], [axes[score] for score in scores], title, bands)
    return figure


def overview_against_size(
    bands: Sequence[Band], *, title: str, stated: str, measured: str, score: Score = Score.ACCURACY
) -> Any:
    """Returns a simpler figure than ``bands_against_size``: epsilon with its estimate, and one ``score``."""
    has_runs = any(band.has_runs for band in bands)
    with plots.new_figure((9, 4.4 + 0.15 * title.count("\n")), _OVERVIEW_STYLE) as figure:
        epsilons, *scores = figure.subplots(1, 1 + has_runs, squeeze=False)[0]
        epsilon_panel.draw_simple(epsilons, bands, stated=stated, measured=measured)
        for panel in scores:
            score_panel.draw(panel, bands, score)
        _add_words(figure, epsilons, scores, title, bands)
    return figure


def epsilon_against_size(bands: Sequence[Band], *, stated: str, measured: str, note: str = "", axes: Any = None) -> Any:
    """Draws the left panel of ``overview_against_size``, and returns the axes. A ``note`` stands at their bottom.

    The default axes are new ones of ``pyplot``, which a notebook shows. Given ``axes`` keep the user's style.
    """
    with plots.given_or_new(axes, _OVERVIEW_STYLE | {"figure.subplot.top": 0.82}) as panel:
        epsilon_panel.draw_simple(panel, bands, stated=stated, measured=measured)
        panel.legend(loc="best")
        if note:
            panel.text(0.5, 0.03, note, transform=panel.transAxes, ha="center", fontsize="small", usetex=False)
    return panel


def _move_sizes_down(upper: Any, lower: Any) -> None:
    """Lets two panels share the sizes of the upper one, which are then written only below the lower one."""
    lower.sharex(upper)
    lower.set_xlabel(upper.get_xlabel())
    upper.set_xlabel("")
    upper.tick_params(labelbottom=False)


def _add_words(figure: Any, epsilons: Any, scores: Sequence[Any], title: str, bands: Sequence[Band]) -> None:
    """Adds the title, and a legend below each side, clear of all curves."""
    has_failed = any(band.has_failed for band in bands)
    is_too_long = max(map(len, title.splitlines()), default=0) > 16 * figure.get_figwidth()  # wrapping is slow
    figure.suptitle(title, fontsize=9, color=epsilon_panel.FAILED if has_failed else "black", wrap=is_too_long)
    _add_legend(figure, [epsilons], "outside lower left")
    if scores:
        scores[0].set_title(_MODEL)
        _add_legend(figure, scores, "outside lower right")


def _add_legend(figure: Any, panels: Sequence[Any], place: str) -> None:
    handles = {}
    for panel in panels:
        for handle, label in zip(*panel.get_legend_handles_labels(), strict=True):
            handles[label] = handle
    if handles:
        figure.legend(handles.values(), handles.keys(), loc=place, ncols=1 if len(handles) <= 5 else 2, columnspacing=1)
