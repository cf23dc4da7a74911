"""A round of one cluster gives the share of each class."""

import numpy as np
import pytest

from p2p_labeldp import simulate
from p2p_labeldp.cli import main
from p2p_labeldp.experiment import single_cluster
from p2p_labeldp.protocol.round_outcome import CollectedRoster
from p2p_labeldp.reports.dashboard.page import closing_of
from p2p_labeldp.results.class_shares import Survey
from p2p_labeldp.results.result import NoisyReports


@pytest.mark.slow
def test_only_a_round_of_one_cluster_has_shares_and_shows_them():
    assert not simulate(data="breast-cancer", seed=0).result.shares
    result = simulate(data="breast-cancer", clusters=1, seed=0).result
    [malignant] = [share for share in result.shares if share.label == "malignant"]
    assert malignant.interval[0] < 212 / 569 < malignant.interval[1] < malignant.interval[0] + 0.1
    assert sum(share.share for share in result.shares) == pytest.approx(1)
    assert any(remark.startswith("share of 'malignant': ") for remark in closing_of(result)["remarks"])


@pytest.mark.slow
def test_the_terminal_and_the_page_show_the_shares(tmp_path, capsys):
    out = tmp_path / "out"
    assert not main(["run", "breast-cancer", "--engine=population", "--set=clusters.count=1", f"--out={out}"])
    assert "share of 'benign': " in capsys.readouterr().out
    assert not main(["report", str(out), f"--out={tmp_path / 'page.html'}"])
    assert "How common is each class?" in (tmp_path / "page.html").read_text(encoding="utf-8")


def test_the_share_is_that_of_the_pool():
    labels = np.array([0, 0, 1, 1, 1, 1])
    noisy = NoisyReports(peers=range(6), clusters=0 * labels, features=np.zeros((6, 1)), labels=labels)
    shares = single_cluster.estimate_shares([CollectedRoster(0, 9, 0.1, 1 / 81, 7)], noisy, [7], ("no", "yes"))
    assert shares[1].interval == Survey(members=7, reports=6, flip_probability=0.1, num_classes=2).interval(4)


def test_a_learner_explains_how_to_write_a_questionnaire_if_its_table_has_no_rows(tmp_path, capsys):
    (tmp_path / "q.csv").write_text("age,faculty\n")
    assert main(["learner", str(tmp_path / "q.csv"), "--classes=no,yes", "--epsilon=1"]) == 2
    assert "invented rows that have the extremes of each number and every category" in capsys.readouterr().err
