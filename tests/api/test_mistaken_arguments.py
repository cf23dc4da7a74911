"""An argument that a caller gives takes effect, or an error or a warning names it."""

import warnings
from pathlib import Path

import numpy as np
import pandas as pd
import pytest
from sklearn.feature_selection import SelectFdr
from sklearn.linear_model import LogisticRegression
from sklearn.model_selection import GridSearchCV
from sklearn.naive_bayes import MultinomialNB
from sklearn.neighbors import KNeighborsClassifier
from sklearn.pipeline import make_pipeline
from sklearn.preprocessing import StandardScaler

import p2p_labeldp as package
from p2p_labeldp import Accountant, ConfigurationError, LabelDPClassifier
from p2p_labeldp.data.user_tables import Choices

X = np.random.default_rng(0).normal(size=(300, 2))
Y = (X.sum(axis=1) > 0).astype(int)
OWN, GROUPS = {"X": X, "y": Y}, X[:, 0] > 0
CLUSTER = {"cluster_size": 12, "rule": "curious"}
NO_PRIVACY = "the labels will not be changed, so they have no privacy; use another mechanism for real labels"
QUICK = {"trials": 20, "steps": 0}

pytestmark = [pytest.mark.slow, pytest.mark.usefixtures("two_accuracy_runs", "own_state")]


@pytest.fixture
def configured(tmp_path):
    """Returns a function that writes a table, and returns the path of a configuration that names it."""

    def write(frame):
        frame.assign(y=Y).to_csv(table := tmp_path / "table.csv", index=False)
        (tmp_path / "own.toml").write_text(f"[data]\ncsv = '{table}'\nlabel = 'y'\n[clusters]\ncount = 2\n")
        return tmp_path / "own.toml"

    return write


def said(call):
    with warnings.catch_warnings(record=True, action="always") as caught:
        call()
    assert {Path(one.filename) for one in caught} <= {Path(__file__)}
    return [str(one.message) for one in caught]


@pytest.mark.parametrize(
    ("function", "arguments", "names"),
    [
        ("plan", {**CLUSTER, "epsilon": 1.0, "colluder_epsilon": 0.5}, ["colluder_epsilon"]),
        ("plan", {**CLUSTER, "epsilon": 1.0, "colluder_epsilon": 0.5, "colluders": 1}, []),
        ("simulate", {"data": "iris", "classes": ["setosa", "virginica"]}, ["classes"]),
        ("simulate", {**OWN, "mechanism": "uniform_rr", "tolerated_loss": 0.3}, ["tolerated_loss"]),
        ("simulate", {**OWN, "mechanism": "none", "seed": 0, "epsilon": 1.0}, ["epsilon", NO_PRIVACY]),
        ("simulate", {**OWN, "mechanism": "none", "seed": 0}, [NO_PRIVACY]),
        ("simulate", {**OWN, "mechanism": "masked_counts", "tolerated_loss": 0.1}, []),
        ("compare", {"data": "iris", "classes": ["a", "b"], "trials": 2}, ["classes"]),
        ("measure", {**OWN, "sizes": 8, "engine": "virtual", "peers": 16, "steps": 20_000}, ["steps"]),
        ("release_labels", {**OWN, "mechanism": "uniform_rr", "tolerated_loss": 0.3}, ["tolerated_loss"]),
        ("release_labels", {**OWN, "groups": GROUPS, "minimum_size": 20}, []),
        ("release_labels", {**OWN, "groups": GROUPS}, []),
        ("audit", {**QUICK, "trials": 500, "cluster_size": 4, "clock": "real"}, ["clock"]),
        ("audit", {**QUICK, "trials": 500, "cluster_size": 4, "on_round": print}, ["on_round"]),
        ("audit", {"cluster_size": 4, "trials": 100, "mechanism": "uniform_rr", "steps": 20_000}, ["steps"]),
    ],
)
def test_an_argument_without_effect_is_named(function, arguments, names):
    warned = said(lambda: getattr(package, function)(**arguments))
    assert [sentence.partition(" has no effect ")[0] for sentence in warned] == names


@pytest.mark.parametrize(
    ("function", "key", "value"), [("simulate", "data.name", "iris"), ("measure", "data.csv", "a.csv")]
)
def test_other_data_beside_the_callers_rows_are_refused(function, key, value):
    with pytest.raises(ConfigurationError, match=f"^settings: {key} given, but X has the data"):
        getattr(package, function)(**OWN, settings={key: value})


@pytest.mark.parametrize("name", ["clusters", "cluster_size"])
def test_a_number_or_size_of_clusters_beside_groups_is_refused(name):
    refusal = f"^{name}: 7 given together with groups, but the groups are the clusters"
    for function in (package.release_labels, package.simulate):
        with pytest.raises(ConfigurationError, match=refusal):
            function(**OWN, groups=GROUPS, **{name: 7})
    with pytest.raises(ConfigurationError, match=refusal):
        LabelDPClassifier(**{name: 7}).fit(X, Y, groups=GROUPS)


def test_the_classifier_names_only_parameters_that_differ_from_their_defaults():
    assert said(lambda: LabelDPClassifier().fit(X, Y, groups=GROUPS)) == []
    [warned] = said(lambda: LabelDPClassifier(mechanism="uniform_rr", tolerated_loss=0.3).fit(X, Y, groups=GROUPS))
    assert warned.startswith("tolerated_loss has no effect on uniform_rr")


def test_classes_apply_to_the_table_of_a_configuration(configured):
    data = configured(pd.DataFrame(X, columns=["a", "b"]))
    assert package.simulate(data=data, classes=[1, 0]).label_space.classes == ("1", "0")


@pytest.mark.parametrize(
    ("function", "arguments"),
    [
        ("simulate", {}),
        ("compare", {"trials": 2}),
        ("measure", {"sizes": [8], **QUICK}),
        ("federate", {"settings": {"updates.rounds": 1, "data.test_share": 0.2}}),
        ("run", {}),
    ],
)
def test_every_function_names_the_columns_that_it_leaves_out(function, arguments, configured):
    frame = pd.DataFrame({"a": X[:, 0], "stay": pd.to_timedelta(np.arange(300) * 7 % 59, unit="h"), "same": 1})
    if function == "run":
        warned = said(lambda: package.run(package.load(configured(frame)), engine="population", seed=0))
        assert warned.pop().startswith("anyone who knows the seed")
    else:
        warned = said(lambda: getattr(package, function)(X=frame, y=Y, **arguments))
    [sentence] = warned
    assert sentence.startswith("the model does not use 2 columns: 'stay': ")
    assert sentence.endswith("give them as numbers, for example of days; 'same': it never changes")


@pytest.mark.parametrize("y", [pd.DataFrame({"ill": Y}), Y[:, None], Y[:, None] > 0, Y[:, None].tolist()])
def test_labels_as_one_column_are_predicted_in_their_type(y):
    predicted = package.simulate(X=X, y=y, seed=0).predict(X)
    assert (predicted.dtype, predicted.shape) == (np.asarray(y).dtype, (300,))


@pytest.mark.parametrize("classes", ["0,1", "no,yes", 2, np.int64(2)])
def test_one_text_or_number_is_no_list_of_classes(classes):
    calls = [lambda one=one: one(**OWN, classes=classes) for one in (package.simulate, package.federate)]
    calls += [lambda one=one: one(**OWN, classes=classes) for one in (package.compare, package.release_labels)]
    calls += [lambda: LabelDPClassifier(classes=classes).fit(X, Y), lambda: package.open_round(X, classes=classes)]
    for call in calls:
        with pytest.raises(ConfigurationError, match=r"^classes: .* given; a list is needed"):
            call()


@pytest.mark.parametrize(("text", "labels"), [("01", Y), ("BM", np.where(Y, "M", "B")), ("+-", np.where(Y, "+", "-"))])
def test_a_text_can_name_classes_of_one_letter(text, labels):
    assert package.simulate(X=X, y=labels, classes=text, seed=1).label_space.classes == tuple(text)
    assert Choices(classes=text, leave_out="x").classes == text


@pytest.mark.filterwarnings("ignore")
def test_a_word_is_refused_as_classes():
    with pytest.raises(ConfigurationError, match=r"^classes: 'yes' given; a list is needed"):
        package.release_labels(X, np.where(Y, "y", "s"), classes="yes")


def test_one_value_is_taken_for_a_list_of_numbers_or_texts():
    one, listed = (package.account(**CLUSTER, flip_probability=0.1, colluders=given) for given in (2, [2]))
    assert one.guarantees == listed.guarantees
    assert package.load("iris", "data.peers=30").data.peers == 30
    with pytest.raises(ConfigurationError, match=r"^sizes: '8,16' given; a list is needed"):
        package.measure(sizes="8,16")
    as_lists = Choices(leave_out=("xy",), keep=("zip",), read=("id:number",))
    assert Choices(leave_out="xy", keep="zip", read="id:number") == as_lists


async def test_one_contact_is_read_as_one_address(tmp_path):
    common = {"classes": [0, 1], "key": tmp_path / "key", "listen": "127.0.0.1:0", "learner": f"{'0' * 64}@127.0.0.1:9"}
    with pytest.raises(ConfigurationError, match=r"^contacts: 'ID@HOST:PORT' given"):
        await package.take_part([1.0], 0, contacts="ID@HOST:PORT", **common)


PLAIN_MISTAKES = [
    *(LogisticRegression, "random_forest", 0.5, StandardScaler(), LogisticRegression(alpha=-1)),
    make_pipeline(StandardScaler(), LogisticRegression(alpha=-1)),
]


@pytest.mark.parametrize("mistake", PLAIN_MISTAKES)
def test_a_mistake_in_the_estimator_releases_nothing(mistake):
    model = LabelDPClassifier(mistake)
    with pytest.raises((ConfigurationError, ValueError), match=r"^estimator: |'alpha' parameter"):
        model.fit(X, Y)
    assert model.accountant_.parts == ()


@pytest.mark.parametrize("mistake", [MultinomialNB(), GridSearchCV(LogisticRegression(), {"c": [1]})])
def test_a_mistake_that_only_training_shows_spends_no_budget(mistake):
    account = Accountant(budget=(1.2, 0.003))
    with pytest.raises(ValueError, match="No label was released"):
        LabelDPClassifier(mistake, accountant=account).fit(X, Y)
    assert account.parts == ()


@pytest.mark.parametrize(
    "estimator",
    [
        GridSearchCV(LogisticRegression(alpha=-1), {"alpha": [1]}),
        GridSearchCV(KNeighborsClassifier(220), {"p": [2]}, error_score="raise"),  # needs more than a few rows
        make_pipeline(SelectFdr(), LogisticRegression()),  # needs labels that a feature predicts
    ],
)
def test_the_checks_refuse_no_estimator_that_can_be_trained(estimator):
    model = LabelDPClassifier(estimator, mechanism="uniform_rr", epsilon=20.0, accountant=Accountant())
    assert len(model.fit(pd.DataFrame(X, columns=["a", "b"]), Y).accountant_.parts) == 1
