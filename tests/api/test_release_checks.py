"""What reveals labels stops a private release from Python, although all warnings are ignored."""

import pickle
import warnings

import numpy as np
import pandas as pd
import pyarrow as pa
import pytest
from scipy import sparse
from sklearn.ensemble import BaggingClassifier
from sklearn.pipeline import make_pipeline
from sklearn.preprocessing import StandardScaler
from sklearn.utils import resample

from p2p_labeldp import Accountant, ConfigurationError, LabelDPClassifier, federate, release_labels, simulate
from p2p_labeldp.errors import PrivacyError, PrivacyWarning

ROWS = 240
RANDOM = np.random.default_rng(0)
X, Y = RANDOM.normal(size=(ROWS, 2)), RANDOM.permutation(np.arange(ROWS) % 3)
FRAME = pd.DataFrame(X, columns=["age", "dose"])
GROUPS = np.arange(ROWS) % 2
DRAWN = RANDOM.integers(ROWS, size=ROWS)
OVERSAMPLED = RANDOM.permutation(np.concatenate([np.arange(ROWS), np.flatnonzero(Y == 0)[:20]]))
ANSWERS = pd.DataFrame(RANDOM.integers(3, size=(ROWS, 2)), columns=["smokes", "drinks"])


@pytest.fixture(autouse=True)
def _warnings_are_ignored():
    warnings.simplefilter("ignore")


def fit(features, labels, *, groups=None, peers=None, **options):
    return LabelDPClassifier(**options).fit(features, labels, groups=groups, peers=peers)


LEAKS = {
    "sorted": (X, np.sort(Y), {}, "^y: the rows are sorted.*; shuffle"),
    "in turn": (X, np.arange(ROWS) % 2, {}, "^y: the rows take turns.*; shuffle"),
    "column": (FRAME.assign(code=Y), Y, {}, r"^X: 'code' alone reveals almost every label.* keep=\['code'\]"),
    "column of an array": (np.column_stack([X, Y == 1]), Y, {}, r"^X: 'x2' alone reveals .* keep=\['x2'\]"),
    "personal": (FRAME.assign(phone=5_550_000 + 7 * DRAWN), Y, {}, r"^X: 'phone' may identify a person.* keep="),
    "index": (
        FRAME.sample(frac=1, random_state=0).reset_index(),
        Y,
        {},
        "^X: 'index' has a number of its own.* keep=",
    ),
    "index in an array": (FRAME.reset_index().to_numpy(), Y, {}, "^X: 'x0' has a number of its own.* keep="),
    "id": (
        FRAME.assign(patient_id=np.arange(ROWS) * 7),
        Y,
        {},
        "^X: 'patient_id' has a number of its own.* keep=",
    ),
    "rare class": (X, np.where(np.arange(ROWS) % 70, Y, 9), {}, "^y: a class has fewer than 5 rows.* classes="),
    "groups": (X, Y, {"groups": Y}, "^groups: the groups alone reveal almost every label.*; form the groups"),
    "bagging": (X[DRAWN], Y[DRAWN], {}, "^X: .* rows are copies of others.* peers="),
    "oversampling": (X[OVERSAMPLED], Y[OVERSAMPLED], {}, "^X: many rows are copies of others"),
    "bagged answers": (*resample(ANSWERS, Y, random_state=0), {}, "^X: .* rows are copies of others"),
}


@pytest.mark.parametrize("call", [release_labels, fit])
@pytest.mark.parametrize("leak", LEAKS)
def test_a_leak_is_refused_with_its_way_out_and_nothing_is_recorded(call, leak):
    features, labels, options, sentence = LEAKS[leak]
    account = Accountant()
    with pytest.raises(PrivacyError, match=sentence) as caught:
        call(features, labels, accountant=account, **options)
    assert not account.parts
    assert str(pickle.loads(pickle.dumps(caught.value))) == str(caught.value)


@pytest.mark.parametrize("leak", LEAKS)
def test_with_a_seed_nothing_is_refused(leak):
    features, labels, options, _ = LEAKS[leak]
    assert len(release_labels(features, labels, seed=0, **options).y) == len(labels)


@pytest.mark.parametrize(
    ("leak", "answer"),
    [
        ("column", {"keep": ["code"]}),
        ("column", {"keep": "co*"}),
        ("column of an array", {"keep": [2]}),
        ("column of an array", {"keep": np.array([2])}),
        ("column of an array", {"keep": ["x2"]}),
        ("personal", {"keep": ["phone"]}),
        ("index", {"keep": ["index"]}),
        ("rare class", {"classes": [0, 1, 2, 9]}),
        ("bagging", {"peers": range(ROWS)}),
        ("bagging", {"keep": ["several rows"]}),
    ],
)
def test_each_way_out_leads_to_a_release(leak, answer):
    features, labels, _, _ = LEAKS[leak]
    assert np.array_equal(release_labels(features, labels, **answer).X, features)


def test_one_error_has_all_reasons_and_keeping_another_column_answers_none():
    with pytest.raises(PrivacyError, match=r"2 questions: .* sorted .* 'code' alone reveals"):
        release_labels(FRAME.assign(code=np.sort(Y)), np.sort(Y), keep=["age"])


@pytest.mark.parametrize("seed", [None, 0])
@pytest.mark.parametrize("keep", [["agee"], [2], [-1], [True], [0.0], ["z*"]], ids=str)
def test_a_wrong_name_in_keep_is_refused(keep, seed):
    with pytest.raises(
        ConfigurationError, match=r"^keep: .* is not a column of X; give a name among \['age', 'dose'\]"
    ):
        release_labels(FRAME, Y, keep=keep, seed=seed)


def among_words(column):
    words = sparse.random(ROWS, 2000, density=0.02, random_state=0)
    return sparse.hstack([words, sparse.csr_matrix(column[:, None] * 1.0), words], format="csr")


WARDS = np.where((Y == 0) & (X[:, 0] > -0.3), RANDOM.integers(20, 30, ROWS), RANDOM.integers(20, size=ROWS))
FORMS = {
    "texts": (FRAME.assign(finding=np.array(["a", "b", "c"])[Y]), "'finding' alone reveals"),
    "many categories": (FRAME.assign(ward=[f"ward {one}" for one in WARDS]), "'ward' alone reveals"),
    "a number beside texts": (FRAME.assign(town="Ulm", level=Y + RANDOM.random(ROWS)), "'level' alone reveals"),
    "gaps": (FRAME.assign(stage=np.where(Y == 0, 0, np.nan)), "'stage' alone reveals"),
    "addresses": (FRAME.assign(to=[f"p{i % 9}@example.org" for i in range(ROWS)]), "'to' may identify"),
    "codes": (FRAME.assign(kit=[f"K{i:03}" for i in range(ROWS)]), "'kit' has a text of its own"),
    "series": (pd.Series(Y), "'x0' alone reveals"),
    "mapping": ({"age": X[:, 0], "code": Y}, "'code' alone reveals"),
    "arrow": (pa.table({"age": X[:, 0], "code": Y}), "'code' alone reveals"),
    "records": (FRAME.assign(code=Y).to_records(index=False), "'code' alone reveals"),
    "images": (np.column_stack([X, Y, X[:, 0]]).reshape(ROWS, 2, 2), "'x2' alone reveals"),
    "sparse": (among_words(Y == 1), "'x2000' alone reveals"),
    "sparse values": (among_words(Y + 1), "'x2000' alone reveals"),
}


@pytest.mark.parametrize("form", FORMS)
def test_with_groups_features_of_any_form_are_checked(form):
    features, sentence = FORMS[form]
    with pytest.raises(PrivacyError, match=sentence):
        release_labels(features, Y, groups=GROUPS)


def test_a_sparse_column_can_be_kept_and_copied_sparse_rows_are_found():
    assert len(release_labels(among_words(Y == 1), Y, groups=GROUPS, keep=[2000]).y) == ROWS
    with pytest.raises(PrivacyError, match="copies of others"):
        release_labels(among_words(GROUPS)[DRAWN], Y[DRAWN], groups=GROUPS)


@pytest.mark.parametrize(
    "features",
    [
        X,
        None,
        among_words(GROUPS),
        sparse.csr_array((ROWS, 3)),
        sparse.dok_array(X),
        np.zeros((ROWS, 1)),
        [f"the text {i}" for i in range(ROWS)],
        [np.zeros((2, 2 + i % 2)) for i in range(ROWS)],
        np.where(X > 2, np.inf, X),
    ],
    ids=lambda features: type(features).__name__,
)
def test_harmless_features_of_any_form_pass_in_silence(features):
    warnings.simplefilter("error")
    assert release_labels(features, Y, groups=GROUPS).X is features


def test_features_of_other_rows_are_refused():
    with pytest.raises(ConfigurationError, match=r"^X: 100 rows given for 240 labels"):
        release_labels(X[:100], Y, groups=GROUPS)


@pytest.mark.parametrize(
    "features",
    [
        ANSWERS,
        ANSWERS.set_axis(np.arange(ROWS) % (ROWS // 2)),
        np.column_stack([np.arange(ROWS) % 40 + i for i in range(3)]),
        np.vstack([X[:-2], X[:2]]),
        np.where(((Y == 0) & (X[:, 0] > 0))[:, None], 0, np.hstack([X, X**2])[::-1]).round(2),
    ],
    ids=["few categories", "two joined frames", "related answers", "two equal rows", "usual values"],
)
def test_rows_that_can_be_equal_by_chance_are_released(features):
    assert len(release_labels(features, Y, groups=GROUPS, keep="*").y) == ROWS


@pytest.mark.medium
def test_groups_may_be_a_column_that_is_kept():
    ward = np.where(Y == 0, GROUPS, 0)
    frame = FRAME.assign(ward=ward, code=Y * 2 + GROUPS)
    for groups, keep in ((ward, ["ward", "code"]), (Y, ["code", "ward"])):
        assert len(release_labels(frame, Y, groups=groups, keep=keep).y) == ROWS
        assert simulate(frame, Y, groups=groups, settings={"data.keep": keep}).result.peers
    with pytest.raises(PrivacyError, match="the groups alone"):
        release_labels(frame.drop(columns="code"), Y, groups=Y, keep="*")


@pytest.mark.parametrize(
    "rows", [FRAME, FRAME["age"], FRAME.set_index("dose", append=True)], ids=["frame", "series", "2"]
)
def test_the_released_rows_have_a_new_index_and_the_given_ones_keep_theirs(rows):
    shuffled = rows.sample(frac=1, random_state=0)
    index = shuffled.index.copy()
    released = release_labels(shuffled, Y, groups=GROUPS).X
    assert released.index.equals(pd.RangeIndex(ROWS))
    assert np.array_equal(released, shuffled)
    assert shuffled.index.equals(index)


@pytest.mark.medium
def test_a_pipeline_passes_the_refusal_on():
    model = LabelDPClassifier()
    with pytest.raises(PrivacyError, match="the rows are sorted"):
        make_pipeline(model).fit(X, np.sort(Y))
    assert not model.accountant_.parts


@pytest.mark.medium
def test_an_ensemble_cannot_give_a_private_classifier_its_seed():
    model = LabelDPClassifier()
    for member in (model, make_pipeline(StandardScaler(), model)):
        with pytest.raises(PrivacyError, match=r"put it inside, as in LabelDPClassifier\(BaggingClassifier"):
            BaggingClassifier(member).fit(X, Y)
    assert not model.accountant_.parts
    assert len(LabelDPClassifier(BaggingClassifier()).fit(X, Y).predict(X)) == ROWS
    assert len(BaggingClassifier(model.set_params(random_state=0), n_estimators=2).fit(X, Y).predict(X)) == ROWS


def test_a_seeded_fit_warns_that_it_has_no_privacy():
    with pytest.warns(PrivacyWarning, match="random_state is set, so this fit is not private"):
        LabelDPClassifier(random_state=42).fit(X, Y)


@pytest.mark.parametrize("leak", ["bagging", "oversampling", "bagged answers"])
def test_simulate_refuses_copied_rows_unless_they_are_accepted(leak):
    features, labels, _, _ = LEAKS[leak]
    with pytest.raises(PrivacyError, match=r"are copies of others.* settings=\{'data.keep': \['several rows'\]\}"):
        simulate(features, labels)
    assert simulate(features, labels, settings={"data.keep": ["several rows"]}).result.peers


@pytest.mark.parametrize(
    ("features", "labels", "line"),
    [
        (FRAME.assign(dose=np.where(Y == 1, X[:, 1], np.nan)), Y, "'dose' alone reveals"),
        (X, np.where(np.arange(ROWS) % 70, Y, 9), "a class of 'y' has fewer than 5 rows"),
    ],
    ids=["gaps", "rare class"],
)
def test_simulate_raises_the_same_error_for_a_leak_that_its_reader_finds(features, labels, line):
    with pytest.raises(PrivacyError, match=line):
        simulate(features, labels)


def test_a_lazy_frame_is_refused_with_the_remedy():
    class LazyFrame:
        columns = ("age", "dose")

        def collect(self):
            return FRAME

    with pytest.raises(ConfigurationError, match=r"^X: a LazyFrame given.*; give X.collect\(\)"):
        release_labels(LazyFrame(), Y, groups=GROUPS)


@pytest.mark.medium
def test_federate_refuses_copied_rows_unless_they_are_accepted():
    arguments = {"X": X[DRAWN], "y": Y[DRAWN], "public": (X + 1, Y)}
    with pytest.raises(PrivacyError, match="are copies of others"):
        federate(**arguments)
    assert len(federate(**arguments, settings={"data.keep": ["several rows"], "updates.rounds": 1}).predict(X)) == ROWS


def test_new_numbers_for_the_rows_do_not_hide_copies():
    with pytest.raises(PrivacyError, match="are copies of others"):
        simulate(FRAME.iloc[DRAWN].reset_index(drop=True).assign(record_id=np.arange(ROWS)), Y[DRAWN])


@pytest.mark.parametrize("call", [release_labels, fit, simulate])
@pytest.mark.parametrize(
    "index", [FRAME.index, pd.MultiIndex.from_product([range(ROWS // 2), ["a", "b"]])], ids=["one", "two"]
)
def test_labels_with_the_index_of_the_rows_in_another_order_are_refused(call, index):
    features, labels = FRAME.set_axis(index), pd.Series(Y, index=index).sample(frac=1, random_state=0)
    with pytest.raises(ConfigurationError, match=r"^y: it has the index of X in another order.* y.loc\[X.index\]"):
        call(features, labels)
    call(features, labels.loc[features.index])
    call(features, labels.to_numpy())
