"""A person's values become the features that `predict` computes, and a value that does not fit is named."""

import csv
import json
import math

import pytest
from hypothesis import HealthCheck, assume, given, settings
from hypothesis import strategies as st

from p2p_labeldp.data import user_tables
from p2p_labeldp.data.user_tables import TableReading, column_description, feature_columns
from p2p_labeldp.data.user_tables.column_readings import CategoryColumn, NumberColumn
from p2p_labeldp.data.user_tables.own_row import BLANK, OtherNames, OwnRow, converted
from p2p_labeldp.errors import ConfigurationError, MalformedMessage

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
        ({"sex": None}, "'sex' is unknown, but must be one of 'female', 'male'"),
        ({"sex": 1}, "'sex' is 1"),
    ],
)
def test_a_mistake_is_named_with_its_value_and_what_is_allowed(change, words):
    [mistake] = raw(RIGHT | change).mistakes
    assert words in mistake.sentence(with_value=True)
    assert " is " not in mistake.sentence(with_value=False).partition(",")[0]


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


@pytest.mark.parametrize("values", [RIGHT | {"age": BLANK}, RIGHT | {"age": [63]}, {}])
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
    names = column_description.features_of(COLUMNS)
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
        b'[{"kind": "category", "name": "a", "categories": [], "gaps": true}]',
        b'[{"kind": "number", "name": "a"}, {"kind": "number", "name": "a"}]',
        json.dumps([{"kind": "category", "name": "a", "categories": ["b" * 1001]}]).encode(),
    ],
    ids=range(9),
)
def test_an_impossible_description_is_refused(description):
    with pytest.raises(MalformedMessage):
        column_description.decoded(description)


def test_the_texts_of_a_learner_are_shown_short_and_as_text():
    evil = "\x1b[2J\n\u202e" + "x" * 900
    column = CategoryColumn(name=evil, categories=tuple(f"{evil}{i}" for i in range(200)))
    said = raw({evil: "a"}, (column,)).mistakes[0].sentence(with_value=True)
    assert said.isprintable()
    assert len(said) < 2500


ODD = st.sampled_from(["1,234", "1.234", "03/04/2025", "5%", "<3", "1e308", "21 kPa", "", "a", "\ud800", "2025-03-04"])
VALUES = st.none() | st.booleans() | st.floats() | st.integers() | st.text(max_size=6) | ODD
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
@settings(derandomize=True, max_examples=150, deadline=None, suppress_health_check=list(HealthCheck))
@given(ANY_COLUMN, VALUES, st.booleans())
def test_no_description_makes_the_conversion_fail_for_some_values(column, value, is_raw):
    columns = column_description.decoded(column_description.encoded((column,)))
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
@settings(derandomize=True, max_examples=60, deadline=None, suppress_health_check=list(HealthCheck))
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
    described = column_description.decoded(column_description.encoded(readings))
    for row, features in zip(rows, expected.features.tolist(), strict=True):
        used = [(name, value) for name, value in zip(names, row, strict=True) if name in {one.name for one in readings}]
        found = raw(json.loads(json.dumps(dict(random.sample(used, len(used))))), described)
        assert (list(found.features), found.mistakes) == (features, ())
