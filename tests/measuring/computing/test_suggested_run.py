"""The accuracy of ``measure`` is that of the run that it suggests, and it suggests no run that gives no model."""

import contextlib
import io
import json
import shlex
import tempfile
from pathlib import Path
from statistics import fmean

import numpy as np
import pytest
from hypothesis import example, given, settings
from hypothesis import strategies as st
from msgspec.structs import replace
from support import depth
from support.bugs import planted_faults

from p2p_labeldp import measure, simulate
from p2p_labeldp.cli import main
from p2p_labeldp.experiment import run_round
from p2p_labeldp.measuring.computing import one_size
from p2p_labeldp.measuring.row import OF_MODELS, from_line, to_line

pytestmark = pytest.mark.usefixtures("without_figure_files", "two_accuracy_runs")

X = np.random.default_rng(0).normal(size=(150, 3)).round(3)
Y = (X[:, 0] + X[:, 1] * X[:, 2] > 0).astype(int)
QUICK = {"trials": 100, "steps": 0}
FOR_REAL_PEERS = """
[data]
name = "breast-cancer"
peers = 90
[conditions]
message_loss = 0.1
[network]
discovery = "learner"
[policy]
epsilon = 2.0
"""
DATA = [
    "breast-cancer --set data.peers=90",
    "rows.csv --label y --leave-out c",
    "real.toml --set conditions.message_loss=0",
]


def printed(command):
    with contextlib.redirect_stdout(io.StringIO()) as out:
        assert main(shlex.split(command)) == 0
    return out.getvalue()


def suggested(answer, command):
    """Returns the suggested command of this name, without the program; None if there is none."""
    lines = [line.split(f" {command} ", 1) for line in answer.splitlines() if "--cluster-size" in line]
    return next((f"{command} {parts[1]}" for parts in lines if len(parts) == 2), None)


def measured(options):
    """Returns the answer of the command, and its rows."""
    answer = printed(f"measure {options} --trials 100 --steps 0 --quiet --out measured")
    return answer, [from_line(line) for line in Path("measured/measure.jsonl").read_text().splitlines()]


@contextlib.contextmanager
def in_folder_with_data():
    with tempfile.TemporaryDirectory() as folder, contextlib.chdir(folder):
        np.savetxt("rows.csv", np.c_[X, Y], fmt="%g", delimiter=",", header="a,b,c,y", comments="")
        Path("real.toml").write_text(FOR_REAL_PEERS)
        yield


@contextlib.contextmanager
def recorded_rounds():
    """Yields a list that gets the flips and the reports of every round."""
    rounds, play = [], run_round.play

    def recorded(prepared, progress):
        played = play(prepared, progress)
        noisy = played.noisy
        rounds.append((noisy.flips, list(noisy.peers), noisy.clusters.tolist(), noisy.labels.tolist()))
        return played

    with pytest.MonkeyPatch.context() as patch:
        patch.setattr(run_round, "play", recorded)
        yield rounds


def optional(option, values):
    return st.sampled_from(["", *(f"{option}{value}" for value in values)])


RESAMPLING = st.tuples(
    st.sampled_from(["", "--epsilon 2", "--flip 0.1"]),
    optional("--set conditions.leaving=", [0.01, 0.2, 0.4, 0.6]),
    optional("--adversary ", ["curious", "malicious"]),
    optional("--set mechanism.tolerated_loss=", [0, 0.25, 0.7]),
    optional("--set learner.method=", ["plain", "means", "risk"]),
).map(" ".join)
OTHER_MECHANISMS = st.sampled_from(
    ["--mechanism uniform_rr", "--mechanism cluster_rr", "--mechanism masked_counts --set mechanism.tolerated_loss=0.3"]
)


@pytest.mark.slow
@pytest.mark.timeout(3600)  # 300 examples can exceed the usual limit for a test that hangs, on a busy computer
@settings(max_examples=depth.choose(usual=8, full=300))
@given(
    data=st.sampled_from(DATA),
    size=st.integers(5, 30),
    mechanism=st.one_of(RESAMPLING, RESAMPLING.map(lambda options: f"{options} --model naive_bayes"), OTHER_MECHANISMS),
    seed=st.integers(0, 3),
)
@example(data=DATA[0], size=16, mechanism="", seed=0)
@example(data=DATA[1], size=24, mechanism="--set conditions.leaving=0.4", seed=0)
@example(data=DATA[2], size=9, mechanism="--set conditions.leaving=0.4 --adversary malicious --flip 0.1", seed=2)
def test_the_suggested_run_has_the_reports_and_the_accuracy(data, size, mechanism, seed):
    with in_folder_with_data():
        with recorded_rounds() as measured_rounds:
            answer, (row,) = measured(f"{data} --cluster-size {size} {mechanism} --seed {seed}")
        run = suggested(answer, "run")
        if not all(peers for _, peers, _, _ in measured_rounds):
            assert run is None
            assert (row.accuracy is None) == (row.runs_without_model == 2)
            assert answer.split()[:3] == ["Runs", "No", "model"]
            return
        with_next_seed = f"{run.replace(f' --seed {seed}', '')} --seed {seed + 1}"
        with recorded_rounds() as rounds:
            results = [json.loads(printed(f"{command} --json --quiet")) for command in (run, with_next_seed)]
        assert rounds == measured_rounds
        assert row.accuracy == pytest.approx(fmean(result["accuracy"]["private"] for result in results))
        assert row.accuracy_non_private == fmean(result["accuracy"]["non_private"] for result in results)
        if plan := suggested(answer, "plan"):
            printed(plan)


@pytest.mark.slow
def test_the_function_has_the_accuracy_of_simulate():
    (row,) = measure(X, Y, cluster_size=20, seed=4, settings={"conditions.leaving": 0.3}, **QUICK).rows
    of_round = {"cluster_size": 20, "conditions": {"leaving": 0.3}, "tolerated_loss": row.tolerated_loss}
    runs = [simulate(X, Y, seed=seed, engine="virtual", **of_round) for seed in (4, 5)]
    assert row.accuracy_runs == tuple(run.result.accuracy.private for run in runs)


@pytest.mark.slow
@pytest.mark.parametrize("adversary", ["curious", "malicious"])
def test_the_tolerated_loss_is_that_of_plan_and_is_shown(adversary):
    with in_folder_with_data():
        answer, rows = measured(f"{DATA[0]} --sizes 16,24 --set conditions.leaving=0.2 --adversary {adversary}")
    for row in rows:
        plan = f"plan --cluster-size {row.cluster_size} --epsilon 1 --leaving 0.2 --adversary {adversary} --json"
        assert row.tolerated_loss == json.loads(printed(plan))["tolerated_loss"]
        assert f" {row.tolerated_loss:.2f} " in answer
    assert suggested(answer, "plan").endswith("--leaving 0.2")


@pytest.mark.slow
def test_a_size_at_which_some_runs_give_no_model_is_named_first_and_is_not_suggested():
    options = "--sizes 8,80 --set conditions.leaving=0.25 --set mechanism.tolerated_loss=0.25 --seed 3"
    with in_folder_with_data():
        answer, (small, large) = measured(f"{DATA[0]} {options}")
    assert (small.runs_without_model, large.runs_without_model, large.accuracy_runs) == (0, 1, (large.accuracy,))
    assert [line.split()[-3:] for line in answer.splitlines() if line.endswith(" of 2")] == [
        ["2", "of", "2"],
        ["1", "of", "2"],
    ]
    assert "No model at size 80, in 1 of 2 runs" in answer.splitlines()[0]
    assert "raise mechanism.tolerated_loss" in answer.splitlines()[0]
    assert f"size 8: {100 * small.lost_cluster_share:.0f} % of the clusters sent no report" in answer
    assert "--cluster-size 8 " in suggested(answer, "run")


@pytest.mark.medium
def test_without_a_majority_every_form_of_the_answer_says_that_there_is_no_model(capsys):
    found = measure(X, Y, cluster_size=40, adversary="malicious", settings={"conditions.leaving": 0.8}, **QUICK)
    assert repr(found).startswith("No model at size 40, in 2 of 2 runs")
    assert "more than half" in found.rows[0].no_accuracy
    assert found._repr_html_().index("No model") < found._repr_html_().index("Privacy")
    with in_folder_with_data():
        options = f"{DATA[0]} --cluster-size 40 --set conditions.leaving=0.8 --adversary malicious"
        assert "Next" not in measured(options)[0]
        measured(f"{options} --json")
    assert "warning: no model at size 40" in capsys.readouterr().err


@pytest.mark.slow
@pytest.mark.parametrize(
    ("noise", "leaving", "is_kept"), [({"flip": 0.1}, 0, True), ({"flip": 0.1}, 0.4, False), ({"epsilon": 1}, 0, False)]
)
def test_a_row_of_0_11_0_keeps_its_audit_but_no_accuracy_of_other_rounds(
    tmp_path, monkeypatch, noise, leaving, is_kept
):
    arguments = {"cluster_size": 20, "settings": {"conditions.leaving": leaving}, "out": tmp_path, **noise, **QUICK}
    (row,) = measure(X, Y, **arguments).rows
    new_fields = dict.fromkeys(["tolerated_loss", "runs_without_model", "lost_cluster_share"])
    earlier = replace(row, version="0.11.0", accuracy=0.123, no_accuracy="an old reason", **new_fields)
    (tmp_path / "measure.jsonl").write_text(to_line(earlier))
    monkeypatch.setattr(one_size, "_cluster_audit", lambda *_: pytest.fail("audited again"))
    assert measure(X, Y, **arguments).rows == (earlier if is_kept else replace(row, version="0.11.0"),)


@pytest.mark.slow
def test_a_given_default_of_the_tolerated_loss_does_not_continue_with_the_planned_one(tmp_path):
    leaving = {"conditions.leaving": 0.1}
    arguments = {"cluster_size": 20, "out": tmp_path, **QUICK}
    (planned,) = measure(X, Y, settings=leaving, **arguments).rows
    (given_default,) = measure(X, Y, settings=leaving | {"mechanism.tolerated_loss": 0.25}, **arguments).rows
    assert planned.config_hash == given_default.config_hash
    assert (planned.tolerated_loss, given_default.tolerated_loss) == (0.3, 0.25)


@pytest.mark.medium
def test_a_variant_of_the_user_has_no_tolerated_loss():
    arguments = {"cluster_size": 40, "mechanism": planted_faults.SometimesTrue, **QUICK}
    with pytest.warns(UserWarning, match="tolerated_loss has no effect on a mechanism of your own"):
        measure(X, Y, settings={"mechanism.tolerated_loss": 0.3}, **arguments)


def test_every_field_that_the_models_give_is_renewed_in_a_saved_row(monkeypatch):
    records, of_models = [], one_size._of_models
    monkeypatch.setattr(one_size, "_of_models", lambda *given: records.append(of_models(*given)) or records[-1])
    measure(X, Y, cluster_size=40, flip=0.1, model="naive_bayes", **QUICK)
    assert {*records[0], "no_accuracy"} == set(OF_MODELS)
