"""A series of simulations: how many reports arrive if each peer is offline for a share of the time?

    python examples/outages.py

Each point is one round of 150 peers on an in-memory network, with outages that last 5 or 60 seconds on average. Short
outages cost few reports, because a peer repeats its requests when it is back. A long one can make it miss a deadline.
Raise ``trials`` before you draw conclusions from a small difference; the rounds that are saved are not run again.

The rounds protect nothing, because this program holds all labels and its seed is known.
"""

from p2p_labeldp import sweep

done = sweep(
    "breast-cancer",
    vary={"conditions.outage_share": [0, 0.1, 0.2, 0.3, 0.4, 0.5], "conditions.outage_seconds": [5, 60]},
    settings={"data.peers": 150, "mechanism.tolerated_loss": 0.25},
    trials=1,
    out="runs/outages",
)
print(done)
print("The table of all rounds and the figure are in runs/outages.")
