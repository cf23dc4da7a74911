"""Every kind of result that an earlier version has pickled can be used, printed, copied and pickled again.

``pickles.zip`` was written from invented rows and bundled data sets: in ``stored-0.4.0/`` by commit e5d9c479, in
``stored-0.7.0/`` by 36fca79b, in ``stored-0.8.0/`` by 6f36965f, in ``stored-0.9.0/`` by 18a044dd, in
``stored-0.10.0/`` by 45e922a0, in ``stored-0.11.0/`` by c332e496, in ``stored-0.12.0/`` by cc590bff, in
``stored-0.13.0/`` by 4cc65644, in ``stored-0.14.0/`` by 5b8171f4, in ``stored-0.15.0/`` by 953f436d, and in
``stored-0.16.0/`` by b62757fd. From 0.17.0 on, ``support.record_release`` has written it. Never regenerate them.

    NAME.pickle         what the function or method NAME returned; a suffix says how it was called
    error-NAME.pickle   an exception; from 0.15.0 on
    predictions.json    for each model, some rows and what it predicted for them
    scores.json         for each model, its classes and its ``predict_proba`` of these rows; only in 0.16.0
    fields.json         the fields that each pickled dataclass had

If a new field makes one of these tests fail, see ``p2p_labeldp/user_io/added_fields.py``.
"""

import copy
import dataclasses
import io
import json
import pickle
import pkgutil
import warnings
import zipfile
from collections import Counter
from pathlib import Path

import numpy as np
import pandas as pd
import pytest
from sklearn.base import clone
from sklearn.exceptions import InconsistentVersionWarning

from p2p_labeldp.data.labels import LabelSpace
from p2p_labeldp.data.user_tables import UserTable
from p2p_labeldp.errors import ConfigurationError
from p2p_labeldp.events import Ended, Left

ARCHIVES = {
    version: zipfile.Path(io.BytesIO((Path(__file__).parent / f"stored-{version}/pickles.zip").read_bytes()))
    for version in (f"0.{minor}.0" for minor in (4, *range(7, 18)))
}
PREDICTIONS = {version: json.loads((files / "predictions.json").read_bytes()) for version, files in ARCHIVES.items()}
RESULTS = [
    (version, file.stem) for version, files in ARCHIVES.items() for file in files.iterdir() if file.suffix == ".pickle"
]
MODELS = [(version, name) for version, names in PREDICTIONS.items() for name in names]
SCORES = json.loads((ARCHIVES["0.16.0"] / "scores.json").read_bytes())


def unpickled(version, name):
    """Loads a stored result, although an older scikit-learn has pickled its model."""
    data = (ARCHIVES[version] / f"{name}.pickle").read_bytes()
    with warnings.catch_warnings():
        warnings.simplefilter("ignore", InconsistentVersionWarning)
        return pickle.loads(data)


def rows_of(version, name):
    rows = PREDICTIONS[version][name]["rows"]
    return pd.DataFrame(rows) if isinstance(rows, dict) else np.array(rows)


def copies_of(result):
    return [copy.copy(result), copy.deepcopy(result), pickle.loads(pickle.dumps(result))]


@pytest.mark.medium
@pytest.mark.parametrize(("version", "name"), RESULTS)
def test_a_result_is_printed_copied_and_pickled_again(version, name):
    result = unpickled(version, name)
    for same in copies_of(result):
        assert type(same) is type(result)
        assert repr(same).partition(" at 0x")[0] == repr(result).partition(" at 0x")[0]
    for name in {"model", "estimator_"} & set(dir(result)):
        assert repr(getattr(result, name))
    if getattr(result, "_repr_html_", None):
        assert "<" in result._repr_html_()
    if hasattr(result, "frame"):
        assert len(result.frame())


@pytest.mark.medium
@pytest.mark.parametrize(("version", "name"), MODELS)
def test_a_model_and_its_copies_predict_what_it_did(version, name):
    model = unpickled(version, name)
    stored = PREDICTIONS[version][name]
    rows = rows_of(version, name)
    for same in [model, *copies_of(model)]:
        assert same.predict(rows).tolist() == stored["predicted"]
    if hasattr(model, "as_classifier"):
        assert list(map(str, model.as_classifier().predict(rows))) == list(map(str, stored["predicted"]))


@pytest.mark.medium
@pytest.mark.parametrize("name", SCORES)
def test_a_model_never_changes_its_columns_in_silence(name):
    """The suffix ``digits`` has the texts "2" and "10" as classes, and ``unsorted`` has unsorted ``classes=``."""
    model, rows = unpickled("0.16.0", name), rows_of("0.16.0", name)
    classes, scores = SCORES[name]["classes"], np.array(SCORES[name]["scores"])
    assert np.asarray(model.classes_).tolist() == classes
    if hasattr(model, "as_classifier"):
        classifier = model.as_classifier()
        columns = [list(map(str, classes)).index(str(label)) for label in classifier.classes_]
        assert classifier.predict_proba(rows) == pytest.approx(scores[:, columns], abs=1e-5)
    if name in ("simulate-unsorted", "open_round"):  # rounds of labels, with an order that the user chose
        with pytest.raises(ConfigurationError, match=r"not sorted.*as_classifier\(\)"):
            model.predict_proba(rows)
        return
    try:
        assert model.predict_proba(rows) == pytest.approx(scores, abs=1e-5)
    except ConfigurationError as refusal:
        if classes == sorted(classes) or "as_classifier()" not in str(refusal):
            raise


@pytest.mark.parametrize("version", ARCHIVES)
def test_new_fields_come_last_because_a_pickle_has_only_the_values(version):
    for name, stored_fields in json.loads((ARCHIVES[version] / "fields.json").read_bytes()).items():
        if name.endswith(":RosterPlan"):  # a migration reads its values, which the next test checks
            continue
        fields = [field.name for field in dataclasses.fields(pkgutil.resolve_name(name))]
        assert fields[: len(stored_fields)] == stored_fields, name


@pytest.mark.parametrize(
    ("version", "flip", "rule"),
    [("0.4.0", 0.060981, "0.2.0"), ("0.14.0", 0.052703, "0.2.0"), ("0.15.0", 0.052047, "malicious")],
)
def test_a_plan_keeps_its_flip_probability_and_its_rule(version, flip, rule):
    plan = unpickled(version, "plan_roster")
    assert (plan.flip_probability, plan.num_classes, plan.rule) == (flip, 2, rule)


def test_a_table_of_0_7_0_has_no_groups():
    table = UserTable.__new__(UserTable)
    table.__setstate__([np.zeros((1, 1)), np.zeros(1), LabelSpace(classes=("no", "yes")), ("age",), (), None, (), ()])
    assert copy.deepcopy(table).groups is None


@pytest.mark.medium
def test_a_run_on_arrays_keeps_the_events_of_peers_that_left():
    run = unpickled("0.12.0", "run-left")
    for same in [run, *copies_of(run)]:
        events = list(same.facts)
        outcomes = Counter(event.outcome for event in events if isinstance(event, Ended))
        assert outcomes == same.result.outcomes == {"reported": 49, "abstained": 66, "failed": 5}
        assert sum(isinstance(event, Left) for event in events) == 5


@pytest.mark.medium
def test_a_run_with_one_cluster_keeps_the_shares_of_its_classes():
    run = unpickled("0.12.0", "simulate-shares")
    for same in [run, *copies_of(run)]:
        shares = [(one.label, round(one.share, 3), one.interval) for one in same.result.shares]
        assert shares == [("0", 0.474, (0.375, 0.575)), ("1", 0.526, (0.425, 0.625))]


@pytest.mark.medium
def test_a_simulated_survey_keeps_its_columns_its_pools_and_the_shares_of_each_answer():
    simulated = unpickled("0.13.0", "simulate-survey")
    for same in [simulated, *copies_of(simulated)]:
        result = same.result
        shares = [(one.value, one.members, round(one.shares[1].share, 3)) for one in result.shares_by_value]
        assert shares == [("bike", 92, 0.225), ("bus", 34, 0.565), ("car", 34, 0.855)]
        assert (result.columns.public, result.separation, result.pools) == (["travel"], {"travel": 1.0}, [92, 34, 34])


@pytest.mark.parametrize(("version", "epsilon"), [("0.15.0", 1.1671), ("0.16.0", 0.7348)])
def test_an_accountant_keeps_what_was_spent_and_its_budget(version, epsilon):
    spent = unpickled(version, "accountant")
    assert spent.epsilon(1e-5) == pytest.approx(epsilon, abs=1e-4)
    assert json.loads(spent.to_json())["budget"] == [30.0, 1e-5]


@pytest.mark.parametrize("version", ["0.15.0", "0.16.0", "0.17.0"])
def test_a_classifier_and_its_clone_keep_their_parameters(version):
    model = unpickled(version, "classifier-unfitted")
    for same in [model, clone(copy.copy(model).set_params(random_state=0))]:
        assert (same.flip_probability, same.cluster_size, same.adversary, same.keep) == (0.2, 30, "malicious", None)
