"""One colluding member is enough to void the guarantee at delta = 1/s^2, as rounds of the population engine show.

The guarantee of resampling holds against the learner alone. This script shows what remains of it if t members of a
cluster of s help the learner to find the label of one *victim*. f is the flip probability, and the local epsilon is the
guarantee of the victim's own flip.

Claim: colluding members follow the protocol, but tell the learner which members requested their label, and whose
flipped label they got. Then epsilon at delta = 1/s^2 rises from its value against the learner alone to nearly the local
epsilon. The reason: a member selects the victim with probability 1/s, which is far above 1/s^2, and then knows the
victim's flipped label.

A coalition of t members gains little beyond that. Let p = 1 - (1-1/s)^t be the probability that it requests the
victim's label. At delta = p (1-f) + 1/s^2, one colluding member has no larger epsilon than the learner alone at 1/s^2,
and no coalition here has more than 1.3 times as much. Only the CSV file has these epsilons. The figure and the printed
lines compare all coalitions at 1/s^2.

At 1/s^2, knowing who requested their labels adds nothing to the members' own answers. At the larger delta it does, most
in small clusters: 0.431 with and 0.276 without it for s = 20, f = 0.1, t = 10. A guarantee without it would therefore
be wrong.

Settings: s is 20, 100 or 1,000, f is 0.1 or 0.01, and t is 0, 1, 2, 5 or 10. The accountant is exact if its sum is
short enough, and otherwise gives a proven bound; the column ``method`` says which. The measurement compares two
neighbouring data sets, in which no member or only the victim has label 1. With seed 40, it runs 200,000 rounds of each
on the population engine, or 100,000 for s = 1,000. With --quick there are 4,000, for s = 20 and t up to 2. The victim
is member 0 and the coalition are members 1 to t. The event is chosen before the rounds: a colluding member requested
the victim's label, and the flipped label is 0. Each cell has confidence 0.99.

Expected at delta = 1/s^2 for s = 1,000, f = 0.01: 0.980 for t = 0 and 4.594 for t = 1, within 10^-3 (local: 4.595). In
every cell, measured <= epsilon with the requests <= local, and epsilon without the requests <= epsilon with them. For s
= 1,000, f = 0.01, t = 1, the measured bound exceeds epsilon against the learner alone, so the effect is real and not
caused by the accounting. A bound exceeds epsilon with probability below 10^-2 per cell, in fact far below, because the
event is not the best one.

    python simulations/coalitions.py [--quick] [--out simulations/results]

The script writes coalitions.csv and .svg (with --quick coalitions_quick.*) and exits with 1 if a claim fails. It takes
about two minutes on one core, with --quick a few seconds.
"""

import sys
from collections.abc import Sequence
from dataclasses import asdict, dataclass

import numpy as np
import numpy.typing as npt

import p2p_labeldp
from lib.frame import Simulation, legend_below
from p2p_labeldp.accounting import coalition
from p2p_labeldp.accounting.coalition import Coalition
from p2p_labeldp.auditing.lower_bound import Tally, lower_bound
from p2p_labeldp.engines import population
from p2p_labeldp.mechanisms.randomized_response import local_epsilon

SEED = 40
CONFIDENCE = 0.99
SIZES = (20, 100, 1000)
FLIPS = (0.1, 0.01)
COLLUDERS = (0, 1, 2, 5, 10)
ROUNDS = {20: 200_000, 100: 200_000, 1000: 100_000}
QUICK_ROUNDS = 4000
QUICK_SIZES, QUICK_COLLUDERS = SIZES[:1], COLLUDERS[:3]  # the accountant takes most of the time, not the rounds
BLOCK = 1_000_000  # labels that are simulated at a time
EXPECTED = {(1000, 0.01, 0): 0.980, (1000, 0.01, 1): 4.594}


@dataclass(frozen=True, kw_only=True)
class Cell:
    """One row of the table. Epsilons are those at ``delta``, unless the name says otherwise."""

    cluster_size: int
    flip_probability: float
    colluders: int
    delta: float
    hit_probability: float
    hit_share_measured: float
    epsilon_without_logs: float
    epsilon_with_logs: float
    method: str
    meaningful_delta: float
    epsilon_at_meaningful_delta: float
    epsilon_without_logs_at_meaningful_delta: float
    epsilon_lower: float
    rounds_each: int
    hits: int
    hits_neighbour: int
    confidence: float
    local_epsilon: float
    seed: int = SEED
    version: str = p2p_labeldp.__version__

    @property
    def as_claimed(self) -> bool:
        expected = EXPECTED.get((self.cluster_size, self.flip_probability, self.colluders), self.epsilon_with_logs)
        ordered = self.epsilon_lower <= self.epsilon_with_logs <= self.local_epsilon
        # relative error of each bound, since both are computed separately
        logs_add_loss = self.epsilon_without_logs <= self.epsilon_with_logs * (1 + 1e-5)
        trials = 2 * self.rounds_each
        spread = (self.hit_probability * (1 - self.hit_probability) / trials) ** 0.5
        drawn = abs(self.hit_share_measured - self.hit_probability) <= 6 * spread
        return ordered and logs_add_loss and drawn and abs(self.epsilon_with_logs - expected) <= 1e-3


@dataclass(frozen=True, kw_only=True)
class Seen:
    """What the coalition and the learner know about the victim, in each round.

    Args:
        first_asker: Smallest number of a colluding member that requested the victim's label, from 1 to the largest
            coalition; larger if none did. Shape (rounds,).
        flipped: Flipped label of the victim, shape (rounds,).
    """

    first_asker: npt.NDArray[np.int64]
    flipped: npt.NDArray[np.uint8]


def play(size: int, flip: float, rounds: int, *, victim: int, number: int) -> Seen:
    """Runs rounds in which the victim, member 0, has the label ``victim`` and all others have label 0."""
    most = max(1, BLOCK // size)
    askers, bits = [], []
    for block, start in enumerate(range(0, rounds, most)):
        rows = min(most, rounds - start)
        labels = np.zeros((rows, size), dtype=np.uint8)
        labels[:, 0] = victim
        clusters = np.repeat(np.arange(rows), size)
        result = population.play(
            labels.ravel(), clusters, [flip] * rows, seed=SEED, round_number=(number << 16) + block
        )
        asked = result.mates.reshape(rows, size)[:, 1 : max(COLLUDERS) + 1] % size == 0
        askers.append(np.where(asked.any(axis=1), asked.argmax(axis=1) + 1, size))
        bits.append(result.flipped.reshape(rows, size)[:, 0])
    return Seen(first_asker=np.concatenate(askers), flipped=np.concatenate(bits))


def cells(size: int, flip: float, rounds: int, number: int, coalitions: Sequence[int]) -> list[Cell]:
    """Returns a row for each coalition. All use the same rounds."""
    seen = [play(size, flip, rounds, victim=bit, number=2 * number + bit) for bit in (0, 1)]
    return [cell(size, flip, colluders, seen) for colluders in coalitions]


def cell(size: int, flip: float, colluders: int, seen: Sequence[Seen]) -> Cell:
    """Returns the table row for one cluster size, flip probability and number of colluders."""
    delta, rounds = 1 / size**2, seen[0].flipped.size
    hits = [int(((part.first_asker <= colluders) & (part.flipped == 0)).sum()) for part in seen]
    asked = [int((part.first_asker <= colluders).sum()) for part in seen]
    tally = Tally(direction="add", hits=hits[0], trials=rounds, hits_neighbour=hits[1], trials_neighbour=rounds)
    with_logs = Coalition(cluster_size=size, colluders=colluders, flip_probability=flip)
    without = Coalition(cluster_size=size, colluders=colluders, flip_probability=flip, query_logs=False)
    hit = with_logs.hit if colluders else 0.0
    meaningful = hit * (1 - flip) + delta
    return Cell(
        cluster_size=size,
        flip_probability=flip,
        colluders=colluders,
        delta=delta,
        hit_probability=hit,
        hit_share_measured=sum(asked) / (2 * rounds),
        epsilon_without_logs=coalition.epsilon(without, delta),
        epsilon_with_logs=coalition.epsilon(with_logs, delta),
        method="exact" if colluders == 0 or coalition.is_exact(with_logs) else "bound",
        meaningful_delta=meaningful,
        epsilon_at_meaningful_delta=coalition.epsilon(with_logs, meaningful),
        # A coalition that ignores the requests cannot do better. So if the sum is too long, use the smaller of the two
        # bounds.
        epsilon_without_logs_at_meaningful_delta=min(
            coalition.epsilon(without, meaningful), coalition.epsilon(with_logs, meaningful)
        ),
        epsilon_lower=lower_bound(tally, delta=delta, confidence=CONFIDENCE).epsilon_lower,
        rounds_each=rounds,
        hits=hits[0],
        hits_neighbour=hits[1],
        confidence=CONFIDENCE,
        local_epsilon=local_epsilon(flip),
    )


def draw(table: Sequence[Cell], simulation: Simulation) -> None:
    """Draws a panel for each size and flip probability, by the number of colluders, at one delta."""
    sizes = sorted({cell.cluster_size for cell in table})
    with simulation.figure(len(FLIPS), len(sizes), size=(9, 5.6), sharex=True, sharey="row", squeeze=False) as (
        figure,
        axes,
    ):
        for row, flip in enumerate(FLIPS):
            for column, size in enumerate(sizes):
                axis = axes[row][column]
                chosen = [cell for cell in table if (cell.cluster_size, cell.flip_probability) == (size, flip)]
                x = np.arange(len(chosen))
                axis.axhline(chosen[0].local_epsilon, color="0.35", linestyle="--", label=r"local $\varepsilon$")
                axis.plot(
                    x, [cell.epsilon_with_logs for cell in chosen], "v-", color="tab:red",
                    label=r"calculated $\varepsilon$",
                )  # fmt: skip
                axis.plot(  # without a colluder there is nothing to measure
                    x[1:], [cell.epsilon_lower for cell in chosen[1:]], "^", color="tab:red", mfc="white",
                    label="measured lower bound",
                )  # fmt: skip
                axis.set_title(f"{size:,} members, flip probability {flip:g}", fontsize=10)
                axis.set_ylim(0, 1.08 * chosen[0].local_epsilon)
                axis.set_xticks(x, [str(cell.colluders) for cell in chosen])
                axis.grid(alpha=0.25)
                if column == 0:
                    axis.set_ylabel(r"$\varepsilon$ at $\delta = 1/\mathrm{members}^2$" + "\n(smaller is more private)")
                if row == len(FLIPS) - 1:
                    axis.set_xlabel("colluders")
        legend_below(figure, columns=3)


def main() -> int:
    """Runs all cells, writes the table and the figure, and prints the result."""
    simulation = Simulation.from_command_line(
        __file__, __doc__, quick=f"the smallest size and coalitions, {QUICK_ROUNDS:,} rounds"
    )
    sizes = QUICK_SIZES if simulation.quick else SIZES
    coalitions = QUICK_COLLUDERS if simulation.quick else COLLUDERS
    table: list[Cell] = []
    for size in sizes:
        for flip in FLIPS:
            rounds = QUICK_ROUNDS if simulation.quick else ROUNDS[size]
            for found in cells(size, flip, rounds, len(table), coalitions):
                table.append(found)
                print(
                    f"s {size:<5d} f {flip:<5g} t {found.colluders:<3d}{found.epsilon_lower:8.4f} <= "
                    f"{found.epsilon_with_logs:7.4f} <= {found.local_epsilon:7.4f}  "
                    f"without logs {found.epsilon_without_logs:7.4f}  {found.method}",
                    flush=True,
                )
    simulation.write_table(asdict(cell) for cell in table)
    draw(table, simulation)
    failures = [
        f"s {cell.cluster_size} f {cell.flip_probability:g} t {cell.colluders}: not as claimed"
        for cell in table
        if not cell.as_claimed
    ]
    by_key = {(cell.cluster_size, cell.flip_probability, cell.colluders): cell for cell in table}
    failures += [
        f"s {size} f {flip:g}: one colluding member, at its own delta, has a larger epsilon than the learner alone"
        for size in sizes
        for flip in FLIPS
        if by_key[size, flip, 1].epsilon_at_meaningful_delta > by_key[size, flip, 0].epsilon_with_logs
    ]
    if not simulation.quick and by_key[1000, 0.01, 1].epsilon_lower <= by_key[1000, 0.01, 0].epsilon_with_logs:
        failures.append(
            "the coalition has no measurable effect: the measured bound is within the learner's own epsilon"
        )
    return simulation.verdict(failures, held=f"{len(table)} cells as claimed")


if __name__ == "__main__":
    sys.exit(main())
