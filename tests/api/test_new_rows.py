"""All models read arrays like frames, and say when values or labels are missing."""

import copy
from functools import cache

import numpy as np
import pytest

from p2p_labeldp import ConfigurationError, federate, simulate

pd = pytest.importorskip("pandas")
pytestmark = pytest.mark.usefixtures("own_state")

RANDOM = np.random.default_rng(0)
AGE, MARKER, NOISE = RANDOM.normal(size=(3, 200))
TABLE = pd.DataFrame(
    {
        "age": (50 + 10 * AGE).round(1),
        "marker": np.where(RANDOM.random(200) < 0.2, np.nan, MARKER.round(2)),
        "sex": RANDOM.choice(["female", "male"], 200),
        "smoker": pd.Categorical(RANDOM.choice([1, 2], 200)),
        "treated": RANDOM.random(200) < 0.5,
        "id": range(1, 201),
    },
    index=range(1000, 1200),
)
X = TABLE[["age", "marker", "sex"]]
Y = np.where(AGE + MARKER + NOISE > 0, "None", "severe")
KINDS = ["simulate", "federate", "as_classifier"]


@cache
def model_of(kind):
    if kind == "federate":
        return federate(X=X, y=Y, seed=0, settings={"updates.rounds": 2})
    return model_of("simulate").as_classifier() if kind == "as_classifier" else simulate(X=X, y=Y, seed=0)


@pytest.mark.slow
@pytest.mark.filterwarnings("ignore:the model does not use")
@pytest.mark.parametrize("columns", ["age marker sex", "age id", "age smoker", "age marker treated id"])
def test_an_array_gets_the_scores_of_its_frame_and_encoded_rows_still_work(columns):
    frame = TABLE[columns.split()]
    done = simulate(X=frame, y=Y, seed=0)
    complete = frame.dropna()
    for model in (done, done.as_classifier()):
        assert model.predict_proba(frame.to_numpy()) == pytest.approx(done.predict_proba(frame))
        if "sex" not in frame:
            assert model.predict_proba(complete.to_numpy(dtype=float)) == pytest.approx(done.predict_proba(complete))
    assert done.predict_proba(done.noisy.features) == pytest.approx(done.model.predict_proba(done.noisy.features))


@pytest.mark.medium
@pytest.mark.filterwarnings("ignore")
def test_an_array_that_can_be_read_in_both_ways_is_refused_and_both_ways_out_work():
    done = simulate(X=TABLE[["age", "smoker"]], y=Y, seed=0)
    with pytest.raises(ConfigurationError, match=r"^X: .* do not show whether .*as_classifier\(\).* attribute model"):
        done.predict_proba([[50.0, 1.0]])
    as_table = done.as_classifier().predict_proba([[50.0, 1.0]])
    assert as_table == pytest.approx(done.model.predict_proba(np.array([[50.0, 0.0]])))


@pytest.mark.slow
@pytest.mark.filterwarnings("ignore:the model does not use")
@pytest.mark.parametrize("columns", ["id age marker", "age smoker"])
def test_the_mean_of_encoded_rows_is_still_read_as_encoded(columns):
    done = simulate(X=TABLE[columns.split()], y=Y, seed=0)
    mean = done.noisy.features.mean(axis=0, keepdims=True)
    assert done.predict_proba(mean) == pytest.approx(done.model.predict_proba(mean))


@pytest.mark.medium
def test_private_updates_read_an_array_like_their_frame():
    assert np.array_equal(model_of("federate").predict_proba(X.to_numpy()), model_of("federate").predict_proba(X))


def test_private_updates_warn_of_many_unknown_categories_but_not_of_a_rare_one():
    model_of("federate").predict(X.assign(sex=["diverse", *X.sex[1:]]))
    with pytest.warns(UserWarning, match=r"'sex' has none of the known .*write them as \['female', 'male'\]"):
        model_of("federate").predict(X.assign(sex=["diverse"] * 150 + [*X.sex[150:]]))


@pytest.mark.filterwarnings("ignore")
def test_private_updates_refuse_a_recoded_column():
    with pytest.raises(ConfigurationError, match=r"^X: 'sex' has none of the known .*write them as \['female', 'male'"):
        model_of("federate").predict(X.assign(sex=(X.sex == "male").astype(int)))
    assert len(model_of("federate").predict(X.assign(sex=None))) == len(X)


@pytest.mark.medium
def test_an_explainer_can_clear_the_names_and_a_library_can_probe_with_zeros():
    model = copy.deepcopy(model_of("as_classifier"))
    model.feature_names_in_ = None
    assert np.array_equal(model.predict_proba(X.to_numpy()), model.predict_proba(X))
    assert model.predict(np.zeros((1, model.n_features_in_)))[0] in model.classes_
    with pytest.raises(ConfigurationError, match="was not in the training table"):
        model.predict(np.zeros((2, model.n_features_in_)))


@pytest.mark.parametrize("kind", ["federate", "as_classifier"])
def test_a_new_gap_gets_a_warning_with_the_index_of_its_row(kind):
    with pytest.warns(UserWarning, match="missing in 'age'.*: index 1002$"):
        model_of(kind).predict(X.assign(age=X.age.where(X.index != 1002)))


@pytest.mark.slow
def test_a_gap_in_an_array_gets_the_median_and_a_warning():
    features = np.column_stack([AGE + 5, MARKER])
    model = simulate(X=features, y=Y, seed=0, test_size=0).as_classifier()
    with pytest.warns(UserWarning, match="missing in 'x0'"):
        assert model.predict_proba([[np.nan, 0]]) == pytest.approx(model.predict_proba([[np.median(AGE + 5), 0]]))
    with pytest.warns(UserWarning, match="the median replaces 1 missing"):
        federate(X=features, y=Y, seed=0, settings={"updates.rounds": 2}).predict([[np.nan, 0]])


@pytest.mark.parametrize("kind", KINDS)
def test_a_column_that_had_gaps_gets_a_warning_only_if_it_has_become_empty(kind):
    model_of(kind).predict(X[:3].assign(marker=np.nan))
    with pytest.warns(UserWarning, match="'marker' is missing in all 200 rows"):
        model_of(kind).predict(X.assign(marker=np.nan))


@pytest.mark.medium
@pytest.mark.parametrize("kind", KINDS)
@pytest.mark.parametrize("gap", [None, np.nan, pd.NA, pd.NaT, "", " ", "n/a"], ids=repr)
def test_the_score_leaves_out_rows_without_a_label(kind, gap):
    model = model_of(kind)
    weights = np.arange(200)
    labels = [*[gap] * 50, *Y[50:]]
    right = np.average(model.predict(X)[50:] == Y[50:], weights=weights[50:])
    for given in (labels, pd.Series(labels, dtype="category")):
        assert model.score(X, given, sample_weight=weights) == pytest.approx(right)


@pytest.mark.filterwarnings("ignore")
@pytest.mark.parametrize("kind", KINDS)
def test_the_score_refuses_a_lost_class_and_labels_that_are_no_class(kind):
    model = model_of(kind)
    with pytest.raises(ConfigurationError, match=r"class 'None'.*keep_default_na=False"):
        model.score(X, np.where(Y == "None", None, Y))
    with pytest.raises(ConfigurationError, match=r"y: not all labels are among.*accuracy_score"):
        model.score(X, ["mild", *Y[1:]])
    with pytest.raises(ConfigurationError, match="y: not all labels are among"):
        model.score(X, (Y == "severe").astype(int))
    with pytest.raises(ConfigurationError, match="y: some rows have no label"):
        model.score(X, [None] * 200)
    with pytest.raises(ConfigurationError, match="sample_weight: 2 weights given for 200 rows"):
        model.score(X, Y, sample_weight=[1, 2])


@pytest.mark.slow
@pytest.mark.parametrize("features", [X, np.column_stack([AGE, MARKER])], ids=["frame", "array"])
def test_training_warns_of_rows_without_a_label(features):
    labels = np.where(np.arange(200) % 5 == 0, None, Y)
    with pytest.warns(UserWarning, match=r"^rows without a label.*keep_default_na=False"):
        simulate(X=features, y=labels, seed=0)
    with pytest.warns(UserWarning, match="a protected row without one counts as .*keep_default_na=False"):
        federate(X=features, y=labels, seed=0, settings={"updates.rounds": 2})
