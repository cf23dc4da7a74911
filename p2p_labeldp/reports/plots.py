"""Figures for papers, as PNG, SVG and PDF, with Matplotlib. The same numbers give the same files, byte for byte.

Only this module imports Matplotlib, when it is needed, because that takes a second.
"""

import io
import math
from collections.abc import Mapping, Sequence
from dataclasses import dataclass
from functools import partial
from pathlib import Path
from typing import Any

import numpy as np

FORMATS = ("png", "svg", "pdf")
_STYLE: Any = {
    "font.size": 9,
    "axes.spines.top": False,
    "axes.spines.right": False,
    "axes.grid": True,
    "grid.alpha": 0.25,
    "legend.frameon": False,
    "legend.fontsize": 8,
    "pdf.fonttype": 42,  # embeds fonts as text; some journals reject Type 3 fonts
    "svg.fonttype": "none",
    "svg.hashsalt": "p2p_labeldp",
}
_WITHOUT_DATE: dict[str, dict[str, Any]] = {"png": {}, "svg": {"Date": None}, "pdf": {"CreationDate": None}}
BAND, SHUFFLE, LOCAL, MODEL = "tab:blue", "tab:orange", "0.35", "tab:green"
_NOTE: Any = {"rotation": 90, "ha": "right", "va": "center", "color": LOCAL, "fontsize": 8}
_POINTS: Any = {"fmt": "o", "color": "black", "markersize": 2.5, "capsize": 3, "elinewidth": 1}


@dataclass(frozen=True, slots=True, kw_only=True)
class Band:
    """Epsilons and accuracies to plot for one cluster size.

    Args:
        cluster_size: Number of members.
        measured: Measured lower bound of epsilon.
        exact: Exact epsilon against the learner alone.
        shuffle: Exact epsilon with a trusted shuffler; NaN if the mechanism is not resampling.
        local: Local epsilon.
        accuracy: Accuracy of models trained on reports, if there are any.
        accuracy_non_private: Accuracy of models trained on true labels, if there are any.
        estimate: Lower end, estimate and upper end of the measured epsilon, if there is an interval.
        flip_probability: Flip probability of this size.
        accuracy_estimate: Lower end, estimate and upper end of the accuracy, if there is an interval.
        auc_estimate: The same for the AUC, which only two classes have.
        auc_non_private: AUC of models trained on true labels.
    """

    cluster_size: int
    measured: float
    exact: float
    shuffle: float
    local: float
    accuracy: float | None = None
    accuracy_non_private: float | None = None
    estimate: tuple[float, float, float] | None = None
    flip_probability: float | None = None
    accuracy_estimate: tuple[float, float, float] | None = None
    auc_estimate: tuple[float, float, float] | None = None
    auc_non_private: float | None = None


def bands_against_size(bands: Sequence[Band], *, title: str, stated: str = "resampling, exact") -> Any:
    """Returns a Matplotlib figure of epsilon by cluster size, with accuracy and AUC next to it if there are any.

    Exact epsilons are lines, measured ones points with error bars, and lower bounds triangles. A strip below enlarges
    the error bars. If the flip probability depends on the size, it gets a panel too.

    ``bands`` are ordered by size; infinite epsilons are left out. ``stated`` names the line of exact epsilons.
    """
    import matplotlib
    from matplotlib.figure import Figure

    modelled = [band for band in bands if band.accuracy is not None]
    finite = [band for band in bands if math.isfinite(band.exact)]
    estimated = [band for band in finite if band.estimate and band.exact > 0]
    shown = {"epsilon": True, "flip": len({band.flip_probability for band in bands}) > 1, "accuracy": bool(modelled)}
    panels = [name for name, wanted in shown.items() if wanted]
    ranked = [band for band in bands if band.auc_estimate]
    lower = ["auc" if name == "accuracy" and ranked else name for name in panels]
    mosaic: Any = [panels, lower, ["ratio" if estimated else "epsilon", *lower[1:]]]
    with matplotlib.rc_context(_STYLE):
        figure = Figure(figsize=(2.4 + 2.8 * len(panels), 4.6), layout="constrained")
        vars(figure)["_repr_png_"] = partial(_png, figure)  # otherwise a notebook shows it only after importing pyplot
        axes = figure.subplot_mosaic(mosaic, height_ratios=(2, 1, 1), sharex=True)
        _draw_epsilons(axes["epsilon"], finite, stated)
        if estimated:
            axes["ratio"].axhline(1, color=BAND)
            _draw_estimates(axes["ratio"], estimated, [band.exact for band in estimated])
            axes["ratio"].set(ylabel="measured\n/ exact")
        if "flip" in axes:
            flips: Any = [band.flip_probability for band in bands]
            axes["flip"].plot([band.cluster_size for band in bands], flips, "o-", color="tab:purple", markersize=4)
            axes["flip"].set(ylabel="flip probability $f$ that meets the target", ylim=(0, None))
        if modelled:
            _draw_accuracy(axes["accuracy"], modelled, largest=bands[-1].cluster_size)
        if ranked:
            _draw_auc(axes["auc"], ranked)
        for name in mosaic[-1]:
            axes[name].set(xscale="log", xlabel="cluster size $s$")
            _sizes_as_ticks(axes[name], [band.cluster_size for band in bands])
        figure.suptitle(title, fontsize=9)
        # below the axes, because curves can be anywhere inside
        handles = [handle for name in panels for handle in axes[name].get_legend_handles_labels()[0]]
        if handles:
            _add_legend(figure, handles)
    return figure


def _png(figure: Any) -> bytes:
    picture = io.BytesIO()
    figure.savefig(picture, format="png")
    return picture.getvalue()


def _add_legend(figure: Any, handles: Sequence[Any]) -> None:
    """Puts the legend below the axes, in as many columns as fit. A wider one would be cut off in a saved file."""
    for columns in range(-(-len(handles) // 2), 0, -1):
        legend = figure.legend(handles=handles, loc="outside lower center", ncols=columns)
        if columns == 1 or legend.get_window_extent().width < 0.95 * figure.bbox.width:
            return
        legend.remove()


def privacy_profiles(epsilons: Sequence[float], deltas: Mapping[str, Sequence[float]], *, axes: Any = None) -> Any:
    """Plots delta against epsilon, and returns the axes. ``deltas`` has one value for each epsilon, by adversary.

    The default axes are new ones of ``pyplot``, which a notebook shows.
    """
    if axes is None:
        from matplotlib import pyplot

        _, axes = pyplot.subplots()
    for adversary, values in deltas.items():
        axes.plot(epsilons, [value if value > 0 else math.nan for value in values], label=adversary)
    axes.set(xlabel="epsilon", ylabel="delta", yscale="log")
    axes.legend()
    return axes


def save(figure: Any, path: Path) -> list[Path]:
    """Writes the figure to ``path`` in each of ``FORMATS``, completely or not at all, and returns the paths."""
    import matplotlib

    written = []
    with matplotlib.rc_context(_STYLE):
        for kind in FORMATS:
            target = path.with_suffix(f".{kind}")
            partial = target.with_name(f".{target.name}.partial")
            figure.savefig(partial, format=kind, dpi=200, metadata=_WITHOUT_DATE[kind])
            partial.replace(target)
            written.append(target)
    return written


def _draw_epsilons(axis: Any, bands: Sequence[Band], stated: str) -> None:
    if not bands:
        axis.text(0.5, 0.5, r"no flips: $\varepsilon$ is infinite", transform=axis.transAxes, ha="center")
        return
    sizes = [band.cluster_size for band in bands]
    exact = [band.exact for band in bands]
    if not math.isnan(bands[0].shuffle):
        axis.plot(sizes, [band.local for band in bands], "--", color=LOCAL, label=r"local, $\ln((1-f)/f)$")
        axis.plot(sizes, [band.shuffle for band in bands], "-.", color=SHUFFLE, label="trusted shuffler, exact")
    axis.plot(sizes, exact, "-" if len(sizes) > 1 else "_", color=BAND, markersize=14, label=stated)
    lower = [band.measured or math.nan for band in bands]
    axis.plot(
        sizes, lower, "^", color=BAND, markersize=4.5, markerfacecolor="white", label="at least, from plain rounds"
    )
    if estimated := [band for band in bands if band.estimate]:
        _draw_estimates(axis, estimated, [1] * len(estimated)).set_label("resampling, measured")
    axis.set(ylabel=r"$\varepsilon$ of one label")
    if math.isnan(bands[0].shuffle):
        axis.set_ylim(0, None)
    elif min(exact) > 0:
        axis.set_yscale("log", subs=(2, 5))
        axis.set_ylim(min(exact) / 2, None)  # smaller lower bounds would flatten everything else
        axis.yaxis.set_major_formatter("{x:g}")
        axis.yaxis.set_minor_formatter("{x:g}")


def _draw_estimates(axis: Any, bands: Sequence[Band], units: Sequence[float]) -> Any:
    low, middle, high = np.array([band.estimate for band in bands]).T / units
    return axis.errorbar([band.cluster_size for band in bands], middle, (middle - low, high - middle), **_POINTS)


def _draw_accuracy(axis: Any, bands: Sequence[Band], largest: int) -> None:
    sizes = [band.cluster_size for band in bands]
    private, non_private = [band.accuracy for band in bands], [band.accuracy_non_private for band in bands]
    axis.plot(sizes, non_private, ":", color=MODEL, label="trained on true labels")
    bars = [band for band in bands if band.accuracy_estimate]
    label = "trained on reports" + ", 95 % interval" * bool(bars)
    axis.plot(sizes, private, "o-", color=MODEL, markersize=4.5, label=label)
    if bars:
        _draw_intervals(axis, bars, [band.accuracy_estimate for band in bars])
    axis.set(ylabel="held-out accuracy")
    if largest > sizes[-1]:
        axis.text(0.97, 0.5, "too few rows for larger clusters", transform=axis.transAxes, **_NOTE)


def _draw_auc(axis: Any, bands: Sequence[Band]) -> None:
    sizes, estimates = [band.cluster_size for band in bands], [band.auc_estimate for band in bands]
    axis.plot(sizes, [band.auc_non_private for band in bands], ":", color=MODEL)
    axis.plot(sizes, np.array(estimates)[:, 1], "o-", color=MODEL, markersize=4.5)
    _draw_intervals(axis, bands, estimates)
    axis.set(ylabel="held-out AUC")


def _draw_intervals(axis: Any, bands: Sequence[Band], estimates: Sequence[Any]) -> None:
    low, middle, high = np.array(estimates).T
    errors = np.maximum((middle - low, high - middle), 0)  # rounding can put the mean of equal values beyond an end
    axis.errorbar([band.cluster_size for band in bands], middle, errors, fmt="none", color=MODEL, capsize=3)


def _sizes_as_ticks(axis: Any, sizes: Sequence[int]) -> None:
    if 0 < len(sizes) <= 10:
        axis.set_xticks(sizes, [str(size) for size in sizes], rotation=45 if len(sizes) > 6 else 0)
        axis.xaxis.set_ticks([], minor=True)
