"""``examples/combine_rounds.py``, on the saved runs of real rounds and of simulations, which have the same files."""

import asyncio
import json
import runpy
import shutil
import sys
from pathlib import Path
from types import SimpleNamespace

import numpy as np
import pandas as pd
import pytest
from support.network import own_clock

from p2p_labeldp import load_model, open_round, take_part
from p2p_labeldp.cli.app import main

ROOT = Path(__file__).parents[1]
PROGRAM = str(ROOT / "examples" / "combine_rounds.py")
NEW_ROWS = pd.DataFrame({"age": [20, 45, 70]})
example = SimpleNamespace(**runpy.run_path(PROGRAM))


def save_run(folder, answers, *options, classes="yes,no", label="ill"):
    """Simulates a round in which the people are sorted by age. Returns its folder."""
    table = folder.with_suffix(".csv")
    ages = np.random.default_rng(0).uniform(20, 70, len(answers)).round(1)
    pd.DataFrame({"age": np.sort(ages), label: answers}).to_csv(table, index=False)
    command = ["run", str(table), "--label", label, "--classes", classes, "--out", str(folder), "--seed", "1"]
    command += ["--engine", "population", "--set", "data.test_share=0", "--set", "clusters.size=20"]
    main([*command, *options])
    assert (folder / "result.json").exists()
    return folder


@pytest.fixture(scope="module")
def saved(tmp_path_factory):
    home = tmp_path_factory.mktemp("rounds")
    mixed = ["no"] * 30 + ["yes", "no"] * 15
    leavers = ["--set", "conditions.leaving=0.2", "--adversary", "malicious"]
    return SimpleNamespace(
        small=save_run(home / "small", mixed),
        large=save_run(home / "large", ["no"] * 60 + ["yes"] * 140, *leavers, classes="no,yes"),
        all_no=save_run(home / "all-no", ["no"] * 40, "--flip", "0.0001"),
        empty=save_run(home / "empty", mixed, "--set", "conditions.leaving=0.9"),
        other_classes=save_run(home / "other-classes", mixed, classes="yes,no,maybe"),
        masked=save_run(home / "masked", mixed, "--set", "mechanism.kind=masked_counts"),
    )


def result_of(folder):
    return json.loads((folder / "result.json").read_text(encoding="utf-8"))


def holders_of_yes(folder):
    result = result_of(folder)
    [share] = (one["share"] for one in result["shares"] if one["label"] == "yes")
    return share * sum(result["pools"])


@pytest.mark.slow
def test_rounds_count_by_their_pools_whatever_the_order_of_their_classes(saved):
    large = result_of(saved.large)
    assert large["outcomes"]["reported"] < sum(large["pools"]) < 200
    assert 0 in large["pools"]
    shares = example.combined_shares(example.read_rounds([saved.small, saved.large]))
    expected = (holders_of_yes(saved.small) + holders_of_yes(saved.large)) / (60 + sum(large["pools"]))
    assert shares["share"].to_dict() == pytest.approx({"yes": expected, "no": 1 - expected})


@pytest.mark.slow
def test_classes_that_are_numbers_keep_their_shares(tmp_path):
    folder = save_run(tmp_path / "numbers", [0] * 50 + [1] * 10, classes="1,0")
    shares = example.combined_shares(example.read_rounds([folder]))["share"]
    assert shares.to_dict() == pytest.approx({one["label"]: one["share"] for one in result_of(folder)["shares"]})
    assert shares["1"] < 0.5


@pytest.mark.slow
def test_a_class_is_one_column_whether_a_round_has_it_as_a_text_or_a_number(tmp_path):
    numbers = save_run(tmp_path / "numbers", [2] * 50 + [10] * 10, classes="2,10")
    texts = shutil.copytree(numbers, tmp_path / "texts")
    columns = json.loads((texts / "columns.json").read_bytes())
    (texts / "columns.json").write_text(json.dumps(columns | {"class_values": ["2", "10"]}))
    scores = example.mean_prediction(example.read_rounds([texts, numbers]), NEW_ROWS)
    assert scores[[2, 10]].to_numpy() == pytest.approx(load_model(numbers).predict_proba(NEW_ROWS))


@pytest.mark.slow
def test_models_count_by_their_reports(saved):
    small, large = (load_model(folder).predict_proba(NEW_ROWS)[:, 1] for folder in (saved.small, saved.large))
    reports = result_of(saved.large)["outcomes"]["reported"]
    scores = example.mean_prediction(example.read_rounds([saved.small, saved.large]), NEW_ROWS)
    assert scores["yes"].to_numpy() == pytest.approx((60 * small + reports * large) / (60 + reports))


@pytest.mark.slow
def test_a_round_counts_although_nobody_has_reported_a_class(saved):
    rounds = example.read_rounds([saved.all_no, saved.small])
    assert rounds[0].counts.sum().to_dict() == {"yes": 0, "no": 40}
    assert example.combined_shares(rounds)["share"]["yes"] == pytest.approx(holders_of_yes(saved.small) / 100, abs=1e-3)
    assert example.mean_prediction(rounds, NEW_ROWS).sum(axis=1).to_numpy() == pytest.approx(1)


@pytest.mark.slow
def test_a_round_without_reports_is_named_and_left_out(saved, capsys):
    assert [one.folder for one in example.read_rounds([saved.empty, saved.small])] == [saved.small]
    assert f"{saved.empty} has no report" in capsys.readouterr().err


@pytest.mark.slow
@pytest.mark.parametrize(
    ("names", "problem"),
    [
        (["empty"], "No round has a report"),
        (["small", "small"], "given twice"),
        (["small", "other_classes"], "other classes"),
        (["small", "masked"], "not a round of resampling"),
    ],
)
def test_rounds_that_cannot_be_combined_are_refused(saved, names, problem):
    with pytest.raises(SystemExit, match=problem):
        example.read_rounds([getattr(saved, name) for name in names])


@pytest.mark.slow
def test_a_round_with_another_question_is_refused(saved, tmp_path):
    other = shutil.copytree(saved.small, tmp_path / "other")
    (other / "result.json").write_text(json.dumps(result_of(other) | {"question": "smoker"}))
    with pytest.raises(SystemExit, match="another question"):
        example.read_rounds([saved.small, other])


@pytest.mark.slow
def test_the_program_combines_real_rounds(tmp_path, monkeypatch, capsys):
    async def play(name, people):
        rows = pd.DataFrame({"age": np.linspace(20, 70, people)})
        common = {"classes": ["yes", "no"], "listen": "127.0.0.1:0"}
        async with open_round(rows, epsilon=1.0, peers=people, cluster_size=5, out=name, **common) as learner:
            common |= {"learner": learner.address, "max_epsilon": 1.0}
            answers = {age: "yes" if age > 50 else "no" for age in rows["age"]}
            peers = [take_part({"age": age}, one, key=f"{name}-{age}.key", **common) for age, one in answers.items()]
            await asyncio.gather(*peers)
            await learner.result()

    monkeypatch.chdir(tmp_path)
    for name, people in (("east", 10), ("west", 5)):
        own_clock.run(play(name, people), step=0.05, limit=300.0)
    NEW_ROWS.to_csv("new.csv", index=False)
    monkeypatch.setattr(sys, "argv", [PROGRAM, "new.csv", "east", "west"])
    capsys.readouterr()
    runpy.run_path(PROGRAM, run_name="__main__")
    heading, yes, no, _, classes, *rows = capsys.readouterr().out.splitlines()
    assert heading.startswith("Shares among 15 people")
    assert float(yes.split()[1]) + float(no.split()[1]) == pytest.approx(100, abs=0.11)
    assert classes.split() == ["no", "yes"]
    assert len(rows) == len(NEW_ROWS)


@pytest.mark.slow
@pytest.mark.parametrize(
    ("rounds", "share", "epsilon"),
    [([[25]] * 30, 0.0, 1.0), ([[25]] * 30, 0.02, 3.0), ([[20], [30] * 2, [30] * 10], 0.5, 1.0)],
    ids=["no case", "a rare class and few flips", "unequal rounds"],
)
def test_the_margin_holds_and_is_not_much_too_wide(rounds, share, epsilon):
    """The margin holds in at least 97.5 % of these trials, so another seed would fail with a probability below 1e-4."""
    benchmark = SimpleNamespace(**runpy.run_path(str(ROOT / "benchmarks" / "combined_rounds.py")))
    case = benchmark.Case(rounds=rounds, share=share, classes=2, epsilon=epsilon, leaving=0.2, is_spread=True)
    found = benchmark.play(case, trials=1000)
    errors = found["error"].abs()
    assert (errors <= found["margin"]).mean() >= 0.95
    assert found["margin"].mean() < 2 * errors.quantile(0.95)
