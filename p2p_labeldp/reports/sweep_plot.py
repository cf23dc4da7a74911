"""The figure of a sweep. The first varied setting is the horizontal axis, and the others give the lines."""

import math
import re
import textwrap
from collections.abc import Iterator, Sequence
from typing import Any

import numpy as np

from p2p_labeldp.common_settings import CLUSTER_SIZE, EPSILON, LOSS
from p2p_labeldp.config import Config
from p2p_labeldp.config.fields import walk
from p2p_labeldp.reports import curves_plot, plots, sweep_answer
from p2p_labeldp.reports.curve_lines import Record
from p2p_labeldp.reports.sweep_answer import GUARANTEES, name_of, text_of, values_of

BASELINES = {"accuracy_non_private": ("without privacy", ":"), "accuracy_majority": ("best constant", "-.")}
COSTS = {"round_seconds": "duration ({clock} seconds)", "messages_per_peer": "messages for each peer"}
_PANELS = {
    "reported_share": "share of peers that reported",
    "accuracy": "held-out accuracy",
    "auc": "held-out AUC",
    **COSTS,
    "epsilon": "largest ε against the learner",
    "delta": "largest δ",
}
_AXIS_NAMES = {key: field.with_unit(re.sub("[._]", " ", name_of(key))) for key, field in walk(Config)}
_AXIS_NAMES |= {LOSS.key: "share of the messages lost", EPSILON.key: "target ε", CLUSTER_SIZE.key: "cluster size"}
_STYLE = plots.STYLE | {"font.size": 10, "legend.fontsize": 9, "text.parse_math": False}  # users' text is no formula
_MARKERS = "os^DvP"
_MOST_LINES = 30
_MOST_TICKS = 9


def figure(record: Record) -> Any:
    """Returns a Matplotlib figure with a panel for each of the main figures that the runs have."""
    key, *others = record["varied"]
    count = len(record["means"]) // len(record["varied"][key])
    lines = [record["means"][start::count] for start in range(min(count, _MOST_LINES))]
    names = [name for name in _PANELS if _has_panel(record, name)] or ["reported_share"]
    columns = 2 if len(names) == 4 else min(len(names), 3)
    rows = math.ceil(len(names) / columns)
    width = 4 + 2 * columns
    labels = [", ".join(f"{name_of(other)} = {text_of(line[0][other])}" for other in others) for line in lines]
    legend_columns = max(1, 13 * width // (max(15, *map(len, labels)) + 8))  # an inch holds about 13 letters
    caption = textwrap.wrap(" ".join(_caption(record, count)), 16 * width)
    below = 0.1 + 0.14 * len(caption)  # inches
    height = 0.6 + 2.8 * rows + 0.2 * math.ceil((len(lines) + len(BASELINES)) / legend_columns) + below
    with plots.new_figure((width, height), _STYLE) as made:
        made.get_layout_engine().set(w_pad=0.1, h_pad=0.07)
        main, foot = made.subfigures(2, height_ratios=(height - below, below))
        entries = {}
        for number, name in enumerate(names, start=1):
            axes = main.add_subplot(rows, columns, number)
            places = _set_horizontal_axis(axes, key, record["varied"][key])
            for index, line in enumerate(lines):
                style = _style(record, index)
                artists = _draw_line(axes, places, line, name, style)
                curves_plot.shift(axes, artists, points=(index - (len(lines) - 1) / 2) * min(6, 18 / len(lines)))
                entries[labels[index] or "simulated rounds"] = artists[0]
            if name == "accuracy":
                entries |= dict(_draw_baselines(axes, places, lines, record))
            _set_vertical_axis(axes, record, name)
        main.align_ylabels()
        main.suptitle(sweep_answer.title(record))
        main.legend(entries.values(), entries, loc="outside lower center", ncols=legend_columns, handlelength=2.6)
        foot.text(0.015, 0.95, "\n".join(caption), va="top", fontsize=8, color=plots.LOCAL)
    return made


def _has_panel(record: Record, name: str) -> bool:
    values = list(filter(math.isfinite, values_of(record["means"], name)))
    must_vary = name in GUARANTEES or (name == "reported_share" and record["engine"] == "population")
    varies = bool(values) and max(values) > 1.01 * min(values)
    return sweep_answer.is_shown(record, name) and (varies or not must_vary)


def _are_numbers(values: Sequence[Any]) -> bool:
    return all(isinstance(value, int | float) and not isinstance(value, bool) for value in values)


def _style(record: Record, index: int) -> dict[str, Any]:
    """Returns the look of a line. Its colour shows the second setting, and its marker and dashes any further ones."""
    first, *others = record["varied"].values()
    second, further = divmod(index, math.prod(map(len, others[1:])))
    marker = _MARKERS[(further if others[1:] else second) % len(_MARKERS)]
    dashes = ("-", "--", (0, (1, 1)))[further % 3] if _are_numbers(first) else "none"  # nothing lies between words
    return {"color": f"C{second}" if others else plots.MODEL, "marker": marker, "linestyle": dashes, "markersize": 5.5}


def _set_horizontal_axis(axes: Any, key: str, values: Sequence[Any]) -> Any:
    """Names the axis and its values, and returns the place of each. Values such as 10, 20, 40, 80 get a log scale."""
    axes.set_xlabel(_AXIS_NAMES[key])
    texts = list(map(text_of, values))
    if not _are_numbers(values):
        slant = {"rotation": 25, "ha": "right"} if len(texts) * max(map(len, texts)) > 40 else {}
        axes.set_xticks(range(len(texts)), texts, **slant)
        axes.set_xlim(-0.5, len(texts) - 0.5)
        return np.arange(len(texts))
    drawn = np.sort(values)
    if drawn[0] > 0 and np.median(drawn) < 0.9 * drawn.mean():
        axes.set_xscale("log")
    elif len(drawn) > 2 and np.median(drawn) < 0.6 * drawn.mean():  # a log scale has no place for 0
        axes.set_xscale("symlog", linthresh=drawn[1], linscale=0.6)
    axes.xaxis.set_major_formatter("{x:g}")
    drawn = axes.xaxis.get_transform().transform(drawn.astype(float))
    if all(np.diff(drawn) > np.ptp(drawn) / _MOST_TICKS):
        axes.set_xticks(values, texts)
    axes.update_datalim([(value, 1) for value in values], updatey=False)  # also the values that this panel lacks
    axes.margins(x=0.1)
    return np.array(values)


def _set_vertical_axis(axes: Any, record: Record, name: str) -> None:
    """Chooses a range that does not magnify noise."""
    axes.set_ylabel(_PANELS[name].format(clock=record["clock"]))
    low, high = axes.dataLim.intervaly
    if name in COSTS:  # the interval of a few skewed runs can be vast, and may then leave the panel
        runs = np.concatenate(values_of(record["means"], f"{name}_runs"))
        low, high = max(low, runs.min() / 2), min(high, 1.5 * runs.max())
    if name == "auc":
        axes.axhline(0.5, color=plots.LOCAL, linestyle=BASELINES["accuracy_majority"][1], linewidth=1, zorder=1)
    elif name == "reported_share":
        axes.set_ylim(-0.04, 1.04)
    elif name != "accuracy" and 0 < 50 * low < high:
        axes.set(yscale="log", ylim=(low / 1.4, 1.4 * high))
        axes.yaxis.set_major_formatter("{x:g}")
    elif name != "accuracy":
        axes.set_ylim(-0.04 * high, 1.08 * high)
    axes.minorticks_off()


def _draw_line(axes: Any, places: Any, line: Sequence[Record], name: str, style: dict[str, Any]) -> list[Any]:
    """Draws the means, their intervals and the single runs. Returns all that it has drawn, the means first."""
    low, mean, high = (np.array([one.get(name + end) for one in line], dtype=float) for end in ("_low", "", "_high"))
    order = np.argsort(places)
    unproved = np.array([point["epsilon_proved"] is False for point in line])
    runs = [point.get(f"{name}_runs", []) for point in line]
    dots = {"color": style["color"], "alpha": 0.35, "markersize": 3.5, "zorder": 1}
    return [
        *axes.plot(places[order], mean[order], **style),
        *axes.plot(places[unproved], mean[unproved], **style | {"linestyle": "none", "markerfacecolor": "white"}),
        *axes.plot(np.repeat(places, list(map(len, runs))), np.concatenate(runs), ".", **dots),
        axes.vlines(places, low, high, color=style["color"], linewidth=1, alpha=0.6, zorder=1),
    ]


def _draw_baselines(axes: Any, places: Any, lines: list[list[Record]], record: Record) -> Iterator[tuple[str, Any]]:
    """Yields the name and a line of each baseline. If it differs between the lines, each gets its own in its colour."""
    order = np.argsort(places)
    for name, (label, dashes) in BASELINES.items():
        style = {"color": plots.LOCAL, "linestyle": dashes, "linewidth": 1, "zorder": 1}
        distinct = {tuple(point[name] for point in line): index for index, line in enumerate(lines)}
        for values, index in distinct.items():
            scores = np.array(values, dtype=float)
            own = style | {"color": _style(record, index)["color"]} if len(distinct) > 1 else style
            if len(set(values) - {None}) == 1:
                axes.axhline(np.nanmax(scores), **own)
            elif _are_numbers(next(iter(record["varied"].values()))):
                axes.plot(places[order], scores[order], **own)
            else:
                axes.hlines(scores, places - 0.4, places + 0.4, **own)
        yield label, axes.plot([], [], **style)[0]


def _caption(record: Record, lines: int) -> Iterator[str]:
    """Yields what a reader must know who has only the figure."""
    trials = record["trials"]
    several = f"Means of {trials} trials with approximate 95 % intervals; small dots are single runs."
    yield several if trials > 1 else "Each point is a single run."
    for sentence in sweep_answer.guarantee(record, mark="hollow points"):
        yield sentence.replace("epsilon", "ε").replace("delta", "δ")
    if lines > 1:
        yield "Points at the same value are drawn side by side."
    if lines > _MOST_LINES:
        yield f"Only the first {_MOST_LINES} of {lines:,} lines are drawn."
    if errors := values_of(record["rows"], "error"):
        yield f"{len(errors)} of {len(record['rows'])} runs could not start, and are left out."
    for entry in record["advice"]:
        if entry["code"] == sweep_answer.LOST_CLUSTERS and entry["settings"]:  # the tolerated loss explains a cliff
            yield f"{sweep_answer.where(record, entry['points'])}, {entry['problem']}."
    yield from (*sweep_answer.cautions(record), sweep_answer.NOT_PRIVATE)
