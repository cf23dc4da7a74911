"""The figure of labels_or_updates.py: a panel for each cell, and a map of the best pipeline."""

import math
from collections.abc import Sequence
from dataclasses import replace

from lib import curve_styles
from lib.frame import Simulation, legend_below
from lib.labels_or_updates_contest import (
    CONTENDERS,
    EPSILONS,
    NONE,
    OWN,
    RESAMPLING,
    TRUSTED,
    UPDATES,
    Row,
    cells_of,
    contests,
    of,
    title,
)


def draw(table: Sequence[Row], simulation: Simulation) -> None:
    """Draws a panel for each cell, and a map of the best pipeline."""
    from matplotlib.colors import ListedColormap

    updates = curve_styles.Style(name="updates", colour="tab:blue", marker="o")
    styles = {
        RESAMPLING: curve_styles.RESAMPLING,
        OWN: curve_styles.RANDOMIZED_RESPONSE,
        UPDATES: updates,
        TRUSTED: replace(updates, name="updates, trusted learner", marker="", line="-."),
    }
    cells = sorted(cells_of(table), key=lambda cell: (cell[0] != "synthetic", cell[0], cell[1], cell[2]))
    rows = math.ceil((len(cells) + 1) / 3)
    with simulation.figure(rows, 3, size=(10, 2.7 * rows + 0.7)) as (figure, axes):
        for axis in axes.flat[len(cells) + 1 :]:
            axis.remove()
        for axis, cell in zip(axes.flat, cells, strict=False):
            for method, style in styles.items():
                curve = of(table, method, cell)
                epsilons, accuracies = [row.epsilon for row in curve], [row.accuracy for row in curve]
                errors = [row.half_width for row in curve] if style.marker else None
                axis.errorbar(epsilons, accuracies, yerr=errors, ms=4, capsize=2, **style.options())
            axis.axhline(of(table, NONE, cell)[0].accuracy, **curve_styles.WITHOUT_PRIVACY.options())
            best = curve[0].best_possible
            if not math.isnan(best):
                axis.axhline(best, color="k", lw=1, ls="--", label="best possible (Bayes)")
            axis.set(xscale="log", title=title(cell), ylim=(0.48, 0.9) if cell[0] == "synthetic" else (0.48, 1.02))
            axis.set_xticks(EPSILONS, [f"{epsilon:g}" for epsilon in EPSILONS])
            axis.minorticks_off()
            axis.title.set_fontsize(10)
            axis.grid(alpha=0.25)
        axis = axes.flat[len(cells)]
        comparisons = [contests(table, cell) for cell in cells]
        levels = [contest.own.epsilon for contest in comparisons[0]]
        winners = [[CONTENDERS.index(contest.best) for contest in line] for line in comparisons]
        colours = ListedColormap([styles[method].colour for method in CONTENDERS])
        axis.imshow(winners, cmap=colours, vmin=-0.5, vmax=2.5, aspect="auto", alpha=0.55)
        for y, of_cell in enumerate(comparisons):
            for x, contest in enumerate(of_cell):
                points = 100 * contest.resampling.over_updates
                lead = (f"{points:+.0f}" if abs(points) >= 0.5 else "0") + ("" if contest.certain else "?")
                axis.text(x, y, lead, ha="center", va="center", fontsize=7.5)
        axis.set_xticks(range(len(levels)), [f"{epsilon:g}" for epsilon in levels])
        names = [f"{n:,} x {d}" if world == "synthetic" else world for world, n, d in cells]
        axis.set_yticks(range(len(cells)), names, fontsize=7.5)
        axis.set_title("colour: best of three (?: not certain)\nnumber: resampling − updates, points", fontsize=9)
        for axis in axes[:, 0]:
            axis.set_ylabel("accuracy")
        for axis in axes[-1]:
            axis.set_xlabel("ε of a label against the learner")
        legend_below(figure, columns=3)
