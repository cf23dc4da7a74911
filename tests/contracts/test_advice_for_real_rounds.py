"""Advice from a simulation holds for a real round, whose learner is malicious, or it says that it does not."""

import pytest
from support.commands.printed_output import words_of

from p2p_labeldp.cli import main
from p2p_labeldp.comparing.output import verdict
from p2p_labeldp.config.tolerated_loss import MAJORITY_IN_REAL_ROUNDS

pytestmark = [pytest.mark.medium, pytest.mark.usefixtures("coarse_accountant", "without_figure_files")]

IRIS = "iris --engine population --cluster-size 40 --model naive_bayes"
MEASURE = "measure cluster-sizes --sizes 16 --trials 200 --steps 0 --model naive_bayes --out sizes"


@pytest.fixture
def said(capsys, tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)

    def run(command):
        assert main(command.split()) == 0
        out, err = capsys.readouterr()
        return words_of(err + out)

    return run


@pytest.mark.usefixtures("two_accuracy_runs")
@pytest.mark.parametrize(
    "command",
    [
        f"run {IRIS} --set conditions.leaving={{}}",
        f"sweep {IRIS} --trials 1 --vary conditions.leaving={{}}",
        f"{MEASURE} --set data.name=breast-cancer --set conditions.leaving={{}}",
    ],
    ids=["run", "sweep", "measure"],
)
def test_a_tolerated_loss_above_a_half_comes_with_its_limit(said, command):
    assert MAJORITY_IN_REAL_ROUNDS in said(command.format(0.6))
    assert MAJORITY_IN_REAL_ROUNDS not in said(command.format(0.15) + " --set mechanism.tolerated_loss=0.05")


def test_the_warning_before_a_run_names_the_largest_loss_that_helps(said):
    assert "in a real round, no value above 0.5 helps" in said(f"run {IRIS} --set conditions.leaving=0.3")


def test_a_plan_for_exactly_half_of_the_members_names_the_majority(said):
    assert "but more than half against" in said("plan --cluster-size 20 --epsilon 1 --tolerated-loss 0.5")


@pytest.mark.slow
@pytest.mark.parametrize(("key", "is_limited"), [("masked_feature_sums", True), ("masked_counts", False)])
def test_a_recommended_mechanism_says_if_real_peers_cannot_run_it(said, monkeypatch, key, is_limited):
    def recommended(comparison):
        return next(row for row in comparison.rows if row.key == key)

    monkeypatch.setattr(verdict, "recommended", recommended)
    assert ("real peers cannot run it" in said("compare iris --trials 2")) == is_limited


@pytest.mark.slow
def test_the_curves_name_the_mechanisms_of_real_peers(said):
    assert "Real peers can run only resampling and masked counts." in said("compare iris --trials 2 --epsilons 1,2")


@pytest.mark.slow
def test_clusters_that_a_bad_network_has_lost_may_be_more_in_a_real_round(said):
    lossy = "run iris --engine virtual --peers 40 --cluster-size 20 --loss 0.7 --set exchange.patience=1"
    assert "but against the malicious learner of a real round" in said(lossy)
