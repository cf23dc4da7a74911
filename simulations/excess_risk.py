"""Checks how the excess risk of a private model depends on the number of rows, on the clusters and on epsilon.

The excess risk is a model's expected loss minus that of the best model. Here it is known in closed form. Below, n is
the number of rows, d that of the weights, and s the cluster size. phi is the heterogeneity of the clusters (see
``heterogeneity.py``), and Algorithm 2 is resampling.

Claim, for ClusterRR (Algorithm 1) and Algorithm 2 of arXiv 2110.02159v1:

1. With homogeneous clusters, the excess risk falls as n^(-1/2), as in the paper's bounds. These are
   O~(sqrt(d/n) + K/(s eps)) for Algorithm 1 in such clusters, and O~(sqrt(d/(eps n)) + phi) for Algorithm 2. The rate
   also holds for UniformRR and for the true labels. ClusterRR has at most 1.5 times the excess risk of the true labels,
   UniformRR at least 2 times.
2. With heterogeneity phi, the excess risk stays above a value proportional to phi (exponent 1), however large n is.
   UniformRR is unbiased, has no such limit, and becomes better.
3. With large clusters, epsilon has little influence. UniformRR's excess risk grows as 1/eps below 1.
4. The excess risk is always below sqrt(d/(eps n)) + max(phi, 1/(s eps^2)). This is Algorithm 2's bound with constant
   1 and without logarithms, under its condition s >= 1/(phi eps^2).

The paper's theorems are upper bounds, so the excess risk can be smaller and have other exponents. Logistic loss is
curved, and its excess risk falls as n^(-1) with the same labels. For Algorithm 2, the exponent of eps depends on the
cluster size. It is about -1/2 with 64 members, as in the bound. With 8,192 it is about -0.1, because such clusters need
few flips: the flip probability is 0.096 at eps 0.1 and at most 0.034 from 0.2 on.

K and d are never varied, so the script does not check how the bounds depend on them.

Settings: there are two classes, and C = 11 equal clusters of s members with 4 cells each. X is a cell, and the model
has one weight per cell (d = 44). In cell j, P(Y = 1) = (1 + g_j)/2. The hinge loss is 1 - y w with y = +-1 and
|w| <= 1. Its minimiser for soft targets t is the sign of t - 1/2, with excess risk 2 sum_j P(j) |g_j| [sign wrong]. The
logistic loss with |w| <= 4 is computed in the same way. So no solver and no test sample are needed.

- "Every margin": |g| = 0.8/2^j in cluster j. At each n one of the margins is the hardest, so this single distribution
  has the exponent of the worst case.
- "Wide": |g| = 0.8. Estimation is easy, and only the bias remains.
- Heterogeneity: one cell of each cluster, of mass a, has -g. So phi = 4 a (1-a) mean |g|.

The floor tau is phi/4, or 0.01 for phi = 0. ClusterRR spends half of epsilon on the counts. Algorithm 2 uses the
smallest flip probability for (eps, 1/s^2). Claim 1: every margin, s = 2^9 to 2^15, eps 0.5. Claim 2: the same with a =
0.05; and wide, s = 2^13, a = 0.0025 to 0.08. Claim 3: every margin, s = 2^13, eps 0.1 to 1; and the same with
s = 2^10, 2^8 and 2^6. Seed 70, 160 runs per cell (--quick: 12 runs, fewer cells).

Expected exponents of the hinge loss: -0.5 in n; 1 in phi; in eps -1 for UniformRR, 0 for ClusterRR, and -0.1, -0.3,
-0.4 and -0.5 for Algorithm 2 at the four sizes; each within 0.1. Logistic loss: -1 in n, within 0.15 (--quick: 0.3 for
all). The fits are weighted least squares on logarithms of means. Their 95 % intervals are in the header of the table.

    OPENBLAS_NUM_THREADS=1 python simulations/excess_risk.py [--quick] [--out simulations/results]

The script writes excess_risk.csv and .svg (with --quick excess_risk_quick.*) and exits with 1 if a claim fails. It
takes about two minutes on one core, with --quick ten.
"""

import math
import sys
from collections.abc import Iterator, Sequence
from dataclasses import asdict, dataclass
from functools import lru_cache
from typing import Any

import numpy as np
import numpy.typing as npt

import p2p_labeldp
from lib import curve_styles
from lib.frame import Simulation, legend_below
from p2p_labeldp import randomness
from p2p_labeldp.accounting import cluster
from p2p_labeldp.accounting.planning import least_flip
from p2p_labeldp.engines import population
from p2p_labeldp.mechanisms.cluster_rr import ClusterRR
from p2p_labeldp.mechanisms.interface import LabelMechanism
from p2p_labeldp.mechanisms.no_privacy import NoPrivacy
from p2p_labeldp.mechanisms.uniform_rr import UniformRR

SEED = 70
CELLS = 4  # per cluster
EVERY_MARGIN = tuple((-1) ** j * 0.8 / 2**j for j in range(11))
WIDE = tuple((-1) ** j * 0.8 for j in range(11))
LARGEST_WEIGHT = 4.0  # for logistic loss
TRUE, CLUSTER, UNIFORM, PEERS = "true labels", "ClusterRR", "UniformRR", "resampling"
MECHANISMS = (TRUE, CLUSTER, PEERS, UNIFORM)
WITH_CLUSTERS = (CLUSTER, PEERS)
BY_EPSILON = {"eps": 2**13, "eps, s = 1024": 2**10, "eps, s = 256": 2**8, "eps, s = 64": 2**6}
"""The cluster size of each sweep of epsilon."""

Reals = npt.NDArray[np.float64]
Integers = npt.NDArray[np.int64]


@dataclass(frozen=True, slots=True, kw_only=True)
class World:
    """A distribution of (X, Y).

    Args:
        margins: g of each cluster.
        minority: a, the share of a cluster that is in the cell with -g. With 0, all four cells are alike.
    """

    margins: tuple[float, ...]
    minority: float = 0.0

    @property
    def cell_margins(self) -> Reals:
        """Margin g = 2 P(Y = 1) - 1 of each cell, shape (C, 4)."""
        g = np.repeat(np.array(self.margins)[:, None], CELLS, axis=1)
        if self.minority:
            g[:, -1] *= -1
        return g

    @property
    def masses(self) -> Reals:
        """Probability of each cell within its cluster, shape (4,)."""
        if not self.minority:
            return np.full(CELLS, 1 / CELLS)
        return np.array([*[(1 - self.minority) / (CELLS - 1)] * (CELLS - 1), self.minority])

    @property
    def phi(self) -> float:
        """True heterogeneity: distance between the label distribution of a cell and that of its cluster, on average."""
        return float(4 * self.minority * (1 - self.minority) * np.abs(self.margins).mean())

    def draw(self, size: int, rng: np.random.Generator) -> tuple[Integers, Integers, Integers]:
        """Draws ``size`` members of each cluster. Returns their cells 0 .. 4 C - 1, clusters and labels, each of shape
        (C size,)."""
        clusters = np.repeat(np.arange(len(self.margins)), size)
        cells = CELLS * clusters + rng.choice(CELLS, size=len(clusters), p=self.masses)
        labels = rng.random(len(cells)) < (1 + self.cell_margins.ravel()[cells]) / 2
        return cells, clusters, labels.astype(np.int64)

    def excess(self, targets: Reals) -> tuple[float, float]:
        """Returns the excess risk of the models that minimise hinge and logistic loss for these mean soft targets of
        the cells."""
        g, mass = self.cell_margins.ravel(), np.tile(self.masses, len(self.margins)) / len(self.margins)
        wrong = (targets >= 0.5) != (g > 0)
        p, least = (1 + g) / 2, 1 / (1 + math.exp(LARGEST_WEIGHT))
        guess, best = np.clip(targets, least, 1 - least), np.clip(p, least, 1 - least)
        more = p * np.log(best / guess) + (1 - p) * np.log((1 - best) / (1 - guess))
        return float(2 * mass @ (np.abs(g) * wrong)), float(mass @ more)


@dataclass(frozen=True, slots=True, kw_only=True)
class Setting:
    """One cell of the table, for all mechanisms."""

    sweep: str
    world: World
    cluster_size: int
    epsilon: float = 0.5

    @property
    def floor(self) -> float:
        return self.world.phi / 4 or 0.01


@dataclass(frozen=True, kw_only=True)
class Row:
    """One row of the table: means over runs, and their standard errors."""

    sweep: str
    mechanism: str
    rows: int
    cluster_size: int
    phi: float
    epsilon: float
    delta: float
    hinge: float
    hinge_error: float
    logistic: float
    logistic_error: float
    bound: float
    runs: int
    seed: int = SEED
    version: str = p2p_labeldp.__version__


@dataclass(frozen=True, kw_only=True)
class Fit:
    """Fit of log excess = exponent log x + constant. half_width is that of the 95 % interval."""

    exponent: float
    half_width: float


def settings(quick: bool) -> Iterator[Setting]:
    """Yields all settings to run."""
    sizes = [2**k for k in ((9, 11, 13) if quick else range(9, 16))]
    for size in sizes:
        yield Setting(sweep="n", world=World(margins=EVERY_MARGIN), cluster_size=size)
    for size in sizes:
        yield Setting(sweep="n, phi > 0", world=World(margins=EVERY_MARGIN, minority=0.05), cluster_size=size)
    for minority in (0.01, 0.04) if quick else (0.0025, 0.005, 0.01, 0.02, 0.04, 0.08):
        yield Setting(sweep="phi", world=World(margins=WIDE, minority=minority), cluster_size=2**13)
    for sweep, size in BY_EPSILON.items():
        for epsilon in (0.1, 0.3, 1.0) if quick else (0.1, 0.2, 0.35, 0.5, 0.7, 1.0):
            yield Setting(sweep=sweep, world=World(margins=EVERY_MARGIN), cluster_size=size, epsilon=epsilon)


@lru_cache
def flip_for(size: int, epsilon: float) -> float:
    """Returns the smallest flip probability of Algorithm 2 for (epsilon, 1/s^2) against the learner."""
    return least_flip(lambda f: cluster.epsilon(cluster_size=size, flip_probability=f, delta=1 / size**2) <= epsilon)


def central(name: str, setting: Setting) -> LabelMechanism:
    """Returns a mechanism of a curator, or no privacy."""
    if name == TRUE:
        return NoPrivacy(num_classes=2)
    if name == UNIFORM:
        return UniformRR.calibrated(num_classes=2, epsilon=setting.epsilon)
    return ClusterRR.calibrated(num_classes=2, epsilon=setting.epsilon, floor=setting.floor)


def released_targets(name: str, setting: Setting, labels: Integers, clusters: Integers, seed: int) -> Reals:
    """Returns the soft targets of class 1 that the learner gets, shape (n,)."""
    count = int(clusters.max()) + 1
    if name == PEERS:
        flip = flip_for(setting.cluster_size, setting.epsilon)
        return population.play(labels, clusters, [flip] * count, seed=seed).reports.astype(np.float64)
    released = central(name, setting).release(labels, clusters, count=count, rng=randomness.curator(seed))
    if released.correction == 0:
        return released.labels.astype(np.float64)
    assert released.distributions is not None
    q = released.distributions[clusters, 1]
    return np.asarray((released.labels - released.correction * q) / (1 - released.correction))


def measure(setting: Setting, *, runs: int, first_seed: int) -> Iterator[Row]:
    """Yields a row for each mechanism. In each run, all mechanisms get the same labels."""
    found: dict[str, list[tuple[float, float]]] = {name: [] for name in MECHANISMS}
    for seed in range(first_seed, first_seed + runs):
        rng = randomness.numpy_generator(seed, randomness.Stream.DATA)
        cells, clusters, labels = setting.world.draw(setting.cluster_size, rng)
        count = CELLS * len(setting.world.margins)
        members = np.maximum(np.bincount(cells, minlength=count), 1)
        for name in MECHANISMS:
            sums = np.bincount(cells, weights=released_targets(name, setting, labels, clusters, seed), minlength=count)
            found[name].append(setting.world.excess(sums / members))
    rows, size, epsilon = len(labels), setting.cluster_size, setting.epsilon
    for name, risks in found.items():
        mean, error = np.mean(risks, axis=0), np.std(risks, axis=0, ddof=1) / math.sqrt(runs)
        yield Row(
            sweep=setting.sweep,
            mechanism=name,
            rows=rows,
            cluster_size=size,
            phi=setting.world.phi,
            epsilon=math.inf if name == TRUE else epsilon,
            delta=1 / size**2 if name == PEERS else 0.0,
            hinge=float(mean[0]),
            hinge_error=float(error[0]),
            logistic=float(mean[1]),
            logistic_error=float(error[1]),
            bound=math.sqrt(count / (epsilon * rows)) + max(setting.world.phi, 1 / (size * epsilon**2)),
            runs=runs,
        )


def of(table: Sequence[Row], sweep: str, mechanism: str) -> list[Row]:
    """Returns the rows of a curve."""
    return [row for row in table if (row.sweep, row.mechanism) == (sweep, mechanism)]


def fit(rows: Sequence[Row], along: str, loss: str) -> Fit:
    """Fits by weighted least squares on logarithms. The weights come from the standard errors."""
    x = np.log([getattr(row, along) for row in rows])
    mean = np.array([getattr(row, loss) for row in rows])
    relative = np.array([getattr(row, f"{loss}_error") for row in rows]) / mean
    weights = np.maximum(relative, 1e-3) ** -2.0  # if all runs have the same bias, the standard error is 0
    centred = x - weights @ x / weights.sum()
    spread = float(weights @ centred**2)
    return Fit(exponent=float(weights @ (centred * np.log(mean)) / spread), half_width=1.96 / math.sqrt(spread))


FITS = (
    *((name, "n", "rows", "hinge", -0.5, 0.1) for name in MECHANISMS),
    *((name, "n", "rows", "logistic", -1.0, 0.15) for name in MECHANISMS),
    *((name, "phi", "phi", "hinge", 1.0, 0.1) for name in WITH_CLUSTERS),
    (CLUSTER, "eps", "epsilon", "hinge", 0.0, 0.1),
    (PEERS, "eps", "epsilon", "hinge", -0.1, 0.1),
    (PEERS, "eps, s = 1024", "epsilon", "hinge", -0.3, 0.1),
    (PEERS, "eps, s = 256", "epsilon", "hinge", -0.4, 0.1),
    (PEERS, "eps, s = 64", "epsilon", "hinge", -0.5, 0.1),
    (UNIFORM, "eps", "epsilon", "hinge", -1.0, 0.1),
)
"""Mechanism, setting, variable, loss, expected exponent and tolerance of each fit."""


def exponents(table: Sequence[Row]) -> Iterator[tuple[str, Fit, float, float]]:
    """Yields a description of each fit, its result, the expected exponent and the tolerance."""
    for name, sweep, along, loss, expected, tolerance in FITS:
        size = f" with {BY_EPSILON[sweep]} members" if sweep in BY_EPSILON else ""
        found = fit(of(table, sweep, name), along, loss)
        yield f"{name}, {loss} loss against {along}{size}", found, expected, tolerance


def failures(table: Sequence[Row], *, least_tolerance: float = 0.0) -> Iterator[str]:
    """Yields the parts of the claim that do not hold."""
    for what, found, expected, tolerance in exponents(table):
        if not abs(found.exponent - expected) <= max(tolerance, least_tolerance):
            yield f"{what}: exponent {found.exponent:.3f}, expected {expected:g}"
    for true, by_cluster, uniform in zip(*(of(table, "n", name) for name in (TRUE, CLUSTER, UNIFORM)), strict=True):
        noise = 3 * (true.hinge_error + by_cluster.hinge_error)
        if by_cluster.hinge > 1.5 * true.hinge + noise:
            yield f"n {true.rows}: ClusterRR has {by_cluster.hinge / true.hinge:.2f} times the true labels' excess"
        if uniform.hinge < 2 * true.hinge - noise - 3 * uniform.hinge_error:
            yield f"n {true.rows}: UniformRR has {uniform.hinge / true.hinge:.2f} times the true labels' excess"
    for name in WITH_CLUSTERS:
        first, *_, last = of(table, "n, phi > 0", name)
        if not last.hinge >= last.phi / 4:
            yield f"{name} has no lower limit at phi {last.phi:g}: {last.hinge:.4g}"
        if not of(table, "n, phi > 0", UNIFORM)[0].hinge > first.hinge:
            yield f"UniformRR is already better than {name} at n {first.rows}"
    last, uniform = of(table, "n, phi > 0", CLUSTER)[-1], of(table, "n, phi > 0", UNIFORM)[-1]
    if not least_tolerance and not uniform.hinge < last.hinge:
        yield f"UniformRR is not better than ClusterRR even at n {last.rows}"
    for row in table:
        if row.mechanism in WITH_CLUSTERS and not row.hinge - 5 * row.hinge_error <= row.bound:
            yield f"{row.mechanism}, {row.sweep}, n {row.rows}: {row.hinge:.4g} is above the bound {row.bound:.4g}"


def draw(table: Sequence[Row], simulation: Simulation) -> None:
    """Draws the excess risk against n, phi and epsilon, in two panels each."""
    phi = of(table, "n, phi > 0", CLUSTER)[0].phi
    panels = (
        ("n", "rows", "hinge", "Homogeneous clusters, ε = 0.5"),
        ("n", "rows", "logistic", "The same with logistic loss"),
        ("n, phi > 0", "rows", "hinge", f"φ = {phi:.3f}, ε = 0.5"),
        ("phi", "phi", "hinge", "Wide margins: only bias remains, ε = 0.5"),
        ("eps, s = 64", "epsilon", "hinge", "Homogeneous clusters of 64"),
        ("eps", "epsilon", "hinge", "Homogeneous clusters of 8,192"),
    )
    with simulation.figure(3, 2, size=(9, 9.4)) as (figure, axes):
        for axis, (sweep, along, loss, title) in zip(axes.flat, panels, strict=True):
            draw_panel(axis, [row for row in table if row.sweep == sweep], along, loss)
            axis.set_title(title, fontsize=11)
        axes[1, 1].set_ylim(bottom=1e-4)  # UniformRR has only rare errors in the smallest cells
        axes[2, 1].set_ylim(1e-3, 0.15)
        legend_below(figure, columns=3)


def draw_panel(axis: Any, rows: Sequence[Row], along: str, loss: str) -> None:
    """Draws the rows of one sweep with their 95 % intervals. The bound is for the hinge loss."""
    styles = {
        CLUSTER: curve_styles.CLUSTER_RR,
        PEERS: curve_styles.RESAMPLING,
        UNIFORM: curve_styles.RANDOMIZED_RESPONSE,
        TRUE: curve_styles.WITHOUT_PRIVACY,
    }
    private = [row for row in rows if row.mechanism == PEERS]
    x = [getattr(row, along) for row in private]
    for mechanism, style in styles.items():
        curve = [row for row in rows if row.mechanism == mechanism]
        risks = [getattr(row, loss) for row in curve]
        errors = [1.96 * getattr(row, f"{loss}_error") for row in curve]
        if any(risks):
            axis.errorbar(x, risks, yerr=errors, ms=4, capsize=2, **style.options())
    if loss == "hinge":
        name = "bound for resampling, √(d/(εn)) + max(φ, 1/(sε²))"
        axis.plot(x, [row.bound for row in private], "--", color="tab:red", label=name)
    symbol = {"rows": "n", "phi": "φ", "epsilon": "ε"}[along]
    axis.set(xscale="log", yscale="log", xlabel=symbol, ylabel=f"excess risk, {loss} loss")
    if along == "epsilon":
        axis.set_xticks(x, [f"{epsilon:g}" for epsilon in x])
        axis.set_xticks([], minor=True)
    axis.grid(alpha=0.25)


def main() -> int:
    """Runs all cells, writes the table and the figure, and prints the result."""
    simulation = Simulation.from_command_line(__file__, __doc__, quick="12 runs, fewer cells")
    runs, table = 12 if simulation.quick else 160, []
    for number, setting in enumerate(settings(simulation.quick)):
        for row in measure(setting, runs=runs, first_seed=SEED * 10**6 + number * 1000):
            table.append(row)
            print(
                f"{row.sweep:<11} n {row.rows:<7d} phi {row.phi:<7.4f} eps {row.epsilon:<5g}{row.mechanism:<12} "
                f"hinge {row.hinge:.5f} +- {row.hinge_error:.5f}  logistic {row.logistic:.6f}",
                flush=True,
            )
    lines = [
        f"exponent of {what}: {found.exponent:.3f} +- {found.half_width:.3f} (expected {expected:g})"
        for what, found, expected, _ in exponents(table)
    ]
    simulation.write_table((asdict(row) for row in table), header=lines)
    draw(table, simulation)
    print("\n".join(lines))
    return simulation.verdict(
        failures(table, least_tolerance=0.3 if simulation.quick else 0.0), held=f"all claims hold in {len(table)} cells"
    )


if __name__ == "__main__":
    sys.exit(main())
