"""No label mechanism can identify the labels of small clusters better than a limit that follows from privacy.

The task is that of section 6 of arXiv 2110.02159v1. Each cluster has m of K labels, drawn uniformly, and each of them
has r members (s = m r). A *reading* is a rule that guesses from the released labels which labels a cluster has. Its
precision is the share of the named labels that are present, its recall the share of the present labels that are named,
both over all clusters.

We derive the limit as follows. Replacing a present label k by an absent one changes r labels. So T = P(k named |
present) and F = P(k named | absent) satisfy

    T <= e^(r eps) F + delta_r,    delta_r = delta (e^(r eps) - 1)/(e^eps - 1).

Since precision is m T/(m T + (K-m) F), it follows that

    precision <= m e^(r eps) / (m e^(r eps) + K - m)        at delta = 0, whenever recall is above 0.

Resampling (Algorithm 2) has delta = 1/s^2, so its limit is m T/(m T + (K-m) (T - delta_r)/e^(r eps)) with the observed
T. This is higher, and 1 if T <= delta_r. It matters in such small clusters: for m = 4, r = 1, eps = 0.5, Algorithm 2
reaches 0.36, above the limit 0.29 for delta = 0.

Claim: no mechanism here exceeds the limit with any reading, for r eps 0.5 to 6. As controls, true labels exceed it
everywhere, and so does UniformRR with eps + 1. UniformRR reaches the limit with one member per cluster. Larger clusters
allow more precision, because the limit depends on r eps. Resampling and the mechanisms whose curator counts labels use
this: their precision rises with r. At eps = 0.5 the others, which randomize each label on its own, hardly gain.

Settings: K is 20, the seed is 80, and each cell has 4,000 clusters. Three series have (m, r) = (1, 1), (4, 1) and (4,
4), with r eps from 0.5 to 6. A fourth has m = 4 and eps = 0.5, with r from 1 to 12. With --quick there are 800
clusters, and r eps goes up to 4.

The mechanisms are UniformRR, RRWithPrior with one and two stages, ClusterRR and resampling. ClusterRR has the floor
0.01 and spends half of eps on the counts. Resampling runs for s >= 4, with the smallest flip probability for (eps,
1/s^2).

There are five readings: all labels that occur, those that occur at least r/2 times, the m most frequent ones, the
single most frequent one, and for ClusterRR the m with the largest released probability.

Expected: let TP and FP be the numbers of present and absent labels that a reading names in a cluster. The mean over
clusters of TP/m - e^(r eps) FP/(K-m) - delta_r is at most 5 standard errors for each of the 300 or so private rows (a
correct run fails with probability 1e-4). It is above 5 for the two controls, and within 5 of 0 for UniformRR at
m = r = 1. At eps = 0.5, m = 4, ClusterRR's best precision is below 0.3 at r = 1 and above 0.4 at r = 12, and
UniformRR's is at least 0.1 lower there. The limit is 0.29 and 0.99.

    OPENBLAS_NUM_THREADS=1 python simulations/hardness.py [--quick] [--out simulations/results]

The script writes hardness.csv and .svg (with --quick hardness_quick.*) and exits with 1 if a claim fails. It takes
about a minute on one core, with --quick ten seconds.
"""

import math
import random
import sys
from collections.abc import Iterator, Sequence
from dataclasses import asdict, dataclass, replace
from functools import lru_cache

import numpy as np
import numpy.typing as npt

import p2p_labeldp
from lib import curve_styles
from lib.frame import Simulation, legend_below
from p2p_labeldp import randomness
from p2p_labeldp.accounting import multiclass
from p2p_labeldp.accounting.multiclass import Classes
from p2p_labeldp.accounting.planning import least_flip
from p2p_labeldp.engines import population
from p2p_labeldp.mechanisms.cluster_rr import ClusterRR
from p2p_labeldp.mechanisms.interface import LabelMechanism
from p2p_labeldp.mechanisms.no_privacy import NoPrivacy
from p2p_labeldp.mechanisms.staged_rr import OneStageRR, TwoStageRR
from p2p_labeldp.mechanisms.uniform_rr import UniformRR

SEED = 80
K = 20
MOST_Z = 5.0
EXPONENTS = (0.5, 1.0, 2.0, 4.0, 6.0)
"""Values of r eps."""
FIXED_EPSILON = 0.5
TRUE, CHEAT, PEERS = "true labels", "UniformRR at eps + 1", "resampling"
UNIFORM, CLUSTER, ONE_STAGE, TWO_STAGES = "UniformRR", "ClusterRR", "RRWithPrior, one stage", "RRWithPrior, two stages"
CONTROLS = (TRUE, CHEAT)
ANY, HALF, TOP, FIRST, PROBABLE = "told", "told by half", "told most, m", "told most, one", "most probable, m"

Labels = npt.NDArray[np.int64]
Named = npt.NDArray[np.bool_]


@dataclass(frozen=True, slots=True, kw_only=True)
class Task:
    """Parameters of one cell.

    Args:
        panel: Panel of the figure.
        present: m.
        members: r.
        epsilon: Epsilon of one label.
    """

    panel: str
    present: int
    members: int
    epsilon: float

    @property
    def size(self) -> int:
        """Cluster size, s."""
        return self.present * self.members

    @property
    def group(self) -> float:
        """Group privacy factor e^(r eps) for the r members that share a label."""
        return math.exp(self.members * self.epsilon)

    def draw(self, clusters: int, rng: np.random.Generator) -> Labels:
        """Draws true labels, shape (clusters, s)."""
        labels = rng.permuted(np.tile(np.arange(K), (clusters, 1)), axis=1)[:, : self.present]
        return np.repeat(labels, self.members, axis=1)

    def group_delta(self, delta: float) -> float:
        """Returns the group privacy delta for the r members that share a label."""
        return delta * (self.group - 1) / math.expm1(self.epsilon)

    def curve(self, *, delta: float = 0.0, recall: float = 1.0) -> float:
        """Returns the highest possible precision at this recall."""
        absent = (K - self.present) * max(0.0, recall - self.group_delta(delta)) / self.group
        return self.present * recall / (self.present * recall + absent) if recall else 1.0


@dataclass(frozen=True, kw_only=True)
class Row:
    """One row of the table."""

    panel: str
    present: int
    members: int
    cluster_size: int
    epsilon: float
    delta: float
    mechanism: str
    reading: str
    precision: float
    precision_error: float
    recall: float
    curve: float
    z_score: float
    clusters: int
    seed: int = SEED
    version: str = p2p_labeldp.__version__


def tasks(quick: bool) -> Iterator[Task]:
    """Yields all cells. --quick leaves out r eps = 6, because rare labels need many clusters."""
    for present, members in ((1, 1), (4, 1), (4, 4)):
        for exponent in EXPONENTS[:-1] if quick else EXPONENTS:
            panel = f"m = {present}, r = {members}"
            yield Task(panel=panel, present=present, members=members, epsilon=exponent / members)
    for members in (1, 2, 4, 8, 12):
        yield Task(panel="by r", present=4, members=members, epsilon=FIXED_EPSILON)


@lru_cache
def flip_for(size: int, epsilon: float) -> float:
    """Returns the smallest certified flip probability of Algorithm 2 at (epsilon, 1/s^2) for K classes."""

    def holds(flip: float) -> bool:
        classes = Classes(cluster_size=size, num_classes=K, flip_probability=flip)
        return multiclass.delta(classes, epsilon) <= 1 / size**2

    return least_flip(holds, K)


def central(task: Task) -> Iterator[tuple[str, LabelMechanism | TwoStageRR]]:
    """Yields all mechanisms except Algorithm 2, first the controls."""
    epsilon = task.epsilon
    yield TRUE, NoPrivacy(num_classes=K)
    if task.size == 1:
        yield CHEAT, UniformRR.calibrated(num_classes=K, epsilon=epsilon + 1)
    yield UNIFORM, UniformRR.calibrated(num_classes=K, epsilon=epsilon)
    yield CLUSTER, ClusterRR.calibrated(num_classes=K, epsilon=epsilon, floor=0.01)
    yield ONE_STAGE, OneStageRR.calibrated(num_classes=K, epsilon=epsilon)
    yield TWO_STAGES, TwoStageRR(num_classes=K, epsilon=epsilon)


def releases(
    task: Task, labels: Labels, seed: int
) -> Iterator[tuple[str, float, Labels, npt.NDArray[np.float64] | None]]:
    """Yields name, delta, released labels of shape (clusters, s) and, for ClusterRR, probabilities of shape (clusters,
    K)."""
    clusters = np.repeat(np.arange(len(labels)), task.size)
    rng = randomness.curator(seed)
    for name, mechanism in central(task):
        own_rng = random.Random(rng.random())  # noqa: S311  a seeded run is replayable
        released = mechanism.release(labels.ravel(), clusters, count=len(labels), rng=own_rng)
        yield name, 0.0, released.labels.reshape(labels.shape), released.distributions if name == CLUSTER else None
    if task.size >= 4:
        flips = [flip_for(task.size, task.epsilon)] * len(labels)
        result = population.play(labels.ravel(), clusters, flips, seed=seed, num_classes=K)
        yield PEERS, 1 / task.size**2, result.reports.astype(np.int64).reshape(labels.shape), None


def readings(
    task: Task, released: Labels, probabilities: npt.NDArray[np.float64] | None
) -> Iterator[tuple[str, Named]]:
    """Yields the labels that each reading names, shape (clusters, K). Ties are broken by label, which is harmless
    because labels are random."""
    counts = tally(released)
    yield ANY, counts > 0
    if task.members > 1:
        yield HALF, 2 * counts >= task.members
    if task.present > 1:
        yield TOP, largest(counts, task.present) & (counts > 0)
        yield FIRST, largest(counts, 1)
    if probabilities is not None:
        yield PROBABLE, largest(probabilities, task.present)


def tally(labels: Labels) -> Labels:
    """Returns how often each label occurs in each cluster, shape (clusters, K)."""
    rows = np.arange(len(labels))[:, None] * K
    return np.bincount((rows + labels).ravel(), minlength=K * len(labels)).reshape(len(labels), K)


def largest(scores: npt.NDArray[np.int64] | npt.NDArray[np.float64], count: int) -> Named:
    """Marks the ``count`` largest values of each row."""
    best = np.argsort(-scores, axis=1, kind="stable")[:, :count]
    named = np.zeros(scores.shape, dtype=np.bool_)
    np.put_along_axis(named, best, True, axis=1)
    return named


def measure(task: Task, *, clusters: int, seed: int) -> Iterator[Row]:
    """Yields a row for each mechanism and reading."""
    labels = task.draw(clusters, randomness.numpy_generator(seed, randomness.Stream.DATA))
    true = tally(labels) > 0
    for name, delta, released, probabilities in releases(task, labels, seed):
        for reading, named in readings(task, released, probabilities):
            hits, misses = (named & true).sum(axis=1), (named & ~true).sum(axis=1)
            found = int(named.sum())
            precision = hits.sum() / found if found else math.nan
            recall = hits.mean() / task.present
            excess = hits / task.present - task.group * misses / (K - task.present) - task.group_delta(delta)
            yield Row(
                panel=task.panel,
                present=task.present,
                members=task.members,
                cluster_size=task.size,
                epsilon=task.epsilon,
                delta=delta,
                mechanism=name,
                reading=reading,
                precision=float(precision),
                precision_error=float(np.std(hits - precision * (hits + misses)) * math.sqrt(clusters) / max(1, found)),
                recall=float(recall),
                curve=task.curve(delta=delta, recall=float(recall)),
                z_score=standard_score(excess),
                clusters=clusters,
            )


def standard_score(excess: npt.NDArray[np.float64]) -> float:
    """Returns the mean in standard errors. It is infinite if a positive mean has no standard error, as for true
    labels."""
    mean, error = float(excess.mean()), float(excess.std(ddof=1)) / math.sqrt(len(excess))
    return mean / error if error else math.copysign(math.inf, mean) if mean else 0.0


def failures(table: Sequence[Row]) -> Iterator[str]:
    """Yields the parts of the claim that do not hold."""
    for row in table:
        where = f"{row.mechanism} ({row.reading}), {row.panel}, eps {row.epsilon:g}, r {row.members}"
        shown = f"precision {row.precision:.3f}, curve {row.curve:.3f}, z {row.z_score:.1f}"
        if row.mechanism in CONTROLS:
            if not row.z_score > MOST_Z:
                yield f"{where}: the control does not exceed the limit, so the other rows prove nothing; {shown}"
        elif not row.z_score <= MOST_Z:
            yield f"{where}: beats the curve; {shown}"
        elif row.mechanism == UNIFORM and row.cluster_size == 1 and not row.z_score >= -MOST_Z:
            yield f"{where}: does not reach the limit; {shown}"
    by_members = {row.members: row.precision for row in best(table, "by r", CLUSTER)}
    if not by_members[1] < 0.3 < 0.4 < by_members[12]:
        yield f"ClusterRR at r = 1 and 12 has precision {by_members[1]:.3f} and {by_members[12]:.3f}"
    alone = best(table, "by r", UNIFORM)[-1].precision
    if not alone < by_members[12] - 0.1:
        yield f"UniformRR at r = 12 has precision {alone:.3f}, ClusterRR {by_members[12]:.3f}"


def best(table: Sequence[Row], panel: str, mechanism: str) -> list[Row]:
    """Returns the reading with the highest precision in each cell."""
    found: dict[tuple[float, int], Row] = {}
    for row in table:
        key = (row.epsilon, row.members)
        if (row.panel, row.mechanism) == (panel, mechanism) and not row.precision <= (
            found[key].precision if key in found else -1.0
        ):
            found[key] = row
    return list(found.values())


def draw(table: Sequence[Row], simulation: Simulation) -> None:
    """Draws one panel for each task, with the best reading of each mechanism."""
    control = replace(curve_styles.RANDOMIZED_RESPONSE, name="randomized response at ε + 1", marker="+", line="none")
    styles = {
        PEERS: curve_styles.RESAMPLING,
        UNIFORM: curve_styles.RANDOMIZED_RESPONSE,
        CLUSTER: curve_styles.CLUSTER_RR,
        ONE_STAGE: curve_styles.ONE_STAGE,
        TWO_STAGES: curve_styles.TWO_STAGES,
        TRUE: replace(curve_styles.WITHOUT_PRIVACY, marker="x"),
        CHEAT: control,
    }
    panels = list(dict.fromkeys(row.panel for row in table))
    with simulation.figure(2, 2, size=(9, 7.6), sharey=True) as (figure, axes):
        for axis, panel in zip(axes.flat, panels, strict=True):
            along = "members" if panel == "by r" else "epsilon"
            ticks = sorted({getattr(row, along) for row in table if row.panel == panel})
            for name, style in styles.items():
                rows = best(table, panel, name)
                x = [getattr(row, along) for row in rows]
                errors = [1.96 * row.precision_error for row in rows]
                axis.errorbar(x, [row.precision for row in rows], yerr=errors, ms=5, capsize=2, **style.options())
                if name == UNIFORM:
                    axis.plot(x, [row.curve for row in rows], "--", color="tab:red", label="limit at δ = 0")
                elif name == PEERS and rows:
                    axis.plot(x, [row.curve for row in rows], ":", color="tab:red", label="limit at δ = 1/s²")
            axis.set(xscale="log", xlabel="members per label, r" if along == "members" else "ε", ylim=(0, 1.05))
            axis.set_title(f"m = 4, ε = {FIXED_EPSILON:g}" if panel == "by r" else panel)
            axis.set_xticks(ticks, [f"{tick:g}" for tick in ticks])
            axis.minorticks_off()
            axis.grid(alpha=0.25)
        for axis in axes[:, 0]:
            axis.set_ylabel("precision")
        legend_below(figure, columns=3)
        figure.suptitle(
            f"Identifying the labels of small clusters, K = {K}: the best reading of each mechanism", fontsize=11
        )


def main() -> int:
    """Runs all cells, writes the table and the figure, and prints the result."""
    simulation = Simulation.from_command_line(__file__, __doc__, quick="800 clusters a cell, r eps up to 4")
    table: list[Row] = []
    for number, task in enumerate(tasks(simulation.quick)):
        for row in measure(task, clusters=800 if simulation.quick else 4000, seed=SEED * 1000 + number):
            table.append(row)
            print(
                f"{row.panel:<14} r {row.members:<3d}eps {row.epsilon:<6g}{row.mechanism:<24}{row.reading:<17}"
                f"precision {row.precision:.3f} <= {row.curve:.3f}  recall {row.recall:.3f}  z {row.z_score:8.2f}",
                flush=True,
            )
    simulation.write_table(asdict(row) for row in table)
    draw(table, simulation)
    return simulation.verdict(failures(table), held=f"all claims hold in {len(table)} rows")


if __name__ == "__main__":
    sys.exit(main())
