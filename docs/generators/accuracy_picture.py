"""Draws the guide's figure of accuracy against epsilon, ``docs/figures/against-flipping.svg``, from saved means.

    PYTHONPATH=docs python -m generators.accuracy_picture

``benchmarks/against_flipping.py`` and ``benchmarks/conversions.py`` measure these means, with the commands in
``docs/reference/benchmarks.md``.
"""

from pathlib import Path
from typing import Any

import pandas as pd
from scipy.stats import t as student

from p2p_labeldp.reports import plots

ROOT = Path(__file__).parents[2]
MEANS = [ROOT / "benchmarks" / "results" / f"{script}_curves.csv" for script in ("against_flipping", "conversions")]
PICTURE = ROOT / "docs" / "figures" / "against-flipping.svg"
SIZE = (8.6, 5.6)  # in inches; a page shows it at about its natural size
STYLE = plots.STYLE | {"font.size": 10, "axes.titlesize": 10, "legend.fontsize": 10}
CONFIDENCE = 0.95
SUBJECTS = {
    "flchain": "death within a year",
    "conversions": "invented ads",
    "vehicle": "kinds of vehicles",
    "digits": "handwritten digits",
}
LINES: dict[str, dict[str, Any]] = {
    "resampling": {"label": "resampling", "color": plots.MODEL, "marker": "^", "zorder": 4},
    "flipping": {"label": "randomized response", "color": plots.FLIPPING, "marker": "s", "zorder": 3},
}


def draw_panel(axes: Any, means: pd.DataFrame) -> None:
    """Draws one data set, whose rows are the epsilons."""
    about = means.iloc[0]
    standard_errors = student.ppf((1 + CONFIDENCE) / 2, df=about["seeds"] - 1)
    for column, style in LINES.items():
        half_width = standard_errors * means[f"{column}_error"]
        axes.plot(means["epsilon"], means[column], markersize=5, linewidth=1.8, **style)
        band = (means[column] - half_width, means[column] + half_width)
        axes.fill_between(means["epsilon"], *band, color=style["color"], alpha=0.2, linewidth=0)
    axes.axhline(about["no_privacy"], color=plots.LOCAL, linestyle=":", label="without privacy")
    axes.set_title(f"{SUBJECTS[about['data']]}: {about['classes']} classes, {about['peers']:,} peers")
    axes.set(xscale="log", xlabel="ε (smaller is more private)", ylabel=f"held-out {about['metric']}")
    axes.set_xticks(means["epsilon"], [f"{epsilon:g}" for epsilon in means["epsilon"]])
    axes.xaxis.set_ticks([], minor=True)


def main() -> None:
    means = pd.concat(map(pd.read_csv, MEANS))
    with plots.new_figure(SIZE, STYLE) as figure:
        figure.get_layout_engine().set(w_pad=0.1, h_pad=0.08)
        panels = figure.subplots(2, 2).ravel()
        for axes, data in zip(panels, SUBJECTS, strict=True):
            draw_panel(axes, means[means["data"] == data])
        figure.legend(*panels[0].get_legend_handles_labels(), loc="outside lower center", ncols=3)
        figure.savefig(PICTURE, metadata={"Date": None})


if __name__ == "__main__":
    main()
