"""Settings and fixtures for all tests."""

import asyncio
import gc
import os
import re

import numpy as np
import pytest
import tiny_images
from hypothesis import HealthCheck, settings

from p2p_labeldp.data import topology
from p2p_labeldp.data.clustering import Clustering
from p2p_labeldp.engines.interface import LocalRound
from p2p_labeldp.network import event_loop
from p2p_labeldp.protocol.manifest import Deadlines
from p2p_labeldp.protocol.round_parameters import RoundParameters

# The time of an example depends on the computer's load, so only the number of examples limits a test.
settings.register_profile("unhurried", deadline=None, suppress_health_check=[HealthCheck.too_slow])
settings.load_profile("unhurried")

gc.set_threshold(50_000)  # allocations between garbage collections; the default of 700 makes tests slower
# No test needs a public certificate authority. Loading them would cost each started process 80 ms.
os.environ["SSL_CERT_FILE"] = os.devnull

ON_BOTH_LOOPS = re.compile(r"(^|\.)network\.(http\.|test_host$)")


def pytest_asyncio_loop_factories(config, item):
    """Runs tests of sockets on both event loops: that of a process with one peer, and that of one with many."""
    loops_of_peers = {"one peer": asyncio.new_event_loop, "many peers": event_loop.busy}
    if ON_BOTH_LOOPS.search(item.module.__name__):
        return loops_of_peers
    return {"one peer": asyncio.new_event_loop}


FIRST = (
    "test_documents.py",
    "end_to_end/test_by_hand.py",
    "end_to_end/test_kills.py",
    "reports/dashboard/test_watched.py",
    "engines/processes/test_launcher.py",
    "sites/test_twenty.py",
    "end_to_end/test_known_problems.py",
    "end_to_end/test_hosts.py",
    "engines/processes/test_timekeeper.py",
    "cli/test_shard.py",
    "systems/test_stand_ins.py",
)
"""Files that compute for a minute, or wait for real deadlines. If one started last, a core would be idle at the end."""


def pytest_collection_modifyitems(items):
    """Moves ``FIRST`` to the front. The workers of ``make test`` take whole files in this order."""
    places = {f"tests/{name}": place for place, name in enumerate(FIRST)}
    items.sort(key=lambda item: places.get(item.nodeid.partition("::")[0], len(FIRST)))


@pytest.fixture(autouse=True, scope="module")
def _short_collections():
    """Keeps the objects of earlier files from the garbage collector. A pass over all of them would stop the peers that
    run in this process, on a busy computer for longer than a phase."""
    gc.collect()
    gc.freeze()


@pytest.fixture(autouse=True, scope="session")
def _state_of_the_session(tmp_path_factory):
    """Keeps fixtures that outlive a test, and the processes that they start, out of the user's state directory."""
    with pytest.MonkeyPatch.context() as patch:
        patch.setenv("XDG_STATE_HOME", str(tmp_path_factory.mktemp("state")))
        yield


@pytest.fixture
def own_state(monkeypatch, tmp_path_factory):
    """Gives a test a state directory that no other test has used, and returns its path. It does not exist yet."""
    base = tmp_path_factory.mktemp("state")
    monkeypatch.setenv("XDG_STATE_HOME", str(base))
    return base / "p2p-labeldp"


SIZES = (5, 12, 23, 40)  # unequal; the first is the minimum size of a cluster


def make_round(*, seed=0, sizes=SIZES, labels=None, topology_seed=None, degree=4, **terms):
    """Returns a local round of synthetic peers in random order, with clusters around (0, 0), (20, 0), ...

    With two classes, the label says whether the second feature is positive. With more classes, it is the quantile group
    of that feature. About one label in ten is changed to the next class.
    """
    rng = np.random.default_rng(len(sizes))
    centres = np.array([[20.0 * i, 0.0] for i in range(len(sizes))])
    features = np.repeat(centres, sizes, axis=0) + rng.normal(size=(sum(sizes), 2))
    rng.shuffle(features)
    noise = rng.random(len(features)) < 0.1
    clustering = Clustering(mean=[0.0, 0.0], scale=[1.0, 1.0], centroids=centres, cluster_of_centroid=range(len(sizes)))
    values = {
        "classes": ("no", "yes"),
        "clustering": clustering.to_payload(),
        "target_epsilon": None,
        "flip_probability": 0.1,
        "tolerated_loss": 0.05,
        "minimum_size": min(sizes),
        # Phases of 16 and 8 gossip periods: 300 rounds of 80 peers, each on another graph, lost no report.
        "deadlines": Deadlines(join=16.0, exchange=24.0, closing=32.0, report=40.0),
        "gossip_period": 1.0,
        "study": True,
    }
    if "target_epsilon" in terms:
        values["flip_probability"] = None
    graph = topology.neighbours("random_regular", len(features), degree=degree, seed=topology_seed or seed)
    return LocalRound(
        terms=RoundParameters(**{**values, **terms}),
        features=features,
        labels=_labels(features[:, 1], noise, len(terms.get("classes", "ab")))
        if labels is None
        else np.asarray(labels),
        neighbours=graph,
        seed=seed,
    )


def _labels(feature, noise, num_classes):
    if num_classes == 2:
        return ((feature > 0) ^ noise).astype(int)
    parts = np.searchsorted(np.quantile(feature, np.arange(1, num_classes) / num_classes), feature)
    return (parts + noise) % num_classes


@pytest.fixture(scope="session")
def round_of():
    """Returns ``make_round``."""
    return make_round


@pytest.fixture
def without_figure_files(monkeypatch):
    """Skips rendering, which takes a second, in tests that do not read the figure."""
    monkeypatch.setattr("p2p_labeldp.reports.plots.FORMATS", ())


@pytest.fixture
def tiny(monkeypatch, tmp_path):
    """A data directory with tiny sets in place of MNIST and CIFAR-10; MNIST's files are in it."""
    tiny_images.install(monkeypatch)
    monkeypatch.delenv("P2P_LABELDP_DATA", raising=False)
    directory = tmp_path / "data"
    tiny_images.write(directory)
    return directory
