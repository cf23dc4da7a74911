"""The programs of ``examples/small_round`` as modules, and a round of them in one event loop."""

import asyncio
import importlib
import sys
from pathlib import Path
from types import SimpleNamespace

import numpy as np

FOLDER = Path(__file__).parents[3] / "examples" / "small_round"
NAMES = ("signed_http", "gossip", "peer", "learner")
CLASSES = ("no", "yes")
# Two clusters of three peers, far apart.
FEATURES = np.array([[0.0, 1.0], [1.0, 0.0], [1.0, 1.0], [20.0, 21.0], [21.0, 20.0], [21.0, 21.0]])
LABELS = (0, 0, 0, 1, 1, 1)


def load_programs():
    """Imports the programs anew, so that a test may change them, and leaves their short names free for others."""
    sys.path.insert(0, str(FOLDER))
    try:
        return SimpleNamespace(**{name: importlib.import_module(name) for name in NAMES})
    finally:
        sys.path.remove(str(FOLDER))
        for name in NAMES:
            sys.modules.pop(name, None)


async def small_peer(small, learner, row, *, features=FEATURES, labels=LABELS, max_epsilon=1.0):
    async with small.signed_http.Party() as me:
        await small.peer.take_part(me, learner, tuple(features[row].tolist()), labels[row], CLASSES, max_epsilon)


async def run_small_learner(small, start_peer, features=FEATURES):
    """Runs the small learner with ``start_peer(address, row)`` for each row, until all peers have ended.

    Returns the learner's model, and what each peer returns. Each of these can be the exception that it has raised.
    """
    async with small.signed_http.Party() as me:
        peers = [start_peer(me.address, row) for row in range(len(features))]
        model, *outcomes = await asyncio.gather(
            small.learner.run_round(me, features, CLASSES), *peers, return_exceptions=True
        )
    return model, outcomes
