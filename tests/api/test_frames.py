"""The Python functions read a frame as the commands read a file."""

import numpy as np
import pytest
from scipy import sparse
from sklearn.compose import make_column_transformer
from sklearn.linear_model import LogisticRegression
from sklearn.pipeline import make_pipeline
from sklearn.preprocessing import FunctionTransformer, StandardScaler

import p2p_labeldp
from p2p_labeldp.data import user_tables
from p2p_labeldp.errors import ConfigurationError

pd = pytest.importorskip("pandas")
RANDOM = np.random.default_rng(0)
X, Y = pd.DataFrame(RANDOM.normal(size=(100, 2)), columns=["x", "y"]), RANDOM.integers(0, 2, 100)


class Typed:
    """A frame like that of polars: as one array, its truth values become numbers."""

    def __init__(self, frame):
        self.frame, self.columns = frame, list(frame.columns)

    def __getitem__(self, name):
        return self.frame[name]

    def __len__(self):
        return len(self.frame)

    def __array__(self, dtype=None, copy=None):
        return self.frame.to_numpy(dtype=object if "remark" in self.columns else float)


def test_any_name_is_a_feature_and_a_category_of_numbers_is_a_category():
    table = user_tables.from_arrays(X.assign(ward=pd.Categorical([3, 17, 40, 3] * 25)), Y)
    assert table.names == ("x", "y", "ward=17", "ward=3", "ward=40")


@pytest.mark.medium
def test_a_further_column_changes_no_other():
    frame = X.assign(smoker=X["x"] > 0)
    run = p2p_labeldp.simulate(X=Typed(frame), y=Y, seed=1)
    assert (run.predict(Typed(frame.assign(remark="a text"))) == run.predict(frame)).all()


@pytest.mark.medium
def test_new_rows_are_examined_and_notes_name_no_options():
    frame = X.assign(kids=[1, 2, 3, 4, 5, 6, 7, 8, 9, 999] * 10, weight=["60 kg", "70 kg"] * 50)
    with pytest.warns(UserWarning, match="'kids': 999 .* data.keep$"):
        run = p2p_labeldp.simulate(X=frame, y=Y, seed=1)
    assert [note.rpartition("; ")[2] for note in run.result.notes if "'kids'" in note] == [
        "a code for missing?",
        "the model and the effects take each as the nearest ordinary value",
    ]
    with pytest.warns(UserWarning, match="'x'.* far outside.* index 0$"):
        run.predict(frame[:1].assign(x=1000.0))
    with pytest.raises(ConfigurationError, match="is in lb, not in kg"):
        run.predict(frame.assign(weight="132 lb"))


def test_a_sparse_matrix_is_named():
    with pytest.raises(ConfigurationError, match=r"a sparse matrix given; use X\.toarray"):
        p2p_labeldp.simulate(X=sparse.csr_matrix(X), y=Y)


@pytest.mark.parametrize(
    "first", [make_column_transformer((StandardScaler(), ["x"])), FunctionTransformer(lambda array: array[:, :1])]
)
def test_the_inner_classifier_can_select_by_name_or_by_position(first):
    model = p2p_labeldp.LabelDPClassifier(make_pipeline(first, LogisticRegression())).fit(X, Y)
    assert (model.predict(X).shape, model.predict_proba(X).shape) == ((100,), (100, 2))
    assert model.estimator_[-1].n_features_in_ == 1


@pytest.mark.parametrize(("given", "predicted"), [("boolean", bool), ("Int64", np.int64)])
def test_predictions_have_the_type_of_nullable_labels(given, predicted):
    assert p2p_labeldp.LabelDPClassifier().fit(X, pd.Series(Y, dtype=given)).predict(X).dtype == predicted
