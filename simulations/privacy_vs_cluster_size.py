"""Epsilon becomes smaller in larger clusters, as computed and as measured.

Claim: in a cluster of s members with flip probability f, resampling (Algorithm 2 of arXiv 2110.02159v1) has the exact
epsilon of the table below against the learner alone, at delta = 1/s^2. It falls about as sqrt(log(s)/(s f)) once s f is
ten or more.

- A trusted shuffler with the same flips is never better. Its epsilon is 1.44 to 1.55 times as large at s = 10,000, and
  up to 4.7 times if s f is ten or less.
- The local epsilon, against a learner that colludes with all other members, does not depend on s.
- The paper's (f s)^(-1/2) leaves out constants and logarithms and is below the exact value from s f = 3 on. It is an
  order of magnitude, not a guarantee.
- Umbrella sampling on the population engine measures the exact value, within its interval. The lower bound from plain
  rounds falls to 0 in large clusters, because they do not show events as rare as 1/s^2.

Settings: s runs from 10 to 10,000, and f is 0.25, 0.1 or 0.01. The seed is 30, and each cell has confidence 0.99.
Umbrella sampling takes 60,000 steps, and the lower bound gets as many plain rounds as 2 * 10^7 labels allow. With
--quick there are 20,000 steps and 2 * 10^6 labels, and s goes up to 1,000. There is no data set: the command
``measure`` also measures accuracy.

The exact epsilon should be within 5 * 10^-4 of this table, which allows for its rounding:

                s = 10   100      1,000    10,000
    f = 0.25    0.4718   0.2385   0.0965   0.0363
    f = 0.1     0.8600   0.7299   0.2488   0.0887
    f = 0.01    2.3576   1.4015   0.9801   0.3836

In every cell, lower bound <= exact <= shuffle <= local, and the verdict is pass. All intervals but at most two hold the
exact epsilon; three or more miss with probability 0.001. In each cell, a lower bound exceeds the exact epsilon with
probability below 10^-2.

    python simulations/privacy_vs_cluster_size.py [--quick] [--out simulations/results]

The script writes privacy_vs_cluster_size.csv and .svg (with --quick privacy_vs_cluster_size_quick.*) and exits with 1
if a claim fails. It takes about two minutes on one core, with --quick 20 seconds.
"""

import math
import sys
from collections.abc import Sequence

import numpy as np

from lib import curve_styles
from lib.frame import Simulation, legend_below
from p2p_labeldp import config
from p2p_labeldp.measuring.computing.one_size import measure
from p2p_labeldp.measuring.computing.settings import MeasureSettings
from p2p_labeldp.measuring.row import Row, plain
from p2p_labeldp.reports.measurements import measured

SEED = 30
SIZES = (10, 32, 100, 316, 1000, 3162, 10_000)
FLIPS = (0.25, 0.1, 0.01)
EXPECTED = {
    0.25: {10: 0.4718, 100: 0.2385, 1000: 0.0965, 10_000: 0.0363},
    0.1: {10: 0.8600, 100: 0.7299, 1000: 0.2488, 10_000: 0.0887},
    0.01: {10: 2.3576, 100: 1.4015, 1000: 0.9801, 10_000: 0.3836},
}
LABELS, STEPS = 20_000_000, 60_000
QUICK_LABELS, QUICK_STEPS = 2_000_000, 20_000
# These columns are empty without a data set and real peers, or are sentences.
DROPPED = (
    *("accuracy", "accuracy_non_private", "accuracy_cluster_size", "config_hash"),
    *("engine", "peers", "mechanism", "attack", "no_interval"),
)


def cell(size: int, flip: float, labels: int, steps: int) -> Row:
    """Returns one row. Only the flip probability of the configuration matters."""
    chosen = config.from_mapping({"data": {"name": "synthetic"}, "mechanism": {"flip_probability": flip}})
    return measure(MeasureSettings(config=chosen, trials=labels // size, steps=steps, seed=SEED, accuracy=False), size)


def holds(row: Row) -> bool:
    """Returns whether the row has an interval that holds the exact epsilon."""
    return row.no_interval is None and row.epsilon_measured_low <= row.epsilon <= row.epsilon_measured_high


def as_claimed(row: Row) -> bool:
    """Returns whether the order, the distribution tests and the expected number, if there is one, are as claimed."""
    expected = EXPECTED[row.flip_probability].get(row.cluster_size, row.epsilon)
    ordered = row.epsilon_lower <= row.epsilon <= row.shuffle_epsilon <= row.local_epsilon
    return ordered and row.verdict == "pass" and abs(row.epsilon - expected) <= 5e-4


def draw(rows: Sequence[Row], simulation: Simulation) -> None:
    """Draws a panel for each flip probability: exact and measured epsilon, shuffle, local, and the paper's order of
    magnitude."""
    with simulation.figure(1, len(FLIPS), size=(10, 3.9)) as (figure, axes):
        for axis, flip in zip(axes, FLIPS, strict=True):
            chosen = [row for row in rows if row.flip_probability == flip]
            sizes = [row.cluster_size for row in chosen]
            found = [row for row in chosen if row.no_interval is None]
            middle = np.array([row.epsilon_measured for row in found])
            bars = abs(middle - np.array([(row.epsilon_measured_low, row.epsilon_measured_high) for row in found]).T)
            stated = [row for row in chosen if math.isfinite(row.paper_epsilon)]
            axis.plot(sizes, [row.local_epsilon for row in chosen], "--", color="0.35", label=r"local, $\ln((1-f)/f)$")
            shuffled, exact = [row.shuffle_epsilon for row in chosen], [row.epsilon for row in chosen]
            axis.plot(sizes, shuffled, **curve_styles.SHUFFLER.options(label="trusted shuffler, exact"))
            axis.plot(sizes, exact, **curve_styles.RESAMPLING.options(label="resampling, exact", marker=""))
            at = [row.cluster_size for row in found]
            axis.errorbar(at, middle, bars, fmt="ko", ms=2.5, capsize=3, label="measured, 99 % interval")
            axis.plot(
                [row.cluster_size for row in stated],
                [row.paper_epsilon for row in stated],
                ":",
                color="tab:red",
                label=r"$(f s)^{-1/2}$, no guarantee",
            )
            axis.set(xscale="log", yscale="log", title=f"f = {flip:g}", xlabel="cluster size s")
            axis.grid(alpha=0.25)
        axes[0].set_ylabel(r"$\varepsilon$ of one label at $\delta = 1/s^2$")
        legend_below(figure, columns=5)


def main() -> int:
    """Runs all cells, writes the table and the figure, and prints the result."""
    simulation = Simulation.from_command_line(__file__, __doc__, quick="fewer trials and steps, sizes up to 1,000")
    sizes = tuple(size for size in SIZES if size <= 1000) if simulation.quick else SIZES
    rows = []
    print("flip   size  at least      exact   shuffler      local  verdict  measured")
    for flip in FLIPS:
        for size in sizes:
            row = cell(size, flip, *((QUICK_LABELS, QUICK_STEPS) if simulation.quick else (LABELS, STEPS)))
            rows.append(row)
            print(
                f"{flip:<5g}{size:6d}{row.epsilon_lower:10.4f} <= {row.epsilon:7.4f} <= {row.shuffle_epsilon:7.4f}"
                f" <= {row.local_epsilon:7.4f}  {row.verdict:7}  {measured(plain(row))}",
                flush=True,
            )
    simulation.write_table({name: value for name, value in plain(row).items() if name not in DROPPED} for row in rows)
    draw(rows, simulation)
    held = sum(map(holds, rows))
    print(f"the interval holds the exact epsilon in {held} of {len(rows)} cells")
    failures = [
        f"f {row.flip_probability:g} s {row.cluster_size}: not as claimed" for row in rows if not as_claimed(row)
    ]
    if held < len(rows) - 2:
        failures.append(f"only {held} of {len(rows)} intervals hold the exact epsilon")
    return simulation.verdict(failures, held=f"{len(rows)} cells as claimed")


if __name__ == "__main__":
    sys.exit(main())
