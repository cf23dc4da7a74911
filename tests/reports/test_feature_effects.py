"""Each output says of an odds ratio which class and which two categories it is about, and gives one answer."""

import html
import re

import pytest
from rich.cells import cell_len
from support.results.example_runs import changed, kept

from p2p_labeldp._version import __version__
from p2p_labeldp.reports import feature_effects
from p2p_labeldp.reports.html import page
from p2p_labeldp.results import effect_lists, readme
from p2p_labeldp.results.effects import Effects, FeatureEffect

PATTERNS = {
    "common beginning": "The result of the screening for diabetes in the last year was {}",
    "common end": "{} was the result of the screening for diabetes in the last year",
    "difference in the middle": "The result of the last screening for diabetes was {} according to the family doctor",
    "no spaces": "result_of_the_last_screening_for_diabetes_{}_according_to_the_family_doctor",
    "wide characters": "过去一年中您的糖尿病筛查结果根据家庭医生的记录是{}并且已经得到确认和登记",
    "both kinds of quote": """The doctor's own "final" word on the screening for diabetes: {}""",
}


def effect(feature, ratio, reach=1.2, **fields):
    fields = {"column": feature, "unit": 1.0} | fields
    return FeatureEffect(feature=feature, odds_ratio=ratio, interval=(ratio / reach, ratio * reach), **fields)


def of_two_questions(pattern):
    features = [
        effect(f"{column}={pattern.format(answer)}", 2.0, column=column, compared_with=f"{column}={reference}")
        for column in map(pattern.format, ("Bus", "Tram"))
        for answer, reference in (("good", pattern.format("none")), ("poor", pattern.format("none")))
    ]
    return Effects(label=pattern.format("positive"), features=features)


def result_with(effects, **changes):
    return changed(effects=effects, versions={"p2p_labeldp": __version__}, **changes)


@pytest.mark.parametrize("pattern", PATTERNS.values(), ids=PATTERNS)
def test_the_readme_tells_classes_columns_and_categories_apart(pattern):
    text = readme._odds_ratios(of_two_questions(pattern), [pattern.format(one) for one in ("negative", "positive")])
    assert re.search("of the class [^,]*positive", " ".join(text.split()))
    found = re.findall("Bus|Tram|good|poor|none", text)
    assert found == [word for bus in ("Bus", "Tram") for answer in ("good", "poor") for word in (bus, answer, "none")]
    assert "\\" not in text


@pytest.mark.parametrize("pattern", PATTERNS.values(), ids=PATTERNS)
def test_the_terminal_tells_them_apart(pattern):
    meaning, table = feature_effects.in_full(result_with(of_two_questions(pattern)))
    assert pattern.format("positive") in meaning
    found = re.findall("Bus|Tram|goo|poo|non", str(table.rows))
    assert found == ["Bus", "goo", "non", "poo", "non", "Tram", "goo", "non", "poo", "non"]
    assert max(cell_len(name + compared) for name, compared, _ in table.rows) <= 47


@pytest.mark.medium
@pytest.mark.parametrize("pattern", PATTERNS.values(), ids=PATTERNS)
def test_the_page_has_the_whole_names(pattern):
    effects = of_two_questions(pattern)
    text = html.unescape(page.render([kept(result_with(effects))], [""]))
    assert re.search(f"The odds of .{re.escape(effects.label)}. rise", text)
    for one in effects.features:
        assert f'<th scope="row">{one.feature} <small>vs {pattern.format("none")}</small>' in text


def test_the_clearest_effect_is_not_the_largest_or_the_first():
    unknown = FeatureEffect(feature="e", column="e", reason="too uncertain")
    features = [unknown, effect("a", 9.0, reach=20), effect("b", 0.5), effect("c", 1.1, reach=1.01), effect("d", 1.0)]
    assert [one.feature for one in effect_lists.clearest_first(Effects(label="y", features=features))] == list("cbad")


def test_the_answer_names_the_clearest_features_and_counts_the_others():
    effects = Effects(label="y", features=[effect(name, ratio) for ratio, name in enumerate("abcdef", start=2)])
    assert feature_effects.answer(result_with(effects))[0] == "The odds of 'y' rise with 'c', 'd', 'e', 'f' and 2 more."


@pytest.mark.medium
def test_a_mixed_column_with_an_odds_ratio_gets_no_second_answer():
    unknown = FeatureEffect(feature="ward", column="ward", unit=1.0, reason="the clusters mix it")
    effects = Effects(label="y", features=[effect("sex", 3.0), unknown])
    result = result_with(effects, separation={"sex": 0.01, "ward": 0.0})
    assert feature_effects.in_brief(result) == ["The model cannot show how much 'ward' matters."]
    text = page.render([kept(result)], [""])
    assert "cannot show" not in text
    assert '<th scope="row">ward</th><td>the clusters mix it</td>' in text
    assert re.search(r'<a href="#(r1-features)">Effect of each feature</a>.*<h2 id="\1">', text, re.DOTALL)


@pytest.mark.parametrize("describe", [feature_effects.in_brief, feature_effects.in_full])
def test_the_terminal_names_far_values_also_without_effects(describe):
    (sentence,) = describe(result_with(None, far_values={"age": 1}))
    assert sentence.startswith("'age' has 1 value far from all others;")
