"""Checks the accountant from below: an attack on simulated rounds must never prove more than the exact epsilon.

The script compares three values for a cluster of s members with flip probability f. The *lower bound* is what the best
test of the learner proves from a million rounds of resampling (Algorithm 2 of arXiv 2110.02159v1) on the population
engine. The test tells apart two neighbouring data sets, in which no member or one member has label 1. The *exact
epsilon* is that of the accountant, over all data sets. The *local epsilon* is ln((1 - f)/f), the guarantee of
randomized response alone. The audit does not use the accountant, so it is an independent check.

Claim: lower <= exact <= local for cluster sizes 10 to 1,000 and flip probabilities 0.25, 0.1 and 0.01. Each pair of a
size and a flip probability is called a cell.

Settings: the seed is 20, each data set gets 10^6 rounds, and each cell has confidence 0.99. With --quick there are
20,000 rounds and the sizes 10, 50 and 200. The direction of the test and its event are chosen from the distributions,
before the rounds. The script uses two deltas. The first is 1/s^2, the delta of the guarantee. In large clusters the
lower bound must then stay far below the exact epsilon, because events as rare as delta hardly occur. The second is
1/(10 s), at which a million rounds should reach half of the exact epsilon in every cell. The figure shows intervals,
not ratios of estimates.

Expected: all cells are in this order, and all 21 pass the distribution tests. At least 20 cells reach half of the exact
epsilon at delta 1/(10 s), and at least 16 do at 1/s^2. The distributions predict 21 such cells at the first delta, of
which the lowest reaches a share of 0.50, and 18 at the second. Expected and measured bound differ by less than 0.1 in
every cell. Three examples at 1/s^2:

    s       f      exact epsilon   expected bound
    100     0.1    0.7299          0.58
    1,000   0.01   0.9801          0.81
    1,000   0.25   0.0965          0.03

Tolerance: in each cell, the bound exceeds the exact epsilon with probability below 10^-3, and a correct engine fails
the distribution tests with probability 10^-9.

    python simulations/audit_sandwich.py [--quick] [--out simulations/results]

The script writes audit_sandwich.csv and .svg (with --quick audit_sandwich_quick.*) and exits with 1 if a cell is not in
order. It takes about five minutes on one core, with --quick a few seconds.
"""

from __future__ import annotations

import math
import sys
from collections.abc import Iterator
from dataclasses import asdict, dataclass

import numpy as np

import p2p_labeldp
from lib.frame import Simulation
from p2p_labeldp.accounting import cluster
from p2p_labeldp.auditing.audit import SHOWN_LABELS, nobody_or_everybody, tally
from p2p_labeldp.auditing.conformance import conformance
from p2p_labeldp.auditing.distinguisher import best_event
from p2p_labeldp.auditing.lower_bound import lower_bound, union_bound_alpha
from p2p_labeldp.auditing.observations import OnesSample
from p2p_labeldp.engines.population_source import PopulationSource
from p2p_labeldp.mechanisms.randomized_response import local_epsilon

SEED = 20
CONFIDENCE = 0.99
SIZES = (10, 20, 50, 100, 200, 500, 1000)
FLIPS = (0.25, 0.1, 0.01)


@dataclass(frozen=True, kw_only=True)
class Cell:
    """One row of the table."""

    cluster_size: int
    flip_probability: float
    delta_rule: str
    delta: float
    rounds_each: int
    direction: str
    threshold: int
    hits: int
    hits_neighbour: int
    expected_epsilon_lower: float
    epsilon_lower: float
    confidence: float
    exact_epsilon: float
    local_epsilon: float
    conformance_verdict: str
    least_p_value: float
    seed: int = SEED
    version: str = p2p_labeldp.__version__

    @property
    def ordered(self) -> bool:
        return self.epsilon_lower <= self.exact_epsilon <= self.local_epsilon

    @property
    def reaches_half(self) -> bool:
        return self.epsilon_lower >= self.exact_epsilon / 2


def cells(size: int, flip: float, rounds: int) -> Iterator[Cell]:
    """Yields the row of each delta. Both use the same rounds, but different events."""
    engine = PopulationSource(cluster_size=size, flip_probability=flip, seed=SEED, first_round=1)
    events = {
        (rule, delta): best_event(
            cluster_size=size,
            flip_probability=flip,
            trials=rounds,
            delta=delta,
            alpha=union_bound_alpha(CONFIDENCE),
        )
        for rule, delta in (("1/s^2", 1 / size**2), ("1/(10 s)", 1 / (10 * size)))
    }
    samples = [OnesSample(cluster_size=size, ones=k, counts=engine.draw_ones(ones=k, rounds=rounds)) for k in (0, 1)]
    shown = engine.draw_rounds(labels=nobody_or_everybody(min(rounds, SHOWN_LABELS // size), size))
    found = conformance(*samples, shown, flip_probability=flip)
    for (rule, delta), event in events.items():
        bound = lower_bound(tally(event, *samples), delta=delta, confidence=CONFIDENCE)
        yield Cell(
            cluster_size=size,
            flip_probability=flip,
            delta_rule=rule,
            delta=delta,
            rounds_each=rounds,
            direction=bound.direction,
            threshold=event.threshold,
            hits=bound.tally.hits,
            hits_neighbour=bound.tally.hits_neighbour,
            expected_epsilon_lower=round(event.expected_epsilon_lower, 6),
            epsilon_lower=round(bound.epsilon_lower, 6),
            confidence=CONFIDENCE,
            exact_epsilon=cluster.epsilon(cluster_size=size, flip_probability=flip, delta=delta),
            local_epsilon=local_epsilon(flip),
            conformance_verdict=found.verdict.value,
            least_p_value=float(f"{min(found.p_values.values()):.3g}"),
        )


def draw(table: list[Cell], simulation: Simulation) -> None:
    """Draws one panel for each flip probability, with the intervals [lower, exact] for both deltas and the local
    epsilon."""
    flips = sorted({cell.flip_probability for cell in table}, reverse=True)
    styles = {
        "1/s^2": ("tab:blue", 0.93, r"$\delta = 1/s^2$"),
        "1/(10 s)": ("tab:orange", 1.08, r"$\delta = 1/(10\,s)$"),
    }
    with simulation.figure(1, len(flips), size=(11, 3.8)) as (figure, axes):
        for axis, flip in zip(axes, flips, strict=True):
            chosen = [cell for cell in table if cell.flip_probability == flip]
            axis.axhline(chosen[0].local_epsilon, color="0.4", linestyle="--", label=r"local, $\ln((1-f)/f)$")
            for rule, (colour, shift, name) in styles.items():
                rows = [cell for cell in chosen if cell.delta_rule == rule]
                x = np.array([cell.cluster_size for cell in rows]) * shift
                low = np.array([cell.epsilon_lower for cell in rows])
                exact = np.array([cell.exact_epsilon for cell in rows])
                axis.vlines(x, low, exact, color=colour, alpha=0.45, linewidth=4)
                axis.plot(x, exact, "v", color=colour, markersize=6, label=f"exact, {name}")
                axis.plot(x, low, "^", color=colour, markersize=6, markerfacecolor="white", label=f"measured, {name}")
            axis.set(xscale="log", title=f"f = {flip:g}", xlabel="cluster size s", ylim=(0, None))
            axis.grid(alpha=0.25)
        axes[0].set_ylabel(r"$\varepsilon$ of one cluster, learner's view")
        axes[0].legend(fontsize=8, loc="upper right", bbox_to_anchor=(1.0, 0.93))
        rounds = table[0].rounds_each
        figure.suptitle(
            f"Measured lower bound ({CONFIDENCE:.0%} confidence, {rounds:,} rounds of each data set) "
            "and exact guarantee",
            fontsize=11,
        )


def main() -> int:
    """Runs all cells, writes the table and the figure, and prints the result."""
    simulation = Simulation.from_command_line(__file__, __doc__, quick="20,000 rounds, three sizes")
    sizes, rounds = ((10, 50, 200), 20_000) if simulation.quick else (SIZES, 1_000_000)
    table = []
    for flip in FLIPS:
        for size in sizes:
            for cell in cells(size, flip, rounds):
                table.append(cell)
                print(
                    f"f {flip:<5g} s {size:<5d} delta {cell.delta_rule:<9}{cell.epsilon_lower:8.4f} <= "
                    f"{cell.exact_epsilon:7.4f} <= {cell.local_epsilon:7.4f}  "
                    f"expected {cell.expected_epsilon_lower:7.4f}  conformance {cell.conformance_verdict}",
                    flush=True,
                )
    simulation.write_table(asdict(cell) for cell in table)
    draw(table, simulation)
    for rule in sorted({cell.delta_rule for cell in table}):
        half = [cell.reaches_half for cell in table if cell.delta_rule == rule]
        print(f"delta {rule}: {sum(half)} of {len(half)} cells reach half of the exact epsilon")
    gap = max(math.fabs(cell.epsilon_lower - cell.expected_epsilon_lower) for cell in table)
    print(f"measured minus expected: {gap:.3f} at most")
    wrong = (cell for cell in table if not cell.ordered or cell.conformance_verdict != "pass")
    return simulation.verdict(
        (f"f {cell.flip_probability:g} s {cell.cluster_size} delta {cell.delta_rule}: not in order" for cell in wrong),
        held=f"{len(table)} cells in order",
    )


if __name__ == "__main__":
    sys.exit(main())
