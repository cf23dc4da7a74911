"""The errors about a model of one's own point to a recipe, which works on tables with texts and gaps."""

from functools import partial
from pathlib import Path

import numpy as np
import pandas as pd
import pytest
from sklearn.linear_model import LogisticRegression
from sklearn.pipeline import make_pipeline
from sklearn.preprocessing import OneHotEncoder
from support.manual.markdown import parse_blocks

from p2p_labeldp import ConfigurationError, LabelDPClassifier, compare, release_labels, simulate

pytestmark = [pytest.mark.medium, pytest.mark.filterwarnings("ignore::p2p_labeldp.errors.PrivacyWarning")]

GUIDE = "docs/guide/python.md"
RNG = np.random.default_rng(0)
FRAME = pd.DataFrame({"score": RNG.normal(size=600), "job": RNG.choice(["cook", "nurse", "clerk"], 600), "site": 1})
LABELS = {2: np.where(FRAME["job"] == "cook", "ill", "well"), 3: pd.factorize(FRAME["job"])[0] + 5}
FRAME.loc[::40, ["score", "job"]] = None
DUMMIES = pd.get_dummies(FRAME)
Y = LABELS[2]

ATTEMPTS = {
    "simulate": lambda: simulate(FRAME, Y, model=LogisticRegression()),
    "compare": lambda: compare(FRAME, Y, model=LogisticRegression()),
    "texts": lambda: LabelDPClassifier().fit(FRAME, Y),
    "array of texts": lambda: LabelDPClassifier().fit(FRAME.to_numpy().astype(str), Y),
    "categories": lambda: LabelDPClassifier().fit(FRAME.astype({"job": "category", "site": bool}), Y),
    "gaps": lambda: LabelDPClassifier().fit(DUMMIES, Y),
    "gaps of pandas": lambda: LabelDPClassifier().fit(DUMMIES.convert_dtypes().astype(object), Y),
    "gaps in new rows": lambda: LabelDPClassifier().fit(DUMMIES.fillna(0), Y).predict(DUMMIES),
    "sparse encoder": lambda: make_pipeline(OneHotEncoder(), LabelDPClassifier()).fit(FRAME, Y),
    "release with texts": lambda: release_labels(FRAME, Y),
    "release with gaps": lambda: release_labels(DUMMIES, Y),
}
TABLES = {
    "texts": FRAME,
    "other types": FRAME.astype({"job": "category", "score": "Float64", "site": bool}),
    "gaps of pandas": FRAME.convert_dtypes(),
    "numbers among texts": FRAME.astype({"job": object}).replace({"job": {"clerk": 3}}),
    "no texts": DUMMIES.astype(float),
    "no numbers": FRAME[["job"]],
}


def follow_recipe(X, y):
    """Runs the guide's example with seeds on another table, and returns its variables."""
    section = (Path(__file__).parents[2] / GUIDE).read_text("utf-8").partition("\n### Your own model\n")[2]
    imports, _table, steps = parse_blocks(section)[0].code.split("\n\n")
    names = {"X": X, "y": y}
    exec(imports, names)
    for name in ("LabelDPClassifier", "RandomForestClassifier", "train_test_split"):
        names[name] = partial(names[name], random_state=0)
    exec(steps, names)
    return names


@pytest.mark.parametrize("attempt", ATTEMPTS)
def test_each_error_is_one_line_that_points_to_the_recipe(attempt):
    with pytest.raises((ConfigurationError, TypeError, ValueError), match=f"^(X|model): .*{GUIDE}#your-own-model.*$"):
        ATTEMPTS[attempt]()


@pytest.mark.parametrize("table", TABLES)
def test_the_recipe_trains_a_model_that_reads_the_rows(table):
    assert follow_recipe(TABLES[table], Y)["model"].score(TABLES[table], Y) > 0.9


def test_new_rows_can_have_new_texts_and_gaps():
    model = follow_recipe(FRAME, Y)["model"]
    assert model.predict(FRAME.assign(job="pilot", site=np.nan)).shape == Y.shape


def test_the_encoder_also_serves_released_labels_and_the_predictions_of_a_run():
    y = LABELS[3]
    names = follow_recipe(FRAME, y)
    assert release_labels(names["encoder"].fit_transform(FRAME), y).y.shape == y.shape
    run = simulate(FRAME, y, labels="as given", seed=0)
    model = make_pipeline(names["encoder"], names["forest"]).fit(FRAME, run.predict(FRAME))
    assert model.score(FRAME, y) > 0.9
