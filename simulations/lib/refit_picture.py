"""The figure of ``refit_pretrained.py``: images and words by round, images by eps1, and the gain by clients per
round."""

import math
from collections.abc import Sequence
from typing import Any

from lib.curve_styles import WITHOUT_PRIVACY
from lib.frame import Simulation
from lib.network_rounds import HONEST, NOISE_NAMES, NOT_PRIVATE, REDUCED
from lib.refit_table import EIGHTH, LEVELS, MIDDLE, SWEPT, Row, cohorts, final_accuracies, levels, of, share
from lib.refit_tasks import IMAGES, PARAMETERS, RANDOM_FEATURES, WORDS

_LEVEL_NAMES = (*(f"{epsilon:g}" for epsilon in LEVELS), f"d/{EIGHTH}")
_SHADES = {HONEST: ("#f4a6b7", "#e8607a", "#c51b3a", "#67001f"), REDUCED: ("#9ecae1", "#6baed6", "#3182bd", "#08306b")}


def draw(rows: Sequence[Row], simulation: Simulation) -> None:
    """Draws both tasks by round above, with a common legend, and the two summaries below."""
    with simulation.figure(2, 2, size=(9.4, 8)) as (figure, ((images, words), (by_level, by_cohort))):
        _draw_rounds(images, rows, IMAGES)
        images.set(ylabel="accuracy on held-out images", ylim=(0, 1))
        _draw_rounds(words, rows, WORDS)
        words.set(ylabel="held-out perplexity (lower is better)")
        figure.legend(*images.get_legend_handles_labels(), loc="outside upper center", ncols=3, frameon=False)
        _draw_levels(by_level, rows)
        _draw_cohorts(by_cohort, rows)
        for axis in figure.axes:
            axis.grid(alpha=0.25)
            axis.title.set_fontsize(10)


def _draw_rounds(axis: Any, rows: Sequence[Row], task: str) -> None:
    def line(found: Sequence[Row], **options: Any) -> None:
        y = [math.exp(row.loss) if task == WORDS else row.accuracy for row in found]
        axis.plot([row.round for row in found], y, ms=3, **options)

    for noise, marker in ((HONEST, "o"), (REDUCED, "")):
        for epsilon, name, colour in zip(levels(PARAMETERS[task]), _LEVEL_NAMES, _SHADES[noise], strict=True):
            line(
                of(rows, task, noise, epsilon), marker=marker, color=colour, label=f"{NOISE_NAMES[noise]}, ε₁ = {name}"
            )
    plain = of(rows, task, NOT_PRIVATE, math.inf)
    line(plain, **WITHOUT_PRIVACY.options())
    drawn = of(rows, task, HONEST, MIDDLE, mode="exact")
    line(drawn, marker="x", linestyle="none", color="k", label=f"every report drawn, ε₁ = {MIDDLE:g}")
    clients = f"{plain[0].expected_cohort:,.0f} of {plain[0].population:,} clients in a round"
    model = "Next word" if task == WORDS else "CIFAR-10 with dinov2-small"
    axis.set(xlabel="round (0: not refitted)", title=f"{model}, d = {PARAMETERS[task]:,}\n{clients}")


def _draw_levels(axis: Any, rows: Sequence[Row]) -> None:
    """Draws the mean accuracy at the end. The bars span the seeds."""
    epsilons = levels(PARAMETERS[IMAGES])
    for task, name, colour in ((IMAGES, "dinov2-small", "tab:red"), (RANDOM_FEATURES, "random features", "tab:brown")):
        means = [of(rows, task, HONEST, epsilon)[-1].accuracy for epsilon in epsilons]
        by_seed = [final_accuracies(rows, task, HONEST, epsilon) for epsilon in epsilons]
        axis.plot(epsilons, means, "o-", ms=4, color=colour, label=name)
        axis.vlines(epsilons, [min(values) for values in by_seed], [max(values) for values in by_seed], color=colour)
        plain = of(rows, task, NOT_PRIVATE, math.inf)[-1].accuracy
        axis.axhline(plain, **WITHOUT_PRIVACY.options())
        note = f"{name} {WITHOUT_PRIVACY.name}"
        axis.text(epsilons[-1], plain + 0.015, note, color=WITHOUT_PRIVACY.colour, fontsize=9, ha="right")
    axis.set(xscale="log", xlabel="ε₁", ylabel="accuracy at the end", ylim=(0, 1))
    axis.set_title("CIFAR-10 with the full noise")
    axis.set_xticks(epsilons, _LEVEL_NAMES)
    axis.minorticks_off()
    axis.legend(handles=axis.lines[::2], fontsize=9, loc="lower right")


def _draw_cohorts(axis: Any, rows: Sequence[Row]) -> None:
    for task, marker, line in ((IMAGES, "o", "-"), (WORDS, "s", "--")):
        x = cohorts(rows, task)
        for noise, name in NOISE_NAMES.items():
            y = [share(rows, of(rows, task, noise, SWEPT, cohort=cohort)) for cohort in x]
            axis.plot(x, y, marker=marker, ls=line, ms=4, color=_SHADES[noise][2], label=f"{task}, {name}")
    axis.axhline(0, color="k", lw=0.8)
    axis.set(xscale="log", xlabel="expected clients in a round", ylabel="share of the gain without privacy")
    axis.set_ylim(-0.5, 1.05)  # room for the legend
    axis.set_title(f"Fewer clients, at ε₁ = {SWEPT:g}")
    axis.legend(fontsize=8.5, loc="lower center", ncols=2)
