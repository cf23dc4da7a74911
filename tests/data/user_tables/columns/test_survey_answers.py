"""Scales and lists of choices keep their answers, also after the command that ``look`` suggests."""

from itertools import combinations
from random import Random

import msgspec
import numpy as np
import pytest
from support.inputs.table_formats import saved

from p2p_labeldp.data import user_tables
from p2p_labeldp.data.user_tables import Choices, TableReading, own_row, ready_command
from p2p_labeldp.data.user_tables.column_description import describe_allowed_values
from p2p_labeldp.data.user_tables.columns import feature_columns
from p2p_labeldp.data.user_tables.columns.column_readings import CategoryColumn, NumberColumn
from p2p_labeldp.data.user_tables.columns.refusals import says_missing
from p2p_labeldp.data.user_tables.files.csv_reader import parse
from p2p_labeldp.data.user_tables.rows import Rows
from p2p_labeldp.data.user_tables.table import look_at, rows_of

ROWS = 90
NUMBERED_FORMS = {
    "dash": ("{number} - {words}", "{number}"),
    "equals": ("{number} = {words}", "{number}"),
    "point": ("{number}. {words}", "{number}"),
    "space": ("{number} {words}", "{number}"),
    "words in brackets": ("{number} ({words})", "{number}"),
    "number in brackets": ("{words} ({number})", "{number}"),
    "number last": ("{words} {number}", "{number}"),
    "wide brackets": ("{number}（{words}）", "{number}"),
    "two lines": ("{words}\n{number}", "{number}"),
    "all in brackets": ("({number}) {words}", "({number})"),
}
"""How a survey program writes a named step, and a step without a name."""
OTHER_FORMS = {"words only": ("{words}", "{number}"), "all named": ("{number} - {words}", "{number} - some")}
ENDS = [("Not at all", "Extremely"), ("None", "Worst pain"), ("Not sure", "Very sure"), ("trifft nicht zu", "völlig")]
SCALES = [(1, 3), (1, 5), (1, 7), (1, 9), (0, 10), (-3, 3)]
REFUSALS = ["Prefer not to say", "99 - Refused", "Don't know"]
FILES = [("csv", ","), ("csv", ";"), ("csv", "\t"), ("xlsx", "")]


def written(tmp_path, cells, file=FILES[0], **others):
    """Saves a table with these cells in its column ``x``, and returns the first look at it."""
    columns = {"x": cells, "age": [20 + i * 7 % 41 for i in range(len(cells))], **others}
    columns["ill"] = Random(1).choices(("no", "yes"), k=len(cells))
    kind, separator = file
    path = saved(tmp_path / f"t.{kind}", columns, **({"separator": separator} if separator else {}))
    return user_tables.look(path, label="ill")


def followed(first):
    """Returns the table that the suggested command reads, or None if there is no such command."""
    _, choices = ready_command.previewed(first, Choices())
    return None if choices is None else first.again(choices).table


def rules_of(table, name="x"):
    """Returns the saved rules of a column, or None if it is left out."""
    reading = msgspec.json.decode(msgspec.json.encode(table.reading), type=TableReading)
    return next((column for column in reading.columns if column.name == name), None)


def repeated(answers):
    return (list(answers) * ROWS)[:ROWS]


def drawn(random, answers):
    """Returns cells in which each answer occurs."""
    cells = [*answers, *random.choices(answers, k=ROWS - len(answers))]
    random.shuffle(cells)
    return cells


def features_by_answer(table, cells):
    """Returns the features of each answer, after a check that training, a new table and a peer agree on them."""
    rules = rules_of(table)
    trained = table.features[:, : len(rules.features)]
    new_rows = Rows(names=["x"], columns=[cells], separator=",", notes=[])
    np.testing.assert_array_equal(
        TableReading(label="", classes=(), columns=(rules,)).apply(new_rows).features, trained
    )
    by_answer = dict(zip(cells, map(tuple, trained.tolist()), strict=True))
    for answer, features in by_answer.items():
        converted = own_row.converted(own_row.OwnRow.of([answer], ["x"], is_raw=True), (rules,))
        assert (converted.features, converted.mistakes) == (features, ())
    return by_answer


def assert_answers_are_kept(table, cells, answers):
    """No answer is read as missing, and no two are read alike. Returns the first feature of each."""
    features = features_by_answer(table, cells)
    assert next(column.missing for column in table.columns if column.name == "x") <= sum(
        cell not in answers for cell in cells
    )
    assert len({features[answer] for answer in answers}) == len(answers)
    return [features[answer][0] for answer in answers]


@pytest.mark.parametrize("form", [*NUMBERED_FORMS, *OTHER_FORMS])
def test_a_scale_keeps_its_answers(tmp_path, form):
    random = Random(form)
    named, unnamed = {**NUMBERED_FORMS, **OTHER_FORMS}[form]
    for low, high in SCALES:
        names = dict(zip((low, high), random.choice(ENDS), strict=True))
        if high - low in (4, 6) and random.random() < 0.5:
            names[(low + high) // 2] = "Neutral"
        steps = range(low, high + 1)
        answers = [(named if step in names else unnamed).format(number=step, words=names.get(step)) for step in steps]
        cells = drawn(random, answers + random.sample(REFUSALS, random.choice([0, 1])))
        numbers = assert_answers_are_kept(followed(written(tmp_path, cells, random.choice(FILES))), cells, answers)
        if form in NUMBERED_FORMS and not (form == "all in brackets" and low < 0):
            assert numbers == list(steps)


@pytest.mark.parametrize("between", [",", ", ", " ", ";", "|"])
def test_lists_in_digits_have_a_feature_for_each_choice(tmp_path, between):
    random = Random(between)
    for boxes, most in [(4, 2), (5, 2), (4, 3), (4, 4), (6, 3), (12, 2)]:
        lists = [some for size in range(1, most + 1) for some in combinations(range(1, boxes + 1), size)]
        answers = [between.join(map(str, some)) for some in lists]
        cells = drawn(random, answers) + answers  # look suggests no list whose answers single people out
        file = random.choice(FILES)
        weights = [f"{60 + i % 30}{',' if file[1] == ';' else '.'}5" for i in range(len(cells))]
        first = written(tmp_path, cells, file, **random.choice([{}, {"weight": weights}]))
        assert (rules_of(first.table) is None) == (len(answers) > 20)
        features = features_by_answer(followed(first), cells)
        for answer, ticked in zip(answers, lists, strict=True):
            assert features[answer] == tuple(box in ticked for box in range(1, boxes + 1))


@pytest.mark.parametrize(
    ("answers", "separator", "other"),
    [
        (["1", "1,3", "1,7", "2", "2,3", "2,7", "3"], ";", "7"),
        (["1", "1,3", "2", "2,3", "3"], ";", "7"),
        (["1", "1,3", "1,7", "2", "2,3", "2,7", "3"], ";", "7.5"),
        (["1", "1,3", "1,7", "2", "2,3", "2,7", "3"], "\t", "7"),
        (["1", "1,3", "1,7", "2", "2,3", "2,7", "3"], ",", "72,5"),
        (["1", "1,5", "2", "2,5", "3", "3,5", "4", "4,5", "5"], ",", "7"),
        (["1,55", "1,72", "1,8", "1,95"], ",", "7.5"),
        (["2,0", "2,5", "3,1"], ",", "7"),
        ([*range(30), "12,5"], ",", "7.5"),
        (["900", "1,200", "2,450"], ",", "7.5"),
        (["900", "1 200", "2 450"], ";", "7"),
        (["200", "450", "600", "1,200", "1,450", "2,600"], ",", "7.5"),
        (["0,6", "0,7", "0,9", "1", "1,2", "1,4"], ",", "7"),
        (["1", "1,3", "1,7", "2", "2,3", "2,7", "3", "4"], ",", "7"),
        (["3,5", "3,8", "4", "4,2", "4,6"], ",", "7.5"),
        (["4", "5", "6", "7", "6,5", "7,5"], ",", "7"),
    ],
)
def test_decimal_commas_and_thousands_stay_numbers(tmp_path, answers, separator, other):
    first = written(tmp_path, repeated(answers), ("csv", separator), other=repeated([other, "60"]))
    assert isinstance(rules_of(first.table), NumberColumn)


@pytest.mark.parametrize("answers", [["1", "2", "4", "2,1", "4,2"], ["01", "02", "03", "01,02", "02,03"]], ids=" ".join)
def test_lists_can_have_any_order_and_leading_zeros(tmp_path, answers):
    assert rules_of(written(tmp_path, repeated(answers)).table).choices == tuple(answers[:3])


@pytest.mark.parametrize("answers", ["1 2 3 4 5 4,5", "1 1,3 2 2,3 3", "1,2 2,1 2,4 3,2 4,3 2"])
def test_pairs_that_can_be_numbers_or_lists_get_a_question_without_a_guess(tmp_path, answers):
    first = written(tmp_path, repeated(answers.split()))
    assert "can be a number or a list" in first.questions[0].text
    assert followed(first) is None
    for kind, rules in (("number", NumberColumn), ("category", CategoryColumn)):
        assert isinstance(rules_of(first.again(Choices(read=(f"x:{kind}",))).table), rules)


def test_doubtful_pairs_in_a_file_with_semicolons_get_a_note(tmp_path):
    first = written(tmp_path, repeated(["1", "2", "4", "1,2", "2,4"]), ("csv", ";"))
    assert isinstance(rules_of(first.table), NumberColumn)
    assert any("can be a list of choices" in one.text for one in first.findings)


def test_a_list_says_nothing_about_the_decimal_sign_of_other_columns(tmp_path):
    first = written(tmp_path, repeated(["1", "2", "2,5", "1,2", "5"]), height=repeated(["1.853", "1.712"]))
    assert rules_of(first.table, "height").range == (1.712, 1.853)


def test_a_single_column_of_grades_has_no_separator_that_speaks_for_lists():
    assert look_at(parse(b"grade\n1,3\n2,7\n3"), label=None, choices=Choices()).columns[0].kind == "number"


def test_a_data_frame_has_lists_too():
    frame = pytest.importorskip("pandas").DataFrame({"x": repeated(["1", "2", "2,5", "1,2", "5"])})
    assert look_at(rows_of(frame), label=None, choices=Choices()).columns[0].kind == "list"


@pytest.mark.parametrize("read", ["x:number", "x:2,5=2,5"])
def test_the_user_can_say_that_lists_are_numbers(tmp_path, read):
    first = written(tmp_path, repeated(["1", "2", "2,5", "5"]))
    assert first.again(Choices(read=(read,))).table.features[:4, 0].tolist() == [1, 2, 2.5, 5]


@pytest.mark.parametrize(
    "answers",
    [
        ["1 - male", "2 - female", "3"],
        ["1 - low", "2", "3", "4", "5 - high", "9 - Other"],
        ["1", "2", "3", "4", "5", "9 - Other"],
        ["1 pack", "2", "3", "4", "5"],
        ["1", "2", "3", "3 - often", "4"],
        ["1", "2", "Not sure", "4", "5"],
        ["0", "1", "2", "3", ">3"],
        ["--", "-", "0", "+", "++"],
        ["1", "2", "3", "4", "5", "6 - No opinion"],
        ["1 - low", "2", "3", "4", "5", "No opinion (6)"],
        ["0 - Does not apply", "1", "2", "3", "4", "5"],
        ["0 - Does not apply", "1", "2", "3", "4", "5 - Excellent"],
        ["1", "2", "3", "4 - Other"],
        ["1", "2", "3", "4", "5", "6 - Ei tietoa"],
    ],
    ids=" ".join,
)
def test_a_scale_whose_numbers_are_not_certain_becomes_categories(tmp_path, answers):
    table = followed(written(tmp_path, repeated(answers)))
    assert set(rules_of(table).categories) == set(answers)


@pytest.mark.parametrize(
    "answers",
    [
        ["0 - No pain", "1", "2", "3", "4", "5"],
        ["1", "2", "3 - No opinion", "4", "5"],
        ["1", "2", "3", "4", "5", "6 - Very much"],
        ["0 - Does not apply", "1", "2", "3", "4 - Applies fully"],
    ],
    ids=" ".join,
)
def test_a_name_within_a_scale_or_at_its_end_is_a_step(tmp_path, answers):
    features = written(tmp_path, repeated(answers)).table.features
    assert features[: len(answers), 0].tolist() == [int(answer[0]) for answer in answers]


def test_a_value_label_without_a_rating_is_no_step():
    cells = repeated(["1", "2", "3", "4", "5", "No opinion"])
    rows = Rows(names=["x"], columns=[cells], separator="", notes=[], value_labels={"x": {"No opinion": 6.0}})
    assert [one.kind for one in look_at(rows, label=None, choices=Choices()).questions] == ["words"]


def test_versions_are_no_dates(tmp_path):
    first = written(tmp_path, repeated(["1.10.0", "1.2.10", "2.0.1"]), day=repeated(["1.10.24", "2.10.24"]))
    assert [one.column for one in first.findings if one.kind == "dates"] == ["day"]


def test_a_column_just_over_the_limit_of_gaps_is_not_said_to_be_at_it(tmp_path):
    first = written(tmp_path, [""] * 301 + ["1", "2", "3"] * 233)
    assert "empty in 30.1% of the rows, more than 30%" in first.questions[0].text


def test_no_command_is_suggested_if_only_the_user_knows_the_number_of_an_answer(tmp_path):
    first = written(tmp_path, repeated(["No pain", *range(1, 40), "refused"]))
    assert followed(first) is None
    assert "--read 'x:No pain=NUMBER'" in first.questions[0].text


def test_a_round_number_beside_99_is_not_suggested_as_missing(tmp_path):
    table = followed(written(tmp_path, drawn(Random(0), [*range(12), 99, 100])))
    assert rules_of(table).range == (0, 100)


def test_a_few_invented_rows_give_a_whole_scale_and_name_its_ends():
    rows = Rows(names=["x"], columns=[["(1) very well", "(3)", "(7) very badly"]], separator=",", notes=[])
    [rules] = feature_columns.examine(rows, label="", choices=Choices()).readings
    for answer in ("(6)", "6", 6):
        assert own_row.converted(own_row.OwnRow.of([answer], ["x"], is_raw=True), (rules,)).features == (6.0,)
    assert "where 1 is '(1) very well' and 7 is '(7) very badly'" in describe_allowed_values(rules)


def test_an_earlier_model_reads_new_rows_as_it_did():
    rules = NumberColumn(name="x", texts={"1 - Not at all": None}, median=2.0, marked=True, range=(-6.0, 6.0))
    rows = Rows(names=["x"], columns=[["1 - Not at all", "(2)", "2,5", "7 - Extremely"]], separator=",", notes=[])
    new_rows = TableReading(label="", classes=(), columns=(rules,)).apply(rows)
    assert new_rows.features.tolist() == [[2, 1], [-2, 0], [2.5, 0]]


@pytest.mark.parametrize(
    "text",
    [
        *("Refused", "I don’t know", "dont_know", "Don't know/Not sure", "Prefer not to answer.", "-99 = No answer"),
        *("(8) Declined", "Refused (9)", "Weiß nicht", "Möchte ich nicht angeben", "NS/NC", "n.d.", "9 - N/A"),
    ],
)
def test_a_refusal_says_that_it_is_missing(text):
    assert says_missing(text)


@pytest.mark.parametrize(
    "text",
    ["None", "No", "Never", "Not at all", "Not sure", "Does not apply", "None / don't know", "low", "2 5", "3-4"],
)
def test_a_possible_answer_does_not(text):
    assert not says_missing(text)
