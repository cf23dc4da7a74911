"""Reports, accuracy and gossip of the demo's round against message loss, and against peers that leave.

    python simulations/network_conditions.py [--quick]

The 455 peers of ``breast-cancer`` run at epsilon 1, against a curious learner. Lost messages need the virtual engine.
Peers that leave run as arrays on the engine ``population``, which gives the same reports and accuracy. There, the
default tolerated loss is compared with that of a round in which all are expected to stay, and with that of
``plan --leaving`` for the smallest allowed cluster. Each planned value runs with every share of peers that leave.

Gossip is measured by the share of the peers that knew their whole cluster when the rosters were signed, and by the
periods from the joining of the last peer until the last of them did. If the share is below 1, gossip did not finish,
and the periods leave out the other peers. The baseline is plain push-pull gossip without delay (``lib/push_pull.py``),
with the same bootstrap peers and clusters. It gets the 30 periods for which the learner waits.

The periods of the two are not quite comparable. The baseline's peers all start at once. Real peers join one after
another if messages are lost, so most of them have gossiped before the count begins. On the other hand, the count
includes the time in which the last peer repeats a lost registration.

The script writes one table, and a figure each for message loss, for peers that leave and for gossip.

Claims, for every round:

1. At least 95 % of the peers report up to a message loss of 0.2, also with a delay of 0.3 s.
2. With the planned tolerated loss, at least (1 - p)^2 - 0.05 of the peers report if a share p leaves.
3. At least 99 % of the peers know their cluster by gossip up to a message loss of 0.2, also with that delay.
"""

import sys
from collections.abc import Iterator, Sequence
from dataclasses import replace
from typing import Any

from lib import push_pull
from lib.frame import Simulation, legend_below
from p2p_labeldp import config, experiment, sweep
from p2p_labeldp.accounting.remaining_pool import tolerated_loss_for
from p2p_labeldp.data.clustering import Clustering
from p2p_labeldp.defaults import LOSS_IF_ALL_STAY, LOSS_IF_PEERS_LEAVE
from p2p_labeldp.protocol.learner.discovery.gossip_survey import MAX_PERIODS

DEMO = "breast-cancer"
LOSS, DELAY, LEAVING = "conditions.message_loss", "conditions.delay", "conditions.leaving"
LOSSES = (0.0, 0.1, 0.2, 0.25, 0.3, 0.4)
DELAYS = {0.0: "no delay", 0.3: "mean delay 0.3 s"}
LEAVING_SHARES = (0.0, 0.02, 0.05, 0.1, 0.2)
PUSH_PULL = "plain push-pull, no delay"
SEED = 0

Row = dict[str, Any]
"""A row of a sweep, or of the baseline, which has only the columns of gossip."""


def planned_loss(leaving: float) -> float:
    """Returns the tolerated loss that ``plan --leaving`` gives for the smallest allowed cluster."""
    return tolerated_loss_for(config.load(DEMO).clusters.minimum_size, leaving)


def run_baseline(losses: Sequence[float]) -> Iterator[Row]:
    """Runs plain push-pull gossip among the peers of the round."""
    local = experiment.prepare(config.load(DEMO), engine="virtual", seed=SEED).study
    clusters = Clustering.from_payload(local.terms.clustering).assign(local.features).tolist()
    for loss in losses:
        spread = push_pull.spread(local.neighbours, clusters, loss=loss, max_periods=MAX_PERIODS, seed=SEED)
        yield {LOSS: loss, "seed": SEED, "peers": len(local), **spread._asdict()}


def draw_gossip(simulation: Simulation, series: dict[str, list[Row]]) -> None:
    """Draws the gossip of the rounds beside the baseline. A cross marks periods that leave out some peers."""
    with simulation.figure(1, 2, size=(8, 3.2)) as (figure, (shares, periods)):
        for name, style in zip((*DELAYS.values(), PUSH_PULL), ("o-", "s--", "^:"), strict=True):
            rows = series[name]
            losses = [row[LOSS] for row in rows]
            shares.plot(losses, [row["knew_cluster"] / row["peers"] for row in rows], style, label=name)
            periods.plot(losses, [row["periods"] for row in rows], style)
            for row in rows:
                if row["knew_cluster"] < row["peers"]:
                    periods.plot([row[LOSS]], [row["periods"]], "kx", label="gossip did not finish")
        shares.set(xlabel="share of the messages lost", ylabel="share that knew their cluster", ylim=(-0.04, 1.04))
        # A registration that is lost several times takes hundreds of periods.
        periods.set(xlabel="share of the messages lost", ylabel="gossip periods", yscale="log")
        periods.yaxis.set_major_formatter("{x:g}")
        legend_below(figure, columns=4)


def failures(series: dict[str, list[Row]]) -> Iterator[str]:
    """Yields a line for each round in which a claim fails."""
    for name in DELAYS.values():
        for row in series[name]:
            reported, knew = row["reported"] / row["peers"], row["knew_cluster"] / row["peers"]
            if row[LOSS] <= 0.2 and reported < 0.95:
                yield f"{reported:.1%} report at a message loss of {row[LOSS]}, {name}"
            if row[LOSS] <= 0.2 and knew < 0.99:
                yield f"{knew:.1%} know their cluster by gossip at a message loss of {row[LOSS]}, {name}"
    for row in series["leaving"]:
        reported, share = row["reported"] / row["peers"], row[LEAVING]
        if row["tolerated_loss"] == planned_loss(share) and reported < (1 - share) ** 2 - 0.05:
            yield f"{reported:.1%} report if {share} leave, with the planned tolerated loss"


def main() -> int:
    """Runs the rounds, writes the table and the figures, and checks the claims."""
    simulation = Simulation.from_command_line(__file__, __doc__, quick="two points of each curve")
    losses, shares = (LOSSES[:2], LEAVING_SHARES[::3]) if simulation.quick else (LOSSES, LEAVING_SHARES)
    tolerated = sorted({LOSS_IF_ALL_STAY, LOSS_IF_PEERS_LEAVE, *map(planned_loss, shares)})

    # The runs are not saved, because the claims must be checked anew after a change of the code.
    lossy = sweep(DEMO, vary={LOSS: losses, DELAY: list(DELAYS)}, trials=1, seed=SEED)
    simulation.save_figure(lossy.figure())
    dropouts = {LEAVING: shares, "mechanism.tolerated_loss": tolerated}
    leaving = sweep(DEMO, vary=dropouts, engine="population", trials=1, seed=SEED)
    replace(simulation, name="network_conditions_leaving").save_figure(leaving.figure())

    series = {name: [row for row in lossy.rows if row[DELAY] == delay] for delay, name in DELAYS.items()}
    series |= {PUSH_PULL: list(run_baseline(losses)), "leaving": leaving.rows}
    draw_gossip(replace(simulation, name="network_conditions_gossip"), series)
    settings = dict.fromkeys([*lossy.varied, *leaving.varied])
    simulation.write_table({"series": name} | settings | row for name, rows in series.items() for row in rows)
    return simulation.verdict(failures(series), held="all claims hold")


if __name__ == "__main__":
    sys.exit(main())
