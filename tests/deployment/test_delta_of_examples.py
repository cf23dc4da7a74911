"""``deploy`` checks delta for the clusters that its given examples fill, and not for those of the data set."""

import json

import pytest

from p2p_labeldp import load
from p2p_labeldp.cli import main
from p2p_labeldp.experiment import prepare

SETTINGS = ["clusters.count=2", "clusters.minimum_size=8"]


@pytest.mark.slow
def test_examples_that_leave_a_cluster_small_get_the_warning(tmp_path, capsys):
    prepared = prepare(load("breast-cancer", ["data.peers=100", *SETTINGS]), engine="virtual", seed=None)
    assert prepared.sizes.min() >= 20
    for peer in range(100):
        row = prepared.split.train_features[prepared.clusters == (peer < 10)][0]
        (tmp_path / f"{peer}.json").write_text(json.dumps({"features": row.tolist(), "label": "benign"}))
    options = [
        "--peers",
        "100",
        "--shards",
        "2",
        "--set",
        SETTINGS[0],
        "--set",
        SETTINGS[1],
        "--examples",
        str(tmp_path),
    ]
    assert main(["deploy", "compose", "breast-cancer", *options, "--out", str(tmp_path / "round")]) == 0
    assert "delta will be 1/100 in a cluster of 10" in capsys.readouterr().err
