"""An unknown argument is a ``TypeError`` that names the right one."""

import inspect
import re

import pytest

import p2p_labeldp as package

CLASSES = ("Accountant", "FederatedModel", "LabelDPClassifier", "ReleasedLabels", "RosterPlan", "Run")
FUNCTIONS = [name for name in package.__all__ if inspect.isfunction(getattr(package, name))]


def error_of(name, *args, **kwargs):
    function = getattr(package, name)
    call = (lambda: function(*args, **kwargs).send(None)) if name == "take_part" else lambda: function(*args, **kwargs)
    with pytest.raises(TypeError) as caught:
        call()
    return str(caught.value)


@pytest.mark.parametrize("name", [*FUNCTIONS, *CLASSES])
def test_a_word_without_a_meaning_lists_the_arguments(name):
    first = next(iter(inspect.signature(getattr(package, name)).parameters))
    expected = f"{name}() got an unexpected keyword argument 'xyzzy'; its arguments are {first}"
    assert error_of(name, xyzzy=1).startswith(expected)


@pytest.mark.parametrize(
    ("name", "unknown", "remedy"),
    [
        ("simulate", "n_peers", "did you mean peers=?"),
        ("compare", "num_peers", "did you mean peers=?"),
        ("measure", "n_peers", "the key data.peers"),
        ("release_labels", "n_peers", "every row is a peer"),
        ("plan", "peers", "did you mean cluster_size=?"),
        ("simulate", "eps", "did you mean epsilon=?"),
        ("LabelDPClassifier", "target_epsilon", "did you mean epsilon=?"),
        ("take_part", "epsilon", "did you mean max_epsilon=?"),
        ("plan_roster", "epsilon", "did you mean target_epsilon=?"),
        ("Accountant", "epsilon", "give budget="),
        ("account", "epsilon", "`plan`"),
        ("audit", "size", "did you mean cluster_size=?"),
        ("audit", "n_classes", "did you mean num_classes=?"),
        ("simulate", "n_clusters", "did you mean clusters=?"),
        ("measure", "clusters", "no key sets the number of clusters here"),
        ("measure", "n_jobs", "did you mean jobs=?"),
        ("simulate", "dataset", "did you mean data=?"),
        ("compare", "csv", "did you mean data=?"),
        ("compare", "labels", "did you mean y=?"),
        ("release_labels", "labels", "did you mean y=?"),
        ("compare", "flip", "so use epsilon"),
        ("roster_epsilon", "flip", "did you mean flip_probability=?"),
        ("LabelDPClassifier", "seed", "did you mean random_state=?"),
        ("LabelDPClassifier", "model", "did you mean estimator=?"),
        ("run", "random_state", "did you mean seed=?"),
        ("open_round", "random_state", "has no seed"),
        ("account", "loss", "did you mean tolerated_loss=?"),
        ("audit", "latency", "conditions={'delay': ...}"),
        ("simulate", "outage_share", "settings={'conditions.outage_share': ...}"),
        ("simulate", "fan_out", "network.fan_out can be set only with engine='virtual'"),
        ("simulate", "latency", "settings={'conditions.delay': ...}"),
        ("measure", "test_size", "settings={'data.test_share': ...}"),
        ("federate", "model", "settings={'updates.model': ...}"),
        ("federate", "n_rounds", "settings={'updates.rounds': ...}"),
        ("open_round", "minimum_size", "settings={'clusters.minimum_size': ...}"),
        ("load", "peers", "overrides=["),
        ("federate", "out", "save(DIRECTORY)"),
        ("simulate", "out", "as_classifier()"),
        ("simulate", "epsilom", "did you mean epsilon=?"),
        ("simulate", "datset", "data="),
    ],
)
def test_the_error_names_what_was_meant(name, unknown, remedy):
    assert remedy in error_of(name, **{unknown: 1}).partition("; ")[2]


def test_methods_name_their_arguments_too():
    with pytest.raises(
        TypeError, match=re.escape("Accountant.labels() got an unexpected keyword argument 'eps'; did you mean")
    ):
        package.Accountant().labels(eps=1.0)
    with pytest.raises(TypeError, match="did you mean y="):
        package.LabelDPClassifier().fit([[1.0]], labels=[1])


def test_too_many_positional_arguments_get_the_names_of_the_others():
    assert error_of("simulate", 1, 2, 3).startswith(
        "simulate() takes only X, y by position, but got 3; give the others"
    )
    assert error_of("plan", 20).startswith(
        "plan() takes no argument by position, but got 1; give each by name: cluster"
    )
    assert "takes only estimator by position, but got 2" in error_of("LabelDPClassifier", None, 1.0)
