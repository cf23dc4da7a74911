"""The errors about a model of one's own give advice that works on a data frame with text columns."""

import re

import numpy as np
import pandas as pd
import pytest
from sklearn.compose import make_column_transformer
from sklearn.linear_model import LogisticRegression
from sklearn.pipeline import make_pipeline
from sklearn.preprocessing import OneHotEncoder

from p2p_labeldp import ConfigurationError, LabelDPClassifier, simulate

pytestmark = [pytest.mark.medium, pytest.mark.filterwarnings("ignore::p2p_labeldp.errors.PrivacyWarning")]

RNG = np.random.default_rng(0)
FRAME = pd.DataFrame({"score": RNG.normal(size=600), "job": RNG.choice(["cook", "nurse", "clerk"], 600), "site": 1})
LABELS = {2: np.where(FRAME["job"] == "cook", "ill", "well"), 3: pd.factorize(FRAME["job"])[0] + 5}


@pytest.mark.parametrize("classes", LABELS)
def test_the_code_in_the_error_of_simulate_trains_a_model_that_reads_the_rows(classes):
    y = LABELS[classes]
    with pytest.raises(ConfigurationError, match="encode any text columns") as refused:
        simulate(X=FRAME, y=y, model=LogisticRegression())
    steps = re.search(
        r"with (X = .*); call (.*), and then (.*), or with three or more classes (.*)", str(refused.value)
    )
    encode, call, for_two, for_more = steps.groups()
    estimator = LogisticRegression()
    names = {"X": FRAME, "y": y, "pandas": pd, "estimator": estimator}
    names["simulate"] = lambda **arguments: simulate(**arguments, seed=0)
    exec("\n".join([encode, call, for_two if classes == 2 else for_more]), names)
    assert estimator.score(names["X"], y) > 0.9


@pytest.mark.parametrize("rows", [FRAME, FRAME.to_numpy(str)], ids=["frame", "array"])
def test_the_classifier_says_that_texts_need_encoding(rows):
    with pytest.raises(ValueError, match=r"^X: .*; text columns need encoding.*get_dummies.*OneHotEncoder"):
        LabelDPClassifier().fit(rows, LABELS[2])


@pytest.mark.parametrize("classes", LABELS)
def test_the_classifier_takes_both_encodings_that_it_advises(classes):
    y = LABELS[classes]
    dummies = pd.get_dummies(FRAME)
    model = LabelDPClassifier(LogisticRegression(), random_state=0)
    assert model.fit(dummies, y).score(dummies, y) > 0.9
    with pytest.raises(ValueError, match="text columns need encoding"):
        model.predict(dummies.assign(score="high"))
    encoder = make_column_transformer((OneHotEncoder(sparse_output=False), ["job"]), remainder="passthrough")
    assert make_pipeline(encoder, model).fit(FRAME, y).score(FRAME, y) > 0.9
