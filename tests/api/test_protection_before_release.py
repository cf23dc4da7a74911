"""``release_labels`` and the classifier warn or refuse before they release, and a subclass cannot weaken them."""

import copy
import pickle

import numpy as np
import pytest
from sklearn.base import clone
from sklearn.model_selection import GridSearchCV, KFold

from p2p_labeldp import Accountant, LabelDPClassifier, plan, release_labels
from p2p_labeldp.errors import ClusterTooSmall, ConfigurationError, PrivacyWarning

pytestmark = pytest.mark.medium
STRICT = pytest.mark.filterwarnings("error::p2p_labeldp.errors.PrivacyWarning")
X = np.random.default_rng(0).normal(size=(50, 2))
Y = np.random.default_rng(1).integers(2, size=50)


def fit(X, y, groups=None, **arguments):
    return LabelDPClassifier(**arguments).fit(X, y, groups=groups)


def copies(model):
    seeded = copy.copy(model).set_params(random_state=0)  # only a trial can be cloned
    return [clone(seeded).set_params(random_state=model.random_state), pickle.loads(pickle.dumps(model)), model]


def protection(model):
    model.fit(X, Y)
    return model.flip_probability_.tolist(), model.clusters_.tolist()


@STRICT
@pytest.mark.parametrize("release", [release_labels, fit])
@pytest.mark.parametrize(
    ("arguments", "words"),
    [
        ({"flip": 0}, "no protection; use epsilon=1 in place of flip,"),
        ({"flip_probability": 1e-4}, "weak protection; use epsilon=1 in place of flip_probability,"),
        ({"epsilon": 4}, "weak protection; use epsilon=1,"),
        ({"epsilon": 4, "mechanism": "uniform_rr"}, "weak protection; use epsilon=1,"),
        ({"cluster_size": 2}, "delta will be 1/4 .* use cluster_size=20"),
        ({"groups": X[:, 0] > 1, "minimum_size": 2}, "delta will be .* use groups of at least 20 rows"),
        ({"groups": X[:, 0] > 1, "minimum_size": 2, "flip": 0.001}, "weak protection"),
    ],
)
def test_weak_protection_is_named_before_anything_is_charged(release, arguments, words):
    accountant = Accountant()
    with pytest.raises(PrivacyWarning, match=words):
        release(X, Y, accountant=accountant, **arguments)
    assert not accountant.parts


@pytest.mark.filterwarnings("ignore")
@pytest.mark.parametrize("release", [release_labels, fit])
def test_a_minimum_size_above_the_number_of_rows_is_refused(release):
    with pytest.raises(ConfigurationError, match=r"^minimum_size: 100 given, but there are only 50 rows"):
        release(X, Y, minimum_size=100)


@pytest.mark.filterwarnings("ignore")
@pytest.mark.parametrize("release", [release_labels, fit])
def test_fewer_than_20_rows_need_a_given_minimum(release):
    with pytest.raises(ClusterTooSmall, match=r"^X: 19 rows given, .* minimum_size=19$"):
        release(X[:19], Y[:19])
    for arguments in ({"minimum_size": 19}, {"random_state": 0}, {"mechanism": "uniform_rr"}):
        release(X[:19], Y[:19], **arguments)


@STRICT
@pytest.mark.parametrize("release", [release_labels, fit])
def test_enough_protection_gets_no_warning(release):
    for arguments in ({}, {"epsilon": 3}, {"flip": 0.04}, {"cluster_size": 20}):
        release(X, Y, **arguments)


@pytest.mark.parametrize(
    ("limit", "weak"), [({"minimum_size": 20}, {"cluster_size": 2}), ({"epsilon": 1.0}, {"flip": 0})]
)
def test_a_given_limit_holds_although_it_equals_the_default(limit, weak):
    for model in (*copies(LabelDPClassifier(**limit, **weak)), LabelDPClassifier(**weak).set_params(**limit)):
        with pytest.raises(ConfigurationError, match=next(iter(limit))):
            model.fit(X, Y)
        assert not model.accountant_.parts
    unlimited = LabelDPClassifier(**weak)
    params = unlimited.get_params()
    for model in (*copies(unlimited), LabelDPClassifier(**params), LabelDPClassifier().set_params(**params)):
        model.accountant = Accountant()
        model.fit(X, Y)


def test_the_defaults_in_an_earlier_pickle_do_not_count_as_given():
    def loaded(*given):
        model = LabelDPClassifier(epsilon=1.0, flip=0.3, cluster_size=10, minimum_size=20)
        del model._received
        model._given_names = frozenset({"flip", "cluster_size", *given})
        return pickle.loads(pickle.dumps(model)).set_params(accountant=Accountant())

    assert loaded().fit(X, Y).delta_ == 1 / 100
    for name in ("epsilon", "minimum_size"):
        with pytest.raises(ConfigurationError, match=name):
            loaded(name).fit(X, Y)


class OwnParameters(LabelDPClassifier):
    def __init__(self, flip=0.0, cluster_size=2):
        self.flip = flip
        super().__init__()
        self.cluster_size = cluster_size


class OwnMembers(LabelDPClassifier):
    flip_probability = 0.0

    def flip(self):
        return "mirrored"

    @property
    def cluster_size(self):
        return np.bincount(self.clusters_).min()


class OwnAttribute(LabelDPClassifier):
    def fit(self, X, y):
        self.cluster_size = 2
        return super().fit(X, y)


class HandsOn(LabelDPClassifier):
    def __init__(self, flip=None, cluster_size=None, minimum_size=None, random_state=None):
        super().__init__(flip=flip, cluster_size=cluster_size, minimum_size=minimum_size, random_state=random_state)


class Inherits(LabelDPClassifier):
    pass


@pytest.mark.parametrize("subclass", [OwnParameters, OwnMembers, OwnAttribute])
def test_own_names_of_a_subclass_are_refused(subclass):
    with pytest.raises(ConfigurationError, match=f"{subclass.__name__} has its own attribute .* or rename"):
        subclass().fit(X, Y)


def test_a_subclasss_own_flip_is_not_overwritten_in_silence():
    with pytest.raises(ConfigurationError, match=r"^flip: OwnParameters has its own"):
        OwnParameters(flip=0.4, cluster_size=None)


@pytest.mark.parametrize(
    ("name", "value"), [("flip", 0.001), ("flip_probability", 0.4), ("cluster_size", 2), ("adversary", "curious")]
)
def test_an_assigned_attribute_of_a_subclass_is_refused_before_a_release_or_a_clone(name, value):
    model = Inherits()
    setattr(model, name, value)
    for use in (protection, clone, lambda model: protection(pickle.loads(pickle.dumps(model)))):
        with pytest.raises(ConfigurationError, match=f"^{name}: Inherits has its own"):
            use(model)
    assert not model.accountant_.parts


def test_a_subclass_cannot_overwrite_a_flip_that_it_has_handed_on():
    model = HandsOn(flip=0.3)
    model.flip = 0.001
    with pytest.raises(ConfigurationError, match=r"^flip: HandsOn has its own"):
        model.set_params(cluster_size=25).fit(X, Y)


@pytest.mark.parametrize(("name", "value"), [("flip", 0.001), ("cluster_size", 2)])
def test_a_search_cannot_set_a_subclasss_own_parameter(name, value):
    with pytest.raises(ConfigurationError, match=f"^{name}: OwnParameters has its own"):
        OwnParameters(flip=None, cluster_size=None).set_params(**{name: value}).fit(X, Y)


@pytest.mark.parametrize("kind", [LabelDPClassifier, HandsOn, Inherits])
@pytest.mark.filterwarnings("ignore:random_state is set")
def test_our_parameters_work_in_a_subclass_and_in_a_search(kind):
    search = GridSearchCV(kind(cluster_size=10, random_state=0), {"flip": [0.3]}, cv=KFold(2), error_score="raise")
    search.fit(X, Y)
    assert (search.best_estimator_.flip_probability_[0], search.best_estimator_.delta_) == (0.3, 1 / 100)


def test_a_subclass_that_0_10_0_has_pickled_predicts_as_it_did_and_refuses_another_release():
    model = HandsOn(flip=0.3).fit(X, Y)
    del model._received
    loaded = pickle.loads(pickle.dumps(model))
    assert np.array_equal(loaded.predict_proba(X), model.predict_proba(X))
    with pytest.raises(ConfigurationError, match=r"^flip: HandsOn has its own"):
        loaded.fit(X, Y)


def test_the_documented_arguments_give_the_flips_of_a_real_round():
    released = release_labels(X, Y, cluster_size=25, adversary="malicious", tolerated_loss=0.25)
    assert released.flip_probability[0] == plan(cluster_size=25, epsilon=1.0, adversary="malicious").flip_probability
