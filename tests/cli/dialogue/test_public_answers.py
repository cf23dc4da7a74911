"""A public question cannot pose as the private one, and its answer is converted like the value in a file."""

import unicodedata

import pytest
from support.commands.scripted_dialogue import AGE, ScriptedTerminal

from p2p_labeldp.cli.dialogue import public_answers
from p2p_labeldp.cli.dialogue.quoting import quote
from p2p_labeldp.data.user_tables.columns.column_readings import (
    OTHER,
    CategoryColumn,
    ListColumn,
    ManyCategoryColumn,
    NumberColumn,
)

POSE = "Number of your private answer (hidden)"
BLANKS = "\u3164\u115f\u2800\uffa0\u00a0\u3000\u200b\u202e\ufe0f\u034f\u2028"
FILLERS = [*BLANKS, " ", "\n", "\r", "\b", "\x1b[2K", "\x9b2K", "\u4e00", "'"]


def columns_on_screen(line):
    return sum(2 if unicodedata.east_asian_width(character) in "WF" else 1 for character in line)


@pytest.mark.medium
@pytest.mark.parametrize("filler", FILLERS, ids=ascii)
@pytest.mark.parametrize("count", [1, 35, 200])
def test_every_line_with_the_organisers_text_begins_with_public_and_fits(filler, count):
    text = f"a{filler * count}{POSE}"
    scale = NumberColumn(name=text, unit=text, median=1.0, range=(1.0, 7.0), texts={text: 7.0})
    columns = (
        scale,
        CategoryColumn(name=text, categories=(text, "1")),
        ManyCategoryColumn(name=text, categories=(text, "1", OTHER)),
        ListColumn(name=text, choices=(text, "1"), separator=";"),
    )
    terminal = ScriptedTerminal({"public ": "1"})
    public_answers.ask_all(terminal, columns)
    start = next(place for place, line in enumerate(terminal.lines) if line.endswith("Enter."))
    assert len(terminal.prompts) == len(columns)
    for line in terminal.lines[start + 1 :]:
        assert line.lstrip().startswith("public")
        assert line.isprintable()
        assert not set(line) & set(BLANKS)
        assert "  " not in line.lstrip()
        assert columns_on_screen(line) <= terminal.columns


def test_ordinary_text_stays_readable_and_a_quote_cannot_end_it():
    assert quote("Größe in cm", 40) == "'Größe in cm'"
    assert quote("Master's", 40) == '"Master\'s"'
    assert quote("a'\": b", 40) == '"a\'\\": b"'
    assert quote("年齢" * 20, 12) == "'年齢年...'"


def answers_to(column, typed):
    terminal = ScriptedTerminal({"public ": typed})
    [answer] = public_answers.ask_all(terminal, (column,))
    assert len(terminal.prompts) == len(typed)
    return answer.features


@pytest.mark.parametrize(
    ("typed", "age"),
    [(["old", "FILL IN", "27"], 27.0), (["1963", "27"], 27.0), (["81", "81"], 81.0), ([""], 30.0)],
)
def test_a_wrong_number_is_asked_again_and_an_unusual_one_is_confirmed(typed, age):
    assert answers_to(AGE, typed) == (age,)


@pytest.mark.parametrize(
    ("typed", "features"),
    [
        (["ohio"], (0, 1, 0)),
        (["Alaska"], (0, 0, 1)),
        ([""], (0, 0, 1)),
        (["New", "New York"], (1, 0, 0)),
        (["O", "O"], (0, 0, 1)),
    ],
)
def test_an_answer_that_is_not_common_counts_as_other(typed, features):
    assert answers_to(ManyCategoryColumn(name="state", categories=("New York", "Ohio", OTHER)), typed) == features


@pytest.mark.parametrize(
    ("typed", "features"),
    [
        (["car; Bus"], (1, 1, 0)),
        (["Walk, or run, Bus"], (1, 0, 1)),
        (["c;w"], (0, 1, 1)),
        (["Bus;Boat", ""], (0, 0, 0)),
    ],
)
def test_a_list_takes_several_choices_in_any_order(typed, features):
    assert answers_to(ListColumn(name="way", choices=("Bus", "Car", "Walk, or run"), separator=","), typed) == features


def test_a_scale_is_asked_with_the_names_of_its_ends():
    scale = NumberColumn(name="stress", median=4.0, range=(1.0, 7.0), texts={"1 - calm": 1.0, "7 - tense": 7.0})
    terminal = ScriptedTerminal({"public ": ["7 - tense"]})
    [answer] = public_answers.ask_all(terminal, (scale,))
    assert answer.features == (7.0,)
    assert "1 is '1 - calm'" in " ".join([*terminal.lines, *terminal.prompts])


def test_a_category_can_be_typed_as_it_is_shown():
    long_name = "law " * 30 + "school"
    column = CategoryColumn(name="faculty", categories=("arts", long_name))
    assert answers_to(column, ["music", "'arts'"]) == (0.0,)
    assert answers_to(column, [long_name]) == (1.0,)
    assert answers_to(CategoryColumn(name="q", categories=("a", "b\u200cc")), [r"b\u200cc"]) == (1.0,)


@pytest.mark.parametrize(
    ("choices", "typed", "meant"),
    [
        ("No|Yes", ["y"], "Yes"),
        ("Derecho|Economía|Educación", ["E", "E", "economia"], "Economía"),
        ("Derecho|Economía|Educación", ["eco", "eco"], "Economía"),
        ("Bus;|Bike;|Bus;Bike;", ["Bike"], "Bike;"),
        ("Bus;|Bike;|Bus;Bike;", ["bike, bus", "bike, bus"], "Bus;Bike;"),
        ("Never|Not sure|Often", ["no", "never"], "Never"),
        ("A+|A-|B+", ["a", "a", "a-"], "A-"),
    ],
)
def test_a_clear_choice_is_taken_and_a_likely_one_is_confirmed(choices, typed, meant):
    column = CategoryColumn(name="question", categories=tuple(choices.split("|")))
    assert answers_to(column, typed) == answers_to(column, [meant])


@pytest.mark.parametrize("name", ["Height (cm)", "Height [cm]", "Your height in cm?"])
def test_only_the_unit_of_the_question_may_follow_a_number(name):
    column = NumberColumn(name=name, median=170.0, unit="")
    assert answers_to(column, ["69 in", "1.75 m", "175 cm"]) == (175.0,)


def test_long_questions_and_choices_are_shown_in_full_and_in_this_order():
    name = "How often did you use each of these services in the last month, not counting holidays? [Library]"
    choice = "More often than in any month of the last year, but less often than I had planned to"
    terminal = ScriptedTerminal({"public ": "never"})
    [answer] = public_answers.ask_all(terminal, (CategoryColumn(name=name, categories=("Never", choice)),))
    joined = terminal.screen.replace("' public '", " ").replace("' public ... '", " ")
    assert f"public '{name}' public: 'Never' public: '{choice}'" in joined
    assert answer.summary(79).endswith("[Library]': 'Never'")
    assert len(answer.summary(79)) <= 79


@pytest.mark.parametrize(
    ("typed", "shown"),
    [("1.200", "'1200'"), ("900+", "'900'"), ("950,5", "'950.5'"), ("1000", "'1000'"), ("-", "unknown")],
)
def test_the_summary_shows_a_number_as_it_was_read(typed, shown):
    income = NumberColumn(name="income", median=1000.0, unit="", range=(400.0, 3500.0))
    [answer] = public_answers.ask_all(ScriptedTerminal({"public ": typed}), (income,))
    assert answer.summary(79) == f"  public 'income': {shown}"
