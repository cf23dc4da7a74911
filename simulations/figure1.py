"""Figure 1 of the clustering paper, with further curves for Algorithm 2, RRWithPrior and DP-SGD as accounted today.

Paper: Esfandiari, Mirrokni, Syed, Vassilvitskii, "Label differential privacy via clustering" (arXiv 2110.02159v1).
"Seven mechanisms on images" in simulations/README.md has the measured values. This text has the method, the
claims that the script checks, and the further details that a replication needs.

Algorithm 2 is resampling. The first claims are those of the paper. "Above" and "below" mean that the interval of the
difference does not contain 0.

1. ClusterRR is above UniformRR at eps 0.1 to 0.5 on all three data sets, and at 1 on MNIST and CIFAR-10. From eps 2 on,
   UniformRR is above (on MNIST from 4).
2. ClusterRR is above DP-SGD as the paper accounted it, by iteration, at every epsilon on all three.
3. ClusterRR is NOT above DP-SGD as accounted today over a wide range. It is above on MNIST at eps 0.1 to 0.5 and 8, on
   Fashion-MNIST only at 8, and nowhere on CIFAR-10. But DP-SGD releases one model, and ClusterRR a data set.
4. Very few clusters cost ClusterRR much accuracy at eps 0.5.
5. RRWithPrior with priors of clusters (one stage, with the same curator) is below ClusterRR at one of 21 places and
   above it at 13, everywhere from eps 2 on.
6. Algorithm 2 is above UniformRR at eps 0.1 to 0.5 on all three data sets, and at 1 on MNIST, with a weaker guarantee.
   From eps 2 on it is below, because its reports mix the labels of a cluster.

Tolerance: the signs in LEADS, except for 0; and ClusterRR with two clusters has less than 0.6 of its value with 100.

Settings: the seed is 11. One half of the published training rows is used for training, and the published test rows for
evaluation. The other half is for choosing hyper-parameters. Pixels are projected to the 100 principal directions of all
training rows. There are 100 KMeans clusters (one start, at most 50 iterations) of the rows that train. The model is
multinomial logistic regression with intercepts and L2 on all weights, fitted by L-BFGS from 0 until no entry of the
gradient exceeds 1e-4, with at most 200 iterations. Five trials have different random choices and starts of KMeans, but
the same rows. Intervals are 95 % intervals by Student's t over the trials.

Curves:

- ``cluster_rr`` (Algorithm 1 with beta = 0), ``uniform_rr``, ``one_stage`` and ``two_stage`` (RRWithPrior with priors
  of clusters), all with delta = 0.
- ``resampling``: Algorithm 2 with the smallest flip probability whose certified bound for ten classes is (eps, 1/s^2)
  against the learner alone, if all s members of a cluster answer.
- ``dp_sgd``: Poisson batches, accounted by PLD, one example replaced, delta = 1/n.
- ``iteration``: one pass over bounded features in a secret random order, with neighbours that differ in a label, at
  delta = 1/n. This delta guarantees nothing for it, so the table also has its epsilon at 1/(10 n).

Hyper-parameters, including the L2 weight, are the best of 8 points (``figure1_curves.BOXES``) on the validation half,
with one run each, for every data set and epsilon and also for the reference without privacy. The last panel uses the
choice for 100 clusters. The reference uses 3e-5, the smallest of its 8 L2 weights, on all three data sets. A mechanism
whose points include smaller weights can therefore have a value above 1.

The paper trains on all training rows and raw pixels. Here, the validation half is separate, so no label behind a curve
influenced a choice. Eight points are many for one L2 weight, and few for the four parameters of DP-SGD.

A fit takes 0.3 to 0.6 s of CPU time, DP-SGD 0.2 s, and DP-SGD by iteration 0.03 s. There are 2,178 of these, 138
clusterings of 1.9 s each and 126 accounts of 1.4 s each. The total is 20 minutes, which two cores can share.

    OPENBLAS_NUM_THREADS=1 python simulations/figure1.py --jobs 2 --data-dir DIR [--quick] [--out simulations/results]

The script writes figure1.csv and .svg and exits with 1 if a claim fails. Finished parts are saved in --work
(runs/figure1), so an interrupted run continues. --quick (digits, about 20 s of CPU time) needs no files and checks no
claim. --redraw draws the committed table again and checks the claims.
"""

import math
import sys
from collections.abc import Iterator, Mapping, Sequence
from dataclasses import asdict, dataclass
from functools import partial
from pathlib import Path
from typing import Any

import numpy as np

import p2p_labeldp
from lib import figure1_curves as curves
from lib import figure1_data as data
from lib.figure1_curves import BOXES, CURVES, Cell, FlipCell, NoiseCell
from lib.figure1_shape import Shape, draw
from lib.finished import Finished, Value, finish
from lib.frame import Simulation, arguments, exit_status_of, read_table

CLUSTERS = 100
LAST_PANEL = 0.5
"""Epsilon of the last panel."""
FEW = 0.6
"""ClusterRR with two clusters has less than this share of its value with 100."""
LEADS = {
    ("mnist", "cluster_rr", "uniform_rr"): "++++0--",
    ("fashion-mnist", "cluster_rr", "uniform_rr"): "+++0---",
    ("cifar-10", "cluster_rr", "uniform_rr"): "++++---",
    ("mnist", "cluster_rr", "iteration"): "+++++++",
    ("fashion-mnist", "cluster_rr", "iteration"): "+++++++",
    ("cifar-10", "cluster_rr", "iteration"): "+++++++",
    ("mnist", "cluster_rr", "dp_sgd"): "+++0--+",
    ("fashion-mnist", "cluster_rr", "dp_sgd"): "00----+",
    ("cifar-10", "cluster_rr", "dp_sgd"): "-------",
    ("mnist", "one_stage", "cluster_rr"): "+000+++",
    ("fashion-mnist", "one_stage", "cluster_rr"): "00-0+++",
    ("cifar-10", "one_stage", "cluster_rr"): "++0++++",
    ("mnist", "resampling", "uniform_rr"): "++++---",
    ("fashion-mnist", "resampling", "uniform_rr"): "+++0---",
    ("cifar-10", "resampling", "uniform_rr"): "+++0---",
}
"""Data set, two curves, and the sign of the first one's lead at each epsilon: interval above 0 (+), below 0 (-), or
neither (0: nothing is claimed)."""
BY_CLUSTERS = ("cluster_rr", "resampling")


@dataclass(frozen=True, slots=True, kw_only=True)
class Plan:
    """Everything to run. The quick plan needs no files and only shows that the code runs."""

    datasets: tuple[str, ...] = ("mnist", "fashion-mnist", "cifar-10")
    epsilons: tuple[float, ...] = (0.1, 0.2, 0.5, 1.0, 2.0, 4.0, 8.0)
    clusters: int = CLUSTERS
    counts: tuple[int, ...] = (2, 5, 10, 20, 50, 100, 200, 500, 1000)
    trials: int = 5
    budget: int = 8

    def settings(self) -> dict[str, Any]:
        """Everything that results depend on."""
        boxes = {curve: {name: repr(span) for name, span in box.items()} for curve, box in BOXES.items()}
        return {
            **asdict(self),
            "boxes": boxes,
            "batches": curves.BATCHES,
            "passes": curves.PASSES,
            "tolerance": curves.TOLERANCE,
            "most_iterations": curves.MOST_ITERATIONS,
            "dimensions": data.DIMENSIONS,
            "kmeans_iterations": data.ITERATIONS,
            "seed": data.SEED,
            "version": p2p_labeldp.__version__,
        }


QUICK = Plan(datasets=("digits-10",), epsilons=(0.5, 4.0), clusters=12, counts=(2, 12, 40), trials=2, budget=2)


@dataclass(frozen=True, slots=True, kw_only=True)
class RowsCell:
    """A data set whose rows are to be projected."""

    dataset: str
    directory: Path
    data_dir: Path | None

    @property
    def key(self) -> str:
        """Name of the cell."""
        return f"rows {self.dataset}"


def prepare(cell: RowsCell) -> Value:
    """Projects the rows of a cell."""
    data.prepare(cell.dataset, cell.directory, cell.data_dir)
    return {}


@dataclass(frozen=True, slots=True, kw_only=True)
class ClusterCell:
    """A clustering to compute."""

    dataset: str
    part: str
    clusters: int
    trial: int
    directory: Path

    @property
    def key(self) -> str:
        """Name of the cell."""
        return f"clusters {self.dataset} {self.part} {self.clusters} {self.trial}"


def cluster(cell: ClusterCell) -> Value:
    """Computes the clusters and returns their sizes."""
    ids = data.clusters(cell.dataset, cell.part, cell.clusters, cell.trial, cell.directory)
    return {"sizes": sorted(set(np.bincount(ids).tolist()) - {0})}


def run(plan: Plan, directory: Path, jobs: int, data_dir: Path | None) -> tuple[list[dict[str, Any]], list[str]]:
    """Returns rows and header of the table."""
    with Finished(directory / "finished.jsonl", plan.settings()) as kept:
        do = partial(finish, kept=kept, jobs=jobs)
        do("rows", [RowsCell(dataset=name, directory=directory, data_dir=data_dir) for name in plan.datasets], prepare)
        clusterings = [
            ClusterCell(dataset=name, part=part, clusters=count, trial=trial, directory=directory)
            for name in plan.datasets
            for part, counts, trials in ((data.CHOICE, (plan.clusters,), 1), (data.CURVES, _counts(plan), plan.trials))
            for count in counts
            for trial in range(trials)
        ]
        do("clusters", clusterings, cluster)
        noises, flips = _accounts(plan, clusterings, kept.values, directory)
        do("noise", noises, curves.noise)
        do("flips", flips, curves.flips)
        curves.write_accounts(directory, kept.values, [*noises, *flips])
        choices = list(_choices(plan, directory))
        do("choice", choices, curves.play)
        chosen = _chosen(choices, kept.values)
        drawn = list(_drawn(plan, chosen, directory))
        do("curves", sorted(drawn, key=lambda cell: cell.clusters != plan.clusters), curves.play)
        header = [
            f"p2p_labeldp {p2p_labeldp.__version__}, seed {data.SEED}, {kept.cpu_seconds:.0f} s of CPU",
            *_settings_lines(plan),
            *(_chosen_line(cell, value) for cell, value in chosen.values()),
        ]
        return _table(plan, drawn, kept.values, directory), header


def _counts(plan: Plan) -> tuple[int, ...]:
    return tuple(sorted({*plan.counts, plan.clusters}))


def _accounts(
    plan: Plan, clusterings: Sequence[ClusterCell], kept: Mapping[str, Value], directory: Path
) -> tuple[list[NoiseCell], list[FlipCell]]:
    deltas = {1 / len(data.rows(name, data.CURVES, directory).labels) for name in plan.datasets}
    noises = [
        NoiseCell(epsilon=epsilon, delta=delta, sampling_probability=share, steps=steps)
        for delta in sorted(deltas)
        for share, steps in curves.BATCHES
        for epsilon in plan.epsilons
    ]
    flips = []
    for epsilon in plan.epsilons:
        sizes = {
            size
            for cell in clusterings
            if cell.clusters == plan.clusters or epsilon == LAST_PANEL
            for size in kept[cell.key]["sizes"]
        }
        ordered = sorted(sizes)
        # split up, so that parts run in parallel and are saved one by one
        parts = [tuple(ordered[start : start + 40]) for start in range(0, len(ordered), 40)]
        flips += [FlipCell(epsilon=epsilon, num_classes=10, sizes=part) for part in parts]
    return noises, flips


def _choices(plan: Plan, directory: Path) -> Iterator[Cell]:
    """Yields the first candidate of everything, then the second, and so on. If a run takes too long, it can be stopped
    after fewer candidates."""
    for number in range(plan.budget):
        for name in plan.datasets:
            for curve in BOXES:
                for epsilon in _levels(plan, curve):
                    yield Cell(
                        dataset=name,
                        part=data.CHOICE,
                        curve=curve,
                        epsilon=epsilon,
                        clusters=plan.clusters,
                        trial=number,
                        chosen=curves.candidates(curve, plan.budget)[number],
                        directory=directory,
                    )


def _levels(plan: Plan, curve: str) -> tuple[float, ...]:
    return (math.inf,) if curve == "none" else plan.epsilons


Choice = dict[tuple[str, str, float], tuple[Cell, Value]]


def _chosen(choices: Sequence[Cell], kept: Mapping[str, Value]) -> Choice:
    """Returns the candidate with the best accuracy for each data set, curve and epsilon; with equal accuracy, the first
    one."""
    best: Choice = {}
    for cell in choices:
        name, value = (cell.dataset, cell.curve, cell.epsilon), kept[cell.key]
        if name not in best or value["accuracy"] > best[name][1]["accuracy"]:
            best[name] = cell, value
    return best


def _drawn(plan: Plan, chosen: Choice, directory: Path) -> Iterator[Cell]:
    for (name, curve, epsilon), (choice, _) in chosen.items():
        wide = epsilon == LAST_PANEL and curve in BY_CLUSTERS
        for count in _counts(plan) if wide else (plan.clusters,):
            for trial in range(1 if curve == "none" else plan.trials):
                yield Cell(
                    dataset=name,
                    part=data.CURVES,
                    curve=curve,
                    epsilon=epsilon,
                    clusters=count,
                    trial=trial,
                    chosen=choice.chosen,
                    directory=directory,
                )


def _table(plan: Plan, drawn: Sequence[Cell], kept: Mapping[str, Value], directory: Path) -> list[dict[str, Any]]:
    references = {cell.dataset: kept[cell.key]["accuracy"] for cell in drawn if cell.curve == "none"}
    rows = []
    for cell in drawn:
        value = kept[cell.key]
        rows.append(
            {
                "dataset": cell.dataset,
                "verified": data.rows(cell.dataset, cell.part, directory).verified,
                "curve": cell.curve,
                "epsilon": f"{cell.epsilon:g}",
                "delta": value.get("delta", ""),
                "clusters": cell.clusters,
                "trial": cell.trial,
                "accuracy": f"{value['accuracy']:.4f}",
                "normalised_accuracy": f"{value['accuracy'] / references[cell.dataset]:.4f}",
                "local_epsilon": _or_empty(value.get("local_epsilon", math.inf)),
                "epsilon_at_tenth_delta": _or_empty(value.get("epsilon_at_tenth_delta", math.inf)),
                "iterations": value.get("iterations", ""),
                "converged": value.get("converged", ""),
            }
        )
    return rows


def _or_empty(number: float) -> str:
    return f"{number:.4g}" if math.isfinite(number) else ""


def _settings_lines(plan: Plan) -> list[str]:
    settings = plan.settings()
    boxes = settings.pop("boxes")
    return [
        *(f"{name} = {value}" for name, value in settings.items() if name not in ("seed", "version")),
        *(f"box {curve}: {', '.join(f'{name} {span}' for name, span in box.items())}" for curve, box in boxes.items()),
    ]


def _chosen_line(cell: Cell, value: Value) -> str:
    parameters = ", ".join(f"{name} {number:g}" for name, number in cell.chosen)
    return f"chosen {cell.dataset} {cell.curve} {cell.epsilon:g}: {parameters} (accuracy {value['accuracy']:.4f})"


def failures(shape: Shape) -> Iterator[str]:
    """Yields the claims of the module's docstring that the table contradicts."""
    for (dataset, first, second), signs in LEADS.items():
        seen = shape.signs(dataset, first, second)
        if any(claimed not in ("0", found) for claimed, found in zip(signs, seen, strict=True)):
            yield f"{first} against {second} on {dataset}: {seen}, claimed {signs}"
    for dataset in shape.datasets:
        least, usual = (shape.mean(dataset, "cluster_rr", LAST_PANEL, count) for count in (2, CLUSTERS))
        if least.high > FEW * usual.low:
            yield f"two clusters on {dataset}: {least}, with {CLUSTERS} {usual}"


def main() -> int:
    """Runs everything that is not finished, writes the table and the figure, and prints the result."""
    parser = arguments(__doc__, quick="digits, two epsilons, two trials, two candidates; checks no claim")
    parser.add_argument("--jobs", type=int, default=1, help="processes")
    parser.add_argument("--data-dir", type=Path, help="directory of the data sets; see p2p-labeldp data")
    parser.add_argument("--work", type=Path, default=Path("runs/figure1"), help="folder for finished parts")
    parser.add_argument("--redraw", action="store_true", help="draw the committed table again, without a run")
    given = parser.parse_args()
    simulation = Simulation.of(__file__, given)
    plan = QUICK if given.quick else Plan()
    if not given.redraw:
        folder = given.work / ("quick" if given.quick else "whole")
        table, header = run(plan, folder, given.jobs, given.data_dir)
        simulation.write_table(table, header=header)
    _, rows = read_table(simulation.stem.with_suffix(".csv"))
    shape = Shape(rows)
    with simulation.figure(2, 2, size=(9.6, 8)) as (figure, axes):
        draw(shape, figure, axes, by_clusters=BY_CLUSTERS, epsilon=LAST_PANEL)
    for dataset in shape.datasets:
        for curve in CURVES:
            means = (shape.mean(dataset, curve, level) for level in shape.levels(dataset, curve))
            print(f"{dataset:14s}{curve:12s}" + " ".join(f"{point.mean:6.3f}" for point in means))
    if given.quick:
        return simulation.verdict((), held="the code runs; so few cells support no claim")
    return simulation.verdict(failures(shape), held="all claims hold")


if __name__ == "__main__":
    sys.exit(exit_status_of(main))
