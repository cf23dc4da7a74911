"""The answer of each command fits on one screen, and the short form leaves out no caveat."""

import csv
import random
from functools import partial

import pytest
from sklearn.datasets import load_breast_cancer
from support.commands.printed_output import words_of
from support.commands.screens import Screen

from p2p_labeldp.cli import main
from p2p_labeldp.results import held_out_counts

pytestmark = pytest.mark.usefixtures("coarse_accountant")

SIXTY = "--set data.peers=60"
TABLE = "t.csv --label diagnosis"
COMMANDS = ("p2p-labeldp ", "p2p_labeldp ", "docker ", "kubectl ")


@pytest.fixture(autouse=True)
def _table_with_gaps(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    monkeypatch.setattr(held_out_counts, "count", partial(held_out_counts.count, rng=random.Random(0)))
    write_table("t.csv", rows=200)
    write_table("all.csv", rows=569)  # enough held-out rows for a useful verdict despite their noise


def write_table(name, *, rows):
    data = load_breast_cancer()
    with open(name, "w", newline="") as file:
        table = csv.writer(file)
        table.writerow([*"abcdef", "diagnosis"])
        for number, (row, label) in enumerate(zip(data.data[:rows], data.target, strict=False)):
            cells = ["" if number % 20 == column else value for column, value in enumerate(row[:6])]
            table.writerow([*cells, data.target_names[label]])


@pytest.mark.slow
@pytest.mark.usefixtures("without_figure_files", "two_accuracy_runs")
def test_the_answer_of_measure_fits_with_all_default_sizes_of_a_table(monkeypatch):
    screen = Screen(monkeypatch)
    assert main(f"measure {TABLE} --trials 2000 --steps 20000 --out mine".split()) == 0
    assert not [line for line in screen.lines if " done: " in line]
    answer = screen.lines[[line[:7] for line in screen.lines].index("Privacy") :]
    assert sum(1 + len(line) // 81 for line in answer) <= 23, "\n".join(answer)


@pytest.mark.slow
@pytest.mark.usefixtures("without_figure_files", "two_accuracy_runs")
@pytest.mark.parametrize(
    ("command", "rows"),
    [
        (f"run {SIXTY} --engine virtual", 22),
        (f"run {SIXTY} --engine virtual --set conditions.message_loss=0.2", 23),
        (f"run {SIXTY} --engine virtual --mechanism masked_counts", 23),
        ("run all.csv --label diagnosis --engine population --out saved", 28),
        ("measure cluster-sizes --sizes 8,16,32,64 --trials 200 --steps 0 --out sizes", 23),
        ("deploy compose breast-cancer --out round", 23),
        (f"compare {TABLE} --trials 2", 34),
        (f"compare {TABLE} --trials 2 --epsilons 0.5,2", 24),
        ("federate --engine population --set updates.rounds=3", 22),
        (f"look {TABLE}", 22),
        ("configs", 22),
        ("account resampling --cluster-size 30 --flip 0.1 --adversary malicious", 22),
        ("plan --cluster-size 30 --epsilon 1 --adversary malicious", 22),
        ("audit --cluster-size 8 --trials 1000 --steps 0", 22),
    ],
)
def test_the_answer_fits_and_only_commands_are_wider_than_the_terminal(monkeypatch, command, rows):
    screen = Screen(monkeypatch)
    assert main(command.split()) == 0
    assert screen.rows <= rows, "\n".join(screen.lines)
    assert [line for line in screen.lines if len(line) > 80 and not any(name in line for name in COMMANDS)] == []


def answer(capsys, command):
    assert main(command.split()) == 0
    return words_of(capsys.readouterr().out)


SEED = "None in this run, because its seed (0) is known."
FEATURES = "The features are public"
HELD_OUT = "Held-out labels have epsilon 1.000."
LOCAL = "the local epsilon, which holds whatever all others do"
CURIOUS = ("learner alone, if it follows the protocol", "does not watch the network", "the members reach each other")


@pytest.mark.medium
@pytest.mark.parametrize(
    ("options", "caveats"),
    [
        ("--engine population", [*CURIOUS, LOCAL, "one or more malicious members 3.154 0 weak"]),
        (
            "--engine population --set exchange.adversary=malicious",
            ["even if it breaks the protocol", "no member helps", "restores a backup", "timing", LOCAL],
        ),
        (
            "--engine virtual --set conditions.message_loss=0.1",
            ["1.000 2.50e-3 not proved", "Calls could fail in this run", LOCAL],
        ),
        (
            "--engine virtual --mechanism masked_counts",
            ["proved against the learner with up to 3 malicious members", "timing", "loses or restores", LOCAL],
        ),
        ("--engine population --mechanism masked_feature_sums", ["It is not proved that the masks hide", LOCAL]),
        ("--engine population --set exchange.kind=permute", ["needs a trusted shuffler", LOCAL]),
        ("--engine population --mechanism cluster_rr", ["no local epsilon: a trusted curator sees the true labels"]),
        ("--engine population --mechanism uniform_rr", ["learner and all other peers 1.000 0 strong", LOCAL]),
    ],
    ids=["curious", "malicious", "lossy", "masked", "feature sums", "shuffler", "central", "local"],
)
def test_no_mode_leaves_out_a_caveat(capsys, options, caveats):
    said = answer(capsys, f"run {SIXTY} {options}")
    assert [caveat for caveat in (*caveats, SEED, FEATURES) if said.count(caveat) != 1] == []


def test_a_run_without_privacy_says_so_and_rates_nothing(capsys):
    said = answer(capsys, f"run {SIXTY} --engine population --mechanism none")
    assert f"None: the learner can learn the labels. {FEATURES}" in said
    assert "strong" not in said


@pytest.mark.medium
def test_a_figure_from_the_true_labels_is_marked_and_stays_out_of_stdout(capsys, monkeypatch):
    monkeypatch.setattr("sys.stderr.isatty", lambda: True)
    assert main(f"run {TABLE} --engine population --verbose".split()) == 0
    out, err = capsys.readouterr()
    assert "not private or saved: AUC with the true labels" in " ".join(err.split())
    assert "true labels" not in out
    assert "seed" not in out
    assert HELD_OUT in out


@pytest.mark.medium
@pytest.mark.parametrize(("options", "is_poor"), [("--epsilon 3", False), ("--clusters 1", True)])
def test_the_short_answer_compares_only_a_poor_model_with_the_true_labels(capsys, monkeypatch, options, is_poor):
    monkeypatch.setattr("sys.stderr.isatty", lambda: True)
    assert main(f"run {TABLE} --engine population {options}".split()) == 0
    assert (" with the true labels" in " ".join(capsys.readouterr().err.split())) == is_poor


@pytest.mark.medium
@pytest.mark.parametrize("options", ["--clusters 1", "--verbose", "--verbose --json"])
def test_no_score_of_the_true_labels_goes_into_a_pipe(capsys, monkeypatch, options):
    monkeypatch.setattr("sys.stdout.isatty", lambda: True)  # as with 2>log
    assert main(f"run {TABLE} --engine population {options}".split()) == 0
    said = " ".join("".join(capsys.readouterr()).split())
    assert "with the true labels" not in said
    assert "without privacy" not in said


FACTS_OF_RUN = {
    "number of peers and reports": ("short", "60 of 60 peers reported"),
    "kind of engine": ("short", "in a simulation on a virtual network"),
    "whether gossip finished": ("short", "All found their cluster by gossip."),
    "number and sizes of clusters": ("short", "The 2 clusters have 20 to 40 peers."),
    "verdict with its baseline": ("short", "held-out rows are right; always predicting 'benign' gets 71."),
    "accuracy without privacy": ("short", "without privacy."),
    "share of one class": ("short", "Peers' share of 'malignant': "),
    "share of each class": ("verbose", "share of 'benign': "),
    "known seed": ("short", SEED),
    "epsilon against the learner": ("short", "learner alone, if it follows the protocol 1.000 2.50e-3 strong"),
    "local epsilon": ("short", "learner and one or more malicious members 3.154 0 weak"),
    "public features": ("short", FEATURES),
    "next commands": ("short", "deploy compose breast-cancer --peers 60 --out round"),
    "data and engine": ("verbose", "breast-cancer on the virtual engine: 60 peers, 60 reported;"),
    "messages": ("short", "messages per peer"),
    "periods of gossip": ("verbose", "60 of 60 peers knew their whole cluster after"),
    "each cluster": ("verbose", "0 40 0.040972 1.000 6.25e-4 3.154 1 20 0.057754 1.000 2.50e-3 2.793"),
    "each class": ("verbose", "held-out rows correct always 'benign' malignant"),
    "interval of the accuracy": ("verbose", "with 95 % confidence), and"),
    "training method": ("verbose", "method plain: logistic regression, fitted to each report as it is"),
    "one colluder": ("verbose", "learner and 1 member that follows the protocol 3.111 2.50e-3"),
    "one colluder at a larger delta": ("verbose", "epsilon 1.450 at the larger delta 4.97e-2"),
    "members alone": ("verbose", "members without the learner 0.000 0"),
    "accounting methods": ("verbose", "in the worst of 2 clusters: exact; upper bound; own flip only; encryption."),
    "the whole rule": ("verbose", "Rule: agreed pool, for a curious learner. Epsilon holds only if"),
    "guesses at the local epsilon": ("verbose", "is right at most 96 times in 100"),
}
"""Where each fact about a round stands, and some of its words."""


@pytest.mark.medium
def test_each_fact_of_a_run_is_in_the_short_or_the_verbose_answer(capsys):
    forms = {"short": answer(capsys, f"run {SIXTY} --engine virtual")}
    forms["verbose"] = answer(capsys, f"run {SIXTY} --engine virtual --verbose")
    found = {
        fact: next((form for form in forms if words in forms[form]), None) for fact, (_, words) in FACTS_OF_RUN.items()
    }
    assert found == {fact: form for fact, (form, _) in FACTS_OF_RUN.items()}


@pytest.mark.medium
def test_notes_on_columns_and_the_figures_of_risks_are_behind_verbose(capsys):
    details = ("the median fills 10 gaps", "suggestion, made without looking at labels", "calibration slope", "flagged")
    for option in ("", "--verbose"):
        assert main(f"run {TABLE} --engine population {option}".split()) == 0
        said = "".join(capsys.readouterr())
        assert [detail in said for detail in details] == [bool(option)] * len(details)
        assert "medians fill" not in said


@pytest.mark.medium
@pytest.mark.parametrize(
    ("options", "caveats"),
    [
        ("", ["even if it breaks the protocol 1.000 2.50e-3 strong", "timing", "one or more malicious members 3."]),
        ("--set exchange.adversary=curious", CURIOUS),
        ("--set mechanism.kind=masked_counts", ["learner alone 1.000 0 strong", "malicious members in a group"]),
        ("--set mechanism.flip_probability=0.2", ["one or more malicious members 1.387 0 moderate"]),
    ],
)
def test_a_deployment_states_both_epsilons_and_who_has_the_secrets(capsys, options, caveats):
    said = answer(capsys, f"deploy compose breast-cancer --peers 60 --shards 4 {options} --out round")
    assert [one for one in (*caveats, LOCAL, FEATURES, "all keys and true labels") if one not in said] == []
    assert "Expect class shares within " in said
