"""The axis of cluster sizes that all panels of ``measure`` have, and lines along it."""

import math
from collections.abc import Iterable, Sequence
from typing import Any

from p2p_labeldp.measuring.output.bands import Band
from p2p_labeldp.results.rounding import digits_up

_MARGIN = 1.3  # the factor between the outermost size and the end of the axis
_MOST_SIZES = 10  # so many labels fit along an axis
_MOST_DELTAS = 5


def draw_line(axis: Any, sizes: Sequence[float], values: Sequence[float | None], shape: str, **style: Any) -> None:
    """Draws values against sizes, with a gap for None. A line through a single size is widened, so that it shows."""
    heights = [math.nan if value is None else value for value in values]
    if len(set(sizes)) == 1 and shape in ("-", "--", "-.", ":"):
        axis.plot([sizes[0] / 1.2, sizes[0] * 1.2], heights[:1] * 2, shape, color=style["color"])
    axis.plot(sizes, heights, shape, **style)


def label_sizes(axis: Any, bands: Sequence[Band], sizes: Sequence[int], name: str, *, most: int = _MOST_SIZES) -> None:
    """Makes the horizontal axis logarithmic, with ticks at up to ``most`` of these ``sizes``.

    All panels get the range of all ``bands``, so that clusters which were larger than asked for lie further right.
    """
    axis.set(xscale="log", xlabel=name)
    if sizes:
        axis.set_xlim(bands[0].cluster_size / _MARGIN, max(band.size_of_scores for band in bands) * _MARGIN)
        ticks = _spaced(sizes, most, axis)
        axis.set_xticks(ticks, [str(size) for size in ticks])
        axis.xaxis.set_ticks([], minor=True)


def label_deltas(axis: Any, bands: Sequence[Band]) -> None:
    """Adds a second axis above the panel, on which the delta of each size is read. A fixed delta needs none."""
    deltas = {
        band.cluster_size: band.delta
        for band in bands
        if band.delta and (band.resamples or math.isclose(band.delta, band.cluster_size**-2))
    }
    if not deltas:
        return
    ticks = _spaced(deltas, _MOST_DELTAS, axis)
    above = axis.secondary_xaxis("top")
    above.set_xlabel("δ = 1/s²")
    above.set_xticks(ticks, [digits_up(deltas[size]) for size in ticks])
    above.xaxis.set_ticks([], minor=True)


def _spaced(sizes: Iterable[int], most: int, axis: Any) -> list[int]:
    """Returns those sizes whose labels do not touch each other, on an axis that has room for ``most`` labels."""
    first, *others = sorted(set(sizes))
    left, right = axis.get_xlim()
    least_factor = (right / left) ** (1 / most)
    kept = [first]
    for size in others:
        if size >= kept[-1] * least_factor:
            kept.append(size)
    return kept
