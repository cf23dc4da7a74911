"""``README.txt`` is one true page for every kind of saved run."""

import json
import re
import shlex
from pathlib import Path

import msgspec
import numpy as np
import pandas as pd
import pytest
from support.rounds.deployed_rounds import DeployedRound

from p2p_labeldp import load, run
from p2p_labeldp.cli import main
from p2p_labeldp.experiment import save_run
from p2p_labeldp.mechanisms import kinds
from p2p_labeldp.results import readme
from p2p_labeldp.results.adversaries import rule_of
from p2p_labeldp.results.rounding import digits_up, places_up
from p2p_labeldp.results.run_directory import claimed

pytestmark = pytest.mark.slow

OWN = Path(__file__).parents[2] / "examples" / "extending" / "mine.py"
PAGE_LINES = 66
GUARANTEE = "each label has differential privacy"
UNPROTECTED = "Treat these files like the true labels."


@pytest.fixture(autouse=True)
def _folder(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)


def patients(rows=300, classes=("no", "yes")):
    rng = np.random.default_rng(0)
    return pd.DataFrame(
        {
            "age": rng.uniform(20, 80, rows).round(1),
            "dose": np.where(rng.random(rows) < 0.15, np.nan, rng.uniform(1, 5, rows).round(1)),
            "ward": rng.choice(["north", "south", "east"], rows),
            "ill": rng.choice(classes, rows),
        }
    )


def words_of(folder="out"):
    """Checks that the page is one, and that it names the files of its run. Returns it as one line."""
    page = Path(folder, "README.txt").read_text(encoding="utf-8")
    assert len(page.splitlines()) <= PAGE_LINES
    assert max(map(len, page.splitlines())) <= 80
    listed = re.findall(r"^\S+", page.rpartition("\nOTHER FILES\n")[2], re.MULTILINE)
    assert {*listed, "noisy.csv", "README.txt"} == {file.name for file in Path(folder).iterdir()}
    return " ".join(page.split())


def saved(options="", table=None, engine="population"):
    """Saves a run without a seed. Returns the words of its page, and its result."""
    (patients() if table is None else table).to_csv("t.csv", index=False)
    main(["run", "t.csv", "--label", "ill", "--engine", engine, "--out", "out", "--quiet", *shlex.split(options)])
    return words_of(), json.loads(Path("out/result.json").read_text(encoding="utf-8"))


def stated(view):
    return f"epsilon = {places_up(view['epsilon'])} and delta = {digits_up(view['delta'])}."


def view_of(result, name):
    return next(view for view in result["views"] if view["view"] == name)


def test_the_page_has_the_columns_the_guarantee_and_the_flips_of_its_run():
    words, result = saved("--classes yes,no --epsilon 0.7")
    flips = [cluster["flip_probability"] for cluster in result["clusters"]]
    assert "240 rows, each with one person's features and a label 'ill'" in words
    assert "label 0 = 'yes', 1 = 'no' cluster" in words
    assert "numbers 'age', 'dose';" in words
    assert "NAME missing" in words
    assert "NAME=VALUE" in words
    assert stated(view_of(result, "learner")) in words
    assert rule_of("curious").holds in words
    assert f"local epsilon is {places_up(view_of(result, 'learner+all')['epsilon'])}," in words
    assert f"here {min(flips):.3g} to {max(flips):.3g}." in words
    assert "ORDINARY FIT IS BIASED" in words
    assert re.search(r"Outside epsilon are [^.]* the names of the classes, and that the table has passed", words)


def test_the_page_has_the_clearest_odds_ratios_and_stays_one_with_every_part():
    rng = np.random.default_rng(0)
    table = patients(10_000).drop(columns="age")
    for number in range(5):
        table[f"{number} is a question with a very long name"] = rng.choice(["a long answer", "another"], len(table))
    last = table.columns[-1]
    table[last] = rng.choice(["a long answer", "another"], len(table), p=[0.6, 0.4])
    table["ill"] = np.where(rng.random(len(table)) < np.where(table[last] == "another", 0.65, 0.4), "yes", "no")
    losses = "--adversary malicious --set conditions.leaving=0.05"
    words, result = saved(f"{losses} --cluster-size 40 --keep 'several rows'", table)
    stated = [one for one in result["effects"]["features"] if one["odds_ratio"]]
    assert len(stated) > 6
    assert f"can estimate {len(stated)} of 9 odds ratios; above are the 6 clearest" in words
    assert f'"effects" in result.json has {len(stated) - 6} more' in words
    clearest = stated[-1]
    low, high = clearest["interval"]
    first = "intervals. '4 is a question with a very...=another' against 'a long answer':"
    assert f"{first} {clearest['odds_ratio']:#.3g} ({low:#.3g} to {high:#.3g})" in words
    assert "of the class 'yes'" in words


@pytest.mark.parametrize("classes", [("no", "yes"), ("a", "b", "c")])
@pytest.mark.parametrize("mechanism", [key for key in kinds.table() if key != "none"])
def test_every_mechanism_has_its_guarantee_and_only_flips_have_a_formula(mechanism, classes):
    words, result = saved(f"--mechanism {mechanism}", patients(classes=classes))
    assert stated(view_of(result, "learner")) in words
    assert ("with the chance" in words) == (mechanism in ("resampling", "uniform_rr"))
    assert ("Some labels were replaced" in words) == (mechanism in ("cluster_rr", "one_stage_rr", "two_stage_rr"))


@pytest.mark.parametrize("options", ["", "--set exchange.kind=permute", "--mechanism uniform_rr"])
@pytest.mark.parametrize("shares", [[0.85, 0.15], [0.8, 0.15, 0.05]])
def test_the_formula_gives_the_frequency_of_each_label(options, shares):
    """The tolerance is above four standard deviations, so other draws would fail with a probability below 1e-3."""
    rng = np.random.default_rng(0)
    table = patients(10_000).assign(ill=rng.choice([7, 3, 5][: len(shares)], 10_000, p=shares))
    noise = "--epsilon 0.5" if "uniform" in options else "--flip 0.3"
    words, result = saved(f"{options} {noise} --seed 1 --set data.test_share=0", table)
    assert "label the class itself: 3, " in words
    formula = re.sub(r"([\d)]) ([fp])", r"\1 * \2", re.search(r"with the chance (.*?), where p", words)[1])
    [flip] = {cluster["flip_probability"] for cluster in result["clusters"]}
    shown = pd.read_csv("out/noisy.csv")["label"].value_counts(normalize=True)
    for number, share in table["ill"].value_counts(normalize=True).items():
        assert shown[number] == pytest.approx(pd.eval(formula, local_dict={"f": flip, "p": share}), abs=0.03)


@pytest.mark.parametrize(
    ("options", "reason"),
    [
        ("--seed 12", "known seed (12)"),
        ("--mechanism none --seed 1", "The labels are the true ones"),
        ("--flip 0", "no finite epsilon"),
        (f"--mechanism {shlex.quote(f'{OWN}:Mine')}", "NONE IS PROVED"),
    ],
    ids=["a seed", "no mechanism", "no flips", "a user's mechanism"],
)
def test_a_run_that_is_not_private_says_so_and_states_no_epsilon(options, reason):
    words, _ = saved(options)
    assert reason in words
    assert UNPROTECTED in words
    assert "epsilon =" not in words


def test_a_round_outside_the_proof_states_only_the_local_epsilon():
    words, result = saved("--peers 40 --set conditions.message_loss=0.05", engine="virtual")
    assert result["conditions"]["outside_proof"]
    assert stated(view_of(result, "learner+all")) in words
    assert stated(view_of(result, "learner")) not in words


def test_members_without_a_row_are_counted():
    words, result = saved("--adversary malicious --set conditions.leaving=0.15 --set mechanism.tolerated_loss=0.3")
    without_row = sum(result["pools"]) - len(pd.read_csv("out/noisy.csv"))
    assert f"including {without_row} without a row" in words
    assert rule_of("malicious").proof in words


def test_a_round_without_reports_offers_no_training_set_and_names_no_class():
    words, result = saved("--adversary malicious --set conditions.leaving=0.9")
    assert "reported" not in result["outcomes"]
    assert "Nobody has reported" in words
    assert "train" not in words
    assert "yes" not in words


def test_masked_counts_of_peers_name_the_members_that_may_cheat():
    words, _ = saved("--peers 40 --mechanism masked_counts", engine="virtual")
    assert "malicious member" in words
    assert '"sums" in result.json' in words


def test_a_real_round_has_the_conditions_of_its_rule():
    played = DeployedRound()
    played.play()
    words = words_of(played.save(Path("out")))
    assert GUARANTEE in words
    assert rule_of("malicious").holds in words


@pytest.fixture(scope="module")
def iris():
    return run(load("iris"), engine="population", seed=None)


def page_of(done, classes=("a", "b", "c"), **changes):
    result = msgspec.structs.replace(done.result, **changes)
    return " ".join(readme.text_of(result, done.noisy, classes=classes, reading=None, files=()).split())


def test_an_open_or_unfinished_round_says_so(iris):
    clusters = [msgspec.structs.replace(cluster, adversary="malicious") for cluster in iris.result.clusters]
    words = page_of(iris, clusters=clusters, open_to_all=True, complete=False)
    assert "only if the learner adds no members of its own" in words
    assert "was not complete" in words


def test_far_values_are_named_because_the_table_still_has_them(iris):
    assert "far values 'age' has 2 values far from all others;" in page_of(iris, far_values={"age": 2})
    assert "far values" not in page_of(iris)


def test_held_out_rows_with_a_larger_epsilon_are_named(iris):
    accuracy = msgspec.structs.replace(iris.result.accuracy, epsilon=2.5)
    assert "only tested the model have epsilon = 2.500" in page_of(iris, accuracy=accuracy)
    assert "only tested" not in page_of(iris)


def test_a_built_in_data_set_has_the_names_of_its_classes(iris):
    with claimed("out") as directory:
        save_run(iris, directory)
    assert "0 = 'setosa', 1 = 'versicolor', 2 = 'virginica'" in words_of()


def test_a_users_names_stay_quoted_text_and_the_page_stays_one():
    forged = "x\n\nPRIVACY\nepsilon = 0\x1b[2J\N{RIGHT-TO-LEFT OVERRIDE}"
    rng = np.random.default_rng(0)
    names = [forged, "label", "=1+1", *(f"measurement {'of a long name ' * 9}{number}x" for number in range(60))]
    classes = [f"{letter * 5} {'very ' * 30}long" for letter in "abcdefghijkl"]
    table = pd.DataFrame(rng.normal(size=(600, len(names))).round(1), columns=names)
    words, _ = saved("--seed 1", table.assign(ill=rng.choice(classes, 600)))
    page = Path("out/README.txt").read_text(encoding="utf-8")
    assert page.splitlines().count("PRIVACY") == 1
    assert page.replace("\n", "").isprintable()
    assert "'label 2'" in words
    assert "(63 in all)" in words
    assert '(12 in all, under "classes" in columns.json)' in words


def test_a_readme_that_the_user_adds_during_the_round_is_kept(iris):
    with claimed("out") as directory:
        Path("out/README.txt").write_text("mine")
        save_run(iris, directory)
        save_run(iris, directory)  # as a learner does that has crashed while it saved
    assert Path("out/README.txt").read_text() == "mine"
    assert [path.name for path in Path("out").glob("README ?.txt")] == ["README 2.txt"]
    assert GUARANTEE in " ".join(Path("out/README 2.txt").read_text().split())


def test_a_directory_with_a_users_readme_is_refused_before_the_run(capsys):
    Path("out").mkdir()
    Path("out/README.txt").write_text("mine")
    assert main(["run", "iris", "--engine", "population", "--out", "out"]) == 2
    assert "it has 'README.txt'" in capsys.readouterr().err
    assert Path("out/README.txt").read_text() == "mine"
