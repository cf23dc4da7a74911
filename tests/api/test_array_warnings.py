"""Python callers are warned of features, row orders and seeds that reveal labels. Any other warning fails a test."""

import warnings

import numpy as np
import pandas as pd
import pytest
from scipy import sparse

from p2p_labeldp import Accountant, LabelDPClassifier, measure, release_labels
from p2p_labeldp.api.array_warnings import about_order
from p2p_labeldp.errors import PrivacyWarning

RANDOM = np.random.default_rng(0)
X, Y = RANDOM.normal(size=(60, 2)), RANDOM.permutation(np.arange(60) % 3)
GROUPS = np.arange(60) % 2


def fit(features, labels, **options):
    return LabelDPClassifier().fit(features, labels, **options)


@pytest.mark.medium
@pytest.mark.parametrize("call", [release_labels, fit])
@pytest.mark.parametrize(
    ("features", "labels", "sentence"),
    [
        (X, np.sort(Y), "sorted by their label"),
        (pd.DataFrame({"age": X[:, 0], "diagnosis": Y}), Y, "'diagnosis' alone reveals the label of 100%"),
        (np.column_stack([X, Y == 1]), Y, "'x2' alone reveals which rows have one of the classes"),
        (np.vstack([X[:58], X[:2]]), Y, "2 rows have the features of an earlier row"),
    ],
)
def test_data_that_reveal_labels_get_one_warning_at_the_callers_line(call, features, labels, sentence):
    with pytest.warns(PrivacyWarning, match=sentence) as caught:
        call(features, labels)
    assert [one.filename for one in caught] == [__file__]


@pytest.mark.slow
def test_measure_warns_of_a_column_that_reveals_the_label():
    with pytest.warns(PrivacyWarning, match="'diagnosis' alone reveals the label"):
        measure(X=pd.DataFrame({"age": X[:, 0], "diagnosis": Y % 2}), y=Y % 2, sizes=[8], trials=200, steps=0)


def test_a_label_among_text_columns_is_found():
    frame = pd.DataFrame({"age": X[:, 0], "finding": np.array(["a", "b", "c"])[Y]})
    with pytest.warns(PrivacyWarning, match="'finding' alone reveals"):
        release_labels(frame, Y, groups=GROUPS)


@pytest.mark.parametrize("features", [X, None, sparse.csr_matrix(X), ["a text"] * 60, np.where(X > 2, np.inf, X)])
def test_features_of_any_kind_pass_without_a_warning_if_groups_are_given(features):
    assert release_labels(features, Y, groups=GROUPS).X is features


def test_equal_rows_of_different_peers_get_no_warning():
    assert len(release_labels(np.vstack([X[:30], X[:30]]), Y, peers=range(60)).y) == 60


def test_a_warning_that_is_an_error_spends_nothing():
    account = Accountant()
    with warnings.catch_warnings(action="error"), pytest.raises(PrivacyWarning):
        release_labels(X, np.sort(Y), accountant=account)
    assert not account.parts


@pytest.mark.parametrize("sizes", [(10, 10), (495, 5), (40, 30, 30), (5000, 5000)])
def test_sorted_labels_are_told_from_shuffled_ones(sizes):
    """A shuffle is taken for sorted with a probability below 3e-5, so another seed fails with less than 1 %."""
    labels, random = np.repeat(np.arange(len(sizes)), sizes), np.random.default_rng(1)
    assert about_order(labels)
    assert not any(about_order(random.permutation(labels)) for _ in range(50))


def test_a_seeded_fit_warns_that_it_has_no_privacy():
    with pytest.warns(PrivacyWarning, match="random_state is set, so this fit is not private"):
        LabelDPClassifier(random_state=42).fit(X, Y)
