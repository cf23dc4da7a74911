"""Saved rounds and runs. Each is run once, and tests change copies of it."""

import shutil

import pytest
from support.results.signed_runs import play, write

from p2p_labeldp import config, experiment
from p2p_labeldp.results.statement import Engine


@pytest.fixture(scope="session")
def kept(tmp_path_factory, round_of):
    """Scene, run and directory of a round with real keys, by engine."""
    found = {}
    for engine in (Engine.PROCESSES, Engine.DEPLOYMENT):
        scene, run = play(round_of, engine=engine)
        found[engine] = scene, run, write(run, tmp_path_factory.mktemp("kept") / engine.value)
    return found


@pytest.fixture(scope="session")
def another(tmp_path_factory, round_of):
    """Scene and directory of another round with the same learner and peers."""
    scene, run = play(round_of, engine=Engine.PROCESSES, nonce=b"another".ljust(16))
    return scene, write(run, tmp_path_factory.mktemp("kept") / "another")


@pytest.fixture(scope="session")
def unsigned(tmp_path_factory):
    """Runs of engines without keys, by name."""
    small = ["data.peers=30", "clusters.count=2", "clusters.minimum_size=8"]
    shorter = {"data": {"name": "breast-cancer"}}
    runs = {
        "virtual": ("virtual", 1, []),
        "population": ("population", 1, []),
        "permutation": ("population", 1, ["exchange.kind=permute"]),
        "cluster_rr": ("population", 1, ["mechanism.kind=cluster_rr"]),
        "uniform_rr": ("population", 1, ["mechanism.kind=uniform_rr"]),
        "given flip": ("virtual", 1, ["mechanism.flip_probability=0.2"]),
        "no privacy": ("population", 1, ["mechanism.flip_probability=0"]),
        "no reports": ("population", 1, ["policy.minimum_size=30"]),
        "without a seed": ("population", None, []),
        "three classes": ("virtual", 1, ["data.name=iris"]),
    }
    place = tmp_path_factory.mktemp("unsigned")
    for name, (engine, seed, more) in runs.items():
        done = experiment.run(config.from_mapping(shorter, small + more), engine=engine, seed=seed)
        write(done, place / name)
    return place


@pytest.fixture(params=[Engine.PROCESSES, Engine.DEPLOYMENT])
def one(request, kept, tmp_path):
    """Scene, run and a copy of the directory that the test can change."""
    scene, run, directory = kept[request.param]
    return scene, run, shutil.copytree(directory, tmp_path / "one")
