"""Texts as a sparse matrix or as a column of vectors get advice that leads to a model."""

import asyncio

import numpy as np
import pandas as pd
import pytest
from scipy import sparse

from p2p_labeldp import LabelDPClassifier, federate, open_round, release_labels, simulate
from p2p_labeldp.data import user_tables
from p2p_labeldp.data.user_tables.vector_advice import is_printed_vector
from p2p_labeldp.errors import ConfigurationError

VECTORS = np.random.default_rng(0).normal(size=(200, 6))
Y = np.arange(200) % 2


async def open_a_round(X):
    async with open_round(X, classes=[0, 1], epsilon=1.0, listen="127.0.0.1:0"):
        pass


CALLS = {
    "open_round": lambda X: asyncio.run(open_a_round(X)),
    "simulate": lambda X: simulate(X=X, y=Y),
    "release_labels": lambda X: release_labels(X, Y),
    "classifier": lambda X: LabelDPClassifier().fit(X, Y),
    "federate": lambda X: federate(X=X, y=Y, settings={"data.test_share": 0.2}),
}
REFUSAL = (ConfigurationError, TypeError, ValueError)


@pytest.mark.parametrize("call", CALLS.values(), ids=CALLS)
def test_a_matrix_of_words_is_to_be_reduced_and_not_made_dense(call):
    with pytest.raises(REFUSAL, match=r"sparse matrix with 1,500 columns.*TruncatedSVD") as refusal:
        call(sparse.csr_matrix(np.eye(200, 1500)))
    assert "toarray" not in str(refusal.value)


@pytest.mark.medium
@pytest.mark.parametrize("call", CALLS.values(), ids=CALLS)
@pytest.mark.parametrize("cells", [list(VECTORS), VECTORS.tolist()], ids=["arrays", "lists"])
@pytest.mark.parametrize("form", [pd.Series, lambda cells: pd.DataFrame({"vector": cells})], ids=["series", "frame"])
def test_a_column_of_vectors_is_to_be_split(call, cells, form):
    with pytest.raises(REFUSAL, match="each number of a vector its own column"):
        call(form(cells))


@pytest.mark.parametrize("kind", ["csv", "parquet"])
def test_a_file_of_vectors_names_the_column_and_the_remedy(tmp_path, kind):
    if kind == "parquet":
        pytest.importorskip("pyarrow")
    frame = pd.DataFrame({"vector": VECTORS.tolist(), "topic": Y})
    getattr(frame, f"to_{kind}")(tmp_path / f"t.{kind}", index=False)
    with pytest.raises(ConfigurationError, match=r"left out 'vector'.*its own column") as refusal:
        user_tables.load(tmp_path / f"t.{kind}", label="topic")
    assert "values vary" not in str(refusal.value)


def test_a_table_without_features_says_why_each_column_was_left_out(tmp_path):
    pd.DataFrame({"id": range(200), "site": "a", "age": VECTORS[:, 0], "ill": Y}).to_csv(
        tmp_path / "t.csv", index=False
    )
    with pytest.raises(ConfigurationError, match=r"'id': an identifier.*'site': it never changes.*'age': as asked"):
        user_tables.load(tmp_path / "t.csv", label="ill", choices=user_tables.Choices(leave_out=("age",)))


def test_only_lists_of_numbers_look_like_vectors():
    vectors = ["[ 0.1 -2.   3e-05]", "(1, 2)", "{0.5,0.25}", "0.1 0.2 0.3 0.4", "[np.float32(0.5), np.float32(1.0)]"]
    others = ["(030) 123 456", "030 12 34 56", "1.2.2020", "[1] see below", "10.0.0.1", "3.5 stars"]
    assert [text for text in vectors + others if is_printed_vector(text)] == vectors
