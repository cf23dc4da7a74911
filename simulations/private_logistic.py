"""Logistic regression from private gradients: the cost of protecting directions, and the smallest useful epsilon.

Each of N people sends one gradient with d entries, and spends eps1 on its direction. PrivUnit2 draws a random direction
whose expected inner product with the true one is m, and divides it by m to remove the bias. theta* is the true model,
and MLE is the maximum likelihood estimate without privacy. H is the Hessian of the loss.

Claim:

1. PrivUnit2 multiplies the gradient's second moment by 1/m^2. For d = 500 this is 10.73, 5.10, 2.69, 1.62 and 1.165 at
   eps1 = d/16, d/8, d/4, d/2 and d.
2. With many people, one pass of averaged stochastic gradient descent over privatised gradients has the squared error of
   the sandwich formula, tr(H^-1 S H^-1)/N, with S the second moment of the *private* gradients. So the error also grows
   by nearly 1/m^2.
3. Below eps1 = d/8 the model is no better than theta = 0, which needs no data. From d/8 on it is better (Bhowmick et
   al., arXiv 1812.00984, simulated logistic regression).
4. A Gaussian with the exact first two moments gives the same results as exact draws.

These claims have two limits. N = 1e5 is not many people for a small epsilon. The private iterates are so scattered that
the loss is not a parabola there. The squared error is 1.3 times the formula at d/8 and 1.75 times at d/16; with sixteen
times as many people, both are 1.2. And d/8 is not a property of the mechanism. It is where the error exceeds |theta*|,
which is between d/16 and d/8 for |theta*| = 10. That norm and the distribution of x are our own choices. The header of
the table has the values for weaker and stronger signals.

Settings: d is 500 and N is 1e5. x is uniform on the unit sphere, and P(y = 1 | x) = 1/(1 + e^-<theta*, x>), where
theta* has norm 10 and a uniform direction. Each gradient is privatised by ``Separated``: PrivUnit2 with eps1 and
ScalarDP with eps2 = 10, r_max = 1, which clips nothing. There is one pass in batches of 100. Each step is 100 a times
the batch's mean gradient, with a = 0.2 sqrt(1e5/N). The average of the iterates restarts after a tenth of the people,
and the formula uses the number of people in the average. All values of eps1 use the same people in the same order, and
so do a pass without privacy and the MLE.

- ``exact``: every report is drawn, 4 trials.
- ``moments``: a batch's mean is one Gaussian with the exact first two moments for its gradients. The covariance of the
  sum is sum (Var S_i + r_i^2)(1/m^2 - 1)/d I + sum Var S_i u_i u_i^T. 12 trials; for claim 2 also 4 with N = 4e5 and 3
  with 1.6e6.

Each row names its mode. Seed 91 (--quick: 1 exact trial and 2 with moments at d/16, d/8 and d, nothing larger). Risks
are exact: the distribution of <theta, x> on the sphere is integrated by Gegenbauer quadrature.

Expected: 1/m^2 within 0.5 %. The squared distances of the MLE and of the pass without privacy are within 15 % of the
formula at 1e5. With privacy at 1.6e6, they are within 15 % from d/4 on and within 25 % below, where they approach the
formula as N grows. The mean distance is above |theta*| at d/16 and below it from d/8 on, and so is the excess risk
compared with that of theta = 0. Exact draws and moments agree within 15 % (a squared distance has a standard deviation
of 6.3 %, so the difference of the two means has 3.7 %).

    OPENBLAS_NUM_THREADS=1 python simulations/private_logistic.py [--quick] [--out simulations/results]

The script writes private_logistic.csv and .svg (with --quick private_logistic_quick.*) and exits with 1 if a claim
fails. It takes two and a half minutes of CPU time on one core, with --quick 20 seconds.
"""

import math
import sys
from collections.abc import Iterator, Sequence
from dataclasses import asdict, dataclass
from functools import lru_cache

import numpy as np
import numpy.typing as npt
from scipy.special import expit

import p2p_labeldp
from lib import curve_styles
from lib.frame import Simulation
from lib.private_logistic_theory import (
    DIMENSION,
    PEOPLE,
    SHARES,
    SIGNAL,
    Reals,
    break_even,
    excess_risk,
    mechanism,
    predicted_distance,
    variances,
)
from p2p_labeldp import randomness

SEED = 91
BATCH = 100
STEP, WARM_UP = 0.2, 0.1
PREDICTED = {"d/16": 10.73, "d/8": 5.10, "d/4": 2.69, "d/2": 1.62, "d": 1.165}
MLE, PLAIN, EXACT, MOMENTS = "MLE", "no privacy", "exact", "moments"
CHECKPOINTS = (0.01, 0.02, 0.05, 0.1, 0.2, 0.3, 0.5, 0.7, 1.0)  # shares of the people


@dataclass(frozen=True, kw_only=True)
class Row:
    """One model of one trial."""

    mode: str
    level: str
    epsilon_direction: float
    epsilon_magnitude: float
    inflation: float
    trial: int
    people: int
    seen: int
    distance: float
    predicted: float
    excess: float
    seed: int = SEED
    version: str = p2p_labeldp.__version__


def mle(x: npt.NDArray[np.float32], y: npt.NDArray[np.bool_], *, iterations: int = 12) -> Reals:
    """Returns the MLE by Newton steps. They use the curvature of features that are alike in all directions, so each
    step gains about one digit."""
    theta = np.zeros(DIMENSION)
    for _ in range(iterations):
        p = expit(x @ theta.astype(np.float32)).astype(np.float64)
        gradient = ((p - y).astype(np.float32) @ x).astype(np.float64) / len(y)
        theta -= gradient / (float(np.mean(p * (1 - p))) / DIMENSION)
    return theta


@dataclass(slots=True)
class Pass:
    """One pass with one eps1: the current iterate, and the average of the iterates."""

    mode: str
    level: str
    theta: Reals
    mean: Reals
    averaged: int = 0

    def step(self, x: Reals, y: npt.NDArray[np.bool_], size: float, rng: np.random.Generator) -> None:
        """Takes one step along the batch's gradients as the learner gets them."""
        self.theta -= size * self.gradient(x, y, rng)
        self.averaged += 1
        self.mean += (self.theta - self.mean) / self.averaged

    def gradient(self, x: Reals, y: npt.NDArray[np.bool_], rng: np.random.Generator) -> Reals:
        """Returns the mean of the batch's reports."""
        gaps = expit(x @ self.theta) - y
        if self.mode == PLAIN:
            return np.asarray(gaps @ x / len(y))
        private = mechanism(self.level)
        if self.mode == EXACT:
            return np.asarray(private.privatise_many(gaps[:, None] * x, rng).mean(axis=0))
        spread = variances(private, np.abs(gaps))
        isotropic = float((spread + gaps**2).sum()) * private.direction.variance / DIMENSION
        noise = math.sqrt(isotropic) * rng.standard_normal(DIMENSION)
        return np.asarray(((gaps + np.sqrt(spread) * rng.standard_normal(len(y))) @ x + noise) / len(y))


def trial(number: int, mode: str, levels: Sequence[str], people: int = PEOPLE) -> Iterator[Row]:
    """Runs all values of eps1 on the same people."""
    rng = randomness.numpy_generator(SEED, randomness.Stream.DATA, number)
    noise_rng = randomness.numpy_generator(SEED, randomness.Stream.DATA, 1_000_000 + number)
    truth = rng.standard_normal(DIMENSION)
    truth *= SIGNAL / np.linalg.norm(truth)
    named = [(PLAIN, ""), *((mode, level) for level in levels)]
    passes = [Pass(one, level, np.zeros(DIMENSION), np.zeros(DIMENSION)) for one, level in named]
    batches = people // BATCH
    shown = {round(share * batches): share for share in (CHECKPOINTS if people == PEOPLE else CHECKPOINTS[-1:])}
    size = STEP * BATCH * math.sqrt(PEOPLE / people)
    kept_x, kept_y = [], []
    for batch in range(1, batches + 1):
        x = rng.standard_normal((BATCH, DIMENSION))
        x /= np.linalg.norm(x, axis=1)[:, None]
        y = rng.random(BATCH) < expit(x @ truth)
        if people == PEOPLE:  # an MLE of more people would need gigabytes
            kept_x.append(x.astype(np.float32))
            kept_y.append(y)
        for one in passes:
            if batch == round(WARM_UP * batches) + 1:
                one.averaged = 0
            one.step(x, y, size, noise_rng)
            if batch in shown:
                yield row(one, number, people, batch * BATCH, truth)
    if kept_x:
        theta = mle(np.concatenate(kept_x), np.concatenate(kept_y))
        yield row(Pass(MLE, "", theta, theta, people // BATCH), number, people, people, truth)


@lru_cache
def predicted(level: str, averaged: int) -> float:
    """Returns the root mean squared distance to theta* by the sandwich formula, for an average over ``averaged``
    people's steps."""
    return predicted_distance(mechanism(level) if level else None, averaged)


def row(at: Pass, number: int, people: int, seen: int, truth: Reals) -> Row:
    """Returns the averaged model of a pass as a row."""
    private = mechanism(at.level) if at.level else None
    return Row(
        mode=at.mode,
        level=at.level,
        epsilon_direction=private.direction.epsilon if private else math.inf,
        epsilon_magnitude=private.magnitude.epsilon if private else math.inf,
        inflation=private.direction.second_moment if private else 1.0,
        trial=number,
        people=people,
        seen=seen,
        distance=float(np.linalg.norm(at.mean - truth)),
        predicted=predicted(at.level, at.averaged * BATCH),
        excess=excess_risk(at.mean, truth),
    )


def of(table: Sequence[Row], level: str, *modes: str, people: int = PEOPLE, seen: int | None = None) -> list[Row]:
    """Returns the rows of an eps1 (of all or some modes) at the end of the pass, or after ``seen`` people."""
    at = people if seen is None else seen
    return [
        row for row in table
        if (row.level, row.people, row.seen) == (level, people, at) and (not modes or row.mode in modes)
    ]  # fmt: skip


def ratio(rows: Sequence[Row]) -> float:
    """Returns the mean squared distance, divided by that of the sandwich formula."""
    return float(np.mean([(row.distance / row.predicted) ** 2 for row in rows]))


def excess_of_zero() -> float:
    """Returns the excess risk of theta = 0."""
    truth = np.zeros(DIMENSION)
    truth[0] = SIGNAL
    return excess_risk(np.zeros(DIMENSION), truth)


def levels_of(table: Sequence[Row]) -> list[str]:
    """Returns the values of eps1 in the table, in ascending order."""
    return [level for level in SHARES if any(row.level == level for row in table)]


def failures(table: Sequence[Row], *, slack: float = 1.0) -> Iterator[str]:
    """Yields the parts of the claim that do not hold."""
    zero = excess_of_zero()
    for level in levels_of(table):
        rows = of(table, level)
        if not abs(rows[0].inflation / PREDICTED[level] - 1) <= 0.005:
            yield f"{level}: 1/m^2 is {rows[0].inflation:.3f}, expected {PREDICTED[level]}"
        distance, excess = np.mean([row.distance for row in rows]), np.mean([row.excess for row in rows])
        for what, found, of_zero in (("distance", distance, SIGNAL), ("excess risk", excess, zero)):
            if (found < of_zero) != (level != "d/16"):
                yield f"{level}: {what} {found:.4g} against {of_zero:.4g} of theta = 0"
        exact, moments = ratio(of(table, level, EXACT)), ratio(of(table, level, MOMENTS))
        if not abs(exact / moments - 1) <= 0.15 * slack:
            yield f"{level}: exact draws have {exact / moments:.3f} times the squared distance of moments"
    for mode in (MLE, PLAIN):
        if not abs(ratio(of(table, "", mode)) - 1) <= 0.15 * slack:
            yield f"{mode}: {ratio(of(table, '', mode)):.3f} times the formula's squared distance"
    sizes = sorted({row.people for row in table})
    for level in levels_of(table) if len(sizes) > 1 else []:
        first, *_, last = (ratio(of(table, level, MOMENTS, people=people)) for people in sizes)
        if not abs(last - 1) <= (0.25 if level in ("d/16", "d/8") else 0.15):
            yield f"{level}: {last:.3f} times the formula's squared distance at {sizes[-1]} people"
        if level in ("d/16", "d/8") and not last < first - 0.05:
            yield f"{level}: {first:.3f} times the formula's squared distance, but {last:.3f} with more people"


def summary(table: Sequence[Row]) -> Iterator[str]:
    """Returns header lines with results that no column contains."""
    yield f"theta = 0: distance {SIGNAL:g}, excess risk {excess_of_zero():.5f}"
    for people in sorted({row.people for row in table}):
        found = (
            f"{name} {ratio(of(table, level, *modes, people=people)):.2f}"
            for name, level, modes in [
                *(((MLE, "", (MLE,)),) if people == PEOPLE else ()),
                (PLAIN, "", (PLAIN,)),
                *((level, level, (EXACT, MOMENTS)) for level in levels_of(table)),
            ]
        )
        yield f"squared distance over the sandwich formula's, {people} people: {', '.join(found)}"
    for signal in (5.0, 7.0, 10.0, 14.0, 20.0):
        at = break_even(signal)
        where = f"eps1 = {at:.3f} d" if at < 10 else "no eps1: the MLE is not better either"
        yield f"break-even with theta = 0 by the formula, |theta*| = {signal:g}, 100000 people: {where}"


def draw(table: Sequence[Row], simulation: Simulation) -> None:
    """Draws the error along the pass, the distances at its end, and the formula."""
    levels = levels_of(table)
    colours = dict(zip(SHARES, ("tab:red", "tab:pink", "tab:olive", "tab:cyan", "tab:blue"), strict=True))
    plain = curve_styles.WITHOUT_PRIVACY
    with simulation.figure(2, 2, size=(9.4, 7.4)) as (_, grid):
        curve, box, check, key = grid.flat
        seen = sorted({row.seen for row in table if row.people == PEOPLE})
        for mode, level in [*((EXACT, level) for level in levels), (PLAIN, "")]:
            y = [float(np.mean([row.excess for row in of(table, level, mode, seen=at)])) for at in seen]
            name = f"ε₁ = {level}" if level else plain.name
            curve.plot(seen, y, "o-" if level else "o:", ms=3, color=colours.get(level, plain.colour), label=name)
        least = np.mean([row.excess for row in of(table, "", MLE)])
        curve.axhline(least, color="k", lw=0.8, ls="-.", label="MLE, all people")
        curve.axhline(excess_of_zero(), color="k", ls="--", label="θ = 0")
        curve.set(xscale="log", yscale="log", xlabel="people seen", ylabel="excess risk of the averaged iterate")
        curve.set_title("Optimisation error, exact draws", fontsize=10)
        groups = [*levels, PLAIN, MLE]
        rows = [of(table, level) for level in levels] + [of(table, "", PLAIN), of(table, "", MLE)]
        drawn = box.boxplot([[row.distance for row in group] for group in rows], widths=0.6, patch_artist=True)
        for patch, name in zip(drawn["boxes"], groups, strict=True):
            patch.set(facecolor=colours.get(name, "0.85"), alpha=0.6)
        at = range(1, len(groups) + 1)
        box.scatter(at, [group[0].predicted for group in rows], marker="_", s=260, color="k", label="sandwich formula")
        box.axhline(SIGNAL, color="k", ls="--", label="θ = 0")
        box.axvspan(0.5, 1.5 + levels.index("d/8") - 1, color="tab:red", alpha=0.08)
        names = [f"{level}\n{PREDICTED[level]:.2f}" for level in levels] + ["without\nprivacy", "MLE"]
        box.set_xticks(list(at), names, fontsize=9)
        box.set(xlabel="ε₁, and the inflation 1/m²", ylabel="distance to θ*", yscale="log")
        box.set_yticks([4, 6, 10, 15], ["4", "6", "10", "15"])
        box.minorticks_off()
        box.set_title(f"{len(rows[0])} trials, N = {PEOPLE:,}", fontsize=10)
        box.legend(fontsize=9)
        sizes = sorted({row.people for row in table})
        for level in ["", *levels]:
            modes = (MOMENTS,) if level else (PLAIN,)
            y = [ratio(of(table, level, *modes, people=people)) for people in sizes]
            check.plot(sizes, y, "o-" if level else "o:", ms=4, color=colours.get(level, plain.colour))
        check.axhline(1, color="k", lw=0.8)
        check.set(xscale="log", xlabel="people", ylabel="mean squared distance / sandwich formula")
        check.set_xticks(sizes, [f"{people:.2g}".replace("e+0", "e") for people in sizes])
        check.minorticks_off()
        check.set_title("The formula needs many people (3 to 12 trials)", fontsize=10)
        key.axis("off")
        key.legend(*curve.get_legend_handles_labels(), loc="center", frameon=False, title="Curves of the left panels")
        for axis in (curve, box, check):
            axis.grid(alpha=0.25)


def main() -> int:
    """Runs all trials, writes the table and the figure, and prints the result."""
    simulation = Simulation.from_command_line(__file__, __doc__, quick="3 trials at 3 levels")
    levels = ["d/16", "d/8", "d"] if simulation.quick else list(SHARES)
    plan = [(EXACT, PEOPLE)] * 1 + [(MOMENTS, PEOPLE)] * 2
    if not simulation.quick:
        plan = [(EXACT, PEOPLE)] * 4 + [(MOMENTS, PEOPLE)] * 12 + [(MOMENTS, 4 * PEOPLE)] * 4
        plan += [(MOMENTS, 16 * PEOPLE)] * 3
    table: list[Row] = []
    for number, (mode, people) in enumerate(plan):
        found = list(trial(number, mode, levels, people))
        table += found
        ends = (f"{row.level or row.mode} {row.distance:.2f}" for row in found if row.seen == people)
        print(f"trial {number} ({mode}, {people}): {', '.join(ends)}", flush=True)
    lines = list(summary(table))
    simulation.write_table((asdict(row) for row in table), header=lines)
    draw(table, simulation)
    print("\n".join(lines))
    return simulation.verdict(
        failures(table, slack=2.0 if simulation.quick else 1.0), held=f"all claims hold in {len(table)} rows"
    )


if __name__ == "__main__":
    sys.exit(main())
