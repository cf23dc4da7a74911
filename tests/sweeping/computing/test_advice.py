"""A sweep passes on once what ``run`` would advise, says where it applies, and its advice works as it is written."""

import json
import pickle
import re
import shlex
from dataclasses import replace

import pytest

from p2p_labeldp import sweep
from p2p_labeldp.cli import main
from p2p_labeldp.config.tolerated_loss import MAJORITY_IN_REAL_ROUNDS
from p2p_labeldp.sweeping.computing import one_run
from p2p_labeldp.sweeping.output import captions

pytestmark = pytest.mark.usefixtures("coarse_accountant", "without_figure_files")

QUICK = "iris --engine population --trials 2 --model naive_bayes"
LEAVING = f"{QUICK} --cluster-size 30 --vary conditions.leaving=0,0.35,0.45"
IN_PYTHON = {"engine": "population", "trials": 2, "settings": {"clusters.size": 30, "learner.model": "naive_bayes"}}
CLIFF = "clusters were lost, because only 0.25 of their members may be missing (the default tolerated loss)"


@pytest.fixture
def typed(capsys, tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)

    def run(line):
        status = main([*shlex.split(line), "--quiet"])
        printed = capsys.readouterr()
        assert status == 0, printed.err
        return printed.out

    return run


def advice_of(answer):
    return json.loads(answer)["advice"]


@pytest.mark.slow
def test_the_tolerated_loss_is_the_largest_that_run_advises_and_saves_every_cluster(typed):
    answer = typed(f"sweep {LEAVING}")
    assert f"At leaving 0.35 or 0.45, {CLIFF}" in answer
    [setting] = re.findall(r"(\S+) would have saved them, so give that with --set", answer)
    single = "run iris --engine population --cluster-size 30 --json --set conditions.leaving"
    results = [json.loads(typed(f"{single}={share} --seed {seed}")) for share in (0.35, 0.45) for seed in (0, 1)]
    needed = max(result["conditions"]["tolerated_loss_needed"] for result in results)
    assert setting == f"mechanism.tolerated_loss={needed}"
    assert advice_of(typed(f"sweep {LEAVING} --set {setting} --json")) == []


@pytest.mark.slow
def test_a_given_tolerated_loss_is_to_be_replaced(typed):
    answer = typed(f"sweep {LEAVING} --set mechanism.tolerated_loss=0.1")
    assert "only 0.1 of their members may be missing (the tolerated loss)" in answer
    assert "give that with --set in place of yours" in answer


@pytest.mark.slow
def test_a_varied_tolerated_loss_gets_a_further_value(typed):
    command = f"sweep {LEAVING} --json --vary mechanism.tolerated_loss=0.1,0.2"
    entry, of_real_rounds = advice_of(typed(command))
    assert of_real_rounds["remedy"] == "a real round has mechanism.tolerated_loss=0.25"
    needed = entry["settings"]["mechanism.tolerated_loss"]
    saved = f"mechanism.tolerated_loss={needed} would have saved them"
    assert entry["remedy"] == f"{saved}, so add that value to --vary; but {MAJORITY_IN_REAL_ROUNDS}"
    again, _ = advice_of(typed(f"{command},{needed}"))
    assert (again["points"], again["remedy"]) == (entry["points"], f"{saved}; but {MAJORITY_IN_REAL_ROUNDS}")


@pytest.mark.slow
def test_points_that_no_tolerated_loss_saves_have_their_own_advice():
    done = sweep("iris", vary={"conditions.leaving": [0.3, 0.7], "adversary": ["curious", "malicious"]}, **IN_PYTHON)
    savable, hopeless = done.advice
    assert hopeless["points"] == [{"conditions.leaving": 0.7, "exchange.adversary": "malicious"}]
    assert hopeless["points"][0] not in savable["points"]
    assert "more than half of each cluster must stay" in hopeless["remedy"]
    assert savable["remedy"].endswith(f"so give that in settings; but {MAJORITY_IN_REAL_ROUNDS}")


@pytest.mark.parametrize(
    ("options", "remedy", "followed"),
    [
        ("--epsilon 5 --vary peers=60", "use --epsilon 1 in place of your --epsilon", "--epsilon 1 --vary peers=60"),
        ("--flip 0.001 --vary peers=60", "use --epsilon 1 in place of your --flip", "--epsilon 1 --vary peers=60"),
        ("--vary epsilon=5,6", "add 1 to the values of epsilon", "--vary epsilon=5,6,1"),
        ("--vary flip=0.001", "use --vary epsilon=1 in place of mechanism.flip_probability", "--vary epsilon=1"),
    ],
)
@pytest.mark.slow
def test_the_remedy_for_a_weak_epsilon_suits_the_command(typed, options, remedy, followed):
    command = f"sweep {QUICK} --cluster-size 20 --json"
    assert [entry["remedy"] for entry in advice_of(typed(f"{command} {options}"))] == [remedy]
    assert not any(entry["remedy"] for entry in advice_of(typed(f"{command} {followed}")))


@pytest.mark.slow
def test_no_cluster_size_is_advised_that_a_point_would_refuse(typed):
    command = f"sweep {QUICK} --clusters 8 --set clusters.minimum_size=5 --json --vary peers="
    assert advice_of(typed(command + "100"))[0]["remedy"] == "use --cluster-size 20 in place of your --clusters"
    assert advice_of(typed(command.replace("--clusters 8", "--cluster-size 20") + "100")) == []
    [entry] = advice_of(typed(f"sweep {QUICK} --cluster-size 8 --json --vary peers=16,100"))
    assert (entry["settings"], len(entry["points"])) == ({}, 2)


@pytest.mark.slow
def test_a_finished_or_continued_sweep_has_the_same_advice(typed, monkeypatch):
    whole = advice_of(typed(f"sweep {LEAVING} --json"))
    typed(f"sweep {LEAVING.replace('--trials 2', '--trials 1')} --out out")
    assert advice_of(typed(f"sweep {LEAVING} --json --out out")) == whole != []
    monkeypatch.delattr(one_run, "run_one")
    assert advice_of(typed(f"sweep {LEAVING} --json --out out")) == whole


@pytest.mark.slow
def test_the_cliff_is_on_the_screen_and_under_the_figure():
    vary = {"conditions.leaving": [0, 0.1, 0.3, 0.45], "cluster_size": [10, 30], "epsilon": [1, 5]}
    done = sweep("iris", vary=vary, engine="population", trials=1)
    lines = repr(done).splitlines()
    assert (len(done.advice), len(lines) <= 22) == (3, True)
    rows = [line.split()[:3] for line in lines if "%" in line]
    assert [set(column) for column in zip(*rows, strict=True)] == [set(map(str, values)) for values in vary.values()]
    assert " ".join(lines).count(CLIFF) == 1
    crowded = repr(replace(done, advice=done.advice * 3)).splitlines()
    assert (len(crowded) <= 22, ".advice has more advice" in " ".join(crowded)) == (True, True)
    figure = done.figure()
    texts = " ".join(text.get_text() for part in (figure, *figure.subfigs) for text in part.texts)
    assert CLIFF in texts.replace("\n", " ")


@pytest.mark.medium
def test_a_sweep_that_was_pickled_without_advice_can_be_printed():
    done = sweep("iris", vary={"cluster_size": [30]}, trials=1)
    del vars(done)["advice"]
    assert "iris" in repr(pickle.loads(pickle.dumps(done)))


@pytest.mark.parametrize(
    ("chosen", "words"),
    [
        (lambda _a, _b: True, "At every point"),
        (lambda a, _b: a == 2, "At a 2"),
        (lambda a, _b: a in (1, 3), "At a 1 or 3"),
        (lambda a, b: a > 1 and b == "x", "At a 2 to 6 and b x"),
        (lambda a, b: a == 6 or (a == 5 and b == "x"), "At 3 of the 4 points with a 5 or 6"),
        (lambda a, _b: a in (1, 2, 4, 6), "At 8 of the 12 points"),
    ],
)
def test_the_points_are_named_or_counted(chosen, words):
    varied = {"a": [1, 2, 3, 4, 5, 6], "b": ["x", "y"]}
    points = [{"a": a, "b": b} for a in varied["a"] for b in varied["b"]]
    some = [point for point in points if chosen(*point.values())]
    assert captions.where(varied, some) == words


@pytest.mark.medium
def test_a_varied_tolerated_loss_shows_its_price_in_flips():
    done = sweep("iris", vary={"mechanism.tolerated_loss": [0.05, 0.5]}, **IN_PYTHON)
    few, many = (point["mean_flip_probability"] for point in done.means)
    assert few < many
    assert re.search(rf"flips.*\n.* {few:.1%} .*\n.* {many:.1%} ", repr(done))
    assert any("flip probability" in axes.get_ylabel() for axes in done.figure().axes)
    assert "flips" not in repr(sweep("iris", vary={"epsilon": [1, 2]}, **IN_PYTHON))
