"""An experiment with 60 peers in a few clusters, and its runs."""

import functools

import msgspec

from p2p_labeldp import config
from p2p_labeldp.experiment import run

SMALL = {"data": {"name": "breast-cancer", "peers": 60}, "clusters": {"count": 6, "minimum_size": 8}}


def small(*overrides):
    return config.from_mapping(SMALL, overrides)


@functools.cache
def run_small(*overrides, engine="population", seed=0):
    """Returns the run of a small experiment. Tests share it, so they must not change it."""
    return run(small(*overrides), engine=engine, seed=seed)


def timeless(result):
    """Returns the result without the values that depend on the clock or the network."""
    return msgspec.structs.replace(
        result, seconds={}, round_seconds=None, conditions=None, messages=None, bytes=None, gossip=None
    )
