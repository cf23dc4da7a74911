"""What is said beside the shares of many classes, and where a page puts them."""

import re

import msgspec
import numpy as np
import pytest
from support.results.example_runs import changed, kept

from p2p_labeldp.data.labels import LabelSpace
from p2p_labeldp.reports import shares
from p2p_labeldp.reports.html import page
from p2p_labeldp.results.class_shares import ClassShare, ValueShares
from p2p_labeldp.results.share_intervals import NoisyCounts, ReportCounts
from p2p_labeldp.results.verdict import Usefulness
from tests.support.exact_counts import exact_verdict

ALONE = "need not add up to 100 %"
CLASSES = list("abcdefghij")


def estimates(*values):
    return [ClassShare(label=name, share=at, interval=(at / 2, at)) for name, at in zip(CLASSES, values, strict=False)]


@pytest.mark.parametrize(
    ("values", "says"), [((0.9, 0.3, 0.0), True), ((0.5, 0.2, 0.1), True), ((0.5, 0.3, 0.2), False)]
)
def test_shares_that_do_not_add_up_say_why(values, says):
    result = changed(shares=estimates(*values))
    assert (ALONE in " ".join(shares.in_brief(result))) is says
    assert (ALONE in shares.meaning(result)) is says


def test_shares_by_value_can_need_that_sentence_too():
    by_value = [ValueShares(column="age", value="old", members=20, shares=estimates(0.9, 0.3, 0.0))]
    assert ALONE in shares.meaning(changed(shares=estimates(0.5, 0.3, 0.2), shares_by_value=by_value))


def masked_counts(rng):
    """One cluster of 100 with discrete Laplace noise."""
    noise = np.subtract(*rng.geometric(1 - np.exp(-1 / 3), (2, 1, 10)))
    return NoisyCounts(counts=10 + noise, members=np.array([100]), shapes=np.ones(1), scale=3.0)


def flipped_labels(rng):
    """5,000 people, each of whom keeps their class with a probability of 0.19, and gets each other with 0.09."""
    counts = rng.multinomial(500, 0.09 + 0.1 * np.eye(10)).sum(axis=0, keepdims=True)
    return ReportCounts(counts=counts, members=np.array([5000]), flips=np.array([0.81]), is_resampled=False)


@pytest.mark.slow
@pytest.mark.parametrize(("mechanism", "draw"), [("masked_counts", masked_counts), ("uniform_rr", flipped_labels)])
def test_the_margin_holds_for_the_largest_of_ten_equal_classes(mechanism, draw, monkeypatch):
    """At a coverage of 97.5 %, more than 50 misses in 1,000 rounds have a probability below 1e-5."""
    rng = np.random.default_rng(0)
    result = changed(mechanism=mechanism)
    results = [msgspec.structs.replace(result, shares=draw(rng).shares(CLASSES)) for _ in range(1000)]

    def misses():
        lines = [shares.in_brief(one)[0] for one in results]
        printed = [re.search(r"(\d+) %.* (\d+) point", line).groups() for line in lines]
        return sum(abs(int(share) - 10) > int(margin) for share, margin in printed)

    assert misses() <= 50
    monkeypatch.setattr(shares, "_widening", lambda _result: 1.0)
    assert misses() > 50


@pytest.mark.parametrize(
    ("right", "usefulness"), [(50, Usefulness.NONE), (60, Usefulness.HARDLY), (100, Usefulness.USEFUL)]
)
def test_a_page_begins_with_the_shares_unless_its_model_is_useful(right, usefulness):
    labels = np.arange(100) % 2
    predicted = np.where(np.arange(100) < right, labels, 1 - labels)
    verdict = exact_verdict(predicted, labels, label_space=LabelSpace(classes=("a", "b")), flip=0.1)
    verdict = msgspec.structs.replace(verdict, usefulness=usefulness)
    text = page.render([kept(changed(verdict=verdict, shares=estimates(0.7, 0.3)))], [""])
    shares_are_first = text.index("How common is each class?") < text.index("Is the model of use?")
    assert shares_are_first is (usefulness is not Usefulness.USEFUL)
    assert ("do not depend on the model" in text) is shares_are_first
    assert text.count("Is the model of use?") == 1
