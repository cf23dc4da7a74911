"""Trains a random forest on private labels, for a table with texts and missing values.

    python examples/own_model.py

`LabelDPClassifier` clusters the rows before it releases their labels, so it needs numeric features without missing
values, even if the model does not. The program therefore puts an encoder and an imputer before it. It needs pandas.

The labels of the training rows are protected with epsilon 1. Those of the test rows are not, because the accuracy is
computed from them. A step that reads the labels, such as `SelectKBest`, belongs inside `LabelDPClassifier`, where it
gets only the released ones.
"""

from operator import methodcaller

import pandas as pd
from sklearn.compose import ColumnTransformer, make_column_selector, make_column_transformer
from sklearn.datasets import load_breast_cancer
from sklearn.ensemble import RandomForestClassifier
from sklearn.impute import SimpleImputer
from sklearn.model_selection import train_test_split
from sklearn.pipeline import Pipeline, make_pipeline
from sklearn.preprocessing import FunctionTransformer, OneHotEncoder

from p2p_labeldp import LabelDPClassifier


def new_encoder() -> ColumnTransformer:
    """Fills the gaps among numbers with the median, and gives each value of any other column a feature of its own."""
    # OneHotEncoder refuses pd.NA and mixed types, so it gets every value as a text.
    as_texts = FunctionTransformer(methodcaller("astype", str), feature_names_out="one-to-one")
    return make_column_transformer(
        (SimpleImputer(strategy="median"), make_column_selector(dtype_include="number")),
        remainder=make_pipeline(as_texts, OneHotEncoder(handle_unknown="ignore", sparse_output=False)),
    ).set_output(transform="pandas")  # so that messages and `keep` have the names of your columns


def train(table: pd.DataFrame, labels: pd.Series) -> Pipeline:
    """Releases the labels once, and returns a model that takes rows like those of `table`."""
    encoder = new_encoder()
    forest = RandomForestClassifier(min_samples_leaf=5)
    model = make_pipeline(encoder, LabelDPClassifier(forest, epsilon=1.0))
    return model.fit(table, labels)


def main() -> None:
    table, labels = load_breast_cancer(return_X_y=True, as_frame=True)  # or your table, without names and ids
    table["size"] = ["large" if area > 600 else "small" for area in table["mean area"]]
    table.loc[::10, ["size", "mean radius"]] = None

    train_rows, test_rows, train_labels, test_labels = train_test_split(table, labels)  # this also shuffles, as it must
    model = train(train_rows, train_labels)
    print(f"The accuracy on {len(test_labels)} test rows is {model.score(test_rows, test_labels):.2f}.")


if __name__ == "__main__":
    main()
