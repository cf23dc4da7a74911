"""If peers leave, the engine ``population`` gives the round of the real peers on ``virtual``."""

import json

import msgspec
import numpy as np
import pytest
from hypothesis import Phase, example, given, settings
from hypothesis import strategies as st
from support import depth
from support.commands.printed_output import last_of_each, words_of

import p2p_labeldp
from p2p_labeldp import config, events, experiment
from p2p_labeldp.cli import main
from p2p_labeldp.engines import population_pools
from p2p_labeldp.errors import ConfigurationError
from p2p_labeldp.experiment import run_round
from p2p_labeldp.reports import losses

SMALL = ["data.peers=24", "clusters.size=8", "conditions.leaving=0.3"]


def play(engine, *, data, keys, seed):
    fixed = {"mechanism.flip_probability": 0.25, "policy.minimum_size": 2}  # a given flip needs no planning
    chosen = config.load(data, [f"{key}={value}" for key, value in (fixed | keys).items()])
    return run_round.play(experiment.prepare(chosen, engine=engine, seed=seed), run_round.NoProgress())


def described(played):
    return {
        "reports": list(zip(played.noisy.peers, played.noisy.labels.tolist(), strict=True)),
        "outcomes": list(played.outcomes.items()),
        "transcript": events.transcript(played.events),
        "left": sorted(event.peer for event in played.events if isinstance(event, events.Left)),
        "rosters": played.rosters,
        "conditions": msgspec.json.encode(played.conditions),  # with the order of the reasons
    }


def assert_equal_rounds(**round_):
    assert described(play("population", **round_)) == described(play("virtual", **round_))


def keys_of(*, peers, adversary, leaving, tolerated_loss, **clusters):
    return {
        "data.peers": peers,
        "exchange.adversary": adversary,
        "conditions.leaving": leaving,
        "mechanism.tolerated_loss": tolerated_loss,
        **{f"clusters.{name}": value for name, value in clusters.items()},
    }


ANY_ROUND = {
    "peers": st.integers(12, 24),
    "adversary": st.sampled_from(["curious", "malicious"]),
    "leaving": st.sampled_from([0.3, 0.1, 0.5, 0.7, 1e-9, 0.999]),
    "tolerated_loss": st.integers(0, 95).map(lambda hundredths: hundredths / 100),
}
OF_ONE_SIZE = st.builds(keys_of, **ANY_ROUND, size=st.integers(2, 12))
OF_ANY_SIZES = st.builds(keys_of, **ANY_ROUND, count=st.integers(1, 4), minimum_size=st.integers(2, 6))
NO_MAJORITY = keys_of(peers=24, adversary="malicious", leaving=0.5, tolerated_loss=0.7, size=6)
TOO_SMALL = keys_of(peers=24, adversary="curious", leaving=0.3, tolerated_loss=0.3, count=4, minimum_size=2)
TOO_SMALL["policy.minimum_size"] = 6


@settings(max_examples=depth.choose(usual=15, full=500), phases=[Phase.explicit, Phase.generate])
@given(
    data=st.sampled_from(["breast-cancer", "wine", "iris"]),
    keys=OF_ONE_SIZE | OF_ANY_SIZES,
    seed=st.integers(0, 2**32),
)
@example(data="wine", keys=NO_MAJORITY, seed=0)
@example(data="breast-cancer", keys=TOO_SMALL, seed=1)
def test_arrays_give_the_round_of_real_peers(data, keys, seed):
    assert_equal_rounds(data=data, keys=keys, seed=seed)


def test_nobody_leaves_a_cluster_that_is_too_small():
    played = play("population", data="breast-cancer", keys=TOO_SMALL, seed=1)
    too_small = sum(roster.size for roster in played.rosters if roster.size < 6)
    assert played.conditions.missing["cluster_too_small"] == too_small > 0
    assert "cluster_too_small" not in played.conditions.spent_without_report


@pytest.mark.medium
@pytest.mark.parametrize(
    ("name", "bug"),
    [
        ("_size_of_best_pool", lambda _roster, remaining: remaining),  # needs no majority
        ("_abstentions_in", lambda _roster, _size: (0, 3)),  # needs no minimum pool
    ],
)
def test_the_comparison_finds_a_planted_bug(monkeypatch, name, bug):
    monkeypatch.setattr(population_pools, name, bug)
    with pytest.raises(AssertionError):
        assert_equal_rounds(data="wine", keys=NO_MAJORITY, seed=0)


@pytest.mark.slow
@pytest.mark.parametrize(
    "more",
    [
        ["exchange.adversary=malicious"],
        ["clusters.size=24", "mechanism.tolerated_loss=0.5"],  # one cluster gives the shares of the classes in its pool
        ["conditions.leaving=0.9"],
    ],
)
def test_the_results_differ_only_in_what_needs_messages(more):
    chosen = config.load("breast-cancer", last_of_each([*SMALL, *more]))
    arrays, peers = (experiment.run(chosen, engine=one, seed=1, warn=False).result for one in ("population", "virtual"))
    of_messages = {
        name: getattr(peers, name) for name in ("messages", "seconds", "round_seconds", "end_seconds", "gossip")
    }
    assert msgspec.structs.replace(arrays, **of_messages, verdict=peers.verdict) == peers
    assert str(arrays.verdict) == str(peers.verdict)  # its remark on masked counts depends on the engine
    assert losses.of_bad_network(arrays) == losses.of_bad_network(peers) != []


@pytest.mark.slow
@pytest.mark.usefixtures("without_figure_files")
@pytest.mark.parametrize("seed", [["--seed", "1"], []])
def test_a_saved_run_can_be_verified_reported_and_repeated(tmp_path, capsys, seed):
    out = str(tmp_path / "run")
    keys = [word for setting in SMALL for word in ("--set", setting)]
    table = tmp_path / "people.csv"
    table.write_text("age,ill\n" + "".join(f"{20 + row % 50},{row % 3 % 2}\n" for row in range(60)))
    data = ["--csv", str(table), "--label", "ill"]
    assert main(["run", *data, "--engine", "population", *seed, *keys, "--out", out]) == 0
    assert "Labels spent without a report: " in words_of(capsys.readouterr().out)
    assert main(["verify", out]) == 0
    assert main(["report", out]) == 0
    capsys.readouterr()
    assert main(["run", out, "--json", "--set", "conditions.leaving=0.1"]) == 0
    repeated = json.loads(capsys.readouterr().out)
    assert (repeated["messages"], repeated["conditions"]["leaving"]) == (None, 0.1)


@pytest.mark.medium
@pytest.mark.filterwarnings("ignore::UserWarning")
def test_simulate_keeps_real_peers_unless_it_is_given_the_engine():
    X = np.random.default_rng(0).normal(size=(20, 2))
    arguments = {"X": X, "y": X[:, 0] > 0, "seed": 0, "cluster_size": 8, "conditions": {"leaving": 0.2}}
    by_default = p2p_labeldp.simulate(**arguments).result
    as_arrays = p2p_labeldp.simulate(**arguments, engine="population").result
    assert (by_default.messages > 0, as_arrays.messages) == (True, None)
    assert as_arrays.conditions == by_default.conditions


@pytest.mark.parametrize("setting", ["mechanism.kind=masked_counts", "exchange.kind=permute", "conditions.delay=0.1"])
def test_masked_counts_and_other_faults_need_real_peers(setting):
    with pytest.raises(ConfigurationError, match=r"conditions\.\w+: 0\.\d given, but it has no effect .*virtual"):
        experiment.prepare(config.load("iris", [*SMALL, setting]), engine="population", seed=0)
