"""The curves of Figure 1: hyper-parameters of each mechanism, and how it is run, trained and measured.

All curves train the same model on the same features: multinomial logistic regression with intercepts. If a mechanism
releases labels, L-BFGS trains on them, from weights of 0 until no entry of the gradient exceeds ``TOLERANCE``, with at
most ``MOST_ITERATIONS`` iterations. It uses the corrected loss if the mechanism has a correction. The two kinds of
DP-SGD train the model themselves.

A *box* gives the range of each hyper-parameter. Every mechanism has ``Plan.budget`` points of its box to choose from,
for each data set and epsilon. They form an additive lattice: with one parameter it has that many values, and with four
parameters as many points, spread over the box.
"""

import json
import math
from collections.abc import Callable, Mapping
from dataclasses import dataclass
from functools import lru_cache
from pathlib import Path
from typing import Any

import numpy as np

from lib import figure1_data as data
from lib.figure1_data import Rows
from lib.finished import Value
from lib.projected_sgd import ProjectedSGD
from p2p_labeldp import randomness
from p2p_labeldp.accounting import planning
from p2p_labeldp.accounting.dp_sgd import gaussian
from p2p_labeldp.accounting.dp_sgd.iteration import Iteration
from p2p_labeldp.accounting.dp_sgd.subsampled_gaussian import SubsampledGaussian, least_noise
from p2p_labeldp.accounting.rule import Rule
from p2p_labeldp.engines import population
from p2p_labeldp.learning.corrected_loss import SoftLoss, minimise, scores, soft_targets
from p2p_labeldp.learning.dp_sgd import DPSGD, predict
from p2p_labeldp.mechanisms.cluster_rr import ClusterRR
from p2p_labeldp.mechanisms.interface import LabelMechanism
from p2p_labeldp.mechanisms.randomized_response import largest_flip, local_epsilon
from p2p_labeldp.mechanisms.staged_rr import OneStageRR, TwoStageRR
from p2p_labeldp.mechanisms.uniform_rr import UniformRR

TOLERANCE = 1e-4
MOST_ITERATIONS = 200

BATCHES = ((0.02, 250), (0.05, 300))
"""For DP-SGD: probability that a row is in a batch, and number of steps."""
PASSES = (1 / 500, 1 / 100, 1 / 25)
"""For DP-SGD by iteration: share of the pass that is in one batch."""

Chosen = Mapping[str, float]


@dataclass(frozen=True, slots=True, kw_only=True)
class Span:
    """Values between two ends, on a linear or logarithmic scale."""

    low: float
    high: float
    log: bool = True

    def at(self, share: float) -> float:
        """Returns the value at a position from 0 to 1, with four digits."""
        if self.log:
            return float(f"{self.low * (self.high / self.low) ** share:.4g}")
        return float(f"{self.low + (self.high - self.low) * share:.4g}")


@dataclass(frozen=True, slots=True, kw_only=True)
class OneOf:
    """Index into a short list."""

    count: int

    def at(self, share: float) -> float:
        """Returns the index at a position from 0 to 1."""
        return float(min(int(share * self.count), self.count - 1))


L2 = Span(low=1e-5, high=1e-1)
SHARE = Span(low=0.1, high=0.9, log=False)

BOXES: dict[str, dict[str, Span | OneOf]] = {
    "none": {"l2": L2},
    "cluster_rr": {"l2": L2, "floor": Span(low=1e-4, high=0.05), "noise_share": SHARE},
    "uniform_rr": {"l2": L2},
    "one_stage": {"l2": L2, "noise_share": SHARE},
    "two_stage": {"l2": L2, "first_share": SHARE},
    "resampling": {"l2": L2},
    "dp_sgd": {
        "l2": L2,
        "clip": Span(low=0.1, high=2.0),
        # Learning rate times clipping norm: how far one row can move the weights, times n q.
        "stride": Span(low=0.5, high=20.0),
        "batches": OneOf(count=len(BATCHES)),
    },
    "iteration": {
        "radius": Span(low=3.0, high=100.0),  # replaces an L2 weight
        "rate_share": Span(low=0.02, high=1.0),  # share of the largest learning rate, 4/R^2
        "feature_bound": Span(low=1.0, high=2.0, log=False),
        "pass": OneOf(count=len(PASSES)),
    },
}

CURVES = tuple(BOXES)[1:]
NEED_CLUSTERS = ("cluster_rr", "one_stage", "two_stage", "resampling")


@dataclass(frozen=True, slots=True, kw_only=True)
class Cell:
    """One run of one mechanism.

    Args:
        dataset: Name of the data set.
        part: Part of its rows.
        curve: One of ``BOXES``.
        epsilon: Target epsilon, or infinity for no privacy.
        clusters: Number of clusters.
        trial: Determines random choices and clusters. While choosing, it is the candidate's number, and the clusters
            are always the same.
        chosen: Values of the hyper-parameters.
        directory: Folder with prepared rows, clusters and accounts.
    """

    dataset: str
    part: str
    curve: str
    epsilon: float
    clusters: int
    trial: int
    chosen: tuple[tuple[str, float], ...]
    directory: Path

    @property
    def key(self) -> str:
        """Name of the cell. It leaves out what follows from other fields."""
        return f"{self.part} {self.dataset} {self.curve} {self.epsilon:g} {self.clusters} {self.trial}"


def candidates(curve: str, budget: int) -> list[tuple[tuple[str, float], ...]]:
    """Returns ``budget`` combinations of hyper-parameters, spread evenly over the curve's box.

    Coordinate j of point i is (1/2 + i / phi^j) mod 1, where phi^(d+1) = phi + 1 and j = 1..d.
    """
    box = BOXES[curve]
    phi = 2.0
    for _ in range(60):
        phi = (1 + phi) ** (1 / (len(box) + 1))
    steps = [phi ** -(axis + 1) for axis in range(len(box))]
    return [
        tuple((name, span.at((0.5 + i * step) % 1.0)) for (name, span), step in zip(box.items(), steps, strict=True))
        for i in range(budget)
    ]


def play(cell: Cell) -> Value:
    """Runs the mechanism, trains the model and measures it."""
    rows = data.rows(cell.dataset, cell.part, cell.directory)
    return _RUNNERS[cell.curve](cell, rows, dict(cell.chosen))


def _fitted(rows: Rows, targets: Any, l2: float) -> Value:
    loss = SoftLoss(features=rows.features, targets=targets, l2=l2)
    found = minimise(loss, tolerance=TOLERANCE, max_iterations=MOST_ITERATIONS)
    guesses = scores(rows.test_features, found.weights, True).argmax(axis=1)
    return {"accuracy": rows.accuracy(guesses), "iterations": found.iterations, "converged": found.converged}


def _none(cell: Cell, rows: Rows, chosen: Chosen) -> Value:
    return _fitted(rows, soft_targets(rows.labels, num_classes=rows.num_classes), chosen["l2"])


def _ids(cell: Cell) -> data.Ids:
    trial = 0 if cell.part == data.CHOICE else cell.trial
    return data.clusters(cell.dataset, cell.part, cell.clusters, trial, cell.directory)


def _fit_released(mechanism: LabelMechanism, cell: Cell, rows: Rows, chosen: Chosen) -> Value:
    """Trains a model on the labels that a mechanism releases."""
    ids = _ids(cell) if cell.curve in NEED_CLUSTERS else np.zeros(len(rows.labels), dtype=np.int64)
    rng = randomness.curator(data.seed_of(cell.key))
    released = mechanism.release(rows.labels, ids, count=int(ids.max()) + 1, rng=rng)
    targets = soft_targets(
        released.labels,
        num_classes=rows.num_classes,
        distributions=None if released.distributions is None else released.distributions[ids],
        correction=released.correction,
    )
    local = math.inf if mechanism.needs_curator else mechanism.epsilon
    return _fitted(rows, targets, chosen["l2"]) | {"delta": "0", "local_epsilon": local}


def _cluster_rr(cell: Cell, rows: Rows, chosen: Chosen) -> Value:
    mechanism = ClusterRR.calibrated(
        num_classes=rows.num_classes,
        epsilon=cell.epsilon,
        floor=chosen["floor"],
        noise_share=chosen["noise_share"],
    )
    return _fit_released(mechanism, cell, rows, chosen)


def _uniform_rr(cell: Cell, rows: Rows, chosen: Chosen) -> Value:
    return _fit_released(UniformRR.calibrated(num_classes=rows.num_classes, epsilon=cell.epsilon), cell, rows, chosen)


def _one_stage(cell: Cell, rows: Rows, chosen: Chosen) -> Value:
    mechanism = OneStageRR.calibrated(
        num_classes=rows.num_classes, epsilon=cell.epsilon, noise_share=chosen["noise_share"]
    )
    return _fit_released(mechanism, cell, rows, chosen)


def _two_stage(cell: Cell, rows: Rows, chosen: Chosen) -> Value:
    mechanism = TwoStageRR(num_classes=rows.num_classes, epsilon=cell.epsilon, first_share=chosen["first_share"])
    return _fit_released(mechanism, cell, rows, chosen)


def _resampling(cell: Cell, rows: Rows, chosen: Chosen) -> Value:
    ids = _ids(cell)
    sizes = np.bincount(ids, minlength=cell.clusters).tolist()
    flips = _accounts(cell.directory)["flips"][_number(cell.epsilon, rows.num_classes)]
    result = population.play(
        rows.labels,
        ids,
        [flips[str(max(1, size))] for size in sizes],
        seed=data.seed_of(cell.key),
        num_classes=rows.num_classes,
    )
    targets = soft_targets(result.reports.astype(np.int64), num_classes=rows.num_classes)
    locals_ = [local_epsilon(flips[str(size)], rows.num_classes) for size in sizes if size]
    return _fitted(rows, targets, chosen["l2"]) | {"delta": "1/s^2", "local_epsilon": max(locals_)}


def _dp_sgd(cell: Cell, rows: Rows, chosen: Chosen) -> Value:
    share, steps = BATCHES[int(chosen["batches"])]
    delta = 1 / training_rows(cell)
    trainer = DPSGD(
        noise_multiplier=_accounts(cell.directory)["noise"][_number(cell.epsilon, delta, share, steps)],
        clip=chosen["clip"],
        sampling_probability=share,
        steps=steps,
        learning_rate=chosen["stride"] / chosen["clip"],
        l2=chosen["l2"],
    )
    rng = np.random.default_rng(data.seed_of(cell.key))
    weights = trainer.fit(rows.features, rows.labels, num_classes=rows.num_classes, rng=rng)
    return {"accuracy": rows.accuracy(predict(weights, rows.test_features)), "delta": f"{delta:.4g}"}


def _iteration(cell: Cell, rows: Rows, chosen: Chosen) -> Value:
    size = max(1, int(PASSES[int(chosen["pass"])] * len(rows.labels)))
    delta = 1 / training_rows(cell)
    bound = chosen["feature_bound"]
    account = iteration_account(len(rows.labels) // size, cell.epsilon, delta)
    trainer = ProjectedSGD(
        noise_scale=account.noise_multiplier * math.sqrt(2) * bound / size,
        learning_rate=chosen["rate_share"] * 4 / bound**2,
        radius=chosen["radius"],
        feature_bound=bound,
        batch_size=size,
    )
    assert trainer.noise_scale >= account.noise_multiplier * trainer.label_sensitivity() * (1 - 1e-12)
    rng = np.random.default_rng(data.seed_of(cell.key))
    weights = trainer.fit(rows.features, rows.labels, num_classes=rows.num_classes, rng=rng)
    return {
        "accuracy": rows.accuracy(predict(weights, rows.test_features)),
        "delta": f"{delta:.4g}",
        "epsilon_at_tenth_delta": account.random_order_epsilon(delta / 10),
    }


_RUNNERS: dict[str, Callable[[Cell, Rows, Chosen], Value]] = {
    "none": _none,
    "cluster_rr": _cluster_rr,
    "uniform_rr": _uniform_rr,
    "one_stage": _one_stage,
    "two_stage": _two_stage,
    "resampling": _resampling,
    "dp_sgd": _dp_sgd,
    "iteration": _iteration,
}


def training_rows(cell: Cell) -> int:
    """Returns the number n of training rows of the curves. Tuning uses the same delta, 1/n."""
    return len(data.rows(cell.dataset, data.CURVES, cell.directory).labels)


@lru_cache(maxsize=64)
def iteration_account(steps: int, epsilon: float, delta: float) -> Iteration:
    """Returns the smallest noise for (epsilon, delta) in a secret random order, by bisection with relative error
    1e-6."""
    remaining = np.sqrt(np.arange(1, steps + 1))
    low, high = 1e-3, 1e5
    while high > low * (1 + 1e-6):
        middle = math.sqrt(low * high)
        fits = float(gaussian.delta(1 / (middle * remaining), epsilon).mean()) <= delta
        low, high = (low, middle) if fits else (middle, high)
    account = Iteration(steps=steps, noise_multiplier=high)
    assert account.random_order_epsilon(delta) <= epsilon * (1 + 1e-9)
    return account


@dataclass(frozen=True, slots=True, kw_only=True)
class NoiseCell:
    """Noise multiplier of DP-SGD for (epsilon, delta). Neighbours differ in one example or its label."""

    epsilon: float
    delta: float
    sampling_probability: float
    steps: int

    @property
    def key(self) -> str:
        """Key under which the result is saved."""
        return "noise " + _number(self.epsilon, self.delta, self.sampling_probability, self.steps)


@dataclass(frozen=True, slots=True, kw_only=True)
class FlipCell:
    """Flip probability of Algorithm 2 for (epsilon, 1/s^2) in clusters of these sizes, if all members answer.

    It is computed for a coarser grid of sizes. The value for one size of the grid is also used up to the next one if
    the accountant confirms it there. This takes a hundredth of the time, and the flip probability is a few percent too
    large. A cluster of one reports nothing, because its delta would be 1.
    """

    epsilon: float
    num_classes: int
    sizes: tuple[int, ...]

    @property
    def key(self) -> str:
        """Key under which the result is saved."""
        return f"flips {_number(self.epsilon, self.num_classes)} {hash_of(self.sizes)}"


def noise(cell: NoiseCell) -> Value:
    """Returns the noise multiplier."""

    def spent(noise_multiplier: float) -> float:
        tried = SubsampledGaussian(
            noise_multiplier=noise_multiplier, sampling_probability=cell.sampling_probability, steps=cell.steps
        )
        return tried.pld_epsilon(cell.delta, relation="replace")

    return {"noise": least_noise(spent, cell.epsilon)}


GRID = 1.08
"""Ratio of neighbouring sizes in the grid."""


def flips(cell: FlipCell) -> Value:
    """Returns the flip probability of each size."""
    found: dict[str, float] = {}
    for size in cell.sizes:
        if size == 1:
            found[str(size)] = largest_flip(cell.num_classes)
            continue
        floor = size if size < 12 else math.floor(GRID ** math.floor(math.log(size) / math.log(GRID)))
        flip = planning.plan_roster(
            min(floor, size), cell.epsilon, 0.0, num_classes=cell.num_classes, rule=Rule.MALICIOUS
        ).flip_probability
        delta = planning.roster_delta(size)
        if not planning.roster_fits(
            size, size, flip, cell.epsilon, delta, num_classes=cell.num_classes, rule=Rule.MALICIOUS
        ):
            flip = planning.plan_roster(
                size, cell.epsilon, 0.0, num_classes=cell.num_classes, rule=Rule.MALICIOUS
            ).flip_probability
        found[str(size)] = flip
    return {"flips": found}


def write_accounts(directory: Path, kept: Mapping[str, Value], cells: list[NoiseCell | FlipCell]) -> None:
    """Writes the noise multipliers and flip probabilities to the folder in which ``play`` looks for them."""
    noises, flips_ = {}, {}
    for cell in cells:
        if isinstance(cell, NoiseCell):
            noises[cell.key.removeprefix("noise ")] = kept[cell.key]["noise"]
        else:
            by_size = flips_.setdefault(_number(cell.epsilon, cell.num_classes), {})
            by_size.update(kept[cell.key]["flips"])
    (directory / "accounts.json").write_text(json.dumps({"noise": noises, "flips": flips_}))


@lru_cache(maxsize=1)
def _accounts(directory: Path) -> dict[str, Any]:
    found: dict[str, Any] = json.loads((directory / "accounts.json").read_text())
    return found


def _number(*parts: float) -> str:
    return " ".join(f"{part:.6g}" for part in parts)


def hash_of(sizes: tuple[int, ...]) -> str:
    """Returns a short hash of the cluster sizes, for a cell's key."""
    return f"{data.seed_of(repr(sizes)):016x}"
