"""Saved rounds and runs. Each is run once, when a test first needs it, and tests change copies of it."""

from functools import cache

import pytest
from support.commands.printed_output import last_of_each
from support.results.signed_runs import run_signed_round

from p2p_labeldp import config, experiment
from p2p_labeldp.results.run_directory import claimed
from p2p_labeldp.results.statement import Engine

SMALL = ["data.peers=30", "clusters.count=2", "clusters.minimum_size=8"]
UNSIGNED_RUNS = {  # name -> engine, seed and further settings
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
    "masked counts": ("virtual", 1, ["mechanism.kind=masked_counts", "data.peers=12", "clusters.minimum_size=3"]),
}


@pytest.fixture(scope="session")
def shared_round(tmp_path_factory):
    """Returns the ``SavedRound`` of an engine and a rule. Tests share its files, and must not change them."""

    @cache
    def run_once(engine, adversary):
        return run_signed_round(tmp_path_factory.mktemp("signed"), engine=engine, adversary=adversary)

    return run_once


@pytest.fixture(scope="session")
def local_round(shared_round):
    return shared_round(Engine.PROCESSES, "malicious")


@pytest.fixture(scope="session")
def deployed_round(shared_round):
    return shared_round(Engine.DEPLOYMENT, "malicious")


@pytest.fixture(scope="session")
def other_round(tmp_path_factory):
    """Another round with the learner and the peers of ``local_round``."""
    return run_signed_round(tmp_path_factory.mktemp("other"), nonce=b"another".ljust(16))


@pytest.fixture(
    params=[
        pytest.param((Engine.PROCESSES, "malicious"), id="processes"),
        pytest.param((Engine.DEPLOYMENT, "malicious"), id="deployment"),
        pytest.param((Engine.PROCESSES, None), id="processes of 0.2.0", marks=pytest.mark.slow),
        pytest.param((Engine.DEPLOYMENT, None), id="deployment of 0.2.0", marks=pytest.mark.slow),
    ]
)
def saved(request, shared_round, tmp_path):
    """Each kind of signed round in turn, as a ``SavedRound`` whose files the test can change."""
    engine, adversary = request.param
    return shared_round(engine, adversary).copy_to(tmp_path / "round")


@pytest.fixture(scope="session")
def unsigned_run(tmp_path_factory):
    """Returns the shared directory of a run of ``UNSIGNED_RUNS``, by name. These engines have no keys."""

    @cache
    def run_once(name):
        engine, seed, settings = UNSIGNED_RUNS[name]
        configuration = config.from_mapping({"data": {"name": "breast-cancer"}}, last_of_each(SMALL + settings))
        run = experiment.run(configuration, engine=engine, seed=seed)
        with claimed(tmp_path_factory.mktemp("unsigned")) as directory:
            experiment.save_run(run, directory)
        return directory.path

    return run_once


@pytest.fixture(params=UNSIGNED_RUNS)
def unsigned_directory(request, unsigned_run):
    """The shared directory of each unsigned run in turn."""
    return unsigned_run(request.param)
