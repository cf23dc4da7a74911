"""The errors about a model of one's own point to a recipe, which works on tables with texts and gaps."""

import re
from functools import partial

import numpy as np
import pandas as pd
import pytest
from sklearn.ensemble import RandomForestClassifier
from sklearn.linear_model import LogisticRegression
from sklearn.pipeline import make_pipeline
from sklearn.preprocessing import OneHotEncoder
from support.manual.pages import read_page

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
    "gaps in new rows": lambda: LabelDPClassifier(random_state=0).fit(DUMMIES.fillna(0), Y).predict(DUMMIES),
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


@pytest.fixture
def example():
    """The names of the program that the guide quotes, with seeds."""
    names = {"__name__": "example"}
    exec(read_page("examples/own_model.py"), names)
    for name in ("LabelDPClassifier", "RandomForestClassifier", "train_test_split"):
        names[name] = partial(names[name], random_state=0)
    return names


@pytest.mark.parametrize("attempt", ATTEMPTS)
def test_each_error_is_one_line_that_points_to_the_recipe(attempt):
    with pytest.raises((ConfigurationError, TypeError, ValueError), match=f"^(X|model): .*{GUIDE}#your-own-model.*$"):
        ATTEMPTS[attempt]()


def test_the_example_prints_its_accuracy(example, capsys):
    example["main"]()
    printed = re.fullmatch(r"The accuracy on 143 test rows is (.*)\.\n", capsys.readouterr().out)
    assert float(printed[1]) > 0.85


@pytest.mark.parametrize("table", TABLES)
def test_the_recipe_trains_a_model_that_reads_the_rows(table, example):
    assert example["train"](TABLES[table], Y).score(TABLES[table], Y) > 0.9


def test_the_encoded_features_are_named_after_their_columns(example):
    """Warnings and notes show these names."""
    names = example["new_encoder"]().fit_transform(FRAME).columns
    assert {"simpleimputer__score", "remainder__job_cook"} <= set(names)


def test_new_rows_can_have_new_texts_and_gaps(example):
    model = example["train"](FRAME, Y)
    assert model.predict(FRAME.assign(job="pilot", site=np.nan)).shape == Y.shape


def test_the_encoder_also_serves_released_labels_and_the_predictions_of_a_run(example):
    y = LABELS[3]
    encoder, forest = example["new_encoder"](), RandomForestClassifier(min_samples_leaf=5, random_state=0)
    assert release_labels(encoder.fit_transform(FRAME), y, keep="*job*").y.shape == y.shape
    run = simulate(FRAME, y, seed=0, settings={"data.keep": ["job"]})
    model = make_pipeline(encoder, forest).fit(FRAME, run.predict(FRAME))
    assert model.score(FRAME, y) > 0.9
