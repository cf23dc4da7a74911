"""Labels or updates? Compares both pipelines on the same data, with the same guarantee for a label against the learner.

The guarantee: each person has one example (x, y), and the learner knows who sent each message. Two data sets are
neighbours if one *label* differs. From everything that the learner sees, it can distinguish them by at most epsilon.

Below, n is the number of people, d that of the features, and f the flip probability. The pipelines are:

- *labels, resampling*: Algorithm 2 (arXiv 2110.02159v1). Features are public. Peers flip their labels once, report
  those of random members of public clusters, and the learner uses the ordinary loss. The exact accountant gives
  (epsilon, 1/s^2) against the learner for a cluster of s members. The members must not collude with the learner: if all
  others do, only ln((1-f)/f) holds, which is in the table.
- *updates*: private rounds (arXiv 1812.00984). A report with epsilon eps1 + eps2 protects the whole example, and so the
  label. t reports of one person need t (eps1 + eps2), which is at most epsilon, with delta = 0. Sampling and the
  learner's noise only protect against those who see the models, and there is no shuffler. So nothing reduces epsilon
  against the learner. No party is trusted, and features are protected too. This stronger protection costs accuracy.
- *labels, own flip*, which is randomized response in the figure: each person flips the own label once with probability
  1/(1 + e^epsilon) and sends it with the features. This has delta = 0 and trusts no party. Updates that protect only
  the label cannot be better: a gradient depends on public features, the public model and the label, so it can be
  computed from the flipped label in any number of rounds. The first pipeline also becomes this one if no member is
  trusted.
- *updates, trusted learner* (one more curve, with another guarantee): clipped gradients without noise of their own. The
  learner adds Gaussian noise for a central (epsilon, 1/n^2) of a whole example, in 30 rounds with all people. The
  learner sees everything.

Claim:

1. *Updates* are nowhere certainly the best of the first three, nor ahead of *own flip*. The epsilon from which they are
   within 0.02 of it grows with d and falls with n (see the header of the table): 0.5 to 2 at d = 2, 2 to 16 at d = 10,
   and 8 to more than 16 at d = 50.
2. Up to epsilon 1, *resampling* is nowhere behind *updates*. Up to 0.5 it is ahead of *own flip* if clusters say
   something about labels and flips cost accuracy: on digits, and at d = 2 with 500 people.
3. From epsilon 4 on, *resampling* is nowhere ahead of *own flip*. It is behind *updates* if clusters say nothing about
   labels (d = 50, and d = 10 with 500 people). The loss then comes from mixing the labels of different people, and no
   epsilon avoids it.

So if the learner may see features, send labels. Below epsilon 1, send those of other members if clusters are
informative and members are trusted; otherwise each person sends the own flipped label. Use updates only if features
must be protected too. They need many people, few dimensions or a large epsilon.

Two results were not expected. *Resampling* was expected to be the best for every small epsilon, but at d = 50, where
clusters say nothing, *own flip* is better at every epsilon. On breast-cancer, *updates* have a higher mean than *own
flip* up to epsilon 1 (0.81 against 0.70 at 0.25, which is not certain). The reason is the fit, not the message: with
the same flips, a single step along the mean, as updates do, gives 0.87, while the ordinary loss fits the noise of 398
labels.

Hyper-parameters: each of the first three pipelines uses the best plan of its list for each cell and epsilon, and this
choice costs no privacy. That favours the longest list, which is that of *updates* (PLANS: rounds, step, share of
epsilon for the direction, or all of it without sending a norm, 1 or 4 participations, clipping). *Resampling* chooses
among 8, 32 or 128 clusters, with at least 15 of the clustered rows and 30 on average. *own flip* has nothing to choose.
Plans are chosen on separate trials. Up to epsilon 1 and n = 4000, too few trials would show a difference, so plans are
chosen on the reported trials, which again favours the longest list.

Settings: the synthetic data has x ~ N(0, I_d), P(y = 1 | x) = 1/(1 + e^(-4 <u, x>)) and a random direction u. The
features have no clusters, which is the worst case for *resampling*. The number n of people is 500, 4,000 or 16,000, and
the number d of features is 2, 10 or 50. Accuracies are exact integrals, including the best possible one (Bayes). The
real data sets are breast-cancer and digits (even or odd), with three tenths held out in each trial. Epsilon runs from
0.25 to 16. KMeans clusters are computed from the features of at most 4,000 rows. There are 10 trials, and 3 more to
choose plans, or 2 more for n = 16,000. With --quick there are 4 and 1, and fewer cells and epsilons. Intervals are
Student's, of paired differences for comparisons, and wider if trials share rows
(``series.confidence_interval``). The seed is 93.

"Ahead" and "behind" mean that the 95 % interval of the paired difference is beyond 0.01. Each claim is about all cells.

    OPENBLAS_NUM_THREADS=1 python simulations/labels_or_updates.py [--quick] [--out simulations/results]

The script writes labels_or_updates.csv and .svg (with --quick labels_or_updates_quick.*) and exits with 1 if a claim
fails. It takes about three minutes of CPU time on one core, with --quick 15 seconds.
"""

import math
import sys
from collections.abc import Iterator, Sequence
from dataclasses import asdict, dataclass

import numpy as np
from scipy.stats import t as student

from lib.frame import Simulation
from lib.labels_or_updates_contest import (
    EPSILONS,
    METHODS,
    NONE,
    OWN,
    RESAMPLING,
    TRUSTED,
    UPDATES,
    Row,
    cells_of,
    failures,
    summary,
)
from lib.labels_or_updates_people import People, World, bayes_accuracy
from lib.labels_or_updates_picture import draw
from lib.labels_or_updates_pipelines import (
    CLUSTERS,
    FIT_ROWS,
    PLANS,
    Plan,
    by_own_flip,
    by_resampling,
    by_trusted_learner,
    by_updates,
    learnt,
)


def half_width(values: Sequence[float], overlap: float) -> float:
    """Returns half the width of the 95 % interval of a mean over trials."""
    trials = len(values)
    spread = math.sqrt((1 / trials + overlap) * float(np.var(values, ddof=1)))
    return float(student.ppf(0.975, trials - 1)) * spread


@dataclass(frozen=True, slots=True)
class Chosen:
    """The plans of a cell at one epsilon."""

    clusters: int
    updates: Plan


def in_hindsight(world: World, epsilon: float) -> bool:
    """Returns whether plans are chosen on the reported trials, because a few separate ones would show no difference."""
    return epsilon <= 1 and world.people <= FIT_ROWS


def choose(tuning: Sequence[People], epsilon: float) -> Chosen:
    """Chooses the best plans on some trials."""
    return Chosen(
        clusters=max(CLUSTERS, key=lambda count: sum(by_resampling(one, epsilon, count)[0] for one in tuning)),
        updates=max(PLANS, key=lambda plan: sum(by_updates(one, epsilon, plan) for one in tuning)),
    )


def measure(world: World, epsilons: Sequence[float], *, trials: int, tuning: int) -> Iterator[Row]:
    """Runs all pipelines at all epsilons, on the same people."""
    samples = [world.trial(number) for number in range(trials)]
    if world.people > FIT_ROWS:
        tuning = min(tuning, 2)  # enough, because with so many people the trials are alike
    others = [world.trial(1000 + number) for number in range(tuning)]
    without = [learnt(people, people.y) for people in samples]
    for epsilon in epsilons:
        chosen = choose(samples if in_hindsight(world, epsilon) else others, epsilon)
        resampling = [by_resampling(people, epsilon, chosen.clusters) for people in samples]
        found = {
            RESAMPLING: [accuracy for accuracy, _, _, _ in resampling],
            OWN: [by_own_flip(people, epsilon) for people in samples],
            UPDATES: [by_updates(people, epsilon, chosen.updates) for people in samples],
            TRUSTED: [by_trusted_learner(people, epsilon) for people in samples],
            NONE: without,
        }
        plans = {
            RESAMPLING: f"{np.mean([count for _, _, _, count in resampling]):.0f} clusters",
            UPDATES: str(chosen.updates),
        }
        deltas = {RESAMPLING: max(delta for _, delta, _, _ in resampling), TRUSTED: 1 / world.people**2}
        with_colluders = {RESAMPLING: max(level for _, _, level, _ in resampling), OWN: epsilon, UPDATES: epsilon}
        for method in METHODS:
            over = {
                rival: [a - b for a, b in zip(found[method], found[rival], strict=True)] for rival in (UPDATES, OWN)
            }
            yield Row(
                world=world.name,
                people=world.people,
                dimension=world.dimension,
                epsilon=math.inf if method == NONE else epsilon,
                method=method,
                plan=plans.get(method, ""),
                delta=deltas.get(method, 0.0),
                epsilon_with_colluders=with_colluders.get(method, math.inf),
                accuracy=float(np.mean(found[method])),
                half_width=half_width(found[method], world.overlap),
                over_updates=float(np.mean(over[UPDATES])),
                over_updates_half=half_width(over[UPDATES], world.overlap),
                over_own=float(np.mean(over[OWN])),
                over_own_half=half_width(over[OWN], world.overlap),
                best_possible=bayes_accuracy() if world.name == "synthetic" else math.nan,
                trials=trials,
            )


def worlds(quick: bool) -> Iterator[World]:
    """Returns all cells, first those that take little time."""
    yield World(name="breast-cancer", people=398, dimension=30)
    if not quick:
        yield World(name="digits", people=1257, dimension=64)
    cells = [(500, 10), (4000, 2), (4000, 10)] if quick else [(n, d) for n in (500, 4000, 16000) for d in (2, 10, 50)]
    for n, d in cells:
        yield World(name="synthetic", people=n, dimension=d)


def main() -> int:
    """Runs all cells, writes the table and the figure, and prints the result."""
    simulation = Simulation.from_command_line(__file__, __doc__, quick="4 trials, fewer cells and epsilons")
    levels, trials, tuning = ((0.5, 2.0, 8.0), 4, 1) if simulation.quick else (EPSILONS, 10, 3)
    table: list[Row] = []
    for world in worlds(simulation.quick):
        for row in measure(world, levels, trials=trials, tuning=tuning):
            table.append(row)
            print(
                f"{row.world:<14}n {row.people:<6d} d {row.dimension:<3d} eps {row.epsilon:<5g}{row.method:<25}"
                f"{row.accuracy:.3f} +- {row.half_width:.3f}  {row.plan}",
                flush=True,
            )
    lines = list(summary(table))
    simulation.write_table((asdict(row) for row in table), header=lines)
    draw(table, simulation)
    print("\n".join(lines))
    return simulation.verdict(
        failures(table, quick=simulation.quick), held=f"all claims hold in {len(cells_of(table))} cells"
    )


if __name__ == "__main__":
    sys.exit(main())
