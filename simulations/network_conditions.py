"""Reports, accuracy and gossip of the demo's round against message loss, and against peers that leave.

    python simulations/network_conditions.py [--quick]

The 455 peers of ``breast-cancer`` run on the virtual engine at epsilon 1, against a curious learner. If peers leave,
the default tolerated loss is compared with that of a round in which all are expected to stay, and with that of
``plan --leaving`` for the smallest allowed cluster. A round without a report has no model, and counts with the accuracy
of always predicting the most frequent class.

Gossip is measured by the share of the peers that knew their whole cluster when the rosters were signed, and by the
periods from the joining of the last peer until the last of them did. If the share is below 1, gossip did not finish,
and the periods leave out the other peers. The baseline is plain push-pull gossip without delay (``lib/push_pull.py``),
with the same bootstrap peers and clusters. It gets the 30 periods for which the learner waits.

The periods of the two are not quite comparable. The baseline's peers all start at once. Real peers join one after
another if messages are lost, so most of them have gossiped before the count begins. On the other hand, the count
includes the time in which the last peer repeats a lost registration.

Claims, for the mean over the seeds:

1. At least 95 % of the peers report up to a message loss of 0.2, also with a delay of 0.3 s.
2. With the planned tolerated loss, at least (1 - p)^2 - 0.05 of the peers report if a share p leaves.
3. At least 99 % of the peers know their cluster by gossip up to a message loss of 0.2, also with that delay.
"""

from __future__ import annotations

import sys
from collections.abc import Iterator, Sequence
from dataclasses import asdict, dataclass
from statistics import fmean
from typing import Any

from lib import push_pull
from lib.frame import Simulation
from p2p_labeldp import config, experiment
from p2p_labeldp.accounting.remaining_pool import tolerated_loss_for
from p2p_labeldp.config.tolerated_loss import IF_ALL_STAY, IF_PEERS_LEAVE
from p2p_labeldp.data.clustering import Clustering
from p2p_labeldp.protocol.learner.gossip_survey import MAX_PERIODS

DEMO = "breast-cancer"
LOSSES = (0.0, 0.1, 0.2, 0.25, 0.3, 0.4)
DELAYS = {"no delay": 0.0, "mean delay 0.3 s": 0.3}
LEAVING = (0.0, 0.02, 0.05, 0.1, 0.2)
SMALL, DEFAULT = f"tolerated loss {IF_ALL_STAY}", f"tolerated loss {IF_PEERS_LEAVE} (default if peers leave)"
PLANNED = "tolerated loss of plan --leaving"
PUSH_PULL = "plain push-pull, no delay"
MEASURES = {
    "knew_cluster": "peers that knew their cluster",
    "periods": "gossip periods",
    "reported": "peers whose report arrives",
    "accuracy": "accuracy at ε = 1",
}
SEEDS = 1


@dataclass(frozen=True, slots=True, kw_only=True)
class Row:
    """One round. ``varied`` is the key of ``[conditions]`` that has ``value``.

    ``reported`` and ``knew_cluster`` are shares of all peers. The baseline only gossips, so it has no reports.
    """

    varied: str
    curve: str
    value: float
    seed: int
    tolerated_loss: float | None = None
    reported: float | None = None
    accuracy: float | None = None
    knew_cluster: float
    periods: float | None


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


def run_round(varied: str, curve: str, value: float, settings: Sequence[str], seed: int) -> Row:
    """Runs one round of a point."""
    chosen = config.load(DEMO, [f"conditions.{varied}={value}", *settings])
    run = experiment.run(chosen, engine="virtual", seed=seed)
    result = run.result
    assert run.yardsticks is not None
    assert result.gossip is not None
    accuracy = run.yardsticks()[1] if result.accuracy.private is None else result.accuracy.private
    return Row(
        varied=varied,
        curve=curve,
        value=value,
        seed=seed,
        tolerated_loss=chosen.mechanism.tolerated_loss,
        reported=round(len(run.noisy.labels) / result.peers, 4),
        accuracy=round(accuracy, 4),
        knew_cluster=round(result.gossip.knew_cluster / result.peers, 4),
        periods=result.gossip.periods,
    )


def run_baseline(loss: float, seed: int) -> Row:
    """Runs plain push-pull gossip among the peers of the round with this seed."""
    local = experiment.prepare(config.load(DEMO), engine="virtual", seed=seed).study
    clusters = Clustering.from_payload(local.terms.clustering).assign(local.features).tolist()
    spread = push_pull.spread(local.neighbours, clusters, loss=loss, max_periods=MAX_PERIODS, seed=seed)
    share = round(spread.knew_cluster / len(local), 4)
    return Row(
        varied="message_loss", curve=PUSH_PULL, value=loss, seed=seed, knew_cluster=share, periods=spread.periods
    )


def measured(*, quick: bool) -> Iterator[Row]:
    """Runs every round, and then the baseline."""
    seeds = range(1 if quick else SEEDS)
    for varied, curve, value, settings in points(quick=quick):
        yield from (run_round(varied, curve, value, settings, seed) for seed in seeds)
        print(f"{varied} {value}, {curve}: done", file=sys.stderr, flush=True)
    for loss in LOSSES[:2] if quick else LOSSES:
        yield from (run_baseline(loss, seed) for seed in seeds)


def having(rows: Sequence[Row], curve: str, measure: str) -> list[Row]:
    """Returns the rounds of one curve that have a value for the measure."""
    return [row for row in rows if row.curve == curve and getattr(row, measure) is not None]


def means(rows: Sequence[Row], curve: str, measure: str) -> dict[float, float]:
    """Returns the mean of a measure over the seeds, for each value of one curve."""
    own = having(rows, curve, measure)
    values = sorted({row.value for row in own})
    return {x: fmean(getattr(row, measure) for row in own if row.value == x) for x in values}


def draw_panel(axis: Any, rows: Sequence[Row], curves: Sequence[str], measure: str) -> None:
    """Draws the means of a measure as lines, and the single rounds as dots."""
    from matplotlib.ticker import PercentFormatter

    for curve, style in zip(curves, ("o-", "s--", "^:"), strict=False):
        mean = means(rows, curve, measure)
        own = having(rows, curve, measure)
        (line,) = axis.plot(list(mean), list(mean.values()), style, label=curve, markersize=5)
        rounds = [row.value for row in own], [getattr(row, measure) for row in own]
        axis.plot(*rounds, ".", color=line.get_color(), alpha=0.35)
    axis.set_ylabel(MEASURES[measure])
    axis.xaxis.set_major_formatter(PercentFormatter(1, decimals=0))
    axis.grid(alpha=0.3)
    if measure == "periods":
        axis.set_yscale("log")  # a registration that is lost several times takes hundreds of periods
        axis.yaxis.set_major_formatter("{x:g}")
        mark_unfinished(axis, [row for curve in curves for row in having(rows, curve, measure)])
    elif measure == "accuracy":
        axis.set_ylim(0.6, 1.0)
    else:
        axis.set_ylim(-0.03, 1.05)
        axis.yaxis.set_major_formatter(PercentFormatter(1, decimals=0))


def mark_unfinished(axis: Any, rows: Sequence[Row]) -> None:
    """Crosses out the rounds whose periods leave out some peers."""
    unfinished = [row for row in rows if row.knew_cluster < 1]
    if unfinished:
        least = min(row.knew_cluster for row in unfinished)
        label = f"gossip did not finish (for up to {1 - least:.1%} of the peers)"
        rounds = [row.value for row in unfinished], [row.periods for row in unfinished]
        crosses = axis.plot(*rounds, "x", color="black", label=label)
        axis.legend(handles=crosses, loc="upper left", frameon=False, fontsize=9)


def draw(simulation: Simulation, rows: Sequence[Row]) -> None:
    """Draws two panels each for gossip under loss, for the reports under loss, and for peers that leave."""
    subjects = (
        ("messages lost", (*DELAYS, PUSH_PULL), ("knew_cluster", "periods")),
        ("messages lost", tuple(DELAYS), ("reported", "accuracy")),
        ("peers that leave", (DEFAULT, PLANNED, SMALL), ("reported", "accuracy")),
    )
    with simulation.figure(len(subjects), 2, size=(9, 8.4)) as (_, axes):
        for pair, (varied, curves, measures) in zip(axes, subjects, strict=True):
            for axis, measure in zip(pair, measures, strict=True):
                draw_panel(axis, rows, curves, measure)
                axis.set_xlabel(varied)
            legend = pair[0].legend(loc="lower left", bbox_to_anchor=(0, 1), ncols=3, frameon=False, fontsize=9)
            legend.set_in_layout(False)  # it is as wide as both panels, so an empty title makes room for it
            pair[0].set_title(" ", pad=16)
        for axis in axes[-1]:
            axis.set_xticks(LEAVING)


def failures(rows: Sequence[Row]) -> Iterator[str]:
    """Yields a line for each point at which a claim fails."""
    for curve in DELAYS:
        for loss, reported in means(rows, curve, "reported").items():
            if loss <= 0.2 and reported < 0.95:
                yield f"{reported:.1%} report at a message loss of {loss}, {curve}"
        for loss, knew in means(rows, curve, "knew_cluster").items():
            if loss <= 0.2 and knew < 0.99:
                yield f"{knew:.1%} know their cluster by gossip at a message loss of {loss}, {curve}"
    for share, reported in means(rows, PLANNED, "reported").items():
        if reported < (1 - share) ** 2 - 0.05:
            yield f"{reported:.1%} report if {share} leave, with the planned tolerated loss"


def main() -> int:
    """Runs the rounds, writes the table and the figure, and checks the claims."""
    simulation = Simulation.from_command_line(__file__, __doc__, quick="one seed, and two points of each curve")
    rows = list(measured(quick=simulation.quick))
    simulation.write_table(map(asdict, rows))
    draw(simulation, rows)
    return simulation.verdict(failures(rows), held="all claims hold")


if __name__ == "__main__":
    sys.exit(main())
