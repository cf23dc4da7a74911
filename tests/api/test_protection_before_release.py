"""``release_labels`` and the classifier warn or refuse before they release, and a subclass cannot weaken them."""

import pickle

import numpy as np
import pytest
from sklearn.base import clone
from sklearn.model_selection import GridSearchCV, KFold

from p2p_labeldp import Accountant, LabelDPClassifier, plan, release_labels
from p2p_labeldp.errors import ConfigurationError, PrivacyWarning

pytestmark = [pytest.mark.medium, pytest.mark.filterwarnings("ignore:epsilon has no effect")]
STRICT = pytest.mark.filterwarnings("error::p2p_labeldp.errors.PrivacyWarning")
X = np.random.default_rng(0).normal(size=(50, 2))
Y = np.random.default_rng(1).integers(2, size=50)


def fit(X, y, groups=None, **arguments):
    return LabelDPClassifier(**arguments).fit(X, y, groups=groups)


def copies(model):
    return [clone(model), pickle.loads(pickle.dumps(model)), model]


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
        ({"groups": X[:, 0] > 1}, "delta will be .* use groups of at least 20 rows"),
        ({"groups": X[:, 0] == X[:, 0].max(), "flip": 0.01}, "weak protection"),
        ({"minimum_size": 100}, "only 50 rows"),
    ],
)
def test_weak_protection_is_named_before_anything_is_charged(release, arguments, words):
    accountant = Accountant()
    with pytest.raises(PrivacyWarning, match=words):
        release(X, Y, accountant=accountant, **arguments)
    assert not accountant.parts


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
        with pytest.raises(ConfigurationError, match=f"^{next(iter(limit))}: "):
            model.fit(X, Y)
        assert not model.accountant_.parts
    unlimited = LabelDPClassifier(**weak)
    params = unlimited.get_params()
    for model in (*copies(unlimited), LabelDPClassifier(**params), LabelDPClassifier().set_params(**params)):
        model.accountant = Accountant()
        model.fit(X, Y)


def test_a_flip_within_the_given_epsilon_is_applied():
    assert fit(X, Y, epsilon=1.0, flip=0.3).flip_probability_[0] == 0.3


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
    def __init__(self, flip=None, cluster_size=None, minimum_size=20):
        super().__init__(flip=flip, cluster_size=cluster_size, minimum_size=minimum_size)


class Inherits(LabelDPClassifier):
    pass


@pytest.mark.parametrize("subclass", [OwnParameters, OwnMembers, OwnAttribute])
def test_own_names_of_a_subclass_do_not_change_the_protection(subclass):
    usual = protection(LabelDPClassifier())
    for model in copies(subclass()):
        model.accountant = Accountant()
        with pytest.warns(UserWarning, match="belongs to a subclass"):
            assert protection(model) == protection(clone(model)) == usual


@pytest.mark.parametrize("name", ["flip", "flip_probability"])
@pytest.mark.parametrize(("value", "applies"), [(0.4, True), (0.001, False), (0.9, False)])
def test_a_subclasss_own_flip_applies_if_it_protects_more(name, value, applies):
    model = Inherits()
    setattr(model, name, value)
    expected = protection(LabelDPClassifier(flip=value) if applies else LabelDPClassifier())
    with pytest.warns(UserWarning, match="applies to the release" if applies else "has no effect"):
        assert protection(model) == expected


@pytest.mark.filterwarnings("ignore:.* belongs to a subclass")
def test_a_subclasss_own_parameters_apply_if_they_protect_more():
    for model in copies(OwnParameters(flip=0.4, cluster_size=30)):
        model.accountant = Accountant()
        model.fit(X, Y)
        assert (set(model.flip_probability_), model.delta_) == ({0.4}, 1 / 50**2)
    model = Inherits()
    model.adversary = "malicious"
    assert protection(model) == protection(LabelDPClassifier(adversary="malicious"))


def test_a_subclass_keeps_its_own_names():
    model = clone(OwnMembers())
    assert model.set_params(**model.get_params()).flip() == "mirrored"
    assert clone(OwnParameters().set_params(flip=0.5)).flip == 0.5


@pytest.mark.parametrize("kind", [LabelDPClassifier, HandsOn, Inherits])
def test_our_parameters_work_in_a_subclass_and_in_a_search(kind):
    search = GridSearchCV(kind(cluster_size=10), {"flip": [0.3]}, cv=KFold(2), error_score="raise").fit(X, Y)
    assert (search.best_estimator_.flip_probability_[0], search.best_estimator_.delta_) == (0.3, 1 / 100)


def test_old_pickles_keep_the_meaning_of_their_version():
    of_0_10 = HandsOn(flip=0.3)
    del of_0_10._given_names
    of_0_9 = OwnParameters(flip=False, cluster_size=None)
    del of_0_9._given_names, of_0_9.adversary, of_0_9.flip_probability
    for old, meant in ((of_0_10, LabelDPClassifier(flip=0.3)), (of_0_9, LabelDPClassifier())):
        model = pickle.loads(pickle.dumps(old))
        model.accountant = Accountant()
        assert protection(model) == protection(meant)


def test_the_documented_arguments_give_the_flips_of_a_real_round():
    released = release_labels(X, Y, cluster_size=25, adversary="malicious", tolerated_loss=0.25)
    assert released.flip_probability[0] == plan(cluster_size=25, epsilon=1.0, adversary="malicious").flip_probability
