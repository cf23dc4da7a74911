"""Labels of any type, frames by column name, and errors that name the function's own arguments."""

import re
import sys
from html import escape

import numpy as np
import pytest
from support.commands.printed_output import words_of

import p2p_labeldp
from p2p_labeldp import simulate
from p2p_labeldp.cli import main
from p2p_labeldp.errors import ConfigurationError
from p2p_labeldp.reports.terminal import result_table

pd = pytest.importorskip("pandas")

# A small epsilon needs much noise, for which the accountant is several times faster.
SHORT_TRAINING = {"updates.rounds": 3, "data.peers": 100, "updates.central_epsilon": 0.1}


KEPT = {"data.keep": ["x0"]}  # the label of ``rows`` is its sign


def rows(n=200):
    random = np.random.default_rng(0)
    features = random.normal(size=(n, 2))
    return features, features[:, 0] > 0


@pytest.mark.slow
@pytest.mark.parametrize("kind", [int, np.uint8, float, bool, str])
def test_labels_of_any_type_are_scored_and_predicted(kind):
    features, positive = rows()
    labels = positive.astype(kind)
    done = simulate(X=features, y=labels, epsilon=8.0, clusters=2, seed=1)
    assert done.predict(features).dtype == labels.dtype
    assert done.classes_.tolist() == [kind(False), kind(True)]
    assert done.score(features, labels) > 0.8
    as_text = simulate(X=features, y=labels, epsilon=8.0, clusters=2, labels="text", seed=1)
    assert as_text.predict(features).dtype.kind == "U"
    assert as_text.score(features, labels) == done.score(features, labels)


@pytest.mark.medium
def test_columns_of_a_frame_are_found_by_name():
    features, positive = rows()
    frame = pd.DataFrame({"age": features[:, 0], "weight": features[:, 1], "colour": np.where(positive, "red", "blue")})
    with pytest.warns(UserWarning, match="alone reveals"):
        done = simulate(X=frame, y=positive, epsilon=8.0, clusters=2, seed=1)
    others = frame[["colour", "weight", "age"]].assign(more=1)
    assert (done.predict(others) == done.predict(frame)).all()
    with pytest.raises(ConfigurationError, match="X: the table has no column 'age'"):
        done.predict(frame.drop(columns="age"))
    with pytest.raises(ConfigurationError, match="X: a value is missing in 'age'"):
        done.predict(frame.assign(age=np.nan))


@pytest.mark.slow
def test_a_round_has_an_account_to_which_others_can_be_added():
    features, positive = rows(60)
    done = simulate(X=features, y=positive, clusters=2, minimum_size=10, settings=KEPT)
    assert len({cluster.size for cluster in done.result.clusters}) == 2
    assert done.accountant.epsilon() == pytest.approx(done.epsilon, rel=1e-4)
    done.accountant.dp_sgd(noise_multiplier=2.0, sampling_probability=0.01, steps=100)
    assert done.accountant.epsilon() > done.epsilon


@pytest.mark.medium
def test_a_generator_is_a_seed():
    features, positive = rows()
    first, second = (
        simulate(X=features, y=positive, clusters=2, seed=np.random.default_rng(5)).noisy.labels for _ in range(2)
    )
    assert (first == second).all()


@pytest.mark.slow
def test_results_are_shown_in_four_lines_and_as_a_table():
    shown = [
        p2p_labeldp.account(cluster_size=20, flip_probability=0.1, rule="all_answer"),
        p2p_labeldp.plan(cluster_size=20, epsilon=1.0, rule="all_answer"),
    ]
    for result in shown:
        assert repr(result).count("\n") < 4
        assert "<table" in result._repr_html_()
        assert escape(repr(result)) in result._repr_html_()


@pytest.mark.slow
@pytest.mark.parametrize(
    ("command", "arguments", "first_word"),
    [
        ("run iris --engine population --seed 0", {"data": "iris", "seed": 0}, "Model"),
        ("federate --engine population --set updates.rounds=3", {"settings": {"updates.rounds": 3}}, "Model"),
        ("audit --cluster-size 10 --trials 1000 --steps 0", {"cluster_size": 10, "trials": 1000, "steps": 0}, "rounds"),
    ],
)
def test_a_printed_result_is_the_answer_of_its_command_without_the_time(command, arguments, first_word, capsys):
    name, *options = command.split()
    result = {"run": simulate, "federate": p2p_labeldp.federate, "audit": p2p_labeldp.audit}[name](**arguments)
    assert main([name, *options]) == 0
    text = words_of(repr(result))
    assert text[text.index(first_word) :] in words_of(capsys.readouterr().out)
    assert not re.search(r"\d s\b", text)
    assert max(map(len, repr(result).splitlines())) <= 80
    assert "<table" in result._repr_html_()


@pytest.mark.slow
def test_a_notebook_shows_only_the_main_table_of_a_measurement():
    page = p2p_labeldp.measure(data="breast-cancer", sizes=[64], trials=500, steps=0)._repr_html_()
    assert page.count("</th>") == 6  # with the size at which the score was measured
    assert "<strong>Passed:</strong>" in page


@pytest.mark.medium
@pytest.mark.parametrize("has_pandas", [True, False])
def test_a_notebook_shows_the_verdict_the_caveats_and_the_seed(monkeypatch, has_pandas):
    features, positive = rows()
    done = simulate(X=features, y=np.where(positive, "<b>ill", "well"), seed=3)
    if not has_pandas:
        monkeypatch.setitem(sys.modules, "pandas", None)
    summary, _, table = done._repr_html_().partition("</dl>")
    (model,) = result_table.sections(done.result)[1].parts
    assert f"<strong>Useful at this epsilon:</strong> {escape(model.rest)}" in summary
    assert "its seed (3) is known" in summary
    assert "The features are public." in summary
    assert "&lt;b&gt;ill" in summary
    assert ("<table" in table) == has_pandas


@pytest.mark.parametrize(
    ("function", "arguments", "line"),
    [
        ("account", {"cluster_size": 100, "flip_probability": [0.05, 0.1]}, "flip_probability: [0.05, 0.1] given; one"),
        ("account", {"cluster_size": "9", "flip_probability": 0.1}, "cluster_size: '9' given; one whole number"),
        ("plan", {"cluster_size": 100, "epsilon": None}, "epsilon: None given; one number is needed"),
        ("plan", {"cluster_size": 100, "epsilon": 1, "local_epsilon": -1}, "local_epsilon: -1 given"),
        ("simulate", {"data": "iris", "seed": "x"}, "seed: 'x' given"),
        ("simulate", {"data": "iris", "labels": "int"}, "labels: 'int' given"),
        ("simulate", {"X": rows(12)[0], "y": [0, 1] * 6, "clusters": 1}, "X: 9 rows are left for training"),
        ("audit", {"steps": 10}, "steps: 10 given"),
        ("federate", {"settings": {"updates.rounds": 0}}, "updates.rounds: 0 given"),
    ],
)
def test_errors_name_the_arguments_of_the_function(function, arguments, line):
    with pytest.raises(ConfigurationError) as caught:
        getattr(p2p_labeldp, function)(**arguments)
    assert str(caught.value).startswith(line)
    assert "--" not in str(caught.value)


@pytest.mark.medium
def test_classes_can_be_numbers():
    features, positive = rows()
    done = simulate(X=features, y=positive.astype(int), classes=[0, 1, 2], settings=KEPT, clusters=2)
    assert done.classes_.tolist() == [0, 1, 2]


@pytest.mark.medium
def test_notes_speak_of_arguments_and_not_of_options():
    features, positive = rows()
    notes = simulate(X=features, y=positive, clusters=2, settings=KEPT).result.notes
    assert any("name them with classes=" in note for note in notes)


@pytest.mark.slow
@pytest.mark.usefixtures("two_accuracy_runs")
def test_own_arrays_are_measured_and_compared():
    features, positive = rows()
    measured = p2p_labeldp.measure(X=features, y=positive, sizes=[8], trials=100, flip_probability=0.1, steps=0)
    assert measured.rows[0].accuracy > 0.4
    compared = p2p_labeldp.compare(X=features, y=positive, trials=2, clusters=2, seed=0)
    assert len(compared.frame()) == len(compared.rows) == 10


@pytest.mark.slow
def test_private_updates_have_an_account_for_each_adversary():
    done = p2p_labeldp.federate(settings=SHORT_TRAINING)
    assert done.result.rounds == 3
    assert done.accountant.epsilon(0.0, view="learner") == done.result.local.epsilon
    assert done.frame()["view"].tolist() == ["models", "learner"]


@pytest.mark.slow
def test_private_updates_without_the_learners_noise_still_enter_the_account():
    settings = SHORT_TRAINING | {"updates.target_epsilon": None, "updates.sigma": 0.0}
    done = p2p_labeldp.federate(settings=settings)
    for view in "learner", "models":
        assert done.accountant.epsilon(0.0, view=view) == done.result.local.epsilon > 0
    assert "seed" in repr(done.accountant)


def test_a_mechanism_is_audited_as_an_object():
    class Keeps:
        classes = 2

        def sample(self, labels, rng):
            return labels.copy()

    with pytest.warns(UserWarning, match="there is no finite epsilon to check"):
        found = p2p_labeldp.audit(cluster_size=5, trials=1000, mechanism=Keeps())
    assert found.epsilon_lower > 1


def test_the_score_accepts_the_spellings_that_training_merges():
    features, positive = rows()
    labels = np.where(positive, "yes", "no")
    done = simulate(X=features, y=labels, epsilon=8.0, clusters=2, seed=1)
    assert done.score(features, np.where(positive, "Yes", "no.")) == done.score(features, labels)


@pytest.mark.medium
@pytest.mark.parametrize("kind", [int, bool])
def test_the_predictions_for_a_table_equal_its_column_of_labels(kind, tmp_path):
    features, positive = rows()
    frame = pd.DataFrame({"age": features[:, 0], "weight": features[:, 1], "ill": positive.astype(kind)})
    frame.to_csv(tmp_path / "table.csv", index=False)
    for table in (frame, tmp_path / "table.csv"):
        predicted = simulate(table, label="ill", epsilon=8.0, clusters=2, seed=1).predict(frame)
        assert predicted.dtype == frame["ill"].dtype
        assert np.mean(predicted == frame["ill"]) > 0.8


@pytest.mark.medium
@pytest.mark.parametrize("classes", [["no", "yes"], ["no", "unsure", "yes"]])
def test_scores_are_given_for_a_frame_with_texts_and_gaps(classes):
    features, positive = rows()
    weights = np.where(features[:, 1] > 1, np.nan, features[:, 1])
    frame = pd.DataFrame({"age": features[:, 0], "weight": weights, "ward": np.resize(["a", "b"], len(weights))})
    done = simulate(X=frame, y=np.where(positive, "yes", "no"), classes=classes, epsilon=30.0, clusters=4, seed=1)
    scores = done.predict_proba(frame[["ward", "weight", "age"]])
    assert scores.shape == (len(frame), len(classes))
    assert np.allclose(scores.sum(axis=1), 1)
    assert (done.classes_[scores.argmax(axis=1)] == done.predict(frame)).all()
