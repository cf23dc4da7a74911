"""Checks the accountant from below: an attack on simulated rounds must never prove more than the exact epsilon.

The script compares three values for a cluster of s members with flip probability f. The *lower bound* is what the best
test of the learner proves from a million rounds of resampling (Algorithm 2 of arXiv 2110.02159v1) on the population
engine. The test tells apart two neighbouring data sets, in which no member or one member has label 1. The *exact
epsilon* is that of the accountant, over all data sets. The *local epsilon* is ln((1 - f)/f), the guarantee of
randomized response alone. The audit does not use the accountant, so it is an independent check.

Those rounds are computed with arrays. So the script also runs real peers under the malicious rule, on the virtual
engine, and applies the same test to their reports. This bound assumes only that the rounds are independent.

Claim: lower <= exact <= local for cluster sizes 10 to 1,000 and flip probabilities 0.25, 0.1 and 0.01, and for 4, 8 and
16 real peers at a flip probability of 0.1. Each pair of a size and a flip probability is called a cell.

Settings: the seed is 20, each data set gets 10^6 rounds of arrays or 1,500 of real peers, and each cell has confidence
0.99. With --quick there are 20,000 rounds of the sizes 10, 50 and 200, and 20 rounds of four real peers. The direction
of the test and its event are chosen from the distributions, before the rounds. The script uses two deltas. The first is
1/s^2, the delta of the guarantee. In large clusters the lower bound must then stay far below the exact epsilon, because
events as rare as delta hardly occur. The second is 1/(10 s), at which a million rounds should reach half of the exact
epsilon in every cell. The figure shows intervals, not ratios of estimates.

Expected: all cells are in this order, and all pass the distribution tests. Every cell of real peers has a bound above
0. Of the 21 cells of arrays, at least 20 reach half of the exact epsilon at delta 1/(10 s), and at least 16 do at
1/s^2. The distributions predict 21 such cells at the first delta, of which the lowest reaches a share of 0.50, and 18
at the second. In these cells, expected and measured bound differ by less than 0.1. Three examples at 1/s^2:

    s       f      exact epsilon   expected bound
    100     0.1    0.7299          0.58
    1,000   0.01   0.9801          0.81
    1,000   0.25   0.0965          0.03

Tolerance: in each cell, the bound exceeds the exact epsilon with probability below 10^-3, and a correct engine fails
the distribution tests with probability 10^-9.

    python simulations/audit_sandwich.py [--quick] [--out simulations/results]

The script writes audit_sandwich.csv and .svg (with --quick audit_sandwich_quick.*) and exits with 1 if a cell is not in
order. It takes about half an hour on one core, most of it for the arrays, and with --quick a few seconds.
"""

import math
import sys
from collections.abc import Iterator
from dataclasses import asdict, dataclass
from typing import Final

import numpy as np

import p2p_labeldp
from lib.frame import Simulation, legend_below
from p2p_labeldp.accounting import cluster
from p2p_labeldp.auditing.audit import SHOWN_LABELS, nobody_or_everybody, tally
from p2p_labeldp.auditing.conformance import Conformance, conformance
from p2p_labeldp.auditing.distinguisher import best_event
from p2p_labeldp.auditing.lower_bound import lower_bound, union_bound_alpha
from p2p_labeldp.auditing.observations import OnesSample
from p2p_labeldp.engines.peer_source import NetworkSource
from p2p_labeldp.engines.population_source import PopulationSource
from p2p_labeldp.measuring.computing.peer_plan import FEW_PEERS
from p2p_labeldp.mechanisms.randomized_response import local_epsilon

SEED = 20
CONFIDENCE = 0.99
SIZES = (10, 20, 50, 100, 200, 500, 1000)
FLIPS = (0.25, 0.1, 0.01)
PEER_SIZES = (4, 8, 16)
PEER_FLIP = 0.1
ARRAYS = "population"
PEERS = "virtual"
RULE: Final = "malicious"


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
    engine: str
    adversary: str
    seed: int = SEED
    version: str = p2p_labeldp.__version__

    @property
    def ordered(self) -> bool:
        return self.epsilon_lower <= self.exact_epsilon <= self.local_epsilon

    @property
    def reaches_half(self) -> bool:
        return self.epsilon_lower >= self.exact_epsilon / 2


def cells_of_arrays(size: int, flip: float, rounds: int) -> Iterator[Cell]:
    """Runs ``rounds`` rounds of each data set on the population engine, and yields their rows."""
    engine = PopulationSource(cluster_size=size, flip_probability=flip, seed=SEED, first_round=1)
    samples = [OnesSample(cluster_size=size, ones=k, counts=engine.draw_ones(ones=k, rounds=rounds)) for k in (0, 1)]
    shown = engine.draw_rounds(labels=nobody_or_everybody(min(rounds, SHOWN_LABELS // size), size))
    return cells(samples, conformance(*samples, shown, flip_probability=flip), flip=flip, engine=ARRAYS)


def cells_of_peers(size: int, flip: float, rounds: int) -> Iterator[Cell]:
    """Does the same with real peers. Only their reports are counted."""
    peers = NetworkSource(
        engine=PEERS, cluster_size=size, flip_probability=flip, seed=SEED, peers=FEW_PEERS, adversary=RULE
    )
    labels = np.zeros((2 * rounds, size), dtype=np.uint8)
    labels[1::2, 0] = 1
    shown = peers.draw_rounds(labels=labels)
    assert shown.reports is not None
    assert (shown.reports >= 0).all()  # the network loses nothing
    ones = shown.reports.sum(axis=1)
    samples = [OnesSample(cluster_size=size, ones=k, counts=ones[k::2]) for k in (0, 1)]
    return cells(samples, conformance(shown, flip_probability=flip), flip=flip, engine=PEERS)


def cells(samples: list[OnesSample], found: Conformance, *, flip: float, engine: str) -> Iterator[Cell]:
    """Yields the row of each delta. Both use the same rounds, but different events, which do not depend on them."""
    size = samples[0].cluster_size
    rounds = samples[0].counts.size
    alpha = union_bound_alpha(CONFIDENCE)
    for rule, delta in (("1/s^2", 1 / size**2), ("1/(10 s)", 1 / (10 * size))):
        event = best_event(cluster_size=size, flip_probability=flip, trials=rounds, delta=delta, alpha=alpha)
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
            engine=engine,
            adversary=RULE if engine == PEERS else "",
        )


def draw(table: list[Cell], simulation: Simulation) -> None:
    """Draws one panel for each engine and flip probability, with the intervals [lower, exact] for both deltas and the
    local epsilon."""
    panels = list(dict.fromkeys((cell.engine, cell.flip_probability) for cell in table))
    styles = {
        "1/s^2": ("tab:blue", 0.93, r"$\delta = 1/s^2$"),
        "1/(10 s)": ("tab:orange", 1.08, r"$\delta = 1/(10\,s)$"),
    }
    with simulation.figure(2, 2, size=(9, 7)) as (figure, axes):
        for axis, (engine, flip) in zip(axes.ravel(), panels, strict=True):
            chosen = [cell for cell in table if (cell.engine, cell.flip_probability) == (engine, flip)]
            axis.axhline(chosen[0].local_epsilon, color="0.4", linestyle="--", label=r"local, $\ln((1-f)/f)$")
            for rule, (colour, shift, name) in styles.items():
                rows = [cell for cell in chosen if cell.delta_rule == rule]
                x = np.array([cell.cluster_size for cell in rows]) * shift
                low = np.array([cell.epsilon_lower for cell in rows])
                exact = np.array([cell.exact_epsilon for cell in rows])
                axis.vlines(x, low, exact, color=colour, alpha=0.45, linewidth=4)
                axis.plot(x, exact, "v", color=colour, markersize=6, label=f"exact, {name}")
                axis.plot(x, low, "^", color=colour, markersize=6, markerfacecolor="white", label=f"at least, {name}")
            what = f"real peers, {RULE} rule" if engine == PEERS else "arrays"
            axis.set_title(f"{what}, f = {flip:g}, {chosen[0].rounds_each:,} rounds", fontsize=10)
            axis.set(xscale="log", xlabel="cluster size s", ylabel=r"$\varepsilon$ of one label", ylim=(0, None))
            sizes = sorted({cell.cluster_size for cell in chosen})
            axis.set_xticks(sizes, [str(size) for size in sizes])
            axis.set_xticks([], minor=True)
            axis.grid(alpha=0.25)
        legend_below(figure, columns=5)
        figure.suptitle(
            f"Lower bounds from the reports alone ({CONFIDENCE:.0%} confidence, rounds of each data set) "
            "and the exact guarantee",
            fontsize=11,
        )


def all_cells(*, quick: bool) -> Iterator[Cell]:
    """Yields the cells of arrays, and then those of real peers."""
    sizes, rounds = ((10, 50, 200), 20_000) if quick else (SIZES, 1_000_000)
    for flip in FLIPS:
        for size in sizes:
            yield from cells_of_arrays(size, flip, rounds)
    sizes, rounds = (PEER_SIZES[:1], 20) if quick else (PEER_SIZES, 1_500)
    for size in sizes:
        yield from cells_of_peers(size, PEER_FLIP, rounds)


def main() -> int:
    """Runs all cells, writes the table and the figure, and prints the result."""
    simulation = Simulation.from_command_line(__file__, __doc__, quick="fewer rounds and sizes")
    table = []
    for cell in all_cells(quick=simulation.quick):
        table.append(cell)
        print(
            f"{cell.engine:<11}f {cell.flip_probability:<5g} s {cell.cluster_size:<5d} delta {cell.delta_rule:<9}"
            f"{cell.epsilon_lower:8.4f} <= {cell.exact_epsilon:7.4f} <= {cell.local_epsilon:7.4f}  "
            f"expected {cell.expected_epsilon_lower:7.4f}  conformance {cell.conformance_verdict}",
            flush=True,
        )
    simulation.write_table(asdict(cell) for cell in table)
    draw(table, simulation)
    of_arrays = [cell for cell in table if cell.engine == ARRAYS]
    for rule in sorted({cell.delta_rule for cell in table}):
        half = [cell.reaches_half for cell in of_arrays if cell.delta_rule == rule]
        print(f"delta {rule}: {sum(half)} of {len(half)} cells of arrays reach half of the exact epsilon")
    gap = max(math.fabs(cell.epsilon_lower - cell.expected_epsilon_lower) for cell in of_arrays)
    print(f"measured minus expected: {gap:.3f} at most")
    wrong = (cell for cell in table if not cell.ordered or cell.conformance_verdict != "pass")
    return simulation.verdict(
        (f"f {cell.flip_probability:g} s {cell.cluster_size} delta {cell.delta_rule}: not in order" for cell in wrong),
        held=f"{len(table)} cells in order",
    )


if __name__ == "__main__":
    sys.exit(main())
