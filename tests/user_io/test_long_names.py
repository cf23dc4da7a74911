"""Long names are shortened so that they can still be told apart."""

import pytest
from hypothesis import given, settings, strategies
from rich.cells import cell_len

from p2p_labeldp.user_io.long_names import short_forms
from p2p_labeldp.user_io.wording import in_quotes

QUESTION = "Which of these have you used in the last year?"


@pytest.mark.parametrize(
    ("pattern", "parts"),
    [
        (QUESTION + " [{}]", ["Bicycle", "Tram", "Train", "Public transport"]),
        ("{} is what I have used most of all in the last year", ["Bus", "Tram"]),
        ("How often did you travel in the last year by {} when you went to your place of work?", ["bus", "bicycle"]),
        ("过去一年中您使用过以下哪些交通工具去上班或者上学？[{}]", ["自行车", "电车", "渡轮"]),
        ("concentration_in_the_sample_of_the_morning_{}_mean_of_all_days", ["1_", "10", "11"]),
    ],
)
def test_what_differs_is_shown_with_the_beginning(pattern, parts):
    names = [pattern.format(part) for part in parts]
    _, *shown = short_forms(["age", *names], 38)
    for name, part, short in zip(names, parts, shown, strict=True):
        assert part in short
        assert short.startswith(name[:3])
        assert cell_len(short) <= 38


def test_names_that_differ_in_two_places_show_both():
    names = [f"{QUESTION} [{vehicle}] on a usual working day [Scale {n}]" for vehicle in ("Bus", "Tram") for n in "12"]
    shown = short_forms(names, 38)
    assert [("Tram" in one, one[-2]) for one in shown] == [(False, "1"), (False, "2"), (True, "1"), (True, "2")]


def test_a_name_that_is_like_no_other_keeps_its_beginning():
    assert short_forms(["age", QUESTION], 20) == ["age", "Which of these ha..."]


WORDS = strategies.sampled_from(["a", "b", " ", "...", "表", "the same words ", "x" * 20])


@settings(derandomize=True, max_examples=100, deadline=None)
@given(strategies.lists(strategies.lists(WORDS, max_size=12).map("".join), max_size=20), strategies.integers(12, 40))
def test_different_names_stay_different_and_fit(names, width):
    shown = short_forms(names, width)
    assert len(set(shown)) == len(set(names))
    assert all(cell_len(one) <= width for one in shown)
    assert all(one == name for one, name in zip(shown, names, strict=True) if cell_len(name) <= width)


@pytest.mark.parametrize(
    ("name", "quoted"),
    [("yes", "'yes'"), ("it's", '"it\'s"'), ("it's 5\"", "“it's 5\"”"), ("a\\b", "'a\\b'"), ("a\nb", "'a\\nb'")],
)
def test_a_quoted_name_gets_a_backslash_only_for_what_cannot_be_printed(name, quoted):
    assert in_quotes(name) == quoted
