"""Errors of all mechanisms for directions and norms of updates, compared with common baselines.

A private update is sent as a randomized direction and a randomized norm. This script measures the squared error of each
mechanism for these two parts. d is the dimension, and r_max is the largest norm of an update.

Claim:

1. The samples agree with the closed forms of the errors.
2. Directions with Euclidean norm 1: PrivUnit2 with the exact calibration has the smallest error at every epsilon. The
   others are the paper's Theorem 1 calibration, PrivUnitG, ProjUnit, Duchi's hemisphere, Laplace noise with density
   exp(-eps |z|/2), Laplace noise by coordinate, and the Gaussian mechanism, even though the last one has delta = 1e-6.
3. Vectors in the cube: PrivUnit-infinity has a smaller error than Duchi's hypercube mechanism (which has its threshold
   at the majority) and Laplace noise at every epsilon. From eps = 2 on, it is also better than randomized response for
   one uniform coordinate. Below that, the latter has a smaller squared error, but outputs of maximum norm d.
4. Norms: from eps = 2 on, ScalarDP has a smaller worst-case error than Laplace noise and two-valued response. From eps
   = 8 on, ScalarRelDP has a smaller error than ScalarDP for the norm r_max e^(-eps/4).
5. Whole updates of norm r_max: the separated mechanism with the best split of epsilon has a smaller error than Laplace
   noise at every epsilon, and than the Gaussian mechanism from eps = 2 on. PrivUnit2 alone, with all of epsilon for the
   direction, does not protect the norm. Protecting it costs at most 2.1 times the error from eps = 8 on, and less than
   1.15 times at eps = 64.

Settings: the seed is 8, and eps runs from 0.5 to 64. d is 1,000, or 1,001 for the cube, so that the majority is strict.
Each cell has 4,000 samples for one random unit vector, which is also an update (r_max = 1), or for one corner of the
cube, or 200,000 samples of a norm. ProjUnit runs up to eps = 8, with 40 matrices of 50 eps rows and 100 reports each.
Errors are E|Z - u|^2. Constants are error eps/d for unit vectors and updates, error eps/d^2 for the cube (because the
corners are sqrt(d) times longer), and error/r_max^2 for norms.

Expected: the constants of PrivUnit2 (exact) are 6.33, 1.74, 1.06, 0.76 at eps = 1, 4, 8, 16, within 0.005. ScalarDP's
variance at eps = 10, r = 0.3 r_max is 4.2602e-4 r_max^2, within 1e-8. Every sampled error is within 5 standard errors
of its closed form, if the event that causes the error occurred at least 100 times (about 160 cells). A correct run
fails with probability 1e-4 to 1e-3, because ProjUnit's scores have only 40 matrices; the seed is fixed. All comparisons
hold exactly.

    OPENBLAS_NUM_THREADS=1 python simulations/mechanism_error.py [--quick] [--out simulations/results]

The script writes mechanism_error.csv and .svg (with --quick mechanism_error_quick.*) and exits with 1 if a claim fails.
It takes about half a minute on one core, with --quick a few seconds.
"""

import math
import sys
from collections.abc import Iterator
from dataclasses import asdict, dataclass

import numpy as np

import p2p_labeldp
from lib import curve_styles
from lib.baselines import DELTA, Sampler, Vector, euclidean_laplace, gaussian, hemisphere, laplace, one_coordinate
from lib.frame import Simulation
from lib.projunit import ProjUnit
from p2p_labeldp import randomness
from p2p_labeldp.optional.updates.mechanisms.privunit import PrivUnit2
from p2p_labeldp.optional.updates.mechanisms.privunit_gaussian import PrivUnitG
from p2p_labeldp.optional.updates.mechanisms.privunit_infinity import PrivUnitInfinity
from p2p_labeldp.optional.updates.mechanisms.scalar import ScalarDP, ScalarRelDP
from p2p_labeldp.optional.updates.mechanisms.separated import Separated

SEED = 8
LEVELS = (0.5, 1.0, 2.0, 4.0, 8.0, 16.0, 32.0, 64.0)
EXPECTED_CONSTANTS = {1.0: 6.33, 4.0: 1.74, 8.0: 1.06, 16.0: 0.76}
MOST_Z = 5.0
MAGNITUDE_SHARES = tuple(k / 40 for k in range(1, 40))
"""Shares of epsilon that the norm can get."""
MOST_OF_PRIVUNIT2 = {8.0: 2.1, 64.0: 1.15}
"""Epsilon, and the largest ratio of the separated mechanism's error to PrivUnit2's from there on."""
UNIT, CUBE, MAGNITUDE, UPDATE = "unit vector", "cube", "magnitude", "update"

DIRECTION, CORNER, WORST, SMALL = "a random direction", "a corner", "worst case", "r_max e^(-eps/4)"
LONGEST = "of norm r_max"

ORDERS = [
    *(
        ("PrivUnit2 (exact)", worse, 0.0, DIRECTION)
        for worse in (
            "PrivUnit2 (theorem1)",
            "PrivUnitG",
            "ProjUnit",
            "Duchi hemisphere",
            "Laplace, Euclidean",
            "Laplace by coordinate",
            "Gaussian, delta 1e-6",
        )
    ),
    *(("PrivUnit-infinity", worse, 0.0, CORNER) for worse in ("Duchi hypercube", "Laplace by coordinate")),
    ("PrivUnit-infinity", "One coordinate", 2.0, CORNER),
    *(("ScalarDP", worse, 2.0, WORST) for worse in ("Laplace", "Two values")),
    ("ScalarRelDP", "ScalarDP", 8.0, SMALL),
    *(("Separated (ScalarDP)", worse, 0.0, LONGEST) for worse in ("Laplace, Euclidean", "Laplace by coordinate")),
    ("Separated (ScalarDP)", "Gaussian, delta 1e-6", 2.0, LONGEST),
]
"""Better mechanism, worse mechanism, epsilon from which this holds, kind of vector."""


@dataclass(frozen=True, kw_only=True)
class Cell:
    """One row of the table."""

    family: str
    mechanism: str
    dimension: int
    epsilon: float
    delta: float
    at: str
    error: float
    constant: float
    sampled_error: float
    standard_error: float
    z_score: float
    samples: int
    seed: int = SEED
    version: str = p2p_labeldp.__version__


@dataclass(frozen=True, kw_only=True)
class Scale:
    """Number of samples."""

    levels: tuple[float, ...]
    dimension: int
    samples: int
    magnitudes: int
    matrices: int


FULL = Scale(levels=LEVELS, dimension=1000, samples=4000, magnitudes=200_000, matrices=40)
QUICK = Scale(levels=(1.0, 4.0, 8.0), dimension=100, samples=400, magnitudes=4000, matrices=20)


def privunit(dimension: int, epsilon: float) -> Iterator[tuple[str, float, float, Sampler]]:
    """Yields name, delta, closed-form error and sampler of each mechanism for directions."""
    many: list[tuple[str, PrivUnit2 | PrivUnitG]] = [
        ("PrivUnit2 (exact)", PrivUnit2.calibrated(dimension=dimension, epsilon=epsilon)),
        ("PrivUnit2 (theorem1)", PrivUnit2.calibrated(dimension=dimension, epsilon=epsilon, calibration="theorem1")),
        ("PrivUnitG", PrivUnitG.calibrated(dimension=dimension, epsilon=epsilon)),
    ]
    for name, mechanism in many:
        yield name, 0.0, mechanism.variance, lambda u, n, rng, m=mechanism: m.privatise_many(np.tile(u, (n, 1)), rng)
    yield ("Duchi hemisphere", 0.0, *hemisphere(dimension, epsilon))
    yield ("Laplace, Euclidean", 0.0, *euclidean_laplace(dimension, epsilon))
    yield ("Laplace by coordinate", 0.0, *laplace(dimension, 2.0 * math.sqrt(dimension) / epsilon))
    yield ("Gaussian, delta 1e-6", DELTA, *gaussian(dimension, epsilon))


def cube(dimension: int, epsilon: float) -> Iterator[tuple[str, float, float, Sampler]]:
    """Yields the same as ``privunit``, for corners of the cube."""
    best = PrivUnitInfinity.calibrated(dimension=dimension, epsilon=epsilon)
    majority = PrivUnitInfinity(
        dimension=dimension, epsilon=epsilon, threshold_agreements=dimension // 2 + 1, epsilon_exact=best.epsilon_exact
    )
    for name, mechanism in (("PrivUnit-infinity", best), ("Duchi hypercube", majority)):
        yield name, 0.0, mechanism.variance, lambda u, n, rng, m=mechanism: m.privatise_many(np.tile(u, (n, 1)), rng)
    yield ("One coordinate", 0.0, *one_coordinate(dimension, epsilon))
    yield ("Laplace by coordinate", 0.0, *laplace(dimension, 2.0 * dimension / epsilon))


def update(dimension: int, epsilon: float) -> Iterator[tuple[str, float, float, Sampler]]:
    """Yields the same as ``privunit``, for vectors of norm up to r_max = 1, at norm 1. Laplace and Gaussian noise have
    the same error at every norm."""
    for name, kind in (("Separated (ScalarDP)", "absolute"), ("Separated (ScalarRelDP)", "relative")):
        best = min(
            (
                Separated.calibrated(
                    dimension=dimension,
                    epsilon_direction=(1.0 - share) * epsilon,
                    epsilon_magnitude=share * epsilon,
                    max_radius=1.0,
                    magnitude=kind,
                )
                for share in MAGNITUDE_SHARES
            ),
            key=lambda mechanism: mechanism.variance(1.0),
        )
        yield name, 0.0, best.variance(1.0), lambda u, n, rng, m=best: m.privatise_many(np.tile(u, (n, 1)), rng)
    yield ("Laplace, Euclidean", 0.0, *euclidean_laplace(dimension, epsilon))
    yield ("Laplace by coordinate", 0.0, *laplace(dimension, 2.0 * math.sqrt(dimension) / epsilon))
    yield ("Gaussian, delta 1e-6", DELTA, *gaussian(dimension, epsilon))


def sampled(errors: Vector, expected: float, rarest: float = 1.0) -> dict[str, float]:
    """Returns the mean of the squared errors, its standard error, and its distance from the closed form in standard
    errors.

    Args:
        errors: Squared errors.
        expected: Closed form.
        rarest: Probability of the event that causes most of the error. If it occurred fewer than 100 times, the mean is
            not normally distributed, and no distance is given.
    """
    mean, spread = float(errors.mean()), float(errors.std(ddof=1)) / math.sqrt(errors.size)
    z = (mean - expected) / spread if rarest * errors.size >= 100 else math.nan
    return {"sampled_error": mean, "standard_error": spread, "z_score": z}


def directions(scale: Scale, rng: np.random.Generator) -> Iterator[Cell]:
    for family, at, dimension, mechanisms in (
        (UNIT, DIRECTION, scale.dimension, privunit),
        (CUBE, CORNER, scale.dimension + 1, cube),
        (UPDATE, LONGEST, scale.dimension, update),
    ):
        u = rng.standard_normal(dimension)
        u = np.sign(u) if family == CUBE else u / np.linalg.norm(u)
        per = dimension**2 if family == CUBE else dimension
        for epsilon in scale.levels:
            for name, delta, error, sample in mechanisms(dimension, epsilon):
                squares = ((sample(u, scale.samples, rng) - u) ** 2).sum(axis=1)
                rarest = 1.0 / (1.0 + math.exp(epsilon)) if name == "One coordinate" else 1.0
                yield Cell(
                    family=family,
                    mechanism=name,
                    dimension=dimension,
                    epsilon=epsilon,
                    delta=delta,
                    at=at,
                    error=error,
                    constant=error * epsilon / per,
                    samples=scale.samples,
                    **sampled(squares, error, rarest),
                )
            if family == UNIT and epsilon <= 8.0:
                yield projected(u, epsilon, scale, rng)


def projected(u: Vector, epsilon: float, scale: Scale, rng: np.random.Generator) -> Cell:
    """Returns the rows of ProjUnit. The standard error is that of independent matrices, each shared by its reports."""
    reports = scale.samples // scale.matrices
    mechanism = ProjUnit.calibrated(dimension=u.size, epsilon=epsilon)
    means = np.empty(scale.matrices)
    for i in range(scale.matrices):
        matrix = mechanism.draw_projection(rng)
        drawn = mechanism.inner.privatise_many(np.tile(matrix @ u, (reports, 1)), rng)
        means[i] = ((drawn @ matrix / mechanism.c - u) ** 2).sum(axis=1).mean()
    return Cell(
        family=UNIT,
        mechanism="ProjUnit",
        dimension=u.size,
        epsilon=epsilon,
        delta=0.0,
        at=DIRECTION,
        error=mechanism.variance,
        constant=mechanism.variance * epsilon / u.size,
        samples=reports * scale.matrices,
        **sampled(means, mechanism.variance, math.inf),
    )


def magnitudes(scale: Scale, rng: np.random.Generator) -> Iterator[Cell]:
    """Yields errors at 0.3 r_max, at r_max e^(-eps/4) and in the worst case, r_max = 1. Only the fixed norms are
    sampled."""
    for epsilon in sorted({*scale.levels, 10.0}):
        absolute, relative = (kind.calibrated(epsilon=epsilon, max_radius=1.0) for kind in (ScalarDP, ScalarRelDP))
        two_valued = ScalarDP(epsilon=epsilon, max_radius=1.0, levels=1)
        for name, mechanism in (("ScalarDP", absolute), ("ScalarRelDP", relative), ("Two values", two_valued)):
            for at, radius in (("0.3 r_max", 0.3), (SMALL, math.exp(-epsilon / 4))):
                error = mechanism.variance(radius)
                squares = (mechanism.privatise_many(np.full(scale.magnitudes, radius), rng) - radius) ** 2
                shown = sampled(squares, error, math.exp(mechanism.log_replace))
                yield magnitude_cell(name, epsilon, at, error, scale.magnitudes, shown)
            yield magnitude_cell(name, epsilon, WORST, mechanism.worst_variance(), 0, {})
        yield magnitude_cell("Laplace", epsilon, WORST, 2.0 / epsilon**2, 0, {})


def magnitude_cell(name: str, epsilon: float, at: str, error: float, samples: int, shown: dict[str, float]) -> Cell:
    nothing = {"sampled_error": math.nan, "standard_error": math.nan, "z_score": math.nan}
    return Cell(
        family=MAGNITUDE,
        mechanism=name,
        dimension=1,
        epsilon=epsilon,
        delta=0.0,
        at=at,
        error=error,
        constant=error,
        samples=samples,
        **(nothing | shown),
    )


def failures(cells: list[Cell]) -> Iterator[str]:
    """Yields the parts of the claim that do not hold."""
    by = {(c.family, c.mechanism, c.epsilon, c.at): c for c in cells}
    for c in cells:
        if abs(c.z_score) > MOST_Z:
            yield f"{c.mechanism} at eps {c.epsilon:g}: sampled {c.sampled_error:.6g}, closed form {c.error:.6g}"
        for better, worse, least_epsilon, at in ORDERS:
            if (c.mechanism, c.at) == (worse, at) and c.epsilon >= least_epsilon:
                best = by[c.family, better, c.epsilon, at].error
                if c.error < best * (1 - 1e-9):
                    yield f"{worse} at eps {c.epsilon:g} has error {c.error:.6g}, but {better} has {best:.6g}"
    for epsilon, constant in EXPECTED_CONSTANTS.items():
        found = by.get((UNIT, "PrivUnit2 (exact)", epsilon, DIRECTION))
        if found and found.dimension == FULL.dimension and abs(found.constant - constant) > 0.005:
            yield f"constant at eps {epsilon:g} is {found.constant:.4f}, expected {constant}"
    for c in cells:
        for least_epsilon, most in MOST_OF_PRIVUNIT2.items():
            if c.mechanism == "Separated (ScalarDP)" and c.epsilon >= least_epsilon:
                alone = by[UNIT, "PrivUnit2 (exact)", c.epsilon, DIRECTION].error
                if c.error > most * alone:
                    yield f"{c.mechanism} at eps {c.epsilon:g} has {c.error / alone:.3g} times PrivUnit2's error"
    variance = by[MAGNITUDE, "ScalarDP", 10.0, "0.3 r_max"].error
    if abs(variance - 4.2602e-4) > 1e-8:
        yield f"ScalarDP's variance is {variance:.6g}, expected 4.2602e-4"


def plain(cell: Cell) -> dict[str, object]:
    """Returns a row of the table with ten digits."""
    return {k: f"{v:.10g}" if isinstance(v, float) else v for k, v in asdict(cell).items()}


def draw(cells: list[Cell], simulation: Simulation) -> None:
    panels = (
        (UNIT, DIRECTION, "Unit vectors", "error × ε / d"),
        (UNIT, DIRECTION, "Unit vectors, over the error of PrivUnit2 (exact)", "ratio"),
        (UPDATE, LONGEST, "Updates of norm r_max", "error × ε / d"),
        (UPDATE, LONGEST, "Updates, over the error of PrivUnit2 (exact)", "ratio"),
        (CUBE, CORNER, "Corners of the cube", "error × ε / d²"),
        (MAGNITUDE, WORST, "Magnitudes: worst case; dotted: at r_max e^(−ε/4)", "error / r_max²"),
    )
    limits = {(UNIT, "ratio"): (0.98, 1.5), (UPDATE, "ratio"): (0.95, 7.5)}
    styles = ["o-", "s--", "^-.", "v-", "D--", "<-.", ">:", "x-"]
    best = {c.epsilon: c.constant for c in cells if c.mechanism == "PrivUnit2 (exact)"}
    with simulation.figure(3, 2, size=(10, 11.5)) as (_, axes):
        for axis, (family, at, title, label) in zip(axes.flat, panels, strict=True):
            here = [c for c in cells if c.family == family]
            limit = limits.get((family, label))
            for i, name in enumerate(dict.fromkeys(c.mechanism for c in here)):
                colour = curve_styles.OTHER_COLOURS[i]
                points = [(c.epsilon, c.constant) for c in here if c.mechanism == name and c.at == at]
                if limit:
                    points = [(epsilon, constant / best[epsilon]) for epsilon, constant in points]
                    if all(ratio > limit[1] for _, ratio in points):
                        continue
                axis.loglog(*zip(*points, strict=True), styles[i], color=colour, label=name, markersize=5)
                small = [(c.epsilon, c.constant) for c in here if c.mechanism == name and c.at == SMALL]
                if small:
                    axis.loglog(*zip(*small, strict=True), ":", color=colour)
            axis.set_title(title, fontsize=10.5)
            axis.set(xlabel="ε", ylabel=label)
            axis.set_xticks(LEVELS, [f"{x:g}" for x in LEVELS])
            axis.minorticks_off()
            axis.grid(alpha=0.3)
            if limit:
                axis.set(yscale="linear", ylim=limit)
            elif family != MAGNITUDE:
                axis.set_ylim(top=300 * axis.get_ylim()[1])  # room for the legend
            axis.legend(fontsize=8.5, ncols=2 if len(axis.lines) > 5 and not limit else 1)
        axes[2, 1].set_ylim(bottom=1e-14)


def main() -> int:
    simulation = Simulation.from_command_line(__file__, __doc__, quick="fewer epsilons, dimensions and samples")
    scale = QUICK if simulation.quick else FULL
    rng = randomness.numpy_generator(SEED, randomness.Stream.DATA)
    cells = [*directions(scale, rng), *magnitudes(scale, rng)]
    simulation.write_table(plain(cell) for cell in cells)
    draw(cells, simulation)
    for cell in cells:
        if cell.at != "0.3 r_max":
            print(
                f"{cell.family:<12} {cell.mechanism:<22} eps {cell.epsilon:<5g} {cell.at:<18}"
                f" constant {cell.constant:<10.5g} z {cell.z_score:6.2f}"
            )
    return simulation.verdict(failures(cells), held=f"all claims hold in {len(cells)} cells")


if __name__ == "__main__":
    sys.exit(main())
