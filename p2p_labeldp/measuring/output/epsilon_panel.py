"""Draws epsilon against the cluster size. All adversaries of a size are compared at the delta of the learner alone."""

import math
from collections.abc import Callable, Sequence
from typing import Any

import numpy as np

from p2p_labeldp.measuring.output import size_axes
from p2p_labeldp.measuring.output.bands import Band
from p2p_labeldp.reports import plots

FAILED = "tab:red"
_COLLUDER = "tab:pink"
_BESIDE = "tab:purple"  # the usual colour of resampling is that of the variant's scores here
_PAPER = "tab:brown"
_TITLE = "Privacy: lower ε is better"
_SIZE = "cluster size s"
_AT_LEAST = "measured lower bound"
_ATTACKED = "measured lower bound: the true ε is at least this"
_EPSILON = "ε of one label"
_LOCAL = "against the learner and a malicious member (local ε)"
_POINTS: Any = {"fmt": "o", "color": "black", "markersize": 2.5, "capsize": 3, "elinewidth": 1}


def draw_simple(axis: Any, bands: Sequence[Band], *, stated: str, measured: str) -> None:
    """Draws the exact, the local and the measured epsilon. A size without an estimate shows its lower bound instead."""
    if any(band.is_variant for band in bands):
        _draw_variant(axis, bands, stated, measured)
        return
    _draw_line(axis, bands, lambda band: band.exact, "-", color=_colour(bands), linewidth=2, label=stated)
    if any(band.resamples for band in bands) and not _has_failed(bands):
        _draw_line(axis, bands, lambda band: band.local, "--", color=plots.LOCAL, label=_LOCAL)
    if estimated := [band for band in bands if band.estimate]:
        _draw_estimates(axis, estimated, [1] * len(estimated)).set_label(measured)
    if bounded := [band for band in bands if band.measured and not band.estimate]:
        _draw_line(
            axis, bounded, lambda band: band.measured, "^", color="black", markerfacecolor="white", label=_AT_LEAST
        )
    _finish(axis, bands)
    axis.set_ylim(0, 1.05 * axis.get_ylim()[1])


def draw_detailed(axis: Any, bands: Sequence[Band], *, stated: str, measured: str) -> None:
    """Also draws the epsilon with one colluder, that of a shuffler, the paper's rate, and all lower bounds."""
    if any(band.is_variant for band in bands):
        _draw_variant(axis, bands, stated, measured)
        return
    if finite := [band for band in bands if math.isfinite(band.exact)]:
        _draw_all_epsilons(axis, finite, stated, measured)
    else:
        axis.text(0.5, 0.5, "no flips: ε is infinite", transform=axis.transAxes, ha="center")
    _finish(axis, bands)


def draw_ratios(axis: Any, bands: Sequence[Band]) -> None:
    """Enlarges the error bars of bands that have an estimate, by dividing them by the exact epsilon."""
    axis.set_xscale("log")
    axis.axhline(1, color=_colour(bands))
    _draw_estimates(axis, bands, [band.exact for band in bands])
    axis.set(ylabel="estimate\n/ exact")


def draw_flips(axis: Any, bands: Sequence[Band]) -> None:
    """Draws the flip probability of each size."""
    _draw_line(axis, bands, lambda band: band.flip_probability, "o-", color="tab:purple", markersize=4)
    axis.set(title="Noise", ylabel="flip probability", ylim=(0, None))
    size_axes.label_sizes(axis, bands, [band.cluster_size for band in bands], _SIZE, most=5)


def _draw_variant(axis: Any, bands: Sequence[Band], stated: str, measured: str) -> None:
    """Draws a user's mechanism. Its lower bound is the main line, because that is all that is known of its epsilon."""
    style: Any = {"color": "black", "linewidth": 2, "markerfacecolor": "white"}
    _draw_line(axis, bands, lambda band: band.measured, "^-", label=_ATTACKED, **style)
    if claimed := [band for band in bands if math.isfinite(band.exact)]:
        _draw_line(axis, claimed, lambda band: band.exact, "--", color=plots.BAND, label=stated)
    resampling = "plain resampling" if bands[0].flip_probability is None else "plain resampling, same flips"
    if beside := [band for band in bands if band.measured_of_resampling is not None]:
        style |= {"color": _BESIDE, "label": f"{resampling}: lower bound by the same attack"}
        _draw_line(axis, beside, lambda band: band.measured_of_resampling, "^-", **style)
    if beside := [band for band in bands if band.of_resampling is not None]:
        _draw_line(axis, beside, lambda band: band.of_resampling, ".:", color=_BESIDE, label=f"{resampling}: exact ε")
    if estimated := [band for band in bands if band.estimate]:
        _draw_estimates(axis, estimated, [1] * len(estimated)).set_label(measured)
    _finish(axis, bands)
    axis.set_ylim(0, 1.1 * axis.get_ylim()[1])


def _draw_all_epsilons(axis: Any, bands: Sequence[Band], stated: str, measured: str) -> None:
    """Draws the strongest adversary first, so that the legend has the order of the lines."""
    has_shuffler = not math.isnan(bands[0].shuffle)
    if has_shuffler or bands[0].resamples:
        _draw_line(axis, bands, lambda band: band.local, "--", color=plots.LOCAL, label=_LOCAL, zorder=3)
    if not _has_failed(bands) and any(band.colluder is not None for band in bands):
        label = "against the learner and one colluding member"
        _draw_line(axis, bands, lambda band: band.colluder, "s-", color=_COLLUDER, markersize=4, label=label)
    _draw_line(axis, bands, lambda band: band.exact, "-", color=_colour(bands), linewidth=2, label=stated)
    if estimated := [band for band in bands if band.estimate]:
        _draw_estimates(axis, estimated, [1] * len(estimated)).set_label(measured)
    lower = [band.measured or math.nan for band in bands]
    sizes = [band.cluster_size for band in bands]
    (triangles,) = axis.plot(sizes, lower, "^", color="black", markersize=4.5, markerfacecolor="white")
    if has_shuffler:
        label = "trusted shuffler, same flips"
        _draw_line(axis, bands, lambda band: band.shuffle, "-.", color=plots.SHUFFLE, linewidth=1, label=label)
    with_rate = [band for band in bands if band.paper is not None and math.isfinite(band.paper)]
    if with_rate:
        label = "paper's asymptotic rate, no guarantee"
        _draw_line(axis, with_rate, lambda band: band.paper, ".:", color=_PAPER, linewidth=1, label=label)
    least = min(band.exact for band in bands)
    if has_shuffler and least > 0:
        axis.set_yscale("log", subs=(2, 5))
        lowest = min([least / 2, *(0.85 * (band.paper or 0.0) for band in with_rate)])
        axis.set_ylim(lowest, None)  # smaller lower bounds would flatten everything else
        axis.yaxis.set_major_formatter("{x:g}")
        axis.yaxis.set_minor_formatter("{x:g}")
    else:
        axis.set_ylim(0, None)
    if any(bound >= axis.get_ylim()[0] for bound in lower):
        triangles.set_label(_AT_LEAST)


def _finish(axis: Any, bands: Sequence[Band]) -> None:
    """Marks each size that failed a check with a red stripe and a cross, and names the panel and its axes."""
    failed = [band for band in bands if band.has_failed]
    for band in failed:
        axis.axvline(band.cluster_size, color=FAILED, alpha=0.2, linewidth=16, zorder=0)
    if failed:
        _draw_line(axis, failed, lambda band: band.exact, "X", color=FAILED, markersize=9, label="check failed")
    axis.set(title=_TITLE, ylabel=_EPSILON)
    size_axes.label_sizes(axis, bands, [band.cluster_size for band in bands], _SIZE)
    size_axes.label_deltas(axis, bands)


def _has_failed(bands: Sequence[Band]) -> bool:
    """Returns whether a check failed. The fault can be in the flips, on which the other adversaries' epsilons rest."""
    return any(band.has_failed for band in bands)


def _colour(bands: Sequence[Band]) -> str:
    return plots.MODEL if any(band.resamples for band in bands) else plots.BAND


def _draw_line(
    axis: Any, bands: Sequence[Band], read: Callable[[Band], float | None], shape: str, **style: Any
) -> None:
    sizes = [band.cluster_size for band in bands]
    size_axes.draw_line(axis, sizes, [read(band) for band in bands], shape, **style)


def _draw_estimates(axis: Any, bands: Sequence[Band], units: Sequence[float]) -> Any:
    low, middle, high = np.array([band.estimate for band in bands]).T / units
    return axis.errorbar([band.cluster_size for band in bands], middle, (middle - low, high - middle), **_POINTS)
