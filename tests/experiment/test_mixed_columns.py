"""Every route names the columns that the clusters mix, before a label is spent. A warning would fail these tests."""

import asyncio
import textwrap
from pathlib import Path

import numpy as np
import pandas as pd
import pytest

from p2p_labeldp import open_round, release_labels, simulate
from p2p_labeldp.cli import main
from p2p_labeldp.engines import population
from p2p_labeldp.experiment import finer_clusters, mixed_columns, run_round
from p2p_labeldp.experiment.real_round import deployed_learner

_RNG = np.random.default_rng(0)
X = pd.DataFrame({"age": np.repeat([25, 65], 40) + _RNG.normal(size=80), "alone": np.arange(80) % 2})
Y = _RNG.choice(["no", "yes"], 80)
NOTE = "note: the clusters mix 'alone', so its effect can be lost"
TABLE = ["survey.csv", "--label", "lonely", "--clusters", "2"]
RUN = ["run", *TABLE, "--engine", "population"]
LEARNER = ["learner", "--listen", "127.0.0.1:7800"]  # it is stopped before it listens


class Spending(BaseException):
    """Ends a test's round where its labels would be spent."""


@pytest.fixture(autouse=True)
def _survey(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    mixed_columns.log.cache_clear()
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
    assert capsys.readouterr().err.count(NOTE) == 1


@pytest.mark.slow
def test_deploy_says_it(capsys):
    assert main(["deploy", "compose", *TABLE, "--out", "round"]) == 0
    assert capsys.readouterr().err.count(NOTE) == 1


@pytest.mark.usefixtures("_until_spending")
@pytest.mark.parametrize("function", [simulate, release_labels])
def test_functions_log_it_before_the_round_and_once_in_a_loop(caplog, function):
    for _ in range(2):
        with pytest.raises(Spending):
            function(X, Y, clusters=2)
    assert caplog.text.count(NOTE) == 1


@pytest.mark.medium
@pytest.mark.filterwarnings("ignore:anyone can join")
def test_open_round_logs_it_before_anybody_joins(caplog):
    async def opened():
        async with open_round(X, classes=["no", "yes"], clusters=2, listen="127.0.0.1:0"):
            return caplog.text

    assert NOTE in asyncio.run(opened())


@pytest.mark.medium
@pytest.mark.parametrize("function", [simulate, release_labels])
@pytest.mark.parametrize("mechanism", ["masked_counts", "uniform_rr", "masked_feature_sums"])
def test_only_mechanisms_that_read_clusters_get_it(caplog, function, mechanism):
    clusters = {"clusters": 2} if mechanism == "masked_counts" else {}
    function(X, Y, mechanism=mechanism, **clusters)
    assert ("the clusters mix" in caplog.text) == (mechanism == "masked_counts")


@pytest.mark.medium
def test_leaving_out_the_other_column_helps(capsys):
    assert main([*RUN, "--leave-out", "age"]) == 0
    assert "the clusters mix" not in "".join(capsys.readouterr())


@pytest.mark.slow
@pytest.mark.parametrize("options", [[], ["--verbose"], ["--mechanism", "masked_counts"]])
def test_the_result_and_its_page_say_it_again(capsys, options):
    X.rename(columns={"alone": "<b>alone"}).assign(lonely=Y).to_csv("survey.csv", index=False)
    assert main([*RUN, *options, "--quiet", "--out", "saved"]) == 0
    assert "cannot show how much '<b>alone'" in capsys.readouterr().out
    assert main(["verify", "saved"]) == 0
    assert main(["report", "saved", "--out", "page.html"]) == 0
    page = Path("page.html").read_text(encoding="utf-8")
    assert "cannot show how much &#39;&lt;b&gt;alone" in page
    assert "can show" not in page
    assert "<b>alone" not in page


def related_columns(rows=2400):
    rng = np.random.default_rng(0)
    age = rng.normal(55, 13, rows)
    others = {name: rng.normal(size=rows) for name in "abcd"}
    return pd.DataFrame({"age": age, "menopause": age + rng.normal(0, 5, rows) > 51, **others}), np.arange(rows) % 2


@pytest.mark.medium
@pytest.mark.parametrize("function", [simulate, release_labels])
def test_related_columns_are_named_with_a_size_that_is_not_advised_twice(caplog, function):
    function(*related_columns(), seed=0)
    assert "mix 'age' and 'menopause'" in caplog.text
    assert "try fewer columns, cluster_size=30 or mechanism='uniform_rr'" in caplog.text
    caplog.clear()
    function(*related_columns(), cluster_size=30, seed=0)
    assert "cluster_size" not in caplog.text


@pytest.mark.medium
def test_the_advised_size_raises_the_separation():
    usual, advised = (simulate(*related_columns(), cluster_size=size, seed=0).result for size in (None, 30))
    assert advised.separation["menopause"] > 1.25 * usual.separation["menopause"]


def test_a_size_that_would_not_help_is_not_advised():
    rows = np.random.default_rng(0).normal(size=(1200, 60))
    note = mixed_columns.of_rows(rows, np.arange(1200) % 10, mixed_columns.plain_columns(None, 60), size=30)
    assert note.endswith("try fewer columns or more peers")


def test_the_figures_depend_on_no_label():
    for labels in (Y, Y[::-1]):
        assert simulate(X, labels, clusters=2, test_size=0).result.separation == {"age": 1.0, "alone": 0.0}


def test_groups_get_a_remedy_of_their_own(caplog):
    release_labels(X, Y, groups=X.age > 40)
    assert f"{NOTE}; choose groups" in caplog.text


@pytest.mark.usefixtures("_until_spending")
@pytest.mark.parametrize(
    ("rows", "is_mixed"), [("19,no\n45,no\n70,yes\n", True), ("young,no\nyoung,yes\nold,no\nold,yes\n", False)]
)
def test_a_few_invented_rows_are_judged_by_the_people_who_could_come(capsys, rows, is_mixed):
    Path("few.csv").write_text(f"age,alone\n{rows}")
    with pytest.raises(Spending):
        main([*LEARNER, "few.csv", "--classes", "no,yes", "--keep", "alone", "--peers", "200"])
    assert ("may mix 'alone'" in capsys.readouterr().err) == is_mixed


@pytest.mark.parametrize("name", ["q", "How often\x1b[2J do you\nmeet friends? " * 9])
def test_the_note_of_a_wide_table_has_two_printable_rows(monkeypatch, name):
    monkeypatch.setattr(finer_clusters, "would_help", lambda *_: True)
    columns = mixed_columns.plain_columns([f"{place} {name}" for place in range(2000)], 2000)
    rows = np.tile([[0.0], [1.0]], (2, 2000))
    note = mixed_columns.of_rows(rows, np.array([0, 0, 1, 1]), columns, size=30, is_simulated=True)
    assert note.isprintable()
    assert len(textwrap.wrap(f"note: {note}", 80, subsequent_indent="  ")) == 2
