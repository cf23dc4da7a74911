"""A configuration and a seed give one result on every engine. Impossible settings are refused before the start."""

import collections
import contextlib
import functools
import math

import msgspec
import numpy as np
import pytest
from support import depth

import p2p_labeldp
from p2p_labeldp import config, events, experiment
from p2p_labeldp.accounting import shuffle
from p2p_labeldp.accounting.planning import holding_minimum, plan_roster, roster_epsilon
from p2p_labeldp.data import kmeans_clusters
from p2p_labeldp.engines import virtual
from p2p_labeldp.engines.processes import launcher
from p2p_labeldp.errors import ConfigurationError
from p2p_labeldp.events import Accepted, Asked, Ended, Joined, Outcome, Reason, transcript
from p2p_labeldp.experiment import prepare, run
from p2p_labeldp.mechanisms.randomized_response import local_epsilon
from p2p_labeldp.runtime.processes import supervisor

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


@pytest.mark.slow
def test_the_engines_agree_on_transcript_reports_and_accuracy_for_ten_seeds():
    shapes, transcripts = [], set()
    seeds = depth.choose(usual=(2, 3, 4), full=range(10))  # the next test shares the runs of 3 and 4
    for seed in seeds:
        arrays, peers = (
            run_small("output.reports=true", engine=engine, seed=seed) for engine in ("population", "virtual")
        )
        assert transcript(arrays.facts) == transcript(peers.facts)
        assert timeless(arrays.result) == timeless(peers.result)
        assert (arrays.noisy.features == peers.noisy.features).all()
        assert (arrays.noisy.labels == peers.noisy.labels).all()
        assert arrays.result.outcomes == {"reported": 60}
        shapes.append([cluster.size for cluster in arrays.result.clusters])
        transcripts.add(tuple(transcript(arrays.facts)))
    assert len(transcripts) == len(seeds)
    assert all(max(sizes) > min(sizes) for sizes in shapes)
    assert any(min(sizes) == 8 for sizes in shapes)  # one at the minimum


@pytest.mark.slow
@pytest.mark.parametrize("engine", ["population", "virtual"])
def test_one_seed_gives_one_result_and_another_seed_another(engine):
    first, other = (run_small("output.reports=true", engine=engine, seed=seed) for seed in (3, 4))
    again = run(small("output.reports=true"), engine=engine, seed=3)
    assert timeless(first.result) == timeless(again.result)
    assert list(first.facts) == list(again.facts)
    assert first.result.reports != other.result.reports


@pytest.mark.slow
def test_the_result_has_the_guarantee_of_each_cluster_on_both_engines():
    arrays, peers = (run_small("mechanism.target_epsilon=2", engine=one, seed=1) for one in ("population", "virtual"))
    assert arrays.result.clusters == peers.result.clusters
    sizes = prepare(small(), engine="population", seed=1).sizes.tolist()
    assert [(cluster.id, cluster.size) for cluster in arrays.result.clusters] == list(enumerate(sizes))
    for cluster in arrays.result.clusters:
        plan = plan_roster(cluster.size, 2.0, 0.05, pool=True)
        assert cluster.flip_probability == plan.flip_probability
        assert cluster.delta == 1 / cluster.size**2
        found = roster_epsilon(cluster.size, plan.holding_minimum, plan.flip_probability, plan.delta, pool=True)
        assert cluster.epsilon == 2.0  # the target; the exact epsilon differs only by the rounding of the flip
        assert found <= 2.0 < 1.0001 * found
        assert cluster.local_epsilon == pytest.approx(
            math.log((1 - cluster.flip_probability) / cluster.flip_probability)
        )


@pytest.mark.slow
def test_no_epsilon_is_above_its_target():
    c = config.from_mapping(
        {"data": {"name": "synthetic", "peers": 1400}, "clusters": {"count": 90, "minimum_size": 2}}
    )
    result = run(c, engine="population", seed=0).result
    flips = {cluster.size: cluster.flip_probability for cluster in result.clusters}
    searched = (roster_epsilon(s, holding_minimum(s, 0.05), flip, 1 / s**2, pool=True) for s, flip in flips.items())
    assert any(epsilon > 1 for epsilon in searched)  # where the search ends beyond it
    assert all(0.99 < cluster.epsilon <= 1 for cluster in result.clusters)


@pytest.mark.slow
def test_a_given_flip_is_used_in_every_cluster_and_its_epsilon_worked_out_for_the_tolerated_loss():
    done = run_small("mechanism.flip_probability=0.2", "mechanism.tolerated_loss=0.3", engine="population", seed=0)
    assert {cluster.flip_probability for cluster in done.result.clusters} == {0.2}
    for cluster in done.result.clusters:
        minimum = holding_minimum(cluster.size, 0.3)
        assert cluster.epsilon == roster_epsilon(cluster.size, minimum, 0.2, cluster.delta, pool=True)


@pytest.mark.medium
def test_without_flips_every_epsilon_is_infinite():
    done = run_small("mechanism.flip_probability=0", engine="population", seed=0)
    assert all(cluster.epsilon == cluster.local_epsilon == math.inf for cluster in done.result.clusters)


@pytest.mark.medium
def test_a_cluster_below_the_peers_minimum_abstains_on_every_engine():
    arrays, peers = (run_small("policy.minimum_size=12", engine=engine, seed=0) for engine in ("population", "virtual"))
    sizes = [cluster.size for cluster in arrays.result.clusters]
    abstaining = sum(size for size in sizes if size < 12)
    assert 0 < abstaining < 60
    assert arrays.result.outcomes == peers.result.outcomes == {"reported": 60 - abstaining, "abstained": abstaining}
    assert transcript(arrays.facts) == transcript(peers.facts)
    assert timeless(arrays.result) == timeless(peers.result)
    reasons = collections.Counter(event.reason for event in arrays.facts if isinstance(event, Ended))
    assert reasons == {None: 60 - abstaining, Reason.CLUSTER_TOO_SMALL: abstaining}
    assert len(arrays.noisy.labels) == 60 - abstaining


@pytest.mark.medium
@pytest.mark.parametrize("engine", ["population", "virtual"])
def test_without_a_report_there_is_no_model(engine):
    done = run_small("policy.minimum_size=60", engine=engine, seed=0)
    assert done.result.outcomes == {"abstained": 60}
    assert done.result.accuracy.private is None
    assert done.result.accuracy.non_private > done.result.accuracy.majority > 0.5
    assert done.noisy.features.shape == (0, 30)


# --- a trusted shuffler ---------------------------------------------------------------------------------------------


def test_a_permutation_with_a_given_flip_carries_the_shuffles_epsilon():
    flip = ("mechanism.flip_probability=0.1",)
    done = run_small("exchange.kind=permute", *flip, engine="population", seed=0).result
    for cluster in done.clusters:
        found = shuffle.epsilon(cluster_size=cluster.size, flip_probability=0.1, delta=1 / cluster.size**2)
        assert (cluster.flip_probability, cluster.delta) == (0.1, 1 / cluster.size**2)
        assert cluster.epsilon == found
        assert cluster.epsilon <= cluster.local_epsilon
    assert done.views[0].epsilon == max(cluster.epsilon for cluster in done.clusters)
    assert done.views[0].method.startswith("exact: permutation")


@pytest.mark.medium
def test_a_permutation_is_planned_by_the_shuffles_own_epsilon():
    c = small("mechanism.target_epsilon=0.8", "exchange.kind=permute")
    done = run(c, engine="population", seed=0).result
    for cluster in done.clusters:
        held = shuffle.epsilon(
            cluster_size=cluster.size, flip_probability=cluster.flip_probability, delta=cluster.delta
        )
        missed = shuffle.epsilon(
            cluster_size=cluster.size, flip_probability=cluster.flip_probability * 0.999, delta=cluster.delta
        )
        assert held == cluster.epsilon <= 0.8 < missed
    resampled = run_small("mechanism.target_epsilon=0.8", "mechanism.tolerated_loss=0", engine="population", seed=0)
    for permuted, other in zip(done.clusters, resampled.result.clusters, strict=True):
        assert permuted.flip_probability > other.flip_probability  # a shuffle needs more flips


def test_each_member_is_selected_once_in_a_permutation_but_not_in_resampling():
    for kind, once in (("permute", True), ("resample", False)):
        recorded = run_small(f"exchange.kind={kind}", engine="population", seed=0).facts
        served = [event.mate for event in recorded if isinstance(event, Asked)]
        assert len(served) == 60
        assert (sorted(served) == list(range(60))) is once


# -- adversaries ------------------------------------------------------------------------------------------------------


@pytest.mark.medium
@pytest.mark.parametrize("engine", ["population", "virtual"])
def test_every_result_has_each_adversarys_guarantee_for_the_worst_cluster(engine):
    done = run_small("output.reports=true", engine=engine, seed=0).result
    alone, one, everyone, members = done.views
    assert [view.view for view in done.views] == ["learner", "learner+1", "learner+all", "mates"]
    assert alone.epsilon == max(cluster.epsilon for cluster in done.clusters)
    assert alone.delta == max(cluster.delta for cluster in done.clusters)
    assert everyone.epsilon == max(cluster.local_epsilon for cluster in done.clusters)
    assert (everyone.delta, members.epsilon, members.delta) == (0, 0, 0)
    assert one.delta > max(1 / cluster.size * (1 - cluster.flip_probability) for cluster in done.clusters)
    assert 0 < one.epsilon < everyone.epsilon
    assert alone.method.startswith("exact: resampling")
    assert alone.method.endswith(f"worst of {len(done.clusters)} disjoint clusters")


def test_reports_are_listed_only_when_asked_for():
    assert run_small(engine="population", seed=0).result.reports is None
    done = run_small("output.reports=true", engine="population", seed=0)
    accepted = [(event.peer, event.cluster, event.label) for event in done.facts if isinstance(event, Accepted)]
    assert [(report.peer, report.cluster, report.label) for report in done.result.reports] == accepted
    assert len(accepted) == 60


def test_only_features_are_clustered(monkeypatch):
    seen = []
    clustered = kmeans_clusters.clustered
    monkeypatch.setattr(
        kmeans_clusters,
        "clustered",
        lambda features, **rest: seen.append((features, rest)) or clustered(features, **rest),
    )
    prepared = prepare(small(), engine="population", seed=0)
    [(features, rest)] = seen
    assert features is prepared.split.train_features
    assert rest == {"count": 6, "minimum_size": 8, "seed": 0, "rescale": True}


def test_messages_are_counted_where_there_are_any():
    assert run_small(engine="population", seed=0).result.messages is None
    played = run_small("output.reports=true", engine="virtual", seed=0).result
    assert played.messages > 60
    assert played.bytes is None


def test_seconds_have_the_phases_and_a_total():
    assert list(run_small(engine="population", seed=0).result.seconds) == [
        "prepare",
        "round",
        "learn",
        "account",
        "total",
    ]


@pytest.mark.medium
def test_given_deadlines_are_the_lengths_of_the_phases_in_the_manifest():
    given = [f"exchange.deadlines.{name}={value}" for name, value in (("join", 30), ("exchange", 7), ("report", 9.5))]
    run = run_small(*given, "network.gossip_period=2", engine="virtual", seed=0)
    [opened] = [event for event in run.facts if isinstance(event, events.Opened)]
    assert opened.deadlines == (30, 37, 41, 50.5)


def test_versions_name_the_package_and_its_libraries():
    versions = run_small(engine="population", seed=0).result.versions
    assert versions["p2p_labeldp"] == p2p_labeldp.__version__
    assert versions["numpy"] == np.__version__
    assert {"python", "scikit_learn", "scipy"} <= set(versions)


# -- the virtual engine in place of processes -------------------------------------------------------------------------


class Watched(experiment.NoProgress):
    def __init__(self):
        self.told = []

    def playing(self, *, peers, clusters, engine, pace):
        self.told.append((peers, clusters, engine))

    def happened(self, event):
        self.told.append(event)

    def learning(self):
        self.told.append("learning")


@pytest.fixture
def without_processes(monkeypatch):
    """Keeps a run from starting the processes that the launcher would use."""
    monkeypatch.setattr(supervisor, "started_early", lambda *_: contextlib.nullcontext())


def played_in_memory(drop=()):
    def play(local, *, on_fact):
        played = virtual.play(local)
        for event in played.facts:
            on_fact(event)
        kept = [event for event in played.facts if not (isinstance(event, Ended) and event.peer in drop)]
        return virtual.EngineResult(facts=kept, collected=played.collected, messages=played.messages, bytes=12345)

    return play


@pytest.mark.medium
@pytest.mark.usefixtures("without_processes")
def test_the_launchers_events_are_passed_on_as_they_arrive(monkeypatch):
    monkeypatch.setattr(launcher, "play", played_in_memory())
    watched = Watched()
    done = run(small("network.peers_per_process=7"), engine="processes", seed=2, progress=watched)
    assert watched.told[0] == (60, len(done.result.clusters), "processes")
    assert watched.told[1:-1] == done.facts
    assert watched.told[-1] == "learning"
    assert sum(isinstance(event, Joined) for event in watched.told) == 60
    assert done.result.bytes == 12345
    assert transcript(done.facts) == transcript(run(small(), engine="population", seed=2).facts)


@pytest.mark.medium
@pytest.mark.usefixtures("without_processes")
def test_a_peer_without_an_outcome_has_failed(monkeypatch):
    monkeypatch.setattr(launcher, "play", played_in_memory(drop={4, 7}))
    assert run(small(), engine="processes", seed=2).result.outcomes == {"reported": 58, "failed": 2}


def test_an_interrupt_passes_through(monkeypatch):
    def play(study, *, on_fact):
        raise KeyboardInterrupt

    monkeypatch.setattr(launcher, "play", play)
    with pytest.raises(KeyboardInterrupt):
        run(small(), engine="processes", seed=0)


# -- impossible settings ----------------------------------------------------------------------------------------------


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


@pytest.mark.slow
def test_peers_keep_the_limits_of_the_configuration():
    """At epsilon 1 these clusters have a local epsilon near 2.5. A limit of 1 stops all peers, a limit of 5 none."""
    for limit, outcome in ((1, "refused"), (5, "reported")):
        played = run_small(f"policy.local_epsilon={limit}", engine="virtual", seed=0).result
        assert played.outcomes == {outcome: played.peers}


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


def test_every_peer_of_the_population_engine_asks_once_or_abstains():
    recorded = list(run_small("policy.minimum_size=12", engine="population", seed=0).facts)
    asked = {event.peer for event in recorded if isinstance(event, Asked)}
    abstained = {event.peer for event in recorded if isinstance(event, Ended) and event.outcome is Outcome.ABSTAINED}
    assert asked | abstained == set(range(60))
    assert not asked & abstained


def test_the_packages_names_are_those_of_its_modules():
    assert p2p_labeldp.run is run
    assert p2p_labeldp.load is config.load
    for name in p2p_labeldp.__all__:
        assert getattr(p2p_labeldp, name) is not None
        assert name in dir(p2p_labeldp)
    with pytest.raises(AttributeError, match="no attribute 'nosuch'"):
        _ = p2p_labeldp.nosuch


@pytest.mark.slow
@pytest.mark.parametrize(("name", "classes"), [("iris", 3), ("digits-10", 10)])
def test_more_than_two_classes_give_the_same_result_on_state_machines_and_arrays(name, classes):
    chosen = config.load(name, ["data.peers=90", "clusters.count=3", "output.reports=true"])
    arrays, machines = (experiment.run(chosen, engine=engine, seed=4) for engine in ("population", "virtual"))
    assert transcript(arrays.facts) == transcript(machines.facts)
    assert arrays.result.reports == machines.result.reports
    for key in ("accuracy", "clusters", "views", "outcomes"):
        assert getattr(arrays.result, key) == getattr(machines.result, key)
    for cluster in arrays.result.clusters:
        plan = plan_roster(cluster.size, 1.0, 0.05, num_classes=classes, pool=True)
        assert cluster.flip_probability == plan.flip_probability
        assert 0.99 < cluster.epsilon <= 1 < cluster.local_epsilon
        assert cluster.local_epsilon == local_epsilon(plan.flip_probability, classes)
    assert arrays.result.views[0].method.startswith(f"certified bound: resampling, {classes} classes, ")


def test_a_flip_probability_too_large_for_the_number_of_classes_is_refused():
    experiment.prepare(config.load("iris", ["mechanism.flip_probability=0.6"]), engine="population", seed=0)
    with pytest.raises(
        ConfigurationError, match=r"mechanism\.flip_probability: 0\.7 given; with 3 classes it must be 0 to 0\.666667"
    ):
        experiment.prepare(config.load("iris", ["mechanism.flip_probability=0.7"]), engine="population", seed=0)


@pytest.mark.medium
def test_a_run_without_a_seed_keeps_the_total_of_its_traffic_and_no_refused_call(monkeypatch):
    play = virtual.play
    more = [events.Traffic(peer=i, messages=i, bytes=100 * i) for i in (1, 2)]
    more.append(events.Rejected(peer=1, about=f"{events.CALL}: too_late"))

    def with_more(study, **options):
        played = play(study, **options)
        played.facts.extend(more)
        return played

    monkeypatch.setattr(virtual, "play", with_more)
    kept = run_small.__wrapped__(engine="virtual", seed=None).facts
    found = [event for event in kept if isinstance(event, events.Traffic | events.Rejected)]
    assert found == [events.Traffic(peer="learner", messages=3, bytes=300)]
