"""Every mechanism of the table works at every entry point, and so do a new file in ``mechanisms/`` and a user's class.

All seeds are fixed. With another seed, each audit of a correct mechanism would fail with probability 0.01 at most.
"""

import json
import math
import pickle
import sys

import numpy as np
import pytest
from support.commands.printed_output import replacing, words_of

from p2p_labeldp import (
    Accountant,
    LabelDPClassifier,
    audit,
    compare,
    config,
    experiment,
    measure,
    mechanisms,
    release_labels,
    simulate,
)
from p2p_labeldp.cli import main
from p2p_labeldp.errors import BudgetExhausted, ConfigurationError
from p2p_labeldp.measuring.computing import one_size
from p2p_labeldp.measuring.computing.settings import MeasureSettings
from p2p_labeldp.mechanisms import kinds
from p2p_labeldp.mechanisms.cluster_rr import ClusterRR
from p2p_labeldp.mechanisms.masked_counts import MaskedCounts
from p2p_labeldp.mechanisms.uniform_rr import UniformRR
from p2p_labeldp.own_code import own_mechanism
from p2p_labeldp.reports.explanations import adversary

pytestmark = [
    pytest.mark.filterwarnings("ignore::p2p_labeldp.errors.PrivacyWarning"),
    pytest.mark.usefixtures("without_figure_files"),
]

NEW_FILE = """
from p2p_labeldp.mechanisms.kinds import Kind
from p2p_labeldp.mechanisms.uniform_rr import UniformRR

KIND = Kind(key="new", name="New", trusted="nobody", against="everybody", create=lambda **k: UniformRR.calibrated(**k))
"""
MINE = """
import math
import numpy as np
from p2p_labeldp.mechanisms.interface import Released

class Mine:
    needs_curator, spends = False, 1

    def __init__(self, *, num_classes, epsilon):
        self.num_classes, self.epsilon = num_classes, epsilon

    def release(self, labels, clusters, *, count, rng):
        redraw = self.num_classes / (self.num_classes - 1 + math.exp(self.spends * self.epsilon))
        return np.array([rng.randrange(self.num_classes) if rng.random() < redraw else one for one in labels])

class Spends(Mine):
    spends = 3

class OutOfRange(Mine):
    def release(self, labels, clusters, *, count, rng):
        return labels + self.num_classes

class Short(Mine):
    def release(self, labels, clusters, *, count, rng):
        return labels[1:]

class Raises(Mine):
    def release(self, labels, clusters, *, count, rng):
        return {}["label"]

class NoEpsilon:
    release = Mine.release

class WithDelta(Mine):
    delta = 0.1

class Idle:
    classes = 2

class Meddles(Mine):
    def release(self, labels, clusters, *, count, rng):
        noisy = super().release(labels, clusters, count=count, rng=rng)
        shares = np.eye(self.num_classes)[labels[:count]]
        labels[:], clusters[:] = 0, 0
        return Released(labels=noisy, distributions=shares, correction=0.5, counts=shares.astype(int))
"""
CLAIM = kinds.CLAIMED.format("Mine")
UNPROVED = kinds.CLAIMED.rpartition(", ")[2]  # the words that every claim has
KEYS = [*kinds.table(), "new"]
SMALL = ["--set", "data.peers=60", "--set", "clusters.count=2", "--quiet"]
RUN = ["run", "--engine", "population", *SMALL]
AUDIT = ["audit", "--cluster-size", "4", "--trials", "100", "--steps", "0", "--json"]
MEASURE = [
    "measure",
    "--sizes",
    "8",
    "--trials",
    "100",
    "--steps",
    "0",
    "--out",
    "rows",
    "--json",
    *SMALL[:2],
    "--quiet",
]
_rng = np.random.default_rng(0)
Y = _rng.integers(0, 2, 80)
X = _rng.normal(size=(80, 3)) + Y[:, None]


@pytest.fixture
def add_file(tmp_path, monkeypatch):
    """Returns a function that adds a file to the package ``mechanisms``, until the test ends."""
    monkeypatch.setattr(mechanisms, "__path__", [*mechanisms.__path__, str(tmp_path)])

    def add(text):
        (tmp_path / "added.py").write_text(text)
        kinds.table.cache_clear()

    yield add
    sys.modules.pop("p2p_labeldp.mechanisms.added", None)
    vars(mechanisms).pop("added", None)
    kinds.table.cache_clear()


@pytest.fixture(autouse=True)
def _mine(tmp_path, monkeypatch):
    (tmp_path / "work").mkdir()
    (tmp_path / "work" / "mine.py").write_text(MINE)
    monkeypatch.chdir(tmp_path / "work")
    monkeypatch.setattr("p2p_labeldp.measuring.computing.model_quality.ACCURACY_ROUNDS", 2)


def printed(capsys, *words, status=0):
    assert main(list(words)) == status
    out, err = capsys.readouterr()
    assert status == 0 or (out, err.count("\n")) == ("", 1)
    return err if status else out


def own(name):
    return own_mechanism.Code.of(f"mine.py:{name}").found


@pytest.mark.slow
@pytest.mark.parametrize("key", KEYS)
def test_each_mechanism_of_the_table_works_at_each_entry_point(key, add_file, capsys, tmp_path):
    add_file(NEW_FILE)
    kind, epsilon = kinds.named(key), math.inf if key == "none" else pytest.approx(1, abs=0.01)
    result = json.loads(printed(capsys, *RUN, "--mechanism", key, "--out", "run", "--json"))
    assert float(result["views"][0]["epsilon"]) == epsilon
    assert result["config_hash"] == config.config_hash(
        config.load("breast-cancer", ["data.peers=60", "clusters.count=2", f"mechanism.kind={key}"])
    )
    assert any(view["view"] == "curator" for view in result["views"]) == (kind.trusted == "a curator")
    assert json.loads(printed(capsys, "verify", "run", "--json"))["holds"]
    printed(capsys, "report", "run", "--out", "page.html")
    page = (tmp_path / "work" / "page.html").read_text()
    assert kind.explanation[-40:] in page
    assert (UNPROVED in page) == (key == "masked_feature_sums")  # the proof of masked counts does not cover these
    if not kind.by_peers:
        assert "--engine population" in printed(capsys, "run", "--engine", "virtual", "--mechanism", key, status=2)
    if key == "masked_feature_sums":
        assert "it needs features" in printed(capsys, *AUDIT, "--mechanism", key, status=2)
        assert "it needs features" in printed(capsys, *MEASURE, "--mechanism", key, status=2)
    else:
        audited = json.loads(printed(capsys, *AUDIT, "--mechanism", key))
        [row] = json.loads(printed(capsys, *MEASURE, "--mechanism", key))["rows"]
        verdict = "unclear" if key in ("resampling", "none") else "not refuted"  # too few flips, or no epsilon
        assert [(found["verdict"], found["claim"]) for found in (audited, row)] == [(verdict, None)] * 2
        assert float(row["epsilon"]) == epsilon
        assert (row["flip_probability"] is None) == (key != "resampling")
    if key == "none":
        with pytest.raises(ConfigurationError, match="mechanism: 'none' given"):
            release_labels(X, Y, mechanism=key)
        return
    fitted = LabelDPClassifier(mechanism=key, tolerated_loss=0, random_state=0).fit(X, Y)
    assert fitted.epsilon_ == epsilon
    assert fitted.accountant_.kind != "claimed"
    assert ("curator" in repr(fitted.accountant_)) == (kind.trusted == "a curator")


@pytest.mark.slow
def test_a_comparison_has_the_table_a_new_file_and_a_users_class(add_file, capsys):
    add_file(NEW_FILE)
    found = json.loads(printed(capsys, "compare", "--trials", "2", *SMALL, "--mechanism", "mine.py:Mine", "--json"))
    rows = {row["key"]: row for row in found["rows"]}
    assert list(rows) == [
        *("resampling", "masked_counts", "masked_feature_sums", "two_stage_rr", "uniform_rr", "cluster_rr"),
        *("one_stage_rr", "new", "dp_sgd", "own", "none", "majority"),
    ]
    assert [key for key, row in rows.items() if UNPROVED in row["guarantee"]] == ["own"]
    assert rows["own"]["guarantee"].startswith(CLAIM)
    assert rows["own"]["trusted"] == "nobody"
    assert "without a corrected loss" in rows["own"]["releases"]


@pytest.mark.medium
def test_a_comparison_leaves_out_feature_sums_that_cannot_run(monkeypatch):
    monkeypatch.setattr("p2p_labeldp.mechanisms.masked_feature_sums.MAX_NUMBERS", 2)
    found = compare(X=X, y=Y, trials=2, seed=0, mechanism=ClusterRR.calibrated(num_classes=2, epsilon=1, floor=0.1))
    assert "masked_feature_sums" not in [row.key for row in found.rows]
    assert found.left_out[0].startswith("masked feature sums: features: 6 given")  # two terms for each
    assert (found.rows[-3].key, found.rows[-3].trusted) == ("own", "a curator")


@pytest.mark.parametrize("key", ["uniform_rr", "own"])
def test_a_key_can_be_used_only_once(add_file, key):
    add_file(NEW_FILE.replace('"new"', repr(key)))
    with pytest.raises(ConfigurationError, match=f"the key '{key}' is in use"):
        kinds.table()


def test_the_table_and_not_the_key_says_who_the_adversaries_are(add_file):
    add_file(NEW_FILE.replace('"new"', '"masked_x"'))
    keys = ("masked_x", "uniform_rr", "masked_feature_sums", "masked_counts")
    new, uniform, sums, counts = (adversary("learner+all", key) for key in keys)
    assert new == uniform != sums == counts


def test_masked_counts_have_a_larger_epsilon_against_all_members():
    spent = release_labels(X, Y, mechanism="masked_counts", random_state=0).accountant
    assert spent.epsilon(0.0) <= 1 < 3 < spent.epsilon(0.0, view="learner+all")


def test_a_users_run_is_shown_as_claimed_and_has_no_statement(capsys, tmp_path):
    shown = printed(capsys, *RUN, "--mechanism", "mine.py:Mine", "--out", "run")
    assert f"Every epsilon here is {CLAIM}." in shown
    assert "strong" not in shown
    assert "p2p-labeldp report" in shown
    assert "p2p-labeldp verify" not in shown
    saved = tmp_path / "work" / "run"
    result = json.loads((saved / "result.json").read_text())
    assert {view["method"] for view in result["views"]} == {CLAIM}
    assert own_mechanism.Code.of("mine.py:Mine").digest in result["notes"][-1]
    assert json.loads((saved / "config.json").read_text())["mechanism"]["kind"] == "own"
    assert not (saved / "guarantee.json").exists()
    assert CLAIM in printed(capsys, "verify", "run", status=1)
    printed(capsys, "report", "run", "--out", "page.html")
    page = (tmp_path / "work" / "page.html").read_text()
    assert CLAIM in page
    assert "noisy.csv can have true labels" in page


def test_a_statement_that_names_a_users_mechanism_fails(capsys, tmp_path):
    printed(capsys, *RUN, "--mechanism", "uniform_rr", "--out", "run")
    file = tmp_path / "work" / "run" / "guarantee.json"
    file.write_text(file.read_text().replace('"uniform_rr"', '"own"'))
    assert main(["verify", str(file)]) == 1
    assert UNPROVED in capsys.readouterr().out


@pytest.mark.parametrize("kind", ["own", "mine.py:Mine"])
def test_a_configuration_cannot_load_code(capsys, tmp_path, kind):
    (tmp_path / "work" / "mine.py").write_text("open('loaded', 'w').close()")
    (tmp_path / "work" / "saved.toml").write_text(f'[data]\nname = "iris"\n[mechanism]\nkind = "{kind}"\n')
    assert f"mechanism.kind: {kind!r} given" in printed(capsys, "run", "saved.toml", "--engine", "population", status=2)
    assert not (tmp_path / "work" / "loaded").exists()


@pytest.mark.medium
@pytest.mark.parametrize(
    ("name", "line"),
    [
        ("OutOfRange", "mine.py:OutOfRange returned labels from 2 to 3; they must be from 0 to 1"),
        ("Short", "mine.py:Short returned int64 of shape (59,); whole numbers of shape (60,) are needed"),
        ("Raises", "mine.py:Raises raised KeyError: 'label' (mine.py, line "),
        ("NoEpsilon", "NoEpsilon.epsilon: None given"),
        ("WithDelta", "mine.py:WithDelta states a delta"),
        ("Idle", "mine.py:Idle needs a method release("),
    ],
)
def test_a_faulty_mechanism_is_refused_in_one_line(capsys, name, line):
    assert line in printed(capsys, *RUN, "--mechanism", f"mine.py:{name}", status=2)


@pytest.mark.slow
@pytest.mark.parametrize(("name", "verdict"), [("Mine", "not refuted"), ("Spends", "fail")])
def test_a_mechanism_that_spends_three_times_its_claim_fails(capsys, name, verdict):
    for command in (AUDIT, MEASURE):
        words = [word for word in command if word != "--json"]
        assert main(replacing(words, ["--trials", "300", "--mechanism", f"mine.py:{name}"])) == int(verdict == "fail")
        shown = capsys.readouterr().out
        assert f"Verdict  {verdict.capitalize()}" in shown
        assert "0.00e" not in shown  # delta is 0
        assert ("the stated epsilon 1.000 does not hold" in shown) == (verdict == "fail")
        assert kinds.CLAIMED.format(name) in shown
        assert "only the released labels of one cluster" in " ".join(shown.split())
    audited = audit(mechanism=own(name), cluster_size=2, trials=500, epsilon=0.5)
    few = {"data.peers": 60}
    [row] = measure(mechanism=own(name)(num_classes=2, epsilon=0.5), sizes=[2], trials=500, settings=few).rows
    assert [(found.epsilon, found.verdict) for found in (audited, row)] == [(0.5, verdict)] * 2


@pytest.mark.medium
def test_an_object_is_audited_with_its_own_classes():
    found = audit(mechanism=UniformRR.calibrated(num_classes=3, epsilon=2.0), cluster_size=1, trials=400)
    assert 0.5 < found.epsilon_lower < found.epsilon
    assert kinds.CLAIMED.format("UniformRR") in words_of(repr(found))


@pytest.mark.parametrize("command", [AUDIT, MEASURE, ["compare", "--trials", "2", *SMALL]], ids=lambda words: words[0])
def test_labels_out_of_range_are_refused_in_one_line(capsys, command):
    assert "they must be from 0 to 1" in printed(capsys, *command, "--mechanism", "mine.py:OutOfRange", status=2)


def test_peers_do_not_run_a_users_mechanism(capsys):
    assert "--engine population" in printed(capsys, "run", "--mechanism=mine.py:Mine", "--engine=virtual", status=2)


@pytest.mark.medium
def test_only_a_key_counts_as_proved():
    class Derived(MaskedCounts):
        pass

    for given in (Derived, UniformRR, UniformRR.calibrated(num_classes=2, epsilon=1.0)):
        done = simulate(X=X, y=Y, mechanism=given, seed=0)
        assert UNPROVED in words_of(repr(done))
        assert done.accountant.kind == "claimed"
    false = kinds.Kind(key="uniform_rr", name="Mine", trusted="nobody", against="everybody", create=own("Spends"))
    with pytest.raises(ConfigurationError, match="is not that of the table"):
        experiment.run(config.load("iris"), engine="population", seed=0, kind=false)
    with pytest.raises(ConfigurationError, match="mechanism: UniformRR has 3 classes, but 2 are needed"):
        release_labels(X, Y, mechanism=UniformRR.calibrated(num_classes=3, epsilon=1.0))


def test_an_account_keeps_the_claim_and_a_budget_refuses_it():
    spent = LabelDPClassifier(mechanism=own("Mine")).fit(X, Y).accountant_
    for account in (spent, Accountant.from_json(spent.to_json())):
        assert account.kind == "claimed"
        assert CLAIM in repr(account)
    limited = Accountant(budget=(10.0, 1e-5))
    with pytest.raises(BudgetExhausted, match=CLAIM):
        release_labels(X, Y, mechanism=own("Mine"), accountant=limited)
    assert limited.parts == ()


def test_a_users_mechanism_gets_copies_and_only_its_labels_come_out():
    plain, meddled = (simulate(X=X, y=Y, mechanism=own(name), seed=0) for name in ("Mine", "Meddles"))
    assert meddled.result.accuracy == plain.result.accuracy
    assert np.array_equal(meddled.noisy.clusters, plain.noisy.clusters)
    assert (meddled.noisy.targets, meddled.sums) == (None, None)


def test_a_pickled_mechanism_needs_no_file(tmp_path):
    question = MeasureSettings(config=config.load("breast-cancer"), mechanism="mine.py:Mine", trials=10)
    sent = pickle.dumps((own_mechanism.kind_of("mine.py:Mine"), question))
    (tmp_path / "work" / "mine.py").unlink()
    own_mechanism._module.cache_clear()
    kind, question = pickle.loads(sent)
    assert kind.create(num_classes=2, epsilon=0.5).epsilon == 0.5
    assert one_size.measure(question, 1000).claim == CLAIM
