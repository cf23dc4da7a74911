"""A person's values become the features that `predict` computes, and a value that does not fit is named."""

import csv
import json
import math
from decimal import Decimal

import numpy as np
import pytest
from hypothesis import HealthCheck, assume, given, settings
from hypothesis import strategies as st
from support import depth

from p2p_labeldp.data import user_tables
from p2p_labeldp.data.user_tables import TableReading, column_description
from p2p_labeldp.data.user_tables.cells import Cells
from p2p_labeldp.data.user_tables.columns import feature_columns
from p2p_labeldp.data.user_tables.columns.column_readings import CategoryColumn, NumberColumn
from p2p_labeldp.data.user_tables.own_row import BLANK, OtherNames, OwnRow, converted, unlikely_rows
from p2p_labeldp.errors import ConfigurationError, MalformedMessage
from p2p_labeldp.protocol.messages import MAX_READING_BYTES

COLUMNS = (
    NumberColumn(name="age", median=54, unit="", range=(28, 77)),
    CategoryColumn(name="sex", categories=("female", "male")),
    CategoryColumn(name="cp", categories=("atypical", "none", "typical")),
    NumberColumn(name="pressure", median=130, marked=True, unit="mmHg", range=(94, 200)),
)
RIGHT = {"age": 63, "sex": "male", "cp": "typical", "pressure": None}


def raw(values, columns=COLUMNS, **more):
    return converted(OwnRow.of(values.values(), values, is_raw=True, **more), columns)


def test_names_in_any_order_and_case_become_the_features():
    assert raw(RIGHT).features == (63, 1, 0, 0, 1, 130, 1)
    found = raw({"Pressure": "145,5 mmHg", "cp": " Typical", "AGE ": "63", "sex": "MALE"})
    assert (found.features, found.mistakes) == ((63, 1, 0, 0, 1, 145.5, 0), ())


@pytest.mark.parametrize(
    ("change", "words"),
    [
        ({"age": 1963}, "'age' is 1963, but must be a number without a unit, usually from 28 to 77"),
        ({"age": "63 kg"}, "'age' is '63 kg', but must be a number without a unit"),
        ({"age": "old"}, "'age' is 'old'"),
        ({"age": True}, "'age' is 'True'"),
        ({"age": math.inf}, "'age' is 'inf'"),
        ({"pressure": "19.3 kPa"}, "'pressure' is '19.3 kPa', but must be a number in 'mmHg'"),
        ({"pressure": 19.3}, "--keep pressure"),
        ({"cp": "tipical"}, "'cp' is 'tipical', but must be one of 'atypical', 'none', 'typical'"),
        ({"sex": "other"}, "'sex' is 'other', but must be one of 'female', 'male', or null if unknown or none of"),
        ({"sex": 1}, "'sex' is 1"),
    ],
)
def test_a_mistake_is_named_with_its_value_and_what_is_allowed(change, words):
    [mistake] = raw(RIGHT | change).mistakes
    assert words in mistake.sentence(with_value=True)
    assert " is " not in mistake.sentence(with_value=False).partition(",")[0]


@pytest.mark.parametrize("gap", [None, math.nan, "null", "N/A"])
def test_every_category_can_be_unknown_and_the_learner_does_not_doubt_such_a_report(gap):
    found = raw(RIGHT | {"sex": gap, "cp": gap})
    assert (found.features, found.mistakes) == ((63, 0.5, 0, 0, 0, 130, 1), ())
    reports = np.array([found.features, (63, 0.4, 0, 0, 0, 130, 1), (63, 1, 1, 1, 0, 130, 1)])
    assert unlikely_rows(COLUMNS, reports).tolist() == [False, True, True]


@pytest.mark.parametrize(("given", "meant"), [(True, 1), (np.False_, 0), ("TRUE", 1), ("false", 0)])
def test_a_truth_value_counts_as_1_or_0(given, meant):
    columns = (NumberColumn(name="a", range=(0, 1)), CategoryColumn(name="b", categories=("0", "1")))
    found = raw({"a": given, "b": given}, columns)
    assert (found.features, found.mistakes) == ((meant, meant), ())


def test_a_truth_value_stays_a_word_where_the_column_has_that_word():
    assert raw({"a": True}, (CategoryColumn(name="a", categories=("1", "TRUE")),)).features == (1,)


@pytest.mark.parametrize("gaps", [False, True])
@pytest.mark.parametrize("categories", ["a", "ab", "abc"])
def test_every_value_searches_the_categories_once_so_that_none_takes_much_longer(categories, gaps, monkeypatch):
    column = CategoryColumn(name="a", categories=tuple(categories), gaps=gaps)
    unknown = tuple(feature[0] for feature in column.columns(Cells.of([""]), others=True))
    searches = []
    places = CategoryColumn.places
    monkeypatch.setattr(CategoryColumn, "places", lambda *given: searches.append(1) or places(*given))
    features = [raw({"a": value}, (column,)).features for value in ("a", "other", True, None)]
    assert len(searches) == 4
    assert features[1:] == [unknown] * 3


def test_an_unknown_number_never_becomes_0_because_the_learner_has_named_no_median():
    [mistake] = raw({"age": None}, (NumberColumn(name="age"),)).mistakes
    assert "the learner names none for an unknown value" in mistake.allowed
    assert raw({"age": None}, (NumberColumn(name="age", usual=(-1, 1)),)).mistakes == ()


def test_a_number_far_from_the_usual_ones_is_used_and_doubted_unless_it_is_kept():
    columns = (NumberColumn(name="age", median=54, usual=(28, 77)),)
    for found in raw({"age": 1961}, columns), converted(OwnRow.of([1961]), columns):
        assert (found.features, found.mistakes, [one.name for one in found.doubts]) == ((1961,), (), ["age"])
    assert raw({"age": 1961}, columns, keep=["age"]).doubts == ()


def weight_and_income(decimal, median):
    weight = NumberColumn(name="weight", decimal=decimal, median=75, unit="", range=(50.5, 110.2))
    return weight, NumberColumn(name="income", median=median, unit="", range=(0, 120_000))


@pytest.mark.parametrize(
    ("table", "median", "weight", "income", "meant"),
    [
        (",", 50_000, "72,5", "45.000", 45_000),
        (",", 50_000, 72, "45.000 €", None),  # the table has no unit
        (",", 0, 72, "45.500", 45_500),
        (",", 50_000, "72.5", "45,000", 45_000),
        (",", 50_000, 72.5, Decimal("45.000"), 45_000),
        (",", 3, "72,5", "1,250", 1.25),
        (".", 50_000, 72, "45,000", 45_000),
        (".", 50_000, "72,5", "45.000", 45_000),
        (".", 3, 72, "1.250", 1.25),
        (".", 50_000, 72, "1.250", 1.25),
        (".", 3, 72, "1,250", None),
        (",", 0, 72, Decimal("1.250"), 1.25),
    ],
)
def test_a_number_with_two_meanings_is_read_by_the_hints_and_never_in_silence(table, median, weight, income, meant):
    found = raw({"weight": weight, "income": income}, weight_and_income(table, median))
    if meant is None:
        assert [one.name for one in found.mistakes] == ["income"]
    else:
        assert (found.features[1], found.mistakes) == (meant, ())
        assert [one.name for one in found.guesses] == ["income"]


@pytest.mark.parametrize(("weight", "income"), [("72,500", "45 000"), ("72.500", "45.000,0"), (72.5, 45_000)])
def test_a_number_that_the_range_or_its_form_settles_needs_no_warning(weight, income):
    found = raw({"weight": weight, "income": income}, weight_and_income(",", 50_000))
    assert (found.features, found.mistakes, found.guesses) == ((72.5, 45_000), (), ())


def test_a_float_of_a_program_keeps_its_decimal_point():
    found = raw({"weight": "72,5", "income": 45.125}, weight_and_income(",", 50_000))
    assert (found.features, found.guesses) == ((72.5, 45.125), ())


@pytest.mark.parametrize(
    ("straight", "curly"),
    [("Master's", "Master\u2019s"), ("18 - 24", "18 \u2013 24"), ('a "b"', "a \u201cb\u201d"), ("a--b", "a\u2014b")],
)
def test_the_typography_of_an_editor_counts_only_where_it_tells_categories_apart(straight, curly):
    for known, typed in (straight, curly), (curly, straight):
        found = raw({typed: typed}, (CategoryColumn(name=known, categories=("other", known)),))
        assert (found.features, found.mistakes) == ((1,), ())
    both = (CategoryColumn(name="a", categories=(straight, curly)),)
    assert [raw({"a": typed}, both).features for typed in (straight, curly, curly.upper())] == [(0,), (1,), (1,)]


def test_the_names_of_the_features_are_bounded_but_any_table_that_fits_a_message_passes():
    wide = CategoryColumn(name="x" * 1000, categories=tuple(map(str, range(7000))))
    with pytest.raises(MalformedMessage, match="names of its features"):
        column_description.decode_and_validate(column_description.encode((wide,)))
    table = tuple(CategoryColumn(name=f"{i:01000}", categories=tuple("abcdefghijklmnopqrstu")) for i in range(262))
    assert len(column_description.encode(table)) > MAX_READING_BYTES
    assert column_description.decode_and_validate(column_description.encode(table)) == table


def test_keep_accepts_an_unusual_number_and_nothing_else():
    found = raw(RIGHT | {"age": 105, "cp": "tipical", "pressure": "21 kPa"}, keep=["Age", "cp", "pressure"])
    assert found.features[0] == 105
    assert [one.name for one in found.mistakes] == ["cp", "pressure"]
    assert "'cp' has no effect" in found.notes[0]


def test_other_names_are_refused_without_a_value_which_could_be_the_label():
    with pytest.raises(OtherNames, match="lacks the feature 'age', and the round has no feature 'ill'") as caught:
        raw({"ill": "secret", "sex": "male", "cp": "typical", "pressure": 120})
    assert "secret" not in str(caught.value)
    with pytest.raises(OtherNames, match="no feature 'Age'"):
        raw(RIGHT | {"Age": 36})


@pytest.mark.parametrize("values", [RIGHT | {"age": BLANK}, RIGHT | {"age": [63.5]}, {}])
def test_what_no_learner_could_use_is_refused_at_once(values):
    with pytest.raises(ConfigurationError):
        OwnRow.of(values.values(), values, is_raw=True)


@pytest.mark.parametrize(
    ("numbers", "doubted"),
    [
        ([63, 1, 0, 0, 1, 145, 0], []),
        ([145, 1, 0, 0, 1, 19.3, 0], ["age", "pressure"]),
        ([50, 2, 1, 1, 1, 130, 3], ["sex", "cp", "pressure"]),
    ],
)
def test_encoded_numbers_stay_as_they_are_and_are_only_doubted(numbers, doubted):
    names = column_description.list_feature_names(COLUMNS)
    for row in OwnRow.of(numbers), OwnRow.of(numbers[::-1], names[::-1]):
        found = converted(row, COLUMNS)
        assert (list(found.features), found.mistakes, [one.name for one in found.doubts]) == (numbers, (), doubted)


@pytest.mark.parametrize(
    "description",
    [
        b"[]",
        b"\xff",
        b"[" * 100_000,
        b'[{"kind": "number", "name": "a", "median": 1e200}]',
        b'[{"kind": "number", "name": "a", "texts": {"63": 1e999}}]',
        b'[{"kind": "number", "name": "a", "decimal": "x"}]',
        b'[{"kind": "number", "name": "a", "usual": [-1e308, 1e308]}]',
        b'[{"kind": "category", "name": "a", "categories": [], "gaps": true}]',
        b'[{"kind": "number", "name": "a"}, {"kind": "number", "name": "a"}]',
        json.dumps([{"kind": "category", "name": "a", "categories": ["b" * 1001]}]).encode(),
    ],
    ids=range(10),
)
def test_an_impossible_description_is_refused(description):
    with pytest.raises(MalformedMessage):
        column_description.decode_and_validate(description)


def test_the_texts_of_a_learner_are_shown_short_and_as_text():
    evil = "\x1b[2J\n\u202e" + "x" * 900
    column = CategoryColumn(name=evil, categories=tuple(f"{evil}{i}" for i in range(200)))
    said = raw({evil: "a"}, (column,)).mistakes[0].sentence(with_value=True)
    assert said.isprintable()
    assert len(said) < 2500


ODD = st.sampled_from(["1,234", "1.234", "03/04/2025", "5%", "<3", "1e308", "21 kPa", "", "a", "\ud800", "2025-03-04"])
VALUES = st.none() | st.booleans() | st.floats() | st.integers() | st.text(max_size=6) | ODD
VALUES |= st.sampled_from(["45.000", "-1,000", Decimal("1.250")])
TEXTS, NUMBERS = ODD.filter(str.isascii), st.floats(-1e149, 1e149)
ANY_COLUMN = st.builds(
    NumberColumn,
    name=st.just("a"),
    decimal=st.sampled_from(["", ".", ","]),
    texts=st.dictionaries(TEXTS, st.none() | NUMBERS, max_size=2),
    median=NUMBERS,
    marked=st.booleans(),
    unit=st.sampled_from([None, "", "%", "kg"]),
    range=st.none() | st.lists(NUMBERS, min_size=2, max_size=2).map(sorted).map(tuple),
) | st.builds(
    CategoryColumn,
    name=st.just("a"),
    categories=st.lists(TEXTS, min_size=1, max_size=3, unique=True).map(tuple),
    texts=st.dictionaries(TEXTS, TEXTS, max_size=2),
    gaps=st.booleans(),
)


@pytest.mark.slow
@settings(
    max_examples=depth.choose(usual=75, full=150),
    deadline=None,
    suppress_health_check=list(HealthCheck),
)
@given(ANY_COLUMN, VALUES, st.booleans())
def test_no_description_makes_the_conversion_fail_for_some_values(column, value, is_raw):
    columns = column_description.decode_and_validate(column_description.encode((column,)))
    found = converted(OwnRow.of([value], ["a"], is_raw=is_raw), columns)
    assert len(found.features) == len(column.features)
    assert all(map(math.isfinite, found.features))


def test_repeated_names_are_treated_alike_whether_a_value_is_missing_or_not():
    twice = (NumberColumn(name="a"), NumberColumn(name="a"))
    assert [converted(OwnRow.of([1, one], "aa"), twice).features for one in (2, None)] == [(1, 2), (1, 0)]


CELLS = [
    st.integers(0, 300),
    st.integers(-5000, 5000).map(lambda n: n / 100),
    st.integers(10, 999).map(lambda n: f"{n // 10},{n % 10}"),
    st.integers(40, 150).map(lambda n: f"{n} kg"),
    st.integers(1, 99).map(lambda n: f"{n}%"),
    st.sampled_from(["male", "female"]),
    st.sampled_from(["Süd", "north", "North", "east wing", "a;b"]),
    st.sampled_from(["2025-01-14", "2025-02-03", "2024-12-31"]),
    st.booleans(),
]
COLUMN = st.tuples(st.sampled_from(CELLS), st.booleans()).flatmap(
    lambda kind: st.lists(kind[0] | kind[0] | st.none() if kind[1] else kind[0], min_size=8, max_size=8)
)


@pytest.mark.slow
@settings(
    max_examples=depth.choose(usual=20, full=60),
    deadline=None,
    suppress_health_check=list(HealthCheck),
)
@given(st.lists(COLUMN, min_size=2, max_size=4), st.randoms(use_true_random=False))
def test_each_row_of_a_table_gets_the_features_that_predict_computes(tmp_path, columns, random):
    names, file = [f"column {letter}" for letter in "abcd"[: len(columns)]], tmp_path / "table.csv"
    rows = [row for row in zip(*columns, strict=True) if any(cell is not None for cell in row)]
    with file.open("w", newline="", encoding="utf-8") as opened:
        csv.writer(opened).writerows([names, *rows])
    try:
        table = user_tables.read(file)
        readings = tuple(feature_columns.features(table, label="", choices=user_tables.Choices()).readings)
        expected = TableReading(label="ill", classes=("no", "yes"), columns=readings).apply(table)
    except ConfigurationError:  # the learner would not start
        assume(False)
    assume(len(expected.kept) == len(rows) and table.names == names)
    described = column_description.decode_and_validate(column_description.encode(readings))
    for row, features in zip(rows, expected.features.tolist(), strict=True):
        used = [(name, value) for name, value in zip(names, row, strict=True) if name in {one.name for one in readings}]
        found = raw(json.loads(json.dumps(dict(random.sample(used, len(used))))), described)
        assert (list(found.features), found.mistakes) == (features, ())
