"""The answer to "How private are the labels?" rates only what is proved, on the scale that the warnings use."""

import dataclasses
import html
import json
import math
import re

import msgspec
import pytest
from support.commands.printed_output import words_of
from support.results.example_runs import changed, cluster, kept, view

from p2p_labeldp import roster_epsilon
from p2p_labeldp.migrations.stored_sentences import for_lay_readers
from p2p_labeldp.reports import privacy_answer, result_warnings
from p2p_labeldp.reports.dashboard.page import closing_of
from p2p_labeldp.reports.html import page
from p2p_labeldp.reports.terminal import layout, result_table
from p2p_labeldp.results import epsilon_scale
from p2p_labeldp.results.result import Accuracy
from p2p_labeldp.results.risk_figures import Estimate, RiskFigures
from p2p_labeldp.results.rounding import places_up
from p2p_labeldp.results.verdict import ClassHits, Usefulness, Verdict, mechanisms_by_trust


def resampled(epsilon=1.0, local=3.47, adversary="curious", **changes):
    views = [view("learner", epsilon, 1e-4), view("learner+all", local), view("mates", 0.0)]
    return changed(views=views, clusters=[cluster(adversary=adversary)], **changes)


def printed(result, **options):
    return words_of(layout.as_text(result_table.sections(result, **options)))


def claims(result):
    return [one.claim for one in privacy_answer.statements(result)]


@pytest.mark.parametrize(
    ("epsilon", "delta", "word"),
    [
        (1.0, 1 / 20**2, "strong"),
        (1.0, 1 / 19**2, "moderate"),
        (1.001, 0.0, "moderate"),
        (3.0, 0.0, "moderate"),
        (3.001, 0.0, "weak"),
        (math.inf, 0.0, "weak"),
        (math.nan, 0.0, "weak"),
        (1.0, 1 / 20, "moderate"),
        (1.0, 1 / 16, "weak"),
        (0.0, 0.7, "weak"),
    ],
)
def test_the_scale_has_three_steps_and_a_large_delta_is_never_strong(epsilon, delta, word):
    assert epsilon_scale.rating(epsilon, delta) == word


@pytest.mark.medium
@pytest.mark.parametrize("epsilon", [0.5, 2.0, 3.0, 3.1, 4.9, 6.0])
def test_page_terminal_dashboard_and_warning_agree_on_the_rating(epsilon):
    result, word = resampled(epsilon, local=8.0), epsilon_scale.rating(epsilon)
    assert f"The protection is {word} against the learner alone" in page.render([kept(result)], [""])
    assert f'"1.00e-4"], ["td", {{}}, "{word}"]' in json.dumps(closing_of(result)["summary"])
    assert f"1.00e-4 {word} " in printed(result)
    assert ("large-epsilon" in [one.code for one in result_warnings.due(result)]) == (word == "weak")


def test_the_answer_names_the_conditions_of_each_rule_and_the_weak_local_epsilon():
    assert claims(resampled(adversary="malicious")) == [
        "The protection is strong against the learner alone, even if it breaks the protocol",
        "It is weak if a malicious participant or an observer of the network helps the learner",
    ]
    alone, helped = claims(resampled())
    assert alone.endswith("if it follows the protocol")
    assert helped.startswith("It is weak if the learner cheats or watches the network")
    assert claims(resampled(adversary=None))[0].endswith("and no member is missing or late")


def test_a_seeded_run_is_first_called_not_private():
    first, *others = claims(resampled(seed=7))
    assert first == "The labels are not private"
    assert all("would be" in claim for claim in others)


@pytest.mark.parametrize("verbose", [False, True])
def test_a_claimed_local_epsilon_is_not_said_to_hold(verbose):
    views = [view("learner", 1.0), view("learner+all", 4.0)]
    result = changed(views=[msgspec.structs.replace(one, method="claimed by Mine, not proved") for one in views])
    warnings = " ".join(caution.text for caution in result_warnings.due(result))
    assert "claimed local epsilon" in printed(result, verbose=verbose)
    assert "holds whatever" not in printed(result, verbose=verbose) + warnings


@pytest.mark.parametrize(("flip", "word"), [(0.03, "strong"), (None, "moderate")])
def test_a_delta_of_one_in_n_is_strong_only_if_labels_are_flipped(flip, word):
    clusters = [cluster(adversary="curious", flip_probability=flip)]
    result = msgspec.structs.replace(resampled(), clusters=clusters, peers=10_000)
    assert f"1.00e-4 {word}" in printed(result)
    assert claims(result)[0].startswith(f"The protection is {word}")


def test_a_claimed_guarantee_is_not_rated():
    result = changed(views=[msgspec.structs.replace(view("learner", 1.0), method="claimed by Mine, not proved")])
    assert claims(result) == ["No privacy is proved"]
    assert "1.000 0 not proved" in printed(result)


def test_a_guarantee_that_trusts_a_curator_is_not_said_to_hold_against_everyone():
    views = [view("learner", 1.0), view("learner+all", 1.0)]
    assert claims(changed(views=views)) == ["The protection is strong, whatever all others do"]
    assert claims(changed(views=[*views, view("curator", math.inf)])) == [
        "The protection is strong against the learner alone",
        "There is none against the curator",
    ]


def test_limits_of_the_method_are_listed_but_only_warnings_are_highlighted():
    text = page.render([kept(resampled(seed=0))], [""])
    assert re.findall(r'<li class="warning" data-code="([\w-]+)"', text) == ["study"]
    assert re.findall(r'<li data-code="([\w-]+)"', text) == ["coalitions", "large-local"]
    assert text.count("What to do:") == 1


@pytest.mark.medium
def test_resampling_gets_its_epsilon_at_one_in_n_in_place_of_a_warning():
    small = cluster(size=20, delta=1 / 400, epsilon=0.3, adversary="curious")
    result = changed(peers=4000, clusters=[small], views=[view("learner", 0.3, 1 / 400)], mechanism="resampling")
    epsilon = roster_epsilon(20, 19, 0.2, 1 / 4000, rule="curious")
    assert result_warnings.due(result) == []
    run = kept(result)
    run = dataclasses.replace(run, happened=dataclasses.replace(run.happened, holding={0: 19}))
    assert re.search(f"At a delta of 1/4,000, .* is at most {places_up(epsilon)},", page.render([run], [""]))


def test_the_page_names_no_option_of_a_command():
    verdict = Verdict(
        usefulness=Usefulness.HARDLY,
        sentence="hardly useful at this epsilon: it is close to guessing",
        classes=[ClassHits(label="a", rows=30, found=18), ClassHits(label="b", rows=20, found=11)],
        commonest="a",
        interval=(0.4, 0.7),
        advice=mechanisms_by_trust(),
    )
    notes = ["'name' may identify a person, and features are public; --leave-out removes it"]
    text = html.unescape(page.render([kept(resampled(4.0, 8.0, verdict=verdict, notes=notes))], [""]))
    assert "'name' may identify a person, and features are public</li>" in text
    assert "the mechanism “masked counts” fits if" in text
    assert re.findall(r"--[a-z]+", text.partition("<main>")[2]) == []


@pytest.mark.parametrize(
    ("stored", "shown"),
    [
        ("'id' left out: an identifier (--keep id if it is not one)", "'id' left out: an identifier"),
        ("'a--b' has 3 empty cells; they get the median", "'a--b' has 3 empty cells; they get the median"),
        (
            "if nobody cheats: --mechanism uniform_rr --engine population",
            "if nobody cheats: the mechanism “uniform rr”",
        ),
        ("mechanism.tolerated_loss=0.3 would have saved it", "a tolerated loss of 0.3 would have saved it"),
        ("it takes updates.central_epsilon=4; a run", "it takes a central epsilon of 4; a run"),
    ],
)
def test_a_stored_sentence_keeps_its_facts_and_loses_its_options(stored, shown):
    assert for_lay_readers(stored) == shown


def test_the_limit_on_a_test_is_stated_for_one_person():
    """Across people there is no such limit, because a model finds cases from their public features."""
    alone, helped = privacy_answer.statements(resampled())
    assert "at most 14 times in 100 when the same person has it" in alone.reason
    assert "up to 98 times in 100" in helped.reason


def test_the_claim_follows_the_codes_of_a_result_and_not_the_words_of_its_methods():
    misleading = "exact: a permutation with its own share of the noise"
    views = [msgspec.structs.replace(one, method=misleading, method_code="bound") for one in resampled().views]
    result = msgspec.structs.replace(resampled(), views=views, mechanism="resampling")
    assert privacy_answer.statements(result) == privacy_answer.statements(resampled())
    assert {one.method for one in privacy_answer.protections(result)} == {"upper bound"}


def test_the_rating_of_the_local_epsilon_comes_with_the_share_of_right_guesses():
    result = resampled(local=2.486)
    guessing = "a guess between two equally likely answers is right at most 93 times in 100"
    assert f"is 2.486. With it, {guessing}." in printed(result, verbose=True)
    assert guessing in page.render([kept(result)], [""])


COLUMNS = "Epsilon does not limit what the public columns tell about a label"
NOISY = Accuracy(private=0.8, non_private=None, majority=None, held_out=50, epsilon=1.0, interval=(0.6, 0.9))
BY_HITS = Verdict(
    usefulness=Usefulness.USEFUL,
    sentence="useful at this epsilon: it is",
    classes=[ClassHits(label="no", rows=30, found=25), ClassHits(label="yes", rows=20, found=15)],
    commonest="no",
    interval=(0.6, 0.9),
    advice=[],
    constant_interval=(0.4, 0.8),
)
BY_AUC = msgspec.structs.replace(BY_HITS, risk=RiskFigures(case="yes", threshold=0.5, auc=Estimate(0.95, 0.9, 0.98)))


@pytest.mark.parametrize(
    ("accuracy", "verdict", "score"),
    [
        (NOISY, BY_AUC, "an AUC of about 0.95 (0.90 to 0.98), where guessing gets 0.5 and certainty 1, and another"),
        (NOISY, BY_HITS, "about 80 of 100 labels right, where always predicting 'no' gets about 60, and another"),
        (NOISY, None, "gets about 80 of 100 labels right, and another model may do better."),
        (Accuracy(private=0.8, non_private=0.99, majority=0.6, held_out=50), None, "gets 80 of 100 labels right"),
        (Accuracy(private=None, non_private=None, majority=None), None, "has not measured how well they predict it"),
    ],
)
def test_the_guarantee_stands_beside_what_the_public_columns_tell(accuracy, verdict, score):
    result = resampled(accuracy=accuracy, verdict=verdict)
    answer = html.unescape(page.render([kept(result)], [""]))
    answer = answer.partition("How private are the labels?")[2].partition("</dd>")[0]
    for text in (answer, printed(result, verbose=True).partition("Privacy")[2]):
        assert COLUMNS in text
        assert score in text
    assert COLUMNS not in printed(result)


def test_a_run_without_a_guarantee_says_nothing_about_its_limits():
    assert not privacy_answer.about_columns(resampled(epsilon=math.inf, local=math.inf))
