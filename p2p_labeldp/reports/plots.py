"""Figures for papers, as PNG, SVG and PDF, with Matplotlib. The same numbers give the same files, byte for byte.

Matplotlib is imported only when it is needed, because that takes a second. The colours and sizes here suit Matplotlib's
defaults, so every figure is made within ``default_style``, whatever the user's own settings are.
"""

import io
import math
import os
import sys
import textwrap
import warnings
from collections.abc import Iterator, Mapping, Sequence
from contextlib import contextmanager, suppress
from dataclasses import dataclass
from functools import partial
from pathlib import Path
from typing import Any

import numpy as np

from p2p_labeldp.errors import warn_caller
from p2p_labeldp.user_io.wording import printable

FORMATS = ("png", "svg", "pdf")
DPI = 200
STYLE: Any = {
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
_OVERVIEW_STYLE = STYLE | {"font.size": 10, "legend.fontsize": 9, "axes.titlesize": 10}
_WITHOUT_DATE: dict[str, dict[str, Any]] = {"png": {}, "svg": {"Date": None}, "pdf": {"CreationDate": None}}
BAND = "tab:blue"
SHUFFLE = "tab:blue"
LOCAL = "0.35"
MODEL = "tab:green"
"""The colour of resampling in all figures: of its epsilon, and of the scores of models trained on its reports."""
FLIPPING = "tab:orange"
"""The colour of randomized response alone."""
DP_SGD = "tab:purple"
_PAPER = "tab:brown"
_FAILED = "tab:red"
_NOTE: Any = {"ha": "right", "va": "bottom", "color": LOCAL, "fontsize": 8}
_LEAST_ACCURACY_RANGE = 0.25  # on a shorter axis, differences of a few held-out rows would look like a trend
_RING: Any = {"color": "black", "markersize": 10, "markerfacecolor": "none"}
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
        paper: The order of magnitude of epsilon that arXiv 2110.02159 gives; infinite or None where it gives none.
        has_single_cluster_runs: Whether a run behind the accuracy had only one cluster.
        has_failed: Whether the rounds failed a check, so that ``exact`` may not hold for them.
        auc: AUC of models trained on reports.
        delta: The delta at which ``exact`` holds.
        accuracy_constant: Accuracy of always predicting the most frequent class.
        has_larger_clusters: Whether the clusters behind the accuracy were much larger than ``cluster_size``.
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
    paper: float | None = None
    has_single_cluster_runs: bool = False
    has_failed: bool = False
    auc: float | None = None
    delta: float = 0.0
    accuracy_constant: float | None = None
    has_larger_clusters: bool = False


@contextmanager
def default_style(changes: Mapping[str, Any] | None = None) -> Iterator[None]:
    """Replaces the user's settings of Matplotlib during the block by its defaults, with some ``changes``."""
    matplotlib = _import_matplotlib()
    current = matplotlib.rcParams
    names = matplotlib.rcParamsDefault.keys() - {"backend"}  # reading that one would load the backend
    defaults = {name: matplotlib.rcParamsDefault[name] for name in names}
    differing = {name: value for name, value in defaults.items() if current[name] != value}
    with matplotlib.rc_context({**differing, **(changes or {})}), warnings.catch_warnings():
        # A user's letter that the font lacks becomes a box.
        warnings.filterwarnings("ignore", "Glyph .* missing from|Matplotlib currently does not support", UserWarning)
        yield


@contextmanager
def warning_of_failure(consequence: str, *, what: str = "figure") -> Iterator[None]:
    """Turns an error into a warning. Matplotlib has many kinds, and none is a reason to withhold an answer."""
    try:
        yield
    except Exception as exc:
        reason = printable(textwrap.shorten(str(exc), 200)) or type(exc).__name__
        warn_caller([f"the {what} could not be drawn ({reason}), {consequence}"], UserWarning)


def _import_matplotlib() -> Any:
    """Imports Matplotlib even if ``MPLBACKEND`` names an unknown backend, as it can in a command of a notebook.

    Files need no backend. One that exists is still selected, for the caller's own figures.
    """
    backend = None if "matplotlib" in sys.modules else os.environ.pop("MPLBACKEND", None)
    try:
        import matplotlib
    finally:
        if backend is not None:
            os.environ["MPLBACKEND"] = backend
    if backend:
        with suppress(ValueError):
            matplotlib.rcParams["backend"] = backend
    return matplotlib


@contextmanager
def new_figure(size: tuple[float, float], style: Mapping[str, Any]) -> Iterator[Any]:
    """Yields a figure to draw on. It keeps its look if the caller shows or saves it later, under other settings."""
    with default_style(style):
        from matplotlib.figure import Figure

        figure = Figure(figsize=size, layout="constrained")
        # Otherwise a notebook shows it only after importing pyplot.
        vars(figure)["_repr_png_"] = partial(as_png, figure)
        vars(figure)["savefig"] = partial(_save_on_own_ground, figure)
        yield figure
        _create_ticks(figure)


@contextmanager
def new_pyplot_figure(style: Mapping[str, Any], **options: Any) -> Iterator[Any]:
    """Like ``new_figure``, but the figure belongs to ``pyplot``, so that a notebook or ``pyplot.show`` shows it."""
    _import_matplotlib()
    from matplotlib import pyplot

    # The first figure loads a notebook's backend, whose settings the end of the block would undo.
    figure = pyplot.figure(facecolor="white", **options)
    with default_style({**style, "interactive": pyplot.isinteractive()}):
        vars(figure)["savefig"] = partial(_save_on_own_ground, figure)
        yield figure
        _create_ticks(figure)


@contextmanager
def given_or_new(axes: Any, style: Mapping[str, Any] | None = None) -> Iterator[Any]:
    """Yields the user's ``axes``, which keep their style. In place of None, it yields new axes of ``pyplot``."""
    if axes is not None:
        yield axes
        return
    with new_pyplot_figure(style or {}) as figure:
        yield figure.subplots()


def _create_ticks(figure: Any) -> None:
    """Creates the first ticks, which later ones copy. Otherwise they would get the style in which they are drawn."""
    for panel in figure.axes:
        for axis in (panel.xaxis, panel.yaxis):
            axis.get_major_ticks(1)
            axis.get_minor_ticks(1)


def _save_on_own_ground(figure: Any, *arguments: Any, **options: Any) -> None:
    """Like ``Figure.savefig``, but ignores the black ground that a dark style gives to saved files."""
    with _import_matplotlib().rc_context({"savefig.facecolor": "auto"}):
        type(figure).savefig(figure, *arguments, **options)


def bands_against_size(
    bands: Sequence[Band], *, title: str, stated: str = "resampling, exact", measured: str = "resampling, measured"
) -> Any:
    """Returns a Matplotlib figure of epsilon by cluster size, with accuracy and AUC next to it if there are any.

    Exact epsilons are lines, measured ones points with error bars, and lower bounds triangles. A strip below enlarges
    the error bars. If the flip probability depends on the size, it gets a panel too.

    ``bands`` are ordered by size; infinite epsilons are left out. ``stated`` names the line of exact epsilons, and
    ``measured`` the points. Sizes that failed a check are marked in red, and so is the title.
    """
    modelled = [band for band in bands if band.accuracy is not None]
    finite = [band for band in bands if math.isfinite(band.exact)]
    estimated = [band for band in finite if band.estimate and band.exact > 0]
    shown = {"epsilon": True, "flip": len({band.flip_probability for band in bands}) > 1, "accuracy": bool(modelled)}
    panels = [name for name, wanted in shown.items() if wanted]
    ranked = [band for band in modelled if band.auc_estimate]
    lower = ["auc" if name == "accuracy" and ranked else name for name in panels]
    mosaic: Any = [panels, lower, ["ratio" if estimated else "epsilon", *lower[1:]]]
    with new_figure((2.4 + 2.8 * len(panels), 4.6), STYLE) as figure:
        axes = figure.subplot_mosaic(mosaic, height_ratios=(2, 1, 1), sharex=True)
        _draw_epsilons(axes["epsilon"], finite, stated, measured)
        _mark_failures(axes["epsilon"], bands)
        if estimated:
            axes["ratio"].axhline(1, color=_epsilon_colour(bands))
            _draw_estimates(axes["ratio"], estimated, [band.exact for band in estimated])
            axes["ratio"].set(ylabel="estimate\n/ exact")
        if "flip" in axes:
            _draw_line(axes["flip"], bands, "flip_probability", "o-", color="tab:purple", markersize=4)
            axes["flip"].set(ylabel="flip probability $f$ that meets the target", ylim=(0, None))
        if modelled:
            _draw_accuracy(axes["accuracy"], modelled, largest=bands[-1].cluster_size)
        if ranked:
            _draw_score(axes["auc"], ranked, "auc")
            axes["auc"].set(ylabel="held-out AUC")
        for name in mosaic[-1]:
            _label_sizes(axes[name], bands)
        _add_title(figure, title, bands)
        _add_legend(figure, [axes[name] for name in panels])
    return figure


def overview_against_size(bands: Sequence[Band], *, title: str, stated: str, measured: str) -> Any:
    """Returns a simpler figure than ``bands_against_size``: epsilon with its estimate, delta, and the accuracy.

    A size without an estimate shows its lower bound instead.
    """
    modelled = [band for band in bands if band.accuracy is not None]
    has_delta = all(band.delta and math.isfinite(band.exact) for band in bands)
    shown = {"epsilon": True, "delta": has_delta, "accuracy": bool(modelled)}
    height = 3.7 + 0.15 * title.count("\n")
    with new_figure((9, height), _OVERVIEW_STYLE) as figure:
        axes = figure.subplot_mosaic([[name for name in shown if shown[name]]], sharex=True)
        _draw_main_epsilons(axes["epsilon"], bands, stated, measured)
        figure.legend(*axes["epsilon"].get_legend_handles_labels(), loc="outside lower left")
        if "delta" in axes:
            _draw_line(axes["delta"], bands, "delta", "o-", color=_epsilon_colour(bands), markersize=4.5)
            name = r"$\delta = 1/s^2$" if _is_resampling(bands) else r"$\delta$"
            axes["delta"].set(title=r"Privacy: a smaller $\delta$ is better", ylabel=name, yscale="log")
        if modelled:
            _draw_accuracy(axes["accuracy"], modelled, largest=bands[-1].cluster_size)
            axes["accuracy"].set(title="Accuracy of the model")
            figure.legend(*axes["accuracy"].get_legend_handles_labels(), loc="outside lower right", ncols=2)
        for axis in figure.axes:
            _label_sizes(axis, bands)
        _add_title(figure, title, bands)
    return figure


def epsilon_against_size(bands: Sequence[Band], *, stated: str, measured: str, note: str = "", axes: Any = None) -> Any:
    """Draws the left panel of ``overview_against_size``, and returns the axes. A ``note`` stands at their bottom.

    The default axes are new ones of ``pyplot``, which a notebook shows. Given ``axes`` keep the user's style.
    """
    with given_or_new(axes, _OVERVIEW_STYLE) as panel:
        _draw_main_epsilons(panel, bands, stated, measured)
        _label_sizes(panel, bands)
        panel.legend(loc="best")
        if note:
            panel.text(0.5, 0.03, note, transform=panel.transAxes, ha="center", fontsize="small", usetex=False)
    return panel


def _is_resampling(bands: Sequence[Band]) -> bool:
    return any(band.flip_probability is not None for band in bands)


def _epsilon_colour(bands: Sequence[Band]) -> str:
    return MODEL if _is_resampling(bands) else BAND


def _draw_line(axis: Any, bands: Sequence[Band], field: str, shape: str, **style: Any) -> None:
    """Draws a field of the bands against their sizes. A line through a single size is widened, so that it shows."""
    sizes: list[float] = [band.cluster_size for band in bands]
    values = [getattr(band, field) for band in bands]
    if len(bands) == 1 and shape in ("-", "--", "-.", ":"):
        axis.plot([sizes[0] / 1.2, sizes[0] * 1.2], values * 2, shape, color=style["color"])
    axis.plot(sizes, values, shape, **style)


def _draw_main_epsilons(axis: Any, bands: Sequence[Band], stated: str, measured: str) -> None:
    _draw_line(axis, bands, "exact", "-", color=_epsilon_colour(bands), linewidth=2, label=stated)
    if _is_resampling(bands) and not any(band.has_failed for band in bands):  # a fault can be in the flips
        _draw_line(axis, bands, "local", "--", color=LOCAL, label=r"local $\varepsilon$, against malicious members")
    if estimated := [band for band in bands if band.estimate]:
        _draw_estimates(axis, estimated, [1] * len(estimated)).set_label(measured)
    if bounded := [band for band in bands if band.measured and not band.estimate]:
        _draw_line(axis, bounded, "measured", "^", color="black", markerfacecolor="white", label="at least")
    _mark_failures(axis, bands)
    axis.set(title=r"Privacy: a smaller $\varepsilon$ is better", ylabel=r"$\varepsilon$ of one label")
    axis.set_ylim(0, 1.05 * axis.get_ylim()[1])


def _mark_failures(axis: Any, bands: Sequence[Band]) -> None:
    """Draws a red stripe at each size that failed a check, and crosses out its exact epsilon."""
    failed = [band for band in bands if band.has_failed]
    for band in failed:
        axis.axvline(band.cluster_size, color=_FAILED, alpha=0.2, linewidth=16, zorder=0)
    if failed:
        _draw_line(axis, failed, "exact", "X", color=_FAILED, markersize=9, label="check failed")


def _add_title(figure: Any, title: str, bands: Sequence[Band]) -> None:
    has_failed = any(band.has_failed for band in bands)
    is_too_long = max(map(len, title.splitlines()), default=0) > 16 * figure.get_figwidth()  # wrapping is slow
    figure.suptitle(title, fontsize=9, color=_FAILED if has_failed else "black", wrap=is_too_long)


def as_png(figure: Any, *, dpi: float | None = None) -> bytes:
    """Returns a figure as a PNG file."""
    picture = io.BytesIO()
    with default_style(STYLE):
        figure.savefig(picture, format="png", dpi=dpi)
    return picture.getvalue()


def _add_legend(figure: Any, panels: Sequence[Any]) -> None:
    """Puts the legend below the panels, clear of all curves, in as many columns as fit into a saved file."""
    handles = [handle for panel in panels for handle in panel.get_legend_handles_labels()[0]]
    for columns in range(-(-len(handles) // 2), 0, -1):
        legend = figure.legend(handles=handles, loc="outside lower center", ncols=columns)
        if columns == 1 or legend.get_window_extent().width < 0.95 * figure.bbox.width:
            return
        legend.remove()


def privacy_profiles(epsilons: Sequence[float], deltas: Mapping[str, Sequence[float]], *, axes: Any = None) -> Any:
    """Plots delta against epsilon, and returns the axes. ``deltas`` has one value for each epsilon, by adversary.

    The default axes are new ones of ``pyplot``, which a notebook shows. Given ``axes`` keep the user's style.
    """
    with given_or_new(axes) as panel:
        for adversary, values in deltas.items():
            panel.plot(epsilons, [value if value > 0 else math.nan for value in values], label=adversary)
        panel.set(xlabel="epsilon", ylabel="delta", yscale="log")
        panel.legend()
    return panel


def save(figure: Any, path: Path, *, without: str | None = None) -> list[Path]:
    """Writes the figure to ``path`` in each of ``FORMATS`` but ``without``, and returns the paths.

    Each file is written completely or not at all.
    """
    written = []
    with default_style(STYLE), _laid_out_once(figure):
        for kind in (kind for kind in FORMATS if kind != without):
            target = path.with_suffix(f".{kind}")
            partial = target.with_name(f".{target.name}.partial")
            try:
                figure.savefig(partial, format=kind, dpi=DPI, metadata=_WITHOUT_DATE[kind])
                partial.replace(target)
            finally:
                partial.unlink(missing_ok=True)
            written.append(target)
    return written


@contextmanager
def _laid_out_once(figure: Any) -> Iterator[None]:
    """Arranges the panels now, and not again for each format, because that takes longer than drawing them."""
    engine = figure.get_layout_engine()
    if engine is not None:
        engine.execute(figure)
    figure.set_layout_engine(None)  # within `default_style`, this selects no engine
    try:
        yield
    finally:
        figure.set_layout_engine(engine)


def _draw_epsilons(axis: Any, bands: Sequence[Band], stated: str, measured: str) -> None:
    if not bands:
        axis.text(0.5, 0.5, r"no flips: $\varepsilon$ is infinite", transform=axis.transAxes, ha="center")
        return
    sizes = [band.cluster_size for band in bands]
    exact = [band.exact for band in bands]
    if not math.isnan(bands[0].shuffle):
        _draw_line(axis, bands, "local", "--", color=LOCAL, label=r"local, $\ln((1-f)/f)$")
        _draw_line(axis, bands, "shuffle", "-.", color=SHUFFLE, label="trusted shuffler, exact")
    colour = _epsilon_colour(bands)
    _draw_line(axis, bands, "exact", "-", color=colour, label=stated)
    with_rate = [band for band in bands if band.paper is not None and math.isfinite(band.paper)]
    rates = [band.paper or 0.0 for band in with_rate]
    if rates:
        label = "paper's rate $(fs)^{-1/2}$, not a bound"
        _draw_line(axis, with_rate, "paper", ".:", color=_PAPER, label=label)
    lower = [band.measured or math.nan for band in bands]
    (triangles,) = axis.plot(sizes, lower, "^", color=colour, markersize=4.5, markerfacecolor="white")
    if estimated := [band for band in bands if band.estimate]:
        _draw_estimates(axis, estimated, [1] * len(estimated)).set_label(measured)
    axis.set(ylabel=r"$\varepsilon$ of one label")
    if math.isnan(bands[0].shuffle):
        axis.set_ylim(0, None)
    elif min(exact) > 0:
        axis.set_yscale("log", subs=(2, 5))
        lowest = min([min(exact) / 2, *(0.85 * rate for rate in rates)])
        axis.set_ylim(lowest, None)  # smaller lower bounds would flatten everything else
        axis.yaxis.set_major_formatter("{x:g}")
        axis.yaxis.set_minor_formatter("{x:g}")
    if any(bound >= axis.get_ylim()[0] for bound in lower):
        triangles.set_label("at least, from plain rounds")


def _draw_estimates(axis: Any, bands: Sequence[Band], units: Sequence[float]) -> Any:
    low, middle, high = np.array([band.estimate for band in bands]).T / units
    return axis.errorbar([band.cluster_size for band in bands], middle, (middle - low, high - middle), **_POINTS)


def _draw_score(axis: Any, bands: Sequence[Band], score: str) -> None:
    """Draws the ``accuracy`` or the ``auc`` with its intervals. Rings mark runs that had only one cluster."""
    _draw_line(axis, bands, f"{score}_non_private", ":", color=LOCAL, label="without privacy")
    label = "resampling" if _is_resampling(bands) else "trained on reports"
    if bars := [band for band in bands if getattr(band, f"{score}_estimate")]:
        low, middle, high = np.array([getattr(band, f"{score}_estimate") for band in bars]).T
        errors = np.maximum((middle - low, high - middle), 0)  # rounding can put the mean of equal values beyond an end
        axis.errorbar([band.cluster_size for band in bars], middle, errors, fmt="none", color=MODEL, capsize=3)
        label += ", 95 % interval"
    _draw_line(axis, bands, score, "o-", color=MODEL, markersize=4.5, label=label)
    if single := [band for band in bands if band.has_single_cluster_runs]:
        _draw_line(axis, single, score, "o", label="runs with a single cluster", **_RING)


def _draw_accuracy(axis: Any, bands: Sequence[Band], largest: int) -> None:
    if bands[0].accuracy_constant is not None:
        _draw_line(axis, bands, "accuracy_constant", "-.", color="0.6", label="best constant")
    _draw_score(axis, bands, "accuracy")
    if larger := [band for band in bands if band.has_larger_clusters and not band.has_single_cluster_runs]:
        _draw_line(axis, larger, "accuracy", "s", label="clusters were much larger", **_RING)
    axis.margins(y=0.13)
    low, high = axis.get_ylim()
    top = min(1.01, max(high, (low + high + _LEAST_ACCURACY_RANGE) / 2))
    axis.set(ylabel="held-out accuracy", ylim=(min(low, top - _LEAST_ACCURACY_RANGE), top))
    if largest > bands[-1].cluster_size:
        axis.text(1, 0.01, "too few rows for larger clusters", transform=axis.transAxes, **_NOTE)


def _label_sizes(axis: Any, bands: Sequence[Band]) -> None:
    axis.set(xscale="log", xlabel="cluster size $s$")
    sizes = [band.cluster_size for band in bands]
    if 0 < len(sizes) <= 10:
        axis.set_xticks(sizes, [str(size) for size in sizes], rotation=45 if len(sizes) > 6 else 0)
        axis.xaxis.set_ticks([], minor=True)
