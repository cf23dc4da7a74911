"""Figures for papers, as PNG, SVG and PDF, with Matplotlib. The same numbers give the same files, byte for byte.

Matplotlib is imported only when it is needed, because that takes a second. The colours and sizes here suit Matplotlib's
defaults, so every figure is made within ``default_style``, whatever the user's own settings are. Only letters that
the default font lacks are drawn in the user's fonts.
"""

import io
import logging
import os
import sys
import textwrap
from collections.abc import Iterator, Mapping, Sequence
from contextlib import contextmanager, suppress
from functools import partial
from pathlib import Path
from typing import Any

from p2p_labeldp.errors import warn_caller
from p2p_labeldp.reports import fonts
from p2p_labeldp.user_io import durable_files
from p2p_labeldp.user_io.hidden_warnings import hiding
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
_WITHOUT_DATE: dict[str, dict[str, Any]] = {"png": {}, "svg": {"Date": None}, "pdf": {"CreationDate": None}}
BAND = "tab:blue"
SHUFFLE = "tab:blue"
LOCAL = "0.35"
MODEL = "tab:green"
"""The colour of resampling in all figures: of its epsilon, and of the scores of models trained on its reports."""
FLIPPING = "tab:orange"
"""The colour of randomized response alone."""
DP_SGD = "tab:purple"


@contextmanager
def default_style(changes: Mapping[str, Any] | None = None) -> Iterator[None]:
    """Replaces the user's settings of Matplotlib during the block by its defaults, with some ``changes``."""
    matplotlib = _import_matplotlib()
    current = matplotlib.rcParams
    names = matplotlib.rcParamsDefault.keys() - {"backend"}  # reading that one would load the backend
    defaults = {name: matplotlib.rcParamsDefault[name] for name in names}
    differing = {name: value for name, value in defaults.items() if current[name] != value}
    with matplotlib.rc_context({**differing, **(changes or {})}), _quiet_about_fonts():
        yield


@contextmanager
def _quiet_about_fonts() -> Iterator[None]:
    """Hides Matplotlib's warning for each missing letter, because ``fonts`` gives one for all.

    It also hides the remark that a fallback font has another weight, since many of them have only one.
    """

    def is_wanted(record: logging.LogRecord) -> bool:
        return "Failed to find font weight" not in str(record.msg)

    logger = logging.getLogger("matplotlib.font_manager")
    logger.addFilter(is_wanted)
    try:
        with hiding("Glyph .* missing from|Matplotlib currently does not supp", UserWarning):
            yield
    finally:
        logger.removeFilter(is_wanted)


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
    own_fonts = _configured_fonts()
    with default_style(style):
        from matplotlib.figure import Figure

        figure = Figure(figsize=size, layout="constrained")
        # Otherwise a notebook shows it only after importing pyplot.
        vars(figure)["_repr_png_"] = partial(as_png, figure)
        vars(figure)["savefig"] = partial(_save_on_own_ground, figure)
        yield figure
        _create_ticks(figure)
        fonts.add_fallbacks(figure, own_fonts)


@contextmanager
def new_pyplot_figure(style: Mapping[str, Any], **options: Any) -> Iterator[Any]:
    """Like ``new_figure``, but the figure belongs to ``pyplot``, so that a notebook or ``pyplot.show`` shows it."""
    own_fonts = _configured_fonts()
    from matplotlib import pyplot

    # The first figure loads a notebook's backend, whose settings the end of the block would undo.
    figure = pyplot.figure(facecolor="white", **options)
    with default_style({**style, "interactive": pyplot.isinteractive()}):
        vars(figure)["savefig"] = partial(_save_on_own_ground, figure)
        yield figure
        _create_ticks(figure)
        fonts.add_fallbacks(figure, own_fonts)


@contextmanager
def given_or_new(axes: Any, style: Mapping[str, Any] | None = None) -> Iterator[Any]:
    """Yields the user's ``axes``, which keep their style. In place of None, it yields new axes of ``pyplot``."""
    if axes is not None:
        yield axes
        fonts.add_fallbacks(axes, _configured_fonts())
        return
    with new_pyplot_figure(style or {}) as figure:
        yield figure.subplots()


def _configured_fonts() -> list[str]:
    """Returns the font families of the user's settings. Call it before ``default_style`` replaces them."""
    return fonts.configured_families(_import_matplotlib().rcParams)


def _create_ticks(figure: Any) -> None:
    """Creates the first ticks, which later ones copy. Otherwise they would get the style in which they are drawn."""
    for panel in figure.axes:
        for axis in (panel.xaxis, panel.yaxis):
            axis.get_major_ticks(1)
            axis.get_minor_ticks(1)


def _save_on_own_ground(figure: Any, *arguments: Any, **options: Any) -> None:
    """Like ``Figure.savefig``, but ignores the black ground that a dark style gives to saved files."""
    with _import_matplotlib().rc_context({"savefig.facecolor": "auto"}), _quiet_about_fonts():
        type(figure).savefig(figure, *arguments, **options)


def shift(axes: Any, artists: Sequence[Any], *, points: float) -> None:
    """Moves a line and its bars a little sideways, so that no bar hides another. Their data stay as they are."""
    from matplotlib.transforms import ScaledTranslation

    for artist in artists:
        artist.set_transform(axes.transData + ScaledTranslation(points / 72, 0, axes.figure.dpi_scale_trans))


def as_png(figure: Any, *, dpi: float | None = None) -> bytes:
    """Returns a figure as a PNG file."""
    picture = io.BytesIO()
    with default_style(STYLE):
        figure.savefig(picture, format="png", dpi=dpi)
    return picture.getvalue()


def save(figure: Any, path: Path, *, without: str | None = None) -> list[Path]:
    """Writes the figure to ``path`` in each of ``FORMATS`` but ``without``, and returns the paths.

    Each file is written completely or not at all.
    """
    written = []
    with default_style(STYLE), _laid_out_once(figure):
        for kind in (kind for kind in FORMATS if kind != without):
            target = path.with_suffix(f".{kind}")
            with durable_files.replacing(target) as partial:
                figure.savefig(partial, format=kind, dpi=DPI, metadata=_WITHOUT_DATE[kind])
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
