"""The learner says what a lower turnout costs, and its remedy has been tried."""

import re

import numpy as np
import pytest

from p2p_labeldp.config import from_mapping
from p2p_labeldp.experiment.real_round import low_turnout, public_round
from p2p_labeldp.protocol.learner.rosters.merging import Grouping


def test_the_estimate_agrees_with_a_simulation():
    """The standard error is below 0.002, so another seed fails with a probability below 1e-6."""
    sizes = [20, 24, 31, 60]
    came = np.random.default_rng(0).binomial(sizes, 0.8, size=(20_000, 4))
    assert low_turnout.lost_fraction(sizes, 20) == pytest.approx(came[came < 20].sum() / came.sum(), abs=0.01)


def test_a_single_cluster_needs_a_smaller_minimum_size():
    assert "--set clusters.minimum_size=13 " in low_turnout.note([22], 20, lambda _count: [22])
    assert low_turnout.note([60], 20, lambda _count: [60]) == ""


def test_advice_says_if_its_size_rules_out_the_dialogue():
    assert re.search("minimum_size=6 .* 8 or more if .* dialogue", low_turnout.note([12], 8, lambda _count: [12]))
    assert "dialogue" not in low_turnout.note([22], 20, lambda _count: [22])
    assert "dialogue" in low_turnout.explain_declined_merging(Grouping(useful_minimum=7))
    assert "dialogue" not in low_turnout.explain_declined_merging(Grouping(useful_minimum=8))


@pytest.mark.slow
def test_the_suggested_number_of_clusters_ends_the_note(tmp_path):
    table = tmp_path / "features.csv"
    np.savetxt(table, np.random.default_rng(0).normal(size=(200, 2)), "%.2f", ",", header="a,b", comments="")

    def notes(count):
        said, data = [], {"csv": str(table), "label": "label", "classes": ["no", "yes"]}
        config = from_mapping({"data": data, "clusters": {"count": count}}, deployed=True)
        public_round.of_table(config, suggest=False, say=said.append)
        return [line for line in said if "peers come" in line]

    [note] = notes(9)
    assert "80 % of the 200 expected peers" in note
    assert notes(int(re.search(r"--clusters (\d+) avoids", note)[1])) == []
