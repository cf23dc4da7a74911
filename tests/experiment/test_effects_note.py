"""Every route says before a label is spent if the round can estimate few effects. A warning would fail these tests."""

import asyncio
import re
import textwrap
from pathlib import Path

import numpy as np
import pandas as pd
import pytest

from p2p_labeldp import open_round, release_labels, simulate
from p2p_labeldp.cli import main
from p2p_labeldp.engines import population
from p2p_labeldp.experiment import effects_note, logged_notes, run_round
from p2p_labeldp.experiment.effect_forecast import EffectForecast, RoundDesign
from p2p_labeldp.experiment.real_round import deployed_learner
from p2p_labeldp.results.feature_odds import plain_columns

_RNG = np.random.default_rng(0)
X = pd.DataFrame({"age": np.repeat([25, 65], 120) + _RNG.normal(size=240), "alone": np.arange(240) % 2})
Y = _RNG.choice(["no", "yes"], 240)
NOTE = re.compile("note: (of 2 columns, expect effects only|this round is unlikely to estimate any effect)")
DESIGN = RoundDesign(epsilon=1.0, tolerated_loss=0.1, minimum_size=20)
TABLE = ["survey.csv", "--label", "lonely", "--clusters", "2"]
RUN = ["run", *TABLE, "--engine", "population"]
LEARNER = ["learner", "--listen", "127.0.0.1:7800"]  # it is stopped before it listens


class Spending(BaseException):
    """Ends a test's round where its labels would be spent."""


@pytest.fixture(autouse=True)
def _survey(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    logged_notes.log.cache_clear()
    answers = X.assign(alone=np.where(X.alone, "yes", "no"))
    answers.to_csv("questions.csv", index=False)
    answers.assign(lonely=Y).to_csv("survey.csv", index=False)
    Path("survey.toml").write_text('[data]\ncsv = "survey.csv"\nlabel = "lonely"\n[clusters]\ncount = 2\n')


@pytest.fixture
def _until_spending(monkeypatch):
    def stop(*_arguments, **_keywords):
        raise Spending

    for module, name in ((run_round, "play"), (population, "play"), (deployed_learner, "lead")):
        monkeypatch.setattr(module, name, stop)


@pytest.mark.medium
@pytest.mark.usefixtures("_until_spending")
@pytest.mark.parametrize(
    "command",
    [
        RUN,
        [*LEARNER, "survey.toml"],
        [*LEARNER, "questions.csv", "--classes", "no,yes", "--keep", "alone", "--clusters", "2"],
    ],
)
def test_commands_say_it_once_before_the_round(capsys, command):
    with pytest.raises(Spending):
        main(command)
    assert len(NOTE.findall(capsys.readouterr().err)) == 1


@pytest.mark.slow
def test_deploy_says_it(capsys):
    assert main(["deploy", "compose", *TABLE, "--out", "round"]) == 0
    assert len(NOTE.findall(capsys.readouterr().err)) == 1


@pytest.mark.usefixtures("_until_spending")
@pytest.mark.parametrize("function", [simulate, release_labels])
def test_functions_log_it_before_the_round_and_once_in_a_loop(caplog, function):
    for _ in range(2):
        with pytest.raises(Spending):
            function(X, Y, clusters=2)
    assert len(NOTE.findall(caplog.text)) == 1


@pytest.mark.medium
@pytest.mark.filterwarnings("ignore:anyone can join")
def test_open_round_logs_it_before_anybody_joins(caplog):
    async def opened():
        async with open_round(X, classes=["no", "yes"], clusters=2, listen="127.0.0.1:0"):
            return caplog.text

    assert NOTE.search(asyncio.run(opened()))


@pytest.mark.medium
@pytest.mark.parametrize("function", [simulate, release_labels])
@pytest.mark.parametrize("mechanism", ["masked_counts", "uniform_rr", "masked_feature_sums"])
def test_only_mechanisms_that_read_clusters_lose_the_mixed_column(caplog, function, mechanism):
    clusters = {"clusters": 2} if mechanism == "masked_counts" else {}
    function(X, Y, mechanism=mechanism, epsilon=3, **clusters)
    assert ("effect" in caplog.text) == (mechanism == "masked_counts")


@pytest.mark.medium
def test_three_classes_have_no_effects_and_no_note(caplog):
    simulate(X, np.arange(240) % 3, clusters=2)
    assert "effect" not in caplog.text


def survey(rows, columns):
    rng = np.random.default_rng(0)
    features = rng.normal(size=(rows, columns))
    return features, features[:, 0] + rng.logistic(size=rows) > 0


def stated(features, labels, **arguments):
    effects = simulate(features, labels, seed=0, **arguments).result.effects
    return sum(one.odds_ratio is not None for one in effects.features)


@pytest.mark.slow
@pytest.mark.parametrize(("rows", "columns"), [(900, 22), (3000, 150)])
def test_any_columns_of_the_advised_number_get_effects_and_no_note(caplog, rows, columns):
    features, labels = survey(rows, columns)
    assert not stated(features, labels)
    kept = int(re.search(r"unlikely to estimate any effect; keep at most (\d+) columns", caplog.text)[1])
    caplog.clear()
    assert stated(features[:, :kept], labels) > kept / 2
    assert stated(features[:, 5 : 5 + kept], labels) > kept / 2
    assert not caplog.text


@pytest.mark.slow
def test_the_advised_size_gives_effects_and_no_note(caplog):
    features, labels = survey(3000, 8)
    assert not stated(features, labels, clusters=6)
    assert "use cluster_size=30" in caplog.text
    caplog.clear()
    assert stated(features, labels, cluster_size=30) == 8
    assert not caplog.text


@pytest.mark.medium
def test_too_few_people_get_no_remedy_that_would_not_help(caplog):
    simulate(*survey(80, 3), clusters=2, epsilon=0.5)
    assert caplog.text.rstrip().endswith("any effect; it needs more people or clusters")


@pytest.mark.medium
def test_the_note_depends_neither_on_the_labels_nor_on_the_order_of_the_rows():
    features, _ = survey(900, 22)
    clusters = np.arange(900) % 20
    notes = {
        effects_note.of_rows(features[order], clusters[order], plain_columns(None, 22), DESIGN)
        for order in (np.arange(900), np.argsort(features[:, 0]))
    }
    assert len(notes) == 1
    assert "keep at most" in notes.pop()


def test_the_figures_depend_on_no_label():
    for labels in (Y, Y[::-1]):
        assert simulate(X, labels, clusters=2, test_size=0).result.separation == {"age": 1.0, "alone": 0.0}


def test_groups_get_a_remedy_of_their_own(caplog):
    release_labels(X, Y, groups=X.age > 40)
    assert "note: of 2 columns, expect effects only for 'age'; choose groups" in caplog.text


@pytest.mark.usefixtures("_until_spending")
@pytest.mark.parametrize(
    ("rows", "are_few"), [("19,no\n45,no\n70,yes\n", True), ("young,no\nyoung,yes\nold,no\nold,yes\n", False)]
)
def test_a_few_invented_rows_are_judged_by_the_people_who_could_come(capsys, rows, are_few):
    Path("few.csv").write_text(f"age,alone\n{rows}")
    with pytest.raises(Spending):
        main([*LEARNER, "few.csv", "--classes", "no,yes", "--keep", "alone", "--peers", "400"])
    assert ("give more rows like" in " ".join(capsys.readouterr().err.split())) == are_few


@pytest.mark.parametrize("name", ["q", "How often\x1b[2J do you\nmeet friends? " * 9])
def test_the_note_of_a_wide_table_has_two_printable_rows(monkeypatch, name):
    columns = plain_columns([f"{place} {name}" for place in range(2000)], 2000)
    monkeypatch.setattr(EffectForecast, "estimable", lambda _: [column.name for column in columns[:50]])
    monkeypatch.setattr(EffectForecast, "columns_that_can_stay", lambda _: 20)
    note = effects_note.of_rows(np.zeros((4, 2000)), np.array([0, 0, 1, 1]), columns, DESIGN)
    assert note.isprintable()
    assert len(textwrap.wrap(f"note: {note}", 80, subsequent_indent="  ")) == 2
