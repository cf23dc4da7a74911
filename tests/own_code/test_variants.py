"""A class with ``sample`` runs in every simulation, and gets no guarantee but its own claim."""

import json
import math
import re
import warnings
from pathlib import Path

import numpy as np
import pytest

from p2p_labeldp import ConfigurationError, account, audit, compare, measure, release_labels, simulate, sweep
from p2p_labeldp.cli import main
from p2p_labeldp.config import load
from p2p_labeldp.experiment import prepare
from p2p_labeldp.measuring.computing.settings import planned_flip

pytestmark = [pytest.mark.usefixtures("own_state", "own_directory", "without_figure_files"), pytest.mark.medium]

SOURCE = """
import numpy as np

class Neighbour:
    classes = 2
    def __init__(self, flip_probability):
        self.flip = flip_probability
    def sample(self, labels, rng):
        return np.roll(labels ^ (rng.random(labels.shape) < self.flip), 1, axis=1)

class Claims(Neighbour):
    epsilon, delta = 1.25, 0.001

class BySize(Neighbour):
    epsilon = 1.25
    def delta(self, size):
        return 1 / size**2

class Fixed:
    classes = 2
    flip_probability = 0.1
    def sample(self, labels, rng):
        return labels

class OneSize(Fixed):
    def sample(self, labels, rng):
        return labels[:, np.arange(1000)]

class Three(Fixed):
    classes = 3
"""
RUN = ["run", "--engine", "population", "--mechanism"]
RANDOM = np.random.default_rng(0)
X, Y = RANDOM.normal(size=(400, 2)), RANDOM.integers(2, size=400)


@pytest.fixture(autouse=True)
def _file(own_directory):
    Path("v.py").write_text(SOURCE)
    with warnings.catch_warnings(action="ignore"):
        yield


def said(capsys, *words, status=0):
    assert main(list(words)) == status
    return "".join(capsys.readouterr())


def test_each_cluster_is_one_round_with_the_flips_that_measure_audits():
    calls = []

    class Shifts:
        classes = 3

        def __init__(self, flip_probability):
            self.flip = flip_probability

        def sample(self, labels, rng):
            calls.append((labels.shape, self.flip))
            return (labels + 1) % 3

    done = simulate("iris", mechanism=Shifts, seed=0)
    true = prepare(load("iris"), engine="population", seed=0)
    assert done.noisy.labels.tolist() == ((true.split.train_labels + 1) % 3).tolist()
    assert calls == [((1, size), planned_flip(true.config, size, 3)) for size in true.sizes.tolist()]


def test_a_seed_repeats_the_reports_and_no_seed_does_not():
    first, again, other, *private = (
        simulate(X, Y, mechanism="v.py:Neighbour", flip=0.3, seed=seed).noisy.labels.tolist()
        for seed in (1, 1, 2, None, None)
    )
    assert first == again != other
    assert private[0] != private[1]  # equal with a probability of 0.58^320


@pytest.mark.parametrize(
    ("name", "words"), [("Claims", "claimed by Claims, not proved"), ("Fixed", "neither stated by Fixed nor proved")]
)
def test_a_saved_run_has_only_the_claim_and_repeats(capsys, name, words):
    assert words in said(capsys, *RUN, f"v.py:{name}", "--out", "a", "--verbose")
    clusters = json.loads(Path("a/result.json").read_text())["clusters"]
    assert {cluster.get("flip_probability") for cluster in clusters} == {None}
    assert not Path("a/guarantee.json").exists()
    said(capsys, "report", "a")
    [page] = Path().rglob("*.html")
    assert words in page.read_text(encoding="utf-8")
    assert "is at most" not in page.read_text(encoding="utf-8").partition("At a delta of")[2]
    said(capsys, "run", "a", "--mechanism", f"v.py:{name}", "--out", "b")
    assert Path("a/noisy.csv").read_bytes() == Path("b/noisy.csv").read_bytes()


def test_without_a_claim_the_held_out_labels_keep_their_epsilon():
    with pytest.warns(UserWarning, match="nothing proves"):
        done = simulate(X, Y, mechanism="v.py:Neighbour", epsilon=2)
    assert (done.epsilon, done.accountant, done.result.accuracy.epsilon) == (math.inf, None, 2)


def test_no_accountant_drops_a_claimed_delta():
    done = simulate(X, Y, mechanism="v.py:Claims", seed=0)
    assert (done.epsilon, done.delta, done.accountant) == (1.25, 0.001, None)


@pytest.mark.slow
def test_the_series_take_the_class():
    accuracy = simulate("breast-cancer", mechanism="v.py:Neighbour", flip=0.4, seed=0).result.accuracy.private
    swept = sweep("breast-cancer", vary={"flip": [0.4, 0.1]}, mechanism="v.py:Neighbour", trials=1, jobs=2, out="out")
    assert swept.rows[0]["accuracy"] == accuracy != swept.rows[1]["accuracy"]
    assert {(row["epsilon"], row["epsilon_proved"]) for row in swept.rows} == {(math.inf, False)}
    assert not swept.advice
    [row] = [row for row in compare("breast-cancer", mechanism="v.py:Fixed", trials=2, seed=0).rows if row.key == "own"]
    assert (row.epsilon, row.against) == (math.inf, "nobody")


@pytest.mark.slow
def test_a_sweep_sets_the_class_beside_resampling(capsys):
    both = sweep("breast-cancer", vary={"mechanism": ["resampling", "own"]}, mechanism="v.py:Neighbour", trials=1)
    alone = [simulate("breast-cancer", mechanism=one, seed=0) for one in ("resampling", "v.py:Neighbour")]
    assert [row["accuracy"] for row in both.rows] == [done.result.accuracy.private for done in alone]
    assert [row["epsilon_proved"] for row in both.rows] == [True, False]
    text = said(capsys, "sweep", "--vary=mechanism=resampling,own", "--mechanism=v.py:Neighbour", "--trials=1")
    assert "Where a guarantee is stated: against the learner alone, epsilon is up to 1" in text
    assert "--engine virtual" not in text


@pytest.mark.slow
def test_measure_has_the_scores_of_simulate_and_the_epsilon_of_resampling():
    found = measure(sizes=[16], flip=0.1, trials=500, mechanism="v.py:Neighbour")
    done = simulate("breast-cancer", cluster_size=16, flip=0.1, mechanism="v.py:Neighbour", seed=0)
    assert found.rows[0].accuracy_runs[0] == done.result.accuracy.private
    assert round(account(cluster_size=16, flip=0.1).epsilon, 2) == 0.84
    assert re.search(r"resampling +exact .*\n.* 0\.842 ", repr(found))


@pytest.mark.medium
def test_an_audit_gives_its_flips_to_a_class_that_keeps_them_under_another_name():
    bounds = [audit(cluster_size=4, flip=flip, trials=2000, mechanism="v.py:Neighbour") for flip in (0.05, 0.5)]
    assert bounds[0].epsilon_lower > 1 > bounds[1].epsilon_lower  # the true ones are 2.9 and 0


@pytest.mark.medium
def test_a_claim_can_depend_on_the_size():
    found = audit(cluster_size=8, flip=0.05, trials=2000, mechanism="v.py:BySize")
    assert (found.verdict, found.epsilon, found.delta) == ("fail", 1.25, 1 / 64)  # its true epsilon is 2.9
    clusters = simulate(X, Y, mechanism="v.py:BySize", seed=0).result.clusters
    assert [one.delta * one.size**2 for one in clusters] == pytest.approx([1] * len(clusters), rel=0.01)


@pytest.mark.medium
def test_a_repeat_asks_for_the_class_and_notices_other_code(capsys):
    said(capsys, "run", "--mechanism", "v.py:Neighbour", "--out", "a")  # it takes the only engine that can run it
    assert "the mechanism is Neighbour" in said(capsys, "run", "a", status=2)
    assert "this is other code" not in said(capsys, "run", "a", "--mechanism", "v.py:Neighbour")
    Path("v.py").write_text(SOURCE.replace("1, axis=1", "2, axis=1"))
    assert "this is other code" in said(capsys, "run", "a", "--mechanism", "v.py:Neighbour")


def test_an_epsilon_that_the_class_cannot_follow_gets_a_warning(capsys):
    warning = "has no effect on the reports of Fixed"
    assert warning in said(capsys, *RUN, "v.py:Fixed", "--epsilon", "2")
    with pytest.warns(UserWarning, match=warning):
        sweep("breast-cancer", vary={"epsilon": [2]}, mechanism="v.py:Fixed", trials=1)


@pytest.mark.parametrize(
    ("words", "line"),
    [
        ("v.py:OneSize", "members, and sample must work for every size"),
        ("v.py:Three", "v.py:Three has 3 classes, but the data have 2"),
        ("v.py:Fixed --flip 0.2", "--flip: 0.2 given, but Fixed takes none"),
    ],
)
def test_a_class_that_does_not_suit_gets_one_line(capsys, words, line):
    assert line in said(capsys, *RUN, *words.split(), status=2).splitlines()[-1]


def test_only_a_class_with_release_releases_labels():
    with pytest.raises(ConfigurationError, match="sample is only for simulations"):
        release_labels(X, Y, mechanism="v.py:Fixed")
