"""Reports and accuracy of the demo's round against message loss, and against peers that leave.

    python simulations/network_conditions.py [--quick]

The 455 peers of ``breast-cancer`` run on the virtual engine at epsilon 1, against a curious learner. If peers leave,
the default tolerated loss is compared with that of a round in which all are expected to stay, and with that of
``plan --leaving`` for the smallest allowed cluster. A round without a report has no model, and counts with the accuracy
of always predicting the most frequent class.

Claims, for the mean over the seeds:

1. At least 95 % of the peers report up to a message loss of 0.2, also with a delay of 0.3 s.
2. With the planned tolerated loss, at least (1 - p)^2 - 0.05 of the peers report if a share p leaves.
"""

from __future__ import annotations

import sys
from collections.abc import Iterator, Sequence
from dataclasses import asdict, dataclass
from statistics import fmean

from lib.frame import Simulation
from p2p_labeldp import config, experiment
from p2p_labeldp.accounting.remaining_pool import tolerated_loss_for
from p2p_labeldp.config.tolerated_loss import IF_ALL_STAY, IF_PEERS_LEAVE

DEMO = "breast-cancer"
LOSSES = (0.0, 0.1, 0.2, 0.25, 0.3, 0.4)
DELAYS = {"no delay": 0.0, "mean delay 0.3 s": 0.3}
LEAVING = (0.0, 0.02, 0.05, 0.1, 0.2)
SMALL, DEFAULT = f"tolerated loss {IF_ALL_STAY}", f"tolerated loss {IF_PEERS_LEAVE} (default if peers leave)"
PLANNED = "tolerated loss of plan --leaving"
SEEDS = 3


@dataclass(frozen=True, slots=True, kw_only=True)
class Row:
    """One round. ``varied`` is the key of ``[conditions]`` that has ``value``; ``reported`` is a share of all peers."""

    varied: str
    curve: str
    value: float
    seed: int
    tolerated_loss: float
    reported: float
    accuracy: float


def points(*, quick: bool) -> Iterator[tuple[str, str, float, list[str]]]:
    """Yields the varied key, the curve, the value and the further settings of each point."""
    for curve, delay in DELAYS.items():
        for loss in LOSSES[:2] if quick else LOSSES:
            yield "message_loss", curve, loss, [f"conditions.delay={delay}"]
    smallest = config.load(DEMO).clusters.minimum_size
    for share in LEAVING[::3] if quick else LEAVING:
        losses = {SMALL: IF_ALL_STAY, DEFAULT: IF_PEERS_LEAVE, PLANNED: tolerated_loss_for(smallest, share)}
        for curve, loss in losses.items():
            yield "leaving", curve, share, [f"mechanism.tolerated_loss={loss}"]


def measured(*, quick: bool) -> Iterator[Row]:
    """Runs every round."""
    for varied, curve, value, settings in points(quick=quick):
        chosen = config.load(DEMO, [f"conditions.{varied}={value}", *settings])
        for seed in range(1 if quick else SEEDS):
            run = experiment.run(chosen, engine="virtual", seed=seed)
            assert run.yardsticks is not None
            accuracy = run.result.accuracy.private
            yield Row(
                varied=varied,
                curve=curve,
                value=value,
                seed=seed,
                tolerated_loss=chosen.mechanism.tolerated_loss,
                reported=round(len(run.noisy.labels) / run.result.peers, 4),
                accuracy=round(run.yardsticks()[1] if accuracy is None else accuracy, 4),
            )
        print(f"{varied} {value}, {curve}: done", file=sys.stderr, flush=True)


def means(rows: Sequence[Row], curve: str, measure: str) -> dict[float, float]:
    """Returns the mean of a measure over the seeds, for each value of one curve."""
    values = sorted({row.value for row in rows if row.curve == curve})
    return {x: fmean(getattr(row, measure) for row in rows if (row.curve, row.value) == (curve, x)) for x in values}


def draw(simulation: Simulation, rows: Sequence[Row]) -> None:
    """Draws the means as lines and the single rounds as dots, with a column for each varied key."""
    from matplotlib.ticker import PercentFormatter

    columns = {"messages lost": tuple(DELAYS), "peers that leave": (DEFAULT, PLANNED, SMALL)}
    measures = {"reported": "peers whose report arrives", "accuracy": "accuracy at ε = 1"}
    with simulation.figure(2, 2, size=(9, 5.6), sharex="col", sharey="row") as (_, axes):
        for column, (title, curves) in zip(axes.T, columns.items(), strict=True):
            for axis, (measure, name) in zip(column, measures.items(), strict=True):
                for curve, style in zip(curves, ("o-", "s--", "^:"), strict=False):
                    mean, own = means(rows, curve, measure), [row for row in rows if row.curve == curve]
                    (line,) = axis.plot(list(mean), list(mean.values()), style, label=curve, markersize=5)
                    rounds = [row.value for row in own], [getattr(row, measure) for row in own]
                    axis.plot(*rounds, ".", color=line.get_color(), alpha=0.35)
                axis.set_ylabel(name)
                axis.xaxis.set_major_formatter(PercentFormatter(1, decimals=0))
                axis.grid(alpha=0.3)
            column[1].set_xlabel(title)
            column[0].legend(loc="lower left", bbox_to_anchor=(0, 1), frameon=False, fontsize=9)
            for axis in column:
                axis.label_outer()
        axes[0, 0].yaxis.set_major_formatter(PercentFormatter(1, decimals=0))
        axes[1, 1].set_xticks(LEAVING)


def failures(rows: Sequence[Row]) -> Iterator[str]:
    """Yields a line for each point at which a claim fails."""
    for curve in DELAYS:
        for loss, reported in means(rows, curve, "reported").items():
            if loss <= 0.2 and reported < 0.95:
                yield f"{reported:.1%} report at a message loss of {loss}, {curve}"
    for share, reported in means(rows, PLANNED, "reported").items():
        if reported < (1 - share) ** 2 - 0.05:
            yield f"{reported:.1%} report if {share} leave, with the planned tolerated loss"


def main() -> int:
    """Runs the rounds, writes the table and the figure, and checks the claims."""
    simulation = Simulation.from_command_line(__file__, __doc__, quick="one seed, and two points of each curve")
    rows = list(measured(quick=simulation.quick))
    simulation.write_table(map(asdict, rows))
    draw(simulation, rows)
    return simulation.verdict(failures(rows), held="both claims hold")


if __name__ == "__main__":
    sys.exit(main())
