"""A learner's round is made of public data only."""

import json

import numpy as np
import pytest

from p2p_labeldp import config, experiment
from p2p_labeldp.data.labels import LabelSpace
from p2p_labeldp.errors import ConfigurationError
from p2p_labeldp.experiment.real_round import public_round

ROWS = np.random.default_rng(0).normal(size=(300, 2))
READING = public_round.numbers(2, LabelSpace(classes=("no", "yes")))


def fitted(rows, *settings):
    chosen = config.from_mapping({"data": {"name": "rows"}}, settings)
    return public_round.of_features(chosen, rows, READING, suggest=True)


def prepared_table(folder, labels):
    folder.mkdir()
    lines = [f"{a:.4f},{'ab'[int(b > 0)]},{label}" for (a, b), label in zip(ROWS, labels, strict=True)]
    (folder / "t.csv").write_text("\n".join(["age,ward,sick", *lines]))
    data = {"csv": str(folder / "t.csv"), "label": "sick", "classes": ["no", "yes"], "read": ["sick:rare=yes"]}
    return experiment.prepare(
        config.from_mapping({"data": data, "clusters": {"count": 3}}), engine="processes", seed=None
    )


def test_file_for_the_learner_is_the_same_whatever_the_labels_are(tmp_path):
    one = prepared_table(tmp_path / "one", ["rare", *["no", "yes", "no"] * 99, "no", "no"])
    other = prepared_table(tmp_path / "other", [*["yes"] * 200, *["no"] * 99, "rare"])
    text = public_round.of(one).to_json()
    assert text == public_round.of(other).to_json()
    assert "rare" not in text
    assert str(tmp_path) not in text
    (tmp_path / "r.public.json").write_text(text)
    again = public_round.read(str(tmp_path / "r.public.json"), ["exchange.deadlines.join=7"]).prepared()
    assert again.study.terms.clustering == one.study.terms.clustering
    assert again.reading == one.reading
    assert (again.pace.join, len(again.split.train_labels)) == (7, 0)
    assert again.pace.exchange >= 30  # the shortest default of real parties


@pytest.mark.parametrize("change", [{"sizes": [1]}, {"sizes": [10**12]}, {"version": 2}, {"clustering": {}}])
def test_damaged_file_is_refused(tmp_path, change):
    (tmp_path / "r").write_text(json.dumps(json.loads(fitted(ROWS).to_json()) | change))
    with pytest.raises(ConfigurationError):
        public_round.read(str(tmp_path / "r")).prepared()


def test_clusters_do_not_depend_on_the_order_of_the_rows():
    assert fitted(ROWS) == fitted(ROWS[::-1])


@pytest.mark.parametrize(("peers", "least"), [(30, 30), (100, 30), (300, 20), (3000, 30)])
def test_clusters_are_made_for_the_peers_and_not_for_the_rows(peers, least):
    sizes = fitted(ROWS, f"exchange.quorum={peers}").sizes
    assert min(sizes) >= least
    assert peers <= sum(sizes) <= peers + len(sizes)
