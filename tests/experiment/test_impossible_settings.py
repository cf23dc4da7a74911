"""Impossible settings are refused before a round starts."""

import pytest
from support.results.small_experiment import run_small, small

from p2p_labeldp import config, experiment
from p2p_labeldp.engines import virtual
from p2p_labeldp.engines.processes import launcher
from p2p_labeldp.errors import ConfigurationError
from p2p_labeldp.experiment import prepare, run


@pytest.mark.medium
@pytest.mark.parametrize("engine", experiment.ENGINES)
@pytest.mark.parametrize(
    ("overrides", "line"),
    [
        (["data.name=nosuch"], "data.name: 'nosuch' given"),
        (
            ["data.peers=5000"],
            "data.peers: 5000 given; it must be from 2 to 455, the number of training rows of breast-cancer",
        ),
        (["clusters.count=61"], "clusters.count: 61 given; it must be from 1 to 60"),
        (["clusters.minimum_size=61"], "data.peers: 60 is too few for clusters of at least 61; use 61 peers"),
        (["topology.kind=file", "topology.path=/nonexistent"], "topology.path: '/nonexistent' can't be read"),
        (["data.peers=56", "clusters.count=2", "topology.degree=1"], "topology.degree: 1 given for 56 peers"),
    ],
)
def test_an_impossible_experiment_is_refused_before_anything_starts(monkeypatch, engine, overrides, line):
    monkeypatch.setattr(launcher, "play", lambda *_, **__: pytest.fail("processes were started"))
    monkeypatch.setattr(virtual, "play", lambda _run: pytest.fail("a round was played"))
    with pytest.raises(ConfigurationError) as caught:
        run(small(*overrides), engine=engine, seed=0, warn=False)
    assert str(caught.value).startswith(line)


@pytest.mark.parametrize("overrides", [["policy.epsilon=1"], ["policy.colluders=2", "policy.colluder_epsilon=1"]])
def test_limits_of_peers_are_refused_on_an_engine_without_peers(overrides):
    with pytest.raises(ConfigurationError, match="no effect on the population engine"):
        run_small(*overrides, engine="population", seed=0)


@pytest.mark.parametrize("engine", ["processes", "virtual"])
def test_a_permutation_is_refused_on_engines_with_peers(monkeypatch, engine):
    monkeypatch.setattr(launcher, "play", lambda *_, **__: pytest.fail("processes were started"))
    with pytest.raises(ConfigurationError) as caught:
        run(small("exchange.kind=permute"), engine=engine, seed=0)
    assert str(caught.value) == (
        "exchange.kind: 'permute' given; peers can only 'resample'; a trusted shuffler needs the population engine"
    )


def test_a_graph_in_two_parts_is_refused(tmp_path):
    path = tmp_path / "edges"
    edges = [(i, i + 1) for i in range(59) if i != 29]
    path.write_text("\n".join(f"{a} {b}" for a, b in edges))
    overrides = ["topology.kind=file", f"topology.path={path}"]
    for engine in experiment.ENGINES:
        with pytest.raises(ConfigurationError, match=r"^topology\.path: the graph of .* is not connected: peer 30 "):
            prepare(small(*overrides), engine=engine, seed=0)
    path.write_text("\n".join(f"{a} {b}" for a, b in [*edges, (29, 30)]))
    assert prepare(small(*overrides), engine="population", seed=0).study.neighbours[29] == [28, 30]


@pytest.mark.parametrize(("engine", "seed"), [("process", 0), ("", 0), ("virtual", -1), ("virtual", 2**64)])
def test_an_unknown_engine_or_seed_is_refused(engine, seed):
    with pytest.raises(ConfigurationError):
        prepare(small(), engine=engine, seed=seed)


def test_a_cluster_larger_than_a_peers_tables_is_refused_by_real_peers_only(monkeypatch):
    monkeypatch.setattr("p2p_labeldp.experiment.config_checks.MAX_CLUSTER_SIZE", 20)
    for engine in ("processes", "virtual"):
        with pytest.raises(ConfigurationError, match=r"^clusters.count: 6 gives a cluster of \d\d peers"):
            prepare(small(), engine=engine, seed=0)
    prepare(small(), engine="population", seed=0)


def test_a_flip_probability_too_large_for_the_number_of_classes_is_refused():
    experiment.prepare(config.load("iris", ["mechanism.flip_probability=0.6"]), engine="population", seed=0)
    with pytest.raises(
        ConfigurationError, match=r"mechanism\.flip_probability: 0\.7 given; with 3 classes it must be 0 to 0\.666667"
    ):
        experiment.prepare(config.load("iris", ["mechanism.flip_probability=0.7"]), engine="population", seed=0)
