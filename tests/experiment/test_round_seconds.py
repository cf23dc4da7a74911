"""The duration of a round, from its opening to its last accepted report."""

import json

import pytest

from p2p_labeldp import load, run
from p2p_labeldp.events import Accepted
from p2p_labeldp.results.result import to_json


def small_round(*settings, engine="virtual", seed=0):
    config = load("breast-cancer", ["data.peers=12", "clusters.count=1", "clusters.minimum_size=10", *settings])
    return run(config, engine=engine, seed=seed, warn=False)


def last_report(done):
    return max(event.at for event in done.facts if isinstance(event, Accepted))


@pytest.mark.medium
def test_duration_on_the_virtual_network_follows_the_seed_and_the_loss():
    first, again, other = (small_round("conditions.message_loss=0.3", seed=seed) for seed in (0, 0, 1))
    assert first.result.round_seconds == again.result.round_seconds == last_report(first)
    assert first.result.round_seconds != other.result.round_seconds
    assert first.result.round_seconds > small_round().result.round_seconds > 0


@pytest.mark.slow
@pytest.mark.parametrize("engine", ["virtual", "processes"])
@pytest.mark.parametrize("kind", ["resampling", "masked_counts"])
def test_duration_of_a_private_run_is_the_time_of_an_event_that_it_saves(engine, kind):
    done = small_round(f"mechanism.kind={kind}", engine=engine, seed=None)
    assert done.result.round_seconds == last_report(done) > 0


@pytest.mark.parametrize(("engine", "settings"), [("population", []), ("virtual", ["conditions.leaving=0.9"])])
def test_duration_is_left_out_without_messages_or_reports(engine, settings):
    result = small_round(*settings, engine=engine).result
    assert result.round_seconds is None
    assert "round_seconds" not in json.loads(to_json(result))
